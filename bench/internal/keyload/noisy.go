package keyload

import (
	"math"
	"slices"
	"sync"

	"gonum.org/v1/gonum/floats"
)

// Tenants divides the load of each key among tenants. It is read-only, and safe for concurrent use.
type Tenants struct {
	Names []string // the empty name stands for the records without a tenant

	traffic   *Traffic
	owners    []int32               // by key, its only tenant, or -1
	shared    map[int][]TenantShare // of the other keys
	whole     []TenantShare         // by tenant, with a share of 1
	inRows    bool                  // the rows of the traffic have these tenants
	steady    []float64             // by tenant, the amount of its steady keys
	peaks     func() []float64      // caches findPeaks
	peakSpans func() []Span         // caches findPeakSpans
}

// A TenantShare is the part of a key's load that belongs to one tenant.
type TenantShare struct {
	Tenant int // an index of Tenants.Names
	Share  float64
}

// Tenants returns the tenants of the table, in one pass over the keys. The result is nil if the table has none.
func (t *Traffic) Tenants() *Tenants {
	if !t.Table.HasTenants() {
		return nil
	}
	names, indexes := t.Table.TenantNames(), map[string]int{}
	for i, name := range names {
		indexes[name] = i
	}
	tenants := t.TenantsBy(names, func(dst []TenantShare, key int) []TenantShare {
		for name, share := range t.TenantShares(key) {
			if share > 0 {
				dst = append(dst, TenantShare{indexes[name], share})
			}
		}
		return dst
	})
	tenants.inRows = t.others == nil && t.Timed()
	return tenants
}

// TenantsBy is like [Traffic.Tenants] for a stream, whose table has no tenants. The function appends those of a key.
func (t *Traffic) TenantsBy(names []string, appendShares func(dst []TenantShare, key int) []TenantShare) *Tenants {
	n := &Tenants{Names: names, traffic: t, owners: make([]int32, t.Keys), shared: map[int][]TenantShare{}}
	n.steady = make([]float64, len(names))
	n.peaks = sync.OnceValue(n.findPeaks)
	n.peakSpans = sync.OnceValue(n.findPeakSpans)
	for tenant := range names {
		n.whole = append(n.whole, TenantShare{tenant, 1})
	}
	var shares []TenantShare
	for key := range t.Keys {
		shares = appendShares(shares[:0], key)
		for _, s := range shares {
			n.steady[s.Tenant] += s.Share * t.Steady[key].Rate
		}
		n.owners[key] = -1
		if len(shares) == 1 {
			n.owners[key] = int32(shares[0].Tenant)
		} else if len(shares) > 1 {
			n.shared[key] = slices.SortedFunc(slices.Values(shares), func(a, b TenantShare) int { return a.Tenant - b.Tenant })
		}
	}
	return n
}

func (n *Tenants) of(key int) []TenantShare {
	if owner := n.owners[key]; owner >= 0 {
		return n.whole[owner:][:1]
	}
	return n.shared[key]
}

// Any returns one of the tenants of a key, or 0 if the key has no records.
func (n *Tenants) Any(key int) int {
	if shares := n.of(key); len(shares) > 0 {
		return shares[0].Tenant
	}
	return 0
}

// Noisy returns the tenant with the most load on the busiest consumer, in the worst window of plain hashing. The routing
// must have SlotsOf, and the limit is a utilisation.
//
// A customer with half of the traffic has more load on every consumer than a bot may have on one. So if it is skew that takes
// the consumer above the limit, only a tenant's load above its own mean counts. On a healthy topic, that excess would be
// mere chance, and would select any small tenant.
func (n *Tenants) Noisy(hashing Setup, limit float64) int {
	t := n.traffic
	utilisations := t.Utilisations(hashing)
	busiest := floats.MaxIdx(utilisations)
	there, all := make([]float64, len(n.Names)), make([]float64, len(n.Names))
	consumersOf := t.ownerParts(hashing.Routing, hashing.Owners)
	add := func(key, tenant int, rate float64) {
		all[tenant] += rate
		for _, p := range consumersOf(key) {
			if p.Slot == busiest {
				there[tenant] += p.Share * rate
			}
		}
	}
	if n.inRows && t.Whole { // The rows also show when many small keys of a tenant are busy together.
		at := t.busiestSpan(hashing, busiest)
		for _, row := range t.Rows[at.from:at.to] {
			add(int(row.Key), int(row.Tenant), t.Scale*t.amount(&row))
		}
	} else {
		n.visit(t.WorstWindow(hashing), add)
	}
	if utilisations[busiest] > limit*(1+roundingSlack) {
		hashing.discountEven(there, all, limit)
	}
	return n.largest(there)
}

// discountEven subtracts each tenant's mean per consumer from its rate on one consumer, unless even load would exceed the
// limit too. all has the whole rate of each tenant.
func (g Group) discountEven(there, all []float64, limit float64) {
	consumers := float64(g.consumers())
	even := floats.Sum(all) / consumers / g.capacity()
	if consumers > 1 && even <= limit*(1+roundingSlack) {
		floats.AddScaled(there, -1/consumers, all)
	}
}

// largest returns the tenant with the highest rate, and overwrites the rate of the records without a tenant.
func (n *Tenants) largest(rates []float64) int {
	if none := slices.Index(n.Names, ""); none >= 0 {
		rates[none] = math.Inf(-1)
	}
	return floats.MaxIdx(rates)
}

// OverloadWithout returns the chosen window in which the other tenants overload a consumer most by themselves, or nil if they
// never do. The routing must have SlotsOf.
func (n *Tenants) OverloadWithout(tenant int, s Setup) *Window {
	consumersOf := n.traffic.ownerParts(s.Routing, s.Owners)
	utilisation := func(w *Window) (highest float64) {
		rates := make([]float64, s.consumers())
		if !isOverloaded(s.In(w).utilisation(s.Group)) { // This saves a pass over the keys.
			return 0
		}
		n.visit(w, func(key, of int, rate float64) {
			if of == tenant {
				return
			}
			for _, p := range consumersOf(key) {
				rates[p.Slot] += p.Share * rate
			}
			if n.traffic.Hashed(key) {
				highest = max(highest, rate/s.Rate)
			}
		})
		return max(highest, floats.Max(rates)/s.capacity())
	}
	if w := n.traffic.HighestWindow(utilisation); isOverloaded(utilisation(w)) {
		return w
	}
	return nil
}

// busiestSpan returns the window of an exactly counted trace in which a consumer, or one of its threads, is busiest.
func (t *Traffic) busiestSpan(s Setup, consumer int) (busiest Span) {
	gauges, partsOf := t.gauges(s)
	var highest float64
	for i, peak := range t.peaksOf(len(gauges), t.divide(partsOf), baseLoad{}) {
		if u := peak.Amount / gauges[i].capacity; gauges[i].consumer == consumer && u > highest {
			busiest, highest = peak, u
		}
	}
	return busiest
}

// visit calls add with the rate that each key has for each of its tenants during a window.
func (n *Tenants) visit(w *Window, add func(key, tenant int, rate float64)) {
	for key := range n.owners {
		rate := n.traffic.rateIn(key, w)
		for _, s := range n.of(key) {
			add(key, s.Tenant, s.Share*rate)
		}
	}
}
