package storetest

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/internal/benchkeys"
)

// The runtime keeps about 6 kB on the heap for each thread that it starts. A store must be much
// larger than that to be measured.
const minHeapBytes = 256 << 10

// Benchmark measures how many records a store handles per second, and fails if a verdict or an
// outcome is wrong. It opens one store and completes Subject.Entries keys of 36 bytes, however long
// that takes. Every store gets the same keys. An untimed redelivery of each key proves that the store
// has them all, and warms its caches.
//
// In the main sub-benchmarks, one operation is a whole record: [dedup.Guard.Do] claims its key, runs
// an empty effect and completes the claim. One record in 100 is a redelivery.
//
//	callers=1           one record at a time, so ns/op is the time that the store adds to a record
//	callers=16          16 concurrent callers, whatever the -cpu flag of go test is
//
// The other sub-benchmarks explain those figures. There, one operation is only a claim, and -cpu
// sets the number of callers, so ns/op is the latency of a call only with -cpu 1.
//
//	claims=redelivered  redeliveries of all completed keys, equally often and in a random order
//	claims=hot-key      redeliveries of one key, if Subject.OnHeap is set
//	claims=new          new keys, which are not completed
//	claims=batch        new keys in batches of 64, if the store is a [dedup.BatchStore]
//
// All runs of -count and -cpu share the store. The redeliveries run first, and so see exactly
// Subject.Entries entries. Each new key then advances the time by one Subject.Tick, so that the
// oldest entry expires. A store that has its own clock or needs sweeps grows by one entry for each
// new key, and a fast store grows more than a slow one. With -cpu 1 and a fixed number of operations,
// such as -benchtime 2000x, all stores receive exactly the same keys.
//
// The results include allocations and these metrics. "keyspread dedup size --benchmark" reads those
// of whole records.
//
//	records/s  the throughput of all callers together; claims/s where nothing is completed
//	entries    the number of completed keys at the start
//	B/entry    the heap size per completed key, only if Subject.OnHeap is set
func Benchmark(b *testing.B, subject Subject) {
	subject.Tick = cmp.Or(subject.Tick, 1)
	isDefault := subject.Entries == 0
	subject.Entries = cmp.Or(subject.Entries, benchkeys.Entries)
	if subject.Entries < minEntries {
		b.Fatalf("Subject.Entries is %d: must be at least %d, or 0 for the default", subject.Entries, minEntries)
	}
	lifetime := time.Duration(subject.Entries) * subject.Tick
	if subject.OwnClock {
		lifetime = 24 * time.Hour
	}
	lifetimes := dedup.Lifetimes{Lease: lifetime, TTL: lifetime}
	before := heapBytes()
	f := &fixture{
		store: subject.Open(b, lifetimes), entries: uint64(subject.Entries),
		epoch: subject.epoch(), tick: dedup.Time(subject.Tick), ownClock: subject.OwnClock,
	}
	empty := heapBytes() - before
	if err := benchkeys.Fill(b.Context(), f.store, f.entries, f.time); err != nil {
		b.Fatal(err)
	}
	if subject.AfterFill != nil {
		f.store = subject.AfterFill(b, f.store, lifetimes)
	}
	if subject.OnHeap {
		full := heapBytes() - before
		if f.entryBytes = full / float64(f.entries); f.entryBytes < 1 || full < minHeapBytes {
			b.Fatalf("%d entries use too little heap to measure (%.0f bytes): raise Subject.Entries, "+
				"allocate the store in Open, or leave Subject.OnHeap false", f.entries, full)
		}
		if isDefault && empty > full/2 {
			b.Fatalf("the empty store uses %.0f bytes: set Subject.Entries to two thirds of its capacity", empty)
		}
	}
	if err := benchkeys.Redeliver(b.Context(), f.store, f.entries, f.time(f.entries-1)); err != nil {
		b.Fatal(err)
	}

	shuffled := rand.New(rand.NewPCG(1, 2)).Perm(subject.Entries)
	b.Run("claims=redelivered", func(b *testing.B) { f.timeClaims(b, shuffled, 1) })
	if subject.OnHeap { // A file or a server takes as long for one key as for many.
		b.Run("claims=hot-key", func(b *testing.B) { f.timeClaims(b, shuffled[:1], 1) })
	}
	for _, callers := range []int{1, manyCallers} {
		b.Run(fmt.Sprint("callers=", callers), func(b *testing.B) { f.timeRecords(b, callers) })
	}
	b.Run("claims=new", func(b *testing.B) { f.timeClaims(b, nil, 1) })
	if _, ok := f.store.(dedup.BatchStore); ok {
		b.Run("claims=batch", func(b *testing.B) { f.timeClaims(b, nil, benchkeys.Batch) })
	}
}

// A fixture is a store under benchmark. Key number n is written n ticks after the epoch.
type fixture struct {
	store       dedup.Store
	epoch, tick dedup.Time
	ownClock    bool
	entries     uint64        // the keys of the fill
	entryBytes  float64       // 0 if not measured
	delivered   uint64        // whole records since the fill
	issued      atomic.Uint64 // new keys that were only claimed, after those records
}

func (f *fixture) time(number uint64) dedup.Time {
	if f.ownClock {
		return dedup.Now() // As a hot tier, Redis would drop at once a copy whose expiry is in the past.
	}
	return f.epoch + dedup.Time(number)*f.tick
}

// timeClaims claims the completed keys with the numbers in redelivered, or new keys if it is nil.
func (f *fixture) timeClaims(b *testing.B, redelivered []int, batch int) {
	want, counter := dedup.Claimed, &f.issued
	if redelivered != nil {
		want = dedup.Done
		counter = new(atomic.Uint64)
	}
	firstNew := f.keysBefore(f.delivered)
	b.ReportAllocs()
	b.RunParallel(func(pb *testing.PB) {
		// A context that can be cancelled would add its own cost to every call.
		ctx := context.Background()
		keys, claims := make([]dedup.Key, batch), make([]dedup.Claim, batch)
		buffer := make([]byte, batch*benchkeys.Bytes)
		for i := range keys {
			keys[i] = buffer[i*benchkeys.Bytes:][:benchkeys.Bytes:benchkeys.Bytes]
		}
		var next, end uint64
		for now := f.time(f.entries - 1); ; {
			n := 0
			for ; n < batch && pb.Next(); n, next = n+1, next+1 {
				if next == end { // reserve many positions, so that callers do not contend for the counter
					end = counter.Add(benchkeys.Batch)
					next = end - benchkeys.Batch
				}
				if redelivered != nil {
					benchkeys.Put(keys[n], uint64(redelivered[next%uint64(len(redelivered))]))
				} else {
					benchkeys.Put(keys[n], firstNew+next)
					now = f.time(firstNew + next)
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
					b.Error(benchkeys.ClaimError(keys[i], claims[i].Outcome, want, err))
					return
				}
			}
		}
	})
	b.StopTimer()
	f.report(b, "claims/s")
}

func (f *fixture) report(b *testing.B, rateUnit string) {
	b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), rateUnit)
	b.ReportMetric(float64(f.entries), "entries")
	if f.entryBytes > 0 {
		b.ReportMetric(f.entryBytes, "B/entry")
	}
}

// heapBytes returns the size of the live heap.
func heapBytes() float64 {
	runtime.GC()
	runtime.GC() // a sync.Pool keeps its items for two collections
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return float64(m.HeapAlloc)
}
