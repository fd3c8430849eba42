package memory

import (
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/keyspread/keyspread/bench/dedup"
)

// A directory maps a fingerprint's leading bits to its segment (extendible hashing: Fagin,
// Nievergelt, Pippenger and Strong, ACM TODS 4(3), 1979). The table grows one segment at a time,
// so it never pauses for a full rehash.
type directory struct {
	depth    uint8
	segments []atomic.Pointer[segment]
}

// maxDepth limits the directory to 2 GB, enough for about 10^11 records.
const maxDepth = 28

func newDirectory(depth uint8) *directory {
	d := &directory{depth: depth, segments: make([]atomic.Pointer[segment], 1<<depth)}
	for i := range d.segments {
		d.segments[i].Store(newSegment(1, uint64(i)<<(63-depth)<<1, depth))
	}
	return d
}

func (d *directory) segment(hi uint64) *segment {
	return d.segments[hi>>1>>(63-d.depth)].Load()
}

// set points all directory entries under s's prefix to s.
func (d *directory) set(s *segment) {
	from := s.prefix >> 1 >> (63 - d.depth)
	for i := range uint64(1) << (d.depth - s.depth) {
		d.segments[from+i].Store(s)
	}
}

func (d *directory) double() *directory {
	twice := &directory{depth: d.depth + 1, segments: make([]atomic.Pointer[segment], 2*len(d.segments))}
	for i := range twice.segments {
		twice.segments[i].Store(d.segments[i/2].Load())
	}
	return twice
}

// lock locks the segment that the leading bits of hi select, and returns it with its version.
func (t *Table) lock(hi uint64) (*segment, uint64) {
	for {
		s := t.directory.Load().segment(hi)
		if v, ok := s.lock(); ok {
			return s, v
		}
	}
}

// replace installs new segments in place of old, which must be locked. For a merge, old is the
// left sibling. It returns false if the table has been flushed.
func (t *Table) replace(old *segment, by ...*segment) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	d := t.directory.Load()
	if d.segment(old.prefix) != old {
		return false
	}
	if by[0].depth > d.depth {
		d = d.double()
		defer t.directory.Store(d)
	}
	for _, s := range by {
		d.set(s)
	}
	return true
}

// sizes lists the allowed block counts of a segment. Each fills a size class of the Go allocator
// to at least 95%.
var sizes = [...]int{1, 2, 3, 4, 5, 6, 8, 10, 12, 15, 18, 24, 30, 36, 42, 48, 54, 64, 72, 84, 96, 108, 128, 146, 182,
	219, 256, 292, 329, 365, 402, 438, 475, 512}

const maxBlocks = 512

const maxSlots = maxBlocks * blockSlots

// blocksFor returns the smallest block count in sizes that exceeds current and has room for n
// records, or 0 if none does. The records may fill 6/7 of the slots, just below the 7/8 that
// triggers growth.
func blocksFor(n, current int) int {
	for _, blocks := range sizes {
		if blocks > current && n*7 <= blocks*blockSlots*6 {
			return blocks
		}
	}
	return 0
}

// errCrowded means that over 16 fingerprints share two blocks, which is implausible without
// knowing the secret.
var errCrowded = errors.New("too many keys with similar fingerprints: the table's secret may have leaked")

// grow replaces a locked segment with a resized copy or with two halves. On success it marks s as
// dead.
func (t *Table) grow(s *segment, v, at uint64) error {
	live := s.live(at)
	current := len(s.blocks)
	if int(s.used)-live > s.slots()/8 {
		current-- // dropping expired records may free enough room
	}
	if next := s.resized(live+1, current, s.prefix, s.depth, at); next != nil {
		t.retire(s, v, next)
		return nil
	}
	if s.depth < maxDepth && live >= maxSlots/2 {
		low := s.resized(live/2+1, 0, s.prefix, s.depth+1, at)
		high := s.resized(live/2+1, 0, s.prefix|1<<(63-s.depth), s.depth+1, at)
		if low != nil && high != nil {
			t.retire(s, v, low, high)
			return nil
		}
	}
	return fmt.Errorf("%w: %w", dedup.ErrFull, errCrowded)
}

// resized copies the unexpired records that match prefix into a new segment of at least
// blocksFor(n, above) blocks. It returns nil if they do not fit in the largest size.
func (s *segment) resized(n, current int, prefix uint64, depth uint8, at uint64) *segment {
	for blocks := blocksFor(n, current); blocks != 0; blocks = blocksFor(n, blocks) {
		next := newSegment(blocks, prefix, depth)
		if next.copy(s, at) {
			return next
		}
	}
	return nil
}

// retire replaces a locked segment and marks it dead.
func (t *Table) retire(s *segment, v uint64, by ...*segment) {
	gone := s.used
	for _, next := range by {
		gone -= next.used // read now, before other goroutines can modify next
	}
	if t.replace(s, by...) {
		t.capacity.release(int(gone))
	}
	s.markDead(v)
}
