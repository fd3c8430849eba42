package steps

import (
	"fmt"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/partition/clientlib"
	"github.com/keyspread/keyspread/reports/document"
)

// prepareProducers says what the team must build. It comes before every step that cannot be undone.
func (c Change) prepareProducers() document.Step {
	var how string
	switch library := clientlib.Of(c.Client); {
	case len(c.To.Pools) == 1: // The plan has only quotas.
	case library == clientlib.FranzGo && c.To.Pools != nil:
		how = "Use deploy.Load, and deploy.NewClient with Options.Tenant."
	case library == clientlib.FranzGo:
		how = "Use deploy.Load and deploy.NewClient."
	case c.usesJar():
		how = "Add the keyspread-partitioner jar."
	case library == clientlib.Librdkafka:
		how = words.Join(" ", c.routingRule(), "For Python, the guide has this rule as a module, keyspread.py.")
	default:
		how = c.routingRule()
	}
	const build = "Build and test producers that follow the plan, but do not deploy them yet."
	return document.Step{Text: words.Join(" ", build, how, c.dropOldSalts(), `See "keyspread guide deploy".`)}
}

// usesJar reports whether our Java partitioner runs the plan. It cannot see a record's tenant, and Kafka
// does not call it for a record that already has a partition.
func (c Change) usesJar() bool {
	return clientlib.Of(c.Client) == clientlib.Java && !c.Client.Explicit && c.To.Pools == nil
}

// routingRule says what a producer without our code must do. The guide has the details.
func (c Change) routingRule() string {
	where := "Name each record's partition."
	if library := clientlib.Of(c.Client); library.Known() {
		where = fmt.Sprintf("Name each record's partition in %s.", library.NamesPartition)
	}
	hash := fmt.Sprintf("as the client does (%s)", c.Client.Hash())
	switch {
	case c.To.Pools != nil:
		return fmt.Sprintf("%s Hash each key %s, but over the partitions of its tenant.", where, hash)
	case c.To.Choice == plan.Isolated:
		return fmt.Sprintf(`%s Send each key under "isolated" in %s to its partition. Hash any other key %s. If that gives `+
			"an isolated partition, take the first other one that Java's murmur2 gives the key with #0, #1, … appended, "+
			"and send the key unchanged. Keep null keys off the isolated partitions.", where, c.PlanFile, hash)
	}
	return fmt.Sprintf(`%s Send each key under "table" in %s to its partitions in turn, and leave all other records to `+
		"the client's own partitioner.", where, c.PlanFile)
}

// everyProducer also says whether the producers can go on while they are deployed.
func (c Change) everyProducer() string {
	if c.IsNew() || c.Pauses() {
		return "every producer"
	}
	return "every producer, one at a time"
}

func (c Change) deployPartitioner() document.Step {
	s := document.Step{Text: fmt.Sprintf("Deploy %s and the new code to %s.", c.PlanFile, c.everyProducer())}
	if !c.Live {
		s.Text += fmt.Sprintf(" The plan applies only to the topic %s%s.", c.Topic,
			c.hint("; for another, plan with --topic"))
	}
	if c.usesJar() {
		s.Properties = []string{"partitioner.class=io.github.keyspread.PlanPartitioner", "keyspread.plan=" + c.PlanFile}
		if c.To.Choice == plan.Overflow {
			s.Properties = append(s.Properties, "interceptor.classes=io.github.keyspread.PlanInterceptor")
			s.Text += " Keep any other interceptors in the list."
		}
	}
	return s
}
