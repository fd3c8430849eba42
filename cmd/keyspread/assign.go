package main

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/assignment"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/exit"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/source"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/views"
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
	var (
		consumers []int
		assignors []assignor.Assignor
		stated    input.Settings
		by        placement.Weight
	)
	group := consumerGroup{by: placement.Partitions}
	bind(r, &consumers, countList(maxConsumers), "consumers N,...",
		"number of consumers; required unless a scenario has it")
	bind(r, &assignors, distinct(listOf(assignor.Parse)), "assignor NAME,...",
		"assignors to compare").def(joinNames(assignor.All()))
	bindRepeated(r, &group.topics, parseTopic, "topic NAME=PARTITIONS", "a topic with even load, instead of INPUT")
	bind(r, &stated.Partitions, countList(maxGroupPartitions), "partitions,p N,...",
		"one partition count, or one per INPUT (default: detected, or 12)")
	r.clientFlag(&stated)
	r.encodingFlag(&stated)
	r.byFlag(&by)
	r.seedFlag()
	r.inputFlags()
	r.outputFlags()
	r.redactFlags()
	return func() (*reports.Document, error) {
		if path := r.cli.Args().First(); source.IsScenario(path) {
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
		if err := cmp.Or(r.conflict("topic", "client", "partitions", "by"), addTopics(r, &group, stated, by)); err != nil {
			return nil, err
		}
		partitions := 0
		for _, t := range group.topics {
			partitions += len(t.Load)
		}
		if partitions > maxGroupPartitions || len(consumers)*len(assignors) > maxAssignments {
			return nil, exit.Usagef("%d partitions and %d assignments are too many; the limits are %d and %d",
				partitions, len(consumers)*len(assignors), maxGroupPartitions, maxAssignments)
		}
		result, err := assignment.Compare(r.ctx, group.topics, group.by, assignors, consumers)
		if err != nil {
			return nil, exit.UsageError(err)
		}
		return show(r, views.Assign, result), nil
	}
}

// A consumerGroup collects the topics that a group reads.
type consumerGroup struct {
	topics []assignment.Topic
	by     placement.Weight
}

// add adds the loads of a balance as a topic. It uses defaultName if the balance does not name one.
func (g *consumerGroup) add(b *placement.Balance, defaultName string) error {
	name, _, _ := strings.Cut(b.Input, " (") // Drop the list of consumer groups.
	topic := assignment.Topic{Topic: cmp.Or(name, defaultName), Basis: b.Basis}
	if len(g.topics) > 0 && g.by != b.By {
		return fmt.Errorf("topic %s is measured in %s, but earlier topics in %s; set --by", topic.Topic, b.By, g.by)
	}
	if b.Basis == "simulated" {
		topic.Client = b.Client
	}
	for _, l := range b.Load {
		topic.Load = append(topic.Load, b.Of(l.Records, l.Bytes))
	}
	g.by = b.By
	g.topics = append(g.topics, topic)
	return nil
}

func parseTopic(text string) (assignment.Topic, error) {
	name, count, _ := strings.Cut(text, "=")
	n, err := intRange(1, maxGroupPartitions)(count)
	if err != nil || name == "" {
		return assignment.Topic{}, fmt.Errorf("%q is not NAME=PARTITIONS; write it like orders=12", text)
	}
	return assignment.EvenTopic(name, n), nil
}

func addTopics(r *runner, group *consumerGroup, stated input.Settings, by placement.Weight) error {
	counts, withKeys := stated.Partitions, 0
	for _, path := range r.args {
		if counts != nil {
			stated.Partitions = []int{counts[min(withKeys, len(counts)-1)]}
		}
		in, err := r.source.Read(r.ctx, path, stated, input.NoTimes)
		if err != nil {
			return err
		}
		if in.Traffic != nil {
			withKeys++
		}
		spreads, err := spreadInput(r, in, stated, by)
		if err != nil {
			return err
		}
		for _, s := range spreads.Results {
			r.source.Findings = finding.Merge(r.source.Findings, s.Findings)
			if err := group.add(s, cmp.Or(source.Name(path), "stdin")); err != nil {
				return exit.UsageError(err)
			}
		}
	}
	if len(counts) > 1 && len(counts) != withKeys {
		return exit.Usagef("--partitions has %d counts for %s with keys; give one count, or one per input", len(counts),
			units.Plural(withKeys, "input"))
	}
	return nil
}
