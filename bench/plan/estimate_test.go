package plan

import (
	"math"
	"slices"
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
)

func TestLoadArithmetic(t *testing.T) {
	l := load{1, 2, 3}
	l.add(load{10, 20, 30}, 0.5)
	assert.DeepEqual(t, l, load{6, 12, 18}, rounding)
	assert.DeepEqual(t, l.times(load{rate: 2, variance: 5}), load{12, 60, 36}, rounding)
	assert.DeepEqual(t, ratesOf([]load{{rate: -1}, {rate: 0.5}}), []float64{0, 0.5}, rounding)
}

func TestEstimateOfABurst(t *testing.T) {
	p := plannerOf(t, Demand{ConsumerRate: 10}, withBurst(t))
	assert.DeepEqual(t, p.top,
		[]topKey{{1, 6, []float64{3, 6, 3, 3, 3, 3, 3, 3}}, {2, 5, []float64{5, 0, 0, 0, 0, 0, 0, 0}}, {0, 2, []float64{1, 2, 1, 1, 1, 1, 1, 1}}}, rounding)
	assert.Check(t, p.isBursty(2) && !p.isBursty(1))
	assert.DeepEqual(t, []int{p.keysAbove(1), p.keysAbove(2), p.keysAbove(6)}, []int{3, 2, 0})
	assert.DeepEqual(t, []int{p.windows[0].repeats, p.windows[1].repeats, p.windows[2].repeats}, []int{1, 2, 1})
	assert.DeepEqual(t, p.largest.Hashed(2)[:2], [][]float64{{6, 3}, {2, 6}}, rounding)
	assert.DeepEqual(t, p.estimatedRates(keyHash(3), owners{0, 1, 1}), []float64{2, 8}, rounding)
	assert.DeepEqual(t, p.highestRates(keyHash(3), owners{0, 1, 1}), []float64{2, 8}, rounding)
	assert.DeepEqual(t, p.highestRates(setup(3, 3, 1, route{1, []int{0, 2}}), owners{0, 1, 2}), []float64{5, 0, 6.5}, rounding)
	assert.DeepEqual(t, p.highestRates(withoutKeys(3), owners{0, 1, 1}), []float64{3, 6}, rounding)
	assert.DeepEqual(t, p.rateAtLeast(keyHash(3), owners{0, 1, 1}), 8/1.1, rounding)

	// The window has 300 records of the burst, and an eleventh of the 2,640 others.
	assert.DeepEqual(t, p.windows[0].total, load{rate: 9, variance: (2*300 + 2640.0/121 + 240) / 3600}, rounding)
	scaled := plannerOf(t, Demand{Rate: 9}, withBurst(t))
	assert.DeepEqual(t, scaled.windows[0].total.variance, (2*300+2*2640.0/121)/3600, rounding)
	assert.Equal(t, scaled.windows[1].repeats, 1)
	assert.DeepEqual(t, scaled.rateAtLeast(keyHash(3), owners{0, 1, 1}), 8.0, rounding)
}

func TestWindowsThatAreAsBusy(t *testing.T) {
	p := plannerOf(t, Demand{}, byMinute(t, []float64{9}, []float64{10}, []float64{9.2}))
	assert.Check(t, len(p.windows) == 1 && p.windows[0].repeats == 2)
}

func TestQuietBurstGetsAWindowIfItIsHot(t *testing.T) {
	input := byMinute(t, append(slices.Repeat([][]float64{{10}}, 10), []float64{1, 3})...)
	p := plannerOf(t, Demand{ConsumerRate: 37}, input)
	assert.Check(t, len(p.windows) == 9 && p.windows[8].repeats == 1)
	assert.Equal(t, len(plannerOf(t, Demand{ConsumerRate: 38}, input).windows), 8) // 3/s are under a tenth of the limit.
}

