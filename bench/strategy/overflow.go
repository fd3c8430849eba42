package strategy

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"time"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
	"github.com/keyspread/keyspread/salting"
)

// Overflow leaves each record on its usual partition, unless that partition is overloaded. It then diverts records of the
// larger keys to a less loaded partition. Producers estimate the load from the offsets in their acknowledgements, so they need
// no list of hot keys. In return, any key of an overloaded partition may lose its order. See [salting.Overflow] for the
// algorithm.
//
// The default rates are fractions of a partition's capacity, which is the throughput of a consumer thread divided by the
// number of partitions that share the thread. A [StreamInfo.Target] below 80% lowers them in proportion.
type Overflow struct {
	// KeyRate is the rate below which a key is never diverted. It is in records/s, or in bytes/s with ByBytes. The default is
	// 3.2% of a partition's capacity.
	KeyRate float64 `json:"keyRate,omitempty" unit:"rate" positive:"true" jsonschema:"example=30" help:"A key below this rate, such as 30/s, never moves. Default: 3.2% of a consumer's throughput, divided by its partitions."`
	// PartitionRate is the rate above which a partition counts as overloaded, in the same unit. If it is nil, it is 72% of the
	// partition's capacity, or 66% if that gives less than 5 records/s. A pointer to 0 always diverts the keys above KeyRate.
	PartitionRate *float64 `json:"partitionRate,omitempty" unit:"rate" jsonschema:"minimum=0,example=720" help:"Rate above which a partition sheds hot keys; 0 means always. Default: 72% of the same, or 66% if that is under 5 records/s."`
	// Decay is the time over which a producer averages the rate of a partition. A shorter time reacts sooner, but is noisier.
	// The default is that of [DefaultOverflow], limited by [LongestOverflowDecay] and [OverflowDecayInRun].
	Decay time.Duration `json:"decay,omitempty" positive:"true" jsonschema:"example=20s" help:"Time over which a partition's load is counted. Default: 5s, or from 2s to 20s so that a full partition gets 100 to 500 records; at most a fifth of the peak window, or a third if that has under 100 records, and a tenth of the run."`
	// ByBytes means that both rates are in bytes/s, which requires records with sizes. If neither rate is set, they have the
	// unit of the consumers' throughput even without it.
	ByBytes bool `json:"byBytes,omitempty" help:"The rates count bytes, so 2M/s means 2 MB/s. Without rates, the unit is that of the consumers' throughput."`

	// Topic, if not empty, is the name of a separate topic that receives the diverted records. Partitions and Consumers
	// describe that topic, and require it.
	Topic      string `json:"topic,omitempty" help:"Separate topic for diverted records. Default: the least loaded partition of the main topic."`
	Partitions int    `json:"partitions,omitempty" jsonschema:"minimum=1,maximum=10000,example=4" help:"Partitions of that topic. Default: as many as its consumers, or 1."`
	Consumers  int    `json:"consumers,omitempty" jsonschema:"minimum=1,example=4" help:"Size of a separate consumer group for that topic. Default: use the main group."`
}

// The defaults of [Overflow]. The shares refer to what a consumer can process of one partition.
const (
	// overflowKeyShare leaves all but a few keys at home. Smaller keys cannot overload a partition by themselves.
	overflowKeyShare = 0.032
	// overflowBudgetShare is a tenth below the usual limit of 80%, because the router acts only above its budget.
	overflowBudgetShare = 0.72
	// cautiousBudgetShare leaves twice that room, for the errors of rates that are measured from too few records.
	cautiousBudgetShare = 0.656

	// usualOverflowDecay lets a key of 250% of a consumer build a backlog of under two seconds.
	usualOverflowDecay = 5 * time.Second
	// minOverflowRecords is the number of records from which a partition's rate is known to within 10%.
	minOverflowRecords = 100
	// ampleOverflowRecords in a decay time leave room for 200 producers, which each send one to see the offset. A
	// busier partition can have a shorter time, and so a smaller backlog.
	ampleOverflowRecords = 500
	// minOverflowDecay spans many batches, so that one batch does not look like an overload.
	minOverflowDecay = 2 * time.Second
)

