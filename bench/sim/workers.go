package sim

import (
	"math"

	"github.com/keyspread/keyspread/bench/internal/minheap"
)

// A workerPool processes records apart from the polling thread, which therefore never misses a poll.
type workerPool struct {
	member  *member
	server  *server
	threads int
	queue   taskQueue
	running minheap.Heap[runningTask]

	now        int64
	idleAt     int64 // when all records in progress are done
	roomAt     int64 // when the member last resumed fetching
	unfinished int
	pushed     int64 // number of tasks so far
	latest     int64 // highest number of a started task
}

// A task is a record that was handed to a pool.
type task struct {
	log    *partitionLog
	offset int64
	work   int64
	number int64 // position in the order of handover
	epoch  int32 // the task is void if the partition has since been revoked
	key    int32
}

// A lane is the records of one key on one partition. They run in order, so they use at most one thread. A key that is
// spread over several partitions has a lane on each, even if one member reads them all.
type lane struct{ slot, key int32 }

func (t task) lane() lane { return lane{slot: t.log.slot, key: t.key} }

type runningTask struct {
	task
	done int64
}

// A taskQueue decides which waiting record a free thread takes.
type taskQueue interface {
	push(now int64, t task)
	pop(now int64) (task, bool)
	finish(t task)
	nextAdmission() int64 // when a throttled record becomes available, or math.MaxInt64
}

func (k *kafkaModel) newPool(m *member, server int32) *workerPool {
	pool := &workerPool{member: m, server: &k.sim.servers[server], threads: max(1, k.Concurrency)}
	pool.running.Less = func(a, b *runningTask) bool { return a.done < b.done || a.done == b.done && a.number < b.number }
	if k.Concurrency > 0 {
		q := &keyQueue{waiting: map[lane][]task{}}
		q.ready.Less = func(a, b *task) bool { return a.number < b.number }
		pool.queue = q
	} else {
		pool.queue = &tenantQueue{newServerQueue[task](k.sim.config.Fair, k.sim.config.Quota)}
	}
	return pool
}

// handOver passes a partition's records from its position up to end to its pool.
func (k *kafkaModel) handOver(m *member, p *partitionLog, end int64) {
	pool := p.pool
	k.work(pool, m.now) // The threads catch up first, or they would start these records too early.
	pool.now = max(pool.now, m.now)
	for offset := p.position; offset < end; offset++ {
		pool.pushed++
		pool.unfinished++
		t := task{log: p, offset: offset, work: p.at(offset).work, number: pool.pushed, epoch: p.epoch}
		if k.NullKeys {
			t.key = -1
		} else if k.Concurrency > 0 {
			t.key = p.label(offset).key
		}
		pool.queue.push(pool.now, t)
	}
}

// work simulates a pool's threads before until.
func (k *kafkaModel) work(pool *workerPool, until int64) {
	for k.workOnce(pool, until) {
	}
}

// waitForRoom returns when the pool has fewer than Buffer unfinished records, or until.
func (k *kafkaModel) waitForRoom(pool *workerPool, until int64) int64 {
	if pool.unfinished < k.Buffer {
		return pool.roomAt
	}
	for pool.unfinished >= k.Buffer {
		if !k.workOnce(pool, until) {
			return until
		}
	}
	pool.roomAt = pool.now
	return pool.now
}

// workOnce starts waiting records, and moves on to the next completion or admission. It reports
// whether there is one before until.
func (k *kafkaModel) workOnce(pool *workerPool, until int64) bool {
	if pool.now >= until {
		return false
	}
	for pool.running.Len() < pool.threads {
		t, ok := pool.queue.pop(pool.now)
		if !ok {
			break
		}
		pool.running.Push(runningTask{t, k.start(pool, t)})
	}
	next := int64(math.MaxInt64)
	if pool.running.Len() < pool.threads { // An idle thread can take a record as soon as its quota allows.
		next = pool.queue.nextAdmission()
	}
	if pool.running.Len() > 0 {
		next = min(next, pool.running.Items[0].done)
	}
	if next >= until {
		return false
	}
	pool.now = next
	for pool.running.Len() > 0 && pool.running.Items[0].done <= next {
		pool.queue.finish(pool.running.Pop().task)
		pool.unfinished--
	}
	return true
}

// start returns the completion time of a task that starts now.
func (k *kafkaModel) start(pool *workerPool, t task) int64 {
	if t.epoch != t.log.epoch { // The partition was revoked, so the thread drops the record.
		return pool.now
	}
	e := t.log.at(t.offset)
	if t.offset < t.log.committed { // The log may no longer have this duplicate.
		e = &logEntry{work: t.work}
	}
	if t.key >= 0 && k.Concurrency > 0 && e.done == Unknown {
		k.laneWork[t.lane()] += e.work
	}
	k.reordered = k.reordered || t.number < pool.latest
	pool.latest = max(pool.latest, t.number)
	done := max(pool.now, k.processOne(pool.member, pool.server, e, pool.now))
	pool.idleAt = max(pool.idleAt, done)
	return done
}

// findBusiestLane sets [KafkaStats.KeyWorkMax].
func (k *kafkaModel) findBusiestLane() {
	for _, work := range k.laneWork {
		k.stats.KeyWorkMax = max(k.stats.KeyWorkMax, work)
	}
}

// A tenantQueue is in arrival order, except as fair queuing and quotas require.
type tenantQueue struct{ serverQueue[task] }

func (q *tenantQueue) push(now int64, t task) {
	r := waitingRecord[task]{ref: t, tenant: noMember, work: t.work}
	if t.log.labels != nil {
		label := t.log.label(t.offset)
		r.tenant = label.tenant
		r.bytes = label.bytes
	}
	q.arrive(now, r)
}

func (q *tenantQueue) pop(now int64) (task, bool) {
	q.admitUntil(now)
	r, ok := q.Pop()
	return r.ref, ok
}

func (q *tenantQueue) finish(task) {}

// A keyQueue offers the oldest record whose lane is not in progress. Records without a key have no
// order.
type keyQueue struct {
	ready   minheap.Heap[task]
	waiting map[lane][]task // has an entry for each lane with a record that is ready or in progress
}

func (q *keyQueue) push(_ int64, t task) {
	if t.key >= 0 {
		later, busy := q.waiting[t.lane()]
		if busy {
			q.waiting[t.lane()] = append(later, t)
			return
		}
		q.waiting[t.lane()] = nil
	}
	q.ready.Push(t)
}

func (q *keyQueue) pop(int64) (task, bool) {
	if q.ready.Len() == 0 {
		return task{}, false
	}
	return q.ready.Pop(), true
}

func (q *keyQueue) finish(t task) {
	if later := q.waiting[t.lane()]; len(later) > 0 {
		q.ready.Push(later[0])
		q.waiting[t.lane()] = later[1:]
	} else {
		delete(q.waiting, t.lane())
	}
}

func (q *keyQueue) nextAdmission() int64 { return math.MaxInt64 }
