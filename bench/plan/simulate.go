package plan

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"runtime"
	"slices"
	"sync"
	"time"
	"unicode/utf8"

	"gonum.org/v1/gonum/floats"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/deploy"
	"github.com/keyspread/keyspread/salting"
)

// This file turns an allocation into an experiment of package bench. The planner has no model of latency or reordering
// of its own, so a saved plan gives the same figures when it is simulated again.

// These constants set the number of records in a simulation of constant traffic. More records would lower the noise,
// but make the user wait longer, since every row of the table is simulated.
const (
	simulatedPerConsumer = 5000      // The utilisation of a consumer then has an error of √(2/5000), or 2%.
	minSimulatedRecords  = 200_000   // About 2,000 records are then above the p99.
	maxSimulatedRecords  = 1_000_000 // This limits the time for groups of over 200 consumers.
)

// warmupOneIn makes the first tenth of a run its warm-up, which does not count. Queues start empty, so the first
// records have too low a latency. A longer warm-up leaves fewer records to measure.
const warmupOneIn = 10

// longestRun keeps a run of very slow traffic well within the longest duration that the simulator accepts.
const longestRun = traffic.MaxDuration / 2

// meetsLatency reports whether an allocation meets the latency target with a margin for the noise of a simulation.
func (p *planner) meetsLatency(ctx context.Context, a allocation) (bool, error) {
	if p.demand.LatencyP99Seconds == 0 {
		return true, nil
	}
	// The search keeps the first size that passes, and so favours a lucky run. Every run must therefore pass. The seeds
	// are fixed, so that the caller's seed cannot change the size.
	for seed := range uint64(weights.latencyRuns) {
		r, err := p.simulate(ctx, a, searchSeed+seed).result()
		if err != nil || p99(r)*weights.latencyMargin > p.demand.LatencyP99Seconds {
			return false, err
		}
		// A run of the greatest length need not count exactly that many records, so three quarters are enough.
		const longRun = maxSimulatedRecords * 3 / 4
		if r.Records >= longRun {
			break // One long run is as precise as several short ones.
		}
	}
	return true, nil
}

// findIdleLatency simulates consumers that take no time, if there is a latency target. No remedy can beat them.
func (p *planner) findIdleLatency(ctx context.Context) error {
	if p.demand.LatencyP99Seconds == 0 {
		return nil
	}
	e, err := p.experimentFor(p.baseline(), searchSeed)
	if err != nil {
		return err
	}
	// With the fastest consumers that the simulator allows, only the time of the clients and the network remains.
	_, e.Group.Service.Rate = p.demand.consumerRates()
	r, err := p.run(ctx, e)
	if err != nil {
		return err
	}
	p.idleP99 = p99(r)
	return nil
}

// contradicts reports whether a candidate fails in its simulation.
func (p *planner) contradicts(r *bench.Result, c *candidate) bool {
	// A short run can exceed the calculated value by chance. Arrivals and processing times each add the variance of a
	// Poisson count. Records without a key arrive in whole batches, each of which counts as one large arrival.
	variance := 2.0
	if c.keyless {
		size := cmp.Or(float64(r.Bytes)/float64(max(1, r.Records)), assumedRecordBytes)
		variance += float64(partition.DefaultUnkeyed(p.source.Client).BatchBytes) / size
	}
	// The highest of n normal values is about √(2 ln n) standard deviations above the mean, and rarely one more.
	members := float64(c.members())
	const fewestDeviations = 3 // The formula is too low for a small group, and a false alarm withdraws a good plan.
	deviations := max(fewestDeviations, 1+math.Sqrt(2*math.Log(members)))
	tolerance := deviations * math.Sqrt(variance*members/float64(max(1, r.Records)))
	if c.overflow != nil { // The router starts without any history.
		tolerance += c.overflow.Decay.Seconds() / r.DurationSeconds
	}
	// The simulation can show what the arithmetic leaves out, such as fetches that are too small, evictions and expired
	// locks. A utilisation above the calculated one is a contradiction only if it is also an overload.
	overloaded := r.MeanUtilisation > max(1, c.utilisation*(1+tolerance))
	return overloaded || r.Highest("evictions") > 0 || finding.Has(r.Findings, finding.LocksExpire)
}

