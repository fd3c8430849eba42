package consumer

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/consumer/outcome"
	"github.com/keyspread/keyspread/bench/dedup"
)

// conclude publishes the dead letter of a task that has failed, and finishes the task. It reports false if the job was
// stopped first. Its steps begin even after a stop, because the error of a handler may have the only reference to a
// charge.
//
// The steps need no thread. If the topic is unavailable, each letter takes brokerTimeout to fail, and the letters wait
// for each other.
func (w *worker) conclude(t *task) bool {
	isUnknown := t.class == deadletter.UnknownOutcome
	// The outcome is stored first. From then on no member calls the handler, and after a crash the next owner of the
	// partition finds the outcome and publishes the dead letter.
	stored := !isUnknown || w.Handler.guarantee != atMostOnce || w.insist(t, "the dedup store", w.storeUnknown)
	if t.finished {
		return true
	}
	if !stored || !w.insist(t, "the dedup store", w.deadLetter) {
		w.log(slog.LevelWarn, "record failed, and is left to the next owner", &t.record, "error", t.cause)
		return false
	}
	if w.Handler.guarantee == atLeastOnce {
		w.releaseClaim(t) // The dead letter is now the evidence of an unknown outcome.
	}
	// A record that has waited, and then got a definite answer, shows that an outage is over.
	_, refused := errors.AsType[permanentError](t.cause)
	answered := refused && !isUnknown || t.class == deadletter.Undecodable
	w.scheduler.finish(w.job, []*task{t}, answered && t.waits > 0)

	// The store has nothing about this record. If a crash repeated it, it could succeed after later records of its key.
	return w.insist(t, "the commit", w.commitTask)
}

// storeUnknown ends the round of a task with an unknown outcome. It finishes the task if the event has been applied.
func (w *worker) storeUnknown(t *task) error {
	// The end of the grace period may be what has cancelled the call. If it also cancelled this step, the next owner
	// would wait for the lease, and would never learn the error.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(w.work), dedup.FinishTimeout)
	defer cancel()
	_, own, err := w.endRound(ctx, t.storeKey, &t.token, t.cause.Error())
	if err != nil || own {
		return err
	}
	return w.recall(t)
}

// endRound stores an unknown outcome, unless the round has an outcome. It returns the outcome that stands, and whether
// this call has stored it. Token is that of the caller's last claim of the key, or 0, and is updated.
func (w *worker) endRound(
	ctx context.Context, key dedup.Key, token *dedup.Token, cause string,
) (o outcome.Outcome, own bool, err error) {
	store := w.Handler.store
	claim, err := store.Claim(ctx, key, dedup.Now())
	switch {
	case err != nil:
		return o, false, storeError(err)
	case claim.Outcome == dedup.Done:
		return outcome.Of(dedup.Record{Outcome: dedup.Done, Result: claim.Result, HasResult: claim.HasResult}), false, nil
	case claim.Outcome == dedup.InProgress && claim.Token != *token: // The guard keeps a claim after a timeout.
		return o, false, dedup.ErrInProgress
	}
	*token = claim.Token
	o = outcome.Outcome{Kind: outcome.Unknown, Error: cause}
	err = store.Complete(ctx, key, claim.Token, o.Result(), dedup.Now())
	if errors.Is(err, dedup.ErrLost) {
		return o, false, dedup.ErrInProgress
	}
	return o, true, storeError(err)
}

// errExpired is rare, because a key must expire between two calls of the store.
var errExpired = errors.New("the dedup key has just expired")

// recall ends a task whose round another delivery has ended. The task is a duplicate if the event has been applied.
// Otherwise it gets a dead letter about the newest round, because a crash may have prevented the first one.
func (w *worker) recall(t *task) error {
	newest, round, err := outcome.Last(w.work, w.Handler.store.Peek, t.scopedKey, t.round, dedup.Now())
	switch {
	case err != nil:
		return storeError(err)
	case newest.Kind == outcome.None:
		return errExpired
	case newest.Kind == outcome.Applied:
		if w.isDuplicate(t, newest.Tag) {
			w.finish(Duplicate, t)
		}
		return nil
	}
	t.round = round
	t.storeKey = outcome.Key(t.scopedKey, round)
	if !t.unknown { // The error of the task's own call says more.
		t.fail(deadletter.UnknownOutcome, errors.New(newest.Error+" (in an earlier delivery of this event)"))
	}
	return nil
}

// releaseClaim frees the claim that the guard keeps after an unknown outcome, now that its call has returned. If this
// fails, the next call for the event waits for the lease. So only the timeout of the store limits this step.
func (w *worker) releaseClaim(t *task) {
	if t.unknown && t.token != 0 {
		w.step.enter(t.public(), "the dedup store")
		if err := w.Handler.store.Release(context.WithoutCancel(w.work), t.storeKey, t.token, dedup.Now()); err == nil {
			t.token = 0 // A later step need not release the claim again.
		}
	}
}

// storeError returns nil if err is nil.
func storeError(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w: %w", dedup.ErrStoreDown, err)
}

// unlessFailOpen drops a failure of the store if the policy is to go on without it.
func (w *worker) unlessFailOpen(err error) error {
	if w.Handler.failOpen && errors.Is(err, dedup.ErrStoreDown) {
		return nil
	}
	return err
}
