package workload

import (
	"fmt"
	"math"
	"math/bits"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/partition"
)

// Sizes say how large records are: [Fixed], [Between], [LogNormalSizes] or
// [Quantiles]. Each record's size is drawn independently of everything else.
//
// To add one write a type that implements it.
type Sizes interface {
	// String returns the sizes in short, such as lognormal:800,1.2.
	fmt.Stringer

	// problem says which parameter is out of its range, what is wrong with it and
	// what to write instead. All is well if what is empty.
	problem() (parameter, what, fix string)

	// filler returns what draws the sizes.
	filler() filler
}

// MaxSize is the largest size of a record, in bytes.
const MaxSize = math.MaxInt32

func sizeProblem(parameter string, size int) (string, string, string) {
	if size < 0 || size > MaxSize {
		return parameter, fmt.Sprintf("%d is not from 0 to %d", size, MaxSize), "write for example 512B"
	}
	return "", "", ""
}

// FixedSize is one size for all, in bytes, 0 to [MaxSize].
type FixedSize int

func (f FixedSize) String() string { return fmt.Sprintf("fixed:%d", int(f)) }

func (f FixedSize) problem() (parameter, what, fix string) { return sizeProblem("fixed", int(f)) }

func (f FixedSize) filler() filler { return f }

func (f FixedSize) fill(column, _ []int32, _ uint64, _ int) {
	for i := range column {
		column[i] = int32(f)
	}
}

// UniformSizes is any whole number of bytes from Min to Max, all equally likely.
type UniformSizes struct{ Min, Max int }

func (b UniformSizes) String() string { return fmt.Sprintf("uniform:%d,%d", b.Min, b.Max) }

func (b UniformSizes) problem() (parameter, what, fix string) {
	if parameter, what, fix = sizeProblem("min", b.Min); what != "" {
		return parameter, what, fix
	}
	if parameter, what, fix = sizeProblem("max", b.Max); what == "" && b.Max < b.Min {
		return "max", fmt.Sprintf("%d is below min, %d", b.Max, b.Min), "write the larger number as max"
	}
	return parameter, what, fix
}

func (b UniformSizes) filler() filler { return b }

func (b UniformSizes) fill(column, _ []int32, base uint64, first int) {
	for i := range column {
		above, _ := bits.Mul64(partition.DrawAt(base, first+i), uint64(b.Max-b.Min+1))
		column[i] = int32(b.Min + int(above))
	}
}

// LogNormalSizes have a logarithm that is normal: half of the records are larger
// than Median, one in 44 is more than exp(2·Sigma) times as large. The mean is
// Median·exp(Sigma²/2) as long as Max cuts nothing off.
type LogNormalSizes struct {
	Median float64 // bytes, above 0 to MaxSize
	Sigma  float64 // deviation of the natural logarithm, 0 or more
	Max    int     // larger ones are cut to it; 0: MaxSize
}

func (l LogNormalSizes) String() string {
	text := "lognormal:" + number(l.Median) + "," + number(l.Sigma)
	if l.Max != 0 {
		text += fmt.Sprintf(",%d", l.Max)
	}
	return text
}

func (l LogNormalSizes) problem() (parameter, what, fix string) {
	switch {
	case !(l.Median > 0 && l.Median <= MaxSize):
		return "median", fmt.Sprintf("%s is not above 0 and at most %d", number(l.Median), MaxSize), "write for example 800B"
	case !(l.Sigma >= 0) || !isFinite(l.Sigma):
		return "sigma", number(l.Sigma) + " is not 0 or more", "write for example 1.2"
	}
	return sizeProblem("max", l.Max)
}

func (l LogNormalSizes) filler() filler {
	most := float64(MaxSize)
	if l.Max > 0 {
		most = float64(l.Max)
	}
	return logNormal{math.Log2(l.Median), l.Sigma * math.Log2E, math.Log2(most), most}
}

// A logNormal draws sizes as powers of two.
type logNormal struct {
	median, sigma, most float64 // logarithms to base 2
	max                 float64
}

