package partition

import (
	"fmt"
	"math"
	"math/big"
	"strconv"
	"strings"
)

// jump returns the jump consistent hash of key for n ≥ 1 buckets, in O(log n) time. Adding
// buckets moves keys only to the new ones.
//
// Source: Lamping and Veach, "A fast, minimal memory, consistent hash algorithm", 2014 (arXiv
// 1406.2294).
func jump(key uint64, n int) int {
	bucket, next := int64(-1), int64(0)
	for next < int64(n) {
		bucket = next
		key = key*2862933555777941757 + 1
		next = int64(float64(bucket+1) * (float64(1<<31) / float64(key>>33+1)))
	}
	return int(bucket)
}

var jumpReduction = func() Reduction {
	r := newReduction32("jump", "jump(u, n)", func(h uint32, n int32) int { return jump(uint64(h), int(n)) })
	r.Monotone, r.Moved = true, movedToNew
	return r
}()

// movedToNew implements [Reduction.Moved] for even mappings that move keys only to added
// partitions.
func movedToNew(n, m int) (share float64, by string) {
	return float64(max(n, m)-min(n, m)) / float64(max(n, m)),
		"|N − M|/max(N, M): keys move only to added or from removed partitions"
}

// rendezvousMaxCount limits the O(n) lookup to tens of microseconds per key.
const rendezvousMaxCount = 10_000

// rendezvous returns the highest-scoring of n ≥ 1 buckets. The score of bucket i is output i of
// SplitMix64 seeded with mix(key), so ties cannot occur.
//
// Source: Thaler and Ravishankar, "Using name-based mappings to increase hit rates", IEEE/ACM
// Transactions on Networking 6, 1998.
func rendezvous(key uint64, n int) int {
	state := mix(key)
	best, highest := 0, uint64(0)
	for i := range n {
		state += goldenGamma
		if score := mix(state); score > highest {
			best, highest = i, score
		}
	}
	return best
}

// bucketWeights holds the positive weights of the first buckets. The remaining buckets have weight
// 1. Buckets receive keys in proportion to their weight.
type bucketWeights []float64

const maxWeights = 1000

// parseWeights parses a list such as "3/1/1.5" and drops trailing weights of 1.
func parseWeights(text string) (bucketWeights, error) {
	var w bucketWeights
	for part := range strings.SplitSeq(text, "/") {
		weight, err := strconv.ParseFloat(part, 64)
		if err != nil || !(weight >= 1e-6 && weight <= 1e6) {
			return nil, fmt.Errorf("%q is not a weight: want numbers from 1e-6 to 1e6 in partition order, as in 3/1/1.5", part)
		}
		if len(w) == maxWeights {
			return nil, fmt.Errorf("more than %d weights", maxWeights)
		}
		w = append(w, weight)
	}
	for len(w) > 0 && w[len(w)-1] == 1 {
		w = w[:len(w)-1]
	}
	return w, nil
}

func (w bucketWeights) String() string {
	parts := make([]string, len(w))
	for i, weight := range w {
		parts[i] = strconv.FormatFloat(weight, 'g', -1, 64)
	}
	return strings.Join(parts, "/")
}

func (w bucketWeights) at(i int) float64 {
	if i < len(w) {
		return w[i]
	}
	return 1
}

// Sum returns the total weight of the first n buckets.
func (w bucketWeights) Sum(n int) float64 {
	sum := 0.0
	for _, weight := range w[:min(n, len(w))] {
		sum += weight
	}
	return sum + float64(max(0, n-len(w)))
}

// Rendezvous returns the bucket with the highest −weight/ln(u), where u is its unweighted score
// scaled to (0, 1).
//
// Source: the logarithmic method in Schindelhauer and Schomaker, "Weighted distributed hash
// tables", SPAA 2005.
func (w bucketWeights) Rendezvous(key uint64, n int) int {
	state := mix(key)
	best, highest := 0, 0.0
	for i := range min(n, len(w)) {
		state += goldenGamma
		if score := -w[i] / math.Log(unitInterval(mix(state))); score > highest {
			best, highest = i, score
		}
	}
	// The remaining buckets have equal weight, so only the best one needs a logarithm.
	rest, most := -1, uint64(0)
	for i := len(w); i < n; i++ {
		state += goldenGamma
		if score := mix(state); score > most {
			rest, most = i, score
		}
	}
	if rest >= 0 && -1/math.Log(unitInterval(most)) > highest {
		best = rest
	}
	return best
}

// unitInterval scales the top 53 bits of x to (0, 1).
func unitInterval(x uint64) float64 { return (float64(x>>11) + 0.5) / (1 << 53) }

