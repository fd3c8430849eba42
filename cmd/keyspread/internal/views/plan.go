package views

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/contract"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/partition/deploy"
	"github.com/keyspread/keyspread/reports"
)

// A PlanFile is the JSON output of the plan command. [deploy.Load] reads its routing, and package contract the rest.
type PlanFile struct {
	Schema       string `json:"schema"` // deploy.Schema
	*deploy.Plan        // nil if the best plan is infeasible, or if it routes redacted names

	Topic string `json:"topic"`
	Input string `json:"input"`
	Basis string `json:"basis"` // always "simulated"
	*plan.Advice

	Command  string            `json:"command,omitempty"`  // creates or grows the topic
	Contract *contract.Planned `json:"contract,omitempty"` // nil if Plan is nil
}

// Plan shows the recommended plan and its alternatives. It has a failed check if no plan is feasible.
func Plan(f *PlanFile) *reports.Document {
	v := planView{f, f.Plans[0]}
	d := &reports.Document{
		Title: "Capacity plan: " + cmp.Or(f.Input, f.Topic), Findings: Findings(f.Findings),
		Command: f.Command, Basis: v.basis(), Result: f, Rows: v.csv().Each, Checks: v.checks(),
	}
	if finding.Blocked(f.Findings) {
		return d
	}
	d.Summary = v.summary()
	d.Tables = append(d.Tables, v.choices(true))
	if v.best.Poll == nil {
		d.Note("These figures assume ideal queues. Real clients add about 10 ms, and reorder salted keys more often.")
	}
	if t := f.Today; t != nil && v.changesTopic() {
		d.Note("Without a change, %s on %s would reach %s utilisation.", units.Plural(t.Consumers, "consumer"),
			units.Plural(t.Partitions, "partition"), units.FormatPercent(t.Utilisation))
	}
	v.addReasoning(d, false)
	d.AddChart(v.chart())
	return d
}

type planView struct {
	*PlanFile
	best *plan.Proposal
}

var choiceNames = map[plan.Choice]string{
	plan.Unchanged: "producers unchanged",
	plan.Pinned:    "hot keys pinned",
	plan.Salted:    "hot keys salted",
	plan.PerTenant: "per-tenant limits",
}

// rate formats a rate in the unit of the demand.
func (v planView) rate(x float64) string {
	return units.Rate{PerSecond: x, Bytes: v.Demand.By == placement.Bytes}.Format()
}

func (v planView) basis() string {
	return fmt.Sprintf("Simulated: %s per consumer, exponential processing times, at most %s utilisation.",
		v.rate(v.Demand.ConsumerRate), units.FormatPercent(v.Demand.Utilisation))
}

func (v planView) checks() []reports.Check {
	if v.best.Feasible || v.best.Obstacle == plan.Blocked {
		return nil
	}
	return []reports.Check{{Subject: v.Topic, Rule: "plan", Status: reports.Failed, Message: v.reason(v.best)}}
}

// changesTopic reports whether the best plan adds partitions or routes keys.
func (v planView) changesTopic() bool {
	return v.best.Consumers > 0 && !v.Demand.PerTenant &&
		(v.best.Partitions > v.Demand.Partitions || len(v.best.HotKeys) > 0)
}

// headline gives the recommendation, or says that there is none.
func (v planView) headline() string {
	best, rate := v.best, v.rate(v.Need.Rate)
	if v.Need.Rate != v.Demand.Rate {
		rate += " (after growth)"
	}
	if !best.Feasible {
		if v.Demand.KeepOrder && best.Choice == plan.Salted {
			rate += " with every key in order"
		} else if best.Consumers > 0 || v.Demand.Choice != "" {
			rate += " with " + choiceNames[best.Choice]
		}
		return fmt.Sprintf("Your limits cannot be met at %s.", rate)
	}
	format := "For %s, use %s and %s, with %s."
	if best.Partitions == v.Demand.Partitions {
		format = "For %s, keep %s and use %s, with %s."
	}
	size := fmt.Sprintf(format, rate, units.Plural(best.Partitions, "partition"),
		units.Plural(best.Consumers, "consumer"), choiceNames[best.Choice])
	if f, slow := finding.Find(v.Findings, finding.PollTooSlow); slow {
		return fmt.Sprintf("Set %s, or consumers will be evicted. %s", pollSettings(f), size)
	}
	return size
}

