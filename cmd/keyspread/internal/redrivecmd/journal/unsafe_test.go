package journal_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/bolt"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/redrivecmd/journal"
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
	faults          // the number of faults
)

var (
	errCrash = errors.New("crash")
	errDown  = fmt.Errorf("the payment provider refuses connections: %w", dedup.ErrNotApplied)
	alice    = journal.Decision{By: "alice", Reason: "checked the provider's ledger"}
	key      = dedup.Key("p")
)

// A system handles one payment. It has an at-most-once consumer with a bolt store, an operator's journal, the topic
// between them, and a provider that counts charges.
type system struct {
	t   rapid.TB
	dir string
	ttl time.Duration
	now journal.Time

	store    *bolt.Store
	guard    *dedup.Guard
	queue    *journal.Queue
	replayer *journal.Replayer

	created journal.Time // of the payment
	amount  string
	topic   []string // for each copy that is not committed yet, the record that it replays or ""
	letters int
	charges int
}

func newSystem(t rapid.TB, dir string, ttl time.Duration) *system {
	start := journal.Time(1000 * day)
	s := &system{t: t, dir: dir, ttl: ttl, now: start, created: start, amount: "5 cents"}
	s.open()
	return s
}

func (s *system) clock() journal.Time { return s.now }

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
	s.queue, err = journal.Open(filepath.Join(s.dir, "journal"), journal.IdempotencyFirst)
	s.must(err)
	s.use(s.store)
}

func (s *system) use(store dedup.Store) {
	var err error
	s.guard, err = dedup.NewGuard(store, dedup.FailClosed, s.clock)
	s.must(err)
	s.replayer, err = journal.NewReplayer(s.queue, store,
		journal.ReplayerOptions{Actor: "redrive", Schema: checkCents, Clock: s.clock})
	s.must(err)
}

func (s *system) close() { s.must(errors.Join(s.store.Close(), s.queue.Close())) }

func (s *system) restart() { s.close(); s.open() }

func (s *system) sweepAfter(d time.Duration) {
	s.now = s.now.Add(d)
	_, err := s.store.Sweep(context.Background(), s.now)
	s.must(err)
}

// charge returns the effect of a call to a faulty provider.
func (s *system) charge(f fault) dedup.Effect {
	return func(context.Context, dedup.Token) ([]byte, error) {
		if f == succeeds || f >= crashesAfterCharge {
			s.charges++
		}
		switch f {
		case refuses:
			return nil, errDown
		case losesRequest, losesResponse:
			return nil, io.ErrUnexpectedEOF
		case timesOutAfterCharge:
			return nil, context.DeadlineExceeded
		case crashesBeforeCharge, crashesAfterCharge:
			panic(errCrash)
		case failsCompletion:
			return nil, s.store.Close()
		}
		return nil, nil
	}
}

// deliver charges or quarantines a copy of the payment, and reports whether its offset can be committed.
func (s *system) deliver(parent string, f fault) (commit bool) {
	defer func() {
		switch r := recover(); {
		case r == errCrash, r == nil && f == failsCompletion:
			s.restart()
		case r != nil:
			panic(r)
		}
	}()
	verdict, _, err := s.guard.DoAtMostOnce(context.Background(), key, s.created, s.charge(f))
	if verdict.Acknowledge() || errors.Is(err, dedup.ErrInProgress) {
		return verdict.Acknowledge()
	}
	failure := journal.Failure{Class: deadletter.DependencyDown, Origin: s.created, Retention: s.guard.Retention()}
	if dedup.MaybeApplied(err) || errors.Is(err, dedup.ErrUnknownOutcome) {
		failure.Class = deadletter.UnknownOutcome
	}
	if r, _ := s.queue.Get(parent); r.State == journal.Replayed {
		failure.Parent = parent
	}
	s.letters++
	s.must(s.queue.Move(journal.Arrival(s.last(), s.now, "consumer", failure)))
	return true
}

// consume delivers the next copy in the topic.
func (s *system) consume(f fault, commit bool) {
	if s.deliver(s.topic[0], f) && commit {
		s.topic = s.topic[1:]
	}
}

// last returns the ID of the newest record.
func (s *system) last() string { return fmt.Sprint("dlt/0/", s.letters) }

func (s *system) record(id string) journal.Record {
	r, _ := s.queue.Get(id)
	return r
}

