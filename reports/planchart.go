package reports

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports/document"
	"github.com/keyspread/keyspread/reports/wording"
)

// This file has the charts of a plan. A method returns nil if its chart does not apply.

// A loadPanel is what one panel of the chart "load" shows.
type loadPanel struct {
	Option
	plan  *plan.Proposal
	early bool // The figures are for today's rate, although the plans are for a later one.
}

// loadPanels returns what happens without the plan, and with it. With growth, today's loads come first.
func (c *PlanCharts) loadPanels(writes bool) (panels []loadPanel) {
	e, proposed := c.evidence, c.advice.Proposed()
	changes := proposed != nil && (!c.isBaseline(proposed) || c.advice.Today == nil)
	if now := e.BeforeGrowth; now != nil {
		panels = append(panels, loadPanel{c.baseline(now, writes), now, true})
	}
	if start := e.Start; start != nil && changes && (c.advice.Today == nil || !c.isBaseline(start) || start.Threads != e.Hashing.Threads) {
		o := c.option(start, writes)
		o.Noun, o.Chosen = "the plan", true
		panels = append(panels, loadPanel{o, start, true})
	}
	if f := e.Formula; f != nil && f != e.Hashing && !c.isBaseline(f) {
		panels = append(panels, loadPanel{c.baseline(f, writes), f, false})
	}
	if proposed == nil || !c.isBaseline(proposed) || c.advice.Today != nil {
		panels = append(panels, loadPanel{c.baseline(e.Hashing, writes), e.Hashing, false})
	}
	if changes {
		panels = append(panels, loadPanel{c.proposal(proposed, writes), proposed, false})
	}
	return panels
}

func (c *PlanCharts) load() *document.Chart {
	e, writes, proposed := c.evidence, c.showsWrites(), c.advice.Proposed()
	panels := c.loadPanels(writes)
	var options []Option
	for _, p := range panels {
		options = append(options, p.Option)
	}
	charts := c.chartsForBothKeys(writes)
	if panels[0].early {
		charts.PeakRate = units.Rate{} // The scope has both.
	}
	scope := c.scope(sharedGroup(options, "as each panel says"))
	chart := within(scope, charts.Load(options...))
	for i, p := range panels {
		chart.LoadPanels[i].Follows, chart.LoadPanels[i].Rate = scalingOf(p.plan, writes), scope.Rate.Format()
	}
	switch last := options[len(options)-1]; {
	case panels[0].early:
		c.labelGrowth(chart, charts, panels, scope)
	case c.best.Feasible && c.best.LetsBurstsWait() && !writes:
		chart.Title = fmt.Sprintf("The busiest consumer reaches %s in bursts, which drain within the latency target", charts.percent(last.Utilisation))
	case len(options) > 1 && !c.best.Feasible && options[0].meets(charts.target()), last.Chosen && last.Utilisation >= options[0].Utilisation:
		chart.Title = charts.stateOf(last)
	}
	if proposed != nil && proposed.Containment != nil && !proposed.KeepsOrder {
		addNotes(chart, "The keys that move lose their order during the rollout.")
	}
	if proposed != nil {
		addNotes(chart, levelNote(proposed))
	}
	if slices.ContainsFunc(panels, func(p loadPanel) bool { return p.plan == e.Formula }) {
		addNotes(chart, fmt.Sprintf("The count for even load is the usual formula: %s, divided by %s for each partition.",
			c.rate(c.advice.Need.Rate).InWords(), c.rate(c.advice.Need.PartitionRate).InWords()))
	}
	return chart
}

// threadsNote explains why a line for overflow with threads can fall, and rise again.
const threadsNote = "With overflow, the busiest thread can get less when more of its hot key is diverted, so the load can fall as well as rise."

