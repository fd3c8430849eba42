package comparison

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

// NewChart returns an empty chart whose subtitle says for which load it holds.
func (v View) NewChart(name, title string, x, y reports.Axis) *reports.Chart {
	return &reports.Chart{Name: name, Title: title, Subtitle: v.Subtitle, X: x, Y: y}
}

// comparisonTitle states the finding of the main figure.
func (v View) comparisonTitle() string {
	base := v.Results[0]
	title := fmt.Sprintf("With %s, the busiest consumer runs at %s", v.Name(base), UtilisationOf(base))
	switch best := v.Best; {
	case best != nil && !best.WithinLimit(): // This is a protection.
		return fmt.Sprintf("With %s, the tenants that are delayed go from %d to %d. That %s",
			v.Name(best), *base.Victims, *best.Victims, v.Price(best))
	case best != nil:
		return fmt.Sprintf("%s. That %s", v.Gain(best), v.Price(best))
	case base.WithinLimit():
		return title + ", which is within the limit"
	case len(v.Results) > 1:
		return title + ", and no row is within the limit"
	}
	return title
}

// Figure draws the main table: as bars for one or two counts, and otherwise as lines against the count.
func (v View) Figure() *reports.Chart {
	c := &reports.Chart{
		Name: "comparison", Title: v.comparisonTitle(), Subtitle: v.Subtitle, Limit: metrics.UtilisationLimit, Wide: true,
	}
	if slices.ContainsFunc(v.Results, func(r *scenario.Row) bool { return r.RangesOverNames("utilisation") }) {
		c.Subtitle += " " + words.NamesMeaning("Utilisation is the median", true)
	}
	if v.Entity != "key" {
		c.Subtitle += fmt.Sprintf(" Order is measured per %s.", v.Entity)
	}
	columns := layout.ComparisonColumns(v.origin + " on " + units.Plural(v.today, "partition"))
	if v.NewTopic {
		columns = columns[:len(columns)-1]
	}
	if v.WithTenants {
		columns = append(columns,
			reports.BarColumn{Title: "Tenants", Axis: layout.Axis("others delayed", units.KindCount), AtLeast: 1})
	}
	const mostBarCounts = 2 // A slide has no room for the rows of a third.
	setups := v.setups()
	counts := layout.GroupBy(v.Results, func(r *scenario.Row) int { return r.Partitions })
	if len(counts) > mostBarCounts && len(counts) == len(setups) {
		v.addPanels(c, columns)
		return c
	}

	c.Table = &reports.BarTable{Columns: columns}
	for _, setup := range setups {
		for _, r := range setup {
			row := reports.BarRow{Group: setupName(setup), Name: r.Title, Stated: slices.Contains(v.Stated(), r)}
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
		i := slices.IndexFunc(v.Results, func(r *scenario.Row) bool { return r.Switch != nil })
		c.Subtitle += " Overtaken is the moved keys' backlog " + layout.Backlogs[v.Results[i].Switch.Backlog] + "."
	}
	if slices.ContainsFunc(v.Results, func(r *scenario.Row) bool { return r.SplitsAnyKey }) {
		c.Subtitle += " " + v.anyKeyMeaning()
	}
	return c
}

// barCells returns the figures of a row, for the columns of [layout.ComparisonColumns] and for the tenants.
func (v View) barCells(r *scenario.Row) []reports.BarCell {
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
func (v View) addPanels(c *reports.Chart, columns []reports.BarColumn) {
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
			for _, r := range setup {
				add(v.lineName(r), r.Partitions, v.barCells(r)[i])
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

// lineName names the strategy of a row by what stays the same from count to count. A count lacks the rows that change nothing.
func (v View) lineName(row *scenario.Row) string {
	rows := slices.DeleteFunc(slices.Concat(v.setups()...), func(r *scenario.Row) bool { return r.Label != row.Label })
	r := rows[0]
	name := r.Title
	if slices.ContainsFunc(rows, func(other *scenario.Row) bool { return other.Title != r.Title }) {
		name = r.Curve
		twin := func(other *scenario.Row) bool { return other.Label != r.Label && other.Curve == r.Curve }
		if slices.ContainsFunc(slices.Concat(v.setups()...), twin) {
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

// OrderingChart shows what giving up order buys, on the count of the row that the summary states.
func (v View) OrderingChart() *reports.Chart {
	stated, setups := cmp.Or(v.Best, v.Results[0]), v.setups()
	setup := setups[slices.IndexFunc(setups, func(rows []*scenario.Row) bool { return slices.Contains(rows, stated) })]
	splits := slices.ContainsFunc(setup, func(r *scenario.Row) bool { return r.SplitShare > 0 })
	if len(setup) == 1 || !splits || !v.showsBound() {
		return nil
	}
	b := stated.Bound
	title := "With every key in order, no routing gets the busiest consumer below " +
		units.FormatUtilisation(b.Utilisation, metrics.UtilisationLimit)
	if v.Best != nil && v.Best.WithinLimit() && v.Best.SplitShare > 0 {
		title += fmt.Sprintf(". With %s, it runs at %s, and %s of the traffic is split",
			v.Name(stated), UtilisationOf(stated), units.FormatPercent(stated.SplitShare))
	}
	c := v.NewChart("ordering", title, layout.SplitAxis, layout.Axis("utilisation of the busiest consumer", units.KindShare))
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
