package plancmd

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/layout"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports/document"
	"github.com/keyspread/keyspread/reports/wording"
)

// charts draws the evidence of a review.
type charts struct{ planView }

// all returns the charts that open a review, and those of its evidence. A chart with nothing to show is left out.
func (v charts) all() (main, evidence []*document.Chart) {
	list := func(charts ...*document.Chart) []*document.Chart {
		var d document.Document
		for _, chart := range charts {
			d.AddChart(v.ofTopic(chart))
		}
		return d.Charts
	}
	comparison, churn := v.comparisonChart(), v.churnChart()
	if v.Today == nil { // The count leads, because it lasts for years, unlike the group.
		return list(capacityChart{v}.draw(), v.balanceChart()), list(comparison, churn, v.trafficChart(), v.lagChart())
	}
	if p := decision(v).proposed(); comparison != nil && (p == nil || !v.grows(p)) { // The comparison has all churn that is in question.
		churn = nil
	}
	return list(comparison, v.balanceChart()), list(churn, v.trafficChart(), capacityChart{v}.draw(), v.lagChart())
}

// few returns at most three charts, which show why the plan works and, if there is room, the cause and a tenant's surge.
func (v charts) few() []*document.Chart {
	const most = 3
	var d document.Document
	d.Charts, _ = v.all()
	surge := surge(v).chart()
	switch {
	case v.best.Choice.LimitsTenants():
		d.AddChart(v.ofTopic(surge))
		surge = nil
	case v.Today == nil: // The opening has the capacity.
		d.AddChart(v.ofTopic(v.comparisonChart()))
	case !v.best.Choice.Routes() && v.Oversized == nil: // Otherwise the count is not the point.
		d.AddChart(v.ofTopic(capacityChart{v}.draw()))
	}
	d.AddChart(v.ofTopic(v.trafficChart()))
	d.AddChart(v.ofTopic(surge))
	return layout.First(d.Charts, most)
}

// baselineName is a short adverbial for Evidence.Hashing.
func (v charts) baselineName() string {
	switch {
	case v.Today == nil && v.isBaseline(v.Evidence.Formula):
		return "with the formula's count"
	case v.Today == nil:
		return "with key hashing"
	case v.Need.Rate != v.Demand.PeakRate:
		return "without a change"
	}
	return "today"
}

// countName labels the formula's count, which a chart uses only if there is no plan.
func (v charts) countName(n int) string {
	if !v.best.Feasible && n == v.Need.Partitions && n != v.Demand.Partitions {
		return "the formula's " + units.Plural(n, "partition")
	}
	return units.Plural(n, "partition")
}

// isBaseline reports whether a plan has the topic, routing and group of the baseline.
func (v charts) isBaseline(p *plan.Proposal) bool {
	h := v.Evidence.Hashing
	plain := p.Choice == plan.Today || p.Choice == plan.Partitions
	return plain && p.Partitions == h.Partitions && p.Consumers == h.Consumers
}

// writesAreCharted reports whether the write limit is the problem, so that charts show partitions and not consumers.
func (v charts) writesAreCharted() bool {
	return v.writesDecide(v.Evidence.Hashing) || v.Today == nil && v.writesDecide(v.Evidence.Formula)
}

// utilisationChart returns an empty chart of utilisations, and what they are the utilisations of.
func (v charts) utilisationChart(name string) (_ *document.Chart, subject string) {
	c := &document.Chart{Name: name, Limit: v.limit(), Y: layout.Axis("load against capacity", units.KindShare)}
	if v.writesAreCharted() {
		c.Limit = v.Demand.Utilisation
		return c, "partition"
	}
	return c, "consumer"
}

