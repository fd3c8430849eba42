package resequence

import (
	"fmt"
	"math"
	"slices"
	"time"
)

// Limits say how much a Buffer holds and for how long.
type Limits struct {
	Records int           // most that wait at once, of all keys together; 0: no limit
	Wait    time.Duration // longest that a record waits; 0: no limit
}

// Check returns an error if a limit is out of range.
func (l Limits) Check() error {
	if l.Records < 0 || l.Records > math.MaxInt32 {
		return fmt.Errorf("resequence: the limit of %d records must be from 1 to %d, or 0 for no limit", l.Records, math.MaxInt32)
	}
	if l.Wait < 0 {
		return fmt.Errorf("resequence: wait %v must be positive, or 0 for no limit", l.Wait)
	}
	return nil
}

// A Status is what became of a record that was added.
type Status uint8

const (
	Released  Status = iota // at once, maybe with others that waited for it
	Held                    // it waits for an earlier one
	Late                    // not taken: its turn is over, since it was given up, or released before
	Duplicate               // not taken: the same number waits already
)

// String returns the status in words.
func (s Status) String() string {
	return [...]string{"released", "held", "late", "duplicate"}[s]
}

// Counts are what a Buffer did so far. Waits are in nanoseconds; a record that was
// released at once waited 0.
type Counts struct {
	Added      int64 // records
	Released   int64
	Waited     int64 // records that were held
	Late       int64
	Duplicates int64

	HeldMax   int   // most records that waited at once
	WaitTotal int64 // of all records that were released
	WaitMax   int64

	// Skipped are numbers that did not come in time: those that come later are
	// Passed. ForTime and ForRoom are how often some were given up at once, because
	// a record had waited long enough or because the room was needed.
	Skipped   uint64
	Timeouts  int64
	Overflows int64
}

// A Buffer puts the records of each key in order. Its methods must not be called at
// the same time, nor by the function that it releases records to. Time is the
// caller's: in nanoseconds from any start, never falling.
type Buffer[K comparable, V any] struct {
	limits  Limits
	release func(now int64, key K, sequence uint64, value V)

	lines  map[K]*line
	slots  []slot[K, V] // records that wait, and free slots
	free   int32        // first free slot; none if it is 0
	oldest int32        // record that waits longest, each points to the next; slot 0 stands for none
	newest int32
	held   int
	counts Counts
}

// A line is the records of one key that wait.
type line struct {
	next    uint64  // number of the record whose turn it is
	waiting []int32 // slots, by number
}

// A slot is a record that waits.
type slot[K comparable, V any] struct {
	key           K
	sequence      uint64
	value         V
	since         int64
	before, after int32 // among all that wait, by when they came
}

// New returns an empty Buffer. It calls release with every record whose turn it is.
func New[K comparable, V any](limits Limits, release func(now int64, key K, sequence uint64, value V)) (*Buffer[K, V], error) {
	if err := limits.Check(); err != nil {
		return nil, err
	}
	return &Buffer[K, V]{
		limits: limits, release: release,
		lines: map[K]*line{}, slots: make([]slot[K, V], 1),
	}, nil
}

// Expect says that the next record of a key in its turn has the number; unless it is
// said the first has number 1. It is for a receiver that starts in the midst of a
// key. Records of the key that wait stay or are released as if the numbers before had
// come.
func (b *Buffer[K, V]) Expect(now int64, key K, sequence uint64) {
	l := b.line(key)
	for len(l.waiting) > 0 && b.slots[l.waiting[0]].sequence < sequence {
		b.releaseFirst(now, l)
	}
	l.next = max(l.next, sequence)
	b.follow(now, l)
}

// Forget drops what is known of a key, of which no record waits: the next one is
// expected to have number 1 again. It returns false if records of it wait.
func (b *Buffer[K, V]) Forget(key K) bool {
	l := b.lines[key]
	if l != nil && len(l.waiting) > 0 {
		return false
	}
	delete(b.lines, key)
	return true
}

