package main

import (
	"encoding/hex"
	"fmt"
	"io"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/redact"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/views"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports"
)

const trafficGroup = "Traffic"

var simulateCommand = command{
	name:    "simulate",
	args:    "[INPUT|SCENARIO|PLAN...]",
	summary: "Compare partitioning strategies on lag, latency, ordering and fairness",
	help: `With --consumer-rate or --processing-time, simulate compares key hashing, salting and isolation for
the keys of INPUT. If INPUT has tenants, it compares quotas, fair queuing, dedicated partitions and
shuffle sharding by the latency of the other tenants. For a SCENARIO, these flags override the file.
A PLAN from "plan -o plan.json" runs as a scenario, on its own input or on the next argument.

` + inputHelp + "\n" + scenarioHelp + `
See "keyspread guide scenarios". The exit code is 3 if an assertion in the scenario fails.

Examples:
  keyspread simulate example:airports -p 12 --rate 20000/s --consumer-rate 2500/s
  keyspread simulate --list
  keyspread simulate bot-among-users --chart lag -o lag.png
  keyspread simulate bot-among-users --strategy salted --sweep salts=2,4,8`,
	define: defineSimulate,
}

var builtIn = library{scenario.Examples(), scenario.OpenExample}

type simulateOptions struct {
	scenario.Options
	sweeps []scenario.Sweep
	runs   int
	isPlan bool // the first argument is a saved plan

	// These are for an INPUT.
	keys        planOptions
	comparisons []*plan.Comparison
}

func defineSimulate(r *runner) action {
	var o simulateOptions
	var list, showFile, schema bool
	bind(r, &o.Strategies, listOf(nonEmpty), "strategy,s NAME,...|all",
		"strategies to compare (default: those in the scenario)")
	bind(r, &o.Partitions, partitionCounts, "partitions,p N,...", "partition counts (default: those in the scenario, detected, or 12)")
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
			return nil, r.print(string(scenario.Schema()) + "\n")
		case len(r.args) > 0 && isPlanFile(r.args[0]):
			o.isPlan = true
			if showFile {
				return nil, usagef("--show needs a scenario or an INPUT; for the scenario of a plan, use --format json")
			}
		case len(r.args) > 1:
			return nil, usagef("give one scenario, not %d", len(r.args))
		case showFile && r.names != nil:
			return nil, usagef("--show prints the file unchanged; remove --show or --redact")
		case showFile && hasKeys(r):
			return nil, o.show(r)
		case showFile && setsTraffic(r):
			return nil, usagef("--show prints the file unchanged; remove --show or the flags for the traffic")
		case showFile:
			file, _, err := r.openScenario(builtIn, r.cli.Args().First())
			if err != nil {
				return nil, err
			}
			defer file.Close()
			return nil, r.write(copyFrom(file))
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
	for _, s := range scenarios {
		if err := r.redactSweeps(s); err != nil {
			return nil, err
		}
		cases = append(cases, s.Cases()...)
	}
	work := simulator.Estimate(scenario.Experiments(cases)...)
	r.printEstimate(work)
	bar := r.progress(scenarios[0].Name, work.Steps)
	defer bar.close()
	simulator.Progress = bar.step

	outcome, err := scenario.Run(r.ctx, simulator, scenarios...)
	if err != nil {
		return nil, err
	}
	if !r.isSet("set", "sweep") { // The calculation does not know of other parameters.
		o.warnOfOtherWindows(outcome.Results)
	}
	dropGeneralWarning(r, outcome.Results)
	return show(r, views.Simulate, outcome), nil
}

// dropGeneralWarning removes the input's warning about shared keys if another names the strategies that reorder them.
func dropGeneralWarning(r *runner, rows []*scenario.Row) {
	reorders := func(row *scenario.Row) bool { return finding.Has(row.Findings, finding.ReordersSharedKeys) }
	if !slices.ContainsFunc(rows, reorders) {
		return
	}
	general := func(f finding.Finding) bool { return f.Code == finding.SharedKeys }
	r.findings = slices.DeleteFunc(slices.Clone(r.findings), general)
	for _, row := range rows {
		row.Findings = slices.DeleteFunc(row.Findings, general)
	}
}

