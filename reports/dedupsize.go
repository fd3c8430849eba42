package reports

import (
	"fmt"
	"io"
	"math"
	"strings"

	"github.com/keyspread/keyspread/bench/study/dedupsim"
)

// DedupSize writes how large a dedup store gets: what the entries take, in real stores
// too, what a filter takes, what makes it smaller, and what deleting by age costs. CSV
// has one table of all sizes, JSON the result itself.
func DedupSize(w io.Writer, f Format, r *dedupsim.SizeResult) error {
	switch f {
	case JSON:
		return WriteJSON(w, r)
	case Bench:
		return errNoDedupBench
	case CSV:
		return dedupSizes(r).Write(w, f)
	}
	p := page{f: f}
	p.table(dedupReadings(r, f))
	p.table(dedupStores(r, f))
	p.table(dedupLoads(r, f))
	if r.Partitions != nil {
		p.table(dedupPartitions(r, f))
	}
	p.table(dedupWaysOut(r, f))
	p.table(dedupFilters(r, f))
	p.table(dedupSweep(r, f))
	p.list("what to look at", append([]string{"ttl: " + r.TTL.Verdict + ": " + r.TTL.Text}, concerns(withoutTTL(r.Warnings), withoutTTL(r.Advice))...))
	return p.write(w)
}

// withoutTTL leaves out what the verdict on the TTL says already.
func withoutTTL(lines []string) []string {
	var kept []string
	for _, line := range lines {
		if !strings.HasPrefix(line, "ttl: ") {
			kept = append(kept, line)
		}
	}
	return kept
}

// dedupSizeTitle says what is remembered.
func dedupSizeTitle(r *dedupsim.SizeResult) string {
	return fmt.Sprintf("%s remembered for %s: %s", perSecond(r.Parameters.Rate), r.Parameters.TTL, Plural(r.Keys, "key"))
}

// bytesColumns are those of a size in bytes, GB and GiB.
func bytesColumns() []Column {
	return []Column{{Name: "bytes", Right: true}, {Name: "GB", Right: true}, {Name: "GiB", Right: true}}
}

// sizeCells are the cells of [bytesColumns].
func sizeCells(f Format, bytes int64) []string {
	return []string{f.Count(bytes), f.number(float64(bytes) / 1e9), f.number(float64(bytes) / (1 << 30))}
}

func dedupReadings(r *dedupsim.SizeResult, f Format) *Table {
	t := &Table{
		Title:   dedupSizeTitle(r),
		Columns: append([]Column{{Name: fmt.Sprintf("an entry of %s B", Count(r.Parameters.EntryBytes))}, {Name: "takes", Right: true}}, bytesColumns()...),
		Notes:   []string{"keys = rate · ttl; GB: 10⁹ bytes, GiB: 2³⁰ bytes. Modelled: arithmetic, no store was filled."},
	}
	for _, reading := range r.Estimates {
		t.Rows = append(t.Rows, append([]string{reading.Name, Count(reading.EntryBytes) + " B"}, sizeCells(f, reading.Bytes)...))
	}
	return t
}

func dedupStores(r *dedupsim.SizeResult, f Format) *Table {
	t := &Table{
		Title: "the same keys in real stores",
		Columns: append(append([]Column{{Name: "store"}, {Name: "tier"}, {Name: "B an entry", Right: true}, {Name: "range", Right: true}}, bytesColumns()...),
			Column{Name: "nodes", Right: true}, Column{Name: "basis"}, Column{Name: "expires"}),
		Notes: []string{"B an entry: of a completed key without a result; range: of what was measured, by size and by how the store was filled"},
	}
	memory := r.Parameters.MemoryBytes
	for _, s := range r.Stores {
		row := []string{s.Store, s.Tier, "n/a", "·", "n/a", "n/a", "n/a", "disk", s.Basis, s.Expires}
		if s.InMemory {
			row[7] = "n/a"
		}
		if s.Nodes != nil {
			row[7] = f.Count(*s.Nodes)
		}
		if s.Bytes != nil {
			tenth := func(x float64) string { return f.number(math.Round(x*10) / 10) }
			row[2] = tenth(s.BytesPerEntry)
			if s.BytesPerEntryMin != s.BytesPerEntryMax {
				row[3] = tenth(s.BytesPerEntryMin) + "–" + tenth(s.BytesPerEntryMax)
			}
			copy(row[4:], sizeCells(f, *s.Bytes))
			t.Notes = append(t.Notes, fmt.Sprintf("%s: %s: %s", s.Store, s.Basis, s.Source))
		}
		t.Rows = append(t.Rows, row)
	}
	if memory > 0 {
		t.Notes[0] += fmt.Sprintf("; nodes: of %s GB of memory that hold the keys, where they are in memory", thousandths(float64(memory)/1e9))
	} else {
		dropColumn(t, "nodes")
	}
	return t
}

