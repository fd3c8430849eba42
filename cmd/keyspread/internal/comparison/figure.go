package comparison

import (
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
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/document"
)

// NewChart returns an empty chart whose subtitle says for which load it holds.
func (v View) NewChart(name, title string, x, y document.Axis) *document.Chart {
	return &document.Chart{Name: name, Title: title, Subtitle: v.Subtitle, X: x, Y: y}
}

// Figure draws the main table: as bars for one or two counts, and otherwise as lines against the count.
func (v View) Figure(title string) *document.Chart {
	c := &document.Chart{
		Name: "comparison", Title: title, Subtitle: strings.Join(slices.Concat([]string{v.Subtitle}, v.DelayRemarks(), v.marks()), " "),
		Limit: metrics.UtilisationLimit, Wide: true,
	}
	columns := layout.ComparisonColumns(v.origin + " on " + units.Plural(v.PartitionsToday, "partition"))
	if v.NewTopic {
		columns = columns[:len(columns)-1]
	}
	columns = besideBalance(v, columns, layout.DelayColumn(v.WithTenants()))
	const mostBarCounts = 2 // A slide has no room for the rows of a third.
	setups := v.Setups()
	counts := layout.GroupBy(v.Results, func(r *scenario.Row) int { return r.Partitions })
	if len(counts) > mostBarCounts && len(counts) == len(setups) {
		v.addPanels(c, columns)
		return c
	}

	c.Table = &document.BarTable{Columns: columns}
	for _, setup := range setups {
		group := reports.SetupName(setup)
		for _, r := range setup {
			row := document.BarRow{Group: group, Name: v.barName(r), Stated: v.states(r)}
			row.Cells = v.barCells(r)[:len(columns)]
			if burst, has := finding.Find(r.Findings, finding.TemporaryOverload); has && r.Utilisation <= 1 {
				row.Remark = "briefly at " + units.FormatPercent(burst.Value)
			}
			c.Table.Rows = append(c.Table.Rows, row)
		}
		if v.ShowsBound() {
			c.Table.Rows = append(c.Table.Rows, document.BarRow{
				Group: group, Name: "The best possible", Bound: true, Cells: v.boundCells(setup[0].Bound)[:len(columns)],
			})
		}
	}
	return c
}

// besideBalance adds the column or the cell of the delay to those of a figure, if the figure shows the delay.
func besideBalance[T any](v View, list []T, delay T) []T {
	if !v.ShowsDelay() {
		return list
	}
	return slices.Insert(list, 1, delay)
}

// barCells returns the figures of a row, for the columns of [layout.ComparisonColumns] and for the delay.
func (v View) barCells(r *reports.Row) []document.BarCell {
	balance := layout.BalanceBar(r.Utilisation, cell.OrNaN(r.OtherUtilisation), metrics.UtilisationLimit)
	if r.RangesOverNames("utilisation") {
		balance.Low, balance.High = r.Intervals["utilisation"][0], r.Intervals["utilisation"][1]
	}
	split := document.BarCell{Value: r.SplitShare, Note: layout.ReorderedNote(cell.OrNaN(r.Value("reorderedShare")))}
	split.Suffix = layout.SplitCell(&r.SplitShare, r.SplitsAnyKey).Mark
	churn := document.BarCell{Value: cell.OrNaN(r.RecordsMovedShare)}
	return besideBalance(v, []document.BarCell{balance, split, churn}, layout.DelayBar(v.Delayed(r)))
}

// boundCells is like barCells for the bounds. No ordering loss is enough if even load exceeds the target.
func (v View) boundCells(b metrics.Bound) []document.BarCell {
	cells := []document.BarCell{{Value: b.Utilisation, Note: "all in order"}, {Value: math.NaN()}, {Value: math.NaN()}}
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
		for _, r := range v.Results {
			add(v.lineName(r), r.Partitions, v.barCells(&r.Row)[i])
		}
		for _, setup := range v.Setups() {
			if v.ShowsBound() {
				add(column.Bound, setup[0].Partitions, v.boundCells(setup[0].Bound)[i]).Reference = true
			}
		}
		if panel.Lines != nil {
			c.Panels = append(c.Panels, panel)
		}
	}
	c.Panels[0].Limit = c.Limit
	if setups := v.Setups(); setups[0][0].Consumers != setups[1][0].Consumers {
		c.Subtitle += " Each partition has a consumer."
	} else {
		c.Subtitle += " The group has " + units.Plural(setups[0][0].Consumers, "consumer") + "."
	}
}

