package salting

import (
	"fmt"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
	"github.com/keyspread/keyspread/salting/hotkeys"
)

// SeparateTopic sends hot keys to a topic of their own, so that they do not delay other keys. A key
// moves, and may be reordered, when it becomes hot or cold.
type SeparateTopic struct {
	// Hot provides the keys to isolate. Set either Hot or Detect.
	Hot hotkeys.Source
	// Detect makes each producer detect hot keys, so producers may move a key at different times.
	Detect hotkeys.Online
	// Partitions is the partition count of the separate topic, at least 1.
	Partitions int
	// Name is the name of that topic.
	Name string
	// Consumers is the size of a separate group that reads that topic. With 0, the main group reads it.
	Consumers int
	// Within routes hot keys within the separate topic. The default is the wrapped Builder.
	// To split the keys too, use a [Salted] with the same Hot, or with Detect set to
	// [hotkeys.Always]. A [Table] is more even than hashing a few keys.
	Within routers.Builder
}

// Builder returns the Builder for the "isolated" strategy with a separate topic. wrapped routes
// the keys that are not hot.
func (s SeparateTopic) Builder(wrapped routers.Builder) routers.Builder {
	return func(keys *keytable.Table, partitions int) (routers.Router, error) {
		if err := s.check(); err != nil {
			return nil, err
		}
		hot, always, err := s.hotKeyConfig().knownKeys(keys.Len())
		if err != nil {
			return nil, err
		}
		r := &separateRouter{
			classifier: s.hotKeyConfig().classifier(keys.Len()),
			online:     s.Detect != nil,
			everHot:    newRankedSet(newKeySet(keys.Len(), hot...)),
			alwaysHot:  newKeySet(keys.Len(), always...),
		}
		if r.cold.router, err = wrapped(keys, partitions); err != nil {
			return nil, err
		}
		within := s.Within
		if within == nil {
			within = wrapped
		}
		if r.hot.router, err = within(keys, s.Partitions); err != nil {
			return nil, err
		}
		r.combineLayouts(s, partitions)
		if n := r.layout.Slots(); n > partition.MaxPartitions {
			return nil, fmt.Errorf("isolated: %d partitions in total exceed the limit of %d", n, partition.MaxPartitions)
		}
		r.cacheFixedSlots(hot, keys.Len())
		return r, nil
	}
}

func (s SeparateTopic) hotKeyConfig() hotKeyConfig { return hotKeyConfig{s.Hot, s.Detect} }

func (s SeparateTopic) check() error {
	if err := s.hotKeyConfig().check(); err != nil {
		return fmt.Errorf("isolated: %w", err)
	}
	switch {
	case s.Partitions < 1 || s.Partitions > partition.MaxPartitions:
		return fmt.Errorf("isolated: %d partitions for hot keys: must be 1 or more", s.Partitions)
	case s.Consumers < 0:
		return fmt.Errorf("isolated: %d consumers: must be 0 or more", s.Consumers)
	}
	return nil
}

// A separateRouter uses separate routers for hot and cold records.
type separateRouter struct {
	classifier hotKeyClassifier
	online     bool      // hot keys are detected at run time
	everHot    rankedSet // keys known to be hot at some time
	alwaysHot  keySet    // keys that are always hot
	cold       subRouter
	hot        subRouter
	layout     routers.Layout

	// coldFixed means that hot records do not affect the cold router's state. It can then route a
	// whole batch, and the slots of hot records are overwritten afterwards.
	coldFixed bool
	hotSlots  []int32 // slot of each key in everHot, in key order; nil if any slot can vary
	hotFixed  bool    // the hot router always sends a key to the same slot; set only if online

	runSplitter
}

// A subRouter is the hot or cold router, with the mapping from its slots to the combined layout.
type subRouter struct {
	router                   routers.Router
	slots, firstTopicSlots   int32 // number of slots in total and in the first topic
	firstOffset, otherOffset int32 // slot offsets for the first topic and for the others
}

