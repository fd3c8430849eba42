package tenancy

import (
	"math/big"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench/testmode"
)

// TestBucket checks reference decisions (1 means admitted) for steady and bursty arrivals.
func TestBucket(t *testing.T) {
	var even []int64
	for i := range int64(21) {
		even = append(even, i*second/20)
	}
	bursts := []int64{0, 0, 0, 0, 0, 0, 100, 200, 250, 900, 900, 900, 900, 900, 900, 900}
	for i := range bursts {
		bursts[i] *= 1_000_000
	}
	for _, row := range []struct {
		times []int64
		want  string
	}{{even, "111111111010101010101"}, {bursts, "1111101101111100"}} {
		b := NewBucket(Quota{Rate: 10, Burst: 5})
		var got strings.Builder
		for _, now := range row.times {
			if b.Take(now, 1) {
				got.WriteByte('1')
			} else {
				got.WriteByte('0')
			}
		}
		if got.String() != row.want {
			t.Errorf("%s, want %s", &got, row.want)
		}
	}
}

// tokenBucket is a textbook implementation in exact rational arithmetic.
type tokenBucket struct {
	quota  Quota
	tokens *big.Rat
	last   int64
}

func (b *tokenBucket) take(now, units int64) bool {
	b.tokens.Add(b.tokens, big.NewRat(b.quota.Rate*(now-b.last), second))
	if burst := big.NewRat(b.quota.Burst, 1); b.tokens.Cmp(burst) > 0 {
		b.tokens = burst
	}
	b.last = now
	if b.tokens.Cmp(big.NewRat(units, 1)) < 0 {
		return false
	}
	b.tokens.Sub(b.tokens, big.NewRat(units, 1))
	return true
}

// TestBucketIsTokenBucket compares Bucket with the textbook version and checks the bound burst +
// rate·t.
func TestBucketIsTokenBucket(t *testing.T) {
	testmode.Check(t, func(r *rapid.T) {
		q := Quota{rapid.Int64Range(1, 1_000_003).Draw(r, "rate"), rapid.Int64Range(1, 1000).Draw(r, "burst")}
		b, want := NewBucket(q), &tokenBucket{q, big.NewRat(q.Burst, 1), 0}
		now, taken := int64(0), int64(0)
		for range rapid.IntRange(1, 200).Draw(r, "records") {
			now += rapid.Int64Range(0, 4*second/q.Rate+1).Draw(r, "gap")
			units := rapid.Int64Range(1, q.Burst+1).Draw(r, "units")
			got := b.Take(now, units)
			if got != want.take(now, units) {
				r.Fatalf("%d units at %d: %v", units, now, got)
			}
			if got {
				taken += units
			}
			if most := new(big.Rat).Add(big.NewRat(q.Burst, 1), big.NewRat(q.Rate*now, second)); big.NewRat(taken, 1).Cmp(most) > 0 {
				r.Fatalf("admitted %d units by time %d, want at most %s", taken, now, most)
			}
		}
	})
}

// TestBucketWaits checks that records are admitted in order and as early as possible.
func TestBucketWaits(t *testing.T) {
	testmode.Check(t, func(r *rapid.T) {
		q := Quota{rapid.Int64Range(1, 1_000_003).Draw(r, "rate"), rapid.Int64Range(1, 100).Draw(r, "burst")}
		b, now, last := NewBucket(q), int64(0), int64(0)
		for range rapid.IntRange(1, 100).Draw(r, "records") {
			now += rapid.Int64Range(0, 2*second/q.Rate+1).Draw(r, "gap")
			units := rapid.Int64Range(1, q.Burst).Draw(r, "units")
			early, first := *b, *b
			at := b.Wait(now, units)
			if at < max(now, last) {
				r.Fatalf("record sent at %d was admitted at %d; the previous one at %d", now, at, last)
			}
			if !first.Take(at, units) || at > now && early.Take(at-1, units) {
				r.Fatalf("%d units sent at %d were admitted at %d, which is not the earliest valid time", units, now, at)
			}
			last = at
		}
	})
	b := NewBucket(Quota{Rate: 10, Burst: 5})
	if at := b.Wait(0, 20); at != 0 {
		t.Errorf("oversized request on a full bucket waited until %d, want 0", at)
	}
	if at := b.Wait(0, 1); at != 1_600_000_000 {
		t.Errorf("next request waited until %d, want 1.6 s for 16 tokens", at)
	}
}

func TestQuotaCheck(t *testing.T) {
	for _, q := range []Quota{{0, 1}, {1, 0}, {1e12 + 1, 1}, {1e12, 1e12 + 1}, {2, 2e9 + 2}} {
		if q.Check() == nil {
			t.Errorf("accepted invalid quota %v", q)
		}
	}
	for _, q := range []Quota{{1, 1}, {2, 2e9}, {1e12, 1e12}} {
		assert.NilError(t, q.Check())
	}
}

// TestBucketInDebt checks that huge reservations do not overflow the admission time.
func TestBucketInDebt(t *testing.T) {
	b, last := NewBucket(Quota{Rate: 1, Burst: 1}), int64(0)
	for i := range 100 {
		at := b.Wait(int64(i), 1<<31)
		if at < last {
			t.Fatalf("record %d at %d, after one at %d", i, at, last)
		}
		last = at
	}
}

// At three tokens a second, the times are rounded up to whole nanoseconds, and the errors do not add up.
func TestBucketKeepsFractions(t *testing.T) {
	for _, units := range []int64{1, 333_333_333_333} {
		b := NewBucket(Quota{Rate: 3 * units, Burst: 2 * units})
		for _, want := range []int64{0, 0, 333_333_334, 666_666_667, 1_000_000_000, 1_333_333_334} {
			assert.Equal(t, b.Wait(0, units), want)
		}
	}
}
