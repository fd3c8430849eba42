package figures

import (
	"cmp"
	"fmt"
	"slices"

	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"

	"github.com/keyspread/keyspread/reports/document"
)

const (
	maxLines   = 14 // A chart with more lines is illegible, so the rest are left out.
	maxMarkers = 25 // More points form a curve, on which markers would be noise.
	// A line with more points is thinner by this factor, or it would blur the detail.
	densePoints, denseWidth = 300, 0.75
	bandOpacity             = 0x24 // The grid and other bands show through.
)

// A series is a line with its look. Its points are in ascending order.
type series struct {
	name    string
	points  []seriesPoint
	paint   paint
	line    draw.LineStyle
	radius  vg.Length // of the markers; 0 for none
	joined  bool
	passive bool // a reference
}

type seriesPoint struct {
	document.Point
	low, high float64 // both are 0 if there is no range
	label     string
}

// spareColours are for lines that have no colour of their own.
var spareColours = []document.Colour{
	document.Blue, document.Orange, document.Teal, document.Pink, document.Charcoal, document.SkyBlue, document.Brown, document.Silver,
}

// A palette hands out spare colours, and the same one to all lines of a name.
type palette struct{ lines, references []string }

func indexIn(names *[]string, name string) int {
	if !slices.Contains(*names, name) {
		*names = append(*names, name)
	}
	return slices.Index(*names, name)
}

func (p *palette) look(line document.Line) (paint, draw.LineStyle) {
	paint := paintOf(line.Colour, line.Tone)
	style := draw.LineStyle{Width: 2.4}
	plain := line.Colour == 0 && line.Tone == ""
	switch {
	case line.Reference:
		patterns := [][]vg.Length{{2, 3.5}, {2, 3, 8, 3}}
		style = draw.LineStyle{Width: 1.9, Dashes: patterns[indexIn(&p.references, line.Name)%len(patterns)]}
		if plain {
			paint.fill, paint.ink = muted, muted
		}
	case plain:
		i := indexIn(&p.lines, line.Name)
		paint = colours[spareColours[i%len(spareColours)]]
		line.Dashed = line.Dashed || i >= len(spareColours)
	case line.Tone == document.Recommended:
		style.Width = 3.6
	}
	if line.Dashed && !line.Reference {
		style.Dashes = []vg.Length{8, 4}
	}
	style.Color = paint.fill
	return paint, style
}

func (p *palette) series(chart *document.Chart, line document.Line) (series, error) {
	s := series{name: line.Name, passive: line.Reference, joined: line.Join != document.Unjoined && len(line.Points) > 1}
	if line.Ranges != nil && len(line.Ranges) != len(line.Points) {
		return s, fmt.Errorf("a line has %d ranges for %d points", len(line.Ranges), len(line.Points))
	}
	if line.Labels != nil && len(line.Labels) != len(line.Points) {
		return s, fmt.Errorf("a line has %d labels for %d points", len(line.Labels), len(line.Points))
	}
	for i, at := range line.Points {
		point := seriesPoint{Point: at}
		if line.Ranges != nil {
			point.low, point.high = line.Ranges[i][0], line.Ranges[i][1]
		}
		if line.Labels != nil {
			point.label = line.Labels[i]
		}
		if err := cmp.Or(checkPoint(chart, at), checkRange(chart.Y, point.low, point.high)); err != nil {
			return s, err
		}
		s.points = append(s.points, point)
	}
	slices.SortStableFunc(s.points, func(a, b seriesPoint) int { return cmp.Compare(a.X, b.X) })
	s.paint, s.line = p.look(line)
	switch few := len(s.points) <= maxMarkers; {
	case few && (!s.passive || !s.joined):
		s.radius = 3.8
	case !s.joined:
		s.radius = 2.2
	case len(s.points) > densePoints && !s.passive:
		s.line.Width *= denseWidth
	}
	return s, nil
}

