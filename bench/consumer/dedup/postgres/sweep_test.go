package postgres_test

import (
	"context"
	"testing"
	"time"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

// A limit of 0 deletes all expired rows, and a negative limit is an error.
func TestSweepLimit(t *testing.T) {
	ctx := context.Background()
	store, pool := open(t, dedup.Lifetimes{Lease: 1, TTL: 10})
	const rows = 25_000 // 2.5 sweep batches
	fill(t, pool, rows)
	if n, err := store.Sweep(ctx, dedup.MaxTime, -1); n != 0 || err == nil {
		t.Errorf("limit -1: %d, %v", n, err)
	}
	for _, row := range []struct{ limit, want int }{{1, 1}, {10_001, 10_001}, {0, rows - 10_002}, {0, 0}} {
		if n, err := store.Sweep(ctx, rows+1, row.limit); err != nil || n != row.want {
			t.Errorf("limit %d: swept %d, %v, want %d", row.limit, n, err, row.want)
		}
	}
	fill(t, pool, rows)
	stopped, cancel := context.WithCancel(ctx)
	cancel()
	if n, err := store.Sweep(stopped, rows+1, 0); n != 0 || err == nil {
		t.Errorf("stopped: %d, %v", n, err)
	}
}

func TestSweepKeepsUnfinishedClaims(t *testing.T) {
	for _, row := range []struct {
		ttl  time.Duration
		now  dedup.Time
		kept bool
	}{{100, 11, true}, {100, 110, true}, {100, 111, false}, {0, 1 << 60, true}} {
		store, _ := open(t, dedup.Lifetimes{Lease: 10, TTL: row.ttl})
		if _, err := store.Claim(t.Context(), dedup.Key("k"), 0); err != nil {
			t.Fatal(err)
		}
		if _, err := store.Sweep(t.Context(), row.now, 0); err != nil {
			t.Fatal(err)
		}
		if got, err := store.Claim(t.Context(), dedup.Key("k"), row.now); err != nil || got.TookOver != row.kept {
			t.Errorf("%+v: got %+v, %v", row, got, err)
		}
	}
}