// pollSettings lists the consumer properties of a [finding.PollTooSlow].
func pollSettings(f finding.Finding) string {
	text := fmt.Sprint("max.poll.records=", f.Count)
	if f.Duration > 0 {
		text += fmt.Sprint(" and max.poll.interval.ms=", f.Duration.Milliseconds())
	}
	return text
}

func (v planView) summary() []string {
	lines := []string{v.headline(), v.reason(v.best)}
	if !v.best.Feasible {
		if len(v.Plans) > 1 && v.Plans[1].Feasible {
			lines = append(lines, fmt.Sprintf("They can be met with --choice %s.", v.Plans[1].Choice))
		}
		return lines
	}
	for _, p := range v.Plans[1:] {
		if p.Choice == plan.Unchanged && p.Obstacle == plan.NeedsConsumers {
			lines = append(lines, fmt.Sprintf(
				"To leave producers unchanged, allow more consumers: %d fit on %d partitions.", p.Consumers, p.Partitions))
		} else if p.Feasible && v.best.Choice == plan.Salted {
			lines = append(lines, "To keep every key in order, add --keep-order. That needs more partitions.")
			break
		}
	}
	if v.Skew != nil {
		lines = append(lines, "This assumes a million equally busy keys. Pass a sample of your keys to allow for skew.")
	}
	return lines
}

// reason says what a plan asks of producers or, if it is infeasible, what to change.
func (v planView) reason(p *plan.Proposal) string {
	if !p.Feasible {
		return v.obstacle(p)
	}
	salted := slices.DeleteFunc(slices.Clone(p.HotKeys), func(k plan.HotKey) bool { return len(k.Partitions) == 1 })
	table := "Producers need a routing table with " + units.Plural(len(p.HotKeys), "key") + "."
	switch {
	case len(p.Pools) == 1:
		return "No tenant needs its own partitions. Producers must enforce the quota."
	case len(p.Pools) > 1:
		return "Producers must route by tenant and enforce the quotas."
	case p.Reserved > 0:
		return fmt.Sprintf("Producers must reserve %s for %s, and hash all other keys to the first %d.",
			units.Plural(p.Reserved, "partition"), hotKeyNames(p.HotKeys), p.Partitions-p.Reserved)
	case len(salted) > 0:
		return fmt.Sprintf("%s The records of %s lose their order.", table, hotKeyNames(salted))
	case len(p.HotKeys) > 0:
		return table + " No key is salted."
	case v.IgnoresKeys:
		return "The client ignores keys, so their records are not kept in order."
	case finding.Has(v.Findings, input.SplitKeys):
		return "The plan assumes one partition for each key, but some keys of the input are on several."
	}
	return "Each key has one partition, which keeps its order."
}

func hotKeyNames(keys []plan.HotKey) string {
	first := inSentence(keys[0].Key)
	switch len(keys) {
	case 1:
		return first
	case 2:
		return first + " and " + inSentence(keys[1].Key)
	}
	return first + " and " + units.Plural(len(keys)-1, "other key")
}

