package simulatecmd

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp/cmpopts"
	"gotest.tools/v3/assert"
	"gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/study"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/document"
	"github.com/keyspread/keyspread/reports/figures"
)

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
	o, err := study.Tabulate(t.Context(), bench.Runner{}, s)
	if err != nil {
		t.Fatal(err)
	}
	charts := map[string]*document.Chart{}
	var names []string
	for _, chart := range View(remedy.All, o).Charts {
		assert.Check(t, figures.Check(chart), chart.Name)
		charts[chart.Name], names = chart, append(names, chart.Name)
	}
	assert.DeepEqual(t, names, []string{"partitions", "load", "strategies", "keys", "lag"})
	for i, r := range o.Results { // Both strategies on 12 partitions, and then on 1,000.
		var values []float64
		for _, cell := range charts["strategies"].Table.Rows[i].Cells[:4] {
			values = append(values, cell.Value)
		}
		assert.DeepEqual(t, values, []float64{r.Utilisation, *r.Imbalance, *r.DelayedKeyShare, r.SplitShare})
		assert.Equal(t, charts["partitions"].Lines[i%2].Points[i/2], document.Point{X: float64(r.Partitions), Y: r.Utilisation})
	}
	var peak int64
	for _, p := range o.Results[0].Series {
		if p.Seconds <= 10 {
			peak = max(peak, p.LagMax)
		}
	}
	points := charts["lag"].Lines[0].Points // The lag of the hot partition grows until the producers stop.
	assert.Equal(t, points[len(points)-1], document.Point{X: 10, Y: float64(peak)})
}

func TestSweepChartHasEveryRow(t *testing.T) {
	row := func(s strategy.Strategy, utilisation float64, sweep ...scenario.Setting) *scenario.Row {
		r := &scenario.Row{Parameters: s, Curve: strategy.Name(s), Sweep: sweep, Row: reports.Row{Result: &bench.Result{Strategy: s}}}
		r.Utilisation = utilisation
		return r
	}
	sweepOf := func(first, second string) *document.Chart {
		v := outcomeCharts{outcome: new(study.Table)}
		v.Results = []*scenario.Row{
			row(new(strategy.KeyHash), 3), // It has no salts.
			row(&strategy.Salted{Salts: 2}, 0.9, scenario.Setting{Path: "salts", Value: first}),
			row(&strategy.Salted{Salts: 8}, 0.2, scenario.Setting{Path: "salts", Value: second}),
		}
		for _, r := range v.Results {
			v.Comparison.Results = append(v.Comparison.Results, &r.Row)
		}
		return v.sweep()
	}
	lines := sweepOf("2", "8").Panels[0].Lines
	assert.DeepEqual(t, lines, []document.Line{
		{Name: "salting", Points: []document.Point{{X: 2, Y: 0.9}, {X: 8, Y: 0.2}}},
		{Name: "key hashing: 300%", Points: []document.Point{{X: 2, Y: 3}, {X: 8, Y: 3}}},
	}, cmpopts.IgnoreFields(document.Line{}, "Ranges", "Labels", "Colour"))
	assert.Assert(t, sweepOf("few", "many") == nil)
}

func TestAxesHaveWords(t *testing.T) {
	for path, want := range map[string]string{
		"rate": "topic rate", "workload.nullShare": "null share", "workload.hot[0].rate": "hot rate",
		"workload.users.distribution": "Zipf exponent", "kafka.consumer.max.poll.records": "max.poll.records",
	} {
		assert.Check(t, cmp.Equal(axisLabel(path), want))
	}
}
