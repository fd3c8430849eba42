package filter

import "math"

// BloomRate returns the expected false-positive rate of a split-block filter.
//
// Blocks fill unevenly, so the classic formula is too low: it gives 1% instead of 1.5% at 9.6
// bits/key. A block with i keys matches with probability (1 − (31/32)^i)^8, where i is binomial
// (Putze, Sanders and Singler 2007, section 3). Expanding the power gives a closed form:
//
//	rate = Σ_{j=0…8} C(8,j) (−1)^j (1 − (1 − (31/32)^j)/blocks)^keys
func BloomRate(keys, blocks int) float64 {
	sum, choose := 0.0, 1.0
	for j := range laneCount + 1 {
		missed := 1 - math.Pow(1-1.0/laneBits, float64(j))
		term := choose * math.Exp(float64(keys)*math.Log1p(-missed/float64(blocks)))
		if j%2 == 1 {
			term = -term
		}
		sum += term
		choose = choose * float64(laneCount-j) / float64(j+1)
	}
	return min(max(sum, 0), 1)
}

// BloomBlocks returns the smallest block count that achieves the false-positive rate.
func BloomBlocks(keys int, rate float64) int {
	low, high := 0, 1 // too few, enough
	for BloomRate(keys, high) > rate {
		low, high = high, 2*high
	}
	for high-low > 1 {
		if middle := low + (high-low)/2; BloomRate(keys, middle) > rate {
			low = middle
		} else {
			high = middle
		}
	}
	return high
}

// BloomBits returns the bits per key needed for the false-positive rate.
func BloomBits(keys int, rate float64) float64 {
	return float64(BloomBlocks(keys, rate)) * blockBytes * 8 / float64(keys)
}
