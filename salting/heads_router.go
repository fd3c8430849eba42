package salting

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/twmb/murmur3"

	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
	"github.com/keyspread/keyspread/salting/internal/sketch"
)

// A headRouter implements [Heads].
type headRouter[P narrowInt] struct {
	twoChoicesRouter[P]
	Heads
	keys  *keytable.Table
	share float64

	// These fields are used if Rates gives the head keys in advance.
	known           rankedSet
	knownCandidates [][]int32 // candidate partitions of each head key; nil means all

	// These fields are used if head keys are detected at run time.
	counters int
	cache    map[uint64][]int32 // the candidates so far of each head key, for all producers
	producer []producer

	head   []sketch.Estimate
	shares []float64
}

// A producer holds the per-producer state for head keys.
type producer struct {
	tracker minTracker
	sketch  *sketch.SpaceSaving // counts keys; nil if head keys are known in advance
	d       int                 // number of candidates per head key; all partitions with WChoices
	next    int64               // record count at which d is recomputed
}

func newHeads[P narrowInt](h Heads, keys *keytable.Table, n int) (routers.Router, error) {
	tail := TwoChoices{Client: h.Client, Unkeyed: h.Unkeyed, Seed: h.Seed, replaced: h.replaced}
	base, err := newTwoChoicesRouter[P](tail, keys, n)
	if err != nil {
		return nil, err
	}
	r := &headRouter[P]{twoChoicesRouter: *base, Heads: h, keys: keys, share: cmp.Or(h.Share, 1/float64(5*n))}
	r.special = r.place
	if h.Rates != nil {
		r.markHeadKeys()
		return r, nil
	}
	if r.counters = h.Counters; r.counters == 0 {
		c := math.Ceil(10 / r.share)
		if c > sketch.MaxCounters {
			return nil, fmt.Errorf("%s: share %v needs %.0f counters; the limit is %d", h.Policy, r.share, c,
				sketch.MaxCounters)
		}
		r.counters = int(c)
	}
	r.cache = make(map[uint64][]int32)
	return r, nil
}

// markHeadKeys selects the head keys from Rates and computes their candidates.
func (r *headRouter[P]) markHeadKeys() {
	total := 0.0
	for _, rate := range r.Rates {
		total += rate
	}
	var head []int32
	var shares []float64
	for k, rate := range r.Rates {
		// Skip keys that the client does not hash.
		if p := rate / total; p > r.share && r.choices[k+1].first >= 0 {
			head = append(head, int32(k))
			shares = append(shares, p)
			r.choices[k+1] = choices[P]{headMarker, headMarker}
		}
	}
	r.known = newRankedSet(newKeySet(r.keys.Len(), head...))
	d := r.n
	if r.Policy == DChoices {
		slices.Sort(shares)
		slices.Reverse(shares)
		d = minCandidates(shares, r.n)
	}
	for _, k := range head {
		r.knownCandidates = append(r.knownCandidates, r.candidates(nil, r.keys.Key(int(k)), d))
	}
}

// candidates extends list to d candidate partitions. It does nothing if the key may use all
// partitions.
func (r *headRouter[P]) candidates(list []int32, key []byte, d int) []int32 {
	for d < r.n && len(list) < d {
		list = append(list, int32(r.candidate(key, len(list), r.n)))
	}
	return list
}

// place routes record i, whose key is either a head key or not hashed by the client.
func (r *headRouter[P]) place(b *routers.Batch, i int) choices[P] {
	k := b.Key[i]
	if r.choices[k+1].first != headMarker {
		return r.routeByClient(b, i)
	}
	return singleChoice[P](r.best(sourceOf(b, i), r.knownCandidates[r.known.rank(k)]))
}

// best picks the partition for a record with a head key. An empty candidate list means all
// partitions.
func (r *headRouter[P]) best(source int, candidates []int32) int32 {
	p := r.producerState(source)
	sent := r.sent[source*r.n : (source+1)*r.n]
	if len(candidates) == 0 {
		return p.tracker.lowest(sent)
	}
	slot := candidates[0]
	least := sent[slot]
	for _, other := range candidates[1:] {
		if sent[other] < least {
			slot, least = other, sent[other]
		}
	}
	return slot
}

func (r *headRouter[P]) producerState(source int) *producer {
	for source >= len(r.producer) {
		r.producer = append(r.producer, producer{d: r.n})
	}
	return &r.producer[source]
}

