package dedupsim

import (
	"encoding/json"
	"fmt"
	"math"
	"math/big"
	"strconv"
	"time"
)

// A Duration is a time in nanoseconds that JSON shows in seconds, as the names of its
// fields say.
type Duration time.Duration

// Duration returns the span as the standard library has it.
func (s Duration) Duration() time.Duration { return time.Duration(s) }

// Seconds returns the span in seconds.
func (s Duration) Seconds() float64 { return time.Duration(s).Seconds() }

// String writes the span as people do, and [ParseSpan] reads it: 24h, 1h30m, 250ms, and
// whole days from two on, 90d.
func (s Duration) String() string {
	const day = 24 * time.Hour
	d := time.Duration(s)
	switch {
	case d == 0:
		return "0s"
	case d >= 2*day && d%day == 0:
		return strconv.FormatInt(int64(d/day), 10) + "d"
	}
	text := d.String()
	if len(text) > 2 && text[len(text)-2:] == "0s" && text[len(text)-3] == 'm' {
		text = text[:len(text)-2]
	}
	if len(text) > 2 && text[len(text)-2:] == "0m" && text[len(text)-3] == 'h' {
		text = text[:len(text)-2]
	}
	return text
}

// MarshalJSON writes seconds.
func (s Duration) MarshalJSON() ([]byte, error) { return json.Marshal(s.Seconds()) }

// UnmarshalJSON reads seconds.
func (s *Duration) UnmarshalJSON(text []byte) error {
	var seconds float64
	if err := json.Unmarshal(text, &seconds); err != nil {
		return fmt.Errorf("a time in seconds: %w", err)
	}
	if math.Abs(math.Round(seconds*1e9)) >= 1<<63 {
		return fmt.Errorf("%g seconds: the longest time is 292 years", seconds)
	}
	// Of the decimal digits, not of the binary fraction: 17,280,000.001 s are whole
	// milliseconds.
	exact, _ := new(big.Rat).SetString(strconv.FormatFloat(seconds, 'f', -1, 64))
	nanoseconds, _ := strconv.ParseInt(exact.Mul(exact, big.NewRat(1e9, 1)).FloatString(0), 10, 64)
	*s = Duration(nanoseconds)
	return nil
}

// roundToSecond rounds to whole seconds, where people read it.
func roundToSecond(s Duration) Duration { return Duration(time.Duration(s).Round(time.Second)) }
