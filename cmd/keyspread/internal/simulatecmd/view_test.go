package simulatecmd

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/cmdtest"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/study"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/redact"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports/document"
)

// The scenarios have about a thousand records each. Most use ideal queues, which need no timings.
const (
	botScenario = `
name: bot
workload: {duration: 4s, rate: 100/s, users: {count: 40}, hot: [{key: bot, rate: 100/s}]}
topic: {partitions: [4]}
consumers: {model: fifo, service: {rate: 90/s}}
`
	tenantScenario = `
name: tenants
workload: {duration: 5s, rate: 200/s, users: {count: 100}, tenants: {count: 5, distribution: "hotset:20%,70%"}}
topic: {partitions: [4]}
consumers: {model: fifo, service: {rate: 45/s, distribution: constant}}
`
	growScenario = `
name: grow
workload: {duration: 6s, rate: 100/s, users: {count: 30}}
topic: {partitions: [2]}
consumers: {count: 2, service: {rate: 45/s}}
changes: [{at: 3s, partitions: 4, consumers: 3}]
kafka: {producer: {metadata.max.age.ms: 1000}, consumer: {metadata.max.age.ms: 1000}}
strategies: [key-hash]
`
)

// An example is a scenario with overrides.
type example struct {
	text   string
	set    []string
	sweeps []string
	runs   int
}

func with(text string, set ...string) example { return example{text: text, set: set} }

func (e example) swept(sweeps ...string) example {
	e.sweeps = sweeps
	return e
}

func (e example) request(t *testing.T) *study.Study {
	o := newStudy("-", e.text)
	o.Edits.Set = e.set
	o.Runs = e.runs
	for _, text := range e.sweeps {
		sweep, err := study.ParseSweep(text)
		assert.NilError(t, err)
		o.Sweeps = append(o.Sweeps, sweep)
	}
	return o
}

func simulate(t *testing.T, o *study.Study) *study.Table {
	t.Helper()
	outcome, err := Run(t.Context(), *o)
	assert.NilError(t, err)
	return outcome
}

// brief returns the transcript without the lists of all metrics, which would be most of each golden file.
func brief(t *testing.T, d *document.Document) string {
	d.Rows, d.Benchmarks = nil, nil
	d.Tables = slices.DeleteFunc(d.Tables,
		func(t *document.Table) bool { return t.Rows != nil && t.Rows[0][0].Column == "metric" })
	return cmdtest.Transcript(t, d)
}

func TestAllMetrics(t *testing.T) {
	e := with(botScenario, "strategies=[key-hash, salted: {top: 1, salts: 4}]", `assert=["imbalance <= 1.05"]`)
	text := cmdtest.Transcript(t, View(remedy.All, simulate(t, e.request(t))))
	// CSV has all digits, of which the last can depend on the processor.
	cmdtest.Golden(t, "all-metrics", regexp.MustCompile(`(\.\d{6})\d+`).ReplaceAllString(text, "$1"))
}

func TestView(t *testing.T) {
	for name, e := range map[string]example{
		"standard": with(botScenario),
		"two-counts": with(botScenario, "topic.partitions=[4,8]", "consumers.model=kafka",
			"strategies=[key-hash, two-choices, threads: {count: 2}]"),
		"counts": with(botScenario, "topic.partitions=[2,4,8]",
			"strategies=[key-hash, salted, two-choices, isolated: {top: 1, topic: hot}]"),
		"alone": with(botScenario, "topic.partitions=[2,4,8]", "consumers.count=2", "strategies=[key-hash]"),
		"twins": with(botScenario, "workload.duration=1s", "strategies=[salted: {top: 1}, salted: {top: 2}]").swept("salts=2,4"),
		"tenant-counts": with(tenantScenario, "topic.partitions=[3,4,8]", "workload.duration=2s",
			"strategies=[key-hash, quota: {rate: 5/s}]"),
		"runs": {text: botScenario, set: []string{"strategies=[salted: {top: 1, salts: 2}]"}, runs: 3},
		"bytes": with(botScenario, "workload.sizes={fixed: 1kB}", "consumers.service.rate=400kB/s",
			"strategies=[key-hash, round-robin]"),
		"burst": with(botScenario, "workload.hot[0]={key: bot, rate: 200/s, from: 1s, to: 2s}", "workload.peak=1s",
			"strategies=[key-hash, overflow, isolated: {top: 1, topic: hot}]"),
		"no-keys": with(botScenario, "topic.client=kafka-go", "strategies=[key-hash]"),
		"tenants": with(tenantScenario,
			"strategies=[key-hash, dedicated: {top: 1, partitions: 2, consumers: 2}, quota: {rate: 30/s}]"),
		"hot-tenants": with(tenantScenario, "workload.key=tenant", "consumers.service.rate=100/s",
			"strategies=[key-hash, salted, per-tenant, quota]"),
		"migrations": with(growScenario, "migrations=[at-once, drain-first]"),
		"salts":      with(botScenario, "strategies=[key-hash, salted: {top: 1}]").swept("salts=4,2"),
		"skew":       with(botScenario, "strategies=[key-hash]").swept("workload.users.distribution=zipf:0.5,zipf:2"),
		"two-sweeps": with(botScenario, "strategies=[salted: {top: 1}]", "workload.duration=1s").
			swept("salts=2,4", "workload.rate=50/s,80/s,120/s"),
	} {
		t.Run(name, func(t *testing.T) { cmdtest.Golden(t, name, brief(t, View(remedy.All, simulate(t, e.request(t))))) })
	}
}

