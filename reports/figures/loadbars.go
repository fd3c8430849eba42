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
	Rate    string           `json:"rate,omitempty"`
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
	data := panelData{p.Follows, document.EscapeText(p.Rate), float32(p.Min.Y), float32(p.Max.Y), [2]float32{float32(middle(p.Rectangle).X), float32(free)}, nil}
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
			from, to := vg.Point{X: bar.left - 0.3, Y: y - 2}, vg.Point{X: bar.right + 0.3, Y: y + 2}
			breaks = append(breaks, breakMark(from, to, vg.Point{Y: 2})...)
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
		labels = append(labels, marginLabel{text: text, end: vg.Point{Y: last.y.at(r.value)}})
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
