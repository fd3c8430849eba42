package main

import (
	"context"
	"time"

	"github.com/keyspread/keyspread/bench/study/rebuild"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/views"
)

var rebuildCommand = command{
	name:    "rebuild",
	summary: "Estimate a read-model rebuild, and compare event sourcing with CDC",
	help:    `See "keyspread guide rebuild".`,
	subcommands: []command{
		rebuildSubcommand("simulate", "Estimate the time to rebuild a read model",
			func(ctx context.Context, s *rebuild.Scenario) (*reports.Document, error) {
				result, err := rebuild.Simulate(ctx, s, time.Now)
				if err != nil {
					return nil, err
				}
				return views.Rebuild(result), nil
			}),
		rebuildSubcommand("advise", "Choose between an event log and change data capture",
			func(_ context.Context, s *rebuild.Scenario) (*reports.Document, error) {
				advice, err := rebuild.Advise(s)
				if err != nil {
					return nil, err
				}
				return views.RebuildAdvice(advice), nil
			}),
	},
}

func rebuildSubcommand(
	name, summary string, analyse func(context.Context, *rebuild.Scenario) (*reports.Document, error),
) command {
	c := command{
		name: name, args: "SCENARIO", summary: summary,
		help: scenarioHelp + "\nBuilt-in scenarios: " + joinNames(rebuild.Names()) + ".",
	}
	c.define = func(r *runner) action {
		var show bool
		var overrides []string
		r.boolFlag(&show, "show", "print the scenario file")
		bindRepeated(r, &overrides, nonEmpty, "set PATH=VALUE", "override a field, such as changefeed.retention=7y")
		r.outputFlags()
		r.figuresFlag()
		return func() (*reports.Document, error) {
			file, name, err := r.openScenario(library{rebuild.Names(), rebuild.Embedded}, r.args[0])
			if err != nil {
				return nil, err
			}
			defer file.Close()
			if show {
				return nil, r.write(copyFrom(file))
			}
			s, err := rebuild.Read(file, name, overrides)
			if err != nil {
				return nil, r.configError(err)
			}
			return analyse(r.ctx, s)
		}
	}
	return c
}
