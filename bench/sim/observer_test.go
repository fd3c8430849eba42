package sim_test

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench/sim"
)

// The lag polled during the run must match the reference simulator.
func TestLagFeed(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := drawScenario(t)
		runReference(s.config, s.last, s.records)
		n := s.last.Slots()
		feed := sim.NewLagFeed(n)
		run, err := sim.New(s.config, feed)
		if err != nil {
			t.Fatal(err)
		}
		every, delay := rapid.Int64Range(1, 300).Draw(t, "every"), rapid.Int64Range(0, 400).Draw(t, "delay")
		next := every
		got, want := make([]int64, n), make([]int64, n)
		observe := func(now int64) {
			run.Advance(now)
			feed.At(now-delay, got)
			clear(want)
			for _, r := range s.records {
				if r.time < now && r.time <= now-delay && now-delay < r.done {
					want[r.slot]++
				}
			}
			if !slices.Equal(got, want) {
				t.Fatalf("time %d, delay %d: lag %v, want %v", now, delay, got, want)
			}
		}
		for i := range s.batch.Len() {
			if now := s.batch.Time[i]; now >= next {
				observe(now - now%every)
				next = now - now%every + every
			}
			slice, first := s.position(i)
			part := s.batch.Part(i, i+1)
			part.Slice, part.First = slice, first
			run.Push(&part, s.slots[i:i+1])
		}
		if err := run.Finish(); err != nil {
			t.Fatal(err)
		}
		last := slices.MaxFunc(s.records, func(a, b *record) int { return int(a.done - b.done) }).done
		for now := max(next, s.batch.Time[s.batch.Len()-1]+1); now < last; now += every {
			observe(now)
		}
	})
}
