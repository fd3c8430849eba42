package bench

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/internal/collect"
	"github.com/keyspread/keyspread/bench/internal/engine"
	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition/routers"
)

// A replicationSpec identifies one replication of an experiment, by its strategy and its timing.
type replicationSpec struct {
	*Experiment
	index    int // of the experiment in the arguments of Run
	strategy int // index in Strategies
	timing   sim.Timing
	assumed  assumption // for a router that promises nothing

	keepNames  bool // see Runner.KeepNames
	onlyRoutes bool // only the routing is wanted, so the replication has no quota and gives no result
}

func (s replicationSpec) fail(err error) error {
	return &StrategyError{Experiment: s.index, Strategy: s.strategy, Err: err}
}

// A replication is one simulation of one strategy, with one seed and one [sim.Timing]. It connects the strategy's producers to
// the simulated consumers, and those to the collectors of the metrics.
type replication struct {
	spec      replicationSpec
	stream    *sharedStream
	strategy  strategy.Strategy // with its sizes
	config    engine.Config
	producers *producers
	throttled *quotaStats // nil without a quota
	quotas    keyload.QuotaRates
	admitted  *admitted // nil without a quota at the producers
	sim       *engine.Sim
	medians   *medians // nil if the keys keep their names

	steps       keyload.Steps // of config.StepEnds
	calculation *calculation  // nil if the meter of the simulator gives the utilisation

	collectors  collectors
	noisy       []string             // caches noisyTenants
	tenantLoads *keyload.TenantLoads // caches loadsUnder
}

func (t *replication) fail(err error) error { return t.spec.fail(err) }

// newReplication returns a replication that is ready for its records. It uses the key set that m has chosen, or the keys'
// original names if m is nil.
func (s *sharedStream) newReplication(spec replicationSpec, m *medians) (*replication, error) {
	t := &replication{spec: spec, stream: s, medians: m}
	if m != nil {
		t.stream = m.stream
	}
	return t, t.connect()
}

// streamInfo returns what a strategy may know in advance about the traffic, the topic and the consumers.
func (t *replication) streamInfo() strategy.StreamInfo {
	e := t.spec.Experiment
	info := strategy.StreamInfo{
		Topic:       e.Topic.Resized(e.maxPartitions()),
		Unkeyed:     *e.Unkeyed,
		Keys:        t.stream.keys,
		Rates:       t.stream.rates,
		Window:      e.Peak,
		Tenants:     t.stream.tenants,
		Producers:   e.Traffic.Producers,
		Seed:        t.stream.seed,
		Target:      e.target(),
		RecordBytes: e.Traffic.MeanSize(),
		Throughput:  units.Rate{PerSecond: e.threadRate(), Bytes: e.Group.Service.PerByte},
	}
	if info.Tenants != nil {
		info.Tenants = new(*info.Tenants)
		info.Tenants.Noisy = indexesOf[int32](info.Tenants.Names, t.noisyTenants())
	}
	info.ThreadsEach = e.Group.Threads
	info.Owners = func(n int) []int { return e.groupOn(routers.Layout{{Partitions: n}}, e.consumersOn(n)).Owners }
	info.Peaks = func() *traffic.Peaks { return t.stream.peaks(e) }
	if !e.Group.ParallelPartitions {
		info.Threads = e.Group.Consumers * max(1, e.Group.Threads)
	}
	info.Unkeyed.Seed = t.stream.seed
	info.TenantPeaks = func() *strategy.TenantPeaks { return t.stream.tenantPeaks(e, info) }
	if !t.spec.onlyRoutes {
		info.Quotas = t.defaultQuotas
	}
	return info
}

