package reports

import (
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/reports/document"
)

func TestARemarkIsAMarkAWarningOrADetail(t *testing.T) {
	results := []*bench.Result{
		resultOf(&strategy.KeyHash{}, 1.2), resultOf(&strategy.Salted{Chosen: true}, 0.7), resultOf(&strategy.Overflow{}, 0.7),
		resultOf(&strategy.Isolated{Topic: "hot"}, 0.9), resultOf(&strategy.KeyHash{}, 0.9),
	}
	results[1].SplitShare, results[1].KeysMovedShare = 0.3, new(0.01)
	results[2].SplitsAnyKey = true
	results[3].ExtraConsumers = 2
	results[4].Partitions = 24
	d := Compare(results...)
	assert.Check(t, is.Len(d.Notes, 0))
	assert.Check(t, is.DeepEqual(d.Page().Warnings, []string{
		"Adding partitions to a topic cannot be undone, and consumers can skip records that reach a new partition too early.",
		"During a rollout, the records of a key that moves can be processed out of order.",
	}))
	text := textOf(t, d)
	for _, want := range []string{
		"diverts excess load ‡ ✓", "‡ needs keyspread's own partitioner", "in a new topic (+2) !", "(+2) needs 2 more consumers",
		"onto quiet partitions ✓", "quiet partitions the least loaded ones",
	} {
		assert.Check(t, is.Contains(text, want))
	}
	const detail = "Overflow is keyspread's own partitioner"
	assert.Check(t, !strings.Contains(text, detail))
	d.Verbose = true
	assert.Check(t, is.Contains(textOf(t, d), detail))

	c := NewComparison(results...)
	c.NoSuffixes = true
	assert.Check(t, is.Equal(c.marks(c.Results[1], c.Setups()[0]), " ‡"))
}

func TestALoadHasTheSameMarkInTheTableAndInEveryChart(t *testing.T) {
	for _, row := range []struct {
		load   float64
		stalls bool
		want   document.Tone
	}{
		{0.8, false, document.Fine}, {0.88, false, document.AtRisk}, {1.2, true, document.Overloaded},
		{0.8, true, document.Waiting}, {0.88, true, document.AtRisk},
	} {
		r := resultOf(&strategy.ShareGroup{}, row.load)
		r.BacklogGrows, r.SplitShare = row.stalls, 1
		c, d := NewComparison(r), Compare(r)
		options, charts := c.Options(c.Results...), ChartsOf(c)
		assert.Check(t, is.Contains(textOf(t, d), row.want.Sign()+" "+charts.percent(row.load)))
		assert.Check(t, is.Equal(len(d.Caveats) > 0, row.stalls && row.load <= 1), "only a warning shows that such a backlog never clears")

		cells, figures := charts.Strategies(options...).Table.Rows[0].Cells, charts.Load(options...).LoadPanels[0].Figures
		assert.Check(t, is.Equal(cells[0].Tone, row.want))
		assert.Check(t, is.Equal(figures[0].Tone, row.want))
		assert.Check(t, is.Equal(charts.lossCell(options[0]).Tone, document.Tone("")), "amber is for a load above the target")
	}
}
