package study

import (
	"slices"
	"strings"
	"testing"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/cmdtest"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/setup"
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
		s, err := ParseSweep(text)
		got := strings.Join(s.Values, " ")
		if err != nil {
			got = err.Error()
		}
		if got != want {
			t.Errorf("%s: %s, want %s", text, got, want)
		}
	}
	if s, err := ParseSweep("x.y=zipf:0.1..2.0"); err != nil || len(s.Values) != 20 ||
		!slices.IsSorted(s.Values) || s.Values[19] != "zipf:2.0" {
		t.Errorf("%v, %v", s.Values, err)
	}
}

const blackFriday = `name: black-friday
seed: 42
workload:
  duration: 10m
  rate: 50000/s
  arrivals: poisson            # constant | poisson | bursts | diurnal
  users:   {count: 1000000, distribution: "zipf:1.05"}
  tenants: {count: 200, distribution: "zipf:1.2"}
  hot: [{key: user-8831, rate: 5000/s, from: 1m, to: 4m}]
  producers: 5                 # each producer keeps its own load counters
topic: {partitions: [12], client: java}
consumers: {count: 12, assignor: cooperative-sticky, service: {rate: 6000/s, distribution: exponential}}
strategies:
  - key-hash
  - salted: {above: 500/s, salts: 8}
  - isolated: {top: 3, partitions: 4}
  - two-choices
changes: [{at: 5m, partitions: 24}]        # a partition count can only grow
assert: ["salted: imbalance <= 1.5", "key-hash: reorderedShare <= 0.001"]   # without a strategy name: every row
`

// expand returns the scenarios of a study of a scenario file.
func expand(t *testing.T, text string, sweeps ...string) (list []*scenario.Scenario, _ error) {
	st := Study{Setup: setup.New(setup.Simulating), Args: []string{cmdtest.File(t, "t.yaml", text)}}
	st.Reader, _ = cmdtest.Reader(t, "")
	for _, values := range sweeps {
		s, err := ParseSweep(values)
		if err != nil {
			return nil, err
		}
		st.Sweeps = append(st.Sweeps, s)
	}
	points, err := st.points(t.Context())
	for _, p := range points {
		list = append(list, p.scenario)
	}
	return list, err
}

func labelsOf(s *scenario.Scenario) (labels []string) {
	for _, v := range s.Variants {
		labels = append(labels, v.FullLabel())
	}
	return labels
}

func TestSweepCombines(t *testing.T) {
	sweep := func(texts ...string) ([]*scenario.Scenario, error) { return expand(t, blackFriday, texts...) }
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
	plain, err := expand(t, text)
	if err != nil {
		t.Fatal(err)
	}
	if got := labelsOf(plain[0]); !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
	swept, err := expand(t, strings.Split(text, "  - salted: {keys")[0]+text[strings.Index(text, "assert"):], "salts=1,2,4")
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
