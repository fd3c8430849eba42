package figures

import (
	"image/color"
	"math"

	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

// A labeller writes names beside points, so that they cover neither each other nor the data.
type labeller struct {
	*canvas
	frame frame
	solid []vg.Rectangle // marks, bars and the labels so far
	lines []vg.Rectangle // points along lines, which a label covers only if there is no other place
}

func (f frame) at(x, y float64) vg.Point { return vg.Point{X: f.x(x), Y: f.y(y)} }

func around(p vg.Point, radius vg.Length) vg.Rectangle {
	return rectangle(p.X-radius, p.Y-radius, p.X+radius, p.Y+radius)
}

func overlap(a, b vg.Rectangle) bool {
	return a.Min.X < b.Max.X && b.Min.X < a.Max.X && a.Min.Y < b.Max.Y && b.Min.Y < a.Max.Y
}

// overlaps counts the pairs of rectangles that overlap.
func overlaps(others []vg.Rectangle, boxes ...vg.Rectangle) (n float64) {
	for _, box := range boxes {
		for _, other := range others {
			if overlap(box, other) {
				n++
			}
		}
	}
	return n
}

func distance(a, b vg.Point) float64 { return math.Hypot(float64(a.X-b.X), float64(a.Y-b.Y)) }

// along returns small squares on a line, so close together that no label fits between them.
func along(from, to vg.Point) (squares []vg.Rectangle) {
	for t := 0.0; t <= 1; t += 5 / (1 + distance(from, to)) {
		squares = append(squares, around(from.Add(to.Sub(from).Scale(vg.Length(t))), 1.5))
	}
	return squares
}

func (l *labeller) addLine(from, to vg.Point) { l.lines = append(l.lines, along(from, to)...) }

// write puts a name at the best place near a point, and returns that place. A distant name gets a leader line.
func (l *labeller) write(name string, point vg.Point, ink color.Color) vg.Rectangle {
	const (
		height, gap = 14, 7
		near        = 12 // Up to this distance, a label clearly belongs to its point.
		// The costs are distances in points. A label rather moves across the plot than cover a line or another label.
		// A leader line should not cross a label or a mark either.
		ofSolid, ofLine, ofCrossing = 1e6, 1e3, 6
	)
	f, style := l.frame, legendStyle
	style.YAlign = draw.YCenter
	style.Color = ink
	name = fit(l.escape(name), style, f.Size().X-5)
	width := style.Width(name) + 4

	offsets := []vg.Length{gap, -gap - width, -width / 2, 4 * gap, -4*gap - width, 12 * gap, -12*gap - width}
	var best vg.Rectangle
	var anchor vg.Point
	lowest := math.Inf(1)
	// The rows alternate between above and below, from the nearest outwards.
	for row := range int(4 * f.Size().Y / height) {
		y := point.Y + vg.Length((row+1)/2*(row%2*2-1))*height/2
		for _, left := range offsets {
			left = min(max(point.X+left, f.Min.X), f.Max.X-width)
			box := rectangle(left, y-height/2, left+width, y+height/2)
			nearest := vg.Point{X: min(max(point.X, box.Min.X), box.Max.X), Y: min(max(point.Y, box.Min.Y), box.Max.Y)}
			cost := distance(point, nearest) + math.Abs(float64(y-point.Y))/4 // Beside is easier to read than above.
			if cost >= lowest || box.Min.Y < f.Min.Y || box.Max.Y > f.Max.Y {
				continue
			}
			cost += ofSolid*overlaps(l.solid, box) + ofLine*overlaps(l.lines, box)
			leader := along(point, nearest)
			cost += ofCrossing * overlaps(l.solid, leader[min(2, len(leader)):]...) // Its start is within the mark.
			if cost < lowest {
				best, anchor, lowest = box, nearest, cost
			}
		}
	}
	if distance(point, anchor) > near {
		l.StrokeLine2(leaderLine, point.X, point.Y, anchor.X, anchor.Y)
		l.addLine(point, anchor)
	}
	l.FillText(style, vg.Point{X: best.Min.X + 2, Y: best.Min.Y + height/2}, name)
	l.solid = append(l.solid, best)
	return best
}
