package main

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/contract"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/exit"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/simulation"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/source"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/views"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports"
)

var checkCommand = command{
	name:    "check",
	args:    "CONTRACT... [INPUT]",
	summary: "Check a topic against its contract, and exit with 3 if it fails",
	help: `CONTRACT is a YAML file like the one below, a Strimzi or topicctl topic, a directory of
these, a saved plan, or the output of "terraform show -json PLAN". A topic that is removed or
renamed fails, unless that is acknowledged. See "keyspread guide contracts".

  topic: orders
  client: java
  partitions: 12
  maxImbalance: 1.5
  allowedGrowth: [24, 48]

` + inputHelp,
	define: defineCheck,
}

type checkOptions struct {
	contract.Options
	sources contract.Sources
	topic   string
	client  *partition.Client // today; Options has the proposed one
}

func defineCheck(r *runner) action {
	var o checkOptions
	r.out.Decides = true
	bind(r, &o.sources.Base, nonEmpty, "base REVISION", "compare with an earlier file or git revision, such as main")
	bind(r, &o.Partitions, intRange(1, contract.MaxPartitions), "to N", "check a proposed partition count")
	bind(r, &o.Client, parseClient, "to-client NAME", "check a proposed client")
	bind(r, &o.client, parseClient, "client,c NAME", "producer client of the topics whose files name none")
	bind(r, &o.topic, nonEmpty, "topic NAME", "check only this topic")
	r.warnOnlyFlag()
	r.seedFlag()
	r.inputFlags()
	r.outputFlags(reports.JUnit)
	r.githubFlag()
	r.redactFlags()
	return func() (*reports.Document, error) { return o.run(r) }
}

func (o *checkOptions) run(r *runner) (*reports.Document, error) {
	changes, sample, err := o.readChanges(r)
	if err != nil {
		return nil, exit.UsageError(err)
	}
	changes, err = o.prepare(r, changes, sample != "")
	if err != nil {
		return nil, exit.UsageError(err)
	}
	var keys *partition.KeyTable
	var sampled []*contract.Contract
	for _, t := range changes {
		if t.UsesSample {
			sampled = append(sampled, t.After)
		}
	}
	if len(sampled) > 0 {
		r.source.Files.Newest = true
		if slices.ContainsFunc(sampled, func(c *contract.Contract) bool { return c.Advice() != nil }) {
			r.source.Detail = traffic.HeavyKeys // The plan was made for these keys.
		}
		if len(sampled) == 1 && sampled[0].Advice() != nil {
			if err := r.readAsPlanned(sampled[0].Name, sample); err != nil {
				return nil, err
			}
		}
		in, err := r.source.ReadKeys(r.ctx, sample, contract.Settings(sampled), input.Rows)
		if _, ok := errors.AsType[*input.ReadError](err); ok && sampled[0].KeyEncoding != partition.Raw {
			err = fmt.Errorf("%w (the contract's keyEncoding applies)", err)
		}
		if err != nil {
			return nil, err
		}
		if len(sampled) == 1 && o.Partitions == 0 && o.Client == nil { // After a change, the salts hash elsewhere.
			if err := sampled[0].StripSalts(in); err != nil {
				return nil, err
			}
		}
		keys = in.Traffic.Keys
		o.Input = in
		r.source.Findings = nil // The verdicts have those that apply to their contracts.
		for _, c := range sampled {
			c.UseDetected(in)
		}
	}
	results := &views.CheckResults{Verdicts: []*contract.Verdict{}}
	for _, t := range changes {
		verdict, err := checkChange(r, t, keys, o.Options)
		if err != nil {
			return nil, err
		}
		if t.UsesSample {
			verdict.Input = source.Name(sample)
		}
		results.Verdicts = append(results.Verdicts, verdict)
	}
	return show(r, views.Check, results), nil
}

// prepare applies the flags, and selects the changes to check.
func (o *checkOptions) prepare(
	r *runner, all []*contract.TopicChange, hasSample bool,
) (selected []*contract.TopicChange, err error) {
	if o.sources.Terraform && o.Partitions > 0 {
		return nil, errors.New("the Terraform plan already sets the partition count; remove --to")
	}
	if err := contract.AssumeClient(all, o.client); err != nil {
		return nil, err
	}
	for _, t := range all {
		c := t.Contract()
		c.KeyEncoding, err = r.source.ResolveEncoding(c.KeyEncoding)
		if err != nil && hasSample && t.HasPartitions() && cmp.Or(o.topic, c.Topic) == c.Topic {
			return nil, fmt.Errorf("%s:%d: %w", c.Name, c.LineOf("keyEncoding"), err)
		}
	}
	selected, err = contract.Select(all, o.topic, hasSample)
	// In a directory of manifests, finding and validating them is a check in itself, and the user has set no rule.
	validates := !slices.ContainsFunc(o.sources.Paths, source.IsFile) &&
		!slices.ContainsFunc(selected, func(t *contract.TopicChange) bool { return !t.Contract().IsManifest() })
	if err == nil && !hasSample && o.sources.Base == "" && !o.sources.Terraform && !validates &&
		!slices.ContainsFunc(selected, func(t *contract.TopicChange) bool { return !t.Contract().NeedsKeys() }) {
		err = errors.New("nothing to check; add a file of keys, or compare revisions with --base")
	}
	return selected, err
}

