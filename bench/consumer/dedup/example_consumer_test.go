package dedup_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
	"github.com/keyspread/keyspread/bench/consumer/dedup/bolt"
	"github.com/keyspread/keyspread/bench/consumer/dedup/hot"
)

// A transfer is a message of the topic.
type transfer struct{ ID, Amount string }

// transfers is a consumer that charges each transfer once.
type transfers struct {
	fast    *hot.Table
	durable *bolt.Store
	guard   *dedup.Guard
	key     dedup.Fields
	charge  func(ctx context.Context, p transfer, token dedup.Token) (receipt string, err error)
}

// openTransfers keeps payments in a file forever and caches them for 30 minutes. A charge takes up
// to ten seconds, so a lease of one minute is enough.
func openTransfers(file string) (*transfers, error) {
	const lease, recent = time.Minute, 30 * time.Minute
	key, err := dedup.ParseFields("payment_id")
	if err != nil {
		return nil, err
	}
	fast, err := hot.New(hot.Options{Lifetimes: dedup.Lifetimes{Lease: lease, TTL: recent}})
	if err != nil {
		return nil, err
	}
	durable, err := bolt.Open(file, bolt.Options{Lifetimes: dedup.Lifetimes{Lease: lease}})
	if err != nil {
		return nil, err
	}
	tiers, err := dedup.NewTwoTier(fast, durable, dedup.TwoTierOptions{
		Claims: dedup.ClaimsDurable, HotTTL: recent, Promotion: dedup.PromotionRefreshes, FailurePolicy: dedup.DurableOnly,
	})
	if err != nil {
		return nil, errors.Join(err, durable.Close())
	}
	guard, err := dedup.NewGuard(tiers, dedup.FailClosed, dedup.Now) // prefer delays to duplicates
	if err != nil {
		return nil, errors.Join(err, durable.Close())
	}
	return &transfers{fast: fast, durable: durable, guard: guard, key: key}, nil
}

// handle processes a delivery and reports whether to acknowledge it.
func (c *transfers) handle(ctx context.Context, p transfer) (acknowledge bool) {
	key, err := c.key.Key(func(string) (string, bool) { return p.ID, p.ID != "" })
	if err != nil {
		fmt.Println("quarantine:", err) // delivering it again does not help
		return true
	}
	// The store has no TTL, so the origin of the message is not needed.
	verdict, receipt, err := c.guard.DoAtMostOnce(ctx, key, 0,
		func(ctx context.Context, token dedup.Token) ([]byte, error) {
			ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
			defer cancel()
			receipt, err := c.charge(ctx, p, token)
			return []byte(receipt), err
		})
	if errors.Is(err, dedup.ErrUnknownOutcome) {
		fmt.Println("quarantine:", err) // See package deadletter.
		return true
	}
	fmt.Printf("%s: %s %q\n", p.ID, verdict, receipt)
	if err != nil { // log errors even if the message is acknowledged
		fmt.Println("  error:", err)
	}
	return verdict.Acknowledge()
}

// sweep periodically deletes expired records until ctx ends. The file has no TTL, so it keeps
// everything.
func (c *transfers) sweep(ctx context.Context, every time.Duration) {
	ticker := time.NewTicker(every)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			c.fast.Sweep(dedup.Now())
			if _, err := c.durable.Sweep(ctx, dedup.Now(), 0); err != nil && ctx.Err() == nil {
				fmt.Println("sweep:", err)
			}
		}
	}
}

// run processes deliveries and immediately retries unacknowledged ones. A real consumer would
// pause and seek back.
func (c *transfers) run(ctx context.Context, deliveries []transfer) {
	for len(deliveries) > 0 && ctx.Err() == nil {
		if !c.handle(ctx, deliveries[0]) {
			deliveries = append(deliveries, deliveries[0])
		}
		deliveries = deliveries[1:]
	}
}

// This payment consumer has two tiers, periodic sweeps and a graceful shutdown. The bank fails
// once, and two payments are delivered twice.
func Example_consumer() {
	dir, err := os.MkdirTemp("", "payments")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	consumer, err := openTransfers(filepath.Join(dir, "claims.db"))
	if err != nil {
		log.Fatal(err)
	}
	failures := 1
	consumer.charge = func(_ context.Context, p transfer, token dedup.Token) (string, error) {
		if p.ID == "p2" && failures > 0 {
			failures--
			return "", errors.New("the bank is closed") // nothing was charged
		}
		return "charged " + p.Amount, nil
	}

	ctx, stop := context.WithCancel(context.Background()) // use signal.NotifyContext in production
	var work sync.WaitGroup
	work.Go(func() { consumer.sweep(ctx, time.Hour) })
	work.Go(func() {
		defer stop()
		consumer.run(ctx, []transfer{{"p1", "10 EUR"}, {"p2", "20 EUR"}, {"p1", "10 EUR"}, {"", "30 EUR"}})
	})
	work.Wait() // wait for running calls
	if err := consumer.durable.Close(); err != nil {
		log.Fatal(err)
	}

	// After a restart the hot tier is empty, but the file has the records.
	consumer, err = openTransfers(filepath.Join(dir, "claims.db"))
	if err != nil {
		log.Fatal(err)
	}
	consumer.run(context.Background(), []transfer{{"p2", "20 EUR"}})
	if err := consumer.durable.Close(); err != nil {
		log.Fatal(err)
	}
	// Output:
	// p1: applied "charged 10 EUR"
	// p2: wait ""
	//   error: apply 027032: the bank is closed
	// p1: skipped "charged 10 EUR"
	// quarantine: the message has no field payment_id, which the dedup key requires
	// p2: applied "charged 20 EUR"
	// p2: skipped "charged 20 EUR"
}
