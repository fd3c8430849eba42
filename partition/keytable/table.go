package keytable

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/keyspread/keyspread/partition"
)

// MaxKeys is the largest number of distinct keys that a [Table] holds.
const MaxKeys = math.MaxInt32

// A Table stores distinct keys with their record counts, sizes and tenants. Keys are indexed
// from 0 in insertion order, and their bytes share one buffer (the arena). The zero value is an
// empty table.
//
// The caller is responsible for avoiding duplicate keys.
type Table struct {
	arena    []byte
	ends     []int   // end of key i in the arena
	null     int     // 1 + index of the null key, 0 if there is none
	records  []int64 // number of records with key i
	bytes    []int64 // total size of those records; nil while all are 0
	tenant   []int32 // index into tenants; nil while all are 0
	tenants  []string
	shared   sharedLoads
	sampling *Sampling // nil unless keys are omitted
	omitted  []int32   // with sampling, the number of omitted keys that key i stands for
	unlisted int       // the number of keys that stand in for a remainder

	totalRecords, totalBytes int64
}

// Columns are the columns of a [Table].
type Columns struct {
	Arena   []byte   // all keys, concatenated
	Ends    []int    // end of key i in the arena
	Records []int64  // number of records with key i
	Bytes   []int64  // total size of those records; nil if unknown
	Tenant  []int32  // index into Tenants for key i; nil if all are 0
	Tenants []string // the names of the tenants; nil if there are none
	Null    int      // index of the null key, or -1
}

// New returns a table that takes ownership of the columns. It fails if the columns are
// inconsistent, a count is negative or a total overflows.
func New(c Columns) (*Table, error) {
	n := len(c.Ends)
	if n > MaxKeys {
		return nil, errTooManyKeys
	}
	if len(c.Records) != n || c.Bytes != nil && len(c.Bytes) != n || c.Tenant != nil && len(c.Tenant) != n {
		return nil, fmt.Errorf("column lengths differ: %d keys, %d record counts, %d byte counts, %d tenants",
			n, len(c.Records), len(c.Bytes), len(c.Tenant))
	}
	t := &Table{
		arena: c.Arena, ends: c.Ends, records: c.Records, bytes: c.Bytes, tenant: c.Tenant, tenants: c.Tenants,
		null: c.Null + 1,
	}
	end := 0
	for i, e := range c.Ends {
		if e < end || e > len(c.Arena) || i == c.Null && e != end {
			return nil, fmt.Errorf("key %d has invalid end offset %d (previous offset %d, arena size %d)",
				i, e, end, len(c.Arena))
		}
		end = e
		if err := t.addToTotals(c.Records[i], t.Bytes(i)); err != nil {
			return nil, err
		}
	}
	for i, tenant := range c.Tenant {
		if tenant < 0 || int(tenant) >= len(c.Tenants) {
			return nil, fmt.Errorf("key %d has tenant index %d, but there are %d tenants", i, tenant, len(c.Tenants))
		}
	}
	if t.arena == nil {
		t.arena = []byte{}
	}
	return t, nil
}

var errTooManyKeys = fmt.Errorf("more than %d distinct keys", MaxKeys)

// Add appends a key and returns its index. The record and byte counts must not be negative. The
// tenant is an index into the names given to [Table.SetTenants]. The null key (nil) can be
// added only once.
func (t *Table) Add(key []byte, records, bytes int64, tenant int) (int, error) {
	i := len(t.ends)
	if i == MaxKeys {
		return 0, errTooManyKeys
	}
	if key == nil && t.null != 0 {
		return 0, errors.New("the null key was added twice")
	}
	if err := t.addToTotals(records, bytes); err != nil {
		return 0, err
	}
	if key == nil {
		t.null = i + 1
	}
	if t.arena == nil {
		t.arena = []byte{} // keeps the empty key distinct from the null key
	}
	t.arena = append(grown(t.arena, len(key)), key...)
	t.ends = append(grown(t.ends, 1), len(t.arena))
	t.records = append(grown(t.records, 1), records)
	t.bytes = appendSparse(t.bytes, i, bytes)
	t.tenant = appendSparse(t.tenant, i, int32(tenant))
	return i, nil
}

