package sim

import "time"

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

// Transit returns the mean time that a record spends in the clients and on the network, while its consumer keeps up.
// That is half of the producer's linger, the way to the broker, and the way to the consumer after half of a fetch's
// round trip.
func (k *Kafka) Transit() time.Duration { return time.Duration(k.Linger/2 + 3*k.Delay) }

// DefaultKafka returns the defaults of Kafka 4.4 for a protocol, with a delay of 2 ms.
//
// The delay is not a Kafka setting. It suits a cluster in the same data centre.
func DefaultKafka(p Protocol) *Kafka {
	const second, millisecond = int64(time.Second), int64(time.Millisecond)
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
// With Timing 0, the group sees new partitions half a refresh interval after their creation, and the producers are
// spread evenly around that moment. In Timing 1, the group sees them as late as possible. With ResetLatest, the producers
// see them at once, which loses the most. Otherwise most are early and the last is late, which reorders much. In Timing 2,
// the group sees them at once, and all producers an interval later. Higher values give each client an independent moment.
type Timing int
