package bench

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"strings"

	"github.com/invopop/jsonschema"

	"github.com/keyspread/keyspread/bench/config"
)

// An Assertion is a limit as it is written: salted: imbalance <= 1.5.
type Assertion string

// A Limit is an assertion of a scenario: a figure of the results that must not be
// beyond a value.
type Limit struct {
	Text     string  // as it is written, such as salted: imbalance <= 1.5
	Strategy string  // name or label of the rows that are meant; empty: all
	Figure   string  // a field of [Result], such as imbalance
	Operator string  // <=, <, >= or >
	Value    float64 // in the unit of the figure

	label string // of the strategy, with what is not the default; empty if Strategy is a name
}

// limitForm is how an assertion is written.
var limitForm = regexp.MustCompile(`^(?:(.+?) *: *)?([A-Za-z0-9][A-Za-z0-9 -]*?) *(<=|>=|<|>|==|=) *(.+?) *$`)

const limitFix = `write for example "salted: imbalance <= 1.5" or "reorderedShare <= 0.1 %"`

// tableWords are the words of tables of results for figures.
var tableWords = map[string]string{
	"busiest": "utilisationMax", "lag": "lagMax", "latency p50": "latencyP50Seconds", "p50": "latencyP50Seconds", "latency p99": "latencyP99Seconds", "p99": "latencyP99Seconds",
	"reordered": "reorderedShare", "fan-out": "fanOutMax", "state": "fanOutMean", "unsplit keys": "orderedKeyShare", "unsplit users": "orderedKeyShare", "unsplit tenants": "orderedKeyShare",
}

// A figureKind is what a figure counts, which says how its limit is written.
type figureKind struct {
	name, form, example string
	is                  func(figure string) bool
}

const limitNumberPattern = numberPattern + `(?:[eE]-?[0-9]+)?`

var figureKinds = []figureKind{
	{"a time in seconds", limitNumberPattern + `|(?:` + numberPattern + `(?:ns|us|ms|s|m|h|d))+`, "250ms", func(figure string) bool { return strings.HasSuffix(figure, "Seconds") }},
	{"a share or a ratio", limitNumberPattern + `(?: ?%)?`, "10 %", func(figure string) bool {
		lower := strings.ToLower(figure)
		return strings.HasSuffix(figure, "Share") || strings.Contains(lower, "imbalance") || strings.HasSuffix(lower, "fairness") || figure == "loadMax" || figure == "utilisationMax"
	}},
	{"a plain number", limitNumberPattern, "500", func(string) bool { return true }},
}

func kindOf(figure string) figureKind {
	return figureKinds[slices.IndexFunc(figureKinds, func(k figureKind) bool { return k.is(figure) })]
}

// limitWords returns figures and the words that stand for them.
func limitWords() []string {
	return append(FigureNames(), slices.Sorted(maps.Keys(tableWords))...)
}

// UnmarshalText implements encoding.TextUnmarshaler.
func (a *Assertion) UnmarshalText(text []byte) error {
	if _, problem := parseLimit(string(text)); problem != nil {
		return problem
	}
	*a = Assertion(text)
	return nil
}

// JSONSchema describes it.
func (Assertion) JSONSchema() *jsonschema.Schema {
	figures := map[string][]string{}
	for _, word := range limitWords() {
		figure := cmp.Or(tableWords[word], word)
		figures[kindOf(figure).form] = append(figures[kindOf(figure).form], word)
	}
	var forms []string
	for _, k := range figureKinds {
		forms = append(forms, `(?:`+strings.Join(figures[k.form], "|")+`) *(?:<=|>=|<|>) *(?:`+k.form+`)`)
	}
	return textSchema(`^ *(?:.+: *)?(?:`+strings.Join(forms, "|")+`) *$`, "salted: imbalance <= 1.5")
}

// parseLimit reads an assertion; of which strategy it is, is not looked at.
func parseLimit(text string) (Limit, *config.Problem) {
	parts := limitForm.FindStringSubmatch(strings.TrimSpace(text))
	if parts == nil {
		return Limit{}, config.Problemf(limitFix, "%s is not an assertion", config.Quote(text))
	}
	l := Limit{Text: text, Strategy: parts[1], Figure: parts[2], Operator: parts[3]}
	if l.Operator == "=" || l.Operator == "==" {
		return l, config.Problemf(limitFix, "%s compares for equality, which no measured figure has", config.Quote(text))
	}
	if figure, ok := tableWords[l.Figure]; ok {
		l.Figure = figure
	} else if !slices.Contains(FigureNames(), l.Figure) {
		return l, config.Problemf(config.Suggest(l.Figure, limitWords()), "unknown figure %s", config.Quote(l.Figure))
	}
	kind := kindOf(l.Figure)
	if !regexp.MustCompile(`^(?:` + kind.form + `)$`).MatchString(parts[4]) {
		example := kind.example
		if strings.Contains(strings.ToLower(l.Figure), "imbalance") {
			example = "1.5"
		}
		return l, config.Problemf(fmt.Sprintf("write for example %s %s %s", parts[2], l.Operator, example), "%s is not %s, which %s is", config.Quote(parts[4]), kind.name, l.Figure)
	}
	value, ok := limitValue(parts[4])
	if !ok {
		return l, config.Problemf(limitFix, "%s is too large", config.Quote(parts[4]))
	}
	l.Value = value
	return l, nil
}

