package bench

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"sort"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/scenario"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
)

// A sharedStream is the workload for all trials in one pass. Its keys are encoded.
type sharedStream struct {
	*traffic.Stream
	keys  *partition.KeyTable
	rates *traffic.Rates
	watch *metrics.KeyWatch

	tenants *strategy.TenantInfo // nil if the workload has no tenants
	noisy   []int32              // tenants whose effect on others is measured; see trial.baselines
	listed  []int32              // tenants whose load is reported per partition
}

// A trial simulates one strategy variant at one partition count.
type trial struct {
	scenario   *scenario.Scenario
	spec       trialSpec
	stream     *sharedStream
	baselines  []*trial // copies of this trial, each without one noisy tenant
	hotKeys    *int
	quotaStats *quotaStats    // nil without a quota
	quota      *producerQuota // nil without a producer-side quota
	unfinished []int64        // per tenant, records sent after warm-up and still throttled at the end

	phases   []phase
	phase    int   // index into phases
	phaseEnd int64 // start time of the next phase

	config     sim.Config
	sim        *sim.Sim
	latency    *metrics.Latency
	loads      *metrics.Loads
	lag        *metrics.Lag
	order      *metrics.Order
	migrations []*metrics.MigrationStats // one per change in the scenario
	tenants    *metrics.Tenants          // nil if the workload has no tenants
	createdAt  []int64                   // creation time of each slot (a partition of any topic)
	slots      []int32
	filtered   partition.Batch // scratch batch for send

	rerouted    bool // a record was placed differently than the client would
	clientSlots []int32

	keyLoads *metrics.KeyLoads

	sink func(b *partition.Batch, slots []int32) // if set, receives the routed records instead of sim
}

// A phase is a period with a constant partition count.
type phase struct {
	from         int64
	partitions   int
	router       partition.Router
	clientRouter partition.Router // see compareWithClient
	records      int64
	bytes        int64
}

// newTrial connects a strategy's routers and quotas to a simulator and its collectors.
func newTrial(s *scenario.Scenario, spec trialSpec, stream *sharedStream, seed uint64) (*trial, error) {
	t := &trial{scenario: s, spec: spec, stream: stream}
	fail := func(err error) error {
		return fmt.Errorf("strategy %s with %d partitions: %w", spec.FullLabel(), spec.partitions, err)
	}
	unkeyed := s.Unkeyed()
	unkeyed.Seed = seed
	duration := stream.Duration()
	t.config = s.SimConfig(spec.partitions, seed, spec.timing, duration)
	config := &t.config
	configureGroup(config, spec.Value)
	t.phases = []phase{{partitions: spec.partitions}}
	for i, growth := range s.Resizes(duration) {
		config.Resizes = append(config.Resizes, sim.Resize{At: int64(growth.At), Migration: spec.Migration.Mode()})
		t.phases = append(t.phases, phase{from: config.ProducersSee(i), partitions: growth.Partitions})
	}
	info := strategy.StreamInfo{
		Client: s.Client, Unkeyed: unkeyed, Encoding: s.Encoding, Keys: stream.keys, Rates: stream.rates, Seed: seed,
		Partitions: t.phases[len(t.phases)-1].partitions,
		OnHotKeys:  func(n int) { t.hotKeys = &n }, Tenants: stream.tenants, Producers: s.Workload.Producers,
	}
	build, err := spec.Value.Builder(info)
	if err != nil {
		return nil, fail(err)
	}
	if stream.tenants != nil {
		t.quotaStats = &quotaStats{make([]metrics.ThrottleStats, len(stream.tenants.Names)), duration}
	}
	if t.quota, err = newProducerQuota(spec.Value, info, t.quotaStats, s.HasSizes()); err != nil {
		return nil, fail(err)
	}
	if t.quota != nil {
		t.quota.recordUnadmitted, t.unfinished = t.recordUnadmitted, make([]int64, len(stream.tenants.Names))
	}
	if err := configureConsumers(config, spec.Value, info, t.quotaStats, s.HasSizes()); err != nil {
		return nil, fail(err)
	}
	if t.quota == nil && config.Quota == nil {
		t.quotaStats = nil
	}
	for i := range t.phases {
		p := &t.phases[i]
		if p.router, err = build(stream.keys, p.partitions); err != nil {
			return nil, fail(err)
		}
		if spec.excluded == noTenant && !t.isKeyHash() {
			if p.clientRouter, err = info.ClientBuilder()(stream.keys, p.partitions); err != nil {
				return nil, fail(err)
			}
		}
		layout := partition.LayoutOf(p.router, p.partitions)
		if i == 0 {
			config.Layout = layout
		} else {
			config.Resizes[i-1].Layout = layout
		}
	}
	t.enterPhase(0)
	t.createdAt = config.SlotStartTimes()
	observers := t.newCollectors(duration)
	if t.sim, err = sim.New(*config, observers...); err != nil {
		if invalid, ok := errors.AsType[*sim.ConfigError](err); ok { // Its field is not one of the scenario.
			err = errors.New(invalid.Problem)
		}
		return nil, fail(err)
	}
	if spec.excluded == noTenant {
		for _, tenant := range stream.noisy {
			spec.excluded = tenant
			baseline, err := newTrial(s, spec, stream, seed)
			if err != nil {
				return nil, err
			}
			t.baselines = append(t.baselines, baseline)
		}
	}
	return t, nil
}

