package study

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/limits"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
)

// A Sweep lists values to compare for one setting. Path is a flag such as rate, a word of a description such as top-key,
// a strategy parameter such as salts, or a field of a scenario such as workload.users.distribution.
type Sweep struct {
	Path   string
	Values []string
}

// ParseSweep parses a sweep such as salts=1,2,4,8. Commas inside brackets, quotes or a distribution's parameters do
// not separate values. A range expands in steps of its last decimal place: 1 for 1..8, and 0.1 for zipf:0.1..2.0.
// Its start may repeat the unit of its end, as in 1%..30%.
func ParseSweep(text string) (Sweep, error) {
	const fix = "use a form such as salts=1,2,4,8"
	path, list, found := strings.Cut(text, "=")
	path = strings.TrimSpace(path)
	if !found || path == "" {
		return Sweep{}, finding.Invalid("", fix, "%s is not NAME=VALUES", config.Quote(text))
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
			return Sweep{}, finding.Invalid("", fix, "%s has an empty value", config.Quote(text))
		}
		if slices.Contains(s.Values[:i], v) {
			return Sweep{}, finding.Invalid("", "remove one", "%s has %s twice", config.Quote(text), v)
		}
	}
	return s, nil
}

// rangeRE captures the prefix, and then the number, its decimals and its unit for both the start and the end.
var rangeRE = regexp.MustCompile(`^(.*?)([0-9]{1,9}(?:\.([0-9]{1,6}))?)([^0-9.]*)\.\.([0-9]{1,9}(?:\.([0-9]{1,6}))?)([^0-9.]*)$`)

// expandRange lists the values in a range. It returns any other value unchanged.
func expandRange(value string) ([]string, error) {
	m := rangeRE.FindStringSubmatch(value)
	if m == nil {
		return []string{value}, nil
	}
	prefix, start, end, suffix := m[1], m[2], m[5], m[7]
	places := max(len(m[3]), len(m[6]))
	unit := math.Pow10(places)
	whole := func(number string) int {
		x, _ := strconv.ParseFloat(number, 64)
		return int(math.Round(x * unit))
	}
	from, to := whole(start), whole(end)
	switch {
	case m[4] != "" && m[4] != suffix:
		return nil, finding.Invalid("", "use one unit, as in 1k/s..5k/s, or list the values", "%s has two units", config.Quote(value))
	case to < from:
		return nil, finding.Invalid("", "use "+prefix+end+".."+start+suffix, "%s is a descending range", config.Quote(value))
	case to-from >= limits.Results:
		return nil, finding.Invalid("", "sweep fewer values", "%s has more than %d values", config.Quote(value), limits.Results)
	}
	var list []string
	for i := from; i <= to; i++ {
		list = append(list, prefix+strconv.FormatFloat(float64(i)/unit, 'f', places, 64)+suffix)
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

// These match the two halves of a distribution such as lognormal:0,1 after splitting at commas.
var (
	distributionRE = regexp.MustCompile(`^[a-z]+ *:`)
	parameterRE    = regexp.MustCompile(`^[-+]?[0-9.]+ *%?$`)
)

// joinDistributions rejoins distributions that splitValues split at their own commas.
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

func checkDistinct(sweeps []Sweep) error {
	for i, s := range sweeps {
		if slices.ContainsFunc(sweeps[:i], func(other Sweep) bool { return other.Path == s.Path }) {
			return &config.Error{Name: "--sweep " + s.Path, Problem: "is listed twice", Fix: "list all values in one flag"}
		}
	}
	return nil
}

func tooManyRows() error {
	return &config.Error{Name: "--sweep",
		Problem: fmt.Sprintf("more than %d results", limits.Results), Fix: "sweep fewer values"}
}

// product counts the combinations. It stops above limits.Results to avoid overflow.
func product(sweeps []Sweep) int {
	n := 1
	for _, s := range sweeps {
		n *= len(s.Values)
		if n > limits.Results {
			break
		}
	}
	return n
}

// combinations returns the Cartesian product of the sweeps. The last sweep varies fastest.
func combinations(sweeps []Sweep) [][]scenario.Setting {
	all := [][]scenario.Setting{nil}
	for _, s := range sweeps {
		var more [][]scenario.Setting
		for _, before := range all {
			for _, v := range s.Values {
				more = append(more, append(slices.Clone(before), scenario.Setting{Path: s.Path, Value: v}))
			}
		}
		all = more
	}
	return all
}
