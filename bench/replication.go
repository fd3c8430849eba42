package bench

import (
	"cmp"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/internal/engine"
	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
)

// A replicationSpec identifies one replication of an experiment, by its strategy and its timing.
type replicationSpec struct {
	*Experiment
	index    int // of the experiment in the arguments of Run
	strategy int // index in Strategies
	timing   sim.Timing
	assumed  assumption // for a router that promises nothing

	keepNames  bool // see Runner.KeepNames
	loadsOnly  bool // see Runner.LoadsOnly
	onlyRoutes bool // only the routing is wanted, so the routers are not compared with the client's
}

func (s replicationSpec) fail(err error) error {
	return &StrategyError{Experiment: s.index, Strategy: s.strategy, Err: err}
}

// A replication is one simulation of one strategy, with one seed and one [sim.Timing]. It connects the strategy's producers to
// the simulated consumers, and those to the collectors of the metrics.
type replication struct {
	spec       replicationSpec
	deployment *deployment
	throttle   *throttle
	collectors collectors
	sim        *engine.Sim
	medians    *medians // nil if the keys keep their names
	sampled    *sampledGroup
	simulates  bool          // see needsRecords
	steps      keyload.Steps // of the simulator's StepEnds
}

func (t *replication) fail(err error) error { return t.spec.fail(err) }

// newReplication returns a replication that is ready for its records. It uses the key set that m has chosen, or the keys'
// original names if m is nil. Likewise, it uses the assignment that g has chosen, or the assignor if g is nil.
func (s *sharedStream) newReplication(spec replicationSpec, m *medians, g *sampledGroup) (*replication, error) {
	var studied strategy.Strategy
	if m != nil {
		s, studied = m.stream, m.strategy
	}
	model := &quotaModel{spec: spec, stream: s}
	if g != nil {
		model.owners = g.owners
	}
	info := model.streamInfo()
	d, err := deploy(spec, s, studied, info)
	if err != nil {
		return nil, err
	}
	d.assign(model.owners)
	t := &replication{spec: spec, deployment: d, medians: m, sampled: g}
	if t.throttle, err = installThrottle(d, model, info); err != nil {
		return nil, err
	}
	if err := t.connect(); err != nil {
		return nil, err
	}
	t.simulates = t.needsRecords()
	return t, nil
}

// connect builds the collectors and the simulator, and lets the producers send to that.
func (t *replication) connect() (err error) {
	d := t.deployment
	t.collectors = newCollectors(t.spec, d, t.throttle)
	if t.medians == nil || t.medians.balance == nil || t.throttle != nil { // Otherwise the meter gives no load.
		d.config.HotKeys = d.stream.hotKeys(d.experiment)
	}
	if t.spec.followsTime {
		if t.steps, err = meterSteps(d); err != nil {
			return err
		}
	}
	if t.sim, err = engine.New(d.config, t.collectors.observers()...); err != nil {
		return t.spec.fromEngine(err)
	}
	d.producers.sink = t.sim.Push
	return nil
}

// result processes the remaining backlog and gathers the metrics.
func (t *replication) result() (*Result, error) {
	d, e := t.deployment, t.spec.Experiment
	d.producers.close()
	if err := t.sim.Finish(); err != nil {
		return nil, err
	}
	r := newResult(d, "simulated")
	r.Findings = finding.Merge(e.Traffic.FindingsOn(e.Topic), d.producers.findings)
	t.collectors.fill(r, t.sim)
	t.collectors.changes.fill(r)
	groupCollector{&d.config, e.Topic.Partitions, routerStart(d, t.sim)}.fill(r, t.sim)
	checkEffect(r, d, t.collectors.quota, t.sim, t.medians)
	checkSharedKeys(r, d)

	load := d.stream.load(e, nil)
	calculated := calculator{d, t.throttle, t.medians, newBalanceWriter(d, t.sim), t.spec.keepNames, t.spec.loadsOnly}.fill(r, load)
	if t.sampled != nil && !t.throttle.holdsBack() { // The outcomes leave out the quota, whose rates fit only one assignment.
		t.sampled.fill(r, t.sim, calculated != nil)
	}
	delays := delayFinder{deployment: d, throttle: t.throttle, sim: t.sim, noisy: d.stream.noisyTenants(t.spec)}
	if m := t.medians; m != nil && m.balance != nil {
		delays.median = &m.delay
	}
	if !t.spec.loadsOnly {
		delays.fill(r, load, calculated != nil)
	}
	backlogCheck{&d.config, t.collectors.latency}.check(r)

	facts := trafficFacts{e, d.stream}
	facts.fillDoubts(r)
	facts.fill(r)
	t.fillConsumers(r, calculated)
	return r, nil
}

// fillConsumers gives a result the load of each consumer, from the same source as its utilisation.
func (t *replication) fillConsumers(r *Result, calculated *calculation) {
	d := t.deployment
	reader := usageReader{d, t.sim, calculated}
	reader.fill(r)
	if !t.spec.followsTime { // Only Runner.Timeline needs the function below, which keeps the simulator in memory.
		return
	}
	m := timelineMaker{experiment: d.experiment, stream: d.stream, calculation: calculated, steps: t.steps}
	m.consumers, _ = reader.usages()
	if d.config.StepEnds != nil {
		m.sim = t.sim
	}
	r.timeline = m.timeline
}

func newResult(d *deployment, basis string) *Result {
	r := &Result{Strategy: d.strategy, Basis: basis, Partitions: d.experiment.Topic.Partitions, Runs: 1, HotKeys: d.producers.hotKeys}
	r.Label = strategy.Label(d.strategy)
	r.KnewHotKeys = strategy.MakesList(d.strategy) || d.producers.sawPeaks && strategy.Name(d.strategy) == strategy.Custom
	r.DurationSeconds = seconds(d.stream.Duration())
	r.Threads = max(1, cmp.Or(d.config.Kafka, new(sim.Kafka)).Concurrency)
	r.Consumers = d.experiment.Group.Consumers
	if group := shareGroupOf(d.strategy); group != nil {
		r.Consumers = cmp.Or(group.Consumers, r.Consumers)
	}
	r.ExtraPartitions = d.config.Layout.Slots() - d.config.Layout[0].Partitions
	r.ExtraConsumers = separateConsumers(d.config.Layout)
	r.Producers = max(1, d.experiment.Traffic.Producers)
	r.Tenants = len(d.stream.Tenants())
	if diverted := d.producers.diverted; diverted != nil {
		r.DivertedShare = new(diverted.share())
		r.DivertedKeys = new(len(diverted.keys))
	}
	return r
}
