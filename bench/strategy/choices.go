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

// Heads balances records of frequent keys between many partitions and those of
// others between two: see [salting.Heads]. It is w-choices, d-choices, greedy-d and
// round-robin-head.
type Heads struct {
	Head   HeadDetection   `json:"head,omitempty" jsonschema_description:"Which keys are frequent is detected by each producer or known, as the scenario states mean rates. Default detected."`
	Above  *units.Share    `json:"above,omitempty" jsonschema:"minimum=0.00001,exclusiveMaximum=1,example=1%" jsonschema_description:"Share of all records above which a key is frequent. Default: a fifth of the even share of a partition."`
	Window *units.Duration `json:"window,omitempty" positive:"true" jsonschema:"example=1m" jsonschema_description:"How far producers look back to detect. Default: to the start."`

	way salting.HeadWay
}

// HeadDetection says how frequent keys are told from others.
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
func (h *Heads) Builder(at StreamInfo) (partition.Builder, error) {
	heads := salting.Heads{Client: at.Client, Unkeyed: at.Unkeyed, Way: h.way, Seed: at.Seed}
	if h.Above != nil {
		heads.Share = float64(*h.Above)
	}
	if h.Window != nil {
		heads.Window = int64(*h.Window)
	}
	if h.Head == headKnown {
		heads.Rates = at.Rates.Mean()
		return heads.Builder(), nil
	}
	return func(keys *partition.KeyTable, partitions int) (partition.Router, error) {
		counted := heads
		share := counted.Share
		if share == 0 {
			share = 1 / float64(5*partitions)
		}
		counted.Counters = counters(10/share, keys)
		if err := checkCounters(counted.Counters, at.Producers); err != nil {
			return nil, fmt.Errorf("%w: write head: known, or a larger share above", err)
		}
		return counted.Builder()(keys, partitions)
	}, nil
}

// counters returns how many counters a producer has that could use so many: one for
// each key is enough.
func counters(highest float64, keys *partition.KeyTable) int {
	return int(max(1, min(math.Ceil(highest), float64(keys.Len()))))
}

// maxCounters is how many counters all producers may have together, at 60 bytes each,
// or twice that with a window.
const maxCounters = 1 << 24

func checkCounters(each, producers int) error {
	if producers = max(1, producers); each > maxCounters/producers {
		return fmt.Errorf("%d producers of %d counters each to detect frequent keys take too much memory: want %d in all", producers, each, maxCounters)
	}
	return nil
}

// CountsLoad implements LoadCounting.
func (*Heads) CountsLoad() {}

// LeastLoaded ignores keys: see [salting.LeastLoaded].
type LeastLoaded struct {
	Count LoadScope `json:"count,omitempty" jsonschema_description:"Loads are those of each producer or of all, which no real one knows. Default producer."`
}

// LoadScope says whose records are counted.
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

func newHeads(way salting.HeadWay) *Heads { return &Heads{Head: headDetected, way: way} }

// TwoChoices balances records of each key between two partitions: see
// [salting.TwoChoices].
type TwoChoices struct{}

// Builder implements Strategy.
func (*TwoChoices) Builder(at StreamInfo) (partition.Builder, error) {
	return salting.TwoChoices{Client: at.Client, Unkeyed: at.Unkeyed, Seed: at.Seed}.Builder(), nil
}

// CountsLoad implements LoadCounting.
func (*TwoChoices) CountsLoad() {}

// LagChoices sends records of each key to the one of two partitions with less lag:
// see [salting.LagChoices].
type LagChoices struct {
	Every  units.Duration  `json:"every,omitempty" positive:"true" jsonschema:"example=1s" jsonschema_description:"How far observations of the lag are apart. Default 1s."`
	Delay  *units.Duration `json:"delay,omitempty" jsonschema:"example=5s" jsonschema_description:"How old an observation is when producers get it. Default 1s."`
	AddOwn bool            `json:"addOwn,omitempty" jsonschema_description:"Producers add what they have sent since. Default: they do not."`
}

const defaultLagInterval = units.Duration(time.Second)

// minLagInterval keeps the simulation fast, because every lag sample ends a batch of records.
const minLagInterval = units.Duration(time.Millisecond)

// Check implements config.Checker.
func (l *LagChoices) Check() (string, *config.Problem) {
	if l.Every < minLagInterval {
		return "every", config.Problemf("write for example 1s", "%s is less than %s", l.Every, minLagInterval)
	}
	return "", nil
}

// Builder implements Strategy.
func (l *LagChoices) Builder(at StreamInfo) (partition.Builder, error) {
	return salting.LagChoices{
		TwoChoices: salting.TwoChoices{Client: at.Client, Unkeyed: at.Unkeyed, Seed: at.Seed},
		Every:      int64(l.Every), Delay: int64(*l.Delay), AddOwn: l.AddOwn,
	}.Builder(), nil
}

// CountsLoad implements LoadCounting.
func (*LagChoices) CountsLoad() {}
