package partition

import (
	"fmt"
	"math"
	"strconv"
	"strings"
)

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
		r := newReduction32("rendezvous", "i with the highest score(u, i), i < n", func(h uint32, n int32) int { return rendezvous(uint64(h), int(n)) })
		r.Monotone, r.Moved = true, movedToNew
		return r
	}
	r := newReduction32("rendezvous:"+w.String(), "i with the highest −wᵢ/ln(score(u, i)/2^64), i < n", func(h uint32, n int32) int { return w.Rendezvous(uint64(h), int(n)) })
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
