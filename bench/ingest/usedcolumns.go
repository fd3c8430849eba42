package ingest

import (
	"fmt"
	"slices"
	"strings"
)

// describe says in words which columns of an input are used, in the order given, and
// which others are not. It warns if one of those looks like the count that is
// missing. Columns are members where the input is JSON.
func (in *intake) describe(index columnIndex, header []string) string {
	var names []string
	for _, r := range roleOrder {
		name := roleNames[r]
		if given := []byte(*in.Columns.of(r)); len(given) > 0 && columnName(given) != name {
			name = quote(given) + " as " + name
		}
		if index[r] >= 0 {
			names = append(names, name)
		}
	}
	text := strings.Join(names, ", ")
	counted := index[countRole] >= 0
	if !counted {
		text += " (each row counts 1)"
	}
	var unused []string
	for i, name := range header {
		if slices.Contains(index[:], i) {
			continue
		}
		if r, rank := in.Columns.role(columnName([]byte(name))); r == timeRole && rank == 0 {
			continue // of a trace, whose times only some look at
		}
		unused = append(unused, name)
		in.mayHaveCount = !counted && in.Columns.Count != noColumn
		if !counted && in.trace == nil && looksLikeCount(name) {
			in.warn("no column is named count, so that each row counts 1: if %s is the number of records, say %s", quote([]byte(name)), in.Columns.suggest([]string{name}, countRole))
		}
	}
	if len(unused) > 0 {
		text += "; not used: " + listed(unused, 8)
	}
	return text
}

// listed lists names for a message, so many at most.
func listed(names []string, shown int) string {
	var list []string
	for i, name := range names {
		if i == shown {
			list = append(list, fmt.Sprintf("and %d more", len(names)-shown))
			break
		}
		list = append(list, quote([]byte(name)))
	}
	return strings.Join(list, ", ")
}

// countNames are names that people and databases give a count of records, besides
// those that have the word count in them.
var countNames = []string{
	"n", "cnt", "num", "total", "records", "recordcount", "numrecords", "nrecords", "messages", "nummessages", "messagecount", "msgs",
	"events", "eventcount", "rows", "rowcount", "hits", "occurrences", "freq", "frequency", "qty", "quantity", "counts",
}

// looksLikeCount reports whether a column that is not named count may be one, such as
// cnt, record_count or count(*).
func looksLikeCount(name string) bool {
	name = columnName([]byte(name))
	words := strings.FieldsFunc(name, func(c rune) bool { return c < 'a' || c > 'z' })
	return slices.Contains(words, countColumn) || slices.Contains(words, "cnt") ||
		slices.Contains(countNames, strings.Join(words, ""))
}
