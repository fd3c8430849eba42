package traffic

import (
	"fmt"
	"math"
	"runtime"
	"strconv"
	"sync"
	"sync/atomic"

	"gonum.org/v1/gonum/mathext"
)

// This file gives each key its expected share of the records. A weight is a function of the key's rank and is not drawn
// at random. Otherwise the hottest key, which decides most answers, would change with the seed.

// A Distribution assigns weights to keys by rank. It is one of [Uniform], [Zipf], [LogNormal],
// [Pareto] and [HotSet]. Values are comparable with ==. A new implementation must also be listed
// in distributions.
type Distribution interface {
	// String returns the syntax of [ParseDistribution], such as zipf:1.05.
	fmt.Stringer

	// validate describes the first invalid parameter and returns its index. problem is "" if all
	// are valid.
	validate() (parameter int, problem, fix string)

	// fill sets w[j] to the weight of the key with rank first+j among n keys. Rank 1 is the
	// heaviest. Weights need not sum to 1, but all calls with the same n must use the same scale.
	fill(w []float64, first, n int)
}

// blockSize is the number of keys per parallel task. Their weights take 16 KiB, which fits the L1 cache. Each block has
// its own random stream, so the size must not depend on the number of CPUs, and changing it changes the drawn counts.
const blockSize = 2048

func blocksOf(n int) int { return (n + blockSize - 1) / blockSize }

func blockBounds(b, n int) (start, end int) {
	return b * blockSize, min((b+1)*blockSize, n)
}

// parallel calls do for 0 to n-1 on up to GOMAXPROCS goroutines. A goroutine for each call would have to grow a new
// stack for the buffer of each block.
func parallel(n int, do func(i int)) {
	var next atomic.Int64
	work := func() {
		for i := next.Add(1); i <= int64(n); i = next.Add(1) {
			do(int(i - 1))
		}
	}
	var others sync.WaitGroup
	for range min(n, runtime.GOMAXPROCS(0)) - 1 {
		others.Go(work)
	}
	work()
	others.Wait()
}

// pairwiseSum sums recursively, so the rounding error grows only with the logarithm of len(w).
func pairwiseSum(w []float64) float64 {
	// Short lists are summed in a loop, because recursion would cost more than the additions. Another length changes
	// the last bits of the sums, and with them the results for a seed.
	const plain = 64
	if len(w) > plain {
		half := len(w) / 2
		return pairwiseSum(w[:half]) + pairwiseSum(w[half:])
	}
	sum := 0.0
	for _, x := range w {
		sum += x
	}
	return sum
}

func isFinite(x float64) bool { return !math.IsNaN(x) && !math.IsInf(x, 0) }

// formatFloat returns the shortest text that parses back to x.
func formatFloat(x float64) string { return strconv.FormatFloat(x, 'g', -1, 64) }

// Uniform gives every key the same weight.
type Uniform struct{}

func (Uniform) String() string { return "uniform" }

func (Uniform) validate() (parameter int, problem, fix string) { return 0, "", "" }

func (Uniform) fill(w []float64, first, n int) {
	for j := range w {
		w[j] = 1
	}
}

// Zipf gives the key of rank i a weight proportional to i^−S. S = 0.5 is mild skew and 0.99 is
// YCSB's default. At S = 2, one key has more than half of the records.
type Zipf struct {
	S float64 // exponent, above 0
}

// String returns the text that [ParseDistribution] reads.
func (z Zipf) String() string { return "zipf:" + formatFloat(z.S) }

func (z Zipf) validate() (parameter int, problem, fix string) {
	if !(z.S > 0) || !isFinite(z.S) {
		return 0, "S must be above 0", "use a value such as zipf:1.05, or uniform for equal keys"
	}
	return 0, "", ""
}

func (z Zipf) fill(w []float64, first, n int) { fillPowers(w, float64(first), z.S) }

