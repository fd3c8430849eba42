package main

import (
	"path/filepath"
	"strings"

	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/balance"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/exit"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/output"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/source"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/views"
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
	balance.Churn
	scenario string
}

func defineChurn(r *runner) action {
	const maxSweep = 10_000 // Each count takes one pass over the keys.
	var o churnOptions
	e := &o.Effects
	r.group = "Today"
	bind(r, &o.From, partitionCount, "partitions,p N", "partition count (default: detected)")
	bind(r, &o.Current.Clients, parseClients, "client,c NAME,...", clientUsage)
	r.consumerClientFlag()
	r.encodingFlag(&o.Current)
	r.seedFlag()
	r.group = "Change"
	bind(r, &o.To, partitionCounts, "to N,...", "new partition counts")
	bind(r, &o.Sweep, intRange(2, maxSweep), "sweep MAX", "rank all larger counts up to MAX")
	bind(r, &o.ToClient, parseClient, "to-client NAME", "new client")
	bind(r, &o.ToEncoding, optional(r.source.ParseEncoding), "to-key-encoding NAME", "new key encoding")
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
		o.Source = &r.source
		o.ConsumerClient = r.consumerClient()
		results, err := o.Run(r.ctx, r.args[0])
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
	clients := max(1, len(o.Current.Clients))
	switch {
	case clients > 1 && r.isSet("to-client", "sweep"):
		return exit.Usagef("--to-client and --sweep need a single --client")
	case clients*len(o.To) > maxResults:
		return exit.Usagef("--client and --to give more than %d combinations; use fewer", maxResults)
	case o.Sweep > 0 && o.To != nil && r.out.Format == reports.CSV:
		return exit.Usagef("--format csv holds one table; remove --to or --sweep")
	case o.scenario == "":
		return nil
	case source.IsScenario(r.args[0]):
		return exit.Usagef("%s is already a scenario; simulate the change with --set 'changes=[{at: 10s, partitions: 24}]'",
			r.args[0])
	case o.scenario == "-" || filepath.Clean(o.scenario) == filepath.Clean(r.out.Path):
		return exit.Usagef("--scenario needs its own file, for example --scenario grow.yaml")
	case clients*len(o.To) != 1 || o.Effects.Lag == 0:
		return exit.Usagef("--scenario needs one client, one count in --to, and a --lag above zero")
	}
	return nil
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
	if err := output.WriteFile(file, output.CopyFrom(strings.NewReader(text))); err != nil {
		return err
	}
	r.console.Note("to simulate this change, run: keyspread simulate " + input.ShellQuote(file) + r.readingFlags())
	return nil
}
