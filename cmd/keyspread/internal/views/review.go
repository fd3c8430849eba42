package views

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports"
)

// A ReviewPage is a plan with its evidence, and with what only the command knows.
type ReviewPage struct {
	*PlanFile
	Records int64 // of the input; 0 without one
	Keys    int
	Command string // reproduces the review
	Version string
}

// Review presents a plan to the people who approve it: the decision, the remedies, the evidence, the steps and the
// assumptions. It has a failed check if no plan is feasible.
func Review(page *ReviewPage) *reports.Document {
	v := page.view()
	d := v.opening()
	if d.Decision != nil {
		d.Sections = []*reports.Document{v.remedySection(), v.evidenceSection(), v.stepSection()}
	}
	d.Sections = append(d.Sections, v.assumptionSection(page))
	d.Sections = slices.DeleteFunc(d.Sections, func(s *reports.Document) bool { return s == nil })
	return d
}

// ShortReview is like [Review] for a pull request. It has one table and at most three charts.
func ShortReview(page *ReviewPage) *reports.Document {
	v := page.view()
	d := v.opening()
	if d.Decision != nil {
		remedies := v.remedySection()
		// Of the evidence, one chart shows the cause, and one why the plan answers it.
		reason := v.countsChart()
		if v.best.Choice.Routes() || v.Oversized != nil {
			reason = v.orderingChart()
		}
		if v.best.Choice == plan.PerTenant {
			reason = v.tenantChart()
		}
		remedies.AddChart(v.ofTopic(v.trafficChart()))
		remedies.AddChart(v.ofTopic(reason))
		d.Sections = append(d.Sections, remedies)
	}
	for _, s := range []*reports.Document{v.stepSection(), v.assumptionSection(page)} {
		if s != nil {
			s.Tables = nil
			s.Collapsed = true
			d.Sections = append(d.Sections, s)
		}
	}
	return d
}

// ReviewSummary is for the terminal while the review goes to a file. Unlike the review, it says which flags to use.
func ReviewSummary(f *PlanFile) *reports.Document {
	v := f.view()
	d := &reports.Document{Findings: Findings(v.planFindings())}
	if finding.Blocked(f.Findings) {
		d.Findings = append(Findings(f.Findings), f.causes()...)
		return d
	}
	d.Summary = v.summary()
	d.Tables = []*reports.Table{v.treatmentTable()}
	d.Basis = "Simulated with Java clients."
	return d
}

// migrationCodes are the findings of a plan that belong next to the steps that address them.
var migrationCodes = []finding.Code{finding.AddsPartitions, finding.PlanMovesKeys}

func without(findings []finding.Finding, codes []finding.Code) []finding.Finding {
	return slices.DeleteFunc(slices.Clone(findings), func(f finding.Finding) bool {
		return slices.Contains(codes, f.Code)
	})
}

// planFindings leaves out the findings that belong to the steps, or to the comparison of tenants.
func (v planView) planFindings() []finding.Finding {
	return without(without(v.Findings, migrationCodes), []finding.Code{finding.SharedKeys})
}

// opening returns the first screen. With a blocker, it has no decision.
func (v planView) opening() *reports.Document {
	d := &reports.Document{Title: "Partitioning review: " + v.Topic, Checks: v.checks()}
	if finding.Blocked(v.Findings) {
		d.Findings = append(Findings(v.Findings), v.causes()...)
		return d
	}
	d.Decision = v.decision()
	d.AddChart(v.loadChart())
	d.Basis = "Producers write records to partitions, and consumers are the workers that process them. " +
		"Records with one key, such as a customer, share a partition and so stay in order. " +
		"A hot key has much of the traffic. The limit leaves room for bursts and outages."
	return d
}

