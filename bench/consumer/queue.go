package consumer

import (
	"bytes"
	"cmp"
	"container/list"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/time/rate"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/consumer/dedup"
	"github.com/keyspread/keyspread/bench/consumer/outcome"
	"github.com/keyspread/keyspread/bench/internal/minheap"
)

// A task is a fetched record that is not finished.
type task struct {
	record kgo.Record
	bytes  int

	// The job sets these.
	dedupKey, scopedKey dedup.Key   // The first is the end of the second. Both are nil for a keyless record.
	round               int         // of the event; see package outcome
	storeKey            dedup.Key   // of that round, or of the position of a keyless record
	decided             time.Time   // when an operator confirmed that the previous round was not applied
	token               dedup.Token // of the last claim outside a transaction
	failures, attempts  int         // of the handler; temporary errors count only as failures
	unknown             bool        // An attempt has an unknown outcome.
	alone               bool        // It may fail again, so it joins no batch.
	waited, finished    bool
	// Config.DedupKey has skipped the record. Its position is completed like the key of any other record, only without
	// a call of the handler, so that it can be part of a batch.
	filtered bool
	ending

	// Ordered tasks with the same key run one after the other.
	ordered bool
	key     string

	arrival int64           // position among all records of the consumer
	index   int64           // position among the records of the assignment
	before  kgo.EpochOffset // what may be committed while this is the first unfinished task
	element *list.Element   // in the unfinished tasks
	block   *block
}

// An ending is the progress of a task that will not reach the handler again.
type ending struct {
	outcome outcome.Outcome
	cause   error // of a dead letter

	stored    bool
	recalled  bool // Another delivery has stored the outcome.
	published bool
}

func (t *task) hasEnded() bool  { return t.outcome.Kind != outcome.None }
func (t *task) isPending() bool { return !t.finished }

// fail ends a task with a dead letter.
func (t *task) fail(class deadletter.Class, cause error) {
	t.outcome = outcome.Outcome{Kind: outcome.DeadLetter, Class: class, Error: cause.Error()}
	t.cause = cause
}

// recall ends a task with the outcome of another delivery.
func (t *task) recall(o outcome.Outcome) {
	t.ending = ending{outcome: o, stored: true, recalled: true}
	if o.Kind == outcome.DeadLetter {
		t.cause = errors.New(o.Error + " (in an earlier delivery of this event)")
	}
}

// sharesKey reports whether two tasks of a partition must run one after the other.
func (t *task) sharesKey(other *task) bool {
	return t == other || t.ordered && other.ordered && t.key == other.key
}

// newTask copies r, because even a small record keeps its whole fetch response in memory.
func newTask(r *kgo.Record, byKey bool) *task {
	t := &task{record: *r, bytes: len(r.Key) + len(r.Value), ordered: !byKey || r.Key != nil}
	if byKey {
		t.key = string(r.Key)
	}
	data := slices.Concat(r.Key, r.Value) // one allocation for both
	t.record.Key = copyOf(r.Key, data[:len(r.Key)])
	t.record.Value = copyOf(r.Value, data[len(r.Key):])
	t.record.Headers = slices.Clone(r.Headers)
	for i, h := range r.Headers {
		t.record.Headers[i] = kgo.RecordHeader{Key: strings.Clone(h.Key), Value: bytes.Clone(h.Value)}
		t.bytes += len(h.Key) + len(h.Value)
	}
	return t
}

// copyOf returns copied, which has the bytes of original, and keeps the difference between null and empty.
func copyOf(original, copied []byte) []byte {
	if len(original) == 0 {
		return bytes.Clone(original)
	}
	return slices.Clip(copied)
}

func (t *task) public() Record { return Record{Record: &t.record, DedupKey: t.dedupKey} }

type topicPartition struct {
	topic     string
	partition int32
}

// A queue has the tasks of one partition. It outlasts assignments, so that after a rebalance a key
// still waits for a handler that has not returned. The scheduler's mutex guards it.
type queue struct {
	topicPartition
	assignment *assignment // nil while the partition is revoked
	paused     bool
	commit     map[string]map[int32]kgo.EpochOffset // reused for each mark

	ready   minheap.Heap[*task] // the oldest task of each key that is not in progress
	waiting map[string][]*task  // the later tasks of each key that is ready or in progress

	waitLog, slowLog, splitLog rate.Sometimes
}

func newQueue(id topicPartition) *queue {
	q := &queue{topicPartition: id, waiting: map[string][]*task{}}
	q.commit = map[string]map[int32]kgo.EpochOffset{id.topic: {}}
	q.ready.Less = func(a, b **task) bool { return (*a).arrival < (*b).arrival }
	q.waitLog.Interval = reportInterval
	q.slowLog.Interval = reportInterval
	q.splitLog.Interval = reportInterval
	return q
}

func (q *queue) add(t *task) {
	q.assignment.add(t)
	if t.record.Attrs.IsControl() {
		q.assignment.remove(t) // A transaction marker only needs to be committed.
		return
	}
	if t.ordered {
		if later, busy := q.waiting[t.key]; busy {
			q.waiting[t.key] = append(later, t)
			return
		}
		q.waiting[t.key] = nil
	}
	q.ready.Push(t)
}

// take fills an empty slice with up to n tasks, in the order of offsets. Their keys are in progress until release.
func (q *queue) take(tasks []*task, n int) []*task {
	for len(tasks) < n && q.ready.Len() > 0 {
		if q.ready.Items[0].alone {
			if len(tasks) == 0 {
				tasks = append(tasks, q.ready.Pop())
			}
			break
		}
		t := q.ready.Pop()
		tasks = append(tasks, t)
		if t.ordered {
			tasks = append(tasks, q.takeWaiting(t.key, n-len(tasks))...)
		}
	}
	slices.SortFunc(tasks, byArrival)
	return tasks
}

