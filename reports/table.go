package reports

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports/document"
)

// A column has a heading of up to two lines, and a line in the legend.
type column struct{ upper, lower, meaning string }

var (
	busiestColumn       = column{"Busiest", "consumer", busiestMeaning(targetName(metrics.UtilisationLimit))}
	imbalanceColumn     = column{"", "Imbalance", "the busiest partition's load, divided by the mean"}
	byteImbalanceColumn = column{"Byte", "imbalance", "the busiest partition's bytes, divided by the mean"}
	keysColumn          = column{"Keys", "delayed", "the share of the ordinary keys that queue behind an overload"}
	tenantsColumn       = column{"Tenants", "delayed", "how many tenants queue behind an overload, apart from the one that causes it"}
	orderingColumn      = column{"Ordering", "loss", "the share of the records whose key is no longer guaranteed to stay in order"}
	churnColumn         = column{"", "Churn", "the share of the records whose key goes to another partition than today"}
	latencyColumn       = column{"p99", "latency", "99% of the records are processed within this time of being sent"}
	largestColumn       = column{"Share of", "top value", "the share of the records that have the key's most frequent value"}

	reorderedColumn  = column{"Records", "reordered", "the records that are processed after a later record of their key"}
	lostColumn       = column{"Lost", "records", "the acknowledged records that the consumers skip"}
	pauseColumn      = column{"", "Pause", "how long the producers stop while the backlog drains; each must then restart"}
	duplicatesColumn = column{"", "Duplicates", "the records that are processed again"}

	columns = []column{
		largestColumn, reorderedColumn, lostColumn, pauseColumn, duplicatesColumn, busiestColumn, imbalanceColumn,
		byteImbalanceColumn, keysColumn, tenantsColumn, orderingColumn, churnColumn, latencyColumn,
	}
)

func busiestMeaning(target string) string {
	return fmt.Sprintf("its load against its capacity: ✓ within %s, ! above it, ✗ overloaded", target)
}

// WaitingTerm returns the line of a legend for the mark of [document.Waiting].
func WaitingTerm() document.Term {
	return document.Term{Name: document.Waiting.Sign(), Meaning: "within the target, but records wait all the same, such as those above a quota"}
}

// ColumnMeaning returns the explanation that the legend of the comparison table gives for a column, such as "ordering loss".
// The case of the heading does not matter. It returns "" if the table has no such column. The explanation of "busiest
// consumer" names the default target, whereas a legend names that of its results.
func ColumnMeaning(heading string) string {
	if i := slices.IndexFunc(columns, func(c column) bool { return strings.EqualFold(c.name(), heading) }); i >= 0 {
		return columns[i].meaning
	}
	return ""
}

func (c column) name() string { return strings.TrimSpace(c.upper + " " + c.lower) }

// of puts a cell into the column.
func (c column) of(cell document.Cell) document.Cell {
	cell.Column = c.name()
	return cell.Under(c.upper, c.lower)
}

func (c column) isIn(t *document.Table) bool {
	return hasCell(t, func(cell document.Cell) bool { return cell.Column == c.name() && cell.Value != nil })
}

func hasCell(t *document.Table, meets func(document.Cell) bool) bool {
	return slices.ContainsFunc(slices.Concat(t.Rows...), meets)
}

// AddTable appends the comparison table to a document, with its legend, the range for generated keys, and the warnings that
// follow from its rows. It also appends details that appear only if d.Verbose is set: the reasons for some figures, their
// ranges, the records that were processed out of order, the keys that move, and the best figures that any strategy could reach.
func (c *Comparison) AddTable(d *document.Document) {
	t := c.table()
	main := t.build()
	d.Tables = append(d.Tables, main, t.details(), c.bounds())
	d.Legend = append(d.Legend, t.legend(main)...)
	d.Notes = append(d.Notes, distinct([]string{c.ranges()})...)
	d.Caveats = append(d.Caveats, c.caveats()...)
	d.Basis = strings.Join(distinct(append([]string{d.Basis}, c.ClientRemarks()...)), " ")
	d.Details = append(d.Details, c.explanations()...)
}

