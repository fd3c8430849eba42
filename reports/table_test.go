package reports

import (
	"testing"

	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/bench/units"
)

func TestShareStaysOnItsSideOfTheLimit(t *testing.T) {
	for want, c := range map[string]Cell{
		"80%":             {Value: 0.804},
		"80.4%":           {Value: 0.804, Limit: 0.8},
		"80.2% (75-80.4)": {Value: Interval{Median: 0.802, Low: 0.751, High: 0.804}, Limit: 0.8},
		"75%":             {Value: Interval{Median: 0.752, Low: 0.751, High: 0.753}, Limit: 0.8},
	} {
		c.Unit = units.KindShare
		assert.Check(t, is.Equal(c.String(), want))
	}
	assert.Check(t, is.Equal(Cell{Value: 0.804, Unit: units.KindRatio, Limit: 0.8}.String(), "0.80×"))
}
