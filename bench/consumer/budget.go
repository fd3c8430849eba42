package consumer

import (
	"cmp"
	"time"

	"github.com/keyspread/keyspread/bench/internal/minheap"
)

// A record that waits has no thread. Without a limit, an outage would therefore make the whole buffer call the broken
// service, again and again, and use up its attempts. So the calls that are likely to fail share a budget. Those are
// retries and canaries.
//
// A canary is the first attempt at a new record, on a partition whose most recent keys have all failed. Like the trial
// request of a half-open circuit breaker, it finds out whether the service is down, or whether only those keys are bad.
//
//   - Such a call needs a permit. Only half of the threads get one, because a failure can take until its timeout.
//     One canary may run on top of that, so that a healthy key does not wait for the retries of others.
//   - Successes earn a partition credit for retries, as in the retry budgets of gRPC and Finagle.
//   - A retry without credit waits for a turn, and so does a canary in an outage. Turns come at a fixed rate.
//   - A call that succeeds in its turn earns spare turns, which any partition can take at once. When a service returns,
//     one success thus starts 2 partitions, those start 4, and so on. Calls that fail earn nothing.
//
// The partitions are served in rotation, and each alternates between canaries and retries.
const (
	// outageKeys is how many keys of a partition must fail in a row before that counts as an outage. If even half of
	// all keys fail, such a run has a chance of 1 in 4 billion.
	outageKeys = 32
	// baseCredit is the burst of retries with which an outage begins. A partition can save creditPerJob more for each
	// record in progress, which is what the default of five attempts takes. Otherwise the successes of a backlog would
	// be over before the backoffs of its failures.
	baseCredit, creditPerJob = 32, 4
	// creditPerSuccess is above 1, so that the retries speed up after an outage. It also lets a third of all records
	// use up five attempts each without waiting for a turn.
	creditPerSuccess = 2
	// threadsPerTurn is the number of threads that get one turn per Config.MinBackoff. With the defaults, that is 2.5
	// calls per thread and second. A thread that slept through the backoffs of its record would make 3.3.
	threadsPerTurn = 4
)

// A budget is what the retries and canaries of all partitions share. The scheduler's mutex guards it.
type budget struct {
	freePermits int   // -1 during the extra canary
	canaries    int   // that are running
	extraCanary bool  // It leaves a thread for other partitions.
	served      int64 // number of retries and canaries so far
	// suspectKeys is how many keys of a partition must fail in a row before its new records are canaries. From then on,
	// slow failures cannot take the threads of other partitions.
	suspectKeys int

	turn       time.Duration // the time between two turns, or 0 for no limit
	turnTaken  bool
	spareTurns int
}

func newBudget(config Config, usableThreads int) budget {
	b := budget{freePermits: max(1, usableThreads/2), extraCanary: usableThreads > 2}
	b.suspectKeys = max(2, b.freePermits) // One failing key says nothing about the others.
	if config.Concurrency > 0 {           // Otherwise each partition has one record at a time, whose backoff is the limit.
		b.turn = config.MinBackoff / time.Duration(usableThreads) * threadsPerTurn
	}
	return b
}

// health is what an assignment knows about the failures of its partition.
type health struct {
	// A streak is the time since the last success.
	streak, keysInStreak, unknownsInStreak int
	failedIn                               map[string]int // the last streak of each key that has not succeeded since

	outage bool
	holds  int // In an outage, a canary starts only if no delay or other canary of the partition holds it back.
	// The last canary was a duplicate or was filtered, and so made no call. The next one inherits its turn.
	turnUnused bool

	retries       minheap.Heap[*job] // whose backoff is over
	credit        int
	servedAt      int64
	lastWasCanary bool
}

func newHealth() health {
	h := health{failedIn: map[string]int{}, credit: baseCredit}
	// A record that has failed once is more likely to succeed than one that has failed ten times.
	h.retries.Less = func(a, b **job) bool {
		x, y := (*a).tasks[0], (*b).tasks[0]
		return cmp.Or(cmp.Compare(x.waits, y.waits), byArrival(x, y)) < 0
	}
	return h
}

