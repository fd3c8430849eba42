package plan

import (
	"cmp"
	"context"
	"math"
	"slices"
	"sync"
)

// Partitions are hard to add later, but consumers and threads are not. So a plan has its topic and its routing for the horizon,
// and a series of groups that leads there from today's rate.

// A Stage is a range of rates for which one consumer group is enough; see [Proposal.Schedule]. All stages of a plan have its
// partitions and its routing. The rates are peak rates of the whole topic.
type Stage struct {
	// FromYears is when the traffic reaches Rate, counted from today. It is 0 for the first stage, and without growth.
	FromYears float64 `json:"fromYears"`

	// Rate is today's peak for the first stage, and otherwise the LastRate of the stage before.
	Rate float64 `json:"rate"`

	// LastRate is the rate at which the group reaches its Limit, or else the one at which the schedule ends.
	LastRate float64 `json:"lastRate"`

	// Limit is what ends the stage: [ConsumerLimit], [PartitionLimit], [AssignmentLimit] or [LatencyLimit]. It is empty if the
	// schedule ends before the group reaches any.
	Limit Limit `json:"limit,omitempty"`

	// Consumers and Threads are the size of the group, as in a [Proposal].
	Consumers int `json:"consumers"`
	Threads   int `json:"threads"`

	// Utilisation is that of the busiest consumer at Rate, and LastUtilisation that at LastRate.
	Utilisation     float64 `json:"utilisation"`
	LastUtilisation float64 `json:"lastUtilisation"`

	// Needs has the changes that become necessary during the stage, each with the rate from which they are: [Threads], and the
	// added partitions or the routing of the plan, although a plan brings those two at once. What today's rate needs is left out.
	Needs map[Choice]float64 `json:"needs,omitempty"`

	// Lacks is set for a last stage that is beyond its limits, which the plan accepts because a further change would cost more. It
	// names that change: [Consumers], [Partitions], or [Salted] if the largest key alone is above the target.
	Lacks Choice `json:"lacks,omitempty"`
}

// A scheduler finds the groups of a plan.
type scheduler struct {
	ranker               // at today's rate
	plan      *candidate // with its figures at the horizon
	hasGrowth bool
	planned   func() *candidate // the same with its loads at today's rate
	end       float64           // the rate at which the schedule ends
}

// newScheduler returns a scheduler for a plan, given the model before any growth. Without growth, the schedule goes as far as
// the plan's count carries.
func newScheduler(now model, horizon *Demand, plan *candidate, carried float64) scheduler {
	s := scheduler{ranker: newRanker(now), plan: plan, hasGrowth: horizon.growth() > 1, end: max(carried, horizon.PeakRate)}
	if s.hasGrowth {
		s.end = horizon.designRate()
	}
	s.chosen = true
	s.ceiling = s.demand.consumerTarget()
	if s.demand.LatencyP99Seconds > 0 { // Only the plan's threads and utilisation are known to meet that target.
		s.ceiling = plan.utilisation
	}
	s.planned = sync.OnceValue(func() *candidate { return s.loadsOf(plan.allocation) })
	return s
}

// startingGroup returns the cheapest group for today's rate. It is within the limit, or else no busier than the plan's will be.
func (s scheduler) startingGroup(ctx context.Context) *candidate {
	if !s.hasGrowth {
		return s.plan
	}
	var first *candidate
	for _, largest := range s.largestGroups() {
		if first == nil {
			first = s.cheapestUpTo(ctx, largest)
		}
	}
	if first == nil && s.plan.utilisation > s.ceiling {
		lax := s
		lax.ceiling = s.plan.utilisation
		first = lax.cheapestUpTo(ctx, s.plan.allocation)
	}
	if first == nil || s.lastsToTheEnd(first) {
		return s.judge(s.plan.choice, s.plan.allocation)
	}
	return first
}

