package dedup_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/bolt"
	"github.com/keyspread/keyspread/bench/dedup/postgres"
	"github.com/keyspread/keyspread/bench/dedup/redis"
)

// faultLease is short enough for quick takeovers, but longer than processing one message on a busy
// machine.
const faultLease = 250 * time.Millisecond

type consumerConfig struct {
	Store   string // bolt, postgres, postgres-tx, redis or memory
	Address string
	Seed    uint64
	Open    []string // keys that were delivered but not acknowledged
	Acked   []string // acknowledged keys, which are occasionally redelivered
	Next    int      // number of the first new key
	Drain   bool     // exit once every key in Open is acknowledged
}

// A consumer processes messages and reports each step as an event.
type consumer struct {
	store         dedup.Store
	pool          *pgxpool.Pool // set if effects are rows that commit with the claim
	now           func() dedup.Time
	report        func(event)
	retryComplete bool // retry Complete until it succeeds
}

func wallClock() dedup.Time { return dedup.Time(time.Now().UnixNano()) }

// receipt returns a result that identifies its claim.
func receipt(key string, token dedup.Token) string { return fmt.Sprintf("%s/%d", key, token) }

// handle processes a delivery and reports whether to acknowledge it.
func (c *consumer) handle(ctx context.Context, rng *rand.Rand, key string) (ack bool) {
	if c.pool != nil {
		return c.handleInTx(ctx, rng, key)
	}
	requestedAt := time.Now().UnixNano()
	emit := func(kind eventKind, token dedup.Token) {
		c.report(event{kind: kind, key: key, token: uint64(token), start: requestedAt, at: time.Now().UnixNano()})
	}
	claim, err := c.store.Claim(ctx, dedup.Key(key), c.now())
	switch {
	case err != nil:
		emit(failed, 0)
		return false
	case claim.Outcome == dedup.InProgress:
		return false
	case claim.Outcome == dedup.Done:
		if claim.HasResult && claim.Result != nil && string(claim.Result) != receipt(key, claim.Token) {
			emit(corrupt, claim.Token)
		}
		emit(skipped, claim.Token)
		return true
	}
	emit(claimed, claim.Token)
	jitter(rng)
	emit(applied, claim.Token)
	jitter(rng)
	for {
		err = c.store.Complete(ctx, dedup.Key(key), claim.Token, []byte(receipt(key, claim.Token)), c.now())
		if err == nil || errors.Is(err, dedup.ErrLost) || !c.retryComplete || ctx.Err() != nil {
			break
		}
		emit(failed, claim.Token)
		time.Sleep(5 * time.Millisecond)
	}
	switch {
	case errors.Is(err, dedup.ErrLost):
		emit(lost, claim.Token)
	case err != nil:
		emit(failed, claim.Token)
	default:
		emit(completed, claim.Token)
	}
	return err == nil
}

// handleInTx is like handle, but the effect shares the claim's transaction.
func (c *consumer) handleInTx(ctx context.Context, rng *rand.Rand, key string) (ack bool) {
	requestedAt := time.Now().UnixNano()
	emit := func(kind eventKind, token dedup.Token) {
		c.report(event{kind: kind, key: key, token: uint64(token), start: requestedAt, at: time.Now().UnixNano()})
	}
	ack, err := func() (bool, error) {
		tx, err := c.pool.Begin(ctx)
		if err != nil {
			return false, err
		}
		defer func() { _ = tx.Rollback(ctx) }()
		claims := c.store.(*postgres.Store).InTx(tx)
		claim, err := claims.Claim(ctx, dedup.Key(key), c.now())
		if err != nil || claim.Outcome == dedup.InProgress {
			return false, err
		}
		if claim.Outcome == dedup.Done {
			emit(skipped, claim.Token)
			return true, nil
		}
		jitter(rng)
		if _, err := tx.Exec(ctx, "INSERT INTO ledger (key, token) VALUES ($1, $2)", key, int64(claim.Token)); err != nil {
			return false, err
		}
		jitter(rng)
		if err := claims.Complete(ctx, dedup.Key(key), claim.Token, []byte(receipt(key, claim.Token)), c.now()); err != nil {
			return false, err
		}
		if err := tx.Commit(ctx); err != nil {
			return false, err
		}
		emit(completed, claim.Token)
		return true, nil
	}()
	if err != nil {
		emit(failed, 0)
	}
	return ack
}

// jitter randomly sleeps up to 3 ms, so that kills hit every step.
func jitter(rng *rand.Rand) {
	if rng.IntN(2) == 0 {
		time.Sleep(time.Duration(rng.IntN(3000)) * time.Microsecond)
	}
}

