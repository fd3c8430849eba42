package bench

import (
	"fmt"
	"testing"
	"time"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/partition"
)

// With one ideal queue for each slot in the place of real consumers, a measurement equals the simulation.
func TestMeasuredQueuesMatchSimulation(t *testing.T) {
	for _, s := range []strategy.Strategy{
		&strategy.KeyHash{}, &strategy.Salted{}, &strategy.Isolated{Topic: "hot"}, &strategy.TwoChoices{}, &strategy.Quota{Rate: perSecond(80)},
	} {
		e := crowded(s)
		e.Group.IdealQueues, e.Group.ParallelPartitions = true, true
		e.Changes = []Change{{At: 5 * time.Second, Partitions: 6}}
		m, free := new(Measurement), map[int32]int64{}
		assert.NilError(t, Generate(t.Context(), e, func(r *Record) error {
			slot := r.Slots[min(1, r.Time/5e9)]
			free[slot] = max(free[slot], r.Time) + r.Work
			m.Slot, m.Sent, m.Done = append(m.Slot, slot), append(m.Sent, r.Time), append(m.Done, free[slot])
			return nil
		}))
		got, err := Evaluate(t.Context(), e, m)
		assert.NilError(t, err)
		want := result(t, e)
		figures := func(r *Result) []any {
			return []any{
				r.Series, r.OrderingSummary, r.LatencyP50Seconds, r.LatencyMaxSeconds, r.LagMax, r.DrainSeconds,
				r.TenantDelays, r.Heaviest, r.TenantLoads[1].LatencyMaxSeconds,
			}
		}
		assert.DeepEqual(t, figures(got), figures(want), rounding)
		for i, l := range got.Load {
			assert.DeepEqual(t, l.Load, want.Load[i].Load, rounding)
			assert.Check(t, scalar.EqualWithinRel(l.Even, want.Load[i].Even, 0.02), l.Even) // A measured partition starts only with its first record.
		}
	}
}

func TestGenerateGivesSlotsUnderEveryLayout(t *testing.T) {
	e := scripted(t, 2, burst{0, "a3", "x", 1, 7}, burst{9, "b2", "y", 1, 8}, burst{9.5, "hot0", "y", 1, 9})
	e.Changes = []Change{{At: 5 * time.Second, Partitions: 4}}
	e.Strategies = []strategy.Strategy{&strategy.Isolated{HotSelection: strategy.HotSelection{Keys: []partition.Name{partition.KeyName("hot0")}}, Topic: "hot"}}
	var got []string
	assert.NilError(t, Generate(t.Context(), e, func(r *Record) error {
		got = append(got, fmt.Sprintf("%g %s %s %d %g %v", seconds(r.Time), r.Key, r.Tenant.Reveal(), r.Bytes, seconds(r.Work), r.Slots))
		return nil
	}))
	assert.DeepEqual(t, got, []string{"0 a3 x 7 0.1 [1 3]", "9 b2 y 8 0.1 [0 2]", "9.5 hot0 y 9 0.1 [4 4]"})
}

func TestMeasurementOfFourRecords(t *testing.T) {
	// The producers never see the added partitions. The first record is overtaken, and the third is lost.
	e := scripted(t, 2, burst{0, "a0", "", 2, 0}, burst{6, "b1", "", 2, 0})
	e.Changes = []Change{{At: time.Second, Partitions: 4}}
	m := &Measurement{Slot: []int32{0, 0, 1, 1}, Sent: []int64{0, 0, 6e9, 9e9}, Done: []int64{3e9, 1e8, -1, 10e9}, Duplicates: 5, CommittedLagMax: 6}
	r, err := Evaluate(t.Context(), e, m)
	assert.NilError(t, err)
	assert.DeepEqual(t, []any{r.Basis, r.Runs, *r.Imbalance, *r.LatencyMaxSeconds}, []any{"measured", 1, 1.0, 4.0}, rounding)
	assert.DeepEqual(t, []int64{r.Records, r.ReorderedRecords, r.LagMax, r.Series[0].LagTotal, r.Series[6].LagTotal},
		[]int64{4, 1, 2, 1, 0})
	assert.DeepEqual(t, []int{*r.LostRecords, *r.DuplicateRecords, *r.CommittedLagMax}, []int{1, 5, 6})
	e.Changes = nil
	r, err = Evaluate(t.Context(), e, m)
	assert.Check(t, err == nil && r.ReorderedRecords == 1)

	for want, list := range map[string][]*Measurement{
		"is missing":            {nil},
		"differ in length":      {{Slot: m.Slot, Sent: m.Sent}, {Slot: m.Slot, Done: m.Done}},
		"but the traffic has 4": {{}},
		"does not exist":        {{Slot: []int32{2}, Sent: []int64{0}, Done: []int64{0}}, {Slot: []int32{-1}, Sent: []int64{0}, Done: []int64{0}}},
	} {
		for _, m := range list {
			_, err := Evaluate(t.Context(), e, m)
			assert.ErrorContains(t, err, want)
		}
	}
}
