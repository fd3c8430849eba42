package contract

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
)

// A Baseline is what a contract was before.
type Baseline struct {
	Name     string    // of the file or git revision, as messages show it
	Contract *Contract // nil: the topic is new
}

// An Acknowledgement accepts a change that is not a clean split. From and To are partition counts,
// clients or key encodings. A contract can have one or a list:
//
//	acknowledged: {from: 12, to: 18, because: "consumers are drained first"}
type Acknowledgement struct {
	From    string `json:"from" jsonschema:"minLength=1,example=12"`
	To      string `json:"to" jsonschema:"minLength=1,example=18"`
	Because string `json:"because" jsonschema:"minLength=1,example='consumers are drained first'"`
}

// A Change is what became of a topic since the contract's former revision.
type Change struct {
	Since             string         `json:"since"` // file or git revision
	New               bool           `json:"new"`   // the topic was not there; then the rest is empty
	From              placement.Side `json:"from"`
	To                placement.Side `json:"to"`
	ExpectedShare     *float64       `json:"expectedShare"`  // of keys that move, for uniform hashes; null if no formula is known
	ExpectedBy        string         `json:"expectedBy"`     // the formula, or why there is none
	KeysMoved         int            `json:"keysMoved"`      // of the sample
	KeysMovedShare    *float64       `json:"keysMovedShare"` // null without keys
	RecordsMoved      int64          `json:"recordsMoved"`
	RecordsMovedShare *float64       `json:"recordsMovedShare"`
	CleanSplit        bool           `json:"cleanSplit"` // see partition.Change.CleanSplit
	Split             string         `json:"split"`      // how partitions feed one another, in words
	Acknowledged      []string       `json:"acknowledged,omitempty"`
}

// change compares the contract with its former revision.
func (k *checker) change() *Change {
	c := &Change{Since: k.baseline.Name, New: k.baseline.Contract == nil}
	if c.New {
		return c
	}
	change := partition.Change{From: k.sideOf(k.baseline.Contract), To: k.proposed()}
	c.From, c.To = placement.SideOf(change.From), placement.SideOf(change.To)
	c.ExpectedShare, c.ExpectedBy = expected(change)
	c.CleanSplit, c.Split = change.CleanSplit(), change.Split()
	if churner := k.churner(change.From, change.To.Mapping); churner != nil {
		churn := churner.Churn(change.To.Partitions)
		c.KeysMoved, c.KeysMovedShare = churn.KeysMoved, churn.KeysMovedShare
		c.RecordsMoved, c.RecordsMovedShare = churn.RecordsMoved, churn.RecordsMovedShare
	}
	return c
}

// expected returns the share of keys that a change moves for uniform hashes, nil if
// no formula is known, and the formula or why there is none.
func expected(c partition.Change) (*float64, string) {
	share, by := c.Expected()
	if math.IsNaN(share) {
		return nil, by
	}
	return &share, by
}

// A step is one of the things that a change changes.
type step struct {
	field      string
	from, to   string
	reshuffles bool // by itself it moves keys from everywhere to everywhere
}

func (s step) String() string { return s.from + " to " + s.to }

// steps returns what differs between two sides.
func steps(from, to partition.Side) (list []step) {
	add := func(field, before, after string, change func(*partition.Side)) {
		if before != after {
			alone := from
			change(&alone)
			list = append(list, step{field, before, after, !(partition.Change{From: from, To: alone}).CleanSplit()})
		}
	}
	add(RulePartitions, fmt.Sprint(from.Partitions), fmt.Sprint(to.Partitions), func(s *partition.Side) { s.Partitions = to.Partitions })
	add(clientField, from.Client.Name, to.Client.Name, func(s *partition.Side) { s.Client = to.Client })
	add(keyEncodingField, from.Encoding.String(), to.Encoding.String(), func(s *partition.Side) { s.Encoding = to.Encoding })
	return list
}

// changeRule refuses a change that shrinks the topic, one that moves keys from
// everywhere to everywhere, and growth to a count that the former revision does not
// allow, the last two unless the contract acknowledges it.
func (k *checker) changeRule() *RuleResult {
	if k.baseline == nil {
		return nil
	}
	r, c := k.result(RuleChange, Share), k.verdict.Change
	r.Allowed, r.Passed = []string{"clean split"}, true
	if c.New {
		r.Message = fmt.Sprintf("a new topic: %s has no %s", c.Since, k.Topic)
		return r
	}
	from, to := k.sideOf(k.baseline.Contract), k.proposed()
	list := steps(from, to)
	if len(list) == 0 {
		r.Observed = new(0.0)
		r.Message = fmt.Sprintf("%s, client %s, as in %s", units.Plural(to.Partitions, to.Client.Unit), to.Client.Name, c.Since)
		return r
	}
	r.Line = k.LineOf(list[0].field)
	if r.Observed = c.KeysMovedShare; r.Observed == nil {
		r.Observed = c.ExpectedShare
	}
	allowed := k.baseline.Contract.AllowedGrowth
	listed := allowed == nil || from.Partitions == to.Partitions || slices.Contains(allowed, to.Partitions)
	what := fmt.Sprintf("%s: %s, %s", joinSteps(list), c.moves(), c.Split)
	if !c.CleanSplit {
		what = fmt.Sprintf("%s: %s, no clean split", joinSteps(list), c.moves())
	}
	switch {
	case to.Partitions < from.Partitions:
		r.Passed = false
		r.Message = fmt.Sprintf("%s instead of %s: a topic cannot shrink; make a new one", count(to.Partitions), units.Plural(from.Partitions, from.Client.Unit))
		return r
	case from.Client.IgnoresKey() && to.Client.IgnoresKey():
		r.Message = joinSteps(list) + ": no key has a partition of its own"
		return r
	case c.CleanSplit && listed:
		r.Message = what
		return r
	}
	list[0].reshuffles = list[0].reshuffles || !listed // the count is the first step
	missing := k.unacknowledged(list)
	if len(missing) == 0 {
		r.Message = fmt.Sprintf("%s; acknowledged: %s", what, strings.Join(c.Acknowledged, "; "))
		return r
	}
	r.Passed = false
	advice := suggestAlternative(from, to)
	if !listed {
		advice = fmt.Sprintf("%s allows growth to %s", c.Since, cmp.Or(join(countNames(allowed), "or"), "no other count"))
	}
	r.Message = fmt.Sprintf("%s; %s, or write acknowledged: {from: %s, to: %s, because: …}", what, advice, missing[0].from, missing[0].to)
	if k.manifest {
		r.Message = fmt.Sprintf("%s; %s, or accept it with --warn-only", what, advice)
	}
	return r
}

