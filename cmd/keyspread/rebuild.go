package main

import (
	"github.com/keyspread/keyspread/cmd/keyspread/internal/rebuildcmd"
	"github.com/keyspread/keyspread/reports/document"
)

var rebuildCommand = command{
	name:    "rebuild",
	args:    "[SCENARIO]",
	summary: "Choose between event sourcing and CDC, and estimate a read model's rebuild",
	help: scenarioHelp + "\nBuilt-in scenarios: " + joinNames(rebuildcmd.Names()) +
		". The default is " + rebuildcmd.DefaultScenario + `. See "keyspread guide rebuild".`,
	define: defineRebuild,
}

func defineRebuild(r *runner) action {
	var o rebuildcmd.Request
	var showFile bool
	r.boolFlag(&showFile, "show", "print the scenario file")
	bindRepeated(r, &o.Set, nonEmpty, "set PATH=VALUE", "override a field of the scenario, such as cdc.retention=7y")
	r.outputFlags()
	r.chartFlags()
	return func() (*document.Document, error) {
		o.Source = r.source
		if err := r.conflict("show", "set"); err != nil {
			return nil, err
		}
		o.Path = rebuildcmd.DefaultScenario
		if len(r.args) > 0 {
			o.Path = r.args[0]
		}
		if showFile {
			return nil, o.Show(r.ctx, &r.out)
		}
		result, err := o.Run(r.ctx)
		if err != nil {
			return nil, err
		}
		return show(r, rebuildcmd.View, result), nil
	}
}
