package dedupcmd

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/layout"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports/document"
)

// SimulateView shows how many messages each setup of a consumer duplicates or loses.
func SimulateView(r *SimulateResult) *document.Document {
	s := r.Scenario
	csv := new(document.Table)
	d := &document.Document{
		Title: "Dedup simulation", Result: r, Rows: csv.Each,
		Basis: fmt.Sprintf("Simulated: %s at %s, %s redelivered (--delay %s), seed %d.", units.Plural(s.Messages, "message"),
			units.Rate{PerSecond: s.Rate}.InWords(), units.FormatLimit(s.Redelivered), s.Delay, s.Seed),
	}
	summarizeRuns(d, r)

	runs, tiers := d.Table(""), d.VerboseTable("The hot tier lowers latency, and the durable tier prevents duplicates")
	for _, run := range r.Runs {
		name := cell.Text("setup", runName(r, run.Setup))
		row := document.Row{
			name, cell.Count("applied once", run.Once), cell.Count("duplicated", run.Duplicated), cell.Count("lost", run.Lost),
		}
		if s.Outage == nil {
			row = append(row, cell.Share("redelivered after the TTL", lateShare(run)).If(run.Setup.Tiers != DurableTier))
		} else {
			row = append(row, cell.Count("backlog", run.Backlog), drainTime("drain time", run))
		}
		runs.Add(row...)
		tiers.Add(name, cell.Count("skipped by hot", run.Hot.Skipped), cell.Count("skipped by durable", run.Durable.Skipped),
			cell.Seconds("mean store latency", run.LatencySeconds))
		csv.Add(runRow(run)...)
	}
	d.Findings = words.RowFindings(remedy.All, r.Runs, func(run Run) (string, []finding.Finding) {
		return runName(r, run.Setup), run.Findings()
	})
	if slices.ContainsFunc(r.Runs, func(run Run) bool { return run.Backlog > 0 && run.Drain == nil }) {
		if s.ConsumerRate == 0 {
			d.Note("Set --consumer-rate to see how long the backlog takes to drain.")
		} else {
			d.Note("The messages ran out before the backlog drained. Raise --messages to see the drain time.")
		}
	}
	d.Note("The hot tier keeps the keys of recent messages for the TTL. The durable tier keeps them in a database.")
	d.Note("A crash inside the handler can also cause a duplicate, and is not simulated.")
	d.Explain("A redelivery comes from a crash before the commit (same record), a network blip (new offset) " +
		"or a producer retry (new offset and timestamp). Each cause is equally likely.")
	d.Explain("Payments come from %s and have %s.", units.Plural(userCount, "user"), units.Plural(amountCount, "amount"))
	d.Explain("The simulated latency of a call is %s for the hot tier and %s for the durable tier.",
		units.FormatSeconds(hotLatency.Seconds()), units.FormatSeconds(durableLatency.Seconds()))
	if s.Outage != nil || len(s.Flushes) > 0 {
		d.Explain("Few redeliveries are under way at the start, so place a failure after the typical --delay.")
	}
	addChart(d, r)
	return d
}

func summarizeRuns(d *document.Document, r *SimulateResult) {
	best := bestRun(r)
	outcomes := layout.GroupBy(r.Runs, func(run Run) [2]int64 { return [2]int64{run.Duplicated, run.Lost} })
	var choice string
	if len(outcomes) > 1 {
		choice = fmt.Sprintf("The best setup is %s.", runName(r, best.Setup))
	} else if len(r.Runs) > 1 {
		choice = "All setups have the same outcome."
	}
	headline := words.Paragraph(choice, fmt.Sprintf("Of %s, the consumer duplicated %s and lost %s",
		units.Plural(r.Scenario.Messages, "message"), units.FormatCount(best.Duplicated), units.FormatCount(best.Lost)))
	d.Summarize("%s.", headline)
	if best.Setup.Tiers == BothTiers && best.Late > 0 && best.Duplicated+best.Lost == 0 {
		d.Summarize("The durable tier catches the redeliveries that arrive after the TTL.")
	}
}

func bestRun(r *SimulateResult) Run {
	return slices.MaxFunc(r.Runs, func(a, b Run) int { return cmp.Compare(a.Once, b.Once) })
}

