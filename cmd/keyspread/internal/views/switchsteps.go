package views

import (
	"cmp"
	"fmt"
	"math"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports"
)

// This file has the steps that hand records over: across a pause, to a share group, and to a new topic.

// drainTime is an adverbial for how long the consumers take to finish once the producers have stopped. It is empty if
// the rates are unknown.
func (c change) drainTime() string {
	switch measured := c.measuredDrain(); {
	case c.drainEstimate == nil:
		return ""
	case c.drainEstimate.SecondsPerHour == 0: // The pause can wait until any backlog is gone.
		return aboutSeconds(c.drainEstimate.Seconds)
	case measured > 0:
		return aboutSeconds(c.drainEstimate.Seconds+measured) + " at today's lag"
	}
	return aboutSeconds(c.drainEstimate.SecondsPerHour) + " for each hour of peak traffic"
}

// measuredDrain returns the time in which every group clears its measured lag, or 0 if that is unknown.
func (c change) measuredDrain() float64 {
	others, known := c.groups.drainSeconds()
	if s := c.to.Switch; known && s != nil && s.Backlog == metrics.MeasuredLag {
		return max(others, s.PauseSeconds)
	}
	return 0
}

// recovery is a sentence on how long the lag outlasts the change. It is empty unless the plan starts from an overload.
func (c change) recovery() string {
	s := c.to.Switch
	if s == nil || c.isEmpty() || !s.PerHour && !(s.Backlog == metrics.MeasuredLag && c.overloaded) {
		return ""
	}
	text := "today's lag " + recoveryOf(s)
	if s.PerHour {
		text = "the lag " + recoveryOf(s)
	}
	if c.pauses() {
		return "Without a pause, " + text + "."
	}
	return "After the change, " + text + "."
}

// recoveryOf is a predicate for the lag after a switch, such as "takes about 3.4 h to clear for each hour of overload".
func recoveryOf(s *metrics.Switch) string {
	switch {
	case s.RecoverySeconds == nil:
		return "never clears at the peak"
	case s.PerHour:
		return "takes " + aboutSeconds(*s.RecoverySeconds) + " to clear for each hour of overload"
	}
	return "takes " + aboutSeconds(*s.RecoverySeconds) + " to clear"
}

func aboutSeconds(seconds float64) string {
	return "about " + units.FormatSeconds(units.Round(math.Ceil(seconds), 2))
}

// pauseLength is a sentence. The caller has checked that the producers must stop.
func (c change) pauseLength() string {
	if c.drainTime() == "" {
		return "The producers must stop once, until the backlog is cleared."
	}
	if perHour := c.drainEstimate.SecondsPerHour; perHour > 0 && c.measuredDrain() == 0 {
		return fmt.Sprintf("Switch outside the peak: each hour of it adds %s to the producers' pause.", aboutSeconds(perHour))
	}
	return fmt.Sprintf("The producers must stop for %s, plus their restart.", c.drainTime())
}

func (c change) pauseProducers() reports.Step {
	const rest = "The pause also includes the time that you take until the producers run again."
	switch d := c.drainEstimate; {
	case d == nil:
		return reports.Step{Text: "When the lag is low, stop every producer. The drain takes the LAG of the busiest " +
			"consumer, divided by its throughput. " + rest}
	case d.SecondsPerHour == 0:
		return reports.Step{Text: fmt.Sprintf("Wait until the lag is low, and stop every producer. The drain then takes "+
			"%s (calculated). %s", c.drainTime(), words.Join(" ", rest, c.recovery()))}
	}
	return reports.Step{Text: fmt.Sprintf("Stop every producer, at a quiet time if you can. The consumers fall behind "+
		"at the peak, so the drain takes %s (calculated). %s", c.drainTime(), words.Join(" ", rest, c.recovery()))}
}

// groupID names the group that the plan is for, or is a placeholder if the input has not shown any.
func (c change) groupID() string {
	if g := c.groups.planned(); g != nil {
		return g.Name
	}
	return "GROUP"
}

func (c change) groupArgument() string { return "--group " + words.ShellQuote(c.groupID()) }

// exportOffsets and importOffsets start a share group where today's group has stopped, so that the producers can go
// on. By itself, a share group would start at the end of the topic, and skip the backlog.
func (c change) exportOffsets() reports.Step {
	arguments := fmt.Sprintf("--reset-offsets --to-current --dry-run --export %s --topic %s > offsets.csv",
		c.groupArgument(), words.ShellQuote(c.Topic))
	return reports.Step{
		Text: "Wait until today's group has a CURRENT-OFFSET for every partition with records, or the share group would " +
			"skip that partition. Then shut down the consumers, so that they commit, and save their offsets.",
		Command: c.tool("kafka-consumer-groups.sh", arguments),
	}
}

func (c change) importOffsets() reports.Step {
	arguments := "--reset-offsets --from-file offsets.csv --execute --group " + words.ShellQuote(c.shareGroup())
	return reports.Step{
		Text: "Give those offsets to the share group, which would otherwise skip the backlog. This needs the tools of " +
			"Kafka 4.4. With older ones, stop the producers instead, and let today's group finish first.",
		Command: c.tool("kafka-share-groups.sh", arguments),
	}
}

