package bolt_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/bolt"
	"github.com/keyspread/keyspread/bench/dedup/storetest"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
)

func TestStore(t *testing.T) {
	paths := make(map[dedup.Store]string)
	open := func(t testing.TB, path string, lifetimes dedup.Lifetimes) dedup.Store {
		store, err := bolt.Open(path, bolt.Options{Lifetimes: lifetimes, NoSync: true})
		if err != nil {
			t.Fatal(err)
		}
		paths[store] = path
		t.Cleanup(func() { _ = store.Close() })
		return store
	}
	storetest.Run(t, storetest.Subject{
		Open: func(t testing.TB, lifetimes dedup.Lifetimes) dedup.Store {
			return open(t, filepath.Join(t.TempDir(), "claims"), lifetimes)
		},
		Reopen: func(t testing.TB, store dedup.Store, lifetimes dedup.Lifetimes) dedup.Store {
			if err := store.(*bolt.Store).Close(); err != nil {
				t.Fatal(err)
			}
			return open(t, paths[store], lifetimes)
		},
		Rounds: 50,
	})
}

// create opens a temporary store without fsync.
func create(t testing.TB, options bolt.Options) (store *bolt.Store, path string) {
	t.Helper()
	path = filepath.Join(t.TempDir(), "claims")
	options.NoSync = true
	return reopen(t, path, options), path
}

func reopen(t testing.TB, path string, options bolt.Options) *bolt.Store {
	t.Helper()
	store, err := bolt.Open(path, options)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = store.Close() })
	return store
}

var (
	ctx   = context.Background()
	short = dedup.Lifetimes{Lease: 10, TTL: 100}
)

// This compares random calls with the reference store, including restarts and backward clock
// steps.
func TestAgainstReference(t *testing.T) {
	for _, lifetimes := range []dedup.Lifetimes{short, {Lease: 10}, {Lease: 10, TTL: 30}} {
		t.Run(fmt.Sprintf("%+v", lifetimes), func(t *testing.T) {
			seed := testmode.Seed(t)
			rng := rand.New(rand.NewPCG(seed, 1))
			store, path := create(t, bolt.Options{Lifetimes: lifetimes})
			want, err := dedup.NewReference(lifetimes)
			if err != nil {
				t.Fatal(err)
			}
			now := dedup.Time(1000)
			steps := 8_000
			if testmode.Quick() {
				steps = 2_000
			}
			for step := range steps {
				now += dedup.Time(rng.IntN(4))
				if rng.IntN(200) == 0 {
					now -= 50
				}
				now = max(now, 0)
				key := dedup.Key(fmt.Sprintf("key-%d", rng.IntN(30)))
				token := dedup.Token(rng.IntN(8_000))
				if r, ok, _ := want.Peek(ctx, key, 0); ok && rng.IntN(3) > 0 {
					token = r.Token // the holder's token, even if expired
				}
				result := bytes.Repeat([]byte{'r'}, rng.IntN(3))
				var got, expect [2]any
				switch op := rng.IntN(10); op {
				case 0, 1, 2:
					got[0], got[1] = store.Claim(ctx, key, now)
					expect[0], expect[1] = want.Claim(ctx, key, now)
				case 3, 4, 5:
					got[0] = store.Complete(ctx, key, token, result, now)
					expect[0] = want.Complete(ctx, key, token, result, now)
				case 6:
					got[0] = store.Release(ctx, key, token, now)
					expect[0] = want.Release(ctx, key, token, now)
				case 7:
					a, aok, _ := store.Peek(ctx, key, now)
					b, bok, _ := want.Peek(ctx, key, now)
					got, expect = [2]any{a, aok}, [2]any{b, bok}
				case 8:
					keys := []dedup.Key{key, dedup.Key("batch"), key}
					a, b := make([]dedup.Claim, 3), make([]dedup.Claim, 3)
					got[1], expect[1] = store.ClaimBatch(ctx, keys, now, a), want.ClaimBatch(ctx, keys, now, b)
					got[0], expect[0] = a, b
				default:
					if rng.IntN(40) > 0 {
						continue
					}
					if rng.IntN(2) == 0 {
						if err := store.Close(); err != nil {
							t.Fatal(err)
						}
						store = reopen(t, path, bolt.Options{Lifetimes: lifetimes, NoSync: true})
					}
					n, err := store.Sweep(ctx, now)
					wantN, wantErr := want.Sweep(ctx, now)
					got, expect = [2]any{n, err}, [2]any{wantN, wantErr}
				}
				sameError := func(a, b any) bool {
					x, okX := a.(error)
					y, okY := b.(error)
					return okX && okY && errors.Is(x, dedup.ErrLost) == errors.Is(y, dedup.ErrLost)
				}
				for i := range got {
					if !sameError(got[i], expect[i]) && !cmp.Equal(emptyIsNil(got[i]), emptyIsNil(expect[i])) {
						t.Fatalf("seed %d step %d, key %s at %d: got %+v, want %+v", seed, step, key, now, got[i], expect[i])
					}
				}
				if store.Len() != want.Len() {
					t.Fatalf("seed %d step %d: %d records, want %d", seed, step, store.Len(), want.Len())
				}
			}
		})
	}
}

