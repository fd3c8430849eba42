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

	"github.com/twmb/franz-go/pkg/kgo"
	"gonum.org/v1/gonum/stat/distuv"
	"gotest.tools/v3/assert"
	"gotest.tools/v3/golden"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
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
	g := &generator{name: fmt.Sprint("w", i), records: int(between(1e5, 5e5)), timed: i%2 == 1}
	exponent := 1.5 * random.Float64()
	for rank := range int(between(300, 30_000)) {
		g.weights = append(g.weights, math.Pow(float64(rank+1), -exponent))
		if i%4 >= 2 {
			g.sizes = append(g.sizes, between(300, 3000))
		}
	}
	rate := float64(g.records) / traceSeconds
	g.demand = plan.Demand{
		By: placement.Records, Rate: rate, ConsumerRate: rate / between(3, 30), Utilisation: 0.8,
		MaxPartitions: plan.DefaultMaxPartitions,
	}
	if i%5 == 0 {
		g.demand.LatencyP99Seconds = between(15, 50) / g.demand.ConsumerRate
	}
	if g.timed {
		g.demand.Rate = 0
		for range random.IntN(4) {
			from := 240 * random.Float64()
			g.bursts = append(g.bursts, burst{from, from + between(60, 120), rate * between(0.02, 1)})
		}
	}
	if g.sizes != nil {
		g.demand.By, g.demand.Rate, g.demand.ConsumerRate = placement.Bytes, 1300*g.demand.Rate, 1300*g.demand.ConsumerRate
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

// utilisation sends a sample through the deployed partitioner, with one consumer per partition. It returns the
// highest utilisation in any minute of a trace, or else over the whole sample at the demanded rate.
func (g *generator) utilisation(t *testing.T, routing *deploy.Plan, s *traffic.Traffic) float64 {
	partitioner, err := routing.Partitioner(deploy.Options{})
	assert.NilError(t, err)
	topic, by := partitioner.ForTopic(g.name), g.demand.By
	loads, partitions := make([]int64, routing.Partitions), make([]int, len(s.Trace))
	oldest, highest := 0, int64(0)
	var record kgo.Record
	for i, r := range s.Trace {
		for ; g.timed && s.Trace[oldest].Time <= r.Time-int64(time.Minute); oldest++ {
			loads[partitions[oldest]] -= by.Of(1, s.Trace[oldest].Bytes)
		}
		record.Key = s.Keys.Key(int(r.Key))
		partitions[i] = topic.Partition(&record, routing.Partitions)
		loads[partitions[i]] += by.Of(1, r.Bytes)
		highest = max(highest, loads[partitions[i]])
	}
	if g.timed {
		return float64(highest) / 60 / g.demand.ConsumerRate
	}
	return float64(highest) / float64(by.Of(s.Keys.Total())) * g.demand.Rate / g.demand.ConsumerRate
}

// simulate runs a proposal with its deployed routing, with a seed that the planner does not use.
func (g *generator) simulate(t *testing.T, s *traffic.Traffic, a *plan.Advice) *bench.Result {
	p := a.Plans[0]
	records, size := s.Keys.Total()
	rate := g.demand.Rate * float64(records) / float64(g.demand.By.Of(records, size))
	sent := &traffic.Traffic{Keys: s.Keys, Rate: rate, Duration: time.Duration(math.Round(1e6/rate)) * time.Second}
	if g.timed {
		sent = &traffic.Traffic{Keys: s.Keys, Trace: s.Trace}
	}
	service := sim.Service{Rate: g.demand.ConsumerRate, PerByte: size > 0, Distribution: sim.Exponential}
	results, err := bench.Run(t.Context(), &bench.Experiment{
		Traffic:    sent,
		Topic:      partition.Topic{Partitions: p.Partitions},
		Group:      bench.Group{Consumers: p.Consumers, Service: service, IdealQueues: true},
		Strategies: []strategy.Strategy{deployed(a.Routing)},
		Seed:       77,
	})
	assert.NilError(t, err)
	return results[0]
}

// An outcome is how one way of choosing partitions does on one workload.
type outcome struct {
	size        float64 // partitions / lower bound
	utilisation float64 // on a fresh sample
}

// evaluate checks the promises of the recommendation. It returns the outcomes in the order of the published table.
func (g *generator) evaluate(t *testing.T) (outcomes []outcome) {
	sample, fresh := g.draw(t, 1), g.draw(t, 2)
	input := new(*sample)
	if !g.timed {
		input.Trace = nil
	}
	a, err := plan.Advise(t.Context(), input, java(t), g.demand)
	assert.NilError(t, err)
	p := a.Plans[0]
	assert.Assert(t, p.Feasible, p.Obstacle)

	// The planner divides the bytes of a salted key exactly, but a partitioner divides its records.
	if u := g.utilisation(t, a.Routing, sample); u > 0.8 || math.Abs(u-p.Utilisation) > 0.03 {
		t.Errorf("the deployed plan has a utilisation of %.3f, promised %.3f", u, p.Utilisation)
	}
	r := g.simulate(t, sample, a)
	latency, target := *r.LatencyP99Seconds, cmp.Or(g.demand.LatencyP99Seconds, math.Inf(1))
	if r.LoadMax > p.Utilisation+0.025 || latency > min(target, 1.25**p.LatencyP99Seconds) ||
		r.ReorderedShare > 1.1**p.ReorderedShare {
		t.Errorf("simulated utilisation %.3f, p99 %.3f s and reordering %.4f; promised %.3f, %.3f s and %.4f",
			r.LoadMax, latency, r.ReorderedShare, p.Utilisation, *p.LatencyP99Seconds, *p.ReorderedShare)
	}
	assertFitsOwnInput(t, a, input)
	later := new(*fresh)
	if !g.timed {
		later.Trace = nil
	}
	load, err := a.Apply(later, java(t))
	assert.NilError(t, err)
	assert.Check(t, load.Fits, "a fresh sample does not fit: %+v", load)

	smallest := a
	if slices.ContainsFunc(a.Plans, func(o *plan.Proposal) bool { return o.Feasible && o.Partitions < p.Partitions }) {
		g.demand.Choice = plan.Salted
		smallest, err = plan.Advise(t.Context(), input, java(t), g.demand)
		assert.NilError(t, err)
	}
	formula := func(n int) *deploy.Plan { return &deploy.Plan{Schema: deploy.Schema, Client: "java", Partitions: n} }
	bound := a.Need.Partitions
	for _, routing := range []*deploy.Plan{a.Routing, smallest.Routing, formula(bound), formula(2 * bound)} {
		outcomes = append(outcomes, outcome{float64(routing.Partitions) / float64(bound), g.utilisation(t, routing, fresh)})
	}
	return outcomes
}

// TestAccuracy produces the table in README.md. Run it with -update to rewrite the table.
func TestAccuracy(t *testing.T) {
	outcomes := make([][]outcome, 200)
	if testing.Short() {
		outcomes = outcomes[:4]
	}
	t.Run("workloads", func(t *testing.T) {
		for i := range outcomes {
			t.Run(fmt.Sprint(i), func(t *testing.T) {
				t.Parallel()
				outcomes[i] = newGenerator(i).evaluate(t)
			})
		}
	})
	if testing.Short() {
		t.Skip("runs in make test-long")
	}
	table := "| Method | Median partitions / lower bound | Within 80% | Overloaded |\n|---|---:|---:|---:|\n"
	for m, method := range []string{
		"`plan`, recommended choice", "`plan`, smallest choice", "Throughput formula", "Twice the throughput formula",
	} {
		var sizes []float64
		var within, overloaded int
		for _, o := range outcomes {
			assert.Assert(t, o != nil, "a workload has no result")
			if sizes = append(sizes, o[m].size); o[m].utilisation <= 0.8 {
				within++
			} else if o[m].utilisation > 1 {
				overloaded++
			}
		}
		slices.Sort(sizes)
		median := sizes[len(sizes)/2]
		if m < 2 && within < len(outcomes)*95/100 || m == 1 && median > 1.2 {
			t.Errorf("%s: %d within the limit, with a median size of %.2f", method, within, median)
		}
		table += fmt.Sprintf("| %s | %.2f× | %d | %d |\n", method, median, within, overloaded)
	}
	path, err := filepath.Abs("README.md")
	assert.NilError(t, err)
	golden.Assert(t, regexp.MustCompile(`\| Method.*\n(\|.*\n)*`).ReplaceAllString(string(golden.Get(t, path)), table),
		path)
}
