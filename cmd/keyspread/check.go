package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/config"
	"github.com/keyspread/keyspread/bench/contract"
	"github.com/keyspread/keyspread/bench/ingest"
	"github.com/keyspread/keyspread/bench/scenario"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports"
)

func checkCommand() *cli.Command {
	return &cli.Command{
		Name:      "check",
		Usage:     "does this topic still keep its contract?",
		ArgsUsage: "CONTRACT… [FILE]",
		Description: `Compares keys, read as spread reads them, with the limits that a contract
states, and exits with 3 if one is broken. CONTRACT is YAML:

  topic: orders                       # required, as client and partitions
  client: java                        # preset of the client that writes it
  partitions: 12                      # its present count
  keyEncoding: raw                    # how key texts become bytes
  by: records                         # unit of load: records (default) or bytes
  maxImbalance: 1.5                   # heaviest partition / mean load
  maxKeyShare: 20 %                   # of the load, for the heaviest key
  minDistinctKeys: 1000
  allowedGrowth: [24, 48]             # counts that the topic may grow to
  allowedClients: [franz-go, kafkajs] # must place every key as client does

and, which can be checked without keys:

  scenario: peak.yaml                 # is simulated, see simulate, with
  strategy: key-hash                  # the contract's client and partitions
  maxReorderedShare: 0.1 %            # of the records, in that simulation
  coPartitionedWith: [payments]       # topics that are joined with it
  deadLetterOf: checkout              # whose failed records come here
  workers: {count: 8, hash: murmur2}  # threads behind a partition, by key
  offsetAsVersion: true               # consumers take offsets for versions

--partitions and --client check what a change would make of the topic: the count
must be the present one or in allowedGrowth, the client the present one or in
allowedClients, and the other limits hold there, too.

--from compares with a former revision: a topic cannot shrink, and a change that
moves keys from everywhere to everywhere is refused, unless the contract says
acknowledged: {from: 12, to: 18, because: "…"}. CONTRACT may also be a KafkaTopic of
Strimzi, a topic of topicctl, or a file that plan wrote.

  keyspread check orders.yaml orders.csv
  keyspread check orders.yaml orders.csv --partitions 24 --client franz-go
  keyspread check --from main topics/*.yaml
  keyspread check orders.yaml orders.csv --format junit -o report.xml --github`,
		Flags: []cli.Flag{
			fromFlag,
			&cli.StringFlag{Name: "partitions", Aliases: []string{"p"}, Usage: "check a proposed partition count `N` instead of the contract's"},
			&cli.StringFlag{Name: "client", Aliases: []string{"c"}, Usage: "check a proposed client preset `NAME` instead of the contract's"},
			&cli.StringFlag{Name: "topic", Usage: "only the contract of the topic `NAME`, of a file with several"},
			&cli.BoolFlag{Name: "warn-only", Usage: "exit with 0 where a limit is broken, and say so"},
			&cli.BoolFlag{Name: "github", Usage: "annotate the contract in GitHub Actions and append Markdown to the job summary"},
			nullMarkerFlag, inputFormatFlag, columnsFlag, skipBadFlag, memoryFlag, keySeedFlag,
			formatFlag("text, markdown, csv, json or junit"), outputFlag,
		},
		Action: check,
	}
}

// A brokenError says that a stated limit is broken.
type brokenError struct{ text string }

func (e brokenError) Error() string { return e.text }

