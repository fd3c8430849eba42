package traffic

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/partition/keytable"
)

func TestParseDistribution(t *testing.T) {
	for _, c := range []struct {
		text string
		want KeySpace
	}{
		{"uniform", KeySpace{Distribution: Uniform{}, KeyCount: defaultKeyCount, Records: DefaultRecords}},
		{"uniform,keys=1", KeySpace{Distribution: Uniform{}, KeyCount: 1, Records: DefaultRecords}},
		{"zipf:1.05", KeySpace{Distribution: Zipf{1.05}, KeyCount: defaultKeyCount, Records: DefaultRecords}},
		{"zipf:1.05,keys=1e6,records=1e9", KeySpace{Distribution: Zipf{1.05}, KeyCount: 1e6, Records: 1e9}},
		{"zipf:0.99,records=0,keys=10_000", KeySpace{Distribution: Zipf{0.99}, KeyCount: 10_000, Records: 0}},
		{" zipf : 1 , keys = 2.5e3 ", KeySpace{Distribution: Zipf{1}, KeyCount: 2500, Records: DefaultRecords}},
		{"zipf:1E-3,keys=2147483647,records=9_007_199_254_740_991", KeySpace{Distribution: Zipf{0.001}, KeyCount: keytable.MaxKeys, Records: maxRecords}},
		{"lognormal:0,1.5", KeySpace{Distribution: LogNormal{0, 1.5}, KeyCount: defaultKeyCount, Records: DefaultRecords}},
		{"lognormal:-2.5,0,keys=7", KeySpace{Distribution: LogNormal{-2.5, 0}, KeyCount: 7, Records: DefaultRecords}},
		{"pareto:1.16,records=12", KeySpace{Distribution: Pareto{1.16}, KeyCount: defaultKeyCount, Records: 12}},
		{"hotset:20,80", KeySpace{Distribution: HotSet{20, 80}, KeyCount: defaultKeyCount, Records: DefaultRecords}},
		{"hotset:20%,80 %", KeySpace{Distribution: HotSet{20, 80}, KeyCount: defaultKeyCount, Records: DefaultRecords}},
		{"hotset:0.1,100,keys=1e3", KeySpace{Distribution: HotSet{0.1, 100}, KeyCount: 1000, Records: DefaultRecords}},
		{"hotset:100,100", KeySpace{Distribution: HotSet{100, 100}, KeyCount: defaultKeyCount, Records: DefaultRecords}},
	} {
		got, err := ParseKeySpace(c.text)
		if err != nil || got != c.want {
			t.Errorf("%q: got %+v, %v, want %+v", c.text, got, err, c.want)
		}
		if bare := !strings.Contains(c.text, "="); bare {
			dist, err := ParseDistribution(c.text)
			if err != nil || dist != c.want.Distribution {
				t.Errorf("distribution %q: got %v, %v", c.text, dist, err)
			}
		}
	}
}

