package deadletter_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyspread/keyspread/bench/deadletter"
	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/bolt"
	"pgregory.net/rapid"
)

const day = 24 * time.Hour

// A fault is how a call to the payment provider ends.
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

// record returns the newest record of a payment.
func (s *system) record(p payment) (last deadletter.Record) {
	for r := range s.queue.All() {
		if cmp.Or(r.Failure.Message, r.ID) == p.ID {
			last = r
		}
	}
	return last
}

// approve applies the broadest policy there is.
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
		pause      time.Duration // after each delivery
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
			for _, f := range row.deliveries {
				if err := s.deliver(p, f); err != errCrash {
					s.must(err)
				}
				s.approve()
				s.sweepAfter(row.pause)
			}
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
		}, "Failure.Origin"},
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
		}, "fails open"},
		"in-memory store": {func(s *system, p payment) {
			store, err := dedup.NewReference(dedup.Lifetimes{Lease: time.Minute})
			s.must(errors.Join(err, s.queue.Close()))
			s.payments, err = openPayments(filepath.Join(s.dir, "journal"), store, s.clock)
			s.must(err)
			s.must(s.deliver(p, refuses))
		}, "can lose records"},
		"quarantined again with a new timestamp": {func(s *system, p payment) {
			s.sweepAfter(day)
			s.must(s.deliver(p, refuses))
			s.approve()
			_, err := s.replayer.Resend(t.Context(), p.ID, message(p), func(context.Context, []byte) error { return nil })
			s.must(err)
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
	s.want(p, s.deliver(p, succeeds), nil, 0, 1)
}

type inTransaction struct{ dedup.Store }

func (inTransaction) Transactional() bool { return true }

func TestReplayerRefusesTransaction(t *testing.T) {
	_, err := openPayments(filepath.Join(t.TempDir(), "journal"), inTransaction{newStore(t)}, dedup.Now)
	if err == nil || !strings.Contains(err.Error(), "InTx") {
		t.Errorf("got %v, want an error about InTx", err)
	}
}

func TestDecision(t *testing.T) {
	for name, decide := range map[string]func(*system, payment){
		"replay": func(s *system, p payment) {
			s.want(p, s.replayUnsafe(p, alice, succeeds), nil, deadletter.Reprocessed, 1)
			s.want(p, s.replayUnsafe(p, alice, succeeds), deadletter.ErrMoved, deadletter.Reprocessed, 1)
		},
		"resend": func(s *system, p payment) {
			sent := false
			send := func(context.Context, []byte) error { sent = true; return nil }
			if _, err := s.replayer.ResendUnsafe(t.Context(), p.ID, alice, message(p), send); err != nil || !sent {
				s.t.Fatalf("sent %v, error %v", sent, err)
			}
			s.sweepAfter(time.Hour)
			s.want(p, s.deliver(p, succeeds), nil, deadletter.Reprocessed, 1)
		},
		"confirm applied": func(s *system, p payment) {
			s.want(p, s.queue.ConfirmApplied(p.ID, alice, s.now), nil, deadletter.AlreadyDone, 0)
			s.want(p, s.queue.ConfirmApplied(p.ID, alice, s.now), deadletter.ErrNotAllowed, deadletter.AlreadyDone, 0)
		},
		"applied meanwhile": func(s *system, p payment) {
			s.must(s.deliver(p, succeeds))
			s.want(p, s.replayUnsafe(p, alice, succeeds), nil, deadletter.AlreadyDone, 1)
		},
		"incompatible": func(s *system, p payment) {
			p.Version = 1
			s.want(p, s.replayUnsafe(p, alice, succeeds), deadletter.ErrIncompatible, deadletter.Incompatible, 0)
		},
		"covers one attempt": func(s *system, p payment) {
			s.want(p, s.replayUnsafe(p, alice, crashesAfterCharge), errCrash, 0, 1)
			s.sweepAfter(time.Hour)
			s.want(p, s.replayUnsafe(p, alice, succeeds), deadletter.ErrMoved, 0, 1)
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
			s.want(p, s.replayUnsafe(p, alice, succeeds), deadletter.ErrBusy, deadletter.Unsafe, 0)
			s.sweepAfter(time.Hour)
			s.want(p, s.replay(p, succeeds), deadletter.ErrMoved, deadletter.Unsafe, 0)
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

// TestReplaySafety mixes deliveries, replays, decisions, crashes, sweeps and delays. A replay must never
// repeat a charge, and every payment must be charged in the end. Ordinary redelivery is at-least-once
// after a crash or the TTL, so it may repeat a charge.
func TestReplaySafety(t *testing.T) {
	ttls := rapid.SampledFrom([]time.Duration{day, 0, time.Hour, 30 * time.Second, 7 * day})
	delays := rapid.SampledFrom([]time.Duration{2 * time.Minute, 2 * time.Hour, 3 * day, 0, time.Minute, day})
	faults := rapid.OneOf(rapid.Just(int(refuses)), rapid.IntRange(0, int(failsJournal)))
	seen := map[deadletter.Disposition]int{}
	rapid.Check(t, func(rt *rapid.T) {
		s := newSystem(rt, t.TempDir(), ttls.Draw(rt, "ttl"))
		defer s.close()
		all := []payment{{ID: "a", Version: 2, Created: s.now}, {ID: "b", Version: 2, Created: s.now}}
		acknowledged := map[string]bool{}
		deliver := func(p payment, f fault) {
			if s.deliver(p, f) != nil {
				return
			}
			acknowledged[p.ID] = true
			if s.charges[p.ID] == 0 && s.record(p).ID == "" {
				rt.Fatalf("%s is acknowledged, but neither charged nor quarantined", p.ID)
			}
		}
		redrive := func(p payment, f fault) {
			before := s.charges[p.ID]
			var err error
			switch r := s.record(p); {
			case r.Disposition != deadletter.Unsafe:
				err = s.replay(p, f)
				seen[s.record(p).Disposition]++
			case before == 0:
				err = s.replayUnsafe(p, alice, f)
			default:
				s.must(s.queue.ConfirmApplied(r.ID, alice, s.now))
			}
			if after := s.charges[p.ID]; after > max(before, 1) || err == nil && after == 0 {
				rt.Fatalf("%s has %d charges before the replay and %d after it, error %v", p.ID, before, after, err)
			}
		}
		for range rapid.IntRange(6, 16).Draw(rt, "steps") {
			p, f := rapid.SampledFrom(all).Draw(rt, "payment"), fault(faults.Draw(rt, "fault"))
			if s.record(p).ID != "" && rapid.Bool().Draw(rt, "replay") {
				redrive(p, f)
			} else {
				deliver(p, f)
			}
			s.now = s.now.Add(delays.Draw(rt, "delay"))
			if rapid.Bool().Draw(rt, "sweep") {
				s.sweepAfter(0)
			}
		}
		for _, p := range slices.Repeat(all, 2) { // The second round decides the unsafe records.
			s.sweepAfter(2 * time.Minute)
			if !acknowledged[p.ID] {
				deliver(p, succeeds)
			}
			redrive(p, succeeds)
		}
		for _, p := range all {
			if s.charges[p.ID] == 0 {
				rt.Fatalf("%s was dropped: %+v", p.ID, s.record(p))
			}
		}
	})
	if seen[deadletter.Reprocessed] == 0 || seen[deadletter.AlreadyDone] == 0 || seen[deadletter.Unsafe] == 0 {
		t.Errorf("some dispositions were not reached: %v", seen)
	}
}
