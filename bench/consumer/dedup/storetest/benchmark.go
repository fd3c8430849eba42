package storetest

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
	"github.com/keyspread/keyspread/bench/internal/splitmix"
)

const (
	keyBytes  = 36 // the length of a UUID in text form
	batchSize = 64
	fillLimit = 5 * time.Second
	// The runtime keeps about 6 kB on the heap for each thread that it starts. A store must be much
	// larger than that to be measured.
	minHeapBytes = 256 << 10
)

// Benchmark times the claims of a store, and fails if an outcome is wrong. It opens one store and
// completes Subject.Entries keys of 36 bytes, or as many as the store accepts in five seconds. It
// then runs these sub-benchmarks:
//
//	claims=uniform  redeliveries of all completed keys, equally often
//	claims=zipf     redeliveries with a Zipf distribution of exponent 1.05
//	claims=hot-key  redeliveries of one key
//	claims=new      new keys, which are not completed
//	claims=batch    new keys in batches of 64, if the store is a [dedup.BatchStore]
//
// One operation is one message. The -cpu flag of go test sets the number of concurrent consumers.
// Each new key advances the time by one Subject.Tick, so that the oldest record expires. A store
// grows during the benchmark if it has its own clock or needs sweeps.
//
// The results include allocations and three more metrics, which "keyspread dedup size --benchmark"
// reads:
//
//	claims/s  the throughput of all consumers together
//	entries   the number of completed keys
//	B/entry   the heap size per completed key, only if Subject.OnHeap is set
func Benchmark(b *testing.B, subject Subject) {
	subject.Tick = cmp.Or(subject.Tick, 1)
	isDefault := subject.Entries == 0
	subject.Entries = cmp.Or(subject.Entries, 100_000)
	if subject.Entries < 0 {
		b.Fatalf("Subject.Entries is %d: must be positive, or 0 for the default", subject.Entries)
	}
	lifetime := time.Duration(subject.Entries) * subject.Tick
	if subject.OwnClock {
		lifetime = 24 * time.Hour
	}
	before := heapBytes()
	f := &fixture{
		store: subject.Open(b, dedup.Lifetimes{Lease: lifetime, TTL: lifetime}),
		epoch: subject.epoch(), tick: dedup.Time(subject.Tick),
	}
	empty := heapBytes() - before
	if err := f.fill(b.Context(), uint64(subject.Entries)); err != nil {
		b.Fatal(err)
	}
	if subject.OnHeap {
		full := heapBytes() - before
		if f.entryBytes = full / float64(f.entries); f.entryBytes < 1 || full < minHeapBytes {
			b.Fatalf("%d entries use too little heap to measure (%.0f bytes): raise Subject.Entries, "+
				"allocate the store in Open, or leave Subject.OnHeap false", f.entries, full)
		}
		if isDefault && empty > full/2 {
			b.Fatalf("the empty store uses %.0f bytes: set Subject.Entries to its capacity", empty)
		}
	}

	random := rand.New(rand.NewPCG(1, 2))
	zipf := rand.NewZipf(random, 1.05, 1, f.entries-1)
	uniform := random.Perm(int(f.entries))
	skewed := make([]int, len(uniform))
	for i := range skewed {
		skewed[i] = uniform[zipf.Uint64()]
	}
	// Redeliveries run first, because new keys make the completed keys expire.
	b.Run("claims=uniform", func(b *testing.B) { f.run(b, uniform, 1) })
	b.Run("claims=zipf", func(b *testing.B) { f.run(b, skewed, 1) })
	b.Run("claims=hot-key", func(b *testing.B) { f.run(b, uniform[:1], 1) })
	b.Run("claims=new", func(b *testing.B) { f.run(b, nil, 1) })
	if _, ok := f.store.(dedup.BatchStore); ok {
		b.Run("claims=batch", func(b *testing.B) { f.run(b, nil, batchSize) })
	}
}

// A fixture is a store under benchmark. Key number n is first claimed n ticks after the epoch.
type fixture struct {
	store       dedup.Store
	epoch, tick dedup.Time
	entries     uint64        // keys with lower numbers are completed
	entryBytes  float64       // 0 if not measured
	issued      atomic.Uint64 // new keys since the fill
}

