package keytable

import (
	"math"
	"slices"
)

// A Sampling describes a [Table] that holds only the heavy keys and a weighted sample of the others. The sampled
// keys carry the load of the omitted keys, so the totals are exact and the load of a partition is an estimate.
type Sampling struct {
	Keys    int  `json:"keys"`              // estimated number of distinct keys in the input
	AtLeast bool `json:"atLeast,omitempty"` // Keys estimates only a lower bound

	// Undercount is the most records that any key can have beyond [Table.Counted]. It also bounds the
	// records of an omitted key.
	Undercount int64 `json:"undercount"`

	// Sketch is a HyperLogLog sketch of all keys, from which Keys of merged tables is estimated. It may be nil.
	Sketch []byte `json:"sketch,omitempty"`

	// Extra holds the part of each key's load that belongs to omitted keys. It has one element per key.
	Extra []Extra `json:"-"`
}

// An Extra is the load that a sampled key carries for omitted keys. It is zero for a key that was always heavy.
type Extra struct {
	Records, Bytes int64 // included in [Table.Records] and [Table.Bytes]
}

// MarkSampled declares that the table is a sample, or that it is exact if s is nil. Call it after adding all keys.
func (t *Table) MarkSampled(s *Sampling) {
	t.sampling, t.unlisted = s, 0
	if s == nil {
		return
	}
	// A sampled key stands for keys of about its own size.
	others := func(i int) float64 {
		return float64(s.Extra[i].Records) / float64(max(1, t.records[i]-s.Extra[i].Records))
	}
	var total, sum float64
	for i := range t.Len() {
		total += others(i)
		if t.IsUnlisted(i) {
			t.unlisted++
		}
	}
	omitted := max(0, s.Keys-t.Len())
	if t.HasRemainder() { // Its keys were never seen, so no sketch can count them.
		omitted = 0
	}
	t.omitted = make([]int32, t.Len())
	for i, assigned := 0, 0; i < t.Len() && total > 0; i++ {
		sum += others(i)
		next := int(math.Round(sum / total * float64(omitted)))
		t.omitted[i] = int32(min(next-assigned, math.MaxInt32))
		assigned = next
	}
}

// Sampling returns nil if the table has every key of its input.
func (t *Table) Sampling() *Sampling { return t.sampling }

// Extra returns the load that key i carries for omitted keys. It is zero unless the table is sampled.
func (t *Table) Extra(i int) Extra {
	if t.sampling == nil {
		return Extra{}
	}
	return t.sampling.Extra[i]
}

// Counted returns the records and bytes that are known to belong to key i itself. Use it to rank or show keys.
func (t *Table) Counted(i int) (records, bytes int64) {
	extra := t.Extra(i)
	return t.records[i] - extra.Records, t.Bytes(i) - extra.Bytes
}

// IsUnlisted reports whether key i is only a placeholder for keys that the input does not list. Such a key has a generated
// name and no load of its own. No result should name it, and no key encoding applies to it.
func (t *Table) IsUnlisted(i int) bool {
	extra := t.Extra(i).Records
	return extra > 0 && extra == t.records[i]
}

// HasRemainder reports whether any key is unlisted. The number of keys behind that remainder is unknown.
func (t *Table) HasRemainder() bool { return t.unlisted > 0 }

// Distinct returns the number of distinct keys in the input, without a remainder. It is an estimate if the table is
// sampled.
func (t *Table) Distinct() int {
	if t.sampling == nil || t.HasRemainder() {
		return t.Len() - t.unlisted
	}
	return max(t.Len(), t.sampling.Keys)
}

// Represents returns the part of [Table.Distinct] that key i accounts for. It is 1 unless the table is sampled.
// An unlisted key counts as 1 too, so that shares of keys include the remainder.
func (t *Table) Represents(i int) int {
	if t.sampling == nil {
		return 1
	}
	return 1 + int(t.omitted[i])
}

// RepresentsFor estimates how many of the keys that key i represents belong to one of its tenants. It assumes that
// those keys have equally many records, and that each record has that tenant with the same probability.
// The estimate tends to be low, because neither is quite true.
func (t *Table) RepresentsFor(i int, tenant TenantLoad) int {
	keys := t.Represents(i)
	if keys == 1 {
		return 1
	}
	records := float64(t.Records(i))
	absent := math.Pow(1-float64(tenant.Records)/records, records/float64(keys))
	return max(1, int(math.Round(float64(keys)*(1-absent))))
}

// Combine adds the load of each key i to key into[i], and removes key i unless into[i] is i. A key that receives load
// must stay, and so must the null key. Tenants without keys are removed too.
//
// Combine overwrites into[i] with the new index of key i, or -1, and returns the remaining tenants. It works in
// place, so earlier views and results of Key become invalid.
func (t *Table) Combine(into []int32) (tenants []string) {
	for i, to := range into {
		if int(to) != i {
			t.records[to] += t.records[i]
			if t.bytes != nil {
				t.bytes[to] += t.bytes[i]
			}
			for _, p := range t.shared.of(i) {
				t.Attribute(int(to), int(p.tenant), p.records, p.bytes)
			}
			into[i] = -1
		}
	}
	numbers := make([]int32, len(t.tenants)) // 1 + the new index
	renumber := func(tenant int32) int32 {
		if numbers[tenant] == 0 {
			tenants = append(tenants, t.tenants[tenant])
			numbers[tenant] = int32(len(tenants))
		}
		return numbers[tenant] - 1
	}
	if t.tenant == nil && t.shared.lists != nil {
		t.tenant = make([]int32, t.Len())
	}
	shared := t.shared
	t.shared = sharedLoads{}
	n, start, used := 0, 0, 0
	for i, end := range t.ends {
		key := t.arena[start:end]
		start = end
		if into[i] < 0 {
			continue
		}
		used += copy(t.arena[used:], key)
		into[i], t.ends[n], t.records[n] = int32(n), used, t.records[i]
		if t.bytes != nil {
			t.bytes[n] = t.bytes[i]
		}
		if t.tenant != nil {
			t.tenant[n] = renumber(t.tenant[i])
		}
		if parts := shared.of(i); parts != nil {
			for j := range parts {
				parts[j].tenant = renumber(parts[j].tenant)
			}
			slices.SortFunc(parts, func(a, b tenantPart) int { return int(a.tenant - b.tenant) })
			t.shared.set(n, parts)
		}
		n++
	}
	t.arena = t.arena[:used]
	t.ends = t.ends[:n]
	t.records = t.records[:n]
	t.bytes = t.bytes[:min(n, len(t.bytes))]
	if t.tenant != nil {
		t.tenant, t.tenants = t.tenant[:n], tenants
	}
	if t.null > 0 {
		t.null = int(into[t.null-1]) + 1
	}
	return t.tenants
}
