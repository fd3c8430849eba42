package views

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/lag"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports"
)

// A Site holds the names that the commands in the steps need.
type Site struct {
	Topic, Bootstrap string
	CommandConfig    string   // file of client properties; may be empty
	HasProperties    bool     // the user also gave properties with -X, which are never printed
	Groups           []string // all groups that read the topic; nil if they are unknown
	Spring           bool     // the user has said that the consumers use spring-kafka, whose library is Java

	// Switches means that the producers may not hash the planned key today, so that any key can move.
	Switches bool
	KeyField string // the planned key, if it is not the record's own

	PlanFile   string  // where the plan is, or will be, saved as JSON
	Stated     string  // this command with its measured throughput as a flag; empty if the user has stated that
	Save       string  // the command that writes PlanFile; empty if this run does
	LatestRate float64 // records per second in the last minute of a live topic; 0 if unknown, or with a stated rate
	SavedRate  bool    // the rate is that of an earlier plan, because the input has none
	Live       bool    // the input is the topic itself
	FieldFlags string  // the flags that select its records, keys and tenants, each after a space
}

// A change describes what is to be done to a topic, its producers and its consumers.
type change struct {
	Site
	client *partition.Client // of the producers
	// consumer is the library of the consumers. It is never nil, but may be outside the table.
	consumer *partition.Library
	// today has the partitions and consumers before the change, which are 0 for a new topic. It also has the settings
	// of such a topic.
	today plan.Demand
	// to is the state after the change. If it has no consumers, the group stays as it is.
	to       *plan.Proposal
	groups   Groups // of a live topic; to has the consumers of the planned one
	findings []finding.Finding
	// instead says how to do without the added partitions. It may be empty.
	instead string
	// drainEstimate is nil if the rates are unknown.
	drainEstimate *plan.Drain
	overloaded    bool // a consumer is above 100% today
	// later says when the group must grow further. It may be empty.
	later     string
	forReview bool // the reader does not run this command

	fleetLimit string // see planView.fleetLimit

	salts *ChosenSalts // nil unless the change brings salts that a stock partitioner can use
}

// procedure returns the steps of the best plan, or those to a new topic. It has none for any other refusal.
func (v planView) procedure() reports.Procedure { return v.stepsFor(false) }

func (v planView) stepsFor(review bool) reports.Procedure {
	switch {
	case v.moves():
		c := v.changeTo(v.Binding.Plan)
		c.instead = v.faster(false)
		c.forReview = review
		return c.newTopicProcedure()
	case !v.best.Feasible:
		return reports.Procedure{Steps: v.planAgain()}
	}
	c := v.changeTo(v.best)
	c.forReview = review
	if v.NeedsNames {
		return c.untilNamesAreKnown()
	}
	procedure := c.procedure()
	procedure.Steps = append(procedure.Steps, v.planAgain()...)
	return procedure
}

// hasSteps reports whether there is anything to carry out.
func (v planView) hasSteps() bool {
	return v.moves() || v.NeedsNames || v.best.Feasible && !v.changeTo(v.best).isEmpty()
}

func (v planView) changeTo(p *plan.Proposal) change {
	c := change{Site: v.Site, client: v.Hashing.Client, today: v.Demand, to: startingPlan(p), groups: v.Groups}
	c.drainEstimate = v.Drain
	c.later = v.laterGroup(p)
	c.consumer = cmp.Or(v.Demand.Consumer(), c.client.Library())
	c.findings = v.Findings
	c.fleetLimit = v.fleetLimit()
	c.instead = v.insteadOfGrowth(false)
	if p.Choice == plan.Salted {
		c.salts = v.Salts
	}
	if v.Today != nil {
		c.today.Consumers = v.Today.Consumers
		c.overloaded = v.Today.Utilisation > 1
	}
	return c
}

func (c change) isNew() bool  { return c.today.Partitions == 0 }
func (c change) grows() bool  { return !c.isNew() && c.to.Partitions > c.today.Partitions }
func (c change) routes() bool { return c.to.Choice.Routes() }

// shares reports whether a share group is to take the place of an ordinary one.
func (c change) shares() bool { return c.to.Choice == plan.ShareGroup && c.to.Keeps != plan.ShareGroup }