func TestParseDistributionErrors(t *testing.T) {
	for _, c := range []struct{ text, want string }{
		{"", `column 1, "": unknown distribution; the distributions are uniform, zipf, lognormal, pareto, hotset`},
		{"zpf:1", `column 1, "zpf": unknown distribution; did you mean zipf? The distributions are uniform, zipf, lognormal, pareto, hotset`},
		{"Zipf:1", `column 1, "Zipf": unknown distribution; did you mean zipf? The distributions are uniform, zipf, lognormal, pareto, hotset`},
		{"log-normal:0,1", `column 1, "log-normal": unknown distribution; did you mean lognormal? The distributions are uniform, zipf, lognormal, pareto, hotset`},
		{"zipf", `column 1, "zipf": zipf takes S, but S is missing; use a value such as zipf:1.05`},
		{"zipf:", `column 6, "": S must be a number; use a value such as zipf:1.05`},
		{"zipf:0", `column 6, "0": S must be above 0; use a value such as zipf:1.05, or uniform for equal keys`},
		{"zipf:-1", `column 6, "-1": S must be above 0; use a value such as zipf:1.05, or uniform for equal keys`},
		{"zipf:inf", `column 6, "inf": S must be a number; use a value such as zipf:1.05`},
		{"zipf:1e999", `column 6, "1e999": S must be a number; use a value such as zipf:1.05`},
		{"zipf:keys=3", `column 6, "keys=3": S must be a number; use a value such as zipf:1.05`},
		{"zipf:1, 2", `column 9, "2": unexpected parameter; write options such as keys=5M,top-key=0.3%,tenants=400,top-tenant=20%`},
		{"zipf:1,", `column 8, "": unexpected parameter; write options such as keys=5M,top-key=0.3%,tenants=400,top-tenant=20%`},
		{"zipf:1,key=3", `column 8, "key": unknown option; the options are keys, users, top-key, tenants, top-tenant, others, records`},
		{"zipf:1,keys=0", `column 13, "0": fewer than 1 keys; write keys=1 or more`},
		{"zipf:1,keys=-5", `column 13, "-5": fewer than 1 keys; write keys=1 or more`},
		{"zipf:1,keys=3e9", `column 13, "3e9": more than 2147483647 keys; write keys=2147483647 or less`},
		{"zipf:1,keys=1.5", `column 13, "1.5": not a whole number of keys; write keys=2`},
		{"zipf:1,keys=0.2", `column 13, "0.2": not a whole number of keys; write keys=1`},
		{"zipf:1,keys=10m", `column 13, "10m": not a whole number of keys; write digits, as in keys=1000000, keys=1e6 or keys=1M`},
		{"zipf:1,keys=1__0", `column 13, "1__0": not a whole number of keys; write digits, as in keys=1000000, keys=1e6 or keys=1M`},
		{"zipf:1,keys=0x10", `column 13, "0x10": not a whole number of keys; write digits, as in keys=1000000, keys=1e6 or keys=1M`},
		{"zipf:1,records=-1", `column 16, "-1": fewer than 0 records; write records=0 or more`},
		{"zipf:1,records=1e16", `column 16, "1e16": more than 9007199254740991 records; write records=9007199254740991 or less`},
		{"zipf:1,records=9007199254740993", `column 16, "9007199254740993": more than 9007199254740991 records; write records=9007199254740991 or less`},
		{"zipf:1,records=1e300", `column 16, "1e300": more than 9007199254740991 records; write records=9007199254740991 or less`},
		{"zipf:1,keys=2, keys=3", `column 16, "keys=3": given twice; remove one of the two`},
		{"uniform:1", `column 9, "1": uniform takes no parameters; use a value such as uniform,keys=1e6`},
		{"uniform,5", `column 9, "5": unexpected parameter; write options such as keys=5M,top-key=0.3%,tenants=400,top-tenant=20%`},
		{"lognormal:1", `column 1, "lognormal": lognormal takes MU and SIGMA, but SIGMA is missing; use a value such as lognormal:0,1.5`},
		{"lognormal:0,-1", `column 13, "-1": SIGMA must not be negative; use a value such as lognormal:0,1.5`},
		{"pareto:1", `column 8, "1": A must be above 1 for the mean to be finite; use a value such as pareto:1.16`},
		{"hotset:20", `column 1, "hotset": hotset takes KEYS% and RECORDS%, but RECORDS% is missing; use a value such as hotset:20,80`},
		{"top-key=25", `column 9, "25": a share needs a percent sign; write top-key=25%`},
		{"top-key=0.07", `column 9, "0.07": a share needs a percent sign; write top-key=0.07% or top-key=7%`},
		{"hotset:1,40%", `column 8, "1": only one of the two numbers has a percent sign; write 1%, because both are percentages`},
		{"hotset:20%,80", `column 12, "80": only one of the two numbers has a percent sign; write 80%, because both are percentages`},
		{"hotset:0,80", `column 8, "0": the percentage of hot keys must be above 0 and at most 100; use a value such as hotset:20,80, where 20% of the keys have 80% of the records`},
		{"hotset:20,180", `column 11, "180": the percentage of records must be from 0 to 100; use a value such as hotset:20,80, where 20% of the keys have 80% of the records`},
		{"hotset:80,20", `column 11, "20": 80% of the keys would be colder than the rest; write hotset:20,80`},
		{"hotset:100,80", `column 12, "80": 100% of the keys must have 100% of the records; write hotset:100,100 or uniform`},
	} {
		_, err := ParseKeySpace(c.text)
		var e *finding.FieldError
		if !errors.As(err, &e) {
			t.Errorf("%q: error %v is not a finding.FieldError", c.text, err)
			continue
		}
		if want := fmt.Sprintf("distribution %q: %s", c.text, c.want); err.Error() != want {
			t.Errorf("got  %s\nwant %s", err, want)
		}
	}
	if _, err := ParseDistribution("zipf:1,keys=3"); err == nil || !strings.Contains(err.Error(), `column 8, "keys=3": unexpected parameter`) {
		t.Errorf("distribution with an option: %v", err)
	}
}

