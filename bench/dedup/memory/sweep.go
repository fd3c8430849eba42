package memory

import (
	"context"
	"math"
	"sync"
	"sync/atomic"

	"github.com/keyspread/keyspread/bench/dedup"
)

// Sweep deletes expired records, shrinks and merges sparse segments, and returns the number of
// deleted records. It locks at most two segments at a time. It is needed only to release memory,
// because expired slots are reused anyway.
func (t *Table) Sweep(_ context.Context, now dedup.Time) (deleted int, err error) {
	in, err := t.instant(now)
	if err != nil {
		return 0, err
	}
	for hi := uint64(0); ; {
		s, v := t.lock(hi)
		n := s.sweep(in.at)
		deleted += n
		t.capacity.release(n)
		hi = s.end()
		if !t.join(s, v) && !t.shrink(s, v, in.at) {
			s.unlock(v)
		}
		if hi == 0 {
			return deleted, nil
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
		for blocks := blocksFor(n, 0); blocks != 0; blocks = blocksFor(n, blocks) {
			// Passing 1, the encoding of time 0, also copies the sibling's expired records, so
			// Sweep can count them.
			both := newSegment(blocks, s.prefix, s.depth-1)
			if both.copy(s, 1) && both.copy(right, 1) {
				gone := n - int(both.used)
				if !t.replace(s, both) {
					break // the table was flushed
				}
				t.capacity.release(gone)
				s.markDead(v)
				right.markDead(rv)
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
	next := s.resized(int(s.used), 0, s.prefix, s.depth, at)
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
			s.markDead(v)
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

// A capacity enforces Options.MaxEntries. Without a limit it does nothing, which avoids a
// contended counter.
type capacity struct {
	limit int64
	held  atomic.Int64

	// minExpiry is a lower bound on all expiry times, so a full table is not rescanned for every
	// rejected claim. scanMinExpiry tracks the earliest expiry written during a scan.
	minExpiry, scanMinExpiry atomic.Uint64
	search                   sync.Mutex
	from                     uint64 // prefix of the segment at which reclaim resumes
}

func (c *capacity) init(limit int) {
	c.limit = int64(limit)
}

// reserve reserves room for one record, or returns false if the table is full.
func (c *capacity) reserve() bool {
	if c.limit == 0 {
		return true
	}
	if c.held.Add(1) <= c.limit {
		return true
	}
	c.held.Add(-1)
	return false
}

func (c *capacity) release(n int) {
	if c.limit != 0 {
		c.held.Add(int64(-n))
	}
}

// noteExpiry keeps minExpiry a lower bound. Call it after writing an expiry time to a slot.
func (c *capacity) noteExpiry(end uint64) {
	if c.limit != 0 {
		lower(&c.scanMinExpiry, end)
		lower(&c.minExpiry, end)
	}
}

func lower(a *atomic.Uint64, to uint64) {
	for {
		old := a.Load()
		if old <= to || a.CompareAndSwap(old, to) {
			return
		}
	}
}

// reclaim sweeps segments until it frees a slot. It returns false if no record has expired.
func (t *Table) reclaim(at uint64) bool {
	c := &t.capacity
	if at <= c.minExpiry.Load() {
		return false
	}
	c.search.Lock()
	defer c.search.Unlock()
	if at <= c.minExpiry.Load() {
		return false
	}
	c.scanMinExpiry.Store(math.MaxUint64)
	earliest := uint64(math.MaxUint64)
	start, wrapped := c.from, false
	for {
		s, v := t.lock(c.from)
		n := s.sweep(at)
		s.each(at, func(_ slotRef, w uint64) { earliest = min(earliest, w&endMask) })
		end := s.end()
		s.unlock(v)
		if n > 0 {
			c.release(n)
			return true
		}
		c.from = end
		if wrapped && (end >= start || end == 0) || end == 0 && start == 0 {
			break
		}
		wrapped = wrapped || end == 0
	}
	for {
		fresh := c.scanMinExpiry.Load()
		c.minExpiry.Store(min(earliest, fresh))
		if c.scanMinExpiry.Load() == fresh {
			return false
		}
	}
}
