package scenario_test

import (
	"io"
	"math"
	"strings"
	"testing"

	"gonum.org/v1/gonum/floats/scalar"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/partition"
)

// The generated scenario must reproduce the lag and drain time that churn predicts, and reorder no
// more keys than move.
func TestChurnScenario(t *testing.T) {
	const source, lag, rate = "example:flights", 4000, 500
	content, file, err := scenario.OpenInput(source)
	if err != nil {
		t.Fatal(err)
	}
	in, err := input.Open("-", content)
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close()
	input, err := input.Load(in, file, input.Options{})
	if err != nil {
		t.Fatal(err)
	}
	keys := input.Traffic.Keys
	client, err := partition.Lookup("java")
	if err != nil {
		t.Fatal(err)
	}
	java := partition.Topic{Client: client}
	options := placement.ChurnOptions{Effects: placement.EffectParameters{Lag: lag, DrainRate: rate}}
	growth := partition.Change{From: java.Resized(6), To: java}
	changes, err := placement.Churns(t.Context(), &traffic.Traffic{Keys: keys}, growth, []int{9}, options)
	if err != nil {
		t.Fatal(err)
	}
	change := changes[0]
	text, err := scenario.FromChurn(change, source)
	if err != nil {
		t.Fatal(err)
	}
	results := run(t, read(t, text), bench.Runner{})
	if len(results) != 3 {
		t.Fatalf("%d results, want one for each migration", len(results))
	}
	for _, r := range results {
		if !scalar.EqualWithinRel(float64(r.LagMax), lag, .05) {
			t.Errorf("%s: maximum lag %d, want %d", r.Label, r.LagMax, lag)
		}
		if want := *change.Effects.Order.WindowSeconds; !scalar.EqualWithinRel(r.Changes[0].BacklogSeconds, want, .05) {
			t.Errorf("%s: backlog drains in %g s, want %g", r.Label, r.Changes[0].BacklogSeconds, want)
		}
		if lost := r.KeysReordered > 0; lost != (r.Migration == "at-once") || r.KeysReordered > change.KeysMoved {
			t.Errorf("%s: %d keys reordered, %d moved", r.Label, r.KeysReordered, change.KeysMoved)
		}
	}
}

// Special characters in source names must survive YAML quoting.
func TestChurnScenarioNames(t *testing.T) {
	change := &placement.Movement{
		From: input.Settings{}.Topic().Resized(1),
		To:   input.Settings{}.Topic().Resized(2), SameMapping: true,
		Records: 5, Flow: []placement.Flow{{Records: 5}},
		Effects: &placement.Effects{Parameters: placement.EffectParameters{Lag: 5, DrainRate: 10}},
	}
	for _, source := range []string{"a b.csv", `C:\keys "x".csv`, "$HOME: #1.csv", "zipf:1.5,keys=7"} {
		text, err := scenario.FromChurn(change, source)
		if err != nil {
			t.Fatal(err)
		}
		file, err := scenario.ReadFile(strings.NewReader(text), "t.yaml")
		if err != nil {
			t.Fatalf("%s: %v", source, err)
		}
		opened := ""
		_, err = file.Scenario(scenario.Options{Open: func(name string) (io.ReadCloser, string, error) {
			opened = name
			return io.NopCloser(strings.NewReader("key,count\nk,5\n")), name, nil
		}})
		if err != nil || opened != source && !traffic.IsKeySpace(source) {
			t.Errorf("%s: opened %s, %v", source, opened, err)
		}
	}
}

func TestChurnScenarioLimits(t *testing.T) {
	for _, row := range []struct {
		lag  int64
		rate float64
		want string
	}{
		{1e12, 1, "1,000,000,000,000 records at 1/s take too long"},
		{math.MaxInt64, 1e-300, "take too long"},
		{5, 1e12, "workload.rate: 5e+11"},
	} {
		change := &placement.Movement{
			From: input.Settings{}.Topic().Resized(1),
			To:   input.Settings{}.Topic().Resized(2), SameMapping: true,
			Records: 5, Flow: []placement.Flow{{Records: 5}},
			Effects: &placement.Effects{Parameters: placement.EffectParameters{Lag: row.lag, DrainRate: row.rate}},
		}
		if text, err := scenario.FromChurn(change, "keys.csv"); err == nil || !strings.Contains(err.Error(), row.want) {
			t.Errorf("%d records at %g/s: %v, want %s\n%s", row.lag, row.rate, err, row.want, text)
		}
	}
}
