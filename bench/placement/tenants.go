package placement

import (
	"math/bits"
	"slices"

	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
)

// topTenants is the number of largest tenants that a [Balance] lists.
const topTenants = 20

// A Tenant describes one tenant's load and partition use.
type Tenant struct {
	Name       partition.Name `json:"tenant"`
	Records    int64          `json:"records"`
	Bytes      int64          `json:"bytes"`      // 0 if unknown
	Keys       int            `json:"keys"`       // distinct keys
	Partitions int            `json:"partitions"` // partitions with at least one of its keys
	Share      float64        `json:"share"`      // share of the total load
}

// A tenantIndex maps keys to the largest tenants.
type tenantIndex struct {
	count int      // total number of tenants
	top   []Tenant // largest first; Partitions is not set
	rank  []int8   // for each key, its tenant's index in top, or -1
}

// newTenantIndex totals the load per tenant. It ignores keys without a tenant.
func newTenantIndex(keys *partition.KeyTable, by Weight) *tenantIndex {
	index := map[string]int{}
	var list []Tenant
	tenantOf := make([]int32, 0, 1024)
	for i := range keys.Len() {
		name := keys.Tenant(i)
		if name == "" {
			tenantOf = append(tenantOf, -1)
			continue
		}
		at, known := index[name]
		if !known {
			at = len(list)
			index[name] = at
			list = append(list, Tenant{Name: partition.TenantName(name)})
		}
		tenantOf = append(tenantOf, int32(at))
		t := &list[at]
		t.Records += keys.Records(i)
		t.Bytes += keys.Bytes(i)
		t.Keys += keys.Represents(i)
	}
	if len(list) == 0 {
		return &tenantIndex{}
	}
	order := traffic.Largest(topTenants, len(list), func(i int) int64 { return by.Of(list[i].Records, list[i].Bytes) })
	t := &tenantIndex{count: len(list), rank: make([]int8, len(tenantOf))}
	rank := slices.Repeat([]int8{-1}, len(list))
	total := by.Of(keys.Total())
	for r, at := range order {
		rank[at] = int8(r)
		tenant := list[at]
		if total > 0 {
			tenant.Share = float64(by.Of(tenant.Records, tenant.Bytes)) / float64(total)
		}
		t.top = append(t.top, tenant)
	}
	for i, at := range tenantOf {
		t.rank[i] = -1
		if at >= 0 {
			t.rank[i] = rank[at]
		}
	}
	return t
}

// spread returns the top tenants with the number of partitions that each uses.
func (t *tenantIndex) spread(placements []partition.Placement, n int) []Tenant {
	if len(t.top) == 0 {
		return nil
	}
	words := (n + 63) / 64
	reached := make([]uint64, words*len(t.top)) // one bitset of partitions per tenant
	for i, place := range placements {
		if p, ok := place.Partition(); ok && t.rank[i] >= 0 {
			reached[int(t.rank[i])*words+p/64] |= 1 << (p % 64)
		}
	}
	list := slices.Clone(t.top)
	for i := range list {
		for _, word := range reached[i*words : (i+1)*words] {
			list[i].Partitions += bits.OnesCount64(word)
		}
	}
	return list
}
