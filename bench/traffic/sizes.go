package traffic

import (
	"cmp"
	"math"
	"math/bits"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/partition/routers"
)

// Sizes is a distribution of record sizes, for [Traffic.Sizes]. It is either [FixedSize] or [UniformSizes], and other packages
// cannot implement it. The size of a record is independent of its key and of all other records.
type Sizes interface {
	// check reports the first invalid parameter by its path in a [Traffic].
	check() *finding.FieldError

	mean() float64 // in bytes
	filler() filler
}

// MaxSize is the largest size of a record in bytes, just under 2 GiB, because a batch stores each size as an int32.
const MaxSize = math.MaxInt32

func checkSize(field string, size int) *finding.FieldError {
	if size < 0 || size > MaxSize {
		return finding.Invalid(field, "use a value such as 512", "%d must be from 0 to %d", size, MaxSize)
	}
	return nil
}

// FixedSize gives every record the same size, from 0 to [MaxSize] bytes. For example, FixedSize(512) means 512 bytes.
type FixedSize int

func (f FixedSize) check() *finding.FieldError { return checkSize("Sizes", int(f)) }

func (f FixedSize) mean() float64 { return float64(f) }

func (f FixedSize) filler() filler { return f }

func (f FixedSize) fill(column, _ []int32, _ uint64, _ int) {
	for i := range column {
		column[i] = int32(f)
	}
}

// UniformSizes draws the size of each record from a uniform distribution between Min and Max bytes, inclusive.
type UniformSizes struct {
	Min, Max int // in bytes, with 0 ≤ Min ≤ Max ≤ [MaxSize]
}

func (b UniformSizes) check() *finding.FieldError {
	err := cmp.Or(checkSize("Sizes.Min", b.Min), checkSize("Sizes.Max", b.Max))
	if err == nil && b.Max < b.Min {
		return finding.Conflict("Sizes.Max", "Sizes.Min", "swap them", "%d is below the minimum, %d", b.Max, b.Min)
	}
	return err
}

func (b UniformSizes) mean() float64 { return (float64(b.Min) + float64(b.Max)) / 2 }

func (b UniformSizes) filler() filler { return b }

func (b UniformSizes) fill(column, _ []int32, base uint64, first int) {
	for i := range column {
		// The high word of the product is uniform over the Max − Min + 1 sizes; see [uniformFiller].
		above, _ := bits.Mul64(routers.DrawAt(base, first+i), uint64(b.Max-b.Min+1))
		column[i] = int32(b.Min + int(above))
	}
}