// deployed returns the remedy of an earlier plan that is in force today, or "".
func (c change) deployed() plan.Choice { return cmp.Or(c.today.Base, new(plan.Deployment)).Remedy }

// removesRouting reports whether producers that have a routing go back to their stock partitioner.
func (c change) removesRouting() bool { return c.deployed().Routes() && !c.to.Remedy().Routes() }

func (c change) switches() bool {
	return c.Switches && !c.isNew() && !c.dropsKey() || c.removesRouting()
}

func (c change) dropsKey() bool { return c.to.Choice == plan.NoKey }

// reroutes reports whether the routing moves a key that is to keep its order.
func (c change) reroutes() bool {
	// Keys that the deployed plan has placed move back, even if the new plan only salts.
	releasesKeys := c.routes() && c.today.Base != nil && c.today.Base.Routing.MovesOrderedKeys()
	return c.switches() || releasesKeys || len(saltedKeys(c.to)) < len(c.to.HotKeys) || len(c.to.Pools) > 1
}

// pauses reports whether the topic must be drained. A moved key could otherwise overtake its own older records.
func (c change) pauses() bool {
	return !c.isNew() && c.needsOrder() && (c.reroutes() || c.grows())
}

func (c change) needsOrder() bool {
	return !c.today.Unordered && !c.to.Remedy().IgnoresOrder() && !c.client.IgnoresKey()
}

func (c change) changesGroup() bool {
	return c.to.Consumers > 0 && (c.isNew() || c.shares() || c.to.Threads > max(1, c.today.Threads) ||
		c.to.Consumers != c.today.Consumers) ||
		c.groups.growing() != nil
}

func (c change) isEmpty() bool {
	return !c.changesGroup() && !c.grows() && !c.routes() && !c.switches() && !c.dropsKey() &&
		c.to.Poll == nil && !c.groups.needsRepair()
}

// hint returns advice about a flag, which a review leaves out.
func (c change) hint(text string) string {
	if c.forReview {
		return ""
	}
	return text
}

// runsEarly reports whether the new group shortens the drain, with threads or with more consumers that have work.
func (c change) runsEarly() bool {
	fillsGroup := c.today.Consumers < min(c.to.Consumers, c.today.Partitions)
	return c.pauses() && (c.to.Threads > 1 || fillsGroup)
}

// procedure puts the steps in a safe order. Partitions cannot be removed, so every precondition comes before they are
// added. The partitioner comes after them, because it uses the stock hash while the count differs from its plan.
func (c change) procedure() reports.Procedure {
	if c.isEmpty() {
		text := "The topic, its producers and the size of the group need no change."
		return reports.Procedure{Steps: []reports.Step{{Action: "verify", Text: words.Join(" ", text, c.later)}}}
	}
	// The assignor matters wherever the load of partitions changes and consumers share them.
	runs := c.changesGroup() || (c.grows() || c.routes()) && c.sharesPartitions()
	// The group of a new topic, and a share group, get their poll settings in the step that starts them.
	limitsPolls := c.to.Poll != nil && !c.isNew() && c.to.Remedy() != plan.ShareGroup

	var steps []reports.Step
	add := func(needed bool, action string, step func() reports.Step) {
		if needed {
			s := step()
			s.Action = action
			steps = append(steps, s)
		}
	}
	add(c.confirmConsumers().Text != "", "confirm-consumers", c.confirmConsumers)
	add(c.routes() && c.Save != "", "save-plan", c.savePlan)
	add(c.salts != nil, "strip-salts", c.stripSalts)
	add(c.routes(), "prepare-producers", c.prepareProducers)
	add(c.groups.needsRepair(), "repair-consumers", c.repairConsumers)
	add(c.isNew(), "create-topic", c.createTopic)
	add(c.grows(), "check-offsets", c.checkOffsets)
	add(c.grows() || limitsPolls, "configure-consumers", c.configureConsumers)
	add(c.runsEarly(), "run-consumers", c.runConsumers)
	add(c.pauses(), "pause-producers", c.pauseProducers)
	add(c.pauses(), "drain", c.drain)
	add(c.grows(), "add-partitions", c.addPartitions)
	add(c.switches(), "switch-producers", c.switchProducers)
	add(c.routes(), "deploy-partitioner", c.deployPartitioner)
	add(c.dropsKey(), "drop-key", c.dropKey)
	add(c.shares() && !c.isNew(), "export-offsets", c.exportOffsets)
	add(c.shares() && !c.isNew(), "import-offsets", c.importOffsets)
	add(runs && !c.runsEarly(), "run-consumers", c.runConsumers)
	add(c.pauses(), "resume-producers", c.resumeProducers)
	// Only a live input says where a record has its tenant.
	hasFile := c.PlanFile != "" && (c.Save == "" || c.routes())
	add(hasFile && !c.shares() && (c.Live || c.to.Pools == nil), "check-plan", c.checkPlan)
	add(true, "verify", c.checkLag)
	steps[len(steps)-1].Text = words.Join(" ", steps[len(steps)-1].Text, c.later)
	if c.HasProperties {
		steps[0].Text += " (The commands leave out your -X properties. Put them in a file for --command-config.)"
	}
	return reports.Procedure{Steps: steps, Undo: c.undo()}
}

