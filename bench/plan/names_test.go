package plan_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/partition"
)

func TestPlanAndSimulationHaveTheSameMedians(t *testing.T) {
	descriptions := testmode.BySize[uint64](1, 4, 15)
	for seed := range descriptions {
		random := rand.New(rand.NewPCG(seed, 3))
		description := fmt.Sprintf("zipf:%.2f,keys=%d", 0.6+0.5*random.Float64(), int(math.Pow(10, 2+2*random.Float64())))
		input, n := described(t, description), 6+random.IntN(12)
		topic := partition.Topic{Client: java(t).Client, Partitions: n}
		d := plan.Demand{PeakRate: 55 * float64(n), ConsumerRate: 100, Partitions: n, MaxPartitions: 2 * n, MaxKeySets: allKeySets}
		a, err := adviseBriefly(t.Context(), input, topic, d)
		assert.NilError(t, err)

		load := *input
		load.Rate, load.Duration = d.PeakRate, time.Second
		for _, p := range a.Plans {
			s, tolerance := strategy.Strategy(&strategy.KeyHash{}), 1e-6
			switch {
			case p.Consumers == 0:
				continue
			case p.Choice == plan.Isolated:
				s = &strategy.Isolated{}
			case p.Choice == plan.Pinned:
				s = &strategy.Pinned{}
			case p.Choice != plan.Today && p.Choice != plan.Partitions:
				continue
			}
			results, err := plan.Runner().Run(t.Context(), &bench.Experiment{
				Traffic: &load, Topic: topic.Resized(p.Partitions), PartitionsToday: n, Strategies: []strategy.Strategy{s},
				Group: bench.Group{Consumers: p.Consumers, Service: sim.Service{Rate: 100}},
			})
			assert.NilError(t, err)
			r, name := results[0], fmt.Sprintf("%s on %d, %s", description, n, p.Choice)
			assert.Check(t, scalar.EqualWithinRel(p.Utilisation, r.Utilisation, tolerance), "%s: %v, but %s", name, p.Utilisation, r)
			assert.Check(t, scalar.EqualWithinAbs(*p.RecordsMovedShare, *r.RecordsMovedShare, tolerance),
				"%s: %v of the traffic moves, but %v", name, *p.RecordsMovedShare, *r.RecordsMovedShare)
			assert.Equal(t, *p.SplitShare, r.SplitShare)
		}
	}
}

// The chart of a review sizes chosen salts as a simulation does, afresh under each key set.
func TestReviewAndSimulationFitTheSameTables(t *testing.T) {
	for description, consumers := range map[string]int{"keys=500,top-key=25%": 12, "zipf:1.4,keys=300": 5} {
		input, topic := described(t, description), partition.Topic{Client: java(t).Client, Partitions: 12}
		d := plan.Demand{
			PeakRate: 60 * float64(consumers), ConsumerRate: 100, Partitions: 12, To: 12, Consumers: consumers, MaxConsumers: consumers,
		}
		a, err := reviewBriefly(t.Context(), input, topic, d)
		assert.NilError(t, err)
		load := *input
		load.Rate, load.Duration = d.PeakRate, time.Second
		results, err := bench.Runner{MaxTimings: 1, MaxKeySets: a.Demand.MaxKeySets}.Run(t.Context(), &bench.Experiment{
			Traffic: &load, Topic: topic, Strategies: []strategy.Strategy{&strategy.Salted{Chosen: true}},
			Group: bench.Group{Consumers: consumers, Service: sim.Service{Rate: 100}},
		})
		assert.NilError(t, err)
		chosen := a.Find(plan.Salted)
		assert.Check(t, scalar.EqualWithinRel(chosen.Utilisation, results[0].Utilisation, 1e-6), "%g, but %s", chosen.Utilisation, results[0])
	}
}
