package plancmd

import (
	"fmt"
	"math"
	"time"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/lag"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/partition/assignor"
)

// alternatives are the ways that the planner does not rank, because only the team knows whether they are open to it: to let
// bursts wait, to make the consumers faster, or to lift a limit. All of them can be undone.
type alternatives struct{ planView }

// text is the fact "Or".
func (a alternatives) text() string {
	p := a.best
	switch {
	case !p.Feasible && (p.Obstacle == plan.OtherClient || p.Choice == plan.Quota):
		return ""
	case !p.Feasible && p.Obstacle == plan.TooSlow:
		return a.waitInstead()
	case !p.Feasible:
		return words.Paragraph(a.faster(), a.withMoreConsumers(), a.waitInstead())
	case a.grows(p) && answer(a).whatWouldDo(p) != "":
		return a.waitInstead()
	case a.grows(p):
		return words.Paragraph(a.insteadOfGrowth(), a.waitInstead())
	case p.Choice.Routes():
		return words.Paragraph(a.otherGroup(), a.waitInstead())
	}
	return a.otherGroup()
}

// otherAssignor names the smaller group that a guaranteed assignment allows.
func (a alternatives) otherAssignor() string {
	other := a.OtherAssignor
	if other == nil {
		return ""
	}
	var pauses string
	if a.Demand.Assignor == assignor.CooperativeSticky {
		pauses = "But all consumers then pause in each rebalance."
	}
	p := &plan.Proposal{Partitions: other.Partitions, Consumers: other.Consumers, Threads: a.best.Threads}
	size := groupOf(p)
	if p.Partitions != a.best.Partitions {
		size = sizeOf(p)
	}
	return words.Paragraph(fmt.Sprintf("The %s assignor always puts the same partitions together. With it, the plan needs only %s, of which "+
		"the busiest runs at %s %s.", other.Assignor, size, a.utilisation(other.Utilisation), a.when()),
		pauses, a.hint("For that plan, add --assignor %s.", other.Assignor))
}

// insteadOfGrowth says how to avoid added partitions, or a move to a new topic.
func (a alternatives) insteadOfGrowth() string {
	switch b := a.Binding; {
	case !a.moves() && !(a.best.Feasible && a.grows(a.best)):
		return ""
	case b == nil || a.moves():
		return a.faster()
	case b.Limit == plan.MaxThreadsLimit:
		return words.Paragraph(fmt.Sprintf("Keep today's partitions, and run %s.", groupOf(b.Plan)), routingOf(b.Plan),
			a.hint("For that plan, add %s.", a.liftingFlag()))
	}
	return words.Paragraph(fmt.Sprintf("Keep today's partitions, if the brokers sustain %s of writes per partition.", a.Binding.Demand.PartitionRate.InWords()),
		a.hint("For that plan, add %s.", a.liftingFlag()))
}

// otherGroup names faster consumers, or a smaller group, for a plan that adds no partitions.
func (a alternatives) otherGroup() string {
	switch p, live := a.best, a.Planned(); {
	case p.LetsBurstsWait():
	case p.Headroom.FewestConsumers > 0 && live != nil && live.Status != lag.KeepsUp: // An incident is no time to scale down.
	case p.Headroom.FewestConsumers > 0:
		return fmt.Sprintf("Scale down to %s, which would also be enough.",
			groupOf(&plan.Proposal{Consumers: p.Headroom.FewestConsumers, Threads: p.Threads}))
	case a.Faster != nil && (a.Faster.Threads == 0 || a.Faster.Threads > a.Demand.MaxThreads):
		return a.faster()
	}
	return ""
}

// faster says how fast today's consumers must become to need no other change.
func (a alternatives) faster() string {
	text := a.speedUp()
	if text == "" || !a.hasHorizon() {
		return text
	}
	return words.Paragraph(text, fmt.Sprintf("That is for the traffic %s.", a.horizon()))
}

