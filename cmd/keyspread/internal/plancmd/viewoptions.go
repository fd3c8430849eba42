package plancmd

import (
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/steps"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/document"
	"github.com/keyspread/keyspread/reports/wording"
)

// options are the table that compares what a team could do, with its notes and its legend.
type options struct{ planView }

// The headings that several tables have.
const (
	optionColumn = "Option"
	loadColumn   = "Busiest consumer"
	writesColumn = "Busiest partition"
	chanceColumn = "Chance of overload"
)

// add writes nothing if the plan only sizes a topic or a group, and no hot key is in question.
func (o options) add(d *document.Document) {
	rows := o.rows()
	if rows == nil {
		d.Notes = words.NonEmpty(append(d.Notes, refusal(o).whyNoIsolation()))
		return
	}
	withChance, withWrites := chanceDecides(rows), slices.ContainsFunc(rows, o.WritesDecide)
	withFlags := slices.ContainsFunc(rows, canBeChosen)
	var title string
	if o.hasHorizon() {
		title = fmt.Sprintf("The options %s, at %s:", o.horizon(), o.rate(o.Need.Rate))
	}
	table := d.Table(title)
	for _, p := range rows {
		load := cell.Utilisation(loadColumn, p.Utilisation, o.limit())
		if tone := o.toneOf(p); tone != document.Fine || canBeChosen(p) || p.Choice == plan.Today && !p.DependsOnLuck() { // A tick would invite a choice.
			load = load.Judged(o.markOf(p))
		}
		writes := cell.Utilisation(writesColumn, p.Written(), o.Demand.Utilisation).Judged(document.ToneOf(p.Written(), o.Demand.Utilisation))
		table.Add(
			cell.Text(optionColumn, o.name(p)), load, writes.If(withWrites),
			chanceCell(p).If(withChance), latencyCell(p).If(o.Demand.LatencyP99Seconds > 0),
			document.Cell{Column: "Cost", Value: o.cost(p)}, document.Cell{Column: "To plan it", Value: o.flag(p)}.If(withFlags),
		)
	}
	d.Notes = words.NonEmpty(append(d.Notes, o.conditions(rows), refusal(o).whyNoIsolation(), o.withoutOrder()))
	d.Legend = []document.Term{o.loadTerm()}
	if slices.ContainsFunc(rows, func(p *plan.Proposal) bool { return p.Threads > 1 }) {
		d.Legend[0].Meaning += ". A key runs on one thread, so with threads this is the busiest thread."
	}
	if slices.ContainsFunc(rows, func(p *plan.Proposal) bool { return canBeChosen(p) && o.markOf(p) == document.Waiting }) {
		d.Legend = append(d.Legend, reports.WaitingTerm())
	}
	if withWrites {
		d.Legend = append(d.Legend, document.Term{Name: writesColumn, Meaning: fmt.Sprintf("its writes against the %s that it accepts", o.partitionRate())})
	}
	if withChance {
		d.Legend = append(d.Legend, o.chanceTerm())
	}
}

// rows returns today, the recommendation, the options for a hot key, and any other that has an advantage.
func (o options) rows() []*plan.Proposal {
	sizesOnly := o.best.Remedy() == "" && o.best.Choice != plan.Quota && !o.grows(o.best) && (o.Today == nil || !o.addsThreads(o.best))
	if sizesOnly && o.best.Feasible && o.worstTone(o.best) == document.Fine && o.Demand.Choice == "" && !o.HotKeyDecides {
		return nil
	}
	hashing := o.bestWithHashing()
	rows := slices.DeleteFunc(o.sized(o.Unfit...), func(p *plan.Proposal) bool {
		forHotKey := o.HotKeyDecides && (p.Choice == plan.Partitions || p.Choice == plan.Isolated || p.Choice == plan.Salted)
		return p.Choice != plan.Today && p != o.best && p != hashing && !forHotKey && !o.hasAdvantage(p)
	})
	if len(rows) < 2 && !o.HotKeyDecides {
		return nil
	}
	return rows
}

// bestWithHashing returns the best feasible plan with plain hashing, or nil. Today's setup counts only if it is within the
// target or recommended, because a reader would otherwise not see what plain hashing takes.
func (o options) bestWithHashing() *plan.Proposal {
	hashes := func(p *plan.Proposal) bool { return p.Feasible && p.Remedy() == "" && p.Choice != plan.Quota }
	if hashes(o.best) && o.Demand.Choice == "" {
		return o.best
	}
	return o.Cheapest(func(p *plan.Proposal) bool {
		return hashes(p) && (p.Choice != plan.Today || o.worstTone(p) == document.Fine)
	})
}

