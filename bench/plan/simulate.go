package plan

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"gonum.org/v1/gonum/floats"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/assignor"
	"github.com/keyspread/keyspread/salting"
)

// These constants set the number of records in a simulation of constant traffic.
const (
	simulatedPerConsumer = 5000
	minSimulatedRecords  = 200_000
	maxSimulatedRecords  = 1_000_000
)

// meetsLatency reports whether an allocation meets the latency target with a margin for the noise of a simulation.
func (p *Planner) meetsLatency(ctx context.Context, a allocation) (bool, error) {
	if p.demand.LatencyP99Seconds == 0 {
		return true, nil
	}
	for seed := range uint64(latencyRuns) {
		r, err := p.simulate(ctx, a, searchSeed+seed)
		if err != nil || p99(r)*latencyMargin > p.demand.LatencyP99Seconds {
			return false, err
		}
		if r.Records >= maxSimulatedRecords*3/4 {
			break // One long run is as precise as several short ones.
		}
	}
	return true, nil
}

// A plan must beat the latency target by a factor of latencyMargin in each of latencyRuns simulations.
const (
	latencyRuns   = 3
	latencyMargin = 1.1
)

// contradicts reports whether an allocation fails in its simulation.
func (p *Planner) contradicts(r *bench.Result, a allocation) bool {
	// A short run can exceed the calculated value by chance. Arrivals and processing times each add the variance of
	// a Poisson count.
	tolerance := 3 * math.Sqrt(2*float64(a.members())/float64(max(1, r.Records)))
	if a.overflow != nil {
		tolerance += a.overflow.Decay.Seconds() / r.DurationSeconds
	}
	overloaded := r.MeanUtilisation > max(1, p.utilisation(a)*(1+tolerance))
	return overloaded || r.Highest("evictions") > 0 || finding.Has(r.Findings, finding.LocksExpire)
}

func p99(r *bench.Result) float64 { return *cmp.Or(r.LatencyP99Seconds, new(0.0)) }

// speed returns the factor by which a replay must be faster than the trace.
func (p *Planner) speed() float64 { return p.scale * float64(p.width) / 1e9 / p.unit() }

// unit converts the amounts of the sample to the unit of the demand.
func (p *Planner) unit() float64 {
	if p.by != p.demand.By {
		return p.demand.recordBytes()
	}
	return 1
}

// replays reports whether the trace can be replayed. Aggregated rows cannot. Slowing a trace down much would turn
// the producer's batches into bursts. One stray timestamp, such as 0, can make a trace too long for the simulator.
func (p *Planner) replays() bool {
	if !p.timed() || p.speed() < 0.5 || p.aggregated() {
		return false
	}
	length := float64(p.rows[len(p.rows)-1].Time) - float64(p.rows[0].Time)
	if length/min(1, p.speed()) >= float64(traffic.MaxDuration/2) {
		return false
	}
	return slices.ContainsFunc(p.rows, func(r traffic.Row) bool { return int(r.Key) != p.null })
}

// simulate returns the slower of two simulations: a replay of the trace, and the worst window as constant traffic.
// A measured trace needs only the first. A trace that is sped up needs both, because its bursts become shorter.
func (p *Planner) simulate(ctx context.Context, a allocation, seed uint64) (r *bench.Result, err error) {
	id := fmt.Sprint(a.partitions, a.consumers, a.threads, a.shared, a.hashed, a.table, a.overflow, seed)
	if r = p.simulated[id]; r != nil && a.tenants == nil {
		return r, nil
	}
	if p.replays() {
		if r, err = p.replay(ctx, a, seed); err != nil {
			return nil, err
		}
	}
	if r == nil || !p.measured {
		constant, err := p.simulateWorstWindow(ctx, a, seed)
		if err != nil {
			return nil, err
		}
		r = worseOf(r, constant)
	}
	p.simulated[id] = r
	return r, nil
}

// worseOf returns the slower result, with the higher loss of order. The replay may be nil.
func worseOf(replay, constant *bench.Result) *bench.Result {
	if replay == nil {
		return constant
	}
	slower, other := *replay, constant
	if p99(constant) > p99(replay) {
		slower, other = *constant, replay
	}
	if other.ReorderedShare > slower.ReorderedShare {
		slower.ReorderedShare = other.ReorderedShare
		slower.DivertedShare = other.DivertedShare
	}
	return &slower
}

func (p *Planner) replay(ctx context.Context, a allocation, seed uint64) (*bench.Result, error) {
	speed := math.Round(p.speed()*1e6) / 1e6
	if a.overflow != nil && !p.measured { // The bursts of a sample become shorter than they would be.
		a = hastened(a, time.Duration(float64(p.width)/3/speed))
	}
	e := p.experiment(a, &traffic.Traffic{Keys: p.source.Keys, Trace: p.rows, Speed: speed}, seed)
	e.Warmup = min(a.settling(), e.Traffic.Length()/10)
	return p.run(ctx, a, e)
}

// settling returns how long the router takes to learn the traffic. A simulated router starts without any history, and
// the backlog from that time would decide the p99 of a short run.
func (a allocation) settling() time.Duration {
	if a.overflow == nil {
		return 0
	}
	return 3 * a.overflow.Decay
}

