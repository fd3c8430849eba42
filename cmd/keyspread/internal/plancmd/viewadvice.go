package plancmd

import (
	"cmp"
	"fmt"
	"math"
	"strconv"
	"time"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/lag"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/steps"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
)

// This file has the instruction, and the doubts that come before it.

// decisionLines say why a live group lags, and what to do. Without a feasible plan, they say why there is none.
func (v planView) decisionLines() []string {
	lines := append(v.diagnosis(), scope(v.Groups), v.sharedLimit())
	if !v.best.Feasible {
		return append(lines, v.refusal()...)
	}
	return append(lines, words.Join(" ", v.doubts(), v.instruction(), v.whoIsHeldBack()), v.priceOfQuotas(), v.whatStaysLate(), v.evenKeys())
}

// doubts states whatever could change the answer. It is usually empty.
func (v planView) doubts() string {
	list := words.Clauses{v.undeployable(), v.suspectKey(), v.pastPeak(), v.unconfirmedLatency()}
	list.Add(v.Need.EvenConsumers > 0, "The key is too coarse: with a finer one, %s would do.",
		units.Plural(v.Need.EvenConsumers, "consumer"))
	list.Add(v.IgnoresKeys, "This assumes the default of %s, which ignores keys.%s", v.Hashing.Client.Name,
		v.hint(" If the producers hash them, name that partitioner; see keyspread map --clients."))
	saved := "the saved peak of"
	if base := v.Demand.Base; base != nil && base.Contained != nil {
		saved = "that the other keys have their saved rate, which gives a peak of"
	} else if v.hasDeployedQuotas() {
		saved = "the saved rate for the tenants that were not held back, and so a peak of"
	}
	list.Add(v.Site.SavedRate, "This assumes %s %s.%s", saved, v.rate(v.Demand.PeakRate),
		v.hint(" If a new key has raised it, give --rate."))
	list.Add(v.isFragile(), "This plan may hold only while the same keys stay hot.")
	list.Add(finding.Has(v.Findings, lag.ParallelPartitions), "This plan is wrong if a consumer processes several records at "+
		"once, and that seems to be so.%s", v.hint(" In that case, add --processing-time."))
	f, slower := finding.Find(v.Findings, lag.SlowerThanStated)
	list.Add(slower, "This plan is wrong unless a %s gets faster, to %s.", v.worker(), v.rate(f.Limit))
	if v.Site.Switches && v.Today != nil && !v.hasOldKey() {
		list.Add(v.Site.KeyField != "", "Today's utilisation is already for the new key.")
		list.Add(v.Site.KeyField != "" && !v.forReview, "For the true pause and churn, list today's key first in --key.")
		list.Add(v.Site.KeyField == "", "Today's utilisation and the churn are for plain hashing, which the producers may not use.")
		list.Add(v.Site.KeyField == "" && !v.forReview, "If they follow a saved plan, give that with --base.")
	}
	return words.Join(" ", list...)
}

// isFragile reports whether the plan depends on where today's hot keys happen to be.
func (v planView) isFragile() bool {
	return v.best.Feasible && v.best.Risk > highRisk && (v.Today != nil || v.best.Choice.Routes()) && v.Generated == nil
}

// pastPeak says that a change is for a peak that is over. One day cannot show whether that was a burst or a daily cycle.
func (v planView) pastPeak() string {
	const quiet = 0.5 // of the peak; the minutes of steady traffic differ by far less
	latest := v.Site.LatestRate
	if latest == 0 || latest > quiet*v.Demand.PeakRate || v.best.Choice == plan.Today {
		return ""
	}
	return fmt.Sprintf("This is for a past peak of %s, and the topic now receives %s.%s", v.rate(v.Demand.PeakRate),
		lag.FormatRate(latest), v.hint(" If that peak will not return, add --rate %.0f/s.", math.Ceil(latest)))
}

func (v planView) evenKeys() string {
	if v.AssumedKeys {
		return words.AssumesEvenKeys
	}
	return ""
}

// shareOfKey keeps two digits of a share, which can be far below the 0.1% to which other shares are rounded.
func shareOfKey(share float64) string {
	if share < 1e-5 { // Among so many equal keys, the digits of the largest are chance.
		return "<0.001%"
	}
	return strconv.FormatFloat(units.Round(100*share, 2), 'f', -1, 64) + "%"
}

// shareAtMost is like shareOfKey for a bound.
func shareAtMost(share float64) string { return shareOfKey(roundDown(share)) }

// roundDown keeps two digits of a positive number.
func roundDown(x float64) float64 { return units.RoundDown(x, 2) }

