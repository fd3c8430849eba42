package formats

import (
	"fmt"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats/convert"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats/remarks"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats/stream"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats/tabular"
)

// This file lists the formats that are first converted to CSV or NDJSON, and then detected again.

var workbookFormat = format{
	name: Workbook, extensions: []string{".xlsx"}, title: "an Excel workbook", columns: true,
	sniff: func(s tabular.Sample) (string, bool) { return "because it is a zip file", convert.IsZip(s.Excerpt) },
	convert: func(src *stream.Source, in *collector) (string, error) {
		unused, err := convert.Workbook(src, in.given.Memory)
		if len(unused) > 0 {
			in.log.Note(fmt.Sprintf("%s: not using the sheets without a table, %s", in.log.Name, tabular.QuoteList(unused, 4)))
		}
		return ".csv", err
	},
}

var drawnFormat = format{
	name: Drawn, title: "a table of psql, MySQL or Markdown", columns: true,
	sniff:   func(s tabular.Sample) (string, bool) { return "because of its rules", convert.IsDrawn(s.Excerpt) },
	convert: func(src *stream.Source, _ *collector) (string, error) { return ".csv", convert.Drawn(src) },
}

var jsonDocumentFormat = format{
	name: JSONDocument, title: "a JSON array or object", columns: true,
	sniff: func(s tabular.Sample) (string, bool) {
		return "because it is one JSON value", convert.IsJSONDocument(s.Excerpt)
	},
	convert: func(src *stream.Source, in *collector) (string, error) {
		isNDJSON, err := convert.JSONDocument(src, in.given.Memory)
		if isNDJSON {
			return ".ndjson", err
		}
		return ".csv", err
	},
}

// A conversion says how the lines that are read relate to those of the user's file.
type conversion struct {
	hasColumns bool // their bytes do not
	header     int  // the line of the header of a table that is unpivoted
	perLine    int  // the lines that each later line has become
}

// relocate moves an error from the converted text to the user's file.
func (c conversion) relocate(err *remarks.Error) {
	if c.hasColumns {
		err.Column = 0
	}
	if c.perLine > 0 && err.Line > c.header {
		err.Line = c.header + 1 + (err.Line-c.header-1)/c.perLine
	}
}

// unpivot gives a table whose header has keys or times a row for each cell. It reports whether the table is one.
func (in *collector) unpivot(src *stream.Source) bool {
	t, _ := in.sampleOf(src).Table()
	p, ok := t.FindPivot(in.columns.selected)
	if !ok || in.counter.onSample != nil {
		return false
	}
	in.columns.selected = in.columns.selected.Resolve(t.First()) // The columns get other positions.
	convert.Unpivot(src, p)
	in.conversion = conversion{hasColumns: true, header: src.Line, perLine: len(p.Labels)}
	what := "times"
	if p.HasKeys {
		what, in.columns.selected.Count = "keys", p.Header[1]
	}
	if p.Unused != nil {
		what += ", without using " + tabular.QuoteList(p.Unused, 4)
	}
	in.log.Note(fmt.Sprintf("%s: reading the names of %d columns as %s", in.log.Name, len(p.Labels), what))
	return true
}
