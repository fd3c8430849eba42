package traffic

import (
	"fmt"
	"math"
	"math/bits"

	"github.com/keyspread/keyspread/partition"
)

// Sizes is a distribution of record sizes: [FixedSize] or [UniformSizes]. Each record's size is drawn independently.
type Sizes interface {
	// validate describes the first invalid parameter. It returns empty strings if all are valid.
	validate() (parameter, problem, fix string)

	mean() float64 // in bytes
	filler() filler
}

// MaxSize is the largest size of a record, in bytes. A batch stores sizes as int32.
const MaxSize = math.MaxInt32

func sizeProblem(parameter string, size int) (string, string, string) {
	if size < 0 || size > MaxSize {
		return parameter, fmt.Sprintf("%d must be from 0 to %d", size, MaxSize), "use a value such as 512B"
	}
	return "", "", ""
}

// FixedSize gives every record the same size, from 0 to [MaxSize] bytes.
type FixedSize int

func (f FixedSize) validate() (parameter, problem, fix string) { return sizeProblem("fixed", int(f)) }

func (f FixedSize) mean() float64 { return float64(f) }

func (f FixedSize) filler() filler { return f }

func (f FixedSize) fill(column, _ []int32, _ uint64, _ int) {
	for i := range column {
		column[i] = int32(f)
	}
}

// UniformSizes draws sizes uniformly from Min to Max bytes, inclusive.
type UniformSizes struct {
	Min, Max int // in bytes, from 0 to [MaxSize]
}

func (b UniformSizes) validate() (parameter, problem, fix string) {
	parameter, problem, fix = sizeProblem("min", b.Min)
	if problem != "" {
		return parameter, problem, fix
	}
	parameter, problem, fix = sizeProblem("max", b.Max)
	if problem == "" && b.Max < b.Min {
		return "max", fmt.Sprintf("%d is below min, %d", b.Max, b.Min), "swap min and max"
	}
	return parameter, problem, fix
}

func (b UniformSizes) mean() float64 { return (float64(b.Min) + float64(b.Max)) / 2 }

func (b UniformSizes) filler() filler { return b }

func (b UniformSizes) fill(column, _ []int32, base uint64, first int) {
	for i := range column {
		// The high word of the product is uniform over the Max − Min + 1 sizes; see [uniformFiller].
		above, _ := bits.Mul64(partition.DrawAt(base, first+i), uint64(b.Max-b.Min+1))
		column[i] = int32(b.Min + int(above))
	}
}
