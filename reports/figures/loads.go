package figures

import (
	"fmt"
	"slices"

	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports/document"
)

// The script html/whatif.js has the same rules for cut bars, and must change together with these constants.
const (
	cutAbove = 4.0 // With a higher utilisation on the scale, the lines for capacity and the target would merge.
	// The break of a cut bar is at this share of the scale, which is above all bars that are whole.
	breakAt, highestWhole = 0.9, 0.8
)

const (
	minBarWidth = 2.5 // A single hot bar must stand out. Where bars would be thinner, one stands for several.
	maxBarWidth = 70
	minHover    = 6  // the width of a hover region
	headroom    = 20 // above the plots, for the values of cut bars
)

// scaleEnd returns what a scale of utilisations must reach, and whether some of them lie beyond that.
func scaleEnd(values []float64) (end float64, cut bool) {
	end = 1
	for _, v := range values {
		if v <= cutAbove {
			end = max(end, v)
		} else {
			cut = true
		}
	}
	if cut { // A cut bar should look far too high, and not just above capacity.
		return max(2, end/highestWhole), true
	}
	return spareScale * end, false
}

// A loadChart is the measures that all panels of a chart share.
type loadChart struct {
	*document.Chart
	axis    document.Axis
	end     float64 // what the scale must reach
	cut     bool
	names   vg.Length // the width of the names of the figures
	left    vg.Length // of the first plot
	width   vg.Length // of each plot
	sideKey bool      // The label of the Y axis and the key stand to the left of the plots.
}

// A loadPlot is one panel with its place.
type loadPlot struct {
	*document.LoadPanel
	frame
	perBar int  // how many values a drawn bar stands for
	cuts   bool // Its values are utilisations, of which some are too high.
}

// loads draws the panels on one scale, with their figures below them.
func (c *canvas) loads(chart *document.Chart) error {
	const lineLabels, maxNames, minGutter = 84, 190, 165
	l, err := newLoadChart(chart)
	if err != nil {
		return err
	}
	for _, figure := range chart.LoadPanels[0].Figures {
		l.names = max(l.names, c.balanced(figure.Name, axisStyle, min(maxNames, 0.4*c.Size().X), 2).width()+sectionGap)
	}
	panels, columns := truncate(c, chart.LoadPanels, 4*maxPanels), 1
	l.left = c.Min.X + l.ticksWidth()
	if c.slide {
		columns = ceilDiv(len(panels), ceilDiv(len(panels), maxPanels))
		l.sideKey = l.names > 0
	}
	if l.sideKey {
		l.left = c.Min.X + max(l.names, minGutter)
	} else {
		c.loadKey(l)
	}
	l.width = (c.Max.X-lineLabels-l.left+panelGap)/vg.Length(columns) - panelGap
	l.fitScale()
	for row := range slices.Chunk(panels, columns) {
		c.loadRow(l, row, len(panels) <= columns)
		l.sideKey = false
	}
	return nil
}

func newLoadChart(chart *document.Chart) (*loadChart, error) {
	l := &loadChart{Chart: chart, axis: chart.Y}
	if chart.Limit > 0 || l.axis.Unit == "" {
		l.axis.Unit = units.KindShare
	}
	for _, panel := range chart.LoadPanels {
		if len(panel.Bars) == 0 {
			return nil, errNoData
		}
		if got, want := len(panel.Figures), len(chart.LoadPanels[0].Figures); got != want {
			return nil, fmt.Errorf("one panel has %d figures, and another has %d", want, got)
		}
		for _, bar := range panel.Bars {
			if err := checkValues(chart.Y, bar.Value, bar.Highlighted, panel.Even); err != nil {
				return nil, err
			}
		}
	}
	l.width = slideWidth // The real width depends on the ticks, and so on the scale.
	l.fitScale()
	return l, nil
}

// fitScale chooses the end of the scale for the bars that are drawn, without those that a higher one stands for.
func (l *loadChart) fitScale() {
	var values []float64
	var even float64
	for _, panel := range l.LoadPanels {
		p := l.place(panel, 0)
		for _, bar := range p.columns(p.perBar) {
			values = append(values, bar.Value)
		}
		even = max(even, panel.Even)
	}
	l.end = spareScale * max(even, slices.Max(values))
	if l.Limit > 0 {
		l.end, l.cut = scaleEnd(values)
	}
}

// ticksWidth returns the room for the ticks of a plot of any height.
func (l *loadChart) ticksWidth() vg.Length {
	return ticksWidth(fromZero(l.axis.Unit, l.end, 0, slideHeight).ticks(l.axis, yTickSpacing))
}

