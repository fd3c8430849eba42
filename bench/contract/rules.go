package contract

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/deploy"
)

// result returns the result of a rule, which has yet to pass.
func (k *checker) result(rule string, unit Unit) *RuleResult {
	line := k.lines[rule]
	if line == 0 { // a proposal that the contract does not speak of
		line = k.LineOf(map[string]string{RuleAllowedGrowth: RulePartitions, RuleAllowedClients: clientField}[rule])
	}
	return &RuleResult{Rule: rule, Unit: unit, Line: line}
}

// unmeasured ends the sentence of a limit on keys where there are none.
func (k *checker) unmeasured() string {
	if records, _ := k.keys.Total(); records == 0 {
		return "cannot be measured: there are no records"
	}
	if k.sample.records > 0 && k.sample.load == 0 {
		return "cannot be measured: the contract is in bytes, and the sample has no sizes; add a bytes column"
	}
	if k.client.IgnoresKey() {
		return fmt.Sprintf("cannot be measured: %s ignores the key (%s)", k.client.Name, k.client.Keyed)
	}
	return fmt.Sprintf("cannot be measured: %s places none of the records by their key", k.client.Name)
}

func (k *checker) maxImbalance() *RuleResult {
	if k.MaxImbalance == 0 {
		return nil
	}
	r := k.result(RuleMaxImbalance, Ratio)
	if k.Placement != nil && k.plannedImbalance(r) {
		return r
	}
	if k.hiddenPlacement {
		k.warn("the plan does not name its hot keys, and imbalance is judged as if they were placed by %s: make the plan without --redact", k.client.Name)
	}
	r.Limit, r.Observed = &k.MaxImbalance, k.spread.Imbalance
	if r.Observed == nil {
		r.Message = "imbalance " + k.unmeasured()
		return r
	}
	r.Passed = *r.Observed <= *r.Limit
	heaviest, total := k.spread.Load[0], 0.0
	for _, l := range k.spread.Load {
		total += float64(k.By.Of(l.Records, l.Bytes))
		if k.By.Of(l.Records, l.Bytes) > k.By.Of(heaviest.Records, heaviest.Bytes) {
			heaviest = l
		}
	}
	observed, limit := formatAgainstLimit(*r.Observed, *r.Limit, 1, "×")
	share := units.FormatPercent(float64(k.By.Of(heaviest.Records, heaviest.Bytes)) / total)
	if r.Passed {
		r.Message = fmt.Sprintf("imbalance %s ≤ %s: %s %d, the heaviest of %s, has %s of the %s",
			observed, limit, k.spread.Unit, heaviest.Partition, count(k.checked.Partitions), share, k.spread.By)
		return r
	}
	r.Message = fmt.Sprintf("imbalance %s > %s: %s %d of %s has %s of the %s",
		observed, limit, k.spread.Unit, heaviest.Partition, count(k.checked.Partitions), share, k.spread.By)
	if hot := k.spread.HotKey; hot != nil {
		r.Message += fmt.Sprintf(", key %s alone %s", k.showKey(hot.KeyText).Name(),
			units.FormatPercent(float64(k.By.Of(hot.Records, hot.TopKey.Bytes))/total))
	}
	return r
}

func (k *checker) maxKeyShare() *RuleResult {
	if k.MaxKeyShare == 0 {
		return nil
	}
	r := k.result(RuleMaxKeyShare, Share)
	r.Limit = new(float64(k.MaxKeyShare))
	if k.sample.top < 0 {
		r.Message = "the heaviest key's share " + k.unmeasured()
		return r
	}
	share := float64(k.sample.topLoad) / float64(k.sample.load)
	r.Observed, r.Passed = &share, share <= float64(k.MaxKeyShare)
	observed, limit := formatAgainstLimit(share, float64(k.MaxKeyShare), 100, "%")
	sign := "≤"
	if !r.Passed {
		sign = ">"
	}
	name := k.showKey(k.keys.Text(k.sample.top, k.KeyEncoding)).Name()
	r.Message = fmt.Sprintf("share %s %s %s: key %s has %s of %s", observed, sign, limit, name,
		units.FormatCount(k.sample.topLoad), units.Plural(k.sample.load, strings.TrimSuffix(string(k.spread.By), "s")))
	return r
}

