package simulatecmd

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/cmdtest"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/comparison"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/demand"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/redact"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/document"
)

func newRequest(path, stdin string) *Request {
	r := input.NewReader(context.Background(), strings.NewReader(stdin), ui.NewConsole(io.Discard, ""), input.Options{})
	return &Request{Request: comparison.Request{Question: demand.Question{Source: r, Path: path}}, MaxTimings: 1, MaxKeySets: 3}
}

const tenPerSecond = "{name: s, workload: {duration: 1s, rate: 10/s, users: {count: 3}}, consumers: {service: {rate: 50/s}}}"

func TestRateOfAScenario(t *testing.T) {
	for _, c := range []struct {
		demand plan.Demand
		set    []string
		want   float64
	}{
		{want: 10},
		{demand: plan.Demand{PeakRate: 30}, want: 30},
		{demand: plan.Demand{GrowthPerYear: 1, HorizonYears: 2}, want: 40},
		{demand: plan.Demand{PeakRate: 30}, set: []string{"workload.rate=60/s"}, want: 60},
	} {
		o := newRequest("-", tenPerSecond)
		o.Demand = c.demand
		o.Set = c.set
		loaded, err := o.load(t.Context())
		assert.NilError(t, err)
		got := loaded[0].Cases()[0].Traffic.Rate
		assert.Check(t, scalar.EqualWithinRel(got, c.want, 1e-12), "%+v: got %g", c, got)
	}
}

func TestSetTakesPrecedenceOverATrafficFlag(t *testing.T) {
	for want, set := range map[int][]string{5: nil, 6: {"consumers.count=6"}} {
		o := newRequest("-", tenPerSecond)
		o.Demand.Consumers = 5
		o.Set = set
		loaded, err := o.load(t.Context())
		assert.NilError(t, err)
		assert.Equal(t, loaded[0].Consumers.Count, want)
	}
}

func TestKeysGetTheStandardStrategies(t *testing.T) {
	o := newRequest("-", "key,count\na,30\nb,20\nc,10\n")
	o.HasKeys = true
	o.Demand = plan.Demand{PeakRate: 10, ConsumerRate: 50}
	loaded, err := o.load(t.Context())
	assert.NilError(t, err)
	assert.Assert(t, o.Standard && len(loaded[0].Strategies) > 1)
	assert.DeepEqual(t, o.Partitions, []int{input.DefaultPartitions})
}

func TestDurationOfADescription(t *testing.T) {
	durations := map[string]time.Duration{"uniform,keys=3": time.Minute, "uniform,keys=3,records=50": 5 * time.Second}
	for path, want := range durations {
		var o Generation
		o.Request = *newRequest(path, "")
		o.Demand.PeakRate = 10
		loaded, err := o.loadWorkload(t.Context())
		assert.NilError(t, err)
		assert.Equal(t, loaded[0].Cases()[0].Traffic.Duration, want)
	}
}

const hotKeys = "key,count\nbot-7,60\na,10\nb,10\nc,10\nd,10\n"

// onKeys returns a request for an INPUT, with both rates.
func onKeys(path, stdin string) *Request {
	o := newRequest(path, stdin)
	o.HasKeys = true
	o.Demand = plan.Demand{PeakRate: 10, ConsumerRate: 5, MaxSimulatedRecords: 300, MaxKeySets: 3}
	o.Partitions = []int{4}
	return o
}

// burstTrace returns five minutes of records, with a hot key in the second one.
func burstTrace() string {
	text := "time,key\n"
	for second := range 300 {
		text += fmt.Sprintf("%d,user-%d\n", 1_700_000_000+second, second%20)
		if second/60 == 1 {
			text += strings.Repeat(fmt.Sprintf("%d,bot\n", 1_700_000_000+second), 5)
		}
	}
	return text
}

func encoding(t *testing.T, name string) *partition.KeyEncoding {
	e, err := partition.ParseKeyEncoding(name)
	assert.NilError(t, err)
	return &e
}

func TestSimulateKeys(t *testing.T) {
	described := onKeys("keys=50,top-key=50%", "")
	described.Strategies = []string{"key-hash", "salted"}
	integers := onKeys("-", "key,count\n7,90\n8,5\n9,5\n")
	integers.Settings.Encoding = encoding(t, "int64")
	trace := onKeys("-", burstTrace())
	trace.Demand.PeakRate = 0
	trace.Demand.Consumers = 2
	trace.Strategies = []string{"key-hash"}
	var text strings.Builder
	for _, o := range []*Request{described, integers, trace} {
		o.Source.Console = ui.NewConsole(&text, "keyspread")
		d := View(remedy.All, simulate(t, o))
		fmt.Fprintf(&text, "# %s\n%s", d.Title, cmdtest.Encode(t, document.Text, d))
		for _, chart := range d.Charts {
			fmt.Fprintf(&text, "chart %s: %s\n", chart.Name, chart.Subtitle)
		}
	}
	cmdtest.Golden(t, "keys", text.String())
}

func TestSimulateASavedPlan(t *testing.T) {
	o := newRequest("testdata/plan.json", hotKeys)
	o.Inputs = []string{"-"}
	o.Demand.MaxSimulatedRecords = 300
	var flags map[string]string
	o.SetFlags = func(source *input.Reader, saved map[string]string) (*input.Reader, error) {
		flags = saved
		return source, nil
	}
	outcome := simulate(t, o)
	assert.DeepEqual(t, flags, map[string]string{"key": "key"})
	assert.Equal(t, outcome.Scenario.Question, "How does the plan (salted) run?")
	cmdtest.Golden(t, "plan", cmdtest.Encode(t, document.Text, View(remedy.All, outcome)))
}

