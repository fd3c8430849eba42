package views

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/study/redrive"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports"
)

// RedriveSimulate compares ways to replay a dead-letter queue.
func RedriveSimulate(r *redrive.Result) *reports.Document {
	d := &reports.Document{
		Title: "Redrive: " + r.Scenario.Name, Result: r, Rows: redriveRows(r), Warnings: r.Warnings,
		Basis: fmt.Sprintf("Simulated: scenario %s, %s.", r.Scenario.Name, units.Plural(len(r.Runs[0].Series), "tick")),
	}
	t, outcomes := d.Table(""), d.VerboseTable("Outcome of each record")
	var duplicating, reordering int
	for _, run := range r.Runs {
		alert := ""
		if len(run.Alerts) > 0 && run.Alerts[0].Tick != nil {
			alert = fmt.Sprintf("%s at tick %d", run.Alerts[0].Name, *run.Alerts[0].Tick)
		}
		t.Add(text("redrive", run.Name), share("success rate", run.Success), count("applied twice", run.Twice),
			count("reordered", run.Reordered), count("max queued", run.DepthMax), count("max wait (ticks)", run.OldestMax),
			count("added lag (records)", maxAddedLag(run)).If(r.Scenario.Topic.Capacity > 0), text("first alert", alert).Verbose(),
			count("superseded", run.Superseded).If(run.Superseded > 0), count("inversions", run.Inversions).Verbose(),
			count("gaps", run.Gaps).Verbose())
		outcomes.Add(text("redrive", run.Name), count("records", run.Letters), count("replay ticks", replayTicks(run)),
			text("outcomes", redriveOutcomes(run)))
		if run.Twice > 0 {
			duplicating++
		}
		if run.Reordered > 0 {
			reordering++
		}
		for _, s := range run.TwiceByStep {
			if s.Messages > 0 {
				d.Explain("%s: the step %q runs twice for %s.", run.Name, s.Step, units.Plural(s.Messages, "message"))
			}
		}
	}
	d.Summarize("Compared %s: %d with duplicates, %d with reordered messages.",
		units.Plural(len(r.Runs), "replay method"), duplicating, reordering)
	safest := slices.MinFunc(r.Runs, func(a, b *redrive.Run) int {
		return cmp.Or(cmp.Compare(a.Twice, b.Twice), cmp.Compare(a.Waiting, b.Waiting))
	})
	d.Note("With %q: %s = %s.", safest.Name, units.Plural(safest.Letters, "record"), redriveOutcomes(safest))
	safeRate(d, r.Runs)
	redriveCharts(d, r)
	d.Note("The success rate is the share of replays that did not fail again. It does not reveal duplicates.")
	d.Explain("An inversion is a pair of messages of one key in the wrong order.")
	d.Explain("A gap is a message that was processed although an earlier message of its key was archived.")
	return d
}

func redriveOutcomes(run *redrive.Run) string {
	var terms []string
	for _, o := range run.Outcomes() {
		if o.Records > 0 {
			terms = append(terms, units.FormatCount(o.Records)+" "+o.Name)
		}
	}
	return cmp.Or(strings.Join(terms, " + "), "0")
}

// replayTicks returns the number of ticks from the first resent record to the last.
func replayTicks(run *redrive.Run) (ticks int) {
	start := slices.IndexFunc(run.Series, func(p redrive.Point) bool { return p.Sent > 0 })
	for tick, p := range run.Series {
		if p.Sent > 0 {
			ticks = tick - start + 1
		}
	}
	return ticks
}

func maxAddedLag(run *redrive.Run) (lag int) {
	for _, added := range run.AddedLag {
		lag = max(lag, added.Max)
	}
	return lag
}

// safeRate shows how fast the largest backlog can be replayed without delaying live traffic.
func safeRate(d *reports.Document, runs []*redrive.Run) {
	backlog := func(run *redrive.Run) (records int) {
		if run.Drain != nil {
			for _, p := range run.Drain.Partitions {
				records += p.Backlog
			}
		}
		return records
	}
	run := slices.MaxFunc(runs, func(a, b *redrive.Run) int { return backlog(a) - backlog(b) })
	if backlog(run) == 0 || run.Drain.SafeRate == nil {
		return
	}
	if run.Drain.SafeTicks == nil {
		d.Note("No replay rate is safe, because a partition with a backlog has no spare capacity.")
	} else {
		d.Note("The largest replay (%s, with %q) drains safely at %s messages per tick, in %s ticks.",
			units.Plural(backlog(run), "record"), run.Name,
			units.FormatNumber(*run.Drain.SafeRate), units.FormatNumber(*run.Drain.SafeTicks))
	}
	t := d.VerboseTable("Backlog per partition: " + run.Name)
	for _, p := range run.Drain.Partitions {
		t.Add(count("partition", p.Partition), count("keys", p.Keys), count("backlog", p.Backlog),
			number("live messages per tick", p.Live),
			number("spare capacity", p.Headroom), number("ticks to drain", p.Ticks))
	}
}

func totalAddedLag(p redrive.Point) (total int) {
	for _, lag := range p.AddedLags {
		total += lag
	}
	return total
}

func redriveCharts(d *reports.Document, r *redrive.Result) {
	chart := func(name, title string, y reports.Axis) *reports.Chart {
		return &reports.Chart{
			Name: "redrive-" + name, Title: title, Subtitle: d.Basis, X: axis("tick", units.KindCount), Y: y,
		}
	}
	depth := chart("depth", "Dead-letter queue depth", axis("records", units.KindCount))
	age := chart("age", "Age of the oldest record", axis("ticks", units.KindCount))
	arrivals := chart("arrivals", "Arrival rate", axis("records per tick", units.KindNumber))
	success := chart("success", "Cumulative replay success rate", axis("success rate", units.KindShare))
	lag := chart("lag", "Consumer lag added by the replay", axis("records, all partitions", units.KindCount))
	for i, run := range r.Runs {
		for tick, p := range run.Series {
			x := float64(tick)
			depth.AddPoint(run.Name, x, float64(p.Depth))
			age.AddPoint(run.Name, x, float64(p.Oldest))
			arrivals.AddPoint(run.Name, x, float64(p.Arrived))
			if baseline := r.Scenario.Alerts.Baseline; baseline > 0 && i == 0 {
				arrivals.AddPoint("baseline", x, baseline).Reference = true
			}
			if p.Success != nil { // A high success rate can hide duplicates, so the legend names them.
				success.AddPoint(fmt.Sprintf("%s (%d applied twice)", run.Name, run.Twice), x, *p.Success)
			}
			if r.Scenario.Topic.Capacity > 0 {
				lag.AddPoint(run.Name, x, float64(max(0, totalAddedLag(p))))
			}
		}
	}
	for _, c := range []*reports.Chart{depth, age, arrivals, success, lag} {
		d.AddChart(c)
	}
}

func redriveRows(r *redrive.Result) reports.RowSource {
	return func(add func(...reports.Cell) bool) error {
		for _, run := range r.Runs {
			for tick, p := range run.Series {
				add(text("redrive", run.Name), count("tick", tick), count("depth", p.Depth), count("oldestTicks", p.Oldest),
					count("oldestOriginTicks", p.OldestOrigin), count("arrived", p.Arrived),
					number("baseline", r.Scenario.Alerts.Baseline),
					count("sent", p.Sent), share("success", p.Success), count("lag", p.Lag), count("addedLag", totalAddedLag(p)),
					count("retrying", p.Retrying), count("done", p.Done), count("archived", p.Archived))
			}
		}
		return nil
	}
}
