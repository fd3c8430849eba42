package plan

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/deploy"
	"github.com/keyspread/keyspread/tenancy"
)

// This file has the remedy [Quota], and applies the quotas of any plan. The remedy is not ranked, because it adds no capacity:
// it would always be cheapest to refuse the traffic.

// quota returns today's topic and group, with a quota for each tenant.
func (cf confirmer) quota(ctx context.Context) (*remedy, error) {
	a := cf.today()
	a.quotas = ratesOf(limiter{cf.model}.quotasOn(a).Quotas)
	if a.deployed != nil {
		a.deployed = new(*a.deployed)
		limiter{cf.model}.saveQuotas(a.deployed, a)
	}
	t := limiter{cf.model}.throttle(a)
	c := &candidate{choice: Quota, allocation: a, utilisation: t.Utilisation, written: slices.Max(t.written) / cf.demand.writeRate()}
	c.slowdown = backlogs{cf.model}.slowdown(a)
	r := &remedy{choice: Quota, candidate: c, ceiling: cf.ceiling, throttled: t}
	if !cf.fits(c) {
		r.obstacle = Overloaded
	} else if cf.demand.LatencyP99Seconds > 0 && t.Quotas.HeldBack() != nil { // A simulation ends before that wait does.
		r.obstacle = TooSlow
	}
	return r, cf.confirm(ctx, r, 0)
}

// needsOnlyNewQuotas reports whether a tenant has outgrown its quota in deployed pools that still have room. New pools would
// move most keys, and gain nothing.
func (ch chooser) needsOnlyNewQuotas() bool {
	d := ch.demand
	if d.Choice != PerTenant || d.deployedRemedy() != PerTenant || d.To > d.Partitions || d.GrowthPerYear != 0 {
		return false
	}
	today := ch.today()
	return ch.withinLimit(ch.judge(Today, today)) && limiter{ch.model}.throttle(today).Quotas.HeldBack() != nil
}

func ratesOf(q *metrics.Quotas) *keyload.QuotaRates {
	rates := &keyload.QuotaRates{Default: q.Default, Listed: map[string]float64{}}
	for name, rate := range strategy.QuotaOf(q).Listed() {
		rates.Listed[name] = rate.PerSecond
	}
	return rates
}

// A throttled is the traffic that the quotas of an allocation admit.
type throttled struct {
	keyload.Admitted
	partitions, written []float64 // by partition, the highest rate, and that for its write limit

	tenants *keyload.Tenants
	loads   *keyload.TenantLoads // under the setup
	setup   keyload.Setup
	rates   keyload.QuotaRates
}

// throttle applies the quotas of an allocation.
func (l limiter) throttle(a allocation) *throttled {
	t := &throttled{tenants: l.traffic.Tenants(), setup: l.simulatedSetup(a), rates: *a.quotas}
	t.loads = t.tenants.Under(t.setup, nil)
	t.Admitted = t.loads.Admit(t.rates)
	t.partitions = t.with(keyload.EachAlone(a.partitions))
	t.written = t.partitions
	if l.inBytes != nil { // The quotas count records, so the limit in bytes must hold without them.
		t.written = l.writeRates(a)
	}
	return t
}

// with returns the utilisation of each consumer of another group.
func (t *throttled) with(g keyload.Group) []float64 {
	return t.tenants.Under(keyload.Setup{Routing: t.setup.Routing, Group: g}, nil).Utilisations(t.rates)
}

// relieved returns the highest utilisation of the consumers that are overloaded without the quotas, and so have a backlog.
func (t *throttled) relieved() (highest float64) {
	for consumer, utilisation := range t.loads.Utilisations(keyload.QuotaRates{}) {
		if utilisation > 1 {
			highest = max(highest, t.Overload.Utilisations[consumer])
		}
	}
	return highest
}

// describeThrottled replaces the loads of a plan with those that its quotas admit.
func (de describer) describeThrottled(out *Proposal, a allocation, t *throttled) {
	out.Quotas = t.Quotas
	out.Loads = breakdown{de.model}.describeLoads(a, t.loads.Usages(t.rates, breakdown{de.model}.hotKeys()))
	if out.UtilisationOneDown != nil {
		a.spare = de.demand.Consumers > a.partitions
		out.UtilisationOneDown = new(slices.Max(t.with(de.group(a.oneDown()))))
	}
	for i, rate := range descending(t.written)[:len(out.WriteLoads)] {
		out.WriteLoads[i] = rate / de.demand.writeRate()
	}
	out.HottestRate = slices.Max(t.partitions)
	out.Imbalance = t.Imbalance

	others := de.otherKeys()
	others.Tenants = t.tenants
	others.HeldBack = t.HeldBack
	others.Noisy = []int{t.tenants.Noisy(t.setup, de.demand.Utilisation)}
	out.Delay = others.DelayBy(t.Overload, t.setup.SlotsOf)
	if free := de.notHeldBack(t.Quotas); len(free.Rows) > 0 {
		out.UnthrottledRate = free.Peak() * de.traffic.Scale
	}
}

