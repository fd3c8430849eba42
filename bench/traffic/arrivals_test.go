package traffic

import (
	"fmt"
	"math"
	"math/big"
	"testing"
	"time"

	"gonum.org/v1/gonum/floats/scalar"
	"gonum.org/v1/gonum/stat/distuv"

	"github.com/keyspread/keyspread/bench/internal/splitmix"
	"github.com/keyspread/keyspread/partition/routers"
)

// arrivalsOf collects the arrival times of a run with the given slice length and batch size.
func arrivalsOf(p process, seed uint64, run, slice int64, batch int) []int64 {
	var all []int64
	at := make([]int64, batch)
	for i, start := int64(0), int64(0); start < run; i, start = i+1, start+slice {
		p.open(routers.DrawBase(seed, gapStream, i), start, min(start+slice, run))
		for {
			n := p.times(at)
			all = append(all, at[:n]...)
			if n < batch {
				break
			}
		}
	}
	return all
}

func baseOf(a Arrivals, rate float64, run time.Duration) process {
	return a.base(rate, int64(run))
}

// dispersionP returns the p-value of the Poisson dispersion test.
func dispersionP(counts []int64) float64 {
	mean := 0.0
	for _, n := range counts {
		mean += float64(n) / float64(len(counts))
	}
	statistic := 0.0
	for _, n := range counts {
		statistic += (float64(n) - mean) * (float64(n) - mean) / mean
	}
	return distuv.ChiSquared{K: float64(len(counts) - 1)}.Survival(statistic)
}

// countIn returns how many times fall in each of n equal parts of the run.
func countIn(times []int64, run time.Duration, n int) []int64 {
	counts := make([]int64, n)
	for _, t := range times {
		counts[int(float64(t)/float64(run)*float64(n))]++
	}
	return counts
}

func gapsOf(times []int64) []float64 {
	gaps := make([]float64, len(times)-1)
	for i := range gaps {
		gaps[i] = float64(times[i+1] - times[i])
	}
	return gaps
}

// fitMean reports whether n is plausible for a Poisson count with the expected mean.
func fitMean(n int, expected float64) bool {
	return fits(distuv.UnitNormal.CDF((float64(n) - expected) / math.Sqrt(expected)))
}

// TestPoisson checks inter-arrival times, counts and the independence of time slices. The checks
// must detect a rate that is 1% off and a process in which every tenth record is evenly spaced.
func TestPoisson(t *testing.T) {
	const rate = 1000.
	seconds := sampleSize(1000)
	run := time.Duration(seconds) * time.Second
	for _, slice := range []int64{int64(run), 1e9, 2e6} { // The shortest slice holds about two records.
		times := arrivalsOf(baseOf(Poisson{}, rate, run), 3, int64(run), slice, 100)
		if !fitMean(len(times), rate*run.Seconds()) || fitMean(len(times), (1+0.01*coarse())*rate*run.Seconds()) {
			t.Errorf("slices of %d ns: %d records", slice, len(times))
		}
		if p := dispersionP(countIn(times, run, 20*seconds)); !fits(p) {
			t.Errorf("slices of %d ns: dispersion p = %g", slice, p)
		}
		const cells = 100
		exp, control := distuv.Exponential{Rate: rate / second}, distuv.Exponential{Rate: rate / second * (1 + 0.01*coarse())}
		counts := make([]int64, cells)
		pairs := make([]int64, 100)
		before := 0
		for i, gap := range gapsOf(times) {
			u := exp.CDF(gap)
			counts[int(u*cells)]++
			if i%2 == 1 { // non-overlapping pairs of gaps
				pairs[before*10+int(u*10)]++
			}
			before = int(u * 10)
		}
		wantFit(t, "gaps", counts, ones(cells), cellProbabilities(cells, exp.Quantile, control.CDF))
		if p := chiSquareP(pairs, ones(100)); !fits(p) {
			t.Errorf("slices of %d ns: neighbouring gaps: p = %g", slice, p)
		}
	}

	times := arrivalsOf(baseOf(Poisson{}, rate, run), 3, int64(run), int64(run), 100)
	for i := 10; i < len(times)-1; i += int(10 / coarse()) {
		times[i] = (times[i-1] + times[i+1]) / 2
	}
	if p := dispersionP(countIn(times, run, 200*seconds)); fits(p) {
		t.Errorf("test is too weak to reject a regular process: dispersion p = %g", p)
	}
}

