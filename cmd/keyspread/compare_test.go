package main

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/comparecmd"
)

// shopBenchmarks report fixed times, so no verdict depends on the clock. Like real ones, they read a file, print
// something, and depend on what an earlier benchmark has done.
const shopBenchmarks = `package price

import (
	"fmt"
	"os"
	"testing"
)

func BenchmarkTotal(b *testing.B) {
	if _, err := os.Stat("testdata/prices.txt"); err != nil {
		b.Fatal(err)
	}
	fmt.Println("connected")
	fmt.Print("loading... ")
	b.ReportMetric(Nanoseconds, "ns/op")
}

func BenchmarkCart(b *testing.B) {
	stored := 1.0
	b.Run("Put", func(b *testing.B) {
		stored = Nanoseconds
		b.ReportMetric(50, "ns/op")
	})
	b.Run("Get", func(b *testing.B) { b.ReportMetric(stored, "ns/op") })
}
`

// A shop is a small git repository that has nothing to do with Kafka. Its Go module is in a subdirectory.
type shop struct {
	*testing.T
	root string
}

func newShop(t *testing.T) shop {
	testmode.SkipUnlessLong(t) // The test needs git, and builds benchmarks.
	s := shop{t, t.TempDir()}
	s.write("go.mod", "module example.com/shop\n\ngo 1.22\n")
	s.write(".gitattributes", "*_test.go export-ignore\n")
	s.write("price/price_test.go", shopBenchmarks)
	s.write("price/testdata/prices.txt", "")
	s.setTime("100")
	shell(t, s.root, "git init -q -b main")
	s.commit()
	return s
}

func (s shop) dir() string { return filepath.Join(s.root, "my shop") }

func (s shop) write(name, text string) {
	path := filepath.Join(s.dir(), name)
	assert.NilError(s, os.MkdirAll(filepath.Dir(path), 0o755))
	writeFile(s, path, text)
}

// setTime sets the Go expression that BenchmarkTotal reports as its time.
func (s shop) setTime(nanoseconds string) {
	s.write("price/price.go", "package price\n\nconst Nanoseconds = "+nanoseconds+"\n")
}

func (s shop) commit() {
	shell(s.T, s.root, "git add . && git -c user.name=test -c user.email=test@example.com commit -qm change")
}

// snapshot returns the contents of all files, including those of git.
func (s shop) snapshot() map[string]string {
	files := map[string]string{}
	assert.NilError(s, filepath.WalkDir(s.root, func(path string, entry fs.DirEntry, err error) error {
		files[path] = ""
		if err == nil && !entry.IsDir() {
			files[path] = readText(s.T, path)
		}
		return err
	}))
	return files
}

// A comparison is the outcome of the compare command.
type comparison struct {
	Base              comparecmd.Base
	Benchmarks        []comparecmd.Change
	Findings          []struct{ Code string }
	UnchangedPackages []string

	stderr string
}

// compare is like gate, but times every benchmark, however slow the machine is.
func (s shop) compare(wantCode int, args ...string) comparison {
	s.Helper()
	return s.gate(wantCode, append([]string{"--count=10"}, args...)...)
}

// gate runs the command, and checks its exit code. The command must leave nothing behind, however it ends.
func (s shop) gate(wantCode int, args ...string) (c comparison) {
	s.Helper()
	before, temp := s.snapshot(), s.TempDir()
	var stderr strings.Builder
	cmd := exec.CommandContext(s.Context(), "keyspread", append([]string{"compare", "--format=json"}, args...)...)
	cmd.Dir = s.dir()
	cmd.Env = append(cmd.Environ(), "TMPDIR="+temp, "GOMAXPROCS=2")
	cmd.Stderr = &stderr
	stdout, _ := cmd.Output()
	c.stderr = stderr.String()
	assert.Equal(s, cmd.ProcessState.ExitCode(), wantCode, c.stderr)
	assert.DeepEqual(s, s.snapshot(), before)
	left, _ := os.ReadDir(temp)
	assert.Check(s, is.Len(left, 0))
	if wantCode == exitOK || wantCode == exitCheckFailed {
		assert.NilError(s, json.Unmarshal(stdout, &c))
	}
	return c
}

