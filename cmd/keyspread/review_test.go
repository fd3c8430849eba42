package main

import (
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/review"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/views"
	"github.com/keyspread/keyspread/reports"
)

// jsonResult runs a command in dir and decodes its JSON output.
func jsonResult[T any](t *testing.T, dir, format string, args ...any) *T {
	t.Helper()
	result := new(T)
	assert.NilError(t, json.Unmarshal([]byte(shell(t, dir, "keyspread "+fmt.Sprintf(format, args...)+" --format json")), result))
	return result
}

// assertSameJSON compares the fields that results expose.
func assertSameJSON(t *testing.T, name string, got, want any) {
	t.Helper()
	var decoded [2]any
	for i, v := range []any{got, want} {
		text, err := json.Marshal(v)
		assert.NilError(t, err)
		assert.NilError(t, json.Unmarshal(text, &decoded[i]))
	}
	if diff := cmp.Diff(decoded[1], decoded[0]); diff != "" {
		t.Errorf("%s differs (-want +got):\n%.3000s", name, diff)
	}
}

// reviewOf returns the analyses behind the page that plan writes. It runs in this process.
func reviewOf(t *testing.T, format string, args ...any) (result *review.Review) {
	t.Helper()
	define := func(r *runner) action {
		var o planOptions
		o.flags(r)
		return func() (_ *reports.Document, err error) {
			if err = o.read(r); err == nil {
				result, err = o.review(r)
			}
			return nil, err
		}
	}
	root := command{name: "keyspread", subcommands: []command{{name: "plan", args: "INPUT", define: define}}}
	var stderr strings.Builder
	code := root.run(t.Context(), strings.Fields("plan "+fmt.Sprintf(format, args...)), nil, io.Discard, &stderr)
	assert.Equal(t, code, exitOK, &stderr)
	return result
}

func TestReviewEqualsSingleCommands(t *testing.T) {
	for name, c := range map[string]struct{ setup, input, rates, limits, by string }{
		"key counts":   {input: "example:airports", rates: "--rate 2000/s --consumer-rate 250/s"},
		"distribution": {input: "zipf:1.1,keys=5000", rates: "--rate 2000/s --processing-time 2ms --consumers 16"},
		"bytes":        {input: "example:flights --tenant -", rates: "--rate 1MB/s --consumer-rate 90kB/s", by: "--by bytes"},
		"live topic":   {input: "kafka://demo/orders", rates: "--consumer-rate 40/s --consumers 2", limits: "--allow-reorder"},
		"integer keys": {
			setup: "(echo key,count; seq -f %g,500 300) > ids.csv", input: "DIR/ids.csv --key-encoding int64 -c librdkafka",
			rates: "--rate 1500/s --consumer-rate 200/s --growth 30%/y --horizon 2y",
		},
	} {
		t.Run(name, func(t *testing.T) {
			if testing.Short() && name != "key counts" {
				t.Skip("runs in make test-long")
			}
			t.Parallel()
			dir := t.TempDir()
			shell(t, dir, c.setup)
			c.input = strings.Replace(c.input, "DIR", dir, 1)
			r := reviewOf(t, "%s -p 12 %s %s", c.input, c.rates, c.limits)
			var counts []string
			var spreads []*placement.Balance
			var churns []*placement.Movement
			for _, c := range r.Counts {
				counts = append(counts, fmt.Sprint(c.Partitions))
				spreads = append(spreads, c.Spread)
				churns = append(churns, c.Churn)
			}
			assertSameJSON(t, "plan", r.Plan, jsonResult[plan.Advice](t, dir, "plan %s -p 12 %s %s", c.input, c.rates, c.limits))
			assertSameJSON(t, "spread", spreads,
				jsonResult[views.SpreadResults](t, dir, "spread %s -p %s %s", c.input, strings.Join(counts, ","), c.by).Results)
			assertSameJSON(t, "churn", churns[1:],
				jsonResult[struct{ Changes []any }](t, dir, "churn %s -p 12 --to %s", c.input, strings.Join(counts[1:], ",")).Changes)

			want := jsonResult[struct{ Results []any }](t, dir, "simulate %s -p 12 %s", c.input, c.rates).Results
			assertSameJSON(t, "simulate", r.Simulation.Results, want)
		})
	}
}

