package ui

import (
	"io"
	"path/filepath"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/reports/document"
)

func emit(o Writer, d document.Document) (stderr string, err error) {
	var b strings.Builder
	o.Stdout = io.Discard
	o.Console = NewConsole(&b, "keyspread")
	err = o.Emit(&d)
	return b.String(), err
}

func TestFailedCheck(t *testing.T) {
	d := document.Document{Checks: []document.Check{{Subject: "orders", Rule: "skew", Status: document.Failed, Message: "2.5"}}}
	_, err := emit(Writer{Format: document.Text}, d)
	assert.Equal(t, exit.Code(err), exit.CheckFailed)
	assert.Assert(t, !strings.Contains(err.Error(), "orders"), "the screen has the failure already")

	_, err = emit(Writer{Format: document.Text, Path: filepath.Join(t.TempDir(), "out.txt")}, d)
	assert.ErrorContains(t, err, "orders: skew: 2.5")

	_, err = emit(Writer{Format: document.Text, WarnOnly: true}, d)
	assert.NilError(t, err)
}

func TestBlockerFailsOnlyADecision(t *testing.T) {
	d := document.Document{Findings: []document.Finding{{Severity: finding.Blocker, Text: "Doubt."}}}
	_, err := emit(Writer{Format: document.Text}, d)
	assert.NilError(t, err)
	_, err = emit(Writer{Format: document.Text, Decides: true}, d)
	assert.Equal(t, exit.Code(err), exit.CheckFailed)
}

func TestWarningsOfJSONReachTheTerminal(t *testing.T) {
	d := document.Document{
		Result:   struct{ Keys int }{1},
		Findings: []document.Finding{{Severity: finding.Warning, Text: "Risk."}, {Severity: finding.Note, Text: "Detail."}},
	}
	for format, want := range map[document.Format]string{document.JSON: "keyspread: warning: Risk.\n", document.Text: ""} {
		stderr, err := emit(Writer{Format: format}, d)
		assert.NilError(t, err)
		assert.Equal(t, stderr, want)
	}
}

func TestCheckPath(t *testing.T) {
	dir := t.TempDir()
	for path, want := range map[string]bool{"": true, dir + "/new": true, dir: false, dir + "/missing/new": false} {
		o := Writer{Path: path}
		assert.Equal(t, o.CheckPath() == nil, want, path)
	}
}

func TestNamesAreSafeAndDistinct(t *testing.T) {
	assert.DeepEqual(t, FigureNames([]*document.Chart{{Name: "../a/b"}, {Name: "A b"}}), []string{"a-b", "A-b-2"})
}
