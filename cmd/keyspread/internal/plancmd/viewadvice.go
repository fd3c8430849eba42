package plancmd

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/lag"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/steps"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
)

// This file has the sentences of the decision on the screen.

// decisionLines say why a live group lags, and what to do. Without a feasible plan, they say why there is none.
// The doubts that could change the answer come first, and then whatever avoids a step that cannot be undone.
func (v planView) decisionLines() []string {
	if !v.best.Feasible {
		return slices.Concat(v.diagnosis(), []string{scope(v.Groups), v.sharedLimit()}, v.refusal(), []string{v.keyMargin()})
	}
	action := words.Join(" ", v.action(), v.moreConsumers(), v.sizes())
	if finding.Has(v.Findings, lag.ParallelPartitions) {
		action = seemsParallel + " In that case, add --processing-time. Otherwise: " + action
	}
	if f, slower := finding.Find(v.Findings, lag.SlowerThanStated); slower {
		action = v.mustGetFaster(f.Limit) + " If it does: " + action
	}
	if v.Site.Switches && v.Today != nil {
		action += " Today's utilisation and the churn are for plain hashing, which the producers may not use."
		if v.Site.KeyField == "" {
			action += " If they follow a saved plan, give that with --base."
		}
	}
	if v.NeedsRepair() {
		action = "The plan is for the time after that repair. " + action
	}
	var fragile, assumed string
	if v.best.Risk > highRisk && (v.Today != nil || v.best.Choice.Routes()) && v.Generated == nil {
		fragile = "This plan may hold only while the same keys stay hot."
	}
	if v.AssumedKeys {
		assumed = assumesEvenKeys
	}
	return append(v.diagnosis(), scope(v.Groups), v.sharedLimit(),
		words.Join(" ", v.undeployable(), v.suspectKey(), v.coarseKey(), v.assumedInput(), fragile, action),
		v.whyCount(),
		words.Join(" ", v.todaysLoad(), v.effect(), v.overloadRisk(), v.order()),
		words.Join(" ", v.threadsTrade(), v.plainFlags()),
		v.springGroup(), v.batches(), v.briefSalts(),
		words.Join(" ", v.migrationRisk(), v.changeTo(v.best).Recovery()),
		words.Join(" ", assumed, v.keyMargin()))
}

const seemsParallel = "This plan is wrong if a consumer processes several records at once, and that seems to be so."

// mustGetFaster says that the stated throughput is above the measured one.
func (v planView) mustGetFaster(stated float64) string {
	return fmt.Sprintf("This plan is wrong unless a %s gets faster, to %s.", v.worker(), v.rate(stated))
}

// assumedInput states what the request has left to a default, if that could change the answer. It is usually empty.
func (v planView) assumedInput() string {
	var hashing, rate string
	if v.IgnoresKeys {
		hashing = fmt.Sprintf("This assumes the default of %s, which ignores keys. If the producers hash them, name that "+
			"partitioner; see keyspread map --clients.", v.Hashing.Client.Name)
	}
	if v.Site.SavedRate {
		rate = fmt.Sprintf("This assumes the saved peak of %s. If a new key has raised it, give --rate.", v.rate(v.Demand.Rate))
	}
	if past := v.pastPeak(); past != "" {
		rate = fmt.Sprintf("%s If that peak will not return, add --rate %.0f/s.", past, math.Ceil(v.Site.LatestRate))
	}
	return words.Join(" ", hashing, rate)
}

// pastPeak says that a change is for a peak that is over. One day cannot show whether that was a burst or a daily cycle.
func (v planView) pastPeak() string {
	const quiet = 0.5 // of the peak; the minutes of steady traffic differ by far less
	latest := v.Site.LatestRate
	if latest == 0 || latest > quiet*v.Demand.Rate || v.best.Choice == plan.Today {
		return ""
	}
	return fmt.Sprintf("This is for a past peak of %s, and the topic now receives %s.", v.rate(v.Demand.Rate),
		lag.FormatRate(latest))
}

