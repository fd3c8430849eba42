package bench

import (
	"github.com/keyspread/keyspread/bench/workload"
	"github.com/keyspread/keyspread/partition"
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
	Builder(StreamInfo) (partition.Builder, error)
}

// A StrategyFunc is a Strategy without parameters that are shown.
type StrategyFunc func(StreamInfo) (partition.Builder, error)

// Builder implements Strategy.
func (f StrategyFunc) Builder(s StreamInfo) (partition.Builder, error) { return f(s) }

// MarshalJSON says that there are no parameters.
func (StrategyFunc) MarshalJSON() ([]byte, error) { return []byte("{}"), nil }

// A LoadCounting strategy balances by per-producer load counters, which reset when partitions are added.
type LoadCounting interface{ CountsLoad() }

// StreamInfo are what a strategy may know of the stream that it routes.
type StreamInfo struct {
	Client     *partition.Client // that writes the topic, in the encoding of its keys
	Unkeyed    partition.Unkeyed // how its producers place records without a key
	Encoding   partition.KeyEncoding
	Keys       *partition.KeyTable // of the stream; a Builder is given the same
	Rates      *workload.Rates     // of each key, as the scenario states them
	Seed       uint64              // of all that is random in the router
	Partitions int                 // of the topic, the most in the run

	OnHotKeys func(keys int) // unless nil, is told how many keys are hot at some time

	Tenants   *TenantInfo // nil if there are none
	Producers int         // of the stream, 1 or more; 0: unknown, 1 is taken
	// OnDetect, unless it is nil, is told by a strategy whose producers detect hot keys
	// which really are. It returns what is to be told of each switch.
	OnDetect func(truth hotkeys.Source) func(hotkeys.Switch)
}

// ClientBuilder returns the Builder of what the client does, to be wrapped. A client that needs
// the loads of all keys is given their mean rates.
func (s StreamInfo) ClientBuilder() partition.Builder {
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
