//go:build unix

package claims

import (
	"context"
	"encoding/binary"
	"math/rand/v2"
	"runtime"
	"runtime/debug"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
	"unsafe"

	"github.com/maypok86/otter/v2"
	"github.com/puzpuzpuz/xsync/v4"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/memory"
	"github.com/keyspread/keyspread/bench/dedup/storetest"
	"github.com/keyspread/keyspread/bench/internal/splitmix"
)

const manyEntries = 1_000_000

// BenchmarkMillionEntries runs the cases of BenchmarkDedup on the table in memory and on a concurrent map, with too
// many entries for the processor's caches.
func BenchmarkMillionEntries(b *testing.B) {
	run := func(store string, open func(testing.TB, dedup.Lifetimes) dedup.Store) {
		subject := storetest.Subject{Open: open, Tick: time.Millisecond, Entries: manyEntries, OnHeap: true}
		b.Run("store="+store, func(b *testing.B) { storetest.Benchmark(b, subject) })
	}
	run("memory", func(t testing.TB, l dedup.Lifetimes) dedup.Store { return newTable(t, l) })
	run("xsync", func(testing.TB, dedup.Lifetimes) dedup.Store {
		return xsyncStore{outcomes: xsync.NewMap[string, dedup.Outcome]()}
	})
}

func newTable(t testing.TB, l dedup.Lifetimes) *memory.Table {
	table, err := memory.New(memory.Options{Lifetimes: l, Secret: [16]byte{1}})
	if err != nil {
		t.Fatal(err)
	}
	return table
}

// An xsyncStore is a concurrent map that does only what the benchmark needs. It has no tokens and
// no expiry.
type xsyncStore struct {
	dedup.Store
	outcomes *xsync.Map[string, dedup.Outcome]
}

func (x xsyncStore) Claim(_ context.Context, key dedup.Key, _ dedup.Time) (dedup.Claim, error) {
	outcome, found := x.outcomes.Load(unsafe.String(&key[0], len(key))) // a hit does not copy the key
	if !found {
		if outcome, found = x.outcomes.LoadOrStore(string(key), dedup.InProgress); !found {
			outcome = dedup.Claimed
		}
	}
	return dedup.Claim{Outcome: outcome, Expires: dedup.MaxTime}, nil
}

// NeverBlocks spares the map the timer of a guard, as it does the table.
func (xsyncStore) NeverBlocks() {}

func (x xsyncStore) Complete(_ context.Context, key dedup.Key, _ dedup.Token, _ []byte, _ dedup.Time) error {
	x.outcomes.Store(string(key), dedup.Done)
	return nil
}

// BenchmarkClaimRatio compares the CPU time of the in-memory table and the otter cache, with one
// consumer and a million live keys of 16 bytes. They take turns with the same messages. Run it
// with -cpu 1 -benchtime 2000000x, because shorter runs miss the garbage collection of otter.
//
// Unlike in BenchmarkDedup, a tenth of the messages in claims=redelivered and claims=hot-key are new, so that keys
// keep expiring. In claims=mostly-new and claims=batch, a tenth are redeliveries.
//
// The standard metrics are those of the table. B/entry is its heap per live key after two TTLs.
func BenchmarkClaimRatio(b *testing.B) {
	var s *stream
	warm := func(claim func(*turn)) {
		for s = (&stream{random: rand.New(rand.NewPCG(1, 2))}); s.issued < 2*manyEntries; {
			t := s.next(turnSize, 0, false)
			claim(t)
			t.check(b)
		}
	}
	before := liveHeap()
	table := newTable(b, dedup.Lifetimes{Lease: ratioTTL, TTL: ratioTTL})
	warm(func(t *turn) { t.claimInTable(b, table, 1) })
	s = nil
	entryBytes := (liveHeap() - before) / manyEntries

	// The cache has no size limit, because eviction would let duplicates through.
	clock := new(otterClock)
	cache := otter.Must(&otter.Options[string, dedup.Time]{
		Clock: clock, ExpiryCalculator: otter.ExpiryCreating[string, dedup.Time](ratioTTL),
	})
	defer cache.StopAllGoroutines()
	warm(func(t *turn) { t.claimInOtter(cache, clock) })

	for _, c := range []struct {
		name        string
		redelivered int // percentage
		hotKey      bool
		batch       int // for the table; otter has no batches
	}{
		{"new", 0, false, 1},
		{"mostly-new", 10, false, 1},
		{"redelivered", 90, false, 1},
		{"hot-key", 90, true, 1},
		{"batch", 10, false, 64},
	} {
		b.Run("claims="+c.name, func(b *testing.B) {
			b.StopTimer()
			var tableTime, otterTime time.Duration
			for left := b.N; left > 0; left -= turnSize {
				t := s.next(min(left, turnSize), c.redelivered, c.hotKey)
				otterTime += cpuTime(b, func() {
					t.claimInOtter(cache, clock)
					debug.SetGCPercent(debug.SetGCPercent(-1)) // finish a collection that otter started
				})
				t.check(b)
				b.StartTimer()
				tableTime += cpuTime(b, func() { t.claimInTable(b, table, c.batch) })
				b.StopTimer()
				t.check(b)
			}
			b.ReportAllocs()
			b.ReportMetric(float64(tableTime)/float64(otterTime), "x-otter")
			b.ReportMetric(float64(tableTime)/float64(b.N), "cpu-ns/claim")
			b.ReportMetric(float64(otterTime)/float64(b.N), "otter-cpu-ns/claim")
			b.ReportMetric(entryBytes, "B/entry")
		})
	}
}

