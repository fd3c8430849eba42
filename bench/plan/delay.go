package plan

import (
	"cmp"

	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/internal/keysets"
	"github.com/keyspread/keyspread/bench/metrics"
)

// This file asks package keyload who is delayed under a plan, as a simulation does for its strategies.

// otherKeys returns the keys that are not too large, without their tenants.
func (m model) otherKeys() keyload.Others {
	if limit := m.demand.consumerLimit(); m.otherLimit != limit {
		m.other, m.otherLimit = m.traffic.Others(limit), limit
	}
	return m.other
}

// delay returns who is delayed under a candidate.
func (b breakdown) delay(c *candidate) metrics.Delay {
	a, others, overloaded := c.allocation, b.otherKeys(), c.utilisation > 1
	d := b.delayOf(others, a, b.routing(a))
	// Otherwise nobody is delayed, and the allocation already has the key set with the median utilisation.
	if a.keySet != nil && a.overflow == nil && (overloaded || others.TooLarge != nil) {
		d = b.study(a, keysets.Most).Delay(others, b.group(a))
	}
	if b.traffic.Table.HasTenants() {
		d.DelayedTenants = new(0)
		if overloaded {
			d.DelayedTenants = b.delayedTenants(a)
		}
	}
	return d
}

// delayedTenants counts the tenants under the key set with which an allocation is simulated.
func (b breakdown) delayedTenants(a allocation) *int {
	others, hashed := b.otherKeys(), b.typical(b.unchanged(cmp.Or(b.demand.Partitions, a.partitions)))
	others.Tenants = b.traffic.Tenants()
	others.Noisy = []int{others.Tenants.Noisy(b.simulatedSetup(hashed), b.demand.Utilisation)}
	return b.delayOf(others, a, b.simulatedSetup(a).Routing).DelayedTenants
}

func (b breakdown) delayOf(others keyload.Others, a allocation, routing *keyload.Routing) metrics.Delay {
	if a.overflow == nil {
		return others.Delay(keyload.Setup{Routing: routing, Group: b.group(a)})
	}
	// Each key counts on its home partition. The router levels the load, so its consumers are overloaded at the same time.
	overload := keyload.Overload{Owners: b.owners(a), Utilisations: b.consumerLoads(a)}
	var overloaded []bool
	for _, utilisation := range overload.Utilisations {
		overloaded = append(overloaded, utilisation > 1+roundingSlack)
	}
	overload.Add(overloaded)
	return others.DelayBy(overload, a.router(b.traffic.Digests))
}
