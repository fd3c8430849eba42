package reports

import (
	"cmp"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/partition"
)

// SpreadSchema names the JSON form of spreads.
const SpreadSchema = "keyspread/spread/v1"

// Limits of what a page for people shows; CSV and JSON hold everything.
const (
	detailedResults = 4  // with more results the loads are not shown
	topKeyResults   = 12 // with more results the top keys and tenants are not shown
	reasonedResults = 32 // with more results the reasons of their verdicts are not shown
	detailedLoads   = 24 // with more partitions only the heaviest are shown
	heaviestLoads   = 10
	shownTenants    = 10 // the heaviest
)

// Spreads writes one or more spreads of the same keys: in text and Markdown a
// summary with the reasons of the verdicts, then the loads and the top keys; in
// CSV a row for each partition; in JSON everything; in Bench a line for each
// result. Of a sweep (see [bench.Spread.Compact]) text and Markdown show ranges of
// counts, CSV has a row for each result, and JSON says "loadsOmitted".
func Spreads(w io.Writer, f Format, results []*placement.Spread) error {
	switch f {
	case JSON:
		return WriteJSON(w, struct {
			Schema       string              `json:"schema"`
			LoadsOmitted bool                `json:"loadsOmitted,omitempty"`
			Results      []*placement.Spread `json:"results"`
		}{SpreadSchema, isSweep(results), results})
	case CSV:
		if isSweep(results) {
			return sweepCSV(results).Write(w, f)
		}
		return spreadLoads(results, f).Write(w, f)
	case Bench:
		var b benchFile
		b.spreads(results)
		return b.write(w)
	}
	if isSweep(results) {
		return sweepSummary(results, f).Write(w, f)
	}
	tables := []*Table{spreadSummary(results, f)}
	for _, r := range results {
		// A client that ignores keys has no load by key to show.
		if len(results) <= detailedResults && r.Imbalance != nil {
			tables = append(tables, spreadDetail(r, f))
			if len(r.Consumers) > 0 {
				tables = append(tables, consumerLags(r, f))
			}
		}
	}
	if len(results) <= topKeyResults && len(results[0].TopKeys) > 0 {
		tables = append(tables, topKeys(results, f))
	}
	if len(results) <= topKeyResults && len(results[0].Tenants) > 0 {
		tables = append(tables, tenantTable(results, f))
	}
	return writeTables(w, f, tables)
}

// spreadSummary has one row a result: the imbalance first, then the share of the
// top key, at the end the verdict, whose reason is a note.
func spreadSummary(results []*placement.Spread, f Format) *Table {
	first := results[0]
	t := &Table{
		Title: spreadsTitle(results),
		Columns: []Column{
			{Name: "client"}, {Name: "partitions", Right: true}, {Name: "imbalance", Right: true}, {Name: "of bytes", Right: true},
			{Name: "top key", Right: true}, {Name: "heaviest", Right: true}, {Name: "its share", Right: true},
			{Name: "CV", Right: true}, {Name: "by chance", Right: true}, {Name: "idle", Right: true}, {Name: "verdict"}, {Name: "noise or real"},
		},
	}
	var reasons, warnings []string
	untested := 0
	for _, r := range results {
		heaviest, share, verdict, idle := "n/a", math.NaN(), "n/a", "n/a"
		if r.Imbalance != nil {
			idle = f.Count(int64(r.Idle))
			h := slices.MaxFunc(r.Load, func(a, b placement.Load) int { return cmp.Compare(load(r, a), load(r, b)) })
			heaviest, share = fmt.Sprintf("%s %d", r.Unit, h.Partition), placedShare(r, load(r, h))
		}
		if r.Verdict != nil {
			verdict = string(*r.Verdict)
			reasons = append(reasons, fmt.Sprintf("%s, %d, %s: %s", r.Client, r.Partitions, verdict, r.Reason))
		}
		t.Rows = append(t.Rows, []string{
			r.Client, f.Count(int64(r.Partitions)), f.Ratio(value(r.Imbalance)), f.Ratio(value(r.BytesImbalance)), f.Percent(topShare(r)), heaviest, f.Percent(share),
			decimals(r.CV), decimals(r.CVExpected), idle, verdict, noiseOrReal(r),
		})
		for _, warning := range r.Warnings { // most are the same at every count
			warnings = append(warnings, r.Client+": "+warning)
		}
		if r.HotKey != nil && r.PlacementTest == nil && r.Basis != "measured" {
			untested++
		}
	}
	if len(results) > reasonedResults {
		reasons = []string{"--format json has the reason of each verdict"}
	}
	if untested > 0 {
		warnings = append(warnings, fmt.Sprintf("%s not compared with random placements: that is done for up to %d counts of up to %s partitions",
			Plural(int64(untested), "result"), placement.TestedCounts, f.Count(metrics.PlacementPartitionsMax)))
	}
	if !showsBytes(results) {
		dropColumn(t, "of bytes")
	}
	t.Notes = append(reasons, imbalanceNote(first)+"; by chance: the CV that hashing these keys at random gives; "+noiseNote+". "+basis(results...))
	if len(results) > detailedResults {
		warnings = append(warnings, fmt.Sprintf("loads per partition are shown for up to %d results; --format csv has them all", detailedResults))
	}
	t.Notes = append(t.Notes, unique(warnings)...)
	return t
}