// hasAdvantage reports whether somebody could prefer a plan to the recommendation, or would ask about it.
func (o options) hasAdvantage(p *plan.Proposal) bool {
	best := o.best
	switch {
	case best.Choice == plan.Quota:
		return p.Choice == o.WithoutQuotas
	case p.Obstacle == plan.TooSlow: // A reader who needs no order would ask why the records still have a key.
		return p.Choice == plan.NoKey && o.Demand.Unordered
	case p.Obstacle == plan.Contradicted:
		return false
	case p.Choice.IgnoresOrder() && !p.Feasible: // A note names the flag that allows these.
		return false
	case slices.Contains(o.Unfit, p):
		return !best.Feasible || best.Choice.Routes()
	case !best.Feasible || p.Cost < best.Cost:
		return true
	}
	const noticeable = 0.01 // The table rounds utilisations to this.
	gains := o.worstTone(best) != document.Fine && !best.LetsBurstsWait() && p.Headroom.Rate > best.Headroom.Rate*(1+noticeable) ||
		p.Risk <= best.Risk-notableRisk
	// Nobody changes the producers or the count to save a few consumers.
	saves := p.Consumers < best.Consumers && (p.Choice == plan.Threads || 2*p.Consumers <= best.Consumers)
	avoids := best.Remedy() != "" || p.Threads < best.Threads || o.grows(best) && !o.grows(p)
	return p.Feasible && (gains || saves || avoids)
}

func ignoresNeededOrder(p *plan.Proposal) bool {
	return p.Obstacle == plan.BreaksOrder && p.Choice.IgnoresOrder()
}

// canBeChosen reports whether --choice would give a plan.
func canBeChosen(p *plan.Proposal) bool {
	return p.Feasible || p.Obstacle == plan.BreaksOrder || p.Obstacle == plan.NotRanked || p.Containment != nil
}

// name says what an option does.
func (o options) name(p *plan.Proposal) string {
	isLater := p.ConsumersToday > 0 // The answer has an earlier group, which this name must not seem to contradict.
	switch p.Choice {
	case plan.Today:
		if o.hasHorizon() {
			return "Change nothing"
		}
		return fmt.Sprintf("Today: %s, %s", units.Plural(p.Partitions, "partition"), o.consumers(p))
	case plan.NewKey:
		return "Change only the key"
	case plan.Consumers:
		if isLater {
			return "Add consumers, as scheduled"
		}
		return "Run " + o.consumers(p)
	case plan.Threads:
		if isLater && p.ThreadsToday < p.Threads {
			return fmt.Sprintf("Use %d threads, as scheduled", p.Threads)
		}
		return fmt.Sprintf("Give each consumer %d threads", p.Threads)
	case plan.Partitions:
		if o.Today == nil {
			return "Key hashing on " + units.Plural(p.Partitions, "partition")
		}
		return "Grow to " + units.Plural(p.Partitions, "partition")
	case plan.Pinned:
		return fmt.Sprintf("Pin %s to quieter partitions", units.Plural(len(p.HotKeys), "key"))
	case plan.Isolated:
		return "Isolate " + keyCount(p.HotKeys)
	case plan.Salted:
		salted := steps.SaltedKeys(p)
		if pinned := len(p.HotKeys) - len(salted); pinned > 0 {
			return fmt.Sprintf("Salt %s, and move %d more", keyCount(salted), pinned)
		}
		return "Salt " + keyCount(salted)
	case plan.Overflow:
		return "Overflow: divert excess load"
	case plan.NoKey:
		return "Send records without a key"
	case plan.ShareGroup:
		return "Read with a share group"
	case plan.PerTenant:
		return "Dedicate partitions to tenants"
	}
	return "Give every tenant a quota"
}

// consumers names a group with any threads, and leaves out its kind.
func (o options) consumers(p *plan.Proposal) string {
	return groupOf(&plan.Proposal{Consumers: p.Consumers, Threads: p.Threads})
}

// noCost is the cost of an option against which nothing speaks.
const noCost = "none"

// cost lists what speaks against an option, the gravest first.
func (o options) cost(p *plan.Proposal) document.List {
	switch {
	case p.Choice == plan.Today || p.Choice == plan.NewKey:
		return document.List{o.costOfStaying(p)}
	case isRuledOut(p):
		return document.List{"ruled out: " + obstacleOf(p)}
	}
	list := []string{o.shortfall(p), o.lostOrder(p)}
	if p.Choice == plan.Isolated && cell.OrNaN(p.DelayedKeyShare) > 0 { // It is meant to prevent just that.
		list = append(list, o.delayed(p))
	}
	if o.grows(p) {
		list = append(list, "cannot be undone")
	}
	if canBeChosen(p) {
		list = append(list, o.effort(p), o.needs(p))
	}
	if list = words.NonEmpty(list); len(list) == 0 {
		return document.List{noCost}
	}
	return list
}