// unacknowledged returns the steps that the contract would have to acknowledge, and
// notes why it does so with others.
func (k *checker) unacknowledged(list []step) (missing []step) {
	for _, s := range list {
		at := slices.IndexFunc(k.Acknowledged, func(a Acknowledgement) bool { return a.From == s.from && a.To == s.to })
		switch {
		case at >= 0:
			k.verdict.Change.Acknowledged = append(k.verdict.Change.Acknowledged, k.Acknowledged[at].Because)
		case s.reshuffles:
			missing = append(missing, s)
		}
	}
	return missing
}

// moves says how many keys a change moves: of the sample, or else by the formula.
func (c *Change) moves() string {
	switch {
	case c.KeysMovedShare != nil:
		return sampleShareText(*c.KeysMovedShare) + " move"
	case c.ExpectedShare != nil:
		return expectedShareText(*c.ExpectedShare) + " move"
	}
	return "keys move"
}

// suggestAlternative says what to do in the place of an unclean change.
func suggestAlternative(from, to partition.Side) string {
	if to.Partitions%from.Partitions != 0 {
		clean := (to.Partitions/from.Partitions + 1) * from.Partitions
		return "grow to " + count(clean)
	}
	return "write a new topic and move its readers"
}

func joinSteps(list []step) string {
	var texts []string
	for _, s := range list {
		texts = append(texts, s.String())
	}
	return join(texts, "and")
}

// proposed returns where keys are as they are checked.
func (k *checker) proposed() partition.Side {
	return partition.Side{Mapping: partition.Mapping{Client: k.client, Encoding: k.KeyEncoding}, Partitions: k.checked.Partitions}
}

// sideOf returns where keys are in another topic or revision. If one of the two files
// does not speak of clients only counts are compared.
func (k *checker) sideOf(other *Contract) partition.Side {
	side := other.side()
	if k.encodingDetected && !other.statesEncoding() {
		side.Encoding = k.KeyEncoding
	}
	if other.ClientAssumed || k.ClientAssumed {
		side.Mapping = k.proposed().Mapping
	}
	return side
}

// churner compares where the keys of the sample are with where another mapping puts
// them. It is nil if some of them have no form in one of the key encodings.
func (k *checker) churner(from partition.Side, to partition.Mapping) *placement.Churner {
	keys := k.keys
	switch {
	case keys.Hidden() != nil: // they are replayed as they are
	case from.Encoding == k.KeyEncoding && to.Encoding == k.KeyEncoding:
		// The keys are bytes already.
		from.Mapping, to = forEncodedKeys(from.Mapping), forEncodedKeys(to)
	default:
		if keys = k.texts(); keys == nil {
			return nil
		}
	}
	churner, err := placement.NewChurner(keys, from, to)
	if err != nil {
		return nil
	}
	return churner
}

// forEncodedKeys returns a mapping as it sees keys that are encoded already.
func forEncodedKeys(m partition.Mapping) partition.Mapping {
	return partition.Mapping{Client: m.Client.ForEncoding(m.Encoding), Encoding: partition.Raw}
}

// texts returns the keys of the sample as they were before they were encoded.
func (k *checker) texts() *partition.KeyTable {
	table := new(partition.KeyTable)
	for i := range k.keys.Len() {
		key := k.keys.Key(i)
		if key != nil {
			key = []byte(k.KeyEncoding.Text(key))
		}
		if _, err := table.Add(key, k.keys.Records(i), 0, 0); err != nil {
			return nil
		}
	}
	return table
}

// movedShare returns the share of keys that are on another partition on the other
// side, of the sample or else what is expected of uniform hashes, nil if neither is
// known, and how a sentence says it with another share.
func (k *checker) movedShare(from, to partition.Side) (moved *float64, format func(float64) string) {
	if churner := k.churner(from, to.Mapping); churner != nil {
		if moved = churner.Churn(to.Partitions).KeysMovedShare; moved != nil {
			return moved, sampleShareText
		}
	}
	moved, _ = expected(partition.Change{From: from, To: to})
	return moved, expectedShareText
}

// sampleShareText says a share of the sample's keys, ofExpected one of keys that nobody has
// seen.
func sampleShareText(share float64) string { return units.FormatPercent(share) + " of the keys" }
func expectedShareText(share float64) string {
	return "about " + units.FormatPercent(share) + " of keys"
}
