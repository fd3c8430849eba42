package salting

import (
	"errors"
	"fmt"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/salting/hotkeys"
)

// Isolated sends hot keys to dedicated partitions, so that they do not delay other keys. A key
// moves, and may be reordered, when it becomes hot or cold.
type Isolated struct {
	// Hot provides the keys to isolate. Set either Hot or Detect.
	Hot hotkeys.Source
	// Detect makes each producer detect hot keys, so producers may move a key at different times.
	Detect hotkeys.Online
	// Partitions is the number of dedicated partitions, at least 1. Without OwnTopic they are the
	// last partitions of the topic, and at least one other must remain.
	Partitions int
	// OwnTopic puts the dedicated partitions in a separate topic called Name. A separate group of
	// Members consumers reads it, or the main group if Members is 0.
	OwnTopic bool
	Name     string
	Members  int
	// Within routes hot keys among the dedicated partitions. The default is the wrapped Builder.
	// To split the keys too, use a [Salted] with the same Hot, or with Detect set to
	// [hotkeys.Always].
	Within partition.Builder
	// RoundRobin assigns hot keys to the dedicated partitions in key table order, which is more
	// even than hashing a few keys. It needs a custom partitioner and cannot be combined with
	// Detect or Within.
	RoundRobin bool
}

// Builder returns the Builder for the "isolated" strategy. wrapped routes the keys that are not
// hot.
func (s Isolated) Builder(wrapped partition.Builder) partition.Builder {
	return func(keys *partition.KeyTable, partitions int) (partition.Router, error) {
		if err := s.check(partitions); err != nil {
			return nil, err
		}
		hot, always, err := s.temperature().ever(keys.Len())
		if err != nil {
			return nil, err
		}
		others := partitions
		if !s.OwnTopic {
			others -= s.Partitions
		}
		r := &isolatedRouter{
			now:    s.temperature().heat(keys.Len()),
			online: s.Detect != nil,
			ever:   newNumbering(newKeySet(keys.Len(), hot...)),
			always: newKeySet(keys.Len(), always...),
		}
		if r.others.router, err = wrapped(keys, others); err != nil {
			return nil, err
		}
		switch {
		case s.RoundRobin:
			r.hot.router = newTurns(r.ever, s.Partitions)
		case s.Within != nil:
			r.hot.router, err = s.Within(keys, s.Partitions)
		default:
			r.hot.router, err = wrapped(keys, s.Partitions)
		}
		if err != nil {
			return nil, err
		}
		r.number(s, others)
		if n := r.layout.Slots(); n > partition.MaxPartitions {
			return nil, fmt.Errorf("isolated: %d partitions in total exceed the limit of %d", n, partition.MaxPartitions)
		}
		r.fix(hot, keys.Len())
		return r, nil
	}
}

func (s Isolated) temperature() temperature { return temperature{s.Hot, s.Detect} }

func (s Isolated) check(partitions int) error {
	if err := s.temperature().check(); err != nil {
		return fmt.Errorf("isolated: %w", err)
	}
	switch {
	case s.Detect != nil && s.RoundRobin:
		return errors.New("isolated: round-robin placement needs known hot keys; place detected keys by hash")
	case s.Partitions < 1 || s.Partitions > partition.MaxPartitions:
		return fmt.Errorf("isolated: %d partitions for hot keys: must be 1 or more", s.Partitions)
	case !s.OwnTopic && s.Partitions >= partitions:
		return fmt.Errorf("isolated: %d of %d partitions for hot keys leave none for other keys; use at most %d, or a separate topic",
			s.Partitions, partitions, partitions-1)
	case s.Members < 0:
		return fmt.Errorf("isolated: %d members: must be 0 or more", s.Members)
	case !s.OwnTopic && (s.Members > 0 || s.Name != ""):
		return errors.New("isolated: members and name require a separate topic")
	case s.Within != nil && s.RoundRobin:
		return errors.New("isolated: set either RoundRobin or Within, not both")
	}
	return nil
}

// An isolatedRouter uses separate routers for hot and cold records.
type isolatedRouter struct {
	now    heat
	online bool      // hot keys are detected
	ever   numbering // keys known to be hot at some time
	always keySet    // keys that are always hot
	others side
	hot    side
	layout partition.Layout

	// coldFixed means that hot records do not affect the cold router's state. It can then route a
	// whole batch, and the slots of hot records are overwritten afterwards.
	othersFixed bool
	hotSlots    []int32 // slot by rank in everHot; nil unless all are fixed
	hotFixed    bool    // with detection: the hot router has a fixed slot for every key

	runner
}

// A subRouter is the hot or cold router, with the mapping from its slots to the combined layout.
type side struct {
	router        partition.Router
	slots, topic  int32 // number of slots in total and in the first topic
	first, others int32 // slot offsets for the first topic and for the others
}

// combineLayouts sets the layout and slot offsets. The first topics of the two routers come first,
// merged unless OwnTopic is set. Any other topics follow.
func (r *isolatedRouter) number(s Isolated, others int) {
	a := partition.LayoutOf(r.others.router, others)
	b := partition.LayoutOf(r.hot.router, s.Partitions)
	if s.OwnTopic {
		r.layout = partition.Layout{a[0], {Name: s.Name, Partitions: b[0].Partitions, Members: s.Members}}
	} else {
		r.layout = partition.Layout{{Name: a[0].Name, Partitions: a[0].Partitions + b[0].Partitions, Members: a[0].Members}}
	}
	r.layout = append(append(r.layout, a[1:]...), b[1:]...)
	r.others.slots, r.hot.slots = int32(a.Slots()), int32(b.Slots())
	r.others.topic, r.hot.topic = int32(a[0].Partitions), int32(b[0].Partitions)
	r.others.others = r.hot.topic
	r.hot.first, r.hot.others = r.others.topic, r.others.slots
}

