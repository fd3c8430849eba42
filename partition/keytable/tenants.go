package keytable

import (
	"iter"
	"slices"
)

// A TenantLoad is the part of a key's load that belongs to one tenant.
type TenantLoad struct {
	Tenant         string // the name, or "" for records without a tenant
	Records, Bytes int64  // totals for this key and tenant; Bytes is 0 if unknown
}

type tenantPart struct {
	tenant         int32
	records, bytes int64
}

// sharedLoads holds the load of each key's other tenants, in ascending order of tenant. Unlike a map, it can be
// prefetched.
type sharedLoads struct {
	list  []int32 // by key, 1 + an index into lists, or 0; may be shorter than the table
	lists [][]tenantPart
}

func (s *sharedLoads) of(key int) []tenantPart {
	if key >= len(s.list) || s.list[key] == 0 {
		return nil
	}
	return s.lists[s.list[key]-1]
}

func (s *sharedLoads) set(key int, parts []tenantPart) {
	for len(s.list) <= key {
		s.list = append(s.list, 0)
	}
	if s.list[key] == 0 {
		s.lists = append(s.lists, nil)
		s.list[key] = int32(len(s.lists))
	}
	s.lists[s.list[key]-1] = parts
}

// touch reads the parts that a binary search starts with.
//
//go:noinline
func (s *sharedLoads) touch(keys []int32) (sum int) {
	for _, key := range keys {
		sum += len(s.of(int(key)))
	}
	for _, key := range keys {
		if parts := s.of(int(key)); parts != nil {
			n := len(parts)
			sum += int(parts[n/4].tenant + parts[n/2].tenant + parts[3*n/4].tenant)
		}
	}
	return sum
}

// Attribute declares that some of the records and bytes that key i already has belong to another tenant than its
// first. The tenant is an index, as in [Table.Add]. Attribute reports whether the key is new to that tenant.
func (t *Table) Attribute(i, tenant int, records, bytes int64) (added bool) {
	if t.tenants[tenant] == t.Tenant(i) {
		return false
	}
	parts := t.shared.of(i)
	at, found := slices.BinarySearchFunc(parts, tenant, func(p tenantPart, n int) int { return int(p.tenant) - n })
	if !found {
		parts = slices.Insert(parts, at, tenantPart{tenant: int32(tenant)})
		t.shared.set(i, parts)
	}
	parts[at].records += records
	parts[at].bytes += bytes
	return !found
}

// Tenants yields the load of key i by tenant, starting with [Table.Tenant]. Most keys have one tenant.
func (t *Table) Tenants(i int) iter.Seq[TenantLoad] {
	return func(yield func(TenantLoad) bool) {
		first := TenantLoad{Tenant: t.Tenant(i), Records: t.Records(i), Bytes: t.Bytes(i)}
		for _, p := range t.shared.of(i) {
			first.Records -= p.records
			first.Bytes -= p.bytes
		}
		if !yield(first) {
			return
		}
		for _, p := range t.shared.of(i) {
			if !yield(TenantLoad{Tenant: t.tenants[p.tenant], Records: p.records, Bytes: p.bytes}) {
				return
			}
		}
	}
}

// SharedKeys returns the number of keys, other than the null key, that belong to several named tenants.
func (t *Table) SharedKeys() (n int) {
	for i := range t.shared.list {
		named := 0
		for load := range t.Tenants(i) {
			if load.Tenant != "" {
				named++
			}
		}
		if named > 1 && t.Key(i) != nil {
			n++
		}
	}
	return n
}
