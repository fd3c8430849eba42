package plan

import (
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/finding"
)

func TestFasterConsumers(t *testing.T) {
	faster := func(d Demand) *Faster { return withRates(t, d, 90, 80, 70).faster() }
	assert.DeepEqual(t, faster(Demand{Partitions: 1}), &Faster{Factor: 3, KeyUtilisation: 0.9}, rounding)
	assert.DeepEqual(t, faster(Demand{Partitions: 1, PerThread: true, Threads: 2}),
		&Faster{Factor: 1.5, Threads: 3, KeyUtilisation: 0.9}, rounding)
	assert.DeepEqual(t, faster(Demand{Partitions: 1, PerThread: true, ConsumerRate: 50}),
		&Faster{Factor: 6, KeyUtilisation: 1.8}, rounding)
	assert.DeepEqual(t, faster(Demand{Partitions: 2, Base: deployedTable(Salted, 2, 0, 1)}).KeyUtilisation, 0.8, rounding)
	for _, d := range []Demand{{}, {Partitions: 1, ConsumerRate: 300}, {Partitions: 1, PartitionRate: perSecond(239)}} {
		assert.Check(t, faster(d) == nil)
	}
}

func TestConsumersThatEvenKeysWouldNeed(t *testing.T) {
	p := oneKey(t, Demand{Rate: 230, Partitions: 12, Consumers: 1}, 70)
	assert.Equal(t, p.evenConsumers(t.Context(), &candidate{allocation: withGroup(12, 9)}), 0)
	assert.Equal(t, p.evenConsumers(t.Context(), &candidate{allocation: withGroup(12, 10)}), 3)
}

func TestSmallerGroupIsMentioned(t *testing.T) {
	for d, want := range map[Demand]int{
		{Rate: 70}: 1, {Rate: 161}: 3, {Rate: 161, Consumers: 3}: 0, {Rate: 1000}: 0, {Rate: 70, LatencyP99Seconds: 1}: 0,
	} {
		d.Partitions = 12
		p := evenLoad(t, d)
		assert.Equal(t, p.fewestConsumers(t.Context(), p.judge(Today, p.today())), want)
	}
}

func TestRateAtWhichAChangePays(t *testing.T) {
	act := func(d Demand) float64 {
		p := evenLoad(t, d)
		return p.actRate(t.Context(), p.judge(Today, p.today()))
	}
	assert.DeepEqual(t, act(Demand{Rate: 80, Partitions: 2, Consumers: 1}), 0.0, rounding)
	// A second consumer costs 2 + 1/32, and so does the excess 4 × r/80 × (r − 80)/20 at 89.1/s. The search has steps of 0.3/s.
	assert.Check(t, scalar.EqualWithinAbs(act(Demand{Rate: 81, Partitions: 2, Consumers: 1}), 89.1, 0.3))
	assert.DeepEqual(t, act(Demand{Rate: 42, Partitions: 1, PartitionRate: perSecond(50)}), 50-8.0/64, rounding)
}

// Salting the key fits four partitions, but not two. Only then must the refusal point to more partitions.
func TestMeasuredRateWithAnOversizedKey(t *testing.T) {
	for partitions, warns := range map[int]bool{2: true, 4: false} {
		a := adviceOf(t, withRates(t, Demand{Partitions: partitions, MeasuredRate: true}, 250))
		assert.Equal(t, finding.Has(a.Findings, finding.SharedLimit), warns)
	}
}
