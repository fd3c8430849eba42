package dedupsim

import (
	"encoding/json"
	"fmt"
	"math"
	"math/big"
	"strconv"
	"time"

	"github.com/keyspread/keyspread/bench/units"
)

// A Duration is a [units.Duration] that is encoded in JSON as a number of seconds.
type Duration units.Duration

// Seconds returns the duration in seconds.
func (s Duration) Seconds() float64 { return time.Duration(s).Seconds() }

// Set implements flag.Value.
func (s *Duration) Set(text string) error { return (*units.Duration)(s).Set(text) }

// String formats the duration exactly, using days for two or more whole days.
func (s Duration) String() string {
	if d := time.Duration(s); d > units.Day && d%units.Day == 0 {
		return fmt.Sprintf("%dd", d/units.Day)
	}
	return units.Duration(s).String()
}

// MarshalJSON writes seconds.
func (s Duration) MarshalJSON() ([]byte, error) { return json.Marshal(s.Seconds()) }

// UnmarshalJSON reads seconds.
func (s *Duration) UnmarshalJSON(text []byte) error {
	var seconds float64
	if err := json.Unmarshal(text, &seconds); err != nil {
		return fmt.Errorf("duration in seconds: %w", err)
	}
	if math.Abs(math.Round(seconds*1e9)) >= 1<<63 {
		return fmt.Errorf("%g seconds: the maximum is 292 years", seconds)
	}
	// Scale the decimal value, so that 17280000.001 is a whole number of milliseconds.
	exact := decimal(seconds)
	nanoseconds, _ := strconv.ParseInt(exact.Mul(exact, big.NewRat(1e9, 1)).FloatString(0), 10, 64)
	*s = Duration(nanoseconds)
	return nil
}
