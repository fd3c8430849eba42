package scenario

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/config"
	"github.com/keyspread/keyspread/bench/strategy"
)

// setVariants takes the rows of a scenario, each once for each migration, and gives them
// labels that tell them apart.
func (s *Scenario) setVariants(variants []Variant) {
	migrations := s.Migrations
	if len(migrations) == 0 {
		migrations = []Migration{""}
	}
	s.Variants = nil
	var strategies []strategy.Spec
	for _, r := range variants {
		for _, r.Migration = range migrations {
			if !slices.ContainsFunc(s.Variants, func(other Variant) bool { return other.Equal(r.Spec) && other.Migration == r.Migration }) {
				s.Variants = append(s.Variants, r)
				strategies = append(strategies, r.Spec)
			}
		}
	}
	count := map[string]int{}
	for i := range s.Variants {
		r := &s.Variants[i]
		r.distinguishing = r.Differences(strategies)
		label := r.FullLabel()
		if count[label]++; count[label] > 1 { // they differ in lists, whose names labels leave out
			r.ordinal = count[label]
		}
	}
}

// AddStrategy compares one more strategy, which need not be one of this package, on
// the traffic of the scenario. Its name must not be that of another of the scenario
// or of this package. Its parameters, if it is a struct or points to one, are shown
// by their json tags. A saved result holds them, but its scenario can be read again
// only without the strategy.
func (s *Scenario) AddStrategy(name string, strat strategy.Strategy) error {
	known := strategy.All().Names()
	for _, r := range s.Variants {
		known = append(known, r.Name)
	}
	switch {
	case name == "" || strat == nil:
		return fmt.Errorf("scenario %s: a strategy needs a name and a value", s.Name)
	case slices.Contains(known, name):
		return fmt.Errorf("scenario %s: there is a strategy %s already: choose another name", s.Name, config.Quote(name))
	}
	if _, err := json.Marshal(strat); err != nil {
		return fmt.Errorf("scenario %s: strategy %s: %w", s.Name, config.Quote(name), err)
	}
	of := strategy.Spec{Selected: config.Selected[strategy.Strategy]{Name: name, Value: strat}}
	s.Strategies = append(s.Strategies, of)
	s.setVariants(append(slices.Clone(s.Variants), Variant{Spec: of}))
	return nil
}

// A Variant is a strategy with what a sweep has set in it and a way to more partitions.
type Variant struct {
	strategy.Spec
	Migration      Migration // empty unless several are compared
	parameterSweep []Setting
	scenarioSweep  []Setting // set elsewhere in the scenario
	distinguishing []string  // parameters in which it differs from other rows of the strategy
	ordinal        int       // its number among rows that labels cannot tell apart; 0: there are none, or the first
}

// A Setting is a parameter that a sweep has set.
type Setting struct {
	Path  string `json:"path"`
	Value string `json:"value"`
}

// FullLabel names the row.
func (r Variant) FullLabel() string {
	named := slices.Clone(r.distinguishing)
	for _, s := range r.parameterSweep {
		named = append(named, s.Path)
	}
	label := r.Label(named...)
	if r.ordinal > 0 {
		label += fmt.Sprintf(" #%d", r.ordinal)
	}
	if r.Migration != "" {
		label += " " + string(r.Migration)
	}
	for _, s := range r.scenarioSweep {
		label += " " + shortPath(s.Path) + "=" + s.Value
	}
	return label
}

// shortPath returns the last two names of a path.
func shortPath(path string) string {
	names := strings.Split(path, ".")
	return strings.Join(names[max(0, len(names)-2):], ".")
}

func (r Variant) Settings() []Setting {
	return append(append([]Setting(nil), r.scenarioSweep...), r.parameterSweep...)
}
