package dedupsim

import (
	"context"
	"encoding/binary"
	"maps"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
	"github.com/keyspread/keyspread/bench/consumer/dedup/filter"
)

// A filterProbe wraps a filter and counts false positives by tracking the exact key set.
type filterProbe struct {
	*filter.Warm
	p              *SimulateParameters
	added          map[string]struct{} // keys added since the last wipe
	lost           map[string]struct{} // keys added before the last wipe
	lookups        int64
	matches        int64
	falsePositives int64 // false positives while the filter was trusted
}

func newFilterProbe(ctx context.Context, p *SimulateParameters) (*filterProbe, error) {
	f := &filterProbe{p: p, added: map[string]struct{}{}, lost: map[string]struct{}{}}
	set, err := f.empty()
	if err != nil {
		return nil, err
	}
	f.Warm = filter.NewWarm(set)
	return f, f.Rebuild(ctx, noKeys) // the store starts empty, so the filter can be trusted
}

func (f *filterProbe) empty() (filter.Set, error) {
	var seed [16]byte
	binary.LittleEndian.PutUint64(seed[:], f.p.Seed)
	seed[15] = 1 // a zero seed would be replaced by a random one
	return filter.NewBloom(filter.BloomOptions{Keys: int(f.p.FilterKeys), Rate: f.p.FalsePositives, Seed: seed})
}

func noKeys(func(dedup.Key, error) bool) {}

// wipe empties the filter, as a restart does. A prefilter is then untrusted until rebuilt. The
// unsafe modes keep trusting the empty filter.
func (f *filterProbe) wipe(ctx context.Context) error {
	set, err := f.empty()
	if err != nil {
		return err
	}
	maps.Copy(f.lost, f.added)
	clear(f.added)
	f.Replace(set)
	if f.p.Filter == FilterPrefilter {
		return nil
	}
	return f.Rebuild(ctx, noKeys)
}

// rebuild restores the wiped keys that are still in the durable tier and marks the filter as
// trusted.
func (f *filterProbe) rebuild(ctx context.Context, durable dedup.Store, now dedup.Time) error {
	return f.Rebuild(ctx, func(yield func(dedup.Key, error) bool) {
		for key := range f.lost {
			_, found, err := durable.Peek(ctx, dedup.Key(key), now)
			if found {
				f.added[key] = struct{}{}
			}
			if (found || err != nil) && !yield(dedup.Key(key), err) {
				return
			}
		}
	})
}

func (f *filterProbe) MayContain(key dedup.Key) bool {
	maybe := f.Warm.MayContain(key)
	f.lookups++
	if maybe {
		f.matches++
		if f.Trusted() && !f.has(key) {
			f.falsePositives++
		}
	}
	return maybe
}

func (f *filterProbe) Add(key dedup.Key) {
	f.added[string(key)] = struct{}{}
	f.Warm.Add(key)
}

func (f *filterProbe) has(key dedup.Key) bool {
	_, found := f.added[string(key)]
	return found
}
