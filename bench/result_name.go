package bench

import (
	"fmt"
	"strings"
	"unicode"
)

// BenchmarkNames names rows of a scenario as benchmarks: the same in saved results
// and in go test -bench, so that benchstat joins them.
type BenchmarkNames struct {
	scenario string
	taken    map[string]int
}

// NewBenchmarkNames returns the names of a scenario's rows.
func NewBenchmarkNames(sc string) *BenchmarkNames {
	return &BenchmarkNames{sc, map[string]int{}}
}

// Of returns the name of a result without Benchmark before it.
func (n *BenchmarkNames) Of(r *Result) string { return n.Row(r.Label, r.Partitions) }

// Row returns the name of a row. The second one that is called the same has #01
// behind it, as in package testing.
func (n *BenchmarkNames) Row(label string, partitions int) string {
	name := fmt.Sprintf("Strategy/scenario=%s/strategy=%s/partitions=%d", benchmarkPart(n.scenario), benchmarkPart(label), partitions)
	n.taken[name]++
	if again := n.taken[name] - 1; again > 0 {
		name += fmt.Sprintf("#%02d", again)
	}
	return name
}

// benchmarkPart returns a text as a part of a benchmark's name: only signs that are
// visible and do not divide a name.
func benchmarkPart(s string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsSpace(r) || !unicode.IsPrint(r) || unicode.Is(unicode.Other_Default_Ignorable_Code_Point, r) || unicode.Is(unicode.Variation_Selector, r) || strings.ContainsRune(`/=*\`, r) {
			return '_'
		}
		return r
	}, s)
}
