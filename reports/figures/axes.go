package figures

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports/document"
)

const (
	tickLength = 4
	tickRow    = 23 // the height of the ticks below a plot, with their labels
	tickGap    = 8  // between a plot and the labels to its left
	// The least distances between ticks. Closer ones would look busy.
	xTickSpacing, yTickSpacing = 62, 34
)

// A scale converts the values from low to high into the positions from start to end.
type scale struct {
	low, high  float64
	log        bool
	start, end vg.Length
}

func (s scale) at(value float64) vg.Length {
	var normalizer plot.Normalizer = plot.LinearScale{}
	if s.log {
		normalizer = plot.LogScale{}
	}
	return s.start + vg.Length(normalizer.Normalize(s.low, s.high, value))*(s.end-s.start)
}

// A frame is the data area of a plot. A plot.Plot chooses that area itself, whereas our panels must be level and fill a slide.
type frame struct {
	vg.Rectangle
	x, y scale
}

func (f frame) at(p document.Point) vg.Point { return vg.Point{X: f.x.at(p.X), Y: f.y.at(p.Y)} }

// smallest stands for zero wherever a scale cannot reach zero.
const smallest = 1e-30

// checkValues rejects values that an axis cannot show.
func checkValues(axis document.Axis, values ...float64) error {
	for _, v := range values {
		if !(v >= 0 && v <= 1/smallest) || axis.Log && v < smallest {
			return fmt.Errorf("the axis %q cannot show the value %g", axis.Caption(), v)
		}
	}
	return nil
}

// checkRange rejects a range that an axis cannot show. Two zeros mean that there is no range.
func checkRange(axis document.Axis, low, high float64) error {
	if low == 0 && high == 0 {
		return nil
	}
	if low > high {
		return fmt.Errorf("the axis %q cannot show the range from %g to %g", axis.Caption(), low, high)
	}
	return checkValues(axis, low, high)
}

// format labels a tick or a limit. Unlike [units.Kind.Format], it gives a share exactly, because a line is drawn there.
func format(a document.Axis, x float64) string {
	switch {
	case a.Unit != units.KindShare:
		return a.Unit.Format(x)
	case x >= 10: // FormatLimit has no separator for thousands.
		return units.FormatPercent(x)
	}
	return units.FormatLimit(units.Round(x, 12))
}

func targetLabel(limit float64) string { return units.FormatLimit(limit) + " target" }

// quantity returns a value with the label of its axis, such as "1,200 records" or "imbalance 2.10×".
func quantity(a document.Axis, x float64) string {
	switch value := a.Unit.Format(x); {
	case a.Singular == "":
		return strings.TrimSpace(a.Label + " " + value)
	case a.Unit == units.KindBytes: // The value has its own unit.
		return value
	case x == 1:
		return value + " " + a.Singular
	default:
		return value + " " + a.Label
	}
}

// span names the indexes from first up to but excluding end, such as "partition 3" or "partitions 0 to 9".
func span(a document.Axis, first, end int) string {
	noun := cmp.Or(a.Singular, a.Label)
	if end-first == 1 {
		return fmt.Sprint(noun, " ", first)
	}
	return fmt.Sprintf("%ss %d to %d", noun, first, end-1)
}

// roundStep returns the distance between the ticks of a linear axis that has room for so many steps. The default ticks of
// gonum/plot can be as odd as 13, 33 and 53.
func roundStep(unit units.Kind, extent float64, steps vg.Length) float64 {
	const mostSteps = 8 // A ninth step of 15 min would be 2.25 h, which has too many digits for a label.
	least := extent / float64(clamp(steps, 2, mostSteps))
	base := 1.0
	if unit == units.KindCount {
		least = max(least, 1)
	}
	if unit == units.KindSeconds && least > 1 {
		if step, ok := clockStep(least); ok {
			return step.Seconds()
		}
		base = day.Seconds()
	}
	step := base * math.Pow(10, math.Ceil(math.Log10(least/base)))
	for _, divisor := range []float64{5, 2} {
		if step/divisor >= least {
			return step / divisor
		}
	}
	return step
}

// spareScale is how much higher than its values a scale is at least, so that nothing touches its end.
const spareScale = 1.02

// fromZero returns a linear scale that reaches the given value and ends on a tick.
func fromZero(unit units.Kind, highest float64, start, end vg.Length) scale {
	if highest < smallest {
		highest = 1
	}
	step := roundStep(unit, highest, (end-start)/yTickSpacing)
	return scale{high: step * math.Ceil(highest/step-1e-9), start: start, end: end}
}

