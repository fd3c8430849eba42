package collect

import (
	"cmp"
	"math/bits"
	"slices"

	"github.com/keyspread/keyspread/partition/routers"
)

// Order measures reordering within each entity by comparing completion order with arrival order,
// as defined in RFC 4737. Records that complete at the same time count as in order. It also
// measures the buffer size (RFC 5236) and delay of an unbounded resequencer that restores the
// order downstream.
//
// Only pending records are stored. An entity may have up to 2³²-1 records.
type Order struct {
	watched      denseIndex
	seen         []uint64 // bitset of the entities that have sent records but are not checked for order
	sets         slotSets
	entities     []entityOrder
	stats        reorderTable
	pending      pool
	trackers     []reorderTracker
	freeTrackers []int32 // indexes of unused trackers
	deferred     []deferredRecord

	prefetchSink int64 // written by prefetch and never read
	records      int64 // records that have an entity
	reordered    int64
	held         int64
	delay        uint128
	delayMax     int64
}

// entityOrder is the state of one entity. Every arrival reads it, so it is kept to 24 bytes.
//
// The state field locates the entity's unprocessed records. Zero means that it has at most one. A
// positive value identifies a circular list in Order.pending, used while records complete in
// order. A negative value means that Order.trackers[-1-state] holds them.
type entityOrder struct {
	slotUsage
	last    int64  // latest completion time
	arrived uint32 // number of records
	state   int32
}

// A deferredRecord is a record whose completion time is not known yet.
type deferredRecord struct {
	entity   int32
	sequence uint32
}

// NewOrder returns a collector. The split function reports whether an entity may use several
// partitions; only those entities are checked for reordering. If split is nil, all are checked.
func NewOrder(entities, slots int, split func(entity int) bool) *Order {
	o := &Order{watched: newDenseIndex(entities, split), sets: newSlotSets(slots)}
	o.entities = make([]entityOrder, o.watched.n)
	o.stats = newReorderTable(o.watched.n)
	if !o.watched.all {
		o.seen = make([]uint64, (entities+63)/64)
	}
	return o
}

// Arrive implements engine.Observer.
func (o *Order) Arrive(b *routers.Batch, slots []int32, _, done []int64) {
	entities := b.Entities()
	if o.watched.n == 0 {
		o.markSeen(entities)
		return
	}
	times, done, slots := b.Time[:len(entities)], done[:len(entities)], slots[:len(entities)]
	for i, e := range entities {
		if i%prefetchSize == 0 && o.watched.all {
			o.prefetch(entities[i:min(i+prefetchSize, len(entities))])
		}
		if e < 0 {
			continue
		}
		o.records++
		if !o.watched.all {
			index := o.watched.index(e)
			if index < 0 {
				o.seen[e>>6] |= 1 << (uint(e) & 63)
				continue
			}
			e = int32(index)
		}
		v := &o.entities[e]
		if slot := slots[i] + 1; !v.has(slot) {
			o.sets.add(&v.slotUsage, slot)
		}
		// In the common case, the entity's previous record is already done, so nothing can be overtaken or need be
		// stored.
		if now, end := times[i], done[i]; now >= v.last && v.state == 0 && end != unknown {
			v.arrived++
			v.last = end
		} else {
			o.arrive(e, v, now, end)
		}
	}
}

// prefetchSize affects only speed. The state of 128 entities takes at most 16 kB of cache lines, so it is still cached
// when Arrive reads it.
const prefetchSize = 128

// prefetch loads the state of the given entities into the CPU cache. The CPU can overlap cache
// misses in this simple loop, but not in the loop of Arrive, whose branches are unpredictable.
func (o *Order) prefetch(entities []int32) {
	sum := int64(0)
	for _, e := range entities {
		if e >= 0 {
			v := &o.entities[e]
			sum += int64(v.first) + int64(v.state) // The first and last fields can be in different cache lines.
		}
	}
	o.prefetchSink = sum // Keep the compiler from removing the loads.
}

func (o *Order) markSeen(entities []int32) {
	for _, e := range entities {
		if e >= 0 {
			o.records++
			o.seen[e>>6] |= 1 << (uint(e) & 63)
		}
	}
}

// arrive is the slow path, used when the record is deferred or its entity may have pending
// records.
func (o *Order) arrive(e int32, v *entityOrder, now, done int64) {
	if v.state < 0 {
		t := &o.trackers[-1-v.state]
		o.drain(t, now)
		if t.size > 0 || done == unknown {
			o.track(v, t, done)
			return
		}
		o.releaseTracker(v)
	}
	if v.state > 0 {
		v.state = o.pending.dropUntil(v.state, now)
	}
	switch {
	case done == unknown || done < v.last:
		// The record overtakes an earlier one, or may do so. Only now does the entity need a tracker.
		t := o.newTracker(e, v, now)
		o.track(v, t, done)
	case now < v.last:
		// The order holds so far, but the previous record is pending, and a later one could still overtake it.
		o.makeRoom(now)
		v.state = o.pending.push(v.state, v.last, v.arrived)
		fallthrough
	default:
		v.arrived++
		v.last = done
	}
}

// Resolve implements engine.Observer.
func (o *Order) Resolve(b *routers.Batch, _ []int32, _, done []int64) {
	// The simulator reports deferred records in arrival order, so they match o.deferred by position.
	from, kept := 0, 0
	for i, e := range b.Entities() {
		if e < 0 || o.watched.index(e) < 0 {
			continue
		}
		a := o.deferred[from]
		from++
		if done[i] == unknown {
			o.deferred[kept] = a
			kept++
			continue
		}
		v := &o.entities[a.entity]
		o.resolve(v, &o.trackers[-1-v.state], a.sequence, done[i])
	}
	o.deferred = o.deferred[:kept]
	if kept == 0 {
		o.deferred = nil
	}
}

