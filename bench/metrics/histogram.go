package metrics

import (
	"math"
	"math/bits"
)

// A Histogram counts non-negative integers. Quantiles are accurate to 0.4%; the mean and maximum
// are exact. The zero value is ready to use.
//
// The layout follows HdrHistogram (Tene, hdrhistogram.org): one bucket per value below 256, then
// 128 buckets per power of two.
type Histogram struct {
	counts []int64
	n      int64
	sum    uint128
	min    int64
	max    int64
	never  bool
}

// Never is the latency of a record that is never processed. Histograms rank it above all
// other values, and a quantile or mean that depends on it is +Inf.
const Never = -1

const (
	subBits = 7
	buckets = (64 - subBits) << subBits
)

func bucket(x int64) int {
	shift := max(bits.Len64(uint64(x))-subBits-1, 0)
	return shift<<subBits + int(uint64(x)>>(uint(shift)&63))
}

// bounds returns the inclusive range of bucket i.
func bounds(i int) (low, high int64) {
	shift := max(i>>subBits-1, 0)
	low = int64(i-shift<<subBits) << shift
	return low, low + 1<<shift - 1
}

// Add counts x, which must be non-negative or [Never].
func (h *Histogram) Add(x int64) {
	if h.counts == nil {
		h.counts = make([]int64, buckets)
		h.min = math.MaxInt64
	}
	h.n++
	if x == Never {
		h.never = true
		return
	}
	h.counts[bucket(x)]++
	h.sum.add(uint64(x))
	h.min = min(h.min, x)
	h.max = max(h.max, x)
}

// AddDifferences counts to[i] - from[i] for every i. The differences must not be negative.
func (h *Histogram) AddDifferences(from, to []int64) {
	if len(from) == 0 {
		return
	}
	if h.counts == nil {
		h.counts = make([]int64, buckets)
		h.min = math.MaxInt64
	}
	counts, to := h.counts, to[:len(from)]
	smallest, largest := h.min, h.max
	var sum uint128
	for i, t := range from {
		x := to[i] - t
		shift := uint(bits.Len64(uint64(x)|1<<subBits) - subBits - 1)
		counts[shift<<subBits+uint(uint64(x)>>(shift&63))]++
		sum.add(uint64(x))
		smallest, largest = min(smallest, x), max(largest, x)
	}
	h.min, h.max = smallest, largest
	h.n += int64(len(from))
	h.sum.add(sum.low)
	h.sum.high += sum.high
}

// Count returns the number of values.
func (h *Histogram) Count() int64 { return h.n }

// Max returns the largest value other than [Never], or 0 if the histogram is empty.
func (h *Histogram) Max() int64 { return h.max }

// Mean returns the mean, or NaN if the histogram is empty.
func (h *Histogram) Mean() float64 {
	if h.never {
		return math.Inf(1)
	}
	return h.sum.float() / float64(h.n)
}

// Quantile returns the nearest-rank q-quantile for q in (0, 1], or NaN if the histogram is empty.
func (h *Histogram) Quantile(q float64) float64 {
	if h.n == 0 {
		return math.NaN()
	}
	left := rank(q, h.n)
	for i, n := range h.counts {
		if left -= n; left <= 0 {
			low, high := bounds(i)
			low, high = max(low, h.min), min(high, h.max)
			return float64(low) + float64(high-low)/2
		}
	}
	return math.Inf(1)
}
