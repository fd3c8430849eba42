package main

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/config"
	"github.com/keyspread/keyspread/bench/ingest"
	"github.com/keyspread/keyspread/bench/scenario"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/figures"
)

// maxRuns is how many random seeds a simulation is run with at most.
const maxRuns = 1000

func simulateCommand() *cli.Command {
	return &cli.Command{
		Name:      "simulate",
		Usage:     "what do these strategies do to balance, lag, latency, order and fairness, over time?",
		ArgsUsage: "SCENARIO",
		Description: `Plays traffic through each strategy of a scenario: a row a strategy, with what it
gains and what it costs, and below it the cost in words. SCENARIO is a YAML file,
- for standard input, or the name of an embedded one:

  keyspread simulate --list
  keyspread simulate bot-among-users
  keyspread simulate my.yaml --set workload.rate=80000/s --partitions 12,24
  keyspread simulate bot-among-users --sweep salts=1,2,4,8 --figures out
  keyspread simulate my.yaml --strategy key-hash,two-choices --runs 20
  keyspread simulate my.yaml --strategy all --figures out
  keyspread simulate my.yaml --skew zipf:0.1..2.0 --figures out
  keyspread simulate --schema > scenario.schema.json

--set changes values of the file by their path before it is checked, as often as
it is given. --sweep runs all combinations of the values of a strategy's
parameter, or of any value by its path. Where the scenario asserts limits that are
broken the exit code is 3. $NAME in a file is taken from the environment. Traces and
profiles are found as seen from the folder of the scenario.`,
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "list", Usage: "list the embedded scenarios and the strategies"},
			&cli.BoolFlag{Name: "schema", Usage: "print the JSON schema of scenarios, for editors"},
			&cli.BoolFlag{Name: "validate", Usage: "only say whether the scenarios are right, of several files too"},
			&cli.BoolFlag{Name: "show", Usage: "print the scenario as it is written"},
			&cli.StringSliceFlag{Name: "set", Usage: "change a value of the scenario: `PATH=VALUE`, as in workload.rate=80000/s"},
			&cli.StringFlag{Name: "strategy", Aliases: []string{"s"}, Usage: "only the strategies `NAME[,NAME…]`: those of the scenario, or others with their defaults; all: every one there is"},
			&cli.StringFlag{Name: "partitions", Aliases: []string{"p"}, Usage: "partition count `N[,N…]` instead of the scenario's"},
			&cli.StringSliceFlag{Name: "sweep", Usage: "run every value: `NAME=V,V…`, as in salts=1,2,4,8 or salts=1..8"},
			&cli.StringFlag{Name: "skew", Usage: "run every distribution of the users: `LAW[,LAW…]`, as in zipf:0.1..2.0; the same as --sweep workload.users.distribution=…"},
			&cli.IntFlag{Name: "runs", Value: 1, Usage: "medians and the range of 95 % over `N` random seeds"},
			&cli.Uint64Flag{Name: "random-seed", Usage: "`SEED` instead of the scenario's"},
			&cli.BoolFlag{Name: "warn-only", Usage: "exit with 0 where an assertion is broken, and say so"},
			nullMarkerFlag, inputFormatFlag, columnsFlag, skipBadFlag, memoryFlag,
			formatFlag("text, markdown, csv, json or bench (Go benchmark format, for benchstat)"), outputFlag,
			&cli.StringFlag{Name: "figures", Usage: "write figures to `DIR`, as SVG and PNG"},
		},
		Action: simulate,
	}
}

func simulate(c *cli.Context) error {
	f, err := format(c)
	if err != nil {
		return err
	}
	switch {
	case c.Bool("list"):
		return writeOutput(c, func(w io.Writer) error { return listScenarios(w, f) })
	case c.Bool("schema"):
		return writeOutput(c, func(w io.Writer) error {
			_, err := fmt.Fprintf(w, "%s\n", scenario.Schema())
			return err
		})
	case c.Bool("validate"):
		return validateScenarios(c)
	}
	if c.NArg() != 1 {
		return usagef("simulate takes one SCENARIO, a file or one of %s (- for standard input), not %d", strings.Join(scenario.Examples(), ", "), c.NArg())
	}
	if c.Bool("show") {
		r, _, err := openScenario(c, c.Args().First())
		if err != nil {
			return err
		}
		defer r.Close()
		return show(c, r)
	}
	if n := c.Int("runs"); n < 1 || n > maxRuns {
		return usagef("--runs: %d is not from 1 to %d", n, maxRuns)
	}
	list, err := readScenarios(c, c.Args().First())
	if err != nil {
		return scenarioError(c, err)
	}
	options := bench.RunOptions{Runs: c.Int("runs"), Estimate: announce(c)}
	if options.Memory, err = memoryLimit(c); err != nil {
		return err
	}
	passes := 0
	for _, s := range list {
		passes += bench.Passes(s, options)
	}
	bar := newProgress(c, list[0].Name, passes*100)
	options.Progress = bar.step
	outcome, err := bench.RunAll(c.Context, list, options)
	bar.close()
	if err != nil {
		return withoutSwept(c, err)
	}
	redactor(c).Outcome(outcome)
	if _, err := saveFigures(c, figures.Outcome(outcome)); err != nil {
		return err
	}
	if err := writeOutput(c, func(w io.Writer) error { return reports.Outcomes(w, f, outcome) }); err != nil {
		return err
	}
	if f == reports.CSV || f == reports.Bench { // formats without a place for them
		for _, warning := range reports.OutcomeWarnings(outcome) {
			notes(c)(warning)
		}
	}
	return assertOutcome(c, outcome)
}

