package plan

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/keyspread/keyspread/bench/cluster"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/internal/engine"
	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/assignor"
	"github.com/keyspread/keyspread/partition/clientlib"
)

// This file has the question that the planner answers, and the limits that follow from it. A name that ends in "Rate"
// is a throughput at 100% or a load. A name that ends in "Limit" already includes Demand.Utilisation.

// A Demand holds the rates, capacity and goals to plan for. Rates are per second in the unit By.
//
// ConsumerRate is required. So is PeakRate, unless the traffic has all records of a busy period with their times.
// Any other field that is zero has its default, or does not apply.
type Demand struct {
	By       placement.Weight `json:"by"`   // records (the default) or bytes
	PeakRate float64          `json:"rate"` // peak rate of the topic today; 0 takes it from the times of the traffic
	// PeakFactor is PeakRate divided by the mean rate, or 0 if only the peak is known. It affects only the disk space.
	PeakFactor float64 `json:"peakFactor,omitempty"`
	// WindowSeconds is the period over which rates in a trace are averaged. The default is a minute, or longer
	// if PeakRate is set and the trace is sparse.
	WindowSeconds float64 `json:"windowSeconds,omitempty"`
	// AssumeEvenLoad lets [Advise] and [Review] plan for nil traffic, as if it had a million equally busy keys. PeakRate is
	// then required.
	AssumeEvenLoad bool `json:"-"`

	GrowthPerYear float64 `json:"growthPerYear,omitempty"` // compound growth; 0.3 means 30% per year
	HorizonYears  float64 `json:"horizonYears,omitempty"`  // how long the plan must last

	ConsumerRate float64 `json:"consumerRate"` // throughput of one consumer, or of one thread
	// MeasuredRate says that ConsumerRate was only observed on a group, whose members may share a limit such as a database.
	// No plan then adds partitions for the sake of the consumers, unless To or Choice asks for them.
	MeasuredRate bool `json:"measuredRate,omitempty"`
	// PerThread says that ConsumerRate is for one thread whose handler mostly waits, so that threads multiply it.
	PerThread bool `json:"perThread,omitempty"`
	// ConstantTimes says that every record, or every byte, takes the same time. It affects latency, and not utilisation.
	ConstantTimes bool `json:"constantTimes,omitempty"`
	// PartitionRate is the write throughput of one partition, in either unit. The default is 10 MB/s, which applies
	// only if record sizes are known.
	PartitionRate units.Rate `json:"partitionRate,omitzero"`

	OutageSeconds float64 `json:"outageSeconds,omitempty"` // length of a consumer outage to recover from
	DrainSeconds  float64 `json:"drainSeconds,omitempty"`  // time allowed to clear the resulting backlog

	// Utilisation is the limit for any partition or consumer; default 0.8. A plan may exceed it, at a cost.
	Utilisation       float64 `json:"utilisation"`
	LatencyP99Seconds float64 `json:"latencyP99Seconds,omitempty"` // from arrival to completion
	AllowReorder      bool    `json:"allowReorder,omitempty"`      // allows Salted, and Overflow, which may reorder any key
	AllowSalting      bool    `json:"allowSalting,omitempty"`      // allows only Salted, as after a salted plan
	Unordered         bool    `json:"unordered,omitempty"`         // no key needs its order
	Choice            Choice  `json:"choice,omitempty"`            // recommended whatever its cost, even if it reorders

	// Keys must stay on their partitions if the topic is compacted, or is joined with another by partition.
	Compacted bool `json:"compacted,omitempty"`
	Joined    bool `json:"joined,omitempty"` // also rules out a share group, whose members do not have a key's state

	Replication      int     `json:"replication,omitempty"`      // replication factor; default 3
	RetentionSeconds float64 `json:"retentionSeconds,omitempty"` // for the disk space in Advice.Brokers; 0 if unknown
	RecordBytes      float64 `json:"recordBytes,omitempty"`      // mean record size
	LiveBytes        float64 `json:"-"`                          // as in [cluster.Traffic]

	Partitions int `json:"partitions,omitempty"` // partition count today; default: that of the topic
	Consumers  int `json:"consumers,omitempty"`  // size of the group today; default: one per partition, up to MaxConsumers
	Threads    int `json:"threads,omitempty"`    // in each consumer today; default 1; applies only with PerThread
	// Base is what an earlier plan has put in place; see [Advice.Deployed]. Without it, producers hash their keys.
	Base *Deployment `json:"-"`
	// OldKey is nil unless the producers use another key today than the traffic has.
	OldKey *OldKey `json:"-"`
	// Lag changes only the cost of the switch, which otherwise starts from a calculated backlog.
	Lag *Lag `json:"-"`
	// ConsumerClient names the library of the consumers, as for [clientlib.Lookup]. The default is the library of
	// the producers. With Kafka Streams, a consumer is a stream thread, and PerThread does not apply.
	ConsumerClient string `json:"consumerClient"`
	// Assignor is that of the group. The default is that of ConsumerClient.
	Assignor assignor.Assignor `json:"assignor"`

	// To is a proposed partition count. If it is set, a feasible plan has exactly that count.
	To int `json:"to,omitempty"`

	MaxPartitions int `json:"maxPartitions"`          // largest partition count to consider; default 4000
	MaxConsumers  int `json:"maxConsumers,omitempty"` // largest consumer group that a feasible plan may have
	MaxThreads    int `json:"maxThreads"`             // per consumer; default 32

	Cluster *cluster.Assignment `json:"-"`    // brokers and existing partitions; may be nil
	Seed    uint64              `json:"seed"` // affects only the simulated metrics
	// MaxSimulatedRecords shortens each simulation of constant traffic, for a test or a first look. Latency and reordering
	// then have more noise, which can change a plan for LatencyP99Seconds, or make a good plan fail in its simulation. A
	// value below 1 leaves the length to the planner, which usually simulates 200,000 records.
	MaxSimulatedRecords int `json:"-"`
	// MaxKeySets is for the same purpose, as in [bench.Runner].
	MaxKeySets int `json:"-"`
}

