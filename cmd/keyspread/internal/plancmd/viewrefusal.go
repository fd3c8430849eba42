package plancmd

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/steps"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/clientlib"
)

// This file has the sentences that say why there is no plan, and what would give one.

// refusal explains why the first plan is not feasible, and names the ways out.
func (v planView) refusal() []string {
	if v.best.Obstacle == plan.OtherClient { // No faster consumer or higher limit would change that.
		return []string{v.whyNoPlan(), v.permissions()}
	}
	if v.best.Choice == plan.Quota {
		return []string{v.whyNoQuotas(), v.withoutQuotas()}
	}
	var first words.Clauses
	if k := v.Oversized; v.best.Obstacle == plan.KeyTooLarge && v.suspectKey() == "" {
		first.Add(k.Key.IsZero(), "give these records distinct keys")
		first.Add(!k.Key.IsZero(), "use a finer key")
	}
	faster := v.faster()
	first.Add(faster != "" && v.best.Obstacle != plan.TooSlow, "%s", faster)
	var preferred, lift, lasting string
	if first != nil {
		preferred = first.Either()
	}
	if v.moves() {
		lift = fmt.Sprintf("move to a new topic with %s, of which the busiest would run at %s", sizeOf(v.Binding.Plan),
			v.utilisation(v.Binding.Plan.Utilisation))
	} else if b := v.Binding; b != nil {
		lift = fmt.Sprintf("use %s for %s", v.liftingFlag(), sizeOf(b.Plan))
		if v.grows(b.Plan) {
			lasting = "added partitions cannot be removed"
		}
	}
	ways := words.Join(" ", orElse(preferred, lift, lasting), v.moreConsumers(), v.waitInstead())
	return []string{v.suspectKey(), words.Join(" ", v.whyNoPlan(), ways), v.isolationOffer(), v.permissions()}
}

func sizeOf(p *plan.Proposal) string {
	return units.Plural(p.Partitions, "partition") + " and " + steps.GroupOf(p)
}

// whyNoPlan names the constraint that causes a refusal.
func (v planView) whyNoPlan() string {
	p, d := v.best, v.Demand
	noPlan := "No plan"
	if d.Choice != "" {
		noPlan += " with --choice " + string(d.Choice)
	}
	noPlanFits := fmt.Sprintf("%s fits %s", noPlan, v.designRate())
	switch {
	case p.Choice == plan.Quota:
		return v.whyNoQuotas()
	case p.Obstacle == plan.TooSlow:
		return v.tooSlow(noPlan)
	case p.Obstacle == plan.OtherClient:
		return v.cannotRun(p.Choice)
	case v.Binding != nil && v.Binding.Limit == plan.PartitionLimit && p.Obstacle == plan.KeyTooLarge:
		return v.oversizedKey()
	case v.Binding != nil && !v.moves() && !(v.Binding.Limit == plan.CountLimit && v.keysMustStay()):
		return fmt.Sprintf("%s within %s.", noPlanFits, v.bindingLimit())
	case p.Obstacle == plan.KeyTooLarge:
		return v.oversizedKey()
	case v.keysMustStay() || v.moves():
		return fmt.Sprintf("%s without moving keys. %s", noPlanFits, v.whyKeysMustStay())
	case v.withheldAbove() > 0:
		return fmt.Sprintf("%s on %s.", noPlanFits, units.Plural(v.withheldAbove(), "partition"))
	case slices.ContainsFunc(v.Plans, func(p *plan.Proposal) bool { return recoversTooSlowly(p) && (d.Choice == "" || d.Choice == p.Choice) }):
		return noPlanFits + ". The consumers would keep up, but could not clear a backlog in time; see keyspread guide plan."
	case d.Choice != "":
		return noPlanFits + "."
	}
	return noPlanFits + ", even if any one limit is lifted. Raise several limits at once, or use several topics."
}

// keysMustStay reports whether a remedy would fit if it were allowed to move keys.
func (v planView) keysMustStay() bool {
	return slices.ContainsFunc(v.Plans, func(p *plan.Proposal) bool { return p.Obstacle == plan.KeysMustStay })
}

// bindingLimit names the limit of v.Binding as the user would state it.
func (v planView) bindingLimit() string {
	d := v.Demand
	return map[plan.Limit]string{
		plan.MaxThreadsLimit:    fmt.Sprint("--max-threads ", d.MaxThreads),
		plan.MaxConsumersLimit:  fmt.Sprint("--max-consumers ", d.MaxConsumers),
		plan.MaxPartitionsLimit: fmt.Sprint("--max-partitions ", d.MaxPartitions),
		plan.CountLimit:         fmt.Sprint("--to ", d.To),
		plan.PartitionLimit:     "the write limit of " + v.partitionRate() + " per partition",
		plan.RecoveryLimit:      "the utilisation of " + units.FormatLimit(v.limit()) + " that --recover allows",
	}[v.Binding.Limit]
}

// clientsTooSlow reports whether the clients and the network leave no consumer enough of the latency target.
func (v planView) clientsTooSlow() bool {
	clients := v.Need.IdleP99Seconds
	return v.best.Obstacle == plan.TooSlow && clients > v.Need.ProcessingP99Seconds && 2*clients > v.Demand.LatencyP99Seconds
}