// dedupLoads says whether each store keeps up.
func dedupLoads(r *dedupsim.SizeResult, f Format) *Table {
	batched := fmt.Sprintf("in batches of %d", dedupsim.ClaimBatch)
	t := &Table{
		Title: fmt.Sprintf("does a store keep up with %s?", perSecond(r.Parameters.Rate)),
		Columns: []Column{
			{Name: "store"}, {Name: "claims/s one by one", Right: true}, {Name: "load", Right: true},
			{Name: batched, Right: true}, {Name: "load", Key: "batchLoad", Right: true}, {Name: "basis"},
		},
		Notes: []string{"load: rate / claims a second, of which 100 % is all that was measured on " + dedupsim.ClaimsCaveat + "; each message takes a completion besides its claim, and redeliveries come on top"},
	}
	claims := func(x float64) string {
		if x == 0 {
			return "n/a"
		}
		return f.Count(int64(math.Round(min(x, 1e15))))
	}
	for _, s := range r.Stores {
		if s.Load == nil && s.BatchLoad == nil {
			continue
		}
		t.Rows = append(t.Rows, []string{s.Store, claims(s.ClaimsPerSecond), f.rareShare(value(s.Load)), claims(s.BatchClaimsPerSecond), f.rareShare(value(s.BatchLoad)), s.Basis})
		t.Notes = append(t.Notes, fmt.Sprintf("%s: %s: %s", s.Store, s.Basis, s.ClaimsSource))
	}
	return t
}

func dedupPartitions(r *dedupsim.SizeResult, f Format) *Table {
	p := r.Partitions
	return &Table{
		Title:   fmt.Sprintf("kept by the consumers of %s", Plural(int64(p.Count), "partition")),
		Columns: append([]Column{{Name: "partition"}, {Name: "share", Right: true}, {Name: "claims", Right: true}, {Name: "keys", Right: true}}, bytesColumns()...),
		Rows: [][]string{
			append([]string{"mean", Percent(1 / float64(p.Count)), perSecond(shortRate(r.Parameters.Rate / float64(p.Count))), f.Count(p.MeanKeys)}, sizeCells(f, p.MeanBytes)...),
			append([]string{"hottest", Percent(p.HottestShare), perSecond(shortRate(p.HottestRate)), f.Count(p.HottestKeys)}, sizeCells(f, p.HottestBytes)...),
		},
	}
}

// shortRate drops digits that nobody reads.
func shortRate(x float64) float64 {
	if x == 0 || math.IsNaN(x) || math.IsInf(x, 0) {
		return x
	}
	power := math.Pow(10, 3-math.Ceil(math.Log10(math.Abs(x))))
	if rounded := math.Round(x*power) / power; math.Abs(x) < 1000 && !math.IsInf(power, 0) {
		return rounded
	}
	return math.Round(x)
}

func dedupWaysOut(r *dedupsim.SizeResult, f Format) *Table {
	t := &Table{
		Title:   "ways to make it smaller",
		Columns: append(append([]Column{{Name: "way"}, {Name: "keys", Right: true}}, bytesColumns()...), Column{Name: "saved", Right: true}, Column{Name: "durable GB", Right: true}),
		Notes:   []string{"keys: of one shard, or of the tier in memory; durable: what the tier behind it keeps on disk"},
	}
	for _, way := range r.Mitigations {
		durable := "·"
		if way.DurableBytes > 0 {
			durable = f.number(float64(way.DurableBytes) / 1e9)
		}
		t.Rows = append(t.Rows, append(append([]string{way.Name, f.Count(way.Keys)}, sizeCells(f, way.Bytes)...), f.Percent(way.Saved), durable))
		t.Notes = append(t.Notes, way.Name+": "+way.Text)
	}
	return t
}

