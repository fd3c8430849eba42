package plan

import (
	"cmp"
	"math"
	"slices"

	"github.com/keyspread/keyspread/bench/internal/keyload"
)

// This file turns the rates of partitions into the utilisations of consumers. A consumer has two limits: its threads
// together must keep up with its partitions, and each key must fit into one thread, because its records stay in order.

// utilisation returns the highest utilisation of any consumer, or of the one thread that a key can use.
func (m model) utilisation(a allocation) float64 { return slices.Max(m.consumerLoads(a)) }

// utilisationOf is like utilisation for known rates of the busiest consumer and of the largest key. For example, 8
// threads of 50/s are at 50% with 200/s. But if one key has 45/s of that, its thread is at 90%, which is the result.
func (m model) utilisationOf(a allocation, consumer, key float64) float64 {
	return max(consumer/float64(a.threads), key) / m.demand.ConsumerRate
}

// groupSize returns the consumers to report for an allocation. Today's group may have one spare consumer, as a plan for
// a new topic may. Any more are only idle.
func (m model) groupSize(a allocation) int {
	if !a.shared && a.consumers == a.partitions && m.demand.Consumers == a.partitions+1 {
		return m.demand.Consumers
	}
	return a.members()
}

// utilisationOneDown is like utilisation while one consumer is down. It returns nil if no consumer would be left.
func (m model) utilisationOneDown(a allocation) *float64 {
	a.spare = a.spare || !a.shared && m.demand.Consumers > a.partitions
	if a.members() == 1 {
		return nil
	}
	if a.fitting != nil { // The table is for the whole group, and stays as it is.
		return new(m.utilisation(a.oneDown()))
	}
	utilisation := m.utilisation(m.typical(a.oneDown()))
	if m.dependsOnKeySet(a) || m.demand.leavesOpen(a) && m.demand.observed(a) == nil { // A smaller group is never less busy, but its sampled median can be a little lower.
		utilisation = max(utilisation, m.utilisation(a))
	}
	return &utilisation
}

// writeUtilisation returns the rate of the busiest partition as a share of its write limit, or 0 without that limit.
// More consumers or threads cannot lower this figure, so it is kept apart from their utilisation.
func (m model) writeUtilisation(a allocation) float64 {
	if math.IsInf(m.demand.writeRate(), 1) {
		return 0
	}
	return m.written(a) / m.demand.writeRate()
}

// busiestConsumer returns the highest rate of any consumer.
func (m model) busiestConsumer(a allocation) float64 { return m.highestRate(a, m.owners(a)) }

// consumerLoads returns the utilisation of each consumer in its own worst window. In a share group, it has one
// value for the members of each partition.
func (m model) consumerLoads(a allocation) []float64 {
	o := m.owners(a)
	largestKeys := make([]float64, a.consumers)
	if a.hasThreads() { // Without threads, a key is never busier than its consumer.
		for p, rate := range m.largestKeyRates(a) {
			largestKeys[o[p]] = max(largestKeys[o[p]], rate)
		}
	}
	loads := m.highestRates(a, o)
	for i, rate := range loads {
		loads[i] = m.utilisationOf(a, rate, largestKeys[i])
	}
	return loads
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
	return t.traffic.KeyRates(a.partitions, a.router(t.traffic.Digests))
}

// largestKey returns the key that has the highest rate in any window, among those that have one partition.
func (t *estimate) largestKey() (key int, rate float64) { return t.largestKeyAfter(0) }

// largestKeyAfter is like largestKey, without so many of the top keys.
func (t *estimate) largestKeyAfter(skipped int) (key int, rate float64) {
	if len(t.traffic.Top) > skipped {
		key, rate = t.traffic.Top[skipped].Key, t.traffic.Top[skipped].Peak
	}
	// The null key is never a top key, because no table can list it. But it can still be the largest.
	if t.traffic.HashesNull() && slices.Max(t.traffic.Rates(t.traffic.Null)) > rate {
		return t.traffic.Null, slices.Max(t.traffic.Rates(t.traffic.Null))
	}
	return key, rate
}