// simulator returns a runner that keeps to --memory.
func (r *runner) simulator() bench.Runner {
	return bench.Runner{Check: func() error {
		if err := r.input.Memory.CheckLive(); err != nil {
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
		return usagef("--redact: %w", err)
	}
	return nil
}

func (o *simulateOptions) warnOfOtherWindows(rows []*scenario.Row) {
	for _, c := range o.comparisons {
		for i, compared := range c.Strategies {
			for _, row := range rows {
				if row.Partitions == c.Topic.Partitions && row.Strategy == scenario.SpecOf(compared).Name {
					c.Warn(i, row.Result)
				}
			}
		}
	}
}

// load returns one scenario for each combination of swept values.
func (o *simulateOptions) load(r *runner, path string) (scenarios []*scenario.Scenario, err error) {
	if o.isPlan {
		return o.loadPlan(r)
	}
	if hasKeys(r) {
		return o.loadComparisons(r)
	}
	file, err := readScenario(r, path, &o.Options)
	if err == nil && setsTraffic(r) {
		var overrides []string
		overrides, err = o.flagOverrides(r, file)
		o.Set = slices.Concat(overrides, o.Set)
	}
	if err == nil {
		scenarios, err = file.Sweep(o.Options, o.sweeps)
	}
	if err != nil {
		return nil, r.configError(err)
	}
	r.findings = append(r.findings, scenarios[0].Findings()...)
	return scenarios, nil
}

// loadComparisons returns the comparisons for an INPUT as scenarios.
func (o *simulateOptions) loadComparisons(r *runner) (scenarios []*scenario.Scenario, err error) {
	if o.comparisons, err = o.compare(r); err != nil {
		return nil, err
	}
	options := o.Options
	options.Partitions = nil
	for _, c := range o.comparisons {
		s, err := o.describe(c, r.args[0])
		if err != nil {
			return nil, err
		}
		more, err := o.sweep(r, s, options, c.Traffic)
		if err != nil {
			return nil, err
		}
		scenarios = append(scenarios, more...)
	}
	return scenarios, nil
}

// sweep applies the options and the sweeps to a scenario that describes an experiment with the given traffic.
func (o *simulateOptions) sweep(
	r *runner, s *scenario.Scenario, options scenario.Options, t *traffic.Traffic,
) ([]*scenario.Scenario, error) {
	options.Files = r.input
	options.Note = r.input.Note
	if t.Replays() {
		options.Trace = t
	} else if t.Keys != nil {
		options.Sample = t
	}
	// Only a file has the paths that --set and --sweep address, and the limits that -p must keep to for a plan.
	if options.Set == nil && o.sweeps == nil && options.Partitions == nil {
		return []*scenario.Scenario{s}, r.configError(s.Resolve(options))
	}
	file, err := s.File()
	if err != nil {
		return nil, err
	}
	scenarios, err := file.Sweep(options, o.sweeps)
	return scenarios, r.configError(err)
}

// describe returns the scenario of a comparison, with the strategies for tenants if the traffic has tenants.
func (o *simulateOptions) describe(c *plan.Comparison, source string) (*scenario.Scenario, error) {
	e := *c.Experiment
	forTenants, err := bench.TenantStrategies(&e)
	if err != nil {
		return nil, err
	}
	if forTenants != nil && o.Strategies == nil { // --strategy can select any of them.
		e.Strategies = e.Strategies[:1]
		// No strategy for tenants helps the tenant of a hot key, so salting stays if it relieves a busy consumer.
		if hashed, salted := c.Utilisation[0], c.Utilisation[1]; hashed > 0.8 && salted < 0.9*hashed {
			e.Strategies = c.Strategies[:2]
		}
	}
	e.Strategies = slices.Concat(e.Strategies, forTenants)
	return scenario.Describe(o.keys.name, source, &e), nil
}

// hasKeys reports whether the argument is an INPUT instead of a scenario.
func hasKeys(r *runner) bool { return setsTraffic(r) && !isScenario(r.cli.Args().First()) }

func setsTraffic(r *runner) bool {
	return slices.ContainsFunc(r.options, func(o *option) bool { return o.group == trafficGroup && r.isSet(o.names[0]) })
}

// compare reads the INPUT, and returns one scenario for each partition count.
func (o *simulateOptions) compare(r *runner) (comparisons []*plan.Comparison, err error) {
	k := &o.keys
	if len(r.args) != 1 {
		return nil, usagef("give one INPUT, such as keys.csv or example:airports")
	}
	k.stated.Partitions = o.Partitions
	k.demand.Utilisation = 1
	if err := k.read(r); err != nil {
		return nil, err
	}
	k.demand.Partitions = 0 // The planner only estimates the rates.
	counts := r.partitionsOrDefault(o.Partitions, k.input.Topic)
	spinner := r.progress("choosing parameters", 0)
	defer spinner.close()
	p, err := plan.New(k.traffic, k.topic, k.demand)
	if err != nil {
		return nil, demandError(r, err)
	}
	for _, n := range counts {
		c, err := p.Compare(n)
		if err != nil {
			return nil, demandError(r, err)
		}
		comparisons = append(comparisons, c)
	}
	spinner.close()
	r.findings = k.traffic.FindingsOn(k.topic)
	if comparisons[0].OneWindow {
		r.note("some keys have bursts; simulating only the worst time window")
	}
	return comparisons, nil
}

// show prints the scenario that is equivalent to an INPUT and its flags.
func (o *simulateOptions) show(r *runner) error {
	if err := r.conflict("show", "set", "sweep", "strategy", "seed"); err != nil {
		return err
	} else if len(o.Partitions) > 1 {
		return usagef("each partition count has its own scenario; use --show with -p %d", o.Partitions[0])
	}
	comparisons, err := o.compare(r)
	if err != nil {
		return err
	}
	c := comparisons[0]
	source, err := scenario.RelativeSource(r.output, r.args[0])
	if err != nil {
		return usagef("--show: %w", err)
	}
	s, err := o.describe(c, source)
	if err != nil {
		return err
	}
	file, err := s.File()
	if err != nil {
		return err
	}
	text := file.String()
	if flags := r.readingFlags(); flags != "" {
		text = "# Run this scenario with " + reports.EscapeText(flags[1:]) + "\n" + text
	}
	if c.OneWindow {
		r.note("a scenario file cannot select that window, so this one is not equivalent")
		text = "# This scenario has the key shares of the whole input, without its bursts.\n" + text
	}
	return r.print(text)
}

// readScenario parses a scenario file, and sets the options for reading the files that it names.
func readScenario(r *runner, path string, o *scenario.Options) (*scenario.File, error) {
	dir := filepath.Dir(path)
	o.Files, o.Note = r.input, r.input.Note
	o.Open = func(name string) (io.ReadCloser, string, error) {
		if isTopic(name) {
			return r.openTopic(name)
		}
		file, resolved, err := scenario.Opener(dir)(name)
		if err == nil {
			if err = r.protectInput(resolved); err != nil {
				file.Close()
			}
		}
		return file, resolved, err
	}
	if isTopic(path) || traffic.IsKeySpace(path) || strings.HasPrefix(path, scenario.ExamplePrefix) || keyFile.MatchString(path) {
		return nil, keysNotScenario(r, path)
	}
	file, name, err := r.openScenario(builtIn, path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return scenario.ReadFile(file, name)
}

var keyFile = regexp.MustCompile(`\.(csv|tsv|parquet|ndjson)(\.gz|\.zst)?$`)

func keysNotScenario(r *runner, path string) error {
	if strings.Contains(path, "@") && isTopic(path) { // The address may hold a password.
		path = "the topic"
	}
	if r.cli.Command.Name == "simulate" {
		return usagef("%s holds keys, not a scenario; add the rates, as in --rate 10000/s --consumer-rate 2500/s", path)
	}
	return usagef("%s holds keys, not a scenario; make one with keyspread simulate %s --rate 10000/s "+
		"--consumer-rate 2500/s --show", path, input.ShellQuote(path))
}

func listSimulations(r *runner) (*reports.Document, error) {
	if len(r.args) > 0 {
		return nil, usagef("--list takes no argument; remove %q", r.args[0])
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
