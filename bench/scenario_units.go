package bench

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/invopop/jsonschema"

	"github.com/keyspread/keyspread/bench/config"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/workload"
)

// Patterns of values with units, as the JSON schema has them too.
const (
	numberPattern    = `(?:0|[1-9][0-9_]*)(?:\.[0-9]+)?`
	durationPattern  = `^(?:` + numberPattern + `(?:ns|us|ms|s|m|h|d))+$`
	ratePattern      = `^` + numberPattern + `(?:[eE][0-9]+)? ?/s$`
	sizePattern      = `^` + numberPattern + ` ?(?:B|kB|KB|MB|GB|KiB|MiB|GiB)$`
	workPattern      = `^` + numberPattern + `(?:[eE][0-9]+)? ?(?:B|kB|KB|MB|GB|KiB|MiB|GiB)?/s$`
	percentPattern   = `^` + numberPattern + ` ?%$`
	thresholdPattern = `^` + numberPattern + `(?:(?:[eE][0-9]+)? ?/s| ?%)$`
)

var (
	durationForm = regexp.MustCompile(durationPattern)
	durationPart = regexp.MustCompile(`(` + numberPattern + `)([a-z]+)`)
	rateForm     = regexp.MustCompile(ratePattern)
	sizeForm     = regexp.MustCompile(sizePattern)
	workForm     = regexp.MustCompile(workPattern)
	percentForm  = regexp.MustCompile(percentPattern)
)

// textSchema is the schema of a value with a unit.
func textSchema(pattern string, examples ...any) *jsonschema.Schema {
	return &jsonschema.Schema{Type: "string", Pattern: pattern, Examples: examples}
}

// plainNumber reads what numberPattern matches, perhaps with an exponent.
func plainNumber(text string) float64 {
	x, err := strconv.ParseFloat(strings.ReplaceAll(strings.TrimSpace(text), "_", ""), 64)
	if err != nil {
		return math.Inf(1) // too large: whoever checks the range says so
	}
	return x
}

// A Duration is written with its unit: 10m, 1h30m, 250ms, 1d.
type Duration time.Duration

// UnmarshalText implements encoding.TextUnmarshaler.
func (d *Duration) UnmarshalText(text []byte) error {
	const fix = "write for example 10m, 90s or 250ms"
	if !durationForm.Match(text) {
		return config.Problemf(fix, "%s is not a time with a unit", config.Quote(string(text)))
	}
	total := 0.0
	for _, part := range durationPart.FindAllStringSubmatch(string(text), -1) {
		unit := map[string]time.Duration{
			"ns": 1, "us": time.Microsecond, "ms": time.Millisecond, "s": time.Second, "m": time.Minute, "h": time.Hour, "d": 24 * time.Hour,
		}[part[2]]
		total += plainNumber(part[1]) * float64(unit)
	}
	if total > math.MaxInt64/2 {
		return config.Problemf(fix, "%s is longer than 100 years", config.Quote(string(text)))
	}
	*d = Duration(math.Round(total))
	return nil
}

// MarshalText implements encoding.TextMarshaler.
func (d Duration) MarshalText() ([]byte, error) { return []byte(d.String()), nil }

// String returns the duration as it is written: 10m, not 10m0s.
func (d Duration) String() string {
	text := strings.ReplaceAll(time.Duration(d).String(), "µs", "us")
	if strings.HasSuffix(text, "m0s") {
		text = strings.TrimSuffix(text, "0s")
	}
	if strings.HasSuffix(text, "h0m") {
		text = strings.TrimSuffix(text, "0m")
	}
	return text
}

// JSONSchema describes it.
func (Duration) JSONSchema() *jsonschema.Schema { return textSchema(durationPattern, "10m", "250ms") }

// A RecordRate is in records/s, as in 5000/s.
type RecordRate float64

// UnmarshalText implements encoding.TextUnmarshaler.
func (r *RecordRate) UnmarshalText(text []byte) error {
	if !rateForm.Match(text) {
		return config.Problemf(rateFix(text, "50000/s"), "%s is not a rate in records", config.Quote(string(text)))
	}
	*r = RecordRate(plainNumber(strings.TrimSuffix(string(text), "/s")))
	return nil
}

// rateFix suggests the unit that is missing behind a number.
func rateFix(text []byte, example string) string {
	if with := string(text) + "/s"; rateForm.MatchString(with) {
		example = with
	}
	return "write for example " + example
}

// MarshalText implements encoding.TextMarshaler.
func (r RecordRate) MarshalText() ([]byte, error) { return []byte(r.String()), nil }

