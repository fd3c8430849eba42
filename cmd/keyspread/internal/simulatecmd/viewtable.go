package simulatecmd

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/layout"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports"
)

// setups groups the rows that share a partition count, a consumer group and a bound.
func (v simulation) setups() [][]*scenario.Row {
	return layout.GroupBy(v.results, func(r *scenario.Row) metrics.Bound { return r.Bound })
}

// setupName names what some rows share. The first has the group, unless its strategy changes that.
func setupName(rows []*scenario.Row) string {
	r := slices.MinFunc(rows, func(a, b *scenario.Row) int { return cmp.Or(a.Threads-b.Threads, a.Consumers-b.Consumers) })
	group := units.Plural(r.Consumers, "consumer")
	if r.Threads > 1 {
		group = fmt.Sprintf("%d × %d threads", r.Consumers, r.Threads)
	}
	return units.Plural(r.Partitions, "partition") + ", " + group
}

// added returns the consumers, or else the threads in each, that a row has beyond those of its setup. No row must win
// unnoticed by having more.
func added(r *scenario.Row, setup []*scenario.Row) (consumers, threads int) {
	consumers, threads = r.Consumers+r.ExtraConsumers, r.Threads
	fewest := slices.MinFunc(setup, func(a, b *scenario.Row) int { return a.Consumers - b.Consumers })
	plainest := slices.MinFunc(setup, func(a, b *scenario.Row) int { return a.Threads - b.Threads })
	return consumers - fewest.Consumers, threads - plainest.Threads
}

// hasBursts reports whether the busiest window, which gives the utilisation, is unlike the whole run, which gives the
// imbalance.
func (v simulation) hasBursts() bool {
	const noise = 1.1 // The busiest minute of steady traffic stays below this multiple of the mean.
	return v.results[0].Utilisation > noise*v.results[0].MeanUtilisation
}

// switches reports whether the table shows the cost of a switch.
func (v simulation) switches() bool {
	return slices.ContainsFunc(v.results, func(r *scenario.Row) bool { return cell.OrNaN(r.KeysMovedShare) > 0 })
}

// showsBound reports whether there are routings to compare with the bound, for the group that the bound is for.
func (v simulation) showsBound() bool { return !v.changing && v.results[0].KeysMovedShare != nil }

// A table that is too wide would be printed in two parts. So these columns give way in turn, and stay for --verbose.
const (
	latencyColumn = iota + 1
	keysMovedColumn
	imbalanceColumn
)

// shows reports whether the main table has room for an optional column.
func (v simulation) shows(column int) bool { return column > v.omitted }

// cell returns a metric of a row for the overview.
func (v *simulation) cell(r *scenario.Row, name string) reports.Cell {
	m, _ := metrics.Lookup(name)
	if name == "latencyP99Seconds" {
		m.Label = "p99"   // The table must fit 100 columns.
		if !r.KeepsUp() { // As in a plan, a number would only reflect the length of the run.
			return cell.Text(m.Label, "grows")
		}
	}
	return v.briefCell(m, r)
}

// figures returns the cells of one row of the main table, apart from its name.
func (v *simulation) figures(r *scenario.Row) reports.Row {
	row := reports.Row{v.cell(r, "utilisation")}
	row[0].Tone = reports.ToneOf(r.Utilisation, metrics.UtilisationLimit)
	imbalance := cell.Ratio(v.imbalanceHeading(), r.Imbalance)
	if v.inBytes { // The utilisation beside it is in bytes too.
		imbalance = cell.Ratio(v.imbalanceHeading(), r.BytesImbalance)
	}
	if !r.RangesOverNames("imbalance") && r.Runs > 1 && !v.inBytes {
		imbalance = cell.WithRange(imbalance, r.Intervals["imbalance"])
	}
	moves := cell.OrNaN(r.KeysMovedShare) > 0
	row = append(row,
		imbalance.If(v.shows(imbalanceColumn)),
		v.cell(r, "latencyP99Seconds").If(v.shows(latencyColumn)),
		layout.SplitCell(&r.SplitShare, r.SplitsAnyKey),
		v.cell(r, "reorderedShare"),
		cell.Share("keys moved", r.KeysMovedShare).If(moves && v.shows(keysMovedColumn)),
		cell.Share("traffic moved", r.RecordsMovedShare).If(moves),
		layout.OvertakenCell(r.OvertakenRecords).If(moves && !v.changing))
	if v.withTenants && !v.ofTenants {
		row = append(row, v.cell(r, "victims"))
	}
	return row
}

