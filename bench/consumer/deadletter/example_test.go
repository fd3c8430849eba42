package deadletter_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"time"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/consumer/dedup"
	"github.com/keyspread/keyspread/bench/consumer/dedup/bolt"
)

// A payment is a message of the topic. Version 1 had no currency.
type payment struct {
	ID      string
	Version int
	Amount  string
	Created deadletter.Time
}

// payments is a consumer that charges each payment once. Replays use the same handler and dedup
// store.
type payments struct {
	claims   dedup.Store
	guard    *dedup.Guard
	queue    *deadletter.Queue
	replayer *deadletter.Replayer
	clock    func() deadletter.Time
	provider func(amount string) error
}

// errDown means that nothing was charged. If a charge may have happened, the error must wrap
// dedup.ErrMaybeApplied.
var errDown = errors.New("the payment provider refuses connections")

var classes = deadletter.Classifier{
	{Err: errDown, Class: deadletter.DependencyDown},
	{Err: dedup.ErrMaybeApplied, Class: "unknown-outcome"},
	{Err: dedup.ErrUnknownOutcome, Class: "unknown-outcome"},
}

func openPayments(journal string, claims dedup.Store, clock func() deadletter.Time) (*payments, error) {
	guard, err := dedup.NewGuard(claims, dedup.FailClosed, clock)
	if err != nil {
		return nil, err
	}
	queue, err := deadletter.Open(journal, deadletter.IdempotencyFirst)
	if err != nil {
		return nil, err
	}
	replayer, err := deadletter.NewReplayer(queue, claims, deadletter.ReplayerOptions{
		Actor: "redrive", Clock: clock, Classifier: classes,
		Schemas: &deadletter.Schemas{Versions: []deadletter.Version{{}, {}}}, // version 2 is a breaking change
	})
	if err != nil {
		return nil, errors.Join(err, queue.Close())
	}
	return &payments{claims: claims, guard: guard, queue: queue, replayer: replayer, clock: clock}, nil
}

// consume charges or quarantines a payment. If it returns an error, the payment must be delivered again.
func (c *payments) consume(ctx context.Context, place string, p payment) error {
	charge := func(context.Context, dedup.Token) ([]byte, error) { return nil, c.provider(p.Amount) }
	verdict, _, err := c.guard.DoAtMostOnce(ctx, dedup.Key(p.ID), p.Created, charge)
	switch {
	case verdict.Acknowledge():
		return nil
	case errors.Is(err, dedup.ErrInProgress):
		return err
	}
	// Quarantining is safe even after dedup.ErrUnknownOutcome: the replay archives the record
	// without charging.
	err = c.queue.Move(deadletter.Arrival(place, c.clock(), "payments consumer", deadletter.Failure{
		Class: classes.Classify(err), Service: "payments", Error: err.Error(),
		Origin: p.Created, Retention: c.guard.Retention(),
	}))
	if errors.Is(err, deadletter.ErrDuplicate) { // delivered again before it was acknowledged
		return nil
	}
	return err
}

func (c *payments) redrive(ctx context.Context, place string, p payment) (deadletter.Disposition, error) {
	m := deadletter.Message{Key: dedup.Key(p.ID), Version: p.Version, Payload: []byte(p.Amount)}
	return c.replayer.Replay(ctx, place, m, func(_ context.Context, amount []byte, _ dedup.Token) ([]byte, error) {
		return nil, c.provider(string(amount))
	})
}

// This example quarantines payments during a provider outage, then replays them under a policy.
func Example() {
	dir, err := os.MkdirTemp("", "")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	if err := paymentsOutage(filepath.Join(dir, "payments.journal")); err != nil {
		log.Fatal(err)
	}
	// Output:
	// payments-down approves 4 records
	// payments.dlt/0/0: reprocessed
	// payments.dlt/0/1: already-done
	// payments.dlt/0/2: incompatible
	// payments.dlt/0/3: reprocessed
}

func paymentsOutage(journal string) error {
	ctx := context.Background()
	now := time.Date(2026, 3, 1, 10, 0, 0, 0, time.UTC) // dedup.Now in production
	clock := func() deadletter.Time { return deadletter.Time(now.UnixNano()) }
	lifetimes := dedup.Lifetimes{Lease: time.Minute, TTL: 24 * time.Hour}
	claims, err := bolt.Open(filepath.Join(filepath.Dir(journal), "claims.db"), bolt.Options{Lifetimes: lifetimes})
	if err != nil {
		return err
	}
	defer claims.Close()
	c, err := openPayments(journal, claims, clock)
	if err != nil {
		return err
	}
	defer c.queue.Close()

	c.provider = func(string) error { return errDown }
	batch := []payment{
		{"p-1", 2, "EUR 12", clock()}, {"p-2", 2, "EUR 7", clock()},
		{"p-3", 1, "30", clock()}, {"p-4", 2, "USD 5", clock()},
	}
	for i, p := range batch {
		now = now.Add(time.Minute)
		if err := c.consume(ctx, fmt.Sprintf("payments.dlt/0/%d", i), p); err != nil {
			return err
		}
	}

	c.provider = func(string) error { return nil }
	now = now.Add(time.Hour)
	if err := c.consume(ctx, "", batch[1]); err != nil { // a delayed retry
		return err
	}
	down := time.Date(2026, 3, 1, 10, 0, 0, 0, time.UTC)
	approved, err := c.queue.ApproveBy(&deadletter.Policy{
		Name: "payments-down", ApprovedBy: "on-call lead", Service: "payments", Class: deadletter.DependencyDown,
		From: deadletter.Timestamp(down.UnixNano()), To: deadletter.Timestamp(down.Add(30 * time.Minute).UnixNano()),
		Max: 500,
	}, clock())
	if err != nil {
		return err
	}
	fmt.Printf("payments-down approves %d records\n", len(approved))
	for i, place := range approved {
		now = now.Add(time.Second)
		disposition, err := c.redrive(ctx, place, batch[i])
		// Unsafe and incompatible records are archived for manual review and do not stop the
		// redrive.
		if err != nil && !errors.Is(err, deadletter.ErrUnsafe) && !errors.Is(err, deadletter.ErrIncompatible) {
			return err
		}
		fmt.Printf("%s: %s\n", place, disposition)
	}
	return nil
}
