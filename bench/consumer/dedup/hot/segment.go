package hot

import (
	"math/bits"
	"runtime"
	"sync/atomic"
)

// A segment holds the records whose fingerprints begin with its prefix, in up to
// 4,096 slots. Each record is in one of two blocks (cuckoo hashing with buckets:
// M. Dietzfelbinger, C. Weidling, "Balanced allocation and dictionaries with tightly
// packed constant size bins", 2007), in that which had more room (Y. Azar,
// A. Z. Broder, A. R. Karlin, E. Upfal, "Balanced allocations", 1999). A look-up reads
// both at once, which takes hardly longer than one. To fill the first one first would
// not save the second: most blocks are full at some time in a TTL, and have records
// elsewhere from then on. An expired record is room for another at once, without
// tombstones.
//
// A segment never changes its size: what does not fit any more is copied into one or
// two others that take its place in the directory, and the segment is dead. It is
// large enough for the headers of a million records to stay in a processor's cache,
// and small enough to be copied in less than a millisecond.
type segment struct {
	// version is a sequence lock: bit 0 locked, bit 1 dead, the rest counts
	// changes. Readers take no lock: they compare it before and after.
	version atomic.Uint64
	blocks  []block
	prefix  uint64 // upper depth bits of fingerprint.hi, the others 0

	// Under the lock: slots that are not empty, and records written since those
	// that are not over were last counted.
	used, writes int32

	depth uint8
}

const (
	locked  = 1
	dead    = 2
	changed = 4
)

func newSegment(blocks int, prefix uint64, depth uint8) *segment {
	return &segment{blocks: make([]block, blocks), prefix: prefix, depth: depth}
}

func (s *segment) slots() int { return len(s.blocks) * blockSlots }

// end is the prefix after the last one of the segment, 0 after the last of all.
func (s *segment) end() uint64 {
	return s.prefix + 1<<(63-s.depth)<<1
}

// lock waits for the lock and returns the version before, or false if the segment
// is dead. Nobody holds it for longer than it takes to copy a segment.
func (s *segment) lock() (uint64, bool) {
	for spin := 0; ; spin++ {
		v := s.version.Load()
		switch {
		case v&dead != 0:
			return 0, false
		case v&locked == 0 && s.version.CompareAndSwap(v, v|locked):
			return v, true
		case spin >= 16:
			runtime.Gosched()
		}
	}
}

// unlock ends a change.
func (s *segment) unlock(v uint64) { s.version.Store(v + changed) }

// unlockUnchanged lets readers that began before the lock go on.
func (s *segment) unlockUnchanged(v uint64) { s.version.Store(v) }

// kill ends a segment that others have replaced.
func (s *segment) kill(v uint64) { s.version.Store(v | dead) }

// homes returns the two blocks where a fingerprint may be. They are computed from bits
// that a slot keeps, since a record must find its other block, or its place in a larger
// segment, without its key.
func (s *segment) homes(hi uint64, rest uint32) (first, second uint32) {
	n := uint64(len(s.blocks))
	first = uint32(uint64(uint32(hi)) * n >> 32)
	second = uint32(uint64(rest) * n >> 32)
	if first == second {
		if second++; second == uint32(n) {
			second = 0
		}
	}
	return first, second
}

// touch has both blocks of a fingerprint fetched.
func (s *segment) touch(f fingerprint) {
	first, second := s.homes(f.hi, uint32(f.lo))
	s.blocks[first].touch()
	s.blocks[second].touch()
}

// find returns the slot of a fingerprint, expired or not. Without the lock the
// answer counts only if the version stays the same.
func (s *segment) find(f fingerprint) (place, bool) {
	first, second := s.homes(f.hi, uint32(f.lo))
	a, b := &s.blocks[first], &s.blocks[second]
	a.touch()
	b.touch()
	if p, ok := a.find(f); ok {
		return p, true
	}
	return b.find(f)
}

func (b *block) find(f fingerprint) (place, bool) {
	for mask := b.matches(f.lo); mask != 0; mask &= mask - 1 {
		p := place{b, uint32(bits.TrailingZeros32(mask))}
		if p.hi() == f.hi && p.rest() == uint32(f.lo) && p.state() != 0 {
			return p, true
		}
	}
	return place{}, false
}

