package plancmd

import (
	"cmp"
	"context"
	"errors"
	"hash/maphash"
	"math"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/keytemplate"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/partition"
)

// chooseKey compares the keys in --key, and checks them against --ordered-by. One key that passes gets a full plan.
func (o *Request) chooseKey(ctx context.Context) (*Answer, error) {
	if o.Demand.AssumeEvenLoad || input.IsGenerated(o.Path) {
		return nil, exit.Usagef("choosing a key needs records with fields; give a file or a topic as INPUT, " +
			"or compare the user with the tenant in a review, with -o review.html")
	}
	if o.Keys == nil {
		o.Keys = []string{""} // the input's own key
	}
	var fields []*field
	for _, name := range o.Keys {
		fields = append(fields, &field{Field: input.Field{Name: name, Flag: "key"}})
	}
	if o.OrderedBy != "" && !slices.Contains(o.Keys, o.OrderedBy) {
		fields = append(fields, &field{Field: input.Field{Name: o.OrderedBy, Flag: "ordered-by"}})
	}
	var copied []*input.Field
	for _, f := range fields {
		copied = append(copied, &f.Field)
		key, err := keytemplate.Parse(cmp.Or(f.Name, formats.OwnKey))
		if err != nil {
			return nil, exit.Usagef("--%s: %w", f.Flag, err)
		}
		o.Source.Files.Compared = append(o.Source.Files.Compared, key.Fields()...)
	}
	defer o.Source.RemoveCopies()
	if err := cmp.Or(o.Source.Copy(ctx, o.Brokers, nil), o.Source.Copy(ctx, o.Path, copied)); err != nil {
		return nil, err
	}
	result := &KeyChoice{Input: input.Name(o.Path), OrderedBy: o.OrderedBy, Groups: o.measuredGroups()}
	if err := o.survey(ctx, fields, result); err != nil {
		return nil, err
	}
	if first := result.Candidates[0]; len(o.Keys) == 1 && first.order(o.OrderedBy).Split == 0 {
		o.Source.Findings = finding.Merge(o.Source.Findings, first.orderFindings(o.OrderedBy))
		if !first.Today && fields[len(fields)-1].Today {
			o.Source.Files.Columns.Partition = "-" // The other field has put the records on their partitions.
		}
		o.OrderedBy = ""
		return o.advise(ctx)
	}
	for i, c := range result.Candidates {
		if err := o.evaluate(ctx, fields[i], c, result); err != nil {
			return nil, err
		}
	}
	ranked := slices.Clone(result.Candidates)
	slices.SortStableFunc(ranked, func(a, b *KeyCandidate) int {
		return slices.Compare(cost(result, a), cost(result, b))
	})
	if ranked[0].Works {
		result.Recommended = ranked[0].Key
	}
	return &Answer{Keys: result}, nil
}

// A field is a candidate for the key, or the field whose order matters.
type field struct {
	input.Field
	values   []uint64          // one for each row: a hash or a special value
	blockers []finding.Finding // from reading the input with its partitions
}

// The special values of a field.
const (
	noRecord = iota // the row was skipped, or has the count 0
	nullValue
	emptyValue
)

// survey reads every field, and adds the candidates to the result with the orders that they keep. If the partitions
// of the input identify one field as today's key, its topic applies to all candidates.
func (o *Request) survey(ctx context.Context, fields []*field, result *KeyChoice) error {
	for i, f := range fields {
		in, err := o.readField(ctx, f, len(fields))
		if e, ok := errors.AsType[*formats.ReadError](err); ok && i == len(o.Keys) && e.Likely != "" {
			// The reader took the last field for a key, but the user has named it with another flag.
			e.Fix = "choose the field, as in --ordered-by " + words.ShellQuote(e.Likely)
		}
		if err != nil {
			return err
		}
		// A field that only sometimes equals the key is detected too.
		if seen := in.Traffic.Observed; in.Detected && seen != nil && seen.Stray(seen.Misplaced) {
			f.Today = true
		}
		f.blockers = slices.DeleteFunc(in.Findings, func(f finding.Finding) bool { return f.Severity != finding.Blocker })
		if in.Detected && !o.Stated.Partitions {
			o.Demand.Partitions = in.Topic.Partitions
		}
		if in.Detected && o.Settings.Clients == nil {
			o.Settings.Clients = []*partition.Client{in.Topic.Client}
		}
	}
	for _, key := range fields[:len(o.Keys)] {
		c := &KeyCandidate{Key: cmp.Or(key.Name, "key"), Today: key.Today}
		for _, f := range fields {
			c.Orders = append(c.Orders, f.orderUnder(key))
		}
		result.Candidates = append(result.Candidates, c)
	}
	return nil
}

