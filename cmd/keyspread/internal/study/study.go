// Package study runs a setup for every combination of some values, and collects the results in a [Table]. It serves --sweep,
// several counts in -p, several keys in --key, and the charts that need further runs.
//
// Fill in a [Study], and call [Study.Run]. The text, the CSV and the charts all read the table, so they cannot disagree.
package study

import (
	"cmp"
	"context"
	"encoding/hex"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/limits"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/setup"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/redact"
	"github.com/keyspread/keyspread/partition"
)

// A Study is a setup with the values to vary. The setup lists its own partition counts, keys and strategies.
type Study struct {
	setup.Setup          // has only the flags; each combination of swept values builds a copy
	Args        []string // as for [setup.Setup.Build]
	Sweeps      []Sweep
	Runs        int              // each with its own seed
	Flags       map[string]Flag  // those that a sweep can vary, by name
	Redactor    *redact.Redactor // for the swept values in the labels; may be nil
}

// A Flag offers the value of a flag to a setup.
type Flag func(s *setup.Setup, value string) error

// A point is the setup for one combination of the values that are not parameters of a strategy.
type point struct {
	*setup.Setup
	scenario *scenario.Scenario
	survey   *Survey // nil if only the order of the key matters

	comparesKeys bool // the point is one of several keys
}

// Run simulates every combination.
func (st Study) Run(ctx context.Context) (*Table, error) {
	if len(st.Keys) > 1 {
		return st.runKeys(ctx)
	}
	points, err := st.points(ctx)
	if err != nil {
		return nil, err
	}
	first := points[0]
	var scenarios []*scenario.Scenario
	var experiments []*bench.Experiment
	noSuffixes := false
	for _, p := range points {
		if err := redactSweeps(p.scenario, st.Redactor); err != nil {
			return nil, err
		}
		noSuffixes = p.scenario.DropSuffixes() || noSuffixes
		scenarios = append(scenarios, p.scenario)
		experiments = append(experiments, scenario.Experiments(p.scenario.Cases())...)
	}
	runner := st.runner(first.Setup)
	work := runner.Estimate(experiments...)
	if err := scenario.CheckRecords(work.Records); err != nil {
		return nil, err
	}
	Announce(st.Reader.Console, work)
	bar := st.Reader.Console.Progress(first.scenario.Name, work.Steps)
	defer bar.Close()
	runner.Progress = bar.Step
	t, err := Tabulate(ctx, runner, scenarios...)
	if err != nil {
		return nil, err
	}
	t.runner = st.runner(first.Setup)
	t.NoSuffixes = noSuffixes
	t.describe(points...)
	t.dropRepeatedRows()
	return t, nil
}

// Scenario returns the scenario of a study that varies nothing, with the setup that it was made from.
func (st Study) Scenario(ctx context.Context) (*scenario.Scenario, *setup.Setup, error) {
	points, err := st.points(ctx)
	if err != nil {
		return nil, nil, err
	}
	return points[0].scenario, points[0].Setup, nil
}

func (st *Study) runner(s *setup.Setup) bench.Runner {
	r := scenario.Runner(st.Reader.Options().Files.Memory)
	r.Runs, r.MaxTimings, r.MaxKeySets = st.Runs, s.Effort.MaxTimings, s.Effort.MaxKeySets
	if s.Plan != nil && s.Edits.Paths() == nil { // A median of several timings would differ a little from the plan.
		r.MaxTimings = plan.Runner().MaxTimings
	}
	return r
}

// points returns a point for each combination. The strategies of each scenario have a variant for each value of their parameters.
func (st *Study) points(ctx context.Context) (points []point, _ error) {
	ofSetup, ofStrategies, err := st.divideSweeps()
	if err != nil {
		return nil, input.ConfigError(err)
	}
	if ofSetup != nil {
		if err := st.KeepInput(ctx); err != nil {
			return nil, err
		}
	}
	var scenarios []*scenario.Scenario
	rows := 0
	for _, values := range combinations(ofSetup) {
		p, err := st.pointAt(ctx, values, points)
		if err == nil && st.Sweeps != nil {
			err = input.ConfigError(p.scenario.Vary(values, func(spec scenario.Spec) [][]scenario.Setting { return combinations(parametersOf(spec, ofStrategies)) }))
		}
		if err != nil {
			return nil, err
		}
		if rows += len(p.scenario.Variants) * len(p.scenario.Topic.Partitions); rows > limits.Results && st.Sweeps != nil {
			return nil, input.ConfigError(tooManyRows())
		}
		points, scenarios = append(points, p), append(scenarios, p.scenario)
	}
	if st.Sweeps != nil {
		scenario.WarnOfSkippedAssertions(scenarios)
	}
	return points, input.ConfigError(checkParameters(ofStrategies, scenarios))
}

// KeepInput lets the arguments be read several times, even from a pipe. The caller must remove the copies of the Reader.
func (st *Study) KeepInput(ctx context.Context) error {
	for _, path := range st.Args {
		if err := st.Reader.Copy(ctx, path, nil); err != nil {
			return err
		}
	}
	return nil
}

