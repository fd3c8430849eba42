package plan_test

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"testing"
	"time"

	"gonum.org/v1/gonum/floats/scalar"
	"gonum.org/v1/gonum/stat/distuv"
	"gotest.tools/v3/assert"
	"gotest.tools/v3/golden"

	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition/deploy"
)

// A generator draws independent samples of one workload.
type generator struct {
	name    string
	weights []float64 // by key
	sizes   []float64 // median record size by key; nil for a plan in records
	records int
	timed   bool
	bursts  []burst
	demand  plan.Demand
}

// A burst adds a key for part of a trace. Times are in seconds.
type burst struct{ from, to, rate float64 }

const traceSeconds = 360

func newGenerator(i int) *generator {
	random := rand.New(rand.NewPCG(uint64(i), 15))
	between := func(low, high float64) float64 { return low * math.Pow(high/low, random.Float64()) }
	g := &generator{name: fmt.Sprint("w", i), records: int(between(5e4, 2e5)), timed: i%2 == 1}
	exponent := 1.5 * random.Float64()
	for rank := range int(between(300, 30_000)) {
		g.weights = append(g.weights, math.Pow(float64(rank+1), -exponent))
		if i%4 >= 2 {
			g.sizes = append(g.sizes, between(300, 3000))
		}
	}
	rate := float64(g.records) / traceSeconds
	g.demand = plan.Demand{
		By: placement.Records, PeakRate: rate, ConsumerRate: rate / between(3, 30), Utilisation: 0.8,
		MaxPartitions: plan.MaxPartitions,
	}
	if i%5 == 0 {
		g.demand.LatencyP99Seconds = between(15, 50) / g.demand.ConsumerRate
	}
	if g.timed {
		g.demand.PeakRate = 0
		for range random.IntN(4) {
			from := 240 * random.Float64()
			g.bursts = append(g.bursts, burst{from, from + between(60, 120), rate * between(0.02, 1)})
		}
	}
	if g.sizes != nil {
		g.demand.By, g.demand.PeakRate, g.demand.ConsumerRate = placement.Bytes, 1300*g.demand.PeakRate, 1300*g.demand.ConsumerRate
	}
	return g
}

// draw returns a sample with Poisson arrivals.
func (g *generator) draw(t *testing.T, seed uint64) *traffic.Traffic {
	source := rand.NewPCG(seed, uint64(g.records))
	random, ranks, counter := rand.New(source), distuv.NewCategorical(g.weights, source), traffic.NewCounter()
	s := new(traffic.Traffic)
	for i, b := range append([]burst{{0, traceSeconds, float64(g.records) / traceSeconds}}, g.bursts...) {
		for at := b.from; at < b.to; at += random.ExpFloat64() / b.rate {
			rank, size := len(g.weights)+i, int64(0)
			if i == 0 {
				rank = int(ranks.Rand())
			}
			if g.sizes != nil {
				size = int64(g.sizes[rank%len(g.sizes)] * math.Exp(0.5*random.NormFloat64()))
			}
			key := strconv.AppendInt([]byte(g.name+"-"), int64(rank), 10)
			if err := counter.Add(key, 1, size, ""); err != nil {
				t.Fatal(err)
			}
			row := traffic.Row{Time: int64(at * 1e9), Key: int32(counter.Index(key)), Records: 1, Bytes: size}
			s.Trace = append(s.Trace, row)
		}
	}
	slices.SortFunc(s.Trace, func(a, b traffic.Row) int { return cmp.Compare(a.Time, b.Time) })
	s.Keys = counter.Table()
	return s
}

// input returns a sample as the planner gets it.
func (g *generator) input(s *traffic.Traffic) *traffic.Traffic {
	if g.timed {
		return s
	}
	return &traffic.Traffic{Keys: s.Keys}
}

