package stats

import (
	"math"
	"math/bits"

	"gonum.org/v1/gonum/stat/distuv"
)

// A ChiSquare is the result of Pearson's chi-square test against a uniform distribution.
type ChiSquare struct {
	// Statistic is Σ (count - mean)²/mean. It is close to DF for a uniform hash, and NaN if all
	// counts are 0.
	Statistic float64
	// DF is the number of degrees of freedom, partitions - 1.
	DF int
	// P is the p-value, or 1 for a single partition. It is NaN if total < 10 or total² < 10 ·
	// partitions, where the approximation is unreliable and [Occupancy] should be used. See
	// Koehler and Larntz, "An Empirical Investigation of Goodness-of-Fit Statistics for Sparse
	// Multinomials", JASA 75 (1980).
	P float64
}

// LooksRandom reports whether a uniform random hash could give these numbers of keys per partition. They can fail by
// being too uneven, or too even, as when consecutive numbers are dealt in turn. Too few keys for a test look random.
func LooksRandom(keys []int64) bool {
	// A plan tests over a hundred counts, so a higher level would now and then reject a good hash. A lower one would
	// overlook more bias among few keys.
	const level = 1e-7
	c := KeyCounts(keys)
	if c.DF == 0 || math.IsNaN(c.P) {
		return true
	}
	var total float64
	for _, count := range keys {
		total += float64(count)
	}
	// Whole numbers can be equal by chance, so the lower tail allows for one key of difference on each partition.
	n := float64(len(keys))
	even := distuv.ChiSquared{K: float64(c.DF)}.CDF(c.Statistic + n*n/total)
	return min(c.P, even) > level
}

// KeyCounts tests whether the numbers of distinct keys per partition are consistent with a uniform hash. Numbers of
// records will do only if every key occurs once: repeated keys make P too small, so a small P is then inconclusive.
// For weighted keys, use [Weights.PlacementTest].
func KeyCounts(counts []int64) ChiSquare {
	n := float64(len(counts))
	var total float64
	for _, c := range counts {
		total += float64(c)
	}
	c := ChiSquare{Statistic: math.NaN(), DF: max(len(counts)-1, 0), P: math.NaN()}
	if total == 0 {
		return c
	}
	// These are Koehler and Larntz's conditions for the approximation; see [ChiSquare]. The usual rule of five per
	// partition would refuse many inputs for which the test works.
	const minTotal, minSquarePerPartition = 10, 10
	mean := total / n
	c.Statistic = 0
	for _, count := range counts {
		d := float64(count) - mean
		c.Statistic += d * d / mean
	}
	switch {
	case c.DF == 0:
		c.P = 1
	case total >= minTotal && total*total >= minSquarePerPartition*n:
		c.P = distuv.ChiSquared{K: float64(c.DF)}.Survival(c.Statistic)
	}
	return c
}

// An Occupancy is the exact distribution of the largest key count on a partition under random
// hashing. It applies even when keys are too few for a chi-square test.
type Occupancy struct {
	min int       // smallest possible maximum, ⌈keys/partitions⌉
	cdf []float64 // P(max ≤ o.min + i); the last entry is 1
}

// NewOccupancy returns the distribution for K = keys ≥ 0 and N = partitions ≥ 1.
//
// The number of placements with at most c keys per partition is K! [x^K] (Σ_{k≤c} x^k/k!)^N,
// where [x^K] selects a coefficient. In terms of Poisson probabilities with λ = K/N,
//
//	P(max ≤ c) = [x^K] (Σ_{k≤c} Pois(λ; k) x^k)^N / Pois(K; K)
//
// The coefficient is computed as a discrete Fourier sum on the unit circle, with enough points to
// keep aliasing below 1e-30. The tested absolute error is below 1e-11. It takes about 0.2 ms for
// 100 keys on 10 partitions and 10 ms for 100,000 keys on 10,000.
func NewOccupancy(keys, partitions int) *Occupancy {
	smallest := (keys + partitions - 1) / partitions
	if keys <= 1 || partitions == 1 {
		return &Occupancy{min: smallest, cdf: []float64{1}}
	}
	o := &Occupancy{min: smallest}
	g := newGeneratingFunction(keys, partitions)
	// Each round adds one term to the polynomial, so every value of the CDF reuses the work of the previous one.
	for c := g.low; ; c++ {
		g.addTerm(c)
		if c < smallest {
			continue
		}
		p := g.coefficient()
		if len(o.cdf) > 0 { // Keep the CDF monotonic despite rounding.
			p = max(p, o.cdf[len(o.cdf)-1])
		}
		if c == keys || g.tailNegligible(c) {
			p = 1
		}
		o.cdf = append(o.cdf, p)
		if p == 1 {
			return o
		}
	}
}

// AtMost returns the probability that no partition has more than c keys.
func (o *Occupancy) AtMost(c int) float64 {
	switch i := c - o.min; {
	case i < 0:
		return 0
	case i >= len(o.cdf):
		return 1
	default:
		return o.cdf[i]
	}
}

