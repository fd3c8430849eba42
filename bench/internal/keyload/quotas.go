package keyload

import (
	"cmp"
	"math"
	"slices"

	"gonum.org/v1/gonum/floats"

	"github.com/keyspread/keyspread/bench/internal/collect"
	"github.com/keyspread/keyspread/bench/units"
)

// This file has the one rule by which quotas are sized.
//
// Suppose that a customer sends 3,000/s over 12 consumers of 1,000/s each. One rate for all tenants must admit that customer,
// and then lets a tenant with one key send 3,000/s to one consumer. So each large tenant gets a rate of its own, and the
// default is small enough for any tenant. Kafka's own quotas and those of Grafana Mimir have the same form.

// QuotaRates are the quotas of all tenants, in the unit of the consumers. A rate of 0 means unlimited. Records without a
// tenant are never limited.
type QuotaRates struct {
	Default float64
	Listed  map[string]float64 // by the name of a tenant
}

// byTenant returns the quota of each tenant, which is infinite if there is none.
func (n *Tenants) byTenant(q QuotaRates) []float64 {
	quotas := make([]float64, len(n.Names))
	for tenant, name := range n.Names {
		rate, listed := q.Listed[name]
		if !listed {
			rate = q.Default
		}
		if name == "" || rate == 0 {
			rate = math.Inf(1)
		}
		quotas[tenant] = rate
	}
	return quotas
}

const (
	// keptShare is the part of a consumer that a noisy tenant keeps if it is cut alone. Without it, a tenant would be cut to
	// nearly nothing on a consumer that the others almost fill. A larger part would more often hold back those others too.
	keptShare = 0.1
	// UnlistedGrowth is the factor by which a tenant can grow within the default. A higher one would list more tenants.
	UnlistedGrowth = 2
	// leastRoom is the room that a full consumer counts as having, because a quota of 0 would mean no limit at all.
	leastRoom = 1e-6
	// quotaDigits makes a quota easy to read, and costs the tenant at most 1%.
	quotaDigits = 3
)

// Quotas returns rates under which no single tenant can overload a consumer by sending more with all of its keys. The limit
// is the utilisation to which today's overloads are brought.
//
//  1. The tenants that cause an overload are cut, and are thus held back. Without an overload, nobody is.
//  2. A surge may take a consumer to the ceiling, which is halfway from the limit to 100%. The rest keeps the queues short.
//  3. The default is what the busiest consumer has left below the ceiling, so it is safe even for a tenant with one key.
//  4. A tenant that comes near the default is listed, with the rate at which its first consumer reaches the ceiling.
//
// Each rate is the lowest over all windows, but only step 1 sets a rate below a tenant's own peak.
func (l *TenantLoads) Quotas(limit float64) QuotaRates {
	cuts := l.removeOverloads(limit)
	ceiling, room := l.room(cuts, limit)
	q := QuotaRates{Default: units.RoundDown(room, quotaDigits), Listed: map[string]float64{}}

	var listed []int
	for tenant, peak := range l.highest {
		if l.Names[tenant] != "" && (UnlistedGrowth*peak > q.Default || l.holdsBack(cuts, tenant)) {
			listed = append(listed, tenant)
		}
	}
	fits := slices.Clone(cuts)
	l.visitSurges(cuts, listed, func(s surge) { fits[s.tenant] = min(fits[s.tenant], s.rateAt(ceiling)) })
	for _, tenant := range listed {
		rate := fits[tenant]
		if math.IsInf(rate, 1) { // No window shows where the tenant could do harm.
			rate = room
		}
		least := l.highest[tenant]
		if l.holdsBack(cuts, tenant) {
			least = 0
		}
		q.Listed[l.Names[tenant]] = roundQuota(rate, least)
	}
	return q
}

// roundQuota rounds a rate down, but never below the least one. If those two are close, the result has more digits.
func roundQuota(rate, least float64) float64 {
	least *= 1 - roundingSlack/2
	if rate < least {
		return -units.RoundDown(-least, quotaDigits)
	}
	const mostDigits = 9
	for digits := quotaDigits; digits < mostDigits; digits++ {
		if rounded := units.RoundDown(rate, digits); rounded >= least {
			return rounded
		}
	}
	return rate
}

func (l *TenantLoads) holdsBack(quotas []float64, tenant int) bool {
	return l.highest[tenant] > quotas[tenant]*(1+roundingSlack)
}

// throttle scales each tenant of a period down to its quota, and returns the rate that has to wait.
func (l *TenantLoads) throttle(p period, quotas []float64) (waiting float64) {
	for s := range l.senders(p) {
		if quota := quotas[s.tenant]; s.rate > quota*(1+roundingSlack) {
			scale(s.flows, quota/s.rate)
			waiting += s.rate - quota
		}
	}
	return waiting
}