// readChanges reads the first argument, and all YAML files, directories and Terraform plans. The one remaining
// argument is the sample.
func (o *checkOptions) readChanges(r *runner) (all []*contract.TopicChange, sample string, err error) {
	if r.args[0] == "-" {
		return nil, "", errors.New("the contract must be a file; standard input is for the keys")
	}
	if err := cmp.Or(r.conflict("base", "to", "to-client"), r.source.Protect(o.sources.Base)); err != nil {
		return nil, "", err
	}
	for i, path := range r.args {
		switch plan, err := isTerraformFile(path); {
		case err != nil:
			return nil, "", err
		case i == 0 || plan || o.sources.IsSource(path) && !hasWorkload(path):
			o.sources.Paths = append(o.sources.Paths, path)
		case sample != "":
			return nil, "", fmt.Errorf("%s and %s both look like key files; give one, and name contracts *.yaml", sample, path)
		default:
			sample = path
		}
	}
	o.sources.ReadFile = func(path string) ([]byte, error) {
		return source.ReadFile(r.ctx, &r.source, path, func(file io.Reader, _ string) ([]byte, error) {
			return io.ReadAll(io.LimitReader(file, maxSourceBytes))
		})
	}
	all, err = o.sources.Changes(r.ctx)
	if e, ok := errors.AsType[*config.Error](err); ok {
		check := reports.Check{
			Subject: e.Name, Rule: "contract", Status: reports.Failed, Message: e.Problem + "; " + e.Fix, File: e.Name,
			Line: e.Line,
		}
		err = errors.Join(err, r.out.ReportToGitHub(&reports.Document{Checks: []reports.Check{check}}))
	}
	return all, sample, err
}

// hasWorkload tells a scenario from the contracts and manifests, which are also YAML.
func hasWorkload(path string) bool {
	if !source.IsFile(path) {
		return slices.Contains(source.BuiltIn.Names, path)
	}
	text, err := os.ReadFile(path)
	return err == nil && scenario.HasWorkload(text, path)
}

// maxSourceBytes is enough for a Terraform plan, and bounds the memory if a key file is given first by mistake.
const maxSourceBytes = 512 << 20

// isTerraformFile looks only at regular files, because a pipe cannot be read twice.
func isTerraformFile(path string) (bool, error) {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return false, nil
	}
	file, err := os.Open(path)
	if err != nil {
		return false, nil // The reader of the file reports this.
	}
	defer file.Close()
	return contract.IsTerraform(bufio.NewReader(file), path)
}

func checkChange(
	r *runner, t *contract.TopicChange, keys *partition.KeyTable, o contract.Options,
) (*contract.Verdict, error) {
	if !t.UsesSample {
		keys, o.Input = nil, nil
	}
	if !t.HasPartitions() {
		return t.Check(nil, o), nil
	}
	c := t.After
	o.Baseline = t.Baseline()
	if b := o.Baseline; b != nil && b.Contract != nil { // Without the old schema, a formula gives the keys that move.
		b.Contract.KeyEncoding, _ = r.source.ResolveEncoding(b.Contract.KeyEncoding)
	}
	if err := c.Allows(o); err != nil {
		return nil, exit.Usagef("topic %s: %w", c.Topic, err)
	}
	if c.Scenario != "" {
		bar := r.console.Progress(c.Scenario, 100)
		defer bar.Close()
		var read scenario.Options
		file, err := r.source.ReadScenario(r.ctx, c.ScenarioPath(), &read)
		if err == nil {
			run := simulation.Runner(r.source.Files.Memory)
			run.Progress = bar.Step
			o.Simulation, err = c.Simulate(r.ctx, file, keys, o, read, run)
		}
		if err != nil {
			return nil, fmt.Errorf("%s:%d: scenario: %w", c.Name, c.LineOf("scenario"), source.ConfigError(err))
		}
	}
	return t.Check(keys, o), nil
}
