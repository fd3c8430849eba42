package keyload

import (
	"math"
	"testing"
	"time"

	"gonum.org/v1/gonum/floats"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition/keytable"
)

// sampleOf returns a sample of two keys. Each row has a time in seconds, a key and its records.
func sampleOf(width time.Duration, rows ...[3]float64) Sample {
	s := Sample{Keys: 2, Null: -1, requested: 60e9, Counted: new(traffic.Traffic), Width: int64(width)}
	for _, r := range rows {
		s.Rows = append(s.Rows, traffic.Row{Time: int64(math.Round(r[0] * 1e9)), Key: int32(r[1]), Records: int64(r[2])})
	}
	return s
}

// atTimes returns a sample in which one key has so many records at each time, in seconds.
func atTimes(records float64, seconds ...float64) Sample {
	var rows [][3]float64
	for _, at := range seconds {
		rows = append(rows, [3]float64{at, 0, records})
	}
	return sampleOf(time.Minute, rows...)
}

func TestSlidingWindows(t *testing.T) {
	s := sampleOf(20*time.Second, [][3]float64{{110, 0, 10}, {120, 1, 20}, {130, 0, 30}, {140, 1, 5}, {170, 0, 1}}...)
	assert.DeepEqual(t, []int64{s.Resolution(), s.Length(), s.Covered()}, []int64{10e9, 70e9, 70e9})
	assert.DeepEqual(t, []int64{s.WholeSteps(10e9), s.WholeSteps(10e9 + 1)}, []int64{10e9, 20e9})
	assert.DeepEqual(t, s.Peak(), 50.0, rounding)
	assert.DeepEqual(t, s.GroupPeaks(2, func(key int) int { return key }), []float64{30, 20}, rounding)
	byKey, sum := s.Totals()
	assert.DeepEqual(t, append(byKey, sum), []Load{{41, 41, 0}, {25, 25, 0}, {66, 66, 0}}, rounding)

	busiest, steady := s.busiestWindows(map[int]Span{0: {}})
	assert.DeepEqual(t, busiest, []Span{{1, 3, 50}, {0, 2, 30}, {4, 5, 1}}, rounding, allFields)
	assert.DeepEqual(t, steady, Span{0, 2, 30}, rounding, allFields) // Key 1 is busiest here.

	for enough, want := range map[float64]int64{50: 20e9, 51: 40e9, 1000: 70e9} {
		wider := s
		wider.InBytes = true // The noise still depends on the records.
		wider.Widen(enough)
		assert.Equal(t, wider.Width, want)
		assert.Equal(t, wider.Widened, enough > 50)
	}
}

func TestStrayTimesAreNotCovered(t *testing.T) {
	s := atTimes(1, append([]float64{0}, floats.Span(make([]float64, 99), 1000, 1098)...)...)
	assert.DeepEqual(t, []int64{s.Length(), s.Covered()}, []int64{1099e9, 99e9})
	assert.Check(t, s.HasStrayTimes())
	s.Rows[0].Time = 800e9
	assert.Check(t, s.HasStrayTimes())
	s.Rows[0].Time = 950e9
	assert.Check(t, !s.HasStrayTimes())
	assert.Check(t, !atTimes(1).Timed() && !atTimes(1, 5, 5).Timed() && atTimes(1, 5, 6).Timed())
	assert.Equal(t, atTimes(1, 5).Length(), int64(1))
}

func TestVarianceOfARow(t *testing.T) {
	s, row := Sample{InBytes: true}, traffic.Row{Records: 4, Bytes: 40}
	assert.DeepEqual(t, s.load(&row), Load{Rate: 40, Variance: 4 * 10 * 10}, rounding)
	assert.DeepEqual(t, s.load(&traffic.Row{Records: 1, Bytes: 7}), Load{Rate: 7, Variance: 49}, rounding)
	s.Sampled = &keytable.Sampling{Extra: []keytable.Extra{{Records: 3, Bytes: 30}}}
	assert.DeepEqual(t, s.load(&row).Variance, float64(400+40*30), rounding)
}

func TestPartOfATimeline(t *testing.T) {
	// The sample has half of each row of other keys, which its two keys divide 1 : 4.
	s := sampleOf(time.Minute, [][3]float64{{0, OtherKeys, 100}, {60, 0, 30}, {60, OtherKeys, 20}}...)
	s.Keys = 3
	s.divideOthers([]traffic.Row{{Records: 12}, {Records: 48}, {Records: 60}})
	s = s.Only(func(key int) bool { return key < 2 })
	byKey, sum := s.Totals()
	assert.DeepEqual(t, []float64{byKey[0].Rate, byKey[1].Rate, sum.Rate}, []float64{30 + 12, 48, 90}, rounding)
	assert.DeepEqual(t, s.GroupPeaks(2, func(key int) int { return key % 2 }), []float64{30 + 2, 40}, rounding)
	assert.DeepEqual(t, s.Peak(), 50.0, rounding)
}

