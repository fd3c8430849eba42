package reports

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports/document"
	"github.com/keyspread/keyspread/reports/wording"
)

// This file has the charts in which one setting varies: partitions, salts, skew and any other sweep.

// A Point is an option at one value of the setting that a chart varies. Points with the same [Option.Line] are joined into a
// line, and may be given in any order. The title of the chart describes the line of the first point.
type Point struct {
	// X is the value of the setting, such as the number of salts.
	X float64

	// Option has the figures at that value.
	Option
}

// A curve is the points of one line, from left to right.
type curve []Point

// maxLines is the number of lines in a panel that can be told apart.
const maxLines = 4

// curvesOf returns at most so many curves, and a note if there are more.
func curvesOf(points []Point, most int) (curves []curve, note string) {
	for _, group := range groupsBy(points, Point.line) {
		slices.SortStableFunc(group, func(a, b Point) int { return cmp.Compare(a.X, b.X) })
		curves = append(curves, distinctBy(group, func(p Point) float64 { return p.X }))
	}
	if len(curves) > most {
		return curves[:most], fmt.Sprintf("Only the first %d of %d lines are shown.", most, len(curves))
	}
	return curves, ""
}

func (c curve) last() Point { return c[len(c)-1] }

// firstMeeting returns the index of the first point that meets a target, or -1.
func (c curve) firstMeeting(target float64) int {
	return slices.IndexFunc(c, func(p Point) bool { return p.meets(target) })
}

// line draws one figure of the points that have it.
func (c curve) line(name string, figure func(Option) float64) document.Line {
	line := document.Line{Name: name, Colour: c[0].Colour}
	for _, p := range c {
		if y := figure(p.Option); !math.IsNaN(y) {
			line.Points = append(line.Points, document.Point{X: p.X, Y: y})
		}
	}
	return line
}

func optionsOf(curves ...curve) (options []Option) {
	for _, p := range slices.Concat(curves...) {
		options = append(options, p.Option)
	}
	return options
}

// balance draws the busiest consumer for each curve, with its range. The first curves, up to the given number, have a value
// at each point, and the others only at their end.
func (c *Charts) balance(x document.Axis, curves []curve, labelled int) *document.Chart {
	chart := &document.Chart{Title: "Balance", X: x, Limit: c.target()}
	highest := 0.0
	for i, points := range curves {
		line := points.line(points[0].line(), func(o Option) float64 { return o.Utilisation })
		for j, p := range points {
			highest = max(highest, p.Utilisation, p.Range[1])
			line.Ranges = append(line.Ranges, p.Range)
			label := c.percent(p.Utilisation)
			if repeats := j > 0 && label == c.percent(points[j-1].Utilisation); repeats || i >= labelled {
				label = ""
			}
			line.Labels = append(line.Labels, label)
		}
		if i >= labelled {
			line.Name += ": " + c.percent(points.last().Utilisation)
		}
		chart.Lines = append(chart.Lines, line)
	}
	dashRepeats(chart.Lines)
	chart.Y = c.busiestAxis(highest)
	return chart
}

// dashRepeats dashes a line whose colour an earlier one has.
func dashRepeats(lines []document.Line) {
	for i, line := range lines {
		lines[i].Dashed = line.Colour != 0 && slices.ContainsFunc(lines[:i], func(l document.Line) bool { return l.Colour == line.Colour })
	}
}

// orderingLoss draws the records without an order guarantee for each curve. A single curve also gets those that were out of order.
func (c *Charts) orderingLoss(x document.Axis, curves []curve) *document.Chart {
	chart := &document.Chart{Title: "Ordering loss", X: x, Y: shareAxis("records with no order guarantee")}
	loss := func(o Option) float64 { return c.lossCell(o).Value }
	for _, points := range curves {
		chart.Lines = append(chart.Lines, points.line(points[0].line()+": "+c.lossCell(points.last().Option).Text, loss))
	}
	dashRepeats(chart.Lines)
	if last := curves[0].last(); len(curves) == 1 && last.OutOfOrder > 0 {
		observed := curves[0].line("actually out of order: "+units.FormatPercent(last.OutOfOrder), func(o Option) float64 { return o.OutOfOrder })
		observed.Dashed = true
		chart.Y.Label = "share of all records"
		chart.Lines[0].Name = "no order guarantee: " + c.lossCell(last.Option).Text
		chart.Lines = append(chart.Lines, observed)
	}
	return chart
}

