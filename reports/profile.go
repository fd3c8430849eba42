package reports

import (
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench/profile"
)

// Limits of what a page for people shows of a profile.
const (
	profileKeys       = 10
	profilePartitions = 24
	profileTenants    = 10
)

// Profile writes a profile: in JSON all of it, which every command takes for keys;
// in text and Markdown its totals, the heaviest keys and tenants, the tail, the
// partitions and when records were written; in CSV the keys that it lists.
func Profile(w io.Writer, f Format, p *profile.File) error {
	switch f {
	case JSON:
		return WriteJSON(w, p)
	case CSV:
		return profileTop(p, f, len(p.TopKeys)).Write(w, f)
	case Bench:
		return errors.New("bench holds figures of spread and churn: a profile has none")
	}
	tables := []*Table{profileTop(p, f, profileKeys)}
	if len(p.TopTenants) > 0 {
		tables = append(tables, profileTenantTable(p, f))
	}
	if len(p.Partitions) > 0 {
		tables = append(tables, profilePartitionTable(p, f))
	}
	if p.Timeline != nil {
		line, err := p.Timeline.Timeline()
		if err != nil {
			return err
		}
		tables = append(tables, profileTimes(p, line, f))
	}
	return writeTables(w, f, tables)
}

// ProfileTitle says how much there is: "keys.csv: 100 records in 4 keys".
func ProfileTitle(p *profile.File) string {
	title := fmt.Sprintf("%s in %s", Plural(p.Records, "record"), Plural(int64(p.Keys), "key"))
	if p.Bytes > 0 {
		title += ", " + Bytes(p.Bytes)
	}
	if p.Tenants > 0 {
		title += ", " + Plural(int64(p.Tenants), "tenant")
	}
	switch len(p.Sources) {
	case 0:
	case 1:
		title = p.Sources[0].Name + ": " + title
	default:
		title = Plural(int64(len(p.Sources)), "source") + ": " + title
	}
	return title
}

// profileTop has the heaviest keys and, as far as they are not all shown, the rest.
func profileTop(p *profile.File, f Format, most int) *Table {
	t := &Table{
		Title:   ProfileTitle(p),
		Columns: []Column{{Name: "key"}, {Name: "records", Key: "count", Right: true}, {Name: "share", Right: true}},
	}
	hasBytes, hasTenants := p.Bytes > 0, p.Tenants > 0
	if hasBytes {
		t.Columns = append(t.Columns, Column{Name: "bytes", Right: true})
	}
	if hasTenants {
		t.Columns = append(t.Columns, Column{Name: "tenant"})
	}
	if p.RecordsError > 0 {
		t.Columns = append(t.Columns, Column{Name: "of them in doubt", Key: "recordsError", Right: true})
	}
	row := func(name string, records, bytes, doubt int64, tenant string) {
		cells := []string{name, f.Count(records), f.Percent(part(records, p.Records))}
		if hasBytes {
			cells = append(cells, f.Bytes(bytes))
		}
		if hasTenants {
			cells = append(cells, tenant)
		}
		if p.RecordsError > 0 {
			cells = append(cells, f.Count(doubt))
		}
		t.Rows = append(t.Rows, cells)
	}
	shown := p.TopKeys[:min(most, len(p.TopKeys))]
	records, bytes, doubt := p.Records, p.Bytes, p.RecordsError
	for _, k := range shown {
		row(keyTextCell(k.KeyText), k.Records, k.Bytes, k.RecordsError, k.Tenant)
		records, bytes, doubt = records-k.Records, bytes-k.Bytes, doubt-k.RecordsError
	}
	if rest := p.Keys - len(shown); rest > 0 && f != CSV {
		row(Plural(int64(rest), "other key"), records, bytes, doubt, "")
		heaviest := p.Tail.RecordsMax
		if len(shown) < len(p.TopKeys) {
			heaviest = p.TopKeys[len(shown)].Records
		}
		t.Notes = append(t.Notes, fmt.Sprintf("the heaviest of the other keys has %s", Plural(heaviest, "record")))
	}
	if p.RecordsError > 0 {
		t.Notes = append(t.Notes, fmt.Sprintf("counts are upper bounds: up to %s (%s) are in doubt", Plural(p.RecordsError, "record"), Percent(part(p.RecordsError, p.Records))))
	}
	if r := p.Redacted; r != nil {
		var names []string
		for _, h := range r.Hashes {
			names = append(names, h.Name)
		}
		t.Notes = append(t.Notes, fmt.Sprintf("redacted: the keys are known by their hashes for %s alone, with key encoding %s", commas(names), r.KeyEncoding))
	}
	t.Notes = append(t.Notes, "Measured: counted from the sources.")
	return t
}

// part returns a share, NaN of nothing.
func part(n, of int64) float64 {
	if of == 0 {
		return math.NaN()
	}
	return float64(n) / float64(of)
}

