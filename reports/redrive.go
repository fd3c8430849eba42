package reports

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
)

// errNoRedriveBench is what writing such a result as [Bench] gives.
var errNoRedriveBench = errors.New("what redrive tells of journals and policies has no benchmark format: want text, markdown, csv or json")

// RedriveStatesSchema names the JSON form of the states of a dead-letter queue.
const RedriveStatesSchema = "keyspread/redrive-states/v1"

// redriveStates are the steps that a record can take.
type redriveStates struct {
	Schema     string            `json:"schema"`
	Order      deadletter.Order  `json:"order"`
	Edges      []deadletter.Edge `json:"edges"`
	Extensions []deadletter.Edge `json:"extensions"`
}

// RedriveStates writes the steps of a record with the checks in an order.
func RedriveStates(w io.Writer, f Format, order deadletter.Order) error {
	r := redriveStates{RedriveStatesSchema, order, order.Edges(), order.Extensions()}
	if f == JSON {
		return WriteJSON(w, r)
	}
	return r.write(w, f)
}

func (r redriveStates) write(w io.Writer, f Format) error {
	if f == Bench {
		return errNoRedriveBench
	}
	t := &Table{
		Title:   "states of a dead letter, " + r.Order.String(),
		Columns: []Column{{Name: "from"}, {Name: "to"}, {Name: "when"}, {Name: "extension"}},
		Notes:   []string{"extension: a step that real queues need beside the nine of the diagram; every other step is refused, and replayed takes both checks"},
	}
	for _, e := range r.Edges {
		t.Rows = append(t.Rows, []string{e.From.String(), e.To.String(), e.When, ""})
	}
	for _, e := range r.Extensions {
		t.Rows = append(t.Rows, []string{e.From.String(), e.To.String(), e.When, "yes"})
	}
	return t.Write(w, f)
}

// auditRows is up to how many archived records people see.
const auditRows = 20

// RedriveAudit writes what the journal of a dead-letter queue tells: how many records are
// in each state, and which were archived why. CSV has a row for every record.
func RedriveAudit(w io.Writer, f Format, a *deadletter.Audit) error {
	switch f {
	case JSON:
		return WriteJSON(w, a)
	case Bench:
		return errNoRedriveBench
	case CSV:
		return auditRecords(a).Write(w, f)
	}
	p := page{f: f}
	p.table(auditCounts(a))
	if archived := auditArchived(a); len(archived.Rows) > 0 {
		p.table(archived)
	}
	return p.write(w)
}

func auditTitle(a *deadletter.Audit) string {
	return fmt.Sprintf("%s: %s, and no break in %s", or(a.Journal, "journal"), Plural(int64(len(a.Records)), "record"), Plural(int64(a.Lines), "line"))
}

func auditCounts(a *deadletter.Audit) *Table {
	t := &Table{Title: auditTitle(a), Columns: []Column{{Name: "state"}, {Name: "disposition"}, {Name: "records", Right: true}}}
	for _, c := range a.Counts {
		t.Rows = append(t.Rows, []string{c.State.String(), dispositionText(c.Disposition), Count(c.Records)})
	}
	if len(a.Counts) > 0 {
		t.Notes = append(t.Notes, auditSum(a))
	}
	if a.TornBytes > 0 {
		t.Notes = append(t.Notes, fmt.Sprintf("the last %s are of a step that was not finished, and does not count", Plural(a.TornBytes, "byte")))
	}
	t.Notes = append(t.Notes,
		"the chain ends with "+a.Chain+": keep that elsewhere to see later whether the past was changed",
		a.Basis+": counted in the journal, "+a.Order.String())
	return t
}

// auditSum shows that no record is missing: 200 = 185 reprocessed + 12 already-done + 3
// incompatible.
func auditSum(a *deadletter.Audit) string {
	var parts []string
	for _, c := range a.Counts {
		parts = append(parts, Count(c.Records)+" "+or(dispositionText(c.Disposition), c.State.String()))
	}
	return Count(int64(len(a.Records))) + " = " + strings.Join(parts, " + ")
}

func auditArchived(a *deadletter.Audit) *Table {
	t := &Table{
		Title:   "archived, and why",
		Columns: []Column{{Name: "record"}, {Name: "disposition"}, {Name: "when"}, {Name: "by"}, {Name: "reason"}, {Name: "note"}},
	}
	more := int64(0)
	for _, r := range a.Records {
		switch {
		case r.State != deadletter.Archived:
		case len(t.Rows) == auditRows:
			more++
		default:
			t.Rows = append(t.Rows, []string{r.ID, dispositionText(r.Disposition), r.Since.String(), r.Actor, r.Reason, r.Note})
		}
	}
	if more > 0 {
		t.Notes = append(t.Notes, fmt.Sprintf("%s: --format csv has every record", Plural(more, "more record")))
	}
	return t
}

func auditRecords(a *deadletter.Audit) *Table {
	t := &Table{}
	for _, name := range []string{"id", "state", "disposition", "class", "service", "error", "parent", "replays", "quarantined", "since", "approvedBy", "actor", "reason", "note"} {
		t.Columns = append(t.Columns, Column{Name: name})
	}
	for _, r := range a.Records {
		t.Rows = append(t.Rows, []string{
			r.ID, r.State.String(), dispositionText(r.Disposition), string(r.Class), r.Service, r.Error, r.Parent, fmt.Sprint(r.Replays),
			r.Quarantined.String(), r.Since.String(), r.ApprovedBy, r.Actor, r.Reason, r.Note,
		})
	}
	return t
}

// dispositionText is empty for a record that is not final.
func dispositionText(d deadletter.Disposition) string {
	if d == 0 {
		return ""
	}
	return d.String()
}

// RedriveLint writes what policies would replay.
func RedriveLint(w io.Writer, f Format, l *deadletter.Lint) error {
	switch f {
	case JSON:
		return WriteJSON(w, l)
	case Bench:
		return errNoRedriveBench
	}
	t := &Table{
		Title: "replayed without a person who looks at each",
		Columns: []Column{
			{Name: "policy"}, {Name: "service"}, {Name: "class"}, {Name: "from"}, {Name: "to"}, {Name: "older than", Key: "olderThan"}, {Name: "at most", Key: "max", Right: true},
			{Name: "matches", Right: true}, {Name: "approved", Right: true},
		},
	}
	amount := func(n *int64) string {
		if n == nil {
			return "n/a"
		}
		return f.Count(*n)
	}
	broad := false
	for _, one := range l.Policies {
		p := one.Policy
		row := []string{p.Name, or(p.Service, "any"), or(string(p.Class), "any"), "", "", "", "any", amount(one.Matches), amount(one.Approved)}
		if p.OlderThan > 0 {
			row[5], broad = TimeWidth(int64(p.OlderThan.Seconds())), true
		} else {
			row[3], row[4], row[6] = deadletter.Timestamp(p.From).String(), deadletter.Timestamp(p.To).String(), f.Count(int64(p.Max))
		}
		t.Rows = append(t.Rows, row)
		for _, warning := range one.Warnings {
			t.Notes = append(t.Notes, fmt.Sprintf("warning: %s: %s", p.Name, warning))
		}
	}
	if !broad {
		dropColumn(t, "older than")
	}
	if l.Journal != "" {
		t.Notes = append(t.Notes, fmt.Sprintf("matches: records of %s that the policy would approve now; approved: that it approved before; %s", l.Journal, l.Basis))
	} else {
		dropColumn(t, "matches")
		dropColumn(t, "approved")
	}
	t.Notes = append(t.Notes, "a policy stands for the approval only: both checks apply to what it replays")
	return t.Write(w, f)
}
