package journal_test

import (
	"errors"
	"path/filepath"
	"slices"
	"strconv"
	"testing"

	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/redrivecmd/journal"
)

// step returns an entry with all fields that the transition requires.
func step(id string, from, to journal.State, order journal.Order) journal.Entry {
	e := journal.Entry{Time: 5, ID: id, From: from, To: to, Actor: "test", Reason: "why not", Note: "by hand"}
	first, _ := order.Checks()
	if from == journal.Start {
		e.Failure = &journal.Failure{Class: deadletter.DependencyDown, Service: "payments", Origin: 3}
		e.Failure.Retention = dedup.Forever
	}
	if from == journal.UnderReview && to == first {
		e.ApprovedBy = "on-call"
	}
	if from == journal.SchemaCheck || from == journal.IdempotencyCheck {
		e.Check = &journal.Check{Of: from, Passed: to != journal.Archived, Finding: "as it is"}
	}
	switch {
	case to == journal.Replayed:
		e.Disposition = journal.Reprocessed
	case to == journal.Archived && from == journal.SchemaCheck:
		e.Disposition = journal.Incompatible
	case to == journal.Archived && from == journal.IdempotencyCheck:
		e.Disposition = journal.AlreadyDone
	case to == journal.Archived:
		e.Disposition = journal.Refused
	}
	return e
}

func advanceTo(t *testing.T, queue *journal.Queue, id string, state journal.State) {
	t.Helper()
	first, second := queue.Order().Checks()
	at := journal.Start
	for _, next := range []journal.State{journal.Quarantined, journal.UnderReview, first, second,
		journal.Replayed} {
		if at == state {
			return
		}
		if state == journal.Archived && at == journal.Quarantined {
			next = journal.Archived
		}
		move(t, queue, step(id, at, next, queue.Order()))
		at = next
	}
}

// A queue must allow exactly the transitions in Order.Edges and Order.Extensions.
func TestTransitions(t *testing.T) {
	for _, order := range journal.Orders() {
		edges := append(order.Edges(), order.Extensions()...)
		allowed := 0
		for _, from := range journal.States() {
			for _, to := range journal.States() {
				queue := newQueue(t, order)
				advanceTo(t, queue, "a", from)
				err := queue.Move(step("a", from, to, order))
				drawn := slices.ContainsFunc(edges, func(e journal.Edge) bool { return e.From == from && e.To == to })
				drawn = drawn && from != journal.Archived // Only unsafe records can be reopened.
				if (err == nil) != drawn || err != nil && !errors.Is(err, journal.ErrNotAllowed) {
					t.Errorf("%s: %s to %s: %v, drawn %v", order, from, to, err, drawn)
				}
				var refused *journal.TransitionError
				if err != nil && (!errors.As(err, &refused) || refused.ID != "a" || refused.From != from || refused.To != to) {
					t.Errorf("error %v does not name the transition", err)
				}
				if r, _ := queue.Get("a"); err != nil && r.State != from {
					t.Errorf("rejected transition from %s to %s left the record in state %s", from, to, r.State)
				}
				if err == nil {
					allowed++
				}
			}
		}
		if allowed != 8 { // 6 basic transitions and 2 extensions
			t.Errorf("%s: %d pairs are allowed, want 8", order, allowed)
		}
	}
}