// countSuccess ends the streak, and with it an outage.
func (a *assignment) countSuccess(t *task) {
	delete(a.failedIn, t.key)
	a.streak++
	a.keysInStreak = 0
	a.unknownsInStreak = 0
	a.outage = false
	a.credit = min(a.credit+creditPerSuccess, baseCredit+creditPerJob*a.jobs)
}

// earnTurns rewards a call that has succeeded in its turn. A partition needs only one success to end its outage, so
// more spare turns than there are other partitions would only add to the burst with which the next outage begins.
func (s *scheduler) earnTurns() {
	s.spareTurns = min(s.spareTurns+creditPerSuccess, len(s.assigned)-1)
}

// countFailure notes the first failure of a task.
func (s *scheduler) countFailure(j *job, t *task) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(j.failedIn) >= maxUnfinished { // No more keys fit in the buffer, so most of these are gone.
		clear(j.failedIn)
	}
	// A few keys with a backlog also fail many times in a row, so each key counts once.
	if streak, failed := j.failedIn[t.key]; !failed || streak != j.streak || !t.ordered {
		j.keysInStreak++
	}
	j.failedIn[t.key] = j.streak
	j.outage = j.outage || j.keysInStreak >= outageKeys
}

// holdBack begins an outage of a job's partition after an unknown outcome, and starts no canary for a while. It returns
// that time, which delayAfter gives for the number of unknown outcomes in a row.
func (s *scheduler) holdBack(j *job, delayAfter func(inARow int) time.Duration) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	a := j.assignment
	a.unknownsInStreak++
	a.outage = true
	a.holds++
	delay := delayAfter(a.unknownsInStreak)
	s.after(delay, func() { a.holds-- })
	return delay
}

// after makes a change later, and starts the jobs that the change allows.
func (s *scheduler) after(delay time.Duration, change func()) {
	time.AfterFunc(delay, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		change()
		s.dispatch()
	})
}

// isSuspect reports whether the new records of a partition are canaries.
func (b *budget) isSuspect(a *assignment) bool { return a.outage || a.keysInStreak >= b.suspectKeys }

func (b *budget) hasTurn() bool { return !b.turnTaken || b.spareTurns > 0 }

func (b *budget) mayRetry(a *assignment) bool {
	return a.retries.Len() > 0 && b.freePermits > 0 && (a.credit > 0 || b.hasTurn())
}

func (b *budget) mayStartCanary(q *queue) bool {
	a := q.assignment
	hasThread := b.freePermits > 0 || b.extraCanary && b.canaries == 0
	hasTurn := !a.outage || a.holds == 0 && (a.turnUnused || b.hasTurn())
	return q.ready.Len() > 0 && b.isSuspect(a) && hasThread && hasTurn
}

// nextBudgeted charges a retry or a canary to the budget, and returns its partition. It returns nil if none may start.
// InTurn means that the call has a turn, and not credit.
func (s *scheduler) nextBudgeted() (next *queue, isCanary, inTurn bool) {
	for _, q := range s.assigned {
		eligible := s.mayRetry(q.assignment) || s.mayStartCanary(q)
		if eligible && (next == nil || q.assignment.servedAt < next.assignment.servedAt) {
			next = q
		}
	}
	if next == nil {
		return nil, false, false
	}
	a := next.assignment
	isCanary = !s.mayRetry(a) || s.mayStartCanary(next) && !a.lastWasCanary
	a.lastWasCanary = isCanary
	s.freePermits--
	s.served++
	a.servedAt = s.served
	switch {
	case isCanary && (!a.outage || a.turnUnused):
		inTurn = a.outage // In an outage, this canary has inherited its turn.
		a.turnUnused = false
	case !isCanary && a.credit > 0:
		a.credit--
	case s.turn > 0:
		inTurn = true
		s.takeTurn()
	}
	return next, isCanary, inTurn
}

// takeTurn takes the regular turn, or else a spare one.
func (s *scheduler) takeTurn() {
	if s.turnTaken {
		s.spareTurns--
		return
	}
	s.turnTaken = true
	s.after(s.turn, func() { s.turnTaken = false })
}
