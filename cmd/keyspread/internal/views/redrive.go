package views

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka/redrive"
	"github.com/keyspread/keyspread/reports"
)

// RedriveStatus shows the depth, ages, arrival rate, replay success and failure classes of a dead-letter topic.
func RedriveStatus(s *redrive.Status) *reports.Document {
	var csv reports.Table
	d := &reports.Document{
		Title: "Dead letters: " + s.Topic, Result: s, Rows: csv.Each, Findings: Findings(s.Findings),
		Basis: redriveBasis(s.Basis, s.Topic, s.Journal),
	}
	gauge := func(name, help string, value float64, labels ...string) {
		g := reports.Gauge{
			Name: "keyspread_dlt_" + name, Help: help, Value: value, Labels: map[string]string{"topic": s.Topic},
		}
		for pair := range slices.Chunk(labels, 2) {
			g.Labels[pair[0]] = pair[1]
		}
		d.Gauges = append(d.Gauges, g)
	}

	oldest, oldestProduced := s.Oldest(s.Records)
	d.Summarize("Topic %s has %s.", s.Topic, units.Plural(len(s.Records), "unresolved record"))
	if oldest != nil {
		d.Summarize("The oldest failed %s ago.", units.FormatSeconds(*oldest))
	}
	arrivalRate := float64(s.Arrivals) / s.WindowSeconds
	d.Summarize("In the last %s, %s arrived (%s).", units.Duration(s.WindowSeconds*float64(time.Second)),
		units.Plural(s.Arrivals, "record"), units.FormatRate(arrivalRate))
	gauge("depth", "Records that are quarantined, approved or unsafe.", float64(len(s.Records)))
	gauge("oldest_age_seconds", "Time since the first failure of the oldest unresolved record.", *cmp.Or(oldest, new(0.0)))
	gauge("oldest_produced_age_seconds", "Time since the oldest unresolved record was produced.",
		*cmp.Or(oldestProduced, new(0.0)))
	gauge("arrivals_per_second", "Arrival rate over the last hour.", arrivalRate)

	classes, records := d.Table(""), d.VerboseTable("Unresolved records")
	for _, same := range groupBy(s.Records, func(p redrive.Pending) string { return p.Group + "\x00" + string(p.Class) }) {
		last := same[len(same)-1]
		failed, produced := s.Oldest(same)
		classes.Add(text("group", last.Group), text("class", last.Class), count("records", len(same)),
			seconds("oldest", failed),
			seconds("since produced", produced).Verbose(), text("last error", firstLine(last.Error)))
		gauge("class_depth", "Unresolved records by consumer group and failure class.", float64(len(same)),
			"group", last.Group, "class", string(last.Class))
	}
	for _, p := range s.Records {
		records.Add(text("id", p.ID), text("state", p.State), text("class", p.Class), text("error", firstLine(p.Error)))
		csv.Add(text("id", p.ID), text("state", p.State), text("topic", p.Topic), text("group", p.Group),
			text("class", p.Class), text("error", p.Error), text("failed", p.Failed.String()).If(p.Failed != 0),
			text("produced", p.Produced.String()).If(p.Produced != 0), count("replays", p.Replays))
	}

	if s.Journal == "" {
		d.Note("Without a journal, records that were replayed or archived also count as unresolved.")
	} else {
		states := d.Table("")
		for _, state := range slices.Sorted(maps.Keys(s.States)) {
			states.Add(text("state", state), count("records", s.States[state]))
			gauge("records", "Records by state.", float64(s.States[state]), "state", state)
		}
		describeJournal(d, s)
	}
	if bounced := s.States[deadletter.Bounced.String()]; bounced+s.States[redrive.Replayed] > 0 {
		sent := bounced + s.States[redrive.Replayed]
		d.Note("Replay success is %s: %s of %s failed again so far. This figure does not reveal duplicates.",
			units.FormatPercent(fraction(sent-bounced, sent)), units.FormatCount(bounced), units.Plural(sent, "replayed record"))
		gauge("replay_success_ratio", "Share of replays that have not failed again. It does not reveal duplicates.",
			fraction(sent-bounced, sent))
	}
	d.Explain("A record is unresolved if it is quarantined, approved but not yet replayed, or unsafe.")
	d.Explain("A failed replay keeps the time of its first failure.")
	return d
}

func redriveBasis(basis, topic, journal string) string {
	if basis == "simulated" {
		return fmt.Sprintf("Simulated: the demo topic %s has synthetic records.", topic)
	}
	return fmt.Sprintf("Measured in %s.", join(" and ", "topic "+topic, journal))
}

// describeJournal adds what an audit needs.
func describeJournal(d *reports.Document, s *redrive.Status) {
	archived := d.VerboseTable("Records that were not replayed")
	for _, a := range s.Archived {
		archived.Add(text("id", a.ID), text("state", a.State), text("by", a.By), text("reason", a.Reason))
	}
	d.Note("The journal is intact.")
	if s.TornBytes > 0 {
		d.Note("An unfinished write of %s at its end was ignored.", units.Plural(s.TornBytes, "byte"))
	}
	d.Explain("The journal's last hash is %s.", s.Chain)
	d.Explain("Store the hash elsewhere to detect a later rewrite of the journal.")
}

