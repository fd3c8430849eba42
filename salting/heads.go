package salting

import (
	"errors"
	"fmt"
	"math"

	"github.com/twmb/murmur3"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/salting/hotkeys"
)

// Heads sends each record of a head key, one with a large share of all records, to
// one of many partitions, and each other one to the less loaded of two, as
// [TwoChoices] does. Loads are what this producer has sent, and every producer has
// its own idea of the head unless it is known. The ways differ in where head keys
// may go.
//
// The most loaded partition has at least max(0, p1/d - 1/N) of all records more
// than the mean, where p1 is the share of the most frequent key and d the number of
// partitions it may use.
//
// Source: Nasir et al., "When Two Choices Are not Enough: Balancing at Scale in
// Distributed Stream Processing", ICDE 2016.
type Heads struct {
	// Client makes the first choice of each key.
	Client *partition.Client
	// Unkeyed says where records go that the client does not place by key.
	Unkeyed partition.Unkeyed
	// Policy is what is done with head keys.
	Policy HeadPolicy
	// Share is that of all records with a key above which a key is in the head, 0 to
	// less than 1; 0 is a fifth of the even share of a partition, 1/(5N), as in the
	// paper, whose range is up to 2/N.
	Share float64
	// Rates of all keys of the table, in any unit, tell the head from the start. Nil:
	// each producer finds it out by [hotkeys.Sliding]. A key is then in the head while
	// its largest possible count is above Share, so none is missed, but not among the
	// first 1/Share records, where each key would be.
	Rates []float64
	// Counters of each producer that finds out the head; 0 is 10/Share. With fewer,
	// keys that have just got a counter look frequent.
	Counters int
	// Window in ns that each producer looks back; 0 is all of the stream.
	Window int64
	// Seed determines the choices after the first.
	Seed uint64
	// Candidate, if it is set, makes choice j, from 0 on, of a key that the client
	// places by it, each from 0 to n-1. It must know n choices of each.
	Candidate func(key []byte, j, n int) int
}

// A HeadPolicy says where records of head keys go.
type HeadPolicy uint8

const (
	// WChoices: to the least loaded of all partitions, the lowest if equal.
	WChoices HeadPolicy = iota
	// DChoices: to the least loaded of d choices of the key, the first if equal; d is
	// the smallest number that promises an even load and the same for all head keys.
	DChoices
	// GreedyD: the same, but each head key with a share p has max(2, p·N) choices.
	GreedyD
	// RoundRobin: to all partitions in turn, whatever their load. Each producer has one
	// turn for all head keys and starts at 0.
	RoundRobin
)

var headWays = [...]string{"w-choices", "d-choices", "greedy-d", "round-robin-head"}

// String returns the name of the strategy.
func (w HeadPolicy) String() string {
	if int(w) < len(headWays) {
		return headWays[w]
	}
	return fmt.Sprintf("HeadWay(%d)", uint8(w))
}

// candidateStream is the stream of [partition.Draw] for the seeds of choices after
// the second.
const candidateStream = 112

// of returns choice j of a key.
func (h Heads) of(key []byte, j, n int) int {
	switch {
	case h.Candidate != nil:
		return h.Candidate(key, j, n)
	case j < 2:
		first, second := h.tail().Partitions(key, n)
		return [2]int{first, second}[j]
	}
	return int(murmur3.SeedSum64(partition.Draw(h.Seed, candidateStream, 0, j), key) % uint64(n))
}

// tail is what is done with other keys.
func (h Heads) tail() TwoChoices {
	t := TwoChoices{Client: h.Client, Unkeyed: h.Unkeyed, Seed: h.Seed}
	if h.Candidate != nil {
		t.Candidates = func(key []byte, n int) (int, int) { return h.Candidate(key, 0, n), h.Candidate(key, 1, n) }
	}
	return t
}

// Builder returns the Builder of the strategy. It refuses what that of
// [partition.NewMapping] does, and parameters out of range.
func (h Heads) Builder() partition.Builder {
	return func(keys *partition.KeyTable, partitions int) (partition.Router, error) {
		if err := h.check(keys.Len()); err != nil {
			return nil, fmt.Errorf("%s: %w", h.Policy, err)
		}
		switch {
		case partitions <= 1<<7:
			return newHeads[int8](h, keys, partitions)
		case partitions <= 1<<15:
			return newHeads[int16](h, keys, partitions)
		}
		return newHeads[int32](h, keys, partitions)
	}
}

func (h Heads) check(keys int) error {
	switch {
	case int(h.Policy) >= len(headWays):
		return errors.New("unknown head policy")
	case !(h.Share >= 0 && h.Share < 1):
		return fmt.Errorf("head key share %v must be at least 0 and below 1", h.Share)
	case h.Counters < 0 || h.Counters > hotkeys.MaxCounters:
		return fmt.Errorf("%d counters: must be from 1 to %d, or 0 for the default of 10/share", h.Counters, hotkeys.MaxCounters)
	case h.Window < 0 || h.Window == 1:
		return fmt.Errorf("window of %d ns: must be 2 or more, or 0 for the whole stream", h.Window)
	case h.Rates != nil && len(h.Rates) != keys:
		return fmt.Errorf("got %d rates for %d keys", len(h.Rates), keys)
	}
	for k, rate := range h.Rates {
		if !(rate >= 0) || math.IsInf(rate, 1) {
			return fmt.Errorf("rate of key %d is %v: must be 0 or more", k, rate)
		}
	}
	return nil
}
