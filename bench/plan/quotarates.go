package plan

import "github.com/keyspread/keyspread/bench/internal/keyload"

// This file asks package keyload for the quotas of an allocation, so that a plan and a review have the same rates.

// quotasOn sizes the quotas for an allocation, and returns what they admit. The traffic must have tenants.
func (r ranker) quotasOn(a allocation) keyload.Admitted {
	loads := r.Tenants().Under(r.simulatedSetup(a), nil)
	return loads.Admit(loads.Quotas(r.demand.consumerLimit() / r.demand.ConsumerRate))
}

// simulatedSetup returns an allocation under the names that its simulation has. A median over names has no place for a
// small key, and so none for that key's tenant.
func (r ranker) simulatedSetup(a allocation) keyload.Setup {
	if a.named == nil {
		return keyload.Setup{Routing: r.routing(a), Group: r.group(a)}
	}
	a = r.forSimulation(a)
	return keyload.Setup{Routing: r.Route(a.router(r.Digests), r.unkeyed(a)), Group: r.group(a)}
}
