package main

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/console"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/exit"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/output"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/source"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/views"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports"
)

var churnCommand = command{
	name:    "churn",
	args:    "INPUT",
	summary: "Show which keys move when the partition count, client or key encoding changes",
	help: inputHelp + `

Examples:
  keyspread churn example:flights -p 12 --to 18,24
  keyspread churn example:flights -p 12 --to 13 --client java,jump
  keyspread churn example:flights -p 12 --client kafkajs-legacy --to-client kafkajs`,
	define: defineChurn,
}

type churnOptions struct {
	from, sweep int
	to          []int
	current     input.Settings
	toClient    *partition.Client
	toEncoding  *partition.KeyEncoding
	effects     placement.EffectParameters
	scenario    string
}

func defineChurn(r *runner) action {
	const maxSweep = 10_000 // Each count takes one pass over the keys.
	var o churnOptions
	e := &o.effects
	r.group = "Today"
	bind(r, &o.from, partitionCount, "partitions,p N", "partition count (default: detected)")
	bind(r, &o.current.Clients, parseClients, "client,c NAME,...", clientUsage)
	r.consumerClientFlag()
	r.encodingFlag(&o.current)
	r.seedFlag()
	r.group = "Change"
	bind(r, &o.to, partitionCounts, "to N,...", "new partition counts")
	bind(r, &o.sweep, intRange(2, maxSweep), "sweep MAX", "rank all larger counts up to MAX")
	bind(r, &o.toClient, parseClient, "to-client NAME", "new client")
	bind(r, &o.toEncoding, optional(r.source.ParseEncoding), "to-key-encoding NAME", "new key encoding")
	r.group = "Effects"
	bind(r, &e.Lag, units.ParseCount, "lag N", "largest partition lag at the time of the change").requires("consumer-rate")
	bind(r, &e.DrainRate, positiveRate, "consumer-rate RATE", "throughput of one consumer").requires("lag")
	bind(r, &e.StateBytes, positiveSize, "state-bytes SIZE", "total size of the state that is stored by key")
	bind(r, &o.scenario, nonEmpty, "scenario FILE", "save the change as a scenario for simulate").requires("lag")
	r.inputFlags()
	r.outputFlags(reports.Bench)
	r.chartFlags()
	r.redactFlags()
	return func() (*reports.Document, error) {
		if err := o.validate(r); err != nil {
			return nil, err
		}
		results, err := o.run(r, r.args[0])
		if err != nil {
			return nil, err
		}
		if o.scenario != "" {
			err = saveChurnScenario(r, o.scenario, results.Changes[0])
		}
		return show(r, views.Churn, results), err
	}
}

func (o *churnOptions) validate(r *runner) error {
	clients := max(1, len(o.current.Clients))
	switch {
	case clients > 1 && r.isSet("to-client", "sweep"):
		return exit.Usagef("--to-client and --sweep need a single --client")
	case clients*len(o.to) > maxResults:
		return exit.Usagef("--client and --to give more than %d combinations; use fewer", maxResults)
	case o.sweep > 0 && o.to != nil && r.out.Format == reports.CSV:
		return exit.Usagef("--format csv holds one table; remove --to or --sweep")
	case o.scenario == "":
		return nil
	case source.IsScenario(r.args[0]):
		return exit.Usagef("%s is already a scenario; simulate the change with --set 'changes=[{at: 10s, partitions: 24}]'", r.args[0])
	case o.scenario == "-" || filepath.Clean(o.scenario) == filepath.Clean(r.out.Path):
		return exit.Usagef("--scenario needs its own file, for example --scenario grow.yaml")
	case clients*len(o.to) != 1 || o.effects.Lag == 0:
		return exit.Usagef("--scenario needs one client, one count in --to, and a --lag above zero")
	}
	return nil
}

