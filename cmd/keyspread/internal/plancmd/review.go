package plancmd

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/balance"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/layout"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports/document"
)

// A ReviewPage is a plan with its evidence, and with what only the command knows.
type ReviewPage struct {
	*File
	Records int64 // of the input; 0 without one
	Keys    int
	Command string // reproduces the review
	Version string
}

// Review presents a plan to the people who approve it: the decision, the remedies, the evidence, the steps and the
// assumptions. It has a failed check if no plan is feasible.
func Review(page *ReviewPage) *document.Document {
	v := page.view()
	v.forReview = true
	d := v.opening(v.tenantSummary())
	if d.Decision != nil {
		d.Sections = []*document.Document{v.remedySection(), v.evidenceSection(), v.tenantSection(), v.stepSection(), v.assumptionSection(page)}
	}
	d.Sections = slices.DeleteFunc(d.Sections, func(s *document.Document) bool { return s == nil })
	return d
}

// ShortReview is like [Review] for a pull request. It has one table and at most three charts.
func ShortReview(page *ReviewPage) *document.Document {
	v := page.view()
	v.forReview = true
	d := v.opening(words.Join(" ", v.tenantVerdicts()...)) // There is no section about the tenants.
	if d.Decision == nil {
		return d
	}
	remedies := v.remedySection()
	remedies.Tables = remedies.Tables[:1]
	// The evidence shows why the plan works and, if there is room, the cause and the surge.
	reason := v.capacityChart()
	if v.best.Choice.LimitsTenants() {
		reason = v.tenantChart()
	} else if v.Today == nil { // The opening has the capacity.
		reason = v.comparisonChart()
	} else if v.best.Choice.Routes() || v.Oversized != nil { // The count is not the point.
		reason = nil
	}
	remedies.AddChart(v.ofTopic(reason))
	remedies.AddChart(v.ofTopic(v.trafficChart()))
	if !v.best.Choice.LimitsTenants() {
		remedies.AddChart(v.ofTopic(v.tenantChart()))
	}
	remedies.Charts = layout.First(remedies.Charts, 3-len(d.Charts))
	d.Sections = append(d.Sections, remedies)
	for _, s := range []*document.Document{v.stepSection(), v.assumptionSection(page)} {
		if s != nil {
			s.Tables = nil
			s.Collapsed = true
			d.Sections = append(d.Sections, s)
		}
	}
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

// reviewedTopic returns the name of the topic, or else describes the topic.
func (v planView) reviewedTopic() string {
	switch {
	case v.Topic != words.UnnamedTopic:
		return v.Topic
	case v.Demand.Partitions == 0:
		return "a new topic"
	}
	return "a topic with " + units.Plural(v.Demand.Partitions, "partition")
}

// opening returns the first screen. With a blocker, it has no decision.
func (v planView) opening(tenants string) *document.Document {
	d := &document.Document{Title: "Partitioning review: " + v.reviewedTopic()}
	if premise := v.Premise.String(); premise != "" {
		d.Basis = "Simulated: " + premise + "."
	}
	v.addCheck(d)
	if finding.Blocked(v.Findings) {
		d.Findings = append(words.Findings(remedy.All, v.Findings), v.causes()...)
		return d
	}
	d.Decision = v.decision()
	d.Facts = v.facts()
	if tenants != "" {
		d.Facts = append(d.Facts, document.Fact{Label: "Tenants", Text: tenants})
	}
	d.Charts, _ = v.charts()
	const primer = "Producers write records to partitions, and consumers are the workers that process them. " +
		"Records with one key, such as a customer, share a partition and so stay in order. " +
		"A hot key has much of the traffic. The limit leaves room for bursts and outages."
	d.Basis = words.Join(" ", d.Basis, v.whichKey(), primer)
	if v.comparisonChart() != nil {
		d.Basis += " A salted key is spread over several partitions, and an isolated key has one of its own. " +
			"With overflow, any key may leave its partition while that is too busy."
	}
	return d
}

// reviewedPlans returns the rows of the table of remedies.
func (v planView) reviewedPlans() []*plan.Proposal {
	plans := slices.DeleteFunc(v.sized(), func(p *plan.Proposal) bool { return p.Simulation == nil })
	if v.Today == nil && v.Find(plan.Partitions).Consumers == 0 { // The page judges the count for even load instead.
		plans = slices.Insert(plans, 0, v.Evidence.Hashing)
	}
	return plans
}

func (v planView) remedySection() *document.Document {
	plans := v.reviewedPlans()
	s := &document.Document{
		Title: "Remedies", WhatIf: v.whatIf(), Tables: []*document.Table{v.reviewTable(plans)},
		Findings: words.FindingsWithoutFlags(v.planFindings()),
	}
	if slices.ContainsFunc(plans, isOverloaded) {
		s.Tables = append(s.Tables, v.delayTable(slices.Concat(plans, v.Evidence.Unfit)))
	}
	s.Notes = append(legend(plans), v.asides()...)
	s.Basis = fmt.Sprintf("Utilisation is that of the busiest consumer. Split traffic has no order. Latency is simulated %s. %s",
		v.latencyPeriod(), v.riskMeaning())
	if cmp.Or(v.best.Backtest, v.Evidence.Hashing.Backtest) != nil {
		s.Basis += " " + backtestMeaning
	}
	return s
}

func isOverloaded(p *plan.Proposal) bool { return p.Utilisation > 1 }

// delayTable says who waits under each plan that has an overload. The other plans delay nobody.
func (v planView) delayTable(plans []*plan.Proposal) *document.Table {
	t := &document.Table{Title: "Who is delayed at " + v.designRate() + ", apart from any key that is too large by itself"}
	for _, p := range plans {
		if !isOverloaded(p) {
			continue
		}
		t.Add(
			choiceCell(p), cell.Share("other keys delayed", p.DelayedKeyShare), cell.Count("other tenants delayed", p.DelayedTenants),
			cell.Utilisation("busiest consumer with other keys", cell.OrNaN(p.OtherUtilisation), v.limit()).If(p.OtherUtilisation != nil),
		)
	}
	return t
}

// whatIf returns nil if the page could not judge its own proposal at other rates.
func (v planView) whatIf() *document.WhatIf {
	verdict := v.verdictCell(cmp.Or(v.proposed(), v.Evidence.Hashing)).Rescale
	if verdict.Shows == document.NeedsRun || verdict.Unconfirmed {
		return nil
	}
	unit, size := "/s", 1.0
	if v.Demand.By == placement.Bytes {
		unit, size = "MB/s", 1e6
	}
	return &document.WhatIf{
		Rate:       document.Control{Label: "Peak rate", Value: v.Need.Rate / size, Unit: unit},
		Throughput: document.Control{Label: "Throughput of one " + v.worker(), Value: v.Demand.ConsumerRate / size, Unit: unit},
		Limit:      v.limit(), WriteLimit: v.Demand.Utilisation,
	}
}

var remedyGlosses = map[plan.Choice]string{
	plan.Today: "change nothing", plan.Consumers: "only resize the group", plan.Threads: "work in parallel, by key",
	plan.Partitions: "plain hashing", plan.Pinned: "place hot keys by load", plan.Isolated: "one partition per hot key",
	plan.Salted: "with chosen salts", plan.Overflow: "divert a partition's excess", plan.NoKey: "send a null key",
	plan.ShareGroup: "share each partition", plan.PerTenant: "separate the tenants", plan.NewKey: "change only the key",
	plan.Quota: "limit each tenant",
}

// reviewTable is like the table of remedies in the terminal.
func (v planView) reviewTable(plans []*plan.Proposal) *document.Table {
	t := &document.Table{Whole: true}
	for _, p := range plans {
		name := cell.Text("remedy", p.Choice)
		name.Gloss = remedyGlosses[p.Choice]
		t.Add(slices.Concat(document.Row{name, v.verdictCell(p)}, v.figures(p))...)
	}
	return t
}

func (v planView) verdictCell(p *plan.Proposal) document.Cell {
	c := cell.Text("verdict", v.verdict(p))
	c.Rescale = rescale(p, document.Verdict)
	c.Rescale.Unconfirmed = v.Demand.LatencyP99Seconds > 0 || p.Obstacle == plan.Contradicted ||
		p.Backtest != nil && p.Backtest.Outcome == plan.Failed
	if v.writesDecide(p) {
		c.Gloss = "writes at " + units.FormatUtilisation(written(p), v.Demand.Utilisation)
	}
	switch {
	case p.Feasible && p.Choice == v.best.Choice:
		c.Tone = document.Recommended
	case p.Obstacle == plan.KeyTooLarge || p.Obstacle == plan.Overloaded:
		c.Tone = v.worstTone(p)
	case !p.Feasible && !c.Rescale.Unconfirmed:
		c.Rescale.Caveat = v.verdict(p)
	}
	return c
}

// rescale says how a figure of a plan follows the rates. The overflow router reacts to them, so its loads are not
// proportional. A plan that contains an overload is not judged by its busiest consumer, and quotas hold for one rate.
func rescale(p *plan.Proposal, figure document.Figure) *document.Rescale {
	if p.Consumers == 0 || p.Remedy() == plan.Overflow || p.Containment != nil || p.Choice == plan.Quota || figure == document.NeedsRun {
		return &document.Rescale{Shows: document.NeedsRun}
	}
	return &document.Rescale{Shows: figure, Consumer: p.Utilisation, Write: written(p)}
}

// figures returns the numbers of a plan that has a size.
func (v planView) figures(p *plan.Proposal) document.Row {
	follows := func(figure document.Figure, c document.Cell) document.Cell {
		c.Rescale = rescale(p, figure)
		return c
	}
	busiest := cell.Utilisation("utilisation", p.Utilisation, v.limit())
	busiest.Tone = v.toneOf(p)
	backtest := v.backtestCell(p)
	if p.Backtest != nil {
		backtest.Tone = document.ToneOf(p.Backtest.Utilisation, v.limit())
		backtest.Gloss = string(p.Backtest.Outcome)
	}
	lasts := cell.Rate("limit reached at", units.Round(p.Headroom.Rate, 3))
	if v.Demand.By == placement.Bytes {
		lasts.Column, lasts.Unit = "limit reached at, per second", units.KindBytes
	}
	if p.Containment != nil {
		lasts.Gloss = "of the other keys"
	}
	lasts = lasts.If(p.Quotas.HeldBack() == nil)
	size := topicAndGroup(p.Partitions, p, v.Today != nil && v.Window != nil) // The churn and the back-test need the room.
	return slices.Concat(document.Row{follows(document.Utilisation, busiest)}, size, document.Row{
		follows(document.HighestRate, lasts), follows(document.NeedsRun, riskCell(p)),
		follows(document.NeedsRun, latencyCell("p99 latency", p)),
		follows(document.NeedsRun, layout.SplitCell(p.SplitShare, p.SplitsAnyKey)),
		cell.Share("traffic moved", p.RecordsMovedShare),
		follows(document.NeedsRun, backtest),
	})
}

func (v planView) evidenceSection() *document.Document {
	s := &document.Document{Title: "Evidence"}
	_, s.Charts = v.charts()
	s.Findings = words.FindingsWithoutFlags(without(v.Findings, migrationCodes))
	s.Notes = v.diagnosis()
	v.addEvidence(s)
	balance.AddBrokers(s, v.Brokers)
	if s.Charts == nil && s.Notes == nil {
		return nil
	}
	return s
}

func (v planView) stepSection() *document.Document {
	if !v.hasSteps() && v.planAgain() == nil {
		return nil
	}
	s := &document.Document{Title: "Steps", Procedure: v.procedure()}
	// A page shows only the findings that it has not shown yet.
	s.Findings = words.FindingsWithoutFlags(without(v.Findings, []finding.Code{finding.SharedKeys}))
	v.addRouting(s, len(v.best.HotKeys) <= 5)
	return s
}

func (v planView) assumptionSection(page *ReviewPage) *document.Document {
	s := &document.Document{Title: "Assumptions", Command: page.Command}
	s.Basis = words.Join(" ", "This command reproduces the review. Made with keyspread", page.Version) + "."
	d := v.Demand
	if v.Generated != nil && !v.AssumedKeys {
		s.Note("%s", v.generatedTraffic())
	} else if !v.AssumedKeys {
		s.Note("Future traffic is like %s, which has %s and %s.",
			cmp.Or(v.Input, "standard input"), words.RecordsRead(page.Records, v.Findings), words.KeysRead(page.Keys, v.Findings))
	}
	s.Notes = words.NonEmpty(append(s.Notes, periodsRead(v.Source)))
	s.Note("Producers use the partitioner of the %s client, with the key encoding %s.",
		v.Hashing.Client.Name, v.Hashing.Encoding)
	s.Note("%s", words.Join(" ", fmt.Sprintf("The peak rate is %s. One %s processes %s, with %s processing times.",
		v.designRate(), v.worker(), v.rate(d.ConsumerRate), d.Distribution()), v.measurement()))
	if d.Consumers == 0 && v.Today != nil && v.Today.Consumers == v.Today.Partitions {
		s.Note("The topic has one consumer per partition today.")
	}
	s.Note("Consumers get their partitions from the %s assignor.", d.Assignor)
	if d.PerThread {
		s.Note("A consumer has one thread unless it is shown as N × T, for N consumers with T threads each. " +
			"Threads assume a handler that mostly waits.")
	}
	if v.Premise.WindowSeconds == 0 {
		s.Note("Each key has a constant share of the traffic.")
	}
	s.Note("Lag and latency are simulated for Java clients. Brokers are never a bottleneck.")
	v.addAssumptions(s)
	if v.best.Feasible {
		s.Explain("%s", v.reserves())
	}
	costs := v.costTable()
	costs.Verbose = true
	s.Tables = append(s.Tables, costs)
	v.addCalculation(s)
	return s
}

// generatedTraffic says what the review assumes beyond the numbers that the user has given.
func (v planView) generatedTraffic() string {
	text := fmt.Sprintf("The traffic is generated from %s, and not measured.", v.Input)
	for _, p := range []struct {
		noun string
		traffic.Population
	}{{"user", v.Generated.Users}, {"tenant", v.Generated.Tenants}} {
		switch {
		case p.EqualOthers:
			text += fmt.Sprintf(" The largest of its %s has %s of the records, and the others are equal.",
				units.Plural(p.Count, p.noun), units.FormatPercent(p.Top))
		case p.Count > 0:
			text += fmt.Sprintf(" Its %s follow the distribution %s.", units.Plural(p.Count, p.noun), p.Shape())
		}
	}
	return text
}