func TestValidate(t *testing.T) {
	for _, d := range []KeySpace{
		{}, {Distribution: Zipf{0}, KeyCount: 1}, {Distribution: Zipf{1}}, {Distribution: Zipf{1}, KeyCount: 1, Records: -1},
		{Distribution: Uniform{}, KeyCount: 1, Records: maxRecords + 1}, {Distribution: LogNormal{math.NaN(), 1}, KeyCount: 1},
	} {
		if d.validate() == nil {
			t.Errorf("%v: no error", d)
		}
		if _, err := d.Weights(); err == nil {
			t.Errorf("%v: Weights succeeded, want an error", d)
		}
		if _, err := d.Traffic(1, EveryKey); err == nil {
			t.Errorf("%v: Traffic succeeded, want an error", d)
		}
	}
}

func drawDistribution(t *rapid.T) Distribution {
	switch rapid.IntRange(0, 4).Draw(t, "distribution") {
	case 0:
		return Uniform{}
	case 1:
		return Zipf{rapid.Float64Range(1e-9, 1e9).Draw(t, "s")}
	case 2:
		return LogNormal{rapid.Float64Range(-1e9, 1e9).Draw(t, "mu"), rapid.Float64Range(0, 20).Draw(t, "sigma")}
	case 3:
		return Pareto{1 + rapid.Float64Range(1e-9, 1e3).Draw(t, "a")}
	}
	keys := rapid.Float64Range(1e-6, 99.9).Draw(t, "keys")
	return HotSet{keys, rapid.Float64Range(keys, 100).Draw(t, "records")}
}

func TestDistributionRoundTrip(t *testing.T) {
	testmode.Check(t, func(t *rapid.T) {
		want := KeySpace{
			Distribution: drawDistribution(t),
			KeyCount:     rapid.IntRange(1, keytable.MaxKeys).Draw(t, "n"),
			Records:      rapid.Int64Range(0, maxRecords).Draw(t, "m"),
		}
		got, err := ParseKeySpace(want.String())
		if err != nil || got != want {
			t.Errorf("%s: got %v, %v", want, got, err)
		}
		if _, err := ParseDistribution(want.Distribution.String()); err != nil || !IsKeySpace(want.String()) {
			t.Errorf("%s: not recognised, %v", want, err)
		}
	})
}

func FuzzParseDistribution(f *testing.F) {
	for _, text := range []string{"uniform", "zipf:1.05,keys=1e6,records=1e9", "lognormal:0,1.5", "hotset:20,80",
		"pareto:2,keys=_", "zipf:,=", ":,=", "tenants=3,records=9", "users=1,keys=2"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		d, err := ParseKeySpace(text)
		if err != nil {
			var column int
			var value string
			position := strings.TrimPrefix(err.Error(), fmt.Sprintf("distribution %.60q: ", text))
			_, scanErr := fmt.Sscanf(position, "column %d, %q", &column, &value)
			if scanErr != nil || column < 1 || column > len(text)+1 || !strings.HasPrefix(text[column-1:], value) {
				t.Errorf("%q: the position of error %v is wrong", text, err)
			}
			return
		}
		if again, err := ParseKeySpace(d.String()); err != nil || again != d || d.validate() != nil {
			t.Errorf("%q: %v is read back as %v, %v", text, d, again, err)
		}
	})
}

