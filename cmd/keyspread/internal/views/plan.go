package views

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/contract"
	"github.com/keyspread/keyspread/partition"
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
	Groups
	Hashing partition.Topic `json:"-"` // the client and key encoding, also without a Plan

	Site              Site `json:"-"`
	reports.Procedure      // The view fills it in. It is empty unless the best plan is feasible.

	Contract *contract.Planned `json:"contract,omitempty"` // nil if Plan is nil
}

// PlanRule names the check that fails if there is no plan.
const PlanRule = "plan"

// Plan shows the recommendation and the table of remedies. It has a failed check if the first plan is not feasible.
func Plan(f *PlanFile) *reports.Document {
	v := f.view()
	d := &reports.Document{
		Title: "Capacity plan: " + cmp.Or(f.Input, f.Topic), Findings: Findings(f.Findings),
		Basis: v.basis(), Result: f, Rows: v.csv().Each, Checks: v.checks(),
	}
	if finding.Blocked(f.Findings) {
		d.Findings = append(d.Findings, f.causes()...)
		return d
	}
	d.Summary = v.summary()
	d.Tables = append(d.Tables, v.remedies())
	v.addReasoning(d)
	f.Procedure = v.procedure()
	d.Procedure = f.Procedure
	if f.Evidence != nil {
		d.Charts = append([]*reports.Chart{v.loadChart()}, v.evidenceCharts()...)
	}
	return d
}

type planView struct {
	*PlanFile
	best *plan.Proposal
}

func (f *PlanFile) view() planView { return planView{f, f.Plans[0]} }

// rate formats a rate in the unit of the demand.
func (v planView) rate(x float64) string {
	return units.Rate{PerSecond: x, Bytes: v.Demand.By == placement.Bytes}.Format()
}

// worker names what has the throughput Demand.ConsumerRate.
func (v planView) worker() string {
	if v.Demand.PerThread {
		return "thread"
	}
	return "consumer"
}

func (v planView) basis() string {
	return join(" ", fmt.Sprintf("Simulated: %s per %s, exponential processing times, client %s, key encoding %s.",
		v.rate(v.Demand.ConsumerRate), v.worker(), v.Hashing.Client.Name, v.Hashing.Encoding), v.measurement())
}

func (v planView) checks() []reports.Check {
	if v.best.Feasible || v.best.Obstacle == plan.Blocked {
		return nil
	}
	return []reports.Check{{Subject: v.Topic, Rule: PlanRule, Status: reports.Failed, Message: v.refusal()[0]}}
}

// remedies returns the table of all plans, from the least to the most change.
func (v planView) remedies() *reports.Table {
	t := new(reports.Table)
	for _, choice := range plan.Choices(v.Demand.Partitions == 0) {
		p := v.Find(choice)
		if p.Choice == "" {
			continue
		}
		sized := p.Consumers > 0
		t.Add(
			text("remedy", choice), text("changes", v.changes(p)), count("partitions", p.Partitions).If(sized), groupCell(p),
			share("utilisation", p.Utilisation).If(sized), latencyCell("p99", p), share("reordered", p.ReorderedShare),
			share("churn", p.KeysMovedShare).If(v.Demand.Partitions > 0), text("verdict", v.verdict(p)),
			ratio("imbalance", p.Imbalance).If(sized).Verbose(),
		)
	}
	return t
}

func groupCell(p *plan.Proposal) reports.Cell {
	c := count("consumers", p.Consumers).If(p.Consumers > 0)
	if p.Threads > 1 {
		c.Value = fmt.Sprintf("%d × %d", p.Consumers, p.Threads)
	}
	return c
}

func latencyCell(column string, p *plan.Proposal) reports.Cell {
	c := seconds(column, p.LatencyP99Seconds)
	if p.Utilisation > 1 { // A number would only reflect the length of the run.
		c.Value = "grows"
	}
	return c
}