// p99 returns the p99 latency of a result in seconds, or 0 if the result has none.
func p99(r *bench.Result) float64 { return *cmp.Or(r.LatencyP99Seconds, new(0.0)) }

// speed returns the factor by which a replay must be faster than the trace.
func (r ranker) speed() float64 { return r.scale * float64(r.width) / 1e9 / r.unit() }

// unit converts the amounts of the sample to the unit of the demand. The units differ if the demand is in bytes, but
// the input has no sizes, so that its records were counted instead.
func (r ranker) unit() float64 {
	if r.by != r.demand.By {
		return r.demand.recordBytes()
	}
	return 1
}

// replays reports whether a simulation sends the recorded records, and not constant traffic. A replay is better where
// it is possible, because it has the real bursts.
func (p *planner) replays() bool {
	// A sample is not replayed, because its bursts would shrink as it is sped up to the stated rate. Aggregated rows
	// have no arrival times. Slowing a trace down much would turn the producer's batches into bursts.
	const slowest = 0.5
	if !p.measured || !p.timed() || p.speed() < slowest || p.aggregated() {
		return false
	}
	// One stray timestamp, such as 0, can make a trace too long for the simulator.
	length := float64(p.rows[len(p.rows)-1].Time) - float64(p.rows[0].Time)
	if length/min(1, p.speed()) >= float64(longestRun) {
		return false
	}
	return slices.ContainsFunc(p.rows, func(r traffic.Row) bool { return int(r.Key) != p.null })
}

// id identifies the simulation of an allocation.
func (a allocation) id(seed uint64) string {
	var pools []string
	for _, pool := range cmp.Or(a.tenants, new(poolSet)).pools {
		pools = append(pools, fmt.Sprintf("%q %d", pool.tenant, len(pool.partitions)))
	}
	name := cmp.Or(a.named, &named{index: -1}).index
	return fmt.Sprint(a.partitions, a.consumers, a.threads, a.shared, a.keyless, a.isolates(), a.table, a.overflow,
		a.suffixes, a.deployed != nil, pools, name, seed)
}

// A background runs simulations while the planner goes on. They share only the traffic, which none of them changes, so
// the results do not depend on the number of cores.
type background struct {
	slots   chan struct{}
	running sync.WaitGroup
}

// concurrentRuns limits the memory of a plan: a simulation of a million keys takes over 100 MB.
const concurrentRuns = 2

// A simulation is an experiment that has been started. Its result waits until the experiment has ended.
type simulation struct{ result func() (*bench.Result, error) }

// start begins to run an experiment with one strategy. The caller must not change the experiment afterwards.
func (b *background) start(ctx context.Context, runner bench.Runner, e *bench.Experiment) *simulation {
	s := &simulation{sync.OnceValues(func() (*bench.Result, error) {
		b.slots <- struct{}{}
		defer func() { <-b.slots }()
		if keys := e.Traffic.Keys; keys != nil && keys.Len() >= manyKeys {
			// The tables of the previous simulation are garbage, but the collector would wait until the heap has doubled.
			runtime.GC()
		}
		results, err := runner.Run(ctx, e)
		if err != nil {
			return nil, err
		}
		return results[0], nil
	})}
	b.running.Go(func() { _, _ = s.result() }) // Whoever asks for the result gets the error.
	return s
}

// run returns the result of an experiment.
func (p *planner) run(ctx context.Context, e *bench.Experiment) (*bench.Result, error) {
	return p.background.start(ctx, Runner(), e).result()
}

// simulate starts the experiment of an allocation.
func (p *planner) simulate(ctx context.Context, a allocation, seed uint64) *simulation {
	// The latency search, the table and a review often ask for the same run.
	id := a.id(seed)
	if p.simulated[id] == nil {
		e, err := p.experimentFor(a, seed)
		if err != nil {
			return &simulation{func() (*bench.Result, error) { return nil, err }}
		}
		p.simulated[id] = p.background.start(ctx, Runner(), e)
	}
	return p.simulated[id]
}

