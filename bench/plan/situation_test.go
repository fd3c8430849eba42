package plan_test

import (
	"fmt"
	"testing"
	"time"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/salting"
)

// countsAt returns a table in which each of 600 keys has so many records of 100 bytes at each of the times.
func countsAt(t *testing.T, records int64, times ...time.Duration) *traffic.Traffic {
	t.Helper()
	table, counter := new(traffic.Traffic), traffic.NewCounter()
	for _, at := range times {
		for i := range 600 {
			key, err := counter.Put(fmt.Append(nil, "c", i), records, 100*records, nil, keytable.Extra{})
			assert.NilError(t, err)
			table.Trace = append(table.Trace, traffic.Row{Time: int64(at), Key: int32(key), Records: records, Bytes: 100 * records})
		}
	}
	table.Keys = counter.Table()
	return table
}

func existing(t *testing.T, d plan.Demand) *plan.Advice {
	t.Helper()
	a, err := plan.Existing(java(t).Resized(12), d)
	assert.NilError(t, err)
	return a
}

func applyUnder(t *testing.T, a *plan.Advice, c plan.Conditions, input *traffic.Traffic) *plan.Load {
	t.Helper()
	load, err := a.ApplyUnder(c, input, java(t))
	assert.NilError(t, err)
	return load
}

func near(got, want float64) bool { return scalar.EqualWithinRel(got, want, 0.02) }

// The plan is for 10 records/s, or as many bytes.
func TestEvidenceIsNeverScaledDown(t *testing.T) {
	with := func(input *traffic.Traffic, f finding.Finding) *traffic.Traffic {
		input.Findings = []finding.Finding{f}
		return input
	}
	halfTimed := countsAt(t, 10, 0, time.Minute, 2*time.Minute, 3*time.Minute)
	halfTimed.Trace = halfTimed.Trace[:1200]
	slowExport := countsAt(t, 1000, 0)
	for i := range slowExport.Trace {
		slowExport.Trace[i].Time = int64(i) * int64(5*time.Millisecond)
	}
	oneBucket := countsAt(t, 1000, 0)
	oneBucket.Trace, oneBucket.Timeline = nil, new(traffic.Timeline)
	for key := range 600 {
		assert.NilError(t, oneBucket.Timeline.AddKey(0, key, 1000, 100_000))
	}
	scenario := countsAt(t, 10, 0)
	scenario.Trace, scenario.Rate = nil, 70
	for name, c := range map[string]struct {
		input      *traffic.Traffic
		known      float64
		lowerBound bool
	}{
		"minutes":                {countsAt(t, 5, 0, time.Minute, 2*time.Minute), 50, false},
		"a quiet sample":         {countsAt(t, 1, 0, 5*time.Minute), 2, false},
		"hours":                  {countsAt(t, 300, 0, time.Hour, 2*time.Hour), 50, true},
		"irregular hours":        {countsAt(t, 300, 0, time.Hour+time.Second, 3*time.Hour+7*time.Second), 50, true},
		"half of the times":      {halfTimed, 100, true},
		"a scan that ended":      {with(countsAt(t, 5, 0, time.Minute), finding.Finding{Code: finding.PartialScan}), 50, true},
		"a sampled scan":         {with(countsAt(t, 5, 0, time.Minute), finding.Finding{Code: finding.SampledRecords}), 50, true},
		"a scenario":             {scenario, 70, false},
		"only proportions":       {with(countsAt(t, 5, 0, time.Minute), finding.Finding{Code: finding.RelativeWeights}), 0, false},
		"rows with one time":     {countsAt(t, 1, 0), 0, false},
		"the time of an export":  {countsAt(t, 1000, 0), 0, false},
		"an export of seconds":   {slowExport, 0, false},
		"a timeline of a moment": {oneBucket, 0, false},
	} {
		for by, size := range map[placement.Weight]float64{placement.Records: 1, placement.Bytes: 100} {
			a := existing(t, plan.Demand{By: by, PeakRate: 10 * size, ConsumerRate: 100 * size})
			load, want := applyUnder(t, a, plan.Conditions{}, c.input), size*max(10, c.known)
			assert.Check(t, near(load.KnownRate, size*c.known) && load.LowerBound == c.lowerBound && near(load.Rate, want), "%s in %s: %+v", name, by, load)
			assert.Check(t, !finding.Has(load.Findings, finding.ScaledDown), name)
			assert.Check(t, near(a.LaterRate(c.input, java(t)), want), name)
			assert.Check(t, near(applyUnder(t, a, plan.Conditions{PlannedInput: true}, c.input).Rate, 10*size), name)
		}
	}
}

