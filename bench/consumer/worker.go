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
	"github.com/keyspread/keyspread/bench/consumer/deadletter/headers"
	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

// A worker takes the records of one job through their attempts.
//
// Its methods that return a bool return false if the job was stopped before their records were finished.
// No later record of the job may run then, because it could overtake one with the same key.
type worker struct {
	*consumer
	*job
	backoff backoff.ExponentialBackOff
}

func (c *consumer) process(j *job) {
	w := &worker{consumer: c, job: j}
	w.backoff = backoff.ExponentialBackOff{
		InitialInterval: c.MinBackoff, MaxInterval: c.MaxBackoff, Multiplier: 2, RandomizationFactor: 0.5,
	}
	var valid []*task
	for _, t := range j.tasks {
		switch err := w.readKey(t); {
		case err == nil:
			valid = append(valid, t)
		case errors.Is(err, ErrSkip):
			w.finish(Skipped, t)
		case w.stopped():
			return
		default:
			if !w.deadLetter(t, deadletter.Undecodable, err) {
				return
			}
		}
	}
	if len(valid) > 0 {
		w.deliver(valid)
	}
}

// readKey sets the dedup key of a task. It returns [ErrSkip] for a replay that is meant for another group.
func (w *worker) readKey(t *task) error {
	if a, ok := headers.AddressOf(&t.record); ok && !a.Shared && !a.Names(w.Group, w.Scope) {
		w.log(slog.LevelDebug, "replay for another group skipped", &t.record, "for", a.Group)
		return ErrSkip
	}
	w.step.enter(t.public(), "Config.DedupKey")
	return protect(func() error {
		key, err := w.DedupKey(w.work, &t.record)
		scoped := slices.Concat(w.scopePrefix, key)
		if err := cmp.Or(err, dedup.CheckKey(key), dedup.CheckKey(scoped)); err != nil {
			return err
		}
		t.scopedKey = scoped
		t.dedupKey = scoped[len(w.scopePrefix):]
		return nil
	})
}

// deliver makes attempts until the tasks are finished. It halves a batch that fails, so that only the record
// at fault uses up attempts or waits for a claim.
func (w *worker) deliver(tasks []*task) bool {
	first := tasks[0]
	w.backoff.Reset()
	for !w.stopped() {
		w.step.enter(first.public(), "the dedup store")
		err := w.Handler.attempt(w, tasks)
		w.scheduler.endContention(w.job)
		failure, failed := errors.AsType[handlerError](err)
		claimed := !failed && errors.Is(err, dedup.ErrInProgress)
		switch {
		case err == nil:
			return true
		case len(tasks) > 1 && (failed || claimed):
			w.reportSplit(tasks, err)
			half := len(tasks) / 2
			return w.deliver(tasks[:half]) && w.deliver(tasks[half:])
		case failed && errors.Is(failure, ErrSkip):
			w.finish(Skipped, first)
			return true
		case failed:
			if class, final := w.countFailure(first, failure); final {
				published := w.deadLetter(first, class, failure)
				w.slowDown(first)
				return published
			}
			w.prepareRetry(first, failure)
		case w.stopped(): // The stop may have caused the error.
			return false
		case errors.Is(err, dedup.ErrUnknownOutcome):
			return w.deadLetter(first, deadletter.UnknownOutcome, err)
		case claimed:
			// A member that crashed leaves one claim per thread. Waiting for those must not occupy all of ours.
			w.scheduler.yield(w.job, func() {
				w.wait(first, err)
				w.step.enter(first.public(), "a free thread")
			})
		default:
			w.wait(first, err)
		}
	}
	return false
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

// countFailure logs an error of the handler. It reports whether that ends the attempts, and with which class.
func (w *worker) countFailure(t *task, failure error) (class deadletter.Class, final bool) {
	t.failures++
	if t.failures == 1 {
		w.backoff.Reset() // The record may have waited long for its first call.
	}
	t.unknown = t.unknown || w.Handler.maybeApplied(failure) || w.tookOver(t)
	_, permanent := errors.AsType[permanentError](failure)
	// A stop may have caused the error, so the next owner gets to try again.
	exhausted := t.failures >= w.Attempts && !w.stopped()
	if permanent || exhausted || t.unknown && w.Handler.guarantee == atMostOnce {
		return w.classify(failure, t.unknown), true
	}
	w.log(slog.LevelWarn, "handler failed", &t.record, "attempt", t.failures, "error", failure)
	return "", false
}

// tookOver reports whether the guard has kept the claim of an at-least-once call that had no effect. It does so after
// a takeover, because the attempt of the previous holder has an unknown outcome.
func (w *worker) tookOver(t *task) bool {
	if w.Handler.guarantee != atLeastOnce || t.token == 0 {
		return false
	}
	stored, found, _ := w.Handler.store.Peek(w.work, t.scopedKey, dedup.Now())
	return found && stored.Token == t.token
}

// prepareRetry waits until the handler may be called again, unless the job is stopped.
func (w *worker) prepareRetry(t *task, failure error) {
	if w.stopped() {
		return
	}
	w.emit(t, Event{Kind: Retry, Err: failure})
	if !w.sleep() {
		return
	}
	if t.unknown && t.token != 0 {
		// The guard has kept our claim, but its call has returned. If this fails, the retry waits for the lease.
		w.step.enter(t.public(), "the dedup store")
		_ = w.Handler.store.Release(w.work, t.scopedKey, t.token, dedup.Now())
	}
}

// slowDown backs off after an unknown outcome of an at-most-once call, for longer with each one in a row. Such a call
// is not retried, so an outage of the receiver would otherwise turn the whole backlog into dead letters.
func (w *worker) slowDown(t *task) {
	if !t.unknown || w.Handler.guarantee != atMostOnce {
		return
	}
	doublings := w.unknownInARow.Add(1) - 1
	delay := min(math.Ldexp(float64(w.MinBackoff), int(doublings)), float64(w.MaxBackoff))
	w.step.leave()
	sleep(w.owned, time.Duration(delay))
}

// call runs the user's handler for the tasks that begin with first.
func (w *worker) call(first *task, handle func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(w.work, w.Timeout)
	defer cancel()
	w.step.enter(first.public(), "the handler")
	defer w.step.enter(first.public(), "the dedup store")
	return protect(func() error {
		err := handle(ctx)
		if err != nil && ctx.Err() == context.DeadlineExceeded {
			return timeoutError{err, w.Timeout}
		}
		return err
	})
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
	w.scheduler.finish(w.job, tasks)
	for _, t := range tasks {
		switch kind {
		case Processed:
			w.recent.remember(t)
		case Duplicate:
			w.log(slog.LevelDebug, "duplicate skipped", &t.record)
			w.checkDuplicate(t)
		}
		w.emit(t, Event{Kind: kind})
	}
}

// wait reports why a record is held up, and sleeps until its next try.
func (w *worker) wait(t *task, cause error) bool {
	w.queue.waitLog.Do(func() {
		elapsed := time.Since(w.began).Round(time.Second)
		w.log(slog.LevelWarn, "record is waiting", &t.record, "elapsed", elapsed, "error", cause)
	})
	w.emit(t, Event{Kind: Waiting, Err: cause})
	return w.sleep()
}

func (w *worker) sleep() bool {
	w.step.leave()
	sleep(w.owned, w.backoff.NextBackOff())
	return !w.stopped()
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
	if ctx := context.Background(); c.Logger.Enabled(ctx, level) {
		position := []any{"topic", r.Topic, "partition", r.Partition, "offset", r.Offset}
		c.Logger.Log(ctx, level, message, append(position, args...)...)
	}
}