// levelNote explains why a load is the same at several rates. It is empty for a plan whose load follows the rate.
func levelNote(p *plan.Proposal) string {
	if p.Remedy() != plan.Overflow {
		return ""
	}
	if p.Threads > 1 {
		return threadsNote
	}
	return "Overflow diverts the load above a set level to other partitions, so the highest load stays near that level until all are full."
}

// scalingOf says how the bars of a plan follow other rates. The overflow router reacts to those, and quotas hold for one rate.
func scalingOf(p *plan.Proposal, writes bool) document.Scaling {
	switch {
	case p.Remedy() == plan.Overflow || p.Choice == plan.Quota:
		return ""
	case writes:
		return document.AsWrite
	}
	return document.AsConsumer
}

// labelGrowth gives each panel its date, and the chart a title and a scope for both dates.
func (c *PlanCharts) labelGrowth(chart *document.Chart, charts *Charts, panels []loadPanel, later Scope) {
	rate := c.rate(c.advice.Demand.PeakRate)
	when := fmt.Sprintf("today, at a peak of %s, and %s, at %s", rate.InWords(), later.When, later.Rate.InWords())
	within(c.scopeOver(when, later.Group), chart)
	var today, grown []string // the loads without a change, and with it
	for i, p := range panels {
		panel, date, name := chart.LoadPanels[i], later.When, p.Noun
		if p.early {
			date, today = "today", append(today, charts.percent(p.Utilisation))
			panel.Follows, panel.Rate = "", rate.Format() // The controls of a page set the rate after the growth.
		} else {
			grown = append(grown, charts.percent(p.Utilisation))
		}
		if p.plan == c.evidence.BeforeGrowth || p.plan == c.evidence.Hashing && c.advice.Today != nil {
			name = "unchanged"
		}
		panel.Name = fmt.Sprintf("%s: %s", wording.Capitalise(date), name)
	}
	worker, last := charts.worker(), panels[len(panels)-1]
	if c.advice.Today == nil {
		chart.Title = fmt.Sprintf("With the plan, the busiest %s is at %s today, and at %s %s", worker, today[0], grown[len(grown)-1], later.When)
		return
	}
	chart.Title = fmt.Sprintf("Without a change, the busiest %s goes from %s today to %s %s", worker, today[0], grown[0], later.When)
	switch {
	case len(grown) < 2 || last.Utilisation > 1:
	case len(today) > 1:
		chart.Title = firstThatFits(
			fmt.Sprintf("The plan takes the busiest %s from %s to %s today, and from %s to %s %s", worker, today[0], today[1], grown[0], grown[1], later.When),
			fmt.Sprintf("The plan takes the highest load from %s to %s today, and from %s to %s %s", today[0], today[1], grown[0], grown[1], later.When),
			chart.Title)
	default:
		chart.Title = firstThatFits(
			fmt.Sprintf("The busiest %s is at %s today; %s, %s unchanged or %s with %s", worker, today[0], later.When, grown[0], grown[1], last.Noun),
			fmt.Sprintf("The highest load is %s today; %s, %s unchanged or %s with %s", today[0], later.When, grown[0], grown[1], last.Noun),
			chart.Title)
	}
}

func (c *PlanCharts) strategies() *document.Chart {
	if len(c.Compared) < 2 {
		return nil
	}
	writes := c.showsWrites()
	var options []Option
	for _, p := range c.Compared {
		options = append(options, c.option(p, writes))
	}
	charts := c.chartsForBothKeys(writes)
	chart := within(c.scope(sharedGroup(options, options[0].group()+", unless a row differs")), charts.Strategies(options...))
	for i, p := range c.Compared {
		chart.Table.Rows[i].Remark = sizesBeyondName(p, c.Compared[0])
	}
	// A low bar does not make an option possible, because the topic or the user can rule it out.
	looksFine := func(o Option) bool { return o.meets(charts.target()) && o.keepsOrder() }
	if !c.best.Feasible && slices.ContainsFunc(options, looksFine) {
		chart.Title = fmt.Sprintf("Some options meet %s, but there is no plan that meets all requirements", charts.theTarget())
	}
	return chart
}

