package traffic

import (
	"bytes"
	"hash/maphash"
	"sync"

	"github.com/axiomhq/hyperloglog"

	"github.com/keyspread/keyspread/partition/keytable"
)

// This file has the exact part of a [Counter]: a key table with a hash index. find.go shares the lookups among cores,
// and sampling.go takes over when the keys no longer fit in memory.

// A Counter counts records by key, to build the table for [Traffic.Keys]. Create one with [NewCounter], call [Counter.Add] for
// each record or each known count, and then call [Counter.Table]. The package comment has an example.
//
// The counts are exact unless you call [Counter.Shrink] to limit the memory. A Counter is not safe for concurrent use. To
// count on several cores, see [Finder].
type Counter struct {
	table   *keytable.Table
	null    int              // index of the null key, or -1
	names   []string         // tenant names in order of first use
	tenants map[string]int   // index into names
	extra   []keytable.Extra // overcounts; may be shorter than the table
	size    int64            // accounted memory in bytes

	sketch     *hyperloglog.Sketch // nil until a key is omitted
	unsketched bool                // the sketch lacks some omitted keys
	distinct   int                 // most distinct keys of any included table
	atLeast    bool                // see keytable.Sampling
	undercount int64               // see keytable.Sampling

	// slots is a hash index with linear probing. A Go map would need a second copy of every key.
	slots []slot
	seed  maphash.Seed

	// Shrink moves keys, so it excludes finders and starts a new epoch, in which earlier hints are ignored.
	shrinking sync.RWMutex
	epoch     uint32 // from 1
}

// NewCounter returns an empty counter.
func NewCounter() *Counter {
	// The index doubles as needed. Its size must be a power of two, because a mask maps a hash to a slot.
	const firstSlots = 1024
	// The random hash seed affects no result, because keys are numbered in the order in which they arrive.
	return &Counter{
		table: new(keytable.Table), null: -1, tenants: map[string]int{},
		slots: make([]slot, firstSlots), seed: maphash.MakeSeed(), epoch: 1,
	}
}

// Add adds a number of records to the count of a key. key is the serialised key, or nil for the null key, and Add copies it.
// bytes is the total size of those records, or 0 if it is unknown. tenant is their tenant, or "" for none. Different calls may
// give the same key different tenants.
//
// Add returns an error, and counts nothing, if a number is negative, if a total would overflow, or if there would be more than
// [keytable.MaxKeys] keys.
func (c *Counter) Add(key []byte, records, bytes int64, tenant string) error {
	_, err := c.Put(key, records, bytes, []byte(tenant), keytable.Extra{})
	return err
}

// Put is like [Counter.Add], and also returns the key's index in the table. If the counts come from a sampled table, extra is
// the part of them that may belong to other keys. Otherwise pass the zero value.
func (c *Counter) Put(key []byte, records, bytes int64, tenant []byte, extra keytable.Extra) (int, error) {
	i, err := c.add(key, hashKey(c.seed, key), records, bytes, tenant)
	if err == nil && extra != (keytable.Extra{}) {
		c.padExtra()
		c.extra[i].Records += extra.Records
		c.extra[i].Bytes += extra.Bytes
	}
	return i, err
}

// PutFrom is like [Counter.Put], but takes the records, bytes and tenants from the key with index i in another table.
func (c *Counter) PutFrom(key []byte, from *keytable.Table, i int) (index int, err error) {
	extra := from.Extra(i)
	for load := range from.Tenants(i) {
		if index, err = c.Put(key, load.Records, load.Bytes, []byte(load.Tenant), extra); err != nil {
			break
		}
		// Extra belongs to the key as a whole, so it is added only with the first tenant.
		extra = keytable.Extra{}
	}
	return index, err
}

