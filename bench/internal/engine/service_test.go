package engine

import (
	"math"
	"slices"
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
	"gonum.org/v1/gonum/stat"

	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/partition/routers"
)

// The table lookup must match math.Log at the extremes, at table boundaries and at random points.
func TestExponential(t *testing.T) {
	draws := []uint64{0, 1, 2, 3, math.MaxUint64, math.MaxUint64 - 1, math.MaxUint64 - 1<<11, 1 << 63, 1<<63 - 1}
	for shift := range 64 {
		for part := range uint64(256) {
			border := (256 + part) << 55 >> shift
			draws = append(draws, border-1, border, border+1)
		}
	}
	for i := range 100_000 {
		draws = append(draws, routers.Draw(1, 2, 3, i))
	}
	slices.Sort(draws)
	before := math.Inf(1)
	for _, draw := range draws {
		want := -math.Log((float64(draw>>11) + float64(draw&(1<<11-1))*0x1p-11) * 0x1p-53)
		if draw < 2 {
			want = 63 * math.Ln2 // the largest possible value
		}
		x := exponential(draw)
		if !scalar.EqualWithinAbs(x, want, 1e-11+2/float64(max(draw, 1))) { // the lowest bit is not used
			t.Fatalf("draw %#x: %.17g, want %.17g", draw, x, want)
		}
		if x > before+1e-11 {
			t.Fatalf("draw %#x: %.17g, a smaller draw gave %.17g", draw, x, before)
		}
		before = x
	}
}

// This is a Kolmogorov–Smirnov test with α = 1e-6, whose critical value is 2.69/√n. It must
// also reject a distribution scaled by 3%.
func TestServiceTimes(t *testing.T) {
	const n = 200_000
	limit := 2.69 / math.Sqrt(n)
	quantiles := []sim.Quantile{
		{Share: 0.1, Time: 1000}, {Share: 0.5, Time: 20_000}, {Share: 0.9, Time: 100_000}, {Share: 1, Time: 1_000_000},
	}
	piecewise := func(x float64) float64 {
		share, time := 0.0, 0.0
		for _, q := range quantiles {
			if x <= float64(q.Time) {
				return share + (q.Share-share)*(x-time)/(float64(q.Time)-time)
			}
			share, time = q.Share, float64(q.Time)
		}
		return 1
	}
	for _, row := range []struct {
		name    string
		service sim.Service
		bytes   int32
		cdf     func(x float64) float64
	}{
		{
			"exponential", sim.Service{Rate: 1000, Distribution: sim.Exponential}, 0,
			func(x float64) float64 { return 1 - math.Exp(-x/1e6) },
		},
		{
			"exponential by bytes", sim.Service{Rate: 1e6, PerByte: true, Distribution: sim.Exponential}, 250,
			func(x float64) float64 { return 1 - math.Exp(-x/2.5e5) },
		},
		{"quantiles", sim.Service{Distribution: sim.FromQuantiles, Quantiles: quantiles}, 0, piecewise},
		{
			"slowest exponential", sim.Service{Rate: 1e-4, Distribution: sim.Exponential}, 0,
			func(x float64) float64 { return 1 - math.Exp(-x/1e13) },
		},
		{"slowest exponential by bytes", sim.Service{Rate: 1000, PerByte: true, Distribution: sim.Exponential}, math.MaxInt32,
			func(x float64) float64 {
				return 1 - math.Exp(-x/1e6/math.MaxInt32)
			}},
	} {
		c := newServiceSampler(row.service, 42)
		b := routers.Batch{Time: make([]int64, n)}
		if row.bytes > 0 {
			b.Bytes = slices.Repeat([]int32{row.bytes}, n)
		}
		times := slices.Clone(c.times(&b))
		values := make([]float64, n)
		for i, x := range times {
			values[i] = float64(x)
		}
		mean := row.service.Mean() * float64(max(row.bytes, 1))
		if got, s := stat.MeanStdDev(values, nil); !scalar.EqualWithinAbs(got, mean, 5*s/math.Sqrt(n)) {
			t.Errorf("%s: mean %g, want %g", row.name, got, mean)
		}
		slices.Sort(values)
		distance, wrong := 0.0, 0.0
		for i, x := range values {
			at := (float64(i) + 0.5) / n
			distance = max(distance, math.Abs(row.cdf(x)-at))
			wrong = max(wrong, math.Abs(row.cdf(x*1.03)-at))
		}
		if distance > limit {
			t.Errorf("%s: KS distance %g, want at most %g", row.name, distance, limit)
		}
		if wrong < limit {
			t.Errorf("%s: the test does not detect a 3%% error", row.name)
		}
	}
	if times := newTestTimes(sim.Service{Rate: 3e6, PerByte: true, Distribution: sim.Constant}, []int32{0, 1, 3, 3000}); !slices.Equal(times,
		[]int64{1, 333, 1000, 1_000_000}) {
		t.Errorf("constant times by bytes: %v", times)
	}
	if times := newTestTimes(sim.Service{Rate: 6000, Distribution: sim.Constant}, []int32{0, 9}); !slices.Equal(times, []int64{166_667, 166_667}) {
		t.Errorf("constant times: %v", times)
	}
	if times := newTestTimes(sim.Service{Rate: 1000, PerByte: true, Distribution: sim.Constant}, []int32{math.MaxInt32}); !slices.Equal(times,
		[]int64{math.MaxInt32 * 1_000_000}) {
		t.Errorf("the largest record at the slowest rate: %v", times)
	}
	hour := []sim.Quantile{{Share: 0.5, Time: 3600 * second}, {Share: 1, Time: 3600 * second}}
	if times := newTestTimes(sim.Service{Distribution: sim.FromQuantiles, Quantiles: hour},
		make([]int32, 1000)); slices.Max(times) != 3600*second {
		t.Errorf("longest service time is %d ns, want one hour", slices.Max(times))
	}
}

func newTestTimes(s sim.Service, bytes []int32) []int64 {
	c := newServiceSampler(s, 1)
	return c.times(&routers.Batch{Time: make([]int64, len(bytes)), Bytes: bytes})
}

func TestServiceTimesIgnoreBatching(t *testing.T) {
	c := newServiceSampler(sim.Service{Rate: 1000, Distribution: sim.Exponential}, 7)
	whole := routers.Batch{Slice: 3, Time: make([]int64, 100), Key: make([]int32, 100)}
	want := slices.Clone(c.times(&whole))
	for from := 0; from < 100; from += 9 {
		part := whole.Part(from, min(from+9, 100))
		if got := c.times(&part); !slices.Equal(got, want[from:min(from+9, 100)]) {
			t.Fatalf("records from %d: %v", from, got)
		}
	}
	next := whole
	next.Slice++
	if slices.Equal(c.times(&next), want) {
		t.Error("two slices have the same times")
	}
}

func TestServiceP99(t *testing.T) {
	for want, s := range map[float64]sim.Service{
		4_605_170: {Rate: 1000}, // The default is exponential, and ln(100) is 4.60517.
		1_000_000: {Rate: 1000, Distribution: sim.Constant},
		1900: {Distribution: sim.FromQuantiles, Quantiles: []sim.Quantile{
			{Share: 0.9, Time: 1000}, {Share: 1, Time: 2000},
		}},
	} {
		if got := math.Round(ServiceP99(s)); got != want {
			t.Errorf("%v: got %g ns, want %g", s.Distribution, got, want)
		}
	}
}
