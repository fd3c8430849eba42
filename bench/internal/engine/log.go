package engine

import (
	"sort"

	"github.com/kamstrup/intmap"
)

// A partitionLog holds a partition's records from the committed offset on, and the state of its
// consumer. The offsets satisfy committed ≤ position ≤ fetched ≤ end ≤ next.
//
// In Kafka's terms, committed is the group's committed offset, position is the result of Consumer.position, and next is
// the log end offset. A new owner starts at committed, which is why the log keeps records that are already processed.
type partitionLog struct {
	entries []logEntry // ring buffer indexed by offset; the length is a power of two
	labels  []logLabel // parallel to entries; nil if the run does not need them

	next      int64 // offset of the next record to be sent
	end       int64 // records from here on are held back by a migration
	fetched   int64 // end of the records in the owner's fetch buffer
	position  int64 // next offset that a poll returns
	committed int64
	untouched int64 // no record from here on has been polled or skipped
	reported  int64 // the observers know the completion times of all earlier records

	request    int64 // number of the latest produce request with records for the partition
	batchBytes int64 // size of those records
	idleAt     int64 // when the previous owner's threads are done with the partition

	keyWork *intmap.Map[int32, int64] // see addLaneWork; nil without Concurrency

	pool  *workerPool     // nil if the polling thread processes the records
	share *sharePartition // nil in a consumer group
	slot  int32
	rank  int     // position of the partition in the result of a poll
	owner *member // nil while the partition is revoked
	epoch int32   // incremented when the partition is revoked
	reset bool    // the partition has no committed offset, so its first owner skips to the end
}

// A logEntry is one record in a log. Its times are in ns.
type logEntry struct {
	written int64 // when the record reaches the log
	work    int64 // processing time at normal speed
	done    int64 // first completion, Unknown or Lost
	bytes   int64 // size in a fetch response
}

// A logLabel holds what worker pools and gates need to know of a record. It is separate from logEntry, so that a
// backlog takes less memory in the runs that have neither.
type logLabel struct{ key, entity, tenant, bytes int32 }

// at returns the entry of an offset that the log still holds. For any other offset it returns a different record's
// entry, because the ring wraps around. The mask is offset modulo the length, without a division.
func (p *partitionLog) at(offset int64) *logEntry {
	return &p.entries[offset&int64(len(p.entries)-1)]
}

func (p *partitionLog) label(offset int64) *logLabel {
	return &p.labels[offset&int64(len(p.labels)-1)]
}

// full reports whether the next record would overwrite one that is still needed. A record is needed until it is both
// committed, so that no member can read it again, and reported to the observers.
func (p *partitionLog) full() bool {
	return p.next-min(p.committed, p.reported) >= int64(len(p.entries))
}

// grow doubles the log. A backlog has no limit, because the model has no retention that would delete records.
func (p *partitionLog) grow() {
	from := min(p.committed, p.reported)
	p.entries = doubled(p.entries, from, p.next)
	if p.labels != nil {
		p.labels = doubled(p.labels, from, p.next)
	}
}

// doubled returns a ring buffer of twice the size that has the elements in [from, to).
func doubled[T any](ring []T, from, to int64) []T {
	// An offset's place depends on the length of the ring, so a plain copy would put elements in the wrong places.
	larger := make([]T, 2*len(ring))
	for i := from; i < to; i++ {
		larger[i&int64(len(larger)-1)] = ring[i&int64(len(ring)-1)]
	}
	return larger
}

// endAt returns the log end offset at time t, but at least from.
//
// The producer runs ahead of the consumers, so p.end includes records that are written after t. Write times ascend,
// which allows a binary search.
func (p *partitionLog) endAt(from, t int64) int64 {
	return from + int64(sort.Search(int(p.end-from), func(i int) bool { return p.at(from+int64(i)).written > t }))
}

// read returns the end and size of a fetch from the position at time t, and whether the limit in bytes left records
// behind.
//
// The first record is returned even if it exceeds the limit, or a large record would block its partition for ever
// (KIP-74). This is simpler than the broker, which returns whole batches, and exceeds the limit only for the first
// partition that has records.
func (p *partitionLog) read(t, limit int64) (end, bytes int64, full bool) {
	for end = p.position; end < p.end; end++ {
		e := p.at(end)
		if e.written > t {
			break
		} else if bytes+e.bytes > limit && bytes > 0 {
			return end, bytes, true
		}
		bytes += e.bytes
	}
	return end, bytes, false
}

// firstUnfinished returns the first uncommitted offset that is not done by time t, or the position.
//
// Worker threads finish records out of order, but a commit is a single offset that covers everything before it. If 5
// and 7 are done and 6 is not, the member can only commit 6, and a crash repeats 7.
func (p *partitionLog) firstUnfinished(t int64) int64 {
	offset := p.committed
	for offset < p.position && p.at(offset).done <= t {
		offset++
	}
	return offset
}

// skipTo marks the records written by time t as lost, and returns their number.
//
// This is auto.offset.reset=latest on a partition without a committed offset: its first owner starts at the log end,
// and nobody ever reads the records before that.
func (p *partitionLog) skipTo(t int64) int64 {
	from := p.committed
	for ; p.committed < p.end && p.at(p.committed).written <= t; p.committed++ {
		p.at(p.committed).done = Lost
	}
	p.untouched = max(p.untouched, p.committed)
	return p.committed - from
}
