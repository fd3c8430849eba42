package plan

import (
	"cmp"
	"math"
	"slices"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/traffic"
)

func TestSizesOfAGroup(t *testing.T) {
	for _, c := range []struct {
		a    allocation
		want []int // members, members with one down, threads each, partitions each
	}{
		{setup(7, 3, 2), []int{3, 2, 2, 3}},
		{setup(6, 7, 1), []int{7, 6, 1, 1}},
		{setup(6, 1, 1), []int{1, 1, 1, 6}},
		{shareGroup(4, 2), []int{8, 4, 1, 1}},
		{shareGroup(4, 1), []int{4, 3, 1, 1}},
	} {
		down := c.a.oneDown()
		assert.DeepEqual(t, []int{c.a.members(), down.members(), c.a.threadsEach(), c.a.partitionsPerConsumer()}, c.want)
	}
}

func TestUtilisationOfConsumers(t *testing.T) {
	p := withRates(t, Demand{}, 60, 30, 20, 6)
	assert.DeepEqual(t, p.consumerLoads(setup(4, 2, 1)), []float64{0.9, 0.26}, rounding)
	assert.DeepEqual(t, p.consumerLoads(setup(4, 2, 2)), []float64{0.6, 0.2}, rounding) // Each key has only one thread.
	assert.DeepEqual(t, p.consumerLoads(shareGroup(2, 2)), []float64{0.4, 0.18}, rounding)
	assert.DeepEqual(t, p.largestKeyRates(setup(2, 2, 1, route{0, []int{0, 1}})), []float64{30, 30}, rounding)
	assert.DeepEqual(t, p.busiestKey(withoutKeys(2))+p.busiestKey(shareGroup(2, 2)), 0.0, rounding)
	assert.DeepEqual(t, p.writeUtilisation(keyHash(4)), 0.0, rounding)

	assert.DeepEqual(t, *p.utilisationOneDown(setup(4, 2, 1)), 1.16, rounding)
	assert.DeepEqual(t, *p.utilisationOneDown(setup(4, 5, 1)), 0.6, rounding)
	assert.Check(t, p.utilisationOneDown(setup(4, 1, 1)) == nil)
	assert.Check(t, p.survives(keyHash(4)) && !p.survives(keyHash(2)) && !p.survives(keyHash(1)))
	for consumers, want := range map[int][]float64{4: {4, 0.9}, 5: {5, 0.6}, 6: {4, 0.6}} {
		today := with(p.model, func(d *Demand) { d.Consumers = consumers })
		assert.DeepEqual(t, []float64{float64(today.groupSize(keyHash(4))), *today.utilisationOneDown(keyHash(4))}, want, rounding)
		assert.Equal(t, today.groupSize(setup(4, 2, 1)), 2)
	}
}

func TestLoadsNameTheirLargestKey(t *testing.T) {
	p := withRates(t, Demand{}, 90, 20, 5, 4)
	salted := route{0, []int{0, 1, 3}}
	check := func(a allocation, want ...metrics.ConsumerLoad) {
		t.Helper()
		assert.DeepEqual(t, breakdown{p.model}.describeLoads(a, breakdown{p.model}.usages(a, breakdown{p.model}.hotKeys())), want, rounding)
	}
	load := func(utilisation, hot float64, partitions ...int) metrics.ConsumerLoad {
		l := metrics.ConsumerLoad{Utilisation: utilisation, HotUtilisation: hot, Partitions: partitions}
		if hot > 0 {
			l.Key = nameAt(0)
		}
		return l
	}
	check(setup(4, 2, 1), load(1.1, 0.9, 0, 1), load(0.09, 0, 2, 3))
	check(setup(4, 2, 1, salted), load(0.8, 0.6, 0, 1), load(0.39, 0.3, 2, 3))
	check(setup(4, 2, 2, salted), load(0.4, 0.3, 0, 1), load(0.3, 0.3, 2, 3)) // The key's thread decides for the second.
	check(setup(1, 2, 1), load(1.19, 0.9, 0), load(0, 0))
	check(shareGroup(1, 2), load(0.595, 0.45, 0), load(0.595, 0.45, 0))
	check(withoutKeys(1), load(1.19, 0.9, 0))
}

func TestHashedNullKeyCanBeTheLargest(t *testing.T) {
	input := listOf(t, entry{records: 15e9}, entry{key: keyAt(0), records: 5e9})
	p := plannerOn(t, topicWith(t, "librdkafka-murmur2"), Demand{PeakRate: 200}, input)
	key, rate := p.largestKey()
	assert.DeepEqual(t, []any{key, rate}, []any{p.traffic.Null, 150.0}, rounding)
	assert.DeepEqual(t, []Obstacle{p.whyNoSize(Salted), p.whyNoSize(ShareGroup)}, []Obstacle{KeyTooLarge, Overloaded})
	assert.DeepEqual(t, p.trials().windows[0].keys, []trialKey{{1, 0, 150}, {0, 1, 50}}, rounding)
	assert.Check(t, !slices.Contains(p.trials().keepsName[1], false))
	_, rate = plannerOf(t, Demand{PeakRate: 200}, input).largestKey()
	assert.DeepEqual(t, rate, 50.0, rounding)
}

func TestLoadsOverTimeHaveTodaysUtilisation(t *testing.T) {
	for name, input := range map[string]*traffic.Traffic{"counts by minute": withBurst(t), "trace": singly(withBurst(t))} {
		for _, d := range []Demand{{}, {PeakRate: 900}, {Consumers: 2}, {Threads: 2, PerThread: true}} {
			d.Partitions, d.ConsumerRate = 4, 10
			today := plannerOf(t, d, input)
			d.GrowthPerYear, d.HorizonYears = 1, 1
			grown := plannerOf(t, d, input)
			var highest []float64
			for _, row := range (reviewer{grown}).loadsOverTime(grown.today()).Cells {
				row = slices.DeleteFunc(row, func(c metrics.TimelineCell) bool { return math.IsNaN(c.Utilisation) })
				highest = append(highest, slices.MaxFunc(row, func(a, b metrics.TimelineCell) int {
					return cmp.Compare(a.Utilisation, b.Utilisation)
				}).Utilisation)
			}
			assert.Check(t, slices.Equal(highest, today.consumerLoads(today.today())), "%s, %+v: %v", name, d, highest)
		}
	}
	steady := withRates(t, Demand{Partitions: 2}, 1, 1)
	assert.Check(t, reviewer{steady}.loadsOverTime(steady.today()) == nil)
}
