package views

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/review"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports"
)

// Review presents all analyses of a topic, with one section for each. The document's own summary has the conclusions,
// and fits ten lines unless keys are long. It has a failed finding if no plan is feasible.
func Review(r *review.Review) *reports.Document {
	v := topicReview{r, r.Plan.Plans[0], withPlainLabels(*r.Simulation), &reports.Document{
		Title: "Partitioning review: " + r.Plan.Topic, Result: r, Warnings: r.Plan.Warnings,
	}}
	v.d.Sections = slices.DeleteFunc([]*reports.Document{
		v.recommendation(), v.balance(), v.counts(), v.strategies(), v.tenants(), v.migration(), v.dedup(), v.assumptions(),
	}, func(s *reports.Document) bool { return s == nil })
	// Several analyses have the same doubts about the input.
	seen := slices.Clone(v.d.Warnings)
	for _, s := range v.d.Sections {
		s.Warnings = slices.DeleteFunc(slices.Clone(s.Warnings), func(w string) bool { return slices.Contains(seen, w) })
		seen = append(seen, s.Warnings...)
	}
	return v.d
}

// A topicReview builds the sections of a review. Each adds its conclusion to the summary of d.
type topicReview struct {
	*review.Review
	best       *plan.Proposal
	simulation *bench.Outcome
	d          *reports.Document
}

func (v topicReview) exists() bool { return v.Plan.Parameters.From > 0 }

// index returns the position of a partition count in Baselines and Spreads.
func (v topicReview) index(n int) int {
	return slices.IndexFunc(v.Baselines, func(b plan.Baseline) bool { return b.Partitions == n })
}

func (v topicReview) spread(n int) *placement.Spread { return v.Spreads[v.index(n)] }
func (v topicReview) churn(n int) *placement.Churn   { return v.Churns[v.index(n)-1] }