func TestUsageErrors(t *testing.T) {
	const saved = "testdata/plan.json"
	trace := cmdtest.File(t, "trace.csv", "time,key\n1,a\n2,b\n")
	replay := fmt.Sprintf("{name: r, workload: {replay: {trace: %q}}, consumers: {service: {rate: 5/s}}}", trace)
	for want, change := range map[string]func(o *Request){
		"give one INPUT or scenario, not 2": func(o *Request) { o.Inputs = []string{"b"} },
		"at most one INPUT, not 2":          func(o *Request) { o.Path, o.Inputs = saved, []string{"a", "b"} },
		"has its own rates":                 func(o *Request) { o.Path, o.SetsTraffic = saved, true },
		"cannot be read again":              func(o *Request) { o.Path = saved },
		"needed in records":                 func(o *Request) { o.Demand = plan.Demand{PeakRate: 1, By: placement.Bytes} },
		"a replay has no rate":              func(o *Request) { o.Source, o.Demand.PeakRate = newRequest("-", replay).Source, 1 },
		`"salty"`:                           func(o *Request) { o.Strategies = []string{"salty"} },
	} {
		o := newRequest("-", tenPerSecond)
		change(o)
		_, err := o.Run(t.Context(), nil)
		assert.Check(t, is.ErrorContains(err, want))
		assert.Check(t, exit.Code(err) == exit.Usage, want)
	}
}

func TestSweptNamesAreRedacted(t *testing.T) {
	e := with(botScenario, "strategies=[key-hash]", "workload.duration=1s").swept("workload.hot[0].key=Alice",
		"workload.rate=50/s")
	names := redact.New("secret")
	outcome, err := e.request(t).Run(t.Context(), names)
	assert.NilError(t, err)
	assert.DeepEqual(t, outcome.Results[0].Sweep, []scenario.Setting{
		{Path: "workload.hot[0].key", Value: names.Name(partition.KeyName("Alice")).Reveal()}, {Path: "workload.rate",
			Value: "50/s"},
	})
}

func TestASpecificWarningReplacesTheGeneralOne(t *testing.T) {
	for specific, want := range map[finding.Code]int{finding.ReordersSharedKeys: 1, finding.NoEffect: 2} {
		o := newRequest("", "")
		o.InputFindings = []finding.Finding{{Code: finding.SharedKeys}, {Code: finding.Coverage}}
		row := &scenario.Row{Row: reports.Row{Result: &bench.Result{Findings: []finding.Finding{{Code: finding.SharedKeys}, {Code: specific}}}}}
		o.dropGeneralWarning([]*scenario.Row{row})
		assert.Check(t, len(o.InputFindings) == want && len(row.Findings) == want && finding.Has(row.Findings, specific),
			specific)
	}
}

func TestOnlyALongRunIsAnnounced(t *testing.T) {
	var stderr strings.Builder
	console := ui.NewConsole(&stderr, "keyspread")
	announce(console, bench.Work{Records: 4e6, Seconds: 59})
	announce(console, bench.Work{Records: 5e6, Seconds: 60})
	cmdtest.Golden(t, "announcement", stderr.String())
}

func TestShow(t *testing.T) {
	t.Run("the equivalent of an INPUT", func(t *testing.T) {
		var text strings.Builder
		t.Run("in a directory", func(t *testing.T) {
			t.Chdir(t.TempDir())
			for _, file := range [][2]string{{"keys.csv", hotKeys}, {"trace.csv", burstTrace()}} {
				assert.NilError(t, os.WriteFile(file[0], []byte(file[1]), 0o644))
				o := onKeys(file[0], "")
				o.Demand.PeakRate = 2 // Nearer to its own rate, the trace would be replayed.
				o.Source.Console = ui.NewConsole(&text, "keyspread")
				equivalent, err := o.equivalent(t.Context(), filepath.Join("out", "s.yaml"), []string{"--key key"})
				assert.NilError(t, err)
				text.WriteString(equivalent + "---\n")
			}
		})
		o := onKeys("uniform,keys=9", "")
		o.Strategies = []string{"key-hash"}
		assert.NilError(t, o.Show(t.Context(), &ui.Writer{Stdout: &text}, nil))
		cmdtest.Golden(t, "show", text.String())
	})
	t.Run("a scenario", func(t *testing.T) {
		var text strings.Builder
		assert.NilError(t, newRequest("-", botScenario).Show(t.Context(), &ui.Writer{Stdout: &text}, nil))
		assert.Equal(t, text.String(), botScenario)
	})
	for want, change := range map[string]func(*Request, *ui.Writer){
		"use --format json":     func(o *Request, _ *ui.Writer) { o.Path = "testdata/plan.json" },
		"one INPUT or scenario": func(o *Request, _ *ui.Writer) { o.Inputs = []string{"b"} },
		"--redact":              func(_ *Request, out *ui.Writer) { out.Redacted = true },
		"flags for the traffic": func(o *Request, _ *ui.Writer) { o.SetsTraffic = true },
		`"hot-usr"`:             func(o *Request, _ *ui.Writer) { o.Path = "hot-usr" },
		"--show: ":              func(o *Request, _ *ui.Writer) { *o = *onKeys("-", hotKeys) },
	} {
		o, out := newRequest("hot-user", ""), &ui.Writer{Stdout: io.Discard}
		change(o, out)
		err := o.Show(t.Context(), out, nil)
		assert.Check(t, is.ErrorContains(err, want))
		assert.Check(t, exit.Code(err) == exit.Usage, want)
	}
}