// verdicts returns a line such as "Total-2 slower 1.25" for each benchmark.
func (c comparison) verdicts() (lines []string) {
	for _, b := range c.Benchmarks {
		lines = append(lines, fmt.Sprintf("%s %s %.2f", b.Name, b.Time.Verdict, b.Time.Ratio))
	}
	return lines
}

func TestCompareBasePassesUnchangedCode(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	c := s.compare(exitOK, "--base", "main", "./...")
	assert.DeepEqual(t, c.verdicts(), []string{"Total-2 unchanged 1.00", "Cart/Put-2 unchanged 1.00", "Cart/Get-2 unchanged 1.00"})
	for _, b := range c.Benchmarks {
		assert.Equal(t, b.Time.Runs, 10, b.Name)
	}
	assert.Check(t, is.Len(c.Findings, 0))
	assert.Equal(t, c.Base.Commit+"\n", shell(t, s.root, "git rev-parse main"))
}

func TestCompareBaseFailsASlowdown(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	// One change is staged and a later one is not. The files on disk count.
	s.setTime("101")
	shell(t, s.root, "git add .")
	s.setTime("125")
	c := s.compare(exitCheckFailed, "--base", "main", "./price")
	assert.DeepEqual(t, c.verdicts(), []string{"Total-2 slower 1.25", "Cart/Put-2 unchanged 1.00", "Cart/Get-2 slower 1.25"})

	s.commit()
	c = s.compare(exitCheckFailed, "--base", "HEAD^", "--bench", "Total", "example.com/shop/...")
	assert.Check(t, c.Benchmarks[0].Time.Paired)
}

// The names have what a pattern must escape, and what looks like a core count. Each run leaves a line in a log.
func TestCompareBaseRepeatsOnlyWhatIsUnclear(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	log := filepath.Join(t.TempDir(), "log")
	s.write("price/price_test.go", `package price

import (
	"fmt"
	"os"
	"testing"
)

func BenchmarkParse(b *testing.B) {
	for name, allocs := range map[string]float64{"a|b (c)/bytes=8-40": Nanoseconds, "a": 1} {
		b.Run(name, func(b *testing.B) {
			b.ReportMetric(5, "ns/op")
			b.ReportMetric(allocs, "allocs/op")
			if b.N == 1 {
				log, _ := os.OpenFile(`+strconv.Quote(log)+`, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
				fmt.Fprintln(log, name)
				log.Close()
			}
		})
	}
}
`)
	s.commit()
	s.setTime("125")
	s.gate(exitCheckFailed, "--base", "main", "--allocs-only", "./price")
	assert.Equal(t, strings.Count(readText(t, log), "bytes=8-40\n"), 2*10)
	assert.Equal(t, strings.Count(readText(t, log), "a\n"), 2)
}

func TestCompareBaseFailsAWorseExactMetric(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.write("price/price_test.go", `package price

import (
	"fmt"
	"testing"
)

func BenchmarkBalance(b *testing.B) {
	fmt.Println("Unit imbalance assume=exact better=lower")
	b.ReportMetric(50, "ns/op")
	b.ReportMetric(Nanoseconds, "imbalance")
}
`)
	s.commit()
	s.setTime("125")
	c := s.compare(exitCheckFailed, "--base", "main", "./price")
	assert.DeepEqual(t, c.Benchmarks[0].Exact, []comparecmd.Exact{{Unit: "imbalance", Base: 100, Head: 125, Worsened: true}})
}

// exactBenchmark returns a test file with a benchmark that reports the value of an expression as an exact metric.
func exactBenchmark(pkg, name, imports, imbalance string) string {
	return fmt.Sprintf(`package %s

import (
	"fmt"
	"testing"
	%s
)

func Benchmark%s(b *testing.B) {
	fmt.Println("Unit imbalance assume=exact better=lower")
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(%s, "imbalance")
}
`, pkg, imports, name, imbalance)
}

// newExactShop has no times, so no verdict depends on how long a run takes. Package cart imports price, and tax stands alone.
func newExactShop(t *testing.T) shop {
	s := newShop(t)
	s.write("price/price_test.go", exactBenchmark("price", "Price", "", "Nanoseconds"))
	s.write("cart/cart_test.go", exactBenchmark("cart", "Cart", `"example.com/shop/price"`, "price.Nanoseconds"))
	s.write("tax/tax_test.go", exactBenchmark("tax", "Tax", "", "1"))
	s.commit()
	return s
}

