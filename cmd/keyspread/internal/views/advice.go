package views

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/lag"
)

var remedyNames = map[plan.Choice]string{
	plan.Unchanged: "today's topic", plan.Threads: "threads", plan.Partitions: "key hashing",
	plan.Pinned: "pinning", plan.Overflow: "overflow", plan.Salted: "salting", plan.ShareGroup: "a share group",
	plan.PerTenant: "per-tenant routing",
}

// summary says why a live group lags, what to do, and how long that lasts. Without a feasible plan, it says why there
// is none.
func (v planView) summary() []string {
	if !v.best.Feasible {
		return append(v.diagnosis(), v.refusal()...)
	}
	action := join(" ", v.action(), v.sizes())
	if finding.Has(v.Findings, lag.ParallelPartitions) {
		action = "This plan is wrong if a consumer processes several records at once, and that seems to be so. " +
			"In that case, add --processing-time. Otherwise: " + action
	}
	if f, slower := finding.Find(v.Findings, lag.SlowerThanStated); slower {
		action = fmt.Sprintf("This plan is wrong unless a %s gets faster, to %s. If it does: %s",
			v.worker(), v.rate(f.Limit), action)
	}
	if v.Site.Switches && v.Today != nil {
		action += " Today's utilisation and the churn are for plain hashing, which the producers may not use."
		if v.Site.KeyField == "" {
			action += " If they have a plan that keyspread check passes, keep that one."
		}
	}
	if v.needsRepair() {
		action = "The plan is for the time after that repair. " + action
	}
	lines := append(v.diagnosis(), action, join(" ", v.effect(), v.order()))
	if v.best.Choice == plan.Partitions {
		lines = append(lines, v.margin())
	}
	lines = append(lines, v.headroom())
	if c := v.Demand.Choice; c != "" && c != v.best.Choice {
		lines = append(lines, fmt.Sprintf("--choice %s is not needed here, so this plan does without it.", c))
	}
	if v.AssumedKeys {
		lines = append(lines, "This assumes a million equally busy keys. Pass a sample of your keys to allow for skew.")
	}
	return slices.DeleteFunc(lines, func(line string) bool { return line == "" })
}

// action is the first line of a feasible plan.
func (v planView) action() string {
	p := v.best
	partitions, group := units.Plural(p.Partitions, "partition"), groupOf(p)
	var size string
	switch today := v.Today; {
	case today == nil:
		size = fmt.Sprintf("Create %s, and run %s.", partitions, group)
	case p.Partitions > today.Partitions:
		size = fmt.Sprintf("Grow the topic from %d to %s, and run %s.", today.Partitions, partitions, group)
	case p.Consumers == today.Consumers && p.Threads == 1 && p.Choice != plan.ShareGroup:
		size = fmt.Sprintf("Keep %s and %s.", partitions, group)
	default:
		size = fmt.Sprintf("Run %s. The topic can keep its %s.", group, partitions)
	}
	var poll string
	if f, slow := finding.Find(v.Findings, finding.PollTooSlow); slow {
		poll = fmt.Sprintf("Set %s, or consumers will be evicted.", pollSettings(f))
	}
	var hashing string
	if v.Site.Switches && v.Today != nil && !p.Choice.Routes() {
		hashing = fmt.Sprintf("Make every producer hash %s with the stock partitioner.", cmp.Or(v.Site.KeyField, "the key"))
	}
	return join(" ", poll, hashing, routingOf(p), size)
}

// groupOf describes the consumers of a plan.
func groupOf(p *plan.Proposal) string {
	group := units.Plural(p.Consumers, "consumer")
	switch {
	case p.Choice == plan.ShareGroup:
		return "a share group of " + group
	case p.Threads > 1:
		return fmt.Sprintf("%s with %d threads each", group, p.Threads)
	}
	return group
}