func emptyIsNil(v any) any {
	switch v := v.(type) {
	case dedup.Claim:
		if len(v.Result) == 0 {
			v.Result = nil
		}
		return v
	case dedup.Record:
		if len(v.Result) == 0 {
			v.Result = nil
		}
		return v
	case []dedup.Claim:
		for i := range v {
			v[i] = emptyIsNil(v[i]).(dedup.Claim)
		}
	}
	return v
}

// Tokens must keep increasing after a restart, even past tokens issued by another tier.
func TestTokensGrowAcrossRestarts(t *testing.T) {
	store, path := create(t, bolt.Options{Lifetimes: short})
	last := dedup.Token(0)
	for round := range 5 {
		for i := range 3 {
			claim, err := store.Claim(ctx, dedup.Key(fmt.Sprintf("%d/%d", round, i)), 1)
			if err != nil || claim.Outcome != dedup.Claimed {
				t.Fatal(claim, err)
			}
			if claim.Token <= last {
				t.Fatalf("round %d: token %d after %d", round, claim.Token, last)
			}
			last = claim.Token
		}
		last += 100
		if err := store.Complete(ctx, dedup.Key(fmt.Sprintf("of the hot tier %d", round)), last, nil, 1); err != nil {
			t.Fatal(err)
		}
		if err := store.Close(); err != nil {
			t.Fatal(err)
		}
		store = reopen(t, path, bolt.Options{Lifetimes: short, NoSync: true})
	}
}

// Without a TTL, completions survive all sweeps and restarts.
func TestRetention(t *testing.T) {
	for _, row := range []struct {
		ttl  time.Duration
		kept bool
	}{{0, true}, {100, false}} {
		lifetimes := dedup.Lifetimes{Lease: 10, TTL: row.ttl}
		store, path := create(t, bolt.Options{Lifetimes: lifetimes})
		claim, err := store.Claim(ctx, dedup.Key("e100"), 0)
		if err != nil {
			t.Fatal(err)
		}
		if err := store.Complete(ctx, dedup.Key("e100"), claim.Token, []byte("sent"), 0); err != nil {
			t.Fatal(err)
		}
		if r, ok, err := store.Peek(ctx, dedup.Key("e100"), 100); !ok || err != nil || string(r.Result) != "sent" {
			t.Errorf("ttl %d at tick 100: %+v, %v, %v", row.ttl, r, ok, err)
		}
		late := dedup.Time(1 << 60)
		n, err := store.Sweep(ctx, late)
		if err != nil || (n == 0) != row.kept {
			t.Errorf("ttl %d: swept %d, %v", row.ttl, n, err)
		}
		if err := store.Close(); err != nil {
			t.Fatal(err)
		}
		store = reopen(t, path, bolt.Options{Lifetimes: lifetimes})
		if _, ok, err := store.Peek(ctx, dedup.Key("e100"), late); ok != row.kept || err != nil {
			t.Errorf("ttl %d: kept %v, %v", row.ttl, ok, err)
		}
	}
}

