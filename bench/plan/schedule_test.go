package plan_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition/assignor"
)

// forGrowingRequests runs a test on skewed keys that grow, under any assignor. Every third request has a tight limit.
func forGrowingRequests(t *testing.T, test func(request, *plan.Advice)) {
	for seed := range testmode.BySize(0, 3, 100) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			random := rand.New(rand.NewPCG(uint64(seed), 142))
			pick := func(values ...int) int { return values[random.IntN(len(values))] }
			records := map[string]int64{}
			for rank := range pick(200, 2000) {
				records[fmt.Sprint("key-", seed, "-", rank)] = int64(1e7 / math.Pow(float64(rank+5), 0.8))
			}
			r := request{T: t, traffic: &traffic.Traffic{Keys: weighted(t, records)}, demand: plan.Demand{
				PeakRate: 1000, ConsumerRate: 1000 / float64(pick(2, 4, 7, 12)), PerThread: seed%4 == 1, AllowReorder: seed%5 == 2,
				GrowthPerYear: float64(pick(20, 50, 100)) / 100, HorizonYears: float64(pick(1, 2)), MaxPartitions: 200,
				Assignor: []assignor.Assignor{assignor.Range, assignor.CooperativeSticky, assignor.Uniform}[random.IntN(3)],
			}}
			if seed%2 == 0 {
				r.demand.Partitions, r.demand.Consumers = pick(12, 24, 48), pick(2, 3, 4)
			}
			if seed%3 == 0 {
				r.demand.MaxConsumers, r.demand.MaxThreads = pick(4, 8), 2
			}
			test(r, r.adviceWith(func(*plan.Demand) {}))
		})
	}
}

func (r request) adviceWith(change func(*plan.Demand)) *plan.Advice {
	d := r.demand
	change(&d)
	a, err := adviseBriefly(r.Context(), r.traffic, java(r), d)
	assert.NilError(r, err, "%+v", d)
	return a
}

func TestSimulationConfirmsEachStage(t *testing.T) {
	testmode.SkipUnlessLong(t)
	forGrowingRequests(t, func(r request, a *plan.Advice) {
		if !a.Plans[0].Feasible { // The stages are then those of the way out.
			assert.Assert(r, a.Plans[0].Schedule == nil)
			a = r.adviceWith(func(d *plan.Demand) { d.MaxConsumers, d.MaxThreads, d.MaxPartitions, d.AllowReorder = 0, 0, 0, true })
		}
		best := a.Plans[0]
		first, last := best.Schedule[0], best.Schedule[len(best.Schedule)-1]
		start := best.AtStart()
		assert.Check(r, first.Rate == 1000 && first.Consumers == start.Consumers && first.Threads == start.Threads, "%+v", best.Schedule)
		assert.Check(r, last.LastRate == a.Need.Rate && last.Consumers == best.Consumers && last.Threads == best.Threads, "%+v", best.Schedule)

		for i, stage := range best.Schedule {
			if i > 0 {
				before := best.Schedule[i-1]
				assert.Equal(r, stage.Rate, before.LastRate)
				assert.Check(r, stage.Consumers > before.Consumers || stage.Needs[plan.Threads] > 0 || stage.Lacks != "", "%+v", best.Schedule)
				assert.Check(r, scalar.EqualWithinRel(1000*math.Pow(1+r.demand.GrowthPerYear, stage.FromYears), stage.Rate, 1e-9))
			}
			assert.Check(r, stage.LastUtilisation <= 0.8+1e-6 || stage.Lacks != "", "%+v", stage)
			for rate, want := range map[float64]float64{stage.Rate: stage.Utilisation, stage.LastRate: stage.LastUtilisation} {
				e, err := a.ExperimentUnder(plan.Conditions{PeakRate: rate, Consumers: stage.Consumers, Threads: stage.Threads}, r.traffic, java(r))
				assert.NilError(r, err)
				tolerance := 0.01
				if best.Choice == plan.Overflow { // Its load is measured in the run, so that needs its full length.
					a.Demand.MaxSimulatedRecords, tolerance = 0, 0.08
					e, err = a.ExperimentUnder(plan.Conditions{PeakRate: rate, Consumers: stage.Consumers, Threads: stage.Threads}, r.traffic, java(r))
					assert.NilError(r, err)
				}
				results, err := plan.Runner().Run(r.Context(), e)
				assert.NilError(r, err)
				assert.Check(r, scalar.EqualWithinAbs(results[0].Utilisation, want, tolerance), "%s, %+v at %g: %g", best.Choice, stage, rate, results[0].Utilisation)
				assert.Check(r, results[0].OverloadedShare <= 0.02 || best.Choice == plan.Overflow, "%+v at %g: %g", stage, rate, results[0].OverloadedShare)
			}
		}
	})
}