func TestIsDistribution(t *testing.T) {
	for text, want := range map[string]bool{
		"zipf:1.05": true, "zipf:": true, "zipf:oops": true, "uniform,keys=3": true, "uniform:": true, "Zipf:1": true,
		"hotset:20,80": true, "lognormal,": true, "users=1.5M": true, "users=eu.csv.gz": false,
		"": false, "uniform": false, "zipf": false, "./zipf:1": false, "zipf.csv": false, "zipf-1,2.csv": false,
		"example:npm": false, "-": false, "orders:1": false, "dir/uniform,keys=3": false, `C:\zipf`: false, ":": false,
	} {
		if got := IsKeySpace(text); got != want {
			t.Errorf("%q: %t", text, got)
		}
	}
}

// The largest Zipf weight must be 1/H, where H is the generalised harmonic number Σ i^−s.
func TestZipfWeights(t *testing.T) {
	for _, c := range []struct {
		n        int
		s        float64
		harmonic float64
	}{
		{10, 1, 2.9289682540}, {100, 0.5, 18.5896038248}, {1000, 0.99, 7.7289532173}, {1000, 1.2, 4.3357647946},
		{10_000, 1, 9.7876060360}, {2, 0.99, 1.5034777750283594},
	} {
		w := zipfWeights(t, c.s, c.n)
		if got := 1 / w[0]; !scalar.EqualWithinAbs(got, c.harmonic, 6e-11) {
			t.Errorf("n=%d s=%g: H = %.10f, want %.10f", c.n, c.s, got, c.harmonic)
		}
		if got := 1 / zipfWeights(t, c.s*1.01, c.n)[0]; scalar.EqualWithinAbs(got, c.harmonic, 1e-4) {
			t.Errorf("n=%d: an s off by 1%% is not detected", c.n)
		}
	}
	if p := zipfWeights(t, 0.99, 1000)[0]; !scalar.EqualWithinAbs(p, 0.12938363, 5e-9) {
		t.Errorf("p_1 = %.9f", p)
	}
}

// TestFillPowers uses exponents whose powers can be computed directly.
func TestFillPowers(t *testing.T) {
	for s, power := range map[float64]func(x float64) float64{
		0.5: func(x float64) float64 { return 1 / math.Sqrt(x) },
		1:   func(x float64) float64 { return 1 / x },
		1.5: func(x float64) float64 { return 1 / (x * math.Sqrt(x)) },
		2:   func(x float64) float64 { return 1 / (x * x) },
		8:   func(x float64) float64 { return 1 / (x * x * x * x) / (x * x * x * x) },
	} {
		for _, start := range []float64{1, 0.5, 1000, 12_345.5, 1e6, 1e9} {
			w := make([]float64, 5000)
			fillPowers(w, start, s)
			for j, got := range w {
				if want := power(start + float64(j)); !scalar.EqualWithinRel(got, want, 2e-15) {
					t.Fatalf("s=%g: power of %g is %g, off by %g", s, start+float64(j), got, got/want-1)
				}
			}
		}
	}
}

// topShare returns the total weight of the given top fraction of keys.
func topShare(w []float64, part float64) float64 {
	return pairwiseSum(w[:int(math.Round(part*float64(len(w))))])
}

// gini returns the Gini coefficient of descending weights, using the trapezoid rule.
func gini(w []float64) float64 {
	sum, area := 0.0, 0.0
	for _, x := range w {
		area += sum + x/2
		sum += x
	}
	return 2*area/(sum*float64(len(w))) - 1
}

