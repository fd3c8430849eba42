package engine_test

import (
	"math"
	"slices"
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench/internal/collect"
	"github.com/keyspread/keyspread/bench/internal/orderref"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/partition/routers"
)

// Each collector must match a direct computation on the reference simulator's records.
func TestCollectorsAgainstReference(t *testing.T) {
	testmode.Check(t, func(t *rapid.T) {
		s := drawScenario(t)
		runReference(s.config, s.last, s.records)
		n := s.last.Slots()
		split := func(e int) bool { return true }
		if rapid.Bool().Draw(t, "watch only split entities") {
			split = func(e int) bool { return fanout(s.records)[int32(e)] > 1 }
		}
		step := rapid.Int64Range(1, 500).Draw(t, "step")
		warmup := rapid.Int64Range(0, longest).Draw(t, "warmup")
		order := collect.NewOrder(3, n, split)
		lag := collect.NewLag(n, step, s.config.Duration).LastArrival(slices.Max(s.batch.Time))
		latency := newLatencies(warmup)
		loads := collect.NewLoads(n)
		migration := collect.NewMigrationStats(rapid.Int64Range(1, longest).Draw(t, "change time"))
		s.run(t, rapid.IntRange(1, 9).Draw(t, "batch"), order, lag, latency, loads, migration)
		checkOrder(t, s, order)
		checkFanout(t, s, order)
		checkLag(t, s, lag, step)
		checkLatency(t, s, latency, warmup)
		checkLoads(t, s, loads)
		checkMigrationStats(t, s, migration)
	})
}

func checkOrder(t *rapid.T, s *scenario, got *collect.Order) {
	type totals struct{ records, reordered, entities, buffer, held, delayMax int64 }
	var want totals
	var delay float64
	var worst []collect.EntityOrder
	for e := range int32(3) {
		records := completions(s.records)[e]
		byArrival := slices.Clone(records)
		slices.SortFunc(byArrival, func(a, b *record) int { return a.index - b.index })
		var sequence []int
		for _, r := range records {
			sequence = append(sequence, slices.Index(byArrival, r)+1)
		}
		stats := collect.EntityOrder{Entity: int(e), Records: int64(len(records))}
		stats.Reordered = int64(len(orderref.Reordered(sequence)))
		for occupancy := range orderref.BufferOccupancy(sequence) {
			stats.ResequencerMax = max(stats.ResequencerMax, int64(occupancy))
		}
		if stats.Reordered > 0 {
			want.entities++
			worst = append(worst, stats)
		}
		want.records += stats.Records
		want.reordered += stats.Reordered
		want.buffer = max(want.buffer, stats.ResequencerMax)
		released := int64(0)
		for _, r := range byArrival {
			released = max(released, r.done)
			if wait := released - r.done; wait > 0 {
				want.held++
				delay += float64(wait)
				want.delayMax = max(want.delayMax, wait)
			}
		}
	}
	have := totals{got.Records(), got.Reordered(), int64(got.EntitiesReordered()),
		got.ResequencerMax(), got.Held(), got.DelayMax()}
	if have != want {
		t.Fatalf("order %+v, want %+v", have, want)
	}
	if mean := delay / float64(max(want.records, 1)); !scalar.EqualWithinRel(got.DelayMean(), mean, 1e-9) {
		t.Fatalf("mean delay %g, want %g", got.DelayMean(), mean)
	}
	slices.SortStableFunc(worst, func(a, b collect.EntityOrder) int { return int(b.Reordered - a.Reordered) })
	if top := got.Worst(2); !slices.Equal(top, worst[:min(2, len(worst))]) {
		t.Fatalf("worst %+v, want %+v", top, worst)
	}
}

// fanout returns the number of slots used by each entity.
func fanout(records []*record) map[int32]int {
	reached := map[int32]map[int]bool{}
	for _, r := range records {
		if r.entity >= 0 {
			if reached[r.entity] == nil {
				reached[r.entity] = map[int]bool{}
			}
			reached[r.entity][r.slot] = true
		}
	}
	n := map[int32]int{}
	for e, slots := range reached {
		n[e] = len(slots)
	}
	return n
}

func checkFanout(t *rapid.T, s *scenario, got *collect.Order) {
	var want collect.Fanout
	reached := fanout(s.records)
	for e, n := range reached {
		want.Entities++
		want.Max = max(want.Max, n)
		if n > 1 {
			want.Split++
			want.Mean += float64(n)
		}
		if got.FanoutOf(int(e)) != n {
			t.Fatalf("entity %d uses %d slots, want %d", e, got.FanoutOf(int(e)), n)
		}
	}
	if want.Split > 0 {
		want.Mean /= float64(want.Split)
	}
	if got.Fanout() != want {
		t.Fatalf("fan-out %+v, want %+v", got.Fanout(), want)
	}
}

