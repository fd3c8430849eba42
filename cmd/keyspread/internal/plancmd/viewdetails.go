package plancmd

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports/document"
	"github.com/keyspread/keyspread/salting"
)

// details are the figures and the calculations that verbose output and a review have.
type details struct{ planView }

func (v details) add(d *document.Document) {
	figures := d.Table("All options, " + v.when() + ":")
	for _, p := range v.sized(v.Unfit...) {
		figures.Add(
			cell.Text(optionColumn, p.Choice), cell.Count("Partitions", p.Partitions), cell.Count("Consumers", p.Consumers),
			cell.Count("Threads", p.Threads).If(v.Demand.PerThread), cell.Utilisation(loadColumn, p.Utilisation, v.limit()).Judged(v.markOf(p)),
			chanceCell(p), cell.Text("Verdict", v.verdict(p)),
		)
	}
	more := d.Table("")
	for _, p := range v.sized(v.Unfit...) {
		more.Add(
			cell.Text(optionColumn, p.Choice), cell.Ratio("Imbalance", p.Imbalance), latencyCell(p), cell.Rate("Throughput", p.Throughput),
			orderingLossCell(p), cell.Share("Out of order", p.ReorderedShare),
			cell.Share("Churn", p.RecordsMovedShare), cell.Share("Keys that move", p.KeysMovedShare),
			atRiskCell(p), catchUpCell(p.Switch), v.backtestCell(p),
		)
	}
	d.Tables = append(d.Tables, v.costTable())
	terms := append(v.legend(), document.Term{Name: "Out of order", Meaning: "the share of the records that the simulation processed out of order"})
	if v.Today != nil {
		terms = append(terms,
			document.Term{Name: "At risk", Meaning: "the records that can be reordered if the producers keep running during the rollout"},
			document.Term{Name: "Catch-up", Meaning: "the time to clear the measured lag, or else the backlog of one hour of today's overload"})
	}
	for _, term := range terms {
		if !slices.ContainsFunc(d.Legend, func(shown document.Term) bool { return shown.Name == term.Name }) {
			d.Legend = append(d.Legend, term)
		}
	}
	v.addRouting(d, true)
	v.addCalculation(d)
}

// legend explains the columns that a reader cannot guess.
func (v details) legend() []document.Term {
	o := options(v)
	terms := []document.Term{
		o.loadTerm(), o.chanceTerm(),
		{Name: "Ordering loss", Meaning: "the share of the records whose key is no longer guaranteed to stay in order"},
	}
	if v.Today != nil {
		terms = append(terms, document.Term{Name: "Churn", Meaning: "the share of the records whose key goes to another partition than today"})
	}
	if slices.ContainsFunc(v.Plans, func(p *plan.Proposal) bool { return p.Backtest != nil }) {
		terms = append(terms, document.Term{Name: "Back-test", Meaning: "the busiest consumer in the second half of the input, with a plan from the first half"})
	}
	return terms
}

// atRiskCell has two digits, because the backlog is an estimate.
func atRiskCell(p *plan.Proposal) document.Cell {
	records := float64(*cmp.Or(p.OvertakenRecords, new(0)))
	if p.AtRisk != nil {
		records = float64(p.AtRisk.Records)
	}
	return cell.Count("At risk", units.Round(records, 2)).If(p.AtRisk != nil || p.OvertakenRecords != nil)
}

// catchUpCell is empty unless a consumer is overloaded today, or its lag was measured. s may be nil.
func catchUpCell(s *metrics.Switch) document.Cell {
	const column = "Catch-up"
	switch {
	case s == nil || !s.PerHour && s.Backlog != metrics.MeasuredLag:
		return cell.Text(column, "")
	case s.RecoverySeconds == nil:
		return cell.Text(column, "never")
	}
	return cell.Seconds(column, s.RecoverySeconds)
}

func orderingLossCell(p *plan.Proposal) document.Cell {
	if p.SplitsAnyKey {
		return cell.Text("Ordering loss", "any key")
	}
	return cell.Share("Ordering loss", p.SplitShare)
}

func (v details) backtestCell(p *plan.Proposal) document.Cell {
	return cell.Utilisation("Back-test", cmp.Or(p.Backtest, new(plan.Backtest)).Utilisation, v.limit()).If(p.Backtest != nil)
}

var obstacles = map[plan.Obstacle]string{
	plan.KeyTooLarge: "one key is too large", plan.Overloaded: "overloaded", plan.OtherCount: "not the proposed count",
	plan.KeysMustStay: "keys must not move", plan.OtherClient: "not with this client", plan.BreaksOrder: "gives up order",
	plan.TooSlow: "latency too high", plan.Contradicted: "fails in simulation", plan.Outgrown: "a quota is too low",
	plan.NotRanked: "only on request",
}

