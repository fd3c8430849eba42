package bench

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/bench/config"
)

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
			if !slices.ContainsFunc(s.rows, func(other row) bool { return other.Equal(r.StrategyOf) && other.migration == r.migration }) {
				s.rows = append(s.rows, r)
				strategies = append(strategies, r.StrategyOf)
			}
		}
	}
	count := map[string]int{}
	for i := range s.rows {
		r := &s.rows[i]
		r.shown = r.Differences(strategies)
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
	known := Strategies().Names()
	for _, r := range s.rows {
		known = append(known, r.Name)
	}
	switch {
	case name == "" || strategy == nil:
		return fmt.Errorf("scenario %s: a strategy needs a name and a value", s.Name)
	case slices.Contains(known, name):
		return fmt.Errorf("scenario %s: there is a strategy %s already: choose another name", s.Name, config.Quote(name))
	}
	if _, err := json.Marshal(strategy); err != nil {
		return fmt.Errorf("scenario %s: strategy %s: %w", s.Name, config.Quote(name), err)
	}
	of := StrategyOf{Selected: config.Selected[Strategy]{Name: name, Value: strategy}}
	s.Strategies = append(s.Strategies, of)
	s.setRows(append(slices.Clone(s.rows), row{StrategyOf: of}))
	return nil
}
