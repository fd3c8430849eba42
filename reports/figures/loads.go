package figures

import (
	"cmp"
	"encoding/json"
	"fmt"
	"html"
	"math"
	"slices"

	"gonum.org/v1/plot"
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
	var values []float64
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
			values = append(values, bar.Value)
		}
		l.end = max(l.end, panel.Even)
	}
	l.end = spareScale * max(l.end, slices.Max(values))
	if chart.Limit > 0 {
		l.end, l.cut = scaleEnd(values)
	}
	return l, nil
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

// A column is the place of one drawn bar, with the highest of the bars that it stands for.
type column struct {
	left, right vg.Length
	document.LoadBar
}

// columns combines every n bars. No peak is lost.
func (p loadPlot) columns(n int) (columns []column) {
	for first := 0; first < len(p.Bars); first += n {
		bars := p.Bars[first:min(first+n, len(p.Bars))]
		highest := slices.MaxFunc(bars, func(a, b document.LoadBar) int { return cmp.Compare(a.Value, b.Value) })
		columns = append(columns, column{p.x.at(float64(first) - 0.5), min(p.x.at(float64(first+n)-0.5), p.x.end), highest})
	}
	return columns
}

// bars returns the columns with the gaps between them.
func (p loadPlot) bars() []column {
	bars := p.columns(p.perBar)
	gap := (bars[0].right - bars[0].left) / 10
	for i := range bars {
		bar := &bars[i]
		if gap < 0.5 { // Gaps would make thin bars pale. Their edges are on the pixels of a PNG, or they would have seams.
			bar.left, bar.right = onPixel(bar.left), onPixel(bar.right)
		} else {
			bar.left, bar.right = bar.left+gap, bar.right-gap
		}
	}
	return bars
}

func onPixel(x vg.Length) vg.Length { return vg.Length(math.Round(2*float64(x)) / 2) }

// panelData is what a script needs to draw the bars of a panel anew. Positions are those of the paths, so Y grows upwards.
type panelData struct {
	Follows document.Scaling `json:"follows"`
	Bottom  float32          `json:"bottom"`
	Top     float32          `json:"top"`
	// Free is the X and the Y of a place for one centred line of text.
	Free [2]float32 `json:"free"`
	// Bars has the left and the right edge, the value and the highlighted part of each bar.
	Bars [][4]json.Number `json:"bars"`
}

// scriptAttributes returns the attributes of the group of bars. Shares of the traffic do not depend on any rate.
func scriptAttributes(l *loadChart, p loadPlot, free vg.Length) string {
	if l.Limit == 0 {
		return `class="shares"`
	}
	data := panelData{p.Follows, float32(p.Min.Y), float32(p.Max.Y), [2]float32{float32(middle(p.Rectangle).X), float32(free)}, nil}
	number := func(x float64, digits int) json.Number { return json.Number(fmt.Sprintf("%.*g", digits, x)) }
	for _, bar := range p.bars() {
		left, right := number(float64(bar.left), 4), number(float64(bar.right), 4)
		data.Bars = append(data.Bars, [4]json.Number{left, right, number(bar.Value, 10), number(bar.Highlighted, 4)})
	}
	encoded, _ := json.Marshal(data) // All numbers are finite.
	return `class="bars" data-panel="` + html.EscapeString(string(encoded)) + `"`
}

func (c *canvas) loadPlot(l *loadChart, p loadPlot, first, hasFigures bool) {
	// A tick above the break would seem to be the value of a cut bar.
	ticks := slices.DeleteFunc(p.y.ticks(l.axis, yTickSpacing), func(t plot.Tick) bool { return l.cut && t.Value > breakAt*p.y.high })
	c.reviewed(func() {
		c.gridLines(p.frame, ticks)
		if first {
			c.yTicks(p.frame, ticks)
		}
	})
	free := p.Max.Y + headroom/2
	if hasFigures {
		free = c.Max.Y - figureGap - labelStyle.leading()/2
	}
	c.group(scriptAttributes(l, p, free), func() { c.loadBars(p) })

	below := *c
	below.Min.X, below.Max.X = p.Min.X, p.Max.X
	ticks = nil
	if p.Numbered {
		numbers := indexScale(len(p.Bars), p.x.start, p.x.at(float64(len(p.Bars))-0.5))
		ticks = numbers.indexTicks(axisStyle.width(units.FormatCount(int64(len(p.Bars)))) + sectionGap)
	}
	below.xAxis(p.frame, ticks)
	c.reviewed(func() { c.labelBars(l, p) })
	for _, column := range p.columns(ceilDiv(len(p.Bars), min(60, int(p.Size().X/minHover)))) {
		c.hover(rectangle(column.left, p.Min.Y, column.right, p.Max.Y), column.Name+": "+l.format(column.Value))
	}
}

