package plan_test

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
)

// colliding returns 25,000 records. Two keys on the first of 4 partitions have a fifth each.
func colliding(t *testing.T) map[string]int64 {
	records := users(1500)
	records[keyOn(t, "a", 0, 4)] = 5000
	records[keyOn(t, "b", 0, 4)] = 5000
	return records
}

// The first remedy that fits is recommended, although the next one fits too.
func TestLeastChangeComesFirst(t *testing.T) {
	even := weighted(t, users(5000))
	for _, c := range []struct {
		want, next plan.Choice
		keys       *partition.KeyTable
		demand     plan.Demand
	}{
		{plan.Unchanged, plan.Threads, even, plan.Demand{Rate: 5000, Partitions: 12, PerThread: true}},
		{plan.Threads, plan.Partitions, even, plan.Demand{Rate: 5000, Partitions: 4, PerThread: true}},
		{plan.Partitions, plan.Threads, even, plan.Demand{Rate: 5000, PerThread: true}},
		{plan.Partitions, plan.Pinned, weighted(t, colliding(t)), plan.Demand{Rate: 2500, Partitions: 4}},
		{
			plan.Pinned, plan.Overflow, weighted(t, colliding(t)),
			plan.Demand{Rate: 2500, Partitions: 4, MaxPartitions: 4, AllowReorder: true},
		},
		{plan.Overflow, plan.Salted, withWhale(t, 1000, 0.5), plan.Demand{Rate: 4000, AllowReorder: true}},
	} {
		c.demand.ConsumerRate = 1000
		a := advise(t, c.keys, c.demand)
		assert.Check(t, a.Plans[0].Choice == c.want && a.Plans[0].Feasible && planFor(t, a, c.next).Feasible,
			"want %s before %s: %s", c.want, c.next, summary(a))
		assert.Check(t, !planFor(t, a, plan.ShareGroup).Feasible, "a share group must be selected")
	}
}

// More change must save two thirds of the consumers, and more than 20. A thread can take 80/s.
func TestLargeSavingJustifiesMoreChange(t *testing.T) {
	keys := weighted(t, users(20_000))
	for _, c := range []struct {
		rate    float64
		threads int
		want    plan.Choice
	}{
		{5000, 5, plan.Threads},     // about 14 consumers instead of 70
		{5000, 2, plan.Partitions},  // about 35 instead of 70
		{1200, 32, plan.Partitions}, // 3 instead of about 16
	} {
		a := advise(t, keys, plan.Demand{Rate: c.rate, ConsumerRate: 100, PerThread: true, MaxThreads: c.threads})
		assert.Check(t, a.Plans[0].Choice == c.want && planFor(t, a, plan.Threads).Feasible, "%+v: %s", c, summary(a))
	}
}

// A thread handles 50/s, and the topic has 2,000/s.
func TestThreads(t *testing.T) {
	d := plan.Demand{Rate: 2000, ConsumerRate: 50, PerThread: true, MaxThreads: 1000}
	keys := withWhale(t, 20_000, 39.0/2000)
	a := advise(t, keys, d)
	p := a.Plans[0]
	assert.Assert(t, p.Choice == plan.Threads && p.Feasible && p.KeepsOrder, summary(a))
	assert.Check(t, p.Consumers >= 3 && p.Partitions >= 2*p.Consumers, "the group cannot lose or gain a consumer")
	assert.Check(t, p.Consumers*p.Threads >= 50 && p.Utilisation > 0.779 && p.Utilisation <= 0.8, summary(a))

	a = advise(t, withWhale(t, 20_000, 60.0/2000), d)
	assert.Equal(t, planFor(t, a, plan.Threads).Obstacle, plan.KeyTooLarge)
	assert.Check(t, !a.Plans[0].Feasible && near(a.Oversized.Utilisation, 1.2, 0.001), summary(a))

	d.PerThread = false
	assert.Equal(t, planFor(t, advise(t, keys, d), plan.Threads).Obstacle, plan.NeedsProcessingTime)
}

