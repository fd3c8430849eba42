package partition

import "math/bits"

// A divisor computes x mod n with two multiplications instead of a division. The result is exact
// for all 32-bit x and n.
//
// Source: Lemire, Kaser and Kurz, "Faster remainder by direct computation", Software: Practice and
// Experience 49 (2019), theorem 1.
type divisor struct {
	n          uint64 // 1…2^32 - 1
	reciprocal uint64 // ⌈2^64 / n⌉ mod 2^64, which is 0 for n = 1
}

func newDivisor(n int) divisor {
	return divisor{uint64(n), ^uint64(0)/uint64(n) + 1}
}

func (d divisor) remainder(x uint32) uint64 {
	fraction := d.reciprocal * uint64(x) // fractional part of x/n, in units of 2^-64
	r, _ := bits.Mul64(fraction, d.n)
	return r
}
