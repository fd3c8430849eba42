package plan

import (
	"slices"
	"testing"
	"time"

	"gonum.org/v1/gonum/floats"
	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/salting"
)

func TestDivertingFillsTheEmptiestPartitions(t *testing.T) {
	router := &salting.Overflow{PartitionRate: 70, Decay: 6 * time.Second}
	for _, c := range []struct {
		rate, movable float64
		sudden        bool
		shed          float64
		want          []float64
	}{
		{60, 50, false, 0, []float64{20, 60, 10}},
		{71, 50, false, 1, []float64{20, 70, 11}},
		{100, 50, false, 30, []float64{30, 70, 30}},
		{100, 20, false, 20, []float64{25, 80, 25}},
		{100, 0, false, 0, []float64{20, 100, 10}},
		{100, 50, true, 28, []float64{29, 72, 29}},
		{270, 250, false, 200, []float64{100, 100, 100}},
	} {
		l := newSplitLoads(3)
		copy(l.rates, []float64{20, c.rate, 10})
		l.markMovable(1, c.movable, c.sudden)
		assert.DeepEqual(t, l.divert(router, 60e9), c.shed, rounding)
		assert.DeepEqual(t, l.rates, c.want, rounding)
	}
}

func TestKeysShareALevelledPartition(t *testing.T) {
	// A key of 240/s and four small loads of 40/s are level at 100/s. The key has the 60/s above each small load, but on its own
	// partition it competes with twice a quarter of the 180/s that move.
	l, staying := newSplitLoads(4), []float64{40, 40, 40, 40}
	copy(l.rates, []float64{280, 40, 40, 40})
	l.markMovable(0, 240, false)
	l.divert(&salting.Overflow{PartitionRate: 70}, 60e9)
	assert.DeepEqual(t, l.keyRates(staying), []float64{60 * 240.0 / (240 + 90), 60, 60, 60}, rounding)

	// A trace has the real router. Each partition gets 40/s, of which 200 small keys send half.
	rates := append(slices.Repeat([][]float64{{0.4, 0.4}}, 200), []float64{80, 80})
	p := plannerOf(t, Demand{ConsumerRate: 20}, singly(byMinute(t, rates...)))
	a := p.withOverflow(setup(4, 4, 4))
	assert.Check(t, p.hasExactRates(a) && scalar.EqualWithinRel(p.busiestKey(a), slices.Max(p.fluidKeyRates(a)), 0.15), p.busiestKey(a))
	assert.Check(t, p.busiestKey(a) < 30, p.busiestKey(a))
}

func TestBudgetOfOverflow(t *testing.T) {
	router := func(d Demand, a allocation) *salting.Overflow { return withRates(t, d, 100).withOverflow(a).overflow }
	assert.DeepEqual(t, router(Demand{}, setup(6, 6, 2)),
		&salting.Overflow{KeyRate: 3.2, PartitionRate: 72, Decay: 5 * time.Second}, rounding)
	assert.DeepEqual(t, router(Demand{}, setup(6, 2, 2)).PartitionRate, 48.0, rounding)
	assert.DeepEqual(t, router(Demand{PartitionRate: perSecond(50)}, keyHash(6)).PartitionRate, 36.0, rounding)
	assert.DeepEqual(t, router(Demand{Utilisation: 0.4}, keyHash(6)).PartitionRate, 36.0, rounding)
	assert.DeepEqual(t, router(Demand{Utilisation: 1}, keyHash(6)).PartitionRate, 72.0, rounding)
	assert.Equal(t, router(Demand{WindowSeconds: 6}, keyHash(6)).Decay, 1389*time.Millisecond)
	assert.Check(t, router(Demand{By: placement.Bytes, ConsumerRate: 1e5}, keyHash(6)).ByBytes)
}

