package study

import (
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/reports"
)

func TestASpecificWarningReplacesTheGeneralOne(t *testing.T) {
	for specific, want := range map[finding.Code]int{finding.ReordersSharedKeys: 1, finding.NoEffect: 2} {
		o := new(Table)
		o.Findings = []finding.Finding{{Code: finding.SharedKeys}, {Code: finding.Coverage}}
		row := &scenario.Row{Row: reports.Row{Result: &bench.Result{Findings: []finding.Finding{{Code: finding.SharedKeys}, {Code: specific}}}}}
		o.Results = []*scenario.Row{row}
		o.dropGeneralWarning()
		assert.Check(t, len(o.Findings) == want && len(row.Findings) == want && finding.Has(row.Findings, specific),
			specific)
	}
}
