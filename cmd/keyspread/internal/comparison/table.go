package comparison

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/layout"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports/document"
)

// setups groups the rows that share a partition count and a situation, and so a consumer group and a bound.
func (v View) setups() [][]*scenario.Row {
	return layout.GroupBy(v.Results, func(r *scenario.Row) [2]any { return [2]any{r.Partitions, r.Situation} })
}

// setupName names what some rows share. The first has the group, unless its strategy changes that.
func (v View) setupName(rows []*scenario.Row) string {
	r := slices.MinFunc(rows, func(a, b *scenario.Row) int { return cmp.Or(a.Threads-b.Threads, a.Consumers-b.Consumers) })
	group := units.Plural(r.Consumers, "consumer")
	if r.Threads > 1 {
		group = fmt.Sprintf("%d × %d threads", r.Consumers, r.Threads)
	}
	partitions := units.Plural(r.Partitions, "partition")
	for _, c := range r.Changes {
		if c.Partitions > 0 {
			partitions = fmt.Sprintf("%d to %d partitions", r.Partitions, c.Partitions)
		}
	}
	if slices.ContainsFunc(r.Changes, func(c bench.ChangeCost) bool { return c.Consumers > 0 }) {
		group += " at first"
	}
	return partitions + ", " + group
}

// rowName names a row within its setup. The name includes what the row takes or leaves undone, so that no row looks good
// unnoticed by having more consumers or less work.
func (v View) rowName(r *scenario.Row, setup []*scenario.Row) string {
	fewest := slices.MinFunc(setup, func(a, b *scenario.Row) int { return a.Consumers - b.Consumers })
	parts := words.Clauses(detailsOf(r))
	if r.ExtraConsumers > 0 && !v.shows(longNames) {
		parts[len(parts)-1] = "+" + units.Plural(r.ExtraConsumers, "consumer")
	}
	if r.Kind != "isolated" || r.ExtraConsumers == 0 { // Otherwise "separate topic" says enough.
		parts = slices.Insert(parts, 0, r.Kind)
	}
	parts.Add(r.Consumers > fewest.Consumers, "%s", units.Plural(r.Consumers-fewest.Consumers, "more consumer"))
	parts.Add(r.HoldsBack() > 0, "holds back %s", units.FormatPercent(r.HoldsBack()))
	name := strings.Join(parts, ", ")
	if r.Today && !v.NewTopic && v.when == "" && !v.Grows && len(v.Today()) == 1 {
		name += " (today)"
	}
	if r.Hindsight {
		name += " " + hindsightMark
	}
	return name
}

const hindsightMark = "†"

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
	longNames     // "2 more consumers" becomes "+2 consumers"
	keysMovedColumn
	imbalanceColumn
)

// shows reports whether the main table has room for an optional column.
func (v View) shows(column int) bool { return column > v.omitted }

// cell returns a metric of a row for the overview.
func (v *View) cell(r *scenario.Row, name string) document.Cell {
	m, _ := metrics.Lookup(name)
	if name == "latencyP99Seconds" && !r.KeepsUp() { // As in a plan, a number would only reflect the length of the run.
		return cell.Text(m.Label, "grows")
	}
	return v.BriefCell(m, r)
}

