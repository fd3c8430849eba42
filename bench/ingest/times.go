package ingest

import (
	"bytes"
	"errors"
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench/profile"
)

// The names of columns and members that hold the time of a record, the first that
// is there being used.
var timeNames = [...]string{timeColumn, "timestamp", "ts"}

// errTime is what is wrong with what parseTime cannot read.
var errTime = errors.New("not a time")

const timeFix = "want RFC 3339 as in 2026-12-01T13:00:00Z, or seconds, milliseconds, microseconds or nanoseconds since 1970"

// A moment is when a record was written.
type moment struct {
	second int64 // since 1970-01-01T00:00:00Z
	nano   int32 // of the second, 0 to 999999999
	known  bool

	ambiguous bool // the number could also be a date, such as 20240101
}

// parseTime parses the time of a record. The moment is not known if the text says
// that there is none: empty, or -1, which is Kafka's way.
//
// A time is RFC 3339, with a space in the place of the T or a date alone if need be,
// in UTC if it names no zone; or a number since 1970, a whole one of zero or more or
// a decimal one of seconds. What a whole number counts is told by its size: below
// 10^11 seconds (up to the year 5138), below 10^14 milliseconds (from March 1973 on),
// below 10^17 microseconds, else nanoseconds. A valid yyyyMMddHHmmss[SSS] is that date,
// because as a number it would be after the year 2500.
func parseTime(text []byte) (moment, error) {
	text = bytes.Trim(text, " ")
	if len(text) == 0 || string(text) == "-1" {
		return moment{}, nil
	}
	if n, ok := parseWhole(text); ok {
		if t, ok := parseCompactDate(text); ok && len(text) >= len(compactDate) {
			return newMoment(t.Unix(), int64(nanos(text[len(compactDate):])))
		} else if ok {
			m, err := since1970(n, unitsPerSecond(n))
			m.ambiguous = true
			return m, err
		}
		return since1970(n, unitsPerSecond(n))
	}
	if whole, fraction, ok := bytes.Cut(text, []byte{'.'}); ok && isDigits(fraction) {
		if t, ok := parseCompactDate(whole); ok && len(whole) == len(compactDate) {
			return newMoment(t.Unix(), int64(nanos(fraction)))
		}
		if n, ok := parseWhole(whole); ok {
			m, err := since1970(n, 1)
			m.nano = nanos(fraction)
			return m, err
		}
	}
	return parseDate(text)
}

// unitsPerSecond infers the unit of a Unix time from its magnitude.
func unitsPerSecond(n int64) int64 {
	switch {
	case n < 1e11:
		return 1
	case n < 1e14:
		return 1e3
	case n < 1e17:
		return 1e6
	}
	return 1e9
}

const compactDate = "20060102150405"

// parseCompactDate parses yyyyMMdd[HH[mm[ss[SSS]]]] in the years 1900 to 2099. It ignores SSS.
func parseCompactDate(digits []byte) (time.Time, bool) {
	if !slices.Contains([]int{8, 10, 12, 14, 17}, len(digits)) || string(digits[:2]) != "19" && string(digits[:2]) != "20" {
		return time.Time{}, false
	}
	n := min(len(digits), len(compactDate))
	t, err := time.Parse(compactDate[:n], string(digits[:n]))
	return t, err == nil
}

// checkTime refuses ambiguous times, unless an earlier row has shown that they are Unix times.
func (in *intake) checkTime(m moment) *ReadError {
	if m.ambiguous && !in.unixTimes {
		return &ReadError{
			Field: timeColumn, Problem: "this could be a date or a Unix time",
			Fix: "write a date as 2024-01-31T12:00:00Z or 20240131120000, and Unix seconds with a decimal point",
		}
	}
	in.unixTimes = in.unixTimes || m.known
	return nil
}

// since1970 returns the moment of a number of units since 1970, of which there are
// so many in a second; -1 is none.
func since1970(n, perSecond int64) (moment, error) {
	second, nano := n/perSecond, n%perSecond*(1e9/perSecond)
	t := time.Unix(second, nano)
	return newMoment(t.Unix(), int64(t.Nanosecond()))
}

func newMoment(second, nano int64) (moment, error) {
	if second < profile.MinSecond || second > profile.MaxSecond {
		return moment{}, errors.New("not a time in a year of four digits")
	}
	return moment{second: second, nano: int32(nano), known: true}, nil
}

// nanos returns the digits behind the point of a second.
func nanos(fraction []byte) (n int32) {
	for i := range 9 {
		n *= 10
		if i < len(fraction) {
			n += int32(fraction[i] - '0')
		}
	}
	return n
}

// dateLayouts are the ways to write a date, tried in this order.
var dateLayouts = []string{time.RFC3339, "2006-01-02 15:04:05Z07:00", "2006-01-02T15:04:05", "2006-01-02 15:04:05", "2006-01-02 15:04:05 UTC",
	"2006-01-02 15:04:05Z07", "2006-01-02T15:04:05Z0700", time.DateOnly}

func parseDate(text []byte) (moment, error) {
	const longest = 40
	if len(text) > longest || len(text) < len(time.DateOnly) || text[4] != '-' {
		return moment{}, errTime
	}
	for _, layout := range dateLayouts {
		if t, err := time.Parse(layout, string(text)); err == nil && zoneExists(text) {
			return newMoment(t.Unix(), int64(t.Nanosecond()))
		}
	}
	return moment{}, errTime
}

// isDayTime reports whether text is a date with a time of day.
func isDayTime(text []byte) bool {
	_, err := parseDate(text)
	return err == nil && len(text) > len(time.DateOnly)
}

// zoneExists returns false if a time ends in an offset that RFC 3339 does not have,
// which time.Parse takes: one of 24 hours or of 60 minutes.
func zoneExists(text []byte) bool {
	at := len(text) - len("+00:00")
	if at < len(time.DateOnly) || text[at] != '+' && text[at] != '-' {
		return true
	}
	zone := string(text[at+1:])
	return zone[:2] < "24" && zone[3:] < "60"
}

// timeProblem makes the error of a text that parseTime refused. It does not say
// where.
func timeProblem(text []byte, err error) *ReadError {
	return &ReadError{Field: timeColumn, Text: quote(text), Problem: err.Error(), Fix: timeFix}
}
