package reports_test

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"math"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/scenario"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/figures"
)

// hostileScenario is a scenario whose names must be escaped everywhere.
const hostileScenario = `
name: "a | b <b> \e[31m"
question: "=cmd() | why?"
workload: {duration: 6s, rate: 800/s, users: {count: 50}, hot: [{key: "=1+1|<i>\e[1m", rate: 900/s, from: 1s, to: 4s}]}
topic: {partitions: [4, 6]}
consumers: {service: {rate: 600/s, distribution: exponential}}
strategies: [key-hash, two-choices, {salted: {keys: ["=1+1|<i>\e[1m"], salts: 3}}, {isolated: {top: 1, topic: "hot|topic", partitions: 2}}]
changes: [{at: 3s, partitions: 8}]
assert: ["imbalance <= 1.01"]
`

func outcome(t testing.TB, text string, sweeps ...string) *bench.Outcome {
	t.Helper()
	file, err := scenario.ReadFile(strings.NewReader(text), "t.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var list []scenario.Sweep
	for _, s := range sweeps {
		parsed, err := scenario.ParseSweep(s)
		if err != nil {
			t.Fatal(err)
		}
		list = append(list, parsed)
	}
	scenarios, err := file.Sweep(scenario.Options{}, list)
	if err != nil {
		t.Fatal(err)
	}
	o, err := bench.RunAll(context.Background(), scenarios, bench.RunOptions{})
	if err != nil {
		t.Fatal(err)
	}
	return o
}

func outcomeText(t testing.TB, o *bench.Outcome, f reports.Format) string {
	t.Helper()
	var b strings.Builder
	if err := reports.Outcomes(&b, f, o); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

// TestOutcomeIsEscaped in every format, and the same when it was saved.
func TestOutcomeIsEscaped(t *testing.T) {
	o := outcome(t, hostileScenario)
	saved, err := reports.Load(strings.NewReader(outcomeText(t, o, reports.JSON)), "r.json")
	if err != nil || len(saved) != 1 || saved[0].Schema != bench.ResultSchema {
		t.Fatalf("%v: %+v", err, saved)
	}
	for _, f := range []reports.Format{reports.Text, reports.Markdown, reports.CSV, reports.Bench, reports.JSON} {
		text := outcomeText(t, o, f)
		if strings.Contains(text, "\x1b") {
			t.Errorf("%s drives the terminal", f)
		}
		if f == reports.Markdown && (strings.Contains(text, "<b>") || strings.Contains(text, "<i>")) {
			t.Error("Markdown has HTML of the names")
		}
		if f == reports.JSON {
			continue
		}
		var b strings.Builder
		if err := saved[0].Write(&b, f); err != nil || b.String() != text {
			t.Errorf("%s of the saved result: %v\n%s", f, err, cmp.Diff(text, b.String()))
		}
	}
	if text := outcomeText(t, o, reports.Text); !strings.Contains(text, "4→8 + 2") || !strings.Contains(text, "broken: imbalance <= 1.01: key-hash over 4 partitions") {
		t.Errorf("text:\n%s", text)
	}
}

// TestOutcomeRedacted asserts that no format of a redacted outcome has a key, and
// that the figures are the same.
func TestOutcomeRedacted(t *testing.T) {
	const text = `
name: r
workload: {duration: 6s, rate: 800/s, users: {count: 50}, hot: [{key: secret-key, rate: 900/s}]}
topic: {partitions: [4]}
consumers: {service: {rate: 600/s}}
strategies: [key-hash, {salted: {keys: [secret-key, user-3], salts: 3}}, two-choices]
`
	plain, redacted := outcome(t, text), outcome(t, text)
	reports.NewRedactor("s").Outcome(redacted)
	for _, f := range []reports.Format{reports.Text, reports.Markdown, reports.CSV, reports.Bench, reports.JSON} {
		shown := outcomeText(t, redacted, f)
		if strings.Contains(shown, "secret") || strings.Contains(shown, "user-3") {
			t.Errorf("%s shows a key:\n%s", f, shown)
		}
		if f == reports.JSON && strings.Count(shown, reports.NewRedactor("s").Name("secret-key")) < 3 {
			t.Errorf("the hash is not in the scenario, the parameters and the worst keys:\n%.2000s", shown)
		}
	}
	if a, b := outcomeText(t, plain, reports.CSV), outcomeText(t, redacted, reports.CSV); a != b {
		t.Error(cmp.Diff(a, b))
	}
}

// TestCostInWords asserts the sentences of made-up results.
func TestCostInWords(t *testing.T) {
	two, one, fast, slow := 2.0, 1.1, 0.0042, 31.0
	name := "user-8831"
	base := &bench.Result{Strategy: "key-hash", Label: "key-hash", Partitions: 12, Summary: metrics.Summary{
		TrafficSummary: metrics.TrafficSummary{Records: 1000},
		BalanceSummary: metrics.BalanceSummary{Imbalance: &two},
		LatencySummary: metrics.LatencySummary{LatencyP99Seconds: &slow},
		FanOutSummary:  metrics.FanOutSummary{OrderedKeyShare: 1},
	}}
	lost := &bench.Result{Strategy: "salted", Label: "salted", Partitions: 12, WorstKeys: []bench.ReorderedKey{{Records: 100, Reordered: 31}}, Summary: metrics.Summary{
		TrafficSummary:  metrics.TrafficSummary{Records: 1000},
		BalanceSummary:  metrics.BalanceSummary{Imbalance: &one},
		LatencySummary:  metrics.LatencySummary{LatencyP99Seconds: &fast},
		FanOutSummary:   metrics.FanOutSummary{OrderedKeyShare: 0.9},
		OrderingSummary: metrics.OrderingSummary{ReorderedRecords: 31, KeysReordered: 3, ResequencerMax: 412, ResequencerMeanSeconds: 0.0005, ResequencerMaxSeconds: 1.25},
	}}
	lost.WorstKeys[0].Key = &name
	lucky := &bench.Result{Strategy: "sticky", Label: "sticky", Partitions: 12, Summary: metrics.Summary{
		BalanceSummary: metrics.BalanceSummary{Imbalance: &one},
		LatencySummary: metrics.LatencySummary{LatencyP99Seconds: &fast},
		FanOutSummary:  metrics.FanOutSummary{OrderedKeyShare: 0.25},
	}}
	o := &bench.Outcome{Scenario: json.RawMessage(`{"name": "x"}`), Results: []*bench.Result{base, lost, lucky}}
	for i, want := range []string{
		"key-hash: the order of every key is kept",
		"salted: imbalance 1.10× instead of 2.00×, p99 4.2 ms instead of 31 s; order within user-8831 is lost: 31.0 % of its records were overtaken; so is that of 2 other keys; a re-sequencer needs room for 412 records and delays a record by 500 µs on average over all, by 1.2 s at worst",
		"sticky: imbalance 1.10× instead of 2.00×, p99 4.2 ms instead of 31 s; no record was overtaken, but 75.0 % of the keys reach several partitions, so that nothing guarantees it",
	} {
		if got := reports.CostInWords(o, o.Results[i]); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}

// TestNotesInWords asserts what is said of partitions, keys and times.
func TestNotesInWords(t *testing.T) {
	imbalance, p99, from, until := 2.25, 30.0, 16.0, 83.0
	named := func(name string) (k partition.KeyText) { k.Key = &name; return k }
	split := func(partitions, parts, reached int) bench.KeySplit {
		return bench.KeySplit{Partitions: partitions, Parts: parts, Possible: parts, Reached: reached}
	}
	row := func(strategy string) *bench.Result {
		return &bench.Result{Strategy: strategy, Label: strategy, Partitions: 12, Load: []bench.SlotLoad{{Records: 50}, {Topic: "vip", Partition: 3, Records: 200}}, Summary: metrics.Summary{
			BalanceSummary: metrics.BalanceSummary{Imbalance: &imbalance},
			LatencySummary: metrics.LatencySummary{LatencyP99Seconds: &p99},
			FanOutSummary:  metrics.FanOutSummary{OrderedKeyShare: 1},
			TrafficSummary: metrics.TrafficSummary{DurationSeconds: 60},
			LagSummary:     metrics.LagSummary{LagAbove: 100},
		}}
	}
	hash := row("key-hash")
	hash.Heaviest = &bench.Heaviest{Slot: 1, TopKey: &bench.KeyLoad{KeyText: named("user-0"), Records: 62}}
	hash.DrainSeconds, hash.LagEpisodes, hash.LagFromSeconds, hash.LagUntilSeconds = 22, 1, &from, &until
	two := row("two-choices")
	two.HeavyKeys = []bench.HeavyKey{{KeyText: named("tenant-0"), Splits: []bench.KeySplit{split(12, 2, 1), split(24, 2, 2)}}, {KeyText: named("tenant-1"), Splits: []bench.KeySplit{split(12, 2, 2)}}}
	two.LagEpisodes, two.LagFromSeconds, two.LagUntilSeconds, two.LagLongestSeconds, two.LagTotalSeconds, two.DrainSeconds = 6, &from, &until, 8, 30, 0.1
	salted := row("salted")
	salted.Runs, salted.Heaviest = 20, &bench.Heaviest{}
	salted.HeavyKeys = []bench.HeavyKey{{KeyText: named("user-8831"), Splits: []bench.KeySplit{split(12, 8, 5)}}, {KeyText: named("user-1"), Splits: []bench.KeySplit{split(12, 8, 1)}}}
	isolated := row("isolated")
	isolated.LagAbove = 0 // saved before lag had times
	isolated.OrderedKeyShare, isolated.ReorderedRecords, isolated.ResequencerMax, isolated.ResequencerMeanSeconds, isolated.ResequencerMaxSeconds = 0.9, 100, 4, 0.001, 16
	isolated.WorstKeys = []bench.ReorderedKey{{KeyText: named("user-2"), Records: 300, Reordered: 100, ExtentMax: 40_000, ResequencerMax: 4}}
	o := &bench.Outcome{Scenario: json.RawMessage(`{"name": "x"}`), Results: []*bench.Result{hash, two, salted, isolated}}
	for i, want := range []string{
		"key-hash: heaviest is partition 3 of topic vip with user-0 (31.0 % of it); lag from 16 s until 1 min 23 s; drained at 1 min 22 s, 22 s after the end of the traffic; the order of every key is kept",
		"two-choices: imbalance 2.25× as with key-hash, p99 30 s as with key-hash; tenant-0 is not split over 12: its two choices are the same partition (1 key in 12 by chance); lag 6 times from 16 s until 1 min 23 s, for 8 s at longest and 30 s in all; the order of every key is kept",
		"salted: imbalance 2.25× as with key-hash, p99 30 s as with key-hash; in the first run heaviest is partition 0; in the first run user-8831: 8 salts reach 5 partitions; in the first run user-1 is not split: all of its 8 salts hash to the same partition; no sustained lag; the order of every key is kept",
		"isolated: imbalance 2.25× as with key-hash, p99 30 s as with key-hash; order within user-2 is lost: 33.3 % of its records were overtaken; a re-sequencer needs room for 4 records only, since few later records overtook a long backlog, and delays a record by 1.0 ms on average over all, by 16 s at worst",
	} {
		if got := reports.CostInWords(o, o.Results[i]); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}

// TestSizesHaveAColumn where they vary.
func TestSizesHaveAColumn(t *testing.T) {
	const text = `
name: sizes
workload: {duration: 5s, rate: 800/s, users: {count: 50}, sizes: SIZES}
topic: {partitions: [4]}
consumers: {service: {rate: 600/s}}
strategies: [key-hash]
`
	for sizes, want := range map[string]bool{"{fixed: 100B}": false, "{uniform: {min: 1B, max: 2KiB}}": true} {
		o := outcome(t, strings.Replace(text, "SIZES", sizes, 1))
		if got := strings.Contains(outcomeText(t, o, reports.Text), "of bytes"); got != want || o.Results[0].BytesImbalance == nil {
			t.Errorf("sizes %s: column %v, imbalance of bytes %v", sizes, got, o.Results[0].BytesImbalance)
		}
	}
}

func TestLatency(t *testing.T) {
	for seconds, want := range map[float64]string{
		0: "0", 1e-9: "< 1 µs", 1.5e-6: "1.5 µs", 42e-6: "42 µs", 999.6e-6: "1.0 ms", 0.0123: "12 ms", 0.9996: "1.0 s", 1.26: "1.3 s", 59.4: "59 s", 133: "2 min 13 s",
	} {
		if got := reports.Latency(seconds); got != want {
			t.Errorf("%g s is %s, want %s", seconds, got, want)
		}
	}
	if got := reports.Latency(math.NaN()); got != "n/a" {
		t.Error(got)
	}
}

// TestLoadOutcomeErrors asserts that a result that was changed by hand is refused
// where it cannot be rendered.
func TestLoadOutcomeErrors(t *testing.T) {
	text := outcomeText(t, outcome(t, hostileScenario), reports.JSON)
	for _, row := range []struct{ old, new, want string }{
		{`"basis": "modelled"`, `"basis": "guessed"`, `basis is "guessed", which this keyspread does not know`},
		{`"partitions": 4`, `"partitions": 0`, `results[0].`},
		{`"reorderedShare": 0`, `"reorderedShare": 10`, `results[0].reorderedShare is 10`},
		{`"lagMax": `, `"lagMax": -`, `results[0].lagMax is -`},
		{`"results": [`, `"results": [null,`, `results[0] is null`},
		{`"keysReordered": `, `"keysReordered": "none", "": `, `is a text: want a whole number in range`},
		{`keyspread/result/v1`, `keyspread/result/v2`, `newer than this keyspread`},
	} {
		if !strings.Contains(text, row.old) {
			t.Fatalf("no %s in\n%.3000s", row.old, text)
		}
		_, err := reports.Load(strings.NewReader(strings.Replace(text, row.old, row.new, 1)), "r.json")
		if err == nil || !strings.Contains(err.Error(), row.want) {
			t.Errorf("%s: %v, want %s", row.new, err, row.want)
		}
	}
	if _, err := reports.Load(strings.NewReader(`{"schema": "keyspread/result/v1", "results": []}`), "r.json"); err == nil || !strings.Contains(err.Error(), "results is empty") {
		t.Error(err)
	}
}

// TestLoadBenchmarks asserts medians and ranges of what go test prints.
func TestLoadBenchmarks(t *testing.T) {
	const text = "goos: linux\ncpu: X\nok line\nBenchmarkA/b=c-8 10 100 ns/op 2 imbalance\nBenchmarkA/b=c-8 10 140 ns/op 2 imbalance\nBenchmarkA/b=c-8 10 110 ns/op 2 imbalance\nBenchmarkD 5 1048576 B/op\nPASS\n"
	saved, err := reports.Load(strings.NewReader(text), "bench.txt")
	if err != nil || len(saved) != 1 {
		t.Fatal(err, saved)
	}
	b := saved[0].Result.(*reports.SavedBenchmarks)
	if len(b.Results) != 2 || b.Results[0].Name != "A/b=c" || b.Results[0].Runs != 3 || b.Results[1].Runs != 1 {
		t.Fatalf("%+v", b)
	}
	if v := b.Results[0].Values[0]; v.Unit != "sec/op" || math.Abs(v.Median-110e-9) > 1e-15 || math.Abs(v.High-140e-9) > 1e-15 {
		t.Errorf("%+v", v)
	}
	var out strings.Builder
	if err := saved[0].Write(&out, reports.Text); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"Benchmarks, measured on linux/, X", "110.00 ns ± 27 %", "1.0 MiB", "modelled: imbalance, which"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("no %q in\n%s", want, out.String())
		}
	}
	again, err := reports.Load(bytes.NewReader(saved[0].JSON), "saved.json")
	if err != nil || cmp.Diff(saved[0].Result, again[0].Result) != "" {
		t.Errorf("%v: %s", err, cmp.Diff(saved[0].Result, again[0].Result))
	}
	if _, err := reports.Load(strings.NewReader("BenchmarkA 1 NaN ns/op\n"), "bench.txt"); err == nil {
		t.Error("NaN was accepted")
	}
}

func TestBenchmarkConfigurationsStayApart(t *testing.T) {
	const x, x2 = "BenchmarkX 1 100 ns/op\n", "BenchmarkX-2 1 50 ns/op\n"
	for text, want := range map[string][]string{
		x + x2 + x:                          {"X/gomaxprocs=1", "X/gomaxprocs=2"},
		"pkg: m/a\n" + x + "pkg: m/b\n" + x: {"X/pkg=m_a", "X/pkg=m_b"},
		"cpu: A 1\n" + x + "cpu: B\n" + x:   {"X/cpu=A_1", "X/cpu=B"},
		x + "commit: f\n" + x:               {"X/commit=", "X/commit=f"},
		"pkg: a\n" + x2 + "pkg: b\nBenchmarkY 1 1 ns/op\npkg: a\n" + x2: {"X", "Y"},
	} {
		saved, err := reports.Load(strings.NewReader(text), "bench.txt")
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, b := range saved[0].Result.(*reports.SavedBenchmarks).Results {
			got = append(got, b.Name)
		}
		if !cmp.Equal(got, want) {
			t.Errorf("%q: rows %q, want %q", text, got, want)
		}
	}
}

// FuzzLoadOutcome asserts that whatever is accepted can be rendered and drawn.
func FuzzLoadOutcome(f *testing.F) {
	f.Add([]byte(`{"schema": "keyspread/result/v1", "scenario": {"name": "x"}, "results": [{"strategy": "key-hash", "label": "key-hash", "basis": "modelled", "partitions": 3, "imbalance": 1.5, "load": [{"partition": 0, "records": 5}], "series": [{"seconds": 1, "lagMax": 2}]}]}`))
	f.Add([]byte(`{"schema": "keyspread/result/v1", "results": [{"basis": "modelled", "partitions": 1, "sweep": [{"path": "salts", "value": "1"}]}, {"basis": "modelled", "partitions": 1, "sweep": [{"path": "salts", "value": "1"}]}]}`))
	f.Add([]byte("BenchmarkA 1 5 ns/op\n"))
	f.Add([]byte(`{"schema": "keyspread/benchmark/v1", "basis": "measured", "results": [{"name": "A", "runs": 1, "values": [{"unit": "sec/op", "median": 1, "low": 1, "high": 1}]}]}`))
	f.Fuzz(func(t *testing.T, text []byte) {
		results, err := reports.Load(bytes.NewReader(text), "x.json")
		if err != nil {
			return
		}
		renderAll(t, results)
		for _, r := range results {
			if o, ok := r.Result.(reports.SavedOutcome); ok {
				for _, named := range figures.Outcome(o.Outcome) {
					var b bytes.Buffer
					if err := named.Figure.(interface {
						Write(w io.Writer, format string) error
					}).Write(&b, "svg"); err != nil {
						t.Errorf("%s: %v", named.Name, err)
					}
				}
			}
		}
	})
}
