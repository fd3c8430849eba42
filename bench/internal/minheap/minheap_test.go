package minheap

import (
	"math/rand/v2"
	"slices"
	"testing"
)

func TestMatchesSortedSlice(t *testing.T) {
	h := Heap[int]{Less: func(a, b *int) bool { return *a < *b }}
	rng := rand.New(rand.NewPCG(1, 2))
	var want []int
	for range 5000 {
		if len(want) == 0 || rng.IntN(2) == 0 {
			x := rng.IntN(100)
			h.Push(x)
			want = append(want, x)
			continue
		}
		slices.Sort(want)
		if got := h.Pop(); got != want[0] {
			t.Fatalf("Pop() = %d, want %d", got, want[0])
		}
		want = want[1:]
	}
}

func TestKeyedMatchesSortedSlice(t *testing.T) {
	var h Keyed[int64]
	rng := rand.New(rand.NewPCG(1, 2))
	var want []int64
	for range 5000 {
		if len(want) == 0 || rng.IntN(2) == 0 {
			x := rng.Int64N(100)
			h.Push(x, -x)
			want = append(want, x)
			continue
		}
		slices.Sort(want)
		if key, value := h.Min(), h.Pop(); key != want[0] || value != -want[0] || h.Len() != len(want)-1 {
			t.Fatalf("got key %d and value %d, want key %d", key, value, want[0])
		}
		want = want[1:]
	}
}
