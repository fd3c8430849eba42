package figures

import (
	"cmp"
	"fmt"

	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"

	"github.com/keyspread/keyspread/reports/document"
)

func startsGroup(dots []document.Dot, i int) bool {
	if i == 0 {
		return dots[0].Group != ""
	}
	return dots[i].Group != dots[i-1].Group
}

// dotScale returns a scale without its positions.
func dotScale(chart *document.Chart, dots []document.Dot) (scale, error) {
	s := scale{low: 1 / smallest, high: chart.Limit, log: chart.X.Log}
	for _, dot := range dots {
		if err := checkValues(chart.X, dot.Value, dot.Low, dot.High); err != nil {
			return s, err
		}
		s.low, s.high = min(s.low, dot.Value, dot.Low), max(s.high, dot.Value, dot.High)
	}
	if s.log {
		s.low = min(s.low, cmp.Or(chart.Limit, s.low)) / 1.5
		return s, nil
	}
	s.low = 0
	if s.high < smallest {
		s.high = 1
	}
	return s, nil
}

// dots draws a row for each dot, and one for the heading of each group.
func (c *canvas) dots(chart *document.Chart) error {
	const lowestRow, compactRow, highestRow = 16.5, 24, 64
	dots := truncate(c, chart.Dots, document.MaxRows)
	x, err := dotScale(chart, dots)
	if err != nil {
		return err
	}
	var rows, names, values vg.Length
	for i, dot := range dots {
		rows++
		if startsGroup(dots, i) {
			rows++
		}
		names = max(names, labelStyle.width(c.escape(dot.Name)))
		values = max(values, labelStyle.width(chart.X.Unit.Format(dot.Value)))
	}
	names = min(names, 0.45*c.Size().X)
	label := c.block(chart.X.Caption(), axisStyle, c.Size().X, 2)
	height := vg.Length(compactRow)
	if c.slide {
		room := c.plotHeight(axisHeight(label))
		height = clamp(room/rows, lowestRow, highestRow)
		c.Max.Y -= max(0, room-rows*height) / 2
	}
	x.start, x.end = c.Min.X+names+panelGap, c.Max.X-values-sectionGap
	f := frame{Rectangle: rectangle(x.start, c.Max.Y-rows*height, c.Max.X, c.Max.Y), x: x}
	c.xAxis(f, x.xTicks(chart.X))
	for i, dot := range dots {
		if startsGroup(dots, i) {
			c.write(headingStyle, c.Min.X, c.Max.Y-height/2, draw.XLeft, headingStyle.fit(c.escape(dot.Group), c.Size().X))
			c.Max.Y -= height
		}
		row := rectangle(c.Min.X, c.Max.Y-height, c.Max.X, c.Max.Y)
		name := c.block(dot.Name, labelStyle, names, int(clamp(height/labelStyle.leading(), 1, 2)))
		c.put(name, c.Min.X, middle(row).Y+name.height()/2, draw.XLeft)
		c.dotRow(chart, dot, x, row)
		c.Max.Y -= height
	}
	c.xLabel(f, label)
	return nil
}

func (c *canvas) dotRow(chart *document.Chart, dot document.Dot, x scale, row vg.Rectangle) {
	y, colour, value := middle(row).Y, tones[""].fill, chart.X.Unit.Format(dot.Value)
	end := x.at(max(dot.Value, dot.High))
	c.StrokeLine2(gridLine, x.start, y, end, y)
	if chart.Limit > 0 {
		limit := x.at(chart.Limit)
		c.StrokeLine2(targetLine, limit, row.Max.Y, limit, row.Min.Y)
		if limit < end+sectionGap+labelStyle.width(value) { // The line would cross the value.
			end = max(end, limit)
		}
	}
	c.StrokeLine2(draw.LineStyle{Color: colour, Width: 2.4}, x.at(dot.Low), y, x.at(dot.High), y)
	c.dot(vg.Point{X: x.at(dot.Value), Y: y}, markRadius, colour)
	c.write(labelStyle, end+sectionGap, y, draw.XLeft, value)
	text := shorten(dot.Name, 80) + ": " + quantity(chart.X, dot.Value)
	if 0 < dot.Low && dot.Low < dot.High {
		text += fmt.Sprintf(", line from %s to %s", chart.X.Unit.Format(dot.Low), chart.X.Unit.Format(dot.High))
	}
	c.hover(row, text)
}
