package consumer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/consumer/deadletter/headers"
	"github.com/keyspread/keyspread/bench/consumer/outcome"
	"github.com/keyspread/keyspread/bench/dedup"
)

// identify finds the key under which the store holds the outcome of a task. It finishes a task that is skipped, and
// fails one that is undecodable. After an error, the task has to wait and be identified again.
func (w *worker) identify(t *task) error {
	if t.storeKey != nil || t.finished || t.cause != nil {
		return nil
	}
	address, isReplay := headers.AddressOf(&t.record)
	if isReplay && !address.Shared && !address.Names(w.Group, w.Scope) {
		w.log(slog.LevelDebug, "replay for another group skipped", &t.record, "for", address.Group)
		w.finish(Skipped, t)
		return nil
	}
	switch err := w.readKey(t); {
	case err == nil && isReplay && w.isAddressee(address, t.record.Topic):
		return w.beginReplay(t, address)
	case err == nil:
		t.storeKey = t.scopedKey
	case errors.Is(err, ErrSkip):
		w.finish(Skipped, t)
	case w.stopped() || isTemporary(err):
		return fmt.Errorf("Config.DedupKey failed: %w", err)
	default:
		t.fail(deadletter.Undecodable, err)
	}
	return nil
}

// isAddressee reports whether the decision in a replay is about this consumer. An equal scope is not enough, because
// unrelated groups can have one in different stores. The store knows the names that the group has had.
func (c *consumer) isAddressee(a headers.Address, topic string) bool {
	return a.Group == c.Group || a.Group == c.Scope || a.Scope == c.Scope && c.auditor.view.Load().Topics[topic].HasGroup(a.Group)
}

// roundOf returns the last round in which a record can run.
func (c *consumer) roundOf(r *kgo.Record) int {
	if address, isReplay := headers.AddressOf(r); isReplay && c.isAddressee(address, r.Topic) {
		return address.Round
	}
	return 0
}

// readKey sets the dedup key of a task.
func (w *worker) readKey(t *task) error {
	ctx, cancel := context.WithTimeout(w.contextOf(t), w.Timeout)
	defer cancel()
	w.step.enter(t.public(), "Config.DedupKey")
	return protect(func() error {
		key, err := w.DedupKey(ctx, &t.record)
		if err != nil && (ctx.Err() != nil || isOutage(err)) {
			return Temporary(err)
		}
		scoped := slices.Concat(w.scopePrefix, key)
		if err := cmp.Or(err, dedup.CheckKey(key), dedup.CheckKey(scoped)); err != nil {
			return err
		}
		t.scopedKey = scoped
		t.dedupKey = scoped[len(w.scopePrefix):]
		return nil
	})
}

// beginReplay moves a replay past the unknown outcomes about which operators have decided; see package outcome.
func (w *worker) beginReplay(t *task, a headers.Address) error {
	t.decided = a.NotApplied
	w.step.enter(t.public(), "the dedup store")
	for ; t.round < a.Round; t.round++ {
		o, err := w.passRound(outcome.Key(t.scopedKey, t.round))
		if err := w.unlessFailOpen(err); err != nil {
			return err
		}
		if o.Kind != outcome.Unknown {
			break
		}
	}
	t.storeKey = outcome.Key(t.scopedKey, t.round)
	return nil
}

// passRound returns the outcome of a round before that of a replay.
//
// With AtMostOnce, it first ends the round if its entry has expired. Otherwise a duplicate of the original record could
// be applied in round 0, and the replay in round 1. Other handlers have rounds only if they have replaced such a handler.
func (w *worker) passRound(key dedup.Key) (outcome.Outcome, error) {
	if err := w.renew(key); err != nil {
		return outcome.Outcome{}, err
	}
	if w.Handler.guarantee == atMostOnce {
		o, _, err := w.endRound(w.work, key, new(dedup.Token), "replaced by a replay")
		return o, err
	}
	stored, _, err := w.Handler.store.Peek(w.work, key, dedup.Now())
	return outcome.Of(stored), storeError(err)
}

// renew makes an earlier round last as long as the round of a replay. A duplicate of the original record begins at
// round 0, and would be applied if that had expired, however recently the replay has succeeded.
func (w *worker) renew(key dedup.Key) error {
	ctx, cancel := context.WithTimeout(w.work, storeTimeout)
	defer cancel()
	return storeError(dedup.Renew(ctx, w.Handler.store, key, dedup.Now()))
}
