package keytemplate

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/keyspread/keyspread/bench/units"
)

// A SyntaxError is a mistake in a template.
type SyntaxError struct {
	Text         string // the template
	Position     int    // of the mistake, in characters from 1
	Problem, Fix string
}

// Error returns the template, the position, the problem and the fix.
func (e *SyntaxError) Error() string {
	return fmt.Sprintf("%q, position %d: %s; %s", e.Text, e.Position, e.Problem, e.Fix)
}

func errorAt(text string, offset int, problem, fix string) error {
	return &SyntaxError{text, 1 + utf8.RuneCountInString(text[:offset]), problem, fix}
}

// The field key:/REGEX/ can contain any character, so each of these expressions tries that form first.
var (
	// joinedField matches a field of a+b, with the plus sign after it.
	joinedField = regexp.MustCompile(`(?s)(key:/.*/|[^+]*)\+`)
	// bracedPart matches one pair of braces at the start of a text.
	bracedPart = regexp.MustCompile(`(?s)^\{(key:/.*?/(?:%[^{}/]*)?|[^{}]*)\}`)
	// listedKey matches a key of a list, with the comma after it. As in "order, id", a space makes a comma part of a name.
	listedKey = regexp.MustCompile(`(?s)([^,{]*?key:/.*?/(?:\+[^,]*)?|(?:\{key:/.*?/(?:%[^{}/]*)?\}|\{[^{}]*\}|[^,]|, )*),`)
)

func isPattern(name string) bool {
	return strings.HasPrefix(name, "key:/") && strings.HasSuffix(name, "/")
}

// Parse parses one template. Which names are fields is up to the caller, and key:/REGEX/ is one name, whatever it
// contains. The error is a [*SyntaxError].
func Parse(text string) (*Template, error) {
	t, err := parseParts(text)
	// In other languages, {{id}} is a field. Here it would give all records one key.
	if err == nil && !slices.ContainsFunc(t.parts, func(p part) bool { return p.kind != literal }) {
		return nil, errorAt(text, 0, "the key has no field, because {{ and }} are literal braces", "write a field like {id}")
	}
	return t, err
}

func parseParts(text string) (*Template, error) {
	t := &Template{text: text}
	parse := t.parseJoined
	if hasBraces(text) {
		parse = t.parseBraces
	}
	if err := parse(); err != nil {
		return nil, err
	}
	return t, nil
}

// ParseList parses templates with commas between them. A comma is literal only between {{ and }}, as in the JSON key
// {{"a":{a},"b":{b}}}. The error is a [*SyntaxError], also for a key that is listed twice.
func ParseList(text string) (list []*Template, _ error) {
	start := 0
	for _, match := range listedKey.FindAllStringSubmatchIndex(text+",", -1) {
		end := match[3]
		if t, err := parseParts(text[start:end]); err == nil && end < len(text) && t.openBraces() > 0 {
			continue
		}
		if start == end {
			return nil, errorAt(text, start, "a key is missing", "write it like customer,order")
		}
		t, err := Parse(text[start:end])
		switch {
		case err != nil:
			return nil, err
		case slices.ContainsFunc(list, t.Equal):
			return nil, errorAt(text, start, fmt.Sprintf("%s is listed twice", t), "list it once")
		case start < match[2] && t.openBraces() > 0:
			return nil, errorAt(text, match[2]-1, "this comma follows a {{ that is not closed", "end that key with }}")
		// The list "a, {a}:{b}" would otherwise be one key, with a literal comma.
		case slices.ContainsFunc(t.parts, func(p part) bool { return p.kind == literal && p.depth == 0 && strings.Contains(p.text, ",") }):
			return nil, errorAt(text, start+strings.Index(t.text, ", "), "a space follows the comma between two keys",
				"write "+strings.ReplaceAll(text, ", ", ","))
		}
		list = append(list, t)
		start = end + len(",")
	}
	return list, nil
}

// hasBraces reports whether a text has a brace outside a pattern.
func hasBraces(text string) bool {
	return slices.ContainsFunc(joinedField.FindAllStringSubmatch(text+"+", -1), func(match []string) bool {
		return !isPattern(match[1]) && strings.ContainsAny(match[1], "{}")
	})
}