// balanceChart draws the load under the plan, beside that of today or of the formula's count.
func (v charts) balanceChart() *document.Chart {
	c, subject := v.utilisationChart("balance")
	e, meaning := v.Evidence, "the work that it gets, as a share of what it can do"
	if v.writesAreCharted() {
		meaning = "what it receives, as a share of " + v.partitionRate()
	}
	var peaks []string
	add := func(name string, p *plan.Proposal) {
		l := consumerBars(p, e.Keys)
		if v.writesAreCharted() {
			l = &document.Loads{
				Name: units.Plural(p.Partitions, "partition"), First: 1, Values: p.WriteLoads, Follows: document.AsWrite,
			}
		}
		if !v.writesAreCharted() && p.Partitions != v.Demand.Partitions {
			l.Name += " on " + units.Plural(p.Partitions, "partition")
		}
		if p.Remedy() == plan.Overflow || p.Choice == plan.Quota {
			l.Follows = ""
		}
		l.Name = wording.Capitalise(name) + ": " + l.Name
		c.Loads = append(c.Loads, l)
		peaks = append(peaks, units.FormatUtilisation(l.Values[0], c.Limit)+" "+name)
	}
	if v.Today == nil {
		add("with the formula's count", e.Formula)
	}
	if v.Today != nil || !v.best.Feasible && !v.isBaseline(e.Formula) {
		add(v.baselineName(), e.Hashing)
	}
	if other := decision(v).alternative(); other != nil && !v.isBaseline(other) {
		add("with "+optionNoun(other.Choice), other)
	} else if v.best.Feasible && (v.Today == nil || !v.isBaseline(v.best)) {
		add("with the plan", v.best)
	}
	c.Title = fmt.Sprintf("The busiest %s runs at %s", subject, strings.Join(peaks, ", and at "))
	c.Subtitle = fmt.Sprintf("Simulated load of each %s: %s.", subject, meaning)
	if v.Window != nil {
		c.Subtitle += " Each bar is from its own busiest time."
	}
	if v.Today == nil {
		c.Subtitle += fmt.Sprintf(" The formula assumes even load, and divides %s by %s for each partition.",
			v.rate(v.Need.Rate), v.rate(v.Need.PartitionRate))
	}
	if p := decision(v).proposed(); p != nil && p.Threads > 1 && e.Keys != nil && !v.writesAreCharted() {
		c.Subtitle += " A key has one thread, and a bar shows that thread if it is busier."
	}
	c.X = layout.Axis(subject, units.KindCount).WithRemark("busiest first")
	return c
}

// consumerBars marks the hot keys, and names the largest. More names would crowd a panel.
func consumerBars(p *plan.Proposal, ranking []plan.HotKey) *document.Loads {
	l := &document.Loads{Name: groupOf(p), First: 1, Follows: document.AsConsumer}
	for i, load := range p.Loads {
		l.Values = append(l.Values, load.Utilisation)
		if load.HotUtilisation > 0 {
			at := document.Point{X: float64(l.First + i), Y: load.HotUtilisation}
			l.Keys = append(l.Keys, document.Mark{Name: keyLabel(load.Key, ranking), Point: at})
		}
	}
	slices.SortStableFunc(l.Keys, func(a, b document.Mark) int { return cmp.Compare(b.Y, a.Y) })
	named := 2
	if len(l.Values) > 12 { // The bars are then narrower than a name, and two names could each mean either bar.
		named = 1
	}
	for i := range l.Keys {
		if i >= named || i == 1 && l.Keys[1].Name == l.Keys[0].Name {
			l.Keys[i].Name = ""
		}
	}
	return l
}

// ofTopic names the topic, because a chart can stand alone. The chart may be nil.
func (v charts) ofTopic(c *document.Chart) *document.Chart {
	if c != nil && v.Input != "" && v.Topic != words.UnnamedTopic {
		c.Subtitle = "Topic " + v.Topic + ". " + c.Subtitle
	}
	return c
}

func (v charts) rateAxis() document.Axis {
	if v.Demand.By == placement.Bytes {
		return layout.Axis("bytes per second", units.KindBytes)
	}
	return layout.Axis("rate", units.KindRate)
}

