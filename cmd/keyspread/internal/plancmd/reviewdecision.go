package plancmd

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/lag"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/steps"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports"
)

// decision is for a reader who knows neither Kafka nor the flags of this command.
func (v planView) decision() *reports.Decision {
	d := &reports.Decision{Caution: v.caution(), Risk: v.risk(), Tenants: v.tenantSummary()}
	d.Status, d.Problem = v.status()
	d.Problem = words.Join(" ", d.Problem, v.withOneDown(), scope(v.Groups))
	other := v.alternative()
	switch {
	case v.best.Feasible:
		now := orElse(v.insteadOfGrowth(false), v.instruction(startingPlan(v.best)))
		d.Action = words.Join(" ", now, v.laterGroup(v.best), v.canWait())
		d.Count = v.whyCount()
		d.Cost = words.Join(" ", v.cost("It", v.best), v.threadsTrade())
	case other != nil:
		d.Action = v.noPlan(other)
		d.Cost = v.cost("The remedy "+string(other.Choice), other)
	default:
		d.Action = words.Join(" ", v.noPlan(nil), v.moreConsumers())
		d.Cost = "This review cannot put a cost on that change."
	}
	return d
}

// withOneDown follows the status of a new topic, which is that of the plan. It is empty for other reviews.
func (v planView) withOneDown() string {
	switch down := v.best.UtilisationOneDown; {
	case v.Today != nil || !v.best.Feasible:
		return ""
	case down == nil:
		return "Nothing runs while that consumer is down."
	default:
		return words.Join(" ", "With one consumer down, it is "+v.utilisation(*down)+".", v.todaysLoad())
	}
}

func (v planView) toneOf(p *plan.Proposal) reports.Tone {
	return reports.ToneOf(p.Utilisation, v.limit())
}

// writeTone judges the busiest partition against its write limit.
func (v planView) writeTone(p *plan.Proposal) reports.Tone {
	return reports.ToneOf(written(p), v.Demand.Utilisation)
}

// written returns the write utilisation, or 0 without that limit.
func written(p *plan.Proposal) float64 { return *cmp.Or(p.WriteUtilisation, new(0.0)) }

// writesDecide reports whether a partition is above its limit, and fuller than any consumer.
func (v planView) writesDecide(p *plan.Proposal) bool {
	return v.writeTone(p) != reports.Fine && written(p) > p.Utilisation
}

// worstTone judges the consumers and the partitions together.
func (v planView) worstTone(p *plan.Proposal) reports.Tone {
	if v.writesDecide(p) {
		return v.writeTone(p)
	}
	return v.toneOf(p)
}

// status judges today's topic or, if there is none, the plan. One switch selects the status and its sentence, so that
// they cannot disagree.
func (v planView) status() (reports.Tone, string) {
	p := v.Evidence.Hashing
	if v.Today == nil && v.best.Feasible {
		p = v.best
	}
	load := v.peakLoad(p)
	growth := v.Need.Rate / v.Demand.Rate
	limit := units.FormatLimit(v.limit())
	// An overload that only growth brings has not happened yet.
	overload := func(utilisation float64) reports.Tone { return reports.ToneOf(utilisation/max(1, growth), 0) }

	switch {
	case v.writesDecide(p):
		return overload(written(p)), fmt.Sprintf("%s. One partition receives %s of the %s that it can take.",
			load, units.FormatUtilisation(written(p), v.Demand.Utilisation), v.partitionRate())
	case v.toneOf(p) == reports.Overloaded:
		return overload(p.Utilisation), words.Join(" ", v.backlogs(), load+", so records pile up.", v.whyBusy(p))
	case v.toneOf(p) == reports.AtRisk:
		return reports.AtRisk, words.Join(" ", v.backlogs(), load+", which is above the limit of "+limit+".", v.whyBusy(p))
	case v.backlogs() != "":
		return reports.AtRisk, words.Join(" ", v.backlogs(), load+".")
	case v.Today != nil && p.Poll != nil:
		return reports.AtRisk, load + ". But records take so long that, with its default settings, Kafka can evict consumers."
	case v.missesLatency(p):
		return reports.AtRisk, fmt.Sprintf("%s. But the p99 latency is not safely below %s.",
			load, units.FormatSeconds(v.Demand.LatencyP99Seconds))
	case finding.Has(v.Findings, finding.HotKeysChange):
		return reports.AtRisk, load + ". But the hot keys change, and the next one could overload a consumer."
	case p.Risk > highRisk || v.best.Feasible && p.Costs.Risk > 0 && v.best.Cost < p.Cost:
		return reports.AtRisk, fmt.Sprintf("%s. But %s.", load, v.riskClause(p))
	case v.Today == nil && !v.best.Feasible:
		return reports.AtRisk, load + ", but no plan meets all requirements."
	}
	return reports.Fine, load + ", which is within the limit of " + limit + "."
}

