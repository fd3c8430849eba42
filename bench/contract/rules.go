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

// result returns a new, failing result for a rule.
func (k *checker) result(rule string, unit Unit) *RuleResult {
	line := k.lines[rule]
	if line == 0 { // The rule is not in the file, so point to the field being changed.
		line = k.LineOf(map[string]string{RuleAllowedGrowth: RulePartitions, RuleAllowedClients: clientField}[rule])
	}
	return &RuleResult{Rule: rule, Unit: unit, Line: line}
}

// unmeasured explains why a metric has no value.
func (k *checker) unmeasured() string {
	if records, _ := k.keys.Total(); records == 0 {
		return "cannot be measured: the sample has no records"
	}
	if k.sample.records > 0 && k.sample.load == 0 {
		return "cannot be measured: the contract is in bytes, and the sample has no sizes; add a bytes column"
	}
	if k.client.IgnoresKey() {
		return fmt.Sprintf("cannot be measured: %s ignores the key (%s)", k.client.Name, k.client.Keyed)
	}
	return fmt.Sprintf("cannot be measured: %s partitions no records by key", k.client.Name)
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
		k.warn("The plan's hot keys are redacted, so the imbalance assumes plain %s. Regenerate it without --redact.", k.client.Name)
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
		r.Message = fmt.Sprintf("imbalance %s ≤ %s: %s %d of %s is the busiest, with %s of the %s",
			observed, limit, k.spread.Unit, heaviest.Partition, count(k.checked.Partitions), share, k.spread.By)
		return r
	}
	r.Message = fmt.Sprintf("imbalance %s > %s: %s %d of %s has %s of the %s",
		observed, limit, k.spread.Unit, heaviest.Partition, count(k.checked.Partitions), share, k.spread.By)
	if hot := k.spread.HotKey; hot != nil {
		r.Message += fmt.Sprintf(", and key %s alone has %s", k.showKey(hot.KeyText).Name(),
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
		r.Message = "the largest key's share " + k.unmeasured()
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
		r.Message = fmt.Sprintf("%s ≥ %s required", k.distinctKeys(), count(k.MinDistinctKeys))
	} else {
		r.Message = fmt.Sprintf("%s < %s required", k.distinctKeys(), count(k.MinDistinctKeys))
		if k.client.IgnoresKey() {
			r.Message += fmt.Sprintf(", since %s ignores the key (%s)", k.client.Name, k.client.Keyed)
		}
	}
	return r
}

func (k *checker) distinctKeys() string {
	return units.Plural(k.sample.keys, "distinct key")
}

// enoughKeys implements the partitions rule, which requires at least one key per partition.
func (k *checker) enoughKeys() *RuleResult {
	n := k.checked.Partitions
	r := k.countKeys(RulePartitions, n)
	if r.Passed {
		r.Message = fmt.Sprintf("%s ≥ %s", k.distinctKeys(), units.Plural(n, k.spread.Unit))
		return r
	}
	r.Message = fmt.Sprintf("%s < %s: %s", k.distinctKeys(), units.Plural(n, k.spread.Unit), idle(n-k.sample.keys, k.spread.Unit))
	if k.acceptsIdle() {
		r.Passed = true
		r.Message += fmt.Sprintf(", which minDistinctKeys %s accepts", count(k.MinDistinctKeys))
		k.warn("%s.", r.Message)
	}
	return r
}

func idle(n int, unit string) string {
	return fmt.Sprintf("at least %s would be idle", units.Plural(n, unit))
}

// acceptsIdle reports whether the contract explicitly allows fewer keys than partitions.
func (k *checker) acceptsIdle() bool {
	return k.MinDistinctKeys > 0 && k.MinDistinctKeys < k.Contract.Partitions
}

// countKeys evaluates a rule that requires a minimum number of distinct keys.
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
		r.Message = fmt.Sprintf("%s, unchanged", units.Plural(n, k.spread.Unit))
		if moves := k.moves(); len(moves) > 0 {
			r.Message += "; allowed growth: " + strings.Join(moves, ", ")
		}
	case r.Passed:
		r.Message = fmt.Sprintf("growth from %s to %s", count(present), k.proposedMove())
	case n < present:
		r.Message = fmt.Sprintf("%s instead of %s: a topic cannot shrink", count(n), units.Plural(present, k.spread.Unit))
	case len(k.AllowedGrowth) == 0:
		r.Message = fmt.Sprintf("growth from %s to %s: the contract allows no growth", count(present), k.proposedMove())
	default:
		r.Message = fmt.Sprintf("growth from %s to %s: the contract allows only %s", count(present), k.proposedMove(), join(countNames(k.AllowedGrowth), "or"))
	}
	return r
}

// moves describes key movement for the first few allowed counts.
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