// doubling returns the axis with a tick at each value of the points. It is logarithmic if the values are better spread that way.
func doubling(axis document.Axis, points []Point) document.Axis {
	for _, p := range points {
		axis.TicksAt = append(axis.TicksAt, p.X)
	}
	slices.Sort(axis.TicksAt)
	xs := slices.Compact(axis.TicksAt)
	axis.TicksAt = xs
	if len(xs) > 2 && xs[0] > 0 {
		low, middle, high := xs[0], xs[(len(xs)-1)/2], xs[len(xs)-1]
		place := float64((len(xs)-1)/2) / float64(len(xs)-1)
		axis.Log = math.Abs(math.Log(middle/low)/math.Log(high/low)-place) < math.Abs((middle-low)/(high-low)-place)
	}
	return axis
}

// Partitions returns the chart [Partitions]: the utilisation of the busiest consumer against the partition count, with a
// reference line for a perfect balance. There must be at least one option, and all must be for the same rate. Options with the
// same [Option.Line] are joined, and the first three lines are shown.
//
// Each mark labels a partition count, which is its X; its Y is ignored. See [Charts.TodayMark]. The marks may be nil.
func (c *Charts) Partitions(marks []document.Mark, options ...Option) *document.Chart {
	var points []Point
	for _, o := range options {
		points = append(points, Point{float64(o.Partitions), o})
	}
	curves, omitted := curvesOf(points, maxLines-1)
	first, shown := curves[0], optionsOf(curves...)
	chart := c.newChart(Partitions, c.partitionsTitle(first), c.traffic(), c.peak(), c.groupAlong(first), c.capacity(shown...), simulated)
	plot := c.balance(doubling(document.CountAxis("partition"), points), curves, 2)
	even := first.line("if the load were even", func(o Option) float64 { return o.Even })
	even.Reference, even.Colour = true, 0
	if c.groupDecides(first) {
		even.Name += ": " + c.percent(first.last().Even)
	}
	chart.X, chart.Y, chart.Limit, chart.Lines, chart.Cursors = plot.X, plot.Y, plot.Limit, append(plot.Lines, even), marks
	if c.keyDecides(first) {
		floor := document.Point{X: first[0].X, Y: c.LargestKeys[0].Utilisation}
		chart.Levels = []document.Mark{{Name: "the largest key alone: " + c.percent(floor.Y), Point: floor}}
	}
	addNotes(chart, append(c.doubts(shown), omitted)...)
	addNotes(chart, bandNote(shown), c.orderNote(curves))
	return chart
}

// TodayMark returns a mark for [Charts.Partitions] that labels the given count as "today". The label is "today (assumed)" if
// the partition count is among c.Assumptions.
func (c *Charts) TodayMark(partitions int) document.Mark {
	return document.Mark{Name: "today" + c.assumed(finding.Partitions), Point: document.Point{X: float64(partitions)}}
}

// orderNote keeps a low line from looking free. It is empty if every curve keeps the order.
func (c *Charts) orderNote(curves []curve) string {
	reordering := where(optionsOf(curves...), func(o Option) bool { return !o.keepsOrder() })
	if len(reordering) == 0 {
		return ""
	}
	if !slices.ContainsFunc(reordering, func(o Option) bool { return !o.AnyKey }) {
		return fmt.Sprintf("With %s, any %s can lose its order.", nounsOf(reordering, "or"), Entity(c.OrderedBy))
	}
	return fmt.Sprintf("With %s, some %ss lose their order.", nounsOf(reordering, "or"), Entity(c.OrderedBy))
}

// groupAlong is a sentence on the consumers for each count of a curve.
func (c *Charts) groupAlong(points curve) string {
	last := points.last()
	switch {
	case c.WriteLimit.PerSecond > 0:
		return ""
	case last.Consumers < last.Partitions || len(points) > 1 && last.Consumers == points[0].Consumers:
		return fmt.Sprintf("The group has %s.", last.group())
	case last.Threads > 1:
		return fmt.Sprintf("Each partition has its own consumer, with %d threads.", last.Threads)
	}
	return "Each partition has its own consumer."
}

// groupDecides reports whether a group of a fixed size is too small for the target, and is a larger problem than any key.
func (c *Charts) groupDecides(points curve) bool {
	last := points.last()
	keyIsWorse := c.keyDecides(points) && c.LargestKeys[0].Utilisation > last.Even
	return last.Even > c.target() && last.Consumers < last.Partitions && !keyIsWorse
}

