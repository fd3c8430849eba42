package hot

import (
	"math"
	"sync"
	"sync/atomic"
)

// A capacity enforces Options.MaxEntries. Without a limit it does nothing, which avoids a
// contended counter.
type capacity struct {
	limit int64
	held  atomic.Int64

	// quiet is a lower bound on all expiry times, so a full table is not rescanned for every
	// rejected claim. fresh tracks the earliest expiry written during a scan.
	quiet, fresh atomic.Uint64
	search       sync.Mutex
	from         uint64 // where the next search begins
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

// noteExpiry must be called after writing an expiry time.
func (c *capacity) noteExpiry(end uint64) {
	if c.limit != 0 {
		lower(&c.fresh, end)
		lower(&c.quiet, end)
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
	if at <= c.quiet.Load() {
		return false
	}
	c.search.Lock()
	defer c.search.Unlock()
	if at <= c.quiet.Load() {
		return false
	}
	c.fresh.Store(math.MaxUint64)
	earliest := uint64(math.MaxUint64)
	start, wrapped := c.from, false
	for {
		s, v := t.lock(c.from)
		n := s.sweep(at)
		s.each(at, func(_ place, w uint64) { earliest = min(earliest, w&endMask) })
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
		fresh := c.fresh.Load()
		c.quiet.Store(min(earliest, fresh))
		if c.fresh.Load() == fresh {
			return false
		}
	}
}
