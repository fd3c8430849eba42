package simulatecmd

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/document"
)

// A Gallery has the charts of the command plot, and what a reader of any of them must know.
type Gallery struct {
	Title       string
	Charts      []*document.Chart
	LeftOut     []LeftOut
	Premises    []string // sentences on values that the user has not given
	Findings    []document.Finding
	Assumptions []document.Assumption
}

// LeftOut says why a chart does not apply, and what would give it.
type LeftOut struct {
	Chart  reports.ChartName
	Reason string // complete sentences
}

// NewGallery makes the charts that were asked for, or else all that apply. With a blocker, there are none.
func NewGallery(flags remedy.Flags, p *Plots) *Gallery {
	screen := Screen(flags, p.Outcome)
	screen.Findings = append(words.Findings(flags, p.Outcome.Findings), screen.Findings...)
	v := plotView{chartsOf(p.Outcome), p}
	g := &Gallery{Title: "Charts for a design review", Findings: screen.AllFindings(), Assumptions: screen.Assumptions}
	if p.Outcome.Source != "" {
		g.Title += ": " + p.Outcome.Scenario.Name
	}
	g.Premises = words.NonEmpty([]string{v.AssumedRates(), startOfPlan(p.Outcome), v.plannedCount(), v.impliedFlags()})
	if screen.Blockers() != nil {
		return g
	}
	names := p.Asked
	if names == nil {
		names = reports.ChartNames()
	}
	for _, name := range names {
		chart := v.chart(name)
		// Few inputs have these charts, so nobody misses them.
		usual := name != reports.Sweep && name != reports.Migration && (name != reports.Limits || p.Plan != nil)
		switch {
		case chart != nil:
			g.Charts = append(g.Charts, chart)
		case usual || p.Asked != nil:
			g.LeftOut = append(g.LeftOut, LeftOut{name, v.whyNot(name)})
		}
	}
	return g
}

type plotView struct {
	outcomeCharts
	plots *Plots
}

func (v plotView) plannedCount() string {
	count := units.FormatCount(int64(v.Results[0].Partitions))
	switch {
	case v.plots.PlannedThreads > v.Results[0].Threads:
		return fmt.Sprintf("No partition count was given, so the planner chose %s for this growth, with up to %d threads in each consumer. "+
			"Only the growth chart uses those threads, unless you add --threads %[2]d.", count, v.plots.PlannedThreads)
	case v.plots.Planned:
		return fmt.Sprintf("No partition count was given, so the planner chose %s for this growth. Use -p for another count.", count)
	case v.plots.NoPlan:
		return fmt.Sprintf("The planner found no partition count for this growth, so the charts assume %s. Use -p for another count.", count)
	}
	return ""
}

func (v plotView) impliedFlags() string {
	var flags []string
	for _, s := range v.plots.Implied {
		flags = append(flags, fmt.Sprintf("--%s %s", s.Path, words.ShellQuote(s.Value)))
	}
	if flags == nil {
		return ""
	}
	return fmt.Sprintf("The charts that do not show the sweep assume %s, its first value. Give that flag to change it.",
		strings.Join(flags, " "))
}

// chart returns nil if the chart does not apply.
func (v plotView) chart(name reports.ChartName) *document.Chart {
	p := v.plots
	if swept := p.sweepOf(name); swept != nil {
		return chartsOf(swept).sweep(v.ownValue(name)...)
	}
	switch {
	case name == reports.Strategies && p.sweepOf("") != nil:
		return chartsOf(p.sweepOf("")).chart(name)
	case name == reports.Tenants && p.Surge != nil:
		return v.charts().Surge(p.Surge, p.Planned || p.Plan != nil && p.Plan.NewTopic)
	case p.Plan != nil && slices.Contains([]reports.ChartName{reports.Load, reports.Lag, reports.Strategies, reports.Tenants}, name):
		return v.ofPlan(name)
	case name == reports.Partitions && p.Counts != nil:
		return v.partitions()
	case name == reports.Limits:
		return v.limits()
	case name == reports.Salts:
		return v.salts()
	case name == reports.Skew:
		return v.skew()
	case name == reports.Growth:
		return v.growth()
	case name == reports.Timeline && p.Timeline != nil:
		return v.charts().Timeline(p.Timeline, v.optionsOf(p.Hashing)[0])
	case name == reports.Churn:
		return v.charts().Churn(v.PartitionsToday, p.Resizes, v.newCounts()...)
	}
	return v.outcomeCharts.chart(name)
}

// charts has the subtitles for the input as it was given.
func (v plotView) charts() *reports.Charts { return v.ChartsFor(v.Only(v.Setups()[0])) }

// compare returns a comparison of further results for the same input.
func (v plotView) compare(results ...*bench.Result) *reports.Comparison {
	return v.Only(reports.NewComparison(results...).Results)
}

// optionsOf names each result by itself, so that a name is the same along a line.
func (v plotView) optionsOf(results ...*bench.Result) (options []reports.Option) {
	for _, r := range results {
		c := v.compare(r)
		options = append(options, c.Options(c.Results...)...)
	}
	return options
}

