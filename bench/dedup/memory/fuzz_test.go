package memory_test

import (
	"context"
	"math/rand/v2"
	"testing"

	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/memory"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
)

// A pair applies the same operations to a table and the reference store.
type pair struct {
	t         rapid.TB
	table     *memory.Table
	reference *dedup.Reference
	now       dedup.Time
	token     dedup.Token // from the last successful claim
	tokens    [8]dedup.Token
}

func newPair(t rapid.TB, shards int) *pair {
	lifetimes := dedup.Lifetimes{Lease: 30, TTL: 50}
	table, err := memory.New(memory.Options{Lifetimes: lifetimes, Resolution: 1, Shards: shards, Secret: [16]byte{7}})
	if err != nil {
		t.Fatal(err)
	}
	reference, err := dedup.NewReference(lifetimes)
	if err != nil {
		t.Fatal(err)
	}
	return &pair{t: t, table: table, reference: reference}
}

// step applies one operation to both stores and compares the results. It uses few keys, to force
// conflicts.
func (p *pair) step(op, n, step byte) {
	p.t.Helper()
	if step < 64 {
		p.now += dedup.Time(step) // some operations share a timestamp
	}
	k := key(int(n))
	token := p.tokens[n%8]
	if op&0x80 != 0 {
		token = p.token
	}
	switch op % 10 {
	case 0, 1, 2, 3:
		got, err := p.table.Claim(ctx, k, p.now)
		want, _ := p.reference.Claim(ctx, k, p.now)
		// The table may have reused the slot of an expired claim, so it need not report every
		// takeover.
		if got.TookOver && !want.TookOver {
			p.t.Fatalf("at %d, key %d: TookOver is set without an earlier claim", p.now, n)
		}
		got.TookOver, want.TookOver, want.Result = false, false, nil
		if err != nil || got.Outcome != want.Outcome || got.Token != want.Token || got.Expires != want.Expires ||
			got.HasResult != want.HasResult {
			p.t.Fatalf("at %d, claim of key %d: %+v, %v, want %+v", p.now, n, got, err, want)
		}
		if got.Outcome == dedup.Claimed {
			p.token, p.tokens[n%8] = got.Token, got.Token
		}
	case 4, 5:
		if token == 0 {
			return
		}
		result := []byte("x")[:n&1]
		got, want := p.table.Complete(ctx, k, token, result, p.now), p.reference.Complete(ctx, k, token, result, p.now)
		if got != want {
			p.t.Fatalf("at %d, completion of key %d with token %d: %v, want %v", p.now, n, token, got, want)
		}
	case 6:
		if token == 0 {
			return
		}
		got, want := p.table.Release(ctx, k, token, p.now), p.reference.Release(ctx, k, token, p.now)
		if got != want {
			p.t.Fatalf("at %d, release of key %d with token %d: %v, want %v", p.now, n, token, got, want)
		}
	case 7:
		if token == 0 {
			return
		}
		record := dedup.Record{Outcome: dedup.InProgress + dedup.Outcome(op>>4&1), Token: token + dedup.Token(n>>6),
			Expires: p.now + dedup.Time(step)}
		if op>>5&3 == 3 {
			record.Expires = dedup.MaxTime
		}
		record.HasResult = record.Outcome == dedup.Done && n&2 != 0
		got, want := p.table.Remember(ctx, k, record, p.now), p.reference.Remember(ctx, k, record, p.now)
		if got != want {
			p.t.Fatalf("at %d, memory of key %d: %v, want %v", p.now, n, got, want)
		}
	case 8:
		switch {
		case op < 20:
			if p.table.Flush(); p.table.Len() != 0 {
				p.t.Fatal("table is not empty after Flush")
			}
			p.reference.Flush()
		case op < 128:
			p.table.Sweep(context.Background(), p.now)
			p.reference.Sweep(context.Background(), p.now)
			want := 0 // The reference also keeps expired claims, so count its live records.
			for i := range 256 {
				if _, ok, _ := p.reference.Peek(ctx, key(i), p.now); ok {
					want++
				}
			}
			if got := p.table.Len(); got != want {
				p.t.Fatalf("at %d: %d records after a sweep, want %d", p.now, got, want)
			}
		default:
			p.table.Forget(ctx, k)
			p.reference.Forget(ctx, k)
		}
	}
	got, ok, err := p.table.Peek(ctx, k, p.now)
	want, wantOK, _ := p.reference.Peek(ctx, k, p.now)
	if err != nil || ok != wantOK || got.Outcome != want.Outcome || got.Token != want.Token ||
		got.Expires != want.Expires || got.HasResult != want.HasResult {
		p.t.Fatalf("at %d, key %d: %+v, %v, %v, want %+v, %v", p.now, n, got, ok, err, want, wantOK)
	}
}

func FuzzTable(f *testing.F) {
	f.Add([]byte{0, 1, 0, 4, 1, 5, 0, 1, 60, 0, 1, 1})
	random := rand.New(rand.NewPCG(5, 6))
	for range 4 {
		long := make([]byte, 3000)
		for i := range long {
			long[i] = byte(random.Uint32())
		}
		f.Add(long)
	}
	f.Fuzz(func(t *testing.T, ops []byte) {
		if len(ops) == 0 {
			return
		}
		p := newPair(t, 1+int(ops[0]>>6))
		for ops = ops[1:]; len(ops) >= 3; ops = ops[3:] {
			p.step(ops[0], ops[1], ops[2])
		}
	})
}

func TestMatchesReference(t *testing.T) {
	testmode.Check(t, func(t *rapid.T) {
		p := newPair(t, 1)
		for _, op := range rapid.SliceOfN(rapid.SliceOfN(rapid.Byte(), 3, 3), 100, 1000).Draw(t, "ops") {
			p.step(op[0], op[1], op[2])
		}
	})
}

// With skewed clocks, a record may be missing only if it had expired for some caller.
func TestSkewedClocks(t *testing.T) {
	seed := testmode.Seed(t)
	random := rand.New(rand.NewPCG(seed, 0))
	table := open(t, memory.Options{Lifetimes: dedup.Lifetimes{Lease: 40, TTL: 40}, Resolution: 1, Shards: 1})
	ends := map[int]dedup.Time{}
	latest := dedup.Time(0)
	for i := range 200_000 {
		now := dedup.Time(max(0, i/50-random.IntN(60)))
		n := random.IntN(3000)
		latest = max(latest, now)
		claim, err := table.Claim(ctx, key(n), now)
		if err != nil {
			t.Fatal(err)
		}
		end, exists := ends[n]
		switch claim.Outcome {
		case dedup.Claimed:
			if exists && end >= latest {
				t.Fatalf("claim %d at %d: key %d was valid until %d, latest time %d", i, now, n, end, latest)
			}
			ends[n] = claim.Expires
		default:
			if !exists || end < now || claim.Expires != end {
				t.Fatalf("claim %d at %d: key %d, %+v, was valid until %d", i, now, n, claim, end)
			}
		}
	}
}
