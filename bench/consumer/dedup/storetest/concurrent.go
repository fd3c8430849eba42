package storetest

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
	"github.com/keyspread/keyspread/bench/internal/testseed"
)

// racers is the number of consumers that claim a key concurrently.
const racers = 64

// oneWinner checks that exactly one concurrent claim wins a new, released or expired key.
func oneWinner(t *testing.T, subject Subject) {
	s := start(t, subject, 2, 3)
	for round := range subject.Rounds {
		key := fmt.Sprintf("round-%d", round)
		history := "new"
		if !subject.OwnClock {
			switch round % 4 {
			case 1:
				history = "crashed"
				s.acquire(key)
				s.wait(3)
			case 2:
				history = "completed and expired"
				s.complete(key, s.acquire(key), nil)
				s.wait(4)
			}
		}
		if round%4 == 3 {
			history = "released"
			s.release(key, s.acquire(key))
		}
		s.race(key, history)
		if t.Failed() {
			return
		}
	}
}

// race claims an unclaimed key from several goroutines at once.
func (t *trial) race(key, history string) {
	t.Helper()
	claims := make([]dedup.Claim, racers)
	errs := make([]error, racers)
	gate := make(chan struct{})
	var group sync.WaitGroup
	t.startTimer()
	for i := range racers {
		group.Go(func() {
			<-gate
			claims[i], errs[i] = t.store.Claim(t.Context(), dedup.Key(key), t.now)
		})
	}
	close(gate)
	group.Wait()
	t.skipIfSlow(2)
	winners, token := 0, dedup.Token(0)
	for i, claim := range claims {
		if errs[i] != nil {
			t.Fatalf("claim of %s (%s): %v", key, history, errs[i])
		}
		if claim.Outcome == dedup.Claimed {
			winners++
			token = claim.Token
		}
	}
	if winners != 1 {
		t.Fatalf("%d consumers won %s (%s), want 1", winners, key, history)
	}
	for _, claim := range claims {
		if claim.Token != token || (claim.Outcome != dedup.Claimed && claim.Outcome != dedup.InProgress) {
			t.Fatalf("a loser of %s (%s) got %s with token %d, want in progress with the winner's %d",
				key, history, claim.Outcome, claim.Token, token)
		}
	}
}

// concurrentMixed runs random concurrent operations. A key must have at most one holder and must
// stay done once completed.
func concurrentMixed(t *testing.T, subject Subject) {
	const consumers, keys = 16, 24
	seed := testseed.Get(t)
	s := start(t, subject, long, long)
	var holders, completions [keys]atomic.Int32
	var done [keys]atomic.Bool
	name := func(k int) dedup.Key { return dedup.Key(fmt.Sprintf("mixed-%d", k)) }
	steps := min(4*subject.Rounds, 1500)
	consume := func(random *rand.Rand) error {
		for range steps {
			k := random.IntN(keys)
			doneBefore := done[k].Load()
			if random.IntN(4) == 0 {
				record, ok, err := s.store.Peek(t.Context(), name(k), s.now)
				if err != nil {
					return fmt.Errorf("peek: %w", err)
				}
				if doneBefore && (!ok || record.Outcome != dedup.Done) {
					return fmt.Errorf("key %d was done, but Peek returns %+v, %v", k, record, ok)
				}
				continue
			}
			claim, err := s.store.Claim(t.Context(), name(k), s.now)
			if err != nil {
				return fmt.Errorf("claim: %w", err)
			}
			if doneBefore && claim.Outcome != dedup.Done {
				return fmt.Errorf("key %d is done, but Claim returned %s", k, claim.Outcome)
			}
			if claim.Outcome == dedup.Done && !subject.ForgetsResults && string(claim.Result) != string(name(k)) {
				return fmt.Errorf("key %d has result %q", k, claim.Result)
			}
			if claim.Outcome != dedup.Claimed {
				continue
			}
			if n := holders[k].Add(1); n != 1 {
				return fmt.Errorf("key %d has %d holders", k, n)
			}
			runtime.Gosched() // let others try to claim the held key
			finish := random.IntN(50) == 0
			holders[k].Add(-1) // decrement first: the next claim can win before Release returns
			if finish {
				if err := s.store.Complete(t.Context(), name(k), claim.Token, name(k), s.now); err != nil {
					return fmt.Errorf("complete: %w", err)
				}
				completions[k].Add(1)
				done[k].Store(true)
			} else if err := s.store.Release(t.Context(), name(k), claim.Token, s.now); err != nil {
				return fmt.Errorf("release: %w", err)
			}
		}
		return nil
	}
	var group sync.WaitGroup
	for c := range consumers {
		group.Go(func() {
			if err := consume(rand.New(rand.NewPCG(seed, uint64(c)))); err != nil {
				t.Errorf("consumer %d of random seed %d: %v", c, seed, err)
			}
		})
	}
	group.Wait()
	for k := range keys {
		switch n := completions[k].Load(); {
		case n > 1:
			t.Errorf("key %d was completed by %d consumers (random seed %d)", k, n, seed)
		case n == 0:
			s.wantAbsent(string(name(k)))
		}
	}
}
