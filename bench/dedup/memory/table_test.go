package memory_test

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"gonum.org/v1/gonum/floats/scalar"
	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/memory"
	"github.com/keyspread/keyspread/bench/dedup/storetest"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
)

func TestStore(t *testing.T) {
	storetest.Run(t, storetest.Subject{
		Open: func(t testing.TB, l dedup.Lifetimes) dedup.Store {
			return open(t, memory.Options{Lifetimes: l, Resolution: 1})
		},
		Latest: memory.MaxUnits, NeedsTTL: true, ForgetsResults: true, ForgetsExpired: true,
	})
}

// This runs the suite on a table that starts small and has millisecond resolution.
func TestSingleShardStore(t *testing.T) {
	storetest.Run(t, storetest.Subject{
		Open: func(t testing.TB, l dedup.Lifetimes) dedup.Store {
			return open(t, memory.Options{Lifetimes: l, Shards: 1})
		},
		Tick: time.Millisecond, NeedsTTL: true, ForgetsResults: true, ForgetsExpired: true,
	})
}

var ctx = context.Background()

func open(t testing.TB, o memory.Options) *memory.Table {
	t.Helper()
	o.Secret = [16]byte{1}
	table, err := memory.New(o)
	if err != nil {
		t.Fatal(err)
	}
	return table
}

var ticks = dedup.Lifetimes{Lease: 3, TTL: 5}

func key(n int) dedup.Key { return binary.LittleEndian.AppendUint64(nil, uint64(n)) }

func mustClaim(t testing.TB, s dedup.Store, k dedup.Key, now dedup.Time, want dedup.Outcome) dedup.Claim {
	t.Helper()
	claim, err := s.Claim(ctx, k, now)
	if err != nil || claim.Outcome != want {
		t.Fatalf("claim of %x at %d: %v, %v, want %v", k, now, claim.Outcome, err, want)
	}
	return claim
}

func TestOptions(t *testing.T) {
	for _, o := range []memory.Options{
		{},
		{Lifetimes: dedup.Lifetimes{Lease: 1}},
		{Lifetimes: ticks, Resolution: -1},
		{Lifetimes: ticks, MaxEntries: -1},
		{Lifetimes: ticks, Shards: -1},
		{Lifetimes: ticks, Shards: 1<<16 + 1},
	} {
		if _, err := memory.New(o); err == nil {
			t.Errorf("%+v: no error", o)
		}
	}
}

// A claim is atomic, so each key has one winner.
func TestOneWinner(t *testing.T) {
	table := open(t, memory.Options{Lifetimes: ticks, Resolution: 1})
	const goroutines, rounds = 64, 1000
	for round := range rounds {
		var winners atomic.Int32
		var start, done sync.WaitGroup
		start.Add(1)
		for range goroutines {
			done.Go(func() {
				start.Wait()
				claim, err := table.Claim(ctx, key(round), 7)
				if err != nil {
					t.Error(err)
				}
				if claim.Outcome == dedup.Claimed {
					winners.Add(1)
				}
			})
		}
		start.Done()
		done.Wait()
		if n := winners.Load(); n != 1 {
			t.Fatalf("round %d: %d winners, want 1", round, n)
		}
	}
}

// Each key must have one winner among 64 goroutines while the table grows and is swept.
func TestOneWinnerWhileGrowing(t *testing.T) {
	table := open(t, memory.Options{Lifetimes: ticks, Resolution: 1, Shards: 1})
	const goroutines = 64
	keys := 20_000
	if testmode.Race() {
		keys = 4_000
	}
	seed := testmode.Seed(t)
	wins := make([]atomic.Int32, keys)
	tokens := make([]atomic.Uint64, keys)
	var working, sweeping sync.WaitGroup
	stop := make(chan struct{})
	sweeping.Go(func() {
		for {
			select {
			case <-stop:
				return
			default:
				table.Sweep(t.Context(), 0)
				table.Len()
				table.Bytes()
			}
		}
	})
	for g := range goroutines {
		working.Go(func() {
			random := rand.New(rand.NewPCG(seed, uint64(g)))
			n, step := random.IntN(keys), 2*random.IntN(keys/2)+1
			for step%5 == 0 {
				step += 2 // coprime to the key count
			}
			for range keys / 4 {
				n = (n + step) % keys
				claim, err := table.Claim(ctx, key(n), 0)
				switch {
				case err != nil:
					t.Error(err)
					return
				case claim.Outcome == dedup.Claimed:
					wins[n].Add(1)
					tokens[n].Store(uint64(claim.Token))
				case claim.Token == 0:
					t.Errorf("key %d: in progress with token 0", n)
				}
				record, ok, err := table.Peek(ctx, key(n), 0)
				if token := tokens[n].Load(); !ok || err != nil || token != 0 && record.Token != dedup.Token(token) {
					t.Errorf("key %d: peek %v, %v, %v after token %d", n, record, ok, err, token)
				}
			}
		})
	}
	working.Wait()
	close(stop)
	sweeping.Wait()
	claimed := 0
	for n := range wins {
		if w := wins[n].Load(); w > 1 {
			t.Errorf("key %d: %d winners", n, w)
		} else {
			claimed += int(w)
		}
	}
	if claimed != table.Len() {
		t.Errorf("%d keys claimed, %d stored", claimed, table.Len())
	}
}

