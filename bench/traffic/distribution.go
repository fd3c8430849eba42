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

// This file gives each key its expected share of the records. That share is a function of the key's rank, and is not drawn at
// random. Otherwise the size of the hottest key, which decides most results, would change with the seed.

// A Distribution describes skew: it says which share of the records the busiest key has, which share the second busiest has,
// and so on. A key's position in that order is its rank. The shares are fixed, and do not depend on the random seed.
// [KeySpace.Weights] returns them.
//
// A Distribution is one of [Uniform], [Zipf], [LogNormal], [Pareto] and [HotSet], and other packages cannot implement it. For
// any other shape, put your own counts into a [Counter]. Values are comparable with ==.
type Distribution interface {
	// String returns the text that [ParseDistribution] reads, such as "zipf:1.05".
	fmt.Stringer

	// validate returns the index of the first invalid field, what is wrong with it, and a suggestion for the text form.
	// problem is "" if all fields are valid.
	validate() (parameter int, problem, fix string)

	// fill sets w[j] to the weight of the key with rank first+j among n keys, where rank 1 is the busiest key. The weights
	// need not sum to 1, but all calls with the same n must use the same scale.
	fill(w []float64, first, n int)
}

// blockSize is the number of keys that one parallel task handles. Their weights take 16 KiB, which fits into the L1 cache.
// When record counts are drawn, each block has its own sequence of random numbers. So the size must not depend on the number
// of CPUs, and changing it changes the counts for a given seed.
const blockSize = 2048

// blocksOf returns the number of blocks for n keys.
func blocksOf(n int) int { return (n + blockSize - 1) / blockSize }

// blockBounds returns the half-open range of the keys in block b, among n keys.
func blockBounds(b, n int) (start, end int) {
	return b * blockSize, min((b+1)*blockSize, n)
}

// parallel calls do(i) for each i from 0 to n-1, on up to GOMAXPROCS goroutines, and waits for all calls. It reuses the
// goroutines, because a new one for each call would have to grow its stack again for the buffer of a block.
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

