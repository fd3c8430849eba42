package main

import (
	stdcmp "cmp"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/plancmd"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/spreadcmd"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/document"
	"github.com/keyspread/keyspread/reports/figures"
)

// jsonResult runs a command in dir and decodes its JSON output.
func jsonResult[T any](t *testing.T, dir, format string, args ...any) *T {
	t.Helper()
	return decode[T](t, shell(t, dir, "keyspread "+fmt.Sprintf(format, args...)+" --format json"))
}

// quickResult is like jsonResult, with the short simulations of [runQuickly].
func quickResult[T any](t *testing.T, dir, format string, args ...any) *T {
	t.Helper()
	return decode[T](t, quickShell(t, dir, "keyspread "+fmt.Sprintf(format, args...)+" --format json"))
}

func decode[T any](t *testing.T, text string) *T {
	t.Helper()
	result := new(T)
	assert.NilError(t, json.Unmarshal([]byte(text), result))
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

// reviewOf returns the plan behind the page that the command writes. It runs in this process, with the short
// simulations of [runQuickly].
func reviewOf(t *testing.T, format string, args ...any) *plancmd.File {
	t.Helper()
	return reviewWith(t, quickRecords, format, args...)
}

// fullLength leaves the length of a simulation to the planner.
const fullLength = 0

// reviewWith is like reviewOf, for simulations of at most so many records.
func reviewWith(t *testing.T, records int, format string, args ...any) *plancmd.File {
	t.Helper()
	shorten := func(root command) command { return shortened(root, records) }
	return reviewBy(t, shorten, fmt.Sprintf(format, args...))
}

// reviewBy is like reviewOf, and lets adjust change the command first.
func reviewBy(t *testing.T, adjust func(command) command, args string) (file *plancmd.File) {
	t.Helper()
	define := func(r *runner) action {
		var o planOptions
		o.flags(r)
		return func() (*document.Document, error) {
			assert.NilError(t, o.prepare(r))
			o.Review = true
			answer, err := o.Run(r.ctx)
			assert.NilError(t, err)
			file = answer.Plan
			return nil, nil
		}
	}
	root := command{name: "keyspread", subcommands: []command{{name: "plan", args: "[INPUT]", define: define}}}
	var stderr strings.Builder
	code := adjust(root).run(t.Context(), strings.Fields("plan "+args), nil, io.Discard, &stderr)
	assert.Equal(t, code, exitOK, &stderr)
	return file
}

// assertClose allows only for rounding errors.
func assertClose(t *testing.T, name string, got, want float64) {
	t.Helper()
	assert.Check(t, scalar.EqualWithinRel(got, want, 1e-9), "%s is %g, want %g", name, got, want)
}

func TestReviewEqualsSingleCommands(t *testing.T) {
	testmode.SkipUnlessLong(t)
	testmode.Sequential(t)
	for name, c := range map[string]struct{ setup, input, rates, by string }{
		"key counts":   {input: "example:airports", rates: "--rate 2000/s --consumer-rate 250/s"},
		"distribution": {input: "zipf:1.1,keys=5000", rates: "--rate 2000/s --processing-time 2ms --consumers 16"},
		"bytes":        {input: "example:flights --tenant -", rates: "--rate 1MB/s --consumer-rate 90kB/s", by: "--by bytes"},
		"live topic":   {input: "kafka://demo/orders", rates: "--consumer-rate 40/s --consumers 2 --allow-reorder"},
		"integer keys": {
			setup: "(echo key,count; seq -f %g,500 300) > ids.csv", input: "DIR/ids.csv --key-encoding int64 -c librdkafka",
			rates: "--rate 1500/s --consumer-rate 200/s --growth 30%/y --horizon 2y",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			shell(t, dir, c.setup)
			c.input = strings.Replace(c.input, "DIR", dir, 1)
			a := reviewOf(t, "%s -p 12 %s", c.input, c.rates).Advice
			e := a.Evidence
			plain := quickResult[plan.Advice](t, dir, "plan %s -p 12 %s", c.input, c.rates)
			assertSameJSON(t, "plan", withoutExtras(a, plain), plain)
			type churn struct {
				Changes []struct{ KeysMovedShare float64 }
			}
			for i, moved := range quickResult[churn](t, dir, "churn %s -p 12 --to 13..48", c.input).Changes {
				if a.Generated != nil { // The chart has a mean over names for the counts that it labels, and one key set for the others.
					tolerance := 0.012
					if e.Resizes[i].Partitions%12 == 0 {
						tolerance = 0.001
					}
					assert.Check(t, scalar.EqualWithinAbs(e.Resizes[i].KeysMovedShare, moved.KeysMovedShare, tolerance), e.Resizes[i])
					continue
				}
				assertClose(t, "churn", e.Resizes[i].KeysMovedShare, moved.KeysMovedShare)
			}
			if name == "live topic" {
				return // It has a burst, and spread shows the mean.
			}
			total := a.Need.Rate / a.Demand.ConsumerRate
			if name == "distribution" { // A plan places generated keys as in the median trial, and spread by their names.
				sum := 0.0
				for _, l := range e.Hashing.Loads {
					sum += l.Utilisation
				}
				assertClose(t, "the load of the group", sum, total)
				return
			}
			today := quickResult[spreadcmd.SpreadResults](t, dir, "spread %s -p 12 %s", c.input, c.by).Results[0]
			var shares []float64
			for _, l := range today.Load {
				shares = append(shares, float64(today.Of(l.Records, l.Bytes))/float64(today.Of(today.Records, today.Bytes)))
			}
			slices.Sort(shares)
			for i, share := range shares {
				assertClose(t, "the load of a consumer", e.Hashing.Loads[11-i].Utilisation, share*total)
			}
		})
	}
}