// MaxOverflowDecay is the highest default of [Overflow.Decay]. A router that reacts more slowly would let a partition be
// overloaded on average over a whole minute.
const MaxOverflowDecay = 20 * time.Second

// TypicalFleet is the number of producers with which [Overflow] is simulated, unless the traffic states a number. Each sends a
// random part of the records of every key. A single producer would give too good a result, because it knows the exact rate of
// every key, and so diverts fewer keys. The number hardly changes the load: see the traces with 1 to 200 producers in
// bench/results/planner.md.
const TypicalFleet = 5

// OverflowDecayInRun returns the highest default of [Overflow.Decay] for a simulation of the given length. That is a tenth of
// the length, and at least 1 ms. With a longer decay time, the router would still be learning the rates when a short run ends.
// A tenth leaves most of the run to show its steady state, at the price of noisier estimates.
func OverflowDecayInRun(length time.Duration) time.Duration { return max(length/10, time.Millisecond) }

// DefaultOverflow returns the default settings of the overflow router, for partitions of which the consumers can process
// capacity per second each. The planner and the simulator both use it, so that they evaluate the same router.
//
// If recordBytes is above 0, it is the mean size of a record, and capacity and the returned rates are in bytes/s. Otherwise
// they are in records/s.
//
// The decay time is 5 s, or the nearest time from 2 s to 20 s in which a partition at its PartitionRate receives 100 to 500
// records.
func DefaultOverflow(capacity, recordBytes float64) salting.Overflow {
	o := salting.Overflow{
		KeyRate:       units.Round(overflowKeyShare*capacity, 3),
		PartitionRate: units.Round(overflowBudgetShare*capacity, 3),
		ByBytes:       recordBytes > 0,
	}
	records := o.PartitionRate / cmp.Or(recordBytes, 1) // per second
	// Start from the usual decay time. Lengthen it until it covers enough records, or shorten it if it covers ample.
	seconds := min(max(usualOverflowDecay.Seconds(), minOverflowRecords/records), ampleOverflowRecords/records)
	if seconds > MaxOverflowDecay.Seconds() {
		// Even the longest decay time covers too few records, so the measured rates will be noisy.
		o.PartitionRate = units.Round(cautiousBudgetShare*capacity, 3)
	}
	seconds = min(max(seconds, minOverflowDecay.Seconds()), MaxOverflowDecay.Seconds())
	o.Decay = time.Duration(math.Round(units.Round(seconds, 2)*1e3)) * time.Millisecond
	return o
}

// LongestOverflowDecay returns the longest decay time that reacts fast enough, if utilisation is averaged over the given
// window. budget is the [Overflow.PartitionRate] in records/s. The result is from a fifth to a third of the window.
//
// A burst fills a partition for about one decay time before the router acts. On a partition that was at 40%, a fifth of the
// window adds 6 percentage points to the default PartitionRate of 72%, and a third would exceed the 80% target. A partition
// with a low rate gets up to a third nevertheless, because its rate would otherwise be estimated from fewer than 100 records.
func LongestOverflowDecay(window time.Duration, budget float64) time.Duration {
	seconds := min(max(window.Seconds()/5, minOverflowRecords/budget), window.Seconds()/3)
	return time.Duration(math.Ceil(seconds*1e3)) * time.Millisecond
}

// maxOverflowPairs limits producers × partitions. A pair takes up to 590 bytes, so this allows 2.5 GB. At least 64
// partitions count.
const maxOverflowPairs = 1 << 22

// MarshalJSON implements json.Marshaler. It writes Decay as text with a unit, such as "5s", and not as nanoseconds.
func (s Overflow) MarshalJSON() ([]byte, error) {
	type fields Overflow
	return json.Marshal(struct {
		fields
		Decay units.Duration `json:"decay,omitempty"`
	}{fields(s), units.Duration(s.Decay)})
}