func (v simulation) imbalanceHeading() string {
	column := "imbalance"
	if v.inBytes {
		column = "byte imbalance"
	}
	if v.hasBursts() {
		return "overall " + column
	}
	return column
}

// overview writes the main table.
func (v *simulation) overview() {
	if v.ofTenants {
		tenants := v.Table("")
		for _, r := range v.results {
			name := reports.Row{cell.Text("strategy", r.Title), cell.Count("partitions", r.Partitions).If(v.severalCounts)}
			tenants.Add(append(name, v.cell(r, "victims"), v.cell(r, v.latency.Name), v.cell(r, "lagMax"))...)
		}
	}
	t := v.Table("")
	v.addRows(t)
	for !t.Fits() && v.shows(imbalanceColumn) {
		v.omitted++
		t.Rows = nil
		v.addRows(t)
	}
	v.quotasAndDiversions()
	v.switchTable()
}

func (v *simulation) addRows(t *reports.Table) {
	setups := v.setups()
	for _, setup := range setups {
		if len(setups) == len(v.results) {
			v.addAlone(t, setup[0])
		} else {
			v.addSetup(t, setup)
		}
	}
}

// addSetup adds the rows of one setup to the main table, between a heading and their bound.
func (v *simulation) addSetup(t *reports.Table, setup []*scenario.Row) {
	heading := setupName(setup)
	if v.changing {
		heading = "from " + heading
	}
	t.Add(reports.Heading("strategy", heading))
	for _, r := range setup {
		name := r.Title
		if consumers, threads := added(r, setup); consumers > 0 {
			name += fmt.Sprintf(" +%d", consumers)
		} else if threads > 0 {
			name += fmt.Sprintf(" ×%d", r.Threads)
		}
		t.Add(append(reports.Row{cell.Text("strategy", name)}, v.figures(r)...)...)
	}
	if b := setup[0].Bound; v.showsBound() {
		lowest := cell.Utilisation("utilisation", b.Utilisation, metrics.UtilisationLimit)
		imbalance := cell.Ratio(v.imbalanceHeading(), b.Imbalance).If(v.shows(imbalanceColumn))
		t.Add(cell.Text("strategy", layout.BoundName), lowest, imbalance, cell.Share("split", 0.0))
	}
}

// addAlone is like addSetup for a table in which no two rows share a setup. The setup and the bound are then columns, or
// each result would take three lines.
func (v *simulation) addAlone(t *reports.Table, r *scenario.Row) {
	name := reports.Row{
		cell.Text("strategy", r.Title), cell.Count("partitions", r.Partitions),
		cell.Count("consumers", r.Consumers+r.ExtraConsumers),
	}
	bound := cell.Utilisation("bound", r.Bound.Utilisation, metrics.UtilisationLimit).If(v.showsBound())
	t.Add(slices.Concat(name, slices.Insert(v.figures(r), 1, bound))...)
}

func (v simulation) quotasAndDiversions() {
	for _, r := range v.results {
		if r.QuotaRejected != nil && *r.QuotaRejected+*r.QuotaDelayed+*r.QuotaHeld > 0 {
			affected := ""
			if len(r.TenantDelays) > 0 {
				affected = " It affects " + words.Name(r.TenantDelays[0].Tenant) + " most."
			}
			report := v.Note
			if v.withTenants && !v.ofTenants { // The screen is full.
				report = v.Explain
			}
			report("%s: the quota delays %s and rejects %s.%s", v.name(r), units.Plural(*r.QuotaDelayed+*r.QuotaHeld, "record"),
				units.FormatCount(int64(*r.QuotaRejected)), affected)
		}
		if r.DivertedKeys != nil && *r.DivertedKeys > 0 {
			records := int64(math.Round(*r.DivertedShare * float64(r.Records)))
			v.Note("%s diverts %s (%s), from %s.", v.name(r), units.Plural(records, "record"),
				units.FormatPercent(*r.DivertedShare), units.Plural(*r.DivertedKeys, "key"))
		}
	}
}

