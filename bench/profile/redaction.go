package profile

import (
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/partition"
)

// A Redaction configures the removal of key texts and tenant names from a profile.
//
// Redaction is not encryption. Partitioner hashes are public, so short or guessable keys can be
// recovered. Replace confidential keys at the source instead, for example with an HMAC. That
// changes their partitions.
type Redaction struct {
	Hashes []partition.Hash         // at least one; their digests replace each key
	Key    func(text string) string // returns the pseudonym of a non-empty key
	Tenant func(name string) string // returns the pseudonym of a tenant
	Member func(id string) string   // returns the pseudonym of a group member; nil removes consumer groups
	Named  int                      // number of top keys that get a pseudonym
	Secret string                   // fingerprint of the secret that Key and Tenant use
}

// Redact returns a copy in which digests replace the keys. Clients that use one of the hashes
// still give the same partitions. Keys with equal digests are merged. The warnings count merged
// and recoverable keys. A profile that is already redacted is returned unchanged.
func (p *Profile) Redact(r Redaction) (redacted *Profile, warnings []string, err error) {
	if p.Keys.Redacted() != nil {
		return p, nil, nil
	}
	h := &partition.Redacted{Hashes: r.Hashes, Encoding: p.Encoding, UTF8: true, Names: map[int]string{}}
	counter := NewCounter()
	counter.Include(p.Keys.Sampling(), false)
	index := make([]int, p.Keys.Len())
	tenants := map[string]string{"": ""}
	var digests []byte
	for i := range p.Keys.Len() {
		key := p.Keys.Key(i)
		if len(key) > 0 {
			digests = h.AppendDigests(digests[:0], key)
			key = digests
		}
		name := p.Keys.Tenant(i)
		tenant, known := tenants[name]
		if !known {
			tenant = r.Tenant(name)
			tenants[name] = tenant
		}
		if index[i], err = counter.Put(key, p.Keys.Records(i), p.Keys.Bytes(i), []byte(tenant), p.Extra(i)); err != nil {
			return nil, nil, err
		}
	}
	for _, i := range largest(r.Named, p.Keys.Len(), p.counted) {
		if key := p.Keys.Key(i); len(key) > 0 {
			h.Names[index[i]] = validText(r.Key(p.Encoding.Text(key)))
		}
	}
	if warning := p.recoverable(h); warning != "" {
		warnings = append(warnings, warning)
	}
	if lost := p.Keys.Len() - counter.Len(); lost > 0 {
		warnings = append(warnings, fmt.Sprintf("%s collisions merged %d of the keys; redact with more hashes",
			hashNames(h), lost))
	}
	copied := *p
	copied.Keys = counter.Table()
	copied.Keys.MarkRedacted(h)
	copied.Errors = counter.Errors()
	copied.Timeline = p.Timeline.Renumber(func(i int) int { return index[i] })
	copied.Secret, copied.Sources = r.Secret, slices.Clone(p.Sources)
	for i, source := range copied.Sources {
		if source.Scan != nil {
			copied.Sources[i].Scan = new(*source.Scan)
			copied.Sources[i].Scan.Group = source.Scan.Group.redact(r.Member)
		}
	}
	return &copied, warnings, nil
}

// redact returns a copy without member IDs, which often contain host names.
func (g *Group) redact(pseudonym func(string) string) *Group {
	if g == nil || pseudonym == nil {
		return nil
	}
	copied := &Group{Name: g.Name, State: g.State, Partitions: slices.Clone(g.Partitions)}
	for _, id := range g.Members {
		copied.Members = append(copied.Members, pseudonym(id))
	}
	slices.Sort(copied.Members)
	for i, p := range g.Partitions {
		if p.Member != "" {
			copied.Partitions[i].Member = pseudonym(p.Member)
		}
	}
	return copied
}

// shortKey is the key length, in bytes, up to which a search of 2^32 steps can recover a key from
// its murmur2 and crc32 digests.
const shortKey = 8

// recoverable returns a warning if keys can be recovered from their digests, and "" otherwise.
func (p *Profile) recoverable(h *partition.Redacted) string {
	short, keys := 0, 0
	for i := range p.Keys.Len() {
		n := len(p.Keys.Key(i))
		if n > 0 {
			keys++
		}
		if n > 0 && n <= shortKey {
			short++
		}
	}
	if short == 0 {
		return ""
	}
	kind := fmt.Sprintf("keys of up to %d bytes", shortKey)
	if p.Encoding == partition.Int32 || p.Encoding == partition.Int64 {
		kind = p.Encoding.String() + " keys"
	}
	return fmt.Sprintf("%s can be recovered from their hashes (%s): %d of %d; treat the file as confidential",
		kind, hashNames(h), short, keys)
}
