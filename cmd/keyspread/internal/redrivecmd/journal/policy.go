package journal

import (
	"errors"
	"fmt"
	"unicode/utf8"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/units"
)

// A Policy automatically approves a limited number of records with a given service, failure class
// and time window. The records must still pass both checks. All fields up to Max are required.
type Policy struct {
	Name       string `json:"name,omitempty"`       // journaled as the approver
	ApprovedBy string `json:"approvedBy,omitempty"` // the person responsible for the policy

	Service string           `json:"service,omitempty"` // the failed service
	Class   deadletter.Class `json:"class,omitempty"`   // must not be [deadletter.Unclassified]
	From    Timestamp        `json:"from,omitzero"`     // earliest quarantine time
	To      Timestamp        `json:"to,omitzero"`       // latest quarantine time, inclusive
	Max     int              `json:"max,omitempty"`     // total approvals over all uses of the policy

	// OlderThan selects records by age alone, and replaces Service, Class, From, To and Max. It
	// requires Unsafe, because it also replays messages whose cause has not been fixed.
	OlderThan units.Duration `json:"olderThan,omitempty" positive:"true"`
	Unsafe    bool           `json:"-"` // cannot be set from a file
}

// ErrBroad means that a policy is invalid or matches more records than its Max.
var ErrBroad = errors.New("the policy is too broad")

// A PolicyError reports an invalid field of a policy.
type PolicyError struct {
	Field   string
	Problem string
	Fix     string
}

// Error returns "field: problem; fix".
func (e *PolicyError) Error() string { return e.Field + ": " + e.Problem + "; " + e.Fix }

// Is reports whether target is [ErrBroad].
func (e *PolicyError) Is(target error) bool { return target == ErrBroad }

// Validate returns a [*PolicyError] for the first missing or invalid field.
func (p *Policy) Validate() error {
	invalid := func(field, problem, fix string) error { return &PolicyError{field, problem, fix} }
	switch {
	case p.Name == "":
		return invalid("name", "is missing", "add a name to identify the policy in the journal")
	case p.ApprovedBy == "":
		return invalid("approvedBy", "is missing", "name the person responsible for the policy")
	case len(p.approver()) > maxText || !utf8.ValidString(p.approver()):
		return invalid("name", "is too long for the journal, or not UTF-8", "use a shorter name")
	case p.OlderThan < 0:
		return invalid("olderThan", "is negative", "remove it")
	case p.OlderThan > 0 && !p.Unsafe:
		return invalid("olderThan", "selects records by age, even if their cause is not fixed",
			"set service, class, from, to and max instead, or allow an unsafe policy with --unsafe")
	case p.OlderThan > 0 && (p.Service != "" || p.Class != "" || p.From != 0 || p.To != 0 || p.Max != 0):
		return invalid("olderThan", "cannot be combined with other limits", "remove olderThan or the other limits")
	case p.OlderThan > 0:
		return nil
	case p.Service == "":
		return invalid("service", "is missing", "name the failed service")
	case p.Class == "":
		return invalid("class", "is missing", "set the failure class, e.g. "+string(deadletter.DependencyDown))
	case p.Class == deadletter.Unclassified:
		return invalid("class", "must not be unclassified", "review unclassified failures manually")
	case p.From <= 0:
		return invalid("from", "is missing", "set the start of the incident")
	case p.To <= 0:
		return invalid("to", "is missing", "set the end of the incident")
	case p.To < p.From:
		return invalid("to", "is before from", "set the end of the incident")
	case p.Max < 1:
		return invalid("max", "is missing", "set the maximum number of records to replay")
	}
	return nil
}

// Select returns the IDs of the records that p would approve at now, in arrival order. If they
// exceed p.Max, it returns [ErrBroad] rather than an arbitrary subset.
func (q *Queue) Select(p *Policy, now Time) ([]string, error) {
	if err := p.Validate(); err != nil {
		return nil, fmt.Errorf("policy %q: %w", p.Name, err)
	}
	var ids []string
	for r := range q.All() {
		if r.AwaitsApproval() && p.matches(&r, now) {
			ids = append(ids, r.ID)
		}
	}
	if before := q.approvals[p.approver()]; p.OlderThan == 0 && len(ids)+before > p.Max {
		return nil, fmt.Errorf("policy %q: %w: %d records match and %d were approved before, but max is %d: "+
			"narrow the window or raise max", p.Name, ErrBroad, len(ids), before, p.Max)
	}
	return ids, nil
}

