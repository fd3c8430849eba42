package tabular

import (
	"math"
	"regexp"
	"slices"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats/celltext"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats/remarks"
)

// This file rules out columns as the key. A user pastes the suggestion of an error, and a column of rates would give
// distinct keys, and so a perfect balance.

// seriesPattern matches the whole name of a Prometheus series, such as requests_total{user="a"}, in which the key is at most one
// label.
const seriesPattern = `^"?[\w:]*\{\w+=".*\}`

var (
	seriesName = regexp.MustCompile(seriesPattern + `$|^\w+:[\w.]+\{.*\}`) // The second form is a query of Datadog.
	// SeriesLine matches a series with its value, which may be NaN or Inf, or an answer of Prometheus's HTTP API.
	SeriesLine = regexp.MustCompile(seriesPattern + `"?([\s,;]| => )\s*[-+.\dNI]|^\{"status": ?"success", ?"data": ?\{"resultType"`)

	// pandas writes the numbers of the rows under an empty name, and calls that column "Unnamed: 0" when it reads it again.
	rowNumberName = regexp.MustCompile(`^(|#|unnamed: \d+|index|rank|row|n[or]\.?)$`)

	// Nobody keys a topic by these numbers, or by one with a fraction.
	amountName = regexp.MustCompile(`\b(value|price|amount|cost|quantity|qty)$`)
	amountCell = regexp.MustCompile(`^[ $€£-]*\.?\d[\d.,: ]*([eE][-+]?\d+|[\pL/% ]*)$`) // such as 7, $12.30 or 350ms
	Fraction   = regexp.MustCompile(`^ *-?\d*\.\d+([eE][-+]?\d+)? *$`)
)

const (
	KeyForms      = "export a row for each key under the header key,count, or for each key and period under time,key,count"
	SeriesProblem = "these seem to be Prometheus series or other metrics, and the name of a series is not a key"
	SeriesFix     = "take the key from its label and the count from rate() or increase(), and " + KeyForms
)

// isAmountName matches names such as events, avg_ms and price.
func isAmountName(name string) bool {
	return MeasureNamed(name).Role != Unused || LooksLikeCount(name) || MeaningOf(name) == Proportion ||
		HasWord(name, proportionWords) || amountName.MatchString(Spaced(name))
}

// mayBeKey reports whether a column could hold keys. The table has a header, and may be nil if only the name is known.
func (t *Table) mayBeKey(name string) bool {
	isID := idWord.MatchString(name) && !LooksLikeCount(name) || ColumnName(name) == remarks.KeyColumn
	if t == nil || len(t.Rows) < 2 || FindName(t.First(), name) < 0 {
		return isID || !isAmountName(name)
	}
	column := FindName(t.First(), name)
	if t.numbersRows(column) {
		return false
	}
	// A version or a code can look like a fraction.
	hasFractions := MeaningOf(name) != attribute && t.mostCells(column, celltext.Numeric.MatchString) &&
		slices.ContainsFunc(t.values(column), func(cell string) bool { return Fraction.MatchString(cell) || celltext.IsRate(cell) })
	hasAmounts := hasFractions || isAmountName(name) && t.mostCells(column, amountCell.MatchString)
	return !t.mostCells(column, seriesName.MatchString) && (isID || !hasAmounts && !t.HasClearTimes(column) && t.periodOfKeyColumns() < 0)
}

// numbersRows reports whether a column has only the numbers of the rows.
func (t Table) numbersRows(column int) bool {
	return rowNumberName.MatchString(ColumnName(t.First()[column])) && t.mostCells(column, celltext.IsCount) &&
		celltext.Distinct(t.Column(column)) == len(t.Rows)
}

// hasLabels reports whether the named column holds text. The table may be nil.
func (t *Table) hasLabels(name string) bool {
	return t != nil && len(t.Rows) > 1 && FindName(t.First(), name) >= 0 &&
		t.mostCells(FindName(t.First(), name), func(cell string) bool { return !IsNumberOrTime(cell) })
}

// hasKeyCandidate reports whether any column could hold keys. One of many alike, as in shop1,shop2,shop3,shop4, holds counts.
func (t *Table) hasKeyCandidate() bool {
	candidates := slices.Clone(t.First())
	if count, kind := t.series(Columns{}); kind == numberedSeries {
		parts := Columns{Count: count}.CountParts(t.First())
		candidates = slices.DeleteFunc(candidates, func(name string) bool { return slices.Contains(parts, FindName(t.First(), name)) })
	}
	return slices.ContainsFunc(candidates, t.mayBeKey)
}

// isConstant reports whether the named column has the same value in all rows.
func (t *Table) isConstant(name string) bool {
	column := FindName(t.First(), name)
	return column >= 0 && celltext.Distinct(t.values(column)) == 1
}

// periodOfKeyColumns returns the column of the periods if a table has a row for each, and only numbers beside that, as the export of a
// dashboard's panel does. Otherwise it returns -1. The times of a trace with numeric IDs have no equal steps of whole seconds.
func (t Table) periodOfKeyColumns() int {
	header, period := t.First(), -1
	for column := range header {
		cells := slices.DeleteFunc(t.values(column), func(cell string) bool { return cell == "undefined" }) // Grafana writes that for a gap.
		isPeriod := MeaningOf(header[column]) == attribute && HasWord(header[column], periodWords) || t.hasTimes(column)
		switch {
		case isPeriod && period < 0:
			period = column
		case idWord.MatchString(header[column]) || !celltext.Every(cells, amountCell.MatchString):
			return -1
		}
	}
	if period < 0 || len(header) <= 2 || celltext.Distinct(t.values(period)) < len(t.values(period)) {
		return -1
	}
	var seconds, steps []int64
	nanos := map[int32]bool{}
	for _, cell := range t.values(period) {
		at, _ := celltext.ParseTime([]byte(cell)) // Periods such as Monday have no times, and so the step 0.
		seconds, nanos[at.Nano] = append(seconds, at.Second), true
	}
	slices.Sort(seconds)
	for i := 1; i < len(seconds); i++ {
		steps = append(steps, seconds[i]-seconds[i-1])
	}
	// In any order of the rows, the first of them lie on the grid of the periods. A trace can only fill every second of it.
	least := slices.Min(append(slices.Clone(steps), math.MaxInt64))
	isOff := func(step int64) bool { return step != least && (least <= 1 || step%least != 0) }
	if len(nanos) > 1 || celltext.CountFunc(steps, isOff)*RowsPerOutlier > len(steps) {
		return -1
	}
	return period
}

// NoKeyColumn returns the error for a table in which no column may be the key, or else nil. The table may be nil.
func (t *Table) NoKeyColumn() *remarks.Error {
	if t == nil || len(t.Rows) < 2 || len(t.First()) == 0 || t.hasKeyCandidate() {
		return nil
	}
	const shown = 4 // A panel has hundreds of columns, and a few show what they are.
	header := t.First()
	switch {
	case slices.ContainsFunc(slices.Concat(header, t.Rows[1]), seriesName.MatchString):
		return &remarks.Error{Problem: SeriesProblem, Fix: SeriesFix}
	case t.periodOfKeyColumns() == 0 && slices.ContainsFunc(header[1:], func(name string) bool { return !isAmountName(name) }):
		problem := "the columns seem to be keys, with a row for each period: " + QuoteList(header[1:], shown)
		return &remarks.Error{Field: "header", Problem: problem, Fix: KeyForms}
	}
	problem := "the columns seem to be measurements: " + QuoteList(header, shown)
	return &remarks.Error{Field: "header", Problem: problem, Fix: KeyForms + "; if one of them does have the keys, select it with --key"}
}
