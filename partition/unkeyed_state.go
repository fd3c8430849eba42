package partition

import "math/bits"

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
func (u *unkeyedPlacer) place(rule Rule, b *Batch, i int) int32 {
	source := 0
	if b.Source != nil {
		source = int(b.Source[i])
	}
	for source >= len(u.sources) {
		u.sources = append(u.sources, producerState{})
	}
	s := &u.sources[source]
	switch rule {
	case RoundRobin:
		p := s.turn
		if s.turn++; int(s.turn) == u.n {
			s.turn = 0
		}
		return p
	case Sticky:
		if u.Until == UntilBatch {
			return u.untilBatch(&s.sticky, b, i)
		}
		return u.untilBytes(&s.sticky, b, i)
	case StickyRandom:
		return u.untilLinger(&s.random, b, i)
	case Random, RandomAvailable:
		return u.draw(randomStream, b, i, u.n)
	}
	panic("partition: no partition for the rule " + rule.String())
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
