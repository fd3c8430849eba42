// Package balance words how evenly the load falls on partitions and brokers. The commands spread and scan describe a
// [placement.Balance] in the same way, and a plan shows the same table of brokers. Start with [Summarize].
package balance

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/layout"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports/document"
	"github.com/keyspread/keyspread/reports/wording"
)

// Name tells a result from the others, as in "java on 12 partitions". The measured loads of a topic have the name of that topic.
func Name(r *placement.Balance) string {
	return cmp.Or(r.Topic, fmt.Sprintf("%s on %s", r.Client, units.Plural(r.Partitions, r.Unit)))
}

// ByClient groups results by client in order of appearance, and sorts each group by partition count.
func ByClient(results []*placement.Balance) [][]*placement.Balance {
	clients := layout.GroupBy(results, func(r *placement.Balance) string { return r.Client })
	for _, c := range clients {
		slices.SortStableFunc(c, func(a, b *placement.Balance) int { return cmp.Compare(a.Partitions, b.Partitions) })
	}
	return clients
}

// worstBytes returns the finding about uneven bytes with the highest imbalance.
func worstBytes(results []*placement.Balance) (worst finding.Finding, found bool) {
	for _, r := range results {
		if f, ok := finding.Find(r.Findings, finding.UnevenBytes); ok && f.Value > worst.Value {
			worst = f
		}
	}
	return worst, worst.Code != ""
}

// Findings words the findings of all results. Of those that differ with the partition count, one of each
// kind is enough.
func Findings(flags remedy.Flags, results []*placement.Balance) []document.Finding {
	var perCount []finding.Finding
	if f, found := worstBytes(results); found {
		f.Name = partition.Name{} // The first lines have that key.
		perCount = append(perCount, f)
	}
	for _, r := range results {
		if f, found := finding.Find(r.Findings, finding.WeakHash); found {
			perCount = append(perCount, f)
			break
		}
	}
	name := Name
	if results[0].Compact() { // The other findings are the same for all counts.
		name = func(r *placement.Balance) string { return r.Client }
		results = slices.CompactFunc(slices.Clone(results), func(a, b *placement.Balance) bool { return a.Client == b.Client })
	}
	worded := words.RowFindings(flags, results, func(r *placement.Balance) (string, []finding.Finding) {
		return name(r), slices.DeleteFunc(slices.Clone(r.Findings), func(f finding.Finding) bool {
			return f.Code == finding.UnevenBytes || f.Code == finding.WeakHash
		})
	})
	return append(worded, words.Findings(flags, perCount)...)
}

// OneInput reports whether all results are for the same input.
func OneInput(results []*placement.Balance) bool {
	return len(layout.GroupBy(results, func(r *placement.Balance) string { return r.Input })) == 1
}

// ByImbalance orders results from the most even to the least. An unknown imbalance comes first.
func ByImbalance(a, b *placement.Balance) int {
	return cmp.Compare(cell.OrNaN(a.Imbalance), cell.OrNaN(b.Imbalance))
}

func loadName(by placement.Weight) string {
	if by == placement.Bytes {
		return "load in bytes"
	}
	return "load"
}

// LoadUnit returns the unit in which a load is shown.
func LoadUnit(by placement.Weight) units.Kind {
	if by == placement.Bytes {
		return units.KindBytes
	}
	return units.KindCount
}

// Load says which period the results are for.
func Load(results []*placement.Balance) words.Load {
	switch {
	case results[0].WorstBucket != nil:
		return words.BusiestWindow
	case slices.ContainsFunc(results, func(r *placement.Balance) bool { return r.BusiestWindow != nil }):
		return words.WholeAndWindow
	}
	return words.Averaged
}

// Origin says whether the results were measured or calculated, and for which input. It has no full stop.
func Origin(results []*placement.Balance) string {
	r := results[0]
	input := words.RecordsRead(r.Records, r.Findings)
	if r.By == placement.Bytes {
		input = units.FormatBytes(float64(r.Bytes))
	}
	if r.Keys > 0 {
		input += ", " + words.KeysRead(r.Keys, r.Findings)
	}
	var measured []string
	for _, r := range results {
		if r.Basis == "measured" {
			measured = append(measured, Name(r))
		}
	}
	switch {
	case r.Sampled() && len(measured) == len(results):
		return "Estimated from a sample: " + units.Plural(r.Records, "record") + " in total"
	case r.Sampled():
		return "Calculated for a sample: " + units.Plural(r.Records, "record") + " in total"
	case len(measured) == 0 && r.By == placement.Bytes:
		return "Calculated for " + input
	case len(measured) == 0: // The number of records is often only a scale.
		return "Calculated for " + words.KeysRead(r.Keys, r.Findings)
	case len(measured) < len(results):
		return fmt.Sprintf("Measured for %s, and otherwise calculated: %s", words.List(measured, 4), input)
	case !OneInput(results):
		return "These loads were measured"
	}
	return "Measured: " + input
}

// Subtitle names the input and the origin of the results, for a chart.
func Subtitle(results []*placement.Balance) string {
	if results[0].Input == "" {
		return Origin(results) + "."
	}
	return fmt.Sprintf("%s. %s.", results[0].Input, Origin(results))
}

