package reports

import (
	"fmt"
	"math"
	"slices"
	"strconv"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/placement"
)

// sweepRows is about how many rows a page for people has of a sweep.
const sweepRows = 40

// isSweep reports whether results are of a sweep, without loads.
func isSweep(results []*placement.Spread) bool {
	return slices.ContainsFunc(results, (*placement.Spread).Compact)
}

// sweepCSV has one row a result.
func sweepCSV(results []*placement.Spread) *Table {
	t := &Table{Columns: []Column{
		{Name: "client"}, {Name: "partitions"}, {Name: "imbalance"}, {Name: "floor"}, {Name: "ceilingShare"}, {Name: "cv"}, {Name: "cvExpected"},
		{Name: "gini"}, {Name: "entropy"}, {Name: "idle"}, {Name: "chiSquared"}, {Name: "pValue"}, {Name: "verdict"}, {Name: "by"}, {Name: "bytesImbalance"},
	}}
	for _, r := range results {
		row := []string{r.Client, strconv.Itoa(r.Partitions)}
		for _, figure := range []*float64{r.Imbalance, r.Floor, r.CeilingShare, r.CV, r.CVExpected, r.Gini, r.Entropy} {
			row = append(row, bare(value(figure)))
		}
		t.Rows = append(t.Rows, append(row, strconv.Itoa(r.Idle), bare(value(r.ChiSquared)), bare(value(r.PValue)), verdictCell(r), string(r.By), bare(value(r.BytesImbalance))))
	}
	return t
}

// sweepSummary has a row for each range of counts, with the most even and the
// least even of them. The ranges grow with the counts: among small ones each
// matters.
func sweepSummary(results []*placement.Spread, f Format) *Table {
	t := &Table{
		Title: SpreadTitle(results[0]),
		Columns: []Column{
			{Name: "client"}, {Name: "partitions", Right: true}, {Name: "best", Right: true}, {Name: "imbalance", Right: true}, {Name: "of bytes", Right: true},
			{Name: "floor", Right: true}, {Name: "ceiling", Right: true}, {Name: "worth", Right: true}, {Name: "idle", Right: true},
			{Name: "verdict"}, {Name: "worst", Right: true}, {Name: "imbalance", Right: true},
		},
	}
	clients := placement.ByClient(results)
	var limits, warnings []string
	for _, swept := range clients {
		for _, part := range ranges(swept, max(3, sweepRows/len(clients))) {
			t.Rows = append(t.Rows, sweepRow(part, f))
		}
		if limit := worthLimit(swept[len(swept)-1]); limit != "" {
			limits = append(limits, limit)
		}
		for _, r := range swept {
			for _, warning := range r.Warnings {
				warnings = append(warnings, r.Client+": "+warning)
			}
		}
	}
	if !showsBytes(results) {
		dropColumn(t, "of bytes")
	}
	t.Notes = append(unique(limits),
		"which count of a range is best is mostly chance: it holds for these keys with these records",
		"best, worst: the counts with the least and the greatest imbalance of each range; --format csv has all "+f.Count(int64(len(results)))+" results",
		imbalanceNote(results[0])+"; floor: no hash of whole keys gets below it; ceiling: the share of all partitions' capacity that is in use when the heaviest is full; worth: so many evenly loaded partitions carry as much. "+basis(results[0]),
		fmt.Sprintf("left out of a sweep: loads, top keys and reasons, which up to %d counts have, and the comparison with random placements, which up to %d have", placement.ListedCounts, placement.TestedCounts),
	)
	t.Notes = append(t.Notes, unique(warnings)...)
	return t
}

// ranges divides the results of one client, by count, into up to so many runs, so
// that the greatest count of each is about the same multiple of the least. A client
// that places no record by its key has a single one.
func ranges(results []*placement.Spread, most int) [][]*placement.Spread {
	if results[0].Imbalance == nil {
		return [][]*placement.Spread{results}
	}
	least, greatest := float64(results[0].Partitions), float64(results[len(results)-1].Partitions)
	var parts [][]*placement.Spread
	last := -1
	for _, r := range results {
		at := 0
		if greatest > least {
			at = min(most-1, int(float64(most)*math.Log(float64(r.Partitions)/least)/math.Log(greatest/least)))
		}
		if at != last {
			parts = append(parts, nil)
			last = at
		}
		parts[len(parts)-1] = append(parts[len(parts)-1], r)
	}
	return parts
}

// sweepRow describes the most and the least even of some results. Of several that
// are as even the last, which has the most partitions, is the best.
func sweepRow(results []*placement.Spread, f Format) []string {
	best, worst := results[0], results[0]
	for _, r := range results {
		if value(r.Imbalance) <= value(best.Imbalance) {
			best = r
		}
		if value(r.Imbalance) > value(worst.Imbalance) {
			worst = r
		}
	}
	counts := f.Count(int64(results[0].Partitions))
	if len(results) > 1 {
		counts += ".." + f.Count(int64(results[len(results)-1].Partitions))
	}
	if best.Imbalance == nil {
		return []string{best.Client, counts, "n/a", "n/a", "n/a", "n/a", "n/a", "n/a", "n/a", "n/a", "", ""}
	}
	row := []string{
		best.Client, counts, f.Count(int64(best.Partitions)), f.Ratio(*best.Imbalance), f.Ratio(value(best.BytesImbalance)), f.Ratio(value(best.Floor)),
		f.Percent(value(best.CeilingShare)), fixed(worth(best), 1), f.Count(int64(best.Idle)), verdictCell(best),
	}
	if worst == best {
		return append(row, "", "")
	}
	return append(row, f.Count(int64(worst.Partitions)), f.Ratio(*worst.Imbalance))
}

// worth returns how many evenly loaded partitions carry as much.
func worth(r *placement.Spread) float64 { return float64(r.Partitions) * value(r.CeilingShare) }

// worthLimit says how much any count can be worth, if the heaviest key limits the
// greatest count.
func worthLimit(greatest *placement.Spread) string {
	if greatest.Floor == nil || *greatest.Floor <= metrics.UnevenImbalance {
		return ""
	}
	share := *greatest.Floor / float64(greatest.Partitions)
	return fmt.Sprintf("the heaviest key has %s of the %s, so that no count is worth more than %s partitions", Percent(share), greatest.By, fixed(1/share, 1))
}

func verdictCell(r *placement.Spread) string {
	if r.Verdict == nil {
		return ""
	}
	return string(*r.Verdict)
}
