package comparison

import (
	"math"
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/layout"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports/document"
)

// NewChart returns an empty chart whose subtitle says for which load it holds.
func (v View) NewChart(name, title string, x, y document.Axis) *document.Chart {
	return &document.Chart{Name: name, Title: title, Subtitle: v.Subtitle, X: x, Y: y}
}

// Figure draws the main table: as bars for one or two counts, and otherwise as lines against the count.
func (v View) Figure(title string) *document.Chart {
	c := &document.Chart{
		Name: "comparison", Title: title, Subtitle: words.Join(" ", v.Subtitle, v.delayRemarks(), v.legend()),
		Limit: metrics.UtilisationLimit, Wide: true,
	}
	columns := layout.ComparisonColumns(v.origin + " on " + units.Plural(v.today, "partition"))
	if v.NewTopic {
		columns = columns[:len(columns)-1]
	}
	columns = besideBalance(v, columns, layout.DelayColumn(v.WithTenants))
	const mostBarCounts = 2 // A slide has no room for the rows of a third.
	setups := v.setups()
	counts := layout.GroupBy(v.Results, func(r *scenario.Row) int { return r.Partitions })
	if len(counts) > mostBarCounts && len(counts) == len(setups) {
		v.addPanels(c, columns)
		return c
	}

	c.Table = &document.BarTable{Columns: columns}
	for _, setup := range setups {
		group := words.Join(", ", setup[0].Situation, v.setupName(setup))
		for _, r := range setup {
			row := document.BarRow{Group: group, Name: v.rowName(r, setup), Stated: slices.Contains(v.Stated, r)}
			row.Cells = v.barCells(r)[:len(columns)]
			if burst, has := finding.Find(r.Findings, finding.TemporaryOverload); has && r.Utilisation <= 1 {
				row.Remark = "briefly at " + units.FormatPercent(burst.Value)
			}
			c.Table.Rows = append(c.Table.Rows, row)
		}
		if v.showsBound() {
			c.Table.Rows = append(c.Table.Rows, document.BarRow{
				Group: group, Name: "bounds", Bound: true, Cells: v.boundCells(setup[0].Bound)[:len(columns)],
			})
		}
	}
	return c
}

// besideBalance adds the column or the cell of the delay to those of a figure, if the figure shows the delay.
func besideBalance[T any](v View, list []T, delay T) []T {
	if !v.showsDelay() {
		return list
	}
	return slices.Insert(list, 1, delay)
}

// barCells returns the figures of a row, for the columns of [layout.ComparisonColumns] and for the delay.
func (v View) barCells(r *scenario.Row) []document.BarCell {
	balance := layout.BalanceBar(r.Utilisation, cell.OrNaN(r.OtherUtilisation), metrics.UtilisationLimit)
	if r.RangesOverNames("utilisation") {
		balance.Low, balance.High = r.Intervals["utilisation"][0], r.Intervals["utilisation"][1]
	}
	split := document.BarCell{Value: r.SplitShare, Note: layout.ReorderedNote(cell.OrNaN(r.Reordered))}
	split.Suffix = layout.SplitCell(&r.SplitShare, r.SplitsAnyKey).Mark
	churn := document.BarCell{Value: cell.OrNaN(r.RecordsMovedShare)}
	return besideBalance(v, []document.BarCell{balance, split, churn}, layout.DelayBar(v.delayed(r)))
}

// boundCells is like barCells for the bounds. No split traffic is enough if even load exceeds the limit.
func (v View) boundCells(b metrics.Bound) []document.BarCell {
	cells := []document.BarCell{{Value: b.Utilisation, Note: "with order kept"}, {Value: math.NaN()}, {Value: math.NaN()}}
	if b.EvenUtilisation <= metrics.UtilisationLimit {
		cells[1] = document.BarCell{Value: b.SplitShare, Note: "at least"}
	}
	return besideBalance(v, cells, document.BarCell{Value: math.NaN()})
}

// addPanels gives a chart one panel for each column, with a line for each strategy against the partition count.
func (v View) addPanels(c *document.Chart, columns []document.BarColumn) {
	for i, column := range columns {
		panel := &document.Chart{Title: column.Title, X: document.CountAxis("partition"), Y: column.Axis}
		add := func(name string, partitions int, cell document.BarCell) *document.Line {
			if math.IsNaN(cell.Value) {
				return new(document.Line)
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
				add(column.Bound, setup[0].Partitions, v.boundCells(setup[0].Bound)[i]).Reference = true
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
	rows := where(v.Results, func(r *scenario.Row) bool { return r.Label == row.Label })
	r := rows[0]
	name := r.Title
	if slices.ContainsFunc(rows, func(other *scenario.Row) bool { return other.Title != r.Title }) {
		name = r.Curve
		twin := func(other *scenario.Row) bool { return other.Label != r.Label && other.Curve == r.Curve }
		if slices.ContainsFunc(v.Results, twin) {
			name = r.Label
		}
	}
	if r.Hindsight {
		name += " " + hindsightMark
	}
	switch {
	case r.SplitsAnyKey:
		return name + " *"
	case r.ExtraConsumers > 0:
		return name + " (adds consumers)"
	case slices.ContainsFunc(rows, func(r *scenario.Row) bool { return r.HoldsBack() > 0 }):
		return name + " (holds back records)"
	}
	return name
}
