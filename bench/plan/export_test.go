package plan

import (
	"context"
	"math"
)

// Cheapest returns the candidate that the ranking recommends, without simulating it, or nil. That is quick enough to
// test the properties of the ranking on many demands.
func (p *planner) Cheapest(ctx context.Context) *Proposal {
	if a := p.CheapestAdvice(ctx); a != nil {
		return a.Plans[0]
	}
	return nil
}

// CheapestAdvice is like Cheapest, and adds the demand and the routing.
func (p *planner) CheapestAdvice(ctx context.Context) *Advice {
	c := p.cheapestOf(ctx, p.allowed())
	if c == nil {
		return nil
	}
	best := &Proposal{
		Choice: c.choice, Partitions: c.partitions, Consumers: p.groupSize(c.allocation), Threads: c.threadsEach(),
		Utilisation: c.utilisation, Risk: c.risk, Cost: c.cost,
		UtilisationOneDown: p.utilisationOneDown(c.allocation), CarriedRate: counter{p.space}.capacityOf(c, c.partitions),
	}
	return &Advice{Demand: *p.demand, Plans: []*Proposal{best}, Routing: p.deployable(c.allocation)}
}

// LowestCost returns the cost of the cheapest candidate, also if that gives way to another. It is infinite without any.
func (p *planner) LowestCost(ctx context.Context) float64 {
	lowest := math.Inf(1)
	for _, choice := range p.allowed() {
		if c := p.cheapest(ctx, choice, lowest); c != nil && !c.isIdle() {
			lowest = c.cost
		}
	}
	return lowest
}

// CheapestOfAll is like LowestCost, but judges every candidate in full, without the bounds that shorten the search.
func (p *planner) CheapestOfAll() (cost float64, found bool) {
	for _, choice := range p.allowed() {
		grownCount := counter{p.space}.grownCount(choice)
		for _, n := range p.counts(choice) {
			p := *p
			p.paidCount = grownCount(n)
			layout := p.layout(choice, n)
			for _, layout.consumers = range p.groups(choice, n) {
				for _, a := range p.routed(choice, layout) {
					f := p.figures(choice, a)
					fewest, most := p.threadRange(choice, a)
					for a.threads = fewest; a.threads <= most; a.threads++ {
						c := &candidate{choice: choice, allocation: a}
						if choice.ListsKeys() {
							c = p.judge(choice, p.withTable(a, p.fittingFor(choice, a)))
						} else {
							f.complete(c)
						}
						if p.fits(c) && p.routerHasRoom(a) && !c.isIdle() && (!found || c.cost < cost) {
							cost, found = c.cost, true
						}
					}
				}
			}
		}
	}
	return cost, found
}

// BriefRun is the Demand.MaxSimulatedRecords of a test that reads no simulated figure precisely. Simulations take most of
// the time of a plan, and affect its size only through a latency target.
const BriefRun = 5000

type Planner = planner

var New = newPlanner
