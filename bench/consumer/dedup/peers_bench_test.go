package dedup_test

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/maypok86/otter/v2"
	"github.com/puzpuzpuz/xsync/v4"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
	"github.com/keyspread/keyspread/bench/consumer/dedup/hot"
)

// storeClaimer adapts a dedup.Store to the benchmark.
type storeClaimer struct{ store dedup.Store }

func (o *storeClaimer) claim(key dedup.Key, _ string, now dedup.Time) (bool, error) {
	claim, err := o.store.Claim(context.Background(), key, now)
	return claim.Outcome == dedup.Claimed, err
}

var claimsPool = sync.Pool{New: func() any { return new([]dedup.Claim) }}

func (o *storeClaimer) claimBatch(keys []dedup.Key, now dedup.Time, won []bool) error {
	pooled := claimsPool.Get().(*[]dedup.Claim)
	defer claimsPool.Put(pooled)
	for len(*pooled) < len(keys) {
		*pooled = append(*pooled, dedup.Claim{})
	}
	claims := (*pooled)[:len(keys)]
	if err := o.store.(dedup.BatchStore).ClaimBatch(context.Background(), keys, now, claims); err != nil {
		return err
	}
	for i := range claims {
		won[i] = claims[i].Outcome == dedup.Claimed
	}
	return nil
}

func claimHot(tb testing.TB, s *stream) claimer {
	table, err := hot.New(hot.Options{Lifetimes: s.lifetimes()})
	if err != nil {
		tb.Fatal(err)
	}
	return &storeClaimer{table}
}

// sweptReference is the reference, which holds expired records until it is swept.
type sweptReference struct {
	*storeClaimer
	reference *dedup.Reference
}

func (s sweptReference) sweep(now dedup.Time) { s.reference.Sweep(now) }

func claimReference(tb testing.TB, s *stream) claimer {
	reference, err := dedup.NewReference(s.lifetimes())
	if err != nil {
		tb.Fatal(err)
	}
	return sweptReference{&storeClaimer{reference}, reference}
}

// The third-party maps do less work than a Store: they keep only an expiry, with no token, outcome
// or result. They keep the full ID, but as a shared string that they need not copy.

// A syncMap adds expiry to sync.Map by checking on access and sweeping.
type syncMap struct {
	m   sync.Map
	ttl dedup.Time
}

func (s *syncMap) claim(_ dedup.Key, id string, now dedup.Time) (bool, error) {
	end, found := s.m.Load(id) // avoids allocating on a hit
	if !found {
		if end, found = s.m.LoadOrStore(id, now+s.ttl); !found {
			return true, nil
		}
	}
	for {
		if !dedup.Expired(end.(dedup.Time), now) {
			return false, nil
		}
		if s.m.CompareAndSwap(id, end, now+s.ttl) {
			return true, nil
		}
		if end, found = s.m.LoadOrStore(id, now+s.ttl); !found {
			return true, nil
		}
	}
}

func (s *syncMap) sweep(now dedup.Time) {
	s.m.Range(func(id, end any) bool {
		if dedup.Expired(end.(dedup.Time), now) {
			s.m.CompareAndDelete(id, end)
		}
		return true
	})
}

func claimSyncMap(_ testing.TB, s *stream) claimer { return &syncMap{ttl: s.ttl()} }

// An xsyncMap is like syncMap but uses puzpuzpuz/xsync.
type xsyncMap struct {
	m   *xsync.Map[string, dedup.Time]
	ttl dedup.Time
}

func (x *xsyncMap) claim(_ dedup.Key, id string, now dedup.Time) (bool, error) {
	if end, found := x.m.Load(id); found && !dedup.Expired(end, now) {
		return false, nil
	}
	won := false
	x.m.Compute(id, func(end dedup.Time, found bool) (dedup.Time, xsync.ComputeOp) {
		if won = !found || dedup.Expired(end, now); won {
			return now + x.ttl, xsync.UpdateOp
		}
		return end, xsync.CancelOp
	})
	return won, nil
}

func (x *xsyncMap) sweep(now dedup.Time) {
	x.m.Range(func(id string, end dedup.Time) bool {
		if dedup.Expired(end, now) {
			x.m.Compute(id, func(end dedup.Time, found bool) (dedup.Time, xsync.ComputeOp) {
				if found && dedup.Expired(end, now) {
					return 0, xsync.DeleteOp
				}
				return end, xsync.CancelOp
			})
		}
		return true
	})
}

func claimXsync(_ testing.TB, s *stream) claimer {
	return &xsyncMap{m: xsync.NewMap[string, dedup.Time](), ttl: s.ttl()}
}

// An otterCache uses otter's own expiry. It has no size limit, because eviction would let
// duplicates through.
type otterCache struct {
	c     *otter.Cache[string, dedup.Time]
	clock *otterClock
}

type otterClock struct{ now atomic.Int64 }

func (c *otterClock) NowNano() int64                      { return c.now.Load() }
func (c *otterClock) Tick(time.Duration) <-chan time.Time { return nil }

func (o *otterCache) setTime(now dedup.Time) {
	for {
		old := o.clock.now.Load()
		if old >= int64(now) || o.clock.now.CompareAndSwap(old, int64(now)) {
			return
		}
	}
}

func (o *otterCache) claim(_ dedup.Key, id string, now dedup.Time) (bool, error) {
	_, won := o.c.SetIfAbsent(id, now)
	return won, nil
}

func claimOtter(tb testing.TB, s *stream) claimer {
	clock := new(otterClock)
	c, err := otter.New(&otter.Options[string, dedup.Time]{
		Clock:            clock,
		ExpiryCalculator: otter.ExpiryCreating[string, dedup.Time](time.Duration(s.ttl())),
	})
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { c.StopAllGoroutines() })
	return &otterCache{c, clock}
}
