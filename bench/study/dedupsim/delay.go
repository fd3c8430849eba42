package dedupsim

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A Delay is the distribution of the time between two deliveries of a message. Its text form is
// one of:
//
//	6h               fixed
//	uniform:1h..24h  uniform, inclusive
//	exponential:6h   exponential with this mean
//	list:1h,2h,6h    these values, repeated in order
type Delay struct {
	Kind  string // fixed, uniform, exponential, list
	Spans []Span // the durations of the text form
}

// ParseDelay parses the text form of a [Delay].
func ParseDelay(text string) (Delay, error) {
	const fix = "use 6h, uniform:1h..24h, exponential:6h or list:1h,2h,6h"
	kind, rest, named := strings.Cut(text, ":")
	if !named {
		kind, rest = "fixed", text
	}
	var parts []string
	switch kind {
	case "fixed", "exponential":
		parts = []string{rest}
	case "uniform":
		least, most, ok := strings.Cut(rest, "..")
		if !ok {
			return Delay{}, fmt.Errorf("delay %q: %s", text, fix)
		}
		parts = []string{least, most}
	case "list":
		parts = strings.Split(rest, ",")
	default:
		return Delay{}, fmt.Errorf("delay %q: unknown distribution %q: %s", text, kind, fix)
	}
	d := Delay{Kind: kind}
	for _, part := range parts {
		span, err := ParseSpan(part)
		if err != nil {
			return Delay{}, fmt.Errorf("delay %q: %w: %s", text, err, fix)
		}
		d.Spans = append(d.Spans, span)
	}
	if err := d.Validate(); err != nil {
		return Delay{}, fmt.Errorf("delay %q: %w", text, err)
	}
	return d, nil
}

// ParseSpan reads a time with its unit: 90s, 1h30m, 1.5d. Days stand alone.
func ParseSpan(text string) (Span, error) {
	text = strings.TrimSpace(text)
	if days, ok := strings.CutSuffix(text, "d"); ok {
		n, err := strconv.ParseFloat(days, 64)
		if err != nil || !(math.Abs(n) < 1e5) {
			return 0, fmt.Errorf("%q is not a time with a unit", text)
		}
		return Span(math.Round(n * 24 * float64(time.Hour))), nil
	}
	d, err := time.ParseDuration(text)
	if err != nil {
		return 0, fmt.Errorf("%q is not a time with a unit", text)
	}
	return Span(d), nil
}

func (d Delay) Validate() error {
	want := map[string]int{"fixed": 1, "exponential": 1, "uniform": 2, "list": len(d.Spans)}
	n, known := want[d.Kind]
	switch {
	case !known:
		return fmt.Errorf("unknown distribution %q: use fixed, uniform, exponential or list", d.Kind)
	case len(d.Spans) != n || n == 0:
		return fmt.Errorf("%s delay cannot have %d values", d.Kind, len(d.Spans))
	case slices.Min(d.Spans) < 0:
		return fmt.Errorf("%s is negative", slices.Min(d.Spans))
	case slices.Max(d.Spans) > Span(100*365*24*time.Hour):
		return fmt.Errorf("%s is more than 100 years", slices.Max(d.Spans))
	case d.Kind == "uniform" && d.Spans[0] > d.Spans[1]:
		return errors.New("the minimum must come first")
	case d.Kind == "exponential" && d.Spans[0] == 0:
		return errors.New("the mean must be positive")
	}
	return nil
}

// String returns the text form.
func (d Delay) String() string {
	texts := make([]string, len(d.Spans))
	for i, s := range d.Spans {
		texts[i] = s.String()
	}
	switch d.Kind {
	case "":
		return ""
	case "fixed":
		return strings.Join(texts, ",")
	case "uniform":
		return d.Kind + ":" + strings.Join(texts, "..")
	}
	return d.Kind + ":" + strings.Join(texts, ",")
}

// MarshalText implements encoding.TextMarshaler.
func (d Delay) MarshalText() ([]byte, error) { return []byte(d.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (d *Delay) UnmarshalText(text []byte) error {
	if len(text) == 0 {
		*d = Delay{}
		return nil
	}
	read, err := ParseDelay(string(text))
	if err != nil {
		return err
	}
	*d = read
	return nil
}

// longest returns the maximum delay. For an unbounded distribution it returns the 99.9999th
// percentile and false.
func (d Delay) Longest() (longest Span, bounded bool) {
	if d.Kind == "exponential" {
		return Span(float64(d.Spans[0]) * -math.Log(1e-6)), false
	}
	return slices.Max(d.Spans), true
}

// laterThan returns the probability that a delay, rounded up to whole ticks, exceeds ttl.
func (d Delay) LaterThan(ttl, tick Span) float64 {
	switch d.Kind {
	case "uniform":
		// All whole ticks in the range are equally likely.
		least, most := ceilDiv(d.Spans[0], tick), ceilDiv(d.Spans[1], tick)
		later := most - max(ceilDiv(ttl+1, tick)-1, least-1)
		return float64(min(max(later, 0), most-least+1)) / float64(most-least+1)
	case "exponential":
		// P(ceil(X/tick) > k) = P(X > k·tick) for the whole number k of ticks in the TTL.
		return math.Exp(-float64(ttl/tick*tick) / float64(d.Spans[0]))
	}
	later := 0
	for _, s := range d.Spans {
		if ceilDiv(s, tick) > int64(ttl/tick) {
			later++
		}
	}
	return float64(later) / float64(len(d.Spans))
}

func ceilDiv(a, b Span) int64 { return int64((a + b - 1) / b) }

// draw returns a delay rounded up to whole ticks. index selects the value of a list.
func (d Delay) draw(tick Span, turn int64, random *generator) Span {
	switch d.Kind {
	case "uniform":
		least, most := ceilDiv(d.Spans[0], tick), ceilDiv(d.Spans[1], tick)
		return Span(least+random.below(most-least+1)) * tick
	case "exponential":
		return Span(ceilDiv(Span(random.exponential()*float64(d.Spans[0])), tick)) * tick
	case "list":
		return Span(ceilDiv(d.Spans[turn%int64(len(d.Spans))], tick)) * tick
	}
	return Span(ceilDiv(d.Spans[0], tick)) * tick
}
