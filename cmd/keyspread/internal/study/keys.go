package study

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
	"github.com/keyspread/keyspread/cmd/keyspread/internal/setup"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
)

// This file compares several keys for the same records.

// surveyFor returns nil if there is one key, and only the order of that key matters.
func surveyFor(ctx context.Context, s *setup.Setup) (*Survey, error) {
	asked := len(s.Keys) > 1 || s.OrderedBy != ""
	switch {
	case asked && s.Plan != nil:
		return nil, exit.Usagef("several keys and --ordered-by need one scenario file, or one INPUT such as orders.csv")
	case s.Purpose == setup.Generating, s.Purpose == setup.Verifying: // They send the keys, and measure no other order.
	case asked, s.Plan == nil && input.Spreads(s.Reader.Options().Files.Columns.Key) != "":
		return NewSurvey(ctx, s)
	}
	return nil, nil
}

// scenarioFor is like [setup.Setup.Scenario] for one key of a survey, whose order the scenario then measures. It also returns the
// rows of a recorded input.
func (s *Survey) scenarioFor(ctx context.Context, built *setup.Setup, k *Key) (_ *scenario.Scenario, rows []formats.KeyedRow, _ error) {
	onRows := func(in *formats.Input, read []formats.KeyedRow) error {
		rows = read
		in.Traffic.Ordering = s.ordering(k, in.Traffic, rows)
		return nil
	}
	built.Reader = s.Reader(k).With(func(options *input.Options) { options.Files.OnRows = onRows })
	built.Surveyed = true
	sc, err := built.Scenario(ctx)
	built.Findings = finding.Merge(built.Findings, k.Findings)
	return sc, rows, err
}

// runKeys is [Study.Run] for several keys.
func (st *Study) runKeys(ctx context.Context) (*Table, error) {
	if st.Edits.Strategies != nil || st.Sweeps != nil {
		return nil, exit.Usagef("several keys are compared with key hashing alone; remove --strategy and --sweep, or give one key, "+
			"as in --key %s", words.ShellQuote(st.Keys[0]))
	}
	s := st.Setup
	if err := s.Build(ctx, st.Args...); err != nil {
		return nil, err
	}
	survey, err := surveyFor(ctx, &s)
	if err != nil {
		return nil, err
	}
	return survey.Compare(ctx, s, st.runner(&s))
}

// Compare simulates key hashing for each key of a survey on a setup that has been built, and returns a row for each key and count. Records move
// from the first key on the first count. The findings about the input are in the rows, because each key has its own.
func (s *Survey) Compare(ctx context.Context, built setup.Setup, simulator bench.Runner) (*Table, error) {
	built.Edits.Strategies = []string{strategy.Name(&strategy.KeyHash{})}
	bar := built.Reader.Console.Progress("comparing the keys", len(s.Keys))
	defer bar.Close()
	var today *keyRun
	var runs []*Table
	for _, k := range s.Keys {
		run, err := s.runKey(ctx, built, k, simulator)
		if err == nil && today != nil {
			err = run.switchFrom(today, simulator)
		}
		if err != nil {
			return nil, err
		}
		today = cmp.Or(today, run)
		built.Partitions = today.setup.Partitions
		if run != today { // Only the first scenario is shown, and each holds all of its records.
			run.Scenario, run.setup = nil, nil
		}
		runs = append(runs, run.Table)
		bar.Step()
	}
	if today.Scenario.Assert != nil {
		built.Reader.Console.Note("the scenario's assertions are for its own key; to check them, run simulate without --key")
	}
	return s.join(runs), nil
}

// A keyRun is the simulation of one key.
type keyRun struct {
	*Table
	rows []formats.KeyedRow // nil for generated keys
}

// runKey has a copy of the setup, because reading changes it.
func (s *Survey) runKey(ctx context.Context, built setup.Setup, k *Key, simulator bench.Runner) (*keyRun, error) {
	sc, rows, err := s.scenarioFor(ctx, &built, k)
	if err != nil {
		return nil, err
	}
	t, err := Tabulate(ctx, simulator, sc)
	if err != nil {
		return nil, err
	}
	t.describe(point{Setup: &built, scenario: sc, survey: s, comparesKeys: true})
	t.cases = nil
	for _, r := range t.Results {
		r.Key = k.String()
		r.Today = r.Today && k == s.Keys[0]
		r.Title, r.Curve = r.Key, r.Key
		if r.Migration != "" {
			r.Title += ", " + r.Migration
		}
		r.Label = r.Title
		r.Findings = finding.Merge(t.Findings, r.Findings)
		r.Findings = slices.DeleteFunc(r.Findings, func(f finding.Finding) bool { return f.Code == scenario.AssertionSkipped })
	}
	return &keyRun{t, rows}, nil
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

// join returns the tables of all keys as one, with the rows in the order of their counts.
func (s *Survey) join(runs []*Table) *Table {
	all := *runs[0]
	all.OrderedBy = s.OrderedBy
	all.Premise.Key = "" // Each row names its key.
	if slices.ContainsFunc(runs, func(run *Table) bool { return run.Premise.Load != all.Premise.Load }) {
		all.Premise.Load = words.BusiestWindow
	}
	for _, run := range runs { // The sizes of the users do not matter for every key.
		all.Assumptions = finding.MergeAssumptions(all.Assumptions, run.Assumptions)
	}
	all.Results, all.Findings = nil, nil
	all.Violations = []scenario.Violation{}
	// No key that keeps an order beats the bound of the field that has this order. The bound of another key is only its own.
	all.Bounds = []Bound{}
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
	all.nameWindows()
	return &all
}
