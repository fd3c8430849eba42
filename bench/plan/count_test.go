package plan_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"gonum.org/v1/gonum/floats"
	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/bench/traffic"
)

// freshNames holds the rate of each partition, for many random renamings of the same keys. It shares no code with the planner.
type freshNames [][]float64

// withFreshNames hashes the keys of a description under new names, with the real partitioner.
func withFreshNames(t *testing.T, description string, rate float64, partitions int) (f freshNames, keys []float64) {
	t.Helper()
	space, err := traffic.ParseKeySpace(description)
	assert.NilError(t, err)
	rates, err := space.Weights()
	assert.NilError(t, err)
	floats.Scale(rate/floats.Sum(rates), rates)
	client, random := java(t).Client, rand.New(rand.NewPCG(7, 7))
	var name []byte
	for range 301 {
		loads := make([]float64, partitions)
		for _, r := range rates {
			name = strconv.AppendUint(name[:0], random.Uint64(), 32)
			loads[client.Place(name, partitions)] += r
		}
		f = append(f, loads)
	}
	return f, rates
}

// busiest returns a quantile of the rate of the busiest consumer. With random names, only the number of a consumer's
// partitions matters, and that is the same under every assignor.
func (f freshNames) busiest(consumers int, quantile float64) float64 {
	var peaks []float64
	for _, loads := range f {
		sums := make([]float64, consumers)
		for p, load := range loads {
			sums[p%consumers] += load
		}
		peaks = append(peaks, slices.Max(sums))
	}
	slices.Sort(peaks)
	return peaks[int(quantile*float64(len(peaks)))]
}

// forRandomDescriptions runs a test on at least 5,000 keys, whose largest needs at most half a thread. Each description
// is tried on a new topic, and on a topic that must grow.
func forRandomDescriptions(t *testing.T, test func(r request, description string)) {
	highestRate, mostKeys := 20_000.0, 30_000.0
	if !testmode.Nightly() {
		highestRate, mostKeys = 2000, 6000
	}
	for seed := range testmode.BySize(1, 2, 60) {
		random := rand.New(rand.NewPCG(uint64(seed), 67))
		between := func(low, high float64) float64 { return low * math.Pow(high/low, random.Float64()) }
		d := plan.Demand{PeakRate: between(200, highestRate), ConsumerRate: 1 / between(0.0005, 0.05), PerThread: seed%2 == 0}
		keys := math.Round(between(5000, mostKeys))
		description := fmt.Sprint("keys=", keys)
		if share := min(0.2, between(0.05, 0.5)*d.ConsumerRate/d.PeakRate); share > 2/keys && seed%5 > 0 {
			description += fmt.Sprintf(",top-key=%.4f%%", 100*share)
		}
		t.Run(fmt.Sprintf("%s,rate=%.0f,each=%.0f,threads=%v", description, d.PeakRate, d.ConsumerRate, d.PerThread), func(t *testing.T) {
			t.Parallel()
			test(request{T: t, traffic: described(t, description), demand: d}, description)
		})
		grown := d
		grown.MaxThreads = 4
		grown.Choice = plan.Partitions
		grown.Partitions = max(1, int(between(0.03, 0.1)*d.PeakRate/d.ConsumerRate))
		t.Run(fmt.Sprintf("%s,rate=%.0f,each=%.0f,from=%d", description, d.PeakRate, d.ConsumerRate, grown.Partitions), func(t *testing.T) {
			t.Parallel()
			test(request{T: t, traffic: described(t, description), demand: grown}, description)
		})
	}
}

