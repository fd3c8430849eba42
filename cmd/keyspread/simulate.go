package main

import (
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/demand"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/simulatecmd"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/reports/document"
)

const trafficGroup = "Traffic"

const savedPlanHelp = `A PLAN is a file from "keyspread plan -o plan.json". It runs on the input that it was made for, or
on the INPUT that follows it.`

var simulateCommand = command{
	name:    "simulate",
	args:    "[INPUT|SCENARIO|PLAN...]",
	summary: "Compare strategies or keys on balance, ordering loss and churn",
	help: `simulate sends the same traffic through key hashing, salting, isolation and other strategies, for
each partition count of -p. With --key A,B,C, it compares those keys instead. It reports the load of
the busiest consumer, the records that lose their order, and the records that change partition.
Without --consumer-rate or --processing-time, it assumes that the group is half busy on average.

` + inputHelp + "\n" + scenarioHelp + "\n" + savedPlanHelp + `
Flags override a scenario. If one of its assertions fails, the exit code is 3.
See "keyspread guide scenarios".

Examples:
  keyspread simulate users=5000,top-key=25%
  keyspread simulate users=5000,top-key=25% -p 12,24,48 --rate 6k/s --consumer-rate 1k/s
  keyspread simulate many-tenants --key 'tenant,{tenant}:{user%8},user'
  keyspread simulate bot-among-users --strategy salted --sweep salts=2,4,8`,
	define: defineSimulate,
}

func defineSimulate(r *runner) action {
	o := simulatecmd.Request{MaxTimings: r.maxTimings, MaxKeySets: r.maxKeySets}
	var list, showFile, schema bool
	r.simulationFlags(&o, r.warnOnlyFlag)
	r.group = "Scenario files"
	r.boolFlag(&list, "list", "list the built-in scenarios and strategies")
	r.boolFlag(&showFile, "show", "print the scenario file, or the equivalent scenario for an INPUT")
	r.boolFlag(&schema, "schema", "print the JSON schema of scenario files")
	r.inputFlags()
	r.outputFlags(document.Bench)
	r.chartFlags()
	r.redactFlags()
	return func() (*document.Document, error) {
		switch {
		case list && len(r.args) > 0:
			return nil, exit.Usagef("--list takes no argument; remove %q", r.args[0])
		case list:
			return simulatecmd.List()
		case schema:
			return nil, r.out.Print(string(scenario.Schema()) + "\n")
		}
		if err := describeSimulation(r, &o); err != nil {
			return nil, err
		}
		if showFile {
			err := o.Show(r.ctx, &r.out, r.readingFlags("coverage"))
			r.findings = o.InputFindings
			return nil, err
		}
		outcome, err := o.Run(r.ctx, r.names)
		if err != nil {
			return nil, err
		}
		r.findings = o.InputFindings
		view := withFlags(r, simulatecmd.View)
		if (r.out.Format == document.Text || r.out.Format == document.Markdown) && !r.out.Verbose {
			view = withFlags(r, simulatecmd.Screen)
		}
		return show(r, view, outcome), nil
	}
}

// simulationFlags declares what simulate and plot share. The function declares the command's own options.
func (r *runner) simulationFlags(o *simulatecmd.Request, own func()) {
	bind(r, &o.Strategies, listOf(nonEmpty), "strategy,s NAME,...|all",
		"strategies to compare; simulate --list describes them (default: the scenario's, or the usual ones)")
	bind(r, &o.Partitions, partitionCounts, "partitions,p N,...", "partition counts, today's first (default: the input's, or 12)")
	r.comparesKeys = true
	bind(r, &o.OrderedBy, nonEmpty, "ordered-by FIELD", "field whose records must stay in order, or none (default: the first key)")
	bindRepeated(r, &o.Set, nonEmpty, "set PATH=VALUE", "override a field of the scenario, such as workload.rate=8000/s")
	r.sweepFlag(o)
	bind(r, &o.Runs, intRange(1, 1000), "runs N", "repeat with N seeds, and report medians and ranges").def(1)
	bind(r, &o.Seed, optional(parseSeed), "seed SEED", "override the random seed")
	own()
	r.group = trafficGroup
	trafficFlags(r, &o.Demand)
	bind(r, &o.Demand.Consumers, consumerCount, "consumers N",
		"number of consumers today (default: one per partition)")
	r.clientFlag(&o.Settings)
	r.encodingFlag(&o.Settings)
}

