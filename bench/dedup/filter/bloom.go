package filter

import (
	"fmt"
	"sync/atomic"

	"math"

	"github.com/keyspread/keyspread/bench/dedup"
)

// BloomOptions configures a [Bloom].
type BloomOptions struct {
	// Keys is the expected number of distinct keys. Adding more raises the false-positive rate.
	Keys int
	// Rate is the target false-positive rate, from 0.000001 to 0.5.
	Rate float64
	// Seed seeds the hash. The zero value selects a random seed.
	Seed [16]byte
}

// The supported false-positive rates. Below minRate a split-block filter wastes space.
const (
	minRate = 1e-6
	maxRate = 0.5
)

const (
	laneBits   = 32
	laneCount  = 8
	blockBytes = laneBits * laneCount / 8
	maxBlocks  = 1 << 32
)

// salts are the multipliers that select a key's bit in each lane. They come from the Parquet
// specification (https://github.com/apache/parquet-format/blob/master/BloomFilter.md).
var salts = [laneCount]uint32{
	0x47b6137b, 0x44974d91, 0x8824ad5b, 0xa2b7289d, 0x705495c7, 0x2df1424b, 0x9efc4947, 0x5c6bfb31,
}

// A Bloom is a split-block Bloom filter (Putze, Sanders and Singler, "Cache-, Hash- and
// Space-Efficient Bloom Filters", WEA 2007). A key maps to one 256-bit block and sets one bit in
// each of its eight 32-bit lanes. The layout follows Parquet, but the hash differs and updates are
// atomic.
type Bloom struct {
	seed   seed
	blocks [][laneCount / 2]atomic.Uint64
}

var _ Set = (*Bloom)(nil)

// NewBloom returns an empty filter.
func NewBloom(o BloomOptions) (*Bloom, error) {
	if o.Keys < 1 {
		return nil, fmt.Errorf("bloom filter for %d keys: need at least 1", o.Keys)
	}
	if !(o.Rate >= minRate && o.Rate <= maxRate) {
		return nil, fmt.Errorf("bloom filter with a false-positive rate of %g: must be between %g and %g",
			o.Rate, float64(minRate), maxRate)
	}
	blocks := BloomBlocks(o.Keys, o.Rate)
	if int64(blocks) > maxBlocks {
		return nil, fmt.Errorf("bloom filter for %d keys at %g needs %d bytes, but the limit is %d: split the keys",
			o.Keys, o.Rate, int64(blocks)*blockBytes, int64(maxBlocks)*blockBytes)
	}
	seed := newSeed(o.Seed)
	return &Bloom{seed: seed, blocks: make([][laneCount / 2]atomic.Uint64, blocks)}, nil
}

// place selects the block from the upper half of h (Lemire's multiply-shift). The lower half
// selects the bits.
func place(h uint64, blocks int) (block uint64, lanes uint32) {
	return (h >> 32) * uint64(blocks) >> 32, uint32(h)
}

// mask returns a key's bits in the 64-bit word w of its block: one bit in each of the word's two
// 32-bit lanes.
func mask(lanes uint32, w int) uint64 {
	return 1<<(lanes*salts[2*w]>>27) | 1<<(32+lanes*salts[2*w+1]>>27)
}

// Add implements [Set]; its error is always nil.
func (b *Bloom) Add(key dedup.Key) error {
	h, _ := b.seed.hash(key)
	b.add(h)
	return nil
}

func (b *Bloom) add(h uint64) {
	at, lanes := place(h, len(b.blocks))
	block := &b.blocks[at]
	for w := range block {
		// Skip the write if the bits are already set, because it would invalidate the cache line
		// on other cores.
		if m := mask(lanes, w); block[w].Load()&m != m {
			block[w].Or(m)
		}
	}
}

// MayContain implements [Set].
func (b *Bloom) MayContain(key dedup.Key) bool {
	h, _ := b.seed.hash(key)
	return b.mayContain(h)
}

func (b *Bloom) mayContain(h uint64) bool {
	at, lanes := place(h, len(b.blocks))
	block := &b.blocks[at]
	for w := range block {
		if m := mask(lanes, w); block[w].Load()&m != m {
			return false
		}
	}
	return true
}

// BloomRate returns the expected false-positive rate of a split-block filter.
//
// Blocks fill unevenly, so the classic formula is too low: it gives 1% instead of 1.5% at 9.6
// bits/key. A block with i keys matches with probability (1 − (31/32)^i)^8, where i is binomial
// (Putze, Sanders and Singler 2007, section 3). Expanding the power gives a closed form:
//
//	rate = Σ_{j=0…8} C(8,j) (−1)^j (1 − (1 − (31/32)^j)/blocks)^keys
func BloomRate(keys, blocks int) float64 {
	sum, choose := 0.0, 1.0
	for j := range laneCount + 1 {
		missed := 1 - math.Pow(1-1.0/laneBits, float64(j))
		term := choose * math.Exp(float64(keys)*math.Log1p(-missed/float64(blocks)))
		if j%2 == 1 {
			term = -term
		}
		sum += term
		choose = choose * float64(laneCount-j) / float64(j+1)
	}
	return min(max(sum, 0), 1)
}

// BloomBlocks returns the smallest block count that achieves the false-positive rate.
func BloomBlocks(keys int, rate float64) int {
	low, high := 0, 1 // once doubling stops, low blocks are too few and high blocks are enough
	for BloomRate(keys, high) > rate {
		low, high = high, 2*high
	}
	for high-low > 1 {
		if middle := low + (high-low)/2; BloomRate(keys, middle) > rate {
			low = middle
		} else {
			high = middle
		}
	}
	return high
}

// BloomBits returns the bits per key needed for the false-positive rate.
func BloomBits(keys int, rate float64) float64 {
	return float64(BloomBlocks(keys, rate)) * blockBytes * 8 / float64(keys)
}