const assumesEvenKeys = "This assumes a million equally busy keys. For skew, give an INPUT such as keys=1M,top-key=1%."

// keyMargin says how large the largest key may be, if its size is only a guess. It is empty for recorded traffic.
func (v planView) keyMargin() string {
	if o := v.Oversized; o != nil && v.Generated != nil && !v.best.Feasible {
		return fmt.Sprintf("To stay in order without an overload, a key must have under %s of the traffic.",
			shareAtMost(o.Share/o.Utilisation))
	}
	m := v.KeyMargin
	if m == nil {
		return ""
	}
	overload := fmt.Sprintf("%s (%s)", shareAtMost(m.Overload), v.rate(units.Round(roundDown(m.Overload)*v.Need.Rate, 3)))
	// A latency target is missed long before the limit, so the plan cannot be said to hold until then.
	if v.Demand.LatencyP99Seconds > 0 || roundDown(m.Limit) <= m.Assumed || roundDown(m.Limit) == roundDown(m.Overload) {
		return fmt.Sprintf("The plan is overloaded if the share of one key exceeds %s.", overload)
	}
	return fmt.Sprintf("The plan holds until one key sends %s of the traffic. A key with %s overloads it.",
		shareAtMost(m.Limit), overload)
}

// shareAtMost formats a bound, which can be far below the 0.1% to which other shares are rounded.
func shareAtMost(share float64) string {
	return strconv.FormatFloat(roundDown(100*share), 'f', -1, 64) + "%"
}

// roundDown keeps two digits of a positive number.
func roundDown(x float64) float64 {
	digit := math.Pow10(int(math.Floor(math.Log10(x))) - 1)
	return units.Round(math.Floor(x/digit+1e-9)*digit, 2)
}

// suspectKey says that the largest key is probably a mistake. It is usually empty.
func (v planView) suspectKey() string {
	f, found := finding.Find(v.Findings, finding.SuspectKey)
	if !found {
		return ""
	}
	if v.best.Feasible && v.Demand.Unordered || v.best.Choice == plan.NoKey { // The table already has no-key.
		return words.Risk(f)
	}
	return words.Sentence(remedy.All, f)
}

// coarseKey says that the key, and not the traffic, is why the plan is so large. It is usually empty.
func (v planView) coarseKey() string {
	if v.Need.EvenConsumers == 0 {
		return ""
	}
	return fmt.Sprintf("The key is too coarse: with a finer one, %s would do.", units.Plural(v.Need.EvenConsumers, "consumer"))
}

// action says what to change for a feasible plan.
func (v planView) action() string {
	p := startingPlan(v.best)
	partitions, group := units.Plural(p.Partitions, "partition"), steps.GroupOf(p)
	if p.ConsumersToday > 0 {
		group += " today"
	}
	var size string
	switch today := v.Today; {
	case today == nil:
		size = fmt.Sprintf("create %s, and run %s", partitions, group)
	case v.grows(p):
		size = fmt.Sprintf("grow the topic from %d to %s, and run %s", today.Partitions, partitions, group)
	case p.Choice == plan.Today && p.Keeps.Routes():
		size = fmt.Sprintf("keep the deployed plan (%s), with %s and %s", p.Keeps, partitions, group)
	case p.Consumers == today.Consumers && !v.addsThreads(p) && !v.changeTo(p).Shares():
		size = fmt.Sprintf("keep %s and %s", partitions, group)
	case p.Keeps.Routes():
		size = fmt.Sprintf("run %s. The topic can keep its %s and its routing", group, partitions)
	default:
		size = fmt.Sprintf("run %s. The topic can keep its %s", group, partitions)
	}
	var poll string
	if f, slow := finding.Find(v.Findings, finding.PollTooSlow); slow {
		poll = fmt.Sprintf("Set %s, or consumers can be evicted.", words.PollRemedy(f))
		if l := words.Library(f.Subject); !l.Known() {
			poll += fmt.Sprintf(" That assumes that %s polls as Java does.", l.Title)
		}
	}
	var hashing string
	if v.changeTo(p).SwitchesHashing() && !p.Choice.Routes() {
		hashing = fmt.Sprintf("make every producer hash %s with the stock partitioner", cmp.Or(v.Site.KeyField, "the key"))
	}
	return words.Join(" ", poll, orElse(v.insteadOfGrowth(true), hashing, routingOf(p), size), v.laterGroup(v.best), v.canWait())
}

