package partition

import (
	"iter"
	"slices"
)

// A TenantLoad is the part of a key's load that belongs to one tenant.
type TenantLoad struct {
	Tenant         string
	Records, Bytes int64
}

type tenantPart struct {
	tenant         int32
	records, bytes int64
}

// Attribute declares that some of the records and bytes that key i already has belong to another tenant than its
// first. The tenant is an index, as in [KeyTable.Add]. Attribute reports whether the key is new to that tenant.
func (t *KeyTable) Attribute(i, tenant int, records, bytes int64) (added bool) {
	if t.tenants[tenant] == t.Tenant(i) {
		return false
	}
	parts := t.shared[i]
	at, found := slices.BinarySearchFunc(parts, tenant, func(p tenantPart, n int) int { return int(p.tenant) - n })
	if !found {
		if t.shared == nil {
			t.shared = map[int][]tenantPart{}
		}
		parts = slices.Insert(parts, at, tenantPart{tenant: int32(tenant)})
		t.shared[i] = parts
	}
	parts[at].records += records
	parts[at].bytes += bytes
	return !found
}

// Tenants yields the load of key i by tenant, starting with [KeyTable.Tenant]. Most keys have one tenant.
func (t *KeyTable) Tenants(i int) iter.Seq[TenantLoad] {
	return func(yield func(TenantLoad) bool) {
		first := TenantLoad{Tenant: t.Tenant(i), Records: t.Records(i), Bytes: t.Bytes(i)}
		for _, p := range t.shared[i] {
			first.Records -= p.records
			first.Bytes -= p.bytes
		}
		if !yield(first) {
			return
		}
		for _, p := range t.shared[i] {
			if !yield(TenantLoad{Tenant: t.tenants[p.tenant], Records: p.records, Bytes: p.bytes}) {
				return
			}
		}
	}
}

// SharedKeys returns the number of keys, other than the null key, that belong to several named tenants.
func (t *KeyTable) SharedKeys() (n int) {
	for i := range t.shared {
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
