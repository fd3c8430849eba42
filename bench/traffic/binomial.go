package traffic

import (
	"math"
	"math/rand/v2"
)

// This file draws from the binomial distribution, from which [multinomial] builds the record count of each key. A
// normal approximation would be wrong for the many keys that expect only a few records, so the samplers are exact. In
// the formulas, X is the number of successes.

// inversionMean is the mean n·p at which binomial changes from inversion to rejection. Hörmann's constants hold only
// from a mean of 10, so it must not be lower. A higher value would be slower, because inversion takes time in
// proportion to the mean.
const inversionMean = 10

// binomial draws the number of successes in n trials, exactly and in constant time, for n up to
// maxRecords. The caller passes q = 1 − p, because computing it here would lose precision.
func binomial(random rand.Source, n int64, p, q float64) int64 {
	switch {
	case p > q:
		// Both algorithms need p ≤ ½, so count the failures instead.
		return n - binomial(random, n, q, p)
	case n == 0 || p == 0:
		return 0
	case float64(n)*p < inversionMean:
		return binomialByInversion(random, float64(n), p, q)
	}
	return binomialByRejection(random, float64(n), p, q)
}

// binomialByInversion implements algorithm BINV (Kachitvichyanukul and Schmeiser, CACM 31, 1988).
// It requires n·p < inversionMean and p ≤ ½.
//
// It draws a uniform u and returns the first k for which P(X ≤ k) reaches u.
func binomialByInversion(random rand.Source, n, p, q float64) int64 {
	for {
		u := unit(random)
		mean := n * p
		// The shortcut is correct for any mean. It is tried only where it succeeds at least three times in four.
		if mean < 0.25 && u <= 1-mean {
			return 0 // P(X = 0) ≥ 1 − np, so most rare keys avoid the call to math.Exp.
		}
		odds := p / q
		a := (n + 1) * odds          // P(X = k) / P(X = k−1) = a/k − odds
		f := math.Exp(n * log1mp(p)) // P(X = k)
		sum := f                     // P(X ≤ k)
		k := 0
		// A mispredicted branch costs more than a few extra terms. The loop therefore adds terms in groups and counts
		// the partial sums below u without branching. A larger mean needs more terms, so it gets larger groups. The
		// sizes affect only the speed.
		step := 8
		if mean > 4 {
			step = 16
		}
		for j := 0; j < len(reciprocals) && sum < u; j += step {
			for i := j; i < j+step; i += 4 {
				r := reciprocals[i : i+4 : i+4]
				f1 := a*r[0] - odds
				f2 := f1 * (a*r[1] - odds)
				f3 := f2 * (a*r[2] - odds)
				f4 := f3 * (a*r[3] - odds)
				sum1 := sum + f*f1
				sum2 := sum + f*(f1+f2)
				sum3 := sum + f*(f1+f2+f3)
				k += below(sum, u) + below(sum1, u) + below(sum2, u) + below(sum3, u)
				sum += f * (f1 + f2 + (f3 + f4))
				f *= f4
			}
		}
		// Retry if rounding left the sum below u or pushed k above n.
		if sum >= u && float64(k) <= n {
			return int64(k)
		}
	}
}

// below returns 1 if x is below y and 0 if not, without a branch.
func below(x, y float64) int { return int(math.Float64bits(x-y) >> 63) }

// reciprocals holds 1/k for k = 1 to 112. binomialByInversion needs more terms with a probability below 1e-70. The
// length must be a multiple of 16, the largest group of terms.
var reciprocals = func() (r [112]float64) {
	for i := range r {
		r[i] = 1 / float64(i+1)
	}
	return r
}()

// log1mp returns ln(1−p) for p in [0, ½]. Most keys have a tiny p, for which a short series is
// exact and faster.
func log1mp(p float64) float64 {
	// Below this limit, the relative error of four terms is under 2e-17, which is less than a float64 resolves.
	const seriesLimit = 1e-4
	if p < seriesLimit {
		return -p * (1 + p*(1./2+p*(1./3+p*(1./4)))) // The error is about p^5/5.
	}
	return math.Log1p(-p)
}

// binomialByRejection implements algorithm BTRS (Hörmann, The generation of binomial random
// variates, J. Statist. Comput. Simul. 46, 1993). It requires n·p ≥ inversionMean and p ≤ ½.
//
// BTRS transforms a uniform u into a candidate k whose density, the hat, is close to the binomial one. A second uniform
// v rejects just enough candidates to make the result exact. The names a, b, us and alpha and all numbers are the
// paper's. The numbers are fitted to each other so that the hat covers the distribution; do not round or tune them.
func binomialByRejection(random rand.Source, n, p, q float64) int64 {
	mean := n * p
	deviation := math.Sqrt(mean * q)
	b := 1.15 + 2.53*deviation
	a := -0.0873 + 0.0248*b + 0.01*p
	squeeze := 0.92 - 4.2/b
	for {
		v := unit(random)
		u := unit(random) - 0.5
		us := 0.5 - math.Abs(u)
		k := math.Floor((2*a/us+b)*u + mean + 0.5)
		// This rectangle of (u, v) lies wholly under the distribution, so no probability has to be computed.
		if us >= 0.07 && v <= squeeze {
			return int64(k)
		}
		if k < 0 || k > n {
			continue
		}
		alpha := (2.83 + 5.1/b) * deviation
		v *= alpha / (a/(us*us) + b)
		if acceptRatio(v, k, n, p, q) {
			return int64(k)
		}
	}
}

