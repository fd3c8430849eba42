package layout

import (
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/reports/document"
)

// This file has the central table of a simulation, and its figures: balance, ordering loss and churn for each strategy.

// BoundName labels the row of the bound.
const BoundName = "best with every key in order"

// AnyKeyMeaning explains the mark of a router that decides at run time.
const AnyKeyMeaning = "* That is what the simulation gave, but any key can lose its order."

// Backlogs are adverbials for the moment of a rollout.
var Backlogs = map[metrics.Backlog]string{
	metrics.MeanLag:      "at the mean lag",
	metrics.MinuteAtPeak: "after a minute at the peak",
	metrics.HighestLag:   "at the highest lag",
	metrics.MeasuredLag:  "at the measured lag",
}

// SplitCell returns the share of the split traffic. With anyKey, it has the mark that [AnyKeyMeaning] explains.
func SplitCell(split *float64, anyKey bool) document.Cell {
	c := cell.Share("split", split)
	if anyKey && split != nil {
		c.Mark = "*"
	}
	return c
}

// OvertakenCell is empty if the number is unknown. It has three digits, because the backlog is an estimate.
func OvertakenCell(records *int) document.Cell {
	if records == nil {
		return cell.Text("overtaken", "")
	}
	return cell.Count("overtaken", int64(units.Round(float64(*records), 3)))
}

// RecoveryCell is empty unless a consumer is overloaded today, or its lag was measured. s may be nil.
func RecoveryCell(s *metrics.Switch) document.Cell {
	column := "recovery"
	if s == nil || !s.PerHour && s.Backlog != metrics.MeasuredLag {
		return cell.Text(column, "")
	}
	if s.PerHour {
		column = "recovery per hour"
	}
	if s.RecoverySeconds == nil {
		return cell.Text(column, "never")
	}
	return cell.Seconds(column, s.RecoverySeconds)
}

// ComparisonColumns has the utilisation, the ordering loss and the churn. The scales reach at least full capacity,
// and a quarter of the traffic.
func ComparisonColumns(today string) []document.BarColumn {
	split := Axis("records without an order guarantee", units.KindShare)
	return []document.BarColumn{
		{Title: "Balance", Axis: Axis("busiest consumer, against its capacity", units.KindShare), AtLeast: 1, Utilisations: true, Bound: BoundName},
		{Title: "Ordering loss", Axis: split, AtLeast: 0.25, Bound: "least loss that meets the target"},
		{Title: "Churn", Axis: Axis("records moved from "+today, units.KindShare), AtLeast: 0.25},
	}
}

// BalanceBar returns a cell for the utilisation of the busiest consumer. If that consumer is overloaded but those of the other
// keys are not, the cell shows both. The utilisation of the other keys is NaN if it is unknown.
func BalanceBar(utilisation, others, limit float64) document.BarCell {
	bar := document.BarCell{Value: utilisation}
	if utilisation > 1 && others <= 1 {
		bar.Part, bar.Note = others, "others "+units.FormatUtilisation(others, limit)
	}
	return bar
}

// DelayColumn has the other keys, or the other tenants, that are delayed. It belongs right beside the balance, which by itself
// would favour the strategy that spreads a flood to everybody.
func DelayColumn(tenants bool) document.BarColumn {
	if tenants {
		return document.BarColumn{Title: "Delayed", Axis: Axis("other tenants that wait", units.KindCount), AtLeast: 1}
	}
	return document.BarColumn{Title: "Delayed", Axis: Axis("other keys that wait", units.KindShare), AtLeast: 0.25}
}

// DelayBar returns a cell of [DelayColumn]. The value is NaN if it is unknown.
func DelayBar(value float64) document.BarCell {
	bar := document.BarCell{Value: value}
	if value > 0 {
		bar.Tone = document.Overloaded
	}
	return bar
}

// ReorderedNote is empty if nothing was reordered.
func ReorderedNote(share float64) string {
	if !(share > 0) {
		return ""
	}
	return units.FormatPercent(share) + " out of order"
}
