package deadletter_test

import (
	"errors"
	"path/filepath"
	"slices"
	"strconv"
	"testing"

	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

// step returns an entry with all fields that the transition requires.
func step(id string, from, to deadletter.State, order deadletter.Order) deadletter.Entry {
	e := deadletter.Entry{Time: 5, ID: id, From: from, To: to, Actor: "test", Reason: "why not", Note: "by hand"}
	first, _ := order.Checks()
	if from == deadletter.Start {
		e.Failure = &deadletter.Failure{Class: deadletter.DependencyDown, Service: "payments", Origin: 3}
		e.Failure.Retention = dedup.Forever
	}
	if from == deadletter.UnderReview && to == first {
		e.ApprovedBy = "on-call"
	}
	if from == deadletter.SchemaCheck || from == deadletter.IdempotencyCheck {
		e.Check = &deadletter.Check{Of: from, Passed: to != deadletter.Archived, Finding: "as it is"}
	}
	switch {
	case to == deadletter.Replayed:
		e.Disposition = deadletter.Reprocessed
	case to == deadletter.Archived && from == deadletter.SchemaCheck:
		e.Disposition = deadletter.Incompatible
	case to == deadletter.Archived && from == deadletter.IdempotencyCheck:
		e.Disposition = deadletter.AlreadyDone
	case to == deadletter.Archived:
		e.Disposition = deadletter.Refused
	}
	return e
}

func advanceTo(t *testing.T, queue *deadletter.Queue, id string, state deadletter.State) {
	t.Helper()
	first, second := queue.Order().Checks()
	at := deadletter.Start
	for _, next := range []deadletter.State{deadletter.Quarantined, deadletter.UnderReview, first, second,
		deadletter.Replayed} {
		if at == state {
			return
		}
		if state == deadletter.Archived && at == deadletter.Quarantined {
			next = deadletter.Archived
		}
		move(t, queue, step(id, at, next, queue.Order()))
		at = next
	}
}

// D2: a queue must allow exactly the transitions in Order.Edges and Order.Extensions.
func TestTransitions(t *testing.T) {
	for _, order := range deadletter.Orders() {
		edges := append(order.Edges(), order.Extensions()...)
		allowed := 0
		for _, from := range deadletter.States() {
			for _, to := range deadletter.States() {
				queue := newQueue(t, order)
				advanceTo(t, queue, "a", from)
				err := queue.Move(step("a", from, to, order))
				drawn := slices.ContainsFunc(edges, func(e deadletter.Edge) bool { return e.From == from && e.To == to })
				drawn = drawn && from != deadletter.Archived // Only unsafe records can be reopened.
				if (err == nil) != drawn || err != nil && !errors.Is(err, deadletter.ErrNotAllowed) {
					t.Errorf("%s: %s to %s: %v, drawn %v", order, from, to, err, drawn)
				}
				var refused *deadletter.TransitionError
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

// Each case invalidates one field of a valid entry. Among them are a missing note (D10), class (D11) and reason (D22).
func TestEvidence(t *testing.T) {
	const (
		start, quarantined, review, schema = deadletter.Start, deadletter.Quarantined, deadletter.UnderReview,
			deadletter.SchemaCheck
		idempotency, replayed, archived = deadletter.IdempotencyCheck, deadletter.Replayed, deadletter.Archived
	)
	for _, row := range []struct {
		name     string
		from, to deadletter.State
		corrupt  func(e *deadletter.Entry)
		want     error
	}{
		{"no actor", quarantined, review, func(e *deadletter.Entry) { e.Actor = "" }, deadletter.ErrEvidence},
		{"no reason", quarantined, review, func(e *deadletter.Entry) { e.Reason = "" }, deadletter.ErrEvidence},
		{"negative time", quarantined, review, func(e *deadletter.Entry) { e.Time = -1 }, deadletter.ErrEvidence},
		{"no failure", start, quarantined, func(e *deadletter.Entry) { e.Failure = nil }, deadletter.ErrEvidence},
		{"no class", start, quarantined, func(e *deadletter.Entry) { e.Failure.Class = "" }, deadletter.ErrEvidence},
		{"no ID", start, quarantined, func(e *deadletter.Entry) { e.ID = "" }, deadletter.ErrEvidence},
		{"unknown parent", start, quarantined, func(e *deadletter.Entry) { e.Failure.Parent = "b" }, deadletter.ErrEvidence},
		{
			"failure after arrival", quarantined, review,
			func(e *deadletter.Entry) { e.Failure = &deadletter.Failure{Class: "x"} }, deadletter.ErrEvidence,
		},
		{"not approved", review, schema, func(e *deadletter.Entry) { e.ApprovedBy = "" }, deadletter.ErrEvidence},
		{"no schema check", schema, idempotency, func(e *deadletter.Entry) { e.Check = nil }, deadletter.ErrUnchecked},
		{
			"a failed schema check", schema, idempotency, func(e *deadletter.Entry) { e.Check.Passed = false },
			deadletter.ErrUnchecked,
		},
		{"no idempotency check", idempotency, replayed, func(e *deadletter.Entry) { e.Check = nil }, deadletter.ErrUnchecked},
		{
			"a failed idempotency check", idempotency, replayed, func(e *deadletter.Entry) { e.Check.Passed = false },
			deadletter.ErrUnchecked,
		},
		{
			"the other check", idempotency, replayed, func(e *deadletter.Entry) { e.Check.Of = schema }, deadletter.ErrUnchecked,
		},
		{"invalid check", idempotency, replayed, func(e *deadletter.Entry) { e.Check.Of = archived }, deadletter.ErrEvidence},
		{"no finding", schema, idempotency, func(e *deadletter.Entry) { e.Check.Finding = "" }, deadletter.ErrEvidence},
		{
			"archived after a passed check", schema, archived, func(e *deadletter.Entry) { e.Check.Passed = true },
			deadletter.ErrEvidence,
		},
		{"incompatible without a note", schema, archived, func(e *deadletter.Entry) { e.Note = "" }, deadletter.ErrEvidence},
		{
			"incompatible without a check", schema, archived, func(e *deadletter.Entry) { e.Check = nil },
			deadletter.ErrEvidence,
		},
		{
			"already done without a check", idempotency, archived, func(e *deadletter.Entry) { e.Check = nil },
			deadletter.ErrEvidence,
		},
		{"no disposition", idempotency, archived, func(e *deadletter.Entry) { e.Disposition = 0 }, deadletter.ErrEvidence},
		{
			"the wrong disposition", idempotency, replayed, func(e *deadletter.Entry) { e.Disposition = deadletter.Refused },
			deadletter.ErrEvidence,
		},
		{
			"an early disposition", quarantined, review, func(e *deadletter.Entry) { e.Disposition = deadletter.Refused },
			deadletter.ErrEvidence,
		},
		{
			"elsewhere", review, schema, func(e *deadletter.Entry) { e.From, e.To = quarantined, review },
			deadletter.ErrStateChanged,
		},
		{"unknown", quarantined, review, func(e *deadletter.Entry) { e.ID = "b" }, deadletter.ErrNotFound},
		{
			"known", quarantined, review, func(e *deadletter.Entry) {
				*e = step("a", start, quarantined,
					deadletter.SchemaFirst)
			}, deadletter.ErrDuplicate,
		},
	} {
		queue := newQueue(t, deadletter.SchemaFirst)
		advanceTo(t, queue, "a", row.from)
		before, _ := queue.Get("a")
		e := step("a", row.from, row.to, deadletter.SchemaFirst)
		row.corrupt(&e)
		if err := queue.Move(e); !errors.Is(err, row.want) {
			t.Errorf("%s: %v, want %v", row.name, err, row.want)
		}
		if after, _ := queue.Get("a"); after != before {
			t.Errorf("%s: the record changed", row.name)
		}
		if err := queue.Move(step("a", row.from, row.to, deadletter.SchemaFirst)); err != nil {
			t.Errorf("%s: with complete evidence: %v", row.name, err)
		}
	}
}

// anyEntry draws a mostly valid entry for one of three records.
func anyEntry(t *rapid.T, queue *deadletter.Queue) deadletter.Entry {
	id := rapid.SampledFrom([]string{"a", "b", "c"}).Draw(t, "id")
	r, _ := queue.Get(id)
	states := append([]deadletter.State{deadletter.Start, deadletter.End}, deadletter.States()...)
	first, second := queue.Order().Checks()
	to := map[deadletter.State]deadletter.State{
		deadletter.Start: deadletter.Quarantined, deadletter.Quarantined: deadletter.UnderReview,
		deadletter.UnderReview: first, first: second, second: deadletter.Replayed,
	}[r.State]
	if to == deadletter.Start || rapid.IntRange(0, 3).Draw(t, "astray") == 0 {
		to = rapid.SampledFrom(states).Draw(t, "to")
	}
	e := step(id, r.State, to, queue.Order())
	e.Time = deadletter.Time(rapid.Int64Range(0, 1<<62).Draw(t, "time"))
	e.Reason = rapid.String().Draw(t, "reason")
	switch rapid.IntRange(0, 19).Draw(t, "mistake") {
	case 0:
		e.From = rapid.SampledFrom(states).Draw(t, "from")
	case 1:
		e.Check = nil
	case 2:
		e.Check = &deadletter.Check{Of: rapid.SampledFrom(states).Draw(t, "of"), Passed: rapid.Bool().Draw(t, "passed"),
			Finding: "something"}
	case 3:
		e.Disposition = rapid.SampledFrom(deadletter.Dispositions()).Draw(t, "disposition")
	case 4:
		e.Note, e.ApprovedBy = "", ""
	case 5:
		if e.Failure != nil {
			e.Failure.Parent = rapid.SampledFrom([]string{"a", "b", "c"}).Draw(t, "parent")
		}
	}
	return e
}

// Under random entries, no record is replayed unchecked (D3) or leaves a final state, and the journal
// matches memory (D22).
func TestRandomHistories(t *testing.T) {
	dir := t.TempDir()
	replayed, histories := 0, 0
	rapid.Check(t, func(t *rapid.T) {
		order := rapid.SampledFrom(deadletter.Orders()).Draw(t, "order")
		histories++
		path := filepath.Join(dir, strconv.Itoa(histories))
		queue, err := deadletter.Open(path, order)
		if err != nil {
			t.Fatal(err)
		}
		passed := map[string]map[deadletter.State]bool{"a": {}, "b": {}, "c": {}}
		for range rapid.IntRange(20, 100).Draw(t, "steps") {
			entries := []deadletter.Entry{anyEntry(t, queue)}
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
				if e.From == deadletter.Archived { // A record that is reopened must pass both checks again.
					clear(passed[e.ID])
				}
				if e.Check != nil && e.Check.Passed {
					passed[e.ID][e.Check.Of] = true
				}
				if e.To == deadletter.Replayed {
					replayed++
					if !passed[e.ID][deadletter.SchemaCheck] || !passed[e.ID][deadletter.IdempotencyCheck] {
						t.Fatalf("%s was replayed after %v", e.ID, passed[e.ID])
					}
				}
			}
		}
		if err := queue.Close(); err != nil {
			t.Fatal(err)
		}
		again, err := deadletter.Open(path, order)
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