// connect builds the parts of the replication, from the producers to the collectors.
//
// The order matters. The routers decide the layout, the collectors are sized by the layout, and the simulator needs
// both.
func (t *replication) connect() (err error) {
	if err := t.prepare(t.streamInfo()); err != nil {
		return err
	}
	t.collectors = newCollectors(t)
	if t.medians == nil || t.medians.balance == nil || t.throttled != nil { // Otherwise the meter gives no load.
		t.config.HotKeys = t.stream.hotKeys(t.spec.Experiment)
	}
	if t.spec.followsTime {
		if err := t.meterSteps(); err != nil {
			return err
		}
	}
	if t.sim, err = engine.New(t.config, t.collectors.observers()...); err != nil {
		return t.spec.fromEngine(err)
	}
	t.producers.sink = t.sim.Push
	return nil
}

// prepare sizes the strategy, and builds the producers and the settings of the consumers.
func (t *replication) prepare(info strategy.StreamInfo) (err error) {
	t.strategy = t.spec.Strategies[t.spec.strategy]
	if t.medians != nil && t.medians.strategy != nil {
		t.strategy = t.medians.strategy
	}
	if t.strategy, err = sized(t.strategy, info); err != nil {
		return err
	}
	t.config = t.spec.simConfig(t.stream.seed, t.spec.timing, t.stream.Duration())
	if err := configureGroup(&t.config, t.strategy); err != nil {
		return err
	}
	if err := t.startProducers(info); err != nil {
		return err
	}
	return t.applyTenantPolicy(info)
}

// sized returns a strategy with the sizes that follow from the traffic.
func sized(s strategy.Strategy, info strategy.StreamInfo) (strategy.Strategy, error) {
	sizer, ok := s.(strategy.Sizer)
	if !ok {
		return s, nil
	}
	s, err := sizer.Sized(info)
	if err == nil && isNil(s) {
		return nil, fmt.Errorf("%T.Sized returned a nil strategy and no error", sizer)
	}
	return s, err
}

// startProducers builds a router for each partition count of the run, and tells the simulator their layouts.
func (t *replication) startProducers(info strategy.StreamInfo) error {
	e := t.spec.Experiment
	t.producers = &producers{phases: []phase{{partitions: e.Topic.Partitions}}}
	for _, c := range e.Changes {
		if c.Partitions == 0 {
			continue
		}
		t.config.Resizes = append(t.config.Resizes, sim.Resize{At: int64(c.At), Migration: e.Migration})
		// The routers switch when the producers refresh their metadata, and not when the partitions are created.
		seen := t.config.ProducersSee(len(t.config.Resizes) - 1)
		t.producers.phases = append(t.producers.phases, phase{from: slices.Min(seen), seenBy: seen, partitions: c.Partitions})
	}

	compare := !t.spec.onlyRoutes && t.shouldDiffer()
	if diverts(t.strategy) {
		t.producers.diverted = &diversions{keys: map[int32]struct{}{}}
	}
	if err := t.producers.buildRouters(t.strategy, info, compare, t.observe); err != nil {
		return err
	}
	t.config.Layout = t.producers.layout(0)
	for i := range t.config.Resizes {
		t.config.Resizes[i].Layout = t.producers.layout(i + 1)
	}
	return t.checkDeclarations()
}

// shouldDiffer reports whether the strategy is meant to place or schedule records differently than key hashing does.
func (t *replication) shouldDiffer() bool {
	_, byTenant := t.strategy.(strategy.TenantPolicy)
	return byTenant || !keepsPartitioner(t.strategy)
}

// result processes the remaining backlog and gathers the metrics.
func (t *replication) result() (*Result, error) {
	t.producers.close()
	if err := t.sim.Finish(); err != nil {
		return nil, err
	}
	r := t.newResult("simulated")
	r.Findings = finding.Merge(t.spec.Traffic.FindingsOn(t.spec.Topic), t.producers.findings)
	t.collectors.fill(r, t.sim)
	t.collectors.changes.fill(r)
	groupCollector{&t.config, t.spec.Topic.Partitions, t.routerStart()}.fill(r, t.sim)
	t.checkEffect(r)
	t.checkSharedKeys(r)
	t.fillCalculated(r)
	t.checkBacklog(r)
	t.fillDoubts(r)
	t.fillForCharts(r)
	return r, nil
}

