package hot

import (
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

// A directory finds the segment of a fingerprint by its first bits (extendible
// hashing: R. Fagin, J. Nievergelt, N. Pippenger, H. R. Strong, ACM TODS 4(3), 1979).
// A segment that is full is split without touching the others, so the table grows a
// segment at a time however large it is; only the doubling of the directory itself, 8
// bytes for some 2,000 records, takes longer, and holds up only those that split then.
type directory struct {
	depth    uint8
	segments []atomic.Pointer[segment]
}

// maxDepth limits the directory to 2 GB, which serves some 10^11 records. Only keys that
// were made with the secret at hand could get there sooner.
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

// set makes all entries of a segment point to it.
func (d *directory) set(s *segment) {
	from := s.prefix >> 1 >> (63 - d.depth)
	for i := range uint64(1) << (d.depth - s.depth) {
		d.segments[from+i].Store(s)
	}
}

// double returns a directory of twice the size.
func (d *directory) double() *directory {
	twice := &directory{depth: d.depth + 1, segments: make([]atomic.Pointer[segment], 2*len(d.segments))}
	for i := range twice.segments {
		twice.segments[i].Store(d.segments[i/2].Load())
	}
	return twice
}

// lock returns the locked segment of a prefix or fingerprint, and its version.
func (t *Table) lock(hi uint64) (*segment, uint64) {
	for {
		s := t.directory.Load().segment(hi)
		if v, ok := s.lock(); ok {
			return s, v
		}
	}
}

// replace puts segments in the place of a locked one, or of two neighbours of equal
// depth, of which old is the first. It is false if the table was flushed meanwhile.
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

// sizes are the numbers of blocks that segments have: steps of a seventh to a
// fourteenth from 256 blocks on, each filling one of the sizes in which the Go runtime
// allocates to 95 % or more, the larger ones to 99 %.
var sizes = [...]int{1, 2, 3, 4, 5, 6, 8, 10, 12, 15, 18, 24, 30, 36, 42, 48, 54, 64, 72, 84, 96, 108, 128, 146, 182, 219, 256, 292, 329, 365, 402, 438, 475, 512}

const maxBlocks = 512

const maxSlots = maxBlocks * blockSlots

// size returns the smallest number of blocks that holds n records and at least
// more blocks than a given number, 0 if a segment must be split.
//
// Six sevenths full is a little less than what is crowded.
func size(n, above int) int {
	for _, blocks := range sizes {
		if blocks > above && n*7 <= blocks*blockSlots*6 {
			return blocks
		}
	}
	return 0
}

// errCrowded is what should not happen: more than 16 fingerprints for the same two
// blocks in a segment that is not half full.
var errCrowded = errors.New("too many keys with similar fingerprints: is the table's secret known to those who make keys?")

// grow replaces a locked segment that is crowded, or in which a record found no room,
// by one or two with more room, and kills it.
func (t *Table) grow(s *segment, v, at uint64) error {
	live := s.live(at)
	above := len(s.blocks)
	if int(s.used)-live > s.slots()/8 {
		above-- // so many have expired that the same size will do
	}
	if next := s.fit(live+1, above, s.prefix, s.depth, at); next != nil {
		t.retire(s, v, next)
		return nil
	}
	if s.depth < maxDepth && live >= maxSlots/2 {
		low := s.fit(live/2+1, 0, s.prefix, s.depth+1, at)
		high := s.fit(live/2+1, 0, s.prefix|1<<(63-s.depth), s.depth+1, at)
		if low != nil && high != nil {
			t.retire(s, v, low, high)
			return nil
		}
	}
	return fmt.Errorf("%w: %w", dedup.ErrFull, errCrowded)
}

// fit copies the records under a prefix into a new segment for about n records and
// of more blocks than a given number; nil if none is large enough.
func (s *segment) fit(n, above int, prefix uint64, depth uint8, at uint64) *segment {
	for blocks := size(n, above); blocks != 0; blocks = size(n, blocks) {
		next := newSegment(blocks, prefix, depth)
		if next.copy(s, at) {
			return next
		}
	}
	return nil
}

// retire replaces a locked segment and kills it.
func (t *Table) retire(s *segment, v uint64, by ...*segment) {
	gone := s.used
	for _, next := range by {
		gone -= next.used // before others know it
	}
	if t.replace(s, by...) {
		t.full.give(int(gone))
	}
	s.kill(v)
}
