// Package sketch counts the most frequent keys of a stream in bounded memory.
package sketch

import (
	"cmp"
	"fmt"
	"math/bits"
	"slices"
)

// SpaceSaving estimates key frequencies with a fixed number of counters. When all are in use, a
// new key replaces a key with the smallest count. After n records with c counters, a key with true
// count f satisfies
//
//	f ≤ Count ≤ f + Error, and Error ≤ n/c
//
// and every key with f > n/c is tracked. Add takes constant time, and a counter takes 60 to 76
// bytes.
//
// Source: Metwally, Agrawal and El Abbadi, "Efficient Computation of Frequent and Top-k Elements
// in Data Streams", ICDT 2005. The paper leaves ties open; this implementation deterministically
// evicts roughly the oldest counter.
type SpaceSaving struct {
	capacity int
	n        int64

	counters []counter // counters[from:] are in use, sorted by ascending count
	from     int32
	groups   []group
	unused   []int32 // indexes of free groups
	table    []entry // hash table with linear probing
	shift    uint    // hash >> shift is the first index to probe
}

type counter struct {
	key   uint64
	error int64
	group int32
	at    uint32 // index in the hash table
}

// An entry holds a key's hash in the upper 32 bits and its counter position plus 1 in the lower 32
// bits, or 0 if empty. The hash lets most failed lookups avoid reading a counter.
type entry uint64

func (e entry) hash() uint32    { return uint32(e >> 32) }
func (e entry) position() int32 { return int32(uint32(e)) - 1 }

func newEntry(hash uint32, p int32) entry { return entry(hash)<<32 | entry(p+1) }

// A group is a run of counters with the same count.
type group struct {
	count int64
	last  int32 // position of its last counter
}

// An Estimate bounds a key's true count between Count - Error and Count.
type Estimate struct {
	Key          uint64
	Count, Error int64
}

// LowerBound returns the smallest possible true count.
func (e Estimate) LowerBound() int64 { return e.Count - e.Error }

// MaxCounters is the largest capacity of a [SpaceSaving].
const MaxCounters = 1 << 26

// NewSpaceSaving returns a sketch with 1 to [MaxCounters] counters. Use 10/θ counters for good
// estimates of keys with a share above θ.
func NewSpaceSaving(counters int) (*SpaceSaving, error) {
	if counters < 1 || counters > MaxCounters {
		return nil, fmt.Errorf("%d counters: must be from 1 to %d", counters, MaxCounters)
	}
	size := bits.Len(uint(2*counters - 1)) // Keep the hash table at most half full.
	return &SpaceSaving{
		capacity: counters,
		counters: make([]counter, counters),
		from:     int32(counters),
		groups:   make([]group, 0, counters+1),
		unused:   make([]int32, 0, counters+1),
		table:    make([]entry, 1<<size),
		shift:    uint(32 - size),
	}, nil
}

// N returns the number of records counted.
func (s *SpaceSaving) N() int64 { return s.n }

// untrackedMax returns an upper bound on the count of any key without a counter.
func (s *SpaceSaving) untrackedMax() int64 {
	if s.from > 0 {
		return 0
	}
	return s.groups[s.counters[0].group].count
}

// Add counts one occurrence of key and returns its new estimate.
func (s *SpaceSaving) Add(key uint64) Estimate {
	s.n++
	if p, tracked := s.find(key); tracked {
		return s.increment(p)
	}
	if s.from > 0 {
		return s.insert(key)
	}
	// Reuse a counter with the lowest count. Taking the last such counter keeps the list sorted
	// after the increment. Its old count becomes the new key's error.
	least := &s.groups[s.counters[0].group]
	c := &s.counters[least.last]
	s.removeEntry(c.at)
	c.key, c.error = key, least.count
	s.addEntry(least.last)
	return s.increment(least.last)
}

// Estimate returns a key's estimate and whether it has a counter. If not, Count and Error are
// untrackedMax.
func (s *SpaceSaving) Estimate(key uint64) (e Estimate, tracked bool) {
	if p, tracked := s.find(key); tracked {
		c := &s.counters[p]
		return Estimate{key, s.groups[c.group].count, c.error}, true
	}
	unseen := s.untrackedMax()
	return Estimate{key, unseen, unseen}, false
}

