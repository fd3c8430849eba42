package strategy

import (
	"fmt"
	"math"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/salting"
)

// Heads spreads frequent keys (the head of the distribution) over many partitions and other keys
// over two. It implements w-choices and d-choices; see [salting.Heads].
type Heads struct {
	Head HeadDetection `json:"head,omitempty" help:"Frequent keys are detected by each producer (default) or known in advance."`

	policy salting.HeadPolicy
}

// HeadDetection selects how frequent keys are identified.
type HeadDetection string

const (
	headDetected HeadDetection = "detected"
	headKnown    HeadDetection = "known"
)

// Names implements config.Enum.
func (HeadDetection) Names() []string { return []string{string(headDetected), string(headKnown)} }

// Builder implements Strategy.
func (h *Heads) Builder(info StreamInfo) (partition.Builder, error) {
	heads := salting.Heads{Client: info.Client, Unkeyed: info.Unkeyed, Policy: h.policy, Seed: info.Seed}
	if h.Head == headKnown {
		heads.Rates = info.Rates.Mean()
		return heads.Builder(), nil
	}
	return func(keys *partition.KeyTable, partitions int) (partition.Router, error) {
		counted := heads
		counted.Share = 1 / float64(5*partitions)
		counted.Counters = counters(10/counted.Share, keys)
		if err := checkCounters(counted.Counters, info.Producers); err != nil {
			return nil, fmt.Errorf("%w; set head: known", err)
		}
		return counted.Builder()(keys, partitions)
	}, nil
}

// counters caps the size of a frequency sketch at the number of keys.
func counters(upper float64, keys *partition.KeyTable) int {
	return int(max(1, min(math.Ceil(upper), float64(keys.Len()))))
}

// maxCounters limits the total sketch size over all producers. A counter takes 60 bytes, or 120
// with a window.
const maxCounters = 1 << 24

func checkCounters(each, producers int) error {
	if producers = max(1, producers); each > maxCounters/producers {
		return fmt.Errorf("%d producers with %d counters each exceed the limit of %d counters", producers, each, maxCounters)
	}
	return nil
}

// CountsLoad implements LoadCounting.
func (*Heads) CountsLoad() {}

func newHeads(policy salting.HeadPolicy) *Heads { return &Heads{Head: headDetected, policy: policy} }

// TwoChoices picks the less loaded of two candidate partitions per key. See [salting.TwoChoices].
type TwoChoices struct{}

// Builder implements Strategy.
func (*TwoChoices) Builder(info StreamInfo) (partition.Builder, error) {
	return salting.TwoChoices{Client: info.Client, Unkeyed: info.Unkeyed, Seed: info.Seed}.Builder(), nil
}

// CountsLoad implements LoadCounting.
func (*TwoChoices) CountsLoad() {}