// experimentFor returns the experiment that gives the simulated figures of a plan: a replay of a measured trace, or else
// Poisson arrivals at the key rates of the plan's worst window.
func (p *planner) experimentFor(a allocation, seed uint64) (*bench.Experiment, error) {
	if p.replays() {
		speed := math.Round(p.speed()*1e6) / 1e6 // Rounding error must not turn a speed of 1 into 0.9999999.
		e := p.experiment(a, &traffic.Traffic{Keys: p.source.Keys, Trace: p.rows, Speed: speed}, seed)
		// Only a router needs a warm-up here, and a short one, because the start of a trace may hold its peak.
		e.Warmup = min(a.settling(), e.Traffic.Length()/warmupOneIn)
		return e, nil
	}
	t, err := p.trafficOf(p.simulatedWindow(a))
	if err != nil {
		return nil, err
	}
	records := min(max(simulatedPerConsumer*float64(a.members()), minSimulatedRecords), maxSimulatedRecords)
	// The router must settle within half of a run, which may be twice as long for that.
	records = max(records, 2*min(a.settling().Seconds()*t.Rate, maxSimulatedRecords))
	t.Duration = time.Duration(math.Ceil(min(p.demand.shortened(records)/t.Rate*1e9, float64(longestRun))))
	e := p.experiment(p.forSimulation(a), t, seed)
	e.Warmup = min(max(t.Duration/warmupOneIn, a.settling()), t.Duration/2) // At least half of the run counts.
	return e, nil
}

// shortened applies MaxSimulatedRecords to the records that a simulation would have.
func (d *Demand) shortened(records float64) float64 {
	if d.MaxSimulatedRecords < 1 {
		return records
	}
	return min(records, float64(d.MaxSimulatedRecords))
}

// settling returns how long the router takes to learn the traffic. A simulated router starts without any history, and
// the backlog from that time would decide the p99 of a short run.
func (a allocation) settling() time.Duration {
	if a.overflow == nil {
		return 0
	}
	return decaysToSettle * a.overflow.Decay
}

// simulatedWindow is like decidingWindow, but also finds a worse window that the estimate lacks.
func (p *planner) simulatedWindow(a allocation) *window {
	if !p.bursty || p.splits(a) {
		return p.decidingWindow(a)
	}
	o := p.owners(a)
	known := max(slices.Max(p.estimatedRates(a, o)), p.busiestKey(a)*float64(a.threads))
	return cmp.Or(p.windowAbove(known, a, o), p.decidingWindow(a))
}

// splits reports whether an allocation may send the largest key to several partitions.
func (p *planner) splits(a allocation) bool {
	return a.overflow != nil || a.keyless || len(p.top) > 0 && len(a.router(p.digests)(p.top[0].key)) > 1
}

// decidingWindow returns the window of the estimate that gives an allocation its utilisation.
func (p *planner) decidingWindow(a allocation) *window {
	if len(p.windows) == 1 {
		return p.windows[0]
	}
	partitionsOf := a.router(p.digests)
	// A router that splits keys makes the utilisation about the same in all busy windows. The simulation could then
	// miss the time in which records lose their order. So for such a router, the score of a window also includes the
	// utilisation under plain hashing, which shows how much the router has to do.
	splits := p.splits(a)
	var hashed [][]float64
	if splits {
		hashed = p.partitionRates(keyHash(a.partitions))
	}
	scores := make([]float64, len(p.windows))
	for i, loads := range p.loads(a) {
		var key float64
		if a.hasThreads() && !a.keyless && a.overflow == nil {
			for _, k := range p.top {
				key = max(key, k.rates[i]/float64(len(partitionsOf(k.key))))
			}
		}
		scores[i] = p.utilisationOf(a, slices.Max(ratesOf(p.owners(a).sum(loads))), key)
		if splits {
			scores[i] += p.utilisationOf(a, slices.Max(hashed[i]), 0)
		}
	}
	return p.windows[floats.MaxIdx(scores)]
}

// worstWindow returns the window in which the busiest partition of an allocation is busiest.
func (p *planner) worstWindow(a allocation) *window {
	rates := p.partitionRates(a)
	worst := traffic.Largest(1, len(rates), func(i int) float64 { return slices.Max(rates[i]) })[0]
	return cmp.Or(p.windowAbove(slices.Max(rates[worst]), a, a.eachPartition()), p.windows[worst])
}

