package views

import (
	"cmp"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"hash"
	"slices"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/detect"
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

// Member returns the pseudonym of a member of a consumer group: "member-" and 16 hexadecimal digits.
func (r *Redactor) Member(id string) string { return r.pseudonym("member", id) }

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

// Churns redacts the changes in place.
func (r *Redactor) Churns(changes []*placement.Churn) {
	for _, c := range changes {
		for i, k := range c.TopMoved {
			c.TopMoved[i].KeyText = r.Key(k.KeyText)
		}
	}
}

// Outcome redacts the results and their scenario in place.
func (r *Redactor) Outcome(o *bench.Outcome) {
	if r == nil {
		return
	}
	for _, result := range o.Results {
		for i, k := range result.WorstKeys {
			result.WorstKeys[i].KeyText = r.Key(k.KeyText)
		}
		for i, t := range result.TenantDelays {
			result.TenantDelays[i].Tenant = r.Tenant(t.Tenant)
		}
		for i, k := range result.HeavyKeys {
			result.HeavyKeys[i].KeyText = r.Key(k.KeyText)
		}
		for _, h := range []*bench.Heaviest{result.Heaviest, result.MostLagged} {
			if h != nil && h.TopKey != nil {
				h.TopKey.KeyText = r.Key(h.TopKey.KeyText)
			}
		}
	}
	o.Rename(bench.Renaming{Key: r.Name, Tenant: r.Tenant})
}

// Detection returns a redacted copy of d.
func (r *Redactor) Detection(d detect.Detection) detect.Detection {
	if r == nil {
		return d
	}
	d.SplitKeys = slices.Clone(d.SplitKeys)
	for i, k := range d.SplitKeys {
		d.SplitKeys[i].Key = r.Name(k.Key)
	}
	return d
}
