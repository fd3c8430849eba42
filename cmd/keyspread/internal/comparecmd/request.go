// Package comparecmd answers the compare command. It decides whether Go benchmarks have become slower or allocate more,
// or it shows one output of go test -bench as a page. Call [Request.Run].
//
// The statistics are those of benchstat. A git commit and the work tree run in turns, so that changes in the machine's
// speed affect both. Such runs are compared in pairs, which cancels most of those changes.
//
// The results come from read.go for a file, and from measure.go and tree.go for a commit, whose runs schedule.go plans.
// What runs is decided in list.go and unchanged.go. The results are judged in compare.go and paired.go, and worded in
// view.go. The files page*.go show a single output.
package comparecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports/document"
)

// A Request says which benchmarks to compare.
type Request struct {
	Options
	Source       *input.Reader
	Args         []string // packages if there is a Revision, and otherwise one or two files
	WantsVerdict bool     // a flag or the format makes sense only for a comparison

	Revision string // of git; if not empty, the benchmarks of this commit and of the work tree are run
	Bench    string // a pattern as for go test -bench; with this or with packages, the list of the repository is not used
	Count    int    // if not 0, every benchmark gets so many runs on each side, and is timed

	// HandlesInterrupt is set before the base is copied. From then on, the program must wait for Run after a signal, so
	// that Run can remove the copy.
	HandlesInterrupt *atomic.Bool
}

// Run compares a revision with the work tree, compares two files, or shows one file. A regression is a failed check of
// the document, and not an error.
func (o *Request) Run(ctx context.Context) (*document.Document, error) {
	switch {
	case o.Revision != "":
		return o.compareRevision(ctx)
	case slices.ContainsFunc(o.Args, isPackagePattern):
		return nil, exit.Usagef("packages need a commit to compare with, as in keyspread compare --base main %s",
			words.CommandLine{Words: o.Args}.Without())
	case len(o.Args) == 1:
		return o.showFile(ctx)
	}
	return o.compareFiles(ctx)
}

func isPackagePattern(arg string) bool {
	info, err := os.Stat(arg)
	return strings.HasSuffix(arg, "...") || err == nil && info.IsDir()
}

func (o *Request) compareRevision(ctx context.Context) (*document.Document, error) {
	base, err := findBase(ctx, ".", o.Revision)
	if err != nil {
		return nil, exit.Usagef("--base: %w", err)
	}
	list, err := findList(base.root, base.prefix)
	if err != nil {
		return nil, err
	}
	// Both sides run the same selections, so a benchmark that one side lacks was added or removed by the change.
	o.AllowMissing = true
	o.paired = true
	m := &measurement{base: base, list: list, schedule: schedule{options: o.Options, count: o.Count}, console: o.Source.Console}
	m.dir, m.selections = o.selections(base, list)
	o.HandlesInterrupt.Store(true)
	if err := m.run(ctx); err != nil {
		return nil, err
	}
	c, err := compareResults(m.schedule.results[baseSide], m.schedule.results[headSide], m.schedule.options)
	if err != nil {
		return nil, err
	}
	return view(&report{Base: base, hasAcceptances: list.Accepted != nil, Unchanged: m.skippedPaths(), Comparison: c}), nil
}

// selections returns the benchmarks that the user has named, or else those of the list, or else all. Their packages are
// relative to dir, which is relative to the top of the repository.
func (o *Request) selections(base *Base, list *gateList) (dir string, _ []selection) {
	console := o.Source.Console
	if len(o.Args) == 0 && o.Bench == "" && len(list.Benchmarks) > 0 {
		console.Notef("comparing the benchmarks that %s lists", list.source.Name)
		return list.dir, list.selections()
	}
	s := selection{packages: o.Args, pattern: cmp.Or(o.Bench, ".")}
	if len(s.packages) == 0 {
		s.packages = []string{"./..."}
	}
	packages := strings.Join(s.packages, " ")
	if o.Bench == "" && strings.Contains(packages, "...") {
		console.Notef("comparing all benchmarks in %s; to shorten the run, name fewer packages, or name none and list "+
			"the benchmarks in %s (see \"keyspread guide ci\")", packages, ListName)
	}
	s.unmatched = fmt.Errorf("no benchmark in %s matches %q; check the packages, --bench and any b.Skip, "+
		"and give build tags as in GOFLAGS=-tags=integration", packages, s.pattern)
	return base.prefix, []selection{s}
}

func (o *Request) compareFiles(ctx context.Context) (*document.Document, error) {
	if len(o.Args) != 2 || len(o.Source.Distinct(o.Args)) != 2 {
		return nil, exit.Usagef("give --base or two different files, as in keyspread compare --base main ./... or " +
			"keyspread compare base.txt head.txt")
	}
	base, baseErr := input.ReadFile(ctx, o.Source, o.Args[0], readResults)
	head, headErr := input.ReadFile(ctx, o.Source, o.Args[1], readResults)
	if err := errors.Join(baseErr, headErr); err != nil {
		return nil, err
	}
	c, err := compareResults(base, head, o.Options)
	if err != nil {
		return nil, exit.UsageError(err)
	}
	return view(&report{Comparison: c}), nil
}

// showFile refuses the flags of a CI gate, which would always pass if a script lost one of its two files.
func (o *Request) showFile(ctx context.Context) (*document.Document, error) {
	if o.WantsVerdict {
		return nil, exit.Usagef("a check needs two files; usage: keyspread compare BASE HEAD [flags]")
	}
	d, err := input.ReadFile(ctx, o.Source, o.Args[0], Page)
	if err == nil {
		o.Source.Console.Note("showing one file; to check for regressions, give two")
	}
	return d, err
}