// moves reports whether the only plan is a new topic, because today's cannot grow.
func (v planView) moves() bool {
	return !v.best.Feasible && v.Binding != nil && v.Binding.Limit == plan.KeysLimit
}

// newTopicProcedure replaces a topic whose keys must stay on their partitions by a larger one.
//
// The records are copied while the producers run, so the pause is no longer than for added partitions. Every group
// finishes the old topic, and then starts at the end of the new one, so that it handles each record once.
func (c change) newTopicProcedure() reports.Procedure {
	next := c
	next.Topic = c.Topic + "-v2"
	next.Live = false
	next.today.Partitions = 0

	var steps []reports.Step
	add := func(needed bool, action string, s reports.Step) {
		if needed {
			s.Action = action
			steps = append(steps, s)
		}
	}
	create := next.createTopic()
	create.Text = "Create a new topic. Add any other settings of the old one to this command, and copy its ACLs."
	add(c.instead != "", "confirm-consumers", c.confirmConsumers())
	add(true, "create-topic", create)
	add(true, "copy-records", reports.Step{Text: fmt.Sprintf("Start a job that copies %s to %s, from the beginning and "+
		"in order, with tombstones, headers and timestamps. Its producer must hash the keys as the %s client does. "+
		"MirrorMaker does not, because it keeps the partition numbers.", c.Topic, next.Topic, c.client.Name)})
	groups, takeOver := "each group", fmt.Sprintf("Subscribe the consumers to %s.", next.Topic)
	if c.today.Joined {
		groups = "each group that has no such state"
		takeOver = fmt.Sprintf("Give the new application the real outputs, and subscribe any other consumers to %s.", next.Topic)
	}
	add(c.today.Joined, "rebuild-state", reports.Step{Text: "Move every topic that is joined with this one in the same " +
		"way, to the same count. State that is kept by partition must be rebuilt. So start a new application beside the " +
		"old one, with another group ID (application.id in Kafka Streams). It reads the new topics from the beginning, " +
		"and writes to scratch topics, with its other effects turned off. Wait until it has caught up."})
	add(true, "pause-producers", c.pauseProducers())
	add(true, "drain", reports.Step{
		Text: "Wait until LAG is 0 for the copy and in every group, and until the consumers are idle. Then shut down " +
			"the copy and all consumers.",
		Command: c.tool("kafka-consumer-groups.sh", "--describe --all-groups"),
	})
	add(true, "set-offsets", reports.Step{
		Text: "Start " + groups + " at the end of the new topic, because it has already processed the copied records.",
		Command: c.tool("kafka-consumer-groups.sh", fmt.Sprintf("--reset-offsets --to-latest --execute %s --topic %s",
			c.groupArgument(), words.ShellQuote(next.Topic))),
	})
	run := reports.Step{Text: "Run the consumers."}
	if c.to.Consumers > 0 {
		// Unlike the group of any other new topic, this one must not start at the beginning if it has no offsets.
		next.today.Partitions = c.to.Partitions
		run = next.runConsumers()
		if poll := words.PollSettings(c.settings(), false, c.to.Poll); poll != nil {
			run = c.withSettings(run, poll...)
		}
	}
	run.Text = words.Join(" ", takeOver, run.Text)
	add(true, "run-consumers", run)
	add(true, "resume-producers", reports.Step{Text: fmt.Sprintf("Start the producers, writing to %s.", next.Topic)})
	add(true, "verify", c.checkLag())
	undo := fmt.Sprintf("Until the producers write to %s, you can return to %s, which is unchanged. After that, going "+
		"back is another move.", next.Topic, c.Topic)
	return reports.Procedure{Steps: steps, Undo: undo}
}

// startingPlan returns a plan with the group for today's rate.
func startingPlan(p *plan.Proposal) *plan.Proposal {
	first := *p
	first.Consumers = cmp.Or(p.ConsumersToday, p.Consumers)
	return &first
}

// laterGroup says when the group of startingPlan must grow. It is empty if the plan has only one size.
func (v planView) laterGroup(p *plan.Proposal) string {
	if p.ConsumersToday == 0 {
		return ""
	}
	return fmt.Sprintf("When the rate reaches %s, add consumers, up to %d at the horizon.",
		v.rate(units.Round(p.Headroom.TodayRate, 3)), p.Consumers)
}

// canWait says that only growth makes a change necessary. It is usually empty.
func (v planView) canWait() string {
	today := v.Find(plan.Today)
	if today.Headroom == nil || v.changeTo(v.best).isEmpty() || today.Poll != nil || v.Demand.LatencyP99Seconds > 0 {
		return ""
	}
	if rate := today.Headroom.Rate; v.Demand.Rate < rate && rate < v.Need.Rate {
		return fmt.Sprintf("Without any change, the topic stays within the limit up to %s.", v.rate(units.Round(rate, 3)))
	}
	return ""
}
