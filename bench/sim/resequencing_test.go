package sim_test

import (
	"cmp"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/salting/resequence"
	"pgregory.net/rapid"
)

// The collector must match a Buffer fed from the reference simulator. Without limits it must also
// match Order, which does not use Buffer.
func TestResequencingAgainstReference(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := drawScenario(t)
		runReference(s.config, s.last, s.records)
		limits := resequence.Limits{
			Records: rapid.SampledFrom([]int{0, 0, 1, 2, 5}).Draw(t, "room"),
			Wait:    time.Duration(rapid.SampledFrom([]int64{0, 0, 1, 20, 300}).Draw(t, "wait")),
		}
		split := func(e int) bool { return true }
		if rapid.Bool().Draw(t, "watch only split entities") {
			split = func(e int) bool { return fanout(s.records)[int32(e)] > 1 }
		}
		got, err := metrics.NewResequencing(3, split, limits)
		if err != nil {
			t.Fatal(err)
		}
		order := metrics.NewOrder(3, s.last.Slots(), split)
		s.run(t, rapid.IntRange(1, 9).Draw(t, "batch"), got, order)

		if want := referenceCounts(t, s, split, limits); got.Counts() != want {
			t.Fatalf("limits %+v:\n got %+v\nwant %+v", limits, got.Counts(), want)
		}
		if limits != (resequence.Limits{}) {
			return
		}
		c := got.Counts()
		if c.Waited != order.Held() || c.WaitMax != order.DelayMax() ||
			math.Abs(got.DelayMean()-order.DelayMean()) > 1e-9*order.DelayMean() {
			t.Fatalf("held %d, max delay %d, mean delay %g; Order has %d, %d, %g", c.Waited, c.WaitMax, got.DelayMean(),
				order.Held(), order.DelayMax(), order.DelayMean())
		}
		if c.Skipped != 0 || c.Late != 0 || int64(c.HeldMax) < order.ResequencerMax() {
			t.Fatalf("without limits: %+v; Order's peak per entity is %d", c, order.ResequencerMax())
		}
	})
}

// referenceCounts feeds the reference records to a Buffer in completion order.
func referenceCounts(t *rapid.T, s *scenario, split func(e int) bool, limits resequence.Limits) resequence.Counts {
	var records []*record
	for _, r := range s.records {
		if r.entity >= 0 {
			records = append(records, r)
		}
	}
	slices.SortFunc(records, func(a, b *record) int { return a.index - b.index })
	sequence, sent := map[*record]uint64{}, map[int32]uint64{}
	for _, r := range records {
		sent[r.entity]++
		sequence[r] = sent[r.entity]
	}
	slices.SortStableFunc(records, func(a, b *record) int { return cmp.Compare(a.done, b.done) })
	buffer, err := resequence.New(limits, func(int64, int32, uint64, *record) {})
	if err != nil {
		t.Fatal(err)
	}
	due := func(until int64) {
		for at, ok := buffer.Due(); ok && at <= until; at, ok = buffer.Due() {
			buffer.Expire(at)
		}
	}
	watched := 0
	for e := range 3 {
		if split(e) {
			watched++
		}
	}
	for _, r := range records {
		if watched < 3 && !split(int(r.entity)) {
			continue
		}
		due(r.done)
		buffer.Add(r.done, r.entity, sequence[r], r)
	}
	due(math.MaxInt64)
	return buffer.Counts()
}

// Without a time limit, the buffer must match the closed forms for parallel M/M/1 queues. Shorter
// limits must reduce the delay and increase the share of late records.
func TestBoundedResequencing(t *testing.T) {
	const servers, records = 4, 60_000
	rate := .8 * servers
	var shares, delays []float64
	waits := []time.Duration{0, 8 * unit, 2 * unit, unit / 2}
	for _, wait := range waits {
		var late, delay, held, all float64
		for seed := range uint64(4) {
			r, err := metrics.NewResequencing(1, nil, resequence.Limits{Wait: wait})
			if err != nil {
				t.Fatal(err)
			}
			s, err := sim.New(sim.Config{
				Layout: partition.Layout{{Partitions: servers}}, Members: 1, ParallelPartitions: true,
				Service: sim.Service{Rate: 1e9 / unit, Distribution: sim.Exponential}, Seed: seed, Duration: 1 << 50,
			}, r)
			if err != nil {
				t.Fatal(err)
			}
			poissonBatches(seed, records, servers, rate, s.Push)
			if err := s.Finish(); err != nil {
				t.Fatal(err)
			}
			c := r.Counts()
			if wait > 0 && c.WaitMax > int64(wait) {
				t.Errorf("a record waited %d, above the limit of %v", c.WaitMax, wait)
			}
			if uint64(c.Late) != c.Skipped || c.Added != c.Released+c.Late {
				t.Errorf("inconsistent counts for a lossless stream: %+v", c)
			}
			late, delay = late+r.LateShare()/4, delay+r.DelayMean()/unit/4
			held, all = held+float64(c.Waited), all+float64(c.Added)
		}
		shares, delays = append(shares, late), append(delays, delay)
		if wait == 0 && math.Abs(held/all-.688) > .01 {
			t.Errorf("held share %.4f, want .688", held/all)
		}
	}
	near(t, "mean delay without limits", delays[0], 9.613333-5, .1)
	if shares[0] != 0 || !slices.IsSorted(shares) || shares[len(shares)-1] < .1 {
		t.Errorf("time limits %v give late shares %v, want increasing from 0", waits, shares)
	}
	slices.Reverse(delays)
	if !slices.IsSorted(delays) {
		t.Errorf("delays %v do not increase with the time limit", delays)
	}
	t.Logf("waits up to %v: late %v; mean delays %v, shortest first", waits, shares, delays)
}
