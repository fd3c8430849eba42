package keytable

import (
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/internal/bulkhash"
)

// Digests caches one client's hashes for a key table, so that the table can be placed at many partition counts without
// rehashing. A client from [partition.FromFunc] has no hashes, so its function is called for each count.
type Digests struct {
	client *partition.Client
	keys   *Table             // only for a function
	narrow []uint32           // used for hashes of up to 32 bits
	wide   []partition.Digest // used for longer hashes
	rules  []partition.Rule   // rule per key; nil if every key is hashed
}

// NewDigests hashes every key in the table.
func NewDigests(t *Table, c *partition.Client) *Digests {
	d := &Digests{client: c}
	// Most clients hash every key that has any bytes. To ask about each of those would take longer than the hashes do.
	hashesAny := hashesAnyBytes(c)
	for i, end := range t.ends {
		if hashesAny && i > 0 && end > t.ends[i-1] {
			continue
		}
		if rule := c.RuleOf(t.Key(i)); rule != partition.Hashed {
			if d.rules == nil {
				d.rules = make([]partition.Rule, t.Len())
			}
			d.rules[i] = rule
		}
	}
	if c.IsFunc() {
		d.keys = new(*t) // The caller may add keys later.
	} else {
		d.hashKeys(t)
	}
	return d
}

// hashesAnyBytes reports whether the client hashes every key that is neither null nor empty.
func hashesAnyBytes(c *partition.Client) bool {
	return c.Size == 0 && c.Keyed == partition.Hashed && !c.Text && c.MaxRunes == 0
}

func (d *Digests) hashKeys(t *Table) {
	if d.client.HashBits() > 32 {
		d.wide = make([]partition.Digest, t.Len())
		for i := range d.wide {
			d.wide[i], _ = d.client.Digest(t.Key(i))
		}
		return
	}
	d.narrow = make([]uint32, t.Len())
	if d.client.Hash() == "murmur2" {
		bulkhash.Murmur2(d.narrow, t.arena, t.ends)
		return
	}
	for i := range d.narrow {
		digest, _ := d.client.Digest(t.Key(i))
		d.narrow[i] = uint32(digest.Lo)
	}
}

// hashes reports whether the client hashes key i.
func (d *Digests) hashes(i int) bool { return d.rules == nil || d.rules[i] == partition.Hashed }

// Rule returns the rule that the client applies to key i.
func (d *Digests) Rule(i int) partition.Rule {
	if d.rules == nil {
		return partition.Hashed
	}
	return d.rules[i]
}

// Len returns the number of keys.
func (d *Digests) Len() int {
	if d.keys != nil {
		return d.keys.Len()
	}
	return max(len(d.narrow), len(d.wide))
}

// Client returns the client passed to [NewDigests].
func (d *Digests) Client() *partition.Client { return d.client }

// Place writes each key's placement among n partitions to placements, which must have
// [Digests.Len] elements. It panics as [partition.Client.Place] does.
func (d *Digests) Place(placements []partition.Placement, n int) {
	mustBeValidCount(n)
	placements = placements[:d.Len()]
	switch dividend := d.client.Dividend(); {
	case d.keys != nil:
		d.placeByFunction(placements, n)
	case dividend != nil:
		d.placeByModulo(placements, dividend, n)
	default:
		for i := range placements {
			placements[i] = d.PlaceKey(i, n)
		}
	}
}

// placeByModulo is the fast path for the usual clients. It saves two calls for each key.
func (d *Digests) placeByModulo(placements []partition.Placement, dividend func(uint32) uint32, n int) {
	for i, h := range d.narrow {
		placements[i] = partition.Placement(dividend(h) % uint32(n))
	}
	for i, rule := range d.rules {
		if rule != partition.Hashed {
			placements[i] = rule.Placement()
		}
	}
}

func (d *Digests) placeByFunction(placements []partition.Placement, n int) {
	// A function may choose at random only for a hot key, so the keys divide these checks by their records. A key with 1%
	// then hides a choice between two partitions once in a million tables. More checks would cover smaller keys.
	const checks = 1000
	total, _ := d.keys.Total()
	for i := range placements {
		placements[i] = d.client.Place(d.keys.Key(i), n)
		for range int(checks * float64(d.keys.Records(i)) / float64(max(1, total))) {
			d.client.Confirm(d.keys.Key(i), n, placements[i])
		}
	}
}

// PlaceKey returns the placement of key i among n partitions. It panics as [partition.Client.Place] does.
func (d *Digests) PlaceKey(i, n int) partition.Placement {
	switch {
	case d.keys != nil:
		return d.client.Place(d.keys.Key(i), n)
	case !d.hashes(i):
		return d.rules[i].Placement()
	case d.narrow != nil:
		return partition.Placement(d.client.Reduce(partition.Digest{Lo: uint64(d.narrow[i])}, n))
	}
	return partition.Placement(d.client.Reduce(d.wide[i], n))
}

func mustBeValidCount(n int) {
	if err := partition.CheckCount(n); err != nil {
		panic(err)
	}
}
