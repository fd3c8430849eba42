package metrics

import "math/bits"

// uint128 holds sums of durations, which can overflow 64 bits.
type uint128 struct{ high, low uint64 }

func (w *uint128) add(x uint64) {
	var carry uint64
	w.low, carry = bits.Add64(w.low, x, 0)
	w.high += carry
}

func (w uint128) float() float64 { return float64(w.high)*0x1p64 + float64(w.low) }
