package main

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/console"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/exit"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/output"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/redact"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/source"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/views"
	"github.com/keyspread/keyspread/partition"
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

type simulateOptions struct {
	scenario.Options
	sweeps []scenario.Sweep
	runs   int
	isPlan bool // the first argument is a saved plan

	keys planOptions // for an INPUT

	standard bool // nobody has named the strategies, so they are those of [scenario.Standard]
}

func defineSimulate(r *runner) action {
	var o simulateOptions
	var list, showFile, schema bool
	bind(r, &o.Strategies, listOf(nonEmpty), "strategy,s NAME,...|all",
		"strategies to compare (default: the scenario's, or the usual ones)")
	bind(r, &o.Partitions, partitionCounts, "partitions,p N,...", "partition counts, today's first (default: the input's, or 12)")
	bindRepeated(r, &o.Set, nonEmpty, "set PATH=VALUE", "override a field, such as workload.rate=8000/s")
	bindRepeated(r, &o.sweeps, scenario.ParseSweep, "sweep PATH=VALUE,...", "run once per value, such as salts=1..8")
	bind(r, &o.runs, intRange(1, 1000), "runs N", "repeat with N seeds, and report medians and ranges").def(1)
	bind(r, &o.Seed, optional(parseSeed), "seed SEED", "override the random seed")
	r.warnOnlyFlag()
	r.group = trafficGroup
	trafficFlags(r, &o.keys.demand)
	bind(r, &o.keys.demand.Consumers, consumerCount, "consumers N",
		"size of the consumer group today (default: one per partition)")
	r.clientFlag(&o.keys.stated)
	r.encodingFlag(&o.keys.stated)
	r.group = "Scenario files"
	r.boolFlag(&list, "list", "list the built-in scenarios and strategies")
	r.boolFlag(&showFile, "show", "print the scenario file, or the equivalent scenario for an INPUT")
	r.boolFlag(&schema, "schema", "print the JSON schema of scenario files")
	r.inputFlags()
	r.outputFlags(reports.Bench)
	r.chartFlags()
	r.redactFlags()
	return func() (*reports.Document, error) {
		switch {
		case list:
			return listSimulations(r)
		case schema:
			return nil, r.out.Print(string(scenario.Schema()) + "\n")
		case len(r.args) > 0 && source.IsPlan(r.args[0]):
			o.isPlan = true
			if showFile {
				return nil, exit.Usagef("--show needs a scenario or an INPUT; for the scenario of a plan, use --format json")
			}
		case len(r.args) > 1:
			return nil, exit.Usagef("give one scenario, not %d", len(r.args))
		case showFile && r.names != nil:
			return nil, exit.Usagef("--show prints the file unchanged; remove --show or --redact")
		case showFile && hasKeys(r):
			return nil, o.show(r)
		case showFile && setsTraffic(r):
			return nil, exit.Usagef("--show prints the file unchanged; remove --show or the flags for the traffic")
		case showFile:
			file, _, err := r.source.OpenScenario(r.ctx, source.BuiltIn, r.cli.Args().First())
			if err != nil {
				return nil, err
			}
			defer file.Close()
			return nil, r.out.Write(output.CopyFrom(file))
		}
		return o.run(r)
	}
}

func (o *simulateOptions) run(r *runner) (*reports.Document, error) {
	scenarios, err := o.load(r, r.cli.Args().First())
	if err != nil {
		return nil, err
	}
	simulator := r.simulator()
	simulator.Runs = o.runs
	if o.isPlan && !r.isSet("set", "sweep") { // A median of several timings would differ a little from the plan.
		simulator.MaxTimings = plan.Runner().MaxTimings
	}
	var cases []scenario.Case
	noSuffixes := false
	for _, s := range scenarios {
		if err := r.redactSweeps(s); err != nil {
			return nil, err
		}
		if s.DropSuffixes() {
			noSuffixes = true
		}
		cases = append(cases, s.Cases()...)
	}
	work := simulator.Estimate(scenario.Experiments(cases)...)
	r.printEstimate(work)
	bar := r.console.Progress(scenarios[0].Name, work.Steps)
	defer bar.Close()
	simulator.Progress = bar.Step

	outcome, err := scenario.Run(r.ctx, simulator, scenarios...)
	if err != nil {
		return nil, err
	}
	outcome.NoSuffixes = noSuffixes
	dropGeneralWarning(r, outcome.Results)
	view := views.Simulate
	if r.out.Format == reports.Text && !r.out.Verbose {
		view = func(outcome *scenario.Outcome) *reports.Document {
			return views.SimulateScreen(outcome, o.standard, r.inputFindings())
		}
	}
	return show(r, view, outcome), nil
}