func (a alternatives) speedUp() string {
	f, d := a.Faster, a.Demand
	if f == nil && a.Today == nil && a.Oversized != nil && a.Oversized.Limit == plan.ConsumerLimit {
		return fmt.Sprintf("Process each record %s as fast.", times(a.Oversized.Utilisation/a.limit()))
	}
	if f == nil {
		return ""
	}
	size := sizeOf(&plan.Proposal{Partitions: a.Today.Partitions, Consumers: a.Today.Consumers, Threads: a.Today.Threads})
	threaded := fmt.Sprintf("Keep today's partitions, and run %s.", groupOf(&plan.Proposal{Consumers: f.Consumers, Threads: f.Threads}))
	switch {
	case f.Threads > d.MaxThreads && d.To == 0 && d.LatencyP99Seconds == 0: // These flags ask what Faster has answered.
		return words.Paragraph(threaded, a.hint("For that plan, add --choice threads --max-threads %d --max-consumers %d.", f.Threads, f.Consumers))
	case f.Threads > 0:
		return threaded
	case a.threadsToday() > 1 && f.KeyUtilisation > a.limit() && times(f.KeyUtilisation/a.limit()) == times(f.Factor):
		// Only the largest key sets the factor, so further threads would gain nothing.
		return fmt.Sprintf("Keep %s, and process each record %s as fast.", size, times(f.Factor))
	case d.PerThread && f.KeyUtilisation > a.limit() && d.MaxThreads > a.threadsToday() && d.LatencyP99Seconds == 0:
		// Threads can do the rest, so only the largest key sets the factor.
		return fmt.Sprintf("To reach %s with every key in order, process each record %s as fast, and add threads to the consumers.",
			a.target(), times(f.KeyUtilisation/a.limit()))
	case !plan.Threads.RunsOn(a.Hashing.Client, d.Consumer()): // A stream thread takes one record at a time.
		return fmt.Sprintf("Keep %s, and process each record %s as fast.", size, times(f.Factor))
	case f.KeyUtilisation > a.limit() || d.PerThread: // One key cannot use several threads, or the user has limited them.
		return fmt.Sprintf("Keep %s, and make each consumer %s as fast, with batches or a quicker handler.", size, times(f.Factor))
	}
	return fmt.Sprintf("Keep %s, and make each consumer %s as fast, with threads or batches.", size, times(f.Factor))
}

// withMoreConsumers gives the lower factor that a larger group needs, if its throughput was only measured.
func (a alternatives) withMoreConsumers() string {
	p := a.Find(plan.Consumers)
	applies := a.Demand.LimitsCount() && a.Faster != nil && a.Demand.LatencyP99Seconds == 0 // The factor is only for the target.
	if !applies || p.Utilisation <= a.limit() || p.Utilisation >= a.Today.Utilisation {
		return ""
	}
	return fmt.Sprintf("With %s, each must be %s as fast.", groupOf(p), times(p.Utilisation/a.limit()))
}

// waitInstead names the latency target under which today's setup could stay.
func (a alternatives) waitInstead() string {
	today, d := a.Find(plan.Today), a.Demand
	wantsMore := d.OutageSeconds > 0 || d.Choice != "" || d.To > 0 || a.hasOldKey()
	if today.Wait == nil || today.Wait.MeanUtilisation > a.limit() || today.Written() > d.Utilisation || wantsMore {
		return ""
	}
	// Few teams would wait for hours, so only a step that cannot be undone is worth a line about that.
	if today.Wait.LongestSeconds > time.Hour.Seconds() && !a.grows(a.best) {
		return ""
	}
	const margin = 1.25 // The planner wants 10% of room in each of several runs.
	seconds := margin * today.Wait.LongestSeconds
	if !a.Window.Replayed { // No shorter target could be confirmed.
		seconds = max(seconds, a.Window.Seconds)
	}
	target := time.Duration(math.Ceil(seconds/60)) * time.Minute
	if target.Seconds() <= d.LatencyP99Seconds { // Something other than the target rules today out.
		return ""
	}
	return words.Paragraph(fmt.Sprintf("Nothing has to change if the records of a burst may wait up to %s.", units.FormatSeconds(today.Wait.LongestSeconds)),
		a.hint("To accept that, add --latency-p99 %v.", units.Duration(target)))
}

// liftingFlag returns the flag and the value that give the plan of Advice.Binding.
func (a alternatives) liftingFlag() string {
	d := a.Binding.Demand
	switch a.Binding.Limit {
	case plan.MaxThreadsLimit:
		return fmt.Sprint("--max-threads ", d.MaxThreads)
	case plan.MaxConsumersLimit:
		return fmt.Sprint("--max-consumers ", d.MaxConsumers)
	case plan.MaxPartitionsLimit:
		return fmt.Sprint("--max-partitions ", d.MaxPartitions)
	case plan.CountLimit:
		return fmt.Sprint("--to ", d.To)
	case plan.RecoveryLimit:
		return fmt.Sprintf("--recover %v/%v", units.Duration(d.OutageSeconds*1e9), units.Duration(d.DrainSeconds*1e9))
	}
	return "--partition-rate " + d.PartitionRate.String()
}

// times formats a factor. It rounds up to two digits, because a smaller factor would not be enough.
func times(factor float64) string { return units.FormatNumber(units.RoundUp(factor, 2)) + " times" }
