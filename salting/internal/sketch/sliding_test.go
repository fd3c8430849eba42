package sketch_test

import (
	"testing"

	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/salting/internal/sketch"
)

// Estimates must bound the exact counts of the current and previous half windows.
func TestSliding(t *testing.T) {
	testmode.Check(t, func(t *rapid.T) {
		counters, window := rapid.IntRange(1, 8).Draw(t, "counters"),
			rapid.SampledFrom([]int64{2, 10, 41}).Draw(t, "window")
		s, err := sketch.NewSliding(counters, window)
		if err != nil {
			t.Fatal(err)
		}
		type record struct {
			key uint64
			at  int64
		}
		var records []record
		now, half := int64(0), window/2
		for range 120 {
			now += rapid.SampledFrom([]int64{0, 0, 1, 3, 30}).Draw(t, "gap")
			u := rapid.Uint64Range(0, 99).Draw(t, "u")
			records = append(records, record{u * u / 1000, now})
			rotated := s.Advance(now)
			e := s.Add(u * u / 1000)
			from := now - now%half - half
			if n := len(records); n > 1 && rotated != (records[n-2].at/half != now/half) || n == 1 && rotated != (now >= half) {
				t.Fatalf("time %d, window %d: Advance returned %v", now, window, rotated)
			}
			if covered := s.Covered(now); covered != now-from {
				t.Fatalf("at %d the window covers %d ns, want %d", now, covered, now-from)
			}
			truth, n := map[uint64]int64{}, int64(0)
			for _, r := range records {
				if r.at >= from {
					truth[r.key]++
					n++
				}
			}
			if s.N() != n {
				t.Fatalf("%d records in the window, want %d", s.N(), n)
			}
			if got := s.Estimate(e.Key); got != e {
				t.Fatalf("Estimate returned %+v, Add returned %+v", got, e)
			}
			for key, f := range truth {
				e := s.Estimate(key)
				if e.Count < f || e.LowerBound() > f || e.Error > n/int64(counters) {
					t.Fatalf("key %d occurred %d times of %d within the window: %+v", key, f, n, e)
				}
			}
		}
	})
	for _, invalid := range []int64{-1, 0, 1} {
		if _, err := sketch.NewSliding(3, invalid); err == nil {
			t.Errorf("a window of %d ns was accepted", invalid)
		}
	}
}
