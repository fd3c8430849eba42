package scenario_test

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/study"
)

// sized returns short in a quick run, and full otherwise.
func sized[T any](short, full T) T {
	if testmode.Quick() {
		return short
	}
	return full
}

// keySets is for a test of what holds under any key names. More names would only make the medians more precise.
func keySets() int { return testmode.BySize(5, 11, 1001) }

// small returns smallScenario. A quick run has a tenth of the traffic and capacity.
func small() string {
	return sized(strings.NewReplacer("0/s", "/s").Replace(smallScenario), smallScenario)
}

// smallScenario is a short scenario that uses most features.
const smallScenario = `
name: small
workload:
  duration: 10s
  rate: 3000/s
  users: {count: 500, distribution: "zipf:1"}
  tenants: {count: 10}
  hot: [{key: user-7, rate: 900/s, from: 2s, to: 7s}]
  producers: 3
  sizes: {uniform: {min: 10B, max: 2KiB}}
  nullShare: 5 %
topic: {partitions: [4, 6], client: java}
consumers:
  count: 4
  service: {rate: 1000/s, distribution: exponential}
  changes: [{at: 3s, consumer: 1, speed: 0.5, until: 5s}, {at: 6s, consumer: 2, stop: true, until: 8s, sessionTimeout: 500ms}]
strategies:
  - key-hash
  - salted: {above: 500/s, salts: 3}
  - isolated: {top: 2, topic: hot, partitions: 2, consumers: 1}
  - two-choices
  - sticky
  - round-robin
kafka: {producer: {metadata.max.age.ms: 1000}, consumer: {metadata.max.age.ms: 1000}}
changes: [{at: 5s, partitions: 8}]
`

func run(t testing.TB, s *scenario.Scenario, o bench.Runner) []*scenario.Row {
	t.Helper()
	o.MaxTimings = cmp.Or(o.MaxTimings, 3) // More would only take longer.
	results, err := scenario.RunCases(context.Background(), o, s.Cases())
	if err != nil {
		t.Fatal(err)
	}
	return results
}

func asJSON(t rapid.TB, v any) string {
	t.Helper()
	text, err := json.MarshalIndent(v, "", " ")
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// Each embedded scenario runs at a fraction of its rate.
func TestEmbeddedScenarios(t *testing.T) {
	for _, name := range testmode.FirstIfQuick(scenario.Examples()) {
		t.Run(name, func(t *testing.T) {
			content, file, err := scenario.OpenExample(name)
			if err != nil {
				t.Fatal(err)
			}
			parsed, err := scenario.ReadFile(content, file)
			if err != nil {
				t.Fatal(err)
			}
			var options scenario.Options
			s, err := scenario.Read(strings.NewReader(parsed.Text()), file, options)
			if err != nil {
				t.Fatal(err)
			}
			if rate := s.Workload.Rate; rate > 0 {
				options.Set = []string{"workload.rate=" + sized(rate/100, rate/10).String()}
				if s, err = scenario.Read(strings.NewReader(parsed.Text()), file, options); err != nil {
					t.Fatal(err)
				}
			}
			for _, r := range run(t, s, bench.Runner{MaxTimings: 1, MaxKeySets: keySets()}) {
				if r.Records < 1000 || r.Keys == 0 || len(r.Series) == 0 {
					t.Errorf("%s: %d records of %d keys, %d points", r.Label, r.Records, r.Keys, len(r.Series))
				}
			}
		})
	}
}

func TestViolations(t *testing.T) {
	s := read(t, smallScenario+`
assert:
  - "imbalance <= 100"
  - "round-robin: imbalance <= 0.5"
  - "salted(above=500/s, salts=3): reorderedShare < 0"
  - "latencyP99Seconds <= 10h"
  - "two-choices: orderedKeyShare >= 200 %"
`, "consumers.model=fifo")
	results := run(t, s, bench.Runner{})
	var got []string
	for _, b := range s.Violations(results) {
		got = append(got, b.Label+" "+b.Metric+" "+b.Operator)
	}
	want := []string{
		"round-robin imbalance <=", "round-robin imbalance <=",
		"salted(above=500/s, salts=3) reorderedShare <", "salted(above=500/s, salts=3) reorderedShare <",
		"two-choices orderedKeyShare >=", "two-choices orderedKeyShare >=",
	}
	if !slices.Equal(got, want) {
		t.Errorf("violations %q, want %q", got, want)
	}
}

func TestRunStops(t *testing.T) {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	if _, err := study.Tabulate(ctx, bench.Runner{}, read(t, small())); err != context.Canceled {
		t.Error(err)
	}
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
	add("  rate: %s", pick("rate", "1/s", "90/s", sized("300/s", "1500/s")))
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
	simulate := func(t *rapid.T, text string, workers int) *study.Table {
		s, err := scenario.Read(strings.NewReader(text), "random.yaml", scenario.Options{})
		if err != nil {
			t.Fatalf("%v\n%s", err, text)
		}
		o, err := study.Tabulate(context.Background(), bench.Runner{Workers: workers, MaxTimings: sized(1, 3), MaxKeySets: keySets()}, s)
		if err != nil {
			t.Fatalf("%v\n%s", err, text)
		}
		return o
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
				t.Errorf("%s: %d records reordered: %s", r.Label, r.ReorderedRecords, asJSONText(r))
			case r.ReorderedRecords == 0 && (r.ResequencerMeanSeconds > 0 || r.ResequencerMax > 0 || r.KeysReordered > 0):
				t.Errorf("%s: no record reordered: %s", r.Label, asJSONText(r))
			}
		}
		if again := simulate(t, asJSON(t, first.Scenario), 3); asJSONText(again) != asJSONText(first) {
			t.Errorf("rerunning the saved scenario gave a different result\n%s", text)
		}
		if t.Failed() {
			t.Log(text)
		}
	})
}

func asJSONText(v any) string {
	text, err := json.Marshal(v)
	if err != nil {
		return err.Error()
	}
	return string(text)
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
	s, err := scenario.Read(strings.NewReader(text), "silent.yaml", scenario.Options{})
	if err != nil {
		t.Fatal(err)
	}
	o, err := study.Tabulate(t.Context(), bench.Runner{MaxTimings: 1}, s)
	if err != nil {
		t.Fatal(err)
	}
	if records := o.Results[0].Records; records != 0 {
		t.Errorf("got %d records, want none", records)
	}
}
