package consumer

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/consumer/deadletter/headers"
	"github.com/keyspread/keyspread/bench/consumer/dedup"
	"github.com/keyspread/keyspread/bench/consumer/outcome"
)

// errNotFirst means that a task must wait for the earlier tasks of its batch.
var errNotFirst = errors.New("the record must begin a batch")

// identify finds the key under which the store holds the outcome of a task. It also ends a task that must not reach the
// handler. After an error, the task has to wait and be identified again.
func (w *worker) identify(t *task, first bool) error {
	if t.storeKey != nil || t.hasEnded() {
		return nil
	}
	address, isReplay := headers.AddressOf(&t.record)
	if isReplay && !address.Names(w.Group, w.Scope) {
		if !address.Shared {
			w.log(slog.LevelDebug, "replay for another group skipped", &t.record, "for", address.Group)
			t.recall(outcome.Outcome{Kind: outcome.Skipped}) // Its headers give every delivery the same outcome.
			return nil
		}
		isReplay = false // It does not pass a dead letter of this group.
	}
	if isReplay {
		if !first {
			return errNotFirst // It is about to end the earlier rounds, and the batch may have a record of those.
		}
		t.round = address.Round
	}
	if err := w.recallKeyless(t); err != nil || t.hasEnded() {
		return err
	}
	switch err := w.readKey(t); {
	case err == nil && isReplay:
		return w.beginReplay(t, address)
	case err == nil:
		t.storeKey = t.scopedKey
		return nil
	case w.stopped() || isTemporary(err):
		return fmt.Errorf("Config.DedupKey failed: %w", err)
	default:
		return w.endKeyless(t, err)
	}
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

// beginReplay moves a replay to the round after that of its dead letter.
//
// It first ends any earlier round that has no outcome, because its entry has expired or its record was undecodable.
// Otherwise a duplicate of the original record could be applied in round 0, and the replay in round 1.
func (w *worker) beginReplay(t *task, a headers.Address) error {
	// An equal scope is not enough for a decision, because unrelated groups can have one in different stores.
	if a.Group == w.Group || a.Group == w.Scope {
		t.decided = a.NotApplied
	}
	w.step.enter(t.public(), "the dedup store")
	replaced := outcome.Outcome{Kind: outcome.DeadLetter, Class: deadletter.Unclassified, Error: "replaced by a replay"}
	for round := range a.Round + 1 {
		key := outcome.Key(t.scopedKey, round)
		if err := w.unlessFailOpen(w.renew(key)); err != nil {
			return err
		}
		var token dedup.Token
		o, _, err := w.endRound(key, &token, replaced)
		if err := w.unlessFailOpen(err); err != nil {
			return err
		}
		undecided := round == a.Round && o.Class == deadletter.UnknownOutcome && t.decided.IsZero()
		if o.Kind == outcome.Applied || undecided && w.Handler.guarantee == atMostOnce {
			t.round = round
			t.recall(o)
			return nil
		}
	}
	t.round = a.Round + 1
	t.storeKey = outcome.Key(t.scopedKey, t.round)
	return nil
}

// renew makes an earlier round last as long as the round of a replay. A duplicate of the original record begins at
// round 0, and would be applied if that had expired, however recently the replay has succeeded.
func (w *worker) renew(key dedup.Key) error {
	ctx, cancel := context.WithTimeout(w.work, storeTimeout)
	defer cancel()
	return storeError(dedup.Renew(ctx, w.Handler.store, key, dedup.Now()))
}

// A record that Config.DedupKey skips or cannot decode is keyless. Its outcome is stored under its position. The next
// release of the program may find a key for that record, so the position has to be looked up before each record.
//
// That would double the calls of the store. So a keyless record also leaves a flag on its block of offsets, and
// positions are looked up only in blocks that an earlier assignment has flagged.
type block struct {
	index int64 // offset / blockOffsets

	mu               sync.Mutex // held while the store is asked, so that only one thread asks
	checked, hadFlag bool
	flaggedIn        int64 // the period in which this assignment last set the flag, or 0
}

// blockOffsets weighs two costs. Reading the flags of a block takes at most four calls, or one per 1,000 records.
// Reading all positions of a flagged block would take 4 s with a store that is 1 ms away.
const blockOffsets = 4096

// recallKeyless ends a task that an earlier assignment has ended without a key.
func (w *worker) recallKeyless(t *task) error {
	flagged, err := w.wasFlagged(t)
	if err != nil || !flagged {
		return err
	}
	w.step.enter(t.public(), "the dedup store")
	stored, _, err := w.Handler.store.Peek(w.work, w.positionKey("keyless", t), dedup.Now())
	switch o := outcome.Of(stored); o.Kind {
	case outcome.Applied: // See task.filtered.
		t.recall(outcome.Outcome{Kind: outcome.Skipped})
	case outcome.DeadLetter:
		t.recall(o)
	}
	return w.unlessFailOpen(storeError(err))
}

// endKeyless prepares the outcome of a task for which Config.DedupKey has returned a lasting error.
func (w *worker) endKeyless(t *task, cause error) error {
	if err := w.unlessFailOpen(w.flag(t)); err != nil {
		return err
	}
	t.storeKey = w.positionKey("keyless", t)
	if errors.Is(cause, ErrSkip) {
		t.filtered = true
	} else {
		t.fail(deadletter.Undecodable, cause)
	}
	return nil
}

// wasFlagged reports whether the block of a task had a flag when this assignment reached it.
func (w *worker) wasFlagged(t *task) (bool, error) {
	b := t.block
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.checked {
		return b.hadFlag, nil
	}
	w.step.enter(t.public(), "the dedup store")
	// A flag outlasts its period by two more. The next period is for a member whose clock is ahead.
	now := w.flagPeriod()
	for period := max(1, now-2); period <= now+1 && !b.hadFlag; period++ {
		_, found, err := w.Handler.store.Peek(w.work, w.flagKey(t, period), dedup.Now())
		if err != nil && !w.Handler.failOpen {
			return false, storeError(err)
		}
		b.hadFlag = found || err != nil
	}
	b.checked = true
	return b.hadFlag, nil
}

// flag sets the flag of a task's block.
func (w *worker) flag(t *task) error {
	b := t.block
	b.mu.Lock()
	defer b.mu.Unlock()
	period := w.flagPeriod()
	if b.flaggedIn == period {
		return nil
	}
	w.step.enter(t.public(), "the dedup store")
	if err := w.mark(w.flagKey(t, period)); err != nil {
		return err
	}
	b.flaggedIn = period
	return nil
}

// flagPeriod numbers the periods of half a TTL, from 1. Not every store can renew an entry, and a quiet partition can
// stay in one block for longer than the TTL. So each period has a flag of its own.
func (w *worker) flagPeriod() int64 {
	half := w.Handler.lifetimes.TTL / 2
	if half == 0 {
		return 1
	}
	return 1 + int64(dedup.Now())/int64(half)
}

func (w *worker) flagKey(t *task, period int64) dedup.Key {
	return w.ownKey("block", t.record.Topic, t.record.Partition, t.block.index, period)
}

// positionKey includes the contents of the record, because a topic that was created again or truncated has other
// records at the same offsets.
func (w *worker) positionKey(kind string, t *task) dedup.Key {
	r := &t.record
	return w.ownKey(kind, r.Topic, r.Partition, r.Offset, r.Timestamp.UnixMilli(),
		sha256.Sum256(r.Key), sha256.Sum256(r.Value))
}

// ownKey returns a key for the consumer's own use. It cannot equal the key of an event, because no scope has a slash.
func (w *worker) ownKey(kind string, parts ...any) dedup.Key {
	sum := sha256.Sum256(fmt.Appendln(slices.Clone(w.scopePrefix), parts...))
	return fmt.Appendf(nil, "%s/%x", kind, sum[:16]) // A collision needs about 2^64 keys.
}
