package collect

import (
	"math"
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/partition/routers"
)

// The fourth record is deferred twice before it completes.
func TestTenants(t *testing.T) {
	c := NewTenants(3, 70, 5, 100)
	b := &routers.Batch{Time: []int64{0, 10, 20, 30, 40}, Tenant: []int32{0, 1, 0, 1, 0}, Bytes: []int32{1, 2, 3, 4, 5}}
	c.Arrive(b, []int32{0, 69, 69, 69, 3}, []int64{0, 10, 25, unknown, 90}, []int64{5, 15, 30, unknown, 110})
	c.Resolve(&routers.Batch{Time: []int64{30}, Tenant: []int32{1}}, []int32{69}, []int64{unknown}, []int64{unknown})
	c.Resolve(&routers.Batch{Time: []int64{30}, Tenant: []int32{1}}, []int32{69}, []int64{60}, []int64{70})
	c.Finish()
	for tenant, want := range []struct {
		TenantLoad
		timed, most int64
		reach       int
	}{
		{TenantLoad{Records: 3, Bytes: 9, Late: 1}, 2, 70, 3},
		{TenantLoad{Records: 2, Bytes: 6}, 2, 40, 1},
		{},
	} {
		got := c.Loads()[tenant]
		if got.Records != want.Records || got.Bytes != want.Bytes || got.Late != want.Late ||
			got.Latency.Count() != want.timed || got.Latency.Max() != want.most || c.Fanout(tenant) != want.reach {
			t.Errorf("tenant %d: %+v, fan-out %d; want %+v", tenant, got, c.Fanout(tenant), want)
		}
	}
}

func TestTenantsMemory(t *testing.T) {
	testmode.SkipUnlessLong(t)
	const tenants, batch = 10_000, 10_000
	random := rand.New(rand.NewPCG(1, 2))
	b := &routers.Batch{Time: make([]int64, batch), Tenant: make([]int32, batch)}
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

// Jain's fairness index is 1 for equal values, and 1/n if one of n values has everything.
func TestJain(t *testing.T) {
	for _, row := range []struct {
		x    []float64
		want float64
	}{
		{[]float64{1, 1, 1, 1}, 1}, {[]float64{1, 0, 0, 0}, .25}, {[]float64{10, 20, 30, 40}, .833333}, {
			[]float64{1, 2, 3, 4, 5, 6}, .807692,
		},
		{[]float64{5, 0, 5, 1, 1, 0}, .461538}, {[]float64{100, 1, 1, 1, 1, 1}, .183658}, {[]float64{90, 10}, .609756},
		{[]float64{0, 0}, 1}, {nil, 1}, {[]float64{1e300, 1e300}, 1},
	} {
		if got := Jain(row.x); !scalar.EqualWithinAbs(got, row.want, 1e-6) {
			t.Errorf("%v: %g, want %g", row.x, got, row.want)
		}
	}
}

func TestJainProperties(t *testing.T) {
	testmode.Check(t, func(r *rapid.T) {
		x := rapid.SliceOfN(rapid.Float64Range(0, 1e6), 1, 50).Draw(r, "x")
		scale := rapid.Float64Range(0.001, 1000).Draw(r, "scale")
		j := Jain(x)
		if j < 1/float64(len(x))-1e-12 || j > 1+1e-12 {
			r.Fatalf("%g is out of range", j)
		}
		scaled := slices.Clone(x)
		slices.Reverse(scaled)
		for i := range scaled {
			scaled[i] *= scale
		}
		if other := Jain(scaled); !scalar.EqualWithinAbs(other, j, 1e-9) {
			r.Fatalf("index changed from %g to %g after scaling and reversing", j, other)
		}
	})
}

func TestMaxMin(t *testing.T) {
	for _, row := range []struct {
		demands  []float64
		capacity float64
		want     []float64
	}{
		{[]float64{2, 2.6, 4, 5}, 10, []float64{2, 2.6, 2.7, 2.7}},
		{[]float64{100, 10, 10, 10, 10, 10}, 60, []float64{10, 10, 10, 10, 10, 10}},
		{[]float64{1000, 50, 50, 50}, 200, []float64{50, 50, 50, 50}},
		{[]float64{1, 2}, 9, []float64{1, 2}},
	} {
		got := MaxMin(row.demands, row.capacity)
		for i, want := range row.want {
			if !scalar.EqualWithinAbs(got[i], want, 1e-9) {
				t.Errorf("demands %v, capacity %g: %v, want %v", row.demands, row.capacity, got, row.want)
				break
			}
		}
	}
}

// No allocation exceeds its demand, no capacity is wasted, and unmet demands have the largest
// allocation.
func TestMaxMinProperties(t *testing.T) {
	testmode.Check(t, func(r *rapid.T) {
		n := rapid.IntRange(1, 20).Draw(r, "n")
		demands := rapid.SliceOfN(rapid.Float64Range(0, 100), n, n).Draw(r, "demands")
		capacity := rapid.Float64Range(0, 1000).Draw(r, "capacity")
		shares := MaxMin(demands, capacity)
		given, wanted := 0.0, 0.0
		for i, share := range shares {
			given, wanted = given+share, wanted+demands[i]
			if share > demands[i]+1e-9 {
				r.Fatalf("tenant %d: demand %g, allocation %g", i, demands[i], share)
			}
			for j, other := range shares {
				if share < demands[i]-1e-6 && share < other-1e-6 {
					r.Fatalf("%d gets %g of %g, %d has %g", i, share, demands[i], j, other)
				}
			}
		}
		if want := min(capacity, wanted); !scalar.EqualWithinAbs(given, want, 1e-6) {
			r.Fatalf("allocated %g, want %g", given, want)
		}
	})
}
