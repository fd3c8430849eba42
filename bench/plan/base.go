package plan

import (
	"cmp"
	"math"

	"gonum.org/v1/gonum/floats/scalar"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/deploy"
	"github.com/keyspread/keyspread/partition/keytable"
)

// This file lets a plan start from an earlier one. Otherwise "today" would always be plain hashing, and a topic whose
// first hot key is already pinned would be judged by a load that it no longer has.

// A Deployment is what an earlier plan has put in place, apart from the sizes of the topic and the group.
type Deployment struct {
	// Remedy is a routing, [NoKey] or [ShareGroup]. It is empty for plain hashing and an ordinary group.
	Remedy    Choice
	Routing   *deploy.Plan // what the producers have loaded; required
	Fit       *Fit         // that of the plan; may be nil
	Contained []int        // the partitions whose overload the plan has accepted; see [Containment]
	// HorizonRate is the rate that the plan has expected after growth, or 0. Traffic that has since grown towards that
	// rate has used up a part of Demand.HorizonYears.
	HorizonRate      float64
	HorizonConsumers int // the group that the plan has foreseen for that rate
	HorizonThreads   int // in each of those consumers
}

// Deployed returns the demand from which to plan again, once the first plan of a has been carried out. The topic, the
// group and the routing of that plan are then today's, and the limits stay the same. Set the rate with
// [Advice.LaterRate]. Deployed uses the fields that [Advice.Apply] uses and today's group in the plan, and has the same
// errors as Apply.
func (a *Advice) Deployed() (Demand, error) {
	if err := a.checkDeployable(); err != nil {
		return Demand{}, err
	}
	d, best := a.Demand, a.Plans[0]
	remedy := best.Remedy()
	d.Base = &Deployment{Remedy: remedy, Routing: a.Routing, Fit: best.Fit, Contained: best.Containment.partitions()}
	if d.growth() > 1 {
		d.Base.HorizonRate = d.designRate()
		d.Base.HorizonConsumers = best.Consumers
		d.Base.HorizonThreads = best.Threads
	}
	d.Partitions = a.Routing.Partitions
	// A plan with growth starts with the group for today, so that is the one which runs.
	d.Consumers = cmp.Or(best.ConsumersToday, best.Consumers)
	d.Threads = cmp.Or(best.ThreadsToday, best.Threads)
	// These two were requests for the earlier plan, and have been met. Kept, they would rule out every other remedy.
	d.To = 0
	d.Choice = ""
	if c := cmp.Or(remedy, best.Choice); c.LimitsTenants() { // Quotas are a requirement, and no other remedy would bring them.
		d.Choice = c
	}
	// To select a remedy was to accept what it does to the order of records.
	d.AllowSalting = d.AllowSalting || remedy == Salted
	d.AllowReorder = d.AllowReorder || remedy.Reorders() && remedy != Salted
	d.Unordered = d.Unordered || remedy.IgnoresOrder()
	return d, nil
}

// LaterRate returns the Demand.PeakRate at which to plan again for later traffic. It agrees with [Advice.Apply], so a plan
// that fails there is not called healthy here. The result is 0 if the rate is to come from the times of the traffic.
func (a *Advice) LaterRate(t *traffic.Traffic, topic partition.Topic) float64 {
	_, rate := a.laterRate(t, topic.Resized(0))
	if rate == 0 || len(a.Plans) == 0 || a.Plans[0].Containment == nil && a.Plans[0].UnthrottledRate == 0 && !a.Plans[0].LetsBurstsWait() {
		return rate
	}
	// The other keys get the rate that they have in Apply. An error recurs when the caller plans.
	if p, _, err := a.deploy(t, topic); err == nil {
		const digits = 5 // People read this rate.
		return units.Round(p.demand.PeakRate, digits)
	}
	return rate
}

// Remedy returns the routing, [NoKey] or [ShareGroup] that is in force under the plan, whether the plan brings it or
// keeps it. The result is empty for plain hashing and an ordinary group.
func (p *Proposal) Remedy() Choice {
	if p.Choice.Routes() || p.Choice.IgnoresOrder() {
		return p.Choice
	}
	return p.Keeps
}

// deployedRemedy returns the remedy of Demand.Base, or "".
func (d *Demand) deployedRemedy() Choice { return cmp.Or(d.Base, new(Deployment)).Remedy }

// keeps returns the deployed remedy if it stays in force under a choice, and otherwise "". A routing is for one
// partition count, so only a change to the group or the quotas keeps it. A null key and a share group suit any count.
func (d *Demand) keeps(c Choice) Choice {
	remedy := d.deployedRemedy()
	if remedy.IgnoresOrder() || c == Today || c == Consumers || c == Threads || c == Quota {
		return remedy
	}
	return ""
}

// canFollow reports whether a choice applies after the deployed remedy. Nobody goes back from a null key or a share
// group for capacity, so after those only the sizes can change.
func (d *Demand) canFollow(c Choice) bool {
	switch d.deployedRemedy() {
	case ShareGroup:
		return c == Today || c == ShareGroup
	case NoKey:
		return !c.Routes() && !c.IgnoresOrder()
	}
	return true
}

