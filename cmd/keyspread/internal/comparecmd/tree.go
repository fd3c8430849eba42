package comparecmd

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"go/version"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
)

// A tree is one version of the source code: the work tree, or a copy of the base commit.
type tree struct {
	name string // for errors, such as "the work tree"
	root string // the top directory of the repository or of the copy, without symbolic links
	dir  string // where the go command runs
	temp string // holds the test binaries, and the temporary files of the go command

	packages []*testPackage // only those that have benchmarks
}

// A testPackage has the fields of "go list -json" that are needed to build and run the benchmarks of a package.
type testPackage struct {
	ImportPath, Dir                           string
	TestGoFiles, XTestGoFiles, InvalidGoFiles []string

	binary string // set by tree.build
}

// list adds the packages with benchmarks that match some patterns, and returns their import paths. If lenient is true, a
// pattern may name a package that does not exist.
func (t *tree) list(ctx context.Context, patterns []string, lenient bool) (paths []string, err error) {
	args := []string{"list", "-json=ImportPath,Dir,TestGoFiles,XTestGoFiles,InvalidGoFiles", fmt.Sprint("-e=", lenient), "--"}
	output, err := t.runGo(ctx, append(args, patterns...)...)
	if err != nil {
		return nil, err
	}
	for decoder := json.NewDecoder(bytes.NewReader(output)); decoder.More(); {
		p := new(testPackage)
		if err := decoder.Decode(p); err != nil {
			return nil, fmt.Errorf("read the output of go list: %w", err)
		}
		if !p.mayHaveBenchmarks() {
			continue
		}
		paths = append(paths, p.ImportPath)
		if t.find(p.ImportPath) == nil {
			t.packages = append(t.packages, p)
		}
	}
	return paths, nil
}

// mayHaveBenchmarks saves the time to link the tests of all other packages. A false "yes" costs only that time, so a
// search of the text is enough. A file that cannot be read or parsed counts as a "yes", so that the build reports it.
func (p *testPackage) mayHaveBenchmarks() bool {
	if p.InvalidGoFiles != nil {
		return true
	}
	return slices.ContainsFunc(slices.Concat(p.TestGoFiles, p.XTestGoFiles), func(file string) bool {
		source, err := os.ReadFile(filepath.Join(p.Dir, file))
		return err != nil || bytes.Contains(source, []byte("Benchmark"))
	})
}

// checkIndependent fails if the tree takes a module from the directory of another tree, as it does if $GOWORK or a
// replace directive has an absolute path. Both trees would then run the same code, and every change would pass.
func (t *tree) checkIndependent(ctx context.Context, other *tree) error {
	// A module without a version is a directory. One with a version is in the module cache, which may be anywhere.
	args := []string{
		"list", "-deps", "-test", "-f", "{{with .Module}}{{with or .Replace .}}{{if not .Version}}{{.Dir}}{{end}}{{end}}{{end}}",
	}
	if len(t.packages) == 0 {
		return nil
	}
	for _, p := range t.packages {
		args = append(args, p.ImportPath)
	}
	output, err := t.runGo(ctx, args...)
	for dir := range strings.SplitSeq(string(output), "\n") {
		if dir != "" && other.contains(dir) && !t.contains(dir) {
			return fmt.Errorf("%s would use the module in %s, which is part of %s; "+
				"set GOWORK=off, or give the replace directive a relative path", t.name, dir, other.name)
		}
	}
	return err
}

func (t *tree) contains(dir string) bool {
	dir, _ = filepath.EvalSymlinks(dir) // On an error, dir is empty and Rel fails.
	return isWithin(t.root, dir)
}

// workspace returns the go.work file that applies to the tree, or "" if there is none.
func (t *tree) workspace(ctx context.Context) string {
	output, _ := t.runGo(ctx, "env", "GOWORK") // If this fails, the build fails too, and says why.
	if file := strings.TrimSpace(string(output)); file != "off" {
		return file
	}
	return ""
}

// canAlign reports whether the linker has the flag -funcalign, and the user has no linker flags that it would replace.
func (t *tree) canAlign(ctx context.Context) bool {
	output, _ := t.runGo(ctx, "env", "GOVERSION", "GOFLAGS") // If this fails, the build fails too, and says why.
	goVersion, flags, _ := strings.Cut(string(output), "\n")
	return version.Compare(goVersion, "go1.25") >= 0 && !strings.Contains(flags, "-ldflags")
}

// build compiles the tests of a package.
func (t *tree) build(ctx context.Context, p *testPackage, align bool) error {
	// Windows needs the extension, and other systems ignore it.
	p.binary = filepath.Join(t.temp, fmt.Sprint(slices.Index(t.packages, p), ".exe"))
	args := []string{"test", "-c", "-vet=off", "-o", p.binary}
	if align {
		// An unchanged loop can take twice the time if other code pushes it across a cache line, which has 64 bytes.
		args = append(args, "-ldflags=-funcalign=64")
	}
	_, err := t.runGo(ctx, append(args, p.ImportPath)...)
	return err
}

func (t *tree) runGo(ctx context.Context, args ...string) ([]byte, error) {
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Dir = t.dir
	cmd.Env = append(cmd.Environ(), "GOTMPDIR="+t.temp) // A killed go command does not remove its files.
	stdout, stderr, err := capture(ctx, cmd)
	if _, failed := errors.AsType[*exec.ExitError](err); failed {
		return nil, &buildError{Tree: t.name, Output: excerpt(stderr)}
	}
	return stdout, err
}

