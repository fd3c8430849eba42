package salting

import (
	"cmp"
	"errors"
	"fmt"
	"math/bits"
	"time"

	"github.com/keyspread/keyspread/partition"
)

// Overflow moves the excess of a hot key away from an overloaded partition. It needs no list of keys, so it also
// works when the hot keys change.
//
// Each producer keeps a token bucket for its most frequent keys, and a decaying count of what it sent to each
// partition. A record goes to its usual partition, unless its key's bucket is empty and that partition is above its
// budget. Then it goes to the least loaded partition, where it may overtake earlier records of its key. Records
// without a key never move. Producers share no state, so each applies an equal part of both rates.
//
// A producer needs 8 bytes per partition, and 16 KiB to 4 MiB for buckets, whatever the number of keys. Keys with the
// same [partition.Murmur2] hash share a bucket. A router for a new partition count starts with empty counts.
type Overflow struct {
	// KeyRate is the rate at which a key's bucket fills, per second and for all producers together. A key that stays
	// below it does not move. A producer's bucket holds its part of this rate for Decay, and 2 to 16 more records.
	KeyRate float64
	// PartitionRate is the budget of a partition, per second and for all producers together. If it is 0, every record
	// that finds its bucket empty moves.
	PartitionRate float64
	// Decay is the time that the partition counts cover. An idle partition accepts a burst of up to PartitionRate
	// times Decay. A shorter time reacts sooner, but judges from fewer records.
	Decay time.Duration
	// Producers is the number by which the rates are divided. 0 means 1.
	Producers int
	// ByBytes means that the rates are in bytes. The batches must then have sizes.
	ByBytes bool

	// Topic, if it has partitions, is a separate topic that receives the diverted records.
	Topic partition.Destination
	// Seed breaks ties between partitions. Producer i acts as producer 0 does with the seed Seed+i.
	Seed uint64
}

// Chance bunches the records of a small key, so a bucket has a margin. It is the largest that a partition can absorb,
// within these numbers of records. Only a producer that sees very few records gets the smallest.
const (
	minMargin = 2
	maxMargin = 16
)

const (
	bucketsPerSet = 4
	countUnit     = 1 << 8  // a record or byte in a count, so that halving keeps fractions
	maxCost       = 1 << 56 // in ns; keeps the sums in a bucket from overflowing
)

// Builder returns the Builder for the "overflow" strategy, which fails if a parameter is out of range. wrapped gives
// the usual partition of a record.
func (o Overflow) Builder(wrapped partition.Builder) partition.Builder {
	return func(keys *partition.KeyTable, partitions int) (partition.Router, error) {
		if err := o.check(); err != nil {
			return nil, fmt.Errorf("overflow: %w", err)
		}
		usual, err := wrapped(keys, partitions)
		if err != nil {
			return nil, err
		}
		producers := float64(cmp.Or(o.Producers, 1))
		r := &overflowRouter{
			Overflow: o,
			usual:    usual,
			layout:   partition.LayoutOf(usual, partitions),
			hashes:   make([]int64, 1+keys.Len()),
			halfLife: int64(o.Decay / 2),
			unitCost: 1e9 * producers / o.KeyRate,
			budget:   o.PartitionRate * countUnit / (1e9 * producers),
			margin:   o.margin(),
			// Keys that matter have a noticeable part of a partition's load, so their number grows with the partitions.
			setBits: min(max(bits.Len(uint(4*partitions-1)), 8), 16),
		}
		if o.Topic.Partitions > 0 {
			r.firstTarget = r.layout.Slots()
			r.layout = append(r.layout[:len(r.layout):len(r.layout)], o.Topic)
		}
		if n := r.layout.Slots(); n > partition.MaxPartitions {
			return nil, fmt.Errorf("overflow: %d partitions in total exceed the limit of %d", n, partition.MaxPartitions)
		}
		r.hashes[0] = overflowHash(nil)
		for i := range keys.Len() {
			r.hashes[1+i] = overflowHash(keys.Key(i))
		}
		return r, nil
	}
}