func TestALowerStatedRateShowsBoth(t *testing.T) {
	hours := countsAt(t, 300, 0, time.Hour, 2*time.Hour)
	for rate, warns := range map[float64]bool{20: true, 48: false, 80: false} {
		d, c := plan.Demand{PeakRate: rate, ConsumerRate: 100, MaxPartitions: 12}, plan.Conditions{PeakRate: rate}
		a := existing(t, plan.Demand{ConsumerRate: 100})
		load := applyUnder(t, a, c, hours)
		assert.Check(t, load.Rate == rate && load.Fits, "%+v", load)
		planned, err := a.ExperimentUnder(c, hours, java(t))
		assert.NilError(t, err)
		advice, err := adviseBriefly(t.Context(), hours, java(t), d)
		assert.NilError(t, err)
		e := bench.Experiment{Traffic: hours, Topic: java(t).Resized(4), Group: bench.Group{Service: sim.Service{Rate: 100}}}
		compared, err := bench.AtPeak(e, bench.PeakOptions{PeakRate: rate})
		assert.NilError(t, err)
		for i, list := range [][]finding.Finding{load.Findings, planned.Traffic.Findings, advice.Findings, compared.Traffic.Findings} {
			f, found := finding.Find(list, finding.ScaledDown)
			assert.Check(t, found == warns && (!found || near(f.Value, 50) && f.Limit == rate), "%g/s, list %d: %v", rate, i, list)
		}
	}
}

func TestExistingTopic(t *testing.T) {
	a := existing(t, plan.Demand{ConsumerRate: 100, Consumers: 1})
	load := applyUnder(t, a, plan.Conditions{}, countsAt(t, 5, 0, time.Minute, 2*time.Minute))
	assert.Check(t, near(load.Utilisation, 0.5) && load.Fits && !load.Scaled && load.Partitions == 12, "%+v", load)
	_, err := a.Apply(countsAt(t, 5, 0), java(t))
	assert.Equal(t, invalidField(err), "Demand.PeakRate")

	// A lower bound can show an overload, but not that there is none.
	load = applyUnder(t, a, plan.Conditions{}, countsAt(t, 900, 0, time.Hour))
	assert.Check(t, near(load.Utilisation, 1.5) && !load.Fits && !finding.Blocked(load.Findings), "%+v", load)
	load = applyUnder(t, a, plan.Conditions{}, countsAt(t, 300, 0, time.Hour))
	assert.Check(t, !load.Fits && finding.Blocked(load.Findings), "%+v", load)

	_, err = plan.Existing(partition.Topic{}, plan.Demand{ConsumerRate: 100})
	assert.Equal(t, invalidField(err), "Demand.Partitions")
	assert.Equal(t, existing(t, plan.Demand{ConsumerRate: 100}).Plans[0].Consumers, 12)
}

// The plan is for an even load that grows from 1,000/s to 4,000/s, on consumers of 200/s.
func TestConditions(t *testing.T) {
	a, err := adviseBriefly(t.Context(), nil, java(t), plan.Demand{
		AssumeEvenLoad: true, PeakRate: 1000, ConsumerRate: 200, GrowthPerYear: 1, HorizonYears: 2,
	})
	assert.NilError(t, err)
	best := a.Plans[0]
	assert.DeepEqual(t, []int{best.Partitions, best.ConsumersToday, best.Consumers}, []int{48, 7, 48})
	if !testmode.Quick() { // Without traffic, the plan assumes its million keys again.
		assert.Check(t, near(applyUnder(t, a, plan.Conditions{}, nil).Utilisation, 0.73))
		e, err := a.ExperimentUnder(plan.Conditions{PeakRate: 2000, Consumers: 16}, nil, java(t))
		assert.NilError(t, err)
		results, err := plan.Runner().Run(t.Context(), e)
		assert.NilError(t, err)
		assert.Check(t, near(results[0].Utilisation, 0.63), results[0].Utilisation)
	}
	even := evenOn48(t)
	for _, c := range []struct {
		plan.Conditions
		sizes             [3]int
		rate, utilisation float64
	}{
		{plan.Conditions{}, [3]int{48, 7, 1}, 1000, 0.73},
		{plan.Conditions{AtHorizon: true}, [3]int{48, 48, 1}, 4000, 0.42},
		{plan.Conditions{AtHorizon: true, PeakRate: 500}, [3]int{48, 48, 1}, 2000, 0.21},
		{plan.Conditions{PeakRate: 2000}, [3]int{48, 7, 1}, 2000, 1.46},
		{plan.Conditions{PeakRate: 2000, Consumers: 16}, [3]int{48, 16, 1}, 2000, 0.63},
		{plan.Conditions{Consumers: 2}, [3]int{48, 2, 1}, 1000, 2.5},
		{plan.Conditions{Consumers: 2, Threads: 4}, [3]int{48, 2, 4}, 1000, 0.625},
		{plan.Conditions{Partitions: 4}, [3]int{4, 7, 1}, 1000, 1.25},
	} {
		load := applyUnder(t, a, c.Conditions, even)
		assert.Check(t, [3]int{load.Partitions, load.Consumers, load.Threads} == c.sizes && load.Rate == c.rate &&
			near(load.Utilisation, c.utilisation) && load.Fits == (c.utilisation < 0.8), "%+v: %+v", c, load)
		e, err := a.ExperimentUnder(c.Conditions, even, java(t))
		assert.NilError(t, err)
		results, err := plan.Runner().Run(t.Context(), e)
		assert.NilError(t, err)
		assert.Check(t, near(results[0].Utilisation, load.Utilisation), "%+v: simulated %g", c, results[0].Utilisation)
	}

	load := applyUnder(t, a, plan.Conditions{PeakRate: 2000}, even)
	assert.Check(t, load.LaterGroup != nil && load.LaterGroup.Consumers == 16 && load.EnoughConsumers == 16, "%+v", load)
	load = applyUnder(t, a, plan.Conditions{PeakRate: 20_000}, even)
	assert.Check(t, load.LaterGroup == nil && load.EnoughConsumers == 0, "%+v", load)

	stricter := *a
	stricter.Demand.Utilisation = 0.5
	load = applyUnder(t, &stricter, plan.Conditions{}, even)
	assert.Check(t, !load.Fits && load.Limit == 0.5, "%+v", load)

	for field, c := range map[string]plan.Conditions{"PeakRate": {PeakRate: -1}, "Partitions": {Partitions: 1e6}, "Threads": {Threads: -1}} {
		_, err := a.ApplyUnder(c, even, java(t))
		assert.Equal(t, invalidField(err), "Conditions."+field)
	}
}