func (c comparison) names() string {
	var names []string
	for _, b := range c.Benchmarks {
		names = append(names, strings.TrimSuffix(b.Name, "-2"))
	}
	return strings.Join(names, " ")
}

func TestCompareBaseSkipsWhatTheChangeCannotAffect(t *testing.T) {
	testmode.SkipUnlessNightly(t)
	t.Parallel()
	s := newExactShop(t)
	for _, c := range []struct{ file, text, want string }{
		{"README.md", "# Shop", ""},
		{"price/price.go", "package price\n\nconst Nanoseconds = 101\n", "Cart Price"},
		{"price/new_test.go", "package price\n", "Price"},
		{"tax/rates.md", "19%", "Tax"},
		{"settings.json", "{}", "Cart Price Tax"},
	} {
		s.write(c.file, c.text)
		got := s.gate(exitOK, "--base", "main")
		assert.Equal(t, got.names(), c.want, c.file)
		assert.Equal(t, len(got.UnchangedPackages), 3-len(got.Benchmarks), c.file)
		shell(t, s.root, "git checkout -q . && git clean -qf")
	}
	assert.Equal(t, s.compare(exitOK, "--base", "main", "./tax").names(), "Tax")

	// A skipped package must not hide a mistyped pattern.
	s.setTime("125")
	s.gate(exitOK, "--base", "main", "--bench", "Tax")
	s.gate(exitFailure, "--base", "main", "--bench", "Typo")
}

func TestCompareBaseFollowsTheList(t *testing.T) {
	testmode.SkipUnlessNightly(t)
	t.Parallel()
	s := newExactShop(t)
	const list = "benchmarks:\n  - {package: ./price, bench: Price}\n  - {package: ./tax}\n"
	s.write(comparecmd.ListName, list)
	s.setTime("125")
	assert.Equal(t, s.gate(exitCheckFailed, "--base", "main").names(), "Price Tax")
	assert.Equal(t, s.gate(exitCheckFailed, "--base", "main", "./cart").names(), "Cart")
	assert.Equal(t, s.gate(exitCheckFailed, "--base", "main", "--bench", "Cart").names(), "Cart")
	inside := shell(t, filepath.Join(s.dir(), "cart"), "keyspread compare --base main --warn-only --format csv")
	assert.Check(t, is.Regexp(`(?s)shop/price,Price.*shop/tax,Tax`, inside))

	s.write(comparecmd.ListName, strings.Replace(list, "bench: Price", "bench: Renamed", 1))
	assert.Check(t, is.Regexp(comparecmd.ListName+`:2.*"Renamed"`, s.gate(exitFailure, "--base", "main").stderr))

	// An acceptance covers only what it names, and only the change that adds it.
	const accepted = "accepted:\n  - {name: Price$, metrics: [imbalance], because: fewer salts}\n"
	s.write(comparecmd.ListName, list+accepted)
	assert.Equal(t, s.gate(exitOK, "--base", "main").Benchmarks[0].Accepted["imbalance"], "fewer salts")
	s.gate(exitCheckFailed, "--base", "main", "./cart")
	s.commit()
	s.setTime("150")
	s.gate(exitCheckFailed, "--base", "main")
}

func TestCompareBaseReportsAddedAndRemovedBenchmarks(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	const other = "package other\n\nimport \"testing\"\n\nfunc BenchmarkTotal(b *testing.B) {}\n"
	s.write("removed/other_test.go", other)
	s.commit()
	assert.NilError(t, os.RemoveAll(filepath.Join(s.dir(), "removed")))
	s.write("added/other_test.go", other)

	c := s.compare(exitOK, "--base", "main", "--bench", "Total", "./...")
	assert.DeepEqual(t, c.verdicts(), []string{"Total-2 unchanged 1.00"})
	assert.Equal(t, fmt.Sprint(c.Findings), "[{missing-benchmark} {missing-benchmark}]")

	// The change that adds the first benchmarks passes with a warning, wherever the command runs.
	c = s.compare(exitOK, "--base", "main", "./added")
	assert.Check(t, is.Len(c.Benchmarks, 0))
	assert.Equal(t, fmt.Sprint(c.Findings), "[{missing-benchmark}]")
	inside := shell(t, filepath.Join(s.dir(), "added"), "keyspread compare --base main --allocs-only --figures out --format json")
	assert.Check(t, is.Contains(inside, "missing-benchmark"))
	image := shell(t, s.dir(), "keyspread compare --base main --allocs-only -o compare.png ./added 2>&1")
	assert.Check(t, is.Contains(image, "compare.png was not written"))

	// A selection that matches nothing in the work tree must not pass, even if it did match in the base.
	s.write("removed/other.go", "package other\n")
	s.compare(exitFailure, "--base", "main", "./removed")
	s.compare(exitFailure, "--base", "main", "--bench", "Typo", "./price")
}

