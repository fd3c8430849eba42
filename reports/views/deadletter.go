package views

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports"
)

type stateMachine struct {
	Schema     string            `json:"schema"`
	Order      deadletter.Order  `json:"order"`
	Edges      []deadletter.Edge `json:"edges"`
	Extensions []deadletter.Edge `json:"extensions"`
}

// RedriveStates lists the transitions of the dead-letter state machine.
func RedriveStates(order deadletter.Order) *reports.Document {
	return redriveStates(&stateMachine{schema("redrive-states"), order, order.Edges(), order.Extensions()})
}

func redriveStates(m *stateMachine) *reports.Document {
	d := &reports.Document{Title: "Dead-letter states, " + m.Order.String(), Result: m}
	d.Summarize("A record is replayed only after it passes both the schema check and the idempotency check.")
	t := d.Table("")
	for i, e := range slices.Concat(m.Edges, m.Extensions) {
		t.Add(text("from", e.From.String()), text("to", e.To.String()), text("when", e.When),
			text("extension", "yes").If(i >= len(m.Edges)).Verbose())
	}
	d.Explain("Extensions are transitions outside the main path of review, checks and replay.")
	d.Note("All other transitions are rejected.")
	d.Rows = t.Each
	return d
}

// RedriveVerify shows the contents of a verified journal.
func RedriveVerify(a *deadletter.Audit) *reports.Document {
	var csv reports.Table
	d := &reports.Document{
		Title: join(": ", "Dead-letter journal", a.Journal), Result: a, Rows: csv.Each,
		Basis: fmt.Sprintf("Measured: %s.", units.Plural(a.Lines, "journal line")),
	}
	d.Summarize("The journal is intact and has %s.", units.Plural(len(a.Records), "record"))
	disposition := func(d deadletter.Disposition) reports.Cell { return text("disposition", d.String()).If(d != 0) }
	states, archived := d.Table(""), d.VerboseTable("Archived records")
	for _, c := range a.Counts {
		states.Add(text("state", c.State.String()), disposition(c.Disposition), count("records", c.Records))
	}
	for _, r := range a.Records {
		csv.Add(text("id", r.ID), text("state", r.State.String()), disposition(r.Disposition), text("class", r.Class),
			text("service", r.Service), text("error", r.Error), text("parent", r.Parent), count("replays", r.Replays),
			text("quarantined", r.Quarantined.String()), text("since", r.Since.String()), text("approvedBy", r.ApprovedBy),
			text("actor", r.Actor), text("reason", r.Reason), text("note", r.Note))
		if r.State == deadletter.Archived {
			archived.Add(text("record", r.ID), disposition(r.Disposition), text("by", r.Actor),
				text("reason", join(": ", r.Reason, r.Note)))
		}
	}
	if a.TornBytes > 0 {
		d.Note("An interrupted write of %s at the end was ignored.", units.Plural(a.TornBytes, "byte"))
	}
	d.Note("The last hash is %s.", a.Chain)
	d.Note("Store it elsewhere to detect a later rewrite of the journal.")
	return d
}

// RedriveLint shows replay policies. A policy that matches too many records is a failed finding.
func RedriveLint(l *deadletter.Lint) *reports.Document {
	d := &reports.Document{Title: "Replay policies", Result: l}
	t := d.Table("")
	for _, result := range l.Policies {
		p := result.Policy
		byAge := p.OlderThan > 0
		t.Add(text("policy", p.Name), text("service", cmp.Or(p.Service, "any")), text("class", cmp.Or(p.Class, "any")),
			text("from", deadletter.Timestamp(p.From).String()).If(!byAge).Verbose(),
			text("to", deadletter.Timestamp(p.To).String()).If(!byAge).Verbose(),
			seconds("olderThan", p.OlderThan.Seconds()).If(byAge), count("max", p.Max).If(!byAge),
			count("matches", result.Matches), count("approved", result.Approved))
		for _, w := range result.Warnings {
			d.Warnings = append(d.Warnings, p.Name+": "+w)
		}
		if !result.Exceeded {
			d.Summarize("Policy %s is valid.", p.Name)
			continue
		}
		d.Summarize("Policy %s exceeds its maximum, so it approves nothing.", p.Name)
		d.Findings = append(d.Findings, reports.Finding{
			Subject: p.Name, Rule: "max", Status: reports.Failed,
			Message: fmt.Sprintf("%d matching and %d approved records exceed the maximum of %d", *result.Matches,
				*result.Approved, p.Max),
		})
	}
	if l.Journal != "" {
		d.Basis = "Measured in " + l.Journal + "."
	}
	d.Explain("Matches are the records that the policy would approve now. Approved records were approved by it earlier.")
	d.Explain("A policy replaces only the manual approval. The schema and idempotency checks still apply.")
	d.Rows = t.Each
	return d
}