// loadKey writes the label of the Y axis, and says what the colours mean.
func (c *canvas) loadKey(l *loadChart) {
	label := c.block(l.Y.Caption(), axisStyle, c.Size().X, 5)
	c.put(label, c.Min.X, c.Max.Y, draw.XLeft)
	key := *c
	c.Max.Y -= label.height() + captionGap
	if label.width() < c.Size().X/2 && c.Size().X > slideWidth/2 {
		key.Min.X += label.width() + 2*panelGap
	} else {
		key.Max.Y = c.Max.Y - captionGap
	}
	if l.Highlight != "" {
		key.legend(swatch(l.Highlight, purple), swatch("other keys", silver))
		c.Max.Y = min(c.Max.Y, key.Max.Y)
	}
}

// loadRow draws panels side by side. If they are the only row, they fill the slide.
func (c *canvas) loadRow(l *loadChart, panels []*document.LoadPanel, only bool) {
	const furtherRows = 170
	plots := make([]loadPlot, len(panels))
	labels := make([]block, len(panels))
	var axis vg.Length
	for i, panel := range panels {
		plots[i] = l.place(panel, l.left+vg.Length(i)*(l.width+panelGap))
		labels[i] = c.balanced(plots[i].xCaption(), smallStyle, l.width+panelGap/2, 3)
		axis = max(axis, axisHeight(labels[i]))
	}
	numbered := slices.ContainsFunc(panels, func(p *document.LoadPanel) bool { return p.Numbered })
	var unused vg.Length // of the room for ticks
	if !numbered {
		unused = tickRow - wordGap
	}
	keyTop := c.Max.Y - captionGap
	c.loadHeadings(l, plots)
	table := c.figureTable(l, plots)
	height := c.plotHeight(axis - unused + table.height())
	if !only {
		height = furtherRows
	}
	y := fromZero(l.axis.Unit, l.end, c.Max.Y-height, c.Max.Y)
	if l.sideKey {
		side := *c
		side.Max = vg.Point{X: l.left - l.ticksWidth() - wordGap, Y: keyTop}
		side.loadKey(l)
	}
	for i := range plots {
		plots[i].y, plots[i].Min.Y, plots[i].Max.Y = y, y.start, y.end
	}
	c.Max.Y = y.start - axis + unused
	for i, p := range plots {
		c.loadPlot(l, p, i == 0, len(table) > 0)
		c.put(labels[i], middle(p.Rectangle).X, y.start-tickRow+unused, draw.XCenter)
	}
	c.loadRules(l, plots)
	c.reviewed(func() { c.writeFigures(table) })
	if !only {
		c.Max.Y -= sectionGap
	}
}

// place returns a plot with its horizontal measures.
func (l *loadChart) place(panel *document.LoadPanel, left vg.Length) loadPlot {
	n := len(panel.Bars)
	inset := max(wordGap, (l.width-vg.Length(n)*maxBarWidth)/2)
	p := loadPlot{LoadPanel: panel, cuts: l.cut, perBar: ceilDiv(n, int((l.width-2*inset)/minBarWidth))}
	p.Min.X, p.Max.X = left, left+l.width
	p.x = indexScale(ceilDiv(n, p.perBar)*p.perBar, p.Min.X+inset, p.Max.X-inset)
	return p
}

func (p loadPlot) xCaption() string {
	if p.perBar == 1 {
		return p.X
	}
	return fmt.Sprintf("%s (a bar is the highest of %d)", p.X, p.perBar)
}

// loadHeadings writes the name and the detail of each panel. All names have the same type, which is smaller if one is long.
func (c *canvas) loadHeadings(l *loadChart, plots []loadPlot) {
	style, width := panelStyle, l.width+panelGap/2
	if slices.ContainsFunc(plots, func(p loadPlot) bool { return style.width(c.escape(p.Name)) > width }) {
		style = headingStyle
	}
	var names, details []block
	var nameHeight, detailHeight vg.Length
	for i, p := range plots {
		names = append(names, c.balanced(p.Name, style.in(paintOf(p.Colour, "").ink), width, 3))
		details = append(details, c.balanced(p.Detail, smallStyle, width, 2))
		nameHeight = max(nameHeight, names[i].height())
		detailHeight = max(detailHeight, details[i].height())
	}
	base := c.Max.Y - captionGap - nameHeight
	for i, p := range plots {
		c.put(names[i], middle(p.Rectangle).X, base+names[i].height(), draw.XCenter)
		c.put(details[i], middle(p.Rectangle).X, base-1, draw.XCenter)
	}
	c.Max.Y = base - detailHeight - captionGap
	scripted := slices.ContainsFunc(plots, func(p loadPlot) bool { return p.Follows != "" && len(p.Figures) == 0 })
	if l.cut || scripted {
		c.Max.Y -= headroom - captionGap
	}
}
