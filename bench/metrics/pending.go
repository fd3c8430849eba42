package metrics

// A pendingRecord is a linked-list node for a record that has not completed.
type pendingRecord struct {
	done     int64
	sequence uint32 // 1-based arrival position within the entity
	next     int32  // 0 ends the list
}

// A pool allocates pendingRecords by index. Index 0 means nil.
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
