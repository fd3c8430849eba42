package reports

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports/document"
	"github.com/keyspread/keyspread/reports/wording"
)

// This file has the charts growth and timeline.

// An Outlook is the input of [Charts.Growth]: a rate of growth, and the setups whose load is to be projected. All keys are
// taken to grow at the same rate. The options have their figures for today's traffic.
type Outlook struct {
	// PerYear is the compound growth of the traffic in a year, such as 0.5 for 50%.
	PerYear float64

	// Years is how far ahead the chart looks.
	Years float64

	// Counts has an option for each partition count to draw, each with one consumer for every partition. The first is required,
	// and is the count that the title is about. Up to two neighbouring counts may follow for comparison.
	Counts []Option

	// Group is today's or the recommended consumer group, if that differs from the group of Counts[0], and otherwise nil. It is
	// drawn as a dashed line, and its Noun names it, as in "today's 8 consumers".
	Group *Option

	// Schedule has the groups that follow each other in a plan, the first of which is Group. The dashed line then shows them all.
	Schedule []plan.Stage
}

// after returns the utilisation of an option after some months.
func (o Outlook) after(option Option, months float64) float64 {
	factor, from := math.Pow(1+o.PerYear, months/12), document.Point{X: 1, Y: option.Utilisation}
	for _, to := range option.Course {
		if factor < to.X {
			return from.Y + (to.Y-from.Y)*(factor-from.X)/(to.X-from.X)
		}
		from = to
	}
	return from.Y * factor / from.X
}

// monthsWithin returns how long an option stays within a target. That is negative if it is above the target today, and
// infinite if it stays within it for the whole outlook.
func (o Outlook) monthsWithin(option Option, target float64) float64 {
	switch {
	case document.ToneOf(option.Utilisation, target) != document.Fine:
		return -1
	case document.ToneOf(o.after(option, 12*o.Years), target) == document.Fine:
		return math.Inf(1)
	}
	factor := target / option.Utilisation
	if last := len(option.Course) - 1; last > 0 {
		factor = option.Course[last].X
	}
	return max(0, 12*math.Log(factor)/math.Log(1+o.PerYear))
}

// Growth returns the chart [Growth]: the utilisation of the busiest consumer over the coming months, with a mark where each
// line reaches the target. The field c.PeakRate must be today's rate, and not the rate after the growth.
func (c *Charts) Growth(o Outlook) *document.Chart {
	first := o.Counts[0]
	growth := fmt.Sprintf("Peak: %s%s today, growing by %s a year.", c.PeakRate.InWords(), c.assumed(finding.PeakRate), units.FormatPercent(o.PerYear))
	assumedCount := ""
	if c.assumed(finding.Partitions) != "" {
		assumedCount = units.Plural(first.Partitions, "partition") + " today (assumed)."
	}
	chart := c.newChart(Growth, c.growthTitle(o), c.traffic(), growth, assumedCount, c.capacity(o.Counts...), calculated)
	chart.Limit = c.target()
	chart.X = document.Axis{Label: "months from now", Unit: units.KindCount, TicksAt: monthTicks(12 * o.Years)}
	for i, count := range o.Counts {
		colour := document.Silver
		if i == 0 {
			colour = cmp.Or(count.Colour, document.Charcoal)
		}
		name := units.Plural(count.Partitions, "partition")
		if o.Group != nil { // Otherwise fewer partitions would seem to outlast that group's.
			name += ", " + units.Plural(count.Consumers, "consumer")
		}
		c.addGrowthLine(chart, o, count, document.Line{Name: name, Colour: colour})
	}
	chart.Lines[0].Tone = document.Recommended
	if o.monthsWithin(first, c.target()) < 0 {
		today := chart.Lines[0].Points[0]
		chart.Marks = append(chart.Marks, document.Mark{Name: "today: " + c.percent(today.Y), Point: today, Colour: chart.Lines[0].Colour})
	}
	note := fmt.Sprintf("With %s. %s", first.line(), c.groupAlong(curve{{Option: first}}))
	if g := o.Group; g != nil {
		name := fmt.Sprintf("%s on %s", g.Noun, units.Plural(g.Partitions, "partition"))
		line := document.Line{Name: name, Colour: cmp.Or(g.Colour, document.Charcoal), Dashed: true}
		if len(o.Schedule) > 1 {
			line.Name = "the plan's schedule on " + units.Plural(g.Partitions, "partition")
			addSchedule(chart, o, line)
		} else {
			c.addGrowthLine(chart, o, *g, line)
		}
		note = fmt.Sprintf("With %s. On the solid lines, each partition has its own consumer.", first.line())
		if first.Threads > 1 {
			note = fmt.Sprintf("With %s. On the solid lines, each partition has its own consumer with %d threads.", first.line(), first.Threads)
		}
		if g.Threads != first.Threads && len(o.Schedule) < 2 {
			note += fmt.Sprintf(" On the dashed line, a consumer has %s.", units.Plural(g.Threads, "thread"))
		}
	}
	addNotes(chart, append([]string{strings.TrimSpace(note)}, c.doubts(o.Counts)...)...)

	highest := 0.0
	for _, line := range chart.Lines {
		highest = max(highest, line.Points[0].Y, line.Points[len(line.Points)-1].Y)
	}
	chart.Y = c.busiestAxis(highest)
	const top = 1.4 // What happens far above the capacity matters less than when the target is reached.
	if first.Utilisation <= 1 && !slices.ContainsFunc(chart.Lines, func(l document.Line) bool { return l.Points[0].Y >= top }) {
		chart.Y = c.busiestAxis(top)
		chart.Y.Max = top
	}
	chart.Y.Label += " at the peak"
	return chart
}

