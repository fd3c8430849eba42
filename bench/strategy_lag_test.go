package bench_test

import (
	"strings"
	"testing"

	"github.com/keyspread/keyspread/bench"
)

const slowConsumer = `
name: slow consumer
workload: {duration: 40s, rate: 5000/s, users: {count: 2000, distribution: "zipf:0.4"}, producers: 3}
topic: {partitions: [12], client: java}
consumers: {members: 12, service: {rate: 600/s}, changes: [{member: 3, at: 10s, speed: 40 %}, {member: 3, at: 30s, speed: 100 %}]}
strategies: [key-hash, two-choices, {lag-choices: {every: 200ms, delay: 200ms}}, {lag-choices: {every: 2s, delay: 4s}}, {lag-choices: {every: 2s, delay: 4s, addOwn: true}}]
changes: [{at: 20s, partitions: 16}]
`

// TestLagChoices asserts what a router sees that knows lag: a member that is slow for
// a while, which counts of records do not show. Old news are worse than fresh ones,
// and producers that add what they have sent mend part of that. The length of batches
// changes nothing, though lag is looked at between them.
func TestLagChoices(t *testing.T) {
	results := run(t, read(t, slowConsumer), bench.RunOptions{})
	blind, fresh, old, mended := results[1], results[2], results[3], results[4]
	if *fresh.LatencyP99Seconds > 0.2**blind.LatencyP99Seconds {
		t.Errorf("p99 is %v s by lag and %v s by counts", *fresh.LatencyP99Seconds, *blind.LatencyP99Seconds)
	}
	if !(fresh.LagMax < mended.LagMax && mended.LagMax < old.LagMax) {
		t.Errorf("largest lags: %d by fresh news, %d by old news with own records added, %d by old news: want them to rise", fresh.LagMax, mended.LagMax, old.LagMax)
	}
	for _, r := range results[2:] {
		if r.FanOutMax > 4 { // two choices before and two after the growth
			t.Errorf("%s: a key reaches %d partitions", r.Label, r.FanOutMax)
		}
		if !strings.Contains(strings.Join(r.Warnings, "\n"), "forgets its counts") {
			t.Errorf("%s: warnings %q", r.Label, r.Warnings)
		}
	}
	s := read(t, slowConsumer)
	for i, r := range run(t, s, bench.RunOptions{}.WithBatchSize(11)) {
		if asJSON(t, r) != asJSON(t, results[i]) {
			t.Errorf("%s: batches of 11 change the result", r.Label)
		}
	}
	for parameters, want := range map[string]string{"every: 1us": "less than", "every: 0s": "every", "delays: 1s": "did you mean delay?"} {
		invalid := strings.Replace(slowConsumer, "every: 200ms, delay: 200ms", parameters, 1)
		if _, err := bench.ReadScenario(strings.NewReader(invalid), "t.yaml", bench.ReadOptions{Open: openEmbedded}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: error %v, want %q", parameters, err, want)
		}
	}
}

// TestHeadsInScenarios asserts that the ways of heads are what they say: the floor
// of each, and what they cost.
func TestHeadsInScenarios(t *testing.T) {
	results := run(t, read(t, `
name: heads
workload: {duration: 20s, rate: 10000/s, users: {count: 1000, distribution: "zipf:1.2"}, producers: 2}
topic: {partitions: [24], client: java}
consumers: {members: 12, service: {rate: 5000/s}}
strategies: [key-hash, two-choices, w-choices, {w-choices: {head: known}}, d-choices, {d-choices: {head: known, above: 1 %}}, greedy-d, round-robin-head, {d-choices: {window: 5s}}, least-loaded, {least-loaded: {count: all}}]
`), bench.RunOptions{})
	const n, p1 = 24, 0.2321 // of user-0: 1 / sum of k^-1.2
	two := *results[1].Imbalance
	if floor := p1 / 2 * n; two < 0.97*floor {
		t.Errorf("two choices have an imbalance of %v, below the floor %v", two, floor)
	}
	for _, r := range results[2:] {
		limit := 1.05
		if r.Strategy == "greedy-d" {
			limit = 1.6
		}
		if *r.Imbalance > limit || *r.Imbalance > two {
			t.Errorf("%s: imbalance %v, want at most %v", r.Label, *r.Imbalance, limit)
		}
		if want := map[string]int{"greedy-d": 6}[r.Strategy]; want > 0 && r.FanOutMax > want+1 || r.Strategy == "w-choices" && r.FanOutMax != n {
			t.Errorf("%s: a key reaches %d partitions", r.Label, r.FanOutMax)
		}
	}
	if w, lowest := results[2].OrderedKeyShare, results[9].OrderedKeyShare; w <= lowest {
		t.Errorf("%v of the keys keep their order with w-choices, %v if all are spread", w, lowest)
	}
	for parameters, want := range map[string]string{
		"head: known, window: 5s": "known keys need no window", "above: 0.0001 %": "is not from", "above: 100 %": "is not from", "head: guessed": "guessed",
	} {
		head, _, _ := strings.Cut(slowConsumer, "strategies")
		text := head + "strategies: [{d-choices: {" + parameters + "}}]\n"
		if _, err := bench.ReadScenario(strings.NewReader(text), "t.yaml", bench.ReadOptions{Open: openEmbedded}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: error %v, want %q", parameters, err, want)
		}
	}
}
