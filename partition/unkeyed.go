package partition

import (
	"fmt"
	"math"
	"time"
)

// Unkeyed configures how producers place records that are not hashed, usually those with null
// keys. Start from [DefaultUnkeyed]. The client's [Rule] determines which fields apply. All
// partitions are assumed to be available.
type Unkeyed struct {
	// Seed is the random seed.
	Seed uint64
	// Until selects when a [Sticky] producer switches partition.
	Until StickyUntil
	// BatchBytes is the producer's batch.size, from 1 to 2147483647.
	BatchBytes int
	// Linger is how long a batch stays open: linger.ms plus any wait for the sender. With 0, every
	// record starts a new batch.
	Linger time.Duration
	// RandomLinger is how long a [StickyRandom] producer stays on a partition (librdkafka's
	// sticky.partitioning.linger.ms). With 0, every record goes to a random partition.
	RandomLinger time.Duration
	// RecordBytes is the record size to assume if [Batch.Bytes] is nil. It must be positive.
	RecordBytes int
}

// StickyUntil selects when a sticky producer switches partition.
type StickyUntil uint8

const (
	// UntilBytes picks a random partition, possibly the same one, after BatchBytes bytes, like
	// Java 3.3+ and franz-go. Real producers also finish the current batch and avoid slow brokers;
	// this is not simulated. As in Java, the record that reaches the limit goes to the old
	// partition, whereas franz-go sends it to the new one.
	//
	// Source: KIP-794; BuiltInPartitioner.updatePartitionInfo and nextPartition.
	UntilBytes StickyUntil = iota
	// UntilBatch picks a different random partition when the batch is full or has been sent, like
	// Java 2.4 to 3.2. Keyed records do not count towards the batch.
	//
	// Source: KIP-480; StickyPartitionCache.nextPartition.
	UntilBatch
)

// Default producer settings.
const (
	javaBatchBytes     = 16384                 // batch.size, Java producer configuration
	javaLinger         = 5 * time.Millisecond  // linger.ms since Kafka 4.0 (KIP-1030)
	librdkafkaLinger   = 10 * time.Millisecond // sticky.partitioning.linger.ms, librdkafka
	franzBytes         = 64 << 10              // UniformBytesPartitioner threshold, franz-go
	franzBatchBytes    = 1_000_012             // ProducerBatchMaxBytes, franz-go
	franzLinger        = 10 * time.Millisecond // ProducerLinger, franz-go
	defaultRecordBytes = 1000                  // assumed when record sizes are unknown
)

// DefaultUnkeyed returns the client's default settings, with a seed of 0.
func DefaultUnkeyed(c *Client) Unkeyed {
	u := StickyPerBytes()
	switch c.Name {
	case "franz-go":
		u.BatchBytes, u.Linger = franzBytes, franzLinger
	case "franz-go-sarama-hasher": // StickyKeyPartitioner
		u.Until, u.BatchBytes, u.Linger = UntilBatch, franzBatchBytes, franzLinger
	}
	return u
}

// StickyPerBytes returns the defaults of the current Java producer, which switches partition every
// batch.size bytes (KIP-794).
func StickyPerBytes() Unkeyed {
	return Unkeyed{
		Until: UntilBytes, BatchBytes: javaBatchBytes, Linger: javaLinger,
		RandomLinger: librdkafkaLinger, RecordBytes: defaultRecordBytes,
	}
}

// Check returns an error for the first field that is out of range.
func (u Unkeyed) Check() error {
	switch {
	case u.Until > UntilBatch:
		return fmt.Errorf("sticky until %d is unknown: want bytes or batch", u.Until)
	case u.BatchBytes < 1 || u.BatchBytes > math.MaxInt32:
		return fmt.Errorf("batch size of %d bytes is out of range: want 1 to %d", u.BatchBytes, math.MaxInt32)
	case u.Linger < 0:
		return fmt.Errorf("linger of %v is negative", u.Linger)
	case u.RandomLinger < 0:
		return fmt.Errorf("linger of %v on a random partition is negative", u.RandomLinger)
	case u.RecordBytes < 1:
		return fmt.Errorf("record size of %d bytes is out of range: want 1 or more", u.RecordBytes)
	}
	return nil
}

// String returns the name used in scenarios and results.
func (u StickyUntil) String() string {
	if u == UntilBatch {
		return "batch"
	}
	return "bytes"
}