func TestRareKeysAreDiscounted(t *testing.T) {
	unseen := func(limit float64, records ...float64) float64 {
		var e estimate
		for _, n := range records {
			e.steady = append(e.steady, load{rate: n, variance: n})
		}
		return e.discountRareKeys(limit).unseen
	}
	assert.DeepEqual(t, unseen(100, 3, 9, 10), 12*(1-math.Sqrt(1-12.0/90)), rounding)
	assert.DeepEqual(t, unseen(12, 3, 9), 3*(1-math.Sqrt(1-3.0/9)), rounding)
	assert.DeepEqual(t, unseen(100, 1, 1), 1.0, rounding)

	input := listOf(t, entry{key: keyAt(0), records: 5}, entry{key: keyAt(1), records: 95})
	assert.Equal(t, len(plannerOf(t, Demand{Rate: 1190}, input).top), 1)
	assert.Equal(t, len(plannerOf(t, Demand{Rate: 1210}, input).top), 2) // The rare key has three quarters of the limit.
	assert.Equal(t, len(withRates(t, Demand{}, 0.5, 0.25).top), 2)
	assert.Equal(t, len(inventedKeys(t, Demand{Rate: 100}, 1001).top), 1000)
}

func TestRatesOfPartitions(t *testing.T) {
	p := withRates(t, Demand{}, 60, 30, 20, 10, 5)
	rates := func(a allocation) []float64 { return p.partitionRates(a)[0] }
	assert.DeepEqual(t, rates(keyHash(4)), []float64{65, 30, 20, 10}, rounding)
	assert.DeepEqual(t, rates(setup(4, 4, 1, route{0, []int{2, 3}})), []float64{5, 30, 50, 40}, rounding)
	assert.DeepEqual(t, rates(p.isolate(keyHash(2), 1)), []float64{60, 65}, rounding)
	assert.DeepEqual(t, rates(keyHash(2)), []float64{85, 40}, rounding)

	p = oneKey(t, Demand{Rate: 110}, 50)
	assert.DeepEqual(t, rates(keyHash(3)), []float64{70, 20, 20}, rounding)
	assert.DeepEqual(t, rates(p.isolate(keyHash(3), 1)), []float64{50, 30, 30}, rounding)
}

// withLargeRecords has three keys with 10%, 60% and 30% of the records, and 70%, 20% and 10% of the bytes. The mean size
// is 1,000 bytes.
func withLargeRecords(t *testing.T) *traffic.Traffic {
	return listOf(t, entry{keyAt(0), 1e9, 7e12, ""}, entry{keyAt(1), 6e9, 2e12, ""}, entry{keyAt(2), 3e9, 1e12, ""})
}

func TestWriteLimitCountsBytes(t *testing.T) {
	p := plannerOf(t, Demand{Rate: 10_000, ConsumerRate: 20_000}, withLargeRecords(t))
	assert.DeepEqual(t, p.writeRates(keyHash(3)), []float64{7000, 2000, 1000}, rounding)
	assert.DeepEqual(t, p.writeRates(p.withOverflow(setup(3, 1, 1))), []float64{7000, 2000, 1000}, rounding)
	assert.DeepEqual(t, p.writeUtilisation(keyHash(2)), 0.8, rounding)
	assert.DeepEqual(t, p.keyCeiling(Partitions), 8000/0.7, rounding)
	assert.Check(t, scalar.EqualWithinRel(p.carried(keyHash(1)), 8000, 1e-6))
	key, utilisation, limit := p.largestKeyLoad()
	assert.DeepEqual(t, []any{key, utilisation, limit}, []any{0, 0.7, PartitionLimit}, rounding)
	assert.Check(t, p.withinError(keyHash(2)) && !p.withinError(setup(3, 3, 1, route{1, []int{0}})))

	assert.Check(t, plannerOf(t, Demand{Rate: 3999}, withLargeRecords(t)).inBytes == nil)
	assert.Check(t, plannerOf(t, Demand{Rate: 4001}, withLargeRecords(t)).inBytes != nil)
	assert.Check(t, plannerOf(t, Demand{Rate: 4001, PartitionRate: perSecond(10)}, withLargeRecords(t)).inBytes == nil)
}

