package scenario

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"unicode"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
)

// An Outcome holds a scenario, its results and any failed assertions.
type Outcome struct {
	Schema     string      `json:"schema"`
	Scenario   *Scenario   `json:"scenario"` // includes defaults and can be run again
	Seed       uint64      `json:"seed"`
	Results    []*Row      `json:"results"`
	Violations []Violation `json:"breaches"`
}

// A Row is the result of a [Case], with the names that identify it.
type Row struct {
	Strategy   string            `json:"strategy"`
	Label      string            `json:"label"` // the name with other than default parameters, and swept values
	Parameters strategy.Strategy `json:"parameters"`
	Migration  Migration         `json:"migration,omitempty"` // empty means at-once
	Sweep      []Setting         `json:"sweep,omitempty"`
	*bench.Result
}

// Row names a result of the variant.
func (r Variant) Row(result *bench.Result) *Row {
	return &Row{
		Strategy: r.Name, Label: r.FullLabel(), Parameters: r.Value, Migration: r.Migration, Sweep: r.Settings(),
		Result: result,
	}
}

// Experiments returns the experiment of each case.
func Experiments(cases []Case) (list []*bench.Experiment) {
	for _, c := range cases {
		list = append(list, c.Experiment)
	}
	return list
}

// RunCases returns one row per case. Its errors are those of [bench.Run].
func RunCases(ctx context.Context, runner bench.Runner, cases []Case) (rows []*Row, err error) {
	results, err := runner.Run(ctx, Experiments(cases)...)
	if failed, ok := errors.AsType[*bench.StrategyError](err); ok {
		c := cases[failed.Experiment]
		return nil, fmt.Errorf("strategy %s with %d partitions: %w", c.FullLabel(), c.Topic.Partitions, failed.Err)
	}
	for i, result := range results {
		rows = append(rows, cases[i].Row(result))
	}
	return rows, err
}

// Run runs the scenarios of one sweep, which must not be empty, and checks their assertions.
func Run(ctx context.Context, runner bench.Runner, scenarios ...*Scenario) (*Outcome, error) {
	first := scenarios[0]
	o := &Outcome{Schema: "keyspread/result/v1", Scenario: first, Seed: uint64(first.Seed), Violations: []Violation{}}
	for _, s := range scenarios {
		rows, err := RunCases(ctx, runner, s.Cases())
		if err != nil {
			return nil, err
		}
		o.Results = append(o.Results, rows...)
		o.Violations = append(o.Violations, s.Violations(rows)...)
	}
	return o, nil
}

// Entity returns "key", "user" or "tenant", whichever the ordering metrics are measured for.
func (s *Scenario) Entity() string {
	if traffic.Scope(s.Workload.Key) == traffic.BySession {
		return cmp.Or(string(s.Workload.Order), "user")
	}
	return cmp.Or(string(s.Workload.Order), "key")
}

// A Violation is an assertion that a result fails.
type Violation struct {
	Assertion   string   `json:"assertion"`
	Label       string   `json:"label"`
	Partitions  int      `json:"partitions"`
	Metric      string   `json:"figure"`
	Value       *float64 `json:"value"` // nil if the metric does not apply
	Operator    string   `json:"operator"`
	Limit       float64  `json:"limit"`
	Incomplete  bool     `json:"incomplete,omitempty"`  // the limit fails only because of [bench.Result.IncompleteLatencies]
	WorstTiming bool     `json:"worstTiming,omitempty"` // the median meets the limit, and Value is from the worst timing
}

// Violations checks the rows of [Scenario.Cases] against the assertions.
func (s *Scenario) Violations(rows []*Row) (list []Violation) {
	for _, l := range s.limits {
		for i, r := range rows {
			if v, violated := l.check(r); violated && l.appliesTo(s.Variants[i%len(s.Variants)]) {
				list = append(list, v)
			}
		}
	}
	return list
}

// check compares a row with the limit, which must hold for every timing. A metric without a value violates it.
func (l limit) check(r *Row) (v Violation, violated bool) {
	v = Violation{
		Assertion: l.Text, Label: r.Label, Partitions: r.Partitions,
		Metric: l.Metric, Value: r.Value(l.Metric), Operator: l.Operator, Limit: l.Value,
	}
	if v.Value == nil || !l.allows(*v.Value) {
		v.Incomplete = v.Value == nil && l.failsIfIncomplete(r)
		return v, true
	}
	for _, end := range r.Intervals[l.Metric] {
		if r.Timings > 1 && !l.allows(end) {
			v.Value = &end
			v.WorstTiming = true
			return v, true
		}
	}
	v.Incomplete = l.failsIfIncomplete(r)
	return v, v.Incomplete
}

