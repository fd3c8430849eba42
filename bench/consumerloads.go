package bench

import (
	"slices"

	"gonum.org/v1/gonum/floats/scalar"

	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/internal/sizing"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition/routers"
)

// This file fills the fields of a result that only charts show. The load of each consumer has the same source as the
// utilisation beside it: the rates of the keys if that is calculated, and otherwise the meter of the simulator.

// A calculation holds what a utilisation has been calculated from.
type calculation struct {
	load   *keyload.Traffic
	setup  keyload.Setup
	usages []keyload.Usage // by consumer of the setup
}

// calculate returns the usages of a setup. The model must be one of the stream.
func (s *sharedStream) calculate(e *Experiment, load *keyload.Traffic, setup keyload.Setup) *calculation {
	return &calculation{load, setup, load.Usages(setup, inModel(load, s.hotKeys(e)))}
}

// hotKeys returns the keys of [Result.HotKeyCount], by their indexes in the stream.
func (s *sharedStream) hotKeys(e *Experiment) (keys []int) {
	load := s.loadForTables(e)
	for _, key := range sizing.HotKeys(load, e.maxPartitions(), e.loadKey().limit) {
		keys = append(keys, streamKey(load, key))
	}
	return keys
}

// inModel is the inverse of streamKey for several keys.
func inModel(load *keyload.Traffic, keys []int) (indexes []int) {
	for _, key := range keys {
		if 0 <= load.Null && load.Null <= key {
			key++
		}
		indexes = append(indexes, key)
	}
	return indexes
}

// A consumerUsage is the usage of one consumer that has work or partitions. Its key is one of the stream.
type consumerUsage struct {
	keyload.Usage
	slots  []int
	source int // index in the usages of the calculation, or in the servers of the simulator
}

// consumerUsages returns the usage of each consumer that is not idle, and the layout of their slots.
func (t *replication) consumerUsages() (list []consumerUsage, _ routers.Layout) {
	c := t.calculation
	if c == nil {
		servers := t.sim.Servers()
		for i, u := range t.sim.Usages() {
			if mean := servers[i].Load(t.config.Duration); mean > u.Utilisation && meanCounts(&t.config, mean) {
				u.Usage = u.At(mean)
			}
			if u.Utilisation > 0 || u.Slots != nil {
				list = append(list, consumerUsage{u.Usage, u.Slots, i})
			}
		}
		return list, t.sim.Layout()
	}
	members := 1
	if shareGroupOf(t.strategy) != nil { // The model has the members of a partition as the threads of one consumer.
		members = c.setup.Threads
	}
	for i, slots := range c.setup.SlotsByConsumer() {
		u := consumerUsage{c.usages[i], slots, i}
		u.Key = streamKey(c.load, u.Key)
		if slots != nil {
			list = append(list, slices.Repeat([]consumerUsage{u}, members)...)
		}
	}
	return list, t.producers.layout(0)
}

// partitionsAt returns the partitions of some slots in the first topic that has any of them.
func partitionsAt(layout routers.Layout, slots []int) (partitions []int, otherTopic bool) {
	first := len(layout)
	for _, slot := range slots {
		if topic, number := layout.At(slot); topic <= first {
			first = topic
			otherTopic = topic > 0
			partitions = append(partitions, number)
		}
	}
	return partitions, otherTopic
}

// fillForCharts needs the final utilisation of the run.
func (t *replication) fillForCharts(r *Result) {
	e, load := t.spec.Experiment, t.stream.load(t.spec.Experiment, nil)
	usages, layout := t.consumerUsages()
	for _, u := range usages {
		l := u.Load(t.stream.keyName)
		l.Partitions, l.OtherTopic = partitionsAt(layout, u.slots)
		r.ConsumerLoads = append(r.ConsumerLoads, l)
	}
	r.fitConsumerLoads()
	if e.followsTime { // Otherwise a result must not keep its replication in memory.
		r.timeline = t.timeline
	}

	for _, k := range load.LargestKeys(largestListed) {
		r.LargestKeys = append(r.LargestKeys, t.keyPeak(load, k.Key, k.Peak))
	}
	r.LargestTenants = t.largestTenants(load)
	r.HotKeyCount = len(t.stream.hotKeys(e))
	r.DistinctKeys = t.distinctKeys()
	r.GeneratedKeys = t.stream.invented != nil
	r.PeakRate = units.Rate{PerSecond: t.peakRate(load), Bytes: e.Group.Service.PerByte}
	r.ThreadRate = units.Rate{PerSecond: asStated(e.threadRate()), Bytes: e.Group.Service.PerByte}
	if e.Group.Service.PerByte {
		r.RecordBytes = e.Traffic.MeanSize()
	}
	if e.Traffic.Replays() {
		r.ReplaySpeed = e.Traffic.Speed
	}
	r.Stops, r.Speeds = e.Group.Stops, e.Group.Speeds
}

const largestListed = 10 // the most entries of Result.LargestKeys and Result.LargestTenants; it changes no metric

// fitConsumerLoads scales the loads so that the highest is the utilisation. They differ if the utilisation lies between
// two runs, has been raised to the bound, or includes the wait for small fetches.
func (r *Result) fitConsumerLoads() {
	var highest float64
	for _, l := range r.ConsumerLoads {
		highest = max(highest, l.Utilisation)
	}
	if highest == r.Utilisation || highest == 0 {
		return
	}
	r.ConsumerLoads = slices.Clone(r.ConsumerLoads)
	for i := range r.ConsumerLoads {
		l := &r.ConsumerLoads[i]
		l.Utilisation = l.Utilisation / highest * r.Utilisation
		l.HotUtilisation = l.HotUtilisation / highest * r.Utilisation
	}
}

// largestTenants returns [Result.LargestTenants].
func (t *replication) largestTenants(load *keyload.Traffic) (list []KeyPeak) {
	if t.stream.tenants == nil {
		return nil
	}
	tenants := t.stream.tenantsOf(t.spec.Experiment)
	peaks := tenants.Peaks()
	for _, i := range traffic.Largest(largestListed, len(peaks), func(i int) float64 { return peaks[i] }) {
		if peaks[i] > 0 {
			name := t.stream.tenantName(slices.Index(t.stream.tenants.Names, tenants.Names[i]))
			list = append(list, t.peakOf(name, load, peaks[i]))
		}
	}
	if len(list) < 2 {
		return nil
	}
	return list
}

// distinctKeys returns [Result.DistinctKeys].
func (t *replication) distinctKeys() int {
	e, keys := t.spec.Experiment, t.stream.keys.Len()
	if e.Traffic.Keys == nil || e.Traffic.KeyedBy() != traffic.ByUser {
		return keys
	}
	table := e.Traffic.Keys
	if e.ofPeak > 0 { // The table of a window has forgotten for how many keys each of its keys stands.
		table = e.recording().Table
	}
	return keys + table.Distinct() - table.Len()
}

// peakRate returns that of the topic, even if the run has another window.
func (t *replication) peakRate(load *keyload.Traffic) float64 {
	if e := t.spec.Experiment; e.ofPeak > 0 && load != e.recording() {
		return asStated(load.PeakRate() / e.ofPeak)
	}
	return asStated(load.PeakRate())
}

// asStated removes the errors that a rate has picked up on its way through the speed of a replay or the size of a record.
// Those have six digits, so that 6,000/s can come back as 5,999.98/s.
func asStated(rate float64) float64 {
	const digits, tolerance = 6, 6e-6
	if rounder := units.Round(rate, digits-1); scalar.EqualWithinRel(rate, rounder, tolerance) {
		return rounder
	}
	return units.Round(rate, digits)
}
