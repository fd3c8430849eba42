package figures

import (
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports"
)

func TestQuantity(t *testing.T) {
	for _, c := range []struct {
		axis reports.Axis
		x    float64
		want string
	}{
		{reports.CountAxis("record"), 1, "1 record"},
		{reports.CountAxis("record").WithRemark("log scale"), 1200, "1,200 records"},
		{reports.Axis{Label: "bytes", Singular: "byte", Unit: units.KindBytes}, 1.5e6, "1.5 MB"},
		{reports.Axis{Label: "loss", Unit: units.KindCount}, 1, "loss 1"},
		{reports.Axis{Label: "moved from 1,200 partitions", Unit: units.KindShare}, 0.5, "moved from 1,200 partitions 50%"},
	} {
		assert.Equal(t, quantity(c.axis, c.x), c.want)
	}
}