// TestTopShares compares top shares and Gini coefficients with their closed-form values.
func TestTopShares(t *testing.T) {
	type share struct{ part, share float64 }
	for _, c := range []struct {
		distribution, control Distribution
		shares                []share
		gini                  float64
	}{
		{LogNormal{0, 1}, LogNormal{0, 1.01}, []share{{0.01, 0.09236}, {0.1, 0.38914}}, 0.5205},
		{LogNormal{3, 1.5}, LogNormal{3, 1.515}, []share{{0.01, 0.2043}, {0.1, 0.58646}}, 0.71116},
		{LogNormal{-9, 2}, LogNormal{-9, 2.02}, []share{{0.01, 0.37208}, {0.1, 0.76376}}, 0.8427},
		{LogNormal{0, 2.366}, LogNormal{0, 2.39}, []share{{0.01, 0.51581}, {0.1, 0.86092}}, 0.90568},
		{Pareto{1.16}, Pareto{1.1716}, []share{{0.2, 0.80092}, {0.01, 0.52983}}, 0.75758},
		{Pareto{1.5}, Pareto{1.515}, []share{{0.2, 0.5848}, {0.01, 0.21544}}, 0.5},
		{Pareto{2}, Pareto{2.02}, []share{{0.2, 0.44721}, {0.01, 0.1}}, 0.33333},
		{Pareto{3}, Pareto{3.03}, []share{{0.2, 0.342}, {0.01, 0.04642}}, 0.2},
	} {
		const digits = 5.1e-6 // The expected values have five decimals.
		for _, n := range []int{100, 10_000, 200_000} {
			w, err := KeySpace{Distribution: c.distribution, KeyCount: n}.Weights()
			if err != nil {
				t.Fatal(err)
			}
			control, err := KeySpace{Distribution: c.control, KeyCount: n}.Weights()
			if err != nil {
				t.Fatal(err)
			}
			for _, s := range c.shares {
				if got := topShare(w, s.part); !scalar.EqualWithinAbs(got, s.share, digits) {
					t.Errorf("%v n=%d: top %g have %.6f, want %.5f", c.distribution, n, s.part, got, s.share)
				}
				if got := topShare(control, s.part); scalar.EqualWithinAbs(got, s.share, digits) {
					t.Errorf("%v n=%d: top %g have the same share", c.control, n, s.part)
				}
			}
			if got := gini(w); n > 100_000 && !scalar.EqualWithinAbs(got, c.gini, digits) {
				t.Errorf("%v n=%d: Gini %.6f, want %.5f", c.distribution, n, got, c.gini)
			}
			if got := gini(control); scalar.EqualWithinAbs(got, c.gini, digits) {
				t.Errorf("%v n=%d: the same Gini", c.control, n)
			}
		}
	}
}

// TestMidpointQuantilesAreInaccurate shows why Pareto does not use the quantiles at (i−½)/n as
// weights.
func TestMidpointQuantilesAreInaccurate(t *testing.T) {
	const n = 200_000
	w := make([]float64, n)
	total := 0.0
	for i := range w {
		w[i] = math.Pow((float64(i)+0.5)/n, -1/1.16)
		total += w[i]
	}
	if got := topShare(w, 0.01) / total; scalar.EqualWithinAbs(got, 0.52983, 0.05) {
		t.Errorf("top 1%% have %.4f", got)
	}
}

// TestWeights checks that weights descend, sum to 1 and match the closed-form cumulative shares.
func TestWeights(t *testing.T) {
	cumulativeShare := map[Distribution]func(i, n int) float64{}
	for _, a := range []float64{1.01, 1.16, 2, 3, 40} {
		cumulativeShare[Pareto{a}] = func(i, n int) float64 { return math.Pow(float64(i)/float64(n), 1-1/a) }
	}
	for _, s := range []float64{0, 0.1, 1, 2.366, 5, 9} {
		cumulativeShare[LogNormal{1, s}] = func(i, n int) float64 { return normalCDF(normalQuantile(i, n) + s) }
	}
	for _, s := range []float64{0.01, 1, 1.05, 7, 800} {
		cumulativeShare[Zipf{s}] = nil
	}
	cumulativeShare[Uniform{}] = func(i, n int) float64 { return float64(i) / float64(n) }
	cumulativeShare[HotSet{20, 80}] = nil
	cumulativeShare[HotSet{1e-9, 50}] = nil
	cumulativeShare[HotSet{60, 62}] = nil
	cumulativeShare[HotSet{99.9999, 100}] = nil
	for dist, share := range cumulativeShare {
		for _, n := range []int{1, 2, 3, 100, 127, 128, 129, 130, 2047, 2048, 2049, 20_000} {
			w, err := KeySpace{Distribution: dist, KeyCount: n}.Weights()
			if err != nil {
				t.Fatal(err)
			}
			if total := pairwiseSum(w); !scalar.EqualWithinAbs(total, 1, 1e-14) {
				t.Errorf("%v n=%d: the weights add up to 1 %+g", dist, n, total-1)
			}
			sum, lost := 0.0, 0.0
			for i, x := range w {
				if !(x >= 0) || i > 0 && x > w[i-1]*(1+1e-12) {
					t.Fatalf("%v n=%d: weight %d is %g after %g", dist, n, i, x, w[max(0, i-1)])
				}
				next := sum + (x - lost) // Kahan summation
				lost = next - sum - (x - lost)
				sum = next
				if share == nil {
					continue
				}
				if want := share(i+1, n); !scalar.EqualWithinAbs(sum, want, 1e-14) {
					t.Fatalf("%v n=%d: the top %d have %.17g, off by %g", dist, n, i+1, sum, sum-want)
				}
			}
		}
	}
}

