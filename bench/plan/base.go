package plan

import (
	"cmp"
	"math"

	"gonum.org/v1/gonum/floats/scalar"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/deploy"
	"github.com/keyspread/keyspread/partition/keytable"
)

// This file lets a plan start from an earlier one. Otherwise "today" would always be plain hashing, and a topic whose
// first hot key is already pinned would be judged by a load that it no longer has.

// A Deployment is what an earlier plan has put into production, apart from the sizes of the topic and the group. As
// [Demand.Base], it lets a new plan start from there, and not from plain key hashing. [Advice.Deployed] fills it in.
type Deployment struct {
	// Remedy is the option in force; see [Proposal.Remedy]. It is empty for plain key hashing and an ordinary consumer group.
	Remedy Choice

	// Routing is the configuration that the producers have loaded. It is required.
	Routing *deploy.Plan

	// Fit is [Proposal.Fit] of the earlier plan, and may be nil.
	Fit *Fit

	// Contained lists the partitions whose overload the earlier plan has accepted; see [Containment].
	Contained []int

	// HorizonRate is the rate that the earlier plan expected after growth, or 0 if it expected none. The new plan looks no
	// further ahead than to this rate. Otherwise a topic that grows just as expected would need more partitions each time.
	HorizonRate float64

	// HorizonConsumers is the size of the group that the earlier plan foresaw for that rate.
	HorizonConsumers int

	// HorizonThreads is the number of threads in each of those consumers.
	HorizonThreads int
}

// Deployed returns the demand from which to plan again once the first plan is in production. In that demand, the plan's
// partition count, starting group and routing are today's, and the requirements stay the same. Update its rate for the later
// traffic, and pass it to [Advise]:
//
//	demand, err := advice.Deployed()
//	if err != nil {
//		return err
//	}
//	demand.PeakRate = advice.LaterRate(later, topic)
//	next, err := plan.Advise(ctx, later, topic, demand)
//
// Like [Advice.Apply], Deployed works on an advice that was read from JSON. It returns a [*finding.FieldError] if the first
// plan is infeasible or a.Routing is nil.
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
	d.Partitions, d.Assignment = a.Routing.Partitions, nil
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
	var err error
	d.Groups, err = a.deployedGroups()
	return d, err
}

// Remedy returns the option that changes how records are routed or read under the plan, whether the plan introduces it or keeps
// it from Demand.Base. That is an option that [Choice.Routes], or [NoKey] or [ShareGroup]. The result is empty for plain key
// hashing and an ordinary consumer group.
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
func (p pricer) foreseenGroup(choice Choice) *candidate {
	d := p.demand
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
	a := p.layoutToday.resized(size)
	a.threads = threads
	c := p.judge(choice, a)
	if !p.withinLimit(c) || !p.fits(c) {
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
	case d.Base.Remedy.IgnoresOrder() && !d.Unordered && !(d.Base.Remedy == ShareGroup && d.AllowSharing):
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
func (m model) today() allocation {
	d, a := m.demand, m.layoutToday
	a.consumers = d.groupToday()
	a.threads = d.threadsToday()
	if a.shared {
		// See members for how an allocation describes a share group.
		a.consumers = a.partitions
		a.threads = max(1, d.Consumers/a.partitions)
	}
	return m.typical(a)
}

// unchanged returns plain hashing on n partitions, with today's group.
func (m model) unchanged(n int) allocation {
	a := withGroup(n, min(n, cmp.Or(m.demand.Consumers, m.demand.groupToday(), n)))
	a.threads = m.demand.threadsToday()
	return a
}

// baseline returns today's topic or, if there is none, plain hashing on the count for even load. A new topic has no
// present, and that count is what its team would get from the usual formula.
func (m model) baseline() allocation {
	if m.demand.Partitions > 0 {
		return m.today()
	}
	return m.typical(m.unchanged(m.evenCount()))
}