// spreadsTitle says what was spread: of one source what [SpreadTitle] says, of
// several topics their names: "2 topics: orders, pay".
func spreadsTitle(results []*placement.Spread) string {
	if inputs := inputsOf(results); len(inputs) > 1 {
		return topicsTitle(inputs)
	}
	return SpreadTitle(results[0])
}

// inputsOf returns the inputs of spreads, each once.
func inputsOf(results []*placement.Spread) []string {
	var inputs []string
	for _, r := range results {
		inputs = append(inputs, r.Input)
	}
	return unique(inputs)
}

// topicsTitle counts and lists topics. A topic of which there are several groups is
// listed with each: "orders (billing)".
func topicsTitle(inputs []string) string {
	var topics []string
	for _, input := range inputs {
		topic, _, _ := strings.Cut(input, " (") // no topic has a space in its name
		topics = append(topics, topic)
	}
	return Plural(int64(len(unique(topics))), "topic") + ": " + commas(inputs)
}

// SpreadTitle says what was spread: "keys.csv: 100 records in 4 keys".
func SpreadTitle(r *placement.Spread) string {
	what := Plural(r.Records, "record")
	if r.By == placement.Bytes {
		what = Bytes(r.Bytes)
		if r.Records > 0 {
			what += " in " + Plural(r.Records, "record")
		}
	}
	if r.By == placement.Lag {
		what = "lag of " + what
	}
	title := what + ", keys unknown"
	if r.Keys > 0 {
		title = fmt.Sprintf("%s in %s", what, Plural(int64(r.Keys), "key"))
		if r.By == placement.Bytes {
			title = fmt.Sprintf("%s of %s", what, Plural(int64(r.Keys), "key"))
		}
	}
	if r.Input != "" {
		title = r.Input + ": " + title
	}
	return title
}

// load returns what a partition carries.
func load(r *placement.Spread, l placement.Load) int64 { return r.Of(l.Records, l.Bytes) }

// showsBytes reports whether the imbalance of bytes is to be shown beside that of
// records.
func showsBytes(results []*placement.Spread) bool {
	return slices.ContainsFunc(results, func(r *placement.Spread) bool { return r.By != placement.Bytes && r.BytesImbalance != nil })
}

// imbalanceNote defines the word, and the unit of loads where that is not records.
func imbalanceNote(r *placement.Spread) string {
	note := "imbalance: load of the heaviest partition / mean load"
	switch {
	case r.By == placement.Bytes:
		note += ", both in bytes, as all shares and CVs"
	case r.BytesImbalance != nil:
		note += "; of bytes: the same with bytes as the load"
	}
	return note
}

// basis says which results are measured and which are modelled.
func basis(results ...*placement.Spread) string {
	var measured []string
	for _, r := range results {
		if r.Basis != "modelled" {
			measured = append(measured, fmt.Sprintf("%s/%d", r.Client, r.Partitions))
		}
	}
	switch len(measured) {
	case 0:
		return "Modelled from the keys, not measured on a cluster."
	case len(results):
		return "Measured from the partitions in the input."
	}
	return "Measured from the partitions in the input: " + commas(measured) + ". The other rows are modelled."
}

