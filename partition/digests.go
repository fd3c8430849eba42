package partition

// Digests caches one client's hashes for a key table, so that the table can be placed at many
// partition counts without rehashing.
type Digests struct {
	client *Client
	narrow []uint32 // used for hashes of up to 32 bits
	wide   []Digest // used for longer hashes
	rules  []Rule   // rule per key; nil if every key is hashed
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
	if of32 := d.client.Reduction.Reduce32; d.narrow != nil && of32 != nil {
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
	digest := Digest{}
	if d.narrow != nil {
		digest.Lo = uint64(d.narrow[i])
	} else {
		digest = d.wide[i]
	}
	return d.client.PlaceDigest(digest, d.Rule(i), n)
}
