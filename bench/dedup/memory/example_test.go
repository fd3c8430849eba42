package memory_test

import (
	"context"
	"fmt"
	"log"
	"time"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/memory"
)

// A table can be used alone if duplicates after a restart are harmless. Starting tokens at the
// current time keeps them increasing across restarts.
func Example() {
	table, err := memory.New(memory.Options{
		Lifetimes:  dedup.Lifetimes{Lease: 30 * time.Second, TTL: time.Hour},
		MaxEntries: 10_000_000, // at 31 to 35 bytes each
		FirstToken: dedup.Token(dedup.Now()),
	})
	if err != nil {
		log.Fatal(err)
	}
	guard, err := dedup.NewGuard(table, dedup.FailClosed, dedup.Now)
	if err != nil {
		log.Fatal(err)
	}
	for range 2 {
		verdict, _, err := guard.Do(context.Background(), dedup.Key("page-7"),
			func(context.Context, dedup.Token) ([]byte, error) {
				fmt.Println("invalidate page 7")
				return nil, nil
			})
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(verdict)
	}
	fmt.Println(table.Len(), "remembered")
	swept, err := table.Sweep(context.Background(), dedup.Now().Add(2*time.Hour))
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(swept, "swept two hours later")
	// Output:
	// invalidate page 7
	// applied
	// skipped
	// 1 remembered
	// 1 swept two hours later
}
