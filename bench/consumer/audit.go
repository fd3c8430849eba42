package consumer

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/keyspread/keyspread/bench/consumer/coverage"
	"github.com/keyspread/keyspread/bench/dedup"
)

// An audit is one comparison of the store with the group's commits.
type audit struct {
	*consumer
	identity string
	scope    *coverage.Scope
	commits  coverage.Commits
	holdings []holding

	// These ask the brokers, which most audits need not do.
	starts, ends func() (coverage.Offsets, error)
}

// audit makes an audit of the assigned partitions and of some revoked ones. The caller has the turn.
func (c *consumer) audit(ctx context.Context, revoked []*assignment) (err error) {
	a := &audit{
		consumer: c, holdings: c.scheduler.holdings(revoked),
		starts: sync.OnceValues(func() (coverage.Offsets, error) { return c.offsetsAt(ctx, earliestTimestamp) }),
		ends:   sync.OnceValues(func() (coverage.Offsets, error) { return c.offsetsAt(ctx, latestTimestamp) }),
	}
	admitted := slices.DeleteFunc(slices.Clone(a.holdings), func(h holding) bool { return !h.assignment.admitted.Load() })
	if a.identity, err = dedup.Identity(ctx, c.Handler.store); err != nil {
		return storeError(err)
	}
	if a.commits, err = ReadCommits(ctx, c.client, c.Group, c.Topics...); err != nil {
		return err
	}
	if a.scope, err = coverage.Read(ctx, c.auditor.notebook, a.identity, c.Scope); err != nil {
		return storeError(err)
	}
	if server := a.scope.Server; server.Lost == dedup.MaxTime && c.Handler.isStrict() {
		return storeError(errors.New(server.Cause)) // What a standby lacks need not be lost, so the records wait for the primary.
	}
	registration := a.scope.Update()
	if err := a.register(ctx, registration); err != nil {
		return err
	}
	if err := a.checkIdentity(ctx); err != nil {
		return err
	}
	if err := a.write(ctx, registration); err != nil {
		return err
	}
	pending, err := a.checkWrites(ctx)
	if err != nil {
		return err
	}
	// The view comes first, because the records of a new assignment can begin once that has its mark.
	c.auditor.view.Store(&view{Scope: a.scope, valid: true, pending: pending, named: a.isNamed()})
	for _, h := range admitted {
		h.assignment.rechecked.Store(true)
	}
	return a.takeOver(ctx, revoked)
}

// write stores an update, and reads the result.
func (a *audit) write(ctx context.Context, update *coverage.Update) error {
	if update.IsEmpty() {
		return nil
	}
	if err := update.Write(ctx); err != nil {
		return storeError(err)
	}
	scope, err := a.scope.Reread(ctx)
	if err == nil && scope.Server.Changes != a.scope.Server.Changes {
		err = dedup.ErrServerChanged
	}
	if err == nil {
		a.scope = scope
	}
	return storeError(err)
}

func (a *audit) isOwn(commit coverage.Commit) bool {
	return commit.Stamp.Store != 0 && commit.Stamp.Store == a.scope.Store
}

// isNamed reports whether a commit of the group names the store.
func (a *audit) isNamed() bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(a.commits)), a.isOwn)
}

// checkIdentity refuses a store that is not the group's, unless the handler may repeat effects.
func (a *audit) checkIdentity(ctx context.Context) error {
	refusal := &StoreError{Group: a.Group, local: a.Handler.isLocal, transactional: a.Handler.guarantee == exactlyOnce}
	var names []string
	others := sync.OnceValues(func() ([]*coverage.Scope, error) { return a.scope.Others(ctx, a.identity) })
	for p, evidence := range a.scope.Compare(a.Topics, a.commits) {
		if evidence != coverage.Elsewhere {
			continue
		}
		scopes, err := others()
		if err != nil {
			return storeError(err)
		}
		commit := a.commits[p]
		i := slices.IndexFunc(scopes, func(s *coverage.Scope) bool { return s.Store == commit.Stamp.Store })
		switch {
		case i >= 0 && scopes[i].Topics[p.Topic].Group != a.Group: // A second service has copied the offsets of the first.
			commit.Stamp = coverage.Stamp{}
			a.commits[p] = commit
		case i >= 0:
			refusal.Scope = scopes[i].Name
			fallthrough
		default:
			names = append(names, commit.Stamp.Store.String())
		}
	}
	isUnexpected := func(name string) bool { return !slices.Contains(strings.Split(a.ReplacesStore, ","), name) }
	if a.Handler.isStrict() && slices.ContainsFunc(names, isUnexpected) {
		slices.Sort(names)
		refusal.Store = strings.Join(slices.Compact(names), ",") // Each instance of AtLeastOnce can have had a store.
		return refusal
	}
	if a.Handler.isStrict() && refusal.local && a.isSecondInstance() {
		return refusal
	}
	return nil
}

// isSecondInstance reports whether a member with a local store must leave the group to another one, although no commit
// names another store. A member that is alone owns all partitions.
func (a *audit) isSecondInstance() bool {
	if len(a.holdings) == 0 {
		return false
	}
	// A partition is owned before its assignment begins, and a shutdown can end that ownership during the audit.
	isOfAnother := func(p coverage.Partition) bool {
		return !a.holds(p) && !a.scheduler.owns(topicPartition{p.Topic, p.Number})
	}
	if !a.isNamed() { // Of two instances that start together, only one can own the first partition.
		return isOfAnother(coverage.Partition{Topic: slices.Min(a.Topics)})
	}
	// A copy of the file has its name, but not its later marks.
	isCopy := slices.Contains(slices.Collect(maps.Values(a.scope.Compare(a.Topics, a.commits))), coverage.Behind)
	return isCopy && slices.ContainsFunc(slices.Collect(maps.Keys(a.commits)), isOfAnother)
}

// holds reports whether the member had a partition when the audit began.
func (a *audit) holds(p coverage.Partition) bool {
	return slices.ContainsFunc(a.holdings, func(h holding) bool { return h.id.public() == p })
}