func (c change) sharesPartitions() bool {
	return c.to.Consumers > 1 && c.to.Consumers < c.to.Partitions && c.to.Remedy() != plan.ShareGroup
}

func (s Site) configFlag() string {
	if s.CommandConfig == "" {
		return ""
	}
	return " --command-config " + words.ShellQuote(s.CommandConfig)
}

// tool returns a call of one of Kafka's scripts.
func (s Site) tool(name, arguments string) string {
	return fmt.Sprintf("%s --bootstrap-server %s%s %s", name, words.ShellQuote(s.Bootstrap), s.configFlag(), arguments)
}

func (s Site) describeGroups() string {
	arguments := "--describe"
	for _, group := range s.Groups {
		arguments += " --group " + words.ShellQuote(group)
	}
	if len(s.Groups) == 0 {
		arguments += " --all-groups"
	}
	return s.tool("kafka-consumer-groups.sh", arguments)
}

// shareGroup names the share group. It cannot have the ID of a consumer group.
func (s Site) shareGroup() string { return s.Topic + "-share" }

func (c change) topicCommand(verb string) string {
	arguments := fmt.Sprintf("--%s --topic %s --partitions %d", verb, words.ShellQuote(c.Topic), c.to.Partitions)
	return c.tool("kafka-topics.sh", arguments)
}

func (c change) savePlan() reports.Step {
	text := "Save the plan for the producers."
	if c.Live {
		text += fmt.Sprintf(" This reads the topic again, so check that the file has %s.",
			units.Plural(c.to.Partitions, "partition"))
	}
	return reports.Step{Text: text, Command: c.Save}
}

func (c change) growsUnderStreams() bool { return c.grows() && c.consumer == partition.KafkaStreams }

func (c change) confirmConsumers() reports.Step {
	var instead, confirm, shared, state string
	if c.growsUnderStreams() && !c.today.Joined && !c.today.Compacted {
		state = "If the application has state, stop here: after the topic has grown, it would not start again, because " +
			"its changelog topics keep today's partition count."
	}
	if c.instead != "" {
		instead = fmt.Sprintf("First try to %s. If that works, stop here.", c.instead)
	}
	if finding.Has(c.findings, lag.ParallelPartitions) {
		confirm = fmt.Sprintf("Confirm that a consumer processes one record at a time. If not, stop here%s.",
			c.hint(", and plan with --processing-time"))
	}
	if f, found := finding.Find(c.findings, finding.SharedLimit); found && f.Partitions == 0 {
		shared = words.SharedLimitCheck(f) + " If there is such a limit, stop here."
	}
	return reports.Step{Text: words.Join(" ", instead, confirm, shared, state)}
}

func (c change) dropKey() reports.Step {
	return reports.Step{Text: "Let every producer send a null key. An empty key is not null. " +
		"If consumers read the key, first move it to a header or into the value."}
}

func (c change) repairConsumers() reports.Step {
	return reports.Step{Text: "Repair the group as its diagnosis says, and check that the lag falls.", Command: c.describeGroups()}
}

