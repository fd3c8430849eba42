package figures

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports/document"
)

const (
	maxPanels  = 4 // side by side on a slide
	markRadius = 5.5
	// With more lines in a panel, or more references, direct labels would be a pile. They get a legend.
	maxLabelled, maxReferences = 4, 3
)

// A linePanel is a line chart or a scatter plot, alone or beside others.
type linePanel struct {
	*document.Chart
	series []series
	marks  []document.Mark
	legend bool // A legend names the series.
	frame
}

// A rule is a labelled horizontal line.
type rule struct {
	value float64
	name  string
	line  draw.LineStyle
	style style
}

// limitRules returns the lines for capacity and for the target, or none if there is no limit.
func limitRules(limit float64) (rules []rule) {
	if limit > 0 {
		rules = append(rules, rule{1, "capacity", capacityLine, axisStyle.in(red)})
	}
	if limit > 0 && limit < 1 {
		rules = append(rules, rule{limit, targetLabel(limit), targetLine, axisStyle})
	}
	return rules
}

// lineCharts draws line charts side by side on a slide, and otherwise below each other.
func (c *canvas) lineCharts(charts []*document.Chart) error {
	var panels []*linePanel
	var colours palette
	for _, chart := range charts {
		p, err := c.newLinePanel(chart, &colours)
		if err != nil {
			return err
		}
		panels = append(panels, p)
	}
	c.lineLegend(panels)
	columns := 1
	if c.slide {
		columns = ceilDiv(len(panels), ceilDiv(len(panels), maxPanels))
	}
	for row := range slices.Chunk(panels, columns) {
		c.lineRow(row, (c.Size().X+panelGap)/vg.Length(columns)-panelGap)
	}
	return nil
}

func (c *canvas) newLinePanel(chart *document.Chart, colours *palette) (*linePanel, error) {
	p := &linePanel{Chart: chart, marks: truncate(c, chart.Marks, maxLines)}
	for _, line := range truncate(c, chart.Lines, maxLines) {
		s, err := colours.series(chart, line)
		if err != nil {
			return nil, err
		}
		if len(s.points) > 0 {
			p.series = append(p.series, s)
		}
	}
	if len(p.series)+len(p.marks) == 0 {
		return nil, errNoData
	}
	var err error
	for _, m := range p.marks {
		err = cmp.Or(err, checkPoint(chart, m.Point))
	}
	for _, level := range chart.Levels {
		err = cmp.Or(err, checkValues(chart.Y, level.Y))
	}
	for _, cursor := range chart.Cursors {
		err = cmp.Or(err, checkValues(chart.X, cursor.X))
	}
	return p, err
}

// lineLegend draws one legend for all panels that have too many lines for direct labels.
func (c *canvas) lineLegend(panels []*linePanel) {
	var entries []legendEntry
	for _, p := range panels {
		references := 0
		for _, s := range p.series {
			if s.passive {
				references++
			}
		}
		p.legend = references > maxReferences || len(p.series)-references > maxLabelled || !c.slide && !c.marginHolds(p)
		for _, s := range p.series {
			name := c.escape(s.name)
			if c.slide { // A slide has no height to spare for a second line.
				name = labelStyle.fit(name, c.Size().X/2-3*panelGap)
			}
			if p.legend && !slices.ContainsFunc(entries, func(e legendEntry) bool { return e.label == name }) {
				entries = append(entries, legendEntry{name, s.line})
			}
		}
	}
	c.legend(entries...)
}

// marginHolds reports whether the names of all series and rules fit beside a plot that is not on a slide.
func (c *canvas) marginHolds(p *linePanel) bool {
	var height vg.Length
	for _, s := range p.series {
		height += c.marginText(s.name, s.nameStyle(), maxMarginLines).height()
	}
	for _, r := range p.rules() {
		height += c.marginText(r.name, r.style, maxMarginLines).height()
	}
	const filled = 0.8 // In a fuller margin, the names would be far from their lines.
	return height <= filled*c.plotHeight(0)
}

