package plancmd

import (
	"fmt"
	"math"
	"slices"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports/document"
)

// capacityChart shows the rate that each partition count carries, beside what the usual formula promises.
// It is nil if it would prescribe the partitions that a measured throughput does not justify.
func (v planView) capacityChart() *document.Chart {
	if v.Evidence.Capacity == nil || v.withheldAbove() > 0 || v.Demand.LimitsCount() && !v.best.Feasible {
		return nil
	}
	c := &document.Chart{
		Name: "capacity", Title: v.capacityTitle(), X: document.CountAxis("partition"), Y: v.rateAxis(),
		Subtitle: "The highest rate within the limit, with one consumer per partition, " +
			"in nine of ten simulated placements of the keys.",
	}
	c.X.Log, c.Y.Log = true, true // The counts double.
	c.Y.Remark = "on a logarithmic scale"
	hashing := "plain hashing"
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
		c.Subtitle += fmt.Sprintf(" A partition takes at most %s.", v.partitionRate())
	}
	c.Marks = v.capacityMarks()
	v.addLevels(c, highest)
	if p := v.best; p.Feasible && p.Quotas.HeldBack() == nil {
		c.Subtitle += fmt.Sprintf(" With its own group and placement, the plan reaches the limit at %s.", v.roughRate(p.Headroom.Rate))
	}
	return c
}

// addLevels draws the rates against which a count is judged, on a chart whose lines reach up to highest.
func (v planView) addLevels(c *document.Chart, highest float64) {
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
func (v planView) charted() *plan.Proposal {
	if v.best.Feasible {
		return v.best
	}
	return v.reorderingWayOut()
}

func (v planView) plannedTone() document.Tone {
	if v.best.Feasible {
		return document.Recommended
	}
	return ""
}

// plannedSetup names what the charted plan adds to plain hashing, as in "with pinned keys". It may be empty.
func (v planView) plannedSetup() string {
	p := v.charted()
	setup := remedyName(p.Remedy())
	if p.Remedy() == plan.ShareGroup {
		setup = "a share group of " + units.Plural(p.Consumers/p.Partitions, "consumer") + " per partition"
	} else if p.Threads > 1 {
		setup = words.Join(" and ", setup, fmt.Sprint(p.Threads, " threads per consumer"))
	}
	if setup == "" {
		return ""
	}
	return "with " + setup
}

// capacityMarks labels the plan's count, and the count that the reader compares with it: today's or the next smaller one.
func (v planView) capacityMarks() (marks []document.Mark) {
	mark := func(name string, n int, rate float64, tone document.Tone) {
		at := document.Point{X: float64(n), Y: units.Round(rate, 3)}
		if rate > 0 && (marks == nil || marks[0].Point != at) {
			name = words.Join(": ", name, v.roughRate(rate)+" on "+units.FormatCount(int64(n)))
			marks = append(marks, document.Mark{Name: name, Point: at, Tone: tone})
		}
	}
	if p := v.charted(); p != nil {
		name := "the plan's count"
		if !p.Feasible {
			name = string(p.Choice)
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
		mark("", v.Count.Smaller, v.Count.SmallerRate, "")
	}
	return marks
}

// capacityTitle says what the plan's count carries. Without a plan, the title is about plain hashing.
func (v planView) capacityTitle() string {
	p, e, peak := v.best, v.Evidence, "the peak of "+v.designRate()
	if p.Feasible {
		rate := words.Join(" ", v.roughRate(p.CarriedRate), v.plannedSetup())
		return fmt.Sprintf("A count of %d carries %s if the keys land badly, against %s", p.Partitions, rate, peak)
	}
	if e.KeyCeiling < v.Need.Rate {
		return fmt.Sprintf("No count carries %s in order: the largest key sets a ceiling of %s", peak,
			v.roughRate(e.KeyCeiling))
	}
	setup := fmt.Sprintf("With plain hashing and one %s per partition", v.worker())
	if i := slices.IndexFunc(e.Capacity, func(c plan.Capacity) bool { return c.Hashing >= v.Need.Rate }); i >= 0 {
		return fmt.Sprintf("%s, a count of %d carries %s", setup, e.Capacity[i].Partitions, peak)
	}
	return fmt.Sprintf("%s, no count up to %d carries %s", setup, e.Capacity[len(e.Capacity)-1].Partitions, peak)
}