// fillPowers sets w[j] to (x+j)^−s for x > 0. For large x it computes one power at a centre c
// and derives its neighbours with the binomial series, which is several times faster and equally
// precise:
//
//	(c+d)^−s = c^−s · (1 − s·t·(1 − (s+1)/2·t·(1 − …))),   t = d/c
func fillPowers(w []float64, x, s float64) {
	const (
		small = 1.0 / 256 // bound on t and s·t; the truncation error is below small^8
		few   = 4         // minimum number of neighbours for using the series
	)
	for len(w) > 0 {
		// run is the number of neighbours that share one call to math.Pow. They lie within span of their centre, which
		// keeps t small. With small = 2^−8, the omitted terms are below 2^−64, which a float64 cannot resolve.
		run := 1
		if span := x * small / math.Max(1, s); span > few {
			run = min(len(w), int(math.Min(2*span, blockSize)))
		}
		if run == 1 {
			w[0] = math.Pow(x, -s)
		} else {
			half := float64(run-1) / 2
			centre := x + half
			power, inverse := math.Pow(centre, -s), 1/centre
			for j := range w[:run] {
				t := (float64(j) - half) * inverse
				// Horner's rule, from the term with t^7 inwards.
				series := 1 - (s+6)/7*t
				series = 1 - (s+5)/6*t*series
				series = 1 - (s+4)/5*t*series
				series = 1 - (s+3)/4*t*series
				series = 1 - (s+2)/3*t*series
				series = 1 - (s+1)/2*t*series
				w[j] = power - power*s*t*series
			}
		}
		w = w[run:]
		x = x + float64(run)
	}
}

// LogNormal divides a log-normal population into n equal parts and gives each key the share of one
// part. With Φ as the standard normal CDF, the key of rank i has the share
//
//	p_i = F(i/n) − F((i−1)/n),   F(q) = Φ(Φ⁻¹(q) + Sigma)
//
// Top shares therefore do not depend on n. At Sigma = 1.5, the top 10% of keys have 58.6% of the
// records.
type LogNormal struct {
	Mu    float64 // mean of the log weight; accepted for fitted data, but does not affect shares
	Sigma float64 // standard deviation of the log weight; 0 gives equal keys
}

// String returns the text that [ParseDistribution] reads.
func (l LogNormal) String() string {
	return "lognormal:" + formatFloat(l.Mu) + "," + formatFloat(l.Sigma)
}

func (l LogNormal) validate() (parameter int, problem, fix string) {
	if !isFinite(l.Mu) {
		return 0, "MU is not a finite number", "use a value such as lognormal:0,1.5"
	}
	if !(l.Sigma >= 0) || !isFinite(l.Sigma) {
		return 1, "SIGMA must not be negative", "use a value such as lognormal:0,1.5"
	}
	return 0, "", ""
}

// fill computes n·p_i; see [LogNormal] for p_i and F. Subtracting values of F is precise only for
// the first and last ranks. The others integrate g = F′ with a corrected midpoint rule:
//
//	n·p_i = g + h²/24·g″ + h⁴/1920·g⁗ + …    at q = (i−½)/n,  h = 1/n
//	g(q)  = exp(−Sigma·z − Sigma²/2)         z = Φ⁻¹(q)
//
// With r = z′ = 1/φ(z), the k-th derivative is g·r^k·P_k(z), where
// P_1 = −Sigma and P_(k+1) = P_k′ + (k·z − Sigma)·P_k.
func (l LogNormal) fill(w []float64, first, n int) {
	const (
		// The term with the k-th derivative shrinks roughly as near^−k, where near is the rank from the nearer end.
		// Lower limits would omit terms that matter for the precision that [KeySpace.Weights] promises. With a higher
		// value of ends, the subtraction in the exact formula would lose more digits.
		ends   = 64   // this many of the first and last ranks use the exact formula
		fourth = 4096 // this many of the first and last ranks need the fourth-derivative term
	)
	s, h := l.Sigma, 1/float64(n)
	for j := range w {
		i := first + j
		near := min(i, n+1-i) // rank from the nearer end
		if near <= ends {
			w[j] = l.part(i, n)
			continue
		}
		z := normalQuantile(2*i-1, 2*n)
		r := h * math.Sqrt(2*math.Pi) * math.Exp(z*z/2)
		p2 := s*s - s*z
		correction := r * r / 24 * p2
		if near <= fourth {
			p3 := -s + (2*z-s)*p2
			p3Derivative := 2*p2 - s*(2*z-s)
			p4 := p3Derivative + (3*z-s)*p3
			correction += r * r * r * r / 1920 * p4
		}
		g := math.Exp(-s * (z + s/2))
		w[j] = g + g*correction
	}
}

// part returns n times the share of the key with rank i, using the formula in [LogNormal].
func (l LogNormal) part(i, n int) float64 {
	lower := normalQuantile(i-1, n) + l.Sigma
	upper := normalQuantile(i, n) + l.Sigma
	if lower > 0 {
		lower, upper = -upper, -lower // Use the lower tail, where the CDF is more precise.
	}
	return float64(n) * (normalCDF(upper) - normalCDF(lower))
}

func normalCDF(x float64) float64 { return math.Erfc(-x/math.Sqrt2) / 2 }

