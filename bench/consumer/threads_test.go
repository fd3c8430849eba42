package consumer_test

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/consumer"
	"github.com/keyspread/keyspread/bench/dedup"
)

// byUser returns the IDs from number from up to number to, in a partition with the given number of record keys.
func byUser(partition int32, users, from, to int) (ids []string) {
	for i := from; i < to; i++ {
		user := rand.New(rand.NewPCG(1, uint64(i))).IntN(users)
		ids = append(ids, fmt.Sprintf("%d/%d:%d", partition, user, i))
	}
	return ids
}

// assertKeyOrder checks that got has the IDs of want, and has those of each record key in the same order.
func assertKeyOrder(tb testing.TB, got, want []string) {
	tb.Helper()
	group := func(ids []string) map[string][]string {
		groups := map[string][]string{}
		for _, id := range ids {
			user, _, _ := strings.Cut(id, ":")
			groups[user] = append(groups[user], id)
		}
		return groups
	}
	assert.DeepEqual(tb, group(got), group(want))
}

func (c *cluster) threaded(threads int, store dedup.Store, handle handleFunc) consumer.Config {
	config := c.config(atLeastOnce(store, handle))
	config.Concurrency = threads
	return config
}

func TestThreadsKeepKeyOrderThroughRetries(t *testing.T) {
	t.Parallel()
	const threads = 8
	c := newCluster(t, 2)
	ids := [][]string{byUser(0, 20, 0, 500), byUser(1, 20, 0, 500)}
	c.produce(0, ids[0]...)
	c.produce(1, ids[1]...)
	var running atomic.Int32
	var failed sync.Map
	allBusy, signalAllBusy := context.WithCancel(t.Context())
	config := c.threaded(threads, newTable(t), func(ctx context.Context, r consumer.Record) error {
		n := running.Add(1)
		defer running.Add(-1)
		assert.Check(t, n <= threads)
		if n == threads {
			signalAllBusy()
		}
		<-allBusy.Done()
		if _, again := failed.LoadOrStore(idOf(r.Record), true); !again && r.Offset%7 == 0 {
			return errBusy
		}
		return c.send(ctx, r)
	})
	config.Attempts = 2
	c.start(config)
	c.awaitCommit(0, 500)
	c.awaitCommit(1, 500)
	assertKeyOrder(t, c.sent(), slices.Concat(ids...))
	assert.Equal(t, len(c.eventsOf(consumer.Retry)), 2*72)
}

func TestNullKeysHaveNoOrderButEmptyKeysDo(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	for i, key := range [][]byte{{}, {}, nil, nil, nil} {
		r := c.record(0, fmt.Sprint(i))
		r.Key = key
		c.produceRecords(r)
	}
	released, release := context.WithCancel(t.Context())
	c.start(c.threaded(3, newTable(t), func(ctx context.Context, r consumer.Record) error {
		if r.Offset == 0 || r.Offset == 2 {
			<-released.Done()
		}
		return c.send(ctx, r)
	}))
	c.awaitSent(2)
	assert.DeepEqual(t, c.sent(), []string{"3", "4"})
	release()
	c.awaitCommit(0, 5)
}

// The first call ignores its context. Its lease expires, and the member even loses and regains the partition.
func TestKeyWaitsForAHandlerThatTimedOut(t *testing.T) {
	t.Parallel()
	c, store := newCluster(t, 1), newStore(t)
	c.produce(0, "b:0", "a:1", "a:2", "b:3")
	released, release := context.WithCancel(t.Context())
	var hung atomic.Bool
	config := c.threaded(4, store, func(ctx context.Context, r consumer.Record) error {
		if idOf(r.Record) == "a:1" && !hung.Swap(true) {
			<-released.Done()
			return ctx.Err()
		}
		return c.send(ctx, r)
	})
	config.Attempts, config.Timeout, config.GracePeriod = 2, 20*time.Millisecond, time.Millisecond
	var assignments atomic.Int32
	config.OnAssignment = func(partitions map[string][]int32, _ bool) { assignments.Add(int32(len(partitions))) }
	c.start(config)
	c.awaitLog(`offset=1 error="still waiting for the handler after`, 1)
	c.awaitSent(2)
	c.awaitCommit(0, 1)
	store.expireLeases()
	c.expel()
	c.await("the second assignment", func() bool { return assignments.Load() == 2 })
	c.produce(0, "b:4")
	c.awaitSent(3)
	assert.DeepEqual(t, c.sent(), []string{"b:0", "b:3", "b:4"})
	assert.Equal(t, c.committed(0), int64(1))
	release()
	c.awaitCommit(0, 5)
	assert.DeepEqual(t, c.sent()[3:], []string{"a:1", "a:2"})
}

