package dedupcmd

import (
	"fmt"
	"math"
	"slices"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/layout"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports"
)

// SizeView shows how large a deduplication store must be, and how to make it smaller.
func SizeView(r *SizeResult) *reports.Document {
	p := r.Parameters
	d := &reports.Document{
		Title: "Dedup store size", Result: r, Rows: sizeRows(r).Each, Findings: words.Findings(remedy.All, r.Findings),
		Basis: "Calculated as rate × TTL × entry size. The basis column gives the source of each entry size.",
	}
	d.Summarize("At %s with a TTL of %s, the store holds %s.", units.FormatRate(p.Rate), p.TTL,
		units.Plural(r.Keys, "key"))
	gigabytes := func(bytes int64) string {
		if bytes < 1e9 || bytes >= 1e12 {
			return units.FormatBytes(float64(bytes))
		}
		return fmt.Sprintf("%s GB (%s GiB)", units.FormatNumber(float64(bytes)/1e9),
			units.FormatNumber(float64(bytes)/(1<<30)))
	}
	d.Summarize("That is %s if the %d bytes per entry include the store's overhead.",
		gigabytes(r.Estimates[0].Bytes), p.EntryBytes)
	d.Summarize("It is %s if the store adds %d bytes per entry.", gigabytes(r.Estimates[1].Bytes), overheadBytes)
	d.Summarize("%s.", storeRange(r))
	d.Note("%s", describeTTL(r))
	d.Note("Sizes for your key length are calculated from measurements. Other rows are for comparison.")
	d.Note("Your rate needs at least so many concurrent callers, at the measured speed of one caller.")
	if r.benchmarked() {
		d.Note(`All claim rates come from your benchmark. The "measured" and "published" sizes are built in.`)
		if slices.ContainsFunc(r.Stores, func(s StoreSize) bool { return s.Bytes == nil }) {
			d.Note("A benchmark measures the entry size only of a store on the Go heap.")
		}
	}
	t := d.Table("")
	for _, s := range r.Stores {
		t.Add(cell.Text("store", s.Store), cell.Size("key", int64(s.KeyBytes)).If(s.Bytes != nil && s.KeyBytes > 0),
			cell.Number("bytes/entry", s.BytesPerEntry).If(s.Bytes != nil),
			cell.Size("size", s.Bytes),
			cell.Count("callers", s.MinCallers), cell.Count("if batched", s.MinBatchCallers), cell.Text("basis", s.Basis))
		about := words.Join(". ", s.Source, s.ClaimsSource)
		if s.Expires != "" {
			about += ". Expiry: " + s.Expires
		}
		d.Explain("%s: %s.", s.Store, about)
	}
	d.Explain("A filter saves durable reads for new keys. Confirm every match with the store, or messages will be lost.")
	d.Explain("Store sizes are for completed keys without a stored result.")
	d.Explain("Claim rates were measured on %s.", r.claimsCaveat())
	d.Explain("Batching means %d claims per call. Completions and redeliveries add further load.", claimBatch)
	if n := r.Partitions; n != nil {
		d.Note("With %s, the mean partition needs %s. A busier partition needs more in proportion.",
			units.Plural(n.Count, "partition"), units.FormatBytes(float64(n.MeanBytes)))
	}
	sizeDetails(d, r)
	if len(r.sizedStores()) > 0 {
		d.AddChart(sizeChart(r, d.Summary[0]))
	}
	return d
}

func sizeDetails(d *reports.Document, r *SizeResult) {
	t := d.VerboseTable("Ways to use less memory")
	for _, m := range r.Mitigations {
		t.Add(cell.Text("option", m.Name), cell.Count("keys", m.Keys), cell.Size("memory", m.Bytes), cell.Share("saved", m.Saved),
			cell.Size("disk", m.DurableBytes).If(m.DurableBytes > 0))
		d.Explain("%s: %s", m.Name, m.Text)
	}
	t = d.VerboseTable("Filters in front of the durable tier")
	for _, f := range r.Filters {
		t.Add(cell.Text("filter", f.Kind), cell.Number("false positives, %", 100*f.FalsePositive),
			cell.Number("bits/key", f.BitsPerKey),
			cell.Size("size", f.Bytes), cell.Size("two generations", f.TwoGenerationsBytes), cell.Bool("can delete", f.CanDelete),
			cell.Count("false positives per TTL", math.Round(f.DroppedPerTTL)))
	}
	d.Explain("A consumer that trusts a filter without checking the store loses one message per false positive.")
	s := r.Sweep
	d.VerboseTable(fmt.Sprintf("A database table that is cleaned every %s, %s at a time", sweepInterval,
		units.Plural(sweepBatch, "row"))).Add(
		cell.Count("rows needed", s.Rows), cell.Count("peak rows", s.PeakRows),
		cell.Count("rows per cleanup", s.RowsPerSweep), cell.Count("delete statements", s.Batches))
}

