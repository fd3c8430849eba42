package metrics

import (
	"cmp"
	"container/heap"
	"math/bits"
	"math/rand/v2"
	"slices"
)

// Weights summarises per-key record counts in bounded memory. It stores the [PlacementKeys]
// largest counts and only power sums of the rest. The zero value is ready to use.
type Weights struct {
	Concentration
	keys    int
	records int64
	most    int64 // records of the largest key
	head    lightestFirst
	split   []splitWeight
	unit    int64 // greatest common divisor of all weights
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
	w.most = max(w.most, records)
	if w.unit != 1 {
		w.unit = greatestCommonDivisor(w.unit, records)
	}
	if len(w.head) < PlacementKeys {
		heap.Push(&w.head, records)
		return
	}
	if records > w.head[0] {
		records, w.head[0] = w.head[0], records
		heap.Fix(&w.head, 0)
	}
	x := float64(records)
	w.tail.sum += records
	w.tail.squares += x * x
	w.tail.cubes += x * x * x
}

// Clone returns a copy.
func (w *Weights) Clone() *Weights {
	c := *w
	c.head, c.split = slices.Clone(w.head), slices.Clone(w.split)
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
	w.most = max(w.most, records)
	w.unit = 1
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
func (w *Weights) Heaviest() int64 { return w.most }

// Keys returns how many keys were added.
func (w *Weights) Keys() int { return w.keys }

// heaviest returns the individually stored weights in descending order.
func (w *Weights) heaviest() []int64 {
	return slices.SortedFunc(slices.Values(w.head), func(a, b int64) int { return cmp.Compare(b, a) })
}

func greatestCommonDivisor(a, b int64) int64 {
	for b != 0 {
		a, b = b, a%b
	}
	return a
}

// lightestFirst is a heap.
type lightestFirst []int64

func (h lightestFirst) Len() int           { return len(h) }
func (h lightestFirst) Less(i, j int) bool { return h[i] < h[j] }
func (h lightestFirst) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *lightestFirst) Push(x any)        { *h = append(*h, x.(int64)) }
func (h *lightestFirst) Pop() any          { panic("the head never shrinks") }
