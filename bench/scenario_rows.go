package bench

import (
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/bench/config"
)

// differing returns, of each strategy that stands in a scenario more than once, the
// names of the parameters in which its rows differ.
func differing(strategies []StrategyOf) map[string][]string {
	values := map[string]map[string]string{} // of the first row of a strategy
	names := map[string][]string{}
	for i, s := range strategies {
		own := map[string]string{}
		for _, f := range s.fields(s.parameters) {
			own[f.name] = string(f.value)
		}
		if slices.IndexFunc(strategies, func(o StrategyOf) bool { return o.name == s.name }) == i {
			values[s.name] = own
			continue
		}
		for _, name := range s.parameterNames() {
			if own[name] != values[s.name][name] && !slices.Contains(names[s.name], name) {
				names[s.name] = append(names[s.name], name)
			}
		}
	}
	return names
}

// setRows takes the rows of a scenario, each once for each migration, and gives them
// labels that tell them apart.
func (s *Scenario) setRows(rows []row) {
	migrations := s.Migrations
	if len(migrations) == 0 {
		migrations = []Migration{""}
	}
	s.rows = nil
	var strategies []StrategyOf
	for _, r := range rows {
		for _, r.migration = range migrations {
			if !slices.ContainsFunc(s.rows, func(other row) bool { return other.same(r.StrategyOf) && other.migration == r.migration }) {
				s.rows = append(s.rows, r)
				strategies = append(strategies, r.StrategyOf)
			}
		}
	}
	differing := differing(strategies)
	count := map[string]int{}
	for i := range s.rows {
		r := &s.rows[i]
		r.shown = differing[r.name]
		label := r.label()
		if count[label]++; count[label] > 1 { // they differ in lists, whose names labels leave out
			r.twin = count[label]
		}
	}
}

// AddStrategy compares one more strategy, which need not be one of this package, on
// the traffic of the scenario. Its name must not be that of another of the scenario
// or of this package. Its parameters, if it is a struct or points to one, are shown
// by their json tags. A saved result holds them, but its scenario can be read again
// only without the strategy.
func (s *Scenario) AddStrategy(name string, strategy Strategy) error {
	known := new(StrategyOf).Names()
	for _, r := range s.rows {
		known = append(known, r.name)
	}
	switch {
	case name == "" || strategy == nil:
		return fmt.Errorf("scenario %s: a strategy needs a name and a value", s.Name)
	case slices.Contains(known, name):
		return fmt.Errorf("scenario %s: there is a strategy %s already: choose another name", s.Name, config.Quote(name))
	}
	if _, err := parametersJSON(strategy, nil); err != nil {
		return fmt.Errorf("scenario %s: strategy %s: %w", s.Name, config.Quote(name), err)
	}
	of := StrategyOf{chosen[Strategy]{name: name, parameters: strategy}}
	s.Strategies = append(s.Strategies, of)
	s.setRows(append(slices.Clone(s.rows), row{StrategyOf: of}))
	return nil
}
