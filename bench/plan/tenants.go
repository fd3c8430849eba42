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

// largeTenant is the fraction of the partition limit at which a tenant gets dedicated partitions.
const largeTenant = 0.5

// tiered is the strategy used for per-tenant plans.
const tiered = "tiered"

// AdviseTenants plans dedicated partitions for large tenants, shared partitions for the rest, and
// quotas for all.
//
// A large tenant's quota is the capacity of its partitions at its current key distribution. A
// small tenant's quota is the headroom on the busiest shared partition, which is at least the rate
// of the largest small tenant.
func AdviseTenants(ctx context.Context, s Source, d Demand) (*Advice, error) {
	a, err := newPlanner(s, &d)
	if err != nil {
		return nil, err
	}
	switch {
	case d.From > 0:
		return nil, errors.New("per-tenant plans support only new topics; remove --from")
	case d.MaxImbalance > 0:
		return nil, errors.New("dedicated partitions are uneven by design; remove --max-imbalance")
	}
	large, rest := a.tenants()
	if large == nil && rest.tenants == 0 {
		return nil, errors.New("the keys have no tenants; add a tenant column")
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

// A tenantRange is a range of partitions with the tenants that use it.
type tenantRange struct {
	name    string // empty for the shared range
	tenants int
	keys    []int
	share   float64 // share of the total load
	largest float64 // share of the largest tenant

	partitions []float64 // each partition's share of the total load
}

// tenants returns one range per large tenant, sorted by name, and a shared range for the rest.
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

// fit gives t the fewest partitions, up to upper, that leave headroom spare on each one. Headroom
// is a share of the topic's total load. It returns the reason for failure, or "".
func (a *planner) fit(t *tenantRange, headroom float64, upper int) string {
	allowed := a.demand.partitionLimit() / a.demand.designRate() * (1 + roundingSlack)
	for _, i := range t.keys {
		if share := float64(a.loads.weight(i)) / a.loads.total; share+headroom > allowed &&
			a.loads.digests.Rule(i).Decides() {
			return fmt.Sprintf(
				"Key %s alone has %s, too much for a partition limit of %s. Plan without --per-tenant to split it.",
				a.keyName(hotKey{index: i}).Name(), a.demand.FormatRate(share*a.demand.designRate()),
				a.demand.FormatRate(a.demand.partitionLimit()))
		}
	}
	for n := max(1, ceil(t.share/allowed)); n <= upper; n++ {
		if t.partitions = a.spread(t.keys, n); slices.Max(t.partitions)+headroom <= allowed {
			return ""
		}
	}
	return fmt.Sprintf("No partition count up to %d spreads the keys evenly enough.", a.demand.MaxPartitions)
}

// spread hashes a subset of the keys to n partitions and returns their shares of the total load.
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

// rangeFitProbability estimates the share of random placements in which a range stays within
// capacity.
func (a *planner) rangeFitProbability(t *tenantRange, headroom float64) float64 {
	var weights metrics.Weights
	for _, i := range t.keys {
		if a.loads.digests.Rule(i).Decides() {
			weights.Add(a.loads.weight(i))
		}
	}
	upper := (a.demand.partitionLimit()/a.demand.designRate()*(1+roundingSlack) - headroom) * a.loads.total
	over, ok := weights.CountOverloads(len(t.partitions), int64(upper)+1, metrics.Placements, a.RandomSeed)
	if !ok {
		return 1
	}
	return 1 - float64(over)/metrics.Placements
}

// tenantPlan builds and simulates the per-tenant plan.
func (a *planner) tenantPlan(ctx context.Context, large []*tenantRange, rest *tenantRange) (*Proposal,
	*deploy.Plan, error) {
	p := &Proposal{Strategy: tiered, Label: fmt.Sprintf("%s(%s)", tiered, units.Plural(len(large), "large tenant")),
		HotKeys: []HotKey{}, Because: []string{}, Warnings: []string{}}
	strategy, shares, problem := a.ranges(p, large, rest)
	if problem == "" {
		problem = a.demand.consumerOverload(shares)
	} else { // No plan fits, so report the partition count that even load would need.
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

// ranges chooses the partition count for each large tenant and for the shared range. It returns
// the resulting strategy, each partition's share of the load, and any reason for failure.
func (a *planner) ranges(p *Proposal, large []*tenantRange, rest *tenantRange) (tiers *strategy.Tiered,
	shares []float64, problem string) {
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
		load := fmt.Sprintf("%s for %s (busiest %s)", units.Plural(n, "partition"),
			d.FormatRate(t.share*d.designRate()), d.FormatRate(slices.Max(t.partitions)*d.designRate()))
		quota := float64(a.quota(t, rest).Rate)
		allowed := d.FormatRate(quota)
		if t == rest {
			p.Because = append(p.Because, fmt.Sprintf("Shared by %s: %s. The quota is %s per tenant.",
				units.Plural(t.tenants, "small tenant"), load, allowed))
			continue
		}
		tiers.Tiers = append(tiers.Tiers,
			strategy.Tier{TenantSelection: strategy.TenantSelection{Tenants: []string{t.name}}, Partitions: n})
		p.Because = append(p.Because, fmt.Sprintf("Tenant %s gets %s. Its quota is %s, %s above its rate.",
			a.showTenant(t.name), load, allowed, units.FormatPercent(max(0, quota/(t.share*d.designRate())-1))))
	}
	return tiers, shares, ""
}

func (a *planner) measure(p *Proposal, shares []float64) {
	d, n := a.demand, len(shares)
	p.Partitions, p.candidate = n, candidate{strategy: tiered, partitions: n}
	p.HottestRate, p.Imbalance = slices.Max(shares)*d.designRate(), slices.Max(shares)*float64(n)
	p.Utilisation, p.Cost = slices.Max(roundRobinShares(shares, d.largestGroup()))*d.designRate()/d.ConsumerRate, d.cost(n)
}

// consumerOverload describes an overloaded consumer, or returns "".
func (d *Demand) consumerOverload(shares []float64) string {
	busiest := slices.Max(roundRobinShares(shares, d.largestGroup())) * d.designRate()
	if busiest <= d.consumerLimit()*(1+roundingSlack) {
		return ""
	}
	return fmt.Sprintf("One of %d consumers receives %s, above the limit of %s.",
		d.largestGroup(), d.FormatRate(busiest), d.FormatRate(d.consumerLimit()))
}

// tenantPlacement returns the routing and quota configuration for producers.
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

// quota returns the quota for a tenant in range t, with one second of burst.
func (a *planner) quota(t, rest *tenantRange) *deploy.TenantPlan {
	d := a.demand
	heaviest := slices.Max(t.partitions) * d.designRate()
	rate := d.partitionLimit() - heaviest // headroom in the shared range
	if t != rest {
		rate = t.share * d.designRate() * d.partitionLimit() / heaviest
	}
	whole := int64(max(1, math.Floor(rate)))
	return &deploy.TenantPlan{Rate: whole, Burst: whole}
}

// simulateTenants simulates the plan and returns the first missed goal, or "".
func (a *planner) simulateTenants(ctx context.Context, p *Proposal, strategy *strategy.Tiered) (string, error) {
	sc, err := a.scenario(p.candidate)
	if err == nil && len(strategy.Tiers) > 0 {
		err = sc.AddStrategy("planned", strategy)
	}
	if err != nil {
		return "", fmt.Errorf("simulate tenants with %d partitions: %w", p.Partitions, err)
	}
	results, err := bench.Run(ctx, sc, bench.RunOptions{SkipVictims: true})
	if err != nil {
		return "", err
	}
	r := results[len(results)-1]
	p.LatencyP99Seconds, p.ReorderedShare = r.LatencyP99Seconds, &r.ReorderedShare
	return a.demand.overload(r), nil
}

// showTenant returns a tenant's name, redacted if requested.
func (a *planner) showTenant(name string) string {
	if a.ShowTenant != nil {
		return a.ShowTenant(name)
	}
	return strings.ToValidUTF8(name, "\uFFFD")
}