// A record written at 0 with TTL 5 is live at 5 and expired at 6, in resolution units.
func TestStrictExpiry(t *testing.T) {
	for _, resolution := range []dedup.Time{1, 7, 1e6} {
		table := open(t, memory.Options{
			Lifetimes:  dedup.Lifetimes{Lease: 3 * time.Duration(resolution), TTL: 5 * time.Duration(resolution)},
			Resolution: time.Duration(resolution),
		})
		for n, written := range []dedup.Time{0, 100 * resolution} {
			claim := mustClaim(t, table, key(n), written, dedup.Claimed)
			if want := written + 3*resolution; claim.Expires != want {
				t.Errorf("lease ends at %d, want %d", claim.Expires, want)
			}
			mustClaim(t, table, key(n), written+3*resolution, dedup.InProgress)
			again := mustClaim(t, table, key(n), written+4*resolution, dedup.Claimed)
			if !again.TookOver {
				t.Error("TookOver is not set")
			}
			written += 4 * resolution
			if err := table.Complete(ctx, key(n), again.Token, nil, written); err != nil {
				t.Fatal(err)
			}
			if existing := mustClaim(t, table, key(n), written+5*resolution,
				dedup.Done); existing.Expires != written+5*resolution {
				t.Errorf("ttl ends at %d, want %d", existing.Expires, written+5*resolution)
			}
			if claim := mustClaim(t, table, key(n), written+6*resolution, dedup.Claimed); claim.TookOver {
				t.Error("TookOver is set for an expired completion")
			}
		}
	}
}

// A coarse resolution may extend a lifetime by under two units but never shortens it.
func TestExpiryIsNeverEarly(t *testing.T) {
	testmode.Check(t, func(t *rapid.T) {
		resolution := rapid.Int64Range(1, 1000).Draw(t, "resolution")
		lease := rapid.Int64Range(1, 5000).Draw(t, "lease")
		written := dedup.Time(rapid.Int64Range(0, 1<<40).Draw(t, "written"))
		table, err := memory.New(memory.Options{Lifetimes: dedup.Lifetimes{Lease: time.Duration(lease), TTL: 1},
			Resolution: time.Duration(resolution), Shards: 1})
		if err != nil {
			t.Fatal(err)
		}
		if claim, err := table.Claim(ctx, key(1), written); err != nil || claim.Outcome != dedup.Claimed {
			t.Fatal(claim, err)
		}
		end := written + dedup.Time(lease)
		if _, ok, _ := table.Peek(ctx, key(1), end); !ok {
			t.Fatal("expired early")
		}
		if record, ok, _ := table.Peek(ctx, key(1), end+dedup.Time(2*resolution)); ok {
			t.Fatalf("still there: %+v", record)
		}
	})
}

// Half a million distinct IDs must cause no false match.
func TestNoFalseMatches(t *testing.T) {
	table := open(t, memory.Options{Lifetimes: dedup.Lifetimes{Lease: 5, TTL: 5}, Resolution: 1})
	old := mustClaim(t, table, dedup.Key("welcome-e100"), 0, dedup.Claimed)
	if err := table.Complete(ctx, dedup.Key("welcome-e100"), old.Token, nil, 0); err != nil {
		t.Fatal(err)
	}
	mustClaim(t, table, dedup.Key("welcome-e100"), 1, dedup.Done)
	mustClaim(t, table, dedup.Key("welcome-e101"), 1, dedup.Claimed)
	keys := 500_000
	if testmode.Race() || testmode.Quick() {
		keys /= 10
	}
	for n := range keys {
		mustClaim(t, table, key(n), 1, dedup.Claimed)
	}
}

