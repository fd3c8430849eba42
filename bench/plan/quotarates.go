package plan

import "github.com/keyspread/keyspread/bench/internal/keyload"

// A limiter sizes and applies the quotas of tenants. It asks package keyload, so that a plan and a review have the same rates.
type limiter struct{ model }

// quotasOn sizes the quotas for an allocation, and returns what they admit. The traffic must have tenants.
func (l limiter) quotasOn(a allocation) keyload.Admitted {
	loads := l.traffic.Tenants().Under(l.simulatedSetup(a), nil)
	return loads.Admit(loads.Quotas(l.demand.consumerLimit() / l.demand.ConsumerRate))
}

// simulatedSetup returns an allocation under the key set with which it is simulated. The median over key sets would not do
// here, because it gives a small key no partition, and so cannot say where that key's tenant sends its load.
func (m model) simulatedSetup(a allocation) keyload.Setup {
	if a.keySet == nil {
		return keyload.Setup{Routing: m.routing(a), Group: m.group(a)}
	}
	a = m.forSimulation(a)
	return keyload.Setup{Routing: m.traffic.Route(a.router(m.traffic.Digests), m.unkeyed(a)), Group: m.group(a)}
}
