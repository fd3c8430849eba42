package main

import (
	"cmp"
	"errors"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/regression"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/views"
	"github.com/keyspread/keyspread/reports"
)

var compareCommand = command{
	name:    "compare",
	args:    "BASE [HEAD]",
	summary: "Compare two outputs of go test -bench, and exit with 3 on a regression",
	help: `A benchmark fails if allocs/op or B/op rises by more than noise, or if it is significantly slower
by more than the threshold.
Each file needs at least 5 runs of each benchmark. "keyspread guide benchmarks" has a script for CI.
With only one file, compare shows its benchmarks as tables and charts.

Example:
  go test -run '^$' -bench . -benchmem -count 10 > base.txt
  git switch my-change
  go test -run '^$' -bench . -benchmem -count 10 > head.txt
  keyspread compare base.txt head.txt`,
	define: defineCompare,
}

func defineCompare(r *runner) action {
	o := regression.Options{Threshold: 0.1}
	bind(r, &o.Threshold, units.ParseShare, "threshold SHARE", "slowdown that is tolerated").def("10%")
	r.boolFlag(&o.AllocsOnly, "allocs-only", "ignore times; one run from any machine is then enough")
	r.boolFlag(&o.AllowMissing, "allow-missing", "skip benchmarks that only one file has")
	r.warnOnlyFlag()
	r.outputFlags(reports.JUnit)
	r.githubFlag()
	r.chartFlags()
	return func() (*reports.Document, error) {
		if len(r.args) == 1 {
			return showBenchmarks(r)
		}
		if len(r.distinctArguments()) != 2 {
			return nil, usagef("give two different files; usage: %s BASE HEAD [flags]", r.path)
		}
		base, baseErr := readFile(r, r.args[0], regression.Read)
		head, headErr := readFile(r, r.args[1], regression.Read)
		if err := cmp.Or(errors.Join(baseErr, headErr), r.conflict("threshold", "allocs-only")); err != nil {
			return nil, err
		}
		c, err := regression.Compare(base, head, o)
		if err != nil {
			return nil, usageError(err)
		}
		return views.Compare(&views.CompareResults{Comparison: c}), nil
	}
}

// showBenchmarks refuses the flags of a CI gate, which would always pass if a script lost one of its two files.
func showBenchmarks(r *runner) (*reports.Document, error) {
	if r.isSet("threshold", "allocs-only", "allow-missing", "warn-only", "github") || r.format == reports.JUnit {
		return nil, usagef("a check needs two files; usage: %s BASE HEAD [flags]", r.path)
	}
	d, err := readFile(r, r.args[0], views.Benchmarks)
	if err == nil {
		r.note("showing one file; to check for regressions, give two")
	}
	return d, err
}
