package plan_test

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/bench/traffic"
)

// A request is random traffic with a random demand.
type request struct {
	*testing.T
	traffic *traffic.Traffic
	demand  plan.Demand
}

// forRandomRequests runs a test on lists of keys and, in every fourth case, on a trace with bursts.
func forRandomRequests(t *testing.T, quick, nightly int, test func(request)) {
	for seed := range testmode.BySize(quick, 2*quick, nightly) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			random := rand.New(rand.NewPCG(uint64(seed), 50))
			keys, d := randomDemand(t, random)
			r := request{T: t, traffic: &traffic.Traffic{Keys: keys}, demand: d}
			if seed%4 == 3 {
				streams := []stream{{"u", 200 + random.IntN(500), 0, 600, 0.05, 1}, {"top", 3, 0, 600, 0.2 + random.Float64(), 1}}
				for i := range 1 + random.IntN(3) {
					from := 500 * random.Float64()
					streams = append(streams, stream{fmt.Sprint("bot", i), 1, from, from + 60, 0.1 + random.Float64()/2, 1})
				}
				r.traffic = trace(t, 0, streams...)
			}
			t.Cleanup(func() {
				if t.Failed() {
					t.Logf("%+v", r.demand)
				}
			})
			test(r)
		})
	}
}

func (r request) planner(change func(*plan.Demand)) *plan.Planner {
	d := r.demand
	change(&d)
	p, err := plan.New(r.traffic, java(r), d)
	assert.NilError(r, err)
	return p
}

// cost returns that of the cheapest candidate for a changed demand. The recommendation can cost more, because more
// consumers come first. A refusal has an infinite cost.
func (r request) cost(change func(*plan.Demand)) float64 {
	return r.planner(change).LowestCost(r.Context())
}

// existing gives the request a topic, if it has none. Only then does the cost select the count.
func (r request) existing() request {
	r.demand.Partitions = cmp.Or(r.demand.Partitions, min(6, cmp.Or(r.demand.To, 6)))
	return r
}

func unchanged(*plan.Demand) {}

// costSlack is far below any term of the cost. It allows for the router's rates, which are rounded to three digits.
const costSlack = 0.02

func TestCostFollowsTheRates(t *testing.T) {
	forRandomRequests(t, 4, 40, func(r request) {
		r = r.existing()
		busier, faster := r.cost(unchanged), r.cost(unchanged)
		for _, factor := range []float64{1.03, 1.1, 1.3, 1.7, 2.5} {
			next := r.cost(func(d *plan.Demand) { d.PeakRate *= factor })
			assert.Check(r, next >= busier-costSlack, "the cost falls from %g to %g at %g times the rate", busier, next, factor)
			busier = next
			next = r.cost(func(d *plan.Demand) { d.ConsumerRate *= factor })
			assert.Check(r, next <= faster+costSlack, "the cost rises from %g to %g at %g times the speed", faster, next, factor)
			faster = next
		}
	})
}

func TestAllowingMoreNeverCostsMore(t *testing.T) {
	forRandomRequests(t, 4, 40, func(r request) {
		r = r.existing()
		r.demand.AllowReorder = false
		if r.demand.MaxConsumers > 0 { // Otherwise the limit would also say how large today's group is.
			r.demand.Consumers = max(r.demand.Consumers, 1)
		}
		base := r.cost(unchanged)
		for name, allow := range map[string]func(*plan.Demand){
			"reordering":   func(d *plan.Demand) { d.AllowReorder = true },
			"no order":     func(d *plan.Demand) { d.Unordered = true },
			"moving keys":  func(d *plan.Demand) { d.Compacted = false },
			"consumers":    func(d *plan.Demand) { d.MaxConsumers += min(d.MaxConsumers, 3) },
			"partitions":   func(d *plan.Demand) { d.MaxPartitions += 37 },
			"many threads": func(d *plan.Demand) { d.MaxThreads = 45 },
			"utilisation":  func(d *plan.Demand) { d.Utilisation += 0.07 },
		} {
			cost := r.cost(allow)
			assert.Check(r, cost <= base+costSlack, "%s: the cost rises from %g to %g", name, base, cost)
		}
	})
}

// The property has one known miss. Overflow with several partitions for each thread is a candidate only for a count that
// the topic already has. Where the limit on consumers forces that shape, the second plan can switch to overflow.
func TestPlanningAgainChangesNothing(t *testing.T) {
	forRandomRequests(t, 8, 100, func(r request) {
		r.demand.Choice = ""
		first := r.planner(unchanged).CheapestAdvice(r.Context())
		if first == nil {
			return
		}
		deployed, err := first.Deployed()
		assert.NilError(r, err)
		before := first.Plans[0]
		again := r.planner(func(d *plan.Demand) { *d = deployed }).Cheapest(r.Context())
		assert.Assert(r, again != nil, "%+v", before)
		same := again.Partitions == before.Partitions && again.Consumers == before.Consumers && again.Threads == before.Threads
		kept := again.Choice == plan.Today && scalar.EqualWithinRel(again.Utilisation, before.Utilisation, 1e-6)
		knownMiss := again.Choice == plan.Overflow && again.Consumers == r.demand.MaxConsumers &&
			again.Partitions > again.Consumers*again.Threads && again.Partitions != r.demand.Partitions
		assert.Check(r, same && (kept || knownMiss), "%+v, and then %+v", before, again)
	})
}