// trafficChart shows the hot keys over time or, without times, by size.
func (v charts) trafficChart() *document.Chart {
	t, keys := v.Evidence.Timeline, layout.First(v.Evidence.Keys, 3)
	if t == nil {
		return v.keysChart()
	}
	c := &document.Chart{
		Name:     "traffic",
		Subtitle: fmt.Sprintf("Measured in windows of %s.", units.FormatSeconds(v.Window.Seconds)),
		X:        layout.Axis("time", units.KindSeconds).WithRemark("since " + t.Start.Format("2006-01-02 15:04 MST")),
		Y:        v.rateAxis(),
	}
	switch {
	case len(keys) == 0:
		c.Title = fmt.Sprintf("Traffic peaks at %s, without a hot key", v.rate(v.Need.Rate))
	case t.HotKeysChange:
		c.Title = fmt.Sprintf("Traffic peaks at %s, and hot keys come and go", v.rate(v.Need.Rate))
	default:
		c.Title = fmt.Sprintf("Traffic peaks at %s, and its largest key at %s", v.rate(v.Need.Rate), v.rate(keys[0].Rate))
	}
	if v.rate(v.Window.Rate) != v.rate(v.Need.Rate) {
		c.Subtitle += fmt.Sprintf(" Scaled from a peak of %s.", v.rate(v.Window.Rate))
	}
	c.Lines = []document.Line{{Name: "all keys"}}
	for _, k := range keys {
		c.Lines = append(c.Lines, document.Line{Name: keyLabel(k.Key, keys)})
	}
	peak := document.Mark{Name: "peak"}
	for _, step := range t.Steps {
		rates := append([]float64{step.Total}, step.Keys...)
		for i := range c.Lines {
			c.Lines[i].Points = append(c.Lines[i].Points, document.Point{X: step.Seconds, Y: rates[i]})
		}
		if step.Total > peak.Y {
			peak.Point = document.Point{X: step.Seconds, Y: step.Total}
		}
	}
	c.Marks = []document.Mark{peak}
	if capacity := v.Demand.ConsumerRate; capacity < peak.Y {
		ends := []document.Point{{Y: capacity}, {X: t.Steps[len(t.Steps)-1].Seconds, Y: capacity}}
		c.Lines = append(c.Lines, document.Line{Name: "what one " + v.worker() + " can do", Points: ends, Reference: true})
	}
	return c
}

func (v charts) keysChart() *document.Chart {
	keys, throughput := v.Evidence.Keys, v.Demand.ConsumerRate
	if len(keys) == 0 {
		return nil
	}
	c := &document.Chart{
		Name: "traffic", X: v.rateAxis(), Limit: throughput,
		Title: fmt.Sprintf("The largest key needs %s of a %s", v.utilisation(keys[0].Rate/throughput), v.worker()),
		Subtitle: fmt.Sprintf("A key stays in order only on one %s, which can do %s (dashed). Calculated for the peak.",
			v.worker(), v.rate(throughput)),
	}
	for _, k := range keys {
		dot := document.Dot{Name: keyLabel(k.Key, keys), Value: k.Rate, High: k.Rate}
		if k.Rate > throughput {
			dot.Tone = document.Overloaded
		}
		c.Dots = append(c.Dots, dot)
	}
	return c
}

func (v charts) lagChart() *document.Chart {
	e := v.Evidence
	if e.Before == nil || !layout.Lags(e.Before) && (e.After == nil || !layout.Lags(e.After)) {
		return nil
	}
	c := layout.NewLagChart("The simulated lag "+layout.LagTrend(e.Before)+" "+v.baselineName(), "The run has the worst traffic throughout.")
	if e.Replayed {
		c.Subtitle = "The run replays the input."
	}
	if v.Site.Live { // The page also has the measured lag, which can be of any size.
		c.Subtitle += " It starts without a backlog and shows the worst partition, whereas the measured lag is the sum of all."
	}
	var tone document.Tone
	if v.toneOf(e.Hashing) == document.Overloaded {
		tone = document.Overloaded
	}
	layout.AddLag(c, v.baselineName(), e.Before, tone)
	if e.After != nil && (!v.isBaseline(v.best) || v.best.Poll != nil) {
		c.Title += fmt.Sprintf(", and %s with the plan", layout.LagTrend(e.After))
		layout.AddLag(c, "with the plan", e.After, document.Recommended)
	}
	return c
}

