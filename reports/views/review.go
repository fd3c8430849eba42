package views

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/review"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports"
)

// Review presents all analyses of a topic, with one section for each. The document itself has the conclusions, in about
// eight lines, and the warnings that affect them. It has a failed finding if no plan is feasible.
func Review(r *review.Review, f *PlanFile) *reports.Document {
	v := topicReview{Review: r, best: f.Plans[0], file: planView{f, f.Plans[0]}, simulation: withPlainLabels(*r.Simulation), d: &reports.Document{
		Title: "Partitioning review: " + f.Topic, Findings: Findings(slices.DeleteFunc(slices.Clone(f.Findings), func(f finding.Finding) bool { return f.Code == finding.PlanMovesKeys })),
	}}
	for i, result := range v.simulation.Results {
		consumers := v.best.Consumers
		if result.Strategy != review.Recommended {
			consumers = r.Baselines[v.index(result.Partitions)].Consumers
		}
		v.options = append(v.options, option{result, consumers, r.Utilisation[i], r.Replayed})
	}
	v.d.Warnings = r.Warnings
	v.d.Sections = slices.DeleteFunc([]*reports.Document{
		v.recommendation(), v.balance(), v.counts(), v.strategies(), v.tenants(), v.migration(), v.assumptions(),
	}, func(s *reports.Document) bool { return s == nil })
	// Several analyses have the same doubts about the input. The reader's warnings start with its name.
	var seen []string
	for _, d := range slices.Concat([]*reports.Document{v.d}, v.d.Sections) {
		start := len(seen)
		for _, w := range d.Warnings {
			if !slices.ContainsFunc(seen, func(earlier string) bool { return strings.HasSuffix(earlier, w) }) {
				seen = append(seen, w)
			}
		}
		d.Warnings = slices.Clone(seen[start:])
	}
	return v.d
}

// A topicReview builds the sections of a review. Each adds its conclusion to the summary of d.
type topicReview struct {
	*review.Review
	best       *plan.Proposal
	file       planView
	simulation *bench.Outcome // with plain labels
	options    []option       // one per result; the first is key hashing at the main count
	d          *reports.Document
}

// An option is a simulated strategy with its calculated peak utilisation.
type option struct {
	*bench.Result
	consumers   int
	utilisation float64
	replayed    bool
}

func (o option) overloaded() bool { return o.utilisation > 1 || !o.KeepsUp() }

func (o option) row(column, name string) reports.Row {
	latency := seconds("p99 latency", o.LatencyP99Seconds)
	// A number would only reflect the length of the run, unless the real overload ends within it.
	if o.overloaded() && !(o.replayed && o.KeepsUp()) {
		latency.Value = "unbounded"
	}
	return reports.Row{
		text(column, name), count("partitions", o.Partitions), share("peak utilisation", o.utilisation),
		share("reordered", o.ReorderedShare), latency, count("consumers", o.consumers),
	}
}

// recommended returns the option of the best plan, which must be feasible.
func (v topicReview) recommended() (found option) {
	for _, o := range v.options {
		if o.Partitions == v.best.Partitions && (o.Strategy == "key-hash" || o.Strategy == review.Recommended) {
			found = o
		}
	}
	return found
}

func (v topicReview) exists() bool { return v.Plan.Demand.Partitions > 0 }

// index returns the position of a partition count in Baselines and Spreads.
func (v topicReview) index(n int) int {
	return slices.IndexFunc(v.Baselines, func(b plan.Baseline) bool { return b.Partitions == n })
}

func (v topicReview) spread(n int) *placement.Spread { return v.Spreads[v.index(n)] }
func (v topicReview) churn(n int) *placement.Churn   { return v.Churns[v.index(n)-1] }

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

