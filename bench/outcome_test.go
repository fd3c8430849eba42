package bench_test

import (
	"bytes"
	"context"
	"encoding/json"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/scenario"
)

// The scenario saved in a result must reproduce that result, even with dollar signs and without
// the original variables.
func TestOutcomeIsReproducible(t *testing.T) {
	const text = `
name: costs $$5
question: "$QUESTION"
workload: {duration: 1s, rate: 100/s, users: {count: 10}, hot: [{key: "$$HOME", rate: 50/s}]}
topic: {partitions: [6]}
consumers: {count: 2, service: {rate: 200/s}}
strategies: [key-hash, salted: {keys: ["$$HOME"]}]
`
	run := func(text string, variable func(string) (string, bool)) *bench.Outcome {
		t.Helper()
		s, err := scenario.Read(strings.NewReader(text), "again.yaml", scenario.Options{Variable: variable})
		if err != nil {
			t.Fatal(err)
		}
		o, err := bench.RunAll(context.Background(), []*scenario.Scenario{s}, bench.RunOptions{})
		if err != nil {
			t.Fatal(err)
		}
		return o
	}
	first := run(text, func(name string) (string, bool) { return "what does it cost? " + name, name == "QUESTION" })
	if h := first.Info(); h.Name != "costs $5" || h.Question != "what does it cost? QUESTION" {
		t.Errorf("head %q, %q", h.Name, h.Question)
	}
	second := run(string(first.Scenario), func(string) (string, bool) { return "", false })
	a, err := json.Marshal(first)
	if err != nil {
		t.Fatal(err)
	}
	b, err := json.Marshal(second)
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(a, b) {
		t.Errorf("first  %s\nsecond %s", a, b)
	}
}

// paretoResult returns a result with the metrics that Pareto ranking uses.
func paretoResult(partitions int, imbalance, reordered, state float64) *bench.Result {
	return &bench.Result{Partitions: partitions, Summary: metrics.Summary{
		BalanceSummary:  metrics.BalanceSummary{Imbalance: &imbalance},
		OrderingSummary: metrics.OrderingSummary{ReorderedShare: reordered},
		FanOutSummary:   metrics.FanOutSummary{FanOutMean: state},
	}}
}

func overloaded(r *bench.Result) *bench.Result {
	r.LoadMax = 1.01
	return r
}

func withP99(r *bench.Result, seconds float64) *bench.Result {
	r.LatencyP99Seconds = &seconds
	return r
}

func TestParetoByHand(t *testing.T) {
	variants := []struct {
		what    string
		result  *bench.Result
		optimal bool
	}{
		{"no reordering", paretoResult(12, 2.1, 0, 1), true},
		{"even", paretoResult(12, 1.0004, 0.052, 1.6), true},
		{"slightly better balance, more reordering", paretoResult(12, 1.0001, 0.058, 1.6), false},
		{"in between", paretoResult(12, 1.33, 0.037, 1), true},
		{"the same", paretoResult(12, 1.33, 0.037, 1), true},
		{"worse in every metric", paretoResult(12, 1.44, 0.071, 1.01), false},
		{"worse, with a different partition count", paretoResult(24, 3, 0.2, 2), true},
		{"least reordering", withP99(paretoResult(8, 1.33, 0.037, 1), 16), true},
		{"better in latency only", withP99(paretoResult(8, 1.44, 0.071, 1), 1.6), true},
		{"worse in latency only", withP99(paretoResult(8, 1.44, 0.071, 1), 3), false},
		{"lower latency by chance", withP99(paretoResult(8, 1.5, 0.071, 1), 1.55), false},
		{"rejects records", paretoResult(8, 1.33, 0.037, 1), false},
		{"without records", &bench.Result{Partitions: 6}, true},
		{"best in every metric, but overloaded", overloaded(paretoResult(12, 1, 0, 1)), false},
	}
	var results []*bench.Result
	for _, r := range variants {
		results = append(results, r.result)
	}
	bench.MarkOptimal(results)
	for _, r := range variants {
		if r.result.ParetoOptimal != r.optimal {
			t.Errorf("%s: optimal %v, want %v", r.what, r.result.ParetoOptimal, r.optimal)
		}
	}
}

// A result must be optimal if and only if no optimal result dominates it.
func TestParetoProperties(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		results := rapid.SliceOfN(rapid.Custom(func(t *rapid.T) *bench.Result {
			level := func(name string) float64 { return float64(rapid.IntRange(0, 3).Draw(t, name)) }
			return paretoResult(12, 1+level("imbalance"), level("reordered")/10, 1+level("state"))
		}), 1, 12).Draw(t, "results")
		bench.MarkOptimal(results)
		noWorse := func(a, b *bench.Result) bool {
			return *a.Imbalance <= *b.Imbalance && a.ReorderedShare <= b.ReorderedShare && a.FanOutMean <= b.FanOutMean
		}
		for i, r := range results {
			dominated := false
			for _, o := range results {
				dominated = dominated || o.ParetoOptimal && noWorse(o, r) && !noWorse(r, o)
			}
			if dominated == r.ParetoOptimal {
				t.Fatalf("result %d: optimal = %v, dominated = %v", i, r.ParetoOptimal, dominated)
			}
		}
	})
}

func TestRenameScenario(t *testing.T) {
	const text = `{"seed":18446744073709551615,"strategies":[{"dedicated":{"salted":{"keys":["K"]},` +
		`"tenants":["T"]}}],"victims":{"of":["T"]},"workload":{"groups":{"name":"K"},"hot":[{"key":"K"}],"key":"user"}}`
	o := bench.Outcome{Scenario: json.RawMessage(text)}
	o.Rename(bench.Renaming{Key: func(string) string { return "k" }, Tenant: func(string) string { return "t" }})
	if want := strings.NewReplacer("K", "k", "T", "t").Replace(text); string(o.Scenario) != want {
		t.Errorf("got %s, want %s", o.Scenario, want)
	}
}