// AppendAbove appends the tracked keys whose Count exceeds limit, sorted by descending count and then by key.
// list must be empty.
func (s *SpaceSaving) AppendAbove(list []Estimate, limit float64) []Estimate {
	for p := s.capacity - 1; p >= int(s.from); p-- {
		c := &s.counters[p]
		count := s.groups[c.group].count
		if float64(count) <= limit {
			break
		}
		list = append(list, Estimate{c.key, count, c.error})
	}
	slices.SortFunc(list, largerFirst)
	return list
}

func largerFirst(a, b Estimate) int {
	return cmp.Or(cmp.Compare(b.Count, a.Count), cmp.Compare(a.Key, b.Key))
}

// Reset empties the sketch.
func (s *SpaceSaving) Reset() {
	s.n = 0
	s.from = int32(s.capacity)
	s.groups = s.groups[:0]
	s.unused = s.unused[:0]
	clear(s.table)
}

// insert gives key a free counter at the front of the sorted list, since its count of 1 is the
// lowest.
func (s *SpaceSaving) insert(key uint64) Estimate {
	s.from--
	p, count := s.from, int64(1)
	c := &s.counters[p]
	c.key, c.error = key, 0
	s.addEntry(p)
	if next := int(p) + 1; next < s.capacity && s.groups[s.counters[next].group].count == count {
		c.group = s.counters[next].group
	} else {
		c.group = s.newGroup(count, p)
	}
	return Estimate{key, count, 0}
}

func (s *SpaceSaving) newGroup(count int64, last int32) int32 {
	if n := len(s.unused); n > 0 {
		g := s.unused[n-1]
		s.unused = s.unused[:n-1]
		s.groups[g] = group{count, last}
		return g
	}
	s.groups = append(s.groups, group{count, last})
	return int32(len(s.groups) - 1)
}

// increment adds one to counter p. To keep the list sorted, it first swaps p with the last counter
// that has the same count.
func (s *SpaceSaving) increment(p int32) Estimate {
	g := s.counters[p].group
	current := &s.groups[g]
	last, count := current.last, current.count+1
	if p != last {
		s.swap(p, last)
	}
	c := &s.counters[last]
	alone := last == s.from || s.counters[last-1].group != g
	if next := int(last) + 1; next < s.capacity {
		if above := s.counters[next].group; s.groups[above].count == count {
			c.group = above
			if alone {
				s.unused = append(s.unused, g)
			} else {
				current.last--
			}
			return Estimate{c.key, count, c.error}
		}
	}
	if alone {
		current.count = count
		return Estimate{c.key, count, c.error}
	}
	current.last--
	c.group = s.newGroup(count, last)
	return Estimate{c.key, count, c.error}
}

// swap exchanges the keys and errors of two counters that have the same count.
func (s *SpaceSaving) swap(p, q int32) {
	a, b := &s.counters[p], &s.counters[q]
	a.key, b.key = b.key, a.key
	a.error, b.error = b.error, a.error
	a.at, b.at = b.at, a.at
	s.table[a.at], s.table[b.at] = newEntry(s.table[a.at].hash(), p), newEntry(s.table[b.at].hash(), q)
}

// hash is Fibonacci hashing, so the upper bits are the best distributed.
func hash(key uint64) uint32 { return uint32(key * 0x9E3779B97F4A7C15 >> 32) }

func (s *SpaceSaving) find(key uint64) (p int32, tracked bool) {
	mask, h := uint32(len(s.table)-1), hash(key)
	for at := h >> s.shift; ; at = (at + 1) & mask {
		switch e := s.table[at]; {
		case e == 0:
			return 0, false
		case e.hash() == h && s.counters[e.position()].key == key:
			return e.position(), true
		}
	}
}

// addEntry adds counter p to the hash table.
func (s *SpaceSaving) addEntry(p int32) {
	mask, h := uint32(len(s.table)-1), hash(s.counters[p].key)
	at := h >> s.shift
	for s.table[at] != 0 {
		at = (at + 1) & mask
	}
	s.table[at] = newEntry(h, p)
	s.counters[p].at = at
}

// removeEntry deletes a hash table entry and shifts later entries back to keep their probe
// sequences intact.
func (s *SpaceSaving) removeEntry(gap uint32) {
	mask := uint32(len(s.table) - 1)
	for at := gap; ; {
		at = (at + 1) & mask
		e := s.table[at]
		if e == 0 {
			break
		}
		if (at-e.hash()>>s.shift)&mask >= (at-gap)&mask { // The gap is on this entry's probe sequence.
			s.table[gap] = e
			s.counters[e.position()].at = gap
			gap = at
		}
	}
	s.table[gap] = 0
}