// TopShare returns the share of the largest key that has a partition, or NaN if there is none.
func TopShare(r *placement.Balance) float64 {
	for _, k := range r.TopKeys {
		if r.Basis == "measured" && !k.Key.IsZero() || r.Basis != "measured" && k.Partition != nil {
			return k.Share
		}
	}
	return math.NaN()
}

// BusiestShare returns the busiest partition's share of the load, or NaN if that is unknown.
func BusiestShare(r *placement.Balance) float64 {
	return cell.OrNaN(r.Imbalance) / float64(r.Partitions)
}

// BusiestFirst returns the partitions in order of decreasing load.
func BusiestFirst(r *placement.Balance) []traffic.Load {
	return slices.SortedStableFunc(slices.Values(r.Load), func(a, b traffic.Load) int {
		return cmp.Compare(r.Of(b.Records, b.Bytes), r.Of(a.Records, a.Bytes))
	})
}

// verdictCell has the verdict as programs read it. It is empty if the result has none.
func verdictCell(r *placement.Balance) document.Cell {
	return cell.Text("verdict", *cmp.Or(r.Verdict, new(placement.Verdict)))
}

var assessments = map[placement.Verdict]document.Term{
	placement.Fair:    {Name: "even", Meaning: "an imbalance of up to " + units.FormatRatio(metrics.UnevenImbalance)},
	placement.Uneven:  {Name: "uneven", Meaning: "an imbalance above " + units.FormatRatio(metrics.UnevenImbalance)},
	placement.Hot:     {Name: "hot key", Meaning: "one key causes the imbalance"},
	placement.FewKeys: {Name: "too few keys", Meaning: "the balance is down to luck"},
}

const assessmentColumn = "Assessment"

// AssessmentCell has the verdict in words. It is empty if the result has none.
func AssessmentCell(r *placement.Balance) document.Cell {
	return cell.Text(assessmentColumn, assessments[*cmp.Or(r.Verdict, new(placement.Verdict))].Name)
}

// AssessmentTerm defines the assessments that a table has.
func AssessmentTerm(t *document.Table) document.Term {
	var meanings []string
	for _, verdict := range []placement.Verdict{placement.Fair, placement.Uneven, placement.Hot, placement.FewKeys} {
		a := assessments[verdict]
		if slices.ContainsFunc(slices.Concat(t.Rows...), func(c document.Cell) bool { return c.Column == assessmentColumn && c.Value == a.Name }) {
			meanings = append(meanings, fmt.Sprintf("%s (%s)", a.Name, a.Meaning))
		}
	}
	return document.Term{Name: assessmentColumn, Meaning: wording.Series(meanings, "or")}
}

// AddLoadTable adds the load of each partition to the verbose output, or only that of the busiest if there are many.
func AddLoadTable(d *document.Document, r *placement.Balance) {
	t, loads := d.VerboseTable(fmt.Sprintf("All %ss (%s)", r.Unit, Name(r))), r.Load
	if len(loads) > 24 {
		t.Title = fmt.Sprintf("The 10 busiest %ss (%s)", r.Unit, Name(r))
		loads = layout.First(BusiestFirst(r), 10)
	}
	for _, l := range loads {
		t.Add(
			cell.Count(r.Unit, l.Partition), cell.Share("share", r.Share(l.Records, l.Bytes)),
			cell.Count("records", l.Records).If(r.Records > 0),
			cell.Size("bytes", l.Bytes).If(r.Bytes > 0), cell.Count("keys", l.Keys).If(r.Keys > 0),
		)
	}
}

// Rows has a row for each partition or, if the loads are omitted, for each result. The results of several topics have
// a further column for the topic.
func Rows(results []*placement.Balance, loadsOmitted bool) document.RowSource {
	severalTopics := !OneInput(results)
	return func(add func(...document.Cell) bool) error {
		for _, r := range results {
			client, partitions, by := cell.Text("client", r.Client), cell.Count("partitions", r.Partitions), cell.Text("by", r.By)
			if loadsOmitted {
				add(client, partitions, cell.Ratio("imbalance", r.Imbalance), cell.Ratio("floor", r.Floor),
					cell.Share("ceilingShare", r.CeilingShare), cell.Number("cv", r.CV), cell.Number("cvExpected", r.CVExpected),
					cell.Count("idle", r.Idle),
					cell.Number("chiSquared", r.ChiSquared), cell.Number("pValue", r.PValue), verdictCell(r), by,
					cell.Ratio("bytesImbalance", r.BytesImbalance))
				continue
			}
			for _, l := range r.Load {
				row := document.Row{
					client, partitions, cell.Count("partition", l.Partition), cell.Count("records", l.Records),
					cell.Share("share", r.Share(l.Records, l.Bytes)), cell.Count("keys", l.Keys), cell.Size("bytes", l.Bytes), by,
				}
				if severalTopics {
					row = append(row, cell.Text("topic", r.Topic))
				}
				add(row...)
			}
		}
		return nil
	}
}

// WeightSuffix lets figures of records and of bytes share a directory.
func WeightSuffix(by placement.Weight) string {
	if by == placement.Records {
		return ""
	}
	return "-" + string(by)
}
