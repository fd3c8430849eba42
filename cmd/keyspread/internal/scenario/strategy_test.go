package scenario_test

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/partition"
)

// The rates are 3,333/s for user-0, 1,667/s for user-1, and 4,000/s for user-9 in the second half.
func TestStrategyParameters(t *testing.T) {
	const form = `
name: parameters
workload: {duration: 2s, rate: 5000/s, users: {count: 2, distribution: "zipf:1"}, hot: [{key: user-9, rate: 4000/s, from: 1s}]}
topic: {partitions: [4], client: java}
consumers: {service: {rate: 100000/s}}
strategies: [%s]
`
	for _, row := range []struct {
		strategy, label string
		hot             int
	}{
		{"{salted: {above: 3000/s}}", "salted(above=3000/s)", 2},
		{"{salted: {above: 3900/s, salts: 2, choose: record}}", "salted(above=3900/s, salts=2, choose=record)", 1},
		{"{salted: {above: 40 %, chosen: true}}", "salted(above=40%, chosen=true)", 2},
		{"{salted: {above: 90 %}}", "salted(above=90%)", 0},
		{"{salted: {top: 1}}", "salted(top=1)", 2}, // user-0, then user-9
		{"{salted: {keys: [user-1, user-9], salts: 3}}", "salted(keys=2 listed, salts=3)", 2},
		{"{isolated: {top: 2, partitions: 2}}", "isolated(top=2, partitions=2)", 2},
		{"{isolated: {above: 3000/s, topic: hot, partitions: 3, consumers: 2, topicSalts: 4}}",
			"isolated(above=3000/s, partitions=3, topic=hot, consumers=2, topicSalts=4)", 2},
	} {
		results := run(t, read(t, fmt.Sprintf(form, row.strategy)), bench.Runner{})
		noHotKey := finding.Finding{Code: finding.NoEffect, Subject: "hot-key handling"}
		if r := results[0]; r.Label != row.label || r.HotKeys == nil || *r.HotKeys != row.hot {
			t.Errorf("%s: %s with %d hot keys, want %s with %d", row.strategy, r.Label, *r.HotKeys, row.label, row.hot)
		} else if warned := slices.Contains(r.Findings, noHotKey); warned != (row.hot == 0) {
			t.Errorf("%s: findings %v", row.strategy, r.Findings)
		}
	}
	for _, row := range []struct{ label, text string }{
		{"threads(count=2, buffer=50)", "{threads: {count: 2, buffer: 50}}"},
		{"round-robin", "round-robin"},
	} {
		if r := run(t, read(t, fmt.Sprintf(form, row.text)), bench.Runner{})[0]; r.Label != row.label ||
			r.HotKeys != nil {
			t.Errorf("%s is %s", row.text, r.Label)
		}
	}
}

// For every kind of key, listed keys must be found, and unknown keys must be reported with their
// position.
func TestListedKeys(t *testing.T) {
	const form = `
name: listed
workload: {%s}
consumers: {service: {rate: 1000/s}}
strategies: [{salted: {keys: [%s], chosen: true}}]
`
	for _, row := range []struct{ workload, valid, invalid, fix string }{
		{"duration: 2s, rate: 500/s, users: {count: 5}, tenants: {count: 2}, key: tenant", "tenant-1", "user-1",
			"use a key from the workload, which is keyed by tenant"},
		{"duration: 2s, rate: 500/s, users: {count: 5}, groups: {count: 2}, key: group", "country-0", "country-2",
			"use a key from the workload, which is keyed by group"},
		{"duration: 2s, rate: 500/s, users: {count: 5}, sessions: {records: 3}, key: session", "user-0/s0", "user-0",
			"use a key from the workload, which is keyed by session"},
		{`replay: {trace: "example:flights", speed: 10000}`, "LAX-LAS", "LAX-LOS", "use a key from the workload"},
		{`duration: 2s, rate: 500/s, profile: "example:npm"`, "react", "raect", "use a key from the workload"},
	} {
		s := read(t, fmt.Sprintf(form, row.workload, row.valid))
		if r := run(t, s, bench.Runner{})[0]; *r.HotKeys != 1 || r.FanOutMax < 2 {
			t.Errorf("%s: %d hot keys on %d partitions", row.valid, *r.HotKeys, r.FanOutMax)
		}
		_, err := scenario.Read(strings.NewReader(fmt.Sprintf(form, row.workload, row.valid+", "+row.invalid)), "t.yaml",
			scenario.Options{})
		invalid := (*config.Error)(nil)
		if !errors.As(err, &invalid) || invalid.Line != 5 || invalid.Field != "strategies[0].salted.keys[1]" ||
			invalid.Fix != row.fix {
			t.Errorf("%s: error %v", row.invalid, err)
		}
	}
}

