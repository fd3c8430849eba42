package dedup_test

import (
	"context"
	"errors"
	"path/filepath"
	"testing"
	"time"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
	"github.com/keyspread/keyspread/bench/consumer/dedup/bolt"
)

func TestDoAtMostOnce(t *testing.T) {
	const start, ttl = dedup.Time(time.Second), time.Hour
	unknown := dedup.ErrUnknownOutcome
	for name, row := range map[string]struct {
		ttl, age                  time.Duration
		origin                    dedup.Time
		crashed, failOpen, closed bool
		want                      error
	}{
		"at the end of the TTL": {ttl: ttl, origin: start, age: ttl},
		"after the TTL":         {ttl: ttl, origin: start, age: ttl + 1, want: unknown},
		"no origin":             {ttl: ttl, want: unknown},
		"no origin and no TTL":  {age: 1000 * ttl},
		"expired claim":         {crashed: true, age: ttl, want: unknown},
		"fail-open":             {failOpen: true, want: unknown},
		"fail-open, store down": {failOpen: true, closed: true, want: dedup.ErrStoreDown},
	} {
		t.Run(name, func(t *testing.T) {
			check := func(err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			lifetimes := dedup.Lifetimes{Lease: time.Minute, TTL: row.ttl}
			store, err := bolt.Open(filepath.Join(t.TempDir(), "claims"), bolt.Options{Lifetimes: lifetimes})
			check(err)
			defer store.Close()
			key, now, policy := dedup.Key("p"), start.Add(row.age), dedup.FailClosed
			if row.crashed {
				_, err := store.Claim(t.Context(), key, start)
				check(err)
			}
			if row.failOpen {
				policy = dedup.FailOpen
			}
			if row.closed {
				check(store.Close())
			}
			guard, err := dedup.NewGuard(store, policy, func() dedup.Time { return now })
			check(err)
			calls := 0
			effect := func(context.Context, dedup.Token) ([]byte, error) { calls++; return nil, nil }
			for range 2 { // A refusal must not delete the evidence for the next one.
				verdict, _, err := guard.DoAtMostOnce(t.Context(), key, row.origin, effect)
				if ok := row.want == nil; !errors.Is(err, row.want) || verdict.Acknowledge() != ok || (calls > 0) != ok {
					t.Fatalf("got %s, %d calls, error %v; want error %v", verdict, calls, err, row.want)
				}
				now = now.Add(2 * time.Minute)
			}
			if verdict, _, err := guard.Do(t.Context(), key, effect); !verdict.Acknowledge() || calls != 1 {
				t.Errorf("Do: got %s, %d calls, error %v; want 1 call", verdict, calls, err)
			}
		})
	}
}
