package consumer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/keyspread/keyspread/bench/consumer/coverage"
	"github.com/keyspread/keyspread/bench/consumer/deadletter/headers"
	"github.com/keyspread/keyspread/bench/dedup"
)

var (
	errUnaudited   = errors.New("the dedup store's server has changed, and has yet to be checked for lost writes")
	errUnconfirmed = errors.New("the dedup store has failed over, and other members have yet to confirm that it has their writes")
)

// checkView returns an error if no effect may begin under a view.
func (c *consumer) checkView(v *view) error {
	switch {
	case !c.auditor.isCurrent(v):
		return errUnaudited
	case v.pending && c.Handler.guarantee == atMostOnce: // A duplicate can be in another partition than its original.
		return errUnconfirmed
	}
	return nil
}

// admit returns nil once the records of the job's partition may reach the handler. For that, the store has to pass an
// audit, and the group's commit has to name it. Otherwise nothing would show the store's loss after a crash.
func (w *worker) admit() error {
	if w.admitted.Load() && !w.awaitsRecheck() && w.checkView(w.auditor.view.Load()) == nil {
		return nil
	}
	if last := w.auditor.failure.Load(); last != nil && w.unlessFailOpen(last.err) == nil {
		return nil // watchCoverage tries again.
	}
	err := w.auditInTurn(w.owned, func(ctx context.Context) error {
		v := w.auditor.view.Load()
		isContested := !v.named && w.Handler.isStrict() && w.Handler.isLocal && !w.admitted.Load() // See checkIdentity.
		if w.checkView(v) == nil && w.scheduler.isOpen(w.assignment) && !isContested {
			return nil
		}
		return cmp.Or(w.audit(ctx, nil), w.owned.Err())
	})
	if err != nil {
		return w.unlessFailOpen(err)
	}
	if !w.admitted.Load() {
		err = w.commit(w.owned, nil)
	}
	switch {
	case !w.Handler.isStrict(): // It would lose only a warning.
		w.admitted.Store(true)
		return w.owned.Err()
	case !w.admitted.Load():
		return fmt.Errorf("the commit that names the dedup store has failed: %w", cmp.Or(err, context.Canceled))
	}
	err = w.recheck()
	return cmp.Or(err, w.checkView(w.auditor.view.Load()), w.owned.Err())
}

// awaitsRecheck reports whether the member may still have a rival with a copy of its file. Two copies pass the same
// audit. But if each member commits first and then reads the commits again, at least one of them sees the other.
func (w *worker) awaitsRecheck() bool {
	return w.Handler.isStrict() && !w.rechecked.Load() && w.Handler.isLocal
}

func (w *worker) recheck() error {
	if !w.awaitsRecheck() {
		return nil
	}
	return w.auditInTurn(w.owned, func(ctx context.Context) error {
		if !w.awaitsRecheck() {
			return nil
		}
		return w.audit(ctx, nil)
	})
}

// checkNew returns an error unless the handler may be called for a task whose key the store did not have. The error is a
// [coverage.Uncovered] if the task needs a dead letter. The caller holds the claim, so no ID can expire unnoticed.
func (w *worker) checkNew(t *task) error {
	v := w.auditor.view.Load()
	if err := w.checkView(v); err != nil && w.Handler.isStrict() {
		return err
	}
	r := coverage.Record{Partition: w.id.public(), Offset: t.record.Offset, Origin: origin(t)}
	if !t.decided.IsZero() || headers.ReplayOf(&t.record) != "" {
		r.Offset = -1
	}
	doubt := v.Lost(r)
	if doubt == nil && !w.isFirstDelivery(v, r) {
		doubt = v.Expired(r, w.Handler.ttl)
	}
	if doubt == nil || w.Handler.isStrict() {
		return doubt
	}
	w.queue.doubtLog.Do(func() {
		w.log(slog.LevelWarn, "the dedup store does not cover the record, so it may be processed twice", &t.record, "cause", doubt)
	})
	return nil
}

// isFirstDelivery reports whether a record counts as new however old it is, because the group has never got that far.
//
// It could still be a producer's duplicate of a record whose ID has expired, while the group was down for that long.
// AtMostOnce takes that risk only for the backlog of a first start, before which the store had nothing to forget.
func (w *worker) isFirstDelivery(v *view, r coverage.Record) bool {
	if mark := w.published.Load(); mark != nil && v.MayHaveSeen(mark, r.Offset) {
		return false
	}
	return w.Handler.guarantee != atMostOnce || r.Offset < v.Topics[r.Topic].Backlog[r.Partition]
}

// origin returns since when the store must remember a task's event, or 0 if that is unknown. That is when the record
// was first produced, or when an operator confirmed that it was not applied.
func origin(t *task) dedup.Time {
	since := cmp.Or(t.decided, headers.Produced(&t.record))
	if since.IsZero() {
		return 0
	}
	return dedup.Time(since.UnixNano())
}
