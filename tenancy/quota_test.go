package tenancy

import (
	"math"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench/testsupport/testmode"
)

const second = 1_000_000_000

func admissionOf(t *testing.T, q Quota, reject bool) Admission {
	t.Helper()
	a, err := Quotas{Default: q, Reject: reject}.Admission()
	assert.NilError(t, err)
	return a
}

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
		b := admissionOf(t, Quota{Rate: 10, Burst: 5}, true)
		var got strings.Builder
		for _, now := range row.times {
			if _, ok := b.Admit(0, now, 1); ok {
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

// TestBucketWaits compares the waits with the generic cell rate algorithm (ITU-T I.371), which keeps the time at which
// the bucket is full again.
func TestBucketWaits(t *testing.T) {
	testmode.Check(t, func(r *rapid.T) {
		q := Quota{math.Pow(10, rapid.Float64Range(-3, 6).Draw(r, "exponent")), rapid.Int64Range(1, 100).Draw(r, "burst")}
		reject := rapid.Bool().Draw(r, "reject")
		b := admissionOf(t, q, reject)
		perUnit := second / q.Rate
		tolerance := 2 + perUnit*1e-9
		var now, last int64
		var full float64
		for range rapid.IntRange(1, 100).Draw(r, "records") {
			now += rapid.Int64Range(0, 2*q.Burst*int64(perUnit)).Draw(r, "gap")
			units := rapid.Int64Range(1, 3*q.Burst).Draw(r, "units")
			earliest := full - float64(max(0, q.Burst-units))*perUnit
			at, ok := b.Admit(0, now, units)
			if !ok {
				assert.Assert(r, reject && earliest > float64(now)-tolerance)
				continue
			}
			assert.Assert(r, at >= last && (at == now || !reject))
			if want := max(float64(now), earliest); math.Abs(float64(at)-want) > tolerance {
				r.Fatalf("%d units sent at %d were admitted at %d, want %.0f", units, now, at, want)
			}
			full = max(full, float64(now)) + float64(units)*perUnit
			last = at
		}
	})
}

func TestNewQuota(t *testing.T) {
	assert.Equal(t, NewQuota(500, DefaultBurst, 1), Quota{500, 50})
	assert.Equal(t, NewQuota(1e-6, DefaultBurst, 1), Quota{1e-6, 1})
	assert.Equal(t, NewQuota(500, DefaultBurst, 99.5), Quota{500, 100})
}

func TestQuotaCheck(t *testing.T) {
	for _, q := range []Quota{{0, 1}, {1, 0}, {1e12 + 1, 1}, {1e12, 1e12 + 1}, {math.NaN(), 1}} {
		if q.Check() == nil {
			t.Errorf("accepted invalid quota %v", q)
		}
	}
	for _, q := range []Quota{{1, 1}, {1e-6, 1e6}, {1e12, 1e12}} {
		assert.NilError(t, q.Check())
	}
}

// TestBucketInDebt checks that huge reservations do not overflow the admission time.
func TestBucketInDebt(t *testing.T) {
	b, last := admissionOf(t, Quota{Rate: 1e-6, Burst: 1}, false), int64(0)
	for i := range 100 {
		at, _ := b.Admit(0, int64(i), 1<<30)
		if at < last || i > 0 && at < maxDelay {
			t.Fatalf("record %d at %d, after one at %d", i, at, last)
		}
		last = at
	}
}

func TestRoundingErrorsDoNotAddUp(t *testing.T) {
	b := admissionOf(t, Quota{Rate: 3, Burst: 1}, false)
	var at int64
	for now := range int64(30_001) {
		at, _ = b.Admit(0, now*1000, 1)
	}
	assert.Check(t, math.Abs(float64(at-10_000*second)) < 100, "at %d", at)
}