// Check returns a [*finding.FieldError] if the parameters contradict each other.
func (s *Overflow) Check() error {
	switch {
	case s.Topic == "" && s.Partitions > 0:
		return finding.Conflict("Partitions", "Topic", "set Topic", "applies only to a separate topic")
	case s.Topic == "" && s.Consumers > 0:
		return finding.Conflict("Consumers", "Topic", "set Topic", "a separate consumer group needs a separate topic")
	}
	return nil
}

// Builder implements Strategy.
func (s *Overflow) Builder(info StreamInfo) (routers.Builder, error) {
	if err := s.Check(); err != nil {
		return nil, err
	}
	consumer := info.Throughput
	hasKeyRate := s.KeyRate != 0
	hasBudget := s.PartitionRate != nil
	byBytes := s.ByBytes || consumer.Bytes && !hasKeyRate && !hasBudget
	switch maxProducers := maxOverflowPairs / max(64, info.Topic.Partitions); {
	case info.Producers > maxProducers:
		return nil, fmt.Errorf("%d producers need too much memory; use at most %d", info.Producers, maxProducers)
	case byBytes && info.RecordBytes == 0:
		return nil, finding.Invalid("ByBytes", "give the records sizes, or remove it", "needs record sizes")
	case byBytes != consumer.Bytes && !(hasKeyRate && hasBudget):
		return nil, finding.Conflict("KeyRate", "PartitionRate", "set both",
			"the rates are in another unit than the consumers' throughput, so they have no defaults")
	}
	var recordBytes float64
	if consumer.Bytes {
		recordBytes = info.RecordBytes
	}
	length := time.Duration(info.Rates.Duration)
	longestDecay := OverflowDecayInRun(length)
	return func(keys *keytable.Table, partitions int) (routers.Router, error) {
		// A producer does not know the assignment, so each partition gets an equal part of its consumer's throughput.
		capacity := consumer.PerSecond / float64(info.partitionsPerThread(partitions))
		// The defaults aim below the usual target, so a stricter one lowers them in proportion, as it does in a plan.
		capacity *= min(1, info.target()/metrics.UtilisationLimit)
		o := DefaultOverflow(capacity, recordBytes)
		if 0 < info.Window && info.Window < length { // A window of the whole run says nothing about a deployment.
			o.Decay = min(o.Decay, LongestOverflowDecay(info.Window, o.PartitionRate/cmp.Or(recordBytes, 1)))
		}
		o.KeyRate = cmp.Or(s.KeyRate, o.KeyRate)
		if s.Decay == 0 && o.Decay > longestDecay {
			// The acknowledgements must be as much quicker. A hot key can stay on its partition for one delay in each decay
			// time, so the real delay would show an overload that the deployed router does not have.
			shortened := float64(longestDecay) / float64(o.Decay)
			o.AckDelay = max(1, time.Duration(shortened*float64(salting.DefaultAckDelay)))
			o.Decay = longestDecay
		}
		o.Decay = cmp.Or(s.Decay, o.Decay)
		o.ByBytes = byBytes
		o.Seed = info.Seed
		o.Fleet = cmp.Or(info.Producers, TypicalFleet)
		if hasBudget {
			o.PartitionRate = *s.PartitionRate
		}
		if s.Topic != "" {
			o.Topic = routers.Destination{
				Name: s.Topic, Partitions: cmp.Or(s.Partitions, s.Consumers, 1), Consumers: s.Consumers,
			}
		}
		return o.Builder(info.ClientBuilder())(keys, partitions)
	}, nil
}

// Diverts implements Diverter.
func (*Overflow) Diverts() bool { return true }

// partitionsPerThread returns the most partitions that share one consumer thread.
func (s StreamInfo) partitionsPerThread(partitions int) int {
	threads := cmp.Or(s.Threads, partitions)
	return (partitions + threads - 1) / threads
}
