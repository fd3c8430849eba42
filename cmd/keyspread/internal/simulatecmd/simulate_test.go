package simulatecmd

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/cmdtest"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/setup"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/study"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/redact"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports/document"
)

func newStudy(path, stdin string) *study.Study {
	st := &study.Study{Setup: setup.New(setup.Simulating), Args: []string{path}}
	st.Reader = input.NewReader(context.Background(), strings.NewReader(stdin), ui.NewConsole(io.Discard, ""), input.Options{})
	st.Effort = setup.Effort{MaxTimings: 1, MaxKeySets: 3}
	return st
}

// state offers a demand as flags would.
func state(st *study.Study, d plan.Demand) {
	seed := st.Seed
	st.OfferDemand(d, setup.FromFlag)
	st.Seed = seed
}

const tenPerSecond = "{name: s, workload: {duration: 1s, rate: 10/s, users: {count: 3}}, consumers: {service: {rate: 50/s}}}"

const hotKeys = "key,count\nbot-7,60\na,10\nb,10\nc,10\nd,10\n"

// onKeys returns a study of an INPUT, with both rates.
func onKeys(path, stdin string) *study.Study {
	o := newStudy(path, stdin)
	o.Effort.MaxRecords = 300
	state(o, plan.Demand{PeakRate: 10, ConsumerRate: 5, Partitions: 4})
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
	described.Edits.Strategies = []string{"key-hash", "salted"}
	integers := onKeys("-", "key,count\n7,90\n8,5\n9,5\n")
	integers.Encoding.Offer(encoding(t, "int64"), setup.FromFlag)
	trace := onKeys("-", burstTrace())
	trace.Rate = setup.Value[setup.Rate]{}
	state(trace, plan.Demand{Consumers: 2})
	trace.Edits.Strategies = []string{"key-hash"}
	var text strings.Builder
	for _, o := range []*study.Study{described, integers, trace} {
		o.Reader.Console = ui.NewConsole(&text, "keyspread")
		d := View(remedy.All, simulate(t, o))
		fmt.Fprintf(&text, "# %s\n%s", d.Title, cmdtest.Encode(t, document.Text, d))
		for _, chart := range d.Charts {
			fmt.Fprintf(&text, "chart %s: %s\n", chart.Name, chart.Subtitle)
		}
	}
	cmdtest.Golden(t, "keys", text.String())
}

// Of 20 real franz-go groups of this size, 5 were overloaded, at up to 122%.
func TestAStickyGroupShowsItsRange(t *testing.T) {
	o := newStudy("example:airports", "")
	o.Effort.MaxRecords = 3000
	state(o, plan.Demand{PeakRate: 4000, ConsumerRate: 1000, Partitions: 48, Consumers: 9})
	client, err := partition.Lookup("franz-go")
	assert.NilError(t, err)
	o.Client.Offer(client, setup.FromFlag)
	o.Edits.Strategies = []string{"key-hash"}
	outcome := simulate(t, o)
	r := outcome.Results[0]
	assert.Assert(t, r.Utilisation < 1 && r.Highest("utilisation") > 1, "%v", r.Intervals)
	assert.Assert(t, r.OverloadedShare > 0.1 && finding.Has(r.Findings, finding.UnluckyAssignment))
	screen := cmdtest.Encode(t, document.Text, Screen(remedy.All, outcome))
	assert.Assert(t, strings.Contains(screen, "Depending on which partitions the assignor puts together"), screen)

	other := *r
	other.Result = new(*r.Result)
	other.Findings = []finding.Finding{{Code: finding.UnluckyAssignment, Value: 0.45, Limit: 1.5}}
	outcome.Results = append(outcome.Results, &other)
	screen = strings.Join(strings.Fields(cmdtest.Encode(t, document.Text, Screen(remedy.All, outcome))), " ")
	assert.Equal(t, strings.Count(screen, "of the possible assignments"), 1, screen)
	assert.Assert(t, strings.Contains(screen, "In up to 45% of the possible"), screen)
}