// lastsToTheEnd reports whether a group would still be in use at the horizon, or about as long as the plan's own group. That group
// then takes its place, because only it was chosen for the chance of an overload at the horizon, and confirmed by a simulation.
func (s scheduler) lastsToTheEnd(c *candidate) bool {
	if !s.hasGrowth {
		return false
	}
	rate, _ := s.lastRate(c)
	planned, _ := s.lastRate(s.planned())
	return rate >= s.end*(1-roundingSlack) || rate*weights.leastGain >= planned
}

// largestGroups returns the largest group for each number of threads that the schedule may use, with the fewest threads first.
func (s scheduler) largestGroups() []allocation {
	d, plan := s.demand, s.plan
	switch {
	case !s.hasGrowth && plan.shared:
		largest := plan.allocation
		_, most := s.threadRange(ShareGroup, largest)
		largest.threads = max(plan.threads, min(most, d.plannedSharers()))
		return []allocation{largest}
	case !s.hasGrowth:
		return []allocation{plan.resized(plan.partitions + 1)}
	case !plan.hasThreads() || d.Choice == Threads || d.LatencyP99Seconds > 0:
		return []allocation{plan.allocation}
	}
	// For an existing topic, the cost has already preferred threads to more consumers.
	plain := plan.resized(d.fewestConsumers())
	if s.isNew || plan.foreseen {
		plain = plan.resized(plan.partitions + 1)
	}
	plain.threads = d.threadsToday()
	return []allocation{plain, plan.allocation}
}

// groupsUpTo lists the groups that are no larger than that of an allocation, and have its routing, smallest first.
func (s scheduler) groupsUpTo(largest allocation) (groups []allocation) {
	switch {
	case largest.hasPools(): // A tenant's partitions protect it only with their own consumers.
	case largest.shared: // The size to vary is the number of members for each partition.
		for a := largest; a.members() >= s.demand.fewestConsumers(); a.threads-- {
			groups = append(groups, a)
		}
		slices.Reverse(groups)
	default:
		for _, size := range within(s.groups(Partitions, largest.partitions), 1, largest.members()) {
			groups = append(groups, largest.resized(size))
		}
	}
	return groups
}

// cheapestUpTo returns the cheapest of those groups for today's rate, or nil.
func (s scheduler) cheapestUpTo(ctx context.Context, largest allocation) (best *candidate) {
	d := s.demand
	for _, a := range s.groupsUpTo(largest) {
		tooCostly := best != nil && s.costs(&candidate{choice: s.plan.choice, allocation: a}).total() >= best.cost
		if tooCostly && a.members() != d.Consumers || ctx.Err() != nil || !s.mayHold(a, d.PeakRate) {
			continue
		}
		c := s.judge(s.plan.choice, a)
		if c.utilisation > s.ceiling*(1+roundingSlack) || c.isUnlucky() || !s.catchesUp(c) {
			continue
		}
		if s.keepsStated(c) {
			return c
		}
		// A group that runs today, or that the user has stated, has the margin that its team has chosen.
		given := a.members() == d.fewestConsumers() && (s.isNew || a.threadsEach() == d.threadsToday() && !s.grows(c))
		if given || s.survives(c.allocation) {
			best = cheaper(best, c)
		}
	}
	return best
}

// mayHold reports whether quick bounds leave a chance that a group is within its limits at some rate.
func (s scheduler) mayHold(a allocation, rate float64) bool {
	capacity := s.capacity(a.threads) * s.demand.PeakRate / rate
	if s.evenRate(a) > s.ceiling*capacity {
		return false
	}
	// The loads under the overflow router do not follow the rate.
	return a.overflow != nil || s.consumerAtLeast(a) <= s.ceiling*capacity && s.unluckyAtLeast(a) <= capacity
}

// lastRate returns the rate up to which a group is enough, and the limit that it reaches there.
func (s scheduler) lastRate(c *candidate) (float64, Limit) {
	d, rate := s.demand, s.limitRate(c)
	if known := d.PeakRate * s.ceiling / c.utilisation; d.LatencyP99Seconds > 0 && known < rate {
		return known, LatencyLimit
	}
	if rate < s.end && s.end <= d.PeakRate/max(d.fullness(c.utilisation, c.written), c.unlucky) { // Only the margin is missing.
		rate = s.end
	}
	return rate, s.nearestLimit(c)
}

