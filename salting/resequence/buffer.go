package resequence

import (
	"fmt"
	"math"
	"slices"
	"time"
)

// Limits bounds the size and delay of a [Buffer]. Zero means no limit.
type Limits struct {
	Records int           // maximum buffered records over all keys
	Wait    time.Duration // maximum time that a record is buffered
}

// Check returns an error if a limit is out of range.
func (l Limits) Check() error {
	if l.Records < 0 || l.Records > math.MaxInt32 {
		return fmt.Errorf("resequence: the limit of %d records must be from 1 to %d, or 0 for no limit", l.Records,
			math.MaxInt32)
	}
	if l.Wait < 0 {
		return fmt.Errorf("resequence: wait %v must be positive, or 0 for no limit", l.Wait)
	}
	return nil
}

// A Status is the result of [Buffer.Add].
type Status uint8

const (
	Released  Status = iota // the record was released immediately
	Held                    // the record is buffered until earlier records arrive
	Late                    // rejected: its sequence number was already skipped or released
	Duplicate               // rejected: its sequence number is already buffered
)

// String returns the name in lower case.
func (s Status) String() string {
	return [...]string{"released", "held", "late", "duplicate"}[s]
}

// Counts holds the cumulative statistics of a [Buffer]. Waits are in nanoseconds.
type Counts struct {
	Added      int64
	Released   int64
	Waited     int64 // records that were held
	Late       int64
	Duplicates int64

	HeldMax   int   // peak number of buffered records
	WaitTotal int64 // summed over released records
	WaitMax   int64

	// Skipped counts the missing sequence numbers that the buffer stopped waiting for. Timeouts
	// and Overflows count how often the time limit and the size limit forced a release.
	Skipped   uint64
	Timeouts  int64
	Overflows int64
}

// A Buffer releases each key's records in sequence order. The caller supplies the time, in
// nanoseconds from any origin, and it must not decrease. A Buffer is not safe for concurrent use,
// and the release function must not call it.
type Buffer[K comparable, V any] struct {
	limits  Limits
	release func(now int64, key K, sequence uint64, value V)

	queues map[K]*keyQueue
	nodes  []node[K, V] // buffered records and free nodes; index 0 means nil
	free   int32        // head of the free list
	oldest int32        // head of the list of buffered records in arrival order
	newest int32
	held   int
	counts Counts
}

// A keyQueue holds the buffered records of one key.
type keyQueue struct {
	next    uint64  // next expected sequence number
	waiting []int32 // node indexes, sorted by sequence number
}

// A node holds one buffered record.
type node[K comparable, V any] struct {
	key        K
	sequence   uint64
	value      V
	since      int64
	prev, next int32 // neighbours in arrival order, across all keys
}

// New returns an empty Buffer that passes records to release in order. It fails if limits are
// invalid.
func New[K comparable, V any](
	limits Limits, release func(now int64, key K, sequence uint64, value V),
) (*Buffer[K, V], error) {
	if err := limits.Check(); err != nil {
		return nil, err
	}
	return &Buffer[K, V]{
		limits: limits, release: release,
		queues: map[K]*keyQueue{}, nodes: make([]node[K, V], 1),
	}, nil
}

// Expect advances a key's next expected sequence number, which is initially 1. Use it when
// resuming in the middle of a stream. Buffered records are released as if all lower numbers had
// arrived.
func (b *Buffer[K, V]) Expect(now int64, key K, sequence uint64) {
	q := b.queue(key)
	for len(q.waiting) > 0 && b.nodes[q.waiting[0]].sequence < sequence {
		b.releaseFirst(now, q)
	}
	q.next = max(q.next, sequence)
	b.releaseReady(now, q)
}

// Forget drops a key's state, so that its sequence restarts at 1. If the key has buffered records,
// it does nothing and returns false.
func (b *Buffer[K, V]) Forget(key K) bool {
	q := b.queues[key]
	if q != nil && len(q.waiting) > 0 {
		return false
	}
	delete(b.queues, key)
	return true
}

