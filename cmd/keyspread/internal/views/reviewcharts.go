package views

import (
	"fmt"
	"math"
	"slices"

	"gonum.org/v1/gonum/floats"

	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports"
)

// evidenceCharts returns the charts that follow the main one. Each is left out if it has nothing to say.
func (v planView) evidenceCharts() []*reports.Chart {
	var d reports.Document
	for _, chart := range []*reports.Chart{
		v.trafficChart(), v.countsChart(), v.lagChart(), v.orderingChart(), v.resizeChart(),
	} {
		d.AddChart(v.ofTopic(chart))
	}
	return d.Charts
}

// baselineName is a short adverbial for Evidence.Hashing.
func (v planView) baselineName() string {
	switch {
	case v.Today == nil:
		return "with plain hashing"
	case v.Need.Rate != v.Demand.Rate:
		return "without a change"
	}
	return "today"
}

// isBaseline reports whether a plan has the topic, routing and group of the baseline.
func (v planView) isBaseline(p *plan.Proposal) bool {
	h := v.Evidence.Hashing
	plain := p.Choice == plan.Today || p.Choice == plan.Partitions
	return plain && p.Partitions == h.Partitions && p.Consumers == h.Consumers
}

// needsNoRemedy reports whether plain hashing stays as it is, and is within the limit.
func (v planView) needsNoRemedy() bool {
	return v.best.Feasible && v.isBaseline(v.best) && v.toneOf(v.best) == reports.Fine
}

// loadChart draws the consumers or, if the write limit is the problem, the partitions.
func (v planView) loadChart() *reports.Chart {
	c := &reports.Chart{Name: "load", Limit: v.limit(), Y: axis("utilisation", units.KindShare)}
	subject, meaning := "consumer", "the work that it gets, as a share of what it can do"
	writes := v.writesDecide(v.Evidence.Hashing)
	if writes {
		subject, meaning = "partition", "what it receives, as a share of "+v.partitionRate()
		c.Limit = v.Demand.Utilisation
	}
	var peaks clauses
	add := func(name string, p *plan.Proposal) {
		l := &reports.Loads{Name: groupOf(p), First: 1, Values: p.Loads, Follows: reports.AsConsumer}
		if writes {
			l.Name = units.Plural(p.Partitions, "partition")
			l.Values = p.WriteLoads
			l.Follows = reports.AsWrite
		}
		if p.Choice == plan.Overflow {
			l.Follows = ""
		}
		l.Name = capitalise(name) + ": " + l.Name
		c.Loads = append(c.Loads, l)
		peaks.add(true, "at %s %s", units.FormatPercent(l.Values[0]), name)
	}
	if v.Today != nil || !v.best.Feasible {
		add(v.baselineName(), v.Evidence.Hashing)
	}
	if other := v.alternative(); other != nil && !v.isBaseline(other) {
		add("with the alternative, "+string(other.Choice), other)
	} else if v.best.Feasible && (v.Today == nil || !v.isBaseline(v.best)) {
		add("with the plan", v.best)
	}
	c.Title = fmt.Sprintf("The busiest %s runs %s", subject, peaks)
	c.Subtitle = fmt.Sprintf("Simulated utilisation of each %s: %s.", subject, meaning)
	if v.Window != nil {
		c.Subtitle += " Each bar is from its own busiest time."
	}
	c.X = axis(subject+", busiest first", units.KindCount)
	return v.ofTopic(c)
}

// ofTopic names the topic, because a chart can stand alone. The chart may be nil.
func (v planView) ofTopic(c *reports.Chart) *reports.Chart {
	if c != nil && v.Input != "" {
		c.Subtitle = "Topic " + v.Topic + ". " + c.Subtitle
	}
	return c
}

func (v planView) rateAxis() reports.Axis {
	if v.Demand.By == placement.Bytes {
		return axis("bytes per second", units.KindBytes)
	}
	return axis("rate", units.KindRate)
}

