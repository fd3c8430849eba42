package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/diff"
	"github.com/rogpeppe/go-internal/testscript"
	"github.com/rogpeppe/go-internal/txtar"
	"gotest.tools/v3/assert"
	"gotest.tools/v3/golden"

	"github.com/keyspread/keyspread/bench/testsize"
)

// TestMain puts the command on the PATH of all tests.
func TestMain(m *testing.M) { testscript.Main(m, map[string]func(){"keyspread": main}) }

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
	testsize.Sequential(t)
	runScripts(t, "testdata/script")
}

// These scripts take the input formats and special cases through several commands.
func TestLongScripts(t *testing.T) {
	if testing.Short() {
		t.Skip("runs in make test-long")
	}
	runScripts(t, "testdata/script/long")
}

// fixtures are the directories that a script reaches through variables, such as $INPUTS.
var fixtures = map[string]string{
	"BENCH":    "internal/regression/testdata",
	"DEDUP":    "internal/dedupsize/testdata",
	"SCHEMAS":  "internal/kafka/serde/testdata",
	"INGEST":   "internal/input/testdata",
	"PLANS":    "internal/contract/testdata/terraform",
	"FAULTS":   "testdata/faults",
	"INPUTS":   inputs,
	"CAPTURED": filepath.Join(inputs, captured),
}

// runScripts runs the scripts in a directory. See [session] for the commands that they have in addition to testscript's.
func runScripts(t *testing.T, dir string) {
	codes := findingCodes(t)
	testscript.Run(t, testscript.Params{
		Dir:             dir,
		ContinueOnError: true,
		Cmds:            sessionCommands,
		Setup: func(env *testscript.Env) error {
			// The paths are relative, so that the lines of the output break at the same words in every checkout.
			for name, path := range fixtures {
				env.Setenv(name, name)
				if err := os.Symlink(absolute(t, path), filepath.Join(env.WorkDir, name)); err != nil {
					return err
				}
			}
			s := &session{codes: codes}
			env.Values[sessionKey{}] = s
			env.Defer(func() {
				name := strings.TrimPrefix(filepath.Base(env.WorkDir), "script-")
				if s.transcript.Len() > 0 {
					checkGolden(t, "testdata/golden/"+name+".txt", strings.ReplaceAll(s.transcript.String(), env.WorkDir, "$WORK"))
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
	quick, _ := filepath.Glob("testdata/script/*.txtar")
	long, _ := filepath.Glob("testdata/script/long/*.txtar")
	for _, path := range append(quick, long...) {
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
