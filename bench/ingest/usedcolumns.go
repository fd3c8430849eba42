package ingest

import (
	"fmt"
	"slices"
	"strings"
)

// describe lists the used and ignored columns. It warns if the input has no count but an ignored
// column looks like one.
func (in *collector) describe(index columnIndex, header []string) string {
	var names []string
	for _, r := range roleOrder {
		name := roleNames[r]
		if given := []byte(*in.Columns.field(r)); len(given) > 0 && columnName(given) != name {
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
			continue // Many commands ignore times, so do not report the column.
		}
		unused = append(unused, name)
		in.mayHaveCount = !counted && in.Columns.Count != noColumn
		if !counted && in.trace == nil && looksLikeCount(name) {
			in.warn("no column is named count, so each row counts as 1; if %s is the number of records, use %s", quote([]byte(name)), in.Columns.suggest([]string{name}, countRole))
		}
	}
	if len(unused) > 0 {
		text += "; not used: " + quoteList(unused, 8)
	}
	return text
}

// quoteList quotes up to shown names for a message.
func quoteList(names []string, shown int) string {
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

// countNames lists common names of count columns, without punctuation.
var countNames = []string{
	"n", "cnt", "num", "total", "records", "recordcount", "numrecords", "nrecords", "messages", "nummessages", "messagecount", "msgs",
	"events", "eventcount", "rows", "rowcount", "hits", "occurrences", "freq", "frequency", "qty", "quantity", "counts",
}

// looksLikeCount matches names such as cnt, record_count and count(*).
func looksLikeCount(name string) bool {
	name = columnName([]byte(name))
	words := strings.FieldsFunc(name, func(c rune) bool { return c < 'a' || c > 'z' })
	return slices.Contains(words, countColumn) || slices.Contains(words, "cnt") ||
		slices.Contains(countNames, strings.Join(words, ""))
}