// A queue redelivers messages until they are acknowledged, and injects duplicates.
type queue struct {
	mu    sync.Mutex
	rng   *rand.Rand
	open  []string
	acked []string
	next  int
	limit int // exclusive upper bound of new key numbers
	busy  int

	report func(event)
}

func (q *queue) take() (key string, again, more bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.acked) > 0 && q.rng.IntN(8) == 0 {
		return q.acked[q.rng.IntN(len(q.acked))], true, true
	}
	if len(q.open) < 8 && q.next < q.limit {
		key := fmt.Sprintf("payment-%d", q.next)
		q.next++
		q.report(event{kind: delivered, key: key})
		q.open = append(q.open, key)
		if q.rng.IntN(4) == 0 {
			q.open = append(q.open, key) // the producer's retry
		}
	}
	if len(q.open) == 0 {
		return "", false, q.busy > 0
	}
	key, q.open = q.open[0], q.open[1:]
	q.busy++
	return key, false, true
}

func (q *queue) put(key string, ack bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.busy--
	if ack {
		q.acked = append(q.acked, key)
	} else {
		q.open = append(q.open, key)
	}
}

// workers is how many messages a consumer handles at a time.
const workers = 4

// work processes the queue concurrently until it is empty or the context is done.
func (c *consumer) work(ctx context.Context, q *queue, seed uint64) {
	var wg sync.WaitGroup
	for w := range workers {
		wg.Go(func() {
			rng := rand.New(rand.NewPCG(seed, uint64(w)))
			for ctx.Err() == nil {
				key, again, more := q.take()
				if !more {
					return
				}
				ack := false
				if key != "" {
					ack = c.handle(ctx, rng, key)
					if !again {
						q.put(key, ack)
					}
				}
				if !ack {
					time.Sleep(2 * time.Millisecond)
				}
			}
		})
	}
	wg.Wait()
}

func openConsumer(ctx context.Context, a consumerConfig) (*consumer, error) {
	c := &consumer{now: wallClock}
	var err error
	switch a.Store {
	case "bolt":
		c.store, err = bolt.Open(a.Address,
			bolt.Options{Lifetimes: dedup.Lifetimes{Lease: faultLease}, LockTimeout: 20 * time.Second})
	case "redis":
		client, dialErr := redis.Dial(a.Address)
		if dialErr != nil {
			return nil, dialErr
		}
		c.store, err = redis.New(client, redis.Options{Lifetimes: dedup.Lifetimes{Lease: faultLease, TTL: time.Hour}})
	case "postgres", "postgres-tx":
		pool, poolErr := pgxpool.New(ctx, a.Address)
		if poolErr != nil {
			return nil, poolErr
		}
		c.store, err = postgres.New(pool, postgres.Options{Lifetimes: dedup.Lifetimes{Lease: faultLease}})
		if a.Store == "postgres-tx" {
			c.pool = pool
		}
	case "memory":
		c.store, err = dedup.NewReference(dedup.Lifetimes{Lease: faultLease})
	default:
		err = fmt.Errorf("store %q", a.Store)
	}
	return c, err
}

// consumerProcess is the environment variable that marks a child process.
const consumerProcess = "KEYSPREAD_DEDUP_CONSUMER"

// TestConsumerProcess is the main function of the consumer subprocess. It reads a consumerConfig
// from standard input, writes events to standard output, and runs until killed.
func TestConsumerProcess(t *testing.T) {
	if os.Getenv(consumerProcess) == "" {
		return
	}
	var a consumerConfig
	if err := json.NewDecoder(os.Stdin).Decode(&a); err != nil {
		t.Fatal(err)
	}
	c, err := openConsumer(t.Context(), a)
	if err != nil {
		t.Fatal(err)
	}
	// A small write to a pipe is atomic.
	c.report = func(e event) { _, _ = os.Stdout.WriteString(e.String()) }
	q := &queue{rng: rand.New(rand.NewPCG(a.Seed, 99)), open: a.Open, acked: a.Acked, next: a.Next, limit: 1 << 30,
		report: c.report}
	if a.Drain {
		q.limit, q.acked = 0, nil
	}
	var connecting sync.WaitGroup
	for range workers { // connect first, so that kills do not all hit connection setup
		connecting.Go(func() {
			if _, _, err := c.store.Peek(t.Context(), dedup.Key("-"), wallClock()); err != nil {
				t.Error(err)
			}
		})
	}
	connecting.Wait()
	c.report(event{kind: ready, key: "-"})
	c.work(t.Context(), q, a.Seed)
}
