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
		return &leastRouter{LeastLoaded: l, n: partitions}, nil
	}
}

type leastRouter struct {
	LeastLoaded
	n       int
	sent    []int64  // records by producer and partition
	valleys []valley // by producer
}

func (r *leastRouter) Route(b *partition.Batch, slots []int32) {
	for i := range slots[:b.Len()] {
		slots[i] = r.place(b, i)
	}
}

func (r *leastRouter) place(b *partition.Batch, i int) int32 {
	source := 0
	if !r.Global {
		source = sourceOf(b, i)
	}
	for source >= len(r.valleys) {
		r.valleys = append(r.valleys, valley{})
		r.sent = append(r.sent, make([]int64, r.n)...)
	}
	counts := r.sent[source*r.n : (source+1)*r.n]
	slot := r.valleys[source].lowest(counts)
	counts[slot]++
	return slot
}

// RouteKey implements [partition.KeyRouter].
func (r *leastRouter) RouteKey(_ []byte, b *partition.Batch) int32 { return r.place(b, 0) }

// Splits implements [partition.Splitter].
func (r *leastRouter) Splits(int) bool { return r.n > 1 }
