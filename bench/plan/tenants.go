package plan

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition/deploy"
)

// largeTenant is the part of what a partition may get from which on a tenant has
// partitions of its own, so that these are half used at least.
const largeTenant = 0.5

// tiered is the strategy that gives tenants partitions of their own.
const tiered = "tiered"

// AdviseTenants plans partitions and quotas for the tenants of the keys. Large ones have
// partitions of their own, all others share the rest. As long as every tenant keeps to
// its quota none makes another one wait:
//
//   - one with partitions of its own may send as much as these carry, if its keys keep
//     their shares;
//   - each of the others may send as much as the heaviest shared partition has room for,
//     whatever its keys are. There is room for twice the largest of them.
func AdviseTenants(ctx context.Context, s Source, d Demand) (*Advice, error) {
	a, err := newPlanner(s, &d)
	if err != nil {
		return nil, err
	}
	switch {
	case d.From > 0:
		return nil, errors.New("plan: partitions of tenants' own are planned for a new topic: leave out how many partitions there are now (--from)")
	case d.MaxImbalance > 0:
		return nil, errors.New("plan: tenants that have partitions of their own make loads uneven: leave out the largest imbalance (--max-imbalance)")
	}
	large, rest := a.tenants()
	if large == nil && rest.tenants == 0 {
		return nil, errors.New("plan: the keys have no tenants: give them a column tenant")
	}
	p, routing, err := a.tenantPlan(ctx, large, rest)
	if err != nil {
		return nil, err
	}
	advice := a.advice([]*Proposal{p}, []Count{})
	if p.Feasible {
		advice.Contract = a.contract(p)
		if s.ShowTenant == nil && s.ShowKey == nil {
			advice.Plan = routing
		}
	}
	return advice, nil
}

// A tenantRange is some tenants with the partitions that they use.
type tenantRange struct {
	name    string // of the tenant, empty for several
	tenants int
	keys    []int
	share   float64 // of the load
	largest float64 // share of the largest tenant

	partitions []float64 // the share of each
}

// tenants returns the large ones by name, and the others together.
func (a *planner) tenants() (large []*tenantRange, rest *tenantRange) {
	all := map[string]*tenantRange{}
	for i := range a.Keys.Len() {
		name := a.Keys.Tenant(i)
		t := all[name]
		if t == nil {
			t = &tenantRange{name: name, tenants: 1}
			all[name] = t
		}
		t.keys = append(t.keys, i)
		t.share += float64(a.loads.weight(i)) / a.loads.total
	}
	rest = &tenantRange{}
	for name, t := range all {
		if name != "" && t.share*a.demand.designRate() >= largeTenant*a.demand.partitionLimit() {
			large = append(large, t)
			continue
		}
		rest.keys = append(rest.keys, t.keys...)
		if name != "" {
			rest.tenants++
			rest.largest = max(rest.largest, t.share)
		}
	}
	slices.Sort(rest.keys)
	for _, i := range rest.keys {
		rest.share += float64(a.loads.weight(i)) / a.loads.total
	}
	slices.SortFunc(large, func(a, b *tenantRange) int { return cmp.Compare(a.name, b.name) })
	return large, rest
}

// fit finds the least number of partitions, up to most, of which none gets more than it
// may and room besides, a share of the load. It returns what is in the way, if anything.
func (a *planner) fit(t *tenantRange, headroom float64, upper int) string {
	allowed := a.demand.partitionLimit() / a.demand.designRate() * (1 + roundingSlack)
	for _, i := range t.keys {
		if share := float64(a.loads.weight(i)) / a.loads.total; share+headroom > allowed && a.loads.digests.Rule(i).Decides() {
			return fmt.Sprintf("%s alone has %s, and a partition may get %s: no partition count carries it, and it must be split (keyspread plan without --per-tenant says how)",
				a.show(hotKey{index: i}).Name(), a.demand.FormatRate(share*a.demand.designRate()), a.demand.FormatRate(a.demand.partitionLimit()))
		}
	}
	for n := max(1, ceil(t.share/allowed)); n <= upper; n++ {
		if t.partitions = a.spread(t.keys, n); slices.Max(t.partitions)+headroom <= allowed {
			return ""
		}
	}
	return fmt.Sprintf("no count up to %d spreads the keys evenly enough", a.demand.MaxPartitions)
}

