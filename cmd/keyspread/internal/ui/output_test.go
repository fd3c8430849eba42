package ui

import (
	"io"
	"path/filepath"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/reports"
)

func emit(o Writer, d reports.Document) (stderr string, err error) {
	var b strings.Builder
	o.Stdout = io.Discard
	o.Console = NewConsole(&b, "keyspread")
	err = o.Emit(&d)
	return b.String(), err
}

func TestFailedCheck(t *testing.T) {
	d := reports.Document{Checks: []reports.Check{{Subject: "orders", Rule: "skew", Status: reports.Failed, Message: "2.5"}}}
	_, err := emit(Writer{Format: reports.Text}, d)
	assert.Equal(t, exit.Code(err), exit.CheckFailed)
	assert.Assert(t, !strings.Contains(err.Error(), "orders"), "the screen has the failure already")

	_, err = emit(Writer{Format: reports.Text, Path: filepath.Join(t.TempDir(), "out.txt")}, d)
	assert.ErrorContains(t, err, "orders: skew: 2.5")

	_, err = emit(Writer{Format: reports.Text, WarnOnly: true}, d)
	assert.NilError(t, err)
}

func TestBlockerFailsOnlyADecision(t *testing.T) {
	d := reports.Document{Findings: []reports.Finding{{Severity: finding.Blocker, Text: "Doubt."}}}
	_, err := emit(Writer{Format: reports.Text}, d)
	assert.NilError(t, err)
	_, err = emit(Writer{Format: reports.Text, Decides: true}, d)
	assert.Equal(t, exit.Code(err), exit.CheckFailed)
}

func TestWarningsOfJSONReachTheTerminal(t *testing.T) {
	d := reports.Document{
		Result:   struct{ Keys int }{1},
		Findings: []reports.Finding{{Severity: finding.Warning, Text: "Risk."}, {Severity: finding.Note, Text: "Detail."}},
	}
	for format, want := range map[reports.Format]string{reports.JSON: "keyspread: warning: Risk.\n", reports.Text: ""} {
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
	assert.DeepEqual(t, FigureNames([]*reports.Chart{{Name: "../a/b"}, {Name: "A b"}}), []string{"a-b", "A-b-2"})
}
