package figures

import (
	"bytes"
	"encoding/xml"
	"fmt"
	"image/color"
	"image/png"
	"math"
	"slices"
	"strings"
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
	"gonum.org/v1/plot/vg/recorder"
	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports/document"
)

// slide returns a chart whose title and subtitle each take two lines of a slide.
func slide() *document.Chart {
	return &document.Chart{
		Limit: 0.8,
		Title: "With chosen salts on 12 partitions, the busiest consumer goes from 180% to 65%. That splits 35% of the " +
			"traffic, where at least 25% is needed, and moves 38% of the traffic",
		Subtitle: "Simulated for 60 s at about 6,000/s, with 1,000/s per consumer thread and exponential processing times. " +
			"Ranges are the 10th to the 90th percentile over key names. * Any key may be split.",
	}
}

var comparisonColumns = []document.BarColumn{
	{Title: "Balance", Axis: shares("utilisation of the busiest consumer"), AtLeast: 1, Bound: "best with order kept"},
	{Title: "Ordering loss", Axis: shares("traffic whose keys are split"), AtLeast: 0.25, Bound: "least split within the limit"},
	{Title: "Churn", Axis: shares("traffic moved from hashing on 12 partitions"), AtLeast: 0.25},
	{Title: "Tenants", Axis: document.Axis{Label: "others delayed", Unit: units.KindCount}},
}

func shares(label string) document.Axis { return document.Axis{Label: label, Unit: units.KindShare} }

// comparison returns a table with seven strategies and a bound for each partition count.
func comparison(columns int, counts ...int) *document.Chart {
	c := slide()
	c.Table = &document.BarTable{Columns: comparisonColumns[:columns]}
	none := document.BarCell{Value: math.NaN()}
	moved := document.BarCell{Value: 0.38, Note: "68,300 overtaken"}
	for _, count := range counts {
		ranged := func(value, low, high float64) document.BarCell {
			relief := math.Sqrt(12 / float64(count))
			return document.BarCell{Value: value * relief, Low: low * relief, High: high * relief}
		}
		split := func(value float64, suffix string) document.BarCell {
			return document.BarCell{Value: value, Suffix: suffix, Note: fmt.Sprintf("%.0f%% reordered", 55*value)}
		}
		for _, row := range []document.BarRow{
			{Name: "key-hash", Stated: true, Cells: []document.BarCell{ranged(2.2, 2.14, 2.66), {}, none, {Value: 31}}},
			{Name: "salted, 2 salts", Cells: []document.BarCell{ranged(1.25, 1.02, 1.7), split(0.46, ""), moved, {Value: 28}}},
			{Name: "salted, 8 salts", Cells: []document.BarCell{ranged(0.87, 0.74, 1.06), split(0.46, ""), moved, {Value: 4}}},
			{Name: "salted, chosen", Stated: true, Cells: []document.BarCell{ranged(0.65, 0.56, 0.7), split(0.35, ""), moved, {}}},
			{Name: "overflow", Cells: []document.BarCell{{Value: 0.8004}, split(1, "*"), {Value: 0.02}, {}}},
			{Name: "quota", Remark: "holds back 31,000 records", Cells: []document.BarCell{{Value: 0.1}, {}, {}, {}}},
			{
				Name: "isolated, separate topic", Remark: "+4 partitions, +4 consumers",
				Cells: []document.BarCell{{Value: 1.5}, {}, {Value: 0.61, Note: "112,000 overtaken"}, {Value: 120}},
			},
			{Name: "best possible", Bound: true, Cells: []document.BarCell{{Value: 1.5}, {Value: 0.25}, none, none}},
		} {
			row.Group = fmt.Sprintf("%d partitions, %[1]d consumers", count)
			row.Cells = slices.Clip(row.Cells[:columns])
			c.Table.Rows = append(c.Table.Rows, row)
		}
	}
	return c
}

// A drawing is what a chart consists of, apart from its filled areas.
type drawing struct {
	texts   []placedText
	strokes []stroke
}

type placedText struct {
	text string
	box  vg.Rectangle
}

