package views

import (
	"fmt"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports"
)

// springThreads keeps a team from taking the threads of a plan for the threads of a listener container.
const springThreads = "Spring's concurrency adds plain consumers, not these threads."

// splitGroup divides a group among the instances of an application, so that consumers = instances × each + rest. It
// does not round up, because another size has another assignment, which can put two hot partitions together.
func splitGroup(consumers int) (instances, each, rest int) {
	const most = 8 // More would save instances, but need larger machines, and each restart would stop more consumers.
	each = 1
	for n := 2; n <= most && n*n <= consumers; n++ {
		if consumers%n == 0 {
			each = n
		}
	}
	if each == 1 && consumers > most { // The size is odd, so the next smaller one can be divided.
		instances, each, _ = splitGroup(consumers - 1)
		return instances, each, 1
	}
	return consumers / each, each, 0
}

// withInstances adds to the step that runs plain consumers what they are in the team's library.
func (c change) withInstances(s reports.Step) reports.Step {
	if !c.Spring {
		s.Text += fmt.Sprintf(" Each consumer is %s.", c.settings().Member)
	}
	var rule, property string
	switch c.consumer {
	case partition.Java:
		rule, property = "In Spring Boot, the group is instances times concurrency", "spring.kafka.listener.concurrency"
	case partition.KafkaStreams:
		rule, property = "The group is instances times stream threads", "num.stream.threads"
	default:
		s.Text += " If a process has several, start a new process before you stop an old one."
		return s
	}
	instances, each, rest := splitGroup(c.to.Consumers)
	example := fmt.Sprintf("%s with %s=%d", units.Plural(instances, "instance"), property, each)
	if rest > 0 {
		example += fmt.Sprintf(", and another with %d", rest)
	}
	s.Text += fmt.Sprintf(" %s, such as %s.", rule, example)
	if each > 1 {
		s.Text += fmt.Sprintf(" The plan is not sized for %d consumers down at once, so start a new instance before you "+
			"stop an old one, and expect lag after a crash.", each)
	}
	return s
}

// springGroup is the short form of withInstances. It is empty unless the user has named Spring.
func (v planView) springGroup() string {
	p := startingPlan(v.best)
	switch {
	case !v.Site.Spring || !p.Feasible || p.Remedy() == plan.ShareGroup:
		return ""
	case p.Threads > 1:
		return springThreads
	}
	instances, each, rest := splitGroup(p.Consumers)
	text := fmt.Sprintf("In Spring, consumers are instances times concurrency, such as %d times %d", instances, each)
	if rest > 0 {
		text += fmt.Sprint(", and one instance with ", rest)
	}
	if each > 1 {
		text += fmt.Sprintf(" (a restart then stops %d)", each)
	}
	return text + "."
}

// batches names the alternative to very many handlers. It is usually empty.
func (v planView) batches() string {
	// Each handler tends to hold a connection, and this is twice what Postgres allows by default. A lower number would
	// suggest rewriting a handler for a group that is easy to run.
	const many = 200
	handlers := v.best.Consumers * v.best.Threads
	if !v.best.Feasible || handlers < many {
		return ""
	}
	return fmt.Sprintf("The plan runs %s at once; processing records in batches may need far fewer.",
		units.Plural(handlers, "handler"))
}
