package tenancy

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/murmur3"

	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
)

// Shuffle gives each tenant a small subset of the partitions, called its shard, so a noisy tenant
// overloads only those. A keyed record cannot fail over to another partition of its shard, so one
// shared partition is enough to delay a tenant. With 3 of 24 partitions, the chance that two tenants
// share any is 34%. With k of n, it is 1 - C(n-k, k) / C(n, k).
//
// Shards are chosen by rendezvous hashing of the tenant name (Thaler and Ravishankar, 1998).
// Producers therefore need no coordination, and adding a partition changes few shards.
//
// Source: C. MacCarthaigh, "Workload isolation using shuffle-sharding".
type Shuffle struct {
	Names      []string // tenant names by index
	Partitions int      // shard size, 1 or more
	Owner      TenantOf // optional; speeds up routing
}

// Builder returns a Builder for the "shuffle-shard" strategy, in which wrapped places records
// within a shard. Records without a tenant may use any partition.
//
// All shards share one inner router, so a load-aware router tracks load by position within the
// shard rather than by partition.
func (s Shuffle) Builder(wrapped routers.Builder) routers.Builder {
	return func(keys *keytable.Table, partitions int) (routers.Router, error) {
		if s.Partitions < 1 || s.Partitions > partitions {
			return nil, fmt.Errorf("shard size of %d partitions is out of range: want 1 to %d", s.Partitions, partitions)
		}
		all, err := buildSingleTopic(wrapped, keys, partitions)
		if err != nil {
			return nil, err
		}
		within, err := buildSingleTopic(wrapped, keys, s.Partitions)
		if err != nil {
			return nil, err
		}
		pools := []pool{{all, sequence(partitions)}}
		tenantPools := make([]int32, len(s.Names))
		for tenant, name := range s.Names {
			tenantPools[tenant] = int32(1 + tenant)
			pools = append(pools, pool{within, shard(name, s.Partitions, partitions)})
		}
		return newPooled(routers.LayoutOf(all, partitions), pools, tenantPools, s.Owner, keys.Len())
	}
}

// buildSingleTopic builds a router and rejects it if it adds topics or partitions.
func buildSingleTopic(build routers.Builder, keys *keytable.Table, partitions int) (routers.Router, error) {
	r, err := build(keys, partitions)
	if err != nil {
		return nil, err
	}
	if l := routers.LayoutOf(r, partitions); len(l) != 1 || l.Slots() != partitions {
		return nil, errors.New("shuffle sharding cannot wrap a strategy that adds topics or partitions")
	}
	return r, nil
}

func sequence(n int) []int32 {
	all := make([]int32, n)
	for i := range all {
		all[i] = int32(i)
	}
	return all
}

// shard returns a tenant's k partitions out of n, sorted.
func shard(name string, k, n int) []int32 {
	hash := murmur3.StringSum64(name)
	weight := func(p int32) uint64 { return routers.DrawAt(hash, int(p)) }
	all := sequence(n)
	slices.SortFunc(all, func(a, b int32) int { return cmp.Compare(weight(b), weight(a)) })
	return slices.Sorted(slices.Values(all[:k]))
}