// add counts the load of a key, and adds the key if it is new. It takes the hash, which a [Finder] may have computed
// already.
func (c *Counter) add(key []byte, hash uint32, records, size int64, tenant []byte) (int, error) {
	i, free := c.find(key, hash)
	if i >= 0 {
		return i, c.count(i, records, size, tenant)
	}
	i, err := c.table.Add(key, records, size, int(c.TenantIndex(tenant)))
	if err != nil {
		return i, err
	}
	c.size += entryBytes + int64(len(key))
	if key == nil {
		c.null = i
	} else {
		// The store is atomic, because finders read the slots at the same time.
		free.store(newSlot(hash, i))
	}
	// Linear probing gets slow as the slots fill up, and find needs a free slot to stop at. A limit of three quarters
	// is a usual trade of memory for speed, and affects no result.
	if c.Len() > len(c.slots)/4*3 {
		c.rehash(2 * len(c.slots))
	}
	return i, nil
}

// count adds records to key i.
func (c *Counter) count(i int, records, size int64, tenant []byte) error {
	if err := c.table.Count(i, records, size); err != nil {
		return err
	}
	// The key's first tenant has whatever no other tenant has, so only other tenants need an entry. A new entry counts
	// towards the memory limit.
	if c.table.Tenant(i) != string(tenant) && c.table.Attribute(i, int(c.TenantIndex(tenant)), records, size) {
		c.size += entryBytes
	}
	return nil
}

// find returns the index of a key, or -1 and the free slot for it. The null key has no slot.
func (c *Counter) find(key []byte, hash uint32) (int, *slot) {
	if key == nil {
		return c.null, nil
	}
	for at := int(hash); ; at++ {
		s := &c.slots[at&(len(c.slots)-1)]
		// Comparing the hashes first avoids loading the bytes of other keys, which would be a cache miss each.
		if i := s.index(); i < 0 || s.hash() == hash && bytes.Equal(c.table.Key(i), key) {
			return i, s
		}
	}
}

// rehash builds a new index with the given number of slots from the stored hashes, without reading any key. It leaves
// the old slots as they are, because finders may still read them.
func (c *Counter) rehash(size int) {
	old := c.slots
	c.slots = make([]slot, size)
	mask := len(c.slots) - 1
	for _, s := range old {
		if s.index() < 0 {
			continue
		}
		at := int(s.hash())
		for c.slots[at&mask].index() >= 0 {
			at++
		}
		c.slots[at&mask] = s
	}
}

// Index returns the index of a key in the table, or -1 if it has not been added.
func (c *Counter) Index(key []byte) int {
	i, _ := c.find(key, hashKey(c.seed, key))
	return i
}

// TenantIndex returns the index of a tenant in the table's [keytable.Table.TenantNames], as [Row.Tenant] needs it. It adds the
// tenant if it is new.
func (c *Counter) TenantIndex(tenant []byte) int32 {
	if len(c.names) == 1 && c.names[0] == string(tenant) { // Most inputs have no tenants.
		return 0
	}
	number, known := c.tenants[string(tenant)]
	if !known {
		name := string(tenant)
		number = len(c.names)
		c.tenants[name] = number
		c.names = append(c.names, name)
		c.size += entryBytes + int64(len(name))
		c.table.SetTenants(c.names)
	}
	return int32(number)
}

// Len returns the number of distinct keys in the table. The null key counts as one, if it has been added.
func (c *Counter) Len() int { return c.table.Len() }

// Table returns the keys with their counts, in the order in which they were first added. The result is not a copy, so later
// calls to Add modify it. If keys have been dropped (see [Counter.Shrink]), call Table again after such calls, to update the
// table's [keytable.Sampling].
func (c *Counter) Table() *keytable.Table {
	c.table.MarkSampled(c.sampling())
	return c.table
}

// padExtra gives every key an entry in c.extra. That is put off until one is needed, so exact counting does not pay for
// the entries.
func (c *Counter) padExtra() {
	c.extra = append(c.extra, make([]keytable.Extra, c.Len()-len(c.extra))...)
}