// utilisation sends a sample through the deployed partitioner. It returns the highest utilisation of a consumer in
// any minute of a trace, or else over the whole sample at the demanded rate.
func (g *generator) utilisation(t *testing.T, routing *deploy.Plan, producers, consumers int, s *traffic.Traffic) float64 {
	d, window := g.demand, time.Minute
	if !g.timed {
		seconds := float64(d.By.Of(s.Keys.Total())) / d.PeakRate
		window = time.Duration(seconds * 1e9)
		s = &traffic.Traffic{Keys: s.Keys, Trace: slices.Clone(s.Trace)}
		for i, r := range s.Trace {
			s.Trace[i].Time = int64(float64(r.Time) * seconds / traceSeconds)
		}
	}
	return busiestConsumer(t, routing, producers, consumers, s, d.By, window) / window.Seconds() / d.ConsumerRate
}

// knownMisses has the workloads whose overflow plan misses its stated utilisation, and the further tolerance that each
// needs. bench/results/planner.md reports them. They must still keep the limit.
var knownMisses = map[string]float64{"w7": 0.05}

// checkPromises tests a recommendation on the sample that it was made for.
func (g *generator) checkPromises(t *testing.T, a *plan.Advice, s *traffic.Traffic) {
	p := a.Plans[0]
	limit := p.UtilisationLimit
	alone := g.utilisation(t, a.Routing, 1, p.Consumers, s)
	asPlanned, miss := alone, 0.0
	if p.Choice == plan.Overflow { // This is a lone producer with other random choices than the planner's fleet.
		limit += 0.005
		miss = knownMisses[g.name]
	}
	if p.Choice == plan.Overflow && g.timed {
		// The planner replays a trace with five producers. A lone one knows each key's share exactly, and can do better.
		asPlanned = g.utilisation(t, a.Routing, 5, p.Consumers, s)
	}
	// The planner divides the bytes of a salted key exactly, but a partitioner divides its records.
	if alone > min(limit, p.Utilisation+0.03+miss) || !scalar.EqualWithinAbs(asPlanned, p.Utilisation, 0.03+miss) {
		t.Errorf("%s: the deployed plan has a utilisation of %.3f, and %.3f with one producer; promised %.3f",
			p.Choice, asPlanned, alone, p.Utilisation)
	}
	sent := s
	if !g.timed {
		records, size := s.Keys.Total()
		rate := g.demand.PeakRate * float64(records) / float64(g.demand.By.Of(records, size))
		sent = &traffic.Traffic{Keys: s.Keys, Rate: rate, Duration: time.Duration(math.Round(1e6/rate)) * time.Second}
	}
	r := simulate(t, a, p, sent)
	latency, target := *r.LatencyP99Seconds, cmp.Or(g.demand.LatencyP99Seconds, math.Inf(1))
	if r.MeanUtilisation > max(p.Utilisation+0.025, min(limit, p.Utilisation+0.025+miss)) ||
		latency > min(target, 1.25**p.LatencyP99Seconds) ||
		r.ReorderedShare > 1.1**p.ReorderedShare {
		t.Errorf("%s\nsimulated utilisation %.3f, p99 %.3f s and reordering %.4f; promised %.3f, %.3f s and %.4f", summary(a),
			r.MeanUtilisation, latency, r.ReorderedShare, p.Utilisation, *p.LatencyP99Seconds, *p.ReorderedShare)
	}
	assertFitsOwnInput(t, a, g.input(s))
}

// An outcome is how one way of sizing a topic does on one workload. It is zero for a refusal.
type outcome struct {
	size        float64 // consumers / lower bound
	utilisation float64 // on a fresh sample
	limit       float64 // the utilisation that the method states
}

// The methods, in the order of the published table.
const (
	inOrder = iota
	reordering
	formula
	twiceFormula
	methods
)

