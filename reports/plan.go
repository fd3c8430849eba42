package reports

import (
	"fmt"
	"io"
	"slices"
	"strconv"

	"github.com/keyspread/keyspread/bench/plan"
)

// Plan writes an advice: in text and Markdown the answer in a sentence, the plans, and
// why the first is the first; with explain also the arithmetic. CSV has the plans, JSON is
// the plan file, with all of it.
func Plan(w io.Writer, f Format, a *plan.Advice, explain bool) error {
	switch f {
	case JSON:
		return WriteJSON(w, a)
	case Bench:
		return ErrNoBench
	}
	table := planTable(a, f)
	if f == CSV {
		return table.Write(w, f)
	}
	if _, err := fmt.Fprintf(w, "%s\n\n", f.escape(PlanSummary(a))); err != nil {
		return err
	}
	if err := table.Write(w, f); err != nil {
		return err
	}
	best := a.Plans[0]
	lists := []struct {
		title string
		lines []string
	}{{"why " + planName(best), reasons(best)}}
	if !best.Feasible {
		lists = nil // the notes of the table say why
	}
	if explain {
		lists = append(lists, struct {
			title string
			lines []string
		}{"the arithmetic", a.Explain})
	}
	for _, list := range lists {
		if _, err := io.WriteString(w, "\n"); err != nil {
			return err
		}
		if err := writeList(w, f, list.title, list.lines); err != nil {
			return err
		}
	}
	return nil
}

// PlanSummary answers in a sentence.
func PlanSummary(a *plan.Advice) string {
	best, d := a.Plans[0], &a.Parameters
	name := "the topic"
	if a.Input != "" {
		name = a.Input
	}
	if !best.Feasible {
		return fmt.Sprintf("%s at %s: no plan is feasible: %s", name, d.FormatRate(a.Need.Rate), best.Because[0])
	}
	text := fmt.Sprintf("%s at %s: %s", name, d.FormatRate(a.Need.Rate), Plural(int64(best.Partitions), "partition"))
	if hot := len(best.HotKeys); hot > 0 {
		text += fmt.Sprintf(" with %s %s", Plural(int64(hot), "key"), best.Strategy)
	}
	return fmt.Sprintf("%s; the busiest consumer is at %s", text, Percent(best.Utilisation))
}

// reasons are why a plan is as it is, and what to know before it is followed.
func reasons(p *plan.Proposal) []string { return slices.Concat(p.Because, p.Warnings) }

func planName(p *plan.Proposal) string {
	return fmt.Sprintf("%s, %s", Plural(int64(p.Partitions), "partition"), p.Label)
}

// planTable has a row for each plan.
func planTable(a *plan.Advice, f Format) *Table {
	t := &Table{Columns: []Column{
		{Name: "partitions", Right: true}, {Name: "strategy", Key: "label"}, {Name: "feasible"},
		{Name: "similar keys", Key: "similarKeys", Right: true}, {Name: "heaviest", Key: "hottestRate", Right: true}, {Name: "busiest", Key: "utilisation", Right: true},
		{Name: "imbalance", Right: true}, {Name: "latency p99", Key: "latencyP99Seconds", Right: true}, {Name: "reordered", Key: "reorderedShare", Right: true},
	}}
	for i, p := range a.Plans {
		heaviest, feasible, latency := a.Parameters.FormatRate(p.HottestRate), "yes", Latency(value(p.LatencyP99Seconds))
		if !p.Feasible {
			feasible = "no"
		}
		if f == CSV {
			heaviest, feasible, latency = bare(p.HottestRate), strconv.FormatBool(p.Feasible), bare(value(p.LatencyP99Seconds))
		}
		t.Rows = append(t.Rows, []string{
			f.Count(int64(p.Partitions)), p.Label, feasible, f.Percent(p.SimilarKeys), heaviest, f.Percent(p.Utilisation),
			f.Ratio(p.Imbalance), latency, f.Percent(value(p.ReorderedShare)),
		})
		if !p.Feasible && i > 0 {
			t.Notes = append(t.Notes, fmt.Sprintf("%s: %s", planName(p), p.Because[0]))
		}
	}
	t.Notes = append(t.Notes, "similar keys: how often all partitions would stay within capacity if keys of these weights fell on random ones; heaviest, busiest: the partition with most load, and the consumer")
	t.Notes = append(t.Notes, a.Notes...)
	return t
}
