package bench

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
	"sync"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/internal/sizing"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/routers"
	"github.com/keyspread/keyspread/salting"
)

// This file finds the keys and tenants that are delayed; see [metrics.Delay]. The overloaded consumers have the same source as the
// utilisation beside them: the rates of the keys if that is calculated, and otherwise the meter of the simulator.

// others returns the keys of a model that are not too large.
func (s *sharedStream) others(e *Experiment, load *keyload.Traffic) keyload.Others {
	return once(s.generated, [3]any{"others", load, e.loadKey()}, func() keyload.Others { return load.Others(e.loadKey().limit) })
}

// tenantsOf returns the tenants of the experiment's model. The stream must have tenants.
func (s *sharedStream) tenantsOf(e *Experiment) *keyload.Tenants {
	s = s.generated
	load := s.load(e, nil)
	return once(s, [2]any{"tenants", load}, func() *keyload.Tenants {
		if load == e.recorded() && load.Table.HasTenants() {
			return load.Tenants()
		}
		shared := sync.OnceValue(s.countSharedKeys)
		return load.TenantsBy(s.tenants.Names, func(dst []keyload.TenantShare, key int) []keyload.TenantShare {
			if key == load.Null {
				return append(dst, shared()[routers.NullKey]...)
			}
			key = streamKey(load, key)
			if tenant, owned := s.TenantOf(key); owned {
				return append(dst, keyload.TenantShare{Tenant: int(tenant), Share: 1})
			}
			return append(dst, shared()[int32(key)]...)
		})
	})
}

// countSharedKeys returns the tenants of the keys that can have several, such as a country. Only the records show those.
func (s *sharedStream) countSharedKeys() map[int32][]keyload.TenantShare {
	pairs, totals := map[[2]int32]float64{}, map[int32]float64{}
	for again, b := s.Again(), new(routers.Batch); again.Next(b); {
		for i, key := range b.Key {
			owned := false
			if key != routers.NullKey {
				_, owned = s.TenantOf(int(key))
			}
			if !owned {
				pairs[[2]int32{key, b.Tenant[i]}]++
				totals[key]++
			}
		}
	}
	shares := map[int32][]keyload.TenantShare{}
	for pair, records := range pairs {
		key, tenant := pair[0], pair[1]
		shares[key] = append(shares[key], keyload.TenantShare{Tenant: int(tenant), Share: records / totals[key]})
	}
	return shares
}

// noisyTenants returns the names of [Experiment.NoisyTenants] or of their default, which is the same for all strategies. A
// single tenant has no neighbours, and so is not noisy.
func (s *sharedStream) noisyTenants(spec replicationSpec) (names []string) {
	if s.tenants == nil || len(s.tenants.Names) < 2 {
		return nil
	}
	s, e := s.generated, spec.Experiment
	for _, name := range e.NoisyTenants {
		tenant, _ := s.tenants.Find(name) // openStream has checked the names.
		names = append(names, s.tenants.Names[tenant])
	}
	if names != nil {
		return names
	}
	load, n := s.load(e, nil), e.Topic.Partitions
	g := e.groupOn(routers.Layout{{Partitions: n}}, e.Group.Consumers)
	return once(s, [3]any{"noisy", load, fmt.Sprint(g)}, func() []string {
		hashing := keyload.Setup{Group: g}
		if s.renames(spec) && len(load.Large) > 0 {
			hashing.Routing = s.keySets(e, nil).TypicalHashing(g)
		} else {
			hashing.Routing = s.hashing(load, e.Topic.Client, n)
		}
		tenants := s.tenantsOf(e)
		return []string{tenants.Names[tenants.Noisy(hashing, e.target())]}
	})
}

func (t *replication) noisyTenants() []string {
	if t.noisy == nil {
		t.noisy = t.stream.noisyTenants(t.spec)
	}
	return t.noisy
}