func (t *replication) newResult(basis string) *Result {
	r := &Result{Strategy: t.strategy, Basis: basis, Partitions: t.spec.Topic.Partitions, Runs: 1, HotKeys: t.producers.hotKeys}
	r.Label = strategy.Label(t.strategy)
	r.KnewHotKeys = strategy.MakesList(t.strategy) || t.producers.sawPeaks && strategy.Name(t.strategy) == strategy.Custom
	r.DurationSeconds = seconds(t.stream.Duration())
	r.Threads = max(1, cmp.Or(t.config.Kafka, new(sim.Kafka)).Concurrency)
	r.Consumers = t.spec.Group.Consumers
	if group := shareGroupOf(t.strategy); group != nil {
		r.Consumers = cmp.Or(group.Consumers, r.Consumers)
	}
	r.ExtraPartitions = t.config.Layout.Slots() - t.config.Layout[0].Partitions
	r.ExtraConsumers = separateConsumers(t.config.Layout)
	r.Producers = max(1, t.spec.Traffic.Producers)
	r.Tenants = len(t.stream.Tenants())
	if d := t.producers.diverted; d != nil {
		r.DivertedShare = new(float64(d.records) / float64(max(d.total, 1)))
		r.DivertedKeys = new(len(d.keys))
	}
	return r
}

// checkEffect reports a strategy, or a part of it, that changed nothing.
//
// Its result would otherwise look like evidence that the strategy does not help, when it was never put to work.
func (t *replication) checkEffect(r *Result) {
	addIf := func(applies bool, part finding.Variant) {
		if applies {
			r.add(finding.Finding{Code: finding.NoEffect, Variant: part})
		}
	}
	resizesGroup := slices.ContainsFunc(t.spec.Changes, func(c Change) bool { return c.Consumers > 0 })
	addIf(resizesGroup && t.config.ParallelPartitions, finding.OfGroupSize)
	if r.Records == 0 || !t.shouldDiffer() {
		return
	}
	noHotKey := r.HotKeys != nil && *r.HotKeys == 0
	throttled := t.throttled != nil && t.throttled.total() != collect.ThrottleStats{}
	addIf(noHotKey && !finding.Has(r.Findings, finding.HotKeysUndetected), finding.OfHotKeyHandling)
	if !t.producers.rerouted && !throttled && !t.sim.Reordered() {
		// Quotas that nobody exceeds are what a healthy topic should have, and no mistake in their parameters.
		addIf(t.throttled != nil, finding.OfQuota)
		addIf(t.throttled == nil && !noHotKey && !changesConsumers(t.strategy), finding.OfStrategy)
		return
	}
	addIf(t.throttled != nil && !throttled, finding.OfQuota)
	addIf(t.config.Fair != nil && !t.sim.Reordered(), finding.OfFairQueue)
	addIf(t.producers.rerouted && len(t.sim.Servers()) == 1 && t.spec.Group.Threads <= 1, finding.OfRouting)
}

// checkSharedKeys reports the keys whose tenants the strategy routes, delays or schedules separately. The ordering
// metrics can miss that: a short run may have no overtaking, and they start after a quota at the producers.
func (t *replication) checkSharedKeys(r *Result) {
	_, byTenant := t.strategy.(strategy.TenantPolicy)
	if !byTenant || t.stream.Entities() > 0 { // With entities, order matters only within a user or a tenant.
		return
	}
	var shared int64
	for key := range t.stream.keys.Len() {
		if _, oneTenant := t.stream.tenants.Owner(key); !oneTenant {
			shared++
		}
	}
	if shared > 0 {
		r.add(finding.Finding{Code: finding.ReordersSharedKeys, Count: shared})
	}
}