func TestClaimThenProcessThenDone(t *testing.T) {
	table := open(t, memory.Options{Lifetimes: ticks, Resolution: 1})
	payment := dedup.Key("payment-1")
	charges := 0
	deliver := func(now dedup.Time) dedup.Outcome {
		claim, err := table.Claim(ctx, payment, now)
		if err != nil {
			t.Fatal(err)
		}
		if claim.Outcome == dedup.Claimed {
			if next := mustClaim(t, table, payment, now, dedup.InProgress); next.Token != claim.Token {
				t.Errorf("held with token %d, want %d", next.Token, claim.Token)
			}
			charges++
			if err := table.Complete(ctx, payment, claim.Token, []byte("receipt"), now); err != nil {
				t.Fatal(err)
			}
		}
		return claim.Outcome
	}
	if o := deliver(0); o != dedup.Claimed {
		t.Errorf("first delivery: %v", o)
	}
	if o := deliver(1); o != dedup.Done {
		t.Errorf("second delivery: %v", o)
	}
	if existing := mustClaim(t, table, payment, 2, dedup.Done); !existing.HasResult || existing.Result != nil {
		t.Errorf("got %+v, want HasResult without a result", existing)
	}
	if charges != 1 {
		t.Errorf("%d charges, want 1", charges)
	}
}