// newCounts returns the counts above today's that the user has named.
func (v plotView) newCounts() []int {
	return slices.DeleteFunc(slices.Clone(v.outcome.Scenario.Topic.Partitions), func(n int) bool { return n <= v.PartitionsToday })
}

// ofPlan compares a saved plan with what would happen without it.
func (v plotView) ofPlan(name reports.ChartName) *document.Chart {
	saved, charts := v.plots.Plan, v.charts()
	c := v.Only(v.Comparison.Results[:1])
	c.NewTopic, charts.Unordered = saved.NewTopic, saved.Unordered
	planned := c.Options(c.Results...)[0]
	planned.Name, planned.Noun, planned.Chosen = "The plan: "+planned.Line, "the plan", true
	options := []reports.Option{planned}
	if saved.Before != nil {
		before := v.optionsOf(saved.Before)[0]
		before.Name = "Key hashing on today's topic"
		if saved.IsToday {
			before.Name = "Today: key hashing"
		}
		options = slices.Insert(options, 0, before)
	}
	switch name {
	case reports.Load:
		return charts.Load(options...)
	case reports.Lag:
		return charts.Lag(options...)
	case reports.Tenants:
		if c.WithTenants() { // The noisy tenant is that of the first row.
			noisy, premise := charts.NoisyPremise(&reports.Row{Result: cmp.Or(saved.Before, c.Results[0].Result)})
			return charts.Protections(noisy, premise, options...)
		}
	}
	return nil
}

func (v plotView) partitions() *document.Chart {
	charts := v.charts()
	own := v.Results[0].Partitions
	marks := []document.Mark{charts.TodayMark(v.PartitionsToday)}
	planned := document.Mark{Name: "the plan", Point: document.Point{X: float64(own)}}
	// The other charts are about the plan's own group, which this one would otherwise seem to contradict.
	otherGroup := v.plots.Plan != nil && v.Results[0].Consumers < own &&
		!slices.ContainsFunc(v.plots.Counts, func(r *bench.Result) bool { return r.Consumers != r.Partitions })
	if otherGroup {
		planned.Name = "the plan's count"
	}
	switch saved := v.plots.Plan; {
	case v.plots.Planned: // Without a horizon, the line is for today's traffic, which needs fewer partitions.
		planned.Name = "planned for the growth"
		marks = []document.Mark{planned}
	case saved != nil && saved.NewTopic:
		marks = []document.Mark{planned}
	case saved != nil && own != v.PartitionsToday:
		marks = append(marks, planned)
	}
	chart := charts.Partitions(marks, v.optionsOf(v.plots.Counts...)...)
	if chart != nil && otherGroup {
		chart.Title += ", if each partition has its own consumer"
	}
	return chart
}

// ownValue marks the value that the input has for the setting of a chart, if it has one.
func (v plotView) ownValue(name reports.ChartName) []document.Mark {
	if skew := v.plots.Skew; name == reports.Skew && skew != nil {
		return []document.Mark{{Name: "your input: " + units.FormatPercent(skew.Own), Point: document.Point{X: skew.Own}}}
	}
	for _, r := range v.Results {
		if s, salts := r.Result.Strategy.(*strategy.Salted); salts && s.Salts > 0 && name == reports.Salts {
			mark := document.Mark{Name: "your input", Point: document.Point{X: float64(s.Salts)}}
			if v.outcome.Standard {
				mark.Name = "this tool's default"
			}
			return []document.Mark{mark}
		}
	}
	return nil
}

func (v plotView) salts() *document.Chart {
	if v.plots.Salts == nil {
		return nil
	}
	points := v.compare(v.plots.Salts...).SaltPoints()
	if len(points) < 2 {
		return nil
	}
	marks := slices.DeleteFunc(v.ownValue(reports.Salts), func(m document.Mark) bool {
		return !slices.ContainsFunc(points, func(p reports.Point) bool { return p.X == m.X })
	})
	for _, r := range v.Setups()[0] {
		if s, salts := r.Strategy.(*strategy.Salted); salts && (s.Chosen || s.Table != nil) && r.SplitShare > 0 && points[0].Salted != "" {
			return v.charts().SaltsBeside(v.Options(r)[0], marks, points...)
		}
	}
	return v.charts().Salts(marks, points...)
}

func (v plotView) skew() *document.Chart {
	skew := v.plots.Skew
	if skew == nil || len(slices.Compact(slices.Clone(skew.Shares))) < 2 {
		return nil
	}
	var points []reports.Point
	for i, option := range v.optionsOf(skew.Results...) {
		points = append(points, reports.Point{X: skew.Shares[i], Option: option})
	}
	chart := v.charts().Skew(skew.Noun, v.ownValue(reports.Skew), points...)
	if skew.HasFloor && !v.charts().GeneratedKeys {
		chart.Notes = append(chart.Notes, fmt.Sprintf("With a much lower share, another %s would be the largest.", skew.Noun))
	}
	return chart
}