// The defaults and limits of a [Demand].
const (
	DefaultReplication = 3  // With min.insync.replicas=2, the topic still accepts writes while one broker is down.
	DefaultMaxThreads  = 32 // More would exceed the usual pools of database connections.

	// MaxPartitions is the default and the upper limit of Demand.MaxPartitions. It is the usual limit for a whole broker.
	// Below it, the cost of partitions keeps a plan small.
	MaxPartitions = 4000
	maxThreads    = 10_000 // upper limit of Demand.MaxThreads; the search tries each number in turn
)

// DefaultPartitionRate returns 10 MB/s. Managed services state about 5 to 15 MB/s.
func DefaultPartitionRate() units.Rate { return units.Rate{PerSecond: 10e6, Bytes: true} }

func (d *Demand) setDefaults() {
	d.By = cmp.Or(d.By, placement.Records)
	d.Utilisation = cmp.Or(d.Utilisation, metrics.UtilisationLimit)
	d.Replication = cmp.Or(d.Replication, DefaultReplication)
	d.MaxPartitions = cmp.Or(d.MaxPartitions, MaxPartitions)
	if d.MaxPartitions > 0 { // A proposed count is meant, so a lower maximum must not rule it out.
		d.MaxPartitions = max(d.MaxPartitions, d.To)
	}
	d.MaxThreads = cmp.Or(d.MaxThreads, DefaultMaxThreads)
}

// useLibrary applies what follows from the library of the consumers.
func (d *Demand) useLibrary(producer *partition.Client) (err error) {
	consumer := clientlib.Of(producer)
	if d.ConsumerClient != "" {
		if consumer, err = clientlib.Lookup(d.ConsumerClient); err != nil {
			return finding.Invalid("Demand.ConsumerClient", "name a Kafka library", "%v", err)
		}
	}
	d.ConsumerClient = consumer.Name
	// Libraries differ in their default assignor, which decides which partitions add up on one consumer.
	d.Assignor = cmp.Or(d.Assignor, assignor.Assignor(consumer.Assignor))
	if consumer.Threads != clientlib.StreamThreads {
		return nil
	}
	if d.Choice == Threads {
		return finding.Invalid("Demand.Choice", "use consumers, each of which is a stream thread",
			"%s processes each partition in order, so it has no threads that share keys", consumer.Title)
	}
	d.PerThread = false // The time for a record gives the rate of a stream thread, and more of those are more consumers.
	return nil
}

// Consumer returns the library that ConsumerClient names, or nil. It is never nil for the demand of an [Advice].
func (d *Demand) Consumer() *clientlib.Library {
	library, _ := clientlib.Lookup(d.ConsumerClient)
	return library
}

// A bound is the valid range of a field.
type bound struct {
	field               string
	value, lower, upper float64
	unit                string
}

