// Package checkcmd answers the check command. It tells the contracts among the arguments from the sample of keys, and
// passes both to package contract. Call [Request.Run], and pass its result to [View].
package checkcmd

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/contract"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/reports/document"
)

// A Request says which contracts to check.
type Request struct {
	contract.Options // the proposed change
	Source           *input.Reader
	Args             []string          // contracts and at most one INPUT; the first is a contract
	Base             string            // an earlier file or git revision to compare with; may be empty
	Topic            string            // if not empty, the only one to check
	DefaultClient    *partition.Client // today's producer for the files that name none; may be nil

	// Annotate receives the mistake in an invalid contract as a failed check, so that CI can show it at its line.
	Annotate func(*document.Document) error
	// ReadAsPlanned derives a Reader for the sample, with the flags with which a saved plan has read its input.
	ReadAsPlanned func(source *input.Reader, plan, sample string) (*input.Reader, error)

	// Run sets these.
	sources contract.Sources
	sample  string // the INPUT; may be empty
	changes []*contract.TopicChange
	sampled []*contract.Contract // those to which the sample applies
}

// Run reads the contracts and the sample, and returns a verdict for each selected contract.
func (o *Request) Run(ctx context.Context) (*Result, error) {
	if err := o.sortArgs(); err != nil {
		return nil, exit.UsageError(err)
	}
	if err := o.readContracts(ctx); err != nil {
		return nil, exit.UsageError(o.annotated(err))
	}
	keys, err := o.readSample(ctx)
	if err != nil {
		return nil, err
	}
	result := &Result{Verdicts: []*contract.Verdict{}}
	for _, t := range o.changes {
		verdict, err := checkChange(ctx, o.Source, t, keys, o.Options)
		if err != nil {
			return nil, err
		}
		if t.UsesSample {
			verdict.Input = input.Name(o.sample)
		}
		result.Verdicts = append(result.Verdicts, verdict)
	}
	return result, nil
}

// sortArgs takes the first argument, and all YAML files, directories and Terraform plans, as contracts. The one
// remaining argument is the sample.
func (o *Request) sortArgs() error {
	if o.Args[0] == "-" {
		return errors.New("the contract must be a file; standard input is for the keys")
	}
	o.sources.Base = o.Base
	if err := o.Source.Protect(o.Base); err != nil {
		return err
	}
	for i, path := range o.Args {
		switch plan, err := isTerraformFile(path); {
		case err != nil:
			return err
		case i == 0 || plan || o.sources.IsSource(path) && !hasWorkload(path):
			o.sources.Paths = append(o.sources.Paths, path)
		case o.sample != "":
			return fmt.Errorf("%s and %s both look like key files; give one, and name contracts *.yaml", o.sample, path)
		default:
			o.sample = path
		}
	}
	return nil
}

// readContracts reads the contracts, and selects the changes to check.
func (o *Request) readContracts(ctx context.Context) error {
	o.sources.ReadFile = func(path string) ([]byte, error) {
		return input.ReadFile(ctx, o.Source, path, func(file io.Reader, _ string) ([]byte, error) {
			return io.ReadAll(io.LimitReader(file, maxSourceBytes))
		})
	}
	all, err := o.sources.Changes(ctx)
	if err != nil {
		return err
	}
	o.changes, err = o.prepare(all, o.sample != "")
	for _, t := range o.changes {
		if t.UsesSample {
			o.sampled = append(o.sampled, t.After)
		}
	}
	return err
}

// prepare applies the options, and selects the changes to check.
func (o *Request) prepare(all []*contract.TopicChange, hasSample bool) (selected []*contract.TopicChange, err error) {
	if o.sources.Terraform && o.Partitions > 0 {
		return nil, errors.New("the Terraform plan already sets the partition count; remove --to")
	}
	if err := contract.AssumeClient(all, o.DefaultClient); err != nil {
		return nil, err
	}
	for _, t := range all {
		c := t.Contract()
		c.KeyEncoding, err = o.Source.ResolveEncoding(c.KeyEncoding)
		if err != nil && hasSample && t.HasPartitions() && cmp.Or(o.Topic, c.Topic) == c.Topic {
			return nil, fmt.Errorf("%s:%d: %w", c.Name, c.LineOf("keyEncoding"), err)
		}
	}
	selected, err = contract.Select(all, o.Topic, hasSample)
	// In a directory of manifests, finding and validating them is a check in itself, and the user has set no rule.
	validates := !slices.ContainsFunc(o.sources.Paths, input.IsFile) &&
		!slices.ContainsFunc(selected, func(t *contract.TopicChange) bool { return !t.Contract().IsManifest() })
	if err == nil && !hasSample && o.Base == "" && !o.sources.Terraform && !validates &&
		!slices.ContainsFunc(selected, func(t *contract.TopicChange) bool { return !t.Contract().NeedsKeys() }) {
		err = errors.New("nothing to check; add a file of keys, or compare revisions with --base")
	}
	return selected, err
}

