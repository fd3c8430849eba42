package formats

import (
	"regexp"
	"slices"
)

// This file rules out columns as the key. A user pastes the suggestion of an error, and a column of rates would give
// distinct keys, and so a perfect balance.

// seriesPattern matches the whole name of a Prometheus series, such as requests_total{user="a"}, in which the key is at most one
// label.
const seriesPattern = `^"?[\w:]*\{\w+=".*\}`

var (
	seriesName = regexp.MustCompile(seriesPattern + `$|^\w+:[\w.]+\{.*\}`) // The second form is a query of Datadog.
	// seriesLine matches a series with its value, which may be NaN or Inf, or an answer of Prometheus's HTTP API.
	seriesLine = regexp.MustCompile(seriesPattern + `"?([\s,;]| => )\s*[-+.\dNI]|^\{"status": ?"success", ?"data": ?\{"resultType"`)

	// pandas writes the numbers of the rows under an empty name, and calls that column "Unnamed: 0" when it reads it again.
	rowNumberName = regexp.MustCompile(`^(|#|unnamed: \d+|index|rank|row|n[or]\.?)$`)

	// Nobody keys a topic by these numbers, or by one with a fraction.
	amountName = regexp.MustCompile(`\b(value|price|amount|cost|quantity|qty)$`)
	amountCell = regexp.MustCompile(`^[ $€£-]*\.?\d[\d.,: ]*([eE][-+]?\d+|[\pL/% ]*)$`) // such as 7, $12.30 or 350ms
	fraction   = regexp.MustCompile(`^ *-?\d*\.\d+([eE][-+]?\d+)? *$`)
)

const (
	keyForms      = "export a row for each key under the header key,count, or for each key and period under time,key,count"
	seriesProblem = "these seem to be Prometheus series or other metrics, and the name of a series is not a key"
	seriesFix     = "take the key from its label and the count from rate() or increase(), and " + keyForms
)

// isAmountName matches names such as events, avg_ms and price.
func isAmountName(name string) bool {
	return measureNamed(name).role != unused || looksLikeCount(name) || meaningOf(name) == proportion ||
		hasWord(name, proportionWords) || amountName.MatchString(spaced(name))
}

// mayBeKey reports whether a column could hold keys. The table has a header, and may be nil if only the name is known.
func (t *table) mayBeKey(name string) bool {
	isID := idWord.MatchString(name) && !looksLikeCount(name) || columnName(name) == keyColumn
	if t == nil || len(t.rows) < 2 || findName(t.first(), name) < 0 {
		return isID || !isAmountName(name)
	}
	column := findName(t.first(), name)
	if rowNumberName.MatchString(columnName(name)) && t.mostCells(column, isCount) && distinct(t.column(column)) == len(t.rows) {
		return false
	}
	// A version or a code can look like a fraction.
	hasFractions := meaningOf(name) != attribute && t.mostCells(column, numeric.MatchString) &&
		slices.ContainsFunc(t.values(column), func(cell string) bool { return fraction.MatchString(cell) || isRate(cell) })
	hasAmounts := hasFractions || isAmountName(name) && t.mostCells(column, amountCell.MatchString)
	return !t.mostCells(column, seriesName.MatchString) && (isID || !hasAmounts && !t.hasClearTimes(column) && !t.hasKeysAsColumns())
}

// isConstant reports whether the named column has the same value in all rows.
func (t *table) isConstant(name string) bool {
	column := findName(t.first(), name)
	return column >= 0 && distinct(t.values(column)) == 1
}

// hasKeysAsColumns reports whether a table has a row for each period, and only numbers beside that, as the export of a
// dashboard's panel does. The times of a trace with numeric IDs have no equal steps of whole seconds.
func (t table) hasKeysAsColumns() bool {
	header, periods := t.first(), t.values(0)
	var steps []int64
	for i := 1; i < len(periods); i++ {
		before, _ := parseTime([]byte(periods[i-1])) // Periods such as Monday have no times, and so the step 0.
		at, _ := parseTime([]byte(periods[i]))
		steps = append(steps, at.second-before.second)
		if at.nano != before.nano || periods[i] == periods[i-1] {
			return false
		}
	}
	irregular := countFunc(steps, func(step int64) bool { return step != steps[len(steps)/2] })
	isPeriod := t.hasTimes(0) || meaningOf(header[0]) == attribute && hasWord(header[0], periodWords)
	wide := isPeriod && len(header) > 2 && irregular*rowsPerOutlier <= len(steps)
	for column := 1; column < len(header) && wide; column++ {
		cells := slices.DeleteFunc(t.values(column), func(cell string) bool { return cell == "undefined" }) // Grafana writes that for a gap.
		wide = !idWord.MatchString(header[column]) && every(cells, amountCell.MatchString)
	}
	return wide
}

// noKeyColumn returns the error for a table in which no column may be the key, or else nil. The table may be nil.
func (t *table) noKeyColumn() *ReadError {
	if t == nil || len(t.rows) < 2 || len(t.first()) == 0 || slices.ContainsFunc(t.first(), t.mayBeKey) {
		return nil
	}
	const shown = 4 // A panel has hundreds of columns, and a few show what they are.
	header := t.first()
	switch {
	case slices.ContainsFunc(slices.Concat(header, t.rows[1]), seriesName.MatchString):
		return &ReadError{Problem: seriesProblem, Fix: seriesFix}
	case t.hasKeysAsColumns() && slices.ContainsFunc(header[1:], func(name string) bool { return !isAmountName(name) }):
		problem := "the columns seem to be keys, with a row for each period: " + quoteList(header[1:], shown)
		return &ReadError{Field: "header", Problem: problem, Fix: keyForms}
	}
	problem := "the columns seem to be measurements: " + quoteList(header, shown)
	return &ReadError{Field: "header", Problem: problem, Fix: keyForms + "; if one of them does have the keys, select it with --key"}
}