func TestSimulateASavedPlan(t *testing.T) {
	o := newStudy("testdata/plan.json", hotKeys)
	o.Args = append(o.Args, "-")
	o.Effort.MaxRecords = 300
	var flags map[string]string
	o.WithFields = func(source *input.Reader, saved map[string]string) (*input.Reader, error) {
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
	for want, change := range map[string]func(o *study.Study){
		"give one INPUT or scenario, not 2": func(o *study.Study) { o.Args = append(o.Args, "b") },
		"at most one INPUT, not 2":          func(o *study.Study) { o.Args = []string{saved, "keys=1", "b"} },
		"cannot be read again":              func(o *study.Study) { o.Args[0] = saved },
		"needed in records":                 func(o *study.Study) { state(o, plan.Demand{PeakRate: 1, By: placement.Bytes}) },
		"a replay has no rate":              func(o *study.Study) { *o = *newStudy("-", replay); state(o, plan.Demand{PeakRate: 1}) },
		`"salty"`:                           func(o *study.Study) { o.Edits.Strategies = []string{"salty"} },
	} {
		o := newStudy("-", tenPerSecond)
		change(o)
		_, err := Run(t.Context(), *o)
		assert.Check(t, is.ErrorContains(err, want))
		assert.Check(t, exit.Code(err) == exit.Usage, want)
	}
}

func TestSweptNamesAreRedacted(t *testing.T) {
	e := with(botScenario, "strategies=[key-hash]", "workload.duration=1s").swept("workload.hot[0].key=Alice",
		"workload.rate=50/s")
	names := redact.New("secret")
	o := e.request(t)
	o.Redactor = names
	outcome := simulate(t, o)
	assert.DeepEqual(t, outcome.Results[0].Sweep, []scenario.Setting{
		{Path: "workload.hot[0].key", Value: names.Name(partition.KeyName("Alice")).Reveal()}, {Path: "workload.rate",
			Value: "50/s"},
	})
}

func TestOnlyALongRunIsAnnounced(t *testing.T) {
	var stderr strings.Builder
	console := ui.NewConsole(&stderr, "keyspread")
	study.Announce(console, bench.Work{Records: 4e6, Seconds: 59})
	study.Announce(console, bench.Work{Records: 5e6, Seconds: 60})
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
				o.Rate.V.PerSecond = 2 // Nearer to its own rate, the trace would be replayed.
				o.Reader.Console = ui.NewConsole(&text, "keyspread")
				assert.NilError(t, o.Build(t.Context(), o.Args...))
				equivalent, err := equivalent(t.Context(), &o.Setup, filepath.Join("out", "s.yaml"), []string{"--key key"})
				assert.NilError(t, err)
				text.WriteString(equivalent + "---\n")
			}
		})
		o := onKeys("uniform,keys=9", "")
		o.Edits.Strategies = []string{"key-hash"}
		_, err := Show(t.Context(), *o, &ui.Writer{Stdout: &text}, nil)
		assert.NilError(t, err)
		cmdtest.Golden(t, "show", text.String())
	})
	t.Run("a scenario", func(t *testing.T) {
		var text strings.Builder
		_, err := Show(t.Context(), *newStudy("-", botScenario), &ui.Writer{Stdout: &text}, nil)
		assert.NilError(t, err)
		assert.Equal(t, text.String(), botScenario)
	})
	for want, change := range map[string]func(*study.Study, *ui.Writer){
		"use --format json":     func(o *study.Study, _ *ui.Writer) { o.Args[0] = "testdata/plan.json" },
		"one INPUT or scenario": func(o *study.Study, _ *ui.Writer) { o.Args = append(o.Args, "b") },
		"--redact":              func(_ *study.Study, out *ui.Writer) { out.Redacted = true },
		"flags for the traffic": func(o *study.Study, _ *ui.Writer) { state(o, plan.Demand{Consumers: 2}) },
		`"hot-usr"`:             func(o *study.Study, _ *ui.Writer) { o.Args[0] = "hot-usr" },
		"--show: ":              func(o *study.Study, _ *ui.Writer) { *o = *onKeys("-", hotKeys) },
	} {
		o, out := newStudy("hot-user", ""), &ui.Writer{Stdout: io.Discard}
		change(o, out)
		_, err := Show(t.Context(), *o, out, nil)
		assert.Check(t, is.ErrorContains(err, want))
		assert.Check(t, exit.Code(err) == exit.Usage, want)
	}
}