// annotated passes an error to Annotate if it has a place in a contract. It returns the error with that of Annotate.
func (o *Request) annotated(err error) error {
	e, hasPlace := errors.AsType[*config.Error](err)
	if !hasPlace {
		return err
	}
	check := document.Check{
		Subject: e.Name, Rule: "contract", Status: document.Failed, Message: e.Problem + "; " + e.Fix, File: e.Name, Line: e.Line,
	}
	return errors.Join(err, o.Annotate(&document.Document{Checks: []document.Check{check}}))
}

// readSample returns the keys of the sample, or nil if it applies to no contract.
func (o *Request) readSample(ctx context.Context) (*keytable.Table, error) {
	if len(o.sampled) == 0 {
		return nil, nil
	}
	first, alone := o.sampled[0], len(o.sampled) == 1
	if alone && isPlan(first) {
		source, err := o.ReadAsPlanned(o.Source, first.Name, o.sample)
		if err != nil {
			return nil, err
		}
		o.Source = source
	}
	o.Source = o.Source.With(func(options *input.Options) {
		options.Files.Newest = true
		if slices.ContainsFunc(o.sampled, isPlan) {
			options.Generated.Detail = traffic.HeavyKeys // The plan was made for these keys.
		}
	})
	in, err := o.Source.ReadKeys(ctx, o.sample, contract.Settings(o.sampled), formats.Rows)
	if _, ok := errors.AsType[*formats.ReadError](err); ok && first.KeyEncoding != partition.Raw {
		err = fmt.Errorf("%w (the contract's keyEncoding applies)", err)
	}
	if err != nil {
		return nil, err
	}
	if alone && o.Partitions == 0 && o.Client == nil { // After a change, the salts hash elsewhere.
		if err := first.StripSalts(in.Input); err != nil {
			return nil, err
		}
	}
	if alone && isPlan(first) { // The rules of other contracts state their own unit.
		if err := in.CheckPlanMeasures(ctx, first.Advice()); err != nil {
			return nil, err
		}
	}
	o.Input = in.Input // The verdicts take the findings that apply to their contracts, and no others are shown.
	o.Premise = in.Premise
	for _, c := range o.sampled {
		c.UseDetected(in.Input)
	}
	return in.Traffic.Keys, nil
}

func isPlan(c *contract.Contract) bool { return c.Advice() != nil }

func checkChange(
	ctx context.Context, r *input.Reader, t *contract.TopicChange, keys *keytable.Table, o contract.Options,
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
		b.Contract.KeyEncoding, _ = r.ResolveEncoding(b.Contract.KeyEncoding)
	}
	if err := c.Allows(o); err != nil {
		return nil, exit.Usagef("topic %s: %w", c.Topic, err)
	}
	if c.Scenario != "" {
		bar := r.Console.Progress(c.Scenario, 100)
		defer bar.Close()
		var read scenario.Options
		file, err := r.ReadScenario(ctx, c.ScenarioPath(), &read)
		if err == nil {
			run := scenario.Runner(r.Options().Files.Memory)
			run.Progress = bar.Step
			o.Simulation, err = c.Simulate(ctx, file, keys, o, read, run)
		}
		if err != nil {
			return nil, fmt.Errorf("%s:%d: scenario: %w", c.Name, c.LineOf("scenario"), input.ConfigError(err))
		}
	}
	return t.Check(keys, o), nil
}

// hasWorkload tells a scenario from the contracts and manifests, which are also YAML.
func hasWorkload(path string) bool {
	if !input.IsFile(path) {
		return slices.Contains(input.BuiltIn.Names, path)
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
