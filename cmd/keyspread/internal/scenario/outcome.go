package scenario

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/partition/clientlib"
	"github.com/keyspread/keyspread/reports"
)

// An Outcome holds a scenario, its results and any failed assertions.
type Outcome struct {
	Schema     string      `json:"schema"`
	Scenario   *Scenario   `json:"scenario"` // includes defaults and can be run again
	Seed       uint64      `json:"seed"`
	Results    []*Row      `json:"results"`
	Bounds     []Bound     `json:"bounds"` // one for each partition count, and for each swept value that changes it
	Violations []Violation `json:"breaches"`

	Premise words.Premise `json:"-"`

	// Assumed is set if the speed of the consumers is unknown. See [Outcome.Assume].
	Assumed *AssumedRates `json:"-"`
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
	// Standard is set if nobody has named the strategies, so that they are those of [Standard].
	Standard bool `json:"-"`
	// Source names a recorded input or a scenario for a chart. It is empty for a description, which the chart spells out.
	Source string `json:"-"`
	// Scaled is set if the peak rate is not the input's own.
	Scaled bool `json:"-"`
	// Horizon is the length of the growth in years, for Grown traffic or that of a saved plan.
	Horizon float64 `json:"-"`
	// Target is the highest healthy utilisation of a saved plan, for the charts. It is 0 for any other input.
	Target float64 `json:"-"`
	// OfInput is set if the scenario was made from an INPUT and flags, and not read from a file or a plan.
	OfInput bool `json:"-"`
}

// A Bound holds what no routing can beat, for the rows with its partition count and its swept values.
type Bound struct {
	metrics.Bound
	Sweep []Setting `json:"sweep,omitempty"`
}

// A Row is the result of a [Case], with the names that identify it.
type Row struct {
	Strategy   string            `json:"strategy"`
	Label      string            `json:"label"`      // the name with other than default parameters, and swept values
	Title      string            `json:"title"`      // the same in plain words and with the size
	Parameters strategy.Strategy `json:"parameters"` // with the sizes that follow from the traffic
	Curve      string            `json:"-"`          // like Title, without any size that changes along a sweep
	Sweep      []Setting         `json:"sweep,omitempty"`
	// Reordered takes the place of Result.ReorderedShare in JSON, so that an unknown share is null.
	Reordered *float64 `json:"reorderedShare"`
	reports.Row
}

// Row names a result of the variant, as far as that is possible without its experiment.
func (r Variant) Row(result *bench.Result) *Row {
	return &Row{
		Strategy: r.Name, Label: r.FullLabel(), Title: r.title(result.Strategy), Parameters: result.Strategy, Curve: r.curve(),
		Sweep: r.Settings(), Reordered: result.Value("reorderedShare"),
		Row: reports.Row{Migration: string(r.Migration), Variant: r.parameters(), Result: result},
	}
}

// Row names a result of the case.
func (c Case) Row(result *bench.Result) *Row {
	r := c.Variant.Row(result)
	r.Kafka = c.Kafka
	client := c.Topic.WithDefaults().Client
	r.UsualRefresh = clientlib.Of(client).MetadataAge
	if !runsOn(client, c.Value) {
		r.UnableClient = client.Name
	}
	for _, s := range c.scenarioSweep {
		r.Title += ", " + shortPath(s.Path) + "=" + s.Value
		if s.Path != "topic.partitions" {
			r.Situation = append(r.Situation, reports.Setting{Name: shortPath(s.Path), Heading: Heading(s.Path), Value: s.Value})
		}
	}
	r.Today = r.Hashes() && r.Partitions == cmp.Or(c.PartitionsToday, r.Partitions)
	keysChange := finding.Has(result.Findings, finding.HotKeysChange) || c.Traffic.Bucket() > 0 && result.HotKeys != nil
	r.Hindsight = keysChange && strategy.MakesList(c.Value)
	return r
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
		return nil, cases[failed.Experiment].fail(failed.Err)
	}
	for i, result := range results {
		rows = append(rows, cases[i].Row(result))
	}
	return rows, explain(err)
}

