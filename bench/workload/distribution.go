package workload

import (
	"fmt"
	"math"
	"runtime"
	"strconv"

	"golang.org/x/sync/errgroup"

	"github.com/keyspread/keyspread/partition"
)

// A KeySpace describes a synthetic set of keys and their record counts. [ParseKeySpace] reads one
// from text, and [KeySpace.Keys] draws a key table from it.
type KeySpace struct {
	Distribution Distribution
	KeyCount     int   // number of possible keys, 1 to [partition.MaxKeys]
	Records      int64 // total records, 0 to [MaxRecords]
}

// Defaults for [ParseKeySpace].
const (
	DefaultKeyCount = 1_000_000
	DefaultRecords  = 1_000_000_000
)

// MaxRecords is the largest record count. A float64 represents all counts up to it exactly.
const MaxRecords = 1<<53 - 1

// A Distribution assigns weights to keys by rank. It is one of [Uniform], [Zipf], [LogNormal],
// [Pareto] and [HotSet]. Values are comparable with ==. A new implementation must also be listed
// in distributions.
type Distribution interface {
	// String returns the syntax of [ParseDistribution], such as zipf:1.05.
	fmt.Stringer

	// validate returns the index of the first invalid parameter, or an empty problem if all are
	// valid.
	validate() (parameter int, problem, fix string)

	// fill sets w[j] to the weight of rank first+j out of n. Rank 1 is the heaviest. The scale may
	// depend only on n.
	fill(w []float64, first, n int)
}

// String returns the syntax of [ParseKeySpace], such as zipf:1.05,keys=1000000,records=1000000000.
func (d KeySpace) String() string {
	dist := "?"
	if d.Distribution != nil {
		dist = d.Distribution.String()
	}
	return fmt.Sprintf("%s,%s=%d,%s=%d", dist, keysOption, d.KeyCount, recordsOption, d.Records)
}

// Validate returns a [*DistributionError] if a parameter is out of range.
func (d KeySpace) Validate() error {
	e := &DistributionError{Text: d.String()}
	if d.Distribution == nil {
		e.Problem, e.Fix = "the distribution is missing", "name one of "+distributionNames()
		return e
	}
	if _, problem, fix := d.Distribution.validate(); problem != "" {
		e.Problem, e.Fix = problem, fix
		return e
	}
	if problem, fix := keysRange.validate(int64(d.KeyCount)); problem != "" {
		e.Problem, e.Fix = problem, fix
		return e
	}
	if problem, fix := recordsRange.validate(d.Records); problem != "" {
		e.Problem, e.Fix = problem, fix
		return e
	}
	return nil
}

// Weights returns each key's expected share of the records, heaviest first. The shares sum to 1
// and have a relative error of about 1e-13 or less. It fails if [KeySpace.Validate] does.
func (d KeySpace) Weights() ([]float64, error) {
	if err := d.Validate(); err != nil {
		return nil, err
	}
	w := make([]float64, d.KeyCount)
	blocks := blocksOf(len(w))
	parallel(blocks, func(b int) {
		start, end := blockBounds(b, len(w))
		d.Distribution.fill(w[start:end], start+1, d.KeyCount)
	})
	total := pairwiseSum(w)
	parallel(blocks, func(b int) {
		start, end := blockBounds(b, len(w))
		for i := range w[start:end] {
			w[start+i] /= total
		}
	})
	return w, nil
}

// blockSize is the number of keys per parallel task, chosen to fit the L1 cache. Each block has
// its own random stream, so changing it changes the drawn counts.
const blockSize = 2048

func blocksOf(n int) int { return (n + blockSize - 1) / blockSize }

func blockBounds(b, n int) (start, end int) {
	return b * blockSize, min((b+1)*blockSize, n)
}

// parallel calls do for 0 to n-1 on up to GOMAXPROCS goroutines.
func parallel(n int, do func(i int)) {
	var group errgroup.Group
	group.SetLimit(runtime.GOMAXPROCS(0))
	for i := range n {
		group.Go(func() error {
			do(i)
			return nil
		})
	}
	_ = group.Wait() // No call fails.
}

// pairwiseSum sums recursively, so the rounding error grows only with the logarithm of len(w).
func pairwiseSum(w []float64) float64 {
	const plain = 64
	if len(w) > plain {
		half := len(w) / 2
		return pairwiseSum(w[:half]) + pairwiseSum(w[half:])
	}
	sum := 0.0
	for _, x := range w {
		sum += x
	}
	return sum
}

// A numberRange is the valid range of an integer option.
type numberRange struct {
	unit     string
	min, max int64
}

var (
	keysRange    = numberRange{"keys", 1, partition.MaxKeys}
	recordsRange = numberRange{"records", 0, MaxRecords}
)

func (r numberRange) validate(n int64) (problem, fix string) {
	switch {
	case n < r.min:
		return fmt.Sprintf("fewer than %d %s", r.min, r.unit), fmt.Sprintf("write %s=%d or more", r.unit, r.min)
	case n > r.max:
		return fmt.Sprintf("more than %d %s", r.max, r.unit), fmt.Sprintf("write %s=%d or less", r.unit, r.max)
	}
	return "", ""
}

func isFinite(x float64) bool { return !math.IsNaN(x) && !math.IsInf(x, 0) }

// formatFloat returns the shortest text that parses back to x.
func formatFloat(x float64) string { return strconv.FormatFloat(x, 'g', -1, 64) }
