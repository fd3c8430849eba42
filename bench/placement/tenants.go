package placement

import (
	"cmp"
	"math/bits"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/partition"
)

// TopTenants is how many of the heaviest tenants a [Spread] lists.
const TopTenants = 20

// A TenantSpread is how far the keys of one tenant reach.
type TenantSpread struct {
	Tenant     string  `json:"tenant"`     // valid UTF-8, with U+FFFD where the source's text is not
	Records    int64   `json:"records"`    // of all its keys
	Bytes      int64   `json:"bytes"`      // 0 if the source does not say
	Keys       int     `json:"keys"`       // distinct
	Partitions int     `json:"partitions"` // that at least one of its keys is placed on
	Share      float64 `json:"share"`      // of the source, in Spread.By
}

// tenantIndex are those of the keys of a source.
type tenantIndex struct {
	count int            // how many there are
	top   []TenantSpread // the heaviest first, without the partitions
	rank  []int8         // of each key the index in top, or -1
}

// newTenantIndex sums the keys of tenants up. Keys without a tenant are left out.
func newTenantIndex(keys *partition.KeyTable, by Weight) *tenantIndex {
	index := map[string]int{}
	var list []TenantSpread
	of := make([]int32, 0, 1024)
	for i := range keys.Len() {
		name := keys.Tenant(i)
		if name == "" {
			of = append(of, -1)
			continue
		}
		at, known := index[name]
		if !known {
			at = len(list)
			index[name] = at
			list = append(list, TenantSpread{Tenant: strings.ToValidUTF8(name, "\uFFFD")})
		}
		of = append(of, int32(at))
		t := &list[at]
		t.Records += keys.Records(i)
		t.Bytes += keys.Bytes(i)
		t.Keys++
	}
	if len(list) == 0 {
		return &tenantIndex{}
	}
	order := make([]int, len(list))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int {
		return cmp.Compare(by.Of(list[b].Records, list[b].Bytes), by.Of(list[a].Records, list[a].Bytes))
	})
	order = order[:min(TopTenants, len(order))]
	t := &tenantIndex{count: len(list), rank: make([]int8, len(of))}
	rank := make([]int8, len(list))
	for i := range rank {
		rank[i] = -1
	}
	total := by.Of(keys.Total())
	for r, at := range order {
		rank[at] = int8(r)
		tenant := list[at]
		if total > 0 {
			tenant.Share = float64(by.Of(tenant.Records, tenant.Bytes)) / float64(total)
		}
		t.top = append(t.top, tenant)
	}
	for i, at := range of {
		if t.rank[i] = -1; at >= 0 {
			t.rank[i] = rank[at]
		}
	}
	return t
}

// spread returns the tenants with the partitions that their keys reach of n.
func (t *tenantIndex) spread(placements []partition.Placement, n int) []TenantSpread {
	if len(t.top) == 0 {
		return nil
	}
	words := (n + 63) / 64
	reached := make([]uint64, words*len(t.top)) // a bit for each partition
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
