package reports

import (
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports/document"
	"github.com/keyspread/keyspread/salting"
)

// resultOf returns a result on 12 partitions, whose largest key needs 30% of a consumer.
func resultOf(s strategy.Strategy, utilisation float64) *bench.Result {
	return &bench.Result{
		Strategy: s, Label: strategy.Label(s), Partitions: 12, Consumers: 12, Threads: 1, Runs: 1, HotKeys: new(4),
		LargestKey: &bench.KeyPeak{Key: partition.KeyName("bot"), Share: 0.05, Utilisation: 0.3},
		Bound:      metrics.Bound{EvenUtilisation: 0.5},
		Summary:    metrics.Summary{Utilisation: utilisation, MeanUtilisation: utilisation, KeysMovedShare: new(0.0)},
	}
}

func titleOf(r *bench.Result) string {
	title, _ := namesOf(r)
	return title
}

// textOf returns the text output with single spaces.
func textOf(t *testing.T, d *document.Document) string {
	t.Helper()
	var text strings.Builder
	assert.NilError(t, document.Encode(&text, document.Text, d))
	return strings.Join(strings.Fields(text.String()), " ")
}

func TestEveryBuiltInStrategyHasAName(t *testing.T) {
	named := map[string]bool{}
	for _, kind := range append(strategy.Kinds(), strategy.Forms()...) {
		r := resultOf(kind.Default, 0.5)
		name := titleOf(r)
		assert.Check(t, name != r.Label && !named[name], "%s: %s", kind.Name, name)
		named[name] = true
	}
	assert.Equal(t, titleOf(resultOf(&strategy.Salted{Salts: 8}, 0.5)), "Salt the 4 largest keys, with 8 salts each")
	top := &strategy.Salted{HotSelection: strategy.HotSelection{Top: 1}, Salts: 8} // Four keys have been the largest in turn.
	assert.Equal(t, titleOf(resultOf(top, 0.5)), "Salt the current top key, with 8 salts")
}

func TestChosenSaltsNameOnlyTheKeysThatTheySplit(t *testing.T) {
	r := resultOf(&strategy.Salted{Chosen: true}, 0.5)
	r.KeysMovedShare = new(0.01)
	assert.Equal(t, titleOf(r), "Move whole keys to quiet partitions")

	r.SplitShare = 0.2
	assert.Equal(t, titleOf(r), "Salt the 4 largest keys onto quiet partitions")

	r.HeavyKeys = []bench.HeavyKey{{}, {Salting: []bench.KeySalting{{Parts: 2}}}} // The largest key stays whole.
	assert.Equal(t, titleOf(r), "Salt 4 hot keys onto quiet partitions")

	r.Strategy = &strategy.Salted{Table: salting.Table{{Partitions: []int{0, 1}}, {Partitions: []int{2}}}}
	assert.Equal(t, titleOf(r), "Salt 1 hot key onto quiet partitions")
}

func TestADoubtAboutLatenciesIsAWarningOnlyBesideThem(t *testing.T) {
	r := resultOf(&strategy.Quota{}, 0.5)
	r.Findings = []finding.Finding{{Code: finding.OverQuota, Severity: finding.Warning, Count: 9}}
	assert.Equal(t, Compare(r).Findings[0].Severity, finding.Note)
	r.LatencyP99Seconds = new(0.02)
	assert.Equal(t, Compare(r).Findings[0].Severity, finding.Warning)
}

func TestRowsOfOneNameAreToldApart(t *testing.T) {
	c := NewComparison(resultOf(&strategy.Overflow{}, 0.5), resultOf(&strategy.Overflow{}, 0.6))
	c.Results[0].Variant, c.Results[1].Variant = "decay=1s", "decay=9s"
	assert.Equal(t, c.Name(c.Results[1]), "overflow (decay=9s)")
	assert.Check(t, c.RowName(c.Results[0]) != c.RowName(c.Results[1]))
}

func TestTheAnswerSaysWhetherMorePartitionsHelp(t *testing.T) {
	for want, change := range map[string]func(*bench.Result){
		"More partitions and consumers could help.":                 func(*bench.Result) {},
		"needs 90% of a consumer, so more partitions cannot fix":    func(r *bench.Result) { r.LargestKey.Utilisation = 0.9 },
		"every consumer to 110%, so the group needs more capacity.": func(r *bench.Result) { r.Bound.EvenUtilisation = 1.1 },
	} {
		r := resultOf(&strategy.KeyHash{}, 1.2)
		change(r)
		assert.Check(t, is.Contains(textOf(t, Compare(r)), want))
	}
}

func TestAGroupThatCannotClearABacklogIsMarked(t *testing.T) {
	shared := resultOf(&strategy.ShareGroup{}, 0.4)
	shared.BacklogGrows = true
	text := textOf(t, Compare(resultOf(&strategy.KeyHash{}, 0.9), shared))
	for _, want := range []string{"12 consumers ○ 40%", "○ within the target, but records wait", "No option both meets the 80% target and can clear a backlog."} {
		assert.Check(t, is.Contains(text, want))
	}
}

