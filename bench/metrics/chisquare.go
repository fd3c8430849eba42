package metrics

import (
	"math"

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

// KeyCounts tests whether the numbers of distinct keys per partition are consistent with a uniform
// hash. Do not pass record counts, because the records of a key are not placed independently. For
// weighted keys, use [Weights.PlacementTest].
func KeyCounts(keys []int64) ChiSquare { return chiSquare(keys) }

// RecordCounts applies the test of [KeyCounts] to records per partition, for inputs without keys.
// It assumes that every key occurs once. Repeated keys make P too small, so a small P is
// inconclusive.
func RecordCounts(records []int64) ChiSquare { return chiSquare(records) }

func chiSquare(counts []int64) ChiSquare {
	n := float64(len(counts))
	var total float64
	for _, c := range counts {
		total += float64(c)
	}
	c := ChiSquare{Statistic: math.NaN(), DF: max(len(counts)-1, 0), P: math.NaN()}
	if total == 0 {
		return c
	}
	mean := total / n
	c.Statistic = 0
	for _, count := range counts {
		d := float64(count) - mean
		c.Statistic += d * d / mean
	}
	switch {
	case c.DF == 0:
		c.P = 1
	case total >= 10 && total*total >= 10*n:
		c.P = distuv.ChiSquared{K: float64(c.DF)}.Survival(c.Statistic)
	}
	return c
}
