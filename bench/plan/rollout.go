package plan

import (
	"context"
	"math"
	"time"

	"github.com/keyspread/keyspread/bench/internal/engine"
	"github.com/keyspread/keyspread/bench/sim"
)

// This file has the figures for carrying out a plan. A plan is sized for the horizon, but carried out at today's rate.

// A Drain estimates how long today's topic takes to finish its records once the producers have stopped, which is the
// part of a pause that no script can shorten. It is calculated, for today's peak rate.
type Drain struct {
	// Seconds is the time without a backlog.
	Seconds float64 `json:"seconds"`
	// SecondsPerHour is what each hour at the peak adds, because consumers fall behind. It is 0 if they keep up.
	SecondsPerHour float64 `json:"secondsPerHour"`
}

// usualCommitInterval is the default of auto.commit.interval.ms in Java and librdkafka. The lag shows a finished record
// only after the next commit.
const usualCommitInterval = 5 * time.Second

// beforeGrowth returns a ranker for today's rate.
func (p *planner) beforeGrowth() ranker {
	// The rates are part of the estimate, so this takes a new estimate, and not only a changed demand.
	if p.demand.growth() == 1 {
		return p.ranker
	}
	if p.now == nil {
		d := *p.demand
		d.GrowthPerYear = 0
		p.now = &plannerFor(p.source, p.sample, p.digests, d).ranker
	}
	return *p.now
}

// addRollout sets the group to start with, and the time to drain today's topic.
func (p *planner) addRollout(ctx context.Context, a *Advice, best *remedy) {
	now, draining := p.beforeGrowth(), p.today()
	if best.obstacle == "" {
		first := p.startingGroup(ctx, now, best)
		if first.members() < best.members() {
			a.Plans[0].ConsumersToday = first.members()
			a.Plans[0].Headroom.TodayRate = now.limitRate(first)
			a.Plans[0].Headroom.TodayUtilisation = first.utilisation
			a.Plans[0].Headroom.TodayUtilisationOneDown = now.utilisationOneDown(first.allocation)
			if p.demand.Partitions > 0 {
				p.addSwitch(a.Plans[0], first.allocation)
			}
		}
		if !first.shared { // A larger group can start before the pause, and then shortens it.
			draining.consumers = min(first.consumers, draining.partitions)
			draining.threads = first.threads
		}
	}
	if p.demand.Partitions > 0 {
		a.Drain = p.drain(draining)
	}
}

// startingGroup returns the plan with the cheapest group for today's rate. Partitions are hard to add later, but
// consumers are not. The group is within the limit, or else no busier than the plan's own group will be.
func (p *planner) startingGroup(ctx context.Context, now ranker, plan *remedy) *candidate {
	d, best := p.demand, plan.candidate
	if d.growth() <= 1 || plan.tenants != nil { // A tenant's partitions protect it only with their own consumers.
		return best
	}
	ceiling := plan.utilisation
	if d.LatencyP99Seconds == 0 { // Otherwise only the plan's utilisation is known to meet the target.
		ceiling = max(ceiling, d.consumerLimit()/d.ConsumerRate)
	}
	a, lowest := plan.allocation, math.Inf(1)
	fewest := d.fewestConsumers()
	if p.isNew {
		fewest = p.groupsOfNewTopic(a.partitions)[0]
	}
	// The topic and the routing stay those of the plan, so that only the group has to grow later. In a share group, the
	// size to vary is the number of members for each partition.
	size := &a.consumers
	if a.shared {
		size = &a.threads
	}
	for most := *size; *size > 0 && ctx.Err() == nil; *size -= max(1, most/startingSizes) {
		a.spare = a.spare && *size == most
		if a.members() < min(fewest, plan.members()) {
			break
		}
		// A still smaller group may fit, because the assignment changes with the size. So the search goes on.
		if now.utilisation(now.typical(a)) > ceiling*(1+roundingSlack) {
			continue
		}
		c := now.judge(plan.choice, a)
		if c.cost < lowest && (!p.isNew || a.members() == d.Consumers || now.survives(c.allocation)) {
			best, lowest = c, c.cost
		}
	}
	return best
}

// startingSizes limits the groups that startingGroup tries. Two neighbours then differ by at most 1% of the plan's group.
const startingSizes = 100

// drain estimates how long today's topic takes to empty. Today's group has built the backlog. The group of the allocation
// clears it, and may already be the plan's larger one.
func (p *planner) drain(draining allocation) *Drain {
	r := p.beforeGrowth()
	// The formula below grows without limit towards 100%, which a real queue would take very long to follow. So a
	// fuller queue is counted as at 95%, or 20 times the processing time, and as a backlog only above 100%. That can
	// understate the wait after a long time just below 100%.
	const busiestQueue = 0.95
	u := r.utilisation(r.typical(draining))
	// In an M/M/1 queue, the time until a record is done is exponential too, and 1/(1-u) times the processing time.
	// Constant times give a shorter queue, so the estimate is safe for them too.
	queue := engine.ServiceP99(sim.Service{Rate: r.demand.serviceRate()}) / 1e9 / (1 - min(u, busiestQueue))
	commit := max(usualCommitInterval, r.demand.Consumer().CommitInterval)
	d := &Drain{Seconds: commit.Seconds() + queue}
	if u > 1 { // Otherwise the backlog is gone before the pause.
		d.SecondsPerHour = p.switchCost(draining, nil).PerHour.AtRisk
	}
	return d
}
