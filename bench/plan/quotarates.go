package plan

import "github.com/keyspread/keyspread/bench/internal/keyload"

// This file asks package keyload for the quotas of an allocation, so that a plan and a review have the same rates.

// quotasOn sizes the quotas for an allocation, and returns what they admit. The traffic must have tenants.
func (p *planner) quotasOn(a allocation) keyload.Admitted {
	loads := p.Tenants().Under(p.simulatedSetup(a), nil)
	return loads.Admit(loads.Quotas(p.demand.consumerLimit() / p.demand.ConsumerRate))
}

// simulatedSetup returns an allocation under the names that its simulation has. A median over names has no place for a
// small key, and so none for that key's tenant.
func (p *planner) simulatedSetup(a allocation) keyload.Setup {
	if a.named == nil {
		return keyload.Setup{Routing: p.routing(a), Group: p.group(a)}
	}
	a = p.forSimulation(a)
	return keyload.Setup{Routing: p.Route(a.router(p.Digests), p.unkeyed(a)), Group: p.group(a)}
}