// newCollectors creates the metric collectors. A baseline trial needs only tenant latencies.
func (t *trial) newCollectors(duration int64) (list []sim.Observer) {
	warmup := int64(t.scenario.Workload.Warmup)
	if t.stream.tenants != nil {
		t.tenants = metrics.NewTenants(len(t.stream.tenants.Names), len(t.createdAt), warmup, duration)
		list = append(list, t.tenants)
	}
	if t.spec.excluded != noTenant {
		return list
	}
	if t.tenants != nil {
		t.tenants.Watch(t.stream.listed, len(t.createdAt))
	}
	entities := t.stream.Entities()
	var splits func(int) bool
	if entities == 0 {
		entities = t.stream.keys.Len()
		if router := t.phases[0].router; len(t.phases) == 1 { // After a resize, any key can be reordered.
			splits = func(key int) bool { return t.mayReorder(router, key) }
		}
	}
	t.latency = metrics.NewLatency(warmup)
	t.loads = metrics.NewLoads(len(t.createdAt))
	t.lag = metrics.NewLag(len(t.createdAt), metrics.LagStep(duration), duration).LastArrival(duration)
	if k := t.config.Kafka; t.config.Fair != nil || k != nil && (k.Share || k.Concurrency > 0) {
		t.lag.Unordered()
	}
	t.order = metrics.NewOrder(entities, len(t.createdAt), splits)
	t.keyLoads = metrics.NewKeyLoads(t.stream.watch, len(t.createdAt))
	list = append(list, t.latency, t.loads, t.lag, t.order, t.keyLoads)
	for _, change := range t.scenario.Changes {
		at := int64(change.At)
		if i := slices.IndexFunc(t.config.Resizes, func(r sim.Resize) bool { return r.At == at }); i >= 0 {
			at = t.config.ProducersSee(i)
		}
		m := metrics.NewMigrationStats(at)
		t.migrations, list = append(t.migrations, m), append(list, m)
	}
	return list
}

// enterPhase switches to the routers of the given phase, which inherit the state of the previous ones.
func (t *trial) enterPhase(phase int) {
	if phase > 0 {
		partition.TransferState(t.phases[t.phase].router, t.phases[phase].router)
		if plain := t.phases[phase].clientRouter; plain != nil {
			partition.TransferState(t.phases[t.phase].clientRouter, plain)
		}
	}
	t.phase, t.phaseEnd = phase, math.MaxInt64
	if phase+1 < len(t.phases) {
		t.phaseEnd = t.phases[phase+1].from
	}
}

// push passes records through the producer quota, if any, and routes them.
func (t *trial) push(b *partition.Batch) {
	if t.quota != nil {
		t.quota.pass(b, t.route)
		return
	}
	t.route(b)
}