// sweepFlag must come before the traffic flags. A sweep over one of those gives that flag its first value, unless it
// has its own, so that the flag counts as given when the others are checked.
func (r *runner) sweepFlag(o *simulatecmd.Request) {
	const usage = "run once per value, such as top-key=1%..30%, rate=2k/s,4k/s or salts=1..8 (repeatable)"
	r.flag("sweep NAME=VALUE,...", usage, func(text string) error {
		s, err := scenario.ParseSweep(text)
		isTraffic := slices.ContainsFunc(r.options, func(f *option) bool { return f.group == trafficGroup && f.names[0] == s.Path })
		switch {
		case err != nil:
		case scenario.HasParameter(o.Strategies, s.Path), !isTraffic && s.Path != "partitions":
			o.Sweeps = append(o.Sweeps, s)
		case isTraffic:
			o.FlagSweep.Sweeps = append(o.FlagSweep.Sweeps, s)
			if !r.isGiven(s.Path) {
				o.FlagSweep.Implied = append(o.FlagSweep.Implied, scenario.Setting{Path: s.Path, Value: s.Values[0]})
				err = r.cli.Set(s.Path, s.Values[0])
			}
		default:
			var swept []int
			swept, err = partitionCounts(strings.Join(s.Values, ","))
			swept = slices.DeleteFunc(swept, func(n int) bool { return slices.Contains(o.Partitions, n) })
			o.Partitions = append(o.Partitions, swept...) // A count of -p stays today's.
		}
		return err
	}).repeatable = true
	o.FlagSweep.Question = func(values []scenario.Setting) (demand.Question, error) { return r.questionWith(&o.Question, values) }
}

// questionWith returns the question of a command line with other values for some traffic flags. Those flags are bound to q,
// which stays as it is.
func (r *runner) questionWith(q *demand.Question, values []scenario.Setting) (demand.Question, error) {
	defer func(original demand.Question) { *q = original }(*q)
	*q = demand.Question{Demand: plan.Demand{MaxSimulatedRecords: r.maxRecords, MaxKeySets: r.maxKeySets}}
	flags := map[string]string{} // One flag can scale another, so all are applied again.
	for _, f := range r.options {
		if name := f.names[0]; f.group == trafficGroup && r.isSet(name) {
			flags[name] = r.cli.String(name)
		}
	}
	for _, v := range values {
		flags[v.Path] = v.Value
	}
	if _, err := r.setFlags(r.source, flags); err != nil {
		return demand.Question{}, err
	}
	err := r.describeQuestion(q)
	return *q, err
}

// describePlanInput says which input a saved plan runs on, and whether the flags of the plan apply to that input.
func (r *runner) describePlanInput(o *simulatecmd.Request) {
	o.Inputs = r.cli.Args().Tail()
	if !r.isSet(input.SavedFlags...) {
		o.SetFlags = r.setFlags
	}
}

// describeSimulation completes a request with the arguments, and with what follows from several flags.
func describeSimulation(r *runner, o *simulatecmd.Request) error {
	if err := r.describeQuestion(&o.Question); err != nil {
		return err
	}
	r.describePlanInput(o)
	o.SetsTraffic = slices.ContainsFunc(r.options, func(f *option) bool { return f.group == trafficGroup && r.isSet(f.names[0]) })
	o.Keys = r.keys
	if o.Path == "" {
		return exit.Usagef("give an INPUT, as in %s users=5000,top-key=25%%, or a scenario from keyspread simulate --list", r.path)
	}
	if input.IsPlan(o.Path) {
		return nil
	}
	holdsKeys, err := r.source.HoldsKeys(r.ctx, o.Path)
	if err != nil {
		return err
	}
	o.HasKeys = holdsKeys || o.SetsTraffic && !input.IsScenario(o.Path) // Records can resemble a scenario.
	if o.HasKeys {
		return r.conflict("show", "set", "sweep", "strategy", "seed")
	}
	return nil
}
