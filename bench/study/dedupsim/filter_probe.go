package dedupsim

import (
	"context"
	"encoding/binary"
	"maps"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
	"github.com/keyspread/keyspread/bench/consumer/dedup/filter"
)

// A filterProbe counts what a filter answers and knows the truth.
type filterProbe struct {
	*filter.Warm
	p     *SimulateParameters
	added map[string]struct{} // since it lost its keys last
	lost  map[string]struct{} // added before that
	asked int64
	maybe int64
	wrong int64 // maybe of a filter that is trusted, and never added
}

func newFilterProbe(ctx context.Context, p *SimulateParameters) (*filterProbe, error) {
	f := &filterProbe{p: p, added: map[string]struct{}{}, lost: map[string]struct{}{}}
	set, err := f.empty()
	if err != nil {
		return nil, err
	}
	f.Warm = filter.NewWarm(set)
	return f, f.Rebuild(ctx, noKeys) // of a store that is still empty: complete
}

func (f *filterProbe) empty() (filter.Set, error) {
	var seed [16]byte
	binary.LittleEndian.PutUint64(seed[:], f.p.Seed)
	seed[15] = 1 // zero would draw one
	return filter.NewBloom(filter.BloomOptions{Keys: int(f.p.FilterKeys), Rate: f.p.FalsePositives, Seed: seed})
}

// noKeys yields nothing.
func noKeys(func(dedup.Key, error) bool) {}

// wipe loses what was added, as a restart does. Nothing is trusted then, unless the
// parameters want to see what happens if it is.
func (f *filterProbe) wipe(ctx context.Context) error {
	set, err := f.empty()
	if err != nil {
		return err
	}
	maps.Copy(f.lost, f.added)
	clear(f.added)
	f.Replace(set)
	if f.p.Filter == FilterAhead {
		return nil
	}
	return f.Rebuild(ctx, noKeys)
}

// rebuild adds the keys of which the durable tier has a record, and trusts the filter
// again. Every key of the durable tier was added before it came there.
func (f *filterProbe) rebuild(ctx context.Context, durable dedup.Store, now dedup.Time) error {
	return f.Rebuild(ctx, func(yield func(dedup.Key, error) bool) {
		for key := range f.lost {
			_, there, err := durable.Peek(ctx, dedup.Key(key), now)
			if there {
				f.added[key] = struct{}{}
			}
			if (there || err != nil) && !yield(dedup.Key(key), err) {
				return
			}
		}
	})
}

func (f *filterProbe) MayContain(key dedup.Key) bool {
	maybe := f.Warm.MayContain(key)
	f.asked++
	if maybe {
		f.maybe++
		if f.Trusted() && !f.has(key) {
			f.wrong++
		}
	}
	return maybe
}

func (f *filterProbe) Add(key dedup.Key) {
	f.added[string(key)] = struct{}{}
	f.Warm.Add(key)
}

func (f *filterProbe) has(key dedup.Key) bool {
	_, there := f.added[string(key)]
	return there
}
