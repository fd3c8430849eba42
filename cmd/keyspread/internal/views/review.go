package views

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/review"
	"github.com/keyspread/keyspread/reports"
)

// A ReviewPage is a review with what only the command knows.
type ReviewPage struct {
	*review.Review
	File    *PlanFile
	Command string // reproduces the review
	Version string
}

// Review presents all analyses of a topic, with one section for each. The document itself has the conclusions, in about
// eight lines, and the findings that affect them. It has a failed check if no plan is feasible.
func Review(page *ReviewPage) *reports.Document {
	f := page.File
	v := reviewView{ReviewPage: page, plan: planView{f, f.Plans[0]}, best: f.Plans[0]}
	v.d = &reports.Document{Title: "Partitioning review: " + f.Topic, Checks: v.plan.checks()}
	if finding.Blocked(f.Findings) {
		v.d.Findings = append(Findings(f.Findings), f.causes()...)
		v.d.Sections = []*reports.Document{v.balance(), v.assumptions()}
		return v.d
	}
	v.d.Findings = Findings(without(f.Findings, migrationCodes))
	for i, row := range v.Rows {
		row.Label = rowLabel(row)
		v.Simulation.Results[i].Label = row.Label // A redacted copy does not share its rows.
	}
	v.d.Sections = slices.DeleteFunc([]*reports.Document{
		v.recommendation(), v.balance(), v.counts(), v.strategies(), v.tenants(), v.migration(), v.assumptions(),
	}, func(s *reports.Document) bool { return s == nil })
	return v.d
}

// migrationCodes are the findings of a plan that belong next to the steps that address them.
var migrationCodes = []finding.Code{finding.AddsPartitions, finding.PlanMovesKeys}

// overloadCodes are the findings of a simulation that the state of its row already reports.
var overloadCodes = []finding.Code{
	finding.FallsBehind, finding.TemporaryOverload, finding.Evictions, finding.NeverRecovers,
}

func without(findings []finding.Finding, codes []finding.Code) []finding.Finding {
	return slices.DeleteFunc(slices.Clone(findings), func(f finding.Finding) bool {
		return slices.Contains(codes, f.Code)
	})
}

// A reviewView builds the sections of a review. Each adds its conclusion to the summary of d.
type reviewView struct {
	*ReviewPage
	plan planView
	best *plan.Proposal
	d    *reports.Document
}

func (v reviewView) exists() bool { return v.Plan.Demand.Partitions > 0 }

func rowLabel(r review.Row) string {
	label := strategyNames[r.Strategy]
	if r.Keys > 0 {
		label += " of " + units.Plural(r.Keys, "key")
	}
	if r.Salts > 0 {
		label += ", " + units.Plural(r.Salts, "salt")
	}
	return label
}

func (v reviewView) cells(r review.Row, column, name string) reports.Row {
	latency := seconds("p99 latency", r.LatencyP99Seconds)
	// A number would only reflect the length of the run, unless the real overload ends within it.
	if r.Livelock || r.State == review.FallsBehind && !(v.Replayed && r.KeepsUp()) {
		latency.Value = "unbounded"
	}
	return reports.Row{
		text(column, name), count("partitions", r.Partitions), share("peak utilisation", r.Utilisation),
		share("reordered", r.ReorderedShare), latency, count("consumers", r.Consumers),
	}
}

// charts returns the charts of d whose names start with one of the prefixes, in the order of the prefixes.
func charts(d *reports.Document, prefixes ...string) (list []*reports.Chart) {
	for _, prefix := range prefixes {
		for _, c := range d.Charts {
			if strings.HasPrefix(c.Name, prefix) && !slices.Contains(list, c) {
				list = append(list, c)
			}
		}
	}
	return list
}

