package finding_test

import (
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/partition"
)

func TestErrorHasDetailsButNoName(t *testing.T) {
	f := finding.Finding{
		Code: finding.UnknownName, Severity: finding.Blocker, Count: 3, Value: 0.5, Duration: time.Minute,
		Name: partition.TenantName("acme"), Subject: "orders",
	}
	const want = "blocker: unknown-name (count=3, value=0.5, duration=1m0s, name=<tenant>, subject=orders)"
	for _, verb := range []string{"%v", "%+v", "%s"} {
		assert.Equal(t, fmt.Sprintf(verb, f), want)
	}
}

func TestSeverityReadsNumbers(t *testing.T) {
	var list []finding.Severity
	assert.NilError(t, json.Unmarshal([]byte("[-1, 0, 1]"), &list))
	assert.DeepEqual(t, list, []finding.Severity{finding.Note, finding.Warning, finding.Blocker})
	assert.ErrorContains(t, json.Unmarshal([]byte(`["fatal"]`), &list), `unknown severity "fatal"`)
}

func TestErrorHasUnits(t *testing.T) {
	for want, f := range map[string]finding.Finding{
		"hot-keys-change (value=195.9% of a thread)":     {Code: finding.HotKeysChange, Value: 1.9590403},
		"hidden-bursts (count=64 keys)":                  {Code: finding.HiddenBursts, Count: 64},
		"poll-too-slow (count=5 records, value=333.3 s)": {Code: finding.PollTooSlow, Count: 5, Value: 1000.0 / 3},
	} {
		assert.Error(t, f, "warning: "+want)
	}
}

// The comment of a code says which details the code sets.
func TestEveryDocumentedNumberHasAUnit(t *testing.T) {
	paths, err := filepath.Glob("*.go")
	assert.NilError(t, err)
	number, checked := regexp.MustCompile(`\b(Count|Total|Value|Limit)\b`), 0
	for _, path := range paths {
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.ParseComments)
		assert.NilError(t, err)
		for node := range ast.Preorder(file) {
			spec, ok := node.(*ast.ValueSpec)
			if !ok || fmt.Sprint(spec.Type) != "Code" {
				continue
			}
			code := strings.Trim(spec.Values[0].(*ast.BasicLit).Value, `"`)
			for _, field := range number.FindAllString(spec.Doc.Text(), -1) {
				var f finding.Finding
				assert.NilError(t, json.Unmarshal(fmt.Appendf(nil, `{"code": %q, %q: 7}`, code, field), &f))
				assert.Check(t, !strings.HasSuffix(f.Error(), "=7)"), "%v: add the unit to units.go", f)
				checked++
			}
		}
	}
	assert.Assert(t, checked > 0)
}
