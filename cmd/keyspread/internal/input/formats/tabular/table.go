package tabular

import (
	"bytes"
	"encoding/csv"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats/celltext"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats/remarks"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats/stream"
)

// This file guesses the separator and the header of a table from its first rows.

// A Table is the start of an input that has columns. It is used to detect separator, header and columns.
type Table struct {
	Compared   []string // see Options.Compared
	Separator  byte
	Rows       [][]string
	Headerless bool // the first row has the numbers of the columns, and is not from the input
}

// RowsPerOutlier lets about one row in 10 break a pattern, such as the number of fields. A few damaged rows should be
// reported with their line numbers, instead of changing how the whole input is read. A lower value would find patterns
// in lists of keys that merely contain commas or digits.
const RowsPerOutlier = 10

// SampleRows is the most rows that the heuristics look at. With fewer rows, a trace with many keys would more often
// show no repeated key, and so look like the result of GROUP BY.
const SampleRows = 1000

// ExcelSeparator matches the line with which Excel names the separator of a CSV file.
var ExcelSeparator = regexp.MustCompile(`^"?sep=([,;|\t])"?\r?\n`)

// Split parses the first rows of the sample with the given separator.
func (s Sample) Split(separator byte) Table {
	text := s.Text[len(ExcelSeparator.Find(s.Text)):]
	// The sample can end in the middle of a row, which would seem to lack fields.
	if end := bytes.LastIndexByte(text, '\n'); !s.Whole && end >= 0 {
		text = text[:end]
	}
	r := csv.NewReader(bytes.NewReader(text))
	r.Comma = rune(separator)
	r.LazyQuotes = true
	r.FieldsPerRecord = -1
	t := Table{Separator: separator}
	for row, err := r.Read(); err == nil && len(t.Rows) < SampleRows; row, err = r.Read() {
		if !IsEmptyRow([]byte(strings.Join(row, ""))) {
			t.Rows = append(t.Rows, row)
		}
	}
	return t
}

// Table returns the sample split at its most likely separator. It reports false, and
// splits at commas, if no separator gives several columns.
func (s Sample) Table() (Table, bool) {
	if m := ExcelSeparator.FindSubmatch(s.Text); m != nil {
		return s.Split(m[1][0]), true
	}
	// The tab comes first, because it hardly ever occurs inside a field, and the space comes last, because it often
	// does. Excel uses the semicolon where the comma is the decimal mark, and sqlite3 uses the vertical bar.
	for _, separator := range []byte("\t,;| ") {
		if bytes.IndexByte(s.Text, separator) < 0 {
			continue
		}
		t := s.Split(separator)
		if len(t.First()) < 2 {
			continue
		}
		// Padding in an aligned table would become part of the keys.
		padded := func(cell string) bool { return cell == "" || cell != strings.TrimSpace(cell) }
		if (separator == '|' || separator == ' ') && slices.ContainsFunc(t.First(), padded) {
			continue
		}
		named := s.Names.Has(t.First(), KeyRole)
		// A header with a key column is proof enough, except with spaces: "key" can be a word in any sentence.
		if named && separator != ' ' || t.mostRows(func(row []string) bool { return len(row) == len(t.First()) }) {
			return t, true
		}
	}
	return s.Split(','), false
}

func (t Table) First() []string {
	if len(t.Rows) == 0 {
		return nil
	}
	return t.Rows[0]
}

// mostRows reports whether f is true for at least 90% of the rows after the first.
func (t Table) mostRows(f func(row []string) bool) bool {
	failed := len(t.Rows[1:]) - celltext.CountFunc(t.Rows[1:], f)
	return failed*RowsPerOutlier < len(t.Rows)
}

func (t Table) Column(i int) (cells []string) {
	for _, row := range t.Rows {
		if i < len(row) {
			cells = append(cells, row[i])
		}
	}
	return cells
}

