package salting

import (
	"errors"
	"fmt"
	"math"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
	"github.com/keyspread/keyspread/salting/internal/sketch"
)

// Heads spreads the most frequent keys (the head of the distribution) over many partitions, and
// routes other keys like [TwoChoices]. Each producer counts only its own records as load.
//
// With N partitions, the busiest one exceeds the mean by at least p1/d - 1/N of all records, where
// p1 is the share of the most frequent key and d is its number of candidate partitions.
//
// Source: Nasir et al., "When Two Choices Are not Enough: Balancing at Scale in Distributed Stream
// Processing", ICDE 2016.
type Heads struct {
	// Client determines each key's first candidate partition.
	Client *partition.Client
	// Unkeyed places the records that the client does not place by key.
	Unkeyed routers.Unkeyed
	// Policy selects how head keys are routed.
	Policy HeadPolicy
	// Share is the fraction of keyed records above which a key is a head key. It must be in [0,
	// 1). The default is 1/(5N), as in the paper.
	Share float64
	// Rates holds the known rate of every key in the table, in any unit. If it is nil, each
	// producer detects head keys with a Space-Saving sketch once it has seen 1/Share records.
	// Detection uses upper bounds, so it misses no head key.
	Rates []float64
	// Counters is the sketch size per producer. The default is 10/Share; smaller sketches mistake
	// rare keys for head keys.
	Counters int
	// Seed seeds the hashes that choose a key's second and later candidate partitions.
	Seed uint64

	replaced func(key []byte, j, n int) int // as in TwoChoices
}

// A HeadPolicy selects the partition for a record with a head key. Ties go to the first candidate.
type HeadPolicy uint8

const (
	// WChoices picks the least loaded of all partitions.
	WChoices HeadPolicy = iota
	// DChoices picks the least loaded of d candidates, where d is the smallest number expected to
	// balance the load.
	DChoices
)

var headPolicyNames = [...]string{"w-choices", "d-choices"}

// String returns the name of the strategy.
func (w HeadPolicy) String() string {
	if int(w) < len(headPolicyNames) {
		return headPolicyNames[w]
	}
	return fmt.Sprintf("HeadPolicy(%d)", uint8(w))
}

// Builder returns the strategy's Builder, which fails on invalid parameters and with the errors of
// [routers.NewMapping].
func (h Heads) Builder() routers.Builder {
	return func(keys *keytable.Table, partitions int) (routers.Router, error) {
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
	case int(h.Policy) >= len(headPolicyNames):
		return errors.New("unknown head policy")
	case !(h.Share >= 0 && h.Share < 1):
		return fmt.Errorf("head key share %v must be at least 0 and below 1", h.Share)
	case h.Counters < 0 || h.Counters > sketch.MaxCounters:
		return fmt.Errorf("%d counters: must be from 1 to %d, or 0 for the default of 10/share", h.Counters,
			sketch.MaxCounters)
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

// balanceTolerance is the overload that DChoices accepts, as a fraction of all records.
const balanceTolerance = 1e-4

// minCandidates returns the smallest number d of candidates per head key that is expected to
// balance n partitions, at most n. shares holds the head keys' traffic shares p1, p2, … in
// descending order.
//
// The candidates of the first h keys cover an expected fraction B = 1 - ((n-1)/n)^(h·d) of the
// partitions. These partitions must also carry every other key whose candidates all fall among
// them. So d ≥ max(2, p1·n), and for every h,
//
//	p1 + … + ph + B^d · (rest of the head) + B² · (tail) ≤ B + balanceTolerance
//
// Source: Nasir et al., "When Two Choices Are not Enough", ICDE 2016, section IV. The authors'
// program checks only two values of h.
func minCandidates(shares []float64, n int) int {
	if len(shares) == 0 {
		return 2
	}
	head := 0.0
	for _, p := range shares {
		head += p
	}
	tail := math.Max(0, 1-head)
	miss := math.Log1p(-1 / float64(n)) // log probability that one candidate misses a given partition
	for d := max(2, int(math.Ceil(shares[0]*float64(n)))); d < n; d++ {
		if isBalanced(shares, head, tail, miss, d) {
			return d
		}
	}
	return n
}

func isBalanced(shares []float64, head, tail, miss float64, d int) bool {
	first := 0.0
	for i, p := range shares {
		first += p
		covered := -math.Expm1(float64((i+1)*d) * miss)
		if first+math.Pow(covered, float64(d))*(head-first)+covered*covered*tail > covered+balanceTolerance {
			return false
		}
	}
	return true
}
