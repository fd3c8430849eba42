package consumer

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/dedup"
)

// A bank is called by a consumer with 8 threads and the default backoff, on a virtual clock.
type bank struct {
	*consumer
	mu      sync.Mutex
	calls   int
	paid    map[string]time.Time
	offsets map[int32]int64
}

var errDown = Temporary(errors.New("the bank is down"))

// runBank runs a test in which answer gives the result of each call.
func runBank(t *testing.T, answer func(account string) error, test func(*testing.T, *bank), changes ...func(*Config)) {
	synctest.Test(t, func(t *testing.T) {
		store, err := dedup.NewReference(dedup.Lifetimes{Lease: time.Hour, TTL: time.Hour})
		assert.NilError(t, err)
		b := &bank{paid: map[string]time.Time{}, offsets: map[int32]int64{}}
		config := Config{
			Concurrency: 8, Logger: slog.New(slog.DiscardHandler),
			DedupKey: func(_ context.Context, r *kgo.Record) (dedup.Key, error) {
				if bytes.HasPrefix(r.Key, []byte("filtered")) {
					return nil, ErrSkip
				}
				return r.Key, nil
			},
			Handler: AtLeastOnce(store, dedup.FailClosed, func(_ context.Context, r Record) error {
				err := answer(string(r.Key))
				b.mu.Lock()
				defer b.mu.Unlock()
				b.calls++
				if err == nil {
					b.paid[string(r.Key)] = time.Now()
				}
				return err
			}),
		}
		for _, change := range changes {
			change(&config)
		}
		config.setDefaults()
		b.consumer = &consumer{Config: config}
		ctx, cancel := context.WithCancel(t.Context())
		b.scheduler = newScheduler(ctx, config, new(fakeSource), b.process)
		b.passAudit(t, 64)
		defer b.scheduler.running.Wait()
		defer cancel()
		test(t, b)
	})
}

// pay adds one payment for each of n accounts, which are numbered from the partition's next offset on.
func (b *bank) pay(partition int32, name string, n int) {
	var records []*kgo.Record
	for range n {
		offset := b.offsets[partition]
		b.offsets[partition]++
		records = append(records, &kgo.Record{Partition: partition, Offset: offset, Key: fmt.Append(nil, name, offset)})
	}
	b.scheduler.add(records)
}

// during lets time pass, and returns the calls in that time and the accounts that are paid by its end.
func (b *bank) during(d time.Duration) (calls, paid int) {
	b.mu.Lock()
	before := b.calls
	b.mu.Unlock()
	time.Sleep(d)
	synctest.Wait()
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.calls - before, len(b.paid)
}

func TestOutageGetsASteadyLoad(t *testing.T) {
	for name, perSecond := range map[string]int{"a backlog": 1000, "live traffic": 10} {
		t.Run(name, func(t *testing.T) {
			var up time.Time
			answer := func(string) error { return map[bool]error{true: errDown}[time.Now().Before(up)] }
			runBank(t, answer, func(t *testing.T, b *bank) {
				up = time.Now().Add(2 * time.Minute)
				for second := range 100 {
					for p := range int32(6) {
						if b.offsets[p] < 1000 {
							b.pay(p, fmt.Sprint(p, "-"), perSecond)
						}
					}
					calls, _ := b.during(time.Second)
					assert.Assert(t, second < 5 || calls == 20, "%d calls in second %d", calls, second)
				}
				_, paid := b.during(time.Until(up) + b.MaxBackoff*3/2)
				assert.Equal(t, paid, 6000)
			})
		})
	}
}

// With 4 threads and this backoff, a turn comes every 2 s. One turn for each of the 24 partitions would take 48 s.
func TestPartitionsResumeTogether(t *testing.T) {
	const partitions, backoff = 24, 2 * time.Second
	for name, accounts := range map[string]int{"only retries": 2, "retries and canaries": 100} {
		t.Run(name, func(t *testing.T) {
			var up time.Time
			answer := func(string) error { return map[bool]error{true: errDown}[time.Now().Before(up)] }
			runBank(t, answer, func(t *testing.T, b *bank) {
				for outage := 1; outage <= 2; outage++ { // The first recovery must not raise the load of the second outage.
					up = time.Now().Add(10 * time.Minute)
					for p := range int32(partitions) {
						b.pay(p, fmt.Sprint(p, "-"), accounts)
					}
					b.during(9 * time.Minute)
					calls, _ := b.during(time.Minute - time.Nanosecond)
					assert.Assert(t, calls <= int(time.Minute/backoff), calls)
					_, paid := b.during(4 * backoff)
					assert.Equal(t, paid, outage*partitions*accounts)
				}
			}, func(c *Config) { c.Concurrency, c.MinBackoff = 4, backoff })
		})
	}
}

// 200 accounts of partition 0 time out after 2 s each.
func TestHealthyKeysDoNotQueueBehindFailingOnes(t *testing.T) {
	for name, row := range map[string]struct {
		partition int32
		account   string
		wait      time.Duration
	}{
		"on another partition": {1, "good", 0},
		"on that partition":    {0, "good", 2 * time.Second}, // for the canary that is running
		"after one failure":    {1, "flaky", 2*time.Second + 150*time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			var failed sync.Map
			answer := func(account string) error {
				if _, again := failed.LoadOrStore(account, true); account[0] == 'g' || account[0] == 'f' && again {
					return nil
				}
				if account[0] == 's' {
					time.Sleep(2 * time.Second)
				}
				return errDown
			}
			runBank(t, answer, func(t *testing.T, b *bank) {
				b.pay(0, "slow", 200)
				b.during(3 * time.Second)
				for i := range 20 {
					b.pay(row.partition, row.account, 1)
					_, paid := b.during(row.wait)
					assert.Equal(t, paid, i+1)
					b.during(7 * time.Second)
				}
			})
		})
	}
}

// As after a reset, nearly all records need no call, and the others fail. Only the calls are limited.
func TestRecordsWithoutACallNeedNoTurn(t *testing.T) {
	runBank(t, func(string) error { return errDown }, func(t *testing.T, b *bank) {
		for range 100 {
			b.pay(0, "filtered", 19)
			b.pay(0, "failing", 1)
		}
		b.during(5 * time.Second)
		calls, _ := b.during(5 * time.Second)
		assert.Assert(t, calls <= 100, calls)
		assert.Equal(t, len(b.scheduler.checkpoints(nil)[topicPartition{}].unfinished), 99) // None follows the last.
	})
}

// Every fifth account fails four times. Its retries are paid for by the successes, so they need not wait for turns.
func TestSuccessesEarnRetries(t *testing.T) {
	var mu sync.Mutex
	failures := map[string]int{}
	answer := func(account string) error {
		mu.Lock()
		defer mu.Unlock()
		if failures[account]++; account[0] == 'f' && failures[account] <= 4 {
			return errDown
		}
		return nil
	}
	runBank(t, answer, func(t *testing.T, b *bank) { // A backlog earns its credit before the first backoff ends.
		for range 100 {
			b.pay(0, "flaky backlog", 1)
			b.pay(0, "good", 20)
			b.during(0)
		}
		_, paid := b.during(5 * time.Second)
		assert.Equal(t, paid, 2100)
	})
	runBank(t, answer, func(t *testing.T, b *bank) {
		for range 2000 {
			b.pay(0, "good", 4)
			b.pay(0, "flaky", 1)
			b.during(10 * time.Millisecond)
		}
		_, paid := b.during(0)
		assert.Assert(t, paid > 9700, paid) // The last 1.5 s of flaky accounts are still in their backoffs.
	})
}
