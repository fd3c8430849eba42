package bench_test

import (
	"bytes"
	"context"
	"encoding/json"
	"strings"
	"testing"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/scenario"
)

// The scenario saved in a result must reproduce that result, even with dollar signs and without
// the original variables.
func TestOutcomeIsReproducible(t *testing.T) {
	const text = `
name: costs $$5
question: "$QUESTION"
workload: {duration: 1s, rate: 100/s, users: {count: 10}, hot: [{key: "$$HOME", rate: 50/s}]}
topic: {partitions: [6]}
consumers: {count: 2, service: {rate: 200/s}}
strategies: [key-hash, salted: {keys: ["$$HOME"]}]
`
	run := func(text string, variable func(string) (string, bool)) *bench.Outcome {
		t.Helper()
		s, err := scenario.Read(strings.NewReader(text), "again.yaml", scenario.Options{Variable: variable})
		if err != nil {
			t.Fatal(err)
		}
		o, err := bench.RunAll(context.Background(), []*scenario.Scenario{s}, bench.RunOptions{})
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

func TestRenameScenario(t *testing.T) {
	const text = `{"seed":18446744073709551615,"strategies":[{"dedicated":{"salted":{"keys":["K"]},` +
		`"tenants":["T"]}}],"victims":{"of":["T"]},"workload":{"groups":{"name":"K"},"hot":[{"key":"K"}],"key":"user"}}`
	o := bench.Outcome{Scenario: json.RawMessage(text)}
	o.Rename(bench.Renaming{Key: func(string) string { return "k" }, Tenant: func(string) string { return "t" }})
	if want := strings.NewReplacer("K", "k", "T", "t").Replace(text); string(o.Scenario) != want {
		t.Errorf("got %s, want %s", o.Scenario, want)
	}
}
