package plan

import (
	"fmt"
	"math"
	"testing"
	"time"

	"gonum.org/v1/gonum/floats"
	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
)

// sampleOf returns a sample of two keys. Each row has a time in seconds, a key and its records.
func sampleOf(width time.Duration, rows ...[3]float64) sample {
	s := sample{keys: 2, null: -1, by: placement.Records, width: int64(width)}
	for _, r := range rows {
		s.rows = append(s.rows, traffic.Row{Time: int64(math.Round(r[0] * 1e9)), Key: int32(r[1]), Records: int64(r[2])})
	}
	return s
}

// atTimes returns a sample in which one key has so many records at each time, in seconds.
func atTimes(records float64, seconds ...float64) sample {
	var rows [][3]float64
	for _, at := range seconds {
		rows = append(rows, [3]float64{at, 0, records})
	}
	return sampleOf(time.Minute, rows...)
}

func TestSlidingWindows(t *testing.T) {
	s := sampleOf(20*time.Second, [][3]float64{{110, 0, 10}, {120, 1, 20}, {130, 0, 30}, {140, 1, 5}, {170, 0, 1}}...)
	assert.DeepEqual(t, []int64{s.resolution(), s.length(), s.covered()}, []int64{10e9, 70e9, 70e9})
	assert.DeepEqual(t, []int64{s.wholeSteps(10e9), s.wholeSteps(10e9 + 1)}, []int64{10e9, 20e9})
	assert.DeepEqual(t, s.peak(), 50.0, rounding)
	assert.DeepEqual(t, s.peaks(2, func(key int) int { return key }), []float64{30, 20}, rounding)
	byKey, sum := s.totals()
	assert.DeepEqual(t, append(byKey, sum), []load{{41, 41, 0}, {25, 25, 0}, {66, 66, 0}}, rounding)

	busiest, steady := s.busiestWindows(map[int]span{0: {}})
	assert.DeepEqual(t, busiest, []span{{1, 3, 50}, {0, 2, 30}, {4, 5, 1}}, rounding)
	assert.DeepEqual(t, steady, span{0, 2, 30}, rounding) // Key 1 is busiest here.

	for enough, want := range map[float64]int64{50: 20e9, 51: 40e9, 1000: 70e9} {
		wider := s
		wider.by = placement.Bytes // The noise still depends on the records.
		wider.widen(enough)
		assert.Equal(t, wider.width, want)
		assert.Equal(t, wider.widened, enough > 50)
	}
}

func TestStrayTimesAreNotCovered(t *testing.T) {
	s := atTimes(1, append([]float64{0}, floats.Span(make([]float64, 99), 1000, 1098)...)...)
	assert.DeepEqual(t, []int64{s.length(), s.covered()}, []int64{1099e9, 99e9})
	assert.Check(t, s.hasStrayTimes())
	s.rows[0].Time = 800e9
	assert.Check(t, s.hasStrayTimes())
	s.rows[0].Time = 950e9
	assert.Check(t, !s.hasStrayTimes())
	assert.Check(t, !atTimes(1).timed() && !atTimes(1, 5, 5).timed() && atTimes(1, 5, 6).timed())
	assert.Equal(t, atTimes(1, 5).length(), int64(1))
}

func TestVarianceOfARow(t *testing.T) {
	s, row := sample{by: placement.Bytes}, traffic.Row{Records: 4, Bytes: 40}
	assert.DeepEqual(t, s.load(row), load{rate: 40, variance: 4 * 10 * 10}, rounding)
	assert.DeepEqual(t, s.load(traffic.Row{Records: 1, Bytes: 7}), load{rate: 7, variance: 49}, rounding)
	s.sampled = &partition.Sampling{Extra: []partition.Extra{{Records: 3, Bytes: 30}}}
	assert.DeepEqual(t, s.load(row).variance, float64(400+40*30), rounding)
}

func TestPartOfATimeline(t *testing.T) {
	// The sample has half of each row of other keys, which its two keys divide 1 : 4.
	s := sampleOf(time.Minute, [][3]float64{{0, otherKeys, 100}, {60, 0, 30}, {60, otherKeys, 20}}...)
	s.part = 0.5
	s.others = []load{{rate: 0.1}, {rate: 0.4}}
	byKey, sum := s.totals()
	assert.DeepEqual(t, ratesOf(append(byKey, sum)), []float64{30 + 12, 48, 90}, rounding)
	assert.DeepEqual(t, s.peaks(2, func(key int) int { return key }), []float64{30 + 2, 40}, rounding)
	assert.DeepEqual(t, s.peak(), 50.0, rounding)
}

func TestCoarseTimes(t *testing.T) {
	for _, c := range []struct {
		s    sample
		want int64
	}{
		{atTimes(2, 600, 1200, 2400), 600e9},
		{atTimes(2, 0, 599, 1198), 0},
		{atTimes(1, 0, 600, 1200), 0},
		{atTimes(1, 0, 0, 600, 600), 600e9},
		{atTimes(2, 0, 1, 2, 700), 0}, // Only half of the records are in piles.
		{atTimes(2, 0, 1, 701), 700e9},
	} {
		f, hidden := c.s.hiddenPeak(60e9)
		assert.Equal(t, int64(f.Duration), c.want)
		assert.Equal(t, hidden, c.want > 0)
	}
	oneBucket := atTimes(5, 0)
	oneBucket.bucket = 3600e9
	assert.Equal(t, oneBucket.coarseness(60e9), int64(3600e9))
}

