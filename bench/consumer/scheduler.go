package consumer

import (
	"cmp"
	"context"
	"maps"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/keyspread/keyspread/bench/dedup"
)

// A source is the part of a [kgo.Client] that the scheduler controls.
type source interface {
	PauseFetchPartitions(map[string][]int32) map[string][]int32
	ResumeFetchPartitions(map[string][]int32)
}

// A scheduler decides which records run when, and which offsets may be committed.
//
// A free thread takes the oldest record whose key is not in progress. That is also the rule of the
// simulator's threads, in package bench/internal/engine.
type scheduler struct {
	source    source
	process   func(*job) // returns when the job's records are finished, or the job is stopped
	shutdown  context.Context
	byKey     bool // Otherwise all records of a partition count as one key.
	batchSize int
	grace     time.Duration
	// threadsPerPartition is how many records of a partition can run at a time.
	threadsPerPartition int
	running             sync.WaitGroup // includes jobs that outlasted the grace period

	mu       sync.Mutex
	queues   map[topicPartition]*queue // includes revoked ones, which may still have a job
	assigned []*queue
	jobs     map[*job]struct{}
	arrivals int64 // number of records so far

	freeThreads   int
	metadataLimit int    // in characters
	store         string // its identity, once a record has waited
	budget
}

func newScheduler(shutdown context.Context, config Config, source source, process func(*job)) *scheduler {
	threads := cmp.Or(config.Concurrency, math.MaxInt)
	usable := min(threads, cmp.Or(config.Handler.transactions, threads))
	return &scheduler{
		source:      source,
		process:     process,
		shutdown:    shutdown,
		byKey:       config.Concurrency > 0,
		batchSize:   max(1, config.Handler.batchSize),
		grace:       config.GracePeriod,
		freeThreads: threads,

		threadsPerPartition: max(1, config.Concurrency),

		metadataLimit: defaultMetadataLimit,
		budget:        newBudget(config, usable),
		queues:        map[topicPartition]*queue{},
		jobs:          map[*job]struct{}{},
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
		q.assignment.bytes += t.bytes
	}
	if a := q.assignment; len(a.held) == 0 {
		a.held = tasks
	} else {
		a.held = append(a.held, tasks...)
	}
	s.update(q)
	s.dispatch()
}

// queueOf returns the state of a partition.
func (s *scheduler) queueOf(id topicPartition) *queue {
	if s.queues[id] == nil {
		s.queues[id] = newQueue(id)
	}
	return s.queues[id]
}

// own notes that the group has assigned partitions to the member.
func (s *scheduler) own(partitions map[string][]int32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for topic, numbers := range partitions {
		for _, partition := range numbers {
			s.queueOf(topicPartition{topic, partition}).owned = true
		}
	}
}

// owns reports whether the group has assigned a partition to the member.
func (s *scheduler) owns(id topicPartition) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.queueOf(id).owned
}

// inherit begins the assignment of a partition with the progress in its commit. Even a partition without records has an
// assignment, so that its commit names the store. The client can report a commit after it has revoked the partition.
func (s *scheduler) inherit(id topicPartition, p progress) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.queueOf(id).owned {
		return
	}
	if a := s.assign(id).assignment; a.added == 0 {
		a.inherit(p)
	}
}