// acceptRatio reports whether v ≤ P(X = k) / P(X = mode). It tries cheap tests first, following
// steps 5.1 to 5.3 of algorithm BTPE (Kachitvichyanukul and Schmeiser, 1988).
func acceptRatio(v, k, n, p, q float64) bool {
	mode := math.Floor((n + 1) * p)
	distance := math.Abs(k - mode)
	variance := n * p * q
	// Near the mode, multiplying the ratios of neighbours is cheaper than taking logarithms. The limit is BTPE's.
	const nearMode = 20
	if distance <= nearMode {
		// P(X = i) / P(X = i−1) = (n+1)/i·p/q − p/q
		odds := p / q
		a := (n + 1) * odds
		ratio := 1.0
		for i := mode + 1; i <= k; i++ {
			ratio *= a/i - odds
		}
		for i := k + 1; i <= mode; i++ {
			v *= a/i - odds
		}
		return v <= ratio
	}
	// Farther out, bounds around the normal approximation decide most cases. Only a v between the bounds needs the
	// exact probabilities.
	logV := math.Log(v)
	if distance < variance/2-1 {
		low, high := logRatioBounds(distance, variance)
		if logV <= low {
			return true
		}
		if logV > high {
			return false
		}
	}
	return logV <= logBinomial(k, n, p, q)-logBinomial(mode, n, p, q)
}

// logRatioBounds bounds ln(P(X = k)/P(X = mode)), where |k − mode| is between 20 and variance/2 − 1. The formula and
// its numbers are the squeeze in step 5.2 of BTPE.
func logRatioBounds(distance, variance float64) (low, high float64) {
	relative := distance / variance
	normal := -distance * relative / 2
	slack := relative * ((distance*(distance/3+0.625)+1./6)/variance + 0.5)
	return normal - slack, normal + slack
}

// logBinomial returns ln P(X = k) without the terms that depend only on n. Differences of
// log-factorials lose all precision at n = 1e12, so it uses the saddle-point expansion (Loader,
// Fast and accurate computation of binomial probabilities, 2000), where δ is stirlingError and D
// is deviance:
//
//	ln P(X = k) = δ(n) − δ(k) − δ(n−k) − D(k, np) − D(n−k, nq) − ½·ln(2π·k·(n−k)/n)
func logBinomial(k, n, p, q float64) float64 {
	rest := n - k
	excess := k - n*p
	d := deviance(k, n*p, excess) + deviance(rest, n*q, -excess)
	return -d - logRoot(k) - logRoot(rest)
}

// logRoot returns ln(k!/(k/e)^k) − ½·ln 2π, which equals δ(k) + ½·ln k for k > 0.
func logRoot(k float64) float64 {
	if k == 0 {
		// δ(0) and ln 0 are both infinite, but the definition holds with 0! = 1 and 0^0 = 1.
		return -0.5 * math.Log(2*math.Pi)
	}
	return stirlingError(k) + 0.5*math.Log(k)
}

// deviance returns k·ln(k/mean) + mean − k, given excess = k − mean. Near the
// mean it is a series of v = (k−mean)/(k+mean), without cancellation:
//
//	k·ln(k/mean) = 2k·(v + v³/3 + v⁵/5 + …)
func deviance(k, mean, excess float64) float64 {
	if k == 0 {
		return mean
	}
	// The limit on |v| is Loader's. Above it, the direct formula loses few digits. Below it, each term of the series is
	// less than a hundredth of the previous one, so the loop ends soon.
	const seriesLimit = 0.1
	if math.Abs(excess) >= seriesLimit*(k+mean) {
		return k*math.Log(k/mean) - excess
	}
	v := excess / (k + mean)
	v2 := v * v
	sum := excess * v // k·2v − excess
	term := 2 * k * v
	for i := 3.0; ; i += 2 {
		term *= v2
		next := sum + term/i
		if next == sum {
			return sum
		}
		sum = next
	}
}

// stirlingErrors tabulates δ(k) for k below 16, where the series is inaccurate.
var stirlingErrors = func() (e [16]float64) {
	for k := 1; k < len(e); k++ {
		x := float64(k)
		logFactorial, _ := math.Lgamma(x + 1)
		e[k] = logFactorial - (0.5*math.Log(2*math.Pi*x) + x*math.Log(x) - x)
	}
	return e
}()

// stirlingError returns δ(k) = ln k! − ln(√(2πk)·(k/e)^k), k ≥ 1.
func stirlingError(k float64) float64 {
	if k < float64(len(stirlingErrors)) {
		return stirlingErrors[int(k)]
	}
	// These are the first five terms of Stirling's series, 1/(12k) − 1/(360k³) + …, as in Loader's paper. At k = 16,
	// the next term is about 1e-16.
	r := 1 / (k * k)
	return (1./12 - (1./360-(1./1260-(1./1680-1./1188*r)*r)*r)*r) / k
}
