package redrivecmd

import (
	"fmt"
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/redrivecmd/journal"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
)

// A Filter selects the records that match all of its fields. The zero value selects every record.
type Filter struct {
	IDs   []string
	Topic string // the original topic
	Group string
	Class deadletter.Class
	// Since and Until limit the record's timestamp in the dead-letter topic. Until is exclusive.
	Since, Until time.Time
}

// requireIDs returns an error unless f has IDs. The flag is one with which an operator vouches for what has become of a
// record. A class or a period can hold records of either fate, and an empty list from a shell must not select them all.
func (f Filter) requireIDs(flag string) error {
	if len(f.IDs) > 0 {
		return nil
	}
	return exit.Usagef("--%s needs the ID of each record after the topic, and got none; "+
		"keyspread redrive status --format csv lists the IDs, and keyspread guide replay shows how to select many", flag)
}

// find returns the records that match f and are eligible. It returns an error if f has an ID that is unknown or not
// eligible, or a name that no record has, because a misspelling would look like finished work.
func (t *Topic) find(f Filter, eligible func(journal.Record) bool) (found []*letter, _ error) {
	ids := map[string]bool{}
	for _, id := range f.IDs {
		switch r, known := t.queue.Get(id); {
		case r.Failure.Waiting, t.parseWaiting(id, "") != nil:
			return nil, fmt.Errorf("unknown record %q in topic %q; only keyspread redrive archive --settled reaches a record "+
				"that has no dead letter", id, t.name)
		case !known:
			return nil, fmt.Errorf("unknown record %q; keyspread redrive status --format csv lists the IDs", id)
		case !eligible(r):
			wrongState := fmt.Errorf("the record %q is %s, so this command cannot change it", id, r.Status())
			return nil, t.flags.Fix(wrongState, nextSteps(r)...)
		}
		ids[id] = true
	}
	found = slices.Clone(t.letters)
	for _, field := range []struct {
		name, want string
		of         func(*letter) string
	}{
		{"topic", f.Topic, func(l *letter) string { return l.topic }},
		{"group", f.Group, func(l *letter) string { return l.group }},
		{"class", string(f.Class), func(l *letter) string { return string(l.class) }},
	} {
		if field.want == "" {
			continue
		}
		if !slices.ContainsFunc(t.letters, func(l *letter) bool { return field.of(l) == field.want }) {
			return nil, fmt.Errorf("no record has the %s %q; see keyspread redrive status --format csv", field.name, field.want)
		}
		found = slices.DeleteFunc(found, func(l *letter) bool { return field.of(l) != field.want })
	}
	return slices.DeleteFunc(found, func(l *letter) bool {
		at := time.Unix(0, int64(l.timestamp))
		return len(ids) > 0 && !ids[l.id] || at.Before(f.Since) || !f.Until.IsZero() && !at.Before(f.Until) ||
			!eligible(t.state(l.id))
	}), nil
}

// decideUnknown is the way out for an unsafe record. It names the commands, because no command has both flags.
const decideUnknown = "ask the receiver, and give the ID to keyspread redrive archive --settled if the record was applied, " +
	"or else to keyspread redrive run --not-applied"

// nextSteps returns the remedies for a record in the wrong state.
func nextSteps(r journal.Record) []remedy.Remedy {
	switch {
	case r.AwaitsApproval(), r.Reopenable():
		return []remedy.Remedy{{Text: "approve it by its ID first"}}
	case r.InDoubt():
		return []remedy.Remedy{{Text: decideUnknown}}
	case r.Approved():
		return []remedy.Remedy{{Text: "run it with --execute first, and without --not-applied", Flag: "execute"}}
	}
	return nil
}

// resultSchema identifies the JSON format of a [Result].
const resultSchema = "keyspread/redrive-result/v1"

// A Result lists the records that a command selected, and their new states.
type Result struct {
	Schema   string            `json:"schema"`
	Basis    string            `json:"basis"` // "measured", or "simulated" for the demo
	Topic    string            `json:"topic"`
	Action   Action            `json:"action"`
	DryRun   bool              `json:"dryRun"`             // nothing was changed
	Target   *Target           `json:"target,omitempty"`   // only for a run
	Examples []Example         `json:"examples,omitempty"` // of the transform, only for a dry run
	Records  []*Outcome        `json:"records,omitzero"`
	Findings []finding.Finding `json:"-"`
}

// An Action is what a command did, or would do after a dry run.
type Action string

// The actions.
const (
	Approve       Action = "approve"
	Archive       Action = "archive"
	Settle        Action = "settle"
	SettleWaiting Action = "settle-waiting"
	Run           Action = "run"
)

