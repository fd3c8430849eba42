package serde

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/keyspread/keyspread/bench/traffic/keytemplate"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
)

// A Selector names a part of a record. Create one with [ParseSelector].
type Selector struct {
	part, name string
	pattern    *regexp.Regexp
	template   *keytemplate.Template // joins the parts
	parts      []Selector
}

// ParseSelector parses one of these forms:
//
//	header:NAME          the last header of that name
//	value:a.b, key:a.b   a field of plain JSON, or of Avro, Protobuf or JSON in the wire format
//	a.b                  the same as value:a.b
//	key:/REGEX/          the first group of the first match in the key's text
//	a+header:b           several of those, joined as by package keytemplate
func ParseSelector(text string) (s Selector, err error) {
	s.template, err = keytemplate.Parse(text)
	switch {
	case err != nil:
		return s, err
	case s.template.Field() != "":
		return ParseField(s.template.Field())
	case s.template.Draws() > 1 || s.template.Bucket() > 0:
		return s, fmt.Errorf("%q depends on chance or time; give one field, or join several with +", text)
	}
	for _, name := range s.template.Fields() {
		part, err := ParseField(name)
		if err != nil {
			return s, err
		}
		s.parts = append(s.parts, part)
	}
	return s, nil
}

// ParseField is like [ParseSelector] for exactly one field.
func ParseField(text string) (s Selector, err error) {
	s.part, s.name = "value", text
	if part, name, ok := strings.Cut(text, ":"); ok {
		s.part, s.name = part, name
	}
	switch isPattern := strings.HasPrefix(s.name, "/"); {
	case !isPattern && strings.Contains(s.name, ","):
		err = fmt.Errorf("%q is a list; give one field, or join several with +", text)
	case s.part == "header" && s.name != "":
	case s.part == "key" && isPattern && strings.HasSuffix(s.name[1:], "/"):
		if s.pattern, err = regexp.Compile(s.name[1 : len(s.name)-1]); err == nil && s.pattern.NumSubexp() == 0 {
			err = fmt.Errorf("%q has no group; put parentheses around a part, as in 'key:/^([^:]+):/'", text)
		}
	case s.part != "key" && s.part != "value", isPattern, slices.Contains(strings.Split(s.name, "."), ""):
		err = fmt.Errorf("%q is not a selector; use header:NAME, value:FIELD, key:FIELD or key:/REGEX/", text)
	}
	return s, err
}

// String returns the text that [ParseSelector] takes.
func (s Selector) String() string {
	if s.template == nil {
		return s.part + ":" + s.name
	}
	return s.template.String()
}

// FromText applies a selector from [ParseField] to a key or a value that is already text. The result is as for [Selector.Bind].
func (s Selector) FromText(text []byte) ([]byte, error) {
	if s.pattern == nil {
		return FieldText(text, strings.Split(s.name, "."))
	}
	if match := s.pattern.FindSubmatch(text); match != nil {
		return match[1], nil
	}
	return nil, nil
}

// A Field reads a part of a record.
type Field func(*kgo.Record) ([]byte, error)

// Bind returns a function that selects from a record. It is safe for concurrent use, and its result can share
// memory with the record. A string field has no quotes, and any other field is JSON. The result is nil if
// the part is missing or null, as in a tombstone. Data that cannot be decoded is an error, which offers the remedies
// that the flags of the command allow.
func (s Selector) Bind(keys, values *Schemas, flags remedy.Flags) Field {
	switch {
	case s.template != nil:
		return s.bindParts(keys, values, flags)
	case s.part == "header":
		return func(r *kgo.Record) ([]byte, error) {
			for _, h := range slices.Backward(r.Headers) {
				if h.Key == s.name {
					return h.Value, nil
				}
			}
			return nil, nil
		}
	case s.pattern != nil:
		return func(r *kgo.Record) ([]byte, error) {
			text, err := keys.KeyText(r)
			if err != nil || r.Key == nil {
				return nil, err
			}
			return s.FromText(text)
		}
	case s.part == "key":
		return s.bindField(keys, flags, func(r *kgo.Record) []byte { return r.Key })
	}
	return s.bindField(values, flags, func(r *kgo.Record) []byte { return r.Value })
}

// KeyText is the [Field] for the text of a record's own key. The schemas may be nil.
func (s *Schemas) KeyText(r *kgo.Record) ([]byte, error) {
	if r.Key == nil {
		return nil, nil
	}
	e, err := s.Encoding(r.Key)
	return []byte(e.Text(r.Key)), err
}

func (s Selector) bindParts(keys, values *Schemas, flags remedy.Flags) Field {
	var fields []Field
	for _, part := range s.parts {
		fields = append(fields, part.Bind(keys, values, flags))
	}
	return func(r *kgo.Record) (_ []byte, err error) {
		parts := make([][]byte, len(fields))
		for i, field := range fields {
			if parts[i], err = field(r); err != nil {
				return nil, err
			}
		}
		return s.template.Append(nil, keytemplate.Record{Fields: parts}), nil
	}
}

func (s Selector) bindField(schemas *Schemas, flags remedy.Flags, part func(*kgo.Record) []byte) Field {
	path := strings.Split(s.name, ".")
	var firstID atomic.Int64
	return func(r *kgo.Record) ([]byte, error) {
		data := part(r)
		switch id := schemaID(data); {
		case len(data) == 0:
			return nil, nil
		case id != 0 && schemas == nil:
			return nil, flags.Fix(fmt.Errorf("the %s has schema %d", s.part, id),
				remedy.Remedy{Text: "add --schema-registry URL", Flag: "schema-registry"},
				remedy.Remedy{Text: "--" + s.part + "-schema FILE", Flag: s.part + "-schema", Or: true})
		case id != 0:
			c, document, err := schemas.decode(data)
			// Avro has no field tags, so another version of a schema can decode to wrong values without an error.
			firstID.CompareAndSwap(0, int64(id))
			if first := int(firstID.Load()); first != id && schemas.client == nil && c.name.Format == "avro" {
				return nil, fmt.Errorf("the %ss have schemas %d and %d; replace --%[1]s-schema with --schema-registry URL",
					s.part, first, id)
			}
			if err != nil {
				return nil, fmt.Errorf("the %s has %w", s.part, err)
			}
			data = document
		}
		text, err := FieldText(data, path)
		if errors.Is(err, errUndecoded) {
			return nil, fmt.Errorf("cannot read field %s of the %s: %w; select a field outside the Any, or header:NAME",
				s.name, s.part, err)
		}
		if err != nil {
			return nil, fmt.Errorf("cannot read field %s of the %s %.40q; fields need a JSON object or a record "+
				"in the Confluent wire format, so select header:NAME or key:/REGEX/", s.name, s.part, data)
		}
		return text, nil
	}
}

// FieldText returns the text of the value at path, or nil if it is missing or null. Numbers keep their digits.
func FieldText(value jsontext.Value, path []string) ([]byte, error) {
	for _, name := range path {
		var object map[string]jsontext.Value
		if err := json.Unmarshal(value, &object, jsontext.AllowDuplicateNames(true)); err != nil {
			return nil, err
		}
		value = object[name]
		switch {
		case value == nil && object["@type"] != nil && object[undecodedField] != nil:
			return nil, errUndecoded
		case value == nil:
			return nil, nil
		}
	}
	switch value.Kind() {
	case 'n':
		return nil, nil
	case '"':
		return jsontext.AppendUnquote([]byte{}, value)
	}
	err := value.Compact(jsontext.ReorderRawObjects(true))
	return value, err
}