func rendezvousReduction(w bucketWeights) Reduction {
	if len(w) == 0 {
		r := newReduction32("rendezvous", "i with the highest score(u, i), i < n", func(h uint32, n int32) int {
			return rendezvous(uint64(h), int(n))
		})
		r.Monotone, r.Moved = true, movedToNew
		return r
	}
	r := newReduction32("rendezvous:"+w.String(), "i with the highest −wᵢ/ln(score(u, i)/2^64), i < n", func(h uint32, n int32) int {
		return w.Rendezvous(uint64(h), int(n))
	})
	r.Shares = func(n int) []float64 {
		shares, all := make([]float64, n), w.Sum(n)
		for i := range shares {
			shares[i] = w.at(i) / all
		}
		return shares
	}
	r.Monotone = true
	r.Moved = func(n, m int) (float64, string) {
		return 1 - w.Sum(min(n, m))/w.Sum(max(n, m)), "weight of the added or removed partitions / total weight"
	}
	return r
}

const maglevMaxSize = 1 << 22

// A maglevTable is a lookup table in which all buckets own the same number of slots, to within
// one. Changing the bucket count moves slightly more keys than the minimum.
//
// Source: Eisenbud et al., "Maglev: a fast and reliable software network load balancer", NSDI
// 2016, section 3.4.
type maglevTable struct {
	slots []int32 // bucket per slot
}

// newMaglev builds a table. The size must be prime and at least the bucket count, ideally 100
// times larger.
//
// Buckets take turns claiming free slots. Let a and b be the first two outputs of SplitMix64
// seeded with mix(bucket). The bucket starts at slot a mod size and advances by b mod (size-1) +
// 1.
func newMaglev(buckets, size int) (*maglevTable, error) {
	if err := CheckCount(buckets); err != nil {
		return nil, fmt.Errorf("maglev: %w", err)
	}
	if err := checkMaglevSize(size); err != nil {
		return nil, err
	}
	if buckets > size {
		return nil, fmt.Errorf("maglev: %d partitions do not fit in a table of %d slots", buckets, size)
	}
	m := &maglevTable{slots: make([]int32, size)}
	for i := range m.slots {
		m.slots[i] = -1
	}
	at, step := make([]uint64, buckets), make([]uint64, buckets)
	for b := range buckets {
		state := mix(uint64(b)) + goldenGamma
		at[b] = mix(state) % uint64(size)
		step[b] = mix(state+goldenGamma)%uint64(size-1) + 1
	}
	for claimed := 0; ; {
		for b := range buckets {
			for m.slots[at[b]] >= 0 {
				at[b] = (at[b] + step[b]) % uint64(size)
			}
			m.slots[at[b]] = int32(b)
			if claimed++; claimed == size {
				return m, nil
			}
		}
	}
}

// checkMaglevSize requires a prime size, so that every step length visits all slots.
func checkMaglevSize(size int) error {
	if size < 2 || size > maglevMaxSize {
		return fmt.Errorf("maglev: table size %d is out of range: want a prime from 2 to %d", size, maglevMaxSize)
	}
	if isPrime := func(n int) bool { return big.NewInt(int64(n)).ProbablyPrime(0) }; !isPrime(size) {
		near := size
		for !isPrime(near) {
			near++
		}
		return fmt.Errorf("maglev: table size %d must be prime, such as %d", size, near)
	}
	return nil
}

func (m *maglevTable) Bucket(key uint64) int { return int(m.slots[mix(key)%uint64(len(m.slots))]) }

// Shares returns the fraction of slots that each bucket owns.
func (m *maglevTable) Shares(buckets int) []float64 {
	shares := make([]float64, buckets)
	for _, b := range m.slots {
		shares[b] += 1 / float64(len(m.slots))
	}
	return shares
}

func maglevReduction(size int) Reduction {
	t := newTableCache(func(n int) (*maglevTable, int, error) {
		m, err := newMaglev(n, size)
		return m, size, err
	})
	r := t.reduction("maglev:"+strconv.Itoa(size), fmt.Sprintf("slot mix(u) mod %d of a table", size),
		(*maglevTable).Bucket)
	r.Shares = func(n int) []float64 { return t.get(n).Shares(n) }
	r.Moved = func(n, m int) (float64, string) {
		before, after, moved := t.get(n).slots, t.get(m).slots, 0
		for i, b := range before {
			if after[i] != b {
				moved++
			}
		}
		return float64(moved) / float64(size), fmt.Sprintf("counted over the %d slots", size)
	}
	return r
}
