package plan

import (
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/traffic"
)

// With a consumer for each of 48 partitions, two keys rarely meet, so the largest key decides alone.
func TestMarginOfTwoKeys(t *testing.T) {
	p := generatedKeys(t, Demand{PeakRate: 120}, 2)
	m := margins{p.model}.keyMargin(p.judge(Partitions, keyHash(48)))
	assert.Check(t, scalar.EqualWithinRel(m.Assumed, 0.5, 0.002), m.Assumed)
	assert.Check(t, scalar.EqualWithinRel(m.Limit, 80.0/120, 0.002), m.Limit)
	assert.Check(t, scalar.EqualWithinRel(m.Overload, 100.0/120, 0.002), m.Overload)
	salted := setup(2, 2, 1, route{0, []int{0, 1}}, route{1, []int{0, 1}})
	for _, a := range []allocation{withoutKeys(4), shareGroup(4, 1), p.withOverflow(keyHash(4)), salted} {
		assert.Check(t, margins{p.model}.keyMargin(&candidate{allocation: a}) == nil)
	}

	p = generatedKeys(t, Demand{PeakRate: 120, PartitionRate: perSecond(200)}, 1000)
	for threads, want := range map[int]float64{1: 1.2, 10: 0.3} {
		_, withLargest := margins{p.model}.growingKeys(setup(1, 1, threads))
		consumer, written := withLargest(0.25)
		assert.DeepEqual(t, []float64{consumer, written}, []float64{want, 0.6}, rounding)
	}
}

func TestNextKeysGrowWithTheLargest(t *testing.T) {
	// With 6/11 for the first of three keys, Zipf's law gives the others 3/11 and 2/11.
	p := withRates(t, Demand{PartitionRate: perSecond(200)}, 40, 36, 34)
	assumed, withLargest := margins{p.model}.growingKeys(setup(2, 2, 1, route{0, []int{0, 1}}))
	consumer, written := withLargest(6.0 / 11)
	assert.DeepEqual(t, assumed, 4.0/11, rounding)
	assert.Check(t, scalar.EqualWithinRel(consumer, (30+30)/100.0, 1e-4), consumer)
	assert.Check(t, scalar.EqualWithinRel(written, (30+30)/200.0, 1e-4), written)

	// Records without a key shrink to what the one key leaves, and stay even.
	_, withLargest = margins{oneKey(t, Demand{PeakRate: 1}, 0.2).model}.growingKeys(keyHash(2))
	consumer, _ = withLargest(1)
	assert.DeepEqual(t, consumer, 0.01, rounding)
}

func TestEqualKeysStayEqualBesideTheLargest(t *testing.T) {
	equal := traffic.Population{Count: 3, Top: 0.4, EqualOthers: true}
	for _, input := range []*traffic.Traffic{
		{Users: equal}, {Users: traffic.Population{Count: 3000}, Tenants: equal, Key: traffic.ByTenant},
	} {
		p := plannerOf(t, Demand{PeakRate: 100}, input)
		_, withLargest := margins{p.model}.growingKeys(setup(2, 2, 1, route{0, []int{0}}, route{1, []int{1}}, route{2, []int{0}}))
		consumer, _ := withLargest(0.6)
		assert.Check(t, scalar.EqualWithinRel(consumer, 0.6+0.2, 0.002), consumer) // By Zipf's law, the third has 15%.
	}
}
