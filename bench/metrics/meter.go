package metrics

import (
	"math/bits"
	"slices"
)

// A Balance describes how evenly n partitions are loaded. The ratios are NaN if all loads are 0.
type Balance struct {
	Imbalance    float64 // see [Imbalance]
	CeilingShare float64 // 1 / Imbalance: the share of total capacity in use when the busiest partition saturates
	CV           float64 // see [CV]
	Gini         float64 // 0 if even, 1 - 1/n if one partition has all the load
	Entropy      float64 // 1 if even, 0 if one of several partitions has all the load
	Idle         int     // partitions without load
}

// A Meter computes a [Balance] and reuses its buffers, for sweeps over many partition counts. The
// zero value is ready to use. It is not safe for concurrent use.
type Meter struct{ sorted, scratch []int64 }

// Measure returns the balance of loads, which must not be negative.
func (m *Meter) Measure(loads []int64) Balance {
	m.sorted = m.sorted[:0]
	for _, l := range loads {
		if l > 0 {
			m.sorted = append(m.sorted, l)
		}
	}
	m.sort()
	imbalance := Imbalance(loads)
	return Balance{
		Imbalance: imbalance, CeilingShare: 1 / imbalance, CV: CV(loads),
		Gini: gini(m.sorted, len(loads)), Entropy: entropy(m.sorted, len(loads)), Idle: len(loads) - len(m.sorted),
	}
}

// Digit size of the radix sort.
const (
	digitBits   = 11
	digitValues = 1 << digitBits
)

// sort uses radix sort for many small values, because sorting dominates the cost of Measure.
func (m *Meter) sort() {
	var largest int64
	for _, l := range m.sorted {
		largest = max(largest, l)
	}
	digits := (bits.Len64(uint64(largest)) + digitBits - 1) / digitBits
	if len(m.sorted) < digitValues/4 || digits > 4 {
		slices.Sort(m.sorted)
		return
	}
	m.scratch = slices.Grow(m.scratch[:0], len(m.sorted))[:len(m.sorted)]
	for digit := range digits {
		shift := digit * digitBits
		var starts [digitValues]int32 // output offset by digit
		for _, l := range m.sorted {
			starts[l>>shift&(digitValues-1)]++
		}
		next := int32(0)
		for i, n := range starts {
			starts[i] = next
			next += n
		}
		for _, l := range m.sorted {
			at := &starts[l>>shift&(digitValues-1)]
			m.scratch[*at] = l
			*at++
		}
		m.sorted, m.scratch = m.scratch, m.sorted
	}
}
