package ingest

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
)

// parseUint parses a non-negative decimal integer and ignores surrounding spaces.
func parseUint(text []byte) (int64, bool) {
	n, err := strconv.ParseUint(string(bytes.Trim(text, " ")), 10, 63)
	return int64(n), err == nil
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

// explainBadCount explains why parseUint rejected text.
func explainBadCount(text []byte, unit string) (problem, fix string) {
	s := strings.Trim(string(text), " ")
	problem = "not a whole number of " + unit
	if s == "" {
		return "missing number of " + unit, "write 0 instead"
	}
	if isInteger(text) {
		if s[0] == '-' {
			return "negative number of " + unit, ""
		}
		return fmt.Sprintf("larger than %d", int64(math.MaxInt64)), ""
	}
	// Suggest the plain form of numbers such as 1e3, 1,000 and 1000.0.
	plain := strings.NewReplacer(",", "", "_", "", " ", "", "'", "").Replace(s)
	f, err := strconv.ParseFloat(plain, 64)
	if (err == nil || errors.Is(err, strconv.ErrRange)) && f >= 0 && f < 1<<53 && f == math.Trunc(f) {
		return problem, fmt.Sprintf("write %.0f", f)
	}
	return problem, "write digits only"
}

// parseCount parses a non-negative integer. The field name and unit appear in the error.
func parseCount(text []byte, field, unit string) (int64, *ReadError) {
	n, ok := parseUint(text)
	if !ok {
		problem, fix := explainBadCount(text, unit)
		return 0, &ReadError{Field: field, Text: quote(text), Problem: problem, Fix: fix}
	}
	return n, nil
}
