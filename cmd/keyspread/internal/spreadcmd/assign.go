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
	"github.com/keyspread/keyspread/cmd/keyspread/internal/spreadcmd/assignment"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
)

// A Group collects the topics that a group reads.
type Group struct {
	Topics []assignment.Topic
	By     placement.Weight
}

// add adds the loads of a balance as a topic.
func (g *Group) add(b *placement.Balance, name string) error {
	topic := assignment.Topic{Topic: name, Basis: b.Basis}
	if len(g.Topics) > 0 && g.By != b.By {
		return fmt.Errorf("topic %s is measured in %s, but earlier topics in %s; set --by", topic.Topic, b.By, g.By)
	}
	if b.Basis == "simulated" {
		topic.Client = b.Client
	}
	for _, l := range b.Load {
		topic.Load = append(topic.Load, b.Of(l.Records, l.Bytes))
	}
	g.By = b.By
	g.Topics = append(g.Topics, topic)
	return nil
}

// AddTopics adds the topics of the inputs to a group. The request has one partition count, or one for each input with keys.
func (o Request) AddTopics(ctx context.Context, group *Group, paths []string) error {
	counts, withKeys := o.Settings.Partitions, 0
	for _, path := range paths {
		if counts != nil {
			o.Settings.Partitions = []int{counts[min(withKeys, len(counts)-1)]}
		}
		in, err := o.Source.Read(ctx, path, o.Settings, formats.NoTimes)
		if err != nil {
			return err
		}
		if in.Traffic != nil {
			withKeys++
		}
		spreads, err := o.balances(ctx, in, len(paths) == 1)
		if err != nil {
			return err
		}
		measured := measurable(in, o.By)
		for i, s := range spreads.Results {
			name := cmp.Or(input.Name(path), "stdin")
			if in.Traffic == nil {
				name = cmp.Or(measured[i].Topic, name)
			}
			o.Source.Findings = finding.Merge(o.Source.Findings, s.Findings)
			if err := group.add(s, name); err != nil {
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