// A buildError means that the go command cannot list or compile the packages of one version of the code.
type buildError struct {
	Tree   string // "the work tree", or the base with its commit
	Output string // the first lines of what the go command printed
}

func (e *buildError) Error() string { return e.Tree + " does not build:\n" + e.Output }

// runTime is the length of one run of one benchmark. The load on a shared machine changes within seconds, so the two
// sides see the same load only if their turns are short. Many short runs then beat a few long ones.
const runTime = "50ms"

// run runs the benchmarks of a package that match a pattern, once. Like go test, it runs them in the directory of the
// package. The results are empty if the tree lacks the package.
func (t *tree) run(ctx context.Context, path, pattern string) (*resultSet, error) {
	results := newResults(t.name)
	p := t.find(path)
	if p == nil {
		return results, nil
	}
	// Without -test.v, whatever a benchmark prints comes between its name and its result, and breaks that line.
	cmd := exec.CommandContext(ctx, p.binary, "-test.run=^$", "-test.bench="+pattern, "-test.benchtime="+runTime,
		"-test.benchmem", "-test.v", "-test.paniconexit0")
	cmd.Dir = p.Dir
	watch := newStopwatch(time.Now)
	cmd.Stdout = watch
	stdout, stderr, err := capture(ctx, cmd)
	if _, failed := errors.AsType[*exec.ExitError](err); failed {
		return nil, fmt.Errorf("a benchmark of %s fails in %s (%w); correct it there, or select others with --bench:\n%s",
			p.ImportPath, t.name, err, excerpt(fromFailure(stdout), stderr))
	}
	if err != nil {
		return nil, err
	}
	stdout = resultStart.ReplaceAll(stdout, []byte("\n$0"))
	if _, err := results.read(bytes.NewReader(stdout), "the output of "+path+" in "+t.name); err != nil {
		return nil, err
	}
	results.elapsed = time.Since(watch.started)
	for b, runs := range results.samples {
		runs.elapsed = watch.elapsed[b.name]
	}
	return results, nil
}

// find returns the package with an import path, or nil.
func (t *tree) find(path string) *testPackage {
	if i := slices.IndexFunc(t.packages, func(p *testPackage) bool { return p.ImportPath == path }); i >= 0 {
		return t.packages[i]
	}
	return nil
}

// Either of these can follow, on the same line, what a benchmark has printed without a line break.
var (
	announcement = regexp.MustCompile(`Benchmark\S*$`)
	resultStart  = regexp.MustCompile(`Benchmark(\S*)[ ]*\t *\d+\t`)
)

// A stopwatch reads the output of a test binary while it runs, and finds how long each benchmark takes. The results do not
// say that, because they leave out the setup. With -test.v, the binary prints a benchmark's name when it starts.
type stopwatch struct {
	now                func() time.Time
	started, announced time.Time
	pending            []byte                   // an incomplete line
	elapsed            map[string]time.Duration // by the name in the result
}

func newStopwatch(now func() time.Time) *stopwatch {
	start := now()
	return &stopwatch{now: now, started: start, announced: start, elapsed: map[string]time.Duration{}}
}

func (w *stopwatch) Write(output []byte) (int, error) {
	w.pending = append(w.pending, output...)
	for {
		line, rest, complete := bytes.Cut(w.pending, []byte("\n"))
		if !complete {
			return len(output), nil
		}
		w.pending = rest
		if result := resultStart.FindSubmatch(line); result != nil {
			w.elapsed[string(result[1])] = w.now().Sub(w.announced)
		} else if announcement.Match(line) {
			w.announced = w.now()
		}
	}
}

// capture runs a command, and returns its output. If cmd.Stdout is set, it also gets that output. If ctx ends first, the
// error is that of ctx.
func capture(ctx context.Context, cmd *exec.Cmd) (stdout, stderr []byte, err error) {
	var out, errOut bytes.Buffer
	cmd.Stdout = io.MultiWriter(&out, cmp.Or(cmd.Stdout, io.Discard))
	cmd.Stderr = &errOut
	// A child of the process can keep the pipes open, and Ctrl-C must stop keyspread within a second.
	cmd.WaitDelay = 500 * time.Millisecond
	err = cmd.Run()
	if ctx.Err() != nil {
		return nil, nil, ctx.Err()
	}
	if errors.Is(err, exec.ErrWaitDelay) { // The process itself has succeeded.
		err = nil
	}
	return out.Bytes(), errOut.Bytes(), err
}

// fromFailure returns the output of a test binary from the start of the benchmark that failed first, or else of the last.
func fromFailure(stdout []byte) []byte {
	beforeFailure, _, _ := bytes.Cut(stdout, []byte("--- FAIL"))
	return stdout[bytes.LastIndex(beforeFailure, []byte("\nBenchmark"))+1:]
}

// excerpt returns the first lines of some outputs, indented. The compiler and a panic both name the cause first.
func excerpt(outputs ...[]byte) string {
	const maxLines = 15 // With the message around them, these fit one screen.
	text := strings.TrimSpace(string(bytes.Join(outputs, nil)))
	lines := strings.Split(strings.ReplaceAll(text, "\t", "  "), "\n")
	if len(lines) > maxLines {
		lines = append(lines[:maxLines], "...")
	}
	return "  " + strings.Join(lines, "\n  ")
}