// sizesBeyondName lists the sizes in which a plan differs from the baseline, apart from the one that its name gives.
func sizesBeyondName(p, baseline *plan.Proposal) string {
	var sizes []string
	if p.Partitions != baseline.Partitions && p.Choice != plan.Partitions {
		sizes = append(sizes, units.Plural(p.Partitions, "partition"))
	}
	if p.Consumers != baseline.Consumers && p.Choice != plan.Consumers {
		sizes = append(sizes, units.Plural(p.Consumers, "consumer"))
	}
	if p.Threads != baseline.Threads && p.Choice != plan.Threads {
		sizes = append(sizes, units.Plural(p.Threads, "thread"))
	}
	return strings.Join(sizes, ", ")
}

// capacities returns the counts with plain hashing, and with whatever the plan adds. The second list may be nil.
func (c *PlanCharts) capacities() (hashing, planned []plan.Capacity) {
	// Without a stated throughput, nothing shows that more consumers would process more.
	limit, _ := finding.Find(c.advice.Findings, finding.SharedLimit)
	if limit.Partitions > 0 || c.advice.Demand.LimitsCount() && !c.best.Feasible {
		return nil, nil
	}
	for _, at := range c.evidence.Counts {
		hashing = append(hashing, at.Hashing)
		if at.Planned != nil {
			planned = append(planned, *at.Planned)
		}
	}
	return hashing, planned
}

// writesLimit reports whether a partition reaches its write limit before any consumer reaches the target.
func (c *PlanCharts) writesLimit(utilisation, written float64) bool {
	return written/c.advice.Demand.Utilisation > utilisation/c.advice.ConsumerTarget()
}

// indexOfCount returns the position of a partition count, or else 0.
func indexOfCount(counts []plan.Capacity, partitions int) int {
	return max(0, slices.IndexFunc(counts, func(at plan.Capacity) bool { return at.Partitions == partitions }))
}

func (c *PlanCharts) partitions() *document.Chart {
	hashing, planned := c.capacities()
	if len(hashing) < 2 {
		return nil
	}
	a, judged := c.advice, hashing // The title is about these.
	if planned != nil && c.best.Feasible {
		judged, planned = planned, hashing
	}
	own := judged[indexOfCount(judged, c.best.Partitions)]
	writes := c.writesLimit(own.Utilisation, own.WriteUtilisation)
	charts := c.chartsFor(c.evidence.PlannedKeys, writes)
	var options []Option
	for _, at := range slices.Concat(judged, planned) {
		options = append(options, c.capacityOption(at, writes))
	}
	var marks []document.Mark
	mark := func(name string, n int) {
		marks = append(marks, document.Mark{Name: name, Point: document.Point{X: float64(n)}})
	}
	if a.Today != nil && (!c.best.Feasible || c.best.Partitions != a.Today.Partitions) {
		mark("today's count", a.Today.Partitions)
	}
	if c.best.Feasible {
		mark("the plan's count", c.best.Partitions)
	}
	chart := within(c.scope(groupOnLines(own)), charts.Partitions(marks, options...))
	if slices.ContainsFunc(slices.Concat(judged, planned), func(at plan.Capacity) bool { return at.Remedy == plan.Overflow && at.Threads > 1 }) {
		addNotes(chart, threadsNote)
	}
	if !c.best.Feasible {
		if way := a.Proposed(); way != nil && planned != nil {
			c.markGroup(chart, charts, way, "the way out", c.capacityOption(planned[indexOfCount(planned, way.Partitions)], writes))
		}
		if i := slices.IndexFunc(options[:len(judged)], func(o Option) bool { return o.meets(charts.target()) }); i >= 0 {
			chart.Title = fmt.Sprintf("No plan meets all requirements, although %s would meet %s", units.Plural(options[i].Partitions, "partition"),
				charts.theTarget())
		}
		return chart
	}
	c.markGroup(chart, charts, c.best, "the plan", c.capacityOption(own, writes))
	chart.Title = c.plannedCountTitle(charts)
	c.explainCount(chart, charts, judged)
	return chart
}

