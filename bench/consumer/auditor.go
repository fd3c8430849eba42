package consumer

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/keyspread/keyspread/bench/consumer/coverage"
	"github.com/keyspread/keyspread/bench/dedup"
)

// An auditor keeps track of what the store covers; see package coverage.
//
// An audit holds the store's notes against the group's commits. There is one before the member joins the group, one
// before the first effect in a newly assigned partition, and one whenever the store's server has changed.
type auditor struct {
	notebook dedup.Notebook
	view     atomic.Pointer[view]
	failure  atomic.Pointer[auditFailure] // of the last audit, or nil
	due      chan struct{}                // wakes watchCoverage

	turn *semaphore.Weighted // held during an audit, and while marks are written
}

// A view is what the last audit has found.
type view struct {
	*coverage.Scope
	valid   bool // false before the first audit, and once another is known to be due
	pending bool // After a failover, other members have yet to confirm their writes.
	named   bool // A commit of the group names this store.
}

type auditFailure struct {
	err error
	at  time.Time
}

func newAuditor(store dedup.Store) *auditor {
	a := &auditor{notebook: dedup.NotebookOf(store), due: make(chan struct{}, 1), turn: semaphore.NewWeighted(1)}
	if a.notebook == nil {
		a.notebook = new(standIn)
	}
	a.view.Store(&view{Scope: new(coverage.Scope)})
	return a
}

// A standIn is the notebook for a store that has none. Its notes end with the process, so every scope may have a past.
type standIn struct{ dedup.MemoryNotebook }

func (*standIn) Server(context.Context) (dedup.Server, error) { return dedup.Server{}, nil }

func (*standIn) UsedScopes(_ context.Context, scopes []string) ([]string, error) { return scopes, nil }

// isCurrent reports whether a view holds for the server that has answered the latest claim.
func (a *auditor) isCurrent(v *view) bool { return v.valid && v.Server.Changes == a.notebook.Changes() }

// hasRefused reports whether an audit has stopped the consumer.
func (a *auditor) hasRefused() bool {
	last := a.failure.Load()
	return last != nil && isRefusal(last.err)
}

// wake has watchCoverage look at the store at once.
func (a *auditor) wake() {
	select {
	case a.due <- struct{}{}:
	default:
	}
}

// watchInterval is how soon an idle member notices a failover, for which the other members wait. A shorter one adds reads.
const watchInterval = 3 * time.Second

// watchCoverage keeps the view up to date until ctx ends. The records that wait report a failure.
func (c *consumer) watchCoverage(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.auditor.due:
		case <-time.After(watchInterval):
		}
		_ = c.auditInTurn(ctx, c.refresh)
	}
}

// auditInTurn runs an audit or a refresh, unless one fails while it waits for its turn. It stops the consumer after a refusal.
func (c *consumer) auditInTurn(ctx context.Context, step func(context.Context) error) error {
	began := time.Now()
	if err := c.auditor.turn.Acquire(ctx, 1); err != nil {
		return err
	}
	defer c.auditor.turn.Release(1)
	if last := c.auditor.failure.Load(); last != nil && (last.at.After(began) || c.auditor.hasRefused()) {
		return last.err
	}
	return c.attemptAudit(ctx, step)
}

// attemptAudit is the part of auditInTurn for a caller that has the turn.
func (c *consumer) attemptAudit(ctx context.Context, step func(context.Context) error) error {
	bounded, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	err := step(bounded)
	switch {
	case err == nil:
		c.auditor.failure.Store(nil)
	case isRefusal(err):
		c.auditor.failure.Store(&auditFailure{err, time.Now()})
		c.abandon()
	case ctx.Err() == nil:
		c.auditor.failure.Store(&auditFailure{err, time.Now()})
	}
	return err
}

// refresh reads what other members have noted, and audits the store if anything has changed that needs it.
func (c *consumer) refresh(ctx context.Context) error {
	old := *c.auditor.view.Load()
	if !c.auditor.isCurrent(&old) || old.pending {
		return c.audit(ctx, nil)
	}
	scope, err := old.Reread(ctx)
	if err != nil {
		return storeError(err)
	}
	holdings := c.scheduler.holdings(nil)
	sameServer := scope.Server.Changes == old.Server.Changes && scope.Server.Lineage == old.Server.Lineage
	isBehind := slices.ContainsFunc(holdings, func(h holding) bool { return h.isBehind(scope) })
	if !sameServer || isBehind || len(scope.Topics) < len(old.Topics) {
		old.valid = false
		c.auditor.view.Store(&old)
		return c.audit(ctx, nil)
	}
	if slices.ContainsFunc(holdings, func(h holding) bool { return h.needsRenewal(scope) }) {
		return c.audit(ctx, nil)
	}
	old.Scope = scope
	c.auditor.view.Store(&old)
	update := scope.Update()
	update.UseTTL(c.Handler.ttl, scope.Now())
	return storeError(update.Write(ctx))
}
