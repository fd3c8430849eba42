package placement

import (
	"math/bits"
	"slices"

	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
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
func newTenantIndex(keys *partition.KeyTable, by Weight) *tenantIndex {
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
		if total > 0 {
			tenant.Share = float64(by.Of(tenant.Records, tenant.Bytes)) / float64(total)
		}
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
	words := (n + 63) / 64
	reached := make([]uint64, words*len(t.top)) // one bitset of partitions per tenant
	for i, place := range placements {
		p, ok := place.Partition()
		// ranks &= ranks − 1 clears the lowest set bit, so the loop visits each listed tenant of the key once.
		for ranks := t.ranks[i]; ok && ranks != 0; ranks &= ranks - 1 {
			reached[bits.TrailingZeros32(ranks)*words+p/64] |= 1 << (p % 64)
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
