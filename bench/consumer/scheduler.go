package consumer

import (
	"cmp"
	"context"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/semaphore"
)

// A source is the part of a [kgo.Client] that the scheduler controls.
type source interface {
	MarkCommitOffsets(map[string]map[int32]kgo.EpochOffset)
	PauseFetchPartitions(map[string][]int32) map[string][]int32
	ResumeFetchPartitions(map[string][]int32)
}

// A scheduler decides which records run when, and which offsets may be committed.
//
// A free thread takes the oldest record whose key is not in progress. That is also the rule of the
// simulator's threads, in package sim.
type scheduler struct {
	source    source
	process   func(*job) // returns when the job's records are finished, or the job is stopped
	shutdown  context.Context
	byKey     bool // Otherwise all records of a partition count as one key.
	batchSize int
	grace     time.Duration

	threads *semaphore.Weighted
	// A try that fails can take long, for example until a timeout. Jobs that try again get half the threads, so that
	// others can run.
	contenders *semaphore.Weighted
	running    sync.WaitGroup // includes jobs that outlasted the grace period

	mu       sync.Mutex
	queues   map[topicPartition]*queue // includes revoked ones, which may still have a job
	assigned []*queue
	jobs     map[*job]struct{}
	arrivals int64 // number of records so far
}

func newScheduler(shutdown context.Context, config Config, source source, process func(*job)) *scheduler {
	threads := cmp.Or(config.Concurrency, math.MaxInt)
	usable := min(threads, cmp.Or(config.Handler.transactions, threads))
	return &scheduler{
		source:     source,
		process:    process,
		shutdown:   shutdown,
		byKey:      config.Concurrency > 0,
		batchSize:  max(1, config.Handler.batchSize),
		grace:      config.GracePeriod,
		threads:    semaphore.NewWeighted(int64(threads)),
		contenders: semaphore.NewWeighted(int64(max(1, usable/2))),
		queues:     map[topicPartition]*queue{},
		jobs:       map[*job]struct{}{},
	}
}

// add queues the records of one fetch from one partition. It does not wait for them.
func (s *scheduler) add(records []*kgo.Record) {
	tasks := make([]*task, len(records))
	for i, r := range records {
		tasks[i] = newTask(r, s.byKey)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	q := s.assign(topicPartition{records[0].Topic, records[0].Partition})
	for _, t := range tasks {
		s.arrivals++
		t.arrival = s.arrivals
		q.add(t)
	}
	s.update(q)
	s.dispatch()
}

// assign returns the state of a partition, and begins an assignment if it has none.
func (s *scheduler) assign(id topicPartition) *queue {
	q := s.queues[id]
	if q == nil {
		q = newQueue(id)
		s.queues[id] = q
	}
	if q.assignment == nil {
		q.assignment = newAssignment(s.shutdown, s.grace)
		s.assigned = append(s.assigned, q)
	}
	return q
}

// dispatch starts a goroutine for each job that can begin.
func (s *scheduler) dispatch() {
	for j := s.next(); j != nil; j = s.next() {
		s.running.Go(func() { s.run(j) })
	}
}

// run processes a job, and then others while there are any. That is cheaper than a goroutine for each.
func (s *scheduler) run(j *job) {
	for j != nil {
		s.process(j)
		s.mu.Lock()
		s.end(j)
		j = s.next()
		s.dispatch() // A batch can have freed several keys.
		s.mu.Unlock()
	}
}

// next begins a job. It returns nil if no record is ready or no thread is free.
func (s *scheduler) next() *job {
	q := s.oldestReady()
	if q == nil || s.shutdown.Err() != nil || !s.threads.TryAcquire(1) {
		return nil
	}
	j := &job{assignment: q.assignment, queue: q, began: time.Now(), hasThread: true}
	if j.throttled {
		j.tasks = []*task{q.takeProbe()}
		j.isProbe = true
		j.holds++
	} else {
		j.tasks = q.take(j.single[:0], s.batchSize)
	}
	j.assignment.jobs++
	s.jobs[j] = struct{}{}
	return j
}

// oldestReady returns the partition with the oldest ready record, or nil.
func (s *scheduler) oldestReady() *queue {
	var oldest *queue
	for _, q := range s.assigned {
		if q.ready.Len() == 0 || q.assignment.throttled && q.assignment.holds > 0 {
			continue
		}
		if oldest == nil || q.ready.Items[0].arrival < oldest.ready.Items[0].arrival {
			oldest = q
		}
	}
	return oldest
}

// finish allows the offsets of some tasks of a job to be committed. Recovered means that the tasks show that their
// partition has no outage.
func (s *scheduler) finish(j *job, tasks []*task, recovered bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, t := range tasks {
		t.finished = true
		if recovered {
			delete(j.failedKeys, t.key)
		}
	}
	if recovered {
		j.failedInARow = 0
		j.throttled = false
	}
	if j.assignment != j.queue.assignment {
		return // The grace period is over, so the records belong to the next owner.
	}
	for _, t := range tasks {
		j.assignment.remove(t)
	}
	s.update(j.queue)
}

// end frees the keys and the thread of a job.
func (s *scheduler) end(j *job) {
	delete(s.jobs, j)
	j.queue.release(j.tasks)
	j.assignment.jobs--
	j.assignment.abortIfIdle()
	s.vacate(j)
}

// vacate frees what a job shares with other keys.
func (s *scheduler) vacate(j *job) {
	if j.isProbe {
		j.isProbe = false
		j.holds--
	}
	if j.hasThread {
		j.hasThread = false
		s.threads.Release(1)
	}
	if j.contends {
		s.dispatch() // New records go first, or the next retry could take the only thread again.
		j.contends = false
		s.contenders.Release(1)
	}
}

// yield runs wait, while the job keeps only the key of one task. Other jobs take its thread and its other tasks.
// The job has a thread again afterwards, unless it was stopped, and then counts as a contender.
func (s *scheduler) yield(j *job, waiting *task, wait func()) {
	s.mu.Lock()
	if !j.stopped() { // Otherwise the queue has dropped its tasks, and must not get any back.
		others := slices.DeleteFunc(slices.Clone(j.tasks), waiting.sharesKey)
		j.tasks = slices.DeleteFunc(slices.Clone(j.tasks), func(t *task) bool { return !waiting.sharesKey(t) })
		j.queue.handBack(others)
	}
	s.vacate(j)
	s.dispatch()
	s.mu.Unlock()

	wait()
	j.contends = s.contenders.Acquire(j.owned, 1) == nil
	j.hasThread = j.contends && s.threads.Acquire(j.owned, 1) == nil
}

// throttle counts a failed record of a job's partition. It returns the delay for the number of such records in a row,
// and for the number of the partition's jobs, which includes those that wait.
//
// A delay other than 0 throttles the partition until a record recovers it. The partition then starts one probe at a
// time, and none during a delay.
func (s *scheduler) throttle(j *job, failed *task, delayAfter func(inARow, jobs int) time.Duration) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	a := j.assignment
	if len(a.failedKeys) >= maxUnfinished { // No more keys fit in the buffer, so most of these are gone.
		clear(a.failedKeys)
	}
	a.failedKeys[failed.key] = true
	a.failedInARow++
	delay := delayAfter(a.failedInARow, a.jobs)
	if delay == 0 {
		return 0
	}
	a.throttled = true
	a.holds++
	time.AfterFunc(delay, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		a.holds--
		s.dispatch()
	})
	return delay
}