// changes names what a remedy changes above all.
func (v planView) changes(p *plan.Proposal) string {
	switch {
	case p.Choice.Routes():
		return "producers"
	case p.Choice == plan.Partitions:
		return "topic"
	case p.Choice != plan.Unchanged:
		return "consumer"
	case p.Consumers != v.Today.Consumers:
		return "group"
	case p.Poll != nil:
		return "settings"
	}
	return "nothing"
}

var obstacleLabels = map[plan.Obstacle]string{
	plan.KeyTooLarge: "hot key", plan.NeedsPartitions: "overloaded", plan.NeedsProcessingTime: "unknown",
	plan.NotNeeded: "not needed", plan.NeedsConsumers: "too large", plan.SlowProcessing: "too slow",
	plan.SlowQueues: "too slow", plan.TooManyProducers: "unreliable", plan.Contradicted: "falls behind",
	plan.BacktestFailed: "fails later", plan.StaleTable: "stale table", plan.BreaksOrder: "reorders",
	plan.NotSelected: "on request", plan.KeysMustStay: "moves keys", plan.OtherCount: "other count",
}

func (v planView) verdict(p *plan.Proposal) string {
	switch {
	case p.Obstacle == plan.NeedsPartitions && p.DecidedBy == plan.PartitionLimit:
		return "write limit"
	case p.Obstacle == plan.NeedsPartitions && p.DecidedBy == plan.RecoveryLimit && p.Utilisation < 1:
		return "no recovery"
	case !p.Feasible:
		return obstacleLabels[p.Obstacle]
	case p == v.best && p.Choice == v.Demand.Choice:
		return "selected"
	case p == v.best:
		return "recommended"
	case v.worstTone(p) != reports.Fine:
		return "above limit"
	}
	return "fits"
}

func (v planView) csv() *reports.Table {
	t := new(reports.Table)
	for _, p := range v.Plans {
		sized := p.Consumers > 0
		poll := cmp.Or(p.Poll, new(plan.Poll))
		t.Add(
			text("choice", p.Choice), boolean("feasible", p.Feasible), text("obstacle", p.Obstacle),
			count("partitions", p.Partitions).If(sized), count("consumers", p.Consumers).If(sized),
			count("threads", p.Threads).If(sized), count("routedKeys", len(p.HotKeys)),
			share("utilisation", p.Utilisation).If(sized), seconds("latencyP99Seconds", p.LatencyP99Seconds),
			boolean("keepsOrder", p.KeepsOrder), share("reorderedShare", p.ReorderedShare),
			share("keysMovedShare", p.KeysMovedShare),
			share("backtestUtilisation", cmp.Or(p.Backtest, new(plan.Backtest)).Utilisation).If(p.Backtest != nil),
			count("max.poll.records", poll.Records).If(p.Poll != nil),
			count("max.poll.interval.ms", poll.IntervalMS).If(p.Poll != nil),
		)
	}
	return t
}

// addReasoning adds all that follows the table of remedies.
func (v planView) addReasoning(d *reports.Document) {
	v.addAlternatives(d)
	v.addBacktest(d)
	v.addAssumptions(d)
	v.addEvidence(d, true)
	v.addRouting(d, false)
	v.addCalculation(d)
	skew := d.Table("If the keys are skewed")
	for _, s := range v.Skew {
		partitions := count("safe partition count", s.Partitions)
		if s.Partitions == nil {
			partitions.Value = "none"
		}
		skew.Add(text("keys", s.Keys), share("largest key", s.TopKeyShare), partitions)
	}
	addBrokers(d, v.Brokers)
}

