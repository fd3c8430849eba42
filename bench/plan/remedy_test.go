package plan_test

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition/keytable"
)

// colliding returns 25,000 records. Two keys on the first of 4 partitions have a fifth each.
func colliding(t *testing.T) map[string]int64 {
	records := users(1500)
	records[keyOn(t, "a", 0, 4)] = 5000
	records[keyOn(t, "b", 0, 4)] = 5000
	return records
}

// Each remedy is the cheapest somewhere. Consumers process 1,000/s.
func TestRecommendation(t *testing.T) {
	even, whale := weighted(t, users(5000)), withWhale(t, 1000, 0.5)
	for _, c := range []struct {
		want   plan.Choice
		keys   *keytable.Table
		demand plan.Demand
	}{
		{plan.Today, even, plan.Demand{PeakRate: 5000, Partitions: 12, PerThread: true}},
		{plan.Consumers, even, plan.Demand{PeakRate: 4000, Partitions: 12, Consumers: 4}},
		{plan.Threads, even, plan.Demand{PeakRate: 5000, Partitions: 4, PerThread: true}},
		{plan.Partitions, even, plan.Demand{PeakRate: 5000, Partitions: 4}},
		{plan.Pinned, weighted(t, colliding(t)), plan.Demand{PeakRate: 2300, Partitions: 4, MaxPartitions: 4}},
		{plan.Isolated, withWhale(t, 5000, 0.33), plan.Demand{PeakRate: 2900, Partitions: 12}},
		{plan.Overflow, whale, plan.Demand{PeakRate: 4000, Partitions: 12, AllowReorder: true}},
		{plan.NoKey, whale, plan.Demand{PeakRate: 4000, Partitions: 12, Unordered: true}},
		{plan.ShareGroup, even, plan.Demand{PeakRate: 5000, Partitions: 4, Unordered: true}},
	} {
		c.demand.ConsumerRate = 1000
		a := advise(t, c.keys, c.demand)
		assert.Check(t, a.Plans[0].Choice == c.want && a.Plans[0].Feasible, "want %s: %s", c.want, summary(a))
		for _, p := range a.Plans {
			assert.Check(t, !p.Feasible || p.Cost >= a.Plans[0].Cost, summary(a))
			assert.Check(t, !p.Feasible || !p.Choice.IgnoresOrder() || c.demand.Unordered, summary(a))
		}
	}
}

// Without a key, any thread can take any record. So the simulation must not queue the records of the former hot key.
func TestNoKeyFreesTheThreads(t *testing.T) {
	d := plan.Demand{PeakRate: 2000, ConsumerRate: 50, PerThread: true, Partitions: 3, Unordered: true}
	keys := withWhale(t, 2000, 0.25)
	a := advise(t, keys, d)
	p := a.Plans[0]
	assert.Assert(t, p.Choice == plan.NoKey && p.Feasible && p.Partitions == 3, summary(a))
	simulated := rerun(t, a, &traffic.Traffic{Keys: keys})
	assert.Check(t, scalar.EqualWithinRel(simulated.MeanUtilisation, p.Utilisation, 0.05), simulated.MeanUtilisation)
	assert.Check(t, *simulated.LatencyP99Seconds < 1, *simulated.LatencyP99Seconds)
}

// Each limit is the only reason for a refusal, or for added partitions.
func TestBindingLimit(t *testing.T) {
	keys := weighted(t, users(5000))
	for want, d := range map[plan.Limit]plan.Demand{
		plan.MaxThreadsLimit:    {Partitions: 3, ConsumerRate: 50, PerThread: true},
		plan.PartitionLimit:     {Partitions: 3, ConsumerRate: 5000, RecordBytes: 8000},
		plan.MaxConsumersLimit:  {Partitions: 12, ConsumerRate: 1000, Consumers: 2, MaxConsumers: 4},
		plan.MaxPartitionsLimit: {Partitions: 3, ConsumerRate: 1000, MaxPartitions: 5},
		plan.CountLimit:         {Partitions: 3, ConsumerRate: 1000, To: 5},
		plan.RecoveryLimit:      {Partitions: 12, ConsumerRate: 1000, Compacted: true, OutageSeconds: 3600, DrainSeconds: 1800},
	} {
		d.PeakRate = 6000
		a := advise(t, keys, d)
		assert.Assert(t, a.Binding != nil, "%s: %s", want, summary(a))
		assert.Check(t, a.Binding.Limit == want && a.Binding.Plan.Feasible, "got %s, want %s", a.Binding.Limit, want)
		if a.Plans[0].Feasible {
			assert.Check(t, a.Plans[0].Partitions > d.Partitions && a.Binding.Plan.Partitions == d.Partitions, summary(a))
		}
	}
}