// runName lists the settings in which the runs differ, or the tiers if there is only one run.
func runName(r *SimulateResult, s Setup) string {
	var parts []string
	for _, setting := range []func(Setup) string{
		func(s Setup) string { return "key=" + s.Key },
		func(s Setup) string { return "tiers=" + string(s.Tiers) },
		func(s Setup) string { return "ttl=" + s.TTL.String() },
		func(s Setup) string { return s.FailurePolicy.String() },
	} {
		if slices.ContainsFunc(r.Runs, func(other Run) bool { return setting(other.Setup) != setting(s) }) {
			parts = append(parts, setting(s))
		}
	}
	return cmp.Or(strings.Join(words.NonEmpty(parts), " "), "tiers="+string(s.Tiers))
}

// addChart adds the chart. With several TTLs, it has a line for each choice of the other settings.
func addChart(d *document.Document, r *SimulateResult) {
	best, format := bestRun(r), "The best setup duplicates %s, and loses %s"
	if len(r.Runs) == 1 {
		format = "The consumer duplicates %s, and loses %s"
	}
	title := fmt.Sprintf(format, units.Plural(best.Duplicated, "message"), units.FormatCount(best.Lost))
	lines := layout.GroupBy(r.Runs, func(run Run) Setup {
		run.Setup.TTL = 0
		return run.Setup
	})
	if len(lines) == len(r.Runs) {
		d.AddChart(faultChart(d, r, title))
		return
	}
	c := &document.Chart{
		Name: "dedup-ttl", Title: title, Subtitle: d.Basis,
		X: layout.Axis("TTL of the hot tier", units.KindSeconds), Y: layout.Axis("share of redeliveries", units.KindShare),
	}
	oneTTL := new(SimulateResult) // names the lines without the TTL
	for _, line := range lines {
		slices.SortFunc(line, func(a, b Run) int { return cmp.Compare(a.Setup.TTL, b.Setup.TTL) })
		oneTTL.Runs = append(oneTTL.Runs, line[0])
	}
	for _, line := range lines {
		for _, run := range line {
			c.AddPoint("duplicated, "+runName(oneTTL, line[0].Setup), run.Setup.TTL.Seconds(),
				words.Fraction(run.Duplicated, max(1, run.Redeliveries)))
		}
	}
	for _, run := range lines[0] {
		c.AddPoint("redelivered after the TTL", run.Setup.TTL.Seconds(), lateShare(run)).Reference = true
	}
	d.AddChart(c)
}

func faultChart(d *document.Document, r *SimulateResult, title string) *document.Chart {
	c := &document.Chart{Name: "dedup-faults", Title: title, Subtitle: d.Basis, X: document.CountAxis("message")}
	for _, run := range r.Runs {
		name, duplicated, lost := runName(r, run.Setup), float64(run.Duplicated), float64(run.Lost)
		c.Dots = append(c.Dots,
			document.Dot{Name: name + ": duplicated", Value: duplicated, High: duplicated},
			document.Dot{Name: name + ": lost", Value: lost, High: lost})
	}
	return c
}

func lateShare(run Run) float64 { return words.Fraction(run.Late, max(1, run.Redeliveries)) }

func drainTime(column string, run Run) document.Cell {
	if run.Drain == nil {
		return document.Cell{Column: column}
	}
	return cell.Seconds(column, run.Drain.Seconds())
}

func runRow(run Run) document.Row {
	s, c := run.Setup, run.Causes
	return document.Row{
		cell.Text("key", s.Key), cell.Text("tiers", s.Tiers), cell.Seconds("ttlSeconds", s.TTL.Seconds()),
		cell.Text("failurePolicy", s.FailurePolicy.String()).If(s.FailurePolicy != 0),
		cell.Count("once", run.Once), cell.Count("duplicated", run.Duplicated), cell.Count("lost", run.Lost),
		cell.Count("keyChanged", c.KeyChanged), cell.Count("duringOutage", c.DuringOutage),
		cell.Count("afterOutage", c.AfterOutage), cell.Count("expired", c.Expired), cell.Count("flushed", c.Flushed),
		cell.Count("redeliveries", run.Redeliveries), cell.Count("lateRedeliveries", run.Late),
		cell.Seconds("latencySeconds", run.LatencySeconds), cell.Count("backlog", run.Backlog), drainTime("drainSeconds", run),
	}
}