// check returns an error that states the valid range. The comparison is written so that NaN fails it.
func (b bound) check() error {
	if b.value >= b.lower && b.value <= b.upper {
		return nil
	}
	number := func(x float64) string { return strconv.FormatFloat(x, 'g', 10, 64) }
	return finding.Invalid("Demand."+b.field, "use "+number(b.lower)+" to "+number(b.upper)+b.unit,
		"%s%s is out of range", number(b.value), b.unit)
}

// check returns a [*finding.FieldError] for the first invalid field.
func (d *Demand) check() error {
	switch {
	case d.By != placement.Records && d.By != placement.Bytes:
		return finding.Invalid("Demand.By", "use records or bytes", "the unit %q is unknown", d.By)
	case d.To > 0 && d.To < d.Partitions:
		return finding.Invalid("Demand.To", fmt.Sprintf("use %d or more, such as %d", d.Partitions, 2*d.Partitions),
			"the topic has %d partitions, and Kafka cannot remove any", d.Partitions)
	case d.Partitions == 0 && d.To > 0 && d.Consumers > d.To+1: // One consumer may be a spare.
		return finding.Conflict("Demand.To", "Demand.Consumers", fmt.Sprintf("use %d or more", d.Consumers),
			"%d partitions would leave some of the %d consumers idle", d.To, d.Consumers)
	case d.Partitions == 0 && d.MaxPartitions > 0 && d.Consumers > d.MaxPartitions+1:
		return finding.Conflict("Demand.MaxPartitions", "Demand.Consumers", fmt.Sprintf("use %d or more", d.Consumers),
			"%d partitions would leave some of the %d consumers idle", d.MaxPartitions, d.Consumers)
	case d.MaxConsumers > 0 && d.Consumers > d.MaxConsumers:
		return finding.Conflict("Demand.MaxConsumers", "Demand.Consumers", fmt.Sprintf("use %d or more", d.Consumers),
			"the group already has %d consumers, and a plan never shrinks it", d.Consumers)
	case d.Assignor == assignor.ByLoad || !slices.Contains(assignor.All(), d.Assignor):
		return finding.Invalid("Demand.Assignor", "use one of Kafka's, such as range",
			"%q is not an assignor of Kafka", d.Assignor)
	case d.OutageSeconds > 0 && d.DrainSeconds == 0:
		return finding.Invalid("Demand.DrainSeconds", "set the time to catch up", "an outage needs a drain time")
	case d.MaxPartitions > 0 && d.Partitions > d.MaxPartitions && d.Partitions <= MaxPartitions:
		return finding.Conflict("Demand.MaxPartitions", "Demand.Partitions",
			fmt.Sprintf("use %d to %d", d.Partitions, MaxPartitions),
			"the topic already has more than %d partitions", d.MaxPartitions)
	}
	if err := d.checkChoice(); err != nil {
		return err
	}
	slowest, fastest := d.consumerRates()
	perSecond, longest := " "+string(d.By)+"/s", traffic.MaxDuration.Seconds()
	if err := (bound{"ConsumerRate", d.ConsumerRate, slowest, fastest, perSecond}).check(); err != nil {
		return err
	}
	// These ranges are far wider than any real topic. They catch a wrong unit, and keep the arithmetic finite. Growth
	// may be huge, because 10% per day is a huge yearly figure; checkRates limits the rate that results. Kafka stores
	// retention as 64 bits of milliseconds, and the replication factor in 16 bits. A zero means "not set".
	for _, b := range []bound{
		{"PeakRate", d.PeakRate, traffic.MinRate, UnlimitedRate, perSecond},
		{"PeakFactor", d.PeakFactor, 1, math.MaxFloat64, ""},
		{"PartitionRate", d.PartitionRate.PerSecond, 1e-4, UnlimitedRate, "/s"},
		{"Utilisation", d.Utilisation, 0.01, 1, ""},
		{"WindowSeconds", d.WindowSeconds, 0.001, longest, " s"},
		{"GrowthPerYear", d.GrowthPerYear, -0.999, 1e100, " per year"},
		{"HorizonYears", d.HorizonYears, 0, 100, " years"},
		{"OutageSeconds", d.OutageSeconds, 0, longest, " s"},
		{"DrainSeconds", d.DrainSeconds, d.OutageSeconds / 1000, longest, " s"},
		{"LatencyP99Seconds", d.LatencyP99Seconds, 0, longest, " s"},
		{"RetentionSeconds", d.RetentionSeconds, 0, math.MaxInt64 / 1000, " s"},
		{"RecordBytes", d.RecordBytes, 1, traffic.MaxSize, " bytes"},
		{"LiveBytes", d.LiveBytes, 0, math.MaxFloat64, " bytes"},
		{"Replication", float64(d.Replication), 1, math.MaxInt16, ""},
		{"Partitions", float64(d.Partitions), 0, MaxPartitions, ""},
		{"To", float64(d.To), 0, MaxPartitions, ""},
		{"MaxPartitions", float64(d.MaxPartitions), 1, MaxPartitions, ""},
		{"Consumers", float64(d.Consumers), 0, math.MaxInt32, ""},
		{"MaxConsumers", float64(d.MaxConsumers), 0, math.MaxInt32, ""},
		{"Threads", float64(d.Threads), 1, maxThreads, ""},
		{"MaxThreads", float64(d.MaxThreads), 1, maxThreads, ""},
	} {
		if err := b.check(); err != nil && b.value != 0 {
			return err
		}
	}
	return nil
}