// trafficOf returns constant traffic with the key rates of a window, and without a duration. The plans share its table
// of keys, which can be large.
func (p *planner) trafficOf(w *window) (*traffic.Traffic, error) {
	if p.constant[w.to] == nil {
		keys, rate, err := p.keysOf(w)
		if err != nil {
			return nil, err
		}
		p.constant[w.to] = &traffic.Traffic{Keys: keys, Rate: rate}
	}
	return new(*p.constant[w.to]), nil
}

// keysOf returns a table with the key shares of a window, and the window's rate in records per second.
func (p *planner) keysOf(w *window) (_ *partition.KeyTable, rate float64, err error) {
	keys := p.source.Keys
	records, size := keys.Total()
	// Every window has the same shares, so the input's own table serves, and only the rate differs.
	if !p.bursty {
		return keys, w.total.rate / p.unit() * float64(records) / float64(p.by.Of(records, size)), nil
	}
	// A table holds whole records. With so many at the peak rate, rounding changes no share that matters.
	const precision = 1e9
	table, tenants := new(partition.KeyTable), make([]string, keys.Len())
	for key := range tenants {
		tenants[key] = keys.Tenant(key)
	}
	tenants = slices.Compact(slices.Sorted(slices.Values(tenants)))
	table.SetTenants(tenants)
	for key := range keys.Len() {
		count, bytes := keys.Records(key), keys.Bytes(key)
		// Records and bytes are scaled by the same factor, so that each key keeps the size of its records.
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

// experiment sends traffic through an allocation.
func (p *planner) experiment(a allocation, t *traffic.Traffic, seed uint64) *bench.Experiment {
	d := p.demand
	p.addSizes(t)
	if a.overflow != nil {
		t.Producers = typicalFleet
	}
	t = p.withNames(t, a)
	if a.deployed != nil {
		t = withRouted(t, a.deployed)
	}
	e := &bench.Experiment{
		Traffic: t,
		Topic:   partition.Topic{Client: p.source.Client, Encoding: p.source.Encoding, Partitions: a.partitions},
		Group: bench.Group{
			Consumers: a.consumers,
			Assignor:  d.Assignor,
			Service:   sim.Service{Rate: d.ConsumerRate, PerByte: d.By == placement.Bytes, Distribution: d.Distribution()},
		},
		PartitionsToday: d.Partitions,
		Kafka:           p.kafka(a),
		Peak:            p.peakOf(t),
		Seed:            seed,
	}
	p.setStrategy(e, a)
	if a.hasThreads() {
		e.Group.Threads = a.threads
	}
	return e
}

// addSizes gives records the mean size if the demand is in bytes, but the input has no sizes.
func (p *planner) addSizes(t *traffic.Traffic) {
	if p.by != p.demand.By {
		t.Sizes = traffic.FixedSize(math.Round(p.demand.recordBytes()))
	}
}

// peakOf returns the window over which the utilisation of simulated traffic is averaged.
func (p *planner) peakOf(t *traffic.Traffic) time.Duration {
	if t.Replays() {
		return time.Duration(float64(p.width) / t.Speed)
	}
	// Constant traffic stands for the worst window, so all of it counts as one. Its busiest minute would be only noise.
	return t.Duration
}

// Runner simulates an experiment once, as the planner does. With it, [Advice.Experiment] gives the plan's own
// figures. It leaves out the further timings and the baselines for tenants, each of which would be another run for
// every row.
func Runner() bench.Runner { return bench.Runner{SkipBaselines: true, MaxTimings: 1} }

// manyKeys is the size from which setting up the keys of a simulation takes more time and memory than its records. It
// is rough. From this size, the planner collects garbage between runs.
const manyKeys = 100_000

// setStrategy gives an experiment the built-in strategy that routes as an allocation does. A scenario can name such a
// strategy, and change its parameters.
func (p *planner) setStrategy(e *bench.Experiment, a allocation) {
	var s strategy.Strategy = &strategy.KeyHash{}
	routing := p.deployable(a)
	switch o := a.overflow; {
	case a.shared:
		s = &strategy.ShareGroup{Consumers: a.members()}
	case a.keyless && NoKey.RunsOn(p.source.Client, p.demand.Consumer()):
		s = &strategy.NoKey{}
	case a.keyless: // The row shows what another client would gain.
		s = &strategy.RoundRobin{}
	case o != nil:
		decay := o.Decay
		if !e.Traffic.Replays() { // A run of heavy traffic is too short to settle in. The steady state is the same.
			decay = min(decay, max(e.Traffic.Duration/2/decaysToSettle, time.Millisecond))
		}
		s = &strategy.Overflow{KeyRate: o.KeyRate, PartitionRate: &o.PartitionRate, Decay: decay, ByBytes: o.ByBytes}
	case routing.Isolated != nil:
		s = &strategy.Isolated{Table: tableIn(&e.Topic, salting.Table(routing.Isolated))}
	case slices.ContainsFunc(routing.Table, func(r salting.Route) bool { return len(r.Partitions) > 1 }):
		s = &strategy.Salted{Chosen: true, Table: tableIn(&e.Topic, routing.Table)}
	case routing.Table != nil:
		s = &strategy.Pinned{Table: tableIn(&e.Topic, routing.Table)}
	case len(routing.Tenants) > 0:
		s = tenantStrategy(routing.Tenants)
	}
	e.Strategies = []strategy.Strategy{s}
}

// withRouted returns traffic whose table has every key and tenant that a deployed routing names. Some may have gone quiet
// since, and a strategy would take them for typing errors. They get no records.
func withRouted(t *traffic.Traffic, routing *deploy.Plan) *traffic.Traffic {
	missing := map[string]bool{}
	for _, k := range slices.Concat(routing.Table, salting.Table(routing.Isolated)) {
		key, _ := k.Bytes() // deploy.Plan.Check has read it.
		missing[string(key)] = true
	}
	for key := 0; key < t.Keys.Len() && len(missing) > 0; key++ {
		delete(missing, string(t.Keys.Key(key)))
	}
	tenants := slices.DeleteFunc(slices.Sorted(maps.Keys(routing.Tenants)), func(name string) bool {
		return slices.Contains(t.Keys.TenantNames(), name)
	})
	if len(missing)+len(tenants) == 0 {
		return t
	}
	// The table is shared, so the additions go to a copy. None of this can fail, because no count grows.
	whole := *t
	whole.Keys, _ = scaled(t.Keys, func(int, string) float64 { return 1 })
	whole.Keys.SetTenants(slices.Concat(t.Keys.TenantNames(), tenants))
	for _, key := range slices.Sorted(maps.Keys(missing)) {
		_, _ = whole.Keys.Add([]byte(key), 0, 0, 0)
	}
	for i, name := range tenants { // A simulation knows a tenant only by its keys.
		_, _ = whole.Keys.Add([]byte("no records of "+name), 0, 0, len(t.Keys.TenantNames())+i)
	}
	return &whole
}

// tableIn spells the keys of a plan by their text, as the results do. A key that was listed by its serialised bytes would
// get another pseudonym than the same key in the results. If the text of a key does not determine its bytes, tableIn
// switches the topic to hexadecimal names. That moves no key, because all are already encoded.
func tableIn(topic *partition.Topic, planned salting.Table) salting.Table {
	var serialised [][]byte
	for _, r := range planned {
		key, _ := r.Bytes() // The planner has written the key, or deploy.Plan.Check has read it.
		serialised = append(serialised, key)
		text := topic.Encoding.Text(key)
		if again, err := topic.Encoding.AppendKey(nil, text); err != nil || !bytes.Equal(again, key) || !utf8.ValidString(text) {
			topic.Encoding = partition.Hex
		}
	}
	table := slices.Clone(planned)
	for i, key := range serialised {
		table[i].KeyText = partition.TextOf(topic.Encoding.Text(key))
	}
	return table
}

// tenantStrategy gives each tenant its own partitions. The quotas, which are at least each tenant's planned peak, are
// not simulated.
func tenantStrategy(tenants map[string]deploy.TenantPlan) *strategy.PerTenant {
	s := new(strategy.PerTenant)
	for _, name := range slices.Sorted(maps.Keys(tenants)) {
		selection := strategy.TenantSelection{Tenants: []partition.Name{partition.TenantName(name)}}
		s.Pools = append(s.Pools, strategy.Pool{TenantSelection: selection, Partitions: tenants[name].Partitions})
	}
	return s
}