func (r *headRouter[P]) Route(b *routers.Batch, slots []int32) {
	if r.Rates != nil {
		r.twoChoicesRouter.Route(b, slots)
		return
	}
	r.growProducers(lastSource(b))
	for i, k := range b.Key[:len(slots)] {
		c := r.choices[k+1]
		source := sourceOf(b, i)
		if c.first < 0 {
			c = r.routeByClient(b, i)
		} else if d := r.observe(source, uint64(k)); d > 0 {
			c = singleChoice[P](r.best(source, r.detectedCandidates(uint64(k), r.keys.Key(int(k)), d)))
		}
		slots[i] = c.choose(r.sent, source*r.n)
	}
}

// observe counts a record and returns its key's number of candidates, or 0 if it is not a head
// key.
func (r *headRouter[P]) observe(source int, id uint64) (d int) {
	p := r.producerState(source)
	if p.sketch == nil {
		p.sketch, _ = sketch.NewSpaceSaving(r.counters) // The Builder validated the size.
	}
	e, n := p.sketch.Add(id), p.sketch.N()
	if least := r.share * float64(n); least < 1 || float64(e.Count) <= least {
		return 0
	}
	if r.Policy == DChoices && n >= p.next {
		p.d = r.estimateD(p.sketch)
		p.next = n + n/8 + 1 // Recompute d ever less often, to keep the cost per record constant.
	}
	return p.d
}

// estimateD computes the DChoices candidate count from a producer's sketch.
func (r *headRouter[P]) estimateD(seen *sketch.SpaceSaving) int {
	n := float64(seen.N())
	r.head = seen.AppendAbove(r.head[:0], r.share*n)
	r.shares = r.shares[:0]
	for _, e := range r.head {
		r.shares = append(r.shares, float64(e.Count)/n)
	}
	return minCandidates(r.shares, r.n)
}

// detectedCandidates returns d candidates for a detected head key, or nil for all partitions.
func (r *headRouter[P]) detectedCandidates(id uint64, key []byte, d int) []int32 {
	if d >= r.n {
		return nil
	}
	list := r.cache[id]
	if len(list) < d {
		if len(r.cache) > 4*r.counters { // Bound the cache, which accumulates former head keys.
			clear(r.cache)
		}
		list = r.candidates(list, key, d)
		r.cache[id] = list
	}
	return list[:d]
}

// unknownKey is the bit that distinguishes hashed key IDs from key table indexes.
const unknownKey = 1 << 63

// idOf returns an ID for a key outside the key table. Two keys collide with probability 2^-63.
func idOf(key []byte) uint64 { return murmur3.Sum64(key) | unknownKey }

// RouteKey implements [routers.KeyRouter]. If Rates is set, keys outside the table are never
// head keys.
func (r *headRouter[P]) RouteKey(key []byte, b *routers.Batch) int32 {
	if r.Rates != nil || !r.hashesKey(key) {
		return r.twoChoicesRouter.RouteKey(key, b)
	}
	source, id := sourceOf(b, 0), idOf(key)
	r.growProducers(source)
	c, _ := r.choicesOf(key, b)
	if d := r.observe(source, id); d > 0 {
		c = singleChoice[P](r.best(source, r.detectedCandidates(id, key, d)))
	}
	return c.choose(r.sent, source*r.n)
}

// Splits implements [routers.Splitter]. With detection, any key may become a head key.
func (r *headRouter[P]) Splits(key int) bool {
	c := r.choices[key+1]
	switch {
	case c.first == clientMarker:
		return routers.SplitsKey(r.clientRouter, key)
	case c.first != headMarker:
		return c.first != c.second || r.Rates == nil && r.n > 1
	}
	candidates := r.knownCandidates[r.known.rank(int32(key))]
	if len(candidates) == 0 {
		return r.n > 1
	}
	return slices.ContainsFunc(candidates, func(p int32) bool { return p != candidates[0] })
}

// parts returns a key's candidate partitions. For a detected key, they depend on its current
// count.
func (r *headRouter[P]) parts(key int) (slots []int32, available int) {
	c := r.choices[key+1]
	if c.first == clientMarker {
		return nil, 0
	}
	d := 0
	if c.first == headMarker {
		if slots = slices.Clone(r.knownCandidates[r.known.rank(int32(key))]); len(slots) > 0 {
			return slots, r.n
		}
		d = r.n
	}
	for i := range r.producer {
		if s := r.producer[i].sketch; s != nil && s.N() > 0 {
			if e, _ := s.Estimate(uint64(key)); float64(e.Count)/float64(s.N()) > r.share {
				d = max(d, r.producer[i].d)
			}
		}
	}
	switch {
	case d >= r.n:
		for p := range int32(r.n) {
			slots = append(slots, p)
		}
	case d > 0:
		slots = slices.Clone(r.detectedCandidates(uint64(key), r.keys.Key(key), d))
	default:
		slots = []int32{int32(c.first), int32(c.second)}
	}
	return slots, r.n
}