func TestShareGroupOfAnySize(t *testing.T) {
	a := existing(t, plan.Demand{PeakRate: 1200, ConsumerRate: 100, AssumeEvenLoad: true})
	a.Plans[0].Choice = plan.ShareGroup
	even := evenOn48(t)
	for _, members := range []int{3, 12, 18, 23, 24} {
		c := plan.Conditions{Consumers: members}
		load := applyUnder(t, a, c, even)
		assert.Check(t, load.Consumers == members && load.Threads == 1 && near(load.Utilisation, 12/float64(members)), "%+v", load)
		e, err := a.ExperimentUnder(c, even, java(t))
		assert.NilError(t, err)
		assert.Equal(t, e.Strategies[0].(*strategy.ShareGroup).Consumers, members)
	}
	_, err := a.ApplyUnder(plan.Conditions{Threads: 2}, even, java(t))
	assert.Equal(t, invalidField(err), "Conditions.Threads")
}

func TestTableOnAnotherCount(t *testing.T) {
	a, input := existing(t, plan.Demand{PeakRate: 100, ConsumerRate: 100}), countsAt(t, 5, 0)
	a.Routing.Table = salting.Table{{KeyText: partition.TextOf("c0"), Partitions: []int{9}}}
	assert.Equal(t, applyUnder(t, a, plan.Conditions{Partitions: 24}, input).Partitions, 24)
	_, err := a.ApplyUnder(plan.Conditions{Partitions: 6}, input, java(t))
	assert.Equal(t, invalidField(err), "Conditions.Partitions")
	assert.ErrorContains(t, err, "the routing for 12 partitions does not fit 6")
	assert.Equal(t, a.Routing.Partitions, 12)
}

// A flood of 300/s is isolated, and the other keys were planned at 100/s.
func TestAnchoringKeepsTheEvidence(t *testing.T) {
	input := trace(t, 0, stream{"u", 500, 0, 120, 1.0 / 200, 1}, stream{"bot", 1, 0, 120, 1.0 / 600, 1})
	a, err := adviseBriefly(t.Context(), input, java(t), plan.Demand{PeakRate: 400, ConsumerRate: 100, Partitions: 6, MaxPartitions: 6, Choice: plan.Isolated})
	assert.NilError(t, err)
	assert.Assert(t, a.Plans[0].Containment != nil, summary(a))
	for want, c := range map[float64]plan.Conditions{200: {}, 100: {PlannedInput: true}, 50: {PeakRate: 200}} {
		load := applyUnder(t, a, c, input)
		assert.Check(t, near(load.Rate, want) && near(load.TodayRate, 4*want), "%+v: %+v", c, load)
	}
}

// evenOn48 returns keys that load 48 partitions, and so any divisor of 48, exactly evenly. It stands in for the million keys of an
// assumed even load, which take a second for each question.
func evenOn48(t *testing.T) *traffic.Traffic {
	const partitions, keysEach = 48, 50
	records, placed := map[string]int64{}, map[partition.Placement]int{}
	for i := 0; len(records) < partitions*keysEach; i++ {
		key := fmt.Sprint("user-", i)
		if at := java(t).Client.Place([]byte(key), partitions); placed[at] < keysEach {
			placed[at]++
			records[key] = 1000
		}
	}
	return &traffic.Traffic{Keys: weighted(t, records)}
}