// trafficChart shows the hot keys over time or, without times, by size.
func (v planView) trafficChart() *reports.Chart {
	t, keys := v.Evidence.Timeline, first(v.Evidence.Keys, 3)
	if t == nil {
		return v.keysChart()
	}
	c := &reports.Chart{
		Name: "traffic", Title: "Traffic peaks at " + v.rate(v.Need.Rate),
		Subtitle: fmt.Sprintf("Measured in windows of %s.", units.FormatSeconds(v.Window.Seconds)),
		X:        axis("time, since "+t.Start.Format("2006-01-02 15:04 MST"), units.KindSeconds), Y: v.rateAxis(),
	}
	switch {
	case len(keys) == 0:
		c.Title += ", without a hot key"
	case t.HotKeysChange:
		c.Title += ", and hot keys come and go"
	default:
		c.Title += ", and its largest key at " + v.rate(keys[0].Rate)
	}
	if v.rate(v.Window.Rate) != v.rate(v.Need.Rate) {
		c.Subtitle += fmt.Sprintf(" Scaled from a peak of %s.", v.rate(v.Window.Rate))
	}
	c.Lines = []reports.Line{{Name: "all keys"}}
	for _, k := range keys {
		c.Lines = append(c.Lines, reports.Line{Name: inCell(k.Key)})
	}
	peak := reports.Mark{Name: "peak"}
	for _, step := range t.Steps {
		rates := append([]float64{step.Total}, step.Keys...)
		for i := range c.Lines {
			c.Lines[i].Points = append(c.Lines[i].Points, reports.Point{X: step.Seconds, Y: rates[i]})
		}
		if step.Total > peak.Y {
			peak.Point = reports.Point{X: step.Seconds, Y: step.Total}
		}
	}
	c.Marks = []reports.Mark{peak}
	if capacity := v.Demand.ConsumerRate; capacity < peak.Y {
		ends := []reports.Point{{Y: capacity}, {X: t.Steps[len(t.Steps)-1].Seconds, Y: capacity}}
		c.Lines = append(c.Lines, reports.Line{Name: "what one " + v.worker() + " can do", Points: ends, Reference: true})
	}
	return c
}

func (v planView) keysChart() *reports.Chart {
	keys, throughput := v.Evidence.Keys, v.Demand.ConsumerRate
	if len(keys) == 0 {
		return nil
	}
	c := &reports.Chart{
		Name: "traffic", X: v.rateAxis(), Limit: throughput,
		Title: fmt.Sprintf("The largest key needs %s of a %s", units.FormatPercent(keys[0].Rate/throughput), v.worker()),
		Subtitle: fmt.Sprintf("A key stays in order only on one %s, which can do %s (dashed). Calculated for the peak.",
			v.worker(), v.rate(throughput)),
	}
	for _, k := range keys {
		dot := reports.Dot{Name: inCell(k.Key), Value: k.Rate, High: k.Rate}
		if k.Rate > throughput {
			dot.Tone = reports.Overloaded
		}
		c.Dots = append(c.Dots, dot)
	}
	return c
}

