package deadletter_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/consumer/dedup"
	"github.com/keyspread/keyspread/bench/consumer/dedup/bolt"
	"pgregory.net/rapid"
)

const day = 24 * time.Hour

// A fault is the injected outcome of a call to the payment provider.
type fault int

const (
	succeeds fault = iota
	refuses
	crashesBeforeCharge
	losesRequest
	crashesAfterCharge
	losesResponse
	timesOutAfterCharge
	failsCompletion // The charge succeeds and the store fails.
	failsJournal    // The charge and its completion succeed, and the journal fails.
)

var (
	errCrash = errors.New("crash")
	alice    = deadletter.Decision{By: "alice", Reason: "checked the provider's ledger"}
)

// A system is the example consumer with a bolt store, a journal and a provider that counts charges.
type system struct {
	*payments
	t       rapid.TB
	dir     string
	ttl     time.Duration
	store   *bolt.Store
	now     deadletter.Time
	charges map[string]int
	offset  int // offset of the last duplicate
}

func newSystem(t rapid.TB, dir string, ttl time.Duration) *system {
	s := &system{t: t, dir: dir, ttl: ttl, now: deadletter.Time(1000 * day), charges: map[string]int{}}
	s.open()
	return s
}

func (s *system) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *system) open() {
	var err error
	options := bolt.Options{Lifetimes: dedup.Lifetimes{Lease: time.Minute, TTL: s.ttl}}
	s.store, err = bolt.Open(filepath.Join(s.dir, "claims"), options)
	s.must(err)
	s.payments, err = openPayments(filepath.Join(s.dir, "journal"), s.store, func() deadletter.Time { return s.now })
	s.must(err)
}

func (s *system) close() { s.must(errors.Join(s.store.Close(), s.queue.Close())) }

func (s *system) restart() { s.close(); s.open() }

func (s *system) sweepAfter(d time.Duration) {
	s.now = s.now.Add(d)
	_, err := s.store.Sweep(context.Background(), s.now, 0)
	s.must(err)
}

// inject runs call with a faulty provider, and restarts the consumer if the fault closed a file.
func (s *system) inject(f fault, p payment, call func() error) (err error) {
	broken := false
	s.provider = func(string) error {
		if f == succeeds || f >= crashesAfterCharge {
			s.charges[p.ID]++
		}
		switch f {
		case refuses:
			return errDown
		case losesRequest, losesResponse:
			return dedup.ErrMaybeApplied
		case timesOutAfterCharge:
			return context.DeadlineExceeded
		case crashesBeforeCharge, crashesAfterCharge:
			s.close()
			panic(errCrash)
		case failsCompletion:
			broken = true
			return s.store.Close()
		case failsJournal:
			broken = true
			return s.queue.Close()
		}
		return nil
	}
	defer func() {
		switch r := recover(); {
		case r == errCrash:
			err = errCrash
			s.open()
		case r != nil:
			panic(r)
		case broken:
			s.restart()
		}
	}()
	return call()
}

func (s *system) deliver(p payment, f fault) error {
	return s.inject(f, p, func() error { return s.consume(context.Background(), p.ID, p) })
}

// duplicate delivers a copy of the payment at a new offset, and returns the ID that its record would have.
func (s *system) duplicate(p payment, f fault) (id string, err error) {
	s.offset++
	id = fmt.Sprintf("%s/%d", p.ID, s.offset)
	return id, s.inject(f, p, func() error { return s.consume(context.Background(), id, p) })
}

func (s *system) resend(id string, p payment) {
	s.approve()
	_, err := s.replayer.Resend(context.Background(), id, message(p), func(context.Context, []byte) error { return nil })
	s.must(err)
}

func (s *system) confirm(p payment, d deadletter.Decision) error {
	return s.replayer.ConfirmApplied(context.Background(), s.record(p).ID, d, dedup.Key(p.ID))
}

// record returns the newest record of a payment.
func (s *system) record(p payment) (last deadletter.Record) {
	for r := range s.queue.All() {
		if strings.HasPrefix(cmp.Or(r.Failure.Message, r.ID), p.ID) {
			last = r
		}
	}
	return last
}

func (s *system) approve() {
	_, err := s.queue.ApproveBy(&deadletter.Policy{Name: "all", ApprovedBy: "bob", OlderThan: 1, Unsafe: true}, s.now+2)
	s.must(err)
}

func (s *system) replay(p payment, f fault) error {
	s.approve()
	return s.inject(f, p, func() error {
		_, err := s.redrive(context.Background(), s.record(p).ID, p)
		return err
	})
}

