package collect

import (
	"cmp"
	"math/bits"
	"slices"

	"github.com/keyspread/keyspread/partition/routers"
)

// Order measures how many records are processed out of order. It does so separately for each entity, which is a key, a user or
// a tenant whose records must stay in order.
//
// Suppose that a user sends the records 1, 2 and 3 to different partitions, and that they are completed in the order 3, 1, 2.
// Then 1 and 2 are reordered, because a later record has overtaken them. This is the definition of RFC 4737. Records that are
// completed at the same time count as in order.
//
// Order also measures what it would cost to restore the order downstream. A resequencer with an unlimited buffer would hold
// record 3 until 1 and 2 are complete. Order reports how many records that buffer needs (as in RFC 5236), and how long they
// wait.
//
// It stores only the records that are pending, which means that they have arrived but are not yet complete. An entity may have
// up to 2³²-1 records. Read the results after [Order.Finish].
type Order struct {
	watched      denseIndex       // the entities that are checked for order, with their indexes in entities
	seen         []uint64         // a bitset of the entities that have sent records, but are not checked
	sets         slotSets         // the partitions of the entities that have used more than two
	entities     []entityOrder    // the state of each checked entity
	stats        reorderTable     // the results of each checked entity that has reordered records
	pending      pool             // the memory for the lists of pending records
	trackers     []reorderTracker // one for each entity whose pending records may complete out of order
	freeTrackers []int32          // the indexes of the trackers that can be reused
	deferred     []deferredRecord // in the order of their arrival

	prefetchSink int64   // written by prefetch, and never read
	records      int64   // the number of records that have an entity
	reordered    int64   // the number of records that a later one has overtaken
	held         int64   // the number of records that a resequencer would delay
	delay        uint128 // the sum of those delays in ns, which could overflow 64 bits
	delayMax     int64   // the longest of those delays in ns
}

// entityOrder is the state of one entity. Every record that arrives reads it, so it is kept to 24 bytes, for the CPU's cache.
//
// The field state says where the entity's pending records are stored:
//
//   - 0: nowhere, because there is at most one, and last has its completion time.
//   - Positive: in a circular list in Order.pending, which state identifies. That is enough while they complete in order.
//   - Negative: in Order.trackers[-1-state], because they may complete out of order.
type entityOrder struct {
	slotUsage
	last    int64  // the latest completion time of any of its records so far, in ns
	arrived uint32 // the number of its records so far, and so the sequence number of the latest
	state   int32
}

// A deferredRecord is a record whose completion time the simulator does not know yet, because it depends on a later event such
// as a rebalance. [Order.Resolve] supplies that time.
type deferredRecord struct {
	entity   int32  // an index in Order.entities
	sequence uint32 // the record's position among those of its entity, starting at 1
}

// NewOrder returns an Order for the given numbers of entities and slots. A slot is a partition, numbered consecutively across
// all topics.
//
// split reports whether the records of an entity may go to several partitions. To save time and memory, only those entities
// need to be checked for reordering. If split is nil, all are checked.
func NewOrder(entities, slots int, split func(entity int) bool) *Order {
	o := &Order{watched: newDenseIndex(entities, split), sets: newSlotSets(slots)}
	o.entities = make([]entityOrder, o.watched.n)
	o.stats = newReorderTable(o.watched.n)
	if !o.watched.all {
		o.seen = make([]uint64, (entities+63)/64)
	}
	return o
}

// Arrive implements engine.Observer. It takes a batch of records in the order in which they were sent, with the slot and the
// completion time of each. It ignores records without an entity, such as those with a null key if order is required for each
// key.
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
		// Usually the entity's previous record is already complete when this one is sent. This record then cannot overtake
		// anything, and only its completion time needs to be stored.
		if now, end := times[i], done[i]; now >= v.last && v.state == 0 && end != unknown {
			v.arrived++
			v.last = end
		} else {
			o.arrive(e, v, now, end)
		}
	}
}

// prefetchSize is the number of records whose entities are prefetched together. It affects only the speed. The state of 128
// entities takes at most 16 kB of cache lines, so it is still in the cache when Arrive reads it.
const prefetchSize = 128

// prefetch loads the state of the given entities into the CPU's cache. The CPU can overlap the cache misses in this simple
// loop, but not in the loop of Arrive, whose branches are unpredictable.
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

// markSeen replaces the work of Arrive if no entity is checked for order. It only counts the records, and notes their
// entities.
func (o *Order) markSeen(entities []int32) {
	for _, e := range entities {
		if e >= 0 {
			o.records++
			o.seen[e>>6] |= 1 << (uint(e) & 63)
		}
	}
}

