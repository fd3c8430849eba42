package figures

import (
	"bytes"
	"encoding/xml"
	"fmt"
	"math"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gonum.org/v1/plot/vg"
	"gotest.tools/v3/assert"
	"gotest.tools/v3/golden"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports/document"
)

// charts returns one chart of each type, with the given text in every label and x among the values.
func charts(s string, x float64) []*document.Chart {
	axis := document.Axis{Label: s, Unit: units.KindCount}
	all := []*document.Chart{
		{Name: "lines", Lines: []document.Line{{Name: s, Points: []document.Point{{X: 1, Y: x}, {X: 5, Y: x / 2}}}}},
		{Name: "bars", Bars: []*document.Bars{{Values: []float64{x, x / 4, 0}, Highlight: s, Highlighted: []float64{x / 2, 0, 0}}}},
		{Name: "dots", Dots: []document.Dot{{Name: s, Value: x, Low: x / 2, High: x}}},
		{
			Name: "heatmap", HeatMap: &document.HeatMap{
				Rows: 1, Columns: 2, Cells: []document.HeatCell{{Value: x}, {Column: 1, Value: x / 2}},
			},
		},
		{Name: "panels", Bars: []*document.Bars{{Name: s, Values: []float64{x, 0}}, {Name: s, Values: []float64{x / 2}}}},
		{Name: "marks", Marks: []document.Mark{{Name: s, Point: document.Point{X: x, Y: x}}}},
		{Name: "loads", Limit: 0.8, Loads: []*document.Loads{
			{Name: s, Values: []float64{x, 0.9}, Keys: []document.Mark{{Name: s, Point: document.Point{Y: x / 2}}}},
			{Name: s, Values: []float64{0.5}},
		}},
		{Name: "line-panels", Panels: []*document.Chart{{Title: s, X: axis, Y: axis, Limit: 0.8, Lines: []document.Line{
			{Name: s, Points: []document.Point{{X: 1, Y: x}, {X: 5, Y: x / 2}}, Ranges: [][2]float64{{x / 2, x}, {}}},
		}}}},
		{Name: "grid", Limit: 0.8, Grid: &document.Grid{
			Columns: []document.GridColumn{{Title: s, Axis: shares(s), Utilisations: true}, {Title: s, Axis: axis}},
			Rows: []document.GridRow{
				{Name: s, Remark: s, Cells: []document.GridCell{{Value: 0.9, Notes: []string{s, s}}, {Value: x}}},
				{Name: s, Bound: true, Cells: []document.GridCell{{Value: 1.5}, {Value: math.NaN()}}},
			},
		}},
		{Name: "table", Limit: 0.8, Table: &document.BarTable{
			Columns: []document.BarColumn{{Title: s, Axis: shares(s), Bound: s}, {Title: s, Axis: axis}},
			Rows: []document.BarRow{
				{Group: s, Name: s, Remark: s, Cells: []document.BarCell{{Value: 1, High: 2}, {Value: 2, High: x, Suffix: s, Note: s}}},
				{Group: s, Name: s, Bound: true, Cells: []document.BarCell{{Value: 0.9}, {Value: x}}},
			},
		}},
	}
	for _, c := range all {
		c.Title, c.Subtitle, c.X, c.Y = s, s, axis, axis
	}
	return all
}

