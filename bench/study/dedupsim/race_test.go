package dedupsim

import (
	"context"
	"slices"
	"strings"
	"testing"
)

func TestRaces(t *testing.T) {
	for _, row := range []struct {
		n             int
		interleavings int64
		failing       int64
		times         []int64
	}{
		{2, 6, 4, []int64{2, 4}},
		{3, 90, 72, []int64{18, 36, 36}},
		{4, 2520, 2160, nil},
	} {
		r, err := Race(context.Background(), RaceParameters{Consumers: row.n})
		if err != nil {
			t.Fatal(err)
		}
		unsafe, atomic := r.Protocols[0], r.Protocols[1]
		if r.Interleavings != row.interleavings || unsafe.Interleavings != row.interleavings ||
			atomic.Interleavings != row.interleavings {
			t.Errorf("n = %d: %d, %d, %d interleavings, want %d",
				row.n, r.Interleavings, unsafe.Interleavings, atomic.Interleavings, row.interleavings)
		}
		if unsafe.Failing != row.failing || atomic.Failing != 0 {
			t.Errorf("n = %d: get-then-set fails in %d, want %d; atomic in %d",
				row.n, unsafe.Failing, row.failing, atomic.Failing)
		}
		if row.times != nil && !slices.Equal(unsafe.AppliedTimes, row.times) {
			t.Errorf("n = %d: applied %v, want %v", row.n, unsafe.AppliedTimes, row.times)
		}
		if atomic.Example != nil || unsafe.Example == nil {
			t.Fatalf("n = %d: examples %v and %v", row.n, unsafe.Example, atomic.Example)
		}
	}
}

// An interleaving of get-then-set is safe only if one consumer finishes before any other starts.
func TestClosedForm(t *testing.T) {
	for n := 2; n <= MaxRaceConsumers; n++ {
		r, err := Race(context.Background(), RaceParameters{Consumers: n})
		if err != nil {
			t.Fatal(err)
		}
		if got, want := r.Interleavings-r.Protocols[0].Failing, int64(n)*interleavings(n-1); got != want {
			t.Errorf("n = %d: %d safe interleavings, want %d", n, got, want)
		}
	}
}

func TestCheckThenSet(t *testing.T) {
	r, err := Race(context.Background(), RaceParameters{Consumers: 2})
	if err != nil {
		t.Fatal(err)
	}
	example := r.Protocols[0].Example
	want := []string{
		"consumer 1: GET finds nothing",
		"consumer 2: GET finds nothing",
		"consumer 1: SETs the record and applies the effect",
		"consumer 2: SETs the record and applies the effect, again",
	}
	if !slices.Equal(example.Steps, want) || example.Applied != 2 {
		t.Errorf("applied %d:\n%s", example.Applied, strings.Join(example.Steps, "\n"))
	}
}

func TestSingleThreadPasses(t *testing.T) {
	factorial := int64(1)
	for n := 2; n <= 4; n++ {
		factorial *= int64(n)
		r, err := Race(context.Background(), RaceParameters{Consumers: n})
		if err != nil {
			t.Fatal(err)
		}
		p := r.Protocols[0]
		if p.Sequential != factorial || p.SequentialFailing != 0 || p.Failing == 0 {
			t.Errorf("n = %d: %d of %d sequential orders fail and %d interleavings",
				n, p.SequentialFailing, p.Sequential, p.Failing)
		}
	}
}

func TestOneWinner(t *testing.T) {
	for n := 2; n <= 4; n++ {
		r, err := Race(context.Background(), RaceParameters{Consumers: n})
		if err != nil {
			t.Fatal(err)
		}
		if p := r.Protocols[1]; p.AppliedTimes[0] != p.Interleavings || p.Failing != 0 {
			t.Errorf("n = %d: applied %v of %d interleavings", n, p.AppliedTimes, p.Interleavings)
		}
	}
}

// During a rebalance, two consumers can briefly own the same partition.
func TestRebalanceRace(t *testing.T) {
	r, err := Race(context.Background(), RaceParameters{Consumers: 2})
	if err != nil {
		t.Fatal(err)
	}
	if p := r.Protocols[0]; p.AppliedTimes[1] != 4 {
		t.Errorf("both charge in %d of %d orders, want 4 of 6", p.AppliedTimes[1], p.Interleavings)
	}
}

func TestRaceErrors(t *testing.T) {
	for _, n := range []int{-1, 0, 1, MaxRaceConsumers + 1} {
		if _, err := Race(context.Background(), RaceParameters{Consumers: n}); err == nil ||
			!strings.Contains(err.Error(), "between 2 and 5") {
			t.Errorf("%d consumers: %v", n, err)
		}
	}
	cancelled, cancel := context.WithCancel(context.Background())
	cancel()
	if _, err := Race(cancelled, RaceParameters{Consumers: 2}); err == nil {
		t.Error("cancellation was ignored")
	}
}