// addAlternatives explains the other remedies and counts.
func (v planView) addAlternatives(d *reports.Document) {
	if slices.ContainsFunc(v.Plans, func(p *plan.Proposal) bool { return p.Threads > 1 }) {
		d.Note("N × T means N consumers with T threads each. Threads assume a handler that mostly waits.")
	}
	if salted := v.Find(plan.Salted); v.best.Choice == plan.Overflow && salted.Feasible {
		d.Note("Unlike salting, overflow also handles keys that become hot later. For a fixed list, add --choice salted.")
	}
	if v.best.Choice != plan.Partitions && v.best.Threads < 2 {
		if margin := v.margin(); margin != "" {
			d.Note("%s", margin)
		}
	}
	if saving := v.saving(); saving != "" {
		d.Note("%s", saving)
	}
	summary := strings.Join(v.summary(), " ")
	for _, group := range groupBy(v.Plans, v.whyNot) {
		var names []plan.Choice
		for _, p := range group {
			names = append(names, p.Choice)
		}
		if reason := v.whyNot(group[0]); reason != "" && !strings.Contains(summary, reason) {
			d.Note("%s: %s", list(names, len(names)), reason)
		}
	}
}

func (v planView) addBacktest(d *reports.Document) {
	var results []string
	for _, p := range v.Plans {
		if p.Backtest != nil {
			results = append(results, fmt.Sprintf("%s %s", p.Choice, units.FormatPercent(p.Backtest.Utilisation)))
		}
	}
	if results != nil {
		d.Note("Back-test, sized on the first half of the input and applied to the second: %s.", list(results, len(results)))
	}
}

func (v planView) addAssumptions(d *reports.Document) {
	if v.best.Pools != nil {
		d.Note("The shared partitions have room for one tenant at its full quota, but not for all at once.")
	}
	if v.AssumedRecordBytes > 0 {
		d.Note("The input has no sizes, so each record is assumed to be %s.", units.FormatBytes(v.AssumedRecordBytes))
	}
	if v.UnkeyedShare > 0 && !v.IgnoresKeys {
		d.Note("%s of the load is not partitioned by key and is assumed to spread evenly.",
			units.FormatPercent(v.UnkeyedShare))
	}
	if v.Demand.RetentionSeconds > 0 && v.Window == nil {
		d.Note("Disk usage assumes that the peak rate lasts for the whole retention time.")
	} else if v.Demand.RetentionSeconds > 0 {
		d.Note("Disk usage follows the mean rate of the trace, not its peak.")
	}
	w := v.Window
	if w == nil {
		return
	}
	length := units.FormatSeconds(w.Seconds)
	if w.Widened {
		d.Note("The input has too few records to scale a short window to the peak, so windows were widened to %s. "+
			"Shorter bursts are not planned for.", length)
	}
	d.Explain("The busiest window of %s starts at %s.", length, w.Start.Format(time.RFC3339))
	if !w.Replayed || w.Scaled {
		d.Explain("Latency and reordering are for the worst window. Over the whole period, they can be much lower.")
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
	if v.Plan != nil && v.Overflow != nil {
		o := v.Overflow
		d.Note("The router diverts a key above %s while its partition is above %s, counted over %s.",
			v.rate(o.KeyRate), v.rate(o.PartitionRate), units.FormatSeconds(o.DecaySeconds))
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
	d.Explain("Limit C of one %s: %s × %s = %s",
		v.worker(), v.rate(demand.ConsumerRate), usable, v.rate(need.ConsumerRate))
	consumers := need.Rate / need.ConsumerRate
	bound := fmt.Sprintf("T / C = %s / %s = %.4g", v.rate(need.Rate), v.rate(need.ConsumerRate), consumers)
	if need.PartitionRate < need.ConsumerRate {
		d.Explain("Limit P of one partition: %s", v.rate(need.PartitionRate))
		bound = fmt.Sprintf("max(T / P, T / C) = max(%.4g, %.4g)", need.Rate/need.PartitionRate, consumers)
	}
	d.Explain("Partitions for even load, with one %s each: %s, rounded up to %d", v.worker(), bound, need.Partitions)
	if v.best.Feasible && v.best.Consumers < v.best.Partitions {
		d.Explain("Utilisation holds for the range (Java's default) and round-robin assignors. " +
			`For the others, run "keyspread assign".`)
	}
}
