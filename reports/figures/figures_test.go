package figures

import (
	"bytes"
	"encoding/xml"
	"math"
	"os"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/golden"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports"
)

// charts returns one chart of each type, with the given text in every label and x among the values.
func charts(s string, x float64) []*reports.Chart {
	axis := reports.Axis{Label: s, Unit: units.KindCount}
	all := []*reports.Chart{
		{Name: "lines", Lines: []reports.Line{{Name: s, Points: []reports.Point{{X: 1, Y: x}, {X: 5, Y: x / 2}}}}},
		{Name: "bars", Bars: &reports.Bars{Values: []float64{x, x / 4, 0}, Highlight: s, HighlightValue: x / 2}},
		{Name: "dots", Dots: []reports.Dot{{Name: s, Value: x, Low: x / 2, High: x}}},
		{
			Name: "heatmap", HeatMap: &reports.HeatMap{
				Rows: 1, Columns: 2, Cells: []reports.HeatCell{{Value: x}, {Column: 1, Value: x / 2}},
			},
		},
		{Name: "panels", Panels: []*reports.Bars{{Name: s, Values: []float64{x, 0}}, {Name: s, Values: []float64{x / 2}}}},
		{Name: "marks", Marks: []reports.Mark{{Name: s, Point: reports.Point{X: 1, Y: x}, Warning: s}}},
	}
	for _, c := range all {
		c.Title, c.Subtitle, c.X, c.Y = s, s, axis, axis
	}
	return all
}

func render(t *testing.T, c *reports.Chart, format string) []byte {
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
	for format, magic := range map[string]string{"png": "\x89PNG", "pdf": "%PDF"} {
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
			if _, err := Render(c, "svg"); err == nil {
				t.Errorf("%s accepts the value %g", c.Name, x)
			}
		}
	}
}

func TestManyPartitionsKeepThePeak(t *testing.T) {
	c := &reports.Chart{Bars: &reports.Bars{Values: slices.Repeat([]float64{1}, 1_000_000)}}
	c.Bars.Values[777_777] = 3
	svg := render(t, c, "svg")
	if len(svg) > 100<<10 || !bytes.Contains(svg, []byte("3.00×")) || !bytes.Contains(svg, []byte("#e69f00")) {
		t.Errorf("got %d bytes, want a small file with an orange bar labelled 3.00×", len(svg))
	}
}

func TestSaveUsesSafeDistinctNames(t *testing.T) {
	dir, two := t.TempDir(), charts("label", 1)[:2]
	two[0].Name, two[1].Name = "../a/b", "A b"
	names, err := Save(dir, two)
	files, _ := os.ReadDir(dir)
	if err != nil || !slices.Equal(names, []string{"a-b", "A-b-2"}) || len(files) != 4 {
		t.Errorf("got %q, %d files, %v", names, len(files), err)
	}
}
