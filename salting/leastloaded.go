package salting

import (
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

// RouteKey implements [partition.KeyRouter].
func (r *leastLoadedRouter) RouteKey(_ []byte, b *partition.Batch) int32 { return r.place(b, 0) }

// Splits implements [partition.Splitter].
func (r *leastLoadedRouter) Splits(int) bool { return r.n > 1 }
