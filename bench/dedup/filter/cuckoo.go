package filter

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"math/bits"
	"math/rand/v2"
	"sync"
	"sync/atomic"

	"github.com/keyspread/keyspread/bench/dedup"
)

// CuckooOptions configures a [Cuckoo].
type CuckooOptions struct {
	// Keys is the capacity at a load factor of [CuckooLoad].
	Keys int
	// FingerprintBits is 12 (the default; 0.195% false positives, 12.6 bits/key) or 16 (0.0122%,
	// 16.8 bits/key).
	FingerprintBits int
	// Seed seeds the hash. The zero value selects a random seed.
	Seed [16]byte
}

const (
	// CuckooLoad is the achievable load factor with four slots per bucket (Fan et al. 2014, table
	// 2).
	CuckooLoad = 0.95

	bucketSlots = 4
	maxKicks    = 500 // evictions per insertion, as in Fan et al.
)

// ErrFull means that a key could not be added. The filter is unchanged.
var ErrFull = errors.New("the cuckoo filter is full: rebuild a larger one")

// A Cuckoo is a filter that supports deletion (Fan, Andersen, Kaminsky and Mitzenmacher, "Cuckoo
// Filter: Practically Better Than Bloom", CoNEXT 2014).
//
// It is a multiset: a key can be added up to eight times and must be deleted as often. Deleting a
// key that was never added can remove another key's fingerprint and cause a false negative.
//
// It differs from the paper in two ways. The alternate bucket is H − i modulo the bucket count,
// so the count need not be a power of two. A failed insertion is undone, so no victim cache is
// needed.
type Cuckoo struct {
	seed    seed
	buckets uint64
	width   uint   // bits per bucket
	ones    uint64 // a bucket with the lowest bit of every slot set
	highs   uint64 // a bucket with the highest bit of every slot set
	slot    uint64 // mask of a slot

	mu     sync.RWMutex
	words  []uint64
	keys   atomic.Int64
	random *rand.PCG // selects the slot to evict
}

var _ Set = (*Cuckoo)(nil)

// NewCuckoo returns an empty filter.
func NewCuckoo(o CuckooOptions) (*Cuckoo, error) {
	o.FingerprintBits = cmp.Or(o.FingerprintBits, 12)
	switch {
	case o.Keys < 1 || o.Keys > math.MaxInt/64:
		return nil, fmt.Errorf("cuckoo filter for %d keys: need at least 1", o.Keys)
	case o.FingerprintBits != 12 && o.FingerprintBits != 16:
		return nil, fmt.Errorf("cuckoo filter with fingerprints of %d bits: use 12 or 16", o.FingerprintBits)
	}
	seed := newSeed(o.Seed)
	f := uint(o.FingerprintBits)
	c := &Cuckoo{
		seed:    seed,
		buckets: uint64(cuckooBuckets(o.Keys)),
		width:   f * bucketSlots,
		slot:    1<<f - 1,
		random:  rand.NewPCG(seed[0], seed[1]),
	}
	for i := range uint(bucketSlots) {
		c.ones |= 1 << (i * f)
	}
	c.highs = c.ones << (f - 1)
	c.words = make([]uint64, (c.buckets*uint64(c.width)+63)/64)
	return c, nil
}

// cuckooBuckets returns the bucket count for the given capacity.
func cuckooBuckets(keys int) int {
	// The paper's load factor is asymptotic. Small filters need a few spare buckets.
	return int(math.Ceil(float64(keys)/(bucketSlots*CuckooLoad))) + 4
}

// locate returns the fingerprint of a key, which is not 0, and its first bucket.
func (c *Cuckoo) locate(key dedup.Key) (fingerprint, bucket uint64) {
	h1, h2 := c.seed.hash(key)
	bucket, _ = bits.Mul64(h1, c.buckets)
	fingerprint, _ = bits.Mul64(h2, c.slot)
	return fingerprint + 1, bucket
}

func (c *Cuckoo) altBucket(fingerprint, bucket uint64) uint64 {
	h := fingerprint ^ c.seed[0] // murmur3's finaliser
	h = (h ^ h>>33) * 0xff51afd7ed558ccd
	h = (h ^ h>>33) * 0xc4ceb9fe1a85ec53
	h, _ = bits.Mul64(h^h>>33, c.buckets)
	if h >= bucket {
		return h - bucket
	}
	return h + c.buckets - bucket
}