func (l *loadChart) format(value float64) string {
	if l.Limit > 0 {
		return units.FormatUtilisation(value, l.Limit)
	}
	return l.axis.Unit.Format(value)
}

func (p loadPlot) isCut(bar column) bool { return p.cuts && bar.Value > cutAbove }

func (p loadPlot) area(bar column) vg.Rectangle {
	if p.isCut(bar) {
		return rectangle(bar.left, p.Min.Y, bar.right, p.Max.Y)
	}
	return rectangle(bar.left, p.Min.Y, bar.right, p.y.at(bar.Value))
}

// loadBars draws each bar in grey, with its highlighted part on top. The break of a cut bar hides the start of that part
// if the scale does not reach it.
func (c *canvas) loadBars(p loadPlot) {
	var others, highlighted, breaks vg.Path
	for _, bar := range p.bars() {
		lower, upper := p.area(bar), p.area(bar)
		if rest := max(0, bar.Value-bar.Highlighted); bar.Highlighted > 0 {
			if p.isCut(bar) {
				rest = min(rest, breakAt*p.y.high)
			}
			lower.Max.Y, upper.Min.Y = p.y.at(rest), p.y.at(rest)
			highlighted = append(highlighted, upper.Path()...)
		}
		others = append(others, lower.Path()...)
		if p.isCut(bar) {
			y := p.y.at(breakAt * p.y.high)
			breaks = append(breaks, breakMark(vg.Point{X: bar.left - 0.3, Y: y - 2}, vg.Point{X: bar.right + 0.3, Y: y + 2}, vg.Point{Y: 2})...)
		}
	}
	c.fillPath(others, silver)
	c.fillPath(highlighted, purple)
	c.fillPath(breaks, white)
}

// breakMark returns a slanted gap across a bar. It extends by half to both sides of the line between two points.
func breakMark(from, to, half vg.Point) (path vg.Path) {
	path.Move(from.Sub(half))
	path.Line(to.Sub(half))
	path.Line(to.Add(half))
	path.Line(from.Add(half))
	path.Close()
	return path
}

// rules returns the lines across a panel.
func (l *loadChart) rules(p loadPlot) []rule {
	if l.Limit == 0 && p.Even > 0 {
		return []rule{{p.Even, "even share", targetLine, axisStyle}}
	}
	return limitRules(l.Limit)
}

// loadRules draws the lines across a row of plots, and labels those of the last plot.
func (c *canvas) loadRules(l *loadChart, plots []loadPlot) {
	last := plots[len(plots)-1]
	var labels []marginLabel
	for _, r := range l.rules(last) {
		text := c.block(r.name, r.style, c.Max.X-last.Max.X-tickGap, 2)
		labels = append(labels, marginLabel{text, vg.Point{Y: last.y.at(r.value)}})
	}
	tops := stack(labels, last.Min.Y-tickGap, last.Max.Y+tickGap)
	for _, p := range plots {
		for i, r := range l.rules(p) {
			attributes := fmt.Sprintf(`class="rule" data-value="%.10g" data-bottom="%.5g" data-top="%.5g"`, r.value, p.Min.Y, p.Max.Y)
			c.group(attributes, func() {
				c.StrokeLine2(r.line, p.Min.X, p.y.at(r.value), p.Max.X, p.y.at(r.value))
				if p.Min.X == last.Min.X {
					c.put(labels[i].text, p.Max.X+tickGap, tops[i], draw.XLeft)
				}
			})
		}
	}
}

