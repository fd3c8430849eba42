package profile

import (
	"fmt"

	"github.com/keyspread/keyspread/partition"
)

// A Redaction says how a profile loses the texts of its keys and the names of its
// tenants.
//
// Redacting keeps keys from the eyes of readers, not from somebody who wants them: the
// hashes by which clients are replayed are public functions, from which short keys and
// numbers can be computed and all others are found among candidates, see
// [partition.Hidden]. Keys that must not become known are replaced at the source, for
// instance by an HMAC of them with a secret; the placements are those of the
// replacements then.
type Redaction struct {
	Hashes []partition.Hash         // whose digests stand for a key, at least one: see partition.HashNamed
	Key    func(text string) string // what is shown of a key that is neither null nor empty
	Tenant func(name string) string // what stands for a tenant
	Named  int                      // so many of the heaviest keys are shown by Key, the others by a hash
	Secret string                   // tells apart the secrets that Key and Tenant use
}

// Redact returns the profile without the bytes of its keys, which are hidden as
// [partition.Hidden] says. The clients that use one of the hashes give the results
// that they gave before. Keys that share all digests count as one. Warnings, one
// sentence each, say how many these are, and of how many keys the digests give the
// text away. A profile that is redacted already is returned as it is.
func (p *Profile) Redact(r Redaction) (redacted *Profile, warnings []string, err error) {
	if p.Keys.Hidden() != nil {
		return p, nil, nil
	}
	h := &partition.Hidden{Hashes: r.Hashes, Encoding: p.Encoding, UTF8: true, Names: map[int]string{}}
	counter := NewCounter()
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
		if err := counter.Add(key, p.Keys.Records(i), p.Keys.Bytes(i), tenant); err != nil {
			return nil, nil, err
		}
		counter.AddError(key, p.ErrorOf(i))
	}
	for _, i := range largest(r.Named, p.Keys.Len(), p.Keys.Records) {
		if key := p.Keys.Key(i); len(key) > 0 {
			h.Names[counter.Index(h.AppendDigests(digests[:0], key))] = validText(r.Key(p.Encoding.Text(key)))
		}
	}
	if warning := p.recoverable(h); warning != "" {
		warnings = append(warnings, warning)
	}
	if lost := p.Keys.Len() - counter.Len(); lost > 0 {
		warnings = append(warnings, fmt.Sprintf("keys that have all hashes for %s of another key, with which they count: %d; redact with more hashes to tell them apart", hashNames(h), lost))
	}
	copied := *p
	copied.Keys = counter.Table()
	copied.Keys.Hide(h)
	copied.Errors = counter.Errors()
	copied.Secret = r.Secret
	return &copied, warnings, nil
}

// shortKey is the length in bytes up to which 2^32 steps are enough to compute a key
// from murmur2 and crc32.
const shortKey = 8

// recoverable returns a sentence about the keys that can be computed from their
// digests, empty if there are none.
func (p *Profile) recoverable(h *partition.Hidden) string {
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
	return fmt.Sprintf("%s, which can be computed from their hashes for %s: %d of %d; give the file to nobody who must not know them, "+
		"or replace the keys before, as by an HMAC, which places them elsewhere; a single hash, as with --hashes murmur2, still gives keys of up to 4 bytes and small numbers away",
		kind, hashNames(h), short, keys)
}
