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

// This file fills in the fields of a Result that only charts use, above all the utilisation of each consumer.
//
// A chart must agree with the table beside it, so those loads have the same source as Result.Utilisation. There are two
// sources. If the key alone decides where a record goes, and the group does not change, package keyload calculates the loads
// from the rates of the keys. Otherwise the simulator measures them from the records that it processes.
//
// Two words recur. The model is a keyload.Traffic, which has the rates of the keys in the busiest windows. A slot is a
// partition number that continues across the topics of a strategy; see routers.Layout.

// A calculation keeps the inputs and the outcome of a calculated utilisation, so that charts can show the same figures for
// every consumer.
type calculation struct {
	load   *keyload.Traffic // the rates of the keys
	setup  keyload.Setup    // where each key goes, and which consumer reads each slot
	usages []keyload.Usage  // the utilisation of each consumer of the setup
}

// calculate works out the utilisation of each consumer of a setup, and how much of it comes from hot keys. load must be a
// model of this stream, because the hot keys are found by their indexes.
func (s *sharedStream) calculate(e *Experiment, load *keyload.Traffic, setup keyload.Setup) *calculation {
	return &calculation{load, setup, load.Usages(setup, inModel(load, s.hotKeys(e)))}
}

// hotKeys returns the keys that charts show as hot, as indexes in the stream's key table. They do not depend on the strategy.
// [Result.HotKeyCount] is their number.
func (s *sharedStream) hotKeys(e *Experiment) (keys []int) {
	load := s.loadForTables(e)
	for _, key := range sizing.HotKeys(load, e.maxPartitions(), e.loadKey().limit) {
		keys = append(keys, streamKey(load, key))
	}
	return keys
}

// inModel converts key indexes of the stream to those of the model, and so is the inverse of streamKey. The model can have an
// entry for the null key, which the stream lacks, and all keys after that entry are then shifted by one.
func inModel(load *keyload.Traffic, keys []int) (indexes []int) {
	for _, key := range keys {
		if 0 <= load.Null && load.Null <= key {
			key++
		}
		indexes = append(indexes, key)
	}
	return indexes
}

// A consumerUsage is the utilisation of one consumer that has work or partitions. Its Key is an index in the stream's key
// table.
type consumerUsage struct {
	keyload.Usage
	slots  []int // the partitions that the consumer reads
	source int   // the consumer's index in calculation.usages, or among the servers of the simulator
}

// consumerUsages returns the utilisation of each consumer that is not idle, and the layout that maps their slots to topics and
// partitions. It uses the replication's calculation if there is one, and otherwise what the simulator has measured.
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
	if shareGroupOf(t.strategy) != nil { // The model treats the members that share a partition as threads of one consumer.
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

// partitionsAt converts the slots of a consumer, in ascending order, to partition numbers. If they belong to several topics,
// it returns only those of the first. otherTopic is true if that is not the main topic.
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

// fillForCharts sets the fields of r from ConsumerLoads to Speeds. Call it after r.Utilisation has its final value, because it
// scales the loads of the consumers to match that.
func (t *replication) fillForCharts(r *Result) {
	e, load := t.spec.Experiment, t.stream.load(t.spec.Experiment, nil)
	usages, layout := t.consumerUsages()
	for _, u := range usages {
		l := u.Load(t.stream.keyName)
		l.Partitions, l.OtherTopic = partitionsAt(layout, u.slots)
		r.ConsumerLoads = append(r.ConsumerLoads, l)
	}
	r.fitConsumerLoads()
	if e.followsTime { // Only Runner.Timeline needs this function, which keeps the whole replication in memory.
		r.timeline = t.timeline
	}

	for _, k := range load.LargestKeys(largestListed) {
		r.LargestKeys = append(r.LargestKeys, t.keyPeak(load, k.Key, k.Peak))
	}
	r.LargestTenants = t.largestTenants(load)
	r.HotKeyCount = len(t.stream.hotKeys(e))
	r.DistinctKeys = t.distinctKeys()
	r.GeneratedKeys = t.stream.isGenerated != nil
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

// largestListed is the highest number of entries in Result.LargestKeys and Result.LargestTenants. It affects no metric.
const largestListed = 10

// fitConsumerLoads scales all of r.ConsumerLoads by the same factor, so that the highest equals r.Utilisation. The two can
// differ for three reasons: Utilisation is a median that lies between two replications, it has been raised to the lower bound
// in r.Bound, or it includes the time that a consumer waits because its fetches are too small.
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

// largestTenants returns the tenants with the highest peak rates, for [Result.LargestTenants]. It returns nil if fewer than
// two tenants have records.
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

// distinctKeys returns the number of keys in the traffic, for [Result.DistinctKeys]. That can exceed the length of the key
// table, because one entry of a recorded table can represent several small keys.
func (t *replication) distinctKeys() int {
	e, keys := t.spec.Experiment, t.stream.keys.Len()
	if e.Traffic.Keys == nil || e.Traffic.KeyedBy() != traffic.ByUser {
		return keys
	}
	table := e.Traffic.Keys
	if e.ofPeak > 0 { // The run has one window, and only the whole recording knows how many keys an entry represents.
		table = e.recording().Table
	}
	return keys + table.Distinct() - table.Len()
}

// peakRate returns the rate of the topic in its busiest window. If the run simulates a quieter window of a recording, because
// the strategy does worst there, it scales that window's rate back up to the peak.
func (t *replication) peakRate(load *keyload.Traffic) float64 {
	if e := t.spec.Experiment; e.ofPeak > 0 && load != e.recording() {
		return asStated(load.PeakRate() / e.ofPeak)
	}
	return asStated(load.PeakRate())
}

// asStated rounds a rate so that a chart shows the number that the user has stated. The rate may have been converted with the
// speed of a replay or the size of a record. Those factors have six significant digits, so 6,000 records/s can come back as
// 5,999.98. asStated rounds to five digits if the difference is within that error, and otherwise to six.
func asStated(rate float64) float64 {
	const digits, tolerance = 6, 6e-6
	if rounder := units.Round(rate, digits-1); scalar.EqualWithinRel(rate, rounder, tolerance) {
		return rounder
	}
	return units.Round(rate, digits)
}