// Run runs the scenarios of one sweep, which must not be empty, and checks their assertions.
func Run(ctx context.Context, runner bench.Runner, scenarios ...*Scenario) (*Outcome, error) {
	first := scenarios[0]
	o := &Outcome{Schema: "keyspread/result/v1", Scenario: first, Seed: uint64(first.Seed), Violations: []Violation{}}
	o.Premise = sharedPremise(scenarios)
	if order := first.traffic.OrderedBy(); order != traffic.ByKey {
		o.OrderedBy = order
	}
	for _, s := range scenarios {
		rows, err := RunCases(ctx, runner, s.Cases())
		if err != nil {
			return nil, err
		}
		for i, r := range rows {
			// A default can turn out to have the size that another variant states. Only the label tells those apart.
			if slices.ContainsFunc(rows[:i], func(other *Row) bool { return other.Title == r.Title && other.Partitions == r.Partitions }) {
				r.Title = r.Label
			}
		}
		for ofCount := range slices.Chunk(rows, len(s.Variants)) {
			o.addBound(ofCount, s.Variants[0].scenarioSweep)
		}
		o.Results = append(o.Results, rows...)
		o.Violations = append(o.Violations, s.Violations(rows)...)
	}
	o.NameWindows()
	o.Assumptions = slices.Concat(first.assumptions, first.assumedWindow(o.Results[0]))
	return o, nil
}

// NameWindows completes o.Premise with the windows in which the rows have read a recording.
func (o *Outcome) NameWindows() {
	o.Premise.WindowSeconds = o.Results[0].WindowSeconds
	for _, r := range o.Results {
		if r.WindowSeconds != o.Premise.WindowSeconds {
			o.Premise.WindowSeconds = 0
		}
		o.WorstWindows = o.WorstWindows || r.OwnWindow
	}
}

// sharedPremise returns what holds for all scenarios of a sweep.
func sharedPremise(scenarios []*Scenario) words.Premise {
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
func (o *Outcome) addBound(rows []*Row, sweep []Setting) {
	// In a long trace, each row is simulated in its own worst window. The bound of any of those holds for the whole trace.
	highest := slices.MaxFunc(rows, func(a, b *Row) int { return cmp.Compare(a.Bound.Utilisation, b.Bound.Utilisation) }).Bound
	if !slices.ContainsFunc(o.Bounds, func(b Bound) bool { return b.Bound == highest }) {
		o.Bounds = append(o.Bounds, Bound{highest, sweep})
	}
	for _, r := range rows {
		r.Bound = highest
	}
}

func (c Case) fail(err error) error {
	return fmt.Errorf("strategy %s with %d partitions: %w", c.FullLabel(), c.Topic.Partitions, explainStrategy(err, c.Value))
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

// check compares a row with the limit, which must hold for every timing, and for the median over key names.
// A metric without a value violates it.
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
		if r.Timings > 1 && !r.RangesOverNames(l.Metric) && !l.allows(end) {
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

// ComparesKeys reports whether the rows differ in their key, and not in their strategy.
func (o *Outcome) ComparesKeys() bool { return o.Results[0].Key != "" }

// BenchmarkNames names results as Go names sub-benchmarks, so that benchstat can compare them.
type BenchmarkNames struct {
	scenario string
	taken    map[string]int
}

// NewBenchmarkNames returns a name generator for one scenario.
func NewBenchmarkNames(sc string) *BenchmarkNames {
	return &BenchmarkNames{sc, map[string]int{}}
}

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

// Runner returns a runner that keeps to --memory.
func Runner(memory *formats.MemoryLimit) bench.Runner {
	return bench.Runner{Check: func() error {
		if err := memory.CheckLive(); err != nil {
			return fmt.Errorf("%w; for a large backlog, a scenario with consumers.model=fifo needs far less", err)
		}
		return nil
	}}
}
