package salting

import (
	"math"

	"github.com/keyspread/keyspread/partition"
)

// LeastLoaded ignores keys and sends each record to the partition with the fewest records so far,
// the lowest on a tie. It gives the best possible balance and no ordering, as a baseline for other
// strategies.
type LeastLoaded struct {
	// Global shares the counts between all producers, which real producers cannot do.
	Global bool
}

// Builder returns the Builder of the strategy "least-loaded".
func (l LeastLoaded) Builder() partition.Builder {
	return func(_ *partition.KeyTable, partitions int) (partition.Router, error) {
		if err := partition.CheckCount(partitions); err != nil {
			return nil, err
		}
		return &leastLoadedRouter{LeastLoaded: l, n: partitions}, nil
	}
}

type leastLoadedRouter struct {
	LeastLoaded
	n        int
	sent     []int64      // records by producer and partition
	trackers []minTracker // by producer
}

func (r *leastLoadedRouter) Route(b *partition.Batch, slots []int32) {
	for i := range slots[:b.Len()] {
		slots[i] = r.place(b, i)
	}
}

func (r *leastLoadedRouter) place(b *partition.Batch, i int) int32 {
	source := 0
	if !r.Global {
		source = sourceOf(b, i)
	}
	for source >= len(r.trackers) {
		r.trackers = append(r.trackers, minTracker{})
		r.sent = append(r.sent, make([]int64, r.n)...)
	}
	counts := r.sent[source*r.n : (source+1)*r.n]
	slot := r.trackers[source].lowest(counts)
	counts[slot]++
	return slot
}

func (r *leastLoadedRouter) RouteKey(_ []byte, b *partition.Batch) int32 { return r.place(b, 0) }

func (r *leastLoadedRouter) Splits(int) bool { return r.n > 1 }

// A minTracker finds the least loaded partition among counts that never decrease. After a full
// scan, it checks only the partitions that had the minimum, until they catch up with the others.
type minTracker struct {
	min        int64   // current minimum count
	othersMin  int64   // no partition outside candidates has a lower count than this
	candidates []int32 // partitions that had the minimum at the last full scan, ascending
	tied       []int32 // candidates that had the minimum at the last refresh
	at         int     // tied[:at] no longer have the minimum
}

// lowest returns the first partition with the smallest count.
func (v *minTracker) lowest(counts []int64) int32 {
	for {
		for ; v.at < len(v.tied); v.at++ {
			if p := v.tied[v.at]; counts[p] == v.min {
				return p
			}
		}
		v.refresh(counts)
	}
}

func (v *minTracker) refresh(counts []int64) {
	minimum := int64(math.MaxInt64)
	for _, p := range v.candidates {
		minimum = min(minimum, counts[p])
	}
	if len(v.candidates) == 0 || minimum >= v.othersMin {
		minimum = v.scan(counts)
	}
	v.min = minimum
	v.tied, v.at = v.tied[:0], 0
	for _, p := range v.candidates {
		if counts[p] == minimum {
			v.tied = append(v.tied, p)
		}
	}
}

// scan rebuilds the candidates from all partitions and returns the minimum count.
func (v *minTracker) scan(counts []int64) (minimum int64) {
	minimum, v.othersMin = math.MaxInt64, math.MaxInt64
	for _, c := range counts {
		minimum = min(minimum, c)
	}
	if v.candidates == nil {
		v.candidates, v.tied = make([]int32, 0, len(counts)), make([]int32, 0, len(counts))
	}
	v.candidates = v.candidates[:0]
	for p, c := range counts {
		if c == minimum {
			v.candidates = append(v.candidates, int32(p))
		} else {
			v.othersMin = min(v.othersMin, c)
		}
	}
	return minimum
}