// ticks returns the ticks of an axis in ascending order. Those that the axis does not give are at least spacing apart.
func (s scale) ticks(a document.Axis, spacing vg.Length) (ticks []plot.Tick) {
	const slack = 1e-9
	values := a.TicksAt
	steps := max(s.end-s.start, s.start-s.end) / spacing
	if values == nil && s.log && s.high/s.low > 6 {
		values = logTicks(s.low, s.high, float64(steps))
	} else if values == nil {
		step := roundStep(a.Unit, s.high-s.low, steps)
		first := math.Ceil(s.low/step - slack)
		for i := range int((s.high-s.low)/step) + 2 {
			values = append(values, max(0, first+float64(i))*step)
		}
	}
	for _, v := range values {
		label := format(a, v)
		within := v >= s.low-slack*math.Abs(s.low) && v <= s.high*(1+slack)
		fractional := a.Unit == units.KindCount && math.Abs(v-math.Round(v)) > 1e-6
		repeated := len(ticks) > 0 && ticks[len(ticks)-1].Label == label
		if within && !fractional && !repeated {
			ticks = append(ticks, plot.Tick{Value: v, Label: label})
		}
	}
	return ticks
}

// xTicks returns the ticks of a horizontal axis, which are further apart if their labels are long.
func (s scale) xTicks(a document.Axis) []plot.Tick {
	spacing := ticksWidth(s.ticks(a, xTickSpacing))
	if s.log { // Its ticks can be closer than a step.
		spacing *= 1.5
	}
	return s.ticks(a, max(xTickSpacing, spacing))
}

// logTicks returns 1, 2 and 5 times each power of ten, or only some powers if there is no room for so many steps.
func logTicks(low, high, steps float64) (values []float64) {
	perDecade := max(steps, 2) / math.Log10(high/low)
	factors := []float64{1}
	if perDecade >= 2.2 { // From 1 to 2 is then two thirds of a step.
		factors = []float64{1, 2, 5}
	}
	stride := math.Ceil(1 / perDecade)
	for power := stride * math.Floor(math.Log10(low)/stride); power <= math.Log10(high); power += stride {
		for _, factor := range factors {
			values = append(values, factor*math.Pow10(int(power)))
		}
	}
	return values
}

// indexScale has a place for each of n things, which count from 0.
func indexScale(n int, start, end vg.Length) scale {
	return scale{low: -0.5, high: float64(n) - 0.5, start: start, end: end}
}

// indexTicks labels each place of an [indexScale] if they are spacing apart, and otherwise those with round numbers.
func (s scale) indexTicks(spacing vg.Length) []plot.Tick {
	axis := document.Axis{Unit: units.KindCount}
	if max(s.at(1)-s.at(0), s.at(0)-s.at(1)) >= spacing {
		for i := range int(s.high) + 1 {
			axis.TicksAt = append(axis.TicksAt, float64(i))
		}
	}
	return s.ticks(axis, spacing)
}

// ticksWidth returns the room that ticks need to the left of a plot.
func ticksWidth(ticks []plot.Tick) (width vg.Length) {
	for _, tick := range ticks {
		width = max(width, axisStyle.width(tick.Label))
	}
	return width + tickGap
}

// yTicks writes the labels to the left of a plot.
func (c *canvas) yTicks(f frame, ticks []plot.Tick) {
	var written []vg.Length
	for _, tick := range ticks {
		y := f.y.at(tick.Value)
		if !slices.ContainsFunc(written, func(other vg.Length) bool { return max(y-other, other-y) < axisStyle.size }) {
			c.write(axisStyle, f.Min.X-tickGap, y, draw.XRight, tick.Label)
			written = append(written, y)
		}
	}
}

func (c *canvas) gridLines(f frame, ticks []plot.Tick) {
	for _, tick := range ticks {
		c.StrokeLine2(gridLine, f.Min.X, f.y.at(tick.Value), f.Max.X, f.y.at(tick.Value))
	}
}

// xAxis draws the axis below a plot, and leaves out each label that would touch the one before it or leave the free area.
func (c *canvas) xAxis(f frame, ticks []plot.Tick) {
	const gap, overhang = 8, 6
	c.StrokeLine2(axisLine, f.Min.X, f.Min.Y, f.Max.X, f.Min.Y)
	free := c.Min.X - overhang
	for _, tick := range ticks {
		x, half := f.x.at(tick.Value), axisStyle.width(tick.Label)/2
		c.StrokeLine2(axisLine, x, f.Min.Y, x, f.Min.Y-tickLength)
		if x-half >= free && x+half <= c.Max.X+overhang {
			c.write(axisStyle, x, f.Min.Y-tickRow+axisStyle.leading()/2, draw.XCenter, tick.Label)
			free = x + half + gap
		}
	}
}

// xLabel writes the label of the axis below the ticks, and moves the top of the free area below it.
func (c *canvas) xLabel(f frame, label block) {
	half := label.width() / 2
	c.put(label, clamp(middle(f.Rectangle).X, c.Min.X+half, c.Max.X-half), f.Min.Y-tickRow, draw.XCenter)
	c.Max.Y = f.Min.Y - axisHeight(label)
}

// axisHeight returns the room that an axis with a label needs below a plot.
func axisHeight(label block) vg.Length { return tickRow + label.height() + captionGap }
