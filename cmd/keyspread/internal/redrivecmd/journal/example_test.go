package journal_test

import (
	"context"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"time"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/bolt"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/redrivecmd/journal"
)

// This example approves the dead letters of an outage with a policy, and replays those that pass both checks.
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
	// payments.dlt/0/0: reprocessed
	// payments.dlt/0/1: already-done
	// payments.dlt/0/2: incompatible
	// payments.dlt/0/3: transformed
}

func paymentsOutage(path string) error {
	ctx := context.Background()
	down := journal.Time(time.Date(2026, 3, 1, 10, 0, 0, 0, time.UTC).UnixNano())
	now := down.Add(time.Hour)
	clock := func() journal.Time { return now } // dedup.Now in production
	lifetimes := dedup.Lifetimes{Lease: time.Minute, TTL: 24 * time.Hour}
	claims, err := bolt.Open(filepath.Join(filepath.Dir(path), "claims.db"), bolt.Options{Lifetimes: lifetimes})
	if err != nil {
		return err
	}
	defer claims.Close()
	queue, err := journal.Open(path, journal.IdempotencyFirst)
	if err != nil {
		return err
	}
	defer queue.Close()

	// Four payments fail.
	messages := map[string]journal.Message{}
	for i, amount := range []string{"1200 cents", "700 cents", "30", "5 euros"} {
		id := fmt.Sprint("payments.dlt/0/", i)
		messages[id] = journal.Message{Key: fmt.Append(nil, "p-", i), Payload: []byte(amount)}
		failure := journal.Failure{
			Class: deadletter.DependencyDown, Service: "payments", Origin: down, Retention: lifetimes.TTL,
		}
		if err := queue.Move(journal.Arrival(id, down.Add(time.Minute), "operator", failure)); err != nil {
			return err
		}
	}

	// The consumer applies a delayed retry of the second.
	guard, err := dedup.NewGuard(claims, dedup.FailClosed, clock)
	if err != nil {
		return err
	}
	charge := func(context.Context, dedup.Token) ([]byte, error) { return nil, nil }
	if _, _, err := guard.Do(ctx, dedup.Key("p-1"), charge); err != nil {
		return err
	}

	approved, err := queue.ApproveBy(&journal.Policy{
		Name: "payments-down", ApprovedBy: "on-call lead", Service: "payments", Class: deadletter.DependencyDown,
		From: journal.Timestamp(down), To: journal.Timestamp(down.Add(30 * time.Minute)), Max: 500,
	}, now)
	if err != nil {
		return err
	}
	replayer, err := journal.NewReplayer(queue, claims,
		journal.ReplayerOptions{Actor: "redrive", Schema: checkCents, Clock: clock})
	if err != nil {
		return err
	}
	produce := func(context.Context, []byte) error { return nil } // writes to the original topic in production
	for _, id := range approved {
		disposition, err := replayer.Replay(ctx, id, messages[id], produce)
		if err != nil {
			return err
		}
		fmt.Printf("%s: %s\n", id, disposition)
	}
	return nil
}