func (v planView) remedySection() *reports.Document {
	s := &reports.Document{
		Title: "Remedies", WhatIf: v.whatIf(), Tables: []*reports.Table{v.reviewTable()},
		Findings: findingsWithoutFlags(v.planFindings()),
	}
	if v.best.Feasible {
		s.Summarize("%s", v.lasts())
	}
	if saving := v.saving(); saving != "" {
		s.Note("%s", saving)
	}
	s.Basis = fmt.Sprintf("Utilisation is that of the busiest consumer. Latency and reordering are simulated %s.",
		v.simulatedPeriod())
	if v.Evidence.Hashing.Backtest != nil {
		s.Basis += " The back-test sizes a remedy on the first half of the input, and gives its utilisation in the second."
	}
	return s
}

func (v planView) lasts() string {
	p := v.best
	full := v.rate(units.Round(p.Headroom.Rate, 3))
	text := fmt.Sprintf("The plan lasts up to %s, or %s the peak, before it is full.",
		full, units.FormatRatio(p.Headroom.Rate/v.Need.Rate))
	if p.Choice != plan.Overflow && p.DecidedBy != plan.PartitionLimit && v.toneOf(p) == reports.Fine && v.limit() < 1 {
		text += fmt.Sprintf(" It reaches the limit at %s.", v.rate(units.Round(v.Need.Rate*v.limit()/p.Utilisation, 3)))
	}
	return text
}

func (v planView) whatIf() *reports.WhatIf {
	unit, size := "/s", 1.0
	if v.Demand.By == placement.Bytes {
		unit, size = "MB/s", 1e6
	}
	return &reports.WhatIf{
		Rate:       reports.Control{Label: "Peak rate", Value: v.Need.Rate / size, Unit: unit},
		Throughput: reports.Control{Label: "Throughput of one " + v.worker(), Value: v.Demand.ConsumerRate / size, Unit: unit},
		Limit:      v.limit(), WriteLimit: v.Demand.Utilisation,
	}
}

var remedyGlosses = map[plan.Choice]string{
	plan.Unchanged: "only resize the group", plan.Threads: "work in parallel, by key", plan.Partitions: "more partitions",
	plan.Pinned: "place hot keys by load", plan.Overflow: "divert a key's excess", plan.Salted: "spread listed keys",
	plan.ShareGroup: "share each partition", plan.PerTenant: "separate the tenants",
}

var obstacleGlosses = map[plan.Obstacle]string{
	plan.KeyTooLarge: "one key is too large", plan.NeedsConsumers: "too many consumers",
	plan.TooManyProducers: "too many producers", plan.BacktestFailed: "in the back-test",
	plan.StaleTable: "the hot keys change", plan.BreaksOrder: "order is required", plan.KeysMustStay: "keys must stay",
}

// reviewTable is like the table of remedies in the terminal. It starts with today, and omits what does not apply.
func (v planView) reviewTable() *reports.Table {
	t := &reports.Table{Whole: true}
	add := func(name, gloss string, p *plan.Proposal) {
		remedy := text("remedy", name)
		remedy.Gloss = gloss
		t.Add(slices.Concat(reports.Row{remedy, v.verdictCell(p)}, v.figures(p, true))...)
	}
	if v.Today != nil && !v.isBaseline(v.Find(plan.Unchanged)) {
		add("today", "change nothing", v.Evidence.Hashing)
	}
	for _, choice := range plan.Choices(v.Today == nil) {
		p, gloss := v.Find(choice), remedyGlosses[choice]
		moot := []plan.Obstacle{"", plan.NotNeeded, plan.NeedsProcessingTime, plan.NotSelected}
		if p.Consumers == 0 && slices.Contains(moot, p.Obstacle) {
			continue
		}
		name := string(choice)
		switch {
		case v.isBaseline(p):
			gloss = "plain hashing"
		case choice == plan.Unchanged:
			name = "consumers"
		case p.Reserved > 0:
			gloss = "isolation of hot keys"
		}
		add(name, gloss, p)
	}
	return t
}

