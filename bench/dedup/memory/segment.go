package memory

import (
	"math/bits"
	"runtime"
	"sync/atomic"
)

// A segment holds up to 4,096 records that share a fingerprint prefix. It is a bucketed cuckoo
// table (Dietzfelbinger and Weidling, "Balanced allocation and dictionaries with tightly packed
// constant size bins", 2007). Each record goes to the emptier of its two blocks (Azar, Broder,
// Karlin and Upfal, "Balanced allocations", 1999). Expired slots are reused without tombstones.
//
// A segment is never resized in place. Its records are copied to new segments, which takes under a
// millisecond, and it is marked dead.
type segment struct {
	// version is a seqlock: bit 0 is locked, bit 1 is dead, and the rest counts changes.
	version atomic.Uint64
	blocks  []block
	prefix  uint64 // the leading depth bits of fingerprint.hi that all records share; other bits are 0

	// used counts non-empty slots, and writes counts writes since the last load check. Both
	// require the lock.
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

// end returns the prefix of the next segment, or 0 for the last segment.
func (s *segment) end() uint64 {
	return s.prefix + 1<<(63-s.depth)<<1
}

// lock spins until it holds the lock and returns the previous version. It returns false if the
// segment is dead.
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

// unlock releases the lock and invalidates concurrent reads.
func (s *segment) unlock(v uint64) { s.version.Store(v + changed) }

// unlockUnchanged releases the lock without invalidating concurrent reads.
func (s *segment) unlockUnchanged(v uint64) { s.version.Store(v) }

// markDead releases the lock of a replaced segment and makes all later attempts to lock it fail.
func (s *segment) markDead(v uint64) { s.version.Store(v | dead) }

// candidateBlocks returns a fingerprint's two candidate blocks. It uses only stored bits, so records can be
// moved without their keys.
func (s *segment) candidateBlocks(hi uint64, rest uint32) (first, second uint32) {
	n := uint64(len(s.blocks))
	first = uint32(uint64(uint32(hi)) * n >> 32)
	second = uint32(uint64(rest) * n >> 32)
	if first == second {
		second++
		if second == uint32(n) {
			second = 0
		}
	}
	return first, second
}

// prefetch loads both candidate blocks into the CPU cache.
func (s *segment) prefetch(f fingerprint) {
	first, second := s.candidateBlocks(f.hi, uint32(f.lo))
	s.blocks[first].prefetch()
	s.blocks[second].prefetch()
}

// find returns the slot that holds f, even if its record has expired. A caller that does not hold
// the lock must check afterwards that s.version is unchanged.
func (s *segment) find(f fingerprint) (slotRef, bool) {
	first, second := s.candidateBlocks(f.hi, uint32(f.lo))
	a, b := &s.blocks[first], &s.blocks[second]
	a.prefetch()
	b.prefetch()
	if p, ok := a.find(f); ok {
		return p, true
	}
	return b.find(f)
}

func (b *block) find(f fingerprint) (slotRef, bool) {
	for mask := b.matches(f.lo); mask != 0; mask &= mask - 1 {
		p := slotRef{b, uint32(bits.TrailingZeros32(mask))}
		if p.hi() == f.hi && p.rest() == uint32(f.lo) && p.state() != 0 {
			return p, true
		}
	}
	return slotRef{}, false
}

// findSlot returns a free slot for a new fingerprint, and whether it was empty rather than expired.
// The caller must hold the lock.
func (s *segment) findSlot(f fingerprint, at uint64) (p slotRef, empty, ok bool) {
	first, second := s.candidateBlocks(f.hi, uint32(f.lo))
	b, mask := &s.blocks[first], s.blocks[first].free(at)
	if other := s.blocks[second].free(at); bits.OnesCount32(other) > bits.OnesCount32(mask) {
		b, mask = &s.blocks[second], other
	}
	if mask == 0 {
		return s.vacate(first, second, at)
	}
	p = slotRef{b, uint32(bits.TrailingZeros32(mask))}
	return p, p.state() == 0, true
}

// vacate frees a slot when both candidate blocks are full, by moving one of their records to its
// alternate block.
func (s *segment) vacate(first, second uint32, at uint64) (p slotRef, empty, ok bool) {
	const perRound = 4 // candidates per round; one round is nearly always enough
	for i := 0; i < 2*blockSlots; i += perRound {
		var others [perRound]*block
		for j := range others {
			from := s.candidate(first, second, i+j)
			a, b := s.candidateBlocks(from.hi(), from.rest())
			if others[j] = &s.blocks[a]; others[j] == from.b {
				others[j] = &s.blocks[b]
			}
			others[j].prefetch()
		}
		var to slotRef
		highest := 0
		for j, b := range others {
			if mask := b.free(at); bits.OnesCount32(mask) > highest {
				highest = bits.OnesCount32(mask)
				p = s.candidate(first, second, i+j)
				to = slotRef{b, uint32(bits.TrailingZeros32(mask))}
			}
		}
		if highest != 0 {
			empty = to.state() == 0
			p.move(to)
			return p, empty, true
		}
	}
	return slotRef{}, false, false
}

// candidate returns slot i of the blocks first and second, numbered consecutively from 0 to 15.
func (s *segment) candidate(first, second uint32, i int) slotRef {
	if i < blockSlots {
		return slotRef{&s.blocks[first], uint32(i)}
	}
	return slotRef{&s.blocks[second], uint32(i - blockSlots)}
}

func (p slotRef) move(to slotRef) {
	w := p.state()
	to.put(fingerprint{p.hi(), w&tagMask | uint64(p.rest())}, w&^tagMask, p.token())
}

// needsGrowth reports whether over 7/8 of the slots hold unexpired records. Call it after each
// write. It checks only once every s.slots() calls and otherwise returns false.
func (s *segment) needsGrowth(at uint64) bool {
	s.writes++
	if int(s.writes) < s.slots() {
		return false
	}
	s.writes = 0
	return s.live(at)*8 > s.slots()*7
}

// each calls do for every live record.
func (s *segment) each(at uint64, do func(p slotRef, w uint64)) {
	for i := range s.blocks {
		for j := range uint32(blockSlots) {
			p := slotRef{&s.blocks[i], j}
			if w := p.state(); !expired(w, at) {
				do(p, w)
			}
		}
	}
}

// live returns the number of unexpired records.
func (s *segment) live(at uint64) (n int) {
	for i := range s.blocks {
		n += blockSlots - bits.OnesCount32(s.blocks[i].free(at))
	}
	return n
}

// sweep empties expired slots and returns their number. The caller must hold the lock.
func (s *segment) sweep(at uint64) (n int) {
	for i := range s.blocks {
		for j := range uint32(blockSlots) {
			p := slotRef{&s.blocks[i], j}
			if w := p.state(); w != 0 && expired(w, at) {
				p.setState(0)
				n++
			}
		}
	}
	s.used -= int32(n)
	return n
}

// copy fills s, which no other goroutine can see yet, with the unexpired records of from that
// match s.prefix. It reports whether they all fit.
func (s *segment) copy(from *segment, at uint64) bool {
	for i := range from.blocks {
		b := &from.blocks[i]
		for j := range blockSlots {
			w := b.states[j]
			if expired(w, at) || (b.bodies[j].hi^s.prefix)>>(63-s.depth)>>1 != 0 {
				continue
			}
			f := fingerprint{b.bodies[j].hi, w&tagMask | uint64(b.rests[j])}
			p, _, ok := s.findSlot(f, at)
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