// obstacleOf says in a few words why a plan is not feasible.
func obstacleOf(p *plan.Proposal) string {
	switch {
	case p.Obstacle == plan.Overloaded && p.DecidedBy == plan.PartitionLimit:
		return "above the write limit"
	case p.Obstacle == plan.Overloaded && p.Utilisation <= 1 && p.DependsOnLuck():
		return fmt.Sprintf("overloaded in %s of the assignments", units.FormatPercent(*p.OverloadedAssignments))
	case recoversTooSlowly(p):
		return "clears a backlog too slowly"
	}
	return obstacles[p.Obstacle]
}

// verdict says in a few words why a plan is, or is not, the recommendation.
func (v details) verdict(p *plan.Proposal) string {
	switch {
	case p.Containment != nil:
		return "protects the other keys"
	case !p.Feasible:
		return obstacleOf(p)
	case p.Choice == v.best.Choice && v.Demand.Choice != "":
		return "selected"
	case p.Choice == v.best.Choice:
		return "recommended"
	case v.Demand.Choice == plan.Quota:
		return "limits no tenant"
	case p.Choice == plan.Today && v.hasOldKey():
		return "has the old key"
	case !v.best.Feasible:
		return "works"
	case p.Cost < v.best.Cost && v.Demand.Choice == "" && p.ListsGeneratedKeys():
		return "needs the real keys"
	case p.Cost < v.best.Cost && v.Demand.Choice == "" && v.addsThreads(p) && v.threadsToday() > 1:
		return "needs more threads"
	case p.Cost < v.best.Cost && v.Demand.Choice == "" && v.addsThreads(p):
		return "needs a thread pool"
	case p.Cost < v.best.Cost && v.Demand.Choice != "" && v.worstTone(p) == document.Fine:
		return "not your choice"
	}
	return v.drawback(p)
}

// drawback names the gravest way in which a plan is worse than the recommendation.
func (v details) drawback(p *plan.Proposal) string {
	switch best := v.best; {
	case v.grows(p) && !v.grows(best):
		return "cannot be undone"
	case v.worstTone(p) != document.Fine && (p.Headroom.Rate < best.Headroom.Rate || p.Cost < best.Cost):
		return "above the target"
	case (p.Choice.Routes() || p.Choice == plan.NoKey || rollout(v).to(p).RemovesRouting()) && !best.Choice.Routes():
		return "changes every producer"
	// For 192 partitions and 17 consumers against 16 of each, the partitions are the reason. Up to twice as many can be
	// just the next usual count, and twice the consumers usually cost more than the partitions do.
	case p.Partitions > 2*best.Partitions && p.Consumers < 2*best.Consumers && p.Cost > best.Cost:
		return "needs " + units.Plural(p.Partitions, "partition")
	case p.Consumers > best.Consumers && p.Risk < best.Risk+notableRisk:
		return "needs " + units.Plural(p.Consumers, "consumer")
	case p.Costs.Effort > best.Costs.Effort && len(best.HotKeys) > 0 && movesFarMore(p, best):
		return "moves more records"
	case p.Costs.Risk > best.Costs.Risk && p.NeedsSameHotKeys && !best.NeedsSameHotKeys:
		return "only if keys stay hot"
	case p.Costs.Risk > best.Costs.Risk && p.Risk > best.Risk && !p.NeedsSameHotKeys:
		return "higher chance of overload"
	case v.addsThreads(p) && !v.addsThreads(best) || p.Choice == plan.ShareGroup:
		return "changes the consumer"
	case p.Costs.Reordering > best.Costs.Reordering:
		return "reorders more"
	case p.Cost < best.Cost && p.Choice == plan.Today:
		return "leaves less room"
	case p.Cost < best.Cost:
		return "more than is needed"
	}
	return "costs more"
}

// movesFarMore reports whether the rollout of one plan moves notably more traffic than that of another.
func movesFarMore(p, other *plan.Proposal) bool {
	const notable = 0.1 // A smaller difference costs under a third of a consumer, and rarely decides.
	return p.RecordsMovedShare != nil && other.RecordsMovedShare != nil && *p.RecordsMovedShare > *other.RecordsMovedShare+notable
}

// costTable shows the terms by which the planner ranks the options.
func (v details) costTable() *document.Table {
	t := &document.Table{Title: "The score by which the options are ranked. Lower is better, and one point is the cost of one consumer."}
	term := func(name string, x float64) document.Cell { return cell.Number(name, math.Round(10*x)/10) }
	for _, p := range v.sized() {
		if p.Choice == plan.Quota { // It is not ranked.
			continue
		}
		c := p.Costs
		t.Add(
			cell.Text(optionColumn, p.Choice), term("To run", c.Running), term("Effort", c.Effort), term("Overload", c.Risk),
			term("Above the target", c.Excess), term("Reordering", c.Reordering), term("Total", p.Cost),
		)
	}
	return t
}

