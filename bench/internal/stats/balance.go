// Package stats compares the loads of partitions with those of a random placement of the same keys.
//
// [KeyCounts] and [Occupancy] judge numbers of keys. [Weights.PlacementTest] judges numbers of records.
package stats

import "math"

// CV returns the coefficient of variation: the population standard deviation divided by the mean.
// It is NaN if all loads are 0.
func CV[L int64 | float64](loads []L) float64 {
	var total float64
	for _, l := range loads {
		total += float64(l)
	}
	mean := total / float64(len(loads))
	// A second pass over the deviations avoids the cancellation of Σl² − n·mean² when large loads are nearly equal.
	var squares float64
	for _, l := range loads {
		d := float64(l) - mean
		squares += d * d
	}
	return math.Sqrt(squares/float64(len(loads))) / mean
}

// ExpectedCV returns the root mean square of the CV over all random placements of keys on n
// partitions: sqrt((n-1) · s2), where s2 is the [Concentration] of the keys. The CV of a
// particular hash varies around this value.
func ExpectedCV(n int, s2 float64) float64 {
	// A key with the share p is on a given partition with the probability 1/n, which adds p²·(n−1)/n² to the variance
	// of that partition's share. Summing over the keys and dividing by the squared mean, 1/n², gives (n−1)·s2.
	return math.Sqrt(float64(n-1) * s2)
}

// A Concentration accumulates S2 = Σ p², the sum of the keys' squared traffic shares. S2 is 1/K
// for K equal keys, so its inverse is the effective number of keys. The zero value is ready to
// use.
type Concentration struct{ sum, squares float64 }

// Add adds a key with the given number of records.
func (c *Concentration) Add(records int64) {
	w := float64(records)
	c.sum += w
	c.squares += w * w
}

// S2 returns Σ p², in (0, 1], or NaN if nothing was added.
func (c *Concentration) S2() float64 { return c.squares / (c.sum * c.sum) }

// Idle returns the number of partitions without load.
func Idle[L int64 | float64](loads []L) (idle int) {
	for _, l := range loads {
		if l == 0 {
			idle++
		}
	}
	return idle
}
