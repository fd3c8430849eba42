package traffic

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"

	"github.com/xrash/smetrics"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/units"
)

// This file reads the short descriptions that stand in for an input file, such as keys=5M,top-key=0.3%. Every piece of
// the text keeps its column, so that an error can point to the place and offer a fix.

const (
	keysOption      = "keys"
	usersOption     = "users" // another spelling of keysOption
	topKeyOption    = "top-key"
	tenantsOption   = "tenants"
	topTenantOption = "top-tenant"
	othersOption    = "others"
	recordsOption   = "records"
)

// The values of othersOption.
const (
	zipfOthers  = "zipf"
	equalOthers = "equal"
)

var options = []string{keysOption, usersOption, topKeyOption, tenantsOption, topTenantOption, othersOption, recordsOption}

// optionOf maps the field in an error about shares to its option.
var optionOf = map[string]string{"TopKey": topKeyOption, tenantsTop: topTenantOption, "Tenants.Count": tenantsOption}

// exampleOptions is a description with all options that people need.
const exampleOptions = "keys=5M,top-key=0.3%,tenants=400,top-tenant=20%"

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

// ParseKeySpace parses a description of generated keys, as the command accepts it in place of a file. For example,
// "keys=5M,top-key=0.3%,tenants=400,top-tenant=20%" is 5 million keys of which the largest has 0.3% of the records, divided
// among 400 tenants of which the largest has 20%. The options are separated by commas:
//
//	keys=N, users=N     the number of keys; the default is 1,000,000
//	top-key=P%          the largest key's share of the records; by default, all keys are equal
//	tenants=N           the number of tenants; by default, there are none
//	top-tenant=P%       the largest tenant's share of the records; by default, all have equally many keys
//	others=equal|zipf   the sizes of the keys and tenants after the largest; the default is zipf, as in FitZipf
//	records=N           the number of records; the default is DefaultRecords
//
// Instead of top-key, the description can start with a distribution, as in "zipf:1.05,keys=1e6". [ParseDistribution] lists
// them. A description that has tenants, but no keys, top-key or distribution, uses the tenant as the key; see [OnlyTenants].
//
// Numbers may have exponents and underscores, and counts may have the suffix k, M or G. Spaces around punctuation are ignored.
// The error wraps a [*finding.FieldError], which names both options if two contradict each other.
func ParseKeySpace(text string) (KeySpace, error) {
	d, err := parseKeySpace(text)
	if err != nil {
		return KeySpace{}, fmt.Errorf("distribution %w", err)
	}
	return d, nil
}

func parseKeySpace(text string) (d KeySpace, err error) {
	d = KeySpace{KeyCount: defaultKeyCount, Records: DefaultRecords}
	parts := splitDistribution(text)
	// The first part is a distribution unless it is an option. A part such as zipf:s=1 is a distribution with a
	// mistake, and gets the error for that.
	if name, _, isOption := parts[0].cut("="); !isOption || strings.Contains(name.text, ":") {
		if d.Distribution, parts, err = parseDistribution(text, parts); err != nil {
			return KeySpace{}, err
		}
	}
	seen := map[string]token{}
	for _, part := range parts {
		name, value, found := part.cut("=")
		if !found {
			return KeySpace{}, part.fail(text, "unexpected parameter", "write options such as "+exampleOptions)
		}
		if name.text == usersOption {
			name.text = keysOption
		}
		if _, twice := seen[name.text]; twice {
			return KeySpace{}, part.fail(text, "given twice", "remove one of the two")
		}
		seen[name.text] = part
		if err := d.setOption(text, name, value); err != nil {
			return KeySpace{}, err
		}
	}
	if d.Tenants.Top > 0 && d.Tenants.Count == 0 {
		return KeySpace{}, seen[topTenantOption].fail(text, "the number of tenants is missing", "add it, as in tenants=400")
	}
	if others, given := seen[othersOption]; given && d.TopKey == 0 && d.Tenants.Top == 0 {
		fix := "add a share such as top-key=25%, or remove " + others.text
		if d.Distribution != nil {
			fix = fmt.Sprintf("replace %s with a share such as top-key=25%%, or remove %s", d.Distribution, others.text)
		}
		return KeySpace{}, others.fail(text, "needs top-key or top-tenant", fix)
	}
	// The option applies to each share that is given, in any order.
	d.Tenants.EqualOthers = d.EqualOthers && d.Tenants.Top > 0
	d.EqualOthers = d.EqualOthers && d.TopKey > 0
	if d.Distribution == nil && d.TopKey == 0 {
		d.Distribution = Uniform{}
		if _, hasKeys := seen[keysOption]; !hasKeys && d.Tenants.Count > 0 {
			only := OnlyTenants(d.Tenants)
			d.KeyCount, d.Key = only.KeyCount, only.Key
		}
	}
	if invalid, ok := errors.AsType[*finding.FieldError](d.validate()); ok {
		// validate names a field of the struct. The error is reworded to point to the option that set this field.
		return KeySpace{}, seen[optionOf[invalid.Field]].fail(text, invalid.Problem, invalid.Fix)
	}
	return d, nil
}