// A table is that of a comparison while it is being built.
type table struct {
	*Comparison
	withLatency bool
}

// table leaves out the latency if it would then be printed in two parts. Verbose output has the latency anyway.
func (c *Comparison) table() *table {
	t := &table{Comparison: c, withLatency: true}
	t.withLatency = t.build().Fits()
	return t
}

func (t *table) build() *document.Table {
	if t.Grows() {
		return t.arrange(t.growthFigures)
	}
	return t.arrange(t.figures)
}

// arrange gives each setup a block with a heading. A topic and a group that all setups share are the title.
func (c *Comparison) arrange(figures func(*Row) document.Row) *document.Table {
	t, setups := new(document.Table), c.Setups()
	sameGroup := !slices.ContainsFunc(setups, func(setup []*Row) bool { return groupName(setup) != groupName(setups[0]) })
	if sameGroup {
		t.Title = groupName(setups[0])
	}
	subject := "Strategy"
	if c.Results[0].Key != "" {
		subject = "Key"
	}
	inBlocks := len(setups) > 1 && len(setups) < len(c.Results) // A block for each result would be mostly headings.
	for _, setup := range setups {
		if inBlocks {
			heading := situationName(setup[0])
			if !sameGroup {
				heading = SetupName(setup)
			}
			t.Add(document.Heading(subject, heading))
		}
		for _, r := range setup {
			row := document.Row{{Column: subject, Value: c.RowName(r), Mark: c.marks(r, setup)}}
			if !inBlocks {
				row = append(row, setupCells(r, !sameGroup)...)
			}
			t.Add(append(row, figures(r)...)...)
		}
	}
	return t
}

// setupCells take the place of the heading of a block.
func setupCells(r *Row, withGroup bool) (cells document.Row) {
	for _, s := range r.Situation {
		cells = append(cells, document.Cell{Column: s.Heading, Value: s.Value})
	}
	if withGroup {
		cells = append(cells, count("Partitions", r.Partitions), count(consumersHeading, r.Consumers))
	}
	return cells
}

func count(heading string, n int) document.Cell {
	return document.Cell{Column: heading, Value: int64(n), Unit: units.KindCount}
}

// figures returns the cells of one row, apart from its name.
func (t *table) figures(r *Row) document.Row {
	var largest document.Cell
	if r.Key != "" && r.LargestKey != nil { // Only the rows of keys differ in this.
		largest = document.Cell{Value: r.LargestKey.Share, Unit: units.KindShare}
	}
	imbalance := imbalanceColumn.of(t.metric(r, "imbalance"))
	if t.InBytes {
		imbalance = byteImbalanceColumn.of(t.metric(r, "bytesImbalance"))
	}
	churn := churnColumn.of(MetricCell("", "recordsMovedShare", r.Result))
	if median, ranged := churn.Value.(document.Interval); ranged {
		churn.Value = median.Median
	}
	return document.Row{
		largestColumn.of(largest), t.busiest(r), imbalance, t.delayed(r), t.orderingLoss(r),
		noneForZero(churn).If(t.MovesKeys() && (!r.Today || churn.Value != 0.0)),
		t.latency(r).If(t.withLatency),
	}
}

func (t *table) busiest(r *Row) document.Cell {
	return busiestColumn.of(t.metric(r, "utilisation")).Judged(r.sign())
}

// sign is the tone of the row's mark.
func (r *Row) sign() document.Tone { return r.tone().Withheld(r.stalls() || r.HoldsBack() > 0) }

func (t *table) delayed(r *Row) document.Cell {
	cell := keysColumn.of(t.metric(r, "delayedKeyShare"))
	if t.WithTenants() {
		cell = tenantsColumn.of(t.metric(r, "delayedTenants"))
	}
	return noneForZero(cell).If(t.ShowsDelay())
}

