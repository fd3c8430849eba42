package scancmd

import (
	"cmp"
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/profile"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/layout"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports"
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

// SummarizeProfile extracts the summary of a profile. It decodes the keys of a scan with e or, if e is raw, with the
// saved encoding. It fails if the timeline is corrupt.
func SummarizeProfile(p *profile.File, e partition.KeyEncoding) (_ *ProfileSummary, err error) {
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

// MergeView shows a profile, or its summary.
func MergeView(r *MergeResult) *reports.Document {
	if r.File != nil {
		return &reports.Document{Result: r.File}
	}
	p := r.Summary
	var csv reports.Table
	d := &reports.Document{
		Title: "Key profile", Result: p, Rows: csv.Each, Basis: words.Join(" from ", "Counted", words.List(p.Sources, 4)) + ".",
	}
	d.Summarize("The profile has %s and %s.", units.Plural(p.Records, "record"), units.Plural(p.Keys, "key"))
	if p.Scan != nil {
		summarizeSavedScan(d, p)
	}
	for _, k := range p.TopKeys {
		csv.Add(cell.Text("key", words.NameInCell(k.Key)), cell.Count("count", k.Records), cell.Share("share", words.Fraction(k.Records, p.Records)),
			cell.Size("bytes", k.Bytes).If(p.Bytes > 0), cell.Text("tenant", k.Tenant.Reveal()))
	}
	d.Table("").Rows = layout.First(csv.Rows, 10)
	tenantTable(d.VerboseTable(""), p, 10)
	t := d.VerboseTable("Partitions in the input")
	for _, n := range p.Partitions {
		t.Add(cell.Count("partition", n.Partition), cell.Count("records", n.Records))
	}
	profileDetails(d, p)
	return d
}

func tenantTable(t *reports.Table, p *ProfileSummary, rows int) {
	t.Title = "Largest of " + units.Plural(p.Tenants, "tenant")
	for _, n := range layout.First(p.TopTenants, rows) {
		t.Add(cell.Text("tenant", cmp.Or(n.Tenant.Reveal(), "(none)")), cell.Count("keys", n.Keys), cell.Count("records", n.Records),
			cell.Share("share", words.Fraction(n.Records, p.Records)))
	}
}

func profileDetails(d *reports.Document, p *ProfileSummary) {
	if p.Scan != nil {
		showScan(d, p)
	}
	if p.Timeline != nil && len(p.Timeline.Records) > 0 {
		showTimeline(d, p.Timeline)
		showPeaks(d, p.Timeline, p.Peaks)
	}
}

func showTimeline(d *reports.Document, t *traffic.Timeline) {
	start := func(bucket int) string { return t.Start(bucket).UTC().Format(time.RFC3339) }
	width, peak := float64(t.Width), slices.Max(t.Records)
	var total int64
	for _, records := range t.Records {
		total += records
	}
	d.Note("The mean rate is %s, from %s to %s.", units.FormatRate(float64(total)/width/float64(len(t.Records))),
		start(0), start(len(t.Records)))
	d.Note("The peak rate is %s, in the %s window that starts at %s.", units.FormatRate(float64(peak)/width),
		units.FormatSeconds(width), start(slices.Index(t.Records, peak)))
}

// showPeaks lists the keys with the highest rates in any window.
func showPeaks(d *reports.Document, t *traffic.Timeline, peaks []keyPeak) {
	peaks = slices.Clone(peaks)
	slices.SortStableFunc(peaks, func(a, b keyPeak) int { return cmp.Compare(b.Records, a.Records) })
	table := d.Table("Highest rates of single keys, in windows of " + units.FormatSeconds(float64(t.Width)))
	shown := map[partition.Name]bool{}
	for _, k := range peaks {
		if !shown[k.Key] && len(shown) < 3 {
			shown[k.Key] = true
			table.Add(cell.Text("key", words.NameInCell(k.Key)), cell.Text("window", t.Start(k.Bucket).Format(time.RFC3339)),
				cell.Rate("rate", float64(k.Records)/float64(t.Width)), cell.Share("share", words.Fraction(k.Records, t.Records[k.Bucket])))
		}
	}
}
