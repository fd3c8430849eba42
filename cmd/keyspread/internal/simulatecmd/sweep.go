package simulatecmd

import (
	"context"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/comparison"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/demand"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
)

// A word of a description and a traffic flag decide how the INPUT is read, and which strategies suit it. So their sweep loads
// the whole request once for each value, and gives the rows that the command would have with that value alone.

// A FlagSweep varies traffic flags. Its zero value varies none.
type FlagSweep struct {
	Sweeps []scenario.Sweep // each Path is the name of a flag
	// Implied has the first value of each swept flag that the user has not also given by itself.
	Implied []scenario.Setting
	// Question returns what the command line would ask with those values.
	Question func([]scenario.Setting) (demand.Question, error)
}

// wordPaths has the field of a scenario for each word of a description. A scenario has none for the records, or for the exponent alone.
var wordPaths = map[string]string{
	"keys": "workload.users.count", "users": "workload.users.count", "top-key": "workload.topKey", "others": "workload.others",
	"tenants": "workload.tenants.count", "top-tenant": "workload.topTenant", "records": "", "zipf": "",
}

// takeWordSweeps removes the sweeps over the words of a description from o.Sweeps, and returns them. For a scenario, it gives
// them their paths instead.
func (o *Request) takeWordSweeps() (ofWords []scenario.Sweep, _ error) {
	var others []scenario.Sweep
	for _, s := range o.Sweeps {
		path, isWord := wordPaths[s.Path]
		switch {
		case !isWord || strings.HasPrefix(s.Values[0], "["): // A list is the keys or the tenants of a strategy.
			others = append(others, s)
		case traffic.IsKeySpace(o.Path):
			ofWords = append(ofWords, s)
		case path != "" && (!o.HasKeys || input.IsPlan(o.Path)):
			others = append(others, scenario.Sweep{Path: path, Values: s.Values})
		default:
			return nil, exit.Usagef("--sweep %s needs a description as the INPUT, such as users=5000,top-key=25%%", s.Path)
		}
	}
	o.Sweeps = others
	return ofWords, nil
}

// loadSwept is like loadOne for every combination of the swept words and flags. The request then describes the first.
func (o *Request) loadSwept(ctx context.Context, ofWords []scenario.Sweep) (all []*scenario.Scenario, _ *comparison.Survey, _ error) {
	combinations, err := scenario.Combinations(slices.Concat(ofWords, o.FlagSweep.Sweeps))
	if err != nil {
		return nil, nil, input.ConfigError(err)
	}
	if err := o.Source.Copy(ctx, o.Path, nil); err != nil {
		return nil, nil, err
	}
	var first *Request
	var firstSurvey *comparison.Survey
	for _, settings := range combinations {
		varied, err := o.with(settings[:len(ofWords)], settings[len(ofWords):])
		if err != nil {
			return nil, nil, err
		}
		if first != nil {
			varied.KeepRates(first.Assumed)
		}
		scenarios, survey, err := varied.loadOne(ctx)
		if err != nil {
			return nil, nil, err
		}
		for _, s := range scenarios {
			s.MarkSwept(settings)
		}
		all = append(all, scenarios...)
		if first == nil {
			first, firstSurvey = varied, survey
		}
		first.InputFindings = finding.Merge(first.InputFindings, varied.InputFindings)
		first.Assumptions = common(first.Assumptions, varied.Assumptions)
	}
	*o = *first
	return all, firstSurvey, nil
}

// with returns a copy of the request that has other words in its description, and other values for its flags.
func (o Request) with(ofWords, ofFlags []scenario.Setting) (_ *Request, err error) {
	if len(ofFlags) > 0 {
		if o.Question, err = o.FlagSweep.Question(ofFlags); err != nil {
			return nil, err
		}
	}
	for _, s := range ofWords {
		o.Path = traffic.WithOption(o.Path, s.Path, s.Value)
	}
	return &o, nil
}

// common joins the assumptions for two values of a sweep. It leaves out the shares that differ between them.
func common(first, later []finding.Assumption) []finding.Assumption {
	merged := finding.MergeAssumptions(first, later)
	for i, a := range merged {
		if slices.ContainsFunc(later, func(b finding.Assumption) bool { return b.Setting == a.Setting && !slices.Equal(a.Values, b.Values) }) {
			merged[i].Values = nil
		}
	}
	return merged
}