// Concurrent claims must have one winner per key, each with its own token.
func TestConcurrentClaims(t *testing.T) {
	store, _ := create(t, bolt.Options{Lifetimes: short})
	const goroutines, rounds = 32, 40
	var mu sync.Mutex
	winners := make(map[string]int)
	tokens := make(map[dedup.Token]bool)
	var wg sync.WaitGroup
	for g := range goroutines {
		wg.Go(func() {
			for i := range rounds {
				for _, key := range []string{fmt.Sprintf("own %d/%d", g, i), fmt.Sprintf("shared %d", i)} {
					claim, err := store.Claim(ctx, dedup.Key(key), 1)
					if err != nil {
						t.Error(err)
						return
					}
					if claim.Outcome == dedup.Claimed {
						mu.Lock()
						winners[key]++
						tokens[claim.Token] = true
						mu.Unlock()
					}
				}
			}
		})
	}
	wg.Wait()
	want := goroutines*rounds + rounds
	if len(winners) != want || len(tokens) != want {
		t.Errorf("%d keys claimed with %d tokens, want %d of each", len(winners), len(tokens), want)
	}
	for key, n := range winners {
		if n != 1 {
			t.Errorf("%s: %d winners", key, n)
		}
	}
	if n := store.Len(); n != want {
		t.Errorf("%d records, want %d", n, want)
	}
}

// Claiming a live record must not start a write transaction.
func TestDuplicatesDoNotWrite(t *testing.T) {
	store, path := create(t, bolt.Options{Lifetimes: short})
	key := dedup.Key("p1")
	claim, err := store.Claim(ctx, key, 0)
	if err != nil {
		t.Fatal(err)
	}
	contents := func() string { // Every commit changes a meta page.
		file, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		return string(file)
	}
	before := contents()
	if again, err := store.Claim(ctx, key, 10); err != nil || again.Outcome != dedup.InProgress {
		t.Fatal(again, err)
	}
	if contents() != before {
		t.Error("claiming an in-progress key caused a write")
	}
	if err := store.Complete(ctx, key, claim.Token, nil, 5); err != nil {
		t.Fatal(err)
	}
	before = contents()
	if again, err := store.Claim(ctx, key, 105); err != nil || again.Outcome != dedup.Done {
		t.Fatal(again, err)
	}
	if contents() != before {
		t.Error("claiming a completed key caused a write")
	}
}

// A claim that is cancelled before its write must leave no record.
func TestContext(t *testing.T) {
	store, _ := create(t, bolt.Options{Lifetimes: short})
	gone, cancel := context.WithCancel(ctx)
	cancel()
	if _, err := store.Claim(gone, dedup.Key("k"), 1); !errors.Is(err, context.Canceled) {
		t.Errorf("claim: %v", err)
	}
	claimed, cancelled := 0, 0
	for i := range 2000 {
		key := dedup.Key(fmt.Sprint("key ", i))
		cancelCtx, cancel := context.WithCancel(ctx)
		go cancel()
		claim, err := store.Claim(cancelCtx, key, 1)
		_, found, peekErr := store.Peek(ctx, key, 1)
		if peekErr != nil {
			t.Fatal(peekErr)
		}
		switch {
		case err == nil && claim.Outcome == dedup.Claimed && found:
			claimed++
		case errors.Is(err, context.Canceled) && !found:
			cancelled++
		default:
			t.Fatalf("key %d: %+v, %v, but there is a record: %v", i, claim, err, found)
		}
	}
	t.Logf("%d claimed, %d cancelled", claimed, cancelled)
}

// Close finishes running calls, rejects later ones and can be repeated.
func TestClose(t *testing.T) {
	store, _ := create(t, bolt.Options{Lifetimes: short})
	var wg sync.WaitGroup
	for g := range 8 {
		wg.Go(func() {
			for i := 0; ; i++ {
				claim, err := store.Claim(ctx, dedup.Key(fmt.Sprintf("%d/%d", g, i)), 1)
				if errors.Is(err, bolt.ErrClosed) {
					return
				}
				if err != nil || claim.Outcome != dedup.Claimed {
					t.Error(claim, err)
					return
				}
			}
		})
	}
	time.Sleep(20 * time.Millisecond)
	for range 2 {
		if err := store.Close(); err != nil {
			t.Error(err)
		}
	}
	wg.Wait()
	if _, _, err := store.Peek(ctx, dedup.Key("k"), 1); !errors.Is(err, bolt.ErrClosed) {
		t.Errorf("peek: %v", err)
	}
	if _, err := store.Sweep(ctx, 1); !errors.Is(err, bolt.ErrClosed) {
		t.Errorf("sweep: %v", err)
	}
	for _, err := range store.Keys(ctx) {
		if !errors.Is(err, bolt.ErrClosed) {
			t.Errorf("keys: %v", err)
		}
	}
}
