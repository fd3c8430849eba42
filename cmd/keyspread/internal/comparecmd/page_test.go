package comparecmd

import (
	"fmt"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"
	"gotest.tools/v3/golden"

	"github.com/keyspread/keyspread/reports/document"
	"github.com/keyspread/keyspread/reports/figures"
)

func showBenchmarks(t *testing.T, output string) *document.Document {
	t.Helper()
	d, err := Page(strings.NewReader(output), "bench.txt")
	assert.NilError(t, err)
	return d
}

func TestBenchmarksShareOneChart(t *testing.T) {
	charts := showBenchmarks(t, `
BenchmarkEncode/codec=json/size=small-8 1 10 ns/op
BenchmarkEncode/codec=json/size=large-8 1 20 ns/op
BenchmarkEncode/codec=gob/size=small-8 1 30 ns/op
BenchmarkEncode/size=large/codec=xml-8 1 40 ns/op
BenchmarkEncode/copy-8 1 50 ns/op
`).AllCharts()
	assert.Assert(t, is.Len(charts, 1))
	var got []string
	for _, dot := range charts[0].Dots {
		got = append(got, fmt.Sprintf("%s %s %.0f", dot.Group, dot.Name, 1e9*dot.Value))
	}
	assert.DeepEqual(t, got, []string{
		"size=small codec=json 10", "size=small codec=gob 30", "size=large codec=json 20", "size=large codec=xml 40",
		"copy Encode 50",
	})
}

func TestEveryBenchmarkIsDrawn(t *testing.T) {
	output := "BenchmarkA/n=row0 1 0 ns/op\nBenchmarkA/n=row1 1 7 hits/op\n"
	const rows = document.MaxRows + 10
	for i := 2; i < rows; i++ {
		output += fmt.Sprintf("BenchmarkA/n=row%d 1 %[1]d ns/op\n", i)
	}
	var drawn string
	for _, chart := range showBenchmarks(t, output).AllCharts() {
		image, err := figures.Render(chart, document.SVG)
		assert.NilError(t, err)
		drawn += string(image)
	}
	for i := range rows { // The first row would be alone in its chart, and has nothing to show.
		assert.Check(t, strings.Contains(drawn, fmt.Sprintf(">n=row%d<", i)) == (i > 0), "row %d", i)
	}
}

func TestAChartNamesOnlyItsOwnMachine(t *testing.T) {
	const function = "cpu: %s\nBenchmark%s/n=1 1 1 ns/op\nBenchmark%[2]s/n=2 1 2 ns/op\n"
	d := showBenchmarks(t, fmt.Sprintf(function, "old", "A")+fmt.Sprintf(function, "new", "B"))
	assert.Check(t, is.Contains(d.Basis, "measured on old, new."))
	assert.Check(t, is.Regexp("measured on new$", d.AllCharts()[1].Subtitle))
}

func TestBenchmarkRemarks(t *testing.T) {
	d := showBenchmarks(t, `
note-dedup: First.
note-dedup: Second.
BenchmarkDedup/store=memory 1 10 ns/op
missing-redis: No Redis.
BenchmarkDedup/store=bbolt 1 10 ns/op
missing-redis: No Redis.
missing-postgres: No Postgres.
`)
	assert.DeepEqual(t, d.Summary[1:], []string{"No Redis.", "No Postgres."})
	assert.DeepEqual(t, d.Sections[1].Sections[0].Notes, []string{"First.", "Second."})
	assert.Equal(t, d.Sections[1].Title, "Method")
	assert.Check(t, d.Sections[0].Charts[0].Dots[1].Group == "", "a remark must not split the results")
}

func TestOnlyTheSimulatorsMetricsAreCalledSimulated(t *testing.T) {
	d := showBenchmarks(t, "BenchmarkServer 1 9 ns/op 2 p99-sec 3 imbalance\nBenchmarkStrategy 1 9 ns/op 2 p99-sec 0 reordered-share\n")
	server, strategy := d.Sections[0].Tables[0], d.Sections[1].Tables[0]
	assert.Check(t, is.Len(server.Rows, 0))
	assert.Equal(t, fmt.Sprint(strategy.Title, strategy.Rows), "simulated[[Strategy 2 s 0%]]")
}

func TestTwoStrategiesStandSideBySide(t *testing.T) {
	var output string
	for workload := range 3 {
		output += fmt.Sprintf("BenchmarkA/workload=%d/strategy=ours 1 1 ns/op\nBenchmarkA/workload=%[1]d/strategy=yours 1 1 ns/op\n", workload)
	}
	second := showBenchmarks(t, output).AllCharts()[0].Dots[1]
	assert.Equal(t, second.Group+" "+second.Name, "workload=0 yours")
}

func TestAParameterMayBeNamedLikeAMetric(t *testing.T) {
	var page strings.Builder
	assert.NilError(t, document.Encode(&page, document.Markdown, showBenchmarks(t, "BenchmarkPool/workers=7 1 11 workers\n")))
	assert.Check(t, is.Contains(page.String(), "| 7 | 11 |"))
}