func TestCountHoldsWithFreshNames(t *testing.T) {
	forRandomDescriptions(t, func(r request, description string) {
		p, d := r.planner(unchanged).Cheapest(r.Context()), r.demand
		assert.Assert(r, p.Remedy() == "" && p.Consumers >= 2 && p.Utilisation <= 0.8, "%+v", p)
		assert.Check(r, p.Partitions%max(1, d.Partitions) == 0, p.Partitions)
		names, keys := withFreshNames(r.T, description, d.PeakRate, p.Partitions)
		utilisation := func(consumers int, quantile float64) float64 {
			return max(keys[0], names.busiest(consumers, quantile)/float64(p.Threads)) / d.ConsumerRate
		}
		all, oneDown := utilisation(p.Consumers, 0.5), utilisation(p.Consumers-1, 0.5)
		// Loads come in whole keys. If 9 and 10 equal keys on the busiest consumer are about as likely, either is a median.
		smallestKey := slices.Min(keys) / d.ConsumerRate / float64(p.Threads)
		tolerance := max(0.03, 1.05*smallestKey)
		size := fmt.Sprintf("%d / %d × %d", p.Partitions, p.Consumers, p.Threads)
		assert.Check(r, scalar.EqualWithinAbs(p.Utilisation, all, tolerance), "%s: stated %.3f, true %.3f", size, p.Utilisation, all)
		assert.Check(r, oneDown <= 1 && scalar.EqualWithinAbs(*p.UtilisationOneDown, oneDown, tolerance),
			"%s with one down: stated %.3f, true %.3f", size, *p.UtilisationOneDown, oneDown)

		// With 200 trials on one side and 301 on the other, "nine of ten" has a standard error of 3 points.
		atCarried := func(quantile float64) float64 {
			return utilisation(p.Partitions, quantile) * p.CarriedRate / d.PeakRate
		}
		tolerance = max(0.01, smallestKey*p.CarriedRate/d.PeakRate)
		assert.Check(r, atCarried(0.8) < 0.8+tolerance && atCarried(0.98) > 0.8-tolerance,
			"%s at its carried rate: %.3f", size, atCarried(0.9))
	})
}

// The recommended count can fall, where threads take over from plain consumers. That of one remedy cannot.
func TestCountNeverFalls(t *testing.T) {
	forRandomDescriptions(t, func(r request, _ string) {
		previous := map[plan.Choice]int{}
		for i, factor := range []float64{0.5, 0.7, 0.85, 0.95, 1} {
			p := r.planner(func(d *plan.Demand) {
				if i%2 == 0 {
					d.PeakRate *= factor
				} else {
					d.ConsumerRate /= factor
				}
			}).Cheapest(r.Context())
			assert.Check(r, p.Partitions >= previous[p.Choice], "%d and then %d, at %g times the work", previous[p.Choice], p.Partitions, factor)
			previous[p.Choice] = p.Partitions
		}
	})
}

func TestCountIsKeptByTheNextPlan(t *testing.T) {
	forRandomDescriptions(t, func(r request, _ string) {
		first := r.planner(unchanged).CheapestAdvice(r.Context())
		deployed, err := first.Deployed()
		assert.NilError(r, err)
		before, again := first.Plans[0], r.planner(func(d *plan.Demand) { *d = deployed }).Cheapest(r.Context())
		assert.Check(r, again.Choice == plan.Today && again.Consumers == before.Consumers && again.Utilisation == before.Utilisation,
			"%+v, and then %+v", before, again)
	})
}