// matches reports whether p covers r. Unless p selects by age, it skips messages whose replay has already failed,
// because they need manual review.
func (p *Policy) matches(r *Record, now Time) bool {
	if p.OlderThan > 0 {
		return now-r.Quarantined > Time(p.OlderThan)
	}
	inWindow := Time(p.From) <= r.Quarantined && r.Quarantined <= Time(p.To)
	return inWindow && r.Replays == 0 && r.Failure.Service == p.Service && r.Failure.Class == p.Class
}

func (p *Policy) approver() string { return "policy " + p.Name + " of " + p.ApprovedBy }

// ApproveBy approves the records that [Queue.Select] returns, and returns their IDs.
func (q *Queue) ApproveBy(p *Policy, now Time) ([]string, error) {
	ids, err := q.Select(p, now)
	if err != nil || len(ids) == 0 {
		return nil, err
	}
	return ids, q.Approve(ids, p.approver(), "matches the policy", now)
}

// Approve approves the given records for replay. Each must await approval or be [Record.Reopenable], or
// none is approved.
func (q *Queue) Approve(ids []string, by, reason string, now Time) error {
	first, _ := q.order.checks()
	return q.moveEach(ids, func(r Record) (entries []Entry) {
		if r.State == Quarantined || r.Reopenable() {
			entries = append(entries, Entry{Time: now, ID: r.ID, From: r.State, To: UnderReview, Actor: by,
				Reason: "selected for replay"})
		}
		return append(entries, Entry{Time: now, ID: r.ID, From: UnderReview, To: first, Actor: by, Reason: reason,
			ApprovedBy: by})
	})
}

// Archive archives the given records with a disposition that needs no check, such as [Refused]. Each record must be
// unfinished or [Unsafe], or none is archived. A record that is already Refused can be refused again, with a new reason,
// unless it is settled.
func (q *Queue) Archive(ids []string, d Disposition, by, reason string, now Time) error {
	return q.archive(ids, Entry{Time: now, Actor: by, Reason: reason, Disposition: d})
}

// Settle is like [Queue.Archive] with [Refused], but also marks the records as settled by hand.
func (q *Queue) Settle(ids []string, by, reason string, now Time) error {
	return q.archive(ids, Entry{Time: now, Actor: by, Reason: reason, Disposition: Refused, Settled: true})
}

// SettleWaiting adds a record that has no dead letter, as settled by hand. It does nothing if the queue has the record.
func (q *Queue) SettleWaiting(id string, failure Failure, by, reason string, now Time) error {
	if _, known := q.Get(id); known {
		return nil
	}
	failure.Waiting = true
	return q.Move(
		Entry{Time: now, ID: id, To: Quarantined, Actor: by, Reason: "the record waits in its topic", Failure: &failure},
		Entry{Time: now, ID: id, From: Quarantined, To: Archived, Actor: by, Reason: reason, Disposition: Refused, Settled: true},
	)
}

// archive completes the entry of a decision for each of the records, and applies the entries.
func (q *Queue) archive(ids []string, decision Entry) error {
	return q.moveEach(ids, func(r Record) (entries []Entry) {
		e := decision
		e.ID, e.From, e.To = r.ID, r.State, Archived
		if r.Disposition == Unsafe {
			review := Entry{Time: e.Time, ID: r.ID, From: r.State, To: UnderReview, Actor: e.Actor, Reason: e.Reason}
			entries = append(entries, review)
			e.From = UnderReview
		}
		return append(entries, e)
	})
}

// moveEach atomically applies the entries that path returns for each of the records.
func (q *Queue) moveEach(ids []string, path func(Record) []Entry) error {
	return q.move(func(yield func(Entry) bool) {
		for _, id := range ids {
			r, _ := q.Get(id)
			r.ID = id // An unknown ID is reported with its entry.
			for _, e := range path(r) {
				if !yield(e) {
					return
				}
			}
		}
	})
}
