package plan

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
	"github.com/keyspread/keyspread/salting"
)

// A watchedStrategy notes the partitions to which its router sends each key.
type watchedStrategy struct {
	strategy.Strategy
	routes map[string][]int
}

func (w watchedStrategy) Builder(info strategy.StreamInfo) (routers.Builder, error) {
	build, err := w.Strategy.Builder(info)
	return func(keys *keytable.Table, n int) (routers.Router, error) {
		router, err := build(keys, n)
		for key := 0; err == nil && key < keys.Len(); key++ {
			var slots []int
			for _, slot := range salting.EqualParts(router, key) {
				slots = append(slots, int(slot))
			}
			if slot, fixed := routers.FixedSlot(router, key); fixed {
				slots = []int{int(slot)}
			}
			w.routes[string(keys.Key(key))] = slots
		}
		return router, err
	}, err
}

// The plans are for bursty traces and for new and existing topics, and change the count, the group and the threads.
func TestPlanHasTheTableOfASimulation(t *testing.T) {
	strategies := map[Choice]strategy.Strategy{
		Pinned: &strategy.Pinned{}, Isolated: &strategy.Isolated{}, Salted: &strategy.Salted{Chosen: true},
	}
	compared := map[Choice]bool{}
	for seed := range testmode.BySize[uint64](3, 24, 120) {
		random := rand.New(rand.NewPCG(seed, 5))
		minutes := make([][]float64, 6)
		for i := range minutes {
			for key := range 30 {
				minutes[i] = append(minutes[i], 3*math.Pow(random.Float64(), 3)/math.Sqrt(float64(key+1)))
			}
		}
		input := singly(byMinute(t, minutes...))
		d := Demand{ConsumerRate: 1.5 + 2*random.Float64(), Partitions: 4 * random.IntN(3), PerThread: seed%2 == 1}
		d.Consumers = d.Partitions / 2
		p := plannerOf(t, d, input)
		for choice, s := range strategies {
			c := p.cheapest(t.Context(), choice, math.Inf(1))
			if c == nil {
				continue
			}
			compared[choice] = true
			w := watchedStrategy{s, map[string][]int{}}
			_, err := bench.Runner{MaxTimings: 1}.Run(t.Context(), &bench.Experiment{
				Traffic: input, Topic: partition.Topic{Partitions: c.partitions}, Peak: time.Minute, Strategies: []strategy.Strategy{w},
				Group: bench.Group{Consumers: c.members(), Threads: c.threads, Service: sim.Service{Rate: d.ConsumerRate}},
			})
			assert.NilError(t, err)
			for key := range input.Keys.Len() {
				got, want := c.router(p.traffic.Digests)(key), w.routes[string(input.Keys.Key(key))]
				assert.Assert(t, slices.Equal(got, want), "seed %d, %s on %s: key %d has %v, not %v", seed, choice, sizeOf(c), key, got, want)
			}
		}
	}
	assert.Equal(t, len(compared), len(strategies))
}

// Keys 0 and 4 share a partition. They meet only in the last minute, when neither they nor the topic have their peak.
func TestTableHoldsInAllWindows(t *testing.T) {
	busy, quiet := []float64{0, 50, 50, 50, 0}, []float64{0, 1, 1, 1, 0}
	minutes := append(slices.Repeat([][]float64{busy}, 10), []float64{60}, quiet, []float64{4: 60}, quiet, []float64{0: 50, 4: 50})
	for _, rate := range []float64{0, 150} { // With a rate, the trace is a sample.
		p := plannerOf(t, Demand{PeakRate: rate}, byMinute(t, minutes...))
		for _, choice := range []Choice{Pinned, Salted} {
			assert.DeepEqual(t, p.utilisation(p.draft(keyHash(4), p.fittingFor(choice, keyHash(4)))), 1.0, rounding)
			assert.DeepEqual(t, p.utilisation(*tableOf(p, choice, keyHash(4))), 0.6, rounding)
		}
		isolated := p.isolate(keyHash(2), p.traffic.Top[:1])
		worst := p.largest.Worst(map[int][]int{0: {0}}, true, []int{0, 1}, nil)
		assert.DeepEqual(t, []float64{worst.Busiest, p.busiestConsumer(isolated)}, []float64{150, 150}, rounding)
	}
}

// The key sends 8.5/s in one minute, which is too near its usual 7/s to be a burst, but too much for its thread.
func TestTableHoldsForTheThreadOfEachKey(t *testing.T) {
	minutes := append(slices.Repeat([][]float64{{7, 5, 5}}, 10), []float64{8.5, 4.5, 4})
	p := plannerOf(t, Demand{ConsumerRate: 10}, byMinute(t, minutes...))
	a := setup(2, 2, 4)
	assert.Check(t, p.draft(a, p.fittingFor(Salted, a)).table == nil)
	assert.Equal(t, tableOf(p, Salted, a).splitKeys(), 1)
}

func TestRemedyThatTreatsNoKeyNeedsToBeSelected(t *testing.T) {
	for _, choice := range []Choice{Salted, Isolated} {
		plans := adviceOf(t, withRates(t, Demand{Partitions: 3}, 50, 20, 20)).Plans
		assert.Check(t, !slices.ContainsFunc(plans, func(p *Proposal) bool { return p.Choice == choice }))
		best := adviceOf(t, withRates(t, Demand{Partitions: 3, Choice: choice}, 50, 20, 20)).Plans[0]
		assert.Check(t, best.Choice == choice && len(best.HotKeys) == 1)
	}
}

// The consumers could take the key whole, but its partition cannot.
func TestTableForTheWriteLimit(t *testing.T) {
	p := withRates(t, Demand{Partitions: 3, To: 3, PartitionRate: perSecond(50)}, 60, 3, 3)
	c := p.cheapest(t.Context(), Salted, math.Inf(1))
	assert.Check(t, scalar.EqualWithinAbs(c.written, 23.0/50, 1e-9), c.written)
}

// splitKeys counts the keys that the table splits.
func (a *allocation) splitKeys() (keys int) {
	for _, r := range a.table {
		if r.splits() {
			keys++
		}
	}
	return keys
}