// room returns a slot for a fingerprint that is not here, and whether that slot was
// empty rather than expired. If both blocks are full, one of their records moves to
// its other block. Under the lock.
func (s *segment) room(f fingerprint, at uint64) (p place, empty, ok bool) {
	first, second := s.homes(f.hi, uint32(f.lo))
	b, mask := &s.blocks[first], s.blocks[first].free(at)
	if other := s.blocks[second].free(at); bits.OnesCount32(other) > bits.OnesCount32(mask) {
		b, mask = &s.blocks[second], other
	}
	if mask == 0 {
		return s.vacate(first, second, at)
	}
	p = place{b, uint32(bits.TrailingZeros32(mask))}
	return p, p.state() == 0, true
}

// vacate makes room in one of two full blocks: of some of their records it moves that
// whose other block has the most room.
func (s *segment) vacate(first, second uint32, at uint64) (p place, empty, ok bool) {
	const some = 4 // one of whose other blocks almost always has room
	for i := 0; i < 2*blockSlots; i += some {
		var others [some]*block
		for j := range others {
			from := s.candidate(first, second, i+j)
			a, b := s.homes(from.hi(), from.rest())
			if others[j] = &s.blocks[a]; others[j] == from.b {
				others[j] = &s.blocks[b]
			}
			others[j].touch()
		}
		var to place
		most := 0
		for j, b := range others {
			if mask := b.free(at); bits.OnesCount32(mask) > most {
				most = bits.OnesCount32(mask)
				p, to = s.candidate(first, second, i+j), place{b, uint32(bits.TrailingZeros32(mask))}
			}
		}
		if most != 0 {
			empty = to.state() == 0
			p.move(to)
			return p, empty, true
		}
	}
	return place{}, false, false
}

// candidate is the i-th slot of two blocks.
func (s *segment) candidate(first, second uint32, i int) place {
	if i < blockSlots {
		return place{&s.blocks[first], uint32(i)}
	}
	return place{&s.blocks[second], uint32(i - blockSlots)}
}

// move copies a record to another slot.
func (p place) move(to place) {
	w := p.state()
	to.put(fingerprint{p.hi(), w&tagMask | uint64(p.rest())}, w&^tagMask, p.token())
}

// crowded counts a record that was written, and tells from time to time whether so
// few slots are free that most new records would have to move others.
func (s *segment) crowded(at uint64) bool {
	if s.writes++; int(s.writes) < s.slots() {
		return false
	}
	s.writes = 0
	return s.live(at)*8 > s.slots()*7
}

// each calls do with every record that is not over.
func (s *segment) each(at uint64, do func(p place, w uint64)) {
	for i := range s.blocks {
		for j := range uint32(blockSlots) {
			p := place{&s.blocks[i], j}
			if w := p.state(); !over(w, at) {
				do(p, w)
			}
		}
	}
}

// live counts the records that are not over.
func (s *segment) live(at uint64) (n int) {
	for i := range s.blocks {
		n += blockSlots - bits.OnesCount32(s.blocks[i].free(at))
	}
	return n
}

// sweep empties the slots of expired records and returns their number. Under the
// lock.
func (s *segment) sweep(at uint64) (n int) {
	for i := range s.blocks {
		for j := range uint32(blockSlots) {
			p := place{&s.blocks[i], j}
			if w := p.state(); w != 0 && over(w, at) {
				p.setState(0)
				n++
			}
		}
	}
	s.used -= int32(n)
	return n
}

// copy puts the records of another segment that are not over and belong here into
// this one, which nobody else knows yet. It tells whether all found room.
func (s *segment) copy(from *segment, at uint64) bool {
	for i := range from.blocks {
		b := &from.blocks[i]
		for j := range blockSlots {
			w := b.states[j]
			if over(w, at) || (b.bodies[j].hi^s.prefix)>>(63-s.depth)>>1 != 0 {
				continue
			}
			f := fingerprint{b.bodies[j].hi, w&tagMask | uint64(b.rests[j])}
			p, _, ok := s.room(f, at)
			if !ok {
				return false
			}
			*p.stateWord() = w
			p.b.bodies[p.i&15] = b.bodies[j]
			p.b.rests[p.i&15] = b.rests[j]
			s.used++
		}
	}
	return true
}
