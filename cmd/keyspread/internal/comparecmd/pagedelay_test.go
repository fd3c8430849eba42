package comparecmd

import (
	"fmt"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/bench/strategy/strategytest"
	"github.com/keyspread/keyspread/reports/document"
)

var (
	floodSuite = fmt.Sprintf("about-mine: workload=bot problem=%s\n", strategytest.Flood) +
		simulatedLine("bot", "key-hash", 20.5, 0, "0.09 delayed-key-share 20.5 other-utilisation") +
		simulatedLine("bot", "spray", 2, 1, "1 delayed-key-share 2 other-utilisation") +
		simulatedLine("bot", "table", 20.5, 0, "0.0901 delayed-key-share 20.5 other-utilisation") +
		simulatedLine("bot", "apart", 20, 0, "0 delayed-key-share 0.6 other-utilisation") +
		"BenchmarkMine/workload=bot/strategy=bound 1 20 utilisation\n"
	calmSuite = simulatedLine("calm", "key-hash", 0.9, 0, "0 delayed-key-share 0.9 other-utilisation") +
		simulatedLine("calm", "apart", 0.7, 0, "0 delayed-key-share 0.7 other-utilisation")
)

func TestAFloodIsJudgedByWhomItDelays(t *testing.T) {
	const want = "A key that exceeds the capacity of the whole group delays no other key with apart, " +
		"9.0% of the other keys with key-hash or table, and 100% with spray."
	assert.Equal(t, conclusionsOf(t, floodSuite)[1], want+" The lag of that key keeps growing with each of those.")
	keepingUp := strings.Replace(floodSuite, "20 utilisation", "0.9 utilisation", 1)
	assert.Equal(t, conclusionsOf(t, keepingUp)[1], want)
}

func TestTheDelayStandsBesideTheBalance(t *testing.T) {
	chart := showBenchmarks(t, floodSuite).AllCharts()[0]
	assert.Equal(t, chart.Title, "The flood delays no other key with apart")
	assert.Equal(t, chart.Table.Columns[1].Label, "other keys that wait")
	assert.Equal(t, chart.Table.Rows[0].Cells[1].Value, 0.09)
	assert.Equal(t, chart.Table.Rows[3].Cells[0].Note, "others 60%")

	grid := showBenchmarks(t, floodSuite+calmSuite).AllCharts()[0].Grid
	assert.Assert(t, is.Len(grid.Columns, 3))
	assert.Equal(t, grid.Columns[1].Label, "keys delayed")
	assert.DeepEqual(t, grid.Rows[1].Cells[1], document.GridCell{Value: 1, Tone: document.Overloaded, OrderingLoss: 1})
	assert.DeepEqual(t, grid.Rows[3].Cells[:2], []document.GridCell{{Value: 20, Notes: []string{"others 60%"}}, {}})
}

func TestTheDelayShowsOnlyWhereRecordsWait(t *testing.T) {
	heldBack := strings.Replace(calmSuite, "0 delayed-key-share", "0.3 delayed-key-share", 1)
	for output, want := range map[string]bool{floodSuite: true, heldBack: true, calmSuite: false} {
		d := showBenchmarks(t, output)
		assert.Check(t, strings.Contains(encode(t, document.Markdown, d), "| keys delayed |") == want, output)
		assert.Check(t, (d.AllCharts()[0].Table.Columns[1].Title == "Delayed") == want, output)
	}
}