// limitValue reads the value of a limit: a number, a percentage, or a time.
func limitValue(text string) (float64, bool) {
	switch {
	case percentForm.MatchString(text) || strings.HasSuffix(text, "%"):
		return percent(text), true
	case durationForm.MatchString(text):
		var d Duration
		if err := d.UnmarshalText([]byte(text)); err != nil {
			return 0, false
		}
		return goDuration(d).Seconds(), true
	}
	x := plainNumber(text)
	return x, !math.IsInf(x, 0)
}

// checkAsserts finds the strategies of the assertions. With only some strategies of
// a scenario the assertions about others are left out, and a sweep may replace the
// parameters that a label names.
func (s *Scenario) checkAsserts(o ReadOptions, swept bool) (string, *config.Problem) {
	s.limits = nil
	var labels []string
	differing := differing(s.Strategies)
	for i, text := range s.Assert {
		l, problem := parseLimit(string(text))
		if problem != nil {
			return config.Item("assert", i), problem
		}
		known := l.Strategy == ""
		for _, strategy := range s.Strategies {
			for _, m := range s.Migrations { // as the rows are labelled
				label := strategy.Label(differing[strategy.name]...) + " " + string(m)
				if labels = append(labels, label); l.Strategy == label {
					known, l.label = true, label
				}
			}
			if known {
				break
			}
			plain, shown := strategy.Label(), strategy.Label(differing[strategy.name]...)
			switch labels = append(labels, strategy.name, plain, shown); l.Strategy {
			case strategy.name:
				known, l.label = true, ""
			case plain, shown:
				known, l.label = true, plain
			}
			if known {
				break
			}
		}
		name, _, hasParameters := strings.Cut(l.Strategy, "(")
		if !known && o.Only != nil && slices.Contains(new(StrategyOf).Names(), name) && !slices.Contains(o.Only, name) {
			if o.Note != nil {
				o.Note(fmt.Sprintf("assert[%d] is not checked, since its strategy is not among those of --strategy: %s", i, text))
			}
			continue
		}
		if !known && swept && hasParameters && slices.Contains(labels, name) {
			known, l.label = true, l.Strategy
		}
		if !known {
			slices.Sort(labels)
			return config.Item("assert", i), config.Problemf(config.Suggest(l.Strategy, slices.Compact(labels)), "no strategy of the scenario is %s", config.Quote(l.Strategy))
		}
		s.limits = append(s.limits, l)
	}
	return "", nil
}

// means reports whether the limit is one of a row.
func (l Limit) means(strategy, label string) bool {
	if l.label != "" {
		return l.label == label
	}
	return l.Strategy == "" || l.Strategy == strategy
}

// keeps reports whether a value is within the limit.
func (l Limit) keeps(value float64) bool {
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

// A Breach is an assertion that a result does not keep.
type Breach struct {
	Assertion  string   `json:"assertion"`
	Label      string   `json:"label"`
	Partitions int      `json:"partitions"`
	Figure     string   `json:"figure"`
	Value      *float64 `json:"value"` // null if the result has no such figure
	Operator   string   `json:"operator"`
	Limit      float64  `json:"limit"`
	Incomplete bool     `json:"incomplete,omitempty"` // the limit fails only because of [Result.IncompleteLatencies]
}

// String returns the breach in a sentence.
func (b Breach) String() string {
	if b.Incomplete {
		return fmt.Sprintf("%s over %d partitions: %s depends on records that the quota keeps out of the topic",
			b.Label, b.Partitions, b.Figure)
	}
	value := "not known"
	if b.Value != nil {
		value = fmt.Sprintf("%.6g", *b.Value)
	}
	return fmt.Sprintf("%s over %d partitions: %s is %s, not %s %.6g", b.Label, b.Partitions, b.Figure, value, b.Operator, b.Limit)
}

// Breaches returns the assertions that results do not keep. A figure that a result
// does not have keeps no limit.
func (s *Scenario) Breaches(results []*Result) (list []Breach) {
	for _, l := range s.limits {
		for _, r := range results {
			if !l.means(r.Strategy, r.strategyLabel) && (l.label == "" || l.Strategy != r.Label) {
				continue
			}
			value := r.Figure(l.Figure)
			exceeded := value != nil && !l.keeps(*value)
			incomplete := !exceeded && l.Operator[0] == '<' && slices.Contains(r.IncompleteLatencies, l.Figure)
			if value != nil && !exceeded && !incomplete {
				continue
			}
			list = append(list, Breach{l.Text, r.Label, r.Partitions, l.Figure, value, l.Operator, l.Value, incomplete})
		}
	}
	return list
}