// A stroke is one straight segment.
type stroke struct {
	vg.Rectangle
	style string // as from [lookOf]
}

func lookOf(colour color.Color, width vg.Length, dashes []vg.Length) string {
	return fmt.Sprint(colour, width, dashes)
}

func record(t *testing.T, chart *document.Chart, width vg.Length) (d drawing) {
	t.Helper()
	var target recorder.Canvas
	_, err := new(canvas).draw(&target, chart, width)
	assert.NilError(t, err)
	var pen draw.LineStyle
	for _, action := range target.Actions {
		switch a := action.(type) {
		case *recorder.SetColor:
			pen.Color = a.Color
		case *recorder.SetLineWidth:
			pen.Width = a.Width
		case *recorder.SetLineDash:
			pen.Dashes = a.Dashes
		case *recorder.FillString:
			face := legendStyle.Handler.Cache().Lookup(a.Font, a.Size)
			box := rectangle(a.Point.X, a.Point.Y-0.2*a.Size, a.Point.X+face.Width(a.String), a.Point.Y+0.75*a.Size)
			d.texts = append(d.texts, placedText{a.String, box})
		case *recorder.Stroke:
			for i, to := range a.Path {
				if to.Type == vg.LineComp {
					from := a.Path[i-1].Pos
					segment := rectangle(from.X, from.Y, to.Pos.X, to.Pos.Y)
					d.strokes = append(d.strokes, stroke{segment, lookOf(pen.Color, pen.Width, pen.Dashes)})
				}
			}
		}
	}
	return d
}

// find returns the places of a text.
func (d drawing) find(text string) (boxes []vg.Rectangle) {
	for _, placed := range d.texts {
		if placed.text == text {
			boxes = append(boxes, placed.box)
		}
	}
	return boxes
}

// verticals returns the vertical segments that have a style.
func (d drawing) verticals(style draw.LineStyle) (segments []vg.Rectangle) {
	for _, s := range d.strokes {
		if s.style == lookOf(style.Color, style.Width, style.Dashes) && s.Size().X == 0 {
			segments = append(segments, s.Rectangle)
		}
	}
	return segments
}

// checkClear fails if a text leaves the figure, or touches another text or a line other than the grid.
func (d drawing) checkClear(t *testing.T, width vg.Length) {
	t.Helper()
	for i, a := range d.texts {
		assert.Check(t, a.box.Min.X >= 0 && a.box.Max.X <= width, "%q is outside the width of %v", a.text, width)
		for _, b := range d.texts[:i] {
			assert.Check(t, !overlap(a.box, b.box), "%q overlaps %q at width %v", a.text, b.text, width)
		}
		padded := rectangle(a.box.Min.X-2, a.box.Min.Y, a.box.Max.X+2, a.box.Max.Y)
		for _, s := range d.strokes {
			isGrid := s.style == lookOf(gridLine.Color, gridLine.Width, nil)
			assert.Check(t, isGrid || !overlap(padded, s.Rectangle), "a line touches %q at width %v", a.text, width)
		}
	}
}

func checkFitsSlide(t *testing.T, c *document.Chart) {
	t.Helper()
	var size image
	assert.NilError(t, xml.Unmarshal(render(t, c, "svg"), &size))
	assert.Check(t, 16*size.Height <= 9*size.Width, "%g by %g pixels do not fit 16:9", size.Width, size.Height)
}

func TestTableFitsASlide(t *testing.T) {
	long := comparison(4, 12, 24, 48)
	long.Table.Rows = long.Table.Rows[:17]
	for i := range long.Table.Rows {
		long.Table.Rows[i].Group = "12 partitions"
	}
	for _, c := range []*document.Chart{comparison(3, 12, 24), comparison(4, 12, 24), long} {
		checkFitsSlide(t, c)
	}
}

func TestPNGOfATableIsAsWideAsItsSVG(t *testing.T) {
	c := comparison(3, 12)
	c.Table.Rows = c.Table.Rows[:2]
	size, err := png.DecodeConfig(bytes.NewReader(render(t, c, "png")))
	assert.NilError(t, err)
	assert.Equal(t, size.Width, maxWidth*dpi/72)
}

