package bench

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/invopop/jsonschema"

	"github.com/keyspread/keyspread/bench/config"
	"github.com/keyspread/keyspread/bench/workload"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/salting"
	"github.com/keyspread/keyspread/salting/hotkeys"
)

// A Strategy is a way of placing records, with its parameters. Those of this package
// are pointers to structs whose fields are written in scenarios by their json tags;
// one of another package is compared with [Scenario.AddStrategy].
//
// To add one here write a file with the struct and a line in strategies. A
// [config.Checker] says what is wrong with its parameters.
type Strategy interface {
	// Builder returns the Builder of its router for a stream. The error says why the
	// strategy cannot route it.
	Builder(StreamFacts) (partition.Builder, error)
}

// A StrategyFunc is a Strategy without parameters that are shown.
type StrategyFunc func(StreamFacts) (partition.Builder, error)

// Builder implements Strategy.
func (f StrategyFunc) Builder(s StreamFacts) (partition.Builder, error) { return f(s) }

// MarshalJSON says that there are no parameters.
func (StrategyFunc) MarshalJSON() ([]byte, error) { return []byte("{}"), nil }

// A forgetful strategy has routers that know what came before, and does not hand
// it on to those for more partitions.
type forgetful interface {
	// forgets says what, in a sentence.
	forgets() string
}

const forgetsCounts = "each producer forgets its counts when partitions are added"

// StreamFacts are what a strategy may know of the stream that it routes.
type StreamFacts struct {
	Client     *partition.Client // that writes the topic, in the encoding of its keys
	Unkeyed    partition.Unkeyed // how its producers place records without a key
	Encoding   partition.KeyEncoding
	Keys       *partition.KeyTable // of the stream; a Builder is given the same
	Rates      *workload.Rates     // of each key, as the scenario states them
	Seed       uint64              // of all that is random in the router
	Partitions int                 // of the topic, the most in the run

	HotKeys func(keys int) // unless nil, is told how many keys are hot at some time

	Tenants   *TenantFacts // nil if there are none
	Producers int          // of the stream, 1 or more; 0: unknown, 1 is taken
	// Detects, unless it is nil, is told by a strategy whose producers detect hot keys
	// which really are. It returns what is to be told of each switch.
	Detects func(truth hotkeys.Source) func(hotkeys.Switch)
}

// Plain returns the Builder of what the client does, to be wrapped. A client that needs
// the loads of all keys is given their mean rates.
func (s StreamFacts) Plain() partition.Builder {
	plain := partition.NewMapping(s.Client, s.Unkeyed)
	if !s.Client.NeedsLoads() || s.Rates == nil {
		return plain
	}
	return func(keys *partition.KeyTable, partitions int) (partition.Router, error) {
		if keys != s.Keys { // of a wrapper
			return plain(keys, partitions)
		}
		loads := make([]int64, keys.Len())
		for i, rate := range s.Rates.Mean() {
			loads[i] = int64(rate*1e6 + 0.5)
		}
		weighed, err := keys.WithRecords(loads)
		if err != nil {
			return nil, err
		}
		return plain(weighed, partitions)
	}
}