// highRisk is the risk above which a topic is not called fine, even if no remedy is worth its cost. The back-test
// uses the same value: a plan may overload later only if it has stated a higher risk.
const highRisk = 0.25

// missesLatency reports whether the latency target rules out the size of p.
func (v planView) missesLatency(p *plan.Proposal) bool {
	same := v.Find(p.Choice)
	return same.Obstacle == plan.TooSlow
}

// peakLoad is a sentence without its end.
func (v planView) peakLoad(p *plan.Proposal) string {
	rate := units.FormatNumber(v.Need.Rate) + " records per second"
	if v.Demand.By == placement.Bytes {
		rate = v.rate(v.Need.Rate)
	}
	peak, verb := "At the peak of ", "gets"
	if v.Need.Rate != v.Demand.Rate {
		peak, verb = "After growth to a peak of ", "will get"
	}
	if v.Today == nil {
		peak, verb = "This is a new topic. "+peak, "would get"
	}
	return fmt.Sprintf("%s%s, the busiest consumer %s %s of the work that it can do",
		peak, rate, verb, v.utilisation(p.Utilisation))
}

// whyBusy names a key only if that key alone is above the limit.
func (v planView) whyBusy(p *plan.Proposal) string {
	throughput := v.Demand.ConsumerRate
	mean := v.Need.Rate / throughput / float64(p.Consumers*p.Threads)
	keys := v.Evidence.Keys
	if v.Oversized != nil {
		keys = []plan.HotKey{v.Oversized.HotKey}
	}
	var causes []string
	if mean > v.limit() {
		causes = append(causes, fmt.Sprintf("Even with equal shares, each would get %s.", v.utilisation(mean)))
	}
	if len(keys) > 0 && keys[0].Rate/throughput > v.limit() && p.KeepsOrder {
		causes = append(causes, fmt.Sprintf("One hot key%s alone needs %s of a %s.",
			aside(keys[0]), v.utilisation(keys[0].Rate/throughput), v.worker()))
	}
	return cmp.Or(words.Join(" ", causes...),
		fmt.Sprintf("The work is uneven: the average consumer gets only %s.", v.utilisation(mean)))
}

// caution states the doubts that could change the answer.
func (v planView) caution() string {
	doubts := []string{v.sharedLimit(), v.undeployable(), v.coarseKey(), v.pastPeak()}
	if f, suspect := finding.Find(v.Findings, finding.SuspectKey); suspect {
		doubts = append(doubts, words.Risk(f))
	}
	if finding.Has(v.Findings, lag.ParallelPartitions) {
		doubts = append(doubts, seemsParallel)
	}
	if f, slower := finding.Find(v.Findings, lag.SlowerThanStated); slower {
		doubts = append(doubts, v.mustGetFaster(f.Limit))
	}
	if f, failed := finding.Find(v.Findings, finding.BacktestFailed); failed {
		doubts = append(doubts, fmt.Sprintf("In its back-test, this remedy reached %s.", units.FormatPercent(f.Value)))
	}
	if v.AssumedKeys {
		doubts = append(doubts, "This assumes a million equally busy keys. Real keys can need much more.")
	}
	if v.IgnoresKeys {
		doubts = append(doubts, "This assumes producers that ignore the key, so that no key keeps its order.")
	}
	if v.Site.SavedRate {
		doubts = append(doubts, "This assumes that the peak rate has not risen since the last plan.")
	}
	doubts = append(doubts, v.keyMargin())
	if v.Site.Switches && v.Today != nil {
		doubts = append(doubts, "Today's load is that of plain hashing, which the producers may not use.")
	}
	return words.Join(" ", doubts...)
}

