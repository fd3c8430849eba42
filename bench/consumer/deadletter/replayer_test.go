package deadletter_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/consumer/dedup"
	"pgregory.net/rapid"
)

// A fixture is a queue, a replayer and the consumer's dedup store.
type fixture struct {
	queue    *deadletter.Queue
	claims   dedup.Store
	replayer *deadletter.Replayer
	now      deadletter.Time
}

func newFixture(t *testing.T, order deadletter.Order, schemas *deadletter.Schemas) *fixture {
	t.Helper()
	d := &fixture{queue: newQueue(t, order), claims: newStore(t), now: 100}
	var err error
	d.replayer, err = deadletter.NewReplayer(d.queue, d.claims, deadletter.ReplayerOptions{
		Actor: "redrive", Schemas: schemas, Clock: func() deadletter.Time { return d.now },
		Classifier: deadletter.Classifier{{Err: errProvider, Class: deadletter.DependencyDown}},
	})
	if err != nil {
		t.Fatal(err)
	}
	return d
}

var oneVersion = &deadletter.Schemas{Versions: make([]deadletter.Version, 1)}

// arrive puts a message into the queue and approves it.
func (d *fixture) arrive(t *testing.T, id string) deadletter.Message {
	t.Helper()
	move(t, d.queue, deadletter.Arrival(id, d.now, "consumer", providerDown))
	if err := d.queue.Approve([]string{id}, "on-call", "the provider is back", d.now); err != nil {
		t.Fatal(err)
	}
	return deadletter.Message{Key: dedup.Key(id), Version: 1}
}

func (d *fixture) state(id string) deadletter.State {
	r, _ := d.queue.Get(id)
	return r.State
}

// count returns a handler that counts its calls and returns err.
func count(calls *int, err error) func(context.Context, []byte, dedup.Token) ([]byte, error) {
	return func(context.Context, []byte, dedup.Token) ([]byte, error) {
		*calls++
		return nil, err
	}
}

func TestWithoutApproval(t *testing.T) {
	d := newFixture(t, deadletter.SchemaFirst, oneVersion)
	advanceTo(t, d.queue, "a", deadletter.UnderReview)
	calls := 0
	_, err := d.replayer.Replay(t.Context(), "a", deadletter.Message{Key: dedup.Key("a"), Version: 1}, count(&calls, nil))
	if !errors.Is(err, deadletter.ErrNotApproved) || calls != 0 || d.state("a") != deadletter.UnderReview {
		t.Errorf("%v, %d calls, now %s", err, calls, d.state("a"))
	}
	if _, err := d.replayer.Replay(t.Context(), "b", deadletter.Message{Key: dedup.Key("b"), Version: 1},
		count(&calls, nil)); !errors.Is(err, deadletter.ErrNotFound) {
		t.Errorf("unknown record: %v", err)
	}
}

// The consumer and the replayer must see each other's claims.
func TestSameStore(t *testing.T) {
	for _, order := range deadletter.Orders() {
		d := newFixture(t, order, oneVersion)
		m := d.arrive(t, "a")
		calls := 0
		claim, err := d.claims.Claim(t.Context(), m.Key, d.now) // the consumer claims the key
		if err != nil || claim.Outcome != dedup.Claimed {
			t.Fatal(claim, err)
		}
		if _, err := d.replayer.Replay(t.Context(), "a", m, count(&calls, nil)); !errors.Is(err, deadletter.ErrBusy) ||
			d.state("a").Final() {
			t.Errorf("%s: while the consumer holds the claim: %v, now %s", order, err, d.state("a"))
		}
		if err := d.claims.Complete(t.Context(), m.Key, claim.Token, nil, d.now); err != nil {
			t.Fatal(err)
		}
		if got, err := d.replayer.Replay(t.Context(), "a", m, count(&calls, nil)); got != deadletter.AlreadyDone ||
			err != nil || calls != 0 {
			t.Errorf("%s: already applied by the consumer: %s, %v, %d calls", order, got, err, calls)
		}

		m = d.arrive(t, "b")
		_, err = d.replayer.Replay(t.Context(), "b", m,
			func(ctx context.Context, _ []byte, token dedup.Token) ([]byte, error) {
				claim, err := d.claims.Claim(ctx, m.Key, d.now)
				if err != nil || claim.Outcome != dedup.InProgress || claim.Token != token {
					t.Errorf("%s: Claim during the replay = %+v, %v", order, claim, err)
				}
				return nil, nil
			})
		if err != nil {
			t.Error(err)
		}
		if claim, err := d.claims.Claim(t.Context(), m.Key, d.now); err != nil || claim.Outcome != dedup.Done {
			t.Errorf("%s: Claim after the replay = %+v, %v", order, claim, err)
		}
	}
}

