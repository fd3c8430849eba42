package comparecmd

import (
	"cmp"
	"slices"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/layout"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/document"
)

// hindsightSign follows the name of a strategy in a table, which has no room for hindsightMark.
const hindsightSign = "†"

// storeTerms explains the sub-benchmarks and the units of package storetest.
var storeTerms = []document.Term{
	{Name: "callers=1", Meaning: "one consumer thread claims the ID of each record, and then marks the ID as done"},
	{Name: "callers=16", Meaning: "16 consumer threads do the same with one store"},
	{Name: "claims=redelivered", Meaning: "only the claim, for an ID that is already done"},
	{Name: "claims=hot-key", Meaning: "only the claim, always for the same ID"},
	{Name: "claims=new", Meaning: "only the claim, for a new ID"},
	{Name: "claims=batch", Meaning: "only the claim, for a new ID in a batch of 64"},
	{Name: "entries", Meaning: "the IDs that the store has at the start"},
	{Name: "B/entry", Meaning: "the bytes of memory for each ID"},
}

// suiteTerms explains the tables of package strategytest.
var suiteTerms = []document.Term{
	{Name: "strategy", Meaning: "keyspread simulate --list describes the built-in strategies"},
	{Name: "sec/op", Meaning: "the measured time to choose the partitions for all records of the workload"},
}

// legend explains the columns, the rows and the marks that the tables of a family have.
func (f family) legend() []document.Term {
	if newStores(f) != nil {
		return where(storeTerms, func(t document.Term) bool { return f.has(func(r familyRow) bool { return r.mentions(t.Name) }) })
	}
	terms := f.metricTerms()
	if _, isSuite := newSuite(f); isSuite {
		terms = append(terms, suiteTerms...)
	}
	if f.has(func(r familyRow) bool { return r.splitMark() != "" }) {
		terms = append(terms, document.Term{Name: "*", Meaning: "the ordering loss of this simulation; any key can lose its order"})
	}
	if f.has(func(r familyRow) bool { return f.hasHindsight(r.benchmarkSummary) }) {
		terms = append(terms, document.Term{Name: hindsightSign, Meaning: "given the hot keys in advance, although they change"})
	}
	if f.has(familyRow.isBound) {
		terms = append(terms, document.Term{Name: metrics.BoundBenchmark, Meaning: boundMeaning})
	}
	return terms
}

// metricTerms explains the simulated columns of the default output, in the words of simulate where that has the column.
func (f family) metricTerms() (terms []document.Term) {
	var shown []string
	for _, group := range layout.GroupBy(f.rows, func(r familyRow) string { return r.group }) {
		delay := delayUnit(group)
		for _, r := range group {
			for _, v := range where(r.Values, func(v benchmarkValue) bool { return v.simulated != nil && !isMinor(v.Unit, delay) }) {
				shown = append(shown, v.Unit)
			}
		}
	}
	for _, m := range where(knownMetrics, func(m metrics.Metric) bool { return slices.Contains(shown, m.BenchmarkUnit()) }) {
		terms = append(terms, document.Term{Name: m.Label, Meaning: cmp.Or(reports.ColumnMeaning(m.Label), m.Help)})
	}
	return terms
}

func (f family) has(passes func(familyRow) bool) bool { return slices.ContainsFunc(f.rows, passes) }

// mentions reports whether a benchmark has a parameter, such as "callers=1", or a unit.
func (b benchmarkSummary) mentions(term string) bool {
	return b.median(term) >= 0 || slices.ContainsFunc(b.parameters, func(p parameter) bool { return p.String() == term })
}
