package plan

import (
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
		ro.now = new(ro.forSample(ro.traffic.Sample, d))
	}
	return *ro.now
}

// starting returns the situation of the group with which a plan starts.
func (p *planner) starting(first *candidate) *situation {
	now := p.rollout.beforeGrowth()
	return &situation{model: now, alloc: now.typical(first.allocation), consumers: now.groupSize(first.allocation)}
}

// addRollout sets the schedule, and the time to drain today's topic. It returns the group to start with, or nil without a plan.
func (p *planner) addRollout(ctx context.Context, a *Advice, best *remedy) (first *candidate) {
	present := p.present()
	draining := present.today()
	if today := a.Find(Today); today.Headroom != nil && today.Containment == nil && p.demand.growth() > 1 {
		present.describeStart(today, newRanker(present.rollout.beforeGrowth()).judge(Today, draining))
	}
	if best.obstacle == "" {
		first = best.candidate
		plan := a.Plans[0]
		switch {
		case best.flood != nil, best.choice == Quota: // A smaller group would share the consumer of the flood.
		case best.wait == nil:
			s := newScheduler(p.rollout.beforeGrowth(), p.demand, best.candidate, max(plan.CarriedRate, plan.Headroom.Rate))
			first = s.startingGroup(ctx)
			plan.Schedule = p.demand.dated(s.stages(ctx, first))
		case p.demand.growth() > 1: // Only the plan's own group was replayed.
			first = newRanker(p.rollout.beforeGrowth()).judge(best.choice, best.allocation)
		}
		if p.demand.growth() > 1 && best.flood == nil {
			p.describeStart(plan, first)
		}
		if !first.shared { // A larger group can start before the pause, and then shortens it.
			draining.consumers = min(first.consumers, draining.partitions)
			draining.threads = first.threads
		}
	}
	if p.demand.Partitions > 0 {
		a.Drain = present.rollout.drain(draining)
	}
	return first
}

// describeStart adds the group for today's rate to a plan for the horizon.
func (p *planner) describeStart(plan *Proposal, first *candidate) {
	now := p.rollout.beforeGrowth()
	plan.Headroom.TodayRate = now.limitRate(first)
	plan.Headroom.TodayUtilisation = first.utilisation
	plan.Headroom.TodayUtilisationOneDown = now.utilisationOneDown(first.allocation)
	plan.Headroom.TodayVariation = now.variation(first.allocation)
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
		p.rollout.addSwitch(plan, first.allocation, nil)
	}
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