// A failed replay creates a record that keeps its age and needs manual approval.
func TestBounce(t *testing.T) {
	for _, order := range deadletter.Orders() {
		d := newFixture(t, order, oneVersion)
		m := d.arrive(t, "a")
		d.now = 200
		calls := 0
		got, err := d.replayer.Replay(t.Context(), "a", m, count(&calls, errProvider))
		if got != deadletter.Bounced || !errors.Is(err, errProvider) {
			t.Fatalf("%s: %s, %v", order, got, err)
		}
		next, ok := d.queue.Get("a~1")
		if !ok || next.State != deadletter.Quarantined || next.Quarantined != 100 || next.Since != 200 || next.Replays != 1 ||
			next.Failure != (deadletter.Failure{Class: deadletter.DependencyDown, Service: "payments",
				Error: errProvider.Error(), Parent: "a", Message: "a", Retention: dedup.Forever}) {
			t.Fatalf("%s: the next record is %+v", order, next)
		}
		policy := outage()
		if ids, err := d.queue.Select(&policy, d.now); len(ids) != 0 || err != nil {
			t.Errorf("%s: a policy selects %v, %v", order, ids, err)
		}
		if err := d.queue.Approve([]string{"a~1"}, "on-call", "fixed now", d.now); err != nil {
			t.Fatal(err)
		}
		if _, err := d.replayer.Replay(t.Context(), "a~1", m, count(&calls, errors.New("unheard of"))); err == nil {
			t.Error("no error")
		}
		if last, _ := d.queue.Get("a~2"); last.Replays != 2 || last.Quarantined != 100 ||
			last.Failure.Class != deadletter.Unclassified || last.Failure.Message != "a" {
			t.Errorf("%s: the last record is %+v", order, last)
		}
	}
}

func TestConversion(t *testing.T) {
	schemas := &deadletter.Schemas{
		Versions: []deadletter.Version{{}, {Upcast: func(payload []byte) ([]byte, error) {
			if !strings.HasPrefix(string(payload), "EUR ") {
				return nil, errors.New("its currency is unknown")
			}
			return append(payload[4:], " cents"...), nil
		}}, {Compatible: true}},
		Decode: func(payload []byte) error {
			if !strings.HasSuffix(string(payload), " cents") {
				return errors.New("no amount in cents")
			}
			return nil
		},
	}
	for _, row := range []struct {
		version int
		payload string
		want    deadletter.Disposition
		note    string
	}{
		{1, "EUR 1200", deadletter.Transformed, ""},
		{1, "1200", deadletter.Incompatible, "cannot convert version 1 to version 2: its currency is unknown"},
		{2, "1200 cents", deadletter.Reprocessed, ""},
		{3, "1200 cents", deadletter.Reprocessed, ""},
		{3, "1200", deadletter.Incompatible, "cannot decode version 3: no amount in cents"},
		{4, "1200 cents", deadletter.Incompatible, "unknown version 4"},
		{0, "1200 cents", deadletter.Incompatible, "unknown version 0"},
	} {
		for _, order := range deadletter.Orders() {
			d := newFixture(t, order, schemas)
			m := d.arrive(t, "a")
			m.Version, m.Payload = row.version, []byte(row.payload)
			got, err := d.replayer.Replay(t.Context(), "a", m,
				func(_ context.Context, payload []byte, _ dedup.Token) ([]byte, error) {
					if string(payload) != "1200 cents" {
						t.Errorf("%s: version %d of %q: the consumer gets %q", order, row.version, row.payload, payload)
					}
					return nil, nil
				})
			if r, _ := d.queue.Get("a"); got != row.want || !errors.Is(err, errorOf[got]) ||
				!strings.Contains(r.Note, row.note) {
				t.Errorf("%s: version %d of %q: %s, %v, note %q; want %s, %q",
					order, row.version, row.payload, got, err, r.Note, row.want, row.note)
			}
			if claim, err := d.claims.Claim(t.Context(), m.Key, d.now); err != nil ||
				(claim.Outcome == dedup.Claimed) != (row.want == deadletter.Incompatible) {
				t.Errorf("%s: %q: afterwards the key is %s, %v", order, row.payload, claim.Outcome, err)
			}
		}
	}
}