// withoutExtras returns a review without the back-tests and the simulations that a plain advice leaves out.
func withoutExtras(review, plain *plan.Advice) *plan.Advice {
	a := *review
	a.Findings = plain.Findings // The command writes sentences in place of the details, so the two lists cannot be equal.
	a.Plans = slices.Clone(a.Plans)
	for i := 1; i < len(a.Plans); i++ {
		p := *a.Plans[i]
		p.Backtest = nil
		if !p.Feasible && plain.Plans[i].ReorderedShare == nil {
			p.LatencyP99Seconds, p.ReorderedShare, p.DivertedShare, p.Throughput = nil, nil, nil, nil
			if p.Choice == plan.Overflow { // Its run diverts further keys.
				p.KeysMovedShare, p.RecordsMovedShare, p.SplitShare = plain.Plans[i].KeysMovedShare, plain.Plans[i].RecordsMovedShare, nil
			}
		}
		a.Plans[i] = &p
	}
	return &a
}

// The planner calculates the utilisation, and the simulator measures it from the records that it generates.
func TestReviewSimulatesThePlannedTraffic(t *testing.T) {
	testmode.SkipUnlessLong(t)
	t.Parallel()
	profile := filepath.Join(t.TempDir(), "profile.json")
	shell(t, "", "keyspread scan kafka://demo/orders -o "+profile)
	for _, input := range []string{
		"example:airports -p 12 --rate 3000/s --consumer-rate 250/s",
		profile + " --consumer-rate 40/s --allow-reorder", // One key has a burst.
	} {
		a := reviewWith(t, fullLength, "%s", input)
		best := a.Plans[0]
		type comparison struct {
			name               string
			simulated, planned float64
		}
		comparisons := []comparison{
			{"key hashing", a.Evidence.Before.MeanUtilisation, a.Today.Utilisation},
			{"the plan", best.Simulation.MeanUtilisation, best.Utilisation},
		}
		if best.Choice == plan.Overflow {
			// The plan allows for the start of the burst, before the router acts. Only a replay of the records has that
			// start, while constant traffic stays at the router's budget.
			comparisons[1].planned = a.Advice.Routing.Overflow.PartitionRate / a.Demand.ConsumerRate
			replay := reviewWith(t, fullLength, "kafka://demo/orders --observe 0s --consumers 12 --consumer-rate 40/s --choice overflow")
			comparisons = append(comparisons, comparison{"the replay", replay.Plans[0].Simulation.Utilisation, best.Utilisation})
		}
		for _, c := range comparisons {
			if c.simulated < 0.95*c.planned || c.simulated > 1.08*c.planned {
				t.Errorf("%s: %s has a simulated utilisation of %.3f, want about %.3f", input, c.name, c.simulated, c.planned)
			}
		}
	}
}

const demo = "example:wikipedia -p 12 --rate 6000/s --consumer-rate 1000/s"

