package main

import (
	"strings"
	"testing"

	"github.com/keyspread/keyspread/bench/study/redrive"
)

// TestRedriveHelp plays the scenario that the help shows with a tenth of its traffic, and
// so of its 20,000 dead letters.
func TestRedriveHelp(t *testing.T) {
	help := redriveSimulateCommand().Description
	_, text, _ := strings.Cut(help, "\n  name: ")
	text, _, _ = strings.Cut("  name: "+text, "\n\n")
	scenario, err := redrive.Read(strings.NewReader(text), "help", false)
	if err != nil {
		t.Fatal(err)
	}
	scenario.Messages.PerTick /= 10
	scenario.Topic.Capacity /= 10
	r, err := redrive.Simulate(t.Context(), scenario)
	if err != nil {
		t.Fatal(err)
	}
	for _, run := range r.Runs {
		if run.Waiting > 0 || run.Begin.Depth < 1_900 {
			t.Errorf("%s: begins with %d records, and %d wait at the end", run.Name, run.Begin.Depth, run.Waiting)
		}
	}
}
