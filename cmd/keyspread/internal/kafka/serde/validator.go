package serde

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/santhosh-tekuri/jsonschema/v6/kind"
	"github.com/twmb/avro"
	"github.com/twmb/franz-go/pkg/sr"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/dynamicpb"
)

// A Validator checks that a consumer's schema can read a payload, and returns a short finding if it can.
// Its error matches [ErrIncompatible] if the payload is malformed or incompatible. Any other error means that
// the check could not be made. Findings and errors name schemas, fields and rules, but no part of the payload.
//
// A tombstone (nil) is valid, because deserialisers apply no schema to it. An empty payload is malformed.
// A Validator is safe for concurrent use.
type Validator func(payload []byte) (finding string, err error)

// ErrIncompatible means that the consumer's schema cannot read a payload.
var ErrIncompatible = errors.New("incompatible payload")

const tombstone = "a tombstone has no schema"

// jsonSchemaValidator returns a validator for the JSON Schema in a file. Payloads are JSON, plain or in the
// wire format. Other payloads in the wire format cannot be checked.
func jsonSchemaValidator(path string) (Validator, error) {
	if _, err := os.Stat(path); err != nil { // The compiler's message repeats the path as a URL.
		return nil, fmt.Errorf("%w; give a .proto, .avsc or JSON Schema file", err)
	}
	reader, err := jsonschema.NewCompiler().Compile(path)
	if err != nil {
		return nil, fmt.Errorf("%s: %w; give a .proto, .avsc or JSON Schema file", path, err)
	}
	return jsonValidator(reader, filepath.Base(path)), nil
}

// ParseJSONSchema returns a validator for the text of a JSON Schema. Findings call it by the given name.
func ParseJSONSchema(name, text string) (Validator, error) {
	document, err := jsonschema.UnmarshalJSON(strings.NewReader(text))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	compiler := jsonschema.NewCompiler()
	location := "mem:///" + name
	if err := compiler.AddResource(location, document); err != nil {
		return nil, err
	}
	reader, err := compiler.Compile(location)
	if err != nil {
		return nil, err
	}
	return jsonValidator(reader, name), nil
}

func jsonValidator(reader *jsonschema.Schema, name string) Validator {
	return func(payload []byte) (string, error) {
		if payload == nil {
			return tombstone, nil
		}
		id, body, err := header.DecodeID(payload)
		if err == nil && id != 0 {
			payload = body
			if !json.Valid(body) {
				return "", fmt.Errorf("the payload has schema %d and is not JSON; use the Schema Registry", id)
			}
		}
		if err := validateJSON(reader, payload); err != nil {
			return "", err
		}
		return fmt.Sprintf("valid against %q", name), nil
	}
}

// Validator returns a validator whose consumer has the version of subject that is the latest now, and the ID of
// that schema. The schemas must come from [Registry]. A payload that is not in the wire format is malformed.
// These cannot be checked:
//
//   - a payload whose schema is not a version of the subject, because the registry or the subject may be wrong;
//   - Avro whose schemas conflict only in a name, or in a union, enum, array or map that the payload may not use;
//   - Avro whose latest version relies on an invalid default or an ambiguous alias;
//   - Protobuf with a field that the latest version has removed or changed.
func (s *Schemas) Validator(ctx context.Context, subject string) (_ Validator, id int, _ error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	latest, err := s.client.SchemaByVersion(ctx, subject, -1)
	var versions []sr.SubjectSchema
	if err == nil {
		versions, err = s.client.Schemas(sr.WithParams(ctx, sr.ShowDeleted), subject)
	}
	if err != nil {
		if err = registryError(err); errors.Is(err, errUnknownID) {
			err = errors.New("the Schema Registry has no such subject; the usual name is TOPIC-value")
		}
		return nil, 0, fmt.Errorf("subject %q: %w", subject, err)
	}
	name := fmt.Sprintf("version %d of subject %q", latest.Version, subject)
	reader, err := compile(ctx, s.client, latest.Schema)
	var jsonReader *jsonschema.Schema
	if latest.Type == sr.TypeJSON {
		jsonReader, err = compileJSON(ctx, s.client, latest.Schema)
	}
	if err != nil {
		return nil, 0, fmt.Errorf("%s: %w", name, err)
	}
	return func(payload []byte) (string, error) {
		if payload == nil {
			return tombstone, nil
		}
		id, body, err := header.DecodeID(payload)
		if err != nil {
			return "", fmt.Errorf("%w: not in the wire format of the Schema Registry", ErrIncompatible)
		}
		if !slices.ContainsFunc(versions, func(v sr.SubjectSchema) bool { return v.ID == id }) {
			return "", fmt.Errorf("schema %d is not a version of subject %q; check subject and registry", id, subject)
		}
		writer, err := s.schema(id)
		switch {
		case err != nil:
		case (writer.avro == nil) != (reader.avro == nil), (writer.proto == nil) != (reader.proto == nil):
			err = fmt.Errorf("%w: the schemas have different formats", ErrIncompatible)
		case reader.avro != nil:
			err = validateAvro(writer.avro, reader.avro, body)
		case reader.proto != nil:
			err = validateProto(writer.proto, reader.proto, body)
		default:
			err = validateJSON(jsonReader, body)
		}
		if err != nil {
			return "", fmt.Errorf("schema %d and %s: %w", id, name, err)
		}
		return fmt.Sprintf("schema %d is compatible with %s", id, name), nil
	}, latest.ID, nil
}

