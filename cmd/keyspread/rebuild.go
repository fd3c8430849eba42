package main

import (
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/rebuildcmd"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui"
	"github.com/keyspread/keyspread/reports"
)

var rebuildCommand = command{
	name:    "rebuild",
	args:    "[SCENARIO]",
	summary: "Choose between event sourcing and CDC, and estimate a read model's rebuild",
	help: scenarioHelp + "\nBuilt-in scenarios: " + joinNames(rebuildcmd.Names()) +
		`. The default is ledger. See "keyspread guide rebuild".`,
	define: defineRebuild,
}

func defineRebuild(r *runner) action {
	var show bool
	var overrides []string
	r.boolFlag(&show, "show", "print the scenario file")
	bindRepeated(r, &overrides, nonEmpty, "set PATH=VALUE", "override a field, such as cdc.retention=7y")
	r.outputFlags()
	r.chartFlags()
	return func() (*reports.Document, error) {
		if err := r.conflict("show", "set"); err != nil {
			return nil, err
		}
		path := "ledger"
		if len(r.args) > 0 {
			path = r.args[0]
		}
		file, name, err := r.source.OpenScenario(r.ctx, input.Library{Names: rebuildcmd.Names(), Open: rebuildcmd.Embedded}, path)
		if err != nil {
			return nil, err
		}
		defer file.Close()
		if show {
			return nil, r.out.Write(ui.CopyFrom(file))
		}
		s, err := rebuildcmd.Read(file, name, overrides)
		if err != nil {
			return nil, input.ConfigError(err)
		}
		result, err := rebuildcmd.Estimate(s)
		if err != nil {
			return nil, err
		}
		return rebuildcmd.View(s, result), nil
	}
}