func TestReviewDecides(t *testing.T) {
	testmode.RaceNightly(t)
	const airports = "example:airports -p 12 --consumer-rate 2500/s --rate "
	for name, c := range map[string]struct {
		args   string
		status document.Tone
		says   string // matches the problem, the action and the facts
		charts string
	}{
		"demo": {demo + " --tenant tenant --allow-reorder", document.Overloaded, `editor-603.*overflow, and keep 12 partitions and 12 consumers.*Any key can lose its order`,
			"load limits strategies partitions timeline keys churn lag tenants"},
		"no plan": {demo, document.Overloaded, `No option both keeps up and keeps every key in order.*one of the options below`,
			"load strategies partitions timeline keys churn lag"},
		"healthy": {airports + "9000/s", document.Fine, `Keep 12 partitions.*Every key stays in order`,
			"load limits partitions keys churn"},
		"uneven": {airports + "20000/s", document.Overloaded, `125%.*uneven.*pinning.*must stop.*Pin .*about 15 min`,
			"load limits strategies partitions keys churn lag"},
		"growth": {airports + "20000/s --choice partitions", document.Overloaded,
			`Grow.*cannot be undone.*must stop.*about 15 min.*times as fast`,
			"load limits strategies partitions keys churn lag"},
		"above the limit": {airports + "15000/s", document.AtRisk, `94%.*above the 80% target`,
			"load limits strategies partitions keys churn"},
		"only after growth": {airports + "10000/s --growth 100%/y --horizon 1y", document.AtRisk, `Today, .* 63% .* 125% in a year`,
			"load limits strategies partitions growth keys churn lag"},
		"compacted": {airports + "20000/s --compacted", document.Overloaded, `without moving keys`,
			"load strategies partitions keys churn lag"},
		"threads": {"uniform,keys=5000 -p 12 --consumers 4 --rate 1000/s --processing-time 50ms", document.Overloaded,
			`equal shares.*threads each`, "load limits partitions churn lag"},
		"share group": {airports + "20000/s --choice share-group", document.Overloaded, `share group of 36.*No key stays in order`,
			"load limits strategies partitions keys churn lag"},
		"new, without keys": {"--rate 1000/s --consumer-rate 300/s", document.Fine, `new topic.*run 6 consumers`,
			"load limits partitions churn"},
	} {
		t.Run(name, func(t *testing.T) {
			if name != "uneven" {
				testmode.SkipUnlessLong(t)
			}
			t.Parallel()
			page := &plancmd.ReviewPage{File: reviewOf(t, "%s", c.args)}
			d := plancmd.Review(page)
			assert.Check(t, is.Equal(d.Decision.Status, c.status))
			assert.Check(t, is.Regexp(c.says, d.Decision.Problem+d.Decision.Action+d.Decision.Caution+fmt.Sprint(d.Facts, d.Sections[1].Facts)))
			assert.Check(t, is.Equal(strings.Join(ui.FigureNames(d.AllCharts()), " "), c.charts))
			checkChartsAgree(t, d, page.Advice)
			lost, found := page.Limits.Find(metrics.ConsumersLost)
			assert.Check(t, found == page.Plans[0].Feasible && (!found || lost.Consumers == page.Plans[0].AtStart().Consumers))

			var text strings.Builder
			d.Verbose = true
			assert.NilError(t, document.Encode(&text, document.Markdown, d))
			assert.Check(t, is.Len(regexp.MustCompile(`(?m)^[^\s|].* --?[a-z].*`).FindAllString(text.String(), -1), 0),
				"only commands and the table of assumptions may have flags")

			short := plancmd.ShortReview(page)
			text.Reset()
			assert.NilError(t, document.Encode(&text, document.Markdown, short))
			schedules := strings.Count(c.args, "--growth")
			assert.Check(t, len(short.AllCharts()) <= 3 && strings.Count(text.String(), "\n| ---") <= 3+schedules, &text)
		})
	}
}