// The first of 4 partitions has 137% of a consumer. More partitions, a table or threads would each help.
func TestKeysMustStay(t *testing.T) {
	keys := weighted(t, colliding(t))
	for _, d := range []plan.Demand{{Compacted: true}, {Joined: true}} {
		d.Rate = 2500
		d.ConsumerRate = 1000
		d.AllowReorder = true
		a := advise(t, keys, d)
		assert.Check(t, a.Plans[0].Choice == plan.Partitions && a.Plans[0].Feasible, "a new topic: %s", summary(a))

		d.Partitions = 4
		a = advise(t, keys, d)
		assert.Check(t, !a.Plans[0].Feasible, summary(a))
		for _, choice := range []plan.Choice{plan.Partitions, plan.Pinned, plan.Overflow} {
			assert.Equal(t, planFor(t, a, choice).Obstacle, plan.KeysMustStay, choice)
		}

		d.PerThread = true
		a = advise(t, keys, d)
		p := a.Plans[0]
		assert.Check(t, p.Choice == plan.Threads && p.Feasible && p.Partitions == 4 && *p.KeysMovedShare == 0, summary(a))
	}
}

// One key needs 88% of a consumer.
func TestOrderOutweighsTheLimit(t *testing.T) {
	keys, d := withWhale(t, 5000, 0.22), plan.Demand{Rate: 4000, ConsumerRate: 1000}
	a := advise(t, keys, d)
	p := a.Plans[0]
	assert.Assert(t, p.Feasible && p.KeepsOrder && p.Utilisation > 0.879 && p.Utilisation < 1, summary(a))
	warning, _ := finding.Find(a.Findings, finding.AboveLimit)
	assert.Check(t, near(warning.Value, p.Utilisation, 1e-9) && warning.Limit == 0.8, "%+v", warning)
	assert.Check(t, a.Oversized == nil)
	assertFitsOwnInput(t, a, &traffic.Traffic{Keys: keys})

	d.AllowReorder = true
	a = advise(t, keys, d)
	assert.Check(t, a.Plans[0].Utilisation <= 0.8 && !finding.Has(a.Findings, finding.AboveLimit), summary(a))
}

// One key needs 82% of a consumer, so no plan is within the limit.
func TestAboveTheLimitGrowthComesLast(t *testing.T) {
	a := advise(t, withWhale(t, 5000, 0.4), plan.Demand{Rate: 2050, ConsumerRate: 1000, Partitions: 3})
	growth := planFor(t, a, plan.Partitions)
	assert.Assert(t, growth.Feasible && growth.Consumers < 25, summary(a))
	assert.Check(t, a.Plans[0].Choice == plan.Pinned && a.Plans[0].Utilisation < growth.Utilisation, summary(a))
}

// Two consumers would be enough for 1,000/s.
func TestGroupNeverShrinks(t *testing.T) {
	for today, want := range map[int]int{0: 12, 5: 5} {
		d := plan.Demand{Rate: 1000, ConsumerRate: 1000, Partitions: 12, Consumers: today}
		a := advise(t, weighted(t, users(5000)), d)
		p := a.Plans[0]
		assert.Check(t, p.Choice == plan.Unchanged && p.Consumers == want, summary(a))
		assert.Equal(t, p.Headroom.FewestConsumers, 2)
	}
}

// Each of five keys needs half a consumer, so that no two can share one.
func TestNoIdleConsumers(t *testing.T) {
	records := users(5)
	for key := range records {
		records[key] = 1e6
	}
	a := advise(t, weighted(t, records), plan.Demand{Rate: 2500, ConsumerRate: 1000})
	assert.Check(t, a.Plans[0].Feasible && a.Plans[0].Consumers == 5, summary(a))
	for _, p := range a.Plans {
		assert.Check(t, !p.Feasible || p.Consumers <= 5, summary(a))
	}
}

// A partition can take two of 20 large keys. Three of them meet with a probability of about 1140/n², so that a
// risk of 5% needs about 150 partitions.
func TestSafeCountCanBeTooLarge(t *testing.T) {
	records := users(5000)
	for key := range users(20) {
		records[key] = 1e6
	}
	d := plan.Demand{Rate: 6000, ConsumerRate: 1000, MaxPartitions: 300, Choice: plan.Partitions}
	a := advise(t, weighted(t, records), d)
	p, m := a.Plans[0], a.Margin
	assert.Check(t, m.Safe.Partitions >= 120 && m.Safe.Partitions <= 180, "%+v", m.Safe)
	assert.Check(t, p.Feasible && p.Partitions <= 2*m.Smallest.Partitions, "%+v: %s", m.Smallest, summary(a))
	assert.Check(t, finding.Has(a.Findings, finding.LuckyHash))
}

