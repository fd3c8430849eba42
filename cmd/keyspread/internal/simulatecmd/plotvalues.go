package simulatecmd

import (
	"cmp"
	"math"
	"slices"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
)

// This file chooses the values of the charts that vary one setting. Each value takes a simulation for each line.

// partitionCounts returns doublings and halvings of a count, in ascending order. They reach from a count that is too small even
// for even load, to one at which only skew can be the problem. A group of 0 has a consumer for each partition, and even
// load needs so many consumers to stay within the target.
func partitionCounts(own, group int, needed float64) []int {
	const (
		most = 7 // More would take longer, and crowd the labels.
		// On this multiple of the count for even load, the other keys take only a tenth of a consumer.
		ample = 8
		// The time of a simulation grows with the count, and few topics have more. A larger topic still gets one doubling.
		large = 2000
	)
	counts := []int{own}
	for n := own / 2; n >= max(1, group) && float64(2*n) > needed; n /= 2 {
		counts = slices.Insert(counts, 0, n)
	}
	highest := max(2*float64(own), min(2*ample*needed, large))
	if group > 0 { // More partitions then only divide the same consumers' load more finely.
		highest = max(2*float64(own), min(ample*float64(own), large))
	}
	for n := 2 * own; float64(n) <= highest && n <= plan.MaxPartitions; n *= 2 {
		counts = append(counts, n)
	}
	// The answer lies somewhat above the count for even load, so the user's own count and those nearest to that answer stay.
	distance := func(n int) float64 {
		if n == own {
			return 0
		}
		return math.Abs(math.Log(float64(n) / (2 * needed)))
	}
	slices.SortStableFunc(counts, func(a, b int) int { return cmp.Compare(distance(a), distance(b)) })
	return slices.Sorted(slices.Values(counts[:min(len(counts), most)]))
}

// saltCounts returns the numbers of salts to compare with none, in ascending order. They include the user's own, unless that is 0.
func saltCounts(own int) []int {
	counts := []int{2, 4, 8, 16, 32}
	if own > 1 && !slices.Contains(counts, own) {
		counts = append(counts, own)
		slices.Sort(counts)
	}
	return counts
}

// largestShares returns round shares for the largest key, and its own, in ascending order. A key with the share "full" needs
// all of one thread, which is the point of the chart.
func largestShares(own, full float64) []float64 {
	const (
		steps   = 6   // at most
		highest = 0.9 // At 100%, there would be no other keys.
	)
	top := min(highest, max(2.4*full, 1.5*own)) // The line then passes the capacity, and the user's own share, with room to spare.
	step := math.Pow(10, math.Floor(math.Log10(top/steps)))
	for _, factor := range []float64{1, 2, 2.5, 5, 10} {
		if factor*step*steps >= top {
			step *= factor
			break
		}
	}
	shares := []float64{own}
	add := func(share float64) {
		if math.Abs(share-own) > step/5 { // A point that close would only hide the user's own.
			shares = append(shares, units.Round(share, 3))
		}
	}
	add(step / 5) // The line starts near zero.
	for i := 1.0; i*step <= min(highest, top+step/2)*(1+1e-9); i++ {
		add(i * step)
	}
	slices.Sort(shares)
	return shares
}
