package bench

import (
	"cmp"
	"slices"

	"github.com/keyspread/keyspread/bench/internal/engine"
	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
)

// A deployment is a strategy put to work on a stream: it has its sizes, its routers and the settings of its consumers. That is
// enough to calculate loads. Only a [replication] also simulates it.
type deployment struct {
	experiment *Experiment
	stream     *sharedStream
	strategy   strategy.Strategy // with its sizes
	config     engine.Config
	producers  *producers
	quota      *strategy.Quota // nil if there is none; it has no effect without a [throttle]
	owners     []int           // nil unless assign has replaced the assignor
}

// deploy sizes a strategy, and builds its producers and the settings of its consumers. If s is nil, it takes the strategy of
// the spec.
func deploy(spec replicationSpec, stream *sharedStream, s strategy.Strategy, info strategy.StreamInfo) (*deployment, error) {
	if s == nil {
		s = spec.Strategies[spec.strategy]
	}
	s, err := sized(s, info)
	if err != nil {
		return nil, err
	}
	d := &deployment{experiment: spec.Experiment, stream: stream, strategy: s}
	d.config = spec.simConfig(stream.seed, spec.timing, stream.Duration())
	if err := configureGroup(&d.config, s); err != nil {
		return nil, err
	}
	if err := d.startProducers(spec, info); err != nil {
		return nil, err
	}
	return d, d.applyTenantPolicy(info)
}

// deployRoutes is like deploy for a caller that wants only the routing, and so needs no quota.
func deployRoutes(spec replicationSpec, stream *sharedStream, s strategy.Strategy) (*deployment, error) {
	spec.onlyRoutes = true
	return deploy(spec, stream, s, streamInfo(spec, stream))
}

// startProducers builds a router for each partition count of the run, and tells the simulator their layouts.
func (d *deployment) startProducers(spec replicationSpec, info strategy.StreamInfo) error {
	e := d.experiment
	d.producers = &producers{phases: []phase{{partitions: e.Topic.Partitions}}}
	for _, c := range e.Changes {
		if c.Partitions == 0 {
			continue
		}
		d.config.Resizes = append(d.config.Resizes, sim.Resize{At: int64(c.At), Migration: e.Migration})
		// The routers switch when the producers refresh their metadata, and not when the partitions are created.
		seen := d.config.ProducersSee(len(d.config.Resizes) - 1)
		d.producers.phases = append(d.producers.phases, phase{from: slices.Min(seen), seenBy: seen, partitions: c.Partitions})
	}

	compare := (!spec.onlyRoutes || diverts(d.strategy)) && shouldDiffer(d.strategy)
	if diverts(d.strategy) {
		d.producers.diverted = &diversions{keys: map[int32]struct{}{}}
	}
	if err := d.producers.buildRouters(d.strategy, info, compare, surveyor{d.stream, spec.assumed}.observe); err != nil {
		return err
	}
	d.config.Layout = d.producers.layout(0)
	for i := range d.config.Resizes {
		d.config.Resizes[i].Layout = d.producers.layout(i + 1)
	}
	return checkDeclarations(d.strategy, d.producers.phases, d.stream.digests(e.Topic.Client))
}

// applyTenantPolicy gives the consumers the strategy's fair queue, and sizes its quota, if it has those.
func (d *deployment) applyTenantPolicy(info strategy.StreamInfo) error {
	policy, ok := d.strategy.(strategy.TenantPolicy)
	if !ok {
		return nil
	}
	sharing, err := policy.Policy().WithDefaults(info, d.strategy)
	if err != nil {
		return err
	}
	if sharing.Fair {
		d.config.Fair = &engine.FairQueue{
			Quantum: quantum(d.config.Service),
			Buffer:  cmp.Or(sharing.Buffer, strategy.DefaultBuffer),
		}
	}
	d.quota = sharing.Quota
	return nil
}

// quantum returns the processing time in ns that a tenant gets per round of fair queuing: one record, or 16 KiB if
// the throughput is in bytes.
//
// This is the quantum of deficit round-robin (Shreedhar and Varghese, 1995). A larger one makes a small tenant wait
// longer for its turn. A smaller one needs several rounds for a typical record.
func quantum(s sim.Service) int64 {
	ns := s.Mean()
	if s.PerByte {
		// Record sizes are not known here, so the quantum is the default batch.size.
		const quantumBytes = 16 << 10
		ns *= quantumBytes
	}
	return max(1, int64(ns))
}

// group returns the consumers of a phase, with what the strategy changes for them.
func (d *deployment) group(phase int) keyload.Group {
	e, layout := d.experiment, d.producers.layout(phase)
	consumers := e.Group.Consumers
	for _, c := range e.Changes {
		if phase > 0 && c.Consumers > 0 {
			consumers = c.Consumers
		}
	}
	k := d.config.Kafka
	if k != nil && k.Share { // Each partition has this many members, and its records can use all of them.
		n := layout.Slots()
		g := e.groupOn(layout, min(n, d.config.Members))
		g.Threads = max(1, d.config.Members/n)
		g.Unordered = true
		return g
	}
	g := e.groupOn(layout, consumers)
	if d.owners != nil {
		g.Owners = d.owners
	}
	if k != nil {
		g.Threads = max(1, k.Concurrency)
	}
	g.Unordered = dropsKeys(d.strategy)
	return g
}

// assignments returns those that the group can end up with, or nil if there is only one, or if the choice cannot matter.
func (d *deployment) assignments() keyload.Assignments {
	if shareGroupOf(d.strategy) != nil || dropsKeys(d.strategy) {
		return nil
	}
	return d.experiment.assignmentsOn(d.config.Layout)
}

// assign gives the group one of its assignments. It does nothing if owners is nil, or is for other topics.
func (d *deployment) assign(owners []int) {
	if len(owners) != d.config.Layout.Slots() {
		return
	}
	d.owners = owners
	var ofMainGroup []int
	for _, slot := range sharedSlots(d.config.Layout) {
		ofMainGroup = append(ofMainGroup, owners[slot])
	}
	d.config.Assignor = withOwners(ofMainGroup, d.config.Assignor)
}

// hasStableGroup reports whether the group is that of [deployment.group] throughout, so that its utilisation
// follows from the loads.
func (d *deployment) hasStableGroup() bool {
	e, k := d.experiment, d.config.Kafka
	// Otherwise chance decides which members of a share group read two partitions.
	n := e.Topic.Partitions
	whole := k == nil || !k.Share || d.config.Members <= n || d.config.Members%n == 0
	return whole && !e.isScripted()
}

// routing returns where a phase sends the keys, or nil if only the records can show that.
func (d *deployment) routing(p *phase, load *keyload.Traffic) *keyload.Routing {
	switch {
	case dropsKeys(d.strategy):
		return keyload.Keyless(p.slots)
	case !d.prober().isStateless(p), followsRates(d.strategy) && d.experiment.hasOtherWindows():
		return nil
	}
	return load.Route(inStream(load, p.slotsOf), d.prober().unkeyed(p, load))
}

func (d *deployment) prober() prober { return prober{d.experiment, d.stream} }