func (f *fixture) time(number uint64) dedup.Time { return f.epoch + dedup.Time(number)*f.tick }

// fill completes at least one key and at most n.
func (f *fixture) fill(ctx context.Context, n uint64) error {
	key := make(dedup.Key, keyBytes)
	for began := time.Now(); f.entries < n && time.Since(began) < fillLimit; f.entries++ {
		putKey(key, f.entries)
		claim, err := f.store.Claim(ctx, key, f.time(f.entries))
		if err != nil || claim.Outcome != dedup.Claimed {
			return claimError(key, claim.Outcome, dedup.Claimed, err)
		}
		if err := f.store.Complete(ctx, key, claim.Token, nil, f.time(f.entries)); err != nil {
			return fmt.Errorf("complete %q: %w", key, err)
		}
	}
	return nil
}

// run claims the completed keys with the numbers in redelivered, or new keys if it is nil.
func (f *fixture) run(b *testing.B, redelivered []int, batch int) {
	want, counter := dedup.Claimed, &f.issued
	if redelivered != nil {
		want = dedup.Done
		counter = new(atomic.Uint64)
	}
	b.ReportAllocs()
	b.RunParallel(func(pb *testing.PB) {
		// A context that can be cancelled would add its own cost to every call.
		ctx := context.Background()
		keys, claims := make([]dedup.Key, batch), make([]dedup.Claim, batch)
		buffer := make([]byte, batch*keyBytes)
		for i := range keys {
			keys[i] = buffer[i*keyBytes:][:keyBytes:keyBytes]
		}
		var next, end uint64
		for now := f.time(f.entries - 1); ; {
			n := 0
			for ; n < batch && pb.Next(); n, next = n+1, next+1 {
				if next == end { // reserve many positions, so that consumers do not contend for the counter
					end = counter.Add(batchSize)
					next = end - batchSize
				}
				if redelivered != nil {
					putKey(keys[n], uint64(redelivered[next%uint64(len(redelivered))]))
				} else {
					putKey(keys[n], f.entries+next)
					now = f.time(f.entries + next)
				}
			}
			var err error
			switch {
			case n == 0:
				return
			case batch == 1:
				var claim dedup.Claim
				claim, err = f.store.Claim(ctx, keys[0], now)
				claims[0].Outcome = claim.Outcome
			default:
				err = f.store.(dedup.BatchStore).ClaimBatch(ctx, keys[:n], now, claims[:n])
			}
			for i := range n {
				if err != nil || claims[i].Outcome != want {
					b.Error(claimError(keys[i], claims[i].Outcome, want, err))
					return
				}
			}
		}
	})
	b.StopTimer()
	b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "claims/s")
	b.ReportMetric(float64(f.entries), "entries")
	if f.entryBytes > 0 {
		b.ReportMetric(f.entryBytes, "B/entry")
	}
}

func claimError(key dedup.Key, got, want dedup.Outcome, err error) error {
	if err != nil {
		return fmt.Errorf("claim %q: %w", key, err)
	}
	return fmt.Errorf("claim %q: %s, want %s: check the store, Subject.OwnClock and Subject.Tick with storetest.Run",
		key, got, want)
}

// putKey writes a distinct, random-looking key for each number. It runs while the timer does, so
// it makes eight letters at a time.
func putKey(key dedup.Key, number uint64) {
	const nibbles, letters = 0x0f0f0f0f0f0f0f0f, 0x6161616161616161
	x, y := splitmix.Mix(number), splitmix.Mix(^number)
	binary.LittleEndian.PutUint64(key, x&nibbles+letters)
	binary.LittleEndian.PutUint64(key[8:], x>>4&nibbles+letters)
	binary.LittleEndian.PutUint64(key[16:], y&nibbles+letters)
	binary.LittleEndian.PutUint64(key[24:], y>>4&nibbles+letters)
	copy(key[32:keyBytes], "-key")
}

// heapBytes returns the size of the live heap.
func heapBytes() float64 {
	runtime.GC()
	runtime.GC() // a sync.Pool keeps its items for two collections
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return float64(m.HeapAlloc)
}
