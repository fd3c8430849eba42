//go:build unix

package comparecmd

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/cmdtest"
	"github.com/keyspread/keyspread/reports/document"
)

// fakeGo stands for the go command, because real builds take seconds. The tests of the command use the real one.
//
// A tree has one package. Its test binary is the script bench.sh, and the file fault makes a go command fail. $LOG gets
// the arguments of each build.
const fakeGo = `#!/bin/sh
if [ -f fault ]; then
	read -r fault < fault
	[ "$fault" = "$1" ] && printf 'cannot\t%s\n' "$1" >&2 && exit 1
fi
case "$1 $2" in
"env GOWORK") if [ -f go.work ]; then echo "$PWD/go.work"; else echo off; fi ;;
"env GOVERSION") printf 'go1.25\n%s\n' "$GOFLAGS" ;;
"list -deps") echo "$PWD"; echo "$REPLACED" ;;
"list "*) printf '{"ImportPath": "shop", "Dir": "%s", "TestGoFiles": ["bench.sh"]} {"ImportPath": "untested"}' "$PWD" ;;
"test -c") cp bench.sh "$5"; shift 5; echo "build $*" >> "$LOG" ;;
esac
`

// benchScript returns a test binary that logs its turn, and prints something before its result.
func benchScript(side, name string, nanoseconds int) string {
	const script = "#!/bin/sh\necho %s >> \"$LOG\"\nprintf 'pkg: shop\\nloading... Benchmark%s \\t1\\t%d ns/op 0 allocs/op\\n'\n"
	return fmt.Sprintf(script, side, name, nanoseconds)
}

func writeFile(t *testing.T, name, text string) {
	t.Helper()
	assert.NilError(t, os.WriteFile(name, []byte(text), 0o755))
}

// enterRepository changes to a subdirectory of a new git repository. The branch main has a benchmark of 100 ns, and
// origin/broken does not build.
func enterRepository(t *testing.T) {
	bin, root := t.TempDir(), t.TempDir()
	writeFile(t, filepath.Join(bin, "go"), fakeGo)
	t.Setenv("PATH", bin+string(filepath.ListSeparator)+os.Getenv("PATH"))
	t.Setenv("GOFLAGS", "")
	assert.NilError(t, os.Mkdir(filepath.Join(root, "shop"), 0o755))
	t.Chdir(filepath.Join(root, "shop"))
	writeFile(t, "bench.sh", benchScript("base", "Total", 100))
	writeFile(t, "fault", "test\n")
	const commit = "git add -A && git -c user.name=test -c user.email=test@example.com commit -qm change"
	output, err := exec.Command("sh", "-ec", "git init -q -b main ..;"+commit+
		"; git update-ref refs/remotes/origin/broken main; rm fault;"+commit).CombinedOutput()
	assert.NilError(t, err, "%s", output)
}

// runAgainst compares the work tree with a revision. It also returns the builds and the turns of the two sides.
func runAgainst(t *testing.T, revision string, packages ...string) (d *document.Document, log string, err error) {
	temp, logFile := t.TempDir(), cmdtest.File(t, "log", "")
	t.Setenv("TMPDIR", temp)
	t.Setenv("LOG", logFile)
	source, _ := cmdtest.Reader(t, "")
	o := Request{
		Source: source, Revision: revision, Args: packages, Count: MinRuns, HandlesInterrupt: new(atomic.Bool),
	}
	d, err = o.Run(t.Context())
	assert.Check(t, err != nil || o.HandlesInterrupt.Load())
	left, _ := os.ReadDir(temp)
	assert.Check(t, len(left) == 0, "left behind: %v", left)
	logged, _ := os.ReadFile(logFile)
	return d, strings.Join(strings.Fields(string(logged)), " "), err
}

