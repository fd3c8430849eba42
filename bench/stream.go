package bench

import (
	"bytes"
	"fmt"
	"slices"
	"sync"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/internal/collect"
	"github.com/keyspread/keyspread/bench/internal/keysets"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
)

// A sharedStream is the traffic of one seed, which all replications of a pass share.
type sharedStream struct {
	*traffic.Stream
	seed     uint64
	keys     *keytable.Table // in encoding
	encoding partition.KeyEncoding
	rates    *traffic.Rates
	watch    *collect.KeyWatch

	tenants *strategy.TenantInfo // nil if the traffic has no tenants

	statedTenants []partition.Name // NoisyTenants; a user knows these by their names

	maxKeySets int // see Runner.MaxKeySets

	isGenerated func(key int) bool // nil if all keys are real
	generated   *sharedStream      // the same stream with the keys' original names; see named

	shared *sync.Map // see once
}

// named returns the same stream, with its keys and tenants renamed as in a key set.
func (s *sharedStream) named(name int, keys *keytable.Table) *sharedStream {
	named := *s
	if keys != s.keys {
		named.keys = keys
		named.shared = new(sync.Map)
	}
	if s.tenants != nil {
		named.tenants = new(*s.tenants)
		named.tenants.Alias = func(tenant int) string {
			if !s.IsGeneratedTenant(tenant) {
				return s.tenants.Names[tenant]
			}
			return string(keysets.Rename(nil, []byte(s.tenants.Names[tenant]), name, tenant))
		}
	}
	return &named
}

// keySets returns the key sets of the stream, in which some keys keep their names.
func (s *sharedStream) keySets(e *Experiment, named []int) *keysets.Sets {
	load := s.load(e, named)
	return once(s, load, func() *keysets.Sets {
		n := keysets.New(load, s.keys, s.encoding, func(key int) bool {
			return s.isGenerated != nil && s.isGenerated(key) && !slices.Contains(named, key)
		})
		n.Limit = max(0, s.maxKeySets)
		return n
	})
}

// once returns what calculate has returned for an equal key. Replications start concurrently, and each would otherwise pass
// over all keys for the same result.
func once[T any](s *sharedStream, key any, calculate func() T) T {
	result, _ := s.shared.LoadOrStore(key, sync.OnceValue(calculate))
	return result.(func() T)()
}

// onceOrError is like once for a calculation that can fail.
func onceOrError[T any](s *sharedStream, key any, calculate func() (T, error)) (T, error) {
	result, _ := s.shared.LoadOrStore(key, sync.OnceValues(calculate))
	return result.(func() (T, error))()
}

// digests returns a client's hashes of the keys.
func (s *sharedStream) digests(client *partition.Client) *keytable.Digests {
	return once(s, client, func() *keytable.Digests { return keytable.NewDigests(s.keys, client) })
}

// placements returns where a client puts each key on n partitions.
func (s *sharedStream) placements(client *partition.Client, n int) []partition.Placement {
	return once(s, [2]any{client, n}, func() []partition.Placement {
		list := make([]partition.Placement, s.keys.Len())
		s.digests(client).Place(list, n)
		return list
	})
}

// mean returns the mean rate of each key.
func (s *sharedStream) mean() []float64 { return once(s.generated, "mean", s.rates.Mean) }

// openStream starts the traffic of e, for replications with up to the given number of partitions.
func openStream(e *Experiment, seed uint64, partitions int) (*sharedStream, error) {
	stream, err := e.Traffic.Open(seed)
	if err != nil {
		return nil, finding.Within("Traffic", err)
	}
	s := &sharedStream{Stream: stream, seed: seed, keys: stream.Keys(), encoding: e.Topic.Encoding, rates: stream.Rates()}
	s.isGenerated, s.generated, s.shared = stream.GeneratedKeys(), s, new(sync.Map)
	s.watch = watchKeys(s.mean(), partitions)
	// The partition depends on a key's bytes. Recorded keys have theirs already, but synthetic ones must be serialised.
	synthetic := e.Traffic.Users.Count > 0
	if synthetic && s.encoding != partition.Raw {
		if s.keys, err = s.keys.Encode(s.encoding); err != nil {
			return nil, fmt.Errorf("key encoding %s: %w", s.encoding, err)
		}
	}
	if stream.Tenants() != nil {
		return s, s.watchTenants(e.NoisyTenants)
	}
	if e.NoisyTenants != nil {
		return nil, &finding.FieldError{Field: "NoisyTenants", Problem: strategy.ErrNoTenants.Error(), Err: strategy.ErrNoTenants}
	}
	return s, nil
}

