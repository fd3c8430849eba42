package consumer

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench/consumer/coverage"
	"github.com/keyspread/keyspread/bench/dedup"
)

// confirmPatience is how long a member waits for the others to confirm their writes after a failover. It exceeds the
// default session timeout of 45 s, after which the partitions of a member that has crashed have a new owner.
const confirmPatience = time.Minute

// checkWrites looks for writes that the store has lost. It notes a gap for them, or refuses if the effects are lost too.
// It reports whether the answer still depends on other members.
func (a *audit) checkWrites(ctx context.Context) (pending bool, _ error) {
	found, err := a.gatherEvidence(ctx)
	if err != nil || len(found) == 0 {
		return false, err
	}
	worst := slices.Max(slices.Collect(maps.Values(found)))
	if a.Handler.guarantee == exactlyOnce && worst != coverage.Elsewhere {
		return false, a.checkEffects(found)
	}

	// A failover has lost only what came before the first member noticed it. Much later, a loss can have another cause.
	gap := a.scope.Failover
	isRecent := a.scope.Now() < gap.Until.Add(confirmPatience)
	isNews := !a.scope.IsOfThisServer(gap) || worst == coverage.Elsewhere || worst == coverage.Behind && !isRecent
	if isNews {
		if gap.Ends, err = a.ends(); err != nil {
			return false, err
		}
		gap.Until, gap.Lineage = a.scope.Now(), a.scope.Server.Lineage
	}
	gap.Cause = worst.Cause()
	update := a.scope.Update()
	if worst == coverage.Pending && (isNews || isRecent) {
		if isNews {
			update.SetFailover(gap)
		}
		return true, a.write(ctx, update)
	}
	gap.Stamps = map[coverage.Partition]coverage.Stamp{}
	for p, commit := range a.commits {
		gap.Stamps[p] = commit.Stamp
	}
	update.SetGap(gap)
	if err := a.write(ctx, update); err != nil {
		return false, err
	}
	consequence := "each such record gets a dead letter of the class unknown-outcome, unless the store has its ID"
	if !a.Handler.isStrict() {
		consequence = "they can be processed twice"
	}
	a.Logger.Warn("the dedup store does not cover the records from before a loss, so "+consequence,
		"cause", gap.Cause, "covers_from", time.Unix(0, int64(gap.Until)))
	return false, nil
}

// gatherEvidence returns the partitions that are not intact, by the commits and by what the member knows itself.
func (a *audit) gatherEvidence(ctx context.Context) (map[coverage.Partition]coverage.Evidence, error) {
	found := a.scope.Compare(a.Topics, a.commits)
	if !a.Handler.isStrict() && a.Handler.isLocal { // Each member can have a store of its own.
		maps.DeleteFunc(found, func(p coverage.Partition, _ coverage.Evidence) bool { return !a.holds(p) })
	}
	for _, h := range a.holdings {
		p := h.id.public()
		switch {
		case h.isNew() && found[p] == coverage.Pending: // The previous owner can no longer confirm anything.
			found[p] = coverage.Unproven
		case h.isNew(), found[p] == coverage.Elsewhere:
		case a.gapIncludes(h):
			delete(found, p)
		case found[p] == coverage.Behind:
		case h.store != a.scope.Store: // The store was replaced before the first commit.
			if a.Handler.isStrict() {
				return nil, &StoreError{Group: a.Group, Store: h.store.String(), transactional: a.Handler.guarantee == exactlyOnce}
			}
			found[p] = coverage.Elsewhere
		default:
			complete, err := a.hasWrites(ctx, h)
			if err != nil {
				return nil, err
			}
			found[p] = coverage.Behind
			if complete {
				delete(found, p)
			}
		}
	}
	return found, nil
}

// gapIncludes reports whether another member has noted a failover's loss since this one has last reached the old server.
func (a *audit) gapIncludes(h holding) bool {
	s := a.scope
	return h.store == s.Store && h.mark.Lineage != s.Server.Lineage && s.IsOfThisServer(s.Gap) && h.mark.Time <= s.Gap.Until
}

// hasWrites reports whether the store has all that the member has written for a partition.
func (a *audit) hasWrites(ctx context.Context, h holding) (bool, error) {
	if h.isBehind(a.scope) || h.mark.Lineage == a.scope.Server.Lineage {
		return !h.isBehind(a.scope), nil
	}
	durable := dedup.DurableTier(a.Handler.store) // A cache would hide the loss.
	for _, key := range h.unmarked {
		if stored, _, err := durable.Peek(ctx, key, dedup.Now()); err != nil || stored.Outcome != dedup.Done {
			return false, storeError(err)
		}
	}
	for _, j := range a.scheduler.runningJobs() {
		key := j.claimed.Load()
		if key == nil || j.assignment != h.assignment {
			continue
		}
		if _, found, err := durable.Peek(ctx, *key, dedup.Now()); err != nil || !found && j.claimed.Load() == key {
			return false, storeError(err)
		}
	}
	return true, nil
}

// checkEffects returns a [RewindError] if the group has finished records whose transactions the store may lack. Records
// that are not committed need nothing, because they are delivered again.
func (a *audit) checkEffects(found map[coverage.Partition]coverage.Evidence) error {
	starts, err := a.starts()
	if err != nil {
		return err
	}
	var isLost bool
	refusal := &RewindError{Group: a.Group, Offsets: map[string]map[int32]int64{}}
	for p, commit := range a.commits {
		mark := a.scope.Marks[p]
		if rewind := commit.Stamp.Rewind; rewind.Version > mark.Version {
			mark.Offset = min(mark.Offset, rewind.Offset)
		}
		safe := max(mark.Offset, starts[p])
		isAhead := commit.Offset > safe || commit.Stamp.Ahead && commit.Stamp.Version >= mark.Version
		isLost = isLost || found[p] == coverage.Behind || found[p] == coverage.Unproven && isAhead
		if refusal.Offsets[p.Topic] == nil {
			refusal.Offsets[p.Topic] = map[int32]int64{}
		}
		// All partitions are named, because other members can have finished more than they have committed so far.
		refusal.Offsets[p.Topic][p.Number] = min(safe, commit.Offset)
	}
	if isLost {
		return refusal
	}
	return nil
}
