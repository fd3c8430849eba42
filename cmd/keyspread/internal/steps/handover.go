package steps

import (
	"fmt"
	"math"
	"time"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/partition/clientlib"
	"github.com/keyspread/keyspread/reports/document"
)

// This file has the steps that hand records over: across a pause, to a share group, and to a new topic.

// drainTime is an adverbial for how long the consumers take to finish once the producers have stopped. It is empty if
// the rates are unknown.
func (c Change) drainTime() string {
	switch measured := c.measuredDrain(); {
	case c.Drain == nil:
		return ""
	case measured > 0 && (c.Drain.SecondsPerHour > 0 || !c.runsEarly()):
		return aboutSeconds(c.Drain.Seconds+measured) + " at today's lag"
	case c.Drain.SecondsPerHour == 0: // The pause can wait until any backlog is gone.
		return aboutSeconds(c.Drain.Seconds)
	}
	return aboutSeconds(c.Drain.SecondsPerHour) + " for each hour of peak traffic"
}

// measuredDrain returns the time in which every group clears its measured lag, or 0 if that is unknown.
func (c Change) measuredDrain() float64 {
	others, known := c.LiveGroups.drainSeconds()
	if s := c.To.Switch; known && s != nil && s.Backlog == metrics.MeasuredLag {
		return max(others, s.BacklogSeconds)
	}
	return 0
}

// lagAfterwards is a clause on how long the lag outlasts the change. It is empty unless the plan starts from an overload.
func (c Change) lagAfterwards() string {
	switch s := c.To.Switch; {
	case s == nil || c.IsEmpty() || s.RecoverySeconds != nil && *s.RecoverySeconds == 0:
	case s.PerHour && c.To.LetsBurstsWait(): // Its peak does not last for an hour.
	case s.PerHour:
		return "the lag " + RecoveryOf(s)
	case s.Backlog == metrics.MeasuredLag && c.Overloaded:
		return "today's lag " + RecoveryOf(s)
	}
	return ""
}

// recovery is lagAfterwards as a sentence.
func (c Change) recovery() string {
	switch text := c.lagAfterwards(); {
	case text == "":
		return ""
	case c.Pauses():
		return "Without a pause, " + text + "."
	default:
		return "After the change, " + text + "."
	}
}

