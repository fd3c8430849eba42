package workload

import "math/rand/v2"

// newPCG returns an independent random source for each combination of arguments, even for
// consecutive values.
func newPCG(seed, stream, index uint64) *rand.PCG {
	high := mix(mix(seed) + stream)
	return rand.NewPCG(high, mix(high+index))
}

// mix is one step of SplitMix64 (Steele, Lea and Flood, OOPSLA 2014).
func mix(x uint64) uint64 {
	x += 0x9E3779B97F4A7C15
	x = (x ^ x>>30) * 0xBF58476D1CE4E5B9
	x = (x ^ x>>27) * 0x94D049BB133111EB
	return x ^ x>>31
}

// unit returns a number in [0, 1), a multiple of 2^−53.
func unit(random rand.Source) float64 { return float64(random.Uint64()>>11) * 0x1p-53 }