func render(t *testing.T, c *document.Chart, format document.Format) []byte {
	t.Helper()
	data, err := Render(c, format)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func TestGolden(t *testing.T) {
	for _, c := range charts("label", 80) {
		golden.Assert(t, string(render(t, c, "svg")), c.Name+".svg")
	}
}

func TestHostileNames(t *testing.T) {
	for _, c := range charts("</text><script>&\x1b\xff\uffff日本"+strings.Repeat("long", 100), 1) {
		svg := render(t, c, "svg")
		if err := xml.Unmarshal(svg, new(struct{})); err != nil || bytes.Contains(svg, []byte("<script")) {
			t.Errorf("%s: unsafe or invalid SVG: %v", c.Name, err)
		}
	}
}

func TestDeterminism(t *testing.T) {
	c := charts("2× 日本", 5)[1]
	for format, magic := range map[document.Format]string{"png": "\x89PNG", "pdf": "%PDF"} {
		if data := render(t, c, format); !bytes.HasPrefix(data, []byte(magic)) || !bytes.Equal(data, render(t, c, format)) {
			t.Errorf("%s output is invalid or changes between runs", format)
		}
	}
}

func TestExtremeValues(t *testing.T) {
	for _, x := range []float64{0, 5e-324, 1e-9, math.MaxInt64} {
		for _, c := range charts("label", x) {
			if bytes.Contains(render(t, c, "svg"), []byte("NaN")) {
				t.Errorf("%s with value %g has NaN coordinates", c.Name, x)
			}
		}
	}
	for _, x := range []float64{-1, math.NaN(), math.Inf(1)} {
		for _, c := range charts("label", x) {
			emptyCell := c.Grid != nil && math.IsNaN(x)
			if _, err := Render(c, "svg"); err == nil && !emptyCell {
				t.Errorf("%s accepts the value %g", c.Name, x)
			}
		}
	}
}

func TestManyPartitionsKeepThePeak(t *testing.T) {
	c := &document.Chart{Bars: []*document.Bars{{Values: slices.Repeat([]float64{1}, 1_000_000)}}}
	c.Bars[0].Values[777_777] = 3
	svg := render(t, c, "svg")
	if len(svg) > 100<<10 || !bytes.Contains(svg, []byte("3.00×")) {
		t.Errorf("got %d bytes, want a small file with a bar labelled 3.00×", len(svg))
	}
}

// An image is a parsed SVG element.
type image struct {
	Width  float64 `xml:"width,attr"`
	Height float64 `xml:"height,attr"`
	Texts  []struct {
		X      float64 `xml:"x,attr"`
		Y      float64 `xml:"y,attr"`
		Length float64 `xml:"textLength,attr"`
		Text   string  `xml:",chardata"`
	} `xml:"text"`
	Values  []string `xml:"-"`
	Regions []region `xml:"rect"`
}

// A region shows values while the pointer is within it.
type region struct {
	X      float64 `xml:"x,attr"`
	Y      float64 `xml:"y,attr"`
	Width  float64 `xml:"width,attr"`
	Height float64 `xml:"height,attr"`
	Title  string  `xml:"title"`
}

func inline(t *testing.T, c *document.Chart, width int) (parsed image, size int) {
	t.Helper()
	svg, err := Inline(c, width)
	if err == nil {
		err = xml.Unmarshal(regexp.MustCompile(`</?g\b[^>]*>`).ReplaceAll(svg, nil), &parsed)
	}
	if err != nil || !bytes.HasPrefix(svg, []byte("<svg ")) || regexp.MustCompile(`<style|<!| id=`).Match(svg) {
		t.Fatalf("%s cannot be embedded: %v\n%s", c.Name, err, svg)
	}
	parsed.Regions = parsed.Regions[1:] // The first rectangle is the background.
	for _, r := range parsed.Regions {
		parsed.Values = append(parsed.Values, r.Title)
	}
	return parsed, len(svg)
}

func TestTextWrapsAndFits(t *testing.T) {
	title := strings.Repeat("several words and ", 4) + strings.Repeat("x", 60)
	for _, c := range charts(title, 80) {
		for _, width := range []int{340, 960} {
			got, _ := inline(t, c, width)
			var all string
			for _, text := range got.Texts {
				if all += text.Text; text.X < 0 || text.X+text.Length > float64(width) {
					t.Errorf("%s: %+v is outside the width of %d", c.Name, text, width)
				}
			}
			if !strings.HasPrefix(strings.ReplaceAll(all, " ", ""), strings.ReplaceAll(title+title, " ", "")) {
				t.Errorf("%s: the title or subtitle is incomplete at width %d: %s", c.Name, width, all)
			}
			if len(got.Values) == 0 {
				t.Errorf("%s has no hover regions", c.Name)
			}
		}
	}
}

func TestLabelsOfEqualPointsDoNotCollide(t *testing.T) {
	c := &document.Chart{Y: document.Axis{Log: true}}
	for i := range maxLines {
		c.Marks = append(c.Marks, document.Mark{Name: fmt.Sprint("strategy number ", i), Point: document.Point{Y: 2}})
	}
	got, _ := inline(t, c, 340)
	var boxes []vg.Rectangle
	for _, text := range got.Texts {
		if strings.HasPrefix(text.Text, "strategy") {
			box := rectangle(vg.Length(text.X), vg.Length(text.Y), vg.Length(text.X+text.Length), vg.Length(text.Y+12))
			if slices.ContainsFunc(boxes, func(other vg.Rectangle) bool { return overlap(box, other) }) {
				t.Errorf("%+v overlaps another label", text)
			}
			boxes = append(boxes, box)
		}
	}
	if len(boxes) != maxLines {
		t.Errorf("got %d labels, want %d", len(boxes), maxLines)
	}
}

func TestPanelsShareTheirScale(t *testing.T) {
	got, _ := inline(t, &document.Chart{Bars: []*document.Bars{{Values: []float64{800}}, {Values: []float64{3}}}}, 900)
	var heights []float64
	for _, text := range got.Texts {
		if text.Text == "800" {
			heights = append(heights, text.Y)
		}
	}
	if len(heights) != 2 || heights[0] != heights[1] {
		t.Errorf("the tick 800 is at %v, want the same height in both panels", heights)
	}
}

// A salted key has a part on several partitions, and the same key is in every panel.
func TestHighlightCoversSeveralBars(t *testing.T) {
	c := &document.Chart{Bars: []*document.Bars{
		{Values: []float64{9, 1, 2}, Highlight: "the largest key", Highlighted: []float64{6, 0, 0}},
		{Values: []float64{4, 5, 3}, Highlight: "the largest key", Highlighted: []float64{3, 3, 0}},
		{Values: []float64{4, 4, 4}},
	}}
	svg := render(t, c, "svg")
	assert.Equal(t, bytes.Count(svg, []byte(">the largest key<")), 1)
	assert.Equal(t, bytes.Count(svg, []byte("fill:#6F42A8")), 3)

	c.Bars[0].Highlighted = []float64{6}
	_, err := Render(c, "svg")
	assert.ErrorContains(t, err, "1 highlighted parts for 3 bars")
}

func TestLargeHeatMapKeepsItsTotal(t *testing.T) {
	m, random, want := &document.HeatMap{Rows: 500, Columns: 999}, rand.New(rand.NewPCG(1, 2)), 0
	for i := range 20_000 {
		m.Cells = append(m.Cells, document.HeatCell{Row: random.IntN(500), Column: random.IntN(999), Value: float64(i % 3)})
		want += i % 3
	}
	got, size := inline(t, &document.Chart{HeatMap: m}, 900)
	total := 0
	for _, value := range got.Values {
		var keys int
		fmt.Sscanf(value[strings.Index(value, ":"):], ": %d keys", &keys)
		total += keys
	}
	if total != want || len(got.Values) > maxRegions || size > 100<<10 {
		t.Errorf("got %d keys in %d regions and %d bytes, want %d keys", total, len(got.Values), size, want)
	}
}

func TestHeatMapColours(t *testing.T) {
	m := &document.HeatMap{Rows: 128, Columns: 128, Cells: []document.HeatCell{
		{Row: 0, Column: 0, Value: 5}, {Row: 1, Column: 0, Value: 2}, {Row: 127, Column: 1, Value: 4},
	}}
	colour, _ := heatColours(binCells(m, 2, 2))
	if colour(0, 0) != shades("Greys", 8)[5] || colour(63, 0) != shades("Purples", 5)[2] || colour(1, 1) != nil {
		t.Error("want dark grey for 7 keys that mostly stay, medium purple for 4 that move, and no colour without keys")
	}
}

// Uneven load has no colour of its own. Only the limit and the capacity decide.
func TestColourMeansOverload(t *testing.T) {
	values := make([]float64, 500)
	for i := range values {
		values[i] = 0.8 * float64(i%10) / 9
	}
	fills := func(c *document.Chart) (counts [3]int) {
		for i, fill := range []string{"#4FAE98", "#F2B632", "#B3261E"} {
			counts[i] = bytes.Count(render(t, c, "svg"), []byte("fill:"+fill))
		}
		return counts
	}
	loads := &document.Chart{Limit: 0.8, Loads: []*document.Loads{{Values: values}}}
	assert.Equal(t, fills(loads), [3]int{500, 0, 0})
	copy(values, []float64{0.81, 1, 1.01})
	assert.Equal(t, fills(loads), [3]int{497, 2, 1})
	assert.Equal(t, fills(&document.Chart{Bars: []*document.Bars{{Values: values}}}), [3]int{})
}

func TestUtilisationsStayOnTheirSideOfTheLimit(t *testing.T) {
	for _, c := range []*document.Chart{
		{Loads: []*document.Loads{{Values: []float64{0.8248, 0.5012}}}},
		{Marks: []document.Mark{{Point: document.Point{Y: 0.8248}}, {Point: document.Point{X: 1, Y: 0.5012}}}},
	} {
		c.Limit, c.Y.Unit = 0.82125, units.KindShare
		svg, err := Inline(c, 900)
		assert.NilError(t, err)
		for _, want := range []string{"82.125% target", " 82.5%", " 50%"} {
			assert.Check(t, strings.Contains(string(svg), want), want)
		}
	}
}

// The points crowd around the limit, as those of a good plan do.
func TestLabelsAvoidMarksAndLimits(t *testing.T) {
	c := &document.Chart{Limit: 0.8, Marks: []document.Mark{{Name: "label", Point: document.Point{Y: 2.5}}}}
	for i := range 7 {
		at := document.Point{X: 0.3 + float64(i)/200, Y: 0.77 + float64(i%3)/40}
		c.Marks = append(c.Marks, document.Mark{Name: fmt.Sprint("label of routing ", i), Point: at})
	}
	for _, width := range []int{340, 450, 720} {
		got, _ := inline(t, c, width)
		var boxes []vg.Rectangle
		for _, r := range got.Regions { // Each mark has a region, and so has its label.
			box := rectangle(vg.Length(r.X), vg.Length(r.Y), vg.Length(r.X+r.Width), vg.Length(r.Y+r.Height))
			// The coordinates are rounded.
			boxes = append(boxes, rectangle(box.Min.X+0.2, box.Min.Y+0.2, box.Max.X-0.2, box.Max.Y-0.2))
		}
		assert.Equal(t, len(boxes), 2*len(c.Marks))
		top, low := boxes[1].Min.Y+6, boxes[3].Min.Y+6 // the centres of the marks at 250% and at 77%
		for _, limit := range []vg.Length{0.8, 1} {
			y := low + (top-low)*(limit-0.77)/(2.5-0.77)
			boxes = append(boxes, rectangle(0, y, vg.Length(width), y))
		}
		for i := range c.Marks {
			assert.Check(t, overlaps(boxes, boxes[2*i]) == 1, "label %d covers something at width %d", i, width)
		}
	}
}
