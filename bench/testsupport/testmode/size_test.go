//go:build !kafka && !spark

package testmode_test

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench/internal/testrun"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
)

// Each way to ask gets a process of its own, because rapid's defaults are set at the start.
func TestWaysToAsk(t *testing.T) {
	const inChild = "KEYSPREAD_PRINT_MODE"
	if os.Getenv(inChild) != "" {
		cases := 0
		testmode.Check(t, func(*rapid.T) { cases++ })
		fmt.Printf("%s servers=%t cases=%d seed=%d\n", testmode.BySize("quick", "long", "nightly"), !testrun.Quick(), cases, testrun.Seed(t))
		return
	}
	for settings, want := range map[string]string{
		"":                                "quick servers=false cases=20 seed=1",
		"-test.short=true":                "quick servers=false cases=20 seed=1",
		"KEYSPREAD_LONG=0":                "quick servers=false cases=20 seed=1",
		"KEYSPREAD_LONG=1":                "long servers=true cases=100 seed=1",
		"KEYSPREAD_NIGHTLY=1":             "nightly servers=true cases=100 seed=1",
		"KEYSPREAD_NIGHTLY=1 -test.short": "quick servers=false cases=20 seed=1",
		"RAPID_CHECKS=500 RAPID_SEED=7":   "quick servers=false cases=500 seed=7",
		"-rapid.checks=500 -rapid.seed=7": "quick servers=false cases=500 seed=7",
		"KEYSPREAD_LONG=yes":              `panic: KEYSPREAD_LONG is "yes"; set KEYSPREAD_LONG=1 or KEYSPREAD_LONG=0`,
	} {
		child := exec.Command(os.Args[0], "-test.run=^TestWaysToAsk$")
		child.Env = []string{inChild + "=1"}
		for setting := range strings.FieldsSeq(settings) {
			if strings.HasPrefix(setting, "-") {
				child.Args = append(child.Args, setting)
			} else {
				child.Env = append(child.Env, setting)
			}
		}
		output, err := child.CombinedOutput()
		if got, _, _ := strings.Cut(string(output), "\n"); got != want {
			t.Errorf("%q: got %q and error %v, want %q", settings, got, err, want)
		}
	}
}