func (c *Charts) addGrowthLine(chart *document.Chart, o Outlook, option Option, line document.Line) {
	const steps = 72 // A line then looks smooth, and has no markers.
	for i := range steps + 1 {
		months := 12 * o.Years * float64(i) / steps
		line.Points = append(line.Points, document.Point{X: months, Y: o.after(option, months)})
	}
	chart.Lines = append(chart.Lines, line)
	if months := o.monthsWithin(option, c.target()); months >= 0 && !math.IsInf(months, 1) {
		chart.Marks = append(chart.Marks, document.Mark{
			Name: "after " + wholeMonths(months), Point: document.Point{X: months, Y: c.target()}, Colour: line.Colour,
		})
	}
}

// addSchedule draws a line that drops whenever the group grows, with a mark that names each group.
func addSchedule(chart *document.Chart, o Outlook, line document.Line) {
	const steps = 24 // for each stage, which then looks smooth
	var before string
	for _, st := range o.Schedule {
		from, months := 12*st.FromYears, 12*math.Log(st.LastRate/st.Rate)/math.Log1p(o.PerYear)
		for i := range steps + 1 {
			part := float64(i) / steps * (1 - 1e-6) // A line is drawn in the order of X, so a stage must end before the next starts.
			load := st.Utilisation * math.Pow(st.LastUtilisation/st.Utilisation, part)
			line.Points = append(line.Points, document.Point{X: min(from+part*months, 12*o.Years), Y: load})
		}
		name := units.Plural(st.Consumers, "consumer")
		if st.Threads > 1 {
			name = fmt.Sprintf("%s × %d threads", name, st.Threads)
		}
		if name != before {
			chart.Marks = append(chart.Marks, document.Mark{Name: name, Point: document.Point{X: from, Y: st.Utilisation}, Colour: line.Colour})
		}
		before = name
	}
	chart.Lines = append(chart.Lines, line)
}

// wholeMonths rounds to the nearest month, which is where a reader sees the mark.
func wholeMonths(months float64) string {
	if months < 1 {
		return "less than a month"
	}
	return units.Plural(int(math.Round(months)), "month")
}

func monthTicks(months float64) (ticks []float64) {
	const most = 10
	for _, step := range []float64{1, 3, 6, 12, 24, 60, 120} {
		if months <= most*step {
			for month := 0.0; month <= months; month += step {
				ticks = append(ticks, month)
			}
			break
		}
	}
	return ticks
}

func (c *Charts) growthTitle(o Outlook) string {
	first := o.Counts[0]
	count := units.Plural(first.Partitions, "partition")
	if !first.Hashes { // The count would not last as long with plain key hashing.
		count = first.Noun + " on " + count
	}
	lasts := o.monthsWithin(first, c.target())
	if lasts < 0 {
		return firstThatFits(
			fmt.Sprintf("With %s, the busiest %s is above %s already, at %s", count, c.worker(), c.theTarget(), c.percent(first.Utilisation)),
			fmt.Sprintf("With %s, %s is missed already, at %s", count, c.theTarget(), c.percent(first.Utilisation)))
	}
	period := wholeMonths(lasts)
	if math.IsInf(lasts, 1) {
		period = "more than " + wholeMonths(12*o.Years)
	}
	plain := fmt.Sprintf("With %s, %s holds for %s", count, c.theTarget(), period)
	if o.Group == nil {
		return plain
	}
	plural := first.Hashes && first.Partitions > 1 // Only such a count can be the subject of "last".
	change := "must grow"
	if len(o.Schedule) > 1 && o.Schedule[1].Threads > o.Schedule[0].Threads {
		change = "needs more threads"
	}
	switch group := o.monthsWithin(*o.Group, c.target()); {
	case group < 0 && plural:
		return fmt.Sprintf("%s last for %s, but the group is too small already", count, period)
	case group < 0:
		return fmt.Sprintf("With %s, the group is too small already", count)
	case group < lasts && plural:
		return firstThatFits(
			fmt.Sprintf("%s last for %s, but the group %s after %s", count, period, change, wholeMonths(group)),
			fmt.Sprintf("With %s, the group %s after %s", count, change, wholeMonths(group)))
	case group < lasts:
		return fmt.Sprintf("With %s, the group %s after %s", count, change, wholeMonths(group))
	}
	return plain
}