const (
	idBytes  = 16
	turnSize = 1 << 18
	// Each new key advances the time by 1 ms, so manyEntries keys are live.
	ratioTTL = manyEntries * time.Millisecond
)

// A stream generates new keys and redeliveries of live keys.
type stream struct {
	random *rand.Rand
	issued int
	turn   turn
}

// A turn holds consecutive messages of a stream.
type turn struct {
	ids       []byte
	text      string // the IDs as one string, so that otter can keep them without copying
	times     []dedup.Time
	want, won []bool
}

func (s *stream) next(messages, redelivered int, hotKey bool) *turn {
	// Only text is allocated for each turn, so that otter pays for no garbage of the benchmark.
	t := &s.turn
	t.ids, t.times, t.want = t.ids[:0], t.times[:0], t.want[:0]
	t.won = slices.Grow(t.won[:0], messages)[:messages]
	hottest := s.issued - 1
	for range messages {
		number := s.issued
		isNew := s.random.IntN(100) >= redelivered
		t.times = append(t.times, dedup.Time(s.issued)*dedup.Time(time.Millisecond))
		t.want = append(t.want, isNew)
		switch {
		case isNew:
			s.issued++
		case hotKey:
			number = hottest
		default:
			number -= manyEntries/10 + s.random.IntN(manyEntries*8/10)
		}
		t.ids = binary.LittleEndian.AppendUint64(t.ids, splitmix.Mix(uint64(number)))
		t.ids = binary.LittleEndian.AppendUint64(t.ids, uint64(number))
	}
	t.text = string(t.ids)
	return t
}

func (t *turn) check(b *testing.B) {
	for i, want := range t.want {
		if t.won[i] != want {
			b.Fatalf("message %d: claimed is %v, want %v", i, t.won[i], want)
		}
		t.won[i] = !want
	}
}

func (t *turn) claimInTable(b *testing.B, table dedup.BatchStore, batch int) {
	ctx := context.Background()
	if batch == 1 {
		for i, now := range t.times {
			claim, err := table.Claim(ctx, t.ids[i*idBytes:][:idBytes], now)
			if err != nil {
				b.Fatal(err)
			}
			t.won[i] = claim.Outcome == dedup.Claimed
		}
		return
	}
	keys, claims := make([]dedup.Key, batch), make([]dedup.Claim, batch)
	for from := 0; from < len(t.times); from += batch {
		n := min(batch, len(t.times)-from)
		for i := range n {
			keys[i] = t.ids[(from+i)*idBytes:][:idBytes]
		}
		if err := table.ClaimBatch(ctx, keys[:n], t.times[from], claims[:n]); err != nil {
			b.Fatal(err)
		}
		for i := range n {
			t.won[from+i] = claims[i].Outcome == dedup.Claimed
		}
	}
}

// claimInOtter does less work than a Store: it keeps no token and no outcome.
func (t *turn) claimInOtter(cache *otter.Cache[string, dedup.Time], clock *otterClock) {
	for i, now := range t.times {
		if i%1024 == 0 {
			clock.now.Store(int64(now))
		}
		_, t.won[i] = cache.SetIfAbsent(t.text[i*idBytes:][:idBytes], now)
	}
}

type otterClock struct{ now atomic.Int64 }

func (c *otterClock) NowNano() int64                      { return c.now.Load() }
func (c *otterClock) Tick(time.Duration) <-chan time.Time { return nil }

// cpuTime returns the CPU time of the process during do, which includes background work.
func cpuTime(b *testing.B, do func()) time.Duration {
	var before, after syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &before); err != nil {
		b.Fatal(err)
	}
	do()
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &after); err != nil {
		b.Fatal(err)
	}
	return time.Duration(after.Utime.Nano() + after.Stime.Nano() - before.Utime.Nano() - before.Stime.Nano())
}

func liveHeap() float64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return float64(m.HeapAlloc)
}
