package plancmd

import (
	"fmt"
	"math"
	"slices"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports/document"
)

// A capacityChart shows the rate that each partition count handles, beside what the usual formula promises.
type capacityChart struct{ charts }

// draw returns nil if the chart would prescribe the partitions that a measured throughput does not justify.
func (v capacityChart) draw() *document.Chart {
	if v.Evidence.Capacity == nil || (groups{v.planView}).withheldAbove() > 0 || v.Demand.LimitsCount() && !v.best.Feasible {
		return nil
	}
	c := &document.Chart{
		Name: "capacity", Title: v.title(), X: document.CountAxis("partition"), Y: v.rateAxis(),
		Subtitle: "The highest rate within the target, with one consumer per partition, " +
			"in nine of ten simulated placements of the keys.",
	}
	c.X.Log, c.Y.Log = true, true // The counts double.
	c.Y.Remark = "on a logarithmic scale"
	hashing := "key hashing"
	if v.IgnoresKeys {
		hashing = "ignoring keys"
	}
	if v.Demand.PerThread {
		hashing += ", without threads"
	}
	highest := v.Need.Rate
	for _, at := range v.Evidence.Capacity {
		n := float64(at.Partitions)
		c.X.TicksAt = append(c.X.TicksAt, n)
		c.AddPoint(hashing, n, units.Round(at.Hashing, 3))
		c.AddPoint("the usual formula, which assumes even load", n, at.Formula).Reference = true
		if at.Planned > 0 {
			c.AddPoint(v.plannedSetup(), n, units.Round(at.Planned, 3)).Tone = v.plannedTone()
		}
		highest = max(highest, at.Formula, at.Planned)
	}
	if p := v.charted(); p != nil && p.WriteUtilisation != nil {
		c.Subtitle += fmt.Sprintf(" A partition accepts at most %s.", v.partitionRate())
	}
	c.Marks = v.marks()
	v.addLevels(c, highest)
	if p := v.best; p.Feasible && p.Quotas.HeldBack() == nil {
		c.Subtitle += fmt.Sprintf(" With its own group and placement, the plan reaches the target at %s.", v.roughRate(p.Headroom.Rate))
	}
	return c
}

// addLevels draws the rates against which a count is judged, on a chart whose lines reach up to highest.
func (v capacityChart) addLevels(c *document.Chart, highest float64) {
	// The lines rise, which leaves room for names at the lower right and the upper left.
	left, right := c.X.TicksAt[0], slices.Max(c.X.TicksAt)
	level := func(name string, x, rate float64) {
		c.Levels = append(c.Levels, document.Mark{Name: name, Point: document.Point{X: x, Y: rate}})
	}
	level("peak: "+v.rate(v.Demand.PeakRate), right, v.Demand.PeakRate)
	if v.Need.Rate != v.Demand.PeakRate {
		level("after growth: "+v.rate(v.Need.Rate), right, v.Need.Rate)
	}
	if n := v.Count; n != nil && v.Need.Rate <= n.SmallerRate && n.SmallerRate < n.RequiredRate {
		// The peak alone would not explain why the smaller count is too small.
		level("with room to grow: "+v.roughRate(n.RequiredRate), right, n.RequiredRate)
	}
	name := "ceiling of the largest key"
	if p := v.charted(); p != nil && !p.KeepsOrder {
		name += ", if kept in order"
	}
	const farAbove = 3 // A higher ceiling would squeeze the lines into the lower part of the chart.
	if ceiling := v.Evidence.KeyCeiling; ceiling <= farAbove*highest {
		level(name+": "+v.roughRate(ceiling), left, ceiling)
	} else if !math.IsInf(ceiling, 1) && !v.AssumedKeys {
		c.Subtitle += fmt.Sprintf(" The largest key sets a ceiling of %s, far above this scale.", v.roughRate(ceiling))
	}
}

// charted returns the plan behind [plan.Capacity.Planned], or nil.
func (v capacityChart) charted() *plan.Proposal {
	if v.best.Feasible {
		return v.best
	}
	return v.reorderingWayOut()
}

