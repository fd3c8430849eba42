package tenancy

import (
	"errors"
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/partition"
	"github.com/twmb/murmur3"
)

// Shuffle gives each tenant a few partitions of the topic, its shard. A tenant who
// fills its shard delays only those who share some of it, and hardly anybody shares
// all of it: with shards of 3 among 24 partitions one tenant in 2,024.
//
// Which partitions a tenant has follows from its name alone, so that all producers
// agree: those with the highest weights, a hash of the name and the partition
// (rendezvous hashing; Thaler and Ravishankar 1998). So a partition that is added
// enters few shards, and changes no others. The idea of shuffle sharding is that of
// Amazon Route 53 (C. MacCarthaigh, "Workload isolation using shuffle-sharding").
type Shuffle struct {
	Names      []string // of the tenants, by their numbers
	Partitions int      // of each shard, 1 or more
	Owner      TenantOf // whose keys are; nil if unknown, which is slower
}

// Builder returns the Builder of the strategy "shuffle-shard" around another one,
// which places records within a shard. There is one such router for all shards: if it
// counts load, it counts that of the first partitions of all shards together, and so
// on. Records of nobody use any partition.
func (s Shuffle) Builder(wrapped partition.Builder) partition.Builder {
	return func(keys *partition.KeyTable, partitions int) (partition.Router, error) {
		if s.Partitions < 1 || s.Partitions > partitions {
			return nil, fmt.Errorf("shard size of %d partitions is out of range: want 1 to %d", s.Partitions, partitions)
		}
		all, err := simple(wrapped, keys, partitions)
		if err != nil {
			return nil, err
		}
		within, err := simple(wrapped, keys, s.Partitions)
		if err != nil {
			return nil, err
		}
		pools := []pool{{all, span(partitions)}}
		of := make([]int32, len(s.Names))
		for tenant, name := range s.Names {
			of[tenant] = int32(1 + tenant)
			pools = append(pools, pool{within, shard(name, s.Partitions, partitions)})
		}
		return newPooled(partition.LayoutOf(all, partitions), pools, of, s.Owner, keys.Len())
	}
}

// simple builds a router whose slots are the partitions it is built for.
func simple(build partition.Builder, keys *partition.KeyTable, partitions int) (partition.Router, error) {
	r, err := build(keys, partitions)
	if err != nil {
		return nil, err
	}
	if l := partition.LayoutOf(r, partitions); len(l) != 1 || l.Slots() != partitions {
		return nil, errors.New("shuffle sharding cannot wrap a strategy that adds topics or partitions")
	}
	return r, nil
}

// span returns 0 to n-1.
func span(n int) []int32 {
	all := make([]int32, n)
	for i := range all {
		all[i] = int32(i)
	}
	return all
}

// shard returns the k of n partitions that a tenant has, in rising order.
func shard(name string, k, n int) []int32 {
	hash := murmur3.StringSum64(name)
	weight := func(p int32) uint64 { return partition.DrawAt(hash, int(p)) }
	all := span(n)
	slices.SortFunc(all, func(a, b int32) int {
		if weight(a) > weight(b) || weight(a) == weight(b) && a < b {
			return -1
		}
		return 1
	})
	own := slices.Clone(all[:k])
	slices.Sort(own)
	return own
}
