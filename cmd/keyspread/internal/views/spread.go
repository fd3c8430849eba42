package views

import (
	"cmp"
	"fmt"
	"math"
	"math/bits"
	"slices"
	"strings"
	"time"

	"github.com/keyspread/keyspread/bench/cluster"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/layout"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports"
)

// SpreadResults is the JSON output of the spread command. The view fills in Schema and LoadsOmitted.
type SpreadResults struct {
	Schema       string               `json:"schema"`
	LoadsOmitted bool                 `json:"loadsOmitted,omitempty"`
	Results      []*placement.Balance `json:"results"`
	Brokers      *cluster.Report      `json:"brokers,omitempty"`
}

// UnusedLag: the input also has a lag of Total records, with Count on Partition. Subject is the group, if known.
// Other is the command that analyses the lag.
const UnusedLag finding.Code = "unused-lag"

// chartedCounts is the most partition counts that get a chart each.
const chartedCounts = 16

// Spread shows the balance of one or more placements of the same input. Without placements,
// it shows the balance of leaders.
func Spread(s *SpreadResults) *reports.Document {
	results := s.Results
	s.Schema = layout.Schema("spread")
	s.LoadsOmitted = slices.ContainsFunc(results, (*placement.Balance).Compact)
	if len(results) == 0 && s.Brokers != nil {
		return leaderBalance(s)
	}
	d := &reports.Document{Title: "Partition balance", Result: s, Rows: spreadRows(results, s.LoadsOmitted), Basis: spreadBasis(results)}
	if oneInput(results) {
		d.Title = words.Join(": ", d.Title, results[0].Input)
	}
	d.Findings = spreadFindings(results)
	summarizeSpreads(d, results)
	if s.LoadsOmitted {
		sweepTable(d, results)
	} else {
		balanceTable(d, results)
		topKeyTables(d, layout.First(results, 12))
	}
	if s.Brokers != nil {
		b := s.Brokers.Brokers
		d.Summarize("Broker %d leads partitions with %s of the load: %s the mean of %s.", b[0].ID,
			units.FormatPercent(b[0].LeaderShare), units.FormatRatio(b[0].LeaderShare*float64(len(b))),
			units.Plural(len(b), "broker"))
		addBrokers(d, s.Brokers)
	}
	counts := layout.GroupBy(results, func(r *placement.Balance) int { return r.Partitions })
	manyCounts := s.LoadsOmitted || len(counts) > chartedCounts
	if manyCounts {
		d.AddChart(imbalanceChart(results, layout.Headline(d)))
	}
	for _, r := range results {
		d.Benchmarks = append(d.Benchmarks, spreadBenchmark(r))
		if r.Imbalance != nil && !manyCounts {
			loadTables(d, r)
			d.AddChart(spreadChart(r))
		}
	}
	if results[0].Intervals != nil {
		d.Note("%s", words.NamesMeaning("The imbalance is the median", !s.LoadsOmitted))
	}
	d.Explain("Imbalance is the load of the busiest partition divided by the mean load.")
	d.Explain("The lower bound is the imbalance that the top key causes on its own.")
	return d
}

func spreadName(r *placement.Balance) string { return fmt.Sprintf("%s/%d", r.Client, r.Partitions) }

// byClient groups results by client in order of appearance, and sorts each group by partition count.
func byClient(results []*placement.Balance) [][]*placement.Balance {
	clients := layout.GroupBy(results, func(r *placement.Balance) string { return r.Client })
	for _, c := range clients {
		slices.SortStableFunc(c, func(a, b *placement.Balance) int { return cmp.Compare(a.Partitions, b.Partitions) })
	}
	return clients
}

// worstBytes returns the finding about uneven bytes with the highest imbalance.
func worstBytes(results []*placement.Balance) (worst finding.Finding, found bool) {
	for _, r := range results {
		if f, ok := finding.Find(r.Findings, finding.UnevenBytes); ok && f.Value > worst.Value {
			worst = f
		}
	}
	return worst, worst.Code != ""
}