// takeProbe returns the ready task that is most likely to succeed while others fail. That is the newest one whose key
// has not failed, because the oldest ones may all have the same fault. Its key is in progress until release.
func (q *queue) takeProbe() *task {
	slices.SortFunc(q.ready.Items, byArrival) // A sorted slice is a heap too.
	last := q.ready.Len() - 1
	for last > 0 && q.assignment.failedKeys[q.ready.Items[last].key] {
		last--
	}
	t := q.ready.Items[last]
	q.ready.Items = slices.Delete(q.ready.Items, last, last+1)
	return t
}

func byArrival(a, b *task) int { return cmp.Compare(a.arrival, b.arrival) }

// takeWaiting removes up to n of the tasks that wait for a key.
func (q *queue) takeWaiting(key string, n int) []*task {
	later := q.waiting[key]
	n = min(n, len(later))
	tasks := slices.Clone(later[:n])
	clear(later[:n]) // frees the records once they are finished
	q.waiting[key] = later[n:]
	return tasks
}

// release makes the next task of each key of a job ready.
func (q *queue) release(tasks []*task) {
	released := map[string]bool{}
	for _, t := range tasks {
		if !t.ordered || released[t.key] {
			continue
		}
		released[t.key] = true
		later := q.waiting[t.key]
		if len(later) == 0 {
			delete(q.waiting, t.key)
			continue
		}
		q.ready.Push(later[0])
		later[0] = nil // frees the record once it is finished
		q.waiting[t.key] = later[1:]
	}
}

// handBack releases the keys of some tasks of a job. Those that are unfinished come first again.
func (q *queue) handBack(tasks []*task) {
	unfinished := map[string][]*task{}
	for _, t := range tasks {
		switch {
		case t.finished:
		case t.ordered:
			unfinished[t.key] = append(unfinished[t.key], t)
		default:
			q.ready.Push(t)
		}
	}
	for key, earlier := range unfinished {
		q.waiting[key] = append(earlier, q.waiting[key]...)
	}
	q.release(tasks)
}

// dropQueued drops the tasks that no job has taken. They stay unfinished, so no commit passes them.
func (q *queue) dropQueued() {
	for _, t := range q.ready.Items {
		if t.ordered {
			delete(q.waiting, t.key)
		}
	}
	q.ready.Items = nil
	for key := range q.waiting {
		q.waiting[key] = nil
	}
}

// An assignment is one period in which the consumer owns a partition. It tracks what may be committed.
type assignment struct {
	shutdown context.Context
	// owned ends with the assignment or at shutdown. No attempt starts after that.
	owned context.Context
	stop  context.CancelFunc
	// work is the context of an attempt. It ends a grace period after owned, or earlier if no job is running.
	work  context.Context
	abort context.CancelFunc

	// The scheduler's mutex guards the other fields.
	jobs        int
	unfinished  list.List // of *task, by offset
	bytes       int       // of the unfinished tasks
	added       int64
	end, marked kgo.EpochOffset // after the last task, and what was last marked for a commit
	block       *block          // of the last task

	// See scheduler.throttle.
	failedInARow int
	failedKeys   map[string]bool // those that have not succeeded since
	throttled    bool
	holds        int // A throttled partition starts a job only if no delay or other probe holds it back.
}

func newAssignment(shutdown context.Context, grace time.Duration) *assignment {
	a := &assignment{shutdown: shutdown, marked: kgo.EpochOffset{Offset: -1}, failedKeys: map[string]bool{}}
	a.owned, a.stop = context.WithCancel(shutdown)
	a.work, a.abort = context.WithCancel(context.WithoutCancel(shutdown))
	context.AfterFunc(a.owned, func() { time.AfterFunc(grace, a.abort) })
	return a
}

// stopped also checks for a shutdown, because a handler can see that before the cancellation reaches owned.
func (a *assignment) stopped() bool { return a.shutdown.Err() != nil || a.owned.Err() != nil }

func (a *assignment) abortIfIdle() {
	if a.jobs == 0 && a.stopped() {
		a.abort()
	}
}

func (a *assignment) add(t *task) {
	if a.added == 0 {
		// The start is committed too, so that monitoring shows the lag of a new group whose first record waits.
		a.end = kgo.EpochOffset{Epoch: t.record.LeaderEpoch, Offset: t.record.Offset}
	}
	if index := t.record.Offset / blockOffsets; a.block == nil || a.block.index != index {
		a.block = &block{index: index}
	}
	t.block = a.block
	t.index = a.added
	t.before = a.end
	t.element = a.unfinished.PushBack(t)
	a.added++
	a.bytes += t.bytes
	a.end = kgo.EpochOffset{Epoch: t.record.LeaderEpoch, Offset: t.record.Offset + 1}
}

func (a *assignment) remove(t *task) {
	a.unfinished.Remove(t.element)
	a.bytes -= t.bytes
}

// position returns the offset before which all records are finished.
func (a *assignment) position() kgo.EpochOffset {
	if first := a.unfinished.Front(); first != nil {
		return first.Value.(*task).before
	}
	return a.end
}

// uncommitted returns the number of records from the position on, finished or not.
func (a *assignment) uncommitted() int64 {
	if first := a.unfinished.Front(); first != nil {
		return a.added - first.Value.(*task).index
	}
	return 0
}
