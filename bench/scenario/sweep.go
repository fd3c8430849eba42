package scenario

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/keyspread/keyspread/bench/config"
)

// A Sweep are values that one parameter takes in turn: a parameter of strategies,
// such as salts, or any value of a scenario by its path, such as
// workload.users.distribution.
type Sweep struct {
	Path   string
	Values []string // YAML
}

// ParseSweep reads a sweep such as salts=1,2,4,8. Commas within brackets or quotes
// belong to a value, as do those between the parameters of a distribution. A range such as 1..8 or zipf:0.1..2.0 is every number in it, in
// steps of the last place that is written.
func ParseSweep(text string) (Sweep, error) {
	const fix = "write for example salts=1,2,4,8 or workload.users.distribution=zipf:0.8,zipf:1.2"
	path, list, found := strings.Cut(text, "=")
	path = strings.TrimSpace(path)
	if !found || path == "" {
		return Sweep{}, config.Problemf(fix, "%s names no parameter with values", config.Quote(text))
	}
	s := Sweep{Path: path}
	for _, v := range joinDistributions(splitValues(list)) {
		numbers, err := expandRange(v)
		if err != nil {
			return Sweep{}, err
		}
		s.Values = append(s.Values, numbers...)
	}
	for i, v := range s.Values {
		if v == "" {
			return Sweep{}, config.Problemf(fix, "a value of %s is empty", config.Quote(text))
		}
		if slices.Contains(s.Values[:i], v) {
			return Sweep{}, config.Problemf("leave one out", "%s has %s twice", config.Quote(text), v)
		}
	}
	return s, nil
}

// rangeRE is a range of numbers within a value, with the places behind their points.
var rangeRE = regexp.MustCompile(`^(.*?)([0-9]{1,9}(?:\.([0-9]{1,6}))?)\.\.([0-9]{1,9}(?:\.([0-9]{1,6}))?)([^0-9.]*)$`)

// expandRange returns the values that a range stands for, or the value itself if it
// has none.
func expandRange(value string) ([]string, error) {
	m := rangeRE.FindStringSubmatch(value)
	if m == nil {
		return []string{value}, nil
	}
	places := max(len(m[3]), len(m[5]))
	unit := math.Pow10(places)
	whole := func(number string) int {
		x, _ := strconv.ParseFloat(number, 64) // the form allows no other
		return int(math.Round(x * unit))
	}
	from, to := whole(m[2]), whole(m[4])
	switch {
	case to < from:
		return nil, config.Problemf("write "+m[1]+m[4]+".."+m[2]+m[6], "%s runs backwards", config.Quote(value))
	case to-from >= maxSweep:
		return nil, config.Problemf("sweep fewer values", "%s stands for more than %d", config.Quote(value), maxSweep)
	}
	var list []string
	for i := from; i <= to; i++ {
		list = append(list, m[1]+strconv.FormatFloat(float64(i)/unit, 'f', places, 64)+m[6])
	}
	return list, nil
}

// splitValues splits at commas outside of brackets and quotes.
func splitValues(list string) []string {
	var values []string
	depth, quote, start := 0, byte(0), 0
	for i := range len(list) {
		switch c := list[i]; {
		case quote != 0:
			if c == quote {
				quote = 0
			}
		case c == '"' || c == '\'':
			quote = c
		case c == '[' || c == '{':
			depth++
		case c == ']' || c == '}':
			depth--
		case c == ',' && depth == 0:
			values = append(values, strings.TrimSpace(list[start:i]))
			start = i + 1
		}
	}
	return append(values, strings.TrimSpace(list[start:]))
}

// A law is a distribution such as lognormal:0 whose further parameters are numbers.
var (
	distributionRE = regexp.MustCompile(`^[a-z]+ *:`)
	parameterRE    = regexp.MustCompile(`^[-+]?[0-9.]+ *%?$`)
)

// joinDistributions gives a distribution the parameters that were split from it.
func joinDistributions(split []string) (values []string) {
	for _, v := range split {
		if last := len(values) - 1; last >= 0 && distributionRE.MatchString(values[last]) && parameterRE.MatchString(v) {
			values[last] += "," + v
		} else {
			values = append(values, v)
		}
	}
	return values
}

// maxSweep is how many rows sweeps make at most.
const maxSweep = 1000

