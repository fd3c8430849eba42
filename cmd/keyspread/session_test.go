package main

import (
	"compress/gzip"
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/itchyny/gojq"
	"github.com/rogpeppe/go-internal/testscript"
	"gotest.tools/v3/assert"
)

// A session is the state of one script. It adds these commands to those of testscript:
//
//	exits CODE COMMAND...
//		Runs a command, and expects that exit code. For the codes 1 and 2, the error goes to the golden file.
//	golden [-stderr] [exits CODE] COMMAND...
//		Runs a command, and adds its output, or only its standard error, to golden/SCRIPT.txt in the testdata
//		folder of the script.
//	json FILTER
//		Expects the jq filter to give true for the result of the last command. See testdata/script/functions.jq.
//	[!] finding CODE
//		Expects that result to have a note or warning with this code. With "!", it expects no finding with the code.
//	blocker CODE
//		Expects that result to have a blocker with this code.
//
// For example, these lines keep the wording in the golden file, and the facts where make golden cannot change them:
//
//	golden exits 3 keyspread plan hot.csv --rate 10000/s --consumer-rate 2500/s
//	json '.oversizedKey.key == "whale"'
//	finding noisy-plan
//
// The result is the JSON on standard output, or in the file of "-o NAME.json". If the last command wrote neither, it
// runs again with --format json. That needs a command that exits or golden has run, and that reads no standard input.
//
// In a quick script, exits and golden run keyspread in the process of the test, with the short simulations of
// [runQuickly]. For the real program, write "exec keyspread", alone or after those. Standard input needs that, and so
// does a precise figure from a simulation. A long script always runs the real program.
type session struct {
	quick      bool
	codes      map[string]bool // of all findings
	followed   map[string]bool // the advice that has been tried; see [session.followAdvice]
	transcript strings.Builder

	command        []string // the last one that exits or golden has run
	code           int      // its exit code
	inProcess      bool
	stdout, stderr string
	result         []byte // its JSON; nil until it is needed
}

type sessionKey struct{}

//go:embed testdata/script/functions.jq
var jqFunctions string

var sessionCommands = map[string]func(*testscript.TestScript, bool, []string){
	"gzip":   compressFile,
	"exits":  scriptCommand((*session).exits),
	"golden": scriptCommand((*session).golden),
	"json":   scriptCommand((*session).json),
	"blocker": scriptCommand(func(s *session, ts *testscript.TestScript, args []string) {
		s.expectFinding(ts, args, `any(. == "blocker")`)
	}),
	"finding": func(ts *testscript.TestScript, negated bool, args []string) {
		severities := `length > 0 and all(. != "blocker")`
		if negated {
			severities = "length == 0"
		}
		ts.Value(sessionKey{}).(*session).expectFinding(ts, args, severities)
	},
}

// scriptCommand adapts a method of session that cannot be negated.
func scriptCommand(method func(*session, *testscript.TestScript, []string)) func(*testscript.TestScript, bool, []string) {
	return func(ts *testscript.TestScript, negated bool, args []string) {
		if negated || len(args) == 0 {
			ts.Fatalf("this command needs arguments, and cannot be negated")
		}
		method(ts.Value(sessionKey{}).(*session), ts, args)
	}
}

func (s *session) exits(ts *testscript.TestScript, args []string) {
	want := s.run(ts, args[0], args[1:])
	if want == exitFailure || want == exitUsage {
		s.record(false)
		s.followAdvice(ts)
	}
}

func (s *session) golden(ts *testscript.TestScript, args []string) {
	withStdout := args[0] != "-stderr"
	if !withStdout {
		args = args[1:]
	}
	if args[0] != "exits" {
		args = append([]string{"exits", "0"}, args...)
	}
	s.run(ts, args[1], args[2:])
	s.record(withStdout)
	s.followAdvice(ts)
}

// run runs a command, and fails unless it has the exit code, which it returns as a number.
func (s *session) run(ts *testscript.TestScript, code string, command []string) int {
	want, err := strconv.Atoi(code)
	ts.Check(err)
	s.inProcess = s.quick && command[0] == "keyspread"
	if command[0] == "exec" {
		command = command[1:]
	}
	s.command = command
	s.result = nil
	if s.inProcess {
		s.code, s.stdout, s.stderr = runInProcess(ts, command[1:])
		fmt.Fprint(ts.Stdout(), s.stdout)
		fmt.Fprint(ts.Stderr(), s.stderr)
	} else {
		s.code = exitCodeOf(ts, ts.Exec(command[0], command[1:]...))
		s.stdout, s.stderr = ts.ReadFile("stdout"), ts.ReadFile("stderr")
	}
	if s.code != want {
		ts.Fatalf("got exit code %d, want %d", s.code, want)
	}
	for _, output := range []string{s.stdout, s.stderr} {
		if flags := wrongHints(command, output); len(flags) > 0 {
			ts.Fatalf("the output names %s, which the command lacks", flags)
		}
	}
	return want
}

func exitCodeOf(ts *testscript.TestScript, err error) int {
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return exit.ExitCode()
	}
	ts.Check(err)
	return exitOK
}

// processState guards the working directory and the environment, which the scripts share.
var processState sync.Mutex