func (s *system) replayUnsafe(p payment, d deadletter.Decision, f fault) error {
	return s.inject(f, p, func() error {
		_, err := s.replayer.ReplayUnsafe(context.Background(), s.record(p).ID, d, message(p),
			func(context.Context, []byte, dedup.Token) ([]byte, error) { return nil, s.provider(p.Amount) })
		return err
	})
}

func message(p payment) deadletter.Message {
	return deadletter.Message{Key: dedup.Key(p.ID), Version: p.Version}
}

func (s *system) want(p payment, err, wantErr error, want deadletter.Disposition, charges int) {
	s.t.Helper()
	if got := s.record(p).Disposition; !errors.Is(err, wantErr) || got != want || s.charges[p.ID] != charges {
		s.t.Fatalf("got %s, %d charges, error %v; want %s, %d, %v", got, s.charges[p.ID], err, want, charges, wantErr)
	}
}

func TestReplayNeedsProof(t *testing.T) {
	const unsafe, reprocessed = deadletter.Unsafe, deadletter.Reprocessed
	for name, row := range map[string]struct {
		ttl        time.Duration
		deliveries []fault
		pause      time.Duration // before the replay
		want       deadletter.Disposition
		charges    int
	}{
		"at the end of the TTL":     {day, []fault{refuses}, day, reprocessed, 1},
		"after the TTL":             {day, []fault{refuses}, day + 1, unsafe, 0},
		"no TTL":                    {0, []fault{refuses}, 900 * day, reprocessed, 1},
		"applied after quarantine":  {day, []fault{refuses, succeeds}, 3 * day, unsafe, 1},
		"applied and remembered":    {day, []fault{refuses, succeeds}, day, deadletter.AlreadyDone, 1},
		"maybe applied":             {day, []fault{losesResponse}, 2 * time.Hour, unsafe, 1},
		"maybe applied, no TTL":     {0, []fault{losesResponse}, 900 * day, unsafe, 1},
		"timeout":                   {day, []fault{timesOutAfterCharge}, time.Hour, unsafe, 1},
		"crash before quarantine":   {day, []fault{crashesAfterCharge, refuses}, time.Hour, unsafe, 1},
		"crash after quarantine":    {day, []fault{refuses, crashesAfterCharge}, time.Hour, unsafe, 1},
		"completion is not written": {day, []fault{refuses, failsCompletion}, time.Hour, unsafe, 1},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSystem(t, t.TempDir(), row.ttl)
			defer s.close()
			p := payment{ID: "p", Version: 2, Created: s.now}
			for i, f := range row.deliveries {
				if i > 0 {
					s.sweepAfter(time.Hour)
				}
				if err := s.deliver(p, f); err != errCrash {
					s.must(err)
				}
				s.approve()
			}
			s.sweepAfter(row.pause)
			s.want(p, s.replay(p, succeeds), errorOf[row.want], row.want, row.charges)
		})
	}
}

func TestUnsafeReasons(t *testing.T) {
	for name, row := range map[string]struct {
		prepare func(*system, payment)
		reason  string
	}{
		"applied before quarantine": {func(s *system, p payment) {
			s.must(s.deliver(p, succeeds))
			s.sweepAfter(3 * day)
			s.must(s.deliver(p, refuses))
		}, "72h0m0s old"},
		"TTL removed after quarantine": {func(s *system, p payment) {
			s.must(s.deliver(p, refuses))
			s.sweepAfter(3 * day)
			s.ttl = 0
			s.restart()
		}, "kept for 24h"},
		"TTL lowered after quarantine": {func(s *system, p payment) {
			s.must(s.deliver(p, refuses))
			s.ttl = time.Hour
			s.restart()
			s.sweepAfter(2 * time.Hour)
		}, "kept for 1h"},
		"origin unknown": {func(s *system, p payment) {
			p.Created = 0
			s.must(s.deliver(p, refuses))
		}, "origin of the message is not set"},
		"origin unknown and TTL removed": {func(s *system, p payment) {
			p.Created = 0
			s.must(s.deliver(p, refuses))
			s.ttl = 0
			s.restart()
		}, "the age of the message is unknown"},
		"origin in the future": {func(s *system, p payment) {
			p.Created = s.now.Add(9 * day)
			s.must(s.deliver(p, refuses))
			s.sweepAfter(3 * day)
		}, "72h0m0s old"},
		"fail-open consumer": {func(s *system, p payment) {
			var err error
			s.guard, err = dedup.NewGuard(s.store, dedup.FailOpen, s.clock)
			s.must(err)
			s.must(s.deliver(p, refuses))
		}, "consumer fails open"},
		"in-memory store": {func(s *system, p payment) {
			store, err := dedup.NewReference(dedup.Lifetimes{Lease: time.Minute})
			s.must(errors.Join(err, s.queue.Close()))
			s.payments, err = openPayments(filepath.Join(s.dir, "journal"), store, s.clock)
			s.must(err)
			s.must(s.deliver(p, refuses))
		}, "can lose entries"},
		"quarantined again with a new timestamp": {func(s *system, p payment) {
			s.sweepAfter(day)
			s.must(s.deliver(p, refuses))
			s.resend(p.ID, p)
			s.sweepAfter(time.Hour)
			failure := providerDown
			failure.Parent, failure.Message, failure.Origin = p.ID, p.ID, s.now
			s.must(s.queue.Move(deadletter.Arrival("again", s.now, "consumer", failure)))
		}, "25h0m0s old"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSystem(t, t.TempDir(), day)
			defer s.close()
			p := payment{ID: "p", Version: 2, Created: s.now}
			row.prepare(s, p)
			before := s.charges[p.ID]
			s.want(p, s.replay(p, succeeds), deadletter.ErrUnsafe, deadletter.Unsafe, before)
			if got := s.record(p).Reason; !strings.Contains(got, row.reason) {
				t.Errorf("reason %q, want %q", got, row.reason)
			}
		})
	}
}

