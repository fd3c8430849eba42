package formats

import (
	"slices"
	"strconv"
	"strings"

	"gonum.org/v1/gonum/stat"
)

// This file reads wide tables such as app,mon,tue,wed, which have a column of counts for each period. No single column
// is the count, because a key can be hot in any period. So count=mon..wed selects the sum of a range of columns.

const rangeSeparator = ".."

// countParts returns the positions of the columns in a count such as mon..sun or 2..8. It returns nil if the count is
// one column, whose name may contain the dots, or if an end of the range is not in the header.
func (c Columns) countParts(header []string) (parts []int) {
	from, to, isRange := strings.Cut(c.Count, rangeSeparator)
	if !isRange || findName(header, c.Count) >= 0 {
		return nil
	}
	first, last := findColumn(header, from), findColumn(header, to)
	if first < 0 || last < 0 {
		return nil
	}
	for i := min(first, last); i <= max(first, last); i++ {
		parts = append(parts, i)
	}
	return parts
}

// checkRange returns an error if the range of the count includes a column with another role. Under the header
// app,1,2,3, the range 1..3 would add up the key and lose the last period.
func (c Columns) checkRange(header []string) *ReadError {
	for _, i := range c.countParts(header) {
		if c.hasRole(header, i) {
			return &ReadError{
				Field: "header", Problem: "the count " + quote(c.Count) + " includes column " + quote(header[i]) + ", which has another role",
				Fix: "leave that column out of the range; numbers are positions, and that column is number " + strconv.Itoa(i+1),
			}
		}
	}
	return nil
}

// selector returns the text with which the user selects a column: its name, or else its position.
func selector(header []string, column int) string {
	name := header[column]
	if columnName(name) == "" || isInteger([]byte(columnName(name))) || findName(header, name) != column {
		return strconv.Itoa(column + 1)
	}
	return name
}

// isEmptyCell matches what spreadsheets, R, pandas and databases write for a period without records.
func isEmptyCell(cell string) bool {
	return slices.Contains([]string{"", "-", "NA", "NaN", "null", "NULL", nullText}, strings.TrimSpace(cell))
}

// A seriesKind says what the names of adjacent columns have in common.
type seriesKind int

const (
	noSeries       seriesKind = iota
	labelSeries               // mon, tue, wed
	numberedSeries            // c1, c2, c3
	periodSeries              // 17, minute_17, 10:17, 2026-01-17 or events_17
)

// periodWords are the words beside the number of a period. The letters t and z are those of RFC 3339.
var periodWords = strings.Fields("sec second m min minute h hr hour d day w week month year t time ts z utc am pm")

func (t table) seriesKindOf(c Columns, column int) seriesKind {
	name := t.first()[column]
	cells := t.values(column)
	isNumeric := (len(cells)-countFunc(cells, numeric.MatchString))*rowsPerOutlier <= len(cells)
	if c.hasRole(t.first(), column) || t.isKeyField(c, column) || !isNumeric || unnamedAggregate.MatchString(columnName(name)) {
		return noSeries
	}
	isNumbered := !t.headerless && strings.ContainsAny(name, "0123456789")
	otherWords := slices.DeleteFunc(wordsOf(name), func(word string) bool { return slices.Contains(periodWords, word) })
	switch {
	case isNumbered && (len(otherWords) == 0 || meaningOf(strings.Join(otherWords, "_")) >= proportion):
		return periodSeries
	case meaningOf(name) != unknown || looksLikeCount(name): // A total beside the periods would count them twice.
		return noSeries
	case isNumbered:
		return numberedSeries
	}
	return labelSeries
}

// minSeries is the fewest columns that form a series if their names are no periods, as the quarters of a year do.
// Fewer columns are more likely to be different measures, whose sum means nothing.
const minSeries = 4

// series returns the longest range of columns that may each hold a part of the count, as in mon..sun, or "".
func (t table) series(c Columns) (count string, kind seriesKind) {
	header := t.first()
	kinds := make([]seriesKind, len(header))
	for i := range header {
		kinds[i] = t.seriesKindOf(c, i)
	}
	longest := 1
	for first, end := 0, 0; first < len(header); first = end {
		for end < len(header) && kinds[end] == kinds[first] {
			end++
		}
		if kinds[first] == noSeries || end-first <= longest {
			continue
		}
		if kinds[first] == periodSeries || end-first >= minSeries && t.areAlike(first, end) {
			count = selector(header, first) + rangeSeparator + selector(header, end-1)
			kind = kinds[first]
			longest = end - first
		}
	}
	return count, kind
}

// areAlike reports whether the columns from first up to end have medians of the same magnitude. Otherwise they are
// different measures, and in their sum an even measure could hide a skewed one.
func (t table) areAlike(first, end int) bool {
	// A lower factor would not allow for a quiet weekend, and a higher factor would add up sizes and counts.
	const factor = 10
	var medians []float64
	for column := first; column < end; column++ {
		var values []float64
		for _, row := range t.rows[1:] {
			x, _, _ := parseWeight(row[min(column, len(row)-1)]) // An empty cell is 0, and a short row is an error later.
			values = append(values, x)
		}
		slices.Sort(values)
		medians = append(medians, stat.Quantile(0.5, stat.Empirical, values, nil))
	}
	return slices.Max(medians) <= factor*max(1, slices.Min(medians))
}

// listsPeriods reports whether the numbers or dates of a row rise in equal steps, as those of app,1,2,3,4 do.
func listsPeriods(row []string) bool {
	var values []int64
	for _, cell := range row {
		if n, ok := parseUint([]byte(cell)); ok {
			values = append(values, n)
		} else if at, err := parseDate([]byte(cell), eitherOrder); err == nil {
			values = append(values, at.second)
		}
	}
	for i := 2; i < len(values); i++ {
		if values[i]-values[i-1] != values[1]-values[0] {
			return false
		}
	}
	return len(values) >= minSeries && values[1] > values[0]
}
