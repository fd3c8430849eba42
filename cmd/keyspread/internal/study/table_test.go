package study

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"
	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
)

func readScenario(t assert.TestingT, text string) *scenario.Scenario {
	s, err := scenario.Read(strings.NewReader(text), "t.yaml", scenario.Options{})
	assert.NilError(t, err, text)
	return s
}

func tabulate(t assert.TestingT, runner bench.Runner, text string) *Table {
	table, err := Tabulate(context.Background(), runner, readScenario(t, text))
	assert.NilError(t, err, text)
	return table
}

func asJSON(t assert.TestingT, v any) string {
	text, err := json.MarshalIndent(v, "", " ")
	assert.NilError(t, err)
	return string(text)
}

// withDollars has text that a reader of scenarios could take for environment variables.
const withDollars = `
name: costs $5
question: What does it cost?
workload: {duration: 1s, rate: 100/s, users: {count: 10}, hot: [{key: "$HOME", rate: 50/s}]}
topic: {partitions: [6]}
consumers: {count: 2, service: {rate: 200/s}}
strategies: [key-hash, salted: {keys: ["$HOME"]}]
`

// The scenario saved in a result must reproduce that result.
func TestOutcomeIsReproducible(t *testing.T) {
	first := tabulate(t, bench.Runner{}, withDollars)
	assert.Equal(t, first.Scenario.Name, "costs $5")
	assert.Equal(t, first.Scenario.Question, "What does it cost?")
	second := tabulate(t, bench.Runner{}, asJSON(t, first.Scenario))
	assert.Equal(t, asJSON(t, second), asJSON(t, first))
}

func TestRunStops(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err := Tabulate(ctx, bench.Runner{}, readScenario(t, withDollars))
	assert.Equal(t, err, context.Canceled)
}

// Sessions get their keys from the records. With this seed, no record arrives, so there is no key either.
func TestScenarioWithoutKeys(t *testing.T) {
	const text = `
name: silent
seed: 138
workload: {duration: 2s, rate: 1/s, arrivals: poisson, key: session, users: {count: 5}, sessions: {records: 3}}
topic: {partitions: [2]}
consumers: {service: {rate: 400/s}}
strategies: [key-hash, {salted: {top: 2, salts: 3}}, {isolated: {top: 1}}, pinned, overflow, w-choices, round-robin]`
	assert.Equal(t, tabulate(t, bench.Runner{MaxTimings: 1}, text).Results[0].Records, int64(0))
}

