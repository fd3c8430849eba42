package partition

// Digests caches one client's hashes for a key table, so that the table can be placed at many
// partition counts without rehashing.
type Digests struct {
	client *Client
	narrow []uint32 // used for hashes of up to 32 bits
	wide   []Digest // used for longer hashes
	rules  []Rule   // rule per key; nil if every key is hashed

	// assigned caches each key's partition if [Client.NeedsLoads] is true, and is nil otherwise.
	assigned *tableCache[[]int32]
}

// NewDigests hashes every key in the table.
func NewDigests(t *KeyTable, c *Client) *Digests {
	d := &Digests{client: c}
	for i := range t.Len() {
		if rule := c.RuleOf(t.Key(i)); rule != Hashed {
			if d.rules == nil {
				d.rules = make([]Rule, t.Len())
			}
			d.rules[i] = rule
		}
	}
	d.hashKeys(t)
	if c.NeedsLoads() {
		loads := d.loads(t)
		d.assigned = newTableCache(func(n int) ([]int32, int, error) {
			return c.Reduction.Assign(d.narrow, loads, n), d.Len(), nil
		})
	}
	return d
}

func (d *Digests) hashKeys(t *KeyTable) {
	hash := d.client.Hash
	if hash.Sum32 != nil {
		d.narrow = make([]uint32, t.Len())
	} else {
		d.wide = make([]Digest, t.Len())
	}
	if hash.Name == murmur2Hash.Name {
		t.murmur2All(d.narrow)
		return
	}
	for i := range t.Len() {
		switch {
		case !d.hashes(i):
		case d.narrow != nil:
			d.narrow[i] = uint32(hash.Sum(t.Key(i)).Lo)
		default:
			d.wide[i] = hash.Sum(t.Key(i))
		}
	}
}

// loads returns the record count of each hashed key, and 0 for other keys. If the table has no
// record counts, each hashed key counts as 1.
func (d *Digests) loads(t *KeyTable) []int64 {
	loads := make([]int64, d.Len())
	records, _ := t.Total()
	for i := range loads {
		switch {
		case !d.hashes(i):
		case records == 0:
			loads[i] = 1
		default:
			loads[i] = t.Records(i)
		}
	}
	return loads
}

// hashes reports whether the client hashes key i.
func (d *Digests) hashes(i int) bool { return d.rules == nil || d.rules[i] == Hashed }

// Rule returns the rule that the client applies to key i.
func (d *Digests) Rule(i int) Rule {
	if d.rules == nil {
		return Hashed
	}
	return d.rules[i]
}

// Len returns the number of keys.
func (d *Digests) Len() int { return max(len(d.narrow), len(d.wide)) }

// Client returns the client passed to [NewDigests].
func (d *Digests) Client() *Client { return d.client }

// Place writes each key's placement among n partitions to placements, which must have
// [Digests.Len] elements. It panics if n is invalid.
func (d *Digests) Place(placements []Placement, n int) {
	mustBeValidCount(n)
	placements = placements[:d.Len()]
	if d.assigned != nil {
		for i, p := range d.assigned.get(n) {
			placements[i] = Placement(p)
		}
	} else if reduce := d.client.Reduction.Prepare; d.narrow != nil && reduce != nil {
		at := reduce(int32(n))
		for i, h := range d.narrow {
			placements[i] = Placement(at(h))
		}
	} else if of32 := d.client.Reduction.Reduce32; d.narrow != nil && of32 != nil {
		for i, h := range d.narrow {
			placements[i] = Placement(of32(h, int32(n)))
		}
	} else if d.wide != nil && d.client.Reduction.Reduce != nil {
		for i, digest := range d.wide {
			placements[i] = Placement(d.client.Reduction.Reduce(digest, n))
		}
	}
	for i, rule := range d.rules {
		if rule != Hashed {
			placements[i] = d.client.PlaceDigest(Digest{}, rule, n)
		}
	}
}

// PlaceKey returns the placement of key i among n partitions. It panics if n is invalid.
func (d *Digests) PlaceKey(i, n int) Placement {
	if d.assigned != nil && d.hashes(i) {
		mustBeValidCount(n)
		return Placement(d.assigned.get(n)[i])
	}
	digest := Digest{}
	if d.narrow != nil {
		digest.Lo = uint64(d.narrow[i])
	} else {
		digest = d.wide[i]
	}
	return d.client.PlaceDigest(digest, d.Rule(i), n)
}
