package views

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/figures"
)

// wantChart checks that a chart contains the given texts at the smallest and the largest width.
func wantChart(t *testing.T, d *reports.Document, name string, texts ...string) *reports.Chart {
	t.Helper()
	i := slices.IndexFunc(d.Charts, func(c *reports.Chart) bool { return c.Name == name })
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
	d := Simulate(o)
	for _, r := range o.Results {
		n := r.Partitions
		wantChart(t, d, fmt.Sprint("load-", n), fmt.Sprintf("partition %d: %s, %s the even share",
			r.Heaviest.Slot, units.Plural(r.Load[r.Heaviest.Slot].Records, "record"), units.FormatRatio(*r.Imbalance)))
		point := fmt.Sprintf(": p99 latency %s at ", units.FormatSeconds(*r.LatencyP99Seconds))
		marks := wantChart(t, d, fmt.Sprint("ordering-", n), point,
			"hashing: overloaded").Marks
		if marks[0].Tone == "" || marks[1].Tone != "" || marks[0].X != 0 || marks[1].X == 0 {
			t.Errorf("got %v, want a warning only for key-hash, and reordering only for round-robin", marks)
		}
		var peak int64
		for _, p := range r.Series {
			if p.Seconds <= 10 {
				peak = max(peak, p.LagMax)
			}
		}
		lag := units.Plural(peak, "record")
		if r.Strategy == "key-hash" { // The lag of the hot partition grows until the traffic ends.
			points := wantChart(t, d, fmt.Sprint("lag-", n), "hashing: "+lag+" at time 10 s").Lines[0].Points
			if last := points[len(points)-1]; last != (reports.Point{X: 10, Y: float64(peak)}) {
				t.Errorf("the lag ends at %v, want its peak when the producers stop", last)
			}
		}
	}
}
