package views

import (
	"cmp"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"hash"
	"slices"

	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/profile"
	"github.com/keyspread/keyspread/partition"
)

// A Redactor replaces keys and tenant names in results with pseudonyms. It is not safe for
// concurrent use. Except for Name and Tenant, the methods of a nil Redactor change nothing.
type Redactor struct{ mac hash.Hash }

// NewRedactor returns a redactor that derives pseudonyms with HMAC-SHA256. Equal secrets give equal
// pseudonyms. An empty secret selects a random one.
func NewRedactor(secret string) *Redactor {
	return &Redactor{hmac.New(sha256.New, []byte(cmp.Or(secret, rand.Text())))}
}

// Name returns the pseudonym of a key: "key-" and 16 hexadecimal digits.
func (r *Redactor) Name(key string) string { return r.pseudonym("key", key) }

// Tenant returns the pseudonym of a tenant: "tenant-" and 16 hexadecimal digits.
func (r *Redactor) Tenant(name string) string { return r.pseudonym("tenant", name) }

func (r *Redactor) pseudonym(kind, name string) string {
	r.mac.Reset()
	r.mac.Write([]byte(kind + "\x00" + name))
	return kind + "-" + hex.EncodeToString(r.mac.Sum(nil)[:8])
}

// Key redacts a key. The null key and the empty key reveal nothing and stay unchanged.
func (r *Redactor) Key(k partition.KeyText) partition.KeyText {
	key, err := k.Bytes()
	if r == nil || err == nil && len(key) == 0 {
		return k
	}
	return partition.TextOf(r.Name(string(key)))
}

// Spreads redacts the results in place.
func (r *Redactor) Spreads(results []*placement.Spread) {
	if r == nil {
		return
	}
	for _, s := range results {
		for i, k := range s.TopKeys {
			s.TopKeys[i].KeyText = r.Key(k.KeyText)
		}
		if s.HotKey != nil {
			s.HotKey.KeyText = r.Key(s.HotKey.KeyText)
		}
		for i, t := range s.Tenants {
			s.Tenants[i].Tenant = r.Tenant(t.Tenant)
		}
		s.Classify() // The reason for the verdict names the hot key.
	}
}

// Profile redacts the summary of a profile in place, and removes its table of keys. The result is for [Profile] and
// [Scan] to show with raw keys, and cannot be loaded again. The keys of a scan are first decoded with e or, if e is
// raw, with the saved encoding, so that they get the same pseudonyms as in other results.
func (r *Redactor) Profile(p *profile.File, e partition.KeyEncoding) {
	if r == nil {
		return
	}
	if s := profile.CombinedScan(p.Sources); s == nil || s.KeyField != "" {
		e = partition.Raw
	} else if e == partition.Raw {
		e = savedEncoding(s)
	}
	redact := func(k *partition.KeyText) {
		if key, _ := k.Bytes(); key != nil {
			*k = r.Key(partition.TextOf(e.Text(key)))
		}
	}
	for i := range p.TopKeys {
		k := &p.TopKeys[i]
		redact(&k.KeyText)
		if k.Tenant != "" {
			k.Tenant = r.Tenant(k.Tenant)
		}
	}
	for i, t := range p.TopTenants {
		if t.Tenant != "" {
			p.TopTenants[i].Tenant = r.Tenant(t.Tenant)
		}
	}
	if p.Timeline != nil {
		for i := range p.Timeline.HotKeys {
			redact(&p.Timeline.HotKeys[i].KeyText)
		}
	}
	for i, source := range p.Sources {
		if source.Scan != nil {
			s := *source.Scan
			s.KeyEncoding, s.Group = "", r.group(s.Group)
			p.Sources[i].Scan = &s
		}
	}
	if p.Sampling != nil {
		p.Sampling = new(*p.Sampling)
		p.Sampling.Sketch = nil
	}
	p.Schema, p.Checksum, p.Block = "", "", nil
}

// group returns a copy without member IDs, which often contain host names.
func (r *Redactor) group(g *profile.Group) *profile.Group {
	if g == nil {
		return nil
	}
	copied := &profile.Group{Name: g.Name, State: g.State, Partitions: slices.Clone(g.Partitions)}
	for _, id := range g.Members {
		copied.Members = append(copied.Members, r.pseudonym("member", id))
	}
	slices.Sort(copied.Members)
	for i, p := range g.Partitions {
		if p.Member != "" {
			copied.Partitions[i].Member = r.pseudonym("member", p.Member)
		}
	}
	return copied
}

// Churns redacts the changes in place.
func (r *Redactor) Churns(changes []*placement.Churn) {
	for _, c := range changes {
		for i, k := range c.TopMoved {
			c.TopMoved[i].KeyText = r.Key(k.KeyText)
		}
	}
}