// spreadFindings words the findings of all results. Of those that differ with the partition count, one of each
// kind is enough.
func spreadFindings(results []*placement.Balance) []reports.Finding {
	var perCount []finding.Finding
	if f, found := worstBytes(results); found {
		perCount = append(perCount, f)
	}
	for _, r := range results {
		if f, found := finding.Find(r.Findings, finding.WeakHash); found {
			perCount = append(perCount, f)
			break
		}
	}
	name := spreadName
	if results[0].Compact() { // The other findings are the same for all counts.
		name = func(r *placement.Balance) string { return r.Client }
		results = slices.CompactFunc(slices.Clone(results), func(a, b *placement.Balance) bool { return a.Client == b.Client })
	}
	worded := words.RowFindings(results, func(r *placement.Balance) (string, []finding.Finding) {
		return name(r), slices.DeleteFunc(slices.Clone(r.Findings), func(f finding.Finding) bool {
			return f.Code == finding.UnevenBytes || f.Code == finding.WeakHash
		})
	})
	return append(worded, words.Findings(perCount)...)
}

func oneInput(results []*placement.Balance) bool {
	return len(layout.GroupBy(results, func(r *placement.Balance) string { return r.Input })) == 1
}

func byImbalance(a, b *placement.Balance) int {
	return cmp.Compare(cell.OrNaN(a.Imbalance), cell.OrNaN(b.Imbalance))
}

func summarizeSpreads(d *reports.Document, results []*placement.Balance) {
	placed := slices.DeleteFunc(slices.Clone(results), func(r *placement.Balance) bool { return r.Imbalance == nil })
	if len(placed) == 0 {
		d.Summarize("The balance is unknown, because the input has no load that the client accepts.")
		return
	}
	best, worst := slices.MinFunc(placed, byImbalance), slices.MaxFunc(placed, byImbalance)
	if len(results) == 1 && !worst.Compact() {
		d.Summarize("The busiest of %s has %s the mean %s.", units.Plural(worst.Partitions, worst.Unit),
			units.FormatRatio(*worst.Imbalance), loadName(worst.By))
		summarizeBytes(d, results)
		summarizeWindow(d, placed)
		if why := reason(worst); why != "" {
			d.Summarize("%s", why)
		}
		return
	}
	name := spreadName
	if len(byClient(results)) == 1 {
		name = func(r *placement.Balance) string { return units.Plural(r.Partitions, r.Unit) }
	}
	d.Summarize("Imbalance ranges from %s (%s) to %s (%s).", units.FormatRatio(*best.Imbalance), name(best),
		units.FormatRatio(*worst.Imbalance), name(worst))
	summarizeBytes(d, results)
	summarizeWindow(d, placed)
	if why := reason(worst); why != "" {
		d.Summarize("With %s: %s", name(worst), why)
	} else if cell.OrNaN(worst.Floor) > metrics.UnevenImbalance {
		top := *worst.Floor / float64(worst.Partitions)
		d.Summarize("The top key has %s of the %s.", units.FormatPercent(top), worst.By)
		d.Summarize("No count is faster than %s evenly loaded partitions.", units.FormatNumber(1/top))
	}
}

// summarizeWindow extends the first line with the highest imbalance of any window, and names the period of each figure.
func summarizeWindow(d *reports.Document, results []*placement.Balance) {
	timed := slices.DeleteFunc(slices.Clone(results), func(r *placement.Balance) bool { return r.BusiestWindow == nil })
	if len(timed) == 0 {
		return
	}
	worst := slices.MaxFunc(timed, func(a, b *placement.Balance) int {
		return cmp.Compare(a.BusiestWindow.Imbalance, b.BusiestWindow.Imbalance)
	})
	w := worst.BusiestWindow
	where := fmt.Sprint(worst.Unit, " ", w.Partition)
	if len(results) > 1 {
		where += " of " + spreadName(worst)
	}
	if w.Seconds > 0 {
		where += fmt.Sprintf(", %s from %s", units.FormatSeconds(w.Seconds), w.Start.Format(time.RFC3339))
	}
	d.Summary[0] = fmt.Sprintf("%s over the whole period. The imbalance in the busiest window is %s (%s).",
		strings.TrimSuffix(d.Summary[0], "."), units.FormatRatio(w.Imbalance), where)
	d.Explain("The busiest window compares the highest load of any partition with the mean load at the topic's peak.")
}