// Add takes a record in that comes now, and releases what has its turn, by time or by
// number. Numbers begin at 1; 0 is Passed.
func (b *Buffer[K, V]) Add(now int64, key K, sequence uint64, value V) Status {
	b.Expire(now)
	b.counts.Added++
	l := b.line(key)
	for {
		switch {
		case sequence < l.next:
			b.counts.Late++
			return Late
		case sequence == l.next:
			b.counts.Released++
			l.next++
			b.release(now, key, sequence, value)
			b.follow(now, l)
			return Released
		}
		at, found := slices.BinarySearchFunc(l.waiting, sequence, func(i int32, s uint64) int {
			switch other := b.slots[i].sequence; {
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
			l.waiting = slices.Insert(l.waiting, at, b.hold(now, key, sequence, value))
			return Held
		}
		b.counts.Overflows++
		b.giveUp(now) // may have been what this record waits for
	}
}

// Due returns when the record that waits longest must be released, and false if there
// is none or it may wait for ever.
func (b *Buffer[K, V]) Due() (at int64, ok bool) {
	if b.oldest == 0 || b.limits.Wait == 0 {
		return 0, false
	}
	return b.slots[b.oldest].since + int64(b.limits.Wait), true
}

// Expire releases the records that have waited long enough by now, each with those of
// its key before it, and gives up what they waited for. The records are released as
// of now, so whoever wants waits to be exact calls it at [Buffer.Due].
func (b *Buffer[K, V]) Expire(now int64) {
	for at, ok := b.Due(); ok && at <= now; at, ok = b.Due() {
		b.counts.Timeouts++
		b.giveUp(now)
	}
}

// Flush releases all that waits, as of now, by when each came, and gives up what they
// waited for.
func (b *Buffer[K, V]) Flush(now int64) {
	for b.oldest != 0 {
		b.giveUp(now)
	}
}

// Held returns how many records wait.
func (b *Buffer[K, V]) Held() int { return b.held }

// Counts returns what was done so far.
func (b *Buffer[K, V]) Counts() Counts { return b.counts }

// line returns that of a key.
func (b *Buffer[K, V]) line(key K) *line {
	l := b.lines[key]
	if l == nil {
		l = &line{next: 1}
		b.lines[key] = l
	}
	return l
}

// giveUp releases the record that waits longest, with those of its key before it.
func (b *Buffer[K, V]) giveUp(now int64) {
	oldest := &b.slots[b.oldest]
	l, last := b.lines[oldest.key], oldest.sequence
	for l.next <= last {
		first := b.slots[l.waiting[0]].sequence
		b.counts.Skipped += first - l.next
		b.releaseFirst(now, l)
	}
	b.follow(now, l)
}

// follow releases records of a line as long as the next one is there.
func (b *Buffer[K, V]) follow(now int64, l *line) {
	for len(l.waiting) > 0 && b.slots[l.waiting[0]].sequence == l.next {
		b.releaseFirst(now, l)
	}
}

// releaseFirst releases the first record of a line, whatever is missing before it.
func (b *Buffer[K, V]) releaseFirst(now int64, l *line) {
	i := l.waiting[0]
	l.waiting = l.waiting[1:]
	if len(l.waiting) == 0 {
		l.waiting = nil // what was released before is still in there
	}
	r := b.slots[i]
	l.next = r.sequence + 1
	b.drop(i)
	b.counts.Released++
	b.counts.WaitTotal += now - r.since
	b.counts.WaitMax = max(b.counts.WaitMax, now-r.since)
	b.release(now, r.key, r.sequence, r.value)
}

// hold takes a slot for a record, the newest of those that wait.
func (b *Buffer[K, V]) hold(now int64, key K, sequence uint64, value V) int32 {
	r := slot[K, V]{key: key, sequence: sequence, value: value, since: now, before: b.newest}
	i := b.free
	if i == 0 {
		i = int32(len(b.slots))
		b.slots = append(b.slots, r)
	} else {
		b.free = b.slots[i].after
		b.slots[i] = r
	}
	if b.newest == 0 {
		b.oldest = i
	} else {
		b.slots[b.newest].after = i
	}
	b.newest = i
	b.counts.Waited++
	b.held++
	b.counts.HeldMax = max(b.counts.HeldMax, b.held)
	return i
}

// drop gives the slot of a record back.
func (b *Buffer[K, V]) drop(i int32) {
	r := &b.slots[i]
	if r.before == 0 {
		b.oldest = r.after
	} else {
		b.slots[r.before].after = r.after
	}
	if r.after == 0 {
		b.newest = r.before
	} else {
		b.slots[r.after].before = r.before
	}
	*r = slot[K, V]{after: b.free} // what it held can be freed
	b.free = i
	b.held--
}