func (k *checker) minDistinctKeys() *RuleResult {
	if k.MinDistinctKeys == 0 {
		return nil
	}
	r := k.countKeys(RuleMinDistinctKeys, k.MinDistinctKeys)
	if r.Passed {
		r.Message = fmt.Sprintf("%s ≥ %s: enough", k.distinctKeys(), count(k.MinDistinctKeys))
	} else {
		r.Message = fmt.Sprintf("%s < %s: too few", k.distinctKeys(), count(k.MinDistinctKeys))
		if k.client.IgnoresKey() {
			r.Message += fmt.Sprintf(", since %s ignores the key (%s)", k.client.Name, k.client.Keyed)
		}
	}
	return r
}

// distinctKeys says how many keys the limits look at.
func (k *checker) distinctKeys() string {
	return units.Plural(k.sample.keys, "distinct key")
}

// enoughKeys is the rule partitions: each can have a key of its own.
func (k *checker) enoughKeys() *RuleResult {
	n := k.checked.Partitions
	r := k.countKeys(RulePartitions, n)
	if r.Passed {
		r.Message = fmt.Sprintf("%s ≥ %s: each can have a key", k.distinctKeys(), units.Plural(n, k.spread.Unit))
		return r
	}
	r.Message = fmt.Sprintf("%s < %s: %s", k.distinctKeys(), units.Plural(n, k.spread.Unit), idle(n-k.sample.keys, k.spread.Unit, "stays", "stay"))
	if k.acceptsIdle() {
		r.Passed = true
		r.Message += fmt.Sprintf(", which minDistinctKeys %s accepts", count(k.MinDistinctKeys))
		k.warn("%s", r.Message)
	}
	return r
}

// idle says how many partitions have no key of their own.
func idle(n int, unit, one, several string) string {
	verb := several
	if n == 1 {
		verb = one
	}
	return fmt.Sprintf("at least %s %s idle", units.Plural(n, unit), verb)
}

// acceptsIdle reports whether the contract says that its partitions may be more
// than its keys.
func (k *checker) acceptsIdle() bool {
	return k.MinDistinctKeys > 0 && k.MinDistinctKeys < k.Contract.Partitions
}

// countKeys is the result of a rule that wants a number of distinct keys.
func (k *checker) countKeys(rule string, lower int) *RuleResult {
	r := k.result(rule, Keys)
	limit, observed := float64(lower), float64(k.sample.keys)
	r.Limit, r.Observed, r.Passed = &limit, &observed, k.sample.keys >= lower
	return r
}

func (k *checker) allowedGrowth() *RuleResult {
	n, present := k.checked.Partitions, k.Contract.Partitions
	if k.AllowedGrowth == nil && n == present {
		return nil
	}
	r := k.result(RuleAllowedGrowth, Partitions)
	observed := float64(n)
	r.Observed, r.Passed = &observed, n == present || k.mayGrowTo(n)
	for _, allowed := range k.AllowedGrowth {
		r.Allowed = append(r.Allowed, strconv.Itoa(allowed))
	}
	switch {
	case n == present:
		r.Message = fmt.Sprintf("%s, the present count", units.Plural(n, k.spread.Unit))
		if moves := k.moves(); len(moves) > 0 {
			r.Message += "; allowed growth: " + strings.Join(moves, ", ")
		}
	case r.Passed:
		r.Message = fmt.Sprintf("growth from %s to %s", count(present), k.proposedMove())
	case n < present:
		r.Message = fmt.Sprintf("%s instead of %s: a topic cannot shrink", count(n), units.Plural(present, k.spread.Unit))
	case len(k.AllowedGrowth) == 0:
		r.Message = fmt.Sprintf("growth from %s to %s: the contract allows none", count(present), k.proposedMove())
	default:
		r.Message = fmt.Sprintf("growth from %s to %s: not one of %s", count(present), k.proposedMove(), join(countNames(k.AllowedGrowth), "or"))
	}
	return r
}

// moves says of each allowed count what growing to it moves, of the first few.
func (k *checker) moves() []string {
	var list []string
	for i, g := range k.verdict.Growth {
		if i == shownMoves {
			return append(list, fmt.Sprintf("and %d more", len(k.verdict.Growth)-i))
		}
		list = append(list, g.move())
	}
	return list
}

// shownMoves is how many counts a sentence lists with what they move.
const shownMoves = 4

func (k *checker) proposedMove() string {
	at := slices.IndexFunc(k.verdict.Growth, func(g Growth) bool { return g.Proposed })
	return k.verdict.Growth[at].move()
}