func TestNothingTouchesTheTextOfATable(t *testing.T) {
	for _, width := range []vg.Length{340, 450, 720, 960} {
		d := record(t, comparison(4, 12, 24), width)
		d.checkClear(t, width)
		// A value that directly follows the limit's line would seem to be its label.
		assert.Equal(t, len(d.verticals(referenceLine)), 2)
		for _, limit := range d.verticals(referenceLine) {
			limit.Max.X += 30
			for _, placed := range d.texts {
				assert.Check(t, !overlap(limit, placed.box), "%q follows the limit at width %v", placed.text, width)
			}
		}
	}
}

func TestRemarkContinuesTheLineOfTheName(t *testing.T) {
	d := record(t, comparison(3, 12), maxWidth)
	name, remark := d.find("isolated, separate topic")[0], d.find("(+4 partitions, +4 consumers)")[0]
	assert.Check(t, remark.Min.X > name.Max.X && remark.Min.Y >= name.Min.Y && remark.Max.Y <= name.Max.Y)

	var all string
	for _, placed := range record(t, comparison(3, 12), minWidth).texts {
		all += placed.text + " "
	}
	assert.Check(t, is.Contains(all, "isolated, separate topic (+4 partitions, +4 consumers)"))
}

func TestBoundIsALineThroughItsGroup(t *testing.T) {
	c := comparison(3, 12, 24)
	c.Table.Rows[15].Cells[1].Value = 0
	d := record(t, c, maxWidth)
	assert.Equal(t, len(d.find("best with order kept")), 1)
	assert.Equal(t, len(d.find("least split within the limit")), 1)
	assert.Equal(t, len(d.verticals(boundLines[1])), 1)
	lines := d.verticals(boundLines[0])
	assert.Equal(t, len(lines), 2)
	zero, limit := d.verticals(leaderLine)[0].Min.X, d.verticals(referenceLine)[0].Min.X
	for i, line := range lines {
		assert.Check(t, scalar.EqualWithinRel(float64((line.Min.X-zero)/(limit-zero)), 1.5/0.8, 1e-9))
		first, last := d.find("key-hash")[i], d.find("best possible")[i]
		assert.Check(t, line.Max.Y > first.Max.Y && line.Min.Y < last.Min.Y && line.Size().Y < 9*(first.Min.Y-last.Min.Y)/7)
	}
}

func TestCellTexts(t *testing.T) {
	c := comparison(3, 12)
	c.Table.Rows[5].Cells[0] = document.BarCell{Value: 1.5, Low: 1.499, High: 1.501}
	got, _ := inline(t, c, maxWidth)
	for _, want := range []string{
		"salted, 8 salts: " + units.FormatPercent(0.87) + " (74–106)",
		"quota: " + units.FormatPercent(1.5), // A range that rounds to one number says nothing.
		"overflow: 80.04%",
		"overflow: " + units.FormatPercent(1) + "* 55% reordered",
		"key-hash: –",
	} {
		assert.Check(t, slices.ContainsFunc(got.Values, func(s string) bool { return strings.HasPrefix(s, want+"\n") }), want)
	}
}

func TestTitleOfANarrowColumnStaysWhole(t *testing.T) {
	c := comparison(4, 12)
	for _, row := range c.Table.Rows {
		row.Cells[3].Value = 0
	}
	assert.Equal(t, len(record(t, c, maxWidth).find("Tenants")), 1)
}

func TestBadTables(t *testing.T) {
	for want, cells := range map[string][]document.BarCell{
		"2 cells for 1 columns": {{}, {}},
		"the value -1":          {{Value: -1}},
		"the value NaN":         {{Value: 1, Low: 1, High: math.NaN()}},
		"the range from 2 to 1": {{Value: 1, Low: 2, High: 1}},
	} {
		c := comparison(1, 12)
		c.Table.Rows[1].Cells = cells
		_, err := Render(c, "svg")
		assert.Check(t, is.ErrorContains(err, want))
	}
}
