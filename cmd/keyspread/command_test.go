package main

import (
	"io"
	"path/filepath"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats"
	"github.com/keyspread/keyspread/reports/document"
)

// The exit codes that the help promises.
const (
	exitOK          = 0
	exitFailure     = 1
	exitUsage       = 2
	exitCheckFailed = 3
)

func TestKeyFlagSurvivesTheColumnsOfAPlan(t *testing.T) {
	path := filepath.Join(t.TempDir(), "plan.json")
	writeFile(t, path, `{"source": {"path": "a.csv", "flags": {"key": "shop", "columns": "count=n"}}}`)
	var got formats.Columns
	read := command{name: "read", define: func(r *runner) action {
		r.inputFlags()
		return func() (*document.Document, error) {
			source, err := r.readAsPlanned(r.source, path, "b.csv")
			got = source.Options().Files.Columns
			return nil, err
		}
	}}
	root := command{name: "keyspread", subcommands: []command{read}}
	assert.Equal(t, root.run(t.Context(), strings.Fields("read --key user --tenant city"), nil, io.Discard, io.Discard), exitOK)
	assert.Equal(t, got, formats.Columns{Key: "user", Tenant: "city", Count: "n"})
}
