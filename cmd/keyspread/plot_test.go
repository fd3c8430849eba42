package main

import (
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/simulatecmd"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/document"
	"github.com/keyspread/keyspread/reports/figures"
)

// A gallery has the charts that plot would write.
type gallery struct {
	*simulatecmd.Gallery
	t *testing.T
}

// galleryOf runs plot in this process, with the short simulations of [runQuickly], and writes no file.
func galleryOf(t *testing.T, arguments string) gallery {
	t.Helper()
	g := gallery{t: t}
	define := func(r *runner) action {
		var o plotOptions
		o.flags(r)
		return func() (_ *document.Document, err error) {
			g.Gallery, err = o.gallery(r)
			return nil, err
		}
	}
	root := command{name: "keyspread", subcommands: []command{{name: "plot", args: plotCommand.args, define: define}}}
	var stderr strings.Builder
	args := append(strings.Fields("plot "+arguments), "-o", t.TempDir())
	assert.Equal(t, shortened(root, quickRecords).run(t.Context(), args, nil, io.Discard, &stderr), exitOK, &stderr)
	return g
}

func (g gallery) chart(name reports.ChartName) *document.Chart {
	g.t.Helper()
	i := slices.IndexFunc(g.Charts, func(c *document.Chart) bool { return c.Name == string(name) })
	assert.Assert(g.t, i >= 0, "there is no chart %s: %v", name, g.LeftOut)
	return g.Charts[i]
}

func (g gallery) names() string {
	var names []string
	for _, c := range g.Charts {
		names = append(names, c.Name)
	}
	return strings.Join(names, " ")
}

// A simulatedRow has the figures of one row of simulate.
type simulatedRow struct {
	Strategy, Label                                            string
	Partitions                                                 int
	Utilisation, Imbalance, SplitShare                         float64
	KeysMovedShare, RecordsMovedShare, DelayedKeyShare, LagMax float64
}

// simulatedRows runs simulate as galleryOf runs plot.
func simulatedRows(t *testing.T, arguments string) []simulatedRow {
	t.Helper()
	var stdout, stderr strings.Builder
	assert.Equal(t, runQuickly(t.Context(), strings.Fields("simulate "+arguments+" --format json"), nil, &stdout, &stderr), exitOK, &stderr)
	return decode[struct{ Results []simulatedRow }](t, stdout.String()).Results
}

const hotUser = "users=5000,top-key=25% --rate 6k/s --consumer-rate 1k/s"

// oddKeys writes a trace whose hot keys have long names, and names in other scripts.
func oddKeys(t *testing.T) string {
	names := []string{"東京都渋谷区の注文サービス", "заказы-москва-центральный-склад", strings.Repeat("tenant/eu-west-1/", 12), "طلبات-القاهرة", "🔥🔥"}
	var trace strings.Builder
	trace.WriteString("time,key\n")
	for i := range 6000 {
		key := fmt.Sprint("user-", i*7919%400)
		if i%3 == 0 {
			key = names[i/1200]
		}
		fmt.Fprintf(&trace, "%d,%s\n", 1_700_000_000_000+100*int64(i), key)
	}
	path := filepath.Join(t.TempDir(), "orders.csv")
	writeFile(t, path, trace.String())
	return path
}