// Synthetic keys must be encoded before hashing. JSON adds quotes.
func TestKeyEncodings(t *testing.T) {
	const form = `
name: encodings
workload: {duration: 1s, rate: 1000/s, users: {count: 1}}
topic: {partitions: [12], client: java, keyEncoding: %s}
consumers: {service: {rate: 100000/s}}
`
	slot := func(encoding string) int {
		for i, l := range run(t, read(t, fmt.Sprintf(form, encoding)), bench.Runner{})[0].Load {
			if l.Records > 0 {
				return i
			}
		}
		return -1
	}
	if raw, quoted := slot("raw"), slot("json"); raw != partitionOf(t, "user-0") || quoted != partitionOf(t, `"user-0"`) ||
		raw == quoted {
		t.Errorf("on partitions %d and %d, want %d and %d", raw, quoted, partitionOf(t, "user-0"), partitionOf(t, `"user-0"`))
	}
}

// partitionOf returns the Java client's partition for a key, out of twelve.
func partitionOf(t *testing.T, key string) int {
	t.Helper()
	client, err := partition.Lookup("java")
	if err != nil {
		t.Fatal(err)
	}
	p, ok := client.Place([]byte(key), 12).Partition()
	if !ok {
		t.Fatal("not placed")
	}
	return p
}

// Strategies that spread frequent keys widely must beat two-choices, at the cost of higher
// fan-out.
func TestHeadStrategies(t *testing.T) {
	results := run(t, read(t, `
name: heads
workload: {duration: 20s, rate: 10000/s, users: {count: 1000, distribution: "zipf:1.2"}, producers: 2}
topic: {partitions: [24], client: java}
consumers: {count: 12, service: {rate: 5000/s}}
strategies: [key-hash, two-choices, w-choices, {w-choices: {head: known}}, d-choices, {d-choices: {head: known}}, round-robin]
`), bench.Runner{})
	const n, p1 = 24, 0.2321 // p1 is the share of user-0: 1 / Σ k^-1.2.
	two := *results[1].Imbalance
	if floor := p1 / 2 * n; two < 0.97*floor {
		t.Errorf("two-choices imbalance %v is below the lower bound %v", two, floor)
	}
	for _, r := range results[2:] {
		const limit = 1.05
		if *r.Imbalance > limit || *r.Imbalance > two {
			t.Errorf("%s: imbalance %v, want at most %v", r.Label, *r.Imbalance, limit)
		}
		if r.Strategy == "w-choices" && r.FanOutMax != n {
			t.Errorf("%s: a key reaches %d partitions", r.Label, r.FanOutMax)
		}
	}
	if w, lowest := results[2].OrderedKeyShare, results[6].OrderedKeyShare; w <= lowest {
		t.Errorf("%v of the keys keep their order with w-choices, %v if all are spread", w, lowest)
	}
}

