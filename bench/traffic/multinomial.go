package traffic

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
)

// multinomial draws the count of each key when every record picks a key independently by weight.
// The time is linear in the number of keys and independent of the number of records. The result
// does not depend on the number of CPUs.
//
// It uses the conditional binomial method (Devroye, Non-Uniform Random Variate Generation, 1986, chapter XI). Drawing
// each of the default billion records would take far longer. Rounding the expected counts instead would give no records
// at all to the keys that expect less than half a record.
func multinomial(weights []float64, records int64, seed, streamNumber uint64) ([]int64, error) {
	if err := checkWeights(weights, records); err != nil {
		return nil, err
	}
	// Distribute the records among blocks first, and then within each block. The joint
	// distribution is the same, and the blocks can run in parallel.
	blocks := blocksOf(len(weights))
	rest := make([]float64, blocks+1)
	blockWeights := make([]float64, blocks)
	parallel(blocks, func(b int) {
		start, end := blockBounds(b, len(weights))
		var rest [blockSize + 1]float64
		blockWeights[b] = suffixSums(rest[:end-start+1], weights[start:end])
	})
	suffixSums(rest, blockWeights)
	inBlock := make([]int64, blocks)
	// Random source 0 divides the records among the blocks, and source b+1 belongs to block b. It therefore does not
	// matter which goroutine takes a block.
	distribute(inBlock, blockWeights, rest, records, newPCG(seed, streamNumber, 0))

	counts := make([]int64, len(weights))
	parallel(blocks, func(b int) {
		if inBlock[b] == 0 {
			return
		}
		start, end := blockBounds(b, len(weights))
		var buffer [blockSize + 1]float64
		rest := buffer[:end-start+1]
		suffixSums(rest, weights[start:end])
		distribute(counts[start:end], weights[start:end], rest, inBlock[b], newPCG(seed, streamNumber, uint64(b)+1))
	})
	return counts, nil
}

// suffixSums sets rest[i] to the sum of weights[i:] and returns the total. Subtracting from the
// total instead would lose the smallest weights to rounding.
func suffixSums(rest, weights []float64) float64 {
	sum := 0.0
	rest[len(weights)] = 0
	for i := len(weights) - 1; i >= 0; i-- {
		sum += weights[i]
		rest[i] = sum
	}
	return sum
}

// distribute draws each key's count from a binomial distribution over the records not yet assigned. Given the counts of
// the earlier keys, each remaining record belongs to key i with the probability weights[i]/rest[i], where rest comes
// from [suffixSums].
func distribute(counts []int64, weights, rest []float64, records int64, random rand.Source) {
	for i, w := range weights {
		if records == 0 {
			return
		}
		// The last key with a positive weight has probability 1 and receives all remaining
		// records.
		counts[i] = binomial(random, records, w/rest[i], rest[i+1]/rest[i])
		records -= counts[i]
	}
}

// apportion divides records in proportion to the weights with the largest remainder (Hamilton)
// method. Ties go to the earlier key.
//
// It is for sizes that should not vary with the seed, such as the users per tenant. Rounding each part on its own would
// not keep the total: three equal parts of 10 would add up to 9.
func apportion(weights []float64, records int64) ([]int64, error) {
	if err := checkWeights(weights, records); err != nil {
		return nil, err
	}
	total := pairwiseSum(weights)
	counts := make([]int64, len(weights))
	remainders := make([]float64, len(weights))
	left := records
	for i, w := range weights {
		whole, remainder := math.Modf(w / total * float64(records))
		counts[i] = int64(whole)
		remainders[i] = remainder
		left -= counts[i]
	}
	if left == 0 {
		return counts, nil
	}
	var order []int // keys that may be rounded up
	for i, w := range weights {
		if w > 0 {
			order = append(order, i)
		}
	}
	slices.SortFunc(order, func(a, b int) int {
		return cmp.Or(cmp.Compare(remainders[b], remainders[a]), cmp.Compare(a, b))
	})
	for at := 0; left > 0; at = (at + 1) % len(order) {
		counts[order[at]]++
		left--
	}
	// Near 2^53 records, floating-point rounding can assign too many.
	for at := 0; left < 0; at = (at + 1) % len(order) {
		if i := order[len(order)-1-at]; counts[i] > 0 {
			counts[i]--
			left++
		}
	}
	return counts, nil
}

// checkWeights returns an error unless the weights can be turned into probabilities, and a float64 holds the number of
// records exactly. The samplers do not check, and would return wrong counts.
func checkWeights(weights []float64, records int64) error {
	if records < 0 || records > maxRecords {
		return fmt.Errorf("cannot distribute %d records: want 0 to %d", records, int64(maxRecords))
	}
	sum := 0.0
	for i, w := range weights {
		// The negated comparison also rejects NaN.
		if !(w >= 0) {
			return fmt.Errorf("weight %d is %g: want zero or more", i, w)
		}
		sum += w
	}
	switch {
	case sum == 0:
		return errors.New("all weights are zero")
	case math.IsInf(sum, 0):
		return errors.New("the weights add up to infinity: divide them all by the largest")
	}
	return nil
}