// Add adds a record and releases all records that are now in sequence or have expired. Sequence
// numbers start at 1; 0 is Late.
func (b *Buffer[K, V]) Add(now int64, key K, sequence uint64, value V) Status {
	b.Expire(now)
	b.counts.Added++
	q := b.queue(key)
	for {
		switch {
		case sequence < q.next:
			b.counts.Late++
			return Late
		case sequence == q.next:
			b.counts.Released++
			q.next++
			b.release(now, key, sequence, value)
			b.releaseReady(now, q)
			return Released
		}
		at, found := slices.BinarySearchFunc(q.waiting, sequence, func(i int32, s uint64) int {
			switch other := b.nodes[i].sequence; {
			case other < s:
				return -1
			case other > s:
				return 1
			}
			return 0
		})
		if found {
			b.counts.Duplicates++
			return Duplicate
		}
		if b.limits.Records == 0 || b.held < b.limits.Records {
			q.waiting = slices.Insert(q.waiting, at, b.hold(now, key, sequence, value))
			return Held
		}
		b.counts.Overflows++
		b.releaseOldest(now) // This may release records of the new record's key, so check again.
	}
}

// Due returns when the oldest buffered record expires. ok is false if the buffer is empty or has
// no time limit.
func (b *Buffer[K, V]) Due() (at int64, ok bool) {
	if b.oldest == 0 || b.limits.Wait == 0 {
		return 0, false
	}
	return b.nodes[b.oldest].since + int64(b.limits.Wait), true
}

// Expire releases expired records and their buffered predecessors, skipping missing sequence
// numbers. Call it at [Buffer.Due] to enforce the time limit exactly.
func (b *Buffer[K, V]) Expire(now int64) {
	for at, ok := b.Due(); ok && at <= now; at, ok = b.Due() {
		b.counts.Timeouts++
		b.releaseOldest(now)
	}
}

// Flush releases all buffered records, skipping missing sequence numbers.
func (b *Buffer[K, V]) Flush(now int64) {
	for b.oldest != 0 {
		b.releaseOldest(now)
	}
}

// Held returns the number of buffered records.
func (b *Buffer[K, V]) Held() int { return b.held }

// Counts returns the statistics so far.
func (b *Buffer[K, V]) Counts() Counts { return b.counts }

func (b *Buffer[K, V]) queue(key K) *keyQueue {
	q := b.queues[key]
	if q == nil {
		q = &keyQueue{next: 1}
		b.queues[key] = q
	}
	return q
}

// releaseOldest releases the longest-waiting record, after any lower-numbered records of its key.
func (b *Buffer[K, V]) releaseOldest(now int64) {
	oldest := &b.nodes[b.oldest]
	q, last := b.queues[oldest.key], oldest.sequence
	for q.next <= last {
		first := b.nodes[q.waiting[0]].sequence
		b.counts.Skipped += first - q.next
		b.releaseFirst(now, q)
	}
	b.releaseReady(now, q)
}

// releaseReady releases a key's records up to the next gap.
func (b *Buffer[K, V]) releaseReady(now int64, q *keyQueue) {
	for len(q.waiting) > 0 && b.nodes[q.waiting[0]].sequence == q.next {
		b.releaseFirst(now, q)
	}
}

// releaseFirst releases a key's first buffered record, even if earlier ones are missing.
func (b *Buffer[K, V]) releaseFirst(now int64, q *keyQueue) {
	i := q.waiting[0]
	q.waiting = q.waiting[1:]
	if len(q.waiting) == 0 {
		q.waiting = nil // Free the backing array.
	}
	r := b.nodes[i]
	q.next = r.sequence + 1
	b.drop(i)
	b.counts.Released++
	b.counts.WaitTotal += now - r.since
	b.counts.WaitMax = max(b.counts.WaitMax, now-r.since)
	b.release(now, r.key, r.sequence, r.value)
}

// hold appends a record to the arrival list and returns its node index.
func (b *Buffer[K, V]) hold(now int64, key K, sequence uint64, value V) int32 {
	r := node[K, V]{key: key, sequence: sequence, value: value, since: now, prev: b.newest}
	i := b.free
	if i == 0 {
		i = int32(len(b.nodes))
		b.nodes = append(b.nodes, r)
	} else {
		b.free = b.nodes[i].next
		b.nodes[i] = r
	}
	if b.newest == 0 {
		b.oldest = i
	} else {
		b.nodes[b.newest].next = i
	}
	b.newest = i
	b.counts.Waited++
	b.held++
	b.counts.HeldMax = max(b.counts.HeldMax, b.held)
	return i
}

// drop moves node i to the free list.
func (b *Buffer[K, V]) drop(i int32) {
	r := &b.nodes[i]
	if r.prev == 0 {
		b.oldest = r.next
	} else {
		b.nodes[r.prev].next = r.next
	}
	if r.next == 0 {
		b.newest = r.prev
	} else {
		b.nodes[r.next].prev = r.prev
	}
	*r = node[K, V]{next: b.free} // Clear the key and value for the garbage collector.
	b.free = i
	b.held--
}
