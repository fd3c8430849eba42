package traffic

import (
	"math"
	"slices"
	"testing"
	"time"

	"gonum.org/v1/gonum/floats/scalar"

	"github.com/keyspread/keyspread/salting/hotkeys"
)

func TestRates(t *testing.T) {
	r := &Rates{
		Base: []float64{10, 30, 30, 0, 5}, Duration: 100,
		Windows: []hotkeys.Window{
			{Key: 3, To: 50, Rate: 8}, {Key: 4, From: 10, To: 20, Rate: 30},
			{Key: 4, From: 20, To: 40, Rate: 15}, {Key: 4, From: 15, To: 20, Rate: 7},
		},
	}
	// Key 4 has 5 + (10·30 + 20·15 + 5·7)/100 = 11.35 on average and 5 + 37 at most.
	want, got := []float64{10, 30, 30, 4, 11.35}, r.Mean()
	if !slices.EqualFunc(got, want, func(a, b float64) bool { return scalar.EqualWithinRel(a, b, 1e-12) }) {
		t.Errorf("rates %v, want %v", got, want)
	}
}

// TestStreamRates compares expected rates with generated records for each key scope.
func TestStreamRates(t *testing.T) {
	traffic := Traffic{
		Duration: 100 * time.Second, Rate: 2000, Users: Population{Count: 40, Distribution: Zipf{1}}, Tenants: Population{Count: 6, Distribution: Zipf{1}}, Groups: Population{Count: 4}, NullShare: 0.25,
		Hot: []HotKey{
			{Key: "user-3", Rate: 500, From: 20 * time.Second, To: 70 * time.Second}, {Key: "bot", Rate: 100},
		},
	}
	for _, key := range []string{ByUser, ByTenant, "{tenant}/{user}", ByGroup, BySession} {
		traffic.Key, traffic.Sessions = key, Sessions{}
		if key == BySession {
			traffic.Sessions.Records = 1000
		}
		f := recordTraffic(t, traffic, 2)
		r := f.Rates()
		if len(r.Base) != f.Keys().Len() {
			t.Fatalf("%s: %d rates of %d keys", key, len(r.Base), f.Keys().Len())
		}
		counts := make([]int64, len(r.Base))
		for _, k := range f.Key {
			if k >= 0 {
				counts[k]++
			}
		}
		if key == BySession {
			for k, n := range counts {
				if !scalar.EqualWithinAbs(r.Base[k]*100, float64(n), 1e-9) {
					t.Fatalf("session %d has %d records and a rate of %g", k, n, r.Base[k])
				}
			}
			continue
		}
		if total := 100*(0.75*2000+100) + 50*500; !scalar.EqualWithinAbs(100*pairwiseSum(r.Mean()), total, 1e-6) {
			t.Errorf("%s: %g records, want %g", key, 100*pairwiseSum(r.Mean()), total)
		}
		control := r.Mean()
		for i := range control {
			if i%2 == 0 {
				control[i] *= 1.05
			}
		}
		wantFit(t, string(key), counts, r.Mean(), control)
	}
}

// TestTenantOf checks that keys have one tenant, except group keys and trace keys that change
// tenant.
func TestTenantOf(t *testing.T) {
	for _, key := range []string{ByUser, BySession, ByTenant, "{tenant}/{user}", ByGroup} {
		traffic := plainTraffic
		traffic.Duration, traffic.Tenants, traffic.Groups, traffic.Key = 2*time.Second, Population{Count: 20, Distribution: Zipf{1}}, Population{Count: 5}, key
		if key == BySession {
			traffic.Sessions = Sessions{Records: 5}
		}
		f := recordTraffic(t, traffic, 3)
		f.check(t)
		for k := range f.Keys().Len() {
			if _, ok := f.TenantOf(k); ok != (key != ByGroup) {
				t.Fatalf("key %s, scope %s: TenantOf returned %v", f.Keys().Key(k), key, ok)
			}
		}
	}
	trace := traceOf(t, "a/x", "b/x", "a/y", "b/x")
	f := recordTraffic(t, trace, 1)
	f.check(t)
	if _, ok := f.TenantOf(0); ok {
		t.Error("key a has two tenants, but TenantOf returned one")
	}
	if tenant, ok := f.TenantOf(1); !ok || f.Tenants()[tenant] != "x" {
		t.Errorf("key b has tenant %d (%v), want x", tenant, ok)
	}
	if _, ok := openTraffic(t, plainTraffic, 1).TenantOf(0); ok {
		t.Error("the traffic has no tenants")
	}
}

func TestTenantRates(t *testing.T) {
	traffic := plainTraffic
	traffic.Tenants = Population{Count: 10, Distribution: Zipf{1}}
	traffic.Hot = []HotKey{{Key: "user-3", Rate: 3000, From: time.Second, To: 6 * time.Second}}
	f := recordTraffic(t, traffic, 3)
	counts := make([]float64, 10)
	for _, tenant := range f.Tenant {
		counts[tenant]++
	}
	for tenant, rate := range f.TenantRates() {
		want := rate * traffic.Duration.Seconds()
		if !scalar.EqualWithinAbs(counts[tenant], want, 5*math.Sqrt(want)) {
			t.Errorf("tenant %d has %g records, want about %g", tenant, counts[tenant], want)
		}
	}
	if rates := openTraffic(t, plainTraffic, 1).TenantRates(); len(rates) > 0 {
		t.Errorf("got rates %v without tenants", rates)
	}
}

func TestSharedKeysKeepTheirTenants(t *testing.T) {
	recorded := traceOf(t, "a/x", "a/y", "a/y", "a/z", "b/x")
	drawn := Traffic{Keys: recorded.Keys, Rate: 10_000, Duration: time.Second}
	for _, traffic := range []Traffic{recorded, drawn} {
		f := recordTraffic(t, traffic, 1)
		counts := countBy(f.Tenant, 3)
		for tenant, share := range []float64{0.4, 0.4, 0.2} {
			rate := f.TenantRates()[tenant]
			if !fitMean(int(counts[tenant]), share*traffic.Records()) || !scalar.EqualWithinAbs(rate, share*traffic.rate(), 1e-6) {
				t.Errorf("tenant %s has %d records and %g/s", f.Tenants()[tenant], counts[tenant], rate)
			}
		}
	}
}