// removeOverloads returns the rate to which each tenant is cut, which is infinite for most.
func (l *TenantLoads) removeOverloads(limit float64) []float64 {
	cuts := l.byTenant(QuotaRates{})
	busiest := make([]float64, len(l.periods))
	for i, next := range l.periods {
		busiest[i] = floats.Max(next().utilisations())
	}
	for _, i := range overloadedFirst(busiest) {
		today, now := l.periods[i](), l.periods[i]()
		l.throttle(now, cuts)
		utilisations := now.utilisations()
		for _, worker := range overloadedFirst(today.utilisations()) {
			if utilisations[worker] <= limit*(1+roundingSlack) {
				continue
			}
			cause := now
			if !isOverloaded(utilisations[worker]) { // What an earlier cut has left would blame some tenant by chance.
				cause = today
			}
			l.relieve(now, worker, l.noisyOn(cause, worker, limit), limit, cuts)
			l.throttle(now, cuts)
			utilisations = now.utilisations()
		}
	}
	return cuts
}

// overloadedFirst returns the indexes of the utilisations above 100%, from the highest down.
func overloadedFirst(utilisations []float64) (indexes []int) {
	for i, u := range utilisations {
		if isOverloaded(u) {
			indexes = append(indexes, i)
		}
	}
	slices.SortStableFunc(indexes, func(a, b int) int { return cmp.Compare(utilisations[b], utilisations[a]) })
	return indexes
}

// ratesOn returns the rate that each tenant sends to a worker, and its rate in all.
func (l *TenantLoads) ratesOn(p period, worker int) (there, all []float64) {
	there, all = make([]float64, len(l.Names)), make([]float64, len(l.Names))
	for s := range l.senders(p) {
		all[s.tenant] = s.rate
		for _, f := range s.flows {
			if int(f.worker) == worker {
				there[s.tenant] = f.rate
			}
		}
	}
	return there, all
}

// noisyOn returns the noisy tenant of a worker that is above the limit.
func (l *TenantLoads) noisyOn(p period, worker int, limit float64) int {
	there, all := l.ratesOn(p, worker)
	if worker < l.setup.consumers() { // A thread has only one key, so its load is never spread evenly.
		l.setup.discountEven(there, all, limit)
	}
	return l.largest(there)
}

// relieve lowers the cuts until a worker is at the limit. It cuts only the noisy tenant if that keeps enough, and otherwise
// the largest tenants to a common level.
func (l *TenantLoads) relieve(p period, worker, noisy int, limit float64, cuts []float64) {
	there, all := l.ratesOn(p, worker)
	floats.Scale(1/p.workers[worker].capacity, there)
	var exempt float64
	if none := slices.Index(l.Names, ""); none >= 0 {
		exempt, there[none] = there[none], 0
	}
	if exempt >= 1 { // No quota can help here.
		return
	}
	// If the records without a tenant take the worker near the limit, the tenants still get a part of what is left.
	available := max(limit-exempt, min(keptShare, (1-exempt)/2))
	cutTo := func(tenant int, utilisation float64) {
		if there[tenant] > utilisation {
			cuts[tenant] = all[tenant] * utilisation / there[tenant]
		}
	}
	others := floats.Sum(there) - there[noisy]
	if left := available - others; left >= keptShare-roundingSlack {
		cutTo(noisy, left)
		return
	}
	for tenant, fairShare := range collect.MaxMin(there, available) {
		cutTo(tenant, fairShare)
	}
}

// SurgeCeiling returns the utilisation to which a surge within its quota may take a consumer, if the quotas are sized for a limit.
func SurgeCeiling(limit float64) float64 { return (limit + 1) / 2 }

// room returns the ceiling, and the highest rate that any tenant can add with one key without passing the ceiling.
func (l *TenantLoads) room(cuts []float64, limit float64) (ceiling, rate float64) {
	busiest := limit
	shared := map[float64]float64{} // by the capacity of a worker, the highest utilisation of a shared one
	for _, next := range l.periods {
		p := next()
		l.throttle(p, cuts)
		for i, u := range p.utilisations() {
			if isOverloaded(u) { // Records without a tenant cause that, and would leave no room for anybody.
				continue
			}
			busiest = max(busiest, u)
			if w := p.workers[i]; w.shared {
				shared[w.capacity] = max(shared[w.capacity], u)
			}
		}
	}
	ceiling = SurgeCeiling(busiest)
	rate = ceiling * l.setup.Rate // That is the room of a thread that is still idle.
	for capacity, u := range shared {
		rate = min(rate, max(leastRoom, ceiling-u)*capacity)
	}
	return ceiling, rate
}
