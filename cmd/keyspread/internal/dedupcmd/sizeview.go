package dedupcmd

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/layout"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports/document"
)

// SizeView shows how large a deduplication store must be, which stores are too slow, and how to use less memory.
func SizeView(r *SizeResult) *document.Document {
	p := r.Parameters
	d := &document.Document{
		Title: "Dedup store size", Result: r, Rows: sizeRows(r).Each, Findings: words.Findings(remedy.All, r.Findings),
		Basis: "Sizes are calculated. Rates were measured with 10,000 entries and no network. " +
			"A larger store is slower, and a larger server faster. --benchmark reads the rates of your machine.",
	}
	if p.Benchmarked != nil {
		d.Basis = "Sizes are calculated. Rates are measured, but a larger store or a busy machine is slower."
	}
	d.Summarize("At %s with a TTL of %s, the store holds %s.", units.Rate{PerSecond: p.Rate}.InWords(), p.TTL, units.Plural(r.Keys, "key"))
	switch {
	case r.assumesUUID:
		d.Summarize("This assumes that a key is a UUID of %d bytes. --key-size states another length.", p.KeyBytes)
	case p.KeyBytes > 0:
		d.Summarize("The sizes are for keys of %s.", units.Plural(p.KeyBytes, "byte"))
	default:
		d.Summarize("That is %s at %s per entry, which must include the store's overhead.",
			gigabytes(r.Bytes), units.Plural(p.EntryBytes, "byte"))
		d.Note("For each store's own size, give the length of a key with --key-size instead.")
		d.Explain("If the store adds %d bytes to each entry, the total is %s.", overheadBytes, gigabytes(r.Estimates[1].Bytes))
	}
	d.Summarize("%s.", describeSpeed(r))
	if text := describeLocalStores(r); text != "" {
		d.Summarize("%s", text)
	}

	storeTable(d, r)
	storeNotes(d, r)
	d.Note("%s", describeTTL(r))
	if n := r.Partitions; n != nil && n.MeanBytes > 0 {
		d.Note("With %s, the mean partition needs %s. A busier partition needs more in proportion.",
			units.Plural(n.Count, "partition"), units.FormatBytes(float64(n.MeanBytes)))
	}
	sizeDetails(d, r)
	d.AddChart(sizeChart(r, d.Summary[0]))
	d.AddChart(speedChart(r))
	return d
}

func gigabytes(bytes int64) string {
	if bytes < 1e9 || bytes >= 1e12 {
		return units.FormatBytes(float64(bytes))
	}
	return fmt.Sprintf("%s GB (%s GiB)", units.FormatNumber(gb(bytes)), units.FormatNumber(gib(bytes)))
}

func (r *SizeResult) measuredWhere() string {
	if r.Parameters.Benchmarked != nil {
		return "in your benchmark"
	}
	return "on a small machine with 2 cores"
}

// describeSpeed names the machine, because a larger one can reverse the verdict.
func describeSpeed(r *SizeResult) string {
	slow, fast := r.storesWith(tooSlow), r.storesWith(fastEnough, littleRoom)
	where, rate := r.measuredWhere(), units.Rate{PerSecond: r.Parameters.Rate}.InWords()
	switch {
	case slow == nil && r.storesWith(perConsumer) != nil:
		return fmt.Sprintf("With enough consumers, every store that was measured %s reaches %s", where, rate)
	case slow == nil:
		return fmt.Sprintf("Every store that was measured %s reached %s", where, rate)
	case r.storesWith(perConsumer) != nil: // The next two cases would rule these stores out.
	case fast == nil:
		return fmt.Sprintf("No store that was measured %s reached %s", where, rate)
	case len(fast) < len(slow) && r.storesWith(notMeasured) == nil: // "Only" would also rule out the unmeasured stores.
		return fmt.Sprintf("Only these stores reached %s %s: %s", rate, where, strings.Join(fast, ", "))
	}
	return fmt.Sprintf("These stores were too slow for %s %s: %s", rate, where, strings.Join(slow, ", "))
}

// describeLocalStores says how many consumers the local stores take. It is empty if one consumer is enough.
func describeLocalStores(r *SizeResult) string {
	var stores []StoreSize
	for _, s := range r.Stores {
		if s.Consumers > 1 {
			stores = append(stores, s)
		}
	}
	if stores == nil {
		return ""
	}
	// The table has the verdicts of the other stores.
	s := slices.MaxFunc(stores, func(a, b StoreSize) int { return cmp.Compare(a.Consumers, b.Consumers) })
	text := fmt.Sprintf("Each consumer has its own %s store, so it takes at least %s.", s.Store,
		units.Plural(s.Consumers, "evenly loaded consumer"))
	if s.Verdict == tooSlow {
		text += fmt.Sprintf(" But the topic has only %s.", units.Plural(r.Parameters.Partitions, "partition"))
	}
	return text
}