func (o *churnOptions) run(r *runner, path string) (*views.ChurnResults, error) {
	stated := o.current
	if o.from > 0 {
		stated.Partitions = []int{o.from}
	}
	in, err := r.source.ReadKeys(r.ctx, path, stated, input.NoTimes)
	if err != nil {
		return nil, err
	}
	if source.Undecoded(in, stated) && o.toEncoding != nil {
		return nil, exit.Usagef("--to-key-encoding needs the values of the keys; %s", source.DecodeHint(in))
	}
	if source.HasOwnCount(path, in) {
		o.from = cmp.Or(o.from, in.Topic.Partitions)
	}
	if o.from == 0 {
		return nil, exit.Usagef("give the current partition count, for example -p %d", cmp.Or(in.Topic.Partitions, 12))
	} else if o.sweep > 0 && o.sweep <= o.from {
		return nil, exit.Usagef("--sweep %d must be greater than -p %d", o.sweep, o.from)
	}
	results := &views.ChurnResults{
		Compacted: in.Scan != nil && in.Scan.Assignment != nil && in.Scan.Assignment.Compacted,
		Joined:    finding.Has(in.Traffic.Findings, input.WindowedKeys),
		Consumer:  r.consumerLibrary(),
	}
	if !finding.Blocked(r.source.Findings) {
		results.Site = new(r.source.Site(source.TopicName(path, in), in, r.consumerClient()))
	}
	clients := source.ClientsOrDefault(stated.Clients, in.Topic)
	bar := r.console.Progress("partition counts", len(clients)*len(o.to)+max(0, o.sweep-o.from))
	defer bar.Close()
	for _, client := range clients {
		from := partition.Topic{Client: client, Encoding: in.Topic.Encoding}
		to := partition.Topic{Client: cmp.Or(o.toClient, client), Encoding: *cmp.Or(o.toEncoding, &from.Encoding)}
		if err := o.compare(r.ctx, in, from, to, bar, results); err != nil {
			return nil, err
		}
	}
	for _, c := range results.Changes {
		c.Input = source.Name(path)
	}
	if results.Sweep != nil {
		results.Sweep.Input = source.Name(path)
	}
	return results, nil
}

// compare appends the changes from one mapping to another to the results.
func (o *churnOptions) compare(
	ctx context.Context, in *input.Input, from, to partition.Topic, bar *console.Bar, results *views.ChurnResults,
) error {
	counts := o.to
	if counts == nil && o.sweep == 0 {
		if from == to {
			return exit.Usagef("nothing changes; give --to, --to-client, --to-key-encoding or --sweep")
		}
		counts = []int{o.from}
	}
	err := cmp.Or(from.Client.Allows(o.from), to.Client.Allows(slices.Max(append([]int{o.sweep}, counts...))))
	if err != nil {
		return exit.UsageError(err)
	}
	change := partition.Change{From: from.Resized(o.from), To: to.Resized(o.sweep)}
	options := placement.ChurnOptions{Effects: o.effects, Consumer: results.Consumer, Progress: bar.Step}
	changes, err := placement.Churns(ctx, in.Traffic, change, counts, options)
	results.Changes = append(results.Changes, changes...)
	if err == nil && o.sweep > 0 {
		results.Sweep, err = placement.SweepChurn(ctx, in.Traffic, change, options)
	}
	if err != nil && ctx.Err() == nil {
		return fmt.Errorf("%s: %w; choose another key encoding", in.Name, err)
	}
	return err
}

func saveChurnScenario(r *runner, file string, change *placement.Movement) error {
	path, err := scenario.RelativeSource(file, r.args[0])
	if err != nil {
		return exit.Usagef("--scenario: %w", err)
	}
	text, err := scenario.FromChurn(change, path)
	if err != nil {
		return exit.Usagef("--scenario: %w", err)
	}
	if err := reports.WriteFile(file, output.CopyFrom(strings.NewReader(text))); err != nil {
		return err
	}
	r.console.Note("to simulate this change, run: keyspread simulate " + input.ShellQuote(file) + r.readingFlags())
	return nil
}
