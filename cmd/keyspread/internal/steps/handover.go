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
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/document"
	"github.com/keyspread/keyspread/reports/wording"
)

// This file has the steps that hand records over: across a pause, to a share group, and to a new topic.

// drainTime says how long the consumers take to finish once the producers have stopped.
func (c Change) drainTime() string {
	switch measured := c.measuredDrain(); {
	case c.Drain == nil:
		return "The time to finish the backlog is the LAG of the busiest consumer, divided by its throughput."
	case measured > 0 && (c.Drain.SecondsPerHour > 0 || !c.runsEarly()):
		return fmt.Sprintf("At today's lag, the consumers need about %s to finish the backlog.", roughly(c.Drain.Seconds+measured))
	case c.Drain.SecondsPerHour == 0: // The pause can wait until any backlog is gone.
		return fmt.Sprintf("If the lag is low, the consumers need about %s to finish the backlog.", roughly(c.Drain.Seconds))
	}
	return fmt.Sprintf("Each hour of peak traffic leaves a backlog that the consumers need about %s to finish.",
		roughly(c.Drain.SecondsPerHour))
}

// measuredDrain returns the time in which every group clears its measured lag, or 0 if that is unknown.
func (c Change) measuredDrain() float64 {
	others, known := c.LiveGroups.drainSeconds()
	if s := c.To.Switch; known && s != nil && s.Backlog == metrics.MeasuredLag {
		return max(others, s.BacklogSeconds)
	}
	return 0
}

// Recovery says how long the lag outlasts the change if the producers keep running. It is empty unless the change starts
// from an overload.
func (c Change) Recovery() string {
	switch s := c.To.Switch; {
	case s == nil || c.IsEmpty() || c.contains() || s.RecoverySeconds != nil && *s.RecoverySeconds == 0:
	case s.PerHour && c.To.LetsBurstsWait(): // Its peak does not last for an hour.
	case s.PerHour, s.Backlog == metrics.MeasuredLag && c.Overloaded:
		return CatchUp(s)
	}
	return ""
}

// CatchUp says how long the lag takes to clear after a change, while the producers keep running.
func CatchUp(s *metrics.Switch) string {
	switch {
	case s.RecoverySeconds == nil:
		return "While the producers run at the peak rate, the lag never clears."
	case s.PerHour:
		return fmt.Sprintf("Each hour of today's overload leaves a backlog that takes about %s to clear after the change, with the producers running.",
			roughly(*s.RecoverySeconds))
	}
	return fmt.Sprintf("While the producers run, today's lag takes about %s to clear.", roughly(*s.RecoverySeconds))
}

// roughly formats an estimated time with two digits.
func roughly(seconds float64) string { return units.FormatSeconds(units.Round(math.Ceil(seconds), 2)) }

// Downtime says, in whole sentences, how long the producers must stop to keep every key in order. It is empty if no order
// is at stake.
func (c Change) Downtime() string {
	switch {
	case c.SkipsDrain():
		return words.Paragraph("To keep the order, the producers would have to stop until the backlog is done.", c.drainTime())
	case !c.Pauses():
		return ""
	}
	text := "To keep the order, the producers must stop until the backlog is done, and then restart."
	if c.Drain != nil {
		text = words.Paragraph(text, c.drainTime())
	}
	if c.Overloaded && c.runsEarly() { // Today's group would need a longer pause.
		text = words.Paragraph(text, "That assumes that the larger group is already running.")
	}
	return text
}

// Reordering says, in whole sentences, what added partitions do to order if the producers keep running. It is empty if they
// do nothing to it.
func (c Change) Reordering() string {
	r := c.To.AtRisk
	if r == nil || !c.Pauses() {
		return ""
	}
	records := func(n int64) string { return units.Plural(int64(units.Round(float64(n), 2)), "record") }
	refresh := wording.InWords(time.Duration(r.RefreshSeconds) * time.Second)
	list := []string{fmt.Sprintf("If the producers keep running, the moved keys can be reordered for up to %s, until every "+
		"client has refreshed its metadata.", refresh)}
	if !clientlib.Of(c.Client).Known() {
		list = append(list, "That assumes that the producers refresh it as often as the Java client does.")
	}
	if backlog := r.Seconds - r.RefreshSeconds; backlog >= 1 {
		list = append(list, fmt.Sprintf("The backlog adds about %s.", roughly(backlog)))
	}
	if r.Records > 0 {
		list = append(list, fmt.Sprintf("In that time, those keys can send %s.", records(r.Records)))
	}
	switch {
	case r.SecondsPerHour > 0:
		list = append(list, fmt.Sprintf("Each hour of overload makes that time about %s longer.", roughly(r.SecondsPerHour)))
	case r.WaitingRecords > 0:
		list = append(list, fmt.Sprintf("The backlog already holds %s of those keys.", records(r.WaitingRecords)))
	case c.To.Switch == nil:
		list = append(list, "Any backlog adds to that time.")
	}
	return words.Paragraph(list...)
}

func (c Change) pauseProducers() document.Step {
	stop := "Wait until the lag is low, and stop every producer."
	if c.Drain != nil && c.Drain.SecondsPerHour > 0 {
		stop = "Stop every producer, at a quiet time if you can, because the consumers fall behind at the peak."
	}
	return document.Step{Text: words.Paragraph(stop, c.drainTime(), "The pause lasts until every producer has restarted.")}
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
	add(c.doubts() != nil, "confirm", document.Step{Text: words.Paragraph(c.doubts()...)})
	add(true, "create-topic", create)
	add(true, "copy-records", document.Step{Text: fmt.Sprintf("Start a job that copies %s to %s, from the beginning and "+
		"in order, with tombstones, headers and timestamps. Its producer must hash the keys with %s. "+
		"MirrorMaker does not, because it keeps the partition numbers.", c.Topic, next.Topic, reports.Partitioner(c.Client.Name))})
	skipCopies := "Start each group at the end of the new topic, because it has already processed the copied records."
	takeOver := fmt.Sprintf("Subscribe the consumers to %s.", next.Topic)
	if c.Today.Joined {
		skipCopies = "Start each group that has no such state at the end of the new topic, because it has already processed " +
			"the copied records."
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
		Text: skipCopies,
		Command: c.tool("kafka-consumer-groups.sh", fmt.Sprintf("--reset-offsets --to-latest --execute %s --topic %s",
			c.groupArgument(), words.ShellQuote(next.Topic))),
	})
	add(c.configuresShareGroup(), "configure-share-group", next.configureShareGroup())
	run := document.Step{Text: "Run the consumers."}
	if c.To.Consumers > 0 {
		// Unlike the group of any other new topic, this one must not start at the beginning if it has no offsets.
		next.Today.Partitions = c.To.Partitions
		run = next.runConsumers()
		if poll := words.PollSettings(c.settings(), false, c.To.Poll); poll != nil && c.To.Remedy() != plan.ShareGroup {
			run = c.withSettings(run, poll...)
		}
	}
	run.Text = words.Paragraph(takeOver, run.Text)
	add(true, "run-consumers", run)
	add(true, "resume-producers", document.Step{Text: fmt.Sprintf("Start the producers, writing to %s.", next.Topic)})
	add(true, "verify", c.checkLag())
	undo := fmt.Sprintf("Until the producers write to %s, you can return to %s, which is unchanged. After that, going "+
		"back is another move.", next.Topic, c.Topic)
	return document.Procedure{Steps: c.withRemarks(steps), Undo: undo}
}
