package steps

import (
	"fmt"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/partition/clientlib"
	"github.com/keyspread/keyspread/reports/document"
)

// SpringThreads keeps a team from taking the threads of a plan for the threads of a listener container.
const SpringThreads = "Spring's concurrency adds plain consumers, not these threads."

// SplitGroup divides a group among the instances of an application, so that consumers = instances × each + rest. It
// does not round up, because another size has another assignment, which can put two hot partitions together.
func SplitGroup(consumers int) (instances, each, rest int) {
	const most = 8 // More would save instances, but need larger machines, and each restart would stop more consumers.
	each = 1
	for n := 2; n <= most && n*n <= consumers; n++ {
		if consumers%n == 0 {
			each = n
		}
	}
	if each == 1 && consumers > most { // The size is odd, so the next smaller one can be divided.
		instances, each, _ = SplitGroup(consumers - 1)
		return instances, each, 1
	}
	return consumers / each, each, 0
}

// withInstances adds to the step that runs plain consumers what they are in the team's library.
func (c Change) withInstances(s document.Step) document.Step {
	if !c.Spring {
		s.Text += fmt.Sprintf(" Each consumer is %s.", c.settings().Member)
	}
	var rule, property string
	switch c.Consumer {
	case clientlib.Java:
		rule = "In Spring Boot, the number of consumers is the number of instances times their concurrency."
		property = "spring.kafka.listener.concurrency"
	case clientlib.KafkaStreams:
		rule = "The number of consumers is the number of instances times their stream threads."
		property = "num.stream.threads"
	default:
		s.Text += " If a process has several consumers, start a new process before you stop an old one."
		return s
	}
	instances, each, rest := SplitGroup(c.To.Consumers)
	example := fmt.Sprintf("For example, run %s with %s=%d.", units.Plural(instances, "instance"), property, each)
	if rest > 0 {
		example = fmt.Sprintf("For example, run %d instances with %s=%d, and another with %d.", instances, property, each, rest)
	}
	s.Text = words.Paragraph(s.Text, rule, example)
	if each > 1 {
		s.Text += fmt.Sprintf(" The plan is not sized for %d consumers down at once, so start a new instance before you "+
			"stop an old one, and expect lag after a crash.", each)
	}
	return s
}
