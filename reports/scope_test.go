package reports

import (
	"testing"

	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/bench/units"
)

func TestScopeSaysWhatItKnows(t *testing.T) {
	rate := units.Rate{PerSecond: 11_250}
	for want, scope := range map[string]Scope{
		"In 2 years, at a peak of 11,250 records/s. Group billing: 8 consumers.": {"in 2 years", rate, "billing", "8 consumers"},
		"Today, at a peak of 11,250 records/s. Group: 8 consumers.":              {Rate: rate, Group: "8 consumers"},
		"At any date.":    {When: "at any date"},
		"Group: billing.": {GroupName: "billing"},
		"":                {},
	} {
		assert.Check(t, is.Equal(scope.String(), want))
	}
}

func TestEveryChartNamesItsGroup(t *testing.T) {
	assert.Equal(t, (&Charts{GroupName: "search"}).newChart(Load, "").Scope, "Group: search.")
}
