package main

import (
	"cmp"
	"errors"
	"slices"

	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/views"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports"
)

var spreadCommand = command{
	name:    "spread",
	args:    "INPUT",
	summary: "Show how evenly keys load the partitions",
	help: inputHelp + `

Examples:
  keyspread spread example:npm -p 12
  keyspread spread example:flights -p 6,12,24 --client java,librdkafka --by bytes
  keyspread spread example:npm -p 1..1000 -o imbalance.png`,
	define: defineSpread,
}

// maxResults bounds the combinations of clients and partition counts, which are all kept in memory.
const maxResults = 200_000

func (r *runner) byFlag(by *placement.Weight) {
	parse := func(name string) (placement.Weight, error) {
		if name == "lag" {
			return "", errors.New("lag is not a load; analyse it with keyspread lag FILE")
		}
		return placement.ParseWeight(name)
	}
	bind(r, by, parse, "by UNIT", "unit of load: records or bytes (default: the first that the input has)")
}

func defineSpread(r *runner) action {
	var stated input.Settings
	var by placement.Weight
	bind(r, &stated.Partitions, partitionCounts, "partitions,p N,...", partitionsUsage)
	bind(r, &stated.Clients, parseClients, "client,c NAME,...|all", clientUsage)
	r.encodingFlag(&stated)
	r.byFlag(&by)
	r.seedFlag()
	brokers := r.spreadBrokerFlags()
	r.inputFlags()
	r.outputFlags(reports.Bench)
	r.chartFlags()
	r.redactFlags()
	return func() (*reports.Document, error) {
		if len(stated.Clients)*len(stated.Partitions) > maxResults {
			return nil, usagef("--client and --partitions give more than %d combinations; use fewer", maxResults)
		}
		r.input.Topic = brokers.topic
		in, err := r.readInput(r.args[0], stated, input.NoTimes)
		if err != nil {
			return nil, err
		}
		if in.Loads != nil && in.Loads[0].Assignment != nil {
			return brokers.leaders(r, in)
		}
		assignment, err := brokers.assignment(r, in)
		if err != nil {
			return nil, err
		}
		if stated.Partitions == nil && in.Traffic != nil && assignment != nil && len(assignment.Partitions) > 0 {
			stated.Partitions = []int{len(assignment.Partitions)}
		}
		results, err := spreadInput(r, in, stated, by)
		if err != nil {
			return nil, err
		}
		if results.Brokers, err = brokerShares(assignment, in, results.Results); err != nil {
			return nil, err
		}
		for _, s := range results.Results {
			s.Input = cmp.Or(s.Input, inputName(r.args[0]))
		}
		return show(r, views.Spread, results), nil
	}
}

// spreadInput returns the loads for every client and partition count, or the observed loads if
// the input has no keys.
func spreadInput(r *runner, in *input.Input, stated input.Settings, by placement.Weight) (*views.SpreadResults, error) {
	partitions := stated.Partitions
	if in.Traffic == nil {
		results, err := measureLoads(in, by)
		differs := func(s *placement.Balance) bool {
			return partitions != nil && !slices.Equal(partitions, []int{s.Partitions})
		}
		// With several inputs, the flags can be meant for another one.
		if err == nil && len(r.args) == 1 && (r.isSet("client") || slices.ContainsFunc(results.Results, differs)) {
			err = usagef("%s has partition loads but no keys to place; remove --client and --partitions", in.Name)
		}
		return results, err
	}
	if _, bytes := in.Traffic.Keys.Total(); by == placement.Bytes && bytes == 0 {
		return nil, usagef("--by bytes: %s has no sizes; add a column, as in key,count,bytes", in.Name)
	}
	partitions = r.partitionsOrDefault(partitions, in.Topic)
	clients, err := r.supportedClients(clientsOrDefault(stated.Clients, in.Topic), func(c *partition.Client) error {
		return c.Allows(slices.Max(partitions))
	})
	if err != nil {
		return nil, err
	}
	bar := r.progress("partition counts", len(clients)*len(partitions))
	defer bar.close()
	results := new(views.SpreadResults)
	options := placement.Options{By: by, Test: true, Seed: r.seed, Progress: bar.step}
	for _, client := range clients {
		topic := partition.Topic{Client: client, Encoding: in.Topic.Encoding}
		balances, err := placement.Spreads(r.ctx, in.Traffic, topic, partitions, options)
		if err != nil {
			return nil, err
		}
		results.Results = append(results.Results, balances...)
	}
	return results, nil
}
