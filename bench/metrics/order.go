package metrics

import (
	"cmp"
	"slices"

	"github.com/keyspread/keyspread/partition"
)

// Order finds out what becomes of the order of records of each entity, which is a
// key unless the stream says otherwise. It is an observer of a simulation. The
// definitions are those of RFC 4737 within an entity, in the order in which its
// records are done; records that are done at the same time count as done in the
// order in which they arrived. Beside it stands what somebody needs who restores
// the order downstream, releasing a record when all before it are done (RFC 5236):
// how many records wait, and for how long.
//
// Only entities whose records may reach several slots need to be watched, and of
// those only records that are not done when the next one arrives: until the first
// of them overtakes another a list is enough, then a [tangle] is kept. An entity
// may have 4,294,967,295 records.
type Order struct {
	watched  watched
	seen     []uint64 // a bit for each entity that is not watched and has records
	sets     slotSets
	entities []entityOrder
	disorder disorders
	pending  pool
	tangles  []tangle
	spare    []int32 // tangles that are not in use
	aside    []asideRecord

	touched    int64 // see touch
	records    int64 // of any entity
	reordered  int64
	extentMax  uint32
	degreeMax  uint32
	lateMax    int64
	freeRunMax uint32
	held       int64
	delay      wide
	delayMax   int64
}

// entityOrder is what is looked at when a record of a watched entity arrives: 24
// bytes.
type entityOrder struct {
	reach
	last    int64  // when the last of its records is done
	arrived uint32 // records
	state   int32  // 0: at most one record is not done; above: that and those of a ring before it are not; below: -1 - index of a tangle
}

// An asideRecord is a record of a watched entity that has no time yet.
type asideRecord struct {
	entity   int32
	sequence uint32
}

// NewOrder returns a collector for so many entities and slots. Of the entities
// only those that may reach several slots need to be watched; nil: all.
func NewOrder(entities, slots int, split func(entity int) bool) *Order {
	o := &Order{watched: newWatched(entities, split), sets: newSlotSets(slots)}
	o.entities = make([]entityOrder, o.watched.n)
	o.disorder = newDisorders(o.watched.n)
	if !o.watched.all {
		o.seen = make([]uint64, (entities+63)/64)
	}
	return o
}

// Arrive implements the observer.
func (o *Order) Arrive(b *partition.Batch, slots []int32, _, done []int64) {
	entities := b.Entities()
	if o.watched.n == 0 {
		o.see(entities)
		return
	}
	times, done, slots := b.Time[:len(entities)], done[:len(entities)], slots[:len(entities)]
	for i, e := range entities {
		if i%ahead == 0 && o.watched.all {
			o.touch(entities[i:min(i+ahead, len(entities))])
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
			o.sets.add(&v.reach, slot)
		}
		if now, end := times[i], done[i]; now >= v.last && v.state == 0 && end != unknown {
			v.arrived++
			v.last = end
		} else {
			o.arrive(e, v, now, end)
		}
	}
}

// ahead is how many entities are looked up at the same time.
const ahead = 128

// touch looks entities up together, before each is needed: one after another would wait
// for memory, since what is done with one cannot be foretold.
func (o *Order) touch(entities []int32) {
	sum := int64(0)
	for _, e := range entities {
		if e >= 0 {
			sum += o.entities[e].last
		}
	}
	o.touched = sum // lest the compiler leave it out
}

// see notes entities none of which is watched.
func (o *Order) see(entities []int32) {
	for _, e := range entities {
		if e >= 0 {
			o.records++
			o.seen[e>>6] |= 1 << (uint(e) & 63)
		}
	}
}

// arrive takes in a record that arrives before all others of its entity are known
// to be done.
func (o *Order) arrive(e int32, v *entityOrder, now, done int64) {
	if v.state < 0 {
		t := &o.tangles[-1-v.state]
		o.untangle(t, now)
		if t.size > 0 || done == unknown {
			o.tangle(v, t, now, done)
			return
		}
		o.dissolve(v)
	}
	if v.state > 0 {
		v.state = o.pending.dropUntil(v.state, now)
	}
	switch {
	case done == unknown || done < v.last:
		t := o.newTangle(e, v, now)
		o.tangle(v, t, now, done)
	case now < v.last:
		o.makeRoom(now)
		v.state = o.pending.push(v.state, v.last, v.arrived)
		fallthrough
	default:
		v.arrived++
		v.last = done
	}
}

