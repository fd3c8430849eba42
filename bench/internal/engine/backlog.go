package engine

import (
	"math"

	"github.com/keyspread/keyspread/bench/sim"
)

// This file calculates what the Kafka model does while a partition has a backlog, so that every fetch and every poll is full.

// A MeanRecord describes the records of a topic.
type MeanRecord struct {
	Seconds float64 // of processing on one thread
	Bytes   float64 // of the key and the value
}

// within returns the number of records that fill a limit in bytes. The broker always returns at least one.
func (r MeanRecord) within(limit int64) float64 {
	return max(1, float64(limit)/(r.Bytes+recordHeaderBytes))
}

// RoundTrip returns the mean time in seconds from sending a fetch to receiving its records.
func RoundTrip(k *sim.Kafka) float64 { return 2 * float64(k.Delay) / float64(second) }

// ShareThroughput returns the records per second that so many members of a share group process from one partition with a
// backlog, and the number of those members that get records.
//
// For example, 2,000 record locks are enough for four polls of 500 records, so only four members work. A member sends its
// next fetch only after it has processed its records, so each poll also takes a round trip.
func ShareThroughput(k *sim.Kafka, members int, r MeanRecord) (throughput, working float64) {
	poll := min(float64(k.MaxPollRecords), float64(k.RecordLocks), r.within(k.FetchBytes))
	working = min(float64(members), float64(k.RecordLocks)/poll)
	return working * poll / (poll*r.Seconds + RoundTrip(k)), working
}

// FullFetch returns the records that one fetch of an ordinary consumer takes from a partition with a backlog, which was
// written at a rate in records per second. It also returns how many seconds a consumer without threads waits for that fetch,
// which errs on the long side.
//
// The consumer sends a fetch when its last poll of the previous one begins. If a fetch takes several polls, the last can have
// a single record, and the consumer then waits for the whole round trip.
func FullFetch(k *sim.Kafka, r MeanRecord, rate float64) (records, wait float64) {
	inBatch := 1 + rate*float64(k.Linger)/float64(second)
	r.Bytes += batchHeaderBytes / inBatch
	records = r.within(k.PartitionFetchBytes)
	if records > float64(k.MaxPollRecords) {
		return records, RoundTrip(k)
	}
	// The poll hides the round trip. Both times vary, so some wait remains even if the poll is longer on average.
	return records, RoundTrip(k) * math.Exp(-records*r.Seconds/RoundTrip(k))
}

// ClientsCanStall reports whether the settings of the clients could hold up a consumer that has enough capacity. That is so if
// a full poll comes near max.poll.interval.ms or the end of its locks, or if a full fetch is processed in little more than its
// round trip. It errs towards true, so that it also holds for the keys with the largest records.
func ClientsCanStall(k *sim.Kafka, r MeanRecord) bool {
	const margin = 4
	poll := float64(k.MaxPollRecords) * r.Seconds
	fetch := r.within(min(k.PartitionFetchBytes, k.FetchBytes)) * r.Seconds / float64(max(1, k.Concurrency))
	evicts := k.Concurrency == 0 && margin*poll > float64(k.MaxPollInterval)/float64(second)
	expires := k.Share && margin*poll > float64(k.LockDuration)/float64(second)
	return evicts || expires || fetch < margin*fetchWaitDivisor*RoundTrip(k) || k.FetchMinBytes > batchHeaderBytes
}
