package scenario_test

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/study"
)

// The scenario saved in a result must reproduce that result.
func TestOutcomeIsReproducible(t *testing.T) {
	const text = `
name: costs $5
question: What does it cost?
workload: {duration: 1s, rate: 100/s, users: {count: 10}, hot: [{key: "$HOME", rate: 50/s}]}
topic: {partitions: [6]}
consumers: {count: 2, service: {rate: 200/s}}
strategies: [key-hash, salted: {keys: ["$HOME"]}]
`
	run := func(text string) *study.Table {
		t.Helper()
		s, err := scenario.Read(strings.NewReader(text), "again.yaml", scenario.Options{})
		if err != nil {
			t.Fatal(err)
		}
		o, err := study.Tabulate(t.Context(), bench.Runner{}, s)
		if err != nil {
			t.Fatal(err)
		}
		return o
	}
	first := run(text)
	if h := first.Scenario; h.Name != "costs $5" || h.Question != "What does it cost?" {
		t.Errorf("head %q, %q", h.Name, h.Question)
	}
	second := run(asJSON(t, first.Scenario))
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

func TestBenchmarkNames(t *testing.T) {
	names := scenario.NewBenchmarkNames("a b/c")
	for _, want := range []string{
		"Strategy/scenario=a_b_c/strategy=salted(above_500_s,_salts_4)/partitions=6",
		"Strategy/scenario=a_b_c/strategy=salted(above_500_s,_salts_4)/partitions=6#01",
	} {
		if got := names.Row("salted(above=500/s, salts=4)", 6); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
