package traffic

import (
	"math"
	"math/rand/v2"

	"github.com/keyspread/keyspread/bench/internal/splitmix"
)

// This file turns random bits into uniform and exponential numbers. The exponential numbers are the gaps between
// records, so one is drawn for every record.

// newPCG returns an independent random source for each combination of arguments, even for
// consecutive values.
func newPCG(seed, stream, index uint64) *rand.PCG {
	// Mixing between the additions keeps seed 1 of stream 2 apart from seed 2 of stream 1.
	high := mix(mix(seed) + stream)
	return rand.NewPCG(high, mix(high+index))
}

// mix is one step of SplitMix64.
func mix(x uint64) uint64 { return splitmix.Mix(x + splitmix.Gamma) }

// unit returns a number in [0, 1), a multiple of 2^−53. It drops 11 of the 64 bits, because a float64 holds only 53.
// Converting all of them could round up to 1.
func unit(random rand.Source) float64 { return float64(random.Uint64()>>11) * 0x1p-53 }

// A ziggurat samples a decreasing density f on x ≥ 0 (Marsaglia and Tsang, Journal of
// Statistical Software 5(8), 2000). It covers f with layers of equal area and picks a point in a
// random layer. Only points near the edge require evaluating f.
type ziggurat struct {
	x [layers + 1]float64 // right edge of each layer, descending; layer 0 includes the tail
	y [layers + 1]float64 // f(x)
}

// layers is the size of Marsaglia and Tsang's table for the exponential distribution. The constants below hold only for
// this size, and trial has 11 bits to spare for choosing a layer.
const layers = 256

// newZiggurat builds layers of the given area. The tail starts at r.
func newZiggurat(r, area float64, f, inverse func(float64) float64) *ziggurat {
	z := new(ziggurat)
	// The bottom layer is a rectangle up to r plus the infinite tail. It is stored as a wider rectangle of the same
	// area, in which a point beyond r stands for the tail.
	z.x[0] = area / f(r)
	z.y[0] = 0
	z.x[1], z.y[1] = r, f(r)
	for i := 2; i < layers; i++ {
		// The height of a layer is its area divided by its width. The next layer is as wide as the curve at its bottom.
		z.y[i] = z.y[i-1] + area/z.x[i-1]
		z.x[i] = inverse(z.y[i])
	}
	z.x[layers], z.y[layers] = 0, f(0)
	return z
}

// Marsaglia and Tsang give these constants for a ziggurat of 256 layers.
const (
	exponentialTail = 7.69711747013104972
	exponentialArea = 3.9496598225815571993e-3
)

var exponentials = newZiggurat(exponentialTail, exponentialArea,
	func(x float64) float64 { return math.Exp(-x) }, func(y float64) float64 { return -math.Log(y) })

// trial picks a layer with the low 8 bits of word and a point x with the high 53 bits. final is
// true if x is certainly under the curve, because the layer above also covers it.
func (z *ziggurat) trial(word uint64) (x float64, final bool) {
	layer := word % layers
	x = float64(word>>11) * 0x1p-53 * z.x[layer]
	return x, x < z.x[layer+1]
}

// exponential maps 64 random bits to an exponential variate with mean 1. The bits also seed any retries, so a gap takes
// exactly one value from its random stream. Unlike −ln(u), the ziggurat needs no logarithm.
func exponential(word uint64) float64 {
	if x, final := exponentials.trial(word); final {
		return x
	}
	return exponentialByRejection(word)
}

// exponentialByRejection handles the few points that trial cannot accept at once: those in the tail, and those at the
// right end of a layer, where the curve cuts through it.
func exponentialByRejection(word uint64) float64 {
	z, random := exponentials, splitmix.Source(word)
	beyond := 0.0
	for {
		x, final := z.trial(word)
		if final {
			return beyond + x
		}
		if layer := word % layers; layer == 0 {
			beyond += exponentialTail // The tail is a shifted copy of the distribution.
		} else if z.underCurve(layer, random.Float64(), math.Exp(-x)) {
			return beyond + x
		}
		word = random.Uint64()
	}
}

// underCurve reports whether a point lies below density. height is its position in the layer, 0 to
// 1.
func (z *ziggurat) underCurve(layer uint64, height, density float64) bool {
	return z.y[layer]+height*(z.y[layer+1]-z.y[layer]) < density
}
