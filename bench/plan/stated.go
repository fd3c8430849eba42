package plan

import "context"

// A team that states its group for a new topic asks whether that group will do. An existing topic has the option [Today] for
// that question. This file answers it for a new one.

// A StatedGroup says how the group of Demand.Consumers and Demand.Threads would do on a new topic. Its figures are for today's
// peak, before any growth.
type StatedGroup struct {
	// Consumers is the size of the group, as in Demand.Consumers.
	Consumers int `json:"consumers"`

	// Threads is the number of threads in each consumer.
	Threads int `json:"threads"`

	// Partitions is the count of the first plan. If that plan has no size, it is the count for even load, with at least a
	// partition for each consumer that is not a spare.
	Partitions int `json:"partitions"`

	// Remedy is the routing of the first plan, under which the group is judged. It is empty for plain key hashing. The group is
	// always an ordinary one, even if the plan has a share group.
	Remedy Choice `json:"remedy,omitempty"`

	// Utilisation is like [Proposal.Utilisation].
	Utilisation float64 `json:"utilisation"`

	// UtilisationOneDown is like [Proposal.UtilisationOneDown].
	UtilisationOneDown *float64 `json:"utilisationOneDown"`

	// Variation is like that of a [Proposal].
	Variation

	// Planned is true if the first plan is feasible, and starts with this group.
	Planned bool `json:"planned"`

	// FewestToKeepUp is the smallest group of such consumers that is not overloaded on these partitions. It can be above the
	// target, and need not survive the loss of a consumer. It is nil if the stated group keeps up, or if no group does.
	FewestToKeepUp *Size `json:"fewestToKeepUp,omitempty"`
}

// isStated reports whether a candidate for a new topic has exactly the group that the demand states.
func (p pricer) isStated(c *candidate) bool {
	return p.isNew && !c.shared && c.members() == p.demand.Consumers && c.threads == p.demand.threadsToday()
}

// keepsStated reports whether a candidate has the stated group, and is within the limit. Such a group is not changed only to
// lower the cost, because its team has chosen its margin.
func (p pricer) keepsStated(c *candidate) bool { return c != nil && p.isStated(c) && p.withinLimit(c) }

// statedGroup returns Advice.Stated for the first plan and its remedy.
func (w whatIf) statedGroup(ctx context.Context, first *Proposal, best *remedy) *StatedGroup {
	d, now := w.demand, w.rollout.beforeGrowth()
	if !w.isNew || d.Consumers == 0 {
		return nil
	}
	g := &StatedGroup{Consumers: d.Consumers, Threads: d.threadsToday()}
	layout := w.layout(Partitions, max(first.Partitions, d.Consumers-1))
	if best.candidate != nil && !best.shared {
		layout, g.Remedy = best.allocation, first.Remedy()
	}
	withConsumers := func(n int) allocation {
		a := layout.resized(n)
		a.threads = g.Threads
		if a.overflow != nil && (a.consumers != layout.consumers || a.threads != layout.threads) { // Its budget is for one group.
			a = now.withOverflow(a)
		}
		return a
	}
	start, stated := first.AtStart(), withConsumers(g.Consumers)
	g.Partitions = layout.partitions
	g.Planned = first.Feasible && !best.shared && start.Consumers == g.Consumers && start.Threads == g.Threads
	if g.Planned {
		g.Utilisation, g.UtilisationOneDown = start.Utilisation, start.UtilisationOneDown
		g.Variation = start.Variation
		return g
	}
	g.Utilisation, g.UtilisationOneDown = now.utilisation(now.typical(stated)), now.utilisationOneDown(stated)
	if g.Variation = now.variation(now.typical(stated)); g.Utilisation > 1 || g.DependsOnLuck() {
		g.FewestToKeepUp = now.fewestToKeepUp(ctx, withConsumers)
	}
	return g
}

// fewestToKeepUp returns the smallest group above the stated one that is not overloaded, or nil.
func (m model) fewestToKeepUp(ctx context.Context, withConsumers func(int) allocation) *Size {
	largest := withConsumers(MaxPartitions)
	capacity := m.capacity(largest.threads)
	if m.utilisation(m.typical(largest)) >= 1 { // No smaller group does better.
		return nil
	}
	// Real keys can suit a size that gives the busiest consumer no fewer partitions, so every size is tried.
	for n := max(m.demand.Consumers+1, ceil(m.traffic.PeakRate()/capacity)); n <= largest.partitions && ctx.Err() == nil; n++ {
		a := withConsumers(n)
		if a.overflow == nil && m.consumerAtLeast(a) > capacity {
			continue
		}
		if utilisation := m.utilisation(m.typical(a)); utilisation < 1 && m.unluckyConsumer(m.typical(a)) <= capacity {
			return &Size{Partitions: a.partitions, Consumers: n, Utilisation: utilisation, UtilisationOneDown: m.utilisationOneDown(a)}
		}
	}
	return nil
}
