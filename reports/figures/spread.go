package figures

import (
	"fmt"

	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/reports"
)

// Spread returns the figure of a spread: its load per partition, the fair share,
// and the heaviest key that the client places by its bytes.
func Spread(r *placement.Spread) LoadBars {
	f := LoadBars{
		Title:        fmt.Sprintf("%s over %s", r.Client, reports.Plural(int64(r.Partitions), r.Unit)),
		Subtitle:     spreadSubtitle(r),
		Load:         make([]float64, len(r.Load)),
		TopPartition: -1,
		XLabel:       r.Unit,
		YLabel:       string(r.By) + " per " + r.Unit,
		Unit:         string(r.By),
	}
	var placed float64
	for i, l := range r.Load {
		f.Load[i] = float64(r.Of(l.Records, l.Bytes))
		placed += f.Load[i]
	}
	f.Fair = placed / float64(len(r.Load))
	for _, k := range r.TopKeys {
		if weight := r.Of(k.Records, k.Bytes); k.Partition != nil && weight > 0 {
			key, _ := k.KeyText.Bytes()
			f.TopKey, f.TopPartition, f.TopLoad = string(key), *k.Partition, float64(weight)
			break
		}
	}
	return f
}

// spreadSubtitle says what was spread and the verdict, or why there is no load.
func spreadSubtitle(r *placement.Spread) string {
	s := reports.SpreadTitle(r)
	if r.Imbalance == nil {
		return s + " · none is placed by its key"
	}
	s += fmt.Sprintf(" · imbalance%s %s", ofBytes(r), reports.Ratio(*r.Imbalance))
	if r.Verdict != nil {
		s += ", " + string(*r.Verdict)
	}
	return s
}

// ofBytes says of what an imbalance is where that is not records.
func ofBytes(r *placement.Spread) string {
	if r.By == placement.Bytes {
		return " of bytes"
	}
	return ""
}

// Spreads returns the figures of the spreads of one key source: the load per
// partition for each result, or, where there are more than [bench.TestedCounts]
// counts or the loads were left out, imbalance against count for all of them. None
// if no record is placed by its key in any of those.
func Spreads(results []*placement.Spread) []Named {
	counts := map[int]bool{}
	compact := false
	for _, r := range results {
		counts[r.Partitions] = true
		compact = compact || r.Compact()
	}
	first := results[0]
	by := "" // in names: figures of records and of bytes may stand in one directory
	if first.By != placement.Records {
		by = string(first.By)
	}
	if compact || len(counts) > placement.TestedCounts {
		f, ok := Sweep(results)
		if !ok {
			return nil
		}
		caption := fmt.Sprintf("imbalance%s against the number of %ss", ofBytes(first), first.Unit)
		return []Named{{"imbalance", first.Input, by, captioned(first.Input, caption), f}}
	}
	var list []Named
	for _, r := range results {
		caption := fmt.Sprintf("%s per %s, %s over %s, with the fair share as a dashed line", r.By, r.Unit, r.Client, reports.Count(int64(r.Partitions)))
		n := Named{"spread", r.Input, fmt.Sprintf("%s-%d", r.Client, r.Partitions), captioned(r.Input, caption), Spread(r)}
		if r.Input != first.Input || results[len(results)-1].Input != first.Input {
			n.Input = "" // of several topics the client names each: observed-orders
		}
		if by != "" {
			n.Name += "-" + by
		}
		list = append(list, n)
	}
	return list
}
