package scenario

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
)

// setVariants combines each strategy with each migration, removes duplicates and makes the labels
// unique.
func (s *Scenario) setVariants(variants []Variant) {
	migrations := s.Migrations
	if len(migrations) == 0 {
		migrations = []Migration{""}
	}
	s.Variants = nil
	var strategies []Spec
	for _, r := range variants {
		for _, r.Migration = range migrations {
			if !slices.ContainsFunc(s.Variants,
				func(other Variant) bool { return other.Equal(r.Spec) && other.Migration == r.Migration }) {
				s.Variants = append(s.Variants, r)
				strategies = append(strategies, r.Spec)
			}
		}
	}
	count := map[string]int{}
	for i := range s.Variants {
		r := &s.Variants[i]
		r.distinguishing = r.Differences(strategies)
		twins := slices.DeleteFunc(slices.Clone(strategies), func(other Spec) bool {
			return strategy.Label(other.Value) != strategy.Label(r.Value)
		})
		r.beyondTitle = r.Differences(twins)
		label := r.FullLabel()
		count[label]++
		if count[label] > 1 { // Variants that differ only in list items have the same label.
			r.ordinal = count[label]
		}
	}
}

// A Variant is a strategy combined with a migration method and swept values. Each variant gives
// one result per partition count.
type Variant struct {
	Spec
	Migration      Migration // empty if the scenario lists no migrations
	parameterSweep []Setting
	scenarioSweep  []Setting // swept values outside the strategy
	distinguishing []string  // parameters that differ between variants of the strategy
	beyondTitle    []string  // those of them without which two variants would have the same title
	ordinal        int       // 2, 3, … if an earlier variant has the same label
}

// A Setting is one value of a sweep.
type Setting struct {
	Path  string `json:"path"`
	Value string `json:"value"`
}

// FullLabel returns a label that is unique within a sweep.
func (r Variant) FullLabel() string {
	label := r.strategyLabel()
	if r.Migration != "" {
		label += " " + string(r.Migration)
	}
	for _, s := range r.scenarioSweep {
		label += " " + shortPath(s.Path) + "=" + s.Value
	}
	return label
}

// strategyLabel is the part of FullLabel that tells the strategy from the others of its scenario.
func (r Variant) strategyLabel() string {
	named := slices.Clone(r.distinguishing)
	for _, s := range r.parameterSweep {
		named = append(named, s.Path)
	}
	label := r.Label(named...)
	if r.ordinal > 0 {
		label += fmt.Sprintf(" #%d", r.ordinal)
	}
	return label
}

// parameters is like strategyLabel without the name of the strategy, as in "decay=5s".
func (r Variant) parameters() string {
	parameters := strings.NewReplacer(r.Name+"(", "", r.Name, "", ")", "").Replace(r.strategyLabel())
	return cmp.Or(strings.TrimSpace(parameters), "defaults")
}

// title is like FullLabel in plain words, for the strategy with its sizes, and without the swept values of the scenario.
func (r Variant) title(sized strategy.Strategy) string {
	parts := strategy.LabelParts(sized)
	for name, value := range jsonFields(r.Parameters()) {
		if slices.Contains(r.beyondTitle, name) {
			parts = append(parts, name+"="+labelValue(value))
		}
	}
	if r.ordinal > 0 {
		parts[len(parts)-1] += fmt.Sprintf(" #%d", r.ordinal)
	}
	if r.Migration != "" {
		parts = append(parts, string(r.Migration))
	}
	return strings.Join(parts, ", ")
}

// curve names the strategy by what all values of a sweep have in common.
func (r Variant) curve() string {
	unswept := SpecOf(r.Value).Value
	for field, value := range reflect.ValueOf(unswept).Elem().Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		if slices.ContainsFunc(r.parameterSweep, func(s Setting) bool { return s.Path == name }) {
			value.SetZero()
		}
	}
	return strategy.Label(unswept)
}

// shortPath returns the last two elements of a path, or the name of a Kafka property.
func shortPath(path string) string {
	names := strings.Split(path, ".")
	if names[0] == "kafka" && len(names) > 2 {
		return strings.Join(names[2:], ".")
	}
	return strings.Join(names[max(0, len(names)-2):], ".")
}

