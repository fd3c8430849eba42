package workload

import (
	"fmt"
	"math"
	"math/bits"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/partition"
)

// Sizes is a distribution of record sizes: [FixedSize], [UniformSizes], [LogNormalSizes] or
// [Quantiles]. Each record's size is drawn independently.
type Sizes interface {
	// String returns a short description, such as lognormal:800,1.2.
	fmt.Stringer

	// validate describes the first invalid parameter. It returns empty strings if all are valid.
	validate() (parameter, problem, fix string)

	filler() filler
}

// MaxSize is the largest size of a record, in bytes.
const MaxSize = math.MaxInt32

func sizeProblem(parameter string, size int) (string, string, string) {
	if size < 0 || size > MaxSize {
		return parameter, fmt.Sprintf("%d must be from 0 to %d", size, MaxSize), "use a value such as 512B"
	}
	return "", "", ""
}

// FixedSize gives every record the same size, from 0 to [MaxSize] bytes.
type FixedSize int

func (f FixedSize) String() string { return fmt.Sprintf("fixed:%d", int(f)) }

func (f FixedSize) validate() (parameter, problem, fix string) { return sizeProblem("fixed", int(f)) }

func (f FixedSize) filler() filler { return f }

func (f FixedSize) fill(column, _ []int32, _ uint64, _ int) {
	for i := range column {
		column[i] = int32(f)
	}
}

// UniformSizes draws sizes uniformly from Min to Max bytes, inclusive.
type UniformSizes struct{ Min, Max int }

func (b UniformSizes) String() string { return fmt.Sprintf("uniform:%d,%d", b.Min, b.Max) }

func (b UniformSizes) validate() (parameter, problem, fix string) {
	if parameter, problem, fix = sizeProblem("min", b.Min); problem != "" {
		return parameter, problem, fix
	}
	if parameter, problem, fix = sizeProblem("max", b.Max); problem == "" && b.Max < b.Min {
		return "max", fmt.Sprintf("%d is below min, %d", b.Max, b.Min), "swap min and max"
	}
	return parameter, problem, fix
}

func (b UniformSizes) filler() filler { return b }

func (b UniformSizes) fill(column, _ []int32, base uint64, first int) {
	for i := range column {
		above, _ := bits.Mul64(partition.DrawAt(base, first+i), uint64(b.Max-b.Min+1))
		column[i] = int32(b.Min + int(above))
	}
}

// LogNormalSizes draws log-normal sizes. Without a cap, the mean is Median·exp(Sigma²/2).
type LogNormalSizes struct {
	Median float64 // bytes, in (0, MaxSize]
	Sigma  float64 // standard deviation of the natural logarithm
	Max    int     // cap in bytes; 0 means MaxSize
}

func (l LogNormalSizes) String() string {
	text := "lognormal:" + formatFloat(l.Median) + "," + formatFloat(l.Sigma)
	if l.Max != 0 {
		text += fmt.Sprintf(",%d", l.Max)
	}
	return text
}

func (l LogNormalSizes) validate() (parameter, problem, fix string) {
	switch {
	case !(l.Median > 0 && l.Median <= MaxSize):
		return "median", fmt.Sprintf("%s must be above 0 and at most %d", formatFloat(l.Median), MaxSize),
			"use a value such as 800B"
	case !(l.Sigma >= 0) || !isFinite(l.Sigma):
		return "sigma", formatFloat(l.Sigma) + " must not be negative", "use a value such as 1.2"
	}
	return sizeProblem("max", l.Max)
}

func (l LogNormalSizes) filler() filler {
	upper := float64(MaxSize)
	if l.Max > 0 {
		upper = float64(l.Max)
	}
	return logNormalFiller{math.Log2(l.Median), l.Sigma * math.Log2E, math.Log2(upper), upper}
}

// A logNormalFiller works in base 2 so that it can use exp2.
type logNormalFiller struct {
	median, sigma, upper float64 // logarithms to base 2
	max                  float64
}

func (l logNormalFiller) fill(column, _ []int32, base uint64, first int) {
	for i := range column {
		power := l.median + l.sigma*normal(partition.DrawAt(base, first+i))
		switch {
		case power >= l.upper:
			column[i] = int32(l.max)
		case power < -1: // The size rounds to 0 bytes.
			column[i] = 0
		default:
			column[i] = int32(exp2(power) + 0.5)
		}
	}
}