// Today's group is at 744% with 9,000 records/s, and so at 744% × 1.6² = 1,906% after two years. Adding the partitions moves
// 83% of the keys, and the plan's churn is higher because overflow moves further records.
func TestReviewWithGrowthLabelsBothTimes(t *testing.T) {
	testmode.SkipUnlessLong(t)
	t.Parallel()
	page := &plancmd.ReviewPage{File: reviewBy(t, func(root command) command { return root },
		"keys=3000,top-key=18% -p 24 --rate 9k/s --processing-time 4ms --growth 60%/y --horizon 2y --allow-reorder")}
	d := plancmd.Review(page)
	assert.Check(t, is.Regexp(`Today, at 9,000 records/s, .* 744% .* 1,906% in 2 years, at 23,040 records/s`, d.Decision.Problem))
	var panels []string
	for _, panel := range d.Charts[0].LoadPanels {
		panels = append(panels, panel.Name+" = "+panel.Figures[0].Text)
	}
	assert.DeepEqual(t, panels, []string{
		"Today: unchanged = 744%, overloaded",
		"Today: the plan = " + units.FormatPercent(page.Plans[0].Schedule[0].Utilisation) + ", within the target",
		"In 2 years: unchanged = 1,906%, overloaded",
		"In 2 years: the plan = 72%, within the target",
	})
	assert.Check(t, is.Contains(d.Charts[0].Scope, "Today, at a peak of 9,000 records/s, and in 2 years, at 23,040 records/s."))
	for _, c := range d.AllCharts() {
		assert.Check(t, figures.Check(c), c.Name)
		for _, row := range stdcmp.Or(c.Table, new(document.BarTable)).Rows {
			assert.Check(t, !strings.Contains(strings.ToLower(row.Name), "today"), "%s is for the horizon", row.Name)
		}
	}
	for _, view := range []*document.Document{d, plancmd.Screen(&plancmd.PlanScreen{File: page.File, Verbose: true})} {
		var b strings.Builder
		view.Verbose = true
		assert.NilError(t, document.Encode(&b, document.Text, view))
		text := strings.Join(strings.Fields(b.String()), " ")
		assert.Check(t, is.Contains(text, "moves keys with 94% of the traffic"))
		assert.Check(t, is.Contains(text, "The peak rate grows 9,000/s 28,700/s"))
		assert.Check(t, !strings.Contains(text, "83%") && !strings.Contains(text, "28,500"), text)
	}
}

// Only the chart of the counts, the table of remedies and the comparison with the formula may have other counts.
func TestReviewKeepsToOneCount(t *testing.T) {
	trace := filepath.Join(t.TempDir(), "trace.csv")
	writeFile(t, trace, burstTrace(burst{"bot", 30, 90, 10}))
	const tenants = "keys=5k,top-key=5%,tenants=50,top-tenant=8% --rate 600/s --consumer-rate 100/s"
	for name, args := range map[string]string{
		"trace":           trace + " --consumer-rate 20/s --choice overflow",
		"threads":         "keys=2M,top-key=0.5%,tenants=300,top-tenant=20% --rate 12k/s --processing-time 5ms",
		"the other key":   tenants,
		"router":          tenants + " --choice overflow",
		"existing router": tenants + " -p 9 --choice pinned",
	} {
		t.Run(name, func(t *testing.T) {
			if name != "trace" {
				testmode.SkipUnlessLong(t)
			}
			t.Parallel()
			a := reviewOf(t, "%s", args)
			d, e := plancmd.Review(&plancmd.ReviewPage{File: a}), a.Evidence
			counts := []int{e.ResizedFrom}
			if name == "trace" {
				counts = append(counts, len(e.After.Load))
				assert.Check(t, is.Len(e.Before.Load, a.Need.Partitions))
				lag := d.AllCharts()[slices.Index(ui.FigureNames(d.AllCharts()), "lag")]
				assert.Check(t, is.Contains(lag.Lines[0].Name, "the count for even load"))
			} else {
				counts = append(counts, e.Tenants.Surge.Partitions)
			}
			if name == "the other key" {
				counts = append(counts, e.Tenants.ByTenant.Plan.Partitions)
			}
			for _, n := range counts {
				assert.Check(t, n == a.Plans[0].Partitions || n == a.Demand.Partitions, "%v", counts)
			}
			rate, _ := a.Limits.Find(metrics.RateGrows)
			assert.Check(t, rate.Target != nil && rate.Consumers == a.Plans[0].Consumers, "%+v", rate)
		})
	}
}

func TestEveryReviewHasTheControls(t *testing.T) {
	t.Parallel()
	for _, flags := range []string{"", "--choice overflow", "--latency-p99 5s"} {
		a := reviewOf(t, "keys=100 -p 2 --rate 10/s --consumer-rate 20/s %s", flags)
		assert.Check(t, is.Equal(plancmd.Review(&plancmd.ReviewPage{File: a}).Sections[0].WhatIf.Rate.Value.PerSecond, 10.0), flags)
	}
}

