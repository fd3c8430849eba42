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
	// Consumers consumers reads it, or the main group if Consumers is 0.
	OwnTopic  bool
	Name      string
	Consumers int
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
		hot, always, err := s.hotKeyConfig().knownKeys(keys.Len())
		if err != nil {
			return nil, err
		}
		others := partitions
		if !s.OwnTopic {
			others -= s.Partitions
		}
		r := &isolatedRouter{
			classifier: s.hotKeyConfig().classifier(keys.Len()),
			online:     s.Detect != nil,
			everHot:    newRankedSet(newKeySet(keys.Len(), hot...)),
			alwaysHot:  newKeySet(keys.Len(), always...),
		}
		if r.cold.router, err = wrapped(keys, others); err != nil {
			return nil, err
		}
		switch {
		case s.RoundRobin:
			r.hot.router = newRoundRobinKeyRouter(r.everHot, s.Partitions)
		case s.Within != nil:
			r.hot.router, err = s.Within(keys, s.Partitions)
		default:
			r.hot.router, err = wrapped(keys, s.Partitions)
		}
		if err != nil {
			return nil, err
		}
		r.combineLayouts(s, others)
		if n := r.layout.Slots(); n > partition.MaxPartitions {
			return nil, fmt.Errorf("isolated: %d partitions in total exceed the limit of %d", n, partition.MaxPartitions)
		}
		r.cacheFixedSlots(hot, keys.Len())
		return r, nil
	}
}

func (s Isolated) hotKeyConfig() hotKeyConfig { return hotKeyConfig{s.Hot, s.Detect} }

func (s Isolated) check(partitions int) error {
	if err := s.hotKeyConfig().check(); err != nil {
		return fmt.Errorf("isolated: %w", err)
	}
	switch {
	case s.Detect != nil && s.RoundRobin:
		return errors.New("isolated: round-robin placement needs known hot keys; place detected keys by hash")
	case s.Partitions < 1 || s.Partitions > partition.MaxPartitions:
		return fmt.Errorf("isolated: %d partitions for hot keys: must be 1 or more", s.Partitions)
	case !s.OwnTopic && s.Partitions >= partitions:
		return fmt.Errorf(
			"isolated: %d of %d partitions for hot keys leave none for other keys; use at most %d, or a separate topic",
			s.Partitions, partitions, partitions-1)
	case s.Consumers < 0:
		return fmt.Errorf("isolated: %d consumers: must be 0 or more", s.Consumers)
	case !s.OwnTopic && (s.Consumers > 0 || s.Name != ""):
		return errors.New("isolated: consumers and name require a separate topic")
	case s.Within != nil && s.RoundRobin:
		return errors.New("isolated: set either RoundRobin or Within, not both")
	}
	return nil
}

// An isolatedRouter uses separate routers for hot and cold records.
type isolatedRouter struct {
	classifier hotKeyClassifier
	online     bool      // hot keys are detected at run time
	everHot    rankedSet // keys known to be hot at some time
	alwaysHot  keySet    // keys that are always hot
	cold       subRouter
	hot        subRouter
	layout     partition.Layout

	// coldFixed means that hot records do not affect the cold router's state. It can then route a
	// whole batch, and the slots of hot records are overwritten afterwards.
	coldFixed bool
	hotSlots  []int32 // slot of each key in everHot, in key order; nil if any slot can vary
	hotFixed  bool    // the hot router always sends a key to the same slot; set only if online

	runSplitter
}

// A subRouter is the hot or cold router, with the mapping from its slots to the combined layout.
type subRouter struct {
	router                   partition.Router
	slots, firstTopicSlots   int32 // number of slots in total and in the first topic
	firstOffset, otherOffset int32 // slot offsets for the first topic and for the others
}

// combineLayouts merges the topics of the cold and hot routers into r.layout. Their main topics
// come first, and form a single topic unless OwnTopic is set. Any other topics follow.
func (r *isolatedRouter) combineLayouts(s Isolated, others int) {
	a := partition.LayoutOf(r.cold.router, others)
	b := partition.LayoutOf(r.hot.router, s.Partitions)
	if s.OwnTopic {
		r.layout = partition.Layout{a[0], {Name: s.Name, Partitions: b[0].Partitions, Consumers: s.Consumers}}
	} else {
		shared := a[0]
		shared.Partitions += b[0].Partitions
		r.layout = partition.Layout{shared}
	}
	r.layout = append(append(r.layout, a[1:]...), b[1:]...)
	r.cold.slots = int32(a.Slots())
	r.hot.slots = int32(b.Slots())
	r.cold.firstTopicSlots = int32(a[0].Partitions)
	r.hot.firstTopicSlots = int32(b[0].Partitions)
	r.cold.otherOffset = r.hot.firstTopicSlots
	r.hot.firstOffset, r.hot.otherOffset = r.cold.firstTopicSlots, r.cold.slots
}

