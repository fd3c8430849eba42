package profile

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
)

// Schema identifies the file format and its version.
const Schema = "keyspread/profile/v1"

const profileVersion = 1

// DefaultTopKeys is the default length of [File.TopKeys].
const DefaultTopKeys = 100

const topTenants = 100

// A File is the JSON form of a [Profile]: a readable summary and a compressed block with all keys.
// The checksum detects edits and corruption, but does not authenticate the file.
type File struct {
	Schema       string `json:"schema"`
	Basis        string `json:"basis"`
	Records      int64  `json:"records"`
	Keys         int    `json:"keys"`         // number of distinct keys; estimated if Sampling is set
	Bytes        int64  `json:"bytes"`        // 0 if unknown
	RecordsError int64  `json:"recordsError"` // maximum overcount; 0 if all counts are exact
	Tenants      int    `json:"tenants"`      // number of distinct tenants; 0 if unknown

	// Redacted is only in the first profiles, where it is null unless the block has hashes in place of keys.
	Redacted json.RawMessage `json:"redacted,omitempty"`

	TopKeys    []Key          `json:"topKeys"`    // heaviest first
	Tail       Tail           `json:"tail"`       // all remaining keys
	TopTenants []Tenant       `json:"topTenants"` // up to 100, heaviest first; "" means no tenant
	Partitions []traffic.Load `json:"partitions"` // ascending; empty if unknown
	Timeline   *TimelineFile  `json:"timeline"`   // null if no time is known
	Sources    []Source       `json:"sources"`

	Producer *Producer `json:"producer,omitempty"` // detected from the partitions

	Sampling *keytable.Sampling `json:"sampling,omitempty"` // set if the block omits keys

	Checksum   string `json:"checksum"`   // of all other fields; see checksum.go
	BlockBytes int64  `json:"blockBytes"` // uncompressed size of Block
	Block      []byte `json:"block"`      // all keys; see block.go
}

// A Key is one of the heaviest keys.
type Key struct {
	partition.KeyText
	Records      int64   `json:"records"`
	RecordsError int64   `json:"recordsError"` // maximum overcount
	Bytes        int64   `json:"bytes"`
	Share        float64 `json:"share"` // share of all records, 0 to 1
	Tenant       string  `json:"tenant,omitempty"`
}

// A Tail summarises the keys that are not in [File.TopKeys].
type Tail struct {
	Keys       int   `json:"keys"`
	Records    int64 `json:"records"`
	Bytes      int64 `json:"bytes"`
	RecordsMax int64 `json:"recordsMax"` // largest count of one key
}

// A Tenant is one of the heaviest tenants.
type Tenant struct {
	Tenant  string  `json:"tenant"` // valid UTF-8
	Keys    int     `json:"keys"`
	Records int64   `json:"records"`
	Bytes   int64   `json:"bytes"`
	Share   float64 `json:"share"` // share of all records, 0 to 1
}

// A TimelineFile is the JSON form of a [traffic.Timeline].
type TimelineFile struct {
	Start         string  `json:"start"` // start of the first bucket, RFC 3339
	BucketSeconds int64   `json:"bucketSeconds"`
	Records       []int64 `json:"records"` // per bucket
	Bytes         []int64 `json:"bytes"`   // per bucket

	HotKeys []HotKey `json:"hotKeys,omitempty"` // see Timeline.HotKeys
}

// A HotKey is the JSON form of a [traffic.BucketKey].
type HotKey struct {
	Bucket int `json:"bucket"` // index in Timeline.Records
	partition.KeyText
	Index   int   `json:"index"` // in Profile.Keys
	Records int64 `json:"records"`
	Bytes   int64 `json:"bytes,omitempty"`
}

// Timeline converts t to a [traffic.Timeline]. It fails if a field is invalid.
func (t *TimelineFile) Timeline() (*traffic.Timeline, error) {
	if t.BucketSeconds < 1 {
		return nil, fmt.Errorf("timeline.bucketSeconds is %d: want 1 or more", t.BucketSeconds)
	}
	start, err := time.Parse(time.RFC3339, t.Start)
	if err != nil || start.Unix()%t.BucketSeconds != 0 || t.Start != timeText(start.Unix()) {
		return nil, fmt.Errorf("timeline.start is %.60q: want a multiple of bucketSeconds %d since 1970, "+
			"as in 2026-12-01T13:00:00Z", t.Start, t.BucketSeconds)
	}
	timeline := &traffic.Timeline{Width: t.BucketSeconds, First: start.Unix() / t.BucketSeconds, Records: t.Records,
		Bytes: t.Bytes}
	if len(t.Bytes) != len(t.Records) {
		return nil, fmt.Errorf("timeline.bytes has %d buckets, records %d", len(t.Bytes), len(t.Records))
	}
	for i, k := range t.HotKeys {
		if min(k.Bucket, k.Index) < 0 || min(k.Records, k.Bytes) < 0 || k.Bucket >= len(t.Records) {
			return nil, fmt.Errorf("timeline.hotKeys[%d] is out of range", i)
		}
		timeline.AddHotKey(traffic.BucketKey{Bucket: k.Bucket, Key: k.Index, Records: k.Records, Bytes: k.Bytes})
	}
	return timeline, nil
}

