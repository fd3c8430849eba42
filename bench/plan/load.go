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

// This file turns the rates of partitions into the utilisations of consumers. A consumer has two limits: its threads
// together must keep up with its partitions, and each key must fit into one thread, because its records stay in order.

// owners returns the consumer of each partition under the group's assignor, when that group is formed. The sticky
// assignors and uniform can later deviate, because they depend on the order of joins. The trials cover that, because
// they give the partitions other loads.
func (r ranker) owners(a allocation) owners {
	if a.consumers == a.partitions {
		return a.eachPartition()
	}
	size := [2]int{a.partitions, a.consumers}
	if o := r.assignments[size]; o != nil {
		return o
	}
	// Kafka's assignors balance the number of partitions, and not their load. So the real assignor runs here: an ideal
	// assignment would promise a balance that no group gets.
	o := r.demand.Assignor.Owners(a.partitions, a.consumers)
	r.assignments[size] = o
	return o
}

// utilisation returns the highest utilisation of any consumer, or of the one thread that a key can use.
func (r ranker) utilisation(a allocation) float64 { return slices.Max(r.consumerLoads(a)) }

// utilisationOf is like utilisation for known rates of the busiest consumer and of the largest key. For example, 8
// threads of 50/s are at 50% with 200/s. But if one key has 45/s of that, its thread is at 90%, which is the result.
func (r ranker) utilisationOf(a allocation, consumer, key float64) float64 {
	return max(consumer/float64(a.threads), key) / r.demand.ConsumerRate
}

// groupSize returns the consumers to report for an allocation. Today's group may have one spare consumer, as a plan for
// a new topic may. Any more are only idle.
func (r ranker) groupSize(a allocation) int {
	if !a.shared && a.consumers == a.partitions && r.demand.Consumers == a.partitions+1 {
		return r.demand.Consumers
	}
	return a.members()
}

// utilisationOneDown is like utilisation while one consumer is down. It returns nil if no consumer would be left.
func (r ranker) utilisationOneDown(a allocation) *float64 {
	a.spare = a.spare || !a.shared && r.demand.Consumers > a.partitions
	if a.members() == 1 {
		return nil
	}
	if a.fitting != nil { // The table is for the whole group, and stays as it is.
		return new(r.utilisation(a.oneDown()))
	}
	utilisation := r.utilisation(r.typical(a.oneDown()))
	if r.dependsOnKeySet(a) { // A smaller group is never less busy, but its sampled median can be a little lower.
		utilisation = max(utilisation, r.utilisation(a))
	}
	return &utilisation
}

// writeUtilisation returns the rate of the busiest partition as a share of its write limit, or 0 without that limit.
// More consumers or threads cannot lower this figure, so it is kept apart from their utilisation.
func (r ranker) writeUtilisation(a allocation) float64 {
	if math.IsInf(r.demand.writeRate(), 1) {
		return 0
	}
	return r.written(a) / r.demand.writeRate()
}

// busiestConsumer returns the highest rate of any consumer.
func (r ranker) busiestConsumer(a allocation) float64 { return r.highestRate(a, r.owners(a)) }

// consumerLoads returns the utilisation of each consumer in its own worst window. In a share group, it has one
// value for the members of each partition.
func (r ranker) consumerLoads(a allocation) []float64 {
	o := r.owners(a)
	largestKeys := make([]float64, a.consumers)
	if a.hasThreads() { // Without threads, a key is never busier than its consumer.
		for p, rate := range r.largestKeyRates(a) {
			largestKeys[o[p]] = max(largestKeys[o[p]], rate)
		}
	}
	loads := r.highestRates(a, o)
	for i, rate := range loads {
		loads[i] = r.utilisationOf(a, rate, largestKeys[i])
	}
	return loads
}

// hotKeys returns the keys of [metrics.ConsumerLoad.HotUtilisation], which are the same for all plans. They are those that a
// simulation has on today's partitions or, for a new topic, on the count for even load.
func (p *planner) hotKeys() []int {
	d := p.demand
	return sizing.HotKeys(p.Traffic, cmp.Or(d.Partitions, p.evenCount()), metrics.UtilisationLimit*d.ConsumerRate)
}