func (v reviewView) recommendation() *reports.Document {
	s := &reports.Document{Title: "Recommendation", Summary: v.plan.summary(), Basis: v.plan.basis()}
	margin := v.plan.margin() // The section on partition counts has it.
	v.d.Summary = slices.DeleteFunc(v.plan.summary(), func(line string) bool { return line == margin })
	if v.exists() && v.Rows[0].State == review.Evicted {
		v.d.Summarize("Without a change, the consumers are evicted, although utilisation is only %s.",
			units.FormatPercent(v.Rows[0].Utilisation))
	}
	s.Tables = append(s.Tables, v.plan.remedies())
	s.Note("%s", "Utilisation is the rate that the busiest consumer receives divided by its throughput. "+
		"Above 100%, its lag and latency grow for as long as the peak lasts. Churn is the share of keys that move.")
	s.Note("A pinned key goes to one chosen partition and keeps its order. A salted key goes to several and loses it. " +
		"With overflow, a large key leaves its partition only while that is overloaded.")
	v.plan.addReasoning(s, len(v.best.HotKeys) <= 10)
	return s
}

func (v reviewView) balance() *reports.Document {
	r := v.Main.Spread
	s := Spread(&SpreadResults{Results: []*placement.Balance{r}})
	s.Title, s.Tables = "Balance and hot keys", nil
	keys := s.Table("Largest keys")
	for _, k := range r.TopKeys {
		keys.Add(text("key", inCell(k.Key)), cell(string(r.By), loadUnit(r.By), r.Of(k.Records, k.Bytes)),
			share("share", k.Share), count("partition", k.Partition))
	}
	if !v.exists() {
		s.Note("This is the balance of a new topic. For an existing one, add its partition count, as in -p 12.")
	}
	if i := slices.IndexFunc(r.TopKeys, func(k placement.TopKey) bool { return k.Partition != nil }); i >= 0 {
		format := "Hashing gives the busiest of %s %s the mean load. The top key has a share of %s."
		if v.Plan.Window != nil {
			format = "On average, the busiest of %s has %s the mean load. The top key has a share of %s."
		}
		v.d.Summarize(format, units.Plural(r.Partitions, "partition"), units.FormatRatio(value(r.Imbalance)),
			units.FormatPercent(r.TopKeys[i].Share))
	}
	return s
}

func (v reviewView) counts() *reports.Document {
	demand, spreads := v.Plan.Demand, new(SpreadResults)
	for _, c := range v.Counts {
		spreads.Results = append(spreads.Results, c.Spread)
	}
	all := Spread(spreads)
	s := &reports.Document{Title: "Partition counts", Basis: all.Basis, Findings: Findings(v.CountFindings())}
	if m := v.Plan.Margin; m == nil {
		s.Summarize("With plain hashing and one consumer per partition, no count meets the limits.")
	} else {
		s.Summarize("%s", cmp.Or(v.plan.margin(), fmt.Sprintf("With plain hashing and one consumer per partition, "+
			"today's keys fit %s.", units.Plural(m.Smallest.Partitions, "partition"))))
	}
	s.Summarize("Each row uses the client's own partitioner. The utilisation limit is %s.",
		units.FormatPercent(demand.Utilisation))
	if need := v.Plan.Need; need.PartitionRate < need.ConsumerRate {
		s.Summarize("A partition may receive at most %s of %s.",
			units.FormatPercent(demand.Utilisation), v.plan.partitionRate())
	}
	t := s.Table("")
	for _, b := range v.Counts {
		var roles []string
		var moved *float64
		if b.Partitions == demand.Partitions {
			roles = append(roles, "current")
			moved = new(0.0)
		} else if v.exists() {
			moved = b.Churn.KeysMovedShare
		}
		if b.Partitions == v.Plan.Need.Partitions {
			roles = append(roles, "enough for even load")
		}
		if b.Partitions == v.best.Partitions && v.best.Feasible {
			role := "recommended"
			if v.best.Choice != plan.Unchanged && v.best.Choice != plan.Partitions {
				role += " only with " + remedyNames[v.best.Choice]
			} else if b.Consumers != v.best.Consumers {
				role += " with " + groupOf(v.best)
			}
			roles = append(roles, role)
		}
		t.Add(count("partitions", b.Partitions), count("consumers", b.Consumers), ratio("imbalance", b.Spread.Imbalance),
			share("peak utilisation", b.Utilisation), share("keys moved", moved), text("remark", strings.Join(roles, "; ")))
	}
	s.Note("Imbalance is the load of the busiest partition divided by the mean load. It tends to rise with the count, " +
		"because a large key stays on one partition. Utilisation can rise too, if large keys then share a partition.")
	if v.best.Feasible && slices.ContainsFunc(v.Counts, func(b review.Count) bool {
		return b.Partitions < v.best.Partitions && b.Utilisation <= demand.Utilisation
	}) {
		s.Note("A smaller count is within the utilisation limit for these keys. The plan must also meet any other " +
			"limits, and leave a margin for sampling error and for new keys.")
	}
	s.AddChart(v.utilisationChart())
	return s
}