// setOption parses the value of one option into d. text is the whole description, for errors.
func (d *KeySpace) setOption(text string, name, value token) (err error) {
	var n int64
	switch name.text {
	case keysOption:
		n, err = value.integer(text, keysRange)
		d.KeyCount = int(n)
	case tenantsOption:
		n, err = value.integer(text, tenantsRange)
		d.Tenants.Count = int(n)
	case recordsOption:
		d.Records, err = value.integer(text, recordsRange)
	case topKeyOption:
		d.TopKey, err = value.share(text, name.text)
	case topTenantOption:
		d.Tenants.Top, err = value.share(text, name.text)
	case othersOption:
		d.EqualOthers = value.text == equalOthers
		if !d.EqualOthers && value.text != zipfOthers {
			err = value.fail(text, "unknown value", "write others=equal, or others=zipf, which is the default")
		}
	default:
		err = name.fail(text, "unknown option", "the options are "+strings.Join(options, ", "))
	}
	return err
}

// share parses a percentage. It requires the percent sign, because top-key=0.3 could mean 0.3% as well as 30%. It
// rejects 0, which a KeySpace would read as no share at all.
func (p token) share(text, option string) (float64, error) {
	if x, err := units.ParseNumber(p.text); err == nil && x > 0 && x <= 100 {
		fix := fmt.Sprintf("write %s=%s%%", option, p.text)
		if x <= 1 {
			fix += fmt.Sprintf(" or %s=%s", option, percent(x))
		}
		return 0, p.fail(text, "a share needs a percent sign", fix)
	}
	x, err := units.ParseShare(p.text)
	if err != nil || x == 0 {
		return 0, p.fail(text, "not a share above 0 and up to 100%", fmt.Sprintf("write it like %s=20%%", option))
	}
	return x, nil
}

// WithOption returns a description for [ParseKeySpace] in which one option is set to a value, replacing any earlier value. For
// example, WithOption("keys=1M,top-key=1%", "top-key", "5%") returns "keys=1M,top-key=5%". The special option "zipf" sets the
// exponent of a Zipf distribution. WithOption validates neither the description nor the value.
func WithOption(description, option, value string) string {
	if option == "zipf" {
		if strings.HasPrefix(description, option) {
			_, description, _ = strings.Cut(description, ",")
		}
		return strings.TrimSuffix(option+":"+value+","+description, ",")
	}
	same := []string{option}
	if option == keysOption || option == usersOption {
		same = []string{keysOption, usersOption}
	}
	var parts []string
	for _, part := range splitDistribution(description) {
		if name, _, _ := part.cut("="); !slices.Contains(same, name.text) {
			parts = append(parts, part.text)
		}
	}
	return strings.Join(append(parts, option+"="+value), ",")
}

// ParseDistribution parses a distribution by itself, without the options of [ParseKeySpace]. It accepts these forms:
//
//	uniform               Uniform{}
//	zipf:1.05             Zipf{S: 1.05}
//	lognormal:0,1.5       LogNormal{Mu: 0, Sigma: 1.5}
//	pareto:1.16           Pareto{A: 1.16}
//	hotset:20,80          HotSet{Keys: 20, Records: 80}
//
// The error is a [*finding.FieldError].
func ParseDistribution(text string) (Distribution, error) {
	dist, rest, err := parseDistribution(text, splitDistribution(text))
	if err != nil {
		return nil, err
	}
	if len(rest) > 0 {
		return nil, rest[0].fail(text, "unexpected parameter", "options such as keys= are not allowed here")
	}
	return dist, nil
}

