package workload

import (
	"math"
	"math/bits"
)

// Constant sends record k at time k/rate, rounded down to a nanosecond. Rounding errors do not
// accumulate. Rates with up to nine decimals are exact, and others are rounded to 2^−32
// records/s.
type Constant struct{}

func (Constant) String() string { return "constant" }

func (Constant) validate(int64) (parameter, problem, fix string) { return "", "", "" }

func (Constant) base(rate float64, run int64, _ uint64) process {
	return newConstant(rate, 0, run)
}

func (Constant) extra(rate float64, from, to int64) process { return newConstant(rate, from, to) }

// A constantProcess sends record k at from + ⌊k·gap/unit⌋.
type constantProcess struct {
	gap, unit uint64 // the gap in ns is gap/unit
	from, to  int64

	next      int64  // time of the next record
	remainder uint64 // k·gap mod unit
	end       int64  // slice boundary, ns
}

func newConstant(rate float64, from, to int64) *constantProcess {
	c := &constantProcess{from: from, to: to}
	c.gap, c.unit = gapOf(rate)
	return c
}

// gapOf returns 1e9/rate as a fraction. Both terms are below 2^62 for rates from 1e-9 to 1e9.
func gapOf(rate float64) (gap, unit uint64) {
	power := 1.0
	for range 10 { // Treat the rate as a decimal, so that 0.1 is exactly one tenth.
		if units := math.Round(rate * power); units/power == rate {
			return uint64(second * power), uint64(units)
		}
		power *= 10
	}
	const fine = 1 << 32
	return uint64(second) * fine, max(1, uint64(math.Round(rate*fine)))
}

func (c *constantProcess) open(_ uint64, start, end int64) {
	start = max(start, c.from)
	c.end = min(end, c.to)
	// The first k with k·gap/unit ≥ start − from.
	high, low := bits.Mul64(uint64(start-c.from), c.unit)
	k, over := bits.Div64(high, low, c.gap)
	if over > 0 {
		k++
	}
	high, low = bits.Mul64(k, c.gap)
	since, remainder := bits.Div64(high, low, c.unit)
	c.next, c.remainder = c.from+int64(since), remainder
}

func (c *constantProcess) times(at []int64) int {
	whole, part := int64(c.gap/c.unit), c.gap%c.unit
	for i := range at {
		if c.next >= c.end {
			return i
		}
		at[i] = c.next
		c.next += whole
		if c.remainder += part; c.remainder >= c.unit {
			c.remainder -= c.unit
			c.next++
		}
	}
	return len(at)
}
