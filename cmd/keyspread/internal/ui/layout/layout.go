// Package layout has the columns and charts that several features share, and the limits of the default screen.
package layout

import (
	"bytes"
	"strings"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports/document"
)

// GroupBy groups items by key. Groups and items keep their order of first appearance.
func GroupBy[T any, K comparable](items []T, key func(T) K) (groups [][]T) {
	index := map[K]int{}
	for _, item := range items {
		k := key(item)
		if _, ok := index[k]; !ok {
			index[k] = len(groups)
			groups = append(groups, nil)
		}
		groups[index[k]] = append(groups[index[k]], item)
	}
	return groups
}

// BenchName removes the characters that separate the parts of a benchmark name.
var BenchName = strings.NewReplacer(" ", "_", "/", "_", "=", "_", "*", "_", `\`, "_").Replace

// MentionSkipped adds the number of skipped checks to the first line.
func MentionSkipped(d *document.Document) {
	if clause := SkippedClause(d.Checks); clause != "" {
		d.Summary[0] += " " + clause + "."
	}
}

// SkippedClause says how many checks were skipped, without a full stop. It is empty if none was.
func SkippedClause(checks []document.Check) string {
	skipped := 0
	for _, c := range checks {
		if c.Status == document.Skipped {
			skipped++
		}
	}
	if skipped == 0 {
		return ""
	}
	return units.Plural(skipped, "check") + " could not be made"
}

// The limits of the default output. The classic terminal has 24 lines, and people read two warnings, but not five.
const (
	ScreenLines    = 24
	ScreenWarnings = 2
)

// LineCount returns the number of lines that a document takes on the screen.
func LineCount(d *document.Document) int {
	var text bytes.Buffer
	_ = document.Encode(&text, document.Text, d) // A buffer cannot fail, and no table is streamed.
	return bytes.Count(text.Bytes(), []byte("\n"))
}

// Schema names the JSON output of a command, as in keyspread/lag/v1.
func Schema(kind string) string { return "keyspread/" + kind + "/v1" }

// First returns at most n items, such as the rows that fit a table.
func First[T any](items []T, n int) []T { return items[:min(n, len(items))] }
