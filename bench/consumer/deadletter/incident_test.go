package deadletter_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

// An incident has 200 dead letters. Some were applied by a delayed retry, and some use schema
// version 1, which has "amount" instead of "cents".
type incident struct {
	applied, old []int
	order        deadletter.Order

	skipIdempotency, skipSchema bool // disable a check
	lenient                     bool // the decoder ignores unknown fields
}

type tally struct {
	replayed, twice, bounced, misread int
	by                                map[deadletter.Disposition]int
	states                            map[deadletter.State]int
}

func (t tally) success() float64 { return float64(t.replayed-t.bounced) / float64(t.replayed) }

func (in incident) run(t *testing.T) tally {
	t.Helper()
	const messages = 200
	ctx := t.Context()
	now := func() deadletter.Time { return 100 }
	queue := newQueue(t, in.order)
	claims, effects, got := newStore(t), map[string]int{}, tally{by: map[deadletter.Disposition]int{},
		states: map[deadletter.State]int{}}
	charge := func(id string, payload []byte) ([]byte, error) {
		var payment struct{ Cents int }
		decoder := json.NewDecoder(bytes.NewReader(payload))
		if !in.lenient {
			decoder.DisallowUnknownFields()
		}
		if err := decoder.Decode(&payment); err != nil {
			return nil, err
		}
		if payment.Cents == 0 {
			got.misread++
		}
		if effects[id]++; effects[id] == 2 {
			got.twice++
		}
		return nil, nil
	}
	for _, i := range in.applied { // applied by the live consumer
		guard, err := dedup.NewGuard(claims, dedup.FailClosed, now)
		if err != nil {
			t.Fatal(err)
		}
		if _, _, err := guard.Do(ctx, dedup.Key(name(i)), func(context.Context, dedup.Token) ([]byte, error) {
			return charge(name(i), []byte(`{"cents":1200}`))
		}); err != nil {
			t.Fatal(err)
		}
	}
	schemas := &deadletter.Schemas{Versions: make([]deadletter.Version, 2)}
	if in.skipSchema {
		schemas.Versions[1].Compatible = true
	}
	if in.skipIdempotency {
		claims = newStore(t)
	}
	replayer, err := deadletter.NewReplayer(queue, claims,
		deadletter.ReplayerOptions{Actor: "test", Schemas: schemas, Clock: now})
	if err != nil {
		t.Fatal(err)
	}
	var ids []string
	for i := range messages {
		ids = append(ids, name(i))
		move(t, queue, deadletter.Arrival(name(i), 1, "consumer", providerDown))
	}
	if err := queue.Approve(ids, "on-call", "the provider is back", 2); err != nil {
		t.Fatal(err)
	}
	for i, id := range ids {
		m := deadletter.Message{Key: dedup.Key(id), Version: 2, Payload: []byte(`{"cents":1200}`)}
		for _, old := range in.old {
			if i == old {
				m.Version, m.Payload = 1, []byte(`{"amount":"12.00"}`)
			}
		}
		disposition, err := replayer.Replay(ctx, id, m,
			func(_ context.Context, payload []byte, _ dedup.Token) ([]byte, error) {
				return charge(id, payload)
			})
		if !errors.Is(err, errorOf[disposition]) && disposition != deadletter.Bounced {
			t.Fatalf("%s: %v", id, err)
		}
		got.by[disposition]++
	}
	for _, id := range ids {
		r, _ := queue.Get(id)
		got.states[r.State]++
	}
	got.replayed, got.bounced = got.states[deadletter.Replayed], got.by[deadletter.Bounced]
	return got
}

func name(i int) string { return fmt.Sprintf("payment-%d", i) }

func newQueue(t testing.TB, order deadletter.Order) *deadletter.Queue {
	t.Helper()
	queue, err := deadletter.New(order)
	if err != nil {
		t.Fatal(err)
	}
	return queue
}

