package figures_test

import (
	"bytes"
	"math"
	"strings"
	"testing"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/figures"
)

func losses() []figures.Loss {
	return []figures.Loss{{"imbalance", 1, reports.Ratio}, {"records overtaken", 0, reports.Percent}}
}

func renderTradeoff(t *testing.T, f figures.Tradeoff, format string) []byte {
	t.Helper()
	var b bytes.Buffer
	if err := f.Write(&b, format); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func TestTradeoffSVG(t *testing.T) {
	f := figures.Tradeoff{
		Title: "what strategies lose over 12 partitions", Subtitle: "bot: why?", Losses: losses(),
		Rows: []figures.TradeoffRow{
			{"key-hash", []float64{2.1, 0}, true}, {"<salted>", []float64{1.44, 0.071}, false}, {"isolated", []float64{1.33, 0.037}, true},
		},
	}
	svg := renderTradeoff(t, f, "svg")
	golden(t, "tradeoff.svg", string(svg))
	text := strings.Join(parse(t, svg).texts, "\n")
	for _, want := range []string{"key-hash", "<salted>", "2.10×", "7.1 %", "records overtaken", "beaten"} {
		if !strings.Contains(text, want) {
			t.Errorf("no text %q in\n%s", want, text)
		}
	}
	if !strings.Contains(string(svg), "key-hash: imbalance 2.10×, records overtaken 0.0 % (Pareto-optimal); &lt;salted&gt;: imbalance 1.44×, records overtaken 7.1 %; ") {
		t.Errorf("no summary in words in\n%.600s", svg)
	}
	for _, format := range figures.Formats() {
		if len(renderTradeoff(t, f, format)) < 1000 {
			t.Errorf("%s is empty", format)
		}
	}
}

// TestTradeoffExtremes: no number breaks the layout, and what cannot be drawn is
// refused.
func TestTradeoffExtremes(t *testing.T) {
	rows := func(n int, values ...float64) figures.Tradeoff {
		f := figures.Tradeoff{Losses: losses()}
		for range n {
			f.Rows = append(f.Rows, figures.TradeoffRow{Name: strings.Repeat("a long name ", 30), Values: values})
		}
		return f
	}
	for i, f := range []figures.Tradeoff{rows(1, 1, 0), rows(figures.MaxDots, 1e15, 1), rows(2, 1+1e-15, 1e-300)} {
		for _, s := range parse(t, renderTradeoff(t, f, "svg")).texts {
			if strings.Contains(s, "NaN") || strings.Contains(s, "Inf") {
				t.Errorf("%d: text %q", i, s)
			}
		}
	}
	for want, f := range map[string]figures.Tradeoff{
		"no rows":                   rows(0),
		"0 losses: want 1 to 4":     {},
		"25 rows: want up to 24":    rows(figures.MaxDots+1, 1, 0),
		"has 1 values for 2 losses": rows(1, 1),
		"imbalance is 0.9: want 1":  rows(1, 0.9, 0),
		"imbalance is NaN":          rows(1, math.NaN(), 0),
	} {
		var b bytes.Buffer
		if err := f.Write(&b, "svg"); err == nil || !strings.Contains(err.Error(), want) || b.Len() > 0 {
			t.Errorf("%v and %d bytes, want %s", err, b.Len(), want)
		}
	}
}

// TestTradeoffOfOutcome has a figure for each partition count with rows to compare, the
// most even last.
func TestTradeoffOfOutcome(t *testing.T) {
	result := func(label string, partitions int, imbalance float64, optimal bool) *bench.Result {
		return &bench.Result{Label: label, Partitions: partitions, ParetoOptimal: optimal, Summary: metrics.Summary{
			BalanceSummary: metrics.BalanceSummary{Imbalance: &imbalance},
			FanOutSummary:  metrics.FanOutSummary{FanOutMean: 1},
		}}
	}
	o := &bench.Outcome{Results: []*bench.Result{
		result("b", 12, 1.1, true), result("a", 12, 2, false), result("b", 24, 1.2, false), result("a", 24, 3, true), result("alone", 6, 1, true),
		{Label: "without records", Partitions: 12}, {Label: "saved before state was known", Partitions: 12, Summary: metrics.Summary{BalanceSummary: metrics.BalanceSummary{Imbalance: new(float64)}}},
	}}
	var found []figures.Tradeoff
	list := figures.Outcome(o)
	for _, n := range list {
		if f, is := n.Figure.(figures.Tradeoff); is {
			found = append(found, f)
		}
	}
	if files := strings.Join(figures.Files(list), " "); files != "tradeoff-12 tradeoff-24" {
		t.Fatal(files)
	}
	if r := found[0].Rows; len(r) != 2 || r[0].Name != "a" || r[1].Name != "b" || !r[1].Optimal || r[0].Optimal || r[0].Values[0] != 2 {
		t.Errorf("%+v", r)
	}
}
