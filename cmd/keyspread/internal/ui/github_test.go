package ui

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/reports/document"
)

func TestAnnotationPaths(t *testing.T) {
	for name, c := range map[string]struct{ repositories, directory, file, want string }{
		"root":              {".", ".", "./topics/a.yaml", "topics/a.yaml"},
		"working directory": {".", "shop", "topics/a.yaml", "shop/topics/a.yaml"},
		"parent":            {".", "shop", "../topics/a.yaml", "topics/a.yaml"},
		"checkout path":     {"main", "main/shop", "a.yaml", "shop/a.yaml"},
		"from above":        {"main", ".", "main/a.yaml", "a.yaml"},
		"absolute":          {"main", ".", "WORKSPACE/main/a.yaml", "a.yaml"},
		"submodule":         {". shop", "shop", "a.yaml", "shop/a.yaml"},
		"without git":       {"", "shop", "a.yaml", "shop/a.yaml"},
		"outside":           {".", ".", "../a.yaml", "../a.yaml"},
	} {
		t.Run(name, func(t *testing.T) {
			workspace := t.TempDir()
			t.Setenv("GITHUB_WORKSPACE", workspace)
			t.Setenv("GITHUB_STEP_SUMMARY", "")
			for repository := range strings.FieldsSeq(c.repositories) {
				assert.NilError(t, os.MkdirAll(filepath.Join(workspace, repository, ".git"), 0o755))
			}
			assert.NilError(t, os.MkdirAll(filepath.Join(workspace, c.directory), 0o755))
			t.Chdir(filepath.Join(workspace, c.directory))

			file := strings.Replace(c.file, "WORKSPACE", workspace, 1)
			checks := []document.Check{{Subject: "orders", Rule: "skew", Status: document.Warning, File: file, Line: 3}}
			stderr, err := emit(Writer{Format: document.Text, GitHub: true}, document.Document{Checks: checks})
			assert.NilError(t, err)
			assert.Check(t, cmp.Contains(stderr, "::warning file="+c.want+",line=3,"))
			assert.Equal(t, checks[0].File, file, "other output keeps the path that the user gave")
		})
	}
}
