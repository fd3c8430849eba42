package views

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports"
)

// Plan shows the recommended plan and its alternatives.
func Plan(a *plan.Advice) *reports.Document {
	var csv reports.Table
	best, need := a.Plans[0], a.Parameters.FormatRate(a.Need.Rate)
	d := &reports.Document{
		Title:    "Capacity plan: " + cmp.Or(a.Input, a.Topic),
		Details:  slices.Concat(best.Because, a.Explain),
		Warnings: best.Warnings,
		Notes:    slices.Clone(a.Notes),
		Basis: fmt.Sprintf("Simulated: %s per consumer, at most %s utilisation.",
			a.Parameters.FormatRate(a.Parameters.ConsumerRate), units.FormatPercent(a.Parameters.Utilisation)),
		Result: a,
		Rows:   csv.Each,
	}
	if a.Need.Rate != a.Parameters.Rate {
		need += " (after growth)"
	}
	if best.Feasible {
		d.Summarize("For %s, use %s with the %s strategy.", need, units.Plural(best.Partitions, "partition"), best.Label)
		d.Summarize("The busiest consumer then runs at %s utilisation.", units.FormatPercent(best.Utilisation))
		if value(best.KeysMovedShare) > 0 {
			d.Summarize("The change moves %s of the keys, whose records can be reordered meanwhile.",
				units.FormatPercent(*best.KeysMovedShare))
		}
		if best.Strategy != "key-hash" {
			d.Summarize("Every producer must load this plan. Save it with --format json.")
		}
	} else {
		d.Summarize("No plan is feasible for %s.", need)
	}
	if best.Feasible && best.Strategy == "tiered" { // The partitions and quota of each tenant are the answer.
		d.Notes, d.Details = slices.Concat(best.Because, a.Notes), slices.Clone(a.Explain)
	}
	t := d.Table("")
	for _, p := range a.Plans {
		t.Add(
			count("partitions", p.Partitions), text("strategy", p.Label), boolean("feasible", p.Feasible),
			share("max utilisation", p.Utilisation), seconds("p99 latency", p.LatencyP99Seconds),
			share("reordered", p.ReorderedShare), share("risk if keys change", 1-p.SimilarKeys),
			ratio("imbalance", p.Imbalance).Verbose(),
			text("busiest partition", a.Parameters.FormatRate(p.HottestRate)).Verbose(),
		)
		csv.Add(
			count("partitions", p.Partitions), text("label", p.Label), boolean("feasible", p.Feasible),
			share("similarKeys", p.SimilarKeys), rate("hottestRate", p.HottestRate), share("utilisation", p.Utilisation),
			ratio("imbalance", p.Imbalance), seconds("latencyP99Seconds", p.LatencyP99Seconds),
			share("reorderedShare", p.ReorderedShare),
		)
		if p.Feasible && p.Partitions < best.Partitions && p.SimilarKeys < best.SimilarKeys {
			d.Note("%s with %s also fits, but has a %s risk of exceeding %s if the keys change.",
				p.Label, units.Plural(p.Partitions, "partition"), units.FormatPercent(1-p.SimilarKeys),
				units.FormatPercent(a.Parameters.Utilisation))
		} else if !p.Feasible {
			d.Note("%s with %s is not feasible. %s", p.Label, units.Plural(p.Partitions, "partition"), sentence(p.Because[0]))
		}
	}
	d.Note("The risk is the probability that other keys with the same skew exceed the utilisation limit.")
	c := &reports.Chart{
		Name: "plan", Title: "Imbalance by partition count", Subtitle: d.Summary[0] + " Simulated.",
		X: logAxis("partitions", units.KindCount), Y: logAxis("imbalance", units.KindRatio),
	}
	for _, n := range a.Counts {
		c.AddPoint("key-hash", float64(n.Partitions), max(1, n.Imbalance))
		c.AddPoint("maximum that the consumers allow", float64(n.Partitions), max(1, n.Allowed)).Reference = true
	}
	if best.Feasible && len(a.Counts) > 0 {
		c.AddPoint("recommended plan", float64(best.Partitions), max(1, best.Imbalance))
	}
	d.AddChart(c)
	return d
}
