package figures_test

import (
	"bytes"
	"strings"
	"testing"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/scenario"
	"github.com/keyspread/keyspread/reports/figures"
)

func renderTrend(t *testing.T, f figures.Trend, format string) []byte {
	t.Helper()
	var b bytes.Buffer
	if err := f.Write(&b, format); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func TestTrendSVG(t *testing.T) {
	f := figures.Trend{
		Title: "lag of the worst partition", Subtitle: "bot: why?", XLabel: "seconds since the start", YLabel: "records",
		Lines: []figures.TrendLine{
			{"key-hash", []figures.XY{{0, 0}, {10, 40000}, {20, 79046}, {30, 12}}},
			{"two-choices", []figures.XY{{0, 0}, {30, 31}}},
		},
	}
	svg := renderTrend(t, f, "svg")
	golden(t, "trend.svg", string(svg))
	text := strings.Join(parse(t, svg).texts, "\n")
	for _, want := range []string{"key-hash", "two-choices", "records", "seconds since the start", "80k", "30"} {
		if !strings.Contains(text, want) {
			t.Errorf("no text %q in\n%s", want, text)
		}
	}
	if !strings.Contains(string(svg), "key-hash: at most 79k, at 20; in the end 12") {
		t.Errorf("no summary in words in\n%.600s", svg)
	}
	for _, format := range figures.Formats() {
		if len(renderTrend(t, f, format)) < 1000 {
			t.Errorf("%s is empty", format)
		}
	}
}

// TestTrendExtremes: no number breaks the layout, and what cannot be drawn is
// refused.
func TestTrendExtremes(t *testing.T) {
	for _, points := range [][]figures.XY{{{0, 0}}, {{5, 0}}, {{0, 0}, {1, 0}}, {{0, 1e15}, {1e15, 0}}, {{1e-300, 1e-300}, {1, 1}}, {{0.1, 1e-12}, {0.2, 2e-12}}} {
		for _, marks := range []bool{false, true} {
			d := parse(t, renderTrend(t, figures.Trend{Lines: []figures.TrendLine{{"a", points}}, Marks: marks}, "svg"))
			if len(d.texts) < 3 || len(d.texts) > 60 {
				t.Errorf("%v: %d texts %q", points, len(d.texts), d.texts)
			}
			for _, s := range d.texts {
				if strings.Contains(s, "NaN") || strings.Contains(s, "Inf") {
					t.Errorf("%v: text %q", points, s)
				}
			}
		}
	}
	for want, f := range map[string]figures.Trend{
		"no lines":           {},
		"has no points":      {Lines: []figures.TrendLine{{"a", nil}}},
		"1 comes after 1":    {Lines: []figures.TrendLine{{"a", []figures.XY{{1, 1}, {1, 2}}}}},
		"want both from 0":   {Lines: []figures.TrendLine{{"a", []figures.XY{{-1, 1}}}}},
		"1e+16 at 2: want b": {Lines: []figures.TrendLine{{"a", []figures.XY{{2, 1e16}}}}},
	} {
		var b bytes.Buffer
		if err := f.Write(&b, "svg"); err == nil || !strings.Contains(err.Error(), want) || b.Len() > 0 {
			t.Errorf("%v and %d bytes, want %s", err, b.Len(), want)
		}
	}
}

// TestOutcomeFigures asserts which figures results have.
func TestOutcomeFigures(t *testing.T) {
	row := func(strategy string, reordered float64, sweep ...scenario.Setting) *bench.Result {
		imbalance := 1 + reordered
		return &bench.Result{Strategy: strategy, Label: strategy, Partitions: 2, Sweep: sweep, Load: []bench.SlotLoad{{Records: 3}, {Records: 1, Partition: 1}}, Series: []bench.SeriesPoint{{Seconds: 1, LagMax: 5}, {Seconds: 2}}, Summary: metrics.Summary{
			BalanceSummary:  metrics.BalanceSummary{Imbalance: &imbalance},
			OrderingSummary: metrics.OrderingSummary{ReorderedShare: reordered},
		}}
	}
	names := func(o *bench.Outcome) []string {
		return figures.Files(figures.Outcome(o))
	}
	plain := &bench.Outcome{Results: []*bench.Result{row("key-hash", 0), row("salted", 0.5)}}
	if got := strings.Join(names(plain), " "); got != "lag load-1-key-hash-2 load-2-salted-2" {
		t.Error(got)
	}
	salts := func(n string) scenario.Setting { return scenario.Setting{Path: "salts", Value: n} }
	law := func(text string) scenario.Setting {
		return scenario.Setting{Path: "workload.users.distribution", Value: text}
	}
	swept := &bench.Outcome{Results: []*bench.Result{
		row("salted", 0.3, law("zipf:1.2"), salts("4")), row("salted", 0.1, law("zipf:1.2"), salts("2")), row("salted", 0.2, law("zipf:0.8"), salts("2")),
	}}
	if got := strings.Join(names(swept), " "); got != "sweep-skew-reordered sweep-skew-imbalance sweep-salts-reordered sweep-salts-imbalance" {
		t.Error(got)
	}
	salted := figures.Outcome(swept)[2].Figure.(figures.Trend)
	if len(salted.Lines) != 1 || salted.Lines[0].Name != "salted distribution=zipf:1.2" || salted.Lines[0].Points[0] != (figures.XY{X: 2, Y: 10}) || salted.Lines[0].Points[1] != (figures.XY{X: 4, Y: 30}) {
		t.Errorf("%+v", salted.Lines)
	}
	// A partition that came later is held to its own share.
	grown := row("key-hash", 0)
	grown.Load[0].Even, grown.Load[1].Even, grown.Load[1].Partition = 3, 0.8, 2
	if bars := figures.ResultLoad(plain, grown); len(bars.Fairs) != 2 || bars.Fairs[1] != 0.8 || bars.Title != "key-hash over 2 partitions" {
		t.Errorf("%+v", bars)
	} else {
		var b bytes.Buffer
		if err := bars.Write(&b, "svg"); err != nil {
			t.Fatal(err)
		}
		if d := parse(t, b.Bytes()); !strings.Contains(strings.Join(d.texts, "\n"), "1.25×") || !strings.Contains(b.String(), "1 has most for its fair share, 1.25× the 0.8") {
			t.Errorf("texts %q\n%.900s", d.texts, b.String())
		}
	}
	if bars := figures.ResultLoad(plain, plain.Results[0]); bars.Fair != 2 || bars.Load[0] != 3 {
		t.Errorf("%+v", bars)
	}
}

// TestLagAxis: the unit fits the time that is shown, and lines stand in the legend as
// they do in the end.
func TestLagAxis(t *testing.T) {
	for end, want := range map[float64]string{300: "seconds", 301: "minutes", 18000: "minutes", 86400: "hours", 1e6: "days"} {
		line := func(name string, late int64) *bench.Result {
			return &bench.Result{Strategy: name, Label: name, Partitions: 2, Series: []bench.SeriesPoint{{Seconds: end / 2, LagMax: 1000}, {Seconds: end, LagMax: late}}}
		}
		f, ok := figures.Lag(&bench.Outcome{Results: []*bench.Result{line("a", 5), line("b", 20), line("c", 900)}})
		if !ok || f.XLabel != want+" since the start" {
			t.Errorf("%g s: axis of %s", end, f.XLabel)
		}
		if f.Lines[0].Name+f.Lines[1].Name+f.Lines[2].Name != "cba" {
			t.Errorf("lines %+v", f.Lines)
		}
		divide := map[string]float64{"seconds": 1, "minutes": 60, "hours": 3600, "days": 86400}[want]
		if x := f.Lines[0].Points[2].X; x != end/divide {
			t.Errorf("%g s are %g %s", end, x, want)
		}
	}
}
