package bench_test

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/config"
	"github.com/keyspread/keyspread/bench/ingest"
	"github.com/keyspread/keyspread/bench/profile"
	"github.com/keyspread/keyspread/partition"
)

// TestStrategyParameters asserts labels, and which keys each selection calls hot:
// user-0 has 3,333 of 5,000 records/s, user-1 has 1,667, and user-9 comes for a
// while.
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
		{"{salted: {above: 40 %, place: placed}}", "salted(above=40%, place=placed)", 2},
		{"{salted: {above: 90 %}}", "salted(above=90%)", 0},
		{"{salted: {top: 1}}", "salted(top=1)", 2}, // user-0, then user-9
		{"{salted: {keys: [user-1, user-9], salts: 3}}", "salted(keys=2 listed, salts=3)", 2},
		{"{isolated: {top: 2, partitions: 2, place: turn}}", "isolated(top=2, partitions=2, place=turn)", 3},
		{"{isolated: {above: 3000/s, topic: hot, partitions: 3, members: 2, salts: 4}}", "isolated(above=3000/s, partitions=3, topic=hot, members=2, salts=4)", 2},
	} {
		results := run(t, read(t, fmt.Sprintf(form, row.strategy)), bench.RunOptions{})
		if r := results[0]; r.Label != row.label || r.HotKeys == nil || *r.HotKeys != row.hot {
			t.Errorf("%s: %s with %d hot keys, want %s with %d", row.strategy, r.Label, *r.HotKeys, row.label, row.hot)
		} else if warned := strings.Contains(strings.Join(r.Warnings, "\n"), "no key is hot"); warned != (row.hot == 0) {
			t.Errorf("%s: warnings %q", row.strategy, r.Warnings)
		}
	}
	for _, row := range []struct{ label, text string }{
		{"sticky(until=batch, batch=2KiB, linger=5ms)", "{sticky: {until: batch, batch: 2KiB, linger: 5ms}}"}, {"round-robin", "round-robin"},
	} {
		if r := run(t, read(t, fmt.Sprintf(form, row.text)), bench.RunOptions{})[0]; r.Label != row.label || r.HotKeys != nil {
			t.Errorf("%s is %s", row.text, r.Label)
		}
	}
}

// TestListedKeys asserts that keys in strategies that no record has are refused with
// their place, whatever the keys of a run are, and that those it has are found.
func TestListedKeys(t *testing.T) {
	const form = `
name: listed
workload: {%s}
consumers: {service: {rate: 1000/s}}
strategies: [{salted: {keys: [%s], place: placed}}]
`
	for _, row := range []struct{ workload, right, wrong, fix string }{
		{"duration: 2s, rate: 500/s, users: {count: 5}, tenants: {count: 2}, key: tenant", "tenant-1", "user-1", "write one of the run's keys, each of which is a tenant"},
		{"duration: 2s, rate: 500/s, users: {count: 5}, groups: {count: 2}, key: group", "country-0", "country-2", "write one of the run's keys, each of which is a group"},
		{"duration: 2s, rate: 500/s, users: {count: 5}, sessions: {records: 3}, key: session", "user-0/s0", "user-0", "write one of the run's keys, each of which is a session"},
		{`replay: {trace: "example:flights", speed: 10000}`, "LAX-LAS", "LAX-LOS", "write one of the run's keys"},
		{`duration: 2s, rate: 500/s, profile: "example:npm"`, "react", "raect", "write one of the run's keys"},
	} {
		s := read(t, fmt.Sprintf(form, row.workload, row.right))
		if r := run(t, s, bench.RunOptions{})[0]; *r.HotKeys != 1 || r.FanOutMax < 2 {
			t.Errorf("%s: %d hot keys on %d partitions", row.right, *r.HotKeys, r.FanOutMax)
		}
		_, err := bench.ReadScenario(strings.NewReader(fmt.Sprintf(form, row.workload, row.right+", "+row.wrong)), "t.yaml", bench.ReadOptions{Open: openEmbedded})
		invalid := (*config.Error)(nil)
		if !errors.As(err, &invalid) || invalid.Line != 5 || invalid.Field != "strategies[0].salted.keys[1]" || invalid.Fix != row.fix {
			t.Errorf("%s: error %v", row.wrong, err)
		}
	}
}

