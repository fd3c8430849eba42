package workload

import (
	"math"
	"testing"
	"time"
)

// TestTenantOf checks that keys have one tenant, except group keys and trace keys that change
// tenant.
func TestTenantOf(t *testing.T) {
	for _, key := range []Scope{ByUser, BySession, ByTenant, ByTenantUser, ByGroup} {
		traffic := plainTraffic
		traffic.Duration, traffic.Tenants, traffic.Groups, traffic.Key = 2*time.Second, Population{20, Zipf{1}}, Population{5, nil}, key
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
	f := recordTraffic(t, Traffic{Replay: &Replay{Trace: trace}}, 1)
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
	traffic.Tenants = Population{10, Zipf{1}}
	traffic.Hot = []HotKey{{"user-3", 3000, time.Second, 6 * time.Second}}
	f := recordTraffic(t, traffic, 3)
	counts := make([]float64, 10)
	for _, tenant := range f.Tenant {
		counts[tenant]++
	}
	for tenant, rate := range f.TenantRates() {
		want := rate * traffic.Duration.Seconds()
		if math.Abs(counts[tenant]-want) > 5*math.Sqrt(want) {
			t.Errorf("tenant %d has %g records, want about %g", tenant, counts[tenant], want)
		}
	}
	if rates := openTraffic(t, plainTraffic, 1).TenantRates(); len(rates) > 0 {
		t.Errorf("got rates %v without tenants", rates)
	}
}