// The experiment of a plan is run here with another seed, and the calculated utilisation must come out of it.
func TestExperimentGivesThePlansFigures(t *testing.T) {
	testmode.SkipUnlessLong(t)
	forRandomRequests(t, 4, 16, func(r request) {
		a, err := adviseBriefly(r.Context(), r.traffic, java(r), r.demand)
		assert.NilError(r, err)
		best := a.Plans[0]
		if !best.Feasible {
			return
		}
		saved, err := a.Experiment(r.traffic, java(r))
		assert.NilError(r, err)
		results, err := plan.Runner().Run(r.Context(), saved)
		assert.NilError(r, err)
		assert.DeepEqual(r, results[0].Summary, best.Simulation.Summary)
		lowest, highest := best.Utilisation-0.035, best.Utilisation+0.035
		if best.Choice == plan.Overflow && a.Window != nil && !a.Window.Replayed {
			// The plan also allows for the start of a burst, before the router acts. Constant traffic has no such start.
			lowest -= 0.08
		}
		simulated := rerun(r.T, a, r.traffic).Utilisation
		assert.Check(r, lowest < simulated && simulated < highest, "%.3f: %s", simulated, summary(a))
	})
}

// The bounds of the search may skip only candidates that cannot win.
func TestSearchFindsTheCheapest(t *testing.T) {
	testmode.SkipUnlessLong(t)
	forRandomRequests(t, 4, 24, func(r request) {
		r = r.existing()
		smaller := func(d *plan.Demand) {
			d.MaxPartitions = 24
			d.MaxThreads = 6
		}
		want, found := r.planner(smaller).CheapestOfAll()
		if !found {
			want = math.Inf(1)
		}
		assert.Equal(r, r.cost(smaller), want)
	})
}

// The risk is compared with the real hash of renamed keys. Without times, half of the trials keep today's names.
func TestRiskAgreesWithRenamedKeys(t *testing.T) {
	keys, client := synthetic(t, "zipf:0.7,keys=1000"), java(t).Client
	total, _ := keys.Total()
	const rate = 40_000
	for _, c := range []struct {
		partitions   int
		consumerRate float64
	}{{12, 5500}, {12, 5800}, {24, 3800}, {48, 3000}} {
		overloads := func(name func(key int) []byte) float64 {
			loads := make([]int64, c.partitions)
			for i := range keys.Len() {
				loads[client.Place(name(i), c.partitions)] += keys.Records(i)
			}
			if float64(slices.Max(loads))/float64(total)*rate > c.consumerRate {
				return 1
			}
			return 0
		}
		const trials = 400
		want := overloads(keys.Key) / 2
		for trial := range trials {
			prefix := fmt.Append(nil, trial, "-")
			want += overloads(func(key int) []byte { return strconv.AppendInt(prefix, int64(key), 10) }) / trials / 2
		}
		p, err := plan.New(&traffic.Traffic{Keys: keys}, java(t),
			plan.Demand{PeakRate: rate, ConsumerRate: c.consumerRate, Partitions: c.partitions, Choice: plan.Today})
		assert.NilError(t, err)
		today := p.Cheapest(t.Context())
		assert.Assert(t, today != nil, "%+v", c)
		assert.Check(t, want > 0.02 && scalar.EqualWithinAbs(today.Risk, want, 0.06), "%+v: the risk is %.3f, want %.3f", c, today.Risk, want)
	}
}

// A key of 40/s needs two consumers, so a table helps only if it lists the key.
func TestRiskOfATable(t *testing.T) {
	calm := stream{"u", 500, 0, 600, 0.05, 1}
	hot := func(name string, from, to float64) stream { return stream{name, 1, from, to, 0.025, 1} }
	untimed := trace(t, 0, calm, hot("bot", 0, 600))
	untimed.Trace = nil
	for name, c := range map[string]struct {
		traffic *traffic.Traffic
		risk    float64
	}{
		"hot throughout": {trace(t, 0, calm, hot("bot", 0, 600)), 0.1},
		"no times":       {untimed, 0.5},
		"hot at times":   {trace(t, 0, calm, hot("bot", 60, 120), hot("bot", 480, 540)), 1},
	} {
		p, err := plan.New(c.traffic, java(t), plan.Demand{PeakRate: 60, ConsumerRate: 20, Partitions: 12, Choice: plan.Salted})
		assert.NilError(t, err)
		risk := p.Cheapest(t.Context()).Risk
		assert.Check(t, scalar.EqualWithinAbs(risk, c.risk, 0.05), "%s: the risk is %.2f", name, risk)
	}
}
