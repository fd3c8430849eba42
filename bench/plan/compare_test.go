package plan

import (
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/assignor"
)

func TestLengthOfAComparison(t *testing.T) {
	for _, c := range []struct {
		rate, consumerRate float64
		partitions         int
		seconds            float64
	}{
		{1234.56, 1000, 12, 60},
		{30_000, 10_000, 12, 13}, // 400,000 records
		{10, 4, 12, 600},         // 2,000 records for each of three consumers
		{10, 4, 2, 400},
		{1000, 1, 8000, 1000}, // a million records
	} {
		e, err := withRates(t, Demand{ConsumerRate: c.consumerRate, MaxSimulatedRecords: -1}, c.rate).compare(1, c.partitions)
		assert.NilError(t, err)
		assert.DeepEqual(t, []float64{e.Traffic.Rate, e.Traffic.Duration.Seconds(), e.Warmup.Seconds()},
			[]float64{c.rate, c.seconds, c.seconds / 10}, rounding)
		assert.Check(t, e.Peak == e.Traffic.Duration && !e.OneWindow)
	}
	_, err := withRates(t, Demand{}, 1).compare(8001)
	assert.ErrorContains(t, err, "use at most 8000")
	e, err := inventedKeys(t, Demand{Rate: 1.0 / 3, Assignor: assignor.Sticky}, 7).compare(4)
	assert.NilError(t, err)
	assert.Check(t, e.Traffic.Keys == nil && e.Traffic.Users.Count == 7 && e.Assignor == assignor.Sticky)
	assert.DeepEqual(t, e.Traffic.Rate, 0.333333, rounding)
	e, err = plannerOf(t, Demand{}, singly(withBurst(t))).compare(4)
	assert.NilError(t, err)
	assert.Check(t, e.Traffic.Replays() && !e.OneWindow && e.Warmup == 0)
}

func experimentOn(c *Comparison, partitions int, s strategy.Strategy) *bench.Experiment {
	return &bench.Experiment{
		Traffic: new(*c.Traffic), Topic: c.planner.source.Resized(partitions), Strategies: []strategy.Strategy{s},
		Group: bench.Group{Service: sim.Service{Rate: c.planner.demand.ConsumerRate}},
	}
}

func TestFocusFindsTheWorstWindows(t *testing.T) {
	// Key 0 has 60/s in one minute. In the other, two keys of partition 1 have 45/s each.
	first, second := []float64{60, 5, 0, 0}, []float64{10, 45, 0, 45}
	c, err := plannerOf(t, Demand{MaxSimulatedRecords: -1}, byMinute(t, first, second)).compare(2)
	assert.NilError(t, err)
	assert.DeepEqual(t, []any{c.OneWindow, c.Traffic.Duration, ratesIn(c.Traffic)}, []any{true, time.Minute, second}, rounding)
	focus := func(change func(*bench.Experiment)) (rates [][]float64) {
		e := *experimentOn(c, 4, &strategy.KeyHash{})
		change(&e)
		list, err := c.Focus(&e)
		assert.NilError(t, err)
		for _, focused := range list {
			if focused != &e {
				assert.Check(t, focused.Excerpt.Peaks == c.planner.largest)
				assert.DeepEqual(t, focused.Excerpt.OfPeak, focused.Traffic.Rate/e.Traffic.Rate, rounding)
				rates = append(rates, ratesIn(focused.Traffic))
			}
		}
		return rates
	}
	assert.DeepEqual(t, focus(func(e *bench.Experiment) { e.Traffic.Rate *= 2 }), [][]float64{{120, 10, 0, 0}}, rounding)
	assert.DeepEqual(t, focus(func(e *bench.Experiment) { e.Group.Consumers = 1 }), [][]float64{second}, rounding)
	// At 60/s, key 0 is within the aim and stays whole. At twice the rate it is split, like the two others.
	chosen := func(factor float64) [][]float64 {
		return focus(func(e *bench.Experiment) {
			e.Strategies[0] = &strategy.Salted{Chosen: true}
			e.Traffic.Rate *= factor
		})
	}
	assert.DeepEqual(t, chosen(1), [][]float64{first}, rounding)
	assert.DeepEqual(t, chosen(2), [][]float64{{20, 90, 0, 90}}, rounding)
	assert.DeepEqual(t, focus(func(e *bench.Experiment) { e.Strategies[0] = &strategy.Isolated{Topic: "hot"} }),
		[][]float64{first}, rounding)
	assert.Check(t, focus(func(e *bench.Experiment) { e.Strategies[0] = &strategy.Quota{} }) == nil)
	assert.Check(t, focus(func(e *bench.Experiment) { e.Traffic.Key = traffic.ByTenant }) == nil)
	assert.Check(t, focus(func(e *bench.Experiment) { e.Traffic.Hot = []traffic.HotKey{{}} }) == nil)
	assert.Check(t, focus(func(e *bench.Experiment) { e.Topic.Client = topicWith(t, "sarama").Client }) == nil)
}

func TestFocusAddsTheWindowOfASaltedKey(t *testing.T) {
	burst, busy := []float64{90, 1, 1, 1, 1, 1}, []float64{0, 20, 20, 20, 20, 20}
	input := byMinute(t, burst, busy)
	compared, err := plannerOf(t, Demand{}, input).compare(2)
	assert.NilError(t, err)
	a := saved(Demand{Rate: 1, ConsumerRate: 100}, 2, Proposal{Choice: Salted, Consumers: 2})
	a.Routing, a.Window = deployedTable(Salted, 2, 0, 1).Routing, new(Window)
	planned, err := a.Experiment(input, partition.Topic{})
	assert.NilError(t, err)
	for _, c := range []*Rerun{{experimentOn(compared, 2, &strategy.Salted{Chosen: true}), compared.Windows}, planned} {
		list, err := c.Focus(c.Experiment)
		assert.NilError(t, err)
		assert.Equal(t, len(list), 2)
		assert.DeepEqual(t, [][]float64{ratesIn(list[0].Traffic), ratesIn(list[1].Traffic)}, [][]float64{busy, burst}, rounding)
	}
}

func TestRoutesOfAStrategy(t *testing.T) {
	p := withRates(t, Demand{}, 60, 4, 36)
	for s, want := range map[strategy.Strategy][]float64{ // The last rate is outside the topic.
		&strategy.Overflow{}:                                           {96, 4, 0},
		&strategy.Pinned{}:                                             {60, 40, 0},
		&strategy.Isolated{}:                                           {60, 40, 0},
		&strategy.Salted{Chosen: true}:                                 {60, 40, 0},
		&strategy.Isolated{Topic: "hot"}:                               {0, 4, 60},
		&strategy.Isolated{Topic: "hot", Partitions: 1}:                {0, 4, 96},
		&strategy.Isolated{Topic: "hot", Partitions: 1, TopicSalts: 2}: {0, 4, 96},
	} {
		a, elsewhere, err := p.routedBy(s, keyHash(2), 100)
		assert.NilError(t, err)
		assert.DeepEqual(t, append(p.partitionRates(a)[0], elsewhere...), want, rounding)
	}
}