// figures returns the cells of one row of the main table, apart from its name.
func (v *View) figures(r *scenario.Row) document.Row {
	if v.Grows {
		return v.growthFigures(r)
	}
	utilisation := v.cell(r, "utilisation")
	utilisation.Tone = document.ToneOf(r.Utilisation, metrics.UtilisationLimit)
	if neverCatchesUp(r) {
		utilisation.Tone = document.Overloaded
	}
	imbalance := cell.Ratio(v.imbalanceHeading(), r.Imbalance)
	if v.InBytes { // The utilisation beside it is in bytes too.
		imbalance = cell.Ratio(v.imbalanceHeading(), r.BytesImbalance)
	}
	if !r.RangesOverNames("imbalance") && r.Runs > 1 && !v.InBytes {
		imbalance = cell.WithRange(imbalance, r.Intervals["imbalance"])
	}
	moves := cell.OrNaN(r.KeysMovedShare) > 0 && !v.NewTopic
	var largest *float64
	if r.Key != "" && r.LargestKey != nil { // Only the rows of keys differ in this.
		largest = &r.LargestKey.Share
	}
	utilisation, imbalance = utilisation.Under("balance", ""), imbalance.Under("balance", "")
	if v.hasBursts() {
		utilisation, imbalance = utilisation.Under("peak", ""), imbalance.Under("overall", v.imbalanceName())
	}
	return document.Row{
		cell.Share("largest value", largest).Under("largest", "value"),
		utilisation,
		imbalance.If(v.shows(imbalanceColumn)),
		v.delayCell(r),
		layout.SplitCell(&r.SplitShare, r.SplitsAnyKey).Under("ordering loss", ""),
		v.cell(r, "reorderedShare").Under("ordering loss", ""),
		cell.Share("keys moved", r.KeysMovedShare).If(moves && v.shows(keysMovedColumn)).Under("churn", "keys"),
		cell.Share("traffic moved", r.RecordsMovedShare).If(moves).Under("churn", "traffic"),
		v.cell(r, "latencyP99Seconds").If(v.shows(latencyColumn) && v.Assumed == nil).Under("p99", "latency"),
	}
}

func (v View) imbalanceName() string {
	if v.InBytes {
		return "byte imbalance"
	}
	return "imbalance"
}

func (v View) imbalanceHeading() string {
	if v.hasBursts() {
		return "overall " + v.imbalanceName()
	}
	return v.imbalanceName()
}

// AddTable writes the main table with its legend, and the cost of each switch for --verbose.
func (v *View) AddTable() {
	t := v.Table("")
	v.addRows(t)
	for !t.Fits() && v.shows(imbalanceColumn) {
		v.omitted++
		t.Rows = nil
		v.addRows(t)
	}
	v.Legend = words.Join(" ", v.clients(), v.legend())
	if v.switches() && !v.changing {
		v.Legend = words.Join(" ", v.Legend, "Moved keys can be reordered during the switch.")
		v.switchTable()
	}
	v.Notes = words.NonEmpty(append(v.Notes, words.Join(" ", v.delayRemarks(), v.Legend)))
	v.explain()
}

// addRows gives each setup a block, with a heading and a bound. A group that all setups share is the title.
func (v *View) addRows(t *document.Table) {
	setups := v.setups()
	sameGroup := len(layout.GroupBy(setups, v.setupName)) == 1
	if sameGroup {
		t.Title = v.setupName(setups[0])
	}
	for _, setup := range setups {
		first := setup[0]
		heading := first.Situation
		if !sameGroup {
			heading = words.Join(", ", heading, v.setupName(setup))
		}
		if len(setups) == len(v.Results) && heading != "" { // A block for each result would take three lines.
			name := words.Join(", ", v.rowName(first, setup), first.Situation)
			t.Add(append(document.Row{
				cell.Text(v.Subject, name), cell.Count("partitions", first.Partitions).If(!sameGroup),
				cell.Count("consumers", first.Consumers).If(!sameGroup),
			}, v.figures(first)...)...)
			continue
		}
		if heading != "" {
			t.Add(document.Heading(v.Subject, heading))
		}
		for _, r := range setup {
			t.Add(append(document.Row{cell.Text(v.Subject, v.rowName(r, setup))}, v.figures(r)...)...)
		}
		if b := first.Bound; v.showsBound() {
			lowest := cell.Utilisation("utilisation", b.Utilisation, metrics.UtilisationLimit)
			imbalance := cell.Ratio(v.imbalanceHeading(), b.Imbalance).If(v.shows(imbalanceColumn))
			t.Add(cell.Text(v.Subject, layout.BoundName), lowest, imbalance, cell.Share("split", 0.0))
		}
	}
}