func TestCoarseTimes(t *testing.T) {
	for _, c := range []struct {
		s    Sample
		want int64
	}{
		{atTimes(2, 600, 1200, 2400), 600e9},
		{atTimes(2, 0, 599, 1198), 0},
		{atTimes(1, 0, 600, 1200), 0},
		{atTimes(1, 0, 0, 600, 600), 600e9},
		{atTimes(2, 0, 1, 2, 700), 0}, // Only half of the records are in piles.
		{atTimes(2, 0, 1, 701), 700e9},
	} {
		f, hidden := c.s.HiddenPeak()
		assert.Equal(t, int64(f.Duration), c.want)
		assert.Equal(t, hidden, c.want > 0)
	}
	oneBucket := atTimes(5, 0)
	oneBucket.Bucket = 3600e9
	assert.Equal(t, oneBucket.coarseness(), int64(3600e9))
}

func TestOutliersWidenBuckets(t *testing.T) {
	has := func(bucket int64, seconds ...float64) bool {
		s := atTimes(10, seconds...)
		s.Bucket = bucket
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
		assert.DeepEqual(t, s.Rows, atTimes(2, c.want...).Rows, rounding)
	}
	s := sampleOf(time.Minute, [][3]float64{{0, 0, 2}, {1, 1, 2}, {61, 1, 2}}...)
	s.removeJitter()
	assert.Equal(t, s.Rows[2].Time, int64(60e9)) // The key with the most rows gives the interval.
}

// A key that sends x records in one of two equally busy windows has a deviance of x ln 2 − x/2, which is 20 at 103.5.
func TestBurstsMustBeSignificant(t *testing.T) {
	for records, want := range map[float64]map[int]Span{103: {}, 104: {1: {1, 3, 104}}} {
		s := sampleOf(time.Minute, [][3]float64{{0, 0, 1000}, {60, 0, 1000 - records}, {60, 1, records}}...)
		assert.DeepEqual(t, s.surveyKeys().bursts, want, rounding, allFields)
		s.InBytes = true
		for i := range s.Rows {
			s.Rows[i].Bytes = 50 * s.Rows[i].Records
		}
		assert.Equal(t, len(s.surveyKeys().bursts), len(want))
	}
}

func TestSplitIntoPeriods(t *testing.T) {
	rows := func(n int, seconds ...float64) (counts []int) {
		for _, part := range atTimes(1, seconds...).Split(n) {
			counts = append(counts, len(part.Rows))
		}
		return counts
	}
	assert.DeepEqual(t, rows(2, 10, 11, 12, 13, 14, 17, 20, 21), []int{5, 3})
	assert.DeepEqual(t, rows(3, 1, 2, 3, 4, 5, 6, 7, 8, 9), []int{3, 3, 3})
	assert.DeepEqual(t, rows(2, 0, 101, 102, 103, 104, 105, 106, 107), []int{2, 6})
	assert.DeepEqual(t, rows(2, 0, 1, 2, 3, 4, 5, 6, 1000), []int{6, 2})
	assert.DeepEqual(t, rows(3, 0, 101, 102, 103, 104, 105, 106, 107, 108, 109, 110, 111), []int{2, 4, 6})
	assert.Check(t, rows(2, 0, 1) == nil)
	assert.Check(t, atTimes(0, 0, 1, 2, 3).Split(2) == nil)
	assert.Equal(t, atTimes(1, 0, 1, 2, 3, 4).Split(2)[1].Width, int64(2e9))
}

func TestLoadArithmetic(t *testing.T) {
	l := Load{1, 2, 3}
	l.add(Load{10, 20, 30}, 0.5)
	assert.DeepEqual(t, l, Load{6, 12, 18}, rounding)
	assert.DeepEqual(t, l.times(Load{Rate: 2, Variance: 5}), Load{12, 60, 36}, rounding)
}

func TestRareKeysAreDiscounted(t *testing.T) {
	unseen := func(limit float64, records ...float64) float64 {
		var e Traffic
		for _, n := range records {
			e.Steady = append(e.Steady, Load{Rate: n, Variance: n})
		}
		return e.discountRareKeys(limit).Unseen
	}
	assert.DeepEqual(t, unseen(100, 3, 9, 10), 12*(1-math.Sqrt(1-12.0/90)), rounding)
	assert.DeepEqual(t, unseen(12, 3, 9), 3*(1-math.Sqrt(1-3.0/9)), rounding)
	assert.DeepEqual(t, unseen(100, 1, 1), 1.0, rounding)
}
