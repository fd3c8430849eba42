package traffic

import (
	"fmt"
	"math"
	"math/bits"

	"github.com/keyspread/keyspread/partition/keytable"
)

// An aliasTable draws weighted keys in constant time with the alias method (Walker, ACM TOMS 3, 1977;
// construction by Vose, IEEE TSE 17, 1991). Each of n equally likely cells holds at most two keys.
// It is safe for concurrent use.
//
// Thresholds are rounded to 32 bits so that a cell fits 8 bytes. The total variation error is
// below 2^−32.
type aliasTable struct {
	// The high 32 bits of cell i are a threshold. A random value below it selects key i. Any other
	// value selects the alias, the key stored in the low 32 bits.
	cells []uint64
}

// newAliasTable builds a sampler in linear time. It fails unless the weights are finite, non-negative
// and not all zero, and their number is at most [keytable.MaxKeys].
func newAliasTable(weights []float64) (*aliasTable, error) {
	n := len(weights)
	// A cell stores its alias in 32 bits, so the number of keys is limited.
	if n > keytable.MaxKeys {
		return nil, fmt.Errorf("%d weights: an alias table holds at most %d", n, keytable.MaxKeys)
	}
	if err := checkWeights(weights, 0); err != nil {
		return nil, err
	}

	// share is each key's unassigned probability, scaled so that one cell holds 1.
	share := make([]float64, n)
	total := pairwiseSum(weights)
	for i, w := range weights {
		share[i] = w / total * float64(n)
	}

	// Two stacks share one array: keys with a share below 1 at the front, and the rest at the
	// back.
	stack := make([]int32, n)
	light, heavy := 0, n
	for i := n - 1; i >= 0; i-- {
		if share[i] < 1 {
			stack[light] = int32(i)
			light++
		} else {
			heavy--
			stack[heavy] = int32(i)
		}
	}
	// Each step completes the cell of one light key, and takes what that cell lacks from a heavy key. With the shares
	// 0.4 and 1.6, the first cell holds 0.4 of its own key and 0.6 of the heavy key, which then has 1.0 left.
	a := &aliasTable{cells: make([]uint64, n)}
	for light > 0 && heavy < n {
		light--
		small, large := stack[light], stack[heavy]
		a.cells[small] = newCell(share[small], large)
		share[large] = share[large] + share[small] - 1 // Adding first reduces the rounding error.
		if share[large] < 1 {
			heavy++
			stack[light] = large
			light++
		}
	}
	// Keys left over by rounding get a whole cell.
	for _, i := range stack[:light] {
		a.cells[i] = newCell(0, i)
	}
	for _, i := range stack[heavy:] {
		a.cells[i] = newCell(0, i)
	}
	return a, nil
}

// newCell returns a cell that selects its own key with probability share, and alias otherwise.
func newCell(share float64, alias int32) uint64 {
	// A share just below 1 rounds up to 2^32, which would overflow the threshold's 32 bits, so the result is clamped.
	threshold := uint64(share*(1<<32) + 0.5)
	return min(threshold, math.MaxUint32)<<32 | uint64(alias)
}

// At returns the index of the key that 64 random bits select.
func (a *aliasTable) At(word uint64) int {
	// One multiplication gives both random choices. If word is read as a fraction in [0, 1), then the whole part of
	// word·n is the cell, and the fractional part decides between the cell's two keys.
	at, fraction := bits.Mul64(word, uint64(len(a.cells)))
	cell := a.cells[at]
	key := int(uint32(cell))
	if fraction>>32 < cell>>32 {
		key = int(at) // This compiles to a conditional move, which avoids an unpredictable branch.
	}
	return key
}
