package salting

import (
	"fmt"
	"math"
	"strconv"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
)

// Isolated gives each hot key a partition of the topic to itself, so that the key delays no other. Only the keys that
// would share such a partition move, each to its [Neighbour] partition. Records that the client does not hash, such as
// Java's null keys, are spread over the other partitions by the client's own rule.
type Isolated struct {
	// Keys lists each hot key with exactly one partition, which [Isolate] can choose. No two keys have the same
	// partition, and at least one partition stays free. A key that does not occur still keeps its partition isolated.
	Keys Table
}

// Isolate returns the partition of each hot key. The keys are serialised, with the largest first, and homes has the
// partition of each one today, from 0 to partitions-1. Each key keeps its home. If two keys have the same home, the
// later one moves as a [Neighbour] does, to a partition that is no hot key's.
//
// There must be fewer keys than partitions. Otherwise [Isolated.Builder] rejects the result.
func Isolate(keys [][]byte, homes []int, partitions int) []int {
	isolated := make([]bool, partitions)
	for _, home := range homes {
		isolated[home] = true
	}
	taken := make([]bool, partitions)
	placed := make([]int, len(keys))
	for i, p := range homes {
		if taken[p] && len(keys) < partitions {
			p = Neighbour(keys[i], isolated)
		}
		isolated[p] = true
		taken[p] = true
		placed[i] = p
	}
	return placed
}

// Neighbour returns the partition for a serialised key whose own partition is isolated. For the key "a", that is the
// first partition that is not isolated among those that Kafka's Java client gives "a#0", "a#1" and so on. The rule is
// the same for every client, and a null key that the client hashes counts as empty.
//
// isolated has one element for each partition, and at least one must be false.
func Neighbour(key []byte, isolated []bool) int {
	var room [128]byte // Longer keys are rare, and only cost an allocation.
	p, _ := neighbour(room[:0], key, isolated)
	return p
}

// neighbour is [Neighbour] with a buffer, which it returns for the next call.
func neighbour(buffer, key []byte, isolated []bool) (int, []byte) {
	buffer = append(buffer[:0], key...)
	buffer = append(buffer, '#')
	for i := int64(0); ; i++ {
		buffer = strconv.AppendInt(buffer[:len(key)+1], i, 10)
		p := (partition.Murmur2(buffer) & math.MaxInt32) % uint32(len(isolated))
		if !isolated[p] {
			return int(p), buffer
		}
	}
}

// partitions reports for each of n partitions whether it is isolated. It fails if Keys breaks one of its rules.
func (s Isolated) partitions(n int) ([]bool, error) {
	if len(s.Keys) >= n {
		return nil, fmt.Errorf("isolated: %d keys leave none of %d partitions for other keys; list at most %d",
			len(s.Keys), n, n-1)
	}
	isolated := make([]bool, n)
	for i, route := range s.Keys {
		if err := route.Check(n); err != nil {
			return nil, fmt.Errorf("isolated[%d]: %w", i, err)
		}
		p := route.Partitions[0]
		switch {
		case len(route.Partitions) > 1:
			return nil, fmt.Errorf("isolated[%d]: the key has %d partitions: want one", i, len(route.Partitions))
		case isolated[p]:
			return nil, fmt.Errorf("isolated[%d]: partition %d already has a key: give each key its own", i, p)
		}
		isolated[p] = true
	}
	return isolated, nil
}

// Builder returns the Builder for the "isolated" strategy. wrapped routes the keys that are not listed.
// Building fails if Keys breaks one of its rules, and with the errors of [Table.Find].
func (s Isolated) Builder(wrapped routers.Builder) routers.Builder {
	return func(keys *keytable.Table, partitions int) (routers.Router, error) {
		isolated, err := s.partitions(partitions)
		if err != nil {
			return nil, err
		}
		r := &isolatedRouter{keys: keys, isolated: isolated}
		if r.wrapped, err = wrapped(keys, partitions); err != nil {
			return nil, err
		}
		if r.spreader, err = wrapped(keys, partitions-len(s.Keys)); err != nil {
			return nil, err
		}
		r.layout = routers.LayoutOf(r.wrapped, partitions)
		for slot := range int32(r.layout.Slots()) {
			if !r.isIsolated(slot) {
				r.free = append(r.free, slot)
			}
		}
		if err := r.cacheSlots(s.Keys); err != nil {
			return nil, fmt.Errorf("isolated: %w", err)
		}
		return r, nil
	}
}