// Some results take long to simulate, so this test writes them into a copy of a quick one.
func TestRareResults(t *testing.T) {
	bot := simulate(t, with(botScenario, "strategies=[key-hash, salted: {top: 1, salts: 8}]").request(t))
	tenants := simulate(t, with(tenantScenario, "strategies=[key-hash, fair-queue]").request(t))
	var text strings.Builder
	for _, c := range []struct {
		name    string
		outcome *study.Table
		change  func(o *study.Table, first, second *scenario.Row)
	}{
		{"livelock", bot, func(o *study.Table, first, _ *scenario.Row) {
			first.Livelock, first.LostRecords, first.DuplicateRecords, first.CommittedLagMax = true, new(1), new(1), new(7)
			o.NoSuffixes = true
			o.Violations = []scenario.Violation{
				{Label: "a", Partitions: 4, Metric: "m", Incomplete: true},
				{Label: "b", Partitions: 4, Metric: "m", Operator: "<", Limit: 2},
				{Label: "c", Partitions: 4, Metric: "m", Operator: "<", Limit: 2, Value: new(3.0), WorstTiming: true},
			}
		}},
		{"timings", bot, func(_ *study.Table, first, second *scenario.Row) {
			first.Timings = 3
			first.Changes = []bench.ChangeCost{{AtSeconds: 1, Consumers: 2}}
			first.Intervals = map[string][2]float64{"reorderedShare": {0, 0.005}}
			second.Utilisation, second.ReorderedShare = 0.8, 0.2
			second.Intervals = map[string][2]float64{"reorderedShare": {0.19, 0.21}}
		}},
		{"colliding salts", bot, func(_ *study.Table, first, second *scenario.Row) {
			second.Utilisation = 0.81
			second.HeavyKeys[0].Salting[0].Reached = 1
		}},
		{"pinned", bot, func(_ *study.Table, _, second *scenario.Row) {
			second.Utilisation, second.SplitShare, second.ExtraConsumers = 0.5, 0, 1
		}},
		{"other groups", bot, func(_ *study.Table, first, second *scenario.Row) {
			first.Threads, second.Threads = 2, 3
			first.Consumers++
		}},
		{"no delayed tenants", tenants, func(_ *study.Table, first, _ *scenario.Row) {
			first.DelayedTenants = new(0)
			first.NoisyTenants = make([]partition.Name, 2)
			first.IncompleteLatencies = []string{"tenantP99MaxSeconds"}
		}},
	} {
		o := redact.MapNames(c.outcome, func(n partition.Name) partition.Name { return n }) // This makes a deep copy.
		c.change(o, o.Results[0], o.Results[1])
		d := View(remedy.All, o)
		fmt.Fprintf(&text, "=== %s\n%s", c.name, cmdtest.Encode(t, document.Text, d))
		for _, chart := range d.Charts {
			fmt.Fprintf(&text, "chart %s: %s\n", chart.Name, chart.Title)
		}
	}
	cmdtest.Golden(t, "rare", text.String())
}

func TestTheLoadChartHighlightsTheHotKey(t *testing.T) {
	o := simulate(t, with(botScenario, "strategies=[key-hash]").request(t))
	load := View(remedy.All, o).Charts[0]
	assert.Equal(t, load.Highlight, "the hot key")
	bars := load.LoadPanels[0].Bars
	assert.Assert(t, scalar.EqualWithinRel(bars[0].Highlighted, o.Results[0].LargestKey.Utilisation, 0.01), bars[0])
	assert.Assert(t, !slices.ContainsFunc(bars[1:], func(bar document.LoadBar) bool { return bar.Highlighted > 0 }))
}

func TestScreen(t *testing.T) {
	var text strings.Builder
	add := func(name string, d *document.Document) {
		fmt.Fprintf(&text, "=== %s\n%s", name, cmdtest.Encode(t, document.Text, d))
	}
	hot := simulate(t, with(botScenario).request(t))
	add("standard strategies", Screen(remedy.All, hot))
	add("no hot key", Screen(remedy.All, simulate(t, with(botScenario, "workload.hot=[]").request(t))))
	add("two counts", Screen(remedy.All, simulate(t, with(botScenario, "topic.partitions=[4,6]").request(t))))
	cmdtest.Golden(t, "screen", text.String())
}

func TestTheScreenHasEveryWarning(t *testing.T) {
	o := simulate(t, with(botScenario, "strategies=[key-hash]").request(t))
	o.Results[0].Findings = nil
	for i := range 30 {
		o.Results[0].Findings = append(o.Results[0].Findings, finding.Finding{Code: finding.Code(fmt.Sprint("code-", i))})
	}
	assert.Equal(t, len(Screen(remedy.All, o).Page().Warnings), 30)
}

func TestSweepValue(t *testing.T) {
	for text, want := range map[string]struct {
		Value float64
		Unit  units.Kind
	}{
		"zipf:1.5": {1.5, units.KindNumber}, "2m": {120, units.KindSeconds}, "2k/s": {2000, units.KindRate}, "2kB/s": {2000,
			units.KindBytes},
	} {
		value, unit := sweepValue(text)
		assert.Check(t, value == want.Value && unit == want.Unit, text)
	}
}

func TestList(t *testing.T) {
	d, err := List()
	assert.NilError(t, err)
	assert.Equal(t, len(d.Tables[0].Rows), len(scenario.Examples()))
	assert.Equal(t, len(d.Tables[1].Rows), len(scenario.Selectable()))
	csv := cmdtest.Encode(t, document.CSV, d)
	for _, want := range []string{"kind,name,about\n", "\nscenario,quiet-baseline,Is plain", "\nstrategy,quota,Limits"} {
		assert.Check(t, strings.Contains(csv, want), csv)
	}
}