// The recommendation changes where the plan has said so.
func TestRateAtWhichToAct(t *testing.T) {
	keys, d := weighted(t, users(20_000)), plan.Demand{PeakRate: 9400, ConsumerRate: 1000, Partitions: 12}
	a := advise(t, keys, d)
	h := a.Plans[0].Headroom
	assert.Assert(t, a.Plans[0].Choice == plan.Today && h.Rate < d.PeakRate && h.ActRate > d.PeakRate, "%+v: %s", h, summary(a))
	for factor, keeps := range map[float64]bool{0.999: true, 1.01: false} {
		d.PeakRate = factor * h.ActRate
		assert.Equal(t, advise(t, keys, d).Plans[0].Choice == plan.Today, keeps)
	}
}

func TestKeyMistakes(t *testing.T) {
	d := plan.Demand{PeakRate: 1000, ConsumerRate: 2000, Partitions: 6}
	records := users(1000)
	records[""] = 5000
	assert.Check(t, finding.Has(advise(t, weighted(t, records), d).Findings, finding.SuspectKey))
	assert.Check(t, finding.Has(advise(t, withWhale(t, 1000, 0.95), d).Findings, finding.SuspectKey))
	assert.Check(t, !finding.Has(advise(t, withWhale(t, 1000, 0.5), d).Findings, finding.SuspectKey))

	// Hashing must keep any two of 30 keys apart, which takes far more consumers than the 25 for even load.
	few := users(30)
	for key := range few {
		few[key] = 1e6
	}
	d = plan.Demand{PeakRate: 16_000, ConsumerRate: 1000, MaxPartitions: 1000, Choice: plan.Partitions}
	assert.Equal(t, advise(t, weighted(t, users(20_000)), d).Need.EvenConsumers, 0)
	a := advise(t, weighted(t, few), d)
	assert.Check(t, a.Need.EvenConsumers == 25 && a.Plans[0].Consumers > 60, "%d: %s", a.Need.EvenConsumers, summary(a))
}

// A thread handles 50/s, and the topic has 2,000/s.
func TestThreads(t *testing.T) {
	d := plan.Demand{PeakRate: 2000, ConsumerRate: 50, PerThread: true, MaxThreads: 1000}
	keys := withWhale(t, 20_000, 39.0/2000)
	a := advise(t, keys, d)
	p := a.Plans[0]
	assert.Assert(t, p.Choice == plan.Threads && p.Feasible && p.KeepsOrder, summary(a))
	assert.Check(t, p.Consumers*p.Threads >= 50 && p.Utilisation > 0.779 && p.Utilisation <= 0.82, summary(a))

	a = advise(t, withWhale(t, 20_000, 60.0/2000), d)
	assert.Equal(t, planFor(t, a, plan.Threads).Obstacle, plan.KeyTooLarge)
	assert.Check(t, !a.Plans[0].Feasible && scalar.EqualWithinRel(a.Oversized.Utilisation, 1.2, 0.001), summary(a))

	d.PerThread = false
	assert.Equal(t, advise(t, keys, d).Find(plan.Threads).Choice, plan.Choice(""))
}

// The first of 4 partitions has 137% of a consumer. More partitions, a table or threads would each help.
func TestKeysMustStay(t *testing.T) {
	keys := weighted(t, colliding(t))
	for _, d := range []plan.Demand{{Compacted: true}, {Joined: true}} {
		d.PeakRate = 2500
		d.ConsumerRate = 1000
		d.AllowReorder = true
		a := advise(t, keys, d)
		assert.Check(t, a.Plans[0].Choice == plan.Partitions && a.Plans[0].Feasible, "a new topic: %s", summary(a))

		d.Partitions = 4
		a = advise(t, keys, d)
		assert.Check(t, !a.Plans[0].Feasible, summary(a))
		for _, choice := range []plan.Choice{plan.Partitions, plan.Pinned, plan.Overflow, plan.NoKey} {
			assert.Equal(t, planFor(t, a, choice).Obstacle, plan.KeysMustStay, choice)
		}

		// In a share group, a key keeps its partition, but not the member that has its state.
		unordered := d
		unordered.Unordered = true
		assert.Equal(t, advise(t, keys, unordered).Find(plan.ShareGroup).Feasible, d.Compacted)

		d.PerThread = true
		a = advise(t, keys, d)
		p := a.Plans[0]
		assert.Check(t, p.Choice == plan.Threads && p.Feasible && p.Partitions == 4 && *p.KeysMovedShare == 0, summary(a))
	}
}

