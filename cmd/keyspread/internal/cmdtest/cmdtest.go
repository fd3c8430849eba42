// Package cmdtest lets the tests of a feature run its request without the command, and compare the words of its result
// with a golden file. Only tests import it.
package cmdtest

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"
	"gotest.tools/v3/golden"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/reports/document"
)

// Reader returns a reader as a command without flags has it. The builder receives the remarks for standard error.
func Reader(t testing.TB, stdin string) (*input.Reader, *strings.Builder) {
	stderr := new(strings.Builder)
	o := input.Options{Seed: 1}
	o.Topics.Enabled = true
	o.Topics.Connection.Timeout = 30 * time.Second
	return input.NewReader(t.Context(), strings.NewReader(stdin), ui.NewConsole(stderr, "keyspread"), o), stderr
}

// File writes a file into a temporary directory, and returns its path.
func File(t testing.TB, name, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	assert.NilError(t, os.WriteFile(path, []byte(text), 0o644))
	return path
}

// Golden fails the test unless the text equals the file testdata/NAME.golden, which make golden writes.
func Golden(t *testing.T, name, text string) {
	t.Helper()
	golden.Assert(t, text, name+".golden")
}

// Encode returns a document in one format.
func Encode(t testing.TB, format document.Format, d *document.Document) string {
	t.Helper()
	var b strings.Builder
	assert.NilError(t, document.Encode(&b, format, d))
	return b.String()
}

// Transcript returns all that a document says in any format but JSON: its verbose text, the start of its CSV, and its
// checks, charts, benchmarks and gauges as values. Drawing the charts would take a hundred times as long.
func Transcript(t testing.TB, d *document.Document) string {
	t.Helper()
	verbose := *d
	verbose.Verbose = true
	var b strings.Builder
	fmt.Fprintf(&b, "# %s\n%s", d.Title, Encode(t, document.Text, &verbose))
	if d.Rows != nil {
		lines := strings.SplitAfter(Encode(t, document.CSV, d), "\n")
		fmt.Fprintf(&b, "CSV of %d lines:\n%s", len(lines)-1, strings.Join(lines[:min(len(lines), 1+shownItems)], ""))
	}
	addEach(&b, "check", d.Checks)
	addEach(&b, "chart", d.AllCharts())
	addEach(&b, "benchmark", d.Benchmarks)
	addEach(&b, "gauge", d.Gauges)
	return b.String()
}

func addEach[T any](b *strings.Builder, noun string, items []T) {
	for _, item := range items {
		fmt.Fprintf(b, "%s %s\n", noun, Dump(item))
	}
}

// shownItems keeps a golden file short enough to be read. A mistake in a loop nearly always shows in its first items,
// in its last item or in their number.
const shownItems = 3

// Dump returns the exported fields of a value on one line, without those that are zero. Of a long list, it shows
// the first items and the last. Numbers have four digits, which are the same on every processor.
func Dump(value any) string { return dump(reflect.ValueOf(value)) }

func dump(v reflect.Value) string {
	var parts []string
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		return dump(v.Elem())
	case reflect.Invalid:
		return "nil"
	case reflect.Float64:
		return fmt.Sprintf("%.4g", v.Float())
	case reflect.Struct:
		for field, value := range v.Fields() {
			if field.IsExported() && !value.IsZero() {
				parts = append(parts, field.Name+":"+dump(value))
			}
		}
		return "{" + strings.Join(parts, " ") + "}"
	case reflect.Slice, reflect.Array:
		for i := range v.Len() {
			parts = append(parts, dump(v.Index(i)))
		}
		if n := len(parts); n > 3*shownItems {
			parts = append(parts[:shownItems], fmt.Sprintf("(%d more)", n-shownItems-1), parts[n-1])
		}
		return "[" + strings.Join(parts, " ") + "]"
	case reflect.String:
		return fmt.Sprintf("%q", v.String())
	}
	return fmt.Sprint(v)
}

// Fails fails the test unless an error has an exit code and contains a text.
func Fails(t testing.TB, err error, code int, text string) {
	t.Helper()
	if assert.Check(t, is.ErrorContains(err, text)) {
		assert.Check(t, exit.Code(err) == code, "exit code %d, want %d: %v", exit.Code(err), code, err)
	}
}