// Each case invalidates one field of a valid entry. Among them are a missing note, class and reason.
func TestEvidence(t *testing.T) {
	const (
		start, quarantined, review, schema = journal.Start, journal.Quarantined, journal.UnderReview,
			journal.SchemaCheck
		idempotency, replayed, archived = journal.IdempotencyCheck, journal.Replayed, journal.Archived
	)
	for _, row := range []struct {
		name     string
		from, to journal.State
		corrupt  func(e *journal.Entry)
		want     error
	}{
		{"no actor", quarantined, review, func(e *journal.Entry) { e.Actor = "" }, journal.ErrEvidence},
		{"settled without a refusal", quarantined, review, func(e *journal.Entry) { e.Settled = true }, journal.ErrEvidence},
		{"no reason", quarantined, review, func(e *journal.Entry) { e.Reason = "" }, journal.ErrEvidence},
		{"negative time", quarantined, review, func(e *journal.Entry) { e.Time = -1 }, journal.ErrEvidence},
		{"no failure", start, quarantined, func(e *journal.Entry) { e.Failure = nil }, journal.ErrEvidence},
		{"no class", start, quarantined, func(e *journal.Entry) { e.Failure.Class = "" }, journal.ErrEvidence},
		{"no ID", start, quarantined, func(e *journal.Entry) { e.ID = "" }, journal.ErrEvidence},
		{"unknown parent", start, quarantined, func(e *journal.Entry) { e.Failure.Parent = "b" }, journal.ErrEvidence},
		{
			"failure after arrival", quarantined, review,
			func(e *journal.Entry) { e.Failure = &journal.Failure{Class: "x"} }, journal.ErrEvidence,
		},
		{"not approved", review, schema, func(e *journal.Entry) { e.ApprovedBy = "" }, journal.ErrEvidence},
		{"no schema check", schema, idempotency, func(e *journal.Entry) { e.Check = nil }, journal.ErrUnchecked},
		{
			"a failed schema check", schema, idempotency, func(e *journal.Entry) { e.Check.Passed = false },
			journal.ErrUnchecked,
		},
		{"no idempotency check", idempotency, replayed, func(e *journal.Entry) { e.Check = nil }, journal.ErrUnchecked},
		{
			"a failed idempotency check", idempotency, replayed, func(e *journal.Entry) { e.Check.Passed = false },
			journal.ErrUnchecked,
		},
		{
			"the other check", idempotency, replayed, func(e *journal.Entry) { e.Check.Of = schema }, journal.ErrUnchecked,
		},
		{"invalid check", idempotency, replayed, func(e *journal.Entry) { e.Check.Of = archived }, journal.ErrEvidence},
		{"no finding", schema, idempotency, func(e *journal.Entry) { e.Check.Finding = "" }, journal.ErrEvidence},
		{
			"archived after a passed check", schema, archived, func(e *journal.Entry) { e.Check.Passed = true },
			journal.ErrEvidence,
		},
		{"incompatible without a note", schema, archived, func(e *journal.Entry) { e.Note = "" }, journal.ErrEvidence},
		{
			"incompatible without a check", schema, archived, func(e *journal.Entry) { e.Check = nil },
			journal.ErrEvidence,
		},
		{
			"already done without a check", idempotency, archived, func(e *journal.Entry) { e.Check = nil },
			journal.ErrEvidence,
		},
		{"no disposition", idempotency, archived, func(e *journal.Entry) { e.Disposition = 0 }, journal.ErrEvidence},
		{
			"the wrong disposition", idempotency, replayed, func(e *journal.Entry) { e.Disposition = journal.Refused },
			journal.ErrEvidence,
		},
		{
			"an early disposition", quarantined, review, func(e *journal.Entry) { e.Disposition = journal.Refused },
			journal.ErrEvidence,
		},
		{
			"elsewhere", review, schema, func(e *journal.Entry) { e.From, e.To = quarantined, review },
			journal.ErrStateChanged,
		},
		{"unknown", quarantined, review, func(e *journal.Entry) { e.ID = "b" }, journal.ErrNotFound},
		{
			"known", quarantined, review, func(e *journal.Entry) {
				*e = step("a", start, quarantined,
					journal.SchemaFirst)
			}, journal.ErrDuplicate,
		},
	} {
		queue := newQueue(t, journal.SchemaFirst)
		advanceTo(t, queue, "a", row.from)
		before, _ := queue.Get("a")
		e := step("a", row.from, row.to, journal.SchemaFirst)
		row.corrupt(&e)
		if err := queue.Move(e); !errors.Is(err, row.want) {
			t.Errorf("%s: %v, want %v", row.name, err, row.want)
		}
		if after, _ := queue.Get("a"); after != before {
			t.Errorf("%s: the record changed", row.name)
		}
		if err := queue.Move(step("a", row.from, row.to, journal.SchemaFirst)); err != nil {
			t.Errorf("%s: with complete evidence: %v", row.name, err)
		}
	}
}

