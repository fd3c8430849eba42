package main

import (
	"fmt"
	"regexp"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/comparecmd"
	"github.com/keyspread/keyspread/reports/document"
)

var compareCommand = command{
	name:    "compare",
	args:    "[PACKAGE...|FILE...]",
	summary: "Compare Go benchmarks with those of an earlier commit, and exit with 3 on a regression",
	help: `With --base, compare builds the benchmarks of that commit and of the work tree, and runs them in
turns until each result is clear. It takes the benchmarks that the repository lists in
` + comparecmd.ListName + `, or all of them if there is no list. To choose others, give packages
as for go test, or --bench. The work tree does not change.

Without --base, compare reads two saved outputs of go test -bench: first the old, then the new.
It compares their times only if each has at least 5 runs. With only one file, it shows the
benchmarks as tables and charts.

A benchmark fails if allocs/op or B/op rises by more than noise, or if it is significantly slower
by more than the threshold. It also fails if a metric that is the same in every run, such as the
imbalance of a strategy, worsens. "keyspread guide ci" has the rules, and a workflow for CI.

For example:
  keyspread compare --base main
  keyspread compare base.txt head.txt`,
	define: defineCompare,
}

func defineCompare(r *runner) action {
	o := comparecmd.Request{HandlesInterrupt: &handlesInterrupt}
	o.Threshold = 0.1
	bind(r, &o.Revision, nonEmpty, "base REVISION", "run the benchmarks of this git revision and of the work tree")
	bind(r, &o.Bench, parseBenchPattern, "bench REGEXP", "run only these benchmarks, as in go test").requires("base")
	bind(r, &o.Count, intRange(comparecmd.MinRuns, 10_000), "count N",
		"time every benchmark N times, even if it is slow or its result is clear").requires("base")
	bind(r, &o.Threshold, units.ParseShare, "threshold SHARE", "slowdown that is tolerated").def("10%")
	r.boolFlag(&o.AllocsOnly, "allocs-only", "check everything but the times")
	r.boolFlag(&o.AllowMissing, "allow-missing", "skip benchmarks that only one file has; --base implies this")
	r.warnOnlyFlag()
	r.outputFlags(document.JUnit)
	r.githubFlag()
	r.chartFlags()
	return func() (*document.Document, error) {
		o.Source = r.source
		if err := r.conflict("threshold", "allocs-only"); err != nil {
			return nil, err
		}
		o.Args = r.args
		o.WantsVerdict = r.isSet("threshold", "allocs-only", "allow-missing", "warn-only", "github") ||
			r.out.Format == document.JUnit
		return o.Run(r.ctx)
	}
}

// parseBenchPattern finds a mistake before the build, which can take minutes.
func parseBenchPattern(text string) (string, error) {
	if _, err := regexp.Compile(text); err != nil {
		return "", fmt.Errorf("%w; write it like 'Encode|Decode'", err)
	}
	return nonEmpty(text)
}