// firstLine shortens an error message for a table.
func firstLine(message string) string {
	line, _, _ := strings.Cut(message, "\n")
	if runes := []rune(line); len(runes) > 80 {
		return string(runes[:79]) + "…"
	}
	return line
}

// RedriveResult shows what approve, archive or run did. Records that could not be checked are a failed finding.
func RedriveResult(r *redrive.Result) *reports.Document {
	var csv reports.Table
	d := &reports.Document{
		Title: "Redrive: " + r.Topic, Result: r, Rows: csv.Each, Findings: Findings(r.Findings),
		Basis: redriveBasis(r.Basis, r.Topic, ""),
	}
	byState := slices.SortedStableFunc(slices.Values(r.Records),
		func(a, b redrive.Outcome) int { return cmp.Compare(a.State, b.State) })
	for _, same := range groupBy(byState, func(o redrive.Outcome) string { return o.State }) {
		switch same[0].State {
		case redrive.Replayed:
			d.Note("The replay goes to topic %s. All its consumer groups receive the records, "+
				"after any newer ones with the same key.", same[0].Topic)
		case redrive.NotChecked:
			d.Checks = append(d.Checks, reports.Check{
				Subject: r.Topic, Rule: "checks", Status: reports.Failed,
				Message: fmt.Sprintf("%s could not be checked; the first reason is: %s",
					units.Plural(len(same), "record"), same[0].Reason),
			})
			d.Note("Records that were not checked keep their state. Fix the cause and repeat the command.")
		case deadletter.Unsafe.String():
			d.Note("Ask the receiver whether an unsafe record was applied. If it was, archive it. " +
				"If not, run it with its ID and --not-applied.")
		}
	}
	summary := d.Table("")
	switch r.Action {
	case redrive.Approve, redrive.Archive:
		d.Summarize("%s %s.", map[redrive.Action]string{redrive.Approve: "Approved", redrive.Archive: "Archived"}[r.Action],
			units.Plural(len(r.Records), "record"))
		byClass := func(o redrive.Outcome) string { return o.Group + "\x00" + string(o.Class) }
		for _, same := range groupBy(r.Records, byClass) {
			summary.Add(text("group", same[0].Group), text("class", same[0].Class), count("records", len(same)))
		}
	default:
		if len(r.Records) == 0 {
			d.Summarize("No record is ready for a replay. See keyspread redrive status and approve.")
			break
		}
		d.Summarize("%s.", sumOfOutcomes(byState))
		if r.Action == redrive.DryRun {
			d.Summary[0] = "Dry run: " + d.Summary[0]
			d.Summarize("This is what would happen. To send and archive the records, add --execute.")
		} else if slices.ContainsFunc(r.Records, func(o redrive.Outcome) bool { return o.State == redrive.Replayed }) {
			d.Summarize("The replayed records were sent.")
		}
		reasons := groupBy(byState, func(o redrive.Outcome) string { return o.State + "\x00" + o.Reason })
		shown := map[string]int{}
		for _, same := range reasons {
			o := same[0]
			shown[o.State]++
			if shown[o.State] <= maxReasons {
				summary.Add(text("state", o.State), count("records", len(same)), text("first ID", o.ID), text("reason", o.Reason))
			}
		}
		if len(summary.Rows) < len(reasons) {
			d.Note("The table has the first %d reasons of each state. Use --verbose for all records.", maxReasons)
		}
	}
	records := d.VerboseTable("Records")
	for _, o := range r.Records {
		records.Add(text("id", o.ID), text("state", o.State), text("reason", o.Reason))
		csv.Add(text("id", o.ID), text("state", o.State), text("topic", o.Topic), text("group", o.Group),
			text("class", o.Class), text("reason", o.Reason))
	}
	return d
}

const maxReasons = 5

// sumOfOutcomes returns a sum such as "5 records = 2 archived + 3 replayed". Archived records are those that are left
// for manual work.
func sumOfOutcomes(outcomes []redrive.Outcome) string {
	counts := map[string]int64{}
	for _, o := range outcomes {
		term := strings.ReplaceAll(o.State, "-", " ")
		if o.State == deadletter.Incompatible.String() || o.State == deadletter.Malformed.String() {
			term = deadletter.Archived.String()
		}
		counts[term]++
	}
	total, names := units.Plural(len(outcomes), "record"), slices.Sorted(maps.Keys(counts))
	if len(names) == 1 {
		return total + " " + names[0]
	}
	var terms []string
	for _, name := range names {
		terms = append(terms, units.FormatCount(counts[name])+" "+name)
	}
	return total + " = " + strings.Join(terms, " + ")
}