// keyDecides reports whether the largest key alone keeps a curve above the target, on any count.
func (c *Charts) keyDecides(points curve) bool {
	tooLarge := len(c.LargestKeys) > 0 && c.LargestKeys[0].Utilisation > c.target()
	return tooLarge && points.last().keepsOrder() && points.last().HeldBack == 0 && c.WriteLimit.PerSecond == 0
}

func (c *Charts) partitionsTitle(points curve) string {
	last := points.last()
	// A larger count that misses the target would make a smaller one look like luck, which it is.
	enough := len(points)
	for enough > 0 && points[enough-1].meets(c.target()) {
		enough--
	}
	worker := "a consumer"
	if last.Threads > 1 {
		worker = "a thread"
	}
	if enough < len(points) {
		count := units.Plural(points[enough].Partitions, "partition")
		switch {
		case points[enough].Range[1] > c.target():
			return fmt.Sprintf("With %s, %s is met on %s, unless the keys hash badly", last.Noun, c.theTarget(), count)
		case enough == 0:
			return fmt.Sprintf("With %s, %s is met even on %s", last.Noun, c.theTarget(), count)
		}
		return fmt.Sprintf("With %s, %s is met on %s, but not on %s", last.Noun, c.theTarget(), count,
			units.FormatCount(int64(points[enough-1].Partitions)))
	}
	switch {
	case c.groupDecides(points):
		return fmt.Sprintf("More partitions alone are not enough: even load would take %s to %s", units.Plural(last.Consumers, "consumer"),
			c.percent(last.Even))
	case c.keyDecides(points):
		return fmt.Sprintf("More partitions alone are not enough: the largest key needs %s of %s", c.percent(c.LargestKeys[0].Utilisation), worker)
	}
	return fmt.Sprintf("With %s, even %s miss %s, at %s", last.Noun, units.Plural(last.Partitions, "partition"), c.theTarget(),
		c.percent(last.Utilisation))
}

// sweepChart draws balance and ordering loss side by side. If no order is lost anywhere, a note takes the place of that panel.
func (c *Charts) sweepChart(chart *document.Chart, x document.Axis, marks []document.Mark, curves []curve) *document.Chart {
	shown := optionsOf(curves...)
	chart.Panels = []*document.Chart{c.balance(x, curves, 1)}
	if slices.ContainsFunc(shown, func(o Option) bool { return !o.keepsOrder() }) {
		loss := c.orderingLoss(x, curves)
		chart.Panels = append(chart.Panels, loss)
		if len(loss.Lines) > len(curves) {
			addNotes(chart, "Actually out of order: the records that the simulation processed after a later record of their key.")
		}
	} else {
		addNotes(chart, fmt.Sprintf("There is no ordering loss: every %s stays in order.", Entity(c.OrderedBy)))
	}
	for _, panel := range chart.Panels {
		panel.Cursors = marks
	}
	addNotes(chart, c.doubts(shown)...)
	addNotes(chart, bandNote(shown))
	return chart
}

// Salts returns the chart [Salts]: the utilisation of the busiest consumer and the ordering loss against the number of salts,
// which is the X of each point. There must be at least one point; see [Comparison.SaltPoints]. The first four lines are shown.
// Each mark labels a value of X, and the marks may be nil.
func (c *Charts) Salts(marks []document.Mark, points ...Point) *document.Chart {
	curves, omitted := curvesOf(points, maxLines)
	chart := c.newChart(Salts, c.saltsTitle(curves), c.setup(simulated, optionsOf(curves...)...)...)
	x := doubling(document.Axis{Label: "salts per hot key", Unit: units.KindCount}, points)
	if x.TicksAt[0] == 1 {
		x.Label += " (1 is no salting)"
	}
	addNotes(chart, omitted)
	if keys := curves[0].last().Salted; keys != "" {
		addNotes(chart, fmt.Sprintf("Plain salts are the suffixes #0, #1 and so on for %s, and land wherever they hash.", keys))
	}
	c.sweepChart(chart, x, marks, curves)
	if enough := curves[0].firstMeeting(c.target()); enough >= 0 && !curves[0][enough].keepsOrder() { // The title is about this point.
		p, balance := curves[0][enough], chart.Panels[0]
		balance.Marks = []document.Mark{{Name: c.percent(p.Utilisation), Point: document.Point{X: p.X, Y: p.Utilisation}, Colour: p.Colour}}
		balance.Lines[0].Labels[enough] = ""
	}
	return chart
}