func (v planView) verdictCell(p *plan.Proposal) reports.Cell {
	c := text("verdict", v.verdict(p))
	c.Gloss = v.verdictGloss(p)
	c.Rescale = rescale(p, reports.Verdict)
	c.Rescale.Unconfirmed = v.Demand.LatencyP99Seconds > 0 || p.Backtest != nil && !p.Backtest.Passed
	switch {
	case p == v.best && p.Feasible:
		c.Tone = reports.Recommended
	case p == v.Evidence.Hashing && v.Today != nil:
		c.Tone, _ = v.status()
		if v.toneOf(p) == reports.Overloaded {
			c.Tone = reports.Overloaded
		}
		c.Value = strings.ToLower(c.Tone.Label())
	case p.Consumers == 0:
		c.Value = "no size found"
	case p.Feasible:
		c.Tone = v.worstTone(p)
	case p.Obstacle == plan.KeyTooLarge || p.Obstacle == plan.NeedsPartitions:
		c.Tone = v.worstTone(p)
		c.Value = strings.ToLower(c.Tone.Label())
		if d := v.Demand; d.MaxConsumers > 0 && p.Consumers > d.MaxConsumers {
			c.Rescale.Caveat = obstacleLabels[plan.NeedsConsumers]
		}
	case p.Obstacle == plan.Contradicted || p.Obstacle == plan.TooManyProducers:
		c.Rescale.Unconfirmed = true
	default:
		c.Rescale.Caveat = v.verdict(p)
	}
	return c
}

// verdictGloss says why a plan is not the recommendation.
func (v planView) verdictGloss(p *plan.Proposal) string {
	switch {
	case p == v.best && p.Feasible:
		return ""
	case v.writesDecide(p):
		return "writes at " + units.FormatPercent(written(p))
	case p.Consumers == 0 && p.Obstacle == plan.NeedsPartitions && v.Demand.Partitions > 1 && v.Demand.To == 0:
		return fmt.Sprint("among multiples of ", v.Demand.Partitions)
	case !p.Feasible && p.Obstacle != plan.NotSelected:
		return obstacleGlosses[p.Obstacle]
	case p.Choice == plan.ShareGroup:
		return "no key keeps its order"
	case p.Choice.Routes():
		return "changes every producer"
	case v.changeTo(p).grows():
		return "cannot be undone"
	}
	return ""
}

// rescale says how a figure of a plan follows the rates. The overflow router reacts to them, so its loads are not
// proportional.
func rescale(p *plan.Proposal, figure reports.Figure) *reports.Rescale {
	if p.Consumers == 0 || p.Choice == plan.Overflow || figure == reports.NeedsRun {
		return &reports.Rescale{Shows: reports.NeedsRun}
	}
	return &reports.Rescale{Shows: figure, Consumer: p.Utilisation, Write: written(p)}
}

// figures returns the numbers of a plan. Both tables of a review use it, so that they agree.
func (v planView) figures(p *plan.Proposal, withHeadroom bool) reports.Row {
	if v.isBaseline(p) {
		p = v.Evidence.Hashing // It has a back-test even if it does not fit.
	}
	sized := p.Consumers > 0
	follows := func(figure reports.Figure, c reports.Cell) reports.Cell {
		c.Rescale = rescale(p, figure)
		return c.If(sized)
	}
	utilisation := share("utilisation", p.Utilisation)
	utilisation.Tone = v.toneOf(p)
	backtest := share("back-test", cmp.Or(p.Backtest, new(plan.Backtest)).Utilisation).If(p.Backtest != nil)
	if p.Backtest != nil {
		backtest.Tone = reports.ToneOf(p.Backtest.Utilisation, v.limit())
	}
	lasts := rate("lasts up to", units.Round(v.highestRate(p), 3))
	if v.Demand.By == placement.Bytes {
		lasts.Column, lasts.Unit = "lasts up to, per second", units.KindBytes
	}
	return reports.Row{
		follows(reports.Utilisation, utilisation), count("partitions", p.Partitions).If(sized), groupCell(p),
		follows(reports.HighestRate, lasts.If(withHeadroom)), follows(reports.NeedsRun, latencyCell("p99 latency", p)),
		follows(reports.NeedsRun, share("reordered", p.ReorderedShare)), follows(reports.NeedsRun, backtest),
	}
}