// randomScenario generates a small scenario with a random combination of features.
func randomScenario(t *rapid.T) string {
	pick := func(what string, from ...string) string { return rapid.SampledFrom(from).Draw(t, what) }
	var b strings.Builder
	add := func(format string, values ...any) { fmt.Fprintf(&b, format+"\n", values...) }
	add("name: random")
	add("seed: %d", rapid.Uint64().Draw(t, "random seed"))
	key := pick("key", "user", "tenant", "tenant+user", "group", "session")
	add("workload:\n  duration: 2s\n  key: %s\n  order: %s", key, pick("order", "key", "user", "tenant"))
	add("  rate: %s", pick("rate", "1/s", "90/s", testmode.BySize("300/s", "1500/s", "1500/s")))
	add("  arrivals: %s", pick("arrivals", "poisson", "constant", "bursts",
		"{bursts: {onShare: 10 %, period: 300ms}}", "{diurnal: {amplitude: 1, day: 1s}}"))
	add("  users: {count: %s, distribution: %q}",
		pick("users", "5", "300"), pick("distribution", "uniform", "zipf:1.2", "hotset:10%,80%"))
	add("  tenants: {count: 5, distribution: \"zipf:1\"}\n  groups: {count: 4}\n  sessions: {records: 3}")
	if key != "session" {
		add("  hot: %s", pick("hot", "[]", "[{key: user-3, rate: 500/s, from: 300ms, to: 1500ms}]",
			"[{key: user-1, rate: 900/s}, {key: user-2, rate: 9/s, from: 1s}]"))
	}
	add("  producers: %s\n  nullShare: %s", pick("producers", "1", "3"), pick("null keys", "0", "0", "20 %", "100 %"))
	add("  sizes: %s", pick("sizes", "{fixed: 1KiB}", "{uniform: {min: 10B, max: 2kB}}"))
	add("topic: {partitions: [%s], client: %s}",
		pick("partitions", "2", "6", "13"), pick("client", "java", "librdkafka", "kafka-go", "jump"))
	add("consumers:\n  count: %s\n  parallelPartitions: %s\n  assignor: %s", pick("members", "2", "5", "20"),
		pick("parallel partitions", "false", "true"), pick("assignor", "cooperative-sticky", "round-robin", "range"))
	add("  model: %s", pick("model", "kafka", "fifo"))
	add("  service: %s", pick("service", "{rate: 400/s, distribution: constant}", "{rate: 5000/s}",
		"{rate: 1MB/s}", "{quantiles: {0.5: 1ms, 1: 20ms}}"))
	add("  changes: %s",
		pick("members change", "[]", "[{at: 500ms, consumer: 1, speed: 0.3, until: 1s}]",
			"[{at: 500ms, consumer: 0, stop: true, until: 1s}]", "[{at: 400ms, consumer: 1, stop: true, sessionTimeout: 200ms}]"))
	add("changes: %s", pick("growth", "[]", "[{at: 600ms, consumers: 25}]", "[{at: 700ms, partitions: 15}]",
		"[{at: 700ms, partitions: 15}, {at: 800ms, consumers: 21}]\nmigrations: [at-once, drain-first, new-topic]"))
	add("kafka: {producer: {metadata.max.age.ms: 300}, consumer: {metadata.max.age.ms: 300}}")
	add("strategies:\n  - key-hash\n  - %s\n  - %s\n  - %s",
		pick("salted", "salted: {top: 2, salts: 3}", "salted: {above: 100/s, choose: round-robin, chosen: true}",
			"salted: {above: 5 %, choose: record}"),
		pick("isolated", "isolated: {top: 1}",
			"isolated: {above: 100/s, topic: hot, partitions: 3, consumers: 2, topicSalts: 4}",
			"isolated: {top: 3, topic: hot, partitions: 2}"),
		pick("other", "round-robin", "sticky", "two-choices", "w-choices", "d-choices", "pinned", "overflow"))
	return b.String()
}

// Invariants must hold for any scenario, and the saved scenario must reproduce the result with
// more workers.
func TestRandomScenarios(t *testing.T) {
	simulate := func(t *rapid.T, text string, workers int) *Table {
		return tabulate(t, bench.Runner{Workers: workers, MaxTimings: testmode.BySize(1, 3, 3), MaxKeySets: testmode.BySize(5, 11, 1001)}, text)
	}
	testmode.Check(t, func(t *rapid.T) {
		text := randomScenario(t)
		first := simulate(t, text, 1)
		for _, r := range first.Results {
			var records int64
			var even float64
			for _, l := range r.Load {
				records, even = records+l.Records, even+l.Even
			}
			split := r.FanOutMax > 1 && r.OrderedKeyShare < 1
			switch {
			case r.Records != first.Results[0].Records || records != r.Records || !scalar.EqualWithinRel(even, float64(records), 1e-9):
				t.Errorf("%s: %d records, partition loads sum to %d, even loads to %g, key-hash has %d",
					r.Label, r.Records, records, even, first.Results[0].Records)
			case r.Records > 0 && *r.Imbalance < 1-1e-9:
				t.Errorf("%s: imbalance %g", r.Label, *r.Imbalance)
			case r.ReorderedRecords > 0 &&
				(!split || r.ResequencerMeanSeconds == 0 || r.ResequencerMax == 0 || r.KeysReordered == 0):
				t.Errorf("%s: %d records reordered: %s", r.Label, r.ReorderedRecords, asJSON(t, r))
			case r.ReorderedRecords == 0 && (r.ResequencerMeanSeconds > 0 || r.ResequencerMax > 0 || r.KeysReordered > 0):
				t.Errorf("%s: no record reordered: %s", r.Label, asJSON(t, r))
			}
		}
		if again := simulate(t, asJSON(t, first.Scenario), 3); asJSON(t, again) != asJSON(t, first) {
			t.Errorf("rerunning the saved scenario gave a different result\n%s", text)
		}
		if t.Failed() {
			t.Log(text)
		}
	})
}