// stages returns the schedule that starts with a group. That group must have its figures for today's rate.
func (s scheduler) stages(ctx context.Context, c *candidate) (list []Stage) {
	rate := s.demand.PeakRate
	for {
		last, limit := s.lastRate(c)
		if last >= s.end*(1-roundingSlack) {
			return s.withNeeds(append(list, s.stage(c, rate, s.end, "")))
		}
		if last > rate || list == nil && s.nextGroup(ctx, c, rate) != nil {
			list = append(list, s.stage(c, rate, max(rate, last), limit))
			rate = max(rate, last)
		}
		next := s.nextGroup(ctx, c, rate)
		if next != nil {
			c = next
			continue
		}
		if s.hasGrowth || list == nil {
			above := s.stage(c, rate, rate, "")
			if s.hasGrowth {
				above = s.stage(c, rate, s.end, "")
			}
			above.Lacks = s.lacks(c)
			list = append(list, above)
		}
		return s.withNeeds(list)
	}
}

// nextGroup returns the group to run from a rate at which another has reached its limit, or nil if there is none.
func (s scheduler) nextGroup(ctx context.Context, previous *candidate, rate float64) *candidate {
	isPlanned := previous.members() == s.plan.members() && previous.threads == s.plan.threads
	if s.hasGrowth && isPlanned || !s.hasGrowth && s.demand.LatencyP99Seconds > 0 {
		return nil
	}
	step := max(weights.stageGain, math.Pow(s.end/s.demand.PeakRate, 1/weights.stages))
	aim := min(s.end, step*rate)
	var next *candidate
	for _, largest := range s.largestGroups() {
		if next == nil && largest.threads >= previous.threads {
			next = s.smallestUpTo(ctx, largest, previous, rate, aim)
		}
	}
	if s.hasGrowth && (next == nil || s.lastsToTheEnd(next)) {
		return s.after(previous, s.planned())
	}
	if next == nil { // No group gains a whole step, but the last one may still be worth its consumers.
		if groups := s.groupsUpTo(s.largestGroups()[0]); groups != nil {
			last, _ := s.lastRate(s.loadsOf(groups[len(groups)-1]))
			return s.smallestUpTo(ctx, groups[len(groups)-1], previous, rate, max(weights.leastGain*rate, last*(1-roundingSlack)))
		}
	}
	return next
}

// smallestUpTo returns the smallest group beyond the previous one that lasts from one rate up to another, or nil. If possible,
// the result can lose a consumer at the first rate, and leaves the plan's own group no unlucky assignment to start from.
func (s scheduler) smallestUpTo(ctx context.Context, largest allocation, previous *candidate, rate, aim float64) (lasting *candidate) {
	for _, a := range s.groupsUpTo(largest) {
		isLarger := a.members() > previous.members() || a.threadsEach() > previous.threadsEach()
		if !isLarger || ctx.Err() != nil || !s.mayHold(a, aim) {
			continue
		}
		c := s.after(previous, s.loadsOf(a))
		last, _ := s.lastRate(c)
		if last < aim*(1-roundingSlack) {
			continue
		}
		later := s.at(rate, c.allocation)
		if !later.catchesUp(later.loadsOf(c.choice, later.allocation)) {
			continue
		}
		precedesPlan := s.hasGrowth && last*aim/rate >= s.end
		if later.survives(later.allocation) && (!precedesPlan || s.after(c, s.planned()).unlucky*s.end <= s.demand.PeakRate*(1+roundingSlack)) {
			return c
		}
		lasting = cmp.Or(lasting, c)
	}
	return lasting
}

// loadsOf returns a group with its loads at today's rate. Only the first group is chosen by its cost, which takes the trials.
func (s scheduler) loadsOf(a allocation) *candidate { return s.pricer.loadsOf(s.plan.choice, a) }

