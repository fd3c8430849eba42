package main

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/spreadcmd"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/spreadcmd/assignment"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/partition/assignor"
	"github.com/keyspread/keyspread/reports"
)

var assignCommand = command{
	name:    "assign",
	args:    "[INPUT...]",
	summary: "Show the load of each consumer under each assignor",
	help: inputHelp + `

Each INPUT is one topic. range is the default of the Java consumer. The broker runs uniform and
server-range for group.protocol=consumer. by-load is a load-aware heuristic, not in Kafka.
--consumers 4,6 simulates one group that grows from 4 to 6 consumers, not two separate groups.

Examples:
  keyspread assign example:flights -p 12 --consumers 5
  keyspread assign --topic orders=12 --topic payments=3 --consumers 4,5 --assignor range,sticky`,
	define: defineAssign,
}

// Larger groups would take minutes to assign.
const (
	maxGroupPartitions = 100_000
	maxAssignments     = 10_000
)

func defineAssign(r *runner) action {
	var consumers []int
	var assignors []assignor.Assignor
	o := spreadcmd.Request{Source: &r.source}
	group := spreadcmd.Group{By: placement.Partitions}
	bind(r, &consumers, countList(maxConsumers), "consumers N,...",
		"number of consumers; required unless a scenario has it")
	bind(r, &assignors, distinct(listOf(assignor.Parse)), "assignor NAME,...",
		"assignors to compare").def(joinNames(assignor.All()))
	bindRepeated(r, &group.Topics, parseTopic, "topic NAME=PARTITIONS", "a topic with even load, instead of INPUT")
	bind(r, &o.Settings.Partitions, countList(maxGroupPartitions), "partitions,p N,...",
		"one partition count, or one per INPUT (default: detected, or 12)")
	r.clientFlag(&o.Settings)
	r.encodingFlag(&o.Settings)
	r.byFlag(&o.By)
	r.seedFlag()
	r.inputFlags()
	r.outputFlags()
	r.redactFlags()
	return func() (*reports.Document, error) {
		if path := r.cli.Args().First(); input.IsScenario(path) {
			_, defaults, err := r.source.ScenarioDefaults(r.ctx, path, new(scenario.Options))
			if err != nil {
				return nil, err
			}
			if n := defaults.Group.Consumers; consumers == nil && n > 0 {
				consumers = []int{n}
			}
			if own := defaults.Group.Assignor; own != "" && !r.isSet("assignor") {
				assignors = []assignor.Assignor{own}
			}
		}
		if consumers == nil {
			return nil, exit.Usagef("--consumers is required, as in --consumers 4")
		}
		if r.isSet("topic") == (len(r.args) > 0) {
			return nil, exit.Usagef("give either INPUT files or --topic flags, for example --topic orders=12")
		}
		if err := cmp.Or(r.conflict("topic", "client", "partitions", "by"), o.AddTopics(r.ctx, &group, r.args)); err != nil {
			return nil, err
		}
		partitions := 0
		for _, t := range group.Topics {
			partitions += len(t.Load)
		}
		if partitions > maxGroupPartitions || len(consumers)*len(assignors) > maxAssignments {
			return nil, exit.Usagef("%d partitions and %d assignments are too many; the limits are %d and %d",
				partitions, len(consumers)*len(assignors), maxGroupPartitions, maxAssignments)
		}
		result, err := assignment.Compare(r.ctx, group.Topics, group.By, assignors, consumers)
		if err != nil {
			return nil, exit.UsageError(err)
		}
		return show(r, spreadcmd.AssignView, result), nil
	}
}

func parseTopic(text string) (assignment.Topic, error) {
	name, count, _ := strings.Cut(text, "=")
	n, err := intRange(1, maxGroupPartitions)(count)
	if err != nil || name == "" {
		return assignment.Topic{}, fmt.Errorf("%q is not NAME=PARTITIONS; write it like orders=12", text)
	}
	return assignment.EvenTopic(name, n), nil
}