// File returns the JSON form with the given number (0 or more) of top keys. It fails unless the keys are raw.
func (p *Profile) File(topKeys int) (*File, error) {
	f := &File{
		Schema: Schema, Basis: "measured", Producer: p.Producer, Sampling: p.Keys.Sampling(),
		Partitions: append([]traffic.Load{}, p.Partitions...), Sources: append([]Source{}, p.Sources...),
	}
	for i, s := range f.Sources { // Invalid UTF-8 would not survive JSON.
		s.Name = validText(s.Name)
		s.Findings = slices.Clone(s.Findings)
		for j, found := range s.Findings {
			s.Findings[j].Subject = validText(found.Subject)
			s.Findings[j].Other = validText(found.Other)
			s.Findings[j].Description = validText(found.Description)
			s.Findings[j].With = validText(found.With)
			s.Findings[j].Without = validText(found.Without)
		}
		f.Sources[i] = s
	}
	if p.Encoding != partition.Raw {
		return nil, fmt.Errorf("cannot save keys with key encoding %v; use %v", p.Encoding, partition.Raw)
	}
	if t := p.Timeline; t != nil {
		f.Timeline = &TimelineFile{Start: timeText(t.First * t.Width), BucketSeconds: t.Width, Records: t.Records,
			Bytes: t.Bytes}
		for _, k := range t.HotKeys(p.Keys) {
			f.Timeline.HotKeys = append(f.Timeline.HotKeys, HotKey{
				Bucket: k.Bucket, KeyText: p.Keys.Text(k.Key, partition.Raw), Index: k.Key, Records: k.Records, Bytes: k.Bytes,
			})
		}
	}

	f.summarise(p, topKeys)
	var err error
	if f.Block, f.BlockBytes, err = encodeBlock(p, f.shape()); err != nil {
		return nil, err
	}
	f.Checksum, err = f.sum()
	return f, err
}

// SavedFindings are findings in the form that version 1 of the format prescribes: the severity is a number, and is
// left out for a warning.
type SavedFindings []finding.Finding

// MarshalJSON implements json.Marshaler.
func (list SavedFindings) MarshalJSON() ([]byte, error) {
	type saved struct {
		Code     finding.Code `json:"code"` // repeated here in order to stay first
		Severity int          `json:"severity,omitzero"`
		finding.Finding
	}
	var numbered []saved
	for _, f := range list {
		numbered = append(numbered, saved{f.Code, int(f.Severity), f})
	}
	return json.Marshal(numbered)
}

func (f *File) shape() blockShape {
	return blockShape{bytes: f.Bytes > 0, sampled: f.Sampling != nil, overcounted: f.overcounted(), tenants: f.Tenants > 0}
}

// overcounted reports whether f is one of the first profiles, and says by how much each count may be too high. That
// part of a count may belong to other keys, so it is read as the extra records of a sample.
func (f *File) overcounted() bool {
	return f.Redacted != nil && f.Sampling == nil && f.RecordsError > 0
}

func validText(text string) string { return strings.ToValidUTF8(text, "\uFFFD") }

// summarise sets the fields that are derived from the keys.
func (f *File) summarise(p *Profile, topKeys int) {
	keys := p.Keys
	f.Keys = keys.Distinct()
	f.Records, f.Bytes = keys.Total()
	for i := range keys.Len() {
		f.RecordsError += p.Keys.Extra(i).Records
	}
	f.TopKeys = []Key{}
	f.Tail = Tail{Keys: f.Keys, Records: f.Records, Bytes: f.Bytes}
	for rank, i := range traffic.Largest(topKeys+1, keys.Len(), p.counted) {
		records, bytes := keys.Counted(i)
		if rank == topKeys || keys.IsUnlisted(i) {
			f.Tail.RecordsMax = records
			break
		}
		f.Tail.Keys--
		f.Tail.Records -= records
		f.Tail.Bytes -= bytes
		f.TopKeys = append(f.TopKeys, Key{
			KeyText: keys.Text(i, partition.Raw), Records: records,
			RecordsError: p.Keys.Extra(i).Records + records - keys.Records(i),
			Bytes:        bytes, Share: f.share(records), Tenant: validText(keys.Tenant(i)),
		})
	}
	f.summariseTenants(keys)
}

func (f *File) summariseTenants(keys *keytable.Table) {
	var tenants []*Tenant
	byName := map[string]*Tenant{}
	var loads []keytable.TenantLoad
	for i := range keys.Len() {
		loads = tenantLoads(keys, i, loads) // The order decides ties, and a reader must come to the same summary.
		for _, load := range loads {
			t := byName[load.Tenant]
			if t == nil {
				t = &Tenant{Tenant: validText(load.Tenant)}
				byName[load.Tenant] = t
				tenants = append(tenants, t)
			}
			t.Keys += keys.RepresentsFor(i, load)
			t.Records += load.Records
			t.Bytes += load.Bytes
		}
	}
	delete(byName, "")
	f.Tenants = len(byName)
	f.TopTenants = []Tenant{}
	if f.Tenants == 0 {
		return
	}
	for _, i := range traffic.Largest(topTenants, len(tenants), func(i int) int64 { return tenants[i].Records }) {
		tenants[i].Share = f.share(tenants[i].Records)
		f.TopTenants = append(f.TopTenants, *tenants[i])
	}
}

func (f *File) share(records int64) float64 {
	return float64(records) / float64(max(f.Records, 1))
}

func timeText(second int64) string { return time.Unix(second, 0).UTC().Format(time.RFC3339) }
