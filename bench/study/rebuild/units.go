package rebuild

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/keyspread/keyspread/bench/config"
	"github.com/keyspread/keyspread/bench/units"
)

// Days is a duration in days, written like 30d, 12h or 7y.
type Days float64

// daysPerYear ignores leap years.
const daysPerYear = 365

// UnmarshalText implements encoding.TextUnmarshaler.
func (d *Days) UnmarshalText(text []byte) error {
	duration, err := units.ParseDuration(string(text))
	*d = Days(duration.Hours() / 24)
	return err
}

// String formats d in whole years if possible, and otherwise in days.
func (d Days) String() string {
	if years := d / daysPerYear; years >= 1 && years == Days(int64(years)) {
		return fmt.Sprintf("%dy", int64(years))
	}
	return strconv.FormatFloat(math.Round(float64(d)*100)/100, 'f', -1, 64) + "d"
}

// PerYear is a yearly frequency, written like 2/y.
type PerYear float64

// UnmarshalText implements encoding.TextUnmarshaler.
func (p *PerYear) UnmarshalText(text []byte) error {
	number, found := strings.CutSuffix(string(text), "/y")
	n, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
	if !found || err != nil || !(n >= 0 && n <= 1e6) {
		return config.Problemf("use e.g. 2/y or 0.5/y", "%s is not a yearly frequency", config.Quote(string(text)))
	}
	*p = PerYear(n)
	return nil
}