func (c change) createTopic() reports.Step {
	command := fmt.Sprintf("%s --replication-factor %d", c.topicCommand("create"), c.today.Replication)
	if c.today.RetentionSeconds > 0 {
		command += fmt.Sprintf(" --config retention.ms=%.0f", 1000*c.today.RetentionSeconds)
	}
	if c.today.Compacted {
		command += " --config cleanup.policy=compact"
	}
	text := "Create the topic."
	if !c.client.Default && c.client.Option != "" && c.to.Remedy() == "" {
		text += fmt.Sprintf(" Its producers must partition as %s does, whose setting is %s.", c.client.Name, c.client.Option)
	}
	if c.Live {
		text += " It needs a name that is not in use" + c.hint(", which you can give with --topic") + "."
	}
	return reports.Step{Text: text, Command: command}
}

func (c change) checkOffsets() reports.Step {
	return reports.Step{
		Text: "Check that every group of the topic has a CURRENT-OFFSET for every partition with records. " +
			"Otherwise wait until it commits, because the next step would replay that partition.",
		Command: c.describeGroups(),
	}
}

func (c change) configureConsumers() reports.Step {
	s := reports.Step{Text: "Restart the consumers with these settings."}
	library := c.settings()
	var settings []string
	if c.grows() {
		s.Text = "Restart the consumers of every group, so that they find new partitions soon and skip nothing."
		settings = []string{library.Earliest, library.FastDiscovery}
	}
	if c.to.Remedy() != plan.ShareGroup {
		settings = append(settings, words.PollSettings(library, false, c.to.Poll)...)
	}
	if c.to.Keeps == plan.ShareGroup {
		s.Text = "Let the share group start new partitions at their beginning, with this command. Its members reject " +
			"the following settings, so restart only the consumers of any other group with them."
		s.Command = c.tool("kafka-configs.sh", "--alter --entity-type groups --entity-name "+
			words.ShellQuote(c.shareGroup())+" --add-config share.auto.offset.reset=earliest")
	}
	return c.withSettings(s, settings...)
}

func (c change) runConsumers() reports.Step {
	if c.to.Remedy() == plan.ShareGroup {
		return c.runShareGroup()
	}
	sizes := []string{groupOf(c.to)}
	if len(c.groups.others()) > 0 {
		sizes[0] += " in group " + c.groups.planned().Name
	}
	for _, g := range c.groups.growing() {
		sizes = append(sizes, fmt.Sprintf("%d in %s", g.Consumers, g.Name))
	}
	s := reports.Step{Text: fmt.Sprintf("Run %s.", strings.Join(sizes, ", and "))}
	if c.runsEarly() && c.to.Consumers > c.today.Partitions {
		s.Text += fmt.Sprintf(" Until the topic grows, only %d have work.", c.today.Partitions)
	}
	if c.to.Consumers > 1 && c.to.Threads <= 1 {
		s = c.withInstances(s)
	}
	if c.sharesPartitions() {
		s.Text += fmt.Sprintf(" The plan assumes the %s assignor.", c.today.Assignor)
	}
	if c.isNew() {
		library := c.settings()
		s = c.withSettings(s, append([]string{library.Earliest}, words.PollSettings(library, false, c.to.Poll)...)...)
	}
	if c.to.Threads > 1 {
		s = c.withThreads(s)
	}
	return s
}

func (c change) runShareGroup() reports.Step {
	const defaultMaxSize = 200
	text := fmt.Sprintf("Run %s (%s, Kafka 4.2 or later)", groupOf(c.to), c.consumer.Share.API)
	switch {
	case c.isNew():
		text += ". It starts at the end of the topic, so let it fetch before any producer starts."
	case c.shares():
		text += " in place of today's group."
	default:
		text += "."
	}
	if c.to.Consumers > defaultMaxSize {
		text += fmt.Sprintf(" The brokers need group.share.max.size=%d.", c.to.Consumers)
	}
	group := fmt.Sprintf(c.consumer.Share.SetGroup, c.shareGroup())
	properties := append([]string{group}, words.PollSettings(c.consumer, true, c.to.Poll)...)
	return reports.Step{Text: text, Properties: properties}
}

