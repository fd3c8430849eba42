package routers

import (
	"fmt"
	"math"
	"math/bits"
	"time"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
)

// Unkeyed configures how producers place records that are not hashed, usually those with null
// keys. Start from [DefaultUnkeyed]. The client's [partition.Rule] determines which fields apply. All
// partitions are assumed to be available.
type Unkeyed struct {
	// Seed is the random seed.
	Seed uint64
	// Until selects when a [partition.Sticky] producer switches partition.
	Until StickyUntil
	// BatchBytes is the producer's batch.size, from 1 to 2147483647.
	BatchBytes int
	// Linger is how long a batch stays open: linger.ms plus any wait for the sender. With 0, every
	// record starts a new batch.
	Linger time.Duration
	// RandomLinger is how long a [partition.StickyRandom] producer stays on a partition (librdkafka's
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
func DefaultUnkeyed(c *partition.Client) Unkeyed {
	u := javaUnkeyed
	switch c.Preset() {
	case "franz-go":
		u.BatchBytes, u.Linger = franzBytes, franzLinger
	case "franz-go-sarama-hasher": // StickyKeyPartitioner
		u.Until = UntilBatch
		u.BatchBytes = franzBatchBytes
		u.Linger = franzLinger
	}
	return u
}

// javaUnkeyed has the defaults of the current Java producer, which switches partition every batch.size bytes (KIP-794).
var javaUnkeyed = Unkeyed{
	Until: UntilBytes, BatchBytes: javaBatchBytes, Linger: javaLinger,
	RandomLinger: librdkafkaLinger, RecordBytes: defaultRecordBytes,
}

// check returns an error for the first field that is out of range.
func (u Unkeyed) check() error {
	switch {
	case u.Until > UntilBatch:
		return fmt.Errorf("Unkeyed.Until %d is unknown: want UntilBytes or UntilBatch", u.Until)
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

// Stream IDs for [Draw].
const (
	randomStream       = 100
	stickyStream       = 101
	stickyRandomStream = 102
)

// An unkeyedPlacer places records that are not hashed. It keeps separate state for each producer.
type unkeyedPlacer struct {
	Unkeyed
	n       int
	sources []producerState
}

type producerState struct {
	turn   int32 // next round-robin partition, starting at 0 as in Java and kafka-go
	sticky heldPartition
	random heldPartition
}

// A heldPartition is a sticky producer's current partition.
type heldPartition struct {
	partition int32
	held      bool  // false before the first record
	since     int64 // time when the partition was chosen
	bytes     int64 // bytes sent since then
}

func newUnkeyed(u Unkeyed, n int) *unkeyedPlacer { return &unkeyedPlacer{Unkeyed: u, n: n} }

// place returns the partition of record i. The rule must not be Hashed, PartitionZero or Refused.
func (u *unkeyedPlacer) place(rule partition.Rule, b *Batch, i int) int32 {
	source := 0
	if b.Source != nil {
		source = int(b.Source[i])
	}
	for source >= len(u.sources) {
		u.sources = append(u.sources, producerState{})
	}
	s := &u.sources[source]
	switch rule {
	case partition.RoundRobin:
		p := s.turn
		s.turn++
		if int(s.turn) == u.n {
			s.turn = 0
		}
		return p
	case partition.Sticky:
		if u.Until == UntilBatch {
			return u.untilBatch(&s.sticky, b, i)
		}
		return u.untilBytes(&s.sticky, b, i)
	case partition.StickyRandom:
		return u.untilLinger(&s.random, b, i)
	case partition.Random, partition.RandomAvailable:
		return u.draw(randomStream, b, i, u.n)
	}
	panic("routers: no partition for the rule " + rule.String())
}

// draw returns a reproducible random number in [0, n) for record i.
func (u *unkeyedPlacer) draw(stream uint64, b *Batch, i, n int) int32 {
	hi, _ := bits.Mul64(Draw(u.Seed, stream, b.Slice, b.First+i), uint64(n))
	return int32(hi)
}

func (u *unkeyedPlacer) bytes(b *Batch, i int) int64 {
	if b.Bytes == nil {
		return int64(u.RecordBytes)
	}
	return int64(b.Bytes[i])
}

func (u *unkeyedPlacer) untilBytes(h *heldPartition, b *Batch, i int) int32 {
	if !h.held || h.bytes >= int64(u.BatchBytes) {
		*h = heldPartition{partition: u.draw(stickyStream, b, i, u.n), held: true}
	}
	h.bytes += u.bytes(b, i)
	return h.partition
}

func (u *unkeyedPlacer) untilBatch(h *heldPartition, b *Batch, i int) int32 {
	size, now := u.bytes(b, i), b.Time[i]
	if !h.held || h.bytes+size > int64(u.BatchBytes) || now-h.since >= int64(u.Linger) {
		next := heldPartition{held: true, since: now}
		if !h.held || u.n == 1 {
			next.partition = u.draw(stickyStream, b, i, u.n)
		} else if next.partition = u.draw(stickyStream, b, i, u.n-1); next.partition >= h.partition {
			next.partition++ // skip the current partition
		}
		*h = next
	}
	h.bytes += size
	return h.partition
}

// untilLinger picks a random partition, possibly the same one, after RandomLinger has passed. It
// follows librdkafka's rd_kafka_msg_sticky_partition.
func (u *unkeyedPlacer) untilLinger(h *heldPartition, b *Batch, i int) int32 {
	if now := b.Time[i]; !h.held || u.RandomLinger == 0 || now-h.since > int64(u.RandomLinger) {
		*h = heldPartition{partition: u.draw(stickyRandomStream, b, i, u.n), held: true, since: now}
	}
	return h.partition
}

// A keylessRouter ignores record keys.
type keylessRouter struct {
	rule    partition.Rule
	unkeyed *unkeyedPlacer
}

// NewRoundRobin returns a Builder for the "round-robin" strategy. Each producer cycles through the
// partitions from 0 and ignores keys, like Java's RoundRobinPartitioner and kafka-go's default.
func NewRoundRobin() Builder { return newKeyless(partition.RoundRobin, javaUnkeyed) }

// NewSticky returns a Builder for the "sticky" strategy. Each producer stays on a partition for
// one batch or a number of bytes and ignores keys, like Java with partitioner.ignore.keys=true.
func NewSticky(u Unkeyed) Builder { return newKeyless(partition.Sticky, u) }

func newKeyless(rule partition.Rule, u Unkeyed) Builder {
	return func(_ *keytable.Table, partitions int) (Router, error) {
		if err := u.check(); err != nil {
			return nil, err
		}
		if err := partition.CheckCount(partitions); err != nil {
			return nil, err
		}
		return &keylessRouter{rule, newUnkeyed(u, partitions)}, nil
	}
}

func (r *keylessRouter) Route(b *Batch, slots []int32) {
	for i := range slots[:b.Len()] {
		slots[i] = r.unkeyed.place(r.rule, b, i)
	}
}

func (r *keylessRouter) RouteKey(_ []byte, b *Batch) int32 { return r.unkeyed.place(r.rule, b, 0) }

func (r *keylessRouter) Splits(int) bool { return r.unkeyed.n > 1 }