// groupOnLines names the group of the charts that compare counts.
func groupOnLines(at plan.Capacity) string {
	if at.Remedy == plan.ShareGroup {
		return "on the lines, a size that follows the partition count"
	}
	return "on the lines, a consumer for each partition"
}

// markGroup says how the group of a plan differs from that of the line, and marks its load if that differs too.
func (c *PlanCharts) markGroup(chart *document.Chart, charts *Charts, p *plan.Proposal, name string, onLine Option) {
	o := c.option(p, charts.WriteLimit.PerSecond > 0)
	load := charts.percent(o.Utilisation)
	otherLoad := load != charts.percent(onLine.Utilisation)
	if otherLoad {
		at := document.Point{X: float64(o.Partitions), Y: o.Utilisation}
		chart.Marks = append(chart.Marks, document.Mark{Name: fmt.Sprintf("%s, %s: %s", name, o.group(), load), Point: at, Tone: document.Recommended})
	}
	if otherLoad || o.Consumers < onLine.Consumers || o.Threads != onLine.Threads {
		addNotes(chart, fmt.Sprintf("%s runs %s at this rate.", wording.Capitalise(name), o.group()))
	}
}

func (c *PlanCharts) plannedCountTitle(charts *Charts) string {
	o := c.option(c.best, charts.WriteLimit.PerSecond > 0)
	load, count := charts.percent(o.Utilisation), units.Plural(o.Partitions, "partition")
	title := fmt.Sprintf("The plan takes %s, where the busiest %s is at %s", count, charts.worker(), load)
	if today := c.advice.Today; today != nil && today.Partitions == o.Partitions {
		title = fmt.Sprintf("The plan keeps %s, where the busiest %s is at %s", count, charts.worker(), load)
	}
	if c.advice.Oversized != nil && c.best.Remedy() != "" && c.advice.Count == nil {
		return firstThatFits(fmt.Sprintf("More partitions alone do not help, so the plan uses %s, and reaches %s", ChoiceNoun(c.best.Remedy()), load), title)
	}
	return title
}

// explainCount says why a new or grown topic takes more partitions than a typical placement of the keys needs at the peak.
func (c *PlanCharts) explainCount(chart *document.Chart, charts *Charts, counts []plan.Capacity) {
	a, n := c.advice, c.advice.Count
	if n == nil || a.Demand.To > 0 || n.Smaller == 0 {
		return
	}
	if n.SmallerRate >= n.RequiredRate {
		addNotes(chart, "Fewer partitions would handle this rate, but would not suit the plan's other requirements.")
		return
	}
	required := c.rate(n.RequiredRate).InWords()
	if n.RequiredRate != a.Need.Rate {
		required = c.roughRate(n.RequiredRate)
	}
	sized := func(at plan.Capacity) float64 { return charts.target() * n.RequiredRate / at.CarriedRate }
	// The carried rates are for other keys like those of the input. A few real keys can hash worse than that, and a line for bad
	// hashing would then be lower than theirs. The load with overflow is not proportional to the rate, so it has no such line at all.
	hashesWorse := slices.ContainsFunc(counts, func(at plan.Capacity) bool {
		const noise = 1.1 // With less slack, an ordinary input could lose the line by chance.
		return c.capacityOption(at, charts.WriteLimit.PerSecond > 0).Utilisation*n.RequiredRate/a.Need.Rate > noise*sized(at)
	})
	switch {
	case counts[0].Remedy == plan.Overflow:
		addNotes(chart, fmt.Sprintf("The plan sizes the topic for %s. Allowing for uneven hashing, %s handle only %s.",
			required, units.Plural(n.Smaller, "partition"), c.roughRate(n.SmallerRate)))
		return
	case hashesWorse:
		addNotes(chart, fmt.Sprintf("The plan sizes the topic for %s, with other keys like these. The line is for these very keys, which hash worse.", required))
		return
	}
	sizing := document.Line{Name: fmt.Sprintf("at %s, if keys hash badly", required), Colour: chart.Lines[0].Colour, Dashed: true}
	if n.RequiredRate == a.Need.Rate {
		sizing.Name = "if keys hash badly"
	}
	for _, at := range counts {
		load, label := sized(at), ""
		if at.Partitions == n.Smaller {
			label = charts.percent(load)
			chart.Title = firstThatFits(fmt.Sprintf("The plan takes %s, because %s could reach %s at %s",
				units.Plural(c.best.Partitions, "partition"), units.FormatCount(int64(n.Smaller)), label, required), chart.Title)
		}
		sizing.Points = append(sizing.Points, document.Point{X: float64(at.Partitions), Y: load})
		sizing.Labels = append(sizing.Labels, label)
		if axis := charts.busiestAxis(load); axis.Log {
			chart.Y = axis
		}
	}
	chart.Lines = append(chart.Lines, sizing)
	note := "The plan sizes the topic for %s. In 9 of 10 cases, the load stays below the dashed line, depending on where the keys hash."
	if n.RequiredRate > a.Need.Rate {
		note = "To leave room for growth, the plan sizes the topic for %s. In 9 of 10 cases, the load then stays below the dashed line, " +
			"depending on where the keys hash."
	}
	addNotes(chart, fmt.Sprintf(note, required))
}

