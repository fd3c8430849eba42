package bench_test

import (
	"bytes"
	"context"
	"encoding/json"
	"strings"
	"testing"

	"github.com/keyspread/keyspread/bench"
)

// TestOutcomeRunsAgain runs the scenario in a result again, which has a dollar in its
// name and in a key, and variables that were set the first time only.
func TestOutcomeRunsAgain(t *testing.T) {
	const text = `
name: costs $$5
question: "$QUESTION"
workload: {duration: 1s, rate: 100/s, users: {count: 10}, hot: [{key: "$$HOME", rate: 50/s}]}
topic: {partitions: [6]}
consumers: {members: 2, service: {rate: 200/s}}
strategies: [key-hash, salted: {keys: ["$$HOME"]}]
`
	run := func(text string, variable func(string) (string, bool)) *bench.Outcome {
		t.Helper()
		s, err := bench.ReadScenario(strings.NewReader(text), "again.yaml", bench.ReadOptions{Variable: variable})
		if err != nil {
			t.Fatal(err)
		}
		o, err := bench.RunAll(context.Background(), []*bench.Scenario{s}, bench.RunOptions{})
		if err != nil {
			t.Fatal(err)
		}
		return o
	}
	first := run(text, func(name string) (string, bool) { return "what does it cost? " + name, name == "QUESTION" })
	if h := first.Info(); h.Name != "costs $5" || h.Question != "what does it cost? QUESTION" {
		t.Errorf("head %q, %q", h.Name, h.Question)
	}
	second := run(string(first.Scenario), func(string) (string, bool) { return "", false })
	a, err := json.Marshal(first)
	if err != nil {
		t.Fatal(err)
	}
	b, err := json.Marshal(second)
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(a, b) {
		t.Errorf("first  %s\nsecond %s", a, b)
	}
}
