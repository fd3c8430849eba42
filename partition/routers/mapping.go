package routers

import (
	"fmt"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/fault"
	"github.com/keyspread/keyspread/partition/keytable"
)

// A mappingRouter applies a client's partitioner using a precomputed placement per key. P is the
// smallest integer type that fits, because cache misses dominate with a million keys.
type mappingRouter[P narrowInt] struct {
	client *partition.Client
	// placements[k+1] is the [partition.Placement] of key k. Index 0 is for the null key.
	placements []P
	unkeyed    *unkeyedPlacer
	keys       *keytable.Table // only for a client from partition.FromFunc
}

// A narrowInt stores a [partition.Placement].
type narrowInt interface{ int8 | int16 | int32 }

// NewMapping returns a Builder for the "key-hash" strategy, which is the client's normal
// behaviour. For keys that are not strings, pass the result of [partition.Client.ForEncoding].
//
// The Builder fails if a parameter is out of range or the client rejects a key in the table.
// [Router.Route] panics on a null key if c.Null is [partition.Refused].
func NewMapping(c *partition.Client, u Unkeyed) Builder {
	return func(keys *keytable.Table, partitions int) (_ Router, err error) {
		defer fault.Recover(&err)
		if err := u.check(); err != nil {
			return nil, err
		}
		if err := c.Allows(partitions); err != nil {
			return nil, err
		}
		placements := make([]partition.Placement, 1+keys.Len())
		placements[0] = partition.Hashed.Placement() // A function need not cope with a null key that no record has.
		if !c.IsFunc() || c.Null != partition.Hashed {
			placements[0] = c.Place(nil, partitions)
		}
		keytable.NewDigests(keys, c).Place(placements[1:], partitions)
		for i, p := range placements[1:] {
			if p.Rule() == partition.Refused {
				return nil, refusedKeyError(keys, i, c)
			}
		}
		switch {
		case partitions <= 1<<7:
			return newMapping[int8](c, keys, placements, newUnkeyed(u, partitions)), nil
		case partitions <= 1<<15:
			return newMapping[int16](c, keys, placements, newUnkeyed(u, partitions)), nil
		}
		return newMapping[int32](c, keys, placements, newUnkeyed(u, partitions)), nil
	}
}

func newMapping[P narrowInt](c *partition.Client, keys *keytable.Table, placements []partition.Placement, u *unkeyedPlacer) *mappingRouter[P] {
	m := &mappingRouter[P]{client: c, placements: make([]P, len(placements)), unkeyed: u}
	if c.IsFunc() {
		m.keys = keys
	}
	for i, p := range placements {
		m.placements[i] = P(p)
	}
	return m
}

func refusedKeyError(keys *keytable.Table, i int, c *partition.Client) error {
	key := keys.Key(i)
	if key == nil {
		return fmt.Errorf("client %s rejects the null key (key %d)", c.Name, i)
	}
	return fmt.Errorf("client %s rejects key %d, %q: %s", c.Name, i, key[:min(len(key), 80)], c.UnplacedReason(key))
}

// confirmEvery is the number of records after which a caller's function is asked again. A lower value would cost more
// calls, and a higher one would miss a change in a short stream. A prime does not keep step with a pattern of keys.
const confirmEvery = 127

func (m *mappingRouter[P]) Route(b *Batch, slots []int32) {
	placements := m.placements
	slots = slots[:len(b.Key)]
	for i, k := range b.Key {
		p := placements[k+1] // NullKey is -1
		slots[i] = int32(p)
		if p < 0 {
			slots[i] = m.spread(partition.Placement(p), b, i)
		}
	}
	if m.keys == nil {
		return
	}
	// A function may choose at random only for a hot key. Sampling the records asks most often about such a key.
	for i := 0; i < len(b.Key); i += confirmEvery {
		if k := b.Key[i]; k != NullKey {
			m.client.Confirm(m.keys.Key(int(k)), m.unkeyed.n, partition.Placement(placements[k+1]))
		}
	}
}

func (m *mappingRouter[P]) RouteKey(key []byte, b *Batch) int32 {
	p := m.client.Place(key, m.unkeyed.n)
	switch {
	case p >= 0:
		return int32(p)
	case p.Rule() == partition.Refused:
		return -1
	}
	return m.spread(p, b, 0)
}

// spread places a record whose key does not determine its partition.
func (m *mappingRouter[P]) spread(p partition.Placement, b *Batch, i int) int32 {
	if p.Rule() == partition.Hashed {
		return int32(m.client.Place(nil, m.unkeyed.n))
	}
	if p.Rule() == partition.Refused {
		panic(fmt.Sprintf("routers: client %s rejects null keys", m.client.Name))
	}
	return m.unkeyed.place(p.Rule(), b, i)
}

func (m *mappingRouter[P]) Splits(key int) bool {
	return m.placements[key+1] < 0 && m.unkeyed.n > 1
}

func (m *mappingRouter[P]) Fixed(key int) (slot int32, ok bool) {
	p := m.placements[key+1]
	return int32(p), p >= 0
}

func (m *mappingRouter[P]) ruleOf(key []byte) partition.Rule { return m.client.RuleOf(key) }

// IgnoresKey reports whether r spreads the records of a serialised key without hashing the key. A router from
// [NewMapping] follows its client: Java spreads only the null key, and librdkafka the empty key too. Any other router
// is taken to spread only the null key.
func IgnoresKey(r Router, key []byte) bool {
	m, ok := r.(interface{ ruleOf([]byte) partition.Rule })
	if !ok {
		return key == nil
	}
	rule := m.ruleOf(key)
	return !rule.Decides() && rule != partition.Refused
}