// TestConstant compares arrival times with exact rational arithmetic.
func TestConstant(t *testing.T) {
	for _, rate := range []float64{1, 3, 7, 1000, 50_000, 333_333, 1e9, 999_999_999, 0.1, 2.5, 33.3, 0.001, 1e-6,
		123.456789, 1.0 / 3, math.Pi} {
		exact := new(big.Rat).SetFloat64(rate)
		if decimal, ok := new(big.Rat).SetString(formatFloat(rate)); ok && rate != 1.0/3 && rate != math.Pi {
			exact = decimal // Treat 0.1 as exactly one tenth, not as the nearest float64.
		}
		gap := new(big.Rat).Quo(big.NewRat(1e9, 1), exact)
		for _, from := range []int64{0, 1, 12_345_678_901, int64(24 * 365 * time.Hour)} {
			run := from + int64(math.Ceil(1001/rate*1e9))
			c := newConstant(rate, from, run)
			times := arrivalsOf(c, 0, run-from, (run-from)/7+1, 13)
			if from > 0 {
				times = nil
				at := make([]int64, 13)
				for start, slice := from-1, (run-from)/7+1; start < run; start += slice {
					c.open(0, start, start+slice)
					for n := len(at); n == len(at); {
						n = c.times(at)
						times = append(times, at[:n]...)
					}
				}
			}
			if len(times) < 1001 || len(times) > 1002 {
				t.Fatalf("rate %g from %d: %d records", rate, from, len(times))
			}
			for k, got := range times {
				want := new(big.Rat).Mul(gap, big.NewRat(int64(k), 1))
				floor := new(big.Int).Quo(want.Num(), want.Denom()).Int64() + from
				allowed := 0.0
				if rate == 1.0/3 || rate == math.Pi {
					allowed = 1 + float64(floor-from)/rate*0x1p-33
				}
				if off := float64(got - floor); !scalar.EqualWithinAbs(off, 0, allowed) {
					t.Fatalf("rate %g from %d: record %d at %d, want %d", rate, from, k, got, floor)
				}
			}
		}
	}
	if control := newConstant(1000*(1+1e-6), 0, 1e10); arrivalsOf(control, 0, 1e10, 1e9, 10)[5000] == 5e9 {
		t.Error("a rate that is off by a millionth is not detected")
	}
}

// TestConstantLate starts after a century, where intermediate products exceed 64 bits.
func TestConstantLate(t *testing.T) {
	for _, rate := range []float64{50_000, 0.1, 1e9} {
		start := int64(MaxDuration) - 10e9
		c := newConstant(rate, 0, int64(MaxDuration))
		c.open(0, start, start+10e9)
		at := make([]int64, 2)
		if n := c.times(at); n < 1 || at[0] < start || at[0] >= start+int64(second/rate) {
			t.Errorf("rate %g: %d records, the first at %d", rate, n, at[0]-start)
		}
		if gap := int64(second / rate); at[0]%gap != 0 {
			t.Errorf("rate %g: a record at %d, which is not a multiple of %d", rate, at[0], gap)
		}
	}
}

// TestBursts checks that pauses are empty and bursts are Poisson at the peak rate. It must reject
// a 2% error.
func TestBursts(t *testing.T) {
	const run = 100 * time.Second
	rate := float64(sampleSize(5000))
	for _, b := range []Bursts{{On: 0.2, Period: 10 * time.Second}, {On: 0.5, Period: time.Millisecond},
		{On: 1, Period: time.Second}, {On: 0.03, Period: 700 * time.Millisecond}} {
		for _, slice := range []int64{1e9, 3e8 + 1} {
			times := arrivalsOf(baseOf(b, rate, run), 4, int64(run), slice, 64)
			period, on := int64(b.Period), int64(b.On*float64(b.Period))
			expected := rate * run.Seconds()
			if whole := int64(run) / period * period; whole < int64(run) { // The last period is incomplete.
				expected = rate * float64(whole+min(int64(run)-whole, on)*period/on) / second
			}
			if !fitMean(len(times), expected) || fitMean(len(times), (1+0.02*coarse())*expected) {
				t.Errorf("%v: %d records, want about %.0f", b, len(times), expected)
			}
			phases := make([]int64, 50)
			for _, at := range times {
				if at%period >= on {
					t.Fatalf("%v: record at %d is between bursts", b, at)
				}
				phases[at%period*50/on]++
			}
			control := ones(50)
			control[0], control[49] = 1+0.1*coarse(), 1-0.1*coarse()
			wantFit(t, fmt.Sprintf("%+v", b)+" within bursts", phases, ones(50), control)
			if b.On == 0.2 { // These bursts are long enough for a dispersion test.
				counts := map[int64]int64{}
				for _, at := range times {
					counts[at/1e7]++
				}
				var all []int64
				for part := int64(0); part < int64(run)/1e7; part++ {
					if part*1e7%period < on {
						all = append(all, counts[part])
					}
				}
				if p := dispersionP(all); !fits(p) {
					t.Errorf("%v: dispersion within bursts p = %g", b, p)
				}
			}
		}
	}
}

