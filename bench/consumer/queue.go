package consumer

import (
	"bytes"
	"cmp"
	"container/list"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/time/rate"

	"github.com/keyspread/keyspread/bench/consumer/coverage"
	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/internal/minheap"
)

// A task is a fetched record that is not finished.
type task struct {
	record kgo.Record
	bytes  int

	// The job sets these.
	dedupKey, scopedKey dedup.Key   // The first is the end of the second. Both are nil for an undecodable record.
	round               int         // of the event; see package outcome
	storeKey            dedup.Key   // of that round
	decided             time.Time   // when an operator confirmed that the event was not applied
	token               dedup.Token // of the last claim outside a transaction
	failures, attempts  int         // of the handler; temporary errors count only as failures
	waits               int         // backoffs so far, for any cause
	unknown             bool        // An attempt has an unknown outcome.
	alone               bool        // It may fail again, so it joins no batch.
	completed           bool        // The store has confirmed the completion of storeKey.
	finished            bool

	// A task that has a cause will not reach the handler again, and needs a dead letter.
	cause error
	class deadletter.Class

	// Ordered tasks with the same key run one after the other.
	ordered bool
	key     string

	arrival int64           // position among all records of the consumer
	index   int64           // position among the records of the assignment
	before  kgo.EpochOffset // what may be committed while this is the first unfinished task
	element *list.Element   // in the unfinished tasks; nil after assignment.rewind
	wait    *Wait           // nil unless the task has been held up
}

func (t *task) isFinished() bool { return t.finished }
func (t *task) isPending() bool  { return !t.finished }

// fail ends a task with a dead letter.
func (t *task) fail(class deadletter.Class, cause error) {
	t.class = class
	t.cause = cause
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

func (id topicPartition) public() coverage.Partition {
	return coverage.Partition{Topic: id.topic, Number: id.partition}
}

// A queue has the tasks of one partition. It outlasts assignments, so that after a rebalance a key
// still waits for a handler that has not returned. The scheduler's mutex guards it.
type queue struct {
	topicPartition
	assignment *assignment // nil while the partition is revoked
	paused     bool
	owned      bool // The group has assigned the partition to the member.

	ready   minheap.Heap[*task] // the oldest task of each key that is not in progress
	waiting map[string][]*task  // the later tasks of each key that is ready or in progress

	waitLog, slowLog, splitLog, doubtLog rate.Sometimes
}

func newQueue(id topicPartition) *queue {
	q := &queue{topicPartition: id, waiting: map[string][]*task{}}
	q.ready.Less = func(a, b **task) bool { return (*a).arrival < (*b).arrival }
	q.waitLog.Interval = reportInterval
	q.slowLog.Interval = reportInterval
	q.splitLog.Interval = reportInterval
	q.doubtLog.Interval = reportInterval
	return q
}

// admit queues the held tasks for which a commit's metadata of limit characters has room.
func (q *queue) admit(limit int) {
	a := q.assignment
	for len(a.held) > 0 && a.hasRoom(a.held[0], limit) {
		t := a.held[0]
		a.held[0] = nil // frees the record once it is finished
		a.held = a.held[1:]
		if a.add(t) {
			q.add(t)
		}
	}
}

func (q *queue) add(t *task) {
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

// takeCanary returns the ready task that is most likely to succeed while others fail. That is the newest one whose key
// has not failed, because the oldest ones may all have the same fault. Its key is in progress until release.
func (q *queue) takeCanary() *task {
	slices.SortFunc(q.ready.Items, byArrival) // A sorted slice is a heap too.
	last := q.ready.Len() - 1
	for ; last > 0; last-- {
		if _, failed := q.assignment.failedIn[q.ready.Items[last].key]; !failed {
			break
		}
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

// handBack releases the keys of the tasks of a job, except for that of kept. The unfinished tasks, other than kept,
// come first again.
func (q *queue) handBack(tasks []*task, kept *task) {
	unfinished := map[string][]*task{}
	for _, t := range tasks {
		switch {
		case t.finished || t == kept:
		case t.ordered:
			unfinished[t.key] = append(unfinished[t.key], t)
		default:
			q.ready.Push(t)
		}
	}
	for key, earlier := range unfinished {
		q.waiting[key] = append(earlier, q.waiting[key]...)
	}
	q.release(slices.DeleteFunc(slices.Clone(tasks), func(t *task) bool { return kept.ordered && t.key == kept.key }))
}

// dropQueued drops the tasks that no job has taken. They stay unfinished, so no commit passes them.
func (q *queue) dropQueued() {
	for _, t := range q.ready.Items {
		if t.ordered {
			delete(q.waiting, t.key)
		}
	}
	q.ready.Items = nil
	q.assignment.held = nil
	q.assignment.retries.Items = nil
	for key := range q.waiting {
		q.waiting[key] = nil
	}
}
