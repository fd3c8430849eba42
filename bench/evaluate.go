package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/scenario"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/partition"
)

// A Measurement holds what real clients did with the records of [Generate]. The slices have one element per record,
// in the same order. Times are in nanoseconds since the start of the run.
type Measurement struct {
	Slot []int32 // the element of [Record.Slots] that the producer used
	Sent []int64 // when the record was passed to the producer
	Done []int64 // end of its first processing, or -1 if it was acknowledged but never processed

	Duplicates      int64 // number of times that a record was processed again
	CommittedLagMax int64 // peak of the log end offset minus the committed offset, on the worst partition
}

// Evaluate passes a measurement through the collectors of the simulation.
//
// Latency runs from a record's scheduled time to Done, and lag from Sent to Done. Lost records count as load, but
// not in latency, lag or order. Utilisation, victims, and the costs of changes are not
// measured and stay empty.
//
// It fails if the measurement does not fit the workload, or if ctx ends.
func Evaluate(ctx context.Context, s *scenario.Scenario, v scenario.Variant, partitions int,
	m *Measurement) (*Result, error) {
	if len(m.Sent) != len(m.Slot) || len(m.Done) != len(m.Slot) {
		return nil, errors.New("the measurement's Slot, Sent and Done differ in length")
	}
	t, err := openTrial(ctx, s, v, partitions)
	if err != nil {
		return nil, err
	}
	if err := t.useMeasuredPhases(m); err != nil {
		return nil, err
	}
	// Real consumers may reorder any key and any partition.
	t.lag.Unordered()
	t.order = metrics.NewOrder(cmp.Or(t.stream.Entities(), t.stream.keys.Len()), len(t.createdAt), nil)
	observers := []sim.Observer{t.loads, t.keyLoads, t.latency, t.lag, t.order}
	if t.tenants != nil {
		observers = append(observers, t.tenants)
	}
	const loadObservers = 2

	works := t.config.Service.Times(uint64(s.Seed))
	var n, lost int
	var sent, begun, done [1]int64
	err = t.drain(ctx, func(b *partition.Batch, _ []int32) error {
		for i, work := range works(b) {
			if n++; n > len(m.Slot) {
				continue
			}
			slot := m.Slot[n-1 : n]
			// The collectors need ascending arrivals that precede completion.
			sent[0] = max(sent[0], m.Sent[n-1], b.Time[i])
			done[0] = max(sent[0], m.Done[n-1])
			begun[0] = done[0] - work
			one := b.Part(i, i+1)
			for _, o := range observers[:loadObservers] {
				o.Arrive(&one, slot, begun[:], done[:])
			}
			if m.Done[n-1] < 0 {
				lost++
				continue
			}
			one.Sent, one.Time = one.SendTimes(), sent[:]
			for _, o := range observers[loadObservers:] {
				o.Arrive(&one, slot, begun[:], done[:])
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	if n != len(m.Slot) {
		return nil, fmt.Errorf("the measurement has %d records, but the workload has %d", len(m.Slot), n)
	}
	for _, o := range observers {
		o.Finish()
	}
	r := &Result{
		Strategy: v.Name, Label: v.FullLabel(), Parameters: v.Parameters(), Basis: "measured", Partitions: partitions,
		Runs: 1, Migration: v.Migration, Sweep: v.Settings(), HotKeys: t.hotKeys, Warnings: []string{}, variant: v,
	}
	r.DurationSeconds, r.Tenants = seconds(t.stream.Duration()), len(t.stream.Tenants())
	t.setQuotas(r)
	r.DuplicateRecords, r.LostRecords = new(int(m.Duplicates)), &lost
	if !(t.config.Kafka != nil && t.config.Kafka.Share) {
		r.CommittedLagMax = new(int(m.CommittedLagMax))
	}
	t.setBalance(r)
	r.UtilisationMax, r.LoadMax = 0, 0
	t.setLatency(r)
	t.setOrdering(r)
	if t.tenants != nil {
		t.setFairness(r)
	}
	t.markIncompleteLatencies(r)
	return r, nil
}

// useMeasuredPhases starts each phase when the real producers first used one of its added partitions. Otherwise
// imbalance would count a partition as idle before they knew of it.
func (t *trial) useMeasuredPhases(m *Measurement) error {
	layouts := t.config.Layouts()
	addedIn := make([]int, len(t.createdAt))
	for p, layout := range slices.Backward(layouts) {
		for _, slot := range layout.SlotsIn(layouts[len(layouts)-1]) {
			addedIn[slot] = p
		}
		if p > 0 {
			t.phases[p].from = math.MaxInt64
		}
	}
	for i, slot := range m.Slot {
		if slot < 0 || int(slot) >= len(addedIn) {
			return fmt.Errorf("record %d was measured on slot %d, which does not exist", i, slot)
		}
		for p := range t.phases[:addedIn[slot]+1] {
			t.phases[p].from = min(t.phases[p].from, m.Sent[i])
		}
	}
	for slot, p := range addedIn {
		t.createdAt[slot] = t.phases[p].from
	}
	t.enterPhase(0)
	return nil
}