func (v planView) obstacle(p *plan.Proposal) string {
	switch p.Obstacle {
	case plan.KeyTooLarge:
		return v.oversizedKey(p)
	case plan.NeedsPartitions:
		fix := fmt.Sprintf("Use faster consumers, or try --max-partitions %d.", plan.MaxPartitions)
		if v.Demand.MaxPartitions == plan.MaxPartitions || v.Need.Partitions > plan.MaxPartitions {
			fix = "Use faster consumers or several topics."
		}
		return fmt.Sprintf("No count up to %s fits. %s", units.Plural(v.Demand.MaxPartitions, "partition"), fix)
	case plan.SlowProcessing:
		return fmt.Sprintf("Exponential processing times alone have a p99 of %s. Use faster consumers, "+
			"or raise --latency-p99.", units.FormatSeconds(v.Need.ProcessingP99Seconds))
	case plan.SlowQueues:
		fix := "Use faster consumers, or raise --latency-p99."
		if w := v.Window; w != nil && w.Replayed && w.Seconds > 1 {
			fix = "Plan for short bursts with --peak 1s, use faster consumers, or raise --latency-p99."
		}
		return fmt.Sprintf("Even with %s, p99 latency is not safely below %s. %s",
			units.Plural(p.Partitions, "partition"), units.FormatSeconds(v.Demand.LatencyP99Seconds), fix)
	case plan.BreaksOrder:
		if v.IgnoresKeys {
			return "The client ignores keys. Use --client java, or remove --keep-order."
		}
		return "Salting hot keys reorders their records. Remove --keep-order, use faster consumers, or change the key."
	}
	text := fmt.Sprintf("This needs %d consumers. Allow them with --max-consumers %[1]d.", p.Consumers)
	if p.Reserved > 0 || len(p.Pools) > 1 {
		text += " Isolation needs one consumer per partition."
	}
	return text
}

func (v planView) oversizedKey(p *plan.Proposal) string {
	k, relation := p.OversizedKey, "above"
	if k.Rate <= v.Need.PartitionRate {
		relation = "too close to"
	}
	text := fmt.Sprintf("Key %s alone has %s, %s the %s that one partition may receive.",
		inSentence(k.Key), v.rate(k.Rate), relation, v.rate(v.Need.PartitionRate))
	switch {
	case k.Key.IsZero():
		return text + " Give these records distinct keys."
	case p.Choice == plan.PerTenant:
		return text + " Plan without --per-tenant to salt it."
	}
	return text
}

// choices optionally leaves out the latency and reordering, for a page that has its own simulation.
func (v planView) choices(simulated bool) *reports.Table {
	t := new(reports.Table)
	for _, p := range v.Plans {
		found := p.Consumers > 0
		t.Add(
			text("choice", choiceNames[p.Choice]), boolean("feasible", p.Feasible),
			count("partitions", p.Partitions).If(found), count("consumers", p.Consumers).If(found),
			share("peak utilisation", p.Utilisation).If(found),
			seconds("p99 latency", p.LatencyP99Seconds).If(simulated), share("reordered", p.ReorderedShare).If(simulated),
			ratio("imbalance", p.Imbalance).If(found).Verbose(), share("keys moved", p.KeysMovedShare).Verbose(),
		)
	}
	return t
}

func (v planView) csv() *reports.Table {
	t := new(reports.Table)
	for _, p := range v.Plans {
		poll := cmp.Or(p.Poll, new(plan.Poll))
		t.Add(
			text("choice", p.Choice), count("partitions", p.Partitions), count("consumers", p.Consumers),
			boolean("feasible", p.Feasible), text("obstacle", p.Obstacle), count("routedKeys", len(p.HotKeys)),
			share("similarKeys", p.SimilarKeys), rate("hottestRate", p.HottestRate), share("utilisation", p.Utilisation),
			ratio("imbalance", p.Imbalance), seconds("latencyP99Seconds", p.LatencyP99Seconds),
			share("reorderedShare", p.ReorderedShare), count("max.poll.records", poll.Records).If(p.Poll != nil),
			count("max.poll.interval.ms", poll.IntervalMS).If(p.Poll != nil),
		)
	}
	return t
}

// addReasoning adds all that follows the table of choices. Without listKeys, only verbose output has the routed keys.
func (v planView) addReasoning(d *reports.Document, listKeys bool) {
	v.addAlternatives(d)
	v.addAssumptions(d)
	v.addRouting(d, listKeys)
	v.addCosts(d)
	v.addCalculation(d)
	skew := d.Table("Partitions needed if the keys are skewed")
	for _, s := range v.Skew {
		unchanged := "none fits"
		if s.Unchanged != nil {
			unchanged = fmt.Sprint(*s.Unchanged)
		}
		skew.Add(text("keys", s.Keys), share("largest key", s.TopKeyShare), text("producers unchanged", unchanged),
			count("hot keys pinned or salted", cmp.Or(s.Routed, s.Unchanged)))
	}
	addBrokers(d, v.Brokers)
}

