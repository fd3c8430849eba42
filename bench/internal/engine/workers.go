package engine

import (
	"math"

	"github.com/kamstrup/intmap"

	"github.com/keyspread/keyspread/bench/internal/minheap"
)

// The Java consumer has no worker threads, so this file models what applications build around it. The polling thread
// hands records to a pool, pauses its partitions while the pool is full, and commits up to the first unfinished record.
// Threads keep the order of each key on each partition, as in package consumer.

// A workerPool processes records apart from the polling thread, which therefore never misses a poll.
type workerPool struct {
	member  *member
	server  *server
	threads int
	queue   taskQueue
	running minheap.Keyed[lane] // by the time of completion

	now        int64 // the threads have been simulated up to this time, in ns
	nextStart  int64 // no waiting task starts before this time
	idleAt     int64 // when all records in progress are done
	roomAt     int64 // when the member last resumed fetching
	unfinished int   // tasks that are waiting or in progress
	pushed     int64 // number of tasks so far
	latest     int64 // highest number of a started task
}

// A task is a record that was handed to a pool.
type task struct {
	log    *partitionLog
	offset int64
	work   int64 // processing time at normal speed, in ns
	number int64 // position in the order of handover
	epoch  int32 // the task is void if the partition has since been revoked
	key    int32 // negative if any thread may take the record at any time
}

// A lane is the records of one key on one partition. They run in order, so they use at most one thread. A key that is
// spread over several partitions has a lane on each, even if one member reads them all.
type lane uint64

// laneOf has both numbers in the low half, because a small intmap hashes only that. Any odd factor above the usual slots will do.
func laneOf(slot, key int32) lane {
	return lane(uint32(key))<<32 | lane(40503*uint32(key)+uint32(slot))
}

func (l lane) key() int32 { return int32(l >> 32) }

func (t task) lane() lane { return laneOf(t.log.slot, t.key) }

// A taskQueue decides which waiting record a free thread takes.
type taskQueue interface {
	push(now int64, t task)
	pop(now int64) (task, bool)
	finish(now int64, l lane)
	nextAdmission() int64 // when a throttled record becomes available, or math.MaxInt64
}

// newPool returns a pool whose work counts towards the given server. With Concurrency, it has several threads that keep
// the order of keys. Otherwise it has one thread, which serves a partition of its own or applies fair queuing or a
// quota.
func (k *kafkaModel) newPool(m *member, server int32) *workerPool {
	pool := &workerPool{member: m, server: &k.sim.servers[server], threads: max(1, k.Concurrency)}
	if k.Concurrency > 0 {
		pool.queue = newKeyQueue()
	} else {
		pool.queue = &tenantQueue{newServerQueue[task](k.sim.config.Fair, k.sim.config.Quota)}
	}
	return pool
}

// poolOf returns the pool of a server, in a run that has pools.
func (k *kafkaModel) poolOf(server int) *workerPool {
	if k.sim.config.ParallelPartitions {
		return k.logs[server].pool
	}
	return k.members[server].pools[0]
}

// pauseAt returns the number of unfinished records at which a member pauses all its partitions, or 0 if it never does.
//
// With ParallelPartitions, a full fair queue holds up only its own partition. The unread records of [serverQueue] stand
// for that pause. Otherwise they are just the rest of the poll that filled the buffer.
func (c *Config) pauseAt() int {
	switch {
	case c.Kafka.Concurrency > 0:
		return c.Kafka.Buffer
	case c.Fair != nil && !c.ParallelPartitions:
		return c.Fair.Buffer
	}
	return 0
}

// handOver passes a partition's records from its position up to end to its pool.
func (k *kafkaModel) handOver(m *member, p *partitionLog, end int64) {
	pool := p.pool
	k.work(pool, m.now) // The threads catch up first, or they would start these records too early.
	pool.now = max(pool.now, m.now)
	pool.nextStart = pool.now
	for offset := p.position; offset < end; offset++ {
		pool.pushed++
		pool.unfinished++
		t := task{log: p, offset: offset, work: p.at(offset).work, number: pool.pushed, epoch: p.epoch}
		if k.NullKeys {
			// The consumer cannot see a key that the producer dropped. Queueing by that key would let a former hot key
			// overload one thread.
			t.key = -1
		} else if k.Concurrency > 0 {
			t.key = p.label(offset).key
		}
		pool.queue.push(pool.now, t)
	}
}