// With few keys, the generated names can be far luckier than real ones. A plan, its simulation and the saved plan must
// all have the median, whatever the seed.
func TestGeneratedKeysHaveTheMedianLoad(t *testing.T) {
	testmode.SkipUnlessLong(t)
	const description = "keys=50,top-key=10%"
	input := described(t, description)
	for _, d := range testmode.FirstIfQuick([]plan.Demand{{}, {Partitions: 32, Consumers: 16, Choice: plan.Today}}) {
		d.PeakRate, d.ConsumerRate, d.MaxKeySets = 3000, 520, allKeySets
		a, err := adviseBriefly(t.Context(), input, java(t), d)
		assert.NilError(t, err)
		p := a.Plans[0]
		names, _ := withFreshNames(t, description, d.PeakRate, p.Partitions)
		median := names.busiest(p.Consumers, 0.5) / d.ConsumerRate
		assert.Check(t, scalar.EqualWithinAbs(p.Utilisation, median, 0.03), "want %.3f: %s", median, summary(a))
		simulated := rerun(t, a, input)
		assert.Check(t, scalar.EqualWithinAbs(simulated.MeanUtilisation, p.Utilisation, 0.02), simulated.MeanUtilisation)

		load, err := a.Apply(input, java(t))
		assert.NilError(t, err)
		assert.Check(t, load.Fits && load.Utilisation == p.Utilisation, "%+v", load)
		saved, err := a.Experiment(input, java(t))
		assert.NilError(t, err)
		results, err := plan.Runner().Run(t.Context(), saved)
		assert.NilError(t, err)
		assert.DeepEqual(t, results[0].Summary, p.Simulation.Summary)

		d.Seed = 99
		other, err := adviseBriefly(t.Context(), input, java(t), d)
		assert.NilError(t, err)
		assert.Equal(t, summary(other), summary(a))
	}
}

// Two hot keys of 40% share a partition, and a scenario has named them. No trial may part them.
func TestNamedKeysAreReal(t *testing.T) {
	shaped := traffic.Traffic{Duration: time.Minute, Rate: 1200, Users: traffic.Population{Count: 50_000}}
	for _, prefix := range []string{"a", "b"} {
		shaped.Hot = append(shaped.Hot, traffic.HotKey{Key: keyOn(t, prefix, 3, 12), Rate: 400})
	}
	expected, err := shaped.Expected(1, 0, traffic.HeavyKeys)
	assert.NilError(t, err)
	a, err := adviseBriefly(t.Context(), expected, java(t), plan.Demand{ConsumerRate: 1000, Partitions: 12, MaxPartitions: 12, Choice: plan.Pinned})
	assert.NilError(t, err)
	assert.Check(t, scalar.EqualWithinAbs(a.Today.Utilisation, 0.9, 0.005), a.Today.Utilisation)
	assert.Check(t, len(a.Plans[0].HotKeys) == 2 && !a.Routing.InventedNames, summary(a))
}