// The plan has fewer consumers than partitions, and threads, so it differs from the lines that have a consumer for each partition.
func TestChartsOfOverflowWithThreadsAgree(t *testing.T) {
	testmode.SkipUnlessLong(t)
	t.Parallel()
	f := reviewOf(t, "keys=8000,top-key=14%% -p 16 --consumers 8 --rate 5k/s --processing-time 2ms --allow-reorder --growth 50%%/y --horizon 2y")
	best, charts := f.Plans[0], plancmd.View(f).Charts
	assert.Assert(t, best.Choice == plan.Overflow && best.Threads > 1 && best.Consumers < best.Partitions)
	named := func(name string) *document.Chart { return charts[slices.Index(ui.FigureNames(charts), name)] }
	counts, growth := named("partitions"), named("growth")
	atHorizon := func(line document.Line) float64 { return line.Points[len(line.Points)-1].Y }
	assert.Check(t, is.Equal(counts.Lines[0].Name, fmt.Sprintf("overflow, %d threads", best.Threads)))
	for i, line := range growth.Lines[:2] {
		assertClose(t, line.Name, atHorizon(line), counts.Lines[0].Points[i].Y)
	}
	planned := growth.Lines[len(growth.Lines)-1]
	assertClose(t, "the plan today", planned.Points[0].Y, best.AtStart().Utilisation)
	assertClose(t, "the plan at the horizon", atHorizon(planned), best.Utilisation)
	assertClose(t, "the plan's mark", counts.Marks[0].Y, best.Utilisation)
}

func TestReviewJustAboveTheLimit(t *testing.T) {
	t.Parallel()
	page := quickShell(t, "", "keyspread plan keys=100 -p 1 --to 1 --rate 80.02/s --consumer-rate 100/s --format html")
	assert.Check(t, strings.Contains(page, "gets 80.02% of the work") && strings.Contains(page, "80.02%, above the target"))
	assert.Check(t, !strings.Contains(page, "80%, above"))
}

// The screen and the review compare the same two numbers, in sentences and in tables.
func TestPlanNearALimitThatIsNotWhole(t *testing.T) {
	testmode.SkipUnlessLong(t)
	t.Parallel()
	for flags, want := range map[string][2]string{
		"--rate 82.4/s --utilisation 82.25%": {"82.4%", "82.25% target"},
		"--rate 66.6/s --utilisation 66.7%":  {"66.6%", "66.7% target"},
		"--rate 66.6/s --recover 1h/2h":      {"66.6%", "66.7% target"},
	} {
		for _, format := range []string{"text", "markdown"} {
			out := quickShell(t, "", "keyspread plan keys=100 -p 1 --to 1 --consumer-rate 100/s "+flags+" --format "+format)
			out = strings.Join(strings.Fields(out), " ")
			assert.Check(t, is.Contains(out, want[0]), flags)
			assert.Check(t, is.Contains(out, want[1]), flags)
			assert.Check(t, !strings.Contains(out, " 82%") && !strings.Contains(out, " 67%"), "%s: %s", flags, out)
		}
	}
}