// assertOutcome returns an error if an assertion is broken, unless that is only to
// be said.
func assertOutcome(c *cli.Context, o *bench.Outcome) error {
	if len(o.Violations) == 0 {
		return nil
	}
	var lines []string
	for _, b := range o.Violations {
		lines = append(lines, fmt.Sprintf("assertion broken: %s (%s)", reports.EscapeText(b.String()), reports.EscapeText(b.Assertion)))
	}
	text := strings.Join(lines, "\n  ")
	if c.Bool("warn-only") {
		notes(c)(text + "; exit code 0 instead of 3, because of --warn-only")
		return nil
	}
	return brokenError{text}
}

// withoutSwept leaves out of an error the swept values that may hold names, which
// stand in the labels of rows, if names are to be redacted.
func withoutSwept(c *cli.Context, err error) error {
	if !redacting(c) {
		return err
	}
	text := err.Error()
	for _, swept := range c.StringSlice("sweep") {
		s, wrong := scenario.ParseSweep(swept)
		if wrong != nil {
			continue
		}
		for _, value := range s.Values {
			if (scenario.Setting{Path: s.Path, Value: value}).Private() {
				text = strings.ReplaceAll(text, value, "(redacted)")
			}
		}
	}
	if text == err.Error() {
		return err
	}
	return errors.New(text)
}

// openScenario opens a scenario and returns its name for messages.
func openScenario(c *cli.Context, path string) (io.ReadCloser, string, error) {
	return openAmong(c, path, scenario.Examples(), scenario.OpenExample)
}

// openAmong opens what is embedded under one of some names, or a file.
func openAmong(c *cli.Context, path string, names []string, embedded func(name string) (io.Reader, string, error)) (io.ReadCloser, string, error) {
	if comesAlong(c, path, names) {
		content, name, err := embedded(path)
		return io.NopCloser(content), name, err
	}
	if err := notInput(c, path); err != nil {
		return nil, "", err
	}
	if path == "-" {
		return io.NopCloser(c.App.Reader), "standard input", nil
	}
	file, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) && !strings.ContainsAny(path, `/\.`) {
		return nil, "", usagef("no file %q, and no embedded scenario of this name: %s", path, config.Suggest(path, names))
	}
	if err != nil {
		return nil, "", err
	}
	return file, path, nil
}

// comesAlong tells whether a path is one of the names of what is embedded. They mean the
// same in every directory: a folder of figures may have the name there, or the file that
// a shell has just made for what --show prints.
func comesAlong(c *cli.Context, path string, names []string) bool {
	if !slices.Contains(names, path) {
		return false
	}
	if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() {
		notes(c)(fmt.Sprintf("%s is what comes with keyspread; for the file write ./%[1]s", path))
	}
	return true
}

// parseScenario reads the YAML of a scenario.
func parseScenario(c *cli.Context, path string) (*scenario.File, error) {
	r, name, err := openScenario(c, path)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return scenario.ReadFile(r, name)
}

// readScenarios reads a scenario as the flags change it; a sweep makes several.
func readScenarios(c *cli.Context, path string) ([]*scenario.Scenario, error) {
	file, err := parseScenario(c, path)
	if err != nil {
		return nil, err
	}
	options, err := scenarioOptions(c, path)
	if err != nil {
		return nil, err
	}
	if c.IsSet("partitions") {
		if options.Partitions, err = counts(c, "partitions", maxLoads); err != nil {
			return nil, err
		}
	}
	if c.IsSet("random-seed") {
		seed := c.Uint64("random-seed")
		options.RandomSeed = &seed
	}
	if c.IsSet("strategy") {
		for _, name := range strings.Split(c.String("strategy"), ",") {
			options.Strategies = append(options.Strategies, strings.TrimSpace(name))
		}
	}
	sweeps, err := sweepsOf(c)
	if err != nil {
		return nil, err
	}
	return file.Sweep(options, sweeps)
}

