package plan

import (
	"fmt"
	"math"
	"time"

	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/traffic"
)

// A Demand holds the traffic, capacity and goals to plan for. Rates are per second in the unit By.
// Optional fields are ignored when zero.
type Demand struct {
	By   placement.Weight `json:"by"`   // records or bytes
	Rate float64          `json:"rate"` // current peak rate of the topic; 0 takes it from Source.Trace
	// WindowSeconds is the period over which rates in a trace are averaged. The default is [DefaultWindow], or longer
	// if Rate is set and the trace is sparse.
	WindowSeconds float64 `json:"windowSeconds,omitempty"`

	GrowthPerYear float64 `json:"growthPerYear,omitempty"` // compound growth; 0.3 means 30% per year
	HorizonYears  float64 `json:"horizonYears,omitempty"`  // how long the plan must last

	ConsumerRate  float64 `json:"consumerRate"`            // throughput of one consumer
	PartitionRate float64 `json:"partitionRate,omitempty"` // throughput of one partition

	OutageSeconds float64 `json:"outageSeconds,omitempty"` // length of a consumer outage to recover from
	DrainSeconds  float64 `json:"drainSeconds,omitempty"`  // time allowed to clear the resulting backlog

	Utilisation       float64 `json:"utilisation"`                 // maximum for any partition or consumer, in (0, 1]
	LatencyP99Seconds float64 `json:"latencyP99Seconds,omitempty"` // from arrival to completion
	KeepOrder         bool    `json:"keepOrder,omitempty"`         // rules out strategies that reorder a key's records
	Choice            Choice  `json:"choice,omitempty"`            // overrides the recommendation
	TableOnly         bool    `json:"tableOnly,omitempty"`         // rules out reserved partitions for hot keys
	PerTenant         bool    `json:"perTenant,omitempty"`         // dedicate partitions to large tenants, and set quotas

	Replication      int     `json:"replication,omitempty"` // replication factor; 0 means 1
	RetentionSeconds float64 `json:"retentionSeconds,omitempty"`
	RecordBytes      float64 `json:"recordBytes,omitempty"` // mean record size

	Partitions int `json:"partitions,omitempty"` // partition count today; 0 for a new topic
	Consumers  int `json:"consumers,omitempty"`  // size of the consumer group today, which a plan may change

	MaxPartitions int `json:"maxPartitions"`          // largest partition count to consider
	MaxConsumers  int `json:"maxConsumers,omitempty"` // largest consumer group that a feasible plan may have
}

// DefaultMaxPartitions is the recommended value of [Demand.MaxPartitions].
const DefaultMaxPartitions = 1000

// DefaultWindow is the default of [Demand.WindowSeconds].
const DefaultWindow = time.Minute