// spread returns the share of each of n partitions that only some keys use.
func (a *planner) spread(keys []int, n int) []float64 {
	shares := make([]float64, n)
	even := 0.0
	for _, i := range keys {
		share := float64(a.loads.weight(i)) / a.loads.total
		if p, ok := a.loads.digests.PlaceKey(i, n).Partition(); ok {
			shares[p] += share
		} else {
			even += share / float64(n)
		}
	}
	for p := range shares {
		shares[p] += even
	}
	return shares
}

// rangeFitProbability returns how often the partitions of a range would do if keys of these
// weights fell on random ones.
func (a *planner) rangeFitProbability(t *tenantRange, headroom float64) float64 {
	var weights metrics.Weights
	for _, i := range t.keys {
		if a.loads.digests.Rule(i).Decides() {
			weights.Add(a.loads.weight(i))
		}
	}
	upper := (a.demand.partitionLimit()/a.demand.designRate()*(1+roundingSlack) - headroom) * a.loads.total
	over, ok := weights.Reaching(len(t.partitions), int64(upper)+1, metrics.Placements, a.RandomSeed)
	if !ok {
		return 1
	}
	return 1 - float64(over)/metrics.Placements
}

// tenantPlan returns the plan in which large tenants have partitions of their own.
func (a *planner) tenantPlan(ctx context.Context, large []*tenantRange, rest *tenantRange) (*Proposal, *deploy.Plan, error) {
	p := &Proposal{Strategy: tiered, Label: fmt.Sprintf("%s(%s apart)", tiered, units.Plural(len(large), "tenant")), HotKeys: []HotKey{}, Because: []string{}, Warnings: []string{}}
	strategy, shares, problem := a.ranges(p, large, rest)
	if problem == "" {
		problem = a.demand.consumerOverload(shares)
	} else { // show the count that would do if load were even
		n := max(1, min(a.demand.throughputBound(), a.demand.MaxPartitions))
		shares = slices.Repeat([]float64{1 / float64(n)}, n)
	}
	a.measure(p, shares)
	var err error
	if problem == "" {
		if problem, err = a.simulateTenants(ctx, p, strategy); err != nil {
			return nil, nil, err
		}
	}
	for i := range strategy.Tiers {
		strategy.Tiers[i].Tenants[0] = a.showTenant(strategy.Tiers[i].Tenants[0])
	}
	if p.Parameters, err = json.Marshal(strategy); err != nil {
		return nil, nil, err
	}
	if problem != "" {
		p.Because = []string{problem}
		return p, nil, nil
	}
	p.Feasible, p.WithinCapacity, p.WithinCapacityInterval = true, 1, [2]float64{1, 1}
	p.Because = append(p.Because, p.Cost.text())
	return p, a.tenantPlacement(large, rest, p.Partitions), nil
}

// ranges finds the partitions of all tenants. It returns the strategy that has them, the
// load of each partition in the order of the topic, and what is in the way.
func (a *planner) ranges(p *Proposal, large []*tenantRange, rest *tenantRange) (tiers *strategy.Tiered, shares []float64, problem string) {
	d, tiers := a.demand, &strategy.Tiered{Tiers: []strategy.Tier{}}
	if problem = d.infeasibleReason(); problem != "" {
		return tiers, nil, problem
	}
	p.SimilarKeys = 1
	for _, t := range append([]*tenantRange{rest}, large...) {
		headroom := 0.0
		if t == rest {
			headroom = rest.largest
		}
		if problem = a.fit(t, headroom, d.MaxPartitions-len(shares)); problem != "" {
			return tiers, nil, problem
		}
		p.SimilarKeys *= a.rangeFitProbability(t, headroom)
		shares = append(shares, t.partitions...)
		n := len(t.partitions)
		load := fmt.Sprintf("%s for %s, the heaviest gets %s", units.Plural(n, "partition"), d.FormatRate(t.share*d.designRate()), d.FormatRate(slices.Max(t.partitions)*d.designRate()))
		quota := float64(a.quota(t, rest).Rate)
		allowed := d.FormatRate(quota)
		if t == rest {
			p.Because = append(p.Because, fmt.Sprintf("%s: %s; whatever one of them does within a quota of %s, no other waits", units.Plural(t.tenants, "small tenant"), load, allowed))
			continue
		}
		tiers.Tiers = append(tiers.Tiers, strategy.Tier{TenantSelection: strategy.TenantSelection{Tenants: []string{t.name}}, Partitions: n})
		p.Because = append(p.Because, fmt.Sprintf("%s: %s; quota %s, %s above its rate", a.showTenant(t.name), load, allowed, units.FormatPercent(max(0, quota/(t.share*d.designRate())-1))))
	}
	return tiers, shares, ""
}

