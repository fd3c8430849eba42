package formats

import (
	"bytes"
	"encoding/csv"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// This file guesses the separator and the header of a table from its first rows.

// A table is the start of an input that has columns. It is used to detect separator, header and columns.
type table struct {
	compared   []string // see Options.Compared
	separator  byte
	rows       [][]string
	headerless bool // the first row has the numbers of the columns, and is not from the input
}

// rowsPerOutlier lets about one row in 10 break a pattern, such as the number of fields. A few damaged rows should be
// reported with their line numbers, instead of changing how the whole input is read. A lower value would find patterns
// in lists of keys that merely contain commas or digits.
const rowsPerOutlier = 10

// sampleRows is the most rows that the heuristics look at. With fewer rows, a trace with many keys would more often
// show no repeated key, and so look like the result of GROUP BY.
const sampleRows = 1000

// excelSeparator matches the line with which Excel names the separator of a CSV file.
var excelSeparator = regexp.MustCompile(`^"?sep=([,;|\t])"?\r?\n`)

// split parses the first rows of the sample with the given separator.
func (s sample) split(separator byte) table {
	text := s.text[len(excelSeparator.Find(s.text)):]
	// The sample can end in the middle of a row, which would seem to lack fields.
	if end := bytes.LastIndexByte(text, '\n'); !s.whole && end >= 0 {
		text = text[:end]
	}
	r := csv.NewReader(bytes.NewReader(text))
	r.Comma = rune(separator)
	r.LazyQuotes = true
	r.FieldsPerRecord = -1
	t := table{separator: separator}
	for row, err := r.Read(); err == nil && len(t.rows) < sampleRows; row, err = r.Read() {
		if !isEmptyRow([]byte(strings.Join(row, ""))) {
			t.rows = append(t.rows, row)
		}
	}
	return t
}

// table returns the sample split at its most likely separator. It reports false, and
// splits at commas, if no separator gives several columns.
func (s sample) table() (table, bool) {
	if m := excelSeparator.FindSubmatch(s.text); m != nil {
		return s.split(m[1][0]), true
	}
	// The tab comes first, because it hardly ever occurs inside a field, and the space comes last, because it often
	// does. Excel uses the semicolon where the comma is the decimal mark, and sqlite3 uses the vertical bar.
	for _, separator := range []byte("\t,;| ") {
		if bytes.IndexByte(s.text, separator) < 0 {
			continue
		}
		t := s.split(separator)
		if len(t.first()) < 2 {
			continue
		}
		// Padding in an aligned table would become part of the keys.
		padded := func(cell string) bool { return cell == "" || cell != strings.TrimSpace(cell) }
		if (separator == '|' || separator == ' ') && slices.ContainsFunc(t.first(), padded) {
			continue
		}
		named := s.names.has(t.first(), keyRole)
		// A header with a key column is proof enough, except with spaces: "key" can be a word in any sentence.
		if named && separator != ' ' || t.mostRows(func(row []string) bool { return len(row) == len(t.first()) }) {
			return t, true
		}
	}
	return s.split(','), false
}

func (t table) first() []string {
	if len(t.rows) == 0 {
		return nil
	}
	return t.rows[0]
}

// mostRows reports whether f is true for at least 90% of the rows after the first.
func (t table) mostRows(f func(row []string) bool) bool {
	failed := len(t.rows[1:]) - countFunc(t.rows[1:], f)
	return failed*rowsPerOutlier < len(t.rows)
}

// countFunc returns the number of elements that satisfy f.
func countFunc[T any](list []T, f func(T) bool) (n int) {
	for _, v := range list {
		if f(v) {
			n++
		}
	}
	return n
}

func (t table) column(i int) (cells []string) {
	for _, row := range t.rows {
		if i < len(row) {
			cells = append(cells, row[i])
		}
	}
	return cells
}

// useDecimalPoints rewrites the columns that have decimal commas, and returns them. One number such as 12,5 shows that 1,250 in
// the same column is not over a thousand. A spreadsheet in such a country does not separate its fields by commas.
func (t table) useDecimalPoints() (columns []int) {
	if t.separator == ',' || len(t.rows) < 2 {
		return nil
	}
	for column := range t.first() {
		cells := t.values(column)
		hasPoint := func(cell string) bool { return fraction.MatchString(cell) && !oneDot.MatchString(cell) }
		if !slices.ContainsFunc(cells, decimalComma.MatchString) || slices.ContainsFunc(cells, hasPoint) || !t.mostCells(column, amountCell.MatchString) {
			continue
		}
		columns = append(columns, column)
		for _, row := range t.rows[1:] {
			if column < len(row) {
				row[column] = string(withDecimalPoint([]byte(row[column])))
			}
		}
	}
	return columns
}

func distinct(cells []string) int { return len(slices.Compact(slices.Sorted(slices.Values(cells)))) }

func isNumberOrTime(cell string) bool {
	_, err := strconv.ParseFloat(strings.TrimSpace(cell), 64)
	return err == nil || isWeight(cell) || isDateTime([]byte(cell))
}

// isWeight matches a whole number, a rate or a share.
func isWeight(cell string) bool {
	_, hasUnit, _ := parseWeight(cell)
	return hasUnit || isCount(cell)
}

// hasHeader guesses whether the first row names the columns. A header contains no number or time,
// and has either a typical column name or a text cell above a numeric column. The exception is a wide table.
func (t table) hasHeader() bool {
	// Both mistakes matter. A header that is read as data adds a key. Data that is read as a header loses the first
	// row, which is the hot key if the table is sorted by count.
	if slices.ContainsFunc(t.first(), isNumberOrTime) {
		return len(t.rows) > 1 && listsPeriods(t.first()) && !slices.ContainsFunc(t.rows[1:], listsPeriods)
	}
	for i, cell := range t.first() {
		name := columnName(cell)
		if r, _ := new(Columns).role(name); r != unused || name == "id" || strings.HasSuffix(name, "_id") {
			return true
		}
		if cell != "" && cell != nullText && len(t.rows) > 1 &&
			t.mostRows(func(row []string) bool { return i < len(row) && isNumberOrTime(row[i]) }) {
			return true
		}
	}
	return false
}

func columnNumbers(n int) (names []string) {
	for i := range n {
		names = append(names, strconv.Itoa(i+1))
	}
	return names
}

// suggestColumns continues the request to choose with the flags for the most likely key column. If no column may be the key, it
// says instead which tables are read.
func (t table) suggestColumns(choose string) string {
	header := t.first()
	named := t
	if !t.hasHeader() {
		header = columnNumbers(len(header))
		named.rows = slices.Concat([][]string{header}, t.rows)
	}
	if readErr := named.noKeyColumn(); readErr != nil {
		return readErr.Problem + "; " + readErr.Fix
	}
	if t.hasHeader() || len(t.rows) == 0 {
		return choose + ", as in " + Columns{sample: &t}.suggest(header, keyRole)
	}
	key := slices.IndexFunc(header, named.mayBeKey)
	for i, cell := range t.first() {
		if named.mayBeKey(header[i]) && !isNumberOrTime(cell) && !named.mostCells(i, amountCell.MatchString) && distinct(t.column(i)) > 1 { // A constant column may be the topic.
			key = i
			break
		}
	}
	c := Columns{Key: strconv.Itoa(key + 1)}
	// Distinct keys that are followed by whole numbers, rates or shares look like key,count. The fix must then name the count too, or
	// each key would count once.
	if len(t.first()) == 2 && key == 0 && every(t.column(1), isWeight) && distinct(t.column(0)) == len(t.rows) {
		c.Count = "2"
	}
	return fmt.Sprintf("%s, as in %s if the first key is %s", choose, c.flags(), quote(t.first()[key]))
}

// minRows is the fewest rows from which a heuristic concludes that keys do or do not repeat. With a lower value, a
// short list that someone has typed would be doubted by chance.
const minRows = 20

// findKey returns the index of the key column in the header, which may be inferred, or -1.
func (t table) findKey(c Columns) int {
	if key := c.find(t.first(), keyRole); key >= 0 || !t.hasHeader() {
		return key
	}
	return t.read(c).find(t.first(), keyRole)
}

// checkKeyList returns an error if a table without a header may be something other than
// key,count[,bytes][,tenant].
func (t table) checkKeyList() *ReadError {
	var problem, other string
	switch first := t.column(0); {
	case len(first) < 2:
		return nil
	// Rows such as 0,5120 and 1,4980 are the loads of partitions. As keys, they would be hashed a second time.
	case isSequence(first):
		problem, other = "the first column counts from 0", "--columns partition=1,count=2"
	case first[0] == "" && len(t.first()) > 2 && isSequence(first[1:]): // pandas writes ,0,1 above columns without names.
		problem, other = "the first column has the numbers of the rows", "--key 2 --columns count=3"
	// In the trace 1767225600,42, the time would be the key, and the user ID would be its count.
	case every(first, unixTime.MatchString):
		problem, other = "the first column looks like a time", "--key 2 --columns time=1"
	// In the trace user-7,1767225600, the time would be a count of 1.8 billion records.
	case every(t.column(1), unixTime.MatchString):
		problem, other = "the second column looks like a time", "--key 1 --columns time=2"
	// A list of counts has each key once. If keys repeat, the number is more likely a partition or an amount.
	case len(first) >= minRows && distinct(first)*rowsPerOutlier < len(first)*(rowsPerOutlier-1):
		problem, other = "keys repeat, so the second column may not be a count", "--key 1"
	default:
		return nil
	}
	var list Columns
	for i, r := range roleOrder[:min(len(t.first()), headerlessWidth)] {
		*list.field(r) = strconv.Itoa(i + 1)
	}
	return &ReadError{
		Problem: "the table has no header and " + problem,
		Fix:     fmt.Sprintf("name the columns, as in %s or %s", other, list.flags()),
	}
}

// isSequence reports whether the cells are the numbers 0 to n-1 in any order.
func isSequence(cells []string) bool {
	return distinct(cells) == len(cells) && every(cells, func(cell string) bool {
		n, ok := parseUint([]byte(cell))
		return ok && n < int64(len(cells))
	})
}