// replay approves a record if necessary, and replays it. With a decision, the record must be unsafe.
// sendErr is returned by a send that reaches the topic.
func (s *system) replay(id string, d *journal.Decision, sendErr error) (journal.Disposition, error) {
	m := journal.Message{Key: key, Payload: []byte(s.amount)}
	send := func(context.Context, []byte) error {
		s.topic = append(s.topic, id)
		return sendErr
	}
	if d != nil {
		return s.replayer.ReplayUnsafe(context.Background(), id, *d, m, send)
	}
	if s.record(id).State == journal.Quarantined {
		s.must(s.queue.Approve([]string{id}, "bob", "the provider is back", s.now))
	}
	return s.replayer.Replay(context.Background(), id, m, send)
}

// want replays the newest record, and checks the result and the number of copies that it sent.
func (s *system) want(d *journal.Decision, wantErr error, want journal.Disposition, copies int) {
	s.t.Helper()
	before := len(s.topic)
	_, err := s.replay(s.last(), d, nil)
	if got := s.record(s.last()).Disposition; !errors.Is(err, wantErr) || got != want || len(s.topic)-before != copies {
		s.t.Fatalf("got %s, %d copies, error %v; want %s, %d, %v", got, len(s.topic)-before, err, want, copies, wantErr)
	}
}

func TestReplayNeedsProof(t *testing.T) {
	const unsafe, reprocessed = journal.Unsafe, journal.Reprocessed
	for name, row := range map[string]struct {
		ttl        time.Duration
		deliveries []fault
		pause      time.Duration // before the replay
		want       journal.Disposition
		copies     int
	}{
		"at the end of the TTL":     {day, []fault{refuses}, day, reprocessed, 1},
		"after the TTL":             {day, []fault{refuses}, day + 1, unsafe, 0},
		"no TTL":                    {0, []fault{refuses}, 900 * day, reprocessed, 1},
		"applied after quarantine":  {day, []fault{refuses, succeeds}, 3 * day, unsafe, 0},
		"applied and remembered":    {day, []fault{refuses, succeeds}, day, journal.AlreadyDone, 0},
		"maybe applied":             {day, []fault{losesResponse}, 2 * time.Hour, unsafe, 0},
		"maybe applied, no TTL":     {0, []fault{losesResponse}, 900 * day, unsafe, 0},
		"timeout":                   {day, []fault{timesOutAfterCharge}, time.Hour, unsafe, 0},
		"crash before quarantine":   {day, []fault{crashesAfterCharge, refuses}, time.Hour, unsafe, 0},
		"crash after quarantine":    {day, []fault{refuses, crashesAfterCharge}, time.Hour, unsafe, 0},
		"completion is not written": {day, []fault{refuses, failsCompletion}, time.Hour, unsafe, 0},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSystem(t, t.TempDir(), row.ttl)
			defer s.close()
			for i, f := range row.deliveries {
				if i > 0 {
					s.sweepAfter(time.Hour)
				}
				s.deliver("", f)
			}
			s.sweepAfter(row.pause)
			s.want(nil, nil, row.want, row.copies)
		})
	}
}

func TestUnsafeReasons(t *testing.T) {
	for name, row := range map[string]struct {
		prepare func(*system)
		reason  string
	}{
		"applied before quarantine": {func(s *system) {
			s.deliver("", succeeds)
			s.sweepAfter(3 * day)
			s.deliver("", refuses)
		}, "72h0m0s old"},
		"TTL removed after quarantine": {func(s *system) {
			s.deliver("", refuses)
			s.sweepAfter(3 * day)
			s.ttl = 0
			s.restart()
		}, "kept for 24h"},
		"TTL lowered after quarantine": {func(s *system) {
			s.deliver("", refuses)
			s.ttl = time.Hour
			s.restart()
			s.sweepAfter(2 * time.Hour)
		}, "kept for 1h"},
		"origin unknown": {func(s *system) {
			s.created = 0
			s.deliver("", refuses)
		}, "age of the message is unknown"},
		"origin unknown and TTL removed": {func(s *system) {
			s.created = 0
			s.deliver("", refuses)
			s.ttl = 0
			s.restart()
		}, "the age of the message is unknown"},
		"origin in the future": {func(s *system) {
			s.created = s.now.Add(9 * day)
			s.deliver("", refuses)
			s.sweepAfter(3 * day)
		}, "72h0m0s old"},
		"fail-open consumer": {func(s *system) {
			var err error
			s.guard, err = dedup.NewGuard(s.store, dedup.FailOpen, s.clock)
			s.must(err)
			s.deliver("", refuses)
		}, "consumer fails open"},
		"in-memory store": {func(s *system) {
			store, err := dedup.NewReference(dedup.Lifetimes{Lease: time.Minute})
			s.must(err)
			s.use(store)
			s.deliver("", refuses)
		}, "can lose entries"},
		"quarantined again with a new timestamp": {func(s *system) {
			s.sweepAfter(day)
			s.deliver("", refuses)
			s.want(nil, nil, journal.Reprocessed, 1)
			s.sweepAfter(time.Hour)
			s.created = s.now
			s.consume(refuses, true)
		}, "25h0m0s old"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSystem(t, t.TempDir(), day)
			defer s.close()
			row.prepare(s)
			s.want(nil, nil, journal.Unsafe, 0)
			if got := s.record(s.last()).Reason; !strings.Contains(got, row.reason) {
				t.Errorf("reason %q, want %q", got, row.reason)
			}
		})
	}
}