// failsIfIncomplete reports whether l is an upper limit for a latency of which r has only a lower bound.
func (l limit) failsIfIncomplete(r *Row) bool {
	return l.Operator[0] == '<' && slices.Contains(r.IncompleteLatencies, l.Metric)
}

// alternatives returns the rows that have the workload of the first row.
func (o *Outcome) alternatives() []*Row {
	workload := func(r *Row) []Setting {
		return slices.DeleteFunc(slices.Clone(r.Sweep), func(s Setting) bool { return !strings.HasPrefix(s.Path, "workload.") })
	}
	return slices.DeleteFunc(slices.Clone(o.Results), func(r *Row) bool {
		return !slices.Equal(workload(r), workload(o.Results[0]))
	})
}

// ByMigration returns the first alternative to the first row for each migration.
func (o *Outcome) ByMigration() (rows []*Row) {
	for _, r := range o.alternatives() {
		if !slices.ContainsFunc(rows, func(other *Row) bool { return other.Migration == r.Migration }) {
			rows = append(rows, r)
		}
	}
	return rows
}

// ComparesTenants reports whether the latency of the other tenants decides between the rows. That is so if the scenario
// asks for victims, or if any strategy is meant for tenants.
func (o *Outcome) ComparesTenants() bool {
	if o.Results[0].Victims == nil {
		return false
	}
	return o.Scenario.Victims != nil || slices.ContainsFunc(o.Results, func(r *Row) bool {
		_, forTenants := r.Parameters.(strategy.TenantPolicy)
		return forTenants
	})
}

// LatencyMetric returns the name of the metric that decides between the rows.
func (o *Outcome) LatencyMetric() string {
	if o.ComparesTenants() {
		return "tenantP99MaxSeconds"
	}
	return "latencyP99Seconds"
}

// Faster returns the alternative to the first row that has the lowest [Outcome.LatencyMetric], or one that keeps order
// at up to twice that. It returns nil unless that gains more than 10%, which is the noise of one run. Other
// tenants that are not victims must gain half.
func (o *Outcome) Faster() *Row {
	metric, ofTenants := o.LatencyMetric(), o.ComparesTenants()
	limit := math.Inf(1)
	if base := o.Results[0].Value(metric); base != nil {
		limit = 0.9 * *base
		if ofTenants && *o.Results[0].Victims == 0 {
			limit = 0.5 * *base
		}
	}
	faster := slices.DeleteFunc(o.alternatives()[1:], func(r *Row) bool {
		// A short run can hide an overload from the p99 latency. But a noisy tenant is meant to fall behind.
		overloaded := !ofTenants && !r.KeepsUp()
		incomplete := r.Value(metric) == nil || slices.Contains(r.IncompleteLatencies, metric)
		return overloaded || incomplete || *r.Value(metric) >= limit
	})
	if len(faster) == 0 {
		return nil
	}
	cost := func(r *Row) float64 {
		if r.ReorderedRecords > 0 || finding.Has(r.Findings, finding.ReordersSharedKeys) {
			return 2 * *r.Value(metric)
		}
		return *r.Value(metric)
	}
	return slices.MinFunc(faster, func(a, b *Row) int { return cmp.Compare(cost(a), cost(b)) })
}

// BenchmarkNames gives results the same names as BenchmarkStrategy does, so that benchstat can
// compare them.
type BenchmarkNames struct {
	scenario string
	taken    map[string]int
}

// NewBenchmarkNames returns a name generator for one scenario.
func NewBenchmarkNames(sc string) *BenchmarkNames {
	return &BenchmarkNames{sc, map[string]int{}}
}

// Of returns the name of a result, without the "Benchmark" prefix.
func (n *BenchmarkNames) Of(r *Row) string { return n.Row(r.Label, r.Partitions) }

// Row returns the name for a label and partition count. Duplicates get the suffix #01 and so on,
// as in package testing.
func (n *BenchmarkNames) Row(label string, partitions int) string {
	name := fmt.Sprintf("Strategy/scenario=%s/strategy=%s/partitions=%d",
		benchmarkPart(n.scenario), benchmarkPart(label), partitions)
	n.taken[name]++
	if again := n.taken[name] - 1; again > 0 {
		name += fmt.Sprintf("#%02d", again)
	}
	return name
}

// benchmarkPart replaces separators and invisible characters with underscores.
func benchmarkPart(s string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsSpace(r) || !unicode.IsPrint(r) || unicode.Is(unicode.Other_Default_Ignorable_Code_Point, r) ||
			unicode.Is(unicode.Variation_Selector, r) || strings.ContainsRune(`/=*\`, r) {
			return '_'
		}
		return r
	}, s)
}
