// Command longtests prints the arguments with which go test runs only the tests that a quick run skips or makes smaller.
// "make test" has run all other tests in full, so "make test-long" need not run them again.
//
//	longtests MODULE_DIRECTORY
//
// A test is long if it can reach a name such as testmode.Quick through the test files of its package, or through a package of test
// helpers such as servertest. The search follows names and ignores types. So it can take a quick test for a long one,
// which only costs time, but not the reverse.
package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"log"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// A goPackage has some fields of "go list -json".
type goPackage struct {
	ImportPath, Name, Dir              string
	GoFiles, TestGoFiles, XTestGoFiles []string
}

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: longtests MODULE_DIRECTORY")
	}
	args, err := arguments(os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(strings.Join(args, " "))
}

// arguments returns the flag -run, and the packages that have long tests.
func arguments(module string) ([]string, error) {
	packages, err := list(module)
	if err != nil {
		return nil, err
	}
	// A property test has a fifth of its cases in a quick run.
	sizeAware := map[string]bool{
		".Quick": true, ".SkipUnlessLong": true, ".LongAndConcurrent": true, ".BySize": true, ".FirstIfQuick": true, "rapid": true,
	}
	for _, p := range packages {
		for _, file := range p.GoFiles {
			source, err := os.ReadFile(filepath.Join(p.Dir, file))
			if err != nil {
				return nil, err
			}
			if bytes.Contains(source, []byte("testrun.Quick(")) {
				sizeAware[p.Name] = true
			}
		}
	}
	var tests, paths []string
	for _, p := range packages {
		files := slices.Concat(p.TestGoFiles, p.XTestGoFiles)
		if sizeAware[p.Name] { // The tests of a helper package call it without its name.
			files = append(files, p.GoFiles...)
		}
		mentions, err := readMentions(p.Dir, files)
		if err != nil {
			return nil, err
		}
		if long := longTests(mentions, sizeAware); long != nil {
			tests = append(tests, long...)
			paths = append(paths, p.ImportPath)
		}
	}
	slices.Sort(tests)
	return append([]string{"-run=^(" + strings.Join(slices.Compact(tests), "|") + ")$"}, paths...), nil
}

func list(module string) (packages []goPackage, err error) {
	cmd := exec.Command("go", "list", "-C", module, "-json=ImportPath,Name,Dir,GoFiles,TestGoFiles,XTestGoFiles", "./...")
	cmd.Stderr = os.Stderr
	output, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w", err)
	}
	for decoder := json.NewDecoder(bytes.NewReader(output)); decoder.More(); {
		var p goPackage
		if err := decoder.Decode(&p); err != nil {
			return nil, err
		}
		packages = append(packages, p)
	}
	return packages, nil
}

// readMentions returns the names that each function, method and variable in some files mentions. The name of a method
// starts with a dot, which keeps the method apart from a function of the same name.
func readMentions(dir string, files []string) (map[string][]string, error) {
	mentions := map[string][]string{}
	add := func(name string, declaration ast.Node) {
		for node := range ast.Preorder(declaration) {
			switch node := node.(type) {
			case *ast.Ident:
				mentions[name] = append(mentions[name], node.Name)
			case *ast.SelectorExpr:
				mentions[name] = append(mentions[name], "."+node.Sel.Name)
			}
		}
	}
	for _, name := range files {
		file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		ast.Inspect(file, func(node ast.Node) bool {
			switch node := node.(type) {
			case *ast.FuncDecl:
				if node.Recv != nil {
					add("."+node.Name.Name, node)
				} else {
					add(node.Name.Name, node)
				}
				return false // Its local variables are part of the function.
			case *ast.ValueSpec:
				for _, name := range node.Names {
					add(name.Name, node)
				}
			}
			return true
		})
	}
	return mentions, nil
}

var testName = regexp.MustCompile(`^(Test|Fuzz|Example)`)

// longTests returns the tests that mention a size-aware name, directly or through other declarations.
func longTests(mentions map[string][]string, sizeAware map[string]bool) (tests []string) {
	long := maps.Clone(sizeAware)
	for grown := true; grown; {
		grown = false
		for name, mentioned := range mentions {
			if !long[name] && slices.ContainsFunc(mentioned, func(other string) bool { return long[other] }) {
				long[name] = true
				grown = true
			}
		}
	}
	affectsAll := long["TestMain"] || long["init"] // These can set a variable that any test reads.
	for name := range mentions {
		if testName.MatchString(name) && (long[name] || affectsAll) {
			tests = append(tests, name)
		}
	}
	return tests
}