// combineLayouts merges the topics of the cold and hot routers into r.layout. Their main topics
// come first. Any other topics follow.
func (r *separateRouter) combineLayouts(s SeparateTopic, partitions int) {
	a := routers.LayoutOf(r.cold.router, partitions)
	b := routers.LayoutOf(r.hot.router, s.Partitions)
	r.layout = routers.Layout{a[0], {Name: s.Name, Partitions: b[0].Partitions, Consumers: s.Consumers}}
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
func (r *separateRouter) cacheFixedSlots(hot []int32, keys int) {
	if r.online {
		r.coldFixed = allFixed(r.cold.router, keys)
		r.hotFixed = allFixed(r.hot.router, keys)
		return
	}
	r.coldFixed = true
	r.hotSlots = make([]int32, 0, len(hot))
	for _, k := range hot {
		if _, ok := routers.FixedSlot(r.cold.router, int(k)); !ok {
			r.coldFixed = false
		}
		if slot, ok := routers.FixedSlot(r.hot.router, int(k)); ok {
			r.hotSlots = append(r.hotSlots, r.hot.slot(slot))
		}
	}
	if len(r.hotSlots) < len(hot) {
		r.hotSlots = nil
	}
}

func (r *separateRouter) Route(b *routers.Batch, slots []int32) {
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
			slot, _ := routers.FixedSlot(r.hot.router, int(b.Key[i]))
			slots[i] = r.hot.slot(slot)
		}
	default:
		if r.coldFixed {
			r.cold.route(b, slots)
		}
		r.each(b, list, func(part *routers.Batch, from, to int, hot bool) {
			switch {
			case hot:
				r.hot.route(part, slots[from:to])
			case !r.coldFixed:
				r.cold.route(part, slots[from:to])
			}
		})
	}
}

func (s *subRouter) route(b *routers.Batch, slots []int32) {
	s.router.Route(b, slots)
	if !s.isIdentity() {
		for i, slot := range slots {
			slots[i] = s.slot(slot)
		}
	}
}

// isIdentity reports whether the router's slots need no conversion.
func (s *subRouter) isIdentity() bool { return s.firstOffset == 0 && s.slots == s.firstTopicSlots }

// RouteKey implements [routers.KeyRouter]. Only detection can make a key outside the table hot.
func (r *separateRouter) RouteKey(key []byte, b *routers.Batch) int32 {
	s := &r.cold
	if key != nil && r.classifier.isHot(key, b) {
		s = &r.hot
	}
	slot := s.router.(routers.KeyRouter).RouteKey(key, b)
	if slot < 0 {
		return slot
	}
	return s.slot(slot)
}

// Inherit implements [routers.StatefulRouter].
func (r *separateRouter) Inherit(from routers.Router) {
	if before, ok := from.(*separateRouter); ok {
		transferDetector(before.classifier, r.classifier)
		routers.TransferState(before.cold.router, r.cold.router)
		routers.TransferState(before.hot.router, r.hot.router)
	}
}

// Splits implements [routers.Splitter]. A temporarily hot key counts as split because it moves.
func (r *separateRouter) Splits(key int) bool {
	switch k := int32(key); {
	case r.online:
		return true
	case r.alwaysHot.has(k) != 0:
		return routers.SplitsKey(r.hot.router, key)
	case r.everHot.set.has(k) != 0:
		return true
	}
	return routers.SplitsKey(r.cold.router, key)
}

// Adapts implements [routers.AdaptiveRouter].
func (r *separateRouter) Adapts() bool { return r.online }

func (r *separateRouter) Fixed(key int) (slot int32, ok bool) {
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
	slot, ok = routers.FixedSlot(r.cold.router, key)
	return r.cold.slot(slot), ok
}

func (r *separateRouter) Layout() routers.Layout { return r.layout }
