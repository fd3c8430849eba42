package bolt_test

import (
	"context"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"time"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/bolt"
)

// Completions survive a restart. Call Sweep periodically to delete expired records.
func Example() {
	dir, err := os.MkdirTemp("", "claims")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	ctx, key, now := context.Background(), dedup.Key("payment-1"), dedup.Now()
	options := bolt.Options{Lifetimes: dedup.Lifetimes{Lease: time.Minute, TTL: 48 * time.Hour}}
	for range 2 {
		store, err := bolt.Open(filepath.Join(dir, "claims.db"), options)
		if err != nil {
			log.Fatal(err)
		}
		claim, err := store.Claim(ctx, key, now)
		if err != nil {
			log.Fatal(err)
		}
		fmt.Printf("%s %q\n", claim.Outcome, claim.Result)
		if claim.Outcome == dedup.Claimed { // apply the effect here
			if err := store.Complete(ctx, key, claim.Token, []byte("receipt"), now); err != nil {
				log.Fatal(err)
			}
		}
		deleted, err := store.Sweep(ctx, now)
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(deleted, "deleted")
		if err := store.Close(); err != nil {
			log.Fatal(err)
		}
	}
	// Output:
	// claimed ""
	// 0 deleted
	// done "receipt"
	// 0 deleted
}
