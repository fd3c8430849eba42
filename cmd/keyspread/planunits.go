package main

import (
	"errors"
	"math"
	"strings"

	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/units"
)

// parseAnyRate returns a rate in records (10000/s) or in bytes (20MB/s).
func parseAnyRate(text string) (float64, placement.Weight, error) {
	if rate, err := parseRate(text); err == nil {
		return rate, placement.Records, nil
	}
	rate, err := parseByteRate(text)
	if err != nil {
		return 0, "", errors.New("want a rate above 0 as in 10000/s or 20MB/s")
	}
	return rate, placement.Bytes, nil
}

// periods are spans of the calendar in years, longest name first.
var periods = []struct {
	name  string
	years float64
}{{"mo", 1.0 / 12}, {"y", 1}, {"w", 7 / 365.25}, {"d", 1 / 365.25}}

// parseYears returns a span in years: 2y, 18mo, 90d.
func parseYears(text string) (float64, error) {
	for _, p := range periods {
		if number, ok := strings.CutSuffix(strings.TrimSpace(text), p.name); ok {
			if n, err := positive(strings.TrimSpace(number)); err == nil {
				return n * p.years, nil
			}
		}
	}
	return 0, errors.New("want a time as in 2y, 18mo, 26w or 90d")
}

// parseGrowth returns the growth in a year: that of 2%/mo is 1.02^12 - 1.
func parseGrowth(text string) (float64, error) {
	share, period, _ := strings.Cut(text, "/")
	years, err := parseYears("1" + strings.TrimSpace(period))
	number, percent := strings.CutSuffix(strings.TrimSpace(share), "%")
	growth, wrong := positive(strings.TrimSpace(number))
	if err != nil || wrong != nil || !percent {
		return 0, errors.New("want a growth as in 30%/y or 2%/mo")
	}
	return math.Pow(1+growth/100, 1/years) - 1, nil
}

// parseSeconds returns a time in seconds: 7d, 36h, 1h30m.
func parseSeconds(text string) (float64, error) {
	var d units.Duration
	if err := d.UnmarshalText([]byte(text)); err != nil || d <= 0 {
		return 0, errors.New("want a time above 0 as in 7d, 2h or 30m")
	}
	return float64(d) / 1e9, nil
}

// parseRecovery returns an outage and the time in which it is drained: 30m/2h.
func parseRecovery(text string) (outage, drain float64, err error) {
	before, after, _ := strings.Cut(text, "/")
	if outage, err = parseSeconds(before); err == nil {
		drain, err = parseSeconds(after)
	}
	if err != nil {
		return 0, 0, errors.New("want an outage and the time to drain it, as in 30m/2h")
	}
	return outage, drain, nil
}