// Heading names a swept path, flag or word of a description for people.
func Heading(path string) string {
	return cmp.Or(headings[path], shortPath(path))
}

var headings = map[string]string{
	"keys": "Keys", "users": "Users", "workload.users.count": "Users", "records": "Records", "zipf": "Zipf exponent",
	"tenants": "Tenants", "workload.tenants.count": "Tenants",
	"top-key": "Largest key", "workload.topKey": "Largest key", "top-tenant": "Largest tenant", "workload.topTenant": "Largest tenant",
	"workload.topKeyRate": "Largest key", "workload.topTenantRate": "Largest tenant",
	"others": "The others", "workload.others": "The others",
	"rate": "Topic rate", "workload.rate": "Base rate", "peak-factor": "Peak factor", "peak-window": "Peak window",
	"consumer-rate": "Consumer rate", "consumers.service.rate": "Consumer rate", "processing-time": "Processing time",
	"consumers": "Consumers", "consumers.count": "Consumers", "growth": "Growth", "horizon": "Horizon",
	"threads": "Threads", "consumers.threads": "Threads", "assignor": "Assignor", "utilisation": "Target", "consumers.target": "Target",
	"record-size": "Record size", "client": "Client", "key-encoding": "Key encoding",
}

// Vary makes the scenario one of a sweep. The situation has the swept values for which it was built, and its labels show those.
// Each strategy gets a variant for every item that parametersOf returns. The errors are those of [Read].
func (s *Scenario) Vary(situation []Setting, parametersOf func(Spec) [][]Setting) error {
	var variants []Variant
	for i, spec := range s.Strategies {
		for _, parameters := range parametersOf(spec) {
			varied, err := s.withParameters(i, parameters)
			if err != nil {
				return err
			}
			variants = append(variants, Variant{Spec: varied, parameterSweep: parameters, scenarioSweep: situation})
		}
	}
	s.setVariants(variants)
	return nil
}

// withParameters returns the strategy at an index with other parameters.
func (s *Scenario) withParameters(i int, parameters []Setting) (_ Spec, err error) {
	if parameters == nil {
		return s.Strategies[i], nil
	}
	varied := *s
	edits := sweepEdits(parameters, fmt.Sprintf("strategies[%d].%s.", i, s.Strategies[i].Name))
	if varied.document, err = config.Patch(&varied, s.document.Name, edits...); err != nil {
		return Spec{}, err
	}
	varied.markTenants()
	errs := varied.check(varied.checkListedKeys, func() *finding.FieldError { return varied.checkStrategies(true) })
	return varied.Strategies[i], errs.Err()
}

// WarnOfSkippedAssertions adds a finding to the scenarios of a sweep for each assertion that matches no variant of any.
func WarnOfSkippedAssertions(sweep []*Scenario) {
	for i, l := range sweep[0].limits {
		matches := func(s *Scenario) bool {
			return i >= len(s.limits) || slices.ContainsFunc(s.Variants, s.limits[i].appliesTo)
		}
		if slices.ContainsFunc(sweep, matches) {
			continue
		}
		for _, s := range sweep {
			s.add(finding.Finding{Code: AssertionSkipped, Description: l.Text})
		}
	}
}

// Settings returns all swept values of the variant.
func (r Variant) Settings() []Setting {
	return append(append([]Setting(nil), r.scenarioSweep...), r.parameterSweep...)
}

// RenameSwept changes how labels and results show the swept values. It fails if an assertion refers to a value that
// would change.
func (s *Scenario) RenameSwept(rename func(value string) string) error {
	for i := range s.Variants {
		v := &s.Variants[i]
		for _, settings := range []*[]Setting{&v.scenarioSweep, &v.parameterSweep} {
			*settings = slices.Clone(*settings) // Variants share them.
			for j, old := range *settings {
				renamed := rename(old.Value)
				refers := func(a Assertion) bool { return strings.Contains(string(a), "="+old.Value) }
				if renamed != old.Value && slices.ContainsFunc(s.Assert, refers) {
					return fmt.Errorf("an assertion names a value of %s; remove that assertion", old.Path)
				}
				(*settings)[j].Value = renamed
			}
		}
	}
	return nil
}

// Situation returns the swept values of the variant that are not parameters of its strategy.
func (r Variant) Situation() []Setting { return r.scenarioSweep }
