package plan

import (
	"fmt"
	"slices"
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/traffic"
)

func TestEstimateOfABurst(t *testing.T) {
	p := plannerOf(t, Demand{ConsumerRate: 10}, withBurst(t))
	assert.DeepEqual(t, p.traffic.Top,
		[]keyload.TopKey{{Key: 1, Peak: 6, Rates: []float64{3, 6, 3, 3, 3, 3, 3, 3}}, {Key: 2, Peak: 5, Rates: []float64{5, 0, 0, 0, 0, 0, 0, 0}}, {Key: 0, Peak: 2, Rates: []float64{1, 2, 1, 1, 1, 1, 1, 1}}}, rounding)
	assert.Check(t, p.traffic.IsBursty(2) && !p.traffic.IsBursty(1))
	assert.DeepEqual(t, []int{p.traffic.KeysAbove(1), p.traffic.KeysAbove(2), p.traffic.KeysAbove(6)}, []int{3, 2, 0})
	assert.DeepEqual(t, []int{p.traffic.Windows[0].Repeats, p.traffic.Windows[1].Repeats, p.traffic.Windows[2].Repeats}, []int{1, 2, 1})
	assert.DeepEqual(t, p.largest.Hashed(2)[:2], [][]float64{{6, 3}, {2, 6}}, rounding)
	assert.DeepEqual(t, keyload.HighestOf(p.partitionRates(keyHash(3)), owners{0, 1, 1}), []float64{2, 8}, rounding)
	assert.DeepEqual(t, p.highestRates(keyHash(3), owners{0, 1, 1}), []float64{2, 8}, rounding)
	assert.DeepEqual(t, p.highestRates(setup(3, 3, 1, route{1, []int{0, 2}}), owners{0, 1, 2}), []float64{5, 0, 6.5}, rounding)
	assert.DeepEqual(t, p.highestRates(withoutKeys(3), owners{0, 1, 1}), []float64{3, 6}, rounding)
	assert.DeepEqual(t, p.rateAtLeast(keyHash(3), owners{0, 1, 1}), 8/1.1, rounding)

	// The window has 300 records of the burst, and an eleventh of the 2,640 others.
	assert.DeepEqual(t, p.traffic.Windows[0].Sum, keyload.Load{Rate: 9, Variance: (2*300 + 2640.0/121 + 240) / 3600}, rounding)
	scaled := plannerOf(t, Demand{PeakRate: 9}, withBurst(t))
	assert.DeepEqual(t, scaled.traffic.Windows[0].Sum.Variance, (2*300+2*2640.0/121)/3600, rounding)
	assert.Equal(t, scaled.traffic.Windows[1].Repeats, 1)
	assert.DeepEqual(t, plannerOf(t, Demand{PeakRate: 4.5}, withBurst(t)).rateAtLeast(keyHash(3), owners{0, 1, 1}), 4.0, rounding)
}

func TestWindowsThatAreAsBusy(t *testing.T) {
	p := plannerOf(t, Demand{}, byMinute(t, []float64{9}, []float64{10}, []float64{9.2}))
	assert.Check(t, len(p.traffic.Windows) == 1 && p.traffic.Windows[0].Repeats == 2)
}

func TestQuietBurstGetsAWindowIfItIsHot(t *testing.T) {
	input := byMinute(t, append(slices.Repeat([][]float64{{10}}, 10), []float64{1, 3})...)
	p := plannerOf(t, Demand{ConsumerRate: 37}, input)
	assert.Check(t, len(p.traffic.Windows) == 9 && p.traffic.Windows[8].Repeats == 1)
	assert.Equal(t, len(plannerOf(t, Demand{ConsumerRate: 38}, input).traffic.Windows), 8) // 3/s are under a tenth of the limit.
}

func TestRareKeysAreNotListed(t *testing.T) {
	input := listOf(t, entry{key: keyAt(0), records: 5}, entry{key: keyAt(1), records: 95})
	assert.Equal(t, len(plannerOf(t, Demand{PeakRate: 1190}, input).traffic.Top), 1)
	assert.Equal(t, len(plannerOf(t, Demand{PeakRate: 1210}, input).traffic.Top), 2) // The rare key has three quarters of the limit.
	assert.Equal(t, len(withRates(t, Demand{}, 0.5, 0.25).traffic.Top), 2)
	assert.Equal(t, len(generatedKeys(t, Demand{PeakRate: 100}, 1001).traffic.Top), 1000)
}

