package consumer

import (
	"errors"
	"fmt"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/consumer/dedup"
	"github.com/keyspread/keyspread/bench/consumer/outcome"
)

// conclude finishes a task that has ended without a success. After an error, it continues where it has stopped.
//
// The outcome is stored before anything else happens. From then on no member can apply the event, and after a crash
// the next owner of the partition finds the outcome and publishes the dead letter.
func (w *worker) conclude(t *task) error {
	w.step.enter(t.public(), "the dedup store")
	if !t.stored {
		standing, own, err := w.endRound(t.storeKey, &t.token, t.outcome)
		if err := w.unlessFailOpen(err); err != nil {
			return err
		}
		switch {
		case err != nil: // The policy is fail-open, so the outcome counts without the store.
		case own:
			t.outcome = standing
		default:
			t.recall(standing) // Another member was first.
		}
		t.stored = true
	}
	if t.recalled && t.outcome.Kind == outcome.DeadLetter {
		if err := w.unlessFailOpen(w.updateRecalled(t)); err != nil {
			return err
		}
	}
	switch t.outcome.Kind {
	case outcome.Applied:
		w.finish(Duplicate, t)
	case outcome.Skipped:
		w.finish(Skipped, t)
	case outcome.DeadLetter:
		return w.deadLetter(t)
	}
	return nil
}

// updateRecalled finds out whether a record still needs a dead letter. A redelivery has one already, unless a crash
// came in between. A duplicate from the producer gets its own, unless a replay has applied the event.
func (w *worker) updateRecalled(t *task) error {
	if t.published {
		return nil
	}
	store := w.Handler.store
	_, published, err := store.Peek(w.work, w.positionKey("published", t), dedup.Now())
	if err != nil {
		return storeError(err)
	}
	if published {
		t.outcome = outcome.Outcome{Kind: outcome.Applied} // Nothing is left to do, as for any other duplicate.
		return nil
	}
	if t.scopedKey == nil {
		return nil
	}
	newest, round, err := outcome.Last(w.work, store.Peek, t.scopedKey, t.round, dedup.Now())
	if newest.Kind != outcome.None {
		t.round = round
		t.recall(newest)
	}
	return storeError(err)
}

// endRound stores the outcome of a round, unless the round has one. It returns the outcome that stands, and whether
// this call has stored it. Token is that of the caller's last claim of the key, or 0, and is updated.
func (w *worker) endRound(
	key dedup.Key, token *dedup.Token, o outcome.Outcome,
) (standing outcome.Outcome, own bool, err error) {
	store := w.Handler.store
	claim, err := store.Claim(w.work, key, dedup.Now())
	switch {
	case err != nil:
		return standing, false, storeError(err)
	case claim.Outcome == dedup.Done:
		return outcomeOf(claim), false, nil
	case claim.Outcome == dedup.InProgress && claim.Token != *token: // The guard keeps a claim after a timeout.
		return standing, false, dedup.ErrInProgress
	}
	*token = claim.Token
	if claim.TookOver && o.Kind == outcome.DeadLetter && w.Handler.guarantee != exactlyOnce {
		o.Class = deadletter.UnknownOutcome // The expired claim may be all that is left of a call.
	}
	result := o.Result()
	if o.Kind == outcome.Skipped && w.Handler.inMemory {
		result = nil // Such a store would take any result for a dead letter.
	}
	err = store.Complete(w.work, key, claim.Token, result, dedup.Now())
	if errors.Is(err, dedup.ErrLost) {
		return standing, false, dedup.ErrInProgress
	}
	return o, true, storeError(err)
}

func outcomeOf(c dedup.Claim) outcome.Outcome {
	return outcome.Of(dedup.Record{Outcome: c.Outcome, Result: c.Result, HasResult: c.HasResult})
}

// errExpired is rare, because a key must expire between two calls of the store.
var errExpired = errors.New("the dedup key has just expired")

// recallDone looks up the outcomes of tasks whose keys are done. It finishes the duplicates, and leaves the tasks of
// skipped or dead-lettered events to conclude.
func (w *worker) recallDone(tasks ...*task) error {
	if len(tasks) == 0 {
		return nil
	}
	outcomes, err := w.readOutcomes(tasks)
	if err != nil {
		return storeError(err)
	}
	for i, t := range tasks {
		switch outcomes[i].Kind {
		case outcome.None:
			return errExpired
		case outcome.Applied:
			w.finish(Duplicate, t)
		default:
			t.recall(outcomes[i])
		}
	}
	return nil
}

func (w *worker) readOutcomes(tasks []*task) ([]outcome.Outcome, error) {
	outcomes := make([]outcome.Outcome, len(tasks))
	batches, ok := w.Handler.store.(dedup.BatchStore)
	if !ok || len(tasks) == 1 {
		for i, t := range tasks {
			stored, _, err := w.Handler.store.Peek(w.work, t.storeKey, dedup.Now())
			if err != nil {
				return nil, err
			}
			outcomes[i] = outcome.Of(stored)
		}
		return outcomes, nil
	}
	// After a crash, whole batches are duplicates. A claim of a key that is done only reads it, and takes one call.
	keys := storeKeys(tasks)
	claims := make([]dedup.Claim, len(tasks))
	err := batches.ClaimBatch(w.work, keys, dedup.Now(), claims)
	for i, claim := range claims {
		outcomes[i] = outcomeOf(claim)
		if claim.Outcome == dedup.Claimed {
			err = errors.Join(err, batches.Release(w.work, keys[i], claim.Token, dedup.Now()))
		}
	}
	return outcomes, err
}

func storeKeys(tasks []*task) []dedup.Key {
	keys := make([]dedup.Key, len(tasks))
	for i, t := range tasks {
		keys[i] = t.storeKey
	}
	return keys
}

// mark stores a key that only needs to exist. All members complete it with the same token and without a claim, so
// they cannot wait for each other, and a crash leaves nothing half-written.
func (w *worker) mark(key dedup.Key) error {
	const token = 1
	err := w.Handler.store.Complete(w.work, key, token, nil, dedup.Now())
	if errors.Is(err, dedup.ErrLost) {
		return nil // A two-tier store may have stored the key with a token of its own.
	}
	return storeError(err)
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