func (t *table) orderingLoss(r *Row) document.Cell {
	if r.SplitObserved {
		return orderingColumn.of(document.Cell{Value: seenLoss(r.SplitShare), Unit: units.KindShare})
	}
	if r.SplitsAnyKey {
		return orderingColumn.of(document.Cell{Value: "any " + Entity(t.OrderedBy), Unit: units.KindShare})
	}
	return orderingColumn.of(noneForZero(document.Cell{Value: r.SplitShare, Unit: units.KindShare}))
}

// seenLoss words an ordering loss that was only observed. A longer word would leave the table no room for the latency.
func seenLoss(share float64) string {
	if share == 0 {
		return "none seen"
	}
	return units.FormatPercent(share) + " seen"
}

func (t *table) latency(r *Row) document.Cell {
	cell := t.metric(r, "latencyP99Seconds")
	if !r.KeepsUp() { // A number would only reflect the length of the run.
		cell.Value = "grows"
	}
	return latencyColumn.of(cell).If(!r.Untimed)
}

func noneForZero(c document.Cell) document.Cell {
	if c.Value == 0.0 {
		c.Value = "none"
	}
	return c
}

// metric leaves out a range over key names, which has a sentence, and one over timings within the accuracy of the model.
func (t *table) metric(r *Row, name string) document.Cell {
	c := MetricCell("", name, r.Result)
	i, ranged := c.Value.(document.Interval)
	if !ranged {
		return c
	}
	narrow := r.Runs == 1 && i.Median > 0 && WithinAccuracy(c.Unit, i.Low, i.Median) && WithinAccuracy(c.Unit, i.High, i.Median)
	if narrow || r.RangesOverNames(name) {
		c.Value = i.Median
	}
	return c
}

// MetricCell returns a table cell for one metric of a result, in the column with the given heading. The metric is a name from
// [metrics.Table], such as "utilisation". The value of the cell is a [document.Interval] if the metric has a range, nil if the
// metric does not apply to the result, and otherwise a float64.
func MetricCell(heading, metric string, r *bench.Result) document.Cell {
	m, _ := metrics.Lookup(metric)
	c := document.Cell{Column: heading, Unit: m.Unit}
	if metric == "utilisation" || metric == "meanUtilisation" {
		c.Limit = targetOf(r)
	}
	switch x, ends := r.Value(metric), r.Intervals[metric]; {
	case x == nil || math.IsNaN(*x):
	case ends[0] != ends[1]:
		c.Value = document.Interval{Median: *x, Low: ends[0], High: ends[1]}
	default:
		c.Value = *x
	}
	return c
}

// WithinAccuracy reports whether x differs from a reference value by no more than the accuracy of the simulator's model of
// Kafka. The tolerance is 10% of the reference, but at least 25 ms for a time in seconds, 15 for a count of records, and one
// percentage point for a share.
func WithinAccuracy(unit units.Kind, x, reference float64) bool {
	var floor float64
	switch unit {
	case units.KindSeconds:
		floor = 0.025
	case units.KindCount:
		floor = 15
	case units.KindShare:
		floor = 0.01
	}
	return math.Abs(x-reference) <= max(0.1*reference, floor)
}

// MovesKeys reports whether any row sends a key to another partition than today. It is false for a new topic.
func (c *Comparison) MovesKeys() bool {
	return !c.NewTopic && c.has(func(r *Row) bool { return valueOf(r, "keysMovedShare") > 0 })
}

// legend explains the columns and the marks that the table has.
func (t *table) legend(main *document.Table) (terms []document.Term) {
	add := func(name, meaning string) { terms = append(terms, document.Term{Name: name, Meaning: meaning}) }
	for _, c := range columns {
		if !c.isIn(main) {
			continue
		}
		add(c.name(), t.meaning(c))
		if c == busiestColumn && t.has(func(r *Row) bool { return r.sign() == document.Waiting }) {
			terms = append(terms, WaitingTerm())
		}
		if c == orderingColumn {
			terms = append(terms, t.lossTerms()...)
		}
	}
	terms = append(terms, t.nameTerms()...)
	if hasCell(main, func(cell document.Cell) bool { _, ranged := cell.Value.(document.Interval); return ranged }) {
		if r := t.Results[0]; r.Timings > 1 {
			add("(low-high)", fmt.Sprintf("the range over %d simulations, in which the clients' timers start at other moments", r.Runs*r.Timings))
		} else {
			add("(low-high)", fmt.Sprintf("the range that contains 95%% of %d simulations with other random seeds", r.Runs))
		}
	}
	return terms
}

