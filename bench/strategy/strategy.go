// Package strategy has the partitioning strategies that a bench.Experiment compares, such as key hashing, salting and hot-key
// isolation, and lets you add your own. A strategy decides to which partition a producer sends each record. Some strategies
// also change how the consumers read the topic.
//
// # A strategy of your own
//
// Call [FromFunc] with a name and a constructor. The constructor runs when a producer starts, and returns a function from a
// record to a partition. This strategy sends the largest key to each partition in turn:
//
//	mine := strategy.FromFunc("rotation", func(p strategy.Producer) func(strategy.Record) int {
//		largest, sent := p.LargestKeys(1)[0].Name, 0
//		return func(r strategy.Record) int {
//			if r.Key != largest {
//				return r.ClientPartition // Leave the record where the Kafka client would send it.
//			}
//			sent++
//			return sent % p.Partitions
//		}
//	})
//
// Do not look for a key by a name such as "user-0", because bench.Run renames generated keys. Ask [Producer.LargestKeys]
// instead, as above.
//
// The directory cmd/examples/ownstrategy has a complete program, which compares this strategy with salting and isolation,
// prints the table and saves a chart.
//
// # The built-in strategies
//
// List the strategies to compare in the field Strategies of a bench.Experiment. Pass the built-in ones as pointers, and leave
// a field at zero for its default:
//
//	e.Strategies = []strategy.Strategy{&strategy.KeyHash{}, &strategy.Salted{Salts: 4}, &strategy.Isolated{}, mine}
//
// Put [KeyHash] first. It is what Kafka producers do by default, and reports take the first result as the baseline. The others
// are:
//
//   - For hot keys: [Salted], [Isolated], [Pinned] and [Overflow]. [ForHotKeys] returns the usual selection.
//   - For balance at the cost of the order of most or all keys: [TwoChoices], [WChoices], [DChoices], [NoKey], [RoundRobin]
//     and [Sticky].
//   - For more parallelism in the consumers: [Threads] and [ShareGroup].
//   - For protecting tenants from each other: [Quota], [Dedicated], [PerTenant], [ShuffleShard] and [FairQueue]. [Protections]
//     returns the usual selection.
//   - For another client's partitioner, or another hash function: [Partitioner].
//
// The struct tags of their fields give the valid range, and the help text for scenario files. The algorithms themselves are in
// the packages routers, salting and tenancy.
//
// # The batch interface
//
// Beneath FromFunc is the interface [Strategy], which receives a [StreamInfo] and builds a [routers.Router] that routes whole
// batches of records. Implement it only if you need more speed, a second topic, or a guarantee that keys stay in order. With
// FromFunc, a run can only observe which keys do. The example batchRouter of package bench shows how.
//
// Such a strategy declares anything that it does beyond routing through the optional interfaces [Sizer], [KeyDropper],
// [ThreadUser], [ShareGroupUser], [TenantPolicy], [Diverter], [RateFollower] and [PartitionerKeeper].
//
// # Terms
//
// The utilisation of a consumer is its load divided by its capacity. Strategies that choose their own parameters try to keep
// it within the target, which is 80% unless the experiment states another; see [StreamInfo.Target]. A peak rate is the mean
// rate in the busiest window, which by default lasts a minute. A share is a fraction from 0 to 1. A finding is a note or a
// warning that comes with a result; see [finding.Finding].
package strategy