// usages returns the usage of each consumer, with the utilisations of consumerLoads.
func (r ranker) usages(a allocation, hot []int) []keyload.Usage {
	g := r.group(a)
	g.Rate = 1 // The division comes last, so that it rounds as in utilisationOf.
	usages := r.Usages(keyload.Setup{Routing: r.routing(a), Group: g}, hot)
	for i, u := range usages {
		usages[i] = u.At(u.Utilisation / r.demand.ConsumerRate)
	}
	if a.overflow == nil && a.keySet == nil { // The utilisations are the same, so this saves a pass over the rows.
		return usages
	}
	for i, utilisation := range r.consumerLoads(a) {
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
func (p *planner) memberLoads(a allocation, usages []keyload.Usage) (loads []metrics.ConsumerLoad, sources []int) {
	for consumer, partitions := range p.group(a).SlotsByConsumer() {
		l := usages[consumer].Load(p.nameOf)
		l.Partitions = partitions
		// In a share group, the members of a partition divide its load equally, so each has the same utilisation.
		for range a.threads / a.threadsEach() {
			loads = append(loads, l)
			sources = append(sources, consumer)
		}
	}
	return loads, sources
}

// loadsOverTime returns [Evidence.Loads] for an allocation.
func (p *planner) loadsOverTime(a allocation) *metrics.Timeline {
	if !p.Timed() || a.keyless || a.overflow != nil || a.quotas != nil {
		return nil
	}
	now, hot := p.beforeGrowth(), p.hotKeys()
	a = now.typical(a)
	timeline, err := now.Timeline(keyload.Setup{Routing: now.routing(a), Group: now.group(a)}, hot)
	if err != nil { // The traffic is too short.
		return nil
	}
	loads, sources := p.memberLoads(a, now.usages(a, hot))
	return timeline.Describe(sources, loads, p.nameOf)
}

// describeLoads returns the load of each member of the group, busiest first. The usages are by consumer of the allocation.
func (p *planner) describeLoads(a allocation, usages []keyload.Usage) []metrics.ConsumerLoad {
	loads, _ := p.memberLoads(a, usages)
	if p.groupSize(a) > len(loads) {
		loads = append(loads, metrics.ConsumerLoad{})
	}
	slices.SortStableFunc(loads, func(a, b metrics.ConsumerLoad) int { return cmp.Compare(b.Utilisation, a.Utilisation) })
	return loads
}

// nameOf returns the name of a top key. A generated key has its rank by the mean rate, as in a simulation.
func (p *planner) nameOf(key int) partition.Name {
	name := p.Table.Name(key, p.Encoding)
	if !p.isGenerated(key) {
		return name
	}
	rank := 0
	for _, k := range p.Top {
		if cmp.Or(cmp.Compare(p.Rate(k.Key), p.Rate(key)), key-k.Key) >= 0 {
			rank++
		}
	}
	return name.Generated(rank)
}

// busiestKey returns the highest rate that one key sends to one partition, where it has one thread.
func (t *estimate) busiestKey(a allocation) float64 { return slices.Max(t.largestKeyRates(a)) }

// largestKeyRates is like busiestKey for each partition. The rates are 0 if consumers need not keep a key in order.
func (t *estimate) largestKeyRates(a allocation) []float64 {
	if a.overflow != nil {
		return t.overflowKeyRates(a)
	}
	if a.keyless || a.shared {
		return make([]float64, a.partitions)
	}
	return t.KeyRates(a.partitions, a.router(t.Digests))
}

// largestKey returns the key that has the highest rate in any window, among those that have one partition.
func (t *estimate) largestKey() (key int, rate float64) { return t.largestKeyAfter(0) }

// largestKeyAfter is like largestKey, without so many of the top keys.
func (t *estimate) largestKeyAfter(skipped int) (key int, rate float64) {
	if len(t.Top) > skipped {
		key, rate = t.Top[skipped].Key, t.Top[skipped].Peak
	}
	// The null key is never a top key, because no table can list it. But it can still be the largest.
	if t.HashesNull() && slices.Max(t.Rates(t.Null)) > rate {
		return t.Null, slices.Max(t.Rates(t.Null))
	}
	return key, rate
}

// worstWindow returns the window in which an allocation has its highest utilisation, before any overflow.
func (r ranker) worstWindow(a allocation) *keyload.Window {
	return r.WorstWindow(keyload.Setup{Routing: r.routing(a), Group: r.group(a)})
}