// addAlternatives explains the other choices and counts.
func (v planView) addAlternatives(d *reports.Document) {
	d.Note("With perfectly even load, %s and %s would be enough.",
		units.Plural(v.Need.Partitions, "partition"), units.Plural(v.Need.Consumers, "consumer"))
	explained := map[string]bool{v.reason(v.best): true}
	for _, p := range v.Plans {
		obvious := p.Choice == plan.Unchanged && (p.Feasible || p.Obstacle == plan.NeedsConsumers && v.best.Feasible)
		if reason := v.reason(p); !explained[reason] && !obvious {
			d.Note("With %s: %s", choiceNames[p.Choice], reason)
			explained[reason] = true
		}
	}
	if today := v.Demand.Partitions; today > 0 && v.changesTopic() && v.best.Partitions-v.best.Reserved > today {
		d.Note("With a multiple of %d, each new partition takes keys from only one old one.", today)
	}
	if fit := v.NarrowFit; fit != nil {
		reason := "leave no margin for sampling error"
		if fit.HashRisk > 0 {
			reason = fmt.Sprintf("have a %.0f%% risk of exceeding the limit if the keys change", 100*fit.HashRisk)
		}
		d.Note("%d partitions fit today's keys at %s utilisation, but %s.",
			fit.Partitions, units.FormatPercent(fit.Utilisation), reason)
	}
	switch {
	case !v.best.Feasible || v.Demand.PerTenant || v.IgnoresKeys || len(v.Plans) == 3:
	case len(v.Plans) == 1 && v.HotKeyCount == 0:
		d.Note("No key is hot enough to pin or salt.")
	case len(v.Plans) == 1:
		d.Note("Pinning or salting hot keys would save few or no partitions.")
	case v.Plans[0].Choice == plan.Salted || v.Plans[1].Choice == plan.Salted:
		d.Note("Pinning hot keys would save few or no partitions.")
	default:
		d.Note("Salting hot keys would save few or no partitions.")
	}
}

func (v planView) addAssumptions(d *reports.Document) {
	if v.best.Pools != nil {
		d.Note("The shared partitions have room for one tenant at its full quota, but not for all at once.")
	}
	if v.AssumedRecordBytes > 0 {
		d.Note("The input has no sizes, so each record is assumed to be %s.", units.FormatBytes(v.AssumedRecordBytes))
	}
	if v.UnkeyedShare > 0 {
		d.Note("%s of the load is not partitioned by key and is assumed to spread evenly.",
			units.FormatPercent(v.UnkeyedShare))
	}
	if v.Demand.RetentionSeconds > 0 && v.Window == nil {
		d.Note("Disk usage assumes that the peak rate lasts for the whole retention time.")
	} else if v.Demand.RetentionSeconds > 0 {
		d.Note("Disk usage follows the mean rate of the trace, not its peak.")
	}
	if w := v.Window; w != nil {
		note := fmt.Sprintf("The busiest window of %s starts at %s", units.FormatSeconds(w.Seconds),
			w.Start.Format(time.RFC3339))
		if w.Scaled {
			note += " and is scaled to --rate"
		}
		if w.Replayed {
			d.Note("%s. The trace was replayed.", note)
		} else {
			d.Note("%s.", note)
			d.Note("Latency and reordering are for the worst window. Over the whole period, they can be much lower.")
		}
	}
	if b := v.Backtest; b != nil {
		d.Note("Back-test: the plan for the first half of the trace (%s, %s) reaches %s utilisation in the second half.",
			units.Plural(b.Partitions, "partition"), choiceNames[b.Choice], units.FormatPercent(b.Utilisation))
	}
}

