package browser

import (
	"cmp"
	"context"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"gonum.org/v1/gonum/floats"
	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports/document"
)

// checkDecision requires that the first screen is enough to decide, and that the page is short.
func (b tab) checkDecision(status string) {
	assert.Check(b, is.Equal(value[string](b, `all(".status")[0].textContent`), status))
	for _, selector := range []string{".decision", "figure"} {
		bottom := value[float64](b, `visible(%q)[0].getBoundingClientRect().bottom`, selector)
		assert.Check(b, bottom <= 800, "%s ends at %.0f px", selector, bottom)
	}
	assert.Check(b, is.Equal(value[string](b, `all("figure")[0].dataset.name`), "load"))
	assert.Check(b, is.Regexp("^Options,.*Evidence,.*Assumptions(,Steps)?$", value[string](b, `all("h2").map(h => h.textContent).join()`)))
	assert.Check(b, is.Equal(value[int](b, `visible(".table").filter(e => e.scrollWidth > e.clientWidth).length`), 0))
	pdf := result(b, chromedp.PrintToPDF(chromedp.PDFPaper(chromedp.PaperA4)))
	sheets := len(regexp.MustCompile(`/Type /Page\b`).FindAll(pdf, -1))
	const mostSheets = 7 // A sheet has room for two charts, and the longest of these reviews has eight beside its text.
	assert.Check(b, sheets >= 1 && sheets <= mostSheets, "the page prints on %d sheets", sheets)
}

// engineUtilisation applies the plan in plan.json to its input at other rates.
func engineUtilisation(t *testing.T, input string, rate, throughput float64) float64 {
	var file map[string]any
	assert.NilError(t, json.Unmarshal([]byte(readText(t, "plan.json")), &file))
	parameters := file["parameters"].(map[string]any)
	parameters["rate"] = rate
	parameters["consumerRate"] = throughput
	text, err := json.Marshal(file)
	assert.NilError(t, err)
	writeFile(t, "changed.json", string(text))

	mustExit(t, "check changed.json "+input+" --warn-only -o checked.csv", 0)
	rows, err := csv.NewReader(strings.NewReader(readText(t, "checked.csv"))).ReadAll()
	assert.NilError(t, err)
	row := rows[slices.IndexFunc(rows, func(row []string) bool { return slices.Contains(row, "utilisation") })]
	observed, err := strconv.ParseFloat(row[slices.Index(rows[0], "observed")], 64)
	assert.NilError(t, err)
	return observed
}

func (b tab) enter(rate, throughput float64) {
	for i, x := range []float64{rate, throughput} {
		b.eval(`all("input")[%d].focus(); document.activeElement.select()`, i)
		b.do(chromedp.KeyEvent(fmt.Sprint(x)))
	}
}

// option returns the texts in a row of the table of options, by column. The row is the first whose name starts with the given text.
func (b tab) option(name string) map[string]string {
	return value[map[string]string](b, `const [header, ...rows] = all("table").find(t => t.rows[0].cells[0].textContent == "Option").rows;
		const row = rows.find(r => r.cells[0].firstChild.textContent.startsWith(%q));
		Object.fromEntries([...row.cells].map((c, i) => [header.cells[i].textContent, c.textContent]))`, name)
}

// drawnUtilisation measures the highest bar of the plan against the line at 100%.
func (b tab) drawnUtilisation() float64 {
	return value[float64](b, `const bars = visible("[data-name=load] .bars").at(-1).getBoundingClientRect();
		const full = visible("[data-name=load] .rule path").at(-2).getBoundingClientRect();
		bars.height / (bars.bottom - (full.top + full.bottom) / 2)`)
}

func testWhatIf(t *testing.T, chromium context.Context) {
	verdicts := map[document.Tone]string{document.Fine: "works", document.AtRisk: "above the target", document.Overloaded: "overloaded"}
	for _, c := range []struct {
		choice, row, input, flags string
		rate, throughput          float64
	}{
		{"partitions", "Grow to", "example:airports", "--consumer-rate 2500/s", 20000, 2500},
		{"pinned", "Pin ", "example:airports", "--consumer-rate 2500/s", 20000, 2500},
		{"salted", "Salt ", "example:wikipedia", "--consumer-rate 1000/s --peak-window 1m", 6000, 1000},
		{"threads", "Give each consumer", "example:npm", "--processing-time 50ms --consumers 5", 2000, 20},
	} {
		t.Run(c.choice, func(t *testing.T) {
			path := filepath.Join(cmp.Or(*screenshots, t.TempDir()), "what-if-"+c.choice+".html")
			command := fmt.Sprintf("plan %s -p 12 --rate %g %s --choice %s -o ", c.input, c.rate, c.flags, c.choice)
			mustExit(t, command+path, 0)
			mustExit(t, command+"plan.json", 0)
			b := openTab(t, chromium, path, true)
			original := value[string](b, `all("main")[0].innerHTML`)
			reviewed := b.option(c.row)
			for _, factor := range [][2]float64{{0.5, 1}, {1.5, 0.75}, {1, 2}, {1.25, 1}} {
				rate, throughput := c.rate*factor[0], c.throughput*factor[1]
				want := engineUtilisation(t, c.input, rate, throughput)
				b.enter(rate, throughput)
				row := b.option(c.row)
				assert.Check(t, is.Equal(row["Busiest consumer"], units.FormatUtilisation(want, 0.8)))
				assert.Check(t, is.Equal(row["Verdict"], verdicts[document.ToneOf(want, 0.8)]))
				assert.Check(t, is.Equal(row["Within target up to"], units.FormatRate(units.Round(0.8*rate/want, 3))))
				assert.Check(t, scalar.EqualWithinAbs(b.drawnUtilisation(), want, 0.01), "drawn: %g, want %g", b.drawnUtilisation(), want)
				listed := strings.Contains(value[string](b, `all("output")[0].textContent`), c.row)
				assert.Check(t, is.Equal(listed, want <= 0.8))
				assert.Check(t, is.Equal(row["p99 latency"], "was "+reviewed["p99 latency"]))
				assert.Check(t, is.Equal(row["Ordering loss"], "was "+reviewed["Ordering loss"]))
				assert.Check(t, is.Regexp("^was ", b.option("Overflow")["Busiest consumer"]))
				assert.Check(t, is.Equal(b.option("Overflow")["Verdict"], "needs a new run"))
			}
			if *screenshots != "" {
				b.saveScreenshots(path)
			}
			b.enter(c.rate*0.8002/engineUtilisation(t, c.input, c.rate, c.throughput), c.throughput)
			assert.Check(t, is.Equal(b.option(c.row)["Busiest consumer"], "80.02%"))
			b.enter(c.rate, 0)
			assert.Check(t, b.count(".rescaled") == 0 && b.count("output:not(:empty)") == 1, "0 is not rejected")
			b.enter(1, 1)
			b.eval(`all(".what-if button")[0].click()`)
			assert.Check(t, value[string](b, `all("main")[0].innerHTML`) == original, "Reset does not restore the page")
		})
	}
}

