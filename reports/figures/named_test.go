package figures_test

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/profile"
	"github.com/keyspread/keyspread/reports/figures"
)

// TestFiles: names tell inputs apart where there are several, and no two are alike.
func TestFiles(t *testing.T) {
	named := func(inputs ...string) (list []figures.Named) {
		for _, input := range inputs {
			list = append(list, figures.Named{Kind: "churn", Input: input, Name: "java-3-to-java-6"})
		}
		return list
	}
	long := func(n int) figures.Named { return figures.Named{Kind: "spread", Name: strings.Repeat("x", n)} }
	for want, list := range map[string][]figures.Named{
		"lag":                    {{Kind: "lag"}},
		"churn-java-3-to-java-6": named("data/orders.csv"),
		"churn-orders-java-3-to-java-6 churn-pay-java-3-to-java-6":                                  named("data/orders.csv.gz", "pay.parquet"),
		"churn-a-keys-java-3-to-java-6 churn-b-keys-java-3-to-java-6":                               named("a/keys.csv", "b/keys.tsv"),
		"churn-zipf-1.05-keys-1e6-java-3-to-java-6 churn-k-java-3-to-java-6 churn-java-3-to-java-6": named("zipf:1.05,keys=1e6", "k.csv", ""),
		"churn-java-3-to-java-6 churn-java-3-to-java-6-2":                                           named("orders.csv", "orders.csv"),
		"spread-observed-A_B-2 spread-observed-a_b-2-2":                                             {{Kind: "spread", Name: "observed-A_B-2"}, {Kind: "spread", Name: "observed-a_b-2"}},
		"spread-" + strings.Repeat("x", 93) + " spread-" + strings.Repeat("x", 93) + "-2":           {long(500), long(400)},
	} {
		if got := strings.Join(figures.Files(list), " "); got != want {
			t.Errorf("%+v: %s, want %s", list, got, want)
		}
	}
	const seed = 14
	r := rand.New(rand.NewPCG(seed, 0))
	part := func() string {
		letters := []rune("aA-_./\\: é2")
		var text []rune
		for range r.IntN(4) {
			text = append(text, letters[r.IntN(len(letters))])
		}
		return string(text)
	}
	for range 2000 {
		var list []figures.Named
		for range 12 {
			list = append(list, figures.Named{Kind: "spread", Input: part(), Name: part()})
		}
		taken := map[string]bool{}
		for _, file := range figures.Files(list) {
			if taken[strings.ToLower(file)] || strings.ContainsAny(file, `/\: `) {
				t.Fatalf("random seed %d: %q of %+v", seed, file, list)
			}
			taken[strings.ToLower(file)] = true
		}
	}
}

// TestBytesFigure: bytes are in the units of tables, on the axis, beside the fair
// share and in words.
func TestBytesFigure(t *testing.T) {
	for _, row := range []struct {
		load []float64
		want []string
		not  string
	}{
		{[]float64{3 << 20, 7 << 20, 1 << 20}, []string{"2 MiB", "4 MiB", "6 MiB", "3.7 MiB"}, "M"},
		{[]float64{1 << 20, 1 << 20}, []string{"0.25 MiB", "1.00 MiB", "1.0 MiB"}, "k"},
		{[]float64{900 << 10, 100 << 10}, []string{"250 KiB", "1,000 KiB", "500.0 KiB"}, "M"},
		{[]float64{3, 1}, []string{"1 B", "2 B", "3 B"}, "KiB"},
		{[]float64{5 << 50, 1 << 50}, []string{"2 PiB", "4 PiB", "3.0 PiB"}, "e+"},
	} {
		f := figures.LoadBars{Load: row.load, Unit: "bytes", TopPartition: -1, Subtitle: "whose <it> is"}
		for _, x := range row.load {
			f.Fair += x / float64(len(row.load))
		}
		svg := render(t, f, "svg")
		texts := parse(t, svg).texts
		for _, want := range row.want {
			if !strings.Contains(strings.Join(texts, "|")+"|", want+"|") {
				t.Errorf("%v: no %q in %q", row.load, want, texts)
			}
		}
		for _, text := range texts {
			if strings.Contains(text, row.not) && !strings.HasSuffix(text, "iB") {
				t.Errorf("%v: %q", row.load, text)
			}
		}
		if !strings.Contains(string(svg), "<desc>whose &lt;it&gt; is: ") {
			t.Errorf("not said whose it is:\n%.400s", svg)
		}
	}
	r := placement.ObservedSpread([]placement.Load{{Bytes: 3 << 20}, {Bytes: 5 << 20}}, placement.Bytes)
	r.Input = "orders"
	n := figures.Spreads([]*placement.Spread{r})[0]
	if n.Caption != "orders: bytes per partition, observed over 2, with the fair share as a dashed line" || figures.Files([]figures.Named{n})[0] != "spread-observed-2-bytes" {
		t.Errorf("%+v", n)
	}
}

// TestTimeline: every record is in the figure, and of very many buckets neighbours
// are joined.
func TestTimeline(t *testing.T) {
	start := time.Date(2026, 12, 1, 13, 0, 0, 0, time.UTC).Unix()
	for _, row := range []struct {
		buckets, points int
		width           int64
		x, y            string
	}{
		{1, 1, 1, "seconds since 2026-12-01T13:00:00Z", "records in 1 second"},
		{477, 477, 300, "hours since 2026-12-01T13:00:00Z", "records in 5 minutes"},
		{1000, 1000, 3600, "days since 2026-12-01T13:00:00Z", "records in 1 hour"},
		{2500, 834, 1, "minutes since 2026-12-01T13:00:00Z", "records in 1 second, mean of 3 seconds"},
	} {
		line := &profile.Timeline{Width: row.width, First: start / row.width, Records: make([]int64, row.buckets), Bytes: make([]int64, row.buckets)}
		var want float64
		for i := range line.Records {
			line.Records[i] = int64(i % 7)
			want += float64(i % 7)
		}
		f := figures.Timeline(line, "t")
		points := f.Lines[0].Points
		if len(points) != row.points || f.XLabel != row.x || f.YLabel != row.y {
			t.Errorf("%d buckets: %d points, %q, %q", row.buckets, len(points), f.XLabel, f.YLabel)
		}
		var got float64
		joined := (row.buckets + row.points - 1) / row.points
		for i, p := range points {
			got += p.Y * float64(min(joined, row.buckets-i*joined))
		}
		if diff := got - want; diff > 1e-6 || diff < -1e-6 {
			t.Errorf("%d buckets: %g records of %g", row.buckets, got, want)
		}
		if len(renderTrend(t, f, "svg")) < 1000 {
			t.Error("empty")
		}
	}
	if list, err := figures.Profile(&profile.File{}); err != nil || list != nil {
		t.Errorf("a profile without times: %+v, %v", list, err)
	}
}