// storesWith returns the names of the stores that have one of the verdicts.
func (r *SizeResult) storesWith(verdicts ...string) []string {
	return storeNames(slices.DeleteFunc(slices.Clone(r.Stores), func(s StoreSize) bool { return !slices.Contains(verdicts, s.Verdict) }))
}

func storeTable(d *document.Document, r *SizeResult) {
	t := d.Table("")
	for _, s := range r.Stores {
		t.Add(cell.Text("store", s.Store),
			cell.Number("bytes/entry", s.BytesPerEntry).If(s.Bytes > 0).Verbose(),
			cell.Size("size", s.Bytes).If(s.Bytes > 0),
			cell.Text("kept in", s.Medium).If(s.Bytes > 0),
			cell.Size("mean partition", s.PartitionBytes).If(s.PartitionBytes > 0),
			cell.Rate("1 thread", s.OneCaller).If(s.OneCaller > 0),
			cell.Rate("16 threads", s.SixteenCallers).If(s.SixteenCallers > 0),
			cell.Text("for "+units.FormatRate(r.Parameters.Rate), verdictText(s)))
	}
}

func verdictText(s StoreSize) string {
	if s.Verdict == perConsumer {
		return units.FormatCount(s.Consumers) + "+ consumers"
	}
	return s.Verdict
}

// storeNotes says what the table cannot show, for the stores that the table has.
func storeNotes(d *document.Document, r *SizeResult) {
	d.Note("The rates are records/s for consumer threads that share one store, and do no other work. Compare them with your peak.")
	d.Note("A store in memory or in bbolt stays behind when a rebalance moves its partition. A crash loses keys that are not on disk.")
	if slices.ContainsFunc(r.Stores, func(s StoreSize) bool { return s.Bytes > 0 && strings.HasPrefix(s.Store, "two-tier-") }) {
		d.Explain("The size of two tiers is that of the durable tier. The tier in front adds its recent keys.")
	}
	if r.Parameters.KeyBytes > 0 && slices.ContainsFunc(r.Stores, func(s StoreSize) bool { return s.Bytes == 0 }) {
		d.Note("A benchmark gives a size only for a store on the Go heap, and for keys of %d bytes.", uuidBytes)
	}
	if slices.ContainsFunc(r.Stores, func(s StoreSize) bool { return s.sizedAs == "postgres" && s.OneCaller > 0 }) {
		d.Note("Postgres needs pool_max_conns=16. If the handler only writes there, ExactlyOnceBatch is much faster.")
	}

	for _, alike := range layout.GroupBy(r.Stores, func(s StoreSize) string { return s.Source }) {
		if s := alike[0]; s.Source != "" {
			text := fmt.Sprintf("The size of %s: %s.", strings.Join(storeNames(alike), ", "), s.Source)
			if s.Expires != "" {
				text += fmt.Sprintf(" Expiry: %s.", s.Expires)
			}
			d.Explain("%s", text)
		}
	}
	for _, alike := range layout.GroupBy(r.Stores, func(s StoreSize) string { return s.RateSource }) {
		if source := alike[0].RateSource; source != "" {
			d.Explain("The rates of %s: %s.", strings.Join(storeNames(alike), ", "), source)
		}
	}
	d.Explain("The rates are for records that are claimed and completed, with 1%% of redeliveries.")
	if r.Parameters.KeyBytes > 0 {
		d.Explain("Store sizes are for completed keys without a stored result.")
	}
}

func storeNames(stores []StoreSize) (names []string) {
	for _, s := range stores {
		names = append(names, s.Store)
	}
	return names
}

func sizeDetails(d *document.Document, r *SizeResult) {
	t := d.VerboseTable("Ways to use less memory")
	for _, m := range r.Mitigations {
		t.Add(cell.Text("option", m.Name), cell.Count("keys", m.Keys), cell.Size("memory", m.Bytes).If(m.Bytes > 0),
			cell.Share("saved", m.Saved), cell.Size("disk", m.DurableBytes).If(m.DurableBytes > 0))
		d.Explain("%s: %s", m.Name, m.Text)
	}
	t = d.VerboseTable("Filters in front of the durable tier")
	for _, f := range r.Filters {
		t.Add(cell.Text("filter", f.Kind), cell.Number("false positives, %", 100*f.FalsePositive),
			cell.Number("bits/key", f.BitsPerKey),
			cell.Size("size", f.Bytes), cell.Size("two generations", f.TwoGenerationsBytes), cell.Bool("can delete", f.CanDelete),
			cell.Count("false positives per TTL", math.Round(f.DroppedPerTTL)))
	}
	d.Explain("A filter saves durable reads for new keys, if only one process writes to the store. " +
		"Confirm every match with the store, or each false positive loses a message.")
	s := r.Sweep
	d.VerboseTable(fmt.Sprintf("A database table that is cleaned every %s, %s at a time", sweepInterval,
		units.Plural(sweepBatch, "row"))).Add(
		cell.Count("rows needed", s.Rows), cell.Count("peak rows", s.PeakRows),
		cell.Count("rows per cleanup", s.RowsPerSweep), cell.Count("delete statements", s.Batches))
}