// pairwiseSum returns the sum of w by pairwise summation, whose rounding error grows only with the logarithm of len(w).
func pairwiseSum(w []float64) float64 {
	// Lists up to this length are summed in a loop, because the recursion would cost more than the additions. Another length
	// would change the last bits of the sums, and with them the results for a given seed.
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

// Every implementation of Distribution must also be listed in the variable distributions, so that it can be parsed.

// Uniform gives every key the same share of the records, so there is no skew.
type Uniform struct{}

// String returns "uniform", which [ParseDistribution] reads.
func (Uniform) String() string { return "uniform" }

func (Uniform) validate() (parameter int, problem, fix string) { return 0, "", "" }

func (Uniform) fill(w []float64, first, n int) {
	for j := range w {
		w[j] = 1
	}
}

// Zipf follows Zipf's law: the key of rank i has a share of the records that is proportional to 1/i^S. It is the usual model
// for the popularity of users, pages and products.
//
// A higher S means more skew. Among 100,000 keys, the busiest has 0.16% of the records at S = 0.5, 7.8% at S = 0.99 (the
// default of the YCSB benchmark), 10.7% at S = 1.05, and 61% at S = 2. [FitZipf] finds S for a given share.
type Zipf struct {
	S float64 // the exponent; it must be above 0, and has no default
}

// String returns the text that [ParseDistribution] reads, such as "zipf:1.05".
func (z Zipf) String() string { return "zipf:" + formatFloat(z.S) }

func (z Zipf) validate() (parameter int, problem, fix string) {
	if !(z.S > 0) || !isFinite(z.S) {
		return 0, "S must be above 0", "use a value such as zipf:1.05, or uniform for equal keys"
	}
	return 0, "", ""
}

func (z Zipf) fill(w []float64, first, n int) { fillPowers(w, float64(first), z.S) }

// fillPowers sets w[j] to (x+j)^−s, for x > 0. For a large x, it calls math.Pow only for the centre c of several consecutive
// values, and derives the others from the binomial series. That is several times faster and equally precise:
//
//	(c+d)^−s = c^−s · (1 − s·t·(1 − (s+1)/2·t·(1 − …))),   t = d/c
func fillPowers(w []float64, x, s float64) {
	const (
		small = 1.0 / 256 // the upper limit for t and s·t; the terms that are left out sum to less than small^8
		few   = 4         // the series is used only if it covers more than this many values on each side
	)
	for len(w) > 0 {
		// run is the number of consecutive values that share one call to math.Pow. They lie within span of their centre, which
		// keeps t small. With small = 2^−8, the terms that are left out are below 2^−64, which a float64 cannot resolve.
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
				// Evaluate the series by Horner's rule, starting with the term for t^7.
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

// LogNormal models keys whose rates have a log-normal distribution. At Sigma = 1.5, the busiest 10% of the keys have 58.6% of
// the records, whatever the number of keys is.
//
// To get n keys, the distribution is cut into n quantile intervals of equal probability, and each key gets the records of one
// interval. With Φ as the standard normal cumulative distribution function, the key of rank i has the share
//
//	p_i = F(i/n) − F((i−1)/n),   F(q) = Φ(Φ⁻¹(q) + Sigma)
type LogNormal struct {
	// Mu is the mean of the logarithm of a key's rate. It scales all keys alike, and so does not affect their shares. It
	// exists so that fitted parameters can be used as they are.
	Mu float64
	// Sigma is the standard deviation of that logarithm, and must not be negative. A higher value means more skew, and 0 makes
	// all keys equal.
	Sigma float64
}

// String returns the text that [ParseDistribution] reads, such as "lognormal:0,1.5".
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

// fill computes n·p_i; see [LogNormal] for p_i and F. Subtracting two values of F is precise only for the first and last
// ranks, because elsewhere the two are nearly equal. For the other ranks, fill integrates the derivative g = F′ by the
// midpoint rule with correction terms:
//
//	n·p_i = g + h²/24·g″ + h⁴/1920·g⁗ + …    at q = (i−½)/n,  h = 1/n
//	g(q)  = exp(−Sigma·z − Sigma²/2)         z = Φ⁻¹(q)
//
// With φ as the standard normal density and r = z′ = 1/φ(z), the k-th derivative of g is g·r^k·P_k(z). The polynomials are P_1
// = −Sigma and P_(k+1) = P_k′ + (k·z − Sigma)·P_k.
func (l LogNormal) fill(w []float64, first, n int) {
	const (
		// The term with the k-th derivative shrinks roughly as near^−k, where near is the distance of the rank from the first
		// or the last one. Lower values of these two constants would omit terms that matter for the precision that
		// [KeySpace.Weights] promises. With a higher value of ends, the subtraction in the exact formula would lose more
		// digits.
		ends   = 64   // this many of the first and last ranks use the exact formula
		fourth = 4096 // this many of the first and last ranks need the fourth-derivative term
	)
	s, h := l.Sigma, 1/float64(n)
	for j := range w {
		i := first + j
		near := min(i, n+1-i)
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

// part returns n·p_i for the key of rank i, by the exact formula in [LogNormal].
func (l LogNormal) part(i, n int) float64 {
	lower := normalQuantile(i-1, n) + l.Sigma
	upper := normalQuantile(i, n) + l.Sigma
	if lower > 0 {
		lower, upper = -upper, -lower // By symmetry, this is the same area in the lower tail, where normalCDF is more precise.
	}
	return float64(n) * (normalCDF(upper) - normalCDF(lower))
}

// normalCDF is Φ, the cumulative distribution function of the standard normal distribution.
func normalCDF(x float64) float64 { return math.Erfc(-x/math.Sqrt2) / 2 }

// normalQuantile returns Φ⁻¹(i/n), the standard normal quantile, with full precision in both tails.
func normalQuantile(i, n int) float64 {
	// A float64 near 1 cannot hold a tiny distance from 1 precisely, so the upper half uses the symmetry of Φ.
	if i > n-i {
		return -mathext.NormalQuantile(float64(n-i) / float64(n))
	}
	return mathext.NormalQuantile(float64(i) / float64(n))
}

// Pareto models keys whose rates have a Pareto distribution. At A = 1.16, the busiest 20% of the keys have 80% of the records,
// whatever the number of keys is.
//
// To get n keys, the distribution is cut into n quantile intervals of equal probability, and each key gets the records of one
// interval. The key of rank i has the share
//
//	p_i = F(i/n) − F((i−1)/n),   F(q) = q^(1−1/A)
//
// The simpler method of taking the quantile in the middle of each interval would be 10% off for A near 1, even with a million
// keys.
type Pareto struct {
	// A is the shape parameter, or tail index. It must be above 1, because the mean is otherwise infinite. A lower value means
	// more skew.
	A float64
}

// String returns the text that [ParseDistribution] reads, such as "pareto:1.16".
func (p Pareto) String() string { return "pareto:" + formatFloat(p.A) }

func (p Pareto) validate() (parameter int, problem, fix string) {
	if !(p.A > 1) || !isFinite(p.A) {
		return 0, "A must be above 1 for the mean to be finite", "use a value such as pareto:1.16"
	}
	return 0, "", ""
}

// fill computes i^t − (i−1)^t with t = 1 − 1/A, which is proportional to p_i in [Pareto]. For a large rank i, it uses the
// midpoint rule with correction terms, at c = i − ½:
//
//	t·c^(t−1) · (1 + (t−1)(t−2)/24/c² + (t−1)(t−2)(t−3)(t−4)/1920/c⁴ + …)
func (p Pareto) fill(w []float64, first, n int) {
	// Ranks above this one use the series, which is faster. Its error is below c^−6/400, which is about 1e-19 at this rank.
	const exact = 512
	t := 1 - 1/p.A
	for len(w) > 0 && first <= exact {
		i := float64(first)
		w[0] = -math.Pow(i, t) * math.Expm1(t*math.Log1p(-1/i)) // This form avoids subtracting two nearly equal numbers.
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

// HotSet divides the keys into hot and cold ones. For example, HotSet{Keys: 20, Records: 80} gives 80% of the records to 20%
// of the keys. All hot keys are equal, and so are all cold keys. Unlike the shares elsewhere in this package, both fields are
// percentages.
//
// The number of hot keys is rounded to a whole number. There is at least one hot key and, unless Keys is 100 or there is only
// one key, at least one cold key.
type HotSet struct {
	Keys    float64 // the percentage of the keys that are hot; above 0, and at most 100
	Records float64 // the percentage of the records that the hot keys have, from Keys to 100
}

// String returns the text that [ParseDistribution] reads, such as "hotset:20,80".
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
	// There must be both hot and cold keys, or the records of the missing kind would be lost. For example, 1% of 20 keys would
	// round to no hot key.
	hot := max(1, int(math.Round(float64(n)*h.Keys/100)))
	if h.Keys < 100 {
		hot = max(1, min(hot, n-1))
	}
	hotWeight, weight := h.Records/float64(hot), (100-h.Records)/float64(max(1, n-hot))
	if hotWeight < weight {
		// Rounding the number of hot keys has made each cold key busier than a hot one. Swap the two kinds, so that the
		// weights still descend.
		hot, hotWeight, weight = n-hot, weight, hotWeight
	}
	for j := range w {
		w[j] = weight
		if first+j <= hot {
			w[j] = hotWeight
		}
	}
}