func (v topicReview) recommendation() *reports.Document {
	now := v.options[0]
	s := &reports.Document{Title: "Recommendation", Summary: v.file.summary(), Basis: v.file.basis()}
	s.Tables = append(s.Tables, v.file.choices(false))
	s.Tables[0].Title, v.d.Checks = "Fewest partitions for each choice", v.file.checks()
	if len(v.best.HotKeys) > 10 {
		v.file.addReasoning(s, s.VerboseTable)
	} else {
		v.file.addReasoning(s, s.Table)
	}
	v.d.Summary = slices.Clone(s.Summary[:2])
	if v.best.Feasible && v.best.Choice == plan.Unchanged {
		v.d.Summary = v.d.Summary[:1] // The second sentence only says that keys stay in order.
	}
	t, limit := new(reports.Table), units.FormatPercent(v.Plan.Demand.Utilisation)
	if v.exists() {
		state := "keeps up"
		if now.overloaded() {
			state = "falls behind"
		}
		t.Add(now.row("option", "no change")...)
		v.d.Summarize("Without a change, the busiest of %s %s, at %s utilisation (limit: %s).",
			units.Plural(now.consumers, "consumer"), state, units.FormatPercent(now.utilisation), limit)
	}
	if v.best.Feasible {
		o := v.recommended()
		t.Add(o.row("option", "recommended")...)
		order := "and keys stay in order"
		if o.ReorderedRecords > 0 {
			order = "and " + units.FormatPercent(o.ReorderedShare) + " of the records are reordered"
		}
		v.d.Summarize("With the plan, utilisation is %s, p99 latency is %s, %s.", units.FormatPercent(o.utilisation),
			units.FormatSeconds(value(o.LatencyP99Seconds)), order)
		v.checkLatency(value(o.LatencyP99Seconds))
	}
	s.Tables = slices.Insert(s.Tables, 0, t)
	definitions := []string{"Utilisation is the rate that the busiest consumer receives divided by its throughput. " +
		"Above 100%, its lag and latency grow for as long as the peak lasts."}
	if v.exists() && v.Plan.Demand.Consumers == 0 {
		definitions = append(definitions, `"No change" assumes one consumer per partition. The plan uses as few as fit.`)
	}
	if len(v.Plan.Plans) > 1 {
		definitions = append(definitions, "Pinning and salting change the code of all producers. A pinned key goes to one "+
			"chosen partition and keeps its order. A salted key goes to several and loses it.")
	}
	s.Notes = append(definitions, s.Notes...)
	return s
}

// checkLatency warns if the planner's ideal queues and the simulated clients disagree in a way that matters.
func (v topicReview) checkLatency(simulated float64) {
	planned, limit := value(v.best.LatencyP99Seconds), v.Plan.Demand.LatencyP99Seconds
	if limit > 0 && simulated > limit {
		v.d.Warnings = append(v.d.Warnings, fmt.Sprintf("With Java clients, the plan misses the p99 latency limit of %s. "+
			"It meets it only with ideal queues (%s).", units.FormatSeconds(limit), units.FormatSeconds(planned)))
	} else if planned > 2*simulated {
		v.d.Warnings = append(v.d.Warnings, fmt.Sprintf("The latencies are for constant traffic. With the short bursts "+
			"of the input, the plan has a p99 latency of %s.", units.FormatSeconds(planned)))
	}
}

