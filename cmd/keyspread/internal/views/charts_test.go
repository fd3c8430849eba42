package views

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/figures"
)

// wantChart checks that a chart contains the given texts at the smallest and the largest width.
func wantChart(t *testing.T, d *reports.Document, name, selection string, texts ...string) *reports.Chart {
	t.Helper()
	i := slices.IndexFunc(d.Charts, func(c *reports.Chart) bool { return c.Name == name })
	if i < 0 {
		t.Fatalf("there is no chart %s", name)
	}
	if got := fmt.Sprint(d.Charts[i].Selection); got != selection {
		t.Errorf("%s has the selection %s, want %s", name, got, selection)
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
	d, scales := Simulate(o), map[int]float64{}
	for _, r := range o.Results {
		n, count := r.Partitions, fmt.Sprintf("{partitions %d}", r.Partitions)
		wantChart(t, d, fmt.Sprint("load-", n), "["+count+"]", fmt.Sprintf("partition %d: %s, %s the even share",
			r.Heaviest.Slot, units.Plural(r.Load[r.Heaviest.Slot].Records, "record"), units.FormatRatio(*r.Imbalance)))
		point := fmt.Sprintf("%s: p99 latency %s at ", r.Label, units.FormatSeconds(*r.LatencyP99Seconds))
		marks := wantChart(t, d, fmt.Sprint("latency-ordering-", n), "["+count+"]", point, "* key-hash",
			"cannot keep up").Marks
		if marks[0].Warning == "" || marks[1].Warning != "" || marks[0].X != 0 || marks[1].X == 0 {
			t.Errorf("got %v, want a warning only for key-hash, and reordering only for round-robin", marks)
		}
		var peak int64
		for _, p := range r.Series {
			if p.Seconds <= 10 {
				peak = max(peak, p.LagMax)
			}
		}
		lag := units.Plural(peak, "record")
		m := wantChart(t, d, fmt.Sprintf("lag-partitions-%d-%s", n, r.Strategy), "["+count+" {strategy "+r.Strategy+"}]",
			": up to "+lag).HeatMap
		if r.Strategy == "key-hash" { // The lag of the hot partition grows until the traffic ends.
			wantChart(t, d, fmt.Sprint("lag-", n), "["+count+"]", "key-hash: "+lag+" at time 10 s")
			if first := r.Heaviest.Slot / 10 * 10; n == 1000 {
				wantChart(t, d, "lag-partitions-1000-key-hash", "["+count+" {strategy key-hash}]",
					fmt.Sprintf(">partitions %d to %d, 9 s to 10 s: up to %s<", first, first+9, lag))
			}
			want := reports.HeatCell{Row: r.Heaviest.Slot / m.Timeline.Group, Column: 9, Value: float64(peak)}
			if scales[n] = m.Timeline.Max; !slices.Contains(m.Cells, want) {
				t.Errorf("the lag on %d partitions lacks %v", n, want)
			}
		} else if m.Timeline.Max != scales[n] {
			t.Errorf("the colour scales end at %g and %g", scales[n], m.Timeline.Max)
		}
	}
}

func TestKeyRankChart(t *testing.T) {
	var keys partition.KeyTable
	for i, key := range [][]byte{[]byte("<a>"), nil, []byte("b"), []byte("c")} {
		if _, err := keys.Add(key, int64(40-10*i), int64(100+100*i), 0); err != nil {
			t.Fatal(err)
		}
	}
	java, err := partition.Lookup("java")
	if err != nil {
		t.Fatal(err)
	}
	view := func(by placement.Weight) *reports.Document {
		topic := partition.Topic{Client: java, Partitions: 2}
		balance, err := placement.Spread(t.Context(), &traffic.Traffic{Keys: &keys}, topic, placement.Options{By: by})
		if err != nil {
			t.Fatal(err)
		}
		return Spread(&SpreadResults{Results: []*placement.Balance{balance}})
	}
	// The mean excludes the null key, which the client does not hash.
	wantChart(t, view(placement.Records), "key-ranks", "[{partitions 2}]", "&lt;a&gt;: share of the records 40% at rank 1",
		"(null): share of the records 30% at rank 2; has no fixed partition", "keys: share of the records 10% at rank 4",
		"mean of 2 partitions: share of the records 35%")
	wantChart(t, view(placement.Bytes), "key-ranks-bytes", "[{partitions 2}]", "c: share of the bytes 40% at rank 1",
		"mean of 2 partitions: share of the bytes 40%")
}
