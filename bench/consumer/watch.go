package consumer

import (
	"context"
	"fmt"
	"hash/maphash"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/keyspread/keyspread/bench/dedup"
)

// reportInterval is the time between two warnings of the same kind about one partition.
const reportInterval = 10 * time.Second

// handlerStep is the only step that can have an effect.
const handlerStep = "the handler"

// A step is the call that a job is making, which could block.
type step struct {
	mu     sync.Mutex
	what   string // empty if there is no call
	record Record

	// The watchdog sets these, so that a quick call does not read the clock.
	seen, reported time.Time
}

// enter tells the watchdog what the job is about to call.
func (s *step) enter(r Record, what string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.what = what
	s.record = r
	s.seen = time.Time{}
	s.reported = time.Time{}
}

func (s *step) leave() { s.enter(Record{}, "") }

// check returns the call if it has taken longer than limit, and was not reported recently. Otherwise what is empty.
func (s *step) check(limit time.Duration) (r Record, what string, took time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.seen.IsZero() {
		s.seen = time.Now()
	}
	took = time.Since(s.seen)
	if s.what == "" || took < limit || time.Since(s.reported) < reportInterval {
		return Record{}, "", 0
	}
	s.reported = time.Now()
	return s.record, s.what, took
}

// watch reports each call that takes longer than c.slow, until ctx ends. A timeout alone would not do, because
// a call can ignore its context.
func (c *consumer) watch(ctx context.Context) {
	interval := min(c.slow/4, time.Second/4)
	every(ctx, max(interval, time.Millisecond), func() {
		for _, j := range c.scheduler.runningJobs() {
			record, what, took := j.step.check(c.slow)
			if what == "" {
				continue
			}
			if took < c.Timeout {
				c.listWait(j, record, time.Time{}, false)
			} else { // The call ignores its context, so it can outlast its claim.
				c.listWait(j, record, j.began, what == handlerStep)
			}
			err := fmt.Errorf("still waiting for %s after %s", what, took.Round(time.Millisecond))
			j.queue.slowLog.Do(func() { c.log(slog.LevelWarn, "record is waiting", record.Record, "error", err) })
			if c.Hook != nil {
				c.Hook.OnEvent(Event{Kind: Waiting, Record: record, Elapsed: time.Since(j.began), Err: err})
			}
		}
	})
}

// sweep deletes the expired records of the store until ctx ends.
func (c *consumer) sweep(ctx context.Context) {
	every(ctx, min(sweepInterval, max(c.Handler.lifetimes.TTL, time.Second)), func() {
		bounded, cancel := context.WithTimeout(ctx, sweepInterval)
		defer cancel()
		if _, err := dedup.Sweep(bounded, c.Handler.store, dedup.Now()); err != nil && ctx.Err() == nil {
			c.Logger.Warn("sweeping the dedup store failed", "error", err)
		}
	})
}

// checkStore warns of unsafe settings of the store. A store that is down at the start is checked once it is back.
func (c *consumer) checkStore(ctx context.Context) {
	ctx, done := context.WithCancel(ctx)
	defer done()
	var failure sync.Once
	every(ctx, time.Second, func() {
		bounded, cancel := context.WithTimeout(ctx, storeTimeout)
		defer cancel()
		risks, err := dedup.Risks(bounded, c.Handler.store)
		for _, risk := range risks {
			c.Logger.Warn("the dedup store can lose keys, so records can be processed twice", "risk", risk)
		}
		if err == nil {
			done()
		} else if ctx.Err() == nil {
			failure.Do(func() { c.Logger.Warn("checking the dedup store failed", "error", err) })
		}
	})
}

// watchHotTier logs the start and the end of each outage of a hot tier. No record fails then, so nothing else would.
func (c *consumer) watchHotTier(ctx context.Context) {
	down := false
	every(ctx, time.Second, func() {
		bounded, cancel := context.WithTimeout(ctx, storeTimeout)
		defer cancel()
		err := dedup.CheckHotTier(bounded, c.Handler.store)
		switch {
		case ctx.Err() != nil:
		case err != nil && !down:
			c.Logger.Warn("the hot tier of the dedup store is failing; the durable tier answers, which can be slower", "error", err)
		case err == nil && down:
			c.Logger.Info("the hot tier of the dedup store has recovered")
		}
		down = err != nil
	})
}

// sweepInterval is the longest time between two sweeps, and the longest sweep.
const sweepInterval = time.Minute

// every calls f now and then once per interval, until ctx ends.
func every(ctx context.Context, interval time.Duration, f func()) {
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for ctx.Err() == nil {
		f()
		select {
		case <-ctx.Done():
		case <-ticker.C:
		}
	}
}

// recentValues remembers the values of recently processed dedup keys. The store cannot tell a duplicate from
// another event with the same dedup key, so this is the only sign of a key that is too coarse.
//
// Each slot has 32 bits of the hash of a dedup key, and 32 bits of the hash of the value. A later key replaces it.
type recentValues [1 << 14]atomic.Uint64

var hashSeed = maphash.MakeSeed()

func (v *recentValues) find(t *task) (slot *atomic.Uint64, entry uint64) {
	key := maphash.Bytes(hashSeed, t.dedupKey)
	value := maphash.Bytes(hashSeed, t.record.Value)
	return &v[key%uint64(len(v))], key>>32<<32 | value>>32
}

func (v *recentValues) remember(t *task) {
	slot, entry := v.find(t)
	slot.Store(entry)
}

// checkDuplicate warns if a duplicate differs from the record that was processed.
func (c *consumer) checkDuplicate(t *task) {
	slot, entry := c.recent.find(t)
	processed := slot.Load()
	if processed>>32 != entry>>32 || processed == entry {
		return
	}
	c.coarseKeyLog.Do(func() {
		c.log(slog.LevelWarn, "a record was skipped as a duplicate of one with another value; "+
			"check that Config.DedupKey returns the ID of the event, not of its user", &t.record)
	})
}
