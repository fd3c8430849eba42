package salting

import "math"

// balanceTolerance is the excess share of all records that DChoices accepts.
const balanceTolerance = 1e-4

// minCandidates returns the smallest number d of candidates per head key that is expected to
// balance n partitions, at most n. shares holds the head keys' traffic shares p1, p2, … in
// descending order.
//
// The candidates of the first h keys cover an expected fraction B = 1 - ((n-1)/n)^(h·d) of the
// partitions. These partitions must also carry every other key whose candidates all fall among
// them. So d ≥ max(2, p1·n), and for every h,
//
//	p1 + … + ph + B^d · (rest of the head) + B² · (tail) ≤ B + balanceTolerance
//
// Source: Nasir et al., "When Two Choices Are not Enough", ICDE 2016, section IV. The authors'
// program checks only two values of h.
func minCandidates(shares []float64, n int) int {
	if len(shares) == 0 {
		return 2
	}
	head := 0.0
	for _, p := range shares {
		head += p
	}
	tail := math.Max(0, 1-head)
	miss := math.Log1p(-1 / float64(n)) // log probability that one candidate misses a given partition
	for d := max(2, partitionsNeeded(shares[0], n)); d < n; d++ {
		if isBalanced(shares, head, tail, miss, d) {
			return d
		}
	}
	return n
}

func partitionsNeeded(share float64, n int) int { return int(math.Ceil(share * float64(n))) }

func isBalanced(shares []float64, head, tail, miss float64, d int) bool {
	first := 0.0
	for i, p := range shares {
		first += p
		covered := -math.Expm1(float64((i+1)*d) * miss)
		if first+math.Pow(covered, float64(d))*(head-first)+covered*covered*tail > covered+balanceTolerance {
			return false
		}
	}
	return true
}
