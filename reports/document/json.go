package document

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/keyspread/keyspread/bench/finding"
)

var errInvalidUTF8 = errors.New("a string is not valid UTF-8")

// MarshalJSON encodes v with the given indentation and a final newline. It escapes invisible and
// control characters. Invalid UTF-8 is an error, because encoding/json would silently change the
// string. Use partition.KeyText for binary keys.
func MarshalJSON(v any, indent string) ([]byte, error) {
	options := []jsonv2.Options{json.DefaultOptionsV1(), jsontext.EscapeForHTML(false), jsontext.AllowInvalidUTF8(false)}
	if indent != "" {
		options = append(options, jsontext.WithIndent(indent))
	}
	text, err := jsonv2.Marshal(v, options...)
	if err == nil {
		return escapeJSON(append(text, '\n')), nil
	}
	if _, other := json.Marshal(v); other == nil { // The library has no exported error for this, and only this option differs.
		err = fmt.Errorf("%w: %w", errInvalidUTF8, err)
	}
	return nil, fmt.Errorf("write JSON: %w", err)
}

// escapeJSON replaces invisible characters with JSON escapes. They can only occur inside strings.
func escapeJSON(text []byte) []byte {
	out := make([]byte, 0, len(text))
	for i := 0; i < len(text); {
		r, size := utf8.DecodeRune(text[i:])
		switch {
		case r == '\n' || visible(r):
			out = append(out, text[i:i+size]...)
		case r < 0x10000:
			out = fmt.Appendf(out, `\u%04x`, r)
		default:
			high, low := utf16.EncodeRune(r)
			out = fmt.Appendf(out, `\u%04x\u%04x`, high, low)
		}
		i += size
	}
	return out
}

func encodeJSON(w io.Writer, d *Document) error {
	opening, err := openingJSON(d)
	if err != nil {
		return err
	}
	if stream, ok := d.Result.(func(io.Writer) error); ok {
		return stream(&objectWriter{w, opening})
	}
	text, err := MarshalJSON(d.Result, "  ")
	if err != nil {
		return err
	}
	// A result of the library has its own list, and a reader of JSON would keep only one of two members with the same
	// name. Only a member of the outer object has this indentation, because a string cannot contain a line break.
	if !bytes.Contains(text, []byte("\n  \"findings\": ")) {
		w = &objectWriter{w, opening}
	} else if len(d.AllFindings()) > 0 {
		return errors.New("write JSON: both the document and its result have findings; clear one of the lists")
	}
	_, err = w.Write(text)
	return err
}

// openingJSON returns the start of an object, with the findings and any assumptions and setup as its first members.
func openingJSON(d *Document) ([]byte, error) {
	type member struct {
		Code     finding.Code `json:"code"`
		Severity string       `json:"severity"`
		Text     string       `json:"text"`
	}
	var lines [][]byte
	for _, f := range d.AllFindings() {
		line, err := MarshalJSON(member{f.Code, f.Severity.String(), strings.ToValidUTF8(f.Text, "\uFFFD")}, "")
		if err != nil {
			return nil, err
		}
		lines = append(lines, bytes.TrimSpace(line))
	}
	// The most severe finding is on the first line.
	opening := fmt.Appendf(nil, `{"findings": [%s],`, bytes.Join(lines, []byte(",\n    ")))
	assumptions, err := assumptionsJSON(d.allAssumptions())
	if err != nil || d.Setup == nil {
		return append(opening, assumptions...), err
	}
	setup, err := MarshalJSON(d.Setup, "")
	return fmt.Appendf(opening, "%s\n  \"setup\": %s,", assumptions, bytes.TrimSpace(setup)), err
}

// assumptionsJSON returns the member "assumptions" with a comma after it, or nothing for an empty list.
func assumptionsJSON(list []Assumption) ([]byte, error) {
	type member struct {
		Setting finding.Setting `json:"setting"`
		Value   float64         `json:"value,omitempty"`
		Values  []float64       `json:"values,omitempty"`
		Unit    finding.Unit    `json:"unit,omitempty"`
		Name    string          `json:"name,omitempty"`
		Minor   bool            `json:"minor,omitempty"`
		Text    string          `json:"text"`
		Change  string          `json:"change,omitempty"`
	}
	var lines [][]byte
	for _, a := range list {
		line, err := MarshalJSON(member{a.Setting, a.Value, a.Values, a.Unit, a.Name, a.Minor, a.Text, a.Change}, "")
		if err != nil {
			return nil, err
		}
		lines = append(lines, bytes.TrimSpace(line))
	}
	if lines == nil {
		return nil, nil
	}
	return fmt.Appendf(nil, "\n  \"assumptions\": [\n    %s\n  ],", bytes.Join(lines, []byte(",\n    "))), nil
}

// An objectWriter replaces the opening brace of a JSON object.
type objectWriter struct {
	w       io.Writer
	opening []byte // nil once it is written
}

func (o *objectWriter) Write(text []byte) (int, error) {
	if o.opening == nil {
		return o.w.Write(text)
	}
	members, isObject := bytes.CutPrefix(text, []byte("{"))
	if !isObject {
		return 0, errors.New("write JSON: the result is not an object")
	}
	_, err := o.w.Write(append(o.opening, members...))
	o.opening = nil
	return len(text), err
}
