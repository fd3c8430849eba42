package figures_test

import (
	"bytes"
	"math"
	"strings"
	"testing"

	"github.com/keyspread/keyspread/bench/study/dedupsim"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/figures"
)

func renderDots(t *testing.T, f figures.Dots, format string) []byte {
	t.Helper()
	var b bytes.Buffer
	if err := f.Write(&b, format); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func TestDotsSVG(t *testing.T) {
	f := figures.Dots{
		Title: "Claim by store", Subtitle: "n=1e6 · Some CPU", XLabel: "operations a second",
		Rows: []figures.Dot{
			{"hot", 16.4e6, 15e6, 17e6, "4.03× otter"}, {"otter", 4.07e6, 4e6, 4.2e6, ""}, {"<redis>", 15900, 15900, 15900, "1/256 of otter"},
		},
	}
	svg := renderDots(t, f, "svg")
	golden(t, "dots.svg", string(svg))
	text := strings.Join(parse(t, svg).texts, "\n")
	for _, want := range []string{"hot", "otter", "<redis>", "16.4M  4.03× otter", "operations a second, logarithmic", "100k", "10M"} {
		if !strings.Contains(text, want) {
			t.Errorf("no text %q in\n%s", want, text)
		}
	}
	if !strings.Contains(string(svg), "operations a second: hot 16.4M (4.03× otter); otter 4.07M; ") {
		t.Errorf("no summary in words in\n%.600s", svg)
	}
	for _, format := range figures.Formats() {
		if len(renderDots(t, f, format)) < 1000 {
			t.Errorf("%s is empty", format)
		}
	}
	// Near numbers are compared from 0.
	f.Rows = f.Rows[:2]
	if text := strings.Join(parse(t, renderDots(t, f, "svg")).texts, "\n"); strings.Contains(text, "logarithmic") || !strings.Contains(text, "\n0\n") {
		t.Errorf("two near numbers on\n%s", text)
	}
}

// TestDotsExtremes: no number breaks the layout, and what cannot be drawn is refused.
func TestDotsExtremes(t *testing.T) {
	one := func(value, low, high float64) figures.Dots {
		return figures.Dots{Rows: []figures.Dot{{strings.Repeat("a long name ", 30), value, low, high, strings.Repeat("note ", 50)}}}
	}
	var many figures.Dots
	for i := range figures.MaxDots {
		x := math.Pow(10, float64(i)-12)
		many.Rows = append(many.Rows, figures.Dot{Name: "x", Value: x, Low: x, High: x})
	}
	for i, f := range []figures.Dots{one(1, 1, 1), one(1e15, 1e15, 1e15), one(1e-15, 1e-15, 1e-15), one(1, 1e-15, 1e15), many} {
		d := parse(t, renderDots(t, f, "svg"))
		if len(d.texts) < 3 || len(d.texts) > 100 {
			t.Errorf("%d: %d texts %q", i, len(d.texts), d.texts)
		}
		for _, s := range d.texts {
			if strings.Contains(s, "NaN") || strings.Contains(s, "Inf") {
				t.Errorf("%d: text %q", i, s)
			}
		}
	}
	many.Rows = append(many.Rows, many.Rows[0])
	for want, f := range map[string]figures.Dots{
		"no rows":                  {},
		"25 rows: want up to 24":   many,
		"0, from 0 to 0: want num": one(0, 0, 0),
		"2, from 1 to 1: want num": one(2, 1, 1),
		"NaN, from NaN to NaN":     one(math.NaN(), math.NaN(), math.NaN()),
	} {
		var b bytes.Buffer
		if err := f.Write(&b, "svg"); err == nil || !strings.Contains(err.Error(), want) || b.Len() > 0 {
			t.Errorf("%v and %d bytes, want %s", err, b.Len(), want)
		}
	}
}

// TestBenchmarkFigures asserts what is drawn of compared benchmarks: a figure for each
// group, the fastest first.
func TestBenchmarkFigures(t *testing.T) {
	text := "cpu: Some CPU\n" +
		"BenchmarkClaim/store=otter/n=1-8 10 200 ns/op\nBenchmarkClaim/store=hot/n=1-8 10 40 ns/op\nBenchmarkClaim/store=hot/n=1-8 10 60 ns/op\n" +
		"BenchmarkClaim/store=slow/n=1-8 10 20000 ns/op\nBenchmarkClaim/store=hot/n=2-8 10 7 B/entry\nBenchmarkClaim/store=hot/n=3-8 10 60 ns/op\n"
	loaded, err := reports.Load(strings.NewReader(text), "bench.txt")
	if err != nil {
		t.Fatal(err)
	}
	plain, ok := loaded[0].Result.(*reports.SavedBenchmarks)
	if !ok {
		t.Fatalf("%T", loaded[0].Result)
	}
	s, err := plain.Compare("store", "otter")
	if err != nil {
		t.Fatal(err)
	}
	list := figures.Benchmarks(s)
	if got := strings.Join(figures.Files(list), " "); got != "benchmark-claim-n-1 benchmark-claim-n-3" { // n=2 has no time
		t.Error(got)
	}
	f, ok := list[0].Figure.(figures.Dots)
	if !ok || len(f.Rows) != 3 {
		t.Fatalf("%+v", list[0].Figure)
	}
	for i, want := range []figures.Dot{
		{"hot", 1 / 50e-9, 1 / 60e-9, 1 / 40e-9, "4.00× otter"}, {"otter", 5e6, 5e6, 5e6, ""}, {"slow", 50e3, 50e3, 50e3, "1/100 of otter"},
	} {
		got := f.Rows[i]
		if got.Name != want.Name || got.Note != want.Note || math.Abs(got.Value/want.Value-1) > 1e-9 || math.Abs(got.Low/want.Low-1) > 1e-9 || math.Abs(got.High/want.High-1) > 1e-9 {
			t.Errorf("row %d is %+v, want %+v", i, got, want)
		}
	}
}

// TestDedupFigures asserts the points of memory and of the slip curve.
func TestDedupFigures(t *testing.T) {
	hour := dedupsim.Duration(3600e9)
	size, err := dedupsim.Size(dedupsim.SizeParameters{Rate: 500, TTL: 24 * hour, EntryBytes: 150, MemoryBytes: 4e9})
	if err != nil {
		t.Fatal(err)
	}
	list := figures.DedupSize(size)
	if len(list) != 2 {
		t.Fatalf("%d figures", len(list))
	}
	claims := map[string]float64{}
	for i, row := range list[1].Figure.(figures.Dots).Rows {
		if claims[row.Name] = row.Value; i > 0 && row.Value > list[1].Figure.(figures.Dots).Rows[i-1].Value {
			t.Errorf("%s is above a slower one", row.Name)
		}
	}
	for _, s := range size.Stores {
		if claims[s.Store] != s.ClaimsPerSecond || claims[s.Store+", batches of 64"] != s.BatchClaimsPerSecond {
			t.Errorf("%s: %v", s.Store, claims)
		}
	}
	if claims["this workload"] != 500 {
		t.Errorf("the rate is not drawn: %v", claims)
	}
	memory := list[0].Figure.(figures.Trend)
	found := map[string][]figures.XY{}
	for _, l := range memory.Lines {
		found[l.Name] = l.Points
	}
	if p := found["150 B: all included"]; len(p) != 3 || p[1] != (figures.XY{X: 43.2e6, Y: 6.48}) || p[2] != (figures.XY{X: 86.4e6, Y: 12.96}) || memory.YLabel != "GB" {
		t.Errorf("%v in %s", p, memory.YLabel)
	}
	if p := found["memory of one node"]; len(p) != 2 || p[0].Y != 4 || p[1].Y != 4 {
		t.Errorf("%v", p)
	}
	for _, s := range size.Stores { // a line for each that was measured, none for others
		if _, drawn := found[s.Store+", "+s.Basis]; drawn != (s.Bytes != nil) {
			t.Errorf("%s is drawn: %t", s.Store, drawn)
		}
	}

	r := &dedupsim.SimulateResult{ByTTL: []dedupsim.TTLPoint{
		{TTL: 24 * hour, Redeliveries: 200, Duplicates: 0}, {TTL: 6 * hour, Redeliveries: 200, Duplicates: 150, Share: 0.75, Expected: 0.7, WithDurable: 2},
	}}
	slip := figures.DedupSimulation(r)[0].Figure.(figures.Trend)
	if slip.XLabel != "ttl of the hot tier, hours" || slip.Subtitle != "200 redeliveries, modelled" {
		t.Errorf("%s, %s", slip.XLabel, slip.Subtitle)
	}
	for i, y := range []float64{75, 70, 1} {
		if p := slip.Lines[i].Points; len(p) != 2 || p[0] != (figures.XY{X: 6, Y: y}) || p[1] != (figures.XY{X: 24}) {
			t.Errorf("line %s: %v", slip.Lines[i].Name, p)
		}
	}
	if list := figures.DedupSimulation(&dedupsim.SimulateResult{}); list != nil {
		t.Errorf("%v of nothing", list)
	}
}
