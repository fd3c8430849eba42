package main

import (
	"regexp"
	"strings"

	"github.com/keyspread/keyspread/reports"
)

// secretVariable makes pseudonyms the same in every run. It is not a flag, because other users of the machine can see
// the command line.
const secretVariable = "KEYSPREAD_REDACT_SECRET"

func (r *runner) redactFlags() {
	r.boolFlag(&r.redact, "redact", "replace keys and tenant names with pseudonyms")
}

// checkProfileOutput refuses to write a profile with --redact. Pseudonyms hash to other partitions than their keys.
func (r *runner) checkProfileOutput() error {
	if r.redact && r.format == reports.JSON {
		return usagef("a JSON profile needs the real keys, so it cannot be redacted; " +
			"write a redacted report instead, as in --format html -o report.html")
	}
	return nil
}

type redactedError struct{ err error }

func (e redactedError) Error() string { return redactQuotes(e.err.Error()) }
func (e redactedError) Unwrap() error { return e.err }

func (r *runner) redactError(err error) error {
	if !r.redact {
		return err
	}
	return redactedError{err}
}

// redactQuotes removes input data from a message. Messages quote all such data, except for column
// names in a hint. It removes everything from the first quote to the last, because a
// quote in a file name would otherwise shift the pairs.
func redactQuotes(message string) string {
	message = namedColumns.ReplaceAllStringFunc(message, func(flag string) string {
		name, value, _ := strings.Cut(flag, " ")
		switch {
		case numberedColumns.MatchString(value):
			return flag
		case name == "--columns":
			return "--columns ROLE=NAME"
		}
		return name + " NAME"
	})
	return quoted.ReplaceAllStringFunc(message, func(text string) string {
		if pseudonym.MatchString(text) {
			return text
		}
		return "(redacted)"
	})
}

var (
	namedColumns    = regexp.MustCompile(`--(?:key|tenant|columns) '(?:[^']|'\\'')*'|--(?:key |tenant |columns [a-z]+=)\S*[^\s,;]`)
	numberedColumns = regexp.MustCompile(`^(([a-z]+=)?(\d\d?|-),?)+$`)
	quoted          = regexp.MustCompile(`(?s)".*"`)
	pseudonym       = regexp.MustCompile(`^"(key|tenant)-[0-9a-f]{16}"$`)
)
