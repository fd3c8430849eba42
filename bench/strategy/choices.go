package strategy

import (
	"fmt"
	"math"

	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
	"github.com/keyspread/keyspread/salting"
)

// WChoices is like [TwoChoices], except that a record of a frequent key goes to the least loaded of all partitions. A key is
// frequent if it has more than 1/(5N) of the keyed records, on a topic of N partitions. See [salting.Heads] for the algorithm
// and its source.
type WChoices struct {
	// Head says how a producer finds the frequent keys, which are the head of the distribution. With "detected", the default,
	// each producer counts its own records. With "known", it is given the true mean rates in advance.
	Head string `json:"head,omitempty" enum:"detected,known" help:"Frequent keys are detected by each producer (default) or known in advance."`
}

// Builder implements Strategy.
func (s *WChoices) Builder(info StreamInfo) (routers.Builder, error) {
	return headBuilder(s.Head, salting.WChoices, info), nil
}

// DChoices is like [WChoices], but lets a frequent key choose among only as many partitions as are needed to balance the load.
type DChoices WChoices

// Builder implements Strategy.
func (s *DChoices) Builder(info StreamInfo) (routers.Builder, error) {
	return headBuilder(s.Head, salting.DChoices, info), nil
}

// headBuilder returns the routers of W-Choices or D-Choices. The head is the set of frequent keys.
func headBuilder(head string, policy salting.HeadPolicy, info StreamInfo) routers.Builder {
	heads := salting.Heads{Client: info.Topic.Client, Unkeyed: info.Unkeyed, Policy: policy, Seed: info.Seed}
	if head == "known" {
		heads.Rates = info.Rates.Mean()
		return heads.Builder()
	}
	return func(keys *keytable.Table, partitions int) (routers.Router, error) {
		counted := heads
		// The threshold of 1/(5N) is the paper's; see [salting.Heads]. Two choices are proven to balance keys below it.
		const headDivisor = 5
		counted.Share = 1 / float64(headDivisor*partitions)
		counted.Counters = counters(countersPerHotKey/counted.Share, keys)
		if err := checkCounters(counted.Counters, info.Producers); err != nil {
			return nil, fmt.Errorf("%w; let the head be known", err)
		}
		return counted.Builder()(keys, partitions)
	}
}

// countersPerHotKey sizes a Space-Saving sketch. At most 1/s keys can have a share of s, and a sketch with c counters
// overestimates a share by at most 1/c (Metwally et al., 2005). Ten counters per possible hot key thus bound the error
// at a tenth of the threshold. Fewer would save memory, and blur the line between hot and cold keys.
const countersPerHotKey = 10

// counters caps the size of a frequency sketch at the number of keys.
func counters(upper float64, keys *keytable.Table) int {
	return int(max(1, min(math.Ceil(upper), float64(keys.Len()))))
}

// maxCounters limits the total sketch size over all producers. A counter takes 60 bytes, or 120 with a window, so this
// allows 1 to 2 GB.
const maxCounters = 1 << 24

func checkCounters(each, producers int) error {
	if producers = max(1, producers); each > maxCounters/producers {
		return fmt.Errorf("%d producers with %d counters each exceed the limit of %d counters", producers, each, maxCounters)
	}
	return nil
}

// TwoChoices gives each key two candidate partitions. A producer sends each record to the candidate to which it has sent fewer
// records so far. That needs no detection of hot keys, but almost every key loses its order, and the load of a hot key is at
// best halved. See [salting.TwoChoices].
type TwoChoices struct{}

// Builder implements Strategy.
func (*TwoChoices) Builder(info StreamInfo) (routers.Builder, error) {
	return salting.TwoChoices{Client: info.Topic.Client, Unkeyed: info.Unkeyed, Seed: info.Seed}.Builder(), nil
}
