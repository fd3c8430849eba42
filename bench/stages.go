package bench

import (
	"slices"
	"sort"

	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/routers"
	"github.com/keyspread/keyspread/salting"
)

// stages says where the keys were at each time of a finished run.
type stages struct {
	deployment *deployment
	final      routers.Layout // at the end of the run
}

// ends divides the run at the times at which keys can get other consumers, in ns. Just before such a time, the group has
// had longest to settle.
func (s stages) ends() []int64 {
	config, duration := &s.deployment.config, s.deployment.stream.Duration()
	ends := []int64{duration}
	for _, r := range config.Resizes {
		ends = append(ends, r.At)
	}
	for _, s := range config.Stops {
		ends = append(ends, s.From, s.To)
	}
	slices.Sort(ends)
	return slices.DeleteFunc(slices.Compact(ends), func(end int64) bool { return end <= config.MeteredFrom() || end > duration })
}

// phaseBefore returns the phase just before a time, and the number that each of its slots has in the last layout.
func (s stages) phaseBefore(time int64) (p *phase, final []int32) {
	phases := s.deployment.producers.phases
	i := sort.Search(len(phases), func(i int) bool { return phases[i].from >= time }) - 1
	return &phases[i], s.deployment.producers.layout(i).SlotsIn(s.final)
}

// tenantSlotsBefore returns [keyload.Others.SlotFor].
func (s stages) tenantSlotsBefore(time int64, load *keyload.Traffic, tenants *keyload.Tenants) func(key, tenant int) int {
	if _, byTenant := s.deployment.strategy.(strategy.TenantPolicy); !byTenant || !s.deployment.producers.rerouted {
		return nil
	}
	p, final := s.phaseBefore(time)
	slotsFor := s.deployment.prober().tenantSlots(p, load, tenants)
	return func(key, tenant int) int { return int(final[slotsFor(key, tenant)[0]]) }
}

// homesBefore returns a function that gives the slots on which a key counts just before a time, numbered as in the last
// layout. The result of that function is valid until its next call.
func (s stages) homesBefore(time int64) func(key int) []int {
	p, final := s.phaseBefore(time)
	d := s.deployment
	hashed := d.stream.placements(d.experiment.Topic.Client, p.partitions)
	var slots []int
	return func(key int) []int {
		slots = s.appendHomes(slots[:0], p, key, hashed[key])
		for i, slot := range slots {
			slots[i] = int(final[slot])
		}
		return slots
	}
}

// appendHomes appends the slots of a key in a phase, and none if the key has no home, as with round robin. A router that
// decides at run time could move any key, but leaves nearly all at home.
func (s stages) appendHomes(dst []int, p *phase, key int, hashed partition.Placement) []int {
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
	producers := s.deployment.producers
	if seen := producers.keys.keys; seen != nil && p == producers.last() && seen[key].slot > 0 && !seen[key].split {
		return append(dst, int(seen[key].slot-1))
	}
	return append(dst, int(hashed))
}