// A consumer does 1,000/s, so n partitions carry a little under n × 800/s.
func TestLimitsOfANewTopic(t *testing.T) {
	input := described(t, "keys=100k")
	for name, c := range map[string]struct {
		plan.Demand
		want string
	}{
		"twice the peak":                  {plan.Demand{PeakRate: 5000}, "24 / 8 × 1"},
		"a horizon below twice":           {plan.Demand{PeakRate: 5000, GrowthPerYear: 0.01, HorizonYears: 1}, "24 / 8 × 1"},
		"a horizon beyond twice":          {plan.Demand{PeakRate: 4500, GrowthPerYear: 1, HorizonYears: 2}, "24 / 25 × 1"},
		"a proposed count":                {plan.Demand{PeakRate: 5000, To: 7}, "7 / 8 × 1"},
		"the highest count":               {plan.Demand{PeakRate: 5000, MaxPartitions: 20}, "20 / 8 × 1"},
		"fewer than six":                  {plan.Demand{PeakRate: 500, MaxPartitions: 4}, "4 / 2 × 1"},
		"one consumer":                    {plan.Demand{PeakRate: 500, MaxConsumers: 1}, "6 / 1 × 1"},
		"a stated group":                  {plan.Demand{PeakRate: 500, Consumers: 30}, "48 / 30 × 1"},
		"a later count for the same":      {plan.Demand{PeakRate: 5000, MaxConsumers: 7}, "48 / 7 × 1"},
		"no listed count divides":         {plan.Demand{PeakRate: 4700, MaxConsumers: 5, MaxPartitions: 12}, "10 / 5 × 1"},
		"threads for a small group":       {plan.Demand{PeakRate: 5000, PerThread: true, MaxConsumers: 2}, "24 / 2 × 8"},
		"exactly full with one down":      {plan.Demand{PeakRate: 1000}, "6 / 3 × 1"},
		"a stated group on a later count": {plan.Demand{PeakRate: 5000, Consumers: 7}, "48 / 7 × 1"},
		"a far later count":               {plan.Demand{PeakRate: 7750, MaxConsumers: 10}, "240 / 10 × 1"},
		"two maxima":                      {plan.Demand{PeakRate: 7400, MaxConsumers: 10, MaxPartitions: 32}, "30 / 10 × 1"},
		"two maxima, above the limit":     {plan.Demand{PeakRate: 8100, MaxConsumers: 10, MaxPartitions: 32}, "18 / 10 × 1"}, // 20 cannot lose one.
		"a plain group has its own count": {plan.Demand{PeakRate: 40_000, PerThread: true}, "144 / 72 × 1"},
		"no threads up to 192":            {plan.Demand{PeakRate: 60_000, PerThread: true}, "192 / 96 × 1"},
		"threads beyond 192":              {plan.Demand{PeakRate: 70_000, PerThread: true}, "96 / 4 × 24"},
		"no threads on a proposed count":  {plan.Demand{PeakRate: 70_000, PerThread: true, To: 240}, "240 / 120 × 1"},
		"threads rather than a cut count": {plan.Demand{PeakRate: 70_000, PerThread: true, MaxPartitions: 100}, "96 / 4 × 24"},
		"the most threads":                {plan.Demand{PeakRate: 80_000, PerThread: true, MaxThreads: 21}, "96 / 5 × 21"},
	} {
		c.ConsumerRate = 1000
		p := request{T: t, traffic: input, demand: c.Demand}.planner(unchanged).Cheapest(t.Context())
		assert.Assert(t, p != nil, name)
		got := fmt.Sprintf("%d / %d × %d", p.Partitions, p.Consumers, p.Threads)
		assert.Check(t, got == c.want, "%s: got %s, want %s", name, got, c.want)
	}
}

// Pins even out whatever the other keys leave, so a description must do about as well as real keys of the same sizes.
func TestPinsFitGeneratedKeys(t *testing.T) {
	testmode.SkipUnlessLong(t)
	input := described(t, "zipf:1.2,keys=20k")
	d := plan.Demand{PeakRate: 50_000, ConsumerRate: 5000, Partitions: 13, To: 13, Choice: plan.Salted}
	a, err := adviseBriefly(t.Context(), input, java(t), d)
	assert.NilError(t, err)
	var real []float64
	for keySet := range 9 {
		keys := input.Keys.Renamed(func(dst []byte, key int) []byte { return fmt.Appendf(dst, "customer-%d-%d", keySet, key) })
		real = append(real, advise(t, keys, d).Plans[0].Utilisation)
	}
	want := slices.Sorted(slices.Values(real))[len(real)/2]
	assert.Check(t, scalar.EqualWithinAbs(a.Plans[0].Utilisation, want, 0.015), "want %.3f: %s", want, summary(a))
	load, err := a.Apply(input, java(t))
	assert.NilError(t, err)
	assert.Check(t, a.Routing.InventedNames && scalar.EqualWithinAbs(load.Utilisation, a.Plans[0].Utilisation, 1e-9), "%+v", load)
}

// The hot key comes and goes, so every trial fails, and the risk cannot tell one group from another.
func TestNewGroupSurvivesWhateverItsRisk(t *testing.T) {
	input := trace(t, 0, stream{"u", 500, 0, 600, 0.05, 1}, stream{"bot", 1, 60, 120, 0.025, 1})
	p := request{T: t, traffic: input, demand: plan.Demand{ConsumerRate: 19.5, Choice: plan.Salted}}.planner(unchanged).Cheapest(t.Context())
	assert.Check(t, p.Risk == 1 && *p.UtilisationOneDown <= 1, "%+v", p)
}