func (v reviewView) utilisationChart() *reports.Chart {
	limit := v.Plan.Demand.Utilisation
	c := &reports.Chart{
		Name: "utilisation", Title: "Peak utilisation by partition count", Subtitle: "Calculated for the busiest consumer.",
		X: axis("utilisation, with a line to the limit of "+units.FormatPercent(limit), units.KindShare),
	}
	add := func(name string, x float64) {
		c.Dots = append(c.Dots, reports.Dot{Name: name, Value: x, Low: min(x, limit), High: max(x, limit)})
	}
	for _, b := range v.Counts {
		add(units.Plural(b.Partitions, "partition"), b.Utilisation)
	}
	if v.best.Feasible {
		add("recommended plan", v.best.Utilisation)
	}
	return c
}

func (v reviewView) strategies() *reports.Document {
	all, n := Simulate(v.Simulation), v.Main.Partitions
	s := &reports.Document{
		Title: "Salting and isolation", Basis: all.Basis, Charts: charts(all, "lag", "load", "ordering"),
	}
	t := s.Table("")
	var effects []string
	for _, r := range v.Rows {
		t.Add(append(v.cells(r, "strategy", r.Label), count("max lag", r.LagMax))...)
		effect := map[review.State]string{
			review.KeepsUp: " keeps up", review.FallsBehind: " falls behind at the peak", review.Evicted: " has evictions",
		}[r.State]
		if r.State == review.KeepsUp && r.ReorderedRecords > 0 {
			effect += " but reorders " + units.FormatPercent(r.ReorderedShare) + " of the records"
		}
		effects = append(effects, strategyNames[r.Strategy]+effect)
	}
	s.Summarize("On %s, %s.", units.Plural(n, "partition"), strings.Join(effects, "; "))
	s.Summarize("Salting spreads the hottest keys over several partitions, which loses their order. " +
		"Isolation gives each of them a partition of its own, which keeps their order.")
	s.Findings = rowFindings(v.Rows, func(r review.Row) (string, []finding.Finding) {
		findings := r.Findings
		if r.State != review.KeepsUp {
			findings = without(findings, overloadCodes)
		}
		return r.Label, findings
	})
	s.Note("This comparison changes only the routing, and is tuned to these keys. The table of remedies has the " +
		"sizes that meet your limits.")
	s.Note("Isolation also changes the partition of most other keys, because fewer partitions remain for them.")
	return s
}

func (v reviewView) tenants() *reports.Document {
	r := v.Main.Spread
	if len(r.Tenants) == 0 {
		return nil
	}
	s, simulated := &reports.Document{Title: "Tenants"}, *v.Simulation
	simulated.Results = simulated.Results[:1]
	s.Summarize("The largest of %s, %s, has %s of the load and uses %d of %s.", units.Plural(r.TenantCount, "tenant"),
		inSentence(r.Tenants[0].Name), units.FormatPercent(r.Tenants[0].Share), r.Tenants[0].Partitions,
		units.Plural(r.Partitions, "partition"))
	v.d.Summarize("%s", s.Summary[0])
	if hashed := simulated.Results[0]; len(hashed.NoisyTenants) > 0 && hashed.NoisyTenants[0].Victims > 0 {
		noisy := hashed.NoisyTenants[0]
		s.Summarize("With key hashing, the p99 latency of %s is over %g times as high as without tenant %s.",
			units.Plural(noisy.Victims, "other tenant"), hashed.VictimsAbove, inSentence(noisy.Tenant))
	}
	t := s.Table("Largest tenants")
	for _, tenant := range first(r.Tenants, 10) {
		t.Add(text("tenant", tenant.Name.Reveal()), share("share", tenant.Share), count("keys", tenant.Keys),
			count("partitions", tenant.Partitions))
	}
	if v.best.Choice != plan.PerTenant {
		s.Note("To plan dedicated partitions and quotas, add --per-tenant.")
	}
	all := Simulate(&simulated)
	s.Charts = charts(all, "tenant-latency", "tenant-map")
	s.Basis = all.Basis
	return s
}