// A member that crashed has left more claims than this one has threads.
func TestWaitingForAClaimFreesTheThread(t *testing.T) {
	t.Parallel()
	c, store := newCluster(t, 1), newStore(t)
	claimed := []string{"a:0", "b:1", "c:2"}
	for _, id := range claimed {
		_, err := store.Claim(t.Context(), storedKey(id), dedup.Now())
		assert.NilError(t, err)
	}
	ids := append(claimed, "a:3", "d:4")
	c.produce(0, ids...)
	var running atomic.Int32
	c.start(c.threaded(1, store, func(ctx context.Context, r consumer.Record) error {
		assert.Check(t, running.Add(1) == 1)
		defer running.Add(-1)
		time.Sleep(10 * time.Millisecond)
		return c.send(ctx, r)
	}))
	c.awaitSent(1)
	c.awaitWaits(dedup.ErrInProgress, 10)
	assert.DeepEqual(t, c.sent(), []string{"d:4"})
	assert.Equal(t, c.committed(0), int64(0))
	store.expireLeases()
	c.awaitCommit(0, 5)
	assertKeyOrder(t, c.sent(), ids)
}

// A lockedStore holds up each repeated claim of a key that is in progress, as a row lock would.
type lockedStore struct {
	dedup.Store
	tried    sync.Map
	blocked  atomic.Int32
	unlocked context.Context
}

func (s *lockedStore) Claim(ctx context.Context, key dedup.Key, now dedup.Time) (dedup.Claim, error) {
	if bytes.Contains(key, []byte("locked")) {
		if _, again := s.tried.LoadOrStore(string(key), true); !again {
			return dedup.Claim{Outcome: dedup.InProgress}, nil
		}
		s.blocked.Add(1)
		<-s.unlocked.Done()
	}
	return s.Store.Claim(ctx, key, now)
}

func TestTriesForLockedKeysLeaveThreadsForOthers(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	unlocked, unlock := context.WithCancel(t.Context())
	store := &lockedStore{Store: newTable(t), unlocked: unlocked}
	for i := range 8 {
		c.produce(0, fmt.Sprint("locked", i))
	}
	config := c.threaded(4, store, c.send)
	config.MinBackoff, config.MaxBackoff = 100*time.Millisecond, time.Second
	c.start(config)
	c.awaitWaits(dedup.ErrInProgress, 8)
	time.Sleep(2 * config.MinBackoff) // lets all of them try again
	c.produce(0, "free")
	c.awaitSent(1)
	assert.Assert(t, store.blocked.Load() <= 2)
	unlock()
	c.awaitCommit(0, 9)
}

func TestThreadsLoseNothingInRebalances(t *testing.T) {
	for name, option := range balancers {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, store := newCluster(t, 4), newTable(t)
			var calls [2]atomic.Int32
			start := func(i int) func() {
				return c.start(c.threaded(4, store, func(ctx context.Context, r consumer.Record) error {
					calls[i].Add(1)
					time.Sleep(time.Duration(r.Offset%5) * time.Millisecond)
					return c.send(ctx, r)
				}), option)
			}
			var ids []string
			produceUntil := func(done func() bool) {
				c.await("calls", func() bool {
					n := len(ids) / 4
					for p := range int32(4) {
						ids = append(ids, byUser(p, 6, n, n+5)...)
						c.produce(p, ids[len(ids)-5:]...)
					}
					return done()
				})
			}
			stopFirst := start(0)
			produceUntil(func() bool { return calls[0].Load() > 20 })
			start(1)
			produceUntil(func() bool { return calls[1].Load() > 20 })
			stopFirst()
			for p := range int32(4) {
				c.awaitCommit(p, int64(len(ids)/4))
			}
			assertKeyOrder(t, c.sent(), ids)
		})
	}
}

// Each fetch has one record of the stalled key. Such a record must not keep the others in memory.
// The test is not parallel, because it measures the heap.
func TestStalledKeyKeepsOnlyItsOwnRecords(t *testing.T) {
	const records, recordBytes = 6000, 10_000
	c := newCluster(t, 1)
	value := bytes.Repeat([]byte("v"), recordBytes)
	var batch []*kgo.Record
	for i := range records {
		r := c.record(0, fmt.Sprintf("%d:%d", i%100, i))
		r.Value = value
		batch = append(batch, r)
	}
	c.produceRecords(batch...)
	released, release := context.WithCancel(t.Context())
	config := c.threaded(4, newTable(t), func(ctx context.Context, r consumer.Record) error {
		if r.Offset == 0 {
			<-released.Done()
		}
		return c.send(ctx, r)
	})
	config.Hook = nil // It keeps the records.
	before := liveHeap()
	c.start(config)
	c.awaitSent(records - records/100)
	assert.Assert(t, liveHeap()-before < records*recordBytes/4)
	assert.Equal(t, c.committed(0), int64(0))
	release()
	c.awaitCommit(0, records)
}

func liveHeap() int64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.GC() // empties the pools
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}
