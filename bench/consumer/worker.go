package consumer

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"math"
	"slices"
	"time"

	"github.com/cenkalti/backoff/v5"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/consumer/outcome"
	"github.com/keyspread/keyspread/bench/dedup"
)

// A worker takes the records of one job through their attempts.
type worker struct {
	*consumer
	*job
	backoff backoff.ExponentialBackOff
}

// process returns when the records of a job are finished or handed back, or when the job is stopped. No later record
// may run after a stop, because it could overtake one with the same key.
func (c *consumer) process(j *job) {
	j.worker = worker{consumer: c, job: j}
	w := &j.worker
	w.backoff = backoff.ExponentialBackOff{
		InitialInterval: c.MinBackoff, MaxInterval: c.MaxBackoff, Multiplier: 2, RandomizationFactor: 0.5,
	}
	for tasks := j.pending(); len(tasks) > 0 && !w.stopped(); tasks = j.pending() {
		w.advance(tasks)
	}
}

// advance takes the next step for the first of a job's unfinished tasks, and for those that can go with it.
func (w *worker) advance(tasks []*task) {
	first := tasks[0]
	switch err := w.identify(first); {
	case err != nil:
		w.wait(first, err)
		return
	case first.finished:
		return
	case first.cause != nil:
		w.conclude(first)
		return
	}
	// A task with any problem ends the batch. It is dealt with when it is the first.
	joins := func(t *task) bool { return !t.alone && w.identify(t) == nil && t.cause == nil }
	n := 1
	for !first.alone && n < len(tasks) && joins(tasks[n]) {
		n++
	}
	batch := tasks[:n]
	if slices.ContainsFunc(batch, (*task).isFinished) { // Config.DedupKey has skipped those.
		batch = slices.DeleteFunc(slices.Clone(batch), (*task).isFinished)
	}
	w.deliver(batch)
}

// deliver makes one attempt for the tasks. It halves a batch that fails, so that only the record at fault uses up
// attempts or waits for a claim. It reports whether the later tasks of the job can follow at once.
func (w *worker) deliver(tasks []*task) bool {
	if w.stopped() {
		return false
	}
	first := tasks[0]
	w.step.enter(first.public(), "the dedup store")
	err := w.admit()
	began := time.Now()
	if err == nil {
		err = w.Handler.attempt(w, tasks)
	}
	failure, failed := errors.AsType[handlerError](err)
	switch {
	case err == nil:
		return !slices.ContainsFunc(tasks, (*task).isPending)
	case len(tasks) > 1 && (failed || errors.Is(err, dedup.ErrInProgress)):
		w.reportSplit(tasks, err)
		if time.Since(began) >= min(slowBatch, w.Timeout) {
			w.dissolve(tasks)
			return false
		}
		half := len(tasks) / 2
		return w.deliver(tasks[:half]) && w.deliver(tasks[half:])
	case failed && errors.Is(failure, ErrSkip):
		w.finish(Skipped, first)
		return true
	case failed:
		w.handleFailure(first, failure)
	case w.stopped(): // The stop may have caused the error.
	case errors.Is(err, dedup.ErrUnknownOutcome):
		w.adoptClaim(first)
		first.fail(deadletter.UnknownOutcome, err)
		w.conclude(first)
	default:
		w.wait(w.pending()[0], err)
	}
	return false
}

// slowBatch is about the time in which the records of a large batch succeed one by one. Halving 500 records repeats the
// failure nine times, so it is quicker only if the failure takes less.
const slowBatch = time.Second

// dissolve lets each task of a batch run alone, so that a record that hangs holds up only its own key.
func (w *worker) dissolve(tasks []*task) {
	for _, t := range tasks {
		t.alone = true
	}
	w.scheduler.narrow(w.job, tasks[0])
}

// adoptClaim lets a task complete the claim that the guard has renewed when it refused the task. No handler can run
// under that claim. If this fails, the dead letter waits for the lease.
func (w *worker) adoptClaim(t *task) {
	stored, _, _ := w.Handler.store.Peek(w.work, t.storeKey, dedup.Now())
	t.token = stored.Token
}

// reportSplit reports a batch that failed. Its halves may all succeed, and then the only other sign is a low rate.
func (w *worker) reportSplit(tasks []*task, err error) {
	if errors.Is(err, ErrSkip) || w.stopped() {
		return
	}
	w.queue.splitLog.Do(func() {
		w.log(slog.LevelWarn, "batch failed, so it is tried again in halves; if that is frequent, see ExactlyOnceBatch",
			&tasks[0].record, "records", len(tasks), "error", err)
	})
	w.emit(tasks[0], Event{Kind: Split, Err: err})
}

