package views

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/keyspread/keyspread/bench/study/rebuild"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports"
)

// Rebuild shows how long a read model takes to rebuild, and which methods give the right result.
func Rebuild(r *rebuild.Result) *reports.Document {
	var csv reports.Table
	d := &reports.Document{
		Title: "Rebuild: " + r.Scenario, Result: r, Rows: csv.Each, Warnings: r.Warnings,
		Basis: fmt.Sprintf("Simulated: one worker per partition at %s, live traffic of %s.", units.FormatRate(r.Rate),
			units.FormatRate(r.Live)),
	}
	current := r.Times[0]
	t := d.Table("")
	c := &reports.Chart{
		Name: "rebuild-time", Title: "Rebuild time by partition count", Subtitle: d.Basis,
		X: axis("partitions", units.KindCount), Y: axis("rebuild time", units.KindSeconds),
	}
	for _, x := range r.Times {
		if x.Partitions == r.Partitions {
			current = x
		}
		catchUp := seconds("with live traffic", x.CatchUpSeconds)
		catchUp.Value = cmp.Or[any](catchUp.Value, "never")
		t.Add(count("partitions", x.Partitions), seconds("rebuild time", x.Seconds), catchUp, ratio("speed-up", x.SpeedUp),
			count("events in the largest partition", x.HottestEvents))
		csv.Add(count("partitions", x.Partitions), seconds("seconds", x.Seconds), seconds("catchUpSeconds", x.CatchUpSeconds),
			ratio("speedUp", x.SpeedUp), ratio("speedUpBound", x.SpeedUpBound), count("hottest", x.Hottest),
			count("hottestEvents", x.HottestEvents))
		n, serial := float64(x.Partitions), float64(r.Backlog)/r.Rate
		c.AddPoint("these entities", n, x.Seconds)
		c.AddPoint("even partitions", n, serial/n).Reference = true
		c.AddPoint("largest entity alone", n, serial*r.HottestShare).Reference = true
	}
	d.AddChart(c)
	d.Summarize("Replaying %s takes %s with the current %s.", units.Plural(r.Backlog, "event"),
		units.FormatSeconds(current.Seconds),
		units.Plural(current.Partitions, "partition"))
	d.Summarize("Entity %s has %s of the events, which limits the speed-up to %s.", r.HottestEntity,
		units.FormatPercent(r.HottestShare), units.FormatRatio(1/r.HottestShare))
	if p := r.Repartition; p != nil {
		d.Note("Going from %d to %d partitions moves %s of %s.", p.From, p.To, units.FormatCount(int64(p.EntitiesMoved)),
			units.Plural(p.Entities, "entity"))
		d.Note("That migration copies %s and rebuilds %s, in %s each.", units.Plural(p.EventsCopied, "event"),
			units.Plural(p.ReadModels, "read model"), units.FormatSeconds(p.Seconds))
	}
	replayTables(d, r)
	coverage(d, &r.Feed, r.AsOf)
	return d
}

func replayTables(d *reports.Document, r *rebuild.Result) {
	t := d.VerboseTable("Replay methods, tested on " + units.Plural(r.Replayed, "generated event"))
	for _, x := range r.Replays {
		ran := x.Refused == ""
		t.Add(text("method", x.Name), count("wrong entities", x.Wrong).If(ran), count("applied", x.Applied),
			count("duplicates skipped", x.Repeated), count("upcasts", x.Upcasts), count("unreadable", x.Unreadable),
			count("side effects suppressed", x.Suppressed))
		if !ran {
			d.Explain("The method %q fails: %s", x.Name, sentence(x.Refused))
		}
	}
	t = d.VerboseTable("Measured: the same replay in memory, without a database")
	for _, x := range r.Timings {
		t.Add(count("workers", x.Workers), count("CPUs", x.Processors), count("events", x.Events), seconds("time", x.Seconds),
			seconds("extrapolated to all events", x.BacklogSeconds))
	}
}

// coverage compares the information in an event log with that in a changefeed.
func coverage(d *reports.Document, feed *rebuild.FeedResult, asOf []rebuild.AsOf) {
	t := d.VerboseTable("Information available for a rebuild")
	add := func(information string, covered float64) {
		t.Add(text("information", information), share("event log", 1.0),
			share("changefeed kept for "+rebuild.Days(feed.RetentionDays).String(), covered))
	}
	add("current state", feed.Coverage.CurrentState)
	add("history", feed.Coverage.History)
	add("intent", feed.Coverage.Intent)
	for _, a := range asOf {
		add("state "+rebuild.Days(a.DaysAgo).String()+" ago", float64(a.Answered)/float64(a.Answered+a.Unavailable+a.Wrong))
	}
	d.Explain("Even with unlimited retention, a changefeed loses the intent of %s of %s.",
		units.FormatCount(feed.Intents.Lost), units.Plural(feed.Intents.Events, "event"))
	for _, c := range feed.SchemaChanges {
		d.Explain("The change to column %s (%s) after %s breaks %s.", c.Column, c.Change, rebuild.Days(c.AtDays),
			units.Plural(c.Consumers, "changefeed consumer"))
	}
	c := &reports.Chart{
		Name: "rebuild-coverage", Title: "Changefeed coverage by retention", Subtitle: "Simulated.",
		X: axis("retention in days", units.KindNumber), Y: axis("coverage", units.KindShare),
	}
	for _, p := range feed.ByRetention {
		c.AddPoint("current state", p.RetentionDays, p.CurrentState)
		c.AddPoint("history", p.RetentionDays, p.History)
		c.AddPoint("intent", p.RetentionDays, p.Intent)
	}
	d.AddChart(c)
}

// RebuildAdvice recommends event sourcing or change data capture, with the reasons.
func RebuildAdvice(a *rebuild.Advice) *reports.Document {
	d := &reports.Document{
		Title: "Event log or changefeed: " + a.Scenario, Result: a, Basis: "Simulated: scenario " + a.Scenario + ".",
	}
	if a.Fits == rebuild.EventLog {
		d.Summarize("Use an event log (event sourcing).")
	} else {
		d.Summarize("Use a changefeed (change data capture).")
	}
	if len(a.Remedies) > 0 {
		d.Summarize("To use a changefeed (change data capture): %s", strings.Join(a.Remedies, " "))
	}
	reasons := d.Table("")
	for _, r := range a.Rules {
		reasons.Add(text("favours", r.For), text("reason", r.Because))
	}
	d.Rows = reasons.Each
	coverage(d, &a.Feed, nil)
	t, c := d.VerboseTable("Operating costs"), a.Costs
	add := func(area, log, feed string) {
		t.Add(text("area", area), text("event log", log), text("changefeed", feed))
	}
	add("storage", units.Plural(c.StoredEvents, "event")+" and their backups",
		"a connector and "+rebuild.Days(a.Feed.RetentionDays).String()+" of database log")
	add("schema changes", units.Plural(c.Upcasters, "upcaster"), units.Plural(a.Feed.Broken, "broken consumer"))
	add("rebuilds", fmt.Sprintf("about %.0f replays of %s", c.Rebuilds, units.Plural(c.ReadModels, "projection")),
		"a full snapshot if the log expires too early")
	return d
}