// suspectKey says that the largest key is probably a mistake. It is usually empty.
func (v planView) suspectKey() string {
	f, found := finding.Find(v.Findings, finding.SuspectKey)
	if !found {
		return ""
	}
	if v.best.Containment != nil { // A null key would spread the flood to every consumer.
		return words.Risk(f)
	}
	if v.forReview || v.best.Feasible && v.Demand.Unordered || v.best.Choice == plan.NoKey { // The table already has no-key.
		return words.Risk(f)
	}
	return words.Sentence(remedy.All, f)
}

// instruction says what to do for a feasible plan. Whatever avoids a step that cannot be undone comes first.
func (v planView) instruction() string {
	c := v.changeTo(v.best)
	var list words.Clauses
	list.Add(v.NeedsRepair(), "Repair the group first.")
	list.Add(c.Grows() || v.best.Choice.Routes(), "%s", v.waitInstead())
	list = append(list, v.waysTo(c.To), v.moreConsumers(), v.acceptedWait())
	if f, slow := finding.Find(v.Findings, finding.PollTooSlow); slow {
		shares := f.Variant == finding.ShareConsumer
		list.Add(shares, "Set %s, or the group may never clear a backlog.", words.PollRemedy(f))
		list.Add(!shares, "Set %s, or consumers can be evicted.", words.PollRemedy(f))
		list.Add(!words.Library(f.Subject).Known(), "That assumes that %s polls as Java does.", words.Library(f.Subject).Title)
	}
	if f, above := finding.Find(v.Findings, finding.AboveLimit); above {
		list.Add(true, "At %s, that is above the limit of %s, so the plan is at risk: set an alert on the lag.", v.designRate(),
			units.FormatLimit(f.Limit))
		// Otherwise check would ask for a plan for ever.
		list.Add(v.Demand.Base != nil && c.IsEmpty(), "If you accept that, save this plan, and check it instead of the old one.")
	}
	list.Add(c.Grows(), "Adding partitions cannot be undone, and can lose records unless you follow the steps.")
	list.Add(!c.Grows() && c.Shares() && !c.IsNew(), "The switch can lose records unless you follow the steps.")
	return words.Join(" ", list...)
}

// waysTo says how to reach a plan, after any way that needs no more partitions.
func (v planView) waysTo(p *plan.Proposal) string {
	asked := v.Demand.Choice == plan.Partitions || v.Demand.To > 0
	if enough := v.whatWouldDo(p); asked && v.grows(p) && enough != "" {
		return sentences(enough, "if you still want more partitions, "+words.Join("; ", v.changes(p)...))
	}
	return orElse(v.insteadOfGrowth(), v.changes(p)...)
}

// whatWouldDo is a clause for a user who has asked for a plan with partitions that the topic does not need. It may be empty.
func (v planView) whatWouldDo(asked *plan.Proposal) string {
	switch p := v.Find(v.Enough); {
	case v.hasOldKey(): // The new key is a change in any case.
	case p.Wait != nil:
		return fmt.Sprintf("%s already meet the latency target", sizeOf(p))
	case v.Enough == plan.Today:
		return fmt.Sprintf("today's topic and group are enough, at %s", v.utilisation(p.Utilisation))
	case v.Enough == plan.Consumers:
		return fmt.Sprintf("more consumers alone would do: %s reach %s on today's %s", steps.GroupOf(p),
			v.utilisation(p.Utilisation), units.Plural(p.Partitions, "partition"))
	case v.Faster != nil && v.Faster.Threads > 0 && v.addsThreads(asked): // The plan needs a pool of threads too.
		return v.faster()
	}
	return ""
}