func TestFiguresOfOverflow(t *testing.T) {
	p := oneKey(t, Demand{PeakRate: 200, Partitions: 4}, 160)
	a := p.withOverflow(keyHash(4))
	c := p.judge(Overflow, a)
	assert.DeepEqual(t, []float64{c.utilisation, c.risk, c.reordered}, []float64{0.72, 0, (170 - 72) / 200.0}, rounding)
	assert.DeepEqual(t, a.afterGrowth(2).overflow, &salting.Overflow{KeyRate: 1.6, PartitionRate: 36, Decay: 5 * time.Second}, rounding)
	assert.DeepEqual(t, []float64{p.overflowFullness(a, 1.2), p.overflowFullness(a, 2)}, []float64{0.9, 1.25}, rounding)
	assert.DeepEqual(t, margins{p.model}.roomForNewKey(a), float64(4*72-200), rounding)
	// Even load reaches the limit at 320/s, and six halvings come within 1/64 of their range.
	assert.DeepEqual(t, []float64{p.limitRate(c), counter{p.space}.carried(a)}, []float64{320 - 120.0/64, 320 - 320.0/64}, rounding)

	c = p.judge(Overflow, p.withOverflow(setup(1, 1, 4)))
	assert.DeepEqual(t, []float64{c.utilisation, c.risk}, []float64{1.6, 1}, rounding) // The key still has only one thread.
}

func TestTraceGoesThroughTheRouter(t *testing.T) {
	input := singly(byMinute(t, []float64{20, 1}, []float64{20, 1}))
	p := plannerOf(t, Demand{ConsumerRate: 20, GrowthPerYear: 1, HorizonYears: 1}, input)
	for _, n := range []int{4, 6} {
		a := p.withOverflow(keyHash(n))
		assert.Check(t, p.hasExactRates(a))
		rates := p.highestRates(a, a.eachPartition())
		assert.Check(t, scalar.EqualWithinRel(rates[0], 14.4, 0.1), rates[0]) // The router holds the budget, apart from its noise.
		assert.Check(t, slices.Min(rates) > 3, rates)
	}
	assert.Equal(t, plannerOf(t, Demand{}, withBurst(t)).hasExactRates(p.withOverflow(keyHash(4))), false)
}

// If all records have one size, the unit of the rates changes nothing.
func TestRouterGetsTheAssumedSize(t *testing.T) {
	input := singly(byMinute(t, []float64{20, 1}, []float64{20, 1}))
	ratesIn := func(by placement.Weight, size float64) []float64 {
		p := plannerOf(t, Demand{By: by, RecordBytes: 500, PeakRate: 30 * size, ConsumerRate: 20 * size}, input)
		a := p.withOverflow(keyHash(4))
		assert.Check(t, p.hasExactRates(a))
		rates := slices.Clone(p.highestRates(a, a.eachPartition()))
		floats.Scale(1/size, rates)
		return rates
	}
	assert.DeepEqual(t, ratesIn(placement.Bytes, 500), ratesIn(placement.Records, 1), rounding)
}

func TestRouterGetsSizesAndNullKeys(t *testing.T) {
	// For two minutes, a key sends 3,000 bytes/s, and records without a key add 10.
	input, err := traffic.FromRecords(func(yield func(traffic.Record) bool) {
		for i := range int64(3600) {
			yield(traffic.Record{Key: []byte("hot"), Bytes: 100, Time: time.Unix(1, i*1e9/30)})
			if i%30 == 0 {
				yield(traffic.Record{Bytes: 10, Time: time.Unix(1, i*1e9/30)})
			}
		}
	})
	assert.NilError(t, err)
	p := plannerOf(t, Demand{By: placement.Bytes, ConsumerRate: 2000}, input)
	assert.Check(t, scalar.EqualWithinRel(p.utilisation(p.withOverflow(keyHash(4))), 0.72, 0.1))
	assert.Check(t, scalar.EqualWithinRel(p.utilisation(p.withOverflow(setup(4, 2, 1)).resized(4)), 0.38, 0.1)) // All partitions are above their budgets.
}

func TestTrialsOfOverflow(t *testing.T) {
	// The key exceeds the budget of 72/s. A burst keeps 5 s of that budget more, averaged over a minute.
	peaks := func(input *traffic.Traffic, renames renaming) []float64 {
		p := plannerOf(t, Demand{}, input)
		a := p.withOverflow(keyHash(4))
		list := p.trials().allPeaks(a, a.eachPartition(), renames, 50)
		return []float64{slices.Min(list), slices.Max(list)}
	}
	burst := byMinute(t, []float64{0, 150}, []float64{20}, []float64{20})
	assert.DeepEqual(t, peaks(byMinute(t, []float64{0, 150}, []float64{0, 150}), anyKey), []float64{72, 72}, rounding)
	assert.DeepEqual(t, peaks(burst, anyKey), []float64{78, 78}, rounding)
	assert.DeepEqual(t, peaks(burst, unlistedKeys), []float64{72, 72}, rounding)
}