func check(c *cli.Context) error {
	f, err := reports.ParseCheckFormat(c.String("format"))
	if err != nil {
		return usagef("--format: %w", err)
	}
	options, err := checkOptions(c)
	if err != nil {
		return err
	}
	paths, source, err := checkArguments(c)
	if err != nil {
		return err
	}
	contracts, err := readContracts(c, paths)
	if err != nil {
		return err
	}
	if options.Client, err = contract.AssumeClient(contracts, options.Client, c.IsSet(fromFlag.Name)); err != nil {
		return usageError{err}
	}
	var before *contract.Revision
	if c.IsSet(fromFlag.Name) {
		if err := notInput(c, c.String(fromFlag.Name)); err != nil {
			return err
		}
		if before, err = contract.ReadRevision(c.Context, c.String(fromFlag.Name), contracts, notes(c)); err != nil {
			return usageError{err}
		}
	}
	contracts, err = contract.Select(contracts, c.String("topic"), source != "")
	if err != nil {
		return usageError{err}
	}
	if source == "" && before == nil && !slices.ContainsFunc(contracts, func(c *contract.Contract) bool { return !c.NeedsKeys() }) {
		return usagef("check takes CONTRACT and FILE (- for standard input, %snpm for an embedded one), not 1 argument", scenario.ExamplePrefix)
	}
	var keys *partition.KeyTable
	if source != "" {
		in, err := readSample(c, source, contracts)
		if err != nil {
			return err
		}
		keys, options.Topic = in.keys, in.topic
	}
	var verdicts []*contract.Verdict
	for _, ct := range contracts {
		if err := c.Context.Err(); err != nil {
			return err
		}
		if options.Baseline, err = before.Baseline(c.Context, ct); err != nil {
			return usageError{err}
		}
		if keys != nil {
			if err := ct.Replays(keys, options); err != nil {
				return usagef("check: %s is a redacted profile: %w", source, err)
			}
		}
		if err := ct.Allows(options); err != nil {
			return usagef("check: topic %s: %w", ct.Topic, err)
		}
		if options.Simulation, err = simulateContract(c, ct, keys, options); err != nil {
			return err
		}
		v := ct.Check(keys, options)
		v.Input = inputName(source)
		verdicts = append(verdicts, v)
	}
	if err := writeOutput(c, func(w io.Writer) error { return reports.Checks(w, f, verdicts) }); err != nil {
		return err
	}
	if f == reports.CSV { // the only format without a place for them
		for _, v := range verdicts {
			for _, warning := range v.Warnings {
				notes(c)(v.Topic + ": " + warning)
			}
		}
	}
	if c.Bool("github") {
		if err := tellGitHub(c, verdicts); err != nil {
			return err
		}
	}
	return checkOutcome(c, verdicts)
}

// checkArguments returns the files of contracts, and the source of keys if there is
// one: the only argument behind the first that is no YAML.
func checkArguments(c *cli.Context) (contracts []string, source string, err error) {
	for i, path := range c.Args().Slice() {
		switch extension := strings.ToLower(filepath.Ext(path)); {
		case i == 0 || extension == ".yaml" || extension == ".yml":
			contracts = append(contracts, path)
		case source == "":
			source = path
		default:
			return nil, "", usagef("check takes one FILE of keys, not %s and %s: contracts are named .yaml", source, path)
		}
	}
	switch {
	case len(contracts) == 0:
		return nil, "", usagef("check takes CONTRACT and FILE (- for standard input, %snpm for an embedded one)", scenario.ExamplePrefix)
	case c.IsSet(fromFlag.Name) && c.IsSet("partitions"):
		return nil, "", usagef("check --from compares what two revisions state: leave --partitions out")
	}
	return contracts, source, nil
}

// checkOptions returns what the flags want to change of the topic, and how keys are
// shown.
func checkOptions(c *cli.Context) (o contract.Options, err error) {
	if c.IsSet("partitions") {
		text := c.String("partitions")
		if o.Partitions, err = strconv.Atoi(strings.TrimSpace(text)); err != nil || o.Partitions < 1 || o.Partitions > contract.MaxPartitions {
			return o, usagef("--partitions: %q is not a partition count: want one whole number from 1 to %d", text, contract.MaxPartitions)
		}
	}
	if c.IsSet("client") {
		if o.Client, err = partition.Lookup(c.String("client")); err != nil {
			return o, usagef("--client: %w", err)
		}
	}
	if redact := redactor(c); redact != nil {
		o.ShowKey = redact.Key
	}
	return o, nil
}

// readContracts returns the contracts of some files. What is wrong with them is wrong
// use, whatever it is.
func readContracts(c *cli.Context, paths []string) ([]*contract.Contract, error) {
	var all []*contract.Contract
	for _, path := range paths {
		contracts, err := readContract(c, path)
		if err != nil {
			return nil, err
		}
		all = append(all, contracts...)
	}
	contract.Link(all)
	return all, nil
}