// Every chart that applies is drawn, and is a slide on which no label overlaps another or leaves the picture.
func TestPlotsAreLegible(t *testing.T) {
	const usual = "load strategies keys partitions salts skew churn"
	for name, c := range map[string]struct {
		arguments, charts string
		quick             bool
	}{
		"one hot key":      {hotUser + " --growth 50%/y -p 12", "load strategies keys partitions salts skew growth churn lag", true},
		"no rates":         {"users=5000,top-key=25%,others=equal", usual, false},
		"even load":        {"users=5000 --rate 6k/s --consumer-rate 1k/s", "load keys partitions skew churn", false},
		"flood":            {"users=5000,top-key=80%,others=equal --rate 25k/s --consumer-rate 1k/s", usual + " lag", false},
		"3 partitions":     {"users=5000,top-key=25% -p 3", usual, false},
		"1 partition":      {"users=50 -p 1", "load keys partitions skew churn", false},
		"1,000 partitions": {"users=50k,top-key=1% -p 1000", usual, false},
		"threads":          {hotUser + " --set consumers.threads=4 --consumers 4", usual + " lag", false},
		"500 tenants": {
			"keys=20k,tenants=500,top-tenant=20% --key tenant -p 24 --rate 10k/s --consumer-rate 1k/s", usual + " tenants lag", false,
		},
		"odd names": {oddKeys(t) + " --rate 6k/s --consumer-rate 1k/s", "load strategies keys timeline partitions salts skew churn lag", false},
		"wikipedia": {
			"example:wikipedia -p 12 --rate 6k/s --consumer-rate 1k/s", "load strategies keys timeline partitions salts skew churn lag", false,
		},
		"bytes":        {"example:flights --tenant - --rate 1MB/s --consumer-rate 90kB/s --chart load,keys,partitions", "load keys partitions", false},
		"live topic":   {"kafka://demo/orders --consumer-rate 40/s --chart load,timeline", "load timeline", false},
		"several keys": {"many-tenants --key tenant,user", "load strategies tenants lag", false},
		"migrations":   {"growing-topic --chart load,migration", "load migration", false},
		"other sweep":  {hotUser + " --sweep consumers=3,6,12 --chart sweep", "sweep", false},
	} {
		t.Run(name, func(t *testing.T) {
			if !c.quick {
				testmode.SkipUnlessNightly(t)
			}
			t.Parallel()
			g := galleryOf(t, c.arguments)
			assert.Check(t, is.Equal(g.names(), c.charts))
			for _, chart := range g.Charts {
				assert.Check(t, figures.Check(chart), chart.Name)
				assert.Check(t, is.Regexp(`(Simulated|Calculated)\.$`, chart.Subtitle))
				checkTitleFigures(t, chart)
			}
		})
	}
}

var percentage = regexp.MustCompile(`[\d,.]+%`)

// checkTitleFigures requires that every percentage in a title is also written or drawn on the chart itself.
func checkTitleFigures(t *testing.T, chart *document.Chart) {
	t.Helper()
	untitled := *chart
	untitled.Title = ""
	svg, err := figures.Render(&untitled, document.SVG)
	assert.NilError(t, err)
	for _, figure := range percentage.FindAllString(chart.Title, -1) {
		assert.Check(t, strings.Contains(string(svg), figure), "%s lacks the %s of its title %q", chart.Name, figure, chart.Title)
	}
}

func highestBar(panel *document.LoadPanel) (highest float64) {
	for _, bar := range panel.Bars {
		highest = max(highest, bar.Value)
	}
	return highest
}

func percent(utilisation float64) string {
	return units.FormatUtilisation(utilisation, metrics.UtilisationLimit)
}

func TestPlotEqualsSimulate(t *testing.T) {
	testmode.SkipUnlessLong(t)
	for name, arguments := range map[string]string{
		"description": hotUser,
		"counts":      "example:airports --rate 20k/s --consumer-rate 1k/s --consumers 6",
		"trace":       "example:wikipedia --rate 6k/s --consumer-rate 1k/s",
	} {
		t.Run(name, func(t *testing.T) {
			if name != "description" {
				testmode.SkipUnlessNightly(t)
			}
			t.Parallel()
			g, rows := galleryOf(t, arguments), simulatedRows(t, arguments)

			table := g.chart(reports.Strategies).Table
			assert.Assert(t, is.Len(table.Rows, len(rows)))
			for i, r := range rows {
				assertClose(t, r.Label, table.Rows[i].Cells[0].Value, r.Utilisation)
				assertClose(t, r.Label, table.Rows[i].Cells[1].Value, r.Imbalance)
				assertClose(t, r.Label, table.Rows[i].Cells[2].Value, r.DelayedKeyShare)
			}

			panels := g.chart(reports.Load).LoadPanels
			assert.Assert(t, is.Len(panels, 3))
			for i, strategy := range []string{"key-hash", "salted", "isolated"} {
				r := rows[slices.IndexFunc(rows, func(r simulatedRow) bool { return r.Strategy == strategy })]
				assertClose(t, r.Label, highestBar(panels[i]), r.Utilisation)
				assert.Check(t, strings.HasPrefix(panels[i].Figures[0].Text, percent(r.Utilisation)+","))
				assert.Check(t, is.Equal(panels[i].Numbered, name == "trace"))
			}

			for i, strategy := range []string{"key-hash", "salted"} {
				for _, p := range g.chart(reports.Partitions).Lines[i].Points {
					counted := simulatedRows(t, fmt.Sprintf("%s -p 12,%.0f --strategy %s", arguments, p.X, strategy))
					assert.Check(t, is.Equal(percent(p.Y), percent(counted[len(counted)-1].Utilisation)), "%s on %.0f", strategy, p.X)
				}
			}

			salts := g.chart(reports.Salts)
			for i, r := range simulatedRows(t, arguments+" --strategy salted --sweep salts=2,4,8,16,32") {
				assertClose(t, r.Label, salts.Panels[0].Lines[0].Points[i+1].Y, r.Utilisation)
				assertClose(t, r.Label, salts.Panels[1].Lines[0].Points[i+1].Y, r.SplitShare)
			}

			doubled := simulatedRows(t, arguments+" -p 12,24 --strategy key-hash")[1]
			assert.Check(t, is.Equal(g.chart(reports.Churn).Marks[0].Name, "24 partitions: "+units.FormatPercent(doubled.KeysMovedShare)))

			if name == "trace" {
				hottest := 0.0
				for _, x := range slices.Concat(g.chart(reports.Timeline).Timeline.Values...) {
					if !math.IsNaN(x) {
						hottest = max(hottest, x)
					}
				}
				assertClose(t, "the hottest cell", hottest, rows[0].Utilisation)
			}
		})
	}
}

