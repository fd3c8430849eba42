package views

import (
	"fmt"
	"strings"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/reports"
)

func (c change) deployPartitioner() reports.Step {
	const (
		guide  = `See "keyspread guide deploy".`
		quotas = "A partitioner cannot delay records, so enforce the quotas with plan.Quota and tenancy.NewBucket."
	)
	where := "every producer"
	if !c.isNew() && !c.pauses() {
		where += ", one at a time"
	}
	deploy := fmt.Sprintf("Deploy %s to %s.", c.PlanFile, where)
	if !c.Live {
		deploy += fmt.Sprintf(" It applies only to the topic %s%s.", c.Topic, c.hint("; for another, plan with --topic"))
	}
	name := c.client.Name
	var s reports.Step
	switch {
	case len(c.to.Pools) == 1:
		s.Text = join(" ", deploy, quotas)
	case len(c.to.Pools) > 1:
		s.Text = join(" ", deploy, "Only franz-go can route tenants: use deploy.Load, and plan.Partitioner with "+
			"Options.Tenant.", quotas)
	case strings.HasPrefix(name, "franz-go-"): // The Java partitioner has only murmur2.
		s.Text = deploy + " Use deploy.Load and plan.Partitioner."
	case name == "java" || name == "franz-go":
		s.Text = deploy + " With franz-go, use deploy.Load and plan.Partitioner. " +
			"In Java, add the keyspread-partitioner jar and these properties."
		s.Properties = []string{"partitioner.class=io.github.keyspread.PlanPartitioner", "keyspread.plan=" + c.PlanFile}
		if c.to.Choice == plan.Overflow {
			s.Properties = append(s.Properties, fmt.Sprint("keyspread.producers=", c.today.Producers))
		}
	case c.Table != "":
		s.Text = fmt.Sprintf("Deploy %s to %s. Send each key that it lists to its partitions in turn.", c.Table, where)
	case c.to.Choice == plan.Isolated:
		s.Text = fmt.Sprintf("Deploy the routing to %s. There is no partitioner for %s, so send each key under \"isolated\" "+
			"in %s to its own partition, from %d upwards. Hash all other keys as if the topic had %[4]d partitions.",
			where, name, c.PlanFile, c.to.Partitions-c.to.Reserved)
	default:
		s.Text = fmt.Sprintf("Deploy the routing to %s. There is no partitioner for %s, so plan with "+
			"--export table.csv, and send each key in that table to its partitions in turn.", where, name)
	}
	s.Text = join(" ", s.Text, guide)
	return s
}