// isRuledOut reports whether the topic, the clients or the user forbid an option, whatever its load.
func isRuledOut(p *plan.Proposal) bool {
	return p.Obstacle == plan.KeysMustStay || p.Obstacle == plan.OtherClient
}

// effort names the hardest part of the rollout.
func (o options) effort(p *plan.Proposal) string {
	switch moved := cell.OrNaN(p.RecordsMovedShare); {
	case p.Choice == plan.Quota && p.Quotas.HeldBack() != nil:
		return fmt.Sprintf("holds back %s of the records", units.FormatPercent(p.Quotas.HeldBackShare))
	case rollout(o).to(p).Pauses():
		return "the producers must stop"
	case p.Remedy().Reorders() || p.Containment != nil: // That is the graver cost.
	case moved > 0:
		return fmt.Sprintf("moves %s of the records", units.FormatPercent(moved))
	case p.Choice.Routes() || p.Choice == plan.Quota:
		return "changes every producer"
	case o.addsThreads(p) && o.threadsToday() > 1:
		return "enlarges the thread pools"
	case o.addsThreads(p):
		return "changes the consumers' code"
	}
	return ""
}

// needs names the sizes that neither today's topic nor the name of the option has.
func (o options) needs(p *plan.Proposal) string {
	today := o.Find(plan.Today)
	switch {
	case p.Choice == plan.Consumers:
		return units.Plural(p.Consumers-today.Consumers, "more consumer")
	case p.Partitions != today.Partitions && p.Choice != plan.Partitions:
		return "needs " + sizeOf(p)
	case p.Choice == plan.Threads && p.Consumers != today.Consumers:
		return "needs " + units.Plural(p.Consumers, "consumer")
	case p.Consumers != today.Consumers:
		return "needs " + groupOf(p)
	case p.Threads != today.Threads && p.Choice != plan.Threads:
		return fmt.Sprintf("needs %d threads per consumer", p.Threads)
	}
	return ""
}

// delayed says how many keys wait behind an overload, apart from any that is too large by itself.
func (o options) delayed(p *plan.Proposal) string {
	switch share := cell.OrNaN(p.DelayedKeyShare); {
	case share > 0 && o.Oversized != nil:
		return fmt.Sprintf("%s of the other keys are delayed", units.FormatPercent(share))
	case share > 0:
		return fmt.Sprintf("%s of the keys are delayed", units.FormatPercent(share))
	}
	return "the lag grows"
}

func (o options) costOfStaying(p *plan.Proposal) string {
	switch {
	case p.LetsBurstsWait():
		return "bursts wait up to " + units.FormatSeconds(p.Wait.LongestSeconds)
	case o.toneOf(p) == document.Overloaded:
		return o.delayed(p)
	case o.WritesDecide(p) && p.Written() <= 1:
		return "close to the write limit"
	case !p.Feasible && p.Obstacle != plan.OtherCount:
		return obstacleOf(p)
	case o.worstTone(p) != document.Fine:
		return "little room for bursts"
	}
	return noCost
}

// shortfall says why an option does not meet the demand, whatever the user allows.
func (o options) shortfall(p *plan.Proposal) string {
	switch {
	case p.Containment != nil && p.Containment.Lagging == 1:
		return "only the largest key falls behind"
	case p.Containment != nil:
		return fmt.Sprintf("only the %d largest keys fall behind", p.Containment.Lagging)
	case p.Obstacle == plan.NotRanked && o.grows(p) && o.Demand.LimitsCount():
		return "may not help, if the consumers share a bottleneck"
	case canBeChosen(p):
		return ""
	case p.Obstacle == plan.KeyTooLarge && p.Choice == plan.Isolated:
		return "the hottest keys still fall behind"
	case p.Obstacle == plan.KeyTooLarge:
		return "does not help the largest key"
	case p.Obstacle == plan.Overloaded && o.worstTone(p) == document.Fine && slices.Contains(o.Unfit, p):
		return "too many partitions or consumers"
	case obstacleOf(p) == obstacles[plan.Overloaded], p.Obstacle == plan.Overloaded && p.Utilisation >= 1:
		return "is not enough"
	}
	return obstacleOf(p)
}

