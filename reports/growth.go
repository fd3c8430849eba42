package reports

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports/document"
)

// A run that adds partitions asks what a pause buys. So its answer and its table have the reordered records, the lost records
// and the pause of each migration.

// Grows reports whether every row comes from a simulation that adds partitions while it runs. The summary and the table are
// then about the records that this reorders and loses, and about how long it pauses the producers.
func (c *Comparison) Grows() bool {
	return every(c.Results, func(r *Row) bool { return r.PauseSeconds != nil })
}

// OnlyMigrations reports whether [Comparison.Grows] is true and each row has a different Migration. The comparison is then one
// of ways to add partitions, and not of strategies, so its table leaves out the load.
func (c *Comparison) OnlyMigrations() bool {
	return c.Grows() && len(groupBy(c.Results, func(a, b *Row) bool { return a.Migration == b.Migration })) == len(c.Results)
}

func (c *Comparison) answerGrowth() (sentences []string) {
	today := c.Today()
	if rows := where(today, (*Row).GrowsAtOnce); len(rows) > 0 {
		sentences = append(sentences, harmOf("Adding partitions while the producers run", rows))
		if every(rows, func(r *Row) bool { return r.Producers == 1 }) {
			sentences = append(sentences, "That is with one producer for each key. Producers that share keys reorder more.")
		}
	}
	if rows := where(today, func(r *Row) bool { return !r.GrowsAtOnce() }); len(rows) > 0 {
		// The model takes a planned migration to skip nothing. With latest, restarted producers would lose the most.
		const name = "With auto.offset.reset=earliest, a pause of %s plus a restart of every producer"
		sentences = append(sentences, harmOf(fmt.Sprintf(name, span(rows, units.FormatSeconds, (*Row).Pause)), rows))
	}
	if c.OnlyMigrations() {
		sentences = append(sentences, strings.Join(c.circumstances(), " "))
	}
	return sentences
}

func simulatesPartOfLoss(r *Row) bool { return finding.Has(r.Findings, finding.LossNotSimulated) }

// harmOf says what a migration reorders and loses in some rows. It leaves out a loss that is not simulated.
func harmOf(migration string, rows []*Row) string {
	reordered := amount(rows, "reorderedRecords")
	if slices.ContainsFunc(rows, func(r *Row) bool { return r.ReorderedUnknown }) {
		reordered = "an unknown number of records"
	}
	if slices.ContainsFunc(rows, func(r *Row) bool { return r.LostRecords == nil }) {
		return fmt.Sprintf("%s reorders %s.", migration, reordered)
	}
	return fmt.Sprintf("%s reorders %s and loses %s.", migration, reordered, amount(rows, "lostRecords"))
}

// amount words a count of records in some rows.
func amount(rows []*Row, metric string) string {
	median := span(rows, units.KindCount.Format, func(r *Row) float64 { return valueOf(r, metric) })
	r := worst(rows, metric)
	switch most := r.Highest(metric); {
	case most == 0:
		return "nothing"
	case most > valueOf(r, metric): // The median alone can be 0, although nearly half of all timings do harm.
		return fmt.Sprintf("up to %s (typically %s)", units.Plural(int64(most), "record"), median)
	}
	return median + " of the records"
}

// circumstances takes the place of the lines on the load. The backlog explains the pause, which a longer overload lengthens.
func (c *Comparison) circumstances() (sentences []string) {
	var load float64
	var backlog int64
	for _, r := range c.Results {
		overload, _ := finding.Find(r.Findings, finding.TemporaryOverload) // A window that spans the growth would hide this.
		load = max(load, r.Utilisation, overload.Value)
		for _, change := range r.Changes {
			if change.PauseSeconds > 0 {
				backlog = max(backlog, change.Backlog)
			}
		}
	}
	add := func(format string, args ...any) { sentences = append(sentences, fmt.Sprintf(format, args...)) }
	if c.MovesKeys() {
		add("The keys of %s of the records move.", units.FormatPercent(valueOf(c.Results[0], "recordsMovedShare")))
	}
	add("The busiest consumer reaches %s of its capacity.", c.Results[0].percent(load))
	if backlog > 0 {
		add("The pause drains a backlog of %s.", units.Plural(backlog, "record"))
	}
	return sentences
}

// ClientRemarks returns sentences on how many producers send each key, and how often the clients refresh their metadata. Those
// settings decide how many records are reordered or lost when partitions are added. The result is nil unless [Comparison.Grows]
// is true and the first row has its Producers set.
func (c *Comparison) ClientRemarks() (sentences []string) {
	first := c.Results[0]
	if !c.Grows() || first.Producers == 0 {
		return nil
	}
	add := func(format string, args ...any) { sentences = append(sentences, fmt.Sprintf(format, args...)) }
	if c.has(func(r *Row) bool { return r.Producers > 1 }) {
		add("Each key is sent by %s producers.", span(c.Results, units.KindCount.Format, func(r *Row) float64 { return float64(r.Producers) }))
	}
	if c.has(func(r *Row) bool { return r.LostRecords == nil || r.Kafka == nil }) { // Ideal queues have no metadata.
		return sentences
	}
	interval := func(of func(*sim.Kafka) int64) string {
		return span(c.Results, units.FormatSeconds, func(r *Row) float64 { return time.Duration(of(r.Kafka)).Seconds() })
	}
	add("The producers refresh their metadata every %s, and the consumers every %s.",
		interval(func(k *sim.Kafka) int64 { return k.ProducerMetadataAge }), interval(func(k *sim.Kafka) int64 { return k.ConsumerMetadataAge }))
	if usual := first.UsualRefresh; usual > 0 && c.has(func(r *Row) bool { return r.Kafka.ProducerMetadataAge != int64(usual) }) {
		add("The default of the producers' client is %s.", units.FormatSeconds(usual.Seconds()))
	}
	return sentences
}

// Pause returns how long the row's migration stops the producers to drain the backlog, in whole seconds and without the time
// for their restart. It returns 0 if the producers keep running, and otherwise at least 1.
//
// A healthy topic drains in milliseconds, but so small a figure would mislead. A migration is safe only if no producer uses the
// old partition count afterwards, and nobody restarts all producers in milliseconds.
func (r *Row) Pause() float64 {
	if r.GrowsAtOnce() {
		return 0
	}
	return max(1, math.Round(valueOf(r, "pauseSeconds")))
}

// growthFigures is like figures for a run that adds partitions.
func (t *table) growthFigures(r *Row) document.Row {
	anyRowHas := func(metric string) bool { return t.Worst(metric).Highest(metric) > 0 }
	pause := document.Cell{Value: "none"}
	if !r.GrowsAtOnce() {
		pause = document.Cell{Value: r.Pause(), Unit: units.KindSeconds, Mark: " + restart"}
	}
	withLoad := !t.OnlyMigrations()
	return document.Row{
		reorderedColumn.of(t.metric(r, "reorderedRecords")),
		lostColumn.of(t.metric(r, "lostRecords")),
		pauseColumn.of(pause),
		duplicatesColumn.of(t.metric(r, "duplicateRecords")).If(anyRowHas("duplicateRecords")),
		t.busiest(r).If(withLoad),
		t.orderingLoss(r).If(anyRowHas("splitShare")),
		t.delayed(r).If(withLoad),
		t.latency(r).If(withLoad && t.withLatency),
	}
}