// handleFailure retries or dead-letters a task after an error of the handler.
func (w *worker) handleFailure(t *task, failure error) {
	t.alone = true
	t.failures++
	if t.failures == 1 {
		w.backoff.Reset() // The record may have waited long for its first call.
	}
	if !isTemporary(failure) {
		t.attempts++
	}
	t.unknown = t.unknown || w.Handler.maybeApplied(failure) || w.tookOver(t)
	if t.unknown && w.storeDoubt(t) {
		// The claim is no longer needed as evidence. It would hold up the next owner, and an operator who settles the record.
		w.releaseClaim(t)
	}
	_, permanent := errors.AsType[permanentError](failure)
	// A stop may have caused the error, so the next owner gets to try again.
	exhausted := t.attempts >= w.Attempts && !w.stopped()
	unrepeatable := t.unknown && w.Handler.guarantee == atMostOnce
	if !permanent && !exhausted && !unrepeatable {
		w.prepareRetry(t, failure)
		return
	}
	if !unrepeatable {
		t.fail(w.classify(failure, t.unknown || w.hasDoubt(t)), failure)
		w.conclude(t)
		return
	}
	t.fail(deadletter.UnknownOutcome, explainIgnoredMark(failure))
	// Such a call is not retried, so an outage of the receiver would otherwise turn the whole backlog into dead
	// letters. The key rests for longer than its partition, so that other keys get the next calls.
	w.scheduler.countFailure(w.job, t)
	delay := w.scheduler.holdBack(w.job, w.delayAfterUnknown)
	if w.conclude(t) {
		w.rest(2 * delay)
	}
}

// delayAfterUnknown doubles with each unknown outcome of an at-most-once call in a row.
func (w *worker) delayAfterUnknown(inARow int) time.Duration {
	return time.Duration(min(math.Ldexp(float64(w.MinBackoff), inARow-1), float64(w.MaxBackoff)))
}

// tookOver reports whether the guard has kept the claim of an at-least-once call that had no effect. It does so after
// a takeover, because the attempt of the previous holder has an unknown outcome.
func (w *worker) tookOver(t *task) bool {
	if w.Handler.guarantee != atLeastOnce || t.token == 0 {
		return false
	}
	stored, found, _ := w.Handler.store.Peek(w.work, t.storeKey, dedup.Now())
	return found && stored.Token == t.token
}

// storeDoubt notes in the store that an at-least-once call may have had an effect, and reports whether the note is there.
// Each failure repeats this, because a record can wait for longer than the TTL.
func (w *worker) storeDoubt(t *task) bool {
	if w.Handler.guarantee != atLeastOnce || t.token == 0 {
		return false
	}
	ctx := context.WithoutCancel(w.work) // See storeUnknown. The store has a timeout of its own.
	key := outcome.DoubtKey(t.scopedKey, w.roundOf(&t.record))
	claim, err := w.Handler.store.Claim(ctx, key, dedup.Now())
	if err == nil && claim.Outcome == dedup.Claimed {
		return w.Handler.store.Complete(ctx, key, claim.Token, nil, dedup.Now()) == nil
	}
	return err == nil && claim.Outcome == dedup.Done
}

// hasDoubt reports whether an earlier delivery of a task's event has left the note of storeDoubt.
func (w *worker) hasDoubt(t *task) bool {
	if w.Handler.guarantee != atLeastOnce || t.token == 0 {
		return false
	}
	_, found, _ := w.Handler.store.Peek(w.work, outcome.DoubtKey(t.scopedKey, w.roundOf(&t.record)), dedup.Now())
	return found
}

// prepareRetry waits until the handler may be called again, unless the job is stopped.
func (w *worker) prepareRetry(t *task, failure error) {
	if isTemporary(failure) {
		w.wait(t, failure)
	} else {
		w.log(slog.LevelWarn, "handler failed", &t.record, "attempt", t.attempts, "error", failure)
		if w.stopped() {
			return
		}
		w.emit(t, Event{Kind: Retry, Err: failure})
		w.backOff(t)
	}
	if !w.stopped() {
		w.releaseClaim(t) // if storeDoubt has failed
	}
}

// call runs the user's handler for the tasks that begin with first.
func (w *worker) call(first *task, handle func(context.Context) error) error {
	parent := w.work
	if w.Handler.batchSize <= 1 { // A batch belongs to no single trace.
		parent = w.contextOf(first)
	}
	ctx, cancel := context.WithTimeout(parent, w.Timeout)
	defer cancel()
	w.step.enter(first.public(), handlerStep)
	defer w.step.enter(first.public(), "the dedup store")
	return protect(func() error {
		err := handle(ctx)
		if err != nil && ctx.Err() == context.DeadlineExceeded {
			return timeoutError{err, w.Timeout}
		}
		return err
	})
}

