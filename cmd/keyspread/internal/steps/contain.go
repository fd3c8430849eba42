package steps

import (
	"cmp"
	"fmt"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports"
)

// This file has the steps of a plan that contains an overload. A key that needs 20 consumers adds 19 hours of backlog in each
// hour, so these steps do not wait for a drain.

func (c Change) contains() bool { return c.To.Containment != nil }

// SkipsDrain reports whether keys move while their older records still wait behind an overload.
func (c Change) SkipsDrain() bool {
	return c.contains() && !c.IsNew() && (!c.To.KeepsOrder || c.SwitchesHashing())
}

// backlogTime is like drainTime, but is never empty.
func (c Change) backlogTime() string { return cmp.Or(c.drainTime(), "as long as the backlog lasts") }

// drainInstead is the alternative for a team that needs the order.
func (c Change) drainInstead() string {
	return fmt.Sprintf("Confirm that every group can take a moved key's old records after its new ones. If not, stop the "+
		"producers and wait until LAG is 0 before you deploy them. That drain takes %s.", c.backlogTime())
}

// raiseRetention leaves the value to the reader. The flood's age is unknown, and a guess could lower today's retention.
func (c Change) raiseRetention() reports.Step {
	arguments := fmt.Sprintf("--alter --entity-type topics --entity-name %s --add-config retention.ms=MILLISECONDS",
		words.ShellQuote(c.Topic))
	return reports.Step{
		Text: fmt.Sprintf("Raise the retention above the wait of the moved keys' old records, or those are lost. They wait %s "+
			"(calculated), and that grows until the producers have switched. Keep today's retention if that is longer. "+
			"Check retention.bytes and the disks too.", c.backlogTime()),
		Command: c.tool("kafka-configs.sh", arguments),
	}
}

// checkOthers takes the place of checkLag.
func (c Change) checkOthers() reports.Step {
	var overloaded []int
	for _, k := range c.To.Containment.Keys[:c.To.Containment.Lagging] {
		overloaded = append(overloaded, k.Partitions...)
	}
	text := fmt.Sprintf("Check that each partition has a consumer of its own, and that the lag falls and stays low on every "+
		"partition except %s. Then slow the flood down at its source.", words.List(overloaded, len(overloaded)))
	return reports.Step{Text: text, Command: c.describeGroups()}
}