// strategies are all there are: the name, what it does in a sentence, and its
// default parameters.
var strategies = []option[Strategy]{
	{"key-hash", "What the client does by itself: a key always goes to one partition.", func() Strategy { return &KeyHash{} }},
	{"round-robin", "Partitions in turn, whatever the key.", func() Strategy { return &RoundRobin{} }},
	{"sticky", "One partition for a batch at a time, whatever the key.", func() Strategy { return &Sticky{} }},
	{"salted", "Hot keys are split into several, such as user-8831#0 to #7.", func() Strategy { return &Salted{Salts: 8, Choose: "random", Place: "hashed"} }},
	{"isolated", "Hot keys have partitions of their own.", func() Strategy { return &Isolated{Partitions: 1, Place: "hashed"} }},
	{"two-choices", "Each record goes to the less loaded of two partitions of its key.", func() Strategy { return &TwoChoices{} }},
	{"w-choices", "Records of frequent keys go to the least loaded of all partitions, others as with two-choices.", newHeads(salting.WChoices)},
	{"d-choices", "Records of frequent keys go to the least loaded of as many partitions as are needed, others as with two-choices.", newHeads(salting.DChoices)},
	{"greedy-d", "Records of frequent keys go to the least loaded of as many partitions as each needs, others as with two-choices.", newHeads(salting.GreedyD)},
	{"round-robin-head", "Records of frequent keys go to all partitions in turn, others as with two-choices.", newHeads(salting.RoundRobin)},
	{"lag-choices", "Each record goes to that of two partitions of its key on which fewer records wait, as far as was known a while ago.", func() Strategy { return &LagChoices{Every: defaultLagEvery, Delay: defaultLagDelay} }},
	{"least-loaded", "Each record goes to the least loaded partition, whatever the key.", func() Strategy { return &LeastLoaded{Count: loadOfProducer} }},
	{"shared", "Tenants share all partitions, as the client places them.", func() Strategy { return &Shared{} }},
	{"dedicated", "Some tenants have partitions of their own.", func() Strategy { return &Dedicated{Partitions: 1} }},
	{"tiered", "Groups of tenants have partitions of their own.", func() Strategy { return &Tiered{} }},
	{"shuffle-shard", "Each tenant uses a few of all partitions, hardly two the same ones.", func() Strategy { return &ShuffleShard{Partitions: 3} }},
}

// A StrategyOf is a strategy of a scenario.
type StrategyOf struct{ chosen[Strategy] }

// NewStrategy returns a strategy by its name, with default parameters. The error
// lists the names.
func NewStrategy(name string) (StrategyOf, error) {
	var s StrategyOf
	for _, o := range strategies {
		if o.name == name {
			s.Choose(name)
			return s, nil
		}
	}
	return s, fmt.Errorf("unknown strategy %s: %s", config.Quote(name), config.Suggest(name, s.Names()))
}

// Strategies lists the names of all strategies with what each does in a sentence.
func Strategies() (list [][2]string) {
	for _, o := range strategies {
		list = append(list, [2]string{o.name, o.about})
	}
	return list
}

// Names implements config.Choice.
func (s *StrategyOf) Names() []string { return namesOf(strategies) }

// Choose implements config.Choice.
func (s *StrategyOf) Choose(name string) any { return s.choose(strategies, name) }

// JSONSchema describes it.
func (StrategyOf) JSONSchema() *jsonschema.Schema { return choiceSchema(strategies) }

// Name returns the name in the registry.
func (s StrategyOf) Name() string { return s.name }

// Label returns the name with the parameters that are not the defaults, such as
// salted(above=500/s, salts=16), and with others that are named.
func (s StrategyOf) Label(named ...string) string {
	defaults := map[string]string{}
	if !isNil(s.defaults) {
		for _, f := range s.fields(s.defaults) {
			defaults[f.name] = string(f.value)
		}
	}
	var parts []string
	for _, f := range s.fields(s.chosen.parameters) {
		if value, same := defaults[f.name]; !same || value != string(f.value) || slices.Contains(named, f.name) {
			parts = append(parts, f.name+"="+f.text())
		}
	}
	if len(parts) == 0 {
		return s.name
	}
	return s.name + "(" + strings.Join(parts, ", ") + ")"
}

// Parameters returns all parameters as JSON, an object.
func (s StrategyOf) Parameters() json.RawMessage {
	text, err := parametersJSON(s.parameters, s.defaults)
	if err != nil {
		panic(err) // whoever takes parameters in has marshalled them
	}
	return text
}

// same reports whether two do the same.
func (s StrategyOf) same(other StrategyOf) bool {
	return s.name == other.name && string(s.Parameters()) == string(other.Parameters())
}

// fields returns the parameters in their order, none if they are no struct.
func (s StrategyOf) fields(of Strategy) []parameter {
	if !hasFields(of) {
		return nil
	}
	list, err := parameters(of, s.defaults)
	if err != nil {
		panic(err)
	}
	return list
}

func isNil(s Strategy) bool { return s == nil }
