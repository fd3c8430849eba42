package plan

import (
	"cmp"
	"context"

	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/metrics"
)

// This file has the figures for carrying out a plan. A plan is sized for the horizon, but carried out at today's rate.

// beforeGrowth returns the model for today's rate.
func (ro *rollout) beforeGrowth() model {
	// The rates are part of the estimate, so this takes a new estimate, and not only a changed demand.
	if ro.demand.growth() == 1 {
		return ro.model
	}
	if ro.now == nil {
		d := *ro.demand
		d.GrowthPerYear = 0
		ro.now = new(ro.forSample(ro.Sample, d))
	}
	return *ro.now
}

// addRollout sets the group to start with, and the time to drain today's topic.
func (p *planner) addRollout(ctx context.Context, a *Advice, best *remedy) {
	present := p.present()
	draining := present.today()
	if today := a.Find(Today); today.Headroom != nil && today.Containment == nil && p.demand.growth() > 1 {
		present.describeStart(today, newRanker(present.rollout.beforeGrowth()).judge(Today, draining))
	}
	if best.obstacle == "" {
		first := best.candidate
		if p.demand.growth() > 1 && best.wait != nil { // Only the plan's own group was replayed.
			p.describeStart(a.Plans[0], newRanker(p.rollout.beforeGrowth()).judge(best.choice, best.allocation))
		} else if p.demand.growth() > 1 && best.flood == nil { // A smaller group would share the consumer of the flood.
			first = p.startingGroup(ctx, best.candidate)
			p.describeStart(a.Plans[0], first)
		}
		if !first.shared { // A larger group can start before the pause, and then shortens it.
			draining.consumers = min(first.consumers, draining.partitions)
			draining.threads = first.threads
		}
	}
	if p.demand.Partitions > 0 {
		a.Drain = present.rollout.drain(draining)
	}
}

// describeStart adds the group for today's rate to a plan for the horizon.
func (p *planner) describeStart(plan *Proposal, first *candidate) {
	now := p.rollout.beforeGrowth()
	plan.Headroom.TodayRate = now.limitRate(first)
	plan.Headroom.TodayUtilisation = first.utilisation
	plan.Headroom.TodayUtilisationOneDown = now.utilisationOneDown(first.allocation)
	plan.Headroom.TodayWriteUtilisation = first.written
	plan.Headroom.TodayCarriedRate = plan.CarriedRate
	if first.threadsEach() < plan.Threads {
		plan.Headroom.TodayCarriedRate = counter{p.space}.capacityOf(first, first.partitions)
		plan.Poll = polls{p.model}.safePoll(first.allocation)
	} else if p.groupSize(first.allocation) == plan.Consumers {
		return
	}
	plan.ConsumersToday = p.groupSize(first.allocation)
	plan.ThreadsToday = first.threadsEach()
	if p.demand.Partitions > 0 {
		p.rollout.addSwitch(plan, first.allocation)
	}
}

// startingGroup returns the plan with the cheapest group for today's rate. Partitions are hard to add later, but
// consumers and threads are not. The group is within the limit, or else no busier than the plan's own group will be.
func (p *planner) startingGroup(ctx context.Context, plan *candidate) *candidate {
	d, now := p.demand, newRanker(p.rollout.beforeGrowth())
	now.chosen = true
	now.ceiling = d.consumerLimit() / d.ConsumerRate
	if d.LatencyP99Seconds > 0 { // Only the plan's threads and utilisation are known to meet the target.
		now.ceiling = plan.utilisation
	} else if plan.hasThreads() && d.Choice != Threads {
		// For an existing topic, the cost has already preferred threads to more consumers.
		plain := plan.resized(d.fewestConsumers())
		if p.isNew || plan.foreseen {
			plain = plan.resized(plan.partitions + 1)
		}
		plain.threads = d.threadsToday()
		if c := now.groupUpTo(ctx, plan.choice, plain); c != nil {
			return c
		}
	}
	now.ceiling = max(now.ceiling, plan.utilisation)
	return cmp.Or(now.groupUpTo(ctx, plan.choice, plan.allocation), now.judge(plan.choice, plan.allocation))
}

// groupUpTo returns the cheapest group that is no larger than that of an allocation, or nil. The topic and the routing
// stay the same, so that only the group has to grow later.
func (r ranker) groupUpTo(ctx context.Context, choice Choice, largest allocation) (best *candidate) {
	d := r.demand
	var groups []allocation
	switch {
	case largest.tenants != nil: // A tenant's partitions protect it only with their own consumers.
	case largest.shared: // The size to vary is the number of members for each partition.
		for a := largest; a.members() >= d.fewestConsumers(); a.threads-- {
			groups = append(groups, a)
		}
	default:
		for _, size := range within(r.groups(Partitions, largest.partitions), 1, largest.members()) {
			groups = append(groups, largest.resized(size))
		}
	}
	for _, a := range groups {
		if ctx.Err() != nil || r.utilisation(r.typical(a)) > r.ceiling*(1+roundingSlack) {
			continue
		}
		c := r.judge(choice, a)
		// A group that runs today, or that the user has stated, has the margin that its team has chosen.
		given := a.members() == d.fewestConsumers() && (r.isNew || a.threadsEach() == d.threadsToday() && !r.grows(c))
		if r.catchesUp(c) && r.keepsStated(c) {
			return c
		}
		if r.catchesUp(c) && (given || r.survives(c.allocation)) {
			best = cheaper(best, c)
		}
	}
	return best
}

// drain estimates how long today's topic takes to empty. Today's group has built the backlog. The group of the allocation
// clears it, and may already be the plan's larger one.
func (ro *rollout) drain(draining allocation) *metrics.Drain {
	r := ro.beforeGrowth()
	u := r.utilisation(r.typical(draining))
	d := &metrics.Drain{Seconds: keyload.DrainSeconds(r.demand.Consumer(), u, r.demand.serviceRate())}
	if u > 1 { // Otherwise the backlog is gone before the pause.
		d.SecondsPerHour = ro.rolloutCost(draining, nil).PerHour.Inherited
	}
	return d
}
