package comparison

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/layout"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports"
)

// setups groups the rows that share a partition count, a consumer group and a bound.
func (v View) setups() [][]*scenario.Row {
	return layout.GroupBy(v.Results, func(r *scenario.Row) metrics.Bound { return r.Bound })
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
func (v View) hasBursts() bool {
	const noise = 1.1 // The busiest minute of steady traffic stays below this multiple of the mean.
	return slices.ContainsFunc(v.Results, func(r *scenario.Row) bool {
		return (r == v.Results[0] || r.Key != "") && r.Utilisation > noise*r.MeanUtilisation // Each key has its own bursts.
	})
}

// switches reports whether the table shows the cost of a switch.
func (v View) switches() bool {
	return !v.NewTopic && slices.ContainsFunc(v.Results, func(r *scenario.Row) bool { return cell.OrNaN(r.KeysMovedShare) > 0 })
}

// showsBound reports whether there are routings to compare with the bound, for the group that the bound is for.
func (v View) showsBound() bool {
	return v.hasBound && !v.changing && v.Results[0].KeysMovedShare != nil
}

// A table that is too wide would be printed in two parts. So these columns give way in turn, and stay for --verbose.
const (
	latencyColumn = iota + 1
	keysMovedColumn
	imbalanceColumn
)

// shows reports whether the main table has room for an optional column.
func (v View) shows(column int) bool { return column > v.omitted }

// cell returns a metric of a row for the overview.
func (v *View) cell(r *scenario.Row, name string) reports.Cell {
	m, _ := metrics.Lookup(name)
	if name == "latencyP99Seconds" {
		m.Label = "p99"   // The table must fit 100 columns.
		if !r.KeepsUp() { // As in a plan, a number would only reflect the length of the run.
			return cell.Text(m.Label, "grows")
		}
	}
	return v.BriefCell(m, r)
}

// figures returns the cells of one row of the main table, apart from its name.
func (v *View) figures(r *scenario.Row) reports.Row {
	row := reports.Row{v.cell(r, "utilisation")}
	row[0].Tone = reports.ToneOf(r.Utilisation, metrics.UtilisationLimit)
	imbalance := cell.Ratio(v.imbalanceHeading(), r.Imbalance)
	if v.InBytes { // The utilisation beside it is in bytes too.
		imbalance = cell.Ratio(v.imbalanceHeading(), r.BytesImbalance)
	}
	if !r.RangesOverNames("imbalance") && r.Runs > 1 && !v.InBytes {
		imbalance = cell.WithRange(imbalance, r.Intervals["imbalance"])
	}
	moves := cell.OrNaN(r.KeysMovedShare) > 0 && !v.NewTopic
	row = append(row,
		imbalance.If(v.shows(imbalanceColumn)),
		v.cell(r, "latencyP99Seconds").If(v.shows(latencyColumn)),
		layout.SplitCell(&r.SplitShare, r.SplitsAnyKey),
		v.cell(r, "reorderedShare"),
		cell.Share("keys moved", r.KeysMovedShare).If(moves && v.shows(keysMovedColumn)),
		cell.Share("traffic moved", r.RecordsMovedShare).If(moves),
		layout.OvertakenCell(r.OvertakenRecords).If(moves && !v.changing))
	if v.WithTenants && !v.OfTenants {
		row = append(row, v.cell(r, "victims"))
	}
	return row
}

func (v View) imbalanceHeading() string {
	column := "imbalance"
	if v.InBytes {
		column = "byte imbalance"
	}
	if v.hasBursts() {
		return "overall " + column
	}
	return column
}

// AddTable writes the main table.
func (v *View) AddTable() {
	if v.OfTenants {
		tenants := v.Table("")
		for _, r := range v.Results {
			name := reports.Row{cell.Text(v.Subject, r.Title), cell.Count("partitions", r.Partitions).If(v.SeveralCounts)}
			tenants.Add(append(name, v.cell(r, "victims"), v.cell(r, v.Latency.Name), v.cell(r, "lagMax"))...)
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

func (v *View) addRows(t *reports.Table) {
	setups := v.setups()
	for _, setup := range setups {
		if len(setups) == len(v.Results) {
			v.addAlone(t, setup[0])
		} else {
			v.addSetup(t, setup)
		}
	}
}

// addSetup adds the rows of one setup to the main table, between a heading and their bound.
func (v *View) addSetup(t *reports.Table, setup []*scenario.Row) {
	heading := setupName(setup)
	if v.changing {
		heading = "from " + heading
	}
	t.Add(reports.Heading(v.Subject, heading))
	for _, r := range setup {
		name := r.Title
		if consumers, threads := added(r, setup); consumers > 0 {
			name += fmt.Sprintf(" +%d", consumers)
		} else if threads > 0 {
			name += fmt.Sprintf(" ×%d", r.Threads)
		}
		t.Add(append(reports.Row{cell.Text(v.Subject, name)}, v.figures(r)...)...)
	}
	if b := setup[0].Bound; v.showsBound() {
		lowest := cell.Utilisation("utilisation", b.Utilisation, metrics.UtilisationLimit)
		imbalance := cell.Ratio(v.imbalanceHeading(), b.Imbalance).If(v.shows(imbalanceColumn))
		t.Add(cell.Text(v.Subject, layout.BoundName), lowest, imbalance, cell.Share("split", 0.0))
	}
}

// addAlone is like addSetup for a table in which no two rows share a setup. The setup and the bound are then columns, or
// each result would take three lines.
func (v *View) addAlone(t *reports.Table, r *scenario.Row) {
	name := reports.Row{
		cell.Text(v.Subject, r.Title), cell.Count("partitions", r.Partitions),
		cell.Count("consumers", r.Consumers+r.ExtraConsumers),
	}
	bound := cell.Utilisation("bound", r.Bound.Utilisation, metrics.UtilisationLimit).If(v.showsBound())
	t.Add(slices.Concat(name, slices.Insert(v.figures(r), 1, bound))...)
}

func (v View) quotasAndDiversions() {
	for _, r := range v.Results {
		if r.QuotaRejected != nil && *r.QuotaRejected+*r.QuotaDelayed+*r.QuotaHeld > 0 {
			affected := ""
			if len(r.TenantDelays) > 0 {
				affected = " It affects " + words.Name(r.TenantDelays[0].Tenant) + " most."
			}
			report := v.Note
			if v.WithTenants && !v.OfTenants { // The screen is full.
				report = v.Explain
			}
			report("%s: the quota delays %s and rejects %s.%s", v.Name(r), units.Plural(*r.QuotaDelayed+*r.QuotaHeld, "record"),
				units.FormatCount(int64(*r.QuotaRejected)), affected)
		}
		if r.DivertedKeys != nil && *r.DivertedKeys > 0 {
			records := int64(math.Round(*r.DivertedShare * float64(r.Records)))
			v.Note("%s diverts %s (%s), from %s.", v.Name(r), units.Plural(records, "record"),
				units.FormatPercent(*r.DivertedShare), units.Plural(*r.DivertedKeys, "key"))
		}
	}
}

// switchTable gives the recovery of every row, which the main table has no room for.
func (v View) switchTable() {
	t := v.VerboseTable("The lag after a switch without a pause")
	for _, r := range v.Results {
		if recovery := layout.RecoveryCell(r.Switch); recovery.Value != nil && !v.changing && !v.NewTopic {
			t.Add(cell.Text(v.Subject, v.Name(r)), recovery)
		}
	}
}

// ExplainTable says what the marks and the ranges of the main table mean, and which backlog it assumes.
func (v View) ExplainTable() {
	var marks []string
	if v.Entity != "key" {
		marks = append(marks, fmt.Sprintf("Order is measured per %s.", v.Entity))
	}
	if r := slices.IndexFunc(v.Results, func(r *scenario.Row) bool { return r.Namings > 0 }); r >= 0 {
		ranged := slices.ContainsFunc(v.Results, func(r *scenario.Row) bool { return r.RangesOverNames("utilisation") })
		meaning := words.NamesMeaning("Utilisation is the median", ranged)
		if v.changing {
			meaning = "The keys have names that are typical of the setup at the start."
		}
		marks = append(marks, meaning)
	}
	setups := v.setups()
	alone := len(setups) == len(v.Results)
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
				marks = append(marks, v.anyKeyMeaning())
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
	if b := v.Results[0].Bound; v.showsBound() && b.SplitShare > 0 {
		v.Explain("To be within the limit, a routing must split at least %s of the traffic.", units.FormatPercent(b.SplitShare))
	}
}

// switchNote says which records are overtaken, and how long the switch to the stated row takes with a pause and without one.
func (v View) switchNote() string {
	s := v.Results[0].Switch // The backlog and the pause are those of today's routing, whatever follows.
	text := fmt.Sprintf("Overtaken is the moved keys' backlog under %s on %s, %s.", v.origin, units.Plural(v.today, "partition"),
		layout.Backlogs[s.Backlog])
	if !s.PerHour {
		return fmt.Sprintf("%s It drains in %s if producers pause.", text, units.FormatSeconds(s.PauseSeconds))
	}
	text += fmt.Sprintf(" An hour of overload drains in %s if producers pause", units.FormatSeconds(s.PauseSeconds))
	switch {
	case v.Best == nil:
		return text + "."
	case v.Best.Switch.RecoverySeconds == nil:
		return fmt.Sprintf("%s, and otherwise never under %s.", text, v.Name(v.Best))
	}
	return fmt.Sprintf("%s, or else in %s under %s.", text, units.FormatSeconds(*v.Best.Switch.RecoverySeconds),
		v.Name(v.Best))
}
