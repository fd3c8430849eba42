// Package words has the phrases that several features share, and turns findings into sentences.
//
// Package reports words the library's findings, and this package adds their remedies. Every package of the command that
// declares a [finding.Code] words that code in its own file wordings.go, and calls [Register].
// [Findings] then words the findings of any package.
package words

import (
	"fmt"
	"slices"
	"strings"
)

// Fraction returns the share that a part has of a whole.
func Fraction(part, whole int64) float64 { return float64(part) / float64(whole) }

// List joins up to limit items with commas, and counts the rest.
func List[T any](items []T, limit int) string {
	var names []string
	for _, item := range items[:min(limit, len(items))] {
		names = append(names, fmt.Sprint(item))
	}
	if len(items) > limit {
		return fmt.Sprintf("%s and %d more", strings.Join(names, ", "), len(items)-limit)
	}
	return strings.Join(names, ", ")
}

// Paragraph joins whole sentences, and skips those that are empty.
func Paragraph(sentences ...string) string {
	return strings.Join(NonEmpty(slices.Clone(sentences)), " ")
}

// NonEmpty removes the empty lines from a list, in place.
func NonEmpty(lines []string) []string {
	return slices.DeleteFunc(lines, func(line string) bool { return line == "" })
}