// IsKeySpace reports whether a command-line argument is meant as a description for [ParseKeySpace], and not as a file name.
// That is so if it starts with the name of a distribution followed by a colon or a comma. It is also so if it has an option
// such as "keys=", but no slash and no file extension. IsKeySpace does not validate the description. A file that has such a
// name can be given as "./zipf:1.05".
func IsKeySpace(text string) bool {
	if at := strings.IndexAny(text, ":,"); at >= 0 {
		if _, ok := syntaxNamed(strings.ToLower(text[:at])); ok {
			return true
		}
	}
	return !fileName.MatchString(text) && slices.ContainsFunc(splitDistribution(text), func(part token) bool {
		name, _, found := part.cut("=")
		return found && slices.Contains(options, name.text)
	})
}

// fileName matches a slash or an extension. Exports often have names such as tenants=all/part-0 or users=eu.csv.
var fileName = regexp.MustCompile(`[/\\]|\.[a-zA-Z]{2,}$`)

// MistakenKeySpace helps to word the error for an argument that is neither an existing file nor accepted by [IsKeySpace]. If
// the text resembles a description, as "zipf" or "user=5M" do, it returns an error that says what is wrong. For any other
// text, it returns nil.
func MistakenKeySpace(text string) error {
	if l, ok := syntaxNamed(strings.ToLower(text)); ok {
		return fmt.Errorf("for synthetic keys, write %s,keys=1e6", l.example)
	}
	if !strings.Contains(text, "=") || fileName.MatchString(text) {
		return nil
	}
	_, err := parseKeySpace(text)
	return err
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

// cut is like [strings.Cut], but trims both parts and keeps their columns.
func (p token) cut(separator string) (before, after token, found bool) {
	at := strings.Index(p.text, separator)
	if at < 0 {
		return p, token{}, false
	}
	return newToken(p.text[:at], p.column), newToken(p.text[at+len(separator):], p.column+at+len(separator)), true
}

// fail returns an error about this part of text. It quotes at most 60 characters of each, so that a long argument
// cannot bury the message.
func (p token) fail(text, problem, fix string) *finding.FieldError {
	return finding.Invalid("", fix, "%.60q: column %d, %.60q: %s", text, p.column, p.text, problem)
}

// splitDistribution splits text at its commas. It returns at least one token, even for an empty text.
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
func parseDistribution(text string, parts []token) (dist Distribution, rest []token, err error) {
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

// lacksSign returns the number without a percent sign if exactly one of two numbers has one. In hotset:20%,0.8, the
// second number probably means 80%, but would be read as 0.8%.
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
		// This is the edit distance, with a cost of 1 for each insertion, deletion and substitution. Allowing half of
		// the name to differ is generous, but a wrong guess does little harm, because all names are listed too.
		if smetrics.WagnerFischer(strings.ToLower(name), l.name, 1, 1, 1) <= len(l.name)/2 {
			return fmt.Sprintf("did you mean %s? The distributions are %s", l.name, distributionNames())
		}
	}
	return "the distributions are " + distributionNames()
}

// integer parses a whole number within r. It reads a float, so that 1e6 and 1.5M are valid, and then rejects a fraction
// instead of rounding it silently.
func (p token) integer(text string, r numberRange) (int64, error) {
	const beyond = 1 << 62 // Clamping prevents an overflow. The result is still out of range.
	v, err := units.ParseQuantity(p.text)
	n := int64(math.Round(max(-beyond, min(v, beyond))))
	switch {
	case err != nil:
		return 0, p.fail(text, "not a whole number of "+r.unit,
			fmt.Sprintf("write digits, as in %s=1000000, %[1]s=1e6 or %[1]s=1M", r.unit))
	case v != math.Trunc(v):
		return 0, p.fail(text, "not a whole number of "+r.unit, fmt.Sprintf("write %s=%d", r.unit, max(r.min, min(n, r.max))))
	case n < r.min:
		return 0, p.fail(text, fmt.Sprintf("fewer than %d %s", r.min, r.unit), fmt.Sprintf("write %s=%d or more", r.unit, r.min))
	case n > r.max:
		return 0, p.fail(text, fmt.Sprintf("more than %d %s", r.max, r.unit), fmt.Sprintf("write %s=%d or less", r.unit, r.max))
	}
	return n, nil
}
