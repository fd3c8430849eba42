package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/urfave/cli/v2"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/partition"
)

var parsedModule map[string]*ast.File

// parseModule returns the syntax of each Go file of the module, apart from tests, by its path. The tests that call it share
// the result, and so must not be parallel.
func parseModule(t *testing.T) map[string]*ast.File {
	t.Helper()
	if parsedModule != nil {
		return parsedModule
	}
	const template = `{{range .GoFiles}}{{$.Dir}}/{{.}}{{"\n"}}{{end}}`
	paths, err := exec.Command("go", "list", "-f", template, "github.com/keyspread/keyspread/...").Output()
	assert.NilError(t, err)
	files := map[string]*ast.File{}
	for line := range strings.Lines(string(paths)) {
		path := strings.TrimSpace(line)
		if path == "" {
			continue
		}
		files[path], err = parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		assert.NilError(t, err)
	}
	parsedModule = files
	return files
}

// lastWord returns the name in an expression without its qualifier, such as Code for finding.Code.
func lastWord(e ast.Expr) string {
	text := types.ExprString(e)
	return text[strings.LastIndex(text, ".")+1:]
}

// declaredCodes finds every constant of type finding.Code in the module. It also returns the names of those that some
// literal gives a severity above a note.
func declaredCodes(t *testing.T) (names map[finding.Code]string, warns map[string]bool) {
	t.Helper()
	names, warns = map[finding.Code]string{}, map[string]bool{}
	for path, file := range parseModule(t) {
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
			Variant: "d", Description: "e", With: "f", Without: "g",
		}
		for _, f := range []finding.Finding{full, {Code: code}} {
			text := words.Sentence(remedy.All, f)
			assert.Check(t, text != "" && !strings.Contains(text, "%!") && !strings.Contains(text, "<key>"), "%s: %q", code, text)
		}
		if warned, inLiteral := warns[name]; warned || !inLiteral {
			assert.Check(t, wordings[code].Advice != "" || wordings[code].Remedies != nil, "%s does not say what to do", code)
		}
	}
}

// Subject and Other hold names, which nearly always come from the input. A string literal there is usually a case of the
// code, which belongs in Variant.
func TestSubjectAndOtherHoldNames(t *testing.T) {
	units := []string{`"ns/op"`, `"allocs/op"`}
	for path, file := range parseModule(t) {
		for node := range ast.Preorder(file) {
			composite, ok := node.(*ast.CompositeLit)
			if !ok {
				continue
			}
			fields := map[string]ast.Expr{}
			for _, element := range composite.Elts {
				if field, ok := element.(*ast.KeyValueExpr); ok {
					fields[lastWord(field.Key)] = field.Value
				}
			}
			isFinding := fields["Code"] != nil
			for _, name := range []string{"Subject", "Other"} {
				text, isLiteral := fields[name].(*ast.BasicLit)
				if isFinding && isLiteral && !slices.Contains(units, text.Value) {
					t.Errorf("%s: %s is %s; declare a finding.Variant instead", path, name, text.Value)
				}
			}
		}
	}
}

// A flag that is only in the text would be offered by commands that lack it, and a misspelt Flag by none.
func TestRemediesDeclareTheirFlags(t *testing.T) {
	flagInText := regexp.MustCompile(`\s--[a-z]`)
	var anyDeclares func(c *cli.Command, flag string) bool
	anyDeclares = func(c *cli.Command, flag string) bool {
		return declares(c, flag) || slices.ContainsFunc(c.Subcommands, func(sub *cli.Command) bool { return anyDeclares(sub, flag) })
	}
	for code, w := range words.All() {
		assert.Check(t, !flagInText.MatchString(w.Advice), "the advice of %s names a flag", code)
		for _, r := range words.Remedies(finding.Finding{Code: code}) {
			owner := builtRoot()
			if path, ours := strings.CutPrefix(r.Command, "keyspread "); ours {
				owner = subcommandOf(owner, strings.Fields(path))
			} else if r.Command != "" {
				continue
			}
			assert.Check(t, r.Flag == "" || anyDeclares(owner, r.Flag), "%s: no command has the flag %s", code, r.Flag)
		}
		for _, r := range w.Remedies {
			assert.Check(t, r.Flag != "" || !flagInText.MatchString(r.Text), "%s: %q does not declare its flag", code, r.Text)
		}
	}
}
