package formats

import (
	"bytes"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// This file parses counts as spreadsheets, databases and dashboards write them. Text with two meanings is an
// error, because a count that is off by a factor of 1,000 can hide the hot key.

// parseUint parses a non-negative decimal integer and ignores surrounding spaces.
func parseUint(text []byte) (int64, bool) {
	const safeDigits = 18 // So many cannot overflow, and package strconv would need a copy of the text.
	if !isDigits(text) {
		if text = bytes.Trim(text, " "); !isDigits(text) {
			return 0, false
		}
	}
	if len(text) > safeDigits {
		n, err := strconv.ParseInt(string(text), 10, 64)
		return n, err == nil
	}
	var n int64
	for _, digit := range text {
		n = 10*n + int64(digit-'0')
	}
	return n, true
}

// isInteger matches a decimal integer of any size or sign and ignores surrounding spaces.
func isInteger(text []byte) bool {
	return isDigits(bytes.TrimPrefix(bytes.Trim(text, " "), []byte("-")))
}

func isDigits(text []byte) bool {
	for _, c := range text {
		if c < '0' || c > '9' {
			return false
		}
	}
	return len(text) > 0
}

// groupedDigits matches a number with thousands separators, including the Indian 1,00,000. A single dot is not
// accepted, because 20.000 can also be 20.
var groupedDigits = regexp.MustCompile(
	`^[1-9]\d{0,2}((,\d{3})+|(\.\d{3}){2,}|(['’]\d{3})+|(_\d{3})+|(\p{Zs}\d{3})+)$|^[1-9]\d?(,\d\d)+,\d{3}$`)

// oneDot matches the numbers that groupedDigits leaves out.
var oneDot = regexp.MustCompile(`^[1-9]\d{0,2}\.\d{3}$`)

// isCount matches a whole number that is not negative, with or without thousands separators.
func isCount(text string) bool {
	text = strings.Trim(text, " ")
	return isDigits([]byte(text)) || groupedDigits.MatchString(text)
}

// withoutSeparators removes the thousands separators of a number. It returns other text unchanged.
func withoutSeparators(text []byte) []byte {
	if !groupedDigits.Match(bytes.Trim(text, " ")) {
		return text
	}
	return slices.DeleteFunc(slices.Clone(text), func(c byte) bool { return c < '0' || c > '9' })
}

// decimalComma matches the start of a number such as 12,5 or 1.234,56, whose comma cannot separate thousands.
var decimalComma = regexp.MustCompile(`^ *(0,\d|\d+(\.\d{3})*,(\d\d?|\d{4,})([^\d,.]|$))`)

// withDecimalPoint rewrites a number from a column with decimal commas, in which a dot separates thousands.
func withDecimalPoint(text []byte) []byte {
	return bytes.ReplaceAll(bytes.ReplaceAll(text, []byte("."), nil), []byte(","), []byte("."))
}

// explainBadCount returns the problem and fix for text that parseUint rejected.
func explainBadCount(text []byte, unit string) (problem, fix string) {
	switch s := strings.Trim(string(text), " "); {
	case s == "":
		return "missing number of " + unit, "write 0 instead"
	case s[0] == '-' && isInteger(text):
		return "negative number of " + unit, ""
	case isCount(s):
		return fmt.Sprintf("larger than %d", int64(math.MaxInt64)), ""
	case oneDot.MatchString(s):
		return "the dot can be a decimal point or a thousands separator", "remove the separators from all numbers, or round them"
	}
	return "not a whole number of " + unit, "write digits only"
}

// parseCount parses a non-negative integer, which may be written like 20,000, 1000.0 or 1.2M. The field name and unit
// appear in the error.
func parseCount(text []byte, field, unit string) (int64, *ReadError) {
	n, ok := parseUint(text)
	if !ok {
		n, ok = parseUint(withoutSeparators(text))
	}
	if !ok && !oneDot.Match(bytes.TrimSpace(text)) && field == countColumn { // In a size, B would mean bytes.
		// pandas writes 1000.0 if a column has missing values, and dashboards write 1.2M. From 2^53 on, a float64 no
		// longer holds every integer.
		x, hasUnit, isNumber := parseWeight(string(text))
		n, ok = int64(x), isNumber && !hasUnit && x == math.Trunc(x) && x < 1<<53
	}
	if !ok {
		problem, fix := explainBadCount(text, unit)
		return 0, &ReadError{Field: field, Text: quote(text), Problem: problem, Fix: fix}
	}
	return n, nil
}