// indexesOf returns the indexes that some names have in a list.
func indexesOf[T int | int32](list, names []string) (indexes []T) {
	for _, name := range names {
		if i := slices.Index(list, name); i >= 0 {
			indexes = append(indexes, T(i))
		}
	}
	return indexes
}

// fillDelay sets who is delayed, once the result has its utilisation. calculated says whether that comes from the rates.
func (t *replication) fillDelay(r *Result, load *keyload.Traffic, calculated bool) {
	others := t.stream.others(t.spec.Experiment, load)
	for _, k := range others.TooLarge[:min(len(others.TooLarge), sizing.MaxListed)] {
		r.TooLarge = append(r.TooLarge, t.keyPeak(load, k.Key, k.Peak))
	}
	if r.TooLarge == nil && finding.Has(r.Findings, finding.SmallFetches) { // No load shows which consumers are behind then.
		return
	}
	if t.stream.tenants != nil {
		others.Tenants = t.stream.tenantsOf(t.spec.Experiment)
		others.Noisy = indexesOf[int](others.Tenants.Names, t.noisyTenants())
	}
	overNames := t.medians != nil && t.medians.balance != nil
	switch {
	case !calculated || t.config.Quota != nil || t.mayAbsorb():
		r.Delay = t.meteredDelay(others, load, r.Utilisation)
	case t.holdsBack():
		others.HeldBack = t.admitted.HeldBack
		r.Delay = others.DelayBy(t.admitted.Overload, inStream(load, t.producers.last().slotsOf))
	case overNames && others.Tenants == nil:
		r.Delay = t.medians.delay
	default:
		r.Delay = others.Delay(keyload.Setup{Routing: t.routing(t.producers.last(), load), Group: t.group(0)})
		if m := t.medians; overNames { // Only the tenants are counted for the simulated key set alone.
			r.DelayedKeyShare, r.OtherUtilisation = m.delay.DelayedKeyShare, m.delay.OtherUtilisation
		}
	}
	if fair := t.config.Fair; fair != nil && r.Delays() && r.Utilisation > 1 {
		excess := (r.Utilisation - 1) * t.spec.threadRate() / load.RecordSize
		r.BufferSeconds = float64(fair.Buffer) / excess
	}
}

// mayAbsorb reports whether a fair queue could take in an overload. Steady traffic never ends, however short its run is.
func (t *replication) mayAbsorb() bool {
	return t.config.Fair != nil && len(t.stream.tenants.Names) > 1 && !t.stream.rates.Steady()
}

// meteredDelay returns the worst delay in any stage of the run. No consumer counts as busier than the given utilisation,
// which can be a calculated one without the noise of the meter.
func (t *replication) meteredDelay(others keyload.Others, load *keyload.Traffic, utilisation float64) (worst metrics.Delay) {
	var from int64
	for _, to := range t.stageEnds() {
		overload, slotsOf := t.sim.Overload(from, to), inStream(load, t.homesBefore(to))
		others.SlotFor = t.tenantSlotsBefore(to, load, others.Tenants)
		if utilisation <= 1 {
			overload.Windows = nil
		}
		others.HeldBack = t.applyQuota(others.Tenants, &overload, slotsOf)
		for consumer, u := range overload.Utilisations {
			overload.Utilisations[consumer] = min(u, utilisation)
			if t.mayAbsorb() && t.sim.Absorbs(consumer, load.RecordSize) {
				overload.Set(consumer, false)
			}
		}
		worst = worseDelay(worst, others.DelayBy(overload, slotsOf))
		from = to
	}
	return worst
}

// applyQuota returns the tenants whose peak exceeds the strategy's quota, or nil without a quota. A consumer that throttles a
// tenant cannot read past that tenant's backlog, and so is added to the overload.
func (t *replication) applyQuota(tenants *keyload.Tenants, overload *keyload.Overload, slotsOf func(key int) []int) []bool {
	switch {
	case t.throttled == nil:
		return nil
	case t.config.Quota == nil:
		return t.admitted.HeldBack
	}
	held, throttling := tenants.AboveOnAny(t.quotas, overload.Owners, slotsOf)
	for _, consumer := range throttling {
		overload.Set(consumer, true)
	}
	return held
}