// Resolve implements the observer.
func (o *Order) Resolve(b *partition.Batch, _ []int32, _, done []int64) {
	from, kept := 0, 0
	for i, e := range b.Entities() {
		if e < 0 || o.watched.index(e) < 0 {
			continue
		}
		a := o.aside[from]
		from++
		if done[i] == unknown {
			o.aside[kept] = a
			kept++
			continue
		}
		v := &o.entities[a.entity]
		o.settle(v, &o.tangles[-1-v.state], a.sequence, done[i])
	}
	o.aside = o.aside[:kept]
	if kept == 0 {
		o.aside = nil
	}
}

// Finish implements the observer.
func (o *Order) Finish() {
	o.sweep(unknown)
	for i, d := range o.disorder.all() {
		o.freeRunMax = max(o.freeRunMax, o.entities[i].arrived-d.freeFrom)
	}
}

// sweep lets go of all records that are done by a time.
func (o *Order) sweep(now int64) {
	for i := range o.entities {
		v := &o.entities[i]
		switch {
		case v.state > 0:
			v.state = o.pending.dropUntil(v.state, now)
		case v.state < 0:
			t := &o.tangles[-1-v.state]
			o.untangle(t, now)
			if t.size == 0 {
				o.dissolve(v)
			}
		}
	}
}

// makeRoom sweeps before more memory is taken, if there are so many pending
// records that a look at all entities is worth it.
func (o *Order) makeRoom(now int64) {
	if o.pending.full() && o.pending.worthSweeping(len(o.entities)) {
		o.sweep(now)
		o.pending.swept()
	}
}

// The results, once the run is finished.

// Records returns how many records have an entity.
func (o *Order) Records() int64 { return o.records }

// Reordered returns how many of them a later one of their entity overtook.
func (o *Order) Reordered() int64 { return o.reordered }

// ReorderedShare returns their share of the records, 0 if there are none.
func (o *Order) ReorderedShare() float64 { return share(o.reordered, o.records) }

// EntitiesReordered returns how many entities have such records.
func (o *Order) EntitiesReordered() int {
	n := 0
	for range o.disorder.all() {
		n++
	}
	return n
}

// ExtentMax returns the largest extent of a reordered record.
func (o *Order) ExtentMax() int64 { return int64(o.extentMax) }

// DegreeMax returns the largest n for which a record is n-reordered.
func (o *Order) DegreeMax() int64 { return int64(o.degreeMax) }

// LateTimeMax returns the largest late time of a reordered record, in ns.
func (o *Order) LateTimeMax() int64 { return o.lateMax }

// FreeRunMax returns the longest stretch of records of an entity without a
// reordered one, among the entities that have reordered records.
func (o *Order) FreeRunMax() int64 { return int64(o.freeRunMax) }

// ResequencerMax returns the largest number of records of one entity that wait at
// the same time for an earlier one to be done.
func (o *Order) ResequencerMax() int64 {
	most := uint32(0)
	for _, d := range o.disorder.all() {
		most = max(most, d.buffer)
	}
	return int64(most)
}

// Held returns how many records must wait so.
func (o *Order) Held() int64 { return o.held }

// HeldShare returns their share of the records, 0 if there are none.
func (o *Order) HeldShare() float64 { return share(o.held, o.records) }

// DelayMean returns how long a record waits so on average, in ns, over all
// records; 0 if there are none.
func (o *Order) DelayMean() float64 {
	if o.records == 0 {
		return 0
	}
	return o.delay.float() / float64(o.records)
}

// DelayMax returns the longest such wait, in ns.
func (o *Order) DelayMax() int64 { return o.delayMax }

// An EntityOrder is what became of the order of one entity.
type EntityOrder struct {
	Entity         int
	Records        int64
	Reordered      int64
	ExtentMax      int64
	ResequencerMax int64
	Fanout         int // slots that its records reach
}

// Worst returns up to n entities, those with the most reordered records first;
// all of them have some.
func (o *Order) Worst(n int) []EntityOrder {
	var worst []EntityOrder
	before := func(a, b EntityOrder) int {
		return cmp.Or(cmp.Compare(b.Reordered, a.Reordered), cmp.Compare(a.Entity, b.Entity))
	}
	o.watched.each(func(entity, index int) {
		if o.disorder[index/disorderPage] == nil {
			return
		}
		v := o.disorder.of(int32(index))
		if v.reordered == 0 || n < 1 || len(worst) == n && int64(v.reordered) <= worst[n-1].Reordered {
			return
		}
		w := EntityOrder{entity, int64(o.entities[index].arrived), int64(v.reordered), int64(v.extent), int64(v.buffer), o.FanoutOf(entity)}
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