func (o Overflow) check() error {
	const maxRate = 1e15
	switch {
	case !(o.KeyRate > 0 && o.KeyRate <= maxRate):
		return fmt.Errorf("key rate %v: must be above 0 and at most %v", o.KeyRate, maxRate)
	case !(o.PartitionRate >= 0 && o.PartitionRate <= maxRate):
		return fmt.Errorf("partition rate %v: must be from 0 to %v", o.PartitionRate, maxRate)
	case o.Decay < time.Millisecond || o.Decay > 365*24*time.Hour:
		return fmt.Errorf("decay %v: must be from a millisecond to a year", o.Decay)
	case o.Producers < 0:
		return fmt.Errorf("%d producers: must be 1 or more", o.Producers)
	case o.Topic.Partitions < 0 || o.Topic.Consumers < 0:
		return errors.New("the partitions and consumers of the topic must not be negative")
	case o.Topic.Partitions == 0 && o.Topic != partition.Destination{}:
		return errors.New("a separate topic needs at least one partition")
	}
	return nil
}

// margin returns the time in ns in which a key at KeyRate sends a quarter of the burst that a partition accepts.
func (o Overflow) margin() int64 {
	if o.PartitionRate == 0 {
		return maxCost
	}
	return int64(min(o.PartitionRate/o.KeyRate*float64(o.Decay)/4, maxCost))
}

// overflowHash returns the unsigned hash that identifies a key's bucket, or -1 for the null key.
func overflowHash(key []byte) int64 {
	if key == nil {
		return -1
	}
	return int64(partition.Murmur2(key))
}

// An overflowRouter implements [Overflow]. Its state is all integers, and it never adds floating-point numbers, so
// every platform makes the same decisions. Overflow.java in partition/deploy/java is a port: change them together.
type overflowRouter struct {
	Overflow
	usual       partition.Router
	layout      partition.Layout
	firstTarget int     // diverted records go to this slot or a later one
	hashes      []int64 // by key + 1; entry 0 is the null key
	halfLife    int64   // ns between two halvings of the counts
	unitCost    float64 // ns in which a producer's bucket gains one record or byte
	budget      float64 // growth per ns of a producer's count for a partition at its budget
	margin      int64   // ns in which a bucket gains the margin that a partition can absorb
	setBits     int     // a producer has 1<<setBits sets of buckets
	producers   []*overflowProducer
}

type overflowProducer struct {
	sets     [][bucketsPerSet]keyBucket
	counts   []int64 // by slot, in countUnit
	halvedAt int64   // a multiple of halfLife
	first    int     // the search for the least loaded slot starts this far after firstTarget
	target   int     // the slot that was least loaded at the last search
	level    int64   // the count up to which target stays in use; -1 forces a search
}

// A keyBucket is a token bucket, stored as the time at which it is full again. A key without one has a full bucket.
//
// Source: the generic cell rate algorithm of ITU-T I.371.
type keyBucket struct {
	fullAt  int64
	hash    uint32
	largest int32 // size of the largest record since the bucket was full
}

func (r *overflowRouter) Route(b *partition.Batch, slots []int32) {
	r.usual.Route(b, slots)
	for i, key := range b.Key {
		slots[i] = r.place(b, i, r.hashes[key+1], slots[i])
	}
}

// RouteKey implements [partition.KeyRouter].
func (r *overflowRouter) RouteKey(key []byte, b *partition.Batch) int32 {
	slot := r.usual.(partition.KeyRouter).RouteKey(key, b)
	if slot < 0 {
		return slot
	}
	return r.place(b, 0, overflowHash(key), slot)
}