// TestListedHiddenKeys finds a key by its name in a profile that holds only hashes.
func TestListedHiddenKeys(t *testing.T) {
	p, _, err := ingest.ReadProfile(strings.NewReader("key,count\nuser-1042,10\nuser-8831,500\n"), "-", ingest.Options{})
	if err != nil {
		t.Fatal(err)
	}
	murmur2, err := partition.HashNamed("murmur2", partition.Raw)
	if err != nil {
		t.Fatal(err)
	}
	hide := func(string) string { return "key-0" }
	redacted, _, err := p.Redact(profile.Redaction{Key: hide, Tenant: hide, Hashes: []partition.Hash{murmur2}})
	if err != nil {
		t.Fatal(err)
	}
	file, err := redacted.File(100)
	if err != nil {
		t.Fatal(err)
	}
	open := func(string) (io.ReadCloser, string, error) {
		return io.NopCloser(strings.NewReader(asJSON(t, file))), "redacted.json", nil
	}
	const text = `
name: hidden
workload: {duration: 2s, rate: 500/s, profile: redacted.json}
topic: {partitions: [6]}
consumers: {service: {rate: 1000/s}}
strategies: [{salted: {keys: [user-8831], salts: 3, choose: turn, place: placed}}]
`
	s, err := bench.ReadScenario(strings.NewReader(text), "t.yaml", bench.ReadOptions{Open: open})
	if err != nil {
		t.Fatal(err)
	}
	if r := run(t, s, bench.RunOptions{})[0]; r.FanOutMax != 3 || *r.Imbalance > 2.1 { // 3 of 6 partitions
		t.Errorf("%d partitions, imbalance %g", r.FanOutMax, *r.Imbalance)
	}
	if _, err := bench.ReadScenario(strings.NewReader(strings.Replace(text, "user-8831", "user-8832", 1)), "t.yaml", bench.ReadOptions{Open: open}); err == nil || !strings.Contains(err.Error(), `no record has the key "user-8832"`) {
		t.Error(err)
	}
}

// TestKeyEncodings asserts that keys are hashed as the encoding writes them, where
// the users are synthetic: as JSON they have quotes.
func TestKeyEncodings(t *testing.T) {
	const form = `
name: encodings
workload: {duration: 1s, rate: 1000/s, users: {count: 1}}
topic: {partitions: [12], client: java, keyEncoding: %s}
consumers: {service: {rate: 100000/s}}
`
	slot := func(encoding string) int {
		for i, l := range run(t, read(t, fmt.Sprintf(form, encoding)), bench.RunOptions{})[0].Load {
			if l.Records > 0 {
				return i
			}
		}
		return -1
	}
	// murmur2 of user-0 and of "user-0", as keyspread map gives them.
	if raw, quoted := slot("raw"), slot("json"); raw != placeOf(t, "user-0") || quoted != placeOf(t, `"user-0"`) || raw == quoted {
		t.Errorf("on partitions %d and %d, want %d and %d", raw, quoted, placeOf(t, "user-0"), placeOf(t, `"user-0"`))
	}
}

// placeOf returns where the Java client puts a key of twelve partitions.
func placeOf(t *testing.T, key string) int {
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

// byNumber is a strategy whose parameter has a meaning where it is 0.
type byNumber struct {
	By   int    `json:"by,omitempty"`
	Name string `json:"name,omitempty"`
}

func (byNumber) Builder(s bench.StreamInfo) (partition.Builder, error) { return s.ClientBuilder(), nil }

// byChannel has a parameter that cannot be shown.
type byChannel struct {
	C chan int `json:"c"`
}

func (byChannel) Builder(s bench.StreamInfo) (partition.Builder, error) {
	return s.ClientBuilder(), nil
}

// TestAddStrategy asserts labels, parameters and results of strategies from outside,
// and what is refused.
func TestAddStrategy(t *testing.T) {
	const form = `
name: outside
workload: {duration: 1s, rate: 1000/s, users: {count: 50}}
topic: {partitions: [4]}
consumers: {service: {rate: 100000/s}}
`
	s := read(t, form)
	for _, add := range []struct {
		name string
		bench.Strategy
	}{
		{"numbers", &byNumber{By: 3}},
		{"turns", bench.StrategyFunc(func(bench.StreamInfo) (partition.Builder, error) { return partition.NewRoundRobin(), nil })},
	} {
		if err := s.AddStrategy(add.name, add.Strategy); err != nil {
			t.Fatal(err)
		}
	}
	results := run(t, s, bench.RunOptions{})
	for i, want := range []string{"key-hash {}", `numbers(by=3) {"by":3}`, "turns {}"} {
		if got := results[i].Label + " " + string(results[i].Parameters); got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
	if *results[0].Imbalance != *results[1].Imbalance || *results[2].Imbalance > 1.01 {
		t.Errorf("imbalances %v, %v, %v", *results[0].Imbalance, *results[1].Imbalance, *results[2].Imbalance)
	}
	outcome, err := bench.RunAll(t.Context(), []*bench.Scenario{s}, bench.RunOptions{})
	if err != nil || !strings.Contains(string(outcome.Scenario), `"strategies":["key-hash",{"numbers":{"by":3}},"turns"]`) {
		t.Errorf("%v: %s", err, outcome.Scenario)
	}
	for _, invalid := range []struct {
		name string
		bench.Strategy
	}{{"", &byNumber{}}, {"salted", &byNumber{}}, {"turns", &byNumber{}}, {"nothing", nil}, {"channel", byChannel{}}} {
		if err := s.AddStrategy(invalid.name, invalid.Strategy); err == nil {
			t.Errorf("%q is accepted", invalid.name)
		}
	}
}

// An explicit zero must survive in labels and saved scenarios, and must not overwrite the shared default.
func TestExplicitZeroParameter(t *testing.T) {
	s := read(t, steady, "strategies=[lag-choices: {delay: 0s}, lag-choices]")
	for i, want := range []string{
		`lag-choices(delay=0s) {"every":"1s","delay":"0s"}`, `lag-choices {"every":"1s","delay":"1s"}`,
	} {
		if got := s.Strategies[i].Label() + " " + string(s.Strategies[i].Parameters()); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
