package collect

import (
	"math"
	"math/bits"
	"slices"

	"github.com/keyspread/keyspread/partition/routers"
)

// Latency collects end-to-end record latencies. It leaves out lost records.
type Latency struct {
	Total Histogram // ns from the application's send to completion

	warmup int64
}

// NewLatency returns a collector that ignores records sent before warmup.
func NewLatency(warmup int64) *Latency { return &Latency{warmup: warmup} }

// Arrive implements engine.Observer.
func (l *Latency) Arrive(b *routers.Batch, _ []int32, begun, done []int64) {
	times := b.SendTimes()
	for i := slices.Index(begun, lost); i >= 0; i = slices.Index(begun, lost) {
		l.add(times[:i], done[:i])
		times = times[i+1:]
		begun = begun[i+1:]
		done = done[i+1:]
	}
	l.add(times, done)
}

// Resolve implements engine.Observer.
func (l *Latency) Resolve(b *routers.Batch, slots []int32, begun, done []int64) {
	l.Arrive(b, slots, begun, done)
}

// Finish implements engine.Observer.
func (l *Latency) Finish() {}

// add counts latencies, except for records that were sent during the warm-up or have no completion
// time yet.
func (l *Latency) add(times, done []int64) {
	// Find each run of records that count, so that the histogram can take it in one tight loop.
	for len(times) > 0 {
		known, rest := 0, 0
		for known < len(times) && done[known] != unknown && times[known] >= l.warmup {
			known++
		}
		for rest = known; rest < len(times) && (done[rest] == unknown || times[rest] < l.warmup); rest++ {
		}
		l.Total.AddDifferences(times[:known], done[:known])
		times, done = times[rest:], done[rest:]
	}
}

const (
	unknown = math.MaxInt64 // equals engine.Unknown, the completion time of a deferred record
	lost    = -1            // equals engine.Lost, the start time of a record that is never delivered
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

// With 2⁷ buckets per power of two, a bucket's midpoint is within 1/256, or 0.4%, of its values. Each further bit would
// halve that error and double the size, which is 58 kB.
const (
	subBits = 7
	buckets = (64 - subBits) << subBits
)

// bucket returns the bucket of x. Like a floating-point number, it consists of an exponent, shift, and the leading
// subBits+1 bits of x. With 7 bits, 256 and 257 share bucket 256, and 258 is in bucket 257.
func bucket(x int64, subBits int) int {
	shift := max(bits.Len64(uint64(x))-subBits-1, 0)
	return shift<<subBits + int(uint64(x)>>(uint(shift)&63))
}

// bounds returns the inclusive range of bucket i.
func bounds(i, subBits int) (low, high int64) {
	shift := max(i>>subBits-1, 0)
	low = int64(i-shift<<subBits) << shift
	return low, low + 1<<shift - 1
}

// Add counts x, which must be non-negative or [Never].
func (h *Histogram) Add(x int64) {
	if x != Never {
		h.AddDifferences([]int64{0}, []int64{x})
		return
	}
	h.n++
	h.never = true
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
		// This is bucket(x, subBits). Setting a bit takes the place of its max.
		shift := uint(bits.Len64(uint64(x)|1<<subBits) - subBits - 1)
		counts[shift<<subBits+uint(uint64(x)>>(shift&63))]++
		sum.add(uint64(x))
		smallest = min(smallest, x)
		largest = max(largest, x)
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
		left -= n
		if left <= 0 {
			// The midpoint halves the worst error. Narrowing the bucket to the known extremes makes a constant exact.
			low, high := bounds(i, subBits)
			low = max(low, h.min)
			high = min(high, h.max)
			return float64(low) + float64(high-low)/2
		}
	}
	// The rank lies among the values that are Never, which have no bucket.
	return math.Inf(1)
}

// A CompactHistogram is a smaller [Histogram] whose quantiles are accurate to 3.2%. It allocates
// buckets only for the observed range. The zero value is ready to use.
type CompactHistogram struct {
	first  int // bucket number of counts[0]
	counts []uint32
	n      int64
	max    int64
}

// compactSubBits gives an error of at most 1/32. There is a histogram for every tenant, so size matters more than in
// [Histogram], and the error is small beside what an overload adds to a latency.
const compactSubBits = 4

// Add counts x, which must be non-negative or [Never].
func (r *CompactHistogram) Add(x int64) {
	r.n++
	r.max = max(r.max, x)
	if x == Never {
		return
	}
	at := bucket(x, compactSubBits) - r.first
	if uint(at) >= uint(len(r.counts)) {
		at = r.grow(at + r.first)
	}
	r.counts[at]++
}

// grow extends r.counts to include bucket and returns its index in r.counts.
func (r *CompactHistogram) grow(bucket int) int {
	first := bucket >> compactSubBits << compactSubBits
	// Growing by whole powers of two of the value avoids a copy for every new bucket.
	end := first + 1<<compactSubBits
	if r.counts != nil {
		first, end = min(first, r.first), max(end, r.first+len(r.counts))
	}
	counts := make([]uint32, end-first)
	if r.counts != nil {
		copy(counts[r.first-first:], r.counts)
	}
	r.first, r.counts = first, counts
	return bucket - first
}

// Count returns the number of values.
func (r *CompactHistogram) Count() int64 { return r.n }

// Quantile returns the nearest-rank q-quantile for q in (0, 1], or NaN if the histogram is empty.
func (r *CompactHistogram) Quantile(q float64) float64 {
	if r.n == 0 {
		return math.NaN()
	}
	left := rank(q, r.n)
	for i, n := range r.counts {
		left -= int64(n)
		if left <= 0 {
			low, high := bounds(r.first+i, compactSubBits)
			high = min(high, r.max)
			return float64(low) + float64(high-low)/2
		}
	}
	return math.Inf(1)
}

// Max returns the largest value other than [Never], or 0 if the histogram is empty.
func (r *CompactHistogram) Max() int64 { return r.max }

// rank returns the position, from 1, of the nearest-rank q-quantile among n sorted values.
func rank(q float64, n int64) int64 {
	return min(max(int64(math.Ceil(q*float64(n))), 1), n)
}

// uint128 holds sums of durations, which can overflow 64 bits.
type uint128 struct{ high, low uint64 }

func (w *uint128) add(x uint64) {
	var carry uint64
	w.low, carry = bits.Add64(w.low, x, 0)
	w.high += carry
}

func (w uint128) float() float64 { return float64(w.high)*0x1p64 + float64(w.low) }