func (r RecordRate) String() string { return decimal(float64(r)) + "/s" }

// JSONSchema describes it.
func (RecordRate) JSONSchema() *jsonschema.Schema { return textSchema(ratePattern, "50000/s") }

// decimal returns a number without an exponent.
func decimal(x float64) string { return strconv.FormatFloat(x, 'f', -1, 64) }

// sizeUnits are the units of sizes, longest first.
var sizeUnits = []struct {
	name string
	size float64
}{{"KiB", 1 << 10}, {"MiB", 1 << 20}, {"GiB", 1 << 30}, {"kB", 1e3}, {"KB", 1e3}, {"MB", 1e6}, {"GB", 1e9}, {"B", 1}}

// bytesOf reads a number with a unit of bytes; ok is false without a unit.
func bytesOf(text string) (n float64, ok bool) {
	for _, u := range sizeUnits {
		if number, found := strings.CutSuffix(text, u.name); found {
			return plainNumber(number) * u.size, true
		}
	}
	return plainNumber(text), false
}

// A Size is in bytes, as in 512B or 2MiB.
type Size int64

// UnmarshalText implements encoding.TextUnmarshaler.
func (s *Size) UnmarshalText(text []byte) error {
	const fix = "write for example 512B, 16KiB or 2MB"
	if !sizeForm.Match(text) {
		return config.Problemf(fix, "%s is not a size with a unit", config.Quote(string(text)))
	}
	n, _ := bytesOf(string(text))
	if n > 1<<53 {
		return config.Problemf(fix, "%s is too large", config.Quote(string(text)))
	}
	*s = Size(math.Round(n))
	return nil
}

// MarshalText implements encoding.TextMarshaler.
func (s Size) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

func (s Size) String() string {
	for _, u := range []struct {
		name string
		size Size
	}{{"GiB", 1 << 30}, {"MiB", 1 << 20}, {"KiB", 1 << 10}, {"GB", 1e9}, {"MB", 1e6}, {"kB", 1e3}} {
		if s > 0 && s%u.size == 0 {
			return fmt.Sprintf("%d%s", s/u.size, u.name)
		}
	}
	return fmt.Sprintf("%dB", int64(s))
}

// JSONSchema describes it.
func (Size) JSONSchema() *jsonschema.Schema { return textSchema(sizePattern, "512B", "2MiB") }

// A Law is the text of a distribution.
type Law string

// UnmarshalText implements encoding.TextUnmarshaler.
func (l *Law) UnmarshalText(text []byte) error {
	_, err := workload.ParseDistribution(string(text))
	if wrong := (*workload.DistributionError)(nil); errors.As(err, &wrong) {
		return config.Problemf(wrong.Fix, "%s: %s", config.Quote(wrong.Value), wrong.Problem)
	}
	*l = Law(text)
	return err
}

// JSONSchema describes it.
func (Law) JSONSchema() *jsonschema.Schema {
	const (
		exponent = `(?:[eE][+-]?[0-9]+)?`
		number   = ` *[+-]?(?:[0-9][0-9_]*\.?[0-9]*|\.[0-9]+)` + exponent + ` *`
		positive = ` *\+?(?:[0-9_]*[1-9][0-9_]*\.?[0-9]*|[0-9_]*\.[0-9]*[1-9][0-9]*)` + exponent + ` *`
	)
	return textSchema(`^ *(?:uniform|(?:zipf|pareto) *:`+positive+`|lognormal *:`+number+`,`+positive+`|hotset *:`+positive+`%? *,`+positive+`%?) *$`, "uniform", "zipf:1.05")
}

// A WorkRate is how fast a consumer is: in records/s, or in bytes/s.
type WorkRate struct {
	PerSecond float64
	Bytes     bool
}

// UnmarshalText implements encoding.TextUnmarshaler.
func (w *WorkRate) UnmarshalText(text []byte) error {
	if !workForm.Match(text) {
		return config.Problemf(rateFix(text, "6000/s")+", or 20MB/s", "%s is not a rate", config.Quote(string(text)))
	}
	w.PerSecond, w.Bytes = bytesOf(strings.TrimSpace(strings.TrimSuffix(string(text), "/s")))
	return nil
}

// IsZero reports whether nothing is ever done.
func (w WorkRate) IsZero() bool { return w.PerSecond == 0 }

// MarshalText implements encoding.TextMarshaler.
func (w WorkRate) MarshalText() ([]byte, error) { return []byte(w.String()), nil }