// drain waits for more than a lag of 0, because automatic commits can run ahead of the handler. On a real broker, a
// Java consumer with group.protocol=consumer showed a lag of 0 with 229 records of its last poll still to process.
func (c change) drain() reports.Step {
	text := "Wait until LAG is 0 in every group (with transactions, it can stay at 1), and then until the consumers " +
		"are idle, because they can commit records before they have processed them. A moved key could otherwise " +
		"overtake its older records."
	return reports.Step{Text: text, Command: c.describeGroups()}
}

func (c change) addPartitions() reports.Step {
	return reports.Step{
		Text:    "Add the partitions, unless the topic is compacted or joined. This cannot be undone.",
		Command: c.topicCommand("alter"),
	}
}

// removeInterceptor belongs wherever Java producers give up overflow.
const removeInterceptor = "Remove PlanInterceptor together with the partitioner, or the producers do not start."

func (c change) switchProducers() reports.Step {
	text := "Remove any routing or custom partitioner from the producers."
	if c.deployed() == plan.Overflow && c.client.Library() == partition.Java {
		text += " " + removeInterceptor
	}
	if c.KeyField != "" {
		text += fmt.Sprintf(" Make %s the key of their records.", c.KeyField)
	}
	if !c.routes() {
		text = words.Join(" ", text, fmt.Sprintf("They must hash keys as the %s client does.", c.client.Name), c.dropOldSalts())
	}
	return reports.Step{Text: text}
}

func (c change) resumeProducers() reports.Step {
	text := "Start the producers."
	if c.grows() {
		text += fmt.Sprintf(" Restart any that were only paused, or they reorder records by hashing to %s %s.",
			units.Plural(c.today.Partitions, "partition"), c.untilRefresh())
	}
	return reports.Step{Text: text}
}

func (c change) checkLag() reports.Step {
	text := "Check that the lag falls and stays low."
	if !c.pauses() { // A pause leaves no lag.
		text = words.Join(" ", text, c.recovery())
	}
	switch {
	case c.to.Remedy() == plan.ShareGroup:
		arguments := "--describe --group " + words.ShellQuote(c.shareGroup())
		return reports.Step{Text: text, Command: c.tool("kafka-share-groups.sh", arguments)}
	case c.isNew():
		text = "Once the producers run, check that the lag stays low."
	}
	return reports.Step{Text: text, Command: c.describeGroups()}
}

func (c change) checkPlan() reports.Step {
	url := words.ShellQuote("kafka://" + c.Bootstrap + "/" + c.Topic)
	return reports.Step{
		Text:    "After some minutes of traffic, check that the producers follow the plan, and that it still fits.",
		Command: fmt.Sprintf("keyspread check %s %s%s%s", words.ShellQuote(c.PlanFile), url, c.FieldFlags, c.configFlag()),
	}
}

func (c change) undo() string {
	var parts []string
	add := func(needed bool, text string) {
		if needed {
			parts = append(parts, text)
		}
	}
	add(c.isNew(), "Partitions can be added later, but never removed.")
	add(c.grows(), "Partitions cannot be removed. Use "+c.settings().Latest+" only when every new partition has "+
		"a committed offset.")
	add(c.dropsKey(), "You can send the key again at any time. Its order holds once the backlog is gone.")
	add(c.reroutes() && c.needsOrder(), "Going back to the old routing moves keys, so "+
		"stop the producers and drain every group first.")
	add(c.routes() && !(c.reroutes() && c.needsOrder()), "You can go back one producer at a time.")
	add(c.salts != nil, "With salts, change the producers back first. The consumers must strip the salts for as long as "+
		"the topic holds salted records.")
	add(c.to.Choice == plan.Overflow && c.usesJar(), removeInterceptor)
	if !c.isNew() {
		add(c.shares(), "To return to the old group, stop the producers, drain the share group, and reset the old "+
			"group's offsets to the latest.")
		add(!c.shares() && c.changesGroup(), "You can return to today's consumers at any time.")
	}
	add(parts == nil, "You can restore the settings at any time.")
	return strings.Join(parts, " ")
}
