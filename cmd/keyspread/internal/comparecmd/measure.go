package comparecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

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

// A selection is some benchmarks, as one call of go test -bench would select them.
type selection struct {
	packages []string // patterns such as "./..."
	pattern  string   // as for -bench
	// unmatched is the error if the work tree has no such benchmark. A mistyped pattern would otherwise pass every change.
	unmatched error
}

// A measurement compares the work tree, with its uncommitted changes, with the base. Call run.
type measurement struct {
	base       *Base
	dir        string // from the top of the repository to where the go command runs
	selections []selection
	list       *gateList
	schedule   schedule // needs only its options and its count
	console    *ui.Console

	sides   [2]*tree
	jobs    [][]*job       // for each selection
	skipped []*testPackage // of the work tree
}

// run builds the benchmarks of both sides, and runs them in turns. It writes only to a temporary directory, which it
// removes. The results are then in the schedule. A benchmark that only one side has is in the results of that side alone.
//
// run fails if either side does not build, with a buildError. It also fails if a benchmark fails, or if a selection
// matches no benchmark of the work tree.
func (m *measurement) run(ctx context.Context) error {
	temp, err := makeTemp(m.base.root)
	if err != nil {
		return err
	}
	defer os.RemoveAll(temp)
	if err := m.prepare(ctx, temp); err != nil {
		return err
	}
	m.schedule.options.accepted = m.list.addedSince(m.sides[baseSide].root)
	m.schedule.results = [2]*resultSet{newResults(m.sides[0].name), newResults(m.sides[1].name)}
	m.schedule.run = func(ctx context.Context, side int, path, pattern string) (*resultSet, error) {
		return m.sides[side].run(ctx, path, pattern)
	}
	if err := m.runOnce(ctx); err != nil {
		return err
	}
	if err := m.schedule.plan(); err != nil {
		return err
	}
	announceRest(&m.schedule, m.console)
	bar := m.console.Timer("further runs")
	defer bar.Close()
	return m.schedule.finish(ctx, bar.Reach)
}

// makeTemp creates a temporary directory, whose path is the same each time for one repository unless that path is in use.
// Go's build cache knows a package by its directory, so a random path would compile the whole base again in every run.
func makeTemp(root string) (string, error) {
	name := fmt.Sprintf("keyspread-compare-%08x", crc32.ChecksumIEEE([]byte(root)))
	temp, err := filepath.Abs(filepath.Join(os.TempDir(), name))
	if err != nil || os.Mkdir(temp, 0o700) == nil {
		return temp, err
	}
	return os.MkdirTemp(filepath.Dir(temp), name+"-")
}

// prepare copies the base, finds the packages that the change can affect, and builds their benchmarks on both sides.
func (m *measurement) prepare(ctx context.Context, temp string) error {
	m.console.Notef("building the benchmarks of %s and of the work tree", m.base)
	bar := m.console.Progress("building", 0)
	defer bar.Close()
	copied := padPath(filepath.Join(temp, "base"), len(m.base.root))
	if err := m.checkOut(ctx, copied, temp); err != nil {
		return err
	}
	head, base := m.sides[headSide], m.sides[baseSide]
	// The copy of the base lacks a go.work that git ignores, or that is above the repository. The two sides would then
	// have different dependencies, whose speed could fail unchanged code or hide a slowdown.
	if file := head.workspace(ctx); file != "" && base.workspace(ctx) == "" {
		return fmt.Errorf("the work tree uses %s, which is not part of %s; set GOWORK=off", file, base.name)
	}
	if err := m.findJobs(ctx); err != nil {
		return err
	}
	if m.schedule.count == 0 {
		if err := m.skipUnchanged(ctx, copied); err != nil {
			return err
		}
	}
	if err := m.build(ctx); err != nil {
		return err
	}
	return base.checkIndependent(ctx, head)
}

// build builds the two sides at the same time. The base stays a package behind, so that it finds the libraries compiled.
func (m *measurement) build(ctx context.Context) error {
	head, base := m.sides[headSide], m.sides[baseSide]
	align := head.canAlign(ctx) && base.canAlign(ctx) // Both sides are aligned, or neither is.
	var baseBuilds errgroup.Group
	baseBuilds.SetLimit(1)
	for i := range max(len(head.packages), len(base.packages)) {
		if i < len(head.packages) {
			if err := head.build(ctx, head.packages[i], align); err != nil {
				_ = baseBuilds.Wait() // A fault of the work tree comes first.
				return err
			}
		}
		if i < len(base.packages) {
			baseBuilds.Go(func() error { return base.build(ctx, base.packages[i], align) })
		}
	}
	return adviseOnBase(baseSide, baseBuilds.Wait())
}

