package rebuildcmd

import (
	"fmt"
	"strings"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/layout"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports/document"
)

// View recommends event sourcing or change data capture, gives the rebuild time, and compares
// the two. CSV output has the time at each partition count.
func View(r *Result) *document.Document {
	s := r.scenario
	d := &document.Document{
		Title: "Rebuild: " + r.Scenario, Result: r,
		Basis: fmt.Sprintf("Calculated for scenario %s, with one worker for each partition that processes %s.",
			r.Scenario, units.Rate{PerSecond: float64(s.Rate)}.InWords()),
	}
	addAdvice(d, s, r)
	addTime(d, s, r)
	addComparison(d, s, r.CDC)
	addTimes(d, r)
	return d
}

func addAdvice(d *document.Document, s *Scenario, r *Result) {
	m := s.ReadModels
	reasons := map[Reason]string{
		NeedsHistory: fmt.Sprintf("Read models need %s of history, but change data capture (CDC) keeps %s.",
			m.Back, s.CDC.Retention),
		NeedsIntent: fmt.Sprintf("The audit needs the reason for each change, "+
			"but row changes lose it for %s of events.", units.FormatPercent(r.IntentLost)),
		ManyReadModels: fmt.Sprintf("All %d read models can be rebuilt from the same log when they change.",
			m.Count),
		RetentionSuffices: fmt.Sprintf("Its retention of %s covers the %s that read models need.",
			s.CDC.Retention, m.Back),
		NeverRebuilt: "No read model is added or changed.",
		NoAudit:      "No audit trail is required.",
		AuditMet:     "Row changes are a sufficient audit trail.",
		NoEventStore: "The team lacks the engineering time to run an event store.",
	}
	remedies := map[Gap]string{
		ShortRetention:  fmt.Sprintf("a retention of %s", m.Back),
		NoSnapshot:      "an initial snapshot",
		NoReasonColumn:  "a reason column",
		InvisibleEvents: "a row for every event",
	}
	if r.Advice.Use == EventSourcing {
		d.Summarize("Use event sourcing.")
	} else {
		d.Summarize("Use change data capture (CDC).")
	}
	for _, reason := range r.Advice.Reasons {
		d.Summarize("%s", reasons[reason])
	}
	var needs []string
	for _, gap := range r.Advice.Gaps {
		needs = append(needs, remedies[gap])
	}
	switch missing := strings.Join(needs, ", "); {
	case missing == "":
	case r.Advice.Use == EventSourcing:
		d.Note("CDC would be enough with: %s.", missing)
	default:
		d.Summarize("CDC does not meet the requirements yet. It needs: %s.", missing)
	}
}

func addTime(d *document.Document, s *Scenario, r *Result) {
	t := r.Time
	idle := units.FormatSeconds(t.Seconds)
	if r.Advice.Use != EventSourcing && s.CDC.Retention < r.BacklogDays {
		d.Summarize("CDC cannot rebuild %s of history, because it keeps %s. The time below is for a log that has all of it.",
			r.BacklogDays, s.CDC.Retention)
	}
	d.Summarize("Rebuilding a read model from %s of events (%s) takes %s on %s.", r.BacklogDays,
		units.FormatCount(r.Backlog), idle, units.Plural(t.Partitions, "partition"))
	live := units.Rate{PerSecond: float64(s.Live)}.InWords()
	if t.CatchUpSeconds == nil {
		never := finding.Finding{Code: NeverCatchesUp, Value: float64(s.Live)}
		d.Findings = append(d.Findings, words.Findings(remedy.All, []finding.Finding{never})...)
	} else if busy := units.FormatSeconds(*t.CatchUpSeconds); busy != idle {
		d.Summarize("Catching up with live traffic of %s takes %s.", live, busy)
	}
	d.Note("The speed-up over one worker is %s. One entity has %s of the events, so more partitions give at most %s.",
		units.FormatRatio(t.SpeedUp), units.FormatPercent(r.LargestShare), units.FormatRatio(1/r.LargestShare))
}

// addComparison shows what each architecture can rebuild, and what it costs.
func addComparison(d *document.Document, s *Scenario, cdc Coverage) {
	t := d.Table("")
	add := func(aspect, events, rows string) {
		t.Add(cell.Text("aspect", aspect), cell.Text("event sourcing", events),
			cell.Text("CDC kept for "+s.CDC.Retention.String(), rows))
	}
	all := units.FormatPercent(1)
	add("current state", all, units.FormatPercent(cdc.CurrentState))
	add("history", all, units.FormatPercent(cdc.History))
	add("intent", all, units.FormatPercent(cdc.Intent))
	add("application", "events, projections, checkpoints", "unchanged; CDC reads the write-ahead log")
	add("storage", "scaling, backups, compaction, snapshots", "the database's log and its retention")
	add("processes", "projection workers and a message bus", "a connector tied to the log's format")
	add("schema change", "event versions and upcasters",
		"a rename or new type breaks "+units.Plural(s.ReadModels.Count, "consumer"))
	d.Note("Current state is the share of rows that a rebuild finds, and history the share of their changes.")
	d.Note("Intent is the share of events whose reason is recorded, or is the commonest for their row change.")
}

// addTimes shows the time at other partition counts.
func addTimes(d *document.Document, r *Result) {
	var csv document.Table
	t := d.VerboseTable("Rebuild time by partition count")
	fewest, most := r.Times[0], r.Times[len(r.Times)-1]
	c := &document.Chart{
		Name: "rebuild-time", Subtitle: d.Basis,
		Title: fmt.Sprintf("A rebuild takes %s on %s, and %s on %d", units.FormatSeconds(fewest.Seconds),
			units.Plural(fewest.Partitions, "partition"), units.FormatSeconds(most.Seconds), most.Partitions),
		X: document.CountAxis("partition"), Y: layout.Axis("rebuild time", units.KindSeconds),
	}
	for _, x := range r.Times {
		t.Add(cell.Count("partitions", x.Partitions), cell.Seconds("rebuild time", x.Seconds), cell.Ratio("speed-up", x.SpeedUp),
			cell.Count("events in the busiest partition", x.BusiestEvents))
		csv.Add(cell.Count("partitions", x.Partitions), cell.Seconds("seconds", x.Seconds),
			cell.Seconds("catchUpSeconds", x.CatchUpSeconds), cell.Ratio("speedUp", x.SpeedUp),
			cell.Ratio("speedUpBound", x.SpeedUpBound), cell.Count("busiestEvents", x.BusiestEvents))
		n, serial := float64(x.Partitions), x.Seconds*x.SpeedUp
		c.AddPoint("these entities", n, x.Seconds)
		c.AddPoint("even partitions", n, serial/n).Reference = true
		c.AddPoint("largest entity alone", n, serial*r.LargestShare).Reference = true
	}
	d.Rows = csv.Each
	d.AddChart(c)
}