// risk gives the first warning that the decision does not cover otherwise.
func (v planView) risk() string {
	covered := []finding.Code{
		lag.ParallelPartitions, lag.SlowerThanStated, finding.BacktestFailed, finding.PollTooSlow, finding.SuspectKey,
		finding.SharedLimit,
	}
	risks := slices.DeleteFunc(without(v.planFindings(), covered), func(f finding.Finding) bool {
		return f.Severity != finding.Warning
	})
	text := v.overloadRisk()
	if !v.best.Feasible {
		text = ""
	}
	if len(risks) > 0 {
		text = words.Join(" ", text, words.Risk(risks[0]))
	}
	if len(risks) > 1 {
		return text + " More warnings follow below."
	}
	switch {
	case v.alternative() != nil && !v.moves():
		return words.Join(" ", text, "The alternative needs a review of its own.")
	case v.moves() || v.best.Feasible && v.changeTo(v.best).Pauses():
		return words.Join(" ", text, "Unless the steps are followed in order, the switch can lose or reorder records.")
	case v.best.Feasible && v.addsThreads(v.best):
		return words.Join(" ", text, "Threads process several keys at once, which helps only if a consumer mostly waits.")
	}
	return text
}

// instruction is a clause that says what to do.
func (v planView) instruction(p *plan.Proposal) string {
	var do words.Clauses
	do.Add(v.NeedsRepair(), "repair the consumer group")
	if f, slow := finding.Find(v.Findings, finding.PollTooSlow); slow {
		do.Add(true, "keep consumers from being evicted (%s)", words.PollRemedy(f))
	}
	do.Add(v.changeTo(p).SwitchesHashing() && !p.Choice.Routes(), "make every producer hash %s",
		cmp.Or(v.Site.KeyField, "the key"))
	if v.Today == nil {
		do.Add(true, "create %s", units.Plural(p.Partitions, "partition"))
	} else if v.moves() {
		do.Add(true, "move to a new topic with %s", units.Plural(p.Partitions, "partition"))
	} else {
		do.Add(p.Partitions > v.Today.Partitions, "grow the topic from %d to %d partitions", v.Today.Partitions, p.Partitions)
	}
	do.Add(p.Choice.Routes(), "%s", routingClause(p))
	do.Add(p.Choice == plan.NoKey, "let the producers send records without a key (no-key)")
	do.Add(v.Today == nil || p.Consumers != v.Today.Consumers || v.addsThreads(p) || v.changeTo(p).Shares(),
		"run %s", steps.GroupOf(p))
	for _, g := range v.Growing() {
		do.Add(true, "run %d in group %s", g.Consumers, g.Name)
	}
	if do == nil {
		do.Add(true, "keep the %s and %s", units.Plural(p.Partitions, "partition"), steps.GroupOf(p))
		status, _ := v.status()
		do.Add(status != reports.Fine, "set an alert on their backlog")
	}
	return do.String()
}

func routingClause(p *plan.Proposal) string {
	switch {
	case p.Choice == plan.Overflow:
		return "let the producers send an overloaded partition's excess to less busy consumers (overflow)"
	case len(p.Pools) > 1:
		return fmt.Sprintf("dedicate partitions to %s, with a quota for every tenant", units.Plural(len(p.Pools)-1, "tenant"))
	case p.Choice == plan.PerTenant:
		return "give every tenant a quota"
	case p.Choice == plan.Isolated && len(p.HotKeys) == 1:
		return fmt.Sprintf("give %s a partition of its own (isolated)", keyNames(p.HotKeys...))
	case p.Choice == plan.Isolated:
		return fmt.Sprintf("give %s partitions of their own (isolated)", keyCount(p.HotKeys))
	case p.Choice == plan.Salted:
		return fmt.Sprintf("spread %s over several partitions (salted, with chosen salts)", keyCount(steps.SaltedKeys(p)))
	}
	return fmt.Sprintf("move %s to chosen partitions (pinned)", keyCount(p.HotKeys))
}

