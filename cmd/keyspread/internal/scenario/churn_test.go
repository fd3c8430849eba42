package scenario_test

import (
	"fmt"
	"io"
	"math"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/partition"
)

// changingScenario resizes the topic and the group while consumers have a backlog.
const changingScenario = `
name: changing
workload:
  duration: 10s
  rate: 3000/s
  users: {count: 500, distribution: "zipf:0.6"}
  nullShare: 5 %
topic: {partitions: [4], client: java}
consumers: {count: 3, assignor: cooperative-sticky, service: {rate: 1000/s, distribution: exponential}}
kafka: # Producers switch at once, as they do in the other migrations.
  producer: {metadata.max.age.ms: 0}
  consumer: {metadata.max.age.ms: 0, heartbeat.interval.ms: 100, auto.offset.reset: earliest}
strategies: [key-hash, {salted: {top: 3, salts: 3}}]
changes:
  - {at: 4s, consumers: 5}
  - {at: 5s, partitions: 6}
  - {at: 5500ms, partitions: 8, consumers: 4}
migrations: [at-once, drain-first, new-topic]
`

// Change costs must not depend on the number of workers or the batch size.
func TestChangesAreDeterministic(t *testing.T) {
	text := sized(strings.NewReplacer("000/s", "00/s").Replace(changingScenario), changingScenario)
	want := asJSON(t, run(t, read(t, text), bench.Runner{Workers: 1}))
	if got := asJSON(t, run(t, read(t, text), bench.Runner{Workers: 8})); got != want {
		t.Errorf("8 workers: %s", cmp.Diff(want, got))
	}
	for _, batch := range []int{1, 20000} {
		s := read(t, text)
		if got := asJSON(t, run(t, inBatches(s, batch), bench.Runner{})); got != want {
			t.Errorf("batches of %d: %s", batch, cmp.Diff(want, got))
		}
	}
}

// worstCost returns the highest costs of any change.
func worstCost(r *scenario.Row) (worst bench.ChangeCost) {
	for _, c := range r.Changes {
		worst.Reordered, worst.Held = max(worst.Reordered, c.Reordered), max(worst.Held, c.Held)
		worst.PauseSeconds = max(worst.PauseSeconds, c.PauseSeconds)
	}
	return worst
}

// K12: only the at-once migration may reorder records. The others must delay records instead,
// without changing the partition loads.
func TestMigrationsOfKeys(t *testing.T) {
	seeds := 20
	if testing.Short() {
		seeds = 3
	}
	for seed := range seeds {
		results := run(t, read(t, changingScenario, fmt.Sprint("seed=", seed+1),
			"consumers.model="+[]string{"kafka", "fifo"}[seed%2]), bench.Runner{})
		once, drained, replaced := results[0], results[1], results[2]
		for i, want := range []string{"key-hash at-once", "key-hash drain-first", "key-hash new-topic",
			"salted(top=3, salts=3) at-once"} {
			if results[i].Label != want {
				t.Fatalf("row %d is %s, want %s", i, results[i].Label, want)
			}
		}
		if once.ReorderedRecords == 0 || worstCost(once).Reordered == 0 || worstCost(once).Held != 0 ||
			worstCost(once).PauseSeconds != 0 {
			t.Errorf("random seed %d, at once: %d records reordered, changes %+v", seed+1, once.ReorderedRecords, once.Changes)
		}
		for _, r := range results[1:3] {
			if c := worstCost(r); r.ReorderedRecords != 0 || c.Reordered != 0 || c.Held == 0 || c.PauseSeconds == 0 {
				t.Errorf("random seed %d, %s: %d records reordered, changes %+v", seed+1, r.Label, r.ReorderedRecords, r.Changes)
			}
			if diff := cmp.Diff(once.Load, r.Load); diff != "" || r.Records != once.Records {
				t.Errorf("seed %d, %s: loads differ: %s", seed+1, r.Label, diff)
			}
		}
		if worstCost(drained).Held <= worstCost(replaced).Held {
			t.Errorf("seed %d: producers buffered %d records, consumers of the new topic buffered %d",
				seed+1, worstCost(drained).Held, worstCost(replaced).Held)
		}
		for _, r := range results[4:] { // Salting reorders records, but not across the resize.
			if r.ReorderedRecords == 0 || r.Changes[1].Reordered != 0 || r.Changes[2].Reordered != 0 {
				t.Errorf("random seed %d, %s: %d records reordered, changes %+v", seed+1, r.Label, r.ReorderedRecords, r.Changes)
			}
		}
	}
}

// The expected values are computed by hand: two partitions receive 10 records/s each, and a member
// processes 10/s.
func TestMembersJoinAndLeave(t *testing.T) {
	results := run(t, read(t, `
name: members
workload: {duration: 100s, rate: 20/s, arrivals: constant, users: {count: 1}}
topic: {partitions: [2], client: java}
consumers: {model: fifo, count: 1, service: {rate: 10/s, distribution: constant}}
strategies: [round-robin]
changes: [{at: 10s, consumers: 3}, {at: 50s, consumers: 1}]
`), bench.Runner{})
	r := results[0]
	join, leave := r.Changes[0], r.Changes[1]
	// After 10 s, 100 records are pending. Two members process them in 5 s.
	if join.Backlog < 99 || join.Backlog > 101 || join.BacklogSeconds < 4.8 || join.BacklogSeconds > 5.2 {
		t.Errorf("when members join: %+v", join)
	}
	// The backlog stays at 100 until the members leave. It then grows by 10/s for 50 s.
	if leave.Backlog < 95 || leave.Backlog > 105 || leave.BacklogSeconds < 9.5 || leave.BacklogSeconds > 10.5 {
		t.Errorf("when members leave: %+v", leave)
	}
	if r.DrainSeconds < 59 || r.DrainSeconds > 61 {
		t.Errorf("drained after %g s, want 60", r.DrainSeconds)
	}
}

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
		if math.Abs(float64(r.LagMax)-lag) > .05*lag {
			t.Errorf("%s: maximum lag %d, want %d", r.Label, r.LagMax, lag)
		}
		if want := *change.Effects.Order.WindowSeconds; math.Abs(r.Changes[0].BacklogSeconds-want) > .05*want {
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