func (l logNormal) fill(column, _ []int32, base uint64, first int) {
	for i := range column {
		power := l.median + l.sigma*normal(partition.DrawAt(base, first+i))
		switch {
		case power >= l.most:
			column[i] = int32(l.max)
		case power < -1: // below half a byte
			column[i] = 0
		default:
			column[i] = int32(exp2(power) + 0.5)
		}
	}
}

// exp2Steps is how many parts the table of exp2 has between two powers of two.
const exp2Steps = 256

var exp2Table = func() (table [exp2Steps]float64) {
	for i := range table {
		table[i] = math.Exp2(float64(i) / exp2Steps)
	}
	return table
}()

// exp2 returns 2^x for x from −1 to 31, correct to 2e-12 of it: a power of two, a
// root of it from the table, and four terms of a series for what is left. It takes
// a fraction of the time of math.Exp2.
func exp2(x float64) float64 {
	steps := int((x + 1) * exp2Steps)
	rest := (x + 1 - float64(steps)/exp2Steps) * math.Ln2
	series := 1 + rest*(1+rest*(1.0/2+rest*(1.0/6)))
	return float64(uint64(1)<<(steps/exp2Steps)) * 0.5 * exp2Table[steps%exp2Steps] * series
}

// Quantiles are sizes as monitoring shows them: between two quantiles the sizes
// are equally likely. Those below the first are as large as it, and so are those
// above the last: give the smallest and the largest as quantiles 0 and 1.
type Quantiles []Quantile

// A Quantile says that a share of the records is no larger than a size.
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
		fmt.Fprintf(&b, "%s=%d", number(p.Share), p.Bytes)
	}
	return b.String()
}

func (q Quantiles) problem() (parameter, what, fix string) {
	const example = "write for example {0: 100, 0.5: 400, 0.99: 20000, 1: 1000000}"
	if len(q) == 0 {
		return "quantiles", "there are none", example
	}
	for i, p := range q {
		if !(p.Share >= 0 && p.Share <= 1) {
			return "quantiles", number(p.Share) + " is not a share from 0 to 1", example
		}
		if _, what, fix = sizeProblem("", p.Bytes); what != "" {
			return "quantiles", what, fix
		}
		if i > 0 && (p.Share <= q[i-1].Share || p.Bytes < q[i-1].Bytes) {
			return "quantiles", fmt.Sprintf("%s=%d comes after %s=%d, which is not below it", number(p.Share), p.Bytes, number(q[i-1].Share), q[i-1].Bytes), "write them in rising order"
		}
	}
	return "", "", ""
}

func (q Quantiles) filler() filler {
	f := &quantiles{Quantiles: q}
	for i := range f.lines {
		low, high := float64(i)/quantileLines, float64(i+1)/quantileLines
		bends := slices.ContainsFunc(q, func(p Quantile) bool { return p.Share > low && p.Share < high })
		if bends {
			f.lines[i].bends = true
			continue
		}
		// Rounded down, a half more than the size is the nearest whole number.
		middle := (low + high) / 2
		slope := (q.at(middle+(high-low)/4) - q.at(middle)) * 4
		f.lines[i] = line{from: q.at(middle) - slope/2 + 0.5, slope: slope}
	}
	return f
}

// quantileLines is the number of equal parts of the shares from 0 to 1.
const quantileLines = 1024

// quantiles knows for each part of the shares how sizes rise in it.
type quantiles struct {
	Quantiles
	lines [quantileLines]line
}

// A line is how sizes rise with the share within a part.
type line struct {
	from, slope float64 // bytes, of the whole part
	bends       bool    // there is a quantile within
}

func (q *quantiles) fill(column, _ []int32, base uint64, first int) {
	for i := range column {
		word := partition.DrawAt(base, first+i)
		l := &q.lines[word>>54]
		if l.bends {
			column[i] = int32(q.at(float64(word>>11)*0x1p-53) + 0.5)
			continue
		}
		column[i] = int32(l.from + l.slope*float64(word<<10>>11)*0x1p-53)
	}
}

// at returns the size below which there is a share of the records.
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