func (g Growth) move() string {
	clean := "no clean split"
	if g.CleanSplit {
		clean = "clean split"
	}
	switch {
	case g.KeysMovedShare == nil && g.ExpectedShare == nil:
		return fmt.Sprintf("%s (%s)", count(g.Partitions), clean)
	case g.KeysMovedShare == nil:
		return fmt.Sprintf("%s (%s move, %s)", count(g.Partitions), expectedShareText(*g.ExpectedShare), clean)
	}
	return fmt.Sprintf("%s (%s of keys move, %s)", count(g.Partitions), units.FormatPercent(*g.KeysMovedShare), clean)
}

func (k *checker) allowedClients() *RuleResult {
	if k.AllowedClients == nil && k.client == k.Client {
		return nil
	}
	r := k.result(RuleAllowedClients, Share)
	all := 1.0
	r.Limit, r.Observed, r.Passed = &all, &all, true
	for _, client := range k.AllowedClients {
		r.Allowed = append(r.Allowed, client.Name)
	}
	var problems, matching []string
	for _, c := range k.verdict.Clients {
		if c.Share == nil {
			r.Observed = nil
		} else if r.Observed != nil && *c.Share < *r.Observed {
			r.Observed = c.Share
		}
		switch {
		case !c.Allowed && len(k.AllowedClients) == 0:
			problems = append(problems, fmt.Sprintf("%s instead of %s: the contract allows no other client (%s)", c.Client, k.Client.Name, k.describeAgreement(c)))
		case !c.Allowed:
			problems = append(problems, fmt.Sprintf("%s instead of %s: not one of %s (%s)", c.Client, k.Client.Name, join(r.Allowed, "or"), k.describeAgreement(c)))
		case c.First != nil || c.Keys == 0:
			problems = append(problems, fmt.Sprintf("%s %s", c.Client, k.describeAgreement(c)))
		default:
			matching = append(matching, c.Client)
		}
	}
	switch {
	case len(problems) > 0:
		r.Passed, r.Message = false, strings.Join(problems, "; ")
	case len(matching) == 0:
		r.Message = fmt.Sprintf("%s and no other client", k.Client.Name)
	case len(matching) == 1:
		r.Message = fmt.Sprintf("%s places all keys as %s does", matching[0], k.Client.Name)
	default:
		r.Message = fmt.Sprintf("%s place all keys as %s does", join(matching, "and"), k.Client.Name)
	}
	return r
}

// describeAgreement says how far a client agrees with the contract's.
func (k *checker) describeAgreement(c ClientResult) string {
	if records, _ := k.keys.Total(); records == 0 {
		return fmt.Sprintf("cannot be compared with %s: there are no records", k.Client.Name)
	}
	if c.Keys == 0 {
		return fmt.Sprintf("cannot be compared with %s: neither places a key by its bytes", k.Client.Name)
	}
	if c.First == nil {
		return fmt.Sprintf("places all keys as %s does", k.Client.Name)
	}
	return fmt.Sprintf("places %s of the keys (%s of %s) as %s does, the first difference is key %s: %s instead of %s",
		units.FormatPercent(*c.Share), count(c.Matching), count(c.Keys), k.Client.Name, c.First.Name(), c.First.Other, c.First.Present)
}

// addWarnings adds what keeps the contract and is still worth knowing.
func (k *checker) addWarnings() {
	if k.acceptsIdle() && k.sample.keys >= k.checked.Partitions { // else the rule says so
		k.warn("minDistinctKeys %s is below the %s: the contract accepts that some stay idle", count(k.MinDistinctKeys), units.Plural(k.Contract.Partitions, k.spread.Unit))
	}
	if s := k.sample; s.keys < k.keys.Len() && len(k.spread.Undecided) == 0 {
		k.warn("%s without records: they count for no rule", units.Plural(k.keys.Len()-s.keys, "key"))
	}
	var past []string
	for _, n := range k.AllowedGrowth {
		if n <= k.Contract.Partitions {
			past = append(past, count(n))
		}
	}
	if len(past) > 0 {
		said := "which is not above the present %s and allows nothing: leave it out"
		if len(past) > 1 {
			said = "which are not above the present %s and allow nothing: leave them out"
		}
		k.warn("allowedGrowth lists %s, "+said, join(past, "and"), units.Plural(k.Contract.Partitions, k.spread.Unit))
	}
	balanced := k.MaxImbalance > 0 && k.spread.Imbalance != nil && *k.spread.Imbalance <= k.MaxImbalance
	for _, g := range k.verdict.Growth {
		if !g.Allowed || g.Proposed {
			continue
		}
		// What is broken already needs no warning of growth.
		if balanced && g.Imbalance != nil && *g.Imbalance > k.MaxImbalance {
			observed, limit := formatAgainstLimit(*g.Imbalance, k.MaxImbalance, 1, "×")
			k.warn("growth to %s is allowed, but there the imbalance would be %s > %s", count(g.Partitions), observed, limit)
		}
		if k.sample.keys >= k.checked.Partitions && g.Partitions > k.sample.keys && !k.acceptsIdle() {
			k.warn("growth to %s is allowed, but there %s", count(g.Partitions), idle(g.Partitions-k.sample.keys, k.spread.Unit, "would stay", "would stay"))
		}
	}
	for _, client := range k.AllowedClients {
		k.warnClient(client)
	}
}

