package dedupcmd

import (
	"encoding/json"
	"fmt"
	"time"

	"github.com/keyspread/keyspread/bench/units"
)

// A Duration is a [units.Duration] that is encoded in JSON as a number of seconds.
type Duration units.Duration

// Seconds returns the duration in seconds.
func (s Duration) Seconds() float64 { return time.Duration(s).Seconds() }

// Set implements flag.Value.
func (s *Duration) Set(text string) error { return (*units.Duration)(s).UnmarshalText([]byte(text)) }

// String formats the duration exactly, using days for two or more whole days.
func (s Duration) String() string {
	if d := time.Duration(s); d > units.Day && d%units.Day == 0 {
		return fmt.Sprintf("%dd", d/units.Day)
	}
	return units.Duration(s).String()
}

// MarshalJSON writes seconds.
func (s Duration) MarshalJSON() ([]byte, error) { return json.Marshal(s.Seconds()) }