// TestResend sends a message to its topic, where the normal consumer claims it.
func TestResend(t *testing.T) {
	for _, order := range deadletter.Orders() {
		d := newFixture(t, order, oneVersion)
		m := d.arrive(t, "a")
		failed := errors.New("no broker")
		if _, err := d.replayer.Resend(t.Context(), "a", m,
			func(context.Context, []byte) error { return failed }); !errors.Is(err, failed) || d.state("a").Final() {
			t.Errorf("%s: %v, now %s", order, err, d.state("a"))
		}
		effects := 0
		consume := func(ctx context.Context, _ []byte) error {
			guard, err := dedup.NewGuard(d.claims, dedup.FailClosed, func() deadletter.Time { return d.now })
			if err != nil {
				return err
			}
			verdict, _, err := guard.Do(ctx, m.Key, func(context.Context, dedup.Token) ([]byte, error) {
				effects++
				return nil, nil
			})
			if verdict != dedup.Applied {
				t.Errorf("%s: consumer verdict %s", order, verdict)
			}
			return err
		}
		if got, err := d.replayer.Resend(t.Context(), "a", m, consume); got != deadletter.Reprocessed || err != nil ||
			effects != 1 {
			t.Errorf("%s: %s, %v, %d effects", order, got, err, effects)
		}

		// The consumer may quarantine the resent message again.
		move(t, d.queue, deadletter.Arrival("dlt/0/17", d.now, "consumer",
			deadletter.Failure{Class: deadletter.Defect, Parent: "a"}))
		if r, _ := d.queue.Get("a"); r.Disposition != deadletter.Bounced {
			t.Errorf("%s: its parent is %s", order, r.Disposition)
		}
	}
}

// TestResume resumes a replay from every state that a crash can leave.
func TestResume(t *testing.T) {
	two := &deadletter.Schemas{Versions: make([]deadletter.Version, 2)}
	for _, order := range deadletter.Orders() {
		for _, done := range []bool{false, true} {
			for version := 1; version <= 2; version++ {
				d := newFixture(t, order, two)
				_, second := order.Checks()
				advanceTo(t, d.queue, "a", second)
				m := deadletter.Message{Key: dedup.Key("a"), Version: version}
				if done {
					claim, err := d.claims.Claim(t.Context(), m.Key, d.now)
					if err == nil {
						err = d.claims.Complete(t.Context(), m.Key, claim.Token, nil, d.now)
					}
					if err != nil {
						t.Fatal(err)
					}
				}
				want := deadletter.Reprocessed
				switch {
				case version == 1 && (!done || order == deadletter.SchemaFirst):
					want = deadletter.Incompatible
				case done:
					want = deadletter.AlreadyDone
				}
				calls := 0
				if got, err := d.replayer.Replay(t.Context(), "a", m, count(&calls, nil)); got != want ||
					!errors.Is(err, errorOf[got]) || (calls == 1) != (want == deadletter.Reprocessed) {
					t.Errorf("%s, done %v, version %d: %s, %v, %d calls; want %s", order, done, version, got, err, calls, want)
				}
			}
		}
	}
}

