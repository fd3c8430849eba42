package figures

import (
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports/document"
)

func TestQuantity(t *testing.T) {
	for _, c := range []struct {
		axis document.Axis
		x    float64
		want string
	}{
		{document.CountAxis("record"), 1, "1 record"},
		{document.CountAxis("record").WithRemark("log scale"), 1200, "1,200 records"},
		{document.Axis{Label: "bytes", Singular: "byte", Unit: units.KindBytes}, 1.5e6, "1.5 MB"},
		{document.Axis{Label: "loss", Unit: units.KindCount}, 1, "loss 1"},
		{document.Axis{Label: "moved from 1,200 partitions", Unit: units.KindShare}, 0.5, "moved from 1,200 partitions 50%"},
	} {
		assert.Equal(t, quantity(c.axis, c.x), c.want)
	}
}
