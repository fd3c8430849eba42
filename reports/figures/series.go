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

// passes reports whether s has a point where another series has p.
func (s series) passes(p document.Point, f frame) bool {
	const near = 1.2 // half the width of a line
	i, found := slices.BinarySearchFunc(s.points, p.X, func(q seriesPoint, x float64) int { return cmp.Compare(q.X, x) })
	return found && distance(f.at(p), f.at(s.points[i].Point)) < near
}

// An overlay is the place of a segment among those that lie on each other. The last of them hides the others.
type overlay struct{ index, count int }

// overlayOf returns the overlay of the segment that ends at a point of the series with the given index.
func overlayOf(all []series, index, point int, f frame) (o overlay) {
	from, to := all[index].points[point-1].Point, all[index].points[point].Point
	for i, s := range all {
		if i == index {
			o.index = o.count
		}
		if s.passes(from, f) && s.passes(to, f) {
			o.count++
		}
	}
	return o
}

// revealHidden draws lines anew where later ones hide them, in dashes, so that their colours take turns.
func (c *canvas) revealHidden(f frame, all []series) {
	const dash = 11
	for index, s := range all {
		path := s.path(f)
		for start, end := 0, 0; start < len(path)-1; start = end {
			o := overlayOf(all, index, start+1, f)
			for end < len(path)-1 && overlayOf(all, index, end+1, f) == o {
				end++
			}
			if o.index == o.count-1 || path[end].X-path[start].X < 2*dash {
				continue
			}
			line := s.line
			line.Width = max(line.Width, all[len(all)-1].line.Width)
			line.Dashes = []vg.Length{dash, dash * vg.Length(o.count-1)}
			line.DashOffs = dash * vg.Length(o.count-1-o.index)
			c.StrokeLines(line, c.clipper(f).ClipLinesY(simplified(path[start:end+1]))...)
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

// trace draws the lines and then their markers, and tells the labeller of them.
func (c *canvas) trace(f frame, all []series, l *labeller) {
	var references, others []series
	for _, s := range all {
		if s.joined && s.passive {
			references = append(references, s)
		} else if s.joined {
			others = append(others, s)
		}
	}
	lines := append(references, others...) // from the bottom upwards
	for _, s := range lines {
		for _, part := range c.clipper(f).ClipLinesY(simplified(s.path(f))) {
			c.StrokeLines(s.line, part)
			l.avoid(part...)
		}
	}
	c.revealHidden(f, lines)
	for _, s := range all {
		for _, at := range s.path(f) {
			if s.radius > 0 && c.clipper(f).Contains(at) {
				c.dot(at, s.radius, s.paint.fill)
				l.solid = append(l.solid, around(at, s.radius))
			}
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
