package main

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/scenario"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/views"
)

var simulateCommand = command{
	name:    "simulate",
	args:    "[SCENARIO...]",
	summary: "Compare partitioning strategies on lag, latency, ordering and fairness",
	help: scenarioHelp + `
See "keyspread guide scenarios". The exit code is 3 if an assertion in the scenario fails.

Examples:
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
}

func defineSimulate(r *runner) action {
	var o simulateOptions
	var list, show, schema, validate bool
	bind(r, &o.Strategies, listOf(nonEmpty), "strategy,s NAME,...|all",
		"strategies to compare (default: those in the scenario)")
	bind(r, &o.Partitions, partitionCounts, "partitions,p N,...", "override the partition counts")
	bindRepeated(r, &o.Set, nonEmpty, "set PATH=VALUE", "override a field, such as workload.rate=8000/s")
	bindRepeated(r, &o.sweeps, scenario.ParseSweep, "sweep PATH=VALUE,...", "run once per value, such as salts=1..8")
	r.flag("skew DISTRIBUTION,...", "sweep the user distribution, such as zipf:0.5..1.5", func(text string) error {
		sweep, err := scenario.ParseSweep("workload.users.distribution=" + text)
		o.sweeps = append(o.sweeps, sweep)
		return err
	})
	bind(r, &o.runs, intRange(1, 1000), "runs N", "repeat with N seeds, and report medians and ranges").def(1)
	bind(r, &o.RandomSeed, optional(parseSeed), "random-seed SEED", "override the random seed")
	r.warnOnlyFlag()
	r.group = "Scenario files"
	r.boolFlag(&list, "list", "list the built-in scenarios and strategies")
	r.boolFlag(&show, "show", "print the scenario file")
	r.boolFlag(&validate, "validate", "check one or more scenarios without running them")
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
		case validate && len(r.args) > 0:
			return nil, o.validate(r)
		case len(r.args) > 1:
			return nil, usagef("give one scenario, not %d", len(r.args))
		case show && r.redactor != nil:
			return nil, usagef("--show prints the file unchanged; remove --show or --redact")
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
	r.redactor.Outcome(outcome)
	return views.Simulate(outcome), nil
}

// load returns one scenario for each combination of swept values.
func (o *simulateOptions) load(r *runner, path string) (variants []*scenario.Scenario, err error) {
	file, err := readScenario(r, path, &o.Options)
	if err == nil {
		variants, err = file.Sweep(o.Options, o.sweeps)
	}
	return variants, r.configError(err)
}

func (o *simulateOptions) validate(r *runner) error {
	var valid string
	var errs []error
	for _, path := range r.args {
		if _, err := o.load(r, path); err != nil {
			errs = append(errs, err)
		} else {
			valid += reports.EscapeText(path) + ": valid\n"
		}
	}
	return errors.Join(append(errs, r.print(valid))...)
}

// readScenario parses a scenario file, and sets the options for reading the files that it names.
func readScenario(r *runner, path string, o *scenario.Options) (*scenario.File, error) {
	dir := filepath.Dir(path)
	o.Variable, o.Files, o.Note = os.LookupEnv, r.input, r.note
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
	file, name, err := r.openScenario(scenarios, path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	if isTopic(path) {
		return nil, usagef("%s is a topic, not a scenario; name it in workload.replay.trace (see keyspread guide scan)", path)
	}
	if slices.Contains([]string{".csv", ".tsv", ".parquet", ".ndjson"}, filepath.Ext(path)) ||
		strings.HasPrefix(path, scenario.ExamplePrefix) {
		return nil, usagef("%s holds keys, not a scenario; name it in workload.profile (see keyspread guide hot-key)", path)
	}
	return scenario.ReadFile(file, name)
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
	var strategies []views.Entry
	for _, s := range strategy.All() {
		strategies = append(strategies, views.Entry{Name: s.Name, Text: s.Help})
	}
	return r.listScenarios(scenarios, strategies, func(content io.Reader, name string) (string, error) {
		file, err := scenario.ReadFile(content, name)
		if err != nil {
			return "", err
		}
		return file.Question(), nil
	})
}