// An isolated key of 90% is as busy on any count.
func TestCountStopsAtTheCeiling(t *testing.T) {
	a := advise(t, withWhale(t, 20_000, 1.0/3), plan.Demand{PeakRate: 2700, ConsumerRate: 1000, Choice: plan.Isolated})
	assert.Check(t, a.Plans[0].Partitions == 6 && scalar.EqualWithinRel(a.Count.KeyCeiling, 2400, 0.001), summary(a))
}

func TestPlanWithGrowthIsKept(t *testing.T) {
	for description, d := range map[string]plan.Demand{
		"keys=40,top-key=4%": {PeakRate: 2000, MaxPartitions: 24, ConsumerRate: 1000, GrowthPerYear: 0.5, HorizonYears: 3},
		"keys=5000":          {PeakRate: 200, MaxPartitions: 24, ConsumerRate: 40, GrowthPerYear: 2, HorizonYears: 2}, // Threads come later.
	} {
		input := described(t, description)
		d.PerThread = true
		first, err := adviseBriefly(t.Context(), input, java(t), d)
		assert.NilError(t, err)
		assert.Equal(t, first.Plans[0].ThreadsToday, 1)
		d, err = first.Deployed()
		assert.NilError(t, err)
		again, err := adviseBriefly(t.Context(), input, java(t), d)
		assert.NilError(t, err)
		sizes := func(p *plan.Proposal) []int {
			return []int{p.Partitions, p.ConsumersToday, p.ThreadsToday, p.Consumers, p.Threads}
		}
		assert.DeepEqual(t, sizes(again.Plans[0]), sizes(first.Plans[0]))
	}
}

// Each key needs half of a consumer, so two keys would fill one.
func TestFewKeysPayForNoIdleConsumer(t *testing.T) {
	for _, keys := range []int{7, 14, 30} {
		for _, today := range []int{0, 6} {
			d := plan.Demand{PeakRate: 50 * float64(keys), ConsumerRate: 100, Partitions: today}
			a := advise(t, weighted(t, equalKeys(keys)), d)
			best := a.Plans[0]
			assert.Check(t, best.Choice == plan.Pinned && best.Partitions == keys && best.Consumers == keys+1, summary(a))
			for _, p := range a.Plans {
				assert.Check(t, !p.KeepsOrder || p.Consumers <= keys+1, summary(a))
			}
		}
	}

	// Without pins, only idle consumers keep the keys apart.
	d := plan.Demand{PeakRate: 300, ConsumerRate: 100, Compacted: true, MaxPartitions: 1000}
	a := advise(t, weighted(t, equalKeys(6)), d)
	assert.Check(t, a.Plans[0].Feasible && a.Plans[0].Utilisation < 0.8, summary(a))
}

func equalKeys(n int) map[string]int64 {
	records := map[string]int64{}
	for i := range n {
		records[fmt.Sprint("depot-", i)] = 1000
	}
	return records
}

// A plan that adds partitions also says what would do without them. That must be the group of the plan for today's count.
func TestThreadsHaveOneCriterion(t *testing.T) {
	keys := synthetic(t, "uniform,keys=5000")
	for _, d := range []plan.Demand{
		{Partitions: 4, Consumers: 4, PeakRate: 40, ConsumerRate: 2.5},
		{Partitions: 6, Consumers: 3, PeakRate: 2000, ConsumerRate: 50},
		{Partitions: 24, PeakRate: 9000, ConsumerRate: 50},
	} {
		d.PerThread = true
		kept := advise(t, keys, d).Plans[0]
		d.To = 3 * d.Partitions
		faster := advise(t, keys, d).Faster
		assert.Equal(t, kept.Choice, plan.Threads)
		assert.DeepEqual(t, []int{faster.Consumers, faster.Threads}, []int{kept.Consumers, kept.Threads})
	}
}
