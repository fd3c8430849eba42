package plan

import "github.com/keyspread/keyspread/bench/internal/keyload"

// This file asks package keyload for the quotas of an allocation, so that a plan and a review have the same rates.

// quotasOn sizes the quotas for an allocation, and returns what they admit. The traffic must have tenants.
func (r ranker) quotasOn(a allocation) keyload.Admitted {
	loads := r.Tenants().Under(r.simulatedSetup(a), nil)
	return loads.Admit(loads.Quotas(r.demand.consumerLimit() / r.demand.ConsumerRate))
}

// simulatedSetup returns an allocation under the key set with which it is simulated. The median over key sets would not do
// here, because it gives a small key no partition, and so cannot say where that key's tenant sends its load.
func (r ranker) simulatedSetup(a allocation) keyload.Setup {
	if a.keySet == nil {
		return keyload.Setup{Routing: r.routing(a), Group: r.group(a)}
	}
	a = r.forSimulation(a)
	return keyload.Setup{Routing: r.Route(a.router(r.Digests), r.unkeyed(a)), Group: r.group(a)}
}