// simulated returns the results for n partitions. The first is key hashing.
func (v topicReview) simulated(n int) []*bench.Result {
	return slices.DeleteFunc(slices.Clone(v.simulation.Results), func(r *bench.Result) bool { return r.Partitions != n })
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

// latencyCell has no number if the consumers fall behind, because it would only reflect the length of the run.
func latencyCell(r *bench.Result) reports.Cell {
	if !r.KeepsUp() {
		return text("p99 latency", "growing")
	}
	return seconds("p99 latency", r.LatencyP99Seconds)
}

func (v topicReview) recommendation() *reports.Document {
	// The simulation has a more accurate latency than the planner, unless a latency limit decided the plan.
	s, demand := planDocument(v.Plan, v.Plan.Parameters.LatencyP99Seconds > 0), v.Plan.Parameters
	s.Title, s.Command, s.Charts, s.Tables[0].Title = "Recommendation", "", nil, "Smallest plan for each choice"
	s.Warnings = slices.DeleteFunc(s.Warnings, func(w string) bool { return w == placement.GrowthWarning })
	v.d.Summary, v.d.Findings, s.Summary, s.Findings = s.Summary, s.Findings, nil, nil
	if v.best.Feasible && v.best.Choice == plan.Unchanged {
		v.d.Summary = slices.Delete(v.d.Summary, 1, 2) // It only says that keys stay in order.
	}
	t := new(reports.Table)
	add := func(name string, consumers int, utilisation float64, r *bench.Result) {
		t.Add(text("option", name), count("partitions", r.Partitions), count("consumers", consumers),
			share("peak utilisation", utilisation), latencyCell(r), share("reordered", r.ReorderedShare))
	}
	now, limit := v.Baselines[0], units.FormatPercent(demand.Utilisation)
	if v.exists() {
		add("no change", now.Consumers, now.Utilisation, v.simulated(now.Partitions)[0])
	}
	if v.best.Feasible {
		results := v.simulated(v.best.Partitions)
		i := slices.IndexFunc(results, func(r *bench.Result) bool { return r.Strategy == review.Recommended })
		add("recommended", v.best.Consumers, v.best.Utilisation, results[max(0, i)])
	}
	s.Tables = slices.Insert(s.Tables, 0, t)
	switch after := units.FormatPercent(v.best.Utilisation); {
	case v.exists() && !v.best.Feasible:
		s.Summarize("Without a change, the busiest consumer peaks at %s utilisation.", units.FormatPercent(now.Utilisation))
	case v.exists() && now.Utilisation > v.best.Utilisation:
		s.Summarize("With this plan, the busiest consumer peaks at %s utilisation instead of %s (limit: %s).", after,
			units.FormatPercent(now.Utilisation), limit)
	case v.best.Feasible:
		s.Summarize("With this plan, the busiest consumer peaks at %s utilisation (limit: %s).", after, limit)
	}
	v.d.Summary = append(v.d.Summary, s.Summary...)
	s.Notes = slices.DeleteFunc(s.Notes, func(note string) bool { return strings.HasPrefix(note, "Without a change,") })
	s.Notes = slices.Insert(s.Notes, 0, "Utilisation is the rate that a consumer receives divided by its throughput. "+
		"Above 100%, the consumer falls behind, and latency keeps growing.")
	if len(v.Plan.Plans) > 1 && !demand.PerTenant {
		s.Notes = slices.Insert(s.Notes, 1, "Producers send a pinned key to one chosen partition, which keeps its order. "+
			"They spread a split key over several partitions, which loses its order.")
	}
	return s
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
	if r.Imbalance != nil {
		v.d.Summarize("Hashing gives the busiest of %s %s the mean load. The top key has %s.",
			units.Plural(r.Partitions, "partition"), units.FormatRatio(*r.Imbalance), units.FormatPercent(r.TopKeys[0].Share))
	}
	return s
}

func (v topicReview) counts() *reports.Document {
	all, demand := Spread(&SpreadResults{Results: v.Spreads}), v.Plan.Parameters
	s := &reports.Document{Title: "Partition counts", Basis: all.Basis}
	unchanged := v.Plan.Plans[slices.IndexFunc(v.Plan.Plans, func(p *plan.Proposal) bool {
		return p.Choice == plan.Unchanged || demand.PerTenant
	})]
	if unchanged.Choice == plan.Unchanged && unchanged.Feasible {
		s.Summarize("With producers unchanged, the topic needs %s.", units.Plural(unchanged.Partitions, "partition"))
	} else if unchanged.Choice == plan.Unchanged {
		s.Summarize("With producers unchanged, no count meets the limits. %s", unchanged.Because[0])
	}
	s.Summarize("The table shows each count with all keys hashed. The utilisation limit is %s.",
		units.FormatPercent(demand.Utilisation))
	t := s.Table("")
	for i, b := range v.Baselines {
		var roles []string
		var moved *float64
		if b.Partitions == demand.From {
			roles, moved = append(roles, "current"), new(0.0)
		} else if v.exists() {
			moved = v.churn(b.Partitions).KeysMovedShare
		}
		if b.Partitions == v.Plan.Need.Partitions {
			roles = append(roles, "enough for even load")
		}
		if b.Partitions == v.best.Partitions && v.best.Feasible {
			roles = append(roles, "recommended, with "+choiceName(v.best))
		}
		t.Add(count("partitions", b.Partitions), count("consumers", b.Consumers), ratio("imbalance", v.Spreads[i].Imbalance),
			share("peak utilisation", b.Utilisation), share("keys moved", moved), text("remark", strings.Join(roles, "; ")))
	}
	v.d.Rows = t.Each
	s.Note("Imbalance is the load of the busiest partition divided by the mean load. It tends to rise with the count, " +
		"because a large key stays on one partition.")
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
	c := &reports.Chart{
		Name: "utilisation", Title: "Peak utilisation by partition count", Subtitle: "Calculated for the busiest consumer.",
		X: axis("partitions", units.KindCount), Y: axis("utilisation", units.KindShare),
	}
	for _, b := range v.Baselines {
		c.AddPoint(choiceNames[plan.Unchanged], float64(b.Partitions), b.Utilisation)
		c.AddPoint("limit", float64(b.Partitions), v.Plan.Parameters.Utilisation).Reference = true
	}
	if v.best.Feasible {
		c.AddPoint("recommended plan", float64(v.best.Partitions), v.best.Utilisation)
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
		var p struct{ Top, Salts int }
		if json.Unmarshal(r.Parameters, &p) == nil && p.Top > 0 {
			plain.Label += " of " + units.Plural(p.Top, "key")
		}
		if p.Salts > 0 {
			plain.Label += " over " + units.Plural(p.Salts, "partition")
		}
	}
	return &o
}

func (v topicReview) strategies() *reports.Document {
	all, n := Simulate(v.simulation), v.MainCount()
	s := &reports.Document{
		Title: "Salting and isolation", Basis: all.Basis, Charts: charts(all, "lag-partitions", "load", "latency-ordering"),
	}
	// The table already shows which strategies fall behind.
	stable := slices.DeleteFunc(slices.Clone(v.simulation.Results), func(r *bench.Result) bool { return !r.KeepsUp() })
	s.Warnings = mergeWarnings(stable, func(r *bench.Result) (string, []string) {
		return fmt.Sprintf("%s on %d", r.Label, r.Partitions), r.Warnings
	})
	s.Summarize("Salting spreads a hot key over several partitions, which loses its order. " +
		"Isolation gives a hot key a partition of its own, which keeps its order.")
	var effects []string
	for _, r := range v.simulated(n)[1:] {
		effect := "keeps up"
		if !r.KeepsUp() {
			effect = "falls behind"
		} else if r.ReorderedRecords > 0 {
			effect += " but reorders " + units.FormatPercent(r.ReorderedShare) + " of the records"
		}
		if r.Strategy != review.Recommended {
			effects = append(effects, strategyNames[r.Strategy]+" "+effect)
		}
	}
	conclusion := fmt.Sprintf("On %s, %s.", units.Plural(n, "partition"), strings.Join(effects, "; "))
	if v.simulated(n)[0].KeepsUp() {
		conclusion = fmt.Sprintf("On %s, consumers keep up without salting or isolation, with a p99 latency of %s.",
			units.Plural(n, "partition"), units.FormatSeconds(value(v.simulated(n)[0].LatencyP99Seconds)))
	}
	s.Summary, v.d.Summary = slices.Insert(s.Summary, 0, conclusion), append(v.d.Summary, conclusion)
	t := s.Table("")
	lag, _ := metrics.Lookup("lagMax")
	for _, r := range v.simulation.Results {
		consumers := v.best.Consumers
		if r.Strategy != review.Recommended {
			consumers = v.Baselines[v.index(r.Partitions)].Consumers
		}
		t.Add(text("strategy", r.Label), count("partitions", r.Partitions), count("consumers", consumers),
			ratio("imbalance", r.Imbalance), cell(lag.Label, lag.Unit, r.Value(lag.Name)), latencyCell(r),
			share("reordered", r.ReorderedShare))
	}
	s.Note("Isolation also moves most other keys, because it hashes them to fewer partitions.")
	if v.Bursts {
		s.Note("These results are for the window with the busiest partition, so they differ from the overall balance.")
	}
	if len(stable) < len(v.simulation.Results) {
		s.Note("Where latency is growing, a consumer falls behind for as long as the peak lasts. The run lasts %s.",
			units.FormatSeconds(v.simulation.Results[0].DurationSeconds))
	}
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
		s.Summarize("With key hashing, tenant %s multiplies the p99 latency of %s by more than %g.", noisy.Tenant,
			units.Plural(noisy.Victims, "other tenant"), hashed.VictimsAbove)
	}
	t := s.Table("Largest tenants")
	for _, tenant := range first(r.Tenants, 10) {
		t.Add(text("tenant", tenant.Tenant), share("share", tenant.Share), count("keys", tenant.Keys),
			count("partitions", tenant.Partitions))
	}
	if !v.Plan.Parameters.PerTenant {
		s.Note("To plan dedicated partitions and quotas, add --per-tenant.")
	}
	all := Simulate(&simulated)
	s.Charts, s.Basis = charts(all, "tenant-latency", "tenant-map"), all.Basis
	return s
}