// TestWeightsMany checks that, with the maximum key count, weights still descend and do not depend
// on block boundaries.
func TestWeightsMany(t *testing.T) {
	const n = keytable.MaxKeys
	for _, dist := range []Distribution{Zipf{0.99}, LogNormal{0, 1.5}, LogNormal{0, 0.3}, Pareto{1.16}, Pareto{3}} {
		for _, first := range []int{1, 1 << 20, n / 3, n/2 - 1000, n - 20_000} {
			w := make([]float64, 20_000)
			dist.fill(w, first, n)
			// Adjacent weights may be equal in float64, so compare every hundredth.
			for j := 100; j < len(w); j += 100 {
				if !(w[j] < w[j-100]) {
					t.Fatalf("%v: weight %d is %g, not below %g", dist, first+j, w[j], w[j-100])
				}
			}
			sums := slices.Clone(w)
			dist.fill(w[:10_000], first, n)
			dist.fill(w[10_000:], first+10_000, n)
			for j := range w {
				if !scalar.EqualWithinRel(w[j], sums[j], 1e-13) {
					t.Fatalf("%v: weight %d depends on where a block begins: %g and %g", dist, first+j, w[j], sums[j])
				}
			}
		}
	}
}

func TestHotSet(t *testing.T) {
	for _, c := range []struct {
		distribution HotSet
		n, hot       int
		records      float64
	}{
		{HotSet{20, 80}, 1000, 200, 0.8}, {HotSet{0.1, 50}, 100, 1, 0.5}, {HotSet{99.9, 99.95}, 10, 9, 0.9995},
		{HotSet{20, 80}, 1, 1, 1}, {HotSet{100, 100}, 10, 10, 1}, {HotSet{20, 100}, 10, 2, 1},
		{HotSet{60, 62}, 3, 1, 0.38}, // rounding makes the one cold key the heaviest
	} {
		w, err := KeySpace{Distribution: c.distribution, KeyCount: c.n}.Weights()
		if err != nil {
			t.Fatal(err)
		}
		if got := pairwiseSum(w[:c.hot]); !scalar.EqualWithinAbs(got, c.records, 1e-15*float64(c.n)) {
			t.Errorf("%v n=%d: the first %d keys have %g, want %g", c.distribution, c.n, c.hot, got, c.records)
		}
		for i, x := range w {
			if first := i < c.hot; first && x != w[0] || !first && x != w[c.n-1] {
				t.Errorf("%v n=%d: weight %d is %g", c.distribution, c.n, i, x)
			}
		}
	}
}

func TestOnlyTenantsAreTheKey(t *testing.T) {
	for text, want := range map[string]string{
		"tenants=3": ByTenant, "tenants=2M": ByTenant, "top-tenant=50%,tenants=3,records=9": ByTenant,
		"keys=1M,tenants=3": "", "tenants=3,users=1M": "", "top-key=1%,tenants=3": "", "uniform,tenants=3": "", "records=9": "",
	} {
		if got, err := ParseKeySpace(text); err != nil || got.Key != want {
			t.Errorf("%s: got the key %q, %v; want %q", text, got.Key, err, want)
		}
	}
}