func TestRatesOfPartitions(t *testing.T) {
	p := withRates(t, Demand{}, 60, 30, 20, 10, 5)
	rates := func(a allocation) []float64 { return p.partitionRates(a)[0] }
	assert.DeepEqual(t, rates(keyHash(4)), []float64{65, 30, 20, 10}, rounding)
	assert.DeepEqual(t, rates(setup(4, 4, 1, route{0, []int{2, 3}})), []float64{5, 30, 50, 40}, rounding)
	assert.DeepEqual(t, rates(p.isolate(keyHash(2), p.traffic.Top[:1])), []float64{60, 65}, rounding)
	assert.DeepEqual(t, rates(keyHash(2)), []float64{85, 40}, rounding)

	p = oneKey(t, Demand{PeakRate: 110}, 50)
	assert.DeepEqual(t, rates(keyHash(3)), []float64{70, 20, 20}, rounding)
	assert.DeepEqual(t, rates(p.isolate(keyHash(3), p.traffic.Top[:1])), []float64{50, 30, 30}, rounding)
}

// withLargeRecords has three keys with 10%, 60% and 30% of the records, and 70%, 20% and 10% of the bytes. The mean size
// is 1,000 bytes.
func withLargeRecords(t *testing.T) *traffic.Traffic {
	return listOf(t, entry{keyAt(0), 1e9, 7e12, ""}, entry{keyAt(1), 6e9, 2e12, ""}, entry{keyAt(2), 3e9, 1e12, ""})
}

func TestWriteLimitCountsBytes(t *testing.T) {
	p := plannerOf(t, Demand{PeakRate: 10_000, ConsumerRate: 20_000}, withLargeRecords(t))
	assert.DeepEqual(t, p.writeRates(keyHash(3)), []float64{7000, 2000, 1000}, rounding)
	assert.DeepEqual(t, p.writeRates(p.withOverflow(setup(3, 1, 1))), []float64{7000, 2000, 1000}, rounding)
	assert.DeepEqual(t, p.writeUtilisation(keyHash(2)), 0.8, rounding)
	assert.DeepEqual(t, counter{p.space}.keyCeiling(Partitions), 8000/0.7, rounding)
	assert.Check(t, scalar.EqualWithinRel(counter{p.space}.carried(keyHash(1)), 8000, 1e-6))
	key, utilisation, limit := p.largestKeyLoad()
	assert.DeepEqual(t, []any{key, utilisation, limit}, []any{0, 0.7, PartitionLimit}, rounding)
	assert.Check(t, p.withinError(keyHash(2)) && !p.withinError(setup(3, 3, 1, route{1, []int{0}})))

	assert.Check(t, plannerOf(t, Demand{PeakRate: 3999}, withLargeRecords(t)).inBytes == nil)
	assert.Check(t, plannerOf(t, Demand{PeakRate: 4001}, withLargeRecords(t)).inBytes != nil)
	assert.Check(t, plannerOf(t, Demand{PeakRate: 4001, PartitionRate: perSecond(10)}, withLargeRecords(t)).inBytes == nil)
}

func TestNumberOfWindowsIsLimited(t *testing.T) {
	input := keysWith(t, slices.Repeat([]float64{1}, 300)...)
	for key := range int32(300) {
		input.Trace = append(input.Trace, traffic.Row{Time: int64(key) * 60e9, Key: key, Records: 1e9})
	}
	p := plannerOf(t, Demand{PeakRate: 50}, input)
	assert.DeepEqual(t, []int{len(p.traffic.Windows), len(p.trials().windows)}, []int{256, 16})
	assert.DeepEqual(t, p.trials().windows[0].squares, 0.0, rounding)
}

