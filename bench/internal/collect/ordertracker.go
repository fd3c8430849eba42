package collect

import (
	"iter"
	"slices"
)

// A reorderTracker holds the pending records of an entity once they complete out of order. Records
// are kept in lists sorted by completion time. As in patience sorting, a record joins the first
// list that stays sorted, so there are no more lists than slots. Merging the lists gives the
// completion order.
type reorderTracker struct {
	entity      int32
	size        int // pending records, including deferred ones
	lists       []sortedList
	next        int    // index of the list whose head completes first
	completed   uint32 // number of completed records
	maxSequence uint32 // largest completed sequence number

	deferred int     // number of records with an unknown completion time
	first    uint32  // sequence number of the first deferred record
	from     int64   // latest completion time of the records that precede the first deferred one
	waiting  []int64 // completion times of the first deferred record and all later records
}

type sortedList struct {
	done        int64 // copied from the head of the list, to save a lookup
	lastDone    int64
	first, last int32
	sequence    uint32 // copied from the head of the list, to save a lookup
}

// newTracker moves the pending records of an entity into a reorderTracker.
func (o *Order) newTracker(e int32, v *entityOrder, now int64) *reorderTracker {
	// Before the slice grows, try to reclaim the trackers of entities that have gone quiet. A sweep visits every
	// entity, so it pays only with enough trackers. The threshold trades memory for speed, and does not affect results.
	if len(o.freeTrackers) == 0 && len(o.trackers) == cap(o.trackers) && len(o.trackers) > len(o.entities)/64+64 {
		state := v.state
		v.state = 0 // Exclude this entity from the sweep.
		o.sweep(now)
		v.state = state
		if len(o.freeTrackers) < len(o.trackers)/4 { // Otherwise the next sweep would follow after a few records.
			o.trackers = slices.Grow(o.trackers, len(o.trackers)/2)
		}
	}
	var index int32
	if n := len(o.freeTrackers); n > 0 {
		index = o.freeTrackers[n-1]
		o.freeTrackers = o.freeTrackers[:n-1]
	} else {
		index = int32(len(o.trackers))
		o.trackers = append(o.trackers, reorderTracker{})
	}
	t := &o.trackers[index]
	t.entity = e
	pending := 0
	if v.last > now && v.arrived > 0 {
		// The pending records have been in order so far. Cutting their ring open gives the first sorted list.
		ring := o.pending.push(v.state, v.last, v.arrived)
		first := o.pending.records[ring].next
		o.pending.records[ring].next = 0
		r := &o.pending.records[first]
		t.lists = append(t.lists, sortedList{r.done, v.last, first, ring, r.sequence})
		pending = int(v.arrived-r.sequence) + 1
	}
	t.size = pending
	t.completed = v.arrived - uint32(pending)
	t.maxSequence = t.completed
	v.state = -1 - index
	return t
}

func (o *Order) releaseTracker(v *entityOrder) {
	index := -1 - v.state
	t := &o.trackers[index]
	const maxCap = 64 // largest slice capacity worth reusing
	*t = reorderTracker{lists: reuse(t.lists, maxCap)}
	o.freeTrackers = append(o.freeTrackers, index)
	v.state = 0
}

func reuse[T any](s []T, maxCap int) []T {
	if cap(s) > maxCap {
		return nil
	}
	return s[:0]
}

// track adds the entity's next record to t.
//
// A resequencer releases a record when all earlier ones are done, so the delay is the latest earlier completion minus
// the record's own. Behind a deferred record, that is not known yet, and resolve counts it.
func (o *Order) track(v *entityOrder, t *reorderTracker, done int64) {
	v.arrived++
	t.size++
	if done == unknown {
		if t.deferred == 0 {
			t.first, t.from = v.arrived, v.last
		}
		t.deferred++
		t.waiting = append(t.waiting, unknown)
		o.deferred = append(o.deferred, deferredRecord{t.entity, v.arrived})
		return
	}
	if t.deferred > 0 {
		t.waiting = append(t.waiting, done)
	} else if done < v.last {
		o.countHeld(v.last - done)
	}
	v.last = max(v.last, done)
	o.insert(t, v.arrived, done)
}

// countHeld counts a record that a resequencer would delay.
func (o *Order) countHeld(delay int64) {
	o.held++
	o.delay.add(uint64(delay))
	o.delayMax = max(o.delayMax, delay)
}

// insert appends a record to the first list that stays sorted, or starts a new list. Equal times are ordered by
// sequence, so that records which complete together count as in order.
func (o *Order) insert(t *reorderTracker, sequence uint32, done int64) {
	at := o.pending.alloc(done, sequence)
	for i := range t.lists {
		l := &t.lists[i]
		if l.lastDone < done || l.lastDone == done && o.pending.records[l.last].sequence < sequence {
			o.pending.records[l.last].next = at
			l.last, l.lastDone = at, done
			return
		}
	}
	t.lists = append(t.lists, sortedList{done, done, at, at, sequence})
	if l := &t.lists[t.next]; done < l.done || done == l.done && sequence < l.sequence {
		t.next = len(t.lists) - 1
	}
}

