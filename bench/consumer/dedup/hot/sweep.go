package hot

import "github.com/keyspread/keyspread/bench/consumer/dedup"

// Sweep deletes expired records, shrinks and merges sparse segments, and returns the number of
// deleted records. It locks at most two segments at a time. It is needed only to release memory,
// because expired slots are reused anyway.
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
		t.capacity.release(n)
		hi = s.end()
		if !t.join(s, v) && !t.shrink(s, v, in.at) {
			s.unlock(v)
		}
		if hi == 0 {
			return dropped
		}
	}
}

// join merges a locked segment with its right sibling if they fill at most two thirds of a
// full-size segment. Locking from left to right prevents deadlock.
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
			// Copy as of time 0, which keeps the sibling's expired records for Sweep to count.
			both := newSegment(blocks, s.prefix, s.depth-1)
			if both.copy(s, 1) && both.copy(right, 1) {
				gone := n - int(both.used)
				if !t.replace(s, both) {
					break // the table was flushed
				}
				t.capacity.release(gone)
				s.kill(v)
				right.kill(rv)
				return true
			}
		}
	}
	right.unlockUnchanged(rv)
	return false
}

// shrink replaces a locked segment with a smaller one if it is at most half full.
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

// Flush deletes all records. Tokens keep increasing.
func (t *Table) Flush() {
	t.mu.Lock()
	old := t.directory.Swap(newDirectory(t.minDepth))
	t.mu.Unlock()
	// Locking each old segment waits for the operations still using it.
	for hi := uint64(0); ; {
		s := old.segment(hi)
		hi = s.end()
		if v, ok := s.lock(); ok {
			t.capacity.release(int(s.used))
			s.kill(v)
		}
		if hi == 0 {
			return
		}
	}
}

// Len returns the number of records, including expired records that have not been replaced or
// swept.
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

// Bytes returns the table's memory use, excluding allocator overhead of about 1%.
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