// Finish implements engine.Observer.
func (o *Order) Finish() { o.sweep(unknown) }

// sweep releases all records that have completed by now.
func (o *Order) sweep(now int64) {
	for i := range o.entities {
		v := &o.entities[i]
		switch {
		case v.state > 0:
			v.state = o.pending.dropUntil(v.state, now)
		case v.state < 0:
			t := &o.trackers[-1-v.state]
			o.drain(t, now)
			if t.size == 0 {
				o.releaseTracker(v)
			}
		}
	}
}

// makeRoom tries to reclaim completed records before the pool grows.
//
// An entity releases its records at its next arrival. A key that never comes again would keep them for ever.
func (o *Order) makeRoom(now int64) {
	if o.pending.full() && o.pending.worthSweeping(len(o.entities)) {
		o.sweep(now)
		o.pending.swept()
	}
}

// Records returns how many records have an entity.
func (o *Order) Records() int64 { return o.records }

// Reordered returns the number of records overtaken by a later record of the same entity.
func (o *Order) Reordered() int64 { return o.reordered }

// ReorderedShare returns the fraction of records that were reordered, or 0 without records.
func (o *Order) ReorderedShare() float64 { return share(o.reordered, o.records) }

// EntitiesReordered returns the number of entities with reordered records.
func (o *Order) EntitiesReordered() int {
	n := 0
	for range o.stats.all() {
		n++
	}
	return n
}

// ResequencerMax returns the peak number of records that a resequencer would buffer for one
// entity.
func (o *Order) ResequencerMax() int64 {
	largest := uint32(0)
	for d := range o.stats.all() {
		largest = max(largest, d.buffer)
	}
	return int64(largest)
}

// Held returns the number of records that a resequencer would delay.
func (o *Order) Held() int64 { return o.held }

// DelayMean returns the mean resequencing delay over all records in ns, or 0 without records.
func (o *Order) DelayMean() float64 {
	if o.records == 0 {
		return 0
	}
	return o.delay.float() / float64(o.records)
}

// DelayMax returns the longest resequencing delay in ns.
func (o *Order) DelayMax() int64 { return o.delayMax }

// An EntityOrder holds the ordering metrics of one entity.
type EntityOrder struct {
	Entity         int
	Records        int64
	Reordered      int64
	ResequencerMax int64
}

// Worst returns up to n entities that have reordered records, sorted by descending count.
func (o *Order) Worst(n int) []EntityOrder {
	var worst []EntityOrder
	before := func(a, b EntityOrder) int {
		return cmp.Or(cmp.Compare(b.Reordered, a.Reordered), cmp.Compare(a.Entity, b.Entity))
	}
	o.watched.each(func(entity, index int) {
		if o.stats[index/reorderPageSize] == nil {
			return
		}
		v := o.stats.at(int32(index))
		if v.reordered == 0 || n < 1 || len(worst) == n && int64(v.reordered) <= worst[n-1].Reordered {
			return
		}
		w := EntityOrder{entity, int64(o.entities[index].arrived), int64(v.reordered), int64(v.buffer)}
		at, _ := slices.BinarySearchFunc(worst, w, before)
		worst = slices.Insert(worst, at, w)
		worst = worst[:min(len(worst), n)]
	})
	return worst
}

func share(part, whole int64) float64 {
	if whole == 0 {
		return 0
	}
	return float64(part) / float64(whole)
}

// A denseIndex assigns consecutive indexes to a subset of the entities, using a bitset with prefix
// counts.
type denseIndex struct {
	all   bool
	words []indexWord
	n     int // size of the subset
}

type indexWord struct {
	set    uint64
	before int32 // number of bits set in earlier words
}

// newDenseIndex indexes the wanted entities in [0, n). It includes all of them if wanted is nil or
// selects nearly all.
func newDenseIndex(n int, wanted func(int) bool) denseIndex {
	if wanted == nil {
		return denseIndex{all: true, n: n}
	}
	w := denseIndex{words: make([]indexWord, (n+63)/64)}
	for i := range n {
		word := &w.words[i/64]
		if i%64 == 0 {
			word.before = int32(w.n)
		}
		if wanted(i) {
			word.set |= 1 << (i % 64)
			w.n++
		}
	}
	if w.n >= n-n/8 { // Omitting so few entities would save too little memory to justify slower lookups.
		return denseIndex{all: true, n: n}
	}
	return w
}

// index returns the index of entity i, or -1 if it is not in the subset.
func (w *denseIndex) index(i int32) int {
	if w.all {
		return int(i)
	}
	word := &w.words[i>>6]
	if word.set>>(uint(i)&63)&1 == 0 {
		return -1
	}
	// The index is the number of members before i: those of earlier words, and the lower bits of this word.
	return int(word.before) + bits.OnesCount64(word.set&(1<<(uint(i)&63)-1))
}

func (w *denseIndex) each(f func(entity, index int)) {
	if w.all {
		for i := range w.n {
			f(i, i)
		}
		return
	}
	index := 0
	for i, word := range w.words {
		for set := word.set; set != 0; set &= set - 1 {
			f(i*64+bits.TrailingZeros64(set), index)
			index++
		}
	}
}
