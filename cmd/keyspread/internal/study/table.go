package study

import (
	"cmp"
	"context"
	"slices"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/setup"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
)

// A Table holds the results of a study, with one row for each run, and any failed assertions.
type Table struct {
	Schema     string               `json:"schema"`
	Scenario   *scenario.Scenario   `json:"scenario"` // of the first rows, with its defaults
	Seed       uint64               `json:"seed"`
	Results    []*scenario.Row      `json:"results"`
	Bounds     []Bound              `json:"bounds"` // one for each partition count, and for each swept value that changes it
	Violations []scenario.Violation `json:"breaches"`

	Premise words.Premise `json:"-"`

	// Assumed is set if the speed of the consumers is unknown. The rows then have no times or backlogs.
	Assumed *setup.AssumedRates `json:"-"`
	// Assumptions are the defaults of the scenario, and those that were applied to make it.
	Assumptions []finding.Assumption `json:"-"`
	// OrderedBy is the field or the template for which the ordering metrics are measured. It is empty for each row's own key.
	OrderedBy string `json:"orderedBy,omitempty"`
	// LostOrder is a field that the key splits, although the records no longer show its values.
	LostOrder string `json:"lostOrder,omitempty"`
	// WorstWindows is set if keys have bursts, so that each row is simulated in its own worst time window.
	WorstWindows bool `json:"worstWindows,omitempty"`
	// Grown is set if the traffic is that at the end of a period of growth.
	Grown bool `json:"grown,omitempty"`
	// NoSuffixes is set if the rows with fixed salts are left out, because the keys cannot take a suffix.
	NoSuffixes bool `json:"noSuffixes,omitempty"`
	// NoHotKey is set if the usual strategies for hot keys are left out, because they would find none.
	NoHotKey bool `json:"-"`
	// Standard is set if nobody has named the strategies, so that they are those of [scenario.Options.Standard].
	Standard bool `json:"-"`
	// Source names a recorded input or a scenario for a chart. It is empty for a description, which the chart spells out.
	Source string `json:"-"`
	// Scaled is set if the peak rate is not the input's own.
	Scaled bool `json:"-"`
	// Horizon is the length of the growth in years, for Grown traffic or that of a saved plan.
	Horizon float64 `json:"-"`
	// Start is set if a saved plan has a smaller group to start with than for its horizon.
	Start *Start `json:"-"`
	// Group names the consumer group of the rows, if flags or a plan name several. OtherGroups are those beside it, unless the
	// user has selected that group.
	Group       string   `json:"group,omitempty"`
	OtherGroups []string `json:"-"`
	// OfInput is set if the scenario was made from an INPUT and flags, and not read from a file or a plan.
	OfInput bool `json:"-"`
	// Findings are about the input.
	Findings []finding.Finding `json:"-"`

	setup  *setup.Setup    // of the first rows
	cases  []scenario.Case // of all runs; nil for a comparison of keys
	runner bench.Runner
}

// A Bound holds what no routing can beat, for the rows with its partition count and its swept values.
type Bound struct {
	metrics.Bound
	Sweep []scenario.Setting `json:"sweep,omitempty"`
}

// Tabulate runs the scenarios of one study, which must not be empty, and checks their assertions.
func Tabulate(ctx context.Context, runner bench.Runner, scenarios ...*scenario.Scenario) (*Table, error) {
	first := scenarios[0]
	t := &Table{Schema: "keyspread/result/v1", Scenario: first, Seed: uint64(first.Seed), Violations: []scenario.Violation{}}
	t.Premise = sharedPremise(scenarios)
	if order := first.Cases()[0].Traffic.OrderedBy(); order != traffic.ByKey {
		t.OrderedBy = order
	}
	for _, s := range scenarios {
		rows, err := scenario.RunCases(ctx, runner, s.Cases())
		if err != nil {
			return nil, err
		}
		for i, r := range rows {
			// A default can turn out to have the size that another variant states. Only the label tells those apart.
			if slices.ContainsFunc(rows[:i], func(other *scenario.Row) bool { return other.Title == r.Title && other.Partitions == r.Partitions }) {
				r.Title = r.Label
			}
		}
		for ofCount := range slices.Chunk(rows, len(s.Variants)) {
			t.addBound(ofCount, s.Variants[0].Situation())
		}
		t.Results, t.cases = append(t.Results, rows...), append(t.cases, s.Cases()...)
		t.Violations = append(t.Violations, s.Violations(rows)...)
	}
	t.nameWindows()
	return t, nil
}

// nameWindows completes t.Premise with the windows in which the rows have read a recording.
func (t *Table) nameWindows() {
	t.Premise.WindowSeconds = t.Results[0].WindowSeconds
	for _, r := range t.Results {
		if r.WindowSeconds != t.Premise.WindowSeconds {
			t.Premise.WindowSeconds = 0
		}
		t.WorstWindows = t.WorstWindows || r.OwnWindow
	}
}

// sharedPremise returns what holds for all scenarios of a sweep.
func sharedPremise(scenarios []*scenario.Scenario) words.Premise {
	shared := scenarios[0].Premise()
	for _, s := range scenarios {
		p := s.Premise()
		if p.Key != shared.Key { // Each row names its key.
			shared.Key = ""
		}
		if p.Load != words.Averaged || s.Changes != nil || s.Consumers.Changes != nil {
			shared.Load = words.BusiestWindow
		}
	}
	return shared
}

// addBound lists the bound of the rows of one partition count, unless it is listed already.
func (t *Table) addBound(rows []*scenario.Row, sweep []scenario.Setting) {
	// In a long trace, each row is simulated in its own worst window. The bound of any of those holds for the whole trace.
	highest := slices.MaxFunc(rows, func(a, b *scenario.Row) int { return cmp.Compare(a.Bound.Utilisation, b.Bound.Utilisation) }).Bound
	if !slices.ContainsFunc(t.Bounds, func(b Bound) bool { return b.Bound == highest }) {
		t.Bounds = append(t.Bounds, Bound{highest, sweep})
	}
	for _, r := range rows {
		r.Bound = highest
	}
}

// ComparesKeys reports whether the rows differ in their key, and not in their strategy.
func (t *Table) ComparesKeys() bool { return t.Results[0].Key != "" }

// Setup returns the setup of the first rows.
func (t *Table) Setup() *setup.Setup { return t.setup }