func (v planView) countsChart() *reports.Chart {
	counts, from := v.Evidence.Counts, v.Evidence.FirstCount
	if len(counts) < 2 {
		return nil
	}
	to := from + len(counts) - 1
	c := &reports.Chart{
		Name: "partitions", Limit: v.limit(),
		Loads:    []*reports.Loads{{First: from, Values: counts, Follows: reports.AsConsumer}},
		Subtitle: "Simulated utilisation of the busiest consumer, with plain hashing.",
		X:        axis("partition count", units.KindCount), Y: axis("utilisation", units.KindShare),
	}
	setup := fmt.Sprintf("With one %s per partition", v.worker())
	if v.Evidence.CountsWrites {
		setup = "For the write limit"
		c.Subtitle = "Simulated writes to the busiest partition with plain hashing, as a share of " + v.partitionRate() + "."
		c.Limit = v.Demand.Utilisation
		c.Loads[0].Follows = reports.AsWrite
	}
	fits := func(x float64) bool { return reports.ToneOf(x, c.Limit) == reports.Fine }
	firstFit := slices.IndexFunc(counts, fits)
	switch floats.Count(fits, counts) {
	case 0:
		c.Title = fmt.Sprintf("%s, no count from %d to %d fits", setup, from, to)
	case len(counts) - firstFit:
		c.Title = fmt.Sprintf("%s, every count from %d to %d fits", setup, from+firstFit, to)
	default:
		c.Title = fmt.Sprintf("%s, a count of %d fits, but some higher ones do not", setup, from+firstFit)
	}
	if p := v.best; p.Feasible && p.Choice == plan.Partitions && p.Partitions >= from && p.Partitions <= to {
		c.Marks = []reports.Mark{{Name: fmt.Sprint("plan: ", p.Partitions), Point: reports.Point{X: float64(p.Partitions)}}}
		if firstFit >= 0 && from+firstFit < p.Partitions && v.Demand.To == 0 {
			c.Subtitle += " " + v.whyMorePartitions()
		}
	}
	return c
}

func (v planView) whyMorePartitions() string {
	var aims clauses
	aims.add(v.best.DecidedBy == plan.LatencyLimit, "the latency target")
	aims.add(v.best.Consumers < v.best.Partitions, "its smaller group")
	aims.add(true, "room to grow, the risk from other hot keys")
	aims.add(v.Today != nil, "a clean split of today's partitions")
	return fmt.Sprintf("A count can fit by luck. The plan also weighs %s.", aims)
}

// runBasis describes the traffic of the charts of lag and tenants.
func (v planView) runBasis() string {
	if v.Evidence.Replayed {
		return "Simulated replay of the input, starting without lag."
	}
	return "Simulated with the worst traffic."
}

// runLength starts a title, because under overload the lag and latency depend on it.
func (v planView) runLength() string {
	if v.Evidence.Replayed {
		return "In a replay"
	}
	return "If the peak lasts " + units.FormatSeconds(v.Evidence.Before.DurationSeconds)
}

func (v planView) lagChart() *reports.Chart {
	e := v.Evidence
	if v.writesDecide(e.Hashing) && e.Hashing.Utilisation <= 1 {
		return nil // The simulation has no write limit.
	}
	if v.needsNoRemedy() && !e.Replayed && v.best.Poll == nil || v.Today == nil && v.best.Feasible && !e.Replayed {
		return nil // It would show only the noise of short queues.
	}
	c := newLagChart("", v.runBasis())
	c.Title = fmt.Sprintf("%s, the lag reaches %s %s",
		v.runLength(), units.Plural(e.Before.LagMax, "record"), v.baselineName())
	var tone reports.Tone
	if v.toneOf(e.Hashing) == reports.Overloaded {
		tone = reports.Overloaded
	}
	addLag(c, v.baselineName(), e.Before, tone)
	if e.After != nil && (!v.isBaseline(v.best) || v.best.Poll != nil) {
		c.Title += fmt.Sprintf(", and %s with the plan", units.FormatCount(e.After.LagMax))
		addLag(c, "with the plan", e.After, reports.Recommended)
	}
	if !e.Replayed && e.Hashing.Utilisation > 1 {
		c.Subtitle += " With overload, the lag grows for as long as that traffic lasts."
	}
	return c
}

// treatments returns plain hashing and its alternatives, or nil if hot keys need none.
func (v planView) treatments() []*plan.Proposal {
	e := v.Evidence
	all := []*plan.Proposal{e.Hashing, e.Isolation, e.Salting, e.Overflow}
	all = slices.DeleteFunc(all, func(p *plan.Proposal) bool { return p == nil })
	if status, _ := v.status(); len(all) == 1 || v.needsNoRemedy() && status == reports.Fine {
		return nil
	}
	if p := v.proposed(); p != nil {
		all = append(slices.DeleteFunc(all, func(other *plan.Proposal) bool { return other.Choice == p.Choice }), p)
	}
	return all
}

