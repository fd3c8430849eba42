package comparecmd

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/bench/strategy/strategytest"
	"github.com/keyspread/keyspread/reports/document"
)

// ownSuite has none of the standard workloads, and hardly any of our strategies.
var ownSuite = fmt.Sprintf(`about-mine: workload=orders problem=%s
about-mine: workload=clicks problem=%s
about-mine: workload=more problem=%s
about-mine: workload=loud problem=%s
about-mine: strategy=table list=true partitioner=false
about-mine: strategy=wasteful list=true partitioner=true
`, strategytest.HotKeys, strategytest.MovingKeys, strategytest.Growth, strategytest.NoisyTenant) +
	simulatedLine("orders", "key-hash", 1.5, 0, "") +
	simulatedLine("orders", "wasteful", 0.5, 0.6, "") +
	simulatedLine("orders", "table", 0.7, 0.3, "") +
	simulatedLine("orders", "guess", 0.9, 0.2, "1 splits-any-key") +
	simulatedLine("orders", "spray", 0.5, 1, "") +
	"BenchmarkMine/workload=orders/strategy=bound 1 1.2 utilisation 0.25 split-share 0 allocs/op\n" +
	simulatedLine("clicks", "key-hash", 0.9, 0, "") +
	simulatedLine("clicks", "table", 0.6, 0.1, "1.3 backtest-utilisation") +
	simulatedLine("clicks", "guess", 0.7, 0.1, "1 splits-any-key") +
	simulatedLine("clicks", "spray", 0.85, 1, "") +
	simulatedLine("more", "key-hash", 0.5, 0, "0.5 keys-moved-share") +
	simulatedLine("more", "ring", 0.5, 0, "0.2 keys-moved-share") +
	simulatedLine("loud", "key-hash", 1.1, 0, "7 delayed-tenants 4 consumers") +
	simulatedLine("loud", "apart", 0.7, 0, "0 delayed-tenants 6 consumers")

func simulatedLine(workload, strategy string, utilisation, split float64, more string) string {
	return fmt.Sprintf("BenchmarkMine/workload=%s/strategy=%s 1 5 ns/op %g utilisation %g split-share 0 reordered-share %s\n",
		workload, strategy, utilisation, split, more)
}

// withoutRuns removes the lines that contain any of the parts.
func withoutRuns(output string, parts ...string) string {
	return strings.Join(slices.DeleteFunc(strings.Split(output, "\n"), func(line string) bool {
		return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(line, part) })
	}), "\n")
}

func conclusionsOf(t *testing.T, output string) []string {
	d := showBenchmarks(t, output)
	return slices.Concat(d.Summary, d.Sections[0].Summary, d.Sections[0].Notes)
}

func TestConclusionsFollowTheFigures(t *testing.T) {
	assert.DeepEqual(t, conclusionsOf(t, ownSuite), []string{
		"With key hashing, a consumer exceeds the 80% target on 3 of 4 workloads, and reaches 150% on orders.",
		"On orders, the same keys are hot all the time. These strategies always meet the target there: wasteful (60% ordering loss), table (30% ordering loss) and spray (100% ordering loss).",
		"On clicks, the hot keys change. These strategies always meet the target there: guess (10% ordering loss; any key can lose its order).",
		"On clicks, some strategies were given the hot keys in advance. " +
			"Given only those of the first half, the busiest consumer of the second half is at 130% with table.",
		"When the topic grows, ring moves 20% of the keys, and key hashing moves 50%.",
		"The noisy tenant delays no other tenant with apart, and 7 other tenants with key-hash. " +
			"Every consumer is within the target only with apart. With apart, the group has 2 more consumers.",
	})
	steady := strings.Replace(ownSuite, movingKeysProblem, hotKeysProblem, 1)
	assert.Equal(t, conclusionsOf(t, steady)[1],
		"On orders and clicks, the same keys are hot all the time. These strategies always meet the target there: table (10% to 30% ordering loss).")
}