// appendSparse appends element i to a column that stays nil until its first non-zero value. This
// saves memory for inputs without sizes or tenants.
func appendSparse[T int32 | int64](column []T, i int, value T) []T {
	if column == nil {
		if value == 0 {
			return nil
		}
		column = make([]T, i, i+i/4+1)
	}
	return append(grown(column, 1), value)
}

// grown doubles the capacity of a column that has no room for n more elements. Append grows a large slice by only a
// quarter, so it would copy each element five times.
func grown[T any](column []T, n int) []T {
	if len(column)+n <= cap(column) {
		return column
	}
	return append(make([]T, 0, 2*(len(column)+n)), column...)
}

// Count adds records and bytes to key i. It fails, and changes nothing, if a
// total would exceed the range of int64.
func (t *Table) Count(i int, records, bytes int64) error {
	if err := t.addToTotals(records, bytes); err != nil {
		return err
	}
	t.records[i] += records
	if bytes == 0 {
		return nil
	}
	if t.bytes == nil {
		t.bytes = make([]int64, t.Len())
	}
	t.bytes[i] += bytes
	return nil
}

// Prefetch loads the memory that [Table.Count] and [Table.Attribute] need for these keys. It changes no result.
// Each column has a short loop of its own, so that many cache misses overlap.
func (t *Table) Prefetch(keys []int32) {
	touch(t.records, keys)
	touch(t.bytes, keys)
	if t.shared.lists != nil {
		touch(t.tenant, keys)
		touch(t.shared.list, keys)
		t.shared.touch(keys)
	}
}

// PrefetchKeys is like [Table.Prefetch], for [Table.Key] and [Table.Tenant].
func (t *Table) PrefetchKeys(keys []int32) {
	touch(t.ends, keys)
	touch(t.tenant, keys)
	touchEnds(t.arena, t.ends, keys)
}

// touchEnds reads the bytes at both ends of keys.
//
//go:noinline
func touchEnds(arena []byte, ends []int, keys []int32) (sum byte) {
	for _, i := range keys {
		if i > 0 && ends[i] < len(arena) {
			sum += arena[ends[i-1]] + arena[ends[i]]
		}
	}
	return sum
}

// touch reads elements of a column. If it were inlined, the compiler would remove the loads.
//
//go:noinline
func touch[T int | int32 | int64](column []T, keys []int32) (sum T) {
	for _, i := range keys {
		if int(i) < len(column) {
			sum += column[i]
		}
	}
	return sum
}

func (t *Table) addToTotals(records, bytes int64) error {
	if records < 0 || bytes < 0 {
		return errors.New("records and bytes must not be negative")
	}
	if records > math.MaxInt64-t.totalRecords {
		return errors.New("the total number of records exceeds 9223372036854775807")
	}
	if bytes > math.MaxInt64-t.totalBytes {
		return errors.New("the total number of bytes exceeds 9223372036854775807")
	}
	t.totalRecords += records
	t.totalBytes += bytes
	return nil
}

// WithRecords returns a read-only view of the table with different record counts, one per key. It
// fails if a count is negative or the total overflows. Each key of the view has only its first tenant.
func (t *Table) WithRecords(records []int64) (*Table, error) {
	if len(records) != t.Len() {
		return nil, fmt.Errorf("got %d record counts for %d keys", len(records), t.Len())
	}
	view := *t
	view.shared = sharedLoads{}
	view.records = records
	view.totalRecords = 0
	view.totalBytes = 0
	for i, n := range records {
		if err := view.addToTotals(n, t.Bytes(i)); err != nil {
			return nil, err
		}
	}
	view.arena = slices.Clip(view.arena)
	view.ends = slices.Clip(view.ends)
	return &view, nil
}

// Renamed returns a read-only view of the table in which the keys have other bytes. appendName appends those of key i
// to dst. The null key stays as it is. The caller is responsible for avoiding duplicate keys.
func (t *Table) Renamed(appendName func(dst []byte, i int) []byte) *Table {
	view := *t
	const spare = 1 << 12 // If only a few names get longer, the arena then need not double.
	view.arena = make([]byte, 0, len(t.arena)+spare)
	view.ends = make([]int, t.Len())
	for i := range view.ends {
		if i != t.NullIndex() {
			view.arena = appendName(grown(view.arena, len(t.Key(i))), i)
		}
		view.ends[i] = len(view.arena)
	}
	return &view
}