// Mean returns the expected largest number of keys on one partition.
func (o *Occupancy) Mean() float64 {
	// The mean of a whole number is its minimum plus the sum of P(max > c) over all c from that minimum.
	mean := float64(o.min)
	for _, p := range o.cdf {
		mean += 1 - p
	}
	return mean
}

// ExpectedIdle returns the number of partitions that are expected to get no key
// if keys are hashed at random: partitions · (1 - 1/partitions)^keys.
func ExpectedIdle(keys, partitions int) float64 {
	if keys == 0 {
		return float64(partitions)
	}
	// Log1p stays precise where 1 − 1/partitions would lose digits. With one partition it gives −Inf, and 0 keys times
	// that would be NaN, which is why that case returns early.
	return float64(partitions) * math.Exp(float64(keys)*math.Log1p(-1/float64(partitions)))
}

// A generatingFunction holds the polynomial Σ_{k≤c} Pois(λ; k) x^k from [NewOccupancy],
// evaluated at evenly spaced points on the upper half of the complex unit circle.
type generatingFunction struct {
	keys, partitions int
	lambda           float64
	low              int // first term that is not negligible
	points           int // number of points on the full circle; always even
	cos, sin         []float64
	re, im           []float64 // real and imaginary parts at points 0 to points/2
}

func newGeneratingFunction(keys, partitions int) *generatingFunction {
	k := float64(keys)
	g := &generatingFunction{keys: keys, partitions: partitions, lambda: k / float64(partitions)}
	// Both ranges are a number of standard deviations of a Poisson distribution, plus a margin for small means, whose
	// tails are not normal. What they leave out is below 1e-30. Wider ranges would only take longer.
	const (
		lowDeviations, lowMargin   = 14, 60
		halfDeviations, halfMargin = 6, 20 // for half of the points
	)
	g.low = max(0, int(g.lambda-lowDeviations*math.Sqrt(g.lambda)-lowMargin))
	// A Fourier sum cannot tell the coefficient of x^K from those of x^(K ± points), so these must be negligible.
	g.points = 2 * int(math.Ceil(halfDeviations*math.Sqrt(k)+halfMargin))
	g.cos = make([]float64, g.points)
	g.sin = make([]float64, g.points)
	for i := range g.points {
		g.sin[i], g.cos[i] = math.Sincos(2 * math.Pi * float64(i) / float64(g.points))
	}
	g.re = make([]float64, g.points/2+1)
	g.im = make([]float64, g.points/2+1)
	return g
}

// addTerm adds Pois(λ; k)·x^k at every point. The k-th power of point j is point j·k modulo points, so the table of
// sines and cosines serves for all powers.
func (g *generatingFunction) addTerm(k int) {
	q := distuv.Poisson{Lambda: g.lambda}.Prob(float64(k))
	step, at := k%g.points, 0
	for j := range g.re {
		g.re[j] += q * g.cos[at]
		g.im[j] += q * g.sin[at]
		at += step
		if at >= g.points {
			at -= g.points
		}
	}
}

// tailNegligible reports whether P(max > c) is below 1e-13. As an upper bound it uses the number
// of partitions times the Poisson probability that one partition has more than c keys.
func (g *generatingFunction) tailNegligible(c int) bool {
	// This is a hundredth of the error that NewOccupancy allows itself, so further terms would change nothing visible.
	const negligible = 1e-13
	// The tail is at most a geometric series, whose sum is its first term divided by 1 − ratio.
	ratio := g.lambda / float64(c+2) // upper bound on the ratio of consecutive tail terms
	return ratio < 1 && float64(g.partitions)*distuv.Poisson{Lambda: g.lambda}.Prob(float64(c+1))/(1-ratio) < negligible
}

// coefficient returns P(max ≤ c), where x^c is the last term added.
func (g *generatingFunction) coefficient() float64 {
	// A term below e^−60, about 1e-26, is far under the rounding error of the sum. Skipping it saves the trigonometry.
	const logNegligible = -60
	n := float64(g.partitions)
	var sum float64
	for j := range g.re {
		// The polynomial is raised to the power N in polar form: size is the logarithm of the magnitude.
		size := n * math.Log(math.Hypot(g.re[j], g.im[j]))
		if size < logNegligible {
			continue
		}
		// Dividing by x^K turns point j back by j·K steps. Reducing that modulo points in integers keeps the angle
		// precise.
		high, low := bits.Mul64(uint64(j), uint64(g.keys))
		_, turn := bits.Div64(high%uint64(g.points), low, uint64(g.points))
		angle := n*math.Atan2(g.im[j], g.re[j]) - 2*math.Pi*float64(turn)/float64(g.points)
		term := math.Exp(size) * math.Cos(angle)
		if j > 0 && j < g.points/2 {
			term *= 2 // The mirrored point on the lower half of the circle contributes the same amount.
		}
		sum += term
	}
	k := float64(g.keys)
	return min(max(sum/float64(g.points)/distuv.Poisson{Lambda: k}.Prob(k), 0), 1)
}
