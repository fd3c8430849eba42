// Package gate answers the check command. It tells the contracts among the arguments from the sample of keys, and
// passes both to package contract. Call [Request.SetPaths], [Request.ReadContracts] and [Request.Run].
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
	"github.com/keyspread/keyspread/cmd/keyspread/internal/contract"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/partition"
)

// A Request says which contracts to check.
type Request struct {
	contract.Options // the proposed change
	Source           *input.Reader
	Contracts        contract.Sources  // set only its Base
	Topic            string            // if not empty, the only one to check
	DefaultClient    *partition.Client // today's producer for the files that name none; may be nil

	// The methods set these.
	Sample  string // the INPUT; may be empty
	changes []*contract.TopicChange
	sampled []*contract.Contract // those to which the sample applies
}

// SetPaths takes the first argument, and all YAML files, directories and Terraform plans, as contracts. The one
// remaining argument is the sample.
func (o *Request) SetPaths(args []string) error {
	if args[0] == "-" {
		return errors.New("the contract must be a file; standard input is for the keys")
	}
	if err := o.Source.Protect(o.Contracts.Base); err != nil {
		return err
	}
	for i, path := range args {
		switch plan, err := isTerraformFile(path); {
		case err != nil:
			return err
		case i == 0 || plan || o.Contracts.IsSource(path) && !hasWorkload(path):
			o.Contracts.Paths = append(o.Contracts.Paths, path)
		case o.Sample != "":
			return fmt.Errorf("%s and %s both look like key files; give one, and name contracts *.yaml", o.Sample, path)
		default:
			o.Sample = path
		}
	}
	return nil
}

// ReadContracts reads the contracts, and selects the changes to check.
func (o *Request) ReadContracts(ctx context.Context) error {
	o.Contracts.ReadFile = func(path string) ([]byte, error) {
		return input.ReadFile(ctx, o.Source, path, func(file io.Reader, _ string) ([]byte, error) {
			return io.ReadAll(io.LimitReader(file, maxSourceBytes))
		})
	}
	all, err := o.Contracts.Changes(ctx)
	if err != nil {
		return err
	}
	o.changes, err = o.prepare(all, o.Sample != "")
	for _, t := range o.changes {
		if t.UsesSample {
			o.sampled = append(o.sampled, t.After)
		}
	}
	return err
}

// prepare applies the options, and selects the changes to check.
func (o *Request) prepare(all []*contract.TopicChange, hasSample bool) (selected []*contract.TopicChange, err error) {
	if o.Contracts.Terraform && o.Partitions > 0 {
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
	validates := !slices.ContainsFunc(o.Contracts.Paths, input.IsFile) &&
		!slices.ContainsFunc(selected, func(t *contract.TopicChange) bool { return !t.Contract().IsManifest() })
	if err == nil && !hasSample && o.Contracts.Base == "" && !o.Contracts.Terraform && !validates &&
		!slices.ContainsFunc(selected, func(t *contract.TopicChange) bool { return !t.Contract().NeedsKeys() }) {
		err = errors.New("nothing to check; add a file of keys, or compare revisions with --base")
	}
	return selected, err
}

// Plan returns the file of the saved plan that the sample is for, or "" unless it is for exactly one plan.
func (o *Request) Plan() string {
	if len(o.sampled) == 1 && o.sampled[0].Advice() != nil {
		return o.sampled[0].Name
	}
	return ""
}

// Run reads the sample, and returns a verdict for each selected contract.
func (o *Request) Run(ctx context.Context) (*Result, error) {
	var keys *partition.KeyTable
	if sampled := o.sampled; len(sampled) > 0 {
		o.Source.Files.Newest = true
		if slices.ContainsFunc(sampled, func(c *contract.Contract) bool { return c.Advice() != nil }) {
			o.Source.Detail = traffic.HeavyKeys // The plan was made for these keys.
		}
		in, err := o.Source.ReadKeys(ctx, o.Sample, contract.Settings(sampled), formats.Rows)
		if _, ok := errors.AsType[*formats.ReadError](err); ok && sampled[0].KeyEncoding != partition.Raw {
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
		o.Source.Findings = nil // The verdicts have those that apply to their contracts.
		for _, c := range sampled {
			c.UseDetected(in)
		}
	}
	results := &Result{Verdicts: []*contract.Verdict{}}
	for _, t := range o.changes {
		verdict, err := checkChange(ctx, o.Source, t, keys, o.Options)
		if err != nil {
			return nil, err
		}
		if t.UsesSample {
			verdict.Input = input.Name(o.Sample)
		}
		results.Verdicts = append(results.Verdicts, verdict)
	}
	return results, nil
}

func checkChange(
	ctx context.Context, r *input.Reader, t *contract.TopicChange, keys *partition.KeyTable, o contract.Options,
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
			run := scenario.Runner(r.Files.Memory)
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
