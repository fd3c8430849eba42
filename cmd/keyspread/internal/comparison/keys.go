package comparison

import (
	"cmp"
	"context"
	"slices"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
)

// LoadKey is like [Request.Load] for one key of a survey, whose order the scenarios then measure.
func (o *Request) LoadKey(ctx context.Context, s *Survey, k *Key) ([]*scenario.Scenario, error) {
	scenarios, _, err := o.loadKey(ctx, s, k)
	return scenarios, err
}

// loadKey also returns the rows of a recorded input.
func (o *Request) loadKey(ctx context.Context, s *Survey, k *Key) (_ []*scenario.Scenario, rows []formats.KeyedRow, _ error) {
	onRows := func(in *formats.Input, read []formats.KeyedRow) error {
		rows = read
		in.Traffic.Ordering = s.ordering(k, in.Traffic, rows)
		return nil
	}
	o.Source = s.Reader(k).With(func(options *input.Options) { options.Files.OnRows = onRows })
	if o.Partitions == nil && s.Partitions > 0 {
		o.Partitions = []int{s.Partitions}
	}
	scenarios, err := o.Load(ctx)
	o.InputFindings = finding.Merge(o.InputFindings, k.Findings)
	return scenarios, rows, err
}

// CompareKeys simulates key hashing for each key of a survey, and returns a row for each key and count. Records move
// from the first key on the first count. The findings about the input are in the rows, because each key has its own.
func (o Request) CompareKeys(ctx context.Context, s *Survey, simulator bench.Runner) (*scenario.Outcome, error) {
	o.Strategies = []string{strategy.Name(&strategy.KeyHash{})}
	bar := o.Source.Console.Progress("comparing the keys", len(s.Keys))
	defer bar.Close()
	var today *keyRun
	var runs []*scenario.Outcome
	for _, k := range s.Keys {
		run, err := o.runKey(ctx, s, k, simulator)
		if err == nil && today != nil {
			err = run.switchFrom(today, simulator)
		}
		if err != nil {
			return nil, err
		}
		today = cmp.Or(today, run)
		o.Partitions = today.Scenario.Topic.Partitions
		if run != today { // Only the first scenario is shown, and each holds all of its records.
			run.Scenario = nil
		}
		runs = append(runs, run.Outcome)
		bar.Step()
	}
	if today.Scenario.Assert != nil {
		o.Source.Console.Note("the scenario's assertions are for its own key; to check them, run simulate without --key")
	}
	return s.join(runs), nil
}

// A keyRun is the simulation of one key.
type keyRun struct {
	*scenario.Outcome
	rows []formats.KeyedRow // nil for generated keys
}

// runKey has a copy of the request, because loading changes it.
func (o Request) runKey(ctx context.Context, s *Survey, k *Key, simulator bench.Runner) (*keyRun, error) {
	loaded, rows, err := o.loadKey(ctx, s, k)
	if err != nil {
		return nil, err
	}
	outcome, err := scenario.Run(ctx, simulator, loaded...)
	if err != nil {
		return nil, err
	}
	o.Describe(outcome)
	for _, r := range outcome.Results {
		r.Key = k.String()
		r.Today = r.Today && k == s.Keys[0]
		r.Title, r.Curve = r.Key, r.Key
		if r.Migration != "" {
			r.Title += ", " + r.Migration
		}
		r.Label = r.Title
		r.Findings = finding.Merge(o.InputFindings, r.Findings)
		r.Findings = slices.DeleteFunc(r.Findings, func(f finding.Finding) bool { return f.Code == scenario.AssertionSkipped })
	}
	return &keyRun{outcome, rows}, nil
}

// switchFrom gives the rows the cost of a change from today's key.
func (run *keyRun) switchFrom(today *keyRun, simulator bench.Runner) error {
	if run.Scenario.Changes != nil { // The run shows a rollout of its own.
		return nil
	}
	change := bench.KeyChange{Today: today.Scenario.Cases()[0].Experiment}
	if run.rows != nil {
		change.Pairs = pairs(run.rows, today.rows)
	}
	for i, c := range run.Scenario.Cases() {
		change.Later = c.Experiment
		if err := simulator.SetCost(run.Results[i].Result, change); err != nil {
			return err
		}
	}
	return nil
}

// pairs returns the keys that the same rows have in two readings. A random part divides a row of counts among several keys.
// Any of today's keys for that row can then become any of the later ones, and a few of those show that the key moves.
func pairs(later, today []formats.KeyedRow) (list []traffic.Pair) {
	const enough = 20 // Even on two partitions, so many keys all stay only once in a million cases.
	for _, old := range today {
		for len(later) > 0 && later[0].Number < old.Number {
			later = later[1:]
		}
		for i := 0; i < min(len(later), enough) && later[i].Number == old.Number; i++ {
			list = append(list, traffic.Pair{Key: later[i].Key, Value: old.Key})
		}
	}
	return merged(list)
}

// join returns the outcomes of all keys as one, with the rows in the order of their counts.
func (s *Survey) join(runs []*scenario.Outcome) *scenario.Outcome {
	all := *runs[0]
	all.OrderedBy = s.OrderedBy
	all.Premise.Key = "" // Each row names its key.
	if slices.ContainsFunc(runs, func(run *scenario.Outcome) bool { return run.Premise.Load != all.Premise.Load }) {
		all.Premise.Load = words.BusiestWindow
	}
	for _, run := range runs { // The sizes of the users do not matter for every key.
		all.Assumptions = finding.MergeAssumptions(all.Assumptions, run.Assumptions)
	}
	all.Results = nil
	all.Violations = []scenario.Violation{}
	// No key that keeps an order beats the bound of the field that has this order. The bound of another key is only its own.
	all.Bounds = []scenario.Bound{}
	bounding := slices.IndexFunc(s.Keys, s.isOrder)
	if bounding >= 0 {
		all.Bounds = runs[bounding].Bounds
	}
	for i, reference := range runs[max(0, bounding)].Results {
		for _, run := range runs {
			run.Results[i].Bound = reference.Bound
			all.Results = append(all.Results, run.Results[i])
		}
	}
	all.NameWindows()
	return &all
}
