package memory

import (
	"math/bits"
	"sync/atomic"

	"github.com/keyspread/keyspread/bench/dedup"
)

// A slot's state is one word, so a lookup can reject most slots without reading their bodies:
//
//	63…46  tag: the upper 18 bits of fingerprint.lo
//	45…44  status: 0 if empty, else the dedup.Outcome minus 1
//	43     set if the completion had a result
//	42…0   expiry in resolution units, plus 1; all ones for never
//
// An empty slot is 0, so it always counts as expired.
const (
	tagShift         = 46
	statusShift      = 44
	statusInProgress = uint64(dedup.InProgress-1) << statusShift
	statusDone       = uint64(dedup.Done-1) << statusShift
	statusMask       = uint64(3) << statusShift
	resultBit        = uint64(1) << 43
	endMask          = resultBit - 1
	never            = endMask
	tagMask          = uint64(1<<18-1) << tagShift
)

const (
	blockSlots = 8
	// Each slot has an 8-byte state, a 16-byte body and 4 more bytes of fingerprint.
	blockBytes = blockSlots * (8 + 16 + 4)
)

// A block is a bucket of slots. Writers hold the segment lock but readers do not, so a published
// block must be accessed atomically.
type block struct {
	states [blockSlots]uint64
	bodies [blockSlots]body
	rests  [blockSlots]uint32
}

// A body is the part of a slot that is read after the tag matches.
type body struct {
	hi    uint64 // fingerprint.hi
	token uint64
}

// A slotRef points to one slot of a block.
type slotRef struct {
	b *block
	i uint32
}

func (p slotRef) stateWord() *uint64 { return &p.b.states[p.i&(blockSlots-1)] }
func (p slotRef) state() uint64      { return atomic.LoadUint64(p.stateWord()) }
func (p slotRef) setState(w uint64)  { atomic.StoreUint64(p.stateWord(), w) }
func (p slotRef) hi() uint64         { return atomic.LoadUint64(&p.b.bodies[p.i&(blockSlots-1)].hi) }
func (p slotRef) rest() uint32       { return atomic.LoadUint32(&p.b.rests[p.i&(blockSlots-1)]) }
func (p slotRef) token() uint64      { return atomic.LoadUint64(&p.b.bodies[p.i&(blockSlots-1)].token) }

// put writes a record to the slot. w is the state word without the tag, which put takes from f.
func (p slotRef) put(f fingerprint, w, token uint64) {
	atomic.StoreUint64(&p.b.bodies[p.i&(blockSlots-1)].hi, f.hi)
	atomic.StoreUint64(&p.b.bodies[p.i&(blockSlots-1)].token, token)
	atomic.StoreUint32(&p.b.rests[p.i&(blockSlots-1)], uint32(f.lo))
	p.setState(f.lo&tagMask | w)
}

// prefetch reads each cache line of the block, so that the cache misses overlap.
func (b *block) prefetch() {
	atomic.LoadUint64(&b.states[0])
	atomic.LoadUint64(&b.bodies[0].hi)
	atomic.LoadUint64(&b.bodies[4].hi)
	atomic.LoadUint32(&b.rests[0])
}

// matches returns a bit mask of the slots whose tag matches lo.
func (b *block) matches(lo uint64) uint32 {
	return b.carries(tagMask, ^lo, 1<<tagShift) // only an equal tag becomes all ones
}

// free returns a bit mask of the empty and expired slots.
func (b *block) free(at uint64) uint32 {
	return b.carries(endMask, ^uint64(0), at) // ^end + at overflows if end < at
}

// carries returns a bit mask of the slots for which (state&keep ^ flip) + add overflows. It is
// unrolled and has no branches, because it runs at least twice in every claim.
func (b *block) carries(keep, flip, add uint64) uint32 {
	var mask uint64
	test := func(i int) {
		_, carry := bits.Add64(atomic.LoadUint64(&b.states[i])&keep^flip, add, 0)
		mask, _ = bits.Add64(mask, mask, carry)
	}
	test(7)
	test(6)
	test(5)
	test(4)
	test(3)
	test(2)
	test(1)
	test(0)
	return uint32(mask)
}

// expired reports whether a slot is empty or expired.
func expired(w, at uint64) bool { return w&endMask < at }