// consumerRates returns the range of ConsumerRate that the simulator supports. Every plan is simulated, so a rate
// outside it would fail later, with an error about a field that the caller never set.
func (d *Demand) consumerRates() (slowest, fastest float64) {
	if d.By == placement.Bytes {
		return 1000, 1e9
	}
	return 1e-4, 1e7
}

// checkChoice rejects a selected remedy that contradicts the rest of the demand.
func (d *Demand) checkChoice() error {
	// To ignore either of two conflicting fields would answer another question than the user has asked.
	keepsCount := d.Choice == Today || d.Choice == Consumers || d.Choice == Quota
	switch {
	case d.Choice != "" && !slices.Contains(Choices(), d.Choice):
		return finding.Invalid("Demand.Choice", fmt.Sprint("use one of ", Choices()), "%q is unknown", d.Choice)
	case keepsCount && d.Partitions == 0:
		return finding.Conflict("Demand.Partitions", "Demand.Choice", "give today's count",
			"%s is for an existing topic", d.Choice)
	case keepsCount && d.To > d.Partitions:
		return finding.Conflict("Demand.To", "Demand.Choice", "remove one of them", "%s keeps today's count", d.Choice)
	case d.Choice == Partitions && d.To > 0 && d.To == d.Partitions:
		return finding.Conflict("Demand.To", "Demand.Choice", "remove one of them",
			"%s needs more than today's count", d.Choice)
	case d.Choice == Quota && d.GrowthPerYear != 0:
		return finding.Conflict("Demand.Choice", "Demand.GrowthPerYear", "remove one of them",
			"quotas divide today's capacity, and add none for growth")
	case d.Choice == Quota && d.deployedRemedy() != "" && d.deployedRemedy() != PerTenant:
		return finding.Conflict("Demand.Choice", "Demand.Base", "remove the choice",
			"quota is for plain hashing, but the deployed plan is %s", d.deployedRemedy())
	case d.Choice == NoKey && d.Compacted:
		return finding.Conflict("Demand.Choice", "Demand.Compacted", "remove one of them",
			"a compacted topic rejects records without a key")
	case d.Choice == Threads && !d.PerThread:
		return finding.Conflict("Demand.PerThread", "Demand.Choice", "set it, and give the ConsumerRate of one thread",
			"threads need the time for one record")
	case d.Choice == Threads && d.MaxThreads == 1:
		return finding.Conflict("Demand.MaxThreads", "Demand.Choice", "use 2 or more", "one thread is a plain consumer")
	}
	return nil
}

// UnlimitedRate is the highest rate in any unit. A [Binding] has it in place of the write limit.
const UnlimitedRate = 1e15

// checkRates is like check, for the rates in records. These can depend on the traffic.
func (d *Demand) checkRates() error {
	// Today's rate is checked first, so that the error blames the growth only if that is the cause.
	today := bound{"PeakRate", d.recordRate() / d.growth(), traffic.MinRate, traffic.MaxRate, " records/s"}
	if err := today.check(); err != nil {
		return err
	}
	if rate := d.recordRate(); !(rate >= traffic.MinRate && rate <= traffic.MaxRate) {
		return finding.Invalid("Demand.GrowthPerYear", "use less growth or a shorter horizon",
			"a future rate of %.3g records/s is out of range", rate)
	}
	if byBytes := d.By == placement.Bytes; d.PartitionRate.PerSecond > 0 && d.PartitionRate.Bytes != byBytes &&
		d.RecordBytes == 0 {
		return finding.Invalid("Demand.RecordBytes", "give the mean size",
			"the partition rate is in another unit than the others")
	}
	if seconds := 1 / d.serviceRate(); d.By == placement.Bytes && seconds > maxProcessingSeconds {
		return finding.Invalid("Demand.ConsumerRate", "use a higher rate or smaller records",
			"one record would take %.0f s, which is over %d s", seconds, maxProcessingSeconds)
	}
	return nil
}

