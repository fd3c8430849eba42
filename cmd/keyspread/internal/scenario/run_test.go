package scenario_test

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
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