func TestRedeliveryAfterCrash(t *testing.T) {
	s := newSystem(t, t.TempDir(), day)
	defer s.close()
	p := payment{ID: "p", Version: 2, Created: s.now}
	s.want(p, s.deliver(p, crashesBeforeCharge), errCrash, 0, 0)
	s.want(p, s.deliver(p, succeeds), dedup.ErrInProgress, 0, 0)
	s.sweepAfter(2 * time.Minute)
	s.want(p, s.deliver(p, succeeds), nil, 0, 0)
	s.sweepAfter(2 * time.Minute)
	s.want(p, s.replay(p, succeeds), deadletter.ErrUnsafe, deadletter.Unsafe, 0)
	s.sweepAfter(2 * time.Minute)
	s.want(p, s.replayUnsafe(p, alice, succeeds), nil, deadletter.Reprocessed, 1)
}

func TestWrongDecisionRepeatsTheEffect(t *testing.T) {
	s := newSystem(t, t.TempDir(), day)
	defer s.close()
	p := payment{ID: "p", Version: 2, Created: s.now}
	s.want(p, s.deliver(p, crashesAfterCharge), errCrash, 0, 1)
	s.sweepAfter(2 * time.Minute)
	s.want(p, s.deliver(p, succeeds), nil, 0, 1)
	s.sweepAfter(2 * time.Minute)
	s.want(p, s.replay(p, succeeds), deadletter.ErrUnsafe, deadletter.Unsafe, 1)
	s.sweepAfter(2 * time.Minute)
	s.want(p, s.replayUnsafe(p, alice, succeeds), nil, deadletter.Reprocessed, 2)
}

// Each case charges once and leaves no completion in the store. A duplicate must then be held for
// manual review.
func TestDuplicateAfterUnknownOutcome(t *testing.T) {
	for name, charge := range map[string]func(*system, payment){
		"lost response": func(s *system, p payment) { s.must(s.deliver(p, losesResponse)) },
		"crash":         func(s *system, p payment) { s.want(p, s.deliver(p, crashesAfterCharge), errCrash, 0, 1) },
		"resent twice": func(s *system, p payment) {
			for range 2 {
				id, err := s.duplicate(p, refuses)
				s.must(err)
				s.resend(id, p)
			}
			s.must(s.deliver(p, losesResponse))
		},
		"resent copy arrives after the TTL": func(s *system, p payment) {
			s.must(s.deliver(p, refuses))
			s.resend(p.ID, p)
			s.must(s.deliver(p, succeeds))
			s.sweepAfter(day)
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSystem(t, t.TempDir(), day)
			defer s.close()
			p := payment{ID: "p", Version: 2, Created: s.now}
			charge(s, p)
			s.sweepAfter(time.Hour)
			_, err := s.duplicate(p, succeeds)
			s.want(p, err, nil, 0, 1)
			s.sweepAfter(time.Hour)
			s.want(p, s.replay(p, succeeds), deadletter.ErrUnsafe, deadletter.Unsafe, 1)
			s.sweepAfter(time.Hour)
			s.must(s.confirm(p, alice))
			s.sweepAfter(time.Hour)
			_, err = s.duplicate(p, succeeds) // The duplicate is skipped and creates no record.
			s.want(p, err, nil, deadletter.AlreadyDone, 1)
		})
	}
}

