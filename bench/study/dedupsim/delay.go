package dedupsim

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/units"
)

// A Delay is the distribution of the time between two deliveries of a message. Its text form is
// one of:
//
//	6h               fixed
//	uniform:1h..24h  uniform, inclusive
//	exponential:6h   exponential with this mean
//	list:1h,2h,6h    these values, repeated in order
type Delay struct {
	Kind   string     // fixed, uniform, exponential, list
	Values []Duration // the fixed value, the two bounds, the mean or the list, depending on Kind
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
		lo, upper, ok := strings.Cut(rest, "..")
		if !ok {
			return Delay{}, fmt.Errorf("delay %q: %s", text, fix)
		}
		parts = []string{lo, upper}
	case "list":
		parts = strings.Split(rest, ",")
	default:
		return Delay{}, fmt.Errorf("delay %q: unknown distribution %q: %s", text, kind, fix)
	}
	d := Delay{Kind: kind}
	for _, part := range parts {
		span, err := units.ParseDuration(part)
		if err != nil {
			if e, ok := errors.AsType[*units.Error](err); ok {
				e.Fix = fix
			}
			return Delay{}, fmt.Errorf("delay %w", err)
		}
		d.Values = append(d.Values, Duration(span))
	}
	if err := d.validate(); err != nil {
		return Delay{}, fmt.Errorf("delay %q: %w", text, err)
	}
	return d, nil
}

func (d Delay) validate() error {
	want := map[string]int{"fixed": 1, "exponential": 1, "uniform": 2, "list": len(d.Values)}
	n, known := want[d.Kind]
	switch {
	case !known:
		return fmt.Errorf("unknown distribution %q: use fixed, uniform, exponential or list", d.Kind)
	case len(d.Values) != n || n == 0:
		return fmt.Errorf("%s delay cannot have %d values", d.Kind, len(d.Values))
	case slices.Min(d.Values) < 0:
		return fmt.Errorf("%s is negative", slices.Min(d.Values))
	case slices.Max(d.Values) > maxDuration:
		return fmt.Errorf("%s is more than 100 years", slices.Max(d.Values))
	case d.Kind == "uniform" && d.Values[0] > d.Values[1]:
		return errors.New("the minimum must come first")
	case d.Kind == "exponential" && d.Values[0] == 0:
		return errors.New("the mean must be positive")
	}
	return nil
}

// String returns the text form.
func (d Delay) String() string {
	texts := make([]string, len(d.Values))
	for i, s := range d.Values {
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
func (d Delay) longest() (longest Duration, bounded bool) {
	if d.Kind == "exponential" {
		return Duration(float64(d.Values[0]) * -math.Log(1e-6)), false
	}
	return slices.Max(d.Values), true
}

// laterThan returns the probability that a delay, rounded up to whole ticks, exceeds ttl.
func (d Delay) laterThan(ttl, tick Duration) float64 {
	switch d.Kind {
	case "uniform":
		// All whole ticks in the range are equally likely.
		lo, upper := ceilDiv(d.Values[0], tick), ceilDiv(d.Values[1], tick)
		later := upper - max(ceilDiv(ttl+1, tick)-1, lo-1)
		return float64(min(max(later, 0), upper-lo+1)) / float64(upper-lo+1)
	case "exponential":
		// P(ceil(X/tick) > k) = P(X > k·tick) for the whole number k of ticks in the TTL.
		return math.Exp(-float64(ttl/tick*tick) / float64(d.Values[0]))
	}
	later := 0
	for _, s := range d.Values {
		if ceilDiv(s, tick) > int64(ttl/tick) {
			later++
		}
	}
	return float64(later) / float64(len(d.Values))
}

func ceilDiv(a, b Duration) int64 { return int64((a + b - 1) / b) }

// draw returns a random delay, rounded up to whole ticks. For a list, round is the index of the
// value to use.
func (d Delay) draw(tick Duration, round int64, random *generator) Duration {
	switch d.Kind {
	case "uniform":
		lo, upper := ceilDiv(d.Values[0], tick), ceilDiv(d.Values[1], tick)
		return Duration(lo+random.below(upper-lo+1)) * tick
	case "exponential":
		return Duration(ceilDiv(Duration(random.exponential()*float64(d.Values[0])), tick)) * tick
	case "list":
		return Duration(ceilDiv(d.Values[round%int64(len(d.Values))], tick)) * tick
	}
	return Duration(ceilDiv(d.Values[0], tick)) * tick
}