// The topic has 100 MB/s, for which two consumers are enough. A partition may use 80% of its rate.
func TestPartitionLimit(t *testing.T) {
	keys := weighted(t, users(5000))
	for name, c := range map[string]struct {
		demand plan.Demand
		bound  int
		limit  plan.Limit
	}{
		"bytes":   {plan.Demand{By: placement.Bytes, Rate: 100e6, ConsumerRate: 100e6}, 13, plan.PartitionLimit},
		"records": {plan.Demand{Rate: 10_000, ConsumerRate: 10_000, RecordBytes: 10_000}, 13, plan.PartitionLimit},
		"a stated rate": {
			plan.Demand{Rate: 10_000, ConsumerRate: 10_000, PartitionRate: units.Rate{PerSecond: 2000}},
			7, plan.PartitionLimit,
		},
		"no sizes": {plan.Demand{Rate: 10_000, ConsumerRate: 10_000}, 2, plan.ConsumerLimit},
	} {
		a := advise(t, keys, c.demand)
		p := a.Plans[0]
		assert.Check(t, a.Need.Partitions == c.bound && p.DecidedBy == c.limit, "%s: %+v, %s", name, a.Need, p.DecidedBy)
		assert.Check(t, p.Feasible && p.Partitions >= c.bound && p.Consumers <= 3, "%s: %s", name, summary(a))
	}
}

// At each point that the headroom names, the busiest consumer is just full.
func TestHeadroom(t *testing.T) {
	for choice, d := range map[plan.Choice]plan.Demand{
		plan.Partitions: {ConsumerRate: 1000},
		plan.Pinned:     {ConsumerRate: 1000},
		plan.Threads:    {ConsumerRate: 900, PerThread: true},
	} {
		d.Rate = 2500
		d.Partitions = 4
		d.Choice = choice
		records := colliding(t)
		keys := weighted(t, records)
		a := advise(t, keys, d)
		p := a.Plans[0]
		assert.Assert(t, p.Choice == choice && p.Feasible, summary(a))
		h := p.Headroom
		grown := simulate(t, a, p, steady(keys, h.Rate, 200_000))
		assert.Check(t, near(grown.MeanUtilisation, 1, 0.03), "%s: %.3f at %.0f/s", choice, grown.MeanUtilisation, h.Rate)

		// Ten records of the sample stand for 1/s.
		busiest := func(records map[string]int64) (rate float64) {
			loads, err := a.Routing.Loads(weighted(t, records))
			assert.NilError(t, err)
			for _, owners := range assignments(p.Partitions, p.Consumers) {
				sums := make([]float64, p.Consumers)
				for i, load := range loads {
					sums[owners[i]] += load / 10
				}
				rate = max(rate, slices.Max(sums))
			}
			return rate
		}
		capacity := d.ConsumerRate * float64(p.Threads)
		worst := h.NewKeyRate / d.ConsumerRate
		for i := range p.Partitions - p.Reserved {
			more := maps.Clone(records)
			more[keyOn(t, "new", i, p.Partitions-p.Reserved)] = int64(10 * h.NewKeyRate)
			worst = max(worst, busiest(more)/capacity)
		}
		assert.Check(t, near(worst, 1, 0.001), "%s: %.3f with a new key of %.0f/s", choice, worst, h.NewKeyRate)

		arrived := busiest(records) * (3600 + *h.CatchUpSeconds)
		assert.Check(t, near(capacity**h.CatchUpSeconds, arrived, 0.001), "%s: %.0f s", choice, *h.CatchUpSeconds)
	}
}

// A key of 1,500/s shares a consumer of 1,000/s with a quarter of the other 1,000/s. After a minute, that consumer
// has 45,000 records left, or 30,000 without the other keys.
func TestOversizedKeyWaits(t *testing.T) {
	keys := withWhale(t, 5000, 0.6)
	a := advise(t, keys, plan.Demand{Rate: 2500, ConsumerRate: 1000, Partitions: 4})
	o := a.Oversized
	assert.Check(t, o.PeakSeconds == 60 && near(o.WaitSeconds, 45, 0.03) && near(o.AloneSeconds, 30, 1e-6), "%+v", o)
	assert.Check(t, near(o.NeighbourShare, 0.25, 0.1), "%+v", o)

	for want, sent := range map[float64]*traffic.Traffic{
		o.WaitSeconds:  {Keys: keys, Rate: 2500, Duration: time.Minute},
		o.AloneSeconds: {Keys: weighted(t, map[string]int64{"whale": 1}), Rate: 1500, Duration: time.Minute},
	} {
		longest := *simulate(t, a, planFor(t, a, plan.Unchanged), sent).LatencyMaxSeconds
		assert.Check(t, near(longest, want, 0.05), "the last record waits %.1f s, want %.1f s", longest, want)
	}
}

