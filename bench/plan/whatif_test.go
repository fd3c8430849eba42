package plan

import (
	"fmt"
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/finding"
)

func TestFasterConsumers(t *testing.T) {
	faster := func(d Demand) *Faster {
		f, err := whatIf{withRates(t, d, 90, 80, 70).describer}.faster(t.Context(), &remedy{obstacle: Overloaded})
		assert.NilError(t, err)
		return f
	}
	assert.DeepEqual(t, faster(Demand{Partitions: 1}), &Faster{Factor: 3, KeyUtilisation: 0.9}, rounding)
	assert.DeepEqual(t, faster(Demand{Partitions: 1, PerThread: true, Threads: 2}),
		&Faster{Factor: 1.5, Threads: 3, Consumers: 2, KeyUtilisation: 0.9}, rounding) // One is a spare.
	assert.DeepEqual(t, faster(Demand{Partitions: 1, PerThread: true, ConsumerRate: 50}),
		&Faster{Factor: 6, KeyUtilisation: 1.8}, rounding)
	assert.DeepEqual(t, faster(Demand{Partitions: 2, Base: deployedTable(Salted, 2, 0, 1)}).KeyUtilisation, 0.8, rounding)
	for _, d := range []Demand{{}, {Partitions: 1, ConsumerRate: 300}, {Partitions: 1, PartitionRate: perSecond(239)}} {
		assert.Check(t, faster(d) == nil)
	}
}

func TestConsumersThatEvenKeysWouldNeed(t *testing.T) {
	p := oneKey(t, Demand{PeakRate: 230, Partitions: 12, Consumers: 1}, 70)
	assert.Equal(t, whatIf{p.describer}.evenConsumers(t.Context(), &remedy{candidate: &candidate{allocation: withGroup(12, 12)}, ceiling: 1}), 0)
	assert.Equal(t, whatIf{p.describer}.evenConsumers(t.Context(), &remedy{candidate: &candidate{allocation: withGroup(24, 13)}, ceiling: 1}), 4)
}

func TestSmallerGroupIsMentioned(t *testing.T) {
	for given, want := range map[*Demand]int{
		{PeakRate: 70}: 1, {PeakRate: 161}: 3, {PeakRate: 161, Consumers: 3}: 0, {PeakRate: 1000}: 0, {PeakRate: 70, LatencyP99Seconds: 1}: 0,
	} {
		d := *given
		d.Partitions = 12
		p := evenLoad(t, d)
		assert.Equal(t, whatIf{p.describer}.fewestConsumers(t.Context(), p.judge(Today, p.today())), want)
	}
}

func TestRateAtWhichAChangePays(t *testing.T) {
	act := func(d Demand) float64 {
		p := evenLoad(t, d)
		return whatIf{p.describer}.actRate(t.Context(), p.judge(Today, p.today()))
	}
	assert.DeepEqual(t, act(Demand{PeakRate: 80, Partitions: 2, Consumers: 1}), 0.0, rounding)
	// A second thread costs 3 + 1/32, and so does the excess 4 × r/80 × (r − 80)/20 at 93/s. The search has steps of 0.3/s.
	assert.Check(t, scalar.EqualWithinAbs(act(Demand{PeakRate: 81, Partitions: 1, PerThread: true}), 93, 0.3))
	// A second consumer does not wait until it pays.
	assert.Check(t, scalar.EqualWithinAbs(act(Demand{PeakRate: 81, Partitions: 2, Consumers: 1}), 85, 0.3))
	assert.DeepEqual(t, act(Demand{PeakRate: 42, Partitions: 1, PartitionRate: perSecond(50)}), 50-8.0/64, rounding)
}

// Salting the key fits four partitions, but not two. Only then must the refusal point to more partitions.
func TestMeasuredRateWithAnOversizedKey(t *testing.T) {
	for partitions, warns := range map[int]bool{2: true, 4: false} {
		a := adviceOf(t, withRates(t, Demand{Partitions: partitions, MeasuredRate: true}, 250))
		assert.Equal(t, finding.Has(a.Findings, finding.SharedLimit), warns)
	}
}

func TestLimitThatBinds(t *testing.T) {
	for _, c := range []struct {
		d    Demand
		want string
	}{
		{Demand{Partitions: 1, PerThread: true, ConsumerRate: 10}, "max-threads: 1 / 2 × 57"},
		{Demand{Partitions: 1, RecordBytes: 33_000, ConsumerRate: 1000}, "partition-rate: 1 / 1 × 1"},
		{Demand{Partitions: 12, MaxConsumers: 1}, "max-consumers: 12 / 7 × 1"},
		{Demand{Partitions: 1, To: 1}, "to: 12 / 7 × 1"},
		{Demand{Partitions: 6, To: 6, Compacted: true, OutageSeconds: 1, DrainSeconds: 1}, "recovery: 6 / 6 × 1"},
		{Demand{Partitions: 1, Compacted: true, Base: deployedTable(Pinned, 1, 0)}, "keys-must-stay: 12 / 7 × 1"},
		// The user has asked for the partitions, or has chosen the limit that calls for them.
		{Demand{Partitions: 1, To: 4, PerThread: true, MaxThreads: 2}, ""},
		{Demand{Partitions: 6, OutageSeconds: 1, DrainSeconds: 1}, ""},
		{Demand{Partitions: 1, PartitionRate: perSecond(300)}, ""},
		{Demand{Partitions: 1, PartitionRate: perSecond(300), ConsumerRate: 1000}, ""},
		{Demand{Partitions: 1, PerThread: true, MaxThreads: 2}, ""},
		{Demand{Partitions: 2, PerThread: true}, ""},
		{Demand{PerThread: true}, ""},
	} {
		c.d.PeakRate = 450
		got := ""
		if b := adviceOf(t, evenLoad(t, c.d)).Binding; b != nil {
			got = fmt.Sprintf("%s: %d / %d × %d", b.Limit, b.Plan.Partitions, b.Plan.Consumers, b.Plan.Threads)
		}
		assert.Equal(t, got, c.want)
	}
	for obstacle, binds := range map[Obstacle]bool{Overloaded: true, TooSlow: false, Contradicted: false} {
		b, err := whatIf{evenLoad(t, Demand{PeakRate: 50, Partitions: 1, PerThread: true}).describer}.binding(t.Context(), costing(Today, 0, obstacle))
		assert.Check(t, err == nil && (b != nil) == binds, obstacle)
	}
}

// The write limit calls for 12 partitions, whatever else the demand says.
func TestCountThatAMeasuredRateJustifies(t *testing.T) {
	for given, want := range map[*Demand]int{
		{}: 12, {Compacted: true}: 12, {Joined: true}: 12, {Choice: Today}: 12, {To: 3}: 12, {To: 20}: 20, {MaxPartitions: 3}: 2,
	} {
		d := *given
		d.PeakRate, d.Partitions, d.ConsumerRate, d.PartitionRate = 450, 2, 1, perSecond(100)
		assert.Equal(t, evenLoad(t, d).justifiedCount(t.Context()), want)
	}
	assert.Check(t, (&Demand{MeasuredRate: true, Partitions: 1, To: 1, Choice: Partitions}).LimitsCount())
}
