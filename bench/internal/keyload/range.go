package keyload

import (
	"slices"

	"gonum.org/v1/gonum/stat"
)

// A Range is the median of a figure that depends on chance, with its 10th and 90th percentile.
type Range struct{ Median, Low, High float64 }

// RangeOf returns the range of a figure that is given by key set or by assignment.
func RangeOf(values []float64) Range {
	sorted := slices.Sorted(slices.Values(values))
	at := func(share float64) float64 { return stat.Quantile(share, stat.Empirical, sorted, nil) }
	return Range{Median: at(0.5), Low: at(0.1), High: at(0.9)}
}