func TestNumberOfWindowsIsLimited(t *testing.T) {
	input := keysWith(t, slices.Repeat([]float64{1}, 300)...)
	for key := range int32(300) {
		input.Trace = append(input.Trace, traffic.Row{Time: int64(key) * 60e9, Key: key, Records: 1e9})
	}
	p := plannerOf(t, Demand{Rate: 50}, input)
	assert.DeepEqual(t, []int{len(p.windows), len(p.trials().windows)}, []int{256, 16})
	assert.DeepEqual(t, p.trials().windows[0].squares, 0.0, rounding)
}

func TestWindowWithNearlyAllOfABurstIsEnough(t *testing.T) {
	for rate, windows := range map[float64]int{19.9: 8, 19.7: 9} {
		input := byMinute(t, append(slices.Repeat([][]float64{{30}}, 40), []float64{30, rate}, []float64{1, 20})...)
		assert.Equal(t, len(plannerOf(t, Demand{}, input).windows), windows)
	}
}

func TestRouterSeesRecordsOfOrdinarySize(t *testing.T) {
	// The first key has 40% of the records.
	for size, diverts := range map[int64]bool{79: true, 81: false} {
		input := listOf(t, entry{keyAt(0), 4e9, size * 1e11, ""}, entry{keyAt(1), 6e9, (100 - size) * 1e11, ""})
		p := plannerOf(t, Demand{Rate: 10_000, ConsumerRate: 20_000}, input)
		assert.Equal(t, p.written(p.withOverflow(keyHash(4))) < 7500, diverts)
	}
}

// changingKeys has 20 minutes with three new keys of 10/s in each, which have a partition each among 4. But in minute 15,
// which is no busier than the others, all three are on partition 1. Key 1 is on that partition too, and has a steady rate.
func changingKeys(t *testing.T, steady float64) *traffic.Traffic {
	var minutes [][]float64
	for minute := range 20 {
		rates, offsets := make([]float64, 12*(minute+2)), []int{0, 1, 2}
		if minute == 15 {
			offsets = []int{1, 5, 9}
		}
		rates[1] = steady
		for _, offset := range offsets {
			rates[12*(minute+1)+offset] = 10
		}
		minutes = append(minutes, rates)
	}
	return byMinute(t, minutes...)
}

func TestSmallKeysMeetOutsideTheEstimate(t *testing.T) {
	input, a := changingKeys(t, 2), keyHash(4)
	for rate, scale := range map[float64]float64{0: 1, 64: 2} {
		p := plannerOf(t, Demand{Rate: rate, ConsumerRate: 1000}, input)
		assert.DeepEqual(t, slices.Max(p.estimatedRates(a, a.eachPartition())), 12*scale, rounding)
		assert.DeepEqual(t, p.highestRates(a, a.eachPartition()), []float64{10 * scale, 32 * scale, 10 * scale, 0}, rounding)
		assert.DeepEqual(t, p.highestRates(a, owners{0, 1, 0, 1}), []float64{20 * scale, 32 * scale}, rounding)

		planned, err := p.experimentFor(a, 1)
		assert.NilError(t, err)
		c, err := p.compare(4)
		assert.NilError(t, err)
		focused, err := c.Focus(experimentOn(c, 4, &strategy.KeyHash{}))
		assert.NilError(t, err)
		for _, simulated := range []*traffic.Traffic{planned.Traffic, c.Traffic, focused[0].Traffic} {
			loads := make([]float64, 4)
			for key, rate := range ratesIn(simulated) {
				loads[key%4] += rate
			}
			assert.DeepEqual(t, loads, []float64{0, 32 * scale, 0, 0}, rounding)
		}
	}
}