// errMalformed replaces the errors of decoders, which can contain data.
var errMalformed = fmt.Errorf("%w: it does not decode with the schema that it names", ErrIncompatible)

func validateAvro(writer, reader *avroFormat, payload []byte) error {
	if _, err := writer.decode(payload); err != nil {
		return errMalformed
	}
	if reader.lostAlias && !bytes.Equal(writer.Canonical(), reader.Canonical()) {
		return errors.New("cannot check a schema in which an alias also names another field")
	}
	err := avro.CheckCompatibility(writer.Schema, reader.Schema)
	conflict, ok := errors.AsType[*avro.CompatibilityError](err)
	if !ok {
		return err
	}
	// The library compares schemas, but a consumer fails only if the payload has a value where they conflict.
	// That is certain for a path of plain record fields.
	node, path := writer.Root(), strings.Split(conflict.Path, ".")
	want := conflict.WriterType
	if want == "" { // The writer's record lacks the field.
		path = path[:len(path)-1]
		want = "record"
	}
	for _, name := range path {
		if i := slices.IndexFunc(node.Fields, func(f avro.SchemaField) bool { return f.Name == name }); i >= 0 {
			node = &node.Fields[i].Type
		} else if name != "(root)" {
			want = ""
		}
	}
	// Java can make use of some invalid defaults, such as a fixed that is too short.
	if node.Type != want || conflict.WriterType == "" && reader.lostDefault {
		return fmt.Errorf("cannot check whether this conflict affects the payload: %w", err)
	}
	return fmt.Errorf("%w: %w", ErrIncompatible, err)
}

// validateProto compares what both schemas read, because Protobuf skips a changed field without an error.
func validateProto(writer, reader *protoFile, payload []byte) error {
	index, payload, err := header.DecodeIndex(payload, len(payload))
	if err != nil {
		return errMalformed
	}
	message, err := messageAt(writer, index)
	if err != nil {
		return errMalformed
	}
	written := dynamicpb.NewMessage(message)
	if proto.Unmarshal(payload, written) != nil {
		return errMalformed
	}
	if index, err = messageIndex(reader, string(message.FullName())); err != nil {
		return fmt.Errorf("cannot check message %s, which the latest version lacks", message.FullName())
	}
	message, _ = messageAt(reader, index)
	read := dynamicpb.NewMessage(message)
	if proto.Unmarshal(payload, read) != nil {
		return fmt.Errorf("%w: it does not decode as the latest %s", ErrIncompatible, message.FullName())
	}
	before, err1 := writer.types.marshalJSON(protojson.MarshalOptions{}, written)
	after, err2 := reader.types.marshalJSON(protojson.MarshalOptions{}, read)
	if err1 != nil || err2 != nil || !bytes.Equal(before, after) {
		return fmt.Errorf("cannot check whether both versions of %s read the same fields", message.FullName())
	}
	return nil
}

func compileJSON(ctx context.Context, client *sr.Client, root sr.Schema) (*jsonschema.Schema, error) {
	_, byName, err := withReferences(ctx, client, root)
	if err != nil {
		return nil, err
	}
	compiler := jsonschema.NewCompiler()
	compiler.DefaultDraft(jsonschema.Draft7)         // the default of Confluent's deserialiser
	compiler.UseLoader(jsonschema.SchemeURLLoader{}) // A registered schema must not read local files.
	for name, text := range byName {
		document, err := jsonschema.UnmarshalJSON(strings.NewReader(text))
		if err := cmp.Or(err, compiler.AddResource(name, document)); err != nil {
			return nil, err
		}
	}
	return compiler.Compile(rootName)
}

func validateJSON(reader *jsonschema.Schema, payload []byte) error {
	document, err := jsonschema.UnmarshalJSON(bytes.NewReader(payload))
	if err != nil {
		return fmt.Errorf("%w: not JSON", ErrIncompatible)
	}
	err = reader.Validate(document)
	if invalid, ok := errors.AsType[*jsonschema.ValidationError](err); ok {
		rules := slices.Compact(slices.Sorted(slices.Values(brokenRules(invalid))))
		return fmt.Errorf("%w: it violates %s", ErrIncompatible, strings.Join(rules, ", "))
	}
	return err
}

// brokenRules returns locations in the schema. Locations in the payload can contain data, such as map keys.
func brokenRules(e *jsonschema.ValidationError) (rules []string) {
	_, pointer, _ := strings.Cut(e.SchemaURL, "#")
	rule := strings.Join(append([]string{"#" + pointer}, e.ErrorKind.KeywordPath()...), "/")
	switch k := e.ErrorKind.(type) {
	case *kind.Schema, *kind.Group, *kind.Reference, *kind.AllOf:
		for _, cause := range e.Causes {
			rules = append(rules, brokenRules(cause)...)
		}
		return rules
	case *kind.Required:
		return []string{fmt.Sprintf("%s %q", rule, k.Missing)}
	}
	return []string{rule}
}