// checkChartsAgree compares the charts of a review with its sentences and with the plans in its table.
func checkChartsAgree(t *testing.T, d *document.Document, a *plan.Advice) {
	t.Helper()
	load, best := d.Charts[0], a.Plans[0]
	highest := func(panel *document.LoadPanel) float64 {
		return slices.MaxFunc(panel.Bars, func(a, b document.LoadBar) int { return stdcmp.Compare(a.Value, b.Value) }).Value
	}
	panels := load.LoadPanels
	for _, panel := range panels {
		assert.Check(t, is.Contains(load.Title, units.FormatUtilisation(highest(panel), load.Limit)))
	}
	judged := panels[0]
	if a.Today == nil {
		judged = panels[1]
		assert.Check(t, is.Len(panels[0].Bars, a.Need.Partitions))
	}
	assert.Check(t, is.Contains(d.Decision.Problem, units.FormatUtilisation(highest(judged), load.Limit)))
	if a.Today != nil {
		unchanged := panels[0]
		if a.Demand.GrowthPerYear > 0 {
			unchanged = panels[slices.IndexFunc(panels, func(p *document.LoadPanel) bool { return !strings.HasPrefix(p.Name, "Today") })]
		}
		assert.Check(t, is.Len(unchanged.Bars, a.Today.Consumers))
		assertClose(t, "the highest bar without a change", highest(unchanged), a.Today.Utilisation)
	}
	if planned := panels[len(panels)-1]; best.Feasible {
		assert.Check(t, is.Len(planned.Bars, best.Consumers))
		assertClose(t, "the plan's highest bar", highest(planned), best.Utilisation)
	}
	for _, c := range d.AllCharts() {
		assert.Check(t, figures.Check(c), c.Name)
		switch {
		case c.Name == "timeline":
			hottest := 0.0
			for _, value := range slices.Concat(c.Timeline.Values...) {
				if value > hottest { // Unlike max, this skips NaN.
					hottest = value
				}
			}
			assertClose(t, "the hottest cell", hottest, a.Today.Utilisation)
		case c.Name == "keys" && a.Oversized != nil:
			assertClose(t, "the hot key's peak", c.Table.Rows[0].Cells[0].Value, a.Oversized.Utilisation)
		case c.Name == "partitions" && best.Feasible:
			drawn := slices.Clone(c.Lines[0].Points)
			for _, m := range c.Marks {
				drawn = append(drawn, m.Point)
			}
			assert.Check(t, slices.ContainsFunc(drawn, func(p document.Point) bool {
				return p.X == float64(best.Partitions) && scalar.EqualWithinAbs(p.Y, best.Utilisation, 0.005)
			}), "the plan is not among %v", drawn)
			assert.Check(t, is.Equal(c.Cursors[len(c.Cursors)-1].X, float64(best.Partitions)))
		case c.Name == "strategies" && best.Feasible:
			cells := c.Table.Rows[slices.IndexFunc(c.Table.Rows, func(r document.BarRow) bool { return r.Stated })].Cells
			lost := *best.SplitShare
			if best.SplitsAnyKey {
				lost = 1
			}
			want := map[string]float64{
				"Busiest consumer": best.Utilisation, "Imbalance": best.Imbalance, "Keys delayed": *best.DelayedKeyShare,
				"Ordering loss": lost, "Churn": *best.RecordsMovedShare,
			}
			for i, column := range c.Table.Columns { // The plans of these cases delay no tenant.
				assert.Check(t, is.Equal(cells[i].Value, want[column.Title]), column.Title)
			}
		case c.Name == "churn":
			from, points := a.Evidence.ResizedFrom, c.Lines[0].Points
			stated := points[from-1].Y // doubling
			assert.Check(t, is.Equal(points[len(points)-1].X, float64(max(4*from, best.Partitions))))
			if best.Feasible && best.Partitions > from {
				stated = *best.KeysMovedShare
			}
			assert.Check(t, is.Contains(c.Title, units.FormatPercent(stated)))
		case c.Name == "lag" && a.Evidence.Hashing.Utilisation > 1.1:
			points := c.Lines[0].Points
			assertClose(t, "the lag at the end", points[len(points)-1].Y, float64(a.Evidence.Before.LagMax))
		}
	}
}

// The demo prints a simulation, and then writes a review. The rows that both have must agree.
func TestReviewHasTheFigureOfASimulation(t *testing.T) {
	testmode.SkipUnlessLong(t)
	t.Parallel()
	var simulated struct{ Results []metrics.Summary }
	assert.NilError(t, json.Unmarshal([]byte(shell(t, "", "keyspread simulate "+demo+" --format json 2>/dev/null")), &simulated))
	charts := plancmd.View(reviewWith(t, fullLength, "%s --allow-reorder", demo)).Charts
	rows := charts[slices.Index(ui.FigureNames(charts), "strategies")].Table.Rows
	for name, i := range map[string]int{"Today": 0, "Salt": 2, "Overflow": 3, "Isolate": 4} {
		r := simulated.Results[i]
		cells := rows[slices.IndexFunc(rows, func(row document.BarRow) bool { return strings.HasPrefix(row.Name, name) })].Cells
		busiest, loss, churn := cells[0], cells[len(cells)-2], cells[len(cells)-1]
		assert.Check(t, is.Equal(busiest.Text, units.FormatPercent(r.Utilisation)), name)
		assert.Check(t, loss.Text == "any key" && name == "Overflow" || units.FormatPercent(loss.Value) == units.FormatPercent(r.SplitShare), name)
		assert.Check(t, i == 0 || churn.Text == units.FormatPercent(*r.RecordsMovedShare), name)
	}
}