func (v planView) addsThreads(p *plan.Proposal) bool {
	return p.Threads > max(1, cmp.Or(v.Today, new(plan.Baseline)).Threads)
}

func (v planView) grows(p *plan.Proposal) bool {
	return v.Today != nil && p.Partitions > v.Today.Partitions
}

// insteadOfGrowth is a clause that says how to avoid the partitions that the recommendation adds. It may be empty.
func (v planView) insteadOfGrowth(withFlags bool) string {
	if !v.best.Feasible || !v.grows(v.best) {
		return ""
	}
	switch b := v.Binding; {
	case b == nil:
		return v.faster(withFlags)
	case b.Limit == plan.MaxThreadsLimit:
		run := words.Join(" and ", routingOf(b.Plan), "run "+steps.GroupOf(b.Plan))
		if withFlags {
			run += ", as planned with " + v.liftingFlag()
		}
		return run
	case withFlags:
		return fmt.Sprintf("check whether your brokers sustain more than %s per partition, and plan with %s",
			v.partitionRate(), v.liftingFlag())
	}
	return "confirm that the brokers sustain " + v.neededPartitionRate().Format() + " per partition"
}

// faster is a clause that says how fast today's consumers must become to need no other change. It may be empty.
func (v planView) faster(withFlags bool) string {
	f := v.Faster
	switch {
	case f == nil && v.Today == nil && v.Oversized != nil && v.Oversized.Limit == plan.ConsumerLimit:
		return fmt.Sprintf("process each record %s faster", times(v.Oversized.Utilisation/v.limit()))
	case f == nil:
		return ""
	case f.Threads > v.Demand.MaxThreads && withFlags:
		return fmt.Sprintf("give each consumer %d threads, with --max-threads %[1]d", f.Threads)
	case f.Threads > 0:
		return fmt.Sprintf("give each consumer %d threads", f.Threads)
	case v.Demand.PerThread && f.KeyUtilisation > v.limit() && v.Demand.MaxThreads > 1: // Threads can do the rest, so only the largest key sets the factor.
		return fmt.Sprintf("process each record %s faster and use threads", times(f.KeyUtilisation/v.limit()))
	case !plan.Threads.RunsOn(v.Hashing.Client, v.Demand.Consumer()): // A stream thread takes one record at a time.
		return fmt.Sprintf("process each record %s faster", times(f.Factor))
	case f.KeyUtilisation > v.limit() || v.Demand.PerThread: // One key cannot use several threads, or the user has limited them.
		return fmt.Sprintf("make each consumer %s faster, with batches or a quicker handler", times(f.Factor))
	}
	return fmt.Sprintf("make each consumer %s faster, with threads or batches", times(f.Factor))
}

// times formats a factor. It rounds up to two digits, because a smaller factor would not be enough.
func times(factor float64) string { return units.FormatNumber(roundUp(factor)) + " times" }

func roundUp(x float64) float64 {
	step := math.Pow10(int(math.Floor(math.Log10(x))) - 1)
	return units.Round(math.Ceil(x/step-1e-9)*step, 2) // The slack keeps 1.5 from becoming 1.6.
}

