package ingest

import (
	"bytes"
	"fmt"
	"math"
	"regexp"
	"slices"

	"github.com/keyspread/keyspread/partition/detect"
)

// A consoleLayout locates the key in the lines of kafka-console-consumer.
type consoleLayout struct {
	separator            []byte
	labelled             int // number of labelled fields
	key                  fieldRange
	minFields, maxFields int // bounds on the number of unlabelled fields
}

var (
	leadingSeparator  = regexp.MustCompile(`^(\t|\\t|[<_]+[A-Za-z]+[>_]+|[^\pL\pN{\["]+)`)
	trailingSeparator = regexp.MustCompile(`(\t|\\t| *([,;:|#~^-]+|[=-]>) *| +)$`)
	headerField       = regexp.MustCompile(`^[^\s{\[":]+:`)
)

// separatorAfterLabel returns the punctuation that follows the first label in every line.
// It reports false if no line starts with a label.
func separatorAfterLabel(s sample) (separator []byte, ok bool) {
	labels := append(slices.Clip(consoleLabels), noHeaders)
	for line := range s.lines() {
		for _, label := range labels {
			if _, rest, found := cutLabelled(line, label); found {
				if !ok {
					separator, ok = bytes.Clone(leadingSeparator.Find(rest)), true
				}
				for len(rest) > 0 && !bytes.HasPrefix(rest, separator) {
					separator = separator[:len(separator)-1]
				}
			}
		}
	}
	return separator, ok
}

// separatorBeforeJSON returns the separator before the first JSON value that ends a line, or nil.
func separatorBeforeJSON(s sample) []byte {
	for line := range s.lines() {
		for i := 0; i < len(line); i++ {
			if line[i] != '{' {
				continue
			}
			n := jsonLength(line[i:])
			if i > 0 && i+n == len(line) {
				return bytes.Clone(trailingSeparator.Find(line[:i]))
			}
			i += max(n-1, 0)
		}
	}
	return nil
}

// splitConsole splits the lines of the sample that start a record.
func splitConsole(s sample, separator []byte) (lines []consoleLine) {
	for line := range s.lines() {
		var l consoleLine
		if l.split(line, separator); len(line) > 0 {
			lines = append(lines, l)
		}
	}
	if unlabelled := func(l consoleLine) bool { return l.labelled == 0 }; !every(lines, unlabelled) {
		return slices.DeleteFunc(lines, unlabelled)
	}
	return lines
}

func every[T any](list []T, f func(T) bool) bool {
	return !slices.ContainsFunc(list, func(v T) bool { return !f(v) })
}

// endsWithJSON reports whether the last of several fields is JSON or a tombstone.
func (l consoleLine) endsWithJSON() bool {
	value, _ := l.get(fieldRange{-1, -1})
	return len(l.fields) > 1 && (isJSON(value) || len(value) == 0 || bytes.EqualFold(value, []byte("null")))
}

// inferConsole finds the layout from the start of the input, or explains why it is ambiguous.
func inferConsole(src *source, in *collector) (consoleLayout, *ReadError) {
	s := src.sample(sampleSize)
	if bytes.Count(s.text, newlineByte) < 200 { // The records are large.
		s = src.sample(4 << 20)
	}
	separator, labelled := separatorAfterLabel(s)
	if !labelled {
		separator = separatorBeforeJSON(s)
	}
	if len(separator) == 0 {
		separator = tabByte
	}
	layout := consoleLayout{separator: separator, maxFields: math.MaxInt}
	lines := splitConsole(s, separator)
	if len(lines) == 0 {
		return layout, nil
	}
	first := lines[0]
	layout.labelled = first.labelled
	refuse := func(problem, fix string) (consoleLayout, *ReadError) {
		return layout, s.errorAt(first.text, problem, fix)
	}
	if len(lines) == 1 && len(first.fields) > 3 { // line.separator is not a newline.
		return refuse("the line seems to hold several records", consoleFix)
	}
	if in.Columns.isSet() {
		i := columnNumber(in.Columns.Key) - first.labelled - 1
		if i < 0 || i >= len(first.fields) || in.Columns != (Columns{Key: in.Columns.Key}) {
			return refuse("--columns can only give the position of the key in this format", "remove --columns")
		}
		layout.key = fieldRange{i, i}
		return layout, nil
	}
	if layout.findKeyByShape(lines) || layout.findKeyByPartition(lines, in) {
		return layout, nil
	}
	i := 0
	if hasNoHeaders(lines) {
		i = 1
	}
	field, ok := first.get(fieldRange{i, i})
	switch {
	case !ok:
		return refuse("the line has no key", consoleFix)
	case hasControl(field):
		return refuse(binaryKey(field).Problem, binaryKey(field).Fix)
	}
	return refuse("cannot tell the key from headers and value",
		fmt.Sprintf("if the key is %s, use --input-format console-consumer --columns key=%d; otherwise %s",
			quote(field), first.labelled+i+1, consoleFix))
}

func hasNoHeaders(lines []consoleLine) bool {
	return slices.ContainsFunc(lines, func(l consoleLine) bool { return len(l.fields) > 0 && string(l.fields[0]) == noHeaders })
}

// findKeyByShape succeeds if the fields can only be key and value, or headers, key and value.
func (c *consoleLayout) findKeyByShape(lines []consoleLine) bool {
	key := 0
	if hasNoHeaders(lines) || every(lines, func(l consoleLine) bool { return len(l.fields) > 0 && headerField.Match(l.fields[0]) }) {
		key = 1
	}
	fewest, most := math.MaxInt, 0
	for _, l := range lines {
		fewest, most = min(fewest, len(l.fields)), max(most, len(l.fields))
	}
	if fewest != key+2 {
		return false
	}
	// Values may contain tabs, but keys do not. Other separators may occur in both.
	if !bytes.Equal(c.separator, tabByte) {
		common := len(c.separator) == 1 && bytes.ContainsAny(c.separator, ":-_./, ")
		if most != fewest || common && !every(lines, consoleLine.endsWithJSON) {
			return false
		}
		if common && key == 1 && !hasNoHeaders(lines) { // The second field may be another header.
			return false
		}
		c.maxFields = most
	}
	c.key, c.minFields = fieldRange{key, key}, fewest
	return true
}

// findKeyByPartition looks for the fields that a known client hashes to the printed partitions.
func (c *consoleLayout) findKeyByPartition(lines []consoleLine, in *collector) bool {
	candidates := []fieldRange{{0, 0}, {1, 1}, {0, -1}, {1, -1}, {0, -2}, {1, -2}, {2, -2}, {-2, -2}, {-1, -1}}
	for _, candidate := range candidates {
		detector := detect.New(nil, nil, nil)
		usable := every(lines, func(l consoleLine) bool {
			key, ok := l.get(candidate)
			p, readErr := parsePartition(l.partition)
			return ok && readErr == nil && detector.Add(string(key), string(key) == "null" || in.isNull(key), p) == nil
		})
		if !usable {
			continue
		}
		if _, ok := detector.Exact(); ok {
			c.key = candidate
			return true
		}
	}
	return false
}
