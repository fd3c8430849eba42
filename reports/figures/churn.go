package figures

import (
	"fmt"
	"math"

	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/reports"
)

// Churn returns the figure of a change: how many keys go from each old partition
// to each new one.
func Churn(r *placement.Churn) HeatMap {
	f := HeatMap{
		Title: churnTitle(r.From, r.To),
		Rows:  r.From.Partitions, Columns: r.To.Partitions,
		YLabel: "from " + r.From.Unit, XLabel: "to " + r.To.Unit,
		Unit: "keys",
	}
	share := math.NaN()
	if r.KeysMovedShare != nil {
		share = *r.KeysMovedShare
	}
	f.Subtitle = captioned(r.Input, fmt.Sprintf("%s of %s move", reports.Percent(share), reports.Plural(int64(r.Keys), "key")))
	if r.ExpectedShare != nil {
		f.Subtitle += fmt.Sprintf(" · expected %s", reports.Percent(*r.ExpectedShare))
	}
	f.Subtitle += fmt.Sprintf(" · least possible %s", reports.Percent(r.OptimumShare))
	for _, flow := range r.Flow {
		f.Cells = append(f.Cells, Cell{Row: flow.From, Column: flow.To, Value: float64(flow.Keys)})
	}
	return f
}

// churnTitle names both sides, and what they share only once.
func churnTitle(from, to placement.Side) string {
	encoding := func(s placement.Side) string {
		if s.KeyEncoding == "raw" {
			return ""
		}
		return ", " + s.KeyEncoding + " keys"
	}
	count := func(s placement.Side) string {
		if s.Partitions == 1 {
			return "1 " + s.Unit
		}
		return reports.Plural(int64(s.Partitions), s.Unit)
	}
	if from.Client == to.Client && from.KeyEncoding == to.KeyEncoding {
		return fmt.Sprintf("%s%s: %s to %s", from.Client, encoding(from), reports.Count(int64(from.Partitions)), count(to))
	}
	return fmt.Sprintf("%s, %s%s to %s, %s%s", from.Client, count(from), encoding(from), to.Client, count(to), encoding(to))
}

// Churns returns the figures of changes of one key source, one each.
func Churns(changes []*placement.Churn) []Named {
	var list []Named
	for _, r := range changes {
		caption := fmt.Sprintf("keys from each %s of %s to each of %s", r.From.Unit, sideInWords(r.From), sideInWords(r.To))
		list = append(list, Named{"churn", r.Input, sideName(r.From) + "-to-" + sideName(r.To), captioned(r.Input, caption), Churn(r)})
	}
	return list
}

// sideName names a side of a change in the name of a file: java-12, or
// java-12-json where keys are not their texts.
func sideName(s placement.Side) string {
	name := fmt.Sprintf("%s-%d", s.Client, s.Partitions)
	if s.KeyEncoding != "raw" {
		name += "-" + s.KeyEncoding
	}
	return name
}

func sideInWords(s placement.Side) string {
	words := fmt.Sprintf("%s over %s", s.Client, reports.Count(int64(s.Partitions)))
	if s.KeyEncoding != "raw" {
		words += " with " + s.KeyEncoding + " keys"
	}
	return words
}
