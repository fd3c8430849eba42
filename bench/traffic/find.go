package traffic

import (
	"bytes"
	"hash/maphash"
	"slices"
	"sync/atomic"

	"github.com/keyspread/keyspread/partition/keytable"
)

// A Finder speeds up a [Counter] for very large inputs. Looking up a key is most of the cost of counting. So several
// goroutines call [Finder.Find] to look up keys, while one goroutine passes the resulting hints to [Counter.PutFound] in input
// order. The counts are the same as without finders, and each key is in memory only once.
//
// A Finder is safe for concurrent use, also while its counter goes on counting. It knows only the keys that the counter had
// when [Counter.Finder] was called.
type Finder struct {
	counter *Counter
	epoch   uint32
	seed    maphash.Seed
	slots   []slot         // shared with the counter, which only fills free slots during an epoch
	table   keytable.Table // a shallow copy; only its keys and tenants are read, which are append-only
}

// A Hint is the result of looking up the key and the tenant of one record, which [Finder.Find] passes to [Counter.PutFound].
// The zero value is valid, and makes PutFound do the lookup itself.
type Hint struct {
	epoch      uint32
	hash       uint32
	key        int32 // 1 + index in the table, or 0 if the key was not found
	sameTenant bool  // the tenant is the first of the key
}

// Finder returns a finder for the keys that have been added so far. It takes constant time.
func (c *Counter) Finder() *Finder {
	return &Finder{counter: c, epoch: c.epoch, seed: c.seed, slots: c.slots, table: *c.table}
}

// findBlock is the number of records whose memory is loaded together. It must stay in the first-level cache. The number
// affects only the speed.
const findBlock = 128

// Find looks up len(hints) records. For each i, it calls record(i) to get the key and the tenant, and stores the result in
// hints[i].
func (f *Finder) Find(hints []Hint, record func(i int) (key, tenant []byte)) {
	f.counter.shrinking.RLock()
	defer f.counter.shrinking.RUnlock()
	// The counter has shrunk, so this finder's indexes name other keys now. Empty hints make PutFound do the lookups.
	if f.epoch != f.counter.epoch {
		clear(hints)
		return
	}
	var keys, tenants [findBlock][]byte
	next := 0
	for block := range slices.Chunk(hints, findBlock) {
		for i := range block {
			keys[i], tenants[i] = record(next + i)
			block[i] = Hint{epoch: f.epoch, hash: hashKey(f.seed, keys[i])}
		}
		next += len(block)
		f.probe(block)
		f.confirm(block, keys[:], tenants[:])
	}
}

// probe sets each hint to the first key that has its hash.
//
// A rare key needs several cache misses in turn. Probe and confirm take each step for the whole block in a loop of its
// own, so that the misses of different keys overlap.
func (f *Finder) probe(block []Hint) {
	slots := f.slots
	mask := len(slots) - 1
	var first [findBlock]slot
	for i := range block {
		first[i] = slots[int(block[i].hash)&mask].load()
	}
	for i := range block {
		h, s := &block[i], first[i]
		for at := int(h.hash) + 1; s.hash() != h.hash && s.index() >= 0; at++ {
			s = slots[at&mask].load()
		}
		// The counter may have filled this slot after the finder was made. The finder's copy of the table lacks such a
		// key, so the key counts as not found. A free slot has the index -1, which gives the same result.
		if s.index() < f.table.Len() {
			h.key = int32(s.index() + 1)
		}
	}
}

// confirm compares the keys that probe has found, and their tenants. Two keys can have the same 32-bit hash, and
// trusting the hash would merge their counts.
func (f *Finder) confirm(block []Hint, keys, tenants [][]byte) {
	if f.table.Len() == 0 {
		return
	}
	var found [findBlock]int32
	for i := range block {
		// A hint without a key is compared with key 0, which keeps the loops uniform. The hint stays without a key
		// whatever the outcome.
		found[i] = max(0, block[i].key-1)
	}
	f.table.PrefetchKeys(found[:len(block)])
	for i := range block {
		index := int(found[i])
		if keys[i] == nil || !bytes.Equal(f.table.Key(index), keys[i]) {
			block[i].key = 0
		}
		block[i].sameTenant = f.table.Tenant(index) == string(tenants[i])
	}
}

// Prefetch loads the memory that [Counter.PutFound] will need for these hints into the CPU's cache, so that the cache misses
// overlap. It affects only the speed.
func (c *Counter) Prefetch(hints []Hint) {
	found := make([]int32, 0, findBlock)
	var sum int64
	for block := range slices.Chunk(hints, findBlock) {
		found = found[:0]
		for _, h := range block {
			if h.key > 0 && h.epoch == c.epoch {
				found = append(found, h.key-1)
			} else {
				// PutFound will search the index for this key. Go has no portable prefetch, so the slot is simply read.
				sum += int64(c.slots[int(h.hash)&(len(c.slots)-1)])
			}
		}
		c.table.Prefetch(found)
	}
	keep(sum)
}

// keep prevents the compiler from removing the loads that a value depends on.
//
//go:noinline
func keep(int64) {}

// PutFound is like [Counter.Put], but uses a hint to save the lookup. The hint must be the zero value, or come from a finder
// of c for the same key and tenant. It stays valid however many keys have been added or dropped since.
func (c *Counter) PutFound(h Hint, key []byte, records, bytes int64, tenant []byte) (int, error) {
	i := int(h.key) - 1
	switch {
	case h.epoch != c.epoch:
		// The hint is empty, or from before the last Shrink.
		return c.add(key, hashKey(c.seed, key), records, bytes, tenant)
	case i < 0:
		// The key may have been added since the finder looked, so add searches again.
		return c.add(key, h.hash, records, bytes, tenant)
	case h.sameTenant:
		return i, c.table.Count(i, records, bytes)
	}
	return i, c.count(i, records, bytes, tenant)
}

// hashKey keeps 32 bits of the hash, so that the hash and an index fit in one [slot].
func hashKey(seed maphash.Seed, key []byte) uint32 { return uint32(maphash.Bytes(seed, key)) }

// A slot of the hash index holds the hash of a key and 1 + its index in one word, so that finders can read it
// atomically.
type slot uint64

func newSlot(hash uint32, index int) slot { return slot(hash)<<32 | slot(index+1) }

func (s slot) hash() uint32 { return uint32(s >> 32) }

// index returns -1 if the slot is free.
func (s slot) index() int { return int(uint32(s)) - 1 }

func (s *slot) load() slot { return slot(atomic.LoadUint64((*uint64)(s))) }

func (s *slot) store(value slot) { atomic.StoreUint64((*uint64)(s), uint64(value)) }
