package main

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/diff"
	"github.com/rogpeppe/go-internal/testscript"
	"gotest.tools/v3/golden"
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

func TestScripts(t *testing.T) { runScripts(t, "testdata/script") }

// These scripts take the input formats and special cases through several commands.
func TestLongScripts(t *testing.T) {
	if testing.Short() {
		t.Skip("runs in make test-long")
	}
	runScripts(t, "testdata/script/long")
}

// runScripts runs the scripts in a directory. Their extra command "golden" is like "exec", but
// also records the output and the exit code, which must match testdata/golden/SCRIPT.txt.
// "golden -stderr" leaves out standard output. "exits CODE" is like "exec", but expects that exit code.
func runScripts(t *testing.T, dir string) {
	variables := map[string]string{
		"BENCH":    absolute(t, "internal/regression/testdata"),
		"DEDUP":    absolute(t, "internal/dedupsize/testdata"),
		"SCHEMAS":  absolute(t, "internal/kafka/serde/testdata"),
		"INGEST":   absolute(t, "internal/input/testdata"),
		"PLANS":    absolute(t, "internal/contract/testdata/terraform"),
		"INPUTS":   absolute(t, inputs),
		"CAPTURED": absolute(t, filepath.Join(inputs, captured)),
	}
	testscript.Run(t, testscript.Params{
		Dir:             dir,
		ContinueOnError: true,
		Cmds:            map[string]func(*testscript.TestScript, bool, []string){"golden": recordCommand, "exits": exitsWith},
		Setup: func(env *testscript.Env) error {
			replacements := []string{env.WorkDir, "$WORK"}
			for _, name := range slices.Sorted(maps.Keys(variables)) { // CAPTURED must precede INGEST, its parent.
				path := variables[name]
				env.Setenv(name, path)
				replacements = append(replacements, path, "$"+name)
			}
			transcript := new(strings.Builder)
			env.Values["transcript"] = transcript
			env.Defer(func() {
				if name := strings.TrimPrefix(filepath.Base(env.WorkDir), "script-"); transcript.Len() > 0 {
					checkGolden(t, "testdata/golden/"+name+".txt", strings.NewReplacer(replacements...).Replace(transcript.String()))
				}
			})
			return nil
		},
	})
}

func recordCommand(ts *testscript.TestScript, wantFailure bool, args []string) {
	onlyStderr := args[0] == "-stderr"
	if onlyStderr {
		args = args[1:]
	}
	err := ts.Exec(args[0], args[1:]...)
	transcript := ts.Value("transcript").(*strings.Builder)
	fmt.Fprintf(transcript, "$ %s\n", strings.Join(args, " "))
	for line := range strings.Lines(ts.ReadFile("stderr")) {
		transcript.WriteString("! " + line)
	}
	if !onlyStderr {
		transcript.WriteString(ts.ReadFile("stdout"))
	}
	if err != nil {
		fmt.Fprintf(transcript, "[%v]\n", err)
	}
	transcript.WriteString("\n")
	if wantFailure != (err != nil) {
		ts.Fatalf("got error %v, want failure: %v", err, wantFailure)
	}
}

func exitsWith(ts *testscript.TestScript, _ bool, args []string) {
	err := ts.Exec(args[1], args[2:]...)
	if exit, ok := errors.AsType[*exec.ExitError](err); !ok || strconv.Itoa(exit.ExitCode()) != args[0] {
		ts.Fatalf("got error %v, want exit code %s", err, args[0])
	}
}