// maxProcessingSeconds is the longest mean processing time that the simulator supports.
const maxProcessingSeconds = 10_000

// need returns the sizes for perfectly even load. They are the answer of the usual formula, and a lower bound.
func (d *Demand) need() Need {
	return Need{
		Rate: d.designRate(), ConsumerRate: d.consumerLimit(), PartitionRate: d.partitionLimit(),
		Partitions: d.throughputBound(), Consumers: ceil(d.designRate() / d.consumerLimit()),
		ProcessingP99Seconds: d.processingP99(),
	}
}

// window returns the period over which rates are averaged, in ns.
func (d *Demand) window() int64 {
	return int64(cmp.Or(d.WindowSeconds*1e9, float64(keyload.DefaultWindow)))
}

// growth returns the growth factor over the planning horizon.
func (d *Demand) growth() float64 { return math.Pow(1+d.GrowthPerYear, d.HorizonYears) }

// designRate returns the rate to plan for: the peak rate after HorizonYears of growth.
func (d *Demand) designRate() float64 { return d.PeakRate * d.growth() }

// recovery returns the ratio of capacity to traffic needed to recover from an outage. Records keep
// arriving, so consumers must process rate × (outage + drain) within the drain time. For example, to clear an
// outage of 30 minutes in two hours takes 1.25 times the rate, which limits the utilisation to 80%.
func (d *Demand) recovery() float64 {
	if d.OutageSeconds == 0 {
		return 1
	}
	return 1 + d.OutageSeconds/d.DrainSeconds
}

// consumerLimit returns the highest rate that a plan may give a consumer with one thread. The margin below
// Utilisation also serves to recover from an outage, so the stricter of the two applies, and not their product.
func (d *Demand) consumerLimit() float64 { return d.ConsumerRate * min(d.Utilisation, 1/d.recovery()) }

// writeRate returns the throughput of one partition. It is infinite if that is unknown.
func (d *Demand) writeRate() float64 {
	rate := cmp.Or(d.PartitionRate, DefaultPartitionRate())
	switch {
	case rate.Bytes == (d.By == placement.Bytes):
		return rate.PerSecond
	case !rate.Bytes:
		return rate.PerSecond * d.recordBytes()
	case d.RecordBytes > 0:
		return rate.PerSecond / d.RecordBytes
	}
	// The limit is in bytes, and the size of a record is unknown. A guessed size could add partitions that nobody
	// needs, so the limit does not apply. The plan gets a warning if ordinary records would exceed it.
	return math.Inf(1)
}

// limitsBytes reports whether the throughput of a partition is in bytes.
func (d *Demand) limitsBytes() bool { return cmp.Or(d.PartitionRate, DefaultPartitionRate()).Bytes }

// writeLimit returns the highest rate that a plan may write to one partition.
func (d *Demand) writeLimit() float64 { return d.writeRate() * d.Utilisation }

// partitionLimit returns the highest rate for a partition whose consumer has one thread.
func (d *Demand) partitionLimit() float64 { return min(d.consumerLimit(), d.writeLimit()) }

// isGiven reports whether a partition count is today's or the proposed one. It need not leave room to grow.
func (d *Demand) isGiven(partitions int) bool {
	return partitions == d.Partitions || partitions == d.To
}

// isFinal reports whether a count is given, or is the largest that the user allows.
func (d *Demand) isFinal(partitions int) bool {
	return d.isGiven(partitions) || partitions+max(1, d.Partitions) > d.MaxPartitions
}

// fewestConsumers returns the size of today's group, which a plan does not shrink: the group may have its size for
// reasons that the traffic does not show. Without a stated size, the group is taken to have a consumer for each
// partition, but no more than MaxConsumers.
func (d *Demand) fewestConsumers() int {
	return cmp.Or(d.Consumers, min(d.Partitions, cmp.Or(d.MaxConsumers, d.Partitions)), 1)
}

// groupToday returns the number of today's consumers that have a partition. It is 0 for a new topic.
func (d *Demand) groupToday() int { return min(d.fewestConsumers(), d.Partitions) }