// liftingFlag returns the flag and the value that give the plan of v.Binding.
func (v planView) liftingFlag() string {
	p := v.Binding.Plan
	switch limit := v.Binding.Limit; limit {
	case plan.MaxThreadsLimit:
		return fmt.Sprint("--max-threads ", p.Threads)
	case plan.MaxConsumersLimit:
		return fmt.Sprint("--max-consumers ", p.Consumers)
	case plan.MaxPartitionsLimit:
		return fmt.Sprint("--max-partitions ", p.Partitions)
	case plan.CountLimit:
		return fmt.Sprint("--to ", p.Partitions)
	case plan.RecoveryLimit:
		// A consumer at u clears the backlog of an outage in u / (1 - u) times as long.
		outage := v.Demand.OutageSeconds
		drain := roundUp(outage * p.Utilisation / max(0.001, 1-p.Utilisation) / 60) // The flag allows a factor of 1000.
		return fmt.Sprintf("--recover %v/%v", units.Duration(outage*1e9), units.Duration(drain*60e9))
	}
	return "--partition-rate " + v.neededPartitionRate().String()
}

// neededPartitionRate returns the write limit under which the plan of v.Binding is within its limit.
func (v planView) neededPartitionRate() units.Rate {
	// The write utilisation of the plan refers to the lifted limit, in the unit of the user's.
	needed := cmp.Or(v.Demand.PartitionRate, plan.DefaultPartitionRate())
	needed.PerSecond = roundUp(written(v.Binding.Plan) * plan.UnlimitedRate / v.Demand.Utilisation)
	return needed
}

// routingOf is a clause that tells producers what to do. It is empty if they stay unchanged.
func routingOf(p *plan.Proposal) string {
	salted := steps.SaltedKeys(p)
	switch {
	case p.Choice == plan.Overflow:
		return "use the overflow partitioner in every producer"
	case len(p.Pools) == 1:
		return "give every tenant a quota"
	case len(p.Pools) > 1:
		return fmt.Sprintf("dedicate partitions to %s, and give every tenant a quota", units.Plural(len(p.Pools)-1, "tenant"))
	case p.Choice == plan.Isolated && len(p.HotKeys) == 1:
		return fmt.Sprintf("isolate %s on a partition of its own", keyNames(p.HotKeys...))
	case p.Choice == plan.Isolated:
		return fmt.Sprintf("isolate %s on partitions of their own", keyNames(p.HotKeys...))
	case p.Choice == plan.NoKey:
		return "send a null key from every producer"
	case p.Choice == plan.Salted && len(salted) < len(p.HotKeys):
		return fmt.Sprintf("salt %s with chosen salts, and pin %d more", keyCount(salted), len(p.HotKeys)-len(salted))
	case p.Choice == plan.Salted:
		return fmt.Sprintf("salt %s with chosen salts", keyCount(salted))
	case p.Choice == plan.Pinned:
		return fmt.Sprintf("pin %s", keyCount(p.HotKeys))
	}
	return ""
}

// designRate names the rate that the plans are for.
func (v planView) designRate() string {
	if v.Need.Rate != v.Demand.Rate {
		return v.rate(v.Need.Rate) + " (after growth)"
	}
	return v.rate(v.Need.Rate)
}

// effect gives the utilisation, and the limit that decides how long the plan lasts.
func (v planView) effect() string {
	p, d := v.best, v.Demand
	at := v.designRate()
	if v.insteadOfGrowth(true) != "" { // The decision names two plans.
		at += " on " + units.Plural(p.Partitions, "partition")
	}
	busiest := "the busiest consumer"
	if p.ConsumersToday > 0 {
		busiest = "the busiest of " + units.Plural(p.Consumers, "consumer")
	}
	text := fmt.Sprintf("At %s, %s runs at %s", at, busiest, v.utilisation(p.Utilisation))
	if today := v.Today; today != nil && v.utilisation(today.Utilisation) != v.utilisation(p.Utilisation) {
		if v.Need.Rate != d.Rate { // That load is still to come.
			text += fmt.Sprintf(" instead of %s without a change", v.utilisation(today.Utilisation))
		} else {
			text += " instead of today's " + v.utilisation(today.Utilisation)
		}
	}
	text += v.oneDown(p.UtilisationOneDown)
	switch p.DecidedBy {
	case plan.PartitionLimit:
		text += fmt.Sprintf(". The busiest partition receives %s of %s",
			units.FormatUtilisation(written(p), d.Utilisation), v.partitionRate())
	case plan.LatencyLimit:
		return fmt.Sprintf("%s. The p99 latency limit of %s decides.", text, units.FormatSeconds(d.LatencyP99Seconds))
	}
	var accept string
	if d.Base != nil && p.Choice == plan.Today && p.Costs.Excess > 0 { // Otherwise check would ask for a plan for ever.
		accept = "If you accept that, save this plan, and check it instead of the old one."
	}
	return words.Join(" ", text+".", v.lasts(), accept)
}