// SaltsBeside is like [Charts.Salts] for plain salts, and also shows an option whose salts are chosen to land on quiet
// partitions. Without that option, the chart would suggest that salting cannot do what other charts show it doing.
func (c *Charts) SaltsBeside(chosen Option, marks []document.Mark, points ...Point) *document.Chart {
	chart := c.Salts(marks, points...)
	load := c.percent(chosen.Utilisation)
	addNotes(chart, fmt.Sprintf("With salts that are chosen to land on quiet (lightly loaded) partitions, the busiest consumer is at %s.", load))
	if !chosen.meets(c.target()) || slices.ContainsFunc(points, func(p Point) bool { return p.meets(c.target()) }) {
		return chart
	}
	chart.Title = fmt.Sprintf("Plain salts miss %s, but salts that are chosen for quiet partitions reach %s", c.theTarget(), load)
	if chosen.Hindsight {
		chart.Title = fmt.Sprintf("Plain salts miss %s; chosen ones reach %s, if hot keys are known in advance", c.theTarget(), load)
	}
	balance := chart.Panels[0]
	balance.Lines[0].Name = "plain salts"
	balance.Levels = []document.Mark{{Name: "chosen salts: " + load, Point: document.Point{X: balance.X.TicksAt[0], Y: chosen.Utilisation}}}
	return chart
}

// saltsTitle names the kind and the number of the salts, because other charts have other loads for other salts.
func (c *Charts) saltsTitle(curves []curve) string {
	points := curves[0]
	enough := points.firstMeeting(c.target())
	hashingIsEnough := slices.ContainsFunc(optionsOf(curves...), func(o Option) bool { return o.Hashes && o.meets(c.target()) })
	if hashingIsEnough || enough >= 0 && points[enough].keepsOrder() {
		return fmt.Sprintf("%s is met without salting, which would only cost order", wording.Capitalise(c.theTarget()))
	}
	kind := "chosen salt"
	if points.last().Salted != "" {
		kind = "plain salt"
	}
	if enough < 0 {
		best := slices.MinFunc(points, func(a, b Point) int { return byUtilisation(a.Option, b.Option) })
		return fmt.Sprintf("Up to %s miss %s: at best, with %s, the busiest consumer is at %s", units.Plural(int(points.last().X), kind),
			c.theTarget(), units.FormatCount(int64(best.X)), c.percent(best.Utilisation))
	}
	p := points[enough]
	salts, loss := units.Plural(int(p.X), kind), units.FormatPercent(p.OrderingLoss)
	switch {
	case p.Hindsight:
		return fmt.Sprintf("If hot keys were known in advance, it would take %s to reach %s", salts, c.theTarget())
	case p.Range[1] > c.target(): // Unlucky keys would need more.
		return fmt.Sprintf("%s typically reach %s; %s of the records lose their order guarantee", salts, c.theTarget(), loss)
	}
	return fmt.Sprintf("%s reach %s, and %s of the records lose their order guarantee", salts, c.theTarget(), loss)
}

// Skew returns the chart [Skew]: the utilisation of the busiest consumer and the ordering loss against the share of the largest
// key or tenant. The noun says which of those it is, and is "key" or "tenant".
//
// The X of each point is that share, from 0 to 1. There must be at least one point, and all must have the same total rate. Each
// mark labels a value of X, and the marks may be nil.
func (c *Charts) Skew(noun string, marks []document.Mark, points ...Point) *document.Chart {
	curves, omitted := curvesOf(points, maxLines)
	shown := optionsOf(curves...)
	title, overload := c.skewTitle(noun, curves[0])
	chart := c.newChart(Skew, title, c.skewedTraffic(noun, curves[0].last()), c.peak(), c.topic(shown...), c.capacity(shown...), simulated)
	addNotes(chart, omitted)
	if noun == "tenant" && c.HotKeys == 0 && !c.keysAreTenants() {
		addNotes(chart, "A tenant's many keys spread over all partitions. What matters is the total rate, which does not change here.")
	}
	if slices.ContainsFunc(shown, func(o Option) bool { return o.Salted != shown[len(shown)-1].Salted && o.Salted != "" }) {
		addNotes(chart, "At each share, the keys that are then hot get salts, so their number changes along the line.")
	}
	if c.WindowSeconds > 0 {
		addNotes(chart, fmt.Sprintf("The share is that of the %s's busiest time. Ordering loss is a share of the whole input, and so changes less.", noun))
	}
	c.sweepChart(chart, shareAxis(fmt.Sprintf("the largest %s's share of the traffic", noun)), marks, curves)
	if overload != nil {
		chart.Panels[0].Marks = []document.Mark{*overload}
		chart.Panels[0].Lines[0].Labels = nil // They would compete with the mark.
		chart.Panels[0].Lines[0].Name += ": " + c.percent(curves[0].last().Utilisation)
	}
	return chart
}