// One key needs 88% of a consumer.
func TestOrderOutweighsTheLimit(t *testing.T) {
	keys, d := withWhale(t, 5000, 0.22), plan.Demand{PeakRate: 4000, ConsumerRate: 1000}
	a := advise(t, keys, d)
	p := a.Plans[0]
	assert.Assert(t, p.Feasible && p.KeepsOrder && p.Utilisation > 0.879 && p.Utilisation < 1, summary(a))
	warning, _ := finding.Find(a.Findings, finding.AboveLimit)
	assert.Check(t, scalar.EqualWithinRel(warning.Value, p.Utilisation, 1e-9) && warning.Limit == 0.8, "%+v", warning)
	assert.Check(t, a.Oversized == nil)
	assertFitsOwnInput(t, a, &traffic.Traffic{Keys: keys})

	d.Choice = plan.Overflow
	a = advise(t, keys, d)
	assert.Check(t, a.Plans[0].Utilisation <= 0.8 && !finding.Has(a.Findings, finding.AboveLimit), summary(a))
}

// Three consumers would be enough for 1,000/s, also while one is down.
func TestGroupNeverShrinks(t *testing.T) {
	for today, want := range map[int]int{0: 12, 5: 5} {
		d := plan.Demand{PeakRate: 1000, ConsumerRate: 1000, Partitions: 12, Consumers: today}
		a := advise(t, weighted(t, users(5000)), d)
		p := a.Plans[0]
		assert.Check(t, p.Choice == plan.Today && p.Consumers == want, summary(a))
		assert.Equal(t, p.Headroom.FewestConsumers, 3)
	}
}

// The topic has 100 MB/s, for which two consumers are enough. A partition may use 80% of its rate.
func TestPartitionLimit(t *testing.T) {
	keys := weighted(t, users(5000))
	for name, c := range map[string]struct {
		demand plan.Demand
		bound  int
		limit  plan.Limit
	}{
		"bytes":   {plan.Demand{By: placement.Bytes, PeakRate: 100e6, ConsumerRate: 100e6}, 13, plan.PartitionLimit},
		"records": {plan.Demand{PeakRate: 10_000, ConsumerRate: 10_000, RecordBytes: 10_000}, 13, plan.PartitionLimit},
		"a stated rate": {
			plan.Demand{PeakRate: 10_000, ConsumerRate: 10_000, PartitionRate: units.Rate{PerSecond: 2000}},
			7, plan.PartitionLimit,
		},
		"no sizes": {plan.Demand{PeakRate: 10_000, ConsumerRate: 10_000}, 2, plan.ConsumerLimit},
	} {
		a := advise(t, keys, c.demand)
		p := a.Plans[0]
		assert.Check(t, p.Feasible && p.Partitions >= 2*c.bound && p.Consumers <= 3, "%s: %s", name, summary(a))
		c.demand.To = c.bound + 2
		decidedBy := advise(t, keys, c.demand).Plans[0].DecidedBy
		assert.Check(t, a.Need.Partitions == c.bound && decidedBy == c.limit, "%s: %+v, %s", name, a.Need, decidedBy)
	}
}

// At the rate that the headroom names, the busiest consumer is at the limit. With the new key, it is just full.
func TestHeadroom(t *testing.T) {
	for choice, d := range map[plan.Choice]plan.Demand{
		plan.Partitions: {ConsumerRate: 1000},
		plan.Pinned:     {ConsumerRate: 1000},
		plan.Threads:    {ConsumerRate: 900, PerThread: true},
	} {
		d.PeakRate = 2500
		d.Partitions = 4
		d.Choice = choice
		records := colliding(t)
		keys := weighted(t, records)
		a := advise(t, keys, d)
		p := a.Plans[0]
		assert.Assert(t, p.Choice == choice && p.Feasible, summary(a))
		h := p.Headroom
		grown := simulate(t, a, p, steady(keys, h.Rate, 200_000))
		assert.Check(t, scalar.EqualWithinRel(grown.MeanUtilisation, 0.8, 0.03), "%s: %.3f at %.0f/s", choice, grown.MeanUtilisation, h.Rate)

		// Ten records of the sample stand for 1/s.
		busiest := func(records map[string]int64) float64 {
			loads, err := routedLoads(a.Routing, weighted(t, records))
			assert.NilError(t, err)
			owners, sums := rangeOwners(p.Partitions, p.Consumers), make([]float64, p.Consumers)
			for i, load := range loads {
				sums[owners[i]] += load / 10
			}
			return slices.Max(sums)
		}
		capacity := d.ConsumerRate * float64(p.Threads)
		worst := h.NewKeyRate / d.ConsumerRate
		for i := range p.Partitions {
			more := maps.Clone(records)
			more[keyOn(t, "new", i, p.Partitions)] = int64(10 * h.NewKeyRate)
			worst = max(worst, busiest(more)/capacity)
		}
		assert.Check(t, scalar.EqualWithinRel(worst, 1, 0.001), "%s: %.3f with a new key of %.0f/s", choice, worst, h.NewKeyRate)

		arrived := busiest(records) * (3600 + *h.CatchUpSeconds)
		assert.Check(t, scalar.EqualWithinRel(capacity**h.CatchUpSeconds, arrived, 0.001), "%s: %.0f s", choice, *h.CatchUpSeconds)
	}
}