// Cancellation during the handler must not be recorded as a failed replay.
func TestInterrupted(t *testing.T) {
	d := newFixture(t, deadletter.SchemaFirst, oneVersion)
	m := d.arrive(t, "a")
	ctx, cancel := context.WithCancel(t.Context())
	got, err := d.replayer.Replay(ctx, "a", m, func(ctx context.Context, _ []byte, _ dedup.Token) ([]byte, error) {
		cancel()
		return nil, errProvider
	})
	if got != 0 || !errors.Is(err, errProvider) || d.state("a") != deadletter.SchemaCheck {
		t.Errorf("%s, %v, now %s", got, err, d.state("a"))
	}
	calls := 0
	if got, err := d.replayer.Replay(t.Context(), "a", m, count(&calls, nil)); got != deadletter.Reprocessed ||
		err != nil || calls != 1 {
		t.Errorf("again: %s, %v, %d calls", got, err, calls)
	}
}

func TestConcurrentReplays(t *testing.T) {
	d := newFixture(t, deadletter.SchemaFirst, oneVersion)
	for i := range 50 {
		id := fmt.Sprint(i)
		m := d.arrive(t, id)
		var all sync.WaitGroup
		var mu sync.Mutex
		calls, replayed := 0, 0
		for range 8 {
			all.Go(func() {
				got, err := d.replayer.Replay(t.Context(), id, m, func(context.Context, []byte, dedup.Token) ([]byte, error) {
					mu.Lock()
					defer mu.Unlock()
					calls++
					return nil, nil
				})
				mu.Lock()
				defer mu.Unlock()
				if got == deadletter.Reprocessed {
					replayed++
				} else if !errors.Is(err, deadletter.ErrBusy) && !errors.Is(err, deadletter.ErrStateChanged) {
					t.Errorf("%s, %v", got, err)
				}
			})
		}
		all.Wait()
		if calls != 1 || replayed != 1 {
			t.Fatalf("%d calls, %d replayed", calls, replayed)
		}
	}
}

// The charge succeeds and the e-mail fails. A replay repeats the charge unless each step has its
// own dedup key.
func TestLaterStep(t *testing.T) {
	for _, keyForEach := range []bool{false, true} {
		d := newFixture(t, deadletter.SchemaFirst, oneVersion)
		steps, err := dedup.NewGuard(d.claims, dedup.FailClosed, func() deadletter.Time { return d.now })
		if err != nil {
			t.Fatal(err)
		}
		charges, mails, mailDown := 0, 0, true
		handle := func(ctx context.Context, _ []byte, _ dedup.Token) ([]byte, error) {
			charge := func(context.Context, dedup.Token) ([]byte, error) {
				charges++
				return nil, nil
			}
			if keyForEach {
				if _, _, err := steps.Do(ctx, dedup.Key("a/charge"), charge); err != nil {
					return nil, err
				}
			} else {
				_, _ = charge(ctx, 0)
			}
			if mailDown {
				return nil, errProvider
			}
			mails++
			return nil, nil
		}
		m := d.arrive(t, "a")
		if got, _ := d.replayer.Replay(t.Context(), "a", m, handle); got != deadletter.Bounced {
			t.Fatalf("%s, want %s", got, deadletter.Bounced)
		}
		mailDown = false
		if err := d.queue.Approve([]string{"a~1"}, "on-call", "mail is back", d.now); err != nil {
			t.Fatal(err)
		}
		if _, err := d.replayer.Replay(t.Context(), "a~1", m, handle); err != nil {
			t.Fatal(err)
		}
		want := 2
		if keyForEach {
			want = 1
		}
		if charges != want || mails != 1 {
			t.Errorf("per-step keys = %v: %d charges and %d emails, want %d and 1", keyForEach, charges, mails, want)
		}
	}
}

