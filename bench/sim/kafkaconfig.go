package sim

import "math"

// Kafka holds the settings of the Kafka client model, which follows the Java clients of Kafka 4.4.
// Times are in nanoseconds, and the comments name the corresponding properties.
type Kafka struct {
	// Delay is the mean one-way time between a client and the broker, and must be positive. Up to a
	// millisecond of it is exponentially distributed.
	Delay int64

	Linger              int64 // linger.ms
	BatchBytes          int64 // batch.size
	ProducerMetadataAge int64 // the producer's metadata.max.age.ms

	ConsumerMetadataAge int64    // the consumer's metadata.max.age.ms
	MaxPollRecords      int64    // max.poll.records
	MaxPollInterval     int64    // max.poll.interval.ms
	PartitionFetchBytes int64    // max.partition.fetch.bytes
	FetchBytes          int64    // fetch.max.bytes
	FetchMinBytes       int64    // fetch.min.bytes
	FetchWait           int64    // fetch.max.wait.ms
	CommitInterval      int64    // auto.commit.interval.ms; 0 commits after every poll
	Heartbeat           int64    // heartbeat.interval.ms, or group.consumer.heartbeat.interval.ms
	ResetLatest         bool     // auto.offset.reset is latest, not earliest
	Protocol            Protocol // follows from group.protocol and partition.assignment.strategy

	// Concurrency, if positive, is the number of threads per member that process different keys and
	// partitions in parallel. A member stops fetching while it holds Buffer or more unfinished records.
	Concurrency, Buffer int
	// NullKeys says that the producers drop the keys, so that any thread can take any record. The keys of the input then
	// only show which records are out of order.
	NullKeys bool

	// Share replaces the consumer group with a share group (KIP-932). It cannot be combined with
	// resizes or rebalances.
	Share        bool
	RecordLocks  int64 // group.share.partition.max.record.locks
	LockDuration int64 // group.share.record.lock.duration.ms

	Timing Timing // the phases of the clients' timers; 0 is the typical case
}

// DefaultKafka returns the defaults of Kafka 4.4 for a protocol, with a delay of 2 ms.
//
// The delay is not a Kafka setting. It suits a cluster in the same data centre.
func DefaultKafka(p Protocol) *Kafka {
	const millisecond = second / 1000
	k := &Kafka{
		Delay:               2 * millisecond,
		Linger:              5 * millisecond,
		BatchBytes:          16 << 10,
		ProducerMetadataAge: 300 * second,
		ConsumerMetadataAge: 300 * second,
		MaxPollRecords:      500,
		MaxPollInterval:     300 * second,
		PartitionFetchBytes: 1 << 20,
		FetchBytes:          50 << 20,
		FetchMinBytes:       1,
		FetchWait:           500 * millisecond,
		CommitInterval:      5 * second,
		Heartbeat:           3 * second,
		ResetLatest:         true,
		Protocol:            p,
		RecordLocks:         2000,
		LockDuration:        30 * second,
	}
	if p == ServerSide {
		// With KIP-848, the broker sets the interval, and its default differs from that of the classic client.
		k.Heartbeat = 5 * second
	}
	return k
}

// DefaultRecordBytes is the size that the Kafka model assumes if a stream has no record sizes.
//
// It is the size of the values in the first comparisons with a real broker. At this size, a fetch holds thousands of
// records per partition, so the limits in bytes seldom matter. Larger records need their real sizes.
const DefaultRecordBytes = 100

// A Protocol is a rebalance protocol.
type Protocol int

const (
	Eager       Protocol = iota // all members stop and give up their partitions
	Cooperative                 // partitions move in two rounds, and the others are not interrupted (KIP-429)
	ServerSide                  // the coordinator moves partitions through heartbeats (KIP-848)
)

// A Timing selects what nobody controls in a real system: the phases of the timers for metadata
// refresh, heartbeats and commits, the order of partitions in a fetch, and network jitter.
//
// With Timing 0, clients see new partitions half a refresh interval after their creation. Timing 1
// is the worst case for data loss: producers see them at once, and consumers as late as possible.
// Timing 2 is the opposite. Higher values cover the remaining combinations evenly.
type Timing int

// The extreme timings. With auto.offset.reset=latest, a group loses what producers write to a new partition before the
// group reads it. They have the lowest numbers after the typical case, so that three timings already span the range.
const (
	mostLoss  Timing = 1
	leastLoss Timing = 2
)

// midInterval is the phase of every timer in Timing 0. Half an interval is the mean wait for a periodic timer, so a run
// with a single timing shows the typical case.
const midInterval = 0.5

// phase returns a fraction in [0, 1). Multiples of an irrational step are equidistributed (Weyl's theorem), so a few
// timings cover the interval more evenly than random numbers would.
//
// Each kind of timer has its own step: the golden ratio, √2, √3 or √7. None is a rational combination of the others, so
// the phases of different timers do not move together.
func (t Timing) phase(start, step float64) float64 {
	// The outer conversion forbids a fused multiply-add, which would round differently on some processors.
	_, fraction := math.Modf(start + float64(float64(t)*step))
	return fraction
}