// TestDiurnal compares counts with the integral of the rate. It must reject an amplitude that is
// 0.03 lower and a phase shift of 1%.
//
//	∫ λ = λ0 · (t − Amplitude · day/2π · cos(2π(t + Start)/day))
func TestDiurnal(t *testing.T) {
	const parts = 48
	records := float64(sampleSize(500_000))
	integral := func(d Diurnal, shift, from, to float64) float64 {
		f := func(x float64) float64 {
			return x - d.Amplitude/(2*math.Pi)*math.Cos(2*math.Pi*(x+d.Start.Seconds()/d.Day.Seconds()+shift))
		}
		return f(to) - f(from)
	}
	for _, d := range []Diurnal{
		{Amplitude: 0.6, Day: 24 * time.Hour},
		{Amplitude: 1, Day: time.Minute, Start: 45 * time.Second},
		{Amplitude: 0.3, Day: 10 * time.Second, Start: 10 * time.Second},
		{Amplitude: 0.9, Day: 7 * time.Millisecond, Start: time.Millisecond}, // many cycles per time slice
	} {
		days := 2
		if d.Day == 7*time.Millisecond {
			days = 100
		}
		run := time.Duration(days) * d.Day
		rate := records / run.Seconds()
		slices := []int64{int64(run) / 97, int64(run) / 2}
		for _, slice := range slices {
			times := arrivalsOf(baseOf(d, rate, run), 6, int64(run), slice, 50)
			if !fitMean(len(times), records) || fitMean(len(times), (1+0.01*coarse())*records) {
				t.Errorf("%v: %d records, want %v", d, len(times), records)
			}
			counts := make([]int64, parts)
			for _, at := range times {
				counts[at%int64(d.Day)*parts/int64(d.Day)]++
			}
			var weights, flatter, later [parts]float64
			for i := range weights {
				from, to := float64(i)/parts, float64(i+1)/parts
				weights[i] = integral(d, 0, from, to)
				flatter[i] = integral(Diurnal{d.Amplitude - 0.03*coarse(), d.Day, d.Start}, 0, from, to)
				later[i] = integral(d, 0.01*coarse(), from, to)
			}
			wantFit(t, fmt.Sprintf("%+v", d), counts, weights[:], flatter[:])
			wantFit(t, fmt.Sprintf("%+v", d), counts, weights[:], later[:])
		}
	}
}

// TestDiurnalBounds checks that the rate bounds of a slice are valid and tight.
func TestDiurnalBounds(t *testing.T) {
	for seed := range uint64(200) {
		random := splitmix.Source(mix(seed))
		p := &diurnalProcess{amplitude: random.Float64(), day: 1 + int64(random.Float64()*1e9), to: math.MaxInt64}
		p.shift = int64(random.Float64() * float64(p.day))
		start := int64(random.Float64() * 3e9)
		end := start + 1 + int64(random.Float64()*random.Float64()*random.Float64()*float64(p.day)*1.5)
		low, high := p.bounds(start, end)
		lowest, upper := math.Inf(1), math.Inf(-1)
		for i := range 1001 {
			x := p.relative(start + (end-start)*int64(i)/1000)
			lowest, upper = min(lowest, x), max(upper, x)
		}
		if low > lowest || high < upper || low < lowest-0.01 || high > upper+0.01 {
			t.Fatalf("seed %d: bounds %g and %g of rates from %g to %g", seed, low, high, lowest, upper)
		}
	}
}

// TestExtraArrivals checks hot-key traffic that starts and ends in the middle of a time slice.
func TestExtraArrivals(t *testing.T) {
	const from, to = 1_234_567_890, 77_777_777_777
	for _, a := range []Arrivals{Poisson{}, Bursts{On: 0.1, Period: time.Second},
		Diurnal{Amplitude: 1, Day: time.Minute}, Constant{}} {
		p := a.extra(5000, from, to)
		var times []int64
		at := make([]int64, 50)
		for i, start := int64(0), int64(1e9); start < 80e9; i, start = i+1, start+1e9 {
			if start+1e9 <= from || start >= to {
				continue
			}
			p.open(routers.DrawBase(8, gapStream, i), start, start+1e9)
			for n := len(at); n == len(at); {
				n = p.times(at)
				times = append(times, at[:n]...)
			}
		}
		expected := 5000. * (to - from) / 1e9
		if first, last := times[0], times[len(times)-1]; first < from || last >= to || first > from+10e6 || last < to-10e6 {
			t.Errorf("%v: from %d to %d", a, first, last)
		}
		if (a == Constant{}) {
			if len(times) != int(math.Ceil(expected)) || times[0] != from {
				t.Errorf("%v: %d records from %d on, want %g", a, len(times), times[0], expected)
			}
			continue
		}
		if !fitMean(len(times), expected) || fitMean(len(times), 1.02*expected) {
			t.Errorf("%v: %d records, want about %.0f", a, len(times), expected)
		}
		if p := dispersionP(countIn(times[:len(times)-1], to, 1000)[20:]); !fits(p) {
			t.Errorf("%v: dispersion p = %g", a, p)
		}
	}
}