func (v capacityChart) plannedTone() document.Tone {
	if v.best.Feasible {
		return document.Recommended
	}
	return ""
}

// plannedSetup names what the charted plan adds to key hashing, as in "with pinning". It may be empty.
func (v capacityChart) plannedSetup() string {
	p := v.charted()
	switch {
	case p.Remedy() == plan.ShareGroup:
		return fmt.Sprintf("with a share group of %s per partition", units.Plural(p.Consumers/p.Partitions, "consumer"))
	case p.Remedy() != "" && p.Threads > 1:
		return fmt.Sprintf("with %s and %d threads per consumer", optionNoun(p.Remedy()), p.Threads)
	case p.Remedy() != "":
		return "with " + optionNoun(p.Remedy())
	case p.Threads > 1:
		return fmt.Sprintf("with %d threads per consumer", p.Threads)
	}
	return ""
}

// marks labels the plan's count, and the count that the reader compares with it: today's or the next smaller one.
func (v capacityChart) marks() (marks []document.Mark) {
	mark := func(name string, n int, rate float64, tone document.Tone) {
		at := document.Point{X: float64(n), Y: units.Round(rate, 3)}
		if rate > 0 && (marks == nil || marks[0].Point != at) {
			name = fmt.Sprintf("%s: %s on %d", name, v.roughRate(rate), n)
			marks = append(marks, document.Mark{Name: name, Point: at, Tone: tone})
		}
	}
	if p := v.charted(); p != nil {
		name := "the plan's count"
		if !p.Feasible {
			name = optionNoun(p.Choice)
		}
		mark(name, p.Partitions, p.CarriedRate, v.plannedTone())
	}
	if v.hasOldKey() {
		mark("the new key alone", v.Today.Partitions, v.Evidence.Capacity[0].Hashing, "")
	} else if v.Today != nil {
		mark("today's count alone", v.Today.Partitions, v.Evidence.Capacity[0].Hashing, "")
	} else if v.Count != nil && v.best.Choice == plan.Threads && v.Count.SmallerRate >= v.Count.RequiredRate {
		// The threads could do with fewer partitions, so the count is there for the case without them.
		i := slices.IndexFunc(v.Evidence.Capacity, func(c plan.Capacity) bool { return c.Partitions == v.best.Partitions })
		mark("without threads", v.best.Partitions, v.Evidence.Capacity[i].Hashing, "")
	} else if v.Count != nil {
		mark("the next smaller count", v.Count.Smaller, v.Count.SmallerRate, "")
	}
	return marks
}

// title says what the plan's count handles. Without a plan, the title is about key hashing.
func (v capacityChart) title() string {
	p, e, peak := v.best, v.Evidence, fmt.Sprintf("the %s expected %s", v.rate(v.Need.Rate), v.when())
	enough := slices.IndexFunc(e.Capacity, func(c plan.Capacity) bool { return c.Hashing >= v.Need.Rate })
	switch {
	case p.Feasible && v.plannedSetup() != "":
		return fmt.Sprintf("%d partitions handle %s %s, against %s", p.Partitions, v.roughRate(p.CarriedRate), v.plannedSetup(), peak)
	case p.Feasible:
		return fmt.Sprintf("%d partitions handle %s even if the keys hash badly, against %s", p.Partitions, v.roughRate(p.CarriedRate), peak)
	case e.KeyCeiling < v.Need.Rate:
		return fmt.Sprintf("No count handles %s in order: the largest key sets a ceiling of %s", peak, v.roughRate(e.KeyCeiling))
	case enough >= 0:
		return fmt.Sprintf("With key hashing and one %s per partition, %d partitions handle %s", v.worker(), e.Capacity[enough].Partitions, peak)
	}
	return fmt.Sprintf("With key hashing and one %s per partition, no count up to %d handles %s", v.worker(),
		e.Capacity[len(e.Capacity)-1].Partitions, peak)
}
