package convert

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats/celltext"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats/remarks"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats/stream"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats/tabular"
)

// This file tells the forms of a table that is one JSON value from each other, and from a single record.

var (
	lenient = []jsontext.Options{jsontext.AllowInvalidUTF8(true), jsontext.AllowDuplicateNames(true)}
	// wrapper matches the start of {"data": [{…}, …]}, as APIs answer.
	wrapper = regexp.MustCompile(`^\s*\{\s*"\w+"\s*:\s*\[\s*[\[{]`)
)

// IsJSONDocument reports whether an input is a table in one JSON value. Several values are records, or keys that are written as JSON.
func IsJSONDocument(start stream.Excerpt) bool {
	d := jsontext.NewDecoder(bytes.NewReader(start.Text), lenient...)
	kind := d.PeekKind()
	if kind != '[' && kind != '{' {
		return false
	}
	// A damaged array gets the error of this format, and not that of another.
	if err := d.SkipValue(); err == nil && d.PeekKind() != 0 || err != nil && !errors.Is(err, io.ErrUnexpectedEOF) && !arrayOfObjects.Match(start.Text) {
		return false
	}
	if kind == '[' || wrapper.Match(start.Text) || IsFrame(start) {
		return true
	}
	// A single record has a key or is flat, and a key that is written as JSON has only one member.
	names, kinds := firstMembers(start)
	isNested := slices.Contains(kinds, '{') || slices.Contains(kinds, '[')
	return tabular.FindName(names, remarks.KeyColumn) < 0 && !tabular.SeriesLine.Match(start.Text) &&
		(isNested || len(names) > 1 && objectHeader(start) != nil)
}

// startsWithRecord reports whether an input has several objects.
func startsWithRecord(start stream.Excerpt) bool {
	d := jsontext.NewDecoder(bytes.NewReader(start.Text), lenient...)
	return d.PeekKind() == '{' && d.SkipValue() == nil && d.PeekKind() == '{'
}

// firstMembers returns the names of the members at the start of an object, and the kinds of their values. A quoted count is a number.
func firstMembers(start stream.Excerpt) (names []string, kinds []jsontext.Kind) {
	d := jsontext.NewDecoder(bytes.NewReader(start.Text), lenient...)
	_, _ = d.ReadToken() // the brace
	for err := error(nil); err == nil && d.PeekKind() == '"'; {
		var name jsontext.Token
		if name, err = d.ReadToken(); err == nil {
			names = append(names, name.String())
			kinds = append(kinds, d.PeekKind())
			var value jsontext.Value
			if value, err = d.ReadValue(); err == nil && celltext.IsCount(strings.Trim(string(value), `"`)) {
				kinds[len(kinds)-1] = '0'
			}
		}
	}
	return names, kinds
}

// objectHeader returns the header for an object with a row in each member, or nil if the members are neither numbered nor counts.
func objectHeader(start stream.Excerpt) []string {
	switch names, kinds := firstMembers(start); {
	case len(names) > 1 && names[0] == "0" && names[1] == "1": // These may number the rows of a list of IDs, or partitions.
		return []string{"index", "value"}
	case 2*len(slices.DeleteFunc(kinds, func(k jsontext.Kind) bool { return k == '0' })) >= len(names):
		return nil
	}
	return []string{remarks.KeyColumn, remarks.CountColumn}
}

// noTable returns the error for an object of another form. One with a list and further members could be only the first page.
func noTable() *remarks.Error {
	return &remarks.Error{
		Problem: "the object is not a table, or has more than its rows",
		Fix:     `select the rows, as with jq .data, or write them like [{"key": "acme", "count": 900}] or {"acme": 900, "globex": 40}`,
	}
}

var arrayOfObjects = regexp.MustCompile(`^\s*\[\s*\{\s*"`)

// rowsOfObjects matches the start of a document whose rows are objects.
var rowsOfObjects = regexp.MustCompile(`^\s*(\{\s*"\w+"\s*:\s*)?\[\s*\{`)