// proposed returns the plan or, without one, the alternative. That may be nil.
func (v planView) proposed() *plan.Proposal {
	if v.best.Feasible {
		return v.best
	}
	return v.alternative()
}

func (v planView) orderingChart() *reports.Chart {
	c := newOrderingChart(v.orderingTitle(), fmt.Sprintf("99%% of the records are done within the p99 latency. "+
		"With overload, it keeps growing. Simulated %s.", v.simulatedPeriod()))
	for _, t := range v.treatments() {
		m := reports.Mark{Name: string(t.Choice)}
		m.X, m.Y = value(t.ReorderedShare), value(t.LatencyP99Seconds)
		if h := v.Evidence.Hashing; t.Partitions != h.Partitions {
			m.Name += ", " + units.Plural(t.Partitions, "partition")
		} else if t.Consumers != h.Consumers {
			m.Name += ", " + units.Plural(t.Consumers, "consumer")
		}
		switch {
		case v.worstTone(t) == reports.Overloaded:
			m.Name += ": overloaded"
			m.Tone = reports.Overloaded
			m.Y = math.Inf(1)
		case t == v.best && t.Feasible:
			m.Name += " (" + v.verdict(v.best) + ")"
			m.Tone = reports.Recommended
		case t.Backtest != nil && t.Backtest.Utilisation > 1:
			m.Name += " (overloaded in the back-test)"
		}
		if m.Y > 0 {
			c.Marks = append(c.Marks, m)
		}
	}
	return c
}

// orderingTitle is about the plan that the decision names.
func (v planView) orderingTitle() string {
	p := v.proposed()
	switch {
	case p == nil:
		return "No way to route the hot keys gives a plan"
	case p.KeepsOrder:
		return fmt.Sprintf("The remedy %s keeps up without losing order", p.Choice)
	}
	return fmt.Sprintf("The remedy %s keeps up, and processes %s of the records out of order",
		p.Choice, units.FormatPercent(*p.ReorderedShare))
}

func (v planView) resizeChart() *reports.Chart {
	if v.needsNoRemedy() || v.Evidence.Resizes == nil {
		return nil
	}
	c := &reports.Chart{
		Name: "resize", X: axis("keys that change their partition", units.KindShare),
		Subtitle: "A key that moves can overtake its own older records, so producers must stop for a resize. Simulated.",
	}
	add := func(name string, moved float64, tone reports.Tone) {
		c.Dots = append(c.Dots, reports.Dot{Name: name, Value: moved, High: moved, Tone: tone})
	}
	p, today := v.best, v.Today.Partitions
	for _, r := range v.Evidence.Resizes {
		if r.Partitions == 2*today {
			c.Title = "Doubling the topic would move " + units.FormatPercent(r.KeysMovedShare) + " of the keys"
		}
		if !p.Feasible || p.Choice.Routes() || p.Choice == plan.NoKey || r.Partitions != p.Partitions {
			add(fmt.Sprintf("hashing, %d to %d", today, r.Partitions), r.KeysMovedShare, "")
		}
	}
	if p.Feasible && (p.Choice.Routes() || p.Choice == plan.NoKey) {
		add(string(p.Choice)+" (plan)", *p.KeysMovedShare, reports.Recommended)
	} else if p.Feasible {
		add("the plan, "+units.Plural(p.Partitions, "partition"), *p.KeysMovedShare, reports.Recommended)
	}
	if p.Feasible && *p.KeysMovedShare > 0 {
		c.Title = fmt.Sprintf("The plan moves %s of the keys, with %s of the records",
			units.FormatPercent(*p.KeysMovedShare), units.FormatPercent(*p.RecordsMovedShare))
	}
	return c
}
