package traffic

import (
	"fmt"
	"math"
	"strings"

	"github.com/xrash/smetrics"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/units"
)

const (
	keysOption    = "keys"
	recordsOption = "records"
)

// A distributionSyntax describes the text form of one distribution.
type distributionSyntax struct {
	name       string
	parameters []string
	example    string // shown in error messages
	make       func(v []float64) Distribution
}

// distributions lists everything that [ParseDistribution] accepts.
var distributions = []distributionSyntax{
	{"uniform", nil, "uniform", func([]float64) Distribution { return Uniform{} }},
	{"zipf", []string{"S"}, "zipf:1.05", func(v []float64) Distribution { return Zipf{v[0]} }},
	{"lognormal", []string{"MU", "SIGMA"}, "lognormal:0,1.5",
		func(v []float64) Distribution { return LogNormal{v[0], v[1]} }},
	{"pareto", []string{"A"}, "pareto:1.16", func(v []float64) Distribution { return Pareto{v[0]} }},
	{"hotset", []string{"KEYS%", "RECORDS%"}, "hotset:20,80",
		func(v []float64) Distribution { return HotSet{v[0], v[1]} }},
}

// ParseKeySpace parses a distribution followed by options, as in zipf:1.05,keys=1e6,records=1e9.
//
//	uniform                 see [Uniform]
//	zipf:S                  see [Zipf]
//	lognormal:MU,SIGMA      see [LogNormal]
//	pareto:A                see [Pareto]
//	hotset:KEYS%,RECORDS%   see [HotSet]
//	keys=N                  default 1000000
//	records=N               default [DefaultRecords]
//
// Numbers may have exponents and underscores. Spaces around punctuation are ignored. The error is
// a [*finding.FieldError].
func ParseKeySpace(text string) (KeySpace, error) {
	d := KeySpace{KeyCount: defaultKeyCount, Records: DefaultRecords}
	parts := splitDistribution(text)
	dist, options, err := parseDistribution(text, parts)
	if err != nil {
		return KeySpace{}, err
	}
	d.Distribution = dist
	seen := map[string]bool{}
	for _, f := range options {
		name, value, found := f.cut("=")
		if !found {
			return KeySpace{}, f.fail(text, "unexpected parameter", "write keys=… or records=…")
		}
		r := keysRange
		switch name.text {
		case keysOption:
		case recordsOption:
			r = recordsRange
		default:
			return KeySpace{}, name.fail(text, "unknown option", "the options are keys=… and records=…")
		}
		if seen[name.text] {
			return KeySpace{}, f.fail(text, "given twice", "remove one of the two")
		}
		seen[name.text] = true
		n, err := value.integer(text, r)
		if err != nil {
			return KeySpace{}, err
		}
		if name.text == keysOption {
			d.KeyCount = int(n)
		} else {
			d.Records = n
		}
	}
	return d, nil
}

// ParseDistribution parses a distribution without options, such as zipf:1.05. The error is a
// [*finding.FieldError].
func ParseDistribution(text string) (Distribution, error) {
	dist, options, err := parseDistribution(text, splitDistribution(text))
	if err != nil {
		return nil, err
	}
	if len(options) > 0 {
		return nil, options[0].fail(text, "unexpected parameter", "options such as keys= are not allowed here")
	}
	return dist, nil
}

// IsKeySpace reports whether text starts with a distribution name and a colon or comma. It
// distinguishes key spaces from file names and does not validate them. A file with such a name can
// be given as ./zipf:1.05.
func IsKeySpace(text string) bool {
	at := strings.IndexAny(text, ":,")
	if at < 0 {
		return false
	}
	_, ok := syntaxNamed(strings.ToLower(text[:at]))
	return ok
}

// SuggestKeySpace returns an example key space if text is a bare distribution name, and ""
// otherwise.
func SuggestKeySpace(text string) string {
	l, ok := syntaxNamed(strings.ToLower(text))
	if !ok {
		return ""
	}
	return l.example + ",keys=1e6"
}

func syntaxNamed(name string) (distributionSyntax, bool) {
	for _, l := range distributions {
		if l.name == name {
			return l, true
		}
	}
	return distributionSyntax{}, false
}

func distributionNames() string {
	var names []string
	for _, l := range distributions {
		names = append(names, l.name)
	}
	return strings.Join(names, ", ")
}

// A token is a piece of the input with its position.
type token struct {
	text   string // without surrounding spaces
	column int    // in bytes, from 1
}

func newToken(text string, column int) token {
	trimmed := strings.TrimLeft(text, " ")
	return token{strings.TrimRight(trimmed, " "), column + len(text) - len(trimmed)}
}

