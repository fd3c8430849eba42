package filter

import (
	"errors"
	"fmt"
	"math"
	"math/bits"
	"math/rand/v2"
	"sync"
	"sync/atomic"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

// CuckooOptions size a [Cuckoo].
type CuckooOptions struct {
	// Keys is how many it holds at a load of [CuckooLoad]. A little more may go
	// in before it is full.
	Keys int
	// FingerprintBits is 12 (at most 0.195 % false positives; 12.6 bits a key) or
	// 16 (0.0122 %; 16.8 bits); 0 is 12.
	FingerprintBits int
	// Seed of the hash, for tests; 0 draws one at random.
	Seed [16]byte
}

const (
	// CuckooLoad is the share of slots that can be filled, nearly always, with
	// buckets of four (Fan et al. 2014, table 2).
	CuckooLoad = 0.95

	bucketSlots = 4
	kicksMax    = 500 // as the paper's
	retriesMax  = 16  // of a lookup beside writers
)

// ErrFull: a key found no place in a cuckoo filter, which is as it was before.
var ErrFull = errors.New("the cuckoo filter is full: rebuild a larger one, and take every key for known until then")

// A Cuckoo is a cuckoo filter (Fan, Andersen, Kaminsky and Mitzenmacher, "Cuckoo
// Filter: Practically Better Than Bloom", CoNEXT 2014) with buckets of four. It can
// delete, so that it follows a store that sweeps.
//
// It is a multiset of fingerprints: a key that was added twice must be deleted twice,
// and may be added eight times at most. Deleting a key that was not added removes the
// fingerprint of another one, if they are equal, and that other key then is a false
// negative. Delete only what the store has just removed; [Warm.Forget] stops
// trusting the filter where it sees that this was not so.
//
// Two things differ from the paper. The other bucket of a fingerprint is H − i modulo
// the number of buckets, not i XOR H: that, too, is its own inverse, and the number
// need not be a power of two. And a key that finds no place moves nothing, so that
// the filter has no victim to remember.
//
// Readers take no lock. They repeat a lookup that found nothing while somebody wrote.
type Cuckoo struct {
	seed    seed
	buckets uint64
	width   uint   // bits of a bucket
	ones    uint64 // 1 in every slot
	highs   uint64 // the highest bit of every slot
	slot    uint64 // mask of a slot

	writing sync.Mutex
	version atomic.Uint64 // odd while bits change
	words   []atomic.Uint64
	keys    atomic.Int64
	random  *rand.PCG // which slot is kicked
}

var _ Set = (*Cuckoo)(nil)

// NewCuckoo returns an empty filter.
func NewCuckoo(o CuckooOptions) (*Cuckoo, error) {
	if o.FingerprintBits == 0 {
		o.FingerprintBits = 12
	}
	switch {
	case o.Keys < 1 || o.Keys > math.MaxInt/64:
		return nil, fmt.Errorf("cuckoo filter for %d keys: give the number it is to hold, at least 1", o.Keys)
	case o.FingerprintBits != 12 && o.FingerprintBits != 16:
		return nil, fmt.Errorf("cuckoo filter with fingerprints of %d bits: give 12 or 16", o.FingerprintBits)
	}
	seed, err := newSeed(o.Seed)
	if err != nil {
		return nil, err
	}
	f := uint(o.FingerprintBits)
	c := &Cuckoo{
		seed:    seed,
		buckets: uint64(CuckooBuckets(o.Keys)),
		width:   f * bucketSlots,
		slot:    1<<f - 1,
		random:  rand.NewPCG(seed[0], seed[1]),
	}
	for i := range uint(bucketSlots) {
		c.ones |= 1 << (i * f)
	}
	c.highs = c.ones << (f - 1)
	c.words = make([]atomic.Uint64, (c.buckets*uint64(c.width)+63)/64)
	return c, nil
}

// CuckooBuckets returns the number of buckets for so many keys.
func CuckooBuckets(keys int) int {
	// A few buckets more let small filters reach the load, too, where the paper's
	// is a limit for large ones; they are nothing to a large one.
	return int(math.Ceil(float64(keys)/(bucketSlots*CuckooLoad))) + 4
}

// CuckooRate returns the bound of the rate of false positives with fingerprints of so
// many bits at a load: a lookup compares with 4 slots in each of 2 buckets.
func CuckooRate(fingerprintBits int, load float64) float64 {
	return 2 * bucketSlots * load / math.Pow(2, float64(fingerprintBits))
}

// locate returns the fingerprint of a key, which is not 0, and its first bucket.
func (c *Cuckoo) locate(key dedup.Key) (fingerprint, bucket uint64) {
	h1, h2 := c.seed.hash(key)
	bucket, _ = bits.Mul64(h1, c.buckets)
	fingerprint, _ = bits.Mul64(h2, c.slot)
	return fingerprint + 1, bucket
}

// other returns the other bucket of a fingerprint.
func (c *Cuckoo) other(fingerprint, bucket uint64) uint64 {
	h := fingerprint ^ c.seed[0] // mixed as murmur3 ends
	h = (h ^ h>>33) * 0xff51afd7ed558ccd
	h = (h ^ h>>33) * 0xc4ceb9fe1a85ec53
	h, _ = bits.Mul64(h^h>>33, c.buckets)
	if h >= bucket {
		return h - bucket
	}
	return h + c.buckets - bucket
}

// load returns a bucket, slot 0 lowest.
func (c *Cuckoo) load(bucket uint64) uint64 {
	at := bucket * uint64(c.width)
	word, shift := at/64, uint(at%64)
	b := c.words[word].Load() >> shift
	if shift+c.width > 64 {
		b |= c.words[word+1].Load() << (64 - shift)
	}
	return b & (1<<c.width - 1)
}

// store replaces a bucket; the caller holds the lock.
func (c *Cuckoo) store(bucket, b uint64) {
	at := bucket * uint64(c.width)
	word, shift := at/64, uint(at%64)
	all := uint64(1)<<c.width - 1
	w := &c.words[word]
	w.Store(w.Load()&^(all<<shift) | b<<shift)
	if shift+c.width > 64 {
		w := &c.words[word+1]
		w.Store(w.Load()&^(all>>(64-shift)) | b>>(64-shift))
	}
}

// zeros returns the highest bit of each slot that is 0; bits above the lowest of them
// may be wrong.
func (c *Cuckoo) zeros(b uint64) uint64 { return (b - c.ones) &^ b & c.highs }

// find returns the lowest slot of a bucket that holds a fingerprint, or 0 to find an
// empty one.
func (c *Cuckoo) find(b, fingerprint uint64) (slot uint, ok bool) {
	at := c.zeros(b ^ fingerprint*c.ones)
	return uint(bits.TrailingZeros64(at)) / (c.width / bucketSlots), at != 0
}

// set replaces a slot of a bucket and returns what was there.
func (c *Cuckoo) set(bucket uint64, slot uint, fingerprint uint64) (was uint64) {
	b := c.load(bucket)
	shift := slot * (c.width / bucketSlots)
	was = b >> shift & c.slot
	c.store(bucket, b&^(c.slot<<shift)|fingerprint<<shift)
	return was
}

// settle puts a fingerprint into an empty slot of a bucket, if there is one.
func (c *Cuckoo) settle(bucket, fingerprint uint64) bool {
	slot, ok := c.find(c.load(bucket), 0)
	if ok {
		c.set(bucket, slot, fingerprint)
	}
	return ok
}

// MayContain implements [Set].
func (c *Cuckoo) MayContain(key dedup.Key) bool {
	fingerprint, first := c.locate(key)
	second := c.other(fingerprint, first)
	for range retriesMax {
		version := c.version.Load()
		if c.has(first, second, fingerprint) {
			return true
		}
		if version%2 == 0 && c.version.Load() == version {
			return false
		}
	}
	c.writing.Lock()
	defer c.writing.Unlock()
	return c.has(first, second, fingerprint)
}

func (c *Cuckoo) has(first, second, fingerprint uint64) bool {
	_, ok := c.find(c.load(first), fingerprint)
	if !ok {
		_, ok = c.find(c.load(second), fingerprint)
	}
	return ok
}

// Add implements [Set]. [ErrFull] if the key found no place.
func (c *Cuckoo) Add(key dedup.Key) error {
	fingerprint, first := c.locate(key)
	second := c.other(fingerprint, first)
	c.writing.Lock()
	defer c.writing.Unlock()
	c.version.Add(1)
	defer c.version.Add(1)
	if !c.settle(first, fingerprint) && !c.settle(second, fingerprint) {
		bucket := first
		if c.random.Uint64()%2 == 1 {
			bucket = second
		}
		if !c.kick(bucket, fingerprint) {
			return ErrFull
		}
	}
	c.keys.Add(1)
	return nil
}

// kick puts a fingerprint into a full bucket in the place of another, which goes to
// its other bucket, and so on. If that does not end, everything is put back.
func (c *Cuckoo) kick(bucket, fingerprint uint64) bool {
	var path [kicksMax]struct {
		bucket uint64
		slot   uint
	}
	for i := range path {
		step := &path[i]
		step.bucket, step.slot = bucket, uint(c.random.Uint64()%bucketSlots)
		fingerprint = c.set(step.bucket, step.slot, fingerprint)
		bucket = c.other(fingerprint, bucket)
		if c.settle(bucket, fingerprint) {
			return true
		}
	}
	for i := len(path) - 1; i >= 0; i-- {
		fingerprint = c.set(path[i].bucket, path[i].slot, fingerprint)
	}
	return false
}

// Delete takes out one fingerprint of a key that was added, and tells whether there
// was one. See [Cuckoo] for what it does to a key that was not added.
func (c *Cuckoo) Delete(key dedup.Key) bool {
	fingerprint, first := c.locate(key)
	c.writing.Lock()
	defer c.writing.Unlock()
	for _, bucket := range [2]uint64{first, c.other(fingerprint, first)} {
		if slot, ok := c.find(c.load(bucket), fingerprint); ok {
			c.version.Add(1)
			c.set(bucket, slot, 0)
			c.version.Add(1)
			c.keys.Add(-1)
			return true
		}
	}
	return false
}

// Len returns the number of keys in it, as often as they were added.
func (c *Cuckoo) Len() int { return int(c.keys.Load()) }

// Load returns the share of slots that are filled.
func (c *Cuckoo) Load() float64 {
	return float64(c.keys.Load()) / float64(c.buckets*bucketSlots)
}

// Bytes returns the memory of the slots.
func (c *Cuckoo) Bytes() int64 { return int64(len(c.words)) * 8 }