type inTransaction struct{ dedup.Store }

func (inTransaction) Transactional() bool { return true }

func TestReplayerRejectsTransaction(t *testing.T) {
	_, err := openPayments(filepath.Join(t.TempDir(), "journal"), inTransaction{newStore(t)}, dedup.Now)
	if err == nil || !strings.Contains(err.Error(), "InTx") {
		t.Errorf("got %v, want an error about InTx", err)
	}
}

func TestDecision(t *testing.T) {
	for name, decide := range map[string]func(*system, payment){
		"replay": func(s *system, p payment) {
			s.want(p, s.replayUnsafe(p, alice, succeeds), nil, deadletter.Reprocessed, 1)
			s.want(p, s.replayUnsafe(p, alice, succeeds), deadletter.ErrStateChanged, deadletter.Reprocessed, 1)
		},
		"confirm applied": func(s *system, p payment) {
			s.want(p, s.confirm(p, alice), nil, deadletter.AlreadyDone, 0)
			s.want(p, s.confirm(p, alice), deadletter.ErrStateChanged, deadletter.AlreadyDone, 0)
		},
		"confirm again after a failure": func(s *system, p payment) {
			s.must(s.store.Close())
			s.want(p, s.confirm(p, alice), dedup.ErrStoreDown, deadletter.Unsafe, 0)
			s.restart()
			s.must(s.queue.Close())
			if s.confirm(p, alice) == nil {
				s.t.Fatal("confirmed without a journal")
			}
			s.restart()
			s.want(p, s.confirm(p, alice), nil, deadletter.AlreadyDone, 0)
		},
		"applied meanwhile by an at-least-once consumer": func(s *system, p payment) {
			_, _, err := s.guard.Do(t.Context(), dedup.Key(p.ID), func(context.Context, dedup.Token) ([]byte, error) {
				s.charges[p.ID]++
				return nil, nil
			})
			s.must(err)
			s.want(p, s.replayUnsafe(p, alice, succeeds), nil, deadletter.AlreadyDone, 1)
		},
		"incompatible": func(s *system, p payment) {
			p.Version = 1
			s.want(p, s.replayUnsafe(p, alice, succeeds), deadletter.ErrIncompatible, deadletter.Incompatible, 0)
		},
		"covers one attempt": func(s *system, p payment) {
			s.want(p, s.replayUnsafe(p, alice, crashesAfterCharge), errCrash, 0, 1)
			s.sweepAfter(time.Hour)
			s.want(p, s.replayUnsafe(p, alice, succeeds), deadletter.ErrStateChanged, 0, 1)
			s.want(p, s.replay(p, succeeds), deadletter.ErrUnsafe, deadletter.Unsafe, 1)
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSystem(t, t.TempDir(), day)
			defer s.close()
			p := payment{ID: "p", Version: 2, Created: s.now}
			s.must(s.deliver(p, losesRequest))
			s.sweepAfter(time.Hour)
			s.want(p, s.replay(p, succeeds), deadletter.ErrUnsafe, deadletter.Unsafe, 0)
			s.sweepAfter(20 * time.Second)
			for _, err := range []error{s.replayUnsafe(p, alice, succeeds), s.confirm(p, alice)} {
				s.want(p, err, deadletter.ErrBusy, deadletter.Unsafe, 0)
				if want := "check still has a lease on its dedup key: try again in 41s"; !strings.Contains(err.Error(), want) {
					t.Errorf("got %q, want %q", err, want)
				}
			}
			s.sweepAfter(41 * time.Second)
			s.want(p, s.confirm(p, deadletter.Decision{}), deadletter.ErrEvidence, deadletter.Unsafe, 0)
			s.want(p, s.replay(p, succeeds), deadletter.ErrStateChanged, deadletter.Unsafe, 0)
			s.want(p, s.replayUnsafe(p, deadletter.Decision{}, succeeds), deadletter.ErrEvidence, deadletter.Unsafe, 0)
			decide(s, p)
			s.restart()
			journal, err := os.ReadFile(filepath.Join(s.dir, "journal"))
			s.must(err)
			if want := fmt.Sprintf(`"actor":%q,"reason":%q`, alice.By, alice.Reason); !strings.Contains(string(journal), want) {
				t.Errorf("the journal lacks %s:\n%s", want, journal)
			}
		})
	}
}

