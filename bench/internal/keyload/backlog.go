package keyload

import (
	"slices"
	"sort"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/traffic"
)

// This file follows single records through the queues of the consumers, to find the backlog of a replay.

// Waiting is a backlog, as the number of unprocessed records for each key index and for each slot.
type Waiting struct {
	ByKey  map[int]float64
	bySlot []float64
}

// queue replays rows of one record each through a first-in, first-out queue for each consumer, at speed times the recorded
// speed. For each record it calls visit with the times at which the record is sent and finished, in seconds since the first
// row.
//
// Source: Lindley's recursion, with constant processing times. Random processing times would hardly change a backlog that is
// large enough to matter.
func (t *Traffic) queue(s Setup, rows traffic.Trace, speed float64, visit func(key, slot int, sent, done float64)) {
	var unkeyed []int
	for _, p := range partsFrom(s.Unkeyed) {
		unkeyed = append(unkeyed, p.Slot)
	}
	homes := make([]int32, t.Keys)              // 1 + the slot of a key that is known to have only one
	consumers := make([]float64, s.consumers()) // when each consumer will have finished its records, in seconds
	threads := map[[2]int]float64{}             // the same for the thread of each key and slot
	for i := range rows {
		key, keyed := int(rows[i].Key), true
		slot := int(homes[key]) - 1
		if slot < 0 {
			slots := unkeyed
			if keyed = !s.Keyless && t.Hashed(key); keyed {
				slots = s.SlotsOf(key)
			}
			if slot = slots[i%len(slots)]; keyed && len(slots) == 1 {
				homes[key] = int32(1 + slot)
			}
		}
		size, sent := t.amount(&rows[i])*t.unit, float64(rows[i].Time-rows[0].Time)/1e9/speed
		free := &consumers[s.Owners[slot]]
		*free = max(*free, sent) + size/s.capacity()
		done := *free
		if at := [2]int{key, slot}; keyed && s.limitsKeys() {
			threads[at] = max(threads[at], sent) + size/s.Rate
			done = max(done, threads[at])
		}
		visit(key, slot, sent, done)
	}
}

// LateShare returns the share of the records of a replay whose latency exceeds the given seconds. It models each consumer as a
// first-in, first-out queue, without the delays of the Kafka clients. replay.Speed must be set.
func (t *Traffic) LateShare(s Setup, replay *traffic.Traffic, seconds float64) float64 {
	late := 0.0
	t.queue(s, replay.Trace, replay.Speed, func(_, _ int, sent, done float64) {
		if done-sent > seconds {
			late++
		}
	})
	return late / float64(len(replay.Trace))
}

// Backlog replays the trace, and returns the records that are waiting at its worst moment, which is when the record with the
// highest latency is sent. The traffic must be [Traffic.Replayable]. The caller must not change the result.
func (t *Traffic) Backlog(s Setup) Waiting {
	type question struct {
		division        [2]uint64
		owners, unkeyed uint64
		speed, unit     float64
		rate            float64
		threads         int
		unordered       bool
	}
	whole := partsFrom(slices.Repeat([]float64{1}, len(s.Owners)))
	d := t.divide(func(key int) (parts []Part) {
		if s.Keyless || !t.Hashed(key) {
			return nil
		}
		for _, slot := range s.SlotsOf(key) {
			if parts == nil {
				parts = whole[slot:][:1:1]
			} else {
				parts = append(parts, whole[slot])
			}
		}
		return parts
	})
	q := question{d.id(), fingerprint(s.Owners), fingerprint(s.Unkeyed), t.Speed(), t.unit, s.Rate, s.Threads, s.Unordered}
	return ofAmounts(&t.Sample, q, 8*t.Keys, func() Waiting { return t.findBacklog(s) })
}

func (t *Traffic) findBacklog(s Setup) Waiting {
	var moment, longest float64
	t.queue(s, t.Rows, t.Speed(), func(_, _ int, sent, done float64) {
		if done-sent > longest {
			moment, longest = sent, done-sent
		}
	})
	waiting := Waiting{ByKey: map[int]float64{}, bySlot: make([]float64, len(s.Owners))}
	sentBy := sort.Search(len(t.Rows), func(i int) bool { return float64(t.Rows[i].Time-t.Rows[0].Time)/1e9/t.Speed() > moment })
	t.queue(s, t.Rows[:sentBy], t.Speed(), func(key, slot int, _, done float64) {
		if done > moment {
			waiting.ByKey[key]++
			waiting.bySlot[slot]++
		}
	})
	return waiting
}

// Replayed is like [Traffic.Switch], but the change happens at the worst moment of a replay, whose backlog w comes from
// [Traffic.Backlog]. moves reports whether a key moves.
func (t *Traffic) Replayed(c Change, w Waiting, moves func(key int) bool) Cost {
	perHour := t.Switch(c).PerHour
	c.Lag = w.bySlot
	cost := t.Switch(c)
	cost.Backlog, cost.PerHour, cost.Overtaken = metrics.HighestLag, perHour, 0
	for key, records := range w.ByKey { // The counts are whole numbers, so their sum does not depend on the map's order.
		if t.Hashed(key) && moves(key) {
			cost.Overtaken += records
		}
	}
	return cost
}