// switchTable gives the recovery of every row, which the main table has no room for.
func (v simulation) switchTable() {
	t := v.VerboseTable("The lag after a switch without a pause")
	for _, r := range v.results {
		if recovery := layout.RecoveryCell(r.Switch); recovery.Value != nil && !v.changing {
			t.Add(cell.Text("strategy", v.name(r)), recovery)
		}
	}
}

// explainTable says what the marks and the ranges of the main table mean, and which backlog it assumes.
func (v simulation) explainTable() {
	var marks []string
	if r := slices.IndexFunc(v.results, func(r *scenario.Row) bool { return r.Namings > 0 }); r >= 0 {
		ranged := slices.ContainsFunc(v.results, func(r *scenario.Row) bool { return r.RangesOverNames("utilisation") })
		meaning := words.NamesMeaning("Utilisation is the median", ranged)
		if v.changing {
			meaning = "The keys have names that are typical of the setup at the start."
		}
		marks = append(marks, meaning)
	}
	setups := v.setups()
	alone := len(setups) == len(v.results)
	if alone && v.showsBound() {
		marks = append(marks, "The bound is the lowest utilisation that is possible with every key in order.")
	}
	for _, setup := range setups {
		for _, r := range setup {
			if consumers, threads := added(r, setup); consumers > 0 && !alone {
				marks = append(marks, "+N adds N consumers.")
			} else if threads > 0 {
				marks = append(marks, "×N has N threads in each consumer.")
			}
			if r.SplitsAnyKey {
				marks = append(marks, layout.AnyKeyMeaning)
			}
		}
	}
	var distinct []string
	for _, same := range layout.GroupBy(marks, func(s string) string { return s }) {
		distinct = append(distinct, same[0])
	}
	if v.switches() && !v.changing {
		distinct = append(distinct, v.switchNote())
	}
	if distinct != nil {
		v.Notes = slices.Insert(v.Notes, 0, strings.Join(distinct, " "))
	}
	v.Explain("Split traffic has keys that may use several partitions or a share group, and so have no order any more. " +
		"Reordered records are those that were overtaken in this run, on healthy consumers. If each row is simulated in its " +
		"worst time window, the split traffic is still that of the whole input.")
	if b := v.results[0].Bound; v.showsBound() && b.SplitShare > 0 {
		v.Explain("To be within the limit, a routing must split at least %s of the traffic.", units.FormatPercent(b.SplitShare))
	}
}

// switchNote says which records are overtaken, and how long the switch to the stated row takes with a pause and without one.
func (v simulation) switchNote() string {
	s := v.results[0].Switch // The backlog and the pause are those of today's routing, whatever follows.
	text := fmt.Sprintf("Overtaken is the moved keys' backlog under key-hash on %s, %s.", units.Plural(v.today, "partition"),
		layout.Backlogs[s.Backlog])
	if !s.PerHour {
		return fmt.Sprintf("%s It takes a pause of %s to drain.", text, units.FormatSeconds(s.PauseSeconds))
	}
	text += fmt.Sprintf(" Each hour of overload takes a pause of %s to drain", units.FormatSeconds(s.PauseSeconds))
	switch {
	case v.best == nil:
		return text + "."
	case v.best.Switch.RecoverySeconds == nil:
		return fmt.Sprintf("%s, and never drains under %s.", text, v.name(v.best))
	}
	return fmt.Sprintf("%s, or %s without one under %s.", text, units.FormatSeconds(*v.best.Switch.RecoverySeconds),
		v.name(v.best))
}

// comparisonTitle states the finding of the main figure.
func (v simulation) comparisonTitle() string {
	base := v.results[0]
	title := fmt.Sprintf("With %s, the busiest consumer runs at %s", v.name(base), utilisationOf(base))
	switch best := v.best; {
	case best != nil && !best.WithinLimit(): // This is a protection.
		return fmt.Sprintf("With %s, the tenants that are delayed go from %d to %d. That %s",
			v.name(best), *base.Victims, *best.Victims, v.price(best))
	case best != nil:
		return fmt.Sprintf("With %s, the busiest consumer goes from %s to %s. That %s",
			v.name(best), utilisationOf(base), utilisationOf(best), v.price(best))
	case base.WithinLimit():
		return title + ", which is within the limit"
	case len(v.results) > 1:
		return title + ", and no row is within the limit"
	}
	return title
}

