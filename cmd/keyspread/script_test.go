package main

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
)

// asCommand in the environment makes this test binary the command itself, so that
// a test can send it signals.
const asCommand = "KEYSPREAD_TEST_COMMAND"

func TestMain(m *testing.M) {
	if os.Getenv(asCommand) != "" {
		main()
	}
	testscript.Main(m, map[string]func(){
		"keyspread": func() {
			os.Exit(run(context.Background(), os.Args[1:], os.Stdin, os.Stdout, os.Stderr))
		},
	})
}

// TestScripts runs the command as users do: each file in testdata/script is a
// session with its expected output.
func TestScripts(t *testing.T) {
	testscript.Run(t, testscript.Params{
		Dir:             "testdata/script",
		UpdateScripts:   *update,
		ContinueOnError: true,
		Setup: func(env *testscript.Env) error {
			journal, err := filepath.Abs("../../bench/consumer/deadletter/testdata/payments.journal")
			env.Setenv("JOURNAL", journal)
			if err != nil {
				return err
			}
			dir, err := filepath.Abs(inputs)
			env.Setenv("INPUTS", dir)
			env.Setenv("CAPTURED", filepath.Join(dir, captured))
			return err
		},
	})
}