// resolve sets the completion time of a deferred record. A record's resequencing delay is counted
// once its own time and all earlier ones are known.
func (o *Order) resolve(v *entityOrder, t *reorderTracker, sequence uint32, done int64) {
	t.waiting[sequence-t.first] = done
	v.last = max(v.last, done)
	o.insert(t, sequence, done)
	t.deferred--
	for ; len(t.waiting) > 0 && t.waiting[0] != unknown; t.waiting = t.waiting[1:] {
		if t.from = max(t.from, t.waiting[0]); t.waiting[0] < t.from {
			o.countHeld(t.from - t.waiting[0])
		}
		t.first++
	}
}

// drain processes the records completed by now, in completion order.
func (o *Order) drain(t *reorderTracker, now int64) {
	for len(t.lists) > 0 {
		l := &t.lists[t.next]
		if l.done > now {
			return
		}
		o.complete(t, l.sequence)
		first := l.first
		next := o.pending.records[first].next
		o.pending.release(first)
		t.size--
		if next == 0 {
			t.lists = slices.Delete(t.lists, t.next, t.next+1)
		} else {
			r := &o.pending.records[next]
			l.first = next
			l.done = r.done
			l.sequence = r.sequence
		}
		t.findNext()
	}
}

// findNext finds the list whose head completes first. There are usually few lists, so a scan needs no heap.
func (t *reorderTracker) findNext() {
	lead, done := 0, int64(unknown)
	for i := range t.lists {
		l := &t.lists[i]
		if l.done > done {
			continue
		}
		if l.done < done || l.sequence < t.lists[lead].sequence {
			lead, done = i, l.done
		}
	}
	t.next = lead
}

// complete counts the next completed record. It is reordered if a later one has completed before it.
func (o *Order) complete(t *reorderTracker, sequence uint32) {
	t.completed++
	if sequence > t.maxSequence {
		t.maxSequence = sequence
		return
	}
	v := o.stats.at(t.entity)
	v.reordered++
	o.reordered++
	if t.completed > sequence { // A resequencer's peak equals the largest displacement of a late record.
		v.buffer = max(v.buffer, t.completed-sequence)
	}
}

// A pendingRecord is a linked-list node for a record that has not completed.
type pendingRecord struct {
	done     int64
	sequence uint32 // 1-based arrival position within the entity
	next     int32  // 0 ends the list
}

// A pool allocates pendingRecords by index. Index 0 means nil.
//
// Indexes take half the space of pointers, and the garbage collector need not scan them.
type pool struct {
	records    []pendingRecord
	free       int32 // head of the free list
	inUse      int
	afterSweep int // value of inUse after the last sweep
}

func (p *pool) alloc(done int64, sequence uint32) int32 {
	p.inUse++
	at := p.free
	if at == 0 {
		if len(p.records) == 0 {
			p.records = append(p.records, pendingRecord{})
		}
		at = int32(len(p.records))
		if at < 0 {
			panic("metrics: more than 2147483647 pending records of split keys")
		}
		p.records = append(p.records, pendingRecord{done: done, sequence: sequence})
		return at
	}
	r := &p.records[at]
	p.free = r.next
	*r = pendingRecord{done: done, sequence: sequence}
	return at
}

func (p *pool) release(at int32) {
	p.inUse--
	p.records[at].next = p.free
	p.free = at
}

// full reports whether the next allocation would grow the pool.
func (p *pool) full() bool { return p.free == 0 && len(p.records) == cap(p.records) }

// worthSweeping reports whether enough records were added since the last sweep to amortise a scan
// of all entities.
//
// The numbers trade memory for speed, and do not affect results.
func (p *pool) worthSweeping(entities int) bool {
	return p.inUse-p.afterSweep > p.afterSweep/2+entities/8+1024
}

func (p *pool) swept() { p.afterSweep = p.inUse }

// push appends a record to a ring and returns the new ring. A ring is a circular list identified
// by the index of its last record, or 0 if it is empty.
func (p *pool) push(ring int32, done int64, sequence uint32) int32 {
	at := p.alloc(done, sequence)
	if ring == 0 {
		p.records[at].next = at
		return at
	}
	last := &p.records[ring]
	p.records[at].next = last.next
	last.next = at
	return at
}

// dropUntil removes the records completed by now from the front of a non-empty ring and returns
// the new ring.
func (p *pool) dropUntil(ring int32, now int64) int32 {
	for {
		first := p.records[ring].next
		r := &p.records[first]
		if r.done > now {
			return ring
		}
		if first == ring {
			p.release(first)
			return 0
		}
		p.records[ring].next = r.next
		p.release(first)
	}
}

// reorderStats holds the reordering metrics of one entity.
type reorderStats struct {
	reordered uint32 // number of reordered records
	buffer    uint32 // peak number of records waiting for an earlier one
}

// A reorderTable holds reorderStats by entity. Pages are allocated on demand, because most
// entities are never reordered.
type reorderTable []*[reorderPageSize]reorderStats

const reorderPageSize = 64

func newReorderTable(entities int) reorderTable {
	return make(reorderTable, (entities+reorderPageSize-1)/reorderPageSize)
}

func (d reorderTable) at(entity int32) *reorderStats {
	page := &d[entity/reorderPageSize]
	if *page == nil {
		*page = new([reorderPageSize]reorderStats)
	}
	return &(*page)[entity%reorderPageSize]
}

// all yields the metrics of the entities that have reordered records.
func (d reorderTable) all() iter.Seq[*reorderStats] {
	return func(yield func(*reorderStats) bool) {
		for _, page := range d {
			if page == nil {
				continue
			}
			for j := range page {
				if v := &page[j]; v.reordered > 0 && !yield(v) {
					return
				}
			}
		}
	}
}
