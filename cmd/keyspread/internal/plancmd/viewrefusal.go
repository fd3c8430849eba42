package plancmd

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/steps"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/clientlib"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/wording"
)

// A refusal says why there is no plan, and what would give one.
type refusal struct{ planView }

func (r refusal) sentences() []string {
	switch {
	case r.best.Obstacle == plan.OtherClient: // No faster consumer or higher limit would change that.
		return words.NonEmpty([]string{r.cause(), r.otherChoice()})
	case r.best.Choice == plan.Quota:
		return []string{r.cause(), quotas(r).alternative()}
	}
	return words.NonEmpty([]string{r.cause(), r.finerKey(), r.lifted(), r.otherChoice()})
}

// cause names the constraint that rules out every plan.
func (r refusal) cause() string {
	p, d := r.best, r.Demand
	subject := "No plan"
	if d.Choice != "" {
		subject = "No plan with " + reports.ChoiceNoun(d.Choice)
	}
	rate := r.rate(r.Need.Rate)
	if r.hasHorizon() {
		rate = fmt.Sprintf("the %s expected %s", rate, r.horizon())
	}
	tooSlowToRecover := func(p *plan.Proposal) bool { return recoversTooSlowly(p) && (d.Choice == "" || d.Choice == p.Choice) }
	switch {
	case p.Choice == plan.Quota && (p.Obstacle != plan.TooSlow || p.Quotas.HeldBack() != nil):
		return words.Paragraph(fmt.Sprintf("%s handles %s.", subject, rate), quotas(r).obstacle())
	case p.Obstacle == plan.TooSlow:
		return words.Paragraph(fmt.Sprintf("%s keeps the p99 latency safely below %s.", subject, units.FormatSeconds(d.LatencyP99Seconds)), r.latency())
	case p.Obstacle == plan.OtherClient:
		return r.cannotRun(p.Choice)
	case r.Binding != nil && r.Binding.Limit == plan.PartitionLimit && p.Obstacle == plan.KeyTooLarge:
		return r.oversizedKey()
	case r.Binding != nil && !r.moves() && !(r.Binding.Limit == plan.CountLimit && r.keysMustStay()):
		return fmt.Sprintf("%s handles %s with %s.", subject, rate, r.bindingLimit())
	case p.Obstacle == plan.KeyTooLarge:
		return r.oversizedKey()
	case r.keysMustStay() || r.moves():
		return words.Paragraph(fmt.Sprintf("%s handles %s on this topic without moving keys.", subject, rate), r.whyKeysMustStay())
	case groups(r).withheldAbove() > 0:
		return fmt.Sprintf("%s handles %s on %s.", subject, rate, units.Plural(groups(r).withheldAbove(), "partition"))
	case slices.ContainsFunc(r.Plans, tooSlowToRecover):
		return fmt.Sprintf("%s handles %s. The consumers would keep up, but could not clear a backlog in time.", subject, rate)
	case d.Choice != "":
		return fmt.Sprintf("%s handles %s.", subject, rate)
	}
	return fmt.Sprintf("%s handles %s, even if any one limit is lifted. Raise several limits at once, or use several topics.", subject, rate)
}

// recoversTooSlowly reports whether a plan keeps up with the traffic, but is ruled out by the time that a backlog would take.
func recoversTooSlowly(p *plan.Proposal) bool {
	return p.Obstacle == plan.Overloaded && p.DecidedBy == plan.RecoveryLimit && p.Utilisation <= 1
}

func (r refusal) oversizedKey() string {
	k := r.Oversized
	list := []string{"No option both keeps up and keeps every key in order."}
	if k.Limit == plan.PartitionLimit {
		list = append(list, fmt.Sprintf("%s alone sends more %s than the %s that one partition accepts.", wording.Capitalise(keyNames(k.HotKey)),
			r.when(), r.partitionRate()))
	} else {
		list = append(list, fmt.Sprintf("%s sends %s %s, and one %s can process only %s.", wording.Capitalise(keyNames(k.HotKey)),
			r.roughRate(k.Rate), r.when(), r.worker(), r.rate(r.Demand.ConsumerRate)))
	}
	if r.keysMustStay() {
		list = append(list, r.whyKeysMustStay())
	}
	return words.Paragraph(list...)
}

