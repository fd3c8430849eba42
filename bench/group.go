package bench

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/internal/engine"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/partition/assignor"
)

// simConfig returns the settings of the simulator for a duration in nanoseconds, without the layout and the resizes.
func (e *Experiment) simConfig(seed uint64, timing sim.Timing, duration int64) engine.Config {
	g := e.Group
	members, absences := g.membership(e.Changes)
	// The timing also seeds the assignor, because the order in which real members join is a matter of luck too.
	config := engine.Config{
		Producers:          e.Traffic.Producers,
		Members:            members,
		Assignor:           g.newAssignor(seed + uint64(timing)),
		Service:            g.Service,
		Speeds:             g.Speeds,
		Stops:              slices.Concat(g.Stops, absences),
		ParallelPartitions: g.ParallelPartitions,
		Seed:               seed,
		Duration:           duration,
		Window:             int64(e.Peak),
		Warmup:             int64(e.Warmup),
	}
	if !g.IdealQueues {
		// Replications run concurrently and change these settings, so each needs a copy.
		config.Kafka = new(*e.Kafka)
		config.Kafka.Protocol = protocolOf(g.Assignor)
		config.Kafka.Timing = timing
		if g.Threads > 1 {
			config.Kafka.Concurrency = g.Threads
			config.Kafka.Buffer = strategy.DefaultBuffer
		}
	}
	return config
}

// protocolOf returns the rebalance protocol that goes with an assignor. Of the Java client's own assignors, only
// CooperativeStickyAssignor supports the cooperative protocol.
func protocolOf(a assignor.Assignor) sim.Protocol {
	switch {
	case a.ServerSide():
		return sim.ServerSide
	case a == assignor.CooperativeSticky:
		return sim.Cooperative
	}
	return sim.Eager
}

// rebalances reports whether the group can rebalance during the run. A KIP-848 group always does, because its members
// join one at a time.
func (e *Experiment) rebalances() bool {
	// A slow member can exceed max.poll.interval.ms and be evicted.
	slows := slices.ContainsFunc(e.Group.Speeds, func(s sim.SpeedChange) bool { return s.Factor < 1 })
	return slows || len(e.Group.Stops) > 0 || len(e.Changes) > 0 || e.Group.Assignor.ServerSide()
}

// membership returns the largest size of the group, and the periods in which members are not part of it. The
// simulator has a fixed set of members, so an absent member is one that has stopped.
func (g Group) membership(changes []Change) (largest int, absences []sim.Stop) {
	largest = g.Consumers
	for _, c := range changes {
		largest = max(largest, c.Consumers)
	}
	// A member that has not joined yet has no entry, and so is absent from time 0.
	leftAt := map[int]int64{}
	absentUntil := func(member int, until time.Duration) {
		absences = append(absences, sim.Stop{Member: member, From: leftAt[member], To: int64(until), Rebalance: true})
	}
	size := g.Consumers
	for _, c := range changes {
		if c.Consumers == 0 {
			continue
		}
		for joining := size; joining < c.Consumers; joining++ {
			absentUntil(joining, c.At)
		}
		for leaving := c.Consumers; leaving < size; leaving++ {
			leftAt[leaving] = int64(c.At)
		}
		size = c.Consumers
	}
	for member := size; member < largest; member++ {
		absentUntil(member, 0) // It never returns.
	}
	return largest, absences
}

// configureGroup applies what a strategy changes for the consumers.
//
// Most strategies only route records. Threads and share groups instead change how the records are read.
func configureGroup(c *engine.Config, s strategy.Strategy) error {
	if c.Kafka != nil {
		c.Kafka.NullKeys = dropsKeys(s)
	}
	threads, share := threadsOf(s), shareGroupOf(s)
	switch {
	case threads == nil && share == nil:
		return nil
	case threads != nil && share != nil:
		return errors.New("a share group cannot have threads; let UsesThreads or UsesShareGroup return nil")
	case c.Kafka == nil:
		return errors.New("threads and share groups need the Kafka model, not ideal queues")
	case threads != nil:
		c.Kafka.Concurrency = cmp.Or(threads.Count, strategy.DefaultThreads)
		c.Kafka.Buffer = cmp.Or(threads.Buffer, strategy.DefaultBuffer)
	default:
		c.Kafka.Share = true
		c.Kafka.Concurrency = 0
		c.Members = cmp.Or(share.Consumers, c.Members)
	}
	return nil
}

// A groupCollector reports what the simulator itself counts: utilisation, duplicates, lost records and evictions.
type groupCollector struct {
	config     *engine.Config
	partitions int // at the start of the run
	// startUntil is set if the only overloads are those of a router that is still learning the traffic, and is their end.
	startUntil time.Duration
}

// routerStart returns groupCollector.startUntil.
func routerStart(d *deployment, s *engine.Sim) time.Duration {
	// The default router has learnt the traffic within its decay time, so a later overload is one of the traffic. The meters
	// count whole seconds.
	learning := min(strategy.OverflowDecayInRun(time.Duration(d.config.Duration)), strategy.MaxOverflowDecay)
	until := time.Duration(s.OverloadedUntil())
	if !d.producers.keys.adapts() || until > learning+time.Second {
		return 0
	}
	return until
}

// overload returns the finding for a peak above 100%, which has the given code unless the start of the router explains it.
func (c groupCollector) overload(code finding.Code, peak engine.Peak) finding.Finding {
	if c.startUntil > 0 && peak.From == 0 {
		return finding.Finding{
			Code: finding.TemporaryOverload, Variant: finding.RouterStart, Value: peak.Utilisation, Duration: c.startUntil,
		}
	}
	return finding.Finding{Code: code, Value: peak.Utilisation}
}

