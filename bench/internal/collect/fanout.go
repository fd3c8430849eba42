package collect

import "math/bits"

// slotUsage records which partitions (slots) an entity has used. The first two are stored in the
// struct. With a third, they all move to a bitset in slotSets.
//
// Most entities use one or two partitions, and a bitset for each of millions of keys would take too much memory.
type slotUsage struct {
	first  int32 // first slot used, plus 1; 0 if none
	second int32 // second slot used, plus 1; if negative, -1-second is the index of the bitset
}

// has reports whether slot equals r.first or r.second. Multiplying avoids an unpredictable branch.
func (r slotUsage) has(slot int32) bool { return int64(r.first-slot)*int64(r.second-slot) == 0 }

// slotSets stores fixed-size bitsets of slots in one slice.
type slotSets struct {
	words  []uint64
	perSet int
}

func newSlotSets(slots int) slotSets { return slotSets{perSet: (slots + 63) / 64} }

func (s *slotSets) set(r slotUsage) []uint64 {
	from := int(-1-r.second) * s.perSet
	return s.words[from : from+s.perSet]
}

// add adds a slot, numbered from 1, to r. Call it only if r.has(slot) is false.
func (s *slotSets) add(r *slotUsage, slot int32) {
	switch {
	case r.first == 0:
		r.first = slot
		return
	case r.second == 0:
		r.second = slot
		return
	case r.second > 0:
		// This is the third slot. The field second becomes the index of a new bitset, so save its slot first.
		second := r.second
		r.second = -1 - int32(len(s.words)/s.perSet)
		for range s.perSet {
			s.words = append(s.words, 0)
		}
		s.put(r, r.first)
		s.put(r, second)
	}
	s.put(r, slot)
}

func (s *slotSets) put(r *slotUsage, slot int32) {
	s.set(*r)[(slot-1)/64] |= 1 << (uint(slot-1) & 63)
}

func (s *slotSets) count(r slotUsage) int {
	switch {
	case r.first == 0:
		return 0
	case r.second == 0:
		return 1
	case r.second > 0:
		return 2
	}
	n := 0
	for _, word := range s.set(r) {
		n += bits.OnesCount64(word)
	}
	return n
}

// A Fanout summarises the number of slots used per entity.
type Fanout struct {
	Entities int     // entities with at least one record
	Split    int     // entities that use two or more slots
	Max      int     // largest number of slots used by one entity
	Mean     float64 // mean slots per split entity, or 0 if none is split
}

// MeanOfAll returns the mean number of slots per entity, or 1 without entities.
func (s Fanout) MeanOfAll() float64 {
	if s.Entities == 0 {
		return 1
	}
	// Every entity has one slot, and each split entity has Mean-1 more on average.
	return 1 + float64(s.Split)*(s.Mean-1)/float64(s.Entities)
}

// OrderedShare returns the fraction of entities that are not split, or 1 without entities.
func (s Fanout) OrderedShare() float64 {
	if s.Entities == 0 {
		return 1
	}
	return share(int64(s.Entities-s.Split), int64(s.Entities))
}

// Fanout returns the fan-out statistics. Order is guaranteed only for entities that use a single
// slot.
func (o *Order) Fanout() Fanout {
	var f Fanout
	// Entities that are not checked for order use one slot each, so only their number is known.
	for _, word := range o.seen {
		f.Entities += bits.OnesCount64(word)
	}
	f.Max = min(f.Entities, 1)
	reached := 0
	for i := range o.entities {
		v := &o.entities[i]
		n := o.sets.count(v.slotUsage)
		f.Entities += min(n, 1)
		f.Max = max(f.Max, n)
		if n > 1 {
			f.Split++
			reached += n
		}
	}
	if f.Split > 0 {
		f.Mean = float64(reached) / float64(f.Split)
	}
	return f
}

// FanoutOf returns the number of slots used by an entity.
func (o *Order) FanoutOf(entity int) int {
	if i := o.watched.index(int32(entity)); i >= 0 {
		return o.sets.count(o.entities[i].slotUsage)
	}
	return int(o.seen[entity/64] >> (entity % 64) & 1)
}