func readContract(c *cli.Context, path string) ([]*contract.Contract, error) {
	if path == "-" {
		return nil, usagef("check: name the contract's file: standard input is for the keys")
	}
	if err := notInput(c, path); err != nil {
		return nil, err
	}
	r, err := os.Open(path)
	if err != nil {
		return nil, usagef("contract: %w", err)
	}
	defer r.Close()
	contracts, err := contract.Parse(r, path)
	if err != nil {
		if wrong := (*config.Error)(nil); errors.As(err, &wrong) && c.Bool("github") {
			if err := reports.AnnotateContractError(c.App.ErrWriter, wrong); err != nil {
				return nil, err
			}
		}
		return nil, usageError{err}
	}
	return contracts, nil
}

// simulateContract runs the scenario of a contract, nil if it has none. Its file is
// found as seen from the contract's folder.
func simulateContract(c *cli.Context, ct *contract.Contract, keys *partition.KeyTable, o contract.Options) (*contract.Simulation, error) {
	if ct.Scenario == "" {
		return nil, nil
	}
	path := ct.ScenarioPath()
	file, err := parseScenario(c, path)
	if err != nil {
		return nil, scenarioOf(c, ct, err)
	}
	read, err := scenarioOptions(c, path)
	if err != nil {
		return nil, err
	}
	bar := newProgress(c, ct.Scenario, 100)
	defer bar.close()
	run := bench.RunOptions{Memory: read.Files.Memory, Progress: bar.step, Estimate: announce(c)}
	simulation, err := ct.Simulate(c.Context, file, keys, o, read, run)
	if err != nil {
		return nil, scenarioOf(c, ct, err)
	}
	return simulation, nil
}

// scenarioOf says which contract an error of a scenario is about.
func scenarioOf(c *cli.Context, ct *contract.Contract, err error) error {
	return fmt.Errorf("%s:%d: scenario of %s: %w", ct.Name, ct.LineOf("scenario"), ct.Topic, scenarioError(c, err))
}

func isFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && !info.IsDir()
}

// readSample reads the keys of a sample. If it has partitions, they supply the client and
// key encoding of contracts that state none.
func readSample(c *cli.Context, path string, contracts []*contract.Contract) (*input, error) {
	in, err := readInput(c, path, contract.Settings(contracts), readKeys)
	if wrong := (*ingest.ReadError)(nil); errors.As(err, &wrong) && contracts[0].KeyEncoding != partition.Raw {
		err = fmt.Errorf("%w (the key encoding is the contract's keyEncoding)", err)
	}
	if err != nil {
		return nil, err
	}
	for _, ct := range contracts {
		ct.UseDetected(in.topic)
	}
	return in, nil
}

// tellGitHub annotates the contract, and appends the verdicts to the job summary
// if there is one.
func tellGitHub(c *cli.Context, verdicts []*contract.Verdict) error {
	if err := reports.Annotations(c.App.ErrWriter, verdicts, c.Bool("warn-only")); err != nil {
		return err
	}
	path := os.Getenv("GITHUB_STEP_SUMMARY")
	if path == "" {
		return nil
	}
	var summary bytes.Buffer
	if err := reports.Checks(&summary, reports.Markdown, verdicts); err != nil {
		return err
	}
	summary.WriteByte('\n') // what another step appends begins a paragraph of its own
	f, err := os.OpenFile(path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return fmt.Errorf("append to the job summary in $GITHUB_STEP_SUMMARY: %w", err)
	}
	_, err = f.Write(summary.Bytes())
	return errors.Join(err, f.Close())
}

// checkOutcome returns an error if a contract is broken, unless that is only to be
// said.
func checkOutcome(c *cli.Context, verdicts []*contract.Verdict) error {
	var broken []string
	for _, v := range verdicts {
		if !v.Passed {
			broken = append(broken, reports.EscapeText(reports.CheckSummary(v)))
		}
	}
	if len(broken) == 0 {
		return nil
	}
	text := strings.Join(broken, "; ")
	if c.Bool("warn-only") {
		notes(c)(text + "; exit code 0 instead of 3, because of --warn-only")
		return nil
	}
	return brokenError{text}
}

// fromFlag names what contracts are compared with.
var fromFlag = &cli.StringFlag{
	Name:  "from",
	Usage: "compare with the contracts of `OLD`: a file, or a git revision such as main or HEAD~1 of each CONTRACT",
}