// worstWindow returns the window in which an allocation has its highest utilisation, before any overflow.
func (m model) worstWindow(a allocation) *keyload.Window {
	return m.traffic.WorstWindow(keyload.Setup{Routing: m.routing(a), Group: m.group(a)})
}

// group returns the consumers of an allocation.
func (m model) group(a allocation) keyload.Group {
	return keyload.Group{Owners: m.owners(a), Threads: a.threads, Rate: m.demand.ConsumerRate, Unordered: a.shared || a.keyless}
}

// capacity returns the rate at which a consumer with so many threads is at 100%.
func (m model) capacity(threads int) float64 {
	return m.demand.ConsumerRate * float64(threads) * (1 + roundingSlack)
}

// evenRate returns a lower bound for the rate of the busiest consumer.
func (m model) evenRate(a allocation) float64 { return m.traffic.PeakRate() / float64(a.consumers) }

// nearlyFull is the highest utilisation that counts as keeping up. Round inputs often give exactly 100%, at which a queue never
// drains. A lower value would add a consumer for the few minutes of a deployment.
const nearlyFull = 0.99

// survives reports whether a group keeps up while one consumer is down.
func (m model) survives(a allocation) bool {
	utilisation := m.utilisationOneDown(a)
	return utilisation != nil && *utilisation <= nearlyFull
}

// limitRate returns the rate of the topic at which a consumer or a partition of a candidate reaches its limit.
func (m model) limitRate(c *candidate) float64 {
	d := m.demand
	// With a fixed routing, every load is proportional to the rate. Headroom is stated up to the limit and not up to
	// 100%, because the limit is where a check begins to fail.
	growth := 1 / max(d.fullness(c.utilisation, c.written), c.unlucky)
	// The share of overloaded assignments rises in steps, so a rate that is rounded up could be beyond the next.
	growth = min(growth, max(1, nearlyFull/c.unlucky))
	if c.overflow != nil {
		// The router diverts more as traffic grows, so the answer takes a search. It cannot do better than even load.
		even := d.fullness(m.evenRate(c.allocation)/float64(c.threads)/d.ConsumerRate, 0)
		growth = m.overflowGrowth(c.allocation, min(1, growth), 1/even)
	}
	return growth * d.designRate()
}

// nearestLimit returns the limit that a candidate reaches at its limitRate.
func (m model) nearestLimit(c *candidate) Limit {
	consumer, written := m.demand.fullness(c.utilisation, 0), m.demand.fullness(0, c.written)
	switch {
	case c.unlucky > max(consumer, written):
		return AssignmentLimit
	case written > consumer:
		return PartitionLimit
	}
	return ConsumerLimit
}

// halvings brings the result of highestWith within 2% of its range. That result is shown with three digits.
const halvings = 6

// highestWith returns about the highest number from low to high that has a property, which low is taken to have.
func highestWith(low, high float64, has func(float64) bool) float64 {
	for range halvings {
		if middle := (low + high) / 2; has(middle) {
			low = middle
		} else {
			high = middle
		}
	}
	return low
}

// largestKeyLoad returns the key that fills the largest part of one thread or one partition, and which of them it is.
// These can be two keys: one with many small records fills a thread, and one with a few large records fills a
// partition.
func (m model) largestKeyLoad() (key int, utilisation float64, of Limit) {
	key, rate := m.largestKey()
	writer, written := cmp.Or(m.inBytes, m.estimate).largestKey()
	if d := m.demand; written/d.writeRate() > rate/d.ConsumerRate {
		return writer, written / d.writeRate(), PartitionLimit
	}
	return key, rate / m.demand.ConsumerRate, ConsumerLimit
}

// evenCount returns the partition count for even load, within what the topic allows.
func (m model) evenCount() int {
	d := m.demand
	return cmp.Or(d.To, min(max(d.throughputBound(), d.Partitions), d.MaxPartitions))
}