// meaning explains a column as this table has it.
func (t *table) meaning(c column) string {
	unlikePeak := t.hasBursts() || t.has(func(r *Row) bool { return r.OwnWindow })
	switch {
	case c == busiestColumn:
		return busiestMeaning(theTarget(t.Results))
	case c == orderingColumn && unlikePeak:
		return fmt.Sprintf("the share of the whole input, not of the peak, whose %s is not guaranteed to stay in order", Entity(t.OrderedBy))
	case c == orderingColumn && t.OrderedBy != "":
		return fmt.Sprintf("the share of the records whose %s is not guaranteed to stay in order", Entity(t.OrderedBy))
	case c == churnColumn && unlikePeak:
		return "the share of the whole input whose key goes to another partition than today"
	case c == imbalanceColumn && t.hasBursts():
		return "the busiest partition's load over the whole period, divided by the mean"
	case c == latencyColumn && t.has(func(r *Row) bool { return !r.KeepsUp() }):
		return "99% of the records are processed within this time; it grows under an overload"
	}
	return c.meaning
}

// hasBursts reports whether the busiest window, which gives the utilisation, is unlike the whole run, which gives the
// imbalance.
func (c *Comparison) hasBursts() bool {
	const noise = 1.1 // The busiest minute of steady traffic stays below this multiple of the mean.
	return c.has(func(r *Row) bool {
		return (r == c.Results[0] || r.Key != "") && r.Utilisation > noise*r.MeanUtilisation // Each key has its own bursts.
	})
}

// details is the verbose table with what the main one leaves out.
func (t *table) details() *document.Table {
	details := t.arrange(func(r *Row) document.Row {
		return document.Row{
			busiestColumn.of(MetricCell("", "utilisation", r.Result)),
			column{upper: "Out of", lower: "order"}.of(MetricCell("", "reorderedShare", r.Result)),
			column{upper: "Keys", lower: "moved"}.of(MetricCell("", "keysMovedShare", r.Result)).If(t.MovesKeys()),
			t.latency(r),
		}
	})
	details.Title = "In more detail"
	details.Verbose = true
	return details
}

// ShowsBound reports whether it makes sense to show the best possible figures, which are in [bench.Result.Bound]. It does not
// if NoBound is set, if the topic or the group changes during the simulation, or if today's client does not place records by
// their key.
func (c *Comparison) ShowsBound() bool {
	return !c.NoBound && !c.changes() && c.Results[0].KeysMovedShare != nil
}

// bounds is the verbose table with what no strategy can beat.
func (c *Comparison) bounds() *document.Table {
	t := &document.Table{Verbose: true}
	if !c.ShowsBound() {
		return t
	}
	for _, setup := range c.Setups() {
		b, name, target := setup[0].Bound, SetupName(setup), setup[0].target()
		loss := document.Cell{Value: b.SplitShare, Unit: units.KindShare}.If(b.EvenUtilisation <= target)
		t.Add(document.Cell{Column: "The best possible", Value: name},
			column{upper: "Busiest consumer", lower: "with all in order"}.
				of(document.Cell{Value: b.Utilisation, Unit: units.KindShare, Limit: target}),
			column{upper: "Imbalance", lower: "with all in order"}.of(document.Cell{Value: b.Imbalance, Unit: units.KindRatio}),
			column{upper: "Ordering loss", lower: "to meet the target"}.of(noneForZero(loss)))
	}
	return t
}
