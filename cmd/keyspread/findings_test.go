package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/partition"
)

// declaredCodes finds every constant of type finding.Code in the module. It also returns the names of those that some
// literal gives a severity above a note.
func declaredCodes(t *testing.T) (names map[finding.Code]string, warns map[string]bool) {
	t.Helper()
	const template = `{{range .GoFiles}}{{$.Dir}}/{{.}}{{"\n"}}{{end}}`
	files, err := exec.Command("go", "list", "-f", template, "github.com/keyspread/keyspread/...").Output()
	assert.NilError(t, err)
	names, warns = map[finding.Code]string{}, map[string]bool{}
	lastWord := func(e ast.Expr) string {
		text := types.ExprString(e)
		return text[strings.LastIndex(text, ".")+1:]
	}
	for path := range strings.Lines(string(files)) {
		if strings.TrimSpace(path) == "" {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), strings.TrimSpace(path), nil, parser.SkipObjectResolution)
		assert.NilError(t, err)
		for node := range ast.Preorder(file) {
			switch n := node.(type) {
			case *ast.ValueSpec:
				if n.Type == nil || lastWord(n.Type) != "Code" || n.Values == nil {
					continue
				}
				code, err := strconv.Unquote(types.ExprString(n.Values[0]))
				assert.NilError(t, err, path)
				assert.Equal(t, names[finding.Code(code)], "", "two constants have the code %s", code)
				names[finding.Code(code)] = n.Names[0].Name
			case *ast.CompositeLit:
				fields := map[string]string{}
				for _, element := range n.Elts {
					if field, ok := element.(*ast.KeyValueExpr); ok {
						fields[lastWord(field.Key)] = lastWord(field.Value)
					}
				}
				warns[fields["Code"]] = warns[fields["Code"]] || fields["Severity"] != "Note"
			}
		}
	}
	return names, warns
}

func TestEveryCodeHasASentence(t *testing.T) {
	names, warns := declaredCodes(t)
	wordings := maps.Collect(words.All())
	assert.DeepEqual(t, slices.Sorted(maps.Keys(wordings)), slices.Sorted(maps.Keys(names)))
	for code, name := range names {
		full := finding.Finding{
			Code: code, Count: 2, Total: 3, Value: 0.5, Limit: 0.8, Partition: 1, Partitions: 12, Duration: time.Minute,
			Time: time.Unix(1e9, 0), Name: partition.KeyName("a"), Subject: "b", Other: "c",
		}
		for _, f := range []finding.Finding{full, {Code: code}} {
			text := words.Sentence(f)
			assert.Check(t, text != "" && !strings.Contains(text, "%!") && !strings.Contains(text, "<key>"), "%s: %q", code, text)
		}
		if warned, inLiteral := warns[name]; warned || !inLiteral {
			assert.Check(t, wordings[code].Remedy != "", "%s does not say what to do", code)
		}
	}
}