// The planner calculates the utilisation, and the simulator measures it from the records that it generates.
func TestReviewSimulatesThePlannedTraffic(t *testing.T) {
	if testing.Short() {
		t.Skip("runs in make test-long")
	}
	t.Parallel()
	profile := filepath.Join(t.TempDir(), "profile.json")
	shell(t, "", "keyspread scan kafka://demo/orders -o "+profile)
	for _, input := range []string{
		"example:airports -p 12 --rate 3000/s --consumer-rate 250/s",
		profile + " --consumer-rate 40/s --allow-reorder", // One key has a burst.
	} {
		r := reviewOf(t, "%s", input)
		hashed, best := r.Simulation.Results[0], r.Plan.Plans[0]
		for _, c := range []struct {
			name               string
			simulated, planned float64
		}{
			{"key hashing", hashed.LoadMax, r.Main.Utilisation},
			{"the plan", best.Simulation.LoadMax, best.Utilisation},
		} {
			if c.simulated < 0.95*c.planned || c.simulated > 1.08*c.planned {
				t.Errorf("%s: %s has a simulated utilisation of %.3f, want about %.3f", input, c.name, c.simulated, c.planned)
			}
		}
		assert.Equal(t, hashed.Heaviest.Slot, *r.Counts[0].Spread.HotKey.Partition, input)
	}
}

func TestShownScenarioIsEquivalent(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	writeFile(t, filepath.Join(dir, "$a b.csv"), "id,n\n1,900\n2,50\n3,50\n")
	writeFile(t, filepath.Join(dir, "trace.csv"), burstTrace(burst{"$bot", 30, 35, 200}))
	for input, reading := range map[string]string{
		"trace.csv --consumer-rate 50/s":                                      "",
		"example:airports --rate 2000/s --consumer-rate 250/s --consumers 5":  "",
		"zipf:1.2,keys=1000 --rate 1MB/s --consumer-rate 200kB/s -c sarama":   "",
		"'$a b.csv' --rate 100/s --processing-time 20ms --key-encoding int32": "--key id --columns count=n",
	} {
		shell(t, dir, fmt.Sprintf("mkdir -p sub; keyspread simulate %s %s -p 6 --show -o sub/s.yaml", input, reading))
		_, hint, _ := strings.Cut(strings.Split(readText(t, filepath.Join(dir, "sub/s.yaml")), "\n")[0], "Run this scenario with")
		assertSameJSON(t, input, jsonResult[struct{ Results []any }](t, dir, "simulate sub/s.yaml %s", hint).Results,
			jsonResult[struct{ Results []any }](t, dir, "simulate %s %s -p 6", input, reading).Results)
	}
}

func TestReviewCommandReproducesIt(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	writeFile(t, filepath.Join(dir, "my keys.csv"), "it's,n\na,9000\nb,500\nc,500\n")
	page := shell(t, dir, `keyspread plan 'my keys.csv' --key "it's" --columns count=n -p 2 --rate 100/s `+
		"--consumer-rate 200/s --allow-reorder --per-tenant=false --seed 7 --format markdown")
	command := regexp.MustCompile(`(?m)^ *keyspread plan (.*\\\n)*.*`)
	assert.Equal(t, shell(t, dir, command.FindString(page)), page)

	page = shell(t, dir, "keyspread plan 'my keys.csv' --key 1 --columns count=2 --rate 9/s --consumer-rate 200/s "+
		"-X sasl.password=sEcret --schema-registry http://me:sEcret@localhost:1 --format markdown")
	assert.Check(t, command.MatchString(page) && !strings.Contains(page, "sEcret"), page)
}

// A burst adds traffic for one key or, if that is empty, evenly over all keys. Times are in seconds.
type burst struct {
	key            string
	from, to, rate int
}

// burstTrace returns three minutes of 100 records/s over 500 keys, plus the bursts.
func burstTrace(bursts ...burst) string {
	text, random := []byte("time,key\n"), rand.New(rand.NewPCG(1, 2))
	for second := range 180 {
		for _, b := range append(bursts, burst{"", 0, 180, 100}) {
			for i := 0; b.from <= second && second < b.to && i < b.rate; i++ {
				key := b.key
				if key == "" {
					key = fmt.Sprint("user-", random.IntN(500))
				}
				text = fmt.Appendf(text, "%d,%s\n", 1_700_000_000_000+int64(second*1000+i*1000/b.rate), key)
			}
		}
	}
	return string(text)
}