// warnClient warns of an allowed client that agrees on this sample at this count,
// and may not on other keys or counts.
func (k *checker) warnClient(client *partition.Client) {
	at := slices.IndexFunc(k.verdict.Clients, func(c ClientResult) bool { return c.Client == client.Name })
	own := partition.Mapping{Client: k.Client, Encoding: k.KeyEncoding}
	if at < 0 || k.verdict.Clients[at].First != nil || own.Equal(partition.Mapping{Client: client, Encoding: k.KeyEncoding}) {
		return
	}
	for _, g := range k.verdict.Growth {
		if r := k.compare(client, g.Partitions); g.Allowed && r.First != nil {
			k.warn("%s places all keys as %s does at %s, but at %s, which is allowed, %s of them", client.Name, k.Client.Name, count(k.checked.Partitions), count(g.Partitions), units.FormatPercent(*r.Share))
			return
		}
	}
	k.warn("%s places these keys as %s does at %s, though it is another mapping (%s, %s): other keys or counts may differ",
		client.Name, k.Client.Name, count(k.checked.Partitions), client.Hash.Name, client.Reduction.Name)
}

func (k *checker) warn(format string, args ...any) {
	k.verdict.Warnings = append(k.verdict.Warnings, fmt.Sprintf(format, args...))
}

// plannedImbalance judges the imbalance where a plan splits or isolates hot keys, as
// the producers that loaded it do. It returns false, with a warning, if that cannot be
// said.
func (k *checker) plannedImbalance(r *RuleResult) bool {
	p := *k.Placement
	p.Client, p.Partitions = k.client.Name, k.checked.Partitions
	loads, err := k.plannedLoads(&p)
	if err != nil {
		k.warn("the plan treats hot keys in a way of their own, and imbalance is judged without it: %v", err)
		return false
	}
	heaviest, sum := 0, 0.0
	for i, load := range loads {
		sum += load
		if load > loads[heaviest] {
			heaviest = i
		}
	}
	if sum == 0 {
		return false
	}
	share := loads[heaviest] / sum
	imbalance := max(1, loads[heaviest]*float64(len(loads))/sum)
	if math.Abs(imbalance-k.MaxImbalance) <= 1e-9*imbalance {
		imbalance = k.MaxImbalance // the parts of salted keys are rounded, and what is equal to a limit keeps it
	}
	r.Limit, r.Observed = &k.MaxImbalance, &imbalance
	r.Passed = *r.Observed <= *r.Limit
	sign := "≤"
	if !r.Passed {
		sign = ">"
	}
	observed, limit := formatAgainstLimit(*r.Observed, *r.Limit, 1, "×")
	placed := "hot keys"
	if len(p.Tenants) > 0 {
		placed = "tenants"
	}
	r.Message = fmt.Sprintf("imbalance %s %s %s: %s %d of %s has %s of the %s, with %s placed as the plan says",
		observed, sign, limit, k.spread.Unit, heaviest, count(len(loads)), units.FormatPercent(share), k.spread.By, placed)
	return true
}

// plannedLoads returns the load of each partition in the contract's unit.
func (k *checker) plannedLoads(p *deploy.Plan) ([]float64, error) {
	weights := make([]int64, k.keys.Len())
	for i := range weights {
		weights[i] = k.By.Of(k.keys.Records(i), k.keys.Bytes(i))
	}
	weighted, err := k.keys.WithRecords(weights)
	if err != nil {
		return nil, err
	}
	return p.Loads(weighted)
}
