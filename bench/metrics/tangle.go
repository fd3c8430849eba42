package metrics

import (
	"slices"
	"sort"
)

// A reorderTracker holds the pending records of an entity once they complete out of order. Records
// are kept in lists sorted by completion time. As in patience sorting, a record joins the first
// list that stays sorted, so there are no more lists than slots. Merging the lists gives the
// completion order.
type tangle struct {
	entity int32
	size   int // pending records, including deferred ones
	lanes  []lane
	lead   int    // index of the list whose head completes first
	done   uint32 // number of completed records
	most   uint32 // largest completed sequence number

	// jumps lists the completed records that skipped at least one sequence number. The first jump
	// above a sequence number is the record that first overtook it.
	peaks []peak

	aside   int     // number of records with an unknown completion time
	first   uint32  // sequence number of the first deferred record
	from    int64   // latest completion time among the records before first
	waiting []int64 // completion times from first onwards
}

type lane struct {
	done        int64 // copied from the first record
	lastDone    int64
	first, last int32
	sequence    uint32 // copied from the first record
}

type peak struct {
	done     int64
	sequence uint32
	position uint32
}

// newTracker moves the pending records of an entity into a reorderTracker.
func (o *Order) newTangle(e int32, v *entityOrder, now int64) *tangle {
	if len(o.spare) == 0 && len(o.tangles) == cap(o.tangles) && len(o.tangles) > len(o.entities)/64+64 {
		state := v.state
		v.state = 0 // Exclude this entity from the sweep.
		o.sweep(now)
		v.state = state
	}
	var index int32
	if n := len(o.spare); n > 0 {
		index = o.spare[n-1]
		o.spare = o.spare[:n-1]
	} else {
		index = int32(len(o.tangles))
		o.tangles = append(o.tangles, tangle{})
	}
	t := &o.tangles[index]
	t.entity = e
	pending := 0
	if v.last > now && v.arrived > 0 {
		ring := o.pending.push(v.state, v.last, v.arrived)
		first := o.pending.records[ring].next
		o.pending.records[ring].next = 0
		r := &o.pending.records[first]
		t.lanes = append(t.lanes, lane{r.done, v.last, first, ring, r.sequence})
		pending = int(v.arrived-r.sequence) + 1
	}
	t.size = pending
	t.done = v.arrived - uint32(pending)
	t.most = t.done
	v.state = -1 - index
	return t
}

// releaseTracker returns an empty tracker to the free list.
func (o *Order) dissolve(v *entityOrder) {
	index := -1 - v.state
	t := &o.tangles[index]
	const room = 64 // largest slice capacity worth reusing
	*t = tangle{lanes: kept(t.lanes, room), peaks: kept(t.peaks, room)}
	o.spare = append(o.spare, index)
	v.state = 0
}

func kept[T any](s []T, room int) []T {
	if cap(s) > room {
		return nil
	}
	return s[:0]
}

// track adds the entity's next record to t.
func (o *Order) tangle(v *entityOrder, t *tangle, done int64) {
	v.arrived++
	t.size++
	if done == unknown {
		if t.aside == 0 {
			t.first, t.from = v.arrived, v.last
		}
		t.aside++
		t.waiting = append(t.waiting, unknown)
		o.aside = append(o.aside, asideRecord{t.entity, v.arrived})
		return
	}
	if t.aside > 0 {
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

func (o *Order) insert(t *tangle, sequence uint32, done int64) {
	at := o.pending.take(done, sequence)
	for i := range t.lanes {
		l := &t.lanes[i]
		if l.lastDone < done || l.lastDone == done && o.pending.records[l.last].sequence < sequence {
			o.pending.records[l.last].next = at
			l.last, l.lastDone = at, done
			return
		}
	}
	t.lanes = append(t.lanes, lane{done, done, at, at, sequence})
	if l := &t.lanes[t.lead]; done < l.done || done == l.done && sequence < l.sequence {
		t.lead = len(t.lanes) - 1
	}
}

// resolve sets the completion time of a deferred record. Resequencing delays are counted once all
// times are known.
func (o *Order) settle(v *entityOrder, t *tangle, sequence uint32, done int64) {
	t.waiting[sequence-t.first] = done
	v.last = max(v.last, done)
	o.insert(t, sequence, done)
	if t.aside--; t.aside > 0 {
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
func (o *Order) untangle(t *tangle, now int64) {
	for len(t.lanes) > 0 {
		l := &t.lanes[t.lead]
		if l.done > now {
			return
		}
		o.complete(t, l.sequence, l.done)
		first := l.first
		next := o.pending.records[first].next
		o.pending.drop(first)
		t.size--
		if next == 0 {
			t.lanes = slices.Delete(t.lanes, t.lead, t.lead+1)
		} else {
			r := &o.pending.records[next]
			l.first, l.done, l.sequence = next, r.done, r.sequence
		}
		t.findLead()
		if len(t.peaks) > 2*t.size+64 { // Pruning leaves at most one jump per pending record.
			t.thin(o)
		}
	}
}

func (t *tangle) findLead() {
	lead, done := 0, int64(unknown)
	for i := range t.lanes {
		l := &t.lanes[i]
		if l.done > done {
			continue
		}
		if l.done < done || l.sequence < t.lanes[lead].sequence {
			lead, done = i, l.done
		}
	}
	t.lead = lead
}

// complete updates the RFC 4737 metrics for the next completed record.
func (o *Order) complete(t *tangle, sequence uint32, done int64) {
	t.done++
	position := t.done
	if sequence > t.most {
		if sequence > t.most+1 {
			t.peaks = append(t.peaks, peak{done, sequence, position})
		}
		t.most = sequence
		return
	}
	v := o.disorder.of(t.entity)
	v.reordered++
	o.reordered++
	o.freeRunMax = max(o.freeRunMax, position-1-v.freeFrom)
	v.freeFrom = position
	p := t.overtaker(sequence)
	v.extent = max(v.extent, position-p.position)
	o.extentMax = max(o.extentMax, position-p.position)
	o.lateMax = max(o.lateMax, done-p.done)
	if position > sequence {
		v.buffer = max(v.buffer, position-sequence)
	}
	if t.done == t.most { // All gaps are filled.
		t.peaks = t.peaks[:0]
	}
}

// overtaker returns the first completed record with a larger sequence number.
func (t *tangle) overtaker(sequence uint32) *peak {
	if t.peaks[0].sequence > sequence {
		return &t.peaks[0]
	}
	return &t.peaks[sort.Search(len(t.peaks), func(i int) bool { return t.peaks[i].sequence > sequence })]
}

// prune drops the jumps whose skipped records have all completed.
func (t *tangle) thin(o *Order) {
	missing := make([]uint32, 0, t.size)
	for _, l := range t.lanes {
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
	peaks, before := t.peaks[:0], uint32(0)
	for _, p := range t.peaks {
		if between(before, p.sequence) {
			peaks = append(peaks, p)
			before = p.sequence
		}
	}
	t.peaks = peaks
}
