package comparison

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/layout"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports"
)

// A run that adds partitions asks what a pause buys. So its first lines, its table and its figure have the reordered
// records, the lost records and the pause of each migration.

// addGrowthAnswer writes the first lines about the migrations, and returns the title of their figure.
func (v *View) addGrowthAnswer() (title string) {
	v.Stated = v.Today()
	if rows := where(v.Stated, (*scenario.Row).GrowsAtOnce); len(rows) > 0 {
		title = fmt.Sprintf("With %s, adding partitions at once %s.", v.producers(), harm(rows))
		v.Summary = append(v.Summary, title)
		if all(rows, func(r *scenario.Row) bool { return r.Producers == 1 }) {
			v.Summarize("Producers that share keys reorder more. State how many, as in --set workload.producers=6.")
		}
	}
	if rows := where(v.Stated, func(r *scenario.Row) bool { return !r.GrowsAtOnce() }); len(rows) > 0 {
		pause := span(rows, units.FormatSeconds, func(r *scenario.Row) float64 { return pauseOf(r).Value })
		// Restarting only the producers would lose the most: they would use partitions that the group does not know yet.
		paused := fmt.Sprintf("A pause of %s plus a restart of all clients %s.", pause, harm(rows))
		v.Summary = append(v.Summary, paused)
		title = words.Join(" ", title, paused)
	}
	return strings.TrimSuffix(title, ".")
}

// producers says how many producers the rows assume.
func (v View) producers() string {
	count := span(v.Results, units.KindCount.Format, func(r *scenario.Row) float64 { return float64(r.Producers) })
	if count == "1" {
		return "one producer per key"
	}
	return count + " producers"
}

// clients states what decides the harm of a growth. It is empty for other runs.
func (v View) clients() string {
	switch {
	case !v.Grows:
		return ""
	case v.Results[0].LostRecords == nil: // Ideal queues have no metadata.
		return "The run assumes " + v.producers() + "."
	}
	interval := span(v.Results, units.FormatSeconds, func(r *scenario.Row) float64 { return r.Refresh.Seconds() })
	return fmt.Sprintf("The run assumes %s, with a metadata refresh every %s.", v.producers(), interval)
}

func medianOf(r *scenario.Row, metric string) float64 { return cell.OrNaN(r.Value(metric)) }

// harm continues a sentence with what some rows reorder and lose. It leaves out a loss that is not simulated.
func harm(rows []*scenario.Row) string {
	records := func(metric string) string {
		median := span(rows, units.KindCount.Format, func(r *scenario.Row) float64 { return medianOf(r, metric) })
		worst := Worst(rows, metric)
		switch most := worst.Highest(metric); {
		case most == 0:
			return "nothing"
		case most > medianOf(worst, metric): // The median alone can be 0, although nearly half of all timings do harm.
			return fmt.Sprintf("up to %s (typically %s)", units.Plural(int64(most), "record"), median)
		}
		return median + " of the records"
	}
	reordered := records("reorderedRecords")
	if slices.ContainsFunc(rows, func(r *scenario.Row) bool { return r.ReorderedUnknown }) {
		reordered = "an unknown number of records"
	}
	if slices.ContainsFunc(rows, func(r *scenario.Row) bool { return r.LostRecords == nil }) {
		return "reorders " + reordered
	}
	return "reorders " + reordered + " and loses " + records("lostRecords")
}

// highestLoad returns the highest utilisation of any row, even in a short overload, which a window that spans the growth hides.
func (v View) highestLoad() (highest float64) {
	for _, r := range v.Results {
		overload, _ := finding.Find(r.Findings, finding.TemporaryOverload)
		highest = max(highest, r.Utilisation, overload.Value)
	}
	return highest
}

// rangeOf returns the median and the range of a metric.
func rangeOf(r *scenario.Row, metric string) reports.BarCell {
	c := reports.BarCell{Value: medianOf(r, metric)}
	if ends := r.Intervals[metric]; ends[0] < ends[1] {
		c.Low, c.High = ends[0], ends[1]
	}
	return c
}

// pauseOf returns the pause of a row in whole seconds. A healthy topic drains in milliseconds, but what makes a
// migration safe is that no producer runs with the old count afterwards, and nobody restarts them in milliseconds.
func pauseOf(r *scenario.Row) reports.BarCell {
	if r.GrowsAtOnce() {
		return reports.BarCell{}
	}
	whole := func(seconds float64) float64 { return max(1, math.Round(seconds)) }
	drain := rangeOf(r, "pauseSeconds")
	c := reports.BarCell{Value: whole(drain.Value), Note: "+ restart"}
	if whole(drain.Low) < whole(drain.High) {
		c.Low, c.High = whole(drain.Low), whole(drain.High)
	}
	return c
}

// growthFigures is like figures for a run that adds partitions.
func (v *View) growthFigures(r *scenario.Row) reports.Row {
	anyRowHas := func(metric string) bool {
		return slices.ContainsFunc(v.Results, func(r *scenario.Row) bool { return r.Highest(metric) > 0 })
	}
	wait := pauseOf(r)
	pause := cell.Seconds("pause", wait.Value)
	if wait.Note != "" {
		pause.Mark = " " + wait.Note
	}
	return reports.Row{
		v.cell(r, "reorderedRecords"), v.cell(r, "lostRecords"), pause,
		v.cell(r, "duplicateRecords").If(anyRowHas("duplicateRecords")),
		v.cell(r, "utilisation").If(!v.OnlyMigrations()),
		layout.SplitCell(&r.SplitShare, r.SplitsAnyKey).If(anyRowHas("splitShare")),
		v.cell(r, "victims").If(v.WithTenants),
	}
}

// OnlyMigrations reports whether the run adds partitions, and its rows differ in nothing but the migration.
func (v View) OnlyMigrations() bool {
	return v.Grows && len(layout.GroupBy(v.Results, func(r *scenario.Row) scenario.Migration { return r.Migration })) == len(v.Results)
}

// GrowthFigure draws the table of a run that adds partitions.
func (v View) GrowthFigure(title string) *reports.Chart {
	records := layout.Axis("records", units.KindCount)
	t := &reports.BarTable{Columns: []reports.BarColumn{
		{Title: "Reordered", Axis: records, AtLeast: 1},
		{Title: "Lost", Axis: records, AtLeast: 1},
		{Title: "Pause", Axis: layout.Axis("wait for the backlog", units.KindSeconds), AtLeast: 1},
	}}
	for _, setup := range v.setups() {
		for _, r := range setup {
			t.Rows = append(t.Rows, reports.BarRow{
				Group: words.Join(", ", r.Situation, v.setupName(setup)), Name: v.rowName(r, setup), Stated: slices.Contains(v.Stated, r),
				Cells: []reports.BarCell{rangeOf(r, "reorderedRecords"), rangeOf(r, "lostRecords"), pauseOf(r)},
			})
		}
	}
	subtitle := words.Join(" ", v.Subtitle, v.clients(), "The ranges show how much depends on the timing of the clients.")
	return &reports.Chart{Name: "migration", Title: title, Subtitle: subtitle, Table: t, Wide: true}
}