func (v topicReview) balance() *reports.Document {
	r := v.spread(v.MainCount())
	s := Spread(&SpreadResults{Results: []*placement.Spread{r}})
	s.Title, s.Tables = "Balance and hot keys", nil
	keys := s.Table("Largest keys")
	for _, k := range r.TopKeys {
		keys.Add(text("key", keyName(k.KeyText)), cell(string(r.By), loadUnit(r.By), r.Of(k.Records, k.Bytes)),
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

func (v topicReview) counts() *reports.Document {
	all, demand := Spread(&SpreadResults{Results: v.Spreads}), v.Plan.Demand
	s := &reports.Document{Title: "Partition counts", Basis: all.Basis}
	unchanged := v.Plan.Plans[slices.IndexFunc(v.Plan.Plans, func(p *plan.Proposal) bool {
		return p.Choice == plan.Unchanged || demand.PerTenant
	})]
	if unchanged.Choice == plan.Unchanged && unchanged.Feasible {
		s.Summarize("With producers unchanged, the topic needs %s.", units.Plural(unchanged.Partitions, "partition"))
	} else if unchanged.Choice == plan.Unchanged {
		s.Summarize("With producers unchanged, no count meets the limits. %s", v.file.reason(unchanged))
	}
	s.Summarize("Each row uses the client's own partitioner. The utilisation limit is %s.",
		units.FormatPercent(demand.Utilisation))
	t := s.Table("")
	for i, b := range v.Baselines {
		var roles []string
		var moved *float64
		if b.Partitions == demand.Partitions {
			roles, moved = append(roles, "current"), new(0.0)
		} else if v.exists() {
			moved = v.churn(b.Partitions).KeysMovedShare
		}
		if b.Partitions == v.Plan.Need.Partitions {
			roles = append(roles, "enough for even load")
		}
		if b.Partitions == v.best.Partitions && v.best.Feasible {
			role := "recommended"
			if v.best.Choice != plan.Unchanged {
				role += " only with " + choiceNames[v.best.Choice]
			}
			roles = append(roles, role)
		}
		t.Add(count("partitions", b.Partitions), count("consumers", b.Consumers), ratio("imbalance", v.Spreads[i].Imbalance),
			share("peak utilisation", b.Utilisation), share("keys moved", moved), text("remark", strings.Join(roles, "; ")))
	}
	s.Note("Imbalance is the load of the busiest partition divided by the mean load. It tends to rise with the count, " +
		"because a large key stays on one partition. Utilisation can rise too, if large keys then share a partition.")
	if v.best.Feasible && slices.ContainsFunc(v.Baselines, func(b plan.Baseline) bool {
		return b.Partitions < v.best.Partitions && b.Utilisation <= demand.Utilisation
	}) {
		s.Note("A smaller count is within the utilisation limit for these keys. The plan must also meet any other " +
			"limits, and leave a margin for sampling error and for new keys.")
	}
	main := partitionSelection(v.MainCount()) // The previous section shows it.
	s.Charts = append([]*reports.Chart{v.utilisationChart()}, slices.DeleteFunc(charts(all, "spread"),
		func(c *reports.Chart) bool { return slices.Equal(c.Selection, main) })...)
	return s
}

func (v topicReview) utilisationChart() *reports.Chart {
	limit := v.Plan.Demand.Utilisation
	c := &reports.Chart{
		Name: "utilisation", Title: "Peak utilisation by partition count", Subtitle: "Calculated for the busiest consumer.",
		X: axis("utilisation, with a line to the limit of "+units.FormatPercent(limit), units.KindShare),
	}
	add := func(name string, x float64) {
		c.Dots = append(c.Dots, reports.Dot{Name: name, Value: x, Low: min(x, limit), High: max(x, limit)})
	}
	for _, b := range v.Baselines {
		add(units.Plural(b.Partitions, "partition"), b.Utilisation)
	}
	if v.best.Feasible {
		add("recommended plan", v.best.Utilisation)
	}
	return c
}

var strategyNames = map[string]string{
	"key-hash": "key hashing", "salted": "salting", "isolated": "isolation", review.Recommended: "recommended plan",
}

// withPlainLabels returns a copy of o whose labels do not use the syntax of scenarios.
func withPlainLabels(o bench.Outcome) *bench.Outcome {
	o.Results = slices.Clone(o.Results)
	for i, r := range o.Results {
		plain := *r
		plain.Label, o.Results[i] = strategyNames[r.Strategy], &plain
		var p struct {
			Top, Salts int
			Keys       []string
		}
		if json.Unmarshal(r.Parameters, &p) == nil && p.Top+len(p.Keys) > 0 {
			plain.Label += " of " + units.Plural(p.Top+len(p.Keys), "key")
		}
		if p.Salts > 0 {
			plain.Label += ", " + units.Plural(p.Salts, "salt")
		}
	}
	return &o
}

func (v topicReview) strategies() *reports.Document {
	all, n := Simulate(v.simulation), v.MainCount()
	s := &reports.Document{
		Title: "Salting and isolation", Basis: all.Basis, Charts: charts(all, "lag-partitions", "load", "latency-ordering"),
	}
	t := s.Table("")
	var effects []string
	for _, o := range v.options {
		t.Add(append(o.row("strategy", o.Label), count("max lag", o.LagMax))...)
		effect := " keeps up"
		if o.overloaded() {
			effect = " falls behind at the peak"
		} else if o.ReorderedRecords > 0 {
			effect += " but reorders " + units.FormatPercent(o.ReorderedShare) + " of the records"
		}
		if o.Partitions == n && o.Strategy != review.Recommended {
			effects = append(effects, strategyNames[o.Strategy]+effect)
		}
	}
	s.Summarize("On %s, %s.", units.Plural(n, "partition"), strings.Join(effects, "; "))
	s.Summarize("Salting spreads the hottest keys over several partitions, which loses their order. " +
		"Isolation gives each of them a partition of its own, which keeps their order.")
	// The table already shows which strategies fall behind.
	s.Warnings = mergeWarnings(slices.DeleteFunc(slices.Clone(v.options), option.overloaded), func(o option) (string, []string) {
		return fmt.Sprintf("%s, with %s in total", o.Label, units.Plural(o.Partitions, "partition")), o.Warnings
	})
	s.Note("Salting and isolation are tuned to these keys. Unlike the recommended plan, they have no margin for " +
		"sampling error or new keys.")
	s.Note("Isolation also changes the partition of most other keys, because fewer partitions remain for them.")
	return s
}

func (v topicReview) tenants() *reports.Document {
	r := v.spread(v.MainCount())
	if len(r.Tenants) == 0 {
		return nil
	}
	s, simulated := &reports.Document{Title: "Tenants"}, *v.simulation
	simulated.Results = simulated.Results[:1]
	s.Summarize("The largest of %s, %s, has %s of the load and uses %d of %s.", units.Plural(r.TenantCount, "tenant"),
		r.Tenants[0].Tenant, units.FormatPercent(r.Tenants[0].Share), r.Tenants[0].Partitions,
		units.Plural(r.Partitions, "partition"))
	v.d.Summarize("%s", s.Summary[0])
	if hashed := simulated.Results[0]; len(hashed.NoisyTenants) > 0 && hashed.NoisyTenants[0].Victims > 0 {
		noisy := hashed.NoisyTenants[0]
		s.Summarize("With key hashing, the p99 latency of %s is over %g times as high as without tenant %s.",
			units.Plural(noisy.Victims, "other tenant"), hashed.VictimsAbove, noisy.Tenant)
	}
	t := s.Table("Largest tenants")
	for _, tenant := range first(r.Tenants, 10) {
		t.Add(text("tenant", tenant.Tenant), share("share", tenant.Share), count("keys", tenant.Keys),
			count("partitions", tenant.Partitions))
	}
	if !v.Plan.Demand.PerTenant {
		s.Note("To plan dedicated partitions and quotas, add --per-tenant.")
	}
	all := Simulate(&simulated)
	s.Charts, s.Basis = charts(all, "tenant-latency", "tenant-map"), all.Basis
	return s
}

func (v topicReview) migration() *reports.Document {
	s := &reports.Document{Title: "Key movement and migration", Command: v.file.Command}
	if !v.exists() {
		s.Summarize("No keys move in a new topic. For an existing one, add its partition count, as in -p 12.")
		v.d.Summarize("This is a plan for a new topic. To review an existing one, add -p with its partition count.")
		return s
	}
	grows, routes := v.best.Feasible && v.best.Partitions > v.MainCount(), v.best.Feasible && v.best.Choice != plan.Unchanged
	change := v.churn(v.OtherCount())
	churn := Churn(&ChurnResults{Changes: []*placement.Churn{change}})
	s.Details, s.Basis = churn.Details, churn.Basis
	if !grows && !routes {
		s.Summarize("No migration is recommended, so no keys move.")
		s.Summarize("A later doubling to %s would move %s of the keys.", units.Plural(change.To.Partitions, "partition"),
			units.FormatPercent(value(change.KeysMovedShare)))
		return s
	}
	risk := "reorder"
	if grows {
		risk, s.Warnings, s.Charts = "lose or reorder", churn.Warnings, churn.Charts
	}
	if grows && routes {
		s.Note("The chart shows only the effect of hashing, without the new routing.")
	}
	s.Summarize("The plan reassigns %s of keys (%s of traffic). The switch can %s records.",
		units.FormatPercent(value(v.best.KeysMovedShare)), units.FormatPercent(value(v.best.RecordsMovedShare)), risk)
	v.d.Summary, s.Steps = append(v.d.Summary, s.Summary...), migrationSteps(grows, routes, v.best.Consumers)
	s.Summarize("The numbered steps prevent this.")
	s.Warnings = append(s.Warnings, "The steps do not cover compacted topics, joins or state that is stored by partition. "+
		`All three depend on the partition of a key. See "keyspread guide add-partitions".`)
	if v.best.Choice == plan.Salted {
		s.Summarize("The salted keys stay out of order afterwards.")
	}
	return s
}

// migrationSteps summarises the guides add-partitions and routing-table.
func migrationSteps(grows, routes bool, consumers int) (steps []string) {
	add := func(needed bool, step string) {
		if needed {
			steps = append(steps, step)
		}
	}
	add(grows, "Check with kafka-consumer-groups.sh --describe that every group has a committed offset for every partition.")
	add(grows, "Restart all consumers with auto.offset.reset=earliest, so that they skip no record on a new partition.")
	add(true, "If the order of a key's records matters, stop the producers and wait until the lag is zero.")
	add(grows, "Add the partitions with the kafka-topics.sh command in this section. This cannot be undone.")
	add(routes, `Deploy the routing to all producers. See "keyspread guide routing-table".`)
	add(true, fmt.Sprintf("Run %s, and start the producers if you stopped them.", units.Plural(consumers, "consumer")))
	add(grows, "Return to auto.offset.reset=latest, if you want to, only when every new partition has a committed offset.")
	return steps
}

func (v topicReview) assumptions() *reports.Document {
	s, d, r := &reports.Document{Title: "Assumptions", Command: v.Command}, v.Plan.Demand, v.Spreads[0]
	s.Note("The keys come from %s, with %s and %s. Future traffic is assumed to be like it.",
		cmp.Or(v.file.Input, "standard input"), units.Plural(r.Records, "record"), units.Plural(r.Keys, "key"))
	s.Note("Producers use the partitioner of the %s client, with the key encoding %s.", r.Client, r.KeyEncoding)
	s.Note("The peak rate is %s. One consumer processes %s with one thread, and its processing times vary (exponentially).",
		v.file.rate(d.Rate), v.file.rate(d.ConsumerRate))
	if v.Plan.Need.Rate != d.Rate {
		s.Note("Growth raises the peak rate to %s. All results are for that rate.", v.file.rate(v.Plan.Need.Rate))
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
	s.Note("Lag and latency are simulated for Java clients with default settings. Brokers are never a bottleneck.")
	s.Summarize("These assumptions apply to all sections. The command reproduces this review.")
	s.Basis = join(" ", "Made with keyspread", v.Version) + "."
	return s
}
