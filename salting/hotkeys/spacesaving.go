package hotkeys

import (
	"cmp"
	"fmt"
	"math/bits"
	"slices"
)

// SpaceSaving counts the keys of a stream in bounded memory: a fixed number of
// counters, of which a key without one takes over a smallest. After n keys, with c
// counters and f the true number of a key,
//
//	f ≤ Count ≤ f + Error, and Error ≤ n/c
//	every key with f > n/c has a counter
//
// Adding a key takes constant time: counters are kept in the order of their counts,
// those with equal counts as a group. A counter takes 60 to 76 bytes.
//
// Keys are numbers, such as indices into a table, or hashes.
//
// Source: Metwally, Agrawal and El Abbadi, "Efficient Computation of Frequent and
// Top-k Elements in Data Streams", ICDT 2005. Which of several smallest counters is
// taken over is not said there; here it is about the one that has had its count for
// longest, and always the same one for the same stream.
type SpaceSaving struct {
	capacity int
	n        int64
	floor    int64 // the most that a key without a counter may have while counters are free

	counters []counter // taken are those from the position from on, in rising order of counts
	from     int32
	groups   []group
	unused   []int32 // groups
	table    []entry // at the hash of a key or after it
	shift    uint    // of hashes to places in the table
}

// A counter is that of one key.
type counter struct {
	key   uint64
	error int64
	group int32
	at    uint32 // in the table
}

// An entry is 0, or the hash of a key in the upper half and the position of its
// counter plus 1 in the lower one: most keys without a counter are told from those
// with one without looking at counters.
type entry uint64

func (e entry) hash() uint32    { return uint32(e >> 32) }
func (e entry) position() int32 { return int32(uint32(e)) - 1 }

func newEntry(hash uint32, p int32) entry { return entry(hash)<<32 | entry(p+1) }

// A group is a stretch of counters with the same count.
type group struct {
	count int64
	last  int32 // position of its last counter
}

// An Estimate is what a [SpaceSaving] knows of a key: it has come Count times at
// most, and Count - Error times at least.
type Estimate struct {
	Key          uint64
	Count, Error int64
}

// LowerBound returns how often the key has come at least.
func (e Estimate) LowerBound() int64 { return e.Count - e.Error }

// MaxCounters is the largest capacity of a [SpaceSaving].
const MaxCounters = 1 << 26

