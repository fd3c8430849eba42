package bench

import (
	"slices"

	"github.com/keyspread/keyspread/bench/internal/engine"
	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/internal/sizing"
	"github.com/keyspread/keyspread/partition/routers"
)

// This file gives a Result the utilisation of each consumer, for the charts.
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

// A usageReader reads the utilisation of each consumer, once the run is over.
type usageReader struct {
	deployment  *deployment
	sim         *engine.Sim
	calculation *calculation // nil if the meter of the simulator gives the utilisation
}

// fill sets r.ConsumerLoads. Call it after r.Utilisation has its final value, because it scales the loads to match that.
func (ur usageReader) fill(r *Result) {
	usages, layout := ur.usages()
	for _, u := range usages {
		l := u.Load(ur.deployment.stream.keyName)
		l.Partitions, l.OtherTopic = partitionsAt(layout, u.slots)
		r.ConsumerLoads = append(r.ConsumerLoads, l)
	}
	r.fitConsumerLoads()
}

// usages returns the utilisation of each consumer that is not idle, and the layout that maps their slots to topics and
// partitions. It uses the calculation if there is one, and otherwise what the simulator has measured.
func (ur usageReader) usages() (list []consumerUsage, _ routers.Layout) {
	d, c := ur.deployment, ur.calculation
	if c == nil {
		servers := ur.sim.Servers()
		for i, u := range ur.sim.Usages() {
			if mean := servers[i].Load(d.config.Duration); mean > u.Utilisation && meanCounts(&d.config, mean) {
				u.Usage = u.At(mean)
			}
			if u.Utilisation > 0 || u.Slots != nil {
				list = append(list, consumerUsage{u.Usage, u.Slots, i})
			}
		}
		return list, ur.sim.Layout()
	}
	members := 1
	if shareGroupOf(d.strategy) != nil { // The model treats the members that share a partition as threads of one consumer.
		members = c.setup.Threads
	}
	for i, slots := range c.setup.SlotsByConsumer() {
		u := consumerUsage{c.usages[i], slots, i}
		u.Key = streamKey(c.load, u.Key)
		if slots != nil {
			list = append(list, slices.Repeat([]consumerUsage{u}, members)...)
		}
	}
	return list, d.producers.layout(0)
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
