package dedup_test

import (
	"context"
	"testing"
	"time"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/filter"
	"github.com/keyspread/keyspread/bench/dedup/internal/benchkeys"
	"github.com/keyspread/keyspread/bench/dedup/storetest"
)

// BenchmarkFilter times one consumer of a two-tier store with [dedup.ClaimsHot], the only mode that takes a filter.
// The durable stores, their entries and the keys are those of [BenchmarkDedup].
//
//	claims=new          new keys, which are claimed in memory and not written to the durable store
//	claims=redelivered  redeliveries that the hot tier has forgotten
//	claims=completed    new keys, which are claimed and then completed with a durable write, as a consumer does
//
// The metric reads/op counts the lookups in the durable store, and B/entry is the size of the filter. Each run has a new
// filter with just enough room for its keys, because spare room would lower the rate of false positives. Only
// completions make the durable store grow beyond its entries, so they run last.
func BenchmarkFilter(b *testing.B) {
	runStores(b, benchmarkFilters, []benchStore{
		{"bbolt", nil, bboltSubject()},
		{"postgres", needs{postgresServer}, postgresSubject()},
	})
}

func benchmarkFilters(b *testing.B, subject storetest.Subject) {
	forever := dedup.Lifetimes{Lease: time.Minute}
	durable := &countedStore{Store: subject.Open(b, forever), entries: benchkeys.Entries}
	if err := benchkeys.Fill(b.Context(), durable.Store, durable.entries, func(uint64) dedup.Time { return 0 }); err != nil {
		b.Fatal(err)
	}
	if subject.AfterFill != nil {
		durable.Store = subject.AfterFill(b, durable.Store, forever)
	}
	for _, claims := range []string{"new", "redelivered", "completed"} {
		for _, kind := range []string{"none", "bloom", "cuckoo"} {
			b.Run("filter="+kind+"/claims="+claims, func(b *testing.B) { benchmarkFilter(b, durable, kind, claims) })
		}
	}
}

func benchmarkFilter(b *testing.B, durable *countedStore, kind, claims string) {
	capacity := int(durable.entries)
	if claims == "completed" {
		capacity += b.N
	}
	prefilter, entryBytes := rebuiltFilter(b, kind, capacity, durable)
	// A message arrives every millisecond, so a key has left the hot tier long before its next redelivery.
	const hotTTL = benchkeys.Entries / 10 * time.Millisecond
	store := tiers(b, newRounding(b, dedup.Lifetimes{Lease: hotTTL, TTL: hotTTL}), durable,
		dedup.TwoTierOptions{Claims: dedup.ClaimsHot, HotTTL: hotTTL, Filter: prefilter})

	ctx := context.Background()
	key := make(dedup.Key, benchkeys.Bytes)
	firstNew := durable.entries
	durable.reads = 0
	b.ReportAllocs()
	b.ResetTimer()
	for i := range uint64(b.N) {
		number, want := firstNew+i, dedup.Claimed
		if claims == "redelivered" {
			number, want = i%benchkeys.Entries, dedup.Done
		}
		benchkeys.Put(key, number)
		now := dedup.Time(i) * dedup.Time(time.Millisecond)
		claim, err := store.Claim(ctx, key, now)
		if err != nil || claim.Outcome != want {
			b.Fatal(benchkeys.ClaimError(key, claim.Outcome, want, err))
		}
		if claims == "completed" {
			if err := store.Complete(ctx, key, claim.Token, nil, now); err != nil {
				b.Fatal(err)
			}
			durable.entries++
		}
	}
	b.ReportMetric(float64(durable.reads)/float64(b.N), "reads/op")
	b.ReportMetric(entryBytes, "B/entry")
	b.ReportMetric(benchkeys.Entries, "entries")
}

// rebuiltFilter returns a filter of the store's keys, or nil for the kind "none". Both filters are those that
// "keyspread dedup size" lists for at most 1% false positives.
func rebuiltFilter(b *testing.B, kind string, capacity int, store *countedStore) (_ dedup.Prefilter, entryBytes float64) {
	var warm *filter.Warm
	switch kind {
	case "none":
		return nil, 0
	case "bloom":
		const rate = 0.01
		bloom, err := filter.NewBloom(filter.BloomOptions{Keys: capacity, Rate: rate, Seed: [16]byte{1}})
		if err != nil {
			b.Fatal(err)
		}
		warm = filter.NewWarm(bloom)
		entryBytes = filter.BloomBits(capacity, rate) / 8
	case "cuckoo":
		cuckoo, err := filter.NewCuckoo(filter.CuckooOptions{Keys: capacity, Seed: [16]byte{1}})
		if err != nil {
			b.Fatal(err)
		}
		warm = filter.NewWarm(cuckoo)
		entryBytes = float64(cuckoo.Bytes()) / float64(capacity)
	}
	if err := warm.Rebuild(b.Context(), store.keys); err != nil {
		b.Fatal(err)
	}
	return warm, entryBytes
}

// A countedStore counts the reads of one consumer.
type countedStore struct {
	dedup.Store
	entries uint64 // the keys with lower numbers are completed
	reads   int
}

func (s *countedStore) Peek(ctx context.Context, key dedup.Key, now dedup.Time) (dedup.Record, bool, error) {
	s.reads++
	return s.Store.Peek(ctx, key, now)
}

// keys generates the completed keys again, because the Postgres store cannot list them.
func (s *countedStore) keys(yield func(dedup.Key, error) bool) {
	key := make(dedup.Key, benchkeys.Bytes)
	for number := range s.entries {
		benchkeys.Put(key, number)
		if !yield(key, nil) {
			return
		}
	}
}
