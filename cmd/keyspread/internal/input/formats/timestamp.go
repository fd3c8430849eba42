package formats

import (
	"bytes"
	"errors"
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench/traffic"
)

// This file parses Unix times and dates that start with the year, as databases write them. dates.go has the other spellings.

// timeNames lists the standard names of the time column in order of preference.
var timeNames = [...]string{timeColumn, "timestamp", "ts"}

var errTime = errors.New("not a time")

const timeFix = "want RFC 3339 as in 2026-12-01T13:00:00Z, or a Unix time in s, ms, µs or ns"

// A timestamp is the time of a record.
type timestamp struct {
	second int64 // Unix time
	nano   int32 // 0 to 999999999
	known  bool

	ambiguous bool  // the number could also be a date, such as 20240101
	swap      int16 // the days by which the date would move if day and month were swapped, or unswappable
}

// parseTime is like parseTimeIn for the heuristics, to which the order of day and month hardly matters.
func parseTime(text []byte) (timestamp, error) { return parseTimeIn(text, eitherOrder) }

// parseTimeIn parses a date or a Unix time. An empty cell and Kafka's -1 give an unknown time.
//
// unitsPerSecond infers the unit of a number, which pandas writes as 1772359200000.0 if a value is missing. A valid
// yyyyMMddHHmmss[SSS] is a date, because as a Unix time it would be after the year 2500.
func parseTimeIn(text []byte, order dateOrder) (timestamp, error) {
	text = bytes.Trim(text, " ")
	if len(text) <= len("NULL") && isEmptyCell(string(text)) || string(text) == "-1" {
		return timestamp{}, nil
	}
	whole, rest := cutNumber(text)
	var fraction []byte
	if len(rest) > 0 {
		// The comma in 1,234 can separate thousands, but not that in 0,25 or 1772359200,123.
		if fraction = rest[1:]; rest[0] != '.' && rest[0] != ',' || !isDigits(fraction) || rest[0] == ',' && groupedDigits.Match(text) {
			return parseDate(text, order)
		}
	}
	n, ok := parseUint(whole)
	date, isDate := parseCompactDate(whole)
	switch {
	case !ok:
		return timestamp{}, errTime
	case isDate && len(whole) == len(compactDate):
		return newTimestamp(date.Unix(), int64(nanos(fraction)))
	case isDate && len(whole) > len(compactDate) && fraction == nil:
		return newTimestamp(date.Unix(), int64(nanos(whole[len(compactDate):])))
	}
	m, err := fromUnix(n, unitsPerSecond(n))
	if fraction != nil {
		m.nano += nanos(fraction) / int32(unitsPerSecond(n))
	}
	m.ambiguous = isDate && fraction == nil
	return m, err
}

// unitsPerSecond infers the unit of a Unix time from its magnitude.
//
// 1e11 seconds is in the year 5138, and 1e11 milliseconds is in March 1973. The other limits are the same two dates for
// the next units. So the unit is right for every time between those dates.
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
	inCentury := len(digits) > 2 && (string(digits[:2]) == "19" || string(digits[:2]) == "20")
	if !inCentury || !slices.Contains([]int{8, 10, 12, 14, 17}, len(digits)) {
		return time.Time{}, false
	}
	n := min(len(digits), len(compactDate))
	t, err := time.Parse(compactDate[:n], string(digits[:n]))
	return t, err == nil
}

// fromUnix converts a Unix time with the given number of units per second.
func fromUnix(n, perSecond int64) (timestamp, error) {
	if perSecond == 1 { // Divisions are slow.
		return newTimestamp(n, 0)
	}
	second, nano := n/perSecond, n%perSecond*(1e9/perSecond)
	t := time.Unix(second, nano)
	return newTimestamp(t.Unix(), int64(t.Nanosecond()))
}

func newTimestamp(second, nano int64) (timestamp, error) {
	if second < traffic.MinSecond || second > traffic.MaxSecond {
		return timestamp{}, errors.New("the year must have four digits")
	}
	return timestamp{second: second, nano: int32(nano), known: true}, nil
}

// nanos converts the fractional digits of a second to nanoseconds.
func nanos(fraction []byte) (n int32) {
	for i := range 9 {
		n *= 10
		if i < len(fraction) {
			n += int32(fraction[i] - '0')
		}
	}
	return n
}

// parseDate parses RFC 3339 and the variants that exports use: a space instead of the T in SQL and pandas, the suffix
// UTC in BigQuery, an offset such as +00 in PostgreSQL and DuckDB, a space before the offset in Snowflake and Ruby, and
// the days, hours and minutes of grouped tables. The zone defaults to UTC. Other spellings are much slower.
func parseDate(text []byte, order dateOrder) (timestamp, error) {
	const dateEnd = len(time.DateOnly)
	if len(text) < dateEnd || text[4] != '-' || len(text) > dateEnd && text[dateEnd] != 'T' && text[dateEnd] != ' ' {
		return parseSpelledDate(text, order)
	}
	// Each variant is completed to RFC 3339, because package time is several times slower at trying layouts in turn.
	rest := text[min(dateEnd+1, len(text)):]
	zone := bytes.TrimLeft(rest, "0123456789:.,")
	clock := rest[:len(rest)-len(zone)]
	full := make([]byte, 0, len(time.RFC3339Nano))
	full = append(full, text[:dateEnd]...)
	full = append(full, 'T')
	full = append(full, clock...)
	if len(clock) == 0 {
		full = append(full, "00"...)
	}
	for range 2 - bytes.Count(clock, []byte(":")) {
		full = append(full, ":00"...)
	}
	full = appendZone(full, bytes.TrimPrefix(zone, []byte(" ")))
	var t time.Time
	if !validZone(full) {
		return timestamp{}, errTime
	} else if t.UnmarshalText(full) != nil {
		return parseSpelledDate(text, order)
	}
	return newTimestamp(t.Unix(), int64(t.Nanosecond()))
}

// appendZone appends a time zone as RFC 3339 writes it.
func appendZone(text, zone []byte) []byte {
	const hoursEnd = len("+01")
	switch {
	case len(zone) == 0 || string(zone) == "UTC":
		return append(text, 'Z')
	case len(zone) == hoursEnd:
		text = append(text, zone...)
		return append(text, ":00"...)
	case len(zone) == len("+0100"):
		return slices.Insert(append(text, zone...), len(text)+hoursEnd, ':')
	}
	return append(text, zone...)
}

// isDateTime reports whether text is a date with a time of day.
func isDateTime(text []byte) bool {
	_, err := parseDate(text, eitherOrder)
	return err == nil && !onlyDate.Match(text)
}

// validZone rejects offsets of 24 hours or 60 minutes, which time.Parse accepts but RFC 3339 does
// not.
func validZone(text []byte) bool {
	at := len(text) - len("+00:00")
	if at < len(time.DateOnly) || text[at] != '+' && text[at] != '-' {
		return true
	}
	zone := string(text[at+1:])
	return zone[:2] < "24" && zone[3:] < "60"
}

func timeError(text []byte, err error) *ReadError {
	if isRounded(text) {
		err = errors.New("a spreadsheet has rounded this number")
	} else if onlyClock.Match(text) {
		const fix = "if another column has the date, join the two columns into one; otherwise " + isoFix
		return &ReadError{Field: timeColumn, Text: quote(text), Problem: "a time without a date", Fix: fix}
	}
	return &ReadError{Field: timeColumn, Text: quote(text), Problem: err.Error(), Fix: timeFix, Err: err}
}
