package plan

import (
	"cmp"
	"context"
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
)

// This file plans a topic for several consumer groups. The most demanding group leads: it gets the plan that it would get alone,
// and that decides the partitions and the routing. The others follow with a size of their own; see follow.go.

// An applicant is one of several groups, any of which may lead.
type applicant struct {
	given Demand
	own   *planner // shares the estimate with the other groups
	alone *remedy  // nil if the group would get no plan
}

// adviseGroups is like advise for a demand that has Groups.
func adviseGroups(ctx context.Context, t *traffic.Traffic, topic partition.Topic, d Demand, review bool) (*Advice, error) {
	groups, err := newApplicants(t, topic, d)
	if err != nil {
		return nil, err
	}
	slowest := groups[0]
	ctx, cancel := context.WithCancel(ctx)
	defer slowest.own.runs.background.running.Wait()
	defer cancel()
	// The slowest group nearly always decides a new topic, so its whole plan can take the place of a first search.
	ranked := groups
	if slowest.own.isNew {
		ranked = groups[1:]
	}
	for _, r := range ranked {
		if r.alone, err = r.own.alone(ctx); err != nil {
			return nil, &GroupError{r.given.Group, err}
		}
	}
	slices.SortStableFunc(ranked, mostDemandingFirst)

	var aboveTarget *Advice
	var unserved *applicant
	leader, fewest := groups[0], 0
	// A group leads once with its own count, and perhaps again with the higher count of another.
	for attempt := 0; ; attempt++ {
		p, a, err := leader.lead(ctx, t, topic, attempt == 0 && leader == slowest, fewest, review)
		if err != nil {
			return nil, err
		}
		if unserved, err = p.addFollowers(ctx, a, leader, groups); err != nil || unserved == nil {
			return a, err
		}
		if aboveTarget == nil && !slices.ContainsFunc(a.ConsumerGroups, func(g *GroupPlan) bool { return g.Plan == nil }) {
			aboveTarget = a
		}
		if attempt == 2*len(groups) {
			a.AddFindings(finding.Finding{Code: finding.UnservedGroup, Severity: finding.Blocker, Subject: unserved.given.Group})
			return cmp.Or(aboveTarget, a), nil
		}
		leader, fewest = unserved, max(fewest, a.Plans[0].Partitions)
	}
}

// newApplicants returns the groups of a demand, with the slowest first. All have the estimate of that one, which has the most windows.
func newApplicants(t *traffic.Traffic, topic partition.Topic, d Demand) (groups []*applicant, err error) {
	demands, err := d.ofGroups()
	if err != nil {
		return nil, err
	}
	for _, own := range demands {
		if err := new(own).Complete(topic); err != nil {
			return nil, &GroupError{own.Group, err}
		}
		groups = append(groups, &applicant{given: own})
	}
	slices.SortStableFunc(groups, func(a, b *applicant) int { return cmp.Compare(a.given.ConsumerRate, b.given.ConsumerRate) })
	slowest := groups[0]
	if slowest.own, err = plannerFor(t, topic, slowest.given); err != nil {
		return nil, err
	}
	for _, r := range groups[1:] {
		if r.own, err = slowest.own.forGroup(topic, r.given); err != nil {
			return nil, &GroupError{r.given.Group, err}
		}
	}
	return groups, nil
}

// forGroup returns a planner with the same estimate for another group of the topic.
func (p *planner) forGroup(topic partition.Topic, d Demand) (*planner, error) {
	m, err := p.model.forGroup(topic, d)
	if err != nil {
		return nil, err
	}
	other := plannerWith(m, p.runs.background)
	if m.demand.designRate() == p.demand.designRate() && m.demand.growth() > 1 {
		other.rollout.now = new(p.rollout.beforeGrowth().withDemand(*m.demand))
		other.rollout.now.demand.GrowthPerYear = 0
		other.rollout.now.layoutToday = m.layoutToday
	}
	if p.old != nil {
		other.old, err = p.old.forGroup(topic, d)
	}
	return other, err
}

