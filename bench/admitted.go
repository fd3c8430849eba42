package bench

import (
	"slices"

	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/routers"
)

// This file takes the rates of a quota, and the loads that they admit, from package keyload. The token buckets of quota.go
// give only the latencies.

// defaultQuotas implements strategy.StreamInfo.Quotas. The timings of a strategy share the result.
func (t *replication) defaultQuotas(s strategy.Strategy) (*metrics.Quotas, error) {
	return onceOrError(t.stream, [3]any{"quotas", t.spec.Experiment, t.spec.strategy}, func() (*metrics.Quotas, error) {
		loads, err := t.loadsUnder(s)
		if err != nil {
			return nil, err
		}
		return loads.Describe(loads.Quotas(t.spec.target())), nil
	})
}

// admitted describes the traffic that the quotas of a replication let through.
type admitted struct {
	keyload.Admitted
	calculation *calculation // nil unless a tenant is held back
}

// admit calculates how much traffic the replication's quotas let through.
func (t *replication) admit() (err error) {
	t.admitted, err = onceOrError(t.stream, [3]any{"admitted", t.spec.Experiment, t.spec.strategy}, func() (*admitted, error) {
		loads, err := t.loadsUnder(t.strategy)
		if err != nil {
			return nil, err
		}
		a := admitted{Admitted: loads.Admit(t.quotas)}
		if slices.Contains(a.HeldBack, true) {
			load := t.stream.load(t.spec.Experiment, nil)
			usages := loads.Usages(t.quotas, inModel(load, t.stream.hotKeys(t.spec.Experiment)))
			a.calculation = &calculation{load, keyload.Setup{Group: t.group(0)}, usages}
		}
		t.stream.rankGenerated(a.Quotas.Tenants)
		return &a, nil
	})
	t.tenantLoads = nil // Those of a trace take as much memory as its rows.
	return err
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

// holdsBack reports whether a quota at the producers is below the peak of some tenant.
func (t *replication) holdsBack() bool {
	return t.admitted != nil && slices.Contains(t.admitted.HeldBack, true)
}

// calculateAdmitted sets the balance of the admitted rates, unless only the run can show the loads.
func (t *replication) calculateAdmitted(r *Result, load *keyload.Traffic) (done bool) {
	if !t.hasStableGroup() || t.routing(t.producers.last(), load) == nil || dropsKeys(t.strategy) {
		return false
	}
	t.calculation = t.admitted.calculation
	b := t.admitted.Balance
	if t.stream.rates.Steady() { // The run stands for the worst window, as in calculateBalance.
		b.MeanUtilisation = b.Utilisation
	} else {
		b.Imbalance = t.admitted.MeanImbalance
	}
	t.setBalance(r, b)
	return true
}

// loadsUnder returns the loads of the tenants under the replication's strategy, for the topic and the group at the start. The
// strategy is an argument, because the replication does not have it until its quota is sized.
func (t *replication) loadsUnder(s strategy.Strategy) (*keyload.TenantLoads, error) {
	if t.tenantLoads != nil {
		return t.tenantLoads, nil
	}
	// Probes can change the state of a router, so they go to a second one.
	probed := &replication{spec: t.spec, stream: t.stream, medians: &medians{strategy: s}}
	probed.spec.onlyRoutes = true
	if err := probed.prepare(probed.streamInfo()); err != nil {
		return nil, err
	}
	load, tenants := t.stream.load(t.spec.Experiment, nil), t.stream.tenantsOf(t.spec.Experiment)
	p := &probed.producers.phases[0]
	slotsFor := probed.tenantSlots(p, load, tenants)
	slotsOf := func(key int) []int { return slotsFor(key, tenants.Any(key)) }
	routing := load.Route(slotsOf, probed.unkeyed(p, load))
	t.tenantLoads = tenants.Under(keyload.Setup{Routing: routing, Group: probed.group(0)}, slotsFor)
	return t.tenantLoads, nil
}

// tenantSlots returns a function that gives the slots to which a tenant sends a key of the model. Unless the router knows
// those, the function routes records, and remembers the answer. Its result is valid until its next call.
func (t *replication) tenantSlots(p *phase, load *keyload.Traffic, tenants *keyload.Tenants) func(key, tenant int) []int {
	indexes := map[string]int32{}
	for i, name := range t.stream.tenants.Names {
		indexes[name] = int32(i)
	}
	probe := func(key, tenant int) []int {
		var b routers.Batch
		if load.Hashed(key) {
			b = t.stream.probes([]int32{int32(streamKey(load, key))}, 0)
		} else {
			b = t.unkeyedProbes(p)
		}
		b.Tenant = slices.Repeat([]int32{indexes[tenants.Names[tenant]]}, b.Len())
		return p.reached(b)
	}
	known := map[[2]int][]int{}
	return func(key, tenant int) []int {
		if !load.Hashed(key) {
			key = load.Null // All keys that the client does not hash go the same way.
		} else if slots := p.slotsOf(streamKey(load, key)); slots != nil {
			return slots
		}
		pair := [2]int{key, tenant}
		if known[pair] == nil {
			known[pair] = probe(key, tenant)
		}
		return known[pair]
	}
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