// keyName returns the name of a key for a result. A generated key also gets its rank by the mean rate.
func (s *sharedStream) keyName(key int) partition.Name {
	name := s.keys.Name(key, s.encoding)
	statedByStrategy := s.keys != s.generated.keys && bytes.Equal(s.keys.Key(key), s.generated.keys.Key(key))
	if s.isGenerated == nil || !s.isGenerated(key) || statedByStrategy {
		return name
	}
	// Every result names the same few keys, and a rank takes a pass over all of them.
	return name.Generated(once(s.generated, [2]any{"rank", key}, func() int { return rankOf(key, s.mean()) }))
}

// tenantName is like keyName for a tenant.
func (s *sharedStream) tenantName(tenant int) partition.Name {
	name := partition.TenantName(s.tenants.Names[tenant])
	if name.IsZero() || !s.IsGeneratedTenant(tenant) || slices.ContainsFunc(s.statedTenants, name.Equal) {
		return name
	}
	// Quotas can list every tenant, so a pass over the rates for each name would take too long.
	ranks := once(s.generated, "ranks of tenants", func() []int {
		rates := s.tenants.Rates
		ranks := make([]int, len(rates))
		for i, tenant := range traffic.Largest(len(rates), len(rates), func(i int) float64 { return rates[i] }) {
			ranks[tenant] = 1 + i
		}
		return ranks
	})
	return name.Generated(ranks[tenant])
}

// rankOf returns the rank of one of some rates, which is 1 for the highest. Ties go to the lower index.
func rankOf(i int, rates []float64) (rank int) {
	for j, rate := range rates {
		if rate > rates[i] || rate == rates[i] && j <= i {
			rank++
		}
	}
	return rank
}

// Every record increments one counter of a table of keys × partitions. At 4,096 counters, it takes 32 kB and fits in a
// CPU cache. A key that is not watched cannot be named as the cause of a heavy partition, but still counts as load.
const (
	watchedCounters = 1 << 12 // limit on tracked keys × partitions
	minWatchedKeys  = 64      // keys to track even if that exceeds watchedCounters
)

// watchKeys selects the busiest keys for per-partition counting.
func watchKeys(mean []float64, partitions int) *collect.KeyWatch {
	n := min(collect.MaxWatchedKeys, max(minWatchedKeys, watchedCounters/partitions))
	var list []int32 // highest rate first
	for _, key := range traffic.Largest(n, len(mean), func(key int) float64 { return mean[key] }) {
		list = append(list, int32(key))
	}
	return collect.NewKeyWatch(list)
}

// watchTenants describes the tenants, and checks the names of the noisy ones.
func (s *sharedStream) watchTenants(noisy []partition.Name) error {
	s.tenants = &strategy.TenantInfo{Names: s.Tenants(), Rates: s.TenantRates(), Owner: s.TenantOf}
	s.statedTenants = noisy
	for _, name := range noisy {
		if _, err := s.tenants.Find(name); err != nil {
			return err
		}
	}
	return nil
}

// tenantPeaks measures the tenants on a copy of the stream, once for all strategies of an experiment.
func (s *sharedStream) tenantPeaks(e *Experiment, info strategy.StreamInfo) *strategy.TenantPeaks {
	return once(s, [2]any{"tenants", e}, func() *strategy.TenantPeaks {
		return strategy.MeasureTenants(info, s.Again(), e.Peak, info.Owners(e.Topic.Partitions))
	})
}

// hasNullKeys reports whether some records have no key.
func hasNullKeys(t *traffic.Traffic) bool {
	return t.NullShare > 0 || t.Keys != nil && t.Keys.HasNull()
}
