package storetest_test

import (
	"context"
	"errors"
	"maps"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/perf/benchfmt"
	"gonum.org/v1/gonum/floats/scalar"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/storetest"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
)

// benchmarked lists stores, and the failure that Benchmark must report for each wrong one.
var benchmarked = []struct {
	name, failure string
	subject       storetest.Subject
}{
	{"heap", "", storetest.Subject{
		Open: func(t testing.TB, l dedup.Lifetimes) dedup.Store { return open(t, l) }, OnHeap: true,
		AfterFill: func(t testing.TB, filled dedup.Store, _ dedup.Lifetimes) dedup.Store {
			if n := filled.(*dedup.Reference).Len(); n != 10_000 {
				t.Errorf("the store has %d entries", n)
			}
			return filled
		},
	}},
	{"own-clock", "", storetest.Subject{Open: openOwnClock, OwnClock: true}},
	{"not-on-heap", "10000 entries use too little heap", storetest.Subject{OnHeap: true,
		Open: patched(func(c *patchedStore) {
			buffer := make([]byte, 20<<10) // as the client of a remote store has
			c.key = func(key dedup.Key) dedup.Key { return append(buffer[:0], key...) }
			c.claim = always(dedup.Claimed, nil)
			c.complete = func(context.Context, dedup.Key, dedup.Token, []byte, dedup.Time) error { return nil }
		}),
	}},
	{"preallocated", "set Subject.Entries to two thirds of its capacity", storetest.Subject{OnHeap: true,
		Open: patched(func(c *patchedStore) {
			capacity := make([]byte, 100<<20)
			c.key = func(key dedup.Key) dedup.Key { return append(capacity[:0], key...) }
		}),
	}},
	{"down", "connection refused", storetest.Subject{
		Open: patched(func(c *patchedStore) { c.claim = always(0, errors.New("connection refused")) }),
	}},
	{"short-keys", "in progress, want claimed", storetest.Subject{
		Open: patched(func(c *patchedStore) { c.key = func(key dedup.Key) dedup.Key { return key[:2] } }),
	}},
	{"forgets", "claimed, want done", storetest.Subject{
		Open: patched(func(c *patchedStore) { c.claim = always(dedup.Claimed, nil) }),
	}},
	{"never-completes", "in progress, want done", storetest.Subject{
		Open: patched(func(c *patchedStore) {
			c.complete = func(context.Context, dedup.Key, dedup.Token, []byte, dedup.Time) error { return nil }
		}),
	}},
	{"forgets-later/claims=redelivered", "claimed, want done", storetest.Subject{
		Open: patched(func(*patchedStore) {}),
		AfterFill: func(_ testing.TB, filled dedup.Store, _ dedup.Lifetimes) dedup.Store {
			var calls atomic.Int64
			return &patchedStore{
				Reference: filled.(*patchedStore).Reference,
				claim: func(ctx context.Context, key dedup.Key, now dedup.Time) (dedup.Claim, error) {
					if calls.Add(1) > 10_000 { // after the untimed redeliveries
						return dedup.Claim{Outcome: dedup.Claimed}, nil
					}
					return filled.Claim(ctx, key, now)
				},
			}
		},
	}},
	{"loses-one", "in progress, want done", storetest.Subject{
		Open: patched(func(c *patchedStore) {
			c.complete = func(ctx context.Context, key dedup.Key, token dedup.Token, result []byte, now dedup.Time) error {
				if token == 10_000 {
					return nil
				}
				return c.Reference.Complete(ctx, key, token, result, now)
			}
		}),
	}},
	{"stops-completing/callers=1", "wait, want skipped", changedAfterFill(func(c *patchedStore) {
		c.complete = func(context.Context, dedup.Key, dedup.Token, []byte, dedup.Time) error { return nil }
	})},
	{"releases/callers=1", "applied, want skipped", changedAfterFill(func(c *patchedStore) {
		c.complete = func(ctx context.Context, key dedup.Key, token dedup.Token, _ []byte, now dedup.Time) error {
			return c.Release(ctx, key, token, now)
		}
	})},
	{"fills-up/callers=16", "unprotected, want applied", changedAfterFill(func(c *patchedStore) {
		c.complete = func(context.Context, dedup.Key, dedup.Token, []byte, dedup.Time) error { return dedup.ErrFull }
	})},
	{"skips-all/callers=16", "skipped, want applied", changedAfterFill(func(c *patchedStore) {
		c.claim = always(dedup.Done, nil)
	})},
	{"skips-last/claims=batch", "outcome 0, want claimed", storetest.Subject{
		Open: patched(func(c *patchedStore) {
			c.batch = func(ctx context.Context, keys []dedup.Key, now dedup.Time, claims []dedup.Claim) error {
				n := len(keys)
				if c.Len() > 10_000 { // after the fill
					n--
				}
				return c.Reference.ClaimBatch(ctx, keys[:n], now, claims[:n])
			}
		}),
	}},
}

