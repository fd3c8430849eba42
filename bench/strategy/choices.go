package strategy

import (
	"fmt"
	"math"
	"time"

	"github.com/keyspread/keyspread/bench/config"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/salting"
)

// Heads spreads frequent keys (the head of the distribution) over many partitions and other keys
// over two. It implements w-choices, d-choices, greedy-d and round-robin-head; see
// [salting.Heads].
type Heads struct {
	Head   HeadDetection   `json:"head,omitempty" help:"Frequent keys are detected by each producer (default) or known in advance."`
	Above  *units.Share    `json:"above,omitempty" jsonschema:"minimum=0.00001,exclusiveMaximum=1,example=1%" help:"Share of records above which a key is frequent. Default: a fifth of the mean partition load."`
	Window *units.Duration `json:"window,omitempty" positive:"true" jsonschema:"example=1m" help:"Detection window. Default: the whole run so far."`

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

// Rules lists the invalid combinations of fields.
func (Heads) Rules() []config.Rule {
	return []config.Rule{
		config.Forbid("window head=known", "window", "applies only to detection", "set head: detected"),
	}
}

// Builder implements Strategy.
func (h *Heads) Builder(info StreamInfo) (partition.Builder, error) {
	heads := salting.Heads{Client: info.Client, Unkeyed: info.Unkeyed, Policy: h.policy, Seed: info.Seed}
	if h.Above != nil {
		heads.Share = float64(*h.Above)
	}
	if h.Window != nil {
		heads.Window = int64(*h.Window)
	}
	if h.Head == headKnown {
		heads.Rates = info.Rates.Mean()
		return heads.Builder(), nil
	}
	return func(keys *partition.KeyTable, partitions int) (partition.Router, error) {
		counted := heads
		share := counted.Share
		if share == 0 {
			share = 1 / float64(5*partitions)
		}
		counted.Counters = counters(10/share, keys)
		if err := checkCounters(counted.Counters, info.Producers); err != nil {
			return nil, fmt.Errorf("%w; set head: known or increase above", err)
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

// LeastLoaded ignores keys and picks the least loaded partition. See [salting.LeastLoaded].
type LeastLoaded struct {
	Count LoadScope `json:"count,omitempty" help:"Count load per producer (default), or over all producers as an ideal reference."`
}

// LoadScope selects whether load is counted per producer or globally.
type LoadScope string

const (
	loadOfProducer LoadScope = "producer"
	loadOfAll      LoadScope = "all"
)

// Names implements config.Enum.
func (LoadScope) Names() []string { return []string{string(loadOfProducer), string(loadOfAll)} }

// Builder implements Strategy.
func (l *LeastLoaded) Builder(StreamInfo) (partition.Builder, error) {
	return salting.LeastLoaded{Global: l.Count == loadOfAll}.Builder(), nil
}

// CountsLoad implements LoadCounting.
func (*LeastLoaded) CountsLoad() {}

func newHeads(policy salting.HeadPolicy) *Heads { return &Heads{Head: headDetected, policy: policy} }

// TwoChoices picks the less loaded of two candidate partitions per key. See [salting.TwoChoices].
type TwoChoices struct{}

// Builder implements Strategy.
func (*TwoChoices) Builder(info StreamInfo) (partition.Builder, error) {
	return salting.TwoChoices{Client: info.Client, Unkeyed: info.Unkeyed, Seed: info.Seed}.Builder(), nil
}

// CountsLoad implements LoadCounting.
func (*TwoChoices) CountsLoad() {}

// LagChoices picks the partition with less lag from two candidates per key. See
// [salting.LagChoices].
type LagChoices struct {
	Every  units.Duration  `json:"every,omitempty" positive:"true" jsonschema:"example=1s" help:"Interval between lag samples. Default 1s."`
	Delay  *units.Duration `json:"delay,omitempty" jsonschema:"example=5s" help:"Age of a sample when producers receive it. Default 1s."`
	AddOwn bool            `json:"addOwn,omitempty" help:"Producers add the records that they have sent since the sample."`
}

const defaultLagInterval = units.Duration(time.Second)

// minLagInterval is the shortest allowed interval between lag samples. Each sample interrupts the
// simulator's batching.
const minLagInterval = units.Duration(time.Millisecond)

// Check implements config.Checker.
func (l *LagChoices) Check() (string, *config.Problem) {
	if l.Every < minLagInterval {
		return "every", config.Problemf("use a value such as 1s", "%s is less than %s", l.Every, minLagInterval)
	}
	return "", nil
}

// Builder implements Strategy.
func (l *LagChoices) Builder(info StreamInfo) (partition.Builder, error) {
	return salting.LagChoices{
		TwoChoices: salting.TwoChoices{Client: info.Client, Unkeyed: info.Unkeyed, Seed: info.Seed},
		Interval:   int64(l.Every), Delay: int64(*l.Delay), AddOwn: l.AddOwn,
	}.Builder(), nil
}

// CountsLoad implements LoadCounting.
func (*LagChoices) CountsLoad() {}
