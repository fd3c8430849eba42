package partition

// Digests caches one client's hashes for a key table, so that the table can be placed at many
// partition counts without rehashing. A client from [FromFunc] has no hashes, so its function is called for each count.
type Digests struct {
	client *Client
	keys   *KeyTable // only for a function
	narrow []uint32  // used for hashes of up to 32 bits
	wide   []Digest  // used for longer hashes
	rules  []Rule    // rule per key; nil if every key is hashed
}

// NewDigests hashes every key in the table.
func NewDigests(t *KeyTable, c *Client) *Digests {
	d := &Digests{client: c}
	// Most clients hash every key that has any bytes. To ask about each of those would take longer than the hashes do.
	hashesAny := c.hashesAnyBytes()
	for i, end := range t.ends {
		if hashesAny && i > 0 && end > t.ends[i-1] {
			continue
		}
		if rule := c.RuleOf(t.Key(i)); rule != Hashed {
			if d.rules == nil {
				d.rules = make([]Rule, t.Len())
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

func (d *Digests) hashKeys(t *KeyTable) {
	hash := d.client.hash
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
func (d *Digests) Len() int {
	if d.keys != nil {
		return d.keys.Len()
	}
	return max(len(d.narrow), len(d.wide))
}

// Client returns the client passed to [NewDigests].
func (d *Digests) Client() *Client { return d.client }

// Place writes each key's placement among n partitions to placements, which must have
// [Digests.Len] elements. It panics as [Client.Place] does.
func (d *Digests) Place(placements []Placement, n int) {
	mustBeValidCount(n)
	placements = placements[:d.Len()]
	if d.keys != nil {
		d.client.placeTable(d.keys, placements, n)
		return
	}
	if dividend := d.client.reduction.Dividend; d.narrow != nil && dividend != nil { // This saves a call for each key.
		for i, h := range d.narrow {
			placements[i] = Placement(dividend(h) % uint32(n))
		}
	} else if of32 := d.client.reduction.Reduce32; d.narrow != nil && of32 != nil {
		for i, h := range d.narrow {
			placements[i] = Placement(of32(h, int32(n)))
		}
	} else if d.wide != nil && d.client.reduction.Reduce != nil {
		for i, digest := range d.wide {
			placements[i] = Placement(d.client.reduction.Reduce(digest, n))
		}
	}
	for i, rule := range d.rules {
		if rule != Hashed {
			placements[i] = rule.Placement()
		}
	}
}

// PlaceKey returns the placement of key i among n partitions. It panics as [Client.Place] does.
func (d *Digests) PlaceKey(i, n int) Placement {
	if d.keys != nil {
		return d.client.Place(d.keys.Key(i), n)
	}
	digest := Digest{}
	if d.narrow != nil {
		digest.Lo = uint64(d.narrow[i])
	} else {
		digest = d.wide[i]
	}
	return d.client.placeDigest(digest, d.Rule(i), n)
}
