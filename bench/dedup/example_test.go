package dedup_test

import (
	"context"
	"fmt"
	"log"
	"time"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/memory"
)

// This e-mail consumer has a hot TTL of five ticks and a durable tier without expiry. In
// production, use dedup.Now and a bolt, postgres or redis store.
func ExampleTwoTier_email() {
	fast, err := memory.New(memory.Options{Lifetimes: dedup.Lifetimes{Lease: 5, TTL: 5}, Resolution: 1})
	if err != nil {
		log.Fatal(err)
	}
	durable, err := dedup.NewReference(dedup.Lifetimes{Lease: 5})
	if err != nil {
		log.Fatal(err)
	}
	store, err := dedup.NewTwoTier(fast, durable, dedup.TwoTierOptions{})
	if err != nil {
		log.Fatal(err)
	}
	var tick dedup.Time
	guard, err := dedup.NewGuard(store, dedup.FailClosed, func() dedup.Time { return tick })
	if err != nil {
		log.Fatal(err)
	}

	ctx := context.Background()
	var sendLog []string
	consume := func(emailID string) string {
		verdict, _, err := guard.Do(ctx, dedup.Key(emailID), func(context.Context, dedup.Token) ([]byte, error) {
			sendLog = append(sendLog, emailID)
			return nil, nil
		})
		if err != nil { // the e-mail may still have been sent
			log.Print(err)
		}
		switch {
		case verdict == dedup.Skipped:
			return "skipped_duplicate"
		case verdict.Acknowledge():
			return "sent"
		}
		return "not acknowledged"
	}
	claim := func(emailID string) bool {
		claim, err := store.Claim(ctx, dedup.Key(emailID), tick)
		return err == nil && claim.Outcome == dedup.Claimed
	}
	inHotTier := func(emailID string) bool {
		_, found, err := fast.Peek(ctx, dedup.Key(emailID), tick)
		return err == nil && found
	}

	fmt.Println("first delivery:", consume("welcome-e100"))
	fmt.Println("  log:", sendLog)

	tick = 1
	fmt.Println("redelivery within the TTL:", consume("welcome-e100"))
	fmt.Println("  log:", sendLog)

	fmt.Println("two consumers claim one message:", claim("race-1"), claim("race-1"))

	for tick = 5; tick <= 6; tick++ {
		fmt.Printf("in the hot tier at tick %d: %v\n", tick, inHotTier("welcome-e100"))
	}
	tick = 6
	fmt.Println("redelivery after the TTL:", consume("welcome-e100")) // the durable tier still has it
	fmt.Println("  log:", sendLog)

	fmt.Println("a new message:", consume("welcome-e101"))
	fmt.Println("  log:", sendLog)
	// Output:
	// first delivery: sent
	//   log: [welcome-e100]
	// redelivery within the TTL: skipped_duplicate
	//   log: [welcome-e100]
	// two consumers claim one message: true false
	// in the hot tier at tick 5: true
	// in the hot tier at tick 6: false
	// redelivery after the TTL: skipped_duplicate
	//   log: [welcome-e100]
	// a new message: sent
	//   log: [welcome-e100 welcome-e101]
}

// A payment is charged once, and a redelivery gets the first receipt.
func ExampleGuard_Do() {
	store, err := dedup.NewReference(dedup.Lifetimes{Lease: 30 * time.Second, TTL: 24 * time.Hour})
	if err != nil {
		log.Fatal(err)
	}
	guard, err := dedup.NewGuard(store, dedup.FailClosed, dedup.Now)
	if err != nil {
		log.Fatal(err)
	}
	charges := 0
	for _, id := range []string{"p1", "p1", "p2"} {
		verdict, receipt, err := guard.Do(context.Background(), dedup.Key(id),
			func(context.Context, dedup.Token) ([]byte, error) {
				charges++ // a real receiver would also check the fencing token
				return fmt.Appendf(nil, "receipt %d", charges), nil
			})
		fmt.Printf("%s: %s, acknowledge %v, %q, error %v\n", id, verdict, verdict.Acknowledge(), receipt, err)
	}
	// Output:
	// p1: applied, acknowledge true, "receipt 1", error <nil>
	// p1: skipped, acknowledge true, "receipt 1", error <nil>
	// p2: applied, acknowledge true, "receipt 2", error <nil>
}