// growth draws the rates of the plan's headroom: each line reaches the target at the rate that the advice states.
func (c *PlanCharts) growth() *document.Chart {
	a, p := c.advice, c.best
	counts, planned := c.capacities()
	if !p.Feasible {
		p = c.evidence.Hashing
	} else if planned != nil {
		counts = planned
	}
	if a.Demand.GrowthPerYear <= 0 || !c.hasHorizon() || counts == nil || !p.Feasible && (p.Remedy() != "" || c.hasOldKey()) {
		return nil
	}
	i, start := indexOfCount(counts, p.Partitions), p.AtStart()
	own, neighbours := counts[i], slices.Concat(counts[max(0, i-1):i], counts[i+1:min(len(counts), i+2)])
	if own.Partitions != p.Partitions || own.Remedy != p.Remedy() { // Pools of tenants are for one count.
		own = plan.Capacity{Partitions: p.Partitions, Remedy: p.Remedy(), Threads: p.Threads, Utilisation: p.Utilisation, WriteUtilisation: p.Written()}
		neighbours = nil
	}
	isWhole := start.Consumers >= p.Partitions && start.Threads == p.Threads // The group is that of the line.
	switch {
	case isWhole || p.Consumers >= p.Partitions && start.Threads != p.Threads:
		own.CarriedRate = p.Headroom.Rate
	case !p.Feasible:
		own.CarriedRate = max(own.CarriedRate, p.Headroom.Rate)
	case own.Remedy == plan.Overflow && own.Threads > 1: // The rates of the advice are for one thread.
	case start.Threads == p.Threads:
		own.CarriedRate = max(p.CarriedRate, a.CountLastsTo(start))
	default:
		own.CarriedRate = max(p.CarriedRate, a.CountLastsTo(p))
	}
	if isWhole {
		own.Course, own.Threads = c.evidence.Course, max(own.Threads, p.Threads)
	}

	writes := c.writesLimit(own.Utilisation, own.WriteUtilisation)
	charts := c.chartsFor(c.evidence.PlannedKeys, writes)
	charts.PeakRate = c.rate(a.Demand.PeakRate)
	outlook := Outlook{PerYear: a.Demand.GrowthPerYear, Years: a.Demand.HorizonYears}
	// The neighbours get the same kind of rate as the first line. Otherwise a larger count could look worse than a smaller one.
	allowsForLuck := p.Consumers < p.Partitions || own.CarriedRate != p.Headroom.Rate || p.Remedy() == plan.Overflow
	for i, at := range append([]plan.Capacity{own}, neighbours...) {
		if i > 0 && !allowsForLuck {
			at.CarriedRate = a.Need.Rate * charts.target() / c.capacityOption(at, writes).Utilisation
		}
		outlook.Counts = append(outlook.Counts, c.beforeGrowth(c.capacityOption(at, writes), charts, at.CarriedRate, at.Course))
	}
	reached := fmt.Sprintf("With %s, the target is reached at %s.", units.Plural(own.Partitions, "partition"), c.roughRate(own.CarriedRate))
	twoLimits := false
	// Loads that are proportional to the rate have the same line if they reach the target at the same rate.
	if !isWhole && (own.Course != nil || units.Round(start.Headroom.Rate, 3) != units.Round(own.CarriedRate, 3)) {
		group := c.option(start, writes)
		group.Noun = "the plan's " + units.Plural(start.Consumers, "consumer")
		if p.Choice == plan.Today {
			group.Noun = "today's " + units.Plural(start.Consumers, "consumer")
		}
		reached = fmt.Sprintf("The target is reached at %s with %s, and at %s with a consumer for each of the %s.",
			c.roughRate(start.Headroom.Rate), group.group(), c.roughRate(own.CarriedRate), units.Plural(own.Partitions, "partition"))
		// A small group can reach its target long before the partitions reach theirs, and one axis shows both if the targets are equal.
		twoLimits = c.writesLimit(start.Utilisation, start.Written()) != writes
		if !twoLimits || units.FormatLimit(c.advice.ConsumerTarget()) == units.FormatLimit(a.Demand.Utilisation) {
			outlook.Group = new(c.beforeGrowth(group, charts, start.Headroom.Rate, c.evidence.Course))
			outlook.Schedule = p.Schedule
		}
	}
	group := groupOnLines(own)
	if outlook.Group != nil {
		group = "as each line says"
	}
	chart := within(c.scopeOver("from today to the horizon "+charts.When, group), charts.Growth(outlook))
	if twoLimits && outlook.Group != nil {
		chart.Y.Label = "load of the busiest partition or consumer at the peak, whichever is higher"
	}
	if allowsForLuck && own.Course == nil && (!isWhole || neighbours != nil) {
		addNotes(chart, "Unlike the other figures, the line of each count allows for unlucky hashing: in 9 of 10 cases, the load is lower.")
	}
	addNotes(chart, levelNote(p))
	addNotes(chart, reached)
	if a.Demand.LatencyP99Seconds > 0 {
		addNotes(chart, "The latency target can be missed earlier.")
	}
	return chart
}