// After an unknown outcome, a message is replayed only if RepeatsAreSafe is set.
func TestMaybeApplied(t *testing.T) {
	for _, order := range deadletter.Orders() {
		for _, safe := range []bool{false, true} {
			d := newFixture(t, order, oneVersion)
			replayer, err := deadletter.NewReplayer(d.queue, d.claims, deadletter.ReplayerOptions{
				Actor: "redrive", Schemas: oneVersion, Clock: func() deadletter.Time { return d.now }, RepeatsAreSafe: safe,
			})
			if err != nil {
				t.Fatal(err)
			}
			m := d.arrive(t, "a")
			calls := 0
			if got, err := replayer.Replay(t.Context(), "a", m,
				count(&calls, dedup.ErrMaybeApplied)); got != deadletter.Bounced {
				t.Fatalf("%s: %s, %v", order, got, err)
			}
			if err := d.queue.Approve([]string{"a~1"}, "on-call", "the provider is back", d.now); err != nil {
				t.Fatal(err)
			}
			if _, err := replayer.Replay(t.Context(), "a~1", m, count(&calls, nil)); !errors.Is(err, deadletter.ErrBusy) {
				t.Errorf("%s: within the lease: %v", order, err)
			}
			d.now += deadletter.Time(2 * time.Minute)
			want := deadletter.Unsafe
			if safe {
				want = deadletter.Reprocessed
			}
			if got, err := replayer.Replay(t.Context(), "a~1", m, count(&calls, nil)); got != want ||
				!errors.Is(err, errorOf[got]) || (calls == 2) != safe {
				t.Errorf("%s, safe %v: %s, %v, %d calls", order, safe, got, err, calls)
			}
		}
	}
}

// Under random deliveries, approvals, replays and failures, no effect is applied twice and every
// finished record was applied.
func TestNoDuplicates(t *testing.T) {
	seen := map[deadletter.Disposition]int{}
	rapid.Check(t, func(rt *rapid.T) {
		d := newFixture(t, rapid.SampledFrom(deadletter.Orders()).Draw(rt, "order"), oneVersion)
		consumer, err := dedup.NewGuard(d.claims, dedup.FailClosed, func() deadletter.Time { return d.now })
		if err != nil {
			rt.Fatal(err)
		}
		effects, record, places := map[string]int{}, map[string]string{}, 0
		for range rapid.IntRange(50, 200).Draw(rt, "steps") {
			d.now++
			message := rapid.SampledFrom([]string{"a", "b", "c", "d", "e", "f"}).Draw(rt, "message")
			fails := rapid.Bool().Draw(rt, "fails")
			effect := func(context.Context, dedup.Token) ([]byte, error) {
				if fails {
					return nil, errProvider
				}
				effects[message]++
				return nil, nil
			}
			id := record[message]
			switch rapid.IntRange(0, 2).Draw(rt, "step") {
			case 0: // a delivery or delayed retry
				if _, _, err := consumer.Do(t.Context(), dedup.Key(message), effect); err != nil && id == "" {
					places++
					id = fmt.Sprintf("dlt/0/%d", places)
					record[message] = id
					move(t, d.queue, deadletter.Arrival(id, d.now, "consumer", providerDown))
				}
			case 1:
				if d.state(id) == deadletter.Quarantined {
					if err := d.queue.Approve([]string{id}, "on-call", "fixed", d.now); err != nil {
						rt.Fatal(err)
					}
				}
			case 2:
				got, err := d.replayer.Replay(t.Context(), id, deadletter.Message{Key: dedup.Key(message), Version: 1},
					func(ctx context.Context, _ []byte, token dedup.Token) ([]byte, error) { return effect(ctx, token) })
				seen[got]++
				switch r, _ := d.queue.Get(id); {
				case got == deadletter.Bounced:
					record[message] = fmt.Sprintf("%s~%d", cmp.Or(r.Failure.Message, id), r.Replays+1)
				case got != 0 && (err != nil || effects[message] != 1):
					rt.Fatalf("%s of %s, %v, after %d effects", got, message, err, effects[message])
				}
			}
			if effects[message] > 1 {
				rt.Fatalf("%s was applied %d times", message, effects[message])
			}
		}
	})
	if seen[deadletter.Reprocessed] == 0 || seen[deadletter.AlreadyDone] == 0 || seen[deadletter.Bounced] == 0 {
		t.Errorf("some dispositions were not reached: %v", seen)
	}
}
