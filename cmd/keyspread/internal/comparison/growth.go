package comparison

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/layout"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports/document"
)

// A run that adds partitions asks what a pause buys. So its first lines, its table and its figure have the reordered
// records, the lost records and the pause of each migration.

// addGrowthAnswer writes the first lines about the migrations, and returns the title of their figure.
func (v *View) addGrowthAnswer() (title string) {
	today := v.Today()
	if rows := where(today, (*scenario.Row).GrowsAtOnce); len(rows) > 0 {
		title = fmt.Sprintf("With %s, adding partitions at once %s.", v.producers(), harm(rows))
		v.Summary = append(v.Summary, title)
		if slices.ContainsFunc(rows, func(r *scenario.Row) bool { return finding.Has(r.Findings, finding.LossNotSimulated) }) {
			title = "This run shows only a part of the harm. " + title // A figure travels without its warnings.
		}
		if all(rows, hasOneProducer) {
			v.Summarize("Producers that share keys reorder more. State how many, as in --set workload.producers=6.")
		}
	}
	if rows := where(today, func(r *scenario.Row) bool { return !r.GrowsAtOnce() }); len(rows) > 0 {
		pause := span(rows, units.FormatSeconds, func(r *scenario.Row) float64 { return pauseOf(r).Value })
		// The model takes a planned migration to skip nothing. With latest, restarted producers would lose the most.
		const format = "With auto.offset.reset=earliest, a pause of %s plus a restart of every producer %s."
		paused := fmt.Sprintf(format, pause, harm(rows))
		v.Summary = append(v.Summary, paused)
		title = words.Join(" ", title, paused)
	}
	if v.OnlyMigrations() {
		v.Summary = append(v.Summary, v.circumstances())
	}
	return strings.TrimSuffix(title, ".")
}

// producers says how many producers the rows assume.
func (v View) producers() string {
	if all(v.Results, hasOneProducer) {
		return "one producer per key"
	}
	return span(v.Results, units.KindCount.Format, func(r *scenario.Row) float64 { return float64(r.Producers) }) + " producers"
}

func hasOneProducer(r *scenario.Row) bool { return r.Producers == 1 }