func TestSkewEqualsASweep(t *testing.T) {
	testmode.SkipUnlessLong(t)
	t.Parallel()
	skew := galleryOf(t, hotUser+" --chart skew").chart(reports.Skew).Panels[0]
	assert.Equal(t, skew.Cursors[0].X, 0.25)
	var shares []string
	for _, p := range skew.Lines[0].Points {
		shares = append(shares, fmt.Sprintf("%.10g%%", 100*p.X))
	}
	sweep := " --sweep top-key=" + strings.Join(shares, ",")
	swept := galleryOf(t, hotUser+" --chart skew"+sweep).chart(reports.Skew).Panels[0]
	for i, r := range simulatedRows(t, hotUser+" --strategy key-hash"+sweep) {
		assert.Check(t, is.Equal(percent(skew.Lines[0].Points[i].Y), percent(r.Utilisation)), shares[i])
		assertClose(t, shares[i], swept.Lines[0].Points[i].Y, r.Utilisation)
	}
}

func TestASweepChangesOnlyItsOwnChart(t *testing.T) {
	testmode.SkipUnlessLong(t)
	t.Parallel()
	plain := galleryOf(t, hotUser+" --chart load")
	g := galleryOf(t, hotUser+" --chart load,salts,skew,sweep --sweep rate=2k/s,8k/s --sweep salts=2,4 --sweep top-key=5%,25%")
	assert.Equal(t, g.chart(reports.Load).Title, plain.chart(reports.Load).Title)
	for name, want := range map[reports.ChartName][]float64{reports.Salts: {1, 2, 4}, reports.Skew: {0.05, 0.25}, reports.Sweep: {2000, 8000}} {
		var values []float64
		for _, p := range g.chart(name).Panels[0].Lines[0].Points {
			values = append(values, p.X)
		}
		assert.Check(t, is.DeepEqual(values, want), name)
	}
	assert.Check(t, is.Len(g.Premises, 0))
	assert.Check(t, is.Contains(galleryOf(t, hotUser+" --chart load --sweep consumers=2,4").Premises[0], "--consumers 2"))
}

func TestOnlyASweptRateIsPerSecond(t *testing.T) {
	testmode.SkipUnlessLong(t)
	t.Parallel()
	const inBytes = "users=500 --rate 6MB/s --record-size 1kB --consumer-rate 1k/s --chart sweep --sweep "
	for sweep, label := range map[string]string{
		"record-size=1kB,2kB":   "record size",
		"rate=2MB/s,4MB/s":      "topic rate per second",
		"rate=2MB,4MB":          "topic rate per second",
		"consumer-rate=1MB,2MB": "consumer rate per second",
	} {
		assert.Check(t, is.Equal(galleryOf(t, inBytes+sweep).chart(reports.Sweep).Panels[0].X.Label, label))
	}
}