// lineRow draws panels of the given width, whose plots are level.
func (c *canvas) lineRow(panels []*linePanel, width vg.Length) {
	const maxHeading, maxAxisLabel = 3, 2
	var headings, labels []block
	var above, below vg.Length
	for i, p := range panels {
		headings = append(headings, c.block(p.heading(), labelStyle, width, maxHeading))
		labels = append(labels, c.block(p.X.Caption(), axisStyle, width, maxAxisLabel))
		above = max(above, headings[i].height())
		below = max(below, axisHeight(labels[i]))
	}
	c.Max.Y -= captionGap + above + sectionGap
	top, bottom := c.Max.Y, c.Max.Y-c.plotHeight(below)
	for i, p := range panels {
		part := *c
		part.Min.X += vg.Length(i) * (width + panelGap)
		part.Max.X = part.Min.X + width
		c.put(headings[i], part.Min.X, top+sectionGap+headings[i].height(), draw.XLeft)
		part.linePlot(p, bottom, top)
		part.xLabel(p.frame, labels[i])
	}
	c.Max.Y = bottom - below
}

func (p *linePanel) heading() string {
	if p.Title == "" || p.Y.Label == "" {
		return p.Title + p.Y.Caption()
	}
	return p.Title + ": " + p.Y.Caption()
}

func (p *linePanel) rules() []rule {
	rules := limitRules(p.Limit)
	for _, level := range p.Levels {
		line, style := levelLine, axisStyle.in(purple)
		if level.Colour != 0 || level.Tone != "" {
			paint := paintOf(level.Colour, level.Tone)
			line.Color, style.colour = paint.fill, paint.ink
		}
		rules = append(rules, rule{level.Y, level.Name, line, style})
	}
	return slices.DeleteFunc(rules, func(r rule) bool { return p.Y.Max > 0 && r.value > p.Y.Max })
}

// values returns all that each axis must show.
func (p *linePanel) values() (xs, ys []float64) {
	for _, s := range p.series {
		for _, point := range s.points {
			xs, ys = append(xs, point.X), append(ys, point.Y)
			if point.high > 0 {
				ys = append(ys, point.low, point.high)
			}
		}
	}
	for _, m := range p.marks {
		xs, ys = append(xs, m.X), append(ys, m.Y)
	}
	for _, cursor := range p.Cursors {
		xs = append(xs, cursor.X)
	}
	for _, r := range p.rules() {
		ys = append(ys, r.value)
	}
	return xs, ys
}

func (p *linePanel) yScale(values []float64, bottom, top vg.Length) scale {
	low, high := slices.Min(values), slices.Max(values)
	var s scale
	switch {
	case p.Y.Log:
		margin := max(1.2, math.Pow(high/low, 0.06))
		s = scale{low: low / margin, high: high * margin, log: true, start: bottom, end: top}
	case p.Y.Unit == units.KindShare && p.Limit == 0 && high <= 1: // The room must not suggest a share above 100%.
		s = fromZero(p.Y.Unit, min(1, high*spareScale), bottom, top)
	default:
		s = fromZero(p.Y.Unit, high*spareScale, bottom, top)
	}
	if p.Y.Max > s.low {
		s.high = p.Y.Max
	}
	return s
}

// xScale returns a scale without its positions.
func (p *linePanel) xScale(values []float64) scale {
	const nearZero = 0.15 // An axis that starts just short of zero would mislead.
	s := scale{low: slices.Min(values), high: slices.Max(values), log: p.X.Log}
	switch {
	case s.log && s.low == s.high:
		s.low, s.high = s.low/2, s.high*2
	case s.log:
	case s.high < smallest:
		s.low, s.high = 0, 1
	case s.low == s.high:
		s.low, s.high = 0, 2*s.high
	case len(p.series) == 0 || s.low < nearZero*s.high && p.X.TicksAt == nil:
		s.low = 0
	}
	reach := (s.high - s.low) / 20 // A tick just beyond the data is worth a slightly longer axis.
	for _, tick := range p.X.TicksAt {
		if !s.log && tick >= s.low-reach && tick <= s.high+reach {
			s.low, s.high = min(s.low, tick), max(s.high, tick)
		}
	}
	return s
}