// sizeChart returns nil if no store has a size.
func sizeChart(r *SizeResult, keys string) *document.Chart {
	c := &document.Chart{Name: "dedup-memory", Subtitle: "Calculated. " + keys, X: layout.Axis("size", units.KindBytes)}
	var sizes []float64
	for _, s := range r.Stores {
		if size := float64(s.Bytes); size > 0 {
			c.Dots = append(c.Dots, document.Dot{Name: s.Store, Value: size, High: size})
			sizes = append(sizes, size)
		}
	}
	if sizes == nil {
		return nil
	}
	c.Title = fmt.Sprintf("With keys of %s, the stores need from %s to %s", units.Plural(r.Parameters.KeyBytes, "byte"),
		units.FormatBytes(slices.Min(sizes)), units.FormatBytes(slices.Max(sizes)))
	return c
}

func speedChart(r *SizeResult) *document.Chart {
	c := &document.Chart{
		Name: "dedup-rate", X: layout.LogAxis("records", units.KindRate),
		Subtitle: fmt.Sprintf("Measured %s, against the %s that the topic needs.", r.measuredWhere(), units.Rate{PerSecond: r.Parameters.Rate}.InWords()),
		Notes:    []string{"Each line joins the rates with 1 and with 16 threads, and the dot is the higher one."},
	}
	for _, s := range r.Stores {
		low, high := min(s.OneCaller, s.SixteenCallers), max(s.OneCaller, s.SixteenCallers)
		if low > 0 {
			c.Dots = append(c.Dots, document.Dot{Group: s.Verdict, Name: s.Store, Value: high, Low: low, High: high})
		}
	}
	slices.SortStableFunc(c.Dots, func(a, b document.Dot) int { return cmp.Compare(b.Value, a.Value) })
	if c.Dots == nil {
		return nil
	}
	slowest, fastest := c.Dots[len(c.Dots)-1].Value, c.Dots[0].Value
	c.Title = fmt.Sprintf("The stores handle from %s to %s", units.FormatNumber(slowest), units.Rate{PerSecond: fastest}.InWords())
	return c
}

func sizeRows(r *SizeResult) *document.Table {
	t, entry := new(document.Table), float64(r.Parameters.EntryBytes)
	add := func(part, name string, perEntry float64, keys, bytes int64, s StoreSize) {
		t.Add(cell.Text("part", part), cell.Text("name", name), cell.Number("bytesPerEntry", perEntry).If(perEntry > 0),
			cell.Count("keys", keys), cell.Size("bytes", bytes).If(bytes > 0),
			cell.Rate("rateWith1Caller", s.OneCaller).If(s.OneCaller > 0),
			cell.Rate("rateWith16Callers", s.SixteenCallers).If(s.SixteenCallers > 0), cell.Text("verdict", s.Verdict))
	}
	var noStore StoreSize
	for _, e := range r.Estimates {
		add("estimate", e.Name, float64(e.EntryBytes), r.Keys, e.Bytes, noStore)
	}
	for _, s := range r.Stores {
		add("store", s.Store, s.BytesPerEntry, r.Keys, s.Bytes, s)
		if s.PartitionBytes > 0 {
			add("partition", s.Store, s.BytesPerEntry, r.Partitions.MeanKeys, s.PartitionBytes, noStore)
		}
	}
	if p := r.Partitions; p != nil {
		add("partition", "mean", entry, p.MeanKeys, p.MeanBytes, noStore)
	}
	for _, m := range r.Mitigations {
		add("mitigation", m.Name, entry, m.Keys, m.Bytes, noStore)
	}
	for _, f := range r.Filters {
		add("filter", fmt.Sprintf("%s %.4g%%", f.Kind, 100*f.Target), f.BitsPerKey/8, r.Keys, f.Bytes, noStore)
	}
	add("sweep", "peak rows", entry, r.Sweep.PeakRows, 0, noStore)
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