func (d *Demand) check() error {
	lower, upper := 1e-4, 1e7 // consumer rates that the simulator supports
	if d.By == placement.Bytes {
		lower, upper = 1000, 1e9
	}
	if !(d.ConsumerRate >= lower && d.ConsumerRate <= upper) {
		return fmt.Errorf("the consumer rate of %g %s/s must be from %g to %g", d.ConsumerRate, d.By, lower, upper)
	}
	for _, f := range []struct {
		name    string
		value   float64
		minimum float64
	}{
		{"rate", d.Rate, 1e-6}, {"partition rate", d.PartitionRate, 0},
		{"growth", d.GrowthPerYear, -0.999}, {"horizon", d.HorizonYears, 0}, {"outage", d.OutageSeconds, 0},
		{"drain time", d.DrainSeconds, 0},
		{"latency", d.LatencyP99Seconds, 0}, {"retention", d.RetentionSeconds, 0}, {"record size", d.RecordBytes, 0},
	} {
		if !(f.value >= f.minimum) || math.IsInf(f.value, 0) {
			return fmt.Errorf("%s %g must be finite and at least %g", f.name, f.value, f.minimum)
		}
	}
	switch {
	case d.By != placement.Records && d.By != placement.Bytes:
		return fmt.Errorf("unknown rate unit %q; use %s or %s", d.By, placement.Records, placement.Bytes)
	case !(d.Utilisation > 0 && d.Utilisation <= 1):
		return fmt.Errorf("utilisation %g must be above 0 and at most 1", d.Utilisation)
	case d.OutageSeconds > 0 && d.DrainSeconds == 0:
		return fmt.Errorf("an outage of %g s also needs a drain time", d.OutageSeconds)
	case d.MaxPartitions < 1 || d.MaxPartitions > maxSearched:
		return fmt.Errorf("maximum partition count %d must be from 1 to %d", d.MaxPartitions, maxSearched)
	case d.Partitions < 0 || d.Partitions > d.MaxPartitions:
		return fmt.Errorf("the current count of %d partitions must not exceed the maximum of %d", d.Partitions, d.MaxPartitions)
	case d.Consumers < 0 || d.MaxConsumers < 0:
		return fmt.Errorf("the group size %d and its limit %d must not be negative", d.Consumers, d.MaxConsumers)
	}
	if design := d.designRate(); !(design >= 1e-6 && design <= 1e15) {
		return fmt.Errorf("the future rate of %g/s is out of range", design)
	}
	if rate := d.RecordRate(); !(rate >= traffic.MinRate && rate <= traffic.MaxRate) {
		return fmt.Errorf("the rate of %g records/s must be from %g to %g", rate, traffic.MinRate, float64(traffic.MaxRate))
	}
	return nil
}

// maxSearched is the upper limit for Demand.MaxPartitions.
const maxSearched = 4000

// growth returns the growth factor over the planning horizon.
func (d *Demand) growth() float64 { return math.Pow(1+d.GrowthPerYear, d.HorizonYears) }

// designRate returns the rate to plan for: the peak rate after HorizonYears of growth.
func (d *Demand) designRate() float64 { return d.Rate * d.growth() }

// recovery returns the ratio of capacity to traffic needed to recover from an outage. Records keep
// arriving, so consumers must process rate × (outage + drain) within the drain time.
func (d *Demand) recovery() float64 {
	if d.OutageSeconds == 0 {
		return 1
	}
	return 1 + d.OutageSeconds/d.DrainSeconds
}

// consumerLimit returns the highest rate that a plan may give one consumer.
func (d *Demand) consumerLimit() float64 { return d.ConsumerRate * min(d.Utilisation, 1/d.recovery()) }

// partitionLimit returns the highest rate that a plan may give one partition. It cannot exceed the
// consumer limit, because one consumer reads each partition.
func (d *Demand) partitionLimit() float64 {
	if d.PartitionRate == 0 {
		return d.consumerLimit()
	}
	return min(d.consumerLimit(), d.PartitionRate*d.Utilisation)
}

// roundingSlack is the relative tolerance for floating-point error.
const roundingSlack = 1e-9

// throughputBound returns the partition count needed for perfectly even load.
func (d *Demand) throughputBound() int { return ceil(d.designRate() / d.partitionLimit()) }

// ceil rounds up, ignoring floating-point error.
func ceil(x float64) int { return int(math.Ceil(min(x*(1-roundingSlack), 1<<53))) }

// assumedRecordBytes is the default record size for byte rates. It affects latency but not load.
const assumedRecordBytes = 1000

func (d *Demand) recordBytes() float64 {
	if d.RecordBytes == 0 {
		return assumedRecordBytes
	}
	return d.RecordBytes
}

// RecordRate returns designRate in records per second.
func (d *Demand) RecordRate() float64 {
	if d.By == placement.Bytes {
		return d.designRate() / d.recordBytes()
	}
	return d.designRate()
}

// serviceRate returns one consumer's throughput in records per second.
func (d *Demand) serviceRate() float64 { return d.ConsumerRate * d.RecordRate() / d.designRate() }

// processingP99 returns the 99th percentile of exponential processing times, in seconds.
func (d *Demand) processingP99() float64 { return math.Log(100) / d.serviceRate() }

// tooSlow reports whether even an idle consumer misses the latency target.
func (d *Demand) tooSlow() bool { return d.processingP99()*latencyMargin > d.LatencyP99Seconds }
