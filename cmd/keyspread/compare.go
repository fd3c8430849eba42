package main

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/comparecmd"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/reports"
)

var compareCommand = command{
	name:    "compare",
	args:    "[PACKAGE...|FILE...]",
	summary: "Compare Go benchmarks with those of an earlier commit, and exit with 3 on a regression",
	help: `With --base, compare builds the benchmarks of that commit and of the work tree, and runs them in
turns. The work tree does not change. Packages are given as for go test.

Without --base, compare reads two saved outputs of go test -bench: first the base, then the head.
With only one file, it shows the benchmarks as tables and charts.

A benchmark fails if allocs/op or B/op rises by more than noise, or if it is significantly slower
by more than the threshold. It also fails if an exact metric, such as the imbalance of a strategy,
worsens. "keyspread guide benchmarks" has the rules, and "keyspread guide ci" a workflow for CI.

Example:
  keyspread compare --base main ./...
  keyspread compare base.txt head.txt`,
	define: defineCompare,
}

// defaultRuns takes about 5 s per benchmark. With fewer runs, a busy CI machine often leaves a slowdown of 25%
// inconclusive.
const defaultRuns = 30

func defineCompare(r *runner) action {
	var revision string
	selection := comparecmd.Selection{Bench: ".", Count: defaultRuns}
	o := comparecmd.Options{Threshold: 0.1}
	bind(r, &revision, nonEmpty, "base REVISION", "run the benchmarks of this git revision and of the work tree")
	bind(r, &selection.Bench, parseBenchPattern, "bench REGEXP", "run only these benchmarks, as in go test").requires("base")
	bind(r, &selection.Count, intRange(comparecmd.MinRuns, 10_000), "count N", "runs of each benchmark").requires("base")
	bind(r, &o.Threshold, units.ParseShare, "threshold SHARE", "slowdown that is tolerated").def("10%")
	r.boolFlag(&o.AllocsOnly, "allocs-only", "check allocations and exact metrics, but not times; files need only one run")
	r.boolFlag(&o.AllowMissing, "allow-missing", "skip benchmarks that only one file has; --base implies this")
	r.warnOnlyFlag()
	r.outputFlags(reports.JUnit)
	r.githubFlag()
	r.chartFlags()
	return func() (*reports.Document, error) {
		if err := r.conflict("threshold", "allocs-only"); err != nil {
			return nil, err
		}
		switch {
		case revision != "":
			selection.Packages = r.args
			return compareRevision(r, revision, selection, o)
		case slices.ContainsFunc(r.args, isPackagePattern):
			return nil, exit.Usagef("packages need a commit to compare with, as in %s --base main %s", r.path, strings.Join(r.args, " "))
		case len(r.args) == 1:
			return showBenchmarks(r)
		}
		return compareFiles(r, o)
	}
}

// parseBenchPattern finds a mistake before the build, which can take minutes.
func parseBenchPattern(text string) (string, error) {
	if _, err := regexp.Compile(text); err != nil {
		return "", fmt.Errorf("%w; write it like 'Encode|Decode'", err)
	}
	return nonEmpty(text)
}

func isPackagePattern(arg string) bool {
	info, err := os.Stat(arg)
	return strings.HasSuffix(arg, "...") || err == nil && info.IsDir()
}

func compareRevision(r *runner, revision string, s comparecmd.Selection, o comparecmd.Options) (*reports.Document, error) {
	base, err := comparecmd.FindBase(r.ctx, ".", revision)
	if err != nil {
		return nil, exit.Usagef("--base: %w", err)
	}
	if len(s.Packages) == 0 {
		s.Packages = []string{"."} // as in go test
	}
	if o.AllocsOnly && !r.isSet("count") {
		s.Count = comparecmd.MinRuns // Allocations hardly depend on the load of the machine.
	}
	handlesInterrupt.Store(true) // Measure removes its copy of the base.
	r.console.Notef("building %s and the work tree, to run each benchmark %d times", base, s.Count)
	bar := r.console.Progress("building", 0)
	before, after, err := base.Measure(r.ctx, s, func(share float64) {
		if share == 0 { // The time of the builds must not count towards the estimate for the runs.
			bar.Close()
			bar = r.console.Progress("benchmarks", ui.ShareSteps)
		}
		bar.Reach(share)
	})
	bar.Close()
	if err != nil {
		return nil, err
	}
	// Both sides ran the same selection, so a benchmark that one side lacks was added or removed by the change.
	o.AllowMissing = true
	o.Paired = true
	c, err := comparecmd.Compare(before, after, o)
	if err != nil {
		return nil, err
	}
	return comparecmd.View(&comparecmd.Result{Base: base, Comparison: c}), nil
}

func compareFiles(r *runner, o comparecmd.Options) (*reports.Document, error) {
	if len(r.args) != 2 || len(r.source.Distinct(r.args)) != 2 {
		return nil, exit.Usagef("give --base or two different files, as in %s --base main ./... or %[1]s base.txt head.txt", r.path)
	}
	base, baseErr := input.ReadFile(r.ctx, &r.source, r.args[0], comparecmd.Read)
	head, headErr := input.ReadFile(r.ctx, &r.source, r.args[1], comparecmd.Read)
	if err := errors.Join(baseErr, headErr); err != nil {
		return nil, err
	}
	c, err := comparecmd.Compare(base, head, o)
	if err != nil {
		return nil, exit.UsageError(err)
	}
	return comparecmd.View(&comparecmd.Result{Comparison: c}), nil
}

// showBenchmarks refuses the flags of a CI gate, which would always pass if a script lost one of its two files.
func showBenchmarks(r *runner) (*reports.Document, error) {
	if r.isSet("threshold", "allocs-only", "allow-missing", "warn-only", "github") || r.out.Format == reports.JUnit {
		return nil, exit.Usagef("a check needs two files; usage: %s BASE HEAD [flags]", r.path)
	}
	d, err := input.ReadFile(r.ctx, &r.source, r.args[0], comparecmd.Page)
	if err == nil {
		r.console.Note("showing one file; to check for regressions, give two")
	}
	return d, err
}
