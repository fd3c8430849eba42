package dedup_test

import (
	"context"
	"math/rand/v2"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/bolt"
	"github.com/keyspread/keyspread/bench/dedup/filter"
	"github.com/keyspread/keyspread/bench/dedup/memory"
	"github.com/keyspread/keyspread/bench/testsupport/servertest"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
)

// during runs a consumer while fault executes, then drains the queue. It adds the consumer's
// events to r.
func during(t *testing.T, c *consumer, r *record, seed uint64, fault func(rng *rand.Rand)) {
	t.Helper()
	c.report, c.retryComplete = r.add, true
	working, stop := context.WithCancel(t.Context())
	q := &queue{rng: rand.New(rand.NewPCG(seed, 99)), limit: 1 << 30, report: c.report}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		c.work(working, q, seed)
	}()
	fault(rand.New(rand.NewPCG(seed, 1)))
	q.mu.Lock()
	q.limit = 0
	q.acked = nil
	q.mu.Unlock()
	select {
	case <-ended: // the queue is empty
	case <-time.After(time.Minute):
		t.Error("messages are still unacknowledged one minute after the fault")
	}
	stop()
	<-ended
	if open, _ := r.split(); len(open) > 0 {
		t.Errorf("%d keys were never acknowledged, e.g. %s", len(open), open[0])
	}
	r.check(t)
	t.Logf("%d keys, %d completed, %d skipped, %d calls failed, %d claims lost, %d effects repeated after a lease",
		len(r.keys), r.counts[completed], r.counts[skipped], r.counts[failed], r.counts[lost], r.repeats)
	if r.counts[completed] == 0 {
		t.Error("nothing was completed")
	}
}

// This kills and restarts the server under a fail-closed consumer. No completion may be lost, and
// every message must eventually be applied.
func TestOutage(t *testing.T) {
	testmode.SkipUnlessLong(t)
	const outages = 4
	for _, store := range []string{"redis", "postgres"} {
		t.Run(store, func(t *testing.T) {
			seed := testmode.Seed(t)
			var server *servertest.Server
			if store == "redis" {
				server = servertest.NewRedis(t, "--appendonly", "yes", "--appendfsync", "always")
			} else {
				server = servertest.NewPostgres(t)
				migrate(t, server.Address())
			}
			a := consumerConfig{Store: store, Address: server.Address()}
			c, err := openConsumer(t.Context(), a)
			if err != nil {
				t.Fatal(err)
			}
			r := newRecord(faultLease)
			during(t, c, r, seed, func(rng *rand.Rand) {
				for range outages {
					time.Sleep(time.Duration(20+rng.IntN(80)) * time.Millisecond)
					server.Kill()
					time.Sleep(time.Duration(10+rng.IntN(50)) * time.Millisecond)
					server.Restart()
				}
				time.Sleep(50 * time.Millisecond)
			})
			if r.counts[failed] == 0 {
				t.Error("no call failed during the outage")
			}
			verify(t, a, r)
		})
	}
}

// longLease never expires during a test, so no effect may be repeated.
const longLease = time.Hour

// once fails the test if an effect was repeated at all.
func once(t *testing.T, r *record) {
	t.Helper()
	if r.repeats != 0 || r.counts[lost] != 0 {
		t.Errorf("%d effects repeated, %d claims lost", r.repeats, r.counts[lost])
	}
}

func openBolt(t *testing.T, path string) *bolt.Store {
	t.Helper()
	store, err := bolt.Open(path, bolt.Options{Lifetimes: dedup.Lifetimes{Lease: longLease}, NoSync: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = store.Close() })
	return store
}

func newMemory(t *testing.T) *memory.Table {
	t.Helper()
	return newRounding(t, dedup.Lifetimes{Lease: longLease, TTL: longLease})
}

// Flushing the hot tier under load must not cause duplicates.
func TestHotFlush(t *testing.T) {
	seed := testmode.Seed(t)
	table := newMemory(t)
	store, err := dedup.NewTwoTier(table, openBolt(t, filepath.Join(t.TempDir(), "claims")), dedup.TwoTierOptions{
		Claims: dedup.ClaimsDurable, HotTTL: longLease,
	})
	if err != nil {
		t.Fatal(err)
	}
	r := newRecord(longLease)
	during(t, &consumer{store: store, now: wallClock}, r, seed, func(rng *rand.Rand) {
		for range 40 {
			time.Sleep(time.Duration(rng.IntN(10)) * time.Millisecond)
			table.Flush()
		}
	})
	once(t, r)
}

