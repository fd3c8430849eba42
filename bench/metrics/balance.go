package metrics

import (
	"math"
	"math/bits"
	"slices"
)

// Imbalance returns the largest load divided by the mean load. It is at least 1, or NaN if all
// loads are 0.
func Imbalance(loads []int64) float64 {
	var total float64
	var heaviest int64
	for _, l := range loads {
		total += float64(l)
		heaviest = max(heaviest, l)
	}
	return float64(heaviest) * float64(len(loads)) / total
}

// MinImbalance returns a lower bound on the imbalance of any hash over n partitions, given the
// record count of the largest key and the total: max(1, key · n / records). It is NaN if records
// is 0.
func MinImbalance(key, records int64, n int) float64 {
	return max(1, float64(key)*float64(n)/float64(records))
}

// CV returns the coefficient of variation: the population standard deviation divided by the mean.
// It is NaN if all loads are 0.
func CV(loads []int64) float64 {
	var total float64
	for _, l := range loads {
		total += float64(l)
	}
	mean := total / float64(len(loads))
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

// The radix sort processes this many bits per pass.
const (
	digitBits   = 11
	digitValues = 1 << digitBits
)

// sort sorts m.sorted. Sorting dominates the cost of Measure, so long lists of small loads use
// radix sort.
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
		var starts [digitValues]int32 // next output position for each digit value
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

// gini returns the Gini coefficient of n partitions, given the non-zero loads in ascending order:
//
//	G = ΣΣ |x_i - x_j| / (2 n Σx) = Σ (2i - n - 1) x_i / (n Σx), for i = 1…n
//
// Pairing terms from both ends avoids floating-point cancellation.
func gini(sorted []int64, n int) float64 {
	idle := n - len(sorted)
	var total, sum float64
	for _, l := range sorted {
		total += float64(l)
	}
	for i := range n / 2 {
		if n-1-i < idle { // The remaining partitions are idle.
			break
		}
		difference := sorted[n-1-i-idle]
		if i >= idle {
			difference -= sorted[i-idle]
		}
		sum += float64(n-1-2*i) * float64(difference)
	}
	return sum / (float64(n) * total)
}

// entropy returns -Σ q ln q / ln n, where q is a partition's share of the load. It takes the same
// arguments as gini.
func entropy(sorted []int64, n int) float64 {
	var total float64
	for _, l := range sorted {
		total += float64(l)
	}
	switch {
	case total == 0:
		return math.NaN()
	case n == 1:
		return 1
	}
	var h float64
	for i := 0; i < len(sorted); {
		equal := 1
		for i+equal < len(sorted) && sorted[i+equal] == sorted[i] {
			equal++
		}
		q := float64(sorted[i]) / total
		h -= float64(equal) * q * math.Log(q)
		i += equal
	}
	return min(max(h/math.Log(float64(n)), 0), 1)
}