// routingOf tells producers what to do. It is empty if they stay unchanged.
func routingOf(p *plan.Proposal) string {
	salted := saltedKeys(p)
	switch {
	case p.Choice == plan.Overflow:
		return "Use the overflow partitioner in every producer."
	case len(p.Pools) == 1:
		return "Give every tenant a quota."
	case len(p.Pools) > 1:
		return fmt.Sprintf("Dedicate partitions to %s, and give every tenant a quota.", units.Plural(len(p.Pools)-1, "tenant"))
	case p.Reserved == 1:
		return fmt.Sprintf("Isolate key %s on a partition of its own.", hotKeyNames(p.HotKeys))
	case p.Reserved > 1:
		return fmt.Sprintf("Isolate %s on partitions of their own.", hotKeyNames(p.HotKeys))
	case len(salted) > 0 && len(salted) < len(p.HotKeys):
		return fmt.Sprintf("Salt %s, and pin %d more.", units.Plural(len(salted), "hot key"), len(p.HotKeys)-len(salted))
	case len(salted) > 0:
		return fmt.Sprintf("Salt %s.", units.Plural(len(salted), "hot key"))
	case len(p.HotKeys) > 0:
		return fmt.Sprintf("Pin %s.", units.Plural(len(p.HotKeys), "hot key"))
	}
	return ""
}

