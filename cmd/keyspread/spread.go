package main

import (
	"cmp"
	"errors"
	"os"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/exit"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/source"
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
			return nil, exit.Usagef("--client and --partitions give more than %d combinations; use fewer", maxResults)
		}
		r.source.Files.Topic = brokers.topic
		times := input.NoTimes
		switch {
		case r.namesTimes():
			times = input.Rows
		case source.IsTopic(r.args[0]): // The times of a topic need no parsing, and buckets take bounded memory.
			times = input.Buckets
		}
		in, err := r.source.Read(r.ctx, r.args[0], stated, times)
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
		if in.Traffic != nil && r.source.Files.Columns.Time != "-" {
			if err := addBusiestWindows(r, in, stated, results.Results); err != nil {
				return nil, err
			}
		}
		if results.Brokers, err = brokerShares(assignment, in, results.Results); err != nil {
			return nil, err
		}
		for _, s := range results.Results {
			s.Input = cmp.Or(s.Input, source.Name(r.args[0]))
		}
		return show(r, views.Spread, results), nil
	}
}

func (r *runner) namesTimes() bool {
	return r.source.Files.Columns.Time != "" && r.source.Files.Columns.Time != "-"
}

// windowRows bounds the work on windows that the user has not asked for. Times make reading several times slower, and
// take memory for each row. This many rows cost about a second, and a higher limit would cost more in proportion.
const windowRows = 500_000

// windowResults is the most results that get a window, because each takes several passes over the rows.
const windowResults = 16

// addBusiestWindows sets the busiest window of each result. A small file is read again for its times, so that neither
// their cost nor their faults can affect the result for the whole period.
func addBusiestWindows(r *runner, in *input.Input, stated input.Settings, results []*placement.Balance) error {
	path, t := r.args[0], in.Traffic
	unread := !r.namesTimes() && !source.IsTopic(path) && !source.IsScenario(path) && !traffic.IsKeySpace(path)
	untimed := in.Format == input.Keys || in.Format == input.Uniq || !unread && t.Timeline == nil
	if untimed || len(results) > windowResults {
		return nil
	}
	info, err := os.Stat(path)
	repeatable := err == nil && info.Mode().IsRegular() || strings.HasPrefix(path, scenario.ExamplePrefix)
	tooLarge := t.Keys.Len() > windowRows || unread && in.Rows > windowRows
	if unread && !repeatable || tooLarge && !r.namesTimes() {
		r.console.Note("showing only the whole period; if the input has times, plan finds its busiest window")
		return nil
	}
	if unread {
		r.source.Files.Note = nil // The first reading has made the same remarks.
		timed, err := r.source.Load(r.ctx, path, stated, input.Rows)
		if err != nil {
			r.console.Note("showing only the whole period, because the times cannot be read; plan says why")
			return r.ctx.Err()
		}
		t = timed.Traffic
		t.Observed = in.Traffic.Observed // It knows whether the clients are a what-if.
	}
	for _, b := range results {
		client, err := partition.Lookup(b.Client)
		if err != nil || t.Timeline == nil || b.Imbalance == nil { // Without a client, the keys do not give the loads.
			continue
		}
		topic := partition.Topic{Client: client, Encoding: in.Topic.Encoding, Partitions: b.Partitions}
		if finding.Blocked(t.FindingsOn(topic)) {
			continue
		}
		if b.BusiestWindow, err = plan.BusiestWindow(t, topic, b.By); err != nil {
			return err
		}
	}
	return nil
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
			err = exit.Usagef("%s has partition loads but no keys to place; remove --client and --partitions", in.Name)
		}
		return results, err
	}
	if _, bytes := in.Traffic.Keys.Total(); by == placement.Bytes && bytes == 0 {
		return nil, exit.Usagef("--by bytes: %s has no sizes; add a column, as in key,count,bytes", in.Name)
	}
	partitions = r.source.PartitionsOrDefault(partitions, in.Topic)
	clients, err := r.source.SupportedClients(source.ClientsOrDefault(stated.Clients, in.Topic), func(c *partition.Client) error {
		return c.Allows(slices.Max(partitions))
	})
	if err != nil {
		return nil, err
	}
	bar := r.console.Progress("partition counts", len(clients)*len(partitions))
	defer bar.Close()
	results := new(views.SpreadResults)
	options := placement.Options{By: by, Test: true, Seed: r.source.Seed, Progress: bar.Step}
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
