package dedupcmd

import (
	"errors"
	"fmt"
	"math/rand/v2"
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
		return fmt.Errorf("%s is more than 5 years", slices.Max(d.Values))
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
	case "", "fixed":
		return strings.Join(texts, ",")
	case "uniform":
		return d.Kind + ":" + strings.Join(texts, "..")
	}
	return d.Kind + ":" + strings.Join(texts, ",")
}

// MarshalText implements encoding.TextMarshaler.
func (d Delay) MarshalText() ([]byte, error) { return []byte(d.String()), nil }

// draw returns the delay of the redelivery with the given number, rounded up to the resolution of the clock.
func (d Delay) draw(number int64, random *rand.Rand) Duration {
	delay := d.Values[0]
	switch d.Kind {
	case "uniform":
		delay += Duration(random.Int64N(int64(d.Values[1]-d.Values[0]) + 1))
	case "exponential":
		delay = Duration(random.ExpFloat64() * float64(delay))
	case "list":
		delay = d.Values[number%int64(len(d.Values))]
	}
	return (delay + resolution - 1) / resolution * resolution
}
