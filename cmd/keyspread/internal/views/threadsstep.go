package views

import (
	"fmt"

	"github.com/keyspread/keyspread/reports"
)

// withThreads adds to the step that runs the consumers how they get their threads.
func (c change) withThreads(s reports.Step) reports.Step {
	threads := c.to.Threads
	if !c.today.Unordered {
		s.Text += " The threads must keep each key in order."
	}
	s.Text += fmt.Sprintf(" Commit only finished offsets. "+
		"In Go, set Config.Concurrency = %d in bench/consumer. In Java, use LINE's Decaton, which counts threads "+
		"per partition. Spring's concurrency adds consumers instead.", threads)
	// Decaton's partitions cannot lend each other threads, so the mean may be too few for the busiest.
	mean := (threads*c.to.Consumers + c.to.Partitions - 1) / c.to.Partitions
	s.Properties = append(s.Properties, fmt.Sprint("decaton.partition.concurrency=", max(mean, c.partitionThreads)))
	return s
}