// comparisonChart shows the balance, the ordering loss and the churn of each remedy, as a simulation does for its
// strategies. It is nil unless a remedy treats a hot key, and the topic is above its limit or the plan is such a remedy.
func (v charts) comparisonChart() *document.Chart {
	e, stated := v.Evidence, decision(v).proposed()
	plans := optionTable(v).plans()
	treatable := e.Keys != nil && slices.ContainsFunc(plans, func(p *plan.Proposal) bool { return p.Remedy().Routes() })
	if !treatable || v.worstTone(e.Hashing) == document.Fine && !v.best.Choice.Routes() {
		return nil
	}
	if v.LostOrder != "" || v.hasOldKey() { // The rows know only the finished new keys, and would call a lost order kept.
		return nil
	}
	c, subject := v.utilisationChart("remedies")
	c.Wide = true
	c.Table = &document.BarTable{Columns: layout.ComparisonColumns("today")}
	c.Table.Columns[0].Label = "load of the busiest " + subject
	if v.Today == nil { // There is no switch, and so no churn.
		c.Table.Columns = c.Table.Columns[:2]
	}
	c.Title = "No plan meets the requirements"
	c.Subtitle = fmt.Sprintf("Simulated for %s, on %s and %s unless a row differs.",
		v.rate(v.Need.Rate), v.countName(e.Hashing.Partitions), groupOf(e.Hashing))
	for _, p := range plans {
		row := v.comparisonRow(p)
		row.Cells = row.Cells[:len(c.Table.Columns)]
		row.Stated = p == stated
		c.Table.Rows = append(c.Table.Rows, row)
	}
	if slices.ContainsFunc(plans, func(p *plan.Proposal) bool { return p.SplitsAnyKey }) {
		c.Subtitle += " " + layout.AnyKeyMeaning
	}
	if i := slices.Index(plans, stated); i >= 0 {
		name, cells := "The plan", c.Table.Rows[i].Cells
		if !v.best.Feasible {
			name = "The alternative"
		}
		c.Title = v.comparisonTitle(name, subject, stated, units.FormatUtilisation(cells[0].Value, c.Limit))
		if stated.Containment != nil {
			c.Title = "The plan contains the overload, and runs the consumers of the other keys at up to " +
				v.utilisation(*stated.OtherUtilisation)
		}
		if stated.Containment != nil && !stated.KeepsOrder {
			c.Subtitle += " The moved keys also lose their order during the rollout."
		}
	}
	if v.Oversized != nil && !v.writesAreCharted() {
		v.addDelays(c.Table, plans)
	}
	return c
}

// comparisonTitle gives the load of the stated plan, and its main cost.
func (v charts) comparisonTitle(name, subject string, p *plan.Proposal, load string) string {
	switch {
	case p.Choice == plan.Quota:
		return fmt.Sprintf("%s runs the busiest %s at %s, and holds back %s of the records", name, subject, load,
			units.FormatPercent(p.Quotas.HeldBackShare))
	case p.SplitsAnyKey:
		return fmt.Sprintf("%s runs the busiest %s at %s, but any key can lose its order", name, subject, load)
	case !p.KeepsOrder:
		return fmt.Sprintf("%s runs the busiest %s at %s, but %s of the records lose their order", name, subject, load,
			units.FormatPercent(cell.OrNaN(p.SplitShare)))
	}
	return fmt.Sprintf("%s runs the busiest %s at %s, and keeps every key in order", name, subject, load)
}

