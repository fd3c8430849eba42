package scenario

import (
	"fmt"
	"strings"
	"unicode"
)

// BenchmarkNames names results as Go names sub-benchmarks, so that benchstat can compare them.
type BenchmarkNames struct {
	scenario string
	taken    map[string]int
}

// NewBenchmarkNames returns a name generator for one scenario.
func NewBenchmarkNames(sc string) *BenchmarkNames {
	return &BenchmarkNames{sc, map[string]int{}}
}

// Row returns the name for a label and partition count. Duplicates get the suffix #01 and so on,
// as in package testing.
func (n *BenchmarkNames) Row(label string, partitions int) string {
	name := fmt.Sprintf("Strategy/scenario=%s/strategy=%s/partitions=%d",
		benchmarkPart(n.scenario), benchmarkPart(label), partitions)
	n.taken[name]++
	if again := n.taken[name] - 1; again > 0 {
		name += fmt.Sprintf("#%02d", again)
	}
	return name
}

// benchmarkPart replaces separators and invisible characters with underscores.
func benchmarkPart(s string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsSpace(r) || !unicode.IsPrint(r) || unicode.Is(unicode.Other_Default_Ignorable_Code_Point, r) ||
			unicode.Is(unicode.Variation_Selector, r) || strings.ContainsRune(`/=*\`, r) {
			return '_'
		}
		return r
	}, s)
}
