package salting

import (
	"fmt"

	"github.com/keyspread/keyspread/partition"
)

// LagChoices sends each record to whichever of its key's two candidate partitions had less
// consumer lag at the last poll. On a tie, or without lag data, it behaves like [TwoChoices].
//
// It adapts to slow consumers. However, all producers prefer the same partitions between polls, so
// stale data can overload those partitions. See Mitzenmacher, "How Useful Is Old Information?",
// IEEE TPDS 2000.
type LagChoices struct {
	// TwoChoices determines the candidates.
	TwoChoices
	// Interval is the time between polls in ns. It must be positive.
	Interval int64
	// Delay is the age of the lag data when producers receive it, in ns.
	Delay int64
	// AddOwn adds the producer's own records since the last poll to the lag.
	AddOwn bool
}

// Builder returns the Builder for the "lag-choices" strategy. It fails like [TwoChoices.Builder],
// and on an invalid Interval or Delay.
func (l LagChoices) Builder() partition.Builder {
	return func(keys *partition.KeyTable, partitions int) (partition.Router, error) {
		switch {
		case l.Interval < 1:
			return nil, fmt.Errorf("lag-choices: polling interval of %d ns: must be 1 or more", l.Interval)
		case l.Delay < 0:
			return nil, fmt.Errorf("lag-choices: delay of %d ns: must be 0 or more", l.Delay)
		case partitions <= 1<<7:
			return newLagChoices[int8](l, keys, partitions)
		case partitions <= 1<<15:
			return newLagChoices[int16](l, keys, partitions)
		}
		return newLagChoices[int32](l, keys, partitions)
	}
}

// A lagRouter implements [LagChoices].
type lagRouter[P narrowInt] struct {
	*twoChoicesRouter[P]
	LagChoices
	lag        []int64
	sentAtPoll []int64 // copy of sent at the last poll
}

func newLagChoices[P narrowInt](l LagChoices, keys *partition.KeyTable, n int) (partition.Router, error) {
	base, err := newTwoChoicesRouter[P]("lag-choices", l.TwoChoices, keys, n)
	if err != nil {
		return nil, err
	}
	return &lagRouter[P]{twoChoicesRouter: base, LagChoices: l, lag: make([]int64, n)}, nil
}

// LagTiming implements [partition.LagObserver].
func (r *lagRouter[P]) LagTiming() (every, delay int64) { return r.Interval, r.Delay }

// ObserveLag implements [partition.LagObserver].
func (r *lagRouter[P]) ObserveLag(_ int64, lag []int64) {
	copy(r.lag, lag)
	r.sentAtPoll = append(r.sentAtPoll[:0], r.sent...)
}

// Inherit implements [partition.StatefulRouter]. The last lag data remains in use until the next
// poll.
func (r *lagRouter[P]) Inherit(from partition.Router) {
	if o, ok := from.(interface{ observed() []int64 }); ok {
		copy(r.lag, o.observed())
	}
}

func (r *lagRouter[P]) observed() []int64 { return r.lag }

func (r *lagRouter[P]) Route(b *partition.Batch, slots []int32) {
	r.growProducers(lastSource(b))
	keys := b.Key
	slots = slots[:len(keys)]
	for i, k := range keys {
		c := r.choices[k+1]
		if c.first < 0 {
			c = r.special(b, i)
		}
		slots[i] = r.choose(c, sourceOf(b, i))
	}
}

// choose returns the candidate with less lag and increments the producer's count for it.
func (r *lagRouter[P]) choose(c choices[P], source int) int32 {
	from := source * r.n
	first, second := r.lag[c.first], r.lag[c.second]
	if r.AddOwn {
		first += r.sentSincePoll(from + int(c.first))
		second += r.sentSincePoll(from + int(c.second))
	}
	switch {
	case first < second:
		c.second = c.first
	case second < first:
		c.first = c.second
	}
	return c.choose(r.sent, from)
}

func (r *lagRouter[P]) sentSincePoll(at int) int64 {
	if at < len(r.sentAtPoll) {
		return r.sent[at] - r.sentAtPoll[at]
	}
	return r.sent[at]
}

// RouteKey implements [partition.KeyRouter].
func (r *lagRouter[P]) RouteKey(key []byte, b *partition.Batch) int32 {
	source := sourceOf(b, 0)
	r.growProducers(source)
	c, ok := r.choicesOf(key, b)
	if !ok {
		return -1
	}
	return r.choose(c, source)
}