func descending(list []float64) []float64 {
	return slices.SortedFunc(slices.Values(list), func(a, b float64) int { return cmp.Compare(b, a) })
}

// heldBackIn returns the names of the tenants that some quotas hold back. The quotas may be nil.
func heldBackIn(q *metrics.Quotas) map[partition.Name]bool {
	names := map[partition.Name]bool{}
	for name := range ratesOf(&metrics.Quotas{Tenants: q.HeldBack()}).Listed {
		names[partition.TenantName(name)] = true // A name from a file has lost its kind.
	}
	return names
}

// notHeldBack returns the keys of the tenants that are within their quotas. It has no rows if all or none are.
func (t *estimate) notHeldBack(q *metrics.Quotas) keyload.Sample {
	held := heldBackIn(q)
	if len(held) == 0 {
		return keyload.Sample{}
	}
	return t.traffic.Only(func(key int) bool { return !held[partition.TenantName(t.traffic.Table.Tenant(key))] })
}

// quotaTolerance is the share by which the rate of a tenant can differ from its quota, and still be at that quota. A full bucket
// and the noise of a sample each add a little, so less would fail a quota that works. More would miss a producer without it.
const quotaTolerance = 0.05

// applyQuotas corrects a load for the quotas of a saved plan.
func (l limiter) applyQuotas(load *Load, a allocation, planned *Proposal) {
	t, accepted := l.throttle(a), heldBackIn(planned.Quotas)
	for _, tenant := range t.Quotas.HeldBack() {
		if accepted[tenant.Tenant] {
			load.HeldBack = append(load.HeldBack, tenant)
		} else if tenant.Peak > tenant.Rate*(1+quotaTolerance) {
			load.Outgrown = append(load.Outgrown, tenant)
		}
	}
	capacity, writeLimit := l.capacity(a.threads), l.demand.writeLimit()
	fits := func(utilisation float64) bool {
		return utilisation <= 1+roundingSlack && nearLimit(utilisation*capacity, l.busiestVariance(a, l.owners(a)), load.Limit*capacity)
	}
	var onlySurge bool
	if load.Outgrown == nil {
		load.Surging, onlySurge = t.surging(planned.Quotas, fits)
	}
	if !load.HasSurge() { // Quotas contain one surge at a time, so during one, most tenants could cause an overload.
		load.Uncontained = t.Quotas.Uncontained()
	}
	if planned.Choice != Quota && !load.HasSurge() { // Pools are planned for all of their traffic.
		return
	}
	ceiling := keyload.SurgeCeiling(load.Limit)
	if onlySurge { // A surge does not excuse the growth of the other tenants.
		load.Limit = ceiling
		writeLimit = keyload.SurgeCeiling(l.demand.Utilisation) * l.demand.writeRate()
		load.PartitionLimit = min(load.Limit*l.demand.ConsumerRate*float64(a.threads), writeLimit)
	}
	for _, tenant := range load.Surging {
		f := finding.Finding{Code: finding.TenantSurge, Name: tenant.Tenant, Value: tenant.Peak / tenant.Rate, Limit: ceiling}
		if isAtQuota(tenant) {
			f.Variant = finding.AtQuota
		}
		load.Findings = append(load.Findings, f)
	}
	load.OneKey = load.OneKey && t.Quotas.HeldBack() == nil
	load.Utilisation = t.Utilisation
	load.HottestRate = slices.Max(t.written)
	load.Fits = load.Outgrown == nil && fits(t.Utilisation) &&
		nearLimit(load.HottestRate, l.busiestVariance(a, a.eachPartition()), writeLimit)
}

func isAtQuota(t metrics.TenantQuota) bool { return t.Peak >= t.Rate*(1-quotaTolerance) }

