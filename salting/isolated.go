package salting

import (
	"fmt"
	"math"
	"strconv"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
)

// Isolated gives each hot key a partition of the topic to itself, so that no other key waits behind it on that partition. No
// key is split, so every key keeps its order.
//
// The other keys stay where they are, unless they would land on an isolated partition. Each of those moves to the partition
// that [Neighbour] returns. Records that the client does not hash, such as null keys in the Java client, are spread over the
// remaining partitions by the client's own rule.
//
// Set Keys, and then call [Isolated.Builder].
type Isolated struct {
	// Keys lists each hot key with exactly one partition, which [Isolate] can choose. No two keys may have the same partition,
	// and at least one partition must be left for all other keys. A listed partition is reserved even if its key has no
	// records.
	Keys Table
}

// Isolate chooses a partition of its own for each hot key, and returns those partitions in the order of keys. keys holds the
// serialised keys, starting with the largest. homes holds the partition to which the client hashes each of them, from 0 to
// partitions-1.
//
// A key stays on that partition if it can, so that its records do not move. If two keys have the same one, the larger key
// stays. The other moves by the rule of [Neighbour], to a partition that no hot key has.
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

// Neighbour returns the partition for a serialised key that must leave its own, because that one is isolated for a hot key.
//
// For the key "a", it tries "a#0", "a#1" and so on with the partitioner of Kafka's Java client, and returns the first
// partition that is not isolated. This spreads the displaced keys evenly over the remaining partitions. The rule is the same
// for every client. If a client hashes null keys, a null key counts as the empty key.
//
// isolated says for each partition whether it is isolated. At least one element must be false, or Neighbour never returns.
func Neighbour(key []byte, isolated []bool) int {
	var room [128]byte // This buffer avoids an allocation for all but unusually long keys.
	p, _ := neighbour(room[:0], key, isolated)
	return p
}

// neighbour is like [Neighbour], but builds the suffixed keys in a buffer, which it returns for reuse in the next call.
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

// partitions returns, for each of n partitions, whether it is isolated. It fails if s.Keys breaks one of the rules in its
// comment.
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

// Builder returns a function that builds the isolating router for a table of keys and a partition count. wrapped builds the
// router for the keys that are not in s.Keys. Usually that is the client's own partitioner, from [routers.NewMapping].
//
// Building fails if s.Keys breaks one of the rules in its comment, and with the errors of [Table.Find].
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

// An isolatedRouter implements [Isolated]. It works with slots, which are partitions that are numbered across all topics of
// the wrapped router; see [routers.Layout]. Only partitions of the main topic can be isolated.
type isolatedRouter struct {
	keys    *keytable.Table
	wrapped routers.Router // places the keys that are not listed, as if no partition were isolated
	// spreader places the records that the client does not hash. It is a second wrapped router for a topic without the
	// isolated partitions, so its results are indexes into free.
	spreader routers.Router
	layout   routers.Layout // the topics of the wrapped router
	isolated []bool         // for each partition, whether it is isolated
	free     []int32        // the slots that are not isolated
	// slots caches the slot of each key at its index plus one, so that routers.NullKey, which is -1, needs no special case. An
	// element is -1 if the key's slot can vary from record to record.
	slots []int32

	buffer []byte        // a buffer for neighbour
	record routers.Batch // a reused batch of one record, for routeVarying
}

// cacheSlots fills r.slots, so that routing a record is a single lookup for every key whose records all go to the same slot.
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

// isIsolated reports whether a slot is reserved for a hot key. It is false for a negative slot, and for the slots of other
// topics.
func (r *isolatedRouter) isIsolated(slot int32) bool {
	return uint(slot) < uint(len(r.isolated)) && r.isolated[slot]
}

// avoid returns the slot for a key that is not listed, given the slot that the wrapped router has chosen. That is the same
// slot, unless it is isolated.
func (r *isolatedRouter) avoid(key []byte, slot int32) int32 {
	if !r.isIsolated(slot) {
		return slot
	}
	var p int
	p, r.buffer = neighbour(r.buffer, key, r.isolated)
	return int32(p)
}

// Route implements [routers.Router].
func (r *isolatedRouter) Route(b *routers.Batch, slots []int32) {
	for i, k := range b.Key {
		slots[i] = r.slots[k+1]
		if slots[i] < 0 {
			r.record = b.Part(i, i+1)
			r.routeVarying(&r.record, slots[i:i+1])
		}
	}
}

// routeVarying routes a batch of one record whose key has no cached slot, such as a null key that the client does not hash. It
// stores the result in slot[0].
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

// RouteKey implements [routers.KeyRouter], for a key that is not in the key table. As in a [Table], such a key never counts as
// listed, so it avoids all isolated partitions.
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

// Inherit implements [routers.StatefulRouter]. When this router replaces another, it passes on the state of the wrapped
// router.
func (r *isolatedRouter) Inherit(from routers.Router) {
	if before, ok := from.(*isolatedRouter); ok {
		routers.TransferState(before.wrapped, r.wrapped)
	}
}

// Splits implements [routers.Splitter]. Isolation itself splits no key, so only the wrapped router can.
func (r *isolatedRouter) Splits(key int) bool {
	return r.slots[key+1] < 0 && routers.SplitsKey(r.wrapped, key)
}

// Fixed returns the slot to which all records of a key go. ok is false if that slot can vary.
func (r *isolatedRouter) Fixed(key int) (slot int32, ok bool) {
	return r.slots[key+1], r.slots[key+1] >= 0
}

// Layout implements [routers.LayoutRouter]. Isolation adds no topic.
func (r *isolatedRouter) Layout() routers.Layout { return r.layout }