// skewedTraffic says what the other keys or tenants send at one point, because several large ones are worse than one.
func (c *Charts) skewedTraffic(noun string, p Point) string {
	second := p.SecondKey
	if noun == "tenant" {
		second = p.SecondTenant
	}
	constant := c.keyCount() + ", at a constant total rate."
	if !c.GeneratedKeys || second == 0 {
		return constant
	}
	return fmt.Sprintf("%s If the largest %s sends %s of the traffic, the second is assumed to send %s.", constant, noun, units.FormatPercent(p.X),
		units.FormatPercent(second))
}

// skewTitle also returns the point at which the line reaches the capacity, if it does so between two of its points.
func (c *Charts) skewTitle(noun string, points curve) (string, *document.Mark) {
	name := points[0].Noun
	i := slices.IndexFunc(points, func(p Point) bool { return p.Utilisation > 1 })
	switch i {
	case -1:
		highest := units.FormatPercent(points.last().X)
		return firstThatFits(
			fmt.Sprintf("With %s, nothing is overloaded, even if the largest %s sends %s of the traffic", name, noun, highest),
			fmt.Sprintf("With %s, even a %s with %s of the traffic causes no overload", name, noun, highest)), nil
	case 0:
		if points[0].Even > 1 {
			return fmt.Sprintf("The group is too small for this rate, whatever the largest %s sends", noun), nil
		}
		first, last := points[0], points.last()
		return firstThatFits(
			fmt.Sprintf("With %s, the highest load goes from %s to %s as the largest %s grows", name, c.percent(first.Utilisation),
				c.percent(last.Utilisation), noun),
			fmt.Sprintf("With %s, a consumer is overloaded at every share", name)), nil
	}
	a, b := points[i-1], points[i]
	share := a.X + (b.X-a.X)*(1-a.Utilisation)/(b.Utilisation-a.Utilisation)
	about := units.FormatLimit(units.Round(share, 2))
	mark := &document.Mark{Name: "overloaded from " + about, Point: document.Point{X: share, Y: 1}, Tone: document.Overloaded}
	return firstThatFits(
		fmt.Sprintf("With %s, overload starts when the largest %s sends about %s of the traffic", name, noun, about),
		fmt.Sprintf("With %s, a %s with %s of the traffic causes an overload", name, noun, about)), mark
}

// Sweep returns the chart [Sweep], which is like [Charts.Salts] for any other setting. The axis x has the name and the unit of
// that setting. There must be at least one point.
//
// If the setting changes a fact that the subtitle states, such as the peak rate, set that field of c to zero first.
func (c *Charts) Sweep(x document.Axis, marks []document.Mark, points ...Point) *document.Chart {
	curves, omitted := curvesOf(points, maxLines)
	first, last := curves[0][0], curves[0].last()
	from, to := c.percent(first.Utilisation), c.percent(last.Utilisation)
	low, high := x.Unit.Format(first.X), x.Unit.Format(last.X)
	title := firstThatFits(
		fmt.Sprintf("With %s, the busiest consumer goes from %s to %s (%s: %s to %s)", first.Noun, from, to, x.Label, low, high),
		fmt.Sprintf("With %s, the highest load goes from %s to %s (%s: %s to %s)", first.Noun, from, to, x.Label, low, high),
		fmt.Sprintf("With %s, the highest load goes from %s to %s", first.Noun, from, to))
	chart := c.newChart(Sweep, title, c.setup(simulated, optionsOf(curves...)...)...)
	addNotes(chart, omitted)
	return c.sweepChart(chart, doubling(x, points), marks, curves)
}
