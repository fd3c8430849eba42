package bench_test

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/keyspread/keyspread/bench"
)

// replay returns a scenario with 6 partitions that replays a trace. For each millisecond,
// send returns the rows of that time as "key,tenant".
func replay(t *testing.T, seconds int, send func(ms int) []string, yaml string, set ...string) *bench.Scenario {
	t.Helper()
	var trace strings.Builder
	trace.WriteString("time,key,tenant\n")
	for ms := range seconds * 1000 {
		for _, row := range send(ms) {
			fmt.Fprintf(&trace, "%d,%s\n", 1_700_000_000_000+int64(ms), row)
		}
	}
	yaml = "name: t\nworkload: {replay: {trace: t.csv}}\ntopic: {partitions: [6]}\n" + yaml
	s, err := bench.ReadScenario(strings.NewReader(yaml), "t.yaml", bench.ReadOptions{
		Set: set,
		Open: func(name string) (io.ReadCloser, string, error) {
			return io.NopCloser(strings.NewReader(trace.String())), name, nil
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestLagBetweenSamples(t *testing.T) {
	s := replay(t, 100, func(ms int) []string {
		switch {
		case ms == 80_100:
			return strings.Fields(strings.Repeat("a,x ", 500))
		case ms%1000 == 0:
			return []string{"a,x"}
		}
		return nil
	}, `
consumers: {service: {rate: 1000/s}}
strategies: [key-hash, shared: {fair: true}]
assert: ["lag <= 10"]`)
	results := run(t, s, bench.RunOptions{})
	for _, r := range results {
		if r.LagMax != 500 {
			t.Errorf("%s: maximum lag %d, want 500", r.Label, r.LagMax)
		}
	}
	if got := s.Breaches(results); len(got) != 2 {
		t.Errorf("breaches %v, want 2", got)
	}
}