func (p token) cut(separator string) (before, after token, found bool) {
	at := strings.Index(p.text, separator)
	if at < 0 {
		return p, token{}, false
	}
	return newToken(p.text[:at], p.column), newToken(p.text[at+len(separator):], p.column+at+len(separator)), true
}

// fail returns an error about this part of text.
func (p token) fail(text, problem, fix string) *finding.FieldError {
	return finding.Invalid("", fix, "distribution %.60q: column %d, %.60q: %s", text, p.column, p.text, problem)
}

func splitDistribution(text string) []token {
	var parts []token
	column := 1
	for piece := range strings.SplitSeq(text, ",") {
		parts = append(parts, newToken(piece, column))
		column += len(piece) + 1
	}
	return parts
}

// parseDistribution parses the leading tokens and returns the rest as options.
func parseDistribution(text string, parts []token) (dist Distribution, options []token, err error) {
	name, first, hasNumbers := parts[0].cut(":")
	form, known := syntaxNamed(name.text)
	if !known {
		return nil, nil, name.fail(text, "unknown distribution", suggestDistribution(name.text))
	}

	parts = parts[1:]
	var numbers []token
	if hasNumbers {
		numbers = append(numbers, first)
		// Commas separate both parameters and options. The first part with "=" is an option.
		for len(parts) > 0 && !strings.Contains(parts[0].text, "=") && len(numbers) < len(form.parameters) {
			numbers = append(numbers, parts[0])
			parts = parts[1:]
		}
	}
	if len(numbers) > len(form.parameters) {
		return nil, nil, first.fail(text, form.name+" takes no parameters", "use a value such as "+form.example+",keys=1e6")
	}
	values := make([]float64, len(numbers))
	for i, f := range numbers {
		digits := f.text
		if strings.HasSuffix(form.parameters[i], "%") { // The percent sign is optional.
			digits = strings.TrimRight(strings.TrimSuffix(digits, "%"), " ")
		}
		v, err := units.ParseNumber(digits)
		if err != nil {
			return nil, nil, f.fail(text, fmt.Sprintf("%s must be a number", form.parameters[i]),
				"use a value such as "+form.example)
		}
		values[i] = v
	}
	if bare, mixed := lacksSign(numbers); mixed {
		return nil, nil, bare.fail(text, "only one of the two numbers has a percent sign",
			fmt.Sprintf("write %s%%, because both are percentages", bare.text))
	}
	if len(values) < len(form.parameters) {
		problem := fmt.Sprintf("%s takes %s, but %s is missing", form.name, strings.Join(form.parameters, " and "),
			form.parameters[len(values)])
		return nil, nil, name.fail(text, problem, "use a value such as "+form.example)
	}
	dist = form.make(values)
	if i, problem, fix := dist.validate(); problem != "" {
		return nil, nil, numbers[i].fail(text, problem, fix)
	}
	return dist, parts, nil
}

// lacksSign returns the number without a percent sign if exactly one of two numbers has one.
func lacksSign(numbers []token) (bare token, mixed bool) {
	if len(numbers) != 2 {
		return token{}, false
	}
	first, second := strings.HasSuffix(numbers[0].text, "%"), strings.HasSuffix(numbers[1].text, "%")
	if first {
		return numbers[1], !second
	}
	return numbers[0], second
}

// suggestDistribution returns the fix for an unknown distribution name.
func suggestDistribution(name string) string {
	for _, l := range distributions {
		if smetrics.WagnerFischer(strings.ToLower(name), l.name, 1, 1, 1) <= len(l.name)/2 {
			return fmt.Sprintf("did you mean %s? The distributions are %s", l.name, distributionNames())
		}
	}
	return "the distributions are " + distributionNames()
}

func (p token) integer(text string, r numberRange) (int64, error) {
	const beyond = 1 << 62 // Clamping prevents an overflow. The result is still out of range.
	v, err := units.ParseNumber(p.text)
	n := int64(math.Round(max(-beyond, min(v, beyond))))
	switch {
	case err != nil:
		return 0, p.fail(text, "not a whole number of "+r.unit,
			fmt.Sprintf("write digits, as in %s=1000000 or %[1]s=1e6", r.unit))
	case v != math.Trunc(v):
		return 0, p.fail(text, "not a whole number of "+r.unit, fmt.Sprintf("write %s=%d", r.unit, max(r.min, min(n, r.max))))
	}
	if problem, fix := r.validate(n); problem != "" {
		return 0, p.fail(text, problem, fix)
	}
	return n, nil
}
