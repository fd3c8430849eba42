package scenario

import (
	"errors"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
)

// An Assertion is the text of a limit, such as "salted: imbalance <= 1.5".
type Assertion string

// A limit is a parsed [Assertion].
type limit struct {
	Text     string  // original text
	Strategy string  // strategy name or label; empty matches all
	Metric   string  // a name from [metrics.Table]
	Operator string  // <=, <, >= or >
	Value    float64 // in the metric's unit

	label string // normalised label; empty if Strategy is only a name
}

// limitRE matches "[strategy:] metric operator value".
var limitRE = regexp.MustCompile(`^(?:(.+?) *: *)?([A-Za-z0-9][A-Za-z0-9 -]*?) *(<=|>=|<|>|==|=) *(.+?) *$`)

const limitFix = `use a form such as "salted: imbalance <= 1.5"`

// UnmarshalText implements encoding.TextUnmarshaler.
func (a *Assertion) UnmarshalText(text []byte) error {
	if _, problem := parseLimit(string(text)); problem != nil {
		return problem
	}
	*a = Assertion(text)
	return nil
}

// parseLimit parses an assertion. It does not check that the strategy exists.
func parseLimit(text string) (limit, *finding.FieldError) {
	parts := limitRE.FindStringSubmatch(strings.TrimSpace(text))
	if parts == nil {
		return limit{}, finding.Invalid("", limitFix, "%s is not an assertion", config.Quote(text))
	}
	l := limit{Text: text, Strategy: parts[1], Metric: parts[2], Operator: parts[3]}
	if l.Operator[0] == '=' {
		return l, finding.Invalid("", "use <, <=, > or >=", "%s compares for equality", config.Quote(text))
	}
	metric, ok := metrics.Lookup(l.Metric)
	if !ok {
		fix := config.SuggestOr(l.Metric, metrics.Names(), "see keyspread guide metrics for the names")
		return l, finding.Invalid("", fix, "unknown metric %s", config.Quote(l.Metric))
	}
	var err error
	l.Value, err = parseLimitValue(parts[4], metric.Unit)
	if e, ok := errors.AsType[*units.Error](err); ok {
		return l, finding.Invalid("", e.Fix, "%s: %s", l.Metric, e.Problem)
	}
	return l, nil
}

// parseLimitValue accepts a plain number, or a value with a unit that suits the metric.
func parseLimitValue(text string, unit units.Kind) (float64, error) {
	if x, err := units.ParseNumber(text); err == nil || unit == units.KindCount {
		return x, err
	}
	switch unit {
	case units.KindSeconds:
		d, err := units.ParseDuration(text)
		return d.Seconds(), err
	case units.KindBytes:
		n, err := units.ParseSize(text)
		return float64(n), err
	}
	return units.ParseFactor(text)
}

// checkAsserts sets s.limits and resolves their strategies. It drops assertions about strategies
// that --strategy excludes. In a sweep, a label may name parameter values that are not in the
// file.
func (s *Scenario) checkAsserts(o Options) *finding.FieldError {
	labels := map[string]string{} // maps each way to name a strategy to its limit.label
	for _, spec := range s.Strategies {
		full := spec.Label(spec.Differences(s.Strategies)...)
		labels[full] = spec.Label()
		labels[spec.Label()] = spec.Label()
		labels[spec.Name] = ""
		for _, m := range s.Migrations {
			labels[full+" "+string(m)] = full + " " + string(m)
		}
	}
	for i, text := range s.Assert {
		l, _ := parseLimit(string(text)) // The decoder has checked the syntax.
		name, _, _ := strings.Cut(l.Strategy, "(")
		_, listed := labels[name]
		label, known := labels[l.Strategy]
		if label == "" && o.replaces(name) { // A limit must not pass for another strategy than it names.
			listed, known = false, false
		}
		switch {
		case known || l.Strategy == "":
			l.label = label
		case o.Varied && listed:
			l.label = l.Strategy
		case !listed && o.Strategies != nil && slices.Contains(registry.Names(), name):
			s.add(finding.Finding{Code: AssertionSkipped, Description: string(text)})
			continue
		default:
			fix := config.Suggest(l.Strategy, slices.Sorted(maps.Keys(labels)))
			return finding.Invalid(config.Item("assert", i), fix, "the scenario has no strategy %s", config.Quote(l.Strategy))
		}
		s.limits = append(s.limits, l)
	}
	return nil
}

// appliesTo reports whether the limit covers a variant.
func (l limit) appliesTo(v Variant) bool {
	if l.label != "" {
		return l.label == v.Label() || l.Strategy == v.FullLabel()
	}
	return l.Strategy == "" || l.Strategy == v.Name
}

// allows reports whether value satisfies the limit.
func (l limit) allows(value float64) bool {
	switch l.Operator {
	case "<=":
		return value <= l.Value
	case "<":
		return value < l.Value
	case ">=":
		return value >= l.Value
	}
	return value > l.Value
}

// A Violation is an assertion that a result fails.
type Violation struct {
	Assertion   string   `json:"assertion"`
	Label       string   `json:"label"`
	Partitions  int      `json:"partitions"`
	Metric      string   `json:"figure"`
	Value       *float64 `json:"value"` // nil if the metric does not apply
	Operator    string   `json:"operator"`
	Limit       float64  `json:"limit"`
	Incomplete  bool     `json:"incomplete,omitempty"`  // the limit fails only because of [bench.Result.IncompleteLatencies]
	WorstTiming bool     `json:"worstTiming,omitempty"` // the median meets the limit, and Value is from the worst timing
}

// Violations checks the rows of [Scenario.Cases] against the assertions.
func (s *Scenario) Violations(rows []*Row) (list []Violation) {
	for _, l := range s.limits {
		for i, r := range rows {
			if v, violated := l.check(r); violated && l.appliesTo(s.Variants[i%len(s.Variants)]) {
				list = append(list, v)
			}
		}
	}
	return list
}

// check compares a row with the limit, which must hold for every timing, and for the median over key names.
// A metric without a value violates it.
func (l limit) check(r *Row) (v Violation, violated bool) {
	v = Violation{
		Assertion: l.Text, Label: r.Label, Partitions: r.Partitions,
		Metric: l.Metric, Value: r.Value(l.Metric), Operator: l.Operator, Limit: l.Value,
	}
	if v.Value == nil || !l.allows(*v.Value) {
		v.Incomplete = v.Value == nil && l.failsIfIncomplete(r)
		return v, true
	}
	for _, end := range r.Intervals[l.Metric] {
		if r.Timings > 1 && !r.RangesOverNames(l.Metric) && !l.allows(end) {
			v.Value = &end
			v.WorstTiming = true
			return v, true
		}
	}
	v.Incomplete = l.failsIfIncomplete(r)
	return v, v.Incomplete
}

// failsIfIncomplete reports whether l is an upper limit for a latency of which r has only a lower bound.
func (l limit) failsIfIncomplete(r *Row) bool {
	return l.Operator[0] == '<' && slices.Contains(r.IncompleteLatencies, l.Metric)
}
