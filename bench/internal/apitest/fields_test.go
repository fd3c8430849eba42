package apitest

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
)

// arguments has the roots of the paths in the errors of functions.
type arguments struct {
	Demand     plan.Demand
	Conditions plan.Conditions
	Topic      partition.Topic
	Traffic    traffic.Traffic
}

// Every path that is spelled out in an error must exist. The tests of each package cover the paths that are assembled.
func TestErrorsNameGoFields(t *testing.T) {
	strategies := []any{strategy.Pool{}}
	for _, kind := range strategy.Kinds() {
		strategies = append(strategies, kind.Default)
	}
	for folder, roots := range map[string][]any{
		".":         {bench.Experiment{}, bench.Change{}, bench.KeyChange{}, bench.PeakOptions{}},
		"placement": {arguments{}},
		"plan":      {arguments{}, plan.Advice{}},
		"strategy":  strategies,
		"traffic":   {traffic.Traffic{}, traffic.KeySpace{}, traffic.Timeline{}},
	} {
		paths := blamedPaths(t, folder)
		assert.Check(t, len(paths) > 0, folder)
		for _, path := range paths {
			exists := func(root any) bool { return resolves(reflect.TypeOf(root), path) }
			assert.Check(t, slices.ContainsFunc(roots, exists), "an error in %q names %s, which is no field", folder, path)
		}
	}
}

// pathArguments is the number of leading arguments that are paths.
var pathArguments = map[string]int{
	"finding.Invalid": 1, "finding.Within": 1, "finding.Conflict": 2, "finding.Exclusive": 2,
	"checkEnum": 1, "checkRate": 1, "checkHotRate": 1, "checkSize": 1, "checkDistribution": 1, "sumUpTo": 1,
}

// blamedPaths returns the literal paths in the errors of a package, except for the names of parameters.
func blamedPaths(t *testing.T, folder string) (paths []string) {
	files, _ := filepath.Glob(filepath.Join("../..", folder, "*.go"))
	for _, name := range files {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
		assert.NilError(t, err)
		var parameters []string
		for node := range ast.Preorder(file) {
			switch node := node.(type) {
			case *ast.FuncDecl:
				parameters = []string{""}
				for _, field := range node.Type.Params.List {
					for _, name := range field.Names {
						parameters = append(parameters, name.Name)
					}
				}
			case *ast.CallExpr:
				for _, argument := range node.Args[:pathArguments[types.ExprString(node.Fun)]] {
					if call, ok := argument.(*ast.CallExpr); ok && types.ExprString(call.Fun) == "fmt.Sprintf" {
						argument = call.Args[0]
					}
					path, err := strconv.Unquote(types.ExprString(argument))
					if err == nil && !strings.Contains(path, "%s") && !slices.Contains(parameters, path) {
						paths = append(paths, path)
					}
				}
			}
		}
	}
	return paths
}

// resolves reports whether a path leads from t through exported fields.
func resolves(t reflect.Type, path string) bool {
	for step := range strings.SplitSeq(path, ".") {
		if t.Kind() == reflect.Pointer {
			t = t.Elem()
		}
		if t == reflect.TypeFor[traffic.Sizes]() { // Only this implementation has fields.
			t = reflect.TypeFor[traffic.UniformSizes]()
		}
		if t.Kind() != reflect.Struct {
			return false
		}
		name, _, indexed := strings.Cut(step, "[")
		field, found := t.FieldByName(name)
		if !found || !field.IsExported() || indexed && field.Type.Kind() != reflect.Slice {
			return false
		}
		if t = field.Type; indexed {
			t = t.Elem()
		}
	}
	return true
}
