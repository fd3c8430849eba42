package main

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/simulation"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/source"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/views"
	"github.com/keyspread/keyspread/reports"
)

const trafficGroup = "Traffic"

var simulateCommand = command{
	name:    "simulate",
	args:    "[INPUT|SCENARIO|PLAN...]",
	summary: "Compare partitioning strategies on balance, ordering loss and churn",
	help: `With --consumer-rate or --processing-time, simulate compares hashing, salting and isolation for the
keys of INPUT, at each count of -p. Keys move relative to hashing on the first count. If INPUT has
tenants, simulate adds the protections for those. For a SCENARIO, these flags override the file.
A PLAN from "plan -o plan.json" runs as a scenario, on its own input or on the next argument.

` + inputHelp + "\n" + scenarioHelp + `
See "keyspread guide scenarios". The exit code is 3 if an assertion in the scenario fails.

Examples:
  keyspread simulate keys=5000,top-key=30% -p 12,24,48 --rate 6k/s --consumer-rate 1k/s
  keyspread simulate --list
  keyspread simulate bot-among-users --chart lag -o lag.png
  keyspread simulate bot-among-users --strategy salted --sweep salts=2,4,8`,
	define: defineSimulate,
}

func defineSimulate(r *runner) action {
	o := simulation.Request{MaxTimings: r.maxTimings, MaxNamings: r.maxNamings}
	var list, showFile, schema bool
	bind(r, &o.Strategies, listOf(nonEmpty), "strategy,s NAME,...|all",
		"strategies to compare (default: the scenario's, or the usual ones)")
	bind(r, &o.Partitions, partitionCounts, "partitions,p N,...", "partition counts, today's first (default: the input's, or 12)")
	bindRepeated(r, &o.Set, nonEmpty, "set PATH=VALUE", "override a field, such as workload.rate=8000/s")
	bindRepeated(r, &o.Sweeps, scenario.ParseSweep, "sweep PATH=VALUE,...", "run once per value, such as salts=1..8")
	bind(r, &o.Runs, intRange(1, 1000), "runs N", "repeat with N seeds, and report medians and ranges").def(1)
	bind(r, &o.Seed, optional(parseSeed), "seed SEED", "override the random seed")
	r.warnOnlyFlag()
	r.group = trafficGroup
	trafficFlags(r, &o.Demand)
	bind(r, &o.Demand.Consumers, consumerCount, "consumers N",
		"size of the consumer group today (default: one per partition)")
	r.clientFlag(&o.Settings)
	r.encodingFlag(&o.Settings)
	r.group = "Scenario files"
	r.boolFlag(&list, "list", "list the built-in scenarios and strategies")
	r.boolFlag(&showFile, "show", "print the scenario file, or the equivalent scenario for an INPUT")
	r.boolFlag(&schema, "schema", "print the JSON schema of scenario files")
	r.inputFlags()
	r.outputFlags(reports.Bench)
	r.chartFlags()
	r.redactFlags()
	return func() (_ *reports.Document, err error) {
		if err := r.describeQuestion(&o.Question); err != nil {
			return nil, err
		}
		o.HasKeys = setsTraffic(r) && !source.IsScenario(o.Path)
		o.Overrides = trafficOverrides(r, o.Demand)
		var scenarios []*scenario.Scenario
		switch {
		case list:
			return listSimulations(r)
		case schema:
			return nil, r.out.Print(string(scenario.Schema()) + "\n")
		case source.IsPlan(o.Path):
			if showFile {
				return nil, exit.Usagef("--show needs a scenario or an INPUT; for the scenario of a plan, use --format json")
			}
			scenarios, err = loadPlan(r, &o)
		case len(r.args) > 1:
			return nil, exit.Usagef("give one scenario, not %d", len(r.args))
		case showFile && r.names != nil:
			return nil, exit.Usagef("--show prints the file unchanged; remove --show or --redact")
		case showFile && o.HasKeys:
			return nil, showEquivalent(r, &o)
		case showFile && setsTraffic(r):
			return nil, exit.Usagef("--show prints the file unchanged; remove --show or the flags for the traffic")
		case showFile:
			file, _, err := r.source.OpenScenario(r.ctx, source.BuiltIn, o.Path)
			if err != nil {
				return nil, err
			}
			defer file.Close()
			return nil, r.out.Write(ui.CopyFrom(file))
		default:
			scenarios, err = o.Load(r.ctx)
		}
		if err != nil {
			return nil, err
		}
		outcome, err := o.Run(r.ctx, scenarios, r.names)
		if err != nil {
			return nil, err
		}
		view := views.Simulate
		if r.out.Format == reports.Text && !r.out.Verbose {
			view = func(outcome *scenario.Outcome) *reports.Document {
				return views.SimulateScreen(outcome, o.Standard, r.inputFindings())
			}
		}
		return show(r, view, outcome), nil
	}
}

