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

// TestResequencingAgainstReference asserts, for any scenario and limits, that the
// buffer in a simulation does what one does that is handed the records of the plain
// reference as they are done; and that without limits it agrees with what Order says,
// which knows neither the buffer nor its rules.
func TestResequencingAgainstReference(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := drawScenario(t)
		runReference(s.config, s.last, s.records)
		limits := resequence.Limits{
			Records: rapid.SampledFrom([]int{0, 0, 1, 2, 5}).Draw(t, "room"),
			Wait:    time.Duration(rapid.SampledFrom([]int64{0, 0, 1, 20, 300}).Draw(t, "wait")),
		}
		split := func(e int) bool { return true }
		if rapid.Bool().Draw(t, "watch only what is split") {
			split = func(e int) bool { return fanout(s.records)[int32(e)] > 1 }
		}
		got, err := metrics.NewResequencing(3, split, limits)
		if err != nil {
			t.Fatal(err)
		}
		order := metrics.NewOrder(3, s.last.Slots(), split)
		s.play(t, rapid.IntRange(1, 9).Draw(t, "batch"), got, order)

		if want := byHand(t, s, split, limits); got.Counts() != want {
			t.Fatalf("limits %+v:\n got %+v\nwant %+v", limits, got.Counts(), want)
		}
		if limits != (resequence.Limits{}) {
			return
		}
		c := got.Counts()
		if c.Waited != order.Held() || c.WaitMax != order.DelayMax() || math.Abs(got.DelayMean()-order.DelayMean()) > 1e-9*order.DelayMean() {
			t.Fatalf("%d held, %d at most, %g on average; of order %d, %d, %g", c.Waited, c.WaitMax, got.DelayMean(), order.Held(), order.DelayMax(), order.DelayMean())
		}
		if c.Skipped != 0 || c.Late != 0 || int64(c.HeldMax) < order.ResequencerMax() {
			t.Fatalf("without limits: %+v, and %d of one entity waited at once", c, order.ResequencerMax())
		}
	})
}

// byHand hands a buffer the records of the reference in the order in which they are
// done, as a consumer would, and calls it whenever something is due.
func byHand(t *rapid.T, s *scenario, split func(e int) bool, limits resequence.Limits) resequence.Counts {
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

// TestBoundedResequencing holds what limits do to a stream that is split at random
// over parallel M/M/1 queues, for which the unlimited re-sequencer has closed forms: a
// buffer with ample room agrees with them, and with less time the delay falls, the
// share that comes too late rises, and no wait is above the limit.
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
				Layout: partition.Layout{{Partitions: servers}}, Members: 1, Threads: sim.PerPartition,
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
				t.Errorf("nothing is lost, but %+v", c)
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
		t.Errorf("with waits up to %v the shares %v come too late", waits, shares)
	}
	slices.Reverse(delays)
	if !slices.IsSorted(delays) {
		t.Errorf("with less time delays do not fall: %v, shortest first", delays)
	}
	t.Logf("waits up to %v: late %v; mean delays %v, shortest first", waits, shares, delays)
}