// readField sets the values of one of n fields.
func (o *Request) readField(ctx context.Context, f *field, n int) (*formats.Input, error) {
	defer o.Source.SelectKey(f.Name)()
	rowBytes := int64(8*n + 24) // for the values of all fields, and for the map in orderUnder
	seed := maphash.MakeSeed()
	var rows int64
	o.Source.Files.OnRows = func(in *formats.Input, keyed []formats.KeyedRow) error {
		for _, row := range keyed {
			rows = int64(row.Number) + 1
			f.values = append(f.values, make([]uint64, rows-int64(len(f.values)))...)
			switch key := in.Traffic.Keys.Key(int(row.Key)); {
			case key == nil:
				f.values[row.Number] = nullValue
			case len(key) == 0:
				f.values[row.Number] = emptyValue
			default:
				f.values[row.Number] = maphash.Bytes(seed, key)
			}
		}
		return nil
	}
	in, err := o.Source.Load(ctx, o.Path, formats.Settings{}, formats.NoTimes)
	if err != nil {
		return nil, err
	}
	if err := cmp.Or(in.RequireKeys(), o.Source.Files.Memory.Fits(rows*rowBytes)); err != nil {
		return nil, err
	}
	if in.Format == formats.ProfileFormat || in.Format == formats.Spark {
		return nil, exit.Usagef("%s has only the counts of its keys; give the records, or remove --ordered-by", in.Name)
	}
	if !slices.ContainsFunc(f.values, func(v uint64) bool { return v > emptyValue }) {
		return nil, exit.Usagef("no record of %s has a value for %s; check the field's name", in.Name, cmp.Or(f.Name, "key"))
	}
	return in, nil
}

// orderUnder counts the values of f whose records a key would send to several partitions. Records without a value of
// f have no order to lose, and records without a key can go anywhere.
func (f *field) orderUnder(key *field) KeyOrder {
	order := KeyOrder{Field: cmp.Or(f.Name, "key"), Implied: true}
	for part := range strings.SplitSeq(key.Name, "+") {
		order.Implied = order.Implied && slices.Contains(strings.Split(f.Name, "+"), part)
	}
	type history struct {
		firstKey        uint64
		repeated, split bool
	}
	seen := map[uint64]history{}
	for row := range min(len(f.values), len(key.values)) {
		value := f.values[row]
		k := key.values[row]
		if value <= emptyValue || k == noRecord {
			continue
		}
		h, repeated := seen[value]
		if !repeated {
			seen[value] = history{firstKey: k}
			continue
		}
		h.repeated = true
		h.split = h.split || k != h.firstKey || k == nullValue
		seen[value] = h
	}
	for _, h := range seen {
		order.Repeated += oneIf(h.repeated)
		order.Split += oneIf(h.split)
	}
	return order
}

func oneIf(condition bool) int {
	if condition {
		return 1
	}
	return 0
}

// evaluate plans for one candidate. It has a copy of the request, because reading changes them.
func (o Request) evaluate(ctx context.Context, f *field, c *KeyCandidate, result *KeyChoice) error {
	defer o.Source.SelectKey(f.Name)()
	if !f.Today {
		o.Source.Files.Columns.Partition = "-" // Another key has put the records on their partitions.
	}
	if err := cmp.Or(o.Read(ctx), o.Source.CheckUnused()); err != nil {
		return err
	}
	spinner := o.Source.Console.Progress("planning for "+c.Key, 0)
	defer spinner.Close()
	advice, err := plan.Advise(ctx, o.traffic, o.topic, o.Demand)
	if err != nil {
		return o.Explain(err)
	}
	advice.AddFindings(slices.Concat(o.Source.Findings, f.blockers, c.orderFindings(o.OrderedBy))...)
	o.Source.Findings = nil // They belong to this candidate alone.

	result.Source = o.origin()
	result.Demand = advice.Demand
	result.Compacted = o.Demand.Compacted
	result.Partitions = cmp.Or(advice.Demand.Partitions, input.DefaultPartitions)
	balance, err := placement.Spread(ctx, o.traffic, o.topic.Resized(result.Partitions),
		placement.Options{By: advice.Demand.By})
	if err != nil {
		return err
	}
	c.Keys = balance.Keys
	c.Imbalance = *cmp.Or(balance.Imbalance, new(1.0))
	if i := slices.IndexFunc(balance.TopKeys, func(k placement.TopKey) bool { return !k.Key.IsZero() }); i >= 0 {
		c.TopShare = balance.TopKeys[i].Share
	}
	c.UnkeyedShare = advice.UnkeyedShare
	c.Plan = advice.Plans[0]
	c.Limit = consumerLimit(advice)
	c.Oversized = advice.Oversized
	c.Reorders = !c.Plan.KeepsOrder
	c.Findings = advice.Findings
	keepsOrder := !advice.IgnoresKeys && c.order(o.OrderedBy).Split == 0 // A plan reorders only with permission.
	c.Works = c.Plan.Feasible && (o.OrderedBy == "" || keepsOrder)
	return nil
}

// cost returns the criteria by which candidates are ranked, the most important first. Lower is better.
func cost(result *KeyChoice, c *KeyCandidate) []int {
	var orders int // If the user has not said whose order matters, more is safer.
	for _, o := range c.Orders {
		orders += oneIf(result.OrderedBy == "" && o.Repeated > 0 && o.Split == 0)
	}
	return []int{
		oneIf(!c.Works),
		oneIf(c.Reorders),
		len(c.orderFindings(result.OrderedBy)),
		oneIf(!c.Today),
		int(math.Round(c.Plan.Cost)), // Less than a consumer is no reason to prefer a key.
		oneIf(c.Imbalance > metrics.UnevenImbalance),
		-orders,
		int(1000 * c.Imbalance),
	}
}
