package document

import (
	"errors"
	"fmt"
	"io"
	"math"
	"strings"
	"testing"

	"github.com/jedib0t/go-pretty/v6/text"
	"gotest.tools/v3/assert"
	"gotest.tools/v3/golden"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/units"
)

func encode(t *testing.T, f Format, d *Document) string {
	t.Helper()
	var b strings.Builder
	if err := Encode(&b, f, d); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

// hostileDocument has markup and control characters in every field.
func hostileDocument() *Document {
	const s = "=a|<b>\x1b[31m\n::c,100%"
	d := &Document{
		Title: s, Summary: []string{s}, Facts: []Fact{{s, s}}, Notes: []string{s}, Details: []string{s}, Basis: s,
		Verbose: true, Result: map[string]string{"a": s},
		Findings:   []Finding{{Code: "code", Severity: finding.Warning, Text: s}, {Code: "code", Severity: finding.Note, Text: s}},
		Charts:     []*Chart{{Title: s, Link: "my figures/(a).svg"}},
		Benchmarks: []Benchmark{{s, []BenchmarkValue{{"imbalance", "lower", 1.25}}}},
		Checks:     []Check{{s, "a", Passed, s, s, 1}, {s, "b", Failed, s, s, 2}, {"other", "c", Warning, s, "", 0}},
	}
	t := d.Table(s)
	for _, value := range []any{int64(math.MaxInt64), 2.0, Interval{2, 1, 3}, nil} {
		t.Add(Cell{Column: s, Value: s}, Cell{Column: "n", Value: value, Unit: units.KindCount}, Cell{Column: "unknown"})
	}
	d.Rows = t.Each
	return d
}

var errFull = errors.New("disk full")

func TestEncoders(t *testing.T) {
	reader, broken := io.Pipe()
	reader.CloseWithError(errFull)
	for format := range encoders {
		got := encode(t, format, hostileDocument())
		golden.Assert(t, got, "hostile."+string(format))
		if strings.Contains(got, "\x1b") {
			t.Errorf("%s output contains an escape character", format)
		}
		if err := Encode(broken, format, hostileDocument()); !errors.Is(err, errFull) {
			t.Errorf("%s: got %v, want the writer's error", format, err)
		}
	}
}

func TestWideTableKeepsEveryValue(t *testing.T) {
	var d Document
	row := Row{{Column: "name", Value: strings.Repeat("日本語 ", 30) + "x"}}
	for i := range 40 {
		row = append(row, Cell{Column: fmt.Sprint("column ", i), Value: int64(100 + i), Unit: units.KindCount})
	}
	d.Table("").Add(row...)
	got := encode(t, Text, &d)
	if width := text.LongestLineLen(got); width > lineWidth {
		t.Errorf("the output is %d columns wide:\n%s", width, got)
	}
	for _, c := range row[1:] {
		if strings.Count(got, c.String()) != 1 {
			t.Errorf("want %s exactly once:\n%s", c, got)
		}
	}
}

func TestStreamedTable(t *testing.T) {
	const rows = pageRows + 1
	var failure error
	table := &Table{Stream: func(add func(...Cell) bool) error {
		for range rows {
			add(Cell{Column: "key", Value: "x"})
		}
		return failure
	}}
	d := &Document{Tables: []*Table{table}, Rows: table.Each}
	for _, format := range []Format{Text, Markdown, CSV} {
		failure = nil
		if got := strings.Count(encode(t, format, d), "x"); got != rows {
			t.Errorf("%s: got %d rows, want %d", format, got, rows)
		}
		failure = errFull
		if err := Encode(io.Discard, format, d); !errors.Is(err, errFull) {
			t.Errorf("%s: got %v, want the source's error", format, err)
		}
	}
}

func TestChartWithNothingToShowIsLeftOut(t *testing.T) {
	for x, want := range []int{0, 3} {
		var d Document
		d.AddChart(&Chart{Lines: []Line{{Points: []Point{{1, 3}, {2, 3 + float64(x)}}}}})
		d.AddChart(&Chart{Dots: []Dot{{}, {Value: float64(x)}}})
		d.AddChart(&Chart{HeatMap: &HeatMap{Cells: []HeatCell{{Column: x, Value: 5}}}})
		assert.Equal(t, len(d.Charts), want)
	}
}
