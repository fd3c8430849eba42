package main

import (
	"fmt"
	"strings"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/limits"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/spreadcmd"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/spreadcmd/assignment"
	"github.com/keyspread/keyspread/partition/assignor"
	"github.com/keyspread/keyspread/reports/document"
)

var assignCommand = command{
	name:    "assign",
	args:    "[INPUT...]",
	summary: "Show the load of each consumer under each assignor",
	help: inputHelp + `

Each INPUT is one topic. The assignor range is the default of the Java consumer. With
group.protocol=consumer, the broker runs uniform or server-range. by-load is not in Kafka, and shows
what an assignor that knows the loads could do.
--consumers 4,6 simulates one group that grows from 4 to 6 consumers, not two separate groups.

Examples:
  keyspread assign example:flights -p 12 --consumers 5
  keyspread assign --topic orders=12 --topic payments=3 --consumers 4,5 --assignor range,sticky`,
	computes: true,
	define:   defineAssign,
}

func defineAssign(r *runner) action {
	var o spreadcmd.AssignRequest
	bind(r, &o.Consumers, countList(limits.Consumers), "consumers N,...",
		"number of consumers; required unless a scenario has it")
	bind(r, &o.Assignors, distinct(listOf(assignor.Parse)), "assignor NAME,...",
		"assignors to compare").def(joinNames(assignor.All()))
	bindRepeated(r, &o.Topics, parseTopic, "topic NAME=PARTITIONS", "a topic with even load, instead of INPUT")
	bind(r, &o.Settings.Partitions, countList(limits.GroupPartitions), "partitions,p N,...",
		"one partition count, or one per INPUT (default: detected, or 12)")
	r.clientFlag(&o.Settings)
	r.consumerClientFlag()
	r.encodingFlag(&o.Settings)
	r.byFlag(&o.By)
	r.seedFlag()
	r.inputFlags()
	r.outputFlags()
	r.redactFlags()
	return func() (*document.Document, error) {
		o.Source = r.source
		o.ConsumerClient = r.consumerClient()
		o.StatedAssignors = r.isSet("assignor")
		result, findings, err := o.Run(r.ctx, r.args)
		if err != nil {
			return nil, err
		}
		r.findings = findings
		return show(r, spreadcmd.AssignView, result), nil
	}
}

func parseTopic(text string) (assignment.Topic, error) {
	name, count, _ := strings.Cut(text, "=")
	n, err := intRange(1, limits.GroupPartitions)(count)
	if err != nil || name == "" {
		return assignment.Topic{}, fmt.Errorf("%q is not NAME=PARTITIONS; write it like orders=12", text)
	}
	return assignment.EvenTopic(name, n), nil
}