// Sweep makes scenarios of the file for every combination of values: one for each
// of those outside of strategies, since they change the traffic, in which each
// strategy stands once for each combination of its own parameters; of rows that the
// values make equal there is one. Without sweeps
// it is the scenario itself.
func (f *File) Sweep(o Options, sweeps []Sweep) ([]*Scenario, error) {
	plain, err := f.scenario(o, nil, len(sweeps) > 0)
	if err != nil {
		return nil, err
	}
	if len(sweeps) == 0 {
		return []*Scenario{plain}, nil
	}
	note := o.Note
	o.Note = nil // it was told all that there is
	var outside, within []Sweep
	for i, s := range sweeps {
		if slices.ContainsFunc(sweeps[:i], func(other Sweep) bool { return other.Path == s.Path }) {
			return nil, &config.Error{Name: "--sweep " + s.Path, Problem: "given twice", Fix: "give all values at once"}
		}
		if strings.ContainsAny(s.Path, ".[") || s.Path == "randomSeed" { // the only value without a dot in its path that strategies do not have
			outside = append(outside, s)
			continue
		}
		if names := plain.parameterNames(); !slices.Contains(names, s.Path) {
			return nil, &config.Error{Name: "--sweep " + s.Path, Problem: "no strategy of the scenario has such a parameter",
				Fix: config.Suggest(s.Path, names) + "; other values are named by their path, such as workload.rate"}
		}
		within = append(within, s)
	}
	if product(outside) > maxSweep || product(within) > maxSweep {
		return nil, tooManyRows()
	}
	var scs []*Scenario
	matched := make([]bool, len(plain.Limits))
	count := 0
	for _, settings := range combinations(outside) {
		s, err := f.scenario(o, sweepEdits(settings, ""), true)
		if err != nil {
			return nil, err
		}
		var variants []Variant
		for i, strat := range s.Strategies {
			var local []Sweep
			for _, sweep := range within {
				if slices.Contains(config.Fields(strat.Value), sweep.Path) {
					local = append(local, sweep)
				}
			}
			for _, chosen := range combinations(local) {
				varied, err := f.scenario(o, append(sweepEdits(settings, ""), sweepEdits(chosen, fmt.Sprintf("strategies[%d].%s.", i, strat.Name))...), true)
				if err != nil {
					return nil, err
				}
				variants = append(variants, Variant{Spec: varied.Strategies[i], parameterSweep: chosen, scenarioSweep: settings})
				if count++; count*len(s.Topic.Partitions) > maxSweep {
					return nil, tooManyRows()
				}
			}
		}
		s.setVariants(variants) // a sweep replaces values, and may make rows equal
		for i := range matched {
			matched[i] = matched[i] || i >= len(s.Limits) || slices.ContainsFunc(s.Variants, s.Limits[i].AppliesTo)
		}
		scs = append(scs, s)
	}
	for i, is := range matched {
		if !is && note != nil {
			note("not checked, since the sweep has no such row: " + plain.Limits[i].Text)
		}
	}
	return scs, nil
}

func tooManyRows() error {
	return &config.Error{Name: "--sweep", Problem: fmt.Sprintf("more than %d rows", maxSweep), Fix: "sweep fewer values"}
}

// product returns how many combinations sweeps have; beyond maxSweep any larger
// number stands for it.
func product(sweeps []Sweep) int {
	n := 1
	for _, s := range sweeps {
		if n *= len(s.Values); n > maxSweep {
			break
		}
	}
	return n
}

// sweepEdits returns what settings change in a file, with their paths below prefix.
func sweepEdits(settings []Setting, prefix string) (list []config.Edit) {
	for _, s := range settings {
		list = append(list, override(prefix+s.Path, s.Value, "--sweep "+s.Path+"="+s.Value))
	}
	return list
}

// combinations returns every combination of a value of each sweep, the last varying
// fastest; without sweeps there is one, of nothing.
func combinations(sweeps []Sweep) [][]Setting {
	all := [][]Setting{nil}
	for _, s := range sweeps {
		var more [][]Setting
		for _, before := range all {
			for _, v := range s.Values {
				more = append(more, append(slices.Clone(before), Setting{s.Path, v}))
			}
		}
		all = more
	}
	return all
}

// parameterNames returns the parameters that strategies of the scenario have.
func (s *Scenario) parameterNames() (names []string) {
	for _, strat := range s.Strategies {
		names = append(names, config.Fields(strat.Value)...)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Private reports whether the value may hold names of keys: it is none of a number,
// with or without a unit, and none of a field whose values are words of ours.
func (s Setting) Private() bool {
	field := s.Path[strings.LastIndex(s.Path, ".")+1:]
	switch {
	case slices.Contains(enumFields, field) || s.Path == "workload.key": // which says what the key is
		return false
	case strings.HasPrefix(field, "key"):
		return true
	}
	return !numericRE.MatchString(s.Value)
}

// numericRE is a number with a unit or a list of numbers, such as 5000/s, 80 % or
// [12, 24].
var numericRE = regexp.MustCompile(`^[\[{]?(true|false|[-+]?[0-9.]+([eE][-+]?[0-9]+)?\s*[a-zA-Z%]{0,3}(/[a-z]{1,2})?)(,\s*[0-9.]+)*[\]}]?$`)

// enumFields take words that the grammar of scenarios defines.
var enumFields = []string{
	"arrivals", "assignor", "choose", "client", "distribution", "keyEncoding", "order", "over", "place", "threads",
}
