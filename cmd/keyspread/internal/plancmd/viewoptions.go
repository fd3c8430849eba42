package plancmd

import (
	"fmt"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/steps"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/layout"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports/document"
)

// options are the table that compares what a team could do, with its notes and its legend.
type options struct{ planView }

// The headings that several tables have.
const (
	optionColumn = "Option"
	loadColumn   = "Busiest consumer"
	chanceColumn = "Chance of overload"
)

// add writes nothing if the plan only sizes a topic or a group, and no hot key is in question.
func (o options) add(d *document.Document) {
	rows := o.rows()
	if rows == nil {
		d.Notes = words.NonEmpty(append(d.Notes, refusal{o.planView}.whyNoIsolation()))
		return
	}
	withChance := chanceDecides(rows)
	withFlags := slices.ContainsFunc(rows, canBeChosen)
	var title string
	if o.hasHorizon() {
		title = fmt.Sprintf("The options %s, at %s:", o.horizon(), o.rate(o.Need.Rate))
	}
	table := d.Table(title)
	for _, p := range rows {
		table.Add(
			cell.Text(optionColumn, o.name(p)), cell.Utilisation(loadColumn, p.Utilisation, o.limit()).Judged(o.toneOf(p)),
			chanceCell(p).If(withChance), latencyCell(p).If(o.Demand.LatencyP99Seconds > 0),
			cell.Text("Cost", o.cost(p)), document.Cell{Column: "To plan it", Value: o.flag(p)}.If(withFlags),
		)
	}
	d.Notes = slices.Concat(d.Notes, o.sizes(rows), words.NonEmpty([]string{o.conditions(rows), refusal{o.planView}.whyNoIsolation(), o.withoutOrder()}))
	d.Legend = []document.Term{o.loadTerm()}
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
	return o.cheapest(func(p *plan.Proposal) bool {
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
	case p.Obstacle == plan.Contradicted, p.Obstacle == plan.NotRanked, ignoresNeededOrder(p): // The last has a note.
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
	return p.Feasible || p.Obstacle == plan.BreaksOrder || p.Containment != nil
}

// name says what an option does.
func (o options) name(p *plan.Proposal) string {
	switch p.Choice {
	case plan.Today:
		if o.hasHorizon() {
			return "Change nothing"
		}
		return fmt.Sprintf("Today: %s, %s", units.Plural(p.Partitions, "partition"), units.Plural(p.Consumers, "consumer"))
	case plan.NewKey:
		return "Change only the key"
	case plan.Consumers:
		return "Run " + units.Plural(p.Consumers, "consumer")
	case plan.Threads:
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
		return "Salt " + keyCount(steps.SaltedKeys(p))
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

// optionNouns name the options within a sentence, after a word such as "with".
var optionNouns = map[plan.Choice]string{
	plan.Today: "today's setup", plan.NewKey: "the new key alone", plan.Consumers: "more consumers", plan.Threads: "threads",
	plan.Partitions: "key hashing", plan.Pinned: "pinning", plan.Isolated: "isolation", plan.Salted: "salting",
	plan.Overflow: "overflow", plan.NoKey: "null keys", plan.ShareGroup: "a share group",
	plan.PerTenant: "partitions for each large tenant", plan.Quota: "quotas",
}

func optionNoun(c plan.Choice) string { return optionNouns[c] }

// nouns names the rows that match, as in "isolation or salting". It is empty if none does.
func (o options) nouns(rows []*plan.Proposal, matches func(*plan.Proposal) bool) string {
	var names []string
	for _, p := range rows {
		switch {
		case !matches(p):
		case p.Choice == plan.Partitions && o.Today != nil:
			names = append(names, "more partitions")
		default:
			names = append(names, optionNoun(p.Choice))
		}
	}
	if names == nil {
		return ""
	}
	return words.Series(names, "or")
}

// cost lists what speaks against an option, the gravest first.
func (o options) cost(p *plan.Proposal) string {
	if p.Choice == plan.Today || p.Choice == plan.NewKey {
		return o.costOfStaying(p)
	}
	list := words.NonEmpty([]string{o.shortfall(p), o.lostOrder(p)})
	switch moved := cell.OrNaN(p.RecordsMovedShare); {
	case o.grows(p) && p.Choice == plan.Partitions && len(list) == 0 && moved > 0:
		list = append(list, fmt.Sprintf("cannot be undone; moves %s of the records", units.FormatPercent(moved)))
	case o.grows(p) && p.Choice == plan.Partitions:
		list = append(list, "cannot be undone")
	case o.grows(p):
		list = append(list, "adds partitions, which cannot be undone")
	case len(list) > 0:
	case p.Choice == plan.Quota:
		list = append(list, fmt.Sprintf("holds back %s of the records", units.FormatPercent(p.Quotas.HeldBackShare)))
	case moved > 0:
		list = append(list, fmt.Sprintf("moves %s of the records", units.FormatPercent(moved)))
	case p.Choice.Routes() || p.Choice == plan.NoKey:
		list = append(list, "changes every producer")
	case o.addsThreads(p) || p.Choice == plan.ShareGroup:
		list = append(list, "changes the consumers' code")
	default:
		list = append(list, "runs "+units.Plural(p.Consumers, "consumer"))
	}
	return strings.Join(list, "; ")
}

func (o options) costOfStaying(p *plan.Proposal) string {
	switch delayed := cell.OrNaN(p.DelayedKeyShare); {
	case p.LetsBurstsWait():
		return "bursts wait up to " + units.FormatSeconds(p.Wait.LongestSeconds)
	case o.toneOf(p) == document.Overloaded && delayed > 0 && o.Oversized != nil:
		return fmt.Sprintf("%s of the other keys are delayed", units.FormatPercent(delayed))
	case o.toneOf(p) == document.Overloaded && delayed > 0:
		return fmt.Sprintf("%s of the keys are delayed", units.FormatPercent(delayed))
	case o.toneOf(p) == document.Overloaded:
		return "the lag grows"
	case !p.Feasible && p.Obstacle != plan.OtherCount:
		return obstacleOf(p)
	case o.worstTone(p) != document.Fine:
		return "little room for bursts"
	}
	return "none"
}

// shortfall says why an option does not meet the demand, whatever the user allows.
func (o options) shortfall(p *plan.Proposal) string {
	switch {
	case p.Containment != nil && p.Containment.Lagging == 1:
		return "the largest key still falls behind"
	case p.Containment != nil:
		return fmt.Sprintf("the %d largest keys still fall behind", p.Containment.Lagging)
	case canBeChosen(p), p.Obstacle == plan.NotRanked && o.worstTone(p) != document.Overloaded:
		return ""
	case p.Obstacle == plan.KeyTooLarge && p.Choice == plan.Isolated:
		return "the largest key still falls behind"
	case p.Obstacle == plan.KeyTooLarge:
		return "does not help the largest key"
	case p.Obstacle == plan.Overloaded && o.worstTone(p) != document.Overloaded && slices.Contains(o.Unfit, p):
		return "outside your limits"
	case p.Obstacle == plan.NotRanked, obstacleOf(p) == obstacles[plan.Overloaded]:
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
	case !canBeChosen(p) || p.Choice == plan.NewKey:
		return ""
	case p.Choice == plan.Overflow && p == o.reorderingWayOut() && !o.best.Feasible && o.Demand.Choice == "":
		return "--allow-reorder"
	}
	return "--choice " + string(p.Choice)
}

// sizes gives the topic and the group of those options whose names do not tell all that changes.
func (o options) sizes(rows []*plan.Proposal) (notes []string) {
	today := o.Find(plan.Today)
	differs := func(p *plan.Proposal) bool {
		sameGroup := p.Consumers == today.Consumers && (p.Threads == today.Threads || p.Choice == plan.Threads)
		isTold := p.Choice == plan.Consumers || p.Choice == plan.Today || p.Partitions == today.Partitions && sameGroup
		return !isTold && !(p == o.best && p.Feasible && p.ConsumersToday == 0)
	}
	for _, alike := range layout.GroupBy(slices.DeleteFunc(slices.Clone(rows), func(p *plan.Proposal) bool { return !differs(p) }), sizeOf) {
		notes = append(notes, fmt.Sprintf("With %s, you would have %s.", o.nouns(alike, differs), sizeOf(alike[0])))
	}
	return notes
}

// about fills a sentence with the names of the other options that match, and that could be chosen. It is empty without any.
func (o options) about(rows []*plan.Proposal, matches func(*plan.Proposal) bool, sentence string) string {
	names := o.nouns(rows, func(p *plan.Proposal) bool { return p != o.best && canBeChosen(p) && matches(p) })
	if names == "" {
		return ""
	}
	return fmt.Sprintf(sentence, names)
}

// conditions says what else the other options take.
func (o options) conditions(rows []*plan.Proposal) string {
	overflows := func(p *plan.Proposal) bool { return p.Choice == plan.Overflow }
	listsKeys := func(p *plan.Proposal) bool { return p.Choice.Routes() && !overflows(p) }
	needsSameKeys := func(p *plan.Proposal) bool { return p.NeedsSameHotKeys }
	return words.Paragraph(
		o.about(rows, listsKeys, "For %s, every producer must change."),
		o.about(rows, overflows, "For %s, every producer needs keyspread's own partitioner."),
		o.about(rows, (*plan.Proposal).ListsInventedKeys, "To deploy %s, you must plan from the real keys."),
		o.about(rows, needsSameKeys, "The figures for %s hold only while the same keys stay hot."),
	)
}

// withoutOrder names the flag for the options that keep no order, if one of those would be better.
func (o options) withoutOrder() string {
	p := o.cheapest(ignoresNeededOrder)
	if p == nil || o.best.Feasible && p.Cost >= o.best.Cost || finding.Has(o.Findings, finding.SuspectKey) { // That warning has the flag.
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
		return document.Term{Name: chanceColumn, Meaning: "the chance of that once other keys are the hot ones, while one consumer is down"}
	}
	return document.Term{Name: chanceColumn, Meaning: "the chance that a consumer is overloaded once other keys are the hot ones"}
}
