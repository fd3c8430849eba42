package filter_test

import (
	"context"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"time"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/bolt"
	"github.com/keyspread/keyspread/bench/dedup/filter"
	"github.com/keyspread/keyspread/bench/dedup/memory"
)

// countingStore counts the reads of a store.
type countingStore struct {
	dedup.Store
	reads int
}

func (s *countingStore) Peek(ctx context.Context, key dedup.Key, now dedup.Time) (dedup.Record, bool, error) {
	s.reads++
	return s.Store.Peek(ctx, key, now)
}

// A filter saves the durable read for most new messages. Rebuild it after each start. Until then,
// every key is looked up.
func Example() {
	dir, err := os.MkdirTemp("", "claims")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	ctx, now := context.Background(), dedup.Now()
	durable, err := bolt.Open(filepath.Join(dir, "claims.db"),
		bolt.Options{Lifetimes: dedup.Lifetimes{Lease: time.Minute}})
	if err != nil {
		log.Fatal(err)
	}
	defer durable.Close()
	fast, err := memory.New(memory.Options{Lifetimes: dedup.Lifetimes{Lease: time.Minute, TTL: time.Hour}})
	if err != nil {
		log.Fatal(err)
	}
	set, err := filter.NewBloom(filter.BloomOptions{Keys: 1_000_000, Rate: 0.01})
	if err != nil {
		log.Fatal(err)
	}
	warm := filter.NewWarm(set)
	counted := &countingStore{Store: durable}
	tiers, err := dedup.NewTwoTier(fast, counted, dedup.TwoTierOptions{
		Claims: dedup.ClaimsHot, Filter: warm,
	})
	if err != nil {
		log.Fatal(err)
	}
	apply := func(id string) {
		claim, err := tiers.Claim(ctx, dedup.Key(id), now)
		if err == nil && claim.Outcome == dedup.Claimed {
			err = tiers.Complete(ctx, dedup.Key(id), claim.Token, nil, now)
		}
		if err != nil {
			log.Fatal(err)
		}
		fmt.Printf("%s %s: trusted %v, %d reads\n", id, claim.Outcome, warm.Trusted(), counted.reads)
	}
	apply("p1")
	if err := warm.Rebuild(ctx, durable.Keys(ctx)); err != nil {
		log.Fatal(err)
	}
	apply("p2")
	apply("p3")
	fast.Flush() // as a restart does
	apply("p1")
	// Output:
	// p1 claimed: trusted false, 1 reads
	// p2 claimed: trusted true, 1 reads
	// p3 claimed: trusted true, 1 reads
	// p1 done: trusted true, 2 reads
}
