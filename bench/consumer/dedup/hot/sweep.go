package hot

import "github.com/keyspread/keyspread/bench/consumer/dedup"

// Sweep drops expired records and returns how many there were. Segments that are less
// than half full are made smaller, and neighbours that fit into one are joined. It
// locks one segment, or two neighbours, at a time; claims go on elsewhere.
//
// Nothing needs it but memory: expired records make room for new ones anyway.
func (t *Table) Sweep(now dedup.Time) int {
	in, err := t.instant(now)
	if err != nil {
		return 0
	}
	dropped := 0
	for hi := uint64(0); ; {
		s, v := t.lock(hi)
		n := s.sweep(in.at)
		dropped += n
		t.full.give(n)
		hi = s.end()
		if !t.join(s, v) && !t.shrink(s, v, in.at) {
			s.unlock(v)
		}
		if hi == 0 {
			return dropped
		}
	}
}

// join replaces a locked segment and the neighbour that it was split from by one, and
// kills both, if they then are less than two thirds full. Only the left one of two
// looks for the right one, so that no two wait for each other.
func (t *Table) join(s *segment, v uint64) bool {
	if s.depth <= t.minDepth || s.used > maxSlots*2/3 {
		return false
	}
	if isRight := s.prefix>>(64-s.depth)&1 != 0; isRight {
		return false
	}
	right, rv := t.lock(s.end())
	if n := int(s.used + right.used); right.depth == s.depth && n <= maxSlots*2/3 {
		for blocks := size(n, 0); blocks != 0; blocks = size(n, blocks) {
			// At time 0 nothing is over: what has expired in the right one is
			// swept, and counted, as it comes to that.
			both := newSegment(blocks, s.prefix, s.depth-1)
			if both.copy(s, 1) && both.copy(right, 1) {
				gone := n - int(both.used)
				if !t.replace(s, both) {
					break // the table was flushed
				}
				t.full.give(gone)
				s.kill(v)
				right.kill(rv)
				return true
			}
		}
	}
	right.unlockUnchanged(rv)
	return false
}

// shrink replaces a locked segment that is less than half full by a smaller one, and
// kills it.
func (t *Table) shrink(s *segment, v, at uint64) bool {
	if len(s.blocks) == 1 || int(s.used) > s.slots()/2 {
		return false
	}
	next := s.fit(int(s.used), 0, s.prefix, s.depth, at)
	if next == nil || len(next.blocks) >= len(s.blocks) {
		return false
	}
	t.retire(s, v, next)
	return true
}

// Flush drops everything, as a restart does, but goes on with its tokens.
func (t *Table) Flush() {
	t.mu.Lock()
	old := t.directory.Swap(newDirectory(t.minDepth))
	t.mu.Unlock()
	// Claims that met a record before it was dropped are over before the last of
	// the old segments is dead.
	for hi := uint64(0); ; {
		s := old.segment(hi)
		hi = s.end()
		if v, ok := s.lock(); ok {
			t.full.give(int(s.used))
			s.kill(v)
		}
		if hi == 0 {
			return
		}
	}
}

// Len returns the number of records that are held, expired ones included that have
// neither been replaced nor swept.
func (t *Table) Len() int {
	n := 0
	for hi := uint64(0); ; {
		s, v := t.lock(hi)
		n += int(s.used)
		hi = s.end()
		s.unlockUnchanged(v)
		if hi == 0 {
			return n
		}
	}
}

// Bytes returns the memory of the table: slots, segments and directory, without what
// the runtime rounds up, about 1 %, and what it has not yet collected.
func (t *Table) Bytes() int64 {
	d := t.directory.Load()
	n := int64(len(d.segments)) * 8
	for hi := uint64(0); ; {
		s := d.segment(hi)
		n += int64(len(s.blocks))*blockBytes + segmentBytes
		if hi = s.end(); hi == 0 {
			return n
		}
	}
}

// segmentBytes is the size of a segment without its blocks, as allocated.
const segmentBytes = 64
