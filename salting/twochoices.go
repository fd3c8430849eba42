package salting

import (
	"slices"

	"github.com/twmb/murmur3"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
)

// TwoChoices gives each key two candidate partitions. A producer sends each record to the
// candidate to which it has sent fewer records, the first on a tie. It needs no hot key detection
// or coordination between producers.
//
// The first candidate is the client's usual partition, and the second comes from a seeded hash.
// With N partitions, they coincide for about one key in N. Records that the client does not place
// by key keep their usual placement and count as load.
//
// The busiest partition exceeds the mean by at least p1/2 - 1/N of all records, where p1 is the
// share of the most frequent key.
//
// Source: partial key grouping in Nasir et al., "The Power of Both Choices", ICDE 2015, which uses
// two seeded hashes.
type TwoChoices struct {
	// Client determines the first candidate.
	Client *partition.Client
	// Unkeyed places the records that the client does not place by key.
	Unkeyed routers.Unkeyed
	// Seed seeds the hash for the second candidate.
	Seed uint64

	// replaced lets tests use the hashes of the paper in place of those of the method candidate.
	replaced func(key []byte, j, n int) int
}

// candidateStream is the [routers.Draw] stream for the third and later candidates, which only [Heads] uses.
const candidateStream = 112

// candidate returns candidate j among n partitions, for a key that the client hashes.
func (t *TwoChoices) candidate(key []byte, j, n int) int {
	seed := t.Seed
	switch {
	case t.replaced != nil:
		return t.replaced(key, j, n)
	case j == 0:
		return int(t.Client.Place(key, n))
	case j > 1:
		seed = routers.Draw(t.Seed, candidateStream, 0, j)
	}
	return int(murmur3.SeedSum64(seed, key) % uint64(n))
}

// Builder returns the Builder for the "two-choices" strategy, which fails with the errors of
// [routers.NewMapping].
func (t TwoChoices) Builder() routers.Builder {
	return func(keys *keytable.Table, partitions int) (routers.Router, error) {
		switch {
		case partitions <= 1<<7:
			return newTwoChoicesRouter[int8](t, keys, partitions)
		case partitions <= 1<<15:
			return newTwoChoicesRouter[int16](t, keys, partitions)
		}
		return newTwoChoicesRouter[int32](t, keys, partitions)
	}
}

// A narrowInt holds a partition number or a negative marker. Using the smallest type keeps tables
// in the CPU cache.
type narrowInt interface{ int8 | int16 | int32 }

// choices holds the two candidate partitions of a key, or else clientMarker or headMarker.
type choices[P narrowInt] struct{ first, second P }

const (
	clientMarker = -1 // the client's partitioner places the record
	headMarker   = -2 // a frequent key, which Heads spreads over more partitions
)

// A twoChoicesRouter implements [TwoChoices]. [Heads] builds on it.
type twoChoicesRouter[P narrowInt] struct {
	TwoChoices
	clientRouter routers.Router
	n            int
	choices      []choices[P] // indexed by key + 1; entry 0 is the null key
	sent         []int64      // records by producer and partition

	// special returns the candidate partitions of record i if its entry in choices is negative.
	special func(b *routers.Batch, i int) choices[P]

	batch []choices[P]  // reused by Route
	part  routers.Batch // reused by routeByClient
	slot  [1]int32      // reused by routeByClient
}

func newTwoChoicesRouter[P narrowInt](t TwoChoices, keys *keytable.Table, n int) (*twoChoicesRouter[P], error) {
	plain, err := routers.NewMapping(t.Client, t.Unkeyed)(keys, n)
	if err != nil {
		return nil, err
	}
	r := &twoChoicesRouter[P]{TwoChoices: t, clientRouter: plain, n: n, choices: make([]choices[P], 1+keys.Len())}
	r.special = r.routeByClient
	r.choices[0] = choices[P]{clientMarker, clientMarker}
	for i := range keys.Len() {
		key := keys.Key(i)
		first, ok := routers.FixedSlot(plain, i)
		if !ok || key == nil {
			r.choices[1+i] = choices[P]{clientMarker, clientMarker}
			continue
		}
		if t.replaced != nil {
			first = int32(t.replaced(key, 0, n))
		}
		r.choices[1+i] = choices[P]{P(first), P(t.candidate(key, 1, n))}
	}
	return r, nil
}