func newStore(t testing.TB) dedup.Store {
	t.Helper()
	store, err := dedup.NewReference(dedup.Lifetimes{Lease: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	return retentionStore{store, dedup.Forever}
}

// retentionStore declares a retention for a store that loses nothing during a test.
type retentionStore struct {
	dedup.Store
	retention time.Duration
}

func (r retentionStore) Retention() time.Duration { return r.retention }

// errorOf holds the errors that Replay returns for archived records.
var errorOf = map[deadletter.Disposition]error{
	deadletter.Unsafe: deadletter.ErrUnsafe, deadletter.Incompatible: deadletter.ErrIncompatible,
}

var providerDown = deadletter.Failure{Class: deadletter.DependencyDown, Service: "payments", Retention: dedup.Forever}

func move(t testing.TB, queue *deadletter.Queue, entries ...deadletter.Entry) {
	t.Helper()
	if err := queue.Move(entries...); err != nil {
		t.Fatal(err)
	}
}

// span returns the integers from first to last, inclusive.
func span(first, last int) (all []int) {
	for i := first; i <= last; i++ {
		all = append(all, i)
	}
	return all
}

// This disables each check in turn, with a strict and a lenient decoder.
func TestAblation(t *testing.T) {
	for _, row := range []struct {
		name                              string
		skipSchema, skipIdempotency       bool
		lenient                           bool
		replayed, twice, bounced, misread int
		success                           float64
	}{
		{"strict, no check", true, true, false, 200, 12, 3, 0, 0.985},
		{"strict, schema only", false, true, false, 197, 12, 0, 0, 1},
		{"strict, idempotency only", true, false, false, 188, 0, 3, 0, 185. / 188},
		{"strict, both", false, false, false, 185, 0, 0, 0, 1},
		{"lenient, no check", true, true, true, 200, 12, 0, 3, 1},
		{"lenient, schema only", false, true, true, 197, 12, 0, 0, 1},
		{"lenient, idempotency only", true, false, true, 188, 0, 0, 3, 1},
		{"lenient, both", false, false, true, 185, 0, 0, 0, 1},
	} {
		t.Run(row.name, func(t *testing.T) {
			got := incident{
				applied: span(0, 11), old: span(12, 14), order: deadletter.SchemaFirst,
				skipSchema: row.skipSchema, skipIdempotency: row.skipIdempotency, lenient: row.lenient,
			}.run(t)
			if got.replayed != row.replayed || got.twice != row.twice || got.bounced != row.bounced ||
				got.misread != row.misread || got.success() != row.success {
				t.Errorf("replayed %d, twice %d, bounced %d, misread %d, success %v; want %+v",
					got.replayed, got.twice, got.bounced, got.misread, got.success(), row)
			}
		})
	}
}

func TestIncident(t *testing.T) {
	got := incident{applied: span(0, 11), old: span(12, 14), order: deadletter.SchemaFirst}.run(t)
	if got.by[deadletter.AlreadyDone] != 12 || got.by[deadletter.Incompatible] != 3 ||
		got.by[deadletter.Reprocessed] != 185 {
		t.Errorf("dispositions %v, want 12 already done, 3 incompatible, 185 reprocessed", got.by)
	}
	if got.states[deadletter.Replayed] != 185 || got.states[deadletter.Archived] != 15 {
		t.Errorf("states %v, want 185 replayed and 15 archived", got.states)
	}
}

// A message that fails both checks is archived by whichever runs first.
func TestOverlap(t *testing.T) {
	for order, want := range map[deadletter.Order][2]int{deadletter.SchemaFirst: {3, 11},
		deadletter.IdempotencyFirst: {2, 12}} {
		got := incident{applied: span(0, 11), old: []int{0, 12, 13}, order: order}.run(t)
		if got.by[deadletter.Incompatible] != want[0] || got.by[deadletter.AlreadyDone] != want[1] ||
			got.by[deadletter.Reprocessed] != 186 {
			t.Errorf("%s: %v, want %d incompatible, %d already done, 186 reprocessed", order, got.by, want[0], want[1])
		}
	}
}

var errProvider = errors.New("provider unavailable")
