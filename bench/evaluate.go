package bench

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/keyspread/keyspread/bench/internal/engine"
	"github.com/keyspread/keyspread/partition/fault"
	"github.com/keyspread/keyspread/partition/routers"
)

// A Measurement holds what real Kafka clients did with the records of [Generate], for [Evaluate]. Each slice has one element
// for each record, in the order in which Generate emitted them. Times are in nanoseconds since the start of the run.
type Measurement struct {
	Slot []int32 // the partition to which the record was sent, as one of the values in [Record.Slots]
	Sent []int64 // when the record was passed to the producer
	Done []int64 // when its first processing ended, or -1 if it was acknowledged but never processed

	Duplicates      int64 // the number of times that any record was processed again
	CommittedLagMax int64 // the highest log end offset minus committed offset of any partition
}

// Evaluate turns a measurement of real clients into a [Result], with the same definitions as a simulation, so that the two can
// be compared. The clients must have sent the records that [Generate] gives for e, and so for its first strategy.
//
// Latency is the time from when a record was due to be sent until its Done. A record counts as lag from its Sent until its
// Done. Lost records count as load, but not for latency, lag or reordering. The utilisation, the delayed keys and the costs of
// changes are not measured, and their fields stay zero or nil.
//
// Evaluate returns an error if m is nil or has another number of records than the traffic. Its other errors are those of
// [Run].
func Evaluate(ctx context.Context, e *Experiment, m *Measurement) (_ *Result, err error) {
	defer fault.Recover(&err)
	if m == nil {
		return nil, errors.New("the measurement is missing")
	}
	if len(m.Sent) != len(m.Slot) || len(m.Done) != len(m.Slot) {
		return nil, errors.New("the measurement's Slot, Sent and Done differ in length")
	}
	t, err := openReplication(e)
	if err != nil {
		return nil, err
	}
	d := t.deployment
	if err := useMeasuredPhases(d, t.collectors.balance.createdAt, m); err != nil {
		return nil, err
	}
	// Real consumers may reorder any key and any partition.
	c := &t.collectors
	c.latency.lag.Unordered()
	c.order = newOrderCollector(d, len(c.balance.createdAt), nil)

	replay := newReplay(m, c)
	// A measurement has only times and slots. Generating the traffic again supplies each record's key and tenant.
	works := engine.ServiceTimes(d.config.Service, e.Seed)
	err = d.producers.drain(ctx, d.stream.Stream, func(b *routers.Batch, _ []int32) error {
		for i, work := range works(b) {
			replay.next(b.Part(i, i+1), work)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	if replay.records != len(m.Slot) {
		return nil, fmt.Errorf("the measurement has %d records, but the traffic has %d", len(m.Slot), replay.records)
	}
	for _, o := range slices.Concat(replay.ofAll, replay.ofProcessed) {
		o.Finish()
	}

	r := newResult(d, "measured")
	c.fill(r, t.sim)
	r.DuplicateRecords = new(int(m.Duplicates))
	r.LostRecords = new(replay.lost)
	if d.config.Kafka == nil || !d.config.Kafka.Share {
		r.CommittedLagMax = new(int(m.CommittedLagMax))
	}
	r.complete(e, t.spec.Strategies[0])
	return r, nil
}

// A replay shows measured records to collectors, in the place of the simulator.
type replay struct {
	measurement        *Measurement
	ofAll, ofProcessed []engine.Observer // a lost record reaches only the first kind
	records, lost      int

	sent, begun, done [1]int64 // of the current record
}

func newReplay(m *Measurement, c *collectors) *replay {
	r := &replay{
		measurement: m,
		ofAll:       []engine.Observer{c.balance.loads, c.balance.keyLoads},
		ofProcessed: []engine.Observer{c.latency.latency, c.latency.lag, c.order},
	}
	if c.tenants != nil {
		r.ofProcessed = append(r.ofProcessed, c.tenants.loads)
	}
	return r
}

// next observes a batch of one record, whose processing time is work.
func (r *replay) next(record routers.Batch, work int64) {
	m, i := r.measurement, r.records
	r.records++
	if i >= len(m.Slot) {
		// Keep counting, so that Evaluate can report both lengths.
		return
	}
	slot := m.Slot[i : i+1]
	// The collectors need ascending arrivals that precede completion.
	r.sent[0] = max(r.sent[0], m.Sent[i], record.Time[0])
	r.done[0] = max(r.sent[0], m.Done[i])
	r.begun[0] = r.done[0] - work
	for _, o := range r.ofAll {
		o.Arrive(&record, slot, r.begun[:], r.done[:])
	}
	if m.Done[i] < 0 {
		r.lost++
		return
	}
	record.Sent = record.SendTimes()
	record.Time = r.sent[:]
	for _, o := range r.ofProcessed {
		o.Arrive(&record, slot, r.begun[:], r.done[:])
	}
}

// useMeasuredPhases starts each phase when the real producers first used one of its added partitions. Otherwise
// imbalance would count a partition as idle before they knew of it.
func useMeasuredPhases(d *deployment, createdAt []int64, m *Measurement) error {
	layouts, phases := d.config.Layouts(), d.producers.phases
	// Going backwards leaves each slot with the first phase that has it.
	addedIn := make([]int, len(createdAt))
	for p, layout := range slices.Backward(layouts) {
		for _, slot := range layout.SlotsIn(layouts[len(layouts)-1]) {
			addedIn[slot] = p
		}
		if p > 0 {
			phases[p].from = math.MaxInt64
		}
	}
	for i, slot := range m.Slot {
		if slot < 0 || int(slot) >= len(addedIn) {
			return fmt.Errorf("record %d was measured on slot %d, which does not exist", i, slot)
		}
		// A producer that uses this slot has seen its phase, and so all earlier ones too.
		for p := range phases[:addedIn[slot]+1] {
			phases[p].from = min(phases[p].from, m.Sent[i])
		}
	}
	for slot, p := range addedIn {
		createdAt[slot] = phases[p].from
	}
	d.producers.enterPhase(0)
	return nil
}