// stageEnds divides the run at the times at which keys can get other consumers, in ns. Just before such a time, the group has
// had longest to settle.
func (t *replication) stageEnds() []int64 {
	duration := t.stream.Duration()
	ends := []int64{duration}
	for _, r := range t.config.Resizes {
		ends = append(ends, r.At)
	}
	for _, s := range t.config.Stops {
		ends = append(ends, s.From, s.To)
	}
	slices.Sort(ends)
	return slices.DeleteFunc(slices.Compact(ends), func(end int64) bool { return end <= t.config.MeteredFrom() || end > duration })
}

// phaseBefore returns the phase just before a time, and the number that each of its slots has in the last layout.
func (t *replication) phaseBefore(time int64) (p *phase, final []int32) {
	phases := t.producers.phases
	i := sort.Search(len(phases), func(i int) bool { return phases[i].from >= time }) - 1
	return &phases[i], t.producers.layout(i).SlotsIn(t.sim.Layout())
}

// tenantSlotsBefore returns [keyload.Others.SlotFor].
func (t *replication) tenantSlotsBefore(time int64, load *keyload.Traffic, tenants *keyload.Tenants) func(key, tenant int) int {
	if _, byTenant := t.strategy.(strategy.TenantPolicy); !byTenant || !t.producers.rerouted {
		return nil
	}
	p, final := t.phaseBefore(time)
	slotsFor := t.tenantSlots(p, load, tenants)
	return func(key, tenant int) int { return int(final[slotsFor(key, tenant)[0]]) }
}

// homesBefore returns a function that gives the slots on which a key counts just before a time, numbered as in the last
// layout. The result of that function is valid until its next call.
func (t *replication) homesBefore(time int64) func(key int) []int {
	p, final := t.phaseBefore(time)
	hashed := t.stream.placements(t.spec.Topic.Client, p.partitions)
	var slots []int
	return func(key int) []int {
		slots = t.appendHomes(slots[:0], p, key, hashed[key])
		for i, slot := range slots {
			slots[i] = int(final[slot])
		}
		return slots
	}
}

// appendHomes appends the slots of a key in a phase, and none if the key has no home, as with round robin. A router that
// decides at run time could move any key, but leaves nearly all at home.
func (t *replication) appendHomes(dst []int, p *phase, key int, hashed partition.Placement) []int {
	if slots := p.slotsOf(key); slots != nil {
		return append(dst, slots...)
	}
	if p.observed != nil && p.observed.seen().records(key) > 0 {
		return p.observed.seen().appendSlots(dst, key)
	}
	if routers.SplitsKey(p.router, key) && !routers.Adapts(p.router) {
		// Two choices avoid the busier candidate, so a key that counted on both would seem to be delayed twice as often.
		if candidates, _ := salting.Parts(p.router, key); len(candidates) > 0 {
			dst = append(dst, int(candidates[0]))
		}
		return dst
	}
	// The router may start from other homes than the client's, such as the partitions of a tenant.
	if seen := t.producers.keys.keys; seen != nil && p == t.producers.last() && seen[key].slot > 0 && !seen[key].split {
		return append(dst, int(seen[key].slot-1))
	}
	return append(dst, int(hashed))
}

// worseDelay returns the higher of each figure.
func worseDelay(a, b metrics.Delay) metrics.Delay {
	return metrics.Delay{
		DelayedKeyShare:  higher(a.DelayedKeyShare, b.DelayedKeyShare),
		DelayedTenants:   higher(a.DelayedTenants, b.DelayedTenants),
		OtherUtilisation: higher(a.OtherUtilisation, b.OtherUtilisation),
	}
}

func higher[T cmp.Ordered](a, b *T) *T {
	if a == nil || b != nil && *b > *a {
		return b
	}
	return a
}