func (v planView) addRouting(d *reports.Document, listKeys bool) {
	keys := d.Table("Routed keys")
	keys.Verbose = !listKeys
	for _, k := range v.best.HotKeys {
		keys.Add(text("key", inCell(k.Key)), text("peak rate", v.rate(k.Rate)), text("partitions", list(k.Partitions, 12)))
	}
	pools := d.Table("")
	for _, p := range v.best.Pools {
		pools.Add(
			text("tenant", cmp.Or(p.Tenant.Reveal(), units.Plural(p.Tenants, "other")+" (shared)")),
			count("partitions", p.Partitions), text("peak rate", v.rate(p.Rate)), text("quota per tenant", v.rate(p.Quota)),
		)
	}
	if v.Plan != nil && v.Table != nil {
		d.Note(`To export and deploy the table, see "keyspread guide routing-table".`)
	} else if v.Plan != nil && v.best.Choice != plan.Unchanged {
		d.Note(`To deploy the plan, see "keyspread guide routing-table".`)
	}
}

func (v planView) addCosts(d *reports.Document) {
	best := v.best
	if !best.Feasible {
		return
	}
	d.Explain("The busiest partition receives %s, and its limit is %s.",
		v.rate(best.HottestRate), v.rate(v.Need.PartitionRate))
	d.Explain("The brokers hold %s, with up to %s of indexes and at least %d open files.",
		units.Plural(best.Cost.Replicas, "replica"), units.FormatBytes(best.Cost.IndexBytes), best.Cost.OpenFiles)
	if g := best.Growth; g != nil {
		d.Explain("Growing to %d partitions later moves %s of keys and %s of records.",
			g.Partitions, units.FormatPercent(g.KeysMovedShare), units.FormatPercent(g.RecordsMovedShare))
	}
	if best.Consumers < best.Partitions {
		d.Explain("Utilisation holds for the range (Java's default) and round-robin assignors. " +
			`For the others, run "keyspread assign".`)
	}
}

// addCalculation shows how the lower bound follows from the demand, one step per line.
func (v planView) addCalculation(d *reports.Document) {
	demand, need := v.Demand, v.Need
	d.Explain("Current rate: %s", v.rate(demand.Rate))
	if need.Rate != demand.Rate {
		d.Explain("Future rate T: %s × %.4g^%.4g = %s",
			v.rate(demand.Rate), 1+demand.GrowthPerYear, demand.HorizonYears, v.rate(need.Rate))
	}
	usable := units.FormatPercent(demand.Utilisation)
	if outage, drain := demand.OutageSeconds, demand.DrainSeconds; outage > 0 {
		usable = fmt.Sprintf("min(%s, 1 / (1 + %s / %s) = %s)",
			usable, units.FormatSeconds(outage), units.FormatSeconds(drain), units.FormatPercent(drain/(drain+outage)))
	}
	d.Explain("Consumer limit C: %s × %s = %s", v.rate(demand.ConsumerRate), usable, v.rate(need.ConsumerRate))
	consumers := need.Rate / need.ConsumerRate
	bound := fmt.Sprintf("T / C = %s / %s = %.4g", v.rate(need.Rate), v.rate(need.ConsumerRate), consumers)
	if demand.PartitionRate > 0 {
		limit := demand.PartitionRate * demand.Utilisation
		d.Explain("Partition limit P: %s × %s = %s",
			v.rate(demand.PartitionRate), units.FormatPercent(demand.Utilisation), v.rate(limit))
		bound = fmt.Sprintf("max(T / P, T / C) = max(%.4g, %.4g)", need.Rate/limit, consumers)
	}
	d.Explain("Partitions for even load: %s, rounded up to %d", bound, need.Partitions)
}

func (v planView) chart() *reports.Chart {
	c := &reports.Chart{
		Name: "plan", Title: "Imbalance by partition count", Subtitle: v.headline() + " Simulated.",
		X: logAxis("partitions", units.KindCount), Y: logAxis("imbalance", units.KindRatio),
	}
	for _, n := range v.Counts {
		c.AddPoint("key-hash", float64(n.Partitions), max(1, n.Imbalance))
		c.AddPoint("maximum that the consumers allow", float64(n.Partitions), max(1, n.Allowed)).Reference = true
	}
	if v.best.Feasible && len(v.Counts) > 0 {
		c.AddPoint("recommended plan", float64(v.best.Partitions), max(1, v.best.Imbalance))
	}
	return c
}