// lasts says up to which rate the plan is within its limit, or that it is not.
func (v planView) lasts() string {
	p := v.best
	limit := "the limit of " + units.FormatLimit(v.limit())
	if p.DecidedBy == plan.PartitionLimit {
		limit = "the limit of " + units.FormatLimit(v.Demand.Utilisation)
	} else if p.DecidedBy == plan.RecoveryLimit {
		limit += " (to recover in time)"
	}
	switch {
	case p.Headroom.ActRate > 0:
		return fmt.Sprintf("That is above %s, so the topic is at risk. Act before the rate reaches %s.",
			limit, v.rate(units.Round(p.Headroom.ActRate, 3)))
	case p.Costs.Excess > 0:
		return fmt.Sprintf("That is above %s, so the plan is at risk.", limit)
	}
	subject := "plan"
	if v.Today == nil && p.DecidedBy != plan.PartitionLimit { // The count lasts longer.
		subject = "group"
	}
	if units.Round(p.Headroom.Rate, 3) == units.Round(v.Need.Rate, 3) {
		return fmt.Sprintf("The %s has no room to grow within %s.", subject, limit)
	}
	return fmt.Sprintf("The %s reaches %s at %s.", subject, limit, v.rate(units.Round(p.Headroom.Rate, 3)))
}

// notableRisk is the risk from which a sentence mentions it. The table always has it.
const notableRisk = 0.1

func (v planView) overloadRisk() string {
	if v.best.Risk < notableRisk {
		return ""
	}
	return words.Capitalise(v.riskClause(v.best)) + "."
}

// riskClause says what the trials of a plan have assumed, and how many of them have failed.
func (v planView) riskClause(p *plan.Proposal) string {
	condition := "if the hot keys land on other partitions"
	if len(p.HotKeys) > 0 || p.Keeps.Routes() && p.Keeps != plan.Overflow {
		condition = "as the list of keys can go stale"
	} else if v.Generated != nil {
		condition = "depending on where the real keys land"
	}
	var down string
	if v.Today == nil && p.UtilisationOneDown != nil && p.Pools == nil {
		down = " with one consumer down"
	}
	return fmt.Sprintf("%s, the risk of an overload%s is %s", condition, down, units.FormatPercent(p.Risk))
}

// migrationRisk says what can go wrong on the way to the plan. It is empty if nothing can.
func (v planView) migrationRisk() string {
	switch c := v.changeTo(v.best); {
	case c.Grows() && c.Pauses():
		return "Adding partitions cannot be undone, and can lose or reorder records unless you follow the steps. " +
			c.PauseLength()
	case c.Grows():
		return "Adding partitions cannot be undone, and can lose records unless you follow the steps."
	case c.Shares() && !c.IsNew():
		return "The switch can lose records unless you follow the steps."
	case c.Pauses():
		moved := "keys"
		share := cell.OrNaN(v.best.RecordsMovedShare)
		if share > 0 && !v.Site.Switches { // Otherwise today's partitions are unknown.
			moved = "keys with " + units.FormatPercent(share) + " of the traffic"
		}
		return "The switch moves " + moved + ", and can reorder their records unless you follow the steps. " + c.PauseLength()
	}
	return ""
}