// dropGeneralWarning removes the input's warning about shared keys if another names the strategies that reorder them.
func dropGeneralWarning(r *runner, rows []*scenario.Row) {
	reorders := func(row *scenario.Row) bool { return finding.Has(row.Findings, finding.ReordersSharedKeys) }
	if !slices.ContainsFunc(rows, reorders) {
		return
	}
	general := func(f finding.Finding) bool { return f.Code == finding.SharedKeys }
	r.source.Findings = slices.DeleteFunc(slices.Clone(r.source.Findings), general)
	for _, row := range rows {
		row.Findings = slices.DeleteFunc(row.Findings, general)
	}
}

// simulator returns a runner that keeps to --memory.
func (r *runner) simulator() bench.Runner {
	return bench.Runner{Check: func() error {
		if err := r.source.Files.Memory.CheckLive(); err != nil {
			return fmt.Errorf("%w; for a large backlog, a scenario with consumers.model=fifo needs far less", err)
		}
		return nil
	}}
}

// redactSweeps replaces each swept value that holds a key or tenant, before it becomes part of a label.
func (r *runner) redactSweeps(s *scenario.Scenario) error {
	if r.names == nil {
		return nil
	}
	var names []string
	redact.MapNames(s, func(name partition.Name) partition.Name {
		// A routing table can also give a key as keyHex, whose letters can have either case.
		names = append(names, strings.ToLower(name.Reveal()), hex.EncodeToString([]byte(name.Reveal())))
		return name
	})
	err := s.RenameSwept(func(value string) string {
		lower := strings.ToLower(value)
		if slices.ContainsFunc(names, func(name string) bool { return name != "" && strings.Contains(lower, name) }) {
			return r.names.Name(partition.KeyName(value)).Reveal()
		}
		return value
	})
	if err != nil {
		return exit.Usagef("--redact: %w", err)
	}
	return nil
}

// load returns one scenario for each combination of swept values.
func (o *simulateOptions) load(r *runner, path string) (scenarios []*scenario.Scenario, err error) {
	if o.isPlan {
		return o.loadPlan(r)
	}
	if hasKeys(r) {
		return o.loadComparison(r)
	}
	file, err := r.source.ReadScenario(r.ctx, path, &o.Options)
	if err == nil && (setsTraffic(r) || r.isSet("rate")) {
		var overrides []string
		overrides, err = o.flagOverrides(r, file)
		o.Set = slices.Concat(overrides, o.Set)
	}
	if err == nil && o.Strategies == nil && file.DescribesOnlyTraffic(o.Options) {
		err = o.setStandard(file)
	}
	if err == nil {
		scenarios, err = file.Sweep(o.Options, o.sweeps)
	}
	if err != nil {
		return nil, source.ConfigError(err)
	}
	r.source.Findings = append(r.source.Findings, scenarios[0].Findings()...)
	return scenarios, nil
}

// setStandard gives a scenario the strategies that a file of keys would get.
func (o *simulateOptions) setStandard(file *scenario.File) error {
	quiet := o.Options
	quiet.Note = nil // The scenario is read again.
	s, err := file.Scenario(quiet)
	if err != nil {
		return err
	}
	list, err := json.Marshal(o.standardFor(s.Cases()[0].Experiment, s.Topic.Partitions))
	o.Set = append(o.Set, "strategies="+string(list))
	return err
}

func (o *simulateOptions) standardFor(e *bench.Experiment, counts []int) []scenario.Spec {
	o.standard = true
	return scenario.Standard(e.Traffic, counts, e.Group.Threads)
}

// loadComparison returns the comparison for an INPUT as scenarios.
func (o *simulateOptions) loadComparison(r *runner) ([]*scenario.Scenario, error) {
	c, err := o.compare(r)
	if err != nil {
		return nil, err
	}
	options := o.Options
	options.Partitions = nil
	if c.OneWindow {
		options.Focus = c.Focus
	}
	return o.sweep(r, o.describe(c, r.args[0]), options, c.Traffic)
}