// anyEntry draws a mostly valid entry for one of three records.
func anyEntry(t *rapid.T, queue *journal.Queue) journal.Entry {
	id := rapid.SampledFrom([]string{"a", "b", "c"}).Draw(t, "id")
	r, _ := queue.Get(id)
	states := append([]journal.State{journal.Start, journal.End}, journal.States()...)
	first, second := queue.Order().Checks()
	to := map[journal.State]journal.State{
		journal.Start: journal.Quarantined, journal.Quarantined: journal.UnderReview,
		journal.UnderReview: first, first: second, second: journal.Replayed,
	}[r.State]
	if to == journal.Start || rapid.IntRange(0, 3).Draw(t, "astray") == 0 {
		to = rapid.SampledFrom(states).Draw(t, "to")
	}
	e := step(id, r.State, to, queue.Order())
	e.Time = journal.Time(rapid.Int64Range(0, 1<<62).Draw(t, "time"))
	e.Reason = rapid.String().Draw(t, "reason")
	e.Settled = e.Disposition == journal.Refused && rapid.Bool().Draw(t, "settled")
	switch rapid.IntRange(0, 19).Draw(t, "mistake") {
	case 0:
		e.From = rapid.SampledFrom(states).Draw(t, "from")
	case 1:
		e.Check = nil
	case 2:
		e.Check = &journal.Check{Of: rapid.SampledFrom(states).Draw(t, "of"), Passed: rapid.Bool().Draw(t, "passed"),
			Finding: "something"}
	case 3:
		e.Disposition = rapid.SampledFrom(journal.Dispositions()).Draw(t, "disposition")
	case 4:
		e.Note, e.ApprovedBy = "", ""
	case 5:
		if e.Failure != nil {
			e.Failure.Parent = rapid.SampledFrom([]string{"a", "b", "c"}).Draw(t, "parent")
		}
	}
	return e
}

// Under random entries, no record is replayed unchecked or leaves a final state, and the journal matches memory.
func TestRandomHistories(t *testing.T) {
	dir := t.TempDir()
	replayed, histories := 0, 0
	testmode.Check(t, func(t *rapid.T) {
		order := rapid.SampledFrom(journal.Orders()).Draw(t, "order")
		histories++
		path := filepath.Join(dir, strconv.Itoa(histories))
		queue, err := journal.Open(path, order)
		if err != nil {
			t.Fatal(err)
		}
		passed := map[string]map[journal.State]bool{"a": {}, "b": {}, "c": {}}
		for range rapid.IntRange(20, 100).Draw(t, "steps") {
			entries := []journal.Entry{anyEntry(t, queue)}
			if rapid.IntRange(0, 4).Draw(t, "batch") == 0 {
				entries = append(entries, anyEntry(t, queue))
			}
			before := slices.Collect(queue.All())
			if err := queue.Move(entries...); err != nil {
				if !slices.Equal(before, slices.Collect(queue.All())) {
					t.Fatalf("queue changed despite error %v", err)
				}
				continue
			}
			for _, r := range before {
				if now, _ := queue.Get(r.ID); r.State.Final() && !r.Reopenable() && now.State != r.State {
					t.Fatalf("%s left %s", r.ID, r.State)
				}
			}
			for _, e := range entries {
				if e.From == journal.Archived { // A record that is reopened must pass both checks again.
					clear(passed[e.ID])
				}
				if e.Check != nil && e.Check.Passed {
					passed[e.ID][e.Check.Of] = true
				}
				if e.To == journal.Replayed {
					replayed++
					if !passed[e.ID][journal.SchemaCheck] || !passed[e.ID][journal.IdempotencyCheck] {
						t.Fatalf("%s was replayed after %v", e.ID, passed[e.ID])
					}
				}
			}
		}
		if err := queue.Close(); err != nil {
			t.Fatal(err)
		}
		again, err := journal.Open(path, order)
		if err != nil {
			t.Fatal(err)
		}
		defer again.Close()
		if before, is := slices.Collect(queue.All()), slices.Collect(again.All()); !slices.Equal(before, is) {
			t.Fatalf("in memory %+v\nin the journal %+v", before, is)
		}
	})
	t.Logf("%d replays", replayed)
	if replayed == 0 {
		t.Error("no generated history includes a replay")
	}
}