// lineName names the strategy of a row by what stays the same from count to count. A count lacks the rows that change nothing.
func (v View) lineName(row *scenario.Row) string {
	rows := slices.DeleteFunc(slices.Clone(v.Results), func(r *scenario.Row) bool { return r.Label != row.Label })
	if slices.ContainsFunc(rows, func(r *scenario.Row) bool { return r.SplitShare > 0 }) { // On some counts, salts only move keys.
		rows = slices.DeleteFunc(rows, func(r *scenario.Row) bool { return r.SplitShare == 0 })
	}
	r := rows[0]
	name := v.Noun(&r.Row)
	if slices.ContainsFunc(rows, func(other *scenario.Row) bool { return v.Noun(&other.Row) != name }) {
		name = r.Label
	}
	switch {
	case r.Hindsight:
		return name + " " + hindsightMark
	case r.SplitsAnyKey:
		return name + " *"
	case r.ExtraConsumers > 0:
		return name + " (adds consumers)"
	case slices.ContainsFunc(rows, func(r *scenario.Row) bool { return r.HoldsBack() > 0 }):
		return name + " (holds back records)"
	}
	return name
}

// hindsightMark follows the name of a strategy that was given the hot keys in advance. A chart travels without that warning.
const hindsightMark = "†"

func (v View) barName(r *reports.Row) string {
	name := v.RowName(r)
	if r.ExtraConsumers > 0 {
		name = fmt.Sprintf("%s (+%s)", name, units.Plural(r.ExtraConsumers, "consumer"))
	}
	if r.Hindsight {
		name += " " + hindsightMark
	}
	return name
}

func (v View) states(r *reports.Row) bool {
	return slices.ContainsFunc(v.Stated, func(stated *scenario.Row) bool { return &stated.Row == r })
}

// marks returns sentences on the ranges and the marks of a figure.
func (v View) marks() (sentences []string) {
	has := func(meets func(*scenario.Row) bool) bool { return slices.ContainsFunc(v.Results, meets) }
	entity := reports.Entity(v.OrderedBy)
	if has(func(r *scenario.Row) bool { return r.RangesOverNames("utilisation") }) {
		sentences = append(sentences, "The ranges show how much depends on where your real keys hash.")
	}
	if v.OrderedBy != "" {
		sentences = append(sentences, fmt.Sprintf("Order is measured per %s.", entity))
	}
	if has(func(r *scenario.Row) bool { return r.Hindsight }) {
		sentences = append(sentences, hindsightMark+" Assumes that the hot keys are known in advance.")
	}
	if has(func(r *scenario.Row) bool { return r.SplitsAnyKey }) {
		sentences = append(sentences, fmt.Sprintf("* Any %s can lose its order.", entity))
	}
	return sentences
}

// GrowthFigure draws the table of a run that adds partitions.
func (v View) GrowthFigure(title string) *document.Chart {
	records := layout.Axis("records", units.KindCount)
	t := &document.BarTable{Columns: []document.BarColumn{
		{Title: "Reordered", Axis: records, AtLeast: 1},
		{Title: "Lost", Axis: records, AtLeast: 1},
		{Title: "Pause", Axis: layout.Axis("wait for the backlog", units.KindSeconds), AtLeast: 1},
	}}
	for _, setup := range v.Setups() {
		for _, r := range setup {
			t.Rows = append(t.Rows, document.BarRow{
				Group: reports.SetupName(setup), Name: v.barName(r), Stated: v.states(r),
				Cells: []document.BarCell{rangeOf(r, "reorderedRecords"), rangeOf(r, "lostRecords"), pauseOf(r)},
			})
		}
	}
	const ranges = "The ranges show how much depends on the timing of the clients."
	subtitle := strings.Join(slices.Concat([]string{v.Subtitle}, v.ClientRemarks(), []string{ranges}), " ")
	return &document.Chart{Name: "migration", Title: title, Subtitle: subtitle, Table: t, Wide: true}
}

// rangeOf returns the median and the range of a metric.
func rangeOf(r *reports.Row, metric string) document.BarCell {
	c := document.BarCell{Value: cell.OrNaN(r.Value(metric))}
	if ends := r.Intervals[metric]; ends[0] < ends[1] {
		c.Low, c.High = ends[0], ends[1]
	}
	return c
}

// pauseOf returns [reports.Row.Pause] with its range.
func pauseOf(r *reports.Row) document.BarCell {
	if r.GrowsAtOnce() {
		return document.BarCell{}
	}
	c, drain := document.BarCell{Value: r.Pause(), Note: "+ restart"}, rangeOf(r, "pauseSeconds")
	if low, high := max(1, math.Round(drain.Low)), max(1, math.Round(drain.High)); low < high {
		c.Low, c.High = low, high
	}
	return c
}