// An error names the side that is at fault, and repeats what Go says about it.
func TestCompareBaseNamesTheBrokenSide(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.setTime("undefinedName")
	c := s.compare(exitFailure, "--base", "main", "./...")
	assert.Check(t, is.Regexp(`(?s)work tree[^\n]*:\n.*price.go:3:.*undefinedName`, c.stderr))

	s.commit()
	s.setTime("100")
	c = s.compare(exitFailure, "--base", "main", "--warn-only", "./...")
	assert.Check(t, is.Regexp(`(?s)keyspread: [^\n]*main \([0-9a-f]{8}\)[^\n]*:\n.*price.go:3:.*undefinedName.*--base`, c.stderr))

	assert.NilError(t, os.Remove(filepath.Join(s.dir(), "price/testdata/prices.txt")))
	c = s.compare(exitFailure, "--base", "main^", "./...")
	assert.Check(t, is.Regexp(`(?s)keyspread: [^\n]*example.com/shop/price[^\n]*work tree.*prices.txt`, c.stderr))
}

// With this workspace, an import path leads to the work tree even from the copy of the base.
func TestCompareBaseNeverComparesTheWorkTreeWithItself(t *testing.T) {
	s := newShop(t)
	s.write("go.work", "go 1.22\n\nuse .\n")
	t.Setenv("GOWORK", filepath.Join(s.dir(), "go.work"))
	s.setTime("125")
	c := s.compare(exitFailure, "--base", "main", "example.com/shop/price")
	assert.Check(t, is.Contains(c.stderr, "GOWORK=off"))
}

// A workspace that git ignores could give the work tree faster dependencies than the base has.
func TestCompareBaseRefusesAWorkspaceOnOneSide(t *testing.T) {
	s := newShop(t)
	s.write("go.work", "go 1.22\n\nuse .\n")
	c := s.compare(exitFailure, "--base", "main", "./...")
	assert.Check(t, is.Contains(c.stderr, "GOWORK=off"))

	t.Setenv("GOWORK", "off")
	s.compare(exitOK, "--base", "main", "--bench", "Total", "./...")
}

// The benchmark stands for an error that records its source file, and so allocates more in a longer directory.
func TestCompareBaseInALongDirectory(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.write("price/caller_test.go", `package price

import (
	"runtime"
	"testing"
)

func BenchmarkCaller(b *testing.B) {
	_, file, _, _ := runtime.Caller(0)
	b.ReportMetric(1, "allocs/op")
	b.ReportMetric(float64(len(file)), "B/op")
}
`)
	s.commit()
	long := filepath.Join(t.TempDir(), strings.Repeat("payments", 15))
	assert.NilError(t, os.Rename(s.root, long))
	s.root = long
	s.compare(exitOK, "--base", "main", "--bench", "Caller", "--allocs-only", "./...")
}

// Git sets GIT_DIR for the hooks of a linked work tree.
func TestCompareBaseInAHook(t *testing.T) {
	s := newShop(t)
	t.Setenv("GIT_DIR", filepath.Join(s.root, ".git"))
	s.setTime("125")
	s.compare(exitCheckFailed, "--base", "main", "--bench", "Total", "./...")
}

func TestCompareBaseSuggestsTheRemoteBranch(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	shell(t, s.root, "git update-ref refs/remotes/origin/trunk main")
	assert.Check(t, is.Contains(s.compare(exitUsage, "--base", "trunk", "./...").stderr, "--base origin/trunk"))
	assert.Check(t, is.Contains(s.compare(exitUsage, "--base", "HEAD^", "./...").stderr, "fetch-depth"))
}