// cost names the capacity, the work, the interruption and the order that a plan takes.
func (v planView) cost(subject string, p *plan.Proposal) string {
	c := v.changeTo(p)
	consumers := c.To.Consumers - max(c.Today.Consumers, v.Demand.Consumers)
	for _, g := range v.Growing() {
		consumers += g.Consumers - len(g.Members)
	}
	var takes words.Clauses
	takes.Add(c.IsNew(), "%s on %s", units.Plural(c.To.Consumers, "consumer"), units.Plural(p.Partitions, "partition"))
	takes.Add(!c.IsNew() && consumers > 0, "%s", units.Plural(consumers, "more consumer"))
	takes.Add(v.moves(), "a copy of the topic")
	takes.Add(c.Grows() && !v.moves(), "%s that cannot be removed",
		units.Plural(p.Partitions-c.Today.Partitions, "more partition"))
	takes.Add(v.addsThreads(p) || c.Shares(), "a change to the consumer's code")
	takes.Add(c.Routes() || c.SwitchesHashing() || c.DropsKey() || v.moves(), "a change to every producer")
	takes.Add(!c.IsNew() && (p.Poll != nil || v.NeedsRepair()), "a restart of consumers")
	var growth string
	if p.ConsumersToday > 0 {
		growth = fmt.Sprintf("Growth takes another %s.", units.Plural(p.Consumers-p.ConsumersToday, "consumer"))
	}
	if takes == nil {
		return cmp.Or(growth, "Nothing.")
	}
	text := subject + " takes " + takes.String()
	if !c.IsNew() && consumers <= 0 && p.ConsumersToday == 0 {
		text += ", but no more consumers"
	}
	text = words.Join(" ", text+".", growth)
	if c.Pauses() || v.moves() {
		text += " " + c.PauseLength()
	}
	text = words.Join(" ", text, c.Recovery())
	if v.IgnoresKeys {
		return text + " " + v.order()
	}
	if p.Remedy() == plan.Overflow && !v.Demand.Unordered {
		text += " " + overflowOrder + "salting."
	}
	if !p.KeepsOrder {
		return fmt.Sprintf("%s Keys with %s of the traffic lose their order, "+
			"and %s, %s of the records are processed out of order.",
			text, units.FormatPercent(cell.OrNaN(p.SplitShare)), v.simulatedPeriod(),
			units.FormatPercent(cell.OrNaN(p.ReorderedShare)))
	}
	return text + " Every key keeps its order."
}

// simulatedPeriod names the time that the latency and reordering of the plans refer to.
func (v planView) simulatedPeriod() string {
	if w := v.Window; w != nil && w.Replayed {
		return "over the whole input"
	}
	return "at the peak"
}

// alternative returns the plan that is nearest to being allowed if the first is infeasible. It may be nil.
func (v planView) alternative() *plan.Proposal {
	if v.best.Feasible {
		return nil
	}
	if v.Binding != nil {
		return v.Binding.Plan
	}
	return cmp.Or(v.cheapest(func(p *plan.Proposal) bool { return p.Feasible }), v.reorderingWayOut())
}

// reorderingWayOut returns the cheapest plan that only the order of hot keys rules out, or nil.
func (v planView) reorderingWayOut() *plan.Proposal {
	return v.cheapest(func(p *plan.Proposal) bool { return p.Obstacle == plan.BreaksOrder && !p.Choice.IgnoresOrder() })
}

// noPlan says why there is no plan, and names the ways out. The other plan may be nil.
func (v planView) noPlan(other *plan.Proposal) string {
	d := v.Demand
	why, way := "No plan meets the requirements", v.faster(false)
	switch {
	case v.best.Obstacle == plan.TooSlow:
		why, way = "No plan keeps the p99 latency safely below "+units.FormatSeconds(d.LatencyP99Seconds), "relax that target"
	case v.best.Obstacle == plan.OtherClient:
		why, way = "The client library cannot run the proposed remedy", "switch to a library that can"
	case v.Binding != nil:
		why = "No plan fits " + map[plan.Limit]string{
			plan.MaxThreadsLimit:    units.Plural(d.MaxThreads, "thread") + " per consumer",
			plan.MaxConsumersLimit:  units.Plural(d.MaxConsumers, "consumer"),
			plan.MaxPartitionsLimit: units.Plural(d.MaxPartitions, "partition"),
			plan.CountLimit:         "the proposed " + units.Plural(d.To, "partition"),
			plan.PartitionLimit:     v.partitionRate() + " per partition",
			plan.RecoveryLimit:      "the time to recover",
			plan.KeysLimit:          "today's topic, whose keys must not move",
		}[v.Binding.Limit]
	case v.best.Obstacle == plan.KeyTooLarge:
		why, way = "No plan keeps every key in order", words.Join(", or ", way, "use a finer key")
	case v.withheldAbove() > 0:
		why = "No plan fits " + units.Plural(v.withheldAbove(), "partition")
	case v.keysMustStay():
		why, way = "The keys of this topic must not move", words.Join(", or ", way, "migrate to a new topic")
	case d.Choice != "":
		why = "The proposed remedy does not work"
	}
	switch {
	case other == nil:
		return fmt.Sprintf("%s: %s.", why, cmp.Or(way, "use faster consumers or several topics"))
	case other.Obstacle == plan.BreaksOrder:
		return fmt.Sprintf("%s: %s.", why,
			words.Join(", or ", way, fmt.Sprintf("accept some records out of order (%s)", other.Choice)))
	case way == "":
		return why + ". " + sentences(v.instruction(other))
	}
	return fmt.Sprintf("%s: %s. If you cannot, %s.", why, way, v.instruction(other))
}
