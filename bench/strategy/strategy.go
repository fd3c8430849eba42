// Package strategy is the registry of partitioning strategies that scenarios can compare.
// It defines their parameters; the routers are in packages partition, salting and tenancy.
//
// To add a strategy, write a parameter struct that implements [Strategy] and add one entry to
// registry.go. The YAML syntax, JSON schema and result labels follow from its struct tags.
package strategy

import (
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
)

// A Strategy assigns records to partitions. Built-in strategies are pointers to parameter structs
// that package config can decode.
type Strategy interface {
	// Builder returns a router builder for the stream, or an error if the strategy does not apply
	// to it.
	Builder(StreamInfo) (partition.Builder, error)
}

// Func adapts a function to a Strategy without parameters.
type Func func(StreamInfo) (partition.Builder, error)

// Builder implements Strategy.
func (f Func) Builder(s StreamInfo) (partition.Builder, error) { return f(s) }

// MarshalJSON encodes an empty set of parameters.
func (Func) MarshalJSON() ([]byte, error) { return []byte("{}"), nil }

// A LoadCounting strategy balances by per-producer load counters, which reset when partitions are added.
type LoadCounting interface{ CountsLoad() }

// StreamInfo describes the stream that a strategy routes.
type StreamInfo struct {
	Client     *partition.Client // the producer client, configured for Encoding
	Unkeyed    partition.Unkeyed // placement of records without a key
	Encoding   partition.KeyEncoding
	Keys       *partition.KeyTable // the table that the builder will receive
	Rates      *traffic.Rates      // true rate of each key
	Seed       uint64              // random seed for the router
	Partitions int                 // largest partition count during the run

	OnHotKeys func(keys int) // if set, receives the number of keys that are ever hot, or detected as hot so far

	Tenants   *TenantInfo // nil if the workload has no tenants
	Producers int         // number of producers; 0 means 1
}

// ClientBuilder returns a builder for the client's own partitioner, which other strategies wrap.
func (s StreamInfo) ClientBuilder() partition.Builder {
	return partition.NewMapping(s.Client, s.Unkeyed)
}

// KeyHash uses the client's own partitioner.
type KeyHash struct{}

// Builder implements Strategy.
func (*KeyHash) Builder(s StreamInfo) (partition.Builder, error) { return s.ClientBuilder(), nil }

// RoundRobin ignores keys and cycles through the partitions.
type RoundRobin struct{}

// Builder implements Strategy.
func (*RoundRobin) Builder(StreamInfo) (partition.Builder, error) {
	return partition.NewRoundRobin(), nil
}

// Sticky ignores keys and fills one batch at a time.
type Sticky struct{}

// Builder implements Strategy.
func (*Sticky) Builder(s StreamInfo) (partition.Builder, error) {
	return partition.NewSticky(s.Unkeyed), nil
}
