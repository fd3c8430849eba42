package scenario

import (
	"slices"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/salting"
)

// standardRows is the most strategies that are compared by default. With the bound, a count then has seven rows.
const standardRows = 6

// standard returns the strategies that are compared if the user names none. Those are hashing, the strategies for hot keys
// if a key is hot on any of the counts, and the protections if the traffic has tenants. If all is set, the list has no limit,
// and also every form of each strategy that only places keys. The errors are those of [bench.Run].
func standard(e *bench.Experiment, counts []int, all bool) (list []Spec, err error) {
	largest := *e
	largest.Topic.Partitions = slices.Max(counts)
	largest.Strategies = nil
	hot, err := bench.HasHotKey(&largest)
	if err != nil {
		return nil, explain(err)
	}
	strategies := []strategy.Strategy{&strategy.KeyHash{}}
	t := e.Traffic
	hasTenants := t.Tenants.Count > 1 || t.Keys != nil && len(t.Keys.TenantNames()) > 1 // A single tenant has no neighbours.
	switch {
	case hot && hasTenants: // One kind of salting and one of isolation leave room for the protections.
		strategies = append(strategies, &strategy.Salted{Chosen: true}, &strategy.Overflow{}, &strategy.Isolated{})
	case hot:
		strategies = strategy.ForHotKeys()
	}
	needsOtherClient := func(s strategy.Strategy) bool { return !runsOn(e.Topic.WithDefaults().Client, s) }
	if slices.ContainsFunc(strategies, needsOtherClient) {
		strategies = slices.DeleteFunc(strategies, needsOtherClient)
		if !hasTenants { // The free row shows that most of the gain is in the first few salts.
			strategies = slices.Insert(strategies, 1, strategy.Strategy(&strategy.Salted{Salts: 4}))
		}
	}
	if hasTenants {
		strategies = append(strategies, strategy.Protections(slices.Min(counts))...)
	}
	if t.Bucket() > 0 { // A listed key would never come back.
		strategies = slices.DeleteFunc(strategies, strategy.MakesList)
	}
	if all {
		strategies = append(placingKeys(), strategies...)
	}
	if finding.Has(t.Findings, finding.CountedDurations) {
		strategies = slices.DeleteFunc(strategies, strategy.CountsRecords)
	}
	if !all {
		strategies = strategies[:min(len(strategies), standardRows)]
	}
	for _, s := range strategies {
		list = append(list, SpecOf(s))
	}
	return distinct(list), nil
}

// placingKeys returns every form of each strategy that only places keys. It may repeat a form.
func placingKeys() []strategy.Strategy {
	list := strategy.ForHotKeys()
	for _, kind := range strategy.Kinds() {
		// The usual comparison may state a size that is the default, and would then have the same row twice.
		isUsual := slices.ContainsFunc(list, func(s strategy.Strategy) bool { return strategy.Name(s) == kind.Name })
		if routesKeys(kind.Name) && !isUsual {
			list = append(list, kind.Default)
		}
	}
	for _, form := range strategy.Forms() {
		list = append(list, form.Default)
	}
	return list
}

// runsOn reports whether producers with a client can run a strategy, by the planner's rule. Only overflow needs more of a
// client than a simulation of that client shows.
func runsOn(client *partition.Client, s strategy.Strategy) bool {
	_, overflows := s.(*strategy.Overflow)
	return !overflows || plan.Overflow.RunsOn(client, nil)
}

// DropSuffixes leaves out the variants that append #0, #1 and so on, if the largest keys cannot take a suffix, and
// reports whether it did. If no variant has chosen salts, those take their place. A scenario with assertions stays as it
// is, because a limit must not pass for another strategy than it names.
func (s *Scenario) DropSuffixes() bool {
	salts := func(chosen bool) func(Variant) bool {
		return func(v Variant) bool {
			salted, ok := v.Value.(*strategy.Salted)
			return ok && (salted.Chosen || salted.Table != nil) == chosen
		}
	}
	if s.Assert != nil || !slices.ContainsFunc(s.Variants, salts(false)) || takesSuffix(s.traffic, s.topic.Encoding) {
		return false
	}
	if slices.ContainsFunc(s.Variants, salts(true)) {
		s.Variants = slices.DeleteFunc(s.Variants, salts(false))
	}
	for _, v := range s.Variants {
		if salted, ok := v.Value.(*strategy.Salted); ok {
			salted.Chosen = true
		}
	}
	return true
}

func takesSuffix(t *traffic.Traffic, encoding partition.KeyEncoding) bool {
	if t.Keys == nil {
		key, err := encoding.AppendKey(nil, "user-0")
		return err == nil && salting.TakesSuffix(key, encoding)
	}
	return !slices.ContainsFunc(traffic.Largest(strategy.MaxListed, t.Keys.Len(), t.Keys.Records), func(key int) bool {
		return key != t.Keys.NullIndex() && !salting.TakesSuffix(t.Keys.Key(key), encoding)
	})
}

// questionFields are those with which a scenario asks a question of its own.
var questionFields = []string{"strategies", "changes", "consumers.changes", "assert"}

// describesOnlyTraffic reports whether a scenario has none of the questionFields, and so can stand in for a file of keys.
func (s *Scenario) describesOnlyTraffic() bool {
	return s.Strategies == nil && s.Changes == nil && s.Consumers.Changes == nil && s.Assert == nil
}

// useStandard gives the scenario the usual strategies for an experiment.
func (s *Scenario) useStandard(e *bench.Experiment, o Options) (err error) {
	s.HasStandard = !o.SelectsAll()
	s.Strategies, err = standard(e, s.Topic.Partitions, o.SelectsAll())
	if err != nil || finding.Has(e.Traffic.Findings, finding.CountedDurations) { // The selection would add overflow again.
		return err
	}
	return s.selectStrategies(o)
}