// patched opens a changed store. Its batches consist of its own claims, unless the change replaces them.
func patched(change func(*patchedStore)) func(testing.TB, dedup.Lifetimes) dedup.Store {
	return func(t testing.TB, l dedup.Lifetimes) dedup.Store {
		c := &patchedStore{Reference: open(t, l)}
		c.batch = func(ctx context.Context, keys []dedup.Key, now dedup.Time, claims []dedup.Claim) (err error) {
			for i := 0; i < len(keys) && err == nil; i++ {
				claims[i], err = c.Claim(ctx, keys[i], now)
			}
			return err
		}
		change(c)
		return c
	}
}

func changedAfterFill(change func(*patchedStore)) storetest.Subject {
	return storetest.Subject{
		Open: patched(func(*patchedStore) {}),
		AfterFill: func(_ testing.TB, filled dedup.Store, _ dedup.Lifetimes) dedup.Store {
			change(filled.(*patchedStore))
			return filled
		},
	}
}

func always(o dedup.Outcome, err error) func(context.Context, dedup.Key, dedup.Time) (dedup.Claim, error) {
	return func(context.Context, dedup.Key, dedup.Time) (dedup.Claim, error) {
		return dedup.Claim{Outcome: o, Token: 1}, err
	}
}

func openOwnClock(t testing.TB, l dedup.Lifetimes) dedup.Store {
	return &ownClock{store: open(t, l), began: time.Now()}
}

// BenchmarkChild has sub-benchmarks only in the child process of TestBenchmark.
func BenchmarkChild(b *testing.B) {
	if os.Getenv(inChild) == "" {
		b.Skip("runs in TestBenchmark")
	}
	for _, c := range benchmarked {
		name, _, _ := strings.Cut(c.name, "/")
		if name != "preallocated" {
			c.subject.Entries = 10_000
		}
		b.Run(name, func(b *testing.B) { storetest.Benchmark(b, c.subject) })
	}
}

func TestBenchmark(t *testing.T) {
	testmode.LongAndConcurrent(t)
	t.Parallel()
	// Three times as many new keys as entries make all completed keys expire.
	command := exec.Command(os.Args[0], "-test.run=^$", "-test.bench=Child", "-test.benchtime=30001x", "-test.cpu=1,3")
	command.Env = append(os.Environ(), inChild+"=1")
	out, err := command.CombinedOutput()
	if err == nil || regexp.MustCompile("panic:|DATA RACE").Match(out) {
		t.Fatalf("%v, want only failed benchmarks:\n%s", err, out)
	}
	for _, c := range benchmarked {
		if c.failure == "" && strings.Contains(string(out), "FAIL: BenchmarkChild/"+c.name) ||
			c.failure != "" && !regexp.MustCompile("FAIL: BenchmarkChild/"+c.name+"\n.*"+c.failure).Match(out) {
			t.Errorf("%s: want the failure %q", c.name, c.failure)
		}
	}
	results := map[string]*benchfmt.Result{}
	for reader := benchfmt.NewReader(strings.NewReader(string(out)), "output"); reader.Scan(); {
		if r, ok := reader.Result().(*benchfmt.Result); ok {
			results[strings.TrimPrefix(r.Name.String(), "Child/")] = r.Clone()
		}
	}
	for name, unit := range map[string]string{
		"claims=redelivered": "claims/s", "claims=hot-key": "claims/s", "claims=new-3": "claims/s", "claims=batch": "claims/s",
		"callers=1": "records/s", "callers=16-3": "records/s",
	} {
		r, ok := results["heap/"+name]
		if !ok {
			t.Fatalf("no result for %s in %v", name, slices.Sorted(maps.Keys(results)))
		}
		seconds, _ := r.Value("sec/op")
		rate, _ := r.Value(unit)
		entries, _ := r.Value("entries")
		// A map entry has a key of 48 bytes, a string header and a Record of 64 bytes, at a load above 7/16.
		bytes, _ := r.Value("B/entry")
		// Benchmarks print four digits.
		if !scalar.EqualWithinRel(seconds*rate, 1, 0.01) || entries != 10_000 || bytes < 128 || bytes > 250 {
			t.Errorf("%s: %v", name, r.Values)
		}
	}
	if _, ok := results["own-clock/claims=new"].Value("B/entry"); ok {
		t.Error("a store without OnHeap has an entry size")
	}
	if results["own-clock/claims=batch"] != nil {
		t.Error("a store without batches has a result for them")
	}
	if results["own-clock/claims=hot-key"] != nil {
		t.Error("a store without OnHeap has a result for a hot key")
	}
	if t.Failed() {
		t.Logf("%s", out)
	}
}
