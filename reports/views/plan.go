package views

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports"
)

// Plan shows the recommended plan and its alternatives. It has a failed finding if no plan is feasible.
func Plan(a *plan.Advice) *reports.Document { return planDocument(a, true) }

// planDocument optionally leaves out the latency and reordering, which the planner simulates with ideal queues.
func planDocument(a *plan.Advice, queues bool) *reports.Document {
	best, demand := a.Plans[0], &a.Parameters
	d := &reports.Document{
		Title:    "Capacity plan: " + cmp.Or(a.Input, a.Topic),
		Details:  slices.Concat(best.Because[1:], a.Explain),
		Warnings: slices.Concat(best.Warnings, a.Warnings),
		Command:  a.Command,
		Basis: fmt.Sprintf("Simulated: %s per consumer, exponential processing times, at most %s utilisation.",
			demand.FormatRate(demand.ConsumerRate), units.FormatPercent(demand.Utilisation)),
		Result: a,
	}
	summarizePlan(d, a)
	if queues {
		d.Note("These figures assume ideal queues. Real clients add about 10 ms, and reorder salted keys more often.")
	}
	d.Note("With perfectly even load, %s and %s would be enough.",
		units.Plural(a.Need.Partitions, "partition"), units.Plural(a.Need.Consumers, "consumer"))
	if 0 < best.Consumers && best.Consumers < best.Partitions {
		d.Explain("Utilisation holds for the range (Java's default) and round-robin assignors. " +
			`For the others, run "keyspread assign".`)
	}
	addChoices(d, a, queues)
	d.Notes = append(d.Notes, a.Notes...)
	addTrace(d, a)
	addRouting(d, a)
	skew := d.Table("Partitions needed if the keys are skewed")
	for _, s := range a.Skew {
		unchanged := "none fits"
		if s.Unchanged != nil {
			unchanged = fmt.Sprint(*s.Unchanged)
		}
		skew.Add(text("keys", s.Keys), share("largest key", s.TopKeyShare), text("producers unchanged", unchanged),
			count("hot keys pinned or salted", cmp.Or(s.Routed, s.Unchanged)))
	}
	addBrokers(d, a.Brokers)
	d.AddChart(planChart(a, d.Summary[0]))
	return d
}

var choiceNames = map[plan.Choice]string{
	plan.Unchanged: "producers unchanged",
	plan.Pinned:    "hot keys pinned",
	plan.Salted:    "hot keys salted",
	plan.PerTenant: "per-tenant limits",
}

func choiceName(p *plan.Proposal) string { return choiceNames[p.Choice] }

func summarizePlan(d *reports.Document, a *plan.Advice) {
	best, rate := a.Plans[0], a.Parameters.FormatRate(a.Need.Rate)
	if a.Need.Rate != a.Parameters.Rate {
		rate += " (after growth)"
	}
	if !best.Feasible {
		if a.Parameters.KeepOrder && best.Choice == plan.Salted {
			rate += " with every key in order"
		} else if best.Consumers > 0 || a.Parameters.Choice != "" {
			rate += " with " + choiceName(best)
		}
		d.Summarize("Your limits cannot be met at %s.", rate)
		d.Summarize("%s", best.Because[0])
		if len(a.Plans) > 1 && a.Plans[1].Feasible {
			d.Summarize("They can be met with --choice %s.", a.Plans[1].Choice)
		}
		d.Checks = []reports.Check{{Subject: a.Topic, Rule: "plan", Status: reports.Failed, Message: best.Because[0]}}
		return
	}
	size, and := "use "+units.Plural(best.Partitions, "partition"), " and "
	if best.Partitions == a.Parameters.Partitions {
		size, and = "keep "+units.Plural(best.Partitions, "partition"), " and use "
	}
	if best.Consumers > 0 {
		size += and + units.Plural(best.Consumers, "consumer")
	}
	d.Summarize("For %s, %s, with %s.", rate, size, choiceName(best))
	if value(best.KeysMovedShare) > 0 {
		d.Warnings = append(d.Warnings, fmt.Sprintf("The change moves %s of the keys, which can reorder their records and "+
			`affects compaction and joins. See "keyspread guide add-partitions".`, units.FormatPercent(*best.KeysMovedShare)))
	}
	d.Summarize("%s", best.Because[0])
	if a.Backtest != nil && a.Backtest.HotKeysChanged && len(best.HotKeys) > 0 {
		d.Summarize("Different keys are hot at different times, so this plan fits only past traffic. " +
			`Producers must detect new hot keys instead; see "keyspread guide hot-key".`)
	}
	for _, p := range a.Plans[1:] {
		if p.Choice == plan.Unchanged && p.NeedsConsumers {
			d.Summarize("To leave producers unchanged, allow more consumers: %d fit on %d partitions.", p.Consumers,
				p.Partitions)
		} else if p.Feasible && best.Choice == plan.Salted {
			d.Summarize("To keep every key in order, add --keep-order. That needs more partitions.")
			break
		}
	}
	if a.Skew != nil {
		d.Summarize("This assumes a million equally busy keys. Pass a sample of your keys to allow for skew.")
	}
}