// remedyOf is like [Proposal.Remedy] for a choice.
func (d *Demand) remedyOf(c Choice) Choice { return (&Proposal{Choice: c, Keeps: d.keeps(c)}).Remedy() }

// shortenHorizon leaves the years until Rate reaches that of the deployed plan's horizon. If the horizon began again
// with each plan, a topic that grows as expected would always need more partitions.
func (d *Demand) shortenHorizon() {
	if d.Base == nil || d.Base.HorizonRate == 0 || d.GrowthPerYear <= 0 {
		return
	}
	// This solves Rate × (1 + GrowthPerYear)^left = HorizonRate.
	left := math.Log(d.Base.HorizonRate/d.PeakRate) / math.Log1p(d.GrowthPerYear)
	d.HorizonYears = min(max(0, left), d.HorizonYears)
}

// foreseenGroup returns the group that the deployed plan has for its horizon, or nil unless that group is still to come,
// belongs to the choice, and is still within the limit. Ranked anew, a plain group would give way to threads.
func (r ranker) foreseenGroup(choice Choice) *candidate {
	d := r.demand
	if d.Base == nil || !scalar.EqualWithinRel(d.designRate(), d.Base.HorizonRate, roundingSlack) {
		return nil
	}
	size := d.Base.HorizonConsumers
	threads := max(d.Base.HorizonThreads, d.threadsToday())
	addsThreads := threads > d.threadsToday()
	pending := choice == Threads && addsThreads || choice == Consumers && !addsThreads && size > d.groupToday()
	if !pending || size > cmp.Or(d.MaxConsumers, size) || threads > d.mostThreads() || d.To > d.Partitions {
		return nil
	}
	a := r.layoutToday.resized(size)
	a.threads = threads
	c := r.judge(choice, a)
	if !r.withinLimit(c) || !r.fits(c) {
		return nil
	}
	c.foreseen = true
	return c
}

// layoutToday returns where today's producers send the keys. It has one consumer for each partition.
func layoutToday(d *Demand, client *partition.Client, keys *keytable.Table) (allocation, error) {
	if d.Base == nil {
		return keyHash(d.Partitions), nil
	}
	routing := new(*d.Base.Routing)
	if routing.Overflow != nil { // The router names no partition, and goes on in a topic that has grown.
		routing.Partitions = max(routing.Partitions, d.Partitions)
	}
	// Any other routing names partitions, and each relies on one client's hash. Another topic would give false loads.
	switch {
	case routing.Partitions != d.Partitions:
		return allocation{}, finding.Conflict("Demand.Partitions", "Demand.Base", "remove one of them",
			"the deployed plan is for %d partitions", routing.Partitions)
	case !routing.HasClient(client):
		return allocation{}, finding.Conflict("Topic.Client", "Demand.Base", "remove one of them",
			"the deployed plan is for %s", routing.Client)
	case d.Base.Remedy.IgnoresOrder() && !d.Unordered:
		return allocation{}, finding.Conflict("Demand.Unordered", "Demand.Base", "remove one of them",
			"the deployed plan (%s) keeps no order", d.Base.Remedy)
	case d.Choice != "" && !d.canFollow(d.Choice):
		return allocation{}, finding.Conflict("Demand.Choice", "Demand.Base", "remove one of them",
			"after %s, a plan changes only the sizes", d.Base.Remedy)
	case d.Base.Remedy == PerTenant && !keys.HasTenants():
		return allocation{}, finding.Invalid("Traffic.Tenants", "set it, or give Traffic.Keys tenants",
			"the keys have no tenants")
	}
	a, err := deployed(routing, d.Partitions, keys)
	if err == nil && d.Base.Remedy == PerTenant {
		a.quotas, err = d.savedQuotas(routing)
	}
	a.fitting = d.Base.Fit.fitting(d.Base.Remedy, d, d.Partitions)
	a.keyless = d.Base.Remedy == NoKey
	a.shared = d.Base.Remedy == ShareGroup
	return a, err
}

// today returns the allocation of an existing topic as it is.
func (p *planner) today() allocation {
	d, a := p.demand, p.layoutToday
	a.consumers = d.groupToday()
	a.threads = d.threadsToday()
	if a.shared {
		// See members for how an allocation describes a share group.
		a.consumers = a.partitions
		a.threads = max(1, d.Consumers/a.partitions)
	}
	return p.typical(a)
}

// unchanged returns plain hashing on n partitions, with today's group.
func (p *planner) unchanged(n int) allocation {
	a := withGroup(n, min(n, cmp.Or(p.demand.Consumers, p.demand.groupToday(), n)))
	a.threads = p.demand.threadsToday()
	return a
}

// baseline returns today's topic or, if there is none, plain hashing on the count for even load. A new topic has no
// present, and that count is what its team would get from the usual formula.
func (p *planner) baseline() allocation {
	if p.demand.Partitions > 0 {
		return p.today()
	}
	return p.typical(p.unchanged(p.evenCount()))
}