// legend says what the ranges and the marks of the table and of its figure mean.
func (v View) legend() string {
	if slices.ContainsFunc(v.Results, func(r *scenario.Row) bool { return r.RangesOverNames("utilisation") }) {
		return words.Join(" ", words.RangeMeaning, v.marks())
	}
	return v.marks()
}

// marks is the legend of a chart that has no ranges.
func (v View) marks() string {
	var sentences words.Clauses
	has := func(meets func(*scenario.Row) bool) bool { return slices.ContainsFunc(v.Results, meets) }
	sentences.Add(v.Entity != "key", "Order is measured per %s.", v.Entity)
	sentences.Add(has(func(r *scenario.Row) bool { return r.Hindsight }), hindsightMark+" Listed with hindsight.")
	anyKey := "* Any %s can be split."
	if v.Entity == "key" && v.Results[0].OwnWindow { // The other rows have the shares of the whole input.
		anyKey = "* Any %s can be split; this row counts only its worst window."
	}
	sentences.Add(has(func(r *scenario.Row) bool { return r.SplitsAnyKey }), anyKey, v.Entity)
	return strings.Join(sentences, " ")
}

// switchTable gives the overtaken records and the times of each switch.
func (v View) switchTable() {
	if v.Assumed != nil {
		return
	}
	t := v.VerboseTable(fmt.Sprintf("The switch from %s on %s", v.origin, units.Plural(v.today, "partition")))
	for _, r := range where(v.Results, func(r *scenario.Row) bool { return cell.OrNaN(r.KeysMovedShare) > 0 }) {
		backlog := cell.Seconds("backlog time", r.Switch.BacklogSeconds)
		if r.Switch.PerHour {
			backlog.Column += " per hour"
		}
		t.Add(cell.Text(v.Subject, v.Name(r)), layout.OvertakenCell(r.OvertakenRecords).If(r.Partitions <= v.today),
			cell.Text("when", layout.Backlogs[r.Switch.Backlog]), backlog, layout.RecoveryCell(r.Switch))
	}
	v.Explain("Newer records can overtake the backlog of the moved keys, unless the producers stop until it has drained, and then restart. " +
		"The recovery is the time that the backlog takes without that pause. Times per hour are for each hour of overload.")
	if !all(v.Results, func(r *scenario.Row) bool { return r.Partitions <= v.today }) {
		v.Explain("Added partitions put more than the backlog at risk, because clients see them minutes apart. keyspread churn says how much.")
	}
}

// explain adds the details of the main table, for --verbose.
func (v View) explain() {
	v.Explain("Split traffic has keys that may use several partitions or a share group, and so have no order any more. " +
		"Reordered records are those that were overtaken on healthy consumers. Both shares are of the whole input, " +
		"but a router that decides at run time has those of the simulated period.")
	if v.showsDelay() {
		v.Explain("A key is delayed if it goes to an overloaded consumer, or if its tenant exceeds a quota. Keys that alone exceed " +
			"the limit are not counted. A tenant is delayed if it has a delayed key, and is not the noisy tenant.")
	}
	if v.Results[0].Namings > 0 {
		v.Explain("Invented keys have no names, so the balance is the median over many names, with the 10th and the 90th percentile.")
	}
	if b := v.Results[0].Bound; v.showsBound() && b.SplitShare > 0 {
		v.Explain("To be within the limit%s, a routing must split at least %s of the traffic.", situationOf(v.Results[0]),
			units.FormatPercent(b.SplitShare))
	}
	for _, r := range v.Results {
		if r.ReorderedUnknown {
			v.Explain("%s: only a replay at the trace's own rate can show what a time bucket reorders.", v.Name(r))
		}
		if len(r.TenantDelays) > 0 {
			v.Explain("%s: the quota delays %s and rejects %s. It affects %s most.", v.Name(r),
				units.Plural(*r.QuotaDelayed+*r.QuotaHeld, "record"), units.FormatCount(int64(*r.QuotaRejected)),
				words.Name(r.TenantDelays[0].Tenant))
		}
	}
}
