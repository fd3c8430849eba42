package engine

import (
	"math"

	"github.com/kamstrup/intmap"

	"github.com/keyspread/keyspread/bench/internal/minheap"
)

// A keyQueue offers the oldest record whose lane is not in progress. Records without a key have no order.
//
// At most one task per lane is ever ready or running, which keeps the lane in order and spares pop a search past blocked tasks.
type keyQueue struct {
	fresh      []task               // ready since they were pushed, and so in order
	firstFresh int                  // the earlier ones have been taken
	unblocked  minheap.Keyed[int32] // the other ready tasks by their numbers, as indexes in blocked

	lanes   *intmap.Map[lane, blockedList] // has an entry for each lane with a record that is ready or in progress
	blocked []blockedTask                  // the first is unused, so that 0 can end a list
	free    int32                          // the list of unused elements in blocked
}

// A blockedList links the tasks that wait for an earlier one of their lane. It is empty if first is 0.
type blockedList struct{ first, last int32 }

type blockedTask struct {
	task
	next int32
}

func newKeyQueue() *keyQueue {
	return &keyQueue{lanes: intmap.New[lane, blockedList](0), blocked: make([]blockedTask, 1)}
}

// push makes a task ready, unless an earlier task of its lane is unfinished.
func (q *keyQueue) push(_ int64, t task) {
	if t.key >= 0 {
		if list, idle := q.lanes.PutIfNotExists(t.lane(), blockedList{}); !idle {
			q.lanes.Put(t.lane(), q.block(list, t))
			return
		}
	}
	if 2*q.firstFresh >= cap(q.fresh) { // Reusing the front keeps a long run free of allocations.
		q.fresh, q.firstFresh = q.fresh[:copy(q.fresh, q.fresh[q.firstFresh:])], 0
	}
	q.fresh = append(q.fresh, t)
}

// block appends a task to a list.
func (q *keyQueue) block(list blockedList, t task) blockedList {
	at := q.free
	if at == 0 {
		at = int32(len(q.blocked))
		q.blocked = append(q.blocked, blockedTask{})
	}
	q.free, q.blocked[at] = q.blocked[at].next, blockedTask{task: t}
	if list.first == 0 {
		return blockedList{at, at}
	}
	q.blocked[list.last].next = at
	return blockedList{list.first, at}
}

// pop returns the oldest ready task. Its lane stays busy until finish, so no other thread can overtake the task.
func (q *keyQueue) pop(int64) (task, bool) {
	hasFresh := q.firstFresh < len(q.fresh)
	switch {
	case q.unblocked.Len() > 0 && (!hasFresh || q.unblocked.Min() < q.fresh[q.firstFresh].number):
		at := q.unblocked.Pop()
		q.blocked[at].next, q.free = q.free, at
		return q.blocked[at].task, true
	case hasFresh:
		q.firstFresh++
		return q.fresh[q.firstFresh-1], true
	}
	return task{}, false
}

// finish makes the lane's next task ready. That task keeps its number, so it goes before newer records of other keys.
// An idle lane is deleted, so that memory follows the backlog and not the number of keys.
func (q *keyQueue) finish(_ int64, l lane) {
	list, _ := q.lanes.Get(l)
	if list.first == 0 {
		q.lanes.Del(l)
		return
	}
	next := &q.blocked[list.first]
	q.unblocked.Push(next.number, list.first)
	q.lanes.Put(l, blockedList{next.next, list.last})
}

// nextAdmission reports that no record is throttled. Quotas belong to a tenantQueue, and a keyQueue has none.
func (q *keyQueue) nextAdmission() int64 { return math.MaxInt64 }