func TestEveryWayOutGivesItsPlan(t *testing.T) {
	testmode.SkipUnlessLong(t)
	forGrowingRequests(t, func(r request, a *plan.Advice) {
		gives := func(want plan.Size, threads int, change func(*plan.Demand)) {
			r.Helper()
			got := r.adviceWith(change).Plans[0]
			assert.Check(r, got.Feasible)
			assert.DeepEqual(r, []any{got.Choice, got.Partitions, got.Consumers, got.Threads}, []any{want.Choice, want.Partitions, want.Consumers, threads})
		}
		sizeOf := func(p *plan.Proposal) plan.Size {
			return plan.Size{Choice: p.Choice, Partitions: p.Partitions, Consumers: p.Consumers}
		}
		if b := a.Binding; b != nil {
			gives(sizeOf(b.Plan), b.Plan.Threads, func(d *plan.Demand) { *d = b.Demand })
		}
		if a.Count != nil && a.Count.WithoutThreads != nil {
			gives(*a.Count.WithoutThreads, 1, func(d *plan.Demand) { d.MaxThreads = 1 })
		}
		if other := a.OtherAssignor; other != nil {
			assert.Check(r, other.Consumers < a.Plans[0].Consumers)
			gives(other.Size, a.Plans[0].Threads, func(d *plan.Demand) { d.Assignor = other.Assignor })
		}
		if f := a.Faster; f != nil && f.Threads > a.Demand.MaxThreads {
			gives(plan.Size{Choice: plan.Threads, Partitions: a.Today.Partitions, Consumers: f.Consumers}, f.Threads, func(d *plan.Demand) {
				d.Choice, d.MaxThreads, d.MaxConsumers = plan.Threads, f.Threads, f.Consumers
			})
		}
		others := a.Plans[1:]
		for _, p := range others[:min(len(others), testmode.BySize(0, 1, len(others)))] {
			if (p.Feasible || p.Obstacle == plan.BreaksOrder) && !p.GivesWay {
				gives(sizeOf(p), p.Threads, func(d *plan.Demand) { d.Choice = p.Choice })
			}
		}
	})
}

// On 24 partitions with even load, only a size that gives the busiest consumer fewer partitions helps.
func TestScheduleHasOnlySizesThatHelp(t *testing.T) {
	type row struct {
		Consumers int
		Lacks     plan.Choice
	}
	keys := evenOn48(t).Keys
	rowsOf := func(d plan.Demand) (rows []row) {
		d.PeakRate, d.ConsumerRate, d.Partitions, d.Consumers = 3000, 1000, 24, 4
		for _, stage := range advise(t, keys, d).Plans[0].Schedule {
			rows = append(rows, row{stage.Consumers, stage.Lacks})
		}
		return rows
	}
	assert.DeepEqual(t, rowsOf(plan.Demand{}), []row{{4, ""}, {6, ""}, {8, ""}, {12, ""}, {24, ""}})
	assert.DeepEqual(t, rowsOf(plan.Demand{MaxConsumers: 10}), []row{{4, ""}, {6, ""}, {8, ""}})
	assert.DeepEqual(t, rowsOf(plan.Demand{GrowthPerYear: 1, HorizonYears: 1}), []row{{4, ""}, {5, ""}, {6, ""}, {9, ""}})
	// At 19,500 records/s, the busiest of 24 consumers is at 83%, which is no reason to add partitions yet.
	assert.DeepEqual(t, rowsOf(plan.Demand{GrowthPerYear: 5.5, HorizonYears: 1})[4:], []row{{25, ""}, {25, plan.Partitions}})
}

func TestScheduleSaysWhenAChangeBecomesNecessary(t *testing.T) {
	d := plan.Demand{PeakRate: 2000, ConsumerRate: 1000, Partitions: 6, Consumers: 3, GrowthPerYear: 3, HorizonYears: 1}
	best := advise(t, evenOn48(t).Keys, d).Plans[0]
	var from []float64
	for _, stage := range best.Schedule {
		if rate, needed := stage.Needs[plan.Partitions]; needed {
			assert.Check(t, stage.Rate <= rate && rate < stage.LastRate)
			from = append(from, rate)
		}
	}
	assert.Assert(t, best.Choice == plan.Partitions && len(from) == 1, "%+v", best.Schedule)
	assert.Check(t, scalar.EqualWithinRel(from[0], 6*800, 0.02), from[0])
}
