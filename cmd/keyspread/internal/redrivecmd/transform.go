package redrivecmd

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/itchyny/gojq"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka/serde"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/redrivecmd/journal"
)

// A Transform converts old JSON values with a jq program, which cannot read files or the environment.
type Transform struct {
	program string
	code    *gojq.Code
}

// An Example is a value before and after a transform, without the prefix of the wire format.
type Example struct {
	ID     string          `json:"id"`
	Before json.RawMessage `json:"before"`
	After  json.RawMessage `json:"after"`
}

// transformTimeout ends a program that loops.
const transformTimeout = 5 * time.Second

// ParseTransform compiles a jq program. It fails if that is invalid, or too long for the journal.
func ParseTransform(program string) (*Transform, error) {
	if len(program) > journal.MaxTransformBytes {
		return nil, fmt.Errorf("the program has %d bytes; shorten it to %d", len(program), journal.MaxTransformBytes)
	}
	t := &Transform{program: program}
	query, err := gojq.Parse(program)
	if err == nil {
		t.code, err = gojq.Compile(query)
	}
	if err != nil {
		return nil, fmt.Errorf("%w; write a jq program, such as '.version = 2'", err)
	}
	return t, nil
}

// apply returns the only output of the program. It drops jq's error messages, which quote the value.
func (t *Transform) apply(ctx context.Context, input any) (any, error) {
	ctx, cancel := context.WithTimeout(ctx, transformTimeout)
	defer cancel()
	outputs := t.code.RunWithContext(ctx, input)
	output, found := outputs.Next()
	_, failed := output.(error)
	_, more := outputs.Next()
	switch {
	case ctx.Err() != nil:
		return nil, fmt.Errorf("the transform has not finished: %w", ctx.Err())
	case failed:
		return nil, notChecked{errors.New("the transform fails on this value; try it with jq")}
	case !found || more:
		return nil, notChecked{errors.New("the transform must give exactly one value")}
	}
	return output, nil
}

var wireFormat sr.ConfluentHeader

// jsonOf returns a value without the prefix of the wire format, or nil if it is not JSON.
func jsonOf(value []byte) []byte {
	if _, body, err := wireFormat.DecodeID(value); err == nil {
		value = body
	}
	if !json.Valid(value) || !utf8.Valid(value) {
		return nil
	}
	return value
}

// checkSchema is the schema check. A value that fails is an error, so that its record stays unresolved: the
// fault may be in the schema or in the transform, and then every record of the topic has it.
func (r *run) checkSchema(ctx context.Context, p *payload) (result journal.SchemaResult, err error) {
	value := p.record.Value
	finding, err := r.Schema(value)
	header := schemaIDHeader(p)
	switch {
	case err == nil:
		return journal.SchemaResult{Compatible: true, Finding: finding}, nil
	case header != "":
		return result, notChecked{fmt.Errorf("a schema ID in the header %q is not supported", header)}
	case !errors.Is(err, serde.ErrIncompatible):
		return result, notChecked{err}
	case r.Transform != nil && jsonOf(value) != nil:
		return r.transform(ctx, p)
	case !p.from.known():
		return result, notChecked{fmt.Errorf("the format of the dead letter is unknown, and it has an %w", err)}
	}
	return result, incompatible{err}
}

// schemaIDHeader returns the header in which a Confluent or Apicurio serialiser has put a schema ID, if any. The
// value is then not in the wire format, and would look malformed.
func schemaIDHeader(p *payload) string {
	for _, h := range p.record.Headers {
		if h.Key == "__value_schema_id" || h.Key == "apicurio.value.globalId" || h.Key == "apicurio.value.contentId" {
			return h.Key
		}
	}
	return ""
}

func (r *run) transform(ctx context.Context, p *payload) (result journal.SchemaResult, _ error) {
	text := jsonOf(p.record.Value)
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber() // Large IDs and decimals keep their digits.
	var before any
	if err := decoder.Decode(&before); err != nil {
		return result, notChecked{err}
	}
	after, err := r.Transform.apply(ctx, before)
	if err != nil {
		return result, err
	}
	value, err := gojq.Marshal(after)
	if err != nil {
		return result, notChecked{err}
	}
	if len(text) < len(p.record.Value) {
		if r.SchemaID == 0 {
			return result, notChecked{errors.New("the transformed value needs the ID of its schema; use --subject")}
		}
		prefix, _ := wireFormat.AppendEncode(nil, r.SchemaID, nil) // It never fails.
		value = append(prefix, value...)
	}
	finding, err := r.Schema(value)
	if err != nil {
		return result, notChecked{fmt.Errorf("after the transform: %w", err)}
	}
	if err := r.checkKeyKept(p, value, before, after); err != nil {
		return result, notChecked{err}
	}
	return journal.SchemaResult{
		Compatible: true, Finding: finding, Transformed: value, Transform: r.Transform.program,
	}, nil
}

var errKeyChanged = errors.New("the transform changes the dedup key; leave its field in place")

// checkKeyKept returns an error unless the consumer would find the same dedup key with the new value.
func (r *run) checkKeyKept(p *payload, value []byte, before, after any) error {
	key, _ := r.dedupKey(p) // The idempotency check has used it.
	changed := *p.record
	changed.Value = value
	oldField, _ := r.keyOf(p.record)
	newField, _ := r.keyOf(&changed)
	if bytes.Equal(newField, key) {
		return nil
	}
	if !bytes.Equal(oldField, newField) {
		return errKeyChanged
	}
	// Only the consumer's code knows its fields. So protect all that equal the key, or else all that are part of it.
	isKey := func(field string) bool { return field == string(key) }
	isPart := func(field string) bool { return field != "" && strings.Contains(string(key), field) }
	switch {
	case differs(before, after, isKey):
		return fmt.Errorf("%w, or name its new field with --key", errKeyChanged)
	case differs(before, nil, isKey):
		return nil
	case !isPart(string(newField)):
		return errors.New("the transform may change the dedup key; name a field that the key contains with --key")
	case differs(before, after, isPart):
		return errKeyChanged
	}
	return nil
}

// differs reports whether a selected scalar of one JSON document is not at the same place in another.
func differs(before, after any, selected func(text string) bool) bool {
	switch before := before.(type) {
	case map[string]any:
		fields, _ := after.(map[string]any)
		for name, field := range before {
			if differs(field, fields[name], selected) {
				return true
			}
		}
	case []any:
		elements, _ := after.([]any)
		for i, element := range before {
			var other any
			if i < len(elements) {
				other = elements[i]
			}
			if differs(element, other, selected) {
				return true
			}
		}
	case string, json.Number:
		return selected(fmt.Sprint(before)) && fmt.Sprint(before) != fmt.Sprint(after)
	}
	return false
}
