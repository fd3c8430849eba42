package plan

import (
	"context"
	"math"
	"slices"
)

// A team with a hot key asks whether to add partitions, to salt or to isolate. The ranking gives a remedy a size only if that
// meets the demand, so this file works out how far the other remedies would get. None of it affects the recommendation.

// unfitOptions sizes those remedies.
type unfitOptions struct {
	describer
	contained *remedy // see decision
}

// hotKeyDecides returns Advice.HotKeyDecides.
func (u unfitOptions) hotKeyDecides(best *remedy) bool {
	if len(u.traffic.HotKeys()) == 0 || best.choice.LimitsTenants() {
		return false
	}
	// From half of the target, a key must have fewer neighbours than an ordinary key, and so sets the partition count. With
	// a lower share, plans that only add consumers would show options that nobody needs.
	const largeShare = 0.5
	d := u.demand
	if u.traffic.Top[0].Peak >= largeShare*d.partitionLimit() || best.choice.treatsHotKeys() {
		return true
	}
	// Smaller keys decide if a topic must grow although it would be large enough for even load, or if a new one needs many
	// times the partitions of even load.
	if u.isNew {
		return best.obstacle == "" && best.partitions >= d.countCap() && d.To == 0
	}
	needsMore := best.obstacle != "" || u.grows(best.candidate)
	return needsMore && d.throughputBound() <= d.Partitions
}

// unfit returns Advice.Unfit.
func (u unfitOptions) unfit(ctx context.Context, a *Advice, best *remedy) (list []*Proposal) {
	setup := u.setupForTables(best)
	for _, choice := range []Choice{Threads, Partitions, Isolated, Salted} {
		ranked := a.Find(choice)
		if ranked.Consumers > 0 || !u.demand.canFollow(choice) {
			continue
		}
		obstacle := ranked.Obstacle
		var r *remedy
		if obstacle == "" && choice != Threads {
			r, obstacle = u.ifSelected(ctx, choice, a.Demand.MaxPartitions)
		}
		if r == nil {
			r = u.bestEffort(choice, setup)
		}
		if r == nil {
			continue
		}
		// No permission to reorder would make such a size work, so only the other constraints come before its own obstacle.
		if forbidden := u.forbids(choice); forbidden != "" && (forbidden != BreaksOrder || obstacle == NotRanked) {
			obstacle = forbidden
		}
		r.ceiling, r.obstacle = u.ceiling, obstacle
		list = append(list, u.proposal(r))
	}
	return list
}

// ifSelected sizes a remedy that the ranking has left out, as if the demand had selected it. The remedy is nil if it has no size.
func (u unfitOptions) ifSelected(ctx context.Context, choice Choice, maxPartitions int) (*remedy, Obstacle) {
	if choice == Partitions && u.demand.To == u.demand.Partitions && !u.isNew {
		return nil, OtherCount
	}
	selected := with(u, func(d *Demand) { d.Choice, d.MaxPartitions = choice, maxPartitions })
	if c := selected.cheapest(ctx, choice, math.Inf(1)); c != nil && !c.isIdle() {
		return &remedy{choice: choice, candidate: c}, NotRanked
	}
	return nil, u.whyNoSize(choice)
}

// bestEffort returns a typical size of a remedy, or nil if the remedy does not apply. Any table of keys is for the setup.
func (u unfitOptions) bestEffort(choice Choice, setup allocation) *remedy {
	d := u.demand
	a := setup
	switch choice {
	case Threads:
		if d.mostThreads() == d.threadsToday() || u.isNew {
			return nil
		}
		a = u.unchanged(d.Partitions)
		a.threads = d.mostThreads()
	case Partitions:
		a = u.enlarged()
		if a.partitions <= d.Partitions {
			return nil
		}
	default:
		if choice == Isolated && u.contained != nil {
			return u.contained
		}
		f := u.fittingFor(choice, setup)
		f.AtLeast = 1
		if a = u.withTable(setup, f); a.table == nil {
			return nil
		}
	}
	return &remedy{choice: choice, candidate: u.judge(choice, u.typical(a))}
}

// enlarged returns plain hashing on many more partitions, each with a consumer of its own.
func (u unfitOptions) enlarged() allocation {
	// On so many times the partitions, the neighbours of a hot key hardly matter, so a larger count would show nothing new.
	const factor = 4
	d := u.demand
	counts := d.listedCounts()
	i, _ := slices.BinarySearch(counts, max(factor*d.Partitions, 2*d.throughputBound()))
	a := keyHash(MaxPartitions)
	if i < len(counts) {
		a = keyHash(counts[i])
	}
	a.threads = d.threadsToday()
	return a
}

// setupForTables returns the topic and the group on which to try salts and isolation. Those are the recommendation's, unless
// that adds partitions or does not exist.
func (u unfitOptions) setupForTables(best *remedy) allocation {
	d := u.demand
	if best.obstacle == "" && !u.grows(best.candidate) && best.partitions > 1 {
		return best.withPlainHashing()
	}
	if d.Partitions <= 1 { // Both need a second partition.
		return u.enlarged()
	}
	a := keyHash(d.Partitions)
	a.threads = d.threadsToday()
	return a
}
