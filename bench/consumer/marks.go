package consumer

import (
	"cmp"
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/keyspread/keyspread/bench/consumer/coverage"
	"github.com/keyspread/keyspread/bench/dedup"
)

// A custody is what an assignment knows about its [coverage.Mark]. The scheduler's mutex guards it.
type custody struct {
	mark   coverage.Mark      // the last one that the store has confirmed; zero until an audit has opened it
	store  coverage.StoreName // that has the mark
	issued int64              // the last version that was sent to the store, which may have it without having confirmed it

	inheritedStamp coverage.Stamp // of the previous owner, which stands until then

	completions int         // so far
	marked      int         // how many of those came before the mark
	latest      []dedup.Key // a ring with the keys of the last completions

	published atomic.Pointer[coverage.Mark] // a copy of mark for the threads, or nil
	admitted  atomic.Bool                   // The group's commit names the store, so effects may begin.
	rechecked atomic.Bool                   // An audit that began after that commit has passed.
}

// noteCompletion notes that the store has confirmed the completion of a key.
//
// A copy of the store has all writes up to some point. So if it lacks any completion, it lacks one of the last few. While
// a completion is made, each other thread can have one in progress, and can then make one more on the copy.
func (s *scheduler) noteCompletion(a *assignment, key dedup.Key) {
	if size := 2 * s.threadsPerPartition; len(a.latest) < size {
		a.latest = append(a.latest, key)
	} else {
		a.latest[a.completions%size] = key
	}
	a.completions++
}

// A holding is the state of an assignment at one moment, as far as its mark is concerned.
type holding struct {
	id          topicPartition
	assignment  *assignment
	offset, end int64
	completions int
	unmarked    []dedup.Key // the latest completions that came after the mark

	mark   coverage.Mark
	store  coverage.StoreName
	issued int64
}

func (a *assignment) holding() holding {
	position := a.position().Offset
	h := holding{
		id: a.id, assignment: a, offset: position, end: max(position, a.finished.Offset, 0), completions: a.completions,
		mark: a.mark, store: a.store, issued: a.issued,
	}
	for i := max(a.marked, a.completions-len(a.latest)); i < a.completions; i++ {
		h.unmarked = append(h.unmarked, a.latest[i%len(a.latest)])
	}
	return h
}

// isNew reports whether no audit has opened the mark yet.
func (h holding) isNew() bool { return h.mark.Version == 0 }

// isBehind reports whether a store lacks a mark that it has confirmed.
func (h holding) isBehind(s *coverage.Scope) bool {
	return s.Marks[h.id.public()].Version < h.mark.Version
}

// isOvertaken reports whether somebody else has written the mark, such as an earlier owner that was frozen.
func (h holding) isOvertaken(s *coverage.Scope) bool {
	return s.Marks[h.id.public()].Version > h.issued
}

// needsRenewal reports whether the store's mark does not show the member as the owner on the present server.
func (h holding) needsRenewal(s *coverage.Scope) bool {
	return h.isNew() || h.isOvertaken(s) || h.mark.Lineage != s.Server.Lineage
}

// isOpen reports whether an audit has opened the mark of an assignment.
func (s *scheduler) isOpen(a *assignment) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return a.mark.Version != 0
}

// holdings returns the state of the assigned partitions and of some revoked ones. It leaves out an assignment that has
// ended before its mark was opened.
func (s *scheduler) holdings(revoked []*assignment) (holdings []holding) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, a := range s.assignmentsWith(revoked) {
		if h := a.holding(); !h.isNew() || !a.stopped() {
			holdings = append(holdings, h)
		}
	}
	return holdings
}

// ownerStep is how far the version of a mark jumps when its partition changes hands, so that the late writes of a
// frozen member cannot replace those of the next owner.
const ownerStep = 1 << 16

// takeOver opens the marks of new assignments, closes those of revoked ones, and renews the others.
func (a *audit) takeOver(ctx context.Context, revoked []*assignment) error {
	update := a.scope.Update()
	for i := range a.holdings {
		h := &a.holdings[i]
		previous := a.scope.Marks[h.id.public()]
		if h.isNew() || h.isOvertaken(a.scope) {
			h.issued = max(h.issued, previous.Version, a.commits[h.id.public()].Stamp.Version) + ownerStep
		}
		if !h.isNew() {
			continue
		}
		seen, err := a.seenOffset(h.id.public())
		if err != nil {
			return err
		}
		if h.mark.Crash, err = a.crashOf(h.id.public()); err != nil {
			return err
		}
		h.mark.Seen, h.mark.End, h.mark.Rewind = seen, previous.End, previous.Rewind
		if commit := a.commits[h.id.public()]; !a.isOwn(commit) && commit.Offset < previous.End {
			h.mark.Rewind = coverage.Rewind{Version: h.issued + 1, Offset: commit.Offset}
			if previous.Rewind.Version != 0 {
				h.mark.Rewind.Offset = min(commit.Offset, previous.Rewind.Offset)
			}
		}
		if previous.Open { // Its owner has crashed, a little after it has last noted its TTL.
			update.UseTTL(previous.TTL, min(a.scope.Now(), a.scope.LastUse(previous.TTL).Add(3*watchInterval)))
		}
	}
	return a.writeMarks(ctx, a.scope, update, a.holdings, revoked)
}