// clients states what decides the harm of a growth. It is empty for other runs.
func (v View) clients() string {
	switch {
	case !v.Grows:
		return ""
	case v.Results[0].LostRecords == nil: // Ideal queues have no metadata.
		return "The run assumes " + v.producers() + "."
	}
	interval := func(of func(*sim.Kafka) int64) string {
		return span(v.Results, units.FormatSeconds, func(r *scenario.Row) float64 { return time.Duration(of(r.Kafka)).Seconds() })
	}
	producers := interval(func(k *sim.Kafka) int64 { return k.ProducerMetadataAge })
	consumers := interval(func(k *sim.Kafka) int64 { return k.ConsumerMetadataAge })
	text := fmt.Sprintf("The run assumes %s, with a metadata refresh every %s", v.producers(), producers)
	usual := v.Results[0].UsualRefresh
	if usual > 0 && !all(v.Results, func(r *scenario.Row) bool { return r.Kafka.ProducerMetadataAge == int64(usual) }) {
		text += fmt.Sprintf(" (the client's default is %s)", units.FormatSeconds(usual.Seconds()))
	}
	if !all(v.Results, func(r *scenario.Row) bool { return r.Kafka.ConsumerMetadataAge == r.Kafka.ProducerMetadataAge }) {
		text += ", and every " + consumers + " in the consumers"
	}
	return text + "."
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

// circumstances takes the place of the lines on the load. The backlog explains the pause, which a longer overload lengthens.
func (v View) circumstances() string {
	var load float64
	var backlog int64
	for _, r := range v.Results {
		overload, _ := finding.Find(r.Findings, finding.TemporaryOverload) // A window that spans the growth would hide this.
		load = max(load, r.Utilisation, overload.Value)
		for _, c := range r.Changes {
			if c.PauseSeconds > 0 {
				backlog = max(backlog, c.Backlog)
			}
		}
	}
	var facts words.Clauses
	facts.Add(v.switches(), "%s of the traffic moves", units.FormatPercent(medianOf(v.Results[0], "recordsMovedShare")))
	facts.Add(true, "the busiest consumer reaches %s", percent(load))
	facts.Add(backlog > 0, "the pause drains %s", units.Plural(backlog, "record"))
	return words.Capitalise(facts.String()) + "."
}

// rangeOf returns the median and the range of a metric.
func rangeOf(r *scenario.Row, metric string) document.BarCell {
	c := document.BarCell{Value: medianOf(r, metric)}
	if ends := r.Intervals[metric]; ends[0] < ends[1] {
		c.Low, c.High = ends[0], ends[1]
	}
	return c
}

// pauseOf returns the pause of a row in whole seconds. A healthy topic drains in milliseconds, but what makes a
// migration safe is that no producer runs with the old count afterwards, and nobody restarts them in milliseconds.
func pauseOf(r *scenario.Row) document.BarCell {
	if r.GrowsAtOnce() {
		return document.BarCell{}
	}
	whole := func(seconds float64) float64 { return max(1, math.Round(seconds)) }
	drain := rangeOf(r, "pauseSeconds")
	c := document.BarCell{Value: whole(drain.Value), Note: "+ restart"}
	if whole(drain.Low) < whole(drain.High) {
		c.Low, c.High = whole(drain.Low), whole(drain.High)
	}
	return c
}

// growthFigures is like figures for a run that adds partitions.
func (v *View) growthFigures(r *scenario.Row) document.Row {
	anyRowHas := func(metric string) bool {
		return slices.ContainsFunc(v.Results, func(r *scenario.Row) bool { return r.Highest(metric) > 0 })
	}
	wait := pauseOf(r)
	pause := cell.Seconds("pause", wait.Value)
	if wait.Note != "" {
		pause.Mark = " " + wait.Note
	}
	return document.Row{
		v.cell(r, "reorderedRecords").Under("records", "reordered"), v.cell(r, "lostRecords").Under("records", ""), pause,
		v.cell(r, "duplicateRecords").If(anyRowHas("duplicateRecords")),
		v.cell(r, "utilisation").If(!v.OnlyMigrations()),
		layout.SplitCell(&r.SplitShare, r.SplitsAnyKey).If(anyRowHas("splitShare")),
		v.delayCell(r).If(!v.OnlyMigrations()),
		v.cell(r, "latencyP99Seconds").If(!v.OnlyMigrations() && v.shows(latencyColumn)).Under("p99", "latency"),
	}
}

// OnlyMigrations reports whether the run adds partitions, and its rows differ in nothing but the migration.
func (v View) OnlyMigrations() bool {
	return v.Grows && len(layout.GroupBy(v.Results, func(r *scenario.Row) scenario.Migration { return r.Migration })) == len(v.Results)
}

// GrowthFigure draws the table of a run that adds partitions.
func (v View) GrowthFigure(title string) *document.Chart {
	records := layout.Axis("records", units.KindCount)
	t := &document.BarTable{Columns: []document.BarColumn{
		{Title: "Reordered", Axis: records, AtLeast: 1},
		{Title: "Lost", Axis: records, AtLeast: 1},
		{Title: "Pause", Axis: layout.Axis("wait for the backlog", units.KindSeconds), AtLeast: 1},
	}}
	for _, setup := range v.setups() {
		for _, r := range setup {
			t.Rows = append(t.Rows, document.BarRow{
				Group: words.Join(", ", r.Situation, v.setupName(setup)), Name: v.rowName(r, setup), Stated: slices.Contains(v.Stated, r),
				Cells: []document.BarCell{rangeOf(r, "reorderedRecords"), rangeOf(r, "lostRecords"), pauseOf(r)},
			})
		}
	}
	subtitle := words.Join(" ", v.Subtitle, v.clients(), "The ranges show how much depends on the timing of the clients.")
	return &document.Chart{Name: "migration", Title: title, Subtitle: subtitle, Table: t, Wide: true}
}