// UseDecimalPoints rewrites the columns that have decimal commas, and returns them. One number such as 12,5 shows that 1,250 in
// the same column is not over a thousand. A spreadsheet in such a country does not separate its fields by commas.
func (t Table) UseDecimalPoints() (columns []int) {
	if t.Separator == ',' || len(t.Rows) < 2 {
		return nil
	}
	for column := range t.First() {
		cells := t.values(column)
		hasPoint := func(cell string) bool { return Fraction.MatchString(cell) && !celltext.OneDot.MatchString(cell) }
		if !slices.ContainsFunc(cells, celltext.DecimalComma.MatchString) || slices.ContainsFunc(cells, hasPoint) || !t.mostCells(column, amountCell.MatchString) {
			continue
		}
		columns = append(columns, column)
		for _, row := range t.Rows[1:] {
			if column < len(row) {
				row[column] = string(celltext.WithDecimalPoint([]byte(row[column])))
			}
		}
	}
	return columns
}

func IsNumberOrTime(cell string) bool {
	_, err := strconv.ParseFloat(strings.TrimSpace(cell), 64)
	return err == nil || isWeight(cell) || celltext.IsDateTime([]byte(cell))
}

var footer = regexp.MustCompile(`^\((\d+) \pL+\)$|^(\d+) rows? in set\b`)

// StatedRows parses the line below a result: (40 rows) of psql in any language, or 40 rows in set of MySQL.
func StatedRows(line string) (rows int64, isFooter bool) {
	m := footer.FindStringSubmatch(line)
	if m == nil {
		return 0, false
	}
	rows, err := strconv.ParseInt(m[1]+m[2], 10, 64)
	return rows, err == nil
}

// isWeight matches a whole number, a rate or a share.
func isWeight(cell string) bool {
	_, hasUnit, _ := celltext.ParseWeight(cell)
	return hasUnit || celltext.IsCount(cell)
}

// HasHeader guesses whether the first row names the columns. A header contains no number or time,
// and has either a typical column name or a text cell above a numeric column. The exception is a wide table.
func (t Table) HasHeader() bool {
	// Both mistakes matter. A header that is read as data adds a key. Data that is read as a header loses the first
	// row, which is the hot key if the table is sorted by count.
	if slices.ContainsFunc(t.First(), IsNumberOrTime) {
		return len(t.Rows) > 1 && listsPeriods(t.First()) && !slices.ContainsFunc(t.Rows[1:], listsPeriods)
	}
	for i, cell := range t.First() {
		name := ColumnName(cell)
		if r, _ := new(Columns).Role(name); r != Unused || name == "id" || strings.HasSuffix(name, "_id") {
			return true
		}
		if cell != "" && cell != celltext.NullText && len(t.Rows) > 1 &&
			t.mostRows(func(row []string) bool { return i < len(row) && IsNumberOrTime(row[i]) }) {
			return true
		}
	}
	return false
}

func ColumnNumbers(n int) (names []string) {
	for i := range n {
		names = append(names, strconv.Itoa(i+1))
	}
	return names
}

// SuggestColumns continues the request to choose with the flags for the most likely key column. If no column may be the key, it
// says instead which tables are read.
func (t Table) SuggestColumns(choose string) string {
	header := t.First()
	named := t
	if !t.HasHeader() {
		header = ColumnNumbers(len(header))
		named.Rows = slices.Concat([][]string{header}, t.Rows)
	}
	if readErr := named.NoKeyColumn(); readErr != nil {
		return readErr.Problem + "; " + readErr.Fix
	}
	if t.HasHeader() || len(t.Rows) == 0 {
		return choose + ", as in " + Columns{Sample: &t}.Suggest(header, KeyRole)
	}
	key := slices.IndexFunc(header, named.mayBeKey)
	for i, cell := range t.First() {
		if named.mayBeKey(header[i]) && !IsNumberOrTime(cell) && !named.mostCells(i, amountCell.MatchString) && celltext.Distinct(t.Column(i)) > 1 { // A constant column may be the topic.
			key = i
			break
		}
	}
	c := Columns{Key: strconv.Itoa(key + 1)}
	// Distinct keys that are followed by whole numbers, rates or shares look like key,count. The fix must then name the count too, or
	// each key would count once.
	if len(t.First()) == 2 && key == 0 && celltext.Every(t.Column(1), isWeight) && celltext.Distinct(t.Column(0)) == len(t.Rows) {
		c.Count = "2"
	}
	return fmt.Sprintf("%s, as in %s if the first key is %s", choose, c.Flags(), remarks.Quote(t.First()[key]))
}

