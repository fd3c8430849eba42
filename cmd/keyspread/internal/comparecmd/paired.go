package comparecmd

import (
	"math"

	"gonum.org/v1/gonum/stat"
	"gonum.org/v1/gonum/stat/distuv"
)

// trimmed is the share of the pairs that is set aside at each end. A burst of load that hits only one run of a pair gives
// an extreme ratio, which would hide a slowdown from a plain t-test. More trimming would waste the runs of a quiet machine.
const trimmed = 0.2

// minPairs is the smallest sample that is compared in pairs. A smaller one keeps so few degrees of freedom that the U test
// detects more.
const minPairs = 10

// trimmedTTest returns the typical ratio of some pairs of runs, and the two-sided p-value for a true ratio of 1. The
// ratios must be positive and sorted, and there must be at least minPairs.
//
// It is the t-test for the trimmed mean of their logarithms. On a busy machine, Wilcoxon's signed-rank test detects no
// more, and gonum does not have its distribution.
//
// Source: Tukey and McLaughlin, "Less vulnerable confidence and significance procedures for location based on a single
// sample", Sankhyā A 25, 1963.
func trimmedTTest(ratios []float64) (ratio, p float64) {
	n := len(ratios)
	cut := int(trimmed * float64(n))
	// The variance is that of the winsorised sample, in which each extreme value becomes the nearest one that is kept.
	logs := make([]float64, n)
	for i := range logs {
		logs[i] = math.Log(ratios[min(max(i, cut), n-1-cut)])
	}
	mean := stat.Mean(logs[cut:n-cut], nil)
	if mean == 0 { // Equal times have no variance either.
		return 1, 1
	}
	kept := float64(n - 2*cut)
	squares := float64(n-1) * max(0, stat.Variance(logs, nil))
	t := math.Abs(mean) / math.Sqrt(squares/(kept*(kept-1)))
	return math.Exp(mean), 2 * distuv.StudentsT{Sigma: 1, Nu: kept - 1}.Survival(t)
}