type isolatedRouter struct {
	keys     *keytable.Table
	wrapped  routers.Router
	spreader routers.Router // places the records that are not hashed; its slots are indexes into free
	layout   routers.Layout
	isolated []bool  // by partition
	free     []int32 // the slots that are not isolated
	slots    []int32 // by key index plus one, so that the null key comes first; -1 if the slot varies

	buffer []byte        // reused between records
	record routers.Batch // likewise
}

// cacheSlots precomputes the slot of every key that has only one.
func (r *isolatedRouter) cacheSlots(listed Table) error {
	found, err := listed.Find(r.keys)
	if err != nil {
		return err
	}
	r.slots = make([]int32, 1+r.keys.Len())
	r.slots[0] = -1
	for key := range r.keys.Len() {
		r.slots[key+1] = -1
		if slot, ok := routers.FixedSlot(r.wrapped, key); ok {
			r.slots[key+1] = r.avoid(r.keys.Key(key), slot)
		}
	}
	for key, route := range found {
		r.slots[key+1] = int32(route.Partitions[0])
	}
	r.slots[0] = r.slots[r.keys.NullIndex()+1]
	return nil
}

func (r *isolatedRouter) isIsolated(slot int32) bool {
	return uint(slot) < uint(len(r.isolated)) && r.isolated[slot]
}

// avoid returns the slot of a key that is not listed, given the slot that the wrapped router chose.
func (r *isolatedRouter) avoid(key []byte, slot int32) int32 {
	if !r.isIsolated(slot) {
		return slot
	}
	var p int
	p, r.buffer = neighbour(r.buffer, key, r.isolated)
	return int32(p)
}

func (r *isolatedRouter) Route(b *routers.Batch, slots []int32) {
	for i, k := range b.Key {
		slots[i] = r.slots[k+1]
		if slots[i] < 0 {
			r.record = b.Part(i, i+1)
			r.routeVarying(&r.record, slots[i:i+1])
		}
	}
}

// routeVarying routes a single record whose key has no cached slot.
func (r *isolatedRouter) routeVarying(b *routers.Batch, slot []int32) {
	var key []byte
	if b.Key[0] != routers.NullKey {
		key = r.keys.Key(int(b.Key[0]))
	}
	if routers.IgnoresKey(r.wrapped, key) {
		r.spreader.Route(b, slot)
		slot[0] = r.free[slot[0]]
		return
	}
	r.wrapped.Route(b, slot)
	slot[0] = r.avoid(key, slot[0])
}

// RouteKey implements [routers.KeyRouter]. As with a [Table], keys outside the key table are never listed.
func (r *isolatedRouter) RouteKey(key []byte, b *routers.Batch) int32 {
	if !routers.IgnoresKey(r.wrapped, key) {
		return r.avoid(key, r.wrapped.(routers.KeyRouter).RouteKey(key, b))
	}
	at := r.spreader.(routers.KeyRouter).RouteKey(key, b)
	if at < 0 {
		return at
	}
	return r.free[at]
}

// Inherit implements [routers.StatefulRouter].
func (r *isolatedRouter) Inherit(from routers.Router) {
	if before, ok := from.(*isolatedRouter); ok {
		routers.TransferState(before.wrapped, r.wrapped)
	}
}

func (r *isolatedRouter) Splits(key int) bool {
	return r.slots[key+1] < 0 && routers.SplitsKey(r.wrapped, key)
}

func (r *isolatedRouter) Fixed(key int) (slot int32, ok bool) {
	return r.slots[key+1], r.slots[key+1] >= 0
}

func (r *isolatedRouter) Layout() routers.Layout { return r.layout }
