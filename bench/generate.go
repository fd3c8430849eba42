package bench

import (
	"context"

	"github.com/keyspread/keyspread/bench/scenario"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/partition"
)

// A Record is one record of a scenario's workload, as a producer would send it.
type Record struct {
	Time   int64  // ns since the start of the run, after any producer quota
	Key    []byte // in the scenario's key encoding, without a salt; nil is the null key
	Tenant string // empty if the record has none
	Bytes  int    // 0 if unknown
	Work   int64  // processing time in ns, the same as in the simulation

	// Slots holds the record's slot under each of [sim.Config.Layouts], numbered as in the last one.
	// A producer picks the one for the partition count that its metadata shows.
	Slots []int32
}

// SimConfig returns the settings with which a strategy is simulated. It fails if the strategy cannot
// route the workload.
func SimConfig(ctx context.Context, s *scenario.Scenario, v scenario.Variant, partitions int) (sim.Config, error) {
	t, err := openTrial(ctx, s, v, partitions)
	if err != nil {
		return sim.Config{}, err
	}
	return t.config, nil
}

// Generate calls emit for each record that the simulation of a strategy would send, in time order. The record is
// valid only during the call.
//
// It fails if the strategy cannot route the workload, if emit fails, or if ctx ends.
func Generate(ctx context.Context, s *scenario.Scenario, v scenario.Variant, partitions int,
	emit func(*Record) error) error {
	t, err := openTrial(ctx, s, v, partitions)
	if err != nil {
		return err
	}
	return t.generate(ctx, emit)
}

func (t *trial) generate(ctx context.Context, emit func(*Record) error) (err error) {
	s := t.scenario
	// The trial uses one router at a time. Those of a second trial give the slots under the other layouts.
	others := t
	if len(t.phases) > 1 {
		if others, err = newTrial(s, t.spec, t.stream, uint64(s.Seed)); err != nil {
			return err
		}
	}
	layouts, works := t.config.Layouts(), t.config.Service.Times(uint64(s.Seed))
	final, slots := make([][]int32, len(layouts)), make([][]int32, len(layouts))
	for i, l := range layouts {
		final[i] = l.SlotsIn(layouts[len(layouts)-1])
	}
	r := Record{Slots: make([]int32, len(layouts))}
	return t.drain(ctx, func(b *partition.Batch, current []int32) error {
		for p := range slots {
			slots[p] = append(slots[p][:0], current...)
			if others != t {
				others.phases[p].router.Route(b, slots[p])
			}
		}
		copy(slots[t.phase], current)
		for i, work := range works(b) {
			r = Record{Time: b.Time[i], Work: work, Slots: r.Slots}
			if b.Key[i] != partition.NullKey {
				r.Key = t.stream.keys.Key(int(b.Key[i]))
			}
			if b.Tenant != nil {
				r.Tenant = t.stream.tenants.Names[b.Tenant[i]]
			}
			if b.Bytes != nil {
				r.Bytes = int(b.Bytes[i])
			}
			for p := range slots {
				r.Slots[p] = final[p][slots[p][i]]
			}
			if err := emit(&r); err != nil {
				return err
			}
		}
		return nil
	})
}

// openTrial prepares the trial that [Run] would use for the scenario's own seed.
func openTrial(ctx context.Context, s *scenario.Scenario, v scenario.Variant, partitions int) (*trial, error) {
	stream, err := openStream(ctx, s, uint64(s.Seed), RunOptions{SkipVictims: true})
	if err != nil {
		return nil, err
	}
	return newTrial(s, trialSpec{v, partitions, noTenant, 0}, stream, uint64(s.Seed))
}

// drain passes the whole workload through the trial's quota and routers to sink.
func (t *trial) drain(ctx context.Context, sink func(b *partition.Batch, slots []int32) error) (err error) {
	t.sink = func(b *partition.Batch, slots []int32) {
		if err == nil {
			err = sink(b, slots)
		}
	}
	for b := new(partition.Batch); err == nil && t.stream.Next(b); {
		if err = ctx.Err(); err == nil {
			t.push(b)
		}
	}
	if t.quota != nil {
		t.quota.close(t.route)
	}
	return err
}