// seenOffset returns [coverage.Mark.Seen] for a partition that the member has just been assigned.
func (a *audit) seenOffset(p coverage.Partition) (int64, error) {
	previous, marked := a.scope.Marks[p]
	commit, committed := a.commits[p]
	wasReset := !a.isOwn(commit) || commit.Offset < previous.Offset
	hasUnknownPast := !marked && a.scope.Topics[p.Topic].Started == 0 && !commit.Consumed
	switch {
	case previous.Open && (committed || previous.End > 0) && wasReset, hasUnknownPast:
		ends, err := a.ends()
		return ends[p], err
	case wasReset:
		return max(previous.Seen, previous.End, commit.Offset), nil
	}
	return max(previous.Seen, commit.Offset), nil
}

// crashOf returns [coverage.Mark.Crash] for a partition that the member has just been assigned.
func (a *audit) crashOf(p coverage.Partition) (crash coverage.Crash, _ error) {
	previous := a.scope.Marks[p]
	if a.commits[p].Offset < previous.Crash.End {
		crash = previous.Crash
	}
	if !previous.Open || previous.TTL == 0 {
		return crash, nil
	}
	// A record can be finished a little before the last mark, and still miss the commit. Half the TTL allows for that.
	overdue := previous.Time.Add(previous.TTL / 2)
	ends, err := a.ends()
	return coverage.Crash{End: ends[p], Overdue: min(overdue, cmp.Or(crash.Overdue, overdue))}, err
}

// writeMarks adds the next marks of some assignments to an update, and writes it. It closes the marks of those that are
// revoked. The caller has the auditor's turn.
func (c *consumer) writeMarks(
	ctx context.Context, scope *coverage.Scope, update *coverage.Update, holdings []holding, revoked []*assignment,
) error {
	now := scope.Now()
	update.UseTTL(c.Handler.ttl, now)
	for i := range holdings {
		h := &holdings[i]
		h.issued++
		h.store = scope.Store
		if h.completions > 0 { // A record was new, so an owner that has crashed had not got past it, except with other threads.
			h.mark.Crash.End = min(h.mark.Crash.End, h.end+int64(min(c.Concurrency, 1))*maxUncommitted)
		}
		h.mark = coverage.Mark{
			Version: h.issued, Time: now, Lineage: scope.Server.Lineage, TTL: c.Handler.ttl,
			Open: !slices.Contains(revoked, h.assignment), Offset: h.offset, End: max(h.end, h.mark.End), Seen: h.mark.Seen,
			Crash: h.mark.Crash, Rewind: h.mark.Rewind,
		}
		update.SetMark(h.id.public(), h.mark)
	}
	err := update.Write(ctx)
	c.scheduler.noteMarks(holdings, err == nil)
	return storeError(err)
}

// markTimeout is how long a commit waits for the store. It then goes on with the last marks, because it also tells
// operators which records wait for that store.
const markTimeout = 2 * time.Second

// markedCheckpoints returns the checkpoints for a commit, after it has written their marks if the store lets it.
func (c *consumer) markedCheckpoints(revoked []*assignment) map[topicPartition]checkpoint {
	ctx, cancel := context.WithTimeout(context.Background(), markTimeout)
	defer cancel()
	if c.auditor.turn.Acquire(ctx, 1) != nil {
		return c.scheduler.checkpoints(revoked)
	}
	defer c.auditor.turn.Release(1)
	points := c.scheduler.checkpoints(revoked)
	var due []holding
	for _, point := range points {
		h := point.holding
		if !h.isNew() && (point.stamp.Ahead || h.offset != h.mark.Offset || h.mark.Open && slices.Contains(revoked, h.assignment)) {
			due = append(due, h)
		}
	}
	if len(due) == 0 || c.auditor.hasRefused() {
		return points
	}
	if v := c.auditor.view.Load(); c.auditor.isCurrent(v) && c.writeMarks(ctx, v.Scope, v.Update(), due, revoked) == nil {
		for _, h := range due {
			point := points[h.id]
			point.holding, point.stamp = h, stampOf(h.store, h.mark)
			points[h.id] = point
		}
		return points
	}
	if len(revoked) == 0 {
		c.auditor.wake()
		return points
	}
	// This is the last chance to confirm that a switchover has lost nothing. The first try can meet a broken connection.
	closeMarks := func(ctx context.Context) error { return c.audit(ctx, revoked) }
	if c.attemptAudit(ctx, closeMarks) != nil && !c.auditor.hasRefused() {
		_ = c.attemptAudit(ctx, closeMarks)
	}
	return c.scheduler.checkpoints(revoked)
}

// noteMarks notes the marks that were sent to the store, and whether it has confirmed them.
func (s *scheduler) noteMarks(holdings []holding, confirmed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, h := range holdings {
		a := h.assignment
		a.issued = h.issued
		if confirmed {
			a.mark, a.store, a.marked = h.mark, h.store, h.completions
			a.published.Store(new(h.mark))
		}
	}
}

// stamp returns the stamp for a commit of the assignment's present progress.
func (a *assignment) stamp() coverage.Stamp {
	stamp := stampOf(a.store, a.mark)
	if a.mark.Version == 0 {
		stamp = a.inheritedStamp
	}
	stamp.Ahead = stamp.Ahead || a.completions > a.marked
	return stamp
}

// stampOf returns the stamp for a mark. It is zero for a store without a name.
func stampOf(store coverage.StoreName, mark coverage.Mark) coverage.Stamp {
	if store == 0 {
		return coverage.Stamp{}
	}
	return coverage.Stamp{Store: store, Version: mark.Version, Rewind: mark.Rewind}
}
