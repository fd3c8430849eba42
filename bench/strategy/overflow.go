package strategy

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"time"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
	"github.com/keyspread/keyspread/salting"
)

// Overflow diverts records from an overloaded partition, and may reorder any of its keys. See [salting.Overflow].
type Overflow struct {
	// KeyRate and PartitionRate are in records/s, or in bytes/s with ByBytes.
	KeyRate       float64       `json:"keyRate,omitempty" unit:"rate" positive:"true" jsonschema:"example=30" help:"A key below this rate, such as 30/s, never moves. Default: 3.2% of a consumer's throughput, divided by its partitions."`
	PartitionRate *float64      `json:"partitionRate,omitempty" unit:"rate" jsonschema:"minimum=0,example=720" help:"Rate above which a partition sheds hot keys; 0 means always. Default: 72% of the same, or 66% if that is under 5 records/s."`
	Decay         time.Duration `json:"decay,omitempty" positive:"true" jsonschema:"example=20s" help:"Time over which a partition's load is counted. Default: 5s, or from 2s to 20s so that a full partition gets 100 to 500 records; at most a fifth of the peak window, or a third if that has under 100 records, and a tenth of the run."`
	ByBytes       bool          `json:"byBytes,omitempty" help:"The rates count bytes, so 2M/s means 2 MB/s. Without rates, the unit is that of the consumers' throughput."`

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

// MaxOverflowDecay is the longest default decay time, a third of a minute. A slower router would leave a whole minute overloaded.
const MaxOverflowDecay = 20 * time.Second

// TypicalFleet is the number of producers with which overflow is simulated, unless the traffic states a number. Each sends a
// random part of every key. A lone producer would flatter the router, because it counts every key exactly, and so splits
// fewer. The number hardly changes the load: see the traces with 1 to 200 in bench/results/planner.md.
const TypicalFleet = 5

// OverflowDecayInRun returns the longest decay time for a simulation. In a short run, a slow router would still be learning
// the traffic when the run ends. A tenth leaves most of the run to show the settled router, at the price of noisier rates.
func OverflowDecayInRun(length time.Duration) time.Duration { return max(length/10, time.Millisecond) }

// DefaultOverflow returns the router for partitions of which consumers can process capacity per second. The planner
// and the simulator both use it, so that they mean the same by overflow.
//
// If recordBytes is above 0, it is the mean size of a record, and capacity and the router's rates are in bytes.
// Otherwise they are in records.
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

// LongestOverflowDecay returns the longest decay time that suits the window over which utilisation is judged, for a
// budget of so many records per second.
//
// A burst fills a partition for about one decay time before the router acts. On a partition that was at 40%, a fifth
// of the window adds 6 points to the budget of 72%, and a third would pass the limit. A slow partition gets up to that
// third all the same, because its rate would otherwise be known from too few records.
func LongestOverflowDecay(window time.Duration, budget float64) time.Duration {
	seconds := min(max(window.Seconds()/5, minOverflowRecords/budget), window.Seconds()/3)
	return time.Duration(math.Ceil(seconds*1e3)) * time.Millisecond
}

// maxOverflowPairs limits producers × partitions. A pair takes up to 590 bytes, so this allows 2.5 GB. At least 64
// partitions count.
const maxOverflowPairs = 1 << 22

// MarshalJSON writes Decay with its unit, as other strategies do.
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