func dedupFilters(r *dedupsim.SizeResult, f Format) *Table {
	t := &Table{
		Title: "a filter before the durable tier",
		Columns: []Column{
			{Name: "filter"}, {Name: "wanted", Right: true}, {Name: "real rate", Right: true}, {Name: "bits a key", Right: true}, {Name: "a key sets"}, {Name: "MB", Right: true},
			{Name: "two generations", Right: true}, {Name: "deletes"}, {Name: "dropped in a ttl if maybe = seen", Right: true}, {Name: "in bench/consumer/dedup/filter"},
		},
		Notes: []string{"in bench/consumer/dedup/filter: what makes it there; no: for reference, such as the classic Bloom filter that others are compared with. Real rate: of false positives at whole numbers of hashes and bits, of cuckoo the bound; two generations: a rolling window, of which the older is still asked; MB: 10⁶ bytes"},
	}
	for _, filter := range r.Filters {
		sets, deletes := fmt.Sprintf("%d bits", filter.Hashes), "no"
		if filter.Fingerprint > 0 {
			sets = fmt.Sprintf("a %d-bit fingerprint", filter.Fingerprint)
		}
		if filter.CanDelete {
			deletes = "yes"
		}
		t.Rows = append(t.Rows, []string{
			filter.Kind, f.rareShare(filter.Target), f.rareShare(filter.FalsePositive), f.number(filter.BitsPerKey), sets,
			megabytes(filter.Bytes), megabytes(filter.TwoGenerationsBytes), deletes, f.number(math.Round(filter.DroppedPerTTL)), or(filter.Constructor, "no"),
		})
	}
	return t
}

// megabytes returns 10⁶ bytes with two decimals, as sizes of filters are quoted.
func megabytes(bytes int64) string {
	if mb := float64(bytes) / 1e6; mb < 1000 {
		return fixed(mb, 2)
	}
	return Count(int64(math.Round(float64(bytes) / 1e6)))
}

func dedupSweep(r *dedupsim.SizeResult, f Format) *Table {
	p, s := r.Parameters, r.Sweep
	t := &Table{
		Title: fmt.Sprintf("a table that is swept every %s, rows kept for %s", p.SweepInterval, p.Retention),
		Columns: []Column{
			{Name: "rows needed", Right: true}, {Name: "rows kept", Right: true}, {Name: "peak before a sweep", Right: true}, {Name: "rows a sweep", Right: true},
			{Name: "statements", Right: true}, {Name: "kept / needed", Right: true},
		},
		Rows: [][]string{{f.Count(s.Rows), f.Count(s.RetainedRows), f.Count(s.PeakRows), f.Count(s.RowsPerSweep), f.Count(s.Batches), f.Ratio(s.OverRetention)}},
	}
	t.Notes = []string{"bolt and Postgres need the sweep, Redis and the hot table expire by themselves; peak = rate · (retention + time between sweeps); a statement deletes up to " + Plural(p.SweepBatch, "row")}
	return t
}

// dedupSizes has every size in one table.
func dedupSizes(r *dedupsim.SizeResult) *Table {
	t := &Table{Columns: []Column{{Name: "part"}, {Name: "name"}, {Name: "bytesPerEntry"}, {Name: "keys"}, {Name: "bytes"}}}
	add := func(part, name string, perEntry float64, keys int64, bytes *int64) {
		size := ""
		if bytes != nil {
			size = CSV.Count(*bytes)
		}
		t.Rows = append(t.Rows, []string{part, name, bare(perEntry), CSV.Count(keys), size})
	}
	for _, reading := range r.Estimates {
		add("reading", reading.Name, float64(reading.EntryBytes), r.Keys, &reading.Bytes)
	}
	for _, s := range r.Stores {
		perEntry := s.BytesPerEntry
		if s.Bytes == nil {
			perEntry = math.NaN()
		}
		add("store", s.Store, perEntry, r.Keys, s.Bytes)
	}
	entry := float64(r.Parameters.EntryBytes)
	if p := r.Partitions; p != nil {
		add("partition", "mean", entry, p.MeanKeys, &p.MeanBytes)
		add("partition", "hottest", entry, p.HottestKeys, &p.HottestBytes)
	}
	for _, way := range r.Mitigations {
		add("way out", way.Name, entry, way.Keys, &way.Bytes)
	}
	for _, filter := range r.Filters {
		add("filter", fmt.Sprintf("%s %s", filter.Kind, Text.rareShare(filter.Target)), filter.BitsPerKey/8, r.Keys, &filter.Bytes)
	}
	add("sweep", "peak rows", entry, r.Sweep.PeakRows, nil)
	return t
}