// contextOf returns the context of an attempt, with the values that the client's hooks have given the record.
func (w *worker) contextOf(t *task) context.Context {
	if t.record.Context == nil {
		return w.work
	}
	return recordContext{Context: w.work, record: context.WithoutCancel(t.record.Context)}
}

// A recordContext looks for a value in the context of a record first. Only the embedded context can end it.
type recordContext struct {
	context.Context
	record context.Context
}

func (c recordContext) Value(key any) any {
	if value := c.record.Value(key); value != nil {
		return value
	}
	return c.Context.Value(key)
}

func (w *worker) classify(err error, unknown bool) deadletter.Class {
	if unknown {
		return deadletter.UnknownOutcome
	}
	if _, panicked := errors.AsType[panicError](err); panicked {
		return deadletter.Defect
	}
	return cmp.Or(w.Classifier.Classify(err), deadletter.Unclassified)
}

// finish ends tasks that need no dead letter.
func (w *worker) finish(kind Kind, tasks ...*task) {
	if len(tasks) == 0 {
		return
	}
	// A duplicate or a record that Config.DedupKey skips can finish in an outage too, unless it has waited for its end.
	recovered := slices.ContainsFunc(tasks, func(t *task) bool {
		return t.waits > 0 || kind != Duplicate && t.dedupKey != nil
	})
	w.scheduler.finish(w.job, tasks, recovered)
	w.backoff.Reset()
	for _, t := range tasks {
		switch kind {
		case Processed:
			w.recent.remember(t)
		case Duplicate:
			w.checkDuplicate(t)
			w.log(slog.LevelDebug, "duplicate skipped", &t.record)
		}
		w.emit(t, Event{Kind: kind})
	}
}

// wait reports why a record is held up, and waits until its next try, unless the job is stopped.
func (w *worker) wait(t *task, cause error) {
	if w.stopped() {
		return
	}
	w.reportWait(t, cause)
	w.backOff(t)
}

func (w *worker) reportWait(t *task, cause error) {
	w.listWait(w.job, t.public(), time.Now(), false)
	w.queue.waitLog.Do(func() {
		elapsed := time.Since(w.began).Round(time.Second)
		w.log(slog.LevelWarn, "record is waiting", &t.record, "elapsed", elapsed, "error", cause,
			"partition_paused", w.scheduler.isFull(w.job))
	})
	w.emit(t, Event{Kind: Waiting, Err: cause})
}

// backOff waits for longer each time, and then for a thread. Meanwhile the job holds nothing but the key of t.
func (w *worker) backOff(t *task) {
	t.waits++
	if t.waits == 1 { // Each record counts once, however often it fails.
		w.scheduler.countFailure(w.job, t)
	}
	w.scheduler.park(w.job, t)
	w.rest(w.backoff.NextBackOff())
	w.step.enter(t.public(), "its turn to try again")
	w.scheduler.resume(w.job)
}

// insist repeats a step that needs no thread until it succeeds. What names the service that the step calls. It returns
// false if the job was stopped first. The job has no thread and no other task afterwards.
func (w *worker) insist(t *task, what string, step func(*task) error) bool {
	w.scheduler.park(w.job, t)
	for {
		w.step.enter(t.public(), what)
		err := step(t)
		if err == nil || w.stopped() {
			return err == nil
		}
		w.reportWait(t, err)
		w.rest(w.backoff.NextBackOff())
		if w.stopped() {
			return false
		}
	}
}

// rest lets time pass, unless the job is stopped.
func (w *worker) rest(d time.Duration) {
	w.step.leave()
	sleep(w.owned, d)
}

func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}

func (w *worker) emit(t *task, e Event) {
	if w.Hook != nil {
		e.Record = t.public()
		e.Elapsed = time.Since(w.began)
		w.step.enter(t.public(), "the hook")
		w.Hook.OnEvent(e)
	}
}

// log identifies the record by its position, because its keys and its value are other people's data.
func (c *consumer) log(level slog.Level, message string, r *kgo.Record, args ...any) {
	if ctx := cmp.Or(r.Context, context.Background()); c.Logger.Enabled(ctx, level) {
		position := []any{"topic", r.Topic, "partition", r.Partition, "offset", r.Offset}
		c.Logger.Log(ctx, level, message, append(position, args...)...)
	}
}