// topShare returns the share of the heaviest key that the client places, among
// the records that it places.
func topShare(r *placement.Spread) float64 {
	for _, k := range r.TopKeys {
		if k.Partition != nil || r.Basis == "measured" && k.Key != nil {
			return placedShare(r, r.Of(k.Records, k.Bytes))
		}
	}
	return math.NaN()
}

// spreadDetail has the loads of one result, the heaviest first where there are
// too many to show.
func spreadDetail(r *placement.Spread, f Format) *Table {
	t := spreadLoads([]*placement.Spread{r}, f)
	t.Title = fmt.Sprintf("%s, %s", r.Client, Plural(int64(r.Partitions), r.Unit))
	if len(r.Load) > detailedLoads {
		order := make([]int, len(t.Rows))
		for i := range order {
			order[i] = i
		}
		slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(load(r, r.Load[b]), load(r, r.Load[a])) })
		rows := make([][]string, heaviestLoads)
		for i := range rows {
			rows[i] = t.Rows[order[i]]
		}
		t.Rows = rows
		t.Notes = []string{fmt.Sprintf("the %d heaviest of %s %ss; --format csv lists all", heaviestLoads, f.Count(int64(r.Partitions)), r.Unit)}
	}
	t.Columns[2].Name = r.Unit
	if r.By == placement.Lag {
		t.Columns[3].Name = "lag"
	}
	for _, name := range []string{"client", "partitions", "by"} {
		dropColumn(t, name)
	}
	if r.By == placement.Bytes { // what the share is of stands before it
		moveColumn(t, "bytes", 1)
		moveColumn(t, "share", 2)
		if r.Records == 0 {
			dropColumn(t, "records")
		}
	}
	if r.Bytes == 0 {
		dropColumn(t, "bytes")
	}
	if r.Keys == 0 {
		dropColumn(t, "keys")
	}
	return t
}

// consumerLags has one row for each member of the consumer group.
func consumerLags(r *placement.Spread, f Format) *Table {
	t := &Table{
		Title:   "lag per consumer",
		Columns: []Column{{Name: "consumer"}, {Name: "partitions", Right: true}, {Name: "lag", Right: true}, {Name: "share", Right: true}},
	}
	for _, c := range r.Consumers {
		t.Rows = append(t.Rows, []string{
			cmp.Or(c.Consumer, "(unassigned)"), f.Count(int64(len(c.Partitions))), f.Count(c.Lag), f.Percent(placedShare(r, c.Lag)),
		})
	}
	return t
}

// spreadLoads has one row for every partition of every result.
func spreadLoads(results []*placement.Spread, f Format) *Table {
	t := &Table{Columns: []Column{
		{Name: "client"}, {Name: "partitions", Right: true}, {Name: "partition", Right: true},
		{Name: "records", Right: true}, {Name: "share", Right: true}, {Name: "keys", Right: true}, {Name: "bytes", Right: true}, {Name: "by"},
	}}
	for _, r := range results {
		for _, l := range r.Load {
			t.Rows = append(t.Rows, []string{
				r.Client, strconv.Itoa(r.Partitions), strconv.Itoa(l.Partition),
				f.Count(l.Records), f.Percent(placedShare(r, load(r, l))), f.Count(int64(l.Keys)), f.Bytes(l.Bytes), string(r.By),
			})
		}
	}
	return t
}

// unique returns the texts without repetitions.
func unique(texts []string) []string {
	var kept []string
	for _, text := range texts {
		if !slices.Contains(kept, text) {
			kept = append(kept, text)
		}
	}
	return kept
}

// dropColumn removes a column from a table.
func dropColumn(t *Table, name string) {
	at := slices.IndexFunc(t.Columns, func(c Column) bool { return c.Name == name })
	t.Columns = slices.Delete(t.Columns, at, at+1)
	for i, row := range t.Rows {
		t.Rows[i] = slices.Delete(row, at, at+1)
	}
}

