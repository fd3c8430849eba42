package plan

import (
	"fmt"
	"math"

	"github.com/keyspread/keyspread/bench/placement"
)

// A Demand is what a topic must carry and what there is to carry it. All rates are a
// second, in records or in bytes: see By. Zero is none where a field may be left out.
type Demand struct {
	By   placement.Weight `json:"by"`   // what rates count: records or bytes
	Rate float64          `json:"rate"` // of the topic now, at its peak

	GrowthPerYear float64 `json:"growthPerYear,omitempty"` // 0.3: 30 % more each year, compound
	HorizonYears  float64 `json:"horizonYears,omitempty"`  // for how long the plan is to last

	ConsumerRate  float64 `json:"consumerRate"`            // that one consumer works off
	PartitionRate float64 `json:"partitionRate,omitempty"` // that one partition takes

	OutageSeconds float64 `json:"outageSeconds,omitempty"` // of all consumers, after which
	DrainSeconds  float64 `json:"drainSeconds,omitempty"`  // the backlog must be gone

	Utilisation       float64 `json:"utilisation"`                 // share of its rate at which anything is to run at most, in (0, 1]
	MaxImbalance      float64 `json:"maxImbalance,omitempty"`      // of the heaviest partition to the mean
	LatencyP99Seconds float64 `json:"latencyP99Seconds,omitempty"` // from arrival to completion
	KeepOrder         bool    `json:"keepOrder,omitempty"`         // of the records of each key
	Members           []int   `json:"members,omitempty"`           // consumers of the group, at its various sizes; none: as many as partitions

	Brokers          int     `json:"brokers,omitempty"`
	Replication      int     `json:"replication,omitempty"`      // of the topic; 0 is 1
	RetentionSeconds float64 `json:"retentionSeconds,omitempty"` // of its records
	RecordBytes      float64 `json:"recordBytes,omitempty"`      // mean size of a record; 0: unknown

	From          int `json:"from,omitempty"` // partitions that the topic has now, and never fewer again; 0: it is new
	MaxPartitions int `json:"maxPartitions"`  // the largest count that is looked at
}

// Defaults of a [Demand].
const (
	DefaultUtilisation   = 0.8
	DefaultMaxPartitions = 1000
)

// Check returns what is wrong with a demand.
func (d *Demand) Check() error {
	lower, upper := 1e-4, 1e7 // of a consumer in simulations
	if d.By == placement.Bytes {
		lower, upper = 1000, 1e9
	}
	if !(d.ConsumerRate >= lower && d.ConsumerRate <= upper) {
		return fmt.Errorf("plan: the rate of a consumer is %g %s a second: want %g to %g", d.ConsumerRate, d.By, lower, upper)
	}
	for _, f := range []struct {
		name  string
		value float64
		least float64
	}{
		{"rate", d.Rate, 1e-6}, {"partition rate", d.PartitionRate, 0},
		{"growth", d.GrowthPerYear, -0.999}, {"horizon", d.HorizonYears, 0}, {"outage", d.OutageSeconds, 0}, {"drain time", d.DrainSeconds, 0},
		{"latency", d.LatencyP99Seconds, 0}, {"retention", d.RetentionSeconds, 0}, {"bytes of a record", d.RecordBytes, 0},
	} {
		if !(f.value >= f.least) || math.IsInf(f.value, 0) {
			return fmt.Errorf("plan: %s is %g: want a number of at least %g", f.name, f.value, f.least)
		}
	}
	switch {
	case d.By != placement.Records && d.By != placement.Bytes:
		return fmt.Errorf("plan: rates by %q: want %s or %s", d.By, placement.Records, placement.Bytes)
	case !(d.Utilisation > 0 && d.Utilisation <= 1):
		return fmt.Errorf("plan: utilisation is %g: want above 0 to 1", d.Utilisation)
	case d.MaxImbalance != 0 && !(d.MaxImbalance >= 1):
		return fmt.Errorf("plan: the largest imbalance is %g: want 1 or more", d.MaxImbalance)
	case d.OutageSeconds > 0 && d.DrainSeconds == 0:
		return fmt.Errorf("plan: an outage of %g s needs a time in which it is drained", d.OutageSeconds)
	case d.MaxPartitions < 1 || d.MaxPartitions > maxSearched:
		return fmt.Errorf("plan: up to %d partitions: want 1 to %d", d.MaxPartitions, maxSearched)
	case d.From < 0 || d.From > d.MaxPartitions:
		return fmt.Errorf("plan: the topic has %d partitions: want up to the %d that are looked at", d.From, d.MaxPartitions)
	case d.Brokers < 0 || d.Replication < 0 || d.Brokers > 0 && d.Replication > d.Brokers:
		return fmt.Errorf("plan: %d replicas on %d brokers: want up to one a broker", d.Replication, d.Brokers)
	}
	for _, m := range d.Members {
		if m < 1 {
			return fmt.Errorf("plan: %d members: want 1 or more", m)
		}
	}
	if design := d.designRate(); !(design >= 1e-6 && design <= 1e15) {
		return fmt.Errorf("plan: the rate grows to %g a second, which is out of range", design)
	}
	return nil
}