// comparisonChart draws the main table: as bars for one or two counts, and otherwise as lines against the count.
func (v simulation) comparisonChart() *reports.Chart {
	c := &reports.Chart{
		Name: "comparison", Title: v.comparisonTitle(), Subtitle: v.subtitle, Limit: metrics.UtilisationLimit, Wide: true,
	}
	if slices.ContainsFunc(v.results, func(r *scenario.Row) bool { return r.RangesOverNames("utilisation") }) {
		c.Subtitle += " " + words.NamesMeaning("Utilisation is the median", true)
	}
	columns := layout.ComparisonColumns("hashing on " + units.Plural(v.today, "partition"))
	if v.withTenants {
		columns = append(columns,
			reports.BarColumn{Title: "Tenants", Axis: layout.Axis("others delayed", units.KindCount), AtLeast: 1})
	}
	const mostBarCounts = 2 // A slide has no room for the rows of a third.
	setups := v.setups()
	counts := layout.GroupBy(v.results, func(r *scenario.Row) int { return r.Partitions })
	if len(counts) > mostBarCounts && len(counts) == len(setups) {
		v.addPanels(c, columns)
		return c
	}

	c.Table = &reports.BarTable{Columns: columns}
	for _, setup := range setups {
		for _, r := range setup {
			row := reports.BarRow{Group: setupName(setup), Name: r.Title, Stated: slices.Contains(v.stated(), r)}
			row.Cells = v.barCells(r)[:len(columns)]
			row.Remark = remarkOn(r, setup)
			c.Table.Rows = append(c.Table.Rows, row)
		}
		if v.showsBound() {
			c.Table.Rows = append(c.Table.Rows, reports.BarRow{
				Group: setupName(setup), Name: "bounds", Bound: true, Cells: boundCells(setup[0].Bound)[:len(columns)],
			})
		}
	}
	if v.switches() && !v.changing {
		i := slices.IndexFunc(v.results, func(r *scenario.Row) bool { return r.Switch != nil })
		c.Subtitle += " Overtaken is the moved keys' backlog " + layout.Backlogs[v.results[i].Switch.Backlog] + "."
	}
	if slices.ContainsFunc(v.results, func(r *scenario.Row) bool { return r.SplitsAnyKey }) {
		c.Subtitle += " " + layout.AnyKeyMeaning
	}
	return c
}

// barCells returns the figures of a row, for the columns of [layout.ComparisonColumns] and for the tenants.
func (v simulation) barCells(r *scenario.Row) []reports.BarCell {
	balance := reports.BarCell{Value: r.Utilisation}
	if r.RangesOverNames("utilisation") {
		balance.Low, balance.High = r.Intervals["utilisation"][0], r.Intervals["utilisation"][1]
	}
	split := reports.BarCell{Value: r.SplitShare, Note: layout.ReorderedNote(r.ReorderedShare)}
	split.Suffix = layout.SplitCell(&r.SplitShare, r.SplitsAnyKey).Mark
	churn := reports.BarCell{Value: cell.OrNaN(r.RecordsMovedShare)}
	if churn.Value > 0 && !v.changing {
		churn.Note = units.FormatCount(layout.Overtaken(*r.OvertakenRecords)) + " overtaken"
	}
	return []reports.BarCell{balance, split, churn, {Value: cell.OrNaN(r.Value("victims"))}}
}

// boundCells is like barCells for the bounds. No split traffic is enough if even load exceeds the limit.
func boundCells(b metrics.Bound) []reports.BarCell {
	cells := []reports.BarCell{
		{Value: b.Utilisation, Note: "with order kept"}, {Value: math.NaN()}, {Value: math.NaN()}, {Value: math.NaN()},
	}
	if b.EvenUtilisation <= metrics.UtilisationLimit {
		cells[1] = reports.BarCell{Value: b.SplitShare, Note: "at least"}
	}
	return cells
}

// remarkOn names the costs of a row that its bars do not show.
func remarkOn(r *scenario.Row, setup []*scenario.Row) string {
	var remarks []string
	if consumers, threads := added(r, setup); consumers > 0 {
		remarks = append(remarks, "+"+units.Plural(consumers, "consumer"))
	} else if threads > 0 {
		remarks = append(remarks, units.Plural(r.Threads, "thread")+" each")
	}
	if r.HoldsBack() > 0 { // Otherwise a quota would seem to balance at no cost.
		remarks = append(remarks, "holds back "+units.Plural(r.HoldsBack(), "record"))
	}
	if burst, has := finding.Find(r.Findings, finding.TemporaryOverload); has && r.Utilisation <= 1 {
		remarks = append(remarks, "briefly at "+units.FormatPercent(burst.Value))
	}
	return strings.Join(remarks, ", ")
}