func (c groupCollector) fill(r *Result, s *engine.Sim) {
	c.fillUtilisation(r, s.Servers())
	resizes := c.config.Resizes
	growsAtOnce := len(resizes) > 0 && resizes[0].Migration == sim.AtOnce
	if c.config.Kafka == nil {
		if growsAtOnce {
			// Ideal queues have no offsets, so they cannot show the records that a new partition loses.
			r.add(finding.Finding{Code: finding.LossNotSimulated})
		}
		return
	}
	c.fillDelivery(r, s.KafkaStats())
	if growsAtOnce {
		c.checkRunLength(r)
	}
}

// fillUtilisation reports the busiest thread, because idle threads cannot take over its partitions. A mean above 1
// means that the lag grows for as long as the traffic lasts. A peak above 1 means only a backlog that drains again.
func (c groupCollector) fillUtilisation(r *Result, threads []engine.ServerLoad) {
	var capacity float64 // of the busiest thread, relative to one that never slows or stops
	peak := threads[0].Peak
	for _, thread := range threads {
		load := thread.Load(c.config.Duration)
		r.Utilisation = max(r.Utilisation, thread.Utilisation)
		if load > r.MeanUtilisation {
			r.MeanUtilisation = load
			capacity = float64(thread.Capacity) / float64(c.config.Duration)
		}
		if thread.Peak.LowerBound > peak.LowerBound {
			peak = thread.Peak
		}
	}
	c.raiseToMean(r)
	switch {
	case r.MeanUtilisation > 1:
		behind := finding.Finding{Code: finding.FallsBehind} // It gets its Value with the final utilisation; see median.
		if capacity < 1 {
			behind.Limit = capacity
		}
		r.add(behind)
	case peak.LowerBound > 1:
		r.add(c.overload(finding.TemporaryOverload, peak))
	}
}

// raiseToMean keeps the worst window from being below the mean of the whole run. Only the mean knows of stopped
// consumers and small fetches. But it includes the warm-up, in which a router may still be learning the traffic.
func (c groupCollector) raiseToMean(r *Result) {
	if meanCounts(c.config, r.MeanUtilisation) {
		r.Utilisation = max(r.Utilisation, r.MeanUtilisation)
	}
}

func meanCounts(c *engine.Config, mean float64) bool { return c.MeteredFrom() == 0 || mean > 1 }

func (c groupCollector) fillDelivery(r *Result, stats *engine.KafkaStats) {
	r.DuplicateRecords = new(int(stats.Duplicates))
	r.LostRecords = new(int(stats.Lost))
	if !c.config.Kafka.Share {
		r.CommittedLagMax = new(int(stats.CommittedLagMax))
		r.Evictions = new(int(stats.Evictions))
	} else if c.config.Members <= c.partitions {
		r.add(finding.Finding{Code: finding.NoEffect, Variant: finding.OfShareGroup})
	}

	// A member can fall behind although its threads have room: one key can use only one thread, and small fetches leave
	// the member waiting. Both count as utilisation.
	bottleneck := func(code finding.Code, busy int64) {
		load := float64(busy) / float64(c.config.Duration)
		r.MeanUtilisation = max(r.MeanUtilisation, load)
		if load > 1 {
			r.add(finding.Finding{Code: code, Value: load})
		}
	}
	bottleneck(finding.KeyExceedsThread, stats.KeyWorkMax)
	bottleneck(finding.SmallFetches, stats.FetchBoundMax)
	r.Utilisation = max(r.Utilisation, stats.KeyUtilisation)
	c.raiseToMean(r)
	if peak := stats.KeyPeak; peak.LowerBound > 1 && !finding.Has(r.Findings, finding.KeyExceedsThread) {
		f := c.overload(finding.KeyExceedsThread, peak)
		if i := slices.IndexFunc(r.Findings, func(old finding.Finding) bool { return old.Code == f.Code }); i < 0 {
			r.add(f)
		} else { // The same start has overloaded a whole consumer too.
			r.Findings[i].Value = max(r.Findings[i].Value, f.Value)
		}
	}

	// A burst can take all locks for a moment without harm. One record in 100 is the share from which the waiting can
	// show in the p99 latency.
	const lockLimitedOneIn = 100
	if stats.LockLimited > r.Records/lockLimitedOneIn {
		r.add(finding.Finding{Code: finding.FewLocks})
	}
	if stats.ExpiredLocks > 0 {
		// The redelivery is not simulated, so a count of 0 duplicates would be wrong.
		r.DuplicateRecords = nil
		r.add(finding.Finding{Code: finding.LocksExpire, Count: stats.ExpiredLocks})
	}
	if stats.Livelock {
		// The simulator gave up and set completion times itself, so every latency is only a lower bound.
		r.Livelock = true
		r.IncompleteLatencies = slices.DeleteFunc(metrics.Names(), func(name string) bool {
			return !strings.HasPrefix(name, "latency") && name != "tenantP99MaxSeconds"
		})
	}
}

// checkRunLength reports a run that can end before the clients see the last added partitions.
//
// With the default metadata.max.age.ms, that takes up to five minutes. A shorter run may show neither the benefit of
// the partitions nor the lost records.
func (c groupCollector) checkRunLength(r *Result) {
	k := c.config.Kafka
	refresh := k.ProducerMetadataAge
	if k.Protocol != sim.ServerSide {
		refresh = max(refresh, k.ConsumerMetadataAge)
	}
	last := c.config.Resizes[len(c.config.Resizes)-1]
	if needed := last.At + refresh; needed > c.config.Duration {
		r.add(finding.Finding{Code: finding.LossNotSimulated, Duration: time.Duration(needed)})
	}
}
