package bench

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math"
	"slices"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/scenario"
)

// An Outcome holds a scenario, its results and any failed assertions.
type Outcome struct {
	Schema     string          `json:"schema"`
	Scenario   json.RawMessage `json:"scenario"` // includes defaults and can be run again
	Seed       uint64          `json:"seed"`
	Results    []*Result       `json:"results"`
	Violations []Violation     `json:"breaches"`
}

// RunAll runs the scenarios of one sweep, which must not be empty, and checks their assertions.
func RunAll(ctx context.Context, scs []*scenario.Scenario, o RunOptions) (*Outcome, error) {
	first := scs[0]
	text, err := marshalUnescaped(first)
	if err != nil {
		return nil, fmt.Errorf("scenario %s: %w", first.Name, err)
	}
	out := &Outcome{Schema: ResultSchema, Scenario: text, Seed: uint64(first.Seed),
		Results: []*Result{}, Violations: []Violation{}}
	o.estimate(scs...)
	o.Estimate = nil
	for _, s := range scs {
		results, err := Run(ctx, s, o)
		if err != nil {
			return nil, err
		}
		out.Results = append(out.Results, results...)
		out.Violations = append(out.Violations, Violations(s, results)...)
	}
	return out, nil
}

// marshalUnescaped encodes JSON without HTML escaping, so that "<=" stays readable.
func marshalUnescaped(v any) (json.RawMessage, error) {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if err := e.Encode(v); err != nil {
		return nil, err
	}
	return bytes.TrimSpace(b.Bytes()), nil
}

// ScenarioInfo holds the scenario fields that reports show.
type ScenarioInfo struct {
	Name     string `json:"name"`
	Question string `json:"question"`
	Workload struct {
		Duration string `json:"duration"`
		Rate     string `json:"rate"`
		Key      string `json:"key"`
		Order    string `json:"order"`
	} `json:"workload"`
	Topic struct {
		Client string `json:"client"`
	} `json:"topic"`
}

// Info extracts the main scenario fields. Missing or invalid fields are left empty.
func (o *Outcome) Info() ScenarioInfo {
	var h ScenarioInfo
	_ = json.Unmarshal(o.Scenario, &h)
	return h
}

// Entity returns "key", "user" or "tenant", whichever the ordering metrics are measured for.
func (h ScenarioInfo) Entity() string {
	switch {
	case h.Workload.Order != "":
		return h.Workload.Order
	case h.Workload.Key == "session":
		return "user"
	}
	return "key"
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
	Incomplete  bool     `json:"incomplete,omitempty"`  // the limit fails only because of [Result.IncompleteLatencies]
	WorstTiming bool     `json:"worstTiming,omitempty"` // the median meets the limit, and Value is from the worst timing
}

// String describes the violation in one line.
func (b Violation) String() string {
	if b.Incomplete {
		return fmt.Sprintf("%s with %d partitions: %s is incomplete because some records were not processed",
			b.Label, b.Partitions, b.Metric)
	}
	value := "not available"
	if b.Value != nil {
		value = fmt.Sprintf("%.6g", *b.Value)
	}
	if b.WorstTiming {
		value += " in the worst timing"
	}
	return fmt.Sprintf("%s with %d partitions: %s is %s, expected %s %.6g",
		b.Label, b.Partitions, b.Metric, value, b.Operator, b.Limit)
}

// median combines runs, with the given number of timings for each seed, into medians and ranges.
func median(runs []*Result, timings int) *Result {
	byLatency := slices.SortedStableFunc(slices.Values(runs[:timings]), func(a, b *Result) int {
		return cmp.Compare(a.p99(), b.p99())
	})
	m, tail := *byLatency[timings/2], 0.025
	m.Runs = len(runs) / timings
	if len(runs) == 1 {
		return &m
	} else if timings > 1 {
		m.Timings, tail = timings, 0
	}
	m.Livelock = slices.ContainsFunc(runs, func(r *Result) bool { return r.Livelock })
	m.Intervals = map[string][2]float64{}
	for _, name := range metrics.Names() {
		var values []float64
		for _, r := range runs {
			if slices.Contains(r.IncompleteLatencies, name) && !slices.Contains(m.IncompleteLatencies, name) {
				m.IncompleteLatencies = append(m.IncompleteLatencies, name)
			}
			if x := r.Value(name); x != nil {
				values = append(values, *x)
			}
		}
		if len(values) == 0 {
			continue
		}
		slices.Sort(values)
		middle := values[len(values)/2]
		if len(values)%2 == 0 {
			middle = (values[len(values)/2-1] + middle) / 2
		}
		m.SetValue(name, middle)
		m.Intervals[name] = [2]float64{quantileOf(values, tail), quantileOf(values, 1-tail)}
	}
	return &m
}

// quantileOf interpolates a quantile linearly between sorted values.
func quantileOf(sorted []float64, q float64) float64 {
	at := q * float64(len(sorted)-1)
	i := int(at)
	if i+1 >= len(sorted) {
		return sorted[len(sorted)-1]
	}
	return sorted[i] + (at-float64(i))*(sorted[i+1]-sorted[i])
}

// Violations checks the results of [Run] against the scenario's assertions.
// A metric that has no value violates every assertion about it. A limit must hold for every timing.
func Violations(s *scenario.Scenario, results []*Result) (list []Violation) {
	for _, l := range s.Limits {
		for _, r := range results {
			value := r.Value(l.Metric)
			worst := false
			for _, end := range r.Intervals[l.Metric] {
				if r.Timings > 1 && value != nil && l.Allows(*value) && !l.Allows(end) {
					value, worst = &end, true
				}
			}
			exceeded := value != nil && !l.Allows(*value)
			incomplete := !exceeded && l.Operator[0] == '<' && slices.Contains(r.IncompleteLatencies, l.Metric)
			if l.AppliesTo(r.variant) && (value == nil || exceeded || incomplete) {
				list = append(list,
					Violation{l.Text, r.Label, r.Partitions, l.Metric, value, l.Operator, l.Value, incomplete, worst})
			}
		}
	}
	return list
}

// KeepsUp reports whether no consumer is overloaded over the whole run, and the group recovers from evictions.
func (r *Result) KeepsUp() bool { return r.LoadMax <= 1 && !r.Livelock }

// p99 returns the p99 latency in seconds, or infinity if the result has none.
func (r *Result) p99() float64 {
	if r.LatencyP99Seconds == nil {
		return math.Inf(1)
	}
	return *r.LatencyP99Seconds
}
