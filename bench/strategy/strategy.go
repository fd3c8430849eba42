// Package strategy describes the ways to place and consume records that an experiment can compare.
//
// Start with [KeyHash], which is what producers do by default. For hot keys, compare it with [Salted], [Isolated],
// [Pinned], [Overflow] and [Threads]. For tenants, compare it with the [Protections]. Pass
// pointers, and leave a field at zero for its default. The routers are in packages routers, salting and tenancy.
//
// A strategy of your own implements [Strategy]; the examples of package bench have one. If the key alone decides the
// partition, [Partitioner] is enough. A strategy declares what it does beyond routing through optional interfaces: [Sizer],
// [KeyDropper], [ThreadUser], [ShareGroupUser], [TenantPolicy], [Diverter], [RateFollower] and [PartitionerKeeper].
package strategy

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/internal/sizing"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
)

// A Strategy assigns records to partitions. The tags of the built-in ones give the range and purpose of each field.
//
// To count the keys that move, a run ends by routing further records of each key that had fewer than two, unless the
// router is a [routers.FixedRouter] that knows the key.
//
// For invented keys, a strategy is built many times, for keys with other numbers in their names. If its router gives every
// key a fixed slot, most of those tables have only the largest keys and a sample of the others.
type Strategy interface {
	// Builder returns a router builder for the stream, or an error if the strategy does not apply
	// to it.
	Builder(StreamInfo) (routers.Builder, error)
}

// A Sizer is a Strategy whose default sizes follow from the traffic, such as the number of keys that it isolates.
type Sizer interface {
	// Sized returns a copy with those sizes filled in, which routes the stream as the original does.
	Sized(StreamInfo) (Strategy, error)
}

// StreamInfo describes the stream that a strategy routes.
type StreamInfo struct {
	Topic   partition.Topic       // with the largest partition count of the run
	Unkeyed routers.Unkeyed       // placement of records without a key
	Keys    *keytable.Table       // the table that the builder will receive
	Rates   *traffic.Rates        // true rate of each key
	Peaks   func() *traffic.Peaks // the largest keys, by which strategies size themselves
	Window  time.Duration         // over which utilisation is judged; 0 if that is unknown
	Seed    uint64                // random seed for the router

	OnHotKeys func(keys int)        // if set, receives the number of keys that are ever hot, or detected as hot so far
	OnFinding func(finding.Finding) // if set, receives doubts about the strategy
	// OnNamedKey, if set, receives the index of each key that the strategy knows by its name. Such a key counts as real,
	// and keeps that name while the other invented keys get new ones.
	OnNamedKey func(key int)

	// TenantPeaks returns the result of [MeasureTenants] for the start of the run. It needs Tenants.
	TenantPeaks func() *TenantPeaks
	// Quotas returns the default rates of [Quota] for the routing of a strategy. It needs Tenants, and is nil if only the
	// routing is asked for.
	Quotas func(Strategy) (*metrics.Quotas, error)

	Tenants     *TenantInfo // nil if the workload has no tenants
	Producers   int         // number of producers; 0 if the traffic states none, and then has one
	RecordBytes float64     // mean size of a record; 0 if the records have no sizes

	Throughput  units.Rate // of one consumer thread
	Threads     int        // consumer threads that share the partitions at the start; 0 means one per partition
	ThreadsEach int        // threads in one consumer that share its keys; 0 means 1
	// Owners returns the consumer of each of n partitions, when the group is formed.
	Owners func(n int) []int
}

// home returns the partition to which the client hashes a serialised key, or 0 if the client does not hash the key.
func (s StreamInfo) home(key []byte, n int) int {
	at, _ := s.Topic.Client.Place(key, n).Partition()
	return max(0, at)
}

// fit returns what sizes chosen salts, pins and isolation on n partitions.
func (s StreamInfo) fit(n int) *sizing.Fit {
	peaks := s.Peaks()
	fit := sizing.NewFit(peaks, func(rank int) int { return s.home(peaks.Keys[rank].Key, n) }, s.Owners(n), s.ThreadsEach)
	fit.Capacity = s.Throughput.PerSecond
	return fit
}