func TestASubsetGetsOnlyItsOwnConclusions(t *testing.T) {
	for want, removed := range map[string][]string{
		"On orders, the same keys are hot all the time. These strategies always meet the target there: none.": {"key-hash", "table", "wasteful", "spray", "clicks", "more", "loud"},
		"With key hashing, every consumer is within the 80% target on more.":                                  {"orders", "clicks", "loud", "about"},
		"When the topic grows, ring moves 20% of the keys.":                                                   {"orders", "clicks", "loud", "key-hash"},
		"An operation takes 5 ns in Mine/workload=more/strategy=ring.":                                        {"orders", "clicks", "loud", "key-hash", "about"},
	} {
		assert.Check(t, is.DeepEqual(conclusionsOf(t, withoutRuns(ownSuite, removed...)), []string{want}))
	}
	chart := showBenchmarks(t, withoutRuns(ownSuite, "bound")).AllCharts()[0]
	assert.Check(t, !strings.Contains(chart.Title+chart.Subtitle, "bound") && !strings.Contains(chart.Title, "limit"))
}

func TestOneChartHasStrategiesAgainstWorkloads(t *testing.T) {
	d := showBenchmarks(t, "note-mine: How.\n"+ownSuite)
	var titles, got []string
	for _, section := range d.Sections {
		titles = append(titles, section.Title)
	}
	assert.DeepEqual(t, titles, []string{"Mine", "All figures", "Method"})
	assert.Assert(t, is.Len(d.Sections[0].Charts, 1))
	g := d.Sections[0].Charts[0].Grid
	for _, row := range g.Rows {
		line := row.Name + " (" + row.Remark + ")"
		for i, cell := range row.Cells {
			if !math.IsNaN(cell.Value) {
				line += fmt.Sprint(" ", g.Columns[i].Title, ":", cell.Value, cell.Notes)
			}
		}
		got = append(got, strings.ReplaceAll(line, " []", ""))
	}
	assert.DeepEqual(t, got, []string{
		"key-hash () orders:1.5 clicks:0.9 more:0.5 more:0.5 loud:1.1 loud:7",
		"wasteful (needs hot keys, own partitioner) orders:0.5 [60% unordered]",
		"table (needs hot keys, stock partitioner) orders:0.7 [30% unordered] clicks:0.6 [10% unordered knew hot keys] clicks:1.3",
		"guess () orders:0.9 [20%* unordered] clicks:0.7 [10%* unordered]",
		"spray () orders:0.5 [100% unordered] clicks:0.85 [100% unordered]",
		"ring () more:0.5 more:0.2",
		"apart () loud:0.7 [+2 consumers] loud:0",
		"bound (best with every key in order) orders:1.2 [or 25% unordered]",
	})
}

func TestOneWorkloadGetsBars(t *testing.T) {
	chart := showBenchmarks(t, withoutRuns(ownSuite, "clicks", "more", "loud")).AllCharts()[0]
	assert.Check(t, slices.ContainsFunc(chart.Table.Rows, func(r document.BarRow) bool { return r.Bound }))
}

func TestOtherBenchmarksOpenWithTheirRange(t *testing.T) {
	for output, want := range map[string]string{
		"BenchmarkA 1 7 hits/op\nBenchmarkB 1 30 ns/op\nBenchmarkC/n=1 1 20 ns/op\n": "An operation takes from 20 ns in C/n=1 to 30 ns in B.",
		"BenchmarkA 1 7 hits/op\n": "The metric hits/op is 7 in A.",
	} {
		assert.Check(t, is.DeepEqual(showBenchmarks(t, output).Summary, []string{want}))
	}
}

func TestThreadsAreStatedAsACost(t *testing.T) {
	pool := ownSuite + simulatedLine("orders", "pool", 0.4, 0, "8 threads 0 records-moved-share")
	assert.Check(t, is.Contains(conclusionsOf(t, pool)[1], "pool (0% ordering loss; 8 threads in each consumer)"))
	rows := showBenchmarks(t, pool).AllCharts()[0].Grid.Rows
	i := slices.IndexFunc(rows, func(r document.GridRow) bool { return r.Name == "pool" })
	assert.DeepEqual(t, rows[i].Cells[0].Notes, []string{"8 threads"})
	bars := showBenchmarks(t, withoutRuns(pool, "clicks", "more", "loud")).AllCharts()[0].Table.Rows
	assert.Equal(t, bars[len(bars)-1].Remark, "8 threads")
}

func TestThePageDescribesTheWorkloads(t *testing.T) {
	described := strings.Replace(ownSuite, "problem="+hotKeysProblem, "problem="+hotKeysProblem+" -- One shop sends 5/s: a=b.", 1)
	assert.Equal(t, fmt.Sprint(showBenchmarks(t, described).Sections[0].Tables[0].Rows), "[[orders One shop sends 5/s: a=b.]]")
	assert.DeepEqual(t, conclusionsOf(t, described), conclusionsOf(t, ownSuite))
}
