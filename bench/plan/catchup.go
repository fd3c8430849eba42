package plan

import (
	"cmp"
	"math"
	"slices"
	"time"

	"gonum.org/v1/gonum/floats"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/internal/engine"
	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/partition/routers"
)

// This file calculates how long a group needs to clear the backlog of an outage. A consumer at 80% has 20% to spare, so it
// would clear one hour of backlog in four hours. That holds only if it works all the time. With a backlog, it can have to wait:
//
//   - A member of a share group fetches only after it has processed its records, and needs a record lock for each.
//   - A very fast consumer empties a fetch before the next one arrives.
//   - A pool of threads gets the same number of records from each partition. The partition of a hot key is therefore the last
//     to catch up, on that key's one thread. And if partitions have few keys, those of one fetch can fill the whole buffer.

// backlogs calculates how a group reads while it is behind.
type backlogs struct{ model }

// promisedOutage is that of Headroom.CatchUpSeconds. The time to catch up is about proportional to it, so an hour is easy to scale.
const promisedOutage = time.Hour

// idealCatchUp returns the seconds that a consumer which never waits needs to clear each second of an outage.
func idealCatchUp(utilisation float64) float64 {
	if utilisation >= 1 {
		return math.Inf(1)
	}
	return utilisation / (1 - utilisation)
}

// catchUp is like idealCatchUp for the slowest consumer of a candidate, with its waits.
func (c *candidate) catchUp() float64 { return max(1, c.slowdown) * idealCatchUp(c.utilisation) }

// catchesUp reports whether a candidate clears a backlog. Its waits must leave it enough of its spare capacity, and must not
// take it beyond the demand's time to recover.
func (p pricer) catchesUp(c *candidate) bool {
	d := p.demand
	if c.slowdown <= 1 || p.ignoresWaits { // A consumer at exactly 100% never catches up, which only a limit of 100% accepts.
		return c.utilisation < 1-roundingSlack || d.Utilisation >= 1
	}
	longest := weights.mostSlowdown * idealCatchUp(max(c.utilisation, d.Utilisation))
	if d.OutageSeconds > 0 {
		longest = min(longest, d.DrainSeconds/d.OutageSeconds)
	}
	return !math.IsInf(c.slowdown, 1) && c.catchUp() <= longest
}

// withoutWaits returns a ranker for which every candidate clears a backlog with all of its spare capacity.
func (r ranker) withoutWaits() ranker {
	r.ignoresWaits = true
	return r
}

// slowdown returns the factor by which waits lengthen the time to catch up. It is 1 for a group that is overloaded anyway,
// and infinite for one that would never catch up.
func (b backlogs) slowdown(a allocation) float64 {
	var utilisation, longest float64
	settings := polls(b).kafka(a)
	for _, partitions := range b.backlogsByConsumer(a) {
		var rate, busiest, largestKey float64
		for _, p := range partitions {
			rate += p.rate
			busiest = max(busiest, p.rate)
			largestKey = max(largestKey, p.largestKey)
		}
		utilisation = max(utilisation, b.utilisationOf(a, rate, largestKey))
		consumer := b.reader(a, settings, busiest)
		if rate*promisedOutage.Seconds() > consumer.buffer { // Otherwise a pool holds the whole backlog, and never waits.
			longest = max(longest, consumer.catchUp(partitions))
		}
	}
	if utilisation == 0 || utilisation >= 1-roundingSlack {
		return 1
	}
	factor := longest / idealCatchUp(utilisation)
	if factor < weights.leastSlowdown {
		return 1
	}
	return factor
}

// A backlog describes the records that one partition receives, and that wait there after an outage.
type backlog struct {
	rate float64
	// These are 0 unless threads must keep the records of a key in order.
	largestKey  float64 // the rate of that key on this partition
	squaredKeys float64 // the sum of the squares of all keys' rates
}

// backlogsByConsumer returns the partitions of each consumer, in the window that has the busiest consumer.
func (b backlogs) backlogsByConsumer(a allocation) [][]backlog {
	owners, byWindow := b.ownersFound(roughly, a), b.partitionRates(a)
	var window int
	var highest float64
	for i, rates := range byWindow {
		if busiest := floats.Max(keyload.ByOwner(rates, owners)); busiest > highest {
			window, highest = i, busiest
		}
	}
	partitions := make([]backlog, a.partitions)
	for p, rate := range byWindow[window] {
		partitions[p].rate = rate
	}
	if a.hasThreads() && !a.keyless {
		b.addKeys(partitions, a, window)
	}
	byConsumer := make([][]backlog, slices.Max(owners)+1)
	for p, waiting := range partitions {
		if waiting.rate > 0 {
			byConsumer[owners[p]] = append(byConsumer[owners[p]], waiting)
		}
	}
	return byConsumer
}