// Jump consistent hashing must preserve order, and move few keys when partitions are added.
func TestJumpClient(t *testing.T) {
	const text = `
name: custom
workload: {duration: 30s, rate: 3000/s, users: {count: 3000, distribution: "zipf:0.6"}}
topic: {partitions: [6], client: jump}
consumers: {model: fifo, service: {rate: 5000/s, distribution: constant}}
strategies: [key-hash]
%s
`
	run := func(changes string) *scenario.Row {
		t.Helper()
		s, err := scenario.Read(strings.NewReader(fmt.Sprintf(text, changes)), "custom.yaml", scenario.Options{})
		if err != nil {
			t.Fatal(err)
		}
		results, err := scenario.RunCases(t.Context(), bench.Runner{}, s.Cases())
		if err != nil {
			t.Fatal(err)
		}
		return results[0]
	}
	if r := run(""); r.ReorderedRecords != 0 || r.OrderedKeyShare != 1 || r.FanOutMax != 1 {
		t.Errorf("%d records reordered, %v of the keys in order", r.ReorderedRecords, r.OrderedKeyShare)
	}
	if moved := 1 - run("changes: [{at: 15s, partitions: 8}]").OrderedKeyShare; moved < .05 || moved > .5 {
		t.Errorf("%v of the keys move from 6 to 8 partitions", moved)
	}
}

// Imbalance must grow with skew as in the published curves. If the largest key has share p and
// uses d of N partitions, the lower bound is max(1, N·p/d). Two-choices follows the bound, key
// hashing exceeds it, and d-choices and w-choices stay near 1.
func TestSkewCurves(t *testing.T) {
	if testing.Short() {
		t.Skip("runs in make test-long")
	}
	const n, keys = 20, 10_000
	file, err := scenario.ReadFile(strings.NewReader(`
name: skew
workload: {duration: 20s, rate: 10000/s, users: {count: 10000, distribution: "zipf:1"}, producers: 5}
topic: {partitions: [20], client: java}
consumers: {count: 20, service: {rate: 100000/s}}
strategies: [key-hash, two-choices, d-choices, w-choices]
`), "skew.yaml")
	if err != nil {
		t.Fatal(err)
	}
	sweep, err := scenario.ParseSweep("workload.users.distribution=zipf:0.1..2.0")
	if err != nil {
		t.Fatal(err)
	}
	scs, err := file.Sweep(scenario.Options{}, []scenario.Sweep{sweep})
	if err != nil || len(scs) != 20 {
		t.Fatalf("%d scenarios, %v", len(scs), err)
	}
	before := 0.0 // previous imbalance of two-choices
	for i, s := range scs {
		z, sum := float64(i+1)/10, 0.0
		for k := range keys {
			sum += math.Pow(float64(k+1), -z)
		}
		p := 1 / sum
		for _, r := range run(t, s, bench.Runner{}) {
			d := map[string]float64{"key-hash": 1, "two-choices": 2}[r.Strategy]
			if *r.Imbalance < *r.ImbalanceFloor*(1-1e-12) {
				t.Errorf("z=%.1f, %s: imbalance %v is below the lower bound %v", z, r.Strategy, *r.Imbalance, *r.ImbalanceFloor)
			}
			if d == 0 {
				if *r.Imbalance > map[string]float64{"w-choices": 1.02, "d-choices": 1.15}[r.Strategy] { // d is only an estimate.
					t.Errorf("z=%.1f, %s: imbalance %v, want it even", z, r.Strategy, *r.Imbalance)
				}
				continue
			}
			// With 200,000 records, a share's standard deviation is at most 0.0011.
			floor := max(1, n*p/d)
			if math.Abs(*r.ImbalanceFloor-floor) > n*0.005/d {
				t.Errorf("z=%.1f, %s: floor %v, want %v", z, r.Strategy, *r.ImbalanceFloor, floor)
			}
			if d == 2 {
				if floor > 1.5 && *r.Imbalance > 1.05*floor || *r.Imbalance < before-0.02 {
					t.Errorf("z=%.1f: two-choices imbalance = %v, want the lower bound %v and at least the previous value %v",
						z, *r.Imbalance, floor, before)
				}
				before = *r.Imbalance
			}
		}
	}
}