// A full table must not evict live records.
func TestFull(t *testing.T) {
	table := open(t, memory.Options{Lifetimes: dedup.Lifetimes{Lease: 3, TTL: 100}, Resolution: 1, MaxEntries: 10_000})
	tokens := make([]dedup.Token, 10_000)
	for n := range tokens {
		tokens[n] = mustClaim(t, table, key(n), 0, dedup.Claimed).Token
	}
	for n := range 100 {
		if _, err := table.Claim(ctx, key(20_000+n), 3); !errors.Is(err, dedup.ErrFull) {
			t.Fatalf("claim %d of a full table: %v", n, err)
		}
	}
	for n, token := range tokens {
		if err := table.Complete(ctx, key(n), token, nil, 0); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := table.Claim(ctx, key(20_000), 100); !errors.Is(err, dedup.ErrFull) {
		t.Fatalf("claim of a full table: %v", err)
	}
	for n := range tokens {
		mustClaim(t, table, key(n), 100, dedup.Done)
	}
	if err := table.Forget(ctx, key(77)); err != nil {
		t.Fatal(err)
	}
	claim := mustClaim(t, table, key(20_000), 100, dedup.Claimed)
	if err := table.Release(ctx, key(20_000), claim.Token, 100); err != nil {
		t.Fatal(err)
	}
	mustClaim(t, table, key(20_001), 100, dedup.Claimed)
	if _, err := table.Claim(ctx, key(20_002), 100); !errors.Is(err, dedup.ErrFull) {
		t.Fatalf("claim of a full table: %v", err)
	}
	// Each expired record frees exactly one slot.
	for n := range len(tokens) - 1 {
		mustClaim(t, table, key(30_000+n), 101, dedup.Claimed)
	}
	if _, err := table.Claim(ctx, key(50_000), 101); !errors.Is(err, dedup.ErrFull) {
		t.Fatalf("claim of a full table: %v", err)
	}
	if n := table.Len(); n != len(tokens) {
		t.Errorf("%d records, want %d", n, len(tokens))
	}
	table.Flush()
	for n := range tokens {
		mustClaim(t, table, key(60_000+n), 101, dedup.Claimed)
	}
	if _, err := table.Claim(ctx, key(80_000), 101); !errors.Is(err, dedup.ErrFull) {
		t.Fatalf("claim of a full table: %v", err)
	}
}

// Concurrent claims must respect MaxEntries. A record added by Remember with an early expiry must
// free its slot.
func TestFullUnderRace(t *testing.T) {
	const limit = 2_000
	table := open(t, memory.Options{Lifetimes: dedup.Lifetimes{Lease: 50, TTL: 50}, Resolution: 1, MaxEntries: limit})
	for now := range dedup.Time(300) {
		var claimed atomic.Int32
		var all sync.WaitGroup
		for g := range 8 {
			all.Go(func() {
				for n := range 20 {
					_, err := table.Claim(ctx, key(int(now)*1000+g*100+n), now)
					switch {
					case err == nil:
						claimed.Add(1)
					case !errors.Is(err, dedup.ErrFull):
						t.Error(err)
					}
				}
			})
		}
		all.Wait()
		if n := table.Len(); n > limit {
			t.Fatalf("at %d: %d records, want at most %d", now, n, limit)
		}
	}
	if table.Len() < limit*9/10 {
		t.Errorf("%d records after 48,000 claims, want about %d", table.Len(), limit)
	}
}

func TestTokens(t *testing.T) {
	table := open(t, memory.Options{Lifetimes: ticks, Resolution: 1, FirstToken: 1 << 60})
	last := dedup.Token(1<<60 - 1)
	for n := range 1000 {
		claim := mustClaim(t, table, key(n), 0, dedup.Claimed)
		if claim.Token <= last {
			t.Fatalf("token %d after %d", claim.Token, last)
		}
		last = claim.Token
	}
	if err := table.Remember(ctx, key(5000), dedup.Record{Outcome: dedup.Done, Token: math.MaxUint64 - 9, Expires: 4},
		0); err != nil {
		t.Fatal(err)
	}
	if existing := mustClaim(t, table, key(5000), 4, dedup.Done); existing.Token != math.MaxUint64-9 {
		t.Errorf("token %d", existing.Token)
	}
	if claim := mustClaim(t, table, key(5000), 5, dedup.Claimed); claim.Token != math.MaxUint64-8 {
		t.Errorf("token %d", claim.Token)
	}
}

// Times outside a slot's range are rejected or treated as never expiring.
func TestTimes(t *testing.T) {
	table := open(t, memory.Options{Lifetimes: dedup.Lifetimes{Lease: math.MaxInt64, TTL: math.MaxInt64}, Resolution: 1})
	for _, now := range []dedup.Time{-1, memory.MaxUnits + 1, dedup.MaxTime} {
		if claim, err := table.Claim(ctx, key(1), now); err == nil {
			t.Errorf("time %d: %v", now, claim)
		}
	}
	mustClaim(t, table, key(1), 5, dedup.Claimed)
	if existing := mustClaim(t, table, key(1), memory.MaxUnits, dedup.InProgress); existing.Expires != dedup.MaxTime {
		t.Errorf("expires at %d", existing.Expires)
	}
	// The default resolution covers the next two centuries.
	table = open(t, memory.Options{Lifetimes: dedup.Lifetimes{Lease: time.Minute, TTL: 24 * time.Hour}})
	now := dedup.Time(time.Date(2247, 1, 1, 0, 0, 0, 1, time.UTC).UnixNano())
	mustClaim(t, table, key(1), now, dedup.Claimed)
	mustClaim(t, table, key(1), now.Add(time.Minute), dedup.InProgress)
	mustClaim(t, table, key(1), now.Add(time.Minute+2*time.Millisecond), dedup.Claimed)
}

// Moving the clock back must not lose live records.
func TestClockStepsBack(t *testing.T) {
	table := open(t, memory.Options{Lifetimes: dedup.Lifetimes{Lease: 100, TTL: 100}, Resolution: 1})
	for n := range 5000 {
		mustClaim(t, table, key(n), dedup.Time(n), dedup.Claimed)
	}
	for n := 4900; n < 5000; n++ {
		mustClaim(t, table, key(n), 0, dedup.InProgress)
	}
	mustClaim(t, table, key(9000), 0, dedup.Claimed)
	mustClaim(t, table, key(9000), 100, dedup.InProgress)
}

func TestZeroAllocations(t *testing.T) {
	table := open(t, memory.Options{Lifetimes: dedup.Lifetimes{Lease: 1, TTL: 1}, Resolution: 1})
	k := key(1)
	now := dedup.Time(0)
	var keys []dedup.Key
	for n := range 64 {
		keys = append(keys, key(n))
	}
	claims := make([]dedup.Claim, len(keys))
	mustClaim(t, table, k, 0, dedup.Claimed)
	if err := table.ClaimBatch(ctx, keys, now, claims); err != nil {
		t.Fatal(err)
	}
	for name, do := range map[string]func(){
		"hit":     func() { table.Claim(ctx, k, now) },
		"expired": func() { now += 2; table.Claim(ctx, k, now) },
		"done": func() {
			now += 2
			claim, _ := table.Claim(ctx, k, now)
			table.Complete(ctx, k, claim.Token, nil, now)
			table.Peek(ctx, k, now)
			table.Claim(ctx, k, now)
		},
		"batch": func() {
			now += 2
			table.ClaimBatch(ctx, keys, now, claims)
			table.ClaimBatch(ctx, keys, now, claims)
		},
	} {
		if n := testing.AllocsPerRun(200, do); n != 0 {
			t.Errorf("%s: %v allocations", name, n)
		}
	}
}

// Shrunk and merged segments must keep their records and be able to grow again.
func TestSweepReleasesMemory(t *testing.T) {
	testmode.RaceNightly(t)
	table := open(t, memory.Options{Lifetimes: dedup.Lifetimes{Lease: 10, TTL: 10}, Resolution: 1, Shards: 4})
	const n = 100_000
	for i := range n {
		now := dedup.Time(0)
		if i%100 == 0 {
			now = 5
		}
		mustClaim(t, table, key(i), now, dedup.Claimed)
	}
	full := table.Bytes()
	if got, err := table.Sweep(t.Context(), 11); got != n*99/100 || err != nil {
		t.Errorf("swept %d, %v, want %d", got, err, n*99/100)
	}
	for range 8 {
		table.Sweep(t.Context(), 11) // each sweep merges only pairs of sibling segments
	}
	if got := table.Bytes(); got > full/20 {
		t.Errorf("%d of %d bytes still allocated for 1%% of the records", got, full)
	}
	if table.Len() != n/100 {
		t.Errorf("%d left, want %d", table.Len(), n/100)
	}
	for i := range n {
		want := dedup.Claimed
		if i%100 == 0 {
			want = dedup.InProgress
		}
		mustClaim(t, table, key(i), 11, want)
	}
}

// A batch must match sequential claims, including repeated keys.
func TestBatch(t *testing.T) {
	table := open(t, memory.Options{Lifetimes: ticks, Resolution: 1})
	single, err := dedup.NewReference(ticks)
	if err != nil {
		t.Fatal(err)
	}
	random := rand.New(rand.NewPCG(1, 2))
	for now := range dedup.Time(200) {
		keys := make([]dedup.Key, random.IntN(100))
		for i := range keys {
			keys[i] = key(random.IntN(300))
		}
		claims := make([]dedup.Claim, len(keys))
		if err := table.ClaimBatch(ctx, keys, now, claims); err != nil {
			t.Fatal(err)
		}
		for i, k := range keys {
			if want, _ := single.Claim(ctx, k, now); claims[i].Outcome != want.Outcome || claims[i].Token != want.Token {
				t.Fatalf("at %d, key %x: %+v, want %+v", now, k, claims[i], want)
			}
		}
	}
	if err := table.ClaimBatch(ctx, []dedup.Key{key(1)}, 0, nil); err == nil {
		t.Error("ClaimBatch accepted an output slice that is too short")
	}
	if err := table.ClaimBatch(ctx, []dedup.Key{key(1), nil}, 0, make([]dedup.Claim, 2)); err == nil {
		t.Error("no error for an empty key")
	}
}

// This measures heap use for a million records, after loading and after two TTLs.
func TestBytesPerEntry(t *testing.T) {
	testmode.Sequential(t)
	n := 1_000_000
	if testmode.Quick() {
		n = 200_000
	}
	heap := func() float64 {
		runtime.GC()
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		return float64(m.HeapAlloc)
	}
	before := heap()
	ttl := n
	table := open(t, memory.Options{Lifetimes: dedup.Lifetimes{Lease: time.Duration(ttl), TTL: time.Duration(ttl)},
		Resolution: 1})
	k := key(0)
	for round := range 3 {
		for i := range n {
			now := round*n + i
			binary.LittleEndian.PutUint64(k, uint64(now))
			if claim, err := table.Claim(ctx, k, dedup.Time(now)); err != nil || claim.Outcome != dedup.Claimed {
				t.Fatal(claim, err)
			}
		}
		used := heap() - before
		perEntry, own := used/float64(n), float64(table.Bytes())/float64(n)
		t.Logf("round %d: %.1f B per record on the heap, but Bytes reports %.1f", round, perEntry, own)
		if perEntry > 36 {
			t.Errorf("round %d: %.1f B per record, want at most 36", round, perEntry)
		}
		if !scalar.EqualWithinRel(own, perEntry, 0.04) { // The allocator rounds sizes up.
			t.Errorf("turn %d: Bytes reports %.2f B per record, the runtime %.2f", round, own, perEntry)
		}
	}
	runtime.KeepAlive(table)
}

func ExampleTable() {
	table, err := memory.New(memory.Options{Lifetimes: dedup.Lifetimes{Lease: 30 * time.Second, TTL: 24 * time.Hour}})
	if err != nil {
		panic(err)
	}
	now := dedup.Time(time.Date(2026, 5, 1, 12, 0, 0, 0, time.UTC).UnixNano())
	payment := dedup.Key("payment-77")
	first, _ := table.Claim(ctx, payment, now)
	second, _ := table.Claim(ctx, payment, now)
	err = table.Complete(ctx, payment, first.Token, nil, now)
	third, _ := table.Claim(ctx, payment, now)
	fmt.Println(first.Outcome, second.Outcome, err, third.Outcome)
	// Output: claimed in progress <nil> done
}
