package journal_test

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/redrivecmd/journal"
)

// outage returns a valid policy for times 50 to 150.
func outage() journal.Policy {
	return journal.Policy{
		Name: "payments-down", ApprovedBy: "on-call",
		Service: "payments", Class: deadletter.DependencyDown, From: 50, To: 150, Max: 3,
	}
}

// Every limit is required, and selecting by age alone requires Unsafe.
func TestNarrowPolicy(t *testing.T) {
	narrow := outage()
	if err := narrow.Validate(); err != nil {
		t.Fatal(err)
	}
	for field, corrupt := range map[string]func(p *journal.Policy){
		"name":       func(p *journal.Policy) { p.Name = "" },
		"approvedBy": func(p *journal.Policy) { p.ApprovedBy = "" },
		"service":    func(p *journal.Policy) { p.Service = "" },
		"class":      func(p *journal.Policy) { p.Class = "" },
		"from":       func(p *journal.Policy) { p.From = 0 },
		"to":         func(p *journal.Policy) { p.To = 49 },
		"max":        func(p *journal.Policy) { p.Max = 0 },
		"olderThan":  func(p *journal.Policy) { p.OlderThan = 10 },
	} {
		p := outage()
		corrupt(&p)
		var journalErr *journal.PolicyError
		if err := p.Validate(); !errors.As(err, &journalErr) || journalErr.Field != field ||
			!errors.Is(err, journal.ErrBroad) {
			t.Errorf("%s: %v", field, err)
		}
		if _, err := newQueue(t, journal.SchemaFirst).ApproveBy(&p, 200); !errors.Is(err, journal.ErrBroad) {
			t.Errorf("%s: approved: %v", field, err)
		}
	}
	broad := journal.Policy{Name: "old", ApprovedBy: "on-call", OlderThan: 10}
	if err := broad.Validate(); !errors.Is(err, journal.ErrBroad) {
		t.Errorf("age alone: %v", err)
	}
	if broad.Unsafe = true; broad.Validate() != nil {
		t.Error(broad.Validate())
	}
}

// A policy approves only matching records, up to its maximum. The others wait for a person.
func TestSelection(t *testing.T) {
	queue := newQueue(t, journal.SchemaFirst)
	arrive := func(id string, at journal.Time, service string, class deadletter.Class) {
		move(t, queue, journal.Arrival(id, at, "consumer", journal.Failure{Class: class, Service: service}))
	}
	arrive("early", 49, "payments", deadletter.DependencyDown)
	arrive("first", 50, "payments", deadletter.DependencyDown)
	arrive("other service", 60, "mail", deadletter.DependencyDown)
	arrive("other class", 60, "payments", deadletter.Defect)
	arrive("last", 150, "payments", deadletter.DependencyDown)
	arrive("late", 151, "payments", deadletter.DependencyDown)
	policy := outage()
	want := []string{"first", "last"}
	if got, err := queue.ApproveBy(&policy, 200); err != nil || !slices.Equal(got, want) {
		t.Fatalf("%v, %v, want %v", got, err, want)
	}
	for r := range queue.All() {
		if state := r.State; (state == journal.SchemaCheck) != slices.Contains(want, r.ID) {
			t.Errorf("%s is %s", r.ID, state)
		}
	}
	if r, _ := queue.Get("first"); r.ApprovedBy != "policy payments-down of on-call" {
		t.Errorf("approved by %q", r.ApprovedBy)
	}

	// Earlier approvals count towards the maximum.
	arrive("third", 70, "payments", deadletter.DependencyDown)
	arrive("fourth", 70, "payments", deadletter.DependencyDown)
	if got, err := queue.ApproveBy(&policy, 200); !errors.Is(err, journal.ErrBroad) || len(got) != 0 {
		t.Errorf("policy limit exceeded: %v, %v", got, err)
	}
	broad := journal.Policy{Name: "old", ApprovedBy: "on-call", OlderThan: 100, Unsafe: true}
	if got, err := queue.Select(&broad, 161); err != nil ||
		!slices.Equal(got, []string{"early", "other service", "other class"}) {
		t.Errorf("older than 100 at 161: %v, %v", got, err)
	}
}

// Approval is all or nothing.
func TestFrozenSelection(t *testing.T) {
	queue := newQueue(t, journal.SchemaFirst)
	for _, id := range []string{"a", "b", "c"} {
		advanceTo(t, queue, id, journal.Quarantined)
	}
	chosen := []string{"a", "b"}
	move(t, queue, step("b", journal.Quarantined, journal.Archived, journal.SchemaFirst)) // a concurrent change
	if err := queue.Approve(chosen, "on-call", "fixed", 9); !errors.Is(err, journal.ErrStateChanged) {
		t.Errorf("%v, want %v", err, journal.ErrStateChanged)
	}
	for r := range queue.All() {
		if r.ApprovedBy != "" {
			t.Errorf("%s was approved", r.ID)
		}
	}
	if err := queue.Approve([]string{"a", "z"}, "on-call", "fixed", 9); !errors.Is(err, journal.ErrNotFound) {
		t.Errorf("%v, want %v", err, journal.ErrNotFound)
	}
}

func TestRefusalCanGetANewReason(t *testing.T) {
	queue := newQueue(t, journal.IdempotencyFirst)
	move(t, queue, journal.Arrival("a", 1, "test", providerDown))
	for _, step := range []struct {
		disposition journal.Disposition
		reason      string
		allowed     bool
	}{
		{journal.Refused, "declined", true},
		{journal.Refused, "declined", false},
		{journal.Refused, "paid by hand", true},
		{journal.PastRetention, "deleted", false},
	} {
		if err := queue.Archive([]string{"a"}, step.disposition, "alice", step.reason, 2); (err == nil) != step.allowed {
			t.Errorf("%+v: got the error %v", step, err)
		}
	}
	if r, _ := queue.Get("a"); r.Disposition != journal.Refused || r.Reason != "paid by hand" {
		t.Errorf("the record is %s with the reason %q", r.Status(), r.Reason)
	}
}

func TestSettle(t *testing.T) {
	path := filepath.Join(t.TempDir(), "journal")
	queue, err := journal.Open(path, journal.IdempotencyFirst)
	assert.NilError(t, err)
	defer queue.Close()
	move(t, queue, journal.Arrival("a", 1, "test", providerDown), journal.Arrival("b", 1, "test", providerDown))
	settled := []string{"a"}
	assert.NilError(t, queue.Archive([]string{"a", "b"}, journal.Refused, "alice", "paid", 2))
	assert.NilError(t, queue.Settle(settled, "alice", "paid", 3), "a settlement needs no new reason")
	assert.ErrorIs(t, queue.Settle(settled, "alice", "paid twice", 4), journal.ErrNotAllowed)
	assert.ErrorIs(t, queue.Archive(settled, journal.Refused, "alice", "not paid", 4), journal.ErrNotAllowed)

	text, err := os.ReadFile(path)
	assert.NilError(t, err)
	read, _, err := journal.Read(bytes.NewReader(text), path)
	assert.NilError(t, err)
	for id, want := range map[string]bool{"a": true, "b": false} {
		r, _ := read.Get(id)
		assert.Equal(t, r.Settled, want, id)
	}
	_, _, err = journal.Read(bytes.NewReader(bytes.Replace(text, []byte(`,"settled":true`), nil, 1)), path)
	assert.ErrorIs(t, err, journal.ErrChain)
}