func addChoices(d *reports.Document, a *plan.Advice, queues bool) {
	var csv reports.Table
	t, explained := d.Table(""), map[string]bool{a.Plans[0].Because[0]: true}
	for _, p := range a.Plans {
		found := p.ReorderedShare != nil
		t.Add(
			text("choice", choiceName(p)), boolean("feasible", p.Feasible), count("partitions", p.Partitions).If(found),
			count("consumers", p.Consumers).If(p.Consumers > 0), share("peak utilisation", p.Utilisation).If(found),
			seconds("p99 latency", p.LatencyP99Seconds).If(queues), share("reordered", p.ReorderedShare).If(queues),
			ratio("imbalance", p.Imbalance).If(found).Verbose(), share("keys moved", p.KeysMovedShare).Verbose(),
		)
		csv.Add(
			count("partitions", p.Partitions), text("label", p.Label), boolean("feasible", p.Feasible),
			share("similarKeys", p.SimilarKeys), rate("hottestRate", p.HottestRate), share("utilisation", p.Utilisation),
			ratio("imbalance", p.Imbalance), seconds("latencyP99Seconds", p.LatencyP99Seconds),
			share("reorderedShare", p.ReorderedShare), text("choice", p.Choice), count("consumers", p.Consumers),
		)
		if reason := p.Because[0]; !explained[reason] &&
			!(p.Strategy == "key-hash" && (p.Feasible || p.NeedsConsumers && a.Plans[0].Feasible)) {
			d.Note("With %s: %s", choiceName(p), reason)
			explained[reason] = true
		}
	}
	d.Rows = csv.Each
}

func addTrace(d *reports.Document, a *plan.Advice) {
	if w := a.Window; w != nil {
		note := fmt.Sprintf("The busiest window of %s starts at %s", units.FormatSeconds(w.Seconds),
			w.Start.Format(time.RFC3339))
		if w.Scaled {
			note += " and is scaled to --rate"
		}
		if w.Replayed {
			note += ". The trace was replayed"
		}
		d.Note("%s.", note)
		if !w.Replayed {
			d.Note("Latency and reordering are for the worst window. Over the whole period, they can be much lower.")
		}
	}
	if b := a.Backtest; b != nil {
		d.Note("Back-test: the plan for the first half of the trace (%s, %s) reaches %s utilisation in the second half.",
			units.Plural(b.Partitions, "partition"), choiceNames[b.Choice], units.FormatPercent(b.Utilisation))
	}
}

const routedKeys = "Routed keys"

func addRouting(d *reports.Document, a *plan.Advice) {
	best, rate := a.Plans[0], a.Parameters.FormatRate
	keys, pools := d.VerboseTable(routedKeys), d.Table("")
	for _, k := range best.HotKeys {
		keys.Add(text("key", keyName(k.KeyText)), text("peak rate", rate(k.Rate)), text("partitions", list(k.Partitions, 12)))
	}
	for _, p := range best.Pools {
		pools.Add(text("tenant", cmp.Or(p.Tenant, units.Plural(p.Tenants, "other")+" (shared)")),
			count("partitions", p.Partitions), text("peak rate", rate(p.Rate)), text("quota per tenant", rate(p.Quota)))
	}
	if a.Plan != nil && a.Table != nil {
		d.Note(`To export and deploy the table, see "keyspread guide routing-table".`)
	} else if a.Plan != nil && best.Strategy != "key-hash" {
		d.Note("To deploy the plan, see \"keyspread guide routing-table\".")
	}
}

func planChart(a *plan.Advice, summary string) *reports.Chart {
	c := &reports.Chart{
		Name: "plan", Title: "Imbalance by partition count", Subtitle: summary + " Simulated.",
		X: logAxis("partitions", units.KindCount), Y: logAxis("imbalance", units.KindRatio),
	}
	for _, n := range a.Counts {
		c.AddPoint("key-hash", float64(n.Partitions), max(1, n.Imbalance))
		c.AddPoint("maximum that the consumers allow", float64(n.Partitions), max(1, n.Allowed)).Reference = true
	}
	if best := a.Plans[0]; best.Feasible && len(a.Counts) > 0 {
		c.AddPoint("recommended plan", float64(best.Partitions), max(1, best.Imbalance))
	}
	return c
}