func checkLag(t *rapid.T, s *scenario, got *collect.Lag, step int64) {
	var last, most int64
	for _, r := range s.records {
		last = max(last, r.done)
	}
	if got.Drained() != last {
		t.Fatalf("drained at %d, want %d", got.Drained(), last)
	}
	before := int64(0)
	for _, sample := range got.Samples() {
		at := sample.Time
		if at%step != 0 || at <= before || at-before > step &&
			(before < s.config.Duration-step || last-s.config.Duration < 10_000*step) {
			t.Fatalf("sample at %d follows sample at %d; step is %d", at, before, step)
		}
		peak, _ := lagAt(s.records, s.last.Slots(), before)
		for _, r := range s.records {
			if before < r.time && r.time <= at {
				lag, _ := lagAt(s.records, s.last.Slots(), r.time)
				peak = max(peak, lag)
			}
		}
		before = at
		worst, total := lagAt(s.records, s.last.Slots(), at)
		if want := (collect.LagSample{Time: at, Worst: worst, Peak: peak, Total: total}); sample != want {
			t.Fatalf("lag %+v, want %+v", sample, want)
		}
		most = max(most, peak)
	}
	if before < last || before <= s.config.Duration-step {
		t.Fatalf("last sample at %d, but the run ends at %d and drains at %d", before, s.config.Duration, last)
	}
	if got.Max().Value != most {
		t.Fatalf("largest lag %+v, want %d", got.Max(), most)
	}
}

func checkLatency(t *rapid.T, s *scenario, got latencies, warmup int64) {
	var totals, waits []int64
	for _, r := range s.records {
		if r.time >= warmup {
			totals = append(totals, r.done-r.time)
			waits = append(waits, r.begun-r.time)
		}
	}
	checkHistogram(t, &got.Total, totals)
	checkHistogram(t, &got.wait.Total, waits)
}

func checkMigrationStats(t *rapid.T, s *scenario, got *collect.MigrationStats) {
	type totals struct{ backlog, drained, during, blocked, longest int64 }
	want := totals{drained: got.At()}
	var old, later []*record
	for _, r := range s.records {
		switch {
		case r.time >= got.At():
			later = append(later, r)
		case r.done > got.At():
			old = append(old, r)
			want.drained = max(want.drained, r.done)
		}
	}
	want.backlog = int64(len(old))
	same := func(a, b *record) bool { return a.entity >= 0 && a.entity == b.entity }
	for _, l := range later {
		if l.time < want.drained {
			want.during++
		}
		if slices.ContainsFunc(old, func(o *record) bool { return same(o, l) && l.time < o.done }) {
			want.blocked++
		}
	}
	for _, o := range old {
		for _, l := range later {
			if same(o, l) {
				want.longest = max(want.longest, o.done-l.time)
			}
		}
	}
	have := totals{backlog: got.Backlog(), drained: got.Drained(), during: got.SentWhileDraining()}
	if have.blocked, have.longest = got.Blocked(); have != want {
		t.Fatalf("change at %d: %+v, want %+v", got.At(), have, want)
	}
}

func checkHistogram(t *rapid.T, h *collect.Histogram, values []int64) {
	if h.Count() != int64(len(values)) {
		t.Fatalf("%d values, want %d", h.Count(), len(values))
	}
	if len(values) == 0 {
		return
	}
	slices.Sort(values)
	var sum int64
	for _, v := range values {
		sum += v
	}
	if mean := float64(sum) / float64(len(values)); h.Mean() != mean || h.Max() != values[len(values)-1] {
		t.Fatalf("mean %g and largest %d, want %g and %d", h.Mean(), h.Max(), mean, values[len(values)-1])
	}
	for _, q := range []float64{0.001, 0.5, 0.9, 0.99, 0.999, 1} {
		want := float64(values[int(math.Ceil(q*float64(len(values))))-1])
		if got := h.Quantile(q); !scalar.EqualWithinRel(got, want, 0.005) {
			t.Fatalf("quantile %g is %g, want %g", q, got, want)
		}
	}
}

func checkLoads(t *rapid.T, s *scenario, got *collect.Loads) {
	records, bytes := make([]int64, s.last.Slots()), make([]int64, s.last.Slots())
	for i, r := range s.records {
		records[r.slot]++
		if s.batch.Bytes != nil {
			bytes[r.slot] += int64(s.batch.Bytes[i])
		}
	}
	if !slices.Equal(got.Records(), records) || !slices.Equal(got.Bytes(), bytes) {
		t.Fatalf("loads %v and %v, want %v and %v", got.Records(), got.Bytes(), records, bytes)
	}
}

// latencies also collects waiting times, by passing start times as completion times to a second collector.
type latencies struct {
	*collect.Latency
	wait *collect.Latency
}

func newLatencies(warmup int64) latencies {
	return latencies{collect.NewLatency(warmup), collect.NewLatency(warmup)}
}

func (l latencies) Arrive(b *routers.Batch, slots []int32, begun, done []int64) {
	l.Latency.Arrive(b, slots, begun, done)
	l.wait.Arrive(b, slots, begun, begun)
}

func (l latencies) Resolve(b *routers.Batch, slots []int32, begun, done []int64) {
	l.Latency.Resolve(b, slots, begun, done)
	l.wait.Resolve(b, slots, begun, begun)
}