func saltedKeys(p *plan.Proposal) []plan.HotKey {
	return slices.DeleteFunc(slices.Clone(p.HotKeys), func(k plan.HotKey) bool { return len(k.Partitions) == 1 })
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

// pollSettings lists the consumer properties of a [finding.PollTooSlow].
func pollSettings(f finding.Finding) string {
	text := fmt.Sprint("max.poll.records=", f.Count)
	if f.Duration > 0 {
		text += fmt.Sprint(" and max.poll.interval.ms=", f.Duration.Milliseconds())
	}
	return text
}

// designRate names the rate that the plans are for.
func (v planView) designRate() string {
	if v.Need.Rate != v.Demand.Rate {
		return v.rate(v.Need.Rate) + " (after growth)"
	}
	return v.rate(v.Need.Rate)
}

// effect gives the utilisation, and names the limit that decided.
func (v planView) effect() string {
	p, d := v.best, v.Demand
	text := fmt.Sprintf("At %s, the busiest consumer runs at %s", v.designRate(), units.FormatPercent(p.Utilisation))
	if today := v.Today; today != nil && units.FormatPercent(today.Utilisation) != units.FormatPercent(p.Utilisation) {
		text += " instead of today's " + units.FormatPercent(today.Utilisation)
	}
	switch p.DecidedBy {
	case plan.PartitionLimit:
		return fmt.Sprintf("%s. The limit per partition decides: the busiest receives %s of %s.",
			text, units.FormatPercent(value(p.WriteUtilisation)), v.partitionRate())
	case plan.RecoveryLimit:
		return fmt.Sprintf("%s. To recover in time, the limit is %s.",
			text, units.FormatPercent(v.limit()))
	case plan.LatencyLimit:
		return fmt.Sprintf("%s. The p99 latency limit of %s decides.", text, units.FormatSeconds(d.LatencyP99Seconds))
	}
	return fmt.Sprintf("%s (limit: %s).", text, units.FormatPercent(d.Utilisation))
}

func (v planView) partitionRate() string {
	return cmp.Or(v.Demand.PartitionRate, plan.DefaultPartitionRate()).Format()
}

// order says whose records stay in order.
func (v planView) order() string {
	switch p := v.best; {
	case v.IgnoresKeys:
		return "The client ignores keys, so their records are not kept in order."
	case p.Choice == plan.ShareGroup:
		return "No key keeps its order."
	case p.Choice == plan.Overflow:
		period := " at the peak"
		if w := v.Window; w != nil && w.Replayed && !w.Scaled {
			period = ""
		}
		return fmt.Sprintf("During an overload, hot keys lose their order. The router diverts %s of the records%s.",
			units.FormatPercent(value(p.DivertedShare)), period)
	case len(saltedKeys(p)) > 0:
		return fmt.Sprintf("The records of %s lose their order.", hotKeyNames(saltedKeys(p)))
	case finding.Has(v.Findings, input.SplitKeys):
		return "The plan assumes one partition for each key, but some keys of the input are on several."
	case p.KeysMovedShare != nil && (*p.KeysMovedShare > 0 || v.Site.Switches):
		return "After the switch, every key keeps its order."
	}
	return "Every key keeps its order."
}

func (v planView) headroom() string {
	h := v.best.Headroom
	catchUp := "never catches up"
	if h.CatchUpSeconds != nil {
		catchUp = "needs " + units.FormatSeconds(*h.CatchUpSeconds) + " to catch up"
	}
	return fmt.Sprintf("The plan has room for %s in total, or for a new hot key of %s. "+
		"After a one-hour outage at the peak, it %s.",
		v.rate(units.Round(h.Rate, 3)), v.rate(units.Round(h.NewKeyRate, 2)), catchUp)
}

// margin compares the smallest partition count with the safe one. It is empty if they are equal, if none fits, or if
// the client does not hash keys.
func (v planView) margin() string {
	m := v.Margin
	if m == nil || v.IgnoresKeys || m.Safe != nil && m.Safe.Partitions == m.Smallest.Partitions {
		return ""
	}
	safe := "No count is safe."
	if m.Safe != nil {
		safe = fmt.Sprintf("The safe count is %d, at %s.", m.Safe.Partitions, units.FormatPercent(m.Safe.Utilisation))
	}
	p := v.best
	if p.Choice == plan.Partitions && m.Safe != nil && p.Partitions > m.Safe.Partitions && p.Consumers < p.Partitions {
		safe += " The plan needs more, because its consumers share partitions."
	}
	fits := units.Plural(m.Smallest.Partitions, "partition") + " at " + units.FormatPercent(m.Smallest.Utilisation)
	if e := m.Evenest; e != nil {
		fits += fmt.Sprintf(", and %d at %s", e.Partitions, units.FormatPercent(e.Utilisation))
	}
	return fmt.Sprintf("With plain hashing and one consumer per partition, today's keys fit %s. "+
		"If other keys become as hot, the risk of exceeding the limit on %d is %s. %s",
		fits, m.Smallest.Partitions, units.FormatPercent(m.Smallest.Risk), safe)
}

// saving mentions the smaller groups that the recommendation does not ask for.
func (v planView) saving() string {
	if !v.best.Feasible || v.Today == nil || finding.Has(v.Findings, finding.BacktestFailed) {
		return ""
	}
	var ways []string
	fewest := cmp.Or(v.best.Headroom.FewestConsumers, v.best.Consumers)
	if fewest < v.best.Consumers {
		ways = append(ways, fmt.Sprintf("%d with this plan", fewest))
	}
	for _, p := range v.Plans[1:] {
		if p.Feasible && p.KeepsOrder && p.Consumers < min(fewest, v.Today.Consumers) {
			ways = append(ways, fmt.Sprintf("%d with %s", p.Consumers, remedyNames[p.Choice]))
		}
	}
	if ways == nil {
		return ""
	}
	return "Fewer consumers would also be enough: " + strings.Join(ways, ", or ") + "."
}

// refusal explains why the first plan is not feasible, and names the ways out.
func (v planView) refusal() []string {
	p, d := v.best, v.Demand
	if o := v.Find(plan.Overflow); p.Obstacle == plan.KeyTooLarge && v.Demand.AllowReorder && v.Demand.Choice == "" &&
		o.Obstacle != plan.KeysMustStay {
		p = o // Order was waived, so the obstacle is whatever stops the key from being split.
	}
	if other := v.alternative(); other != nil && other.Obstacle == p.Obstacle && d.Choice == "" {
		p = other // It may need fewer consumers.
	}
	var lines []string
	switch {
	case p.Obstacle == plan.KeyTooLarge || v.Oversized != nil && v.Demand.Choice == "" && !v.Demand.AllowReorder:
		lines = v.oversizedKey()
	case d.To > d.Partitions && (d.Compacted || d.Joined):
		return []string{fmt.Sprintf("The topic cannot grow to %d partitions.", d.To), whyKeysMustStay(d.Compacted),
			"Remove --to for a plan that moves no keys."}
	case d.To > 0 && d.Choice == "" && p.Obstacle == plan.NeedsPartitions:
		lines = []string{fmt.Sprintf("No plan with %s fits %s%s.", units.Plural(d.To, "partition"), v.designRate(),
			v.forRecovery()), v.otherCount()}
	case v.Demand.Choice != "":
		lines = []string{fmt.Sprintf("The remedy %s does not work at %s.", p.Choice, v.designRate()), v.reason(p)}
	case p.Obstacle == plan.KeysMustStay:
		lines = []string{fmt.Sprintf("No plan fits %s without moving keys%s.", v.designRate(), v.forRecovery()), v.reason(p),
			"Use a faster handler, or move the data to a new topic, which you can plan with -p 0."}
	case p.Obstacle == plan.BacktestFailed || p.Obstacle == plan.StaleTable:
		lines = []string{fmt.Sprintf("No plan for %s can be relied on, because the hot keys change.", v.designRate()),
			fmt.Sprintf("To accept that risk with %s and %s, add --choice %s.",
				units.Plural(p.Partitions, "partition"), groupOf(p), p.Choice)}
		if v.Active != nil {
			lines = append(lines, "If today's hot keys will stay, plan only for their period, as with --since 5m.")
		}
	default:
		lines = []string{fmt.Sprintf("No plan meets your limits at %s%s.", v.designRate(), v.forRecovery()), v.reason(p)}
	}
	if d.To > 0 && p.Obstacle != plan.NeedsPartitions && v.Find(plan.Partitions).Obstacle == plan.NeedsPartitions {
		lines = append(lines, v.otherCount())
	}
	return append(lines, v.wayOut()...)
}

// otherCount names a partition count that fits where the proposed one does not.
func (v planView) otherCount() string {
	if d := v.Demand; d.Compacted || d.Joined {
		return whyKeysMustStay(d.Compacted) + " For a new topic, replace --to with -p 0."
	}
	if v.Margin == nil {
		return "With plain hashing, no count fits. Remove --to for a plan with any count."
	}
	fit := v.Margin.Smallest
	return fmt.Sprintf("With plain hashing, %d partitions fit, at %s. Use --to %[1]d, or remove --to.",
		fit.Partitions, units.FormatPercent(fit.Utilisation))
}

// forRecovery names the limit on utilisation if it follows from the time to recover.
func (v planView) forRecovery() string {
	if limit := v.limit(); limit < v.Demand.Utilisation-1e-9 {
		return fmt.Sprintf(", with utilisation at most %s to recover in time", units.FormatPercent(limit))
	}
	return ""
}

// wayOut names a flag that gives a feasible plan, if there is one.
func (v planView) wayOut() []string {
	for _, obstacle := range []plan.Obstacle{"", plan.BreaksOrder} {
		for _, p := range v.Plans[1:] {
			if p.Obstacle != obstacle {
				continue
			}
			if p.Feasible {
				return []string{fmt.Sprintf("For a plan that fits, use --choice %s instead.", p.Choice)}
			}
			flag := "--allow-reorder"
			if v.Demand.Choice != "" {
				flag = "--choice " + string(p.Choice)
			}
			return []string{fmt.Sprintf("If hot keys may lose their order, add %s.", flag)}
		}
	}
	return nil
}

func (v planView) oversizedKey() []string {
	k := v.Oversized
	unit := v.worker()
	ways := "Use a finer key or a faster handler."
	if k.Limit == plan.PartitionLimit {
		unit = "partition"
		ways = "Use a finer key, or raise --partition-rate if your brokers sustain more."
	}
	if k.Key.IsZero() {
		ways = "Give these records distinct keys."
	}
	lines := []string{fmt.Sprintf("Key %s alone needs %s of a %s, so no plan keeps its order.",
		inSentence(k.Key), units.FormatPercent(k.Utilisation), unit)}
	if k.Limit == plan.ConsumerLimit {
		wait := fmt.Sprintf("Without a change, after %s at its peak of %s, its records would wait %s",
			units.FormatSeconds(k.PeakSeconds), v.rate(k.Rate), units.FormatSeconds(k.WaitSeconds))
		if k.NeighbourShare > 0 {
			wait += fmt.Sprintf(", and so would %s of the others. With a consumer to itself, the key would wait %s "+
				"and delay no other", units.FormatPercent(k.NeighbourShare), units.FormatSeconds(k.AloneSeconds))
		}
		lines = append(lines, wait+".")
	}
	if v.Demand.Compacted || v.Demand.Joined {
		ways = join(" ", v.reason(&plan.Proposal{Obstacle: plan.KeysMustStay}), ways)
	}
	return append(lines, ways)
}

// whyNot explains a row of the table, unless its verdict or the back-test says enough.
func (v planView) whyNot(p *plan.Proposal) string {
	switch p.Obstacle {
	case plan.NotNeeded, plan.KeyTooLarge, plan.NeedsPartitions, plan.BacktestFailed:
		return ""
	}
	return v.reason(p)
}

// reason says why a plan is not feasible, and what to change.
func (v planView) reason(p *plan.Proposal) string {
	d := v.Demand
	switch p.Obstacle {
	case plan.NeedsPartitions:
		return v.tooFewPartitions(p)
	case plan.NeedsProcessingTime:
		return "If the handler mostly waits, or has threads already, give --processing-time instead of --consumer-rate."
	case plan.KeysMustStay:
		return whyKeysMustStay(d.Compacted)
	case plan.NeedsConsumers:
		return fmt.Sprintf("This needs %d consumers. Allow them with --max-consumers %[1]d.", p.Consumers)
	case plan.SlowProcessing:
		return fmt.Sprintf("Exponential processing times alone have a p99 of %s. Use faster consumers, "+
			"or raise --latency-p99.", units.FormatSeconds(v.Need.ProcessingP99Seconds))
	case plan.SlowQueues:
		fix := "Use faster consumers, or raise --latency-p99."
		if w := v.Window; w != nil && w.Replayed && w.Seconds > 1 {
			fix = "Plan for short bursts with --peak 1s, use faster consumers, or raise --latency-p99."
		}
		return fmt.Sprintf("No size keeps the p99 latency safely below %s. %s", units.FormatSeconds(d.LatencyP99Seconds), fix)
	case plan.TooManyProducers:
		return fmt.Sprintf("%d producers are too many: each sees too few records to detect an overload.", d.Producers)
	case plan.Contradicted:
		return "The plan fits by calculation, but simulated clients fall behind or repeat records."
	case plan.BacktestFailed:
		return "It failed its back-test."
	case plan.StaleTable:
		return "The largest routed key is hot for only part of the input."
	case plan.BreaksOrder:
		return "Hot keys would lose their order. To accept that, add --allow-reorder."
	case plan.NotSelected:
		if p.Choice == plan.ShareGroup {
			return "Every key would lose its order. To accept that, add --choice share-group."
		}
		return "To select it, add --per-tenant."
	}
	return ""
}

func whyKeysMustStay(compacted bool) string {
	if compacted {
		return "The topic is compacted. If a key moves, its old records stay behind and are never replaced or deleted."
	}
	return "The topic is joined, or has state by partition. A key that moves loses its state and its join partner."
}

func (v planView) tooFewPartitions(p *plan.Proposal) string {
	d := v.Demand
	switch {
	case p.Choice == plan.Unchanged && d.Choice == plan.Unchanged:
		return fmt.Sprintf("Even with one consumer for each of its %s, the topic is overloaded.",
			units.Plural(d.Partitions, "partition"))
	case d.To > 0:
		return v.otherCount()
	case p.Choice == plan.ShareGroup:
		return "A share group has at most 1,000 consumers, and cannot relieve a partition that is written too fast."
	case d.MaxPartitions == plan.MaxPartitions || v.Need.Partitions > plan.MaxPartitions:
		return fmt.Sprintf("No count up to %s fits. Use faster consumers or several topics.",
			units.Plural(d.MaxPartitions, "partition"))
	}
	return fmt.Sprintf("No count up to %s fits. Use faster consumers or a finer key, or try --max-partitions %d.",
		units.Plural(d.MaxPartitions, "partition"), plan.MaxPartitions)
}