func (v reviewView) migration() *reports.Document {
	s := &reports.Document{Title: "Key movement and migration", Procedure: v.plan.procedure()}
	s.Findings = Findings(v.File.Findings) // A page shows only those that it has not shown yet.
	if !v.exists() {
		s.Summarize("No keys move in a new topic. For an existing one, add its partition count, as in -p 12.")
		v.d.Summarize("This is a plan for a new topic. To review an existing one, add -p with its partition count.")
		return s
	}
	grows := v.best.Feasible && v.best.Partitions > v.Main.Partitions
	routes := v.best.Feasible && v.best.Choice.Routes()
	change := v.Next.Churn
	churn := Churn(&ChurnResults{Changes: []*placement.Movement{change}})
	s.Details, s.Basis = churn.Details, churn.Basis
	s.Findings = append(s.Findings, Findings(without(change.Findings, migrationCodes))...)
	if !grows && !routes {
		s.Summarize("No migration is recommended, so no keys move.")
		s.Summarize("A later doubling to %s would move %s of the keys.", units.Plural(change.To.Partitions, "partition"),
			units.FormatPercent(value(change.KeysMovedShare)))
		return s
	}
	risk := "reorder"
	if grows {
		risk = "lose or reorder"
		s.Charts = churn.Charts
	}
	if grows && routes {
		s.Note("The chart shows only the effect of hashing, without the new routing.")
	}
	if !grows && v.best.Choice == plan.Overflow {
		s.Summarize("No key moves until its partition is overloaded.")
		return s
	}
	s.Summarize("The plan reassigns %s of keys (%s of traffic). The switch can %s records.",
		units.FormatPercent(value(v.best.KeysMovedShare)), units.FormatPercent(value(v.best.RecordsMovedShare)), risk)
	v.d.Summary = append(v.d.Summary, s.Summary...)
	if v.best.KeepsOrder {
		s.Summarize("The numbered steps prevent this.")
	} else {
		s.Summarize("The numbered steps lose no record, but the plan itself gives up order.")
	}
	return s
}

func (v reviewView) assumptions() *reports.Document {
	s := &reports.Document{Title: "Assumptions", Command: v.Command}
	d, r := v.Plan.Demand, v.Counts[0].Spread
	s.Note("The keys come from %s, with %s and %s. Future traffic is assumed to be like it.",
		cmp.Or(v.File.Input, "standard input"), units.Plural(r.Records, "record"), units.Plural(r.Keys, "key"))
	s.Note("Producers use the partitioner of the %s client, with the key encoding %s.", r.Client, r.KeyEncoding)
	s.Note("The peak rate is %s. One %s processes %s, and its processing times vary (exponentially).",
		v.plan.rate(d.Rate), v.plan.worker(), v.plan.rate(d.ConsumerRate))
	if v.Plan.Need.Rate != d.Rate {
		s.Note("Growth raises the peak rate to %s. All results are for that rate.", v.plan.rate(v.Plan.Need.Rate))
	}
	if d.Consumers == 0 && v.exists() {
		s.Note("The topic now has one consumer per partition. If the group is smaller, add its size, as in --consumers 6.")
	}
	switch {
	case v.Replayed:
		s.Note("Utilisation is for the worst time window. Lag, latency and reordering come from a replay of the whole input.")
	case v.OneWindow:
		s.Note("Some keys have bursts. Utilisation is for the worst time window of each option. Lag, latency and " +
			"reordering are simulated for one busy window, at a constant rate.")
	default:
		s.Note("Each key has a constant share of the traffic, and the simulation runs at the peak rate.")
	}
	settings := "default settings"
	if f, slow := finding.Find(v.File.Findings, finding.PollTooSlow); slow {
		settings += ", except that the recommended plan has " + pollSettings(f)
	}
	s.Note("Lag and latency are simulated for Java clients with %s. Brokers are never a bottleneck.", settings)
	s.Summarize("These assumptions apply to all sections. The command reproduces this review.")
	s.Basis = join(" ", "Made with keyspread", v.Version) + "."
	return s
}
