package comparecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/git"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui"
)

// A Base is the commit with which the work tree is compared.
type Base struct {
	Revision string `json:"revision"` // as the user gave it, such as "main"
	Commit   string `json:"commit"`   // the full hash

	root   string // the top directory of the work tree
	prefix string // the way from root to the working directory
}

// String returns the revision and the start of its hash, as in "main (1ac0e40b)".
func (b *Base) String() string {
	if strings.HasPrefix(b.Commit, b.Revision) {
		return fmt.Sprintf("%.8s", b.Commit)
	}
	return fmt.Sprintf("%s (%.8s)", b.Revision, b.Commit)
}

// findBase looks for a revision in the git repository that holds dir. It fails if git or go is not installed, if dir
// is not in a repository, or if the repository lacks the revision.
func findBase(ctx context.Context, dir, revision string) (*Base, error) {
	for _, program := range []string{"git", "go"} {
		if _, err := exec.LookPath(program); err != nil {
			return nil, fmt.Errorf("%s is not in $PATH; install it, or compare two saved outputs of go test -bench", program)
		}
	}
	places, err := git.Run(ctx, dir, "rev-parse", "--show-toplevel", "--show-prefix")
	if err != nil {
		return nil, fmt.Errorf("run this inside the git repository that has the benchmarks: %w", err)
	}
	b := &Base{Revision: revision}
	b.root, b.prefix, _ = strings.Cut(strings.TrimSuffix(string(places), "\n"), "\n")
	b.Commit, err = git.Commit(ctx, dir, revision)
	if err == nil {
		return b, nil
	}
	// A clone has a local branch only for what it has checked out.
	if _, err := git.Commit(ctx, dir, "origin/"+revision); err == nil {
		return nil, fmt.Errorf("%q is not a local branch; use --base origin/%s", revision, revision)
	}
	return nil, fmt.Errorf("%q is not a commit of this repository; in a shallow clone, fetch it first (fetch-depth: 0)", revision)
}

// A selection says which benchmarks Base.measure runs, and how often.
type selection struct {
	Packages []string // patterns as for go test, such as "./..."
	Bench    string   // a pattern as for go test -bench
	Count    int      // as in Request
}

// measure builds the benchmarks of the base commit and of the work tree, with its uncommitted changes, and runs them in
// turns. It writes only to a temporary directory, which it removes. A benchmark that only one side has is in the results of
// that side alone.
//
// measure fails if either side does not build, with a buildError. It also fails if a benchmark fails, or if the
// selection matches no benchmark of the work tree.
func (b *Base) measure(ctx context.Context, s selection, o Options, console *ui.Console) (base, head *resultSet, err error) {
	temp, err := os.MkdirTemp("", "keyspread-compare-")
	if err != nil {
		return nil, nil, err
	}
	defer os.RemoveAll(temp)
	sides, err := b.checkOut(ctx, temp)
	if err != nil {
		return nil, nil, err
	}
	console.Notef("building the benchmarks of %s and of the work tree", b)
	bar := console.Progress("building", 0)
	err = buildSides(ctx, sides, s.Packages)
	bar.Close()
	if err != nil {
		return nil, nil, err
	}
	plan := &schedule{
		options: o, count: s.Count,
		results: [2]*resultSet{newResults(sides[0].name), newResults(sides[1].name)},
		run: func(ctx context.Context, side int, path, pattern string) (*resultSet, error) {
			return sides[side].run(ctx, path, pattern)
		},
	}
	jobs := jobsFor(sides, s.Bench)
	if err := runJobs(ctx, plan, jobs, console); err != nil {
		return nil, nil, err
	}
	// A mistyped pattern would otherwise pass every change.
	if !slices.ContainsFunc(jobs, func(j *job) bool { return j.found }) {
		return nil, nil, fmt.Errorf("no benchmark in %s matches %q; check the packages, --bench and any b.Skip, "+
			"and give build tags as in GOFLAGS=-tags=integration", strings.Join(s.Packages, " "), s.Bench)
	}
	return plan.results[baseSide], plan.results[headSide], nil
}

// The work tree is built first, so that a mistake in the arguments is not blamed on the base.
const (
	headSide = iota
	baseSide
)

