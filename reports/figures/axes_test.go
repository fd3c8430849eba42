package figures

import (
	"strings"
	"testing"
	"time"

	"gonum.org/v1/plot"
	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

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

func labelsOf(ticks []plot.Tick) string {
	var labels []string
	for _, tick := range ticks {
		labels = append(labels, tick.Label)
	}
	return strings.Join(labels, "|")
}

func TestTicks(t *testing.T) {
	for _, c := range []struct {
		unit units.Kind
		scale
		want string
	}{
		{units.KindShare, fromZero(units.KindShare, 1.84, 0, 200), "0%|50%|100%|150%|200%"},
		{units.KindShare, scale{low: 0.4, high: 25, log: true, end: 300}, "50%|100%|200%|500%|1,000%|2,000%"},
		{units.KindCount, scale{low: 1, high: 1e12, log: true, end: 140}, "1|1,000|1,000,000|1,000,000,000|1,000,000,000,000"},
		{units.KindCount, fromZero(units.KindCount, 2, 0, 300), "0|1|2"},
		{units.KindSeconds, scale{high: 3600, end: 140}, "0 s|15 min|30 min|45 min|60 min"},
	} {
		assert.Check(t, is.Equal(labelsOf(c.ticks(document.Axis{Unit: c.unit}, yTickSpacing)), c.want))
	}
}

func TestClockTicks(t *testing.T) {
	start := time.Date(2015, 9, 12, 2, 46, 58, 0, time.FixedZone("", 2*3600))
	for length, want := range map[time.Duration]string{
		20 * time.Second: "00:47:00|00:47:05|00:47:10|00:47:15",
		4 * time.Hour:    "01:00|02:00|03:00|04:00",
		2 * day:          "12:00|13 Sep|12:00|14 Sep",
		330 * day:        "Oct 2015|Jan 2016|Apr 2016|Jul 2016",
	} {
		ticks, label := clockTicks(scale{high: length.Seconds(), end: 320}, start)
		assert.Check(t, is.Equal(labelsOf(ticks), want))
		assert.Check(t, is.Equal(label, "time (UTC), from 12 September 2015"))
	}
	ticks, _ := clockTicks(scale{high: 60, end: 320}, time.Time{})
	assert.Equal(t, labelsOf(ticks), "0 s|15 s|30 s|45 s|60 s")
}