// RecoveryOf is a predicate for the lag after a switch, such as "takes about 3.4 h to clear for each hour of overload".
func RecoveryOf(s *metrics.Switch) string {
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

// Interruption is a clause on how long the producers must stop or, if they need not, how long the lag outlasts the
// change. It may be empty.
func (c Change) Interruption() string {
	switch {
	case c.SkipsDrain():
		return "a drain instead would stop the producers for " + c.backlogTime()
	case c.contains():
		return ""
	case !c.Pauses():
		return c.lagAfterwards()
	}
	text := "producers stop for " + c.backlogTime() + ", plus their restart"
	if c.Overloaded && c.runsEarly() { // Today's group would need a longer pause.
		text += ", if the larger group runs first"
	}
	return text
}

// Risk is a clause on what the added partitions do to order without the steps. It is empty if they do nothing to it.
func (c Change) Risk() string {
	r := c.To.AtRisk
	if r == nil || !c.Pauses() {
		return ""
	}
	records := func(n int64) string { return units.Plural(int64(units.Round(float64(n), 2)), "record") }
	text := "moved keys can be reordered for up to " + words.InWords(time.Duration(r.RefreshSeconds)*time.Second)
	if clientlib.Of(c.Client).Known() {
		text += " (the default metadata refresh)"
	} else {
		text += " (if the producers refresh their metadata as Java's do)"
	}
	if backlog := r.Seconds - r.RefreshSeconds; backlog >= 1 {
		text += " plus " + aboutSeconds(backlog) + " for the backlog"
	}
	if r.Records > 0 {
		text += ", in which they can send " + records(r.Records)
	}
	switch {
	case r.SecondsPerHour > 0:
		text += "; each hour of overload adds " + aboutSeconds(r.SecondsPerHour)
	case r.WaitingRecords > 0:
		text += "; the backlog already holds " + records(r.WaitingRecords) + " of theirs"
	case c.To.Switch == nil:
		text += "; any backlog adds to that"
	}
	return text
}

func (c Change) pauseProducers() document.Step {
	const rest = "The pause lasts until every producer has restarted."
	switch d := c.Drain; {
	case d == nil:
		return document.Step{Text: "When the lag is low, stop every producer. The drain takes the LAG of the busiest " +
			"consumer, divided by its throughput. " + rest}
	case d.SecondsPerHour == 0:
		return document.Step{Text: fmt.Sprintf("Wait until the lag is low, and stop every producer. The drain takes "+
			"%s (calculated). %s", c.drainTime(), words.Join(" ", rest, c.recovery()))}
	}
	return document.Step{Text: fmt.Sprintf("Stop every producer, at a quiet time if you can. The consumers fall behind "+
		"at the peak, so the drain takes %s (calculated). %s", c.drainTime(), words.Join(" ", rest, c.recovery()))}
}

// groupID names the group that the plan is for, or is a placeholder if the input has not shown any.
func (c Change) groupID() string {
	if g := c.LiveGroups.Planned(); g != nil {
		return g.Name
	}
	return "GROUP"
}

func (c Change) groupArgument() string { return "--group " + words.ShellQuote(c.groupID()) }

// exportOffsets and importOffsets start a share group where today's group has stopped, so that the producers can go
// on. By itself, a share group would start at the end of the topic, and skip the backlog.
func (c Change) exportOffsets() document.Step {
	arguments := fmt.Sprintf("--reset-offsets --to-current --dry-run --export %s --topic %s > offsets.csv",
		c.groupArgument(), words.ShellQuote(c.Topic))
	return document.Step{
		Text: "Wait until today's group has a CURRENT-OFFSET for every partition with records, or the share group would " +
			"skip that partition. Then shut down the consumers, so that they commit, and save their offsets.",
		Command: c.tool("kafka-consumer-groups.sh", arguments),
	}
}

func (c Change) importOffsets() document.Step {
	arguments := "--reset-offsets --from-file offsets.csv --execute --group " + words.ShellQuote(c.shareGroup())
	return document.Step{
		Text:    "Give those offsets to the share group, which would otherwise skip the backlog.",
		Command: c.tool("kafka-share-groups.sh", arguments),
	}
}

// NewTopicProcedure replaces a topic whose keys must stay on their partitions by a larger one.
//
// The records are copied while the producers run, so the pause is no longer than for added partitions. Every group
// finishes the old topic, and then starts at the end of the new one, so that it handles each record once.
func (c Change) NewTopicProcedure() document.Procedure {
	next := c
	next.Topic = c.Topic + "-v2"
	next.Live = false
	next.Today.Partitions = 0

	var steps []document.Step
	add := func(needed bool, action string, s document.Step) {
		if needed {
			s.Action = action
			steps = append(steps, s)
		}
	}
	create := next.createTopic()
	create.Text = "Create a new topic. Add any other settings of the old one to this command, and copy its ACLs."
	add(c.doubts() != nil, "confirm", document.Step{Text: words.Join(" ", c.doubts()...)})
	add(true, "create-topic", create)
	add(true, "copy-records", document.Step{Text: fmt.Sprintf("Start a job that copies %s to %s, from the beginning and "+
		"in order, with tombstones, headers and timestamps. Its producer must hash the keys as the %s client does. "+
		"MirrorMaker does not, because it keeps the partition numbers.", c.Topic, next.Topic, c.Client.Name)})
	groups, takeOver := "each group", fmt.Sprintf("Subscribe the consumers to %s.", next.Topic)
	if c.Today.Joined {
		groups = "each group that has no such state"
		takeOver = fmt.Sprintf("Give the new application the real outputs, and subscribe any other consumers to %s.", next.Topic)
	}
	add(c.Today.Joined, "rebuild-state", document.Step{Text: "Move every topic that is joined with this one in the same " +
		"way, to the same count. State that is kept by partition must be rebuilt. So start a new application beside the " +
		"old one, with another group ID (application.id in Kafka Streams). It reads the new topics from the beginning, " +
		"and writes to scratch topics, with its other effects turned off. Wait until it has caught up."})
	add(true, "pause-producers", c.pauseProducers())
	add(true, "drain", document.Step{
		Text: "Wait until LAG is 0 for the copy and in every group, and until the consumers are idle. Then shut down " +
			"the copy and all consumers.",
		Command: c.tool("kafka-consumer-groups.sh", "--describe --all-groups"),
	})
	add(true, "set-offsets", document.Step{
		Text: "Start " + groups + " at the end of the new topic, because it has already processed the copied records.",
		Command: c.tool("kafka-consumer-groups.sh", fmt.Sprintf("--reset-offsets --to-latest --execute %s --topic %s",
			c.groupArgument(), words.ShellQuote(next.Topic))),
	})
	run := document.Step{Text: "Run the consumers."}
	if c.To.Consumers > 0 {
		// Unlike the group of any other new topic, this one must not start at the beginning if it has no offsets.
		next.Today.Partitions = c.To.Partitions
		run = next.runConsumers()
		if poll := words.PollSettings(c.settings(), false, c.To.Poll); poll != nil && c.To.Remedy() != plan.ShareGroup {
			run = c.withSettings(run, poll...)
		}
	}
	run.Text = words.Join(" ", takeOver, run.Text)
	add(true, "run-consumers", run)
	add(true, "resume-producers", document.Step{Text: fmt.Sprintf("Start the producers, writing to %s.", next.Topic)})
	add(true, "verify", c.checkLag())
	undo := fmt.Sprintf("Until the producers write to %s, you can return to %s, which is unchanged. After that, going "+
		"back is another move.", next.Topic, c.Topic)
	return document.Procedure{Steps: steps, Undo: undo}
}