func TestOutliersWidenBuckets(t *testing.T) {
	has := func(bucket int64, seconds ...float64) bool {
		s := atTimes(10, seconds...)
		s.bucket = bucket
		return s.hasOutliers()
	}
	assert.Check(t, has(120e9, 0, 99*120))
	assert.Check(t, !has(120e9, 0, 98*120), "too few buckets")
	assert.Check(t, !has(60e9, 0, 99*120), "the buckets are narrow enough")
	assert.Check(t, !has(120e9, 0, 120, 99*120), "no bucket has over a third")
}

func TestJitterIsRemovedOnlyFromRegularTimes(t *testing.T) {
	for _, c := range []struct{ times, want []float64 }{
		{[]float64{7, 67.2, 126.9, 187}, []float64{7, 67, 127, 187}},
		{[]float64{0, 64, 124, 180, 240, 361}, []float64{0, 60, 120, 180, 240, 360}}, // One scrape is missing.
		{[]float64{0, 10.08}, []float64{0, 10}},
		{[]float64{0, 10.15}, []float64{0, 10.15}},
		{[]float64{0, 61, 120, 180, 200, 361}, []float64{0, 61, 120, 180, 200, 361}},
		{[]float64{3.5}, []float64{3.5}},
	} {
		s := atTimes(2, c.times...)
		s.removeJitter()
		assert.DeepEqual(t, s.rows, atTimes(2, c.want...).rows, rounding)
	}
	s := sampleOf(time.Minute, [][3]float64{{0, 0, 2}, {1, 1, 2}, {61, 1, 2}}...)
	s.removeJitter()
	assert.Equal(t, s.rows[2].Time, int64(60e9)) // The key with the most rows gives the interval.
}

// A key that sends x records in one of two equally busy windows has a deviance of x ln 2 − x/2, which is 20 at 103.5.
func TestBurstsMustBeSignificant(t *testing.T) {
	for records, want := range map[float64]map[int]span{103: {}, 104: {1: {1, 3, 104}}} {
		s := sampleOf(time.Minute, [][3]float64{{0, 0, 1000}, {60, 0, 1000 - records}, {60, 1, records}}...)
		assert.DeepEqual(t, s.bursts(s.totals()), want, rounding)
		s.by = placement.Bytes
		for i := range s.rows {
			s.rows[i].Bytes = 50 * s.rows[i].Records
		}
		assert.Equal(t, len(s.bursts(s.totals())), len(want))
	}
}

func TestSplitIntoPeriods(t *testing.T) {
	rows := func(n int, seconds ...float64) (counts []int) {
		for _, part := range atTimes(1, seconds...).split(n) {
			counts = append(counts, len(part.rows))
		}
		return counts
	}
	assert.DeepEqual(t, rows(2, 10, 11, 12, 13, 14, 17, 20, 21), []int{5, 3})
	assert.DeepEqual(t, rows(3, 1, 2, 3, 4, 5, 6, 7, 8, 9), []int{3, 3, 3})
	assert.DeepEqual(t, rows(2, 0, 101, 102, 103, 104, 105, 106, 107), []int{2, 6})
	assert.DeepEqual(t, rows(2, 0, 1, 2, 3, 4, 5, 6, 1000), []int{6, 2})
	assert.DeepEqual(t, rows(3, 0, 101, 102, 103, 104, 105, 106, 107, 108, 109, 110, 111), []int{2, 4, 6})
	assert.Check(t, rows(2, 0, 1) == nil)
	assert.Check(t, atTimes(0, 0, 1, 2, 3).split(2) == nil)
	assert.Equal(t, atTimes(1, 0, 1, 2, 3, 4).split(2)[1].width, int64(2e9))
}

func TestWindowWidensOnlyForASample(t *testing.T) {
	// The peak is 9/s. Two minutes have 1,020 records.
	assert.Equal(t, plannerOf(t, Demand{Rate: 17}, withBurst(t)).width, int64(60e9))
	assert.Equal(t, plannerOf(t, Demand{Rate: 19}, withBurst(t)).width, int64(120e9))
	assert.Equal(t, plannerOf(t, Demand{By: placement.Bytes, Rate: 17e3, ConsumerRate: 1e4}, withBurst(t)).width,
		int64(60e9))
	assert.Equal(t, plannerOf(t, Demand{WindowSeconds: 130}, withBurst(t)).width, int64(180e9))
	assert.Equal(t, plannerOf(t, Demand{WindowSeconds: 1000}, withBurst(t)).width, int64(600e9))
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
		byKey, sum := p.totals()
		assert.DeepEqual(t, []float64{byKey[0].rate, byKey[1].rate, sum.rate, p.peakRate()},
			[]float64{1260 * size, 60 * size, 7200 * size, 30 * size}, rounding)
		assert.Check(t, scalar.EqualWithinRel(p.top[0].peak, 20.1*size, 0.01), p.top[0].peak) // The timeline may miss the first few records of a hot key.
		assert.Check(t, p.aggregated() && !p.hasExactRates(keyHash(2)))
	}
}
