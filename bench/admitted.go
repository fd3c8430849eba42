package bench

import (
	"slices"

	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
)

// This file takes the rates of a quota, and the loads that they admit, from package keyload. The token buckets of quota.go
// give only the latencies.

// A quotaModel calculates the loads of the tenants under the strategy of one replication.
type quotaModel struct {
	spec   replicationSpec
	stream *sharedStream
	owners []int                // nil unless the group is sampled
	loads  *keyload.TenantLoads // caches loadsUnder
}

// streamInfo is like the function streamInfo, but also lets the strategy ask for its default quotas.
func (m *quotaModel) streamInfo() strategy.StreamInfo {
	info := streamInfo(m.spec, m.stream)
	info.Quotas = m.defaultQuotas
	return info
}

// defaultQuotas implements strategy.StreamInfo.Quotas. The timings of a strategy share the result.
func (m *quotaModel) defaultQuotas(s strategy.Strategy) (*metrics.Quotas, error) {
	return onceOrError(m.stream, [3]any{"quotas", m.spec.Experiment, m.spec.strategy}, func() (*metrics.Quotas, error) {
		loads, err := m.loadsUnder(s)
		if err != nil {
			return nil, err
		}
		return loads.Describe(loads.Quotas(m.spec.target())), nil
	})
}

// admitted describes the traffic that the quotas of a replication let through.
type admitted struct {
	keyload.Admitted
	calculation *calculation // nil unless a tenant is held back
}

// admit calculates how much traffic some quotas let through.
func (m *quotaModel) admit(d *deployment, rates keyload.QuotaRates) (*admitted, error) {
	defer func() { m.loads = nil }() // Those of a trace take as much memory as its rows.
	return onceOrError(m.stream, [3]any{"admitted", m.spec.Experiment, m.spec.strategy}, func() (*admitted, error) {
		loads, err := m.loadsUnder(d.strategy)
		if err != nil {
			return nil, err
		}
		a := admitted{Admitted: loads.Admit(rates)}
		if slices.Contains(a.HeldBack, true) {
			load := m.stream.load(m.spec.Experiment, nil)
			usages := loads.Usages(rates, inModel(load, m.stream.hotKeys(m.spec.Experiment)))
			a.calculation = &calculation{load, keyload.Setup{Group: d.group(0)}, usages}
		}
		m.stream.rankGenerated(a.Quotas.Tenants)
		return &a, nil
	})
}

// rankGenerated gives the generated tenants their ranks, by which a reader knows them.
func (s *sharedStream) rankGenerated(tenants []metrics.TenantQuota) {
	indexes := map[partition.Name]int{}
	for i, name := range s.tenants.Names {
		indexes[partition.TenantName(name)] = i
	}
	for i, q := range tenants {
		if tenant, ok := indexes[q.Tenant]; ok {
			tenants[i].Tenant = s.tenantName(tenant)
		}
	}
}

// loadsUnder returns the loads of the tenants under a strategy, for the topic and the group at the start. It takes no
// deployment, because there is none until the quota is sized.
func (m *quotaModel) loadsUnder(s strategy.Strategy) (*keyload.TenantLoads, error) {
	if m.loads != nil {
		return m.loads, nil
	}
	// Probes can change the state of a router, so they go to a second one.
	probed, err := deployRoutes(m.spec, m.stream, s)
	if err != nil {
		return nil, err
	}
	probed.assign(m.owners)
	load, tenants := m.stream.load(m.spec.Experiment, nil), m.stream.tenantsOf(m.spec.Experiment)
	p := &probed.producers.phases[0]
	slotsFor := probed.prober().tenantSlots(p, load, tenants)
	slotsOf := func(key int) []int { return slotsFor(key, tenants.Any(key)) }
	routing := load.Route(slotsOf, probed.prober().unkeyed(p, load))
	m.loads = tenants.Under(keyload.Setup{Routing: routing, Group: probed.group(0)}, slotsFor)
	return m.loads, nil
}

// quotaRates returns the rates of a quota in the unit of the consumers.
func (e *Experiment) quotaRates(q *strategy.Quota) keyload.QuotaRates {
	rates := keyload.QuotaRates{Default: e.inServiceUnit(q.Rate), Listed: map[string]float64{}}
	for tenant, rate := range q.Listed() {
		rates.Listed[tenant] = e.inServiceUnit(rate)
	}
	return rates
}

// inServiceUnit converts a rate to records or bytes per second, whichever limits the consumers.
func (e *Experiment) inServiceUnit(r units.Rate) float64 {
	switch {
	case r.Bytes == e.Group.Service.PerByte:
		return r.PerSecond
	case r.Bytes:
		return r.PerSecond / e.Traffic.MeanSize()
	}
	return r.PerSecond * e.Traffic.MeanSize()
}
