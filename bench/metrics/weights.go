package metrics

import (
	"cmp"
	"math/bits"
	"math/rand/v2"
	"slices"

	"github.com/keyspread/keyspread/bench/internal/minheap"
)

// Weights summarises per-key record counts in bounded memory. It stores the [PlacementKeys]
// largest counts and only power sums of the rest. The zero value is ready to use.
type Weights struct {
	Concentration
	keys    int
	records int64
	max     int64 // records of the largest key
	head    minheap.Heap[int64]
	split   []splitWeight
	gcd     int64 // greatest common divisor of all weights
	tail    struct {
		sum            int64
		squares, cubes float64
	}
}

// Add adds a key with a non-negative record count. The total must fit in an int64.
func (w *Weights) Add(records int64) {
	w.Concentration.Add(records)
	w.keys++
	w.records += records
	w.max = max(w.max, records)
	if w.gcd != 1 {
		w.gcd = greatestCommonDivisor(w.gcd, records)
	}
	if w.head.Len() < PlacementKeys {
		w.head.Less = func(a, b *int64) bool { return *a < *b } // The zero Weights has no Less.
		w.head.Push(records)
		return
	}
	if records > w.head.Items[0] {
		records, w.head.Items[0] = w.head.Items[0], records
		w.head.FixTop()
	}
	x := float64(records)
	w.tail.sum += records
	w.tail.squares += x * x
	w.tail.cubes += x * x * x
}

// Clone returns a copy.
func (w *Weights) Clone() *Weights {
	c := *w
	c.head.Items, c.split = slices.Clone(w.head.Items), slices.Clone(w.split)
	return &c
}

// A splitWeight is a key whose records are divided among neighbouring partitions.
type splitWeight struct {
	records int64
	parts   int
}

// AddSplit adds a key whose records are divided evenly among parts ≥ 1 consecutive partitions,
// starting at a random one. The split affects only random placements; other statistics count a
// single key.
func (w *Weights) AddSplit(records int64, parts int) {
	w.Concentration.Add(records)
	w.keys++
	w.records += records
	w.max = max(w.max, records)
	w.gcd = 1
	w.split = append(w.split, splitWeight{records, parts})
}

func (s splitWeight) place(loads []int64, source *rand.PCG) {
	first, _ := bits.Mul64(source.Uint64(), uint64(len(loads)))
	each, more := s.records/int64(s.parts), int(s.records%int64(s.parts))
	for part := range s.parts {
		records := each
		if part < more {
			records++
		}
		loads[(int(first)+part)%len(loads)] += records
	}
}

// Records returns the total record count.
func (w *Weights) Records() int64 { return w.records }

// Heaviest returns the records of the heaviest key, 0 if none was added.
func (w *Weights) Heaviest() int64 { return w.max }

// Keys returns how many keys were added.
func (w *Weights) Keys() int { return w.keys }

// heaviest returns the individually stored weights in descending order.
func (w *Weights) heaviest() []int64 {
	return slices.SortedFunc(slices.Values(w.head.Items), func(a, b int64) int { return cmp.Compare(b, a) })
}

func greatestCommonDivisor(a, b int64) int64 {
	for b != 0 {
		a, b = b, a%b
	}
	return a
}