// metadataPhases returns when producers and consumers first refresh their metadata after the first
// resize, as fractions of their refresh intervals.
func (t Timing) metadataPhases() (producer, consumer float64) {
	switch t {
	case mostLoss:
		return 0, 1
	case leastLoss:
		return 1, 0
	}
	return t.phase(midInterval, math.Phi), t.phase(midInterval, math.Sqrt2)
}

// A timer fires at the time first, and then every period, in ns. With a period of 0, it is always due from first on.
type timer struct{ first, period int64 }

// newTimer returns a timer that first fires the fraction phase of a period after from.
func newTimer(from, period int64, phase float64) timer {
	return timer{from + int64(phase*float64(period)), period}
}

// next returns the first time, no earlier than t, at which the timer fires. Computing that time spares the simulation
// an event for every firing that changes nothing.
func (r timer) next(t int64) int64 {
	if t <= r.first || r.period == 0 {
		return max(t, r.first)
	}
	return r.first + (t-r.first+r.period-1)/r.period*r.period
}

// groupTimer returns a timer that all members share, because a rebalance restarts their timers
// together. Different steps give independent phases.
func (t Timing) groupTimer(period int64, step float64) timer {
	// The group was already running before time 0, so the timer starts one period earlier.
	return newTimer(-period, period, t.phase(midInterval, step))
}

// ProducersSee returns when producers start to use the layout of c.Resizes[i]. In the Kafka model,
// that is their next metadata refresh, unless the migration restarts them.
func (c *Config) ProducersSee(i int) int64 {
	at := c.Resizes[i].At
	if k := c.Kafka; k != nil && c.Resizes[i].Migration == AtOnce {
		phase, _ := k.Timing.metadataPhases()
		// Nothing tells a producer of new partitions, so it uses the old count for up to metadata.max.age.ms. All
		// resizes share one timer. Its phase counts from the first resize, so that the extreme timings are exact.
		at = newTimer(c.Resizes[0].At, k.ProducerMetadataAge, phase).next(at)
	}
	return at
}

// consumersSee returns when the groups learn of c.Resizes[i].
//
// A classic group depends on its leader's next metadata refresh. With KIP-848 the coordinator sees the partitions
// itself, and a migration other than AtOnce restarts the clients, so neither has a delay here.
func (c *Config) consumersSee(i int) int64 {
	at := c.Resizes[i].At
	if k := c.Kafka; k.Protocol != ServerSide && c.Resizes[i].Migration == AtOnce {
		_, phase := k.Timing.metadataPhases()
		at = newTimer(c.Resizes[0].At, k.ConsumerMetadataAge, phase).next(at)
	}
	return at
}

// checkKafka rejects settings that the model cannot run, or would silently ignore.
func (c *Config) checkKafka() error {
	k := c.Kafka
	if k == nil {
		return nil
	}
	// Most minimums guarantee progress. For example, a poll of 0 records or a full buffer of size 0 would never
	// advance. MaxPollInterval is the longest gap between ticks, so it cannot be shorter than a tick.
	for _, f := range []struct {
		name       string
		value, min int64
	}{
		{"Delay", k.Delay, 1}, {"Linger", k.Linger, 0}, {"BatchBytes", k.BatchBytes, 1},
		{"ProducerMetadataAge", k.ProducerMetadataAge, 0},
		{"ConsumerMetadataAge", k.ConsumerMetadataAge, 0}, {"MaxPollRecords", k.MaxPollRecords, 1},
		{"MaxPollInterval", k.MaxPollInterval, tick}, {"PartitionFetchBytes", k.PartitionFetchBytes, 0},
		{"FetchBytes", k.FetchBytes, 0}, {"FetchMinBytes", k.FetchMinBytes, 0}, {"FetchWait", k.FetchWait, 0},
		{"CommitInterval", k.CommitInterval, 0}, {"Heartbeat", k.Heartbeat, 1}, {"RecordLocks", k.RecordLocks, 1},
		{"LockDuration", k.LockDuration, 1}, {"Concurrency", int64(k.Concurrency), 0},
		{"Buffer", int64(k.Buffer), int64(min(1, k.Concurrency))},
	} {
		const limit = math.MaxInt32 * (second / 1000) // Kafka's limit for most durations
		if f.value < f.min || f.value > limit {
			return configErrorf("Kafka."+f.name, "%d must be from %d to %d", f.value, f.min, int64(limit))
		}
	}
	for _, r := range c.Resizes {
		if r.Migration != c.Resizes[0].Migration {
			return configErrorf("Resizes", "the Kafka model needs the same migration for all resizes")
		}
	}
	if (k.Share || k.Concurrency > 0) && c.ParallelPartitions {
		return configErrorf("ParallelPartitions", "cannot be combined with share groups or threads")
	}
	if k.Concurrency > 0 && (c.Fair != nil || c.Quota != nil) {
		return configErrorf("Kafka.Concurrency",
			"threads cannot be combined with fair queuing or a quota at the consumers")
	}
	return nil
}