// trafficOverrides returns the values for --set that the traffic flags give a scenario.
func trafficOverrides(r *runner, d plan.Demand) (set []string) {
	add := func(path string, value any, flags ...string) {
		if r.isSet(flags...) {
			set = append(set, fmt.Sprintf("%s=%v", path, value))
		}
	}
	service := units.Rate{PerSecond: d.ConsumerRate, Bytes: d.By == placement.Bytes}
	add("consumers.service.rate", service, "consumer-rate", "processing-time")
	add("consumers.count", d.Consumers, "consumers")
	add("workload.peak", r.cli.String("peak"), "peak")
	add("workload.sizes", "{fixed: "+r.cli.String("record-size")+"}", "record-size")
	add("topic.client", strconv.Quote(r.cli.String("client")), "client")
	add("topic.keyEncoding", strconv.Quote(r.cli.String("key-encoding")), "key-encoding")
	return set
}

func loadPlan(r *runner, o *simulation.Request) ([]*scenario.Scenario, error) {
	path := r.args[0]
	switch {
	case len(r.args) > 2:
		return nil, exit.Usagef("give a plan and at most one INPUT, not %d", len(r.args)-1)
	case setsTraffic(r):
		return nil, exit.Usagef("%s is a plan, which has its own rates and group; change them with --set, "+
			"as in --set workload.rate=8000/s --set consumers.count=6", path)
	}
	saved, err := r.source.ReadPlan(r.ctx, path)
	if err != nil {
		return nil, err
	}
	if !r.isSet(source.SavedFlags...) {
		if err := r.setFlags(source.PlannedFlags(path)); err != nil {
			return nil, err
		}
	}
	return o.LoadPlan(r.ctx, saved, r.args[1:])
}

func showEquivalent(r *runner, o *simulation.Request) error {
	if err := r.conflict("show", "set", "sweep", "strategy", "seed"); err != nil {
		return err
	}
	text, err := o.Equivalent(r.ctx, r.out.Path, r.readingFlags("coverage"))
	if err != nil {
		return err
	}
	return r.out.Print(text)
}

func setsTraffic(r *runner) bool {
	return slices.ContainsFunc(r.options, func(o *option) bool { return o.group == trafficGroup && r.isSet(o.names[0]) })
}

func listSimulations(r *runner) (*reports.Document, error) {
	if len(r.args) > 0 {
		return nil, exit.Usagef("--list takes no argument; remove %q", r.args[0])
	}
	var examples, strategies []views.Entry
	for _, name := range scenario.Examples() {
		content, path, err := scenario.OpenExample(name)
		if err != nil {
			return nil, err
		}
		file, err := scenario.ReadFile(content, path)
		if err != nil {
			return nil, err
		}
		examples = append(examples, views.Entry{Name: name, Text: file.Question()})
	}
	for _, s := range scenario.Strategies() {
		strategies = append(strategies, views.Entry{Name: s.Name, Text: s.Help})
	}
	return views.Catalog(examples, strategies), nil
}
