package bench

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/config"
	"github.com/keyspread/keyspread/bench/ingest"
	"github.com/keyspread/keyspread/bench/workload"
	"github.com/keyspread/keyspread/partition"
)

// ReadOptions say how a scenario is read. The zero value reads one that refers to
// no files and no variables.
type ReadOptions struct {
	// Set are changes to the file, applied before it is checked: a path and a YAML
	// value, such as workload.rate=80000/s or strategies[1].salted.salts=16.
	Set []string

	// Partitions replace those of the topic, nil: none.
	Partitions []int

	// RandomSeed replaces that of the scenario, nil: none.
	RandomSeed *uint64

	// Strategies are names of the strategies that are compared, all of the scenario's of
	// that name, or one with default parameters if there is none; nil: those of the
	// scenario, [EveryStrategy]: all there are.
	Strategies []string

	// Variable returns the value of $NAME, nil if there are none.
	Variable func(name string) (value string, ok bool)

	// Open opens a trace or a profile by its name in the scenario, decompressed, and
	// returns its name for messages; nil if there are none.
	Open func(name string) (io.ReadCloser, string, error)

	// Profile, unless nil, is the content of workload.profile, which is then any name
	// and not opened. Its keys are bytes already. It takes the place of other users and
	// of what keys are made of, but not of a trace that is replayed.
	Profile *partition.KeyTable

	// Files says how traces and profiles are read; its encoding and notes are those of
	// the scenario.
	Files ingest.Options

	// Note, unless nil, is told what the user should know at once.
	Note func(string)
}

// ReadScenario reads a scenario, which is the only document of a file; name is the
// file's, for messages. What is missing has its default afterwards. The error is a
// [*config.Error] that names line, problem and fix, unless a file cannot be
// read.
func ReadScenario(r io.Reader, name string, o ReadOptions) (*Scenario, error) {
	file, err := ParseScenario(r, name)
	if err != nil {
		return nil, err
	}
	return file.Scenario(o)
}

// A ScenarioFile is a scenario that is not decoded yet, so that several can be made
// of it that differ in some values.
type ScenarioFile struct {
	name string
	text []byte
}

// ParseScenario reads a scenario file into memory without decoding it. The name appears in errors.
func ParseScenario(r io.Reader, name string) (*ScenarioFile, error) {
	text, err := io.ReadAll(io.LimitReader(r, config.MaxFileSize+1))
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", name, err)
	}
	return &ScenarioFile{name, text}, nil
}

// Scenario makes a scenario of the file.
func (f *ScenarioFile) Scenario(o ReadOptions) (*Scenario, error) {
	return f.scenario(o, nil, false)
}

// override returns an edit that sets one value on behalf of a command-line flag.
func override(path, value, flag string) config.Edit {
	return func(d *config.Document) error { return d.Set(path, value, flag) }
}

// scenario makes a scenario with some changes. Those of a sweep may make strategies
// equal.
func (f *ScenarioFile) scenario(o ReadOptions, sweepEdits []config.Edit, swept bool) (*Scenario, error) {
	edits := []config.Edit{func(d *config.Document) error { return selectStrategies(d, o.Strategies) }, config.Overrides(o.Set)}
	if o.Partitions != nil {
		list := strings.ReplaceAll(fmt.Sprint(o.Partitions), " ", ", ")
		edits = append(edits, override("topic.partitions", list, "--partitions"))
	}
	if o.RandomSeed != nil {
		edits = append(edits, override("randomSeed", fmt.Sprint(*o.RandomSeed), "--random-seed"))
	}
	edits = append(append(edits, sweepEdits...), config.Variables(o.Variable))
	s, d, err := config.Load(bytes.NewReader(f.text), f.name, *defaultScenario(), edits...)
	if err != nil {
		return nil, err
	}
	if o.Profile != nil {
		s.useProfile()
	}
	s.setDefaults()
	if err := s.loadInputs(d, o); err != nil {
		return nil, err
	}
	if err := s.check(d, o, swept); err != nil {
		return nil, err
	}
	var variants []Variant
	for _, strat := range s.Strategies {
		variants = append(variants, Variant{StrategyOf: strat})
	}
	s.setVariants(variants)
	return s, nil
}

// Question returns the scenario's question without opening its inputs, or "" if the file is invalid.
func (f *ScenarioFile) Question() string {
	s, _, err := config.Load(bytes.NewReader(f.text), f.name, Scenario{})
	if err != nil {
		return ""
	}
	return s.Question
}

// AllStrategies stands for the names of all strategies, of those for tenants only the ones
// that the scenario lists: which tenants are meant has no default.
const AllStrategies = "all"

// hasStrategy reports whether a scenario has a strategy, with parameters or without.
func hasStrategy(d *config.Document, name string) bool {
	for _, f := range d.Root.Fields {
		if f.Name == "strategies" {
			return slices.ContainsFunc(f.Value.Items, func(item *config.Node) bool {
				return item.Text == name || len(item.Fields) == 1 && item.Fields[0].Name == name
			})
		}
	}
	return false
}

// selectStrategies leaves some strategies in a scenario.
func selectStrategies(d *config.Document, names []string) error {
	if names == nil {
		return nil
	}
	known := Strategies().Names()
	if slices.Equal(names, []string{AllStrategies}) {
		names = slices.DeleteFunc(slices.Clone(known), func(name string) bool { return ForTenants(name) && !hasStrategy(d, name) })
	}
	for i, name := range names {
		problem := func(text, fix string) error {
			return &config.Error{Name: "--strategy " + strings.Join(names, ","), Problem: text, Fix: fix}
		}
		if name == AllStrategies {
			return problem("all strategies and others", "write --strategy "+AllStrategies)
		}
		if !slices.Contains(known, name) {
			return problem("unknown strategy "+config.Quote(name), config.Suggest(name, append(known, AllStrategies)))
		}
		if slices.Contains(names[:i], name) {
			return problem(name+" is named twice", "leave one out")
		}
	}
	d.Select("strategies", names, "--strategy")
	return nil
}

// setDefaults gives defaults to lists and choices that were left out.
func (s *Scenario) setDefaults() {
	if s.Strategies == nil {
		s.Strategies = make([]StrategyOf, 1)
		s.Strategies[0].Choose("key-hash")
	}
	if s.Workload.Arrivals == nil && s.Workload.Replay == nil {
		s.Workload.Arrivals = new(Arrivals)
		s.Workload.Arrivals.Choose("poisson")
	}
	if s.Workload.Key == "" {
		s.Workload.Key = KeyScope(workload.ByUser)
	}
	if s.Workload.Producers == 0 {
		s.Workload.Producers = 1
	}
}