// evaluate checks the promises of the recommendations, and returns the outcome of each method.
func (g *generator) evaluate(t *testing.T) (outcomes []outcome) {
	sample, fresh := g.draw(t, 1), g.draw(t, 2)
	outcomes = make([]outcome, methods)
	var a *plan.Advice
	judge := func(routing *deploy.Plan, consumers int, limit float64) outcome {
		size := float64(consumers) / float64(a.Need.Consumers)
		return outcome{size: size, utilisation: g.utilisation(t, routing, 1, consumers, fresh), limit: limit}
	}
	for _, method := range []int{inOrder, reordering} {
		d := g.demand
		d.AllowReorder = method == reordering
		var err error
		a, err = plan.Advise(t.Context(), g.input(sample), java(t), d)
		assert.NilError(t, err)
		p := a.Plans[0]
		if !p.Feasible {
			// A refusal needs a reason: a key that nearly fills a consumer.
			assert.Check(t, method == inOrder && g.largestKey(sample) > 0.8, summary(a))
			continue
		}
		assert.Check(t, p.KeepsOrder || d.AllowReorder)
		g.checkPromises(t, a, sample)
		load, err := a.Apply(g.input(fresh), java(t))
		assert.NilError(t, err)
		assert.Check(t, load.Fits, "%s: a fresh sample does not fit: %+v", p.Choice, load)
		outcomes[method] = judge(a.Routing, p.Consumers, p.UtilisationLimit)
	}

	for method, n := range map[int]int{formula: a.Need.Partitions, twiceFormula: 2 * a.Need.Partitions} {
		outcomes[method] = judge(&deploy.Plan{Schema: deploy.Schema, Client: "java", Partitions: n}, n, 0.8)
	}
	return outcomes
}

// largestKey returns the highest utilisation that one key causes in a minute of a trace, or else in the whole sample.
func (g *generator) largestKey(s *traffic.Traffic) float64 {
	d := g.demand
	keyOf := func(r traffic.Row) int { return int(r.Key) }
	if g.timed {
		return busiest(s.Trace, d.By, time.Minute, keyOf) / 60 / d.ConsumerRate
	}
	return busiest(s.Trace, d.By, time.Hour, keyOf) / float64(d.By.Of(s.Keys.Total())) * d.PeakRate / d.ConsumerRate
}

// samplingError is by how much a fresh sample may exceed a plan's limit. A plan may be right at its limit, because the
// cost counts the noise of another sample only as a risk of overload.
const samplingError = 0.05

// TestAccuracyOfPlans produces the table in bench/results/planner.md. Run it with -update to rewrite the table.
func TestAccuracyOfPlans(t *testing.T) {
	testmode.SkipUnlessLong(t) // TestFeasiblePlansHold is the quick case.
	outcomes := make([][]outcome, 40)
	t.Run("workloads", func(t *testing.T) {
		for i := range outcomes {
			if !testmode.Nightly() && i != 18 && i != 17 { // a list in bytes, and a trace in records
				continue
			}
			t.Run(fmt.Sprint(i), func(t *testing.T) {
				t.Parallel()
				outcomes[i] = newGenerator(i).evaluate(t)
			})
		}
	})
	testmode.SkipUnlessNightly(t)
	table := "| Method | Median consumers / lower bound | Refused | Within 80% | 80% to 100% | Overloaded |\n" +
		"|---|---:|---:|---:|---:|---:|\n"
	for m, method := range [methods]string{
		"`plan`", "`plan --allow-reorder`", "Throughput formula", "Twice the throughput formula",
	} {
		var sizes []float64
		var refused, within, above, overloaded, broken int
		for _, workload := range outcomes {
			assert.Assert(t, workload != nil, "a workload has no result")
			o := workload[m]
			switch {
			case o.size == 0:
				refused++
				continue
			case o.utilisation <= 0.8:
				within++
			case o.utilisation <= 1:
				above++
			default:
				overloaded++
			}
			if o.utilisation > o.limit+samplingError {
				broken++
			}
			sizes = append(sizes, o.size)
		}
		slices.Sort(sizes)
		median := sizes[len(sizes)/2]
		if m < formula && (broken > len(outcomes)/20 || overloaded > 0) {
			t.Errorf("%s: %d above their limit and %d overloaded, with a median size of %.2f",
				method, broken, overloaded, median)
		}
		table += fmt.Sprintf("| %s | %.2f× | %d | %d | %d | %d |\n", method, median, refused, within, above, overloaded)
	}
	path, err := filepath.Abs("../results/planner.md")
	assert.NilError(t, err)
	golden.Assert(t, regexp.MustCompile(`(?m)^\| Method.*\n(\|.*\n)*`).ReplaceAllString(string(golden.Get(t, path)), table),
		path)
}