// addRouting lists what the producers must do with each key and tenant.
func (v details) addRouting(d *document.Document, listKeys bool) {
	keys := d.Table("The partitions of the keys that the plan places")
	keys.Verbose = !listKeys
	for _, k := range v.best.HotKeys {
		keys.Add(cell.Text("Key", keyLabel(k.Key, v.best.HotKeys)), cell.Text("Peak rate", v.rate(k.Rate)),
			cell.Text("Partitions", words.List(k.Partitions, 12)))
	}
	pools := d.Table("")
	for i, p := range v.best.Pools {
		pools.Add(cell.Text("Tenant", v.poolLabel(i)), cell.Count("Partitions", p.Partitions), cell.Text("Peak rate", v.rate(p.Rate)))
	}
	quotas(v).addTable(d)
	if v.Plan != nil && v.Overflow != nil {
		o := v.Overflow
		rule := salting.Overflow{KeyRate: o.KeyRate, PartitionRate: o.PartitionRate}
		movable := units.Round(rule.MovableRate(v.Need.Rate, v.best.Partitions), 3)
		d.Note("At the peak%s, the partitioner diverts keys that send over %s while their partition gets over %s. It measures both over %s.",
			v.later(), v.rate(movable), v.rate(o.PartitionRate), units.FormatSeconds(o.DecaySeconds))
	}
}

// addCalculation says how the figures came about, and what the usual formula would give.
func (v details) addCalculation(d *document.Document) {
	if v.best.Feasible {
		d.Explain("%s", v.reserves())
	}
	if w := v.Window; w != nil {
		d.Explain("The busiest %s of the input start at %s.", units.FormatSeconds(w.Seconds), w.Start.Format(time.RFC3339))
	}
	if v.Window != nil && !v.Window.Replayed {
		d.Explain("Latency and reordering are for the busiest period. Over the whole input, they can be much lower.")
		if slices.ContainsFunc(v.Plans, func(p *plan.Proposal) bool { return p.Wait != nil }) {
			d.Explain("Where a burst overloads a consumer and then drains, the p99 latency is calculated for the whole input.")
		}
	}
	demand, need := v.Demand, v.Need
	if v.hasHorizon() {
		d.Explain("The peak %s: %s × %.4g^%.4g = %s",
			v.horizon(), v.rate(demand.PeakRate), 1+demand.GrowthPerYear, demand.HorizonYears, v.rate(need.Rate))
	}
	usable := units.FormatLimit(demand.Utilisation)
	if outage, drain := demand.OutageSeconds, demand.DrainSeconds; outage > 0 {
		usable = fmt.Sprintf("min(%s, 1 / (1 + %s / %s) = %s)",
			usable, units.FormatSeconds(outage), units.FormatSeconds(drain), units.FormatLimit(drain/(drain+outage)))
	}
	d.Explain("The most that one %s should get: %s × %s = %s", v.worker(), v.rate(demand.ConsumerRate), usable, v.rate(need.ConsumerRate))
	if need.PartitionRate < need.ConsumerRate {
		d.Explain("The most that one partition should get: %s", v.rate(need.PartitionRate))
	}
	d.Explain("Partitions for perfectly even load, with one %s each: %s / %s = %.4g, rounded up to %d",
		v.worker(), v.rate(need.Rate), v.rate(need.PartitionRate), need.Rate/need.PartitionRate, need.Partitions)
}

// reserves says what else than growth the plan survives.
func (v details) reserves() string {
	h := v.best.Headroom
	var newKey string
	if v.best.Choice != plan.Quota { // The quotas decide what a new key may send.
		newKey = fmt.Sprintf("The plan has room for a new hot key of %s.", v.rate(units.Round(h.NewKeyRate, 2)))
	}
	traffic := "the traffic"
	if v.best.Choice == plan.Quota {
		traffic = "the admitted traffic"
	} else if v.best.Containment != nil {
		traffic = "the other keys"
	}
	if h.CatchUpSeconds == nil {
		return words.Paragraph(newKey, fmt.Sprintf("After a one-hour outage at the peak, the consumers never catch up with %s.", traffic))
	}
	return words.Paragraph(newKey, fmt.Sprintf("After a one-hour outage at the peak, the consumers need %s to catch up with %s.",
		units.FormatSeconds(*h.CatchUpSeconds), traffic))
}