// checkOut copies the base commit into temp.
func (b *Base) checkOut(ctx context.Context, temp string) (sides [2]*tree, err error) {
	temp, err = filepath.Abs(temp)
	if err != nil {
		return sides, err
	}
	copied := padPath(filepath.Join(temp, "base"), len(b.root))
	if err := git.Export(ctx, b.root, b.Commit, copied); err != nil {
		return sides, fmt.Errorf("copy %s: %w", b, err)
	}
	// If the change adds the working directory, the base has no packages there.
	if err := os.MkdirAll(filepath.Join(copied, b.prefix), 0o755); err != nil {
		return sides, err
	}
	sides[headSide], err = newTree("the work tree", b.root, b.prefix, temp)
	if err != nil {
		return sides, err
	}
	sides[baseSide], err = newTree("the base "+b.String(), copied, b.prefix, temp)
	return sides, err
}

// padPath extends the last element of a path until the path has the given length. Loggers and errors often record the
// path of their source file, so unchanged code would allocate more in the work tree if its path were the longer one.
func padPath(path string, length int) string {
	const maxPadding = 200 // Most file systems allow 255 bytes in one element.
	return path + strings.Repeat("_", min(max(length-len(path), 0), maxPadding))
}

func newTree(name, root, prefix, temp string) (*tree, error) {
	root, err := filepath.EvalSymlinks(root)
	if err != nil {
		return nil, err
	}
	temp, err = os.MkdirTemp(temp, "build")
	if err != nil {
		return nil, err
	}
	return &tree{name: name, root: root, dir: filepath.Join(root, prefix), temp: temp}, nil
}

func buildSides(ctx context.Context, sides [2]*tree, patterns []string) error {
	if i := slices.IndexFunc(patterns, filepath.IsAbs); i >= 0 {
		return fmt.Errorf("the absolute path %s does not exist in the base; use ./... or another relative path", patterns[i])
	}
	// The copy of the base lacks a go.work that git ignores, or that is above the repository. The two sides would then
	// have different dependencies, whose speed could fail unchanged code or hide a slowdown.
	if file := sides[headSide].workspace(ctx); file != "" && sides[baseSide].workspace(ctx) == "" {
		return fmt.Errorf("the work tree uses %s, which is not part of %s; set GOWORK=off", file, sides[baseSide].name)
	}
	// Both sides are aligned, or neither is.
	align := sides[headSide].canAlign(ctx) && sides[baseSide].canAlign(ctx)
	for i, side := range sides {
		err := side.buildAll(ctx, patterns, i == baseSide, align)
		if _, ok := errors.AsType[*buildError](err); ok && i == baseSide {
			return fmt.Errorf("%w\nchoose a --base that builds, or name only the packages that build there; "+
				"the base has only the files that this repository has committed, without submodules", err)
		}
		if err != nil {
			return err
		}
	}
	return sides[baseSide].checkIndependent(ctx, sides[headSide])
}

func (t *tree) buildAll(ctx context.Context, patterns []string, lenient, align bool) error {
	if err := t.list(ctx, patterns, lenient); err != nil {
		return err
	}
	for _, p := range t.packages {
		if err := t.build(ctx, p, align); err != nil {
			return err
		}
	}
	return nil
}

// longWait is the time from which a user would rather hear how to shorten a run than wait for it.
const longWait = 2 * time.Minute

// runJobs runs the jobs on both sides until every result is clear.
func runJobs(ctx context.Context, s *schedule, jobs []*job, console *ui.Console) error {
	console.Note("running each benchmark once on each side")
	bar := console.Progress("first runs", 0) // Packages differ too much for an estimate.
	for _, j := range jobs {
		if err := s.start(ctx, j); err != nil {
			bar.Close()
			return err
		}
	}
	bar.Close()
	announceRest(s, console)
	bar = console.Timer("further runs")
	defer bar.Close()
	return s.finish(ctx, bar.Reach)
}

// announceRest says how long the further runs take, and how to shorten them if that is long.
func announceRest(s *schedule, console *ui.Console) {
	rest := s.remaining()
	if rest == 0 {
		return
	}
	console.Notef("repeating the benchmarks takes about %s, or longer on a busy machine", units.FormatSeconds(rest.Seconds()))
	if rest > longWait {
		longest := slices.MaxFunc(s.jobs, func(a, b *job) int { return cmp.Compare(s.remainingIn(a), s.remainingIn(b)) })
		console.Notef("%s takes %s of that; to shorten the run, name fewer packages, select benchmarks with --bench, "+
			"or add --allocs-only", longest.path, units.FormatSeconds(s.remainingIn(longest).Seconds()))
	}
}

// jobsFor returns a job for each package of either side.
func jobsFor(sides [2]*tree, pattern string) (jobs []*job) {
	for _, side := range sides {
		for _, p := range side.packages {
			if !slices.ContainsFunc(jobs, func(j *job) bool { return j.path == p.ImportPath }) {
				jobs = append(jobs, &job{path: p.ImportPath, pattern: pattern})
			}
		}
	}
	return jobs
}
