package metrics

import (
	"math"
	"math/bits"
)

// A Histogram counts whole numbers, 0 or more, in buckets that are as wide as a
// 128th of their lower bound at most, so that a quantile is at most 0.4 % off.
// Mean, least and largest are exact. The zero value is ready to use.
//
// Buckets are as in HdrHistogram (Tene, hdrhistogram.org): numbers below 256 have
// one each, and each further power of two has 128.
type Histogram struct {
	counts []int64
	n      int64
	sum    wide
	least  int64
	most   int64
	never  bool
}

// Never is the latency of a record that is never processed. Histograms rank it above all
// other values, and a quantile or mean that depends on it is +Inf.
const Never = -1

const (
	subBits = 7
	buckets = (64 - subBits) << subBits
)

// bucket returns the index of the bucket that holds a number.
func bucket(x int64) int {
	shift := max(bits.Len64(uint64(x))-subBits-1, 0)
	return shift<<subBits + int(uint64(x)>>(uint(shift)&63))
}

// bounds returns the least and the largest number in a bucket.
func bounds(i int) (low, high int64) {
	shift := max(i>>subBits-1, 0)
	low = int64(i-shift<<subBits) << shift
	return low, low + 1<<shift - 1
}

// Add counts a number, 0 or more, or [Never].
func (h *Histogram) Add(x int64) {
	if h.counts == nil {
		h.counts = make([]int64, buckets)
		h.least = math.MaxInt64
	}
	h.n++
	if x == Never {
		h.never = true
		return
	}
	h.counts[bucket(x)]++
	h.sum.add(uint64(x))
	h.least = min(h.least, x)
	h.most = max(h.most, x)
}

// AddDifferences counts to[i] - from[i] for every i, none of which is negative.
func (h *Histogram) AddDifferences(from, to []int64) {
	if len(from) == 0 {
		return
	}
	if h.counts == nil {
		h.counts = make([]int64, buckets)
		h.least = math.MaxInt64
	}
	counts, to := h.counts, to[:len(from)]
	least, most := h.least, h.most
	var sum wide
	for i, t := range from {
		x := to[i] - t
		shift := uint(bits.Len64(uint64(x)|1<<subBits) - subBits - 1)
		counts[shift<<subBits+uint(uint64(x)>>(shift&63))]++
		sum.add(uint64(x))
		least, most = min(least, x), max(most, x)
	}
	h.least, h.most = least, most
	h.n += int64(len(from))
	h.sum.add(sum.low)
	h.sum.high += sum.high
}

// Count returns how many numbers were counted.
func (h *Histogram) Count() int64 { return h.n }

// Max returns the largest number other than [Never], 0 if there are none.
func (h *Histogram) Max() int64 { return h.most }

// Mean returns the mean, NaN if there are no numbers.
func (h *Histogram) Mean() float64 {
	if h.never {
		return math.Inf(1)
	}
	return h.sum.float() / float64(h.n)
}

// Quantile returns the smallest number that at least a share q, in (0, 1], of all
// do not exceed, at most 0.4 % off; NaN if there are no numbers.
func (h *Histogram) Quantile(q float64) float64 {
	if h.n == 0 {
		return math.NaN()
	}
	left := rank(q, h.n)
	for i, n := range h.counts {
		if left -= n; left <= 0 {
			low, high := bounds(i)
			low, high = max(low, h.least), min(high, h.most)
			return float64(low) + float64(high-low)/2
		}
	}
	return math.Inf(1)
}

// ShareUpTo returns the share of numbers that do not exceed x, to the width of a
// bucket; NaN if there are no numbers.
func (h *Histogram) ShareUpTo(x int64) float64 {
	var sum int64
	if h.n > 0 && x >= 0 {
		for _, n := range h.counts[:bucket(x)+1] {
			sum += n
		}
	}
	return float64(sum) / float64(h.n)
}
