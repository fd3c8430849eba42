package figures

import (
	"cmp"
	"math"
	"slices"

	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

// A labeller writes texts beside the things in a plot, so that they cover neither each other nor the data.
type labeller struct {
	*canvas
	area   vg.Rectangle
	solid  []vg.Rectangle // what a label never covers: marks, bars and the labels so far
	soft   []vg.Rectangle // what a label covers only if there is no other place, such as the points along a line
	backed bool           // labels have a white backing, and always a leader line
}

// How far a label may be from what it names.
const (
	adjacent vg.Length = 9  // It clearly belongs there, without a leader line.
	nearby   vg.Length = 30 // A short leader line is easy to follow.
	anywhere vg.Length = slideWidth
)

func overlaps(others []vg.Rectangle, boxes ...vg.Rectangle) (n vg.Length) {
	for _, box := range boxes {
		for _, other := range others {
			if overlap(box, other) {
				n++
			}
		}
	}
	return n
}

func distance(a, b vg.Point) vg.Length {
	return vg.Length(math.Hypot(float64(a.X-b.X), float64(a.Y-b.Y)))
}

// nearest returns the point of r that is nearest to p.
func nearest(r vg.Rectangle, p vg.Point) vg.Point {
	return vg.Point{X: clamp(p.X, r.Min.X, r.Max.X), Y: clamp(p.Y, r.Min.Y, r.Max.Y)}
}

// along returns small squares on a path, so close together that no label fits between them.
func along(path ...vg.Point) (squares []vg.Rectangle) {
	const step, radius = 4, 1.5
	var ahead vg.Length // the distance to the next square
	for i := 1; i < len(path); i++ {
		from, length := path[i-1], distance(path[i-1], path[i])
		for ; ahead < length; ahead += step {
			squares = append(squares, around(from.Add(path[i].Sub(from).Scale(ahead/length)), radius))
		}
		ahead -= length
	}
	return squares
}

func (l *labeller) avoid(path ...vg.Point) { l.soft = append(l.soft, along(path...)...) }

// A place is where a label could stand.
type place struct {
	box      vg.Rectangle
	from, to vg.Point  // the ends of its leader line
	cost     vg.Length // a distance in points
}

// places returns the places within reach of a subject, the most convenient first.
func (l *labeller) places(size vg.Point, subject vg.Rectangle, reach vg.Length) (places []place) {
	const rowStep = 4
	gap, centre := vg.Length(2), middle(subject)
	if l.backed {
		gap = adjacent
	}
	lefts := []vg.Length{centre.X - size.X/2}
	for _, away := range []vg.Length{gap, -gap - 4, 24, 70, 140} {
		lefts = append(lefts, subject.Max.X+away, subject.Min.X-away-size.X)
	}
	rows := int(min(reach+size.Y+subject.Size().Y, l.area.Size().Y) / rowStep)
	for row := rows; row >= -rows; row-- {
		bottom := centre.Y - size.Y/2 + vg.Length(row)*rowStep
		for _, left := range lefts {
			left = clamp(left, l.area.Min.X, l.area.Max.X-size.X)
			p := place{box: rectangle(left, bottom, left+size.X, bottom+size.Y)}
			p.to = nearest(p.box, centre)
			p.from = nearest(subject, p.to)
			length := distance(p.from, p.to)
			// A label reads best in line with its subject, and to the right.
			offset := middle(p.box).Sub(centre)
			p.cost = length + min(max(offset.X, -offset.X), max(offset.Y, -offset.Y))/4
			if offset.X < -1 {
				p.cost += 3
			}
			if length <= reach && length >= gap-1e-6 && bottom >= l.area.Min.Y && p.box.Max.Y <= l.area.Max.Y {
				places = append(places, p)
			}
		}
	}
	slices.SortStableFunc(places, func(a, b place) int { return cmp.Compare(a.cost, b.cost) })
	return places
}

// label writes a text at the best place within reach of its subject, and returns that place. If there is none, it writes
// nothing. Only a label that may stand anywhere, or has a backing, covers something soft, or has a leader line that crosses
// something solid.
func (l *labeller) label(text block, subject vg.Rectangle, reach vg.Length) (box vg.Rectangle, ok bool) {
	const ofCovering, ofCrossing = 150, 60 // A label rather moves far than cover a line, or have its leader cross another.
	if len(text.lines) == 0 {
		return box, false
	}
	padding := vg.Point{X: 1}
	if l.backed {
		padding = vg.Point{X: wordGap, Y: 1.5}
	}
	size := vg.Point{X: text.width(), Y: text.height()}.Add(padding.Scale(2))
	best := place{cost: vg.Length(math.Inf(1))}
	for _, p := range l.places(size, subject, reach) {
		if p.cost >= best.cost {
			break
		}
		if overlaps(l.solid, p.box) > 0 {
			continue
		}
		covered, crossed := overlaps(l.soft, p.box), vg.Length(0)
		if leader := along(p.from, p.to); len(leader) > 1 {
			crossed = overlaps(l.solid, leader[1:]...) // Its start touches the subject.
		}
		if covered+crossed > 0 && reach != anywhere && !l.backed {
			continue
		}
		p.cost += ofCovering*min(covered, 1) + covered + ofCrossing*crossed
		if p.cost < best.cost {
			best, ok = p, true
		}
	}
	if ok {
		l.writeAt(best, text, padding)
	}
	return best.box, ok
}

// labelVertical writes a text beside a vertical line. That is at the top, or else as low as there is room, away from the
// data that took the top.
func (l *labeller) labelVertical(text block, x vg.Length) {
	at := func(y vg.Length) vg.Rectangle { return around(vg.Point{X: x, Y: y}, 2) }
	inset := text.height()/2 + 3
	heights := []vg.Length{l.area.Max.Y - inset}
	for y := l.area.Min.Y + inset; y < heights[0]; y += labelStyle.leading() {
		heights = append(heights, y)
	}
	for _, y := range heights {
		if _, ok := l.label(text, at(y), adjacent); ok {
			return
		}
	}
	l.label(text, at(heights[0]), anywhere)
}

func (l *labeller) writeAt(p place, text block, padding vg.Point) {
	leader := draw.LineStyle{Color: text.style.colour, Width: 0.8}
	if l.backed {
		leader.Width = 1.2
		l.fill(p.box, white)
		l.SetLineStyle(draw.LineStyle{Color: text.style.colour, Width: 0.8})
		l.Stroke(p.box.Path())
	}
	if l.backed || distance(p.from, p.to) > adjacent {
		l.StrokeLines(leader, []vg.Point{p.from, p.to})
		l.solid = append(l.solid, along(p.from, p.to)...)
	}
	l.put(text, p.box.Min.X+padding.X, p.box.Max.Y-padding.Y, draw.XLeft)
	l.solid = append(l.solid, grown(p.box, 1))
}

// A marginLabel names something that ends at the right edge of a plot.
type marginLabel struct {
	text block
	end  vg.Point
	firm bool // The others give way, because it could be mistaken for the label of the next line.
}

const marginGap = 14 // between a plot and the labels in its margin; leader lines cross it

const marginLeading = 2 // between two labels in a margin

// marginWidth returns the room that labels need to the right of a plot.
func marginWidth(labels []marginLabel) (width vg.Length) {
	for _, label := range labels {
		width = max(width, marginGap+label.text.width())
	}
	return width
}

// margin writes labels to the right of a plot, each as near to the height of its end as the others allow.
func (c *canvas) margin(plot vg.Rectangle, labels []marginLabel) {
	const overhang, unnoticed = 7, 5
	labels = slices.Clone(labels)
	slices.SortStableFunc(labels, func(a, b marginLabel) int { return cmp.Compare(b.end.Y, a.end.Y) })
	for i, top := range stack(labels, plot.Min.Y-overhang, plot.Max.Y+overhang) {
		text, end := labels[i].text, labels[i].end
		c.put(text, plot.Max.X+marginGap, top, draw.XLeft)
		if y := top - text.height()/2; max(y-end.Y, end.Y-y) > unnoticed {
			c.StrokeLine2(draw.LineStyle{Color: text.style.colour, Width: 0.8}, end.X+2, end.Y, plot.Max.X+marginGap-3, y)
		}
	}
}

// stack returns the tops of labels that are sorted from top to bottom. Labels that would overlap form a pile, which
// stands where it displaces them least on average.
func stack(labels []marginLabel, floor, ceiling vg.Length) (tops []vg.Length) {
	const gap, firmWeight = marginLeading, 8
	type pile struct {
		count          int
		weight, height vg.Length
		wish           vg.Length // the weighted sum of the tops that its labels would give the pile
	}
	top := func(p pile) vg.Length { return min(ceiling, max(p.wish/p.weight, floor+p.height-gap)) }
	var piles []pile
	for _, label := range labels {
		p := pile{count: 1, weight: 1, height: label.text.height() + gap}
		if label.firm {
			p.weight = firmWeight
		}
		p.wish = p.weight * (label.end.Y + label.text.height()/2)
		for len(piles) > 0 {
			above := piles[len(piles)-1]
			if top(above)-above.height >= top(p) {
				break
			}
			wish := above.wish + p.wish + p.weight*above.height
			p = pile{above.count + p.count, above.weight + p.weight, above.height + p.height, wish}
			piles = piles[:len(piles)-1]
		}
		piles = append(piles, p)
	}
	for _, p := range piles {
		y := top(p)
		for _, label := range labels[len(tops):][:p.count] {
			tops = append(tops, y)
			y -= label.text.height() + gap
		}
	}
	return tops
}
