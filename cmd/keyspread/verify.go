package main

import (
	"github.com/keyspread/keyspread/cmd/keyspread/internal/setup"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/simulatecmd"
	"github.com/keyspread/keyspread/reports/document"
)

var verifyCommand = command{
	name:    "verify",
	args:    "SCENARIO|PLAN [INPUT]",
	summary: "Run a scenario with real clients, and compare the result with the simulation",
	help: scenarioHelp + "\n" + savedPlanHelp + `
verify runs in real time. It creates a temporary topic and group for each strategy, and deletes them
afterwards, also on Ctrl-C. Without -b, it uses kfake, an imitation of a broker in this process.
See "keyspread guide kafka-model".

Examples:
  keyspread verify bot-among-users --dry-run
  keyspread verify quiet-baseline -s key-hash --set workload.duration=3s -o lag.png`,
	define: defineVerify,
}

func defineVerify(r *runner) action {
	var o simulatecmd.Verification
	r.ask(&o.Setup, setup.Verifying)
	o.HandlesInterrupt = &handlesInterrupt
	bind(r, &o.Address, nonEmpty, "bootstrap-server,b ADDRESS", "brokers as HOST:PORT,... (default: in-process kfake)")
	r.boolFlag(&o.DryRun, "dry-run", "show what would be written, without connecting")
	bind(r, &o.Edits.Strategies, listOf(nonEmpty), "strategy,s NAME,...|all",
		"strategies to run in turn (default: those in the scenario)")
	r.setFlag()
	r.stateSeed("the random seed")
	r.setupFlags(func() { r.partitionsFlag(partitionCounts, "N,...", "partition counts (default: the scenario's)") })
	r.inputFlags()
	r.outputFlags()
	r.chartFlags()
	return func() (*document.Document, error) {
		if err := r.out.CheckPath(); err != nil {
			return nil, err
		}
		o.Args = r.args
		report, err := o.Run(r.ctx)
		if err != nil {
			return nil, err
		}
		r.findings = o.Findings
		if o.DryRun {
			return show(r, simulatecmd.DryRunView, report), nil
		}
		return show(r, withFlags(r, simulatecmd.VerifyView), report), nil
	}
}