func TestASweepSetsTheSharesOfARealKey(t *testing.T) {
	testmode.SkipUnlessLong(t)
	t.Parallel()
	skew := galleryOf(t, "example:airports --rate 1k/s --consumer-rate 1k/s --chart skew --sweep top-key=30%,10%").chart(reports.Skew)
	points := skew.Panels[0].Lines[0].Points
	assert.Assert(t, is.Len(points, 2))
	assert.Check(t, points[0].X == 0.1 && points[1].X == 0.3 && points[1].Y > 0.3, points)
}

// The threads that a plan needs in three years are not those of today's group.
func TestOnlyGrowthHasThePlannersThreads(t *testing.T) {
	testmode.SkipUnlessLong(t)
	t.Parallel()
	const arguments = "keys=1200,top-key=0.7% --rate 3k/s --processing-time 10ms"
	g := galleryOf(t, arguments+" --growth 50%/y --chart load,growth")
	assert.Assert(t, is.Contains(g.Premises[0], "threads"))
	bars := g.chart(reports.Load).LoadPanels[0]
	simulated := simulatedRows(t, fmt.Sprintf("%s -p %d", arguments, len(bars.Bars)))
	assertClose(t, "key hashing", highestBar(bars), simulated[0].Utilisation)
	assert.Check(t, is.Contains(g.chart(reports.Growth).Subtitle, "A thread processes"))
}

// The planner chooses the count and the group, and the marks are where it says that they reach the target.
func TestGrowthEqualsPlan(t *testing.T) {
	testmode.SkipUnlessLong(t)
	t.Parallel()
	const arguments = "users=200k,top-key=2% --rate 1k/s --consumer-rate 200/s --growth 50%/y --horizon 2y"
	best := reviewOf(t, "%s", arguments).Plans[0]
	growth := galleryOf(t, arguments+" --chart growth").chart(reports.Growth)
	assert.Check(t, is.Contains(growth.Lines[0].Name, units.Plural(best.Partitions, "partition")))
	assert.Check(t, is.Equal(percent(growth.Lines[0].Points[len(growth.Lines[0].Points)-1].Y), percent(best.Utilisation)))
	group := growth.Lines[len(growth.Lines)-1]
	assert.Check(t, is.Contains(group.Name, "schedule"))
	assert.Check(t, slices.ContainsFunc(growth.Marks, func(m document.Mark) bool {
		return m.X == 0 && m.Name == units.Plural(best.ConsumersToday, "consumer")
	}), growth.Marks)
	assert.Check(t, is.Equal(percent(group.Points[0].Y), percent(best.Headroom.TodayUtilisation)))
	months := 12 * math.Log(best.Headroom.TodayRate/1000) / math.Log(1.5)
	assert.Check(t, is.Contains(growth.Title, units.Plural(int(math.Round(months)), "month")))
}

// At the given rate, nobody is delayed, so every protection would look needless.
func TestTenantsEqualsTheSurgeOfAReview(t *testing.T) {
	testmode.SkipUnlessLong(t)
	t.Parallel()
	for _, arguments := range []string{
		"keys=20k,tenants=50,top-tenant=20% -p 12 --rate 5k/s --consumer-rate 1k/s", "testdata/faults/accounts.csv -p 12 --rate 7k/s --consumer-rate 1k/s",
	} {
		surge := reviewOf(t, "%s", arguments).Evidence.Tenants.Surge
		chart := galleryOf(t, arguments+" --chart tenants").chart(reports.Tenants)
		assert.Check(t, figures.Check(chart))
		assert.Check(t, *surge.Results[0].DelayedTenants > 0)
		assert.Check(t, is.Contains(chart.Title, units.FormatNumber(surge.Factor)+" times"))
		assert.Assert(t, is.Len(chart.Table.Rows, len(surge.Results)))
		for i, r := range surge.Results {
			assertClose(t, r.Label, chart.Table.Rows[i].Cells[0].Value, float64(*r.DelayedTenants))
			assertClose(t, r.Label, chart.Table.Rows[i].Cells[1].Value, r.Utilisation)
		}
	}
}