// With a key at 79%, the other keys of its partition must stay below 1%, which takes hundreds of partitions.
func TestKeyJustBelowTheLimit(t *testing.T) {
	a := advise(t, withWhale(t, 100_000, 0.79/6), plan.Demand{Rate: 6000, ConsumerRate: 1000, Choice: plan.Partitions})
	best := a.Plans[0]
	assert.Assert(t, best.Feasible && best.Partitions <= 60 && best.Utilisation <= 0.9, summary(a))
	assert.Assert(t, finding.Has(a.Findings, finding.AboveLimit))
}

// One key has 1% of the records and half of the 30 MB/s.
func TestPartitionLimitCountsRealBytes(t *testing.T) {
	keys := new(partition.KeyTable)
	for i := range 990 {
		_, err := keys.Add(fmt.Append(nil, "user-", i), 1000, 1e6, 0)
		assert.NilError(t, err)
	}
	_, err := keys.Add([]byte("fat"), 10_000, 990e6, 0)
	assert.NilError(t, err)
	a := advise(t, keys, plan.Demand{Partitions: 6, Rate: 30e6 / 1980, ConsumerRate: 10_000})
	assert.Equal(t, a.Plans[0].Obstacle, plan.KeyTooLarge)
	assert.Equal(t, a.Oversized.Limit, plan.PartitionLimit)
	assert.Assert(t, near(a.Oversized.Utilisation, 1.5, 0.01), a.Oversized.Utilisation)
}

// Salting with threads fits today's topic, and overflow would need a partition for each thread.
func TestSaltingCanSaveThePartitionsOfOverflow(t *testing.T) {
	d := plan.Demand{Partitions: 12, Rate: 5000, ConsumerRate: 50, PerThread: true, AllowReorder: true}
	d.MaxPartitions = 1000
	a := advise(t, withWhale(t, 10_000, 0.05), d)
	assert.Assert(t, a.Plans[0].Choice == plan.Salted && a.Plans[0].Partitions == 12, summary(a))
	assert.Assert(t, planFor(t, a, plan.Overflow).Feasible)
}

// A feasible plan has exactly the proposed count, even if today's would do, and plain hashing comes before threads.
func TestProposedCount(t *testing.T) {
	even := weighted(t, users(5000))
	for _, c := range []struct {
		want     plan.Choice
		obstacle plan.Obstacle
		keys     *partition.KeyTable
		demand   plan.Demand
	}{
		{plan.Partitions, "", even, plan.Demand{Rate: 1000, To: 7}},
		{plan.Partitions, "", even, plan.Demand{Rate: 4000, To: 7, PerThread: true}},
		{plan.Threads, "", even, plan.Demand{Rate: 9000, To: 7, PerThread: true}},
		{plan.Unchanged, "", even, plan.Demand{Rate: 1000, To: 4}},
		{plan.Pinned, "", weighted(t, colliding(t)), plan.Demand{Rate: 2500, To: 4}},
		{plan.Overflow, "", withWhale(t, 1000, 0.5), plan.Demand{Rate: 4000, To: 11, AllowReorder: true}},
		{plan.Partitions, plan.NeedsPartitions, even, plan.Demand{Rate: 9000, To: 7}},
		{plan.Partitions, plan.KeysMustStay, even, plan.Demand{Rate: 1000, To: 8, Compacted: true}},
	} {
		c.demand.ConsumerRate = 1000
		c.demand.Partitions = 4
		a := advise(t, c.keys, c.demand)
		best := a.Plans[0]
		assert.Check(t, best.Choice == c.want && best.Obstacle == c.obstacle && best.Partitions == c.demand.To,
			"%+v: %s", c.demand, summary(a))
		for _, p := range a.Plans {
			assert.Check(t, !p.Feasible || p.Partitions == c.demand.To, "%+v: %s", c.demand, summary(a))
		}
		if c.obstacle == plan.NeedsPartitions { // 9,000/s at 80% needs 11.25 partitions.
			assert.Check(t, a.Margin.Smallest.Partitions == 12, "%+v", a.Margin)
		}
	}
}