// addPanels gives a chart one panel for each column, with a line for each strategy against the partition count.
func (v simulation) addPanels(c *reports.Chart, columns []reports.BarColumn) {
	for i, column := range columns {
		panel := &reports.Chart{Title: column.Title, X: reports.CountAxis("partition"), Y: column.Axis}
		add := func(name string, partitions int, cell reports.BarCell) *reports.Line {
			if math.IsNaN(cell.Value) {
				return new(reports.Line)
			}
			line := panel.AddPoint(name, float64(partitions), cell.Value)
			line.Ranges = append(line.Ranges, [2]float64{cell.Low, cell.High})
			return line
		}
		for _, setup := range v.setups() {
			for j, r := range setup {
				add(v.lineName(j), r.Partitions, v.barCells(r)[i])
			}
		}
		for _, setup := range v.setups() {
			if v.showsBound() {
				add(column.Bound, setup[0].Partitions, boundCells(setup[0].Bound)[i]).Reference = true
			}
		}
		if panel.Lines != nil {
			c.Panels = append(c.Panels, panel)
		}
	}
	c.Panels[0].Limit = c.Limit
	if setups := v.setups(); setups[0][0].Consumers != setups[1][0].Consumers {
		c.Subtitle += " Each partition has a consumer."
	} else {
		c.Subtitle += " The group has " + units.Plural(setups[0][0].Consumers, "consumer") + "."
	}
}

// lineName names the strategy that is the i-th of each count, by what stays the same from count to count.
func (v simulation) lineName(i int) string {
	var rows []*scenario.Row
	for _, setup := range v.setups() {
		rows = append(rows, setup[i])
	}
	r := rows[0]
	name := r.Title
	if slices.ContainsFunc(rows, func(other *scenario.Row) bool { return other.Title != r.Title }) {
		name = r.Curve
		twin := func(other *scenario.Row) bool { return other != r && other.Curve == r.Curve }
		if slices.ContainsFunc(v.setups()[0], twin) {
			name = r.Label
		}
	}
	switch {
	case r.SplitsAnyKey:
		return name + " (may split any key)"
	case r.ExtraConsumers > 0:
		return name + " (adds consumers)"
	case slices.ContainsFunc(rows, func(r *scenario.Row) bool { return r.HoldsBack() > 0 }):
		return name + " (holds back records)"
	}
	return name
}

// orderingChart shows what giving up order buys, on the count of the row that the summary states.
func (v simulation) orderingChart() *reports.Chart {
	stated, setups := cmp.Or(v.best, v.results[0]), v.setups()
	setup := setups[slices.IndexFunc(setups, func(rows []*scenario.Row) bool { return slices.Contains(rows, stated) })]
	splits := slices.ContainsFunc(setup, func(r *scenario.Row) bool { return r.SplitShare > 0 })
	if len(setup) == 1 || !splits || !v.showsBound() {
		return nil
	}
	b := stated.Bound
	title := "With every key in order, no routing gets the busiest consumer below " +
		units.FormatUtilisation(b.Utilisation, metrics.UtilisationLimit)
	if v.best != nil && v.best.WithinLimit() && v.best.SplitShare > 0 {
		title += fmt.Sprintf(". With %s, it runs at %s, and %s of the traffic is split",
			v.name(stated), utilisationOf(stated), units.FormatPercent(stated.SplitShare))
	}
	c := v.chart("ordering", title, layout.SplitAxis, layout.Axis("utilisation of the busiest consumer", units.KindShare))
	c.Subtitle = setupName(setup) + ". " + c.Subtitle
	c.Limit = metrics.UtilisationLimit
	for _, r := range setup {
		m := reports.Mark{
			Name: r.Title, Point: reports.Point{X: r.SplitShare, Y: r.Utilisation}, Tone: reports.ToneOf(r.Utilisation, c.Limit),
		}
		remark := remarkOn(r, setup)
		if r.SplitsAnyKey {
			remark = words.Join(", ", "may split any key", remark)
		}
		if remark != "" {
			m.Name += " (" + remark + ")"
		}
		c.Marks = append(c.Marks, m)
	}
	layout.AddBounds(c, b)
	return c
}
