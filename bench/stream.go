package bench

import (
	"fmt"
	"slices"
	"sync"

	"github.com/keyspread/keyspread/bench/internal/collect"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/assignor"
)

// A sharedStream is the traffic of one seed, which all trials of a pass share.
type sharedStream struct {
	*traffic.Stream
	seed     uint64
	keys     *partition.KeyTable // in encoding
	encoding partition.KeyEncoding
	rates    *traffic.Rates
	watch    *collect.KeyWatch

	tenants *strategy.TenantInfo // nil if the traffic has no tenants
	noisy   []int32              // tenants whose effect on others is measured

	skipBaselines bool // see Runner.SkipBaselines

	shared sync.Map // see once
}

// once returns what calculate has returned for an equal key. Trials start concurrently, and each would otherwise pass
// over all keys for the same result.
func once[T any](s *sharedStream, key any, calculate func() T) T {
	result, _ := s.shared.LoadOrStore(key, sync.OnceValue(calculate))
	return result.(func() T)()
}

// placements returns where a client puts each key on n partitions.
func (s *sharedStream) placements(client *partition.Client, n int) []partition.Placement {
	return once(s, [2]any{client, n}, func() []partition.Placement {
		list := make([]partition.Placement, s.keys.Len())
		for key := range list {
			list[key] = client.Place(s.keys.Key(key), n)
		}
		return list
	})
}

// openStream starts the traffic of e, for trials with up to the given number of partitions.
func openStream(e *Experiment, seed uint64, partitions int) (*sharedStream, error) {
	stream, err := e.Traffic.Open(seed)
	if err != nil {
		return nil, err
	}
	s := &sharedStream{Stream: stream, seed: seed, keys: stream.Keys(), encoding: e.Topic.Encoding, rates: stream.Rates()}
	s.watch = watchKeys(s.rates, partitions)
	// The partition depends on a key's bytes. Recorded keys have theirs already, but synthetic ones must be serialised.
	synthetic := e.Traffic.Users.Count > 0
	if synthetic && s.encoding != partition.Raw {
		if s.keys, err = s.keys.Encode(s.encoding); err != nil {
			return nil, fmt.Errorf("key encoding %s: %w", s.encoding, err)
		}
	}
	if stream.Tenants() != nil {
		return s, s.watchTenants(e.Victims.Of)
	}
	if e.Victims.Of != nil {
		return nil, fmt.Errorf("victims: %w", strategy.ErrNoTenants)
	}
	return s, nil
}

func (s *sharedStream) keyName(key int) partition.Name { return s.keys.Name(key, s.encoding) }

func (s *sharedStream) tenantName(tenant int) partition.Name {
	return partition.TenantName(s.tenants.Names[tenant])
}

// Every record increments one counter of a table of keys × partitions. At 4,096 counters, it takes 32 kB and fits in a
// CPU cache. A key that is not watched cannot be named as the cause of a heavy partition, but still counts as load.
const (
	watchedCounters = 1 << 12 // limit on tracked keys × partitions
	minWatchedKeys  = 64      // keys to track even if that exceeds watchedCounters
)

// watchKeys selects the busiest keys for per-partition counting.
func watchKeys(rates *traffic.Rates, partitions int) *collect.KeyWatch {
	n := min(collect.MaxWatchedKeys, max(minWatchedKeys, watchedCounters/partitions))
	mean := rates.Mean()
	var list []int32 // highest rate first
	for _, key := range traffic.Largest(n, len(mean), func(key int) float64 { return mean[key] }) {
		list = append(list, int32(key))
	}
	return collect.NewKeyWatch(list)
}

// watchTenants selects the noisy tenants.
func (s *sharedStream) watchTenants(noisy []partition.Name) error {
	s.tenants = &strategy.TenantInfo{Names: s.Tenants(), Rates: s.TenantRates(), Owner: s.TenantOf}
	switch {
	case len(s.tenants.Names) < 2: // A single tenant has no neighbours.
	case noisy == nil:
		s.noisy = []int32{noisiest(s.tenants, s.rates)}
	default:
		for _, name := range noisy {
			tenant, err := s.tenants.Find(name)
			if err != nil {
				return err
			}
			s.noisy = append(s.noisy, tenant)
		}
	}
	s.tenants.Noisy = s.noisy
	return nil
}

// tenantPeaks measures the tenants on a copy of the stream, once for all strategies of an experiment.
func (s *sharedStream) tenantPeaks(e *Experiment, info strategy.StreamInfo) (*strategy.TenantPeaks, error) {
	measure := func() (*strategy.TenantPeaks, error) {
		n := e.Topic.Partitions
		owners := info.Owners(n)
		if e.Group.ParallelPartitions { // Each partition then has the throughput of a consumer.
			owners = assignor.Range.Owners(n, n)
		}
		return strategy.MeasureTenants(info, s.Again(), e.Peak, owners)
	}
	shared, _ := s.shared.LoadOrStore([2]any{"tenants", e}, sync.OnceValues(measure))
	return shared.(func() (*strategy.TenantPeaks, error))()
}

// noisiest returns the tenant with the highest peak rate.
//
// The mean would pick a large steady tenant over the one whose burst causes the harm.
func noisiest(f *strategy.TenantInfo, rates *traffic.Rates) int32 {
	peak := slices.Clone(f.Rates)
	for tenant, rate := range rates.TenantPeaks() {
		peak[tenant] = max(peak[tenant], rate)
	}
	for _, w := range rates.Windows {
		if tenant, ok := f.Owner(int(w.Key)); ok {
			outside := 1 - float64(w.To-w.From)/float64(rates.Duration) // Avoid counting the burst twice.
			peak[tenant] = max(peak[tenant], f.Rates[tenant]+w.Rate*outside)
		}
	}
	if none := slices.Index(f.Names, ""); none >= 0 { // The records without a tenant are not a tenant.
		peak[none] = -1
	}
	return int32(slices.Index(peak, slices.Max(peak)))
}

// hasNullKeys reports whether some records have no key.
func hasNullKeys(t *traffic.Traffic) bool {
	return t.NullShare > 0 || t.Keys != nil && t.Keys.HasNull()
}
