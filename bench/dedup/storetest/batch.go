package storetest

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/internal/testrun"
)

// batch checks that a batch behaves like sequential claims, including repeated keys.
func batch(t *testing.T, subject Subject) {
	s := start(t, subject, 4, long)
	store, ok := s.store.(dedup.BatchStore)
	if !ok {
		t.Skip("the store is not a BatchStore")
	}
	crashed := s.acquire("crashed")
	s.wait(5)
	s.startTimer()
	held := s.acquire("held")
	done := s.acquire("done")
	s.complete("done", done, []byte("r"))
	released := s.acquire("released")
	s.release("released", released)

	names := []string{"new", "held", "new", "done", "crashed", "released", "other", "new", "crashed", "done"}
	want := []dedup.Outcome{
		dedup.Claimed, dedup.InProgress, dedup.InProgress, dedup.Done, dedup.Claimed, dedup.Claimed, dedup.Claimed,
		dedup.InProgress, dedup.InProgress, dedup.Done,
	}
	keys := make([]dedup.Key, len(names))
	claims := make([]dedup.Claim, len(names))
	for i, name := range names {
		keys[i] = dedup.Key(name)
		claims[i] = dedup.Claim{Outcome: 99, Token: 99, Expires: 99, Result: []byte("old"), HasResult: true, TookOver: true}
	}
	if err := store.ClaimBatch(t.Context(), keys, s.now, claims); err != nil {
		t.Fatal(err)
	}
	s.skipIfSlow(4)
	tokens := map[string]dedup.Token{"held": held, "done": done}
	for i, claim := range claims {
		if claim.Outcome != want[i] {
			t.Errorf("claim %d of %q: %s, want %s", i, names[i], claim.Outcome, want[i])
			continue
		}
		if claim.Outcome == dedup.Claimed {
			tokens[names[i]] = claim.Token
			s.expires(claim.Expires, s.after(4))
		}
		if claim.Token == 0 || claim.Token != tokens[names[i]] {
			t.Errorf("claim %d of %q has token %d, want %d", i, names[i], claim.Token, tokens[names[i]])
		}
		if takes := names[i] == "crashed" && claim.Outcome == dedup.Claimed; claim.TookOver != takes &&
			(claim.TookOver || !subject.ForgetsExpired) {
			t.Errorf("claim %d of %q took over: %v", i, names[i], claim.TookOver)
		}
		if isDone := names[i] == "done"; claim.HasResult != isDone {
			t.Errorf("claim %d of %q has a result: %v", i, names[i], claim.HasResult)
		} else if result := string(claim.Result); isDone && !subject.ForgetsResults && result != "r" ||
			!isDone && claim.Result != nil {
			t.Errorf("claim %d of %q has result %q", i, names[i], result)
		}
	}
	if tokens["crashed"] <= crashed {
		t.Errorf("takeover token %d is not above the previous token %d", tokens["crashed"], crashed)
	}
	s.complete("new", tokens["new"], nil)
	s.wantOutcome("new", dedup.Done)
}

// batchRace checks that overlapping concurrent batches have one winner per key and do not
// deadlock.
func batchRace(t *testing.T, subject Subject) {
	const consumers = 8
	s := start(t, subject, long, long)
	store, ok := s.store.(dedup.BatchStore)
	if !ok {
		t.Skip("the store is not a BatchStore")
	}
	seed := testrun.Seed(t)
	perRound := 256
	for round := range max(4, min(subject.Rounds/25, 20)) {
		gate := make(chan struct{})
		winners := make([][]dedup.Token, consumers)
		errs := make([]error, consumers)
		var group sync.WaitGroup
		for c := range consumers {
			winners[c] = make([]dedup.Token, perRound)
			group.Go(func() {
				stream := uint64(round * consumers)
				if round%2 == 1 { // in even rounds all consumers use the same key order, to maximise contention
					stream += uint64(c)
				}
				order := rand.New(rand.NewPCG(seed, stream)).Perm(perRound)
				keys := make([]dedup.Key, perRound)
				claims := make([]dedup.Claim, perRound)
				for i, k := range order {
					keys[i] = dedup.Key(fmt.Sprintf("%d/%d", round, k))
				}
				<-gate
				errs[c] = store.ClaimBatch(t.Context(), keys, s.now, claims)
				for i, k := range order {
					if claims[i].Outcome == dedup.Claimed {
						winners[c][k] = claims[i].Token
					}
				}
			})
		}
		close(gate)
		group.Wait()
		for k := range perRound {
			n, token := 0, dedup.Token(0)
			for c := range consumers {
				if errs[c] != nil {
					t.Fatalf("consumer %d (random seed %d): %v", c, seed, errs[c])
				}
				if winners[c][k] != 0 {
					n++
					token = winners[c][k]
				}
			}
			if n != 1 {
				t.Fatalf("%d consumers won key %d of round %d (random seed %d), want 1", n, k, round, seed)
			}
			if k%16 == 0 {
				s.wantRecord(fmt.Sprintf("%d/%d", round, k), dedup.InProgress, token)
			}
		}
	}
}