// dotsOf returns the group and the name of each row in the chart of some benchmarks.
func dotsOf(t *testing.T, benchmarks string) (rows []string) {
	var output string
	for name := range strings.FieldsSeq(benchmarks) {
		output += "BenchmarkA/" + name + " 1 1 ns/op\n"
	}
	for _, dot := range showBenchmarks(t, output).AllCharts()[0].Dots {
		rows = append(rows, strings.TrimSpace(dot.Group+" "+dot.Name))
	}
	return rows
}

func TestANumberInANameIsNoCoreCount(t *testing.T) {
	for benchmarks, want := range map[string][]string{
		"store=lru-4 store=lru-16 store=map":       {"lru-4", "lru-16", "map"},
		"store=lru-4-8 store=lru-16-8 store=map-8": {"lru-4", "lru-16", "map"},
		"store=lru store=lru-1":                    {"lru", "lru-1"},
		"store=lru store=lru-4 store=map store=map-4": {
			"gomaxprocs=1 lru", "gomaxprocs=1 map", "gomaxprocs=4 lru", "gomaxprocs=4 map",
		},
	} {
		assert.Check(t, is.DeepEqual(dotsOf(t, benchmarks), want), benchmarks)
	}
}

func TestASingleStoreDoesNotNameTheRows(t *testing.T) {
	got := dotsOf(t, "store=redis/policy=lru store=redis/policy=lfu")
	assert.DeepEqual(t, got, []string{"store=redis policy=lru", "store=redis policy=lfu"})
}

func TestAStrategysRowStatesItsGroupAndDelayedTenants(t *testing.T) {
	const result = "BenchmarkA/strategy=%s 1 1 utilisation 0 split-share 0 records-moved-share %d consumers %d delayed-tenants\n"
	output := fmt.Sprintf(result, "isolated", 13, 2) + fmt.Sprintf(result, "dedicated", 18, 0) + fmt.Sprintf(result, "quota", 12, 0)
	var remarks []string
	for _, row := range showBenchmarks(t, output).AllCharts()[0].Table.Rows {
		remarks = append(remarks, fmt.Sprint(row.Remark, ": ", row.Cells[1].Value))
	}
	assert.DeepEqual(t, remarks, []string{"13 consumers: 2", "18 consumers: 0", ": 0"})
}

func encode(t *testing.T, format document.Format, d *document.Document) string {
	t.Helper()
	var b strings.Builder
	if err := document.Encode(&b, format, d); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func TestBenchmarkSummary(t *testing.T) {
	d, err := Page(strings.NewReader(`cpu: a
BenchmarkX-2 1 1 B/op
BenchmarkX-2 1 9 B/op
BenchmarkX-2 1 2 B/op
BenchmarkX 1 7 B/op
cpu: b
BenchmarkX-2 1 4 B/op
BenchmarkX-2 1 6 B/op
`), "bench.txt")
	assert.NilError(t, err)
	const want = `benchmark,runs,unit,median,low,high
X/cpu=a/gomaxprocs=2,3,B/op,2,1,9
X/cpu=a/gomaxprocs=1,1,B/op,7,7,7
X/cpu=b/gomaxprocs=2,2,B/op,5,4,6
`
	if got := encode(t, document.CSV, d); got != want {
		t.Errorf("got:\n%swant:\n%s", got, want)
	}
	golden.Assert(t, encode(t, document.Text, d), "benchmarks.txt")
}

func TestBenchmarkErrors(t *testing.T) {
	for text, want := range map[string]string{
		"PASS\n": "x.txt has no benchmark results",
		"BenchmarkA 1 5 ns/op\n--- FAIL: BenchmarkB\n": `x.txt:2: the benchmarks failed with "--- FAIL: BenchmarkB"`,
		"BenchmarkA 1 NaN ns/op\n":                     "x.txt:1: benchmark A reports NaN",
	} {
		_, err := Page(strings.NewReader(text), "x.txt")
		assert.ErrorContains(t, err, want)
	}
}

// The widest table is that of a trace with tenants, whose hot keys change.
func TestAWorkloadIsOneTableOnATerminal(t *testing.T) {
	const figures = "1.5 imbalance 0.1 delayed-key-share 46 delayed-tenants 2 other-utilisation 5 p99-sec " +
		"0.1 keys-moved-share 0.2 records-moved-share 12 consumers"
	output := "# about-mine: workload=trace problem=moving-keys\n# about-mine: strategy=isolated-topic list=true\n" +
		simulatedLine("trace", "threads", 20.5, 0, figures+" 16 threads") +
		simulatedLine("trace", "isolated-topic", 0.5, 0.3, figures+" 1.2 backtest-utilisation 1 splits-any-key")
	d := showBenchmarks(t, output)
	assert.Equal(t, strings.Count(encode(t, document.Text, d), "\nisolated-topic†"), 2, "one table is simulated, and one is measured")
	var explained []string
	for _, term := range d.Sections[1].Sections[0].Legend {
		explained = append(explained, term.Name)
	}
	assert.DeepEqual(t, explained, []string{
		"imbalance", "busiest consumer", "tenants delayed", "ordering loss", "churn", "consumers", "threads", "on new traffic",
		"strategy", "sec/op", "*", "†",
	})
	d.Verbose = true
	assert.Check(t, is.Contains(encode(t, document.Markdown, d), "| p99 latency |"))
}
