package views

import (
	"cmp"
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench/profile"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports"
)

// Profile summarises a key profile. It returns an error if the profile's timeline is corrupt.
func Profile(p *profile.File) (*reports.Document, error) {
	var sources []string
	for _, s := range p.Sources {
		sources = append(sources, s.Name)
	}
	var csv reports.Table
	d := &reports.Document{
		Title: "Key profile", Result: p, Rows: csv.Each, Basis: join(" from ", "Counted", list(sources, 4)) + ".",
	}
	d.Summarize("The profile has %s and %s.", units.Plural(p.Records, "record"), units.Plural(p.Keys, "key"))
	name := keyName
	if s := profile.CombinedScan(p.Sources); s != nil {
		summarizeSavedScan(d, p, s)
		name = keyNamer(p, savedEncoding(s))
	}
	for _, k := range p.TopKeys {
		csv.Add(text("key", name(k.KeyText)), count("count", k.Records), share("share", fraction(k.Records, p.Records)),
			size("bytes", k.Bytes).If(p.Bytes > 0), text("tenant", k.Tenant))
	}
	d.Table("").Rows = first(csv.Rows, 10)
	tenantTable(d.VerboseTable(""), p, 10)
	t := d.VerboseTable("Partitions in the input")
	for _, n := range p.Partitions {
		t.Add(count("partition", n.Partition), count("records", n.Records))
	}
	return d, profileDetails(d, p, name)
}

func tenantTable(t *reports.Table, p *profile.File, rows int) {
	t.Title = "Largest of " + units.Plural(p.Tenants, "tenant")
	for _, n := range first(p.TopTenants, rows) {
		t.Add(text("tenant", cmp.Or(n.Tenant, "(none)")), count("keys", n.Keys), count("records", n.Records),
			share("share", fraction(n.Records, p.Records)))
	}
}

func profileDetails(d *reports.Document, p *profile.File, name func(partition.KeyText) string) error {
	if s := profile.CombinedScan(p.Sources); s != nil {
		showScan(d, p, s)
	}
	if p.Timeline == nil {
		return nil
	}
	timeline, err := p.Timeline.Timeline()
	if err != nil {
		return err
	}
	if len(timeline.Records) > 0 {
		showTimeline(d, timeline)
		showHotKeys(d, timeline, p.Timeline.HotKeys, name)
	}
	return nil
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
	c := &reports.Chart{
		Name: "timeline", Title: "Record rate over time", Subtitle: d.Basis,
		X: axis("time since "+start(0), units.KindSeconds),
		Y: axis("rate in windows of "+units.FormatSeconds(width), units.KindRate),
	}
	// Long timelines are thinned to about 1,000 points. Taking the maximum keeps the peaks.
	step := len(t.Records)/1000 + 1
	for i := 0; i < len(t.Records); i += step {
		c.AddPoint("records", float64(i)*width, float64(slices.Max(first(t.Records[i:], step)))/width)
	}
	d.AddChart(c)
}

// showHotKeys lists the keys with the highest rates in any window.
func showHotKeys(d *reports.Document, t *traffic.Timeline, keys []profile.HotKey, name func(partition.KeyText) string) {
	keys = slices.Clone(keys)
	slices.SortStableFunc(keys, func(a, b profile.HotKey) int { return cmp.Compare(b.Records, a.Records) })
	table, shown := d.Table("Highest rates of single keys, in windows of "+units.FormatSeconds(float64(t.Width))), map[int]bool{}
	for _, k := range keys {
		if !shown[k.Index] && len(shown) < 3 {
			shown[k.Index] = true
			table.Add(text("key", name(k.KeyText)), text("window", t.Start(k.Bucket).Format(time.RFC3339)),
				rate("rate", float64(k.Records)/float64(t.Width)), share("share", fraction(k.Records, t.Records[k.Bucket])))
		}
	}
}
