// Package layout has the columns and charts that several features share.
package layout

import (
	"fmt"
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
	skipped := 0
	for _, c := range d.Checks {
		if c.Status == document.Skipped {
			skipped++
		}
	}
	if skipped > 0 {
		d.Summary[0] += fmt.Sprintf(" %s could not be made.", units.Plural(skipped, "check"))
	}
}

// Schema names the JSON output of a command, as in keyspread/lag/v1.
func Schema(kind string) string { return "keyspread/" + kind + "/v1" }

// First returns at most n items, such as the rows that fit a table.
func First[T any](items []T, n int) []T { return items[:min(n, len(items))] }