// pointAt builds the setup for some swept values. It gives the rows that the command would have with those values alone, but
// keeps what the first of the earlier points has assumed.
func (st *Study) pointAt(ctx context.Context, values []scenario.Setting, earlier []point) (p point, err error) {
	p.Setup = new(st.Setup)
	p.Edits.Varied = st.Sweeps != nil
	if len(earlier) > 0 {
		p.Assumed = earlier[0].Assumed
	}
	for _, v := range values {
		flag := st.Flags[v.Path]
		if flag == nil {
			p.Edits.Swept = append(p.Edits.Swept, v)
		} else if err := flag(p.Setup, v.Value); err != nil {
			return p, exit.Usagef("--sweep %s=%s: %w", v.Path, v.Value, err)
		}
	}
	if err := p.Build(ctx, st.Args...); err != nil {
		return p, err
	}
	if p.survey, err = surveyFor(ctx, p.Setup); err != nil {
		return p, err
	}
	if p.survey != nil {
		p.scenario, _, err = p.survey.scenarioFor(ctx, p.Setup, p.survey.Keys[0])
	} else {
		p.scenario, err = p.Scenario(ctx)
	}
	if err == nil && len(earlier) > 0 { // A sweep over the counts has one today, as a list of them has.
		p.scenario.Topic.PartitionsToday = cmp.Or(p.scenario.Topic.PartitionsToday, earlier[0].scenario.PartitionsToday())
	}
	return p, err
}

// divideSweeps returns the sweeps that change the setup, and those over the parameters of strategies. A sweep over the partitions
// adds to the counts of the setup, which share their traffic.
func (st *Study) divideSweeps() (ofSetup, ofStrategies []Sweep, _ error) {
	if err := checkDistinct(st.Sweeps); err != nil {
		return nil, nil, err
	}
	for _, s := range st.Sweeps {
		switch {
		case st.IsParameter(s):
			ofStrategies = append(ofStrategies, s)
		case s.Path == "partitions":
			if err := st.AddCounts(s); err != nil {
				return nil, nil, err
			}
		default:
			if st.Flags[s.Path] != nil && st.Origins()[s.Path] == setup.FromFlag && st.Purpose != setup.Plotting {
				st.Notef("--%s is not used, because --sweep %[1]s replaces it", s.Path)
			}
			ofSetup = append(ofSetup, s)
		}
	}
	if product(ofSetup) > limits.Results || product(ofStrategies) > limits.Results {
		return nil, nil, tooManyRows()
	}
	return ofSetup, ofStrategies, nil
}

// IsParameter reports whether a sweep is over a parameter of strategies. A selected strategy comes before a flag of the same name,
// as for the rate of a quota.
func (st *Study) IsParameter(s Sweep) bool {
	switch {
	case strings.ContainsAny(s.Path, ".["):
		return false
	case setup.IsWord(s.Path):
		return strings.HasPrefix(s.Values[0], "[") // A list is the keys or the tenants of a strategy.
	}
	return st.Flags[s.Path] == nil || slices.ContainsFunc(scenario.Selectable(), func(k strategy.Kind) bool {
		return slices.Contains(st.Edits.Strategies, k.Name) && slices.Contains(config.Fields(k.Default), s.Path)
	})
}

// AddCounts appends swept partition counts to those of -p, whose first stays today's.
func (st *Study) AddCounts(s Sweep) error {
	var counts []int
	if st.Partitions.Stated() {
		counts = slices.Clone(st.Partitions.V)
	}
	if err := st.Flags[s.Path](&st.Setup, strings.Join(s.Values, ",")); err != nil {
		return exit.Usagef("--sweep %s: %w", s.Path, err)
	}
	st.Partitions.V = append(counts, slices.DeleteFunc(st.Partitions.V, func(n int) bool { return slices.Contains(counts, n) })...)
	return nil
}

// parametersOf returns those of the sweeps that a strategy has a parameter for.
func parametersOf(spec scenario.Spec, sweeps []Sweep) []Sweep {
	return slices.DeleteFunc(slices.Clone(sweeps), func(s Sweep) bool { return !slices.Contains(config.Fields(spec.Value), s.Path) })
}

// checkParameters refuses a sweep that has changed no strategy.
func checkParameters(sweeps []Sweep, scenarios []*scenario.Scenario) error {
	var names []string
	for _, sc := range scenarios {
		for _, spec := range sc.Strategies {
			names = append(names, config.Fields(spec.Value)...)
		}
	}
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	for _, s := range sweeps {
		if !slices.Contains(names, s.Path) {
			const others = " (you can also sweep a traffic flag such as rate, a word such as top-key, or a path such as workload.rate)"
			return &config.Error{
				Name: "--sweep " + s.Path, Problem: "no strategy in the scenario has this parameter", Fix: config.Suggest(s.Path, names) + others,
			}
		}
	}
	return nil
}

// redactSweeps replaces each swept value that holds a key or tenant, before it becomes part of a label.
func redactSweeps(s *scenario.Scenario, redactor *redact.Redactor) error {
	if redactor == nil {
		return nil
	}
	var names []string
	redact.MapNames(s, func(name partition.Name) partition.Name {
		// A routing table can also give a key as keyHex, whose letters can have either case.
		names = append(names, strings.ToLower(name.Reveal()), hex.EncodeToString([]byte(name.Reveal())))
		return name
	})
	err := s.RenameSwept(func(value string) string {
		lower := strings.ToLower(value)
		if slices.ContainsFunc(names, func(name string) bool { return name != "" && strings.Contains(lower, name) }) {
			return redactor.Name(partition.KeyName(value)).Reveal()
		}
		return value
	})
	if err != nil {
		return exit.Usagef("--redact: %w", err)
	}
	return nil
}

// Announce estimates the time of a long simulation before it starts.
func Announce(c *ui.Console, w bench.Work) {
	if w.Seconds >= ui.LongRun.Seconds() {
		c.Notef("simulating %s million records; estimated time: roughly %s", units.FormatCount(int64(w.Records/1e6)),
			units.FormatSeconds(w.Seconds))
	}
}