// After a wrong decision, an at-most-once consumer still refuses the copy, but an at-least-once consumer applies it.
func TestWrongDecisionRepeatsTheEffect(t *testing.T) {
	s := newSystem(t, t.TempDir(), day)
	defer s.close()
	s.deliver("", losesResponse)
	s.sweepAfter(2 * time.Minute)
	s.want(nil, nil, journal.Unsafe, 0)
	s.sweepAfter(2 * time.Minute)
	s.want(&alice, nil, journal.Reprocessed, 1)
	s.sweepAfter(2 * time.Minute)
	s.consume(succeeds, false)
	assert.Equal(t, s.charges, 1)
	s.sweepAfter(2 * time.Minute)
	_, _, err := s.guard.Do(t.Context(), key, s.charge(succeeds))
	assert.NilError(t, err)
	assert.Equal(t, s.charges, 2)
}

func TestDecision(t *testing.T) {
	for name, decide := range map[string]func(*system){
		"replay": func(s *system) {
			s.want(&alice, nil, journal.Reprocessed, 1)
			s.want(&alice, journal.ErrStateChanged, journal.Reprocessed, 0)
		},
		"archive": func(s *system) {
			s.must(s.queue.Archive([]string{s.last()}, journal.Refused, alice.By, alice.Reason, s.now))
			s.want(&alice, journal.ErrStateChanged, journal.Refused, 0)
		},
		"applied meanwhile by an at-least-once consumer": func(s *system) {
			_, _, err := s.guard.Do(t.Context(), key, s.charge(succeeds))
			s.must(err)
			s.want(&alice, nil, journal.AlreadyDone, 0)
		},
		"incompatible": func(s *system) {
			s.amount = "5"
			s.want(&alice, nil, journal.Incompatible, 0)
		},
		"covers one attempt": func(s *system) {
			_, err := s.replay(s.last(), &alice, errCrash)
			s.sweepAfter(time.Hour)
			if !errors.Is(err, errCrash) {
				s.t.Fatal(err)
			}
			s.want(&alice, journal.ErrStateChanged, 0, 0)
			s.want(nil, nil, journal.Unsafe, 0)
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSystem(t, t.TempDir(), day)
			defer s.close()
			s.deliver("", losesRequest)
			s.sweepAfter(time.Hour)
			s.want(nil, nil, journal.Unsafe, 0)
			s.want(&alice, dedup.ErrInProgress, journal.Unsafe, 0) // The check has renewed the expired claim.
			s.sweepAfter(2 * time.Minute)
			s.want(nil, journal.ErrStateChanged, journal.Unsafe, 0)
			s.want(&journal.Decision{}, journal.ErrEvidence, journal.Unsafe, 0)
			decide(s)
			s.restart()
			journal, err := os.ReadFile(filepath.Join(s.dir, "journal"))
			s.must(err)
			if want := fmt.Sprintf(`"actor":%q,"reason":%q`, alice.By, alice.Reason); !strings.Contains(string(journal), want) {
				t.Errorf("the journal lacks %s:\n%s", want, journal)
			}
		})
	}
}

// An event is one step in the history of a payment.
type event struct {
	redrive bool  // work on an unresolved record, if there is one; otherwise consume a copy
	record  int   // which one
	fault   fault // of the provider
	lost    bool  // the commit, or the answer to the send
	delay   time.Duration
	sweep   bool
}

func (s *system) unresolved() (ids []string) {
	for r := range s.queue.All() {
		if r.Unresolved() {
			ids = append(ids, r.ID)
		}
	}
	return ids
}

// redrive acts as an operator who can see the provider's ledger, and returns what happened.
func (s *system) redrive(id string, sendErr error) string {
	call, decision := "Replay", (*journal.Decision)(nil)
	if s.record(id).Disposition == journal.Unsafe {
		if s.charges > 0 {
			s.must(s.queue.Archive([]string{id}, journal.Refused, alice.By, alice.Reason, s.now))
			return "Archive"
		}
		call, decision = "ReplayUnsafe", &alice
	}
	copies := len(s.topic)
	disposition, err := s.replay(id, decision, sendErr)
	if len(s.topic) > copies && s.charges > 0 {
		s.t.Fatalf("%s sent %s, which was already charged", call, id)
	}
	switch {
	case errors.Is(err, dedup.ErrInProgress):
		return call + " busy"
	case errors.Is(err, errCrash):
		return call + " interrupted"
	}
	s.must(err)
	return call + " " + disposition.String()
}