// maxSearched is the largest partition count that is looked at: as many as one broker
// should have of all topics.
const maxSearched = maxReplicasPerBroker

// growth returns by what the rate is multiplied at the horizon.
func (d *Demand) growth() float64 { return math.Pow(1+d.GrowthPerYear, d.HorizonYears) }

// designRate returns the rate that a plan must carry: that of the peak at the horizon.
func (d *Demand) designRate() float64 { return d.Rate * d.growth() }

// recovery returns by how much faster than records come consumers must be to drain
// the backlog of an outage in time: while they drain, records still come, so that
// rate · (outage + drain) must be done in the drain time.
func (d *Demand) recovery() float64 {
	if d.OutageSeconds == 0 {
		return 1
	}
	return 1 + d.OutageSeconds/d.DrainSeconds
}

// consumerLimit returns the rate that a plan may give to one consumer.
func (d *Demand) consumerLimit() float64 { return d.ConsumerRate * min(d.Utilisation, 1/d.recovery()) }

// partitionLimit returns the rate that a plan may give to one partition, which one
// consumer reads.
func (d *Demand) partitionLimit() float64 {
	if d.PartitionRate == 0 {
		return d.consumerLimit()
	}
	return min(d.consumerLimit(), d.PartitionRate*d.Utilisation)
}

// partitionLimitAt returns the rate that a plan may give to one of n partitions, which a goal
// for the imbalance may make less.
func (d *Demand) partitionLimitAt(n int) float64 {
	if d.MaxImbalance == 0 {
		return d.partitionLimit()
	}
	return min(d.partitionLimit(), d.MaxImbalance*d.designRate()/float64(n))
}

// roundingSlack is how much more than allowed a load may be because of rounding.
const roundingSlack = 1e-9

// throughputBound returns the least partition count that could carry the design rate
// if keys spread evenly: max(T/P, T/C).
func (d *Demand) throughputBound() int { return ceil(d.designRate() / d.partitionLimit()) }

// minPartitions returns the least partition count that is thought of: a topic never shrinks.
func (d *Demand) minPartitions() int { return max(1, d.throughputBound(), d.From) }

// ceil rounds up, but not because of rounding errors.
func ceil(x float64) int { return int(math.Ceil(min(x*(1-roundingSlack), 1<<53))) }

// largestGroup returns how many members the group has at its largest, 0 if it has as
// many as partitions.
func (d *Demand) largestGroup() int {
	largest := 0
	for _, m := range d.Members {
		largest = max(largest, m)
	}
	return largest
}

// consumers returns how many consumers with equal parts of n partitions would have as
// much as the one with most of them: 4 where 6 members read 8 partitions, some of them two.
func (d *Demand) consumers(n int) int {
	group := d.largestGroup()
	if group == 0 || group >= n {
		return n
	}
	return n / ((n + group - 1) / group)
}

// dividesEvenly reports whether all members get as many of n partitions at any size of
// the group.
func (d *Demand) dividesEvenly(n int) bool {
	for _, m := range d.Members {
		if n%m != 0 {
			return false
		}
	}
	return true
}

// divisor returns the number whose multiples divide well: among all sizes of the group,
// or else among 2, 3 and 6 consumers.
func (d *Demand) divisor() int {
	if len(d.Members) == 0 {
		return 6
	}
	unit := 1
	for _, m := range d.Members {
		for step := unit; unit%m != 0; unit += step {
			if unit > d.MaxPartitions {
				return d.largestGroup()
			}
		}
	}
	return unit
}

// nextDivisible returns the next count above n that divides well.
func (d *Demand) nextDivisible(n int) int { return (n/d.divisor() + 1) * d.divisor() }

// isDivisible reports whether n divides well.
func (d *Demand) isDivisible(n int) bool { return n%d.divisor() == 0 }

// assumedRecordBytes is how large records are where rates are in bytes and nothing
// says it. It changes latencies, not loads.
const assumedRecordBytes = 1000

// recordBytes returns the mean size of a record.
func (d *Demand) recordBytes() float64 {
	if d.RecordBytes == 0 {
		return assumedRecordBytes
	}
	return d.RecordBytes
}

// recordRate returns the design rate in records.
func (d *Demand) recordRate() float64 {
	if d.By == placement.Bytes {
		return d.designRate() / d.recordBytes()
	}
	return d.designRate()
}

// serviceRate returns how many records a consumer works off in a second.
func (d *Demand) serviceRate() float64 { return d.ConsumerRate * d.recordRate() / d.designRate() }

// byteRate returns the design rate in bytes, NaN if the size of records is unknown.
func (d *Demand) byteRate() float64 {
	switch {
	case d.By == placement.Bytes:
		return d.designRate()
	case d.RecordBytes > 0:
		return d.designRate() * d.RecordBytes
	}
	return math.NaN()
}