// highestRate is Headroom.Rate, also for a plan that does not fit.
func (v planView) highestRate(p *plan.Proposal) float64 {
	if p.Headroom != nil {
		return p.Headroom.Rate
	}
	return v.Need.Rate / max(p.Utilisation, written(p))
}

func (v planView) treatmentTable() *reports.Table {
	t := &reports.Table{Whole: true}
	for _, way := range v.treatments() {
		t.Add(append(reports.Row{text("routing", way.name)}, v.figures(way.Proposal, false)...)...)
	}
	return t
}

func (v planView) evidenceSection() *reports.Document {
	s := &reports.Document{Title: "Evidence", Charts: v.evidenceCharts(), Tables: []*reports.Table{v.treatmentTable()}}
	s.Tables[0].Title = "Ways to route the hot keys"
	if v.treatments() != nil {
		s.Basis = "Salting spreads each hot key over several partitions. Isolation gives it one of its own. " +
			"With overflow, it leaves its partition only while that is too busy."
	}
	s.Findings = findingsWithoutFlags(without(v.Findings, migrationCodes))
	s.Notes = v.diagnosis()
	v.addEvidence(s, true)
	addBrokers(s, v.Brokers)
	if s.Charts == nil && s.Notes == nil {
		return nil
	}
	return s
}

func (v planView) stepSection() *reports.Document {
	c := v.changeTo(v.best)
	c.forReview = true
	if !v.best.Feasible || c.isEmpty() {
		return nil
	}
	s := &reports.Document{Title: "Steps", Procedure: c.procedure()}
	// A page shows only the findings that it has not shown yet.
	s.Findings = findingsWithoutFlags(without(v.Findings, []finding.Code{finding.SharedKeys}))
	v.addRouting(s, len(v.best.HotKeys) <= 5)
	return s
}

func (v planView) assumptionSection(page *ReviewPage) *reports.Document {
	s := &reports.Document{Title: "Assumptions", Command: page.Command}
	s.Basis = join(" ", "This command reproduces the review. Made with keyspread", page.Version) + "."
	d := v.Demand
	if !v.AssumedKeys {
		s.Note("Future traffic is like %s, which has %s and %s.",
			cmp.Or(v.Input, "standard input"), units.Plural(page.Records, "record"), units.Plural(page.Keys, "key"))
	}
	s.Note("Producers use the partitioner of the %s client, with the key encoding %s.",
		v.Hashing.Client.Name, v.Hashing.Encoding)
	s.Note("%s", join(" ", fmt.Sprintf("The peak rate is %s. One %s processes %s, with exponential processing times.",
		v.designRate(), v.worker(), v.rate(d.ConsumerRate)), v.measurement()))
	if d.Consumers == 0 && v.Today != nil {
		s.Note("The topic has one consumer per partition today.")
	}
	if d.PerThread {
		s.Note("A consumer has one thread unless it is shown as N × T, for N consumers with T threads each. " +
			"Threads assume a handler that mostly waits.")
	}
	if v.Window == nil {
		s.Note("Each key has a constant share of the traffic.")
	} else {
		s.Note("Utilisation is for the worst window of %s.", units.FormatSeconds(v.Window.Seconds))
	}
	s.Note("Lag and latency are simulated for Java clients. Brokers are never a bottleneck.")
	v.addAssumptions(s)
	if v.best.Feasible {
		s.Explain("%s", v.headroom())
	}
	s.Explain("%s", v.margin())
	v.addCalculation(s)
	return s
}
