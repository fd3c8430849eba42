package scancmd

import (
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/profile"
	"github.com/keyspread/keyspread/partition"
)

// A ProfileSummary is the part of a saved profile that people read. Unlike the file, it holds keys, tenants and group
// members only as names, so it can be redacted.
type ProfileSummary struct {
	Sources []string `json:"sources"`
	Records int64    `json:"records"`
	Keys    int      `json:"keys"`
	Bytes   int64    `json:"bytes"`
	Tenants int      `json:"tenants"`

	TopKeys    []profileKey    `json:"topKeys"`
	TopTenants []profileTenant `json:"topTenants"`
	Partitions []traffic.Load  `json:"partitions"`
	Client     string          `json:"client,omitempty"` // the preset that explains the partitions

	Timeline *traffic.Timeline `json:"-"`
	Peaks    []keyPeak         `json:"-"`

	Scan  *profile.Scan `json:"scan,omitempty"` // without its group
	Group *scanGroup    `json:"group,omitempty"`
}

type profileKey struct {
	Key     partition.Name `json:"key"`
	Tenant  partition.Name `json:"tenant,omitzero"`
	Records int64          `json:"records"`
	Bytes   int64          `json:"bytes"`
}

type profileTenant struct {
	Tenant  partition.Name `json:"tenant"`
	Keys    int            `json:"keys"`
	Records int64          `json:"records"`
}

// A keyPeak is the load of a key in one bucket of a timeline.
type keyPeak struct {
	Key     partition.Name
	Bucket  int
	Records int64
}

// summarizeProfile extracts the summary of a profile. It decodes the keys of a scan with e or, if e is raw, with the
// saved encoding. It fails if the timeline is corrupt.
func summarizeProfile(p *profile.File, e partition.KeyEncoding) (_ *ProfileSummary, err error) {
	s := &ProfileSummary{Records: p.Records, Keys: p.Keys, Bytes: p.Bytes, Tenants: p.Tenants, Partitions: p.Partitions}
	for _, source := range p.Sources {
		s.Sources = append(s.Sources, source.Name)
	}
	if p.Producer != nil && p.Producer.Exact {
		s.Client = p.Producer.Client
	}
	if s.Scan = profile.CombinedScan(p.Sources); s.Scan != nil {
		s.Group = newScanGroup(s.Scan.Group)
		s.Scan.Group = nil
	}
	if s.Scan == nil || s.Scan.KeyField != "" {
		e = partition.Raw
	} else if e == partition.Raw {
		e = savedEncoding(s.Scan)
	}
	name := func(k partition.KeyText) partition.Name {
		if key, _ := k.Bytes(); key != nil {
			return partition.KeyName(e.Text(key))
		}
		return partition.Name{}
	}
	for _, k := range p.TopKeys {
		s.TopKeys = append(s.TopKeys,
			profileKey{Key: name(k.KeyText), Tenant: partition.TenantName(k.Tenant), Records: k.Records, Bytes: k.Bytes})
	}
	for _, t := range p.TopTenants {
		s.TopTenants = append(s.TopTenants,
			profileTenant{Tenant: partition.TenantName(t.Tenant), Keys: t.Keys, Records: t.Records})
	}
	if p.Timeline == nil {
		return s, nil
	}
	for _, k := range p.Timeline.HotKeys {
		s.Peaks = append(s.Peaks, keyPeak{Key: name(k.KeyText), Bucket: k.Bucket, Records: k.Records})
	}
	s.Timeline, err = p.Timeline.Timeline()
	return s, err
}

// loadsKnown reports whether the partition totals of a scan represent the topic.
func (p *ProfileSummary) loadsKnown() bool {
	return len(p.Partitions) > 0 && !finding.Blocked(p.Scan.AllFindings())
}

// savedEncoding returns the encoding in which to show the keys of a saved scan.
func savedEncoding(s *profile.Scan) partition.KeyEncoding {
	e, _ := partition.ParseKeyEncoding(s.KeyEncoding) // It is raw if none was saved.
	if _, needsSchema := e.Schema(); needsSchema {
		return partition.Hex
	}
	return e
}

// A scanGroup is a [profile.Group] whose member IDs are names, because they often contain host names.
type scanGroup struct {
	Name    string           `json:"name"`
	State   string           `json:"state"`
	Members []partition.Name `json:"members"`
	Owners  []partition.Name `json:"owners"` // by partition
	Lags    []*int64         `json:"lags"`   // by partition
}

func newScanGroup(g *profile.Group) *scanGroup {
	if g == nil {
		return nil
	}
	named := &scanGroup{Name: g.Name, State: g.State}
	for _, id := range g.Members {
		named.Members = append(named.Members, partition.MemberName(id))
	}
	for _, p := range g.Partitions {
		named.Owners = append(named.Owners, partition.MemberName(p.Member))
		named.Lags = append(named.Lags, p.Lag)
	}
	return named
}
