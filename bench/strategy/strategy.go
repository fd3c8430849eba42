package strategy

import (
	"time"

	"github.com/keyspread/keyspread/bench/units"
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

// A Func is a Strategy without parameters that are shown.
type Func func(StreamInfo) (partition.Builder, error)

// Builder implements Strategy.
func (f Func) Builder(s StreamInfo) (partition.Builder, error) { return f(s) }

// MarshalJSON says that there are no parameters.
func (Func) MarshalJSON() ([]byte, error) { return []byte("{}"), nil }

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

// KeyHash is what the client does: see [partition.NewMapping].
type KeyHash struct{}

// Builder implements Strategy.
func (*KeyHash) Builder(s StreamInfo) (partition.Builder, error) { return s.ClientBuilder(), nil }

// RoundRobin ignores keys: see [partition.NewRoundRobin].
type RoundRobin struct{}

// Builder implements Strategy.
func (*RoundRobin) Builder(StreamInfo) (partition.Builder, error) {
	return partition.NewRoundRobin(), nil
}

// Sticky ignores keys: see [partition.NewSticky]. How producers batch is a property
// of the topic, unless it is given here.
type Sticky struct {
	Until  StickyUntil     `json:"until,omitempty" jsonschema_description:"Bytes (KIP-794) or batch (KIP-480). Default: as the topic's producers."`
	Batch  *units.Size     `json:"batch,omitempty" positive:"true" jsonschema:"maximum=2147483647,example=16KiB" jsonschema_description:"batch.size. Default: as the topic's producers."`
	Linger *units.Duration `json:"linger,omitempty" jsonschema_description:"linger.ms. Default: as the topic's producers."`
}

// Builder implements Strategy.
func (s *Sticky) Builder(at StreamInfo) (partition.Builder, error) {
	return partition.NewSticky(ProducerSpec{Sticky: s.Until, Batch: s.Batch, Linger: s.Linger}.Apply(at.Unkeyed)), nil
}

// Apply returns the parameters of a producer with those that are given here.
func (p ProducerSpec) Apply(u partition.Unkeyed) partition.Unkeyed {
	switch p.Sticky {
	case StickyUntil(partition.UntilBatch.String()):
		u.Until = partition.UntilBatch
	case StickyUntil(partition.UntilBytes.String()):
		u.Until = partition.UntilBytes
	}
	if p.Batch != nil {
		u.BatchBytes = int(*p.Batch)
	}
	if p.Linger != nil {
		u.Linger = time.Duration(*p.Linger)
	}
	return u
}

// A ProducerSpec is how a producer batches; see [partition.Unkeyed].
type ProducerSpec struct {
	Sticky StickyUntil     `json:"sticky,omitempty" jsonschema_description:"When a sticky producer leaves a partition: after bytes (KIP-794) or after a batch (KIP-480)."`
	Batch  *units.Size     `json:"batch,omitempty" positive:"true" jsonschema:"maximum=2147483647,example=16KiB" jsonschema_description:"batch.size"`
	Linger *units.Duration `json:"linger,omitempty" jsonschema_description:"linger.ms"`
}

func (StickyUntil) Names() []string {
	return []string{partition.UntilBytes.String(), partition.UntilBatch.String()}
}

// StickyUntil selects when a sticky producer switches partitions: "bytes" or "batch".
type StickyUntil string