// place returns the slot of record i, given its usual slot.
func (r *overflowRouter) place(b *partition.Batch, i int, hash int64, slot int32) int32 {
	p, now := r.producer(sourceOf(b, i)), b.Time[i]
	size := int32(1)
	if r.ByBytes {
		size = b.Bytes[i]
	}
	if now-p.halvedAt >= r.halfLife {
		p.halve((now-p.halvedAt)/r.halfLife, r.halfLife)
	}
	if hash >= 0 && !r.takeTokens(p, uint32(hash), size, now) {
		// A steady rate leaves the count at one half-life of traffic after each halving, and at two before the next.
		limit := r.budget * float64(r.halfLife+now-p.halvedAt)
		if float64(p.counts[slot]) >= limit {
			slot = p.leastLoaded(r.firstTarget)
		}
	}
	p.counts[slot] += int64(size) * countUnit
	return slot
}

func (r *overflowRouter) producer(source int) *overflowProducer {
	if source >= len(r.producers) || r.producers[source] == nil {
		r.addProducer(source)
	}
	return r.producers[source]
}

func (r *overflowRouter) addProducer(source int) {
	for len(r.producers) <= source {
		r.producers = append(r.producers, nil)
	}
	// Fibonacci hashing spaces consecutive producers evenly, so they prefer different slots among equals.
	position := (r.Seed + uint64(source)) * 0x9E3779B97F4A7C15 >> 32
	r.producers[source] = &overflowProducer{
		sets:   make([][bucketsPerSet]keyBucket, 1<<r.setBits),
		counts: make([]int64, r.layout.Slots()),
		first:  int(position * uint64(r.layout.Slots()-r.firstTarget) >> 32),
		level:  -1,
	}
}

// takeTokens takes a record's tokens from its key's bucket, or reports false if that is empty.
func (r *overflowRouter) takeTokens(p *overflowProducer, hash uint32, size int32, now int64) bool {
	bucket := p.bucket(hash, hash>>(32-r.setBits))
	cost := r.cost(size)
	if bucket.hash != hash {
		// Keys compete for the bucket by majority vote (Boyer and Moore). If any key could take it at once, small keys
		// would keep evicting a new hot key. A lost vote can delay a diversion, but never causes one.
		bucket.fullAt -= cost
		if bucket.fullAt > now {
			return true
		}
	}
	if bucket.fullAt <= now {
		*bucket = keyBucket{fullAt: now, hash: hash}
	}
	bucket.largest = max(bucket.largest, size)
	fullAt := bucket.fullAt + cost
	record := r.cost(bucket.largest)
	if fullAt-now > int64(r.Decay)+min(max(r.margin, minMargin*record), maxMargin*record) {
		return false
	}
	bucket.fullAt = fullAt
	return true
}

// cost returns the time in ns in which a bucket gains the tokens for a record.
func (r *overflowRouter) cost(size int32) int64 {
	if cost := float64(size) * r.unitCost; cost < maxCost {
		return int64(cost)
	}
	return maxCost
}

// bucket returns the bucket of a key, or else the fullest one of its set.
func (p *overflowProducer) bucket(hash, set uint32) *keyBucket {
	buckets := &p.sets[set]
	fullest := &buckets[0]
	for i := range buckets {
		if buckets[i].hash == hash {
			return &buckets[i]
		}
		if buckets[i].fullAt < fullest.fullAt {
			fullest = &buckets[i]
		}
	}
	return fullest
}

func (p *overflowProducer) halve(times, halfLife int64) {
	for slot := range p.counts {
		p.counts[slot] >>= min(times, 63)
	}
	p.halvedAt += times * halfLife
	p.level = -1
}

// leastLoaded returns the slot with the lowest count, from firstTarget on. It keeps its answer until that count has
// grown by 1/256, so a busy producer seldom searches.
func (p *overflowProducer) leastLoaded(firstTarget int) int32 {
	if p.counts[p.target] <= p.level {
		return int32(p.target)
	}
	start := firstTarget + p.first
	p.target = start
	for _, span := range [][2]int{{start, len(p.counts)}, {firstTarget, start}} {
		for slot := span[0]; slot < span[1]; slot++ {
			if p.counts[slot] < p.counts[p.target] {
				p.target = slot
			}
		}
	}
	p.level = p.counts[p.target] + p.counts[p.target]>>8
	return int32(p.target)
}

func (r *overflowRouter) Layout() partition.Layout { return r.layout }