// TestReplaySafety mixes redeliveries, duplicates, replays, resends, decisions, crashes, sweeps and delays.
// In the end every payment must be charged exactly once, and every record must be finished.
func TestReplaySafety(t *testing.T) {
	ttls := rapid.SampledFrom([]time.Duration{day, 0, time.Hour, 30 * time.Second, 7 * day})
	delays := rapid.SampledFrom([]time.Duration{2 * time.Minute, 2 * time.Hour, 3 * day, 0, time.Minute, day})
	faults := rapid.OneOf(rapid.Just(int(refuses)), rapid.IntRange(0, int(failsJournal)))
	seen := map[string]int{}
	rapid.Check(t, func(rt *rapid.T) {
		s := newSystem(rt, t.TempDir(), ttls.Draw(rt, "ttl"))
		defer s.close()
		ctx, p := t.Context(), payment{ID: "p", Version: 2, Created: s.now}
		var topic []string // Copies of the payment whose offsets are not committed yet.
		produce := func(context.Context, []byte) error {
			s.offset++
			topic = append(topic, fmt.Sprint("p/", s.offset))
			return nil
		}
		deliver := func(f fault, commit bool) {
			if s.inject(f, p, func() error { return s.consume(ctx, topic[0], p) }) == nil && commit {
				topic = topic[1:]
			}
		}
		unfinished := func() (ids []string) {
			for r := range s.queue.All() {
				if !r.State.Final() || r.Disposition == deadletter.Unsafe {
					ids = append(ids, r.ID)
				}
			}
			return ids
		}
		charge := func(context.Context, []byte, dedup.Token) ([]byte, error) { return nil, s.provider(p.Amount) }
		redrive := func(id string, f fault, resend bool) {
			s.approve()
			var call string
			err := s.inject(f, p, func() (err error) {
				switch r, _ := s.queue.Get(id); {
				case r.Disposition == deadletter.Unsafe && s.charges[p.ID] > 0:
					call, err = "ConfirmApplied", s.replayer.ConfirmApplied(ctx, id, alice, dedup.Key(p.ID))
				case r.Disposition == deadletter.Unsafe:
					call = "ReplayUnsafe"
					_, err = s.replayer.ReplayUnsafe(ctx, id, alice, message(p), charge)
				case resend:
					call = "Resend"
					_, err = s.replayer.Resend(ctx, id, message(p), produce)
				default:
					call = "Replay"
					_, err = s.redrive(ctx, id, p)
				}
				return err
			})
			if err == nil && call != "Resend" && s.charges[p.ID] == 0 {
				rt.Fatalf("%s of %s succeeded without a charge", call, id)
			}
			r, _ := s.queue.Get(id)
			seen[call+" "+r.Disposition.String()]++
		}
		for range rapid.IntRange(6, 16).Draw(rt, "steps") {
			f := fault(faults.Draw(rt, "fault"))
			if ids := unfinished(); len(ids) > 0 && rapid.IntRange(0, 2).Draw(rt, "action") < 2 {
				redrive(rapid.SampledFrom(ids).Draw(rt, "record"), f, rapid.Bool().Draw(rt, "resend"))
			} else {
				if len(topic) == 0 {
					s.must(produce(ctx, nil))
				}
				deliver(f, rapid.IntRange(0, 3).Draw(rt, "commit") < 3)
			}
			// Check for a dropped payment after every step, because a later duplicate could still
			// charge it.
			if s.charges[p.ID]+len(topic)+len(unfinished()) == 0 {
				rt.Fatal("the payment was dropped")
			}
			s.now = s.now.Add(delays.Draw(rt, "delay"))
			if rapid.Bool().Draw(rt, "sweep") {
				s.sweepAfter(0)
			}
		}
		for range len(topic) {
			s.now = s.now.Add(2 * time.Minute)
			deliver(succeeds, true)
		}
		for range 2 { // The second round decides the unsafe records.
			for _, id := range unfinished() {
				s.now = s.now.Add(2 * time.Minute)
				redrive(id, succeeds, false)
			}
		}
		if s.charges[p.ID] != 1 || len(topic)+len(unfinished()) > 0 {
			rt.Fatalf("%d charges, unconsumed copies %v, unfinished records %v", s.charges[p.ID], topic, unfinished())
		}
	})
	for _, want := range []string{
		"Replay reprocessed", "Replay already-done", "Replay unsafe", "Resend reprocessed", "Resend unsafe",
		"ReplayUnsafe reprocessed", "ConfirmApplied already-done",
	} {
		if seen[want] == 0 && !testing.Short() { // -short runs too few cases to reach every outcome
			t.Errorf("%q was not reached: %v", want, seen)
		}
	}
}