// arrive is the slow path of Arrive, for a record that is deferred or whose entity may have pending records. e is the entity's
// index in o.entities, and v is its state. now is the time at which the record is sent, and done is its completion time.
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
		// The record overtakes an earlier one, or may do so once its completion time is known. Only now does the entity need a
		// tracker, which costs more than a list.
		t := o.newTracker(e, v, now)
		o.track(v, t, done)
	case now < v.last:
		// The records are in order so far. But the previous one is still pending, and a later one could overtake it, so it
		// must be stored.
		o.makeRoom(now)
		v.state = o.pending.push(v.state, v.last, v.arrived)
		fallthrough
	default:
		v.arrived++
		v.last = done
	}
}

// Resolve implements engine.Observer. It takes all deferred records again, and processes those whose completion time has
// become known. The others stay deferred.
func (o *Order) Resolve(b *routers.Batch, _ []int32, _, done []int64) {
	// The simulator reports the deferred records in the order of their arrival, which is also the order of o.deferred. from is
	// the next element to read, and kept counts those that stay.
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

// Finish implements engine.Observer. It completes all records that are still pending, which makes the results final.
func (o *Order) Finish() { o.sweep(unknown) }

// sweep visits every entity, and accounts for and frees its pending records that are complete at the time now.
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

// makeRoom tries to free completed records if the pool of pending records would otherwise have to grow.
//
// An entity normally frees its completed records when its next record arrives. Without a sweep, an entity that never sends
// another record would keep them for ever.
func (o *Order) makeRoom(now int64) {
	if o.pending.full() && o.pending.worthSweeping(len(o.entities)) {
		o.sweep(now)
		o.pending.swept()
	}
}

// Records returns the number of records that have an entity, whether or not that entity is checked for order.
func (o *Order) Records() int64 { return o.records }

// Reordered returns the number of records that were completed after a later record of the same entity.
func (o *Order) Reordered() int64 { return o.reordered }

// ReorderedShare returns [Order.Reordered] divided by [Order.Records], or 0 if there are no records.
func (o *Order) ReorderedShare() float64 { return share(o.reordered, o.records) }

// EntitiesReordered returns the number of entities that have at least one reordered record.
func (o *Order) EntitiesReordered() int {
	n := 0
	for range o.stats.all() {
		n++
	}
	return n
}

// ResequencerMax returns the most records that a resequencer would have to buffer at once for any one entity.
func (o *Order) ResequencerMax() int64 {
	largest := uint32(0)
	for d := range o.stats.all() {
		largest = max(largest, d.buffer)
	}
	return int64(largest)
}

// Held returns the number of records that a resequencer would delay, because they were completed before an earlier record of
// their entity.
func (o *Order) Held() int64 { return o.held }

// DelayMean returns the mean time in nanoseconds that a record would wait in a resequencer. The mean includes the records that
// would not wait at all. It is 0 if there are no records.
func (o *Order) DelayMean() float64 {
	if o.records == 0 {
		return 0
	}
	return o.delay.float() / float64(o.records)
}

// DelayMax returns the longest time in nanoseconds that any record would wait in a resequencer.
func (o *Order) DelayMax() int64 { return o.delayMax }

// An EntityOrder holds the results of an [Order] for one entity.
type EntityOrder struct {
	Entity         int   // its index, as in the batches
	Records        int64 // the number of its records
	Reordered      int64 // how many of those a later record has overtaken
	ResequencerMax int64 // the most of its records that a resequencer would buffer at once
}

// Worst returns the n entities with the most reordered records, starting with the worst. It leaves out entities that have
// none. Of two with equally many, the lower index comes first.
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

// share returns part/whole, or 0 if whole is 0.
func share(part, whole int64) float64 {
	if whole == 0 {
		return 0
	}
	return float64(part) / float64(whole)
}

// A denseIndex numbers a subset of the entities consecutively from 0, so that their state fits into a slice without gaps. It
// is a bitset in which each word also stores the number of members before it, so a lookup takes constant time.
type denseIndex struct {
	all   bool // the subset has every entity, so each is its own index, and words is nil
	words []indexWord
	n     int // the size of the subset
}

// An indexWord covers 64 consecutive entities of a denseIndex.
type indexWord struct {
	set    uint64 // bit i is set if the i-th of them is in the subset
	before int32  // the number of bits that are set in all earlier words
}

// newDenseIndex returns an index for those of the entities 0 to n-1 for which wanted returns true. It includes all n if wanted
// is nil, or if it selects at least seven eighths of them.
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

// each calls f for every entity of the subset and its index, in ascending order.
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