// tooSlow says which part of the latency misses the target.
func (v planView) tooSlow(noPlan string) string {
	target := v.Demand.LatencyP99Seconds
	text := fmt.Sprintf("%s keeps the p99 latency safely below %s.", noPlan, units.FormatSeconds(target))
	switch processing := v.Need.ProcessingP99Seconds; {
	case v.clientsTooSlow():
		k := sim.DefaultKafka(sim.Eager)
		return fmt.Sprintf("%s The clients and the network alone take %s, with an assumed linger.ms=%d and a network delay of "+
			"%s each way. Lower those, or raise --latency-p99.", text, units.FormatSeconds(v.Need.IdleP99Seconds),
			time.Duration(k.Linger).Milliseconds(), units.FormatSeconds(time.Duration(k.Delay).Seconds()))
	case 2*processing > target:
		return fmt.Sprintf("%s The processing times alone have a p99 of %s. Use faster consumers, or raise "+
			"--latency-p99.", text, units.FormatSeconds(processing))
	case v.Window != nil && v.Window.Replayed && v.Window.Seconds > 1:
		return text + " Plan for short bursts with --peak-window 1s, use faster consumers, or raise --latency-p99."
	}
	return text + " Use faster consumers, or raise --latency-p99."
}

// permissions names the flags that would allow one of the other plans. It may be empty.
func (v planView) permissions() string {
	if p := v.cheapest(func(p *plan.Proposal) bool { return p.Feasible }); p != nil {
		return fmt.Sprintf("For a plan that fits, use --choice %s instead.", p.Choice)
	}
	var ways []string
	hotKeys := v.reorderingWayOut()
	allKeys := v.cheapest(func(p *plan.Proposal) bool { return p.Obstacle == plan.BreaksOrder && p.Choice.IgnoresOrder() })
	permit := func(condition string, p *plan.Proposal) {
		if v.Demand.Choice != "" {
			ways = append(ways, fmt.Sprintf("If %s, use --choice %s.", condition, p.Choice))
		} else {
			ways = append(ways, fmt.Sprintf("If %s, add %s.", condition, orderFlag(p.Choice)))
		}
	}
	switch {
	case hotKeys != nil && hotKeys.Remedy() == plan.Overflow:
		permit("any key may lose its order in an overload", hotKeys)
		if salted := v.Find(plan.Salted); salted != nil && salted.Obstacle == plan.BreaksOrder {
			ways = append(ways, "If only hot keys may, use --choice salted.")
		}
	case hotKeys != nil:
		permit("hot keys may lose their order", hotKeys)
	}
	if allKeys != nil && v.suspectKey() == "" {
		permit("no key needs its order", allKeys)
	}
	return strings.Join(ways, " ")
}

// orderFlag returns the flag that allows a remedy to reorder records.
func orderFlag(c plan.Choice) string {
	if c.IgnoresOrder() {
		return "--ordered-by none"
	}
	return "--allow-reorder"
}

// cheapest returns the cheapest of the plans that match, or nil.
func (v planView) cheapest(matches func(*plan.Proposal) bool) (best *plan.Proposal) {
	for _, p := range v.Plans {
		if matches(p) && (best == nil || p.Cost < best.Cost) {
			best = p
		}
	}
	return best
}

func (v planView) oversizedKey() string {
	k := v.Oversized
	unit, limit := v.worker(), v.limit()
	if k.Limit == plan.PartitionLimit {
		unit, limit = "partition", v.Demand.Utilisation
	}
	text := fmt.Sprintf("%s alone needs %s of a %s, so no plan keeps its order.",
		words.Capitalise(keyNames(k.HotKey)), units.FormatUtilisation(k.Utilisation, limit), unit+v.afterGrowth())
	if v.keysMustStay() {
		text += " " + v.whyKeysMustStay()
	}
	return text
}

// oversizedWait says what an oversized key does to a topic that stays as it is. It may be empty.
func (v planView) oversizedWait() string {
	k := v.Oversized
	if k == nil || k.Limit != plan.ConsumerLimit || k.WaitSeconds == 0 || v.best.Feasible || v.Today == nil {
		return ""
	}
	wait := fmt.Sprintf("Without a change, after %s at its peak of %s, the key's records would wait %s",
		units.FormatSeconds(k.PeakSeconds), v.rate(k.Rate), units.FormatSeconds(k.WaitSeconds))
	if share := v.Find(plan.Today).DelayedKeyShare; share != nil && *share > 0 {
		wait += fmt.Sprintf(", and %s of the other keys are delayed", units.FormatPercent(*share))
	}
	return wait + "."
}

func (v planView) whyKeysMustStay() string {
	streams := slices.ContainsFunc(v.All, func(g *steps.Group) bool { return g.Streams })
	if d := v.Demand; !d.Compacted && (streams || d.Consumer() == clientlib.KafkaStreams) {
		return "Kafka Streams keeps its state by partition. If the application has no state or join, add --joined=false."
	}
	return steps.WhyKeysMustStay(v.Demand.Compacted)
}

// cannotRun says whose library rules out a remedy, and which libraries would allow it.
func (v planView) cannotRun(choice plan.Choice) string {
	if choice == plan.NoKey { // This depends on the partitioner, and not on its library.
		return fmt.Sprintf("The remedy no-key needs a partitioner that spreads null keys, and %s does not.",
			v.Hashing.Client.Name)
	}
	side, name, flag := "producers", v.Hashing.Client.Name, "--client"
	if choice == plan.ShareGroup {
		side, name, flag = "consumers", v.Demand.ConsumerClient, "--consumer-client"
	}
	var able []string
	for _, l := range clientlib.All() {
		// The name of Streams is an alias here, and would only repeat Java.
		if client, _ := partition.Lookup(l.Name); client.Name == l.Name && choice.RunsOn(client, l) {
			able = append(able, flag+" "+l.Name)
		}
	}
	return fmt.Sprintf("The %s use %s, which cannot run the remedy %s. If they use another library, or can switch, "+
		"plan with %s.", side, name, choice, strings.Join(able, " or "))
}