// assign returns the state of a partition, and begins an assignment if it has none.
func (s *scheduler) assign(id topicPartition) *queue {
	q := s.queueOf(id)
	if q.assignment == nil {
		q.assignment = newAssignment(s.shutdown, s.grace, id)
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

// next begins a job, and resumes the retries that come before it. It returns nil if no record is ready or no thread is
// free. Retries and canaries come first, because a backlog of new records would otherwise starve them.
func (s *scheduler) next() *job {
	for s.freeThreads > 0 && s.shutdown.Err() == nil {
		q, isCanary, inTurn := s.nextBudgeted()
		if q == nil {
			return s.begin(s.oldestReady(), false)
		}
		if isCanary {
			j := s.begin(q, true)
			j.inTurn = inTurn
			return j
		}
		j := q.assignment.retries.Pop()
		j.inTurn = inTurn
		s.occupy(j, true)
		close(j.resumed)
	}
	return nil
}

// begin returns a job with ready records of a partition, or nil if q is nil.
func (s *scheduler) begin(q *queue, isCanary bool) *job {
	if q == nil {
		return nil
	}
	j := &job{assignment: q.assignment, queue: q, began: time.Now()}
	s.occupy(j, isCanary)
	if isCanary {
		j.tasks = append(j.single[:0], q.takeCanary())
		j.isCanary = true
		s.canaries++
		j.holds++
	} else {
		j.tasks = q.take(j.single[:0], s.batchSize)
	}
	j.assignment.jobs++
	s.jobs[j] = struct{}{}
	return j
}

// occupy gives a job a free thread.
func (s *scheduler) occupy(j *job, hasPermit bool) {
	s.freeThreads--
	j.hasThread = true
	j.hasPermit = hasPermit
}

// oldestReady returns the partition with the oldest ready record that is no canary, or nil.
func (s *scheduler) oldestReady() *queue {
	var oldest *queue
	for _, q := range s.assigned {
		if q.ready.Len() == 0 || s.isSuspect(q.assignment) {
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
			j.countSuccess(t)
		}
	}
	if j.isCanary && !recovered {
		j.turnUnused = true
	}
	if j.assignment != j.queue.assignment {
		return // The grace period is over, so the records belong to the next owner.
	}
	if len(tasks) > 0 && tasks[0].completed { // A batch is one transaction, so any of its keys will do.
		s.noteCompletion(j.assignment, tasks[0].storeKey)
	}
	if j.inTurn && recovered {
		s.earnTurns()
	}
	for _, t := range tasks {
		j.assignment.remove(t)
	}
	s.update(j.queue)
	s.dispatch() // The tasks may have earned credit, or made room for held ones.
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
	if j.hasThread {
		j.hasThread = false
		s.freeThreads++
	}
	if j.hasPermit {
		s.dispatch() // New records go first, or the next retry could take the only thread again.
		j.hasPermit = false
		s.freePermits++
	}
	if j.isCanary {
		j.isCanary = false
		s.canaries--
		j.holds--
	}
}

// narrow leaves a job with one task and its key. Other jobs take the other tasks.
func (s *scheduler) narrow(j *job, kept *task) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(j.tasks) > 1 && !j.stopped() { // After a stop, the queue has dropped its tasks, and must not get any back.
		j.queue.handBack(j.tasks, kept)
		j.tasks = []*task{kept}
		s.dispatch()
	}
}

// park narrows a job, and frees its thread.
func (s *scheduler) park(j *job, kept *task) {
	s.narrow(j, kept)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.vacate(j)
	s.dispatch()
}

// resume waits until a parked job has a thread for a retry, or is stopped.
func (s *scheduler) resume(j *job) {
	s.mu.Lock()
	j.resumed = make(chan struct{})
	if !j.stopped() {
		j.retries.Push(j)
		s.dispatch()
	}
	s.mu.Unlock()
	select {
	case <-j.resumed:
	case <-j.owned.Done():
	}
}

// checkpoints returns the progress that is not committed, of the assigned partitions and of some revoked ones.
func (s *scheduler) checkpoints(revoked []*assignment) map[topicPartition]checkpoint {
	s.mu.Lock()
	defer s.mu.Unlock()
	points := map[topicPartition]checkpoint{}
	for _, a := range s.assignmentsWith(revoked) {
		closesMark := a.mark.Open && slices.Contains(revoked, a)
		if a.changes != a.committed.changes || a.mark.Version != a.committed.holding.mark.Version || closesMark {
			p := a.progress()
			p.store, p.stamp = s.store, a.stamp()
			points[a.id] = checkpoint{p.within(s.metadataLimit), a.holding(), a.changes}
		}
	}
	return points
}

// assignmentsWith returns the present assignments, and some revoked ones.
func (s *scheduler) assignmentsWith(revoked []*assignment) []*assignment {
	assignments := slices.Clone(revoked)
	for _, q := range s.assigned {
		assignments = append(assignments, q.assignment)
	}
	return assignments
}

// committed notes that the broker has accepted a checkpoint.
func (s *scheduler) committed(point checkpoint) {
	s.mu.Lock()
	defer s.mu.Unlock()
	a := point.holding.assignment
	a.committed = point
	if !point.holding.isNew() {
		a.admitted.Store(true)
	}
}

// isCommitted reports whether the next owner of the partition would pass over a finished task.
func (s *scheduler) isCommitted(j *job, t *task) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return t.element == nil || j.committed.has(t.record.Offset)
}

// isFull reports whether a job's partition takes no further records until some finish.
func (s *scheduler) isFull(j *job) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return j.queue.paused || len(j.held) > 0
}

// limitMetadata sets how many characters the metadata of a commit may have.
func (s *scheduler) limitMetadata(limit int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.metadataLimit = limit
}

// The limits of a partition's buffer.
const (
	// maxUnfinished is also the default buffer of the simulator's threads.
	maxUnfinished = 10_000
	// maxUncommitted limits how far other keys get ahead of a stalled one, because the next owner fetches them again.
	maxUncommitted = 100_000
	// The partitions share sharedBytes, but each may use minBytes.
	sharedBytes, minBytes = 64 << 20, 4 << 20
)

// update queues the held tasks of a partition that have room. It pauses the partition when that reaches a limit, and
// resumes it at half of that limit. Pauses should be rare, because each can discard a fetch.
func (s *scheduler) update(q *queue) {
	a := q.assignment
	if !a.stopped() {
		q.admit(s.metadataLimit)
	}
	paused := false
	// Each limit has its own state. Otherwise a burst would pause a partition for good once it is half as far ahead of
	// a stuck record as it may be.
	for i, fill := range [len(a.full)]float64{
		float64(a.unfinished.Len()+len(a.held)) / maxUnfinished,
		float64(a.uncommitted()) / maxUncommitted,
		float64(a.bytes) / float64(max(minBytes, sharedBytes/len(s.assigned))),
	} {
		a.full[i] = fill >= 1 || a.full[i] && fill > 0.5
		paused = paused || a.full[i]
	}
	s.setPaused(q, paused)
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
// It returns the assignments that have ended.
func (s *scheduler) revoke(partitions map[string][]int32) (ending []*assignment) {
	revoked := func(q *queue) bool { return slices.Contains(partitions[q.topic], q.partition) }
	s.mu.Lock()
	for _, q := range s.queues {
		q.owned = q.owned && !revoked(q)
	}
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
	return ending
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
	hasPermit bool
	isCanary  bool
	inTurn    bool          // Its last call has taken a turn of the budget.
	resumed   chan struct{} // closed when a parked job has a thread again
	step      step
	claimed   atomic.Pointer[dedup.Key] // of an at-most-once call that may have an effect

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
