package metrics

import (
	"slices"
	"sort"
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

	// jumps lists the completed records that skipped at least one sequence number. The first jump
	// above a sequence number is the record that first overtook it.
	jumps []jump

	deferred int     // number of records with an unknown completion time
	first    uint32  // sequence number of the first deferred record
	from     int64   // latest completion time among the records before first
	waiting  []int64 // completion times from first onwards
}

type sortedList struct {
	done        int64 // copied from the first record
	lastDone    int64
	first, last int32
	sequence    uint32 // copied from the first record
}

type jump struct {
	done     int64
	sequence uint32
	position uint32
}

// newTracker moves the pending records of an entity into a reorderTracker.
func (o *Order) newTracker(e int32, v *entityOrder, now int64) *reorderTracker {
	if len(o.freeTrackers) == 0 && len(o.trackers) == cap(o.trackers) && len(o.trackers) > len(o.entities)/64+64 {
		state := v.state
		v.state = 0 // Exclude this entity from the sweep.
		o.sweep(now)
		v.state = state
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

// releaseTracker returns an empty tracker to the free list.
func (o *Order) releaseTracker(v *entityOrder) {
	index := -1 - v.state
	t := &o.trackers[index]
	const maxCap = 64 // largest slice capacity worth reusing
	*t = reorderTracker{lists: reuse(t.lists, maxCap), jumps: reuse(t.jumps, maxCap)}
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
		o.hold(v.last - done)
	}
	v.last = max(v.last, done)
	o.insert(t, v.arrived, done)
}

// hold counts a record that a resequencer would delay.
func (o *Order) hold(delay int64) {
	o.held++
	o.delay.add(uint64(delay))
	o.delayMax = max(o.delayMax, delay)
}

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

// resolve sets the completion time of a deferred record. Resequencing delays are counted once all
// times are known.
func (o *Order) resolve(v *entityOrder, t *reorderTracker, sequence uint32, done int64) {
	t.waiting[sequence-t.first] = done
	v.last = max(v.last, done)
	o.insert(t, sequence, done)
	if t.deferred--; t.deferred > 0 {
		return
	}
	released := t.from
	for _, d := range t.waiting {
		if released = max(released, d); d < released {
			o.hold(released - d)
		}
	}
	t.waiting = nil
}

// drain processes the records completed by now, in completion order.
func (o *Order) drain(t *reorderTracker, now int64) {
	for len(t.lists) > 0 {
		l := &t.lists[t.next]
		if l.done > now {
			return
		}
		o.complete(t, l.sequence, l.done)
		first := l.first
		next := o.pending.records[first].next
		o.pending.release(first)
		t.size--
		if next == 0 {
			t.lists = slices.Delete(t.lists, t.next, t.next+1)
		} else {
			r := &o.pending.records[next]
			l.first, l.done, l.sequence = next, r.done, r.sequence
		}
		t.findNext()
		if len(t.jumps) > 2*t.size+64 { // Pruning leaves at most one jump per pending record.
			t.prune(o)
		}
	}
}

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

// complete updates the RFC 4737 metrics for the next completed record.
func (o *Order) complete(t *reorderTracker, sequence uint32, done int64) {
	t.completed++
	position := t.completed
	if sequence > t.maxSequence {
		if sequence > t.maxSequence+1 {
			t.jumps = append(t.jumps, jump{done, sequence, position})
		}
		t.maxSequence = sequence
		return
	}
	v := o.stats.at(t.entity)
	v.reordered++
	o.reordered++
	o.freeRunMax = max(o.freeRunMax, position-1-v.lastReordered)
	v.lastReordered = position
	p := t.overtaker(sequence)
	v.extent = max(v.extent, position-p.position)
	o.extentMax = max(o.extentMax, position-p.position)
	o.lateMax = max(o.lateMax, done-p.done)
	if position > sequence {
		v.buffer = max(v.buffer, position-sequence)
	}
	if t.completed == t.maxSequence { // All gaps are filled.
		t.jumps = t.jumps[:0]
	}
}

// overtaker returns the first completed record with a larger sequence number.
func (t *reorderTracker) overtaker(sequence uint32) *jump {
	if t.jumps[0].sequence > sequence {
		return &t.jumps[0]
	}
	return &t.jumps[sort.Search(len(t.jumps), func(i int) bool { return t.jumps[i].sequence > sequence })]
}

// prune drops the jumps whose skipped records have all completed.
func (t *reorderTracker) prune(o *Order) {
	missing := make([]uint32, 0, t.size)
	for _, l := range t.lists {
		for at := l.first; at != 0; at = o.pending.records[at].next {
			missing = append(missing, o.pending.records[at].sequence)
		}
	}
	for i, d := range t.waiting {
		if d == unknown {
			missing = append(missing, t.first+uint32(i))
		}
	}
	slices.Sort(missing)
	between := func(low, high uint32) bool { // Is any sequence number in [low, high) pending?
		i, _ := slices.BinarySearch(missing, low)
		return i < len(missing) && missing[i] < high
	}
	jumps, before := t.jumps[:0], uint32(0)
	for _, p := range t.jumps {
		if between(before, p.sequence) {
			jumps = append(jumps, p)
			before = p.sequence
		}
	}
	t.jumps = jumps
}