import (
	"cmp"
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

// A Strategy decides to which partition each record is sent. To write your own, start with [FromFunc]. Implement this
// interface yourself if you need the speed of routing whole batches, or want to give guarantees about order.
//
// bench.Run calls Builder with a description of the traffic. It then calls the returned [routers.Builder] for each partition
// count of the run, and passes the records to the resulting [routers.Router]. The router writes a slot for each record. That
// is the partition number, unless the router has several topics; see [routers.Layout].
//
// Builder is called many times, also concurrently. So it must not modify the strategy, and all state belongs in the router.
//
// # Generated keys are renamed
//
// Do not look for a generated key by a name such as "user-0". A run builds the strategy for many key sets, which are random
// renamings of the generated keys, so that no strategy profits from a lucky hash. To find the largest key, call
// [StreamInfo.Peaks]. Recorded keys keep their names. See "The names of generated keys" in package [traffic].
//
// If the router gives every key a fixed slot, the key table of most key sets has only the largest keys and a sample of the
// others. So a key's index is valid only for the table that it came from.
//
// # Guaranteed or observed order
//
// A router guarantees which keys keep their order by implementing [routers.Splitter] or [routers.FixedRouter]. A
// [routers.AdaptiveRouter] declares that it decides at run time which keys to spread over several partitions.
//
// A router that implements none of the three is observed, as the function of FromFunc is. The run calls Builder a second time,
// sends test records of every key through that second router, and compares the outcome with what happens to the real records.
// bench.Result.SplitObserved is then true.
//
// To count the keys that move, a run also ends by routing test records of the keys that have had too few real ones, unless the
// router is a FixedRouter that knows the key. Test records are part of no load or latency.
type Strategy interface {
	// Builder returns the function that creates the routers for the stream. It returns an error if the strategy's parameters
	// are invalid, or if the strategy does not apply to this traffic. bench.Run wraps that error in a bench.StrategyError.
	Builder(StreamInfo) (routers.Builder, error)
}

// A Sizer is a [Strategy] with parameters whose defaults depend on the traffic, such as the number of keys to isolate. These
// parameters are called its sizes. A run calls Sized before Builder, and reports the returned strategy in
// bench.Result.Strategy.
type Sizer interface {
	// Sized returns a copy of the strategy with its sizes filled in. The copy must route the stream as the original does.
	Sized(StreamInfo) (Strategy, error)
}

// StreamInfo is what a [Strategy] knows in advance about the records that it will route, and about the topic and the
// consumers. bench.Run fills it in. A strategy from [FromFunc] gets the simpler [Producer] instead.
//
// Generated keys are renamed, so Keys may have "user-402917383" in place of "user-0", and another name at the next call. See
// "The names of generated keys" in package [traffic]. Use Peaks to find the largest key:
//
//	if keys := stream.Peaks().Keys; len(keys) > 0 {
//		largest := keys[0].Key // The serialised key, as it is in stream.Keys.
//		...
//	}
type StreamInfo struct {
	Topic   partition.Topic       // the topic, with the largest partition count of the run
	Unkeyed routers.Unkeyed       // how the client places records with a null key
	Keys    *keytable.Table       // the distinct keys; the routers.Builder receives this same table
	Rates   *traffic.Rates        // the expected records/s of each key, by its index in Keys
	Peaks   func() *traffic.Peaks // returns the largest keys with their peak rates, largest first
	Window  time.Duration         // the period over which utilisation is averaged; 0 if that is unknown
	Seed    uint64                // the seed from which the router must derive all its random choices

	// OnHotKeys lets a strategy report how many keys it ever treats as hot, for bench.Result.HotKeys. A router that detects
	// hot keys calls it with the total so far. It may be nil.
	OnHotKeys func(keys int)
	// OnFinding lets a strategy add a warning about itself to its result. It may be nil.
	OnFinding func(finding.Finding)
	// OnNamedKey lets a strategy report a key that it has looked up by name, with the key's index in Keys. The run then treats
	// that key as a real one, and renames only the other generated keys. It may be nil.
	OnNamedKey func(key int)

	// TenantPeaks returns the result of [MeasureTenants] for the topic and the consumer group at the start of the run. Call it
	// only if Tenants is not nil.
	TenantPeaks func() *TenantPeaks
	// Quotas returns the default rates of a [Quota], given that the records are routed by the strategy in its argument. Call
	// it only if Tenants is not nil. It is nil if the caller needs only the routing, and will apply no quota.
	Quotas func(Strategy) (*metrics.Quotas, error)

	Tenants     *TenantInfo // nil if the traffic has no tenants
	Producers   int         // the number of producers; 0 if the traffic states none, and then has one
	RecordBytes float64     // the mean size of a record in bytes; 0 if the records have no sizes

	Throughput  units.Rate // what one consumer thread can process, in records/s or bytes/s
	Target      float64    // the highest utilisation that a consumer should have; 0 means [metrics.UtilisationLimit]
	Threads     int        // the threads of all consumers together, at the start; 0 means one per partition
	ThreadsEach int        // the threads of one consumer, which process different keys in parallel; 0 means 1
	// Owners returns the group's initial assignment for a topic of n partitions. Element i is the index of the consumer that
	// reads partition i.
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

func (s StreamInfo) target() float64 { return cmp.Or(s.Target, metrics.UtilisationLimit) }

// limit returns the highest rate that a thread should have.
func (s StreamInfo) limit() float64 { return s.target() * s.Throughput.PerSecond }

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

// ClientBuilder returns a builder for a router that does what the Kafka client's own partitioner does. Most strategies wrap
// that router, and change the partitions of only a few keys.
func (s StreamInfo) ClientBuilder() routers.Builder {
	return routers.NewMapping(s.Topic.Client, s.Unkeyed)
}

// KeyHash leaves every record to the partitioner of the topic's client, and is the baseline for all other strategies. The Java
// client, which is the default, takes the murmur2 hash of the key modulo the partition count. Every key keeps its order, and a
// hot key puts all of its load on one partition.
type KeyHash struct{}

// Builder implements Strategy.
func (*KeyHash) Builder(s StreamInfo) (routers.Builder, error) { return s.ClientBuilder(), nil }

// KeepsPartitioner implements PartitionerKeeper.
func (*KeyHash) KeepsPartitioner() bool { return true }

// Partitioner replaces the partitioner of the topic's client with another one, such as librdkafka's or one from
// [partition.FromFunc]. Run it beside [KeyHash] to compare two partitioners on the same records. Its churn is then the cost of
// changing from one to the other.
//
// To combine a partitioner with other strategies, such as salting, set it as the Client of the experiment's topic instead.
type Partitioner struct {
	Client *partition.Client // the client whose partitioner to use; nil means the Java client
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

// NoKey sends every record with a null key, so that the client spreads the records by its own rule for those. For the Java
// client, that is sticky partitioning. The simulation still knows the original keys, and so reports the ordering loss.
type NoKey struct{}

// Builder implements Strategy. It returns an error if the client refuses null keys, or sends them all to one partition.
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

// RoundRobin sends every record with a null key, to each partition in turn. The load is even, and no key keeps its order.
type RoundRobin struct{}

// Builder implements Strategy.
func (*RoundRobin) Builder(StreamInfo) (routers.Builder, error) {
	return routers.NewRoundRobin(), nil
}

// DropsKeys implements KeyDropper.
func (*RoundRobin) DropsKeys() bool { return true }

// Sticky sends every record with a null key, and stays on one partition until a batch is full, as Kafka's sticky partitioner
// does. No key keeps its order. bench.Experiment.Unkeyed sets when the producer moves on.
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