// Each of these reviews once had a confident wrong answer.
func TestReviewFindsOverloads(t *testing.T) {
	if testing.Short() {
		t.Skip("runs in make test-long")
	}
	twoPeaks := burstTrace(burst{"bot", 0, 60, 70}, burst{"", 120, 180, 600})
	for name, c := range map[string]struct{ trace, command, want string }{
		"short burst": { // The partition gets 1,000 extra records, and has 33/s to spare.
			burstTrace(burst{"bot", 30, 35, 200}), "plan trace.csv -p 6 --consumer-rate 50/s --format markdown",
			`\| unchanged .* \| \d\d s \|`,
		},
		"peak without the hot key": { // 700/s exceed the 660/s of 12 consumers.
			twoPeaks, "plan trace.csv -p 12 --consumer-rate 55/s --allow-reorder --format markdown", "salting falls behind",
		},
		"scaled peak without the hot key": {
			twoPeaks, "simulate trace.csv -p 12 --rate 700/s --consumer-rate 55/s -s salted", "cannot keep up",
		},
		"overload outside the simulated window": { // Key hashing and isolation are worst in the first minute.
			burstTrace(burst{"bot", 0, 60, 200}, burst{"", 120, 180, 600}),
			"simulate trace.csv -p 12 --rate 700/s --consumer-rate 55/s -s salted", "window that is not simulated",
		},
		"hot keys in turn": { // Salting only one of them is not enough.
			burstTrace(burst{"a", 0, 60, 60}, burst{"b", 60, 120, 60}, burst{"c", 120, 180, 60}),
			"plan trace.csv -p 6 --consumer-rate 50/s --allow-reorder --format markdown", "salting of 3 keys",
		},
		"latency limit": {
			command: "plan example:airports -p 12 --rate 2000/s --consumer-rate 2500/s --latency-p99 8ms " +
				"--format markdown || test $? = 3",
			want: "No size keeps the p99 latency safely below 8 ms",
		},
		"small group": {
			command: "plan example:airports -p 24 --consumers 16 --rate 2000/s --consumer-rate 250/s --format markdown", want: "salting keeps up",
		},
		"barely overloaded": {
			command: "plan example:airports -p 12 --rate 16.2/s --consumer-rate 2.5/s --format markdown",
			want:    `\| 101\.3% \| grows .* overloaded`,
		},
		"hopeless": {
			command: "plan example:npm -p 12 --rate 50000/s --processing-time 100ms --memory 200MB --format markdown || test $? = 3",
			want:    "alone needs .* of a thread, so no plan keeps its order",
		},
		"counts in an unused column": {
			"id,events\nuser-1,1\n" + strings.Join(strings.Fields(shell(t, "", "seq -f user-%g,7 2000")), "\n"),
			"plan trace.csv --key id --rate 100/s --consumer-rate 80/s --format markdown", "Warning.*cannot show a hot key",
		},
		"older figures": {
			command: "mkdir r-figures; echo > r-figures/old.svg; " +
				"keyspread plan example:airports --rate 9/s --consumer-rate 80/s --redact -o r.md 2>&1",
			want: "also has 1 older file that may not be redacted",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			writeFile(t, filepath.Join(dir, "trace.csv"), c.trace)
			if !strings.Contains(c.command, "keyspread") {
				c.command = "keyspread " + c.command
			}
			assert.Check(t, is.Regexp(c.want, strings.ReplaceAll(shell(t, dir, c.command), "\n  ", " ")))
		})
	}
}

func TestReviewSummaryHasTenLines(t *testing.T) {
	t.Parallel()
	// This review has a sentence for every section.
	summary := shell(t, t.TempDir(), "keyspread plan example:npm -p 12 --rate 5000/s --consumer-rate 250/s --choice pinned -o r.html")
	summary = regexp.MustCompile(`(?m)^Warning:.*\n(  .*\n)*\n?`).ReplaceAllString(summary, "")
	assert.Check(t, strings.Count(summary, "\n") <= 10 && strings.Contains(summary, "tenants") &&
		strings.Contains(summary, "reassigns"), summary)
}

func TestReviewOfManyPartitionsIsSmall(t *testing.T) {
	if testing.Short() {
		t.Skip("runs in make test-long")
	}
	t.Parallel()
	page := shell(t, "", "keyspread plan example:npm -p 1000 --rate 20000/s --consumer-rate 200/s --format html")
	assert.Check(t, strings.Count(page, "<svg") >= 6 && len(page) < 2e6, "%d charts in %d bytes",
		strings.Count(page, "<svg"), len(page))
}