// runInProcess runs keyspread in the directory and the environment of a script. Starting a process would take longer
// than most commands do.
func runInProcess(ts *testscript.TestScript, args []string) (code int, stdout, stderr string) {
	processState.Lock()
	defer processState.Unlock()
	home, err := os.Getwd()
	ts.Check(err)
	ts.Check(os.Chdir(ts.MkAbs(".")))
	defer os.Chdir(home)
	for _, name := range []string{"PWD", "GITHUB_STEP_SUMMARY", secretVariable, storeVariable} {
		defer os.Setenv(name, os.Getenv(name))
		ts.Check(os.Setenv(name, ts.Getenv(name)))
	}
	var output, remarks strings.Builder
	code = runQuickly(context.Background(), args, strings.NewReader(""), &output, &remarks)
	return code, output.String(), remarks.String()
}

func (s *session) record(withStdout bool) {
	fmt.Fprintf(&s.transcript, "$ %s\n", strings.Join(s.command, " "))
	for line := range strings.Lines(s.stderr) {
		if !strings.Contains(line, "estimated time left") { // Only a busy machine prints this progress line.
			s.transcript.WriteString("! " + line)
		}
	}
	if withStdout {
		s.transcript.WriteString(s.stdout)
	}
	if s.code != 0 {
		fmt.Fprintf(&s.transcript, "[exit status %d]\n", s.code)
	}
	s.transcript.WriteString("\n")
}

func (s *session) expectFinding(ts *testscript.TestScript, args []string, severities string) {
	// "! finding" would otherwise pass for ever after a code is renamed.
	if len(args) != 1 || !s.codes[args[0]] {
		ts.Fatalf("want one finding code that exists, got %q", args)
	}
	s.json(ts, []string{fmt.Sprintf("[.findings[] | select(.code == %q).severity] | %s", args[0], severities)})
}

func (s *session) json(ts *testscript.TestScript, args []string) {
	query, err := gojq.Parse(jqFunctions + strings.Join(args, " "))
	ts.Check(err)
	text := s.lastResult(ts)
	var result any
	ts.Check(json.Unmarshal(text, &result))
	var values []any
	for iterator := query.Run(result); ; {
		value, ok := iterator.Next()
		if !ok {
			break
		}
		values = append(values, value)
	}
	if len(values) != 1 || values[0] != true {
		ts.Logf("%.4000s", text)
		ts.Fatalf("got %v, want [true]", values)
	}
}

// lastResult returns the JSON of the last command. It leaves the script's stdout and stderr as they are.
func (s *session) lastResult(ts *testscript.TestScript) []byte {
	stdout := ts.ReadFile("stdout")
	if strings.HasPrefix(stdout, "{") {
		return []byte(stdout)
	}
	if s.command == nil || s.stdout != stdout || s.stderr != ts.ReadFile("stderr") {
		ts.Fatalf("the last command printed no JSON; run it with exits or golden instead of exec")
	}
	if i := slices.Index(s.command, "-o"); i >= 0 && filepath.Ext(s.command[i+1]) == ".json" {
		return []byte(ts.ReadFile(s.command[i+1]))
	}
	if s.result == nil {
		s.result = s.repeatAsJSON(ts)
	}
	return s.result
}

func (s *session) repeatAsJSON(ts *testscript.TestScript) []byte {
	args := slices.Clone(s.command[1:])
	for _, flag := range []string{"-o", "--format", "--figures", "--chart"} {
		if i := slices.Index(args, flag); i >= 0 {
			args = slices.Delete(args, i, i+2)
		}
	}
	code, stdout := s.repeat(ts, append(args, "--format", "json"))
	if code != s.code {
		ts.Fatalf("with --format json, the exit code is %d instead of %d", code, s.code)
	}
	return []byte(stdout)
}

// repeat runs the last program in the same way, but with other arguments.
func (s *session) repeat(ts *testscript.TestScript, args []string) (code int, stdout string) {
	if s.inProcess {
		code, stdout, _ = runInProcess(ts, args)
		return code, stdout
	}
	cmd := exec.Command(s.command[0], args...)
	cmd.Dir = ts.MkAbs(".")
	cmd.Env = append(cmd.Environ(), secretVariable+"="+ts.Getenv(secretVariable), "GOMEMLIMIT="+ts.Getenv("GOMEMLIMIT"))
	output, err := cmd.Output()
	return exitCodeOf(ts, err), string(output)
}

// findingCodes returns the codes that the source code of the module declares.
func findingCodes(t *testing.T) map[string]bool {
	declaration := regexp.MustCompile(`(?:Code|Kind) = "([a-z-]+)"`) // The Kind of a cause of lag becomes a code.
	codes := map[string]bool{}
	for _, dir := range []string{"../../bench", "../../partition", "."} {
		assert.NilError(t, filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
			if filepath.Ext(path) == ".go" && !strings.HasSuffix(path, "_test.go") {
				for _, match := range declaration.FindAllStringSubmatch(readText(t, path), -1) {
					codes[match[1]] = true
				}
			}
			return err
		}))
	}
	return codes
}

// compressFile is the command "gzip FILE". It writes FILE.gz and keeps FILE, also on a machine that has only Go.
func compressFile(ts *testscript.TestScript, _ bool, args []string) {
	file, err := os.Create(ts.MkAbs(args[0] + ".gz"))
	ts.Check(err)
	defer file.Close()
	w := gzip.NewWriter(file)
	_, err = w.Write([]byte(ts.ReadFile(args[0])))
	ts.Check(err)
	ts.Check(w.Close())
}
