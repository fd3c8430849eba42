package partition

// A keylessRouter ignores record keys.
type keylessRouter struct {
	rule    Rule
	unkeyed *unkeyedPlacer
}

// NewRoundRobin returns a Builder for the "round-robin" strategy. Each producer cycles through the
// partitions from 0 and ignores keys, like Java's RoundRobinPartitioner and kafka-go's default.
func NewRoundRobin() Builder { return newKeyless(RoundRobin, StickyPerBytes()) }

// NewSticky returns a Builder for the "sticky" strategy. Each producer stays on a partition for
// one batch or a number of bytes and ignores keys, like Java with partitioner.ignore.keys=true.
func NewSticky(u Unkeyed) Builder { return newKeyless(Sticky, u) }

func newKeyless(rule Rule, u Unkeyed) Builder {
	return func(_ *KeyTable, partitions int) (Router, error) {
		if err := u.Check(); err != nil {
			return nil, err
		}
		if err := CheckCount(partitions); err != nil {
			return nil, err
		}
		return &keylessRouter{rule, newUnkeyed(u, partitions)}, nil
	}
}

func (r *keylessRouter) Route(b *Batch, slots []int32) {
	for i := range slots[:b.Len()] {
		slots[i] = r.unkeyed.place(r.rule, b, i)
	}
}

// RouteKey implements [KeyRouter].
func (r *keylessRouter) RouteKey(_ []byte, b *Batch) int32 { return r.unkeyed.place(r.rule, b, 0) }

// Splits implements [Splitter].
func (r *keylessRouter) Splits(int) bool { return r.unkeyed.n > 1 }
