package simulatecmd

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp/cmpopts"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/comparison"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/document"
	"github.com/keyspread/keyspread/reports/figures"
)

// wantChart checks that a chart contains the given texts at the smallest and the largest width.
func wantChart(t *testing.T, d *document.Document, name string, texts ...string) *document.Chart {
	t.Helper()
	i := slices.IndexFunc(d.Charts, func(c *document.Chart) bool { return c.Name == name })
	if i < 0 {
		t.Fatalf("there is no chart %s", name)
	}
	for _, width := range []int{340, 960} {
		svg, err := figures.Inline(d.Charts[i], width)
		if err != nil || len(svg) > 100<<10 {
			t.Fatalf("%s: %d bytes, error %v", name, len(svg), err)
		}
		for _, text := range texts {
			if !strings.Contains(string(svg), text) {
				t.Errorf("%s lacks %q at width %d", name, text, width)
			}
		}
	}
	return d.Charts[i]
}

func TestSimulateCharts(t *testing.T) {
	s, err := scenario.Read(strings.NewReader(`
name: test
workload:
  duration: 10s
  rate: 1000/s
  users: {count: 5000, distribution: uniform}
  hot: [{key: bot, rate: 1000/s}]
topic: {partitions: [12, 1000], client: java}
consumers: {count: 12, service: {rate: 500/s}}
strategies: [key-hash, round-robin]
`), "test.yaml", scenario.Options{})
	if err != nil {
		t.Fatal(err)
	}
	o, err := scenario.Run(t.Context(), bench.Runner{}, s)
	if err != nil {
		t.Fatal(err)
	}
	d := View(remedy.All, o)
	assert.Equal(t, d.Charts[0].Name, "comparison")
	for i, r := range o.Results {
		heaviest := r.Load[r.Heaviest.Slot]
		bars := wantChart(t, d, "load", fmt.Sprintf("partition %d: %s", r.Heaviest.Slot, units.Plural(heaviest.Records, "record")),
			">"+units.FormatRatio(*r.Imbalance)+"<").Bars
		assert.Equal(t, bars[i].Imbalance, *r.Imbalance) // The table has the same.
		ends := r.Intervals["utilisation"]
		want := []document.BarCell{
			{Value: r.Utilisation, Low: ends[0], High: ends[1]}, {Value: *r.DelayedKeyShare}, {Value: r.SplitShare}, {Value: *r.RecordsMovedShare},
		}
		for _, cell := range want {
			wantChart(t, d, "comparison", d.Charts[0].Table.Rows[i+i/2].Name+": "+units.FormatPercent(cell.Value))
		}
		row := d.Charts[0].Table.Rows[i+i/2] // Each count ends with its bounds.
		assert.DeepEqual(t, row.Cells, want, cmpopts.IgnoreFields(document.BarCell{}, "Note", "Tone"))
		assert.Equal(t, row.Cells[1].Tone == document.Overloaded, r.Delays())
		bounds := d.Charts[0].Table.Rows[3*(i/2)+2]
		assert.Check(t, bounds.Bound && bounds.Cells[0].Value == r.Bound.Utilisation)
		var peak int64
		for _, p := range r.Series {
			if p.Seconds <= 10 {
				peak = max(peak, p.LagMax)
			}
		}
		lag := units.Plural(peak, "record")
		if r.Strategy == "key-hash" { // The lag of the hot partition grows until the traffic ends.
			points := wantChart(t, d, "lag", " partitions: "+lag+" at time 10 s").Lines[i].Points
			if last := points[len(points)-1]; last != (document.Point{X: 10, Y: float64(peak)}) {
				t.Errorf("the lag ends at %v, want its peak when the producers stop", last)
			}
		}
	}
}

func TestSweepChartHasEveryRow(t *testing.T) {
	row := func(s strategy.Strategy, latency float64, sweep ...scenario.Setting) *scenario.Row {
		r := &scenario.Row{Parameters: s, Curve: strategy.Label(s), Sweep: sweep, Row: reports.Row{Result: &bench.Result{Strategy: s}}}
		r.LatencyP99Seconds = &latency
		return r
	}
	chartsOf := func(first, second string) []*document.Chart {
		v := simulation{comparison.View{Document: new(document.Document), Results: []*scenario.Row{
			row(new(strategy.KeyHash), 30), // It has no salts.
			row(new(strategy.Salted), 9, scenario.Setting{Path: "salts", Value: first}),
			row(new(strategy.Salted), 2, scenario.Setting{Path: "salts", Value: second}),
		}}}
		for _, r := range v.Results {
			v.Comparison.Results = append(v.Comparison.Results, &r.Row)
		}
		v.Stated = v.Results
		v.charts("")
		return v.Charts
	}
	c := chartsOf("2", "8")[0] // The utilisation is flat, and so has no chart.
	assert.DeepEqual(t, c.Lines, []document.Line{
		{Name: "key-hash", Points: []document.Point{{X: 2, Y: 30}, {X: 8, Y: 30}}},
		{Name: "salted", Points: []document.Point{{X: 2, Y: 9}, {X: 8, Y: 2}}},
	})
	assert.Assert(t, strings.Contains(c.Title, units.FormatSeconds(2)), c.Title)
	assert.Assert(t, strings.Contains(c.Title, units.FormatSeconds(30)))
	assert.Equal(t, len(chartsOf("few", "many")[0].Table.Rows), 3)
}