// exp2Steps is the number of table entries per power of two.
const exp2Steps = 256

var exp2Table = func() (table [exp2Steps]float64) {
	for i := range table {
		table[i] = math.Exp2(float64(i) / exp2Steps)
	}
	return table
}()

// exp2 returns 2^x for x in [−1, 31] with a relative error of 2e-12. A table and a short series
// make it several times faster than math.Exp2.
func exp2(x float64) float64 {
	steps := int((x + 1) * exp2Steps)
	rest := (x + 1 - float64(steps)/exp2Steps) * math.Ln2
	series := 1 + rest*(1+rest*(1.0/2+rest*(1.0/6)))
	return float64(uint64(1)<<(steps/exp2Steps)) * 0.5 * exp2Table[steps%exp2Steps] * series
}

// Quantiles draws sizes by linear interpolation between ascending quantiles. Sizes are clamped to
// the first and last entries, so give the minimum and maximum as quantiles 0 and 1.
type Quantiles []Quantile

// A Quantile states that a share of the records has at most the given size.
type Quantile struct {
	Share float64 // 0 to 1
	Bytes int
}

func (q Quantiles) String() string {
	var b strings.Builder
	b.WriteString("quantiles:")
	for i, p := range q {
		if i > 0 {
			b.WriteByte(',')
		}
		fmt.Fprintf(&b, "%s=%d", formatFloat(p.Share), p.Bytes)
	}
	return b.String()
}

func (q Quantiles) validate() (parameter, problem, fix string) {
	const example = "use a value such as {0: 100, 0.5: 400, 0.99: 20000, 1: 1000000}"
	if len(q) == 0 {
		return "quantiles", "the list is empty", example
	}
	for i, p := range q {
		if !(p.Share >= 0 && p.Share <= 1) {
			return "quantiles", formatFloat(p.Share) + " is not a share from 0 to 1", example
		}
		if _, problem, fix = sizeProblem("", p.Bytes); problem != "" {
			return "quantiles", problem, fix
		}
		if i > 0 && (p.Share <= q[i-1].Share || p.Bytes < q[i-1].Bytes) {
			return "quantiles", fmt.Sprintf("%s=%d comes after %s=%d", formatFloat(p.Share), p.Bytes,
				formatFloat(q[i-1].Share), q[i-1].Bytes), "list the quantiles in ascending order"
		}
	}
	return "", "", ""
}

func (q Quantiles) filler() filler {
	f := &quantileFiller{Quantiles: q}
	for i := range f.lines {
		low, high := float64(i)/quantileLines, float64(i+1)/quantileLines
		hasBreakpoint := slices.ContainsFunc(q, func(p Quantile) bool { return p.Share > low && p.Share < high })
		if hasBreakpoint {
			f.lines[i].nonlinear = true
			continue
		}
		// Adding 0.5 makes the later truncation round to nearest.
		middle := (low + high) / 2
		slope := (q.at(middle+(high-low)/4) - q.at(middle)) * 4
		f.lines[i] = line{from: q.at(middle) - slope/2 + 0.5, slope: slope}
	}
	return f
}

// quantileLines is the number of equal intervals in the lookup table.
const quantileLines = 1024

// A quantileFiller tabulates the quantile function to avoid a search per record.
type quantileFiller struct {
	Quantiles
	lines [quantileLines]line
}

// A line is the quantile function on one interval.
type line struct {
	from, slope float64 // size at the start, and increase over the interval, in bytes
	nonlinear   bool    // the slope changes within the interval, so from and slope are not set
}

func (q *quantileFiller) fill(column, _ []int32, base uint64, first int) {
	for i := range column {
		word := partition.DrawAt(base, first+i)
		l := &q.lines[word>>54]
		if l.nonlinear {
			column[i] = int32(q.at(float64(word>>11)*0x1p-53) + 0.5)
			continue
		}
		column[i] = int32(l.from + l.slope*float64(word<<10>>11)*0x1p-53)
	}
}

func (q Quantiles) at(share float64) float64 {
	i := 0
	for i < len(q) && q[i].Share <= share {
		i++
	}
	switch i {
	case 0:
		return float64(q[0].Bytes)
	case len(q):
		return float64(q[i-1].Bytes)
	}
	low, high := q[i-1], q[i]
	part := (share - low.Share) / (high.Share - low.Share)
	return float64(low.Bytes) + part*float64(high.Bytes-low.Bytes)
}