// The limits of a partition's buffer.
const (
	// maxUnfinished is also the default buffer of the simulator's threads.
	maxUnfinished = 10_000
	// maxUncommitted limits how far other keys get ahead of a stalled one, because a crash delivers them again.
	maxUncommitted = 100_000
	// The partitions share sharedBytes, but each may use minBytes.
	sharedBytes, minBytes = 64 << 20, 4 << 20
)

// update marks the offset to commit for a partition. It pauses the partition when its buffer is full, and
// resumes it at half of that. Pauses should be rare, because each can discard a fetch.
func (s *scheduler) update(q *queue) {
	a := q.assignment
	if position := a.position(); position != a.marked {
		a.marked = position
		q.commit[q.topic][q.partition] = position
		s.source.MarkCommitOffsets(q.commit)
	}
	fill := max(
		float64(a.unfinished.Len())/maxUnfinished,
		float64(a.uncommitted())/maxUncommitted,
		float64(a.bytes)/float64(max(minBytes, sharedBytes/len(s.assigned))),
	)
	s.setPaused(q, fill >= 1 || q.paused && fill > 0.5)
}

func (s *scheduler) setPaused(q *queue, paused bool) {
	if paused == q.paused {
		return
	}
	q.paused = paused
	partitions := map[string][]int32{q.topic: {q.partition}}
	if paused {
		s.source.PauseFetchPartitions(partitions)
	} else {
		s.source.ResumeFetchPartitions(partitions)
	}
}

// revoke drops the queued records of the partitions, and waits at most the grace period for the running ones.
// A record that runs longer keeps its claim, so the next owner of the partition waits for it.
func (s *scheduler) revoke(partitions map[string][]int32) {
	revoked := func(q *queue) bool { return slices.Contains(partitions[q.topic], q.partition) }
	var ending []*assignment
	s.mu.Lock()
	for _, q := range s.assigned {
		if revoked(q) {
			q.dropQueued()
			q.assignment.stop()
			q.assignment.abortIfIdle()
			ending = append(ending, q.assignment)
		}
	}
	s.mu.Unlock()

	for _, a := range ending {
		<-a.work.Done()
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	for _, q := range s.assigned {
		if revoked(q) {
			q.dropQueued() // A poll may have returned records meanwhile.
			q.assignment = nil
			s.setPaused(q, false) // A pause would outlast the assignment.
		}
	}
	s.assigned = slices.DeleteFunc(s.assigned, revoked)
}

// runningJobs returns the jobs that have not ended.
func (s *scheduler) runningJobs() []*job {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Keys(s.jobs))
}

// A job is the work of one thread: one record, or a batch from one partition in the order of its offsets.
type job struct {
	*assignment
	queue     *queue
	tasks     []*task
	began     time.Time
	hasThread bool
	contends  bool
	isProbe   bool
	step      step

	// Most jobs have one record. These fields save two allocations for each.
	single [1]*task
	worker worker
}

// pending returns the tasks from the first unfinished one on. A few of the later ones may be finished.
func (j *job) pending() []*task {
	if first := slices.IndexFunc(j.tasks, (*task).isPending); first >= 0 {
		return j.tasks[first:]
	}
	return nil
}
