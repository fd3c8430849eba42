package main

import (
	"cmp"
	"errors"
	"io"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/ingest"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/scenario"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/views"
)

var simulateCommand = command{
	name:    "simulate",
	args:    "[INPUT|SCENARIO...]",
	summary: "Compare partitioning strategies on lag, latency, ordering and fairness",
	help: `With --consumer-rate or --processing-time, simulate compares key hashing, salting and isolation for
the keys of INPUT. Otherwise it runs one SCENARIO.

` + inputHelp + "\n" + scenarioHelp + `
See "keyspread guide scenarios". The exit code is 3 if an assertion in the scenario fails.

Examples:
  keyspread simulate example:airports -p 12 --rate 20000/s --consumer-rate 2500/s
  keyspread simulate --list
  keyspread simulate bot-among-users --figures out
  keyspread simulate bot-among-users --strategy salted --sweep salts=2,4,8`,
	define: defineSimulate,
}

var scenarios = library{scenario.Examples(), scenario.OpenExample}

type simulateOptions struct {
	scenario.Options
	sweeps []scenario.Sweep
	runs   int

	// These are for an INPUT.
	keys        planOptions
	comparisons []*plan.Comparison
}

func defineSimulate(r *runner) action {
	var o simulateOptions
	var list, show, schema bool
	bind(r, &o.Strategies, listOf(nonEmpty), "strategy,s NAME,...|all",
		"strategies to compare (default: those in the scenario)")
	bind(r, &o.Partitions, partitionCounts, "partitions,p N,...", "partition counts (default: those in the scenario, detected, or 12)")
	bindRepeated(r, &o.Set, nonEmpty, "set PATH=VALUE", "override a field, such as workload.rate=8000/s")
	bindRepeated(r, &o.sweeps, scenario.ParseSweep, "sweep PATH=VALUE,...", "run once per value, such as salts=1..8")
	bind(r, &o.runs, intRange(1, 1000), "runs N", "repeat with N seeds, and report medians and ranges").def(1)
	bind(r, &o.Seed, optional(parseSeed), "seed SEED", "override the random seed")
	r.warnOnlyFlag()
	trafficFlags(r, &o.keys.demand)
	r.consumersFlag(&o.keys.demand)
	r.clientFlag(&o.keys.stated)
	r.encodingFlag(&o.keys.stated)
	r.group = "Scenario files"
	r.boolFlag(&list, "list", "list the built-in scenarios and strategies")
	r.boolFlag(&show, "show", "print the scenario file, or the equivalent scenario for an INPUT")
	r.boolFlag(&schema, "schema", "print the JSON schema of scenario files")
	r.inputFlags()
	r.outputFlags(reports.Bench)
	r.figuresFlag()
	r.redactFlags()
	return func() (*reports.Document, error) {
		switch {
		case list:
			return listSimulations(r)
		case schema:
			return nil, r.print(string(scenario.Schema()) + "\n")
		case len(r.args) > 1:
			return nil, usagef("give one scenario, not %d", len(r.args))
		case show && r.redactor != nil:
			return nil, usagef("--show prints the file unchanged; remove --show or --redact")
		case show && hasKeys(r):
			return nil, o.show(r)
		case show:
			file, _, err := r.openScenario(scenarios, r.cli.Args().First())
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
	variants, err := o.load(r, r.cli.Args().First())
	if err != nil {
		return nil, err
	}
	options := bench.RunOptions{Runs: o.runs, Memory: r.input.Memory, Estimate: r.printEstimate}
	passes := 0
	for _, s := range variants {
		passes += bench.Passes(s, options)
	}
	bar := r.progress(variants[0].Name, 100*passes)
	defer bar.close()
	options.Progress = bar.step
	outcome, err := bench.RunAll(r.ctx, variants, options)
	if err != nil && r.redactor != nil {
		err = redactSweeps(err, o.sweeps)
	}
	if err != nil {
		return nil, err
	}
	if !r.isSet("set", "sweep") { // The calculation does not know of other parameters.
		for _, c := range o.comparisons {
			c.Warn(outcome.Results)
		}
	}
	r.redactor.Outcome(outcome)
	return views.Simulate(outcome), nil
}

// load returns one scenario for each combination of swept values.
func (o *simulateOptions) load(r *runner, path string) (variants []*scenario.Scenario, err error) {
	if !hasKeys(r) {
		file, err := readScenario(r, path, &o.Options)
		if err == nil {
			variants, err = file.Sweep(o.Options, o.sweeps)
		}
		return variants, r.configError(err)
	}
	if o.comparisons, err = o.compare(r); err != nil {
		return nil, err
	}
	options := o.Options
	options.Partitions, options.Files, options.Note = nil, r.input, r.note
	for _, c := range o.comparisons {
		file, err := c.File(&options)
		if err != nil {
			return nil, err
		}
		more, err := file.Sweep(options, o.sweeps)
		if err != nil {
			return nil, r.configError(err)
		}
		variants = append(variants, more...)
	}
	return variants, nil
}

// hasKeys reports whether the argument is an INPUT instead of a scenario.
func hasKeys(r *runner) bool {
	return slices.ContainsFunc(r.options, func(o *option) bool { return o.group == trafficGroup && r.isSet(o.names[0]) })
}

// compare reads the INPUT, and returns one scenario for each partition count.
func (o *simulateOptions) compare(r *runner) (comparisons []*plan.Comparison, err error) {
	k, path := &o.keys, r.cli.Args().First()
	switch {
	case len(r.args) != 1:
		return nil, usagef("give one INPUT, such as keys.csv or example:airports")
	case slices.Contains(scenarios.names, path) || slices.Contains([]string{".yaml", ".yml"}, filepath.Ext(path)):
		return nil, usagef("%s is a scenario, which sets its own traffic; change it with --set, "+
			"as in --set workload.rate=8000/s --set consumers.service.rate=2500/s", path)
	}
	k.stated.Partitions, k.demand.Utilisation, k.demand.MaxPartitions = o.Partitions, 1, 1
	if err := k.read(r); err != nil {
		return nil, err
	}
	k.demand.Partitions = 0 // The planner only estimates the rates.
	counts := r.partitionsOrDefault(o.Partitions, k.input.topic)
	spinner := r.progress("choosing parameters", 0)
	defer spinner.close()
	p, err := plan.New(k.source, k.demand)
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
	if r.notes(k.caveats); comparisons[0].OneWindow {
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
	if c.Source, err = scenario.RelativeSource(r.output, c.Source); err != nil {
		return usagef("--show: %w", err)
	}
	text, err := c.YAML()
	if flags := r.readingFlags(); flags != "" {
		text = "# Run this scenario with " + reports.EscapeText(flags[1:]) + "\n" + text
	}
	if c.OneWindow {
		r.note("a scenario file cannot select that window, so this one is not equivalent")
		text = "# This scenario has the key shares of the whole input, without its bursts.\n" + text
	}
	return cmp.Or(err, r.print(text))
}

// readScenario parses a scenario file, and sets the options for reading the files that it names.
func readScenario(r *runner, path string, o *scenario.Options) (*scenario.File, error) {
	dir := filepath.Dir(path)
	o.Files, o.Note = r.input, r.note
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
	file, name, err := r.openScenario(scenarios, path)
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
		"--consumer-rate 2500/s --show", path, ingest.ShellQuote(path))
}

// redactSweeps removes swept keys and tenants, which errors mention without quotes.
func redactSweeps(err error, sweeps []scenario.Sweep) error {
	for _, s := range sweeps {
		for _, value := range s.Values {
			if (scenario.Setting{Path: s.Path, Value: value}).Private() {
				err = errors.New(strings.ReplaceAll(err.Error(), value, "(redacted)"))
			}
		}
	}
	return err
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
	for _, s := range strategy.All() {
		strategies = append(strategies, views.Entry{Name: s.Name, Text: s.Help})
	}
	return views.Catalog(examples, strategies), nil
}