// linePlot draws a panel across the free area.
func (c *canvas) linePlot(p *linePanel, bottom, top vg.Length) {
	xs, ys := p.values()
	p.x, p.y = p.xScale(xs), p.yScale(ys, bottom, top)
	ticks := p.y.ticks(p.Y, yTickSpacing)
	p.x.start, p.x.end = c.Min.X+ticksWidth(ticks), c.Max.X // The margin is not known yet.
	labels := c.marginLabels(p)
	p.Rectangle = rectangle(p.x.start, bottom, c.Max.X-max(marginWidth(labels), marginGap), top)
	var inset vg.Length // Markers stay clear of the edges.
	if len(p.series) == 0 || slices.ContainsFunc(p.series, func(s series) bool { return s.radius > 0 }) {
		inset = min(p.Size().X/24, 22)
	}
	p.x.start, p.x.end = p.Min.X+inset, p.Max.X-inset
	for i := range labels {
		labels[i].end.X = p.Max.X
	}

	c.gridLines(p.frame, ticks)
	c.yTicks(p.frame, ticks)
	c.xAxis(p.frame, p.x.xTicks(p.X))
	l := &labeller{canvas: c, area: p.Rectangle}
	c.lineData(p, l)
	c.margin(p.Rectangle, labels)
	c.hoverLines(p)
	c.labelPoints(p, l)
}

func (c *canvas) lineData(p *linePanel, l *labeller) {
	for _, s := range p.series {
		c.band(p.frame, s)
	}
	for _, cursor := range p.Cursors {
		ends := []vg.Point{{X: p.x.at(cursor.X), Y: p.Min.Y}, {X: p.x.at(cursor.X), Y: p.Max.Y}}
		c.StrokeLines(cursorLine, ends)
		l.avoid(ends...)
	}
	for _, r := range p.rules() {
		ends := []vg.Point{{X: p.Min.X, Y: p.y.at(r.value)}, {X: p.Max.X, Y: p.y.at(r.value)}}
		c.StrokeLines(r.line, ends)
		l.avoid(ends...)
	}
	c.trace(p.frame, p.series, l)
	for _, m := range p.visibleMarks() {
		c.dot(p.at(m.Point), markRadius+1.2, white)
		c.dot(p.at(m.Point), markRadius, paintOf(m.Colour, m.Tone).fill)
		l.solid = append(l.solid, around(p.at(m.Point), markRadius))
	}
}

func (p *linePanel) visibleMarks() []document.Mark {
	return slices.DeleteFunc(slices.Clone(p.marks), func(m document.Mark) bool { return m.Y > p.y.high })
}

// endsAtMargin reports whether a label in the margin would clearly belong to the series.
func (p *linePanel) endsAtMargin(s series) bool {
	const near = 0.04 // of the width
	return s.last().Y <= p.y.high && p.x.end-p.x.at(s.last().X) <= near*(p.x.end-p.x.start)
}

func (s series) nameStyle() style {
	style := labelStyle.in(s.paint.ink)
	style.bold = !s.passive
	return style
}

const maxMarginLines = 5

func (c *canvas) marginText(name string, style style, lines int) block {
	const widest = 175
	return c.balanced(name, style, min(widest, 0.29*c.Size().X), lines)
}

// marginLabels returns the names of the series and the rules, with the height at which each ends. They get as many lines as
// the height of the plot allows, so a long name can use what the short ones leave.
func (c *canvas) marginLabels(p *linePanel) (labels []marginLabel) {
	for lines := maxMarginLines; lines > 0; lines-- {
		labels = c.marginLabelsIn(p, lines)
		var height vg.Length
		for _, label := range labels {
			height += label.text.height() + marginLeading
		}
		if height <= p.y.end-p.y.start {
			break
		}
	}
	return labels
}

func (c *canvas) marginLabelsIn(p *linePanel, lines int) (labels []marginLabel) {
	add := func(name string, style style, value float64, firm bool) {
		if text := c.marginText(name, style, lines); len(text.lines) > 0 {
			labels = append(labels, marginLabel{text, vg.Point{Y: p.y.at(value)}, firm})
		}
	}
	for _, s := range p.series {
		if !p.legend && p.endsAtMargin(s) {
			add(s.name, s.nameStyle(), s.last().Y, false)
		}
	}
	for _, r := range p.rules() {
		add(r.name, r.style, r.value, true)
	}
	return labels
}

