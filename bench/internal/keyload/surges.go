package keyload

import (
	"math"
	"slices"
)

// A surge is what one tenant does to one worker during one window, if the tenant sends more with all of its keys.
type surge struct {
	tenant  int
	others  float64 // the utilisation of the worker without the tenant
	perUnit float64 // what a rate of 1/s adds to that
	most    float64 // the highest rate that the tenant is expected to reach with these keys
}

// utilisation returns that of the worker if the tenant has a quota.
func (s surge) utilisation(quota float64) float64 { return s.others + s.perUnit*min(quota, s.most) }

// rateAt returns the rate at which the worker reaches a utilisation. That rate is infinite if the surge ends before.
func (s surge) rateAt(utilisation float64) float64 {
	if rate := max(leastRoom, utilisation-s.others) / s.perUnit; rate < s.most {
		return rate
	}
	return math.Inf(1)
}

// quietGrowth limits the surge from a window in which a tenant is this many times below its peak. Without a limit, a
// customer's only record at night would make the customer look like a single key. A lower one would miss real surges.
const quietGrowth = 10

// visitSurges calls visit for the surges of some tenants in every window, on top of what the quotas admit there. It leaves
// out a worker that the other tenants overload by themselves.
func (l *TenantLoads) visitSurges(quotas []float64, tenants []int, visit func(surge)) {
	senders, silences := make([]sender, len(l.Names)), make(worstSilences, len(l.Names))
	for _, next := range l.periods {
		p := next()
		l.throttle(p, quotas)
		utilisations := p.utilisations()
		for s := range l.senders(p) {
			senders[s.tenant] = s
		}
		grow := func(s sender, most float64) {
			for _, f := range s.flows {
				if others := utilisations[f.worker]; f.rate > 0 && !isOverloaded(others) {
					visit(surge{s.tenant, others, f.rate / s.rate / p.workers[f.worker].capacity, most})
				}
			}
		}
		for _, tenant := range tenants {
			s := senders[tenant]
			if s.flows == nil && !silences.isWorse(tenant, l.atPeak[tenant], utilisations) {
				continue
			}
			senders[tenant] = sender{} // The tenant may be silent in the next window.
			p.addTo(utilisations, s.flows, -1)
			if peak := min(l.highest[tenant], quotas[tenant]); quietGrowth*s.rate >= peak {
				grow(s, math.Inf(1))
			} else {
				grow(s, quietGrowth*s.rate)
				// The keys of the tenant's peak can come back at any time. Its backlog has those keys too.
				grow(sender{tenant, 1, l.atPeak[tenant]}, math.Inf(1))
			}
			p.addTo(utilisations, s.flows, 1)
		}
	}
}

// worstSilences has, for each tenant and each flow of its peak, the highest utilisation of that worker while the tenant was
// silent. A surge is no worse in a quieter window, and most tenants of a long trace are silent in most windows.
type worstSilences [][]float64

// isWorse notes a window in which a tenant is silent. It reports whether that is the worst so far for any of its flows.
func (w worstSilences) isWorse(tenant int, flows []flow, utilisations []float64) (worse bool) {
	if w[tenant] == nil {
		w[tenant] = slices.Repeat([]float64{-1}, len(flows))
	}
	for i, f := range flows {
		if u := utilisations[f.worker]; u > w[tenant][i] && !isOverloaded(u) {
			w[tenant][i], worse = u, true
		}
	}
	return worse
}