// sweep applies the options and the sweeps to a scenario that describes an experiment with the given traffic.
func (o *simulateOptions) sweep(
	r *runner, s *scenario.Scenario, options scenario.Options, t *traffic.Traffic,
) ([]*scenario.Scenario, error) {
	options.Files = r.source.Files
	options.Note = r.source.Files.Note
	if t.Replays() {
		options.Trace = t
	} else if t.Keys != nil {
		options.Sample = t
	}
	// Only a file has the paths that --set and --sweep address, and the limits that -p must keep to for a plan.
	if options.Set == nil && o.sweeps == nil && options.Partitions == nil {
		return []*scenario.Scenario{s}, source.ConfigError(s.Resolve(options))
	}
	file, err := s.File()
	if err != nil {
		return nil, err
	}
	scenarios, err := file.Sweep(options, o.sweeps)
	return scenarios, source.ConfigError(err)
}

// describe returns the scenario of a comparison. A strategy that --strategy names has its defaults, as in any scenario.
func (o *simulateOptions) describe(c *plan.Comparison, source string) *scenario.Scenario {
	s := scenario.Describe(o.keys.name, source, c.Experiment)
	s.Topic.Partitions = o.Partitions
	s.Consumers.Count = c.Group.Consumers // A stated group stays the same at every count.
	if o.Strategies == nil {
		s.Strategies = o.standardFor(c.Experiment, o.Partitions)
	}
	return s
}

// hasKeys reports whether the argument is an INPUT instead of a scenario.
func hasKeys(r *runner) bool { return setsTraffic(r) && !source.IsScenario(r.cli.Args().First()) }

func setsTraffic(r *runner) bool {
	return slices.ContainsFunc(r.options, func(o *option) bool { return o.group == trafficGroup && r.isSet(o.names[0]) })
}

// compare reads the INPUT, and completes o.Partitions.
func (o *simulateOptions) compare(r *runner) (*plan.Comparison, error) {
	k := &o.keys
	if len(r.args) != 1 {
		return nil, exit.Usagef("give one INPUT, such as keys.csv or example:airports")
	}
	k.stated.Partitions = o.Partitions
	k.demand.Utilisation = 1
	if err := k.read(r); err != nil {
		return nil, err
	}
	k.demand.Partitions = 0 // The planner only estimates the rates.
	o.Partitions = r.source.PartitionsOrDefault(o.Partitions, k.input.Topic)
	spinner := r.console.Progress("finding the peak", 0)
	defer spinner.Close()
	p, err := plan.New(k.traffic, k.topic, k.demand)
	if err != nil {
		return nil, demandError(r, err)
	}
	c, err := p.Compare(o.Partitions...)
	if err != nil {
		return nil, demandError(r, err)
	}
	spinner.Close()
	r.source.Findings = k.traffic.FindingsOn(k.topic)
	if c.OneWindow {
		r.console.Note("some keys have bursts; simulating each row in its own worst time window")
	}
	return c, nil
}

// show prints the scenario that is equivalent to an INPUT and its flags.
func (o *simulateOptions) show(r *runner) error {
	if err := r.conflict("show", "set", "sweep", "strategy", "seed"); err != nil {
		return err
	}
	c, err := o.compare(r)
	if err != nil {
		return err
	}
	source, err := scenario.RelativeSource(r.out.Path, r.args[0])
	if err != nil {
		return exit.Usagef("--show: %w", err)
	}
	s := o.describe(c, source)
	s.Workload.Coverage = config.Share(r.source.Files.Coverage)
	file, err := s.File()
	if err != nil {
		return err
	}
	text := file.String()
	if flags := r.readingFlags("coverage"); flags != "" {
		text = "# Run this scenario with " + reports.EscapeText(flags[1:]) + "\n" + text
	}
	if c.OneWindow {
		r.console.Note("a scenario file cannot select those windows, so this one is not equivalent")
		text = "# This scenario has the key shares of the whole input, without its bursts.\n" + text
	}
	return r.out.Print(text)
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

// printEstimate announces a long simulation before it starts.
func (r *runner) printEstimate(w bench.Work) {
	if w.Seconds >= console.LongRun.Seconds() {
		r.console.Notef("simulating %s million records; estimated time: roughly %s", units.FormatCount(int64(w.Records/1e6)),
			units.FormatSeconds(w.Seconds))
	}
}