// labelPoints writes the labels within the plot. The most important come first, while there is still room.
func (c *canvas) labelPoints(p *linePanel, l *labeller) {
	text := func(s string, style style) block { return c.balanced(s, style, min(250, 0.7*p.Size().X), 3) }
	for _, s := range p.series {
		if !p.legend && !p.endsAtMargin(s) {
			l.label(text(s.name, s.nameStyle()), around(p.exit(s), markRadius), anywhere)
		}
	}
	marks := p.visibleMarks()
	for _, m := range marks {
		name := text(m.Name, labelStyle.in(paintOf(m.Colour, m.Tone).ink))
		if box, ok := l.label(name, around(p.at(m.Point), markRadius), anywhere); ok {
			c.hover(box, describePoint(p.Chart, m.Name, m.Point))
		}
		var here []string
		for _, other := range marks {
			if distance(p.at(m.Point), p.at(other.Point)) < 2*markRadius {
				here = append(here, describePoint(p.Chart, other.Name, other.Point))
			}
		}
		c.hover(around(p.at(m.Point), markRadius), here...)
	}
	for _, cursor := range p.Cursors {
		l.labelVertical(text(cursor.Name, axisStyle), p.x.at(cursor.X))
	}
	for _, reach := range []vg.Length{nearby, adjacent} {
		for _, s := range p.series {
			for i, point := range s.points {
				if point.label != "" && point.Y <= p.y.high && p.reachOf(s, i) == reach {
					l.label(text(point.label, smallStyle.in(s.paint.ink)), around(p.at(point.Point), s.radius), reach)
				}
			}
		}
	}
}

// reachOf returns how far the label of a point may move. The first, the last and the marked points matter most.
func (p *linePanel) reachOf(s series, i int) vg.Length {
	marked := slices.ContainsFunc(slices.Concat(p.marks, p.Cursors), func(m document.Mark) bool { return m.X == s.points[i].X })
	if i == 0 || i == len(s.points)-1 || marked {
		return nearby
	}
	return adjacent
}

// exit returns where a series ends, or last leaves the top of the plot.
func (p *linePanel) exit(s series) vg.Point {
	path := s.path(p.frame)
	i := len(path) - 1
	for i >= 0 && path[i].Y > p.Max.Y {
		i--
	}
	if i < 0 || i == len(path)-1 {
		return nearest(p.Rectangle, path[max(i, 0)])
	}
	step := path[i+1].Sub(path[i])
	return path[i].Add(step.Scale((p.Max.Y - path[i].Y) / step.Y))
}

// hoverLines divides the plot into vertical strips. Each names the highest point of every line within it.
func (c *canvas) hoverLines(p *linePanel) {
	count := min(60, 180/max(1, len(p.series)))
	width := p.Size().X / vg.Length(count)
	strips := map[int][]string{}
	for _, s := range p.series {
		highest := map[int]document.Point{}
		for _, point := range s.points {
			i := min(int((p.x.at(point.X)-p.Min.X)/width), count-1)
			if other, ok := highest[i]; !ok || point.Y > other.Y {
				highest[i] = point.Point
			}
		}
		for i, point := range highest {
			strips[i] = append(strips[i], describePoint(p.Chart, s.name, point))
		}
	}
	// A strip extends halfway to the next one that has points.
	left, used := p.Min.X, slices.Sorted(maps.Keys(strips))
	for n, i := range used {
		right := p.Max.X
		if n+1 < len(used) {
			right = p.Min.X + width*vg.Length(i+1+used[n+1])/2
		}
		c.hover(rectangle(left, p.Min.Y, right, p.Max.Y), strips[i]...)
		left = right
	}
}

func describePoint(chart *document.Chart, label string, p document.Point) string {
	y := quantity(chart.Y, p.Y)
	if chart.Limit > 0 && chart.Y.Unit == units.KindShare {
		y = strings.TrimSpace(chart.Y.Label + " " + units.FormatUtilisation(p.Y, chart.Limit))
	}
	return fmt.Sprintf("%s: %s at %s", shorten(label, 80), y, quantity(chart.X, p.X))
}