// summarizeBytes extends the latest sentence of the summary if the bytes are much more uneven than the records.
func summarizeBytes(d *reports.Document, results []*placement.Balance) {
	f, found := worstBytes(results)
	if !found {
		return
	}
	last := &d.Summary[len(d.Summary)-1]
	bound := ""
	if len(results) > 1 {
		bound = "up to "
	}
	*last = fmt.Sprintf("%s in records, but %s%s in bytes.", strings.TrimSuffix(*last, "."), bound,
		units.FormatRatio(f.Value))
	if share := words.Fraction(f.Count, f.Total); share*float64(f.Partitions) > 1 && !f.Name.IsZero() {
		d.Summarize("%s has %s of the bytes.", words.Capitalise(words.TheKey(f.Name)), units.FormatPercent(share))
	}
}

func loadName(by placement.Weight) string {
	if by == placement.Bytes {
		return "load in bytes"
	}
	return "load"
}

func loadUnit(by placement.Weight) units.Kind {
	if by == placement.Bytes {
		return units.KindBytes
	}
	return units.KindCount
}

func loadAxis(by placement.Weight) reports.Axis {
	if by == placement.Bytes {
		return reports.Axis{Label: "bytes", Singular: "byte", Unit: units.KindBytes}
	}
	return reports.CountAxis("record")
}

func spreadBasis(results []*placement.Balance) string {
	r := results[0]
	input := words.RecordsRead(r.Records, r.Findings)
	if r.By == placement.Bytes {
		input = units.FormatBytes(float64(r.Bytes))
	}
	if r.Keys > 0 {
		input += ", " + words.KeysRead(r.Keys, r.Findings)
	}
	var measured []string
	for _, r := range results {
		if r.Basis == "measured" {
			measured = append(measured, spreadName(r))
		}
	}
	switch {
	case r.Sampled() && len(measured) == len(results):
		return "Estimated from a sample: " + units.Plural(r.Records, "record") + " in total."
	case r.Sampled():
		return "Simulated placement of a sample: " + units.Plural(r.Records, "record") + " in total."
	case len(measured) == 0:
		return "Simulated placement of " + input + "."
	case len(measured) < len(results):
		return fmt.Sprintf("Measured for %s, otherwise simulated: %s.", words.List(measured, 4), input)
	case !oneInput(results):
		return "Measured."
	}
	return "Measured: " + input + "."
}

// topShare returns the share of the largest key that has a partition, or NaN if there is none.
func topShare(r *placement.Balance) float64 {
	for _, k := range r.TopKeys {
		if r.Basis == "measured" && !k.Key.IsZero() || r.Basis != "measured" && k.Partition != nil {
			return k.Share
		}
	}
	return math.NaN()
}

// busiestFirst returns the partitions in order of decreasing load.
func busiestFirst(r *placement.Balance) []traffic.Load {
	return slices.SortedStableFunc(slices.Values(r.Load), func(a, b traffic.Load) int {
		return cmp.Compare(r.Of(b.Records, b.Bytes), r.Of(a.Records, a.Bytes))
	})
}

func verdict(r *placement.Balance) reports.Cell {
	if r.Verdict == nil {
		return cell.Text("verdict", "")
	}
	return cell.Text("verdict", *r.Verdict)
}

func balanceTable(d *reports.Document, results []*placement.Balance) {
	t := d.Table("")
	busiestColumn := "busiest partition"
	if len(results) > 1 && slices.ContainsFunc(results, func(r *placement.Balance) bool { return r.BusiestWindow != nil }) {
		busiestColumn = "busiest" // The column of the window needs the room.
	}
	for _, r := range results {
		known := r.Imbalance != nil
		busiest := busiestFirst(r)[0].Partition
		top := topShare(r)
		t.Add(
			cell.Text("client", r.Client).If(r.Keys > 0), cell.Text("topic", r.Input).If(r.Keys == 0),
			cell.Count("partitions", r.Partitions), cell.WithRange(cell.Ratio("imbalance", r.Imbalance), r.Intervals["imbalance"]),
			cell.Ratio("busiest window", cmp.Or(r.BusiestWindow, new(placement.Window)).Imbalance).
				If(r.BusiestWindow != nil && len(results) > 1),
			cell.Ratio("byte imbalance", r.BytesImbalance).If(r.By != placement.Bytes),
			cell.Count(busiestColumn, busiest).If(known && r.Intervals == nil), cell.Share("top key", top),
			cell.Count("empty", r.Idle).If(known), verdict(r),
			cell.Ratio("lower bound", r.Floor).Verbose(), cell.Number("CV", r.CV).Verbose(),
			cell.Number("expected CV", r.CVExpected).Verbose(), cell.Number("p-value", r.ImbalancePValue).Verbose(),
		)
		if why := reason(r); len(results) > 1 && why != "" {
			d.Explain("%s: %s", spreadName(r), why)
		}
	}
	d.Explain("CV is the standard deviation of the loads divided by their mean. The expected CV assumes a random hash.")
	d.Explain("The p-value is the probability that a random hash gives at least this imbalance for these keys.")
}

