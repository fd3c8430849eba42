package consumer

import (
	"bytes"
	"cmp"
	"container/list"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/time/rate"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
	"github.com/keyspread/keyspread/bench/internal/minheap"
)

// A task is a fetched record that is not finished.
type task struct {
	record kgo.Record
	bytes  int

	// The job sets these.
	dedupKey, scopedKey dedup.Key   // The first is the end of the second.
	token               dedup.Token // of the last claim outside a transaction
	failures            int         // of the handler
	unknown             bool        // An attempt has an unknown outcome.

	// Ordered tasks with the same key run one after the other.
	ordered bool
	key     string

	arrival int64           // position among all records of the consumer
	index   int64           // position among the records of the assignment
	before  kgo.EpochOffset // what may be committed while this is the first unfinished task
	element *list.Element   // in the unfinished tasks
}

// newTask copies r, because even a small record keeps its whole fetch response in memory.
func newTask(r *kgo.Record, byKey bool) *task {
	t := &task{record: *r, bytes: len(r.Key) + len(r.Value), ordered: !byKey || r.Key != nil}
	if byKey {
		t.key = string(r.Key)
	}
	t.record.Key = bytes.Clone(r.Key)
	t.record.Value = bytes.Clone(r.Value)
	t.record.Headers = slices.Clone(r.Headers)
	for i, h := range r.Headers {
		t.record.Headers[i] = kgo.RecordHeader{Key: strings.Clone(h.Key), Value: bytes.Clone(h.Value)}
		t.bytes += len(h.Key) + len(h.Value)
	}
	return t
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

// take returns up to n tasks in the order of their offsets. Their keys are in progress until release.
func (q *queue) take(n int) []*task {
	var tasks []*task
	for len(tasks) < n && q.ready.Len() > 0 {
		t := q.ready.Pop()
		tasks = append(tasks, t)
		if t.ordered {
			tasks = append(tasks, q.takeWaiting(t.key, n-len(tasks))...)
		}
	}
	slices.SortFunc(tasks, func(a, b *task) int { return cmp.Compare(a.arrival, b.arrival) })
	return tasks
}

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
		if next := q.takeWaiting(t.key, 1); len(next) > 0 {
			q.ready.Push(next[0])
		} else {
			delete(q.waiting, t.key)
		}
	}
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
}

func newAssignment(shutdown context.Context, grace time.Duration) *assignment {
	a := &assignment{shutdown: shutdown, marked: kgo.EpochOffset{Offset: -1}}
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
		// The start is committed too. Otherwise a new group that starts at the end would do so again after a restart.
		a.end = kgo.EpochOffset{Epoch: t.record.LeaderEpoch, Offset: t.record.Offset}
	}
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