// sweepsOf reads the flags that run several values.
func sweepsOf(c *cli.Context) (sweeps []scenario.Sweep, err error) {
	add := func(flag, text string) error {
		s, err := scenario.ParseSweep(text)
		if err != nil {
			return usagef("--%s: %w", flag, err)
		}
		sweeps = append(sweeps, s)
		return nil
	}
	for _, text := range c.StringSlice("sweep") {
		if err := add("sweep", text); err != nil {
			return nil, err
		}
	}
	if c.IsSet("skew") {
		if err := add("skew", "workload.users.distribution="+c.String("skew")); err != nil {
			return nil, err
		}
	}
	return sweeps, nil
}

// scenarioError makes what is wrong with a scenario, or with a value of a flag, wrong
// use of the command, unless a file that it names cannot be read, and leaves out the
// lines of a file whose names are not to be shown.
func scenarioError(c *cli.Context, err error) error {
	var all config.Errors
	if all.Add(err); len(all) == 0 {
		return err
	}
	failure := false
	for _, wrong := range all {
		failure = failure || wrong.Err != nil
		if redacting(c) {
			wrong.Excerpt = ""
		}
	}
	if err = all.Err(); failure {
		return err
	}
	if redacting(c) && !strings.HasPrefix(all[0].Name, "--") { // what was typed may be shown
		err = redactedError{err}
	}
	return usageError{err}
}

// scenarioOptions returns how a scenario is read, and the files that it names: as
// seen from its folder.
func scenarioOptions(c *cli.Context, path string) (scenario.Options, error) {
	files, err := readOptions(c)
	if err != nil {
		return scenario.Options{}, err
	}
	said := map[string]bool{}
	return scenario.Options{
		Set:      slices.Clone(c.StringSlice("set")),
		Variable: os.LookupEnv,
		Files:    files,
		Note: func(line string) { // a scenario may be read several times
			if !said[line] {
				said[line] = true
				notes(c)(line)
			}
		},
		Open: func(name string) (io.ReadCloser, string, error) {
			if name == "-" {
				return nil, "", errors.New("standard input cannot be named in a scenario: name a file")
			}
			if strings.HasPrefix(name, scenario.ExamplePrefix) {
				content, file, err := scenario.OpenInput(name)
				if err != nil {
					return nil, "", err
				}
				r, err := ingest.Open("-", content)
				return r, file, err
			}
			if path != "-" && !filepath.IsAbs(name) {
				name = filepath.Join(filepath.Dir(path), name)
			}
			if err := notInput(c, name); err != nil {
				return nil, "", err
			}
			r, err := ingest.Open(name, nil)
			return r, name, err
		},
	}, nil
}

// validateScenarios says which scenarios are right.
func validateScenarios(c *cli.Context) error {
	if c.NArg() == 0 {
		return usagef("simulate --validate takes files of scenarios")
	}
	var wrong badFiles
	var right []string
	for _, path := range c.Args().Slice() {
		file, err := parseScenario(c, path)
		if err == nil {
			var options scenario.Options
			if options, err = scenarioOptions(c, path); err == nil {
				_, err = file.Scenario(options)
			}
		}
		if err != nil {
			wrong = append(wrong, scenarioError(c, err))
			continue
		}
		right = append(right, path)
	}
	if err := writeOutput(c, func(w io.Writer) error {
		for _, path := range right {
			if _, err := fmt.Fprintf(w, "%s: valid\n", reports.EscapeText(path)); err != nil {
				return err
			}
		}
		return nil
	}); err != nil {
		return err
	}
	if len(wrong) > 1 {
		return wrongScenarios{wrong}
	}
	return wrong.error()
}

// wrongScenarios are the mistakes of several files.
type wrongScenarios struct{ badFiles }

func (w wrongScenarios) Error() string {
	text := fmt.Sprintf("%d of the scenarios are wrong:", len(w.badFiles))
	for _, err := range w.badFiles {
		text += "\n" + err.Error()
	}
	return text
}

// listScenarios lists the embedded scenarios with their questions, and strategies.
func listScenarios(w io.Writer, f reports.Format) error {
	var list []reports.NamedText
	for _, name := range scenario.Examples() {
		content, file, err := scenario.OpenExample(name)
		if err != nil {
			return err
		}
		parsed, err := scenario.ReadFile(content, file)
		if err != nil {
			return err
		}
		list = append(list, reports.NamedText{Name: name, Text: parsed.Question()})
	}
	var strategies []reports.NamedText
	for _, s := range strategy.All() {
		strategies = append(strategies, reports.NamedText{Name: s.Name, Text: s.Help})
	}
	return reports.ScenarioList(w, f, list, strategies)
}