// measure sets the figures that follow from the loads of partitions.
func (a *planner) measure(p *Proposal, shares []float64) {
	d, n := a.demand, len(shares)
	p.Partitions, p.candidate = n, candidate{strategy: tiered, partitions: n}
	p.HottestRate, p.Imbalance = slices.Max(shares)*d.designRate(), slices.Max(shares)*float64(n)
	p.Utilisation, p.Cost = slices.Max(roundRobinShares(shares, d.largestGroup()))*d.designRate()/d.ConsumerRate, d.cost(n)
}

// consumerOverload returns what is wrong with the load of the busiest consumer, if anything.
func (d *Demand) consumerOverload(shares []float64) string {
	busiest := slices.Max(roundRobinShares(shares, d.largestGroup())) * d.designRate()
	if busiest <= d.consumerLimit()*(1+roundingSlack) {
		return ""
	}
	return fmt.Sprintf("one of %d consumers is given %s, and may get %s", d.largestGroup(), d.FormatRate(busiest), d.FormatRate(d.consumerLimit()))
}

// tenantPlacement returns the partitions and quotas for producers.
func (a *planner) tenantPlacement(large []*tenantRange, rest *tenantRange, partitions int) *deploy.Plan {
	routing := &deploy.Plan{
		Schema: deploy.Schema, Client: a.Client.Name, KeyEncoding: a.Encoding.String(), Partitions: partitions,
		Tenants: map[string]deploy.TenantPlan{}, Others: a.quota(rest, rest), QuotaBy: string(a.demand.By),
	}
	for _, t := range large {
		own := a.quota(t, rest)
		own.Partitions = len(t.partitions)
		routing.Tenants[t.name] = *own
	}
	return routing
}

// quota returns what a tenant may send: at once, what it may send in a second.
func (a *planner) quota(t, rest *tenantRange) *deploy.TenantPlan {
	d := a.demand
	heaviest := slices.Max(t.partitions) * d.designRate()
	rate := d.partitionLimit() - heaviest // of any of the others
	if t != rest {
		rate = t.share * d.designRate() * d.partitionLimit() / heaviest
	}
	whole := int64(max(1, math.Floor(rate)))
	return &deploy.TenantPlan{Rate: whole, Burst: whole}
}

// simulateTenants simulates the plan and returns what that says against it.
func (a *planner) simulateTenants(ctx context.Context, p *Proposal, strategy *strategy.Tiered) (string, error) {
	sc, err := a.scenario(p.candidate)
	if err == nil && len(strategy.Tiers) > 0 {
		err = sc.AddStrategy("planned", strategy)
	}
	if err != nil {
		return "", fmt.Errorf("plan: the simulation of tenants over %d partitions: %w", p.Partitions, err)
	}
	results, err := bench.Run(ctx, sc, bench.RunOptions{SkipVictims: true})
	if err != nil {
		return "", err
	}
	r := results[len(results)-1]
	p.LatencyP99Seconds, p.ReorderedShare = r.LatencyP99Seconds, &r.ReorderedShare
	return a.demand.overload(r), nil
}

// showTenant returns what is shown of a tenant.
func (a *planner) showTenant(name string) string {
	if a.ShowTenant != nil {
		return a.ShowTenant(name)
	}
	return strings.ToValidUTF8(name, "\uFFFD")
}