// simulateWorstWindow sends Poisson arrivals at the key rates of the window with the busiest partition.
func (p *Planner) simulateWorstWindow(ctx context.Context, a allocation, seed uint64) (*bench.Result, error) {
	deciding := a
	if a.overflow != nil || a.salts() { // These reorder most where hashing would be worst.
		deciding = keyHash(a.partitions)
	}
	keys, rate, err := p.keysOf(p.worstWindow(a, deciding))
	if err != nil {
		return nil, err
	}
	records := min(max(simulatedPerConsumer*float64(a.members()), minSimulatedRecords), maxSimulatedRecords)
	if a.overflow != nil {
		a = hastened(a, time.Duration(2*maxSimulatedRecords/rate/6*1e9))
		records = max(records, 2*a.settling().Seconds()*rate)
	}
	duration := time.Duration(math.Ceil(min(records/rate*1e9, float64(traffic.MaxDuration/2))))
	e := p.experiment(a, &traffic.Traffic{Keys: keys, Rate: rate, Duration: duration}, seed)
	e.Warmup = min(max(duration/10, a.settling()), duration/2)
	return p.run(ctx, a, e)
}

// worstWindow returns the window in which the busiest partitions of the allocations have the highest sum.
func (p *Planner) worstWindow(allocations ...allocation) *window {
	highest := make([]float64, len(p.windows))
	for _, a := range allocations {
		for i, rates := range p.partitionRates(a) {
			highest[i] += slices.Max(rates)
		}
	}
	return p.windows[floats.MaxIdx(highest)]
}

// keysOf returns a table with the key shares of a window, and the window's rate in records per second.
func (p *Planner) keysOf(w *window) (_ *partition.KeyTable, rate float64, err error) {
	keys := p.source.Keys
	records, size := keys.Total()
	if !p.bursty {
		return keys, w.total.rate / p.unit() * float64(records) / float64(p.by.Of(records, size)), nil
	}
	const precision = 1e9 // records in the table at the peak rate
	table, tenants := new(partition.KeyTable), make([]string, keys.Len())
	for key := range tenants {
		tenants[key] = keys.Tenant(key)
	}
	tenants = slices.Compact(slices.Sorted(slices.Values(tenants)))
	table.SetTenants(tenants)
	for key := range keys.Len() {
		count, bytes := keys.Records(key), keys.Bytes(key)
		factor := p.loadOf(key, w).rate / p.unit() / float64(max(1, p.by.Of(count, bytes)))
		rate += factor * float64(count)
		factor *= precision / p.demand.recordRate()
		tenant, _ := slices.BinarySearch(tenants, keys.Tenant(key))
		if _, err := table.Add(keys.Key(key), int64(factor*float64(count)), int64(factor*float64(bytes)),
			tenant); err != nil {
			return nil, 0, err
		}
	}
	return table, rate, nil
}

// experiment sends traffic through an allocation, to consumers with exponential processing times.
func (p *Planner) experiment(a allocation, t *traffic.Traffic, seed uint64) *bench.Experiment {
	d := p.demand
	if p.by != d.By {
		t.Sizes = traffic.FixedSize(math.Round(d.recordBytes()))
	}
	if a.overflow != nil {
		t.Producers = a.overflow.Producers
	}
	e := &bench.Experiment{
		Traffic: t,
		Topic:   partition.Topic{Client: p.source.Client, Encoding: p.source.Encoding, Partitions: a.partitions},
		Group: bench.Group{
			Consumers: a.consumers,
			Assignor:  p.worseAssignor(a),
			Service:   sim.Service{Rate: d.ConsumerRate, PerByte: d.By == placement.Bytes, Distribution: sim.Exponential},
		},
		Strategies: []strategy.Strategy{p.strategy(a)},
		Seed:       seed,
	}
	// Constant traffic stands for the worst window, so all of it counts as one. Its busiest minute would be only noise.
	e.Peak = t.Duration
	if t.Replays() {
		e.Peak = time.Duration(float64(p.width) / t.Speed)
	}
	if a.hasThreads() {
		e.Group.Threads = a.threads
	}
	return e
}

// worseAssignor returns the assignor that gives the busiest consumer the higher load.
func (p *Planner) worseAssignor(a allocation) assignor.Assignor {
	both := a.assignments()
	if len(both) > 1 && p.highestRate(a, both[1]) > p.highestRate(a, both[0]) {
		return assignor.RoundRobin
	}
	return assignor.Range
}

// quickRunner simulates each strategy once.
var quickRunner = bench.Runner{SkipBaselines: true, MaxTimings: 1}

func (p *Planner) run(ctx context.Context, a allocation, e *bench.Experiment) (*bench.Result, error) {
	e.Kafka = p.safePoll(a).kafka()
	results, err := quickRunner.Run(ctx, e)
	if err != nil {
		return nil, err
	}
	return results[0], nil
}

func (p *Planner) strategy(a allocation) strategy.Strategy {
	switch o := a.overflow; {
	case a.shared:
		return &strategy.ShareGroup{Consumers: a.members()}
	case o != nil:
		return &strategy.Overflow{
			KeyRate: o.KeyRate, PartitionRate: &o.PartitionRate, Decay: o.Decay, Producers: o.Producers, ByBytes: o.ByBytes,
		}
	case a.tenants != nil && len(a.tenants.pools) > 1:
		return a.tenants.strategy()
	case a.table == nil:
		return &strategy.KeyHash{}
	}
	routes := map[string][]int{} // The stream numbers its keys differently.
	for _, r := range a.table {
		routes[string(p.source.Keys.Key(r.key))] = r.partitions
	}
	return strategy.Func(func(stream strategy.StreamInfo) (partition.Builder, error) {
		table := salting.Table{}
		for key := range stream.Keys.Len() {
			if partitions, listed := routes[string(stream.Keys.Key(key))]; listed {
				table[int32(key)] = partitions
			}
		}
		return table.Builder(func(keys *partition.KeyTable, _ int) (partition.Router, error) {
			return stream.ClientBuilder()(keys, a.hashed)
		}), nil
	})
}