// slot converts one of the router's slots to the combined layout.
func (s side) slot(slot int32) int32 {
	if slot < s.topic {
		return slot + s.first
	}
	return slot + s.others
}

// cacheFixedSlots precomputes the placements that cannot change.
func (r *isolatedRouter) fix(hot []int32, keys int) {
	if r.online {
		r.othersFixed, r.hotFixed = allFixed(r.others.router, keys), allFixed(r.hot.router, keys)
		return
	}
	r.othersFixed = true
	r.hotSlots = make([]int32, 0, len(hot))
	for _, k := range hot {
		if _, ok := partition.FixedSlot(r.others.router, int(k)); !ok {
			r.othersFixed = false
		}
		if slot, ok := partition.FixedSlot(r.hot.router, int(k)); ok {
			r.hotSlots = append(r.hotSlots, r.hot.slot(slot))
		}
	}
	if len(r.hotSlots) < len(hot) {
		r.hotSlots = nil
	}
}

func (r *isolatedRouter) Route(b *partition.Batch, slots []int32) {
	list := r.now.mark(b)
	if len(list) == 0 {
		r.others.route(b, slots)
		return
	}
	switch {
	case r.othersFixed && r.hotSlots != nil:
		r.others.route(b, slots)
		for _, i := range list {
			slots[i] = r.hotSlots[r.ever.of(b.Key[i])]
		}
	case r.othersFixed && r.hotFixed:
		r.others.route(b, slots)
		for _, i := range list {
			slot, _ := partition.FixedSlot(r.hot.router, int(b.Key[i]))
			slots[i] = r.hot.slot(slot)
		}
	default:
		if r.othersFixed {
			r.others.route(b, slots)
		}
		r.each(b, list, func(part *partition.Batch, from, to int, hot bool) {
			switch {
			case hot:
				r.hot.route(part, slots[from:to])
			case !r.othersFixed:
				r.others.route(part, slots[from:to])
			}
		})
	}
}

func (s *side) route(b *partition.Batch, slots []int32) {
	s.router.Route(b, slots)
	if !s.same() {
		for i, slot := range slots {
			slots[i] = s.slot(slot)
		}
	}
}

// isIdentity reports whether the router's slots need no conversion.
func (s *side) same() bool { return s.first == 0 && s.slots == s.topic }

// RouteKey implements [partition.KeyRouter]. Only detection can make a key outside the table hot.
func (r *isolatedRouter) RouteKey(key []byte, b *partition.Batch) int32 {
	s := &r.others
	if key != nil && r.now.isHot(key, b) {
		s = &r.hot
	}
	slot := s.router.(partition.KeyRouter).RouteKey(key, b)
	if slot < 0 {
		return slot
	}
	return s.slot(slot)
}

// Inherit implements [partition.StatefulRouter].
func (r *isolatedRouter) Inherit(from partition.Router) {
	if before, ok := from.(*isolatedRouter); ok {
		passOn(before.now, r.now)
		partition.TransferState(before.others.router, r.others.router)
		partition.TransferState(before.hot.router, r.hot.router)
	}
}

// Splits implements [partition.Splitter]. A temporarily hot key counts as split because it moves.
func (r *isolatedRouter) Splits(key int) bool {
	switch k := int32(key); {
	case r.online:
		return true
	case r.always.has(k) != 0:
		return partition.SplitsKey(r.hot.router, key)
	case r.ever.set.has(k) != 0:
		return true
	}
	return partition.SplitsKey(r.others.router, key)
}

// Fixed implements [partition.FixedRouter].
func (r *isolatedRouter) Fixed(key int) (slot int32, ok bool) {
	if r.online {
		return 0, false
	}
	k := int32(key)
	isHot := r.always.has(k) != 0
	switch {
	case isHot && r.hotSlots != nil:
		return r.hotSlots[r.ever.of(k)], true
	case isHot || r.ever.set.has(k) != 0:
		return 0, false
	}
	slot, ok = partition.FixedSlot(r.others.router, key)
	return r.others.slot(slot), ok
}

// Layout implements [partition.LayoutRouter].
func (r *isolatedRouter) Layout() partition.Layout { return r.layout }

// A roundRobinKeyRouter assigns each key of a set to partition rank mod partitions.
type turnsRouter struct {
	number     numbering
	partitions int32
}

func newTurns(number numbering, partitions int) *turnsRouter {
	return &turnsRouter{number, int32(partitions)}
}

func (r *turnsRouter) Route(b *partition.Batch, slots []int32) {
	for i, k := range b.Key {
		slots[i] = r.number.of(k) % r.partitions
	}
}

// Splits implements [partition.Splitter].
func (r *turnsRouter) Splits(int) bool { return false }

// Fixed implements [partition.FixedRouter].
func (r *turnsRouter) Fixed(key int) (slot int32, ok bool) {
	return r.number.of(int32(key)) % r.partitions, true
}