func TestPlotOfASavedPlan(t *testing.T) {
	testmode.SkipUnlessLong(t)
	t.Parallel()
	for _, input := range []string{"example:airports --rate 20k/s --consumer-rate 2500/s", hotUser + " --allow-reorder"} {
		path := filepath.Join(t.TempDir(), "plan.json")
		quickShell(t, "", fmt.Sprintf("keyspread plan %s -p 12 -o %s", input, path))
		saved := reviewOf(t, "%s -p 12", input)
		panels := galleryOf(t, path+" --chart load").chart(reports.Load).LoadPanels
		assert.Assert(t, is.Len(panels, 2))
		assert.Check(t, is.Equal(percent(highestBar(panels[0])), percent(saved.Find(plan.Today).Utilisation)), input)
		assertClose(t, input, highestBar(panels[1]), simulatedRows(t, path)[0].Utilisation)
		if saved.Plans[0].KeepsOrder { // Otherwise a router decides at run time, and short runs differ.
			assert.Check(t, is.Equal(percent(highestBar(panels[1])), percent(saved.Plans[0].Utilisation)), input)
		}
	}
}

func TestPlotHasTheTargetAndTheHeadroomOfASavedPlan(t *testing.T) {
	testmode.SkipUnlessLong(t)
	t.Parallel()
	const arguments = "users=200k,top-key=2% --rate 1k/s --consumer-rate 200/s --growth 50%/y --horizon 1y --utilisation 70%"
	path := filepath.Join(t.TempDir(), "plan.json")
	quickShell(t, "", fmt.Sprintf("keyspread plan %s -o %s", arguments, path))
	g := galleryOf(t, path+" --chart load,partitions,growth")
	for _, chart := range g.Charts {
		assertClose(t, chart.Name, chart.Limit, 0.7)
	}
	lines := g.chart(reports.Growth).Lines
	assert.Equal(t, percent(lines[len(lines)-1].Points[0].Y), percent(reviewOf(t, "%s", arguments).Plans[0].Headroom.TodayUtilisation))
}

func TestPlotSaysIfNoCountHandlesTheGrowth(t *testing.T) {
	testmode.SkipUnlessLong(t)
	t.Parallel()
	g := galleryOf(t, hotUser+" --growth 50%/y --chart load")
	assert.Check(t, is.Contains(g.Premises[0], "the charts assume 12."))
	assert.Check(t, is.Contains(g.chart(reports.Load).Subtitle, "12 partitions (assumed)"))
}

// TestGallery runs the commands of reports/README.md, and compares its pictures with what they draw.
func TestGallery(t *testing.T) {
	skipUnlessNightlyOrUpdating(t)
	t.Parallel()
	page, dir := readText(t, "../../reports/README.md"), t.TempDir()
	shown := regexp.MustCompile("(?m)^## (.*)\n\n.*\\(gallery/(\\w+)\\.svg\\)\n\n```sh\n(.*)\n").FindAllStringSubmatch(page, -1)
	assert.Check(t, is.Len(shown, len(reports.ChartNames())))
	for _, section := range shown {
		question, name, command := section[1], section[2], section[3]
		assert.Check(t, is.Equal(question, reports.ChartName(name).Question()))
		shell(t, dir, command)
		checkGolden(t, "../../reports/gallery/"+name+".svg", readText(t, filepath.Join(dir, name+".svg")))
	}
	files, err := filepath.Glob("../../reports/gallery/*.svg")
	assert.NilError(t, err)
	assert.Check(t, is.Len(files, len(shown)))
}

// The page must show every picture of the gallery, with a command below it. TestDocumentation draws the pictures of the
// guides, so the command below such a picture must be one that its guide runs.
func TestGalleryShowsEveryPicture(t *testing.T) {
	page := readText(t, "../../reports/README.md")
	assert.NilError(t, fs.WalkDir(os.DirFS("../../reports"), "gallery", func(picture string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		_, below, isShown := strings.Cut(page, "]("+picture+")\n\n```sh\n")
		assert.Assert(t, isShown, "reports/README.md does not show %s with a command", picture)
		if strings.HasPrefix(picture, "gallery/guides/") {
			command, _, _ := strings.Cut(below, "\n")
			drawsIt := func(guide string) bool {
				text := readText(t, guide)
				return strings.Contains(text, picture) && strings.Contains(text, "$ "+command)
			}
			assert.Check(t, slices.ContainsFunc(documents(), drawsIt), "no guide draws %s with %s", picture, command)
		}
		return nil
	}))
}