func TestChangingHotKeysGiveOneWarning(t *testing.T) {
	results := []*bench.Result{resultOf(&strategy.KeyHash{}, 1.2), resultOf(&strategy.Salted{Salts: 8}, 0.7), resultOf(&strategy.Isolated{}, 0.9)}
	for _, r := range results {
		r.Findings = []finding.Finding{{Code: finding.HotKeysChange, Severity: finding.Warning, Value: 1}}
		r.Hindsight = strategy.MakesList(r.Strategy)
	}
	d := Compare(results...)
	assert.Assert(t, is.Len(d.Findings, 1))
	assert.Check(t, is.Contains(d.Findings[0].Text, "salting and isolation assume that the hot keys are known in advance"))
	assert.Check(t, is.Contains(d.Summary, "No option meets the 80% target, unless the hot keys are known in advance."))
}

func TestASweepHasOneVerdictForNeighbouringValues(t *testing.T) {
	c := &Comparison{PartitionsToday: 12}
	for i, share := range []string{"1%", "2%", "3%", "4%"} {
		c.Results = append(c.Results, &Row{
			Today: true, Situation: []Setting{{"top-key", "Largest key", share}},
			Result: resultOf(&strategy.KeyHash{}, 0.65+0.1*float64(i)),
		})
	}
	sentences := c.Answer()
	assert.DeepEqual(t, sentences[len(sentences)-2:], []string{
		"The 80% target at top-key=1% to 2% is met with key hashing.", "With key hashing, the 80% target is missed at top-key=3% to 4%.",
	})
}

func TestTheLatencyGivesWayInAWideTable(t *testing.T) {
	r := resultOf(&strategy.KeyHash{}, 0.5)
	r.LatencyP99Seconds = new(0.02)
	for key, shown := range map[string]bool{"user": true, strings.Repeat("x", 60): false} {
		c, d := NewComparison(r), new(document.Document)
		c.Results[0].Key = key
		c.AddTable(d)
		assert.Check(t, strings.Contains(textOf(t, d), "20 ms") == shown, key)
		d.Verbose = true
		assert.Check(t, is.Contains(textOf(t, d), "20 ms"))
	}
}

func TestWithinAccuracy(t *testing.T) {
	for _, c := range []struct {
		unit                       units.Kind
		reference, inside, outside float64
	}{
		{units.KindSeconds, 0, 0.025, 0.026}, {units.KindCount, 20, 5, 4}, {units.KindShare, 0, 0.01, 0.011}, {units.KindRatio,
			10, 11, 11.1},
	} {
		assert.Check(t, WithinAccuracy(c.unit, c.inside, c.reference) && !WithinAccuracy(c.unit, c.outside, c.reference), c)
	}
}

func TestTheChartOfTheLoadKeepsACallersStrategy(t *testing.T) {
	var results []*bench.Result
	for _, s := range append(strategy.ForHotKeys(), strategy.FromFunc("mine", nil)) {
		results = append(results, resultOf(s, 0.9))
	}
	c := NewComparison(results...)
	var names []string
	for _, o := range fewest(c.Options(c.Results...), MaxPanels) {
		names = append(names, o.Name)
	}
	assert.Assert(t, is.Len(names, MaxPanels))
	assert.Equal(t, names[0], "Key hashing (today)")
	assert.Equal(t, names[MaxPanels-1], "mine")
}

func TestTheTextFollowsTheTarget(t *testing.T) {
	results := []*bench.Result{resultOf(&strategy.KeyHash{}, 0.7), resultOf(&strategy.Salted{Salts: 8}, 0.55)}
	assert.Check(t, is.Contains(textOf(t, Compare(results...)), "✓ 70%"))
	for _, r := range results {
		r.Target = 0.6
	}
	d := Compare(results...)
	d.Verbose = true
	text := textOf(t, d)
	for _, want := range []string{"! 70%", "✓ 55%", "above the 60% target", "The 60% target is met with", "✓ within the 60% target"} {
		assert.Check(t, is.Contains(text, want))
	}
	assert.Check(t, !strings.Contains(text, "80%"), text)
	assert.Check(t, is.Equal(MetricCell("", "utilisation", results[0]).Limit, 0.6))
	assert.Check(t, is.Equal(ChartsOf(NewComparison(results...)).Target, 0.6))
}

func TestASweepOverTargetsJudgesEachRowByItsOwn(t *testing.T) {
	c := &Comparison{PartitionsToday: 12}
	for _, target := range []float64{0.9, 0.6} {
		r := NewRow(resultOf(&strategy.KeyHash{}, 0.7))
		r.Today, r.Target, r.Situation = true, target, []Setting{{"utilisation", "Target", units.FormatLimit(target)}}
		c.Results = append(c.Results, &r)
	}
	d := &document.Document{Summary: c.Answer()}
	c.AddTable(d)
	text := textOf(t, d)
	for _, want := range []string{"90% ✓ 70%", "60% ! 70%", "The 90% target at", "the 60% target is missed", "✓ within the target"} {
		assert.Check(t, is.Contains(text, want))
	}
	assert.Check(t, is.Equal(ChartsOf(c).Target, 0.6))
}