// growth scales the results back to today's traffic. With key hashing, every load is proportional to the rate.
func (v plotView) growth() *document.Chart {
	g := v.plots.Growth
	if g == nil {
		return nil
	}
	today := func(results ...*bench.Result) []reports.Option {
		options := v.optionsOf(results...)
		for i := range options {
			options[i].Utilisation /= g.Factor
		}
		return options
	}
	outlook := reports.Outlook{PerYear: g.PerYear, Years: g.Years, Counts: today(g.Counts...), Schedule: g.Schedule}
	if g.Group != nil {
		outlook.Group = &today(g.Group)[0]
		outlook.Group.Noun = "today's " + units.Plural(g.Group.Consumers, "consumer")
		if g.Recommended {
			outlook.Group.Noun = "the plan's " + units.Plural(g.Group.Consumers, "consumer")
		}
	}
	charts := v.charts()
	charts.PeakRate.PerSecond /= g.Factor
	return charts.Growth(outlook)
}

// whyNot says why a chart does not apply, and which flag or input would give it.
func (v plotView) whyNot(name reports.ChartName) string {
	p, first := v.plots, v.Results[0]
	varies := slices.Contains([]reports.ChartName{reports.Partitions, reports.Salts, reports.Skew, reports.Growth}, name)
	switch {
	case v.outcome.ComparesKeys() && (varies || name == reports.Timeline || name == reports.Churn || name == reports.Keys):
		return fmt.Sprintf("It is for one key at a time. Give only one, as in --key %s.", words.ShellQuote(first.Key))
	case varies && !p.Unchanged:
		return "The scenario changes the topic or the group while it runs. Add --set 'changes=[]'."
	case first.LargestKey == nil && (name == reports.Skew || name == reports.Keys || name == reports.Churn || name == reports.Salts):
		return "The producers' client places no record by its key. Use another, as in --client java."
	case name == reports.Strategies && p.Plan != nil:
		return "A plan has only one strategy. Give its input instead of the plan."
	case name == reports.Strategies && v.OnlyMigrations():
		return "The scenario has only one strategy. Name several, as in --strategy key-hash,salted."
	case name == reports.Strategies && v.outcome.NoHotKey:
		return "No key is hot, so only key hashing was simulated. To compare anyway, add --strategy all."
	case name == reports.Growth && p.Plan != nil && (v.outcome.Horizon > 0 || v.outcome.Start != nil):
		return "For this option, only the planner can tell. Plan again with -o review.html."
	case name == reports.Growth && p.Plan != nil:
		return "The plan expects no growth. Add one, as in --growth 50%/y."
	case name == reports.Sweep && p.sweepOf("") != nil:
		return "The swept values are not numbers, so the chart strategies shows them."
	case name == reports.Skew && p.Skew != nil && p.Skew.HasFloor:
		return fmt.Sprintf("With such low shares, another %s would be the largest. Give higher ones with --sweep.", p.Skew.Noun)
	case name == reports.Lag && v.Assumed != nil:
		return "A backlog depends on the real rates. Add yours, as in --rate 6k/s --consumer-rate 1k/s."
	case name == reports.Timeline && !v.outcome.OfInput && p.Plan == nil:
		return "It needs traffic that changes over time, and consumers that keep running, as in the scenario flash-sale."
	case name == reports.Timeline && first.WindowSeconds > 0:
		return "The traffic does not change over several windows. Give a longer trace, or a shorter --peak-window."
	}
	return cmp.Or(usualReasons[name], "This input does not have what it shows.")
}

var usualReasons = map[reports.ChartName]string{
	reports.Strategies: "Only one strategy was simulated. Name several, as in --strategy key-hash,salted.",
	reports.Limits:     "It needs a saved plan, without --set. Make one with keyspread plan -o plan.json.",
	reports.Partitions: "The strategy fits no other partition count. Add --strategy key-hash.",
	reports.Salts:      "No key is hot, so there is nothing to salt. It needs an input such as users=5000,top-key=25%.",
	reports.Skew:       "The largest key of this traffic cannot be scaled. It needs an input such as users=5000,top-key=25%.",
	reports.Growth:     "It needs the growth of the traffic. Add yours, as in --growth 50%/y.",
	reports.Timeline:   "It needs an input with timestamps, such as example:wikipedia.",
	reports.Churn:      "The producers' client places no record by its key. Use another, as in --client java.",
	reports.Tenants: "It needs several tenants. Name their field with --tenant, or describe them, as in users=5000,tenants=50,top-tenant=30%. " +
		`If your keys are the tenants, the chart "load" already shows how many of them are delayed.`,
	reports.Lag:       "The consumers keep up, so there is no backlog. A higher --rate would show one.",
	reports.Sweep:     "It needs a setting to vary. Add one, as in --sweep consumers=4,6,12.",
	reports.Migration: "It needs a scenario that adds partitions, such as growing-topic.",
}
