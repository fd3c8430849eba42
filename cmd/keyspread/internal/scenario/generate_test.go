package scenario_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
)

const generated = `
name: generated
workload:
  duration: 10s
  rate: 1500/s
  users: {count: 500, distribution: "zipf:1"}
  tenants: {count: 10}
  hot: [{key: user-7, rate: 900/s, from: 2s, to: 7s}]
  sizes: {uniform: {min: 10B, max: 2KiB}}
  nullShare: 5%
topic: {partitions: [4]}
consumers: {model: fifo, parallelPartitions: true, service: {rate: 800/s, distribution: exponential}}
strategies:
  - key-hash
  - salted: {above: 500/s, salts: 3}
  - isolated: {top: 2, topic: hot, partitions: 2}
  - two-choices
  - quota: {rate: 800/s, burst: 10ms}
changes: [{at: 5s, partitions: 6}]
`

// measureQueues processes the generated records with one ideal queue per slot.
func measureQueues(t *testing.T, c scenario.Case) *bench.Measurement {
	t.Helper()
	m, free := new(bench.Measurement), map[int32]int64{}
	err := bench.Generate(t.Context(), c.Experiment, func(r *bench.Record) error {
		slot := r.Slots[0]
		if r.Time >= 5e9 {
			slot = r.Slots[1]
		}
		free[slot] = max(free[slot], r.Time) + r.Work
		m.Slot, m.Sent, m.Done = append(m.Slot, slot), append(m.Sent, r.Time), append(m.Done, free[slot])
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func TestMeasuredQueuesMatchSimulation(t *testing.T) {
	s := read(t, generated)
	for i, want := range run(t, s, bench.Runner{}) {
		got, err := bench.Evaluate(t.Context(), s.Cases()[i].Experiment, measureQueues(t, s.Cases()[i]))
		if err != nil {
			t.Fatal(err)
		}
		figures := func(r *bench.Result) []any {
			return []any{
				r.Load, r.Series, r.OrderingSummary,
				r.LatencyP50Seconds, r.LatencyP99Seconds, r.LatencyMaxSeconds,
				r.LagMax, r.DrainSeconds, r.LagEpisodes, r.LagLongestSeconds,
				r.QuotaDelayed, r.QuotaRejected, r.QuotaHeld,
			}
		}
		// A measured partition starts with its first record, so its even load is slightly lower.
		even := cmp.FilterPath(func(p cmp.Path) bool { return p.Last().String() == ".Even" }, cmpopts.EquateApprox(0.01, 0))
		if diff := cmp.Diff(figures(want.Result), figures(got), even); diff != "" || got.Basis != "measured" {
			t.Errorf("%s, basis %s (-simulated +measured):\n%s", want.Label, got.Basis, diff)
		}
	}
}

func TestGenerateGivesSlotsUnderEveryLayout(t *testing.T) {
	s := read(t, generated)
	config, err := bench.SimConfig(s.Cases()[2].Experiment)
	if got := fmt.Sprint(config.Layouts()); err != nil || got != "[[{ 4 0} {hot 2 2}] [{ 6 0} {hot 2 2}]]" {
		t.Fatalf("layouts %s, error %v", got, err)
	}
	var before, after [8]bool
	if err := bench.Generate(t.Context(), s.Cases()[2].Experiment, func(r *bench.Record) error {
		before[r.Slots[0]], after[r.Slots[1]] = true, true
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	if before != [8]bool{true, true, true, true, false, false, true, true} ||
		after != [8]bool{true, true, true, true, true, true, true, true} {
		t.Errorf("used slots: %v before the change, %v after it", before, after)
	}
}

func TestEvaluateLeavesOutLostRecords(t *testing.T) {
	s := read(t, generated)
	m := measureQueues(t, s.Cases()[0])
	for i := range m.Done {
		if m.Done[i] = m.Sent[i] + 1; i%10 == 0 {
			m.Done[i] = -1
		}
	}
	r, err := bench.Evaluate(t.Context(), s.Cases()[0].Experiment, m)
	if err != nil {
		t.Fatal(err)
	}
	if r.Records != int64(len(m.Done)) || r.LagMax != 1 || *r.LatencyMaxSeconds != 1e-9 || r.ReorderedRecords != 0 ||
		*r.LostRecords != (len(m.Done)+9)/10 {
		t.Errorf("%d records of %d, max lag %d, max latency %g s, %d reordered", r.Records, len(m.Done), r.LagMax,
			*r.LatencyMaxSeconds, r.ReorderedRecords)
	}
	short := &bench.Measurement{Slot: m.Slot[1:], Sent: m.Sent[1:], Done: m.Done[1:]}
	if _, err := bench.Evaluate(t.Context(), s.Cases()[0].Experiment, short); err == nil ||
		!strings.Contains(err.Error(), "but the traffic has") {
		t.Errorf("a measurement without its first record gave error %v", err)
	}
}

func TestEvaluateIgnoresPartitionsThatProducersNeverSaw(t *testing.T) {
	s := read(t, generated)
	m := new(bench.Measurement)
	if err := bench.Generate(t.Context(), s.Cases()[0].Experiment, func(r *bench.Record) error {
		m.Slot, m.Sent, m.Done = append(m.Slot, int32(len(m.Slot)%4)), append(m.Sent, r.Time), append(m.Done, r.Time)
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	if r, err := bench.Evaluate(t.Context(), s.Cases()[0].Experiment, m); err != nil || *r.Imbalance > 1.001 {
		t.Errorf("round-robin on the first partitions has the imbalance %v; error %v", r.Value("imbalance"), err)
	}
}