// sweepTable groups many partition counts into ranges that double in size.
func sweepTable(d *reports.Document, results []*placement.Balance) {
	t := d.Table("")
	for _, client := range byClient(results) {
		for _, group := range layout.GroupBy(client, func(r *placement.Balance) int { return bits.Len(uint(r.Partitions)) }) {
			best, worst := slices.MinFunc(group, byImbalance), slices.MaxFunc(group, byImbalance)
			t.Add(
				cell.Text("client", best.Client), cell.Text("partitions",
					fmt.Sprintf("%d..%d", group[0].Partitions, group[len(group)-1].Partitions)),
				cell.Count("best count", best.Partitions).If(best.Imbalance != nil), cell.Ratio("imbalance", best.Imbalance),
				cell.Ratio("lower bound", best.Floor), verdict(best),
				cell.Count("worst count", worst.Partitions).If(worst.Imbalance != nil), cell.Ratio("worst imbalance", worst.Imbalance),
			)
		}
	}
	d.Note("The best count in a range is mostly chance and may change with the keys.")
	d.Note("--format csv lists all %s.", units.Plural(len(results), "result"))
}

func topKeyTables(d *reports.Document, results []*placement.Balance) {
	r := results[0]
	keys := d.VerboseTable("Top keys and their partitions")
	for i, k := range r.TopKeys {
		row := reports.Row{
			cell.Text("key", words.NameInCell(k.Key)), cell.Of(string(r.By), loadUnit(r.By), r.Of(k.Records, k.Bytes)),
			cell.Share("share", k.Share),
		}
		for _, r := range results {
			row = append(row, cell.Count(spreadName(r), r.TopKeys[i].Partition))
		}
		keys.Add(row...)
	}
	tenants := d.VerboseTable(fmt.Sprintf("Largest of %s, and the number of partitions they use",
		units.Plural(r.TenantCount, "tenant")))
	for i, t := range layout.First(r.Tenants, 10) {
		row := reports.Row{
			cell.Text("tenant", t.Name.Reveal()), cell.Of(string(r.By), loadUnit(r.By), r.Of(t.Records, t.Bytes)),
			cell.Share("share", t.Share), cell.Count("keys", t.Keys),
		}
		for _, r := range results {
			row = append(row, cell.Count(spreadName(r), r.Tenants[i].Partitions))
		}
		tenants.Add(row...)
	}
}

func loadTables(d *reports.Document, r *placement.Balance) {
	t, loads := d.VerboseTable(spreadName(r)+": all "+r.Unit+"s"), r.Load
	if len(loads) > 24 {
		t.Title = spreadName(r) + ": the 10 busiest " + r.Unit + "s"
		loads = layout.First(busiestFirst(r), 10)
	}
	for _, l := range loads {
		t.Add(
			cell.Count(r.Unit, l.Partition), cell.Share("share", r.Share(l.Records, l.Bytes)),
			cell.Count("records", l.Records).If(r.Records > 0),
			cell.Size("bytes", l.Bytes).If(r.Bytes > 0), cell.Count("keys", l.Keys).If(r.Keys > 0),
		)
	}
}

func memberCell(column string, member partition.Name) reports.Cell {
	return cell.Text(column, cmp.Or(member.Reveal(), "(unassigned)"))
}