// after returns a group that grows from another. Its assignments then follow from that one's, and not only from today's.
func (s scheduler) after(previous, c *candidate) *candidate {
	grown := with(s.model, func(d *Demand) { d.Partitions, d.Consumers = previous.partitions, previous.consumers })
	next := *c
	next.unlucky = max(c.unlucky, grown.utilisationOf(c.allocation, grown.unluckyConsumer(c.allocation), 0))
	return &next
}

// A later is an allocation at another rate than today's.
type later struct {
	pricer
	allocation allocation
}

// at returns an allocation at some rate. More traffic is the same as less capacity.
func (s scheduler) at(rate float64, a allocation) later {
	growth := rate / s.demand.PeakRate
	if a.overflow != nil {
		a = a.afterGrowth(growth)
	}
	return later{with(s.pricer, func(d *Demand) { d.slowDown(growth) }), a}
}

// stage describes a group between two rates.
func (s scheduler) stage(c *candidate, rate, last float64, limit Limit) Stage {
	utilisation := func(rate float64) float64 {
		switch {
		case s.hasGrowth && rate == s.end: // The plan has this figure too, and two estimates could differ in the last digit.
			return s.plan.utilisation
		case c.overflow == nil:
			return c.utilisation * rate / s.demand.PeakRate
		}
		later := s.at(rate, c.allocation)
		return later.utilisation(later.allocation)
	}
	return Stage{
		Rate: rate, LastRate: last, Limit: limit, Consumers: s.groupSize(c.allocation), Threads: c.threadsEach(),
		Utilisation: utilisation(rate), LastUtilisation: utilisation(last),
	}
}

// lacks returns Stage.Lacks for the last group.
func (s scheduler) lacks(c *candidate) Choice {
	d, growth := s.demand, s.end/s.demand.PeakRate
	if key := s.busiestKey(c.allocation); c.overflow == nil && growth*key > d.consumerLimit() {
		return Salted
	}
	if rate, _ := s.lastRate(s.loadsOf(c.resized(c.partitions))); rate >= s.end {
		return Consumers
	}
	return Partitions
}

// withNeeds sets Stage.Needs in a list.
func (s scheduler) withNeeds(list []Stage) []Stage {
	need := func(choice Choice, rate float64) {
		i := slices.IndexFunc(list, func(st Stage) bool { return st.Rate <= rate && rate < st.LastRate })
		if i >= 0 && rate > s.demand.PeakRate {
			if list[i].Needs == nil {
				list[i].Needs = map[Choice]float64{}
			}
			list[i].Needs[choice] = rate
		}
	}
	for i := 1; i < len(list); i++ {
		if list[i].Threads > list[i-1].Threads {
			need(Threads, list[i].Rate)
		}
	}
	// Each rate is the highest that would do without the change, with a consumer for each partition.
	without := func(a allocation) float64 {
		a.threads = s.plan.threadsEach()
		rate, _ := s.lastRate(s.loadsOf(a))
		return rate
	}
	if s.hasGrowth && s.grows(s.plan) && !s.layoutToday.shared && s.demand.To == 0 {
		need(Partitions, without(s.layoutToday))
	}
	if choice := s.plan.choice; s.hasGrowth && s.demand.Choice == "" && (choice.Routes() || choice.IgnoresOrder()) {
		need(choice, without(keyHash(s.plan.partitions)))
	}
	return list
}

// dated sets Stage.FromYears in a list.
func (d *Demand) dated(list []Stage) []Stage {
	for i := 1; i < len(list) && d.growth() > 1; i++ {
		list[i].FromYears = d.YearsUntil(list[i].Rate)
	}
	return list
}

// YearsUntil returns the time in which the peak grows to a rate. GrowthPerYear must be positive.
func (d *Demand) YearsUntil(rate float64) float64 {
	return math.Log(rate/d.PeakRate) / math.Log1p(d.GrowthPerYear)
}
