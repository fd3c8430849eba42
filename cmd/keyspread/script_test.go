package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/diff"
	"github.com/rogpeppe/go-internal/testscript"
	"github.com/rogpeppe/go-internal/txtar"
	"github.com/urfave/cli/v2"
	"gotest.tools/v3/assert"
	"gotest.tools/v3/golden"

	"github.com/keyspread/keyspread/bench/testsupport/testmode"
)

// TestMain puts the command on the PATH of all tests.
func TestMain(m *testing.M) {
	cli.HelpFlag = sharedFlag{cli.HelpFlag.(*cli.BoolFlag)}
	cli.VersionFlag = sharedFlag{cli.VersionFlag.(*cli.BoolFlag)}
	testscript.Main(m, map[string]func(){
		"keyspread":         main,
		"keyspread-quickly": func() { os.Exit(runQuickly(context.Background(), os.Args[1:], os.Stdin, os.Stdout, os.Stderr)) },
	})
}

// A sharedFlag lets parallel tests run commands in this process. Package cli has two global flags, and writes to both in
// every run.
type sharedFlag struct{ *cli.BoolFlag }

func (f sharedFlag) Apply(set *flag.FlagSet) error { return new(*f.BoolFlag).Apply(set) }

// quickShell is like shell, but keyspread runs as in [runQuickly].
func quickShell(t *testing.T, dir, script string) string {
	t.Helper()
	return shell(t, dir, `keyspread() { keyspread-quickly "$@"; }; `+script)
}

// runQuickly is like run, with short simulations. It suits a test of flags, formats or wording. The documentation and
// the long scripts check the figures of the real program.
func runQuickly(ctx context.Context, args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	return shortened(rootCommand, quickRecords).run(ctx, args, stdin, stdout, stderr)
}

// quickRecords is a twentieth of the planner's usual simulation. Each of 12 consumers then gets about 800 records, which
// shows its utilisation to within 4%.
const quickRecords = 10_000

// quickKeySets give a median over key names to within about 4 points.
const quickKeySets = 33

// fewestRecords is for a test that runs a command in many formats, and looks at no figure.
const fewestRecords = 1000

// shortened returns a command whose simulations have one timing and, unless the input gives their length, at most so
// many records.
func shortened(c command, records int) command {
	if define := c.define; define != nil {
		c.define = func(r *runner) action {
			r.maxRecords = records
			r.maxTimings = 1
			r.maxKeySets = quickKeySets
			return define(r)
		}
	}
	c.subcommands = slices.Clone(c.subcommands)
	for i, sub := range c.subcommands {
		c.subcommands[i] = shortened(sub, records)
	}
	return c
}

// checkGolden fails the test if got differs from the contents of the file.
func checkGolden(t *testing.T, path, got string) {
	t.Helper()
	if golden.FlagUpdate() {
		writeFile(t, path, got)
	}
	if d := diff.Diff(path, []byte(readText(t, path)), "got", []byte(got)); d != nil {
		t.Errorf("output changed; if that is intended, run make golden\n%s", d)
	}
}