// finerKey is the way out that costs nothing in the end.
func (r refusal) finerKey() string {
	switch {
	case r.best.Obstacle != plan.KeyTooLarge:
		return ""
	case finding.Has(r.Findings, finding.SuspectKey): // Its warning says what to do.
		return "That key is probably a mistake in the producers."
	case r.Oversized.Key.IsZero():
		return "Give these records distinct keys."
	case slices.ContainsFunc(options(r).rows(), canBeChosen):
		return "Choose a key that divides those records, or accept the cost of one of the options below."
	}
	return "Choose a key that divides those records."
}

// keysMustStay reports whether an option would fit if it were allowed to move keys.
func (r refusal) keysMustStay() bool {
	return slices.ContainsFunc(r.Plans, func(p *plan.Proposal) bool { return p.Obstacle == plan.KeysMustStay })
}

func (r refusal) whyKeysMustStay() string {
	streams := slices.ContainsFunc(r.All, func(g *steps.Group) bool { return g.Streams })
	if d := r.Demand; !d.Compacted && (streams || d.Consumer() == clientlib.KafkaStreams) {
		return words.Paragraph("Kafka Streams keeps its state by partition.", r.hint("If the application has no state or join, add --joined=false."))
	}
	return steps.WhyKeysMustStay(r.Demand.Compacted)
}

// bindingLimit names the limit of Advice.Binding.
func (r refusal) bindingLimit() string {
	switch d := r.Demand; r.Binding.Limit {
	case plan.MaxThreadsLimit:
		return "at most " + units.Plural(d.MaxThreads, "thread") + " per consumer"
	case plan.MaxConsumersLimit:
		return "at most " + units.Plural(d.MaxConsumers, "consumer")
	case plan.MaxPartitionsLimit:
		return "at most " + units.Plural(d.MaxPartitions, "partition")
	case plan.CountLimit:
		return "the proposed " + units.Plural(d.To, "partition")
	case plan.RecoveryLimit:
		return "enough spare capacity to recover from an outage in time"
	}
	return "a write limit of " + r.partitionRate() + " per partition"
}

// lifted gives the plan that only one limit rules out.
func (r refusal) lifted() string {
	if r.Binding == nil {
		return ""
	}
	p := r.Binding.Plan
	if r.moves() {
		return fmt.Sprintf("Move to a new topic with %s, of which the busiest would run at %s. For that, you must copy the records, "+
			"and stop the producers once.", sizeOf(p), r.utilisation(p.Utilisation))
	}
	flag := alternatives(r).liftingFlag()
	if r.Binding.Limit == plan.PartitionLimit {
		return words.Paragraph(fmt.Sprintf("There is a plan if the brokers sustain %s of writes per partition.",
			r.Binding.Demand.PartitionRate.InWords()), r.hint("To see it, use %s.", flag))
	}
	list := []string{fmt.Sprintf("Without that limit, the plan%s would be %s.", r.forHorizon(), planWords(p))}
	if r.grows(p) {
		list = append(list, "Adding partitions cannot be undone.")
	}
	return words.Paragraph(append(list, r.hint("For that plan, use %s.", flag))...)
}

// forHorizon follows the words "the plan". It is empty without growth.
func (r refusal) forHorizon() string {
	if !r.hasHorizon() {
		return ""
	}
	return " for the peak " + r.horizon()
}

// otherChoice names a feasible plan, if only the user's choice has none.
func (r refusal) otherChoice() string {
	p := r.Cheapest(func(p *plan.Proposal) bool { return p.Feasible })
	switch {
	case p == nil:
		return ""
	case r.forReview:
		return words.Paragraph(append([]string{"Another option would work."}, answer(r).changes(p)...)...)
	}
	return fmt.Sprintf("For a plan that works, use --choice %s instead.", p.Choice)
}