func (w WorkRate) String() string {
	switch whole := Size(w.PerSecond); {
	case w.Bytes && float64(whole) == w.PerSecond:
		return whole.String() + "/s"
	case w.Bytes:
		return decimal(w.PerSecond) + "B/s"
	}
	return decimal(w.PerSecond) + "/s"
}

// JSONSchema describes it.
func (WorkRate) JSONSchema() *jsonschema.Schema { return textSchema(workPattern, "6000/s", "20MB/s") }

// A Share is 0.1 or 10 %.
type Share float64

// UnmarshalText implements encoding.TextUnmarshaler: a text is a percentage.
func (s *Share) UnmarshalText(text []byte) error {
	if !percentForm.Match(text) {
		return config.Problemf("write 0.1 or 10 %", "%s is not a share", config.Quote(string(text)))
	}
	*s = Share(percent(string(text)))
	return nil
}

// OrNumber implements config.OrNumber.
func (Share) OrNumber() {}

// percent reads 10 %. The exponent keeps it exact: 33.3 / 100 is not 0.333.
func percent(text string) float64 {
	return plainNumber(strings.TrimSpace(strings.TrimSuffix(text, "%")) + "e-2")
}

// JSONSchema describes it.
func (Share) JSONSchema() *jsonschema.Schema {
	return &jsonschema.Schema{AnyOf: []*jsonschema.Schema{{Type: "number"}, textSchema(percentPattern, "10 %")}}
}

// A Threshold is above which rate, or share of all records, a key is hot.
type Threshold struct {
	Rate  float64 // records/s
	Share float64 // of all records; 0 if Rate counts
}

// UnmarshalText implements encoding.TextUnmarshaler.
func (t *Threshold) UnmarshalText(text []byte) error {
	switch {
	case rateForm.Match(text):
		*t = Threshold{Rate: plainNumber(strings.TrimSuffix(string(text), "/s"))}
	case percentForm.Match(text):
		*t = Threshold{Share: percent(string(text))}
	default:
		return config.Problemf(rateFix(text, "500/s")+", or 1 %", "%s is neither a rate nor a share", config.Quote(string(text)))
	}
	return nil
}

// MarshalText implements encoding.TextMarshaler.
func (t Threshold) MarshalText() ([]byte, error) { return []byte(t.String()), nil }

func (t Threshold) String() string {
	if t.Share > 0 {
		return decimal(math.Round(t.Share*1e14)/1e12) + "%"
	}
	return decimal(t.Rate) + "/s"
}

// JSONSchema describes it.
func (Threshold) JSONSchema() *jsonschema.Schema { return textSchema(thresholdPattern, "500/s", "1 %") }

// ServiceQuantiles are service times by the share of records that take no longer.
type ServiceQuantiles []sim.Quantile

// SetEntry implements config.Entries.
func (q *ServiceQuantiles) SetEntry(name, value string) error {
	share, err := quantileName(name)
	if err != nil {
		return err
	}
	var d Duration
	if err := d.UnmarshalText([]byte(value)); err != nil {
		return err
	}
	*q = append(*q, sim.Quantile{Share: share, Time: int64(d)})
	slices.SortStableFunc(*q, func(a, b sim.Quantile) int { return cmp.Compare(a.Share, b.Share) })
	return nil
}

// MarshalJSON writes them as they are read.
func (q ServiceQuantiles) MarshalJSON() ([]byte, error) {
	var entries []string
	for _, p := range q {
		entries = append(entries, fmt.Sprintf("%q:%q", decimal(p.Share), Duration(p.Time)))
	}
	return []byte("{" + strings.Join(entries, ",") + "}"), nil
}

// JSONSchema describes it.
func (ServiceQuantiles) JSONSchema() *jsonschema.Schema {
	return quantileSchema(Duration(0).JSONSchema())
}

const quantileNamePattern = `^(?:0|1|0?\.[0-9]+)$`

var quantileNameForm = regexp.MustCompile(quantileNamePattern)

func quantileName(name string) (float64, error) {
	if !quantileNameForm.MatchString(name) {
		return 0, config.Problemf("write for example 0.99", "%s is not a share from 0 to 1", config.Quote(name))
	}
	return plainNumber(name), nil
}

// quantileSchema is a mapping of shares to values.
func quantileSchema(value *jsonschema.Schema) *jsonschema.Schema {
	return &jsonschema.Schema{Type: "object", PatternProperties: map[string]*jsonschema.Schema{quantileNamePattern: value}, AdditionalProperties: jsonschema.FalseSchema, MinProperties: new(uint64(1))}
}
