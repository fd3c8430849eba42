package bench_test

import (
	"io"
	"math"
	"strings"
	"testing"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/ingest"
	"github.com/keyspread/keyspread/bench/scenarios"
	"github.com/keyspread/keyspread/bench/workload"
	"github.com/keyspread/keyspread/partition"
)

// TestChurnScenario plays the scenario of a change: the lag at the change is the one
// that was asked for, it is gone when churn says so, and the keys that are reordered
// are some of those that churn moves.
func TestChurnScenario(t *testing.T) {
	const source, lag, rate = "example:flights", 4000, 500
	content, file, err := scenarios.Open(source)
	if err != nil {
		t.Fatal(err)
	}
	in, err := ingest.Open("-", content)
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close()
	keys, _, err := ingest.Read(in, file, ingest.Options{})
	if err != nil {
		t.Fatal(err)
	}
	client, err := partition.Lookup("java")
	if err != nil {
		t.Fatal(err)
	}
	java := partition.Mapping{Client: client}
	churner, err := bench.NewChurner(keys, partition.Side{Mapping: java, Partitions: 6}, java)
	if err != nil {
		t.Fatal(err)
	}
	churner.Parameters = bench.EffectParameters{Lag: lag, DrainRate: rate}
	change := churner.Churn(9)
	text, err := bench.FromChurn(change, source)
	if err != nil {
		t.Fatal(err)
	}
	results := run(t, read(t, text), bench.RunOptions{})
	if len(results) != 3 {
		t.Fatalf("%d results, want one for each migration", len(results))
	}
	for _, r := range results {
		if math.Abs(float64(r.LagMax)-lag) > .05*lag {
			t.Errorf("%s: %d records wait on the fullest partition, want %d", r.Label, r.LagMax, lag)
		}
		if want := *change.Effects.Order.WindowSeconds; math.Abs(*r.ChangeBacklogSeconds-want) > .05*want {
			t.Errorf("%s: they are done after %g s, want %g", r.Label, *r.ChangeBacklogSeconds, want)
		}
		if lost := r.KeysReordered > 0; lost != (r.Migration == "at-once") || r.KeysReordered > change.KeysMoved {
			t.Errorf("%s: the order of %d keys is lost, and %d move", r.Label, r.KeysReordered, change.KeysMoved)
		}
	}
}

// TestChurnScenarioNames asserts that any file name and distribution is read again as
// it was written.
func TestChurnScenarioNames(t *testing.T) {
	change := &bench.Churn{
		From: bench.Side{Client: "java", Partitions: 1, KeyEncoding: "raw"}, To: bench.Side{Client: "java", Partitions: 2, KeyEncoding: "raw"}, SameMapping: true,
		Records: 5, Flow: []bench.Flow{{Records: 5}}, Effects: &bench.Effects{Parameters: bench.EffectParameters{Lag: 5, DrainRate: 10}},
	}
	for _, source := range []string{"a b.csv", `C:\keys "x".csv`, "$HOME: #1.csv", "zipf:1.5,keys=7"} {
		text, err := bench.FromChurn(change, source)
		if err != nil {
			t.Fatal(err)
		}
		file, err := bench.ParseScenario(strings.NewReader(text), "t.yaml")
		if err != nil {
			t.Fatalf("%s: %v", source, err)
		}
		opened := ""
		_, err = file.Scenario(bench.ReadOptions{Open: func(name string) (io.ReadCloser, string, error) {
			opened = name
			return io.NopCloser(strings.NewReader("key,count\nk,5\n")), name, nil
		}})
		if err != nil || opened != source && !workload.IsKeySpace(source) {
			t.Errorf("%s: opened %s, %v", source, opened, err)
		}
	}
}

// TestChurnScenarioLimits asserts that what cannot be simulated is refused instead of
// written.
func TestChurnScenarioLimits(t *testing.T) {
	for _, row := range []struct {
		lag  int64
		rate float64
		want string
	}{
		{1e12, 1, "1,000,000,000,000 records at 1 a second take more than a year"},
		{math.MaxInt64, 1e-300, "take more than a year"},
		{5, 1e12, "it would have workload.rate: 5e+11 records/s are above 1e+09"},
	} {
		change := &bench.Churn{
			From: bench.Side{Client: "java", Partitions: 1, KeyEncoding: "raw"}, To: bench.Side{Client: "java", Partitions: 2, KeyEncoding: "raw"}, SameMapping: true,
			Records: 5, Flow: []bench.Flow{{Records: 5}}, Effects: &bench.Effects{Parameters: bench.EffectParameters{Lag: row.lag, DrainRate: row.rate}},
		}
		if text, err := bench.FromChurn(change, "keys.csv"); err == nil || !strings.Contains(err.Error(), row.want) {
			t.Errorf("%d records at %g/s: %v, want %s\n%s", row.lag, row.rate, err, row.want, text)
		}
	}
}