// An Outcome is the new state of one record.
type Outcome struct {
	ID    string           `json:"id"`
	Topic string           `json:"topic,omitempty"` // the original topic
	Group string           `json:"group,omitempty"`
	Class deadletter.Class `json:"class"`
	// State is [Incompatible], [NotChecked], [Blocked] or the [journal.Record.Status]. For a waiting record, see [Settled].
	State  string `json:"state"`
	Reason string `json:"reason"`
	Error  string `json:"error,omitempty"` // why the record was dead-lettered; see [LoadOptions]
	// Key is the dedup key of a record that is or was unsafe, or is settled. The receiver knows the record by that key.
	Key string `json:"key,omitempty"`
	// AlreadyApplied means that the consumer had applied a record that an operator has also settled by hand.
	AlreadyApplied bool `json:"alreadyApplied,omitempty"`
}

// States of an [Outcome] that a run does not journal as a disposition.
const (
	Replayed     = "replayed"     // sent to its original topic, and not dead-lettered again
	Incompatible = "incompatible" // the value fails the schema check, so the record is unchanged
	NotChecked   = "not-checked"  // a check could not be made, so the record is unchanged
	Blocked      = "blocked"      // a replay would do harm, so the record is unchanged
)

func (t *Topic) result(action Action, letters []*letter) *Result {
	result := &Result{
		Schema: resultSchema, Basis: t.basis(), Topic: t.name, Action: action, Records: []*Outcome{},
		Findings: slices.Clone(t.findings),
	}
	for _, l := range letters {
		result.Records = append(result.Records, t.outcome(l))
	}
	return result
}

func (t *Topic) outcome(l *letter) *Outcome {
	r := t.state(l.id)
	return &Outcome{ID: l.id, Topic: l.topic, Group: l.group, Class: l.class, State: r.Status(), Reason: r.Reason, Error: l.error}
}

func idsOf(letters []*letter) (ids []string) {
	for _, l := range letters {
		ids = append(ids, l.id)
	}
	return ids
}

// Approve approves the quarantined records that match f. Records that arrive later are not approved.
// Records that are [journal.Record.Reopenable] must be named by their IDs.
// The journal records the person and the reason, which are both required.
func (t *Topic) Approve(f Filter, by, reason string) (*Result, error) {
	found, err := t.find(f, func(r journal.Record) bool {
		return r.AwaitsApproval() || r.Reopenable() && len(f.IDs) > 0
	})
	if err == nil {
		err = t.queue.Approve(idsOf(found), by, reason, t.Now())
	}
	if err != nil {
		return nil, err
	}
	return t.result(Approve, found), nil
}

// ApproveBy approves the records that the policies select. It approves none if those of any policy exceed its maximum.
func (t *Topic) ApproveBy(policies ...*journal.Policy) (*Result, error) {
	candidates, _ := t.find(Filter{}, journal.Record.AwaitsApproval)
	now := t.Now()
	for _, p := range policies {
		if _, err := t.queue.Select(p, now); err != nil {
			return nil, err
		}
	}
	for _, p := range policies {
		if _, err := t.queue.ApproveBy(p, now); err != nil {
			return nil, err
		}
	}
	approved := slices.DeleteFunc(candidates, func(l *letter) bool { return t.state(l.id).AwaitsApproval() })
	result := t.result(Approve, approved)
	for _, p := range policies {
		result.Findings = append(result.Findings, policyFindings(t.queue, p)...)
	}
	return result, nil
}

// Archive archives the quarantined, approved and unsafe records that match f, so that they are never replayed.
// The consumer still handles their IDs; see [Topic.Settle]. The journal records the person and the reason, which are
// both required. Archive changes nothing if f has no IDs and matches a record whose outcome is unknown.
func (t *Topic) Archive(f Filter, by, reason string) (*Result, error) {
	found, err := t.find(f, journal.Record.Unresolved)
	unknown := slices.DeleteFunc(slices.Clone(found), func(l *letter) bool { return !l.inDoubt && !t.state(l.id).InDoubt() })
	if len(unknown) > 0 && len(f.IDs) == 0 {
		return nil, exit.Usagef("the selection has %s with an unknown outcome, such as %q, which can be archived only by ID; "+
			"decide each as keyspread guide replay shows, or select other records with --class",
			units.Plural(len(unknown), "record"), unknown[0].id)
	}
	if err == nil {
		err = t.queue.Archive(idsOf(found), journal.Refused, by, reason, t.Now())
	}
	if err != nil {
		return nil, err
	}
	return t.result(Archive, found), nil
}