// moveColumn moves a column of a table.
func moveColumn(t *Table, name string, to int) {
	at := slices.IndexFunc(t.Columns, func(c Column) bool { return c.Name == name })
	column := t.Columns[at]
	t.Columns = slices.Insert(slices.Delete(t.Columns, at, at+1), to, column)
	for i, row := range t.Rows {
		cell := row[at]
		t.Rows[i] = slices.Insert(slices.Delete(row, at, at+1), to, cell)
	}
}

// topKeys has the heaviest keys and where each result puts them.
func topKeys(results []*placement.Spread, f Format) *Table {
	share := "share"
	if slices.ContainsFunc(results, func(r *placement.Spread) bool { return len(r.Undecided) > 0 }) {
		share = "of all " + string(results[0].By) // elsewhere, shares are of those placed by key
	}
	t := &Table{
		Title:   "top keys",
		Columns: []Column{{Name: "key"}, {Name: string(results[0].By), Right: true}, {Name: share, Right: true}},
	}
	for _, r := range results {
		t.Columns = append(t.Columns, Column{Name: fmt.Sprintf("%s/%d", r.Client, r.Partitions), Right: true})
	}
	for i, k := range results[0].TopKeys {
		row := []string{keyTextCell(k.KeyText), amountCell(results[0], k.Records, k.Bytes, f), f.Percent(k.Share)}
		for _, r := range results {
			cell := "any"
			if p := r.TopKeys[i].Partition; p != nil {
				cell = strconv.Itoa(*p)
			}
			row = append(row, cell)
		}
		t.Rows = append(t.Rows, row)
	}
	return t
}

// tenantTable has the heaviest tenants and how many partitions of each result they
// reach.
func tenantTable(results []*placement.Spread, f Format) *Table {
	first := results[0]
	t := &Table{
		Title:   "tenants",
		Columns: []Column{{Name: "tenant"}, {Name: string(first.By), Right: true}, {Name: "share", Right: true}, {Name: "keys", Right: true}},
	}
	for _, r := range results {
		t.Columns = append(t.Columns, Column{Name: fmt.Sprintf("%s/%d", r.Client, r.Partitions), Right: true})
	}
	for i, tenant := range first.Tenants[:min(len(first.Tenants), shownTenants)] {
		row := []string{KeyCell([]byte(tenant.Tenant)), amountCell(first, tenant.Records, tenant.Bytes, f), f.Percent(tenant.Share), f.Count(int64(tenant.Keys))}
		for _, r := range results {
			row = append(row, f.Count(int64(r.Tenants[i].Partitions)))
		}
		t.Rows = append(t.Rows, row)
	}
	t.Notes = []string{fmt.Sprintf("below %s/%d: how many %ss the tenant's keys reach", first.Client, first.Partitions, first.Unit)}
	if first.TenantCount > len(t.Rows) {
		t.Title = fmt.Sprintf("the %d heaviest of %s tenants", len(t.Rows), Count(int64(first.TenantCount)))
	}
	return t
}

// amountCell returns what counts of two amounts as a cell.
func amountCell(r *placement.Spread, records, bytes int64, f Format) string {
	if r.By == placement.Bytes {
		return f.Bytes(bytes)
	}
	return f.Count(records)
}

// placedShare returns a load as a share of what the client places by key.
func placedShare(r *placement.Spread, load int64) float64 {
	placed := r.Of(r.Records, r.Bytes)
	for _, u := range r.Undecided {
		placed -= r.Of(u.Records, u.Bytes)
	}
	return float64(load) / float64(placed)
}

// value returns NaN for a figure that does not exist.
func value(f *float64) float64 {
	if f == nil {
		return math.NaN()
	}
	return *f
}

// decimals returns a figure with three decimals.
func decimals(f *float64) string {
	if f == nil {
		return "n/a"
	}
	return fixed(*f, 3)
}

// keyTextCell returns a key of a result as a table cell.
func keyTextCell(k partition.KeyText) string {
	key, err := k.Bytes()
	if err != nil { // a result edited by hand
		key = []byte(*k.Key)
	}
	return KeyCell(key)
}