// slot converts one of the router's slots to the combined layout.
func (s subRouter) slot(slot int32) int32 {
	if slot < s.firstTopicSlots {
		return slot + s.firstOffset
	}
	return slot + s.otherOffset
}

// cacheFixedSlots precomputes the placements that cannot change.
func (r *isolatedRouter) cacheFixedSlots(hot []int32, keys int) {
	if r.online {
		r.coldFixed = allFixed(r.cold.router, keys)
		r.hotFixed = allFixed(r.hot.router, keys)
		return
	}
	r.coldFixed = true
	r.hotSlots = make([]int32, 0, len(hot))
	for _, k := range hot {
		if _, ok := partition.FixedSlot(r.cold.router, int(k)); !ok {
			r.coldFixed = false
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
	list := r.classifier.hotRecords(b)
	if len(list) == 0 {
		r.cold.route(b, slots)
		return
	}
	switch {
	case r.coldFixed && r.hotSlots != nil:
		r.cold.route(b, slots)
		for _, i := range list {
			slots[i] = r.hotSlots[r.everHot.rank(b.Key[i])]
		}
	case r.coldFixed && r.hotFixed:
		r.cold.route(b, slots)
		for _, i := range list {
			slot, _ := partition.FixedSlot(r.hot.router, int(b.Key[i]))
			slots[i] = r.hot.slot(slot)
		}
	default:
		if r.coldFixed {
			r.cold.route(b, slots)
		}
		r.each(b, list, func(part *partition.Batch, from, to int, hot bool) {
			switch {
			case hot:
				r.hot.route(part, slots[from:to])
			case !r.coldFixed:
				r.cold.route(part, slots[from:to])
			}
		})
	}
}

func (s *subRouter) route(b *partition.Batch, slots []int32) {
	s.router.Route(b, slots)
	if !s.isIdentity() {
		for i, slot := range slots {
			slots[i] = s.slot(slot)
		}
	}
}

// isIdentity reports whether the router's slots need no conversion.
func (s *subRouter) isIdentity() bool { return s.firstOffset == 0 && s.slots == s.firstTopicSlots }

// RouteKey implements [partition.KeyRouter]. Only detection can make a key outside the table hot.
func (r *isolatedRouter) RouteKey(key []byte, b *partition.Batch) int32 {
	s := &r.cold
	if key != nil && r.classifier.isHot(key, b) {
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
		transferDetector(before.classifier, r.classifier)
		partition.TransferState(before.cold.router, r.cold.router)
		partition.TransferState(before.hot.router, r.hot.router)
	}
}

// Splits implements [partition.Splitter]. A temporarily hot key counts as split because it moves.
func (r *isolatedRouter) Splits(key int) bool {
	switch k := int32(key); {
	case r.online:
		return true
	case r.alwaysHot.has(k) != 0:
		return partition.SplitsKey(r.hot.router, key)
	case r.everHot.set.has(k) != 0:
		return true
	}
	return partition.SplitsKey(r.cold.router, key)
}

func (r *isolatedRouter) Fixed(key int) (slot int32, ok bool) {
	if r.online {
		return 0, false
	}
	k := int32(key)
	isHot := r.alwaysHot.has(k) != 0
	switch {
	case isHot && r.hotSlots != nil:
		return r.hotSlots[r.everHot.rank(k)], true
	case isHot || r.everHot.set.has(k) != 0:
		return 0, false
	}
	slot, ok = partition.FixedSlot(r.cold.router, key)
	return r.cold.slot(slot), ok
}

func (r *isolatedRouter) Layout() partition.Layout { return r.layout }

// A roundRobinKeyRouter sends the i-th key of a set to partition i modulo the partition count.
type roundRobinKeyRouter struct {
	keys       rankedSet
	partitions int32
}

func newRoundRobinKeyRouter(number rankedSet, partitions int) *roundRobinKeyRouter {
	return &roundRobinKeyRouter{number, int32(partitions)}
}

func (r *roundRobinKeyRouter) Route(b *partition.Batch, slots []int32) {
	for i, k := range b.Key {
		slots[i] = r.keys.rank(k) % r.partitions
	}
}

func (r *roundRobinKeyRouter) Splits(int) bool { return false }

func (r *roundRobinKeyRouter) Fixed(key int) (slot int32, ok bool) {
	return r.keys.rank(int32(key)) % r.partitions, true
}