func TestShownScenarioIsEquivalent(t *testing.T) {
	testmode.Sequential(t)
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
		if testmode.Quick() && reading == "" {
			continue
		}
		quickShell(t, dir, fmt.Sprintf("mkdir -p sub; keyspread simulate %s %s -p 6 --show -o sub/s.yaml", input, reading))
		_, hint, _ := strings.Cut(strings.Split(readText(t, filepath.Join(dir, "sub/s.yaml")), "\n")[0], "Run this scenario with")
		type table struct{ Results []map[string]any }
		// A scenario names its strategies, and so also has a row for one that turns out to treat no key.
		shown := slices.DeleteFunc(quickResult[table](t, dir, "simulate sub/s.yaml %s", hint).Results,
			func(row map[string]any) bool { return row["hotKeys"] == 0.0 })
		assertSameJSON(t, input, shown, quickResult[table](t, dir, "simulate %s %s -p 6", input, reading).Results)
	}
}

// An override that changes nothing shows only in the setup, which repeats the flags.
func TestOverrideOfInputChangesOnlyItsField(t *testing.T) {
	testmode.SkipUnlessLong(t)
	t.Parallel()
	dir := t.TempDir()
	writeFile(t, filepath.Join(dir, "tenants.csv"), "key,count,tenant\na,900,x\nb,50,y\nc,50,z\n")
	for _, flags := range []string{"", "--seed 7 --strategy two-choices,salted", "--strategy all"} {
		simulate := func(override string) *map[string]any {
			args := strings.Fields("-p 3 --rate 20/s --processing-time 70ms --format json " + flags + override)
			args = append([]string{"simulate", filepath.Join(dir, "tenants.csv")}, args...)
			var out, remarks strings.Builder
			assert.Equal(t, runQuickly(t.Context(), args, nil, &out, &remarks), exitOK, &remarks)
			result := decode[map[string]any](t, out.String())
			delete(*result, "setup")
			return result
		}
		assertSameJSON(t, flags, simulate(" --set workload.nullShare=0"), simulate(""))
	}
}