// normalQuantile returns the standard normal quantile of i/n, with full precision in both tails.
func normalQuantile(i, n int) float64 {
	// A float64 near 1 cannot hold a tiny distance from 1 precisely, so the upper half uses the symmetry of Φ.
	if i > n-i {
		return -mathext.NormalQuantile(float64(n-i) / float64(n))
	}
	return mathext.NormalQuantile(float64(i) / float64(n))
}

// Pareto divides a Pareto population into n equal parts and gives each key the share of one part.
// The key of rank i has the share
//
//	p_i = F(i/n) − F((i−1)/n),   F(q) = q^(1−1/A)
//
// Top shares therefore do not depend on n. At A = 1.16, the top 20% of keys have 80% of the
// records. Using midpoint quantiles as weights would be 10% off for A near 1, even with a million
// keys.
type Pareto struct {
	A float64 // tail exponent; must exceed 1 for the mean to be finite
}

// String returns the text that [ParseDistribution] reads.
func (p Pareto) String() string { return "pareto:" + formatFloat(p.A) }

func (p Pareto) validate() (parameter int, problem, fix string) {
	if !(p.A > 1) || !isFinite(p.A) {
		return 0, "A must be above 1 for the mean to be finite", "use a value such as pareto:1.16"
	}
	return 0, "", ""
}

// fill computes i^t − (i−1)^t, where t = 1 − 1/A. For large i it uses a corrected midpoint
// rule at c = i − ½:
//
//	t·c^(t−1) · (1 + (t−1)(t−2)/24/c² + (t−1)(t−2)(t−3)(t−4)/1920/c⁴ + …)
func (p Pareto) fill(w []float64, first, n int) {
	// Later ranks use the series, which is faster. Its error is below c^−6/400, and so about 1e-19 at this rank.
	const exact = 512
	t := 1 - 1/p.A
	for len(w) > 0 && first <= exact {
		i := float64(first)
		w[0] = -math.Pow(i, t) * math.Expm1(t*math.Log1p(-1/i)) // This form avoids cancellation.
		w = w[1:]
		first = first + 1
	}
	x := float64(first) - 0.5
	fillPowers(w, x, 1-t)
	// These are the coefficients of 1/c² and 1/c⁴ in the formula above, where 1920 = 24·80.
	second := (t - 1) * (t - 2) / 24
	fourth := second * (t - 3) * (t - 4) / 80
	for j := range w {
		c := x + float64(j)
		r := 1 / (c * c)
		w[j] *= t + t*r*(second+fourth*r)
	}
}

// HotSet gives Records percent of the records to Keys percent of the keys, evenly within each
// class. The number of hot keys is rounded, leaving at least one hot key and, unless Keys is 100,
// one cold key.
type HotSet struct {
	Keys    float64 // percentage of keys that are hot, in (0, 100]
	Records float64 // percentage of records that go to hot keys, from Keys to 100
}

// String returns the text that [ParseDistribution] reads.
func (h HotSet) String() string {
	return "hotset:" + formatFloat(h.Keys) + "," + formatFloat(h.Records)
}

func (h HotSet) validate() (parameter int, problem, fix string) {
	switch {
	case !(h.Keys > 0 && h.Keys <= 100):
		return 0, "the percentage of hot keys must be above 0 and at most 100",
			"use a value such as hotset:20,80, where 20% of the keys have 80% of the records"
	case !(h.Records >= 0 && h.Records <= 100):
		return 1, "the percentage of records must be from 0 to 100",
			"use a value such as hotset:20,80, where 20% of the keys have 80% of the records"
	case h.Keys == 100 && h.Records < 100:
		return 1, "100% of the keys must have 100% of the records", "write hotset:100,100 or uniform"
	case h.Records < h.Keys:
		return 1, fmt.Sprintf("%s%% of the keys would be colder than the rest", formatFloat(h.Keys)),
			fmt.Sprintf("write hotset:%s,%s", formatFloat(100-h.Keys), formatFloat(100-h.Records))
	}
	return 0, "", ""
}

func (h HotSet) fill(w []float64, first, n int) {
	// A class without keys would lose its records: 1% of 20 keys rounds to none.
	hot := max(1, int(math.Round(float64(n)*h.Keys/100)))
	if h.Keys < 100 {
		hot = max(1, min(hot, n-1))
	}
	hotWeight, weight := h.Records/float64(hot), (100-h.Records)/float64(max(1, n-hot))
	if hotWeight < weight {
		// Rounding has made the cold keys heavier. Swap the classes to keep the weights in
		// descending order.
		hot, hotWeight, weight = n-hot, weight, hotWeight
	}
	for j := range w {
		w[j] = weight
		if first+j <= hot {
			w[j] = hotWeight
		}
	}
}