// clientsTooSlow reports whether the clients and the network leave no consumer enough of the latency target.
func (r refusal) clientsTooSlow() bool {
	clients := r.Need.IdleP99Seconds
	return r.best.Obstacle == plan.TooSlow && clients > r.Need.ProcessingP99Seconds && 2*clients > r.Demand.LatencyP99Seconds
}

// latency says which part of the latency misses the target.
func (r refusal) latency() string {
	const faster = "Use faster consumers, or relax the latency target."
	switch processing := r.Need.ProcessingP99Seconds; {
	case r.clientsTooSlow():
		k := sim.DefaultKafka(sim.Eager)
		return fmt.Sprintf("The clients and the network alone take %s, with an assumed linger.ms=%d and a network delay of "+
			"%s each way. Lower those, or relax the latency target.", units.FormatSeconds(r.Need.IdleP99Seconds),
			time.Duration(k.Linger).Milliseconds(), units.FormatSeconds(time.Duration(k.Delay).Seconds()))
	case 2*processing > r.Demand.LatencyP99Seconds:
		return words.Paragraph(fmt.Sprintf("The processing times alone have a p99 of %s.", units.FormatSeconds(processing)), faster)
	case r.Window != nil && r.Window.Replayed && r.Window.Seconds > 1:
		return words.Paragraph(faster, r.hint("To size the plan for short bursts, add --peak-window 1s."))
	}
	return faster
}

// cannotRun says whose library rules out an option, and which libraries would allow it.
func (r refusal) cannotRun(choice plan.Choice) string {
	if choice == plan.NoKey { // This depends on the partitioner, and not on its library.
		return fmt.Sprintf("Records without a key need a partitioner that spreads them, and that of %s does not.", r.Hashing.Client.Name)
	}
	side, name, flag := "producers", r.Hashing.Client.Name, "--client"
	if choice == plan.ShareGroup {
		side, name, flag = "consumers", r.Demand.ConsumerClient, "--consumer-client"
	}
	var able []string
	for _, l := range clientlib.All() {
		// The name of Streams is an alias here, and would only repeat Java.
		if client, _ := partition.Lookup(l.Name); client.Name == l.Name && choice.RunsOn(client, l) {
			able = append(able, flag+" "+l.Name)
		}
	}
	return words.Paragraph(fmt.Sprintf("The %s use %s, which does not support %s.", side, name, reports.ChoiceNoun(choice)),
		r.hint("If they use another library, or can switch, plan with %s.", strings.Join(able, " or ")))
}

// whyNoIsolation says why isolation cannot protect the other keys from one that is too large.
func (r refusal) whyNoIsolation() string {
	without := func(flags string) string { return r.hint("Try --choice isolated without %s.", flags) }
	switch cmp.Or(r.Oversized, new(plan.Oversized)).Isolation {
	case plan.MovesKeys:
		return "Isolation cannot protect the other keys, because they must stay on their partitions."
	case plan.NeedsSameCount:
		return words.Paragraph("Isolation protects the other keys only on today's partitions, because adding any would stop the producers.",
			without("--to"))
	case plan.NeedsConsumers:
		return words.Paragraph("To protect the other keys, isolation needs a consumer for each partition, or a separate topic.",
			without("--max-consumers"))
	case plan.NeedsSameCountAndConsumers:
		return words.Paragraph("To protect the other keys, isolation needs today's partitions, with a consumer for each.",
			without("--to and --max-consumers"))
	case plan.AboveWriteLimit:
		return fmt.Sprintf("Isolation cannot protect the other keys, because a key sends more than the %s that a partition accepts.",
			r.partitionRate())
	case plan.TooManyKeys:
		return "Isolation cannot protect the other keys, because too many keys would need a partition of their own."
	case plan.OthersTooBusy:
		return fmt.Sprintf("Isolation cannot protect the other keys, because their consumers would be above %s.", r.target())
	case plan.OthersTooSlow:
		return "Isolation cannot protect the other keys, because their simulated latency would be too high."
	}
	return ""
}