// addKeys adds the rates that the top keys have in a window to their partitions. Any other key is too small to fill a buffer.
func (b backlogs) addKeys(partitions []backlog, a allocation, window int) {
	add := func(p int, largest, squared float64) {
		waiting := &partitions[p]
		if largest > waiting.rate { // The router has given this partition less than an equal part.
			largest, squared = waiting.rate, squared*square(waiting.rate/largest)
		}
		waiting.largestKey = max(waiting.largestKey, largest)
		waiting.squaredKeys += squared
	}
	partitionsOf, diverted := a.router(b.traffic.Digests), b.divertedShares(partitions, a, window)
	var largestMoved, squaredMoved float64 // on each partition, because the router divides all keys among the same ones
	for _, k := range b.traffic.Top {
		own, rate := partitionsOf(k.Key), k.Rates[window]
		moved := diverted(own[0], rate) * rate
		part := (rate - moved) / float64(len(own))
		for _, p := range own {
			add(p, part, square(part))
		}
		if moved > 0 {
			part = moved / float64(len(a.hashed))
			largestMoved, squaredMoved = max(largestMoved, part), squaredMoved+square(part)
		}
	}
	for _, p := range a.hashed {
		add(p, largestMoved, squaredMoved)
	}
}

// divertedShares returns a function that gives the share of a key that the overflow router spreads over all partitions, for
// the key's own partition and its rate. The partitions have their rates after that.
func (b backlogs) divertedShares(partitions []backlog, a allocation, window int) func(own int, rate float64) float64 {
	if a.overflow == nil {
		return func(int, float64) float64 { return 0 }
	}
	hashed := b.splitLoads(b.traffic.SlotRates(b.routing(a))[window], a, window)
	movableRate := a.overflow.MovableRate(floats.Sum(hashed.rates), a.partitions)
	return func(own int, rate float64) float64 {
		if rate <= movableRate {
			return 0
		}
		return max(0, hashed.rates[own]-partitions[own].rate) / hashed.movable[own]
	}
}

// A reader describes one consumer with a backlog. Its times are seconds for each record, or for each byte if the demand is
// in bytes. The members that share a partition count as one reader.
type reader struct {
	oneThread  float64 // to process a record
	allThreads float64 // the same, divided among the threads
	behind     float64 // the same while the partition has a backlog, for which a share group needs locks and round trips
	fetchWait  float64 // of a consumer without threads, for each record that a fetch takes from one partition

	fetched float64 // the records, or bytes, that a fetch takes from one partition
	// These are 0 without a pool of threads, which goes on working while the consumer fetches.
	buffer    float64 // the records, or bytes, that the pool holds
	roundTrip float64 // in seconds for each fetch
}

// reader returns how a consumer of an allocation reads, given its settings and the rate of its busiest partition.
func (b backlogs) reader(a allocation, k *sim.Kafka, busiest float64) reader {
	d, record := b.demand, b.demand.meanRecord()
	size := d.designRate() / d.recordRate() // of a record, in the unit of the demand
	records, wait := engine.FullFetch(k, record, busiest/size)
	c := reader{oneThread: 1 / d.ConsumerRate, fetched: records * size}
	c.allThreads = c.oneThread / float64(a.threads)
	c.behind = c.allThreads
	switch {
	case a.shared:
		throughput, _ := engine.ShareThroughput(k, a.threads, record)
		c.behind = 1 / (throughput * size)
	case a.hasThreads():
		c.buffer = strategy.DefaultBuffer * size
		c.roundTrip = engine.RoundTrip(k)
	default:
		c.fetchWait = wait / c.fetched
	}
	return c
}