// addDelays shows what each plan does for the other keys or tenants. Beside a key that is too large, the balance cannot.
func (v charts) addDelays(t *document.BarTable, plans []*plan.Proposal) {
	withTenants := tenants(v).review() != nil
	t.Columns = slices.Insert(t.Columns, 1, layout.DelayColumn(withTenants))
	for i, p := range plans {
		delayed := cell.OrNaN(p.DelayedKeyShare)
		if withTenants {
			delayed = math.NaN()
			if p.DelayedTenants != nil {
				delayed = float64(*p.DelayedTenants)
			}
		}
		balance := layout.BalanceBar(p.Utilisation, cell.OrNaN(p.OtherUtilisation), v.limit())
		t.Rows[i].Cells = slices.Replace(t.Rows[i].Cells, 0, 1, balance, layout.DelayBar(delayed))
	}
}

// comparisonRow has the verdict of a plan, because a low bar alone would look like a recommendation.
func (v charts) comparisonRow(p *plan.Proposal) document.BarRow {
	baseline := v.Evidence.Hashing
	name := []string{optionNoun(cmp.Or(p.Remedy(), plan.Partitions))}
	if p.Choice == plan.Today || p.Choice == plan.Quota {
		name[0] = optionNoun(p.Choice)
	}
	if p.Partitions != baseline.Partitions {
		name = append(name, units.Plural(p.Partitions, "partition"))
	}
	if p.Consumers != baseline.Consumers {
		name = append(name, units.Plural(p.Consumers, "consumer"))
	}
	if p.Threads != baseline.Threads {
		name = append(name, units.Plural(p.Threads, "thread")+" each")
	}
	load := p.Utilisation
	if v.writesAreCharted() {
		load = written(p)
	}
	return document.BarRow{Name: strings.Join(name, ", "), Remark: details(v).verdict(p), Cells: []document.BarCell{
		{Value: load},
		{Value: cell.OrNaN(p.SplitShare), Suffix: layout.SplitCell(p.SplitShare, p.SplitsAnyKey).Mark},
		{Value: cell.OrNaN(p.RecordsMovedShare)},
	}}
}

// churnChart shows what growing the topic would move. It starts from today's count, because a change from there is
// what the reader must approve, or else from the plan's.
func (v charts) churnChart() *document.Chart {
	e, p := v.Evidence, v.best
	if e.Resizes == nil {
		return nil
	}
	var points []document.Point
	var shares []float64
	for _, r := range e.Resizes {
		points = append(points, document.Point{X: float64(r.Partitions), Y: r.KeysMovedShare})
		shares = append(shares, r.KeysMovedShare)
	}
	from := e.ResizedFrom
	c := layout.NewChurnChart(from, points)
	c.Subtitle = "Simulated with key hashing. A key that moves can overtake its own older records."
	slices.Sort(shares)
	most := math.Floor(100 * shares[len(shares)/3]) // Two thirds of the counts move at least this percentage.
	c.Title = fmt.Sprintf("Growing from %d to %d partitions would move %s of the keys, and most counts move %.0f%% or more",
		from, 2*from, units.FormatPercent(points[from-1].Y), most)

	start := document.Mark{Name: fmt.Sprint("today: ", from), Point: document.Point{X: float64(from)}}
	switch {
	case v.Today == nil && p.Feasible:
		start.Name, start.Tone = fmt.Sprint("the plan: ", from), document.Recommended
	case v.Today == nil:
		start.Name = v.countName(from)
	case p.Feasible && (*p.KeysMovedShare > 0 || p.Partitions != from):
		moved := units.FormatPercent(*p.KeysMovedShare)
		at := document.Point{X: float64(p.Partitions), Y: *p.KeysMovedShare}
		c.Marks = slices.DeleteFunc(c.Marks, func(m document.Mark) bool { return m.Point == at })
		planned := document.Mark{Name: "the plan: " + moved, Point: at, Tone: document.Recommended}
		c.Marks = slices.Insert(c.Marks, 0, planned)
		c.Title = fmt.Sprintf("The plan, with %s, moves %s of the keys and %s of the traffic",
			units.Plural(p.Partitions, "partition"), moved, units.FormatPercent(*p.RecordsMovedShare))
	}
	c.Marks = slices.Insert(c.Marks, 0, start)
	return c
}