func TestCompareRevision(t *testing.T) {
	testmode.SkipUnlessLong(t) // The test needs git.
	enterRepository(t)
	t.Run("the sides take turns", func(t *testing.T) {
		writeFile(t, "bench.sh", benchScript("head", "Total", 125))
		d, log, err := runAgainst(t, "main")
		assert.NilError(t, err)
		const build = "build -ldflags=-funcalign=64 shop "
		assert.Equal(t, log, build+build+"head base base head head base base head head base")
		r := d.Result.(*report)
		assert.Check(t, r.paired && r.Base.Revision == "main")
		assert.Equal(t, cmdtest.Dump(r.Benchmarks[0].Time.Ratio), "1.25")
	})
	t.Run("a renamed benchmark runs once", func(t *testing.T) {
		t.Setenv("GOFLAGS", "-ldflags=-s")
		writeFile(t, "bench.sh", benchScript("head", "Sum", 100))
		d, log, err := runAgainst(t, "main")
		assert.NilError(t, err)
		assert.Equal(t, log, "build shop build shop head base")
		assert.Equal(t, len(d.Findings), 2)
	})
	for _, c := range []struct{ revision, pattern, file, text, want string }{
		{revision: "broken", want: `"broken" is not a local branch; use --base origin/broken`},
		{revision: "main~2", want: `"main~2" is not a commit`},
		{revision: "origin/broken", want: ") does not build:\n  cannot  test\nchoose a --base that builds"},
		{pattern: "/shop", want: "the absolute path /shop"},
		{file: "fault", text: "list\n", want: "the work tree does not build:\n  cannot  list"},
		{file: "go.work", want: "go.work, which is not part of the base main ("},
		{file: "bench.sh", text: "#!/bin/sh\n", want: `no benchmark in ./... matches "."`},
		{
			file: "bench.sh",
			text: "#!/bin/sh\nprintf 'BenchmarkA\\nBenchmarkB\\n--- FAIL\\nBenchmarkC\\n'; echo why >&2; exit 1",
			want: "fails in the work tree (exit status 1); correct it there, or select others with --bench:\n" +
				"  BenchmarkB\n  --- FAIL\n  BenchmarkC\n  why",
		},
	} {
		writeFile(t, "bench.sh", benchScript("head", "Total", 100))
		if c.file != "" {
			writeFile(t, c.file, c.text)
		}
		_, _, err := runAgainst(t, cmp.Or(c.revision, "main"), cmp.Or(c.pattern, "./..."))
		assert.ErrorContains(t, err, c.want)
		assert.NilError(t, os.RemoveAll(c.file))
	}
	t.Run("the base uses a module of the work tree", func(t *testing.T) {
		t.Setenv("REPLACED", os.Getenv("PWD"))
		_, _, err := runAgainst(t, "main")
		assert.ErrorContains(t, err, "which is part of the work tree")
	})
}

func TestStopwatch(t *testing.T) {
	var clock time.Time
	watch := newStopwatch(func() time.Time { return clock })
	// A second passes before each piece of output.
	for _, output := range []string{
		"BenchmarkCart\n", "loading the cart... ", "BenchmarkCart/Put\n", "BenchmarkCart/Put-2 \t 1",
		"00\t5 ns/op\nBenchmarkCart/Get\n", "connected\n", "ready\n", "BenchmarkCart/Get-2\t100\t5 ns/op\n",
	} {
		clock = clock.Add(time.Second)
		fmt.Fprint(watch, output)
	}
	assert.DeepEqual(t, watch.elapsed, map[string]time.Duration{"Cart/Put-2": 2 * time.Second, "Cart/Get-2": 3 * time.Second})
}

func TestPadPath(t *testing.T) {
	assert.Equal(t, padPath("base", 2), "base")
	assert.Equal(t, padPath("base", 6), "base__")
	assert.Equal(t, len(padPath("base", 1000)), 204)
}

func TestExcerptFitsAScreen(t *testing.T) {
	lines := []byte(strings.Repeat("x\n", 15))
	assert.Equal(t, excerpt(lines)+"\n", strings.Repeat("  x\n", 15))
	assert.Equal(t, excerpt(lines, []byte("y")), excerpt(lines)+"\n  ...")
}

func TestPackagesThatMayHaveBenchmarks(t *testing.T) {
	dir := filepath.Dir(cmdtest.File(t, "plain_test.go", "func TestA"))
	assert.Check(t, !(&testPackage{Dir: dir, TestGoFiles: []string{"plain_test.go"}}).mayHaveBenchmarks())
	assert.Check(t, (&testPackage{Dir: dir, XTestGoFiles: []string{"unreadable_test.go"}}).mayHaveBenchmarks())
	assert.Check(t, (&testPackage{InvalidGoFiles: []string{"broken.go"}}).mayHaveBenchmarks())
}