// beforeGrowth returns an option at today's rate, given the rate at which it reaches the target. The course may be nil.
func (c *PlanCharts) beforeGrowth(o Option, charts *Charts, reachesTarget float64, course []plan.LoadAt) Option {
	today := c.advice.Demand.PeakRate
	o.Utilisation = charts.target() * today / reachesTarget
	for _, at := range course {
		point := document.Point{X: at.Rate / today, Y: at.Utilisation}
		if charts.WriteLimit.PerSecond > 0 {
			point.Y = at.WriteUtilisation
		}
		o.Course = append(o.Course, point)
	}
	if last := len(o.Course) - 1; last >= 0 {
		o.Utilisation = o.Course[0].Y
		if last > 0 {
			o.Course[last].X = max(o.Course[last].X, reachesTarget/today)
		}
	}
	return o
}

// timeline shows the baseline at today's rate, because a recording says nothing about the times of later traffic.
func (c *PlanCharts) timeline() *document.Chart {
	e := c.evidence
	if e.Loads == nil {
		return nil
	}
	charts := c.chartsFor(e.Keys, false)
	o := c.option(e.Hashing, false)
	scope := c.scope(o.group())
	if c.hasHorizon() {
		scope.Rate, scope.When = c.rate(c.advice.Demand.PeakRate), "today"
		charts.PeakRate, charts.When = scope.Rate, scope.When
	}
	o.Noun = ChoiceNoun(cmp.Or(e.Hashing.Remedy(), plan.Partitions))
	return within(scope, charts.Timeline(e.Loads, o))
}