// Timeline returns the chart [Timeline]: a heat map of the load of each partition or consumer over time, in which the hottest
// spots are labelled with their keys. [bench.Timeline] returns t. The option describes the strategy, the topic and the group
// for which t was calculated.
func (c *Charts) Timeline(t *metrics.Timeline, o Option) *document.Chart {
	row := "consumer"
	if c.rowsArePartitions(t, o) {
		row = "partition"
	}
	chart := c.newChart(Timeline, c.timelineTitle(t, row), c.setup(calculated, o)...)
	chart.Limit = c.target()
	chart.X = document.Axis{Label: "time (UTC), from " + t.Start.UTC().Format(time.DateOnly)}
	if t.Start.IsZero() {
		chart.X.Label = "time"
	}
	chart.Y = document.Axis{Label: row, Unit: units.KindCount}
	chart.Timeline = &document.Timeline{Start: t.Start, Step: t.Step, Spots: c.hotSpots(t)}
	for _, cells := range t.Cells {
		var values []float64
		for _, cell := range cells {
			values = append(values, cell.Utilisation)
		}
		chart.Timeline.Values = append(chart.Timeline.Values, values)
	}
	window := units.FormatSeconds(t.Window.Seconds())
	addNotes(chart,
		fmt.Sprintf("Colour: the load with %s, as a share of one consumer's capacity.", o.Noun),
		fmt.Sprintf("The load is a moving average over the last %s, and a cell shows its highest value.", window))
	return chart
}

// rowsArePartitions reports whether each consumer has one thread and the partition with its own number.
func (c *Charts) rowsArePartitions(t *metrics.Timeline, o Option) bool {
	for consumer, partitions := range t.Partitions {
		if !slices.Equal(partitions, []int{consumer}) {
			return false
		}
	}
	return o.Threads <= 1
}

// hotSpots returns the worst cell of each key on each row that the title counts, the worst first. Without any such row, it
// returns the hottest cell.
func (c *Charts) hotSpots(t *metrics.Timeline) []document.Spot {
	const most = 6 // More labels would hide the map.
	type hotCell struct {
		document.Spot
		metrics.TimelineCell
	}
	var cells []hotCell
	for row := range t.Cells {
		for column, cell := range t.Cells[row] {
			if !math.IsNaN(cell.Utilisation) {
				cells = append(cells, hotCell{document.Spot{Row: row, Column: column}, cell})
			}
		}
	}
	slices.SortStableFunc(cells, func(a, b hotCell) int { return cmp.Compare(b.Utilisation, a.Utilisation) })
	var spots []document.Spot
	named := map[string]bool{}
	for _, cell := range cells {
		tone := document.ToneOf(cell.Utilisation, c.target())
		if len(spots) == most || len(spots) > 0 && (tone == document.Fine || tone != document.ToneOf(cells[0].Utilisation, c.target())) {
			break
		}
		key := ""
		const notable = 0.25 // A key with less of a load does not explain it.
		if !cell.Key.IsZero() && cell.KeyUtilisation >= notable*cell.Utilisation {
			key = wording.TheKey(cell.Key)
		}
		if id := fmt.Sprint(cell.Row, " ", key); !named[id] {
			named[id] = true
			cell.Label = c.percent(cell.Utilisation) + " load"
			if key != "" && cell.KeyUtilisation > cell.Utilisation/2 {
				cell.Label = fmt.Sprintf("%s, mostly from %s", cell.Label, key)
			} else if key != "" {
				cell.Label = fmt.Sprintf("%s, partly from %s", cell.Label, key)
			}
			spots = append(spots, cell.Spot)
		}
	}
	return spots
}

func (c *Charts) timelineTitle(t *metrics.Timeline, row string) string {
	highest, hottest := 0.0, 0
	for i, cells := range t.Cells {
		for _, cell := range cells {
			if cell.Utilisation > highest {
				highest, hottest = cell.Utilisation, i
			}
		}
	}
	level, state := 1.0, "overloaded"
	switch document.ToneOf(highest, c.target()) {
	case document.Fine:
		return fmt.Sprintf("No %s exceeds %s at any time: the highest load is %s", row, c.theTarget(), c.percent(highest))
	case document.AtRisk:
		level, state = c.target(), "above the target"
	}
	isHot := func(cell metrics.TimelineCell) bool { return cell.Utilisation > level }
	hot := len(where(t.Cells, func(cells []metrics.TimelineCell) bool { return slices.ContainsFunc(cells, isHot) }))
	if hot == 1 {
		return fmt.Sprintf("Only %s %d is ever %s, at up to %s", row, hottest, state, c.percent(highest))
	}
	for column, worst := range t.Cells[hottest] { // Is any other row hot while the hottest is not?
		if !isHot(worst) && slices.ContainsFunc(t.Cells, func(cells []metrics.TimelineCell) bool { return isHot(cells[column]) }) {
			return fmt.Sprintf("The hot spot moves: %s of %s are %s at some time", units.FormatCount(int64(hot)), units.Plural(len(t.Cells), row), state)
		}
	}
	return fmt.Sprintf("%s of %s are %s together, and %s %d is the worst, at %s", units.FormatCount(int64(hot)),
		units.Plural(len(t.Cells), row), state, row, hottest, c.percent(highest))
}
