package strategy

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/salting"
)

// Overflow diverts the excess of hot keys while their partition is overloaded. See [salting.Overflow].
type Overflow struct {
	KeyRate       float64       `json:"keyRate,omitempty" unit:"rate" positive:"true" jsonschema:"example=30" help:"A key below this rate, such as 30/s, never moves. Default: 3% of a consumer's throughput."`
	PartitionRate *float64      `json:"partitionRate,omitempty" unit:"rate" jsonschema:"minimum=0,example=720" help:"Rate above which a partition sheds hot keys; 0 means always. Default: 72% of a consumer's throughput, divided by its partitions."`
	Decay         time.Duration `json:"decay,omitempty" positive:"true" jsonschema:"example=20s" help:"Time over which a partition's load is counted. Default: 20s, or a tenth of a shorter run."`
	Producers     int           `json:"producers,omitempty" jsonschema:"minimum=1,example=5" help:"Number of producers that each one assumes. Default: the true number."`
	ByBytes       bool          `json:"byBytes,omitempty" help:"The rates count bytes, so 2M/s means 2 MB/s. Without rates, the unit is that of the consumers' throughput."`

	Topic      string `json:"topic,omitempty" help:"Separate topic for diverted records. Default: the least loaded partition of the main topic."`
	Partitions int    `json:"partitions,omitempty" jsonschema:"minimum=1,maximum=10000,example=4" help:"Partitions of that topic. Default: as many as its consumers, or 1."`
	Consumers  int    `json:"consumers,omitempty" jsonschema:"minimum=1,example=4" help:"Size of a separate consumer group for that topic. Default: use the main group."`
}

// The defaults of [Overflow]. The shares refer to the throughput of one consumer.
const (
	overflowKeyShare    = 0.03
	overflowBudgetShare = 0.72
	overflowDecay       = 20 * time.Second
)

// maxOverflowPairs limits producers × partitions. A pair takes up to 520 bytes, and at least 64 partitions count.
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
		return finding.Invalid("partitions", "add topic: NAME", "applies only to a separate topic")
	case s.Topic == "" && s.Consumers > 0:
		return finding.Invalid("consumers", "add topic: NAME", "a separate consumer group needs a separate topic")
	}
	return nil
}

// Builder implements Strategy.
func (s *Overflow) Builder(info StreamInfo) (partition.Builder, error) {
	if err := s.Check(); err != nil {
		return nil, err
	}
	consumer := info.Throughput
	hasKeyRate := s.KeyRate != 0
	hasBudget := s.PartitionRate != nil
	run := time.Duration(info.Rates.Duration)
	o := salting.Overflow{
		KeyRate:   cmp.Or(s.KeyRate, overflowKeyShare*consumer.PerSecond),
		Decay:     cmp.Or(s.Decay, min(overflowDecay, max(run/10, time.Millisecond))),
		Producers: cmp.Or(s.Producers, info.Producers),
		ByBytes:   s.ByBytes || consumer.Bytes && !hasKeyRate && !hasBudget,
		Seed:      info.Seed,
	}
	switch maxProducers := maxOverflowPairs / max(64, info.Topic.Partitions); {
	case info.Producers > maxProducers:
		return nil, fmt.Errorf("%d producers need too much memory; use at most %d", info.Producers, maxProducers)
	case o.ByBytes && !info.HasSizes:
		return nil, errors.New("byBytes needs record sizes; give the records sizes, or remove byBytes")
	case o.ByBytes != consumer.Bytes && !(hasKeyRate && hasBudget):
		return nil, errors.New("the rates are in another unit than the consumers' throughput, so they have no defaults; " +
			"set both keyRate and partitionRate")
	}
	if s.Topic != "" {
		o.Topic = partition.Destination{
			Name: s.Topic, Partitions: cmp.Or(s.Partitions, s.Consumers, 1), Consumers: s.Consumers,
		}
	}
	return func(keys *partition.KeyTable, partitions int) (partition.Router, error) {
		sized := o
		if hasBudget {
			sized.PartitionRate = *s.PartitionRate
		} else {
			sized.PartitionRate = overflowBudgetShare * consumer.PerSecond / float64(info.partitionsPerThread(partitions))
		}
		return sized.Builder(info.ClientBuilder())(keys, partitions)
	}, nil
}

// partitionsPerThread returns the most partitions that share one consumer thread.
func (s StreamInfo) partitionsPerThread(partitions int) int {
	threads := cmp.Or(s.Threads, partitions)
	return (partitions + threads - 1) / threads
}