// spreadRows has a row for each partition or, if the loads are omitted, for each result.
func spreadRows(results []*placement.Balance, loadsOmitted bool) reports.RowSource {
	return func(add func(...reports.Cell) bool) error {
		for _, r := range results {
			client, partitions, by := cell.Text("client", r.Client), cell.Count("partitions", r.Partitions), cell.Text("by", r.By)
			if loadsOmitted {
				add(client, partitions, cell.Ratio("imbalance", r.Imbalance), cell.Ratio("floor", r.Floor),
					cell.Share("ceilingShare", r.CeilingShare), cell.Number("cv", r.CV), cell.Number("cvExpected", r.CVExpected),
					cell.Count("idle", r.Idle),
					cell.Number("chiSquared", r.ChiSquared), cell.Number("pValue", r.PValue), verdict(r), by,
					cell.Ratio("bytesImbalance", r.BytesImbalance))
				continue
			}
			for _, l := range r.Load {
				add(client, partitions, cell.Count("partition", l.Partition), cell.Count("records", l.Records),
					cell.Share("share", r.Share(l.Records, l.Bytes)), cell.Count("keys", l.Keys), cell.Size("bytes", l.Bytes), by)
			}
		}
		return nil
	}
}

func spreadBenchmark(r *placement.Balance) reports.Benchmark {
	b := reports.Benchmark{Name: "Spread/client=" + layout.BenchName(r.Client)}
	if r.KeyEncoding != "" && r.KeyEncoding != "raw" {
		b.Name += "/keyEncoding=" + layout.BenchName(r.KeyEncoding)
	}
	if r.By == placement.Bytes {
		b.Name += "/by=bytes"
	}
	b.Name += fmt.Sprintf("/%ss=%d", layout.BenchName(r.Unit), r.Partitions)
	b.Add("imbalance", "lower", r.Imbalance)
	b.Add("bytes-imbalance", "lower", r.BytesImbalance)
	b.Add("cv", "lower", r.CV)
	b.Add("cv-by-chance", "", r.CVExpected)
	if r.Imbalance != nil {
		b.Add("idle", "lower", new(float64(r.Idle)))
	}
	return b
}

// weightSuffix lets figures of records and of bytes share a directory.
func weightSuffix(by placement.Weight) string {
	if by == placement.Records {
		return ""
	}
	return "-" + string(by)
}

func spreadChart(r *placement.Balance) *reports.Chart {
	bars := new(reports.Bars)
	for _, l := range r.Load {
		bars.Values = append(bars.Values, float64(r.Of(l.Records, l.Bytes)))
	}
	keys := r.TopKeys
	if r.HasHotKey() && r.HotKey.Partition != nil { // The summary blames this key, which need not be the largest.
		keys = []placement.TopKey{r.HotKey.TopKey}
	}
	for _, k := range keys {
		if k.Partition != nil {
			bars.Highlight = fmt.Sprintf("%s (%s)", words.TheKey(k.Key), units.FormatPercent(k.Share))
			bars.Highlighted = make([]float64, len(bars.Values))
			bars.Highlighted[*k.Partition] = float64(r.Of(k.Records, k.Bytes))
			break
		}
	}
	return &reports.Chart{
		Name: "spread-" + spreadName(r) + weightSuffix(r.By),
		Title: fmt.Sprintf("The busiest of %s has %s the mean %s (%s)", units.Plural(r.Partitions, r.Unit),
			units.FormatRatio(*r.Imbalance), loadName(r.By), r.Client),
		Subtitle: words.Join(". ", r.Input, spreadBasis([]*placement.Balance{r})),
		X:        layout.Axis(r.Unit, units.KindCount),
		Y:        loadAxis(r.By),
		Bars:     []*reports.Bars{bars},
	}
}

func imbalanceChart(results []*placement.Balance, title string) *reports.Chart {
	c := &reports.Chart{
		Name:     "imbalance" + weightSuffix(results[0].By),
		Title:    title,
		Subtitle: words.Join(". ", results[0].Input, spreadBasis(results)),
		X:        layout.LogAxis(results[0].Unit+"s", units.KindCount),
		Y:        layout.LogAxis("imbalance in "+string(results[0].By), units.KindRatio),
	}
	c.X.Singular = results[0].Unit
	for _, r := range results {
		if r.Imbalance != nil {
			c.AddPoint(r.Client, float64(r.Partitions), *r.Imbalance)
		}
		if r.Floor != nil && r.Client == results[0].Client {
			c.AddPoint("lower bound from the top key", float64(r.Partitions), max(1, *r.Floor)).Reference = true
		}
	}
	return c
}
