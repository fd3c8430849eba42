package plan

import (
	"cmp"

	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/internal/keysets"
	"github.com/keyspread/keyspread/bench/metrics"
)

// This file asks package keyload who is delayed under a plan, as a simulation does for its strategies.

// otherKeys returns the keys that are not too large, without their tenants.
func (p *planner) otherKeys() keyload.Others {
	if limit := p.demand.consumerLimit(); p.otherLimit != limit {
		p.other, p.otherLimit = p.Others(limit), limit
	}
	return p.other
}

// delay returns who is delayed under a candidate.
func (p *planner) delay(c *candidate) metrics.Delay {
	a, others, overloaded := c.allocation, p.otherKeys(), c.utilisation > 1
	d := p.delayOf(others, a, p.routing(a))
	// Otherwise nobody is delayed, and the allocation already has the key set with the median utilisation.
	if a.keySet != nil && a.overflow == nil && (overloaded || others.TooLarge != nil) {
		d = p.study(a, keysets.Most).Delay(others, p.group(a))
	}
	if p.Table.HasTenants() {
		d.DelayedTenants = new(0)
		if overloaded {
			d.DelayedTenants = p.delayedTenants(a)
		}
	}
	return d
}

// delayedTenants counts the tenants under the key set with which an allocation is simulated.
func (p *planner) delayedTenants(a allocation) *int {
	others, hashed := p.otherKeys(), p.typical(p.unchanged(cmp.Or(p.demand.Partitions, a.partitions)))
	others.Tenants = p.Tenants()
	others.Noisy = []int{others.Tenants.Noisy(p.simulatedSetup(hashed), p.demand.Utilisation)}
	return p.delayOf(others, a, p.simulatedSetup(a).Routing).DelayedTenants
}

func (p *planner) delayOf(others keyload.Others, a allocation, routing *keyload.Routing) metrics.Delay {
	if a.overflow == nil {
		return others.Delay(keyload.Setup{Routing: routing, Group: p.group(a)})
	}
	// Each key counts on its home partition. The router levels the load, so its consumers are overloaded at the same time.
	overload := keyload.Overload{Owners: p.owners(a), Utilisations: p.consumerLoads(a)}
	var overloaded []bool
	for _, utilisation := range overload.Utilisations {
		overloaded = append(overloaded, utilisation > 1+roundingSlack)
	}
	overload.Add(overloaded)
	return others.DelayBy(overload, a.router(p.Digests))
}