func (o options) lostOrder(p *plan.Proposal) string {
	switch {
	case o.Demand.Unordered || o.IgnoresKeys:
	case p.Remedy().IgnoresOrder():
		return "no key stays in order"
	case p.Remedy() == plan.Overflow:
		return "any key can lose its order"
	case p.Remedy() == plan.Salted:
		return fmt.Sprintf("%s of the records lose their order", units.FormatPercent(cell.OrNaN(p.SplitShare)))
	}
	return ""
}

// flag says how to get the plan of an option.
func (o options) flag(p *plan.Proposal) string {
	switch {
	case p == o.best && p.Feasible && o.Demand.Choice != "":
		return "(selected)"
	case p == o.best && p.Feasible:
		return "(recommended)"
	case !canBeChosen(p) || p.Choice == plan.NewKey || p.GivesWay:
		return ""
	case p.Choice == plan.Overflow && p == o.ReorderingWayOut() && !o.best.Feasible && o.Demand.Choice == "":
		return "--allow-reorder"
	}
	return "--choice " + string(p.Choice)
}

// about fills a sentence with the names of the other options that match, and that could be chosen. It is empty without any.
func (o options) about(rows []*plan.Proposal, matches func(*plan.Proposal) bool, sentence string) string {
	var names []string
	for _, p := range rows {
		if p != o.best && canBeChosen(p) && matches(p) {
			names = append(names, reports.ChoiceNoun(p.Choice))
		}
	}
	if names == nil {
		return ""
	}
	return fmt.Sprintf(sentence, wording.Series(names, "or"))
}

// conditions says what else the other options take.
func (o options) conditions(rows []*plan.Proposal) string {
	overflows := func(p *plan.Proposal) bool { return p.Choice == plan.Overflow }
	listsKeys := func(p *plan.Proposal) bool { return p.Choice.Routes() && !overflows(p) }
	needsSameKeys := func(p *plan.Proposal) bool { return p.NeedsSameHotKeys }
	return words.Paragraph(
		o.about(rows, listsKeys, "For %s, every producer must change."),
		o.about(rows, overflows, "For %s, every producer needs keyspread's own partitioner, which diverts records from busy partitions."),
		o.about(rows, (*plan.Proposal).ListsGeneratedKeys, "To deploy %s, plan again from a sample of your real keys."),
		o.about(rows, needsSameKeys, "The figures for %s hold only while the same keys stay hot."),
	)
}

// withoutOrder names the flag for the options that keep no order, if one of those would be better.
func (o options) withoutOrder() string {
	p := o.Cheapest(ignoresNeededOrder)
	if p == nil || o.moves() || o.best.Feasible && p.Cost >= o.best.Cost || finding.Has(o.Findings, finding.SuspectKey) { // That warning has the flag.
		return ""
	}
	if o.Demand.Choice != "" {
		return o.hint("If no key needs its order, use --choice %s.", p.Choice)
	}
	return o.hint("If no key needs its order, add --ordered-by none for further options.")
}

// notableRisk is the chance of overload from which a view mentions it.
const notableRisk = 0.1

// chanceDecides reports whether two options that keep up differ notably in their chance of overload.
func chanceDecides(rows []*plan.Proposal) bool {
	var chances []float64
	for _, p := range rows {
		if chance, known := chanceCell(p).Value.(float64); known && canBeChosen(p) {
			chances = append(chances, chance)
		}
	}
	return chances != nil && slices.Max(chances)-slices.Min(chances) >= notableRisk
}

// chanceCell has no figure that would only repeat the planner's assumption.
func chanceCell(p *plan.Proposal) document.Cell {
	c := cell.Share(chanceColumn, p.Risk)
	if p.Choice == plan.Quota || p.LetsBurstsWait() || p.Containment != nil { // The trials know no tenants, and no queues.
		return c.If(false)
	}
	if p.NeedsSameHotKeys {
		c.Value = "unknown"
	}
	return c
}

func latencyCell(p *plan.Proposal) document.Cell {
	c := cell.Seconds("p99 latency", p.LatencyP99Seconds)
	if p.Utilisation > 1 && p.Wait == nil || neverCatchesUp(p) { // A number would only reflect the length of the run.
		c.Value = "grows"
	}
	return c
}

func (o options) loadTerm() document.Term {
	return document.Term{Name: loadColumn, Meaning: fmt.Sprintf("its load against its capacity: ✓ within %s, ! above it, ✗ overloaded", o.target())}
}

func (o options) chanceTerm() document.Term {
	if o.Today == nil {
		return document.Term{Name: chanceColumn, Meaning: "how likely a ✗ is once other keys are the hot ones, while one consumer is down"}
	}
	return document.Term{Name: chanceColumn, Meaning: "how likely a ✗ is once other keys are the hot ones, with all consumers running"}
}