// The script has its own copy of the rules for cut bars, and must leave no figure of the reviewed rates in a chart.
func testWhatIfFlood(t *testing.T, chromium context.Context) {
	control := document.Control{Label: "rate", Value: 1, Unit: "/s"}
	d := document.Document{WhatIf: &document.WhatIf{Rate: control, Throughput: control, Limit: 0.8, WriteLimit: 0.8}}
	d.Table("").Add(document.Cell{Column: "Option", Value: "any"}, document.Cell{Column: "load", Value: 1})
	chart := &document.Chart{Title: "stale", Subtitle: "stale", Notes: []string{"stale"}, Limit: 0.8}
	for _, peak := range []float64{3, 0.6} {
		chart.LoadPanels = append(chart.LoadPanels, &document.LoadPanel{
			Follows: document.AsConsumer, Figures: []document.PanelFigure{{Name: "figure", Text: "stale"}},
			Bars: []document.LoadBar{{Value: peak, Highlighted: peak / 2, Label: "stale"}, {Value: 0.2}},
		})
	}
	d.AddChart(chart)
	b := openDocument(t, chromium, &d)
	b.enter(2, 1)
	texts := value[[]string](b, `visible("figure text").map(text => text.textContent)`)
	assert.Check(t, !slices.Contains(texts, "stale"), texts)
	assert.Check(t, is.Contains(texts, "600%, overloaded"))
	assert.Check(t, is.Contains(texts, "120%, overloaded"))
	heights := value[[]float64](b, `const zero = visible(".bars")[0].getBoundingClientRect().bottom;
		const full = visible(".rule path")[0].getBoundingClientRect();
		visible(".bars").map(bars => bars.getBoundingClientRect().height / (zero - (full.top + full.bottom) / 2))`)
	assert.Check(t, floats.EqualApprox(heights, []float64{2, 1.2}, 0.02), "the first bar is cut at 200%%, but the heights are %v", heights)
	if *screenshots != "" {
		b.saveScreenshots(filepath.Join(*screenshots, "what-if-flood.html"))
	}
}

// The script has its own copy of the rules for percentages.
func testWhatIfPercentages(t *testing.T, chromium context.Context) {
	for _, limit := range []float64{0.8, 0.834, 0.667, 2.0 / 3, 6.0 / 13, 0.0001, 0.9998, 1 - 1.0/3000, 1} {
		control := document.Control{Label: "rate", Value: 1, Unit: "/s"}
		d := document.Document{WhatIf: &document.WhatIf{Rate: control, Throughput: control, Limit: limit, WriteLimit: limit}}
		table := d.Table("")
		var want []string
		for _, x := range []float64{
			0, 0.0002, 0.0625, 0.0996, 0.285, 0.625, 0.997, 0.9997, 1, 1.0002, 1.003, 15.626,
			0.996 * limit, 0.9999 * limit, limit, limit + 1e-10, limit + 1e-8, limit + 1e-4, limit + 0.004,
		} {
			half := &document.Rescale{Shows: document.Utilisation, Consumer: x / 2}
			table.Add(document.Cell{Column: "Option", Value: "any"}, document.Cell{Column: "load", Value: x / 2, Rescale: half})
			want = append(want, units.FormatUtilisation(x, limit))
		}
		b := openDocument(t, chromium, &d)
		b.enter(2, 1)
		got := value[[]string](b, `all("[data-rescale]").map(cell => cell.textContent)`)
		assert.Check(t, is.DeepEqual(got, want), "limit %v", limit)
	}
}

// Faster consumers do not relieve a partition. At 100 MB/s, the busiest of 12 is at 96.4%, and that of 24 at 51.1%.
func testWhatIfWrites(t *testing.T, chromium context.Context) {
	path := filepath.Join(t.TempDir(), "writes.html")
	mustExit(t, "plan example:flights --tenant - -p 12 --to 24 --rate 100MB/s --consumer-rate 20MB/s -o "+path, 0)
	b := openTab(t, chromium, path, true)
	b.enter(150, 200)
	row := b.option("Today")
	assert.Check(t, is.Equal(row["Verdict"], "above the write limit"))
	assert.Check(t, is.Equal(row["Within target up to, per second"], "83 MB/s"))
	assert.Check(t, scalar.EqualWithinAbs(b.drawnUtilisation(), 1.5*0.511, 0.01), "drawn: %g", b.drawnUtilisation())
}