// surging returns the tenants that have risen to their quotas since a plan. If there is none, and the utilisation does not
// fit, it returns any tenant whose rise alone explains that. Otherwise a check would fail on the way to a surge that passes.
// onlySurge is true if there are such tenants, and the utilisation would fit without their rise.
func (t *throttled) surging(planned *metrics.Quotas, fits func(float64) bool) (surging []metrics.TenantQuota, onlySurge bool) {
	admitted := slices.Clone(cmp.Or(planned, new(metrics.Quotas)).Tenants)
	for i, tenant := range admitted {
		admitted[i].Rate = min(tenant.Peak, tenant.Rate)
	}
	usual := withListed(t.rates, admitted)
	usual.Default /= keyload.UnlistedGrowth
	quotas := map[partition.Name]float64{}
	for name, rate := range t.rates.Listed {
		quotas[partition.TenantName(name)] = rate
	}
	risen := t.tenants.Under(t.setup, nil).Describe(usual).HeldBack() // Each has its usual rate in the place of its quota.
	var steepest metrics.TenantQuota
	var itsRise, allRises float64
	for _, tenant := range risen {
		before := tenant.Rate
		tenant.Rate = cmp.Or(quotas[tenant.Tenant], t.rates.Default)
		tenant.HeldBack = tenant.Peak > tenant.Rate
		rise := min(tenant.Peak, tenant.Rate) - before
		if isAtQuota(tenant) && rise > quotaTolerance*before {
			surging = append(surging, tenant)
		}
		if rise > itsRise {
			steepest, itsRise = tenant, rise
		}
		allRises += rise
	}
	fitsWithout := func(tenants []metrics.TenantQuota) bool {
		calm := withListed(t.rates, slices.DeleteFunc(slices.Clone(risen), func(r metrics.TenantQuota) bool {
			return !slices.ContainsFunc(tenants, func(q metrics.TenantQuota) bool { return q.Tenant.Equal(r.Tenant) })
		}))
		return fits(t.loads.Utilisation(calm))
	}
	if surging != nil {
		return surging, fitsWithout(surging)
	}
	// If the other tenants have risen by more, the whole topic has grown.
	alone := []metrics.TenantQuota{steepest}
	if fits(t.Utilisation) || itsRise <= allRises-itsRise || !fitsWithout(alone) {
		return nil, false
	}
	return alone, true
}

// withListed returns a copy of some quotas, in which the given tenants have their own rates.
func withListed(rates keyload.QuotaRates, tenants []metrics.TenantQuota) keyload.QuotaRates {
	listed := map[string]float64{}
	maps.Copy(listed, rates.Listed)
	maps.Copy(listed, ratesOf(&metrics.Quotas{Tenants: tenants}).Listed)
	return keyload.QuotaRates{Default: rates.Default, Listed: listed}
}

// saveQuotas adds the quotas of an allocation to a routing, and the partitions of any pools.
func (l limiter) saveQuotas(routing *deploy.Plan, a allocation) {
	bucket := func(rate float64) deploy.TenantPlan {
		q := tenancy.NewQuota(rate, tenancy.DefaultBurst, l.traffic.RecordSize)
		return deploy.TenantPlan{Rate: q.Rate, Burst: q.Burst}
	}
	pools := map[string]int{} // the partitions by tenant
	for name, own := range routing.Tenants {
		pools[name] = own.Partitions
	}
	if a.tenants != nil {
		for _, pool := range a.tenants.pools[1:] {
			pools[pool.tenant] = len(pool.partitions)
		}
	}
	routing.QuotaBy = string(l.demand.By)
	routing.Others = new(bucket(a.quotas.Default))
	routing.Tenants = map[string]deploy.TenantPlan{}
	for name, rate := range a.quotas.Listed {
		routing.Tenants[name] = bucket(rate)
	}
	for name, partitions := range pools {
		if partitions > 0 {
			own := cmp.Or(routing.Tenants[name], *routing.Others)
			own.Partitions = partitions
			routing.Tenants[name] = own
		}
	}
	// A tenant's rate depends on the partitions of its keys.
	routing.InventedNames = l.traffic.Origin.HasGeneratedKeys() || l.traffic.Origin != nil && l.traffic.Origin.Traffic.Tenants.Count > 0
}

// savedQuotas returns the quotas of a routing. A missing one is an error, because that tenant could overload any consumer.
func (d *Demand) savedQuotas(routing *deploy.Plan) (*keyload.QuotaRates, error) {
	if err := routing.Check(); err != nil {
		return nil, err
	}
	rates := &keyload.QuotaRates{Default: cmp.Or(routing.Others, new(deploy.TenantPlan)).Rate, Listed: map[string]float64{}}
	complete := rates.Default > 0 && routing.QuotaBy == string(d.By)
	for name, own := range routing.Tenants {
		rates.Listed[name] = own.Rate
		complete = complete && own.Rate > 0
	}
	if !complete {
		return nil, finding.Invalid("Routing", "plan again", "the plan needs a rate in %s for otherTenants and for each of its tenants", d.By)
	}
	return rates, nil
}

// quotaStrategy returns nil for nil rates.
func (d *Demand) quotaStrategy(rates *keyload.QuotaRates) *strategy.Quota {
	if rates == nil {
		return nil
	}
	q := &metrics.Quotas{Default: rates.Default, Bytes: d.By == placement.Bytes}
	for _, name := range slices.Sorted(maps.Keys(rates.Listed)) {
		q.Tenants = append(q.Tenants, metrics.TenantQuota{Tenant: partition.TenantName(name), Rate: rates.Listed[name]})
	}
	return strategy.QuotaOf(q)
}
