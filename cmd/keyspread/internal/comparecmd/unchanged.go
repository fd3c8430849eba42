package comparecmd

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// A dependency has the fields of "go list -json" that say which files can affect a test binary.
type dependency struct {
	ImportPath, Dir              string
	Imports, Deps, EmbedPatterns []string
	Module                       *struct{ Main bool }
}

// unaffected returns the packages whose benchmarks cannot depend on any of the changed Go and Markdown files. The paths of
// those files are relative to the top of the tree.
//
// Comparing the test binaries would not do, because each has the path of its tree. With -trimpath they would be equal,
// but a benchmark that finds its data through runtime.Caller would fail.
func (t *tree) unaffected(ctx context.Context, changed []string) (packages []*testPackage, err error) {
	if t.packages == nil {
		return nil, nil
	}
	known, err := t.dependencies(ctx)
	if err != nil {
		return nil, err
	}
	for _, p := range t.packages {
		binary := known[p.ImportPath+".test"]
		if binary == nil { // The package has no valid tests, which its build will report.
			continue
		}
		affects := func(file string) bool {
			file = filepath.Join(t.root, file)
			// A benchmark runs in the directory of its package, so it may read any file there.
			return isWithin(binary.Dir, file) ||
				slices.ContainsFunc(binary.Deps, func(path string) bool { return known[path].uses(file) })
		}
		if !slices.ContainsFunc(changed, affects) {
			packages = append(packages, p)
		}
	}
	return packages, nil
}

// mayAffectAnything is true for a file that is neither Go source nor documentation, such as go.mod or a file of settings.
// There is no telling which benchmarks read it.
func mayAffectAnything(file string) bool {
	isData := slices.Contains(strings.Split(file, "/"), "testdata")
	return isData || !strings.HasSuffix(file, ".go") && !strings.HasSuffix(file, ".md")
}

// uses reports whether a Go or Markdown file can change what the package does for those that import it.
func (d *dependency) uses(file string) bool {
	isSource := strings.HasSuffix(file, ".go") && !strings.HasSuffix(file, "_test.go")
	switch {
	case d == nil:
		return true
	case d.EmbedPatterns != nil && isWithin(d.Dir, file):
		return true
	case d.Module != nil && d.Module.Main && slices.Contains(d.Imports, "os/exec"):
		return isSource // It may build and run any program of the repository.
	}
	return isSource && filepath.Dir(file) == d.Dir
}

// dependencies returns the test binaries of the tree's packages, and all that those import, by import path.
func (t *tree) dependencies(ctx context.Context) (map[string]*dependency, error) {
	args := []string{"list", "-deps", "-test", "-json=ImportPath,Dir,Imports,Deps,EmbedPatterns,Module"}
	for _, p := range t.packages {
		args = append(args, p.ImportPath)
	}
	output, err := t.runGo(ctx, args...)
	if err != nil {
		return nil, err
	}
	known := map[string]*dependency{}
	for decoder := json.NewDecoder(bytes.NewReader(output)); decoder.More(); {
		d := new(dependency)
		if err := decoder.Decode(d); err != nil {
			return nil, fmt.Errorf("read the output of go list: %w", err)
		}
		if d.Dir, err = filepath.EvalSymlinks(d.Dir); err != nil {
			return nil, err
		}
		known[d.ImportPath] = d
	}
	return known, nil
}

var benchmarkFunction = regexp.MustCompile(`(?m)^func (Benchmark\w*)`)

// selectsIn reports whether the job would have run a function of a package that is skipped. Without this, any skipped
// package would hide a mistyped pattern.
func (j *job) selectsIn(p *testPackage) bool {
	if p.ImportPath != j.path {
		return false
	}
	for _, file := range slices.Concat(p.TestGoFiles, p.XTestGoFiles) {
		source, _ := os.ReadFile(filepath.Join(p.Dir, file)) // The go command has just read it.
		for _, function := range benchmarkFunction.FindAllSubmatch(source, -1) {
			if selectsFunction(j.pattern, string(function[1])) {
				return true
			}
		}
	}
	return false
}

// selectsFunction reports whether a pattern for go test -bench selects a function. Package testing cuts a pattern at each
// "|" and "/" outside of brackets, which are the places where the text before is a whole regular expression.
func selectsFunction(pattern, function string) bool {
	start, isTopLevel := 0, true
	for i, r := range pattern + "|" {
		if r != '|' && r != '/' {
			continue
		}
		part, err := regexp.Compile(pattern[start:i])
		if err != nil {
			continue
		}
		if isTopLevel && part.MatchString(function) {
			return true
		}
		start, isTopLevel = i+1, r == '|'
	}
	return false
}

func isWithin(dir, file string) bool {
	path, err := filepath.Rel(dir, file)
	return err == nil && filepath.IsLocal(path)
}
