package plan

import (
	"context"
	"math"
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/metrics"
)

// This file sizes a consumer group for a topic whose partitions and routing another group has decided.

// follow sets the plan of a group, if it can keep up on the topic of the leader's remedy, and adds its figures to the leader's
// advice. It reports whether the topic serves the group as well as the remedy that it would get alone, which may be nil.
func (p *planner) follow(ctx context.Context, a *Advice, lead *remedy, g *GroupPlan, alone *remedy) (served bool, err error) {
	p.imposed = lead.routingOnly()
	r, err := p.follower(ctx, lead, alone, a.Plans[0].Containment.partitions())
	if r == nil || err != nil {
		return false, err
	}
	g.Plan = p.proposal(r)
	// The routing is the leader's, and so is all that says how to read the traffic again.
	first := a.Plans[0]
	if first.Choice.Routes() || first.Choice == NoKey || first.Choice == Quota {
		g.Plan.Choice, g.Plan.Keeps = first.Choice, first.Keeps
	} else if first.Keeps != ShareGroup && !r.shared {
		g.Plan.Keeps = first.Keeps
	}
	g.Plan.KeepsOrder = first.KeepsOrder && !r.shared || lead.shared && p.keepsOrder(r.choice)
	if r.flood = lead.flood; r.utilisation > p.demand.consumerTarget() {
		g.Plan.Containment = first.Containment
	}
	own := &Advice{Plans: []*Proposal{g.Plan}}
	limits, err := p.starting(p.addRollout(ctx, own, r)).limits(g.Plan)
	a.Limits = append(a.Limits, limits...)
	if own.Drain != nil { // The producers pause until every group has finished its backlog.
		a.Drain = &metrics.Drain{Seconds: max(a.Drain.Seconds, own.Drain.Seconds), SecondsPerHour: max(a.Drain.SecondsPerHour, own.Drain.SecondsPerHour)}
	}
	if r.flood == nil && r.choice != Quota && !p.withinLimit(r.candidate) && r.utilisation > p.demand.consumerTarget() {
		a.Findings = append(a.Findings, finding.Finding{
			Code: finding.AboveLimit, Subject: g.Name, Value: r.utilisation, Limit: p.demand.consumerTarget(),
		})
	}
	isCalm := r.choice == Quota || g.Plan.Containment != nil || p.withinLimit(r.candidate)
	return (isCalm || alone == nil || !p.withinLimit(alone.candidate)) && (alone == nil || alone.partitions <= lead.partitions), err
}

// routingOnly returns the partitions and the routing of an allocation, with a plain consumer for each partition.
func (a allocation) routingOnly() *allocation {
	a.consumers, a.threads = a.partitions, 1
	a.shared, a.spare, a.reassigned = false, false, false
	return &a
}

// follower returns the remedy for the imposed routing, or nil if no group keeps up with that. The leader leaves the
// contained partitions overloaded.
func (p *planner) follower(ctx context.Context, lead, alone *remedy, contained []int) (*remedy, error) {
	onlyHashes := func(r *remedy) bool { return !r.choice.Routes() && r.choice != NoKey && p.demand.keeps(r.choice) == "" }
	switch {
	case lead.choice == Quota:
		return p.followQuotas(lead), nil
	case alone != nil && alone.partitions == lead.partitions && onlyHashes(alone) && onlyHashes(lead):
		own := *alone
		own.candidate = new(*alone.candidate)
		own.allocation = p.typical(own.allocation) // Its key set may be of another estimate.
		return &own, nil
	}
	c := p.groupFor(alone)
	if c == nil && contained != nil {
		c = p.followContainment(contained)
	}
	if c == nil {
		return nil, ctx.Err()
	}
	r := &remedy{choice: c.choice, candidate: c, ceiling: p.ceiling}
	if p.demand.LatencyP99Seconds == 0 {
		return r, ctx.Err()
	}
	if err := p.simulator().findIdleLatency(ctx); err != nil {
		return nil, err
	}
	if err := p.confirm(ctx, r, math.Inf(1)); err != nil || r.obstacle != "" {
		return nil, err
	}
	return r, nil
}

// groupFor returns today's group if that suffices, and otherwise the kind of group that it would get alone, if that is possible.
func (p *planner) groupFor(alone *remedy) *candidate {
	d := p.demand
	plain, today := Partitions, p.imposed.resized(min(d.fewestConsumers(), p.imposed.partitions+1))
	today.threads = d.threadsToday()
	if p.imposed.partitions == d.Partitions {
		plain = Today
	}
	if !p.isNew && d.deployedRemedy() != ShareGroup && (!today.hasPools() || today.consumers == today.partitions) {
		if c := p.judge(plain, today); p.withinLimit(c) && p.fits(c) {
			return c
		}
	}
	choices := slices.DeleteFunc([]Choice{Partitions, Threads, ShareGroup}, func(c Choice) bool {
		return !d.canFollow(c) || c == Threads && d.mostThreads() == d.threadsToday() ||
			c == ShareGroup && (p.forbids(c) != "" || p.imposed.hasPools())
	})
	if alone != nil && (alone.shared || p.addsThreads(alone.candidate)) {
		preferred := Threads
		if alone.shared {
			preferred = ShareGroup
		}
		if i := slices.Index(choices, preferred); i >= 0 {
			choices[0], choices[i] = preferred, choices[0]
		}
	}
	sizer := p.ranker
	sizer.chosen = true
	for _, r := range []ranker{sizer.withinLimitOf(d.MaxConsumers), sizer} {
		for _, choice := range choices {
			if c := r.groupOfKind(choice); c != nil {
				return c
			}
		}
	}
	return nil
}

// groupOfKind returns the cheapest plain group, thread pool or share group on the imposed routing, or nil.
func (r ranker) groupOfKind(choice Choice) *candidate {
	if choice != Threads && choice != ShareGroup {
		r, choice = r.withoutThreads(), Partitions
	}
	c := r.groupOn(choice, r.imposed.partitions)
	if c != nil && choice == Partitions && c.partitions == r.demand.Partitions {
		c.choice = Consumers
	}
	return c
}

// followContainment returns a consumer for each partition, if the keys outside the flood then keep up.
func (p *planner) followContainment(contained []int) *candidate {
	a := *p.imposed
	a.threads = p.demand.threadsToday()
	c := p.judge(Isolated, a)
	if p.utilisationBeside(c.allocation, contained) > p.demand.consumerTarget() {
		return nil
	}
	return c
}

// followQuotas returns the smallest group, from today's, that the admitted traffic leaves within the target or no busier than
// the leader. It is nil if there is none.
func (p *planner) followQuotas(lead *remedy) *remedy {
	a := p.imposed.resized(p.demand.groupToday())
	a.threads = p.demand.threadsToday()
	// A bisection would not do: one more consumer changes the assignment, and can put two hot partitions together.
	for ; a.consumers <= a.partitions; a.consumers++ {
		t := limiter{p.model}.throttle(a)
		if t.Utilisation <= max(p.demand.consumerTarget(), lead.utilisation)*(1+roundingSlack) {
			c := &candidate{choice: Quota, allocation: a, utilisation: t.Utilisation, written: lead.written}
			return &remedy{choice: Quota, candidate: c, ceiling: p.ceiling, throttled: t}
		}
	}
	return nil
}
