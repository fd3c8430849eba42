package plan

import (
	"context"
	"math"
	"slices"
)

// A team with a hot key asks whether to add partitions, to salt or to isolate. The ranking gives a remedy a size only if that
// meets the demand, so this file works out how far the other remedies would get. None of it affects the recommendation.

// hotKeyDecides returns Advice.HotKeyDecides.
func (p *planner) hotKeyDecides(best *remedy) bool {
	if len(p.HotKeys()) == 0 || best.choice.LimitsTenants() {
		return false
	}
	// From half of the target, a key must have fewer neighbours than an ordinary key, and so sets the partition count. With
	// a lower share, plans that only add consumers would show options that nobody needs.
	const largeShare = 0.5
	d := p.demand
	if p.Top[0].Peak >= largeShare*d.partitionLimit() || best.choice.treatsHotKeys() {
		return true
	}
	// Smaller keys decide if a topic must grow although it would be large enough for even load, or if a new one needs many
	// times the partitions of even load.
	if p.isNew {
		return best.obstacle == "" && best.partitions >= d.countCap() && d.To == 0
	}
	needsMore := best.obstacle != "" || p.grows(best.candidate)
	return needsMore && d.throughputBound() <= d.Partitions
}

// unfit returns Advice.Unfit.
func (p *planner) unfit(ctx context.Context, a *Advice, best *remedy) (list []*Proposal) {
	setup := p.setupForTables(best)
	for _, choice := range []Choice{Threads, Partitions, Isolated, Salted} {
		ranked := a.Find(choice)
		if ranked.Consumers > 0 || !p.demand.canFollow(choice) {
			continue
		}
		obstacle := ranked.Obstacle
		var r *remedy
		if obstacle == "" && choice != Threads {
			r, obstacle = p.ifSelected(ctx, choice, a.Demand.MaxPartitions)
		}
		if r == nil {
			r = p.bestEffort(choice, setup)
		}
		if r == nil {
			continue
		}
		// No permission to reorder would make such a size work, so only the other constraints come before its own obstacle.
		if forbidden := p.forbids(choice); forbidden != "" && (forbidden != BreaksOrder || obstacle == NotRanked) {
			obstacle = forbidden
		}
		r.ceiling, r.obstacle = p.ceiling, obstacle
		list = append(list, p.proposal(r))
	}
	return list
}

// ifSelected sizes a remedy that the ranking has left out, as if the demand had selected it. The remedy is nil if it has no size.
func (p *planner) ifSelected(ctx context.Context, choice Choice, maxPartitions int) (*remedy, Obstacle) {
	if choice == Partitions && p.demand.To == p.demand.Partitions && !p.isNew {
		return nil, OtherCount
	}
	selected := p.with(func(d *Demand) { d.Choice, d.MaxPartitions = choice, maxPartitions })
	if c := selected.cheapest(ctx, choice, math.Inf(1)); c != nil && !c.isIdle() {
		return &remedy{choice: choice, candidate: c}, NotRanked
	}
	return nil, p.whyNoSize(choice)
}

// bestEffort returns a typical size of a remedy, or nil if the remedy does not apply. Any table of keys is for the setup.
func (p *planner) bestEffort(choice Choice, setup allocation) *remedy {
	d := p.demand
	a := setup
	switch choice {
	case Threads:
		if d.mostThreads() == d.threadsToday() || p.isNew {
			return nil
		}
		a = p.unchanged(d.Partitions)
		a.threads = d.mostThreads()
	case Partitions:
		a = p.enlarged()
		if a.partitions <= d.Partitions {
			return nil
		}
	default:
		if choice == Isolated && p.contained != nil {
			return p.contained
		}
		f := p.fittingFor(choice, setup)
		f.AtLeast = 1
		if a = p.withTable(setup, f); a.table == nil {
			return nil
		}
	}
	return &remedy{choice: choice, candidate: p.judge(choice, p.typical(a))}
}

// enlarged returns plain hashing on many more partitions, each with a consumer of its own.
func (p *planner) enlarged() allocation {
	// On so many times the partitions, the neighbours of a hot key hardly matter, so a larger count would show nothing new.
	const factor = 4
	d := p.demand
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
func (p *planner) setupForTables(best *remedy) allocation {
	d := p.demand
	if best.obstacle == "" && !p.grows(best.candidate) && best.partitions > 1 {
		return best.withPlainHashing()
	}
	if d.Partitions <= 1 { // Both need a second partition.
		return p.enlarged()
	}
	a := keyHash(d.Partitions)
	a.threads = d.threadsToday()
	return a
}
