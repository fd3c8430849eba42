package rebuild

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/config"
)

// Days is a duration in days, written like 30d, 12h or 7y.
type Days float64

// daysPerYear ignores leap years.
const daysPerYear = 365

var years = regexp.MustCompile(`^[0-9]+(\.[0-9]+)?y$`)

// UnmarshalText implements encoding.TextUnmarshaler.
func (d *Days) UnmarshalText(text []byte) error {
	if years.Match(text) {
		n, _ := strconv.ParseFloat(strings.TrimSuffix(string(text), "y"), 64)
		*d = Days(n * daysPerYear)
		return nil
	}
	var duration bench.Duration
	if duration.UnmarshalText(text) != nil {
		return config.Problemf("write for example 30d, 12h or 7y", "%s is not a time with a unit", config.Quote(string(text)))
	}
	*d = Days(time.Duration(duration).Hours() / 24)
	return nil
}

// String writes whole years and days as they are read.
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