func checkPoint(chart *document.Chart, p document.Point) error {
	return cmp.Or(checkValues(chart.X, p.X), checkValues(chart.Y, p.Y))
}

func (s series) last() seriesPoint { return s.points[len(s.points)-1] }

func (s series) path(f frame) (path []vg.Point) {
	for _, p := range s.points {
		path = append(path, f.at(p.Point))
	}
	return path
}

// hides reports whether s lies on most of the other series.
func (s series) hides(other series, f frame) bool {
	const near = 1.5
	hidden := 0
	for _, p := range other.points {
		i, found := slices.BinarySearchFunc(s.points, p.X, func(q seriesPoint, x float64) int { return cmp.Compare(q.X, x) })
		if found && distance(f.at(p.Point), f.at(s.points[i].Point)) < near {
			hidden++
		}
	}
	return !s.passive && !other.passive && 3*hidden > 2*len(other.points)
}

// widenHidden makes each series wider than the later ones that hide it, so that it shows on both sides of them.
func widenHidden(all []series, f frame) {
	const edge, widest = 1.6, 10
	for i := len(all) - 1; i >= 0; i-- {
		s := &all[i]
		for _, later := range all[i+1:] {
			if !later.hides(*s, f) {
				continue
			}
			s.line.Width = clamp(later.line.Width+2*edge, s.line.Width, widest)
			if s.radius > 0 {
				s.radius = clamp(later.radius+edge, s.radius, widest)
			}
		}
	}
}

// clipper cuts what passes the top of a frame.
func (c *canvas) clipper(f frame) *draw.Canvas {
	return &draw.Canvas{Canvas: c.Canvas.Canvas, Rectangle: grown(f.Rectangle, 0.01)}
}

// band draws the ranges of a series.
func (c *canvas) band(f frame, s series) {
	var upper, lower []vg.Point
	ranged := false
	for _, p := range s.points {
		if p.high == 0 {
			p.low, p.high = p.Y, p.Y
		}
		ranged = ranged || p.low < p.high
		upper = append(upper, f.at(document.Point{X: p.X, Y: p.high}))
		lower = append(lower, f.at(document.Point{X: p.X, Y: p.low}))
	}
	if !ranged {
		return
	}
	tint := s.paint.fill
	tint.A = bandOpacity
	if !s.joined {
		for i := range upper {
			c.StrokeLines(draw.LineStyle{Color: tint, Width: 12}, c.clipper(f).ClipLinesY([]vg.Point{lower[i], upper[i]})...)
		}
		return
	}
	slices.Reverse(lower)
	c.FillPolygon(tint, c.clipper(f).ClipPolygonY(append(upper, lower...)))
}

// trace draws the line and the markers of a series, and tells the labeller of them.
func (c *canvas) trace(f frame, s series, l *labeller) {
	path := s.path(f)
	if s.joined {
		for _, part := range c.clipper(f).ClipLinesY(simplified(path)) {
			c.StrokeLines(s.line, part)
			l.avoid(part...)
		}
	}
	for _, at := range path {
		if s.radius > 0 && c.clipper(f).Contains(at) {
			c.dot(at, s.radius, s.paint.fill)
			l.solid = append(l.solid, around(at, s.radius))
		}
	}
}

// simplified keeps only the lowest and the highest point of a path within each point of its width. That looks the same.
func simplified(path []vg.Point) (kept []vg.Point) {
	byHeight := func(a, b vg.Point) int { return cmp.Compare(a.Y, b.Y) }
	kept = append(kept, path[0])
	for rest := path; len(rest) > 0; {
		n := 1
		for n < len(rest) && rest[n].X < rest[0].X+1 {
			n++
		}
		first, second := slices.MinFunc(rest[:n], byHeight), slices.MaxFunc(rest[:n], byHeight)
		if first.X > second.X {
			first, second = second, first
		}
		kept = append(kept, first, second)
		rest = rest[n:]
	}
	return slices.Compact(append(kept, path[len(path)-1]))
}