// threadsToday returns the number of threads in each of today's consumers, which a plan does not lower. Without a
// processing time, the rate is that of a whole consumer, which therefore counts as one thread.
func (d *Demand) threadsToday() int {
	if d.PerThread && d.Partitions > 0 {
		return max(1, d.Threads)
	}
	return 1
}

// mostThreads returns the highest number of threads in one consumer. A consumer's rate already includes any threads.
func (d *Demand) mostThreads() int {
	if d.PerThread {
		return max(d.MaxThreads, d.threadsToday())
	}
	return 1
}

// selects reports whether a remedy may be the recommendation, given Choice. To resize the group includes keeping it,
// and to protect the tenants includes keeping their deployed quotas.
func (d *Demand) selects(c Choice) bool {
	includesToday := d.Choice == Consumers || d.Choice == PerTenant && d.deployedRemedy() == PerTenant
	return d.Choice == "" || d.Choice == c || includesToday && c == Today
}

// fullness returns the higher of the utilisations of a consumer and of a partition, as a share of its limit. The two
// limits can differ, so the utilisations cannot be compared directly. At 1, the first of them is reached.
func (d *Demand) fullness(consumer, written float64) float64 {
	return max(consumer*d.ConsumerRate/d.consumerLimit(), written/d.Utilisation)
}

// KeysMustStay reports whether no key may change its partition, not even in a clean split.
func (d *Demand) KeysMustStay() bool { return d.Compacted || d.Joined }

// roundingSlack is the relative tolerance for floating-point error. Without it, 800/s on a consumer of 1,000/s could be
// just above a limit of 80%, after the rates of many keys are added up. It is far above such errors, and far below any
// difference that matters.
const roundingSlack = 1e-9

// throughputBound returns the partition count needed for perfectly even load.
func (d *Demand) throughputBound() int { return ceil(d.designRate() / d.partitionLimit()) }

// ceil rounds up, ignoring floating-point error: 12.000000000001 consumers are 12. The result is at most 2⁵³ and fits
// an int, because the conversion of an infinite or huge number is not defined.
func ceil(x float64) int { return int(math.Ceil(min(x*(1-roundingSlack), 1<<53, math.MaxInt))) }

// recordBytes returns the mean record size. A simulation processes records, so a rate in bytes needs some size.
func (d *Demand) recordBytes() float64 { return cmp.Or(d.RecordBytes, keyload.AssumedRecordBytes) }

// meanRecord returns the processing time and the size that a record has in a simulation.
func (d *Demand) meanRecord() engine.MeanRecord {
	record := engine.MeanRecord{Seconds: 1 / d.serviceRate(), Bytes: cmp.Or(d.RecordBytes, sim.DefaultRecordBytes)}
	if d.By == placement.Bytes {
		record.Bytes = d.recordBytes()
	}
	return record
}

// recordRate returns designRate in records per second.
func (d *Demand) recordRate() float64 {
	if d.By == placement.Bytes {
		return d.designRate() / d.recordBytes()
	}
	return d.designRate()
}

// serviceRate returns one consumer's throughput in records per second.
func (d *Demand) serviceRate() float64 { return d.ConsumerRate * d.recordRate() / d.designRate() }

// Distribution returns the distribution of the simulated processing times.
func (d *Demand) Distribution() sim.Distribution {
	if d.ConstantTimes {
		return sim.Constant
	}
	return sim.Service{}.Distribution
}

// processingP99 returns the 99th percentile of the processing times, in seconds.
func (d *Demand) processingP99() float64 {
	return engine.ServiceP99(sim.Service{Rate: d.serviceRate(), Distribution: d.Distribution()}) / 1e9
}

// A Lag is the measured lag of today's group.
type Lag struct {
	Records map[int]int64 // by partition; a missing one has no lag
}

// Complete sets the defaults that do not depend on the traffic, and returns a [*finding.FieldError] for an invalid field.
// [Advise] does that itself.
func (d *Demand) Complete(topic partition.Topic) error {
	d.Partitions = cmp.Or(d.Partitions, topic.Partitions)
	d.setDefaults()
	if err := d.useLibrary(topic.WithDefaults().Client); err != nil {
		return err
	}
	return d.check()
}

// reading returns how the traffic is read.
func (d *Demand) reading() keyload.Options {
	return keyload.Options{
		InBytes: d.By == placement.Bytes, RecordBytes: d.RecordBytes, PeakRate: d.PeakRate, Window: time.Duration(d.WindowSeconds * 1e9),
	}
}
