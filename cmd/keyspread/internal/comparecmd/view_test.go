package comparecmd

import (
	"fmt"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/cmdtest"
)

func TestWordsOfAComparison(t *testing.T) {
	time := func(ratio float64, v Verdict) *Time {
		return &Time{BaseSeconds: 1, HeadSeconds: ratio, Ratio: ratio, LowRatio: 0.4, HighRatio: 2, Runs: 10, P: 0.02, Verdict: v}
	}
	inPairs := time(0.5, Faster)
	inPairs.Paired = true
	base := &Base{Revision: "main", Commit: "1ac0e40b5d"}
	missing := []finding.Finding{{Code: MissingBenchmark, Subject: "A", Other: "b"}}
	var text strings.Builder
	for _, r := range []report{
		{Base: base, Comparison: &Comparison{Machine: "m", Findings: missing}},
		{Base: &Base{Revision: "1ac0", Commit: base.Commit}, Comparison: &Comparison{Machine: "m", Benchmarks: []Change{
			{Package: "x", Name: "A", Time: inPairs}, {Package: "y", Name: "A", Time: time(1, Unchanged)},
		}}},
		{Comparison: &Comparison{Options: Options{Threshold: 0.2}, Benchmarks: []Change{
			{Name: "Noisy", Time: time(1.5, Inconclusive)},
			{Name: "Setup", Allocs: &Allocs{Base: 1, Head: 2, Inconclusive: true},
				Bytes: &Allocs{Base: 8, Head: 16, Inconclusive: true}},
		}}},
		{Base: base, Unchanged: []string{"shop/tax"}, Comparison: &Comparison{}},
		{Base: base, Comparison: &Comparison{Options: Options{Threshold: 0.1}, Machine: "m", Benchmarks: []Change{
			{Name: "Cart/small", Time: time(1, Unchanged)},
			{Name: "Cart/large", NotTimed: true, Allocs: &Allocs{Base: 1, Head: 2, Increased: true}},
			{Name: "Strategy/hashed", NotTimed: true, Exact: []Exact{{Unit: "imbalance", Base: 1.501, Head: 1.502}}},
			{Name: "Strategy/salted", NotTimed: true, Exact: []Exact{{Unit: "imbalance", Base: 1, Head: 2, Worsened: true}},
				Accepted: map[string]string{"imbalance": "Fewer salts are easier to read."}},
		}}},
		{Comparison: &Comparison{Benchmarks: []Change{{Name: "Counted", Allocs: &Allocs{Base: 1, Head: 1}}}}},
		{Comparison: &Comparison{Benchmarks: []Change{
			{Name: "Exact",
				Exact: []Exact{{Unit: "imbalance", Base: 1, Head: 2, Worsened: true}, {Unit: "lag", Base: 3, Head: 3}}},
		}}},
	} {
		transcript := cmdtest.Transcript(t, view(&r))
		fmt.Fprintf(&text, "%sbasis %s\n\n", transcript, r.Basis)
	}
	cmdtest.Golden(t, "comparisons", text.String())
}

// Neither side has results for Redis, so only the remark shows that the gate has a gap.
func TestComparisonNamesAMissingServer(t *testing.T) {
	output := strings.Repeat("missing-redis: Redis is not installed.\nBenchmarkMemory 1 5 ns/op 0 allocs/op\n", 2)
	c, err := compare(output, output, Options{AllocsOnly: true})
	assert.NilError(t, err)
	d := view(&report{Comparison: c})
	assert.Equal(t, len(d.Findings), 1)
	assert.Equal(t, d.Findings[0].Text, "Redis is not installed. A regression there would go unnoticed.")
	assert.Equal(t, d.Summary[0], "No regression was found in 1 benchmark. 1 check could not be made.")
}

func TestPages(t *testing.T) {
	for name, output := range map[string]string{
		"suite": "about-mine: workload=more problem=growth from=12 to=18\n" + withoutRuns(ownSuite, "workload=more problem") +
			"BenchmarkMine/workload=clicks/strategy=bound 1 0.6 utilisation 0 split-share\n" +
			"about-mine: strategy=guess list=false partitioner=true\nabout-other: strategy=spray list=true\n",
		"workload": withoutRuns(ownSuite, "clicks", "more", "loud"),
		"stores": "goos: linux\ngoarch: arm64\ncpu: M\nnote-all: In general.\nnote-dedup: About stores.\n" +
			storeRuns(`
			sql 1 2000  sql 16 500  sql new 900  sql batch 100  sql redelivered 500
			two-tier-kv-sql 1 2600  two-tier-kv-sql 16 700  two-tier-kv-sql redelivered 100
			log 1 1200  log 16 1250  log-no-fsync 1 200  log-no-fsync 16 250`),
		"metrics": "BenchmarkA/runs=1 1 5 ns/op 2 MB/s 8 B/op 1 allocs/op 3 p99-sec 64 heap-B\n" +
			"BenchmarkA/runs=1 1 7 ns/op 4 MB/s 16 B/op 3 allocs/op 4 p99-sec 32 heap-B\n" +
			"BenchmarkA/runs=2 1 9 ns/op\nBenchmarkB/plain 1 -1 drift\nBenchmarkC 1 0 hits\n" +
			"BenchmarkD 1 0.1 reordered-share 2 imbalance\n",
	} {
		d := showBenchmarks(t, output)
		if name == "suite" { // The page of one workload has the same tables.
			d.Sections = d.Sections[:1]
		}
		text := cmdtest.Transcript(t, d)
		if grid := d.AllCharts()[0].Grid; grid != nil {
			for _, row := range grid.Rows {
				text += cmdtest.Dump(row) + "\n"
			}
		}
		cmdtest.Golden(t, "page-"+name, text)
	}
}

func TestBlockerOfASimulationWithdrawsTheConclusions(t *testing.T) {
	page := showBenchmarks(t, "blocker-wrong-client: Doubt.\n"+ownSuite).Page()
	assert.DeepEqual(t, page.Summary, []string{"No reliable answer: Doubt."})
}

func TestFurtherConclusions(t *testing.T) {
	var text strings.Builder
	for _, output := range []string{
		"about-mine: workload=a problem=hot-keys\n" + simulatedLine("a", "key-hash", 0.9, 0, "4 consumers") +
			simulatedLine("a", "apart", 0.8, 0, "5 consumers") + simulatedLine("a", "spray", 0.5, 0.8, "4 consumers"),
		"about-mine: workload=a problem=noisy-tenant\nabout-mine: workload=b problem=noisy-tenant\n" +
			simulatedLine("a", "x", 0.5, 0, "1 delayed-tenants") + simulatedLine("a", "y", 0.5, 0, "3 delayed-tenants") +
			simulatedLine("b/seed=2", "x", 0.9, 0, "0 delayed-tenants"),
	} {
		fmt.Fprintf(&text, "%s\n\n", strings.Join(conclusionsOf(t, output), "\n"))
	}
	cmdtest.Golden(t, "conclusions", text.String())
}

func TestLongFamiliesAreFolded(t *testing.T) {
	var output string
	for rows := 1; rows <= 21; rows++ {
		output += fmt.Sprintf("BenchmarkA/n=%d 1 1 ns/op\n", rows)
		if rows >= 20 {
			table := showBenchmarks(t, output).Sections[0].Tables[1]
			assert.Check(t, table.Whole && table.Folded == (rows == 21), rows)
		}
	}
}

func TestPhrases(t *testing.T) {
	three := make([]entry, 3)
	assert.Equal(t, workloadsOf(three[:2], three[:2]), "both workloads")
	assert.Equal(t, workloadsOf(three, three), "all 3 workloads")
}