// MinRows is the fewest rows from which a heuristic concludes that keys do or do not repeat. With a lower value, a
// short list that someone has typed would be doubted by chance.
const MinRows = 20

// FindKey returns the index of the key column in the header, which may be inferred, or -1.
func (t Table) FindKey(c Columns) int {
	if key := c.Find(t.First(), KeyRole); key >= 0 || !t.HasHeader() {
		return key
	}
	t, c, _ = t.JoinTime(c)
	return t.Read(c).Find(t.First(), KeyRole)
}

// CheckKeyList returns an error if a table without a header may be something other than
// key,count[,bytes][,tenant].
func (t Table) CheckKeyList() *remarks.Error {
	var problem, other string
	switch first := t.Column(0); {
	case len(first) < 2:
		return nil
	// Rows such as 0,5120 and 1,4980 are the loads of partitions. As keys, they would be hashed a second time.
	case IsSequence(first):
		problem, other = "the first column counts from 0", "--columns partition=1,count=2"
	case first[0] == "" && len(t.First()) > 2 && IsSequence(first[1:]): // pandas writes ,0,1 above columns without names.
		problem, other = "the first column has the numbers of the rows", "--key 2 --columns count=3"
	// In the trace 1767225600,42, the time would be the key, and the user ID would be its count.
	case celltext.Every(first, celltext.UnixTime.MatchString):
		problem, other = "the first column looks like a time", "--key 2 --columns time=1"
	// In the trace user-7,1767225600, the time would be a count of 1.8 billion records.
	case celltext.Every(t.Column(1), celltext.UnixTime.MatchString):
		problem, other = "the second column looks like a time", "--key 1 --columns time=2"
	// A list of counts has each key once. If keys repeat, the number is more likely a partition or an amount.
	case len(first) >= MinRows && celltext.Distinct(first)*RowsPerOutlier < len(first)*(RowsPerOutlier-1):
		problem, other = "keys repeat, so the second column may not be a count", "--key 1"
	default:
		return nil
	}
	var list Columns
	for i, r := range RoleOrder[:min(len(t.First()), HeaderlessWidth)] {
		*list.Field(r) = strconv.Itoa(i + 1)
	}
	return &remarks.Error{
		Problem: "the table has no header and " + problem,
		Fix:     fmt.Sprintf("name the columns, as in %s or %s", other, list.Flags()),
	}
}

// IsSequence reports whether the cells are the numbers 0 to n-1 in any order.
func IsSequence(cells []string) bool {
	return celltext.Distinct(cells) == len(cells) && celltext.Every(cells, func(cell string) bool {
		n, ok := celltext.ParseUint([]byte(cell))
		return ok && n < int64(len(cells))
	})
}

// TableOr splits the sample at the detected separator if a header, selected columns or a "sep=" line shows that the input
// is a table. Otherwise it uses the given separator, because a line such as a|7 may be a single key.
func (s Sample) TableOr(separator byte) Table {
	t, ok := s.Table()
	if ok && (s.Names.IsSet() || ExcelSeparator.Match(s.Text) || t.HasHeader() && t.FindKey(s.Names) >= 0) {
		return t
	}
	return s.Split(separator)
}

// A Sample is an excerpt, with what the user and the caller have said about its columns.
type Sample struct {
	stream.Excerpt
	NeedsPartitions bool // the caller requires partitions
	Names           Columns
}

// SampleOf returns the start of what a source has not read yet.
func SampleOf(src *stream.Source) Sample { return Sample{Excerpt: src.Peek(stream.SampleSize)} }

// SampleOfText returns a sample that is a whole input.
func SampleOfText(text []byte) Sample {
	return Sample{Excerpt: stream.Excerpt{Text: text, Whole: true}}
}

// SkipExcelSeparator consumes a first line such as "sep=;". The source must have been sampled.
func SkipExcelSeparator(s *stream.Source) { s.Consume(len(ExcelSeparator.Find(s.Window()))) }