func TestReviewCommandReproducesIt(t *testing.T) {
	testmode.RaceNightly(t)
	t.Parallel()
	dir := t.TempDir()
	writeFile(t, filepath.Join(dir, "my keys.csv"), "it's,n\na,9000\nb,500\nc,500\n")
	page := quickShell(t, dir, `keyspread plan 'my keys.csv' --key "it's" --columns count=n -p 2 --rate 100/s `+
		"--consumer-rate 200/s --allow-reorder --compacted=false --seed 7 --format markdown")
	command := regexp.MustCompile(`(?m)^ *keyspread plan (.*\\\n)*.*`)
	assert.Equal(t, quickShell(t, dir, command.FindString(page)), page)

	page = quickShell(t, dir, "keyspread plan 'my keys.csv' --key 1 --columns count=2 --rate 9/s --consumer-rate 200/s "+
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
	testmode.SkipUnlessLong(t)
	twoPeaks := burstTrace(burst{"bot", 0, 60, 70}, burst{"", 120, 180, 600})
	for name, c := range map[string]struct{ trace, command, want string }{
		"short burst": { // The partition gets 1,000 extra records, and has 33/s to spare.
			burstTrace(burst{"bot", 30, 35, 200}), "plan trace.csv -p 6 --consumer-rate 50/s --format markdown",
			`processed within \d\d s `,
		},
		"peak without the hot key": { // 700/s exceed the 660/s of 12 consumers.
			twoPeaks, "plan trace.csv -p 12 --consumer-rate 55/s --allow-reorder --format html",
			`equal shares, each would get 106%`,
		},
		"scaled peak without the hot key": {
			twoPeaks, "simulate trace.csv -p 12 --rate 700/s --consumer-rate 55/s -s salted --verbose", `(?s)overloaded.* 7.2% .* [2-6]\.\d%`,
		},
		"overload in another window than that of hashing": { // Key hashing and isolation are worst in the first minute.
			burstTrace(burst{"bot", 0, 60, 200}, burst{"", 120, 180, 600}),
			"simulate trace.csv -p 12 --rate 700/s --consumer-rate 55/s -s salted", `overloaded: it gets\s+1[2-4]\d%`,
		},
		"hot keys in turn": { // Salting only one of them is not enough.
			burstTrace(burst{"a", 0, 60, 60}, burst{"b", 60, 120, 60}, burst{"c", 120, 180, 60}),
			"plan trace.csv -p 6 --consumer-rate 50/s --choice salted --format markdown", "Salt 3 hot keys",
		},
		"latency limit": {
			command: "plan example:airports -p 12 --rate 2000/s --consumer-rate 2500/s --latency-p99 8ms " +
				"--format html || test $? = 3",
			want: "At risk.*the p99 latency is not safely below 8 ms",
		},
		"small group": {
			command: "keyspread plan example:airports -p 24 --consumers 16 --max-consumers 16 --rate 2000/s --consumer-rate 250/s " +
				"--choice salted --format json > p.json; keyspread simulate p.json",
			want: `runs at [1-7]\d%`,
		},
		"barely overloaded": {
			command: "plan example:airports -p 12 --rate 16.2/s --consumer-rate 2.5/s --format html",
			want:    `>overloaded<.*>101%<.*>grows<`,
		},
		"hopeless": { // The backlog must fit into the memory that the guide states for a large plan.
			command: "plan example:npm -p 12 --rate 50000/s --processing-time 100ms --memory 300MB --format markdown || test $? = 3",
			want:    "No option both keeps up.*one thread can process only",
		},
		"write limit": { // The consumers are at 47.6%, so their bars would be green.
			command: "plan example:airports -p 24 --rate 20000/s --consumer-rate 5000/s --partition-rate 2000/s --format html",
			want:    `(?s)>Overloaded<.*the busiest partition goes from 119% to.*load of the busiest partition`,
		},
		"write limit and growth": {
			command: "plan example:airports -p 24 --rate 20000/s --consumer-rate 2500/s --partition-rate 2000/s " +
				"--growth 10%/y --horizon 1y --format html",
			want: `Overloaded.*One partition gets 131%`,
		},
		"too few consumers allowed": { // Plain hashing needs 36.
			command: "plan example:airports -p 12 --rate 20000/s --consumer-rate 2500/s --max-consumers 8 " +
				"--format markdown || test $? = 3",
			want: "(?s)No plan handles .* with at most 8 consumers.*12 consumers, with pinning.*--max-consumers 12",
		},
		"a tenant without simulated records": {
			"key,count,tenant\na,9000000,big\nb,8000000,big\nc,1,small\n",
			"plan trace.csv -p 2 --rate 100/s --consumer-rate 500/s --format html", ">Fine<",
		},
		"stray timestamp": {
			burstTrace() + "1600000000000,old\n", "plan trace.csv -p 2 --consumer-rate 40/s --format html",
			"The simulation has the traffic of the worst window",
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
			if name == "hopeless" { // TestReviewDecides has a far smaller case without a plan.
				testmode.SkipUnlessNightly(t)
			}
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

func TestReviewOfManyPartitionsIsSmall(t *testing.T) {
	testmode.SkipUnlessLong(t)
	t.Parallel()
	page := shell(t, "", "keyspread plan example:npm -p 1000 --rate 20000/s --consumer-rate 200/s --format html")
	assert.Check(t, strings.Count(page, "<svg") >= 6 && len(page) < 2e6, "%d charts in %d bytes",
		strings.Count(page, "<svg"), len(page))
}

func TestARealTraceGetsTheUsualStrategies(t *testing.T) {
	testmode.SkipUnlessLong(t)
	t.Parallel()
	screen := quickShell(t, t.TempDir(), "keyspread simulate "+demo)
	assert.Check(t, is.Regexp(`(?s)\nKey hashing.*\nSalt .* 8 salts.*\nSalt .* quiet partitions.*\nOverflow.*\nIsolate .* own partitions.*\nIsolate .* new topic`, screen))
	assert.Check(t, !regexp.MustCompile(`tenant|sparse|more warning`).MatchString(screen), screen)
}

// These 62 keys hash worse than the planner's trials, so a line for bad hashing at twice the rate would run below their own.
func TestTheLineForBadHashingIsNeverTooLow(t *testing.T) {
	testmode.SkipUnlessLong(t)
	t.Parallel()
	var keys strings.Builder
	for id := range 62 {
		fmt.Fprintln(&keys, 72313+id)
	}
	path := filepath.Join(t.TempDir(), "keys.txt")
	writeFile(t, path, keys.String())
	for input, lines := range map[string]int{path + " -p 20": 2, "keys=100k -p 6": 3} {
		charts, err := reports.ChartsOfPlan(reviewOf(t, "%s --rate 1k/s --consumer-rate 100/s", input).Advice)
		assert.NilError(t, err)
		chart, err := charts.Chart(reports.Partitions)
		assert.NilError(t, err)
		assert.Check(t, is.Len(chart.Lines, lines), input)
	}
}