// findJobs makes a job of each package that a selection has on either side.
func (m *measurement) findJobs(ctx context.Context) error {
	for _, s := range m.selections {
		if i := slices.IndexFunc(s.packages, filepath.IsAbs); i >= 0 {
			return fmt.Errorf("the absolute path %s does not exist in the base; use ./... or another relative path", s.packages[i])
		}
		var jobs []*job
		for i, side := range m.sides {
			paths, err := side.list(ctx, s.packages, i == baseSide)
			if err != nil {
				return adviseOnBase(i, err)
			}
			for _, path := range paths {
				if !slices.ContainsFunc(jobs, func(j *job) bool { return j.path == path }) {
					jobs = append(jobs, &job{path: path, pattern: s.pattern})
				}
			}
		}
		m.jobs = append(m.jobs, jobs)
	}
	return nil
}

// skipUnchanged removes from both sides the packages that the change cannot affect.
func (m *measurement) skipUnchanged(ctx context.Context, copied string) error {
	changed, err := git.ChangedSinceExport(ctx, m.base.root, m.base.Commit, copied)
	if err != nil {
		return err
	}
	if i := slices.IndexFunc(changed, mayAffectAnything); i >= 0 {
		m.console.Notef("no package is skipped, because %s is new or changed, and any benchmark might read it", changed[i])
		return nil
	}
	m.skipped, err = m.sides[headSide].unaffected(ctx, changed)
	for _, side := range m.sides {
		side.packages = slices.DeleteFunc(side.packages, func(p *testPackage) bool { return slices.Contains(m.skippedPaths(), p.ImportPath) })
	}
	return err
}

func (m *measurement) skippedPaths() (paths []string) {
	for _, p := range m.skipped {
		paths = append(paths, p.ImportPath)
	}
	return paths
}

// adviseOnBase adds a way out to the error of a base that does not build.
func adviseOnBase(side int, err error) error {
	if _, ok := errors.AsType[*buildError](err); !ok || side != baseSide {
		return err
	}
	return fmt.Errorf("%w\nchoose a --base that builds, or name only the packages that build there; "+
		"the base has only the files that this repository has committed, without submodules", err)
}

// runOnce runs every benchmark once on each side.
func (m *measurement) runOnce(ctx context.Context) error {
	if packages := len(m.sides[headSide].packages); packages > 0 {
		m.console.Notef("running the benchmarks of %s once on each side", units.Plural(packages, "package"))
	}
	bar := m.console.Progress("first runs", 0) // Packages differ too much for an estimate.
	defer bar.Close()
	for i, jobs := range m.jobs {
		matched := false
		for _, j := range jobs {
			if err := m.schedule.start(ctx, j); err != nil {
				return err
			}
			matched = matched || j.found || slices.ContainsFunc(m.skipped, j.selectsIn)
		}
		if !matched {
			return m.selections[i].unmatched
		}
	}
	return nil
}

// The work tree is built first, so that a mistake in the arguments is not blamed on the base.
const (
	headSide = iota
	baseSide
)

// checkOut writes the files of the base commit to the directory copied, and makes the two sides.
func (m *measurement) checkOut(ctx context.Context, copied, temp string) error {
	if err := git.Export(ctx, m.base.root, m.base.Commit, copied); err != nil {
		return fmt.Errorf("copy %s: %w", m.base, err)
	}
	// If the change adds the working directory, the base has no packages there.
	err := os.MkdirAll(filepath.Join(copied, m.dir), 0o755)
	if err != nil {
		return err
	}
	m.sides[headSide], err = newTree("the work tree", m.base.root, m.dir, temp)
	if err != nil {
		return err
	}
	m.sides[baseSide], err = newTree("the base "+m.base.String(), copied, m.dir, temp)
	return err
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

// longWait is the time from which a user would rather hear how to shorten a run than wait for it.
const longWait = 2 * time.Minute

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
