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

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/deploy"
	"github.com/keyspread/keyspread/partition/routers"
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

// A simulator runs allocations under the traffic of a model.
type simulator struct {
	model
	*runs
}

// runs holds what the simulations of one traffic share.
type runs struct {
	background *background
	replayed   func() (*traffic.Traffic, bool) // caches newReplay
	simulated  map[string]*simulation          // by allocation and seed
	idleP99    float64                         // see Need.IdleP99Seconds
}

func newRuns(m model, b *background) *runs {
	r := &runs{background: b, simulated: map[string]*simulation{}}
	r.replayed = sync.OnceValues(simulator{m, r}.newReplay)
	return r
}

// fresh returns a copy without the results, for consumers that behave differently.
func (r *runs) fresh() *runs {
	other := *r
	other.simulated = map[string]*simulation{}
	return &other
}

// meetsLatency reports whether an allocation meets the latency target with a margin for the noise of a simulation.
func (s simulator) meetsLatency(ctx context.Context, a allocation) (bool, error) {
	if s.demand.LatencyP99Seconds == 0 {
		return true, nil
	}
	if s.plainlyTooSlow(a) {
		return false, nil
	}
	// The search keeps the first size that passes, and so favours a lucky run. Every run must therefore pass. The seeds
	// are fixed, so that the caller's seed cannot change the size.
	for seed := range uint64(weights.latencyRuns) {
		r, err := s.simulate(ctx, a, searchSeed+seed).result()
		if err != nil || p99(r)*weights.latencyMargin > s.demand.LatencyP99Seconds {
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
func (s simulator) findIdleLatency(ctx context.Context) error {
	if s.demand.LatencyP99Seconds == 0 {
		return nil
	}
	e := s.experimentFor(s.baseline(), searchSeed)
	// With the fastest consumers that the simulator allows, only the time of the clients and the network remains.
	_, e.Group.Service.Rate = s.demand.consumerRates()
	r, err := s.run(ctx, e)
	if err != nil {
		return err
	}
	s.idleP99 = p99(r)
	return nil
}

// contradicts reports whether a candidate fails in its simulation.
func (s simulator) contradicts(r *bench.Result, c *candidate) bool {
	// A short run can exceed the calculated value by chance. Arrivals and processing times each add the variance of a
	// Poisson count. Records without a key arrive in whole batches, each of which counts as one large arrival.
	variance := 2.0
	if c.keyless {
		size := cmp.Or(float64(r.Bytes)/float64(max(1, r.Records)), keyload.AssumedRecordBytes)
		variance += float64(routers.DefaultUnkeyed(s.client).BatchBytes) / size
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
	if c.wait != nil && !s.keepsBursts() { // The run has only the peak, whose overload the candidate accepts.
		overloaded = false
	}
	stalls := r.BacklogGrows || r.KeepsUp() && !r.ClearsBacklog()
	return overloaded || stalls || r.Highest("evictions") > 0 || finding.Has(r.Findings, finding.LocksExpire)
}

// p99 returns the p99 latency of a result in seconds, or 0 if the result has none.
func p99(r *bench.Result) float64 { return *cmp.Or(r.LatencyP99Seconds, new(0.0)) }

// id identifies the simulation of an allocation.
func (a allocation) id(seed uint64) string {
	var pools []string
	for _, pool := range cmp.Or(a.tenants, new(poolSet)).pools {
		pools = append(pools, fmt.Sprintf("%q %d", pool.tenant, len(pool.partitions)))
	}
	keySet := -1
	if a.keySet != nil {
		keySet = a.keySet.Index
	}
	return fmt.Sprint(a.partitions, a.consumers, a.threads, a.shared, a.keyless, a.isolates(), a.table, a.overflow,
		a.deployed != nil, a.quotas, pools, keySet, seed)
}

// A background runs simulations while the planner goes on. They share only the traffic, which none of them changes, so
// the results do not depend on the number of cores.
type background struct {
	slots   chan struct{}
	running sync.WaitGroup
}

func newBackground() *background { return &background{slots: make(chan struct{}, concurrentRuns)} }

// concurrentRuns limits the memory of a plan: a simulation of a million keys takes over 100 MB.
const concurrentRuns = 2

// A simulation is an experiment that has been started. Its result waits until the experiment has ended.
type simulation struct{ result func() (*bench.Result, error) }

// start begins to run an experiment with one strategy. The caller must not change the experiment afterwards.
func (b *background) start(ctx context.Context, runner bench.Runner, e *bench.Experiment) *simulation {
	s := &simulation{sync.OnceValues(func() (*bench.Result, error) {
		b.slots <- struct{}{}
		defer func() { <-b.slots }()
		collectGarbage(e)
		defer collectGarbage(e)
		results, err := runner.Run(ctx, e)
		if err != nil {
			return nil, err
		}
		return results[0], nil
	})}
	b.running.Go(func() { _, _ = s.result() }) // Whoever asks for the result gets the error.
	return s
}

// collectGarbage makes room for an experiment with many keys. The tables of the search and of a simulation become garbage,
// but the collector would wait until the heap has doubled.
func collectGarbage(e *bench.Experiment) {
	if keys := e.Traffic.Keys; keys != nil && keys.Len() >= manyKeys {
		runtime.GC()
	}
}

// run returns the result of an experiment.
func (s simulator) run(ctx context.Context, e *bench.Experiment) (*bench.Result, error) {
	return s.background.start(ctx, Runner(), e).result()
}

// simulate starts the experiment of an allocation.
func (s simulator) simulate(ctx context.Context, a allocation, seed uint64) *simulation {
	// The latency search, the table and a review often ask for the same run.
	id := a.id(seed) + s.knownOwners(a).id()
	if s.simulated[id] == nil {
		s.simulated[id] = s.background.start(ctx, Runner(), s.experimentFor(a, seed))
	}
	return s.simulated[id]
}

// experimentFor returns the experiment that gives the simulated figures of a plan: a replay of a trace, or else
// Poisson arrivals at the key rates of the plan's worst window.
func (s simulator) experimentFor(a allocation, seed uint64) *bench.Experiment {
	if replay := s.replay(); replay != nil {
		e := s.experiment(a, new(*replay), seed)
		// Only a router needs a warm-up here, and a short one, because the start of a trace may hold its peak.
		e.Warmup = min(a.settling(), e.Traffic.Length()/keyload.WarmupOneIn)
		return e
	}
	if a.overflow != nil {
		return s.comparison(a, seed)
	}
	t := s.traffic.AtPeak()
	if s.traffic.Partial { // The table still has the keys that are left out. A copy with fewer records cannot fail.
		t, _ = s.traffic.During(s.worstWindow(a))
	}
	records := min(max(simulatedPerConsumer*float64(a.members()), minSimulatedRecords), maxSimulatedRecords)
	t.Duration = s.demand.timeFor(records)
	e := s.experiment(s.forSimulation(a), t, seed)
	e.Warmup = t.Duration / keyload.WarmupOneIn
	return e
}

// comparison is like experimentFor for the overflow router, and sends the traffic of [bench.AtPeak]. Only a run shows which
// keys that router splits, and a longer run or another key set would split other keys. So a plan must run what a comparison of
// strategies does, and leave the renaming of generated keys to package bench, which takes the mean over several key sets.
func (s simulator) comparison(a allocation, seed uint64) *bench.Experiment {
	t := s.traffic.Compared(a.partitions, s.demand.ConsumerRate, s.demand.MaxSimulatedRecords)
	t.Order = ""                    // All rows of a plan judge the order of the key.
	a.keySet, a.deployed = nil, nil // The router lists no key.
	period := t.Duration
	t.Duration = max(period, s.demand.timeFor(minSimulatedRecords)) // A plan promises its latency, which takes more records.
	e := s.experiment(a, t, seed)
	e.Warmup, e.SplitPeriod = t.Duration/keyload.WarmupOneIn, period
	return e
}

// timeFor returns the length of a simulation with so many records, or with MaxSimulatedRecords if those are fewer.
func (d *Demand) timeFor(records float64) time.Duration {
	return time.Duration(math.Ceil(min(d.shortened(records)/d.recordRate()*1e9, float64(keyload.LongestRun))))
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

// experiment sends traffic through an allocation.
func (s simulator) experiment(a allocation, t *traffic.Traffic, seed uint64) *bench.Experiment {
	d := s.demand
	t = s.withKeySet(t, a)
	if a.deployed != nil {
		t = withRouted(t, a.deployed)
	}
	e := &bench.Experiment{
		Traffic: t,
		Topic:   partition.Topic{Client: s.client, Encoding: s.traffic.Encoding, Partitions: a.partitions},
		Group: bench.Group{
			Consumers: a.consumers,
			Assignor:  d.Assignor,
			Library:   d.ConsumerClient,
			GrownFrom: d.sizeToday(),
			Owners:    s.knownOwners(a),
			Service:   sim.Service{Rate: d.ConsumerRate, PerByte: d.By == placement.Bytes, Distribution: d.Distribution()},
		},
		PartitionsToday: d.Partitions,
		Kafka:           polls{s.model}.kafka(a),
		Peak:            s.traffic.WindowOf(t),
		Seed:            seed,
	}
	s.setStrategy(e, a)
	if a.hasThreads() {
		e.Group.Threads = a.threads
	}
	return e
}

// knownOwners returns the assignment for which an allocation has its figures, or nil if that follows from the assignor.
func (s simulator) knownOwners(a allocation) owners {
	if s.demand.observed(a) == nil && !s.demand.leavesOpen(a) {
		return nil
	}
	return s.owners(a)
}

// Runner returns the runner with which the planner simulates. Use it with [Advice.Experiment] to reproduce the figures of a
// plan. It simulates each strategy only once, because the planner has many plans to simulate. So it leaves out the further
// replications with other start times for the clients' timers, and the baseline runs for tenants.
func Runner() bench.Runner { return bench.Runner{MaxTimings: 1} }

// manyKeys is the size from which setting up the keys of a simulation takes more time and memory than its records. It
// is rough. From this size, the planner collects garbage between runs.
const manyKeys = 100_000

// setStrategy gives an experiment the built-in strategy that routes as an allocation does. A scenario can name such a
// strategy, and change its parameters.
func (s simulator) setStrategy(e *bench.Experiment, a allocation) {
	var routes strategy.Strategy = &strategy.KeyHash{}
	routing := s.deployable(a)
	switch o := a.overflow; {
	case a.shared:
		routes = &strategy.ShareGroup{Consumers: a.members()}
	case a.keyless && NoKey.RunsOn(s.client, s.demand.Consumer()):
		routes = &strategy.NoKey{}
	case a.keyless: // The row shows what another client would gain.
		routes = &strategy.RoundRobin{}
	case o != nil:
		decay := o.Decay
		if !e.Traffic.Replays() && decay > strategy.OverflowDecayInRun(e.Traffic.Duration) {
			decay = 0 // A run of heavy traffic is too short to settle in. The default is a quicker router with the same steady state.
		}
		routes = &strategy.Overflow{KeyRate: o.KeyRate, PartitionRate: &o.PartitionRate, Decay: decay, ByBytes: o.ByBytes}
	case routing.Isolated != nil:
		routes = &strategy.Isolated{Table: tableIn(&e.Topic, salting.Table(routing.Isolated))}
	case slices.ContainsFunc(routing.Table, func(r salting.Route) bool { return len(r.Partitions) > 1 }):
		routes = &strategy.Salted{Chosen: true, Table: tableIn(&e.Topic, routing.Table)}
	case routing.Table != nil:
		routes = &strategy.Pinned{Table: tableIn(&e.Topic, routing.Table)}
	case routing.Routes():
		routes = &strategy.PerTenant{Pools: poolsOf(routing.Tenants), Sharing: strategy.Sharing{Quota: s.demand.quotaStrategy(a.quotas)}}
	case a.quotas != nil:
		routes = s.demand.quotaStrategy(a.quotas)
	}
	e.Strategies = []strategy.Strategy{routes}
}

// routedKeys returns the serialised keys that a routing names.
func routedKeys(routing *deploy.Plan) map[string]bool {
	keys := map[string]bool{}
	for _, r := range slices.Concat(routing.Table, salting.Table(routing.Isolated)) {
		key, _ := r.Bytes() // deploy.Plan.Check has read it.
		keys[string(key)] = true
	}
	return keys
}

// withRouted returns traffic whose table has every key and tenant that a deployed routing names. Some may have gone quiet
// since, and a strategy would take them for typing errors. They get no records.
func withRouted(t *traffic.Traffic, routing *deploy.Plan) *traffic.Traffic {
	missing := routedKeys(routing)
	for key := 0; key < t.Keys.Len() && len(missing) > 0; key++ {
		delete(missing, string(t.Keys.Key(key)))
	}
	tenants := slices.DeleteFunc(slices.Sorted(maps.Keys(routing.Tenants)), func(name string) bool {
		return routing.Tenants[name].Partitions == 0 || slices.Contains(t.Keys.TenantNames(), name)
	})
	if len(missing)+len(tenants) == 0 {
		return t
	}
	// The table is shared, so the additions go to a copy. None of this can fail, because no count grows.
	whole := *t
	whole.Keys, _ = keyload.Scaled(t.Keys, func(int, string) float64 { return 1 })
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

// poolsOf lists the tenants that have partitions of their own.
func poolsOf(tenants map[string]deploy.TenantPlan) (pools []strategy.Pool) {
	for _, name := range slices.Sorted(maps.Keys(tenants)) {
		if n := tenants[name].Partitions; n > 0 {
			selection := strategy.TenantSelection{Tenants: []partition.Name{partition.TenantName(name)}}
			pools = append(pools, strategy.Pool{TenantSelection: selection, Partitions: n})
		}
	}
	return pools
}