func profileTenantTable(p *profile.File, f Format) *Table {
	t := &Table{
		Title:   "tenants",
		Columns: []Column{{Name: "tenant"}, {Name: "keys", Right: true}, {Name: "records", Right: true}, {Name: "share", Right: true}},
	}
	for _, tenant := range p.TopTenants[:min(profileTenants, len(p.TopTenants))] {
		name := tenant.Tenant
		if name == "" {
			name = "(none)"
		}
		t.Rows = append(t.Rows, []string{name, f.Count(int64(tenant.Keys)), f.Count(tenant.Records), f.Percent(part(tenant.Records, p.Records))})
	}
	if more := p.Tenants - len(t.Rows); more > 0 {
		t.Notes = append(t.Notes, Plural(int64(more), "other tenant"))
	}
	return t
}

// profilePartitionTable has what was read from each partition, of many the heaviest.
func profilePartitionTable(p *profile.File, f Format) *Table {
	t := &Table{
		Title:   "partitions that records were read from",
		Columns: []Column{{Name: "partition", Right: true}, {Name: "records", Right: true}, {Name: "share", Right: true}},
	}
	list, known := p.Partitions, int64(0)
	for _, total := range list {
		known += total.Records
	}
	if len(list) > profilePartitions {
		list = slices.Clone(list)
		slices.SortStableFunc(list, func(a, b profile.PartitionTotal) int {
			switch {
			case a.Records > b.Records:
				return -1
			case a.Records < b.Records:
				return 1
			}
			return 0
		})
		t.Notes = append(t.Notes, fmt.Sprintf("the heaviest %d of %s", profilePartitions, Plural(int64(len(list)), "partition")))
		list = list[:profilePartitions]
	}
	for _, total := range list {
		t.Rows = append(t.Rows, []string{f.Count(int64(total.Partition)), f.Count(total.Records), f.Percent(part(total.Records, known))})
	}
	if unknown := p.Records - known; unknown > 0 {
		t.Notes = append(t.Notes, fmt.Sprintf("of %s the partition is not known", Plural(unknown, "record")))
	}
	return t
}

// profileTimes says when records were written.
func profileTimes(p *profile.File, line *profile.Timeline, f Format) *Table {
	width := time.Duration(line.Width) * time.Second
	peak, known := 0, int64(0)
	for i, records := range line.Records {
		known += records
		if records > line.Records[peak] {
			peak = i
		}
	}
	last := len(line.Records)
	t := &Table{
		Title: "when records were written",
		Columns: []Column{
			{Name: "from"}, {Name: "to"}, {Name: "records", Right: true}, {Name: "records/s", Right: true}, {Name: "span"},
		},
	}
	row := func(from, to int, records int64, what string) {
		span := float64(to-from) * width.Seconds()
		t.Rows = append(t.Rows, []string{timeCell(line.Start(from)), timeCell(line.Start(to)), f.Count(records), rate(float64(records) / span), what})
	}
	row(0, last, known, "all")
	row(peak, peak+1, line.Records[peak], "peak of "+Plural(int64(last), "bucket"))
	t.Notes = append(t.Notes, fmt.Sprintf("buckets of %s; times in UTC", TimeWidth(line.Width)))
	if unknown := p.Records - known; unknown > 0 {
		t.Notes = append(t.Notes, fmt.Sprintf("of %s the time is not known", Plural(unknown, "record")))
	}
	return t
}

func timeCell(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// rate writes records per second.
func rate(x float64) string {
	switch {
	case x >= math.MaxInt64: // as many records as there can be, in one second
		return Count(math.MaxInt64)
	case x >= 100:
		return Count(int64(math.Round(x)))
	}
	return fmt.Sprintf("%.3g", x)
}

// TimeWidth writes a whole number of seconds, such as the width of buckets, in the
// largest unit that fits: "5 minutes".
func TimeWidth(seconds int64) string {
	for _, unit := range []struct {
		seconds int64
		name    string
	}{{86400, "day"}, {3600, "hour"}, {60, "minute"}} {
		if seconds%unit.seconds == 0 {
			return Plural(seconds/unit.seconds, unit.name)
		}
	}
	return Plural(seconds, "second")
}

// SavedProfile is a profile, which is a key source and a result in one.
type SavedProfile struct{ *profile.File }

// Write renders the profile, see [Profile].
func (s SavedProfile) Write(w io.Writer, f Format) error {
	if f == JSON {
		return errOriginal
	}
	return Profile(w, f, s.File)
}

// loadProfile reads a profile, and refuses what other commands refuse.
func loadProfile(text []byte) (Result, error) {
	p, err := profile.Parse(text)
	if err != nil {
		return nil, explainedError{fmt.Errorf("%w: the file was changed or damaged: make it again with keyspread merge", err)}
	}
	return SavedProfile{p}, nil
}

func (s SavedProfile) heading() string { return "Keys: " + ProfileTitle(s.File) }

func (s SavedProfile) facts() []string {
	var names []string
	for _, source := range s.Sources {
		names = append(names, source.Name)
	}
	facts := []string{s.Basis}
	if len(names) > 0 {
		facts = append([]string{"made from " + commas(names)}, facts...)
	}
	return facts
}

func (s SavedProfile) summary() []string {
	said := ProfileTitle(s.File)
	if len(s.TopKeys) > 0 && s.Records > 0 {
		said += fmt.Sprintf("; the heaviest key has %s of the records", Percent(part(s.TopKeys[0].Records, s.Records)))
	}
	return []string{said}
}