func TestWindowWithNearlyAllOfABurstIsEnough(t *testing.T) {
	for rate, windows := range map[float64]int{19.9: 8, 19.7: 9} {
		input := byMinute(t, append(slices.Repeat([][]float64{{30}}, 40), []float64{30, rate}, []float64{1, 20})...)
		assert.Equal(t, len(plannerOf(t, Demand{}, input).traffic.Windows), windows)
	}
}

func TestRouterSeesRecordsOfOrdinarySize(t *testing.T) {
	// The first key has 40% of the records.
	for size, diverts := range map[int64]bool{79: true, 81: false} {
		input := listOf(t, entry{keyAt(0), 4e9, size * 1e11, ""}, entry{keyAt(1), 6e9, (100 - size) * 1e11, ""})
		p := plannerOf(t, Demand{PeakRate: 10_000, ConsumerRate: 20_000}, input)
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
		p := plannerOf(t, Demand{PeakRate: rate, ConsumerRate: 1000}, input)
		assert.DeepEqual(t, slices.Max(keyload.HighestOf(p.partitionRates(a), a.eachPartition())), 12*scale, rounding)
		assert.DeepEqual(t, p.highestRates(a, a.eachPartition()), []float64{10 * scale, 32 * scale, 10 * scale, 0}, rounding)
		assert.DeepEqual(t, p.highestRates(a, owners{0, 1, 0, 1}), []float64{20 * scale, 32 * scale}, rounding)

		r, err := p.simulator().run(t.Context(), p.simulator().experimentFor(a, 1))
		assert.NilError(t, err)
		assert.DeepEqual(t, r.Utilisation, 0.032*scale, rounding)
		assert.Equal(t, r.Load[1].Records, r.Records, "the run has the window in which the keys meet")
	}
}

func TestWindowWidensOnlyForASample(t *testing.T) {
	// The peak is 9/s. Two minutes have 1,020 records.
	assert.Equal(t, plannerOf(t, Demand{PeakRate: 17}, withBurst(t)).traffic.Width, int64(60e9))
	assert.Equal(t, plannerOf(t, Demand{PeakRate: 19}, withBurst(t)).traffic.Width, int64(120e9))
	assert.Equal(t, plannerOf(t, Demand{By: placement.Bytes, PeakRate: 17e3, ConsumerRate: 1e4}, withBurst(t)).traffic.Width,
		int64(60e9))
	assert.Equal(t, plannerOf(t, Demand{WindowSeconds: 130}, withBurst(t)).traffic.Width, int64(180e9))
	assert.Equal(t, plannerOf(t, Demand{WindowSeconds: 1000}, withBurst(t)).traffic.Width, int64(600e9))
}

// bucketed has ten buckets, in which 100 keys send 6 records of 10 bytes. Key 0 adds 1,200 records to the fourth.
func bucketed(t *testing.T, seconds int64) *traffic.Traffic {
	timeline := &traffic.Timeline{Width: seconds}
	var entries []entry
	add := func(bucket int64, key int, records int64) {
		assert.NilError(t, timeline.AddKey(bucket*seconds, key, records, 10*records))
		entries = append(entries, entry{fmt.Append(nil, key), records, 10 * records, fmt.Sprint("t", key%2)})
	}
	for i := range 1000 {
		add(int64(i/100), i%100, 6)
	}
	add(3, 0, 1200)
	return &traffic.Traffic{Keys: listOf(t, entries...).Keys, Timeline: timeline}
}

func TestTimelineKeepsItsTotals(t *testing.T) {
	for by, size := range map[placement.Weight]float64{placement.Records: 1, placement.Bytes: 10} {
		p := plannerOf(t, Demand{By: by, ConsumerRate: 1000}, bucketed(t, 60))
		byKey, sum := p.traffic.Totals()
		assert.DeepEqual(t, []float64{byKey[0].Rate, byKey[1].Rate, sum.Rate, p.traffic.PeakRate()},
			[]float64{1260 * size, 60 * size, 7200 * size, 30 * size}, rounding)
		// The timeline may miss the first few records of a hot key.
		assert.Check(t, scalar.EqualWithinRel(p.traffic.Top[0].Peak, 20.1*size, 0.01), p.traffic.Top[0].Peak)
		assert.Check(t, p.traffic.Aggregated() && !p.hasExactRates(keyHash(2)))
	}
}