// shownMoves limits the counts listed in one message.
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
			problems = append(problems, fmt.Sprintf("%s instead of %s: the contract allows only %s (%s)", c.Client, k.Client.Name, join(r.Allowed, "or"), k.describeAgreement(c)))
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
		r.Message = fmt.Sprintf("only %s is allowed", k.Client.Name)
	case len(matching) == 1:
		r.Message = fmt.Sprintf("%s matches %s on all keys", matching[0], k.Client.Name)
	default:
		r.Message = fmt.Sprintf("%s match %s on all keys", join(matching, "and"), k.Client.Name)
	}
	return r
}

func (k *checker) describeAgreement(c ClientResult) string {
	if records, _ := k.keys.Total(); records == 0 {
		return fmt.Sprintf("cannot be compared with %s: the sample has no records", k.Client.Name)
	}
	if c.Keys == 0 {
		return fmt.Sprintf("cannot be compared with %s: neither client hashes these keys", k.Client.Name)
	}
	if c.First == nil {
		return fmt.Sprintf("matches %s on all keys", k.Client.Name)
	}
	return fmt.Sprintf("matches %[4]s on %[1]s of keys, %[2]s of %[3]s; key %[5]s goes to %[6]s instead of %[7]s",
		units.FormatPercent(*c.Share), count(c.Matching), count(c.Keys), k.Client.Name, c.First.Name(), c.First.Other, c.First.Present)
}

// addWarnings reports risks that do not fail any rule.
func (k *checker) addWarnings() {
	if k.acceptsIdle() && k.sample.keys >= k.checked.Partitions { // Otherwise enoughKeys has already warned.
		k.warn("With minDistinctKeys %s and %s, the contract allows idle partitions.", count(k.MinDistinctKeys), units.Plural(k.Contract.Partitions, k.spread.Unit))
	}
	if s := k.sample; s.keys < k.keys.Len() && len(k.spread.Undecided) == 0 {
		k.warn("Ignored %s without records.", units.Plural(k.keys.Len()-s.keys, "key"))
	}
	var past []string
	for _, n := range k.AllowedGrowth {
		if n <= k.Contract.Partitions {
			past = append(past, count(n))
		}
	}
	if len(past) > 0 {
		k.warn("Remove %s from allowedGrowth. The topic already has %s.", join(past, "and"), units.Plural(k.Contract.Partitions, k.spread.Unit))
	}
	balanced := k.MaxImbalance > 0 && k.spread.Imbalance != nil && *k.spread.Imbalance <= k.MaxImbalance
	for _, g := range k.verdict.Growth {
		if !g.Allowed || g.Proposed {
			continue
		}
		// Warn only about limits that pass today.
		if balanced && g.Imbalance != nil && *g.Imbalance > k.MaxImbalance {
			observed, limit := formatAgainstLimit(*g.Imbalance, k.MaxImbalance, 1, "×")
			k.warn("Growth to %s is allowed, but the imbalance would be %s > %s.", count(g.Partitions), observed, limit)
		}
		if k.sample.keys >= k.checked.Partitions && g.Partitions > k.sample.keys && !k.acceptsIdle() {
			k.warn("Growth to %s is allowed, but %s.", count(g.Partitions), idle(g.Partitions-k.sample.keys, k.spread.Unit))
		}
	}
	for _, client := range k.AllowedClients {
		k.warnClient(client)
	}
}

// warnClient warns about a client that matches on this sample but uses a different algorithm.
func (k *checker) warnClient(client *partition.Client) {
	at := slices.IndexFunc(k.verdict.Clients, func(c ClientResult) bool { return c.Client == client.Name })
	own := partition.Mapping{Client: k.Client, Encoding: k.KeyEncoding}
	if at < 0 || k.verdict.Clients[at].First != nil || own.Equal(partition.Mapping{Client: client, Encoding: k.KeyEncoding}) {
		return
	}
	for _, g := range k.verdict.Growth {
		if r := k.compare(client, g.Partitions); g.Allowed && r.First != nil {
			k.warn("Client %s matches %s at %s partitions. At the allowed count %s, only %s of keys match.", client.Name, k.Client.Name, count(k.checked.Partitions), count(g.Partitions), units.FormatPercent(*r.Share))
			return
		}
	}
	k.warn("Client %s matches %s at %s partitions but uses another mapping (%s, %s). Other keys or counts may differ.",
		client.Name, k.Client.Name, count(k.checked.Partitions), client.Hash.Name, client.Reduction.Name)
}

func (k *checker) warn(format string, args ...any) {
	k.verdict.Warnings = append(k.verdict.Warnings, fmt.Sprintf(format, args...))
}

// plannedImbalance evaluates maxImbalance under a plan's custom routing. It returns false if the
// loads cannot be computed.
func (k *checker) plannedImbalance(r *RuleResult) bool {
	p := *k.Placement
	p.Client, p.Partitions = k.client.Name, k.checked.Partitions
	loads, err := k.plannedLoads(&p)
	if err != nil {
		k.warn("The imbalance ignores the plan's routing: %v.", err)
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
		imbalance = k.MaxImbalance // Do not fail because of floating-point error.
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
	r.Message = fmt.Sprintf("imbalance %s %s %s: %s %d of %s has %s of the %s, with %s routed as planned",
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
