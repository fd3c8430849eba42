package keyspread_test

import (
	"go/ast"
	"go/doc"
	"go/doc/comment"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"testing"

	"gotest.tools/v3/assert"
)

func readDocumentation(t *testing.T, dir string) *doc.Package {
	t.Helper()
	paths, err := filepath.Glob(dir + "/*.go")
	assert.NilError(t, err)
	positions := token.NewFileSet()
	var files []*ast.File
	for _, path := range paths {
		file, err := parser.ParseFile(positions, path, nil, parser.ParseComments)
		assert.NilError(t, err)
		files = append(files, file)
	}
	p, err := doc.NewFromFiles(positions, files, dir)
	assert.NilError(t, err)
	return p
}

// A link to a name that was removed or unexported silently becomes plain text.
func TestFrontPagesListTheFirstCalls(t *testing.T) {
	for _, dir := range []string{
		"bench", "bench/plan", "bench/traffic", "partition", "partition/keytable", "partition/routers", "salting", "tenancy",
	} {
		p := readDocumentation(t, dir)
		blocks := p.Parser().Parse(p.Doc).Content
		first := slices.IndexFunc(blocks, func(b comment.Block) bool {
			_, isList := b.(*comment.List)
			return isList
		})
		assert.Assert(t, first >= 0, "%s lists no calls", dir)
		for _, item := range blocks[first].(*comment.List).Items {
			start := item.Content[0].(*comment.Paragraph).Text[0]
			_, isLink := start.(*comment.DocLink)
			assert.Check(t, isLink, "%s: %q does not start with an exported name", dir, start)
		}
	}
}

// A Go engineer opens package partition first, and must find the mapping of a key on one screen.
func TestPartitionIsSmall(t *testing.T) {
	p := readDocumentation(t, "partition")
	listed := len(p.Types) + len(p.Funcs) // Constructors are listed under their types.
	assert.Check(t, listed <= 30, "package partition has %d types and functions; move some to a package of their own", listed)
}