// A key of 1,500/s shares a consumer of 1,000/s with a quarter of the other 1,000/s. After a minute, that consumer
// has 45,000 records left.
func TestOversizedKeyWaits(t *testing.T) {
	keys := withWhale(t, 5000, 0.6)
	a := advise(t, keys, plan.Demand{PeakRate: 2500, ConsumerRate: 1000, Partitions: 4})
	o := a.Oversized
	assert.Check(t, o.PeakSeconds == 60 && scalar.EqualWithinRel(o.WaitSeconds, 45, 0.03), "%+v", o)
	today := planFor(t, a, plan.Today)
	assert.Check(t, scalar.EqualWithinRel(*today.DelayedKeyShare, 0.25, 0.1), *today.DelayedKeyShare)

	longest := *simulate(t, a, today, &traffic.Traffic{Keys: keys, Rate: 2500, Duration: time.Minute}).LatencyMaxSeconds
	assert.Check(t, scalar.EqualWithinRel(longest, o.WaitSeconds, 0.05), "the last record waits %.1f s", longest)
}

// One key has 1% of the records and half of the 30 MB/s.
func TestPartitionLimitCountsRealBytes(t *testing.T) {
	keys := new(keytable.Table)
	for i := range 990 {
		_, err := keys.Add(fmt.Append(nil, "user-", i), 1000, 1e6, 0)
		assert.NilError(t, err)
	}
	_, err := keys.Add([]byte("fat"), 10_000, 990e6, 0)
	assert.NilError(t, err)
	a := advise(t, keys, plan.Demand{Partitions: 6, PeakRate: 30e6 / 1980, ConsumerRate: 10_000})
	assert.Equal(t, a.Plans[0].Obstacle, plan.KeyTooLarge)
	assert.Equal(t, a.Oversized.Limit, plan.PartitionLimit)
	assert.Assert(t, scalar.EqualWithinRel(a.Oversized.Utilisation, 1.5, 0.01), a.Oversized.Utilisation)
}

// Salting with threads fits today's topic, and overflow would need a partition for each thread. But a list of keys can go
// stale, which is the greater cost for a topic that has the work of 125 of today's consumers.
func TestSaltingCanSaveThePartitionsOfOverflow(t *testing.T) {
	d := plan.Demand{Partitions: 12, PeakRate: 5000, ConsumerRate: 50, PerThread: true, AllowReorder: true, MaxPartitions: 1000}
	for threads, want := range map[int]plan.Choice{1: plan.Overflow, 16: plan.Salted} {
		d.Threads = threads
		a := advise(t, withWhale(t, 10_000, 0.05), d)
		assert.Check(t, a.Plans[0].Choice == want && planFor(t, a, plan.Salted).Partitions == 12, summary(a))
		assert.Check(t, planFor(t, a, plan.Overflow).Partitions > 100, summary(a))
	}
}

// A feasible plan has exactly the proposed count, even if today's would do.
func TestProposedCount(t *testing.T) {
	even := weighted(t, users(5000))
	for _, c := range []struct {
		want     plan.Choice
		obstacle plan.Obstacle
		keys     *keytable.Table
		demand   plan.Demand
	}{
		{plan.Partitions, "", even, plan.Demand{PeakRate: 1000, To: 7}},
		{plan.Partitions, "", even, plan.Demand{PeakRate: 2000, To: 7, PerThread: true}},
		{plan.Threads, "", even, plan.Demand{PeakRate: 9000, To: 7, PerThread: true}},
		{plan.Today, "", even, plan.Demand{PeakRate: 1000, To: 4}},
		{plan.Pinned, "", weighted(t, colliding(t)), plan.Demand{PeakRate: 2300, To: 4}},
		{plan.Overflow, "", withWhale(t, 1000, 0.5), plan.Demand{PeakRate: 4000, To: 11, AllowReorder: true}},
		{plan.Partitions, plan.Overloaded, even, plan.Demand{PeakRate: 9000, To: 7}},
		{plan.Partitions, plan.KeysMustStay, even, plan.Demand{PeakRate: 1000, To: 8, Compacted: true}},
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
		if c.obstacle == plan.Overloaded { // 9,000/s at 80% needs 11.25 partitions.
			assert.Check(t, a.Binding.Limit == plan.CountLimit && a.Binding.Plan.Partitions >= 12, "%+v", a.Binding)
		}
	}
}
