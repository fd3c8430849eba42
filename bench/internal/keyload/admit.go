package keyload

import (
	"cmp"
	"math"
	"slices"

	"gonum.org/v1/gonum/floats"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/partition"
)

// Admitted describes the traffic that passes some quotas.
type Admitted struct {
	Balance                // its imbalance is that of [Traffic.Imbalance]
	MeanImbalance float64  // over the whole period
	Overload      Overload // for [Others.DelayBy]
	HeldBack      []bool   // by tenant, whether its peak is above its quota
	Quotas        *metrics.Quotas
}

// Admit returns what the consumers receive under any quotas, if each tenant sends at most its quota in each window.
func (l *TenantLoads) Admit(rates QuotaRates) Admitted {
	quotas := l.byTenant(rates)
	a := Admitted{Quotas: l.Describe(rates)}
	for tenant := range l.Names {
		a.HeldBack = append(a.HeldBack, l.holdsBack(quotas, tenant))
	}
	a.Overload = Overload{Owners: l.setup.Owners, Utilisations: make([]float64, l.setup.consumers())}
	overloaded := make([]bool, l.setup.consumers())
	for _, next := range l.periods {
		p := next()
		waiting := l.throttle(p, quotas)
		a.Quotas.HeldBackShare = max(a.Quotas.HeldBackShare, share(waiting, l.traffic.PeakRate()))
		clear(overloaded)
		for worker, u := range p.utilisations() {
			consumer := p.workers[worker].consumer
			a.Overload.Utilisations[consumer] = max(a.Overload.Utilisations[consumer], u)
			overloaded[consumer] = overloaded[consumer] || isOverloaded(u)
		}
		a.Overload.Add(overloaded)
	}
	mean := l.mean()
	l.throttle(mean, quotas)
	a.Utilisation = floats.Max(a.Overload.Utilisations)
	a.MeanUtilisation = min(a.Utilisation, floats.Max(mean.utilisations()))
	bySlot := l
	if n := len(l.setup.Owners); l.setup.consumers() < n {
		bySlot = l.Under(Setup{Routing: l.setup.Routing, Group: EachAlone(n)}, l.slotsFor)
	}
	a.Imbalance = bySlot.imbalance(quotas, bySlot.periods...)
	a.MeanImbalance = bySlot.imbalance(quotas, bySlot.mean)
	return a
}

// Describe compares the tenants that are listed or held back with their quotas. Only [TenantLoads.Admit] adds up the share
// of several that are held back.
func (l *TenantLoads) Describe(rates QuotaRates) *metrics.Quotas {
	quotas := l.byTenant(rates)
	var tenants []int
	for tenant, name := range l.Names {
		if _, listed := rates.Listed[name]; listed && !math.IsInf(quotas[tenant], 1) || l.holdsBack(quotas, tenant) {
			tenants = append(tenants, tenant)
		}
	}
	slices.SortFunc(tenants, func(a, b int) int {
		return cmp.Or(cmp.Compare(l.highest[b], l.highest[a]), cmp.Compare(l.Names[a], l.Names[b]))
	})
	surges := make([]float64, len(l.Names))
	l.visitSurges(quotas, tenants, func(s surge) { surges[s.tenant] = max(surges[s.tenant], s.utilisation(quotas[s.tenant])) })
	t, means := l.traffic, make([]float64, len(l.Names))
	if t.Counted == nil || t.Timed() { // A stream has times too.
		means = l.ratesIn(t.Mean)
	}
	q := &metrics.Quotas{Default: rates.Default, Bytes: t.InBytes || t.byteRates}
	var free []metrics.TenantQuota
	for _, tenant := range tenants {
		each := metrics.TenantQuota{
			Tenant: partition.TenantName(l.Names[tenant]), Rate: quotas[tenant], Peak: l.highest[tenant], Mean: means[tenant],
			HeldBack: l.holdsBack(quotas, tenant), SurgeUtilisation: surges[tenant],
		}
		if each.HeldBack {
			q.Tenants = append(q.Tenants, each)
			// The rows of a sample can show a peak of many small keys together, which no window of the model has.
			q.HeldBackShare = max(q.HeldBackShare, share(each.Peak-each.Rate, t.PeakRate()))
		} else {
			free = append(free, each)
		}
	}
	q.Tenants = append(q.Tenants, free...)
	return q
}

// imbalance compares the busiest slot with the mean at the admitted peak. Each slot must have a consumer of its own.
func (l *TenantLoads) imbalance(quotas []float64, periods ...func() period) float64 {
	var busiest, peak float64
	for _, next := range periods {
		p := next()
		l.throttle(p, quotas)
		consumers := p.utilisations()[:l.setup.consumers()]
		busiest = max(busiest, floats.Max(consumers))
		peak = max(peak, floats.Sum(consumers))
	}
	return metrics.OverMean(busiest, peak, len(l.setup.Owners))
}

// Utilisations is like [TenantLoads.Admit] for the utilisation of each consumer, and takes far less time.
func (l *TenantLoads) Utilisations(rates QuotaRates) []float64 {
	quotas, highest := l.byTenant(rates), make([]float64, l.setup.consumers())
	for _, next := range l.periods {
		p := next()
		l.throttle(p, quotas)
		for worker, u := range p.utilisations() {
			consumer := p.workers[worker].consumer
			highest[consumer] = max(highest[consumer], u)
		}
	}
	return highest
}

// Utilisation returns the highest of [TenantLoads.Utilisations].
func (l *TenantLoads) Utilisation(rates QuotaRates) float64 { return floats.Max(l.Utilisations(rates)) }

// Times returns all quotas multiplied by a factor.
func (q QuotaRates) Times(factor float64) QuotaRates {
	scaled := QuotaRates{Default: factor * q.Default, Listed: map[string]float64{}}
	for name, rate := range q.Listed {
		scaled.Listed[name] = factor * rate
	}
	return scaled
}
