package reports

import (
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports/document"
)

// ChurnMultiples is the largest partition count that the chart [Churn] is meant to cover, as a multiple of today's count.
// Twice, three times and four times the count are enough to show the pattern: when the partition is the hash modulo the count,
// doubling moves half of the keys, and most other counts move far more.
const ChurnMultiples = 4

// Churn returns the chart [Churn]: a line that shows, for each new partition count, the share of the keys that key hashing
// moves to another partition.
//
// The topic starts with from partitions, and resizes has the new counts in ascending order, as [bench.Resizes] returns them.
// The counts in named get a label, as do the multiples of from up to [ChurnMultiples]. If exactly one count is named, the title
// is about that count, and otherwise about the count that moves the fewest keys. The result is nil if resizes is empty.
func (c *Charts) Churn(from int, resizes []metrics.Resize, named ...int) *document.Chart {
	if len(resizes) == 0 {
		return nil
	}
	setup := fmt.Sprintf("Key hashing, starting from %s%s.", units.Plural(from, "partition"), c.assumed(finding.Partitions))
	keys := ""
	if c.DistinctKeys > 0 {
		keys = c.keyCount() + "."
	}
	chart := c.newChart(Churn, churnTitle(from, resizes, named), keys, setup, calculated)
	chart.X = document.Axis{Label: "new partition count", Unit: units.KindCount}
	if last := resizes[len(resizes)-1].Partitions; last/from <= 2*ChurnMultiples {
		for n := from; n <= last; n += from {
			chart.X.TicksAt = append(chart.X.TicksAt, float64(n))
		}
	}
	chart.Y = shareAxis("keys that move to another partition")
	line := document.Line{Name: "key hashing", Colour: document.Charcoal}
	for _, r := range resizes {
		point := document.Point{X: float64(r.Partitions), Y: r.KeysMovedShare}
		line.Points = append(line.Points, point)
		if r.Partitions%from == 0 && r.Partitions <= ChurnMultiples*from || slices.Contains(named, r.Partitions) {
			name := fmt.Sprintf("%s: %s", units.Plural(r.Partitions, "partition"), units.FormatPercent(r.KeysMovedShare))
			chart.Marks = append(chart.Marks, document.Mark{Name: name, Point: point, Colour: document.Charcoal})
		}
	}
	chart.Lines = []document.Line{line}
	addNotes(chart, "A key that moves can be processed out of order until its old partition has drained, and leaves any state of that partition behind.")
	return chart
}

// churnTitle is about the one count that is named, or else about the count that moves the fewest keys.
func churnTitle(from int, resizes []metrics.Resize, named []int) string {
	var shares []float64
	for _, r := range resizes {
		shares = append(shares, r.KeysMovedShare)
	}
	stated := resizes[slices.Index(shares, slices.Min(shares))]
	if i := slices.IndexFunc(resizes, func(r metrics.Resize) bool { return slices.Equal(named, []int{r.Partitions}) }); i >= 0 {
		stated = resizes[i]
	}
	title := fmt.Sprintf("Going from %s to %s moves %s of the keys", units.FormatCount(int64(from)),
		units.Plural(stated.Partitions, "partition"), units.FormatPercent(stated.KeysMovedShare))
	if len(resizes) > 1 && stated.KeysMovedShare == slices.Min(shares) {
		return firstThatFits(title+", and no other count moves fewer", title)
	}
	return title
}