func (v topicReview) migration() *reports.Document {
	s := &reports.Document{Title: "Key movement and migration", Command: v.Plan.Command}
	if !v.exists() {
		s.Summarize("No keys move in a new topic. For an existing one, add its partition count, as in -p 12.")
		v.d.Summarize("This is a plan for a new topic. To review an existing one, add -p with its partition count.")
		return s
	}
	grows, routes := v.best.Feasible && v.best.Partitions > v.MainCount(), v.best.Feasible && v.best.Choice != plan.Unchanged
	change := v.churn(v.OtherCount())
	churn := Churn(&ChurnResults{Changes: []*placement.Churn{change}})
	s.Details, s.Basis = churn.Details, churn.Basis
	if !grows {
		s.Note("A later doubling to %s would move %s of the keys.", units.Plural(change.To.Partitions, "partition"),
			units.FormatPercent(value(change.KeysMovedShare)))
	}
	if !grows && !routes {
		s.Summarize("No migration is recommended, so no keys move.")
		return s
	}
	risk := "reorder"
	if grows {
		risk, s.Warnings, s.Charts = "lose or reorder", churn.Warnings, churn.Charts
	}
	if grows && routes {
		s.Note("The chart shows only the effect of hashing, without the new routing.")
	}
	s.Summarize("The plan moves %s of the keys, with %s of the records. That can %s records.",
		units.FormatPercent(value(v.best.KeysMovedShare)), units.FormatPercent(value(v.best.RecordsMovedShare)), risk)
	v.d.Summary, s.Steps = append(v.d.Summary, s.Summary...), migrationSteps(grows, routes, v.best.Consumers)
	s.Summarize("The numbered steps prevent this.")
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

func (v topicReview) dedup() *reports.Document {
	s, r := &reports.Document{Title: "Dedup store size"}, v.Dedup
	if r == nil {
		s.Summarize("To size the store of an idempotent consumer, add --ttl and --entry-size, as in --ttl 24h --entry-size 150B.")
		return s
	}
	s.Summarize("At the peak rate, a dedup store with a TTL of %s needs %s, or %s with typical overhead.", r.Parameters.TTL,
		units.FormatBytes(float64(r.Estimates[0].Bytes)), units.FormatBytes(float64(r.Estimates[1].Bytes)))
	v.d.Summary = append(v.d.Summary, s.Summary...)
	s.Summarize("It holds %s, or fewer if the peak is shorter than the TTL. The TTL must cover the longest outage or replay.",
		units.Plural(r.Keys, "ID"))
	t := s.Table("Size in common stores, without a stored result")
	for _, store := range r.Stores {
		t.Add(text("store", store.Store), number("bytes/entry", store.BytesPerEntry).If(store.Bytes != nil),
			size("size", store.Bytes), text("basis", store.Basis))
	}
	s.Note(`The "hot" store is the in-memory table of keyspread. "keyspread dedup size" also checks each store's throughput.`)
	s.Basis = DedupSize(r).Basis
	return s
}

func (v topicReview) assumptions() *reports.Document {
	s, d, r := &reports.Document{Title: "Assumptions", Command: v.Command}, v.Plan.Parameters, v.Spreads[0]
	s.Note("The keys come from %s, with %s and %s. Future traffic is assumed to be like it.",
		cmp.Or(v.Plan.Input, "standard input"), units.Plural(r.Records, "record"), units.Plural(r.Keys, "key"))
	s.Note("Producers use the partitioner of the %s client, with the key encoding %s.", r.Client, r.KeyEncoding)
	s.Note("The peak rate is %s. One consumer processes %s with one thread, and its processing times are exponential.",
		d.FormatRate(v.Plan.Need.Rate), d.FormatRate(d.ConsumerRate))
	if d.Members == nil && v.exists() {
		s.Note("The topic now has one consumer per partition. If the group is smaller, add its size, as in --members 6.")
	}
	if v.Bursts {
		s.Note("Some keys have bursts. Utilisation, lag and latency are for the window with the busiest partition. " +
			"The balance, the largest keys and key movement are for the whole input.")
	} else {
		s.Note("Each key has a constant share of the traffic.")
	}
	s.Note("Lag and latency are simulated for Java clients with default settings. Brokers are never a bottleneck.")
	s.Summarize("These assumptions apply to all sections. The command reproduces this review.")
	return s
}
