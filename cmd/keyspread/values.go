package main

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/limits"
	"github.com/keyspread/keyspread/partition"
)

// Parsers for common flag values.
var (
	partitionCount   = intRange(1, limits.Partitions)
	consumerCount    = intRange(1, limits.Consumers)
	threadCount      = intRange(1, limits.Threads)
	partitionCounts  = distinct(countList(limits.Partitions))
	positiveCount    = positive(units.ParseCount)
	positiveSize     = positive(units.ParseSize)
	positiveRate     = positive(units.ParseRecordRate)
	positiveDuration = positive(units.ParseDuration)
)

func nonEmpty(text string) (string, error) {
	if text == "" {
		return "", errors.New("the value is empty")
	}
	return text, nil
}

func parseSeed(text string) (uint64, error) {
	seed, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		return 0, fmt.Errorf("%q is not a seed; use a whole number such as 42", text)
	}
	return seed, nil
}

func parseSeconds(text string) (float64, error) {
	d, err := positiveDuration(text)
	return d.Seconds(), err
}

func parseBytes(text string) (float64, error) {
	size, err := positiveSize(text)
	return float64(size), err
}

// intRange accepts no thousands separators, because "12,240" could also be a list.
func intRange(low, high int) func(string) (int, error) {
	return func(text string) (int, error) {
		n, err := strconv.Atoi(strings.TrimSpace(text))
		if err != nil || n < low || n > high {
			return 0, fmt.Errorf("%q is not a whole number from %d to %d", text, low, high)
		}
		return n, nil
	}
}

func positive[T ~int64 | ~float64](parse func(string) (T, error)) func(string) (T, error) {
	return func(text string) (T, error) {
		value, err := parse(text)
		if err == nil && value <= 0 {
			err = fmt.Errorf("%q must be greater than zero", text)
		}
		return value, err
	}
}

// optional wraps a parser for a field that is nil unless the flag is set.
func optional[T any](parse func(string) (T, error)) func(string) (*T, error) {
	return func(text string) (*T, error) {
		value, err := parse(text)
		return &value, err
	}
}

func oneOf[S ~string](choices ...S) func(string) (S, error) {
	return func(text string) (S, error) {
		if !slices.Contains(choices, S(text)) {
			return "", fmt.Errorf("unknown value %q; use one of %s", text, joinNames(choices))
		}
		return S(text), nil
	}
}

func joinNames[S ~string](values []S) string {
	var names []string
	for _, v := range values {
		names = append(names, string(v))
	}
	return strings.Join(names, ", ")
}

// listOf parses comma-separated values.
func listOf[T any](parse func(string) (T, error)) func(string) ([]T, error) {
	return func(text string) (values []T, err error) {
		for part := range strings.SplitSeq(text, ",") {
			if part = strings.TrimSpace(part); part == "" {
				return nil, fmt.Errorf("the list %q has an empty item", text)
			}
			value, err := parse(part)
			if err != nil {
				return nil, err
			}
			values = append(values, value)
		}
		return values, nil
	}
}

// distinct removes repeated values from a parsed list and keeps the order.
func distinct[T comparable](parse func(string) ([]T, error)) func(string) ([]T, error) {
	return func(text string) ([]T, error) {
		values, err := parse(text)
		seen := map[T]int{}
		return slices.DeleteFunc(values, func(v T) bool {
			seen[v]++
			return seen[v] > 1
		}), err
	}
}

// countList parses numbers and inclusive ranges, such as "6,12,24..48".
func countList(limit int) func(string) ([]int, error) { return intList(1, limit) }

func intList(lowest, limit int) func(string) ([]int, error) {
	return func(text string) (counts []int, err error) {
		for part := range strings.SplitSeq(text, ",") {
			bounds := strings.SplitN(part, "..", 2)
			low, lowErr := intRange(lowest, limit)(bounds[0])
			high, highErr := intRange(lowest, limit)(bounds[len(bounds)-1])
			switch err := cmp.Or(lowErr, highErr); {
			case err != nil && len(bounds) == 2:
				return nil, fmt.Errorf("in the range %q, %w; write it like 24..48", part, err)
			case err != nil:
				return nil, fmt.Errorf("%w; write a list like 6,12 or a range like 24..48", err)
			case low > high:
				return nil, fmt.Errorf("the range %q is reversed; write %d..%d", part, high, low)
			case high-low >= limits.ListLength-len(counts):
				return nil, fmt.Errorf("%.60q has %s; use a shorter range", text,
					limits.Over(float64(len(counts)+high-low+1), "values", limits.ListLength))
			}
			for i := range high - low + 1 {
				counts = append(counts, low+i)
			}
		}
		return counts, nil
	}
}

func parseClients(text string) ([]*partition.Client, error) {
	if text == "all" {
		return partition.Clients(), nil
	}
	if slices.Contains(strings.Split(text, ","), "all") {
		return nil, fmt.Errorf("%q combines all with other names; use all alone", text)
	}
	return distinct(listOf(parseClient))(text)
}

func parseClient(name string) (*partition.Client, error) {
	client, err := partition.Lookup(name)
	if err != nil {
		return nil, fmt.Errorf("%w (keyspread map --clients lists all)", err)
	}
	return client, nil
}

func parseTime(text string, now time.Time) (time.Time, error) {
	if ago, err := units.ParseDuration(text); err == nil {
		return now.Add(-ago), nil
	}
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04Z07:00", time.DateOnly} {
		if t, err := time.Parse(layout, text); err == nil {
			return t, nil
		}
	}
	return now, fmt.Errorf("%q is not a duration, a date or a time with a zone; write it like 1h or 2026-01-05T12:00:00Z", text)
}

func parsePartitionRate(text string) (units.Rate, error) {
	rate, err := units.ParseRate(text)
	if err == nil && rate.PerSecond == 0 {
		err = fmt.Errorf("%q must be above 0", text)
	}
	return rate, err
}

// parsePeakFactor accepts 5, 5x and 5×.
func parsePeakFactor(text string) (float64, error) {
	const highest = 1e6 // A year's records in one minute give about half of this, so more is a typing error.
	factor, err := units.ParseNumber(strings.TrimRight(text, "xX×"))
	if err != nil || factor < 1 || factor > highest {
		return 0, fmt.Errorf("%q is not a number from 1 to %.0f; divide the peak rate by the mean, as in --peak-factor 3",
			text, highest)
	}
	return factor, nil
}

func parseYears(text string) (float64, error) {
	seconds, err := parseSeconds(text)
	if err == nil && seconds < units.Day.Seconds() {
		err = fmt.Errorf("%q is less than a day; write months like 18mo", text)
	}
	return seconds / units.Year.Seconds(), err
}

// parseGrowth returns the growth per year. For example, 2%/mo gives 1.02^12 - 1.
func parseGrowth(text string) (float64, error) {
	share, _, _ := strings.Cut(text, "/")
	period := units.RatePeriod(text)
	growth, err := positive(units.ParseFactor)(share)
	// "m" means minutes, which is never what the user wants here.
	if err != nil || !strings.Contains(share, "%") || period < units.Day {
		return 0, fmt.Errorf("%q is not a growth rate; give a share per y or mo, as in --growth 30%%/y --horizon 2y", text)
	}
	years := period.Seconds() / units.Year.Seconds()
	return math.Pow(1+growth, 1/years) - 1, nil
}

// single parses one value for a field that is a list.
func single[T any](parse func(string) (T, error)) func(string) ([]T, error) {
	return func(text string) ([]T, error) {
		value, err := parse(text)
		return []T{value}, err
	}
}