// work simulates a pool's threads before until.
//
// A pool runs only on demand, so callers use work before they read or change its state.
func (k *kafkaModel) work(pool *workerPool, until int64) {
	for k.workOnce(pool, until) {
	}
}

// waitForRoom returns when the pool has fewer than pauseAt unfinished records, or until.
//
// This is the application's back pressure (Consumer.pause). Without it, the whole backlog would move into memory, and
// threads could pick from records that a real consumer has not fetched. With it, a hot key can fill the buffer and
// delay all other keys.
func (k *kafkaModel) waitForRoom(pool *workerPool, until int64) int64 {
	if pool.unfinished < k.pauseAt {
		// Room may have appeared in an earlier call for the same poll, which must not resume before that time.
		return pool.roomAt
	}
	for pool.unfinished >= k.pauseAt {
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
		pool.running.Push(k.start(pool, t), t.lane())
	}
	next := int64(math.MaxInt64)
	if pool.running.Len() < pool.threads { // An idle thread can take a record as soon as its quota allows.
		next = pool.queue.nextAdmission()
	}
	if pool.running.Len() > 0 {
		next = min(next, pool.running.Min())
	}
	pool.nextStart = next
	if next >= until {
		// Time stays where it is, because the member may still hand over records before the next completion.
		return false
	}
	pool.now = next
	for pool.running.Len() > 0 && pool.running.Min() <= next {
		pool.queue.finish(next, pool.running.Pop())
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
		// Its entry may belong to a newer record by now. A placeholder with a known completion time counts as a duplicate.
		e = &logEntry{work: t.work}
	}
	if t.key >= 0 && k.Concurrency > 0 && e.done == Unknown {
		// A lane has one thread, so it can be overloaded while the pool as a whole is nearly idle.
		k.addLaneWork(t.log, t.key, e.work)
	}
	// This lets the caller tell whether fair queuing had any effect; see [Sim.Reordered].
	k.reordered = k.reordered || t.number < pool.latest
	pool.latest = max(pool.latest, t.number)
	// For a crashed member, processOne returns the time of the crash, which can be in the past.
	done := max(pool.now, k.processOne(pool.member, pool.server, e, pool.now))
	pool.idleAt = max(pool.idleAt, done)
	return done
}

// addLaneWork counts the processing time of a first delivery towards [KafkaStats.KeyWorkMax].
//
// If that work exceeds the length of the run, one key is too much for a thread, and more threads cannot help.
func (k *kafkaModel) addLaneWork(p *partitionLog, key int32, work int64) {
	if p.keyWork == nil {
		p.keyWork = intmap.New[int32, int64](0)
	}
	earlier, _ := p.keyWork.Get(key)
	p.keyWork.Put(key, earlier+work)
	k.stats.KeyWorkMax = max(k.stats.KeyWorkMax, earlier+work)
}

// A tenantQueue is in arrival order, except as fair queuing and quotas require.
//
// It adapts the queue of the FIFO model, so that both models treat tenants by the same rules.
type tenantQueue struct{ serverQueue[task] }

func (q *tenantQueue) push(now int64, t task) {
	// Without fair queuing or a quota, the log may have no labels, and the tenant does not matter.
	r := waitingRecord[task]{ref: t, tenant: noMember, work: t.work}
	if t.log.labels != nil {
		label := t.log.label(t.offset)
		r.tenant = label.tenant
		r.bytes = label.bytes
	}
	q.arrive(now, r)
}

func (q *tenantQueue) pop(now int64) (task, bool) {
	// Throttled records that have become due compete for the thread too.
	q.admitUntil(now)
	r, ok := q.Pop()
	return r.ref, ok
}

func (q *tenantQueue) finish(now int64, _ lane) { q.release(now) }