// Encode returns a read-only view of the table in which the text of every key is replaced
// by its bytes in encoding e. Indexes do not change. It fails if a key is not valid in e.
func (t *Table) Encode(e partition.KeyEncoding) (*Table, error) { return t.convert(e.AppendKey) }

// Decode is the inverse of [Table.Encode]. It fails if a key is not what e would have written.
func (t *Table) Decode(e partition.KeyEncoding) (*Table, error) {
	return t.convert(func(dst []byte, key string) ([]byte, error) {
		text := e.Text([]byte(key))
		if again, err := e.AppendKey(nil, text); err != nil || string(again) != key {
			return nil, fmt.Errorf("not serialised as %v; remove the key encoding, or choose the producer's", e)
		}
		return append(dst, text...), nil
	})
}

func (t *Table) convert(appendKey func([]byte, string) ([]byte, error)) (*Table, error) {
	view := *t
	view.arena = []byte{}
	view.ends = make([]int, t.Len())
	for i := range view.ends {
		if key := t.Key(i); t.IsUnlisted(i) {
			view.arena = append(view.arena, key...)
		} else if key != nil {
			var err error
			if view.arena, err = appendKey(view.arena, string(key)); err != nil {
				return nil, fmt.Errorf("key %.60q: %w", key, err)
			}
		}
		view.ends[i] = len(view.arena)
	}
	return &view, nil
}

// SetTenants sets the names for the tenant indexes passed to [Table.Add]. Nil removes the tenants of all keys.
func (t *Table) SetTenants(names []string) {
	t.tenants = names
	if names == nil {
		t.tenant = nil
		t.shared = sharedLoads{}
	}
}

// Len returns the number of keys in the table. See also [Table.Distinct].
func (t *Table) Len() int { return len(t.ends) }

// Key returns the bytes of key i, or nil for the null key. The caller must not modify the result.
func (t *Table) Key(i int) []byte {
	if i == t.null-1 {
		return nil
	}
	start := 0
	if i > 0 {
		start = t.ends[i-1]
	}
	return t.arena[start:t.ends[i]:t.ends[i]]
}

// Name decodes key i for a result.
func (t *Table) Name(i int, e partition.KeyEncoding) partition.Name {
	if t.Key(i) == nil {
		return partition.Name{}
	}
	return partition.KeyName(e.Text(t.Key(i)))
}

// Text decodes key i for output.
func (t *Table) Text(i int, e partition.KeyEncoding) partition.KeyText {
	if t.Key(i) == nil {
		return partition.KeyText{}
	}
	return partition.TextOf(e.Text(t.Key(i)))
}

// HasNull reports whether the null key is in the table.
func (t *Table) HasNull() bool { return t.null != 0 }

// Records returns the number of records with key i.
func (t *Table) Records(i int) int64 { return t.records[i] }

// Bytes returns the total bytes of the records with key i, 0 if unknown.
func (t *Table) Bytes(i int) int64 {
	if t.bytes == nil {
		return 0
	}
	return t.bytes[i]
}

// Tenant returns the first tenant of key i, or "" if the table has no tenants. See also [Table.Tenants].
func (t *Table) Tenant(i int) string {
	switch {
	case len(t.tenants) == 0:
		return ""
	case t.tenant == nil:
		return t.tenants[0]
	}
	return t.tenants[t.tenant[i]]
}

// TenantNames returns the names that were passed to [Table.SetTenants]. The caller must not modify them.
func (t *Table) TenantNames() []string { return t.tenants }

// HasTenants reports whether any tenant has a name.
func (t *Table) HasTenants() bool {
	return slices.ContainsFunc(t.tenants, func(name string) bool { return name != "" })
}

// NullIndex returns the index of the null key, or -1.
func (t *Table) NullIndex() int { return t.null - 1 }

// Total returns the record and byte counts summed over all keys.
func (t *Table) Total() (records, bytes int64) { return t.totalRecords, t.totalBytes }
