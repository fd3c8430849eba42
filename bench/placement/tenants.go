package placement

import (
	"slices"

	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
)

// topTenants is the number of largest tenants that a [Balance] lists. It must not exceed 32, because tenantIndex.ranks
// has one bit for each.
const topTenants = 20

// A Tenant describes one tenant's load and partition use.
type Tenant struct {
	Name       partition.Name `json:"tenant"`     // never zero, because keys without a tenant are left out
	Records    int64          `json:"records"`    // summed over its keys
	Bytes      int64          `json:"bytes"`      // 0 if unknown
	Keys       int            `json:"keys"`       // distinct keys
	Partitions int            `json:"partitions"` // partitions with at least one of its keys
	Share      float64        `json:"share"`      // share of the total load
}

// A tenantIndex maps keys to the largest tenants.
type tenantIndex struct {
	count int      // total number of tenants
	top   []Tenant // largest first; Partitions is not set
	ranks []uint32 // for each key, a bit mask of its tenants in top
}

// newTenantIndex totals the load per tenant. It ignores keys without a tenant.
func newTenantIndex(keys *keytable.Table, by Weight) *tenantIndex {
	index := map[string]int{}
	var list []Tenant
	if !keys.HasTenants() {
		return &tenantIndex{}
	}
	for i := range keys.Len() {
		for load := range keys.Tenants(i) {
			if load.Tenant == "" {
				continue
			}
			at, known := index[load.Tenant]
			if !known {
				at = len(list)
				index[load.Tenant] = at
				list = append(list, Tenant{Name: partition.TenantName(load.Tenant)})
			}
			t := &list[at]
			t.Records += load.Records
			t.Bytes += load.Bytes
			t.Keys += keys.RepresentsFor(i, load)
		}
	}
	order := traffic.Largest(topTenants, len(list), func(i int) int64 { return by.Of(list[i].Records, list[i].Bytes) })
	t := &tenantIndex{count: len(list), ranks: make([]uint32, keys.Len())}
	bit := make([]uint32, len(list))
	total := by.Of(keys.Total())
	for r, at := range order {
		bit[at] = 1 << r
		tenant := list[at]
		tenant.Share = float64(by.Of(tenant.Records, tenant.Bytes)) / float64(max(1, total))
		t.top = append(t.top, tenant)
	}
	// A key can belong to several tenants. The masks are built once, so that each partition count needs no lookups by
	// name.
	for i := range t.ranks {
		for load := range keys.Tenants(i) {
			if at, named := index[load.Tenant]; named {
				t.ranks[i] |= bit[at]
			}
		}
	}
	return t
}

// spread returns the top tenants with the number of partitions that each uses.
func (t *tenantIndex) spread(placements []partition.Placement, n int) []Tenant {
	if len(t.top) == 0 {
		return nil
	}
	reached := make([]uint32, n) // by partition, a bit mask of its tenants
	for i, place := range placements {
		if p, ok := place.Partition(); ok {
			reached[p] |= t.ranks[i]
		}
	}
	list := slices.Clone(t.top)
	for _, ranks := range reached {
		for i := range list {
			list[i].Partitions += int(ranks >> i & 1)
		}
	}
	return list
}
