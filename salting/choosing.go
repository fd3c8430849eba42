package salting

import (
	"fmt"

	"github.com/keyspread/keyspread/partition"
)

func outside(p, n int) bool { return p < 0 || p >= n }

// A narrowInt holds a partition, or a mark below 0. Narrow tables stay in near
// caches.
type narrowInt interface{ int8 | int16 | int32 }

// choices are the two partitions of a key. Below 0 the first is a mark: the record
// is placed in another way.
type choices[P narrowInt] struct{ first, second P }

const (
	leftMark = -1 // to the client
	headMark = -2 // a head key, see Heads
)

// A choosingRouter balances the load that each producer knows between the two
// choices of each key. It is all of [TwoChoices] and the tail of [Heads].
type choosingRouter[P narrowInt] struct {
	TwoChoices
	plain   partition.Router
	n       int
	choices []choices[P] // of the null key, then of each key of the table
	sent    []int64      // records by producer and partition

	// special chooses for record i of a batch, whose key has a mark.
	special func(b *partition.Batch, i int) choices[P]

	part partition.Batch // scratch
	slot [1]int32        // scratch
}

// newChoosing makes the router of a strategy, whose name is for errors.
func newChoosing[P narrowInt](name string, t TwoChoices, keys *partition.KeyTable, n int) (*choosingRouter[P], error) {
	if keys.Redacted() != nil {
		return nil, fmt.Errorf("%s: cannot compute a second hash of redacted keys; use a file made without --redact", name)
	}
	plain, err := partition.NewMapping(t.Client, t.Unkeyed)(keys, n)
	if err != nil {
		return nil, err
	}
	r := &choosingRouter[P]{TwoChoices: t, plain: plain, n: n, choices: make([]choices[P], 1+keys.Len())}
	r.special = r.leave
	r.choices[0] = choices[P]{leftMark, leftMark}
	for i := range keys.Len() {
		key := keys.Key(i)
		first, ok := partition.FixedSlot(plain, i)
		if !ok || key == nil {
			r.choices[1+i] = choices[P]{leftMark, leftMark}
			continue
		}
		second := 0
		if t.Candidates == nil {
			second = t.second(key, n)
		} else {
			var one int
			if one, second = t.Candidates(key, n); outside(one, n) || outside(second, n) {
				return nil, fmt.Errorf("%s: candidates %d and %d of key %q: must be from 0 to %d", name, one, second, key, n-1)
			}
			first = int32(one)
		}
		r.choices[1+i] = choices[P]{P(first), P(second)}
	}
	return r, nil
}

func (r *choosingRouter[P]) Route(b *partition.Batch, slots []int32) {
	r.meet(lastSource(b))
	all, sent, keys := r.choices, r.sent, b.Key
	slots = slots[:len(keys)]
	if b.Source == nil {
		for i, k := range keys {
			c := all[k+1]
			if c.first < 0 {
				c = r.special(b, i)
			}
			slots[i] = c.choose(sent, 0)
		}
		return
	}
	sources, n := b.Source[:len(keys)], r.n
	for i, k := range keys {
		c := all[k+1]
		if c.first < 0 {
			c = r.special(b, i)
		}
		slots[i] = c.choose(sent, int(sources[i])*n)
	}
}

// choose returns the less loaded of the two and counts a record there; the counts of
// the producer begin at from. It neither branches on which of the two it is, which
// cannot be foretold, nor lets the address of a write depend on it, for which the
// next records would wait.
func (c choices[P]) choose(sent []int64, from int) int32 {
	first, second := &sent[from+int(c.first)], &sent[from+int(c.second)]
	isSecond := int64(uint64(*second-*first) >> 63)
	*first += 1 - isSecond
	*second += isSecond
	return int32(c.first) ^ (int32(c.first)^int32(c.second))&-int32(isSecond)
}

// only is a choice of one.
func only[P narrowInt](slot int32) choices[P] { return choices[P]{P(slot), P(slot)} }

// lastSource returns the highest number of a producer of the batch.
func lastSource(b *partition.Batch) int {
	last := int32(0)
	for _, source := range b.Source {
		last = max(last, source)
	}
	return int(last)
}

// sourceOf returns the producer of record i.
func sourceOf(b *partition.Batch, i int) int {
	if b.Source == nil {
		return 0
	}
	return int(b.Source[i])
}

// meet makes room for the counts of the producers up to the last.
func (r *choosingRouter[P]) meet(last int) {
	for len(r.sent) < (last+1)*r.n {
		r.sent = append(r.sent, make([]int64, r.n)...)
	}
}

// leave leaves record i to the client: there is only one choice.
func (r *choosingRouter[P]) leave(b *partition.Batch, i int) choices[P] {
	r.part = b.Part(i, i+1)
	r.plain.Route(&r.part, r.slot[:])
	return only[P](r.slot[0])
}

// RouteKey implements [partition.Open].
func (r *choosingRouter[P]) RouteKey(key []byte, b *partition.Batch) int32 {
	source := sourceOf(b, 0)
	r.meet(source)
	c, ok := r.choicesOf(key, b)
	if !ok {
		return -1
	}
	return c.choose(r.sent, source*r.n)
}

// choicesOf returns those of a key that the table lacks; ok is false if the client
// cannot take it.
func (r *choosingRouter[P]) choicesOf(key []byte, b *partition.Batch) (c choices[P], ok bool) {
	if r.places(key) {
		first, second := r.Partitions(key, r.n)
		return choices[P]{P(first), P(second)}, true
	}
	slot := r.plain.(partition.KeyRouter).RouteKey(key, b)
	return only[P](slot), slot >= 0
}

// places reports whether the client places records by a key that the table lacks.
func (r *choosingRouter[P]) places(key []byte) bool {
	return key != nil && r.Client.Place(key, r.n).Decided()
}

// Splits implements [partition.Splitter]: a key whose choices are the same stays
// where it is.
func (r *choosingRouter[P]) Splits(key int) bool {
	c := r.choices[key+1]
	if c.first < 0 {
		return partition.SplitsKey(r.plain, key)
	}
	return c.first != c.second
}
