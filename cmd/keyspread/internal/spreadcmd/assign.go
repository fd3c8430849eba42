package spreadcmd

import (
	"cmp"
	"context"
	"fmt"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/limits"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/spreadcmd/assignment"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/balance"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/partition/assignor"
	"github.com/keyspread/keyspread/partition/clientlib"
)

// An AssignRequest asks how assignors distribute the load of some topics over a consumer group.
type AssignRequest struct {
	Placement
	Topics          []assignment.Topic // with even loads, instead of inputs
	Consumers       []int              // the sizes that the group has in turn; nil takes that of a scenario
	Assignors       []assignor.Assignor
	StatedAssignors bool   // Assignors is not the default, so a scenario does not replace it
	ConsumerClient  string // the consumers' library, by any of its names; "" means that of the producers
}

// Run compares the assignors. Each path is an input with one or more topics. The findings are about those inputs.
func (o AssignRequest) Run(ctx context.Context, paths []string) (*assignment.Comparison, []finding.Finding, error) {
	if len(paths) > 0 && input.Named(paths[0]).Kind == input.Scenario {
		if err := o.takeDefaults(ctx, paths[0]); err != nil {
			return nil, nil, err
		}
	}
	if err := o.validate(paths); err != nil {
		return nil, nil, err
	}
	g := &group{topics: o.Topics, by: placement.Partitions}
	if err := o.addTopics(ctx, g, paths); err != nil {
		return nil, nil, err
	}
	partitions := 0
	for _, t := range g.topics {
		partitions += len(t.Load)
	}
	if partitions > limits.GroupPartitions {
		return nil, nil, exit.Usagef("the topics have %s; give fewer", limits.Over(float64(partitions), "partitions", limits.GroupPartitions))
	}
	assigned := 0.0
	for _, consumers := range o.Consumers {
		assigned += float64(len(o.Assignors) * (partitions + consumers))
	}
	if assigned > limits.Assigned {
		return nil, nil, exit.Usagef("the assignments would have %s; give fewer sizes in --consumers, or fewer assignors",
			limits.Over(assigned, "partitions and consumers together", limits.Assigned))
	}
	result, err := assignment.Compare(ctx, g.topics, g.by, o.library(g.topics), o.Assignors, o.Consumers)
	if err != nil {
		return nil, nil, exit.UsageError(err)
	}
	result.Assumptions = g.assumptions
	return result, g.findings, nil
}

// library returns the client library of the consumers. If the request does not name one, it is that of the first topic
// whose keys were placed, or else Java.
func (o AssignRequest) library(topics []assignment.Topic) *clientlib.Library {
	name := o.ConsumerClient
	for _, t := range topics {
		name = cmp.Or(name, t.Client)
	}
	library, err := clientlib.Lookup(name)
	if err != nil || library.Title == "" { // Not every partitioner is that of a Kafka library.
		return clientlib.Java
	}
	return library
}

// takeDefaults completes the request with the consumer group of a scenario.
func (o *AssignRequest) takeDefaults(ctx context.Context, path string) error {
	s, err := o.Source.DecodeScenario(ctx, path, scenario.Options{HasSpeed: true})
	if err != nil {
		return err
	}
	if n := s.Consumers.Count; o.Consumers == nil && n > 0 {
		o.Consumers = []int{n}
	}
	if own := s.StatedAssignor(); own != "" && !o.StatedAssignors {
		o.Assignors = []assignor.Assignor{own}
	}
	return nil
}

func (o *AssignRequest) validate(paths []string) error {
	even := len(o.Topics) > 0
	switch {
	case o.Consumers == nil:
		return exit.Usagef("--consumers is required, as in --consumers 4")
	case even == (len(paths) > 0):
		return exit.Usagef("give either INPUT, such as keys=1M for even keys, or --topic orders=12 without -p")
	case even && o.Settings.Clients != nil:
		return exit.Conflict("topic", "client")
	case even && o.Settings.Partitions != nil:
		return exit.Conflict("topic", "partitions")
	case even && o.By != "":
		return exit.Conflict("topic", "by")
	}
	return nil
}

// addTopics adds the topics of the inputs to a group. The request has one partition count, or one for each input with keys.
func (o Placement) addTopics(ctx context.Context, g *group, paths []string) error {
	counts, withKeys := o.Settings.Partitions, 0
	for _, path := range paths {
		if counts != nil {
			o.Settings.Partitions = []int{counts[min(withKeys, len(counts)-1)]}
		}
		in, err := o.Source.Read(ctx, path, o.Settings, formats.NoTimes)
		if err != nil {
			return err
		}
		g.findings = finding.Merge(g.findings, in.AllFindings)
		if in.Traffic != nil {
			withKeys++
		}
		spreads, err := o.balances(ctx, in.Input, len(paths) == 1)
		if err != nil {
			return err
		}
		g.assumptions = finding.MergeAssumptions(g.assumptions, spreads.Assumptions, in.Assumptions)
		premise := withoutAssumed(words.Premise{Key: in.Premise.Key, Load: balance.Load(spreads.Results)}, g.assumptions)
		for _, s := range spreads.Results {
			name := cmp.Or(s.Topic, input.Name(path), "stdin")
			g.findings = finding.Merge(g.findings, s.Findings)
			if err := g.add(s, name, premise); err != nil {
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

// A group collects the topics that a consumer group reads.
type group struct {
	topics      []assignment.Topic
	by          placement.Weight
	findings    []finding.Finding
	assumptions []finding.Assumption
}

// add adds the loads of a balance as a topic.
func (g *group) add(b *placement.Balance, name string, premise words.Premise) error {
	topic := assignment.Topic{Topic: name, Basis: b.Basis, Premise: premise}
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