// changes returns the clauses that lead to a plan, some of which may be empty.
func (v planView) changes(p *plan.Proposal) []string {
	partitions, group := units.Plural(p.Partitions, "partition"), steps.GroupOf(p)
	if p.ConsumersToday > 0 {
		group += " today"
	}
	var hashing, size string
	switch today := v.Today; {
	case today == nil:
		size = fmt.Sprintf("create %s, and run %s", partitions, group)
	case v.moves():
		size = "move to a new topic with " + sizeOf(p)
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
	if v.changeTo(p).SwitchesHashing() && !p.Choice.Routes() {
		hashing = fmt.Sprintf("make every producer hash %s with the stock partitioner", cmp.Or(v.Site.KeyField, "the key"))
	} else if v.changeTo(p).ChangesKey() {
		hashing = "change the key to " + v.Site.KeyField
	}
	return []string{hashing, routingOf(p), size}
}

func (v planView) addsThreads(p *plan.Proposal) bool {
	return p.Threads > max(1, cmp.Or(v.Today, new(plan.Baseline)).Threads)
}

func (v planView) grows(p *plan.Proposal) bool {
	return v.Today != nil && p.Partitions > v.Today.Partitions
}

// insteadOfGrowth is a clause that says how to avoid added partitions, or a move to a new topic. It may be empty.
func (v planView) insteadOfGrowth() string {
	switch b := v.Binding; {
	case !v.moves() && !(v.best.Feasible && v.grows(v.best)):
		return ""
	case b == nil || v.moves():
		return v.faster()
	case b.Limit == plan.MaxThreadsLimit:
		return words.Join(" and ", routingOf(b.Plan), "run "+steps.GroupOf(b.Plan)) + v.hint(", as planned with %s", v.liftingFlag())
	}
	return fmt.Sprintf("confirm that the brokers sustain %s per partition%s", v.neededPartitionRate().Format(),
		v.hint(", and plan with %s", v.liftingFlag()))
}

// faster is a clause that says how fast today's consumers must become to need no other change. It may be empty.
func (v planView) faster() string {
	f := v.Faster
	switch {
	case f == nil && v.Today == nil && v.Oversized != nil && v.Oversized.Limit == plan.ConsumerLimit:
		return fmt.Sprintf("process each record %s faster", times(v.Oversized.Utilisation/v.limit()))
	case f == nil:
		return ""
	case f.Threads > v.Demand.MaxThreads && !v.forReview:
		return fmt.Sprintf("give each consumer %d threads, with --max-threads %[1]d", f.Threads)
	case f.Threads > 0 && f.Consumers > v.Today.Consumers:
		return fmt.Sprintf("run %d consumers with %d threads each", f.Consumers, f.Threads)
	case f.Threads > 0:
		return fmt.Sprintf("give each consumer %d threads", f.Threads)
	case v.Demand.PerThread && f.KeyUtilisation > v.limit() && v.Demand.MaxThreads > 1 && v.Demand.LatencyP99Seconds == 0:
		// Threads can do the rest, so only the largest key sets the factor.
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
		outage, factor := v.Demand.OutageSeconds, 1000.0 // The flag allows no higher factor.
		if catchUp := p.Headroom.CatchUpSeconds; catchUp != nil {
			factor = min(factor, *catchUp/time.Hour.Seconds())
		}
		drain := roundUp(outage * factor / 60)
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
	case len(p.Pools) == 1 || p.Choice == plan.Quota:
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
	case p.Choice == plan.Pinned: // Pins also move small keys, to make room for a hot neighbour.
		return "pin " + units.Plural(len(p.HotKeys), "key")
	}
	return ""
}

// designRate names the rate that the plans are for.
func (v planView) designRate() string {
	if v.Need.Rate != v.Demand.PeakRate {
		return v.rate(v.Need.Rate) + " (after growth)"
	}
	return v.rate(v.Need.Rate)
}

func (v planView) partitionRate() string {
	return cmp.Or(v.Demand.PartitionRate, plan.DefaultPartitionRate()).Format()
}

// reserves says what else than growth the plan survives.
func (v planView) reserves() string {
	h := v.best.Headroom
	catchUp := "never catches up"
	if h.CatchUpSeconds != nil {
		catchUp = "needs " + units.FormatSeconds(*h.CatchUpSeconds) + " to catch up"
	}
	if v.best.Choice == plan.Quota { // The quotas decide what a new key may send.
		return fmt.Sprintf("After a one-hour outage at the peak, the plan %s with the admitted traffic.", catchUp)
	}
	if v.best.Containment != nil {
		catchUp += " with the other keys"
	}
	return fmt.Sprintf("The plan has room for a new hot key of %s. After a one-hour outage at the peak, it %s.",
		v.rate(units.Round(h.NewKeyRate, 2)), catchUp)
}

// otherSpeeds returns the sentences about faster consumers or a smaller group that the decision does not have.
func (v planView) otherSpeeds() string {
	p := v.best
	switch {
	case !p.Feasible || v.grows(p) || p.LetsBurstsWait():
		return ""
	case p.Headroom.FewestConsumers > 0 && v.Planned() != nil && v.Planned().Status != lag.KeepsUp:
		return "" // An incident is no time to scale down.
	case p.Headroom.FewestConsumers > 0:
		return fmt.Sprintf("A smaller group of %d would also be enough.", p.Headroom.FewestConsumers)
	case v.Faster != nil && (v.Faster.Threads == 0 || v.Faster.Threads > v.Demand.MaxThreads):
		aim := "be within the limit"
		if v.Demand.LatencyP99Seconds > 0 {
			aim = "meet your targets"
		}
		return fmt.Sprintf("To %s without any other change, %s.", aim, v.faster())
	case p.Threads > 1 && p.Threads == v.Demand.MaxThreads && v.Today != nil:
		return v.hint("The plan uses all %d threads that --max-threads allows.", p.Threads)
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
	if preferred != "" && len(fallback) > 0 { // One sentence keeps every part of the fallback under its condition.
		return sentences(preferred, "if you cannot, "+words.Join("; ", fallback...))
	}
	return sentences(append([]string{preferred}, fallback...)...)
}