// openBraces returns the number of literal braces that the parts so far have left open.
func (t *Template) openBraces() int {
	if len(t.parts) == 0 {
		return 0
	}
	return t.parts[len(t.parts)-1].depth
}

// add appends a part, whose depth is relative to that of the part before.
func (t *Template) add(p part) {
	p.depth = max(0, t.openBraces()+p.depth)
	if p.readsField() {
		if !slices.Contains(t.fields, p.text) {
			t.fields = append(t.fields, p.text)
		}
		p.field = slices.Index(t.fields, p.text)
	}
	t.parts = append(t.parts, p)
}

// parseJoined parses a field, or several with plus signs between them.
func (t *Template) parseJoined() error {
	for i, match := range joinedField.FindAllStringSubmatchIndex(t.text+"+", -1) {
		start, end := match[2], match[3]
		if start == end {
			return errorAt(t.text, start, "a field is missing", "write it like customer+order, or like {c++} for a name with a plus sign")
		}
		if i > 0 {
			t.add(part{kind: literal, text: ":"})
		}
		t.add(part{kind: whole, text: t.text[start:end]})
	}
	return nil
}

// literalBraces gives the change in depth for each doubled brace.
var literalBraces = map[string]int{"{{": 1, "}}": -1}

func (t *Template) parseBraces() error {
	const useBraces = `put each field in braces and double a literal brace, as in {customer}:{order%8} or {{"id":{id}}}`
	for at := 0; at < len(t.text); {
		rest := t.text[at:]
		if length := strings.IndexAny(rest+"{", "{}"); length > 0 {
			t.add(part{kind: literal, text: rest[:length]})
			at += length
			continue
		}
		if depth, isLiteral := literalBraces[rest[:min(2, len(rest))]]; isLiteral {
			t.add(part{kind: literal, text: rest[:1], depth: depth})
			at += 2
			continue
		}
		match := bracedPart.FindStringSubmatch(rest)
		switch {
		case rest[0] == '}':
			return errorAt(t.text, at, "this } has no {", useBraces)
		case match == nil && !strings.Contains(rest[1:], "{"):
			return errorAt(t.text, at, "this { is not closed", "write "+t.text+"}")
		case match == nil:
			return errorAt(t.text, at, "this { is not closed", useBraces)
		}
		p, err := t.parsePart(match[1], at+1)
		if err != nil {
			return err
		}
		t.add(p)
		at += len(match[0])
	}
	return nil
}

// maxModulus is Kafka's limit for a partition count, which the remainder of a text is taken for.
const maxModulus = math.MaxInt32

// parsePart parses the text between two braces, which starts at an offset.
func (t *Template) parsePart(text string, offset int) (part, error) {
	if length, ok := strings.CutPrefix(text, "time/"); ok {
		d, err := units.ParseDuration(length)
		if err != nil || d <= 0 || d%time.Millisecond != 0 { // Kafka's timestamps are in milliseconds.
			return part{}, errorAt(t.text, offset+len("time/"), fmt.Sprintf("%q is not the length of a time bucket", length),
				"write it like {time/1h}, with 1ms or more")
		}
		return part{kind: bucket, n: d.Milliseconds()}, nil
	}
	if name, length, divided := strings.Cut(text, "/"); divided && !isPattern(text) {
		if _, err := units.ParseDuration(length); err == nil {
			return part{}, errorAt(t.text, offset, fmt.Sprintf("only the record's time has buckets, not %q", name), "write {time/"+length+"}")
		}
	}
	sign := strings.LastIndexByte(text, '%')
	switch {
	case text == "" || sign == 0:
		return part{}, errorAt(t.text, offset, "a field is missing", "write it like {customer"+text+"}")
	case sign < 0 || isPattern(text):
		return part{kind: whole, text: text}, nil
	}
	p := part{kind: modulo, text: text[:sign]}
	most := int64(maxModulus)
	if p.text == "random" {
		p = part{kind: random}
		most /= int64(t.Draws()) // All random parts share one draw.
	}
	n, err := strconv.ParseInt(text[sign+1:], 10, 64)
	if err != nil || n < 1 || n > most {
		return part{}, errorAt(t.text, offset+sign+1, fmt.Sprintf("%q is not a whole number from 1 to %d", text[sign+1:], most),
			"write it like {"+text[:sign]+"%8}")
	}
	p.n = n
	return p, nil
}