// With ClaimsHot, completions must survive losing the hot tier and the filter, whether or not the
// filter has been rebuilt.
func TestHotOwnerRestart(t *testing.T) {
	seed := testmode.Seed(t)
	durable := openBolt(t, filepath.Join(t.TempDir(), "claims"))
	r := newRecord(longLease)
	next, restarts := 0, 6
	if testmode.Quick() {
		restarts = 3
	}
	for restart := range restarts {
		set, err := filter.NewBloom(filter.BloomOptions{Keys: 100_000, Rate: 0.01, Seed: [16]byte{1}})
		if err != nil {
			t.Fatal(err)
		}
		warm := filter.NewWarm(set)
		if restart%2 == 0 {
			if err := warm.Rebuild(t.Context(), durable.Keys(t.Context())); err != nil {
				t.Fatal(err)
			}
		}
		store, err := dedup.NewTwoTier(newMemory(t), durable, dedup.TwoTierOptions{
			Claims: dedup.ClaimsHot, HotTTL: longLease, Filter: warm,
		})
		if err != nil {
			t.Fatal(err)
		}
		c := &consumer{store: store, now: wallClock, report: r.add}
		_, acked := r.split()
		q := &queue{rng: rand.New(rand.NewPCG(seed, uint64(restart))), acked: acked, next: next, limit: next + 200,
			report: r.add}
		// Deliver new keys and redeliver all earlier ones.
		q.open = append(q.open, acked...)
		c.work(t.Context(), q, seed)
		next += 200
	}
	r.check(t)
	once(t, r)
	if open, acked := r.split(); len(open) != 0 || len(acked) != next {
		t.Errorf("%d keys open, %d acknowledged, want 0 and %d", len(open), len(acked), next)
	}
}

// A setBackStore passes on the times of a clock that is set back between calls. A reading from before two steps would
// be more than a lease ahead of the others, which no store can tell from an expired lease.
type setBackStore struct {
	dedup.Store
	mu     sync.RWMutex
	behind dedup.Time
}

func (s *setBackStore) setBack(by dedup.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.behind += by
}

func (s *setBackStore) Claim(ctx context.Context, key dedup.Key, now dedup.Time) (dedup.Claim, error) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.Store.Claim(ctx, key, now-s.behind)
}

func (s *setBackStore) Complete(
	ctx context.Context, key dedup.Key, token dedup.Token, result []byte, now dedup.Time,
) error {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.Store.Complete(ctx, key, token, result, now-s.behind)
}

// Setting the clock back by up to an hour must not cause duplicates.
func TestClockBackwards(t *testing.T) {
	for name, open := range map[string]func(t *testing.T) dedup.Store{
		"bolt":   func(t *testing.T) dedup.Store { return openBolt(t, filepath.Join(t.TempDir(), "claims")) },
		"memory": func(t *testing.T) dedup.Store { return newMemory(t) },
		"two tiers": func(t *testing.T) dedup.Store {
			store, err := dedup.NewTwoTier(newMemory(t), openBolt(t, filepath.Join(t.TempDir(), "claims")), dedup.TwoTierOptions{
				Claims: dedup.ClaimsDurable, HotTTL: longLease,
			})
			if err != nil {
				t.Fatal(err)
			}
			return store
		},
	} {
		t.Run(name, func(t *testing.T) {
			seed := testmode.Seed(t)
			r := newRecord(longLease)
			store := &setBackStore{Store: open(t)}
			c := &consumer{store: store, now: wallClock}
			during(t, c, r, seed, func(rng *rand.Rand) {
				for range 30 {
					time.Sleep(time.Duration(rng.IntN(8)) * time.Millisecond)
					store.setBack(dedup.Time(rng.Int64N(int64(time.Hour))))
				}
			})
			once(t, r)
		})
	}
}
