package plan

import (
	"cmp"
	"math"
	"slices"

	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/internal/sizing"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/partition"
)

// A breakdown divides the load of an allocation by consumer and by key, for the tables and the charts.
type breakdown struct{ model }

// hotKeys returns the keys of [metrics.ConsumerLoad.HotUtilisation], which are the same for all plans. They are those that a
// simulation has on today's partitions or, for a new topic, on the count for even load.
func (b breakdown) hotKeys() []int {
	d := b.demand
	return sizing.HotKeys(b.traffic, cmp.Or(d.Partitions, b.evenCount()), metrics.UtilisationLimit*d.ConsumerRate)
}

// usages returns the usage of each consumer, with the utilisations of consumerLoads.
func (b breakdown) usages(a allocation, hot []int) []keyload.Usage {
	g := b.group(a)
	g.Rate = 1 // The division comes last, so that it rounds as in utilisationOf.
	usages := b.traffic.Usages(keyload.Setup{Routing: b.routing(a), Group: g}, hot)
	for i, u := range usages {
		usages[i] = u.At(u.Utilisation / b.demand.ConsumerRate)
	}
	if a.overflow == nil && a.keySet == nil { // The utilisations are the same, so this saves a pass over the rows.
		return usages
	}
	for i, utilisation := range b.consumerLoads(a) {
		u := &usages[i]
		if a.overflow == nil || hot == nil {
			*u = u.At(utilisation)
			continue
		}
		// The router moves the records of the largest keys, and leaves the other keys where they are.
		others := u.Utilisation - u.Hot
		if u.OfKey == 0 {
			u.Key = hot[0]
		}
		*u = keyload.Usage{Utilisation: utilisation, Hot: max(0, utilisation-others), Key: u.Key}
		u.OfKey = u.Hot
	}
	return usages
}

// memberLoads returns the load of each member of the group that has partitions, and the index of its usage.
func (b breakdown) memberLoads(a allocation, usages []keyload.Usage) (loads []metrics.ConsumerLoad, sources []int) {
	for consumer, partitions := range b.group(a).SlotsByConsumer() {
		l := usages[consumer].Load(b.nameOf)
		l.Partitions = partitions
		// In a share group, the members of a partition divide its load equally, so each has the same utilisation.
		for range a.threads / a.threadsEach() {
			loads = append(loads, l)
			sources = append(sources, consumer)
		}
	}
	return loads, sources
}

// describeLoads returns the load of each member of the group, busiest first. The usages are by consumer of the allocation.
func (b breakdown) describeLoads(a allocation, usages []keyload.Usage) []metrics.ConsumerLoad {
	loads, _ := b.memberLoads(a, usages)
	if b.groupSize(a) > len(loads) {
		loads = append(loads, metrics.ConsumerLoad{})
	}
	slices.SortStableFunc(loads, func(x, y metrics.ConsumerLoad) int { return cmp.Compare(y.Utilisation, x.Utilisation) })
	return loads
}

// nameOf returns the name of a top key. A generated key has its rank by the mean rate, as in a simulation.
func (t *estimate) nameOf(key int) partition.Name {
	name := t.traffic.Table.Name(key, t.traffic.Encoding)
	if !t.isGenerated(key) {
		return name
	}
	rank := 0
	for _, k := range t.traffic.Top {
		if cmp.Or(cmp.Compare(t.traffic.Rate(k.Key), t.traffic.Rate(key)), key-k.Key) >= 0 {
			rank++
		}
	}
	return name.Generated(rank)
}

// addWrites sets the loads of the partitions, if they have a write limit.
func (b breakdown) addWrites(out *Proposal, a allocation) {
	limit := b.demand.writeRate()
	if math.IsInf(limit, 1) {
		return
	}
	for _, rate := range descending(b.writeRates(a)) {
		out.WriteLoads = append(out.WriteLoads, rate/limit)
	}
	out.WriteUtilisation = &out.WriteLoads[0]
}
