package metrics

import (
	"math"
	"math/rand/v2"
	"runtime"
	"testing"

	"github.com/keyspread/keyspread/partition"
	"pgregory.net/rapid"
)

// The fourth record is deferred twice before it completes.
func TestTenants(t *testing.T) {
	c := NewTenants(3, 70, 5, 100).Watch([]int32{1}, 70)
	b := &partition.Batch{Time: []int64{0, 10, 20, 30, 40}, Tenant: []int32{0, 1, 0, 1, 0}, Bytes: []int32{1, 2, 3, 4, 5}}
	c.Arrive(b, []int32{0, 69, 69, 69, 3}, []int64{0, 10, 25, unknown, 90}, []int64{5, 15, 30, unknown, 110})
	c.Resolve(&partition.Batch{Time: []int64{30}, Tenant: []int32{1}}, []int32{69}, []int64{unknown}, []int64{unknown})
	c.Resolve(&partition.Batch{Time: []int64{30}, Tenant: []int32{1}}, []int32{69}, []int64{60}, []int64{70})
	c.Finish()
	for tenant, want := range []struct {
		TenantLoad
		timed, most int64
		reach       int
		lag         float64
	}{
		{TenantLoad{Records: 3, Bytes: 9, Work: 5 + 5 + 20, Late: 1}, 2, 70, 3, (5 + 10 + 60) / 100.0},
		{TenantLoad{Records: 2, Bytes: 6, Work: 5 + 10}, 2, 40, 1, (5 + 40) / 100.0},
		{},
	} {
		got := c.Loads()[tenant]
		if got.Records != want.Records || got.Bytes != want.Bytes || got.Work != want.Work || got.Late != want.Late ||
			got.Latency.Count() != want.timed || got.Latency.Max() != want.most || c.Fanout(tenant) != want.reach || c.Lag(tenant) != want.lag {
			t.Errorf("tenant %d: %+v, fan-out %d, lag %g; want %+v", tenant, got, c.Fanout(tenant), c.Lag(tenant), want)
		}
	}
	if loads := c.SlotRecords(1); loads[69] != 2 || loads[3] != 0 || c.SlotRecords(0) != nil {
		t.Errorf("records per slot: tenant 1 has %v, unwatched tenant 0 has %v", loads, c.SlotRecords(0))
	}
}

func TestTenantsMemory(t *testing.T) {
	if testing.Short() {
		t.Skip("runs in make test-long")
	}
	const tenants, batch = 10_000, 10_000
	random := rand.New(rand.NewPCG(1, 2))
	b := &partition.Batch{Time: make([]int64, batch), Tenant: make([]int32, batch)}
	slots, begun, done := make([]int32, batch), make([]int64, batch), make([]int64, batch)
	for i := range batch {
		b.Tenant[i], slots[i] = int32(i%tenants), int32(i%24)
	}
	heap := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	before := heap()
	c := NewTenants(tenants, 24, 0, 1000e9)
	for range 1000 {
		for i := range done { // from 1 ms to 100 s
			done[i] = int64(1e6 * math.Exp(11.5*random.Float64()))
		}
		c.Arrive(b, slots, begun, done)
	}
	if each := (heap() - before) / tenants; each > 1500 {
		t.Errorf("%d bytes per tenant, want at most 1500", each)
	}
	runtime.KeepAlive(c)
}

func TestCompactHistogram(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		var compact CompactHistogram
		var fine Histogram
		for _, x := range rapid.SliceOfN(rapid.Int64Range(0, math.MaxInt64), 1, 100).Draw(r, "x") {
			x >>= uint(rapid.IntRange(0, 62).Draw(r, "shift"))
			compact.Add(x)
			fine.Add(x)
		}
		for _, q := range []float64{0.01, 0.5, 0.99, 1} {
			got, want := compact.Quantile(q), fine.Quantile(q)
			if math.Abs(got-want) > 0.037*want+1e-9 { // the combined error of both histograms
				r.Fatalf("quantile %g: %g, want %g", q, got, want)
			}
		}
	})
	if !math.IsNaN(new(CompactHistogram).Quantile(0.5)) {
		t.Error("the quantile of an empty histogram must be NaN")
	}
}