// inBuffer returns the time for which each record of a partition with a backlog takes up the whole buffer of a pool.
//
// The n records that a key has in one fetch run in order, so they stay in the buffer for n²/2 processing times in all. By
// Little's law, a full buffer then limits the throughput. For example, it holds one fetch of 10,000 small records. If each
// partition has a single key, only two threads have work on average.
func (c reader) inBuffer(p backlog) float64 {
	if c.buffer == 0 {
		return 0
	}
	fetched := min(c.fetched, p.rate*promisedOutage.Seconds())
	threads := 2 * c.buffer / fetched * p.rate * p.rate / p.squaredKeys
	return c.oneThread * min(1/threads, p.largestKey/p.rate) // The largest key keeps its thread in any case.
}

// A round takes one record from each partition that has a backlog. Its times are in seconds.
type round struct {
	work     float64 // with all of the reader's time
	shortest float64 // however much time the reader has, because a key has one thread, and a fetch takes a round trip
}

// rounds returns a round for each of partitions[0:], partitions[1:] and so on.
func (c reader) rounds(partitions []backlog) []round {
	rounds := make([]round, len(partitions))
	work, shortest := c.fetchWait, c.roundTrip/c.fetched
	var inBuffer, longestStall float64
	for i, p := range slices.Backward(partitions) {
		stall := max(0, c.inBuffer(p)-c.behind)
		work += c.behind + stall
		inBuffer += c.inBuffer(p)
		longestStall = max(longestStall, stall) // The records of other partitions can pass one slow fetch in the buffer.
		shortest = max(shortest, c.oneThread*p.largestKey/p.rate)
		rounds[i] = round{work: max(work-longestStall, inBuffer), shortest: shortest}
	}
	return rounds
}

// catchUp returns the seconds that the reader needs to clear each second of an outage on its partitions. It sorts them.
//
// Each fetch takes the same amount from every partition that still has a backlog. So all of them advance at one pace, and
// the quietest is the first to catch up. The others then share the time that it no longer needs.
func (c reader) catchUp(partitions []backlog) (seconds float64) {
	slices.SortFunc(partitions, func(a, b backlog) int { return cmp.Compare(a.rate, b.rate) })
	rounds := c.rounds(partitions)
	read := 0.0  // from each partition that still has a backlog
	spare := 1.0 // the share of the time that the other partitions leave
	for i, p := range partitions {
		pace := 1 / max(rounds[i].work/spare, rounds[i].shortest)
		if pace <= p.rate {
			return math.Inf(1)
		}
		more := max(0, p.rate*(1+seconds)-read) / (pace - p.rate)
		seconds += more
		read += pace * more
		spare -= p.rate * c.allThreads
	}
	return seconds
}

// promisedCatchUp returns Headroom.CatchUpSeconds, which is infinite for a candidate that never catches up.
func (b backlogs) promisedCatchUp(c *candidate) float64 {
	outage, u := promisedOutage.Seconds(), c.utilisation
	if !c.keyless || u >= 1 {
		return outage * c.catchUp()
	}
	// Producers send whole batches of records without a key to random partitions. So even over hours, one slow consumer gets
	// notably more than its share. In t seconds, the unluckiest of n consumers gets about √(2 ln n) standard deviations too
	// much, or luck × √t seconds of work. It has caught up when (1 − u) × t = outage + luck × √t, a quadratic equation in √t.
	d := b.demand
	batch := float64(routers.DefaultUnkeyed(b.traffic.Digests.Client()).BatchBytes) / d.meanRecord().Bytes
	variance := batch * u / (d.serviceRate() * float64(c.threads))
	luck := math.Sqrt(2 * math.Log(float64(c.consumers)) * variance)
	root := (luck + math.Sqrt(luck*luck+4*(1-u)*outage)) / (2 * (1 - u))
	return max(1, c.slowdown) * (root*root - outage)
}

// shortRetention returns a blocker if the topic would delete records before the group has recovered from the demand's outage.
// Only a group that starts at once and never falls back reads each record before it is older than the outage, so the retention
// must also cover the time to catch up.
func (d *Demand) shortRetention() []finding.Finding {
	needed := d.OutageSeconds + d.DrainSeconds
	if d.OutageSeconds == 0 || d.RetentionSeconds == 0 || d.RetentionSeconds >= needed || d.Compacted {
		return nil
	}
	return []finding.Finding{{
		Code: finding.ShortRetention, Severity: finding.Blocker,
		Value: d.RetentionSeconds, Limit: needed, Duration: time.Duration(d.OutageSeconds * 1e9),
	}}
}