// NewSpaceSaving returns one with so many counters, 1 to [MaxCounters]. To find all
// keys with more than a share θ of a stream, and to estimate them well, take 10/θ.
func NewSpaceSaving(counters int) (*SpaceSaving, error) {
	if counters < 1 || counters > MaxCounters {
		return nil, fmt.Errorf("%d counters: must be from 1 to %d", counters, MaxCounters)
	}
	size := bits.Len(uint(2*counters - 1)) // at least half of the table is empty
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

// N returns how many keys have been added.
func (s *SpaceSaving) N() int64 { return s.n }

// Capacity returns the number of counters.
func (s *SpaceSaving) Capacity() int { return s.capacity }

// Len returns how many counters are taken.
func (s *SpaceSaving) Len() int { return s.capacity - int(s.from) }

// UntrackedMax returns how often a key without a counter may have come at most: 0 until
// all counters are taken, then the smallest count.
func (s *SpaceSaving) UntrackedMax() int64 {
	if s.from > 0 {
		return s.floor
	}
	return s.groups[s.counters[0].group].count
}

// Add adds a key once and returns what is known of it now.
func (s *SpaceSaving) Add(key uint64) Estimate {
	s.n++
	if p, held := s.find(key); held {
		return s.raise(p)
	}
	if s.from > 0 {
		return s.take(key)
	}
	// The first group has the smallest count, which is the new key's error. Its last
	// counter need not be moved to be raised, and has had that count for longest.
	least := &s.groups[s.counters[0].group]
	c := &s.counters[least.last]
	s.forget(c.at)
	c.key, c.error = key, least.count
	s.remember(least.last)
	return s.raise(least.last)
}

// Estimate returns what is known of a key. One without a counter has come
// [SpaceSaving.Unseen] times at most, and all of that is its error.
func (s *SpaceSaving) Estimate(key uint64) (e Estimate, held bool) {
	if p, held := s.find(key); held {
		c := &s.counters[p]
		return Estimate{key, s.groups[c.group].count, c.error}, true
	}
	unseen := s.UntrackedMax()
	return Estimate{key, unseen, unseen}, false
}

// List returns all keys that have a counter, those with the largest counts first,
// equal ones by key.
func (s *SpaceSaving) List() []Estimate { return s.AppendAbove(nil, 0) }

// AppendAbove appends to list, which is empty, the keys with a counter whose Count
// is above a limit, those with the largest counts first, equal ones by key. It looks
// at no others.
func (s *SpaceSaving) AppendAbove(list []Estimate, limit float64) []Estimate {
	list = s.appendAbove(list, limit)
	slices.SortFunc(list, largerFirst)
	return list
}

func (s *SpaceSaving) appendAbove(list []Estimate, limit float64) []Estimate {
	for p := s.capacity - 1; p >= int(s.from); p-- {
		c := &s.counters[p]
		count := s.groups[c.group].count
		if float64(count) <= limit {
			break
		}
		list = append(list, Estimate{c.key, count, c.error})
	}
	return list
}

func largerFirst(a, b Estimate) int {
	return cmp.Or(cmp.Compare(b.Count, a.Count), cmp.Compare(a.Key, b.Key))
}

// Reset forgets everything.
func (s *SpaceSaving) Reset() {
	s.n, s.floor = 0, 0
	s.from, s.groups, s.unused = int32(s.capacity), s.groups[:0], s.unused[:0]
	clear(s.table)
}

// Merge adds what another one has counted, which does not change. Then everything
// that [SpaceSaving] says holds of both streams together, with n the length of
// both and c the smaller number of counters: a key that one side does not know has
// come there as often as it may have.
//
// Source: Agarwal et al., "Mergeable Summaries", PODS 2012.
func (s *SpaceSaving) Merge(other *SpaceSaving) {
	own, others := s.UntrackedMax(), other.UntrackedMax()
	list := s.List()
	for i := range list {
		e, _ := other.Estimate(list[i].Key)
		list[i].Count += e.Count
		list[i].Error += e.Error
	}
	for _, e := range other.List() {
		if _, held := s.find(e.Key); !held {
			list = append(list, Estimate{e.Key, e.Count + own, e.Error + own})
		}
	}
	slices.SortFunc(list, largerFirst)
	list = list[:min(len(list), s.capacity)]
	n := s.n + other.n
	s.Reset()
	s.n, s.floor = n, own+others
	for _, e := range list {
		s.from--
		if g := len(s.groups) - 1; g < 0 || s.groups[g].count != e.Count {
			s.groups = append(s.groups, group{e.Count, s.from})
		}
		s.counters[s.from] = counter{key: e.Key, error: e.Error, group: int32(len(s.groups) - 1)}
		s.remember(s.from)
	}
}

// take gives a key a free counter, before all others: none has a smaller count.
func (s *SpaceSaving) take(key uint64) Estimate {
	s.from--
	p, count := s.from, s.floor+1
	c := &s.counters[p]
	c.key, c.error = key, s.floor
	s.remember(p)
	if next := int(p) + 1; next < s.capacity && s.groups[s.counters[next].group].count == count {
		c.group = s.counters[next].group
	} else {
		c.group = s.newGroup(count, p)
	}
	return Estimate{key, count, s.floor}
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

// raise adds one to the counter at p, which becomes the last of its group and then
// the first of the next.
func (s *SpaceSaving) raise(p int32) Estimate {
	g := s.counters[p].group
	of := &s.groups[g]
	last, count := of.last, of.count+1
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
				of.last--
			}
			return Estimate{c.key, count, c.error}
		}
	}
	if alone {
		of.count = count
		return Estimate{c.key, count, c.error}
	}
	of.last--
	c.group = s.newGroup(count, last)
	return Estimate{c.key, count, c.error}
}

// swap swaps the keys of two counters; groups stay where they are.
func (s *SpaceSaving) swap(p, q int32) {
	a, b := &s.counters[p], &s.counters[q]
	a.key, b.key = b.key, a.key
	a.error, b.error = b.error, a.error
	a.at, b.at = b.at, a.at
	s.table[a.at], s.table[b.at] = newEntry(s.table[a.at].hash(), p), newEntry(s.table[b.at].hash(), q)
}

// hash returns that of a key. Its upper bits are where the key is looked for first.
func hash(key uint64) uint32 { return uint32(key * 0x9E3779B97F4A7C15 >> 32) }

func (s *SpaceSaving) find(key uint64) (p int32, held bool) {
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

// remember enters the key of the counter at p into the table.
func (s *SpaceSaving) remember(p int32) {
	mask, h := uint32(len(s.table)-1), hash(s.counters[p].key)
	at := h >> s.shift
	for s.table[at] != 0 {
		at = (at + 1) & mask
	}
	s.table[at] = newEntry(h, p)
	s.counters[p].at = at
}

// forget empties an entry of the table and closes the gap in the run of entries
// after it, so that each is found from its hash on.
func (s *SpaceSaving) forget(gap uint32) {
	mask := uint32(len(s.table) - 1)
	for at := gap; ; {
		at = (at + 1) & mask
		e := s.table[at]
		if e == 0 {
			break
		}
		if (at-e.hash()>>s.shift)&mask >= (at-gap)&mask { // the gap is between its hash and where it is
			s.table[gap] = e
			s.counters[e.position()].at = gap
			gap = at
		}
	}
	s.table[gap] = 0
}
