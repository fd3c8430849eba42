package bench

import (
	"fmt"
	"math"

	"github.com/invopop/jsonschema"

	"github.com/keyspread/keyspread/bench/config"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/salting"
)

// Heads balances records of frequent keys between many partitions and those of
// others between two: see [salting.Heads]. It is w-choices, d-choices, greedy-d and
// round-robin-head.
type Heads struct {
	Head   HeadKnowledge `json:"head,omitempty" jsonschema_description:"Which keys are frequent is detected by each producer or known, as the scenario states mean rates. Default detected."`
	Above  *Share        `json:"above,omitempty" jsonschema:"example=1 %" jsonschema_description:"Share of all records above which a key is frequent. Default: a fifth of the even share of a partition."`
	Window *Duration     `json:"window,omitempty" positive:"true" jsonschema:"example=1m" jsonschema_description:"How far producers look back to detect. Default: to the start."`

	way salting.HeadWay
}

// HeadKnowledge says how frequent keys are told from others.
type HeadKnowledge string

const (
	headDetected HeadKnowledge = "detected"
	headKnown    HeadKnowledge = "known"
)

// Names implements config.Enum.
func (HeadKnowledge) Names() []string { return []string{string(headDetected), string(headKnown)} }

// JSONSchema lists the names.
func (n HeadKnowledge) JSONSchema() *jsonschema.Schema { return enumSchema(n.Names()) }

func newHeads(way salting.HeadWay) func() Strategy {
	return func() Strategy { return &Heads{Head: headDetected, way: way} }
}

// leastShare is the least share of a frequent key that is not the default: to detect
// it a producer counts ten times as many keys as can have it.
const leastShare = 1e-5

// Check implements config.Checker.
func (h *Heads) Check() (string, *config.Problem) {
	switch {
	case h.Above != nil && !(*h.Above >= leastShare && *h.Above < 1):
		return "above", config.Problemf("write for example 1 %", "%s is not from %s to less than 100 %%", decimal(float64(*h.Above)), decimal(leastShare))
	case h.Window != nil && h.Head == headKnown:
		return "window", config.Problemf("write head: detected", "known keys need no window to detect them")
	}
	return "", nil
}

// Builder implements Strategy.
func (h *Heads) Builder(at StreamFacts) (partition.Builder, error) {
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
func counters(most float64, keys *partition.KeyTable) int {
	return int(max(1, min(math.Ceil(most), float64(keys.Len()))))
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

// forgets implements forgetful.
func (*Heads) forgets() string { return forgetsCounts }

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

// JSONSchema lists the names.
func (n LoadScope) JSONSchema() *jsonschema.Schema { return enumSchema(n.Names()) }

// Builder implements Strategy.
func (l *LeastLoaded) Builder(StreamFacts) (partition.Builder, error) {
	return salting.LeastLoaded{Global: l.Count == loadOfAll}.Builder(), nil
}

// forgets implements forgetful.
func (*LeastLoaded) forgets() string { return forgetsCounts }
