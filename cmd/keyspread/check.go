package main

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/contract"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/views"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports"
)

var checkCommand = command{
	name:    "check",
	args:    "CONTRACT... [INPUT]",
	summary: "Check a topic against its contract, and exit with 3 if it fails",
	help: `CONTRACT is a YAML file like the one below, a Strimzi or topicctl topic, a saved plan, or the
output of "terraform show -json PLAN". "keyspread guide ci" lists all rules.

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
	base, topic string
	client      *partition.Client // today; Options has the proposed one
	terraform   bool              // an argument is a Terraform plan
}

func defineCheck(r *runner) action {
	var o checkOptions
	r.decides = true
	bind(r, &o.base, nonEmpty, "base REVISION", "compare with an earlier file or git revision, such as main")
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
	contracts, sample, err := o.readContracts(r)
	if err != nil {
		return nil, usageError(err)
	}
	contracts, base, err := o.prepare(r, contracts, sample != "")
	if err != nil {
		return nil, usageError(err)
	}
	var keys *partition.KeyTable
	sampled := slices.DeleteFunc(slices.Clone(contracts), (*contract.Contract).IgnoresSample)
	if sample != "" && len(sampled) > 0 {
		r.input.Newest = true
		in, err := r.readKeys(sample, contract.Settings(sampled), input.Rows)
		if _, ok := errors.AsType[*input.ReadError](err); ok && sampled[0].KeyEncoding != partition.Raw {
			err = fmt.Errorf("%w (the contract's keyEncoding applies)", err)
		}
		if err != nil {
			return nil, err
		}
		keys = in.Traffic.Keys
		o.Input = in
		r.findings = nil // The verdicts have those that apply to their contracts.
		for _, c := range sampled {
			c.UseDetected(in)
		}
	}
	results := &views.CheckResults{Verdicts: []*contract.Verdict{}}
	for _, c := range contracts {
		verdict, err := checkContract(r, c, keys, base, o.Options)
		if err != nil {
			return nil, err
		}
		if !c.IgnoresSample() {
			verdict.Input = inputName(sample)
		}
		results.Verdicts = append(results.Verdicts, verdict)
	}
	return show(r, views.Check, results), nil
}

// prepare selects the contracts to check, and reads the --base revision if there is one.
func (o *checkOptions) prepare(
	r *runner, all []*contract.Contract, hasSample bool,
) (selected []*contract.Contract, base *contract.Revision, err error) {
	if err := cmp.Or(r.conflict("base", "to", "to-client"), r.protectInput(o.base)); err != nil {
		return nil, nil, err
	}
	if o.terraform && o.Partitions > 0 {
		return nil, nil, errors.New("the Terraform plan already sets the partition count; remove --to")
	}
	err = contract.AssumeClient(all, o.client)
	if err == nil && o.base != "" {
		base, err = contract.ReadRevision(r.ctx, o.base, all, r.note)
	}
	if err != nil {
		return nil, nil, err
	}
	for _, c := range all {
		c.KeyEncoding, err = r.resolveEncoding(c.KeyEncoding)
		if err != nil && hasSample && cmp.Or(o.topic, c.Topic) == c.Topic {
			return nil, nil, fmt.Errorf("%s:%d: %w", c.Name, c.LineOf("keyEncoding"), err)
		}
	}
	selected, err = contract.Select(all, o.topic, hasSample)
	if err == nil && !hasSample && base == nil && !o.terraform &&
		!slices.ContainsFunc(selected, func(c *contract.Contract) bool { return !c.NeedsKeys() }) {
		err = errors.New("nothing to check; add a file of keys, or compare revisions with --base")
	}
	return selected, base, err
}

// readContracts parses the first argument, all YAML files and all Terraform plans. The one remaining argument is
// the sample.
func (o *checkOptions) readContracts(r *runner) (all []*contract.Contract, sample string, err error) {
	if r.args[0] == "-" {
		return nil, "", errors.New("the contract must be a file; standard input is for the keys")
	}
	var resources []*contract.Contract
	parse := func(file io.Reader, name string) ([]*contract.Contract, error) {
		buffered := bufio.NewReader(file)
		if is, _ := contract.IsTerraform(buffered, name); !is {
			return contract.Parse(buffered, name)
		}
		found, err := contract.ParseTerraform(buffered, name, r.note)
		o.terraform = true
		resources = append(resources, found...)
		return nil, err
	}
	for i, path := range r.args {
		plan, err := isTerraformFile(path)
		if err != nil {
			return nil, "", err
		}
		if extension := strings.ToLower(filepath.Ext(path)); i > 0 && !plan && extension != ".yaml" && extension != ".yml" {
			if sample != "" {
				return nil, "", fmt.Errorf("%s and %s both look like key files; give one, and name contracts *.yaml", sample, path)
			}
			sample = path
			continue
		}
		contracts, err := readFile(r, path, parse)
		if e, ok := errors.AsType[*config.Error](err); ok {
			check := reports.Check{
				Subject: path, Rule: "contract", Status: reports.Failed, Message: e.Problem + "; " + e.Fix, File: e.Name,
				Line: e.Line,
			}
			err = errors.Join(err, r.reportToGitHub(&reports.Document{Checks: []reports.Check{check}}))
		}
		if err != nil {
			return nil, "", err
		}
		all = append(all, contracts...)
	}
	all, err = contract.Merge(all, resources)
	return all, sample, err
}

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

func checkContract(
	r *runner, c *contract.Contract, keys *partition.KeyTable, base *contract.Revision, o contract.Options,
) (_ *contract.Verdict, err error) {
	if c.IgnoresSample() {
		keys, o.Input = nil, nil
	}
	if o.Baseline, err = base.Baseline(r.ctx, c); err != nil {
		return nil, usageError(err)
	}
	if b := o.Baseline; b != nil && b.Contract != nil { // Without the old schema, a formula gives the keys that move.
		b.Contract.KeyEncoding, _ = r.resolveEncoding(b.Contract.KeyEncoding)
	}
	if err := c.Allows(o); err != nil {
		return nil, usagef("topic %s: %w", c.Topic, err)
	}
	if c.Scenario != "" {
		bar := r.progress(c.Scenario, 100)
		defer bar.close()
		var read scenario.Options
		file, err := readScenario(r, c.ScenarioPath(), &read)
		if err == nil {
			run := r.simulator()
			run.Progress = bar.step
			o.Simulation, err = c.Simulate(r.ctx, file, keys, o, read, run)
		}
		if err != nil {
			return nil, fmt.Errorf("%s:%d: scenario: %w", c.Name, c.LineOf("scenario"), r.configError(err))
		}
	}
	return c.Check(keys, o), nil
}