// limit returns the highest rate that a thread should have.
func (s StreamInfo) limit() float64 { return metrics.UtilisationLimit * s.Throughput.PerSecond }

func (s StreamInfo) reportHotKeys(keys int) {
	if s.OnHotKeys != nil {
		s.OnHotKeys(keys)
	}
}

// reportNamed passes keys to OnNamedKey, apart from those that the stream does not have.
func (s StreamInfo) reportNamed(keys []int32) {
	for _, key := range keys {
		if s.OnNamedKey != nil && key >= 0 {
			s.OnNamedKey(int(key))
		}
	}
}

// ClientBuilder returns a builder for the client's own partitioner, which other strategies wrap.
func (s StreamInfo) ClientBuilder() routers.Builder {
	return routers.NewMapping(s.Topic.Client, s.Unkeyed)
}

// KeyHash uses the client's own partitioner.
type KeyHash struct{}

// Builder implements Strategy.
func (*KeyHash) Builder(s StreamInfo) (routers.Builder, error) { return s.ClientBuilder(), nil }

// KeepsPartitioner implements PartitionerKeeper.
func (*KeyHash) KeepsPartitioner() bool { return true }

// Partitioner uses another partitioner than the topic's, such as one from [partition.FromFunc]. Beside [KeyHash], it
// compares two partitioners on the same records, and its keys moved are the cost of the switch. To run a partitioner
// beneath other strategies, make it the client of the topic instead.
type Partitioner struct {
	Client *partition.Client // nil means the Java client
}

// Builder implements Strategy.
func (p Partitioner) Builder(s StreamInfo) (routers.Builder, error) {
	return routers.NewMapping(p.client().ForEncoding(s.Topic.Encoding), s.Unkeyed), nil
}

// String returns the name of the client.
func (p Partitioner) String() string { return p.client().Name }

func (p Partitioner) client() *partition.Client {
	return partition.Topic{Client: p.Client}.WithDefaults().Client
}

// NoKey sends every record without its key, and leaves the partition to the client's rule for null keys. The simulation
// still knows the keys, and so counts the order that is lost.
type NoKey struct{}

// Builder implements Strategy. It fails for a client that does not spread null keys.
func (*NoKey) Builder(s StreamInfo) (routers.Builder, error) {
	switch client := s.Topic.Client; {
	case client.Null.Decides() || client.Null == partition.Refused:
		return nil, fmt.Errorf("client %s does not spread records without a key; use the round-robin strategy", client.Name)
	case client.Null == partition.Sticky:
		return routers.NewSticky(s.Unkeyed), nil
	}
	return routers.NewRoundRobin(), nil
}

// DropsKeys implements KeyDropper.
func (*NoKey) DropsKeys() bool { return true }

// RoundRobin drops the keys and cycles through the partitions.
type RoundRobin struct{}

// Builder implements Strategy.
func (*RoundRobin) Builder(StreamInfo) (routers.Builder, error) {
	return routers.NewRoundRobin(), nil
}

// DropsKeys implements KeyDropper.
func (*RoundRobin) DropsKeys() bool { return true }

// Sticky drops the keys and fills one batch at a time.
type Sticky struct{}

// Builder implements Strategy.
func (*Sticky) Builder(s StreamInfo) (routers.Builder, error) {
	return routers.NewSticky(s.Unkeyed), nil
}

// DropsKeys implements KeyDropper.
func (*Sticky) DropsKeys() bool { return true }

// checkEnum accepts the valid values of an enumerated field, and the empty string for its default.
func checkEnum(field, value string, valid ...string) error {
	if value == "" || slices.Contains(valid, value) {
		return nil
	}
	return finding.Invalid(field, "choose from "+strings.Join(valid, ", "), "unknown value %q", value)
}