// alone returns the remedy that the group would get if no other read the topic, or nil. It simulates only for a latency target.
func (p *planner) alone(ctx context.Context) (*remedy, error) {
	cf := p.confirmer
	if p.demand.LimitsCount() {
		most := p.justifiedCount(ctx)
		cf = with(cf, func(d *Demand) { d.MaxPartitions = most })
	}
	var c *candidate
	switch {
	case p.demand.Choice == Quota || p.needsOnlyNewQuotas():
		c = cf.judge(Today, cf.today())
	case p.demand.LatencyP99Seconds > 0:
		if err := cf.simulator().findIdleLatency(ctx); err != nil {
			return nil, err
		}
		return cf.recommendation(ctx)
	default:
		c = cf.cheapestOf(ctx, cf.allowed())
	}
	if c == nil {
		return nil, ctx.Err()
	}
	return &remedy{choice: c.choice, candidate: c, ceiling: cf.ceiling}, ctx.Err()
}

// mostDemandingFirst orders groups by what they need of the topic, and then by their load today.
func mostDemandingFirst(a, b *applicant) int {
	needs := func(r *applicant) []float64 {
		p, c := r.own, r.alone
		var today, routes float64
		if !p.isNew {
			today = p.utilisation(p.today()) / p.demand.consumerTarget()
		}
		if c == nil {
			return []float64{MaxPartitions + 1, 0, today}
		}
		if c.choice.Routes() || c.choice == NoKey {
			routes = 1
		}
		return []float64{float64(c.partitions), routes, today}
	}
	return slices.Compare(needs(b), needs(a))
}

// lead returns the group's own advice, with at least so many partitions. Only the slowest group has an estimate of its own yet.
func (r *applicant) lead(
	ctx context.Context, t *traffic.Traffic, topic partition.Topic, hasEstimate bool, fewest int, review bool,
) (p *planner, a *Advice, err error) {
	p, d := r.own, r.given
	isRaised := r.alone != nil && r.alone.partitions < fewest
	if isRaised {
		d.To = fewest
	}
	if !hasEstimate {
		if p, err = plannerFor(t, topic, d); err != nil {
			return nil, nil, err
		}
	}
	if a, err = p.adviseFor(ctx, t, d, review); err != nil {
		return nil, nil, err
	}
	if isRaised { // The user has not proposed that count, and this group does not explain it.
		a.Demand.To, a.Count = r.given.To, nil
	} else if r.alone == nil && p.best.obstacle == "" {
		r.alone = p.best
	}
	return p, a, nil
}

// addFollowers completes the advice of the leader with the plans of the other groups. It returns a group that needs more than
// this topic gives, or nil if all are served, or if the leader has no plan.
func (p *planner) addFollowers(ctx context.Context, a *Advice, leader *applicant, groups []*applicant) (unserved *applicant, err error) {
	best := a.Plans[0]
	a.ConsumerGroups = []*GroupPlan{{Name: a.Demand.Group, Demand: a.Demand, Need: a.Need, Today: a.Today}}
	if best.Feasible {
		a.ConsumerGroups[0].Plan = best
	}
	for _, r := range groups {
		if r == leader {
			continue
		}
		topic := partition.Topic{Client: p.client, Encoding: p.traffic.Encoding, Partitions: p.demand.Partitions}
		own, err := p.forGroup(topic, r.given)
		if err != nil {
			return nil, &GroupError{r.given.Group, err}
		}
		g := &GroupPlan{Name: r.given.Group, Demand: *own.demand, Need: own.demand.need(), Today: own.baselineToday()}
		g.Demand.OldKey = nil
		g.Alone = whatIf{r.own.describer}.sizeOf(r.alone)
		a.ConsumerGroups = append(a.ConsumerGroups, g)
		if !best.Feasible {
			continue
		}
		served, err := own.follow(ctx, a, p.best, g, r.alone)
		if err != nil {
			return nil, &GroupError{g.Name, err}
		}
		if !served {
			unserved = cmp.Or(unserved, r)
		}
	}
	a.Limits = a.Limits.Sorted()
	return unserved, ctx.Err()
}