func readText(t *testing.T, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

func writeFile(t testing.TB, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

func absolute(t *testing.T, path string) string {
	t.Helper()
	path, err := filepath.Abs(path)
	if err != nil {
		t.Fatal(err)
	}
	return path
}

func TestScripts(t *testing.T) {
	testmode.Sequential(t)
	runScripts(t, findScripts(t, "script"), true)
}

// These scripts take a case from its flags to its output, with short simulations. The rules that they combine have quick
// tests in their own packages, so make test can do without them.
func TestCaseScripts(t *testing.T) {
	testmode.SkipUnlessLong(t)
	testmode.Sequential(t)
	runScripts(t, findScripts(t, "script/cases"), true)
}

// These scripts take the input formats and special cases through several commands.
func TestLongScripts(t *testing.T) {
	testmode.SkipUnlessLong(t)
	runScripts(t, findScripts(t, "script/long"), false)
}

// nightlyOrUpdating decides whether a nightly test runs if it has golden files, which make golden must still write.
func nightlyOrUpdating() bool { return testmode.Nightly() || golden.FlagUpdate() }

func skipUnlessNightlyOrUpdating(t *testing.T) {
	t.Helper()
	if !nightlyOrUpdating() {
		testmode.SkipUnlessNightly(t)
	}
}

// fixtures are the directories that a script reaches through variables, such as $INPUTS.
var fixtures = map[string]string{
	"BENCH":    "internal/comparecmd/testdata",
	"DEDUP":    "internal/dedupcmd/testdata",
	"SCHEMAS":  "internal/kafka/serde/testdata",
	"INGEST":   "internal/input/formats/testdata",
	"PLANS":    "internal/contract/testdata/terraform",
	"FAULTS":   "testdata/faults",
	"INPUTS":   inputs,
	"CAPTURED": filepath.Join(inputs, captured),
}

// findScripts returns the scripts in a folder below testdata. A script about one command lies in the folder of its feature,
// and a script about several commands lies here. All of them run here, because no other package can import the command.
func findScripts(t *testing.T, folder string) (scripts []script) {
	t.Helper()
	owners, err := filepath.Glob("internal/*cmd")
	assert.NilError(t, err)
	for _, owner := range append(owners, ".") {
		testdata := absolute(t, filepath.Join(owner, "testdata"))
		paths, err := filepath.Glob(filepath.Join(testdata, folder, "*.txtar"))
		assert.NilError(t, err)
		for _, path := range paths {
			name := strings.TrimSuffix(filepath.Base(path), ".txtar")
			scripts = append(scripts, script{name, path, filepath.Join(testdata, "golden", name+".txt")})
		}
	}
	return scripts
}

// A script has its own golden file, which need not exist if the script records no output.
type script struct{ name, path, golden string }

// runScripts runs scripts. See [session] for the commands that they have in addition to testscript's.
// The caller must not be a parallel test, because quick scripts change the working directory.
func runScripts(t *testing.T, scripts []script, quick bool) {
	var paths []string
	goldens := map[string]string{}
	for _, s := range scripts {
		assert.Equal(t, goldens[s.name], "", "two scripts are called %s", s.name)
		goldens[s.name] = s.golden
		paths = append(paths, s.path)
	}
	home := absolute(t, ".")
	codes := findingCodes(t)
	testscript.Run(t, testscript.Params{
		Files:           paths,
		ContinueOnError: true,
		Cmds:            sessionCommands,
		Condition: func(name string) (bool, error) { // A slow script starts with "[!nightly] skip".
			if name != "nightly" {
				return false, fmt.Errorf("unknown condition %q; the only one is nightly", name)
			}
			return nightlyOrUpdating(), nil
		},
		Setup: func(env *testscript.Env) error {
			// The paths are relative, so that the lines of the output break at the same words in every checkout.
			for name, path := range fixtures {
				env.Setenv(name, name)
				if err := os.Symlink(filepath.Join(home, path), filepath.Join(env.WorkDir, name)); err != nil {
					return err
				}
			}
			s := &session{quick: quick, codes: codes, followed: map[string]bool{}}
			env.Values[sessionKey{}] = s
			env.Defer(func() {
				name := strings.TrimPrefix(filepath.Base(env.WorkDir), "script-")
				if s.transcript.Len() > 0 {
					checkGolden(t, goldens[name], strings.ReplaceAll(s.transcript.String(), env.WorkDir, "$WORK"))
				}
			})
			return nil
		},
	})
}

// A script asserts exit codes, JSON fields, finding codes, and names and numbers in the output. Sentences belong in the
// golden files, which make golden can update. A negative assertion on a sentence is worse still: it passes for ever
// once the sentence has changed.
func TestScriptsDoNotDependOnWording(t *testing.T) {
	threeWords := regexp.MustCompile(`^(! )?(stdout|stderr|grep) (-count=\d+ )?'[^']*[A-Za-z]+(( |\\s\+?)[A-Za-z]+){2}`)
	// "! exec" accepts any exit code, even that of a crash. And make test-long would not run the lines after [!short].
	vague := regexp.MustCompile(`^(! exec keyspread|\[!?short\])`)
	for _, s := range slices.Concat(findScripts(t, "script"), findScripts(t, "script/*")) {
		path := s.path
		archive, err := txtar.ParseFile(path)
		assert.NilError(t, err)
		for i, line := range strings.Split(string(archive.Comment), "\n") {
			if threeWords.MatchString(line) {
				t.Errorf("%s:%d: asserts a phrase; use json or finding, and golden for the wording", path, i+1)
			}
			if vague.MatchString(line) {
				t.Errorf("%s:%d: use exits CODE for a failure, and a script in long/ for a slow command", path, i+1)
			}
		}
	}
}
