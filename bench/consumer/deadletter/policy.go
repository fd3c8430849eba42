package deadletter

import (
	"errors"
	"fmt"
	"time"
	"unicode/utf8"
)

// A Policy lets records be replayed without a person who looks at each: those of one
// kind, from one service, that arrived in one window, and not more than were expected.
// It replaces the approval and no check.
type Policy struct {
	Name       string // the journal has it as who approved; required
	ApprovedBy string // who answers for the policy; required

	Service  string // that failed; required
	Class    Class  // of the failures; required, and not [Unclassified]
	From, To Time   // when the records arrived, both included; required
	Max      int    // records in all, however often the policy is applied; required

	// OlderThan takes whatever is that old, of any kind: the rule that brings the
	// incident back. It stands instead of the five above, and only with Unsafe.
	OlderThan time.Duration
	Unsafe    bool
}

// ErrBroad is a policy that says too little about what it replays.
var ErrBroad = errors.New("the policy is too broad")

// A PolicyError says which field of a policy is wrong.
type PolicyError struct {
	Field   string
	Problem string
	Fix     string
}

func (e *PolicyError) Error() string { return e.Field + ": " + e.Problem + "; " + e.Fix }

// Is makes every mistake in a policy an [ErrBroad]: what is not said is not limited.
func (e *PolicyError) Is(target error) bool { return target == ErrBroad }

// Validate returns a [*PolicyError] for the first field that is missing or wrong.
func (p *Policy) Validate() error {
	wrong := func(field, problem, fix string) error { return &PolicyError{field, problem, fix} }
	switch {
	case p.Name == "":
		return wrong("name", "is missing", "the journal names the policy by it")
	case p.ApprovedBy == "":
		return wrong("approvedBy", "is missing", "name who answers for replays that nobody looks at")
	case len(p.approver()) > maxText || !utf8.ValidString(p.approver()):
		return wrong("name", "is too long for the journal, or not UTF-8", "write a short one")
	case p.OlderThan < 0:
		return wrong("olderThan", "is below 0", "leave it out")
	case p.OlderThan > 0 && !p.Unsafe:
		return wrong("olderThan", "replays whatever is that old, whether or not its cause is gone",
			"say instead what was down and when (service, class, from, to, max), or insist with --unsafe")
	case p.OlderThan > 0 && (p.Service != "" || p.Class != "" || p.From != 0 || p.To != 0 || p.Max != 0):
		return wrong("olderThan", "stands beside other limits", "leave one or the other out")
	case p.OlderThan > 0:
		return nil
	case p.Service == "":
		return wrong("service", "is missing", "name the one that was down")
	case p.Class == "":
		return wrong("class", "is missing", "name the kind of failure, as in "+string(DependencyDown))
	case p.Class == Unclassified:
		return wrong("class", "is that of failures nobody knows", "let a person look at them")
	case p.From <= 0:
		return wrong("from", "is missing", "write when the failures began")
	case p.To <= 0:
		return wrong("to", "is missing", "write when they ended")
	case p.To < p.From:
		return wrong("to", "is before from", "write when the failures ended")
	case p.Max < 1:
		return wrong("max", "is missing", "write how many records are expected at most: more are another incident")
	}
	return nil
}

// matches tells whether the policy speaks of a record that nobody approved. One that has
// bounced shows that the fix did not work: that is for a person.
func (p *Policy) matches(r *Record, now Time) bool {
	if p.OlderThan > 0 {
		return now-r.Quarantined > Time(p.OlderThan)
	}
	return r.Replays == 0 && r.Failure.Service == p.Service && r.Failure.Class == p.Class &&
		p.From <= r.Quarantined && r.Quarantined <= p.To
}

// Select returns the IDs of the records that a policy would approve now, as they arrived.
// More than its maximum are an error, and none is taken: a part of them would be chosen
// by chance.
func (q *Queue) Select(p *Policy, now Time) ([]string, error) {
	if err := p.Validate(); err != nil {
		return nil, fmt.Errorf("policy %q: %w", p.Name, err)
	}
	ids, before := q.matching(p, now)
	if p.exceeded(len(ids) + before) {
		return nil, fmt.Errorf("policy %q: %w: %d records match and %d were approved before, but it allows %d: look whether it is one incident", p.Name, ErrBroad, len(ids), before, p.Max)
	}
	return ids, nil
}

// matching returns the records that a policy speaks of, and how many it approved before.
func (q *Queue) matching(p *Policy, now Time) (ids []string, before int) {
	for _, r := range q.find(func(r *Record) bool { return p.matches(r, now) }) {
		ids = append(ids, r.ID)
	}
	q.mu.RLock()
	defer q.mu.RUnlock()
	return ids, q.approvals[p.approver()]
}

func (p *Policy) exceeded(records int) bool { return p.OlderThan == 0 && records > p.Max }

func (p *Policy) approver() string { return "policy " + p.Name + " of " + p.ApprovedBy }

// ApproveBy approves what a policy selects now, and returns the IDs.
func (q *Queue) ApproveBy(p *Policy, now Time) ([]string, error) {
	ids, err := q.Select(p, now)
	if err != nil || len(ids) == 0 {
		return nil, err
	}
	return ids, q.Approve(ids, p.approver(), "the policy speaks of it", now)
}

// Approve lets records be replayed: exactly these, and none that arrives later. If one
// has moved since it was chosen, none is approved.
func (q *Queue) Approve(ids []string, by, reason string, now Time) error {
	first, _ := q.order.Checks()
	var entries []Entry
	for _, id := range ids {
		r, ok := q.Get(id)
		if !ok {
			return fmt.Errorf("approve %q: %w", id, ErrUnknown)
		}
		if r.State == Quarantined {
			entries = append(entries, Entry{Time: now, ID: id, From: Quarantined, To: UnderReview, Actor: by, Reason: "chosen for replay"})
		}
		entries = append(entries, Entry{Time: now, ID: id, From: UnderReview, To: first, Actor: by, Reason: reason, ApprovedBy: by})
	}
	return q.Move(entries...)
}

// Expire archives what arrived more than the retention ago and was never approved, and
// returns how many records that are.
func (q *Queue) Expire(retention time.Duration, now Time) (int, error) {
	var entries []Entry
	for _, r := range q.find(func(r *Record) bool { return now-r.Quarantined > Time(retention) }) {
		entries = append(entries, Entry{
			Time: now, ID: r.ID, From: r.State, To: Archived, Disposition: PastRetention,
			Actor: "retention", Reason: fmt.Sprintf("older than %s", retention),
		})
	}
	return len(entries), q.Move(entries...)
}
