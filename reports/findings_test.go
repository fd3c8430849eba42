package reports_test

import (
	"testing"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/reports"
)

func TestFindingsAreWordedOnce(t *testing.T) {
	idle := finding.Finding{Code: finding.GroupTooLarge, Count: 4, Total: 16}
	own := finding.Finding{Code: "own", Severity: finding.Note, Count: 2}
	worded := reports.Findings([]finding.Finding{idle, own}, []finding.Finding{idle})
	assert.Assert(t, cmp.Len(worded, 2))
	assert.Check(t, cmp.Contains(worded[0].Text, "16 consumers"))
	assert.Check(t, cmp.Contains(worded[0].Text, "Stop them"))
	assert.Equal(t, worded[1].Text, "note: own (count=2)")
}
