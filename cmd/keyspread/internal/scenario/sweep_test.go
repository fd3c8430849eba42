package scenario_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
)

func TestRanges(t *testing.T) {
	for text, want := range map[string]string{
		"salts=1..4":                 "1 2 3 4",
		"salts=1,8..10":              "1 8 9 10",
		"x.y=zipf:0.8..1.1":          "zipf:0.8 zipf:0.9 zipf:1.0 zipf:1.1",
		"x.y=zipf:1..1.03":           "zipf:1.00 zipf:1.01 zipf:1.02 zipf:1.03",
		"x.y=98..100/s":              "98/s 99/s 100/s",
		"x.y=../keys.csv":            "../keys.csv",
		"x.y=keys..2001.csv":         "keys..2001.csv",
		"x.y=lognormal:0,1.5,zipf:1": "lognormal:0,1.5 zipf:1",
		"x.y=hotset:20 %,80 %":       "hotset:20 %,80 %",
		"x.y=lognormal:0,1..3":       "lognormal:0,1 lognormal:0,2 lognormal:0,3",
		"salts=4..1":                 `"4..1" is a descending range; use 1..4`,
		"salts=1..1000000":           `"1..1000000" has more than 1000 values; sweep fewer values`,
		"salts=2,1..3":               `"salts=2,1..3" has 2 twice; remove one`,
		"x.y=zipf:0.1..2.00000":      `"zipf:0.1..2.00000" has more than 1000 values; sweep fewer values`,
	} {
		s, err := scenario.ParseSweep(text)
		got := strings.Join(s.Values, " ")
		if err != nil {
			got = err.Error()
		}
		if got != want {
			t.Errorf("%s: %s, want %s", text, got, want)
		}
	}
	if s, err := scenario.ParseSweep("x.y=zipf:0.1..2.0"); err != nil || len(s.Values) != 20 ||
		!slices.IsSorted(s.Values) || s.Values[19] != "zipf:2.0" {
		t.Errorf("%v, %v", s.Values, err)
	}
}

func TestSweepCombines(t *testing.T) {
	file, err := scenario.ReadFile(strings.NewReader(blackFriday), "t.yaml")
	if err != nil {
		t.Fatal(err)
	}
	sweep := func(texts ...string) ([]*scenario.Scenario, error) {
		var list []scenario.Sweep
		for _, text := range texts {
			s, err := scenario.ParseSweep(text)
			if err != nil {
				return nil, err
			}
			list = append(list, s)
		}
		return file.Sweep(scenario.Options{}, list)
	}
	swept, err := sweep("salts=1,8", "workload.users.distribution='lognormal:0,1',uniform")
	if err != nil {
		t.Fatal(err)
	}
	var labels []string
	for _, s := range swept {
		labels = append(labels, labelsOf(s)...)
	}
	var want []string
	for _, distribution := range []string{"'lognormal:0,1'", "uniform"} {
		for _, label := range []string{"key-hash", "salted(above=500/s, salts=1)", "salted(above=500/s, salts=8)",
			"isolated(top=3, partitions=4)", "two-choices"} {
			want = append(want, label+" users.distribution="+distribution)
		}
	}
	if !slices.Equal(labels, want) {
		t.Errorf("%q, want %q", labels, want)
	}
	for text, want := range map[string]string{
		"salt=1":       "--sweep salt: no strategy in the scenario has this parameter; did you mean salts?",
		"salts=0":      "--sweep salts=0: strategies[1].salted.salts: 0 ",
		"salts=1,1":    `"salts=1,1" has 1 twice`,
		"salts=":       `"salts=" has an empty value`,
		"salts":        `"salts" is not NAME=VALUES`,
		"workload.x=1": `--sweep workload.x=1: workload: unknown field "x"`,
		"seed.=1":      `--sweep seed.=1: invalid path "seed."`,
	} {
		if _, err := sweep(text); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("--sweep %s: %v, want %s", text, err, want)
		}
	}
}

// Labels must distinguish the variants of a strategy, and sweeps must drop duplicates.
func TestRowLabels(t *testing.T) {
	text := strings.Replace(blackFriday, "  - two-choices",
		"  - salted: {above: 500/s, salts: 2}\n  - salted: {keys: [user-1]}\n  - salted: {keys: [user-2]}", 1)
	text = strings.Replace(text, "salted: imbalance", "salted(above=500/s, salts=8): imbalance", 1)
	text = strings.Replace(text, "assert: [", "assert: [\"salted(above=500/s, salts=2): latencyP99Seconds <= 9s\", ", 1)
	want := []string{"key-hash", "salted(above=500/s, salts=8)", "isolated(top=3, partitions=4)",
		"salted(above=500/s, salts=2)", "salted(keys=1 listed)", "salted(keys=1 listed) #2"}
	s := read(t, text)
	if got := labelsOf(s); !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
	file, err := scenario.ReadFile(strings.NewReader(strings.Split(text,
		"  - salted: {keys")[0]+text[strings.Index(text, "assert"):]), "t.yaml")
	if err != nil {
		t.Fatal(err)
	}
	swept, err := file.Sweep(scenario.Options{}, []scenario.Sweep{{Path: "salts", Values: []string{"1", "2", "4"}}})
	if err != nil {
		t.Fatal(err)
	}
	want = []string{"key-hash", "salted(above=500/s, salts=1)", "salted(above=500/s, salts=2)",
		"salted(above=500/s, salts=4)", "isolated(top=3, partitions=4)"}
	if got := labelsOf(swept[0]); !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
	skipped, _ := finding.Find(swept[0].Findings(), scenario.AssertionSkipped)
	if !strings.HasPrefix(skipped.Description, "salted(above=500/s, salts=8): imbalance") {
		t.Errorf("findings %v", swept[0].Findings())
	}
}