// load returns a bucket, with slot 0 in the lowest bits.
func (c *Cuckoo) load(bucket uint64) uint64 {
	at := bucket * uint64(c.width)
	word, shift := at/64, uint(at%64)
	b := c.words[word] >> shift
	if shift+c.width > 64 {
		b |= c.words[word+1] << (64 - shift)
	}
	return b & (1<<c.width - 1)
}

// store replaces a bucket; the caller holds the lock.
func (c *Cuckoo) store(bucket, b uint64) {
	at := bucket * uint64(c.width)
	word, shift := at/64, uint(at%64)
	all := uint64(1)<<c.width - 1
	c.words[word] = c.words[word]&^(all<<shift) | b<<shift
	if shift+c.width > 64 {
		c.words[word+1] = c.words[word+1]&^(all>>(64-shift)) | b>>(64-shift)
	}
}

// zeros returns a mask with the top bit of each slot of b that is 0. Only the lowest such bit is
// reliable.
func (c *Cuckoo) zeros(b uint64) uint64 { return (b - c.ones) &^ b & c.highs }

// find returns the first slot of b that holds fingerprint. Fingerprint 0 finds an empty slot.
func (c *Cuckoo) find(b, fingerprint uint64) (slot uint, ok bool) {
	at := c.zeros(b ^ fingerprint*c.ones)
	return uint(bits.TrailingZeros64(at)) / (c.width / bucketSlots), at != 0
}

// set replaces a slot and returns its previous value.
func (c *Cuckoo) set(bucket uint64, slot uint, fingerprint uint64) (previous uint64) {
	b := c.load(bucket)
	shift := slot * (c.width / bucketSlots)
	previous = b >> shift & c.slot
	c.store(bucket, b&^(c.slot<<shift)|fingerprint<<shift)
	return previous
}

// insert stores a fingerprint in a bucket, or returns false if the bucket is full.
func (c *Cuckoo) insert(bucket, fingerprint uint64) bool {
	slot, ok := c.find(c.load(bucket), 0)
	if ok {
		c.set(bucket, slot, fingerprint)
	}
	return ok
}

// MayContain implements [Set].
func (c *Cuckoo) MayContain(key dedup.Key) bool {
	fingerprint, first := c.locate(key)
	second := c.altBucket(fingerprint, first)
	c.mu.RLock()
	defer c.mu.RUnlock()
	_, ok := c.find(c.load(first), fingerprint)
	if !ok {
		_, ok = c.find(c.load(second), fingerprint)
	}
	return ok
}

// Add implements [Set]. It returns [ErrFull] if the key does not fit.
func (c *Cuckoo) Add(key dedup.Key) error {
	fingerprint, first := c.locate(key)
	second := c.altBucket(fingerprint, first)
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.insert(first, fingerprint) && !c.insert(second, fingerprint) {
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

// kick makes room by moving fingerprints to their alternate buckets. After maxKicks moves it
// undoes them and returns false.
func (c *Cuckoo) kick(bucket, fingerprint uint64) bool {
	var path [maxKicks]struct {
		bucket uint64
		slot   uint
	}
	for i := range path {
		step := &path[i]
		step.bucket = bucket
		step.slot = uint(c.random.Uint64() % bucketSlots)
		fingerprint = c.set(step.bucket, step.slot, fingerprint)
		bucket = c.altBucket(fingerprint, bucket)
		if c.insert(bucket, fingerprint) {
			return true
		}
	}
	for i := len(path) - 1; i >= 0; i-- {
		fingerprint = c.set(path[i].bucket, path[i].slot, fingerprint)
	}
	return false
}

// Delete removes one occurrence of key and reports whether it found one. The key must have been
// added.
func (c *Cuckoo) Delete(key dedup.Key) bool {
	fingerprint, first := c.locate(key)
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, bucket := range [2]uint64{first, c.altBucket(fingerprint, first)} {
		if slot, ok := c.find(c.load(bucket), fingerprint); ok {
			c.set(bucket, slot, 0)
			c.keys.Add(-1)
			return true
		}
	}
	return false
}

// Len returns the number of stored fingerprints.
func (c *Cuckoo) Len() int { return int(c.keys.Load()) }

// Bytes returns the size of the slot array.
func (c *Cuckoo) Bytes() int64 { return int64(len(c.words)) * 8 }