// sizedStores returns the stores whose size is known for keys as long as the entry.
func (r *SizeResult) sizedStores() []StoreSize {
	return slices.DeleteFunc(slices.Clone(r.Stores), func(s StoreSize) bool {
		return s.Bytes == nil || int64(s.KeyBytes) != r.Parameters.EntryBytes
	})
}

// storeRange gives the smallest and the largest size of a store, for keys as long as the entry.
func storeRange(r *SizeResult) string {
	var sizes []float64
	for _, s := range r.sizedStores() {
		sizes = append(sizes, float64(*s.Bytes))
	}
	if sizes == nil {
		return fmt.Sprintf("A key has at most %s. For the sizes of real stores, give its length, as in --entry-size 36B",
			units.Plural(dedup.MaxKeyBytes, "byte"))
	}
	return fmt.Sprintf("With keys of %s, real stores need from %s to %s", units.Plural(r.Parameters.EntryBytes, "byte"),
		units.FormatBytes(slices.Min(sizes)), units.FormatBytes(slices.Max(sizes)))
}

func sizeChart(r *SizeResult, keys string) *reports.Chart {
	c := &reports.Chart{
		Name: "dedup-memory", Title: storeRange(r), Subtitle: "Calculated. " + keys, X: layout.Axis("size", units.KindBytes),
	}
	for _, s := range r.sizedStores() {
		c.Dots = append(c.Dots, reports.Dot{Name: s.Store, Value: float64(*s.Bytes), High: float64(*s.Bytes)})
	}
	return c
}

func sizeRows(r *SizeResult) *reports.Table {
	t, entry := new(reports.Table), float64(r.Parameters.EntryBytes)
	add := func(part, name string, perEntry float64, keys int64, bytes *int64) {
		t.Add(cell.Text("part", part), cell.Text("name", name), cell.Number("bytesPerEntry", perEntry).If(perEntry > 0),
			cell.Count("keys", keys), cell.Size("bytes", bytes))
	}
	for _, e := range r.Estimates {
		add("estimate", e.Name, float64(e.EntryBytes), r.Keys, &e.Bytes)
	}
	for _, s := range r.Stores {
		add("store", s.Store, s.BytesPerEntry, r.Keys, s.Bytes)
	}
	if p := r.Partitions; p != nil {
		add("partition", "mean", entry, p.MeanKeys, &p.MeanBytes)
	}
	for _, m := range r.Mitigations {
		add("mitigation", m.Name, entry, m.Keys, &m.Bytes)
	}
	for _, f := range r.Filters {
		add("filter", fmt.Sprintf("%s %.4g%%", f.Kind, 100*f.Target), f.BitsPerKey/8, r.Keys, &f.Bytes)
	}
	add("sweep", "peak rows", entry, r.Sweep.PeakRows, nil)
	return t
}

func describeTTL(r *SizeResult) string {
	ttl, delay, required := r.Parameters.TTL, r.Parameters.LongestRedelivery, r.TTL.Required
	switch r.TTL.Verdict {
	case ttlUnknown:
		return "Set --redelivery to check the TTL. It must cover the longest outage or replay, plus a margin."
	case ttlShort:
		return fmt.Sprintf("Redeliveries arrive up to %s late, but records expire after %s.", delay, ttl)
	case ttlWithoutMargin:
		return fmt.Sprintf("A TTL of %s covers delays of %s with too little margin for clock skew and restarts.", ttl, delay)
	case ttlLong:
		return fmt.Sprintf("A TTL of %s is %.0f times the required %s. Shorten it and keep history in a separate table.",
			ttl, float64(ttl)/float64(required), required)
	}
	return fmt.Sprintf("A TTL of %s covers delays of %s with a margin of %s.", ttl, delay, ttl-delay)
}
