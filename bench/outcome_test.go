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

// TestOutcomeRunsAgain runs the scenario in a result again, which has a dollar in its
// name and in a key, and variables that were set the first time only.
func TestOutcomeRunsAgain(t *testing.T) {
	const text = `
name: costs $$5
question: "$QUESTION"
workload: {duration: 1s, rate: 100/s, users: {count: 10}, hot: [{key: "$$HOME", rate: 50/s}]}
topic: {partitions: [6]}
consumers: {members: 2, service: {rate: 200/s}}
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

// traded returns a result with what strategies balance against each other.
func traded(partitions int, imbalance, reordered, state float64) *bench.Result {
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

// TestParetoByHand marks rows whose order is easy to see.
func TestParetoByHand(t *testing.T) {
	variants := []struct {
		what    string
		result  *bench.Result
		optimal bool
	}{
		{"keeps all order", traded(12, 2.1, 0, 1), true},
		{"even", traded(12, 1.0004, 0.052, 1.6), true},
		{"0.0003 more even, more order lost", traded(12, 1.0001, 0.058, 1.6), false},
		{"in between", traded(12, 1.33, 0.037, 1), true},
		{"the same", traded(12, 1.33, 0.037, 1), true},
		{"worse in all", traded(12, 1.44, 0.071, 1.01), false},
		{"worse, at another count", traded(24, 3, 0.2, 2), true},
		{"least reordering", withP99(traded(8, 1.33, 0.037, 1), 16), true},
		{"worse in all but latency", withP99(traded(8, 1.44, 0.071, 1), 1.6), true},
		{"worse in latency only", withP99(traded(8, 1.44, 0.071, 1), 3), false},
		{"lower latency by chance", withP99(traded(8, 1.5, 0.071, 1), 1.55), false},
		{"rejects records", traded(8, 1.33, 0.037, 1), false},
		{"without records", &bench.Result{Partitions: 6}, true},
		{"best in all, but its consumers do not keep up", overloaded(traded(12, 1, 0, 1)), false},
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

// TestParetoProperties asserts on any results that one at least is optimal, and that
// each other is beaten by an optimal one.
func TestParetoProperties(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		results := rapid.SliceOfN(rapid.Custom(func(t *rapid.T) *bench.Result {
			level := func(name string) float64 { return float64(rapid.IntRange(0, 3).Draw(t, name)) }
			return traded(12, 1+level("imbalance"), level("reordered")/10, 1+level("state"))
		}), 1, 12).Draw(t, "results")
		bench.MarkOptimal(results)
		noWorse := func(a, b *bench.Result) bool {
			return *a.Imbalance <= *b.Imbalance && a.ReorderedShare <= b.ReorderedShare && a.FanOutMean <= b.FanOutMean
		}
		for i, r := range results {
			beaten := false
			for _, o := range results {
				beaten = beaten || o.ParetoOptimal && noWorse(o, r) && !noWorse(r, o)
			}
			if beaten == r.ParetoOptimal {
				t.Fatalf("result %d: optimal %v, beaten by an optimal one %v", i, r.ParetoOptimal, beaten)
			}
		}
	})
}
