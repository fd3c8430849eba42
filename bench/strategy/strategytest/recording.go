package strategytest

import (
	"context"
	"slices"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
)

// A recording holds what a strategy receives during a simulation. A replay can thus time the strategy alone, which in a
// simulation takes far less time than the generator and the consumers do.
type recording struct {
	info    strategy.StreamInfo
	result  *bench.Result // of the simulation, for the figures that do not depend on the strategy
	batches []routers.Batch
	slots   []int32 // has room for the longest batch
}

// record simulates the workload once, with a recording as the strategy.
func (w Workload) record(ctx context.Context) (*recording, error) {
	r := new(recording)
	// Further timings or names, or the runs without the noisy tenant, would add the records again.
	results, err := bench.Runner{MaxTimings: 1, KeepNames: true}.Run(ctx, Subject{Strategy: r}.on(w))
	if err != nil {
		return nil, err
	}
	r.result = results[0]
	return r, nil
}

// Builder implements [strategy.Strategy].
func (r *recording) Builder(info strategy.StreamInfo) (routers.Builder, error) {
	r.info = info
	// These would report to a simulation that has ended.
	r.info.OnHotKeys = func(int) {}
	r.info.OnFinding = func(finding.Finding) {}
	return func(keys *keytable.Table, partitions int) (routers.Router, error) {
		client, err := info.ClientBuilder()(keys, partitions)
		return recorder{client, r}, err
	}, nil
}

// A recorder routes as the client does, and keeps a copy of each batch.
type recorder struct {
	routers.Router
	*recording
}

func (r recorder) Route(b *routers.Batch, slots []int32) {
	r.Router.Route(b, slots)
	kept := *b
	kept.Time = slices.Clone(b.Time)
	for _, column := range []*[]int32{&kept.Key, &kept.Entity, &kept.Tenant, &kept.Bytes, &kept.Source} {
		*column = slices.Clone(*column)
	}
	r.batches = append(r.batches, kept)
	r.slots = slices.Grow(r.slots, b.Len())
}

// Fixed implements [routers.FixedRouter]. Without it, the simulation would end with a probe for each unused key.
func (r recorder) Fixed(key int) (slot int32, ok bool) { return routers.FixedSlot(r.Router, key) }

// replay routes all records with a new router, because a used one remembers loads and times.
func (r *recording) replay(s strategy.Strategy) error {
	build, err := s.Builder(r.info)
	if err != nil {
		return err
	}
	router, err := build(r.info.Keys, r.info.Topic.Partitions)
	if err != nil {
		return err
	}
	for i := range r.batches {
		batch := &r.batches[i]
		router.Route(batch, r.slots[:batch.Len()])
	}
	return nil
}