// play runs a history and then finishes all work without faults. It returns the outcomes of the history's redrives.
func (s *system) play(history []event) (outcomes []string) {
	for _, e := range history {
		if ids := s.unresolved(); e.redrive && len(ids) > 0 {
			var sendErr error
			if e.lost {
				sendErr = errCrash
			}
			outcomes = append(outcomes, s.redrive(ids[e.record%len(ids)], sendErr))
		} else {
			if len(s.topic) == 0 { // The producer sends the payment, or a duplicate.
				s.topic = append(s.topic, "")
			}
			s.consume(e.fault, !e.lost)
		}
		// Check for a dropped payment after every step, because a later duplicate could still charge it.
		if s.charges+len(s.topic)+len(s.unresolved()) == 0 {
			s.t.Fatal("the payment was dropped")
		}
		s.now = s.now.Add(e.delay)
		if e.sweep {
			s.sweepAfter(0)
		}
	}
	for range 2 { // A replay of the first round can come back as a new record.
		for _, id := range s.unresolved() {
			s.now = s.now.Add(2 * time.Minute)
			if s.record(id).Disposition != journal.Unsafe {
				s.redrive(id, nil)
			}
		}
		for range len(s.topic) {
			s.now = s.now.Add(2 * time.Minute)
			s.consume(succeeds, true)
		}
	}
	isUnsafe := func(id string) bool { return s.record(id).Disposition == journal.Unsafe }
	held := slices.ContainsFunc(s.unresolved(), isUnsafe)
	if s.charges > 1 || s.charges == 0 && !held || len(s.topic) > 0 {
		s.t.Fatalf("%d charges, unconsumed copies %q, unresolved records %q", s.charges, s.topic, s.unresolved())
	}
	return outcomes
}

// TestReplaySafety mixes redeliveries, duplicates, replays, decisions, crashes, sweeps and delays. A charged payment
// is never sent again. In the end it has been charged exactly once, or it is uncharged and held for a person.
func TestReplaySafety(t *testing.T) {
	deliver := func(f fault) event { return event{fault: f, delay: 2 * time.Minute} }
	redrive := event{redrive: true, delay: 2 * time.Minute}
	interrupted := event{redrive: true, lost: true, delay: 2 * time.Minute}
	// These histories reach every outcome, whatever the random ones do.
	for want, history := range map[string][]event{
		"Replay reprocessed":                                     {deliver(refuses), redrive},
		"Replay already-done":                                    {deliver(refuses), deliver(succeeds), redrive},
		"Replay busy":                                            {{fault: losesResponse}, redrive},
		"Replay interrupted, Replay reprocessed":                 {deliver(refuses), interrupted, deliver(succeeds), redrive},
		"Replay unsafe, Archive":                                 {deliver(losesResponse), redrive, redrive},
		"Replay unsafe, ReplayUnsafe reprocessed":                {deliver(losesRequest), redrive, redrive},
		"Replay unsafe, ReplayUnsafe busy":                       {deliver(losesRequest), {redrive: true}, redrive},
		"Replay unsafe, ReplayUnsafe interrupted, Replay unsafe": {deliver(losesRequest), redrive, interrupted, redrive},
	} {
		s := newSystem(t, t.TempDir(), day)
		assert.Equal(t, strings.Join(s.play(history), ", "), want)
		s.close()
	}

	ttls := rapid.SampledFrom([]time.Duration{day, 0, time.Hour, 30 * time.Second, 7 * day})
	delays := rapid.SampledFrom([]time.Duration{2 * time.Minute, 2 * time.Hour, 3 * day, 0, time.Minute, day})
	anyFault := rapid.OneOf(rapid.Just(int(refuses)), rapid.IntRange(0, int(faults)-1))
	events := rapid.Custom(func(t *rapid.T) event {
		return event{
			redrive: rapid.IntRange(0, 2).Draw(t, "action") < 2, record: rapid.IntRange(0, 7).Draw(t, "record"),
			fault: fault(anyFault.Draw(t, "fault")), lost: rapid.IntRange(0, 3).Draw(t, "lost") == 3,
			delay: delays.Draw(t, "delay"), sweep: rapid.Bool().Draw(t, "sweep"),
		}
	})
	testmode.Check(t, func(rt *rapid.T) {
		s := newSystem(rt, t.TempDir(), ttls.Draw(rt, "ttl"))
		defer s.close()
		s.play(rapid.SliceOfN(events, 6, 16).Draw(rt, "history"))
	})
}