// route assigns partitions and passes the records to the simulator. It splits the batch at phase
// boundaries.
func (t *trial) route(b *partition.Batch) {
	for {
		n := b.Len()
		if n == 0 {
			return
		}
		if b.Time[0] >= t.phaseEnd {
			t.enterPhase(t.phase + 1)
			continue
		}
		to := n
		if b.Time[n-1] >= t.phaseEnd {
			to = sort.Search(n, func(i int) bool { return b.Time[i] >= t.phaseEnd })
		}
		part := b.Part(0, to)
		p := &t.phases[t.phase]
		if cap(t.slots) < to {
			t.slots = make([]int32, to)
		}
		slots := t.slots[:to]
		p.router.Route(&part, slots)
		t.compareWithClient(&part, slots)
		p.records += int64(to)
		for _, bytes := range part.Bytes {
			p.bytes += int64(bytes)
		}
		if t.sink != nil {
			t.sink(&part, slots)
		} else {
			t.sim.Push(&part, slots)
		}
		if to == n {
			return
		}
		rest := b.Part(to, n)
		b = &rest
	}
}

// result processes the remaining backlog and gathers the metrics.
func (t *trial) result() (*Result, error) {
	for _, each := range append(slices.Clip(t.baselines), t) {
		if each.quota != nil {
			each.quota.close(each.route)
		}
		if err := each.sim.Finish(); err != nil {
			return nil, fmt.Errorf("strategy %s with %d partitions: %w", t.spec.FullLabel(), t.spec.partitions, err)
		}
	}
	r := &Result{
		Strategy: t.spec.Name, Label: t.spec.FullLabel(), Parameters: t.spec.Parameters(), Basis: "simulated",
		Partitions: t.spec.partitions, Runs: 1,
		Migration: t.spec.Migration, Sweep: t.spec.Settings(), HotKeys: t.hotKeys, variant: t.spec.Variant,
	}
	r.DurationSeconds, r.Tenants = seconds(t.stream.Duration()), len(t.stream.Tenants())
	t.setQuotas(r)
	t.setBalance(r)
	t.setLatency(r)
	t.setOrdering(r)
	t.setChangeCosts(r)
	if t.tenants != nil {
		t.setFairness(r)
	}
	t.setWarnings(r)
	t.markIncompleteLatencies(r)
	t.setDelivery(r)
	return r, nil
}

// send pushes a batch without the excluded tenant's records. Other records keep their IDs, so
// their random processing times match the main trial.
func (t *trial) send(b *partition.Batch) {
	if t.spec.excluded == noTenant {
		t.push(b)
		return
	}
	for from, n := 0, b.Len(); from < n; from++ {
		to := from
		for to < n && b.Tenant[to] != t.spec.excluded {
			to++
		}
		if to > from {
			t.filtered = b.Part(from, to)
			t.push(&t.filtered)
		}
		from = to
	}
}

// mayReorder reports whether a key's records can be reordered because they use several partitions, fair queues
// or several members of a share group.
func (t *trial) mayReorder(router partition.Router, key int) bool {
	if k := t.config.Kafka; k != nil && k.Share {
		return true
	}
	if t.config.Fair != nil && t.stream.tenants != nil {
		if _, one := t.stream.tenants.Owner(key); !one {
			return true
		}
	}
	return partition.SplitsKey(router, key)
}

// compareWithClient also routes the batch with the client's partitioner, to detect strategies that
// have no effect. It stops after the first difference.
func (t *trial) compareWithClient(b *partition.Batch, slots []int32) {
	plain := t.phases[t.phase].clientRouter
	if plain == nil {
		return
	}
	t.clientSlots = slices.Grow(t.clientSlots[:0], len(slots))[:len(slots)]
	plain.Route(b, t.clientSlots)
	if !slices.Equal(slots, t.clientSlots) {
		t.rerouted = true
		for i := range t.phases {
			t.phases[i].clientRouter = nil
		}
	}
}

// isKeyHash reports whether the strategy is meant to place records as the client does.
func (t *trial) isKeyHash() bool {
	switch t.spec.Value.(type) {
	case *strategy.KeyHash, *strategy.Threads, *strategy.ShareGroup:
		return true
	}
	return false
}