// anySize is the group of figures that do not depend on it.
const anySize = "of any size"

func (c *PlanCharts) keys() *document.Chart {
	keys := c.evidence.Keys
	if keys.Generated && keys.Hot == 0 && keys.Tenants == nil { // The chart would only repeat the description.
		return nil
	}
	chart := c.chartsFor(keys, false).Keys(cmp.Or(c.advice.Proposed(), c.evidence.Hashing).Threads)
	if chart != nil && c.hasOldKey() {
		addNotes(chart, "These are the values of today's key.")
	}
	return within(c.scope(anySize), chart)
}

// churn starts from today's count, because a change from there is what the reader must approve, or else from the plan's.
func (c *PlanCharts) churn() *document.Chart {
	e, p := c.evidence, c.best
	charts := c.chartsFor(e.PlannedKeys, false)
	if c.advice.Today == nil || !p.Feasible || p.Partitions == e.ResizedFrom {
		return charts.Churn(e.ResizedFrom, e.Resizes)
	}
	chart := charts.Churn(e.ResizedFrom, e.Resizes, p.Partitions)
	if chart == nil {
		return nil
	}
	moved := units.FormatPercent(*p.RecordsMovedShare)
	switch {
	case c.hasOldKey():
		addNotes(chart, fmt.Sprintf("This chart counts keys, and only adds partitions. With the new key too, the plan moves %s of the records.", moved))
	case p.Remedy() != "":
		addNotes(chart, fmt.Sprintf("This chart counts keys, and only adds partitions. With %s too, the plan moves %s of the records.",
			ChoiceNoun(p.Remedy()), moved))
	default:
		addNotes(chart, fmt.Sprintf("This chart counts keys. Those that the plan moves send %s of the records, which is its churn.", moved))
		return chart
	}
	if i := slices.IndexFunc(e.Resizes, func(r metrics.Resize) bool { return r.Partitions == p.Partitions }); i >= 0 {
		chart.Title = fmt.Sprintf("The new count alone moves %s of the keys, and the whole plan %s of the records",
			units.FormatPercent(e.Resizes[i].KeysMovedShare), moved)
	}
	return chart
}

// tenants shows the surge of [plan.TenantReview].
func (c *PlanCharts) tenants() *document.Chart {
	review := c.evidence.Tenants
	if review == nil || review.Surge == nil {
		return nil
	}
	s := review.Surge
	return within(SurgeScope(c.scope(""), s), c.chartsFor(c.evidence.PlannedKeys, false).Surge(s, c.advice.Today == nil))
}

func (c *PlanCharts) lag() *document.Chart {
	e := c.evidence
	if e.Before == nil {
		return nil
	}
	before := c.baseline(e.Hashing, false)
	before.Run = e.Before
	options := []Option{before}
	if e.After != nil && (!c.isBaseline(c.best) || c.best.Poll != nil) {
		after := c.proposal(c.best, false)
		after.Run = e.After
		options = append(options, after)
	}
	last := options[len(options)-1]
	group := sharedGroup(options, fmt.Sprintf("%s, but %s under the plan", before.group(), last.group()))
	chart := within(c.scope(group), c.chartsForBothKeys(false).Lag(options...))
	switch {
	case chart == nil:
	case e.Replayed && isRetimed(e.Before): // The chart says so.
	case e.Replayed:
		addNotes(chart, "The simulation replays the input.")
	case c.advice.Window != nil:
		addNotes(chart, "The simulation has the traffic of the worst window throughout.")
	}
	return chart
}