func (r *twoChoicesRouter[P]) Route(b *routers.Batch, slots []int32) {
	r.growProducers(lastSource(b))
	r.batch = slices.Grow(r.batch[:0], len(b.Key))
	all, batch := r.choices, r.batch[:len(b.Key)]
	for i, k := range b.Key { // In a loop of their own, the cache misses of these lookups overlap.
		batch[i] = all[k+1]
	}
	sent, n := r.sent, r.n
	slots = slots[:len(batch)]
	for i, c := range batch {
		if c.first < 0 {
			c = r.special(b, i)
		}
		slots[i] = c.choose(sent, sourceOf(b, i)*n)
	}
}

// choose returns the less loaded candidate and increments its count. The producer's counts start
// at sent[from]. Updating both counts avoids an unpredictable branch and a data-dependent store
// address.
func (c choices[P]) choose(sent []int64, from int) int32 {
	first, second := &sent[from+int(c.first)], &sent[from+int(c.second)]
	isSecond := int64(uint64(*second-*first) >> 63)
	*first += 1 - isSecond
	*second += isSecond
	return int32(c.first) ^ (int32(c.first)^int32(c.second))&-int32(isSecond)
}

func singleChoice[P narrowInt](slot int32) choices[P] { return choices[P]{P(slot), P(slot)} }

// lastSource returns the highest producer number in the batch.
func lastSource(b *routers.Batch) int {
	last := int32(0)
	for _, source := range b.Source {
		last = max(last, source)
	}
	return int(last)
}

// sourceOf returns the producer of record i.
func sourceOf(b *routers.Batch, i int) int {
	if b.Source == nil {
		return 0
	}
	return int(b.Source[i])
}

// growProducers allocates counts for producers 0 to last.
func (r *twoChoicesRouter[P]) growProducers(last int) {
	for len(r.sent) < (last+1)*r.n {
		r.sent = append(r.sent, make([]int64, r.n)...)
	}
}

// routeByClient returns the client's own placement of record i as the only candidate.
func (r *twoChoicesRouter[P]) routeByClient(b *routers.Batch, i int) choices[P] {
	r.part = b.Part(i, i+1)
	r.clientRouter.Route(&r.part, r.slot[:])
	return singleChoice[P](r.slot[0])
}

func (r *twoChoicesRouter[P]) RouteKey(key []byte, b *routers.Batch) int32 {
	source := sourceOf(b, 0)
	r.growProducers(source)
	c, ok := r.choicesOf(key, b)
	if !ok {
		return -1
	}
	return c.choose(r.sent, source*r.n)
}

// choicesOf returns the candidates for a key outside the key table. ok is false if the client
// rejects the key.
func (r *twoChoicesRouter[P]) choicesOf(key []byte, b *routers.Batch) (c choices[P], ok bool) {
	if r.hashesKey(key) {
		return choices[P]{P(r.candidate(key, 0, r.n)), P(r.candidate(key, 1, r.n))}, true
	}
	slot := r.clientRouter.(routers.KeyRouter).RouteKey(key, b)
	return singleChoice[P](slot), slot >= 0
}

// hashesKey reports whether the key alone determines the client's partition.
func (r *twoChoicesRouter[P]) hashesKey(key []byte) bool {
	return key != nil && r.Client.Place(key, r.n).Decided()
}

func (r *twoChoicesRouter[P]) Splits(key int) bool {
	c := r.choices[key+1]
	if c.first < 0 {
		return routers.SplitsKey(r.clientRouter, key)
	}
	return c.first != c.second
}
