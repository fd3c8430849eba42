package views

import (
	"fmt"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports"
)

// prepareProducers says what the team must build. It comes before every step that cannot be undone.
func (c change) prepareProducers() reports.Step {
	var how, quotas, limits string
	switch library := c.client.Library(); {
	case len(c.to.Pools) == 1: // The plan has only quotas.
	case library == partition.FranzGo && c.to.Pools != nil:
		how = "Use deploy.Load, and deploy.NewClient with Options.Tenant."
	case library == partition.FranzGo:
		how = "Use deploy.Load and deploy.NewClient."
	case c.usesJar():
		how = "Add the keyspread-partitioner jar."
	case library == partition.Librdkafka:
		how = "In Python, use the module keyspread.py from the guide. In another language, name each record's " +
			"partition by this rule. " + c.routingRule()
	default:
		how = "Name each record's partition by this rule. " + c.routingRule()
	}
	if c.to.Pools != nil {
		quotas = fmt.Sprintf("Enforce the quotas in %s with a token bucket for each tenant.", c.PlanFile)
	}
	if c.to.Choice == plan.Overflow {
		limits = "Overflow does not work with acks=0."
	}
	if c.maxProducers > 0 {
		limits += fmt.Sprintf(" At this rate, it holds for up to about %s.", units.Plural(c.maxProducers, "producer"))
	}
	const build = "Build and test producers that follow the plan, but do not deploy them yet."
	return reports.Step{Text: join(" ", build, how, quotas, limits, `See "keyspread guide deploy".`)}
}

// usesJar reports whether our Java partitioner runs the plan. It cannot see a record's tenant, and Kafka
// does not call it for a record that already has a partition.
func (c change) usesJar() bool {
	return c.client.Library() == partition.Java && !c.client.Explicit && c.to.Pools == nil
}

// routingRule says what a producer without our code must do. The guide has the details.
func (c change) routingRule() string {
	switch {
	case c.to.Pools != nil:
		return "Hash each key over the partitions of its tenant."
	case c.to.Choice == plan.Isolated:
		return fmt.Sprintf(`Give each key under "isolated" in %s its own partition, from %d upwards. Place all other `+
			"records as the client would if the topic had %[2]d partitions.", c.PlanFile, c.to.Partitions-c.to.Reserved)
	}
	return fmt.Sprintf(`Send each key under "table" in %s to its partitions in turn, and let the client place all `+
		"other records.", c.PlanFile)
}

func (c change) deployPartitioner() reports.Step {
	where := "every producer"
	if !c.isNew() && !c.pauses() {
		where += ", one at a time"
	}
	s := reports.Step{Text: fmt.Sprintf("Deploy %s and the new code to %s.", c.PlanFile, where)}
	if !c.Live {
		s.Text += fmt.Sprintf(" The plan applies only to the topic %s%s.", c.Topic,
			c.hint("; for another, plan with --topic"))
	}
	if c.usesJar() {
		s.Properties = []string{"partitioner.class=io.github.keyspread.PlanPartitioner", "keyspread.plan=" + c.PlanFile}
		if c.to.Choice == plan.Overflow {
			s.Properties = append(s.Properties, "interceptor.classes=io.github.keyspread.PlanInterceptor")
			s.Text += " Keep any other interceptors in the list."
		}
	}
	return s
}

// maxProducers returns the size of the fleet that fills a partition's budget with the one record per decay time that
// each producer sends to see the offset. It returns 0 without overflow, or if the size of records is unknown.
func (v planView) maxProducers() int64 {
	if v.Plan == nil || v.Overflow == nil || v.Overflow.ByBytes && v.Demand.RecordBytes == 0 {
		return 0
	}
	records := v.Overflow.PartitionRate * v.Overflow.DecaySeconds
	if v.Overflow.ByBytes {
		records /= v.Demand.RecordBytes
	}
	return int64(max(1, units.Round(records, 2)))
}