// labelBars writes the values of the cut bars, and the labels of the highest bars as far as there is room.
func (c *canvas) labelBars(l *loadChart, p loadPlot) {
	const maxLabels = 4 // More would hide the bars.
	bars := p.bars()
	c.labelCutBars(l, p, slices.DeleteFunc(slices.Clone(bars), func(bar column) bool { return !p.isCut(bar) }))
	names := labeller{canvas: c, area: p.Rectangle}
	for _, bar := range bars {
		names.solid = append(names.solid, p.area(bar))
	}
	for _, r := range l.rules(p) {
		names.avoid(vg.Point{X: p.Min.X, Y: p.y.at(r.value)}, vg.Point{X: p.Max.X, Y: p.y.at(r.value)})
	}
	bars = slices.DeleteFunc(bars, func(bar column) bool { return bar.Label == "" })
	slices.SortStableFunc(bars, func(a, b column) int { return cmp.Compare(b.Value, a.Value) })
	var written []string
	for _, bar := range bars {
		if len(written) == maxLabels || slices.Contains(written, bar.Label) {
			continue
		}
		style := style{size: minType, colour: ink, bold: true}
		if bar.Highlighted > 0 {
			style.colour = purple
		}
		tip := p.area(bar)
		tip.Min.Y = max(tip.Min.Y, tip.Max.Y-style.leading()-wordGap)
		room := max(bar.left-p.Min.X, p.Max.X-bar.right) - 2*wordGap
		if _, ok := names.label(c.balanced(bar.Label, style, min(room, 240), 2), grown(tip, 1.5), nearby); ok {
			written = append(written, bar.Label)
		}
	}
}

// labelCutBars writes the value above each cut bar. Bars whose values would touch share a range.
func (c *canvas) labelCutBars(l *loadChart, p loadPlot, bars []column) {
	style := style{size: minType, colour: red, bold: true}
	type run struct {
		left, right vg.Length
		low, high   float64
	}
	layOut := func(r run) (text string, left, right vg.Length) {
		text = l.format(r.high)
		if l.format(r.low) != text {
			text = l.format(r.low) + " to " + text
		}
		text = style.fit(text, p.Size().X)
		left = clamp((r.left+r.right-style.width(text))/2, p.Min.X, p.Max.X-style.width(text))
		return text, left, left + style.width(text)
	}
	var runs []run
	for _, bar := range bars {
		r := run{bar.left, bar.right, bar.Value, bar.Value}
		for len(runs) > 0 {
			before := runs[len(runs)-1]
			_, _, end := layOut(before)
			if _, start, _ := layOut(r); start > max(end, before.right)+wordGap {
				break
			}
			r = run{before.left, r.right, min(before.low, r.low), max(before.high, r.high)}
			runs = runs[:len(runs)-1]
		}
		runs = append(runs, r)
	}
	for _, r := range runs {
		text, left, _ := layOut(r)
		c.write(style, left, p.Max.Y+headroom/2-1, draw.XLeft, text)
	}
}

const figureGap = 7 // above each row of figures

// A figureTable has a row for each figure, with its name and then its text for each panel.
type figureTable [][]figureCell

type figureCell struct {
	text block
	x    vg.Length
}

func (c *canvas) figureTable(l *loadChart, plots []loadPlot) figureTable {
	table := make(figureTable, len(plots[0].Figures))
	for i, figure := range plots[0].Figures {
		table[i] = []figureCell{{c.balanced(figure.Name, axisStyle, l.names-sectionGap, 2), c.Min.X}}
		for _, p := range plots {
			left, right := p.Min.X-panelGap/4, p.Max.X+panelGap/4
			if !c.slide { // The plot has the whole width, and so extends above the names.
				left, right = c.Min.X+l.names, c.Max.X
			}
			style := labelStyle.in(tones[p.Figures[i].Tone].ink)
			style.bold = p.Figures[i].Tone != ""
			table[i] = append(table[i], figureCell{c.balanced(p.Figures[i].Text, style, right-left, 2), (left + right) / 2})
		}
	}
	return table
}

func (t figureTable) rowHeight(i int) (height vg.Length) {
	for _, cell := range t[i] {
		height = max(height, cell.text.height()+figureGap)
	}
	return height
}

func (t figureTable) height() (height vg.Length) {
	for i := range t {
		height += t.rowHeight(i)
	}
	if len(t) > 0 {
		height += captionGap
	}
	return height
}

func (c *canvas) writeFigures(t figureTable) {
	top := c.Max.Y
	c.Max.Y -= t.height()
	for i, row := range t {
		c.StrokeLine2(gridLine, c.Min.X, top, c.Max.X, top)
		for j, cell := range row {
			align := draw.XCenter
			if j == 0 {
				align = draw.XLeft
			}
			c.put(cell.text, cell.x, top-(t.rowHeight(i)-cell.text.height())/2, align)
		}
		top -= t.rowHeight(i)
	}
}
