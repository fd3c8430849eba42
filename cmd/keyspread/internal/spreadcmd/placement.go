package spreadcmd

import (
	"context"
	"slices"

	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/limits"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/partition"
)

// A Placement says how to place and weigh the keys of an input.
type Placement struct {
	Source   *input.Reader
	Settings formats.Settings
	By       placement.Weight // "" means the first unit that the input has
}

// balances returns the loads for every client and partition count, or the observed loads if
// the input has no keys.
func (o *Placement) balances(ctx context.Context, in *formats.Input, onlyInput bool) (*SpreadResults, error) {
	partitions := o.Settings.Partitions
	if in.Traffic == nil {
		results, err := measureLoads(in, o.By)
		differs := func(s *placement.Balance) bool {
			return partitions != nil && !slices.Equal(partitions, []int{s.Partitions})
		}
		// With several inputs, the flags can be meant for another one.
		if err == nil && onlyInput && (o.Settings.Clients != nil || slices.ContainsFunc(results.Results, differs)) {
			err = exit.Usagef("%s has partition loads but no keys to place; remove --client and --partitions", in.Name)
		}
		return results, err
	}
	if _, bytes := in.Traffic.Keys.Total(); o.By == placement.Bytes && bytes == 0 {
		return nil, exit.Usagef("--by bytes: %s has no sizes; add a column, as in key,count,bytes, or select one with "+
			"--columns bytes=NAME", in.Name)
	}
	partitions, assumed := o.Source.PartitionsOrDefault(partitions, in.Topic)
	clients, err := o.Source.SupportedClients(input.ClientsOrDefault(o.Settings.Clients, in.Topic),
		func(c *partition.Client) error { return c.Allows(slices.Max(partitions)) })
	if err != nil {
		return nil, err
	}
	if err := checkWork(in.Traffic, len(clients), partitions, limits.Placements); err != nil {
		return nil, err
	}
	bar := o.Source.Console.Progress("partition counts", len(clients)*len(partitions))
	defer bar.Close()
	results := &SpreadResults{Assumptions: assumed}
	options := placement.Options{By: o.By, Test: true, Seed: o.Source.Options().Seed, Progress: bar.Step}
	for _, client := range clients {
		topic := partition.Topic{Client: client, Encoding: in.Topic.Encoding}
		balances, err := placement.Spreads(ctx, in.Traffic, topic, partitions, options)
		if err != nil {
			return nil, err
		}
		results.Results = append(results.Results, balances...)
	}
	return results, nil
}