func (v planView) partitionRate() string {
	return cmp.Or(v.Demand.PartitionRate, plan.DefaultPartitionRate()).Format()
}

// overflowOrder goes with every recommendation of overflow. A simulation understates the loss of order, because there
// each producer sends a part of every key.
const overflowOrder = "Overflow may reorder any key. To reorder only listed keys, use "

// order says whose records stay in order. It is empty if the user needs none.
func (v planView) order() string {
	switch p := v.best; {
	case v.IgnoresKeys:
		return "The client ignores keys, so their records are not kept in order."
	case p.Remedy().IgnoresOrder():
		return "No key keeps its order."
	case v.Demand.Unordered:
		return ""
	case v.Generated != nil && v.Generated.LostOrder != "":
		return fmt.Sprintf("A %s has several keys, so no plan keeps its records in order.", v.Generated.LostOrder)
	case p.Keeps == plan.Salted:
		return "The salted keys still lose their order."
	case p.Remedy() == plan.Overflow:
		return fmt.Sprintf("Overflow sends %s of the records to other partitions %s. %s",
			units.FormatPercent(cell.OrNaN(p.DivertedShare)), v.simulatedPeriod(), overflowOrder+"--choice salted.")
	case p.Choice == plan.Salted:
		return fmt.Sprintf("The records of %s lose their order, which are %s of the traffic.", keyNames(steps.SaltedKeys(p)...),
			units.FormatPercent(cell.OrNaN(p.SplitShare)))
	case finding.Has(v.Findings, formats.SplitKeys):
		return "The plan assumes one partition for each key, but some keys of the input are on several."
	case v.changeTo(p).Pauses():
		return "After the switch, every key keeps its order."
	}
	return "Every key keeps its order."
}

// reserves says what else than growth the plan survives.
func (v planView) reserves() string {
	h := v.best.Headroom
	catchUp := "never catches up"
	if h.CatchUpSeconds != nil {
		catchUp = "needs " + units.FormatSeconds(*h.CatchUpSeconds) + " to catch up"
	}
	return fmt.Sprintf("The plan has room for a new hot key of %s. After a one-hour outage at the peak, it %s.",
		v.rate(units.Round(h.NewKeyRate, 2)), catchUp)
}

// otherSpeeds returns the sentences about faster consumers or a smaller group that the decision does not have.
func (v planView) otherSpeeds(withFlags bool) string {
	p := v.best
	switch {
	case !p.Feasible || v.grows(p):
		return ""
	case p.Headroom.FewestConsumers > 0 && v.Planned() != nil && v.Planned().Status != lag.KeepsUp:
		return "" // An incident is no time to scale down.
	case p.Headroom.FewestConsumers > 0:
		return fmt.Sprintf("A smaller group of %d would also be enough.", p.Headroom.FewestConsumers)
	case v.Faster != nil && (v.Faster.Threads == 0 || v.Faster.Threads > v.Demand.MaxThreads):
		return "To be within the limit without any other change, " + v.faster(withFlags) + "."
	case p.Threads > 1 && p.Threads == v.Demand.MaxThreads && withFlags && v.Today != nil:
		return fmt.Sprintf("The plan uses all %d threads that --max-threads allows.", p.Threads)
	}
	return ""
}

// sentences makes a sentence of each clause that is not empty.
func sentences(list ...string) (text string) {
	for _, clause := range words.NonEmpty(list) {
		text = words.Join(" ", text, words.Capitalise(clause)+".")
	}
	return text
}

// orElse makes sentences of a preferred clause and of its fallback. Either may be empty.
func orElse(preferred string, fallback ...string) string {
	fallback = words.NonEmpty(fallback)
	if preferred != "" && len(fallback) > 0 {
		fallback[0] = "if you cannot, " + fallback[0]
	}
	return words.Join(" ", sentences(preferred), sentences(fallback...))
}
