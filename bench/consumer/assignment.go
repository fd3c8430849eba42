package consumer

import (
	"container/list"
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/keyspread/keyspread/bench/consumer/coverage"
)

// An assignment is one period in which the consumer owns a partition. It tracks what may be committed.
type assignment struct {
	id       topicPartition
	shutdown context.Context
	// owned ends with the assignment or at shutdown. No attempt starts after that.
	owned context.Context
	stop  context.CancelFunc
	// work is the context of an attempt. It ends a grace period after owned, or earlier if no job is running.
	work  context.Context
	abort context.CancelFunc

	// The scheduler's mutex guards the other fields.
	jobs       int
	held       []*task   // fetched, but not yet added, because the commit's metadata has no room for them
	unfinished list.List // of *task, by offset
	bytes      int       // of the held and the unfinished tasks
	full       [3]bool   // which of the limits in scheduler.update pause the partition
	added      int64
	end        kgo.EpochOffset // after the last task that was added
	finished   kgo.EpochOffset // after the last finished record

	inherited progress   // from the previous owner
	changes   int64      // counts the changes of the progress
	committed checkpoint // the last one that the broker has accepted

	health
	custody
}

func newAssignment(shutdown context.Context, grace time.Duration, id topicPartition) *assignment {
	a := &assignment{id: id, shutdown: shutdown, health: newHealth()}
	a.owned, a.stop = context.WithCancel(shutdown)
	a.work, a.abort = context.WithCancel(context.WithoutCancel(shutdown))
	context.AfterFunc(a.owned, func() { time.AfterFunc(grace, a.abort) })
	return a
}

// inherit sets the progress of an assignment that has no records yet.
func (a *assignment) inherit(p progress) {
	a.inherited, a.inheritedStamp = p, p.stamp
	if p.stamp.Store == 0 && p.position.Epoch < 0 {
		a.inheritedStamp = coverage.Provisional
	}
	a.end, a.finished = p.position, p.end
}

// stopped also checks for a shutdown, because a handler can see that before the cancellation reaches owned.
func (a *assignment) stopped() bool { return a.shutdown.Err() != nil || a.owned.Err() != nil }

func (a *assignment) abortIfIdle() {
	if a.jobs == 0 && a.stopped() {
		a.abort()
	}
}

// hasRoom reports whether a commit's metadata of limit characters can hold the progress with one more task, in whatever
// order the tasks finish.
func (a *assignment) hasRoom(t *task, limit int) bool {
	if a.unfinished.Len() == 0 || t.record.Offset < a.inherited.end.Offset { // The previous owner has found room.
		return true
	}
	return fits(int64(a.unfinished.Len()+1), t.record.Offset+1-a.position().Offset, limit-limit/waitsShare-plainStampRoom)
}

// add tracks a task, and reports whether the task has to run.
func (a *assignment) add(t *task) bool {
	r := &t.record
	at := kgo.EpochOffset{Epoch: r.LeaderEpoch, Offset: r.Offset}
	// After an unclean leader election, the offsets from some point on belong to other records.
	replaced := r.Offset < a.inherited.end.Offset && r.LeaderEpoch > a.inherited.end.Epoch
	if replaced || r.Offset < max(a.end.Offset, a.inherited.position.Offset) {
		a.rewind(at)
	}
	if a.added == 0 {
		// The start is committed too, so that monitoring shows the lag of a new group whose first record waits.
		a.end = at
		a.changes++
	}
	t.index = a.added
	t.before = a.end
	t.element = a.unfinished.PushBack(t)
	a.added++
	a.end = kgo.EpochOffset{Epoch: r.LeaderEpoch, Offset: r.Offset + 1}
	if r.Attrs.IsControl() || a.inherited.has(r.Offset) { // A transaction marker only needs to be committed.
		a.remove(t)
		return false
	}
	// The key is not inherited, because this member may have another store.
	if old := waitAt(a.inherited.waits, r.Offset); old != nil {
		t.wait = &Wait{Offset: r.Offset, Since: old.Since}
	}
	return true
}

// rewind forgets the progress from an offset on, because the client reads the partition from there again. The tasks
// at those offsets still run, but no commit waits for them.
func (a *assignment) rewind(to kgo.EpochOffset) {
	for last := a.unfinished.Back(); last != nil && last.Value.(*task).record.Offset >= to.Offset; {
		a.unfinished.Remove(last).(*task).element = nil
		last = a.unfinished.Back()
	}
	if a.finished.Offset > to.Offset {
		a.finished = to
	}
	a.end = to
	a.inherited = progress{}
	a.committed.progress = progress{}
	a.changes++
}

// remove counts a task as finished.
func (a *assignment) remove(t *task) {
	a.bytes -= t.bytes
	if t.element == nil {
		return
	}
	a.unfinished.Remove(t.element)
	if r := &t.record; r.Offset >= a.finished.Offset {
		a.finished = kgo.EpochOffset{Epoch: r.LeaderEpoch, Offset: r.Offset + 1}
	}
	a.changes++
}

// position returns the offset before which all records are finished.
func (a *assignment) position() kgo.EpochOffset {
	if first := a.unfinished.Front(); first != nil {
		return first.Value.(*task).before
	}
	return a.end
}

// progress returns what is finished and what waits. An offset without a record, as after compaction,
// counts as finished.
func (a *assignment) progress() progress {
	p := progress{position: a.position(), end: a.finished}
	for e := a.unfinished.Front(); e != nil; e = e.Next() {
		t := e.Value.(*task)
		if t.record.Offset < p.end.Offset {
			p.unfinished = append(p.unfinished, t.record.Offset)
		}
		if t.wait != nil {
			p.waits = append(p.waits, *t.wait)
		}
	}
	// The partition may be revoked before it has been read as far as the previous owner got.
	unread, _ := slices.BinarySearch(a.inherited.unfinished, a.end.Offset)
	p.unfinished = append(p.unfinished, a.inherited.unfinished[unread:]...)
	for _, wait := range a.inherited.waits {
		if wait.Offset >= a.end.Offset {
			p.waits = append(p.waits, Wait{Offset: wait.Offset, Since: wait.Since})
		}
	}
	return p
}

// uncommitted returns the number of records from the position on, finished or not.
func (a *assignment) uncommitted() int64 {
	if first := a.unfinished.Front(); first != nil {
		return a.added - first.Value.(*task).index
	}
	return 0
}
